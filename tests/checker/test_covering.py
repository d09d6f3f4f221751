"""Tests of vacuity detection: a property is "incomplete", never "holds", if the runs lack the sends or deliveries that
it is about. Also tests of the event counts and the depth that a result reports."""

from pathlib import Path

import pytest

from precede.checker.bounds import Bounds
from precede.checker.calls import ModelCalls
from precede.checker.engine import Limits
from precede.checker.exploration import examine
from precede.checker.loading import load_model
from precede.checker.properties import select_properties
from precede.checker.question import Question, Search
from precede.checker.report import result_lines
from precede.checker.result import Judged
from precede.checker.scenario import parse_scenario, scripted_bounds

HERE = Path(__file__).parents[1] / "common" / "mistaken_models"
ENGINES = ("states", "histories")


def explored(spec, *, properties=(), script=None, **options):
    """The result for 2 sends among 3 processes, or for a scenario."""
    loaded = load_model(spec)
    faults = {name: options.pop(name) for name in ("duplicates", "losses", "crashes") if name in options}
    bounds = Bounds(3, options.pop("sends", 2), dests=loaded.model.load, **faults)
    scenario = None
    if script is not None:
        scenario = parse_scenario(script, "script")
        bounds = scripted_bounds(scenario, bounds)
    chosen = select_properties(properties, loaded.model, spec, faulty=any(bounds.faults))
    return examine(
        Question(
            ModelCalls(loaded, bounds),
            bounds,
            chosen,
            scenario=scenario,
            limits=options.pop("limits", None),
            search=Search(**options),
        )
    )


def verdicts(result):
    return {p.name: p.verdict for p in result.properties}


@pytest.mark.parametrize("engine", ENGINES)
def test_a_model_that_delivers_nothing_is_not_in_causal_order(engine):
    result = explored(f"{HERE}/deaf.py:Deaf", engine=engine)
    assert (result.verdict, result.exit_code) == ("incomplete", 3)
    assert verdicts(result) == {"CausalOrder": "incomplete", "Integrity": "incomplete"}
    assert result.judged.sends and not result.judged.deliveries
    assert "no message was ever delivered: Deaf.receive has no `return`" in str(result_lines(result, "")[1])


@pytest.mark.parametrize("engine", ENGINES)
def test_a_model_that_delivers_nothing_violates_delivery(engine):
    result = explored(f"{HERE}/deaf.py:Deaf", properties=("Delivery", "NoNeedlessDelay"), engine=engine)
    assert verdicts(result)["NoNeedlessDelay"] == "violated"


@pytest.mark.parametrize("name", ["Mute", "ForgotReturn"])
def test_where_nothing_is_sent_nothing_is_judged(name):
    result = explored(f"{HERE}/deaf.py:{name}")
    assert set(verdicts(result).values()) == {"incomplete"} and result.exit_code == 3
    assert result.judged == Judged(0, 0, 0)
    assert all(f"{name}.send has no `return` that gives a step" in p.note for p in result.properties)


def test_states_and_packets_are_judged_without_deliveries():
    own = tuple(f"{HERE}/deaf.py:{name}" for name in ("knows_itself", "is_empty"))
    assert set(verdicts(explored(f"{HERE}/deaf.py:Deaf", properties=own)).values()) == {"holds"}
    assert set(verdicts(explored(f"{HERE}/deaf.py:Mute", properties=own)).values()) == {"incomplete"}


@pytest.mark.parametrize("model", ["ks", "jang", "oracle"])
def test_both_engines_count_the_same_sends_and_deliveries(model):
    by_states, by_histories = (explored(model, engine=engine) for engine in ENGINES)
    # 9 first sends, 27 second ones of the same process, 36 of one that delivered the first; 4 copies of 3 messages
    assert by_states.judged == by_histories.judged == Judged(sends=72, deliveries=96, steps=216)


def test_faults_put_integrity_at_risk():
    assert verdicts(explored("ks"))  == {
        "CausalOrder": "holds", "Delivery": "holds", "NoNeedlessDelay": "holds", "Minimality": "holds",
    }  # fmt: skip
    doubled = explored("ks", duplicates=1)
    assert verdicts(doubled)["Integrity"] == "violated" and doubled.exit_code == 12


@pytest.mark.parametrize("name", ["Hold", "Restless"])
def test_a_state_is_not_stuck_while_the_script_has_a_send_to_come(name):
    script = "processes 3\nm1: 1 -> 3\nm2: 2 -> 3\n"
    in_order = explored(f"{HERE}/hold.py:{name}", script=script + "arrive at 3: m1, m2\n")
    assert verdicts(in_order)["Delivery"] == "holds"
    overtaken = explored(f"{HERE}/hold.py:{name}", script=script)  # m2 arrives first, so nothing frees m1
    (delivery,) = (p for p in overtaken.properties if p.name == "Delivery")
    assert delivery.verdict == "violated" and delivery.trace_length >= 4


def test_a_send_that_no_script_asks_for_frees_nothing():
    (delivery,) = explored(f"{HERE}/hold.py:Hold", properties=("Delivery",)).properties
    assert (delivery.verdict, delivery.trace_length) == ("violated", 2)


@pytest.mark.parametrize("options", [{}, {"order": "dfs"}, {"keep": "fingerprints"}, {"order": "random", "seed": 1}])
def test_the_depth_is_that_of_the_farthest_state_found(options):
    result = explored("null", properties=("CausalOrder",), engine="states", **options)
    (order,) = result.properties
    assert not result.complete and result.depth >= order.trace_length


def test_the_depth_of_a_search_that_a_limit_ends():
    found = explored("ks", engine="states", limits=Limits(states=2))
    assert (found.distinct_states, found.depth) == (10, 1)
