"""Knows the line that last wrote each part of a process's state, while one call of the model reads and changes it.

A part is written by an assignment to it or to a part around it, even of its old value. It is not written when it is
only carried over into a new immutable state, as `clock` is by `State(state.clock, log)`. Nor is an item that moves
to another index because one before it is removed or inserted.
"""

import ast
from collections import Counter, defaultdict
from collections.abc import Hashable, Mapping, Set
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.models import Packet, Signal
from .assignments import Assignments, Link, latest
from .evaluations import Log
from .parts import SEQUENCES, Path, is_atom, parts_of
from .value_text import format_object, show_value

MAX_DEPTH = 20


class WrittenPart(NamedTuple):
    """A part of a state, its value as text, and the link that last wrote it; None if that is unknown."""

    path: Path
    shown: str
    writer: Link | None


class Location(NamedTuple):
    """Where a value is in the state. `link` is the assignment in this call that has put it there, if any.

    If that link `may_keep` the value, it counts as the writer only if the value has changed.
    """

    path: Path
    link: Link | None = None
    may_keep: bool = False


@dataclass(eq=False, kw_only=True)
class StateReference(Link):
    """Gives a call a container of the state, whose contents it has not read yet."""

    location: Location


class _Known(NamedTuple):
    """The writer of a part when the call began, its value, and a summary of that by which a change is noticed."""

    writer: Link | None
    value: Any
    summary: str


