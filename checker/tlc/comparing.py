"""Cross-checks precede against TLC: compares their verdicts and counts, and their sets of reachable states."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from ..engine.decoding import WholeState
from ..errors import EnvironmentProblem
from ..report import why_incomplete
from ..result import Result
from .mapping import Image, image_of
from .result import TlcResult
from .values import NotAValue, parse_state, show

EXAMPLES = 3
FrozenImage = frozenset[tuple[str, object]]
"""A TLA+ state in hashable form."""


class Row(NamedTuple):
    """One quantity as precede and TLC report it; `equal` is None if the two values are not comparable."""

    what: str
    ours: str | int | None
    tlc: str | int | None
    equal: bool | None


@dataclass(frozen=True)
class StateSets:
    """The sizes of the intersection and the differences of two state sets, with examples as TLA+ values.

    Under symmetry reduction, TLC's set includes all permutations of its states. `orbits` is then the number of its
    states up to permutation, and `kept` the number that TLC stored.
    """

    common: int
    only_ours: int
    only_tlc: int
    examples_ours: tuple[Image, ...]
    examples_tlc: tuple[Image, ...]
    orbits: int | None = None
    kept: int | None = None
    strays_ours: frozenset[FrozenImage] = field(default=frozenset(), repr=False, compare=False)
    """All states that only precede reaches."""
    strays_tlc: frozenset[FrozenImage] = field(default=frozenset(), repr=False, compare=False)
    run_ours: tuple[str, ...] | None = None
    """A shortest run to a state that only precede reaches, one string for each step; None if not searched."""
    run_tlc: tuple[str, ...] | None = None

    @property
    def equal(self) -> bool:
        """Whether the sets are equal, and TLC stored only one state of each orbit."""
        return not self.only_ours and not self.only_tlc and self.orbits == self.kept


def compare(result: Result, tlc: TlcResult) -> tuple[Row, ...]:
    """Return the rows that compare precede's result with TLC's.

    Counts are compared if both explored the whole bound: TLC ends at the first violation, precede when every property
    is decided. With symmetry only the depth is. Counterexample lengths are compared if TLC guarantees a shortest one.
    """
    rows = [_row("verdict", result.verdict, tlc.verdict, "incomplete" not in (result.verdict, tlc.verdict))]
    if "violated" in (result.verdict, tlc.verdict):
        both = result.verdict == tlc.verdict == "violated"
        shortest, names = _shortest(result)
        name = tlc.violated_property
        comparable = both and tlc.trace_length is not None and tlc.is_shortest and result.search == "bfs"
        agreed = name in names if comparable else None
        rows.append(Row("violated first", ", ".join(names) or None, name, agreed))
        rows.append(_row("trace length", shortest, tlc.trace_length, agreed is not None))
    whole = result.complete and tlc.complete
    rows.append(_row("distinct states", result.distinct_states, tlc.distinct_states, whole and not tlc.symmetry))
    rows.append(_row("transitions", result.transitions, tlc.transitions, whole and not tlc.symmetry))
    rows.append(_row("depth", result.depth, tlc.depth, whole))
    return tuple(rows)


def judging_alike(result: Result, tlc: TlcResult) -> TlcResult:
    """Return TLC's result, with `holds` weakened to `incomplete` if precede found the same runs vacuous."""
    empty = result.complete and result.verdict == "incomplete" and any(p.empty for p in result.properties)
    if tlc.verdict != "holds" or not empty:
        return tlc
    return replace(tlc, verdict="incomplete", stopped=why_incomplete(result), judges_nothing=True)


def _row(what: str, ours: str | int | None, tlc: str | int | None, comparable: bool) -> Row:
    return Row(what, ours, tlc, ours == tlc if comparable else None)


def _shortest(result: Result) -> tuple[int | None, list[str]]:
    """Return the length of the shortest counterexample, and the properties that have one of that length."""
    lengths = {p.name: p.trace_length for p in result.properties if p.trace_length is not None}
    shortest = min(lengths.values(), default=None)
    return shortest, [name for name, length in lengths.items() if length == shortest]


def compare_states(model: str, ours: Iterable[WholeState], dump: Path, channel: str = "unordered") -> StateSets:
    """Compare precede's states, mapped to TLA+ values, with the states in TLC's dump file, as sets."""
    return compare_images((image_of(model, state, channel) for state in ours), read_dump(dump))


def compare_images(
    ours: Iterable[Image], theirs: Iterable[Image], orbits: tuple[int | None, int | None] = (None, None)
) -> StateSets:
    """Compare two sets of TLA+ states element by element."""
    mapped = set(map(frozen, ours))
    missing = set(mapped)
    only_tlc = set()
    for image in map(frozen, theirs):
        if image in mapped:
            missing.discard(image)
        else:
            only_tlc.add(image)
    return StateSets(
        len(mapped) - len(missing), len(missing), len(only_tlc), _examples(missing), _examples(only_tlc), *orbits,
        strays_ours=frozenset(missing), strays_tlc=frozenset(only_tlc),
    )  # fmt: skip


def read_dump(path: Path) -> Iterator[Image]:
    """Yield the states in a file that TLC wrote with -dump. Raises EnvironmentProblem if it is unreadable."""
    try:
        with path.open(encoding="utf-8") as file:
            lines: list[str] = []
            for line in file:
                if line.startswith("State ") and line.rstrip().endswith(":"):
                    if lines:
                        yield parse_state("".join(lines))
                    lines = []
                else:
                    lines.append(line)
            if "".join(lines).strip():
                yield parse_state("".join(lines))
    except OSError as error:
        raise EnvironmentProblem(f"{path} cannot be read: {error.strerror}") from None
    except (NotAValue, UnicodeDecodeError) as error:
        raise EnvironmentProblem(f"{path} is no dump of TLC that precede can read: {error}") from None


def frozen(image: Image) -> FrozenImage:
    """Return a TLA+ state in hashable form."""
    return frozenset(image.items())


def _examples(images: set[FrozenImage]) -> tuple[Image, ...]:
    """Return the few states with the shortest text, deterministically."""
    texts = {image: " ".join(f"{name} = {show(value)}" for name, value in sorted(image)) for image in images}
    first = sorted(texts, key=lambda image: (len(texts[image]), texts[image]))[:EXAMPLES]
    return tuple(dict(image) for image in first)
