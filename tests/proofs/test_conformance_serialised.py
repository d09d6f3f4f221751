"""Conformance test: the Z3 systems for token-serialised broadcast and multicast match their Python models.

The Z3 system follows random runs in lockstep and must agree on guards, fields and the token's position. Omitting a
pseudo-code step from it must be detected.

Only the holder of the token may send. `last` names the latest broadcast, or the latest message to each process, and SR
holds the last number delivered from each sender. A sender's own broadcast waits in `own` until its predecessor is
delivered.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import InternalEvent, SendEvent
from precede.models import Signal
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.symbols import Message, Process
from precede.proofs.papers.ks import ks_serialised_broadcast, ks_serialised_multicast
from tests.common.oracles.run_conformance import RunMapping, first_difference, receivable

PROCESS_AND_MESSAGE, TWO_PROCESSES = (Process, Message), (Process, Process)


def step_actions(f, taken):
    """Yield the Z3 actions of one step of the model, followed by the deliveries of own broadcasts that it unblocks."""
    p, own = taken.event.process, "take_own" in f.mapping.actions
    if isinstance(taken.event, InternalEvent):
        yield "pass_token", (p, taken.transmitted[0].packet.to)
    elif isinstance(taken.event, SendEvent):
        yield "send", (p, taken.message[:2])
    elif isinstance(taken.taken.packet, Signal):
        yield "take_token", (p,)
    else:
        yield "receive", (p, taken.message[:2])
    while own and (deliverable := f.possible("take_own")):
        yield "take_own", min(deliverable, key=lambda args: send_position(f, args[1]))


def token_destinations(run):
    """Return the process to which the token is in transit, as a set of at most one element."""
    return {t.packet.to for t in run.in_transit.values() if isinstance(t.packet, Signal)}


def holders(run, field, without_token):
    """Return the processes that hold the token: those whose `field` differs from the value `without_token`."""
    return {p for p, s in run.states.items() if getattr(s, field) != without_token}


def send_position(f, m):
    """Return the position of a message in the order of all sends, counted from 1."""
    return list(f.dests).index(m) + 1


def waiting(f, p):
    """Return the ids of p's broadcasts whose own copies still wait at p."""
    return {packet.message[:2] for packet in f.run.states[p].own}


def latest_to(f, i, M):
    """Return the latest message to each process at the time when M is sent."""
    return {(M, *at): m for at, m in f.tables.get("latest_to", {}).items()}


def build_mapping(model, system, holds, **more):
    """Return the mapping between the named model and the proof module `system`. `holds(run)` gives the processes that
    hold the token, and `more` has further fields of `RunMapping`."""
    actions = {
        "send": (PROCESS_AND_MESSAGE, system.send),
        "receive": (PROCESS_AND_MESSAGE, system.receive),
        "pass_token": (TWO_PROCESSES, system.pass_token),
        "take_token": ((Process,), system.take_token),
    }
    observed = {
        "holds": lambda f, p: p in holds(f.run),
        "coming": lambda f, p: p in token_destinations(f.run),
        "SR": lambda f, p, a: f.run.states[p].SR[a - 1],
        **more.pop("observed"),
    }
    return RunMapping(
        model,
        system.S,
        observed=observed,
        actions=actions | more.pop("actions", {}),
        actions_of_step=step_actions,
        enabled=lambda run: {"receive": receivable(run), "take_token": {(p,) for p in token_destinations(run)},
                             **({"take_own": set()} if "broadcast" in model else {})},
        senders=holds,
        given={"time": send_position, "number": lambda f, m: m[1]},
        initial_tables={"holds": {(1,): True}},
        **more,
    )  # fmt: skip


def has_turn(run):
    return holders(run, "turn", None)


def has_token(run):
    return holders(run, "holds", False)


BROADCAST = build_mapping(
    "serialised-broadcast",
    ks_serialised_broadcast,
    has_turn,
    actions={"take_own": (PROCESS_AND_MESSAGE, ks_serialised_broadcast.take_own)},
    observed={
        "turn": lambda f, p: f.run.states[p].turn,
        "last": lambda f, p, m: f.run.states[p].last == (m[0], send_position(f, m)),
        "own": lambda f, p, m: m in waiting(f, p),
    },
    where={"turn": lambda f, p: p in has_turn(f.run), "last": lambda f, p, m: p in has_turn(f.run)},
    carried={"names": lambda f, control, m: control.last == (m[0], send_position(f, m))},
)
MULTICAST = build_mapping(
    "serialised-multicast",
    ks_serialised_multicast,
    has_token,
    observed={"last": lambda f, p, d, m: f.run.states[p].last[d - 1] == m},
    where={"last": lambda f, p, d, m: p in has_token(f.run)},
    carried={"names": lambda f, vector, d, m: vector[d - 1] == m},
    fixed={"send": {"latest_to_before": latest_to}},
)
MAPPINGS = {
    "broadcast": (BROADCAST, Bounds(processes=3, sends=4, dests="broadcast"), ks_serialised_broadcast.LABELS),
    "multicast": (MULTICAST, Bounds(processes=3, sends=4), ks_serialised_multicast.LABELS),
}
"""For each system: its mapping to the model, the bounds of the random runs, and the labels of the steps to omit."""


@pytest.mark.fuzz("broadcast")
@pytest.mark.parametrize("name", MAPPINGS)
def test_the_system_conforms_to_the_model_on_random_runs(name):
    mapping, bounds, _ = MAPPINGS[name]
    difference, compared = first_difference(mapping, bounds, 10)
    assert difference is None and compared >= 200


@pytest.mark.parametrize(
    ("name", "label"), [(name, label) for name, (*_, labels) in MAPPINGS.items() for label in labels]
)
def test_omitting_a_pseudo_code_step_is_detected(name, label):
    mapping, bounds, _ = MAPPINGS[name]
    difference, _ = first_difference(mapping, bounds, 25, Steps(frozenset({label})))
    assert difference is not None
