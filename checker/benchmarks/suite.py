"""The benchmark suite of `precede bench`: typical uses of `precede check`, `prove` and `tlc`, timed as processes.

Absolute times depend on the machine, so a case is run in turns with other *tools*, and the ratio is reported. A tool is
precede with other arguments, another installation of it (the *baseline*), or a *peer* that visits all global states:
precede's engine "states", or the model checkers SPIN and TLC. One more peer is the `plain_checker`. In `CASES`, ks, rst
and the like are built-in algorithms, and the files are those of `USER_FILES`.
"""

import os
import re
import shlex
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryFile
from typing import Literal

from precede import models
from precede.checker import programs
from precede.checker.core.bounds import Bounds
from precede.checker.core.property_records import AGREEMENT, CAUSAL_ORDER, DELIVERY, INTEGRITY
from precede.checker.support.errors import UNFAIR_CYCLE, VIOLATED, PrecedeError
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import find_jar, find_java
from precede.checker.support.progress import format_bytes
from precede.checker.support.subprocesses import DEVNULL, run_measured
from . import spin
from .measurement import PRECEDE, Measurement, Timing, run_child, run_tlc_on


@dataclass(frozen=True)
class Case:
    """One job: the `arguments` of a `subcommand` of precede, and what it is compared with.

    `variant` is a name and other arguments to compare with. `peers` is the Promela model and the bounds with which the
    state engine and SPIN, and with `with_tlc` also TLC, answer the same question. `first_use` runs the job with an
    empty cache, so that precede must first compile its inner loops (kernels). `bug` is a wrong Promela model and its
    bounds, in which SPIN seeks the same mistake. `forces_engines` compares the default engine with the `ENGINES`.

    `states` is the number of global states that the state engine finds for `peers`, so that SPIN can run even if that
    engine is stopped. `plain` is the model and the sends for the `plain_checker`.
    """

    arguments: str
    variant: tuple[str, str] | None = None
    peers: tuple[str, Bounds] | None = None
    with_tlc: bool = False
    first_use: bool = False
    bug: tuple[str, Bounds] | None = None
    forces_engines: bool = False
    subcommand: Literal["check", "prove", "tlc"] = "check"
    states: int | None = None
    plain: tuple[str, int] | None = None


ONE_WORKER = "one worker"
ENGINES = ("--engine states", "--engine histories")
STYLES = {
    "matrix": "buffers.py:Matrix --sends 4",
    "objects": "buffers.py:Objects --sends 5",
    "dicts": "buffers.py:Dicts --sends 5",
    "list": "deep.py:Right --sends 5",
    "broker": "protocols.py:Broker --sends 5",
    "gossip": "protocols.py:Gossip --sends 4",
    "reliable": "protocols.py:Reliable --sends 4 --crash 1 --partial-sends",
    "flood": "protocols.py:Flood --sends 5",
    "retrying": "protocols.py:Retrying --sends 4",
    "lossy": "protocols.py:Retrying --sends 3 --lose 1",
    "waiting": "protocols.py:StopAndWait --sends 6",
    "stable": "protocols.py:Stable --sends 4",
}
"""Right models in users' styles: four each with buffers, with relays and with acknowledgements."""
DEEP_BUGS = {
    "five-passes": "FivePasses --sends 6",
    "ring": "Ring --sends 7",
    "hops": "Hops --processes 5 --sends 5",
    "last-five": "LastFive --processes 4 --sends 6",
    "rebase": "Rebase --sends 8",
    "seen-cache": "SeenCache --sends 7",
    "three-parents": "ThreeParents --processes 5 --sends 5",
    "text-order": "TextOrder --sends 11",
    "budget": "Budget --sends 7",
    "channel-wrap": "ChannelWrap --sends 7",
}
"""The wrong models of `deep_bugs.py`, each with a bound at which its mistake shows."""
FAULT_BUGS = {
    "seq-wrap": "SeqWrap --sends 8 --duplicate 1",
    "repeat": "Repeat --sends 6 --lose 1",
    "stable-gc": "StableGc --sends 5 --crash 1 --partial-sends",
    "snapshot": "Snapshot --sends 6 --crash 1 --restart 1",
    "delayed-ack": "DelayedAck --sends 6",
    "spill": "Spill --sends 6",
    "id-lease": "IdLease --sends 6 --crash 1 --restart 1",
}
"""Likewise for `fault_bugs.py`, whose mistakes need a fault, an acknowledgement or an internal step at one moment."""
README_CHECK = ("the README's check", "clocks.py:Clocks --sends 4")
CRASH = "--sends 2 --crash 1 --partial-sends --self network " + " ".join(
    f"--property {name}" for name in (CAUSAL_ORDER.name, AGREEMENT.name, DELIVERY.name, INTEGRITY.name)
)
"""The options of the cases about majority echo, a broadcast algorithm that survives a crash."""


