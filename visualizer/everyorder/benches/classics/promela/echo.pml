/* The echo algorithm on a ring of N nodes, with links between opposite nodes. N must be even. */

/* The neighbors of a node. 0 stands for no parent. */
#define RIGHT 1
#define LEFT 2
#define ACROSS 3

/* The link on which a node receives from a neighbor. */
#define INPUT(node, neighbor) link[3 * ((node) % N) + neighbor - 1]

chan link[3 * N] = [1] of { bit };
byte joined;
bool decided;

inline receive() {
    if
    :: from_right?0
    :: from_left?0
    :: from_across?0
    fi
}

inline answer_parent() {
    awaited--;
    if
    :: awaited == 0 && parent == RIGHT -> to_right!0
    :: awaited == 0 && parent == LEFT -> to_left!0
    :: awaited == 0 && parent == ACROSS -> to_across!0
    :: else
    fi
}

proctype member(chan from_right, from_left, from_across, to_right, to_left, to_across; bool is_root) {
    xr from_right;
    xr from_left;
    xr from_across;
    xs to_right;
    xs to_left;
    xs to_across;
    byte parent;
    byte awaited = 2;

    atomic {
        if
        :: is_root ->
            awaited = 3;
            to_right!0;
            to_left!0;
            to_across!0
        :: from_right?0 ->
            parent = RIGHT;
            joined++;
            to_left!0;
            to_across!0
        :: from_left?0 ->
            parent = LEFT;
            joined++;
            to_right!0;
            to_across!0
        :: from_across?0 ->
            parent = ACROSS;
            joined++;
            to_right!0;
            to_left!0
        fi
    }

    /* The others have already received their first message. */
    if
    :: is_root ->
        receive();
        awaited--
    :: else
    fi;

    atomic {
        receive();
        awaited--
    }

    atomic {
        receive();
        answer_parent()
    }

    if
    :: is_root ->
        atomic {
            decided = true;
            assert(joined == N - 1)
        }
    :: else
    fi
}

init {
    byte i;

    atomic {
        for (i : 0 .. N - 1) {
            run member(INPUT(i, RIGHT), INPUT(i, LEFT), INPUT(i, ACROSS),
                       INPUT(i + 1, LEFT), INPUT(i + N - 1, RIGHT), INPUT(i + N / 2, ACROSS), i == 0)
        }
    }
}
