"""Formats a read of a stored value as a TLA+ expression.

The prover's formulas encode a nested value as flat SMT functions, whereas in TLA+ it has
the same structure as in Python. So each function application must be turned back into an access. At process i:

    state.clock(k)     becomes   clock[i][k]
    state.seen(k, t)   becomes   <<k, t>> \\in seen[i]

Terms:

- A *shape* is the inferred type of a stored value: a `Scalar`, a `Vector` with an item for each process, `Fields` of a
  tuple or record, or the `Entries` of a set, dict or queue.
- Three kinds of `Fields` are special: `Maybe` is a value or None, `Words` is one of several strings, and `Padded` is a
  vector with an unused item 0.
- A *path* is the dotted name of a part of a value, such as `state.clock`. It is also the name of its function.
- The *key* of an entry is the tuple of its scalars, by which the functions identify it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from ..trusted.smt.terms import BOOL, Term
from ..trusted.symexec.encoding import shapes
from ..trusted.symexec.encoding.shapes import Entries, Fields, Fixed, Padded, Scalar, Shape, Vector
from ..trusted.symexec.values import Maybe, Words
from .layout import format_offset, format_record, quote, selectors


def format_access(read: Term, args: Iterator[str], path: str, text: str, shape: Any) -> str:
    """Format the function application `read` as an access to the TLA+ value `text` with this path and shape.

    It descends through the shape, and adds one selector to `text` at each level. `args` yields the formatted
    arguments of `read`; a vector takes one as its index, and a collection takes those of its key.
    """
    if isinstance(shape, Scalar):
        return format_offset(text, -shape.offset)
    if isinstance(shape, Vector):
        return format_access(read, args, path, f"{text}[{next(args)}]", shape.item)
    if isinstance(shape, Fields) and shape.kind is Maybe:  # TLC refuses to compare a number with a string
        is_present = f'ToString({text}) # ToString("none")'
        if read.data.name == f"{path}.test":
            return is_present
        _, present = shape.parts
        inside = format_access(read, args, f"{path}.value", text, present)
        return f"(IF {is_present} THEN {inside} ELSE {'FALSE' if read.sort == BOOL else 1})"
    if isinstance(shape, Fields) and isinstance(shape.kind, Words):
        _, _, word_index = read.data.name.rpartition(".")
        return f"{text} = {quote(shape.kind[int(word_index)])}"
    if isinstance(shape, Fields) and shape.kind is Padded:
        first, rest = shape.parts
        if read.data.name.startswith(f"{path}.first"):
            return format_access(read, args, f"{path}.first", f"{text}[1]", first)
        return format_access(read, args, f"{path}.rest", f"Tail({text})", rest)
    if isinstance(shape, Fields):
        # Descend into the part whose path is a prefix of the function's name.
        for (inner, part), selector in zip(shape.with_paths(path), selectors(shape), strict=True):
            if f"{read.data.name}.".startswith(f"{inner}."):
                return format_access(read, args, inner, text + selector, part)
    assert isinstance(shape, Entries)
    return _format_entry_access(read, args, path, text, shape)


def _format_entry_access(read: Term, args: Iterator[str], path: str, text: str, shape: Entries) -> str:
    """Do the work of `format_access` for a set, a dict or a queue: test for a key, or read a part of its entry.

    `args` yields the key. If that is the whole entry, the result is a test of membership. Otherwise it searches for
    an entry whose fields match the key.
    """
    if shape.kind is tuple and read.data.name == f"{path}.ahead":  # two keys: is the first at an earlier position?
        fields = [x for position in ("m_", "n_") for x in key_expressions(shape.item, f"{text}[{position}]")]
        have_keys = "".join(f" /\\ {field} = {next(args)}" for field in fields)
        return f"\\E m_, n_ \\in DOMAIN {text} : m_ < n_{have_keys}"
    # `kind` is the Python type; `sorted` stands for a sorted sequence. A sequence is searched as the set of its items.
    text = f"Range({text})" if shape.kind in (tuple, sorted) else text
    entry = "entry" + "_" * path.count(".entry")  # nested collections need different bound names
    keyed = shape.item
    if shape.kind is dict:  # an entry is a pair, whose second part does not belong to the key
        assert isinstance(shape.item, Fields)
        key_shape, _ = shape.item.parts
        keyed = Fields(tuple, (key_shape, Fixed(None)))
    tests: list[tuple[str, str]] = []
    if full_key := _format_key(keyed, entry, args, tests.append):
        return f"{full_key} \\in {text}"
    matches = " /\\ ".join(f"{left} = {right}" for left, right in tests) or "TRUE"
    if read.data.name == path:
        return f"\\E {entry} \\in {text} : {matches}"
    inside = format_access(read, args, f"{path}.entry", entry, shapes.non_key_shape(shape))
    if read.sort == BOOL:
        return f"\\E {entry} \\in {text} : {matches} /\\ {inside}"
    # Greatest takes the number from the matching entry. Unlike CHOOSE, it also has a value if no entry matches.
    return f"Greatest({{{inside} : {entry} \\in {{{entry} \\in {text} : {matches}}}}})"


def key_expressions(shape: Shape | None, text: str) -> Iterator[str]:
    """Yield the expressions for the key of the entry `text`."""
    if isinstance(shape, Scalar):
        yield format_offset(text, -shape.offset)
    elif isinstance(shape, Fields) and shape.kind is not Padded:
        for part, selector in zip(shape.parts, selectors(shape), strict=True):
            yield from key_expressions(part, text + selector)


def _format_key(shape: Any, text: str, args: Iterator[str], require: Callable[[tuple[str, str]], None]) -> str | None:
    """Format the entry (or part of one) with the key `args`, such as `<<k, t>>`. If it has more than its key, return
    None, and pass to `require` each pair (access within `text`, required value)."""
    if isinstance(shape, Scalar):
        return format_offset(next(args), shape.offset)
    if not isinstance(shape, Fields) or shape.kind is Padded:
        return None
    fields = zip(selectors(shape), shape.parts, strict=True)
    parts = {text + s: _format_key(part, text + s, args, require) for s, part in fields}
    known = {left: right for left, right in parts.items() if right}
    if len(known) == len(parts):
        return format_record(shape.kind, list(known.values()))
    for piece in known.items():
        require(piece)
    return None
