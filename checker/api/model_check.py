"""Checking all runs of a model within a bound: `run_check`, and the function `precede.check` that wraps it.

A plain check goes from `run_check` through `_explore` and `_search_within_bounds` to `search.dispatch`. The command
line imports this module at start-up, so the engines are imported only when they run.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from precede.checker.core.bounds import Channel, Dests, SelfAddressed
from precede.checker.core.job_result import JobResult
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.loading.prints import show_all_prints
from precede.checker.core.problem import DEFAULT_SENDS, Problem
from precede.checker.core.problem_options import Property, add_implied_properties, watch_inherited_steps
from precede.checker.core.properties import property_name
from precede.checker.core.property_records import INTEGRITY, MINIMALITY
from precede.checker.core.report_limit import limit_report
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.clock import search_time
from precede.checker.support.errors import PrecedeError
from precede.checker.support.options import build_options
from precede.checker.support.portable import use_workers
from precede.checker.support.progress import STARTING, Progress, ProgressLine, text_callback
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from precede.models import Model
from .check_modes import run_special_mode
from .check_options import CheckOptions, Engine, Mode, SearchOrder
from .job_outputs import guard_outputs
from .jobs import library_call
from .results import Checked, save_other_traces, save_trace

if TYPE_CHECKING:
    from precede.checker.search.outcome import CheckOutcome
    from precede.checker.search.series import OnProgress, SearchSeries

PROVE_HINT = "`precede prove` may cover every bound at once"
DIRECTED_HINT = "`--search directed` may find a bug sooner"
SLOW_SECONDS = 3.0


def run_check(options: CheckOptions, progress: ProgressLine | None = None) -> JobResult:
    """Run the mode that the options select, and show `progress` if given. Raises a PrecedeError for a mistake."""
    with (
        use_workers(options.workers),
        options.program_model or nullcontext(),  # leaving it ends the program's processes
        show_all_prints(options.verbose),
        limit_model_calls(options.answer_limit),
    ):
        # This comes first and inside the block, because it may start the program to ask whether that is a replica.
        if replica_options := options.select_replica():
            from precede.checker.replicas.check import run_replica_check

            return run_replica_check(replica_options, progress)
        problem = options.build_problem()
        if not options.properties and options.mode in (Mode.EXPLORE, Mode.DIRECTED):
            problem = add_implied_properties(problem)
        if progress is not None:
            progress.update(STARTING)
        run = _explore if options.mode is Mode.EXPLORE else run_special_mode
        if options.possible:
            from .questions import check_with_questions

            report: JobResult = check_with_questions(
                options, problem, lambda one: run(options, one, progress), progress
            )
        else:
            report = run(options, problem, progress)
        if _needs_own_copies(options, problem, report):
            return run_check(replace(options, self_addressed="at-send"), progress)
        if options.program is not None:
            _ = report.trace  # recording it may need the program, which ends with this block
        return report


def _needs_own_copies(options: CheckOptions, problem: Problem, report: JobResult) -> bool:
    """Return whether a program has violated Integrity with a message of its own, which the bounds leave out."""
    program = options.program_model
    if program is None or options.self_addressed or options.scenario or INTEGRITY.name not in problem.properties:
        return False
    return report.verdict == Verdict.INCOMPLETE and program.repeats_own_delivery()


def _explore(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> JobResult:
    """Run the search of a plain check. If no run within the bound fails, samples beyond it decide."""
    problem = watch_inherited_steps(problem)
    if not options.samples_beyond:
        return _explore_bound(options, problem, progress)
    from .beyond_bound import add_samples, sample_ahead

    with sample_ahead(options, problem) as begun:
        outcome = _explore_bound(options, problem, progress)
        is_open = outcome.result.complete and outcome.result.verdict != Verdict.VIOLATED
        return add_samples(options, outcome, progress, begun) if is_open else outcome


def _explore_bound(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> CheckOutcome:
    """Search all runs within the bound, and qualify the outcome.

    Minimality without declared facts is decided by removing parts of the header. A violation gets a hint if messages to
    oneself cause it, and "holds" is qualified if the bound was too small for any violation.
    """
    from precede.checker.core.vacuity import qualify_unbreakable_order
    from precede.checker.search.self_hint import hinting_at_self_messages, suggest_self_messages
    from .paper_notes import add_paper_notes

    with hinting_at_self_messages(problem):
        if MINIMALITY.name in options.properties and not problem.calls.has_facts() and options.can_remove_parts:
            # The model declares no facts to compare, so Minimality means that no part of its header can be removed.
            from precede.checker.headers.minimality import add_required_properties, decide_minimality

            outcome = _search_within_bounds(options, add_required_properties(problem), progress)
            outcome = replace(outcome, result=decide_minimality(problem, outcome.result, text_callback(progress)))
        else:
            outcome = _search_within_bounds(options, problem, progress)
    outcome = replace(outcome, result=add_paper_notes(options, problem, outcome.result))
    for checked in outcome.result.properties:
        if checked.witness is not None:
            hint = outcome.hint or suggest_self_messages(problem, checked.name, checked.witness.schedule)
            outcome = replace(outcome, hint=hint)
    result = qualify_unbreakable_order(outcome.result)
    return outcome if result == outcome.result else replace(outcome, result=result)


def _search_within_bounds(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> CheckOutcome:
    """Search the problem's bound, or with --sends auto ever larger ones."""
    from precede.checker.search.deepening import check_deepest_bound, show_progress
    from precede.checker.search.dispatch import build_series, check_problem

    if options.sends == "auto":
        series = build_series(problem, check_problem)
        search = partial(check_deepest_bound, series)
        outcome = _run_search(options, problem, series, search, show_progress(series, progress), progress)
        return replace(outcome, verbose=options.verbose)
    # Neither random runs nor a scenario have a smaller bound that could be completed.
    if problem.search.order == "random":
        return replace(check_problem(problem, progress), verbose=options.verbose)
    if problem.scenario is not None:
        search = partial(check_problem, problem)
        outcome = _run_search(options, problem, build_series(problem), search, progress, progress)
        return replace(outcome, verbose=options.verbose)
    return _search_with_fallback(options, problem, progress)


