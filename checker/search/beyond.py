"""Samples a few directed runs beyond a bound within which a model holds: with more sends, and with more processes.

A counter that wraps, or a buffer that overflows, needs more sends than the default bound has. A dependency that is not
passed on needs more processes: every short chain is tried for it, and random runs look for the wide joins. A sample is
limited by counts and has a fixed seed, so its answer repeats. `--search directed` takes the very same random runs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from math import inf, perm
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor
from precede.checker.core.problem import Problem
from precede.checker.core.properties import property_name
from precede.checker.core.trace.data import BEYOND_SOURCE, Trace
from precede.checker.support.errors import ModelError, PrecedeError, PropertyError
from precede.models import Model
from .directed.call_cache import CachedCalls
from .directed.chains import ChainSearch, list_chains
from .directed.search import GuidedSearch
from .directed.shrinking import Shrinker, measure_run
from .explicit.searches.search import record_early_stop
from .failures import FailingRun, Failure

MAX_HOPS = 4
MAX_CHAINS = 720
"""Chains of one length are not tried if there are more. So many have 4 hops among 6 processes."""
MAX_CHAIN_STEPS = 16_000


class LargerBound(NamedTuple):
    """The processes and the most sends of sampled runs, and the number of these runs.

    They are the chains of so many `hops`, or else random. No further run begins after `max_steps` steps in all, which
    only models with relays or signals reach.
    """

    processes: int
    sends: int
    runs: int
    max_steps: float = inf
    hops: int | None = None

    def enlarge(self, bounds: Bounds) -> Bounds:
        """Return `bounds` with these processes and sends."""
        return replace(bounds, processes=self.processes, sends=self.sends)

    @property
    def options(self) -> dict[str, Any]:
        """The keywords with which `precede.check` takes these runs, if they are random."""
        return {"search": "directed", "processes": self.processes, "sends": self.sends, "runs": self.runs}

    @property
    def arguments(self) -> list[str]:
        """The same for the command."""
        return [word for name, value in self.options.items() for word in (f"--{name}", str(value))]


MORE_SENDS = LargerBound(processes=3, sends=12, runs=50, max_steps=4_000)
MORE_PROCESSES = LargerBound(processes=5, sends=8, runs=150, max_steps=8_000)


@dataclass
class Sample:
    """The runs that were taken at one `bound`. `failure` is one that violates a property, or in which the model raises.

    `error` is that of the model or a property. It has no run if `start` raises, for example. `stopped` says why the
    sample was given up, if it was. `chains` counts the runs in which a chain has overtaken the withheld message, and
    the sample `is_whole` if all the planned ones did.
    """

    bound: LargerBound
    failure: Trace | None = None
    stopped: str | None = None
    error: Failure | None = None
    chains: int = 0
    is_whole: bool = False


def _read_declarations(model: Model) -> dict[str, int]:
    """Return the numbers `processes` and `sends`, as far as the model's class declares them."""
    attributes = {name: getattr(model, name, None) for name in ("processes", "sends")}
    return {name: value for name, value in attributes.items() if isinstance(value, int)}


def list_larger_bounds(problem: Problem, has_fixed_processes: bool) -> list[LargerBound]:
    """Return the bounds to sample. They exceed no number that the user, the model or its groups have fixed.

    More sends come first, so that a model which is made for few processes still shows a bug that it has with those.
    """
    bounds, declared = problem.bounds, _read_declarations(problem.calls.model)
    # A default setting is chosen for one number of processes.
    has_fixed_processes |= bool(bounds.groups or problem.calls.loaded.check_defaults or "processes" in declared)
    most_sends = max(bounds.sends, declared.get("sends", MORE_SENDS.sends))
    most_processes = bounds.processes if has_fixed_processes else MORE_PROCESSES.processes
    planned = [MORE_SENDS._replace(processes=bounds.processes), *_plan_chains(bounds, most_processes, most_sends)]
    larger = []
    for bound in planned if has_fixed_processes else (*planned, MORE_PROCESSES):
        of_all_processes = bound.processes * (bounds.sends_per_process or bound.sends)
        sends = min(bound.sends, of_all_processes, most_sends)
        if sends > bounds.sends or bound.processes > bounds.processes:
            larger.append(bound._replace(sends=sends))
    return larger


def _plan_chains(bounds: Bounds, most_processes: int, most_sends: int) -> Iterator[LargerBound]:
    """Yield a bound for each length of chains. It has the processes of `bounds`, or as many as these chains need."""
    for hops in range(1, min(MAX_HOPS, most_processes - 1) + 1):
        processes = max(bounds.processes, hops + 1)
        if perm(processes, hops + 1) > MAX_CHAINS:
            return
        if chains := list(list_chains(replace(bounds, processes=processes, sends=most_sends), hops)):
            sends = max(len(chain.sends) for chain in chains)
            yield LargerBound(processes, sends, len(chains), MAX_CHAIN_STEPS, hops)


