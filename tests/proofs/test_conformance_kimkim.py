"""Conformance test: the Z3 transition system in the manual proof of Kim-Kim matches the Python model.

Guards, counters, direct predecessors, packets and causal pasts must agree on every step of random runs and of all small
runs. Omitting a pseudo-code step from the Z3 system must be detected.

V counts the messages of each sender. DP holds the direct predecessors of the next message, the maximal messages
(leaves) of the causal past; DPM is its value on a packet. `hb` is happens-before.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.baselines import kimkim
from tests.common.oracles.past_relations import NONE, known, leaves, numbers
from tests.common.oracles.step_conformance import StepMapping, all_moves, first_difference, initial_run, random_moves


def top(history, past, m):
    """Return a maximal message of the causal past that is m or follows it."""
    return min((n for n in leaves(past) if n == m or m in known(history.sends[n].past)), default=NONE)


def ghost_relations(history):
    return numbers(history) | {
        "top": lambda p, m: top(history, history.pasts[p], m),
        "top_before": lambda x, m: top(history, history.sends[x].past, m),
        "leaf": lambda p, m: m in leaves(history.pasts[p]),
    }


def is_maximal_above(after, found, p, m):
    """Whether `found` is a maximal message of p's causal past that is m or follows it."""
    return not after["past"](p, m) or (after["leaf"](p, found) and (m == found or after["hb"](m, found)))


MAPPING = StepMapping(
    "kimkim", kimkim.S, kimkim.snd, kimkim.rcv,
    stored={"V": lambda s, a: s.V[a - 1], "DP": lambda s, m: m in s.DP},
    carried={"DPM": lambda DP, m: m in DP},
    given=ghost_relations,
    ghost_validators={"top": is_maximal_above},
)  # fmt: skip
REDUNDANT_STEPS = ("d1 sender",)
"""The test for the sender's previous message is redundant, because DP names that message or one that follows it."""
BOUNDS = Bounds(processes=3, sends=5, dests="broadcast"), Bounds(processes=4, sends=4, dests="broadcast")


@pytest.mark.parametrize("bounds", BOUNDS, ids=str)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 25))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


def test_the_system_conforms_to_the_model_on_all_small_runs():
    moves = all_moves(initial_run(MAPPING.model, Bounds(processes=3, sends=3, dests="broadcast")))
    difference, seen = first_difference(MAPPING, moves)
    assert difference is None and (seen["send"], seen["receive"]) == (99, 396)


@pytest.mark.parametrize("label", [label for label in kimkim.LABELS if label not in REDUNDANT_STEPS])
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, BOUNDS[1]), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
