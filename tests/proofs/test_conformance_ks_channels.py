"""Conformance test: the Z3 systems for KS with sequence numbers and with delta-encoded logs match their models.

The Z3 system follows random runs in lockstep and must agree on guards and channel state. Omitting a pseudo-code step
from it must be detected.

KS is Kshemkalyani and Singhal's algorithm, whose packets carry a log, O_M. With delta encoding, a packet carries only
the differences from the previous log on its channel; the sender keeps that log in `told`, and the receiver in `heard`.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.models.ks import KS
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.symbols import Message, Process
from precede.proofs.papers.ks import ks_differences, ks_sequence
from tests.common.oracles.run_conformance import RunMapping, first_difference

PROCESS_AND_MESSAGE = (Process, Message)


def sequence_actions(f, taken):
    """Yield the actions of a step. A copy arrives, and is delivered then or later."""
    p = taken.event.process
    if isinstance(taken.event, SendEvent):
        yield "send", (p, taken.message[:2])
    elif isinstance(taken.event, ReceiveEvent):
        yield "arrive", (p, taken.message[:2])
    for message in taken.delivered:
        yield "receive", (p, message[:2])


def enabled_arrivals(run):
    """Return the (process, message id) pairs with which a copy can arrive now."""
    return {"arrive": {(t.packet.to, t.message) for t in run.in_transit.values() if run.receivable(t)}}


def channel(f, a, d):
    """Return the ids of the messages from a to d, in the order of sending."""
    return sorted(m for m in f.dests if m[0] == a and d in f.dests[m])


def index_in_channel(f, m, d):
    """Return the position of m among its sender's messages to d, counted from 1."""
    return channel(f, m[0], d).index(m) + 1


def has_arrived(f, d, m):
    """Return whether m waits in the buffer of process d or is delivered there."""
    waiting = {copy.packet.message[:2] for copy in f.run.states[d].buffer}
    return m in waiting or (m, d) in f.run.pasts[d].delivered


SEQUENCE = RunMapping(
    "ks-sequence",
    ks_sequence.S,
    observed={"last": lambda f, d, a: f.run.states[d].last[a - 1], "arrived": has_arrived},
    actions={
        "send": (PROCESS_AND_MESSAGE, ks_sequence.send),
        "arrive": (PROCESS_AND_MESSAGE, ks_sequence.arrive),
        "receive": (PROCESS_AND_MESSAGE, ks_sequence.receive),
    },
    actions_of_step=sequence_actions,
    enabled=enabled_arrivals,
    given={"index": index_in_channel},
)


def difference_actions(f, taken):
    """Yield the actions of a step, recording for each copy the log O_M that plain KS would send."""
    if isinstance(taken.event, SendEvent):
        _, copies = KS().sent(f.before[taken.event.process].ks, taken.message)
        for copy in copies:
            O_M = dict(copy.control)
            f.tables.setdefault("O_M", {})[taken.message[:2], copy.to] = O_M
    yield from ((name, args) for name, args in sequence_actions(f, taken) if name != "receive")


def O_M(f, x, e):
    """Return the full log that plain KS would send to process e with message x."""
    return f.tables.get("O_M", {}).get((x, e), {})


def channel_log_relations(field):
    """Return the relations for the entries and destinations of the log last sent to, or received from, a peer."""
    at = lambda f, p, e: dict(getattr(f.run.states[p], field)[e - 1])  # noqa: E731
    return {field: lambda f, p, e, m: m in at(f, p, e), f"{field}_D": lambda f, p, e, m, d: d in at(f, p, e)[m]}


CHANNEL_LOGS = {**channel_log_relations("told"), **channel_log_relations("heard")}
DIFFERENCES = RunMapping(
    "ks-differences",
    ks_differences.S,
    observed=CHANNEL_LOGS,
    carried={
        "new": lambda f, difference, m: m in dict(difference.entries),
        "removed": lambda f, difference, m: m in difference.removed,
    },
    per_copy=("new", "removed"),
    where={f"{field}_D": lambda f, p, e, m, d, has=CHANNEL_LOGS[field]: has(f, p, e, m) for field in ("told", "heard")},
    actions={
        "send": (PROCESS_AND_MESSAGE, ks_differences.send),
        "arrive": (PROCESS_AND_MESSAGE, ks_differences.arrive),
    },
    actions_of_step=difference_actions,
    enabled=enabled_arrivals,
    given={
        "index": index_in_channel,
        "O": lambda f, x, e, m: m in O_M(f, x, e),
        "OD": lambda f, x, e, m, d: d in O_M(f, x, e).get(m, ()),
    },
)


MAPPINGS = {
    "sequence": (SEQUENCE, Bounds(processes=3, sends=5), ks_sequence.LABELS),
    "differences": (DIFFERENCES, Bounds(processes=3, sends=5, channel="fifo"), ks_differences.LABELS),
}
"""For each system: its mapping to the model, the bounds of the random runs, and the labels of the steps to omit."""


@pytest.mark.parametrize("name", MAPPINGS)
def test_the_system_conforms_to_the_model_on_random_runs(name):
    mapping, bounds, _ = MAPPINGS[name]
    difference, compared = first_difference(mapping, bounds, 15)
    assert difference is None and compared >= 100


@pytest.mark.slow("differences-changed")
@pytest.mark.parametrize(
    ("name", "label"), [(name, label) for name, (*_, labels) in MAPPINGS.items() for label in labels]
)
def test_omitting_a_pseudo_code_step_is_detected(name, label):
    mapping, bounds, _ = MAPPINGS[name]
    difference, _ = first_difference(mapping, bounds, 40, Steps(frozenset({label})))
    assert difference is not None
