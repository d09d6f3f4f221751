"""Writes the assertion for values that a wrapper has computed, such as the marks of a text or the shape of a tree.

`assertions` looks for a result of the library that equals a part of a view. Here the recorder has followed the objects
themselves, through the wrapper's `readers`, into a view or a failed comparison. So it knows their `Origin`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from itertools import chain
from typing import Any, NamedTuple

from .assertions import SEPARATOR, Ending, Keys, get_part, list_differences
from .recording import Origin, Recording, Statement
from .slicing import is_named_as_query


class _Access(NamedTuple):
    """The part with these `keys` of the result of `source`."""

    source: Statement
    keys: Keys = ()


class _Side(NamedTuple):
    """One of two compared values, as JSON data. Without an `origin`, it is what plain data would give."""

    value: Any
    origin: Origin | None = None


class OriginComparisons:
    """Proposes assertions for a recording, like `Comparisons`. Those that need less of the wrapper come first."""

    def __init__(self, recording: Recording) -> None:
        self._recording, self._is_javascript = recording, recording.is_javascript

    def compare_replicas(self, one: int, other: int) -> Iterator[Ending]:
        """Yield assertions that two replicas show the same in the end."""
        return self._compare_views(self._list_views(one)[-1], self._list_views(other)[-1])

    def compare_around_last_step(self, me: int) -> Iterator[Ending]:
        """Yield assertions that the last step of a replica does not change what it shows."""
        return self._compare_views(*self._list_views(me)[-2:])

    def compare_with_expected(self, me: int, expected: Any) -> Iterator[Ending]:
        """Yield assertions that a replica shows the view `expected` in the end."""
        return self._compare_views(self._list_views(me)[-1], _Side(expected))

    def compare_as_in_error(self, error: str) -> Iterator[Ending]:
        """Yield assertions for the comparison that has raised this error."""
        if (mismatch := self._recording.mismatch) is None:
            return
        actual, expected = _Side(*mismatch.actual), _Side(*mismatch.expected)
        before = [one for one in self._recording.statements if one.id <= mismatch.after]
        for keys in _list_fields(actual, expected):
            if f", in {keys[0]}: " in error:
                found = self._list_accesses(actual, keys) or self._find_last_read(before, get_part(actual.value, keys))
                found = [one for one in found if self._is_current(one.source, before)]
                yield from self._compare(actual, expected, keys, found)

    def _list_views(self, me: int) -> list[_Side]:
        return [
            _Side(json.loads(one.view), one.origin) for one in self._recording.phases if one.view and one.replica == me
        ]

    def _compare_views(self, one: _Side, other: _Side) -> Iterator[Ending]:
        for keys in _list_fields(one, other):
            if other.origin is None or self._list_accesses(other, keys):  # either view may be the wrong one
                yield from self._compare(one, other, keys, self._list_accesses(one, keys))

    def _list_accesses(self, side: _Side, keys: Keys) -> list[_Access]:
        """Return the ways to get a part of a value, the most direct first."""
        accesses: list[_Access] = []
        origin, part = side.origin, get_part(side.value, keys)
        for depth in range(len(keys) + 1):
            if origin and origin["id"]:
                accesses.insert(0, _Access(self._recording.by_id[origin["id"]], keys[depth:]))
            origin = origin["parts"].get(str(keys[depth])) if origin and keys[depth:] else None
        if accesses and accesses[0].keys and part and (read := self._find_inner_read(accesses[0].source, part)):
            accesses.insert(0, _Access(read))
        return accesses

    def _find_inner_read(self, reader: Statement, part: Any) -> Statement | None:
        """Return the only read within the call of a reader that gives this part. Strings and copies have no origin."""
        inner = {one.id: one for one in self._recording.statements if 0 < reader.start <= one.id < reader.id}
        equal = (one for one in inner.values() if one.value is not None and json.loads(one.value) == part)
        forms = {self._recording.expand(one.code, inner): one for one in equal}
        # An item of a list, such as the only part of a delta, may be just a piece after the repair.
        reads = [one for form, one in forms.items() if not re.search(r"\[\d+\]", form)]
        return reads[0] if len(reads) == 1 else None

    def _find_last_read(self, statements: list[Statement], part: Any) -> list[_Access]:
        """Return the last statement if it gives this string or number, as when it is an argument of the comparison."""
        if isinstance(part, list | dict):
            return []
        last = (one for one in statements[-1:] if one.value is not None and not re.search(r"\[\d+\]$", one.code))
        return [_Access(one) for one in last if json.loads(one.value or "") == part and not self._is_in_reader(one)]

    def _is_in_reader(self, statement: Statement) -> bool:
        return any(0 < one.start <= statement.id < one.id for one in self._recording.statements)

    def _is_current(self, read: Statement, statements: list[Statement]) -> bool:
        """Return whether nothing has changed a replica since a value was computed.

        An older value is a mirror that an event or a patch should have changed. No repair would change it in a script.
        """
        readers = (one for one in self._recording.list_sources(read) if one.kind == "reader")
        if any(one.phase != len(self._recording.phases) - 1 for one in chain([read], readers)):
            return False
        later = (one for one in statements if one.id > read.id and not self._is_in_reader(one))
        return all(is_named_as_query(one) for one in later if one.kind in ("call", "set"))

    def _compare(self, one: _Side, other: _Side, keys: Keys, accesses: list[_Access]) -> Iterator[Ending]:
        actual, expected = get_part(one.value, keys), get_part(other.value, keys)
        others = self._list_accesses(other, keys)
        for access in accesses:
            # A view omits what is empty, and the library does not. So both sides must be read in the same way.
            if alike := next((way for way in others if bool(way.keys) == bool(access.keys)), None):
                yield self._assert(self._write(access), self._write(alike), (actual, expected))
            elif not others:
                yield from self._compare_with_literal(access, actual, expected)

    def _compare_with_literal(self, access: _Access, actual: Any, expected: Any) -> Iterator[Ending]:
        if expected is None and not access.keys:
            if not isinstance(actual, list):  # it is unknown how the library shows that this is missing
                return
            expected = []
        literal = json.dumps(expected, ensure_ascii=False) if self._is_javascript else repr(expected)
        if re.search(r"""["'](?:\$bytes|NaN|nan|-?Infinity|-?inf)["']""", literal):  # JSON lacks the exact value
            return
        code = self._write(access)
        if self._is_javascript and None in (actual, expected):
            code += " ?? null"
        if expected and isinstance(expected, list | dict):  # the library may give a tuple, bytes or a counter
            code = f"JSON.parse(JSON.stringify({code}))" if self._is_javascript else f"json.loads(json.dumps({code}))"
        yield self._assert(code, literal.encode(errors="backslashreplace").decode(), (actual, expected))

    def _write(self, access: _Access) -> str:
        code = self._pass_out(access.source) if access.source.parent else access.source.reference
        for key in map(str, access.keys):
            if not self._is_javascript:
                code += f".get({key!r})"
            else:
                code += f".{key}" if key.isidentifier() else f"[{json.dumps(key)}]"
        return code

    def _pass_out(self, read: Statement) -> str:
        """Return code for the top level that gives the result of a statement within a transaction."""
        recording = self._recording
        results = recording.create("list", "[]", read.phase, name="results")
        code = f"{results.reference}.{'push' if self._is_javascript else 'append'}({read.reference})"
        position = next((index for index, one in enumerate(recording.statements) if one is read), 0)
        recording.statements.insert(position + 1, recording.create("store", code, read.phase, read.parent))
        recording.statements.insert(0, results)
        return f"{results.reference}[0]"

    def _assert(self, left: str, right: str, values: tuple[Any, Any]) -> Ending:
        last = len(self._recording.phases) - 1
        return Ending(self._recording.create("assert", left + SEPARATOR + right, last), values)


def _list_fields(one: _Side, other: _Side) -> Iterator[Keys]:
    """Yield the fields in which two values differ. If the only field holds a whole view, its own fields come first."""
    is_nested = isinstance(one.value, dict) and one.value.keys() in ({"view"}, {"result"})
    for depth in (2, 1) if is_nested else (1,):
        for keys, *_ in list_differences(one.value, other.value):
            if len(keys) == depth and all(isinstance(key, str) for key in keys):
                yield keys
