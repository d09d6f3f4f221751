"""Turns TLC's complaints about a user's specification into one line that begins with the file and the line.

TLC and its parser SANY report a mistake in many lines, and in terms of the temporary copy that they were given. Each
`explain_` function picks out the first error of one kind, lets the `workspace` map its place back to the user's files,
and adds a remedy where one is known. A location (`place`) is file:line, or for a line that precede added, the option
behind it.
"""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from itertools import groupby, islice, zip_longest
from pathlib import Path

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.java import HOW_TO_UPDATE, INSTALL_COMMAND, Jar
from precede.checker.support.shell import format_command
from ..common.config_file import ConfigFile
from ..common.output import TlcOutput
from ..common.process import PARSE_ERROR, TlcProcess
from ..common.values import NAME
from ..traces.tla_trace import SPAN, STACK_ENTRY, locate_error
from .syntax_tree import SyntaxTree
from .workspace import Workspace

NEWER_MODULES = ("TLCExt", "Json")
COMMUNITY_MODULES = re.compile(
    "BagsExt|Bitwise|CSV|Combinatorics|DifferentialEquations|DyadicRationals|FiniteSetsExt|Folds|Functions|GraphViz|"
    "Graphs|HTML|IOUtils|Quorum|Relation|SVG|SequencesExt|ShiViz|Statistics|UndirectedGraphs|VectorClocks"
)
NEWER_FEATURES = re.compile(r'TLCGet\("?(?:config|spec|stats|revision|action|generated|all|-1)\b[^)]*\)|TLCSet\("\w+"')
"""Uses of TLCGet and TLCSet that the TLC of January 2020 does not know."""
CONFIGURATION_CODES = frozenset([*range(2222, 2244), 2245, *range(2272, 2275), 2281, *range(5001, 5007)])
"""The codes of TLC's messages about a mistake in the configuration."""
INCOMPLETE_SUCCESSOR = 2109
"""TLC's code for an action that gives some variable no next value."""
MISSING_MODULE = re.compile(r"Cannot find source file for module (\w+)")
UNKNOWN_SYMBOL = re.compile(rf"{SPAN.pattern}\s+(?:Unknown operator: `|Could not find .* symbol ')(?P<name>\S+)'")
PARSED_FILE = re.compile(r"Parsing file (?:.*[/\\])?(\w+)\.tla")
POSITION = re.compile(r"\bline (\d{1,9}), col(?:umn)? \d+")
BOILERPLATE = re.compile(
    r"TLC threw an unexpected exception\..*?The exception was a \S+ :? ?"
    r"|Attempted to apply the operator overridden by the Java method .*?but it produced the following error: "
    r"|TLC found an error in the configuration file at line \d+ "
    r"|\b(?:\w+\.)+(?:\w+\$)?(?:TLCRuntime|Eval|Runtime)Exception: "
)
UNPRINTABLE_STATE = "TLC was unable to fingerprint"
CONSEQUENCE = re.compile(rf"{UNPRINTABLE_STATE}|Failed to recover the \w+ state|This is probably a TLC bug")
"""What TLC goes on to report after an error in a value that it evaluates only when it stores the state."""
LINKAGE_ERROR = re.compile(r"java\.lang\.(?:NoClassDefFound|NoSuchMethod|NoSuchField|IncompatibleClassChange)Error")
"""What Java says if a library was compiled for another version of TLC."""
SYNTAX_ERROR = "***Parse Error***"
CHANGED_PRECEDENCE = re.compile(r"Precedence conflict between ops (SUBSET|UNION) [^\\]* and \\(?!X|times)")
"""What TLC says since November 2026 if one of these stands before an operand of a union or a difference."""
ACTION_IN_TEMPORAL = "has both temporal formula and action as arguments"
UNARY_MINUS = "-."  # as SANY names it
UNHANDLED_FORMULA = "cannot handle the temporal formula"
MAX_MESSAGE = 1000
MAX_MESSAGES = 10
MAX_CALLS = 20
MAX_FOLDERS = 2000
"""The most folders below a specification, and again beside it, in which a missing module is looked for."""


