"""The histories engine: thread-modular reachability analysis using causal pasts (docs/internals/histories.md).

Instead of enumerating global states, it computes a *closure*: all local states and packets that are reachable when each
local state receives every packet whose causal past is compatible with its own.
"""

from .applicability import explain_unsupported
from .explore import UnconfirmedCallError, explore_histories

__all__ = ["UnconfirmedCallError", "explain_unsupported", "explore_histories"]
