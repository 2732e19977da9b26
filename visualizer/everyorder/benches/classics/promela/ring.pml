/* Leader election on a unidirectional ring of N nodes, by Dolev, Klawe and Rodeh. */

#define CAPACITY 16

mtype = { First, Second, Elected };

chan link[N] = [CAPACITY] of { mtype, byte };
byte leaders;

proctype member(chan input, output; byte value) {
    xr input;
    xs output;
    bool is_active = true;
    bool is_leader;
    byte candidate;
    byte received;

    output!First(value);
    do
    :: input?First(received) ->
        if
        :: !is_active ->
            output!First(received)
        :: is_active && received == value ->
            is_leader = true;
            leaders++;
            assert(leaders == 1);
            output!Elected(0)
        :: else ->
            candidate = received;
            output!Second(received)
        fi

    :: input?Second(received) ->
        if
        :: !is_active ->
            output!Second(received)
        :: is_active && candidate > received && candidate > value ->
            value = candidate;
            output!First(value)
        :: else ->
            is_active = false
        fi

    :: input?Elected(received) ->
        if
        :: !is_leader -> output!Elected(0)
        :: else
        fi;
        break
    od
}

init {
    byte i;

    atomic {
        for (i : 0 .. N - 1) {
            run member(link[i], link[(i + 1) % N], (i * 97 + 11) % 251)
        }
    }
}