class LastWriters:
    """The writers of `state`, which is given to the call that `log` records.

    `previous` is that of the process's last call, and `origins` are those of the state which that call returned.
    """

    def __init__(
        self, assignments: Assignments, log: Log | None, state: Any, origins: Set[Link], previous: LastWriters | None
    ) -> None:
        self._assignments, self._log = assignments, log
        self._known: dict[Path, _Known] = {}
        self._locations: dict[int, tuple[Any, Location]] = {}
        """The containers of the state, by address. They are kept alive, so that no address is used twice."""
        self._moved: dict[Link, dict[int, Link | None]] = {}
        """For a line that has inserted or removed items of a sequence: the writers of the others, by new index."""
        root = Location(())
        if previous and origins:  # a state without origins comes from a call that was not recorded
            own = [link for link in origins if previous._is_own(link)]
            root = previous._cover(root, min(own, key=lambda link: link.time, default=None))
        self._inherit(previous if origins else None, root, state)
        self._first_containers = set(self._locations)

    def has(self, value: Any) -> bool:
        """Return whether a value is a container of the state, or was one earlier in this call."""
        return id(value) in self._locations

    def find(self, value: Any, origins: Set[Link]) -> Location | None:
        """Return where a container with these origins is in the state; None if it is no part of it.

        One immutable value may lie in several parts, and in a header too. Only its origins tell which is meant.
        """
        if not self.has(value):
            return None
        is_mutable = not isinstance(value, Hashable) or type(value).__hash__ is object.__hash__
        if is_mutable:
            return self._locations[id(value)][1]
        while True:  # go back along the assignments that have passed this very object on in this call
            carriers = [link for link in origins if link.assigned is value and self._is_own(link)]
            link = latest(*carriers)
            if link is None:
                return None
            if isinstance(link, StateReference):
                return link.location
            origins = link.inputs

    def enter(self, outer: Location, container: Any, key: Any, part: Any) -> Location:
        """Return the location of a part. From now on, it has the name under which the model has reached it."""
        location = self._descend(outer, container, key)
        self._locate(part, location)
        return location

    def keep_moved(self, sequence: Any, old_items: Mapping[int, Any], change: Link) -> None:
        """Let the items that `change` has only moved keep their writers. Call this before it is recorded."""
        if not (isinstance(sequence, SEQUENCES) and self.has(sequence)) or len(sequence) == len(old_items):
            return
        outer, stored = self._locations[id(sequence)][1], defaultdict[int, list[Link | None]](list)
        for index, item in old_items.items():
            location = self._descend(outer, sequence, index)
            if isinstance(item, tuple) or not _list_parts(location, item):
                stored[id(item)].append(self._find_writer(location, item))
            else:  # if several lines have written its parts, no one of them stands for it
                first, *others = self.list_writers(location, item)
                stored[id(item)].append(None if others else first.writer)
        # Equal numbers are one object, so where one occurs several times, it is unknown which has moved.
        writers = {address: found[0] for address, found in stored.items() if len(set(found)) == 1}
        counts = Counter(map(id, sequence))
        kept = ((index, id(item)) for index, item in enumerate(sequence) if counts[id(item)] <= len(stored[id(item)]))
        self._moved[change] = {index: writers.get(address) for index, address in kept}

    def list_writers_at_start(self) -> list[Link]:
        """Return the links that had last written some part when the call began."""
        return [known.writer for known in self._known.values() if known.writer]

    def _inherit(self, previous: LastWriters | None, location: Location, value: Any) -> None:
        """Take over the writers of a value and its parts from the previous call, in which it has this `location`."""
        writer = previous._find_writer(location, value) if previous else None
        self._known[location.path] = _Known(writer, value, _summarize(value))
        self._locate(value, Location(location.path))
        for key, part in _list_parts(location, value).items():
            inner = previous._descend(location, value, key) if previous else Location((*location.path, key))
            self._inherit(previous, inner, part)

    def _locate(self, value: Any, location: Location) -> None:
        if not (is_atom(value) or isinstance(value, Packet | Signal)):
            self._locations[id(value)] = value, location

    def _is_own(self, link: Link | None) -> bool:
        return link is not None and link.log is self._log

    def _descend(self, outer: Location, container: Any, key: Any) -> Location:
        """Return the location of a part, given that of its container."""
        location = outer._replace(path=(*outer.path, key))
        own = self._assignments.last_of(container, key)
        if own and self._is_own(own) and not self._is_stored_later(own, outer.link):
            location = self._cover(location, own)
        update = self._assignments.last_update(container)
        if self._is_own(update) and latest(update, location.link) is update:
            # `update` on a dict leaves the other keys alone, but `sort` gives every index an item.
            stored = self._moved.get(update, {}).get(key) if update else None
            location = Location(location.path, stored or update, may_keep=isinstance(container, dict))
        return location

    def _is_stored_later(self, part: Link, whole: Link | None) -> bool:
        """Return whether a part has come into the state only with the assignment of a `whole` value around it.

        That holds for an operand of `self.entry = (stamp, message)`, and for `row[k] = 1` before `self.row = row`,
        unless `row` was in the state all along.
        """
        if not (whole and whole.is_store):
            return False
        return not part.is_store or (part.time < whole.time and id(whole.assigned) not in self._first_containers)

    def _cover(self, location: Location, link: Link | None) -> Location:
        """Return a location after `link` has assigned it."""
        if link is None:
            return location
        if link.is_store:
            return Location(location.path, link)
        known = self._known.get(location.path)
        if known and known.value is link.assigned and not is_atom(known.value):  # it is carried over
            return Location(location.path)
        computed = find_computation(link)
        return Location(location.path, computed or link, may_keep=computed is None)

    def _find_writer(self, location: Location, value: Any) -> Link | None:
        known = self._known.get(location.path)
        is_unchanged = known is not None and known.summary == _summarize(value)
        if location.link and not (location.may_keep and is_unchanged):
            return location.link
        if known is None:  # no line has added it: it is the default of a `defaultdict`
            outer = (location.path[:length] for length in reversed(range(len(location.path))))
            return next((self._known[path].writer for path in outer if path in self._known), None)
        return known.writer if is_unchanged or not is_atom(value) else None

    def list_writers(self, location: Location, value: Any) -> list[WrittenPart]:
        """Return a value with its writer or, if its parts have different writers, these parts."""
        inner = [
            written
            for key, part in _list_parts(location, value).items()
            for written in self.list_writers(self._descend(location, value, key), part)
        ]
        writers = {written.writer for written in inner} or {self._find_writer(location, value)}
        change = latest(self._assignments.last_update(value), self._assignments.last_removal(value))
        if change and latest(change, *writers) is change and _is_of_process(change, self._log):
            writers = {change}
        return inner if len(writers) > 1 else [WrittenPart(location.path, show_value(value), writers.pop())]


def find_computation(link: Link) -> Link | None:
    """Return the link of the same call that computed what `link` assigns; None if the call only passes it on."""
    while link.is_move or (isinstance(link.evaluation.site.node, ast.Subscript) and not link.is_store):
        same = [earlier for earlier in link.inputs if earlier.log is link.log and earlier.assigned is link.assigned]
        earlier = latest(*same)
        if earlier is None:
            return None if link.is_move else link
        link = earlier
    return link


def _is_of_process(link: Link, log: Log | None) -> bool:
    """Return False for a change that the sender of a header made, before the receiver took it into its state."""
    return log is not None and link.log.process == log.process


def _list_parts(location: Location, value: Any) -> Mapping[Any, Any]:
    """Return the parts of a value of the state. A packet has none here: its sender has written its contents."""
    return {} if isinstance(value, Packet | Signal) or len(location.path) >= MAX_DEPTH else parts_of(value)


def _summarize(value: Any) -> str:
    parts = {} if isinstance(value, Packet | Signal) else parts_of(value)
    return f"{len(parts)} parts" if parts else format_object(value)
