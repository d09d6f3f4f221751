"""Breadth-first search on Spark, level by level, with the states of each level in Parquet files.

Local states and packets are few, so the driver interns them and sends them to the workers (`replication`). A level
takes two jobs. The first *surveys* it for missing local steps, which the driver then computes. The second expands it
and removes duplicates (`shuffle`). It surveys the level too, and is repeated in the rare case that more steps are
missing.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np
import pyarrow as pa

from ...engine.arrays import Array
from ...engine.decoding import Decoder
from ...engine.limits import Watch
from ...engine.property_bits import UserJudge
from ...engine.search import Hit, Search
from ...engine.space import StateSpace
from ...errors import EnvironmentProblem
from ...result import Schedule
from ..places import Place
from .findings import asked_in, of_kind, violations_in
from .folder import Folder, LevelMark
from .jobs import Jobs, limit_only_asks
from .journal import ASKING, DAMAGED, Asked, Round, check_reached, check_round, missing_of, read_asked
from .levels import arrived, check_read, check_written
from .local_tables import LocalTables
from .names import LocalNames, names_of_rows
from .paths import paths_to
from .rows import take_apart
from .shipping import Here, Setting, Shipper
from .shuffle import Expansion, Share, Written
from .state_files import batches_in, files_of, write_states
from .worker import LENGTH, ROWS, TRANSITIONS, Level, Room, survey

FEW = 200_000
"""The driver processes levels of at most this many states itself; sending them would cost more."""

STATES_A_TASK = 1_000_000
"""The approximate maximum number of states that one task reads or gathers."""

LOCALS_A_PART = 20_000
"""The minimum number of local states per partition for partitioning by local state (`shuffle.Expansion`)."""

FEWEST_A_TASK = 50_000
"""The minimum number of states that justifies another task."""

Name = tuple[int, int]


Task = Callable[[Any], Callable[[Iterator[pa.RecordBatch]], Iterator[pa.RecordBatch]]]


class SparkSearch(Search):
    """Explores one level at a time, and commits each to the folder before it starts the next."""

    def __init__(
        self, space: StateSpace, decoder: Decoder, judge: UserJudge, watch: Watch, wanted: list[int], folder: Folder,
        bits: dict[str, int], few: int = FEW,
    ) -> None:  # fmt: skip
        super().__init__(space, decoder, judge, watch, wanted)
        self.folder = folder
        self.few = max(1, few)  # the driver takes the first level, and compiles the kernels for all
        self.workers = (self.new_worker(1), self.new_worker(1))
        self.names = LocalNames(space)
        self.local_tables = LocalTables(space, self.names, bits)
        self.shipper = Shipper(space, self.names)
        self.found_at: dict[int, tuple[Name, int, int]] = {}
        self.sizes: list[int] = []
        self.resumed_from: int | None = None
        self._states_before = self._last_transitions = 0
        self.paths: dict[tuple[Name, int], list[int]] = {}
        self._run = uuid.uuid4().hex
        self._setting: Any = None
        self._additions: list[Any] = []
        self.tell: Callable[[str], None] | None = None
        self._unsent: list[Round] = []
        self.writes_small_levels = False
        """Whether the driver writes small levels itself, so that Spark starts only for a large one. On a cluster, Spark
        writes every level, so that a worker that cannot see the folder is noticed at the first level."""

    # ---- resuming ----

    def restore(self, marks: list[LevelMark]) -> None:
        """Recompute the local objects of the committed levels, and restore their counts and violations."""
        self.names.update()
        self._reach(self.initial[: self.space.processes], np.zeros(0, np.int32))
        for mark in marks[1:]:
            for part in read_asked(self.folder, mark.level - 1, self.space.processes):
                where = str(self.folder.part("asked", mark.level - 1))
                check_round(part, self.space, where)
                if any(len(part[name]) for name in ASKING) and not self._compute(part):
                    return
                check_reached(part, self.space, where)
                self._reach(part["local"], part["packet"])
                self._unsent.append(part)
            self.names.update()
            if self.names.digest() != mark.digest:
                raise EnvironmentProblem(f"{self.folder.path}: {DAMAGED}")
            self._note(mark)
        self.sizes = [mark.states for mark in marks] or [1]
        self.states = sum(self.sizes)
        self._states_before = self.states
        self.resumed_from = len(marks) - 1 if len(marks) > 1 else None
        self._settle()
        if len(marks) > 1:
            self.local_tables.skip()

    def _note(self, mark: LevelMark) -> None:
        self.transitions += mark.transitions
        self._last_transitions = mark.transitions
        for bit, (high, low, action) in mark.violations.items():
            flag = 1 << bit
            if flag not in self.hits:
                self.hits[flag] = Hit(mark.level - 1, 0, action)
                self.found_at[flag] = (high, low), mark.level - 1, action

    def _settle(self) -> None:
        """Set `complete` and `depth` from the sizes of the levels."""
        last = len(self.sizes) - 1
        self.complete = self.sizes[last] == 0
        self.depth = last - 1 if self.complete else last

    # ---- the search ----

    def run_on(self, jobs: Jobs) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        self.jobs = jobs
        if self.complete or self.decided:
            return
        if not self.folder.part("states", 0).exists():
            self._write_initial()
        while not self.complete and not self.decided:
            if self._stopped() or not self._expand():
                return
            self.tick(0, 0)

    def tick(self, done: int, tasks: int) -> None:
        """Report the progress of the search, and how many tasks of the running job are done."""
        if self.tell is not None:
            rate = (self.states - self._states_before) / max(self.watch.seconds, 0.1)
            self.tell(
                f"level {len(self.sizes)}: {self.states:,} states, {self.transitions:,} transitions, "
                f"{rate:,.0f} states/s" + (f", {done} of {tasks} tasks done" if tasks else "")
            )

    def _stopped(self) -> bool:
        return self.watch.must_stop(self.states, self.transitions, self.sizes[-1], len(self.sizes) - 1)

    def _write_initial(self) -> None:
        names = names_of_rows(self.initial[None], self.space, self.names.locals, self.names.packets)
        batch = take_apart(self.initial[None], names, self.space)
        path = self.folder.writing("states")
        table = pa.Table.from_batches([batch]).append_column("ways", pa.array([0], pa.int64()))
        write_states(table, path / "part-0.parquet")
        self.folder.commit(LevelMark(0, 1, 0, {}, self.names.digest(), round(self.watch.seconds, 3), 1))

    def _expand(self) -> bool:
        """Compute and commit the next level. Return False if the search was stopped first."""
        number = len(self.sizes) - 1
        asked = Asked()
        findings, written = self.answers(number, survey), None
        while findings is not None:
            check_read(self.folder, number, self.sizes[number], int(of_kind(findings, ROWS)["first"].sum()))
            part = asked_in(findings, self.space.processes)
            longer = of_kind(findings, LENGTH)["first"]
            if len(longer):
                self.widen(int(longer.max()))
            if any(len(part[name]) for name in ASKING):
                part = {name: part[name] for name in ASKING}
                if not self._compute(part):
                    return False
                self.names.update()
                asked.rounds.append(part)
                self._unsent.append(part)
            elif written is not None and not len(longer):
                asked.rounds.append(part)
                self._reach(part["local"], part["packet"])
                self._unsent.append(part)
                self._commit(number, findings, written, asked)
                return True
            findings, written = self._write_successors(number)
        return False

    def answers(self, number: int, task: Task) -> pa.Table | None:
        """Run `task` on all states of a level, in the driver if they are few. Return its output; None if stopped."""
        if self.sizes[number] <= self.few:
            return pa.Table.from_batches(task(self._here())(batches_in(self._files([number]))))
        with limit_only_asks():
            work = task(self._level())
            batches = self.jobs.collect(self._shares(number, []), lambda share: work(batches_in(share.files)))
        return None if batches is None else pa.Table.from_batches(batches)

    def _write_successors(self, number: int) -> tuple[pa.Table | None, Written | None]:
        """Write the next level. Return the survey of this level and the counts written; both None if stopped."""
        earlier = [] if self.space.graded else list(range(number + 1))
        target, name = self.folder.writing("states").absolute(), uuid.uuid4().hex[:8]
        reports: list[Any] | None
        if self.writes_small_levels and (self.states if earlier else self.sizes[number]) <= self.few:
            expansion = Expansion(self._here(), 1, target, name)
            reports = list(expansion.gather(0, expansion.scatter(Share(self._files([number]), self._files(earlier)))))
        else:
            expected = self.sizes[number] * self._last_transitions // self.sizes[number - 1]
            with limit_only_asks():
                parts = self._tasks_for(expected + (self.states if earlier else 0))
                by_newest = int(self.space.locals.size[0]) >= parts * LOCALS_A_PART
                expansion = Expansion(self._level(), parts, target, name, by_newest)
                reports = self.jobs.shuffle(self._shares(number, earlier), expansion)
        if reports is None:
            return None, None
        counts = [report for report in reports if isinstance(report, Written)]
        findings = pa.Table.from_batches(report for report in reports if not isinstance(report, Written))
        return findings, Written(sum(count.rows for count in counts), sum(count.ways for count in counts))

    def _tasks_for(self, states: int) -> int:
        """Return how many tasks should share the states: a multiple of the cores, if each then has enough work."""
        cores = self.jobs.cores()
        return max(1, min(states // FEWEST_A_TASK, cores * -(-states // (cores * STATES_A_TASK))))

    def _shares(self, number: int, earlier: list[int]) -> list[Share]:
        files, others = self._files([number]), self._files(earlier)
        states = sum(self.sizes[level] for level in (number, *earlier))
        tasks = min(self._tasks_for(states), max(1, len(files), len(others)))
        return [Share(files[task::tasks], others[task::tasks]) for task in range(tasks)]

    def _files(self, levels: list[int]) -> list[Place]:
        return [file.absolute() for level in levels for file in files_of(self.folder.part("states", level))]

    def _here(self) -> Here:
        return Here(self.space, self.names, self._room())

    def _level(self) -> Level:
        if self._setting is None:
            self._setting = self.jobs.broadcast(
                Setting(self.space.processes, self.space.words, self.space.system, self.space.script)
            )
        if self._unsent or not self._additions:
            self._ship(self._unsent)
        return Level(self._run, self._setting, list(self._additions), self._room())

    def _room(self) -> Room:
        most = self.most_successors
        return Room(self.space.most_packets, most, self.space.most_missing_pairs(most))

    def _compute(self, part: dict[str, Array]) -> bool:
        """Compute the local steps that a journal batch lists. Return False if interrupted."""
        return self.fill_in(missing_of(part, self.space.processes))

    def _reach(self, local: Array, packet: Array) -> None:
        self.space.locals.reached[local] = 1
        self.space.packets.reached[packet] = 1

    def _ship(self, rounds: list[dict[str, Array]]) -> None:
        """Broadcast the new local objects to the workers."""
        asked = Asked()
        asked.rounds = rounds
        others = np.concatenate([asked.together("locals", 0), asked.together("others", 0)])
        reached = asked.together("local", 0), asked.together("packet", 0)
        if not self._additions:
            reached = np.concatenate([self.initial[: self.space.processes], reached[0]]), reached[1]
        self._unsent = []
        addition = self.shipper.addition(asked.together("pairs", 2), others, reached)
        self._additions.append(self.jobs.broadcast(addition))

    def _commit(self, number: int, findings: pa.Table, written: Written, asked: Asked) -> None:
        """Check that all states of the next level have arrived, and commit it with the other tables."""
        transitions = int(of_kind(findings, TRANSITIONS)["first"].sum())
        count = arrived(self.folder.uncommitted / "states")
        check_written(self.folder, written, count, transitions if self.space.graded else None)
        self.local_tables.write(self.folder, asked)
        mark = LevelMark(
            number + 1, count, transitions, violations_in(findings), self.names.digest(),
            round(self.watch.seconds, 3), written.rows,
        )  # fmt: skip
        self.folder.commit(mark)
        self._note(mark)
        self.sizes.append(count)
        self.states += count
        self._settle()

    # ---- counterexamples ----

    def schedule_to(self, hit: Hit) -> tuple[Schedule, Array, Array]:
        """Return the counterexample run for a violation, and the state vectors before and after its last event."""
        bit = next(bit for bit, other in self.hits.items() if other is hit)
        if bit not in self.found_at:
            return self.run_of([])
        name, level, action = self.found_at[bit]
        return self.run_of(self.paths[name, level] + ([action] if action >= 0 else []))

    def find_paths(self, more: Iterable[tuple[Name, int]] = ()) -> None:
        """Find the actions that lead to every violation, and to each (fingerprint, level) in `more`."""
        wanted = {(name, level) for name, level, _ in self.found_at.values()} | set(more)
        wanted -= self.paths.keys()
        self.paths |= paths_to(wanted, self.answers)
