"""Bounds the size of numbers, for the few operations of Python that raise an error on a huge one.

`str` refuses an int of more than 4,300 digits, a format such as `:.1f` one beyond the range of floats, and `len` a
result above `sys.maxsize`. SMT integers have no such limits, so a proof would overlook these errors. While the prover
translates a model into formulas, it therefore records each such *use* of a number, and each SMT term that the model
stores. `find_excess` then bounds all stored numbers by a static analysis, and the model is refused if a use may exceed
its limit:

    state.count = state.count + 1       grows by additions: at most 1 for each step of the run
    state.id = state.count * n + me     at most a product of such numbers
    state.x = state.x + state.x         doubles, and so has no bound

A *number place* is a name under which numbers are stored, such as "state.count". Places that are computed from each
other form a cycle. If no assignment in a cycle adds or multiplies two of its numbers, they grow by a bounded increment
in each step. The bound needs a *horizon*: a number that the counts of processes, of steps and of a collection's items
are taken to stay below. So `count` above is at most its initial value plus the horizon.
"""

import sys
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from ..smt import terms as smt
from ..smt.terms import Term
from .errors import Location

UNBOUNDED = 2**20_000
"""Stands for any larger bound, and for none."""
KEYS, UNTRACKED, OTHER = "keys", "untracked", "other"
"""Three places that many numbers share.

- KEYS: the numbers in ranges and in the items of sets and dicts. In formulas, these are quantified variables.
- UNTRACKED: the numbers in fields that the formulas leave out, such as statistics.
- OTHER: auxiliary SMT functions of the translation, which may stand for any stored number.
"""
_OWN_PLACES = ("state", "control", "signal", "loop")
"""An SMT function whose name begins so is a place of its own, since all assignments to it are recorded. These are the
parts of a process's state, of the data on packets and on control messages, and of the variables of a loop."""


class Limit(NamedTuple):
    """The largest number that an operation accepts, the horizon of its check, and the words for an error."""

    largest: int
    horizon: int
    what: str


_NEVER_REACHED = 2**64  # at a billion steps per second, that takes over 500 years
FLOAT = Limit(2**1023, _NEVER_REACHED, "to be formatted as a float")
LENGTH = Limit(sys.maxsize, 2**20, "for a length")
"""A plain counter would exceed this limit within _NEVER_REACHED steps, so its horizon is shorter. For longer runs, the
proof states as a hypothesis (`SMALL_LENGTHS`) that lengths stay within the limit."""


def text_limit() -> Limit:
    """Return the limit of `str`: Python's default, or a lower one that the model has set."""
    default = sys.int_info.default_max_str_digits
    return Limit(10 ** min(sys.get_int_max_str_digits() or default, default) - 1, _NEVER_REACHED, "to be formatted")


class Use(NamedTuple):
    """A `number` that must stay within a `limit`, with the file and the line of the operation.

    If it comes from fields that the formulas leave out, `fields` has their names.
    """

    number: Term
    limit: Limit
    location: Location
    fields: frozenset[str] = frozenset()


class _Growth(NamedTuple):
    """The bound max(gain * x + increment, rest) on the size of a term, if x bounds the numbers of one cycle.

    For the cycle of `count`, the term `count + 1` has gain 1 and increment 1. `count + count` has gain 2, and so grows
    exponentially. `rest` bounds the values that do not depend on the cycle.
    """

    gain: int = 0
    increment: int = 0
    rest: int = 0


def stored_at(place: str) -> Term:
    """Return a term that stands for any number at one of the common places."""
    return smt.Symbol(place, (), smt.INT)()


class Magnitudes:
    """The numbers that one translation has stored and used."""

    def __init__(self) -> None:
        self._stored: defaultdict[str, set[Term]] = defaultdict(set)
        """For each place, the terms that may be stored there."""
        self._uses: dict[Use, None] = {}  # an ordered set

    def forget_uses(self) -> None:
        """Forget the uses so far, so that further code is checked on its own."""
        self._uses.clear()

    def note_stored(self, name: str, *values: object) -> None:
        """Record that the symbol or place of this name may get these values. All but integer terms are ignored."""
        self._stored[_place_of(name)].update(x for x in values if isinstance(x, Term) and x.sort == smt.INT)

    def note_use(self, use: Use) -> bool:
        """Record a use. Return False if its number is too large even while all stored numbers are small."""
        self._uses[use] = None
        return _estimate(use.number, lambda _: _Growth(rest=1), use.limit.horizon).rest <= use.limit.largest

    def find_excess(self) -> Use | None:
        """Return a use whose number may exceed its limit, now that all stored terms are known."""
        for horizon in {use.limit.horizon for use in self._uses}:
            bounds = _Bounds(self._stored, horizon)
            for use in self._uses:
                if use.limit.horizon == horizon and bounds.of_term(use.number) > use.limit.largest:
                    return use
        return None


