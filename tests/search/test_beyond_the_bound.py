"""Tests of deep bugs that a check finds beyond its default bound, and of what it says while it goes on."""

import re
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
from precede.checker.search import early_sampling
from precede.checker.support.progress import ProgressLine
from precede.models import Model, Packet, Step

CASES = Path(__file__).parents[1] / "cases" / "beyond"
CHAINS = CASES.with_name("chains")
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


class ToThree(Clocks):
    direct = False

    def start(self, me, processes):
        return [0] * 9

    def send(self, state, message):
        step = super().send(state, message)
        return Step(state, [packet for packet in step.packets if packet.to <= 3])


@pytest.fixture
def in_folder(tmp_path, monkeypatch):
    for name, path in (USER_FILES | {path.name: path for path in CASES.glob("*.py")}).items():
        (tmp_path / name).write_text(path.read_text())
    monkeypatch.chdir(tmp_path)


@pytest.mark.samples
@pytest.mark.parametrize("model", ["deep_bugs.py:Vector", "gate_plain.py"])
def test_a_right_model_gets_one_line(model, in_folder):
    result = check(model, sends=2, workers=1)
    assert result.holds
    assert re.fullmatch(r"also sampled .* runs with up to 18 processes, .*: none fails", result.lines()[-1])


@pytest.mark.slow
@pytest.mark.samples
def test_samples_within_the_bound_are_not_called_longer():
    result = check("bss", processes=2, sends=2, sends_per_process=1, workers=1)
    assert result.holds and "no larger runs were sampled" in result and "none fails" not in result


@pytest.mark.samples
def test_a_model_that_is_wrong_with_more_processes_is_told_how_to_declare_its_size():
    result = check(ToThree, sends=2, workers=1)
    assert result.startswith("violated: Delivery") and "write `processes = 3` in the class" in result


@pytest.mark.samples
def test_a_bug_with_more_sends_gets_no_advice_that_hides_it():
    result = check(f"{CHAINS}/deep.py:ThreeBits", sends=2, workers=1)
    assert result.beyond["failure"]["sends"] == 9 and "no run with 3 processes and up to 2 sends fails" in result
    assert "sends = " not in result and "sends=" not in result


@pytest.mark.samples
def test_the_step_to_list_is_the_one_that_drops_the_message(capsys):
    assert cli.run(["check", f"{CHAINS}/deep.py:Ring", "--sends", "2", "--workers", "1"]) == 11
    out = capsys.readouterr().out
    assert re.search(r"step (\d+) at \d, [^\n]* drops it.*--step \1", out, re.DOTALL)


def test_an_idle_poll_does_not_keep_a_run_from_ending(monkeypatch):
    monkeypatch.chdir(CHAINS)
    idle, polling = (
        check(f"ends2.py:{name}", sends=2, property="ends2.py:clocks_agree") for name in ("IdlePoll", "Polling")
    )
    assert idle.exit_code == 12 and "at the end of this run" in idle
    assert polling.holds and "the runs that never end" in polling
    assert check("ends2.py:IdlePoll", sends=2, property="Delivery").exit_code == 13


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


def test_a_violated_check_near_its_end_is_finished_and_has_the_counts_of_one_engine():
    result = check(f"{CASES}/both.py:Stale", crash=1, workers=1)
    assert (result.exit_code, result.sending["blocked"], result.properties["Integrity"].verdict) == (12, False, "holds")
    assert result.distinct_states == 1_437_594 and result.pairs is None


def test_no_symmetry_is_accepted_where_none_is_used():
    assert check(f"{CASES}/buffers.py:Vector", sends=2, engine="states", no_symmetry=True).holds
