# Leases: keys that end with them, by request and by themselves.
etcdctl lease grant 100
etcdctl lease list

# How much is left depends on how fast the session is.
without_time() {
    sed -E 's/remaining\([0-9]+s\)/remaining(…)/; s/"ttl":[0-9]+/"ttl":…/'
}

lease=$(new_lease 200)
etcdctl put l1 v --lease="$lease"
etcdctl get l1 -w json
etcdctl lease timetolive "$lease" | without_time
etcdctl lease timetolive "$lease" --keys | without_time
etcdctl lease timetolive "$lease" --keys -w json | without_time
etcdctl lease timetolive 1234
etcdctl lease timetolive 1234 --keys -w json
etcdctl lease keep-alive --once "$lease"
etcdctl lease keep-alive --once "$lease" -w json
etcdctl_until keepalived lease keep-alive "$lease"
etcdctl lease keep-alive --once 1234
AT=$FOLLOWER etcdctl lease timetolive "$lease" --keys | without_time
AT=$FOLLOWER etcdctl lease keep-alive --once "$lease"

# A write without a lease takes it away. (The real one names several keys in any order.)
etcdctl put l2 v --lease="$lease" -w json
etcdctl put l2 w
etcdctl get l2 -w json
etcdctl put l1 w --ignore-lease
etcdctl get l1 -w json
etcdctl lease timetolive "$lease" --keys | without_time
etcdctl put l3 v --lease=1234
etcdctl put l3 v --lease="$lease"
etcdctl put l4 v --lease="$lease"
etcdctl txn <<END

put l5 v --lease=$lease


END
etcdctl lease revoke "$lease"
etcdctl lease revoke "$lease"
etcdctl get l --prefix -w json
etcdctl_until l5 watch l --prefix --rev=8 --prev-kv
etcdctl lease grant 0
etcdctl lease grant 9000000001
etcdctl lease grant -- -1
etcdctl lease grant notanumber

# One that ends by itself, after its whole time.
short=$(new_lease 4)
etcdctl put short v --lease="$short"
etcdctl_until DELETE watch short --prev-kv --rev=2
etcdctl get short -w json
etcdctl lease timetolive "$short"
