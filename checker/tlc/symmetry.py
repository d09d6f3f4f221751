"""Processes whose names do not matter: states that differ in them only are one for TLC.

TLC is then given model values for the processes, and what it prints tells a process from a number. Our states do not,
so they are not reduced: TLC's states are renamed in all ways, and what comes out are to be our states, one by one.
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
    """The state with its processes numbered in every way, p1 as 1 and so on first; itself where they are numbers."""
    if not isinstance(image["past"], Function):
        yield image
        return
    for naming in _namings(len(image["past"].pairs)):
        yield {name: naming(value) for name, value in image.items()}


@lru_cache(maxsize=8)
def _namings(processes: int) -> tuple[Callable[[Value], Value], ...]:
    return tuple(_naming(numbers) for numbers in permutations(range(1, processes + 1)))


def _naming(numbers: Sequence[int]) -> Callable[[Value], Value]:
    """What puts numbers[0] for p1, and so on, and a tuple for a function on 1..n."""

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
    """Compare the states of ours with those that TLC's, in a dump, stand for: renamed in every way, as sets."""
    kept = 0
    orbits: set[frozenset[FrozenImage]] = set()
    for image in read_dump(dump):
        kept += 1
        orbits.add(frozenset(frozen(named) for named in namings(image)))
    theirs: Iterator[Image] = (dict(image) for orbit in orbits for image in orbit)
    return compare_images((image_of(model, state, channel) for state in ours), theirs, (len(orbits), kept))
