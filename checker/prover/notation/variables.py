"""Maps the SMT functions that encode a stored value back to the user's names.

Symbolic execution encodes a nested Python value, whose inferred type is a shape, by one function for each number,
flag or collection in it. For a field `last` that is a dict from processes to numbers, at the process i:

    function                notation            Python
    state.last(k)           k ∈ dom(i.last)
    state.last.entry.1(k)   i.last[k]           state.last[k] for k in state.last
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from ..trusted.smt import terms as smt
from ..trusted.smt.terms import BOOL, PROCESS, Symbol, Term
from ..trusted.symexec.encoding import shapes
from ..trusted.symexec.encoding.shapes import Entries, Fields, Padded, Scalar, Shape, Vector
from ..trusted.symexec.introspection.classes import field_names
from ..trusted.symexec.translation.delta_encoding import ExtendedState
from ..trusted.symexec.translation.model_interface import STATE
from ..trusted.symexec.values import Maybe, Words
from ..trusted.symexec.values.representation import KeyedStruct
from ..trusted.theories.components import choose_letters


class PythonAccess(NamedTuple):
    """Code that reads each item of a variable: an `expression`, under the `for` clauses `loops`."""

    expression: str
    loops: tuple[str, ...] = ()


@dataclass(frozen=True)
class Variable:
    """A number, flag or collection in a state or in a packet."""

    symbol: Symbol
    name: str  # without owner and indices, such as "last" or "control[0]"
    pattern: str  # a format string of `owner` and of the function's arguments
    python: PythonAccess | None  # None if no simple code reads it
    present: Term = smt.TRUE  # true of the arguments at which it exists
    is_relation: bool = False  # whether the pattern has an infix operator, such as ∈
    note: str = ""  # what a reader must know to understand the pattern


def find_variables(shape: Shape, holder: str) -> Iterator[Variable]:
    """Yield the variables of a process's state, or of the control information of a copy or a signal (`holder`)."""
    name, code = (STATE, STATE) if holder == STATE else ("control", "packet.control")
    return _visit(shape, Variable(Symbol(holder, (), BOOL), name, f"{{owner}}.{name}", PythonAccess(code)))


def add_offset(text: str, offset: int) -> str:
    """Return the text of a number plus a constant, such as "k - 1"."""
    return f"{text} {'+' if offset > 0 else '-'} {abs(offset)}" if offset else text


def _visit(shape: Shape, whole: Variable) -> Iterator[Variable]:
    """Yield the variables inside the value `whole`."""
    if isinstance(shape, Scalar):
        pattern = f"({add_offset(whole.pattern, -shape.offset)})" if shape.offset else whole.pattern
        yield replace(whole, symbol=whole.symbol._replace(sort=shape.sort), pattern=pattern)
    elif isinstance(shape, Fields):
        for index, (path, part) in enumerate(shape.with_paths(whole.symbol.name)):
            field = _select_field(shape.kind, index, whole)
            yield from _visit(part, replace(field, symbol=whole.symbol._replace(name=path)))
    elif isinstance(shape, Vector):
        symbol = whole.symbol._replace(takes=(*whole.symbol.takes, PROCESS))
        k = choose_letters(symbol.takes)[-1]
        python = whole.python and PythonAccess(
            f"{whole.python.expression}[{k} - 1]",
            (*whole.python.loops, f"for {k} in range(1, len({whole.python.expression}) + 1)"),
        )
        pattern = f"{whole.pattern}[{{{len(whole.symbol.takes)}}}]"
        yield from _visit(shape.item, replace(whole, symbol=symbol, pattern=pattern, python=python))
    elif isinstance(shape, Entries) and shape.item is not None:
        yield from _visit_entries(shape, whole)


