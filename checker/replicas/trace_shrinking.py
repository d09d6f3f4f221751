"""`precede trace shrink` for replicas: the shrinking of the random search, applied to a recorded run."""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, replace

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.trace import Trace
from precede.checker.core.trace.values import printable
from precede.checker.programs import Program, ProgramError
from precede.checker.search.directed.minimization import SOURCE, ShrinkResult
from precede.checker.support.errors import UsageError
from .execution import list_moves
from .instances import Replicas
from .invariants import BUILT_IN
from .problem import ReplicaProblem, build_replica_problem
from .search.call_shrinking import CallShrinker
from .search.confirmation import confirm_failure
from .search.plans import find_missing_operation, plan_trace
from .search.players import choose_player
from .search.run_monitor import find_failure
from .search.shrinking import Shrinker
from .source import open_trace_source


@dataclass(repr=False)
class _ShrunkReplicas(ShrinkResult):
    has_fewer_calls: bool = False

    def lines(self) -> Iterator[str]:
        explanation, sizes, *rest = super().lines()
        yield from (explanation, sizes)
        if self.has_fewer_calls:
            yield "the operations make fewer or simpler calls; `precede trace export` writes them"
        yield from rest


def shrink_replica_trace(
    trace: Trace, subject: str | Program | None, property: str | None, seconds: float | None
) -> ShrinkResult:
    """Shrink a run as long as it violates `property`, by default its own. Raises a PrecedeError for a mistake."""
    if property is None:
        if trace.violation is None or trace.violation.property not in BUILT_IN:
            raise UsageError("the trace violates no built-in property: give --property path/to/file.py:function")
        property = trace.violation.property
    with open_trace_source(trace, subject) as source, Replicas(source, trace.bounds.processes) as replicas:
        problem = _build_problem(replicas, trace, property)
        with closing(choose_player(problem)) as player:
            failure = find_failure(problem, player.play(plan_trace(problem, trace)))
            if failure is None:
                raise UsageError(f"the run of the trace does not violate {property} with this replica")
            with LimitMonitor(Limits(seconds=seconds), None) as monitor:
                # Steps are removed first, and then the calls inside the remaining ones.
                steps = Shrinker(problem, player, failure, monitor.is_interrupted)
                calls = CallShrinker(problem, failure, monitor.is_interrupted)
                try:
                    calls.best = steps.shrink()
                    calls.shrink()
                except Aborted as aborted:
                    monitor.record(aborted)
                monitor.finished = True
        found = confirm_failure(problem, calls.best if calls.tried else steps.best)
    if found is None:
        raise ProgramError("the smaller run does not fail in a new process; do the replicas share a global variable?")
    small, tried = replace(found.trace, source=SOURCE), len(steps.tried) + len(calls.tried)
    has_fewer_calls = len(calls.tried) > 1 and calls.best is not steps.best
    return _ShrunkReplicas(
        small, _measure(trace), _measure(small), tried, monitor.reason, monitor.seconds, has_fewer_calls=has_fewer_calls
    )


def _build_problem(replicas: Replicas, trace: Trace, property: str) -> ReplicaProblem:
    """Return the problem with the bounds of a trace, and the operations that may stand in its run."""
    bounds, interface = trace.bounds, replicas.start()
    assert isinstance(bounds, ReplicaBounds)
    used = {move.what for _, move in list_moves(trace)}
    # An operation may be replaced by a simpler one on the same data.
    allowed = used.union(*(group for group in interface.groups if used.intersection(group)))
    operations = tuple(name for name in interface.operations if name in allowed)
    problem = build_replica_problem(replicas, operations, [property], reloads=bounds.reloads)
    if missing := find_missing_operation(problem, trace):
        raise UsageError(f"the replica has no operation {printable(missing)[:60]}")
    return replace(problem, bounds=replace(bounds, writers=bounds.processes, operations=operations))


def _measure(trace: Trace) -> tuple[int, ...]:
    """Return the numbers of replicas, updates, steps and destinations."""
    sends = [step for step in trace.steps if step.is_send]
    return trace.bounds.processes, len(sends), len(trace.steps), sum(len(step.packets) for step in sends)
