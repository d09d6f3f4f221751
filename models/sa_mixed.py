"""SA with different thresholds at different processes: a question of Sanchez, Alvarez, DISC 2000, Section 5."""

from __future__ import annotations

from dataclasses import dataclass

from precede.models.interface import parameter
from precede.models.sa import SA, SAState


@dataclass(frozen=True)
class SAMixed(SA):
    """SA; the first processes have the threshold L, and the others K."""

    title = "Sanchez-Alvarez with two different thresholds"
    source = "C. Sanchez, A. Alvarez, short paper, DISC 2000, Section 5"
    size = "the non-zero entries of the matrix: at most the threshold of the sender"

    first: int = parameter(1, "how many processes have the threshold L")
    L: int = parameter(0, "their threshold; 0 stands for n^2, with which they send no extra messages")

    def threshold(self, i: int, n: int) -> int:
        """The threshold of process i of n."""
        return (self.L or n * n) if i <= self.first else super().threshold(i, n)

    def start(self, me: int, processes: int) -> SAState:
        """All counts are 0. Raises ValueError for a negative parameter."""
        if min(self.first, self.L) < 0:
            raise ValueError(f"first = {self.first}, L = {self.L}: neither may be negative")
        return super().start(me, processes)
