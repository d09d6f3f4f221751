"""Runs TLC on any specification: edits its configuration, works around an old TLC, and reads the result."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from precede.checker.support.errors import (
    ConfigurationError,
    EnvironmentProblem,
    ModelError,
    PropertyError,
    SpecificationError,
    UsageError,
)
from precede.checker.support.files import read_text
from precede.checker.support.java import HOW_TO_UPDATE, Jar, find_java, supports_parallel_liveness
from precede.checker.support.progress import Progress, ProgressLine, format_bytes
from . import spec_errors
from .config_file import KEYWORDS, ConfigFile
from .messages import NO_MESSAGES, require_usable_hints
from .output import ASSUMPTION_FALSE, TlcOutput, sum_action_counts
from .process import PARSE_ERROR, OnProgress, TlcProcess, diagnose_incomplete, raise_crash_error
from .result import Simulation
from .runner import COVERAGE_OPTIONS, build_tlc_command, simulation_options
from .spec_result import SpecResult
from .tla_trace import SPAN, Failure, MessageHints, TlaTrace, locate_error, trace_from_output
from .values import NAME
from .workspace import ALGORITHM, MAX_MODULE_BYTES, TRANSLATION, Module, Workspace

JAVA_OPTIONS = ("-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-Dtlc2.TLC.progressInterval=2", "-Xss16m")
COMMUNITY_JARS = ("CommunityModules-deps.jar", "CommunityModules.jar")
NEWER_KEYWORDS = ("POSTCONDITION", "_PERIODIC", "_RL_REWARD", "_POSSIBLE")
PROPERTY_ERROR_CODES = frozenset([2111, 2113, 2146])
NO_INITIAL_STATE_CODES = frozenset([2118, 2256])
LIVENESS_WITH_SYMMETRY = 2279
IRRELEVANT_WARNINGS = (2401, 2776)
CONFIG_VALUE = re.compile(r'(?:[\w\s{},]|"(?:[^"\\\n]|\\.)*")+', re.ASCII)
"""The values that a configuration can hold: numbers from 0, strings, model values, and sets of them."""
EMBEDDED_CONFIG = re.compile(r"^-{4,}\s*CONFIG\s+\w+\s*-{4,}(.*?)^={4}", re.MULTILINE | re.DOTALL)
ASSERT_REPLACEMENT = "PrecedeAssert"
TRANSLATOR_SECONDS = 120
FIRST_LOG_SECONDS = 15
MAX_LOG_INTERVAL = 60


@dataclass(frozen=True, kw_only=True)
class SpecRun:
    """A specification with TLC's settings. `constants` are NAME=VALUE or NAME<-DEFINITION; the others are as in
    `SpecOptions`."""

    spec: Path
    config: Path | None
    constants: Sequence[str]
    invariants: Sequence[str]
    properties: Sequence[str]
    deadlock: bool | None
    libraries: Sequence[Path]
    jar: Jar
    workers: int
    coverage: bool
    simulation: Simulation | None
    time_limit: float | None
    memory_limit: int | None
    hints: MessageHints


def run_specification(run: SpecRun, on_progress: OnProgress | None = None) -> SpecResult:
    """Let TLC check a specification in a temporary folder.

    Raises SpecificationError (syntax, a missing module), ConfigurationError (also for a false assumption about the
    constants), UsageError, or EnvironmentProblem (a missing file, no Java, a TLC that is too old or crashed).
    """
    with tempfile.TemporaryDirectory(prefix="precede-tlc-") as folder:
        return _Session(run, Workspace(run.spec, run.libraries, Path(folder)), on_progress).check()


def show_progress(line: ProgressLine) -> OnProgress:
    """Return a callback that shows TLC's last figures on a terminal, and elsewhere logs them at growing intervals."""
    next_log = FIRST_LOG_SECONDS

    def show(progress: Progress) -> None:
        nonlocal next_log
        figures = [f"{progress.seconds:.0f} s", format_bytes(progress.memory_bytes)]
        figures += [f"{progress.transitions:,} transitions"] if progress.transitions else []
        if progress.states:
            figures += [f"{progress.states:,} states", f"{progress.frontier:,} queued", f"depth {progress.depth + 1}"]
        line.update(text := f"TLC: {', '.join(figures)}")
        if progress.seconds >= next_log and not sys.stderr.isatty():
            next_log += min(next_log, MAX_LOG_INTERVAL)
            line.log(text)

    return show


