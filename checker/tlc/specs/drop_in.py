"""`precede tlc --drop-in`: TLC itself, on the user's own files and arguments, and then precede's checks of its answer.

Nothing here changes what TLC does. `TlcCommandLine` only finds the jar, and reads the arguments a second time, to learn
what was checked. `check_answer` does with the answer what `spec_runner` does with that of its own search.
"""

import glob
import operator
import os
import re
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from itertools import accumulate
from pathlib import Path

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.java import Jar, find_java, select_jar, supports_parallel_liveness
from precede.checker.support.portable import cpu_count
from ..common.output import ASSUMPTION_FALSE, LIVENESS_WITH_SYMMETRY, TlcOutput
from ..common.process import EVALUATION_ERRORS, SUCCESS_CODE, TlcProcess
from ..traces.tla_trace import Failure, MessageHints, TlaTrace
from .aliased_states import omit_added_field
from .spec_result import SpecResult
from .spec_runner import run_session
from .spec_session import Session
from .spec_setup import SpecRun
from .spec_tools import Tools
from .tlc_options import JAVA_OPTION, PassedOptions, read_option, translate_option
from .workspace import Workspace

MAIN_CLASS = "tlc2.TLC"
CLASS_PATH_OPTIONS = ("-cp", "-classpath", "--class-path")
VALUED_OPTIONS = (*CLASS_PATH_OPTIONS, "--add-opens", "--add-exports", "--add-modules", "--module-path")
OTHER_OPTION = re.compile(rf"{JAVA_OPTION.pattern}|--.+")
PROGRAM = re.compile(r"(?:\w+\.)+(?!tla$)\w+|-version")
"""What stands in the place of TLC's main class: a class in a package, such as pcal.trans, or Java's own -version."""
VIOLATION_CODE_BY_KIND = {
    "assumption": 10, "postcondition": 10, "deadlock": 11, "invariant": 12, "step": 13, "liveness": 13, "assertion": 14,
}  # fmt: skip
"""TLC's exit codes, from its class tlc2.output.EC."""
PARSED_FILE = re.compile(r"Parsing file (?P<path>.*\.tla)$")


class TlcCommandLine:
    """The `words` that follow `java`, or those that follow `java tlc2.TLC`, among which may be options of Java.

    The jar is `given`, or else the TLC on the class path, or else the usual one. Raises EnvironmentProblem.
    `jar` is None if the words are no run of TLC: they name another program, or a class path that should have TLC and
    does not. Java then gets them as they are.
    """

    def __init__(self, words: Sequence[str], given: str | Path | None = None) -> None:
        self.java_options, named_class, self.arguments = _split_words(words)
        executable = _remove_option(self.java_options, ("-jar",))
        class_path = _remove_option(self.java_options, CLASS_PATH_OPTIONS)
        if class_path is None:
            class_path = os.environ.get("CLASSPATH") or None
        listed = [entry for entry in (class_path or "").split(os.pathsep) if entry]
        entries = [executable] if executable else listed
        self.paths = [Path(path) for entry in entries for path in _expand_wildcard(entry)]
        own = next((path for path in self.paths if Jar(path).has_tlc), None)
        main_class = named_class or MAIN_CLASS
        # Without a main class, a class path may hold only libraries. But an entry that is missing may be TLC's jar.
        is_whole = named_class or not all(any(map(os.path.exists, _expand_wildcard(entry))) for entry in entries)
        if executable is not None:
            jar = select_jar(given or own) if given or own else None
            self._start = ["-jar", str(jar.path) if jar and given else executable]
        elif class_path is not None and not given and (own or is_whole):
            jar = select_jar(own) if own else None
            self._start = ["-cp", class_path, main_class]
        else:
            jar = select_jar(given)
            jars = [*map(str, (jar.path, *jar.community_jars))]
            self._start = ["-cp", os.pathsep.join([*jars, *entries] if given else [*entries, *jars]), main_class]
        self.jar = jar if main_class == MAIN_CLASS else None

    @property
    def command(self) -> list[str]:
        """The command that starts Java. Raises EnvironmentProblem if there is none."""
        return [find_java(self.jar.path if self.jar else None), *self.java_options, *self._start, *self.arguments]

    def describe_run(self, hints: MessageHints, verbose: bool) -> SpecRun:
        """Return what TLC is asked to check. Raises a PrecedeError if precede cannot follow the arguments."""
        assert self.jar is not None
        pending = deque([*filter(JAVA_OPTION.fullmatch, self.java_options), *self.arguments])
        spec = Path()
        passed: list[str] = []  # the options for which precede has none of its own
        settings: dict[str, list[str]] = {}
        libraries = [path for path in self.paths if path.exists() and not Jar(path).has_tlc]
        while pending:
            if not pending[0].startswith("-"):
                spec = Path(f"{pending.popleft().removesuffix('.tla')}.tla")
                continue
            name, *values = read_option(pending, lambda word: os.path.isfile(f"{word.removesuffix('.tla')}.tla"))
            if name.startswith("-DTLA-Library="):
                libraries += [Path(path) for path in name.partition("=")[2].split(os.pathsep) if os.path.isdir(path)]
            elif translate_option(name, *values) is None:
                passed += [name, *values]
            else:
                settings[name] = values
        options = PassedOptions(passed)
        workers = settings.get("-workers", ["1"])[0]
        if spec.parent != Path():  # TLC also looks for modules in the current folder
            libraries.insert(0, Path())
        return SpecRun(
            spec=spec,
            jar=self.jar,
            config=Path(settings["-config"][0]) if "-config" in settings else None,
            deadlock=False if "-deadlock" in settings else None,  # TLC's -deadlock switches the check off
            libraries=libraries,
            workers=int(workers) if workers.isdecimal() else cpu_count(),  # as for "auto"
            simulation=options.find_simulation(),
            passed=options,
            hints=hints,
            verbose=verbose,
        )