def explain_failed_run(process: TlcProcess, workspace: Workspace) -> str:
    """Return why a further run of TLC has not reached its end."""
    output = process.output
    if process.stopped:
        return f"a further run of TLC was stopped ({process.stopped})"
    if process.exit_status.code == PARSE_ERROR:
        return "TLC could not parse precede's copy of the modules"
    if not output.errors and output.kind != "assertion":
        return f"a further run of TLC ended with the exit code {process.exit_status.code}"
    error = clean_error(output.errors[0], workspace) if output.kind is None else "an assertion is false"
    return f"a further run of TLC failed ({error.removesuffix('.')})"


def explain_parse_error(lines: Sequence[str], workspace: Workspace, jar: Jar, *, has_libraries: bool = True) -> str:
    """Return the first error in the output of the parser SANY. `has_libraries` says that --library can be given."""
    text = "\n".join(lines)
    if missing := MISSING_MODULE.search(text):
        name = missing[1]
        advice = (
            _advise_on_module(name, workspace, jar) if has_libraries else f"put {name}.tla beside the specification"
        )
        return f"{_locate_import(name, workspace)}: the module {name} is missing; {advice}"
    before, is_syntax, after = text.replace("Lexical error", f"{SYNTAX_ERROR}\nLexical error").partition(SYNTAX_ERROR)
    if is_syntax:
        module = (PARSED_FILE.findall(before) or [workspace.root])[-1]
        return _explain_syntax_error(after.replace(SYNTAX_ERROR, ""), module, workspace, jar)
    # No syntax error: SANY lists the semantic errors, each after its place. Take the first.
    errors = re.split(r"\*\*\* (?:Errors|Abort messages): \d+", text, maxsplit=1)[-1]
    span = SPAN.search(errors)
    if span is None:
        first_lines = errors.split("\n")[:6]
        cause = " ".join(line for line in first_lines if not line.startswith(("Parsing", "Unknown location")))
        return f"{workspace.locate(workspace.root)}: {_shorten(cause) or 'TLC cannot parse it'}"
    (place, first), *others = _list_parser_messages(errors, workspace) or [(workspace.locate(span["module"]), "")]
    if causes := _explain_constant_value(errors, place, workspace):
        return f"{place}: {'; '.join(causes)}"
    message = f"{place}: {first}"
    if ACTION_IN_TEMPORAL in first:
        message += _advise_on_primed_start(span, workspace)
    if workspace.missing_proof_libraries and "Unknown operator" in first:
        libraries = ", ".join(workspace.missing_proof_libraries)
        message += f" It may come from {libraries}, which is missing: name the library of TLAPS with --library."
    further = [f"Also {where}: {what}" for where, what in dict.fromkeys(others) if (where, what) != (place, first)]
    return " ".join([message, *limit_messages(further, "errors")])


def _advise_on_primed_start(span: re.Match[str], workspace: Workspace) -> str:
    r"""Return the cause if the formula at `span` is like `Init /\ [][Next]_vars`, and Init has a prime; else ""."""
    code = workspace.read_source(span["module"]).expandtabs()
    formula = "\n".join(code.split("\n")[int(span["line"]) - 1 :])[int(span["column"]) - 1 :]
    start = re.match(r"(?:/\\\s*)?(\w+)\s*/\\\s*\[\]", formula)
    if start is None:
        return ""
    for module in workspace.modules:
        code = workspace.read_source(module)
        if prime := re.search(rf"^\s*{start[1]}\s*==(?:(?!^\S).)*?(\w+)'", code, re.MULTILINE | re.DOTALL):
            place = workspace.locate(module, code.count("\n", 0, prime.end()) + 1)
            return f" {start[1]} has a primed variable at {place}: write {prime[1]} in place of {prime[1]}'."
    return ""


