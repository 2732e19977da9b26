# Watches: from the past, of ranges, with previous values, and of revisions that are gone.
etcdctl put k1 a
etcdctl put k2 b
etcdctl put k1 c
etcdctl del k2
etcdctl put other d
etcdctl txn <<'END'

put k3 1
put k4 2
del k1


END
etcdctl put k5 last
etcdctl_until last watch k --prefix --rev=2
etcdctl_until last watch k --prefix --rev=2 --prev-kv
etcdctl_until bGFzdA== watch k --prefix --rev=3 -w json
etcdctl_until last watch k --prefix --rev=4 -w fields
etcdctl_until other watch '' --prefix --rev=6
etcdctl_until last watch k2 k6 --rev=1
etcdctl_until k4 watch k4 --rev=1
etcdctl_until DELETE watch k1 --rev=5 --prev-kv
AT=$FOLLOWER etcdctl get k5
AT=$FOLLOWER etcdctl_until bGFzdA== watch k5 --rev=1 -w json

# What happens while somebody watches.
until_watches 0
(until_watches 1; for i in 1 2 3; do quietly put live "$i" > /dev/null; done; quietly del live > /dev/null) &
etcdctl_until DELETE watch live --prev-kv
wait
# A follower that is behind would show the deletion.
AT=$FOLLOWER quietly get live > /dev/null
AT=$FOLLOWER until_watches 0
(AT=$FOLLOWER until_watches 1; quietly put live again > /dev/null) &
AT=$FOLLOWER etcdctl_until YWdhaW4= watch live -w json
wait

# Not at the revision of a deletion: there, a watch from that revision misses it in etcd 3.4, and sees it here.
etcdctl compaction 6
etcdctl watch k --prefix --rev=5
etcdctl watch k --prefix --rev=5 -w json
etcdctl_until last watch '' --prefix --rev=6
etcdctl_until last watch k --prefix --rev=7
until_watches 0
(until_watches 1; quietly put future 1 > /dev/null; quietly put future 2 > /dev/null) &
etcdctl_until Mg== watch future --rev=15 -w json
wait
