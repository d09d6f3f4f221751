"""Cross-check of the compiled search engine against an enumeration of `Run` objects, which execute a model in plain
Python.

Both must count the same states and transitions, and the engine's counterexamples must replay ("there" means that the
violation is reproduced). A scenario is a script that fixes which messages are sent.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.semantics import Run
from precede.checker.core.trace import record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.search.explicit.explore import explore
from tests.common.fixtures import toy_models as toys
from tests.common.fixtures.schedules import SCENARIO_FILES, calls_of, count_by_replay, start_scenario


@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
@pytest.mark.parametrize("name", SCENARIO_FILES)
def test_engine_and_runs_agree_on_every_scenario(name, model):
    scenario, bounds, run = start_scenario(name, model)
    result = explore(run.calls, bounds, ("CausalOrder", "Delivery", "NoNeedlessDelay"), scenario=scenario)
    assert (result.distinct_states, result.transitions) == count_by_replay(run)
    assert result.verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(
    "channel",
    [
        "unordered",
        pytest.param("fifo", marks=pytest.mark.slow),
        pytest.param("fifo-delivery", marks=pytest.mark.slow),
    ],
)
def test_engine_and_runs_agree_on_every_channel_type(channel):
    bounds = Bounds(3, 2, channel=channel)
    calls = calls_of("ks", bounds)
    result = explore(calls, bounds, ("CausalOrder",))
    assert (result.distinct_states, result.transitions) == count_by_replay(Run(calls, bounds))


PROTOCOLS = [
    (toys.Ack(), {"losses": 1}),
    (toys.Ack(), {"channel": "fifo", "duplicates": 1}),
    (toys.Buffer(), {"crashes": 1}),
    (toys.TokenRing(), {}),
    (toys.Deaf(), {"sends": 1, "channel": "fifo-delivery"}),
    (toys.Meeting(most=1), {"dests": "multicast"}),
    (toys.Relay(), {"duplicates": 1}),
    (toys.Views(), {"crashes": 1, "restarts": 1, "sends": 1}),
    (toys.Counting(), {"crashes": 1, "restarts": 1}),
    (toys.Choosing(), {}),
]
"""Each case is a toy model and further arguments of `Bounds`."""


@pytest.mark.slow(
    "Ack-dict0",
    "Ack-dict1",
    "Buffer-dict",
    "TokenRing-dict",
    "Relay-dict",
    "Views-dict",
    "Counting-dict",
    "Choosing-dict",
    "Meeting-dict",
)
@pytest.mark.parametrize(("model", "more"), PROTOCOLS, ids=lambda v: type(v).__name__)
def test_engine_and_runs_agree_on_protocols_and_counterexamples_replay(model, more):
    calls = toys.calls_of_toy(model, **{"sends": 2, "dests": "unicast", **more})
    result = explore(calls, calls.bounds, ("CausalOrder", "Delivery", "NoNeedlessDelay", "Integrity"))
    assert result.complete
    assert (result.distinct_states, result.transitions) == count_by_replay(Run(calls, calls.bounds))
    for found in result.properties:
        if found.witness:
            trace = record_trace(
                calls, calls.bounds, found.witness.schedule, property=found.name, witness=found.witness
            )
            again = replay(trace, trace.model)
            assert (again.same, again.violation) == (True, "there"), (found.name, again.explanation)
