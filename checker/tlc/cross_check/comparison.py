"""Cross-checks precede against TLC: compares their verdicts and counts, and their sets of reachable states.

With symmetry reduction, TLC stores one state of each orbit: the states that differ only by a permutation of the
processes. Processes are then TLA+ model values (p1, p2, ...), which can be told from numbers, and so be permuted. In
precede's states they are plain numbers. So those stay unreduced, and must equal all permutations of TLC's states.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, lru_cache
from itertools import chain, permutations
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.property_records import INTEGRITY, Incidental
from precede.checker.core.result import PropertyResult, Result
from precede.checker.render.report import explain_incomplete
from precede.checker.search.explicit.decoding import FullState
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.verdicts import Verdict
from ..common.values import Function, Process, TlaParseError, Value, format_value, function
from .mapping import get_state_mapping, map_state, read_state
from .result import TlcResult
from .state_mappings import TlaState
from .unmatched_fields import DroppedFields, UnmatchedFields, find_unmatched_paths

MAX_EXAMPLES = 3
FrozenTlaState = frozenset[tuple[str, object]]
"""A TLA+ state in hashable form."""


class ComparisonRow(NamedTuple):
    """One quantity as precede and TLC report it; `equal` is None if the two values are not comparable."""

    what: str
    ours: str | int | None
    tlc: str | int | None
    equal: bool | None


@dataclass(frozen=True)
class StateSetComparison:
    """The sizes of the intersection and the differences of two state sets, with examples as TLA+ values.

    Under symmetry reduction, TLC's set includes all permutations of its states. `orbits` is then the number of its
    states up to permutation, and `kept` the number that TLC stored.
    """

    common: int
    only_ours: int
    only_tlc: int
    examples_ours: tuple[TlaState, ...]
    examples_tlc: tuple[TlaState, ...]
    orbits: int | None = None
    kept: int | None = None
    strays_ours: frozenset[FrozenTlaState] = field(default=frozenset(), repr=False, compare=False)
    """All states that only precede reaches."""
    strays_tlc: frozenset[FrozenTlaState] = field(default=frozenset(), repr=False, compare=False)
    """All states that only TLC reaches."""
    run_ours: tuple[str, ...] | None = None
    """A shortest run to a state that only precede reaches, one string for each step; None if not searched."""
    run_tlc: tuple[str, ...] | None = None
    """The same for a state that only TLC reaches."""
    unmatched: UnmatchedFields = field(default_factory=UnmatchedFields)
    """The fields of a state that could not be compared, because only one side has them."""
    bounds: Bounds | None = None
    """The bound of both sets, which may be smaller than that of the verdicts and counts."""

    @property
    def differ(self) -> bool:
        """Whether the sets differ in what was compared, or TLC stored several states of an orbit."""
        return bool(self.only_ours or self.only_tlc) or self.orbits != self.kept

    @property
    def equal(self) -> bool:
        """Whether the sets do not differ, and each field that matters was compared."""
        return not self.differ and not self.unmatched


def compare_results(result: Result, tlc: TlcResult) -> tuple[ComparisonRow, ...]:
    """Return the rows that compare precede's result with TLC's.

    Counts are compared if both explored the whole bound: TLC ends at the first violation, precede when every property
    is decided. With symmetry only the depth is. Counterexample lengths are compared if TLC guarantees a shortest one.
    """
    rows = [_build_row("verdict", result.verdict, tlc.verdict, Verdict.INCOMPLETE not in (result.verdict, tlc.verdict))]
    if Verdict.VIOLATED in (result.verdict, tlc.verdict):
        both_violated = result.verdict == tlc.verdict == Verdict.VIOLATED
        shortest, names = _shortest_violations(result)
        name = tlc.violated_property
        comparable = both_violated and tlc.trace_length is not None and tlc.is_shortest and result.search == "bfs"
        comparable &= INTEGRITY.name not in (name, *names)  # TLC's run ends as soon as a second delivery is possible
        same_property = name in names if comparable else None
        rows.append(ComparisonRow("violated first", ", ".join(names) or None, name, same_property))
        rows.append(_build_row("trace length", shortest, tlc.trace_length, same_property is not None))
    whole = result.complete and tlc.complete
    counts = [
        _build_row("distinct states", result.distinct_states, tlc.distinct_states, whole and not tlc.symmetry),
        _build_row("transitions", result.transitions, tlc.transitions, whole and not tlc.symmetry),
        _build_row("depth", result.depth, tlc.depth, whole),
    ]
    # A generated module may merge states that Python tells apart, so lower counts of TLC are no disagreement.
    merges_states = tlc.is_coarser and (result.distinct_states or 0) > (tlc.distinct_states or 0)
    rows += [row._replace(equal=row.equal or None) if merges_states else row for row in counts]
    return tuple(rows)


def align_vacuity(result: Result, tlc: TlcResult) -> TlcResult:
    """Return TLC's result, with `holds` weakened to `incomplete` if precede found the same runs vacuous: none of them
    has a case in which a property could fail. TLC cannot notice that itself."""
    empty = result.complete and result.verdict == Verdict.INCOMPLETE and any(p.empty for p in result.properties)
    if tlc.verdict != Verdict.HOLDS or not empty:
        return tlc
    return replace(tlc, verdict=Verdict.INCOMPLETE, stopped=explain_incomplete(result), judges_nothing=True)


def _build_row(quantity: str, ours: str | int | None, tlc: str | int | None, comparable: bool) -> ComparisonRow:
    return ComparisonRow(quantity, ours, tlc, ours == tlc if comparable else None)


def list_shared_violations(result: Result) -> list[PropertyResult]:
    """Return precede's violations of the properties that TLC checks too."""
    return [p for p in result.properties if p.verdict == Verdict.VIOLATED and not isinstance(p.name, Incidental)]


