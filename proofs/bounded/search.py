"""The bounded model checking loop: unroll one more step, check each property at that depth, repeat until violated.

`Unrolling` gives Z3 the formulas for all runs of k steps, and `properties` the formula for a violation in step k. A
model of both is a counterexample, and a shortest one, since k grows from 1. The search also records which kinds of
event can happen at all, so that a property is not reported to hold when nothing could have violated it.
"""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import z3

from ..framework.solver import DeadlineExceeded, Undecided, defer_signals, has_model
from .algorithm import Algorithm
from .booleans import Bit, both, disj, neg
from .history import History
from .properties import PROPERTIES
from .unrolling import Bounds, Unrolling

ORDERED_PAIRS = "deliveries after the sends of two ordered messages to one process"
"""The kind of event that can violate CausalOrder."""


class FoundStep(NamedTuple):
    """A step of a counterexample. `kind` is send, receive or signal. `taken_from` is the step that transmitted the
    received packet. `depends_on` numbers the event of the same process that this one depends on, or is 0."""

    process: int
    kind: str
    dests: frozenset[int] = frozenset()
    taken_from: int = 0
    depends_on: int = 0


@dataclass(frozen=True)
class Finding:
    """The result for one property: a shortest counterexample of `steps` steps, or none within `steps` steps.

    `stopped` is the reason if the search ended early, and `seconds` the time spent on this property. `happens` lists
    the kinds of event that occur in some run: "sends", "deliveries" and, if CausalOrder was checked, `ORDERED_PAIRS`.
    """

    name: str
    steps: int
    run: tuple[FoundStep, ...] | None
    seconds: float
    stopped: str | None = None
    happens: frozenset[str] = frozenset()
    stopped_by: type[BaseException] | None = None
    """The type of the exception that stopped the search."""

    @property
    def is_violated(self) -> bool:
        """Whether the search found a counterexample."""
        return self.run is not None

    @property
    def safe_steps(self) -> int:
        """The length up to which no run violates the property."""
        return self.steps - 1 if self.is_violated else self.steps


def search(
    algorithm: Algorithm,
    bounds: Bounds,
    properties: Iterable[str],
    steps: int,
    *,
    time_limit: float | None = None,
    on_depth: Callable[[int, str], None] = lambda depth, name: None,
) -> tuple[Finding, ...]:
    """Check the properties on all runs of up to `steps` steps, with a shortest counterexample for each violation.

    A property that holds at one depth is a lemma for greater depths. A deadlock needs a needless delay, so
    NoNeedlessDelay is checked first whenever Delivery is requested.

    `time_limit` is in seconds. `on_depth` is called with the depth and the name of the property before each query.
    """
    names = [*dict.fromkeys(properties)]
    progress = _Search(algorithm, bounds, names)
    stopped: str | None = None
    cause: type[BaseException] | None = None
    try:
        with defer_signals():
            progress.deepen(steps, None if time_limit is None else time.monotonic() + time_limit, on_depth)
    except DeadlineExceeded:
        stopped, cause = "the time limit", DeadlineExceeded
    except Undecided as reason:
        stopped, cause = f"a question that Z3 does not answer ({reason})", Undecided
    except KeyboardInterrupt:
        stopped, cause = "an interrupt", KeyboardInterrupt
    findings = dict(progress.violated)
    for name, last in progress.pending.items():
        findings[name] = replace(last, stopped=stopped, stopped_by=cause) if last.steps < steps else last
    return tuple(replace(findings[name], happens=frozenset(progress.happens)) for name in names)