def _split_words(words: Sequence[str]) -> tuple[list[str], str | None, list[str]]:
    """Return the options of Java, the main class if one is named, and its arguments."""
    index = words.index(MAIN_CLASS) if MAIN_CLASS in words else _find_main_class(words)
    if index is not None:
        return [*words[:index]], words[index], [*words[index + 1 :]]
    if "-jar" in words[:-1]:
        index = words.index("-jar") + 2
        return [*words[:index]], None, [*words[index:]]
    java, tlc, pending = list[str](), list[str](), deque(words)
    while pending:
        word = pending.popleft()
        if word in CLASS_PATH_OPTIONS and pending:
            java += [word, pending.popleft()]
        else:
            (java if JAVA_OPTION.fullmatch(word) else tlc).append(word)
    return java, None, tlc


def _find_main_class(words: Sequence[str]) -> int | None:
    """Return the index of the first word after Java's options, unless that is an option of TLC or names a module."""
    index = 0
    while index < len(words) and (words[index] in VALUED_OPTIONS or OTHER_OPTION.fullmatch(words[index])):
        index += 2 if words[index] in VALUED_OPTIONS else 1
    return index if index < len(words) and PROGRAM.fullmatch(words[index]) else None


def _remove_option(words: list[str], names: Sequence[str]) -> str | None:
    """Remove the options with these names and their values. Return the last value, which is the one that Java uses."""
    value = None
    index = 0
    while index < len(words) - 1:  # the last word has no value after it
        if words[index] in names:
            value = words[index + 1]
            del words[index : index + 2]
        else:
            index += 1
    return value


def _expand_wildcard(entry: str) -> list[str]:
    """In a class path, `lib/*` stands for the jars in that folder."""
    return sorted(glob.glob(f"{glob.escape(entry[:-1])}*.jar")) if os.path.basename(entry) == "*" else [entry]


def has_answer(process: TlcProcess) -> bool:
    """Return whether TLC got as far as a search or a false assumption. To any earlier error precede adds nothing."""
    output = process.output
    return output.has_begun or output.kind is not None or ASSUMPTION_FALSE in output.codes


