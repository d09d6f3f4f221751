"""Exact cases for `Run`: why an event is impossible, rendezvous, scenarios, restarts, quiescence and state keys."""

from itertools import combinations
from types import SimpleNamespace

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.external import ProgramState
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.protocols import OptionalStep
from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.semantics import ImpossibleStep, Run
from precede.checker.core.semantics.system import combine_receipts, refuses
from precede.checker.support.errors import ImpureModel, ModelError, UsageError
from precede.models import Joint, Message, Model, Packet, Signal, Step


class Direct(Model):
    """Delivers every packet on receipt. Its state is the number of its process."""

    def start(self, me, processes):
        return me

    def send(self, state, m):
        return Step(state, tuple(Packet(m.sender, d, m, None) for d in sorted(m.dests)), name="out")

    def receive(self, state, p):
        return Step(state, (), (p.message,), name="in")


class Plain(Direct):
    direct = False


class Picky(Plain):
    """Process 3 never sends, and refuses the first message of process 1. Each send also transmits a refused signal."""

    def send(self, state, m):
        return None if state == 3 else Step(state, (*super().send(state, m).packets, Signal(state, 3, "hint")))

    def receive(self, state, p):
        return None if (state, p.message[:2]) == (3, (1, 1)) else super().receive(state, p)

    def signal(self, state, signal):
        return None


class Twice(Plain):
    """Transmits two different packets to each destination."""

    def send(self, state, m):
        return Step(state, tuple(Packet(m.sender, d, m, k) for d in sorted(m.dests) for k in (0, 1)))


class Holding(Plain):
    def receive(self, state, p):
        return Step(state)


class Detecting(Plain):
    def peer_crashed(self, state, process):
        return Step(state)


class Together(Plain):
    def joint(self, states):
        return (Joint("view", states),)


def send(process, *dests, alternative=0):
    return SendEvent(process, frozenset(dests), alternative)


def crash(process, cut=0):
    return FaultEvent("crash", process, None, cut)


def as_read(value):
    """Return a string as an equal but distinct object, like one from a trace or a command line."""
    return value.encode().decode() if isinstance(value, str) else value


def run_of(model, *events, script=None, built_in=False, **options):
    bounds = Bounds(**{name: as_read(value) for name, value in options.items()})
    scenario = parse_scenario(f"processes 3\n{script}", "story") if script else None
    run = Run(ModelCalls(LoadedModel("model", model(), {}, built_in), bounds), bounds, scenario)
    for event in events:
        run.take(event)
    return run


def why_not(run, event):
    """Return the error for an impossible event, which must leave the run as it is."""
    before = run.global_state()
    with pytest.raises(ImpossibleStep) as caught:
        run.apply(type(event)(*map(as_read, event)))
    assert run.global_state() == before
    assert caught.value.reason == str(caught.value).split(" is not possible: ")[-1]
    return str(caught.value).replace(" is not possible:", ":")


def test_an_impossible_send_names_the_bound_or_the_refusal():
    run = run_of(Picky, send(1, 2), sends=2, sends_per_process=1, crashes=1)
    assert why_not(run, send(4, 1)) == "there is no process 4: processes are 1 to 3"
    assert why_not(run, send(1, 2)) == "send 1.2 to 2: the bound allows 1 sends of one process"
    assert why_not(run, send(3, 2)) == "send 3.1 to 2: the model does not send now"
    assert why_not(run, send(2, 2)).endswith("do not allow this destination set (multicast, self forbidden)")
    for number in (-1, 1, 2):
        expected = f"send 2.1 to 1 has 1 alternatives, not one of number {number}"
        assert why_not(run, send(2, 1, alternative=number)) == expected
    assert [run.ways_to_send(p, frozenset({2})) for p in (1, 3)] == [1, 0]
    run.apply(send(2, 1))
    assert why_not(run, send(3, 2)) == "send 3.1 to 2: the bound allows 2 sends in all"
    run.apply(crash(1))
    assert why_not(run, send(1, 2)) == "send 1.2 to 2: process 1 is down" and run.ways_to_send(1, frozenset({2})) == 0


