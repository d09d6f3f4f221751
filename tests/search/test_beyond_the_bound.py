"""Tests of the runs that a check samples beyond its default bound, and of what it says while it goes on."""

import json
import shlex
import signal
import sys
from io import StringIO
from pathlib import Path

import pytest

from precede import check
from precede.checker import cli
from precede.checker.api.check_options import CheckOptions
from precede.checker.api.model_check import run_check
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.search import beyond, early_sampling
from precede.checker.support.progress import ProgressLine
from precede.models import Model, Packet, Step

CASES = Path(__file__).parents[1] / "cases" / "beyond"
DEEP_BUGS = ("FivePasses", "Ring", "Rebase", "SeenCache", "TextOrder", "Budget", "ChannelWrap")
pytestmark = pytest.mark.slow


class Clocks(Model):
    load = "broadcast"

    def start(self, me, processes):
        return [0] * processes

    def stamp(self, state):
        return tuple(state)

    def send(self, state, message):
        stamp = self.stamp(state)
        state[message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, stamp) for d in message.dests])

    def receive(self, state, packet):
        if any(need > have for need, have in zip(packet.control, state, strict=False)):
            return None
        state[packet.sender - 1] += 1
        return Step(state, delivered=[packet.message])


class ForThree(Clocks):
    def start(self, me, processes):
        return [0, 0, 0]


class ToThree(Clocks):
    direct = False

    def start(self, me, processes):
        return [0] * 9

    def send(self, state, message):
        step = super().send(state, message)
        return Step(state, [packet for packet in step.packets if packet.to <= 3])


class ShortStamp(Clocks):
    def stamp(self, state):
        return tuple(state[:3])


class DeclaresThree(ShortStamp):
    processes = 3


class Overflows(Clocks):
    def stamp(self, state):
        return tuple(range(6)[count] for count in state)


@pytest.fixture(autouse=True)
def without_warnings(monkeypatch):
    monkeypatch.setattr("precede.checker.api.beyond_bound.beyond_failure_handlers", [])


@pytest.fixture
def in_folder(tmp_path, monkeypatch):
    for name, path in (USER_FILES | {path.name: path for path in CASES.glob("*.py")}).items():
        (tmp_path / name).write_text(path.read_text())
    monkeypatch.chdir(tmp_path)


def list_samples(result):
    return [(sample["processes"], sample["sends"], sample["runs"]) for sample in result.beyond["samples"]]


@pytest.mark.parametrize(
    "model", [*(f"deep_bugs.py:{name}" for name in DEEP_BUGS), "e4_wrong_two_sorted.py", "gate_plain_a.py"]
)
def test_a_wrong_model_that_holds_gets_a_failing_run_and_the_command_for_it(model, in_folder):
    result = check(model, workers=1)
    failure = result.beyond["failure"]
    assert (result.verdict, result.exit_code, len(result.trace.steps)) == ("holds", 0, failure["trace_length"])
    assert failure["sends"] > 4 or failure["processes"] > 3
    assert result.index("holds for all") < result.index("BOUND FAILS") < result.index("strict=True")
    assert cli.run([*shlex.split(failure["command"])[1:], "--json", "again.json"]) in (11, 12)
    again = json.loads(Path("again.json").read_text())["properties"][failure["property"]]
    assert again["explanation"] == failure["explanation"]


@pytest.mark.parametrize("model", ["deep_bugs.py:Vector", "gate_plain.py"])
def test_a_right_model_gets_one_line(model, in_folder):
    result = check(model, workers=1)
    assert (list_samples(result), result.beyond["failure"]) == (
        [(3, 12, 50), (4, 3, 24), (5, 4, 120), (5, 8, 150)],
        None,
    )
    assert result.lines()[-1] == (
        "also tried every chain of up to 4 hops, and 200 random runs with up to 12 sends or 5 processes: none fails"
    )


def test_the_command_keeps_the_properties_channels_and_faults(in_folder):
    Path("own.py").write_text("def small(state):\n    return max(state.values()) < 6\n")
    result = check("clocks.py:Clocks", processes=2, property="own.py:small", channel="fifo", lose=1, workers=1)
    command = result.beyond["failure"]["command"]
    assert "--channel fifo --lose 1 --property own.py:small --search directed --processes 2" in command
    assert "Why own.py:small is false" in result and cli.run(shlex.split(command)[1:]) == 12


def test_the_verdict_is_printed_before_anything_is_sampled(in_folder, monkeypatch, capsys):
    printed = []
    monkeypatch.setattr(beyond, "_take_runs", lambda *_: printed.append(capsys.readouterr().out))
    assert cli.run(["check", "clocks.py:Clocks"]) == 0 and "holds for all runs" in printed[0]


def test_no_fixed_number_is_exceeded():
    assert check(ShortStamp).beyond["failure"]["processes"] == 4
    assert list_samples(check(ShortStamp, processes=3)) == list_samples(check(DeclaresThree)) == [(3, 12, 50)]
    assert list_samples(check(Overflows, sends_per_process=1)) == [(4, 3, 24), (5, 4, 120), (5, 5, 150)]
    assert check(Overflows, sends=4).beyond is None and check("bss").beyond is None


@pytest.mark.parametrize(("model", "reason"), [(ForThree, "IndexError"), (ToThree, "Delivery is violated")])
def test_a_model_for_three_processes_is_told_how_to_say_so(model, reason):
    result = check(model, workers=1)
    assert result.holds and result.beyond["failure"]["processes"] == 4
    assert reason in result and "write `processes = 3` in the class" in result


