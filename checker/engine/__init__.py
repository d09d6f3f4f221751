"""The explicit-state model checker: a search of global states in compiled kernels. README.md has the details.

Model states, packets and causal pasts are interned: equal values get the same small integer. A global state is then a
short vector of integers (a state vector, `row` in the code). The Python model is called once for each distinct model
state and event; the kernels compute the successors of state vectors and remove duplicates.
"""

from ..progress import Progress
from .copies import InTransit, copies_in_transit
from .decoding import GlobalState, WholeState
from .explore import all_states, explore, labelled_transitions, whole_states
from .limits import Limits

__all__ = [
    "GlobalState",
    "InTransit",
    "Limits",
    "Progress",
    "WholeState",
    "all_states",
    "copies_in_transit",
    "explore",
    "labelled_transitions",
    "whole_states",
]
