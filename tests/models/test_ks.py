"""Tests of single steps of KS: the worked examples of Kshemkalyani and Singhal's Section 4.4, and each reading.

LOG is a process's set of entries ((sender, clock), Dests), where Dests are the destinations that may still lack that
message. O_M is the part of the log that travels with a message. SR holds the clock of the last message delivered from
each sender. SND(n) and RCV(n) are the paper's steps of a send and a receipt: SND(2) builds O_M for each destination,
RCV(1) waits, RCV(4) merges O_M into LOG, and RCV(5) purges empty entries.
"""

import pytest

from precede.models import Message, Packet, Step
from precede.models.ks import KS, Entries, KSState

N = 21
SENDER, A = 10, 5


def ks_state(j: int, log: Entries, clock: int = 0) -> KSState:
    return KSState(j, clock, (0,) * N, frozenset(log.items()))


def entries_of(sender: int, values: frozenset[tuple[tuple[int, int], frozenset[int]]]) -> dict[int, set[int]]:
    return {t: set(dests) for (s, t), dests in values if s == sender}


def single_step(steps: object) -> Step:
    if isinstance(steps, Step):
        return steps
    assert isinstance(steps, list) and len(steps) == 1
    step: Step = steps[0]
    return step


def test_a_send_matches_the_papers_worked_example() -> None:
    """A logged message may still be missing at {2,3,4,6,8}, and the new message goes to {3,4,7,8,11}."""
    j = 5
    log = {(SENDER, A): frozenset({2, 3, 4, 6, 8})}
    dests = frozenset({3, 4, 7, 8, 11})
    step = single_step(KS().send(ks_state(j, log), Message(j, 1, dests)))
    carried = {packet.to: entries_of(SENDER, packet.control)[A] for packet in step.packets}
    assert carried == {3: {2, 3, 6}, 4: {2, 4, 6}, 7: {2, 6}, 8: {2, 6, 8}, 11: {2, 6}}
    assert entries_of(SENDER, step.state.LOG) == {A: {2, 6}}
    assert entries_of(j, step.state.LOG) == {1: set(dests)}
    assert step.state.clock == 1


O_M: Entries = {
    (SENDER, 7): frozenset({5}),
    (SENDER, 9): frozenset({7, 11}),
    (SENDER, 12): frozenset({6}),
    (SENDER, 20): frozenset({15, 16}),
}
LOG: Entries = {
    (SENDER, 9): frozenset({2, 7, 13}),
    (SENDER, 10): frozenset({5}),
    (SENDER, 14): frozenset({8}),
    (SENDER, 20): frozenset({3}),
    (SENDER, 21): frozenset({9}),
}


def test_a_receipt_matches_the_papers_worked_example() -> None:
    """Loop 1 of RCV(4) deletes the entries with clocks 7, 12, 10 and 14. Loop 2 intersects the destinations of entry 9
    to {7} and those of entry 20 to the empty set. RCV(5) then deletes entry 20."""
    packet = Packet(4, 1, Message(4, 1, frozenset({1, 3})), frozenset(O_M.items()))
    step = single_step(KS().receive(ks_state(1, LOG), packet))
    assert entries_of(SENDER, step.state.LOG) == {9: {7}, 21: {9}}
    assert entries_of(4, step.state.LOG) == {1: {3}}
    assert step.delivered == (packet.message,)
    assert step.state.SR[3] == 1


def test_loop_1_deletes_the_four_obsolete_entries_of_the_worked_example() -> None:
    deleted = {victim for victim, _ in KS().redundant(LOG, O_M)}
    assert deleted == {(SENDER, 7), (SENDER, 12), (SENDER, 10), (SENDER, 14)}


def test_the_printed_guard_never_deletes_an_entry_of_the_message() -> None:
    """As printed in the paper (KS-2a), the first test of RCV(4) is always false, so only entries of LOG are deleted."""
    deleted = {victim for victim, _ in KS(guard="a").redundant(LOG, O_M)}
    assert deleted == {(SENDER, 10), (SENDER, 14)}


def test_rcv_1_waits_only_for_entries_that_name_the_receiver() -> None:
    packet = Packet(4, 1, Message(4, 1, frozenset({1})), frozenset({((SENDER, 3), frozenset({1, 2}))}))
    state = ks_state(1, {})
    assert KS().receive(state, packet) is None
    delivered = state._replace(SR=(*state.SR[: SENDER - 1], 3, *state.SR[SENDER:]))
    assert single_step(KS().receive(delivered, packet)).delivered == (packet.message,)
    assert KS().receive(state, packet._replace(control=frozenset({((SENDER, 3), frozenset({2}))}))) is not None


@pytest.mark.parametrize(
    ("letter", "kept"),
    [("a", {(1, 2), (1, 3), (2, 4)}), ("b", {(1, 2)}), ("c", {(1, 1), (1, 2), (1, 3), (2, 4)})],
)
def test_purging_keeps_the_newest_none_or_all_of_the_empty_entries(letter: str, kept: set[tuple[int, int]]) -> None:
    empty = frozenset[int]()
    entries = {(1, 1): empty, (1, 2): frozenset({2}), (1, 3): empty, (2, 4): empty}
    assert set(KS(null_entries=letter).purged(entries)) == kept


