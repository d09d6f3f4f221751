"""Breadth-first search on Spark, for state spaces too large for memory: each *level* (depth) is a set of Parquet files.

Only the driver calls the model. It numbers the local states and packets, and sends the workers a table of *local steps*
(`replication`), such as "local state 7 receives packet 3 and becomes 9". Workers compute successors by look-up alone,
so one level takes these stages:

1. *Survey*: the workers read the level, and report the local steps that the table lacks.
2. The driver computes those steps, and records them in the `journal` for resuming.
3. The workers write the distinct successors (`shuffle`), and survey again. If steps are still missing, go back to 2.
4. The driver commits the new level to the folder.

The *driver* is this process. A *fingerprint* is the 128-bit hash that names a state, and an *action* is the number of a
transition out of a state. States store no parents: `find_paths_to` rebuilds a counterexample by searching each earlier
level for a predecessor.

A survey is a table of rows of several kinds, each with its main value in the column "first". A *batch* of the journal
lists steps to compute (`STEP_KINDS`): receipts ("pairs"), and the local states whose sends ("locals") or other steps
("others") are missing. It also lists the local states ("local") and packets ("packet") that a run has reached.
"""

from __future__ import annotations

import math
import uuid
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np
import pyarrow as pa

from precede.checker.core.limits import LimitMonitor
from precede.checker.core.result import Schedule
from precede.checker.search.explicit.checks.local_checks import FAILURE
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.searches.search import Search, ViolationSite
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.storage.tables import Array
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.signals import suspend_deadlines
from ..storage import StoragePath
from . import journal, old_levels, worker
from .fingerprints import LocalFingerprints, fingerprint_states
from .folder import ExplorationFolder, LevelRecord, count_old_levels
from .jobs import Jobs
from .journal import DAMAGED_MESSAGE, STEP_KINDS, Journal, JournalBatch, check_batch, check_reached, read_journal
from .level_checks import check_read, check_written, count_stored_states
from .local_tables import LocalTableWriter
from .replication import DriverContext, Setting, UpdateBuilder
from .shuffle import Expansion, TaskFiles, WriteCounts
from .state_vectors import vectors_to_batch
from .tables import list_parquet_files, read_state_batches, write_states
from .worker import Capacity, WorkerContext, select_survey_rows

MAX_DRIVER_STATES = 200_000
"""The driver processes levels of at most this many states itself; sending them would cost more."""

MAX_STATES_PER_TASK = 1_000_000
"""The approximate maximum number of states that one task reads or gathers."""

MIN_LOCALS_PER_PARTITION = 20_000
"""The minimum number of local states per partition for partitioning by local state (`shuffle.Expansion`)."""

MIN_STATES_PER_TASK = 50_000
"""The minimum number of states that justifies another task."""

Fingerprint = tuple[int, int]  # a state's 128-bit hash: (high, low)
Task = Callable[[Any], Callable[[Iterator[pa.RecordBatch]], Iterator[pa.RecordBatch]]]
"""Given a context with the tables of local steps, returns a function from batches of states to batches of results."""


def _has_steps(batch: JournalBatch) -> bool:
    """Return whether a batch lists local steps to compute, and not only what was reached."""
    return any(len(batch[name]) for name in STEP_KINDS)


