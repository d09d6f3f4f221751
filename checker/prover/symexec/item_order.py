"""Tracks the order of the items of a symbolic collection, also when nested collections are flattened.

A collection is a list of branches. Each is like a comprehension: an item for all values of some bound variables.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile

from ..smt import terms as t
from ..smt.terms import Term
from . import values as v
from .values import Branch, SymCollection, SymTuple, Value


def leaves(value: Value) -> Iterator[Value]:
    """Yield the parts of nested tuples, in the order in which Python compares them."""
    for part in value.items if v.is_sequence(value) else ():
        yield from leaves(part)
    if not v.is_sequence(value):
        yield value


def leading_numbers(value: Value) -> list[Term]:
    """Return the numbers with which a value begins. They decide a comparison unless all are equal."""
    return [v.to_int(x) for x in takewhile(lambda x: isinstance(x, Term), leaves(value))]


def begins_with_variables(found: Sequence[Branch]) -> bool:
    """Return whether there is one branch, and its items ascend when its bound variables do."""
    if len(found) != 1 or not (bound := found[0].bound):
        return False
    return (
        tuple((t.as_process(x) or t.split_offset(x))[0] for x in leading_numbers(found[0].item)[: len(bound)]) == bound
    )


def is_ordered_by_variables(value: Value) -> bool:
    """Return whether a collection has one branch, whose items come in the ascending order of its variables."""
    bounds = [b.bound for b in v.branches(value)]
    return bounds == [()] or (len(bounds) == 1 and (value.vector or value.by_variables))


def as_integer(variable: Term) -> Term:
    """Convert a variable of any sort to an integer term."""
    return t.RANK(variable) if variable.sort == t.PROCESS else v.to_int(variable)


def last_item(branch: Branch) -> Value:
    """Return the item of a branch at the greatest values of its variables; an arbitrary item if it is empty."""
    solution, test = t.solve(branch.bound, branch.test)
    item, left = v.substitute(branch.item, solution), [x for x in branch.bound if x not in solution]
    for i, x in enumerate(left):
        number = t.fresh(t.INT)
        top = t.greatest(number, t.exists(left[i:], t.and_(test, t.eq(number, as_integer(x)))))
        value = {x: t.process_of(top) if x.sort == t.PROCESS else v.to_bool(top) if x.sort == t.BOOL else top}
        test, item = t.substitute(test, value), v.substitute(item, value)
    return item


def flatten_branch(outer: Branch) -> list[Branch]:
    """Return the branches for the items of all collections that a branch yields."""
    return [Branch(outer.bound + b.bound, t.and_(outer.test, b.test), b.item) for b in v.branches(outer.item)]


def flatten(collections: Value) -> Value:
    """Flatten a collection of collections, and preserve the order where it is known."""
    outer = list(v.branches(collections))
    if all(isinstance(b.item, SymTuple) for b in outer):
        if isinstance(collections, SymTuple):
            return v.tuple_of(*(item for b in outer for item in b.item.items))
        if collections.vector and len(outer[0].item.items) == 1:
            return SymCollection(tuple, tuple(flatten_branch(outer[0])), vector=True)
    inner = [list(v.branches(one.item)) for one in outer]
    if v.is_ordered(collections) and all([b.bound for b in found] in ([], [()]) for found in inner):
        return SymCollection(
            tuple, tuple(b._replace(ahead=one.ahead) for one in outer for b in flatten_branch(one)), ordered=True
        )
    found = tuple(b for one in outer for b in flatten_branch(one))
    in_order = (
        len(found) == len(outer) == 1
        and is_ordered_by_variables(collections)
        and is_ordered_by_variables(outer[0].item)
    )
    return SymCollection(tuple, found, ascending=in_order and begins_with_variables(found), by_variables=in_order)
