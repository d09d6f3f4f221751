"""The outcome of `precede tlc` for a model: its verdict, its report and its JSON."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, NamedTuple

from rich.text import Text

from precede.checker.core.explanation.model_prints import format_prints
from precede.checker.core.job_result import JobResult
from precede.checker.core.properties import BUILT_IN_PROPERTIES, UserProperty
from precede.checker.core.property_records import DELIVERY
from precede.checker.core.result import Counterexample, Result, Schedule
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import replay_and_explain
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.render.report import STYLES, arrange_report, describe_bounds, fit_lines
from precede.checker.render.run_report import counterexample_lines
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.errors import PrecedeError
from precede.checker.support.formats import TLC, WRITTEN_SPEC
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.stop_reason import StopReason, reason_of
from precede.checker.support.verdicts import Verdict, append_restrictions, combine_verdicts
from .comparison import ComparisonRow, StateSetComparison
from .configuration import list_functions
from .first_difference import FirstDifference
from .replay import trace_to_schedule
from .report import describe_unmatched, format_first_difference, summarize_state_sets
from .result import TlcResult
from .specification import Specification, WrittenFiles
from .unmatched_fields import UnmatchedFields
from .walks import ReplayedWalks

GENERATED_OMISSIONS = "the module omits assertions and exceptions"


class Replay(NamedTuple):
    """TLC's run in the Python model. The violation is "there" too, "gone" or "not judged"; None without a `trace`."""

    trace: Trace | None
    outcome: str | None


