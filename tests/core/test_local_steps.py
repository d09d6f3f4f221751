"""Tests of the effect of one model step on one process: which send a message refers to, and what a delivery violates.

The step is at process 2 unless a test says otherwise. `LIVES` are three sends of process 1 with a restart between them,
so a model sees each of them as the message 1.1, `REUSED`.
"""

from itertools import permutations, product

import pytest

from precede.checker.core.causal_past import LocalEvent, Past, Sent
from precede.checker.core.protocols import atomic
from precede.checker.core.semantics.local_steps import (
    LocalState,
    Transit,
    after_internal,
    after_receive,
    after_send,
    in_causal_order,
    is_deliverable,
)
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Signal, Step


def make_send(sender, number, dests, *after, earlier=0):
    return Sent(Message(sender, number, frozenset(dests)), Past(frozenset(after)), None, earlier)


def in_transit(sent, to=2):
    return Transit(Packet(sent.message.sender, to, sent.shown, None), sent)


def past_after(*delivered):
    return Past(frozenset(delivered), frozenset((sent.id, 2) for sent in delivered))


FIRST = make_send(3, 1, {2})
ELSEWHERE = make_send(3, 2, {1}, FIRST)
SECOND = make_send(1, 1, {2}, FIRST, ELSEWHERE)
LIVES = [make_send(1, life + 1, {2}, earlier=life) for life in range(3)]
REUSED = LIVES[0].message


def test_a_packet_names_its_message_and_destination_and_its_key_ignores_its_number():
    packet, signal = in_transit(FIRST)._replace(number=4), Transit(Signal(1, 3, "ack"), None, 7)
    assert (packet.copy, signal.copy) == (((3, 1), 2), (None, 3))
    assert packet.content == (packet.packet, FIRST) and packet.carried == frozenset()
    assert packet.key == in_transit(FIRST).key != signal.key
    assert in_transit(LIVES[0]).key != in_transit(LIVES[1]).key
    assert packet.index_in([signal, in_transit(FIRST), packet]) == 2


def test_the_key_of_a_process_covers_all_but_stored_messages_and_the_last_step():
    local, some = LocalState("s"), frozenset({FIRST})
    fields = {"state": "t", "past": Past(some), "held": some, "sent": 1, "earlier": 1, "down": True, "survivor": "s"}
    assert len({local.key, *(local._replace(**{name: value}).key for name, value in fields.items())}) == 8
    assert local._replace(stored=some, last=(in_transit(FIRST),)).key == local.key


def test_messages_and_numbering_survive_a_crash_only_with_stable_storage():
    past, held, stored = past_after(LIVES[1]), frozenset({FIRST, SECOND}), frozenset({ELSEWHERE, SECOND})
    local = LocalState("s", past, held, sent=3, earlier=1, stored=stored, last=(in_transit(FIRST),))
    assert local.after_crash() == LocalState(None, past, sent=3, earlier=1, down=True)
    assert local.after_crash().after_restart("new") == LocalState("new", past, sent=3, earlier=3)
    crashed = local.after_crash(())
    assert crashed == LocalState(None, past, sent=3, earlier=1, down=True, survivor=(), stored=held | stored)
    assert crashed.after_restart("new") == LocalState((), past, sent=3, earlier=1, stored=held | stored)


def test_a_send_extends_the_past_and_lists_its_packets_by_destination():
    message, local = Message(2, 4, frozenset({1, 3})), LocalState("s", past_after(FIRST), sent=3, earlier=2)
    sent = Sent(message, local.past, None, 2)
    packets = Packet(2, 3, sent.shown, None), Signal(2, 1, "b"), Packet(2, 1, sent.shown, None)
    effect = after_send(local, Step("t", packets), message)
    transits = Transit(packets[1], None), Transit(packets[2], sent), Transit(packets[0], sent)
    past = Past(frozenset({FIRST, sent}), local.past.delivered)
    assert effect == (LocalState("t", past, sent=4, earlier=2, last=transits), transits, (), frozenset(), False)


