"""Tests of which engine `--engine auto` selects for FIFO channels, faults, scenarios and relayed packets.

The "states" engine enumerates global states. The "histories" engine computes only the reachable process states and
packets. A scenario is a script that fixes which messages are sent.
"""

import signal
from dataclasses import replace
from pathlib import Path

import pytest

from precede.checker.core.limits import Limits
from precede.checker.core.problem import STATE_SEARCH, SearchOptions
from precede.checker.core.problem_options import build_problem
from precede.checker.search import dispatch
from precede.checker.search.dispatch import model_check
from precede.checker.search.histories import applicability
from precede.checker.search.histories.transmission_closure import TransmissionClosure
from precede.checker.support.errors import UsageError

SPEED = Path(__file__).parents[2] / "cases" / "speed"
SCRIPT = "processes 3\nm1: 1 -> 3\nm2: 1 -> 2\nm3: 2 -> 3 after m2\nm4: 3 -> 1\nm5: 2 -> 1\n"


def verdicts(result):
    return [(item.name, item.verdict, item.trace_length) for item in result.properties]


@pytest.fixture
def early(monkeypatch):
    """Lower the thresholds so that small problems count as large."""
    monkeypatch.setattr(dispatch, "SMALL_PROBLEM_STATES", 1500)
    monkeypatch.setattr(dispatch, "SHORT_SEARCH_STATES", 1000)


def test_a_small_problem_goes_to_the_state_engine():
    result = model_check(build_problem("rst", 3, 3, channel="fifo"))
    assert (result.engine, result.distinct_states) == ("states", 8757)


@pytest.mark.parametrize(
    ("model", "options", "engine"),
    [
        ("rst", {"channel": "fifo"}, "histories"),
        ("rst", {"losses": 1, "dests": "unicast"}, "histories"),
        ("bss", {"duplicates": 1}, "histories"),
        ("bss", {"duplicates": 1, "channel": "fifo-delivery"}, "states"),
        ("bss", {"losses": 1, "channel": "fifo"}, "histories"),
        ("bss", {"crashes": 1, "restarts": 1}, "states"),
        ("rst@any", {"dests": "unicast"}, "states"),
        ("centralised", {}, "states"),
    ],
)
def test_a_large_problem_goes_to_the_engine_with_less_work(early, model, options, engine):
    problem = build_problem(model, 3, 3, **options)
    result, states = model_check(problem), model_check(replace(problem, search=STATE_SEARCH))
    assert (result.engine, result.complete, result.exit_code) == (engine, True, states.exit_code)
    assert verdicts(result) == verdicts(states)


@pytest.mark.parametrize("model", ["centralised", "flooding", "mattern-fuenfrocken"])
def test_auto_never_computes_transmissions_for_a_model_with_relays_or_signals(early, model, monkeypatch):
    monkeypatch.setattr(applicability, "MIN_CHOICES", 1)  # so that the closure for buffers is tried
    monkeypatch.setattr(TransmissionClosure, "run", lambda _: pytest.fail("transmissions were tried"))
    result = model_check(build_problem(model, 3, 3))
    assert (result.engine, result.verdict) == ("states", "holds")


@pytest.mark.slow
def test_a_users_buffer_with_few_states_but_many_calls_goes_to_histories_with_symmetry():
    result = model_check(build_problem(f"{SPEED}/matrix_pair.py:Buffered"))
    assert (result.verdict, result.engine, result.symmetry) == ("holds", "histories", "established")
    # A short search of global states came first, and was abandoned. Its counts are not those of the complete search.
    document = result.as_json()
    assert [document[name] for name in ("complete", "distinct_states", "transitions", "depth")] == [True, *[None] * 3]


@pytest.mark.slow
def test_a_model_with_acknowledgements_is_searched_with_reduction_and_no_trial_of_histories(monkeypatch):
    monkeypatch.setattr(dispatch, "explore_histories", lambda *_, **__: pytest.fail("histories were tried"))
    result = model_check(build_problem(f"{SPEED}/retrying.py"))
    assert (result.verdict, result.reduced, result.distinct_states) == ("holds", True, 213_657)


def test_a_large_problem_with_acknowledgements_leaves_the_full_search_at_its_first_idle_receipt(monkeypatch):
    searches, explore = [], dispatch.explore

    def spy(calls, bounds, properties, **options):
        result = explore(calls, bounds, properties, **options)
        searches.extend([(options["keep"], result.distinct_states)] * (bounds.sends == 3))
        return result

    monkeypatch.setattr(dispatch, "SMALL_PROBLEM_STATES", 1500)
    monkeypatch.setattr(dispatch, "explore", spy)
    assert model_check(build_problem(f"{SPEED}/retrying.py", 3, 3)).verdict == "holds"
    (first, discarded), last = searches
    assert (first, last) == ("probe", ("reduced", 10_137)) and discarded < 2_000


@pytest.mark.parametrize("model", ["deep.py:Right", "sequencer.py"])
def test_trying_the_closure_for_buffers_changes_no_verdict(model, monkeypatch):
    monkeypatch.setattr(dispatch, "MANY_CALLS", 1)
    monkeypatch.setattr(dispatch, "SHORTEST_SEARCH_STATES", 50)
    problem = build_problem(f"{SPEED}/{model}", 2, 3)
    assert verdicts(model_check(problem)) == verdicts(model_check(replace(problem, search=STATE_SEARCH)))


def test_ctrl_c_during_the_choice_ends_the_whole_check():
    pressed = []

    def press_once(progress):
        if not pressed:
            pressed.append(signal.raise_signal(signal.SIGINT))

    result = model_check(build_problem("rst", 3, 5, channel="fifo"), press_once)
    assert (result.verdict, result.stopped, result.bounds.sends) == ("incomplete", "interrupted", 5)


def test_time_spent_by_earlier_searches_counts_against_the_limit():
    result = model_check(replace(build_problem("rst", channel="fifo"), limits=Limits(seconds=600, spent=600)))
    assert (result.verdict, result.stopped) == ("incomplete", "the time limit of 600 s was reached")


@pytest.mark.parametrize(("model", "verdict"), [("rst", "holds"), ("null", "violated")])
def test_a_scenario_has_the_same_local_states_and_verdicts_by_histories(model, verdict, tmp_path):
    (tmp_path / "script").write_text(SCRIPT)
    problem = build_problem(model, scenario=tmp_path / "script", properties=["CausalOrder", "Delivery"])
    histories, states = (
        model_check(replace(problem, search=SearchOptions(engine))) for engine in ("histories", "states")
    )
    assert verdicts(histories) == verdicts(states)
    assert (histories.verdict, histories.local_states) == (verdict, states.local_states)


@pytest.mark.every_change
def test_a_scripted_order_of_arrival_needs_global_states(tmp_path):
    (tmp_path / "script").write_text(SCRIPT + "arrive at 3: m3, m1\n")
    with pytest.raises(UsageError, match="scripted order of arrival"):
        model_check(replace(build_problem("rst", scenario=tmp_path / "script"), search=SearchOptions("histories")))
