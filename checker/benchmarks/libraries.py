"""Times the random search of replicas beside a naive fuzzer, on public bugs (`precede bench --libraries`).

Both use the same wrapper of the library, and so have the same operations and checks. The fuzzer draws each step
uniformly. It is charged only for the process of the library, as if drawing and checking runs cost nothing, and it does
not shrink what it finds. precede is charged for all its processes, and has two times: that of its first failing run,
and that of its report, after shrinking and confirming.

An old release has several bugs. A failure counts only if it has the bug's symptom, and its run passes with the release
that fixed the bug. Neither tool is charged for that test.
"""

import re
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, closing, suppress
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from random import Random
from statistics import median
from typing import Any, NamedTuple

import psutil

from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.programs.model import Program
from precede.checker.programs.protocol import JUMP_NAMES
from precede.checker.render.report import format_table
from precede.checker.replicas.problem import ReplicaProblem
from precede.checker.replicas.scripts import build_wrapper
from precede.checker.replicas.search import plans
from precede.checker.replicas.search.findings import Findings
from precede.checker.replicas.search.players import BatchPlayer
from precede.checker.replicas.search.run_monitor import Failure, find_failure
from precede.checker.replicas.search.sampling import Sampler, SamplingOptions
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import temporary_folder
from precede.checker.support.formats import LIBRARY_BENCH
from precede.checker.support.portable import use_workers
from precede.checker.support.progress import ProgressLine, counted, text_callback
from precede.checker.support.shell import format_command
from precede.checker.support.stop_reason import Stopped, is_interrupt
from precede.checker.support.subprocesses import run_process
from .measurement import describe_machine
from .reports import BenchReport

FUZZER_BATCH = 8
STAGES = FUZZED, SAMPLED, REPORTED = "naive fuzzer", "precede: failing run", "precede: report"


class Bug(NamedTuple):
    """A bug in the npm release `faulty`. `symptom` is a pattern for the property and the error of a failure, whose run
    has one of the operations `needs`."""

    wrapper: str
    faulty: str
    fixed: str
    symptom: str
    needs: tuple[str, ...]


BUGS = {
    "yjs-297": Bug(
        "yjs",
        "yjs@13.5.5",
        "yjs@13.5.9",
        "LocalEffect|exceeded|in get|Array[.]",
        ("list_edits", "nested_edits", "list_calls"),
    ),
    "yjs-308": Bug("yjs", "yjs@13.5.9", "yjs@13.5.10", "Convergence|merged updates", ("batch", "compact")),
    "yjs-642": Bug(
        "yjs", "yjs@13.6.15", "yjs@13.6.33", "Convergence|StableReload|copy|merged", ("undo", "rewind", "undo_scope")
    ),
    "loro-635": Bug("loro", "loro-crdt@1.3.2", "loro-crdt@1.3.3", "not in the tree", ("tree_move", "tree_calls")),
    "loro-1046": Bug(
        "loro",
        "loro-crdt@1.13.7",
        "loro-crdt@1.20.0",
        "movable_list_state",
        ("movable_move", "movable_set", "movable_calls"),
    ),
    "automerge-707": Bug(
        "automerge", "@automerge/automerge@2.0.2", "@automerge/automerge@2.1.4", "StableReload", ("insert", "append")
    ),
}


