"""Batches, forwarding, atomic delivery, recovery, failure detection, partial sends and optional steps.

docs/guides/checking.md has larger examples, and the random models compare every engine with the reference explorer.
"""

from dataclasses import dataclass
from operator import attrgetter, methodcaller

import pytest

from precede import check, explore
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_hooks import find_hooks
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.trace.fields import TraceFormatError
from precede.checker.core.trace.file import trace_to_json
from precede.checker.core.trace.parser import parse_trace
from precede.checker.core.trace.replay import replay
from precede.checker.prover.trusted.symexec.translation.model_interface import require_supported_model
from precede.checker.simulation.simulation import Simulation
from precede.checker.simulation.workload import Workload, generate_schedule
from precede.checker.support.errors import ModelError, PrecedeError, SpecificationError, UsageError
from precede.models import Message, Model, Packet, Signal, Step, parameter


class BestEffort(Model):
    direct, load, claims = False, "broadcast", ("Agreement",)

    def start(self, me, processes):
        return ()

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, None) for d in sorted(message.dests)])

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])


@dataclass(frozen=True)
class Batches(BestEffort):
    """Transmits every two messages together, the newer one first."""

    claims = ("CausalOrder",)
    as_set: int = parameter(1, "deliver a batch atomically")

    def send(self, state, message):
        if not state:
            return Step((message,))
        return Step((), [Signal(message.sender, d, [message, *state]) for d in sorted(message.dests)])

    def signal(self, state, signal):
        return Step(state, delivered=set(signal.control) if self.as_set else signal.control)


def verdicts(model, **options):
    return {name: found["verdict"] for name, found in check(model, **options).as_json()["properties"].items()}


@pytest.mark.parametrize("engine", ["auto", "states", "histories"])
def test_a_set_is_checked_as_a_whole_and_a_list_in_order(engine):
    assert check(Batches(), processes=2, sends=2, engine=engine).verdict == "holds"
    assert check(Batches(as_set=0), processes=2, sends=2, engine=engine).verdict == "violated"


def test_a_set_that_lacks_a_predecessor_violates_causal_order_and_its_trace_replays():
    trace = check(Batches(), processes=2, sends=4).trace
    last = trace.steps[-1]
    assert last.atomic and [message[1] for message, _ in last.delivered] == [3, 4]
    assert trace.violation.before[1] == 1 and len(trace.steps[3].packets[0].carries) == 2
    assert parse_trace(trace_to_json(trace)) == trace and replay(trace, load_model(Batches())).violation == "there"


@dataclass(frozen=True)
class Pairs(BestEffort):
    """Delivers two messages when it has both."""

    as_set: int = parameter(1, "deliver them atomically")

    def receive(self, state, packet):
        both = [*state, packet.message]
        return Step((), delivered=set(both) if self.as_set else both) if state else Step(tuple(both))


def test_total_order_sees_no_order_within_a_set():
    options = {"processes": 2, "sends": 2, "self": "network", "property": "TotalOrder"}
    assert check(Pairs(), **options).verdict == "holds" and check(Pairs(as_set=0), **options).verdict == "violated"


@pytest.mark.every_change
def test_needless_delay_of_batched_messages_is_not_said_to_hold():
    assert check(Batches(), processes=2, sends=2, property="NoNeedlessDelay").verdict == "incomplete"


def test_a_name_in_a_batch_does_not_carry_a_message_that_its_sender_never_had():
    class Forger(Batches):
        def send(self, state, message):
            (other,) = message.dests
            return Step(state, [Signal(message.sender, other, [Message(other, 1, frozenset({other}))])])

    with pytest.raises(ModelError, match="neither sent nor received"):
        check(Forger(), processes=2, sends=1)


def test_a_list_in_the_place_of_a_message_gets_advice():
    class Listing(BestEffort):
        def send(self, state, message):
            return Step(state, [Packet(message.sender, 1, [message], None)])

    with pytest.raises(ModelError, match=r"Signal\(sender, to, messages\)"):
        check(Listing, sends=1)


