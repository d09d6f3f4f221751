"""Remembers which line last assigned each part of each value, throughout one run.

A `Link` is one assignment, and its `inputs` are the links of what its expression read. The origins of a value
are the links that it comes from directly. A container is known by its address, so aliases need no analysis.
"""

from collections.abc import Iterator, Set
from dataclasses import dataclass, field
from typing import Any

from .evaluations import Evaluation, Log
from .parts import WHOLE, Path, has_fields, is_atom, parts_of
from .probes import Site

UNCHANGED = " (unchanged)"
"""Ends the `value` of a link that has assigned the old value again."""


@dataclass(eq=False)
class Link:
    """An assignment of a variable, a part, a parameter or a function's result. `time` orders all links of a run."""

    evaluation: Evaluation
    time: int
    inputs: Set[Link]
    value: str = ""
    """What it gave, in words."""
    is_move: bool = False
    """Whether it only gives a value another name."""
    is_store: bool = False
    """Whether it changes a container that exists already, as `clock[k] = 1` and `log.append(x)` do."""
    is_header: bool = False
    """Whether it makes a packet or a signal."""
    assigned: Any = None
    variable: str = ""
    """The local variable that gets the `assigned` value, if any."""
    setting: str = ""
    """Its target and value, such as "clock[2] = 1", if the target has a name."""

    @property
    def log(self) -> Log:
        """The record of the model's call in which it ran."""
        return self.evaluation.probe.log


@dataclass(eq=False, kw_only=True)
class StateRead(Link):
    """Takes a part of the state into a call. The `writer` is also its input if that ran in the same call."""

    path: Path
    shown: str
    writer: Link | None
    is_certain: bool = True
    """False if the part lies in a struct that was given to code which may have used only other fields."""


def latest(*links: Link | None) -> Link | None:
    """Return the link that ran last, if there is any."""
    return max(filter(None, links), key=lambda link: link.time, default=None)


@dataclass
class _History:
    """The links that last assigned the `parts` of a container, by key. `updates` has the latest link of each expression
    that changed the whole container, or a part whose key is no longer known."""

    container: Any
    parts: dict[Any, Link] = field(default_factory=dict)
    updates: dict[Site, Link] = field(default_factory=dict)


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

    def last_update(self, container: Any) -> Link | None:
        """Return the link that last changed a container as a whole."""
        return latest(*self._history_of(container).updates.values())

    def last_removal(self, container: Any) -> Link | None:
        """Return the link that last removed a key from a dict."""
        parts = self._history_of(container).parts if isinstance(container, dict) else {}
        return latest(*(link for key, link in parts.items() if key not in container))

    def assign(self, container: Any, key: Any, link: Link) -> None:
        """Record the assignment of a part, or of unknown parts if `key` is `WHOLE`."""
        history = self._history_of(container)
        if key is not WHOLE:
            history.parts[key] = link
            return
        moved = [] if isinstance(container, dict) or has_fields(container) else list(history.parts)
        for update in (*map(history.parts.pop, moved), link):  # the items of a sequence may have other indices now
            known = history.updates.get(update.evaluation.site)
            if known is None or known.time < update.time:
                history.updates[update.evaluation.site] = update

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
        history = self._history_of(container)
        own = history.parts.get(key)
        links = {*origins, *history.updates.values()}
        if own is None:  # the part was never assigned by itself, so it came with the container
            return links
        return {own, *(link for link in links if link.time > own.time)}

    def list_links(self, container: Any) -> list[Link]:
        """Return the links that last assigned a container's own parts."""
        history = self._history_of(container)
        return [*history.parts.values(), *history.updates.values()]

    def walk(self, value: Any) -> Iterator[tuple[Path, Link]]:
        """Yield the links that last assigned the parts of a value, at any depth, each with the path of its part."""
        pending: list[tuple[Path, Any]] = [((), value)]
        seen = set()
        while pending:
            path, value = pending.pop()
            if is_atom(value) or id(value) in seen:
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
