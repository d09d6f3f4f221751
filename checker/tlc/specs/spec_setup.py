"""Builds the configuration for a user's specification from its .cfg file, the options, and what the TLC supports.

Options such as --constant and --invariant override the user's file. A configuration can hold only names and simple
values, so an expression in an option or in the file becomes a new definition in the workspace.
"""

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from precede.checker.support.errors import ConfigurationError, EnvironmentProblem, UsageError
from precede.checker.support.java import HOW_TO_UPDATE, Jar
from ..common.config_file import KEYWORDS, PLAIN_VALUE, ConfigFile, blank_spans
from ..common.process import Simulation
from ..common.values import NAME
from ..traces.messages import NO_MESSAGES
from ..traces.tla_trace import NO_HINTS, MessageHints
from .tlc_options import PassedOptions
from .workspace import Module, Workspace, read_tla_file

NEWER_KEYWORDS = ("POSTCONDITION", "_PERIODIC", "_RL_REWARD", "_POSSIBLE")
NEVER_OUTSIDE = "PrecedeNeverOutside"
NUMERIC_VALUE = re.compile(r"[-+*\d\s.,{}()<>]+")
DEFINITION = re.compile(r"^(\w+)\s*==(.*(?:\n[ \t].*)*)", re.MULTILINE)
"""A definition without parameters, with its indented lines."""
INIT_AND_NEXT = re.compile(r"[\s/\\]*Init\s*/\\\s*\[\]\s*\[\s*Next\s*\]_")
ANY_SPECIFICATION = re.compile(r"[\s/\\]*\w.*?/\\\s*\[\]\s*\[", re.DOTALL)
EMBEDDED_CONFIG = re.compile(r"^-{4,}\s*CONFIG\s+\w+\s*-{4,}(.*?)^={4}", re.MULTILINE | re.DOTALL)


@dataclass(frozen=True, kw_only=True)
class SpecRun:
    """What the user has asked to check: the module `spec`, with the TLC in `jar` and the configuration file `config`.

    `constants` are NAME=VALUE or NAME<-DEFINITION. `invariants` and `properties` are names or expressions, and replace
    those of the configuration. `deadlock` is None to leave that check to the configuration. `libraries` are folders or
    jars with further modules. `time_limit` is in seconds and `memory_limit` in bytes. `hints` say which variable holds
    the messages, for the diagram of a counterexample.
    """

    spec: Path
    jar: Jar
    config: Path | None = None
    constants: Sequence[str] = ()
    invariants: Sequence[str] = ()
    properties: Sequence[str] = ()
    deadlock: bool | None = None
    libraries: Sequence[Path] = ()
    workers: int = 1
    coverage: bool = False
    simulation: Simulation | None = None
    time_limit: float | None = None
    memory_limit: int | None = None
    hints: MessageHints = NO_HINTS
    passed: PassedOptions = field(default_factory=PassedOptions)
    """Options of TLC and of Java."""
    start_options: Sequence[str] = ()
    """Options of Java that only let the programs of the jar start sooner."""
    verbose: bool = False
    question: str | None = None
    """A state predicate of --possible. Its negation is then the only formula that is checked."""


