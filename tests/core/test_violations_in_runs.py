"""Tests that violations of the built-in properties in a finite run are found, reported at their step, and explained.

2.1 is the first message of process 2. A fact (m, d) says that process d must still get message m. `ENDINGS` has short
runs, each with the properties that its end violates.
"""

import random
from itertools import combinations

import pytest

from precede.checker.core.properties import BUILT_IN_PROPERTIES, NO_FAILURE_PROPERTY
from precede.checker.core.property_records.meanings import find_disagreement, find_inversion, find_overtaking
from precede.checker.core.result import Counterexample, FaultEvent, JointEvent, ReceiveEvent
from precede.checker.core.semantics.explanations import (
    explain_violation,
    find_first_violation,
    replay_and_explain,
)
from precede.checker.core.semantics.local_steps import LocalState
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.violations import (
    is_violated_in_state,
    is_waiting_needlessly,
)
from precede.models import Joint, Message, Step
from tests.common.fixtures.schedules import TRIANGLE
from tests.common.fixtures.toy_models import Ack, Anywhere, Choosing, Relay, send
from tests.common.fixtures.toy_runs import (
    Facts,
    Mute,
    Reported,
    SendsTwice,
    as_read,
    crash,
    lose,
    monitor_step,
    receive,
    run_of,
)


class Refusing(Anywhere):
    def receive(self, state, packet):
        return None


class Alternating(Anywhere):
    """Refuses every packet after a delivery, until it has sent."""

    def send(self, state, message):
        return super().send("open", message)

    def receive(self, state, packet):
        return None if state == "closed" else super().receive("closed", packet)


class RefusesSecond(Anywhere):
    """Refuses the second message of each sender."""

    def receive(self, state, packet):
        return None if packet.message.number == 2 else super().receive(state, packet)


class Holding(Anywhere):
    def start(self, me, processes):
        return ()

    def receive(self, state, packet):
        return Step((*state, packet.message))


class DeliversNewest(Holding):
    def internal(self, state):
        return Step(state[:-1], (), state[-1:], name="deliver") if state else None


class MayDeliver(Holding):
    def optional(self, state):
        return Step((), (), state, name="deliver") if state else None


class DeliversPairs(Holding):
    """Delivers two messages in one step, in their order of arrival."""

    def receive(self, state, packet):
        return Step((), (), (*state, packet.message)) if state else Step((packet.message,))


class AtomicAtThree(Holding):
    """Process 3 delivers two messages as a set; the others deliver on receipt."""

    def receive(self, state, packet):
        if packet.to != 3:
            return Step(state, (), (packet.message,))
        return Step((), (), {*state, packet.message}) if state else Step((packet.message,))


class Echoing(Anywhere):
    """On a receipt, delivers its own message of the same number to that sender instead."""

    def receive(self, state, packet):
        return Step(state, (), (packet.message._replace(sender=packet.to, dests=frozenset({packet.sender})),))


class Unheard(Ack):
    def signal(self, state, signal):
        return None


def too_early(process, early, late, link="in the causal past of"):
    a, b = (f"{sender}.{number}" for sender, number in (early, late))
    text = f"process {process} delivers {a} although {b}, sent to it {link} {a}, is not delivered there"
    return text, process, early, late


def overtakes(process, early, late):
    a, b = (f"{sender}.{number}" for sender, number in (early, late))
    text = (
        f"process {process} delivers {a} although {b}, which the same sender sent to it first, is not delivered there"
    )
    return text, process, early, late


def held_back(process, message):
    name = f"{message[0]}.{message[1]}"
    reason = f"every message to it that must precede {name} is delivered there"
    return f"process {process} holds {name} back although {reason}", process, message


def stuck(copies, process, message):
    return f"without a new send, nothing more can happen, and these are not delivered: {copies}", process, message


def ending(model, *events, bounds=None, **violations):
    return model, events, bounds or {}, violations


