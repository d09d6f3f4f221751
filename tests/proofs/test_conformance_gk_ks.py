"""Conformance test: the Z3 transition system for semantic order on KS logs matches the Python model `gk-ks`.

Guards, logs, packets and causal pasts must agree on every step of random runs. Omitting a pseudo-code step from the Z3
system must be detected.

The model orders only semantically dependent messages (Gambhire and Kshemkalyani), using the logs of Kshemkalyani and
Singhal (KS). LOG lists the known messages that may be undelivered, and PREV those that a new message must wait for; a
packet carries them as SL and SP. MCV marks the latest event that PREV covers.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.gk import gk_ks
from tests.common.oracles.step_conformance import StepMapping, first_difference, initial_run, random_moves
from tests.common.support.sampling import scale_budget


def log_relations(name, field):
    """Return two relations for the log in `field`: whether it tracks message m, and whether it lists d for m."""
    return {
        name: lambda owner, m: any(s == m[0] and t >= m[1] for (s, t), _ in getattr(owner, field)),
        f"{name}_D": lambda owner, m, d: d in dict(getattr(owner, field)).get(m, ()),
    }


def advances_mcv(sent):
    """Whether the send advances MCV by Definition 5.2, given the dependencies that the checker recorded."""
    MCV = 0
    for number, event in enumerate(sent.past.events, 1):
        MCV = number if event.depends_on > MCV else MCV
    return (sent.depends_on or 0) > MCV


MAPPING = StepMapping(
    "gk-ks", gk_ks.S, gk_ks.send, gk_ks.receive,
    stored=log_relations("PREV", "PREV") | log_relations("LOG", "LOG"),
    carried=log_relations("SP", "PREV") | log_relations("SL", "LOG"),
    given=lambda history: {"moves": lambda x: advances_mcv(history.sends[x])},
    ignored_in_guards=("last_missing",),
)  # fmt: skip
BOUNDS = Bounds(processes=3, sends=6, channel="fifo")


@pytest.mark.parametrize("runs", [6, pytest.param(scale_budget(40), marks=pytest.mark.fuzz, id="long")])
def test_the_system_conforms_to_the_model_on_random_runs(runs):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, BOUNDS), runs))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > runs


@pytest.mark.slow
@pytest.mark.parametrize("label", gk_ks.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    assert (
        first_difference(MAPPING, random_moves(initial_run(MAPPING.model, BOUNDS), 200), Steps(frozenset({label})))[0]
        is not None
    )