class _Bounds:
    """The bounds on the numbers at all places, for one horizon."""

    def __init__(self, stored: dict[str, set[Term]], horizon: int) -> None:
        self._stored = defaultdict(set, stored)
        # OTHER may hold the number of any tracked place.
        self._stored[OTHER] = self._stored[OTHER] | {stored_at(place) for place in stored if place != UNTRACKED}
        # `_bounds` caches the results of `_of_place`. `_reads` has, for each place, those that its terms mention.
        self._horizon, self._bounds = horizon, dict[str, int]()
        self._reads = {place: self._find_reads(terms) for place, terms in self._stored.items()}

    def of_term(self, term: Term) -> int:
        """Return a bound on the absolute value of the term."""
        return _estimate(term, lambda place: _Growth(rest=self._of_place(place)), self._horizon).rest

    def _of_place(self, place: str) -> int:
        """Return a bound on the absolute value of all numbers that are ever stored at the place."""
        if place not in self._bounds:
            # The places that both feed this one and are fed by it. All others are bounded first, by recursion.
            cycle = {other for other in self._find_sources(place) if place in self._find_sources(other)}

            def growth_of(other: str) -> _Growth:
                return _Growth(gain=1) if other in cycle else _Growth(rest=self._of_place(other))

            growth = _widest(_estimate(x, growth_of, self._horizon) for other in cycle for x in self._stored[other])
            # The numbers start at no more than `rest`, and each of at most `horizon` steps adds at most `increment`.
            bound = UNBOUNDED if growth.gain > 1 else growth.rest + growth.increment * self._horizon
            self._bounds |= dict.fromkeys(cycle, min(bound, UNBOUNDED))
        return self._bounds[place]

    def _find_reads(self, terms: Iterable[Term]) -> set[str]:
        places = set()

        def note(place: str) -> _Growth:
            places.add(place)
            return _Growth()

        for term in terms:
            _estimate(term, note, self._horizon)
        return places

    def _find_sources(self, place: str) -> set[str]:
        """Return the place, and those from which its numbers are computed, directly or through others."""
        sources, todo = {place}, [place]
        while todo:
            new = self._reads.get(todo.pop(), set()) - sources
            sources |= new
            todo += new
        return sources


def _place_of(name: str) -> str:
    """Return the place of a symbol: its own name if all assignments to it are recorded, and else OTHER."""
    return name if name.startswith(_OWN_PLACES) or name in (KEYS, UNTRACKED) else OTHER


def _estimate(term: Term, growth_of: Callable[[str], _Growth], horizon: int) -> _Growth:
    """Bound the absolute value of a term by recursion on its structure, given the bound `growth_of` each place.

    "sum" and "greatest" are the sum and the maximum over all values of a bound variable.
    """
    known: dict[Term, _Growth] = {}
    within_horizon = _Growth(rest=horizon)

    def visit(part: Term) -> _Growth:
        if part not in known:
            known[part] = _Growth(*(min(x, UNBOUNDED) for x in compute(part)))
        return known[part]

    def compute(part: Term) -> _Growth:
        match part.op:
            case "const":
                return _Growth(rest=abs(part.data))
            case "var":  # "number" is the sequence number of a message, and so at most the number of steps
                return within_horizon if part.data == "number" else growth_of(KEYS)
            case "apply":
                is_count = part.applies(smt.RANK) or part is smt.PROCESS_COUNT
                return within_horizon if is_count else growth_of(_place_of(part.data.name))
            case "+" | "-":
                return _add(*map(visit, part.args))
            case "*":
                return _multiply(*map(visit, part.args))
            case "div":
                dividend, _ = part.args
                return visit(dividend)
            case "mod":
                _, divisor = part.args
                return visit(divisor)
            case "sum":
                _, summand = smt.open_binder(part)
                return _multiply(within_horizon, visit(summand))
            case "greatest":
                return _widest(map(visit, _find_candidates(part)))
        # The result is one of the last two operands.
        assert part.op in ("ite", "max", "min"), part.op
        return _widest(map(visit, part.args[-2:]))

    return visit(term) if term.sort == smt.INT else _Growth(rest=1)


def _find_candidates(maximum: Term) -> Iterator[Term]:
    """Yield terms such that any number over which a maximum ranges is no larger in size than one of them.

    Each candidate of the maximum is a `value` that counts if its `test` holds.
    """
    for _, test, value in smt.maximum_candidates(maximum):
        yield value
        if value.op == "var":  # "x == t + 5 for a key t" may have been simplified to "x - 5 is a key"
            yield from (smt.plus(value, offset) for offset in _find_offsets(test, value, set()))


def _find_offsets(term: Term, number: Term, seen: set[Term]) -> Iterator[int]:
    """Yield each constant that the term adds to this variable."""
    if number in term.free and term not in seen:
        seen.add(term)
        if term.op == "+" and (offset := smt.split_offset(term)[1]):
            yield offset
        for part in [smt.open_binder(term)[1]] if isinstance(term.data, smt.Binder) else term.args:
            yield from _find_offsets(part, number, seen)


def _widest(growths: Iterable[_Growth]) -> _Growth:
    """Return a bound that covers each of these bounds."""
    return _Growth(*map(max, zip(_Growth(), *growths, strict=True)))


def _add(a: _Growth, b: _Growth) -> _Growth:
    """Return a bound on a sum or a difference. One side's `rest` is an increment if the other side is in the cycle.

    In `count + 3`, `count` has gain 1 and the constant has rest 3. The sum has gain 1, increment 3 and rest 3.
    """
    increment = a.increment + b.increment + (b.rest if a.gain else 0) + (a.rest if b.gain else 0)
    return _Growth(a.gain + b.gain, increment, a.rest + b.rest)


def _multiply(a: _Growth, b: _Growth) -> _Growth:
    """Return a bound on a product. If a factor depends on the cycle, the product counts as unbounded."""
    return _Growth(gain=UNBOUNDED) if a.gain or b.gain else _Growth(rest=a.rest * b.rest)
