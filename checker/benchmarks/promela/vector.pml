/* Broadcast with vector clocks, and a list in which each process holds early packets: Vector of models/ordinary.txt. */

#define BUFFERED
#define CELLS N
typedef Control { byte cell[CELLS] }

byte vc[N * N];

#define HAS_FIRST(k, j, M) (vc[(j) * N + k] >= M.control.cell[k])
#define READY(j, M) FOR_ALL(HAS_FIRST, j, M)

inline on_send(me, M) {
  EACH(k) { M.control.cell[k] = vc[me * N + k] }
  vc[me * N + me]++
}

inline on_receive(me, P) { vc[me * N + P.sender]++ }