class SpecSetup:
    """The configuration that TLC gets. Options that are expressions become definitions in the `workspace`.

    `original` is the text of `config_file`, and `config` has the changes. Raises ConfigurationError, UsageError, or
    EnvironmentProblem for a keyword that the TLC does not know.
    """

    def __init__(self, run: SpecRun, workspace: Workspace) -> None:
        self.run, self.workspace = run, workspace
        self.warnings: list[str] = []
        self._expressions: dict[str, str] = {}
        """For each name made up for an expression of --invariant or --property, that expression."""
        self.config_file, text = self._read_config()
        self.original, self.config = ConfigFile(text), ConfigFile(text)
        self._check_config()
        self._apply_overrides()
        self._check_message_variables()
        self.checks_deadlock = self._take_deadlock_setting()
        self._adapt_to_jar()

    def restore_expressions(self, text: str) -> str:
        """Replace the names that the expressions of --invariant and --property got by those expressions."""
        if not any(name in text for name in self._expressions):
            return text  # it may be a `Stopped`, which is more than its text
        return re.sub(r"\w+", lambda word: self._expressions.get(word[0], word[0]), text)

    def _read_config(self) -> tuple[Path | None, str]:
        """Return the configuration file and its text. Without a file, assume the customary names."""
        run, workspace = self.run, self.workspace
        file = run.config or run.spec.with_suffix(".cfg")
        if run.config and (not os.path.exists(file) or os.path.isdir(file)):
            others = (run.spec.parent / file, Path(f"{file}.cfg"), run.spec.parent / f"{file}.cfg")
            file = next(filter(os.path.isfile, others), file)
        if file.suffix != ".tla" and (run.config or file.exists()):
            return file, read_tla_file(file, "configuration")
        source = workspace.modules[workspace.root].text
        if embedded := EMBEDDED_CONFIG.search(source):
            return run.spec, "\n" * source.count("\n", 0, embedded.start(1)) + embedded[1]
        if run.config:
            raise UsageError(f"--config {run.config}: name a configuration, not a module")
        has_actions = workspace.locate_definition("Init") and workspace.locate_definition("Next")
        formulas = self._list_definitions(INIT_AND_NEXT if has_actions else ANY_SPECIFICATION)
        if workspace.locate_definition("Spec", workspace.list_extended() if formulas else ()):
            text = "SPECIFICATION Spec"
        elif formulas:
            text = f"SPECIFICATION {formulas[0]}"
        elif has_actions:
            text = "INIT Init NEXT Next"
        elif workspace.mentions(r"\bVARIABLES?\b"):
            raise ConfigurationError(f"{file} is missing, and {run.spec} defines no Spec: name a file with --config")
        else:
            return None, ""
        self.warnings.append(f"there is no {file.name}, so {text} was assumed; --config names a configuration")
        return None, text

    def _list_definitions(self, beginning: re.Pattern[str]) -> list[str]:
        """Return the names of the definitions that begin so, except the properties to check."""
        code = "\n".join(map(self.workspace.read_source, self.workspace.list_extended()))
        names = [name for name, body in DEFINITION.findall(code) if beginning.match(body)]
        return [name for name in names if name not in self.run.properties]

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
            listed = ", ".join(constants) or "none"
            raise UsageError(f"{option}: there is no constant {name}; {workspace.root} has {listed}")
        # In a configuration every word is a model value, even the name of a definition.
        words = set(re.findall(r'"(?:[^"\\]|\\.)*"|(\w*[A-Za-z]\w*)', value)) - {"", "TRUE", "FALSE"}
        known = {word for word in words - {name} if word in constants or workspace.locate_definition(word, extended)}
        names_only_constants = bool(known) and known == words and words <= set(constants)
        is_expression = value in known or names_only_constants or not _is_config_value(value)
        if operator == "=" and is_expression:
            self._define_value(helper, value, option)
            operator, value = "<-", helper
        elif operator == "=":
            self.warnings += [f"{option}: {word} is taken as a model value" for word in sorted(known - set(constants))]
            if name not in constants:  # TLC would silently skip a name that is defined only in a LET
                workspace.define(f"{helper} == {name}", option)
        self.config.assign(name, f"{operator} {value}")

    def _define_value(self, name: str, value: str, origin: str) -> None:
        """Define `name` as the value. Errors are reported at `origin`."""
        if NUMERIC_VALUE.fullmatch(value):  # the user's module need not extend Integers, so it gets one of its own
            text = f"---- MODULE {name}Module ----\nEXTENDS Integers\nValue == {' '.join(value.split())}\n====\n"
            self.workspace.modules[f"{name}Module"] = Module(Path(origin), text, added={3: origin})  # Value's line
            self.workspace.define(f"{name}Instance == INSTANCE {name}Module", origin)
            value = f"{name}Instance!Value"
        self.workspace.define(f"{name} == {value}", origin)

    def _move_expressions(self) -> None:
        """Replace each expression in the configuration by a definition, unless --constant sets that name."""
        config, settings = self.config, self.config.list_expressions()
        config.text = blank_spans(config.text, [(setting.start, setting.end) for setting in settings])
        overridden = {re.split("=|<-", option)[0].strip() for option in self.run.constants}
        for number, (name, value, start, _) in enumerate(settings):
            if name not in overridden:
                self._define_value(f"PrecedeSetting{number}", value, f"{self.config_file}:{config.line_of(start)}")
                config.assign(name, f"<- PrecedeSetting{number}")

    def _apply_overrides(self) -> None:
        config, workspace = self.config, self.workspace
        self._move_expressions()
        if workspace.mentions(r"\bCONSTANTS?\s+defaultInitValue\b") and not config.find_line("defaultInitValue"):
            config.assign("defaultInitValue", "= defaultInitValue")
        for number, setting in enumerate(self.run.constants):
            self._set_constant(setting, f"PrecedeConstant{number}")
        if question := self.run.question:
            for keyword in ("PROPERTY", "POSTCONDITION", "_POSSIBLE"):
                config.replace(keyword)
            workspace.define(f"PrecedeNever == ~({question})", f"--possible {question}")
            self._expressions["PrecedeNever"] = f"~({question})"
            config.replace("INVARIANT", [*self._define_outside(question), "PrecedeNever"])
            return
        for keyword, formulas in (("INVARIANT", self.run.invariants), ("PROPERTY", self.run.properties)):
            if formulas:
                config.replace(keyword, [self._name_formula(keyword, text, n) for n, text in enumerate(formulas, 1)])
        for text in self.run.passed.invariants:
            known = config.names("INVARIANT")
            config.replace("INVARIANT", [*known, self._name_formula("INVARIANT", text, len(known) + 1)])

    def _define_outside(self, question: str) -> list[str]:
        """Return the name of an invariant that fails where the question is true outside the state constraints.

        There is none without a constraint, or if TLCGet may give that another value in an invariant.
        """
        constraints = self.config.names("CONSTRAINT")
        if not constraints or self.workspace.mentions(r"\bTLCGet\b"):
            return []
        inside = " /\\ ".join(constraints)
        self.workspace.define(f"{NEVER_OUTSIDE} == ~(({question}) /\\ ~({inside}))", f"--possible {question}")
        return [NEVER_OUTSIDE]

    def _check_message_variables(self) -> None:
        variables = self.run.hints.variable
        if not variables or variables == NO_MESSAGES:
            return
        for name in variables.split(","):
            if not self.workspace.mentions(rf"\b{re.escape(name.strip().partition('.')[0])}\b"):
                raise UsageError(f"--messages {variables}: {self.workspace.root} has no variable {name}")

    def _name_formula(self, keyword: str, formula: str, number: int) -> str:
        """Return the name of a formula that an option gives, defining one if the option is an expression."""
        option = f"--{keyword.lower()} {formula}"
        if not NAME.fullmatch(formula) or formula in ("TRUE", "FALSE"):
            name = f"{keyword.title()}Option{number}"
            self.workspace.define(f"{name} == {formula}", option)
            self._expressions[name] = " ".join(formula.split())
            return name
        if not self.workspace.locate_definition(formula) and not self.workspace.jars:
            raise UsageError(f"{option}: {self.workspace.root} has no definition of that name")
        return formula

    def _take_deadlock_setting(self) -> bool:
        """Remove CHECK_DEADLOCK, for which every TLC has a flag, and return whether to check for deadlock."""
        checks = True
        for section in self.config.sections("CHECK_DEADLOCK"):
            if section.words not in (["TRUE"], ["FALSE"]):
                line = self.config.line_of(section.start)
                raise ConfigurationError(f"{self.config_file}:{line}: CHECK_DEADLOCK takes just TRUE or FALSE")
            checks = section.words == ["TRUE"]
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


def _is_config_value(text: str) -> bool:
    """Return whether a configuration file can hold this value as it is."""
    if not PLAIN_VALUE.fullmatch(text):
        return False
    # Write v for each simple value, and then for each set of values, from the inside out. One v must remain.
    shape = re.sub(r'"(?:[^"\\]|\\.)*"|\w+', lambda word: "?" if word[0] in KEYWORDS else "v", text)
    shape, count = "".join(shape.split()), 1
    while count:
        shape, count = re.subn(r"\{(?:v(?:,v)*)?\}", "v", shape)
    return shape == "v"
