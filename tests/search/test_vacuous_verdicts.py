"""Tests of vacuity detection: a property is "incomplete", never "holds", if the runs lack the sends or deliveries that
it is about.

Also tests of the event counts (`result.judged`) and the depth that a result reports. The "states" engine enumerates
global states; the "histories" engine only process states and packets. A scenario, or script, fixes which messages are
sent.
"""

from pathlib import Path

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem, SearchOptions
from precede.checker.core.properties import select_properties
from precede.checker.core.result import EventCounts
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.render.check_report import result_lines
from precede.checker.search.dispatch import model_check

MISTAKEN_MODELS = Path(__file__).parents[1] / "common" / "fixtures" / "mistaken_models"
ENGINES = ("states", "histories")


def check_model(spec, *, properties=(), script=None, **options):
    """The result for 2 sends among 3 processes, or for a scenario."""
    loaded = load_model(spec)
    faults = {name: options.pop(name) for name in ("duplicates", "losses", "crashes") if name in options}
    bounds = Bounds(3, options.pop("sends", 2), dests=loaded.model.load, **faults)
    scenario = None
    if script is not None:
        scenario = parse_scenario(script, "script")
        bounds = scripted_bounds(scenario, bounds)
    chosen = select_properties(properties, loaded.model, spec, faulty=any(bounds.faults))
    return model_check(
        Problem(
            ModelCalls(loaded, bounds),
            bounds,
            chosen,
            scenario=scenario,
            limits=options.pop("limits", None),
            search=SearchOptions(**options),
        )
    )


def verdicts(result):
    return {p.name: p.verdict for p in result.properties}


@pytest.mark.parametrize("engine", ENGINES)
def test_causal_order_is_incomplete_if_nothing_is_delivered(engine):
    result = check_model(f"{MISTAKEN_MODELS}/deaf.py:Deaf", engine=engine)
    assert (result.verdict, result.exit_code) == ("incomplete", 3)
    assert verdicts(result) == {"CausalOrder": "incomplete", "Integrity": "incomplete"}
    assert result.judged.sends and not result.judged.deliveries
    assert "no message was ever delivered: Deaf.receive has no `return`" in str(result_lines(result, "")[1])


@pytest.mark.parametrize("engine", ENGINES)
def test_a_model_that_delivers_nothing_violates_delivery(engine):
    result = check_model(f"{MISTAKEN_MODELS}/deaf.py:Deaf", properties=("Delivery", "NoNeedlessDelay"), engine=engine)
    assert verdicts(result)["NoNeedlessDelay"] == "violated"


@pytest.mark.parametrize("name", ["Mute", "ForgotReturn"])
def test_every_property_is_incomplete_if_nothing_is_sent(name):
    result = check_model(f"{MISTAKEN_MODELS}/deaf.py:{name}")
    assert set(verdicts(result).values()) == {"incomplete"} and result.exit_code == 3
    assert result.judged == EventCounts(0, 0, 0)
    assert all(f"{name}.send has no `return` that gives a step" in p.note for p in result.properties)


@pytest.mark.every_change
def test_state_and_packet_properties_need_no_deliveries():
    own = tuple(f"{MISTAKEN_MODELS}/deaf.py:{name}" for name in ("knows_itself", "is_empty"))
    assert set(verdicts(check_model(f"{MISTAKEN_MODELS}/deaf.py:Deaf", properties=own)).values()) == {"holds"}
    assert set(verdicts(check_model(f"{MISTAKEN_MODELS}/deaf.py:Mute", properties=own)).values()) == {"incomplete"}


@pytest.mark.parametrize("model", ["ks", "jang", "oracle"])
def test_both_engines_count_the_same_sends_and_deliveries(model):
    by_states, by_histories = (check_model(model, engine=engine) for engine in ENGINES)
    # 9 first sends, 27 second ones of the same process, 36 of one that delivered the first; 4 copies of 3 messages
    assert by_states.judged == by_histories.judged == EventCounts(sends=72, deliveries=96, steps=216)


def test_faults_add_integrity_to_the_default_properties():
    assert verdicts(check_model("ks"))  == {
        "CausalOrder": "holds", "Delivery": "holds", "NoNeedlessDelay": "holds", "Minimality": "holds",
    }  # fmt: skip
    doubled = check_model("ks", duplicates=1)
    assert verdicts(doubled)["Integrity"] == "violated" and doubled.exit_code == 12


@pytest.mark.every_change
@pytest.mark.parametrize("name", ["Hold", "Restless"])
def test_a_state_is_not_stuck_while_the_script_has_a_send_to_come(name):
    """The models hold a message until one from process 2 arrives. Delivery fails only if that one may arrive first."""
    script = "processes 3\nm1: 1 -> 3\nm2: 2 -> 3\n"
    in_order = check_model(f"{MISTAKEN_MODELS}/hold.py:{name}", script=script + "arrive at 3: m1, m2\n")
    assert verdicts(in_order)["Delivery"] == "holds"
    overtaken = check_model(f"{MISTAKEN_MODELS}/hold.py:{name}", script=script)  # m2 arrives first, so nothing frees m1
    (delivery,) = (p for p in overtaken.properties if p.name == "Delivery")
    assert delivery.verdict == "violated" and delivery.trace_length >= 4


def test_without_a_scenario_optional_sends_do_not_prevent_a_deadlock():
    (delivery,) = check_model(f"{MISTAKEN_MODELS}/hold.py:Hold", properties=("Delivery",)).properties
    assert (delivery.verdict, delivery.trace_length) == ("violated", 2)


@pytest.mark.parametrize("options", [{}, {"order": "dfs"}, {"keep": "fingerprints"}, {"order": "random", "seed": 1}])
def test_the_depth_is_that_of_the_farthest_state_found(options):
    result = check_model("null", properties=("CausalOrder",), engine="states", **options)
    (order,) = result.properties
    assert not result.complete and result.depth >= order.trace_length


def test_a_search_stopped_by_a_limit_reports_the_depth_it_reached():
    found = check_model("ks", engine="states", limits=Limits(states=2))
    assert (found.distinct_states, found.depth) == (10, 1)
