"""Breadth-first search on Spark, for state spaces too large for memory: each level is a set of Parquet files.

Only the driver calls the model. It sends the workers a table of local steps, such as "local state 7 receives packet 3
and becomes 9". Workers compute successors by look-up alone, so one level takes these stages:

1. The workers read the level, and report in a `Survey` the local steps that the table lacks.
2. The driver computes those steps, and records them in the `journal` for resuming.
3. The workers write the distinct successors (`shuffle`), and survey again. If steps are still missing, go back to 2.
4. The driver commits the new level to the folder.
"""

from collections.abc import Callable, Iterable

import pyarrow as pa

from precede.checker.core.limits import LimitMonitor
from precede.checker.core.property_records import list_sought
from precede.checker.core.result import Schedule
from precede.checker.search.explicit.checks.local_checks import FAILURE
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
from precede.checker.search.explicit.searches.search import Search, ViolationSite
from precede.checker.search.explicit.storage.tables import Array
from .fingerprints import LocalFingerprints, fingerprint_states
from .folder import ExplorationFolder, LevelRecord
from .journal import JournalBatch
from .level_checks import check_read, check_written, count_stored_states
from .level_tasks import Cluster, LevelTasks
from .local_tables import LocalTableWriter
from .paths import StoredState, find_paths_to
from .shuffle import WriteCounts
from .state_vectors import vectors_to_batch
from .survey import Survey, survey_states
from .tables import write_states


