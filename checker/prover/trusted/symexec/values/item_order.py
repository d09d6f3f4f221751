"""Keeps track of the order of items, which a model relies on in `min(xs)`, `xs[0]` or a nested comprehension.

Branches say which items there are, but not in which order. That is known only from the flags of a `SymCollection`:
`vector`, `padded`, `by_variables`, `ascending` and `ordered`.

The functions here work out which flags a result keeps. Dropping a flag is always sound: code that needs an unknown
order is refused, or must be proved to have only one item.
"""

from collections.abc import Iterator, Sequence
from itertools import takewhile

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from .representation import Branch, SymCollection, SymTuple, Value


def leaves(value: Value) -> Iterator[Value]:
    """Yield the parts of nested tuples, in the order in which Python compares them."""
    if sym.is_sequence(value):
        for part in value.items:
            yield from leaves(part)
    else:
        yield value


def leading_numbers(value: Value) -> list[Term]:
    """Return the numbers that Python compares first when it sorts such values: 2, 5 for `((2, 5), {1}, 7)`."""
    return [sym.to_int(x) for x in takewhile(lambda x: isinstance(x, Term), leaves(value))]


def begins_with_variables(branches: Sequence[Branch]) -> bool:
    """Return whether sorting the items is the same as sorting by the bound variables of their only branch.

    That is so for `(p, clock[p]) for p in processes`, but not for `(clock[p], p) for p in processes`.
    """
    if len(branches) != 1 or not (bound := branches[0].bound):
        return False
    numbers = leading_numbers(branches[0].item)[: len(bound)]
    return tuple(map(_without_offset, numbers)) == bound


def _without_offset(number: Term) -> Term:
    """Return x for `x + 3`, and the process p for `RANK(p) + 3`. A constant offset does not affect the order."""
    base, _ = smt.as_process(number) or smt.split_offset(number)
    return base


def is_ordered_by_variables(value: Value) -> bool:
    """Return whether a collection has one branch, whose items come in the ascending order of its variables."""
    branches = list(sym.branches(value))
    return len(branches) == 1 and (not branches[0].bound or value.vector or value.by_variables)


def as_integer(variable: Term) -> Term:
    """Convert a variable of any sort to an integer term."""
    return smt.RANK(variable) if variable.sort == smt.PROCESS else sym.to_int(variable)


def _from_integer(number: Term, sort: str) -> Term:
    """Undo `as_integer` for a variable of this sort."""
    if sort == smt.PROCESS:
        return smt.process_of(number)
    return sym.to_bool(number) if sort == smt.BOOL else number


def last_item(branch: Branch) -> Value:
    """Return the item of a branch at the greatest values of its variables; an arbitrary item if it is empty.

    The variables are fixed from left to right, each to its greatest value for which the later ones can pass the test.
    For `(k, t) for k, t if seen(k, t)`, that gives the greatest k that has any t, and then the greatest t for this k.
    """
    unsolved, test, item, _ = branch.eliminate_determined()
    for i, x in enumerate(unsolved):
        number = smt.fresh(smt.INT)
        top = smt.greatest(number, smt.exists(unsolved[i:], smt.and_(test, smt.eq(number, as_integer(x)))))
        value = {x: _from_integer(top, x.sort)}
        test, item = smt.substitute(test, value), sym.substitute(item, value)
    return item


def flatten_branch(outer: Branch) -> list[Branch]:
    """Turn the branch `row for p if test` into the branches of `x for p if test for x in row`.

    The argument's item is itself a collection. The variables of both levels are joined, and so are their tests.
    """
    return [Branch(outer.bound + b.bound, smt.and_(outer.test, b.test), b.item) for b in sym.branches(outer.item)]


def flatten(collections: Value) -> Value:
    """Flatten a collection of collections, its rows, and preserve the order where it is known."""
    rows = list(sym.branches(collections))  # the item of each of these branches is a row
    # Rows of known length: the result has a known length too, or keeps one item for each process.
    if all(isinstance(row.item, SymTuple) for row in rows):
        if isinstance(collections, SymTuple):
            return sym.tuple_of(*(item for row in rows for item in row.item.items))
        if (collections.vector or collections.padded) and all(len(row.item.items) == 1 for row in rows):
            return SymCollection(tuple, _flatten_all(rows), vector=collections.vector, padded=collections.padded)
    # A queue stays one if each entry gives at most one item, as when a comprehension filters it.
    are_short = [has_at_most_one_item(list(sym.branches(row.item))) for row in rows]
    if sym.is_ordered(collections) and all(are_short):
        in_order = tuple(branch._replace(ahead=row.ahead) for row in rows for branch in flatten_branch(row))
        return SymCollection(tuple, in_order, ordered=True)
    # Otherwise an order is known only for one nested loop, if both levels ascend with their variables.
    flat = _flatten_all(rows)
    is_single = len(flat) == len(rows) == 1
    keeps_order = is_single and is_ordered_by_variables(collections) and is_ordered_by_variables(rows[0].item)
    return SymCollection(tuple, flat, ascending=keeps_order and begins_with_variables(flat), by_variables=keeps_order)


def _flatten_all(rows: Sequence[Branch]) -> tuple[Branch, ...]:
    return tuple(branch for row in rows for branch in flatten_branch(row))


def precedes(firsts: Sequence[Branch], seconds: Sequence[Branch]) -> Term:
    """Return the formula "an item of `firsts` comes before one of `seconds`". Both narrow the branches of one queue.

    An earlier branch comes first, and each branch keeps its own order.
    """
    cases = []
    for i, first in enumerate(firsts):
        for j, second in enumerate(seconds[i:], i):  # no item of branch i comes before one of an earlier branch
            is_ahead = smt.TRUE if i < j else first.is_ahead_of(second)
            cases.append(smt.exists(first.bound + second.bound, smt.and_(first.test, second.test, is_ahead)))
    return smt.or_(*cases)


def has_at_most_one_item(branches: Sequence[Branch]) -> bool:
    """Return whether there is no branch, or a single one without variables."""
    return len(branches) <= 1 and not any(branch.bound for branch in branches)
