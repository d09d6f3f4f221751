"""Tests of the sizes of three encodings of the sparse matrix of Sanchez and Alvarez (SA-19), and of zeroed entries that
a merge restores (SA-10).

The encodings are triples (row, column, count); grouped, with one count for each row and exceptions to it; and a bitmap
of the non-zero cells with their counts. K is the limit on non-zero entries, and K=0 selects the default, n + 1. An
encoding is linear if it takes at most 8 K bytes.
"""

from functools import cache
from typing import Any

import pytest

from precede.checker.papers.properties import sa_sizes
from precede.checker.papers.properties.sa_sizes import bitmap_bytes, grouped_bytes, triples_bytes
from precede.models import Message, Packet
from precede.models.sa import SA
from precede.models.sa_matrix import Matrix
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import claims_in, evaluate_claims, false_claims, holds

SIZES = claims_in(sa_sizes)


@cache
def explore_cached(model: SA, **bounds: Any) -> StateGraph:
    return explored(model, **({"processes": 3, "sends": 3} | bounds))


@pytest.mark.slow
@pytest.mark.parametrize("K", [0, 2])
def test_all_encodings_are_linear_at_three_processes(K: int) -> None:
    results = evaluate_claims(SA(K=K), explore_cached(SA(K=K)), *SIZES)
    assert {id for id, result in results.items() if result.false_after is not None} == set()
    assert all(result.checked > 200 for result in results.values())


ONE_EACH: Matrix = ((0, 1, 0), (0, 0, 1), (1, 0, 0))
ROW: Matrix = ((0, 1, 1, 1), (0, 0, 0, 0), (2, 1, 0, 2), (0, 0, 0, 0))


@pytest.mark.parametrize(("M", "sizes"), [(ONE_EACH, (24, 24, 14)), (ROW, (48, 28, 26)), (((0,) * 3,) * 3, (0, 0, 2))])
def test_encoded_sizes_match_values_computed_by_hand(M: Matrix, sizes: tuple[int, int, int]) -> None:
    """Grouped, `ROW` takes 2 + 4 + 3 * 2 bytes for its first row, and 2 + 4 + 2 * 2 + 6 (one exception) for its
    third."""
    assert (triples_bytes(M), grouped_bytes(M), bitmap_bytes(M)) == sizes


@pytest.mark.parametrize(("n", "linear"), [(32, True), (33, False), (40, False)])
def test_a_bitmap_is_not_linear(n: int, linear: bool) -> None:
    """With K = n + 1 entries a bitmap takes n^2 / 8 + 4 K bytes, which exceeds 8 K from n = 33 on."""
    M = tuple(tuple(int(abs(a - b) == 1 and a > b) for b in range(n)) for a in range(n))
    full = ((0, *(1,) * 2, *(0,) * (n - 3)), *M[1:])
    packet = Packet(1, 2, Message(1, 1, frozenset({2})), full)
    assert holds("C-SA-19-bitmap", model=SA(), packet=packet) is linear
    assert holds("C-SA-19-triples", model=SA(), packet=packet)
    assert holds("C-SA-19-grouped", model=SA(), packet=packet)


def test_no_encoding_meets_the_bound_with_more_than_k_entries() -> None:
    packet = Packet(1, 2, Message(1, 1, frozenset({2})), ONE_EACH)
    assert {id for id in SIZES[:3] if not holds(id, model=SA(K=1), packet=packet)} == set(SIZES[:3])


@pytest.mark.parametrize(("n", "smaller"), [(5, True), (6, False)])
def test_a_bitmap_beats_triples_for_one_entry_only_up_to_five_processes(n: int, smaller: bool) -> None:
    """One triple takes 8 bytes. A bitmap takes 4 bytes for the count and a bit for each of the 25 or 36 cells."""
    M = ((0, 1, *(0,) * (n - 2)), *((0,) * n,) * (n - 1))
    packet = Packet(1, 3, Message(1, 2, frozenset({3})), M)
    assert holds("C-SA-19-bitmap-least", packet=packet) is smaller
    assert holds("C-SA-19-grouped-least", packet=packet)


@pytest.mark.slow
def test_the_merge_brings_back_what_a_send_has_zeroed() -> None:
    """A send zeroes a column, but a packet that still carries the old constraint restores it when it is merged. That
    refutes C-SA-back: a zero cell becomes non-zero only for a message that was not known before."""
    assert false_claims(SA(K=9), explore_cached(SA(K=9)), "C-SA-back") == {"C-SA-back": 5}
