/* Chandy and Lamport's snapshot on a bidirectional ring of N banks, each of which pays its right neighbor one coin. */

/* The links on which a bank receives. */
#define FROM_LEFT(bank) link[2 * ((bank) % N)]
#define FROM_RIGHT(bank) link[2 * ((bank) % N) + 1]

mtype = { Coin, Marker };

chan link[2 * N] = [2] of { mtype };
/* The coins recorded by the banks that have both markers, and the number of those banks. */
byte total;
byte complete;

inline record() {
    if
    :: !has_recorded ->
        has_recorded = true;
        recorded = coins;
        to_right!Marker;
        to_left!Marker
    :: else
    fi
}

inline on_marker(has_marker) {
    record();
    has_marker = true;

    if
    :: has_left_marker && has_right_marker ->
        total = total + recorded;
        complete++;
        assert(complete < N || total == N)
    :: else
    fi
}

proctype bank(chan from_left, from_right, to_left, to_right; bool is_initiator) {
    xr from_left;
    xr from_right;
    xs to_left;
    xs to_right;
    byte coins = 1;
    byte recorded;
    bool has_paid;
    bool has_recorded;
    bool has_left_marker;
    bool has_right_marker;

    do
    :: d_step {
        !has_paid ->
        has_paid = true;
        coins--;
        to_right!Coin
    }

    :: d_step { is_initiator && !has_recorded -> record() }

    :: d_step {
        from_left?Coin ->
        coins++;
        recorded = recorded + (has_recorded && !has_left_marker)
    }

    :: d_step { from_left?Marker -> on_marker(has_left_marker) }
    :: d_step { from_right?Marker -> on_marker(has_right_marker) }

    /* Any other end is a deadlock. */
    :: timeout -> assert(complete == N)
    od
}

init {
    byte i;

    atomic {
        for (i : 0 .. N - 1) {
            run bank(FROM_LEFT(i), FROM_RIGHT(i), FROM_RIGHT(i + N - 1), FROM_LEFT(i + 1), i == 0)
        }
    }
}
