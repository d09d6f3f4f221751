"""Conformance test: the Z3 transition system in the manual proof of KS matches the Python model.

Guards, logs, packets and causal pasts must agree on every step of random runs and of all small runs. Omitting a
pseudo-code step from the Z3 system must be detected.

KS is Kshemkalyani and Singhal's algorithm. Its LOG has entries for messages, each with the set D of destinations that
may still lack it. O and OD are the entries and sets on a packet.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.symbols import arbitrary
from precede.proofs.papers.ks import ks
from tests.common.oracles.step_conformance import (
    SMALL_BOUNDS,
    StepMapping,
    all_moves,
    first_difference,
    initial_run,
    random_moves,
)


def has_entry(log, m):
    """Whether the log has an entry for m. The proofs omit the initial entries, which have number 0."""
    return m in dict(log)


def D(log, m, d):
    """Return whether the log's entry for message m lists the destination d."""
    return d in dict(log)[m]


MAPPING = StepMapping(
    "ks", arbitrary(ks.KS), ks.snd, ks.rcv,
    stored={"entry": lambda s, m: has_entry(s.LOG, m), "D": lambda s, m, d: D(s.LOG, m, d)},
    carried={"O": has_entry, "OD": D},
    per_copy=("O", "OD"),
    where={"D": "entry", "OD": "O"},
)  # fmt: skip
BOUNDS = Bounds(processes=3, sends=5), Bounds(processes=4, sends=4), Bounds(processes=2, sends=6)


@pytest.mark.parametrize("bounds", BOUNDS, ids=str)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 15))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.slow("RCV(4) first test")
@pytest.mark.parametrize("label", ks.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=4, sends=6)), 40)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
