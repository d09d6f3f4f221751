"""Conformance test: the Z3 systems for hybrid buffering, Cykas and isolated buffers match their Python models.

The Z3 system follows random runs in lockstep and must agree on guards and fields; one step of a model is a sequence of
its actions. Omitting a pseudo-code step from it must be detected.

These algorithms delay messages at the sender. A receiver acknowledges each message, and a later permit from the sender
allows it to transmit its own. The vectors ls, ld and lp hold, for each peer, the last number sent, delivered and
permitted.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.models import Packet, Signal
from precede.proofs.framework.steps import ALL_STEPS, Steps
from precede.proofs.framework.symbols import Message, Process
from precede.proofs.papers.sender_side import isolated_buffers, permits
from tests.common.oracles.run_conformance import RunMapping, first_difference
from tests.common.support.sampling import scale_budget


def step_actions(f, taken):
    """Yield the Z3 actions that make up one step of the model, as (name, (process, message id))."""
    p = taken.event.process
    if isinstance(taken.event, SendEvent):
        yield "send", (p, taken.message[:2])
    if isinstance(taken.event, ReceiveEvent) and isinstance(signal := taken.taken.packet, Signal):
        kind, t = signal.control
        if kind.startswith("ack"):
            yield "acknowledgement", (p, (p, t))
        elif f.mapping.model != "hybrid-buffering" or t <= f.before[p].ld[signal.sender - 1]:  # else it is forgotten
            yield "permit", (p, (signal.sender, t))
    for message in taken.delivered:
        yield "delivery", (p, message[:2])
    packets = [transit.packet for transit in taken.transmitted]
    for id in sorted(packet.message[:2] for packet in packets if isinstance(packet, Packet)):
        if not f.tables.get("transmitted", {}).get((id,)):
            yield "transmission", (p, id)
    for packet in packets:
        if isinstance(packet, Signal) and packet.control.kind.startswith("permit"):
            yield "grant", (p, (p, packet.control.t))


def build_mapping(model, state, actions, vectors, *readings):
    """Return the mapping that compares the named `vectors`. The models transmit as soon as they may, so no transmission
    may be enabled between two of their steps."""
    return RunMapping(
        model,
        state,
        readings=readings,
        observed={name: lambda f, p, q, name=name: getattr(f.run.states[p], name)[q - 1] for name in vectors},
        carried={"needs": lambda f, header: header[-1]},
        given={"number": lambda f, m: m[1], "receiver": lambda f, m: min(f.dests[m]), "honest": lambda f, p: True},
        actions={
            action.name: ((Process, Message), lambda s, _, M, steps, place=place: actions(s, steps, M)[place])
            for place, action in enumerate(actions(state, ALL_STEPS))
        },
        actions_of_step=step_actions,
        enabled=lambda run: {"transmission": set()},
    )


MAPPINGS = {
    "hybrid-buffering": (
        build_mapping("hybrid-buffering", permits.S, permits.HYBRID.actions, ("ls", "ld")),
        Bounds(3, 7, dests="unicast", losses=1, duplicates=1),
    ),
    "cykas": (
        build_mapping("cykas", permits.S, permits.CYKAS.actions, ("ld",), "CY-4b"),
        Bounds(3, 8, dests="unicast"),
    ),
    "isolated-buffers": (
        build_mapping("isolated-buffers", isolated_buffers.S, isolated_buffers.actions, ("ld", "lp")),
        Bounds(3, 9, dests="unicast", channel="fifo"),
    ),
}


@pytest.mark.parametrize("runs", [2, pytest.param(scale_budget(15), marks=pytest.mark.fuzz, id="long")])
@pytest.mark.parametrize("name", MAPPINGS)
def test_the_system_conforms_to_the_model_on_random_runs(name, runs):
    difference, compared = first_difference(*MAPPINGS[name], runs)
    assert difference is None and compared >= 15 * runs


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "label"),
    [
        (name, label)
        for name, labels in zip(MAPPINGS, ("h3 h4", "e1 e2", "i2 i5"), strict=True)
        for label in labels.split()
    ],
)
def test_omitting_a_pseudo_code_step_is_detected(name, label):
    difference, _ = first_difference(*MAPPINGS[name], 60, Steps(frozenset({label})))
    assert difference is not None
