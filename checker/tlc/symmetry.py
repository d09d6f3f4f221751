"""Symmetry reduction in TLC: checks that a specification allows it, and compares the reduced states with precede's.

The processes become TLA+ model values, so TLC's output distinguishes a process from a number. precede's states do not,
so they stay unreduced: all permutations of TLC's states together must equal precede's states.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import permutations
from pathlib import Path

from ..engine.decoding import WholeState
from .comparing import FrozenImage, StateSets, compare_images, frozen, read_dump
from .mapping import Image, image_of
from .values import Function, Process, Value, function


def namings(image: Image) -> Iterator[Image]:
    """Yield the state under every numbering of its model values, p1 = 1, ... first; or itself if it has none."""
    if not isinstance(image["past"], Function):
        yield image
        return
    for naming in _namings(len(image["past"].pairs)):
        yield {name: naming(value) for name, value in image.items()}


@lru_cache(maxsize=8)
def _namings(processes: int) -> tuple[Callable[[Value], Value], ...]:
    return tuple(_naming(numbers) for numbers in permutations(range(1, processes + 1)))


def _naming(numbers: Sequence[int]) -> Callable[[Value], Value]:
    """Return a function that replaces p1 by `numbers[0]`, and so on, and functions on 1..n by tuples."""

    @lru_cache(maxsize=100_000)
    def named(value: Value) -> Value:
        if isinstance(value, Process):
            return numbers[value.number - 1]
        if isinstance(value, (tuple, frozenset)):
            return type(value)(map(named, value))
        if isinstance(value, Function):
            return function((named(argument), named(part)) for argument, part in value.pairs)
        return value

    return named


def compare_orbits(model: str, ours: Iterable[WholeState], dump: Path, channel: str = "unordered") -> StateSets:
    """Compare precede's states with all permutations of the states in TLC's dump file, as sets."""
    kept = 0
    orbits: set[frozenset[FrozenImage]] = set()
    for image in read_dump(dump):
        kept += 1
        orbits.add(frozenset(frozen(named) for named in namings(image)))
    theirs: Iterator[Image] = (dict(image) for orbit in orbits for image in orbit)
    return compare_images((image_of(model, state, channel) for state in ours), theirs, (len(orbits), kept))