class SparkSearch(Search):
    """Explores one level at a time, and commits each to the folder before it starts the next.

    The base class has the state space, the counts of states and transitions, and `violations`, by property bit.
    """

    def __init__(
        self, monitor: PropertyMonitor, watch: LimitMonitor, folder: ExplorationFolder, cluster: Cluster, *,
        bits: dict[str, int], to_the_end: bool,
    ) -> None:  # fmt: skip
        """`bits` has the mask of each property. Unless `to_the_end`, the search stops once all are violated."""
        decoder, space = monitor.decoder, monitor.decoder.space
        wanted = [] if to_the_end else [bits[name] for name in list_sought(bits)]
        super().__init__(space, decoder, monitor, watch, wanted)
        self.folder = folder
        self.fingerprints = LocalFingerprints(space)
        self.local_tables = LocalTableWriter(space, self.fingerprints, bits)
        self.sizes = [1]  # the number of states in each level
        self.tasks = LevelTasks(self, self.fingerprints, folder, self.sizes, cluster)
        self.on_progress: Callable[[str], None] | None = None
        self.restored_states = 1  # they do not count for the speed
        self._last_transitions = 0  # those that led to the latest level
        self._violating_states: dict[int, StoredState] = {}  # by property bit; `violations` has the actions
        self.paths: dict[StoredState, list[int]] = {}  # the actions that lead to a state; see `find_paths`
        self.fingerprints.update()
        # No step leads to the initial local states, so the journal lacks them.
        self.mark_reached(JournalBatch.empty(space.processes)._replace(reached_locals=self.initial[: space.processes]))

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        if self.complete or self.is_decided:
            return
        if not self.folder.level_path("states", 0).exists():
            self._write_initial()
        while not self.complete and not self.is_decided:
            must_stop = self.watch.must_stop(self.states, self.transitions, self.sizes[-1], len(self.sizes) - 1)
            if must_stop or not self._expand_level():
                return
            self.report_progress()

    @property
    def is_decided(self) -> bool:
        """Whether every requested property is violated, or a step has failed."""
        return FAILURE in self.violations or super().is_decided

    def raise_failure(self) -> None:
        """If a committed level has a step in which the model or a property fails, raise that error with its run."""
        if FAILURE in self.violations:
            self.find_paths()
            self.record_violation(FAILURE, self.violations[FAILURE])

    def report_progress(self, done: int = 0, tasks: int = 0) -> None:
        """Report the progress of the search, and how many tasks of the running job are done."""
        if self.on_progress is not None:
            rate = (self.states - self.restored_states) / max(self.watch.seconds, 0.1)
            self.on_progress(
                f"level {len(self.sizes)}: {self.states:,} states, {self.transitions:,} transitions, "
                f"{rate:,.0f} states/s" + (f", {done} of {tasks} tasks done" if tasks else "")
            )

    def _write_initial(self) -> None:
        hashes = fingerprint_states(self.initial[None], self.space, self.fingerprints.locals, self.fingerprints.packets)
        batch = vectors_to_batch(self.initial[None], hashes, self.space)
        path = self.folder.make_staging_dir("states")
        # The column "ways" counts the transitions that lead to a state.
        table = pa.Table.from_batches([batch]).append_column("ways", pa.array([0], pa.int64()))
        write_states(table, path / "part-0.parquet")
        self._commit(level=0, states=1, survey=Survey())

    def _expand_level(self) -> bool:
        """Compute and commit the next level. Return False if the search was stopped first.

        The successors are written again and again, until one pass lacks no local step and needs no longer vectors.
        """
        level = len(self.sizes) - 1
        # Assume that a state has as many successors as one of the level before.
        expected = self.sizes[level] * self._last_transitions // self.sizes[level - 1]
        journal: list[JournalBatch] = []
        if (surveys := self.tasks.run(level, survey_states)) is None:
            return False
        survey = Survey.merge(surveys)
        findings = self._check_survey(survey, level)
        while True:
            if survey.needed_length:
                self.widen(survey.needed_length)
            if findings.has_steps:
                journal.append(findings.without_reached())
                if not self.compute_steps(findings):
                    return False
            if (outcome := self.tasks.write_successors(level, expected)) is None:
                return False
            survey, written = outcome
            findings = self._check_survey(survey, level)
            if not findings.has_steps and not survey.needed_length:
                self.mark_reached(findings)
                self._finish_level(survey, written, [*journal, findings])
                return True

    def _check_survey(self, survey: Survey, level: int) -> JournalBatch:
        """Check that a survey covers the whole level; return its missing steps and its newly reached objects."""
        check_read(self.folder, level, self.sizes[level], survey.states)
        return survey.merge_batches(self.space.processes)

    def compute_steps(self, batch: JournalBatch) -> bool:
        """Compute the local steps that a batch lists, for the driver and the workers. Return False if interrupted."""
        if not self.compute_missing(batch.to_missing_steps()):
            return False
        self.fingerprints.update()
        self.tasks.unsent.append(batch.without_reached())
        return True

    def mark_reached(self, batch: JournalBatch) -> None:
        """Mark the local states and packets that a batch lists as reached, for the driver and the workers."""
        self.space.locals.reached[batch.reached_locals] = 1
        self.space.packets.reached[batch.reached_packets] = 1
        self.tasks.unsent.append(batch.without_steps())

    def _finish_level(self, survey: Survey, written: WriteCounts, journal: list[JournalBatch]) -> None:
        """Check that all states of the next level have arrived, and commit it with the other tables."""
        states = count_stored_states(self.folder.uncommitted / "states")
        check_written(self.folder, written, states, survey.transitions if self.space.graded else None)
        self.local_tables.write(self.folder, journal)
        self.add_level(self._commit(level=len(self.sizes), states=states, survey=survey))

    def _commit(self, *, level: int, states: int, survey: Survey) -> LevelRecord:
        record = LevelRecord(
            level=level,
            states=states,
            transitions=survey.transitions,
            violations=dict(sorted(survey.violations.items())),
            digest=self.fingerprints.digest(),
            seconds=round(self.watch.seconds, 3),
            written=states,
        )
        self.folder.commit(record)
        return record

    def add_level(self, record: LevelRecord) -> None:
        """Take over the counts and the violations of the next committed level."""
        self.sizes.append(record.states)
        self.states += record.states
        self.transitions += record.transitions
        self._last_transitions = record.transitions
        self.complete = record.states == 0
        self.depth = record.level - 1 if self.complete else record.level
        source_level = record.level - 1
        for position, (fingerprint, action) in record.violations.items():
            if (bit := 1 << position) not in self.violations:
                # The state has no row in memory, so `_violating_states` names it instead.
                self.violations[bit] = ViolationSite(depth=source_level, state=0, action=action)
                self._violating_states[bit] = StoredState(fingerprint, source_level)

    def find_paths(self, more: Iterable[StoredState] = ()) -> None:
        """Add to `paths` the actions that lead to every violation, and to `more` states."""
        goals = {*self._violating_states.values(), *more} - self.paths.keys()
        self.paths |= find_paths_to(goals, self.tasks)

    def trace_to(self, hit: ViolationSite) -> tuple[Schedule, Array, Array]:
        """Return the run to a violation, and the state vectors before and after its last event; after `find_paths`."""
        bit = next(bit for bit, other in self.violations.items() if other is hit)
        if bit not in self._violating_states:  # the initial state violates it
            return self.replay_actions([])
        path = self.paths[self._violating_states[bit]]
        is_step = hit.action >= 0  # else the state itself violates the property
        return self.replay_actions([*path, hit.action] if is_step else path)
