"""Tests of causal order defined over arrivals instead of deliveries (reading X-1a). The reference explorer shows that
none of the tested algorithms guarantees it.

Its claim, C-X-1a, is that a message is delivered after all messages that precede it when an arrival already counts as a
receipt. The wrapper `Arrivals` buffers packets and records that relation.
"""

from typing import Any

import pytest

from precede.models import Message, Model
from precede.models.arrivals import Arrivals
from precede.models.buffered import buffered
from precede.models.jang import Jang
from precede.models.ks import KS
from precede.models.oracle import Oracle
from precede.models.rst import RST
from precede.models.ses import SES
from tests.common.oracles.reference_explorer import explored
from tests.common.support.claim_evaluation import false_claims


@pytest.mark.sample(4)
@pytest.mark.slow(
    "{'sends': 2}-KS",
    "{'sends': 2}-Jang",
    "{'sends': 2}-SES",
    "{'sends': 2}-Oracle",
    "{'sends': 2, 'channel': 'fifo-arrival'}-KS",
    "{'sends': 2, 'channel': 'fifo-arrival'}-SES",
    "{'sends': 2, 'channel': 'fifo-arrival'}-Oracle",
)
@pytest.mark.parametrize(
    "inner",
    [KS(), Jang(), pytest.param(RST(), marks=pytest.mark.slow), SES(), Oracle()],
    ids=lambda inner: type(inner).__name__,
)
@pytest.mark.parametrize("bounds", [{"sends": 2}, {"sends": 2, "channel": "fifo-arrival"}], ids=str)
def test_no_algorithm_orders_by_arrivals(inner: Model, bounds: dict[str, Any]) -> None:
    """P1 sends 1.1 to P2 and P3. It arrives at P2, which sends 2.1 to P3 before delivering it. P3 delivers 2.1
    first."""
    model = Arrivals(inner)
    found = explored(model, processes=3, **bounds)
    assert found.violated == {}
    assert false_claims(model, found, "C-X-1a") == {"C-X-1a": 5}


@pytest.mark.slow
def test_blocking_while_a_packet_waits_does_not_order_by_arrivals() -> None:
    """Under X-6c a process may not send while its oldest packet is blocked. It can still send before it delivers a
    packet that is not blocked."""
    model = Arrivals(KS(), wait="c")
    found = explored(model, processes=3, sends=2)
    assert false_claims(model, found, "C-X-1a") == {"C-X-1a": 5}


@pytest.mark.slow
def test_recording_arrivals_does_not_change_the_models_states() -> None:
    plain, recorded = (explored(model, processes=3, sends=2) for model in (buffered(KS()), Arrivals(KS())))
    assert {state_and_buffer(local.state) for state in plain.states for local in state.locals} == {
        state_and_buffer(local.state.plain)  # type: ignore[attr-defined]
        for state in recorded.states
        for local in state.locals
    }


def state_and_buffer(state: Any) -> tuple[Any, tuple[Message, ...]]:
    """The inner state, and the messages in the buffer."""
    return state.process, tuple(packet.message for packet in state.buffer)
