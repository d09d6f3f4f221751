"""Conformance test: the Z3 transition system in the manual proof of BSS for groups matches the Python model.

Guards, vector clocks, packets and causal pasts must agree on every step of random runs and of all small runs. Omitting
a pseudo-code step from the Z3 system must be detected.

BSS is the algorithm of Birman, Schiper and Stephenson, here with one vector clock for each group: V in a process, and T
on a packet.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.models.bss_groups import groups_of
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.baselines import bss_groups
from tests.common.oracles.past_relations import nth
from tests.common.oracles.step_conformance import (
    SMALL_BOUNDS,
    StepMapping,
    all_moves,
    first_difference,
    initial_run,
    random_moves,
)


def group_relations(history):
    """Return the relations for groups and for the indices of messages within them."""
    sent, sends = history.sent, history.sends

    def group(m):
        return sends[m].message.dests | {m[0]}

    def messages(of, a, g):
        return sorted(m for m in of if m[0] == a and group(m) == g)

    return {
        "member": lambda g, p: p in g,
        "group": group,
        "place": lambda m: messages(sends, m[0], group(m)).index(m) + 1,
        "count_in": lambda a, g: len(messages(sent, a, g)),
        "nth_in": lambda a, g, v: nth(messages(sent, a, g), v),
    }


MAPPING = StepMapping(
    "bss-groups", bss_groups.S, bss_groups.snd, bss_groups.rcv,
    stored={"V": lambda s, g, a: dict(s.V)[g][a - 1]},
    carried={"T": lambda T, g, a: dict(T)[g][a - 1]},
    given=group_relations,
    sorts=lambda history: {"Group": groups_of((), len(history.pasts))},
)  # fmt: skip


@pytest.mark.parametrize(
    "bounds",
    [Bounds(processes=3, sends=5), pytest.param(Bounds(processes=4, sends=4), marks=pytest.mark.fuzz)],
    ids=str,
)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 15))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.slow("d1 (2)")
@pytest.mark.parametrize("label", bss_groups.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=4, sends=6)), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