FOUR, BROADCAST = {"processes": 4}, {"dests": "broadcast"}
CROSSING = send(1, 3, 4), send(2, 3, 4)
AT_3, AT_4 = (receive(3, 1), receive(3, 2)), (receive(4, 2), receive(4, 1))
DUPLICATE = FaultEvent("duplicate", 3, 2)
OWN_FACT, OTHER_FACTS = (((2, 1), 3),), (((3, 2), 1), ((1, 2), 3))
ENDINGS = {
    "a packet in transit": ending(Anywhere(), send(1, 2, 3), receive(2, 1)),
    "all delivered": ending(Anywhere(), send(1, 2), receive(2, 1)),
    "a relayed message overtakes": ending(
        Anywhere(), *TRIANGLE, receive(3, 2), CausalOrder=too_early(3, (2, 1), (1, 1))
    ),
    "a message overtakes two of its sender": ending(
        Anywhere(),
        send(2, 1),
        *[send(2, 3)] * 4,
        receive(3, 2, 2),
        receive(3, 2, 5),
        CausalOrder=too_early(3, (2, 5), (2, 3)),
        FifoOrder=overtakes(3, (2, 5), (2, 3)),
    ),
    "one step delivers two in the wrong order": ending(
        DeliversPairs(),
        *[send(1, 2)] * 2,
        receive(2, 1, 2),
        receive(2, 1),
        CausalOrder=("process 2 delivers 1.2 before 1.1, sent to it in the causal past of 1.2", 2, (1, 2), (1, 1)),
        FifoOrder=("process 2 delivers 1.2 before 1.1, which the same sender sent to it first", 2, (1, 2), (1, 1)),
    ),
    "the second delivery of a step is early": ending(
        DeliversPairs(),
        *[send(1, 2)] * 3,
        receive(2, 1),
        receive(2, 1, 3),
        CausalOrder=too_early(2, (1, 3), (1, 2)),
        FifoOrder=overtakes(2, (1, 3), (1, 2)),
    ),
    "a message overtakes the one on which it depends": ending(
        Choosing(),
        *[send(1, 2)] * 2,
        send(1, 2)._replace(alternative=2),
        receive(2, 1, 3),
        CausalOrder=too_early(2, (1, 3), (1, 2), "as a dependency of"),
        FifoOrder=overtakes(2, (1, 3), (1, 1)),
    ),
    "the higher process completes an inversion": ending(
        Anywhere(),
        *CROSSING,
        *AT_3,
        *AT_4,
        bounds=FOUR,
        TotalOrder=("process 3 delivers 1.1 before 2.1, but process 4 delivers 2.1 before 1.1", 4, (1, 1)),
    ),
    "the lower process completes an inversion": ending(
        Anywhere(),
        *CROSSING,
        *AT_4,
        *AT_3,
        bounds=FOUR,
        TotalOrder=("process 4 delivers 2.1 before 1.1, but process 3 delivers 1.1 before 2.1", 3, (2, 1)),
    ),
    "an atomic delivery has no order": ending(AtomicAtThree(), *CROSSING, *AT_4, *AT_3, bounds=FOUR),
    "a duplicate is delivered": ending(
        Anywhere(),
        send(2, 3),
        DUPLICATE,
        receive(3, 2),
        send(1, 2),
        receive(3, 2),
        Integrity=("process 3 delivers 2.1 a second time", 3, (2, 1)),
    ),
    "one copy is lost": ending(
        Anywhere(),
        send(1, 2, 3),
        receive(2, 1),
        lose(3, 1),
        Delivery=stuck("1.1 to 3", 3, (1, 1)),
        Agreement=(
            "without a new send, nothing more can happen; process 2 has delivered 1.1, but process 3 has not",
            3,
            (1, 1),
        ),
    ),
    "a destination is down": ending(Anywhere(), send(1, 2, 3), receive(2, 1), crash(3)),
    "a sender waits for an answer": ending(Ack(), send(2, 3), receive(3, 2)),
    "a sender waits for lost copies": ending(
        Ack(),
        send(2, 1, 3),
        lose(1, 2),
        lose(3, 2),
        bounds=BROADCAST,
        Delivery=stuck("2.1 to 1, 2.1 to 3", 1, (2, 1)),
        SendProgress=("the system is quiescent, and process 2 cannot send to 1,3 after its first message", 2),
    ),
    "a process never sends": ending(
        Mute(),
        send(1, 2),
        receive(2, 1),
        bounds={"processes": 2},
        SendProgress=("the system is quiescent, and process 2 cannot send to 1", 2),
    ),
    "a process stops sending": ending(
        SendsTwice(),
        *[send(1, 2)] * 2,
        receive(2, 1),
        receive(2, 1, 2),
        bounds={"processes": 2},
        SendProgress=("the system is quiescent, and process 1 cannot send to 2 after its first 2 messages", 1),
    ),
    "a signal waits, and the bound allows no send": ending(Unheard(), send(2, 3), receive(3, 2), bounds={"sends": 1}),
    "a new packet is refused": ending(
        Refusing(), send(2, 3), NoNeedlessDelay=held_back(3, (2, 1)), Delivery=stuck("2.1 to 3", 3, (2, 1))
    ),
    "an old packet is refused": ending(
        Alternating(),
        send(1, 3),
        send(2, 3),
        receive(3, 1),
        NoNeedlessDelay=held_back(3, (2, 1)),
        Delivery=stuck("2.1 to 3", 3, (2, 1)),
    ),
    "a packet waits for an earlier one": ending(RefusesSecond(), *[send(1, 2)] * 2),
    "a duplicate is refused": ending(Alternating(), send(2, 3), DUPLICATE, receive(3, 2)),
    "a message is held for an earlier one": ending(Holding(), *[send(1, 2)] * 2, receive(2, 1, 2)),
    "an internal step will deliver": ending(DeliversNewest(), send(1, 2), receive(2, 1)),
    "an internal step will deliver another message": ending(
        DeliversNewest(), send(1, 3), send(2, 3), *AT_3, NoNeedlessDelay=held_back(3, (1, 1))
    ),
    "only an optional step would deliver": ending(
        MayDeliver(),
        send(1, 2),
        receive(2, 1),
        NoNeedlessDelay=held_back(2, (1, 1)),
        Delivery=stuck("1.1 to 2", 2, (1, 1)),
    ),
    "exactly the required facts": ending(Facts(OWN_FACT), send(2, 3)),
    "a state lacks a fact": ending(
        Facts(),
        send(2, 1, 3),
        Minimality=("process 2 does not hold the required fact that 2.1 must still reach 1", 2, (2, 1)),
    ),
    "a missing fact counts before redundant ones and packets": ending(
        Facts(OTHER_FACTS, OTHER_FACTS, OTHER_FACTS),
        send(2, 3),
        Minimality=("process 2 does not hold the required fact that 2.1 must still reach 3", 2, (2, 1)),
    ),
    "a state has redundant facts": ending(
        Facts(OWN_FACT + OTHER_FACTS),
        send(2, 3),
        Minimality=("process 2 holds the redundant fact that 1.2 must still reach 3", 2, (1, 2)),
    ),
    "a packet has redundant facts": ending(
        Facts(OWN_FACT, OTHER_FACTS),
        send(2, 3),
        Minimality=("the copy of 2.1 to 3 holds the redundant fact that 1.2 must still reach 3", 2, (1, 2)),
    ),
    "a packet lacks a fact": ending(
        Facts((*OWN_FACT, ((2, 2), 1))),
        send(2, 3),
        send(2, 1),
        Minimality=("the copy of 2.2 to 1 does not hold the required fact that 2.1 must still reach 3", 2, (2, 1)),
    ),
    "a crashed process needs no facts": ending(Facts(), send(2, 3), crash(2)),
}


