"""Sampled runs on their own, without the exhaustive search."""

from contextlib import closing

from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.problem_options import add_implied_properties, build_problem
from precede.checker.search.beyond.result import Samples
from precede.checker.search.beyond.sampling import Sampling
from precede.checker.search.directed.search import GuidedSearch, SearchStatistics


def sample_model(model, effort: float = 1, seed: int = 0, **options) -> Samples:
    """Take the samples that `precede check` would, in this process. `options` are those of `build_problem`."""
    problem = build_problem(model, **options)
    problem = problem if options.get("properties") else add_implied_properties(problem)
    with closing(Sampling(problem, effort=effort, seed=seed)) as sampling:
        return sampling.take(Limits(), lambda text: None)


def take_runs(search: GuidedSearch, runs: int) -> SearchStatistics:
    """Take so many directed runs without a limit, unless each property is violated before."""
    with LimitMonitor(Limits(), None) as watch:
        for _ in search.take_runs(runs, watch, ends_early=False):
            pass
    return search.statistics