def test_a_sender_holds_its_own_copy_if_it_takes_it_in_the_send_without_delivering_it():
    own, other = Message(2, 1, frozenset({1, 2, 3})), Message(2, 1, frozenset({1, 3}))

    def held(message, *packets, delivered=(), takes_own=True):
        step = Step("t", packets, delivered)
        return [
            sent.message for sent in after_send(LocalState("s", past_after(FIRST)), step, message, takes_own).local.held
        ]

    assert held(own, Packet(2, 1, own, None), Packet(2, 3, own, None)) == [own]
    assert held(own, Signal(2, 2, "a"), Packet(2, 2, FIRST.message, None)) == [own]
    assert held(own, Packet(2, 2, own, None)) == held(own, delivered=(own,)) == []
    assert held(other) == held(own, takes_own=False) == []
    assert not after_send(LocalState("s"), Step("t"), own).local.held


def test_a_send_delivers_the_new_message_and_a_later_step_the_held_one_with_the_same_name():
    old = make_send(2, 1, {2})
    local, new = LocalState("s", held=frozenset({old}), sent=1, earlier=1), Message(2, 2, frozenset({2}))
    step = Step("t", (), (old.message,))
    assert after_send(local, step, new, takes_own=True).delivered == (new,)
    assert after_internal(after_send(local, Step("t"), new, takes_own=True).local, 2, step).delivered == (old.message,)


def test_a_received_message_is_held_at_a_destination_and_stored_elsewhere():
    local = LocalState("s", held=frozenset({FIRST}), stored=frozenset({ELSEWHERE}))
    for sent, held, stored in [
        (SECOND, {FIRST, SECOND}, {ELSEWHERE}),
        (FIRST, {FIRST}, {ELSEWHERE}),
        (ELSEWHERE, {FIRST}, {ELSEWHERE}),
        (passing := make_send(1, 5, {3}), {FIRST}, {ELSEWHERE, passing}),
    ]:
        assert after_receive(local, Step("t"), in_transit(sent)).local == LocalState("t", held=held, stored=stored)
    assert after_receive(local, Step("s"), Transit(Signal(1, 2, "ack"), None)).local == local


def test_a_batch_carries_the_known_messages_in_its_control_information_to_the_receiver():
    local = LocalState("s", past_after(FIRST), frozenset(LIVES))
    step = Step("t", (Signal(2, 3, (FIRST.message, REUSED, ELSEWHERE.message)),))
    own, signal = Message(2, 1, frozenset({3})), Transit(Signal(1, 2, "ack"), None)
    for function, arguments in (after_internal, (2, step)), (after_send, (step, own)), (after_receive, (step, signal)):
        assert not function(local, *arguments, batches=False).transmitted[0].carried
        (batch,) = function(local, *arguments).transmitted
        assert batch.carried == {FIRST, LIVES[2]}
    numbered = batch._replace(number=5)
    assert numbered == (step.packets[0], None, 5) and numbered.carried == batch.carried
    receiver = LocalState("s", stored=frozenset({FIRST, SECOND}))
    assert after_receive(receiver, Step("t"), numbered).local.stored == {FIRST, SECOND, LIVES[2]}


def test_a_message_is_deliverable_after_the_earlier_messages_to_the_same_process():
    assert not is_deliverable(SECOND, Past(), 2) and not is_deliverable(SECOND, past_after(LIVES[1]), 2)
    assert is_deliverable(SECOND, past_after(FIRST), 2) and is_deliverable(SECOND, past_after(FIRST, LIVES[1]), 2)
    assert is_deliverable(SECOND._replace(depends_on=0), Past(), 2)


def test_causal_sorting_puts_a_message_after_its_past_and_breaks_ties_by_id():
    expected = [LIVES[1], FIRST, ELSEWHERE, SECOND]
    assert all(in_causal_order(order) == expected for order in permutations(expected))


@pytest.mark.parametrize("is_atomic", [False, True])
def test_deliveries_violate_integrity_if_repeated_and_else_causal_order_if_early(is_atomic):
    third = make_send(1, 2, {2}, FIRST, ELSEWHERE, SECOND)
    chain = [FIRST, SECOND, third]
    for count, length in product(range(3), (2, 3) if is_atomic else (1, 2, 3)):
        for before, order in product(permutations(chain, count), product(chain, repeat=length)):
            if is_atomic and list(order) != sorted(set(order), key=chain.index):
                continue
            done, expected = list(before), set()
            for sent in order:
                if sent in done:
                    expected.add("Integrity")
                elif any(s not in done and not (is_atomic and s in order) for s in chain[: chain.index(sent)]):
                    expected.add("CausalOrder")
                done.append(sent)
            messages = tuple(sent.message for sent in order)
            local = LocalState("s", past_after(*before), frozenset(chain) - set(before))
            effect = after_internal(local, 2, Step("t", (), atomic(messages) if is_atomic else messages))
            assert (effect.violated, effect.delivered, effect.is_atomic) == (expected, messages, is_atomic)
            assert effect.local.held == set(chain) - set(done)
            assert effect.local.past.delivered == {(sent.id, 2) for sent in done}