@pytest.mark.slow
def test_an_exploration_that_needs_batches_resumes(tmp_path):
    options = {"processes": 2, "sends": 3, "channel": "fifo"}
    assert explore(Batches, out=tmp_path / "out", max_states=15, **options).verdict == "incomplete"
    resumed = explore(Batches, out=tmp_path / "out", **options).as_json()
    assert resumed["distinct_states"] == check(Batches, **options).as_json()["distinct_states"]


def test_only_partial_sends_break_best_effort_broadcast():
    atomic = check(BestEffort, sends=1, crash=1, partial_sends=False)
    assert atomic.verdict == "holds" and "sends are atomic" in " ".join(str(atomic).split())
    trace = check(BestEffort, sends=1, crash=1, partial_sends=True, property="Agreement").trace
    assert [step.kind for step in trace.steps] == ["send", "crash", "receive"] and len(trace.steps[1].cut) == 1
    assert replay(parse_trace(trace_to_json(trace)), load_model(BestEffort)).violation == "there"
    document = trace_to_json(trace)
    document["steps"][1]["cut"] = [9]
    with pytest.raises(TraceFormatError, match="in transit"):
        parse_trace(document)


def test_a_crash_cuts_only_the_packets_of_the_last_step():
    calls = ModelCalls(load_model(BestEffort), bounds := Bounds(dests="broadcast", crashes=1, partial_sends=True))
    start = Run(calls, bounds)
    for _ in range(2):
        start.take(SendEvent(1, frozenset({2, 3})))
    cuts = [start.branch().take(crash).cut for crash in start.enabled_faults() if crash.process == 1]
    assert [[transit.copy for transit in cut] for cut in cuts] == [
        [], [((1, 2), 2)], [((1, 2), 3)], [((1, 2), 2), ((1, 2), 3)]
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({}, "add --crash 1"),
        ({"crash": 1, "channel": "rendezvous"}, "atomic"),
        ({"crash": 1, "processes": 12}, "most 10"),
    ],
)
def test_partial_sends_are_refused_where_they_mean_nothing_or_too_much(options, reason):
    with pytest.raises(UsageError, match=reason):
        check(BestEffort, sends=1, partial_sends=True, **options)


class Watching(BestEffort):
    channel = "fifo-delivery"

    def receive(self, state, packet):
        return Step((*state, "late") if packet.sender in state else state, delivered=[packet.message])

    def peer_crashed(self, state, process):
        return Step((*state, process))


def test_a_crash_notice_is_true_comes_once_and_may_overtake_packets():
    def is_accurate(states):
        told = [[p for p in state if p != "late"] for state in states if state is not None]
        return all(len(set(own)) == len(own) and all(states[p - 1] is None for p in own) for own in told)

    def is_in_time(state):
        return "late" not in state

    found = verdicts(Watching, processes=2, sends=1, crash=1, duplicate=1, property=[is_accurate, is_in_time])
    assert found == {"is_accurate": "holds", "is_in_time": "violated"}


class Logging(BestEffort):
    """Delivers in a later step, from a buffer that survives a crash."""

    claims = ("Delivery", "Integrity")

    def receive(self, state, packet):
        return Step((*state, packet.message))

    def internal(self, state):
        return Step(state[1:], delivered=state[:1]) if state else None

    def recover(self, state):
        return state


class WithHelper(Logging):
    """A model from before the hooks, whose `recover` is a helper."""

    def start(self, me, processes):
        return self.recover(())


RESTART = {"processes": 2, "sends": 2, "crash": 1, "restart": 1}


def test_a_recovered_buffer_is_delivered_and_message_numbers_go_on():
    def numbers_go_on(process, event, past):
        return not isinstance(event, Message) or event.number == sum(s.message.sender == process for s in past.sent)

    assert set(verdicts(Logging, property=["Delivery", numbers_go_on], **RESTART).values()) == {"holds"}


def test_a_method_that_may_be_a_hook_or_a_helper_must_be_declared_under_its_fault():
    with pytest.raises(UsageError, match=r"`recover` itself.* hooks = \('recover',\) if it is, or hooks = \(\) if not"):
        check(WithHelper, **RESTART)
    assert check(WithHelper, **RESTART | {"restart": 0}).verdict == "holds"
    assert check(type("Undeclared", (WithHelper,), {"hooks": ()}), **RESTART).verdict == "violated"
    assert check(type("Declared", (WithHelper,), {"hooks": ("recover",)}), **RESTART).verdict == "holds"