@pytest.mark.parametrize(
    ("dests", "own", "allowed"),
    [
        ("unicast", "forbidden", "2 3"),
        ("unicast", "network", "1 2 3"),
        ("multicast", "forbidden", "2 3 23"),
        ("multicast", "at-send", "1 2 3 12 13 23 123"),
        ("broadcast", "forbidden", "23"),
        ("broadcast", "network", "123"),
        ("groups", "forbidden", "2"),
        ("groups", "network", "12"),
    ],
)
def test_exactly_the_destination_sets_of_the_bounds_are_accepted(dests, own, allowed):
    groups = (frozenset({1, 2}), frozenset({2, 3})) if dests == "groups" else ()
    run = run_of(Direct, dests=dests, self_addressed=own, groups=groups)
    for chosen in (chosen for size in range(5) for chosen in combinations((1, 2, 3, 4), size)):
        if "".join(map(str, chosen)) in allowed.split():
            step = run.branch().apply(send(1, *chosen))
            assert [t.packet.to for t in step.transmitted] == [d for d in chosen if (d, own) != (1, "at-send")]
        else:
            assert "do not allow this destination set" in why_not(run, send(1, *chosen))


def test_an_impossible_receipt_names_the_packet_or_what_it_waits_for():
    run = run_of(Picky, send(1, 3), send(1, 3), send(2, 1), channel="fifo-delivery", crashes=1)
    assert [run.offers(transit) for transit in run.on_channel(1, 3)] == [0, 0, 1, 0]
    assert run.waiting() == (((1, 1), 3), *[(None, 3)] * 3)
    for event, expected in [
        (ReceiveEvent(3, (1, 1)), "receive 1.1 at 3: its delivery condition does not hold"),
        (ReceiveEvent(3, (1, 2)), "receive 1.2 at 3: channel fifo-delivery wants 1.1 received first"),
        (ReceiveEvent(3, None, 0, 1, 1), "receive signal from 1 at 3: the model does not take it now"),
        (ReceiveEvent(3, None), "receive signal at 3: several packets are meant: give the sender and the place"),
        (ReceiveEvent(2, (1, 1)), "receive 1.1 at 2: no such packet is in transit"),
        (ReceiveEvent(3, (1, 2), 0, 1, 0), "receive 1.2 at 3: there, 1.1 is in transit"),
        (ReceiveEvent(3, (1, 1), 0, 1, 2), "receive 1.1 at 3: there, 1.2 is in transit"),
        (ReceiveEvent(1, (2, 1), 1), "receive 2.1 at 1 has 1 alternatives, not one of number 1"),
    ]:
        assert why_not(run, event) == expected
    for place in (-1, 4, 5):
        assert why_not(run, ReceiveEvent(3, None, 0, 1, place)).endswith("in transit: its channel holds 4")
    run.apply(crash(1))
    assert why_not(run, ReceiveEvent(1, (2, 1))) == "receive 2.1 at 1: process 1 is down"


def test_a_receipt_that_would_raise_is_only_impossible_while_the_channel_blocks_it():
    class Raising(Plain):
        def receive(self, state, p):
            raise ValueError("out of order")

    run = run_of(Raising, send(1, 2), send(1, 2), channel="fifo-delivery")
    assert why_not(run, ReceiveEvent(2, (1, 2))).endswith("wants 1.1 received first")
    with pytest.raises(ModelError, match="out of order"):
        run.apply(ReceiveEvent(2, (1, 1)))


def test_a_message_alone_names_the_oldest_of_equal_packets_but_none_of_different_ones():
    run = run_of(Direct, send(1, 2), FaultEvent("duplicate", 2, 1), duplicates=1)
    assert run.enabled_receives() == (ReceiveEvent(2, (1, 1), 0, 1, 0),)
    assert run.apply(ReceiveEvent(2, (1, 1))).taken.number == 1
    assert "several packets are meant" in why_not(run_of(Twice, send(1, 2)), ReceiveEvent(2, (1, 1)))


def test_the_receipts_of_a_direct_model_are_listed_by_process_and_message_alone():
    run = run_of(Direct, send(2, 1, 3), send(1, 2, 3), send(1, 3))
    copies = (1, (2, 1)), (2, (1, 1)), (3, (1, 1)), (3, (1, 2)), (3, (2, 1))
    assert run.enabled_receives() == tuple(ReceiveEvent(*copy) for copy in copies)


def test_only_a_users_model_that_is_not_direct_is_searched_for_batches():
    assert [run_of(model, built_in=b).batches for model in (Direct, Plain) for b in (False, True)] == [0, 0, 1, 0]


def test_the_names_of_sends_and_receipts_are_shown_for_programs_only():
    stub = SimpleNamespace(send=lambda *args: (Direct().send(*args),), receive=lambda *args: (Direct().receive(*args),))
    for program, names in (None, ["", ""]), (stub, ["out", "in"]):
        run = run_of(Direct)
        run.calls.program = program
        assert [run.apply(event).called for event in (send(1, 2), ReceiveEvent(2, (1, 1)))] == names


