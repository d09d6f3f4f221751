"""Tests of two fairness assumptions (X-11): every enabled receipt happens eventually, or only every process keeps
receiving. The tests look for starving cycles in the reference explorer's state graph."""

from __future__ import annotations

import pytest

from precede.models import Model
from precede.models.ks import KS
from precede.models.psync_requests import PsyncRequests
from precede.models.sa import SA
from precede.models.serialised_broadcast import SerialisedBroadcast
from reference_explorer import explored
from starvation import starving_states, starving_states_by_process


@pytest.mark.sweep
def test_with_a_circulating_token_fairness_per_process_allows_starvation() -> None:
    """X-11b: fairness by process is not enough; X-11a, fairness of every receipt, is."""
    found = explored(SerialisedBroadcast(), processes=3, sends=2)
    assert len(found.states) == 1332
    assert starving_states(found) == set()
    assert len(starving_states_by_process(found)) == 1161


@pytest.mark.parametrize(
    "model",
    [pytest.param(KS(), marks=pytest.mark.sweep), SA(K=2), PsyncRequests()],
    ids=lambda model: type(model).__name__,
)
def test_where_every_run_ends_any_fairness_is_enough(model: Model) -> None:
    found = explored(model, processes=3, sends=2)
    assert starving_states(found) == starving_states_by_process(found) == set()
