"""Merges two symbolic values into one, `a if test else b`. The evaluator does that wherever two paths of the code join.

    t if late else 0              the term ite(late, t, 0)
    (a, b) if late else (c, d)    a tuple of two such terms
    x if late else None           Maybe(late, x)
    S if late else T              the items of S under the condition `late`, and those of T under `not late`

The origins of mutable values are merged too. Values of unlike types cannot be merged, and raise Unsupported.
"""

from collections import deque
from typing import Any

from precede.models import Packet, Signal
from ...smt import terms as smt
from ...smt.terms import FALSE, TRUE, Term
from .. import magnitudes
from ..context import Translation, active_translation
from ..errors import Unsupported
from . import representation as sym
from .formulas import as_groups, filter_branches, is_heap_or_empty, is_optional, split_optional
from .representation import Maybe, Origin, SymCollection, SymTuple, Unreadable, Untracked, Value, is_ordered, origins_of
from .strings import SymString, merge_strings


def merge(test: Term, a: Value, b: Value) -> Value:
    """Return the value `a if test else b`."""
    if test.op == "const" or a is b or (isinstance(a, str | Untracked) and a == b):
        return b if test is FALSE else a
    # If one side has unknown contents, so has the result. Its error is raised only when code uses it.
    unreadable = a if isinstance(a, Unreadable) else b
    if isinstance(unreadable, Unreadable):
        is_known = all(map(origins_of, (a, b)))
        return Unreadable(unreadable.error, _merge_origins(test, a, b) if is_known else ())
    merged = _merge_contents(test, a, b)
    # Only collections and objects have origins or a default to merge. In a Maybe, the inner value has them.
    if isinstance(merged, Maybe) or not (isinstance(merged, SymCollection) or origins_of(a) or origins_of(b)):
        return merged
    # A Counter and a plain dict treat a missing key differently, so one value cannot stand for both.
    defaults = {getattr(x, "default", None) for x in (a, b)}
    if len(defaults) > 1:
        raise Unsupported(f"a value is {sym.describe(a)} in one case and {sym.describe(b)} in another")
    origins = _merge_origins(test, a, b) if origins_of(a) or origins_of(b) else ()
    return sym.with_origins(merged, origins, *defaults)


def merge_cases(cases: list[tuple[Term, Value]]) -> Value:
    """Return the value of the first case whose test holds, or else that of the last."""
    *earlier, (_, value) = cases
    for test, other in reversed(earlier):
        value = merge(test, other, value)
    return value


def _merge_origins(test: Term, a: Value, b: Value) -> tuple[Origin, ...]:
    """Return the origins of `a if test else b`, with one case for each site.

    For `M[i] if test else M[j]`, that is the site of the rows of M, with the index `ite(test, i, j)`.
    """
    of_a, of_b = _origins_by_site(a), _origins_by_site(b)
    merged = []
    for site, origin in (of_a | of_b).items():
        absent = origin._replace(test=FALSE)  # for the side that lacks the site
        if_true, if_false = of_a.get(site, absent), of_b.get(site, absent)
        indexes = None
        if if_true.indexes is not None and if_false.indexes is not None:
            indexes = tuple(smt.ite(test, i, j) for i, j in zip(if_true.indexes, if_false.indexes, strict=False))
        merged.append(Origin(smt.ite(test, if_true.test, if_false.test), site, indexes))
    return tuple(merged)


def _origins_by_site(value: Value) -> dict[Any, Origin]:
    """Return the origins of a value by their sites. A value without origins is a new object, whose site is None."""
    return {origin.site: origin for origin in origins_of(value) or [Origin(TRUE, site=None, indexes=None)]}