def share_runs(larger: Sequence[LargerBound], runs: int) -> list[LargerBound]:
    """Return the bounds with so many random `runs` in all, in the usual proportion and with no limit on their steps."""
    shared, usual = [], sum(bound.runs for bound in larger if not bound.hops)
    for bound in larger:
        if bound.hops:
            shared.append(bound._replace(max_steps=inf))
            continue
        share = runs * bound.runs // usual
        runs, usual = runs - share, usual - bound.runs
        if share:
            shared.append(bound._replace(runs=share, max_steps=inf))
    return shared


def sample_beyond(
    problem: Problem, larger: Sequence[LargerBound], seed: int, watch: LimitMonitor, on_text: Callable[[str], None]
) -> list[Sample]:
    """Sample each bound, until a run fails or `watch` stops. The model's errors are recorded, and not raised."""
    samples = []
    for bound in larger:
        sample = Sample(bound._replace(runs=0))
        samples.append(sample)
        with record_early_stop(watch):
            try:
                _take_runs(problem, sample, bound.runs, seed, watch, on_text)
            except (ModelError, PropertyError) as error:
                _record_error(problem, sample, error, watch)
            except PrecedeError as error:
                sample.stopped = str(error)
        sample.stopped = sample.stopped or watch.reason
        if sample.failure or sample.error or watch.reason:
            break
    return samples


def _take_runs(
    problem: Problem, sample: Sample, runs: int, seed: int, watch: LimitMonitor, on_text: Callable[[str], None]
) -> None:
    """Fill in a sample with at most so many runs. Raises the errors of the model and the properties."""
    bounds, hops = sample.bound.enlarge(problem.bounds), sample.bound.hops
    loaded = replace(problem.calls.loaded, inherited_steps=())
    if hops:
        search: GuidedSearch = ChainSearch(loaded, bounds, problem.properties, seed, hops)
    else:
        search = GuidedSearch(loaded, bounds, problem.properties, seed)
    stats = search.statistics
    for _ in search.take_runs(runs, watch, ends_early=False):
        sample.bound = sample.bound._replace(runs=stats.runs)
        on_text(
            f"beyond the bound: {stats.runs} of {runs} {'chains' if hops else 'runs'} of {bounds.processes} processes"
        )
        if stats.steps >= sample.bound.max_steps or stats.found:
            break
    if isinstance(search, ChainSearch):
        sample.chains, sample.is_whole = search.overtaking_runs, search.overtaking_runs == runs
    if stats.found:
        sample.failure = _shrink_shortest(problem, search, watch, on_text)


def _record_error(problem: Problem, sample: Sample, error: Failure, watch: LimitMonitor) -> None:
    """Give a sample the error that has ended it, and the shrunk run to that error."""
    from .directed.failure_shrinking import shrink_failure

    sample.bound = sample.bound._replace(runs=sample.bound.runs + 1)
    sample.error = error
    if isinstance(error.report, FailingRun):
        calls = _fix_processes(CachedCalls(problem.calls.loaded, error.report.start.bounds))
        with record_early_stop(watch):
            sample.error = error = shrink_failure(error, problem.properties, watch.is_interrupted, calls)
    if isinstance(error.report, FailingRun):
        error.report = replace(error.report, bare_trace=replace(error.report.bare_trace, source=BEYOND_SOURCE))
        sample.failure = error.trace
    else:
        sample.stopped = str(error)


def _fix_processes(calls: CachedCalls) -> CachedCalls | None:
    """Return the `fixed_calls` of a shrinker, so that it keeps the number of processes that a model declares."""
    return calls if "processes" in _read_declarations(calls.model) else None


def _shrink_shortest(
    problem: Problem, search: GuidedSearch, watch: LimitMonitor, on_text: Callable[[str], None]
) -> Trace:
    """Shrink each violation of a search, and record the shortest."""
    from .directed.minimization import record_found_run

    loaded, shrunk = search.calls.loaded, []
    for item in problem.properties:
        if found := search.statistics.found.get(property_name(item)):
            shrinker = Shrinker(loaded, item, watch.is_interrupted, on_text, _fix_processes(search.calls))
            whole = shrinker.replay(search.bounds, found.schedule)
            size = measure_run(run := shrinker.shrink(whole))
            # With all processes, so few sends are known to be right. This run fails only for lack of a process.
            if size.processes < problem.bounds.processes and size.sends <= problem.bounds.sends:
                run = replace(shrinker, fixed_calls=search.calls).shrink(whole)
            shrunk.append((run, item))
    run, item = min(shrunk, key=lambda pair: len(pair[0].schedule))
    return record_found_run(loaded, run, item, BEYOND_SOURCE)