@pytest.mark.parametrize(("model", "events", "bounds", "violations"), ENDINGS.values(), ids=ENDINGS)
def test_the_end_of_a_run_violates_exactly_the_expected_properties(model, events, bounds, violations):
    before = run_of(model, *events[:-1], **bounds)
    run = before.branch()
    step = run.take(events[-1])
    assert Monitor(BUILT_IN_PROPERTIES).wrong_after(run, before.locals, step) == violations.keys() - {"Delivery"}
    for name in map(as_read, BUILT_IN_PROPERTIES):
        is_violated, monitor = name in violations, Monitor((name,))
        assert is_violated_in_state(run, name) is (None if name in ("CausalOrder", "Integrity") else is_violated)
        assert monitor.wrong_after(run, before.locals, step) == {name} & violations.keys() - {"Delivery"}
        assert monitor.is_stuck(run) is (is_violated and name == "Delivery")
        if is_violated:
            expected = Counterexample(events, *violations[name])
            assert replay_and_explain(run_of(model, **bounds), name, events) == expected
    for claim in ("A-claim", "a-claim"):  # the built-in violations do not explain another property
        assert is_violated_in_state(run, claim) is None
        assert explain_violation(run, claim, events, step) == Counterexample(
            events, f"{claim} does not hold", events[-1].process
        )


