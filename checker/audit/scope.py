"""The questions that rules ask about a whole execution, so that the same rules also work on a partition of it.

Example: ids are told apart by their senders if *any* id has two senders. The rule computes that for the events that it
has, and passes the result through `Scope.any`. In one process these are all events, so the answer is the argument. On
Spark, `distributed.consensus` combines the arguments of all partitions. A `question` is a name under which it does so.
"""

from collections.abc import Callable
from typing import Any

import numpy as np

Array = np.ndarray[Any, Any]
Label = tuple[Any, ...]
"""Strings, numbers or None that mean the same in every partition, unlike the numbers of keys and topics."""
Labeller = Callable[[Array], list[Label]]
"""Returns the labels of some indices."""


class Scope:
    """The scope of a rule that has all events of its execution."""

    is_whole = True

    def maximum(self, question: str, value: Any) -> Any:
        """Return the greatest value of a number, or of each entry of an array that is indexed by process."""
        return value

    def any(self, question: str, is_true: object) -> bool:
        """Return whether something is true anywhere."""
        return bool(self.maximum(question, int(bool(is_true))))

    def all(self, question: str, is_true: object) -> bool:
        """Return whether something is true everywhere."""
        return not self.any(question, not is_true)

    def mark_processes(self, question: str, some: Array, processes: int) -> Array:
        """Return for each process whether it is among `some` anywhere."""
        return np.asarray(self.maximum(question, np.bincount(some, minlength=processes) > 0), bool)

    def unite(self, question: str, labels: list[Label]) -> list[Label]:
        """Return the labels that occur anywhere, each once. The given ones are distinct."""
        return labels

    def are_positive(self, question: str, numbers: Array, label: Labeller, is_needed: bool = True) -> Array:
        """Return for each number whether it is positive, once the numbers with its label elsewhere are added to it.

        A caller that only contributes its numbers, and ignores the answer, passes `is_needed=False`.
        """
        return numbers > 0

    def is_positive(self, question: str, number: int, is_needed: bool) -> bool:
        """Like `are_positive`, for a single number."""
        return bool(self.are_positive(question, np.array([number]), lambda _: [()], is_needed)[0])

    def find_mixed(self, question: str, group: Array, is_rare: Array, label: Labeller) -> Array:
        """Return a mask of the entries that are rare, and share their `group` with an entry that is not.

        `label` names the groups of some entries.
        """
        return np.asarray(is_rare & np.isin(group, group[~is_rare]))

    def rank_events(self, count: int) -> Array:
        """Return the index of each of the `count` events in the whole execution."""
        return np.arange(count)

    def rank_sends(self, sends: Array) -> Array:
        """Return the index of each send among those of the whole execution. Both are sorted by process."""
        return np.arange(len(sends))


WHOLE = Scope()
