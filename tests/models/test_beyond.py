"""Random tests of every model at bounds too large for exhaustive search: up to 8 processes and 40 sends.

A Hypothesis state machine generates each run and then drives it to its end. Passing is evidence, not proof.
"""

from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule, run_state_machine_as_test

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import ImpossibleStep, Run
from precede.models.catalog import CATALOG

PROCESSES, SENDS, MAX_STEPS = 8, 40, 3000
SMALLER_BOUNDS: dict[str, dict[str, Any]] = {
    # the groups or zones of eight processes would be too many, or their protocol packets
    "mostefaoui-raynal": {"processes": 3},
    "bss-groups": {"processes": 4},
    "bss-changed": {"processes": 4},
    "birman-joseph-stable": {"processes": 4, "sends": 8},
    "psync-requests": {"processes": 4, "sends": 8},
    **{name: {"processes": 4, "sends": 8} for name in ("flooding", "no-waiting", "eager-relay", "majority-echo")},
}
"""Bounds for the models that would have too many groups or control messages with eight processes."""


def make_state_machine(name: str, *also: str) -> type[RuleBasedStateMachine]:
    """Return a state machine that takes random steps of the model. It checks CausalOrder and Integrity if the model
    claims them, and the properties in `also`."""
    loaded = load_model(name)
    size = {"processes": PROCESSES, "sends": SENDS} | SMALLER_BOUNDS.get(name, {})
    bounds = Bounds(dests=loaded.model.load, channel=loaded.model.channel, **size)
    claims = {claim for claim in type(loaded.model).claims if claim in ("CausalOrder", "Integrity")}
    claims |= set(also)

    class Drawn(RuleBasedStateMachine):
        def __init__(self) -> None:
            super().__init__()
            self.run = Run(ModelCalls(loaded, bounds), bounds)

        def take(self, event: Event) -> bool:
            try:
                taken = self.run.apply(event)
            except ImpossibleStep:
                return False
            assert not taken.wrong & claims, (event, taken.wrong)
            return True

        @rule(data=st.data())
        def send(self, data: st.DataObject) -> None:
            sender = data.draw(st.integers(1, bounds.processes))
            others = [p for p in range(1, bounds.processes + 1) if p != sender]
            dests = frozenset(others)
            if bounds.dests == "unicast":
                dests = frozenset({data.draw(st.sampled_from(others))})
            elif bounds.dests == "multicast":
                dests = frozenset(data.draw(st.sets(st.sampled_from(others), min_size=1, max_size=3)))
            self.take(SendEvent(sender, dests))

        @precondition(lambda self: self.run.in_transit)
        @rule(data=st.data())
        def receive(self, data: st.DataObject) -> None:
            transit = self.run.in_transit[data.draw(st.sampled_from(sorted(self.run.in_transit)))]
            self.receive_one(transit)

        def receive_one(self, transit: Any) -> bool:
            run = self.run
            if run.has_unique_copies:
                return self.take(ReceiveEvent(transit.packet.to, transit.message))
            place = run.place_of(transit)
            return self.take(ReceiveEvent(transit.packet.to, transit.message, 0, transit.packet.sender, place))

        @rule(process=st.integers(1, bounds.processes))
        def internal(self, process: int) -> None:
            self.take(InternalEvent(process))

        def teardown(self) -> None:
            """Drive the run to its end: then everything is delivered."""
            if "Delivery" not in type(loaded.model).claims:
                return
            for _ in range(MAX_STEPS):
                if not self.run.undelivered():
                    return
                moved = any([self.receive_one(t) for t in list(self.run.in_transit.values())])
                moved = any([self.take(InternalEvent(p)) for p in self.run.processes]) or moved
                assert moved, self.run.undelivered()
            raise AssertionError("no end in sight")

    return Drawn


HYPOTHESIS_SETTINGS = settings(
    max_examples=2,
    stateful_step_count=100,
    deadline=None,
    derandomize=True,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)


@pytest.mark.fuzz(
    "sa",
    "cykas",
    "isolated-buffers",
    "ks-lookahead",
    "serialised-multicast",
    "hierarchical",
    "bss-changed",
    "separators",
    "ks-hardware",
    "ks-complement",
    "ks-differences",
    "ks-clock",
    "ks-sequence",
    "ks-broadcast",
    "bss",
    "psync",
    "mattern-fuenfrocken",
    "mostefaoui-raynal",
    "kimkim",
    "differential-clocks",
    "rst",
    "ks",
    "gk",
    "jang",
    "lamport",
    "ks-sender-once",
)
@pytest.mark.parametrize("name", CATALOG)
def test_random_runs_of_many_processes_satisfy_the_claimed_properties(name: str) -> None:
    run_state_machine_as_test(make_state_machine(name), settings=HYPOTHESIS_SETTINGS)


def test_random_runs_find_the_violation_of_the_null_model() -> None:
    with pytest.raises(AssertionError, match="CausalOrder"):
        run_state_machine_as_test(
            make_state_machine("null", "CausalOrder"), settings=settings(HYPOTHESIS_SETTINGS, max_examples=4)
        )
