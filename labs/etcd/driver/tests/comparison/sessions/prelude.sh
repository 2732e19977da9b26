# What all sessions begin with. A session can also be run by hand:
#
#   LEADER=127.0.0.1:2379 FOLLOWER=127.0.0.1:2380 SCRATCH=/tmp bash -c '. ./prelude.sh; . ./kv.sh'
export ETCDCTL_API=3

# Asks the leader, or the server that `AT` names.
quietly() {
    timeout 8 etcdctl --endpoints="${AT:-$LEADER}" "$@" 2>&1
}

# Shows a command, then its output and how it failed.
etcdctl() {
    printf '\n$ etcdctl %s\n' "$*"
    quietly "$@" || echo "exit code $?"
}

# The same for a command that does not end by itself: it is ended when its output has a text.
etcdctl_until() {
    local text=$1 out process end=$((SECONDS + 20))
    shift
    printf '\n$ etcdctl %s\n' "$*"
    out=$(mktemp)
    env etcdctl --endpoints="${AT:-$LEADER}" "$@" > "$out" 2>&1 &
    process=$!
    while kill -0 "$process" 2> /dev/null && ! grep -q -- "$text" "$out" && ((SECONDS < end)); do sleep 0.02; done
    # The rest of the response is printed when all threads sleep.
    while grep -qs '^State:.[RD]' /proc/"$process"/task/*/status; do sleep 0.02; done
    kill "$process" 2> /dev/null
    wait "$process" 2> /dev/null
    cat "$out"
    grep -q -- "$text" "$out" || echo "never seen: $text"
    rm "$out"
}

# Waits until no key begins with a prefix: a program that was ended gives back what it holds a moment later.
until_gone() {
    while [ -n "$(quietly get "$1" --prefix --keys-only)" ]; do sleep 0.05; done
}

# Makes a lease and prints nothing but its id.
new_lease() {
    quietly lease grant "$1" | awk '{ print $2 }'
}

# Waits until the server has this many watches.
until_watches() {
    local host=${AT:-$LEADER}
    until { printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; grep -qx "etcd_debugging_mvcc_watcher_total $1" <&3; } 3<> "/dev/tcp/${host/://}"; do
        sleep 0.05
    done
}
