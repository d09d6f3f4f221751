"""The result of a cross-check with TLC, and TLC's counterexample as a trace of the Python model."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from rich.text import Text

from precede.checker.core.result import Counterexample, JobResult, Result
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.support.errors import DISAGREE, HOLDS, PrecedeError, UsageError
from precede.checker.support.formats import TLC
from precede.checker.tlc import ComparisonRow, StateSetComparison, TlcResult, trace_to_schedule
from .specification import Specification


@dataclass(repr=False, eq=False)
class CrossCheck(JobResult):
    """The results of TLC and of precede, and how they compare. It is true if it `holds`."""

    specification: Specification
    text: list[Text | str]
    tlc: TlcResult | None = None
    """TLC's result; None if the specification was only written."""
    precede: Result | None = None
    """precede's result; also None after random walks, and if TLC was interrupted."""
    comparison: Sequence[ComparisonRow] = ()
    state_sets: StateSetComparison | None = None
    states_left_out: str | None = None
    """Why the sets of states were not compared, although that was requested."""
    reports_replay: bool = False
    """Whether the JSON says if the Python model has TLC's violation too."""

    @cached_property
    def replay(self) -> tuple[Trace | None, str | None]:
        """TLC's counterexample, and whether its violation is `there`, `gone` or `not judged` in the Python model."""
        if self.tlc is None or not self.tlc.trace:
            return None, None
        tlc, calls, bounds = self.tlc, self.specification.problem.calls, self.specification.problem.bounds
        with self.specification.active():
            schedule = trace_to_schedule(calls, bounds, tlc.trace, tlc.loop)
        witness = Counterexample(schedule, explain_violation(tlc), loop=tlc.loop)
        trace = record_trace(calls, bounds, schedule, property=tlc.violated_property, witness=witness, source="TLC")
        return trace, replay(trace, calls.loaded).violation

    @property
    def trace(self) -> Trace | None:
        """TLC's counterexample, executed by the Python model; None without one."""
        return self.replay[0]

    @property
    def agree(self) -> bool:
        """Whether no difference between TLC and precede was found."""
        if self.precede is None:
            return self.replay[1] != "gone"
        same_states = self.state_sets is None or self.state_sets.equal
        return same_states and all(row.equal is not False for row in self.comparison)

    @property
    def holds(self) -> bool:
        """Whether both explored the whole bound, found no violation, and agree."""
        return self.precede is not None and self.exit_code == HOLDS

    def __bool__(self) -> bool:
        return self.holds

    @property
    def exit_code(self) -> int:
        """The exit code of `precede check`; 1 if the two disagree."""
        codes = (result.exit_code for result in (self.precede, self.tlc) if result is not None)
        return next(filter(None, codes), HOLDS) if self.agree else DISAGREE

    def lines(self) -> list[Text | str]:
        """Return both results side by side, or the outcome of the random walks."""
        return list(self.text)

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede tlc`. Raises UsageError if the specification was only written."""
        if self.tlc is None:
            raise UsageError("--write-spec runs nothing, so there is no result for --json")
        sets, outcome = self.state_sets, None
        with suppress(PrecedeError):  # `trace` raises it: the Python model cannot take TLC's steps
            outcome = self.replay[1] if self.reports_replay else None
        return TLC.document(
            agree=self.agree,
            comparison=[row._asdict() for row in self.comparison],
            state_sets=sets
            and {
                "common": sets.common,
                "only_precede": sets.only_ours,
                "only_tlc": sets.only_tlc,
                "orbits": sets.orbits,
                "kept": sets.kept,
                "run_precede": None if sets.run_ours is None else list(sets.run_ours),
                "run_tlc": None if sets.run_tlc is None else list(sets.run_tlc),
            },
            states_left_out=self.states_left_out,
            executed=outcome,
            precede=None if self.precede is None else self.precede.as_json(),
            tlc=self.tlc.as_json(),
        )


def explain_violation(tlc: TlcResult) -> str:
    """Describe the violation that TLC found, in one sentence."""
    if tlc.violated in tlc.invariants:
        return f"TLC found that invariant {tlc.violated} does not hold here"
    found = f"TLC found that {tlc.violated} does not hold"
    if tlc.loop is not None:
        return f"{found} of a run that goes on so for ever"
    return f"{found} of a run that ends here" if tlc.violated_property == "Delivery" else f"{found} of the last step"