class Trial:
    """One search for a bug: recognises it with the `fixed` release, and keeps the processor time up to `limit`."""

    def __init__(self, bug: Bug, fixed: ReplicaProblem, limit: float, clock: Callable[[], float]) -> None:
        self._bug, self._fixed, self._limit, self._clock = bug, fixed, limit, clock
        self._player = BatchPlayer(fixed)
        self._verdicts: dict[plans.Plan, bool] = {}
        self._noted: list[tuple[str, float, Failure]] = []
        self._start = clock()
        self.seconds: dict[str, float] = {}
        """When the bug first showed in each of the `STAGES`."""

    def close(self) -> None:
        """Terminate the process of the fixed release."""
        self._player.close()

    def note(self, stage: str, failures: Sequence[Failure]) -> None:
        """Keep the failures of a stage with the current time, for `judge`."""
        spent = self._clock() - self._start
        self._noted += ((stage, spent, failure) for failure in failures)

    def judge(self, last_stage: str) -> bool:
        """Test the noted failures; return whether `last_stage` has shown the bug by now, or the time is up.

        The clock stands still meanwhile, so call it only between batches, when the search's process is idle.
        """
        spent = self._clock() - self._start
        for stage, seconds, failure in self._noted:
            if seconds <= self._limit and stage not in self.seconds:
                if failure.plan not in self._verdicts:
                    self._verdicts[failure.plan] = self._shows_bug(failure)
                if self._verdicts[failure.plan]:
                    self.seconds[stage] = seconds
        self._noted.clear()
        self._start = self._clock() - spent
        return last_stage in self.seconds or spent > self._limit

    def _shows_bug(self, failure: Failure) -> bool:
        if not re.search(self._bug.symptom, f"{failure.name} {failure.error}"):
            return False
        is_possible = any(step.name in self._bug.needs for step in failure.plan.steps)
        return is_possible and not find_failure(self._fixed, self._player.play(failure.plan), Findings(()))


def run_sampler(problem: ReplicaProblem, seed: int, trial: Trial) -> None:
    """Run the random search of `--sends auto` until the trial is over."""
    sampler = Sampler(problem, SamplingOptions(seed, on_failure=lambda failure: trial.note(SAMPLED, [failure])))

    def on_progress(_: object) -> None:
        trial.note(REPORTED, [one.failure for one in sampler.counterexamples])
        if monitor.reason is None and trial.judge(REPORTED):
            monitor.reason = Stopped("the trial is over")

    with LimitMonitor(Limits(), on_progress) as monitor:
        sampler.run(monitor)
    if is_interrupt(monitor.reason):
        raise KeyboardInterrupt
    trial.judge(REPORTED)


def run_fuzzer(problem: ReplicaProblem, seed: int, trial: Trial) -> None:
    """Play uniformly random runs until the trial is over."""
    random = Random(seed)
    with closing(BatchPlayer(problem)) as player:
        while not trial.judge(FUZZED):
            for run in player.play_all([draw_uniform_plan(problem, random) for _ in range(FUZZER_BATCH)]):
                if failure := find_failure(problem, run, Findings(())):
                    trial.note(FUZZED, [failure])


def draw_uniform_plan(problem: ReplicaProblem, random: Random) -> plans.Plan:
    """Draw operations of any kind at any replica, with receipts and reloads between them, and then all receipts."""
    bounds, steps = problem.bounds, []
    network = plans.Network(bounds.processes, "unordered")
    for label in range(bounds.sends):  # a label identifies an operation and its update
        me, name = random.randint(1, bounds.processes), random.choice(bounds.operations)
        for waiting in random.sample(network.waiting[me], random.randint(0, len(network.waiting[me]))):
            network.take(me, waiting)
            steps.append(plans.Step("receive", me, waiting))
        if bounds.reloads and random.random() < 0.05:
            steps.append(plans.Step("reload", me))
        value = plans.plain_value(label) + (random.choice(plans.SUFFIXES) if random.random() < 0.2 else "")
        choices = tuple(random.randint(1, plans.MAX_CHOICE) for _ in range(plans.CHOICES_PER_OPERATION))
        jump = random.choice((0, min(JUMP_NAMES)))  # of the replica's clock, in milliseconds
        steps.append(plans.Step("operation", me, label, name, value, choices, jump))
        network.send(me, label)
    return plans.deliver_rest(plans.Plan(bounds.processes, tuple(steps)))


def read_children_time() -> float:
    """Return the processor seconds of the child processes, both running and ended."""
    process = psutil.Process()
    seconds = sum(process.cpu_times()[2:4])  # user and system time of the children that have ended
    for child in process.children():
        with suppress(psutil.Error):
            seconds += sum(child.cpu_times()[:2])
    return float(seconds)


