"""Conformance test: the Z3 transition system in the manual proof of Psync matches the Python model.

The Z3 system follows random runs in lockstep and must agree on guards, views and packets. Omitting a pseudo-code step
from it must be detected.

A process's view, G, is its graph of known messages. A packet names the leaves of that graph, the messages without a
successor.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.models.psync import view
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.baselines import psync
from tests.common.oracles.run_conformance import RunMapping, first_difference, with_direct_actions


def ids(messages):
    return {m[:2] for m in messages}


def leaves_above(f, i, M):
    """Return, for each message m, the leaf that is m or follows it in process i's view when i sends M."""
    return {(M, m): leaf for (p, m), leaf in f.tables.get("above", {}).items() if p == i}


MAPPING = with_direct_actions(
    RunMapping(
        "psync",
        psync.S,
        observed={
            "G": lambda f, p, m: m in ids(view(f.run.states[p].G)),
            "edge": lambda f, p, n, m: any(n == x[:2] and m in ids(named) for x, named in f.run.states[p].G),
        },
        carried={"names": lambda f, named, m: m in ids(named)},
        fixed={"send": {"above_before": leaves_above}},
    ),
    psync.send,
    psync.receive,
)
BOUNDS = Bounds(processes=3, sends=5, dests="broadcast"), Bounds(processes=4, sends=4, dests="broadcast")


@pytest.mark.fuzz("processes=4, sends=4, dests=broadcast")
@pytest.mark.parametrize("bounds", BOUNDS)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, compared = first_difference(MAPPING, bounds, 15)
    assert difference is None and compared > 150


@pytest.mark.parametrize("label", psync.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    difference, _ = first_difference(MAPPING, BOUNDS[1], 25, Steps(frozenset({label})))
    assert difference is not None
