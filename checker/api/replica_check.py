"""The jobs on replicas: `ReplicaOptions`, and the dispatchers of `check`, `assumptions` and `trace replay`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, fields, replace
from typing import Any, Literal

from precede.checker.core.bounds import MAX_SENDS, ReplicaBounds
from precede.checker.core.job_result import JobResult
from precede.checker.core.limits import Limits
from precede.checker.core.problem import DEFAULT_PROCESSES
from precede.checker.core.problem_options import Property
from precede.checker.core.trace import Trace
from precede.checker.core.trace.replay import ReplayResult
from precede.checker.core.trace.values import printable
from precede.checker.programs import Program
from precede.checker.replicas.execution import replay_replicas
from precede.checker.replicas.histories import Replicas
from precede.checker.replicas.problem import ReplicaProblem, build_replica_problem
from precede.checker.replicas.source import CLASS_MODEL, ReplicaClass, ReplicaSource, open_class
from precede.checker.search.deepening import check_deepest_bound, check_with_smaller_bounds, show_progress
from precede.checker.search.replicas import ReplicaOutcome, build_replica_series, check_replicas
from precede.checker.support.errors import UsageError
from precede.checker.support.options import flag_of
from precede.checker.support.progress import STARTING, ProgressLine, format_progress, text_callback


@dataclass(frozen=True, kw_only=True)
class ReplicaOptions:
    """The fields of `CheckOptions` that apply to a replica. `subject` is the program or the class."""

    subject: Program | ReplicaClass
    answer_limit: float | None = None
    processes: int = DEFAULT_PROCESSES
    sends: int | Literal["auto"] | None = None
    sends_per_process: int | None = None
    channel: str | None = None
    duplicates: int = 0
    losses: int = 0
    reloads: int = 0
    writers: int | None = None
    operations: tuple[str, ...] = ()
    properties: tuple[Property, ...] = ()
    verbose: bool = False
    max_states: int | None = None
    time_limit: float | None = None
    memory_limit: int | None = None
    workers: int | None = None

    @classmethod
    def from_fields(cls, subject: Program | ReplicaClass, given: Mapping[str, Any], options: Any) -> ReplicaOptions:
        """Build the options from the fields of `options` that are `given`. Raises UsageError for one that is unused."""
        values = {name: value for name, value in given.items() if (name, value) != ("dests", "broadcast")}
        for name in values.keys() - {field.name for field in fields(cls)}:
            hint = "; --reload N saves and loads one" if name in ("crashes", "restarts") else ""
            raise UsageError(f"{flag_of(options, name)} cannot be used with a replica{hint}")
        return cls(subject=subject, **values)

    @contextmanager
    def open_problem(self) -> Iterator[ReplicaProblem]:
        """Start the replicas, and yield the problem. Raises a PrecedeError for a mistake."""
        processes = ReplicaBounds(self.processes).processes
        names = ("sends", "sends_per_process", "channel", "duplicates", "losses", "reloads", "writers")
        with _open_source(self.subject, self.answer_limit) as source, Replicas(source, processes) as replicas:
            bounds = {name: getattr(self, name) for name in names}
            bounds["sends"] = MAX_SENDS if self.sends == "auto" else self.sends
            yield build_replica_problem(replicas, self.operations, self.properties, **bounds)


def run_replica_check(options: ReplicaOptions, progress: ProgressLine | None = None) -> ReplicaOutcome:
    """Explore every run of a replica within the bounds. Raises a PrecedeError for a mistake."""
    text_callback(progress)(STARTING)
    with options.open_problem() as problem:
        limits = Limits(options.max_states, options.time_limit, options.memory_limit, workers=options.workers)
        series = build_replica_series(problem, limits)
        show = show_progress(series, progress)
        if options.sends == "auto":
            outcome = check_deepest_bound(series, show)
        else:
            outcome = check_with_smaller_bounds(lambda watch: check_replicas(problem, limits, watch), series, show)
        return replace(outcome, verbose=options.verbose)


def run_replica_assumptions(options: ReplicaOptions, progress: ProgressLine | None = None) -> JobResult:
    """Find out which channels and faults a replica tolerates. Raises a PrecedeError for a mistake."""
    from precede.checker.analyses.replica_assumptions import find_replica_assumptions

    show = text_callback(progress)
    with options.open_problem() as problem:
        sends = problem.bounds.sends
        fault_sends = sends if options.sends else max(sends - 1, 1)  # each fault multiplies the runs
        return find_replica_assumptions(
            problem, fault_sends, lambda where, counts: show(f"{where}: {format_progress(counts)}")
        )


def replay_replica_trace(trace: Trace, subject: str | Program | None) -> ReplayResult:
    """Replay a trace of replicas with a program, or with a class given as "file:Class". Raises a PrecedeError."""
    if subject is None:
        option = "--model FILE:CLASS" if trace.model == CLASS_MODEL else "--program COMMAND"
        name = printable(trace.title)[:200]
        raise UsageError(
            f"the trace is of the replica {name!r}; code is not run because a file names it: give {option}"
        )
    with _open_source(subject) as source:
        return replay_replicas(trace, source)


def _open_source(
    subject: Program | ReplicaClass, answer_limit: float | None = None
) -> AbstractContextManager[ReplicaSource]:
    if isinstance(subject, Program):
        return nullcontext(ReplicaSource(subject, subject.command))
    return open_class(subject, answer_limit)