@dataclass(repr=False, eq=False)
class CrossCheck(JobResult):
    """The results of TLC and of precede, and how they compare. As a Boolean, it is `holds`.

    There are four kinds of outcome. Each sets the fields in its parentheses, and leaves the others of these None:

    - *compared*: both have searched, unless Ctrl-C or a limit came first (`tlc` and `precede`);
    - *simulated*: TLC took random walks (`tlc`);
    - *written*: the specification was only written to files (`written`);
    - *refuted*: precede finds a violation, and TLC has no module, is not asked for that property, or has a
      smaller bound than a sampled run (`refutation`).
    """

    specification: Specification
    text: list[Text | str]
    """The report without TLC's counterexample. If TLC has run, a heading comes first, and then any table of results."""
    tlc: TlcResult | None = None
    precede: Result | None = None
    comparison: Sequence[ComparisonRow] = ()
    """A row for each figure, such as the number of states, with both values."""
    state_sets: StateSetComparison | None = None
    states_left_out: str | None = None
    """Why the sets of states were not compared."""
    reports_replay: bool = False
    """Whether the JSON says if the Python model has TLC's violation too."""
    written: WrittenFiles | None = None
    first_difference: FirstDifference | None = None
    """The first step at which the two differ."""
    refutation: CheckOutcome | None = None
    replayed_walks: ReplayedWalks | None = None
    """The random walks that followed the comparison, if the Python model has taken them all."""
    walks_stopped: str | None = None
    """The interrupt or the limit that has ended them, or the samples beyond the bound."""

    @cached_property
    def replay(self) -> Replay:
        """TLC's counterexample in the Python model."""
        if self.tlc is None or not self.tlc.trace or (self.first_difference and self.precede is None):
            return Replay(None, None)
        tlc, calls, bounds = self.tlc, self.specification.problem.calls, self.specification.problem.bounds
        with self.specification.active():
            schedule = trace_to_schedule(calls, bounds, tlc.trace, tlc.loop)
        counterexample = Counterexample(schedule, explain_violation(tlc), loop=tlc.loop)
        violated = tlc.violated_property
        trace = record_trace(calls, bounds, schedule, property=violated, witness=counterexample, source="TLC")
        functions = list_functions(self.specification.problem.properties)
        own = next((item for item in functions if item.name == violated and item.words is not None), None)
        if own is None:
            outcome = replay(trace, calls.loaded).violation
        else:  # a replay loads no code of a property
            outcome = "there" if _is_violated_at_end(own, Run(calls, bounds), schedule) else "gone"
        explained = own or (violated if violated in BUILT_IN_PROPERTIES else None)
        if outcome == "there" and explained and tlc.loop is None:  # say which message or value is at fault
            found = replay_and_explain(Run(calls, bounds), explained, schedule)
            counterexample = replace(found, explanation=f"{counterexample.explanation}: {found.explanation}")
            trace = record_trace(
                calls, bounds, schedule, property=violated, witness=counterexample, source="TLC", checked=functions
            )
        return Replay(trace, outcome)

    @property
    def trace(self) -> Trace | None:
        """TLC's counterexample, executed by the Python model; None without one."""
        return self.refutation.trace if self.refutation is not None else self.replay.trace

    @property
    def agree(self) -> bool:
        """Whether no difference between TLC and precede was found, and no field lacks its counterpart."""
        return not self._differences and not self._unmatched

    @property
    def _differences(self) -> list[str]:
        """The names of what differs."""
        differences = [row.what for row in self.comparison if row.equal is False]
        if self.state_sets and self.state_sets.differ:
            differences.append("the sets of states")
        if self.precede is None and self.replay.outcome == "gone":
            differences.append("verdict")
        return differences or (["a step of a random walk"] if self.first_difference else [])

    @property
    def _unmatched(self) -> UnmatchedFields:
        """The fields of the Python state that have no TLA+ variable of the same name, and the reverse."""
        return self.state_sets.unmatched if self.state_sets else UnmatchedFields()

    @property
    def verdict(self) -> str:
        """`holds`, `violated`, `incomplete` or `disagree`; `not applicable` if the specification was only written."""
        if self._differences:
            return Verdict.DISAGREE
        verdicts = [result.verdict for result in self._results]
        return combine_verdicts(verdicts, is_complete=not self._unmatched and not self._stopped)

    @property
    def _results(self) -> list[Result | TlcResult | CheckOutcome]:
        return [result for result in (self.precede, self.tlc, self.refutation) if result is not None]

    @property
    def holds(self) -> bool:
        """Whether both explored the whole bound, found no violation, and agree."""
        return self.precede is not None and self.verdict == Verdict.HOLDS

    @property
    def failure_codes(self) -> list[int]:
        """The exit code of each checker that has found a violation, unless the two disagree."""
        violated = [result.exit_code for result in self._results if result.verdict == Verdict.VIOLATED]
        return [] if self._differences else violated

    @property
    def is_accepted(self) -> bool:
        """Whether the specification was only written, so that no property was to be checked."""
        return bool(self.written)

    @property
    def _stopped(self) -> str | None:
        """The interrupt or the limit that has ended one of the two searches, or the comparison of their states."""
        if self.precede is None or self.tlc is None:
            return None
        ends = (self.tlc.stopped, self.precede.stopped, self.states_left_out)
        return next((end for end in ends if reason_of(end) not in (None, StopReason.OTHER)), self.walks_stopped)

    @property
    def restrictions(self) -> list[str]:
        """What either search has left out; without precede's search, what a generated module leaves out."""
        if self.refutation is not None:
            return self.refutation.restrictions
        return [*(self.tlc.caveats if self.tlc else ()), *self._list_omissions()]

    def _list_omissions(self) -> list[str]:
        if self.precede is not None:
            return self.precede.restrictions
        is_generated = self.specification.modules and not self.specification.file
        unchecked = "" if self.written else ", and its states were not compared with the model's"
        has_finding = self.verdict in (Verdict.VIOLATED, Verdict.DISAGREE)
        return [GENERATED_OMISSIONS + unchecked] if is_generated and not has_finding else []

    def lines(self) -> list[Text | str]:
        """Return what limits the comparison, the first difference, the results, and any disagreement."""
        limits = [self._describe_stop()] if self._stopped and self.verdict == Verdict.INCOMPLETE else []
        limits += [f"cannot be compared: {describe_unmatched(self._unmatched)}"] if self._unmatched else []
        limits += [f"warning: {caveat}" for caveat in (self.tlc.caveats if self.tlc else ())]
        opening = [*fit_lines(limits), Text()] if limits else []
        if self.first_difference:
            opening += [*format_first_difference(self.first_difference), Text()]
        closing = [] if self.agree or self.precede is None else [Text(), *fit_lines([self._conclude()])]
        if omissions := self._list_omissions():
            closing += fit_lines([append_restrictions("written" if self.written else self.verdict, omissions)])
        return [*opening, *self._format_results(), *closing]

    def _describe_stop(self) -> str:
        """Return the verdict of a run that ended early, with what it has compared."""
        sets, compared = self.state_sets, "no states were compared"
        if sets and sets.bounds:
            compared = f"with {counted(sets.bounds.sends, 'send')}, {summarize_state_sets(sets)}"
        return f"incomplete: {self._stopped}; {compared}"

    def _conclude(self) -> str:
        """Return the last line for results that do not agree."""
        unmatched = [*self._unmatched.only_ours, *self._unmatched.only_tlc]
        lack = f"only one side has {join_with_and(unmatched)}" if unmatched else ""
        if self._differences:
            cause = f"; {lack}, which can cause that" if lack else ""
            return f"precede and TLC disagree on {join_with_and(self._differences)}{cause}"
        if self.verdict != Verdict.INCOMPLETE:
            return f"both find the violation, but the comparison is incomplete: {lack}"
        return f"incomplete: {lack}; each field that changes needs a variable of the same name"

    def _format_results(self) -> list[Text | str]:
        """Return TLC's counterexample if it has one; then both results side by side, or the outcome of the walks."""
        trace = None
        with suppress(PrecedeError):  # the Python model cannot take TLC's steps
            trace = self.trace
        if trace is None or trace.violation is None or self.refutation is not None:
            return list(self.text)
        verdict = f"violated: {trace.violation.property}; in runs of {describe_bounds(trace.bounds)}"
        verdict += "; says TLC, but precede disagrees" if self._differences else ""
        run = counterexample_lines(trace)
        run += format_prints(self.specification.problem.calls, trace.bounds, trace.schedule)
        heading, *results = self.text
        return [*arrange_report(heading, [Text(verdict, STYLES["violated"])], run), *results]

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede tlc`; if *written*, a list of files; if *refuted*, that of `check`."""
        if self.refutation is not None:
            return self.refutation.as_json()
        if self.written is not None:
            return WRITTEN_SPEC.document(
                verdict=str(self.verdict),
                exit_code=self.exit_code,
                model=self.specification.problem.calls.loaded.name,
                spec=str(self.written.spec),
                config=str(self.written.config),
                files=[str(file) for file in self.written.files],
                restrictions=self.restrictions,
            )
        assert self.tlc is not None  # compared or simulated
        outcome = None
        with suppress(PrecedeError):  # `trace` raises it: the Python model cannot take TLC's steps
            outcome = self.replay.outcome if self.reports_replay else None
        return TLC.document(
            agree=self.agree,
            comparison=[row._asdict() for row in self.comparison],
            state_sets=self.state_sets and _encode_state_sets(self.state_sets),
            states_left_out=self.states_left_out,
            first_difference=self.first_difference and self.first_difference.as_json(),
            walks=self.replayed_walks and self.replayed_walks._asdict(),
            executed=outcome,
            precede=None if self.precede is None else self.precede.as_json(),
            tlc=self.tlc.as_json(),
            restrictions=self.restrictions,
        )


def _is_violated_at_end(item: UserProperty, run: Run, schedule: Schedule) -> bool:
    """Take the steps in a fresh run, and return whether the last one violates a property."""
    monitor = Monitor((item,))
    violated = monitor.wrong_at_start(run)
    for event in schedule:
        before = dict(run.locals)
        violated = monitor.wrong_after(run, before, run.take(event))
    return bool(violated)


def explain_violation(tlc: TlcResult) -> str:
    """Describe the violation that TLC found, in one sentence."""
    if tlc.violated in tlc.invariants:
        return f"TLC found that invariant {tlc.violated} does not hold here"
    found = f"TLC found that {tlc.violated} does not hold"
    if tlc.loop is not None:
        return f"{found} of a run that goes on so for ever"
    return f"{found} of a run that ends here" if tlc.violated_property == DELIVERY.name else f"{found} of the last step"


def _encode_state_sets(sets: StateSetComparison) -> dict[str, Any]:
    """Return the object under "state_sets" in the JSON of `precede tlc`."""
    return {
        "sends": sets.bounds and sets.bounds.sends,
        "common": sets.common,
        "only_precede": sets.only_ours,
        "only_tlc": sets.only_tlc,
        "orbits": sets.orbits,
        "kept": sets.kept,
        "run_precede": None if sets.run_ours is None else list(sets.run_ours),
        "run_tlc": None if sets.run_tlc is None else list(sets.run_tlc),
        "fields_only_precede": list(sets.unmatched.only_ours),
        "fields_only_tlc": list(sets.unmatched.only_tlc),
        "fields_left_out": list(sets.unmatched.left_out),
    }
