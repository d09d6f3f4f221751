"""Symmetry reduction in TLC: checks that a specification allows it, and compares the reduced states with precede's.

The processes become TLA+ model values, so TLC's output distinguishes a process from a number. precede's states do not,
so they stay unreduced: all permutations of TLC's states together must equal precede's states.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import permutations
from pathlib import Path

from precede.checker.search.explicit.decoding import FullState
from .comparison import FrozenTlaState, StateSetComparison, compare_state_sets, freeze_state, read_dump
from .mapping import TlaState, map_state
from .values import Function, Process, Value, function


def iter_permutations(tla_state: TlaState) -> Iterator[TlaState]:
    """Yield the state under every numbering of its model values, p1 = 1, ... first; or itself if it has none."""
    if not isinstance(tla_state["past"], Function):
        yield tla_state
        return
    for permute in _all_numberings(len(tla_state["past"].pairs)):
        yield {name: permute(value) for name, value in tla_state.items()}


@lru_cache(maxsize=8)
def _all_numberings(processes: int) -> tuple[Callable[[Value], Value], ...]:
    return tuple(_build_numbering(numbers) for numbers in permutations(range(1, processes + 1)))


def _build_numbering(numbers: Sequence[int]) -> Callable[[Value], Value]:
    """Return a function that replaces p1 by `numbers[0]`, and so on, and functions on 1..n by tuples."""

    @lru_cache(maxsize=100_000)
    def substitute(value: Value) -> Value:
        if isinstance(value, Process):
            return numbers[value.number - 1]
        if isinstance(value, (tuple, frozenset)):
            return type(value)(map(substitute, value))
        if isinstance(value, Function):
            return function((substitute(argument), substitute(part)) for argument, part in value.pairs)
        return value

    return substitute


def compare_orbits(model: str, ours: Iterable[FullState], dump: Path, channel: str = "unordered") -> StateSetComparison:
    """Compare precede's states with all permutations of the states in TLC's dump file, as sets."""
    kept = 0
    orbits: set[frozenset[FrozenTlaState]] = set()
    for tla_state in read_dump(dump):
        kept += 1
        orbits.add(frozenset(freeze_state(named) for named in iter_permutations(tla_state)))
    permuted: Iterator[TlaState] = (dict(tla_state) for orbit in orbits for tla_state in orbit)
    return compare_state_sets((map_state(model, state, channel) for state in ours), permuted, (len(orbits), kept))
