"""Parses and formats TLA+ values as TLC prints them. The parsed values are comparable and hashable.

TLC's syntax and the Python types:
    integer, TRUE/FALSE, "string"     int, bool, str
    <<a, b>>                          tuple: a function on 1..n
    {a, b}                            frozenset
    [f |-> a, g |-> b]                Function: a record is a function on strings
    (x :> a @@ y :> b)                Function; a tuple if its domain is 1..n
    p1                                Process: a model value, used under symmetry reduction
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

Value = Any
"""int, bool, str, Process, tuple, frozenset or Function, nested."""

TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|-?\d+|\w+|\|->|<<|>>|:>|@@|\S')
END = ""
"""The token after the last one."""
PROCESS = re.compile(r"p([1-9]\d*)")
ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "f": "\f"}


@dataclass(frozen=True)
class Function:
    """A TLA+ function whose domain is not 1..n, as its (argument, value) pairs."""

    pairs: frozenset[tuple[Value, Value]]

    def __getitem__(self, argument: Value) -> Value:
        """Return the value at `argument`. Raises KeyError outside the domain."""
        for key, value in self.pairs:
            if key == argument:
                return value
        raise KeyError(argument)


@dataclass(frozen=True)
class Process:
    """A process as a TLA+ model value, which is distinct from every number."""

    number: int


class TlaParseError(ValueError):
    """The text is not a TLA+ value of a type that this project's specifications use."""


def record(**fields: Value) -> Function:
    """Return the TLA+ record [name |-> value, ...]."""
    return Function(frozenset(fields.items()))


def function(pairs: Iterable[tuple[Value, Value]]) -> Value:
    """Return the TLA+ function with these pairs in canonical form: a tuple if its domain is 1..n."""
    distinct = frozenset(pairs)
    by_argument = dict(distinct)
    domain = range(1, len(by_argument) + 1)
    if all(type(argument) is int and argument in domain for argument in by_argument):
        return tuple(by_argument[n] for n in domain)
    return Function(distinct)


def parse_value(text: str) -> Value:
    """Parse the text of one value. Raises `TlaParseError`."""
    tokens = [*TOKEN.findall(text), END]
    try:
        value, index = _parse_at(tokens, 0)
    except IndexError:
        raise TlaParseError("the value ends too early") from None
    if tokens[index] != END:
        raise TlaParseError(f"{tokens[index]!r} follows the value")
    return value


def parse_state(text: str) -> dict[str, Value]:
    """Parse a printed state, a conjunction of "name = value", into its variables. Raises `TlaParseError`."""
    parts = re.split(r"^/\\ (\w+) = ", text.strip(), flags=re.MULTILINE)
    if parts[0].strip():
        name, equals, value = text.strip().partition(" = ")
        if not equals or not name.isidentifier():
            raise TlaParseError(f"{parts[0][:40]!r} is no variable of a state")
        return {name: parse_value(value)}
    return {name: parse_value(value) for name, value in zip(parts[1::2], parts[2::2], strict=True)}


def format_value(value: Value) -> str:
    """Format a value in TLA+ syntax, with sets and records in a fixed order."""
    if isinstance(value, bool):
        return "TRUE" if value else "FALSE"
    if isinstance(value, str):
        return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'
    if isinstance(value, tuple):
        return f"<<{', '.join(map(format_value, value))}>>"
    if isinstance(value, Process):
        return f"p{value.number}"
    if isinstance(value, frozenset):
        return f"{{{', '.join(sorted(map(format_value, value)))}}}"
    if isinstance(value, Function):
        if value.pairs and all(isinstance(argument, str) for argument, _ in value.pairs):
            return f"[{', '.join(sorted(f'{argument} |-> {format_value(v)}' for argument, v in value.pairs))}]"
        return f"({' @@ '.join(sorted(f'{format_value(key)} :> {format_value(v)}' for key, v in value.pairs))})"
    return str(value)


def _parse_at(tokens: list[str], index: int) -> tuple[Value, int]:
    """Parse the value that starts at token `index`; return it and the index after it."""
    token = tokens[index]
    if token == "{":
        items, index = _parse_items(tokens, index + 1, "}")
        return frozenset(items), index
    if token == "<<":
        items, index = _parse_items(tokens, index + 1, ">>")
        return tuple(items), index
    if token == "[":
        pairs, index = _parse_pairs(tokens, index + 1, "|->", ",", "]")
        return Function(frozenset(pairs)), index
    if token == "(":
        pairs, index = _parse_pairs(tokens, index + 1, ":>", "@@", ")")
        return function(pairs), index
    if token in ("TRUE", "FALSE"):
        return token == "TRUE", index + 1
    if token[:1] == '"' and len(token) > 1:
        return re.sub(r"\\(.)", lambda escape: ESCAPES.get(escape[1], escape[1]), token[1:-1]), index + 1
    if process := PROCESS.fullmatch(token):
        return Process(int(process[1])), index + 1
    try:
        return int(token), index + 1
    except ValueError:
        what = f"{token!r} is no value that precede knows" if token else "the value ends too early"
        raise TlaParseError(what) from None


def _parse_items(tokens: list[str], index: int, end: str) -> tuple[list[Value], int]:
    """Parse comma-separated values up to the token `end`."""
    items: list[Value] = []
    while tokens[index] != end:
        if items:
            index = _expect(tokens, index, ",")
        value, index = _parse_at(tokens, index)
        items.append(value)
    return items, index + 1


def _parse_pairs(
    tokens: list[str], index: int, arrow: str, separator: str, end: str
) -> tuple[list[tuple[Value, Value]], int]:
    """Parse the fields of a record, or the arguments and values of a function, up to the token `end`."""
    pairs: list[tuple[Value, Value]] = []
    while tokens[index] != end:
        if pairs:
            index = _expect(tokens, index, separator)
        if arrow == "|->":
            argument, index = tokens[index], index + 1
        else:
            argument, index = _parse_at(tokens, index)
        value, index = _parse_at(tokens, _expect(tokens, index, arrow))
        pairs.append((argument, value))
    return pairs, index + 1


def _expect(tokens: list[str], index: int, expected: str) -> int:
    if tokens[index] != expected:
        raise TlaParseError(f"{expected!r} is missing before {tokens[index] or 'the end'!r}")
    return index + 1
