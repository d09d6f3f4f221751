"""Conformance test: the Z3 systems for centralised and hierarchical relaying match their Python models.

The Z3 system follows random runs in lockstep and must agree on enabled actions and causal pasts. Omitting a pseudo-code
step from it must be detected.

In the centralised model, the coordinator P1 serves (forwards) every message. In the hierarchical model, a message goes
up to the representative of its sender's cluster, across to other representatives, and down to its destinations.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import SendEvent
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.symbols import Message, Process
from precede.proofs.papers.ks import centralised, hierarchical
from tests.common.oracles.run_conformance import RunMapping, first_difference, receivable

PROCESS_AND_MESSAGE = (Process, Message)
REPRESENTATIVE = {1: 1, 2: 1, 3: 3, 4: 3}
"""The representative of each process's cluster."""


def centralised_actions(f, taken):
    """Yield the Z3 actions of one step of the centralised model, as (name, arguments)."""
    p, M = taken.event.process, taken.message[:2]
    if isinstance(taken.event, SendEvent):
        yield ("send_itself" if p == 1 else "send"), (p, M)
    elif p == 1:
        yield "serve", (M,)
    else:
        yield "receive", (p, M)


def centralised_enabled(run):
    """Return the arguments with which the model can now serve or receive a message."""
    copies = receivable(run)
    return {"serve": {(m,) for p, m in copies if p == 1}, "receive": {(p, m) for p, m in copies if p != 1}}


def hop_action(p, m, sender):
    """Return the name of the action by which p gets m from `sender`."""
    if p != REPRESENTATIVE[p]:
        return "receive"
    return "up" if REPRESENTATIVE[sender] == p else "across"


def hierarchical_actions(f, taken):
    """Yield the Z3 actions of one step of the hierarchical model, as (name, arguments)."""
    p, M = taken.event.process, taken.message[:2]
    if isinstance(taken.event, SendEvent):
        yield ("send_itself" if p == REPRESENTATIVE[p] else "send"), (p, M)
    else:
        yield hop_action(p, M, taken.taken.packet.sender), (p, M)


def hierarchical_enabled(run):
    """Return, for each kind of hop, the (process, message) pairs that the model can now receive."""
    found = {"up": set(), "across": set(), "receive": set()}
    for t in run.in_transit.values():
        if run.receivable(t):
            found[hop_action(t.packet.to, t.message, t.packet.sender)].add((t.packet.to, t.message))
    return found


def zone_past_of(f, r, M):
    """Return, for each message m, whether it precedes M in the run among the representatives, when r forwards M."""
    return {(m, M): known for (p, m), known in f.tables.get("zone_past", {}).items() if p == r}


MAPPINGS = {
    "centralised": (
        RunMapping(
            "centralised",
            centralised.S,
            actions={
                "send": (PROCESS_AND_MESSAGE, centralised.send),
                "send_itself": (PROCESS_AND_MESSAGE, centralised.coordinator_send),
                "serve": ((Message,), centralised.serve),
                "receive": (PROCESS_AND_MESSAGE, centralised.receive),
            },
            sends=("send", "send_itself"),
            actions_of_step=centralised_actions,
            enabled=centralised_enabled,
            constants={"coordinator": 1},
        ),
        Bounds(processes=3, sends=5, channel="fifo"),
        centralised.LABELS,
    ),
    "hierarchical": (
        RunMapping(
            "hierarchical",
            hierarchical.S,
            actions={
                "send": (PROCESS_AND_MESSAGE, hierarchical.send),
                "send_itself": (PROCESS_AND_MESSAGE, hierarchical.representative_send),
                "up": (PROCESS_AND_MESSAGE, hierarchical.pass_up),
                "across": (PROCESS_AND_MESSAGE, hierarchical.pass_across),
                "receive": (PROCESS_AND_MESSAGE, hierarchical.receive),
            },
            sends=("send", "send_itself"),
            actions_of_step=hierarchical_actions,
            enabled=hierarchical_enabled,
            given={
                "rep": lambda f, p: REPRESENTATIVE[p],
                "reaches": lambda f, m, r: r in {REPRESENTATIVE[d] for d in f.dests[m]},
            },
            fixed={"up": {"zone_hb": zone_past_of}, "send_itself": {"zone_hb": zone_past_of}},
        ),
        Bounds(processes=4, sends=4, channel="fifo"),
        hierarchical.LABELS,
    ),
}
"""For each system: its mapping to the model, the bounds of the random runs, and the labels of the steps to omit."""


@pytest.mark.fuzz("hierarchical")
@pytest.mark.parametrize("name", MAPPINGS)
def test_the_system_conforms_to_the_model_on_random_runs(name):
    mapping, bounds, _ = MAPPINGS[name]
    difference, compared = first_difference(mapping, bounds, 15)
    assert difference is None and compared >= 100


@pytest.mark.parametrize(
    ("name", "label"), [(name, label) for name, (*_, labels) in MAPPINGS.items() for label in labels]
)
def test_omitting_a_pseudo_code_step_is_detected(name, label):
    mapping, bounds, _ = MAPPINGS[name]
    difference, _ = first_difference(mapping, bounds, 25, Steps(frozenset({label})))
    assert difference is not None