def list_parser_warnings(lines: Sequence[str], workspace: Workspace) -> list[str]:
    """Return the warnings in the output of SANY about the user's modules, each after its place."""
    sections = re.split(r"\*\*\* Warnings: \d+", "\n".join(lines))[1:]
    found = (message for section in sections for message in _list_parser_messages(section, workspace))
    # A rewriting inside another declares the same name of ours again.
    return list(dict.fromkeys(f"{place}: {text}" for place, text in found if not re.search(r"symbol '?Precede", text)))


def _list_parser_messages(section: str, workspace: Workspace) -> list[tuple[str, str]]:
    """Return the place and the text of each message under one heading of SANY. A line with only a span begins one."""
    section = re.split(r"\n(?:\*\*\* |Semantic processing|Linting of|Semantic errors)", section)[0]
    spans = list(re.finditer(rf"^{SPAN.pattern}$", section, re.MULTILINE)) or list(SPAN.finditer(section))[:1]
    texts = (section[span.end() : later and later.start()] for span, later in zip_longest(spans, spans[1:]))
    return [
        (workspace.locate(span["module"], int(span["line"])), clean_error(text, workspace))
        for span, text in zip(spans, texts, strict=True)
    ]


def limit_messages(messages: Sequence[str], noun: str) -> list[str]:
    """Return the first `MAX_MESSAGES`, and a sentence with the number of the others."""
    rest = len(messages) - MAX_MESSAGES
    return [*messages[:MAX_MESSAGES], *([f"There are {rest:,} more {noun}."] if rest > 0 else [])]


def _explain_constant_value(errors: str, place: str, workspace: Workspace) -> list[str]:
    """Return remedies for unknown names in a constant's value, such as `{a, -1}`; none if `place` is anything else.

    A configuration cannot hold such an expression, so precede has added it to the root module as a definition.
    """
    is_added = place in workspace.modules[workspace.root].added.values()
    if not is_added or place.startswith(("--inv", "--prop")):
        return []
    found = UNKNOWN_SYMBOL.finditer(errors)
    names = [one["name"] for one in found if workspace.locate(one["module"], int(one["line"])) == place]
    causes = [
        f"{name} is not defined, and cannot be a model value in an expression, such as a set with a negative number: "
        f"declare CONSTANT {name}, and set {name} = {name}"
        for name in names
        if NAME.fullmatch(name) and not re.match(rf"--constant\s+{name}\b", place)  # that one is defined only in a LET
    ]
    return causes[:1] + ([f"for the minus sign, {workspace.root} must extend Integers"] if UNARY_MINUS in names else [])


def _explain_syntax_error(text: str, module: str, workspace: Workspace, jar: Jar) -> str:
    cause, _, stack = re.split("Fatal errors", text)[0].partition("Residual stack trace follows:")
    position, opened = POSITION.search(cause) or POSITION.search(stack), POSITION.search(stack)
    line = int(position[1]) if position else None
    message = f"{workspace.locate(module, line)}: syntax error: {_shorten(cause)}"
    if opened and int(opened[1]) != line:
        message += f"; the unfinished part begins at {workspace.locate(module, int(opened[1]))}"
    if prefix := CHANGED_PRECEDENCE.search(cause):
        remedy = f"put {prefix[1]} and its operand in parentheses, which an older TLC did not need"
        message = f"{message.removesuffix('.')}; {remedy}"
    if jar.is_old and "Lexical" in cause and not re.sub(r'".*"', "", workspace.read_source(module)).isascii():
        message += f"; Unicode symbols need a newer TLC: {HOW_TO_UPDATE}"
    return message


def _locate_import(name: str, workspace: Workspace) -> str:
    places = (
        workspace.locate(importer, line)
        for importer, module in workspace.modules.items()
        for imported, line in module.list_imports()
        if imported == name
    )
    return next(places, workspace.locate(workspace.root))


