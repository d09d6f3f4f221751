"""Tests of which engine `--engine auto` selects for FIFO channels, faults, scenarios and relayed packets."""

from __future__ import annotations

import signal
from dataclasses import replace

import pytest

from precede.checker import exploration
from precede.checker.engine import Limits
from precede.checker.errors import UsageError
from precede.checker.exploration import examine
from precede.checker.question import BY_STATES, Search, ask

SCRIPT = "processes 3\nm1: 1 -> 3\nm2: 1 -> 2\nm3: 2 -> 3 after m2\nm4: 3 -> 1\nm5: 2 -> 1\n"


def verdicts(result):
    return [(item.name, item.verdict, item.trace_length) for item in result.properties]


@pytest.fixture
def early(monkeypatch):
    """Lower the thresholds so that small problems count as large."""
    monkeypatch.setattr(exploration, "FEW_STATES", 1500)
    monkeypatch.setattr(exploration, "SHORT_RUNS", 1000)
    monkeypatch.setattr(exploration, "TRIAL_STATES", 200)


def test_a_small_question_keeps_its_count_of_global_states():
    result = examine(ask("rst", 3, 3, channel="fifo"))
    assert (result.engine, result.distinct_states) == ("states", 8757)


@pytest.mark.parametrize(
    ("model", "options", "engine"),
    [
        ("rst", {"channel": "fifo"}, "histories"),
        ("rst", {"losses": 1, "dests": "unicast"}, "histories"),
        ("rst@any", {"dests": "unicast"}, "histories"),
        ("centralised", {}, "states"),
    ],
)
def test_a_large_question_goes_to_the_engine_with_less_work(early, model, options, engine):
    question = ask(model, 3, 3, **options)
    result, states = examine(question), examine(replace(question, search=BY_STATES))
    assert (result.engine, result.complete, result.exit_code) == (engine, True, states.exit_code)
    assert verdicts(result) == verdicts(states)


def test_ctrl_c_during_the_choice_ends_the_whole_check():
    pressed = []

    def press_once(progress):
        if not pressed:
            pressed.append(signal.raise_signal(signal.SIGINT))

    result = examine(ask("rst", 3, 5, channel="fifo"), press_once)
    assert (result.verdict, result.stopped, result.bounds.sends) == ("incomplete", "interrupted", 5)


def test_time_spent_by_earlier_searches_counts_against_the_limit():
    result = examine(replace(ask("rst", channel="fifo"), limits=Limits(seconds=600, spent=600)))
    assert (result.verdict, result.stopped) == ("incomplete", "the time limit of 600 s was reached")


@pytest.mark.parametrize(("model", "verdict"), [("rst", "holds"), ("null", "violated")])
def test_a_scenario_has_the_same_local_states_and_verdicts_by_histories(model, verdict, tmp_path):
    (tmp_path / "script").write_text(SCRIPT)
    question = ask(model, scenario=tmp_path / "script", properties=["CausalOrder", "Delivery"])
    histories, states = (examine(replace(question, search=Search(engine))) for engine in ("histories", "states"))
    assert verdicts(histories) == verdicts(states)
    assert (histories.verdict, histories.local_states) == (verdict, states.local_states)


def test_a_scripted_order_of_arrival_needs_global_states(tmp_path):
    (tmp_path / "script").write_text(SCRIPT + "arrive at 3: m3, m1\n")
    with pytest.raises(UsageError, match="scripted order of arrival"):
        examine(replace(ask("rst", scenario=tmp_path / "script"), search=Search("histories")))
