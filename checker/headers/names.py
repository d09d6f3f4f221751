"""Finds what a model's code calls the items of a header that is a plain tuple, as in `sent, hops = packet.control`."""

import ast
import inspect
from collections.abc import Iterator

from precede.checker.core.code.source import list_definitions
from precede.models import Model
from .shapes import Headers, Shape, Struct

COPIES = ("tuple", "list", "dict", "set", "frozenset", "sorted", "deepcopy", "copy.deepcopy")
"""The functions whose result is named after their argument."""


def find_names(model: Model, headers: Headers) -> dict[Shape, str]:
    """Return the names of positional fields. The receiver's variables are preferred to the sender's expressions."""
    functions = (inspect.unwrap(function) for _, function in inspect.getmembers(type(model), inspect.isfunction))
    methods = [definition for _, definition in list_definitions(filter(inspect.isfunction, functions))]
    names: dict[Shape, str] = {}
    for find_tuples in (_find_unpacked_headers, _find_built_headers):
        for method in methods:
            for shape, expression in find_tuples(method, headers):
                _name_fields(shape, expression, names)
    return names


def _find_unpacked_headers(method: ast.AST, headers: Headers) -> Iterator[tuple[Shape, ast.expr]]:
    """Yield the target of each assignment `... = packet.control`, with the shape of that header."""
    shape = headers.signal if getattr(method, "name", None) == "signal" else headers.packet
    for node in ast.walk(method):
        if isinstance(node, ast.Assign) and isinstance(node.value, ast.Attribute) and node.value.attr == "control":
            yield shape, node.targets[0]


def _find_built_headers(method: ast.AST, headers: Headers) -> Iterator[tuple[Shape, ast.expr]]:
    """Yield the `control` of each `Packet(...)` or `Signal(...)`, or the value of that variable, with its shape."""
    shapes = {"Packet": headers.packet, "Signal": headers.signal}
    variables = {ast.unparse(node.targets[0]): node.value for node in ast.walk(method) if isinstance(node, ast.Assign)}
    for node in ast.walk(method):
        if isinstance(node, ast.Call) and (shape := shapes.get(ast.unparse(node.func))):
            by_keyword = [keyword.value for keyword in node.keywords if keyword.arg == "control"]
            for control in by_keyword or node.args[-1:]:
                yield shape, variables.get(ast.unparse(control), control)


def _name_fields(shape: Shape, literal: ast.expr, names: dict[Shape, str]) -> None:
    """Add to `names` a name for each field of a tuple: the item at its position in a literal of the same length."""
    if not isinstance(shape, Struct) or shape.cls not in (tuple, list):
        return
    if not isinstance(literal, ast.Tuple | ast.List) or len(literal.elts) != len(shape.fields):
        return
    for field, item in zip(shape.children, literal.elts, strict=True):
        _name_fields(field, item, names)
        source = item.args[0] if isinstance(item, ast.Call) and ast.unparse(item.func) in COPIES and item.args else item
        if isinstance(source, ast.Name | ast.Attribute | ast.Subscript) and not ast.unparse(source).startswith("_"):
            for inner in field.walk():
                names.setdefault(inner, ast.unparse(source))
