"""`sum` and `len` of a collection of unknown size, and comparisons of such sizes, as SMT terms for the prover.

Both become an SMT sum. Z3 reasons poorly about sums, so a comparison of a size is rephrased without one where possible.
For `S = {p for p in processes if ready[p]}`:

    len(S)          the sum over all p of `1 if ready(p) else 0`
    len(S) == 0     not exists p: ready(p)
    len(S) == n     not exists p: not ready(p)
"""

import ast
from functools import partial, reduce

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import SymCollection, SymTuple, Value
from ..values.item_order import flatten
from .dicts import with_all_keys
from .iteration import iterate, map_items, to_set
from .operators import builtin_compare
from .sequences import concatenate


def sum_items(evaluator: Evaluator, iterable: Value, /, start: Value = smt.ZERO) -> Value:
    """Evaluate `sum`, of numbers or of sequences."""
    items = map_items(evaluator, iterate(evaluator, iterable), evaluator.unwrap)
    if sym.is_a(start, tuple, list):
        # Adding each item to an empty sequence refuses items of another class, for which Python raises an error.
        parts = map_items(evaluator, items, partial(evaluator.binary, ast.Add, SymTuple(start.kind, ())))
        joined = concatenate(evaluator, start.kind, (start, flatten(parts)))
        # Without items, Python returns `start` itself, which matters if it is a list that is changed later.
        return sym.merge(sym.to_bool(items), joined, start) if start.kind is list else joined
    if not sym.is_integer(start):
        raise Unsupported(f"a sum starts with {sym.describe(start)}")
    sums = (smt.sum_(b.bound, smt.ite(b.test, sym.to_int(b.item), smt.ZERO)) for b in sym.branches(items))
    return reduce(partial(smt.arithmetic, "+"), sums, sym.to_int(start))


def collection_length(evaluator: Evaluator, value: Value, /) -> Value:
    """Evaluate `len`. The collection behind each size is remembered, so that `compare_sizes` can avoid the sum."""
    # A defaultdict also counts the keys that merely reading it may have added.
    value = with_all_keys(evaluator, evaluator.unwrap(value))
    if not isinstance(value, SymCollection):
        return smt.constant(len(list(sym.branches(value))))
    if value.vector or value.padded:
        return smt.plus(smt.PROCESS_COUNT, 1) if value.padded else smt.PROCESS_COUNT
    size = sum_items(evaluator, map_items(evaluator, iterate(evaluator, value), lambda _: smt.ONE))
    if size.op != "const":
        evaluator.collection_by_size[size] = value
    return size


def compare_sizes(evaluator: Evaluator, op: type[ast.cmpop], a: Term, b: Term) -> Term:
    """Evaluate `a == b`, `a < b` or `a <= b` for two numbers, which may be the sizes of collections."""
    if op is ast.Eq and smt.PROCESS_COUNT in (a, b):
        count = b if a is smt.PROCESS_COUNT else a
        if count not in evaluator.collection_by_size and (has_all := _counts_every_process(count)):
            return has_all
    by_numbers = builtin_compare(evaluator, op, simplify_size(evaluator, a, b), simplify_size(evaluator, b, a))
    # If one set contains the other, their sizes compare as the sets do.
    set_a, set_b = evaluator.collection_by_size.get(a), evaluator.collection_by_size.get(b)
    if sym.is_process_set(set_a) and sym.is_process_set(set_b):
        are_nested = smt.or_(sym.subset(set_a, set_b), sym.subset(set_b, set_a))
        return smt.ite(are_nested, builtin_compare(evaluator, op, set_a, set_b), by_numbers)
    return by_numbers


def _counts_every_process(count: Term) -> Term | None:
    """Return `count == n` without a sum, if each process adds at most 1 to the count; else None."""
    if count.op != "sum":
        return None
    bound, summand = smt.open_binder(count)
    if [variable.sort for variable in bound] != [smt.PROCESS] or not is_valid(smt.le(summand, smt.ONE)):
        return None
    return smt.forall(bound, smt.eq(summand, smt.ONE))


def simplify_size(evaluator: Evaluator, size: Term, other: Term) -> Term:
    """Return a simpler number that compares with `other` as `size` does.

    Against 0, the size is capped at 1, and against 1 at 2. The comparison has the same result, and the capped size
    needs only quantifiers and no sum. A term that is not the result of a `len` is returned unchanged.
    """
    if (items := evaluator.collection_by_size.get(size)) is None:
        return size
    if other is smt.ZERO:
        return sym.to_int(sym.to_bool(items))
    if other is smt.ONE:
        several = sym.has_several(list(sym.branches(iterate(evaluator, items))))
        return smt.ite(several, smt.constant(2), sym.to_int(sym.to_bool(items)))
    # Against n or n - 1, it is enough to know whether none, one or more of the processes are missing.
    if other in (smt.PROCESS_COUNT, smt.plus(smt.PROCESS_COUNT, -1)) and sym.is_process_set(items):
        absent = evaluator.binary(ast.Sub, to_set(evaluator, sym.vector(tuple, lambda p: smt.RANK(p))), items)
        expected_missing = smt.ZERO if other is smt.PROCESS_COUNT else smt.ONE
        missing = simplify_size(evaluator, evaluator.length(absent), expected_missing)
        return smt.arithmetic("-", smt.PROCESS_COUNT, missing)
    return size
