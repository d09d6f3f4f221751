"""Small wrong models, each of which a reduction would call right without one of its side conditions.

.ci/side_conditions.toml lists the edits that remove the side conditions, also those that other files test.
"""

from contextlib import suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest

from precede import check
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem, SearchOptions
from precede.checker.core.problem_options import build_problem
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.reduction.reduced_search import allows_reduction
from precede.checker.search.explicit.steps.abstraction_levels import FULL
from precede.checker.search.explicit.symmetry.process_symmetry import SymmetrySearch, require_symmetric_problem
from precede.checker.search.histories import applicability
from precede.checker.search.symmetry_choice import may_rely_on_source
from precede.checker.support.errors import SymmetryRefused, UsageError
from precede.models import Joint, Model, Packet, Signal, Step
from tests.common.oracles.reference_explorer import ReferenceExplorer
from tests.common.oracles.reference_verdicts import Verdicts

pytestmark = [pytest.mark.slow, pytest.mark.every_change]

BROKEN = "broken"


class Plain(Model):
    """Process 1 broadcasts. A process delivers each packet on arrival, and twice if its state is BROKEN."""

    direct, load = False, "broadcast"

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        if message.sender == 1:
            copies = (Packet(1, d, message, None) for d in sorted(message.dests))
            return Step(state, tuple(packet for copy in copies for packet in self.transmit(copy)))

    def transmit(self, copy):
        return [copy]

    def receive(self, state, packet):
        return Step(state, (), (packet.message,) * (2 if state == BROKEN else 1))


class Direct(Plain):
    direct = True


class TransmitsTwice(Plain):
    def transmit(self, copy):
        return [copy, copy]


class SkipsDestination(Plain):
    def transmit(self, copy):
        return [copy] if copy.to == 2 else []


class RelaysToItself(Plain):
    def receive(self, state, packet):
        return Step(1, () if state else (packet._replace(sender=packet.to),), (packet.message,))


class Refuses(Plain):
    def receive(self, state, packet):
        return None


class DirectRefuses(Refuses):
    direct = True


class Drops(Plain):
    def receive(self, state, packet):
        return Step(state)


class RefusesDuplicate(Plain):
    def receive(self, state, packet):
        return Step(state + 1, (), (packet.message,)) if packet.message.number == state + 1 else None


class DirectCounts(RefusesDuplicate):
    direct = True


class RefusesSignal(Plain):
    def transmit(self, copy):
        return [Signal(1, copy.to, None), copy]

    def signal(self, state, signal):
        return None


class RefusesSignalOfTwo(RefusesSignal):
    def transmit(self, copy):
        return [*super().transmit(copy), copy]


class SignalsInstead(Plain):
    def transmit(self, copy):
        return [Signal(1, copy.to, None)]

    def signal(self, state, signal):
        return Step(state)


class MayBeOvertaken(Plain):
    """One of the possible first copies is refused, and so lets the second message pass."""

    def send(self, state, message):
        if message.sender == 1:
            return [Step(state, (Packet(1, 2, message, control),)) for control in (0, 1, 2)]

    def receive(self, state, packet):
        return None if packet.control == 1 else super().receive(state, packet)


class MayBreakOnSignal(RefusesSignal):
    def signal(self, state, signal):
        return [Step(state), Step(BROKEN)]


class AwaitsIdleReply(Plain):
    """Process 3 waits for a signal that process 2 passes on, unless that delivers first and crashes."""

    def transmit(self, copy):
        return [copy, Signal(1, 2, None)] if copy.to == 2 else [copy]

    def signal(self, state, signal):
        return Step(state, (Signal(2, 3, None),)) if signal.to == 2 else Step(1)

    def receive(self, state, packet):
        return super().receive(state, packet) if state or packet.to == 2 else None


class RepliesWithItsState(Plain):
    """Process 2 answers a signal with its state. Only the answer after its first delivery breaks process 3."""

    def transmit(self, copy):
        return [copy, Signal(1, 2, None)] if copy.to == 2 else [copy]

    def signal(self, state, signal):
        if signal.to == 2:
            return Step(state, (Signal(2, 3, state),))
        return Step(BROKEN if signal.control else state)

    def receive(self, state, packet):
        return super().receive(state, packet)._replace(state=1)


class BreaksOnLateSignal(RefusesSignal):
    def internal(self, state):
        return Step(state + 1) if state in (1, 2) else None

    def transmit(self, copy):
        return [Signal(1, copy.to, "count"), *super().transmit(copy)]

    def signal(self, state, signal):
        if signal.control == "count":
            return Step(1)
        return Step(BROKEN if state == 3 else state)


