# Shared by the scripts of this folder: a scratch folder, a cluster on loopback, and the end of all processes.
#
# LAB_DRIVER names a built `etcd-driver`; otherwise cargo builds one. PORT is the first of 20 free ports.
set -euo pipefail
port=${PORT:-23800}
if [ -z "${LAB_DRIVER:-}" ]; then
    cd "$(dirname "$0")/../../../.."
    cargo build --quiet -p etcd-driver
    LAB_DRIVER=${CARGO_TARGET_DIR:-target}/debug/etcd-driver
fi
driver=$(realpath "$LAB_DRIVER")
scratch=$(mktemp -d)
cd "$scratch"
export ETCDCTL_API=3 NO_PROXY=127.0.0.1 no_proxy=127.0.0.1

finish() {
    local code=$?
    stop_clients
    lab down > /dev/null 2>&1 || true
    if [ "$code" = 0 ]; then rm -rf "$scratch"; else echo "FAILED; the logs are in $scratch" >&2; fi
}
trap finish EXIT
trap 'exit 1' INT TERM

lab() { "$driver" "$@" --dir cluster; }
step() { echo "== $*"; }
fail() { echo "$*" >&2; exit 1; }

need() {
    for program in "$@"; do
        command -v "$program" > /dev/null || fail "\`$program\` is missing; the head of $0 says where to get it"
    done
}

# await COMMAND...: waits until the command succeeds.
await() {
    local end=$((SECONDS + 180))
    until "$@" > awaited 2>&1; do
        ((SECONDS < end)) || fail "three minutes have passed before: $* ($(cat awaited))"
        sleep 0.5
    done
}

# endpoints COUNT [SCHEME]
endpoints() { seq -s , -f "${2:-}127.0.0.1:%g" "$port" $((port + $1 - 1)); }

kill_leader() {
    lab status > status
    kill -9 "$(cat "cluster/$(awk '$2 == "leader" { print $1; exit }' status)/running")"
}

stop_clients() {
    for process in $(jobs -p); do kill "$process" 2> /dev/null || true; done
    wait
}

replay() {
    step "replaying the run"
    stop_clients
    lab down > /dev/null
    "$driver" replay --run cluster
    echo PASSED
}
