"""Formats the elements of TLA+, such as strings, TLA+ records and operators, and breaks long expressions into lines.

All functions take and return text, which may have several lines. For example, `format_record(Point, ["1", "2"])` gives
`[x |-> 1, y |-> 2]` for a named tuple with the fields x and y, and `<<1, 2>>` for a plain tuple.
"""

import json
import re
from collections.abc import Sequence
from textwrap import indent
from typing import Any

from ..trusted.symexec.encoding.shapes import Fields
from ..trusted.symexec.errors import Unsupported
from ..trusted.symexec.introspection.classes import field_names
from ..trusted.symexec.values import EnumWord

WIDTH = 72
"""An expression that is longer than this is broken into lines."""


def quote(text: str | None) -> str:
    """Format a string, or None, as a TLA+ string.

    An `EnumWord` is a string that stands for the `member` of an enum. That of an IntEnum or a StrEnum gives its value.
    """
    if isinstance(text, EnumWord) and isinstance(text.member, int | str):
        return str(int(text.member)) if isinstance(text.member, int) else quote(str(text.member.value))
    return json.dumps("none" if text is None else text)


def lay_out(head: str, *parts: str, tail: str = "", by: str = "  ") -> str:
    """Put the parts after the head: on one line if that is short, and else below it, each indented `by`."""
    line = " ".join((head, *parts)) + tail
    fits = len(line) <= WIDTH and "\n" not in line
    return line if fits else "\n".join((head, *(indent(p, by) for p in parts))) + tail


def enclose(left: str, text: str, right: str) -> str:
    """Put the text between two delimiters, with its lines aligned."""
    return left + text.replace("\n", "\n" + " " * len(left)) + right


def join_with(operator: str, parts: Sequence[str]) -> str:
    """Join the parts. The operator ends a line, because TLA+ reads a leading one as the bullet of a list."""
    return lay_out(*(part + operator for part in parts[:-1]), parts[-1], by="") if parts else ""


def format_record(kind: Any, parts: Sequence[str]) -> str:
    """Format a TLA+ record, or a tuple if the type has no named fields."""
    if names := field_names(kind):
        # A name in TLA+ consists of ASCII letters, digits and underscores, with at least one letter.
        for name in names:
            if not re.fullmatch(r"\w*[^\W\d_]\w*", name, re.ASCII):
                raise Unsupported(f"{name!r} is no name of a field in TLA+", "use letters, digits and underscores")
        return enclose("[", join_with(",", [lay_out(f"{n} |->", x) for n, x in zip(names, parts, strict=True)]), "]")
    return enclose("<<", join_with(",", parts), ">>")


def selectors(shape: Fields) -> list[str]:
    """Return the suffix that selects each part of a tuple or a TLA+ record, such as `.name` or `[1]`.

    `shape` is its inferred type: the Python class (`kind`) and the types of the `parts`.
    """
    return [f".{name}" for name in field_names(shape.kind)] or [f"[{i + 1}]" for i in range(len(shape.parts))]


def format_offset(text: str, offset: int) -> str:
    """Format `text + offset`."""
    return f"({text} {'+' if offset > 0 else '-'} {abs(offset)})" if offset else text


SEPARATOR = "-" * 79