def test_an_exception_with_more_sends_is_a_failing_run():
    result = check(Overflows)
    assert result.holds and "it ends in an error" in result and "IndexError" in result._repr_html_()
    with pytest.raises(Exception, match="raised IndexError"):
        eval(result.beyond["failure"]["command"].replace("...", "Overflows"))


def test_the_time_limit_ends_the_samples_and_leaves_the_verdict():
    outcome = run_check(CheckOptions(model=Overflows, time_limit=1000))
    object.__setattr__(outcome.result, "seconds", 1000)
    (sample,) = outcome.as_json()["beyond"]["samples"]
    assert (outcome.exit_code, sample["runs"]) == (0, 0) and "time limit" in sample["stopped"]


def test_a_change_of_a_long_buffer_is_cut_where_it_differs(monkeypatch):
    monkeypatch.setattr("precede.checker.core.explanation.variable_watch.MAX_LINES", 0)  # so the drop is not found
    text = " ".join(str(check(f"{CASES}/capped.py", search="directed", sends=12, runs=2)).split())
    old, new = text.partition("changed x from ")[2].partition(", last written")[0].split(" to ")
    assert "message=1.5" in old and "message=1.4" in new


@pytest.mark.parametrize("options", [{}, {"engine": "states"}, {"search": "dfs"}], ids=str)
def test_a_check_that_is_not_long_shows_a_violation_and_keeps_its_answer(options, monkeypatch):
    def answer(quiet_seconds):
        monkeypatch.setattr(early_sampling, "QUIET_SECONDS", quiet_seconds)
        log, given = StringIO(), CheckOptions(model=CASES / "gate_b.py", sends=3, workers=1, **options)
        document = run_check(given, ProgressLine(log)).as_json() | {"seconds": 0, "peak_memory_bytes": 0}
        return document, log.getvalue().count("found so far: Delivery is violated")

    (shown, once), (quiet, never) = answer(0), answer(10**6)
    assert (once, never) == (1, 0) and shown == quiet


def test_a_scenario_shows_a_violation_early_and_keeps_its_answer(tmp_path, monkeypatch):
    def answer(quiet_seconds):
        monkeypatch.setattr(early_sampling, "QUIET_SECONDS", quiet_seconds)
        log, given = StringIO(), CheckOptions(model="null", scenario=path, properties=("CausalOrder", "Delivery"))
        return run_check(given, ProgressLine(log)).as_json() | {"seconds": 0, "peak_memory_bytes": 0}, log.getvalue()

    path = tmp_path / "talk.txt"
    path.write_text("processes 3\nask: 1 -> 2, 3\nreply: 2 -> 1, 3 after ask\nthanks: 1 -> 2, 3\nbye: 3 -> 1, 2\n")
    (shown, log), (quiet, quiet_log) = answer(0), answer(10**6)
    assert log.count("found so far: CausalOrder is violated") == 1
    assert shown == quiet and "found so far" not in quiet_log


def test_a_slow_check_of_a_program_names_a_violation_and_ctrl_c_shows_it(tmp_path, monkeypatch):
    class Impatient(ProgressLine):
        def log(self, text):
            if text.startswith("CausalOrder seems violated"):
                signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr("precede.checker.api.model_check.SLOW_SECONDS", 0)
    source, path = Path(cli.__file__).parents[1] / "programs/examples/node.py", tmp_path / "eager.py"
    path.write_text(source.read_text().replace(" if ready(body, clock)", ""))
    outcome = run_check(CheckOptions(program=[sys.executable, path], sends=3, workers=1), Impatient(StringIO()))
    assert "interrupted" in outcome.result.stopped and outcome.trace.violation.property == "CausalOrder"


@pytest.mark.parametrize(
    ("start", "reason"),
    [
        ("state", None),
        ("uuid.UUID(int=me) and state", "use of uuid"),
        ("SortedDict(state)", "use of the package sortedcontainers"),
    ],
)
def test_a_slow_check_says_once_why_it_repeats_every_call(start, reason, in_folder, monkeypatch):
    monkeypatch.setattr("precede.checker.api.model_check.SLOW_SECONDS", 0)
    Path("mine.py").write_text(
        "import uuid, clocks\n"
        "from sortedcontainers import SortedDict\n"
        "class Mine(clocks.Clocks):\n"
        "    def start(self, me, processes):\n"
        "        state = super().start(me, processes)\n"
        f"        return {start}\n"
    )
    log = StringIO()
    run_check(CheckOptions(model="mine.py", sends=4, workers=1), ProgressLine(log))
    lines = [line for line in log.getvalue().splitlines() if "every call is repeated" in line]
    assert [line.partition("the model's ")[2] for line in lines] == ([reason] if reason else [])


def test_a_violated_check_near_its_end_is_finished_and_has_the_fields_of_both_releases():
    result = check(f"{CASES}/both.py:Stale", crash=1, workers=1)
    assert (result.exit_code, result.sending["blocked"], result.properties["Integrity"].verdict) == (12, False, "holds")
    assert result.distinct_states == 1_437_594 and result.pairs is not None


def test_no_symmetry_is_accepted_where_none_is_used():
    assert check(f"{CASES}/buffers.py:Vector", sends=2, engine="states", no_symmetry=True).holds
