"""Finds the numbers at which a model may break: its constants, and those that its steps compute from them.

They only choose the sizes of the runs. A limit such as `SLOTS * (1 << self.bits)` is no constant of the code, so each
arithmetic expression is evaluated whenever its function returns in a short run. It counts if it always has one value.
"""

import ast
import linecache
import operator
import re
import sys
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from types import CodeType
from typing import Any, NamedTuple

from precede.checker.core.code.model_code import ModelCode
from precede.models import Model
from .work import watch_events

SMALLEST_NUMBER = 4
"""The runs of every model pass the smaller ones."""
SMALLEST_COMPUTED = 10
"""A smaller value mostly stems from the number of processes."""
MAX_EXPONENT = 256
MAX_OBSERVATIONS = 40
"""Of each function."""
OPERATORS: dict[type[ast.operator], Callable[[int, int], int]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.FloorDiv: operator.floordiv,
    ast.Div: operator.floordiv, ast.LShift: operator.lshift, ast.RShift: operator.rshift, ast.Pow: operator.pow,
}  # fmt: skip
STRUCT_FORMAT = re.compile(r"[!<>=@][\dbBhHiIlLqQxs]+|[BH]+")
STRUCT_LIMITS = {"b": 2**7, "B": 2**8, "h": 2**15, "H": 2**16}
TYPE_LIMITS = {
    "int8": 2**7, "c_byte": 2**7, "uint8": 2**8, "c_ubyte": 2**8,
    "int16": 2**15, "c_short": 2**15, "uint16": 2**16, "c_ushort": 2**16,
}  # fmt: skip
"""By the name of a type of NumPy or ctypes, without the `c_` of `c_int8`."""
PADDED_WIDTH = re.compile(r"(?:^|[%:])0(\d)d?\b")


class Numbers(NamedTuple):
    """The `limits` that a model may have, and the `widths` in bits of those that may be masks of processes."""

    limits: frozenset[int] = frozenset()
    widths: frozenset[int] = frozenset()


def find_numbers(code: ModelCode, model: Model, take_short_run: Callable[[], None]) -> Numbers:
    """Return the numbers of the code of a model and its properties."""
    expressions = _Expressions(code.functions, model)
    if expressions.by_code:
        with watch_events(expressions.by_code, {sys.monitoring.events.PY_RETURN: expressions.observe}):
            take_short_run()
    found = {*code.literals, *expressions.list_constant_values(), *_list_implied_limits(code)}
    # A mask stands for its range.
    limits = frozenset(n + 1 if n > 8 and n & n + 1 == 0 else n for n in found if n >= SMALLEST_NUMBER)
    powers = (n.bit_length() - 1 for n in limits if n.bit_count() == 1)
    return Numbers(limits, frozenset(powers if expressions.has_varying_shift() else ()))


def _list_implied_limits(code: ModelCode) -> Iterator[int]:
    """Yield the ranges of the types and formats that the code names."""
    names, texts = code.named.names, [value for value in code.named.values if isinstance(value, str)]
    yield from (limit for name, limit in TYPE_LIMITS.items() if {name, f"c_{name}"} & {*names, *texts})
    if "to_bytes" in names:
        yield from (256**width for width in (1, 2) if width in code.literals)
    if not names.isdisjoint({"struct", "pack", "unpack", "array"}):
        letters = {letter for text in texts if STRUCT_FORMAT.fullmatch(text) for letter in text}
        yield from (STRUCT_LIMITS[letter] for letter in letters & STRUCT_LIMITS.keys())
    yield from (10 ** int(width) for text in texts for width in PADDED_WIDTH.findall(text))
    if not names.isdisjoint({"zfill", "rjust"}):
        yield from (10**width for width in (2, 3, 4) if width in code.literals)


class _Expressions:
    """The arithmetic expressions of some functions, and the values that they have had."""

    def __init__(self, functions: Iterable[CodeType], model: Model) -> None:
        self._model = model
        self.by_code: dict[CodeType, list[ast.BinOp]] = {}
        by_file: dict[str, list[ast.BinOp]] = {}
        for code in functions:
            if (file := code.co_filename) not in by_file:
                by_file[file] = _parse_operations(file)
            lines = {line for _, _, line in code.co_lines()}
            if nodes := [node for node in by_file[file] if node.lineno in lines]:
                self.by_code[code] = nodes
        self._values = defaultdict[ast.expr, set[int]](set)
        self._observations = dict.fromkeys(self.by_code, 0)

    def observe(self, code: CodeType, offset: int, result: object) -> None:
        """Evaluate the expressions of a function that returns."""
        self._observations[code] += 1
        if self._observations[code] <= MAX_OBSERVATIONS:
            frame = sys._getframe(1)
            self._evaluate_all(code, {**frame.f_globals, **frame.f_locals})

    def _evaluate_all(self, code: CodeType, variables: Mapping[str, Any]) -> None:
        for node in self.by_code[code]:
            for part in (node, node.right) if isinstance(node.op, ast.LShift | ast.RShift) else (node,):
                with suppress(Exception):  # it is no number, or a name has no value there
                    self._values[part].add(abs(operator.index(_evaluate(part, variables))))

    def list_constant_values(self) -> Iterator[int]:
        """Yield the values that have never changed. A function that was not called can use globals and the model."""
        home = vars(sys.modules.get(type(self._model).__module__, sys))
        for code, nodes in self.by_code.items():
            if not self._observations[code]:
                self._evaluate_all(code, {**home, "self": self._model})
            for node in nodes:
                if len(values := self._values[node]) == 1:
                    yield from (value for value in values if value >= SMALLEST_COMPUTED)
                elif isinstance(node.op, ast.RShift) and len(bits := self._values[node.right]) == 1:
                    yield 2 ** min(*bits, MAX_EXPONENT)

    def has_varying_shift(self) -> bool:
        """Return whether the code may keep a bit for each process or message."""
        nodes = (node for nodes in self.by_code.values() for node in nodes)
        return any(
            isinstance(node.op, ast.LShift | ast.RShift) and len(self._values[node.right]) != 1 for node in nodes
        )


def _parse_operations(file: str) -> list[ast.BinOp]:
    try:
        nodes = list(ast.walk(ast.parse("".join(linecache.getlines(file)))))
    except SyntaxError:  # the file has changed since it was loaded
        return []
    decorators = (decorator for node in nodes for decorator in getattr(node, "decorator_list", ()))
    unread = {part for decorator in decorators for part in ast.walk(decorator)}  # such as the size of a cache
    return [node for node in nodes if isinstance(node, ast.BinOp) and type(node.op) in OPERATORS and node not in unread]


def _evaluate(node: ast.expr, variables: Mapping[str, Any]) -> Any:
    """Return the value of an expression without calling the user's functions. Raises an exception if there is none."""
    match node:
        case ast.Constant(value):
            return value
        case ast.Name(name):
            return variables[name]
        case ast.Attribute(owner, name):
            return getattr(_evaluate(owner, variables), name)
        case ast.Subscript(owner, ast.Constant(str(key))):
            return _evaluate(owner, variables).get(key)  # a defaultdict must not grow
        case ast.Call(ast.Name("len"), [argument]):
            return len(_evaluate(argument, variables))
        case ast.BinOp(left, operation, right):
            first, second = (operator.index(_evaluate(part, variables)) for part in (left, right))
            if second <= MAX_EXPONENT or not isinstance(operation, ast.LShift | ast.Pow):
                return OPERATORS[type(operation)](first, second)
    raise ValueError
