"""Tests of the claims of Kshemkalyani and Singhal (KS) about states, packets and steps, for KS and its variants.

Claims are evaluated on all states that the reference explorer reaches, under several readings (interpretations of
ambiguous steps). Expected results map each false claim to the length of a shortest counterexample.

LOG is a process's set of entries ((sender, clock), destinations that may still lack the message), and O_M the entries
on a packet. nd_i is the number of destinations in the entries of sender i. After the prefix C-KS-, L stands for a
lemma, T for a theorem, C for a corollary, S for a size bound and V for a variant of the algorithm. IMPL says that an
entry implicitly tracks its sender's earlier messages. The suffix -msg states a claim for packets.

The ids are listed in checker/papers/registry/. A copy is the packet of a message for one destination. A fact ((sender,
number), d) says that d must still get that message. The reference explorer is a naive search of all reachable states.
Cases marked `sweep` are slow and run only with `-m sweep`.

Where the mark `sweep` has arguments, they are the pytest ids of the slow cases.
"""

from __future__ import annotations

from functools import cache

import pytest

from claim_evaluation import claims_in, evaluate_claims, false_claims, holds
from precede.checker.core.causal_past import Past
from precede.checker.core.paper_properties import ks
from precede.checker.core.paper_properties.registry import CLAIMS
from precede.models import Message, Packet
from precede.models.ks import KS, Entries, KSState
from precede.models.ks_complement import KSComplement
from precede.models.ks_differences import KSDifferences
from precede.models.ks_hardware import KSHardware
from precede.models.ks_lookahead import KSLookahead
from reference_explorer import StateGraph, explored


def claims_of(model: str) -> tuple[str, ...]:
    return tuple(id for id in claims_in(ks) if model in CLAIMS[id].models)


@cache
def explore_cached(model: KS, **bounds: object) -> StateGraph:
    return explored(model, **bounds)


FALSE_CLAIMS = {"C-KS-IMPL-literal": 2}
"""Section 4.2 is false if read literally: when 1.2 goes to the destinations of 1.1, the entry of 1.1 is deleted."""


@pytest.mark.sweep
def test_all_claims_but_the_literal_one_hold_with_three_multicasts() -> None:
    results = evaluate_claims(KS(), explore_cached(KS()), *claims_of("ks"))
    assert {id: result.false_after for id, result in results.items() if result.false_after is not None} == FALSE_CLAIMS
    assert all(result.checked > 40 for result in results.values() if result.false_after is None)


@pytest.mark.sweep("at-send")
@pytest.mark.parametrize("self_addressed", [pytest.param("network", marks=pytest.mark.sweep), "at-send"])
def test_with_self_addressed_messages_fixed_points_need_not_be_concurrent(self_addressed: str) -> None:
    """A fixed point is an event at which a fact stops travelling. C-KS-FP says that distinct ones are concurrent. It
    fails when a process sends itself a second message before it has delivered the first (KS-18b)."""
    of = explore_cached(KS(), processes=2, self_addressed=self_addressed)
    others = {"C-KS-FP": 3} if self_addressed == "network" else {}
    assert false_claims(KS(), of, *claims_of("ks")) == FALSE_CLAIMS | others


@pytest.mark.parametrize(
    ("readings", "false"),
    [
        pytest.param({"guard": "a"}, {"L1": 5, "L4": 5, "L5": 5, "T6": 5, "T7": 5}, marks=pytest.mark.sweep),
        pytest.param(
            {"null_entries": "b"},
            {"L2": 1, "L3": 2, "L3-msg": 2, "L4": 5, "L5": 4, "T6": 4, "T6-msg": 5, "T7": 4, "T7-msg": 5, "S3": 4}
            | {"S3-msg": 5},
            marks=pytest.mark.sweep,
        ),
        pytest.param({"null_entries": "c"}, {"L7": 1, "L7-msg": 2, "S1": 3}, marks=pytest.mark.sweep),
        pytest.param({"null_entries": "d"}, {"L2": 1}, marks=pytest.mark.sweep),
        pytest.param(
            {"copies": "c"},
            {"IMPL-msg": 3, "T3-msg": 2, "C1": 2, "T7-msg": 2, "S3-msg": 2, "T4": 3, "FP": 4},
            marks=pytest.mark.sweep,
        ),
        ({"own_entry": "b"}, {"L1-msg": 2, "L3-msg": 1, "L7-msg": 1, "S3-msg": 1}),
    ],
    ids=str,
)
def test_other_readings_refute_the_expected_claims(readings: dict[str, str], false: dict[str, int]) -> None:
    """The cases are: the deletion test as printed (KS-2a); deleting all empty entries, deleting none, or starting
    without any (KS-10b to d); one O_M shared by all copies (KS-6c); and sending a message's own entry (KS-32b)."""
    model = KS(**readings)
    expected = {f"C-KS-{name}": steps for name, steps in false.items()}
    assert false_claims(model, explore_cached(model), *expected, "C-KS-L6", "C-KS-IMPL", "C-KS-T3") == expected


