"""The interface between the compiled event loop of a simulation and the compiled algorithms for causal order.

Kernels have no methods. So an algorithm is a named tuple of arrays, and `register` names the functions that update it
in place. The loop calls `send(state, ...)`, and the compiler selects the function by the class of `state`.
"""

from collections.abc import Callable
from typing import Any

from precede.checker.support.native.kernels import KernelDispatch, kernel

type AlgorithmState = tuple[Any, ...]
"""The state of any algorithm. Its class selects the functions."""

OPERATIONS = {
    "send": ("schedule", "out", "i", "m", "cell"),
    "blocker": ("schedule", "j", "i", "m", "cell"),
    "deliver": ("schedule", "j", "i", "m", "cell"),
    "digest": ("schedule", "i", "j", "m", "cell"),
    "emitted": (),
    "emission": ("e",),
    "signal_size": ("cell",),
    "signal_blocker": ("j", "cell"),
    "signal_receive": ("j", "i", "cell"),
    "failed": (),
}
"""The functions of an algorithm, and their arguments after the state. Process `i` sends message `m` to `j`. `cell` is
the row of the algorithm's arrays that holds the control information of a message or signal in transit.

- send: store m's control information in `cell`, record each copy's units and bytes, and update i's state.
- blocker: return READY, or a sender whose next delivery at j may unblock the copy, or ANY if any delivery may.
- deliver: update j's state.
- digest: hash the control information on the copy to j, as the sum of `hash_triple` over its items.
- emitted: count the last step's signals. emission: (to, cell) of the e-th. signal_size: its (units, bytes).
- signal_blocker, signal_receive: like blocker and deliver, for a signal.
- failed: return whether an array overflowed, so that the run must restart with larger ones.
"""

READY = -1
ANY = -3
"""Results of `blocker` that are no sender."""
ID_BYTES, NUMBER_BYTES = 2, 4
"""The bytes that the algorithms count for the id of a process, and for a counter or the number of a message."""


@kernel
def _no_signals(state: AlgorithmState) -> int:
    return 0


@kernel
def _no_emission(state: AlgorithmState, e: int) -> tuple[int, int]:
    return 0, 0


@kernel
def _no_signal_size(state: AlgorithmState, cell: int) -> tuple[int, int]:
    return 0, 0


@kernel
def _never_blocked(state: AlgorithmState, j: int, cell: int) -> int:
    return READY


@kernel
def _ignore_signal(state: AlgorithmState, j: int, i: int, cell: int) -> None:
    pass


@kernel
def _never_fails(state: AlgorithmState) -> bool:
    return False


DEFAULT_OPERATIONS: dict[str, Any] = {
    "emitted": _no_signals,
    "emission": _no_emission,
    "signal_size": _no_signal_size,
    "signal_blocker": _never_blocked,
    "signal_receive": _ignore_signal,
    "failed": _never_fails,
}
"""For algorithms that send no signals, or whose arrays cannot overflow."""


DISPATCHERS = {name: KernelDispatch(name, parameters) for name, parameters in OPERATIONS.items()}


def register(state_type: type, **functions: Callable[..., Any]) -> None:
    """Register `functions` as the operations of the algorithm whose state has the type `state_type`."""
    for name, dispatcher in DISPATCHERS.items():
        dispatcher.functions[state_type] = kernel(functions[name]) if name in functions else DEFAULT_OPERATIONS[name]


send, blocker, deliver, digest = (DISPATCHERS[name] for name in ("send", "blocker", "deliver", "digest"))
emitted, emission, signal_size = (DISPATCHERS[name] for name in ("emitted", "emission", "signal_size"))
signal_blocker, signal_receive, failed = (DISPATCHERS[name] for name in ("signal_blocker", "signal_receive", "failed"))