def _shortest_violations(result: Result) -> tuple[int | None, list[str]]:
    """Return the length of the shortest counterexample, and the properties that have one of that length."""
    lengths = {p.name: p.trace_length for p in list_shared_violations(result) if p.trace_length is not None}
    shortest = min(lengths.values(), default=None)
    return shortest, [name for name, length in lengths.items() if length == shortest]


def compare_states(model: str, ours: Iterable[FullState], dump: Path, channel: str = "unordered") -> StateSetComparison:
    """Compare precede's states, mapped to TLA+ values, with the states in TLC's dump file, as sets."""
    return _map_and_compare(model, ours, channel, read_dump(dump))


def _map_and_compare(
    model: str, ours: Iterable[FullState], channel: str, tlc_states: Iterable[TlaState]
) -> StateSetComparison:
    """Compare the sets, and add the fields of the Python state that the mapping drops."""
    dropped = DroppedFields(get_state_mapping(model))
    sets = compare_state_sets((map_state(model, state, channel) for state in dropped.watch(ours)), tlc_states)
    changing = tuple(name for name, changes in dropped.changes.items() if changes)
    left_out = tuple(name for name in dropped.changes if name not in changing)
    unmatched = UnmatchedFields(changing + sets.unmatched.only_ours, sets.unmatched.only_tlc, left_out)
    return replace(sets, unmatched=unmatched)


def compare_state_sets(ours: Iterable[TlaState], tlc_states: Iterable[TlaState]) -> StateSetComparison:
    """Compare two sets of TLA+ states element by element."""
    mapped = set(map(freeze_state, ours))
    only_ours, only_tlc = set(mapped), set()
    for state in map(freeze_state, tlc_states):  # one at a time, to keep only one copy of the common states
        if state in mapped:
            only_ours.discard(state)
        else:
            only_tlc.add(state)
    unmatched = UnmatchedFields()
    if only_ours or only_tlc:
        unmatched = find_unmatched_paths(map(dict, mapped), map(dict, chain(mapped - only_ours, only_tlc)))
    return StateSetComparison(
        common=len(mapped) - len(only_ours),
        only_ours=len(only_ours),
        only_tlc=len(only_tlc),
        examples_ours=_pick_examples(only_ours),
        examples_tlc=_pick_examples(only_tlc),
        strays_ours=frozenset(only_ours),
        strays_tlc=frozenset(only_tlc),
        unmatched=unmatched,
    )


def read_dump(path: Path) -> Iterator[TlaState]:
    """Yield the states in a file that TLC wrote with -dump. Raises EnvironmentProblem if it is unreadable."""
    try:
        with path.open(encoding="utf-8") as file:
            lines: list[str] = []
            for line in file:
                if line.startswith("State ") and line.rstrip().endswith(":"):
                    if lines:
                        yield read_state("".join(lines))
                    lines = []
                else:
                    lines.append(line)
            if "".join(lines).strip():
                yield read_state("".join(lines))
    except OSError as error:
        raise EnvironmentProblem(f"{path} cannot be read: {error.strerror}") from None
    except (TlaParseError, UnicodeDecodeError) as error:
        raise EnvironmentProblem(f"{path} is no dump of TLC that precede can read: {error}") from None


def freeze_state(tla_state: TlaState) -> FrozenTlaState:
    """Return a TLA+ state in hashable form."""
    return frozenset(tla_state.items())


def _pick_examples(states: set[FrozenTlaState]) -> tuple[TlaState, ...]:
    """Return the few states with the shortest text, deterministically."""
    format_cached = cache(format_value)  # many states share the value of a variable
    texts = {state: " ".join(f"{name} = {format_cached(value)}" for name, value in sorted(state)) for state in states}
    return tuple(map(dict, sorted(texts, key=lambda state: (len(texts[state]), texts[state]))[:MAX_EXAMPLES]))


def iter_permutations(tla_state: TlaState) -> Iterator[TlaState]:
    """Yield the state under every numbering of its model values, p1 = 1, ... first; or itself if it has none."""
    # The variable `past` has an entry for each process. It is a tuple if processes are numbers.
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
    stored = 0
    orbits: set[frozenset[FrozenTlaState]] = set()
    for tla_state in read_dump(dump):
        stored += 1
        orbits.add(frozenset(freeze_state(named) for named in iter_permutations(tla_state)))
    permuted: Iterator[TlaState] = (dict(tla_state) for orbit in orbits for tla_state in orbit)
    return replace(_map_and_compare(model, ours, channel, permuted), orbits=len(orbits), kept=stored)
