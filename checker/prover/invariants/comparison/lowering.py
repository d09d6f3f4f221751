"""Repeats the comparison with Python on the model with its large constants lowered.

A mistranslation of `control[:256]` or `deque(maxlen=4096)` shows only in large runs, and has no bytecode branch for
search.py to aim at. With 2 in place of the constant, short runs show it. The lowered model is usually a wrong
algorithm, but it is translated anew, and its formulas must still agree with its code. The branches that it takes count
as compared.

The model is changed in place and then restored: to execute its module again would repeat that module's side effects.
"""

import ast
import linecache
import operator
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from enum import Enum
from functools import partial
from types import CodeType, FunctionType, ModuleType
from typing import Any

from precede.checker.core.code.bytecode import restore_code
from precede.checker.core.code.model_code import ModelCode
from precede.checker.core.code.reach import CACHED_FUNCTION, NamedCode, may_be_model_module
from precede.checker.core.code.source import MissingSource, compile_quietly, read_source
from precede.checker.core.model_calls.code_analysis.single_calls import remove_patch
from precede.checker.imports.scope import user_code_lock
from precede.models import Model
from precede.models.attribute_uses import nested_code
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.delta_encoding import clear_decoded_values
from .calls import Call, Encoding
from .fuzzer import SMALL, STAGE_WORK, Fuzzer
from .trials import BranchReport

LOWERED = (2, 1)
"""In each round, one of these takes the place of all large constants. With 1, a backlog of two is beyond any limit."""
RUNS = (3, 4, 2, 6, 3, 5, 4, 3)
"""The numbers of processes of the runs of one round."""
RUN_LENGTH = 40
GROWING = {ast.Add: operator.add, ast.Mult: operator.mul, ast.Pow: operator.pow, ast.LShift: operator.lshift}
"""The operators that make a large constant of small ones, as in `6**6`."""
SUFFIX = " (lowered)"
"""It ends the name under which a lowered source is known to `linecache`."""


def compare_lowered(
    model: Model, translate: Callable[[], Encoding], load: str, on_progress: Callable[[str], None]
) -> BranchReport:
    """Compare the lowered model with the formulas that `translate` makes of it, if it has a large constant.

    Raises Unsupported, with a line of the model, if they differ and no obligation is false.
    """
    report = BranchReport()
    for small in LOWERED if any(x > SMALL for x in ModelCode([model]).constants) else ():
        with lower_constants(model, small):
            try:
                fuzzer = Fuzzer(model, translate(), load, on_progress)
            except Unsupported:  # as for a range that now skips numbers: there are no formulas to compare
                continue
            try:
                for processes in (fuzzer.encoding.translation.size or count for count in RUNS):
                    start, others = Call("start", 1, processes), [2, processes - 1, processes]
                    fuzzer.run_from(start, others, length=RUN_LENGTH, work=STAGE_WORK)
            except Unsupported as error:
                file, line = error.place or ("the model", 1)
                what = f"with {small} for each constant above {SMALL}, {error.what}"
                raise Unsupported(what, error.instead).at((file.removesuffix(SUFFIX), line)) from None
            report += fuzzer.trials.report(SUFFIX)
    return report


@contextmanager
def lower_constants(model: Model, small: int) -> Iterator[None]:
    """Put `small` in place of the large integers in a model's code, defaults, globals and attributes, for a while."""

    def lower(value: Any) -> Any:
        if type(value) is int and abs(value) > SMALL:
            return small if value > 0 else -small
        return value

    with user_code_lock, ExitStack() as stack:

        def replace(assign: Callable[[Any], None], old: Any, new: Any) -> None:
            if new is not old:
                stack.callback(assign, old)  # first, since an interrupt may come between the two
                assign(new)

        remove_patch()  # the checker's analysis may have put its own code in place
        found, functions = NamedCode([model]), ModelCode([model]).definitions
        caches = [value.cache_clear for value in found.values if isinstance(value, CACHED_FUNCTION)]
        for clear in (clear_decoded_values, *caches):
            clear()
            stack.callback(clear)
        for function, code in _compile_lowered(functions, small):
            stack.callback(restore_code, function, code, function.__code__)
            function.__code__ = code
        for function in functions:
            if defaults := function.__defaults__:
                replace(partial(setattr, function, "__defaults__"), defaults, tuple(map(lower, defaults)))
            for cell in function.__closure__ or ():
                with suppress(ValueError):  # it is empty
                    replace(partial(setattr, cell, "cell_contents"), cell.cell_contents, lower(cell.cell_contents))
        for namespace, assign in _list_namespaces(found, functions):
            for name in found.names & namespace.keys():
                replace(partial(assign, name), namespace[name], lower(namespace[name]))
        yield


def _list_namespaces(found: NamedCode, functions: list[FunctionType]) -> Iterator[tuple[Any, Callable[..., None]]]:
    """Yield the variables of the model's modules, classes and objects, each with the function that assigns one."""
    yield from ((function.__globals__, function.__globals__.__setitem__) for function in functions)
    for value in found.values:
        module = value.__name__ if isinstance(value, ModuleType) else getattr(value, "__module__", None)
        if not may_be_model_module(module or "builtins") or isinstance(value, Enum | FunctionType):
            continue
        if not isinstance(value, type):
            variables = getattr(value, "__dict__", {})
            yield variables, variables.__setitem__
            continue
        # A dataclass has the default of a field in three places, which must stay equal.
        fields = getattr(value, "__dataclass_fields__", ())
        for base in (base for base in value.__mro__ if may_be_model_module(base.__module__)):
            yield {name: x for name, x in vars(base).items() if name not in fields}, partial(type.__setattr__, base)


def _compile_lowered(functions: list[FunctionType], small: int) -> list[tuple[FunctionType, CodeType]]:
    """Return the functions with their code from the lowered source, where the translation will find that too."""
    modules: dict[str, list[CodeType]] = {}
    lowered = []
    for function in functions:
        old = function.__code__
        try:
            source = read_source(function)  # which verifies it for this function
            if (file := old.co_filename + SUFFIX) not in modules:
                source = _lower_literals(source, small)
                modules[file] = [*nested_code(compile_quietly(ast.parse(source), file))]
                linecache.cache[file] = len(source), None, source.splitlines(keepends=True), file
        except MissingSource, SyntaxError:
            continue
        key = old.co_qualname, old.co_firstlineno, old.co_freevars
        same = [code for code in modules[file] if (code.co_qualname, code.co_firstlineno, code.co_freevars) == key]
        lowered += [(function, same[0])] if len(same) == 1 else []
    return lowered


def _lower_literals(source: str, small: int) -> str:
    """Return the source with `small` for each large constant. All code stays in its line and column."""
    lines = [bytearray(line) for line in source.encode().splitlines(keepends=True)]  # columns count bytes

    def lower(node: ast.AST) -> int | None:
        """Lower the constants in a node; return its new value if it is an integer constant itself."""
        match node, [lower(part) for part in ast.iter_child_nodes(node)]:
            case ast.Constant(int() as value), _:
                pass
            case ast.BinOp(op=op), [int() as left, _, int() as right] if type(op) in GROWING:
                value = GROWING[type(op)](left, right)
            case _:
                return None
        assert isinstance(node, ast.expr) and node.end_col_offset
        if value <= SMALL:
            return value
        if node.end_lineno != node.lineno:
            return None
        start, end = node.col_offset, node.end_col_offset
        lines[node.lineno - 1][start:end] = str(small).ljust(end - start).encode()
        return small

    lower(ast.parse(source))
    return b"".join(lines).decode()
