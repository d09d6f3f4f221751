"""Indexing, slicing and concatenation of tuples and lists, as SMT formulas for an unknown number n of processes.

    V[k - 1]                    the item of process k, with the proof obligation 1 <= k <= n
    V[:k - 1] + (x,) + V[k:]    the vector whose item for p is `x if p == k else V(p)`
    [0] * n                     the vector whose item for p is 0

Of a queue, only the first item can be taken or cut off.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import SymCollection, SymTuple, Value
from ..values.scopes import Slice


def process_with_number(evaluator: Evaluator, number: Term, text: str) -> Term:
    """Return the process with this number, and require that it exists; `text` describes that obligation."""
    # RANK(p) and 1 are always the number of a process.
    if not number.applies(smt.RANK) and number is not smt.ONE:
        evaluator.require(smt.and_(smt.le(smt.ONE, number), smt.le(number, smt.PROCESS_COUNT)), text)
    return smt.process_of(number)


def process_at(evaluator: Evaluator, index: Value) -> Term:
    """Return the process that owns this index of a vector: index i belongs to process i + 1.

    A negative constant counts from the end, as in Python. The proof must show that the index is in range.
    """
    index = sym.to_int(evaluator.unwrap(index))
    if index.op == "const" and index.data < 0:
        index = smt.plus(smt.PROCESS_COUNT, index.data)
    return process_with_number(evaluator, smt.plus(index, 1), "the index is a process less one")


class _PaddedIndex(NamedTuple):
    """An index into a padded vector: 0 if `is_first` holds, and else the number of the `process`."""

    is_first: Term
    process: Term


def _padded_index(evaluator: Evaluator, index: Value) -> _PaddedIndex:
    """Take an index into a padded vector apart. The proof must show that it is in range, unless it evidently is."""
    index = sym.to_int(evaluator.unwrap(index))
    if index is smt.ZERO:
        return _PaddedIndex(is_first=smt.TRUE, process=smt.FIRST_PROCESS)
    if index.applies(smt.RANK):
        return _PaddedIndex(is_first=smt.FALSE, process=smt.process_of(index))
    is_first = smt.eq(index, smt.ZERO)
    with evaluator.assuming(smt.not_(is_first)):
        return _PaddedIndex(is_first, process_with_number(evaluator, index, "the index is 0 or a process"))


def _constant_index(row: Value, index: Value) -> int:
    """Return a constant index into a sequence of known length, made nonnegative. Raises Unsupported for others."""
    known = sym.is_sequence(row) and isinstance(index, Term) and index.op == "const"
    if not known or not -len(row.items) <= index.data < len(row.items):
        raise Unsupported(f"{sym.describe(row)} is indexed")
    return int(index.data % len(row.items))


def sequence_with_item(evaluator: Evaluator, value: Value, index: Value, item: Value) -> Value:
    """Return the list after `value[index] = item`."""
    if not sym.is_a(value, list):
        raise Unsupported(f"an item of {sym.describe(value)} is assigned")
    if sym.is_vector(value):
        k = process_at(evaluator, index)
        return sym.vector(list, lambda p: sym.merge(smt.eq(p, k), item, value.at(p)))
    if sym.is_padded(value):
        (is_first, k), first = _padded_index(evaluator, index), sym.unpad(value).first
        rest = sym.vector(list, lambda p: sym.merge(smt.and_(smt.not_(is_first), smt.eq(p, k)), item, value.at(p)))
        return sym.pad(sym.merge(is_first, item, first), rest)
    i = _constant_index(value, index)
    return SymTuple(list, (*value.items[:i], item, *value.items[i + 1 :]))


def slice_sequence(evaluator: Evaluator, value: Value, start: Term | None, stop: Term | None) -> Value:
    """Evaluate `value[start:stop]`."""
    if start is stop is None and sym.is_a(value, list):
        return sym.plain_copy(value)
    if sym.is_padded(value) and value.kind in (tuple, list) and start in (None, smt.ONE) and stop is None:
        # `V[1:]` drops the item in front, and leaves a vector.
        return sym.unpad(value).rest if start else value
    if sym.is_vector(value) and value.kind in (tuple, list):
        return Slice(sym.plain_copy(value), start, stop) if start or stop else value
    if sym.is_sequence(value) and all(end is None or end.op == "const" for end in (start, stop)):
        first, end = (limit.data if limit else None for limit in (start, stop))
        return SymTuple(list if value.kind is list else tuple, value.items[first:end])
    if sym.is_ordered(value) and isinstance(value, SymCollection) and evaluator.head_choices:
        return sym.plain_copy(evaluator.head_choices.get_slice(value, start or smt.ZERO, stop))
    raise Unsupported(f"a slice is taken of {sym.describe(value)}")


def concatenate(evaluator: Evaluator, kind: Any, parts: Sequence[Value]) -> Value:
    """Concatenate sequences and slices from left to right, into a sequence of the class `kind`.

    (a,) + (b,)                 the SymTuple (a, b)
    V[:k] + (x,)                a Slice with x in its `then`, which waits for the rest
    V[:k] + (x,) + V[k + 1:]    a vector with one item replaced
    (x,) + V                    a padded vector
    anything else               the union of the items; in a known order only if both sides have one
    """
    result: Value = SymTuple(kind, ())
    for part in parts:
        result = _concatenate_two(evaluator, kind, result, part)
    if isinstance(result, Slice):
        return replace(result, vector=replace(result.vector, kind=kind))
    return replace(result, kind=kind)


def _concatenate_two(evaluator: Evaluator, kind: Any, head: Value, tail: Value) -> Value:
    match head, tail:
        case SymTuple(items=()), _:
            return tail
        case SymTuple(), SymTuple():
            return SymTuple(kind, head.items + tail.items)
        case Slice(), SymTuple():
            return replace(head, then=head.then + tail.items)
        case Slice(then=()), Slice():
            return SymCollection(tuple, head.items().branches + tail.items().branches)
        case Slice(), Slice() if _leave_one_gap(head, tail):
            return _fill_gap(evaluator, head, tail)
        case (Slice(), _) | (_, Slice()):
            raise Unsupported("these slices do not replace exactly one item")
        case SymTuple(items=(first,)), SymCollection(vector=True):
            return sym.pad(first, tail)
    ordered = sym.is_ordered(head) and sym.is_ordered(tail)
    return SymCollection(kind, (*sym.branches(head), *sym.branches(tail)), ordered=ordered)


def _leave_one_gap(head: Slice, tail: Slice) -> bool:
    """Return whether `head + tail` is `V[:i] + (item,) + W[i + 1:]`, where `head` has already collected the item."""
    if head.start not in (None, smt.ZERO) or head.stop is None or len(head.then) != 1 or tail.stop or tail.then:
        return False
    # In `V[:-1] + (item,) + V[0:]` the second slice is the whole vector, so the start 0 is refused.
    return tail.start is smt.plus(head.stop, 1) and tail.start is not smt.ZERO


def _fill_gap(evaluator: Evaluator, head: Slice, tail: Slice) -> SymCollection:
    """Return the vector `V[:i] + (item,) + W[i + 1:]`."""
    (new_item,), left, right = head.then, head.vector, tail.vector
    owner = process_at(evaluator, head.stop)

    def old_item(p: Term) -> Value:
        if left.branches == right.branches:
            return left.at(p)
        return sym.merge(smt.lt(smt.RANK(p), smt.RANK(owner)), left.at(p), right.at(p))

    return sym.vector(tuple, lambda p: sym.merge(smt.eq(p, owner), new_item, old_item(p)))


def add_sequences(evaluator: Evaluator, a: Value, b: Value) -> Value:
    """Evaluate `a + b` for two tuples or two lists, or slices of them; return None for other values."""
    left, right = (x.vector if isinstance(x, Slice) else x for x in (a, b))
    if sym.is_a(left, tuple, list) and sym.is_a(right, left.kind):
        return concatenate(evaluator, left.kind, (a, b))
    return None


def repeat_sequence(row: Value, times: Value) -> SymCollection:
    """Evaluate `[item] * processes` or `[item] * (processes + 1)`. Raises Unsupported for another repetition."""
    is_single = isinstance(row, SymTuple) and row.kind in (tuple, list) and len(row.items) == 1
    if isinstance(row, str):
        raise Unsupported("a string is repeated")
    if not is_single or (times is not smt.PROCESS_COUNT and times is not smt.plus(smt.PROCESS_COUNT, 1)):
        raise Unsupported("this repetition has not one item for each process")
    (item,) = row.items
    vector = sym.vector(row.kind, lambda p: item)
    return vector if times is smt.PROCESS_COUNT else sym.pad(item, vector)


def sequence_item(evaluator: Evaluator, value: Value, index: Value) -> Value:
    """Evaluate `value[index]` for a vector, the head of a queue, or a constant index into a known length."""
    if sym.is_vector(value) and value.kind is not sym.ITERABLE_ONLY:
        return value.at(process_at(evaluator, index))
    if sym.is_padded(value) and value.kind is not sym.ITERABLE_ONLY:
        is_first, p = _padded_index(evaluator, index)
        return sym.merge(is_first, sym.unpad(value).first, value.at(p))
    if isinstance(value, SymCollection) and value.kind in sym.SEQUENCES and index is smt.ZERO:
        evaluator.raise_unless(sym.to_bool(value), IndexError)
        return evaluator.head(value)
    position = _constant_index(value, index)  # raises unless the value is a sequence
    return value.items[position]
