"""Runs tasks on the stored levels of `precede explore`: in the driver if a level is small, and else on Spark.

A task reads some files of a level, and gets a *context*, from which it opens the driver's tables of local steps.
"""

import math
import uuid
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, TypeVar

from precede.checker.search.explicit.searches.search import Search
from precede.checker.support.signals import suspend_deadlines
from ..storage import StoragePath
from .fingerprints import LocalFingerprints
from .folder import ExplorationFolder
from .jobs import Jobs
from .journal import JournalBatch, concatenate_batches
from .replication import DriverContext, Setting, UpdateBuilder
from .shuffle import Expansion, TaskFiles, WriteCounts
from .survey import Survey
from .tables import list_parquet_files, read_state_batches
from .worker import Batches, Capacity, WorkerContext

MAX_DRIVER_STATES = 200_000
"""The driver processes levels of at most this many states itself; sending them would cost more."""

MAX_STATES_PER_TASK = 1_000_000
"""The approximate maximum number of states that one task reads or gathers."""

MIN_LOCALS_PER_PARTITION = 20_000
"""The minimum number of local states per partition for partitioning by local state (`shuffle.Expansion`)."""

MIN_STATES_PER_TASK = 50_000
"""The minimum number of states that justifies another task."""

Found = TypeVar("Found")


@dataclass(frozen=True)
class Cluster:
    """Where the tasks run."""

    jobs: Jobs
    max_driver_states: int = MAX_DRIVER_STATES
    writes_small_levels: bool = False
    """Whether the driver also writes small levels itself, so that Spark starts only for a large one. On a real cluster,
    Spark writes every level, so that a worker that cannot see the folder is noticed at the first level."""

    def is_small(self, states: int) -> bool:
        """Return whether the driver processes so many states. It takes the first level, and so compiles the kernels."""
        return states <= max(1, self.max_driver_states)

    def choose_task_count(self, states: int) -> int:
        """Return how many tasks should share the states: a multiple of the cores, if each then has enough work."""
        cores = self.jobs.cores()
        rounds = math.ceil(states / (cores * MAX_STATES_PER_TASK))
        return max(1, min(states // MIN_STATES_PER_TASK, cores * rounds))


class LevelTasks:
    """The tasks on the levels in a folder. `sizes` is the search's own list of the number of states in each level."""

    def __init__(
        self, search: Search, fingerprints: LocalFingerprints, folder: ExplorationFolder, sizes: list[int],
        cluster: Cluster,
    ) -> None:  # fmt: skip
        self._search, self._space, self._fingerprints = search, search.space, fingerprints
        self._folder, self._sizes, self._cluster = folder, sizes, cluster
        self.unsent: list[JournalBatch] = []
        """What the driver has computed and reached since the last broadcast."""
        self._updates = UpdateBuilder(search.space, fingerprints)
        self._search_id = uuid.uuid4().hex  # tells workers whether their cached tables are of this search
        self._setting: Any = None
        self._broadcasts: list[Any] = []

    def run(self, level: int, task: Callable[[Any, Batches], Iterable[Found]]) -> list[Found] | None:
        """Return all that `task(context, states)` yields for the states of a level; None if stopped."""
        if self._cluster.is_small(self._sizes[level]):
            return list(task(self._driver_context(), read_state_batches(self._list_files([level]))))
        with suspend_deadlines():
            context = self._worker_context()
            shares = self._split_files(level, earlier=[])
            return self._cluster.jobs.collect(shares, lambda share: task(context, read_state_batches(share.files)))

    def write_successors(self, level: int, expected: int) -> tuple[Survey, WriteCounts] | None:
        """Stage the next level, for about `expected` successors. Return None if stopped.

        Otherwise return the `Survey` of the level, which lists any steps that the tables lack, and what was written.
        """
        cluster = self._cluster
        # A successor may repeat a state of an earlier level, unless all runs to a state are equally long (`graded`).
        earlier = [] if self._space.graded else list(range(level + 1))
        earlier_states = sum(self._sizes[number] for number in earlier)
        target = self._folder.make_staging_dir("states").absolute()
        name = uuid.uuid4().hex[:8]  # for this attempt's files
        reports: list[Survey | WriteCounts] | None
        if cluster.writes_small_levels and cluster.is_small(max(earlier_states, self._sizes[level])):
            expansion = Expansion(self._driver_context(), parts=1, folder=target, name=name)
            share = TaskFiles(self._list_files([level]), self._list_files(earlier))
            reports = list(expansion.gather(0, expansion.scatter(share)))
        else:
            with suspend_deadlines():
                parts = cluster.choose_task_count(expected + earlier_states)
                # With enough local states, partition the successors by local state; otherwise by fingerprint.
                by_newest = int(self._space.locals.size[0]) >= parts * MIN_LOCALS_PER_PARTITION
                expansion = Expansion(self._worker_context(), parts, target, name, by_newest)
                reports = cluster.jobs.shuffle(self._split_files(level, earlier), expansion)
        if reports is None:
            return None
        counts = [report for report in reports if isinstance(report, WriteCounts)]
        written = WriteCounts(rows=sum(count.rows for count in counts), ways=sum(count.ways for count in counts))
        return Survey.merge(report for report in reports if isinstance(report, Survey)), written

    def _split_files(self, level: int, earlier: list[int]) -> list[TaskFiles]:
        """Deal the files of a level, and those of the `earlier` levels, out to the tasks."""
        files, others = self._list_files([level]), self._list_files(earlier)
        states = sum(self._sizes[number] for number in (level, *earlier))
        tasks = min(self._cluster.choose_task_count(states), max(1, len(files), len(others)))
        return [TaskFiles(files[task::tasks], others[task::tasks]) for task in range(tasks)]

    def _list_files(self, levels: list[int]) -> list[StoragePath]:
        folders = (self._folder.level_path("states", level) for level in levels)
        return [file.absolute() for folder in folders for file in list_parquet_files(folder)]

    def _worker_context(self) -> WorkerContext:
        """Broadcast what the workers still lack, and return the handles from which they build their tables."""
        space, jobs = self._space, self._cluster.jobs
        if self._setting is None:
            setting = Setting(space.processes, space.words, space.system, space.script, space.rules)
            self._setting = jobs.broadcast(setting)
        if self.unsent:
            update = self._updates.next_update(concatenate_batches(self.unsent, space.processes))
            self._broadcasts.append(jobs.broadcast(update))
            self.unsent = []
        return WorkerContext(self._search_id, self._setting, list(self._broadcasts), self._capacity())

    def _driver_context(self) -> DriverContext:
        return DriverContext(self._space, self._fingerprints, self._capacity())

    def _capacity(self) -> Capacity:
        successors = self._search.max_successors
        missing = self._space.max_missing_pairs(successors)
        return Capacity(packets=self._space.max_packets, successors=successors, missing=missing)