def test_internal_and_joint_steps_need_a_step_of_the_model_and_live_processes():
    run = run_of(Plain, crashes=2)
    assert why_not(run, InternalEvent(2)) == "process 2: internal step: the model has no such step now"
    assert why_not(run, JointEvent()) == "all processes: joint step: the model has no such step now"
    run = run_of(Together, crash(3), crash(2), crashes=2)
    assert why_not(run, InternalEvent(2)) == "process 2: internal step: process 2 is down"
    assert why_not(run, JointEvent()) == "all processes: joint step: process 2 is down"


def test_an_impossible_fault_says_why():
    run = run_of(Detecting, send(1, 2, 3), crash(3), duplicates=1, losses=1, crashes=2, restarts=1)
    for event, expected in [
        (FaultEvent("burn", 1), "fault burn: faults are duplicate, lose, crash, restart"),
        (FaultEvent("lose", 2), "to lose a packet to 2: it does not say which packet, by its sender and its place"),
        (FaultEvent("lose", 2, 3), "lose signal from 3 to 2: the failure detector is perfect"),
        (FaultEvent("duplicate", 2, 3), "duplicate signal from 3 to 2: the failure detector is perfect"),
        (crash(3), "crash process 3: it is down"),
        (crash(1, 1), "crash process 1 while it transmits: sends are atomic"),
        (FaultEvent("restart", 1), "restart process 1: it is not down"),
    ]:
        assert why_not(run, event) == expected
    run.apply(FaultEvent("lose", 2, 1))
    assert why_not(run, FaultEvent("lose", 3, 1)) == "lose 1.1 to 3: the bound allows 1 faults of this kind"


def test_a_crash_cuts_off_only_packets_of_the_last_step_that_are_still_in_transit():
    run = run_of(Twice, send(1, 2, 3), ReceiveEvent(2, (1, 1), 0, 1, 0), crashes=1, partial_sends=True)
    for cut in (-2, 1, 15, 16, 18):
        assert why_not(run, crash(1, cut)).endswith("it cannot cut off these packets")
    assert [transit.number for transit in run.apply(crash(1, 0b1010)).cut] == [2, 4] and list(run.in_transit) == [3]
    with pytest.raises(UsageError, match="a step transmits 12 packets"):
        run_of(Twice, send(1, *range(2, 8)), processes=7, crashes=1, partial_sends=True).enabled_faults()


def test_a_duplicate_completes_only_the_step_that_transmitted_its_packet():
    def cuts(place):
        events = send(1, 2), send(1, 2, 3), FaultEvent("duplicate", 2, 1, place)
        run = run_of(Plain, *events, duplicates=1, crashes=1, partial_sends=True)
        return [fault.place for fault in run.enabled_faults() if fault.process == 1]

    assert (cuts(0), cuts(1)) == ([0, 1, 2, 3], [0])


def test_a_restart_without_stable_storage_numbers_the_messages_of_the_model_from_1():
    run = run_of(Plain, send(1, 2), send(1, 2), send(1, 2), sends=5, crashes=1, restarts=1)
    crashed, restarted = run.apply(crash(1)), run.apply(FaultEvent("restart", 1))
    assert (crashed.called, crashed.transmitted, restarted.called, restarted.states) == ("", (), "", ((1, 1),))
    steps = run.apply(send(1, 2)), run.apply(send(1, 2))
    assert [(step.message.number, step.transmitted[0].packet.message.number) for step in steps] == [(4, 1), (5, 2)]


def test_an_exception_in_recover_fails_the_restart_and_not_the_crash():
    class Broken(Plain):
        def recover(self, state):
            raise ValueError("no disk")

    class Impure(Plain):
        def recover(self, state):
            raise ImpureModel("two answers")

    run = run_of(Broken, send(1, 2), crash(2), FaultEvent("duplicate", 2, 1), crashes=1, restarts=1, duplicates=1)
    assert run.down == (2,)
    with pytest.raises(ModelError, match="recover raised ValueError: no disk"):
        run.apply(FaultEvent(as_read("restart"), 2))
    with pytest.raises(ImpureModel):
        run_of(Impure, crash(2), crashes=1, restarts=1)


