"""What `check`, `assumptions` and `trace replay` do when their subject is a replica, and not a model.

A replica is given as a class, or as a program that says at its start that it is one. This module turns the options of
`precede check` into a `ReplicaProblem`, and chooses one of the `search.strategies`.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import Any, Literal

from precede.checker.core.bounds import MAX_FAULTS, MAX_SENDS, ReplicaBounds
from precede.checker.core.limits import Limits
from precede.checker.core.problem import DEFAULT_PROCESSES, SearchOptions
from precede.checker.core.problem_options import Property
from precede.checker.programs import Program
from precede.checker.support.errors import UsageError
from precede.checker.support.options import flag_of, refuse_options
from precede.checker.support.progress import STARTING, ProgressLine, text_callback
from precede.checker.support.verdicts import Verdict
from precede.models.references import split_file_reference
from .class_source import remember_checked
from .instances import Replicas
from .problem import ReplicaProblem, build_replica_problem
from .protocol import Interface
from .search.known import read_known
from .search.outcome import ReplicaOutcome
from .search.sampling import SamplingOptions
from .search.strategies import add_random_runs, check_all_runs, check_random_runs, check_within_limits
from .source import ReplicaClass, open_source

MAX_EXHAUSTED_KINDS = 16
"""With more kinds of operations, all runs of even two operations take minutes."""
SAMPLED_OPERATIONS = 30
"""The most operations of a random run, unless --sends gives a number."""
SAMPLED_RUNS = 50
"""The number of random runs beyond the bound of an exhaustive search."""


@dataclass(frozen=True, kw_only=True)
class ReplicaOptions:
    """The fields of `CheckOptions` that apply to a replica. `subject` is the program or the class.

    Some mean something else here: `processes` counts the replicas, `sends` their operations, and `timers` how often a
    clock may jump ahead. `writers` of the replicas make operations, of the kinds `operations`. `reloads` bounds how
    often a replica is saved and loaded again. `walks` is the number of runs of a random search, and `runs` that of
    the samples beyond the bound. `answer_limit` has the seconds to wait for one answer.
    """

    subject: Program | ReplicaClass
    answer_limit: float | None = None
    processes: int = DEFAULT_PROCESSES
    sends: int | Literal["auto"] | None = None
    sends_per_process: int | None = None
    channel: str | None = None
    duplicates: int = 0
    losses: int = 0
    reloads: int | None = None
    timers: int | None = None
    writers: int | None = None
    operations: tuple[str, ...] = ()
    properties: tuple[Property, ...] = ()
    search: str = "bfs"
    seed: int = 0
    walks: int | None = None
    strict: bool = True
    runs: int | None = None
    known: tuple[str | Path, ...] = ()
    verbose: bool = False
    max_states: int | None = None
    time_limit: float | None = None
    memory_limit: int | None = None
    workers: int | None = None

    @classmethod
    def from_fields(cls, subject: Program | ReplicaClass, given: Mapping[str, Any], options: Any) -> ReplicaOptions:
        """Build the options from the fields of `options` that are `given`. Raises UsageError for one that is unused."""
        # Replicas always broadcast, so that option says nothing new.
        values = {name: value for name, value in given.items() if (name, value) != ("dests", "broadcast")}
        for name in values.keys() - {field.name for field in fields(cls)}:
            hint = "; --reload N saves and loads one" if name in ("crashes", "restarts") else ""
            raise UsageError(f"{flag_of(options, name)} cannot be used with a replica{hint}")
        if values.get("search", "random") != "random":
            raise UsageError(f"--search {values['search']} cannot be used with a replica; give bfs or random")
        if "search" not in values and values.get("sends") != "auto":
            refuse_options(options, ("walks", "known"), "needs --search random or --sends auto")
            if not options.strict:
                refuse_options(options, ["seed"], "cannot be used with --no-strict, which samples no runs")
        else:
            refuse_options(options, ["runs"], "cannot be used with a random search of replicas, which has --walks")
        if values.get("sends") == "auto" and not options.strict:
            raise UsageError("--no-strict cannot be used with --sends auto, which begins with random runs of replicas")
        return cls(subject=subject, **values)

    @contextmanager
    def open_problem(self) -> Iterator[ReplicaProblem]:
        """Start the replicas, and yield the problem for an exhaustive search. Raises a PrecedeError for a mistake."""
        processes = ReplicaBounds(self.processes).processes
        with open_source(self.subject, self.answer_limit) as source, Replicas(source, processes) as replicas:
            yield self._build_problem(replicas, replicas.start())

    def _build_problem(self, replicas: Replicas, interface: Interface) -> ReplicaProblem:
        operations, bounds = self.operations, self._list_given_bounds()
        if self.sends == "auto" or self.search == "random":
            operations = operations or interface.operations
            bounds.setdefault("reloads", 1 if interface.reload else 0)
        if self.sends == "auto":
            bounds["sends"] = MAX_SENDS
        return build_replica_problem(replicas, operations, self.properties, **bounds)

    def widen_beyond_bound(self, problem: ReplicaProblem) -> ReplicaProblem | None:
        """Return the problem of a random search without `sends`; None if that would have no property to check.

        If `sends` is given, the user's own properties may be written for that bound, and are left out.
        """
        properties = self.properties
        if self.sends is not None:
            properties = tuple(item for item in properties if isinstance(item, str) and not split_file_reference(item))
        if self.properties and not properties:
            return None
        options = replace(self, search="random", sends=None, properties=properties)
        return options.widen_for_sampling(options._build_problem(problem.replicas, problem.interface))

    def narrow_for_exhaustion(self, problem: ReplicaProblem) -> ReplicaProblem:
        """Return the problem for the exhaustive part of `--sends auto`: with the plain operations, if all are many."""
        if self.operations or len(problem.bounds.operations) <= MAX_EXHAUSTED_KINDS:
            return problem
        plain = problem.interface.plain
        if problem.local_effect and set(plain).isdisjoint(problem.interface.local_effects):
            return problem
        return replace(problem, bounds=replace(problem.bounds, operations=plain))

    def widen_for_sampling(self, problem: ReplicaProblem) -> ReplicaProblem:
        """Return the problem for a random search. What no option bounds, and the replica allows, may happen often."""
        given, interface = self._list_given_bounds(), problem.interface
        sends = given.get("sends", SAMPLED_OPERATIONS)
        often = min(sends, MAX_FAULTS)
        defaults = {
            "sends": sends,
            "writers": problem.bounds.processes,
            "reloads": often if interface.reload else 0,
            "jumps": often,
            "duplicates": often if interface.idempotent else 0,
        }
        return replace(problem, bounds=replace(problem.bounds, **defaults | given))

    def _list_given_bounds(self) -> dict[str, Any]:
        """Return the fields of `ReplicaBounds` that options have set."""
        names = ("sends_per_process", "channel", "reloads", "writers")
        bounds = {name: getattr(self, name) for name in names} | {
            "sends": None if self.sends == "auto" else self.sends,
            "duplicates": self.duplicates or None,
            "losses": self.losses or None,
            "jumps": self.timers,
        }
        return {name: value for name, value in bounds.items() if value is not None}


def run_replica_check(options: ReplicaOptions, progress: ProgressLine | None = None) -> ReplicaOutcome:
    """Check a replica: all runs within the bounds, random ones, or both. Raises a PrecedeError for a mistake."""
    show = text_callback(progress)
    show(STARTING)
    limits = Limits(options.max_states, options.time_limit, options.memory_limit, workers=options.workers)
    is_limited = options.sends == "auto" or options.time_limit is not None
    runs = options.walks or (None if is_limited else SearchOptions.walks)
    known = read_known(options.known) if options.known else None
    sampling = SamplingOptions(options.seed, runs, log=progress.log if progress else SamplingOptions.log, known=known)
    with options.open_problem() as problem:
        if options.sends == "auto":
            exhaustive, sampled = options.narrow_for_exhaustion(problem), options.widen_for_sampling(problem)
            outcome = check_within_limits(exhaustive, sampled, limits, sampling, show)
        elif options.search == "random":
            outcome = check_random_runs(options.widen_for_sampling(problem), limits, sampling, show)
        else:
            outcome = check_all_runs(problem, limits, show, strict=options.strict)
            if (
                options.strict
                and outcome.result.verdict == Verdict.HOLDS
                and (wide := options.widen_beyond_bound(problem))
            ):
                sampling = SamplingOptions(options.seed, options.runs or SAMPLED_RUNS)
                outcome = add_random_runs(outcome, wide, limits, sampling, show)
    if outcome.trace is not None:
        remember_checked(outcome.trace.model, outcome.trace.title)  # so that `trace export` may run its test
    return replace(outcome, verbose=options.verbose)


@contextmanager
def open_sampled_problem(subject: Program | ReplicaClass) -> Iterator[ReplicaProblem]:
    """Start the replicas, and yield the problem of a random search without options. Raises a PrecedeError."""
    options = ReplicaOptions(subject=subject, search="random")
    with options.open_problem() as problem:
        yield options.widen_for_sampling(problem)
