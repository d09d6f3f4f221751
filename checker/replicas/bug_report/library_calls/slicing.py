"""Selects the recorded statements that a script needs.

That a script still fails without a call does not show that the call may go. If the library loses an update, the script
fails alike without the call that applies it, and would go on failing after the repair. So every call that may change a
replica stays; the search has already removed the needless steps. Only *optional* statements can go: queries, objects
that nothing uses, and the freeing of memory. Usually all of them can. If one matters, as when a query fills a cache,
delta debugging finds it.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Container, Iterable
from dataclasses import replace

from .assertions import Ending
from .recording import REFERENCE, Recording, Statement, UnsupportedRun

MAX_TRIALS = 40
"""Delta debugging runs at most so many scripts, since each starts a process and loads the library."""
MAX_DIFFERENT_CHARACTERS = 12
"""A string with more different characters is taken for encoded data."""
_QUERY = re.compile(
    r"(?:get|is|has|can|to|from|encode|decode|export|save)(?![a-z]).*"
    r"|keys|values|items|entries|length|size|kind|children|roots|parent|snapshot|value|marks|spans|diff|view"
    r"|\w*(?:[vV]ersion|[fF]rontiers)"
)
"""Usual names of methods that change nothing. A name that is missing here only makes a script longer."""
_COMMAND = re.compile(
    r"(?:set|bump|next|new|add|create|commit|advance|increment|update|apply|merge|load|checkout|revert|restore|reset"
    r"|flush|sync|get_?[aA]nd)(?![a-z])"
)
"""Starts of names that are no queries, whatever follows and whatever they return, as in `set_version`."""
_CONVERSION = re.compile(r"(?:from|encode|decode|export|save)(?![a-z])")
"""Such a method is a query only if it returns data. A number or a Boolean is the status of something that it did."""
_LIST_OF_REFERENCES = re.compile(r"\[\x00\d+\x00(?:, \x00\d+\x00)+\]")
_ITEM_ASSIGNMENT = re.compile(r"\x00\d+\x00\[.*\] = \x00\d+\x00")
_STRING = re.compile(r'"((?:[^"\\]|\\.)*)"')


def is_named_as_query(statement: Statement, more_names: Container[str] = ()) -> bool:
    """Return whether a statement presumably changes nothing. `more_names` are those of further queries."""
    if statement.kind == "call" and statement.name:
        if _COMMAND.match(statement.name) or (_CONVERSION.match(statement.name) and statement.type == "number"):
            return False
        is_named_so = _QUERY.fullmatch(statement.name) and (statement.type or statement.name in ("get", "children"))
        return statement.name in more_names or bool(is_named_so)
    return statement.kind in ("get", "item", "reader")


class Slicer:
    """Selects statements for the script with this `ending`."""

    def __init__(self, recording: Recording, ending: Ending) -> None:
        self._recording, last = recording, ending.statement
        self._statements = [*recording.statements, last] if last.kind == "assert" else recording.statements
        # Not every call in a view is a query: it may be something like `flush()`.
        in_views = [one for one in self._statements if one.kind == "call" and recording.phases[one.phase].view]
        self._queries = {one.name for one in in_views if one.type == "string" or one.id in last.operands}
        self._attachments = self._find_attachments()
        self._implied = self._list_implied()
        self._required = [last, *(one for one in self._statements if not self._is_optional(one))]
        if ending.is_whole:  # a whole view may list empty containers, so the calls that open them must stay
            opening = (one for one in self._statements if recording.phases[one.phase].kind in ("start", "reload"))
            self._required += [one for one in opening if one.kind in ("call", "set")]

    def _list_implied(self) -> dict[int, list[int]]:
        """Return for the id of each statement the ids that must stay if it does, besides its operands and parent."""
        implied: dict[int, list[int]] = defaultdict(list)
        for one in self._statements:
            if one.id in self._attachments:
                *_, item = one.operands
                implied[item].append(one.id)
            elif one.kind == "store":
                items, *_ = one.operands
                implied[items].append(one.id)
            elif one.kind in ("parameter", "return") and not self._is_needless_result(one):
                implied[one.parent].append(one.id)
            for id in one.operands:
                if self._recording.by_id[id].kind == "function":  # the calls that subscribe it and unsubscribe it
                    implied[id].append(one.id)
        return implied

    def is_query(self, statement: Statement) -> bool:
        """Return whether a statement presumably changes nothing."""
        return is_named_as_query(statement, self._queries)

    def _is_optional(self, statement: Statement) -> bool:
        if statement.kind == "call":
            return self.is_query(statement) or statement.name == "free"
        return statement.kind not in ("set", "with", "attempt", "throw") or statement.id in self._attachments

    def _is_needless_result(self, statement: Statement) -> bool:
        """Return whether a statement is the `return` of an arrow function that only passes on what an edit returns."""
        if statement.kind != "return" or not self._recording.is_javascript:
            return False
        callers = {one.id for one in self._statements if statement.parent in one.operands}
        is_used = any(callers.intersection(one.operands) for one in self._statements)
        return not is_used and all(self._recording.by_id[id].name.startswith("transact") for id in callers)

    def _find_attachments(self) -> set[int]:
        """Return the statements like `doc["text"] = Text()`, by which a class also sets up each new replica.

        Such a statement matters only if the script uses the new object.
        """
        by_id, forms = self._recording.by_id, {}
        read = {id for one in self._statements if one.kind in ("get", "call") for id in one.operands}
        for one in self._statements:
            if one.kind == "set" and _ITEM_ASSIGNMENT.fullmatch(one.code):
                owner, item = by_id[one.operands[0]], by_id[one.operands[-1]]
                if item.kind == "new" and item.code.endswith("()") and item.id in read:
                    forms[one.id] = owner.type, REFERENCE.sub("", one.code), item.type
        initial = {form for id, form in forms.items() if self._recording.phases[by_id[id].phase].kind == "start"}
        return {id for id, form in forms.items() if form in initial}

    def require_receipts(self) -> None:
        """Raise UnsupportedRun unless each receipt gives the library something that it has made at another replica.

        Otherwise the class itself does part of the replication, and no repair of the library would reach the script.
        """
        phases = self._recording.phases
        served = set()
        for one in self._required:
            if one.kind == "assert":
                continue
            makers = {phases[source.phase].replica for source in self._recording.list_sources(one)}
            if makers - {0, phases[one.phase].replica}:
                served.add(one.phase)
        if any(phase.kind == "receive" and index not in served for index, phase in enumerate(phases)):
            raise UnsupportedRun("the class does not pass each update straight to the library")

    def require_no_encoded_data(self, source: str) -> None:
        """Raise UnsupportedRun if the class, with this source, has encoded the library's data as a string.

        In the script that would be a literal, which stays as the faulty library made it. Encoded data has many
        different characters, unlike the values of operations.
        """
        for one in self._add_dependencies(self._required):
            for text in _STRING.findall(one.code) if one.kind != "assert" else ():
                if len(set(text)) > MAX_DIFFERENT_CHARACTERS and text not in source:
                    raise UnsupportedRun("the class itself encodes data of the library")

    def _add_dependencies(self, start: Iterable[Statement], narrows_scope: bool = False) -> list[Statement]:
        """Return these statements with all that they need.

        With `narrows_scope`, the list of objects that an undo manager watches keeps only those needed elsewhere.
        """
        kept, waiting = {0}, [one.id for one in start]  # 0 is the parent of the top level
        while waiting:
            if (id := waiting.pop()) not in kept:
                kept.add(id)
                one = self._recording.by_id[id]
                is_narrowed = narrows_scope and one.kind == "new" and "undo" in one.name.lower()
                code = _LIST_OF_REFERENCES.sub("", one.code) if is_narrowed else one.code
                waiting += [one.parent, *map(int, REFERENCE.findall(code)), *self._implied[id]]

        def narrow(match: re.Match[str]) -> str:
            return f"[{', '.join(item[0] for item in REFERENCE.finditer(match[0]) if int(item[1]) in kept)}]"

        return [
            replace(one, code=_LIST_OF_REFERENCES.sub(narrow, one.code)) for one in self._statements if one.id in kept
        ]

    def minimize(self, fails: Callable[[list[Statement]], bool]) -> list[Statement] | None:
        """Return few statements for which the script `fails` as the run did; None if even all of them do not."""
        for narrows_scope in (True, False):
            if fails(selected := self._add_dependencies(self._required, narrows_scope)):
                return selected
        needed = {one.id for one in selected}
        optional = [one for one in self._statements if one.id not in needed and self._may_matter(one)]
        if not fails(self._add_dependencies([*self._required, *optional])):
            return None
        # Delta debugging: try without each half of the optional statements, then each quarter, and so on.
        size, trials = len(optional), 0
        while size > 1:
            size = (min(size, len(optional)) + 1) // 2
            for end in range(len(optional), 0, -max(size, 1)):
                rest, trials = optional[: max(end - size, 0)] + optional[end:], trials + 1
                if trials <= MAX_TRIALS and fails(self._add_dependencies([*self._required, *rest])):
                    optional = rest
        return self._add_dependencies([*self._required, *optional])

    def _may_matter(self, statement: Statement) -> bool:
        """Return whether an optional statement may run code of the library, unlike a look into plain data."""
        if statement.kind != "get":
            return statement.kind in ("call", "new", "set", "subscribe", "return")
        is_method = re.search("function|method|^type$", statement.type, re.IGNORECASE)
        return not is_method and any(self._recording.by_id[id].type != "data" for id in statement.operands)
