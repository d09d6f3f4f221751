"""Writes the assertion for values that a wrapper has computed, such as the marks of a text or the shape of a tree.

`assertions` looks for a result of the library that equals a part of a view. Here the recorder has followed the objects
themselves, through the wrapper's `readers`, into a view or a failed comparison. So it knows their `Origin`: the "id" of
the statement that gave an object (0: none), and the origins of its "parts". A reader's inner statements have the ids
from its `start` up to its own.

If the field "marks" of two views is the result of `listRuns(text.toDelta())`, the script asserts on that call. A value
may be reached in several ways (`_Access`): as a field of the whole view, or directly from the read that gave the field.
"""

import json
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from .assertions import Ending, Keys, get_part, list_differences
from .recording import REFERENCE, Origin, Recording, Statement, make_placeholder
from .slicing import is_named_as_query

_ITEM = re.compile(r"\[\d+\]")
_INEXACT = re.compile(r"""["'](?:\$bytes|NaN|nan|-?Infinity|-?inf)["']""")
"""What a view has in place of a value that JSON lacks."""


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

    def __init__(self, recording: Recording, may_sort: bool) -> None:
        self._may_sort = may_sort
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
                found = self._list_accesses(actual, keys) or self._find_last_read(before, actual.value)
                found = [one for one in found if self._is_current(one.source, before)]
                yield from self._compare(actual, expected, keys, found)

    def _list_views(self, me: int) -> list[_Side]:
        phases = self._recording.phases
        return [_Side(json.loads(one.view), one.origin) for one in phases if one.view and one.replica == me]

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
            origin = origin["parts"].get(str(keys[depth])) if origin and depth < len(keys) else None
        if accesses and accesses[0].keys and part:  # even the most direct way ends in a field of a larger result
            accesses = self._find_inner_read(accesses[0].source, keys[-1], part) + accesses
        if self._may_sort and isinstance(part, list):  # sorting in place may have changed nothing by chance
            return [one for one in accesses if one.source.kind == "reader"]
        return accesses

    def _list_inner_reads(self, reader: Statement) -> dict[str, Statement]:
        """Return the reads within the call of a reader, each under its expression in terms of the arguments."""
        inner = {one.id: one for one in self._recording.statements if 0 < reader.start <= one.id < reader.id}
        labels = {id: self._recording.by_id[id].code for one in inner.values() for id in one.operands}
        labels |= {id: make_placeholder(position) for position, id in enumerate(reader.operands)}
        reads = {}
        for one in inner.values():
            if one.value is not None:
                form = REFERENCE.sub(lambda match: labels[int(match[1])], self._recording.expand(one.code, inner))
                reads[form] = one
        # An item of a list, such as the only part of a delta, may be just a piece after the repair.
        return {form: one for form, one in reads.items() if not _ITEM.search(form)}

    def _find_inner_read(self, reader: Statement, key: str | int, part: Any) -> list[_Access]:
        """Return the only read within the call of a reader that gives a field. Strings and copies have no origin."""
        reads = [(one, one.data) for one in self._list_inner_reads(reader).values()]
        found = [_Access(one) for one, value in reads if value == part]
        found = found or [_Access(one, (key,)) for one, value in reads if one.kind == "reader" and value == {key: part}]
        return found if len(found) == 1 else []

    def _find_omitted_read(self, accesses: list[_Access], others: list[_Access]) -> list[_Access]:
        """Return the read of a field that one value omits as empty. `others` lead to it in the other value."""
        if not accesses or not others:
            return []
        reader, other_reader, direct = accesses[-1].source, others[-1].source, others[0]
        if reader.name != other_reader.name:
            return []
        own, other = self._list_inner_reads(reader), self._list_inner_reads(other_reader)
        return [_Access(own[form], direct.keys) for form in own if other.get(form) is direct.source]

    def _find_last_read(self, statements: list[Statement], fields: dict[str, Any]) -> list[_Access]:
        """Return the last statement if it gives the only compared field, a scalar, as in `{ text: doc.text }`."""
        values, last = list(fields.values()), statements[-1]
        if len(values) != 1 or not isinstance(values[0], str | int | float) or self._is_in_reader(last):
            return []
        is_equal = last.value is not None and last.data == values[0]
        return [_Access(last)] if is_equal and not _ITEM.search(last.code) else []

    def _is_in_reader(self, statement: Statement) -> bool:
        return any(0 < one.start <= statement.id < one.id for one in self._recording.statements)

    def _is_current(self, read: Statement, statements: list[Statement]) -> bool:
        """Return whether nothing has changed a replica since a value was computed.

        An older value is the wrapper's own copy of the data, which an event or a patch should have updated. A script
        lacks that update, so its assertion would still fail after a repair of the library.
        """
        last, sources = self._recording.last_phase, list(self._recording.list_sources(read))
        is_from_old_view = any(one.kind == "reader" and one.phase < last for one in sources)
        has_new_input = any(one.kind == "call" and one.phase == last for one in sources)
        if read.phase < last or (is_from_old_view and not has_new_input):
            return False
        later = (one for one in statements if one.id > read.id and not self._is_in_reader(one))
        return all(is_named_as_query(one) for one in later if one.kind in ("call", "set"))

    def _compare(self, one: _Side, other: _Side, keys: Keys, accesses: list[_Access]) -> Iterator[Ending]:
        """Yield assertions that two values have the same part `keys`. The `accesses` lead to it in the first."""
        actual, expected = get_part(one.value, keys), get_part(other.value, keys)
        others = self._list_accesses(other, keys)
        if actual is None:
            accesses = self._find_omitted_read(accesses, others) + accesses
        elif expected is None:
            others = self._find_omitted_read(others, accesses) + others
        for access in accesses:
            # A view omits what is empty, and the library does not. So both sides must be read in the same way.
            alike = next((way for way in others if bool(way.keys) == bool(access.keys)), None)
            if alike:
                yield self._assert(self._write(access), self._write(alike), (actual, expected))
            elif not others:
                yield from self._compare_with_literal(access, actual, expected)

    def _compare_with_literal(self, access: _Access, actual: Any, expected: Any) -> Iterator[Ending]:
        if expected is None and not access.keys:
            if not isinstance(actual, list):  # it is unknown how the library shows that this is missing
                return
            expected = []
        literal = self._recording.write_literal(expected)
        if _INEXACT.search(literal):
            return
        code = self._write(access)
        if self._is_javascript and None in (actual, expected):
            code += " ?? null"
        # The library may give a tuple, bytes or a counter.
        if expected and isinstance(expected, list | dict) and not access.source.code.startswith("JSON.parse("):
            code = f"JSON.parse(JSON.stringify({code}))" if self._is_javascript else f"json.loads(json.dumps({code}))"
        yield self._assert(code, literal.encode(errors="backslashreplace").decode(), (actual, expected))

    def _write(self, access: _Access) -> str:
        code = self._pass_out(access.source) if access.source.parent else access.source.reference
        for key in map(str, access.keys):
            if not self._is_javascript:
                code += f".get({json.dumps(key)})"
            else:
                code += f".{key}" if key.isidentifier() else f"[{json.dumps(key)}]"
        return code

    def _pass_out(self, read: Statement) -> str:
        """Return code for the top level that gives the result of a statement within a transaction."""
        recording = self._recording
        results = recording.create("list", "[]", read.phase, name="results")
        code = recording.write_append(results, read.reference)
        position = next((index for index, one in enumerate(recording.statements) if one is read), 0)
        recording.statements.insert(position + 1, recording.create("store", code, read.phase, read.parent))
        recording.statements.insert(0, results)
        return f"{results.reference}[0]"

    def _assert(self, left: str, right: str, values: tuple[Any, Any]) -> Ending:
        return Ending(self._recording.create_assertion(left, right), values)


def _list_fields(one: _Side, other: _Side) -> Iterator[Keys]:
    """Yield the fields in which two values differ. If the only field holds a whole view, its own fields come first."""
    is_nested = isinstance(one.value, dict) and one.value.keys() in ({"view"}, {"result"})
    for depth in (2, 1) if is_nested else (1,):
        for keys, *_ in list_differences(one.value, other.value):
            if len(keys) == depth and all(isinstance(key, str) for key in keys):
                yield keys
