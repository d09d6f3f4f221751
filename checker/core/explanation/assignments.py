"""Remembers which line last assigned each part of each value, throughout one run.

A `Link` is one assignment, and its `inputs` are the links of what its expression read. The *origins* of a value are the
links that it comes from directly. A container is known by its address, so aliases need no analysis.
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import dataclass, field
from typing import Any

from .buffer_entries import find_entry
from .evaluations import Evaluation
from .parts import WHOLE, Path, has_fields, is_atom, parts_of

UNCHANGED = " (unchanged)"
"""Ends the `value` of a link that has assigned the old value again."""


@dataclass(eq=False)
class Link:
    """An assignment of a variable, a part, a parameter or a function's result. `time` orders all links of a run.

    `value` says what it gave. If it `is_move`, it only gives a value another name. If it `is_skip`, it assigned
    nothing here but could have: it is a test whose other branch has an assignment, or leads to neighbouring parts.
    """

    evaluation: Evaluation
    time: int
    inputs: Set[Link]
    value: str = ""
    is_move: bool = False
    is_skip: bool = False


@dataclass
class _History:
    """The links that last assigned the `parts` of a container, by key. `updates` has the latest link of each expression
    that changed the whole container or skipped a change, under (expression, key of the part or None)."""

    container: Any
    parts: dict[Any, Link] = field(default_factory=dict)
    updates: dict[tuple[object, Any], Link] = field(default_factory=dict)


class Assignments:
    """The histories of all containers. They are kept alive, so that no address is used twice."""

    def __init__(self) -> None:
        self._histories: dict[int, _History] = {}

    def is_known(self, container: Any) -> bool:
        """Return whether a container has been seen before."""
        return id(container) in self._histories

    def last_of(self, container: Any, key: Any) -> Link | None:
        """Return the link that last assigned a part by itself."""
        return self._history_of(container).parts.get(key)

    def assign(self, container: Any, key: Any, link: Link) -> None:
        """Record the assignment of a part, or of unknown parts if `key` is `WHOLE`."""
        history = self._history_of(container)
        if link.is_skip:
            history.updates[link.evaluation.site, None if key is WHOLE else key] = link
            return
        if key is not WHOLE:
            history.parts[key] = link
            return
        moved = [] if isinstance(container, dict) or has_fields(container) else list(history.parts)
        for one in (*map(history.parts.pop, moved), link):  # the items of a sequence may have other indices now
            known = history.updates.get((one.evaluation.site, None))
            history.updates[one.evaluation.site, None] = known if known and known.time > one.time else one

    def copy(self, original: Any, copy: Any, depth: int = 20) -> None:
        """Give a copy the history of its original, and its parts theirs, down to `depth` levels."""
        if is_atom(copy) or not depth:
            return
        old, old_parts = self._history_of(original), parts_of(original)
        if original is not copy:
            self._histories[id(copy)] = _History(copy, dict(old.parts), dict(old.updates))
            for key, part in parts_of(copy).items():
                self.copy(old_parts.get(key), part, depth - 1)

    def read_part(self, container: Any, key: Any, origins: Set[Link]) -> set[Link]:
        """Return the origins of a part. Those of the container count if they have carried it since its assignment."""
        if key is WHOLE:
            return {*origins, *self.read_contents(container)}
        history = self._history_of(container)
        updates = {link for (_, updated), link in history.updates.items() if updated is None or updated == key}
        own = history.parts.get(key)
        found = {link for link in (*origins, *updates, *filter(None, [own])) if own is None or link.time >= own.time}
        # An assignment with a wrong index shows only among the neighbours.
        if not has_fields(container) and (others := set(history.parts.values()) - found):
            last = max(others, key=lambda link: link.time)
            found.add(Link(last.evaluation, last.time, others, is_move=True, is_skip=True))
        return found

    def read_contents(self, value: Any) -> set[Link]:
        """Return the origins of all parts of a value. A buffer's entries are left out: each is read by itself."""
        return {link for _, link in self.walk(value, enters_entries=False)}

    def walk(self, value: Any, enters_entries: bool = True) -> Iterator[tuple[Path, Link]]:
        """Yield the links that last assigned the parts of a value, at any depth, each with the path of its part."""
        pending: list[tuple[Path, Any]] = [((), value)]
        seen = set()
        while pending:
            path, value = pending.pop()
            if is_atom(value) or id(value) in seen or (path and not enters_entries and find_entry(value)):
                continue
            seen.add(id(value))
            history = self._history_of(value)
            yield from (((*path, key), link) for key, link in history.parts.items())
            yield from ((path, link) for link in history.updates.values())
            pending += [((*path, key), part) for key, part in parts_of(value).items()]

    def _history_of(self, container: Any) -> _History:
        if hasattr(type(container), "__array_interface__") and getattr(container, "base", None) is not None:
            container = container.base  # a view of a NumPy array
        history = _History(container)
        return history if is_atom(container) else self._histories.setdefault(id(container), history)
