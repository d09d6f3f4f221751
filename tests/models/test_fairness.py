"""Tests of two fairness assumptions (X-11): every enabled receipt happens eventually, or only every process keeps
receiving. The tests look for starving cycles in the reference explorer's state graph.

A state is starving if a fair run can cycle through it for ever without delivering some message.
"""

import pytest

from precede.models import Model
from precede.models.ks import KS
from precede.models.psync_requests import PsyncRequests
from precede.models.sa import SA
from precede.models.serialised_broadcast import SerialisedBroadcast
from tests.common.fixtures.starvation import starving_states, starving_states_by_process
from tests.common.oracles.reference_explorer import explored


@pytest.mark.slow
def test_with_a_circulating_token_fairness_per_process_allows_starvation() -> None:
    """While the token circulates, a process can keep receiving it and never receive a message. Fairness for each
    process (X-11b) allows that; fairness for each receipt (X-11a) does not."""
    found = explored(SerialisedBroadcast(), processes=3, sends=2)
    assert len(found.states) == 1332
    assert starving_states(found) == set()
    assert len(starving_states_by_process(found)) == 1161


@pytest.mark.parametrize(
    "model",
    [pytest.param(KS(), marks=pytest.mark.slow), SA(K=2), PsyncRequests()],
    ids=lambda model: type(model).__name__,
)
def test_where_every_run_ends_any_fairness_is_enough(model: Model) -> None:
    found = explored(model, processes=3, sends=2)
    assert starving_states(found) == starving_states_by_process(found) == set()
