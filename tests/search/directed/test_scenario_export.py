"""Tests of `precede trace scenario`, which turns a trace into a scenario file.

A scenario fixes which messages are sent, after which deliveries, and in which order they arrive. The recorded run must
follow it, and exploring it must find the trace's violation again. The refutation files are stored counterexamples,
named by claim id. Exit codes 11 to 13 report violations, and 2 a usage error.
"""

from dataclasses import replace
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.result import FaultEvent, ReceiveEvent, Result
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.core.semantics import Run
from precede.checker.core.trace import Trace, read_trace, write_trace
from precede.checker.core.trace.replay import load_trace_model
from precede.checker.search.directed.scenario_export import format_scenario
from precede.checker.search.explicit.explore import explore
from precede.models.catalog import CATALOG
from tests.common.fixtures import toy_models as toys
from tests.common.fixtures.schedules import TRIANGLE, random_trace
from tests.common.fixtures.toy_models import send, trace_of
from tests.common.support.platforms import split_command

REFUTATION_FILES = sorted((Path(__file__).parents[3] / "proofs" / "refutations").glob("*.json"))


def explore_scenario(trace: Trace, text: str) -> Result:
    loaded = load_trace_model(trace)
    scenario = parse_scenario(text, "of-the-trace")
    bounds = scripted_bounds(scenario, trace.bounds)
    assert trace.violation is not None
    properties = select_properties([trace.violation.property], loaded.model, trace.model)
    return explore(ModelCalls(loaded, bounds), bounds, properties, scenario=scenario)


def assert_follows(trace: Trace, model: str | None = None) -> None:
    """Assert that the scenario exported from the trace allows the trace's run."""
    scenario = parse_scenario(format_scenario(trace), "of-the-trace")
    bounds = scripted_bounds(scenario, trace.bounds)
    following = Run(ModelCalls(load_trace_model(trace, model), bounds), bounds, scenario)
    for event in trace.schedule:
        following.apply(event)


@pytest.mark.parametrize("file", REFUTATION_FILES, ids=lambda file: file.stem)
def test_exploring_the_scenario_finds_the_violation_in_as_few_steps(file: Path) -> None:
    trace = read_trace(file)
    assert_follows(trace)
    (found,) = explore_scenario(trace, format_scenario(trace)).properties
    assert found.verdict == "violated"
    assert found.trace_length is not None and found.trace_length <= len(trace.steps)


@pytest.mark.fuzz(
    "ks-unordered",
    "ks-fifo",
    "ks-fifo-delivery",
    "sa-unordered",
    "sa-fifo",
    "sa-fifo-delivery",
    "gk-unordered",
    "gk-fifo",
    "gk-fifo-delivery",
    "ks-lookahead-unordered",
    "ks-lookahead-fifo",
    "ks-lookahead-fifo-delivery",
)
@pytest.mark.parametrize("channel", ["unordered", "fifo", "fifo-delivery"])
@pytest.mark.parametrize("model", ["ks", "sa", "gk", "null", "ks-lookahead", "mattern-fuenfrocken", "centralised"])
def test_a_random_run_follows_its_own_scenario(model: str, channel: str) -> None:
    for seed in range(8):
        bounds = Bounds(4, 6, dests=load_model(model).model.load, channel=channel)
        trace = random_trace(model, bounds, 24, seed)
        if trace.steps:
            assert_follows(trace)


def test_the_scenario_lists_sends_dependencies_and_arrival_order() -> None:
    trace = trace_of(toys.Anywhere(), *TRIANGLE, ReceiveEvent(3, (2, 1)), ReceiveEvent(3, (1, 1)))
    assert format_scenario(trace).splitlines()[2:] == [
        "processes 3",
        "m1: 1 -> 3",
        "m2: 1 -> 2",
        "m3: 2 -> 3 after m2",
        "arrive at 3: m3, m1",
    ]


def test_the_order_of_the_receipts_matters() -> None:
    """With the opposite order of arrivals nothing is violated."""
    trace = read_trace(next(file for file in REFUTATION_FILES if file.stem == "C-B-1-RST-1b"))
    text = format_scenario(trace)
    line = next(line for line in text.splitlines() if line.startswith("arrive"))
    process, order = line.split(": ")
    reversed_text = text.replace(line, f"{process}: {', '.join(reversed(order.split(', ')))}")
    assert explore_scenario(trace, reversed_text).verdict == "holds"


def test_line_breaks_in_an_explanation_cannot_escape_the_comment(tmp_path: Path) -> None:
    trace = read_trace(REFUTATION_FILES[0])
    assert trace.violation is not None
    evil = replace(trace, violation=replace(trace.violation, explanation="x\nprocesses 9\r\n\x1b[31m\u2028processes 8"))
    text = format_scenario(evil)
    assert [line for line in text.split("\n") if line.startswith("processes")] == ["processes 3"]
    assert "\x1b" not in text and parse_scenario(text, "evil").processes == 3


