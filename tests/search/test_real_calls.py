"""A call counts only if a run makes it: its exception, its labels, and the faults that combine with it."""

import sys
from pathlib import Path
from typing import Any

import pytest

from precede import check, explore
from precede.checker.cli import run
from precede.checker.core.trace import read_trace
from precede.checker.support.errors import ModelError, PropertyError

CASES = Path(__file__).parents[1] / "cases" / "check"
FIFO, HOOKS, CUT, EDGES = (
    CASES / name for name in ("fifo_assert.py", "hook_name.py", "cut_duplicate.py", "speculative.py")
)
SEARCHES = {
    "states": {"engine": "states"},
    "histories": {"engine": "histories"},
    "dfs": {"search": "dfs"},
    "random": {"search": "random", "walks": 50},
    "directed": {"search": "directed", "runs": 30},
}
EXHAUSTIVE = ("states", "histories", "dfs")
VERDICTS_WITHOUT_VIOLATION = [("states", "holds"), ("directed", "incomplete")]  # random runs prove nothing


def count_labels(result: Any) -> dict[str, int]:
    return {label["label"]: label["fired"] for label in result.as_json()["labels"]}


@pytest.mark.every_change
@pytest.mark.parametrize("search", SEARCHES)
@pytest.mark.parametrize("channel", ["fifo", "fifo-delivery"])
def test_a_packet_behind_the_head_of_its_queue_is_not_offered(search: str, channel: str) -> None:
    options = {"processes": 2, "sends": 3, "channel": channel, **SEARCHES[search]}
    expected = "holds" if search in EXHAUSTIVE else "incomplete"
    for model in ("InOrder", "Differences"):
        assert check(f"{FIFO}:{model}", **options).verdict == expected
    properties = [f"{FIFO}:never_overtaken", "NoNeedlessDelay"]
    result = check(f"{FIFO}:Labelled", property=properties, **options)
    assert result.verdict == expected and (search == "directed" or count_labels(result) == {"r1": 0})


def test_explore_offers_only_the_head_of_a_queue_and_reports_a_failure_with_its_run(tmp_path: Path) -> None:
    options = {"processes": 2, "sends": 2, "property": ["CausalOrder", "NoNeedlessDelay"]}
    assert explore(f"{FIFO}:InOrder", out=tmp_path / "fifo", **options).verdict == "holds"
    for _ in ("first run", "resumed"):
        with pytest.raises(ModelError, match="the channel is FIFO") as raised:
            explore(f"{FIFO}:InOrder", out=tmp_path / "unordered", channel="unordered", **options)
        assert len(raised.value.trace.steps) == 2


@pytest.mark.every_change
@pytest.mark.parametrize("search", SEARCHES)
def test_an_exception_comes_with_the_run_to_it(search: str) -> None:
    options = {"processes": 2, "sends": 2, "channel": "unordered", **SEARCHES[search]}
    with pytest.raises(ModelError, match=r"InOrder\.receive raised AssertionError: the channel is FIFO") as model:
        check(f"{FIFO}:InOrder", **options)
    assert len(model.value.trace.steps) == 2 and "fails in step 3: receive" in model.value.trace.violation.explanation
    with pytest.raises(PropertyError, match="never_overtaken raised AssertionError") as raised:
        check(f"{FIFO}:Labelled", property=f"{FIFO}:never_overtaken", **options)
    assert len(raised.value.trace.steps) == 3


def test_a_global_property_fails_with_the_run_to_its_state() -> None:
    def divides(states: Any) -> bool:
        return 1 / (1 - states[0]["got"]) > 0

    with pytest.raises(PropertyError, match="ZeroDivisionError") as raised:
        check(f"{FIFO}:InOrder", processes=2, sends=2, property=divides)
    assert len(raised.value.trace.steps) == 2


def test_the_command_prints_the_run_and_then_one_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    asked = ["check", f"{FIFO}:InOrder", "--processes", "2", "--sends", "2", "--channel", "unordered"]
    assert run([*asked, "--trace", str(tmp_path / "run.json")]) == 75
    printed = capsys.readouterr()
    assert printed.out.startswith("InOrder.receive raised AssertionError: the channel is FIFO")
    assert "\nthe model fails in step 3: receive " in printed.out and printed.err.count("\n") == 1
    assert len(read_trace(tmp_path / "run.json").steps) == 2
    assert run(["trace", "show", str(tmp_path / "run.json")]) == 0
    for text in (printed.out, capsys.readouterr().out):  # the drawn steps are not at fault
        assert "next, the model fails in step 3" in text and "Next, the model fails in step 3: receive" in text
        assert "NoFailure is violated" not in text