def _program_option(*words: str) -> str:
    return shlex.join(["--program", shlex.join([sys.executable, *words])])


CASES = {
    "own-model": Case("my_ks.py:KS --sends 5", variant=("the built-in ks", "ks --sends 5")),
    "four-processes": Case(
        "ks --processes 4 --sends 4", variant=(ONE_WORKER, "ks --processes 4 --sends 4 --workers 1")
    ),
    "own-four": Case("my_ks.py:KS --processes 4 --sends 4"),
    "rst": Case("rst --sends 5", peers=("rst", Bounds(3, 5)), states=2_789_328),
    "ks": Case("ks --sends 5", peers=("ks", Bounds(3, 5)), states=2_789_328),
    "six-sends": Case("ks --sends 6", peers=("ks", Bounds(3, 6)), states=50_456_316, with_tlc=True),
    "buffer": Case(
        "buffers.py:Matrix --sends 5",
        variant=("its direct twin", "buffers.py:DirectMatrix --sends 5"),
        peers=("buffer", Bounds(3, 5)),
        states=7_587_117,
    ),
    "vector": Case("ordinary.py:Vector --sends 5", peers=("vector", Bounds(3, 5, dests="broadcast")), states=496_580),
    "plain-vector": Case("ordinary.py:Vector --sends 5 --workers 1", plain=("ordinary:Vector", 5)),
    "plain-graph": Case("ordinary.py:DotGraph --sends 5 --workers 1", plain=("ordinary:DotGraph", 5)),
    "readme": Case("clocks.py:Clocks", variant=("without the runs beyond its bound", "clocks.py:Clocks --sends 4")),
    "library": Case("gate.py --workers 1", variant=("its twin with dicts", "gate_plain.py --workers 1")),
    "nearest": Case("ordinary.py:Nearest --sends 4", variant=("the check of ks", "ks")),
    "gk": Case("gk", variant=("the check of ks", "ks")),
    "buffer-four": Case(
        "buffers.py:Matrix --processes 4 --sends 4",
        variant=("its direct twin", "buffers.py:DirectMatrix --processes 4 --sends 4"),
    ),
    "buffer-six": Case("buffers.py:Matrix --sends 6", variant=("its direct twin", "buffers.py:DirectMatrix --sends 6")),
    "buffer-objects": Case("buffers.py:Objects --sends 6"),
    "buffer-dicts": Case("buffers.py:Dicts --sends 6"),
    "deep-counter": Case("deep.py:ThreeBits --sends 8"),
    "deep-buffer": Case("deep.py:RoomForFive --sends 7"),
    "deep-auto": Case("deep.py:RoomForFour --sends auto"),
    "deep-five": Case("deep.py:FourCounters --processes 5"),
    "deep-matrix": Case("buffers.py:SmallMatrix --sends 6", bug=("small-buffer", Bounds(3, 6))),
    **{f"deep-{name}": Case(f"deep_bugs.py:{arguments}", README_CHECK) for name, arguments in DEEP_BUGS.items()},
    **{f"fault-{name}": Case(f"fault_bugs.py:{arguments}", README_CHECK) for name, arguments in FAULT_BUGS.items()},
    **{f"style-{name}": Case(arguments, forces_engines=True) for name, arguments in STYLES.items()},
    "losses": Case("hybrid-buffering --lose 1 --sends 3"),
    "acknowledgements": Case("birman-joseph-stable --sends 2"),
    "program": Case(f"{_program_option('resending.py')} --sends 2 --lose 1"),
    "crashes": Case(f"majority-echo {CRASH}"),
    "echo": Case(f"{_program_option('majority_echo.py')} {CRASH}"),
    "echo-loop": Case(f"{_program_option('majority_echo.py', 'loop')} {CRASH}"),
    "echo-acks": Case(f"{_program_option('majority_echo.py', 'acks')} {CRASH}"),
    "echo-both": Case(f"{_program_option('majority_echo.py', 'loop', 'acks')} {CRASH}"),
    "echo-merged": Case(f"{_program_option('majority_echo.py', 'loop', 'acks', 'state')} --merge-states {CRASH}"),
    "first-check": Case("ks", first_use=True),
    "prove-clocks": Case("clocks.py:Clocks", subcommand="prove"),
    "prove-matrix": Case("my_algorithm.py:Mine", subcommand="prove"),
    "tlc-liveness": Case("-deadlock Lanes", subcommand="tlc"),
    "tlc-refinement": Case("-deadlock Branches", subcommand="tlc"),
    "tlc-violation": Case("Ballot.tla", subcommand="tlc"),
}
USER_FILES = {
    "my_ks.py": Path(models.__file__).with_name("ks.py"),
    "resending.py": Path(programs.__file__).with_name("examples") / "resending.py",
    "majority_echo.py": Path(programs.__file__).with_name("examples") / "majority_echo.py",
    "buffers.py": Path(__file__).with_name("models") / "buffers.txt",
    "deep.py": Path(__file__).with_name("models") / "deep.txt",
    "deep_bugs.py": Path(__file__).with_name("models") / "deep_bugs.txt",
    "fault_bugs.py": Path(__file__).with_name("models") / "fault_bugs.txt",
    "gate.py": Path(__file__).with_name("models") / "gate.txt",  # it needs the package sortedcontainers
    "gate_plain.py": Path(__file__).with_name("models") / "gate_plain.txt",
    "ordinary.py": Path(__file__).with_name("models") / "ordinary.txt",
    "protocols.py": Path(__file__).with_name("models") / "protocols.txt",
    "clocks.py": Path(__file__).with_name("models") / "readme.txt",
    "my_algorithm.py": Path(__file__).with_name("models") / "tutorial.txt",
    "Lanes.tla": Path(__file__).with_name("models") / "lanes.txt",
    "Lanes.cfg": Path(__file__).with_name("models") / "lanes-configuration.txt",
    "Ballot.tla": Path(__file__).with_name("models") / "ballot.txt",
    "Ballot.cfg": Path(__file__).with_name("models") / "ballot-configuration.txt",
    "Branches.tla": Path(__file__).with_name("models") / "branches.txt",
    "Branches.cfg": Path(__file__).with_name("models") / "branches-configuration.txt",
    "Ledger.tla": Path(__file__).with_name("models") / "ledger.txt",
    "Pipe.tla": Path(__file__).with_name("models") / "pipe.txt",
}
"""The files that the cases find in their working folder, and what they are copies of."""


