"""`precede check --possible`: answers each question by a search for a violation of its negation.

That search follows the check of the properties, with the same bound, engine and limits. So the properties get the same
result as without a question.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from precede.checker.core.answers import Answer, add_answers, decide_exit_code, decide_verdict, find_example
from precede.checker.core.job_result import JobResult
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import AUTO_SECONDS, Problem
from precede.checker.core.properties import UserProperty, property_name, require_local, select_properties
from precede.checker.core.result import Counterexample, RestrictionKind
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.data import Example
from precede.checker.render.answer_report import arrange_answers
from precede.checker.render.report import describe_bounds, describe_runs, explain_incomplete
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import ProgressLine, text_callback
from precede.checker.support.stop_reason import is_interrupt
from precede.checker.support.verdicts import Verdict, append_restrictions
from precede.models.references import split_file_reference
from .check_options import CheckOptions, Mode


def select_questions(options: CheckOptions, problem: Problem) -> tuple[UserProperty, ...]:
    """Return the negation of each question. Raises a PrecedeError for a mistake, or if the engine refuses one."""
    for spec in options.possible:
        if isinstance(spec, str) and not split_file_reference(spec):
            raise UsageError(f"--possible {spec}: give a function of your own, as path/to/file.py:function")
    loaded = problem.calls.loaded
    items = select_properties(options.possible, loaded.model, loaded.name, beside=problem.properties)
    questions = tuple(_negate(item) for item in items if isinstance(item, UserProperty))
    if problem.search.engine == "histories":  # say so now, and not after the properties were checked
        require_local(questions, "--engine histories")
    if problem.search.symmetry:
        from precede.checker.search.explicit.symmetry.process_symmetry import require_symmetric_problem

        require_symmetric_problem(problem.calls, problem.bounds, questions, problem.scenario)
    return questions


def _negate(item: UserProperty) -> UserProperty:
    return replace(item, judge=lambda **values: not item.judge(**values), is_question=True)


def answer_questions(
    options: CheckOptions, problem: Problem, report: JobResult, progress: ProgressLine | None
) -> OutcomeWithAnswers:
    """Add the answers to the `report` on the properties. The properties of `problem` are the negated questions."""
    checked: Any = getattr(report, "result", report)
    if options.mode is Mode.DIRECTED:
        seconds, stopped = checked.statistics.seconds, checked.statistics.stopped
    else:
        seconds, stopped = checked.seconds, checked.stopped
    bounds, limits = checked.bounds, replace(problem.limits or Limits(), spent=seconds)
    if options.sends == "auto":  # that check uses all its time, so the questions get as much again
        limits = replace(limits, seconds=limits.seconds or AUTO_SECONDS, spent=0.0)
    search = replace(problem.search, ends_early=False)
    problem = replace(
        problem, calls=ModelCalls(problem.calls.loaded, bounds), bounds=bounds, limits=limits, search=search
    )
    if is_interrupt(stopped):
        runs = f"runs of {describe_bounds(bounds)}"
        answers = [Answer(property_name(item), runs, stopped=stopped) for item in problem.properties]
    elif options.mode is Mode.DIRECTED:
        answers = list(_sample(options, problem, seconds, progress))
    else:
        answers = list(_search(problem, progress))
    return OutcomeWithAnswers(report, tuple(answers), options.verbose)


def _search(problem: Problem, progress: ProgressLine | None) -> Iterator[Answer]:
    from precede.checker.search.dispatch import model_check

    result = model_check(problem, progress)
    runs = f"runs of {describe_runs(result)}"
    by_name = {found.name: found for found in result.properties}  # that of a program also has NoFailure
    for found in (by_name[property_name(item)] for item in problem.properties):
        if found.witness is not None:
            trace = _record_example(problem, found.name, found.witness)
            yield Answer(found.name, runs, found.trace_length, result.shortest, trace)
            continue
        # That no run had a packet, say, leaves a property untested, but it answers a question about packets.
        is_covered = found.verdict == Verdict.HOLDS or (result.complete and found.empty)
        clauses = [*result.list_recorded(RestrictionKind.COVERAGE), *([found.note] if found.skipped else [])]
        stopped = None if is_covered else explain_incomplete(result)
        yield Answer(found.name, append_restrictions(runs, clauses), stopped=stopped)


def _sample(options: CheckOptions, problem: Problem, spent: float, progress: ProgressLine | None) -> Iterator[Answer]:
    from precede.checker.search.directed.driver import find_violations

    seconds = options.time_limit and max(0.0, options.time_limit - spent)
    result = find_violations(
        problem.calls.loaded, problem.bounds, problem.properties, runs=options.max_runs, seed=options.seed,
        seconds=seconds, on_text=text_callback(progress), keeps_processes=True,
    )  # fmt: skip
    runs = f"sampled runs of {describe_bounds(problem.bounds)}"
    for name in result.properties:
        if found := result.violations.get(name):
            yield Answer(name, runs, len(found.trace.steps), trace=_as_example(found.trace))
        else:
            yield Answer(name, runs, stopped=result.statistics.stopped or "the runs were only sampled")


def _record_example(problem: Problem, name: str, run: Counterexample) -> Trace:
    record = partial(record_trace, problem.calls, problem.bounds, scenario=problem.scenario, checked=problem.properties)
    return _as_example(record(run.schedule, property=name, witness=run))


def _as_example(trace: Trace) -> Trace:
    """Turn the counterexample of a negated question into a run that violates nothing."""
    assert trace.violation is not None
    return replace(trace, violation=None, example=Example(trace.violation.property, trace.violation.explanation))


@dataclass(frozen=True, repr=False)
class OutcomeWithAnswers(JobResult):
    """The `report` on the properties, and the `answers` to the questions. Both decide the verdict."""

    report: JobResult
    answers: tuple[Answer, ...]
    verbose: bool

    @property
    def result(self) -> Any:
        """The engine's own result for the properties."""
        return getattr(self.report, "result", self.report)

    @property
    def exit_code(self) -> int:
        """The worst exit code of the properties and the questions."""
        return decide_exit_code(self.report.exit_code, self.answers)

    @property
    def verdict(self) -> str:
        """The verdict of the properties and the questions together."""
        return decide_verdict(self.report.as_json()["verdict"], self.answers)

    @property
    def trace(self) -> Any:
        """The counterexample, or else the first example run; None if there is neither."""
        return self.report.trace or find_example(self.answers)

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`, with the field `possible`."""
        return add_answers(self.report.as_json(), self.answers)

    def lines(self) -> Iterator[object]:
        """Yield the answers with their example runs, and the report on the properties."""
        draw = partial(counterexample_lines, verbose=self.verbose)
        return arrange_answers(self.answers, self.report.lines(), self.report.exit_code, draw)
