"""The explicit-state model checker: a compiled search of global states (docs/internals/explicit-engine.md).

Model states, packets and causal pasts are interned: equal values get the same small integer. A global state is then a
short vector of integers (a state vector, `row` in the code). The Python model is called once for each distinct model
state and event; the kernels compute the successors of state vectors and remove duplicates.
"""

from precede.checker.core.limits import Limits
from precede.checker.support.progress import Progress
from .decoding import FullState, GlobalState
from .explore import PacketCounts, collect_packets, explore, iter_full_states, iter_states, iter_transitions

__all__ = [
    "FullState",
    "GlobalState",
    "Limits",
    "PacketCounts",
    "Progress",
    "collect_packets",
    "explore",
    "iter_full_states",
    "iter_states",
    "iter_transitions",
]