@dataclass
class Suite:
    """Runs cases. The tools of a case take turns for `rounds` rounds.

    `seconds` limits each run of precede and TLC. `baseline` is the command of another installation of precede, which
    then runs each job too. `workers` is the number of cores for precede and TLC where they are compared with peers.
    """

    rounds: int
    seconds: float
    workers: int
    baseline: Sequence[str] = ()
    on_text: Callable[[str], None] = lambda _: None
    _reference: Measurement | None = field(default=None, init=False)
    """The counts of the latest run, if that was a complete one of the state engine. SPIN must find the same."""

    def measure(self, name: str) -> list[Timing]:
        """Return the median timing of each tool on the case `name`, precede's default first.

        A peer that fails or is stopped gets a row that says so, and no further rounds. Raises ChildFailed if precede
        itself gives no result.
        """
        with temporary_folder("precede-bench-") as folder:
            for file_name, source in USER_FILES.items():
                # The copy of a built-in model is outside its package, so its relative imports must become absolute.
                code = source.read_text("utf-8").replace("\nfrom .", "\nfrom precede.models.")
                Path(folder, file_name).write_text(code, "utf-8")
            tools = dict(self._list_tools(CASES[name], Path(folder)))
            runs: dict[str, list[Timing]] = {tool: [] for tool in tools}
            for number in range(1, self.rounds + 1):
                for tool, run in tools.items():
                    if runs[tool] and not runs[tool][-1].is_decided:
                        continue
                    self.on_text(f"{name}: {tool}, round {number} of {self.rounds}")
                    try:
                        runs[tool].append(run())
                    except PrecedeError as error:
                        if tool == "precede":
                            raise
                        runs[tool].append(Timing(verdict="failed", note=str(error)))
        return [replace(combine_rounds(own, runs["precede"]), case=name, tool=tool) for tool, own in runs.items()]

    def _list_tools(self, case: Case, folder: Path) -> Iterator[tuple[str, Callable[[], Timing]]]:
        """Yield the name of each tool, and a function that runs it once."""
        workers = f" --workers {self.workers}" if case.peers else ""
        with_workers = replace(case, arguments=case.arguments + workers)
        yield "precede", lambda: self._run(with_workers, folder)
        if variant := case.variant:
            yield variant[0], lambda: self._run(replace(case, arguments=variant[1]), folder)
        if self.baseline and not case.first_use:  # another version may not know how to ignore its kernels
            yield "baseline", lambda: self._run(with_workers, folder, self.baseline)
        for engine in ENGINES if case.forces_engines else ():
            yield engine, partial(self._run, Case(f"{case.arguments} {engine}"), folder)
        if case.bug:
            yield "SPIN", partial(_run_spin_to_bug, *case.bug)
        if case.subcommand == "tlc":
            yield "TLC", lambda: _run_plain_tlc(case, folder)
        if plain := case.plain:
            yield "plain checker", partial(_run_plain_checker, *plain, folder)
        if peers := case.peers:
            if self.workers > 1:
                yield ONE_WORKER, lambda: self._run(Case(f"{case.arguments} --workers 1"), folder)
            yield "--engine states", lambda: self._run(Case(f"{case.arguments}{workers} --engine states"), folder)
            yield "SPIN", lambda: self._run_spin(*peers, case.states)
            if case.with_tlc:
                yield "TLC", lambda: self._run_tlc(*peers)

    @cached_property
    def _baseline_takes_no_strict(self) -> bool:
        """0.15 and earlier releases refuse the option, and do not need it."""
        code, *_ = run_measured([*self.baseline, "check", "--no-strict", "--help"], stdout=DEVNULL, stderr=DEVNULL)
        return code == 0

    def _run(self, case: Case, folder: Path, command: Sequence[str] = PRECEDE) -> Timing:
        """Run the job once, with the installation of precede that `command` starts."""
        self._reference = None
        arguments = [*shlex.split(case.arguments), "--time-limit", f"{self.seconds:g}", "--json", "-"]
        # Like the peers, both installations search a given bound alone. Without --sends, both also sample beyond it.
        if "--sends" in arguments and (command is PRECEDE or self._baseline_takes_no_strict):
            arguments.append("--no-strict")
        command = [*command, case.subcommand, *arguments]
        with temporary_folder(parent=folder) as cache:
            variables = {"PRECEDE_CACHE_DIR": cache} if case.first_use else {}
            child = run_child(command, complete=False, cwd=folder, env=os.environ | variables)
        result = child.output
        if case.arguments.endswith(ENGINES[0]):
            found = Measurement(result["model"], "precede", result["distinct_states"], result["transitions"], seconds=0)
            self._reference = found if result["complete"] else None
        return Timing.from_child(child)

    def _run_spin(self, model: str, bounds: Bounds, states: int | None) -> Timing:
        """Run SPIN directly after the state engine, whose counts it must find. If that was stopped, `states` counts."""
        if missing := spin.find_missing_program():
            return Timing(verdict="skipped", note=missing)
        if self._reference:
            return spin.time_spin(model, bounds, self._reference.distinct_states, self._reference.transitions)
        assert states is not None, "a case with peers has a number of states"
        return spin.time_spin(model, bounds, states, transitions=None)

    def _run_tlc(self, model: str, bounds: Bounds) -> Timing:
        result = run_tlc_on(model, bounds, self.workers, time_limit=self.seconds)
        return Timing(result.verdict, result.distinct_states, round(result.seconds, 3), note=result.stopped)


