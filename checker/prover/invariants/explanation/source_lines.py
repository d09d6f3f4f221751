"""Finds the line of a model that changes a variable, tests a packet, or uses a constant.

Formulas do not record their lines, so this reads the source and goes by names. That is a heuristic: it misses a change
through an alias of another name. The report therefore quotes each line that it names.
"""

import ast
import inspect
import linecache
import re
from collections.abc import Iterator
from types import CodeType
from typing import Any, NamedTuple

from precede.checker.core.code.model_code import MAX_BITS, ModelCode
from precede.checker.core.code.source import find_first_line, list_definitions
from precede.checker.support.notebook_cells import name_source
from precede.models import Model
from precede.models.introspection import list_instructions

Location = tuple[str, int]
"""A file and a line."""
MUTATORS = {"add", "append", "appendleft", "clear", "discard", "extend", "insert", "pop", "popleft", "remove", "update"}


class SourceLine(NamedTuple):
    """A line of the user's code."""

    file: str
    line: int
    code: str

    @property
    def where(self) -> str:
        """The file and the line."""
        return f"{name_source(self.file)}, line {self.line}"


class _Function(NamedTuple):
    file: str
    definition: ast.FunctionDef

    def contains(self, file: str, line: int) -> bool:
        first = find_first_line(self.definition)
        return file == self.file and first <= line <= (self.definition.end_lineno or first)


def read_line(file: str, line: int) -> SourceLine:
    """Return a line with its code, which is empty if the file cannot be read."""
    linecache.checkcache(file)
    return SourceLine(file, line, linecache.getline(file, line).strip())


class ModelSource:
    """The functions that the steps of a model can call."""

    def __init__(self, model: Model) -> None:
        self._model = model
        code = ModelCode([model])
        self._code = sorted(code.functions, key=lambda code: (code.co_filename, code.co_firstlineno))
        functions = dict.fromkeys(
            _Function(function.__code__.co_filename, node)
            for function, definition in list_definitions(code.definitions)
            for node in ast.walk(definition)
            if isinstance(node, ast.FunctionDef)
        )
        # By file, then outer functions before inner ones, as in the syntax tree of the file.
        self._functions = sorted(functions, key=lambda f: (f.file, f.definition.col_offset, f.definition.lineno))

    def _walk_step(self, step: Location) -> Iterator[tuple[str, Any]]:
        """Yield (file, syntax node) for the method or loop that begins at `step`, then for the functions it names."""
        _, first_line = step
        reached = [function for function in self._functions if function.contains(*step)]
        for file, definition in reached:  # which grows meanwhile
            nodes: list[Any] = [node for node in ast.walk(definition) if getattr(node, "lineno", 0) >= first_line]
            yield from ((file, node) for node in sorted(nodes, key=lambda node: node.lineno))
            names, first_line = _find_names(definition), 1
            reached += [other for other in self._functions if other.definition.name in names and other not in reached]

    def find_test(self, step: Location) -> SourceLine | None:
        """Return the first test of a step."""
        tests = ((file, node) for file, node in self._walk_step(step) if isinstance(node, ast.If | ast.While))
        return next((read_line(file, node.lineno) for file, node in tests), None)

    def find_change(self, variable: str, *steps: Location) -> SourceLine | None:
        """Return a line of these steps that changes the variable; by preference one that computes a new value."""
        field = re.findall(r"\w+", variable)[0]
        changes = [(file, node) for step in steps for file, node in self._walk_step(step) if _changes(node, field)]
        computing = [(file, node) for file, node in changes if _has_arithmetic(node)]
        return next((read_line(file, node.lineno) for file, node in computing or changes), None)

    def find_constant(self, number: int, step: Location) -> SourceLine | None:
        """Return a line that uses the number, a neighbour of it, or its exponent of two; by preference in the step."""
        places = [
            (code.co_filename, line)
            for code in self._code
            for line, value in self._list_integers(code)
            if abs(value - number) <= 1 or (value < MAX_BITS and abs(2**value - number) <= 1)
        ]
        in_step = {(file, node.lineno) for file, node in self._walk_step(step)}
        return read_line(*min(places, key=lambda place: place not in in_step)) if places else None

    def _list_integers(self, code: CodeType) -> Iterator[tuple[int, int]]:
        """Yield the line and magnitude of each integer literal, global, or attribute of the model that is loaded."""
        methods = (method for kind in reversed(type(self._model).__mro__) for method in vars(kind).values())
        namespace = {name: value for method in methods for name, value in getattr(method, "__globals__", {}).items()}
        for instruction in list_instructions(code):
            value = instruction.argval
            if instruction.opname == "LOAD_GLOBAL":
                value = namespace.get(value)
            elif instruction.opname == "LOAD_ATTR":
                value = inspect.getattr_static(self._model, value, None)
            elif not instruction.opname.endswith("_CONST"):
                continue
            if isinstance(value, CodeType):
                yield from self._list_integers(value)
            elif instruction.positions and (line := instruction.positions.lineno):
                parts = (value.start, value.stop) if isinstance(value, slice) else (value,)
                yield from ((line, abs(part)) for part in parts if isinstance(part, int))


def _has_arithmetic(node: ast.AST) -> bool:
    return any(isinstance(inner, ast.BinOp | ast.AugAssign) for inner in ast.walk(node))


def _find_names(node: ast.AST) -> set[str]:
    return set(re.findall(r"\w+", ast.unparse(node)))


def _changes(node: ast.AST, field: str) -> bool:
    """Return whether the node assigns to the field or mutates it. A packet's constructor sets `control`."""
    match node:
        case ast.Assign(targets=targets, value=value):
            parts = value.elts if isinstance(value, ast.Tuple) else [value]
            is_alias = any(isinstance(x, ast.Attribute | ast.Subscript) and field in _find_names(x) for x in parts)
            return not is_alias and any(field in _find_names(target) for target in targets)
        case ast.AugAssign(target=target) | ast.AnnAssign(target=target) | ast.Delete(targets=[target]):
            return field in _find_names(target)
        case ast.Call(func=ast.Attribute(value=owner, attr=method)) if method in MUTATORS:
            return field in _find_names(owner)
        case ast.Call(func=function, args=[heap, _]) if ast.unparse(function).endswith("heappush"):
            return field in _find_names(heap)
        case ast.Call(func=ast.Name(id=name)):
            return (name, field) in (("Packet", "control"), ("Signal", "control"), ("Step", "state"))
        case ast.keyword(arg=name):
            return name == field
    return False