class _Session:
    """One check, from the preparation of the files to the result."""

    def __init__(self, run: SpecRun, workspace: Workspace, on_progress: OnProgress | None) -> None:
        self.run, self.workspace, self.on_progress = run, workspace, on_progress
        self.java = find_java()
        self.warnings: list[str] = []
        self.outdated: list[str] = []
        self._translate_pluscal()
        self.config_file, text = self._read_config()
        self.original, self.config = ConfigFile(text), ConfigFile(text)
        self._check_config()
        self._apply_overrides()
        self.checks_deadlock = self._take_deadlock_setting()
        self._adapt_to_jar()
        self.has_behaviours = any(self.config.sections(keyword) for keyword in ("SPECIFICATION", "INIT"))
        self.workers = run.workers
        if run.workers > 1 and self.config.names("PROPERTY") and not supports_parallel_liveness(run.jar.path):
            self.workers = 1
            self.warnings.append("one worker was used, since this TLC can miss violations of liveness with more")
        if workspace.missing_proof_libraries:
            names = ", ".join(workspace.missing_proof_libraries)
            self.warnings.append(f"theorems and proofs were skipped, so TLC did without {names} of the proof system")

    def _translate_pluscal(self) -> None:
        """Translate each algorithm that has no translation, and warn of a translation that is out of date."""
        for module in self.workspace.modules.values():
            name = module.path.name
            if module.lacks_translation:
                module.set_translation(self._run_translator(module))
                self.warnings.append(f"{name} has no translation of its PlusCal algorithm; a copy was translated")
            elif ALGORITHM.search(module.text) and TRANSLATION.search(module.text):
                try:
                    self.outdated += [] if module.has_translation_of(self._run_translator(module)) else [name]
                except SpecificationError as error:  # the algorithm may need a newer translator
                    self.warnings.append(f"the translation was checked as it is, and may be out of date: {error}")

    def _run_translator(self, module: Module) -> str:
        """Return the text of a module with a new translation of its algorithm."""
        file = self.workspace.folder / module.path.name
        file.write_text(module.text, encoding="utf-8")
        command = [self.java, *JAVA_OPTIONS, "-cp", str(self.run.jar.path), "pcal.trans", "-nocfg", file.name]
        try:
            done = subprocess.run(
                command, cwd=file.parent, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8",
                errors="replace", timeout=TRANSLATOR_SECONDS, check=False,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise EnvironmentProblem(f"{module.path}: the PlusCal translator did not finish") from None
        if done.returncode:
            cause = " ".join((done.stdout + done.stderr).rpartition("error:")[2].split()).removeprefix("-- ")
            line = re.search(r"line (\d+)", cause)
            raise SpecificationError(f"{module.path}{f':{line[1]}' if line else ''}: PlusCal: {cause[:300]}")
        return read_text(file, "specification", MAX_MODULE_BYTES)

    def _read_config(self) -> tuple[Path | None, str]:
        """Return the configuration file and its text. Without a file, assume the customary names."""
        run, workspace = self.run, self.workspace
        file = run.config or run.spec.with_suffix(".cfg")
        if run.config and not os.path.exists(file):
            others = (run.spec.parent / file, Path(f"{file}.cfg"), run.spec.parent / f"{file}.cfg")
            file = next(filter(os.path.isfile, others), file)
        if file.suffix != ".tla" and (run.config or file.exists()):
            return file, read_text(file, "configuration", MAX_MODULE_BYTES)
        source = workspace.modules[workspace.root].text
        if embedded := EMBEDDED_CONFIG.search(source):
            return run.spec, "\n" * source.count("\n", 0, embedded.start(1)) + embedded[1]
        if run.config:
            raise UsageError(f"--config {run.config}: name a configuration, not a module")
        if workspace.locate_definition("Spec"):
            text = "SPECIFICATION Spec"
        elif workspace.locate_definition("Init") and workspace.locate_definition("Next"):
            text = "INIT Init NEXT Next"
        elif workspace.mentions(r"\bVARIABLES?\b"):
            raise ConfigurationError(f"{file} is missing, and {run.spec} defines no Spec: name a file with --config")
        else:
            return None, ""
        self.warnings.append(f"there is no {file.name}, so {text} was assumed; --config names a configuration")
        return None, text

    def _check_config(self) -> None:
        """Refuse a configuration of which TLC would read only the beginning, and warn of settings without effect."""
        if unreadable := self.config.find_unreadable():
            line, cause = unreadable
            raise ConfigurationError(f"{self.config_file}:{line}: {cause}; TLC would ignore everything after it")
        words = self.config.names("CONSTANT")
        for name, operator, value in zip(words, words[1:], words[2:], strict=False):
            is_setting = operator == "=" and NAME.fullmatch(name) and name != value
            if is_setting and not self.workspace.mentions(rf"\b{name}\b"):
                self.warnings.append(f"the configuration sets {name}, which the specification does not mention")

    def _set_constant(self, setting: str, helper: str) -> None:
        """Apply one --constant. `helper` is a free name for a definition."""
        workspace, option = self.workspace, f"--constant {setting}"
        parts = re.fullmatch(r"\s*(\w+)\s*(=|<-)\s*(\S.*?)\s*", setting, re.DOTALL)
        if parts is None:
            raise UsageError(f"{option}: write NAME=VALUE, such as N=3 or 'Nodes={{a, b}}'")
        name, operator, value = parts.groups()
        constants, extended = workspace.list_constants(), workspace.list_extended()
        if name not in constants and not workspace.locate_definition(name, extended):
            raise UsageError(
                f"{option}: there is no constant {name}; {workspace.root} has {', '.join(constants) or 'none'}"
            )
        # In a configuration every word is a model value, even the name of a definition.
        words = set(re.findall(r'"(?:[^"\\]|\\.)*"|(\w*[A-Za-z]\w*)', value)) - {"", "TRUE", "FALSE"}
        known = {word for word in words - {name} if word in constants or workspace.locate_definition(word, extended)}
        is_expression = value in known or (known and known == words <= set(constants)) or not _is_config_value(value)
        if operator == "=" and is_expression:
            workspace.define(f"{helper} == {value}", option)
            operator, value = "<-", helper
        elif operator == "=":
            self.warnings += [f"{option}: {word} is taken as a model value" for word in sorted(known - set(constants))]
            if name not in constants:  # TLC would silently skip a name that is defined only in a LET
                workspace.define(f"{helper} == {name}", option)
        self.config.assign(name, f"{operator} {value}")

    def _apply_overrides(self) -> None:
        config, workspace = self.config, self.workspace
        if workspace.mentions(r"\bCONSTANTS?\s+defaultInitValue\b") and not config.find_line("defaultInitValue"):
            config.assign("defaultInitValue", "= defaultInitValue")
        for number, setting in enumerate(self.run.constants):
            self._set_constant(setting, f"PrecedeConstant{number}")
        for keyword, formulas in (("INVARIANT", self.run.invariants), ("PROPERTY", self.run.properties)):
            if formulas:
                config.replace(keyword, [self._name_formula(keyword, text, n) for n, text in enumerate(formulas, 1)])
        variables = self.run.hints.variable or NO_MESSAGES
        for name in () if variables == NO_MESSAGES else variables.split(","):
            if not workspace.mentions(rf"\b{re.escape(name.strip().partition('.')[0])}\b"):
                raise UsageError(f"--messages {variables}: {workspace.root} has no variable {name}")

    def _name_formula(self, keyword: str, formula: str, number: int) -> str:
        """Return the name of a formula that an option gives, defining one if the option is an expression."""
        option = f"--{keyword.lower()} {formula}"
        if not NAME.fullmatch(formula) or formula in ("TRUE", "FALSE"):
            name = f"{keyword.title()}Option{number}"
            self.workspace.define(f"{name} == {formula}", option)
            self.warnings.append(f"{name} is {formula}")
            return name
        if not self.workspace.locate_definition(formula) and not self.workspace.jars:
            raise UsageError(f"{option}: {self.workspace.root} has no definition of that name")
        return formula

    def _take_deadlock_setting(self) -> bool:
        """Remove CHECK_DEADLOCK, for which every TLC has a flag, and return whether to check for deadlock."""
        checks = True
        for section in self.config.sections("CHECK_DEADLOCK"):
            words = [token[0] for token in section.tokens]
            if words not in (["TRUE"], ["FALSE"]):
                line = self.config.line_of(section.start)
                raise ConfigurationError(f"{self.config_file}:{line}: CHECK_DEADLOCK takes just TRUE or FALSE")
            checks = words == ["TRUE"]
        self.config.replace("CHECK_DEADLOCK")
        return checks if self.run.deadlock is None else self.run.deadlock

    def _adapt_to_jar(self) -> None:
        jar, config = self.run.jar, self.config
        for keyword in NEWER_KEYWORDS:
            if (sections := config.sections(keyword)) and not jar.knows_keyword(keyword):
                place = f"{self.config_file}:{config.line_of(sections[0].start)}"
                raise EnvironmentProblem(f"{place}: {keyword} needs a newer TLC than {jar.version}; {HOW_TO_UPDATE}")
        if config.sections("ALIAS") and not jar.knows_keyword("ALIAS"):
            config.replace("ALIAS")
            self.warnings.append("ALIAS needs a newer TLC, so a counterexample shows the variables themselves")

    def _execute(self, time_limit: float | None, coverage: bool) -> TlcProcess:
        run, workspace = self.run, self.workspace
        workspace.write()
        (workspace.folder / f"{workspace.root}.cfg").write_text(self.config.text + "\n", encoding="utf-8")
        folders = [folder.resolve() for folder in workspace.folders]  # they may hold classes that override modules
        community = [jar for name in COMMUNITY_JARS if (jar := run.jar.path.with_name(name)).is_file()]
        options = [
            *(COVERAGE_OPTIONS if coverage else ()),
            *(simulation_options(run.simulation) if run.simulation else ()),
        ]
        command = build_tlc_command(
            self.java, run.jar.path, workspace.folder, workspace.root, self.workers, run.memory_limit, False, options,
            checks_deadlock=self.checks_deadlock, more_jars=[*workspace.jars, *community],
            java_options=[*JAVA_OPTIONS, f"-DTLA-Library={os.pathsep.join(map(str, folders))}"],
        )  # fmt: skip
        process = TlcProcess(time_limit, self.on_progress)
        sources = {name: module.code for name, module in workspace.modules.items()}
        process.output.read_source = lambda module: sources.get(module, "")
        process.run(command, workspace.folder)
        return process

    def check(self) -> SpecResult:
        """Run TLC, and return its result."""
        run, config = self.run, self.config
        process = self._execute(run.time_limit, run.coverage)
        output = process.output
        failure = self._find_failure(process)
        stopped = None if failure else self._find_stop_reason(process)
        invariants, properties = config.names("INVARIANT"), config.names("PROPERTY")
        trace = self._build_trace(process, failure) if failure else None
        ignored = (*IRRELEVANT_WARNINGS, *NO_INITIAL_STATE_CODES)
        for code, text in output.warnings.items():
            self.warnings += [] if code in ignored else [spec_errors.clean_error(text, self.workspace)]
        for name in self.outdated:
            self.warnings.append(
                f"the translation in {name} differs from its PlusCal algorithm: translate it again; or, if it was "
                "edited by hand, remove the line BEGIN TRANSLATION"
            )
        for keyword in () if failure else ("VIEW", "SYMMETRY"):
            for name in config.names(keyword):
                self.warnings.append(f"{keyword} {name} merges states; TLC does not check that this hides nothing")
        if failure and failure.kind == "deadlock":
            self.warnings.append("if runs are meant to end, give --no-deadlock, or write CHECK_DEADLOCK FALSE")
        if run.jar.is_old:
            self.warnings.append(f"this TLC is from {run.jar.built} and has known wrong answers; {HOW_TO_UPDATE}")
        counts = sum_action_counts(output.coverage, counts_states=not run.simulation, counts_steps=True)
        return SpecResult(
            spec=run.spec,
            config=self.config_file,
            jar=run.jar.path,
            version=run.jar.version,
            workers=self.workers,
            invariants=invariants,
            properties=properties,
            constraints=config.names("CONSTRAINT") + config.names("ACTION_CONSTRAINT"),
            checks_deadlock=self.checks_deadlock,
            has_behaviours=self.has_behaviours,
            simulation=run.simulation,
            failure=trace.failure if trace else failure,
            stopped=stopped,
            trace=trace,
            distinct_states=output.distinct,
            generated_states=output.generated,
            initial_states=output.initial_states,
            depth=output.depth,
            queue=output.queue,
            coverage=counts if run.coverage else None,
            printed=tuple(output.printed),
            printed_lines=output.printed_lines,
            warnings=tuple(self.warnings),
            seconds=process.seconds,
            error_code=(PropertyError if output.codes & PROPERTY_ERROR_CODES else ModelError).exit_code,
        )

    def _find_failure(self, process: TlcProcess) -> Failure | None:
        """Return the violation or evaluation error, or None. Raise the errors that precede the search."""
        output, workspace = process.output, self.workspace
        if process.exit_status.code == PARSE_ERROR:
            raise SpecificationError(spec_errors.explain_parse_error(output.free_text, workspace, self.run.jar))
        if output.kind is not None:
            name = output.violated or ""
            if output.kind in ("liveness", "step") and (not name or SPAN.search(name)):
                properties = self.config.names("PROPERTY")
                name = properties[0] if len(properties) == 1 else spec_errors.replace_spans(name, workspace)
            return Failure(output.kind, name, self._locate_assertion(output) if output.kind == "assertion" else "")
        if process.stopped or output.out_of_memory or not output.errors or output.codes & NO_INITIAL_STATE_CODES:
            return None
        if output.version is None:
            raise_crash_error(process)
        if output.codes & spec_errors.CONFIGURATION_CODES:
            message = spec_errors.explain_configuration_error(output, self.config_file, self.original, workspace)
            raise ConfigurationError(message)
        message, place = spec_errors.explain_evaluation_error(output, workspace, self.run.jar)
        if ASSUMPTION_FALSE not in output.codes:
            return Failure("error", message, place)
        if self.has_behaviours:
            raise ConfigurationError(f"{place}: this assumption is false for the given constants")
        return Failure("assumption", "", place)

    def _locate_assertion(self, output: TlcOutput) -> str:
        """Return the place of the failed assertion; for PlusCal that of the algorithm, which the message gives."""
        workspace = self.workspace
        place = locate_error(output, workspace.locate, workspace.modules.__contains__)
        line = re.search(r"Failure of assertion at line (\d+)", output.violated or "")
        return f"{re.sub(r':[0-9]+[^:]*$', '', place)}:{line[1]}" if line and place else place

    def _find_stop_reason(self, process: TlcProcess) -> str | None:
        """Return why a run without a failure proves nothing; None if it is complete."""
        output, simulation = process.output, self.run.simulation
        if output.codes & NO_INITIAL_STATE_CODES or (process.finished and self.has_behaviours and output.distinct == 0):
            return "nothing was checked, since there is no initial state"
        if process.finished and simulation:
            return f"all {simulation.walks:,} random walks are taken: evidence, not proof"
        if process.finished and LIVENESS_WITH_SYMMETRY in output.warnings:
            return "with SYMMETRY, TLC can miss violations of liveness"
        if process.finished:
            return "TLC checked a translation that differs from the PlusCal algorithm" if self.outdated else None
        if not process.stopped and process.exit_status.code == 0 and output.queue:
            return "the specification stopped TLC before all states were explored"
        return diagnose_incomplete(process)

    def _build_trace(self, process: TlcProcess, failure: Failure) -> TlaTrace | None:
        output = process.output
        if failure.kind == "assertion" and not output.trace and output.initial_states and not process.stopped:
            output = self._repeat_for_assertion(process) or output
        is_cut_off = output.unreadable or (process.stopped and not output.has_totals)
        if is_cut_off:
            self.warnings.append(f"the counterexample is missing: {output.unreadable or process.stopped}"[:300])
        if is_cut_off or not output.trace:
            return None
        trace = trace_from_output(output, self.workspace.root, failure, self._locate_briefly)
        hinted = replace(trace, hints=self.run.hints)
        try:
            require_usable_hints(hinted)
        except UsageError as error:  # the result of a long run must not get lost
            self.warnings.append(str(error))
            return trace
        return hinted

    def _locate_briefly(self, module: str, line: int) -> str:
        place = self.workspace.locate(module, line).partition(" (in the translation")
        return "" if place[1] else os.path.basename(place[0])

    def _repeat_for_assertion(self, first: TlcProcess) -> TlcOutput | None:
        """Run again with Assert replaced by an ordinary evaluation error, for which an old TLC prints the states."""
        self.workspace.define(f"{ASSERT_REPLACEMENT}(condition_, message_) == CASE condition_ -> TRUE", "Assert")
        self.config.assign("Assert", f"<- [TLC] {ASSERT_REPLACEMENT}")
        limit = self.run.time_limit
        second = self._execute(None if limit is None else max(limit - first.seconds, 0.1), coverage=False)
        first.seconds += second.seconds
        is_same = first.output.call_stack.strip() in second.output.call_stack
        return second.output if second.output.has_totals and is_same else None


def _is_config_value(text: str) -> bool:
    """Return whether a configuration file can hold this value as it is."""
    if not CONFIG_VALUE.fullmatch(text):
        return False
    shape = re.sub(r'"(?:[^"\\]|\\.)*"|\w+', lambda word: "?" if word[0] in KEYWORDS else "v", text)
    shape, count = "".join(shape.split()), 1
    while count:
        shape, count = re.subn(r"\{(?:v(?:,v)*)?\}", "v", shape)
    return shape == "v"
