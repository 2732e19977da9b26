/* Directory-based coherence of N caches, with the modes of MSI. N is at most 7. */

/* A message is a mode. A cache requests it and the directory grants it, but INVALID is an invalidation or its acknowledgment. */
#define INVALID 0
#define SHARED 1
#define MODIFIED 2

chan to_directory[N] = [2] of { byte };
chan to_cache[N] = [2] of { byte };
/* The directory's queue of caches, each with the mode that it wants. */
chan requests = [N] of { byte, byte };
/* The number of caches in each mode but INVALID. */
byte copies[3];

inline upgrade(wanted) {
    !is_waiting && mode < wanted ->
    is_waiting = true;
    to_directory[_pid]!wanted
}

inline obey() {
    nempty(to_cache[_pid]) ->
    copies[mode] = copies[mode] - (mode > INVALID);
    to_cache[_pid]?mode;

    if
    :: mode != INVALID ->
        is_waiting = false;
        copies[mode]++
    :: else ->
        to_directory[_pid]!INVALID
    fi;

    assert(copies[MODIFIED] == 0 || copies[SHARED] + copies[MODIFIED] == 1)
}

active [N] proctype cache() {
    byte mode;
    bool is_waiting;

    do
    :: d_step { upgrade(SHARED) }
    :: d_step { upgrade(MODIFIED) }
    :: d_step { obey() }
    od
}

inline invalidate() {
    for (client : 0 .. N - 1) {
        if
        :: holders >> client & 1 ->
            to_cache[client]!INVALID;
            awaited_acks++
        :: else
        fi
    }

    holders = 0;
    is_exclusive = false
}

inline grant() {
    is_exclusive = (message == MODIFIED);
    holders = holders | 1 << client;
    requests?_, _;
    to_cache[client]!message
}

/* Grants requests in order, until one must wait for invalidations. */
inline serve() {
    do
    :: awaited_acks == 0 && len(requests) > 0 ->
        requests?<client, message>;
        if
        :: (is_exclusive || message == MODIFIED) && holders -> invalidate()
        :: else -> grant()
        fi
    :: else -> break
    od;

    /* Dead values would distinguish equivalent states. */
    client = 0;
    message = 0
}

inline receive(sender) {
    sender < N && nempty(to_directory[sender % N]) ->
    to_directory[sender % N]?message;

    if
    :: message != INVALID -> requests!sender, message
    :: else -> awaited_acks--
    fi;

    serve()
}

active proctype directory() {
    /* A bit for each cache. */
    byte holders;
    byte awaited_acks;
    byte client;
    byte message;
    bool is_exclusive;

    do
    :: d_step { receive(0) }
    :: d_step { receive(1) }
    :: d_step { receive(2) }
    :: d_step { receive(3) }
    :: d_step { receive(4) }
    :: d_step { receive(5) }
    :: d_step { receive(6) }
    od
}
