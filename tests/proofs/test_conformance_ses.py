"""Conformance test: the Z3 transition system in the manual proof of SES matches the Python model.

Guards, clocks, (destination, vector) pairs, packets and causal pasts must agree on every step of random runs and of all
small runs. Omitting a pseudo-code step from the Z3 system must be detected.

SES is the algorithm of Schiper, Eggli and Sandoz. T is a process's vector clock, and V holds, for some destinations,
the vector that a message to them must wait for. tm and VM are their values on a packet.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.baselines import ses
from tests.common.oracles.past_relations import numbers
from tests.common.oracles.step_conformance import (
    SMALL_BOUNDS,
    StepMapping,
    all_moves,
    first_difference,
    initial_run,
    random_moves,
)


def has(V, d):
    """Return whether V has a vector for destination d."""
    return any(d == of for of, _ in V)


def component(V, d, a):
    """Return component a of the one vector stored for destination d."""
    (vector,) = [v for of, v in V if of == d]
    return vector[a - 1]


MAPPING = StepMapping(
    "ses", ses.S, ses.snd, ses.rcv,
    stored={
        "T": lambda s, a: s.T[a - 1],
        "has": lambda s, d: has(s.V, d),
        "V": lambda s, d, a: component(s.V, d, a),
    },
    carried={
        "tm": lambda c, a: c.tm[a - 1],
        "has_M": lambda c, d: has(c.V, d),
        "VM": lambda c, d, a: component(c.V, d, a),
    },
    where={"V": "has", "VM": "has_M"},
    given=numbers,
)  # fmt: skip


@pytest.mark.parametrize("bounds", [Bounds(processes=3, sends=5), Bounds(processes=4, sends=4)], ids=str)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 25))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.parametrize("label", ses.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=4, sends=4)), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