def test_delivering_an_own_message_to_others_violates_integrity_after_a_restart_and_is_an_error_before():
    own = make_send(2, 2, {1}, FIRST)
    local, step = LocalState("s", Past(frozenset({own})), frozenset({LIVES[0]}), sent=3), Step("t", (), (own.message,))
    for earlier in (2, 3):
        assert after_internal(local._replace(earlier=earlier), 2, step).violated == {"Integrity"}
    as_set = Step("t", (), atomic([own.message, REUSED]))
    assert after_internal(local._replace(earlier=2), 2, as_set).violated == {"Integrity"}
    with pytest.raises(ModelError, match=r"^process 2 delivers its own message, which is not addressed to it$"):
        after_internal(local._replace(earlier=1), 2, step)


def test_a_reused_name_refers_to_the_send_that_the_documented_preferences_select():
    """Each of the `LIVES` is unknown, stored, in the causal past, held or delivered, and one may be arriving."""
    kinds = ("unknown", "stored", "past", "held", "delivered")
    for statuses, arriving in product(product(kinds, repeat=3), [None, *LIVES]):
        of = {kind: [sent for sent, status in zip(LIVES, statuses, strict=True) if status == kind] for kind in kinds}
        if not arriving and len(of["unknown"]) == 3:
            continue
        past = past_after(*of["delivered"])._replace(sent=frozenset(of["past"] + of["delivered"]))
        local = LocalState("s", past, frozenset(of["held"]), stored=frozenset(of["stored"]))
        transit = in_transit(arriving) if arriving else Transit(Signal(1, 2, "ack"), None)
        at_hand = [arriving] if arriving else []

        arrived = [sent for sent in LIVES if sent in of["held"] + at_hand and sent not in of["delivered"]]
        delivered = (arrived + at_hand + of["past"] + of["delivered"][::-1] + of["stored"])[0]
        assert after_receive(local, Step("t", (), (REUSED,)), transit).delivered == (delivered.message,)

        known = [sent for sent in LIVES if sent in past.sent]
        forwarded = (at_hand + of["held"][::-1] + known[::-1] + of["stored"])[0]
        assert after_receive(local, Step("t", (Packet(2, 3, REUSED, None),)), transit).transmitted[0].sent == forwarded


def test_a_step_may_use_the_past_of_the_message_at_hand_but_no_unknown_message():
    delivers, transmits = Step("t", (), (FIRST.message,)), Step("t", (Packet(2, 1, FIRST.message, None),))
    assert after_receive(LocalState("s"), delivers, in_transit(SECOND)).delivered == (FIRST.message,)
    for verb, step in ("delivers", delivers), ("transmits", transmits):
        with pytest.raises(ModelError, match=rf"^process 2 {verb} 3\.1, which it neither sends nor takes in this step"):
            after_internal(LocalState("s", held=frozenset({SECOND}), stored=frozenset({ELSEWHERE})), 2, step)


def test_under_semantic_order_each_step_is_an_event_that_depends_on_an_earlier_one():
    own = Message(2, 1, frozenset({2}))
    local = after_internal(LocalState("s"), 2, Step("s", depends_on=0)).local
    local = after_receive(local, Step("s", (), (FIRST.message,), 1), in_transit(FIRST)).local
    assert local.past.events == (LocalEvent("internal", None, 0), LocalEvent("delivery", FIRST, 1))
    sent = Sent(own, local.past, 1)
    assert after_send(local, Step("s", (), (own,), 1), own).local.past.events[2:] == (LocalEvent("send", sent, 1),)
    for take in (
        lambda step: after_send(local, step, own),
        lambda step: after_receive(local, step, in_transit(SECOND)),
        lambda step: after_internal(local, 2, step),
    ):
        assert take(Step("t", depends_on=2)).local.state == "t"
        with pytest.raises(ModelError, match=r"^process 2 depends on an event that has not happened there yet$"):
            take(Step("t", depends_on=3))