def _advise_on_module(name: str, workspace: Workspace, jar: Jar) -> str:
    if name in NEWER_MODULES:
        advice = f"it needs a newer TLC than {jar.version}: {HOW_TO_UPDATE}"
    elif COMMUNITY_MODULES.fullmatch(name):
        advice = (
            "it is one of the CommunityModules: name the folder `modules` of github.com/tlaplus/CommunityModules "
            f"with --library, or let `{INSTALL_COMMAND}` download them with a current TLC"
        )
        advice += f"; then do without {jar.origin}" if jar.is_chosen else ""
    else:
        advice = f"put {name}.tla beside the specification, or name its folder with --library"
    # The user's module may only share the name of a published one, and a neighbouring project's copy may differ.
    home, is_known = workspace.folders[0], _is_published(name)
    if folders := _find_nearby(name, [home] if is_known else [home, home / os.pardir]):
        options = ", or ".join(format_command("--library", folder) for folder in folders[:3])
        advice = f"give {options}; or else {advice}" if is_known else f"give {options}"
    return advice


def _is_published(module: str) -> bool:
    return module in NEWER_MODULES or bool(COMMUNITY_MODULES.fullmatch(module))


def lacks_download(lines: Sequence[str], jar: Jar) -> bool:
    """Return whether SANY misses a module that the same command would find after `precede tlc --install`."""
    return any(map(_is_published, MISSING_MODULE.findall("\n".join(lines)))) and not jar.is_chosen


def _find_nearby(module: str, tops: Sequence[Path]) -> list[str]:
    """Return the folders that have the module, below the first of the `tops` that has any."""
    for top in tops:
        folders, found = [top], []
        for folder in islice(folders, MAX_FOLDERS):  # the list grows, so the nearest come first
            if os.path.isfile(folder / f"{module}.tla"):
                found.append(os.path.normpath(folder))
            with suppress(OSError), os.scandir(folder) as entries:
                visible = (entry for entry in entries if not entry.name.startswith("."))
                folders += sorted(folder / entry.name for entry in visible if entry.is_dir(follow_symlinks=False))
        if found:
            return found
    return []


def require_fitting_libraries(output: TlcOutput, jars: Sequence[Path], jar: Jar) -> None:
    """Raise EnvironmentProblem if TLC has failed because the Java classes in these `jars` do not fit it."""
    if jars and LINKAGE_ERROR.search(output.errors[0]):
        names = " or ".join(library.name for library in jars)
        raise EnvironmentProblem(
            f"{names} needs a newer TLC than {jar.version}, or a jar that is missing; "
            f"`{INSTALL_COMMAND}` downloads a current TLC with the CommunityModules"
        )


def explain_configuration_error(output: TlcOutput, file: Path | None, config: ConfigFile, workspace: Workspace) -> str:
    """Return TLC's first error about the configuration. `config` is the text of `file`, without our changes."""
    error = output.errors[0]
    message = clean_error(error, workspace)
    if constant := re.search(r"constant parameter (\w+) is not assigned", error):
        message += f" Give --constant {constant[1]}=VALUE."
    numbered = re.search(r"configuration file at line (\d{1,9})", error)
    named = re.search(r"(\w+) specified in the|undefined identifier (\w+)|identifier (\w+) does not", error)
    line = None
    if numbered:  # TLC may name a line that precede added after the user's last one
        line = min(int(numbered[1]), config.line_of(len(config.text.rstrip())))
    elif named:
        line = config.find_line(next(filter(None, named.groups())))
    if file is None:
        return f"{workspace.locate(workspace.root)} has no configuration file: {message}"
    return f"{file}:{line}: {message}" if line else f"{file}: {message}"