class SparkSearch(Search):
    """Explores one level at a time, and commits each to the folder before it starts the next.

    `space` numbers the local states and packets, `decoder` turns them back into Python values, and `monitor` evaluates
    properties on these. `watch` enforces the limits. `bits` maps each property to its bit mask, and the search stops
    once all the masks in `wanted` are violated. The driver alone processes levels of at most `few` states.
    """

    def __init__(
        self, space: StateSpace, decoder: Decoder, monitor: PropertyMonitor, watch: LimitMonitor, wanted: list[int],
        folder: ExplorationFolder, bits: dict[str, int], few: int = MAX_DRIVER_STATES,
    ) -> None:  # fmt: skip
        super().__init__(space, decoder, monitor, watch, wanted)
        self.folder = folder
        self.max_driver_states = max(1, few)  # the driver takes the first level, and compiles the kernels for all
        self.workers = (self.new_buffers(1), self.new_buffers(1))  # the base class's buffers, for replaying a run
        self.fingerprints = LocalFingerprints(space)
        self.local_tables = LocalTableWriter(space, self.fingerprints, bits)
        self.updates = UpdateBuilder(space, self.fingerprints)
        self.found_at: dict[int, tuple[Fingerprint, int, int]] = {}
        """For each violated property bit, the fingerprint and level of the state, and the violating action or -1."""
        self.sizes: list[int] = []  # the number of states in each level
        self.resumed_from: int | None = None  # the last level that the folder already had
        self.has_wrong_labels = False  # whether an old folder spoils the counts of the model's steps (`old_levels`)
        self._states_before = 0  # those that were restored, which do not count for the speed
        self._last_transitions = 0  # those that led to the latest level
        self.paths: dict[tuple[Fingerprint, int], list[int]] = {}  # the actions that lead to a (state, level)
        self._run_id = uuid.uuid4().hex  # tells workers whether their cached tables are of this search
        self._setting: Any = None  # the broadcast `Setting`, once Spark is needed
        self._broadcasts: list[Any] = []  # the broadcast updates of the tables, in order
        self.on_progress: Callable[[str], None] | None = None
        self._unsent: list[JournalBatch] = []  # journal entries that the workers do not have yet
        self.writes_small_levels = False
        """Whether the driver writes small levels itself, so that Spark starts only for a large one. On a cluster, Spark
        writes every level, so that a worker that cannot see the folder is noticed at the first level."""

    # ---- resuming ----

    def restore(self, records: list[LevelRecord]) -> None:
        """Recompute the local objects of the committed levels, and restore their counts and violations.

        Raises EnvironmentProblem if the levels are damaged, or if an old version has written them wrongly.
        """
        last_old_level = count_old_levels(self.folder.path, len(records)) - 1
        if last_old_level > 0:  # level 0 has only the initial state
            old_levels.require_same_faults(self.folder.path, self.space.bounds)
            self.has_wrong_labels = old_levels.has_wrong_labels(self.space)
        self.fingerprints.update()
        self._mark_reached(self.initial[: self.space.processes], np.zeros(0, np.int32))
        # Repeat the model's calls in their order, which gives every object its old number. The digest confirms that.
        for record in records[1:]:
            for batch in read_journal(self.folder, record.level - 1, self.space.processes):
                where = str(self.folder.level_path("asked", record.level - 1))
                check_batch(batch, self.space, where)
                if _has_steps(batch) and not self._compute_steps(batch):
                    return
                check_reached(batch, self.space, where)
                self._mark_reached(batch["local"], batch["packet"])
                self._unsent.append(batch)
            self.fingerprints.update()
            if self.fingerprints.digest() != record.digest:
                raise EnvironmentProblem(f"{self.folder.path}: {DAMAGED_MESSAGE}")
            if record.level == last_old_level:
                old_levels.require_checked_signals(self.folder.path, self.space, self.monitor.by_name.values())
            self._apply_record(record)
        self.sizes = [record.states for record in records] or [1]
        self.states = sum(self.sizes)
        self._states_before = self.states
        self.resumed_from = len(records) - 1 if len(records) > 1 else None
        self._update_status()
        if len(records) > 1:
            self.local_tables.mark_all_written()

    def _apply_record(self, record: LevelRecord) -> None:
        self.transitions += record.transitions
        self._last_transitions = record.transitions
        for bit, (high, low, action) in record.violations.items():
            flag = 1 << bit
            if flag not in self.violations:
                self.violations[flag] = ViolationSite(record.level - 1, 0, action)
                self.found_at[flag] = (high, low), record.level - 1, action

    def _update_status(self) -> None:
        """Set `complete` and `depth` from the sizes of the levels."""
        last = len(self.sizes) - 1
        self.complete = self.sizes[last] == 0
        self.depth = last - 1 if self.complete else last

    # ---- the search ----

    def run_with_jobs(self, jobs: Jobs) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        self.jobs = jobs
        if self.complete or self.is_decided:
            return
        if not self.folder.level_path("states", 0).exists():
            self._write_initial()
        while not self.complete and not self.is_decided:
            if self._should_stop() or not self._expand_level():
                return
            self.report_progress(0, 0)

    @property
    def is_decided(self) -> bool:
        """Whether every requested property is violated, or a step has failed."""
        return FAILURE in self.violations or super().is_decided

    def raise_failure(self) -> None:
        """If a committed level has a step in which the model or a property fails, raise that error with its run."""
        if FAILURE in self.violations:
            self.find_paths()
            self.record_violation(FAILURE, self.violations[FAILURE])

    def report_progress(self, done: int, tasks: int) -> None:
        """Report the progress of the search, and how many tasks of the running job are done."""
        if self.on_progress is not None:
            rate = (self.states - self._states_before) / max(self.watch.seconds, 0.1)
            self.on_progress(
                f"level {len(self.sizes)}: {self.states:,} states, {self.transitions:,} transitions, "
                f"{rate:,.0f} states/s" + (f", {done} of {tasks} tasks done" if tasks else "")
            )

    def _should_stop(self) -> bool:
        return self.watch.must_stop(self.states, self.transitions, self.sizes[-1], len(self.sizes) - 1)

    def _write_initial(self) -> None:
        hashes = fingerprint_states(self.initial[None], self.space, self.fingerprints.locals, self.fingerprints.packets)
        batch = vectors_to_batch(self.initial[None], hashes, self.space)
        path = self.folder.make_staging_dir("states")
        # The column "ways" counts the transitions that lead to a state.
        table = pa.Table.from_batches([batch]).append_column("ways", pa.array([0], pa.int64()))
        write_states(table, path / "part-0.parquet")
        self.folder.commit(LevelRecord(0, 1, 0, {}, self.fingerprints.digest(), round(self.watch.seconds, 3), 1))

    def _expand_level(self) -> bool:
        """Compute and commit the next level. Return False if the search was stopped first.

        The successors are written again and again, until one pass lacks no local step and needs no longer vectors.
        """
        number = len(self.sizes) - 1
        new_entries = Journal()
        survey, written = self.run_task(number, worker.make_survey_task), None
        while survey is not None:
            states_read = int(select_survey_rows(survey, worker.STATES_READ)["first"].sum())
            check_read(self.folder, number, self.sizes[number], states_read)
            batch = worker.merge_surveys(survey, self.space.processes)
            needed_lengths = select_survey_rows(survey, worker.LENGTH)["first"]  # of states that did not fit
            if len(needed_lengths):
                self.widen(int(needed_lengths.max()))  # make room for more packets in transit
            if _has_steps(batch):
                batch = {name: batch[name] for name in STEP_KINDS}
                if not self._compute_steps(batch):
                    return False
                self.fingerprints.update()
                new_entries.batches.append(batch)
                self._unsent.append(batch)
            elif written is not None and not len(needed_lengths):  # the last pass was complete
                new_entries.batches.append(batch)
                self._mark_reached(batch["local"], batch["packet"])
                self._unsent.append(batch)
                self._commit(number, survey, written, new_entries)
                return True
            survey, written = self._write_successors(number)
        return False

    def run_task(self, number: int, task: Task) -> pa.Table | None:
        """Run `task` on all states of a level, in the driver if they are few. Return its output; None if stopped."""
        if self.sizes[number] <= self.max_driver_states:
            return pa.Table.from_batches(task(self._driver_context())(read_state_batches(self._state_files([number]))))
        with suspend_deadlines():
            work = task(self._worker_context())
            shares = self._split_files(number, [])
            batches = self.jobs.collect(shares, lambda share: work(read_state_batches(share.files)))
        return None if batches is None else pa.Table.from_batches(batches)

    def _write_successors(self, number: int) -> tuple[pa.Table | None, WriteCounts | None]:
        """Write the next level. Return the survey of this level and the counts written; both None if stopped."""
        # A successor may repeat a state of an earlier level, unless all runs to a state are equally long (`graded`).
        earlier = [] if self.space.graded else list(range(number + 1))
        target, name = self.folder.make_staging_dir("states").absolute(), uuid.uuid4().hex[:8]
        reports: list[Any] | None
        if self.writes_small_levels and (self.states if earlier else self.sizes[number]) <= self.max_driver_states:
            expansion = Expansion(self._driver_context(), 1, target, name)
            share = TaskFiles(self._state_files([number]), self._state_files(earlier))
            reports = list(expansion.gather(0, expansion.scatter(share)))
        else:
            # Assume that a state has as many successors as one of the level before.
            expected = self.sizes[number] * self._last_transitions // self.sizes[number - 1]
            with suspend_deadlines():
                parts = self._choose_task_count(expected + (self.states if earlier else 0))
                # With enough local states, partition the successors by local state; otherwise by fingerprint.
                by_newest = int(self.space.locals.size[0]) >= parts * MIN_LOCALS_PER_PARTITION
                expansion = Expansion(self._worker_context(), parts, target, name, by_newest)
                reports = self.jobs.shuffle(self._split_files(number, earlier), expansion)
        if reports is None:
            return None, None
        counts = [report for report in reports if isinstance(report, WriteCounts)]
        survey = pa.Table.from_batches(report for report in reports if not isinstance(report, WriteCounts))
        return survey, WriteCounts(sum(count.rows for count in counts), sum(count.ways for count in counts))

    def _choose_task_count(self, states: int) -> int:
        """Return how many tasks should share the states: a multiple of the cores, if each then has enough work."""
        cores = self.jobs.cores()
        rounds = math.ceil(states / (cores * MAX_STATES_PER_TASK))
        return max(1, min(states // MIN_STATES_PER_TASK, cores * rounds))

    def _split_files(self, number: int, earlier: list[int]) -> list[TaskFiles]:
        """Deal the files of a level, and those of the `earlier` levels, out to the tasks."""
        files, others = self._state_files([number]), self._state_files(earlier)
        states = sum(self.sizes[level] for level in (number, *earlier))
        tasks = min(self._choose_task_count(states), max(1, len(files), len(others)))
        return [TaskFiles(files[task::tasks], others[task::tasks]) for task in range(tasks)]

    def _state_files(self, levels: list[int]) -> list[StoragePath]:
        folders = (self.folder.level_path("states", level) for level in levels)
        return [file.absolute() for folder in folders for file in list_parquet_files(folder)]

    def _driver_context(self) -> DriverContext:
        return DriverContext(self.space, self.fingerprints, self._capacity())

    def _worker_context(self) -> WorkerContext:
        """Broadcast what the workers still lack, and return the handles from which they build their tables."""
        if self._setting is None:
            space = self.space
            setting = Setting(space.processes, space.words, space.system, space.script, space.rules)
            self._setting = self.jobs.broadcast(setting)
        if self._unsent or not self._broadcasts:
            self._broadcast_update(self._unsent)
        return WorkerContext(self._run_id, self._setting, list(self._broadcasts), self._capacity())

    def _capacity(self) -> Capacity:
        limit = self.max_successors
        return Capacity(self.space.max_packets, limit, self.space.max_missing_pairs(limit))

    def _compute_steps(self, batch: dict[str, Array]) -> bool:
        """Compute the local steps that a journal batch lists. Return False if interrupted."""
        return self.compute_missing(journal.to_missing_steps(batch, self.space.processes))

    def _mark_reached(self, local: Array, packet: Array) -> None:
        self.space.locals.reached[local] = 1
        self.space.packets.reached[packet] = 1

    def _broadcast_update(self, batches: list[dict[str, Array]]) -> None:
        """Send the workers the local steps of these batches, and what was reached. See `journal.ENTRY_KINDS`."""
        unsent = Journal()
        unsent.batches = batches
        receipts = unsent.concatenate("pairs", width=2)
        expanded_locals = np.concatenate([unsent.concatenate(kind, width=0) for kind in ("locals", "others")])
        reached_locals, reached_packets = unsent.concatenate("local", width=0), unsent.concatenate("packet", width=0)
        if not self._broadcasts:  # no step leads to the initial local states, so the journal lacks them
            reached_locals = np.concatenate([self.initial[: self.space.processes], reached_locals])
        self._unsent = []
        update = self.updates.next_update(receipts, expanded_locals, (reached_locals, reached_packets))
        self._broadcasts.append(self.jobs.broadcast(update))

    def _commit(self, number: int, survey: pa.Table, written: WriteCounts, new_entries: Journal) -> None:
        """Check that all states of the next level have arrived, and commit it with the other tables."""
        transitions = int(select_survey_rows(survey, worker.TRANSITIONS)["first"].sum())
        count = count_stored_states(self.folder.uncommitted / "states")
        check_written(self.folder, written, count, transitions if self.space.graded else None)
        self.local_tables.write(self.folder, new_entries)
        violations, digest = worker.extract_violations(survey), self.fingerprints.digest()
        seconds = round(self.watch.seconds, 3)
        record = LevelRecord(number + 1, count, transitions, violations, digest, seconds, written.rows)
        self.folder.commit(record)
        self._apply_record(record)
        self.sizes.append(count)
        self.states += count
        self._update_status()

    # ---- counterexamples ----

    def trace_to(self, hit: ViolationSite) -> tuple[Schedule, Array, Array]:
        """Return the counterexample run for a violation, and the state vectors before and after its last event."""
        bit = next(bit for bit, other in self.violations.items() if other is hit)
        if bit not in self.found_at:
            return self.replay_actions([])
        fingerprint, level, action = self.found_at[bit]
        return self.replay_actions(self.paths[fingerprint, level] + ([action] if action >= 0 else []))

    def find_paths(self, more: Iterable[tuple[Fingerprint, int]] = ()) -> None:
        """Find the actions that lead to every violation, and to each (fingerprint, level) in `more`."""
        goals = {(fingerprint, level) for fingerprint, level, _ in self.found_at.values()} | set(more)
        goals -= self.paths.keys()
        self.paths |= find_paths_to(goals, self.run_task)


def find_paths_to(
    wanted: set[tuple[Fingerprint, int]], collect: Callable[[int, Any], pa.Table | None]
) -> dict[tuple[Fingerprint, int], list[int]]:
    """Return the actions from the initial state to each wanted (fingerprint, level). `collect` runs a `worker` task on
    a level and returns its output.

    Reads the levels one by one, backwards. Among several predecessors it takes the smallest fingerprint, so the run
    does not depend on the number of workers.
    """
    current = {(fingerprint, level): fingerprint for fingerprint, level in wanted}  # how far back each path has come
    actions: dict[tuple[Fingerprint, int], list[int]] = {goal: [] for goal in wanted}
    for number in range(max((level for _, level in wanted), default=0), 0, -1):
        goals = [(fingerprint, level) for fingerprint, level in sorted(wanted) if level >= number]
        targets = np.array([current[goal] for goal in goals], np.int64).view(np.uint64)
        found = collect(number - 1, lambda level, targets=targets: worker.make_predecessor_task(level, targets))
        if found is None:
            raise EnvironmentProblem("interrupted while the counterexample was put together; run the command again")
        target, high, low, action = (found.column(name).to_numpy() for name in ("target", "high", "low", "action"))
        # Sort by target, then by fingerprint and action, and take the first row of each target.
        order = np.lexsort((action, low.view(np.uint64), high.view(np.uint64), target))
        _, firsts = np.unique(target[order], return_index=True)
        if len(firsts) != len(goals):
            raise EnvironmentProblem("a state has no predecessor: the folder was changed or damaged")
        for goal, index in zip(goals, order[firsts].tolist(), strict=True):
            current[goal] = int(high[index]), int(low[index])
            actions[goal].insert(0, int(action[index]))
    return actions
