"""Conformance test: the Z3 transition system in the manual proof of KS for broadcasts matches the Python model.

The Z3 system follows random runs in lockstep and must agree on guards, clocks and packets. Omitting a pseudo-code step
from it must be detected.

KS is Kshemkalyani and Singhal's algorithm. For broadcasts its LOG is a vector of the latest known clock of each sender,
O_M is that vector on a packet, and SR holds the last clock delivered from each sender.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.ks import ks_broadcast
from tests.common.oracles.run_conformance import RunMapping, first_difference, with_direct_actions

MAPPING = with_direct_actions(
    RunMapping(
        "ks-broadcast",
        ks_broadcast.S,
        observed={
            "LOG": lambda f, p, a: f.run.states[p].LOG[a - 1],
            "SR": lambda f, p, a: f.run.states[p].SR[a - 1],
        },
        carried={"O": lambda f, O_M, a: O_M[a - 1]},
        given={"number": lambda f, m: m[1]},
    ),
    ks_broadcast.snd,
    ks_broadcast.rcv,
)
BOUNDS = Bounds(processes=3, sends=5, dests="broadcast"), Bounds(processes=4, sends=4, dests="broadcast")


@pytest.mark.slow
@pytest.mark.parametrize("bounds", BOUNDS, ids=str)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, compared = first_difference(MAPPING, bounds, 15)
    assert difference is None and compared > 150


@pytest.mark.parametrize("label", ks_broadcast.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    difference, _ = first_difference(MAPPING, BOUNDS[1], 25, Steps(frozenset({label})))
    assert difference is not None