def _search_with_fallback(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> CheckOutcome:
    """Search the problem's bound, helped by a `series` of searches with fewer sends.

    They give a forecast of the time, and a verdict for a smaller bound if a limit stops the real search. For a program
    they use a `copy` of it, with processes of its own.
    """
    from precede.checker.search.deepening import check_with_smaller_bounds, show_progress
    from precede.checker.search.dispatch import build_series, check_problem, copy_program
    from precede.checker.search.estimate import Forecast

    copy = copy_program(problem)
    series = build_series(copy)
    show = show_progress(series, progress)
    forecast = Forecast(problem, progress.log, series) if progress else None

    def on_progress(counts: Progress) -> None:
        if progress and show and forecast:
            was_long = forecast.is_long
            show(counts)
            forecast(counts)
            has_become_long = forecast.is_long and not was_long  # so the hint is given once
            if has_become_long and not problem.calls.program:
                progress.log(f"{DIRECTED_HINT}, and {PROVE_HINT}" if options.samples_first else PROVE_HINT)

    with copy.calls.program or nullcontext():
        search = partial(check_with_smaller_bounds, lambda watch: check_problem(problem, watch, series), series)
        outcome = _run_search(options, problem, series, search, on_progress, progress)
        result = outcome.result
        if sends := options.smaller_default_sends:
            note = f"this model's default is {sends} sends, since {DEFAULT_SENDS} take too long; --sends sets another"
            result = replace(result, notes=(*result.notes, note))
        outcome = replace(outcome, result=result, verbose=options.verbose)
        if program := problem.calls.program:
            _ = outcome.trace  # recording it may need the copy
            if result.completed is not None and result.verdict != Verdict.VIOLATED:  # the verdict of a smaller bound
                program.recheck_determinism()
        return outcome


def _run_search(
    options: CheckOptions,
    problem: Problem,
    series: SearchSeries,
    search: Callable[[OnProgress], CheckOutcome],
    on_progress: OnProgress,
    progress: ProgressLine | None,
) -> CheckOutcome:
    """Call the exhaustive `search`. If the options allow it, pause a long search for directed runs.

    If the check is slow and repeats every call of the model to test its determinism, log the reason on `progress`.
    """
    from precede.checker.search.early_sampling import Sampler

    if problem.calls.program and progress:
        return search(_name_suspected_violations(problem, series, on_progress, progress))
    if not (progress or options.samples_first):
        return search(on_progress)
    slow_at = search_time() + SLOW_SECONDS

    def report(counts: Progress) -> None:
        nonlocal slow_at
        if on_progress:
            on_progress(counts)
        reason = (series.running_calls or problem.calls).repetition_reason
        if progress and reason and search_time() >= slow_at:
            slow_at = inf
            progress.log(f"this check is slow: every call is repeated to test that it is deterministic, since {reason}")

    is_auto, is_named = options.sends == "auto", bool(options.properties)
    sampler = Sampler(problem, series, is_auto, is_named, progress, options.samples_first, options.verbose)
    return sampler.run(search, report)


def _name_suspected_violations(
    problem: Problem, series: SearchSeries, on_progress: OnProgress, line: ProgressLine
) -> OnProgress:
    """Extend `on_progress` so that a slow check of a program names each violation that its search has met.

    It shows no run: that may rest on merged states or on the bound on timers, and is confirmed only after the search.
    """
    unnamed, slow_at = set(map(property_name, problem.properties)), search_time() + SLOW_SECONDS

    def report(counts: Progress) -> None:
        if on_progress:
            on_progress(counts)
        if series.running_sends or search_time() < slow_at:
            return
        for name in sorted(unnamed.intersection(counts.violated)):
            unnamed.remove(name)
            line.log(f"{name} seems violated; the run is confirmed and shown when the search ends, or after Ctrl-C")

    return report


@explain_arguments
def check(
    model: str | type[Model] | Model | None = None,
    *,
    program: str | Path | Sequence[str | Path] | None = None,
    merge_states: bool = False,
    black_box: bool = False,
    timers: int | None = None,
    answer_limit: float | None = None,
    atomic: bool = False,
    replica: type | str | Path | None = None,
    operations: Iterable[str] | str = (),
    writers: int | None = None,
    reload: int | None = None,
    known: Iterable[str | Path] | str | Path = (),
    processes: int | None = None,
    sends: int | Literal["auto"] | None = None,
    sends_per_process: int | None = None,
    dests: Dests | None = None,
    groups: str | None = None,
    channel: Channel | Literal["causal"] | None = None,
    self: SelfAddressed | None = None,
    duplicate: int = 0,
    lose: int = 0,
    crash: int = 0,
    restart: int = 0,
    partial_sends: bool | None = None,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
    property: Iterable[Property] | Property = (),
    possible: Iterable[Property] | Property = (),
    scenario: str | Path | None = None,
    engine: Engine = CheckOptions.engine,
    steps: int | None = None,
    fingerprints: bool = False,
    symmetry: bool = False,
    assume_symmetry: bool = False,
    no_symmetry: bool = False,
    search: SearchOrder = CheckOptions.search,
    seed: int = CheckOptions.seed,
    walks: int = CheckOptions.walks,
    runs: int | None = None,
    strict: bool = True,
    sizes: bool = False,
    silence: int | None = None,
    verbose: bool = False,
    max_states: int | None = None,
    time_limit: float | None = None,
    memory_limit: int | None = None,
    workers: int | None = None,
    trace: str | Path | None = None,
) -> Checked:
    """Explore every run of a model within a bound and check its properties.

    `model` is a built-in name, "path/to/file.py:Class", a class or an instance. `program` takes its place: the command
    that starts a program, as one string or as a list of words. The options are those of `precede check`, with the same
    names and defaults; `set` may be a mapping such as {"K": 5}, `property` one function or several, and `memory_limit`
    is in bytes. `trace` names a file for the counterexample that is shown. A mistake raises a
    `PrecedeError`, with the command's one-line message.

    `possible` takes functions like `property`, and asks whether each is true in some run. If one never is, the verdict
    is "violated". The result's `possible` has the answers, and without a counterexample `trace` is an example run.

    If no run within the bound fails, runs with more sends and processes are sampled, and one that fails is the verdict.
    `beyond` describes them, `runs` and `seed` choose others, and `strict=False` searches the bound alone.

    `sends="auto"` checks 1, 2, ... sends until a violation or a limit (by default 60 seconds), and answers for the last
    bound that it finished. If a limit stops any other check, `completed` has the largest bound that was finished.

    `replica` takes the place of a model too: a class with `operations`, `receive` and `view`, or "file:Class"
    (docs/guides/libraries.md). It runs in a process of its own.

    Ctrl-C and SIGTERM stop the search and then act as elsewhere in your program: by default, Ctrl-C raises
    KeyboardInterrupt and SIGTERM ends the process.
    """
    options = build_options(CheckOptions, locals())  # as the first statement, it sees only the arguments
    with guard_outputs(locals()), limit_report(options.time_limit):
        try:
            with library_call():
                report = run_check(options)
                result = Checked.from_report(report)
        except PrecedeError as error:
            save_trace(error.trace, trace)  # the run in which a model or a program fails
            raise
        if options.mode is Mode.Z3:  # that search catches the KeyboardInterrupt itself
            raise_if_interrupted(result.stopped)
        save_trace(result.trace, trace)
        save_other_traces(report, trace)
    return result