def test_an_unused_method_with_the_name_of_a_hook_and_other_parameters_is_an_error():
    class Misfit(Logging):
        def recover(self, state, me):
            return state

    class UsesIt(Misfit):
        def start(self, me, processes):
            return self.recover((), me)

    with pytest.raises(SpecificationError, match=r"Misfit.recover, since its parameters differ .* hooks = \(\)"):
        check(Misfit, processes=2, sends=1)
    assert check(type("Declared", (Misfit,), {"hooks": ()}), processes=2, sends=2).verdict == "holds"
    assert check(UsesIt, **RESTART).verdict == "violated"


def test_other_members_with_the_name_of_a_hook_are_no_hooks():
    class Old(BestEffort):
        recover = 3

    assert find_hooks(Old()) == frozenset()


class MayDeliver(Logging):
    def internal(self, state):
        return None

    def optional(self, state):
        return super().internal(state)


class MayIdle(Logging):
    def optional(self, state):
        return Step(state, name="idle")


class Flapping(Logging):
    """Delivers only while its link is up, which may go down and then comes up again."""

    def start(self, me, processes):
        return True, ()

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message]) if state[0] else None

    def internal(self, state):
        return None if state[0] else Step((True, ()))

    def optional(self, state):
        return Step((False, ())) if state[0] else None


def test_optional_steps_are_not_forced_do_not_replace_forced_ones_and_may_recur():
    options = {"processes": 2, "sends": 1, "property": "Delivery"}
    assert check(MayDeliver, **options).trace.loop is None
    assert check(MayIdle, **options).verdict == "holds"
    lasso = check(Flapping, **options).trace
    assert lasso.loop is not None and replay(lasso, load_model(Flapping)).violation == "there"


def test_the_prover_refuses_optional_steps():
    with pytest.raises(PrecedeError, match="optional steps"):
        require_supported_model(MayIdle())


def test_a_simulation_checks_a_set_as_a_whole_and_refuses_optional_steps():
    schedule = generate_schedule(Workload(processes=2, load="broadcast", measured=10))

    def count_early(model):
        return Simulation(model, schedule, "causal", "fifo").run_with_violations()[1][0]

    assert count_early(Batches()) == 0 < count_early(Batches(as_set=0))
    with pytest.raises(UsageError, match="optional steps"):
        count_early(MayIdle())


class NewestFirst(Model):
    """Sends its whole log, and delivers the new part in the wrong order, as the keys of a dict."""

    direct, load = False, "broadcast"

    def start(self, me, processes):
        return []

    def send(self, log, message):
        return Step([*log, message], [Signal(message.sender, d, [*log, message]) for d in message.dests])

    def signal(self, log, signal):
        new = [message for message in signal.control if message not in log]
        return Step(log + new, delivered=dict.fromkeys(reversed(new)).keys())

    def receive(self, log, packet):
        return None


def test_the_keys_of_a_dict_are_delivered_in_their_order():
    assert check(NewestFirst, processes=2, sends=2, property="CausalOrder").verdict == "violated"


class Tools:
    optional = True

    @staticmethod
    def tidy(model, state):
        return model.optional(state)


def unchanged(self, state):
    return state


@pytest.mark.parametrize(
    ("members", "is_hook"),
    [
        ({"tidy": lambda self, state: [getattr(self, name)(state) for name in ("optional", "other")]}, False),
        ({"tidy": lambda self, state: Tools.tidy(self, state)}, False),
        ({"tidy": lambda self, state: methodcaller("optional", state)(self)}, False),
        ({"tidy": lambda self, state: Step(min(state, key=attrgetter("sender")), name="optional")}, True),
        ({"HANDLERS": {"timeout": unchanged}}, False),
        ({"tidy": lambda self, state: Step(state, name="optional")}, True),
    ],
)
def test_a_helper_may_be_used_indirectly(members, is_hook):
    assert bool(find_hooks(type("Old", (BestEffort,), {"optional": unchanged, **members})())) == is_hook


def test_an_attribute_of_another_object_does_not_make_a_hook_a_helper():
    class New(BestEffort):
        def recover(self, node):
            return node

        def receive(self, node, packet):
            node.recover()

    assert find_hooks(New()) == {"recover"}
