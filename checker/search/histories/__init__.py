"""The histories engine: thread-modular reachability analysis using causal pasts (see README.md).

It builds no global states. It computes a *closure*: all local states and packets that are reached when each local state
receives every *compatible* packet, one whose past can occur in the same run as its own. The closure covers every run,
and is *exact* if everything in it also occurs in a run. It uses the tables and the terms of `explicit`, and these:

- A *frontier* is a process (its `owner`) with the `newest` send that it knows of each process. Frontiers alone decide
  whether two local states can *coexist* in one global state. If Q knows that P's first message went to Q, and R knows
  that it went only to R, they cannot.
- *Light* pasts keep fewer details of a send than *full* ones, and replace all sends that agree in these by one
  *representative* (`explicit.steps.abstraction_levels`).
- The closure grows in *closure rounds*, each of which processes what the one before has found. A packet is a
  *late packet* if its representative is from an earlier round, so that older local states may already know of it.
- In place of a frontier, a local state that knows as many sends as the bound allows has SATURATED; or, if symmetry
  reduction does not need it, DROPPED, or CHECK_ONLY if it serves only to test the model's symmetry.
- Where causal pasts do not show which packets are in transit, a `TransmissionClosure` tracks every *transmission*, a
  step that sends any packet. The *knowledge* of a process is then its frontier of transmissions, the packets that it
  has received, and its faults. A *knowledge node* is a local state with its knowledge, and a *parcel* is a packet with
  its transmission. In the kernels, `net` has these tables, `known` is a knowledge, and `event` a transmission.
"""

from .applicability import explain_unsupported
from .explore import UnconfirmedCallError, explore_histories

__all__ = ["UnconfirmedCallError", "explain_unsupported", "explore_histories"]