@pytest.mark.every_change
@pytest.mark.slow("directed-incomplete")
@pytest.mark.parametrize(("search", "verdict"), VERDICTS_WITHOUT_VIOLATION)
def test_recover_counts_only_where_the_bound_allows_a_crash_and_a_restart(search: str, verdict: str) -> None:
    options = {"processes": 2, "sends": 1, **SEARCHES[search]}
    for crashes in (1, 2):
        assert check(f"{HOOKS}:OneRestart", crash=crashes, restart=1, **options).verdict == verdict
    if search == "directed":  # few random runs have four faults at one process
        options["runs"] = 100_000
    with pytest.raises(ModelError, match=r"OneRestart\.recover raised") as raised:
        check(f"{HOOKS}:OneRestart", crash=2, restart=2, **options)
    assert ": restart " in raised.value.trace.violation.explanation


@pytest.mark.parametrize(("crashes", "restarts", "fires"), [(1, 1, False), (2, 1, False), (2, 2, True)])
def test_the_labels_of_recover_count_only_before_a_restart(crashes: int, restarts: int, fires: bool) -> None:
    labels = count_labels(check(f"{EDGES}:Twice", processes=2, sends=1, crash=crashes, restart=restarts))
    assert labels["c1"] > 0 and (labels["c2"] > 0) == fires


@pytest.mark.every_change
@pytest.mark.parametrize("engine", ["states", "histories"])
def test_a_send_that_the_scenario_rules_out_is_not_made(engine: str, tmp_path: Path) -> None:
    (scenario := tmp_path / "answer.txt").write_text("processes 3\na: 1 -> 2\nb: 1 -> 3\nc: 2 -> 3 after a\n")
    assert check(f"{EDGES}:Answers", scenario=scenario, engine=engine).verdict == "holds"
    assert count_labels(check(f"{EDGES}:LabelledAnswers", scenario=scenario, engine=engine)) == {"s1": 3, "s2": 0}


@pytest.mark.every_change
def test_a_random_run_makes_no_send_that_the_scenario_rules_out(tmp_path: Path) -> None:
    (scenario := tmp_path / "answer.txt").write_text("processes 3\na: 1 -> 2\nb: 1 -> 3\nc: 2 -> 3 after a\n")
    assert check(f"{EDGES}:Answers", scenario=scenario, **SEARCHES["random"]).verdict == "incomplete"


@pytest.mark.every_change
def test_a_packet_that_its_queue_holds_back_can_still_wait_needlessly() -> None:
    for engine in ("states", "histories"):
        result = check(f"{EDGES}:Announced", processes=2, sends=1, property="NoNeedlessDelay", engine=engine)
        assert result.as_json()["properties"]["NoNeedlessDelay"]["trace_length"] == 1
        assert [label["waited"] for label in result.as_json()["labels"]] == [0]


@pytest.mark.every_change
def test_an_ambiguous_hook_is_a_usage_error_under_its_fault(capsys: pytest.CaptureFixture[str]) -> None:
    faults = ["--sends", "2", "--processes", "2", "--crash", "1", "--restart", "1"]
    assert run(["check", f"{HOOKS}:Durable", *faults]) == 2
    assert "hooks = ('recover',)" in capsys.readouterr().err
    assert run(["check", f"{HOOKS}:Declared", *faults]) == 0


@pytest.mark.parametrize(("search", "verdict"), VERDICTS_WITHOUT_VIOLATION)
@pytest.mark.parametrize("channel", ["fifo", "fifo-delivery"])
def test_a_packet_that_a_crash_cuts_off_has_no_duplicate(search: str, verdict: str, channel: str) -> None:
    faults = {"duplicate": 1, "crash": 1, "partial_sends": True, "channel": channel, **SEARCHES[search]}
    assert check(f"{CUT}:Flush", processes=2, sends=2, property="CausalOrder", **faults).verdict == verdict


def test_a_duplicate_that_has_overtaken_a_waiting_packet_keeps_that_one_from_being_cut_off() -> None:
    """If the second message of a step is delivered, the first one has left too, and so Delivery holds."""
    faults = {"duplicate": 1, "crash": 1, "partial_sends": True}
    assert check(f"{EDGES}:NewestFirst", processes=2, sends=2, property="Delivery", **faults).verdict == "holds"


def test_a_program_gets_no_packet_out_of_order(tmp_path: Path) -> None:
    log = tmp_path / "overtaken"
    result = check(program=[sys.executable, CASES / "fifo_node.py", log], processes=2, sends=3, channel="fifo-delivery")
    assert result.verdict == "holds" and not log.exists()


def test_the_json_counts_the_instances_of_each_property() -> None:
    """One message from 1 to 2 or back: 2 sends, 2 deliveries, 2 packets, 4 steps, and 6 local states."""

    def of_states(state: Any) -> bool:
        return True

    def of_packets(packet: Any) -> bool:
        return True

    def of_steps(event: Any) -> bool:
        return True

    properties = ["CausalOrder", "Delivery", of_states, of_packets, of_steps]
    for engine in ("states", "histories"):
        result = check(f"{FIFO}:InOrder", processes=2, sends=1, property=properties, engine=engine)
        found = result.as_json()["properties"]
        assert [one["evaluated"] for one in found.values()] == [2, 2, 6, 2, 4]
