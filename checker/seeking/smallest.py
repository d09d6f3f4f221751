"""`precede trace shrink`: shrinks a recorded violation, then explores smaller bounds to see whether it is the
smallest."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from time import perf_counter
from typing import Any

from ..calls import ModelCalls
from ..engine import Limits, Progress
from ..engine.limits import Watch
from ..errors import HOLDS, INCOMPLETE, UsageError
from ..formats import SHRUNK
from ..loading import LoadedModel
from ..properties import UserProperty, name_of, select_properties
from ..result import Witness
from ..run import Run
from ..run.explanations import explain_lasso, taken_and_explained
from ..stop_reason import INTERRUPTED, is_interrupt
from ..trace import Trace, record
from ..trace.values import printable
from .intents import Followed
from .shrinking import Shrinking, measure
from .smaller_bounds import Answer, Exhausting

SOURCE = "precede trace shrink"
QUESTIONS = ("processes", "sends", "steps")
"""The quantities to minimise, the most important first."""
SINGLE = {"processes": "process", "sends": "send", "steps": "step", "destinations": "destination"}
NAMES = tuple(SINGLE)
ORDER = "the fewest processes count first, then the fewest sends, then the fewest steps"
"""The order of runs by size, in words."""


@dataclass
class Shrunk:
    """A violating run after shrinking.

    `results` says, for processes, sends and steps, whether a run with fewer of them violates; it is empty if smaller
    bounds were not explored. `tried` counts candidate runs. `stopped` is the reason for an early end.
    """

    trace: Trace
    before: tuple[int, ...]
    after: tuple[int, ...]
    tried: int
    stopped: str | None
    seconds: float
    answers: dict[str, Answer] = field(default_factory=dict)

    @property
    def is_smallest(self) -> bool:
        """Whether no violating run with at most as many sends is smaller. Runs are ordered by processes, then sends,
        then steps, so a smallest run can have more steps than the original one."""
        return len(self.answers) == len(QUESTIONS) and all(answer.holds for answer in self.answers.values())

    @property
    def verdict(self) -> str:
        """The string "proved smallest", "locally minimal" or "stopped early"."""
        if self.stopped is not None:
            return "stopped early"
        return "proved smallest" if self.is_smallest else "locally minimal"

    @property
    def exit_code(self) -> int:
        """The exit code: 3 if shrinking was stopped early, else 0."""
        return HOLDS if self.stopped is None else INCOMPLETE

    def lines(self) -> Iterator[str]:
        """Yield the sizes before and after, and whether the run is proved smallest."""
        return lines(self)

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede trace shrink --json`."""
        assert self.trace.violation is not None
        return SHRUNK.document(
            model=self.trace.model,
            readings=self.trace.readings,
            property=self.trace.violation.property,
            explanation=self.trace.violation.explanation,
            before=dict(zip(NAMES, self.before, strict=True)),
            after=dict(zip(NAMES, self.after, strict=True)),
            tried=self.tried,
            proved={question: self._proved(question) for question in QUESTIONS},
            reasons={question: self._reason(question) for question in QUESTIONS},
            verdict=self.verdict,
            stopped=self.stopped,
            seconds=round(self.seconds, 3),
            exit_code=self.exit_code,
        )

    def _proved(self, question: str) -> bool:
        return question in self.answers and self.answers[question].holds

    def _reason(self, question: str) -> str | None:
        if self._proved(question):
            return None
        return self.answers[question].why if question in self.answers else "not explored"


def select_violated_property(trace: Trace, loaded: LoadedModel, name: str | None) -> str | UserProperty:
    """Return the property `name`, or else that of the trace. Raises UsageError if that is none or a user's file."""
    if name is None:
        if trace.violation is None:
            raise UsageError("the trace has no violation: name the property with --property")
        name = trace.violation.property
        if ":" in name or name.endswith(".py"):
            raise UsageError(
                f"the trace is about a property of your own, {printable(name)[:200]!r}; code is not run because a "
                "file names it: give --property path/to/file.py:function"
            )
    return select_properties([name], loaded.model, trace.model)[0]