class _Search:
    """The state of a search: the violated properties and those with no violation so far (`pending`)."""

    def __init__(self, algorithm: Algorithm, bounds: Bounds, names: Sequence[str]) -> None:
        self.names = frozenset(names)  # the properties that the caller asked for
        checked = self.names | {"NoNeedlessDelay"} if "Delivery" in names else self.names
        self.pending = {name: Finding(name, steps=0, run=None, seconds=0.0) for name in PROPERTIES if name in checked}
        self.violated: dict[str, Finding] = {}
        # The solver, with the formulas of all runs up to the current depth.
        self.runs = Unrolling(algorithm, bounds)
        self.history = History(self.runs)
        self.happens: set[str] = set()  # the kinds of event seen to be possible, as in `Finding`
        # The same runs in a second solver, so that a query for evidence does not steer the first to other runs.
        self._evidence = History(Unrolling(algorithm, bounds))

    def deepen(self, steps: int, deadline: float | None, on_depth: Callable[[int, str], None]) -> None:
        """Unroll and check one step at a time, up to `steps`. Raises Undecided."""
        runs = self.runs
        while self.pending.keys() & self.names and len(runs.steps) < steps:
            runs.extend(self.history.record_step)
            self._check_vacuity(deadline)
            if "CausalOrder" in self.pending and ORDERED_PAIRS not in self.happens:
                self._check_ordered_pairs(deadline)
            for name, last in list(self.pending.items()):
                on_depth(len(runs.steps), name)
                started = time.perf_counter()
                run = find_violation(runs, self.history, name, deadline)
                seconds = last.seconds + time.perf_counter() - started
                self.pending[name] = Finding(name, len(runs.steps), run or None, seconds)
                if run:
                    self.violated[name] = self.pending.pop(name)

    def _check_vacuity(self, deadline: float | None) -> None:
        """Record whether the last step can be a send or a delivery. Without those, properties are vacuous."""
        last = self.runs.steps[-1]
        for kind, bit in (("sends", last.sends), ("deliveries", disj(last.receives.values()))):
            if kind not in self.happens and _is_possible(self.runs, bit, deadline):
                self.happens.add(kind)

    def _check_ordered_pairs(self, deadline: float | None) -> None:
        """Record whether the last step can be a delivery at a process that is sent two ordered messages."""
        history, runs = self._evidence, self._evidence.runs
        runs.extend(history.record_step)
        last = runs.steps[-1]
        has_pair = disj(both(last.at[copy.to], history.has_predecessor(copy)) for copy in runs.copies)
        if _is_possible(runs, both(disj(last.receives.values()), has_pair), deadline):
            self.happens.add(ORDERED_PAIRS)


def _is_possible(runs: Unrolling, bit: Bit, deadline: float | None) -> bool:
    """Return whether some run of the current depth satisfies the formula. Raises Undecided."""
    runs.solver.push()
    try:
        runs.solver.add(bit)
        return has_model(runs.solver, deadline)
    finally:
        runs.solver.pop()


def find_violation(runs: Unrolling, history: History, name: str, deadline: float | None) -> tuple[FoundStep, ...]:
    """Return a violating run of exactly the current depth, or () if there is none. Raises Undecided."""
    violation, conditions = PROPERTIES[name](runs, history)
    solver = runs.solver
    solver.push()
    try:
        for condition in (violation, *conditions):
            solver.add(condition)
        run = decode_run(runs, solver.model()) if has_model(solver, deadline) else ()
    finally:
        solver.pop()
    if not run:
        # No run violates the property at this depth. Telling the solver so helps it at greater depths.
        runs.require([neg(violation)])
    return run


def decode_run(runs: Unrolling, model: Any) -> tuple[FoundStep, ...]:
    """Return the run that a Z3 model describes."""

    def holds(bit: Any) -> bool:
        return bool(bit) if isinstance(bit, bool) else z3.is_true(model.eval(bit, model_completion=True))

    def true_key(bits: Mapping[int, Any]) -> int:
        """Return the process or step whose bit is true; 0 if there is none."""
        return next((key for key, bit in bits.items() if holds(bit)), 0)

    run: list[FoundStep] = []
    for symbolic in runs.steps:
        process, dependency = true_key(symbolic.at), true_key(symbolic.depends_on)
        # `dependency` is a step of the whole run; convert it to a position among the events of its process.
        number = sum(step.process == process for step in run[:dependency])
        if holds(symbolic.sends):
            dests = frozenset(d for d, bit in symbolic.dests.items() if holds(bit))
            run.append(FoundStep(process, "send", dests, depends_on=number))
        elif origin := true_key(symbolic.receives):
            run.append(FoundStep(process, "receive", taken_from=origin, depends_on=number))
        else:
            run.append(FoundStep(process, "signal", taken_from=true_key(symbolic.takes_signal)))
    return tuple(run)
