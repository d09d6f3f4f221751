"""`precede tlc FILE.tla --possible`: answers each question by a search with its negation as the only invariant."""

from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import dataclass, fields, replace
from typing import Any

from rich.text import Text

from precede.checker.core.answers import Answer, add_answers, decide_verdict, find_example
from precede.checker.render.answer_report import arrange_answers
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.stop_reason import is_interrupt
from precede.checker.support.verdicts import Verdict, append_restrictions
from ..traces.findings import Finding
from ..traces.tla_trace import TlaTrace
from ..traces.trace_text import counterexample_lines
from .spec_evidence import NO_FORMULAS
from .spec_result import Remarks, SpecResult
from .spec_setup import NEVER_OUTSIDE, SpecRun


def answer_questions(run: SpecRun, questions: Sequence[str], check: Callable[[SpecRun], SpecResult]) -> SpecResult:
    """Let `check` do the `run`, and then a search for each question. They share the time limit.

    If TLC cannot evaluate a question, return that error alone. Raises what `check` raises.
    """
    if refused := sorted(run.passed.given.keys() & {"-continue", "-postCondition"}):
        raise UsageError(f"--possible cannot be used with {refused[0]}")
    passed = copy(run.passed)  # the files and checkpoints of TLC's options are those of the first search
    passed.once, passed.invariants = [], []
    passed.given = {name: values for name, values in passed.given.items() if name in passed.search + passed.java}
    checked = last = check(run)
    if is_only_asked := NO_FORMULAS in (checked.stopped or ""):
        checked = replace(checked, stopped=None)
    answers, seconds = [], checked.seconds
    for question in dict.fromkeys(" ".join(text.splitlines()) for text in questions):
        is_late = run.time_limit is not None and seconds >= run.time_limit
        if is_late or is_interrupt(last.stopped):
            answers.append(Answer(question, f"runs of {run.spec.name}", stopped=last.stopped or "no time was left"))
            continue
        time_limit = run.time_limit and run.time_limit - seconds
        last = check(
            replace(run, question=question, deadlock=False, coverage=False, passed=passed, time_limit=time_limit)
        )
        if last.verdict is Verdict.ERROR and checked.failure is None:
            return last
        seconds += last.seconds
        answers.append(_read_answer(question, last))
    values = {field.name: getattr(checked, field.name) for field in fields(checked)}
    values["trace"] = checked.trace if checked.failure else find_example(answers)
    values["stopped"] = checked.stopped or next((answer.stopped for answer in answers if answer.stopped), None)
    return SpecResultWithAnswers(**values, checked=checked, answers=tuple(answers), is_only_asked=is_only_asked)


def _read_answer(question: str, result: SpecResult) -> Answer:
    runs = f"runs of {result.spec.name}" + (f" with {result.config.name}" if result.config else "")
    if result.constraints:
        runs += f", within the constraint {join_with_and(result.constraints)}"
    if result.failure and result.failure.name == NEVER_OUTSIDE:
        runs += ", but the last state is outside it"
    if result.holds:
        runs += f" ({counted(result.distinct_states or 0, 'distinct state')})"
    runs, failure, trace = append_restrictions(runs, result.caveats), result.failure, result.trace
    if failure is None:
        return Answer(question, runs, stopped=result.stopped, is_doubted=result.is_overruled)
    if failure.kind != "invariant" or trace is None or trace.lacks_end:
        cause = "TLC did not print the whole run" if failure.kind == "invariant" else f"TLC met an {failure.title}"
        return Answer(question, runs, stopped=cause, is_doubted=failure.kind == "invariant")
    # A VIEW or SYMMETRY can merge an earlier state in which the question is true with one in which it is false.
    is_shortest = result.workers == 1 and result.simulation is None and not (result.view or result.symmetry)
    example = replace(trace, failure=None, example=question, why=_unwrap(trace.why), reason=_unwrap(trace.reason))
    return Answer(question, runs, len(trace.actions), is_shortest, example)


def _unwrap(findings: Sequence[Finding]) -> tuple[Finding, ...]:
    """Leave out the first line, which says that the negation is false. Those below it say why the question is true."""
    return tuple(one._replace(depth=max(0, one.depth - 1)) for one in findings[1:])


@dataclass(frozen=True, repr=False, eq=False, kw_only=True)
class SpecResultWithAnswers(SpecResult):
    """The result that was `checked` without the questions, and their `answers`. Both decide the verdict."""

    checked: SpecResult
    answers: tuple[Answer, ...]
    is_only_asked: bool
    """Whether there was nothing to check beside the questions, which then decide alone."""

    @property
    def verdict(self) -> Verdict:
        """As without questions, but "violated" if one of them is never true."""
        verdict = self.checked.verdict
        return verdict if verdict is Verdict.ERROR else decide_verdict(verdict, self.answers)

    @property
    def failure_codes(self) -> list[int]:
        """The exit codes of the formulas and the questions."""
        return [*self.checked.failure_codes, *(answer.exit_code for answer in self.answers)]

    @property
    def possible(self) -> dict[str, dict[str, Any]]:
        """The answers, as in JSON."""
        return dict(self.as_json()["possible"])

    def lines(self) -> list[Text]:
        """Return the answers with their example runs, and the text about the formulas."""

        def draw(trace: TlaTrace) -> list[Text]:
            return counterexample_lines(trace, self.verbose, self.trace_file if trace is self.trace else None)

        if self.is_only_asked:
            remarks = Remarks(self.printed, self.printed_lines, self.warnings).lines()
            report = [Text("nothing else was checked"), *remarks]
        else:
            report = replace(self.checked, trace_file=self.trace_file).lines()
        lines = arrange_answers(self.answers, report, self.checked.exit_code, draw)
        return [line if isinstance(line, Text) else Text(str(line)) for line in lines]

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`, with the field `possible`."""
        return add_answers(self.checked.as_json(), self.answers)
