/* The system around an algorithm, for SPIN: N processes send at most SENDS messages over unordered channels.

   It has the same global states and transitions as `precede check --engine states`. Each transition is one d_step, and
   temporary variables are hidden, so SPIN stores nothing in between. Processes count from 0.

   `bound.h` (written by spin.py) defines N, SENDS, the type SET, FOR_ALL over the processes, and STEPS: one
   SEND for each sender and destination set, and one RECEIVE for each message and process.
   `algorithm.pml` defines the type Control, the delivery condition READY, `on_send` and `on_receive`. If it
   defines BUFFERED, a process takes every packet at once, and holds the early ones in a list. */

#include "bound.h"

/* A SET of messages has one bit for each: SENDS bits for process 0, then those for process 1, and so on. */
#define EACH(x) for (x : 0 .. N - 1)
#define HAS(set, x) ((set) >> (x) & 1)

hidden int k, l, at, id;

#include "algorithm.pml"

typedef Message {
  SET self;       /* its own bit */
  SET before;     /* the messages that causally precede it */
  SET seen;       /* the messages that its sender had delivered */
  byte sender;
  byte dests;     /* one bit for each process */
  Control control
}

Message message[SENDS];  /* ordered by their bits, so that the order of concurrent sends leaves no trace */
byte total;
byte sent[N];
SET past[N];
SET delivered[N];
SET pending[N];          /* the messages to each process that it has not delivered */

#ifdef BUFFERED
SET arrived[N];          /* those of them that it holds */
byte holds[N];           /* their number */
byte held[N * SENDS];    /* their indices in `message`, in the order of their arrival; the rest is 0 */
#define HELD(j, place) held[(j) * SENDS + place]
#endif

inline send(i, Dests) {
  id = 1 << (i * SENDS + sent[i]);
  at = total;
  do
  :: at > 0 && message[at - 1].self > id ->
     message[at].self = message[at - 1].self;
     message[at].before = message[at - 1].before;
     message[at].seen = message[at - 1].seen;
     message[at].sender = message[at - 1].sender;
     message[at].dests = message[at - 1].dests;
     for (k : 0 .. CELLS - 1) { message[at].control.cell[k] = message[at - 1].control.cell[k] }
     at--
  :: else -> break
  od;
#ifdef BUFFERED
  EACH(k) { for (l : 0 .. holds[k] - 1) { HELD(k, l) = HELD(k, l) + (HELD(k, l) >= at) } }
#endif
  message[at].self = id;
  message[at].before = past[i];
  message[at].seen = delivered[i];
  message[at].sender = i;
  message[at].dests = Dests;
  on_send(i, message[at]);
  EACH(k) { pending[k] = pending[k] | HAS(Dests, k) * id }
  past[i] = past[i] | id;
  sent[i]++;
  total++
}

#define DUE(j, M) ((M.before & pending[j]) == 0)

/* Delivery follows from the second assertion: of the copies in transit, a causally first one is always due. */
inline receive(j, M) {
  assert(DUE(j, M));    /* CausalOrder */
  assert(READY(j, M));  /* NoNeedlessDelay */
  on_receive(j, M);
  pending[j] = pending[j] & ~M.self;
  delivered[j] = delivered[j] | M.self;
  past[j] = past[j] | M.before | M.self
}

#define SEND(i, Dests) :: d_step { total < SENDS -> send(i, Dests) }

#ifdef BUFFERED
inline arrive(j, m) {
  arrived[j] = arrived[j] | message[m].self;
  HELD(j, holds[j]) = m;
  holds[j]++;
  at = 0;
  do
  :: at < holds[j] ->
     id = HELD(j, at);
     if
     :: DUE(j, message[id]) || READY(j, message[id]) ->
        receive(j, message[id]);
        arrived[j] = arrived[j] & ~message[id].self;
        holds[j]--;
        for (k : at .. holds[j] - 1) { HELD(j, k) = HELD(j, k + 1) }
        HELD(j, holds[j]) = 0;
        at = 0
     :: else -> at++
     fi
  :: else -> break
  od;
#ifdef ROOM
  assert(holds[j] <= ROOM);  /* Delivery: a packet beyond the room is dropped, and never delivered */
#endif
  skip
}

#define RECEIVE(j, m) :: d_step { pending[j] & ~arrived[j] & message[m].self -> arrive(j, m) }
#else
#define RECEIVE(j, m) :: d_step { \
  (pending[j] & message[m].self) && (DUE(j, message[m]) || READY(j, message[m])) -> receive(j, message[m]) }
#endif

active proctype system() {
end:
  do
  STEPS
  od
}
