"""Reports sampled runs as the `Result` of a check: for `--search random`, and for a long check that samples first.

Unlike `driver`, this keeps the problem's processes, so that a counterexample is a run within the bounds of the result.
"""

from __future__ import annotations

from dataclasses import replace

from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading.digest import model_result_fields
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.result import NO_FACTS_RESULT, PropertyResult, Result
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import replay_and_explain
from precede.checker.support.portable import peak_memory
from precede.checker.support.verdicts import Verdict
from ..explicit.searches.search import record_early_stop
from ..series import OnProgress
from .search import ENDED_EARLY, GuidedSearch
from .shrinking import Shrinker

RUNS_PER_REPORT = 16
"""To report progress and read the memory in use costs a tenth of a short run of a model."""


def search_randomly(problem: Problem, on_progress: OnProgress = None) -> Result:
    """Take the problem's number of independent random runs, or end soon after a violation.

    Raises ModelError or PropertyError if the model or a user's property fails in one.
    """
    calls, options = problem.calls, problem.search
    checked = tuple(item for item in problem.properties if item != MINIMALITY.name or calls.has_facts())
    search = GuidedSearch(calls.loaded, problem.bounds, checked, options.seed, problem.scenario, mutates=False)
    stats, refuses_sends = search.statistics, False
    with LimitMonitor(problem.limits or Limits(), on_progress) as watch:
        with record_early_stop(watch):
            for walk in search.take_runs(options.walks, watch, ends_early=True):
                refuses_sends |= walk.has_refused_send
                if calls.program or stats.runs % RUNS_PER_REPORT == 1:
                    watch.must_stop(0, stats.steps, 0, stats.depth)
        result = report_samples(problem, search, watch)
    if search.is_decided:
        stopped = "every requested property is decided"
    elif stats.runs < options.walks:
        stopped = ENDED_EARLY
    else:
        stopped = f"all {stats.runs:,} random walks are taken: evidence, not proof"
    return replace(result, stopped=watch.reason or stopped, refuses_sends=refuses_sends)


def report_samples(problem: Problem, search: GuidedSearch, watch: LimitMonitor) -> Result:
    """Shrink the violations of a search, unless `watch` stops that, and return them. The rest is left open."""
    stats, labels = search.statistics, search.calls.labels()
    properties = tuple(_report_property(problem, search, item, watch) for item in problem.properties)
    return Result(
        engine="states",
        search="random",
        **model_result_fields(problem.calls.loaded),
        bounds=problem.bounds,
        complete=False,
        stopped=ENDED_EARLY,
        properties=properties,
        distinct_states=None,
        transitions=stats.steps,
        depth=stats.depth,
        local_states=None,
        packets=None,
        seconds=watch.seconds,
        peak_memory_bytes=peak_memory(),
        labels=labels,
        scenario=problem.scenario.name if problem.scenario else None,
        repeated_delivery=stats.repeated_delivery,
    )


def _report_property(
    problem: Problem, search: GuidedSearch, item: str | UserProperty, watch: LimitMonitor
) -> PropertyResult:
    name, stats, bounds = property_name(item), search.statistics, problem.bounds
    if name == MINIMALITY.name and not problem.calls.has_facts():
        return NO_FACTS_RESULT
    evaluated = stats.evaluated[name] or None  # the instances of some built-in properties are not counted
    left_open = PropertyResult(name, Verdict.INCOMPLETE, evaluated=evaluated, skipped=stats.skipped[name])
    if name not in stats.found:
        return left_open
    schedule = stats.found[name].schedule
    if problem.scenario is None:  # a smaller run would not follow it
        shrinker = Shrinker(problem.calls.loaded, item, watch.is_interrupted, keeps_processes=True)
        with record_early_stop(watch):
            schedule = shrinker.shrink(shrinker.replay(bounds, schedule)).schedule
    witness = replay_and_explain(Run(search.calls, bounds, problem.scenario), item, schedule)
    return replace(left_open, verdict=Verdict.VIOLATED, witness=witness)
