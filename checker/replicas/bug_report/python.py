"""Writes the test for a replica class in Python: the harness, the source of the class, and the steps."""

import re
from collections.abc import Iterator

from precede.checker.core.trace.data import Trace
from precede.checker.programs.protocol import init_line
from ..class_source import ClassSource
from ..scripts import FOLDER
from .calls import BugTest, Call, Detail, has_sync, list_calls, list_used_replicas, plan_conclusion, write_header
from .plain import PYTHON, list_plain_statements
from .pruning import drop_unused, fill_template, select_lines, select_used
from .python_module import ClassModule, list_libraries, list_packages

# These patterns rely on the layout of precede's own files, and are used only for those. They match a function, a
# method, a declaration for the search, an import, and an import that a wrapper guards with a message.
_FUNCTION = re.compile(r"^def (?P<name>\w+)\(.*\n(?:    .*\n|\n)*", re.MULTILINE)
_METHOD = re.compile(r"^    def (?!__)(?P<name>\w+)\(.*\n(?:        .*\n|\n(?!\n))*", re.MULTILINE)
_DECLARATION = re.compile(
    r"^(?:    (?!refusals)\w+|[A-Z]+) = (?:\(\n(?:        .*\n)+    \)|\(.*\)|\w+|list_plain_edits\(\))\n", re.MULTILINE
)
_IMPORT = re.compile(r"^import (?P<name>\w+)\n", re.MULTILINE)
_GUARDED_IMPORT = re.compile(r"^try:\n    (import \w+\n)except ImportError.*\n    sys\.exit.*\n", re.MULTILINE)
_GLOBALS = "host", "hosts", "loop", "copy", "json", "os", "random", "traceback", "elapsed", "recorder"
"""The variables and modules that the functions of the templates still need after the class is defined."""
_FAILED_START = (
    "sys.excepthook = lambda *error: (sys.__excepthook__(*error), os._exit(2))  # the test could not start\n"
)
_CLOCK = "elapsed = 0  # milliseconds\ntime.time = lambda: 1_800_000_000 + elapsed / 1000\n"


def write_python_test(trace: Trace, source: ClassSource, detail: Detail) -> BugTest:
    """Return one version of the test. Raises UsageError."""
    module = ClassModule(source)
    code = module.extract(is_short=not detail.is_complete)
    template = _select_harness(trace, code, detail)
    # Write the steps, and remove from the template and from a wrapper what they do not need.
    if detail is Detail.PLAIN:
        steps = "".join(f"{line}\n" for line in _list_plain_statements(trace, source, module))
        template = _reduce_to_plain(template, module, source, steps)
    else:
        steps = "".join(f"{line}\n" for line in _list_statements(trace, module))
        template = drop_unused(template, _FUNCTION, r"\b{}\b", steps)
    template = drop_unused(template, _IMPORT, r"\b{}\.", steps)
    if source.is_wrapper:
        code = _simplify_wrapper(code, steps + template, detail)
    if (module.defined | module.imported) & {*re.findall(r"^def (\w+)", template, re.MULTILINE), *_GLOBALS}:
        # The class's file defines names that the test needs too, so it runs as a module of its own.
        code = (
            f'import sys\nown = sys.modules["replica"] = type(sys)("replica")\nown.__builtins__ = __builtins__\n'
            f"exec({code!r}, vars(own))\n"
            f"{module.name} = own.{module.name}"
        )
    else:  # drop the imports that the template has already
        code = _IMPORT.sub(lambda match: "" if match[0] in template else match[0], code)
    libraries = tuple(list_libraries(module.tree, source))
    header = write_header(trace, libraries, "#", "python3")
    text = fill_template(template, f"{code.rstrip()}\n", steps)
    text = re.sub(r"\n{4,}(?=class )", "\n\n\n", text.lstrip())
    return BugTest(f"{header}\n{module.futures}{text}", "python", libraries, bool(list_packages(module.tree)))


def _select_harness(trace: Trace, code: str, detail: Detail) -> str:
    """Return the template with the harness, without the lines whose switch the class's `code` does not need."""
    switches = {
        "sync": has_sync(trace),
        "record": detail is Detail.RECORDED,
        "refusals": "refusals" in code,
        "async": detail.is_complete or "async " in code,
        "datetime": detail.is_complete or "datetime" in code,
    }
    template = select_lines((FOLDER / "report.py.txt").read_text("utf-8"), "#", switches)
    if not switches["async"]:
        for call in ("call()", "host.replica.view()", "call_with(host.replica.sync, peer)"):
            template = template.replace(f"finish({call})", call)
    return template


