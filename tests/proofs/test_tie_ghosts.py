"""Tests that the conformance tests detect a missing update of any ghost variable (proof-only state) or causal past."""

from __future__ import annotations

import pytest
from test_tie_bss import TIE as BSS
from test_tie_bss_groups import TIE as BSS_GROUPS
from test_tie_gk import TIE as GK
from test_tie_jang import TIE as JANG
from test_tie_kimkim import TIE as KIMKIM
from test_tie_ks import TIE as KS
from test_tie_ks_hardware import TIE as KS_HARDWARE
from test_tie_prs import TIE as PRS
from test_tie_rst import TIE as RST
from test_tie_ses import TIE as SES

from precede.checker.bounds import Bounds
from step_comparison import first_difference, forgetful, start, updates, walks

TIES = {tie.model: tie for tie in (KS, KS_HARDWARE, JANG, RST, PRS, SES, BSS, BSS_GROUPS, KIMKIM, GK)}
BOUNDS = {"gk": Bounds(processes=3, sends=5, channel="fifo")} | dict.fromkeys(
    ("bss", "kimkim"), Bounds(processes=3, sends=5, dests="broadcast")
)
"""The bounds of the models that need special ones."""


@pytest.mark.parametrize(
    ("model", "action", "ghost"), [(model, *update) for model, tie in TIES.items() for update in updates(tie)]
)
def test_a_ghost_that_an_action_leaves_as_it_was_makes_a_difference(model, action, ghost):
    moves = walks(start(model, BOUNDS.get(model, Bounds(processes=3, sends=5))), 25)
    assert first_difference(forgetful(TIES[model], action, ghost), moves)[0] == ghost
