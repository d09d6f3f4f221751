"""Check satisfiability with Z3; never treat `unknown` as `unsat`. Deadlines and Ctrl-C interrupt a running query."""

import time
from collections.abc import Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass

import z3

from . import cancellation


class Undecided(Exception):
    """Z3 returned `unknown`. The message is Z3's reason, such as "timeout" or "max. memory exceeded"."""


class DeadlineExceeded(Undecided):
    """The deadline passed before Z3 decided the query."""


TIMER_SLACK = 0.001 + time.get_clock_info("monotonic").resolution
"""The seconds by which Z3 may seem to give up before a deadline. The clock of Windows ticks only every 16 ms."""
MAX_TIMEOUT = 2**32 - 1
"""In milliseconds. Z3 keeps only 32 bits of its timeout, and takes this value as no limit."""


def has_model(solver: z3.Solver, deadline: float | None = None, assumed: Sequence[z3.BoolRef] = ()) -> bool:
    """Return whether the solver's formulas are satisfiable with all literals in `assumed` true.

    `deadline` is a `time.monotonic()` value. Raises DeadlineExceeded after it, and Undecided if Z3 returns `unknown`.
    Ctrl-C raises KeyboardInterrupt; Z3 alone would only cancel the query and return `unknown`.
    """
    callbacks = cancellation.installed[-1]  # the latest
    solver.set("ctrl_c", False)  # in any thread, Z3 would take the signal away from the program
    while True:
        callbacks.deliver_interrupts()
        if deadline is not None:
            milliseconds_left = int(min(1000 * (deadline - time.monotonic()), MAX_TIMEOUT))
            if milliseconds_left <= 0:
                raise DeadlineExceeded("timeout")
            solver.set("timeout", milliseconds_left)
        query = Query(solver)
        with callbacks.cancel_on_signal(query.interrupt):
            answer = solver.check(*assumed)
        callbacks.deliver_interrupts()
        if answer != z3.unknown:
            return bool(answer == z3.sat)
        if deadline is not None and time.monotonic() >= deadline - TIMER_SLACK:
            raise DeadlineExceeded("timeout")
        if not query.is_interrupted:
            raise Undecided(solver.reason_unknown() or "unknown")
        # the signal handler returned without raising: repeat the query


def defer_signals() -> AbstractContextManager[None]:
    """Return a context in which Ctrl-C and SIGTERM take effect only just before and after Z3 queries.

    They raise KeyboardInterrupt, which could get lost while formulas are built: Python ignores exceptions in
    destructors, and formulas are destroyed all the time. A second signal is handled at once.
    """
    return cancellation.installed[-1].defer_interrupts()


@dataclass(eq=False)
class Query:
    """One call of Z3. `is_interrupted` is set if a signal cancelled it."""

    solver: z3.Solver
    is_interrupted: bool = False

    def interrupt(self) -> None:
        """Make the call return `unknown`. Another thread calls this."""
        self.is_interrupted = True
        self.solver.ctx.interrupt()
