r"""Says which TLA+ variable holds each part of a model's state and packets, and formats a read of a stored value.

A state with the fields `clock` and `seen` becomes two TLA+ variables of these names, each a function of the process,
with the same structure as in Python. In the prover's formulas, the same parts are flat SMT functions whose names begin
with a symbol path, such as "state.clock". So each function application is turned back into an access. At process i, for
an item of a vector, a member of a set of pairs, and a key of a dict:

    state.clock(k)     becomes   clock[i][k]
    state.seen(k, t)   becomes   <<k, t>> \in seen[i]
    state.last(k)      becomes   \E entry \in last[i] : entry[1] = k

`prover.trusted.symexec` defines shapes and paths. A scalar with an `offset` is stored as the function's value plus that
offset, as when a model stores `sender - 1`. The function `path(key)` says that a collection has an entry with that key,
and the functions `path.entry...(key)` give its other parts.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from precede.checker.core.tla_specs import variable_name
from ..trusted.smt.terms import BOOL, Symbol, Term
from ..trusted.symexec.encoding import shapes
from ..trusted.symexec.encoding.cells import Cell, ignore_obligation, to_cells
from ..trusted.symexec.encoding.shapes import (
    QUEUE,
    SORTED,
    Entries,
    Fields,
    Fixed,
    Padded,
    Scalar,
    Shape,
    Vector,
    arbitrary_value,
)
from ..trusted.symexec.introspection.classes import field_names
from ..trusted.symexec.translation.model_interface import STATE
from ..trusted.symexec.values import Maybe, Words
from .layout import format_offset, format_record, quote, selectors


class StateVariable(NamedTuple):
    """The part of a state that one TLA+ variable holds."""

    indexes: tuple[int, ...]  # where it is in the state
    path: str
    shape: Shape


class Root(NamedTuple):
    """A stored value, with the TLA+ text that reads it, such as "clock[i]"."""

    text: str
    shape: Shape


def state_variables(state: Shape) -> dict[str, StateVariable]:
    """Return the TLA+ variables by name: one for each field of a struct that is not constant, or else a single one."""
    if isinstance(state, Fields) and state.kind not in (Maybe, Padded) and (names := field_names(state.kind)):
        return {
            variable_name(names[i]): StateVariable((i,), path, part)
            for i, (path, part) in enumerate(state.with_paths(STATE))
            if not isinstance(part, Fixed)
        }
    return {"state": StateVariable((), STATE, state)}


def is_unchanged(shape: Shape, path: str, after: Sequence[Cell]) -> bool:
    """Return whether the formulas for the next state (`after`) leave the part at `path` syntactically unchanged."""
    # `arbitrary_value` is the part before the step, so its symbol cells say "each function keeps its value".
    return set(to_cells(shape, arbitrary_value(shape, path), path, ignore_obligation)) <= set(after)


def find_queue(roots: Mapping[str, Root], ahead: Symbol) -> tuple[str, Any]:
    """Return the TLA+ expression and the shape of the stored queue whose order is the relation `ahead`."""
    path = next(path for path in roots if is_within(ahead.name, path))
    text, shape = roots[path]
    while isinstance(shape, Fields):
        path, shape, text = select_field(ahead.name, path, shape, text)
    return text, shape


def is_within(path: str, outer: str) -> bool:
    """Return whether a path is `outer`, or leads to a part of it."""
    return f"{path}.".startswith(f"{outer}.")


def format_access(read: Term, args: Iterator[str], path: str, text: str, shape: Any) -> str:
    """Format the function application `read` as an access to the TLA+ value `text` with this path and shape.

    It descends through the shape, and adds one selector to `text` at each level. `args` yields the formatted
    arguments of `read`; a vector takes one as its index, and a collection takes those of its key. The name of the
    function, `read.data.name`, tells which field to descend into.
    """
    if isinstance(shape, Scalar):
        return format_offset(text, -shape.offset)
    if isinstance(shape, Vector):
        return format_access(read, args, path, f"{text}[{next(args)}]", shape.item)
    if isinstance(shape, Entries):
        return _format_entry_access(read, args, path, text, shape)
    return _format_field_access(read, args, path, text, shape)


def _format_field_access(read: Term, args: Iterator[str], path: str, text: str, shape: Fields) -> str:
    """Do the work of `format_access` for an optional value, a string, a padded vector, or a tuple or struct."""
    if shape.kind is Maybe:
        # None is the string "none". TLC refuses to compare that with a number, hence ToString.
        is_present = f'ToString({text}) # ToString("none")'
        if read.data.name == f"{path}.test":
            return is_present
        _, present = shape.parts
        inside = format_access(read, args, f"{path}.value", text, present)
        any_value = "FALSE" if read.sort == BOOL else 1  # an SMT function has some value even where Python has None
        return f"(IF {is_present} THEN {inside} ELSE {any_value})"
    if isinstance(shape.kind, Words):  # the function path.2 says "it is word 2"
        _, _, word_index = read.data.name.rpartition(".")
        return f"{text} = {quote(shape.kind[int(word_index)])}"
    if shape.kind is Padded:
        first, rest = shape.parts
        if read.data.name.startswith(f"{path}.first"):
            return format_access(read, args, f"{path}.first", f"{text}[1]", first)
        return format_access(read, args, f"{path}.rest", f"Tail({text})", rest)
    path, part, text = select_field(read.data.name, path, shape, text)
    return format_access(read, args, path, text, part)


def select_field(function: str, path: str, shape: Fields, text: str) -> tuple[str, Shape, str]:
    """Return the path, the shape and the TLA+ text of the field of a struct in which the named function lies."""
    for (inner, part), selector in zip(shape.with_paths(path), selectors(shape), strict=True):
        if is_within(function, inner):
            return inner, part, text + selector
    raise AssertionError(f"{function} is no part of {path}")


def _format_entry_access(read: Term, args: Iterator[str], path: str, text: str, shape: Entries) -> str:
    """Do the work of `format_access` for a set, a dict or a queue: test for a key, or read a part of its entry.

    `args` yields the key. If that is the whole entry, the result is a test of membership. Otherwise it searches for
    an entry whose fields match the key.
    """
    if shape.kind is QUEUE and read.data.name == f"{path}.ahead":
        return _format_queue_order(args, text, shape)
    text = f"Range({text})" if shape.kind in (QUEUE, SORTED) else text  # a sequence is searched as the set of its items
    entry = "entry" + "_" * path.count(".entry")  # nested collections need different bound names
    keyed = shape.item
    if shape.kind is dict:  # an entry is a pair, whose second part does not belong to the key
        assert isinstance(shape.item, Fields)
        key_shape, _ = shape.item.parts
        keyed = Fields(tuple, (key_shape, Fixed(None)))
    tests: list[tuple[str, str]] = []  # the equations by which an entry matches the key
    if full_key := _format_key(keyed, entry, args, tests):
        return f"{full_key} \\in {text}"
    matches = " /\\ ".join(f"{left} = {right}" for left, right in tests) or "TRUE"
    if read.data.name == path:  # the function says whether the key is present; any other reads a part of its entry
        return f"\\E {entry} \\in {text} : {matches}"
    inside = format_access(read, args, f"{path}.entry", entry, shapes.non_key_shape(shape))
    if read.sort == BOOL:
        return f"\\E {entry} \\in {text} : {matches} /\\ {inside}"
    # Greatest takes the number from the matching entry. Unlike CHOOSE, it also has a value if no entry matches.
    return f"Greatest({{{inside} : {entry} \\in {{{entry} \\in {text} : {matches}}}}})"


def _format_queue_order(args: Iterator[str], text: str, shape: Entries) -> str:
    """Format "in the queue `text`, the entry with the first key is before that with the second". `args` yields both."""
    fields = [x for position in ("m_", "n_") for x in key_expressions(shape.item, f"{text}[{position}]")]
    have_keys = "".join(f" /\\ {field} = {next(args)}" for field in fields)
    return f"\\E m_, n_ \\in DOMAIN {text} : m_ < n_{have_keys}"


def key_expressions(shape: Shape | None, text: str) -> Iterator[str]:
    """Yield the expressions for the key of the entry `text`: for a pair e of numbers, `e[1]` and `e[2]`."""
    if isinstance(shape, Scalar):
        yield format_offset(text, -shape.offset)
    elif isinstance(shape, Fields) and shape.kind is not Padded:
        for part, selector in zip(shape.parts, selectors(shape), strict=True):
            yield from key_expressions(part, text + selector)


def _format_key(shape: Any, text: str, args: Iterator[str], tests: list[tuple[str, str]]) -> str | None:
    """Format the entry `text`, or a part of one, from the key `args`; None if it has more than its key.

    A pair of scalars gives `<<k, t>>`. A pair of a scalar and a set gives None, and adds ("entry[1]", "k") to `tests`:
    the part of the entry that the key does determine, with its value.
    """
    if isinstance(shape, Scalar):
        return format_offset(next(args), shape.offset)
    if not isinstance(shape, Fields) or shape.kind is Padded:
        return None
    fields = zip(selectors(shape), shape.parts, strict=True)
    parts = {text + selector: _format_key(part, text + selector, args, tests) for selector, part in fields}
    known = {access: value for access, value in parts.items() if value}
    if len(known) == len(parts):
        return format_record(shape.kind, list(known.values()))
    tests.extend(known.items())
    return None