class BlinksAtSignal(RefusesSignal):
    """The signal and the copy behind it take turns in being offered, so fairness forces neither."""

    def internal(self, state):
        return Step(1 - state)

    def signal(self, state, signal):
        return Step(state) if state else None


class Buffers(Plain):
    def receive(self, state, packet):
        return Step(packet.message)

    def internal(self, state):
        return Step(0, (), (state,)) if state else None


class MayDither(Buffers):
    def internal(self, state):
        return [super().internal(state), Step(state)] if state else None


class Spins(Plain):
    def internal(self, state):
        return Step(state)


class Echoes(Plain):
    def receive(self, state, packet):
        return Step(state, (Signal(packet.to, 1, None),))

    def signal(self, state, signal):
        return Step(state, (Signal(signal.to, signal.sender, None),))


class BreaksJointly(Plain):
    def joint(self, states):
        return [] if BROKEN in states else [Joint("break", (BROKEN,) * len(states))]


class DeliversOptionally(Plain):
    hooks = ("optional",)
    receive, optional = Buffers.receive, Buffers.internal


class RecoversBroken(Plain):
    hooks = ("recover",)

    def recover(self, state):
        return BROKEN


class RecoversBrokenAfterSignal(RecoversBroken, RefusesSignal):
    def signal(self, state, signal):
        return Step(1)

    def recover(self, state):
        return BROKEN if state else state


class BreaksAtNotice(Plain):
    hooks = ("peer_crashed",)

    def peer_crashed(self, state, peer):
        return Step(BROKEN)


def within(processes=2, sends=1, **options):
    return Bounds(processes, sends, dests="broadcast", **options)


QUEUE = {"channel": "fifo-delivery"}
RESTART = {"crashes": 1, "restarts": 1}
WITNESSES = {
    # Partial-order reduction
    "an idle receipt has no alternative": (MayBreakOnSignal, "Integrity", within()),
    "an idle receipt violates nothing": (TransmitsTwice, "Integrity", within()),
    "a stable receipt is idle in all later states": (BreaksOnLateSignal, "Integrity", within()),
    "a stable receipt has the same reply in all later states": (RepliesWithItsState, "Integrity", within(3)),
    "no crash can prevent an idle reply": (AwaitsIdleReply, "Agreement", within(3, crashes=1)),
    "a packet is dead only without a restart": (RecoversBrokenAfterSignal, "Integrity", within(**RESTART)),
    "a packet is duplicated on receipt": (Direct, "Integrity", within(duplicates=1)),
    "a packet is duplicated in its queue": (Direct, "Integrity", within(duplicates=1, **QUEUE)),
    "an offered packet is lost from its queue": (Direct, "FifoOrder", within(sends=2, losses=1, channel="fifo")),
    "a refused packet is lost from its queue": (RefusesSignalOfTwo, "Integrity", within(losses=1, **QUEUE)),
    "a deferred loss makes a state stuck": (Direct, "Delivery", within(losses=1)),
    "a deferred loss makes a cycle fair": (Spins, "Delivery", within(losses=1)),
    "a cycle may violate Agreement": (Spins, "Agreement", within(3, losses=1)),
    "idle replies may go on for ever": (Echoes, "Delivery", within()),
    "a crash may cut a step short": (Direct, "Delivery", within(3, crashes=1, partial_sends=True)),
    # Histories
    "no joint steps": (BreaksJointly, "Integrity", within()),
    "no optional steps": (DeliversOptionally, "Delivery", within()),
    "no recovery": (RecoversBroken, "Integrity", within(**RESTART)),
    "no notices of crashes": (BreaksAtNotice, "Integrity", within(crashes=1)),
    "a restart needs transmissions": (DirectCounts, "Delivery", within(sends=2, **RESTART)),
    "a receipt into a buffer transmits nothing": (RelaysToItself, "Integrity", within()),
    "a loss from a queue needs transmissions": (Direct, "CausalOrder", within(sends=2, losses=1, **QUEUE)),
    "a send to a buffer transmits only copies": (SignalsInstead, "Delivery", within()),
    "the past determines the packets ahead": (MayBeOvertaken, "CausalOrder", within(sends=2, channel="fifo")),
    # Delivery and deadlocks, by histories
    "no copy of a direct model waits needlessly": (DirectRefuses, "Delivery", within()),
    "no copy waits needlessly": (Refuses, "Delivery", within(4)),
    "no message is held needlessly": (Drops, "Delivery", within()),
    "each destination gets a copy": (SkipsDestination, "Delivery", within(3)),
    "no duplicate blocks its queue": (RefusesDuplicate, "Delivery", within(sends=2, duplicates=1, **QUEUE)),
    "no signal blocks its queue": (RefusesSignal, "Delivery", within(**QUEUE)),
    "no signal blocks its queue now and then": (BlinksAtSignal, "Delivery", within(channel="fifo")),
    "no restart loses a buffer": (Buffers, "Delivery", within(**RESTART)),
    "no internal step can replace a delivery": (MayDither, "Delivery", within()),
}
"""For each side condition a model, a property that it violates, and the bounds. Every reduction gets every row."""