def test_an_early_receipt_is_explained_without_its_step():
    events = (*TRIANGLE, receive(3, 2))
    expected = Counterexample(events, *too_early(3, (2, 1), (1, 1)))
    assert explain_violation(run_of(Anywhere(), *events), "CausalOrder", events) == expected


@pytest.mark.parametrize("name", ["CausalOrder", "FifoOrder"])
def test_a_schedule_is_cut_at_its_first_violation(name):
    events = send(1, 2), send(1, 2), receive(2, 1, 2), receive(2, 1), send(3, 1)
    explain = too_early if name == "CausalOrder" else overtakes
    expected = Counterexample(events[:3], *explain(2, (1, 2), (1, 1)))
    assert find_first_violation(run_of(Anywhere()), events, name) == expected
    assert find_first_violation(run_of(Anywhere()), events, "Integrity") is None


def test_a_state_without_a_schedule_is_explained():
    inverted = explain_violation(run_of(Anywhere(), *CROSSING, *AT_4, *AT_3, **FOUR), "TotalOrder", ())
    assert (inverted.process, inverted.message) == (4, (1, 1))
    refused = explain_violation(run_of(SendsTwice(), send(1, 2), send(1, 2), dests="unicast"), "SendProgress", ())
    assert refused.explanation.endswith("process 1 cannot send to 2 after its first 2 messages")
    assert explain_violation(run_of(Anywhere()), "claim", ()) == Counterexample((), "claim does not hold")


@pytest.mark.parametrize(
    ("model", "events", "holder", "blamed"),
    [
        (Facts(idle=OTHER_FACTS), (), "process 1", 1),
        (Facts(OWN_FACT, OTHER_FACTS, OTHER_FACTS), (send(2, 3),), "the copy of 2.1 to 3", 2),
        (Facts(OWN_FACT, idle=OTHER_FACTS), (send(2, 3),), "process 1", 1),
        (Facts(OWN_FACT, idle=OTHER_FACTS), (crash(1), send(2, 3)), "process 3", 3),
        (Facts(OWN_FACT, OTHER_FACTS, OTHER_FACTS), (send(2, 3), lose(3, 2)), "process 3", 3),
    ],
)
def test_facts_are_examined_at_the_acting_process_then_in_packets_then_elsewhere(model, events, holder, blamed):
    text = f"{holder} holds the redundant fact that 1.2 must still reach 3"
    assert replay_and_explain(run_of(model), "Minimality", events) == Counterexample(events, text, blamed, (1, 2))


def test_without_a_schedule_facts_are_examined_at_process_1_first():
    run = run_of(Facts(OWN_FACT, OTHER_FACTS, OTHER_FACTS), send(2, 3))
    assert explain_violation(run, "Minimality", ()).explanation.startswith("process 1 holds")


def test_after_a_joint_step_facts_are_examined_at_process_1_first():
    class Gathering(Facts):
        def joint(self, states):
            yield Joint("gather", states)

    found = replay_and_explain(
        run_of(Gathering((), OTHER_FACTS, OTHER_FACTS)), "Minimality", (send(2, 3), JointEvent())
    )
    assert found.explanation.startswith("process 1 holds")


def test_a_delivery_of_an_own_message_from_before_a_restart_is_explained():
    events = send(2, 1), crash(2), FaultEvent("restart", 2), send(1, 2), receive(2, 1)
    text = "process 2 delivers 2.1, which it sent before its restart, and only to others"
    run = run_of(Echoing(), restarts=1)
    assert replay_and_explain(run, "Integrity", events) == Counterexample(events, text, 2, (2, 1))


@pytest.mark.parametrize("process", [1, 2, 3])
def test_the_message_that_a_program_delivers_again_is_named(process):
    sends = [send(4, process)] * 3
    receipts = [ReceiveEvent(process, (4, number), 0, 4) for number in (1, 2, 3, 1)]
    events = (*sends, FaultEvent("duplicate", process, 4), *receipts)
    run = run_of(DeliversPairs(), *events[:-1], **FOUR)
    step = run.take(events[-1])  # delivers 4.3 for the first time, and then 4.1
    expected = Counterexample(events, f"process {process} delivers 4.1 a second time", process, (4, 1))
    assert explain_violation(run, as_read("Integrity"), events, step) == expected
    assert explain_violation(run, "Integrity", events) == expected
    for claim in ("A-claim", "a-claim"):
        assert explain_violation(run, claim, events, step).explanation == f"{claim} does not hold"