def test_an_exception_is_no_refusal_and_leaves_no_file_unless_the_model_is_impure(tmp_path):
    inputs = tmp_path / "inputs.jsonl"

    class Failing(Plain):
        def signal(self, state, signal):
            error = (ImpureModel if signal.control == "impure" else ModelError)("failed")
            error.inputs = inputs if signal.control == "file" else None
            raise error

    calls = run_of(Failing, built_in=True).calls
    inputs.touch()
    assert [refuses(calls, 2, Signal(1, 2, control)) for control in ("none", "file", "file")] == [False] * 3
    assert not inputs.exists()
    with pytest.raises(ImpureModel):
        refuses(calls, 2, Signal(1, 2, "impure"))


def test_the_deliveries_of_a_set_after_the_first_are_marked_as_simultaneous():
    class Triples(Plain):
        def start(self, me, processes):
            return ()

        def receive(self, state, p):
            buffer = (*state, p.message)
            if p.sender == 2:
                return Step(state, (), (p.message,))
            return Step((), (), frozenset(buffer)) if len(buffer) == 3 else Step(buffer)

    run = run_of(Triples, send(2, 3), *[send(1, 3)] * 6, sends=7)
    steps = [run.apply(ReceiveEvent(3, id)) for id in [(2, 1), *((1, number) for number in (3, 2, 1, 4, 5, 6))]]
    assert [i for i, step in enumerate(steps) if step.is_atomic] == [3, 6] and not any(step.wrong for step in steps)
    assert [message.number for message in steps[3].delivered] == [1, 2, 3]
    assert run.simultaneous == {(3, 2), (3, 3), (3, 5), (3, 6)}


def test_the_outcomes_of_a_rendezvous_are_numbered_in_mixed_radix_up_to_a_limit():
    def receive(outcome, ways):
        return [(*outcome, way) for way in range(ways)]

    outcomes = combine_receipts([((0,), [2, 4]), ((1,), []), ((2,), [3, 0])], receive)
    expected = {0 + 3 * (first + 2 * second): (0, first, second) for first in range(2) for second in range(4)}
    assert list(outcomes.items()) == sorted((expected | {1: (1,)}).items())
    assert list(combine_receipts([((), [32, 32])], receive)) == list(range(1024))
    with pytest.raises(ModelError, match=r"^more than 1024 alternatives in one rendezvous$"):
        combine_receipts([((), [25, 41])], receive)


def test_in_a_rendezvous_a_receiver_continues_from_its_latest_state_and_signals_stay_in_transit():
    class Logging(Twice):
        def start(self, me, processes):
            return ()

        def send(self, state, m):
            return Step(("sent",), (*super().send(state, m).packets, Signal(m.sender, 3, "hint")))

        def receive(self, state, p):
            return Step((*state, p.control), (), (p.message,) if p.to != 3 or p.control else ())

    run = run_of(Logging, channel="rendezvous", self_addressed="network")
    step, message = run.apply(send(2, 1, 2, 3)), Message(2, 1, frozenset({1, 2, 3}))
    assert step.states == ((1, (0, 1)), (2, ("sent", 0, 1)), (3, (0, 1)))
    assert step.met == {1, 2, 3, 4, 5, 6} and len(step.transmitted) == 7 and list(run.in_transit) == [7]
    assert step.deliveries == tuple((message, p) for p in (1, 1, 2, 2, 3))
    assert step.wrong == {"Integrity"} and not step.is_atomic
    assert run.apply(send(1, 2, 3)).states == ((1, ("sent",)), (2, ("sent", 0, 1, 0, 1)), (3, (0, 1, 0, 1)))


def test_an_impossible_rendezvous_names_the_receiver_that_refuses():
    run = run_of(Picky, channel="rendezvous", crashes=1)
    assert run.enabled_sends() == (send(1, 2), send(2, 1), send(2, 3), send(2, 1, 3))
    assert why_not(run, send(1, 2, 3)) == "send 1.1 to 2,3: 3 cannot receive 1.1 in the same step"
    assert why_not(run, send(1, 2, alternative=1)) == "send 1.1 to 2: it has no alternative 1"
    assert why_not(run, send(3, 1)) == "send 3.1 to 1: the model does not send now"
    run.apply(crash(2))
    assert run.enabled_sends() == () and not run.send_alternatives(2, frozenset({1}))