def _reduce_to_plain(harness: str, module: ClassModule, source: ClassSource, steps: str) -> str:
    """Return the template for the `steps` of a plain test. It takes its imports and functions from the harness."""
    imports = "".join(match[0] for match in _IMPORT.finditer(harness))
    start = (_FAILED_START if list_packages(module.tree) else "") + (_CLOCK if PYTHON.clock in source.text else "")
    return f"{imports}\n{start}CLASS\n\n\n{select_used(harness, _FUNCTION, steps)}STEPS\n"


def _simplify_wrapper(code: str, users: str, detail: Detail) -> str:
    """Return the code of a wrapper, without the parts that this `detail` leaves out. `users` is the code around it."""
    code = _GUARDED_IMPORT.sub(r"\1", code)  # a missing library must not give the exit code of the bug
    if detail.is_complete:
        return code
    code = re.sub(r'(?<=:\n)    """[^"]*"""\n\n', "", code)  # the docstring of the class
    code = re.sub(r"\n{3,}(?= )", "\n\n", _DECLARATION.sub("", code)).replace(":\n\n    def ", ":\n    def ")
    code = drop_unused(code, _METHOD, r"\b(?:self|replica\d*)\.{}\b", users)
    return drop_unused(code, _FUNCTION, r"\b{}\b")


def _list_statements(trace: Trace, module: ClassModule) -> Iterator[str]:
    """Yield the steps and the conclusion, which call the functions of the harness."""
    count, is_sync = trace.bounds.processes, has_sync(trace)
    for me in range(1, count + 1):
        seed = int.from_bytes(init_line(me, count), "little") % 1_000_000_007  # as in `injected/precede_streams.py`
        create = module.write_call(module.name, "__init__", [str(me), str(count)])
        yield f"replica{me} = start({me}, seed={seed}, create=lambda: {create})"
    # With a sync protocol, replicas exchange packets of their own, and all must arrive before views are compared.
    calls = [_write_call(call, module, is_sync) for call in list_calls(trace)]
    conclusion = plan_conclusion(trace)
    last = calls[-1:] + (["deliver_all()"] if is_sync and trace.compared else [])
    yield from conclusion.insert_views(calls[:-1], last, lambda view: f"{view.variable} = hosts[{view.replica}].view")
    if conclusion.kind == "difference":
        test = " != ".join(view.variable for view in conclusion.views)
    else:
        test = " and ".join(f"{view.variable} == {view.recorded!r}" for view in conclusion.views)
    yield f"conclude({test}, {conclusion.bug!r})" if test else "conclude(False, None)"


def _list_plain_statements(trace: Trace, source: ClassSource, module: ClassModule) -> Iterator[str]:
    """Yield the steps and the assertion of a test without a harness."""
    if list_packages(module.tree):
        yield "sys.excepthook = sys.__excepthook__  # From here on, an exception is the bug."
    used, count = list_used_replicas(trace), str(trace.bounds.processes)
    created = (module.write_call(module.name, "__init__", [str(me), count]) for me in used)
    yield f"{', '.join(f'replica{me}' for me in used)} = {', '.join(created)}"
    yield from list_plain_statements(trace, source, lambda call: _write_method_call(call, module))


def _write_call(call: Call, module: ClassModule, is_sync: bool) -> str:
    move, pause = call.move, f", pause={call.move.jump}" if call.move.jump else ""
    if move.sender and is_sync:
        function = "deliver" if move.kind == "receive" else move.kind
        return f"{function}({move.sender}, {move.replica}, {int(move.what)}{pause})"
    statement = f"step({move.replica}, lambda: {_write_method_call(call, module)}{pause})"
    if call.result:
        return f"{call.result} = {statement}"
    # Once the library is repaired, the operation of a receipt may be refused or send nothing.
    return f"if is_sent({call.update}): {statement}" if call.update else statement


def _write_method_call(call: Call, module: ClassModule) -> str:
    move = call.move
    if move.kind == "operation":
        name, arguments = str(move.what), [repr(move.value)]
        pick = call.write_picks()
    else:
        update = f"copy.deepcopy({call.update})" if call.is_shared else call.update or "None"
        name, arguments, pick = move.kind, [update, str(move.sender)] if move.sender else [], ""
    return module.write_call(f"replica{move.replica}.{name}", name, arguments, pick)
