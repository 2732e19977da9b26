/* Safra's termination detection, in which each of N nodes may send one job to any other. N is at most 5. */

/* The kinds of message: a job, or a token of some color. */
#define JOB 0
#define WHITE 1
#define BLACK 2

#define NO_TOKEN 0

#define TO(distance) link[_pid * N + (_pid + distance) % N]
#define FROM(distance) link[((_pid + distance) % N) * N + _pid]

/* A message has a kind and a sum. Sums and balances are modulo 256. */
chan link[N * N] = [2] of { byte, byte };
byte active_nodes = N;
byte jobs_in_transit;
bool detected;

inline pass_token() {
    if
    :: token != NO_TOKEN && !is_active ->
        sum = (sum + balance) & 255;
        token = (is_black -> BLACK : token);

        if
        :: _pid == 0 && sum == 0 && token == WHITE ->
            detected = true;
            assert(active_nodes == 0 && jobs_in_transit == 0)
        :: _pid != 0 ->
            TO(1)!token, sum
        :: else ->
            /* The initiator starts another round. */
            link[1]!WHITE, 0
        fi;

        token = NO_TOKEN;
        sum = 0;
        is_black = false
    :: else
    fi
}

inline rest() {
    is_active ->
    is_active = false;
    active_nodes--;
    pass_token()
}

inline send(distance) {
    distance < N && is_active && !has_sent ->
    has_sent = true;
    balance = (balance + 1) & 255;
    jobs_in_transit++;
    TO(distance)!JOB, 0
}

inline receive(distance) {
    distance < N && nempty(FROM(distance)) ->
    FROM(distance)?kind, payload;

    if
    :: kind == JOB ->
        active_nodes = active_nodes + !is_active;
        is_active = true;
        is_black = true;
        balance = (balance + 255) & 255;
        jobs_in_transit--
    :: else ->
        token = kind;
        sum = payload
    fi;

    /* Dead values would distinguish equivalent states. */
    kind = 0;
    payload = 0;

    pass_token()
}

active [N] proctype member() {
    bool is_active = true;
    bool has_sent;
    bool is_black;
    byte balance;
    byte sum;
    byte kind;
    byte payload;
    /* A black token makes the initiator start the first round. */
    byte token = (_pid == 0 -> BLACK : NO_TOKEN);

    do
    :: d_step { rest() }
    :: d_step { send(1) }
    :: d_step { receive(1) }
    :: d_step { send(2) }
    :: d_step { receive(2) }
    :: d_step { send(3) }
    :: d_step { receive(3) }
    :: d_step { send(4) }
    :: d_step { receive(4) }

    /* Any other end is a deadlock. */
    :: timeout -> assert(detected)
    od
}
