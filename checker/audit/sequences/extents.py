"""Decide whether a verdict on gaps holds in every reading of lines that differ, or of positions with several prefixes.

Gaps are sought in the widest groups, and a group may consist of several narrowest ones. Each of these has an `Extent`.
A reading joins some of them, and may drop the others.

- A gap is in every reading that has an extent around it. Between 1, 2 and 5, 6 there is none if they are two source
  streams.
- No reading has a gap if no extent has one, and every two touch. Two workers that have 1, 3 and 2, 4 each have one.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

MAX_EXTENTS = 100_000
"""From this number on, the gaps get no verdict."""


class Extent(NamedTuple):
    """The positions of one narrowest group."""

    group: tuple[str, str | None, str | None]  # the widest: its consumer, its stream without a prefix, and its key
    stream: str | None
    template: str
    lowest: int
    highest: int
    has_gap: bool

    @classmethod
    def of(cls, columns: Mapping[str, Any], lowest: int, highest: int, has_gap: bool) -> Extent:
        """Return the extent of the group with these columns of `RECORDS`."""
        group = (columns["consumer"], columns["source"], columns.get("key"))
        return cls(group, columns["stream"], (columns.get("stage") or "").partition("\t")[0], lowest, highest, has_gap)


def group_extents(extents: Iterable[Extent]) -> dict[tuple[str, str | None, str | None], list[Extent]]:
    """Return the extents of each widest group that has several."""
    groups = defaultdict(list)
    for one in extents:
        groups[one.group].append(one)
    return {group: own for group, own in groups.items() if own[1:]}


def may_have_gap(extents: list[Extent]) -> bool:
    """Return whether some reading of the extents of one widest group has a gap."""
    are_apart = max(one.lowest for one in extents) > min(one.highest for one in extents) + 1
    return are_apart or any(one.has_gap for one in extents)
