/* A grow-only set on a ring of N replicas. Each adds one element, and sends its set to its successor at each change. */

#define EVERYTHING ((1 << N) - 1)

chan link[N] = [N] of { short };

proctype replica(chan input, output; short element) {
    xr input;
    xs output;
    bool has_added;
    short set;
    short other;

    do
    :: atomic {
        !has_added ->
        has_added = true;
        set = set | element;
        output!set
    }

    :: atomic {
        input?other ->
        if
        :: (set | other) != set ->
            set = set | other;
            output!set
        :: else
        fi;

        /* A dead value would distinguish equivalent states. */
        other = 0;
        assert(has_added == ((set & element) != 0))
    }

    :: set == EVERYTHING -> break
    od;

    /* Only a replica that has converged is in a valid end state. */
end:
    do
    :: input?_
    od
}

init {
    byte i;

    atomic {
        for (i : 0 .. N - 1) {
            run replica(link[i], link[(i + 1) % N], 1 << i)
        }
    }
}
