"""Conformance test: the Z3 systems for synchronous and for acknowledged unicast match their Python models.

The Z3 system follows random runs in lockstep and must agree on guards, fields and causal pasts. Omitting a pseudo-code
step from it must be detected.

Under KS-27a a send and its delivery are one step (a rendezvous). Under KS-27b the next send waits for an
acknowledgement (stop and wait). In Mattern and Fuenfrocken's protocol, messages queue in OUT at the sender until
acknowledged, and in IN at the receiver until delivered. A signal is an acknowledgement.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import InternalEvent, SendEvent
from precede.models import Signal
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.symbols import Message, Process
from precede.proofs.papers.ks import acknowledged, synchronous
from tests.common.oracles.run_conformance import RunMapping, first_difference, receivable

PROCESS_AND_MESSAGE, TWO_PROCESSES = (Process, Message), (Process, Process)


def transmitted(taken):
    """Return the copies that a step transmits, without the acknowledgements."""
    return [t for t in taken.transmitted if not isinstance(t.packet, Signal)]


def rendezvous_actions(f, taken):
    """Yield the single Z3 action of a rendezvous, as (name, (sender, receiver, message id))."""
    (to,) = taken.message.dests
    yield "meet", (taken.event.process, to, taken.message[:2])


def stop_and_wait_actions(f, taken):
    """Yield the Z3 action of a stop-and-wait step: a send, a delivery, or the receipt of an acknowledgement."""
    p = taken.event.process
    if isinstance(taken.event, SendEvent):
        yield "send", (p, taken.message[:2])
    elif isinstance(taken.taken.packet, Signal):
        yield "hear", (p, taken.taken.packet.sender)
    else:
        yield "receive", (p, taken.message[:2])


def acks_in_transit(run):
    """Return the pairs (p, d) for which an acknowledgement from d to p is in transit."""
    return {(t.packet.to, t.packet.sender) for t in run.in_transit.values() if isinstance(t.packet, Signal)}


def buffered_actions(f, taken):
    """Yield the Z3 actions of a step of Mattern and Fuenfrocken's protocol, ending with its transmissions."""
    p = taken.event.process
    if isinstance(taken.event, InternalEvent):
        yield "take", (p, taken.delivered[0][:2])
    elif isinstance(taken.event, SendEvent):
        yield "send", (p, taken.message[:2])
    elif isinstance(taken.taken.packet, Signal):
        yield "acknowledge", (p, (p, taken.taken.packet.control[1]))
    else:
        yield "arrive", (p, taken.message[:2])
    for transit in transmitted(taken):
        yield "transmit", (p, transit.message)


def buffered_enabled(run):
    """Return, for each action, the arguments with which the model can take it now. The model transmits as soon as it
    may, so no transmission is enabled between its steps."""
    heads = {(p, s.IN[0][:2]) for p, s in run.states.items() if s.IN}
    acks = {(p, (p, t.packet.control[1])) for t in run.in_transit.values()
            if isinstance(t.packet, Signal) for p in [t.packet.to]}  # fmt: skip
    return {"arrive": receivable(run), "acknowledge": acks, "take": heads, "transmit": set()}


def OUT(f, m):
    """Return the ids in the output queue of m's sender."""
    return [message[:2] for message, _ in f.run.states[m[0]].OUT]


def IN(f, m):
    """Return the ids in the input queue of m's destination."""
    (to,) = f.dests[m]
    return [message[:2] for message in f.run.states[to].IN]


def in_same_input_queue(f, m, n):
    """Return whether messages m and n wait in the same input queue."""
    return m in IN(f, m) and n in IN(f, m)


ACTIONS = {
    "send": (PROCESS_AND_MESSAGE, synchronous.send),
    "receive": (PROCESS_AND_MESSAGE, synchronous.receive),
    "hear": (TWO_PROCESSES, synchronous.receive_ack),
}
RENDEZVOUS = Bounds(processes=3, sends=5, dests="unicast", channel="rendezvous")
UNICASTS = Bounds(processes=3, sends=5, dests="unicast")
MAPPINGS = {
    "KS-27a": (
        RunMapping(
            "synchronous",
            synchronous.S,
            actions={"meet": ((Process, Process, Message), synchronous.rendezvous)},
            sends=("meet",),
            actions_of_step=rendezvous_actions,
        ),
        RENDEZVOUS,
        synchronous.LABELS,
    ),
    "KS-27b": (
        RunMapping(
            "synchronous",
            synchronous.S,
            readings=("KS-27b",),
            observed={
                "awaited": lambda f, p, d: d in f.run.states[p].awaited,
                "told": lambda f, p, d: (p, d) in acks_in_transit(f.run),
            },
            actions=ACTIONS,
            actions_of_step=stop_and_wait_actions,
            senders=lambda run: {p for p, s in run.states.items() if not s.awaited},
            enabled=lambda run: {"receive": receivable(run), "hear": acks_in_transit(run)},
        ),
        UNICASTS,
        synchronous.LABELS_B,
    ),
    "acknowledged": (
        RunMapping(
            "mattern-fuenfrocken",
            acknowledged.S,
            observed={
                "transmitted": lambda f, m: m not in OUT(f, m)[1:],
                "arrived": lambda f, m: m in IN(f, m) or (m, *f.dests[m]) in f.run.pasts[min(f.dests[m])].delivered,
                "acknowledged": lambda f, m: m not in OUT(f, m),
                "ahead": lambda f, m, n: IN(f, m).index(m) < IN(f, m).index(n),
            },
            where={"ahead": in_same_input_queue},
            actions={
                "send": (PROCESS_AND_MESSAGE, acknowledged.send),
                "transmit": (PROCESS_AND_MESSAGE, acknowledged.transmit),
                "arrive": (PROCESS_AND_MESSAGE, acknowledged.arrive),
                "acknowledge": (PROCESS_AND_MESSAGE, acknowledged.acknowledge),
                "take": (PROCESS_AND_MESSAGE, acknowledged.take),
            },
            actions_of_step=buffered_actions,
            enabled=buffered_enabled,
        ),
        UNICASTS,
        acknowledged.LABELS,
    ),
}
"""For each system: its mapping to the model, the bounds of the random runs, and the labels of the steps to omit."""


@pytest.mark.slow
@pytest.mark.parametrize("name", MAPPINGS)
def test_the_system_conforms_to_the_model_on_random_runs(name):
    mapping, bounds, _ = MAPPINGS[name]
    difference, compared = first_difference(mapping, bounds, 15)
    assert difference is None and compared >= 75


@pytest.mark.parametrize(
    ("name", "label"), [(name, label) for name, (*_, labels) in MAPPINGS.items() for label in labels]
)
def test_omitting_a_pseudo_code_step_is_detected(name, label):
    mapping, bounds, _ = MAPPINGS[name]
    difference, _ = first_difference(mapping, bounds, 15, Steps(frozenset({label})))
    assert difference is not None