def _run_spin_to_bug(model: str, bounds: Bounds) -> Timing:
    missing = spin.find_missing_program()
    return Timing(verdict="skipped", note=missing) if missing else spin.time_spin_to_bug(model, bounds)


def _run_plain_checker(model: str, sends: int, folder: Path) -> Timing:
    command = [sys.executable, "-m", f"{__spec__.parent}.plain_checker", model, str(sends)]
    return Timing.from_child(run_child(command, complete=False, cwd=folder))


def _run_plain_tlc(case: Case, folder: Path) -> Timing:
    """Run the TLC that precede uses with the arguments of the case, as its user would."""
    jar = find_jar()
    command = [find_java(jar), "-XX:+UseParallelGC", "-cp", str(jar), "tlc2.TLC", *shlex.split(case.arguments)]
    with TemporaryFile("w+") as output:
        usage = run_measured(command, cwd=folder, stdout=output, stderr=output)
        output.seek(0)
        counts = re.findall(r"^\d+ states generated, (\d+) distinct", output.read(), re.MULTILINE)
    if usage.exit_code not in (0, VIOLATED, UNFAIR_CYCLE) or not counts:
        return Timing(verdict="failed", note=f"exit code {usage.exit_code}")
    verdict = "violated" if usage.exit_code else "holds"
    return Timing(verdict, int(counts[-1]), round(usage.seconds, 3), usage.peak_memory_bytes)