def test_the_failure_of_a_program_is_quoted_up_to_500_characters():
    run = run_of(Anywhere())
    run.locals |= {2: LocalState(Reported()), 3: LocalState(Reported("x" * 600))}
    expected = Counterexample((), f"the program fails at process 3: {'x' * 497}...", 3)
    assert replay_and_explain(run, NO_FAILURE_PROPERTY, ()) == expected


def test_a_relay_that_is_no_destination_delays_nothing_needlessly():
    run = run_of(Relay(), send(2, 3), send(3, 1))
    assert [is_waiting_needlessly(run, transit) for transit in run.in_transit.values()] == [False, True]


@pytest.mark.parametrize("model", [Refusing(), Facts()])
def test_a_step_is_not_blamed_for_a_violation_at_other_processes(model):
    run = run_of(model, send(2, 3), send(2, 1))
    assert monitor_step(Monitor(("NoNeedlessDelay", "Minimality")), run, lose(1, 2)) == set()


def test_the_initial_state_is_monitored_at_every_process():
    monitor = Monitor(BUILT_IN_PROPERTIES)
    assert monitor.wrong_at_start(run_of(Anywhere())) == set()
    assert monitor.wrong_at_start(run_of(Mute())) == {"SendProgress"}
    assert monitor.wrong_at_start(run_of(Facts(idle=OWN_FACT))) == {"Minimality"}


def draw_deliveries(choose):
    """Return what three processes deliver of four messages, possibly twice."""
    dests = [frozenset(choose.sample([1, 2, 3], choose.randint(2, 3))) for _ in range(4)]
    return [[Message(4, k, dests[k]) for k in choose.choices(range(4), k=choose.randint(0, 6))] for _ in range(3)]


def test_an_inversion_is_found_exactly_if_two_processes_deliver_in_opposite_steps():
    choose = random.Random(1)
    for _ in range(600):
        deliveries, chance = draw_deliveries(choose), choose.choice([0, 0.5])
        together = {(p, k) for p in (1, 2, 3) for k in range(1, 6) if choose.random() < chance}
        steps = {p: {} for p in (1, 2, 3)}  # the step of each first delivery
        for p, delivered in enumerate(deliveries, 1):
            for index, message in enumerate(delivered):
                steps[p].setdefault(message, sum((p, k) not in together for k in range(index + 1)))
        inversions = [
            (p, q, a, b)
            for p, q in combinations(steps, 2)
            for a, b in combinations([message for message in steps[p] if message in steps[q]], 2)
            if steps[p][a] < steps[p][b] and steps[q][b] < steps[q][a]
        ]
        found = find_inversion(deliveries, together)
        assert (found in inversions and found[:3] == inversions[0][:3]) if inversions else found is None


def test_the_first_delivered_message_that_a_live_destination_lacks_is_the_disagreement():
    choose = random.Random(2)
    for _ in range(300):
        deliveries, down = draw_deliveries(choose), choose.sample([1, 2, 3], choose.randint(0, 2))
        at = dict(zip((1, 2, 3), deliveries, strict=True))
        lacking = [(p, d, m) for p in at for m in at[p] for d in at if d in m.dests - {*down} and m not in at[d]]
        assert find_disagreement(deliveries, down) == next(iter(lacking), None)


def test_the_first_message_to_pass_an_earlier_one_of_its_sender_is_the_overtaking():
    choose = random.Random(3)
    start = run_of(Anywhere(), *[send(1, 3)] * 2, *[send(2, 3)] * 3, DUPLICATE)
    for _ in range(60):
        run, order = start.branch(), choose.sample([(1, 1), (1, 2), (2, 1), (2, 1), (2, 2), (2, 3)], 4)
        for message in order:
            run.take(ReceiveEvent(3, message))
        passed = [(3, (s, n), (s, k)) for i, (s, n) in enumerate(order) for k in range(1, n) if (s, k) not in order[:i]]
        found = find_overtaking(run.deliveries, tuple(run.pasts.values()))
        assert (found and found[1:]) == next(iter(passed), None)