def explain_evaluation_error(output: TlcOutput, workspace: Workspace, jar: Jar) -> tuple[str, str]:
    """Return the message of TLC's first error, and its place."""
    error = output.errors[0]
    action = "".join(output.actions[-1:]) if INCOMPLETE_SUCCESSOR in output.codes else ""
    spans = [span for span in SPAN.finditer(f"{action} {error}") if span["module"] in workspace.modules]
    formula = re.search(r"(?:invariant|property) (\w+)", error)
    # The most precise place that is known: from the call stack, from the message, the formula's definition, the file.
    place = locate_error(output, workspace.locate, workspace.modules.__contains__)
    stored = next((text for text in output.errors if text.startswith(UNPRINTABLE_STATE)), "")
    spans = spans or [span for span in SPAN.finditer(stored) if span["module"] in workspace.modules]
    if not place and spans:
        place = workspace.locate(spans[-1]["module"], int(spans[-1]["line"]))
    if not place and formula:
        place = workspace.locate_definition(formula[1]) or ""
    place = place or workspace.locate(workspace.root)
    message = clean_error(error, workspace)
    if jar.is_old and re.search("TLC[GS]et", error):
        message += _advise_on_newer_feature(workspace)
    if UNHANDLED_FORMULA in error and spans:
        message = message.replace(f"{UNHANDLED_FORMULA} {place}", "cannot handle this temporal formula")
        newer = f"; a newer TLC handles more: {HOW_TO_UPDATE}" if jar.is_old else ""
        message += _advise_on_label(spans[-1], workspace) or newer
    return message, place


def _advise_on_newer_feature(workspace: Workspace) -> str:
    used = (NEWER_FEATURES.search(module.code) for module in workspace.modules.values())
    return next((f" {found[0]} needs a newer TLC: {HOW_TO_UPDATE}." for found in used if found), "")


def _advise_on_label(span: re.Match[str], workspace: Workspace) -> str:
    """Return a remedy if the formula at `span` begins with a label such as `P::`, which an old TLC cannot handle."""
    line, column = int(span["line"]), int(span["column"])
    text = workspace.read_source(span["module"]).expandtabs().split("\n")[line - 1][column - 1 :]
    label = re.match(r"\w+(?:\([^()]*\))?\s*::", text)
    return f": remove the label `{label[0]}`, or use a newer TLC; {HOW_TO_UPDATE}" if label else ""


def describe_calls(output: TlcOutput, tree: SyntaxTree, workspace: Workspace) -> str:
    """Return a sentence with the definitions that TLC was evaluating at an error, from the action inwards; or "".

    TLC lists each nested expression, without names. A definition gets the line of the innermost one in it.
    """
    # An instance has copies of its module's definitions, whose bodies lie elsewhere than they do.
    spans = {one.span: one.name for one in tree.all_definitions if one.find("body/SubstInNode") is None}

    @cache
    def find_name(entry: tuple[str, str, str]) -> str:
        line, column, module = entry
        around = [span for span in spans if span.module == module and span.contains(int(line), int(column))]
        return spans[max(around)].rpartition("!")[2] if around else ""

    calls = []
    for name, entries in groupby(STACK_ENTRY.findall(output.call_stack), find_name):
        *_, (line, _, module) = entries
        calls += [f"{name} ({workspace.locate(module, int(line)).partition(' (label ')[0]})"] if name else []
    if len(calls) > MAX_CALLS:
        calls[MAX_CALLS // 2 : -MAX_CALLS // 2] = [f"{len(calls) - MAX_CALLS:,} more"]
    return f"TLC was evaluating {', then '.join(calls)}." if calls else ""


def clean_error(error: str, workspace: Workspace) -> str:
    """Return a message of TLC without its standard phrases, and with places in the user's files."""
    return _shorten(replace_spans(BOILERPLATE.sub("", error), workspace))


def replace_spans(text: str, workspace: Workspace) -> str:
    """Replace each "line 1, col 2 to line 3, col 4 of module M" by file:line."""
    return SPAN.sub(lambda span: workspace.locate(span["module"], int(span["line"])), text)


def _shorten(text: str) -> str:
    text = " ".join(text.split())
    start, end = text[: MAX_MESSAGE // 2].rsplit(" ", 1)[0], text[-MAX_MESSAGE // 2 :].split(" ", 1)[-1]
    return text if len(text) <= MAX_MESSAGE else f"{start} ... {end}"
