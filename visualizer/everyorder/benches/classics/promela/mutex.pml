/* Ricart and Agrawala's mutual exclusion, in which each of N nodes enters once. N is at most 5. */

#define IDLE 0
#define WAITING 1
#define INSIDE 2
#define DONE 3

/* Any other message is the timestamp of a request. */
#define REPLY 0

#define LINK(from, to) link[(from) * N + (to)]
#define HAS_PRIORITY(peer) (timestamp < scratch || timestamp == scratch && _pid < peer)

chan link[N * N] = [2] of { byte };
byte phase[N];
byte inside;

inline request() {
    phase[_pid] == IDLE ->
    phase[_pid] = WAITING;
    timestamp++;

    for (scratch : 1 .. N - 1) {
        LINK(_pid, (_pid + scratch) % N)!timestamp
    }
    scratch = 0
}

inline release() {
    phase[_pid] == INSIDE ->
    phase[_pid] = DONE;
    inside--;
    timestamp = 0;

    for (scratch : 0 .. N - 1) {
        if
        :: deferred >> scratch & 1 -> LINK(_pid, scratch)!REPLY
        :: else
        fi
    }
    scratch = 0;
    deferred = 0
}

inline receive(peer) {
    peer < N && nempty(LINK(peer % N, _pid)) ->
    LINK(peer % N, _pid)?scratch;

    if
    :: scratch == REPLY ->
        replies++;
        if
        :: replies == N - 1 ->
            phase[_pid] = INSIDE;
            inside++;
            assert(inside == 1)
        :: else
        fi
    :: scratch > REPLY && (phase[_pid] == INSIDE || phase[_pid] == WAITING && HAS_PRIORITY(peer)) ->
        deferred = deferred | 1 << peer
    :: else ->
        timestamp = (phase[_pid] == IDLE && scratch > timestamp -> scratch : timestamp);
        LINK(_pid, peer % N)!REPLY
    fi;
    scratch = 0
}

active [N] proctype member() {
    byte timestamp;
    byte replies;
    /* A bit for each node. */
    byte deferred;
    /* A message or a loop index. It is 0 between steps, so that it distinguishes no states. */
    byte scratch;

    do
    :: d_step { request() }
    :: d_step { release() }
    :: d_step { receive(0) }
    :: d_step { receive(1) }
    :: d_step { receive(2) }
    :: d_step { receive(3) }
    :: d_step { receive(4) }
    :: timeout && phase[_pid] == DONE -> break
    od
}
