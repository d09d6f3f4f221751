"""Parses and formats TLA+ values as TLC prints them. The parsed values are comparable and hashable.

TLC's syntax and the Python types:
    integer, TRUE/FALSE, "string"     int, bool, str
    <<a, b>>                          tuple: a function on 1..n
    {a, b}, 1..3                      frozenset
    [f |-> a, g |-> b]                Function: a record is a function on strings
    (x :> a @@ y :> b)                Function; a tuple if its domain is 1..n
    p1                                Process: a model value, used under symmetry reduction
    ann, Nat, SUBSET Nat              Symbol: any other model value, or what TLC prints without enumerating it
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cached_property, lru_cache
from itertools import accumulate
from typing import Any

Value = Any
"""int, bool, str, Process, Symbol, tuple, frozenset or Function, nested."""

TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|-?\d+\b|\w+|\|->|<<|>>|:>|@@|\.\.|\S')
END = ""
"""The token after the last one."""
PROCESS = re.compile(r"p([1-9][0-9]{0,8})")
NAME = re.compile(r"[0-9_]*[A-Za-z]\w*", re.ASCII)
CONJUNCT = re.compile(r"^/\\ (\w+) = ", re.MULTILINE)
BRACKETS = {"(": ")", "[": "]", "{": "}", "<<": ">>"}
_DEPTH_CHANGES = dict.fromkeys(BRACKETS, 1) | dict.fromkeys(BRACKETS.values(), -1)
COMPOUND = re.compile(r"[(\[{\\]|<<|SUBSET |UNION ")
MAX_DEPTH = 60
MAX_INTERVAL = 256
"""A longer interval stays a `Symbol`, so that a few characters cannot fill the memory."""
ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "f": "\f"}
_ESCAPED = str.maketrans({"\\": "\\\\", '"': '\\"'} | {char: f"\\{letter}" for letter, char in ESCAPES.items()})
_DIGITS = re.compile(r"[0-9]+")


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

    @cached_property
    def sorted_pairs(self) -> list[tuple[Value, Value]]:
        """The pairs in a fixed order. Sorting formats each argument, which may be a whole message."""
        return sorted(self.pairs, key=lambda pair: natural_order(format_value(pair[0])))

    @cached_property
    def text(self) -> str:
        """The function in TLA+ syntax. Many states and reports share it."""
        if is_record(self):
            return f"[{', '.join(f'{name} |-> {format_value(part)}' for name, part in self.sorted_pairs)}]"
        return f"({' @@ '.join(f'{format_value(key)} :> {format_value(part)}' for key, part in self.sorted_pairs)})"


@dataclass(frozen=True)
class Process:
    """A process as a TLA+ model value, which is distinct from every number."""

    number: int


@dataclass(frozen=True)
class Symbol:
    """A value that is known only by its text: a model value, or a set or function that TLC did not enumerate."""

    text: str


class TlaParseError(ValueError):
    """The text is not a TLA+ value."""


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
    if max(accumulate(_DEPTH_CHANGES.get(token, 0) for token in tokens)) > MAX_DEPTH:
        raise TlaParseError(f"the value is nested deeper than {MAX_DEPTH} levels")
    try:
        value, index = _parse_at(tokens, 0)
    except IndexError:
        raise TlaParseError("the value ends too early") from None
    if tokens[index] != END:
        raise TlaParseError(f"{tokens[index]!r} follows the value")
    return value


@lru_cache(maxsize=64)
def parse_variable(text: str) -> Value:
    """Parse the value of a variable. An expression that `parse_value` refuses is a `Symbol` if its brackets match.

    The cache lets successive states share the variables that did not change. Raises `TlaParseError`.
    """
    try:
        return parse_value(text)
    except TlaParseError:
        expected: list[str] = []
        for token in TOKEN.findall(text):
            if token in BRACKETS:
                expected.append(BRACKETS[token])
            elif token == '"' or (token in BRACKETS.values() and (not expected or expected.pop() != token)):
                raise
        if expected or not COMPOUND.search(text):
            raise
        return Symbol(" ".join(text.split()))


def parse_state(text: str) -> dict[str, Value]:
    """Parse a printed state, a conjunction of "name = value", into its variables. Raises `TlaParseError`."""
    parts = CONJUNCT.split(text.strip())
    if parts[0].strip():
        name, equals, value = text.strip().partition(" = ")
        if not equals or not NAME.fullmatch(name):
            raise TlaParseError(f"{parts[0][:40]!r} is no variable of a state")
        return {name: parse_variable(value)}
    return {name: parse_variable(value.strip()) for name, value in zip(parts[1::2], parts[2::2], strict=True)}


def format_value(value: Value) -> str:
    """Format a value in TLA+ syntax, with sets and records in a fixed order."""
    if isinstance(value, bool):
        return "TRUE" if value else "FALSE"
    if isinstance(value, str):
        return '"' + value.translate(_ESCAPED) + '"'
    if isinstance(value, tuple):
        return f"<<{', '.join(map(format_value, value))}>>"
    if isinstance(value, Process):
        return f"p{value.number}"
    if isinstance(value, frozenset):
        return f"{{{', '.join(format_members(value))}}}"
    return value.text if isinstance(value, Symbol | Function) else str(value)


def is_same(first: Value, second: Value) -> bool:
    """Return whether two values are equal in TLA+. Python's == also takes 1 for TRUE, at any depth."""
    return first is second or (first == second and format_value(first) == format_value(second))


def format_members(values: Iterable[Value]) -> list[str]:
    """Format each value, and sort the texts."""
    return sorted(map(format_value, values), key=natural_order)


@lru_cache(maxsize=1024)
def natural_order(text: str) -> str:
    """Return a sort key under which 2 precedes 10, and no two texts tie, not even n1 and n01."""
    return _DIGITS.sub(lambda digits: digits[0].rjust(10, "0"), text) + "\0" + text


def is_record(value: Value) -> bool:
    """Return whether the value is a function whose arguments are all field names."""
    pairs = value.pairs if isinstance(value, Function) else ()
    return bool(pairs) and all(isinstance(name, str) and NAME.fullmatch(name) for name, _ in pairs)


def list_pairs(value: Value) -> list[tuple[Value, Value]]:
    """Return the arguments and values of a function, record or sequence in a fixed order; none for other values."""
    if isinstance(value, Function):
        return list(value.sorted_pairs)
    return list(enumerate(value, 1)) if isinstance(value, tuple) else []


def map_leaves(value: Value, convert: Callable[[Value], Value]) -> Value:
    """Return the value with each part converted that is no set, tuple or function."""
    if isinstance(value, Function):
        return Function(map_leaves(value.pairs, convert))
    if type(value) in (tuple, frozenset):
        return type(value)(map_leaves(part, convert) for part in value)
    return convert(value)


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
    if NAME.fullmatch(token):
        return Symbol(token), index + 1
    try:
        if tokens[index + 1] != "..":
            return int(token), index + 1
        low, high = int(token), int(tokens[index + 2])
        return frozenset(range(low, high + 1)) if high - low < MAX_INTERVAL else Symbol(f"{low}..{high}"), index + 3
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
