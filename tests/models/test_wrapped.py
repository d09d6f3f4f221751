"""Tests of selecting a wrapper by name, as in `ks@oldest`, and of the violations that wrappers cause.

A wrapper changes how a model meets the network: it buffers arrivals (X-3), blocks while a packet waits (X-6), or splits
multicasts into unicasts (X-7). Only a direct model, one without buffers, relays or control messages, can be wrapped. A
model's load is the kind of destination sets that it supports.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.explore import explore
from precede.checker.support.errors import UsageError
from precede.models.wrapped import WRAPPERS

COUNTEREXAMPLE_LENGTHS = {
    "any": {},
    "per-sender": {},
    "blocking": {"Delivery": 4},
    "silent": {"Delivery": 4},
    "unicasts": {"CausalOrder": 4},
    "interleaved": {"CausalOrder": 6},
}
"""For each wrapper, the violated properties and the lengths of their shortest counterexamples."""


@pytest.mark.slow("any", "per-sender", "blocking", "silent", "interleaved")
@pytest.mark.parametrize("how", COUNTEREXAMPLE_LENGTHS)
def test_each_wrapper_violates_the_expected_properties(how: str) -> None:
    loaded = load_model(f"rst@{how}")
    bounds = Bounds(3, 3, None, loaded.model.load, loaded.model.channel)
    result = explore(ModelCalls(loaded, bounds), bounds, ("CausalOrder", "Delivery"))
    assert {p.name: p.trace_length for p in result.properties if p.trace_length} == COUNTEREXAMPLE_LENGTHS[how]


def test_a_wrapped_model_keeps_load_claims_channel_and_readings() -> None:
    loaded, plain = load_model("ks@oldest", ["KS-2a"]), load_model("ks", ["KS-2a"])
    assert (loaded.model.load, type(loaded.model).claims, loaded.readings) == (
        plain.model.load, type(plain.model).claims, plain.readings,
    )  # fmt: skip
    assert loaded.model.title.startswith(plain.model.title) and "X-3b" in loaded.model.title


@pytest.mark.parametrize("how", WRAPPERS)
def test_only_direct_models_can_be_wrapped(how: str) -> None:
    for name in ("gk", "sa"):
        with pytest.raises(UsageError, match="only a direct model"):
            load_model(f"{name}@{how}")


def test_an_unknown_wrapper_is_refused_with_the_valid_names() -> None:
    with pytest.raises(UsageError, match="after ks@ may follow any, oldest"):
        load_model("ks@newest")