FIFO, LOSS = ("--channel", "fifo"), ("--lose", "1")
RESTART = ("--crash", "1", "--restart", "1")


def reproduce(trace: Path) -> int:
    """Export the scenario of a trace, and return the exit code of the command that it names."""
    script = trace.with_suffix(".txt")
    assert run(["trace", "scenario", str(trace), "-o", str(script)]) == 0
    return run(split_command(script.read_text().splitlines()[1].removeprefix("# precede ")))


@pytest.mark.parametrize(
    ("code", "arguments"),
    [
        (11, ("null", "--sends", "2", "--property", "Delivery", *FIFO, *LOSS)),
        (12, ("null", "--sends", "3", "--property", "CausalOrder", *FIFO, *LOSS)),
        (12, ("null", "--sends", "2", "--property", "Integrity", "--duplicate", "1")),
        (12, ("ks", "--sends", "2", "--property", "Integrity", "--duplicate", "1")),
        (12, ("rst", "--sends", "2", "--property", "CausalOrder", "--channel", "fifo-delivery", *RESTART)),
        (11, ("rst", "--sends", "2", "--property", "Delivery", *RESTART)),
        (11, ("bss-groups", "--sends", "2", "--property", "Delivery", *LOSS)),
        (11, ("bss-groups", "--sends", "2", "--property", "Delivery", "--groups", "1,2;2,3", *LOSS)),
        (12, ("ks@oldest", "--sends", "2", "--property", "Integrity", "--duplicate", "1")),
    ],
)
def test_the_command_of_a_scenario_shows_the_violation_again(
    code: int, arguments: tuple[str, ...], tmp_path: Path
) -> None:
    assert run(["check", *arguments, "--trace", str(tmp_path / "x.json")]) == code
    assert reproduce(tmp_path / "x.json") == code


FAULTS = {"none": (), "loss": LOSS, "duplicate": ("--duplicate", "1"), "restart": RESTART}
VIOLATED = (11, 12, 13)
"""The exit codes of a check that has a counterexample."""


@pytest.mark.slow
@pytest.mark.sample(8)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("channel", ["unordered", "fifo", "fifo-delivery"])
@pytest.mark.parametrize("model", sorted(CATALOG))
def test_the_command_shows_the_violation_of_every_model_channel_and_fault(
    model: str, channel: str, fault: str, tmp_path: Path
) -> None:
    for property in ("CausalOrder", "Integrity", "Delivery", "NoNeedlessDelay"):
        if (model, fault, property) == ("bss-changed", "restart", "CausalOrder"):
            continue  # refused: the model breaks its contract in another run of the script
        arguments = (model, "--sends", "2", "--channel", channel, *FAULTS[fault], "--property", property)
        code = run(["check", *arguments, "--max-states", "5000", "--trace", str(tmp_path / "x.json")])
        if code in VIOLATED:
            assert reproduce(tmp_path / "x.json") == code, arguments


def test_a_message_that_was_lost_orders_no_arrivals() -> None:
    """P1's first message is lost and its second is received. The scenario must not wait for the lost one to arrive."""
    events = (send(1, 2), send(1, 2), FaultEvent("lose", 2, 1, 0), ReceiveEvent(2, (1, 2)))
    trace = trace_of(toys.Anywhere(), *events, channel="fifo", losses=1)
    assert [line for line in format_scenario(trace).splitlines() if line.startswith("arrive")] == []
    assert_follows(trace, trace.model)


def test_a_violation_of_a_changed_model_has_no_scenario(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A trace from `precede ablate` omits a step of the algorithm, so no scenario for the full model reproduces it."""
    trace = read_trace(next(file for file in REFUTATION_FILES if file.stem == "C-B-1-RST-1b"))
    whole = replace(trace, readings={**trace.readings, "RST-1": "a"}, source="precede ablate, without d4")
    write_trace(whole, tmp_path / "x.json")
    capsys.readouterr()
    assert run(["trace", "scenario", str(tmp_path / "x.json"), "-o", str(tmp_path / "x.txt")]) == 2
    error = capsys.readouterr().err
    assert "no scenario can show this violation of CausalOrder" in error and "without d4" in error
    assert error.count("\n") == 1 and not (tmp_path / "x.txt").exists()


def test_the_command_writes_the_scenario(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file, out = str(REFUTATION_FILES[0]), tmp_path / "x.txt"
    assert run(["trace", "scenario", file, "-o", str(out)]) == 0
    assert run(["trace", "scenario", file, "-o", "-"]) == 0
    assert capsys.readouterr().out == format_scenario(read_trace(file))
    assert out.read_text() == format_scenario(read_trace(file), str(out)), (
        "the command that it names can be run as it is"
    )
    empty = replace(read_trace(file), steps=())
    write_trace(empty, tmp_path / "empty.json")
    assert run(["trace", "scenario", str(tmp_path / "empty.json"), "-o", str(out)]) == 2
    assert "has no send" in capsys.readouterr().err