def _select_field(kind: Any, index: int, whole: Variable) -> Variable:
    """Return the part with this index of a tuple or struct of the class `kind`."""
    if isinstance(kind, Words):  # the string is the first word whose flag is true
        return replace(whole, pattern=f"{whole.pattern} = {_escape(repr(kind[index]))}", python=None, is_relation=True)
    if kind is Maybe and index == 0:
        return replace(whole, pattern=f"{whole.pattern} ≠ None", python=None, is_relation=True)
    if kind is Maybe or (kind is ExtendedState and index == 0):
        return replace(whole, python=None)
    if kind is Padded:  # an unused item 0, and a vector
        selector, code = ("", "[1:]") if index else ("[0]", "[0]")
    else:
        selector = code = _format_selector(kind, index)
        if isinstance(kind, type) and issubclass(kind, KeyedStruct):
            code = f"[{field_names(kind)[index]!r}]"
    python = whole.python and whole.python._replace(expression=whole.python.expression + code)
    if whole.pattern == f"{{owner}}.{STATE}" and selector.startswith("."):  # i.clock is shorter than i.state.clock
        return replace(whole, name=selector[1:], pattern="{owner}" + selector, python=python)
    return replace(whole, name=whole.name + selector, pattern=whole.pattern + _escape(selector), python=python)


def _format_selector(kind: Any, index: int) -> str:
    key = names[index] if (names := field_names(kind)) else index
    return f".{key}" if str(key).isidentifier() else f"[{key!r}]"


def _escape(text: str) -> str:
    return text.replace("{", "{{").replace("}", "}}")


def _visit_entries(shape: Entries, whole: Variable) -> Iterator[Variable]:
    """Yield the membership in a set, dict or queue, the order of a queue, and the other parts of an entry."""
    keys, outer = list(shape.keys().values()), len(whole.symbol.takes)

    def format_key(first: int) -> str:
        """Return the key as a pattern, such as "{1}, {2}": the function's arguments from number `first` on."""
        return ", ".join(add_offset(f"{{{i}}}", key.offset) for i, key in enumerate(keys, first))

    symbol = whole.symbol._replace(takes=(*whole.symbol.takes, *(key.sort for key in keys)))
    key = format_key(outer)
    member = key if len(keys) == 1 else f"({key})"
    collection = f"dom({whole.pattern})" if shape.kind is dict else whole.pattern
    note = _describe_key(shape, whole.name)
    yield Variable(symbol, whole.name, f"{member} ∈ {collection}", None, whole.present, is_relation=True, note=note)
    if shapes.has_order(shape):
        order = f"index({whole.pattern}, {key}) < index({whole.pattern}, {format_key(len(keys))})"
        meaning = f"index({whole.name}, ...) is the position of an entry in {whole.name}"
        yield Variable(shapes.order_symbol(shape, symbol.name), whole.name, order, None, is_relation=True, note=meaning)
    rest, path, python = shapes.non_key_shape(shape), symbol.name + shapes.ENTRY, None
    if shape.kind is dict and isinstance(rest, Fields):  # its entries are pairs (key, value)
        _, (path, rest) = rest.with_paths(path)
        has_plain_key = not note and not any(key.offset for key in keys)
        if whole.python and has_plain_key:
            letters, mapping = ", ".join(choose_letters(symbol.takes)[outer:]), whole.python.expression
            python = PythonAccess(f"{mapping}[{letters}]", (*whole.python.loops, f"for {letters} in {mapping}"))
    present = smt.and_(whole.present, symbol.at_axes())
    entry = Variable(symbol._replace(name=path), whole.name, f"{whole.pattern}[{key}]", python, present)
    yield from _visit(rest, entry)


def _describe_key(shape: Entries, name: str) -> str:
    """Say which parts of an entry stand for it in a formula; nothing if it is a number or a plain tuple of numbers."""
    entry: Any = shape.item
    word, skipped = "entry", 0
    if shape.kind is dict:  # only the key of a pair counts, so the first index of each path is skipped
        (entry, _), word, skipped = entry.parts, "key", 1
    if not isinstance(entry, Fields) or (entry.kind is tuple and list(entry.parts) == list(shape.keys().values())):
        return ""
    selectors = []
    for indexes in list(shape.keys()):
        text = "e"
        part: Any = entry
        for index in indexes[skipped:]:
            text, part = text + _format_selector(part.kind, index), part.parts[index]
        selectors.append(text)
    return f"each {word} e of {name} is written as ({', '.join(selectors)})"
