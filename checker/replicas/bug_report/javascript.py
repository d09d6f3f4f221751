"""Writes the test for a replica class in JavaScript: the harness, the source of the class, and the steps.

The test runs as a script of CommonJS and as an ES module alike.
"""

import json
import re
from collections.abc import Iterator
from ctypes import c_int32
from pathlib import Path

from precede.checker.core.trace.data import Trace
from precede.checker.programs.protocol import init_line
from ..class_source import ClassSource
from ..scripts import FOLDER
from .calls import BugTest, Call, Detail, has_sync, list_calls, list_used_replicas, plan_conclusion, write_header
from .javascript_modules import convert_module, find_version, list_libraries, loads_files
from .plain import JAVASCRIPT, list_plain_statements
from .pruning import drop_unused, fill_template, select_lines, select_used

# These patterns rely on the layout of precede's own files, and are used only for those. They match a function, a
# method, and a static attribute.
_FUNCTION = re.compile(r"^(?://.*\n)*(?:async )?function (?P<name>\w+)\(.*(?:; }|\n(?:[ \t].*\n)*})\n\n?", re.MULTILINE)
_METHOD = re.compile(
    r"^(?:  //.*\n)*  (?!constructor)(?P<name>\w+)\(.*(?:[^{\n]*}\n|\n(?:    .*\n)+  }\n)", re.MULTILINE
)
_DECLARATION = re.compile(r"^  static (?!refusals)\w+ = (?:\[\n(?:    .*\n)+  \];|.*)\n", re.MULTILINE)

_ONE_PARAMETER, _TWO_REQUIRED_PARAMETERS = re.compile(r"[\w$]+|{[^{}]*}"), re.compile(r"[^,=]+,[^=]+")

_ENDING = "})().catch((error) => { console.error(error); process.exit(2); }); // the test could not start\n"
_PLAIN_ENDING = (
    "})().then(() => process.exit(0), (error) => { console.error(error); process.exit(process.exitCode ?? 2); });\n"
)
_CLOCK = "let elapsed = 0; // milliseconds\nDate.now = () => 1800000000000 + elapsed;\n"


def write_javascript_test(trace: Trace, source: ClassSource, detail: Detail) -> BugTest:
    """Return one version of the test. Raises UsageError."""
    code = convert_module(source)
    libraries = tuple(list_libraries(code, source.path))
    if detail is Detail.PLAIN:
        text = f"(async () => {{\n{_write_plain_body(trace, source, code)}{_PLAIN_ENDING}"
    else:
        text = f"(async () => {{\n{_write_body(trace, source, code, detail)}{_ENDING}"
    has_library = bool(libraries) or loads_files(code)
    return BugTest(write_header(trace, libraries, "//", "node") + text, "javascript", libraries, has_library)


def _write_body(trace: Trace, source: ClassSource, code: str, detail: Detail) -> str:
    """Return the harness (report.js) with the class and the steps. `code` is the result of `convert_module`."""
    is_sync = has_sync(trace)
    steps = "".join(f"{line}\n" for line in _list_statements(trace, code, is_sync))
    switches = {
        "full": detail.is_complete,
        "record": detail is Detail.RECORDED,
        "sync": is_sync,
        "refusals": "refusals" in code,
    }
    # A line of the template that ends in the comment "NAME" is kept only if that switch is on.
    template = select_lines((FOLDER / "report.js").read_text("utf-8"), "//", switches)
    template = drop_unused(template, _FUNCTION, r"\b{}\b", steps)
    if source.is_wrapper:
        code = _simplify_wrapper(code, source.path, steps + template, detail is Detail.SHORT)
    if detail is Detail.RECORDED:
        code = re.sub(r"""(?<![\w$.])(require|import)\((?=["'])""", r"recorder.\1(require, ", code)
        code = re.sub(r"\bJSON\.(?=stringify\(|parse\()", "recorder.", code)
    return fill_template(template, _write_arguments(source) + _enclose(code), steps)


def _write_plain_body(trace: Trace, source: ClassSource, code: str) -> str:
    """Like `_write_body`, with plain calls. It takes the functions that they need from the harness."""
    replicas = (f"replica{me} = new Replica({me}, {trace.bounds.processes})" for me in list_used_replicas(trace))
    statements = list_plain_statements(trace, source, lambda call: _write_method_call(call, code))
    steps = "".join(f"{line}\n" for line in (f"const {', '.join(replicas)};", *statements))
    if source.is_wrapper:
        code = _simplify_wrapper(code, source.path, steps, is_short=True)
    harness = (FOLDER / "report.js").read_text("utf-8")
    _, require, *_ = harness.splitlines(keepends=True)  # its second line defines `require`
    return (
        f'{require if "require(" in code else ""}const assert = await import("assert");\n'
        f"{_CLOCK if JAVASCRIPT.clock in source.text else ''}{_write_arguments(source)}{_enclose(code)}\n"
        f"{select_used(harness, _FUNCTION, steps)}"
        f"process.exitCode = 1; // From here on, an exception is the bug.\n{steps}"
    )


