"""Translates `list.remove` into SMT formulas for the prover. Python finds the item by `a is b or a == b`.

For numbers and tuples that test is an exact formula. For objects that are compared by identity it is not, because the
formulas know identities only in part. So the test is enclosed between two formulas, `surely` and `possibly`:

    pending.remove(p)    proof obligation: some item surely equals p, and no two items possibly equal p
                         result: the items that do not possibly equal p

Under that obligation exactly one item goes, whatever the order of the list.
"""

import itertools
from dataclasses import replace
from typing import NamedTuple

from precede.checker.core.code.declared_fields import declared_fields, has_generated_equality
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import own_method
from ..values import SymCollection, SymTuple, Value, all_parts
from ..values.preconditions import require_data


def remove_from_list(evaluator: Evaluator, value: SymCollection, wanted: Value) -> SymCollection:
    """Return the list after `value.remove(wanted)`.

    Python removes the first equal item. The order may be unknown, so the proof must show that exactly one is equal.
    """
    wanted = evaluator.unwrap(wanted)
    has_item = sym.any_item(value, lambda item: bound_equality(item, wanted).surely)
    twice = sym.has_several(sym.filter_branches(value, lambda item: bound_equality(item, wanted).possibly))
    evaluator.require(smt.and_(has_item, smt.not_(twice)), "the list has the item exactly once")
    rest = sym.drop_branches(value, lambda item: bound_equality(item, wanted).possibly)
    # The list no longer has one item for each process (`vector`, `padded`), and is no longer a heap.
    return replace(value, branches=rest, vector=False, padded=False, is_heap=False)


class Equality(NamedTuple):
    """Two formulas around an equality that is not known exactly: `surely` implies it, and it implies `possibly`."""

    surely: Term
    possibly: Term


def bound_equality(a: Value, b: Value) -> Equality:
    """Return bounds for `a is b or a == b`, by which a list finds an item, also if parts are compared by identity.

    Raises Unsupported if Python might call an `__eq__` of the user.
    """
    try:
        return Equality(exact := sym.equal(a, b), exact)
    except Unsupported:
        require_data(both := sym.tuple_of(a, b), "compared")
        if any(own_method(x, "__eq__") for x in all_parts(both)):
            raise
    same_object = _surely_identical(a, b)
    if not (isinstance(a, SymTuple) and isinstance(b, SymTuple) and (a.kind, len(a.items)) == (b.kind, len(b.items))):
        return Equality(same_object, smt.TRUE)

    # Two objects of one class. Find out which of their fields `==` compares.
    if sym.compares_fields(a):
        compared = [True] * len(a.items)
    elif has_generated_equality(a.kind):  # a dataclass with `field(compare=False)`
        compared = [field.in_equality for field in declared_fields(a.kind)]
    else:  # `==` compares identities. They can be one object only if all their fields may be equal.
        parts = map(bound_equality, a.items, b.items) if a.kind.__eq__ is object.__eq__ else ()
        return Equality(same_object, smt.and_(*(part.possibly for part in parts)))
    return _bound_by_fields(a, b, compared, same_object)


def _bound_by_fields(a: SymTuple, b: SymTuple, compared: list[bool], same_object: Term) -> Equality:
    """Return the bounds for two objects of one class, whose `==` compares the fields that `compared` marks."""
    surely, possibly, is_after_array = smt.TRUE, smt.TRUE, False
    for x, y in itertools.compress(zip(a.items, b.items, strict=True), compared):
        part = bound_equality(x, y)
        surely = smt.and_(surely, part.surely)
        # Python raises an error if it gets as far as comparing two NumPy arrays. So the later fields do not count: two
        # items are known to differ only if they do so before the first array.
        possibly = possibly if is_after_array else smt.and_(possibly, part.possibly)
        is_after_array |= any(map(sym.is_array, all_parts(x)))
    # A tuple does not compare an array with itself, but a dataclass may. Then only the identity of the whole is safe.
    if is_after_array and not sym.is_sequence(a):
        return Equality(same_object, possibly)
    return Equality(smt.or_(same_object, surely), possibly)


def _surely_identical(a: Value, b: Value) -> Term:
    """Return a formula that implies `a is b`.

    Equal origins prove nothing if the indexes are unknown, or if the site has aliases that are not tracked
    (`is_shared`) or NumPy views with the same origins (`has_twins`).
    """
    cases = []
    for x, y in itertools.product(sym.origins_of(a), sym.origins_of(b)):
        is_one_site = x.site and x.site is y.site and not (x.site.is_shared or x.site.has_twins)
        if is_one_site and x.indexes is not None and y.indexes is not None:
            cases.append(smt.and_(x.test, y.test, smt.all_equal(x.indexes, y.indexes)))
    return smt.or_(*cases)