@pytest.mark.parametrize("condition", WITNESSES)
def test_no_reduction_hides_the_violation(condition, monkeypatch):
    model, name, bounds = WITNESSES[condition]
    reference = ReferenceExplorer(model(), bounds, checks_fifo=True)
    assert Verdicts(reference, reference.explore(3000)).expect(name).verdict == "violated"
    calls = ModelCalls(load_model(model()), bounds)
    results = [explore(calls, bounds, (name,), keep="reduced")] if allows_reduction(calls, bounds, (name,)) else []
    for min_choices in (applicability.MIN_CHOICES, 0):  # with 0, the closure for buffers is tried
        monkeypatch.setattr(applicability, "MIN_CHOICES", min_choices)
        with suppress(UsageError):
            results.append(model_check(Problem(calls, bounds, (name,), search=SearchOptions("histories"))))
    assert results or model is BreaksJointly
    for (answer,) in (result.properties for result in results):
        is_left_open = name in ("Delivery", "Agreement") and answer.verdict == "incomplete" and not answer.empty
        assert answer.verdict == "violated" or is_left_open


@pytest.mark.parametrize(
    ("model", "options"),
    [
        (Direct(), {"dests": "groups", "groups": (frozenset({1, 2}),)}),
        ("rst", {"crashes": 1}),
        ("gk", {}),
        ("rst@any", {}),
    ],
    ids=["groups", "faults", "semantic order", "internal steps"],
)
def test_neither_engine_uses_symmetry_where_renamed_pasts_do_not_identify_states(model, options):
    bounds = Bounds(3, 2, **options)
    calls = ModelCalls(load_model(model), bounds)
    assert applicability.explain_no_symmetry(calls, bounds, ("CausalOrder",))
    with pytest.raises(SymmetryRefused):
        require_symmetric_problem(calls, bounds, ("CausalOrder",))


def test_dependencies_are_not_merged_for_a_property_that_reads_each_alone():
    calls = ModelCalls(load_model("gk"), Bounds(2, 4))
    assert applicability.may_merge(calls, ("CausalOrder",))
    assert not applicability.may_merge(calls, ("CausalOrder", "NoNeedlessDelay"))


def test_a_scenario_or_a_global_property_excludes_symmetry():
    problem, scenario = build_problem("rst", processes=4, sends=4), object()
    assert may_rely_on_source(problem) and not may_rely_on_source(replace(problem, scenario=scenario))
    for arguments in [(problem.properties, scenario), (("TotalOrder",), None)]:
        with pytest.raises(SymmetryRefused):
            require_symmetric_problem(problem.calls, problem.bounds, *arguments)


class Symmetric(Direct):
    def send(self, state, message):
        return Step(state, tuple(Packet(message.sender, d, message, None) for d in message.dests))


class TossesCoin(Symmetric):
    def receive(self, state, packet):
        return [Step(side, (), (packet.message,)) for side in (0, 1)]


@pytest.mark.parametrize(
    ("kept", "model"), [("_check_first_levels", Direct), ("check_symmetry", Direct), (None, TossesCoin)]
)
def test_each_test_of_symmetry_works_without_the_others(kept, model, monkeypatch):
    for other in {"_check_first_levels", "check_symmetry", "_check_random_runs"} - {kept}:
        monkeypatch.setattr(SymmetrySearch, other, lambda *arguments: True)
    with pytest.raises(UsageError, match="symmetry"):
        check(model, sends=1, engine="states", symmetry=True, property="Integrity")


def test_a_property_that_reads_the_past_gets_full_pasts():
    def knows_little(state, past):
        return len(past.delivered) < 2

    problem = build_problem("rst", properties=[knows_little])
    assert applicability.select_abstraction_levels(problem.calls, problem.bounds, problem.properties, None) == (FULL,)


@pytest.mark.parametrize("feature", ["recovers", "detects_crashes", "forwards"])
def test_histories_leave_a_model_with_this_feature_to_the_state_engine(feature):
    calls = SimpleNamespace(hooks=(), recovers=False, detects_crashes=False, forwards=False)
    assert not applicability.explain_hand_over(calls, within())
    setattr(calls, feature, True)
    assert applicability.explain_hand_over(calls, within())