def _write_arguments(source: ClassSource) -> str:
    return f"process.argv.push(...{json.dumps(source.arguments)});\n" if source.arguments else ""


def _enclose(code: str) -> str:
    """Return the definition of `Replica`, with the other names of the class's file hidden in a function."""
    setup = "await Replica.setup?.();\n" if re.search(r"\b(?:setup|extends)\b", code) else ""
    return f"const Replica = await (async () => {{\n{code.strip()}\n}})();\n{setup}"


def _simplify_wrapper(code: str, path: Path, users: str, is_short: bool) -> str:
    """Return a wrapper that loads its library itself, and not by the function `library` of precede's runner.

    If `is_short`, keep only the parts that it or the code `users` calls. `path` is the wrapper's file.
    """

    def load(match: re.Match[str]) -> str:
        names = re.findall(r'"([^"]+)"', match[1])
        name = next((name for name in names if find_version(name, path)), names[0])
        if is_short:
            return f'require("{name}")'
        return f'await (async () => require("{name}"))().catch(() => import("{name}"))'

    code = re.sub(r'await library\(("[^)]*)\)', load, code)
    if not is_short:
        return code
    code = _DECLARATION.sub("", code)
    # Methods call each other, so a call on `this` or `super` is a use too.
    code = drop_unused(code, _METHOD, r"\b(?:this|super|replica\d*)\.{}\(", users)
    code = drop_unused(code, _FUNCTION, r"\b{}\(")
    code = re.sub(r"^(?://.*\n)+\n", "", code, flags=re.MULTILINE)  # the comments on whole files
    return re.sub(r"\n{3,}", "\n\n", code).replace("\n\n}", "\n}")


def _list_statements(trace: Trace, code: str, is_sync: bool) -> Iterator[str]:
    """Yield the steps and the conclusion, which call the functions of the harness."""
    count = trace.bounds.processes
    yield f"const REPLICAS = {count};"
    for me in range(1, count + 1):
        yield f"const replica{me} = await start({me}, {_derive_seed(me, count)}); // with this seed"
    calls = [_write_call(call, code, is_sync) for call in list_calls(trace)]
    conclusion = plan_conclusion(trace)
    last = calls[-1:] + (["await deliverAll();"] if is_sync and trace.compared else [])
    yield from conclusion.insert_views(
        calls[:-1], last, lambda view: f"const {view.variable} = hosts[{view.replica}].view;"
    )
    if conclusion.kind == "difference":
        test = " !== ".join(view.variable for view in conclusion.views)
    else:
        test = " && ".join(f"{view.variable} === format({view.recorded})" for view in conclusion.views)
    yield f"conclude({test}, {json.dumps(conclusion.bug)});" if test else "conclude(false);"


def _write_call(call: Call, code: str, is_sync: bool) -> str:
    move, pause = call.move, f", {call.move.jump}" if call.move.jump else ""
    if move.sender and is_sync:
        function = "await deliver" if move.kind == "receive" else move.kind
        return f"{function}({move.sender}, {move.replica}, {int(move.what)}{pause});"
    statement = f"await step({move.replica}, () => {_write_method_call(call, code)}{pause});"
    if call.result:
        return f"const {call.result} = {statement}"
    # Once the library is repaired, the operation of a receipt may be refused or send nothing.
    return f"if (isSent({call.update})) {statement}" if call.update else statement


def _write_method_call(call: Call, code: str) -> str:
    move = call.move
    name = str(move.what) if move.kind == "operation" else move.kind
    # The parameter list of each definition of the method, so that the call passes only what it takes.
    parameters = re.findall(rf"(?<![\w$.]){re.escape(name)}\(([^()]*)\)\s*\{{", code)
    if move.kind == "operation":
        takes_nothing = parameters and not any(parameters)
        arguments = [] if takes_nothing else [json.dumps(move.value)]
        if any(map(_TWO_REQUIRED_PARAMETERS.fullmatch, parameters)):
            arguments.append(call.write_picks())
    else:
        update = f"copy({call.update})" if call.is_shared else call.update or "null"
        arguments = [update, str(move.sender)] if move.sender else []
        if parameters and all(map(_ONE_PARAMETER.fullmatch, parameters)):
            arguments = arguments[:1]
    return f"replica{move.replica}.{name}({', '.join(arguments)})"


def _derive_seed(me: int, processes: int) -> int:
    """Return the seed that `programs/injected/streams.cjs` gives a replica."""
    seed = 0
    for byte in init_line(me, processes):
        seed = c_int32(seed * 31 + byte).value
    return seed
