"""The variations with which the search inspects and changes calls. `variation.Variation` walks through a call's parts.

For a state with `clock=[1, 0]` and `seen={(2, 1)}`, where 2 is a process: `Shift(5)` gives `[6, 5]` and `{(2, 6)}`,
and `Nudge` changes a few parts at random.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from ...trusted.smt.terms import INT
from ...trusted.symexec.encoding.shapes import Entries
from .calls import Call, Encoding
from .variation import Variation


class Survey(Variation):
    """Lists the numbers of a call, with their paths."""

    def __init__(self, encoding: Encoding, call: Call) -> None:
        self.numbers: list[tuple[str, int]] = []
        self.parts = 0
        """How many numbers, Booleans and collections there are."""
        self.apply(encoding, call)

    def change_number(self, path: str, number: int) -> int:
        """Note a number."""
        self.numbers.append((path, number))
        self.parts += 1
        return number

    def change_flag(self, path: str, flag: bool) -> bool:
        """Count a Boolean."""
        self.parts += 1
        return flag

    def change_entries(self, path: str, shape: Entries, entries: list[Any]) -> list[Any]:
        """Count a collection."""
        self.parts += 1
        return entries


@dataclass
class Shift(Variation):
    """Adds an `amount` to the numbers that `applies` chooses by their path and value."""

    amount: int
    applies: Callable[[str, int], bool] = lambda path, number: True

    def change_number(self, path: str, number: int) -> int:
        """Shift a number."""
        return number + self.amount if self.applies(path, number) else number


@dataclass
class Rotation(Variation):
    """Replaces each stored process by the one that comes an `amount` later, in a ring of so many `processes`."""

    amount: int
    processes: int

    def change_member(self, number: int) -> int:
        """Rotate a process."""
        return (number + self.amount - 1) % self.processes + 1


def _derive_entry(shape: Entries, entry: Any, amount: int, processes: int) -> Any:
    """Return an entry with another key: with larger numbers, or else for other processes."""
    has_numbers = any(key.sort == INT for key in shape.keys().values())
    return (Shift(amount) if has_numbers else Rotation(amount, processes)).rewrite(shape.item, entry, "")


@dataclass
class Nudge(Variation):
    """Changes each part a little with some `probability`: a number by 1 or 2, a collection by one entry."""

    rng: Random
    probability: float
    processes: int

    def _strikes(self) -> bool:
        return self.rng.random() < self.probability

    def change_number(self, path: str, number: int) -> int:
        """Perhaps move a number, but not below 0."""
        return max(min(number, 0), number + self.rng.choice((-2, -1, 1, 2))) if self._strikes() else number

    def change_flag(self, path: str, flag: bool) -> bool:
        """Perhaps negate a Boolean."""
        return flag != self._strikes()

    def change_choice(self, value: Any, choices: Sequence[Any]) -> Any:
        """Perhaps make another choice."""
        return self.rng.choice(choices) if choices and self._strikes() else value

    def change_entries(self, path: str, shape: Entries, entries: list[Any]) -> list[Any]:
        """Perhaps drop an entry, or add one that is like another."""
        if not entries or not self._strikes():
            return entries
        i = self.rng.randrange(len(entries))
        if self.rng.random() < 0.5:
            return entries[:i] + entries[i + 1 :]
        return [*entries, _derive_entry(shape, entries[i], self.rng.choice((1, 2)), self.processes)]
