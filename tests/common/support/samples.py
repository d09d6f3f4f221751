"""The samples beyond the bound on their own, without the search within it."""

from contextlib import closing

from precede.checker.core.limits import Limits
from precede.checker.core.problem_options import add_implied_properties, build_problem
from precede.checker.search.beyond.result import Samples
from precede.checker.search.beyond.sampling import Sampling


def sample_model(model, effort: float = 1, seed: int = 0, **options) -> Samples:
    """Take the samples that `precede check` would, in this process. `options` are those of `build_problem`."""
    problem = build_problem(model, **options)
    problem = problem if options.get("properties") else add_implied_properties(problem)
    with closing(Sampling(problem, effort=effort, seed=seed)) as sampling:
        return sampling.take(Limits(), lambda text: None)
