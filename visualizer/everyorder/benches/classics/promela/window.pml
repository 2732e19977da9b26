/* Go-back-N with a window of N, on lossy links. A link holds N messages, and drops those that do not fit.
 *
 * With LIVE, only one other message may be lost. With STALL, the receiver acknowledges only the item that it expects.
 */

#define ITEMS (2 * N + 2)
#define MODULUS (N + 1)

chan data = [N] of { byte, byte };
chan acks = [N] of { byte };
byte base;
byte next;
byte accepted;
byte losses;

inline lose_ack() {
    acks?_
}

inline lose_data() {
    data?_, _
}

#ifdef LIVE
#define LOSE(link, loss) d_step { losses < 1 && nempty(link) -> loss; losses++ }
#else
#define LOSE(link, loss) loss
#endif

inline fill_window() {
    do
    :: next < ITEMS && next < base + N ->
        if
        :: len(data) < N -> data!next % MODULUS, next
        :: else
        fi;
        next++
    :: else -> break
    od;

    /* A break must not leave a d_step. */
    skip
}

inline acknowledge() {
    if
    :: len(acks) < N -> acks!accepted % MODULUS
    :: else
    fi
}

/* A process of its own, so that weak fairness makes it fire. */
active proctype timer() {
end:
    do
    :: d_step {
        base < ITEMS ->
        next = base;
        fill_window()
    }
    od
}

active proctype sender() {
    byte expected;

end:
    do
    :: d_step {
        acks?expected ->
        base = base + (expected + MODULUS - base % MODULUS) % MODULUS;
        expected = 0;
        fill_window()
    }

    :: LOSE(acks, lose_ack())
    od
}

active proctype receiver() {
    byte number;
    byte item;

end:
    do
    :: d_step {
        data?number, item ->
        if
        :: number == accepted % MODULUS ->
            assert(item == accepted);
            accepted++;
#ifdef STALL
            acknowledge()
#endif
        :: else
        fi;

#ifndef STALL
        acknowledge();
#endif

        /* Dead values would distinguish equivalent states. */
        number = 0;
        item = 0
    }

    :: LOSE(data, lose_data())
    od
}

#ifdef LIVE
ltl finishes { <>[] (base == ITEMS) }
#endif
