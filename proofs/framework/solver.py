"""Check satisfiability with Z3; never treat `unknown` as `unsat`. Deadlines and Ctrl-C interrupt a running query."""

from __future__ import annotations

import signal
import socket
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from types import FrameType
from typing import Any

import z3

TICK_SECONDS = 0.05
POLLING_SIGNAL = getattr(signal, "SIGVTALRM", None)
"""The signal with which the prover watches calls of a model. It arrives regularly and must not cancel a query."""


class Undecided(Exception):
    """Z3 returned `unknown`. The message is Z3's reason, such as "timeout" or "max. memory exceeded"."""


class DeadlineExceeded(Undecided):
    """The deadline passed before Z3 decided the query."""


def has_model(
    solver: z3.Solver | z3.Optimize, deadline: float | None = None, assumed: Sequence[z3.BoolRef] = ()
) -> bool:
    """Return whether the solver's formulas are satisfiable with all literals in `assumed` true.

    `deadline` is a `time.monotonic()` value. Raises DeadlineExceeded after it, and Undecided if Z3 returns `unknown`.
    Ctrl-C raises KeyboardInterrupt; Z3 alone would only cancel the query and return `unknown`.
    """
    in_main_thread = threading.current_thread() is threading.main_thread()
    if in_main_thread:
        solver.set("ctrl_c", False)
    while True:
        _run_deferred_handlers()
        if deadline is not None:
            milliseconds_left = int(1000 * (deadline - time.monotonic()))
            if milliseconds_left <= 0:
                raise DeadlineExceeded("timeout")
            solver.set("timeout", milliseconds_left)
        query = Query(solver, assumed)
        answer = _interrupter().check(query) if in_main_thread else solver.check(*assumed)
        _run_deferred_handlers()
        if answer != z3.unknown:
            return bool(answer == z3.sat)
        if deadline is not None and time.monotonic() >= deadline - 0.001:
            raise DeadlineExceeded("timeout")
        if not query.is_interrupted:
            raise Undecided(solver.reason_unknown() or "unknown")
        # the signal handler returned without raising: repeat the query


@contextmanager
def defer_signals() -> Iterator[None]:
    """Run the SIGINT and SIGTERM handlers only just before and after Z3 queries while this context is active.

    The handlers raise KeyboardInterrupt, which could get lost while formulas are built: Python ignores exceptions in
    destructors, and formulas are destroyed all the time. A second signal is handled at once.
    """
    if threading.current_thread() is not threading.main_thread() or _deferred:
        yield
        return
    current = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    handlers = {number: handler for number, handler in current.items() if callable(handler)}
    deferred = DeferredSignals(handlers)
    _deferred.append(deferred)
    for number in handlers:
        signal.signal(number, deferred.defer)
    try:
        yield
    finally:
        _deferred.clear()
        for number, handler in handlers.items():
            signal.signal(number, handler)
    deferred.run_handlers()


class DeferredSignals:
    """Signals that have arrived and whose handlers have not run yet."""

    def __init__(self, handlers: dict[signal.Signals, Callable[[int, FrameType | None], Any]]) -> None:
        self._handlers = handlers
        self._arrived: list[int] = []

    def defer(self, number: int, frame: FrameType | None) -> None:
        """Record a signal, as its temporary handler. A second signal runs the real handlers at once."""
        self._arrived.append(number)
        if len(self._arrived) > 1:
            self.run_handlers()

    def run_handlers(self) -> None:
        """Run the original handlers of the recorded signals."""
        arrived, self._arrived = self._arrived, []
        for number in arrived:
            self._handlers[signal.Signals(number)](number, None)


_deferred: list[DeferredSignals] = []
"""The signals deferred by `defer_signals`; an empty list outside that context."""


def _run_deferred_handlers() -> None:
    if _deferred and threading.current_thread() is threading.main_thread():
        _deferred[0].run_handlers()


@dataclass(eq=False)
class Query:
    """One call of Z3. `is_interrupted` is set if a signal cancelled it."""

    solver: z3.Solver | z3.Optimize
    assumed: Sequence[z3.BoolRef] = ()
    is_interrupted: bool = False


class Interrupter:
    """A thread that interrupts Z3 on a signal, since Python runs signal handlers only after Z3 returns."""

    def __init__(self) -> None:
        self._current: Query | None = None
        self._reader, self._writer = socket.socketpair()
        self._writer.setblocking(False)
        threading.Thread(target=self._listen, daemon=True).start()

    def check(self, query: Query) -> z3.CheckSatResult:
        """Run the query so that a signal can interrupt it. Propagates exceptions from signal handlers."""
        self._current = query
        previous_fd = signal.set_wakeup_fd(self._writer.fileno(), warn_on_full_buffer=False)
        try:
            return query.solver.check(*query.assumed)
        finally:
            self._current = None
            signal.set_wakeup_fd(previous_fd)

    def _listen(self) -> None:
        """Wait for the byte that Python writes to the socket on each signal, and interrupt the running query."""
        while received := self._reader.recv(1):
            query = None if received[0] == POLLING_SIGNAL else self._current
            while query is not None and query is self._current:  # Z3 may not have started yet: keep interrupting
                query.is_interrupted = True
                query.solver.ctx.interrupt()
                time.sleep(TICK_SECONDS)


@cache
def _interrupter() -> Interrupter:
    """Return the single `Interrupter` of this process."""
    return Interrupter()