def combine_rounds(runs: Sequence[Timing], first_tool: Sequence[Timing]) -> Timing:
    """Return the median seconds and largest memory of the runs, and the median of their ratios to `first_tool`'s.

    If the last run decided nothing, it alone counts: its ratio is a lower bound.
    """
    last = runs[-1]
    if last.seconds is None:
        return last
    pairs = list(zip(runs, first_tool, strict=False))
    if not last.is_decided:
        runs = runs[-1:]
        pairs = pairs[-1:]
    ratios = [own.seconds / first.seconds for own, first in pairs if first.is_decided and own.seconds and first.seconds]
    seconds = [run.seconds or 0 for run in runs]
    peak_memory = max(run.peak_memory_bytes or 0 for run in runs)
    return replace(
        last,
        seconds=round(median(seconds), 3),
        peak_memory_bytes=peak_memory or None,  # 0 if no run has measured it
        ratio=round(median(ratios), 3) if ratios else None,
        cpu_seconds=_median_if_known([run.cpu_seconds for run in runs]),
        compile_cpu_seconds=_median_if_known([run.compile_cpu_seconds for run in runs]),
    )


def _median_if_known(seconds: Sequence[float | None]) -> float | None:
    known = [value for value in seconds if value is not None]
    return round(median(known), 3) if known else None


def table_rows(timings: Sequence[Timing]) -> list[list[str]]:
    """Return the rows that `precede bench` prints for the suite."""
    rows = [["case", "tool", "verdict", "states", "seconds", "ratio", "peak memory", "CPU seconds"]]
    for t in timings:
        is_first = t.tool == "precede"
        ratio = ""
        if not is_first and t.ratio is not None:
            # A tool that decided nothing would have needed longer, so its ratio is a lower bound.
            ratio = f"{t.ratio:.2f}" if t.is_decided else f"> {t.ratio:.2f}"
        rows.append([
            t.case if is_first else "",
            t.tool,
            t.verdict,
            "" if t.states is None else f"{t.states:,}",
            "" if t.seconds is None else f"{t.seconds:.1f}",
            ratio,
            "" if t.peak_memory_bytes is None else format_bytes(t.peak_memory_bytes),
            "" if t.cpu_seconds is None else f"{t.cpu_seconds:.1f}",
        ])  # fmt: skip
    return rows


def compare_with_spin(timings: Sequence[Timing]) -> list[list[str]]:
    """Return a table of processor times with one core each, for the cases that both precede and SPIN have finished."""
    rows = [["one core each", "precede", "SPIN", "its compilation", "speed-up", "with compilation"]]
    by_tool = {(timing.case, timing.tool): timing for timing in timings}
    for peer in timings:
        if peer.cpu_seconds is None or peer.compile_cpu_seconds is None:
            continue
        own = by_tool.get((peer.case, ONE_WORKER)) or by_tool[peer.case, "precede"]  # the second with `--workers 1`
        if own.is_decided and own.cpu_seconds:
            seconds = own.cpu_seconds, peer.cpu_seconds, peer.compile_cpu_seconds
            ratios = peer.cpu_seconds / own.cpu_seconds, (peer.cpu_seconds + peer.compile_cpu_seconds) / own.cpu_seconds
            rows.append([peer.case, *(f"{value:.1f}" for value in seconds), *(f"{ratio:.2f}" for ratio in ratios)])
    return rows
