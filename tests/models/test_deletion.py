"""Tests of the two ways to delete log entries, given (victim, cause) pairs: in place, or after marking all victims.

The oracle for in-place deletion tries every permutation of the pairs.

A pair (victim, cause) says that the entry `cause` makes the entry `victim` obsolete. In place, a cause that has already
been deleted has no effect, so the result depends on the order of the pairs.
"""

from itertools import permutations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from precede.models.deletion import in_place, marked

Pair = tuple[tuple[int], tuple[int]]


def delete_in_order(pairs: tuple[Pair, ...]) -> frozenset[tuple[int]]:
    gone: set[tuple[int]] = set()
    for victim, cause in pairs:
        if victim not in gone and cause not in gone:
            gone.add(victim)
    return frozenset(gone)


entry = st.tuples(st.integers(1, 5))


@pytest.mark.slow
@given(st.lists(st.tuples(entry, entry), max_size=6))
def test_in_place_equals_the_permutations(pairs: list[Pair]) -> None:
    found = in_place(pairs)
    assert len(found) == len(set(found))
    assert set(found) == {delete_in_order(order) for order in permutations(pairs)}


def test_marking_deletes_the_victim_of_a_deleted_cause_but_in_place_may_not() -> None:
    assert marked([((1,), (2,)), ((2,), (3,))]) == [{(1,), (2,)}]
    assert in_place([((1,), (2,)), ((2,), (3,))]) == [{(1,), (2,)}, {(2,)}]