class TotalClock:
    """The processor time of this process and its children, without the milliseconds that each reading takes."""

    def __init__(self) -> None:
        self._overhead = 0.0

    def read(self) -> float:
        """Return the seconds so far."""
        own = time.process_time() - self._overhead
        children = read_children_time()
        self._overhead = time.process_time() - own
        return own + children


@dataclass(repr=False)
class LibraryBenchmark(BenchReport):
    """Searches for each of the `bugs` with each tool and `rounds` seeds, for up to `limit` processor seconds each.

    `open_problem` starts a program, and gives the problem that `--sends auto` samples.
    """

    bugs: Sequence[str]
    rounds: int
    limit: float
    open_problem: Callable[[Program], AbstractContextManager[ReplicaProblem]]
    seconds: dict[tuple[str, str], list[float | None]] = field(default_factory=dict)
    """By bug and stage: the time for each seed, or None if the bug was not found."""

    def measure(self, progress: ProgressLine | None = None) -> None:
        """Install the releases in a temporary folder, and search. Raises EnvironmentProblem if npm fails."""
        show = text_callback(progress)
        with temporary_folder() as folder, use_workers(1):
            for name in self.bugs:
                bug = BUGS[name]
                show(f"installing {bug.faulty} and {bug.fixed}")
                old, new = (_install(release, bug.wrapper, Path(folder)) for release in (bug.faulty, bug.fixed))
                with self.open_problem(old) as faulty, self.open_problem(new) as fixed:
                    self._measure_bug(name, faulty, fixed, show)

    def _measure_bug(
        self, name: str, faulty: ReplicaProblem, fixed: ReplicaProblem, show: Callable[[str], None]
    ) -> None:
        for seed in range(self.rounds):
            show(f"{name} with seed {seed}")
            found: dict[str, float] = {}
            for search, clock in ((run_sampler, TotalClock().read), (run_fuzzer, read_children_time)):
                with closing(Trial(BUGS[name], fixed, self.limit, clock)) as trial:
                    search(faulty, seed, trial)
                found |= trial.seconds
            for stage in STAGES:
                self.seconds.setdefault((name, stage), []).append(found.get(stage))

    @property
    def has_rows(self) -> bool:
        """Whether a search has ended."""
        return bool(self.seconds)

    def lines(self) -> Iterator[object]:
        """Yield the table and its legend."""
        table = [["bug", "tool", "found", "CPU seconds"]]
        for (name, tool), times in self.seconds.items():
            middle = median(inf if one is None else one for one in times)
            found = f"{len(times) - times.count(None)} of {len(times)}"
            table.append([name, tool, found, "-" if middle == inf else f"{middle:.1f}"])
        yield from format_table(table, right=range(2, 4))
        yield f"  the median of {counted(self.rounds, 'seed')}; -: half of them or more took over {self.limit:g} s"
        yield "  a report is shrunk and confirmed; the fuzzer's time is only that of the library's process"

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede bench --libraries`."""
        rows = [{"bug": name, "tool": tool, "cpu_seconds": times} for (name, tool), times in self.seconds.items()]
        return LIBRARY_BENCH.document(machine=describe_machine(), limit=float(self.limit), timings=rows)


def _install(release: str, wrapper: str, parent: Path) -> Program:
    """Install a release of npm with its wrapper, and return that program. Raises EnvironmentProblem."""
    folder, npm = parent / re.sub(r"\W", "_", release), shutil.which("npm")
    if npm is None:
        raise EnvironmentProblem("--libraries needs Node and npm, to install old releases of the libraries")
    command = [npm, "install", "--prefix", str(folder), "--ignore-scripts", "--no-audit", release]
    if run_process(command, None).returncode:
        install = format_command("npm", "install", release)
        raise EnvironmentProblem(f"--libraries: `{install}` has failed; run it to see why")
    (folder / "replica.js").write_text(build_wrapper(wrapper), "utf-8")
    return Program(format_command("node", folder / "replica.js"))
