"""Finds the last statement of a script: the call that fails, or an assertion on what the library returns.

The check has compared views, which the replica class builds from its reads of the library, such as `str(text)`. The
script has no class, so it compares reads. Two reads may differ for a harmless reason, as the ids of two replicas do. So
a read counts only if its value is a part in which the views differ, and is that same part in every view of the run.

For the views {"text": "ab"} and {"text": "a"}, the part has the keys ("text",). If `str(text1)` gave "ab" and
`str(text2)` gave "a", these reads share the expression form `str(<0 Text>)`, and the assertion is
`str(text1) == str(text2)`.
"""

import ast
import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

from .recording import PLACEHOLDER, REFERENCE, Recording, Statement, make_placeholder

_SORTING = re.compile(r"(?i)sort|set\(|\{[^{}:]* for ")
"""A word with "sort", a call of `set`, or a set comprehension."""
Keys = tuple[str | int, ...]
"""The way from a view to one of its parts."""


class Ending(NamedTuple):
    """The last `statement` of a script. For an assertion, `values` are those of its two sides while the bug remains.

    None stands for a part that a view lacks, which the library may give as any empty value. `is_whole` says that
    the sides are whole views, which may list even the empty containers that a replica has merely opened.
    """

    statement: Statement
    values: tuple[Any, ...] = ()
    is_whole: bool = False


def is_part(value: Any, part: Any) -> bool:
    """Return whether a value from the library is this part of a view. A view may leave out what is empty."""
    return not value if part is None else bool(value == part)


def may_sort_view(source: str) -> bool:
    """Return whether the method `view` in this source, or a function that it calls, sorts something or makes a set."""
    names = ["view"]
    for name in names:  # the list grows
        # A definition of the name, and the lines below it that are empty or indented further.
        definition = rf"^( *)(?:(?:async|def|function|const|static) )*{name}(?:\(| =)(?P<body>.*\n(?:\1[ \t].*\n|\n)*)"
        bodies = "".join(match["body"] for match in re.finditer(definition, f"{source}\n", re.MULTILINE))
        if _SORTING.search(bodies) or (name == "view" and not bodies):
            return True
        names += sorted({*re.findall(r"(\w+)\(", bodies)}.difference(names))
    return False


def _is_sorted_plainly(items: list[Any], is_javascript: bool) -> bool:
    """Return whether a script, which sorts without a key, would bring these items into this order."""
    types = set(map(type, items))
    if not (types <= {str} or types <= {int, float}):
        return False
    return items == (sorted(items, key=str) if is_javascript else sorted(items))


def get_part(view: Any, keys: Keys) -> Any:
    """Return a part of a view; None if it has no such part."""
    with suppress(LookupError, TypeError):
        for key in keys:
            view = view[key]
        return view
    return None


def list_differences(one: Any, other: Any, keys: Keys = ()) -> Iterator[tuple[Keys, Any, Any]]:
    """Yield the parts in which two views differ, each before its own parts. Whole maps of fields come last."""
    if one == other:
        return
    are_maps = isinstance(one, dict) and isinstance(other, dict)
    if keys or not are_maps:
        yield keys, one, other
    if are_maps:
        for key in one | other:
            yield from list_differences(one.get(key), other.get(key), (*keys, key))
        if not keys:
            yield keys, one, other
    elif isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        for index, items in enumerate(zip(one, other, strict=True)):
            yield from list_differences(*items, keys=(*keys, index))


class _Reads:
    """The `view` of one call phase, and its reads `by_form`: each under its whole expression.

    The expressions start from *root objects*, those of earlier phases. In an expression form, each has a placeholder
    with its position and type. `roots` has the result reference for each placeholder.
    """

    def __init__(self, recording: Recording, phase: int) -> None:
        self.phase, self.view = phase, json.loads(recording.phases[phase].view or "null")
        top = (one for one in recording.statements if one.phase == phase and not one.parent)
        own = {one.id: one for one in top if one.kind != "reader"}
        root_ids = dict.fromkeys(id for one in own.values() for id in one.operands if id not in own)
        roots = (recording.by_id[id] for id in root_ids)
        self.roots = {make_placeholder(f"{index} {root.type}"): root.reference for index, root in enumerate(roots)}
        labels = {reference: label for label, reference in self.roots.items()}
        self.by_form: dict[str, Statement] = {}
        for one in own.values():
            if one.value is not None:
                form = REFERENCE.sub(lambda match: labels[match[0]], recording.expand(one.code, own))
                self.by_form[form] = one