def check_answer(run: SpecRun, wait: Callable[[], TlcProcess]) -> SpecResult:
    """Return the result for a running TLC, whose end `wait` awaits. Raises a PrecedeError if there is none."""
    result = run_session(run, partial(_DropInSession, wait))
    process = wait()
    simulation = result.simulation
    if simulation and process.output.seed is not None:
        simulation = simulation._replace(seed=process.output.seed)
    tlc_code = process.exit_status.code or _find_violation_code(result, run.jar)
    return replace(result, simulation=simulation, printed=(), printed_lines=0, tlc_code=tlc_code)


def _find_violation_code(result: SpecResult, jar: Jar) -> int:
    """Return the exit code that TLC has for the violation in a result; 0 if there is none.

    TLC itself ends with 0 after -continue, and if only a second search has found the violation.
    """
    if result.failure is None or result.failure.kind == "error":
        return SUCCESS_CODE
    is_error_for_tlc = result.failure.kind == "assertion" and jar.is_old
    return EVALUATION_ERRORS[0] if is_error_for_tlc else VIOLATION_CODE_BY_KIND[result.failure.kind]


class _DropInSession(Session):
    """A check whose first search is not precede's. It gets ready while that search runs."""

    def __init__(
        self, wait: Callable[[], TlcProcess], tools: Tools, workspace: Workspace, background: Executor
    ) -> None:
        super().__init__(tools, workspace, background)
        self._wait, self.workers = wait, self.run.workers
        self.has_unchecked_states = "-recover" in self.run.passed.given
        self.counterexamples.rejects_true_runs = False  # the exit code is TLC's, and the verdict must match it

    def search_first(self) -> TlcProcess:
        """Wait for the user's search. Raises EnvironmentProblem if it has no answer, or read other modules."""
        self.extend_alias()
        process = self._wait()
        self.tools.stopped = self.tools.stopped or process.stopped
        if not has_answer(process):
            raise EnvironmentProblem("TLC ended before its search")
        _require_same_modules(process.output, self.workspace)
        if self.setup.original.list_expressions():  # TLC has refused all others
            self.doubt = "this TLC keeps the backslash in a string of the configuration (tlaplus/tlaplus#1503)"
        if "-difftrace" in self.run.passed.given:  # each state has only the variables that have changed
            process.output.trace = list(accumulate(process.output.trace, operator.or_))
        return process

    def has_started(self, process: TlcProcess) -> bool:
        """The first search is the user's."""
        return process is not self._wait()

    def find_lack_of_evidence(self, output: TlcOutput) -> str | None:
        """Also doubt a search with the settings that precede's own avoids."""
        has_properties, passed = bool(self.config.names("PROPERTY")), self.run.passed
        if has_properties and self.run.workers > 1 and not supports_parallel_liveness(self.run.jar.path):
            return "with several workers, this TLC can miss violations of liveness; give -workers 1"
        if has_properties and self.config.names("SYMMETRY") and passed.hides_warning(LIVENESS_WITH_SYMMETRY):
            return "with SYMMETRY, TLC can miss violations of liveness"
        return super().find_lack_of_evidence(output)

    def build_trace(self, process: TlcProcess, failure: Failure) -> TlaTrace | None:
        """With an ALIAS, TLC has not printed the variables. Search again for them, and use them if the run is equal."""
        shown = process.output.trace
        if process is self._wait() and shown and self.config.names("ALIAS"):
            process = self.tools.run_tlc(replace(self.search, workspace=self.workspace.copy()), self.tools.patience)
            repeated = list(map(omit_added_field, process.output.trace))
            if repeated != shown:
                self.warnings.append(
                    "there is no explanation: a second search, for what the ALIAS hides, found another run"
                )
                return None
        return super().build_trace(process, failure)

    def list_messages(self, output: TlcOutput, known_errors: int) -> list[str]:
        """Return none of TLC's warnings and errors: it has printed them itself."""
        return []


def _require_same_modules(output: TlcOutput, workspace: Workspace) -> None:
    """Of two modules with one name, TLC may have chosen another one than precede."""
    for parsed in filter(None, map(PARSED_FILE.match, output.free_text)):
        path = Path(parsed["path"])
        module = workspace.modules.get(path.stem)
        if module and path.is_file() and not path.samefile(module.path):
            raise EnvironmentProblem(f"TLC has read {path}, and precede {module.path}")
