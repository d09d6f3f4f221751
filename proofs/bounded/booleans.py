"""Boolean formulas with constant folding, and unary counters built from them.

A `Bit` is a Python bool if its value is known, and a Z3 formula otherwise. Many values are known: for example, no
message is in transit before it can have been sent.

Counters are unary so that they need only Booleans: (True, True, False) is 2, and (True, x) is 2 if x holds, else 1. A
maximum is then a bitwise "or", and a comparison a bitwise implication.
"""

from collections.abc import Hashable, Iterable, Mapping
from typing import Any

import z3
from z3 import z3core

Bit = Any
"""A bool or a z3.BoolRef."""
Bits = Mapping[Hashable, Bit]
"""Named Booleans. A missing name is false."""
Count = tuple[Bit, ...]
"""A unary number: the bit at index n - 1 says whether it is at least n. Bits beyond the end are false."""


def conj(bits: Iterable[Bit]) -> Bit:
    """Return the conjunction."""
    return _fold(bits, absorbing=False, make=z3core.Z3_mk_and)


def disj(bits: Iterable[Bit]) -> Bit:
    """Return the disjunction."""
    return _fold(bits, absorbing=True, make=z3core.Z3_mk_or)


def _fold(bits: Iterable[Bit], absorbing: bool, make: Any) -> Bit:
    """Join the bits with `make`, folding constants. `absorbing` decides the result: False for and, True for or."""
    neutral, symbolic = not absorbing, []
    for bit in bits:
        if bit is absorbing:
            return absorbing
        if bit is not neutral:
            symbolic.append(bit)
    if not symbolic:
        return neutral
    if len(symbolic) == 1:
        return symbolic[0]
    return _make_unchecked(make, len(symbolic), (z3.Ast * len(symbolic))(*(bit.ast for bit in symbolic)))


def _make_unchecked(make: Any, *arguments: Any) -> Bit:
    """Build a formula through Z3's C API, skipping the Python sort checks, which take most of the time."""
    context = z3.main_ctx()
    return z3.BoolRef(make(context.ref(), *arguments), context)


def both(left: Bit, right: Bit) -> Bit:
    """Return `left and right`."""
    return conj((left, right))


def either(left: Bit, right: Bit) -> Bit:
    """Return `left or right`."""
    return disj((left, right))


def neg(bit: Bit) -> Bit:
    """Return the negation."""
    return not bit if isinstance(bit, bool) else _make_unchecked(z3core.Z3_mk_not, bit.ast)


def and_not(left: Bit, right: Bit) -> Bit:
    """Return `left and not right`."""
    return both(left, neg(right))


def implies(left: Bit, right: Bit) -> Bit:
    """Return the implication from `left` to `right`."""
    return either(neg(left), right)


def iff(left: Bit, right: Bit) -> Bit:
    """Return the equivalence of `left` and `right`."""
    if isinstance(left, bool):
        return right if left else neg(right)
    if isinstance(right, bool):
        return left if right else neg(left)
    return _make_unchecked(z3core.Z3_mk_eq, left.ast, right.ast)


def ite(condition: Bit, yes: Bit, no: Bit) -> Bit:
    """Return `yes if condition else no`."""
    if isinstance(condition, bool):
        return yes if condition else no
    if yes is no or (not isinstance(yes, bool) and not isinstance(no, bool) and yes.eq(no)):
        return yes
    if isinstance(yes, bool):
        return either(condition, no) if yes else and_not(no, condition)
    if isinstance(no, bool):
        return implies(condition, yes) if no else both(condition, yes)
    return _make_unchecked(z3core.Z3_mk_ite, condition.ast, yes.ast, no.ast)


def ite_bits(condition: Bit, yes: Bits, no: Bits) -> dict[Hashable, Bit]:
    """Apply `ite` to each name in `yes` or `no`."""
    return {name: ite(condition, yes.get(name, False), no.get(name, False)) for name in {**yes, **no}}


def select_case(cases: Iterable[tuple[Bit, Bits]]) -> dict[Hashable, Bit]:
    """Return the values of the case whose condition holds. The conditions must exclude each other."""
    parts: dict[Hashable, list[Bit]] = {}
    for condition, bits in cases:
        for name, bit in bits.items():
            parts.setdefault(name, []).append(both(condition, bit))
    return {name: disj(bits) for name, bits in parts.items()}


def exactly_one(bits: Iterable[Bit]) -> list[Bit]:
    """Return the constraints that exactly one bit is true."""
    bits = list(bits)
    return [disj(bits), *at_most_one(bits)]


def at_most_one(bits: Iterable[Bit]) -> list[Bit]:
    """Return the constraints that no two bits are true."""
    bits = list(bits)
    return [neg(both(a, b)) for i, a in enumerate(bits) for b in bits[:i]]


def load_count(bits: Bits, *name: Hashable) -> Count:
    """Return the unary number stored under `name`."""
    found: list[Bit] = []
    while (*name, len(found) + 1) in bits:
        found.append(bits[(*name, len(found) + 1)])
    return tuple(found)


def store_count(number: Count, *name: Hashable) -> dict[Hashable, Bit]:
    """Return the bits of a unary number, keyed under `name`."""
    return {(*name, n): bit for n, bit in enumerate(number, 1)}


def plus_one(number: Count, condition: Bit) -> Count:
    """Return the number, incremented if the condition holds."""
    if condition is False:
        return number
    return tuple(
        either(at_least(number, n), both(condition, at_least(number, n - 1))) for n in range(1, len(number) + 2)
    )


def at_least(number: Count, n: int) -> Bit:
    """Return whether the number is at least n."""
    if n > len(number):
        return False
    return number[n - 1] if n > 0 else True


def max_count(left: Count, right: Count) -> Count:
    """Return the maximum of two unary numbers."""
    return tuple(either(at_least(left, n), at_least(right, n)) for n in range(1, max(len(left), len(right)) + 1))


def or_zero(number: Count, condition: Bit) -> Count:
    """Return the number if the condition holds, and 0 otherwise."""
    return tuple(both(condition, bit) for bit in number)


def is_at_most(left: Count, right: Count) -> Bit:
    """Return whether left <= right."""
    return conj(implies(bit, at_least(right, n)) for n, bit in enumerate(left, 1))


def add(left: Count, right: Count) -> Count:
    """Return the sum of two unary numbers."""
    # The sum is at least n if, for some i, left is at least i and right at least n - i.
    largest = len(left) + len(right)
    return tuple(
        disj(both(at_least(left, i), at_least(right, n - i)) for i in range(n + 1)) for n in range(1, largest + 1)
    )


def subtract(left: Count, right: Count) -> Count:
    """Return left - right. Requires right <= left.

    The difference is at least n if left is at least n + j for every j that right reaches.
    """
    return tuple(
        conj(implies(at_least(right, j), at_least(left, n + j)) for j in range(len(right) + 1))
        for n in range(1, len(left) + 1)
    )


def count_true(bits: Iterable[Bit]) -> Count:
    """Return the number of true bits, in unary."""
    number: Count = ()
    for bit in bits:
        number = plus_one(number, bit)
    return number
