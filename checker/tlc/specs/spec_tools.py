"""Runs the programs of tla2tools.jar: TLC, the PlusCal translator and the parser.

One check may run TLC several times, on edited copies, to test its first answer. `Tools` starts these runs, and keeps
them within the user's one time limit, which counts from the start of the check.
"""

import os
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from precede.checker.support.errors import INCOMPLETE, EnvironmentProblem
from precede.checker.support.java import find_java, supports_parallel_liveness
from precede.checker.support.java_choice import choose_locale
from precede.checker.support.stop_reason import time_is_up
from precede.checker.support.subprocesses import PIPE, CompletedProcess, ManagedProcess, TimeoutExpired
from precede.checker.support.verdicts import Verdict
from ..common.config_file import ConfigFile
from ..common.output import TlcOutput
from ..common.process import (
    COLLECTOR,
    COVERAGE_OPTIONS,
    POLL_SECONDS,
    OnProgress,
    TlcProcess,
    build_tlc_command,
    simulation_options,
)
from .side_effects import READERS, disable_writers, find_working_folder, refuse_commands
from .spec_setup import SpecRun
from .workspace import Workspace

JAVA_OPTIONS = ("-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-Xss16m")
FREQUENT_PROGRESS_OPTION = "-Dtlc2.TLC.progressInterval=2"
"""In seconds. A current TLC also checks liveness on the states so far at this interval, which costs a fifth."""
QUICK_START_OPTIONS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
"""For programs that end within seconds, in which Java's optimising compiler and parallel collector only cost time."""
TOOL_SECONDS = 120
MIN_TOOL_SECONDS = 2
"""Even a shorter time limit lets the translator finish, so that there is a specification to report on."""
MAX_PROBE_LINES = 500_000
MIN_SEARCH_SECONDS = 0.1
MAX_NOTE = 400
MIN_RECHECK_SECONDS = 20
RECHECK_FACTOR = 5
"""A second search, such as one without the VIEW, may take this many times as long as the first."""


class ToolStopped(EnvironmentProblem):
    """The time limit or an interrupt has ended the parser or the translator."""

    exit_code = INCOMPLETE


@dataclass
class Search:
    """The input of one run of TLC: the modules and the configuration.

    With `may_simulate` and `may_count_coverage`, the run follows the user's options for random walks, and for coverage
    with those that are passed on to TLC; without, it ignores them.
    `is_probe` marks a short auxiliary run with one worker and no progress display, whose
    answers are the values that it prints; with `is_long`, it is not short. `options` and `java_options` are further
    arguments of TLC and Java.
    """

    workspace: Workspace
    config: ConfigFile
    checks_deadlock: bool = False
    may_simulate: bool = False
    may_count_coverage: bool = False
    is_probe: bool = False
    java_options: Sequence[str] = ()
    options: Sequence[str] = ()
    is_long: bool = False

    def copy(self) -> Search:
        """Return the same search without coverage, to be edited and run in a folder of its own."""
        return Search(self.workspace.copy(), ConfigFile(self.config.text), self.checks_deadlock, self.may_simulate)

    def with_only(self, keyword: str, name: str) -> Search:
        """Return an exhaustive search of the same behaviours that checks just this INVARIANT or PROPERTY."""
        search = Search(self.workspace.copy(), ConfigFile(self.config.text))
        for other in ("INVARIANT", "PROPERTY", "POSTCONDITION", "_POSSIBLE"):
            search.config.replace(other)
        search.config.replace(keyword, [name])
        return search


