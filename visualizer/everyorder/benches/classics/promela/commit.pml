/* Two-phase commit with N participants, each of which votes as it likes. N is at most 12. */

mtype = { Prepare, Yes, No, Commit, Abort, Ack };

chan to_participant[N] = [2] of { mtype };
chan from_participant[N] = [2] of { mtype };
bool some_committed;
bool some_aborted;

inline record(outcome) {
    outcome = true;
    assert(!(some_committed && some_aborted))
}

proctype participant(chan input, output) {
    xr input;
    xs output;

    atomic {
        input?Prepare;
        if
        :: output!Yes
        :: output!No;
            record(some_aborted)
        fi
    }

    atomic {
        if
        :: input?Commit -> record(some_committed)
        :: input?Abort -> record(some_aborted)
        fi;
        output!Ack
    }

    /* If it terminated, its removal would be one more step to interleave. */
end:
    false
}

inline broadcast(message) {
    for (i : 0 .. N - 1) {
        to_participant[i]!message
    }
    i = 0
}

inline decide(decision) {
    has_decided = true;
    votes = 0;
    broadcast(decision)
}

inline receive(peer) {
    peer < N && nempty(from_participant[peer % N]) ->
    from_participant[peer % N]?received;

    if
    :: received == Ack -> acks++
    :: received == No && !has_decided -> decide(Abort)
    :: received == Yes && !has_decided ->
        votes++;
        if
        :: votes == N -> decide(Commit)
        :: else
        fi
    :: else
    fi;
    received = 0
}

/* The coordinator. */
init {
    bool has_decided;
    byte votes;
    byte acks;
    /* These are 0 between steps, so that they distinguish no states. */
    mtype received;
    byte i;

    atomic {
        for (i : 0 .. N - 1) {
            run participant(to_participant[i], from_participant[i])
        }
        broadcast(Prepare)
    }

    do
    :: d_step { receive(0) }
    :: d_step { receive(1) }
    :: d_step { receive(2) }
    :: d_step { receive(3) }
    :: d_step { receive(4) }
    :: d_step { receive(5) }
    :: d_step { receive(6) }
    :: d_step { receive(7) }
    :: d_step { receive(8) }
    :: d_step { receive(9) }
    :: d_step { receive(10) }
    :: d_step { receive(11) }
    :: acks == N -> break
    od
}
