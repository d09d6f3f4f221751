"""The random search of replicas: plays long random runs, and shrinks each failure to a confirmed counterexample.

A *replica* is an instance of a replication (CRDT) library, run as an external program. `Sampler.run` repeats four
stages: a `Swarm` draws *plans* (the steps of a run), a player executes them, `find_failure` checks the properties, and
a failing run is shrunk and then repeated in a new process.

A library often has several bugs, and the easiest would hide the others. So the search goes on after a violation, until
nothing new has come for a while. It then prefers runs that lack one of the violation's *features*: the operations and
the kinds of fault that its run uses. A *group* is a set of operations on one kind of data, such as text; features that
belong to no group are *general*.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from math import inf
from typing import NamedTuple

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.limits import LimitMonitor
from precede.checker.core.trace import Trace
from precede.checker.replicas.invariants import NO_FAILURE
from precede.checker.replicas.problem import ReplicaProblem
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.stop_reason import Stopped
from .confirmation import confirm_finding
from .findings import Finding, Findings
from .plans import JUMP, VALUES, Swarm, list_features
from .players import BatchPlayer, choose_player
from .run_monitor import Failure, find_failure
from .shrinking import Shrinker, classify

BATCH_RUNS = 32
"""How many plans a `BatchPlayer` gets at once. It does not depend on the number of workers, so neither do the runs."""
PATIENCE = 100
"""After a violation, the search ends when this many runs for each pair of operations have shown nothing new."""
MAX_COUNTEREXAMPLES = 12


class Counterexample(NamedTuple):
    """A confirmed violation of the property `name`, with the `features` that its run uses."""

    name: str
    trace: Trace
    features: frozenset[str]

    @property
    def kind(self) -> str:
        """The property, or for NoFailure the class of the error (`classify`)."""
        return classify(self.name, self.trace.replica_error if self.name == NO_FAILURE else None)

    def summarize(self) -> str:
        """Say what is violated, and what that takes."""
        features = sorted(self.features, key=lambda feature: (" " in feature, feature))  # the operations first
        needs = f", with {join_with_and(features)}" if features else ""
        return f"{self.name} in {counted(len(self.trace.steps), 'step')}{needs}"

    def describe(self) -> str:
        """Return the summary with the explanation, in one line."""
        assert self.trace.violation is not None
        return f"{self.summarize()}: {self.trace.violation.explanation}"


@dataclass(frozen=True)
class SamplingOptions:
    """`runs` limits the number of runs; None leaves that to the other limits. `log` gets a line for each violation.

    The search gives up after `seconds` if it has found nothing by then.
    """

    seed: int = 0
    runs: int | None = None
    log: Callable[[str], None] = lambda text: None
    seconds: float = inf


class Sampler:
    """One random search. `runs` and `counts` say what it has played, without the shrinking."""

    def __init__(self, problem: ReplicaProblem, options: SamplingOptions) -> None:
        self.problem, self._options = problem, options
        self._swarm, self._player = Swarm(problem, options.seed), choose_player(problem)
        self.counts = Findings(problem.properties)
        self.runs = 0
        self.unconfirmed = 0
        """The number of violations that a new process did not repeat."""
        self._found: dict[object, Counterexample] = {}
        """The shortest counterexample of each kind (`_identify`)."""
        self._kinds: set[str] = set()
        """The properties and the classes of errors among them."""
        self._last_news = 0
        """The number of runs at the last new kind of violation."""

    @property
    def clusters(self) -> list[list[Counterexample]]:
        """The violations by their probable cause, each list with its simplest first: failures first, then by length."""
        clusters: list[list[Counterexample]] = []
        for one in sorted(self._found.values(), key=lambda one: (len(self._find_cause(one)), len(one.trace.steps))):
            if cluster := next((cluster for cluster in clusters if self._explains(cluster[0], one)), None):
                cluster.append(one)
            else:
                clusters.append([one])
        return sorted(clusters, key=lambda cluster: (cluster[0].name != NO_FAILURE, len(cluster[0].trace.steps)))

    @property
    def counterexamples(self) -> list[Counterexample]:
        """One violation for each probable cause."""
        return [cluster[0] for cluster in self.clusters]

    def _find_cause(self, counterexample: Counterexample) -> frozenset[str]:
        """Return the general features, without pauses and unusual values, which mostly just prepare the data."""
        return counterexample.features - self._swarm.grouped - {JUMP, VALUES}

    def _explains(self, simple: Counterexample, other: Counterexample) -> bool:
        """Guess whether two violations are one bug. A bug in undo, say, shows with every kind of data."""
        cause = self._find_cause(simple)
        if simple.name != other.name or not cause or not self._swarm.grouped:
            return False
        if simple.name == NO_FAILURE:  # the errors differ, so it takes more: the same general operations
            return cause == self._find_cause(other) and cause.issubset(self.problem.bounds.operations)
        return cause <= self._find_cause(other)

    def add_known(self, counterexample: Counterexample) -> None:
        """Take over a violation, and look for others."""
        self._swarm.avoid(counterexample.features)
        self._kinds.add(counterexample.kind)
        key = self._identify(counterexample)
        known = self._found.get(key)
        if known is None:
            self._last_news = self.runs
            if not any(self._explains(one, counterexample) for one in self._found.values()):
                self._options.log(f"found a violation of {counterexample.describe()}")
        if known is None or len(counterexample.trace.steps) < len(known.trace.steps):
            self._found[key] = counterexample

    def _identify(self, counterexample: Counterexample) -> object:
        """Return the kind of a violation: its error, or its general features with the group of its data."""
        if counterexample.name == NO_FAILURE:
            return counterexample.kind
        data = counterexample.features & self._swarm.grouped
        general = counterexample.features - data
        group = next((group for group in self.problem.interface.groups if data.issubset(group)), None)
        return counterexample.name, general, group

    def run(self, monitor: LimitMonitor) -> None:
        """Play runs until the `monitor` or the options stop the search. Raises ProgramError or PropertyError."""
        limit = self._options.runs
        patience = PATIENCE * len(self.problem.bounds.operations) ** 2
        batch = BATCH_RUNS if isinstance(self._player, BatchPlayer) else 1
        try:
            while not monitor.must_stop(self.counts.steps, self.counts.steps, 0, 0):
                if limit is not None and self.runs >= limit:
                    monitor.reason = Stopped(f"only {counted(limit, 'random run')} were tried (--walks)")
                elif self._found and self.runs - self._last_news >= patience:
                    monitor.reason = Stopped(f"{counted(patience, 'further run')} showed no other violation")
                elif not self._found and monitor.seconds >= self._options.seconds:
                    monitor.reason = Stopped("the time for random runs ran out")
                elif len(self.clusters) >= MAX_COUNTEREXAMPLES:
                    monitor.reason = Stopped(f"{MAX_COUNTEREXAMPLES} different violations were found")
                else:
                    self._play_batch(batch if limit is None else min(batch, limit - self.runs), monitor)
        finally:
            self._player.close()

    def _play_batch(self, size: int, monitor: LimitMonitor) -> None:
        runs = self._player.play_all([self._swarm.draw(self.runs + number) for number in range(size)])
        self.runs += size
        self.counts.steps += sum(len(run.steps) for run in runs)
        failures = [failure for run in runs if (failure := find_failure(self.problem, run, self.counts))]
        failures = [failure for failure in failures if not self._is_expected(failure)]
        # The others may well be the same bug. If not, they will come again.
        if failures:
            self._investigate(min(failures, key=lambda failure: len(failure.plan.steps)), monitor)

    def _is_expected(self, failure: Failure) -> bool:
        """Return whether a known violation explains a failure, so that it is not worth shrinking."""
        features = list_features(failure.plan, self.problem.interface.sync)
        return classify(failure.name, failure.error) in self._kinds and self._swarm.covers(features)

    def _investigate(self, failure: Failure, monitor: LimitMonitor) -> None:
        """Shrink a failure, and keep it if a new process repeats it."""
        shrunk = Shrinker(self.problem, self._player, failure, monitor.is_interrupted).shrink()
        features = list_features(shrunk.plan, self.problem.interface.sync)
        problem = replace(self.problem, bounds=self._fit_bounds(shrunk.plan.processes, shrunk.finding))
        monitor.finished = True  # so that the time limit does not break off the confirmation
        trace = confirm_finding(problem, shrunk.name, shrunk.finding)
        monitor.finished = False
        if trace is None:
            self.unconfirmed += 1
            self._player.close()
        elif not (self._found and monitor.is_interrupted()):  # half shrunk, it may look like another bug
            self.add_known(Counterexample(shrunk.name, trace, features))

    def _fit_bounds(self, processes: int, finding: Finding) -> ReplicaBounds:
        """Return the smallest bounds that contain a run."""
        bounds, kinds = self.problem.bounds, [move.kind for move in finding.moves]
        operations = [move for move in finding.moves if move.kind == "operation"]
        used = {move.what for move in operations}
        return replace(
            bounds, processes=processes, sends=max(len(operations), 1), sends_per_process=None,
            writers=max((move.replica for move in operations), default=1),
            operations=tuple(name for name in bounds.operations if name in used or not used),
            reloads=kinds.count("reload"), duplicates=kinds.count("duplicate"), losses=kinds.count("lose"),
            jumps=len([move for move in finding.moves if move.jump]),
        )  # fmt: skip