class Comparisons:
    """Proposes assertions for a recording. `may_sort` says that the class may sort a list that it has read."""

    def __init__(self, recording: Recording, may_sort: bool) -> None:
        self._recording, self._may_sort = recording, may_sort
        self._views = [_Reads(recording, index) for index, phase in enumerate(recording.phases) if phase.view]

    def compare_replicas(self, one: int, other: int) -> Iterator[Ending]:
        """Yield assertions that two replicas show the same in the end."""
        return self._compare(self._list_views(one)[-1], self._list_views(other)[-1])

    def compare_around_last_step(self, me: int) -> Iterator[Ending]:
        """Yield assertions that the last step of a replica does not change what it shows."""
        return self._compare(*self._list_views(me)[-2:])

    def compare_with_expected(self, me: int, expected: Any) -> Iterator[Ending]:
        """Yield assertions that a replica shows the view `expected` in the end."""
        reads, is_javascript = self._list_views(me)[-1], self._recording.is_javascript
        has_readers = any(one.kind == "reader" and one.phase == reads.phase for one in self._recording.statements)
        for keys, actual, wanted in list_differences(reads.view, expected):
            if has_readers and not keys:  # the expected view may have a field that only the wrapper adds
                continue
            # How the library shows a part that should be missing is known only for a list or a text that it has.
            if wanted is None and not isinstance(actual, list):
                continue
            wanted = [] if wanted is None else wanted
            if self._is_sorted(keys) and not _is_sorted_plainly(wanted, is_javascript):
                continue
            literal = self._recording.write_literal(wanted)
            for form in self._list_forms(keys):
                if side := self._write_read(reads, form, keys):
                    # The literal has only the types of JSON, whereas the library may return a tuple.
                    if not is_javascript and isinstance(wanted, list | dict) and not self._is_sorted(keys):
                        side = f"json.loads(json.dumps({side}))"
                    yield self._assert(side, literal, (actual, wanted), is_whole=not keys)

    def compare_as_in_error(self, error: str) -> Iterator[Ending]:
        """Yield assertions for an error of the class itself that ends in "ACTUAL instead of EXPECTED".

        This is how a wrapper reports that, say, an old version of a document has changed.
        """
        # With these words a wrapper says that it has computed the expected value itself, so no earlier read has it.
        if " goes wrong, in result: " in error:
            return
        earlier, latest = self._split_reads()
        for keys, actual, expected in list_differences(*_parse_quoted_values(error)):
            if self._recording.mismatch and len(keys) > 1:  # a small part may equal a read of something else
                continue
            if actual is None and isinstance(expected, list):  # of an empty list, a view reads only the length
                actual, expected = 0, len(expected)
            for early in reversed(earlier) if expected is not None else ():
                late = latest.get(self._describe(early))
                if late and early.data == expected and is_part(late.data, actual):
                    yield self._assert(late.reference, early.reference, (actual, expected))
                    break

    def _split_reads(self) -> tuple[list[Statement], dict[str, Statement]]:
        """Split the reads of the failing replica at its last call that no view makes, such as an edit.

        Return those before it, and of those after it the latest for each `_describe`. Only reads that some view makes
        too count: a value that the class has computed may equal an earlier read by chance.
        """
        recording, last = self._recording, self._recording.last_phase
        me = recording.phases[last].replica
        own = [one for one in recording.statements if recording.get_phase(one).replica == me and one.kind != "reader"]
        in_views = {self._describe(one) for one in own if recording.get_phase(one).view}
        edits = [one for one in own if one.kind == "call" and one.phase == last and self._describe(one) not in in_views]
        if not edits:
            return [], {}
        reads = [one for one in own if one.value is not None and not one.parent and self._describe(one) in in_views]
        border = edits[-1].id
        before = [one for one in reads if one.id < border]
        latest_after = {self._describe(one): one for one in reads if one.id > border}
        return before, latest_after

    def _describe(self, read: Statement) -> str:
        """Return the code of a statement, with the type of each operand in its place."""
        return REFERENCE.sub(lambda match: self._recording.by_id[int(match[1])].type, read.code)

    def _list_views(self, me: int) -> list[_Reads]:
        return [reads for reads in self._views if self._recording.phases[reads.phase].replica == me]

    def _compare(self, one: _Reads, other: _Reads) -> Iterator[Ending]:
        for keys, *parts in list_differences(one.view, other.view):
            for form in self._list_forms(keys):
                left, right = self._write_read(one, form, keys), self._write_read(other, form, keys)
                if left and right:
                    yield self._assert(left, right, tuple(parts), is_whole=not keys)

    def _is_sorted(self, keys: Keys) -> bool:
        """Return whether the class may have sorted this part of its views. Then the library's order means nothing."""
        found = (get_part(reads.view, keys) for reads in self._views)
        parts = [part for part in found if part is not None]
        return self._may_sort and all(isinstance(part, list) for part in parts)

    def _list_forms(self, keys: Keys) -> Iterator[str]:
        """Yield the expressions that give this part in every view that has it."""
        if any(self._is_sorted(keys[:length]) for length in range(len(keys))):
            return
        is_sorted = self._is_sorted(keys)
        items = (item for reads in self._views for item in get_part(reads.view, keys) or ())
        if is_sorted and any(isinstance(item, dict) for item in items):  # sorting these takes a key
            return

        def agrees(reads: _Reads, form: str) -> bool:
            part = get_part(reads.view, keys)
            if form not in reads.by_form:
                return part is None
            value = reads.by_form[form].data
            if is_sorted and isinstance(value, list) and part:
                return sorted(value, key=json.dumps) == sorted(part, key=json.dumps)
            return is_part(value, part)

        having = (reads for reads in self._views if get_part(reads.view, keys) is not None)
        for form in dict.fromkeys(form for reads in having for form in reads.by_form):
            if all(agrees(reads, form) for reads in self._views):
                yield form

    def _write_read(self, reads: _Reads, form: str, keys: Keys) -> str | None:
        """Return the code for an expression in one view. It is added there if the class has skipped it as empty."""
        read = reads.by_form.get(form) or self._add_read(reads, form)
        if read is None:
            return None
        if self._recording.is_javascript and len(keys) > 1:  # after a repair, both views may lack this inner part
            for one in (read, *self._recording.list_sources(read)):
                owner = self._recording.by_id[one.operands[0]] if one.operands else None
                if owner and owner.phase == reads.phase:
                    one.code = re.sub(rf"^{owner.reference}(?:\.|(?=\[))", f"{owner.reference}?.", one.code)
        if not self._is_sorted(keys):
            return read.reference
        return f"[...{read.reference}].sort()" if self._recording.is_javascript else f"sorted({read.reference})"

    def _add_read(self, reads: _Reads, form: str) -> Statement | None:
        """Append a statement with this expression form to a view; None if the view lacks one of its roots."""
        code = PLACEHOLDER.sub(lambda match: reads.roots.get(match[0], match[0]), form)
        if PLACEHOLDER.search(code):
            return None
        if self._recording.is_javascript:  # its last call becomes optional, as in `count?.toJSON()`
            code = re.sub(r"(?<=[\w\]])\.(?=\w+\(\)$)", "?.", code)
        read, statements = self._recording.create("get", code, reads.phase), self._recording.statements
        end = max(index for index, one in enumerate(statements) if one.phase <= reads.phase)
        statements.insert(end + 1, read)
        return read

    def _assert(self, left: str, right: str, values: tuple[Any, ...], is_whole: bool = False) -> Ending:
        return Ending(self._recording.create_assertion(left, right), values, is_whole)


def _parse_quoted_values(error: str) -> tuple[Any, Any]:
    """Return the actual and the expected value in the message of a wrapper; twice None for another message."""
    error = re.sub(r"it showed (.*), and now shows (.*)", r"\2 instead of \1", error)  # a wrapper from precede 0.7
    error = re.sub(r" \([^()]*, line \d+\)$", "", error)
    if match := re.search(r": ([\[{].*) instead of (.*)", error):
        for parse in (json.loads, ast.literal_eval):
            with suppress(ValueError, SyntaxError, RecursionError):
                return parse(match[1]), parse(match[2])
    return None, None