def _merge_contents(test: Term, a: Value, b: Value) -> Value:
    """Return the value `a if test else b`, without its origins and its default."""
    if is_optional(a) or is_optional(b):
        (has_a, a), (has_b, b) = split_optional(a), split_optional(b)
        is_there = smt.ite(test, has_a, has_b)
        if a is None or b is None:
            return Maybe(is_there, b if a is None else a)
        return Maybe(is_there, merge(test, a, b))
    if isinstance(a, Term) and isinstance(b, Term) and a.sort == b.sort:
        return smt.ite(test, a, b)
    if isinstance(a, str | SymString) and isinstance(b, str | SymString):
        return merge_strings(test, a, b)
    # The text of a formatted string is not tracked.
    if all(type(x) in (str, sym.FormattedString) for x in (a, b)):
        return sym.FormattedString()
    if sym.is_number(a) and sym.is_number(b) and (isinstance(a, Untracked) or isinstance(b, Untracked)):
        return number_from(active_translation(), a, b)
    if (merged := _merge_item_by_item(test, a, b)) is not None:
        return merged
    if (groups := as_groups(a, b)) and a.kind is b.kind:
        return sym.group_members(smt.ite(test, *groups), a.kind)
    plain = (tuple, list, *sym.SETS)
    if (sym.is_a(a, *plain) and sym.is_a(b, *plain)) or (sym.is_a(a, dict, deque) and sym.is_a(b, a.kind)):
        return _merge_as_union(test, a, b)
    raise Unsupported(f"a value is {sym.describe(a)} in one case and {sym.describe(b)} in another")


def number_from(translation: Translation, *sources: Value) -> Untracked:
    """Return an untracked number that is no larger than these values, as their maximum or a length is."""
    translation.magnitudes.note_stored(magnitudes.UNTRACKED, *sources)
    return Untracked(int, frozenset().union(*(x.fields for x in sources if isinstance(x, Untracked))))


def _merge_item_by_item(test: Term, a: Value, b: Value) -> Value:
    """Merge two values of one class and length; return None for others."""
    if isinstance(a, SymTuple) and isinstance(b, SymTuple) and a.kind is b.kind and len(a.items) == len(b.items):
        # Lists of outgoing packets are merged as a union instead. Item by item would fail if one case transmits an
        # application message (Packet) and the other a control message (Signal), or one of another layout.
        if a.items and sym.is_a(a, tuple, list) and all(sym.is_a(x, Packet, Signal) for x in a.items):
            return None
        return SymTuple(a.kind, tuple(merge(test, x, y) for x, y in zip(a.items, b.items, strict=True)))
    if sym.is_vector(a) and sym.is_vector(b) and a.kind is b.kind:
        return sym.vector(a.kind, lambda p: merge(test, a.at(p), b.at(p)))
    if sym.is_padded(a) and sym.is_padded(b) and a.kind is b.kind:
        return sym.pad(*(merge(test, x, y) for x, y in zip(sym.unpad(a), sym.unpad(b), strict=True)))
    return None


def _merge_as_union(test: Term, a: Value, b: Value) -> SymCollection:
    """Merge two collections into one that has the items of a if the test holds, and else those of b.

    The conditions exclude each other, so the union is exactly one of the two. An order therefore carries over if both
    sides have it.
    """
    union = (*filter_branches(a, lambda _: test), *filter_branches(b, lambda _: smt.not_(test)))
    # The class depends on the test, as in `sets.get(key, ())`. Such a Mixed collection allows only few operations.
    if a.kind is not b.kind:
        as_set = all(x.kind in sym.SETS or (isinstance(x, SymTuple) and not x.items) for x in (a, b))
        return SymCollection(sym.Mixed, union, iterates_as_set=as_set)
    # An empty sequence counts as sorted (`ascending`) and as a heap. `ordered` says that the order is known.
    ascending = all(x.ascending if isinstance(x, SymCollection) else not x.items for x in (a, b))
    is_heap = any(getattr(x, "is_heap", False) for x in (a, b)) and is_heap_or_empty(a) and is_heap_or_empty(b)
    return SymCollection(a.kind, union, ordered=is_ordered(a) and is_ordered(b), ascending=ascending, is_heap=is_heap)