@pytest.mark.sweep
def test_the_literal_statement_needs_all_empty_entries() -> None:
    """Section 4.2 as printed holds only where no empty entry is deleted (KS-10c)."""
    assert false_claims(KS(null_entries="c"), explore_cached(KS(null_entries="c")), *FALSE_CLAIMS) == {}


@pytest.mark.sweep
def test_removing_the_receiver_from_log_drops_facts_that_a_copy_brings() -> None:
    """Under KS-34b a receiver removes itself from all of LOG, and so forgets its undelivered messages to itself."""
    model = KS(removal="b")
    false = false_claims(model, explore_cached(model, processes=2, self_addressed="network"), *claims_of("ks"))
    lost = {"C-KS-T3": 3, "C-KS-L6": 4, "C-KS-IMPL": 4, "C-KS-C1": 4, "C-KS-T4": 5}
    assert {id: false.get(id) for id in lost} == lost


def make_state(LOG: Entries) -> KSState:
    return KSState(1, 0, (0,) * 3, frozenset(LOG.items()))


def test_the_size_bounds_fail_on_hand_made_logs() -> None:
    """No reachable state refutes S2 (a sender with an empty entry has nd_i < n), so the test builds logs by hand. S1
    says that a sender has at most n entries."""
    empty = frozenset[int]()
    full = {(1, 1): frozenset({1, 2, 3}), (1, 2): empty, (2, 0): empty, (3, 0): empty}
    fits = {(1, 1): frozenset({1, 2}), (1, 2): empty, (2, 0): frozenset({1, 2, 3}), (3, 0): empty}
    many = {(1, t): empty for t in range(1, 5)}
    for id, LOG, expected in (("S2", full, False), ("S2", fits, True), ("S1", full, True), ("S1", many, False)):
        copy = Packet(2, 1, Message(2, 1, frozenset({1})), frozenset(LOG.items()))
        assert holds(f"C-KS-{id}", state=make_state(LOG)) is expected
        assert holds(f"C-KS-{id}-msg", before=make_state({}), event=copy) is expected
        assert holds(f"C-KS-{id}-msg", before=make_state({}), event=copy.message)


def test_initial_entries_are_no_messages() -> None:
    assert holds("C-KS-L3", state=make_state({(1, 0): frozenset()}), past=Past())
    assert not holds("C-KS-L3", state=make_state({(1, 1): frozenset()}), past=Past())


@pytest.mark.sweep
def test_the_logs_of_hardware_multicast_are_those_of_ks() -> None:
    """Sending one packet to all destinations changes no log (C-KS-V1), unless all empty entries are deleted
    (KS-10b)."""
    model = KSHardware()
    assert false_claims(model, explore_cached(model), *claims_of("ks-hardware")) == FALSE_CLAIMS
    model = KSHardware(null_entries="b")
    assert false_claims(model, explore_cached(model), "C-KS-V1") == {"C-KS-V1": 5}


@pytest.mark.sweep
@pytest.mark.parametrize(
    ("letter", "false"),
    [
        ("a", {"C-KS-S4": 3}),
        ("b", {"C-KS-S4": 3}),
        ("c", {}),
    ],
)
def test_half_of_n_bounds_an_entry_and_not_a_sender(letter: str, false: dict[str, int]) -> None:
    """Sending the smaller of a set and its complement bounds each entry by n/2 (KS-4c). It does not bound the union or
    the sum over a sender's entries, which may name two of three processes."""
    model = KSComplement(counted=letter)
    assert false_claims(model, explore_cached(model), "C-KS-S4", "C-KS-T7-msg") == false


@pytest.mark.sweep
def test_the_lookahead_loses_required_facts() -> None:
    """Merging a waiting packet's entries into LOG before its delivery (KS-3a) refutes C-KS-V2, that this is safe."""
    for model, false in ((KSLookahead(), {}), (KSLookahead(ahead="a"), {"C-KS-V2": 4})):
        assert false_claims(model, explore_cached(model), "C-KS-V2") == false


@pytest.mark.sweep
def test_omitting_repeated_entries_is_safe_only_if_removals_are_announced() -> None:
    """On FIFO channels a packet may omit entries sent before (C-KS-V4), but only if the receiver can rebuild O_M."""
    for model, false in ((KSDifferences(), {}), (KSDifferences(duplicates="a"), {"C-KS-V4": 5})):
        assert false_claims(model, explore_cached(model), "C-KS-V4") == false
