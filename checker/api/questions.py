"""`precede check --possible`: answers each question by a search for a violation of its negation.

That search has the bound, the engine and the limits of the check, and its samples beyond the bound. It comes before the
check of the properties, since an example is usually found long before all runs are explored.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from precede.checker.core.answers import Answer, add_answers, decide_verdict, find_example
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
from precede.checker.search.beyond.result import Samples
from precede.checker.support.clock import search_time
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import ProgressLine, text_callback
from precede.checker.support.stop_reason import StopReason, is_interrupt, raise_if_interrupted, reason_of
from precede.checker.support.verdicts import Verdict, append_restrictions
from precede.models.references import split_file_reference
from .beyond_bound import take_samples
from .check_options import CheckOptions, Mode

PROPERTIES_SHARE = 0.1
"""The share of the time limit that the properties get even if the questions have used it all."""


def check_with_questions(
    options: CheckOptions, problem: Problem, check: Callable[[Problem], JobResult], progress: ProgressLine | None
) -> OutcomeWithAnswers:
    """Answer the questions, and `check` the problem's properties. Raises KeyboardInterrupt at Ctrl-C before that."""
    negated, limits = replace(problem, properties=_select_questions(options, problem)), problem.limits or Limits()
    if options.sends == "auto":  # only that check tells the bound. It uses all its time, so they get as much again
        report = check(problem)
        checked: Any = getattr(report, "result", report)
        negated = replace(
            negated, bounds=checked.bounds, limits=replace(limits, seconds=limits.seconds or AUTO_SECONDS)
        )
        if is_interrupt(checked.stopped):
            answers = [Answer(property_name(item), None, stopped=checked.stopped) for item in negated.properties]
        else:
            answers = _find_answers(options, negated, progress)
        return OutcomeWithAnswers(report, tuple(answers), options.verbose)
    started = search_time()
    answers = _find_answers(options, negated, progress)
    for answer in answers:
        raise_if_interrupted(answer.stopped)
    spent = min(search_time() - started, (1 - PROPERTIES_SHARE) * (limits.seconds or 0.0))
    report = check(replace(problem, limits=replace(limits, spent=spent)))
    return OutcomeWithAnswers(report, tuple(answers), options.verbose)


def _select_questions(options: CheckOptions, problem: Problem) -> tuple[UserProperty, ...]:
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


def _find_answers(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> list[Answer]:
    """Answer the questions whose negations are the properties of `problem`."""
    calls, search = ModelCalls(problem.calls.loaded, problem.bounds), replace(problem.search, ends_early=False)
    problem, started = replace(problem, calls=calls, search=search, checks_senders=False), search_time()
    if options.mode is Mode.DIRECTED:
        return list(_sample(options, problem, progress))
    answers = _search_short_runs_first(problem, progress)
    for index, item in enumerate(problem.properties):
        if any(is_interrupt(answer.stopped) for answer in answers) or not options.samples_beyond:
            break
        if answers[index].steps is None:
            samples = take_samples(options, replace(problem, properties=(item,)), search_time() - started, progress)
            answers[index] = _update_answer(answers[index], samples)
    return answers


def _update_answer(answer: Answer, samples: Samples) -> Answer:
    if trace := samples.violation:
        runs = f"sampled runs beyond the bound, of {describe_bounds(trace.bounds)}"
        return Answer(answer.name, runs, len(trace.steps), trace=_as_example(trace))
    return replace(answer, stopped=samples.stopped or answer.stopped)


def _search_short_runs_first(problem: Problem, progress: ProgressLine | None) -> list[Answer]:
    """Search a large bound only if its shortest runs leave a question open. Histories do not end at an example."""
    from precede.checker.search.dispatch import SHORT_SEARCH_STATES
    from precede.checker.search.histories.applicability import is_long_search

    limits, started = problem.limits or Limits(), search_time()
    if is_long_search(problem.bounds) and problem.search.engine == "auto" and limits.states is None:
        short = replace(problem, search=replace(problem.search, engine="states"))
        answers = list(_search(replace(short, limits=replace(limits, states=SHORT_SEARCH_STATES)), progress))
        if all(reason_of(answer.stopped) is not StopReason.STATE_LIMIT for answer in answers):
            return answers
    return list(_search(replace(problem, limits=replace(limits, spent=search_time() - started)), progress))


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
        clauses = result.list_recorded(RestrictionKind.COVERAGE)
        stopped = None if is_covered else explain_incomplete(result)
        yield Answer(found.name, append_restrictions(runs, clauses), stopped=stopped)


def _sample(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> Iterator[Answer]:
    from precede.checker.search.directed.driver import find_violations

    result = find_violations(
        problem.calls.loaded, problem.bounds, problem.properties, runs=options.max_runs, seed=options.seed,
        seconds=options.time_limit, on_text=text_callback(progress), keeps_processes=True,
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
    def failure_codes(self) -> list[int]:
        """The codes of the properties and of the questions."""
        return [self.report.exit_code, *(answer.exit_code for answer in self.answers)]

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
