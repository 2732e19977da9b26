/* Gale and Shapley's stable matching of N proposers and N acceptors, for all preferences. N is at most 5. */

#define NOBODY 255

#define PROPOSAL(from, to) proposal[(from) * N + (to)]

chan proposal[N * N] = [1] of { bit };
/* One link to each proposer is enough, since only one acceptor at a time can reject it. */
chan rejection[N] = [1] of { bit };
bool is_held[N];

inline propose_to(peer, output) {
    peer < N && !(tried >> peer & 1) ->
    tried = tried | 1 << peer;
    output!0
}

inline propose() {
    if
    :: propose_to(0, to_0)
    :: propose_to(1, to_1)
    :: propose_to(2, to_2)
    :: propose_to(3, to_3)
    :: propose_to(4, to_4)
    fi
}

active [N] proctype proposer() {
    /* xr and xs accept no elements of arrays. */
    chan input = rejection[_pid];
    chan to_0 = PROPOSAL(_pid, 0 % N);
    chan to_1 = PROPOSAL(_pid, 1 % N);
    chan to_2 = PROPOSAL(_pid, 2 % N);
    chan to_3 = PROPOSAL(_pid, 3 % N);
    chan to_4 = PROPOSAL(_pid, 4 % N);
    xr input;
    xs to_0, to_1, to_2, to_3, to_4;
    /* A bit for each acceptor. */
    byte tried;

    atomic { propose() }

end:
    do
    :: atomic { input?0 -> propose() }
    od
}

inline hold(suitor) {
    assert(!is_held[suitor]);
    is_held[suitor] = true;
    partner = suitor
}

inline receive(suitor) {
    suitor < N && nempty(PROPOSAL(suitor % N, _pid - N)) ->
    PROPOSAL(suitor % N, _pid - N)?0;

    if
    :: partner == NOBODY -> hold(suitor % N)
    :: partner != NOBODY -> rejection[suitor % N]!0
    :: partner != NOBODY ->
        rejection[partner]!0;
        is_held[partner] = false;
        hold(suitor % N)
    fi
}

active [N] proctype acceptor() {
    byte partner = NOBODY;

    do
    :: atomic { receive(0) }
    :: atomic { receive(1) }
    :: atomic { receive(2) }
    :: atomic { receive(3) }
    :: atomic { receive(4) }
    :: timeout && partner != NOBODY -> break
    od
}
