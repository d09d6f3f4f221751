"""Tests of the manual proofs for Psync and for the special cases of KS (Section 7.1, and claim C-KS-V4).

Each proof must depend on every step that it names, and packets of the Python models must have the stated sizes. The
proofs themselves run in test_claims.py.

KS is Kshemkalyani and Singhal's algorithm. Its special cases need less control information: broadcast, sends serialised
by a token, synchronous sends, and relaying. C-KS-V4 says that on FIFO channels nothing need be sent twice. A label,
such as s1, names a step of the pseudo-code.
"""

import random

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.models import Signal
from precede.proofs.papers.baselines import psync
from precede.proofs.papers.ks import (
    acknowledged,
    centralised,
    hierarchical,
    ks_broadcast,
    ks_differences,
    ks_sequence,
    ks_serialised_broadcast,
    ks_serialised_multicast,
    synchronous,
)
from tests.common.support.broken_conditions import is_omission_refuted

FILES = (
    psync, ks_broadcast, ks_serialised_broadcast, ks_serialised_multicast, synchronous, acknowledged, centralised,
    hierarchical, ks_sequence, ks_differences,
)  # fmt: skip

OMISSIONS = [(claim, label) for file in FILES for claim in file.THEOREMS[1:] for label in claim.steps]
"""Pairs (claim, step) for all but the first claim of each file, which test_mutations.py covers."""


@pytest.mark.slow(
    "C-B-5-s1",
    "C-B-5-s2",
    "C-B-5-d1",
    "C-B-5-d2",
    "C-KS-SC-SYNC-B-s1",
    "C-KS-SC-SYNC-B-s3",
    "C-KS-SC-SYNC-B-d2",
    "C-KS-SC-SYNC-B-a1",
    "C-KS-SC-NONFIFO-RCV(1)",
)
@pytest.mark.parametrize(("claim", "label"), OMISSIONS, ids=lambda one: getattr(one, "id", one))
def test_omitting_a_step_gives_a_counterexample(claim, label):
    assert is_omission_refuted(claim, label)


COSTS = {
    "ks-broadcast": (Bounds(processes=4, sends=5, dests="broadcast"), {4}),
    "serialised-broadcast": (Bounds(processes=4, sends=5, dests="broadcast"), {1}),
    "serialised-multicast": (Bounds(processes=4, sends=5), {4}),
    "synchronous": (Bounds(processes=4, sends=5, dests="unicast", channel="rendezvous"), {0}),
    "mattern-fuenfrocken": (Bounds(processes=4, sends=5, dests="unicast"), {0}),
    "centralised": (Bounds(processes=4, sends=5, channel="fifo"), {0}),
    "psync": (Bounds(processes=3, sends=6, dests="broadcast"), {0, 1, 2, 3}),
}
"""For each model: the bounds, and the set of sizes that its packets' control information has in random runs. Psync has
at most one unit per process."""


@pytest.mark.slow(
    "ks-broadcast", "serialised-broadcast", "serialised-multicast", "mattern-fuenfrocken", "centralised", "psync"
)
@pytest.mark.parametrize("name", COSTS)
def test_packets_have_the_stated_sizes(name):
    bounds, units = COSTS[name]
    model, chance, found = load_model(name), random.Random(0), set()
    for _ in range(40):
        run = Run(ModelCalls(model, bounds), bounds)
        for _ in range(30):
            if events := run.enabled():
                sent = run.apply(chance.choice(events)).transmitted
                found |= {model.model.control_units(t.packet) for t in sent if not isinstance(t.packet, Signal)}
    assert found == units