def shrink_trace(
    loaded: LoadedModel,
    trace: Trace,
    item: str | UserProperty,
    *,
    explore_seconds: float | None = 20.0,
    seconds: float | None = None,
    on_text: Callable[[str], None] = lambda text: None,
    on_progress: Callable[[Progress], None] | None = None,
) -> Shrunk:
    """Shrink the run of `trace` as long as it violates `item`, the property that the trace names.

    Then explore bounds with fewer processes, sends or steps, for at most `explore_seconds` each (None: not at all), and
    shrink any violation found there. Raises NoViolation, or ImpossibleStep if the current model cannot take the run.
    """
    started = perf_counter()
    with Watch(Limits(seconds=seconds), None) as watch:
        shrinking = Shrinking(loaded, item, watch.interrupted, on_text)
        found = shrinking.start(trace.bounds, trace.schedule, trace.loop)
        before = trace.bounds.processes, *measure(found)[1:4]
        found = shrinking.shrink(found)
    answers: dict[str, Answer] = {}
    if explore_seconds is not None and watch.reason is None:
        exhausting = Exhausting(loaded, item, explore_seconds, on_progress)
        found, answers = _exhausted(shrinking, exhausting, found)
    if any(is_interrupt(answer.why) for answer in answers.values()):
        watch.reason = INTERRUPTED
    small = recorded(loaded, found, item, SOURCE)
    spent = perf_counter() - started
    return Shrunk(small, before, measure(found)[:4], shrinking.tried, watch.reason, spent, answers)


def _exhausted(shrinking: Shrinking, exhausting: Exhausting, found: Followed) -> tuple[Followed, dict[str, Answer]]:
    """Alternate exploring and shrinking until no smaller violation exists; return the run and the last results."""
    while True:
        answers: dict[str, Answer] = {}
        for question in QUESTIONS:
            answers[question] = answer = getattr(exhausting, f"fewer_{question}")(found)
            if answer.witness is not None or is_interrupt(answer.why):
                break
        if answer.witness is None or answer.bounds is None:
            return found, answers
        witness = answer.witness
        found = shrinking.shrink(shrinking.start(answer.bounds, witness.schedule, witness.loop))


def recorded(loaded: LoadedModel, found: Followed, item: str | UserProperty, source: str) -> Trace:
    """Record the run as a trace, with an explanation of the violation at its end."""
    calls = ModelCalls(loaded, found.bounds)
    witness = _explained(Run(calls, found.bounds), found, item)
    return record(calls, found.bounds, found.schedule, property=name_of(item), witness=witness, source=source)


def _explained(run: Run, found: Followed, item: str | UserProperty) -> Witness:
    if found.loop is None:
        return taken_and_explained(run, item, found.schedule)
    return explain_lasso(run, name_of(item), found.schedule, found.loop)


def lines(small: Shrunk) -> Iterator[str]:
    """Yield the report: how much was removed, how much remains, and whether a smaller violation can exist."""
    violation, after = small.trace.violation, dict(zip(NAMES, small.after, strict=True))
    assert violation is not None
    before = dict(zip(NAMES, small.before, strict=True))
    gone = {what: before[what] - after[what] for what in NAMES if before[what] > after[what]}
    yield f"{small.trace.model}: {violation.property} is violated: {violation.explanation}"
    yield f"left: {_listed(after)}; gone: {_listed(gone) or 'nothing'} ({small.tried:,} smaller runs tried)"
    if longer := {what: after[what] - before[what] for what in NAMES if before[what] < after[what]}:
        yield f"it has {_listed(longer)} more than the run that was given: {ORDER}"
    processes, most, steps = (_listed({what: after[what]}) for what in ("processes", "sends", "steps"))
    for question, size in (
        ("processes", f"fewer than {processes} and at most {most}"),
        ("sends", f"{processes} and fewer than {most}"),
        ("steps", f"{processes}, {most} and fewer than {steps}"),
    ):
        if (answer := small.answers.get(question)) is not None:
            unknown = f"  not known whether a run with {size} violates it: {answer.why}"
            yield f"  no run with {size} violates it" if answer.holds else unknown
    yield {
        "proved smallest": f"proved smallest of all violating runs with at most {most}: {ORDER}",
        "locally minimal": "locally minimal: nothing more can be left out, but not all smaller runs were explored",
        "stopped early": f"stopped early: {small.stopped}",
    }[small.verdict]


def _listed(numbers: dict[str, int]) -> str:
    return ", ".join(f"{number:,} {what if number != 1 else SINGLE[what]}" for what, number in numbers.items())
