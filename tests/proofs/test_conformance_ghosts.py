"""Tests that the conformance tests detect a missing update of any ghost variable (proof-only state) or causal past.

A conformance test compares the Z3 transition system of a proof with the Python model of the same algorithm, step by
step. Each imported mapping links the two for one algorithm. The test removes one ghost update from one Z3 action, and
expects that ghost to be the first difference.
"""

import pytest

from precede.checker.core.bounds import Bounds
from tests.common.oracles.step_conformance import (
    first_difference,
    ghost_updates,
    initial_run,
    random_moves,
    without_ghost_update,
)
from tests.proofs.test_conformance_bss import MAPPING as BSS
from tests.proofs.test_conformance_bss_groups import MAPPING as BSS_GROUPS
from tests.proofs.test_conformance_gk import MAPPING as GK
from tests.proofs.test_conformance_jang import MAPPING as JANG
from tests.proofs.test_conformance_kimkim import MAPPING as KIMKIM
from tests.proofs.test_conformance_ks import MAPPING as KS
from tests.proofs.test_conformance_ks_hardware import MAPPING as KS_HARDWARE
from tests.proofs.test_conformance_prs import MAPPING as PRS
from tests.proofs.test_conformance_rst import MAPPING as RST
from tests.proofs.test_conformance_ses import MAPPING as SES

MAPPINGS = {mapping.model: mapping for mapping in (KS, KS_HARDWARE, JANG, RST, PRS, SES, BSS, BSS_GROUPS, KIMKIM, GK)}
BOUNDS = {"gk": Bounds(processes=3, sends=5, channel="fifo")} | dict.fromkeys(
    ("bss", "kimkim"), Bounds(processes=3, sends=5, dests="broadcast")
)
"""The bounds of the models that need special ones."""


@pytest.mark.slow
@pytest.mark.sample(30)
@pytest.mark.parametrize(
    ("model", "action", "ghost"),
    [(model, *update) for model, mapping in MAPPINGS.items() for update in ghost_updates(mapping)],
)
def test_omitting_a_ghost_update_is_detected(model, action, ghost):
    moves = random_moves(initial_run(model, BOUNDS.get(model, Bounds(processes=3, sends=5))), 25)
    assert first_difference(without_ghost_update(MAPPINGS[model], action, ghost), moves)[0] == ghost
