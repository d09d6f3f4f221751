"""Lets the samples of `search.beyond` decide a check that has found no violation within its bound."""

import sys
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path

from precede.checker.core.bounds import MAX_PROCESSES
from precede.checker.core.claims import PAPER, list_exemptions
from precede.checker.core.limits import Limits
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import RECORDS
from precede.checker.search.beyond import sampling
from precede.checker.search.beyond.outcome import add_verdict
from precede.checker.search.beyond.result import Samples
from precede.checker.search.failures import FailingRun
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.clock import search_time
from precede.checker.support.errors import PropertyError
from precede.checker.support.options import changed_fields, flag_of
from precede.checker.support.progress import LoggedProgress, ProgressLine, counted, text_callback
from precede.checker.support.shell import format_command
from .check_options import CheckOptions

QUIET_SECONDS = 10


def sample_ahead(options: CheckOptions, problem: Problem) -> AbstractContextManager[sampling.Sampling | None]:
    """Return a context in which the samples of a check are taken beside its search, if its bound is known by now."""
    return nullcontext() if options.sends == "auto" else _open_sampling(options, problem)


def _open_sampling(
    options: CheckOptions, problem: Problem, declared: dict[str, int] | None = None
) -> AbstractContextManager[sampling.Sampling]:
    processes: list[int] | None = None if options.processes is None else []
    if PAPER in options.properties and processes is None and not problem.bounds.groups:
        # The paper may promise less for another number of processes, as when a threshold is too small for it.
        model, bounds = problem.calls.model, problem.bounds
        exempt = {n: list_exemptions(model, replace(bounds, processes=n)) for n in range(2, MAX_PROCESSES + 1)}
        processes = [count for count in exempt if exempt[count] == exempt[bounds.processes]]
    return sampling.open_sampling(problem, processes=processes, seed=options.seed, runs=options.runs, declared=declared)


def take_samples(
    options: CheckOptions,
    problem: Problem,
    seconds: float,
    progress: ProgressLine | None,
    begun: sampling.Sampling | None = None,
    advisor: Advisor | None = None,
) -> Samples:
    """Sample runs beyond the problem's bound, whose search has taken so many `seconds`, or finish those `begun`.

    Raises the error of a model, a program or a property that fails in one.
    """
    limits, show, started = problem.limits or Limits(), _choose_display(progress), search_time()
    if options.sends == "auto":  # that search uses all its time, and counts end the usual samples soon
        limits, seconds = replace(limits, seconds=limits.seconds if options.runs else None, spent=0.0), 0.0

    def finish(opened: AbstractContextManager[sampling.Sampling]) -> Samples:
        with opened as taking:
            return taking.take(replace(limits, spent=limits.spent + seconds + search_time() - started), show)

    samples = finish(nullcontext(begun) if begun else _open_sampling(options, problem))
    advisor, declared = advisor or Advisor(problem, is_command=progress is not None), dict[str, int]()
    # Follow the advice before it is given: a smaller run may fail too.
    while (limit := advisor.find_limit(samples)) and advisor.may_be_too_high(*limit):
        declared |= [limit]
        if not (smaller := finish(_open_sampling(options, problem, declared))).has_failed:
            break
        samples = smaller
    if error := samples.error:
        error.args = (f"{error}; {advisor.explain(samples)}",)
        if isinstance(error.report, FailingRun):
            error.report = replace(error.report, is_brief=not options.verbose)
        raise error
    return samples


def _choose_display(progress: ProgressLine | None) -> Callable[[str], None]:
    """A check is silent in a pipe, unless its samples take much longer than the usual ones."""
    if progress is None or sys.stderr.isatty():
        return text_callback(progress)
    return LoggedProgress(QUIET_SECONDS).update


def add_samples(
    options: CheckOptions, outcome: CheckOutcome, progress: ProgressLine | None, begun: sampling.Sampling | None = None
) -> CheckOutcome:
    """Return the outcome with the verdict of the samples. Raises the errors of `take_samples`."""
    problem = replace(outcome.problem, bounds=outcome.result.bounds)  # they differ after --sends auto
    samples = take_samples(options, problem, outcome.result.seconds, progress, begun)
    if not samples.violation:
        return add_verdict(outcome, samples)
    advice = Advisor(problem, is_command=progress is not None).explain(samples)
    return add_verdict(outcome, samples, advice, _format_command(options))


@dataclass(frozen=True)
class Advisor:
    """Says which bound a failing run has exceeded, and only then how to exclude it."""

    problem: Problem
    is_command: bool
    searched: str = ""
    """What the search within the bound has shown, if it was not that of `check`."""
    without_samples: tuple[str, str] = "--no-strict", "strict=False"
    """The option and the keyword that leave the samples out."""

    def find_limit(self, samples: Samples) -> tuple[str, int] | None:
        """Return the declaration that would exclude the failing run; None if none has failed, or none is advised.

        Few models are made for a number of sends, so that advice would mostly hide a bug of a built-in property.
        """
        if not samples.has_failed:
            return None
        bounds, trace = self.problem.bounds, samples.failing_trace
        processes = trace.bounds.processes if trace else samples.taken[-1].size.processes
        sends = trace.count_sends() if trace else bounds.sends + 1
        if processes > bounds.processes:
            return "processes", processes - 1
        if samples.violated in RECORDS:
            return None
        return ("sends", sends - 1) if sends > bounds.sends else ("processes", bounds.processes)

    def may_be_too_high(self, name: str, limit: int) -> bool:
        """Return whether runs that keep a limit might fail too, although those within the bound do not."""
        return limit > getattr(self.problem.bounds, name) and not self.problem.calls.program

    def explain(self, samples: Samples) -> str:
        """Return the line that follows a failing run."""
        bounds, calls = self.problem.bounds, self.problem.calls
        sends = counted(bounds.sends, "send")
        searched = self.searched or f"no run with {bounds.processes} processes and up to {sends} fails"
        if (found := self.find_limit(samples)) is None:
            return f"{searched}, so a bound of that size hides this bug"
        name, limit = found
        is_own_property = isinstance(samples.error, PropertyError) or samples.violated not in (None, *RECORDS)
        option = None
        if (name, limit) == ("processes", bounds.processes):
            option = f"--processes {limit}" if self.is_command else f"processes={limit}"
        elif is_own_property or calls.program or calls.loaded.built_in:
            flag, keyword = self.without_samples
            option = flag if self.is_command else keyword
        if calls.program or calls.loaded.built_in:  # the user has no class
            remedy = f"give {option}"
        else:
            remedy = f"write `{name} = {limit}` in the class" + (f", or give {option}" if option else "")
        return f"{searched}. This is a bug, unless it is made for only {limit:,} {name}: then {remedy}"


def _format_command(options: CheckOptions) -> str:
    """Return the command of a check; the Python call, if it needs a class or a function."""
    words = ["precede", "check"]
    for name in changed_fields(options):
        flag, value = [] if name == "model" else [flag_of(options, name)], getattr(options, name)
        if name == "program" and not isinstance(value, str | Path):
            value = format_command(*map(str, value))
        for item in value if isinstance(value, tuple) else [value]:
            if not isinstance(item, str | Path | int | float):
                return "check(...)"
            words += flag if item is True else [*flag, str(item)]
    return format_command(*words)
