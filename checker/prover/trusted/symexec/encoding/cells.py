"""Defines the SMT functions of a stored value after a step, in terms of the functions before it.

These definitions, the symbol cells, are the prover's transition relation:

    M[me][k] = 0       state.M(axis0, axis1) := 0 if (axis0, axis1) == (me, k) else state.M(axis0, axis1)
    seen.add((k, t))   state.seen(axis0, axis1) := (axis0, axis1) == (k, t) or state.seen(axis0, axis1)

A set, dict or queue is encoded by its entry keys. That is exact only if a key determines its entry. Such
conditions go to the callback `require`, which makes them proof obligations.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import combinations
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import BOOL, INT, PROCESS, Symbol, Term
from .. import magnitudes
from .. import values as sym
from ..context import active_translation
from ..errors import Unsupported
from ..values import Branch, SymCollection, Value, Words, is_word
from ..values.item_order import has_at_most_one_item, precedes
from . import shapes
from .shape_inference import infer_state_shape
from .shapes import Entries, Fields, Padded, Scalar, Shape, Vector, get_part, key_values, order_symbol, with_key_parts

Require = Callable[[Term, str], None]
"""A callback that records a proof obligation, with its description."""

ONE_ENTRY_PER_KEY = "two entries with the same key are equal"
NO_REPEATED_ENTRY = "no two entries of a stored tuple have the same numbers"
IN_SENDER_ORDER = "each sender's queue is in the order of the numbers of its messages"

_BLANKS = {BOOL: smt.FALSE, INT: smt.ZERO, PROCESS: smt.variable("me", PROCESS)}
"""For each sort, the value of the functions of an absent entry, or of a value that is None."""


def ignore_obligation(condition: Term, text: str) -> None:
    """Discard an obligation, for a caller that has it covered in another way."""


@dataclass(frozen=True)
class Cell:
    """The definition of one function of a stored value: `symbol(axis0, ...)` is the term `value`.

    It matters only where `present` holds: the condition that the enclosing entries exist.
    """

    symbol: Symbol
    value: Term
    present: Term


class _Place(NamedTuple):
    """Where a part of a stored value lies."""

    path: str
    """The name of its SMT function, or the prefix of the names if it has several."""
    axes: tuple[Term, ...]
    """The parameters that the enclosing vectors and entries contribute."""
    present: Term
    """The condition that the enclosing entries exist."""

    def define(self, sort: str, value: Term) -> Cell:
        """Return the symbol cell that gives the function of this place the value."""
        return Cell(shapes.apply_symbol(self.path, self.axes, sort).data, value, self.present)

    def child(self, name: str) -> _Place:
        """Return the place of a part with this name."""
        return self._replace(path=f"{self.path}.{name}")

    def with_axes(self, *axes: Term) -> _Place:
        """Return the place with further parameters."""
        return self._replace(axes=(*self.axes, *axes))


def to_cells(shape: Shape, value: Value, path: str, require: Require, at: tuple[Term, ...] = ()) -> Iterator[Cell]:
    """Yield definitions for the functions of `arbitrary_value(shape, path, at)` under which it equals `value`."""
    return _define(shape, value, _Place(path, axes=at, present=smt.TRUE), require)


def definitions_of(cells: Iterable[Cell]) -> dict[Symbol, Term]:
    """Return the symbol cells in the form that `smt.expand` takes."""
    return {cell.symbol: cell.value for cell in cells}


def _define(shape: Shape, value: Value, place: _Place, require: Require) -> Iterator[Cell]:
    """Yield the symbol cells of the value at a place.

    A `value` of None stands for an absent entry, whose functions get the `_BLANKS`; its collections are empty.
    """
    match shape:
        case Scalar():
            term = _BLANKS[shape.sort] if value is None else _stored_term(shape, value)
            active_translation().magnitudes.note_stored(place.path, term)  # to bound how large numbers can grow
            yield place.define(shape.sort, term)
        case Fields(kind=sym.Maybe):
            yield from _define_optional(shape, value, place, require)
        case Fields() if shape.parts:
            parts = (None,) * len(shape.parts) if value is None else _stored_parts(shape, value)
            for i, (path, part_shape) in enumerate(shape.with_paths(place.path)):
                yield from _define(part_shape, parts[i], place._replace(path=path), require)
        case Vector():
            axis = smt.variable(f"axis{len(place.axes)}", PROCESS)
            yield from _define(shape.item, value and value.at(axis), place.with_axes(axis), require)
        case Entries() if shape.item is not None:
            yield from _define_entries(shape, value, place, require)


def _stored_term(shape: Scalar, value: Term) -> Term:
    """Return the term that stands for a number or a Boolean: for the number of a process, that process."""
    if shape.sort != PROCESS:
        return value
    number = smt.as_process(value)
    assert number is not None and number.offset == shape.offset
    return number.process


def _stored_parts(shape: Fields, value: Value) -> Sequence[Value]:
    """Return the parts of a value. A string has one Boolean for each word that it may be."""
    if isinstance(shape.kind, Words):
        return [is_word(value, word) for word in shape.kind]
    return sym.unpad(value) if shape.kind is Padded else tuple(value.items)


def _define_optional(shape: Fields, value: Value, place: _Place, require: Require) -> Iterator[Cell]:
    """Yield the symbol cells of a value that may be None: the flag `path.test`, and the functions `path.value`."""
    is_there, value = sym.split_optional(value)
    yield place.child("test").define(BOOL, is_there)
    _, inner = shape.parts
    # While the value is None, its functions have fixed blank values, so that None has a single encoding.
    given_cells = _define(inner, value, place.child("value"), require)
    blank_cells = _define(inner, None, place.child("value"), require)
    for given, blank in zip(given_cells, blank_cells, strict=True):
        yield replace(given, value=smt.ite(is_there, given.value, blank.value))


def _define_entries(shape: Entries, value: Value, place: _Place, require: Require) -> Iterator[Cell]:
    """Yield the symbol cells of a collection of varying size. For the dict `{k: t}` at the path "d", they are:

    - `d(axis0) := axis0 == k`, which says whether the key is present;
    - `d.entry.1(axis0) := t`, the second part of the entry (key, value). The first part needs no function.
    """

    def require_if_present(condition: Term, text: str) -> None:
        require(smt.implies(place.present, condition), text)

    key = tuple(smt.variable(f"axis{i}", x.sort) for i, x in enumerate(shape.keys().values(), len(place.axes)))
    has_key, entry = _find_entry(shape, value or SymCollection(set, ()), key, require_if_present)
    at_key = place.with_axes(*key)
    if not shape.has_all_keys:
        yield at_key.define(BOOL, has_key)
    in_entry = at_key.child("entry")._replace(present=smt.and_(place.present, has_key))
    if shape.sender_queue and entry:  # the queue of a missing key counts as empty
        queue = sym.value_of(entry)
        entries = SymCollection(queue.kind, sym.filter_branches(queue, lambda _: has_key))
        entry, in_entry = sym.tuple_of(sym.key_of(entry), entries), at_key.child("entry")
    yield from _define(shapes.non_key_shape(shape), entry, in_entry, require)
    # A predicate on keys cannot count, so it encodes a sequence exactly only if no key occurs twice.
    if shape.is_sequence:
        twice = sym.has_several(_restrict_to_key(shape, value or sym.tuple_of(), key))
        require(smt.not_(smt.and_(place.present, twice)), NO_REPEATED_ENTRY)
    if shapes.has_order(shape) and shape.is_sender_queue:
        (number,), other = key, smt.fresh(INT)
        is_ahead = precedes(*(_restrict_to_key(shape, value or sym.tuple_of(), (x,)) for x in (number, other)))
        require_if_present(smt.implies(is_ahead, sym.BY_NUMBER(number, other)), IN_SENDER_ORDER)
    elif shapes.has_order(shape):
        ahead = order_symbol(shape, place.path)  # it takes two keys, one after the other
        keys = ahead.axes[: len(key)], ahead.axes[len(key) :]
        yield Cell(ahead, precedes(*(_restrict_to_key(shape, value or sym.tuple_of(), one) for one in keys)), smt.TRUE)


def deduplicate(value: SymCollection, require: Require) -> SymCollection:
    """Rewrite a set or a dict as one branch that yields each entry once.

    The branches of `S | T` yield the common items twice, which would make a count or a sum wrong. The result is `key
    for key if key in S or key in T`.
    """
    if value.distinct or has_at_most_one_item(value.branches):
        return value
    shape = infer_state_shape(value)
    assert isinstance(shape, Entries)
    key = tuple(smt.fresh(scalar.sort) for scalar in shape.keys().values())
    test, item = _find_entry(shape, value, key, require)
    unique = SymCollection(value.kind, () if test is smt.FALSE else (Branch(key, test, item),), distinct=True)
    return sym.with_default(unique, value.default)


def _find_entry(shape: Entries, value: SymCollection, key: tuple[Term, ...], require: Require) -> tuple[Term, Value]:
    """Return the formula "the collection has this key", and the entry, or None if it never has the key."""
    parts = key_values(shape, key)  # the value of each number of the key, by its position in the entry
    for branch in value.branches if isinstance(value, SymCollection) else sym.branches(value):
        if branch.test is not smt.FALSE:
            active_translation().magnitudes.note_stored(magnitudes.KEYS, *(get_part(branch.item, at) for at in parts))
    # Each branch gives at most one entry for the key. Where two branches give one, these must be equal.
    keyed = (b._replace(item=with_key_parts(b.item, parts), ahead=None) for b in _restrict_to_key(shape, value, key))
    unique = SymCollection(sym.ITERABLE_ONLY, tuple(_make_unique(branch, require) for branch in keyed))
    cases = sym.find_by_key(unique, lambda _: smt.TRUE)  # for each branch: "it has the key", and its entry
    for (has_a, a), (has_b, b) in combinations(cases, 2):
        are_equal = smt.FALSE
        with suppress(Unsupported):  # objects that `==` does not compare by their contents must exclude each other
            are_equal = sym.equal(a, b)
        require(smt.implies(smt.and_(has_a, has_b), are_equal), ONE_ENTRY_PER_KEY)
    return smt.or_(*(test for test, _ in cases)), sym.merge_cases(cases) if cases else None


def _make_unique(branch: Branch, require: Require) -> Branch:
    """Narrow a branch that is restricted to one key, so that it yields a single entry.

    In `dict(pairs)`, the key k does not fix t in `(k, t) for k, t if pairs(k, t)`. The result uses the greatest such t,
    and an obligation says that there is no other. Any other kind of branch is returned unchanged.
    """
    # Eliminate the variables that equations in the test determine, here k. One integer that the item reads must remain.
    unsolved, test, item, _ = branch.eliminate_determined()
    if [x.sort for x in unsolved] != [INT]:
        return branch
    (number,) = unsolved
    if not any(number in term.free for term in sym.terms_of(item)):
        return branch
    greatest = smt.greatest(number, test)
    require(smt.implies(test, smt.eq(number, greatest)), ONE_ENTRY_PER_KEY)
    return Branch((), smt.exists(unsolved, test), sym.substitute(item, {number: greatest}))


def _restrict_to_key(shape: Entries, value: Value, key: tuple[Term, ...]) -> list[Branch]:
    """Return the branches of the collection, each with the further test that its item has this key."""
    parts = key_values(shape, key).items()
    with_equations = ((b, [sym.equal(get_part(b.item, at), x) for at, x in parts]) for b in sym.branches(value))
    return [b._replace(test=smt.and_(b.test, *has_key)) for b, has_key in with_equations]