def test_a_scenario_allows_only_its_next_sends_after_the_deliveries_that_they_need():
    run = run_of(Plain, script="a: 1 -> 2\nb: 1 -> 2, 3\nc: 2 -> 3 after b", sends=4)
    assert run.enabled() == (send(1, 2),) and run.moves()
    assert [run.candidate_dests(p) for p in (1, 2, 3)] == [({2},), ({3},), ()]
    for event in (send(1, 3), send(1, 2, 3), send(3, 1)):
        assert why_not(run, event).endswith(": scenario story does not say so")
    run.apply(send(1, 2))
    assert run.enabled_sends() == (send(1, 2, 3),) and why_not(run, send(1, 2)).endswith("does not say so")
    for event in (send(1, 2, 3), ReceiveEvent(2, (1, 1)), ReceiveEvent(3, (1, 2)), ReceiveEvent(2, (1, 2))):
        assert why_not(run, send(2, 3)) == "send 2.1 to 3: scenario story wants 1.2 delivered first"
        run.apply(event)
    assert run.enabled() == (send(2, 3),)
    run.apply(send(2, 3))
    run.apply(ReceiveEvent(3, (2, 1)))
    assert not run.moves()


@pytest.mark.parametrize("model", [Plain, Holding, Picky])
def test_in_a_scenario_a_message_has_arrived_once_it_is_delivered_held_or_refused(model):
    run = run_of(model, send(2, 1, 3), script="a: 1 -> 2, 3\nb: 2 -> 1, 3\narrive at 3: a, b")
    second = ReceiveEvent(3, (2, 1), 0, 2, 0)
    for event in [send(1, 2, 3)] if model is Picky else [send(1, 2, 3), ReceiveEvent(3, (1, 1))]:
        assert why_not(run, second) == "receive 2.1 at 3: scenario story wants 1.1 to arrive at 3 first"
        assert second not in run.enabled()
        run.apply(event)
    assert second in run.enabled()


def test_a_scenario_does_not_order_signals():
    class Listening(Picky):
        def signal(self, state, signal):
            return Step(state)

    run = run_of(Listening, send(2, 3), script="a: 1 -> 3\nb: 2 -> 3\narrive at 3: a, b")
    assert run.enabled_receives() == (ReceiveEvent(3, None, 0, 2, 1),)


def test_joint_and_forced_steps_prevent_quiescence_but_sends_and_optional_steps_do_not():
    class Forced(Plain):
        def internal(self, state):
            return Step(state)

    class Idle(Plain):
        def optional(self, state):
            return Step(state)

    assert [run_of(model).moves() for model in (Together, Forced, Plain, Idle)] == [True, True, False, False]


def test_a_timer_that_is_set_but_may_not_fire_prevents_quiescence(monkeypatch):
    class Timed(ProgramState):
        failure = reported_state = shown = None

        def __init__(self, timer):
            self.timer = timer

    run, steps = run_of(Plain, processes=5), {1: (), 2: (OptionalStep(0),), 3: (), 4: (), 5: ()}
    monkeypatch.setattr(run.calls, "internal", lambda process, state: steps[process])
    for p in (1, 2, 3, 4):
        run.locals[p] = run.locals[p]._replace(state=Timed(p != 4))
    assert run.stopped_timers() == [1, 2, 3] and run.moves()
    steps[3] = Step(0), OptionalStep(0)
    assert run.stopped_timers() == [1, 2]


def test_a_branch_leaves_the_original_run_as_it_is():
    run = run_of(Plain, send(1, 2), crashes=1)
    before, branch = run.global_state(), run.branch()
    branch.apply(ReceiveEvent(2, (1, 1)))
    branch.apply(crash(1))
    assert run.global_state() == before != branch.global_state() and run.deliveries == ((), (), ())


@pytest.mark.parametrize("channel", ["unordered", "fifo", "fifo-delivery"])
def test_the_state_key_has_the_order_within_a_fifo_channel_and_no_other_order(channel):
    def key(*events):
        return run_of(Twice, *events, channel=channel, duplicates=2, losses=1).global_state()

    assert key(send(1, 2), send(2, 3), send(3, 2)) == key(send(3, 2), send(2, 3), send(1, 2))
    for to in (2, 3):
        first, second = (FaultEvent("duplicate", to, 1, place) for place in (0, 1))
        assert (key(send(1, to), first, second) == key(send(1, to), second, first)) == (channel == "unordered")
        assert key(send(1, to), first, first) != key(send(1, to), first, second)
    assert key(send(1, 3), first, FaultEvent("lose", 3, 1, 2)) != key(send(1, 3))


@pytest.mark.parametrize("partial_sends", [False, True])
def test_the_state_key_has_the_last_step_only_if_a_crash_can_cut_it_short(partial_sends):
    orders = (send(1, 2), JointEvent()), (JointEvent(), send(1, 2))
    keys = {run_of(Together, *events, crashes=1, partial_sends=partial_sends).global_state() for events in orders}
    assert len(keys) == (2 if partial_sends else 1)