class Tools:
    """The tools for one check, which share the time limit. Once `stopped` says why precede ended one, all end."""

    def __init__(self, run: SpecRun, on_progress: OnProgress | None = None) -> None:
        self.run, self.on_progress = run, on_progress
        self.java = find_java(run.jar.path)
        self.stopped: str | None = None
        self.omissions: dict[str, str] = {}
        """For each part of the result that is missing because a further run of TLC failed, the first note on that."""
        self.java_options: Sequence[str] = ()
        """The options of Java with which every further run of TLC avoids a defect."""
        self.explanation_ends = 0.0
        """The value of `seconds` at which the explanation in progress is given up."""
        self._started = time.monotonic()

    @property
    def seconds(self) -> float:
        """The wall-clock time of the whole check so far."""
        return time.monotonic() - self._started

    @property
    def patience(self) -> float:
        """The seconds after which a second search is given up."""
        return max(MIN_RECHECK_SECONDS, RECHECK_FACTOR * self.seconds)

    def note_omission(self, part: str, cause: str) -> None:
        """Record that the result lacks a `part`. A note on that is one line, however many runs have failed."""
        self.omissions.setdefault(part, f"{part}: {cause}"[:MAX_NOTE])

    def count_workers(self, config: ConfigFile) -> int:
        """Return the number of TLC's threads: one if this TLC could miss violations with more."""
        is_at_risk = config.names("PROPERTY") or "-dfid" in self.run.passed.given
        return 1 if is_at_risk and not supports_parallel_liveness(self.run.jar.path) else self.run.workers

    def run_tlc(
        self,
        search: Search,
        patience: float | None = None,
        is_first: bool = False,
        on_checkpoint: Callable[[TlcOutput], None] = lambda output: None,
        on_poll: Callable[[], None] = lambda: None,
    ) -> TlcProcess:
        """Run TLC for the time that is left. Giving up earlier, after `patience` seconds, does not set `stopped`.

        Only the run that `is_first` writes the files that the options and the specification ask for. An
        exception from `on_poll`, which is called several times a second, ends the run.
        Raises EnvironmentProblem for a probe search that would repeat the specification's commands.
        """
        run, workspace, config = self.run, search.workspace, ConfigFile(search.config.text)
        if search.is_probe:
            refuse_commands(workspace)
        if not is_first:
            disable_writers(workspace, config)
        workspace.write()
        (workspace.folder / f"{workspace.root}.cfg").write_text(config.text + "\n", encoding="utf-8")
        folders = [folder.resolve() for folder in workspace.folders]  # they may hold classes that override modules
        options = [*run.passed.always, *search.options]
        if search.may_count_coverage and run.coverage:
            options += COVERAGE_OPTIONS
        if search.may_simulate and run.simulation:
            options += simulation_options(run.simulation)
        options += [*(run.passed.search if search.may_count_coverage else ()), *(run.passed.once if is_first else ())]
        is_long_liveness = search.may_count_coverage and search.config.names("PROPERTY") and not run.simulation
        java_options = [
            *JAVA_OPTIONS,
            *run.start_options,
            *(() if is_long_liveness else [FREQUENT_PROGRESS_OPTION]),
            *run.passed.java,
            *self.java_options,
            *search.java_options,
            f"-DTLA-Library={os.pathsep.join(map(str, folders))}",
        ]
        if search.is_probe and not search.is_long:
            java_options = [*(word for word in java_options if not COLLECTOR.fullmatch(word)), *QUICK_START_OPTIONS]
        workers = 1 if search.is_probe else self.count_workers(search.config)
        command = build_tlc_command(
            self.java, run.jar.path, workspace.folder, str(workspace.folder.absolute() / workspace.root), workers,
            run.memory_limit, dump=False, options=options, checks_deadlock=search.checks_deadlock,
            more_jars=self.list_library_jars(workspace), java_options=java_options,
            checks_liveness=bool(config.names("PROPERTY")),
        )  # fmt: skip
        seconds_left = None if run.time_limit is None else max(run.time_limit - self.seconds, MIN_SEARCH_SECONDS)
        if patience is not None and seconds_left is not None and seconds_left <= patience:
            patience = None
        on_progress = None if search.is_probe else self.on_progress
        process = TlcProcess(patience or seconds_left, on_progress)
        sources = {name: module.code for name, module in workspace.modules.items()}
        process.output.read_source = lambda module: sources.get(module, "")
        process.output.on_checkpoint = on_checkpoint
        process.find_stop = on_poll
        if search.is_probe:
            process.output.max_printed = MAX_PROBE_LINES
            process.find_stop = lambda: self.stopped
        needs_folder = is_first or workspace.mentions(READERS)
        process.run(command, workspace.folder, find_working_folder(workspace) if needs_folder else None)
        if run.time_limit is not None and seconds_left is not None and process.stopped == time_is_up(seconds_left):
            process.stopped = time_is_up(run.time_limit)  # name the user's limit, not what was left of it
        if patience is None or process.stopped != time_is_up(patience):
            self.stopped = self.stopped or process.stopped
        return process

    def probe(self, search: Search) -> Verdict:
        """Return whether the formula of a search holds; "incomplete" if TLC was stopped or could not evaluate it."""
        if self.stopped:
            return Verdict.INCOMPLETE
        process = self.run_tlc(search)
        if process.output.kind in ("invariant", "step", "liveness"):
            return Verdict.VIOLATED
        return Verdict.HOLDS if process.finished else Verdict.INCOMPLETE

    def run_tool(
        self, workspace: Workspace, main_class: str, arguments: Sequence[str], *classes: Path
    ) -> CompletedProcess[str]:
        """Run another program of the jar in the workspace's folder; also from another thread. `classes` are
        further folders for the class path.

        Raises ToolStopped, or EnvironmentProblem if it does not end.
        """
        class_path = os.pathsep.join(map(str, [self.run.jar.path, *self.list_library_jars(workspace), *classes]))
        options = [*JAVA_OPTIONS, *QUICK_START_OPTIONS, *self.run.start_options, f"-Djava.io.tmpdir={workspace.folder}"]
        command = [self.java, *options, "-cp", class_path, main_class, *arguments]
        limit, deadline = self.run.time_limit, self.seconds + TOOL_SECONDS
        with ManagedProcess(
            command,
            cwd=workspace.folder,
            env=os.environ | choose_locale(),
            stdout=PIPE,
            stderr=PIPE,
            encoding="utf-8",
            errors="replace",
        ) as process:
            while self.seconds < deadline:
                with suppress(TimeoutExpired):
                    output, errors = process.communicate(timeout=POLL_SECONDS)
                    return CompletedProcess(command, process.returncode, output, errors)
                if limit is not None and self.seconds > max(limit, MIN_TOOL_SECONDS):
                    self.stopped = self.stopped or time_is_up(limit)
                if self.stopped:
                    raise ToolStopped(self.stopped)
        raise EnvironmentProblem(f"{self.run.spec}: {main_class} did not finish in {TOOL_SECONDS} s")

    def list_library_jars(self, workspace: Workspace) -> list[Path]:
        """Return the user's jars, and those of the CommunityModules that lie beside TLC's."""
        return [*workspace.jars, *self.run.jar.community_jars]
