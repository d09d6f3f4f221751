"""Pieces of TLA+ text: their layout, and the expressions that read a part of a stored value."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from textwrap import indent
from typing import Any

from .shapes import Entries, Fields, Scalar, Shape, Vector, field_names, non_key_shape
from .terms import BOOL, Term
from .texts import Words
from .values import Maybe

WIDTH = 72


def quote(text: str | None) -> str:
    """Format a string, or None, as a TLA+ string."""
    return json.dumps("none" if text is None else text)


def lay_out(head: str, *parts: str, tail: str = "", by: str = "  ") -> str:
    """Put the parts after the head: on one line if that is short, and else indented below it."""
    line = " ".join((head, *parts)) + tail
    return (
        line if len(line) <= WIDTH and "\n" not in line else "\n".join((head, *(indent(p, by) for p in parts))) + tail
    )


def enclose(left: str, text: str, right: str) -> str:
    """Put the text between two delimiters, with its lines aligned."""
    return left + text.replace("\n", "\n" + " " * len(left)) + right


def join_with(operator: str, parts: Sequence[str]) -> str:
    """Join the parts. The operator ends a line, because TLA+ reads a leading one as the bullet of a list."""
    return lay_out(*(part + operator for part in parts[:-1]), parts[-1], by="") if parts else ""


def format_record(kind: Any, parts: Sequence[str]) -> str:
    """Format a record, or a tuple if the type has no named fields."""
    if names := field_names(kind):
        return enclose("[", join_with(",", [lay_out(f"{n} |->", x) for n, x in zip(names, parts, strict=True)]), "]")
    return enclose("<<", join_with(",", parts), ">>")


def selectors(shape: Fields) -> list[str]:
    """Return the suffix that selects each part of a tuple or a record, such as `.name` or `[1]`."""
    return [f".{name}" for name in field_names(shape.kind)] or [f"[{i + 1}]" for i in range(len(shape.parts))]


def format_offset(text: str, offset: int) -> str:
    """Format `text + offset`."""
    return f"({text} {'+' if offset > 0 else '-'} {abs(offset)})" if offset else text


def format_access(read: Term, args: Iterator[str], path: str, text: str, shape: Any) -> str:
    """Format the function application `read` as an access to the TLA+ value `text` with this path and shape."""
    if isinstance(shape, Scalar):
        return format_offset(text, -shape.offset)
    if isinstance(shape, Vector):
        return format_access(read, args, path, f"{text}[{next(args)}]", shape.item)
    if isinstance(shape, Fields) and shape.kind is Maybe:  # TLC refuses to compare a number with a string
        has = f'ToString({text}) # ToString("none")'
        if read.data.name == f"{path}.test":
            return has
        inside = format_access(read, args, f"{path}.value", text, shape.parts[1])
        return f"(IF {has} THEN {inside} ELSE {'FALSE' if read.sort == BOOL else 1})"
    if isinstance(shape, Fields) and isinstance(shape.kind, Words):
        return f"{text} = {quote(shape.kind[int(read.data.name.rpartition('.')[2])])}"
    if isinstance(shape, Fields):
        for (inner, part), selector in zip(shape.with_paths(path), selectors(shape), strict=True):
            if f"{read.data.name}.".startswith(f"{inner}."):
                return format_access(read, args, inner, text + selector, part)
    assert isinstance(shape, Entries)
    if shape.kind is tuple and read.data.name == f"{path}.ahead":
        keys = (f" /\\ {x} = {next(args)}" for n in ("m_", "n_") for x in key_expressions(shape.item, f"{text}[{n}]"))
        return f"\\E m_, n_ \\in DOMAIN {text} : m_ < n_{''.join(keys)}"
    text = f"Range({text})" if shape.kind in (tuple, sorted) else text
    entry, tests = "entry" + "_" * path.count(".entry"), list[tuple[str, str]]()
    if whole := _format_key(shape.item, entry, args, tests.append):
        return f"{whole} \\in {text}"
    matches = " /\\ ".join(f"{left} = {right}" for left, right in tests) or "TRUE"
    if read.data.name == path:
        return f"\\E {entry} \\in {text} : {matches}"
    inside = format_access(read, args, f"{path}.entry", entry, non_key_shape(shape))
    if read.sort == BOOL:
        return f"\\E {entry} \\in {text} : {matches} /\\ {inside}"
    return f"Greatest({{{inside} : {entry} \\in {{{entry} \\in {text} : {matches}}}}})"


def key_expressions(shape: Shape | None, text: str) -> Iterator[str]:
    """Yield the expressions for the key of the entry `text`."""
    if isinstance(shape, Scalar):
        yield format_offset(text, -shape.offset)
    for part, selector in zip(shape.parts, selectors(shape), strict=True) if isinstance(shape, Fields) else ():
        yield from key_expressions(part, text + selector)


def _format_key(shape: Any, text: str, args: Iterator[str], note: Callable[[tuple[str, str]], None]) -> str | None:
    """Format the part `text` of an entry if it consists only of its key; else `note` the key's pieces, return None."""
    if isinstance(shape, Scalar):
        return format_offset(next(args), shape.offset)
    if not isinstance(shape, Fields):
        return None
    parts = {
        text + s: _format_key(part, text + s, args, note) for s, part in zip(selectors(shape), shape.parts, strict=True)
    }
    known = {left: right for left, right in parts.items() if right}
    if len(known) == len(parts):
        return format_record(shape.kind, list(known.values()))
    for piece in known.items():
        note(piece)
    return None