@pytest.mark.parametrize("letter", "abd")
def test_three_forms_of_snd_2_reduce_alike(letter: str) -> None:
    """KS-6a, KS-6b and KS-6d are three ways to code SND(2). All give each copy the same destination sets."""
    dests = frozenset({3, 4, 7, 8, 11})
    reduced = {d: set(KS(copies=letter).reduced(frozenset({2, 3, 4, 6, 8}), dests, d)) for d in sorted(dests)}
    assert reduced == {3: {2, 3, 6}, 4: {2, 4, 6}, 7: {2, 6}, 8: {2, 6, 8}, 11: {2, 6}}


def test_one_copy_for_all_destinations_loses_what_the_later_ones_must_wait_for() -> None:
    """Under KS-6c each copy's O_M is derived from the previous copy's. The copy for P3 drops P4, so the copy for P4
    lacks the entry that it must wait for."""
    state = ks_state(5, {(SENDER, A): frozenset({3, 4, 6})})
    step = single_step(KS(copies="c").send(state, Message(5, 1, frozenset({3, 4}))))
    assert [entries_of(SENDER, packet.control)[A] for packet in step.packets] == [{3, 6}, {6}]


def own_copy_received(letter: str) -> Step:
    model = KS(own_copy=letter)
    step = single_step(model.send(ks_state(1, {(SENDER, 3): frozenset({4})}), Message(1, 1, frozenset({1, 2}))))
    return single_step(model.receive(step.state, step.packets[0]))


def test_an_own_copy_removes_the_sender_from_its_entry_except_under_ks_7c() -> None:
    """KS-7b runs all of RCV, KS-7c only updates SR, and KS-7d also removes the own id from the message's entry."""
    stored = {letter: entries_of(1, own_copy_received(letter).state.LOG) for letter in "bcd"}
    assert stored == {"b": {1: {2}}, "c": {1: {1, 2}}, "d": {1: {2}}}
    assert {own_copy_received(letter).state.SR[0] for letter in "bcd"} == {1}


def test_sr_is_assigned_or_kept_at_its_maximum() -> None:
    state = KSState(1, 0, (0, 5, 0), frozenset())
    packet = Packet(2, 1, Message(2, 3, frozenset({1})), frozenset())
    assert single_step(KS().receive(state, packet)).state.SR == (0, 3, 0)
    assert single_step(KS(last_delivered="b").receive(state, packet)).state.SR == (0, 5, 0)


def test_a_copy_that_names_its_own_message_waits_for_itself() -> None:
    """Under KS-32b O_M includes the message's own entry. That entry names the receiver, so RCV(1) waits for ever."""
    model = KS(own_entry="b")
    step = single_step(model.send(ks_state(1, {}), Message(1, 1, frozenset({2}))))
    assert step.packets[0].control == {((1, 1), frozenset({2}))}
    assert model.packet_facts(step.packets[0]) == frozenset()
    assert model.receive(ks_state(2, {}), step.packets[0]) is None


def test_ks_34_affects_only_self_addressed_messages() -> None:
    """KS-34b removes the receiver from all of LOG, not just from O_M. That loses only undelivered messages to
    itself."""
    packet = Packet(4, 1, Message(4, 1, frozenset({1, 3})), frozenset(O_M.items()))
    assert KS().receive(ks_state(1, LOG), packet) == KS(removal="b").receive(ks_state(1, LOG), packet)
    own = ks_state(1, {(1, 1): frozenset({1, 2})})
    assert entries_of(1, single_step(KS().receive(own, packet)).state.LOG) == {1: {1, 2}}
    assert entries_of(1, single_step(KS(removal="b").receive(own, packet)).state.LOG) == {1: {2}}


def test_initial_log_has_an_empty_entry_of_every_process_unless_ks_10d() -> None:
    initial, without = KS().start(2, 3).LOG, KS(null_entries="d").start(2, 3).LOG
    assert initial == {((s, 0), frozenset()) for s in (1, 2, 3)}
    assert without == frozenset()


def test_deletion_in_place_depends_on_the_order_of_the_pairs() -> None:
    """Entry 7 of LOG makes entry 3 of O_M obsolete, and entry 9 makes 7 obsolete. If 7 is deleted first, 3 stays."""
    entries = frozenset({((SENDER, 3), frozenset({5})), ((SENDER, 9), frozenset({6}))})
    packet = Packet(4, 1, Message(4, 1, frozenset({1})), entries)
    state = ks_state(1, {(SENDER, 7): frozenset({8})})
    steps = KS(deletion="b").receive(state, packet)
    assert isinstance(steps, list)
    assert [set(entries_of(SENDER, step.state.LOG)) for step in steps] == [{9}, {3, 9}]
    assert set(entries_of(SENDER, single_step(KS().receive(state, packet)).state.LOG)) == {9}


def test_control_counts_destinations_once_a_sender() -> None:
    entries = frozenset({((1, 1), frozenset({2, 3})), ((1, 2), frozenset({3})), ((2, 1), frozenset[int]())})
    packet = Packet(4, 1, Message(4, 1, frozenset({1})), entries)
    assert KS().control_units(packet) == 2
    assert KS().control_bytes(packet) == (6 + 4) + (6 + 2) + 6
    assert KS().packet_facts(packet) == {((1, 1), 2), ((1, 1), 3), ((1, 2), 3)}
