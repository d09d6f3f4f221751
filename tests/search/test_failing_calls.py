"""Tests of how a call of a model is reported that raises, or that does not return."""

import gc
import json
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest

from precede import check, replay
from precede.checker.cli import run
from precede.checker.core.loading.model_frames import calls_model, limit_model_calls
from precede.checker.core.trace import read_trace
from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import ModelError, PropertyError
from tests.common.support.forced_workers import force_workers

CASES = Path(__file__).parents[1] / "cases" / "failures"
MODEL = """\
import time
from precede.models import Model, Packet, Step

class Mine(Model):
    def start(self, me, processes):
        {start}
        return 0

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, 0) for d in message.dests])

    def receive(self, state, packet):
        {receive}
        return Step(state + 1, delivered=[packet.message])

    {method}
"""
TO_KEEP_LOOP = range(15, 26)
"""The lines of the endless loop in to_keep.py."""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    shutil.copytree(CASES, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def write_model(start="pass", receive="pass", method=""):
    Path("mine.py").write_text(MODEL.format(start=start, receive=receive, method=method))
    return "mine.py"


def expect_failure(model, **options):
    with pytest.raises(ModelError) as raised:
        check(model, **options)
    return raised.value


def test_a_failing_send_names_its_sender_and_the_values_of_its_line(capsys):
    assert run(["check", "first_draft.py"]) == 75
    assert capsys.readouterr().out.splitlines() == [
        "Chat.send raised IndexError: list index out of range (first_draft.py, line 8)",
        '  File "first_draft.py", line 8, in send',
        '    state["clock"][message.sender] += 1',
        "      state['clock'] = [0, 0, 0]",
        "      message.sender = 3",
        "      state = {'clock': [0, 0, 0], 'buffer': []}",
        "      message = 3.1",
        "",
        "the model fails in step 1: send 3.1 from 3 to 1",
    ]


@pytest.mark.slow
def test_the_exception_comes_first_and_stays_in_the_trace(capsys):
    assert run(["check", "leader.py", "--trace", "l.json"]) == 75
    printed = capsys.readouterr().out
    assert printed.startswith("Leader.signal raised IndexError: pop from an empty deque (leader.py, line 37)\n")
    trace = read_trace("l.json")
    [frame] = trace.failure.frames
    assert frame[:4] == ("leader.py", 37, "signal", 'state["requests"].popleft()')
    assert frame.values[0] == ("state['requests']", "deque([])")
    assert len(trace.steps) == 13 and trace.listing is not None
    assert run(["trace", "show", "l.json"]) == 0
    assert printed.partition("\n\n")[0] in capsys.readouterr().out


def test_a_replay_repeats_the_failing_step():
    trace = expect_failure(write_model(receive="assert state < 1"), sends=2).trace
    still = replay(trace, model="mine.py", expect_fixed=True)
    assert still.exit_code == 12 and "in step 4: Mine.receive raised AssertionError" in still.explanation
    assert replay(trace, model=write_model(), expect_fixed=True).exit_code == 0


def test_the_frames_leave_out_libraries_and_the_middle_of_a_recursion():
    frames = expect_failure(write_model(receive="import json; json.loads('{')"), sends=1).trace.failure.frames
    assert [frame.function for frame in frames] == ["receive"]
    model = write_model(receive="self.down(30)", method="def down(self, n): return 1 // n + self.down(n - 1)")
    frames = expect_failure(model, sends=1).trace.failure.frames
    assert [dict(frame.values).get("n") for frame in frames] == [None, *map(str, (30, 29, 28, 27, 4, 3, 2, 1, 0))]
    assert [frame.omitted for frame in frames] == [0] * 5 + [22] + [0] * 4


def test_the_values_of_a_line_are_read_without_running_it():
    line = "from collections import defaultdict; seen = defaultdict(int); k = 7; [k for k in (1,)][3], seen[5]"
    [frame] = expect_failure(write_model(receive=line), sends=1).trace.failure.frames
    assert dict(frame.values)["seen"] == "{}" and "seen[5]" not in dict(frame.values)


def test_an_error_of_recover_or_of_a_property_has_its_frames():
    model = write_model(method="def recover(self, state): return 1 // state")
    [frame] = expect_failure(model, sends=1, crash=1, restart=1).trace.failure.frames
    assert (frame.function, frame.values) == ("recover", (("state", "0"),))
    with pytest.raises(PropertyError) as raised:
        check(write_model(), sends=1, property=lambda state: 1 // (1 - state) > 0)
    assert raised.value.trace.failure.frames[-1].values == (("state", "1"),)


@pytest.mark.parametrize("damage", [{"stopped_after": -1}, {"stopped_after": "1"}, {"frames": [{}]}, {"exception": 1}])
def test_a_damaged_failure_is_refused(damage, capsys):
    run(["check", "first_draft.py", "--trace", "d.json"])
    document = json.loads(Path("d.json").read_text())
    document["failure"] |= damage
    Path("d.json").write_text(json.dumps(document))
    assert run(["trace", "show", "d.json"]) == 153 and "failure." in capsys.readouterr().err


@pytest.mark.slow
def test_the_command_stops_an_endless_loop_without_any_option():
    done = subprocess.run(
        [sys.executable, "-m", "precede", "check", "to_keep.py"], capture_output=True, text=True, timeout=120
    )
    assert done.returncode == 75
    assert done.stdout.startswith("ToKeep.receive does not return: it was stopped after 5 s of processor time")
    assert int(re.search(r"line (\d+), in deliver_pending\n", done.stdout)[1]) in TO_KEEP_LOOP
    assert "the model fails in step 4: receive 1.1 at 2" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [{"engine": "states"}, {"engine": "histories"}, {"search": "directed"}, {"search": "random"}, {"sends": "auto"},
     {"time_limit": 60}, {"sizes": True}],
    ids=str,
)  # fmt: skip
def test_every_search_reports_the_run_to_an_endless_call(options):
    trace = expect_failure("to_keep.py", answer_limit=0.2, **options).trace
    assert trace.failure.stopped_after == 0.2 and trace.failing_step.label.startswith("receive")
    assert [frame.function for frame in trace.failure.frames] == ["receive", "deliver_pending"]
    assert trace.failure.frames[-1].line in TO_KEEP_LOOP


@pytest.mark.slow
def test_the_trace_of_an_endless_call_can_be_replayed_shown_and_drawn(capsys):
    assert run(["check", "to_keep.py", "--answer-limit", "0.2", "--trace", "k.json"]) == 75
    for command in (["replay", "--model", "to_keep.py"], ["show"]):
        capsys.readouterr()
        assert run(["trace", *command, "k.json"]) == 0
        assert "does not return: it was stopped after 0.2 s" in capsys.readouterr().out
    assert run(["trace", "html", "k.json", "--model", "to_keep.py", "--answer-limit", "0.2", "-o", "k.html"]) == 0


def test_a_start_that_does_not_return_is_shown_with_its_line(capsys):
    assert run(["check", write_model(start="while me == 2: pass"), "--answer-limit", "0.1"]) == 75
    out, err = capsys.readouterr()
    assert "line 6, in start\n    while me == 2: pass\n      me = 2\n" in out
    assert "Mine.start does not return: it was stopped after 0.1 s" in err


@pytest.mark.slow
def test_a_loop_is_stopped_that_begins_late_or_catches_exceptions():
    loop = "while state == 3:\n            try: sum(range(99))\n            except Exception: pass"
    trace = expect_failure(write_model(receive=loop), answer_limit=0.2, engine="states").trace
    assert len(trace.steps) == 7


@pytest.mark.slow
def test_an_endless_call_that_no_run_makes_is_no_error():
    model = write_model(receive="while packet.message.number > state + 1: pass")
    assert check(model, processes=2, sends=2, channel="fifo", answer_limit=0.1).holds


@pytest.mark.slow
def test_a_worker_hands_an_endless_call_back(monkeypatch):
    force_workers(monkeypatch)
    in_worker = f"state == 2 and __import__('os').getpid() != {os.getpid()}"
    model = write_model(receive=f"while {in_worker}: open('looped', 'w').close(); sum(range(9999))")
    result = check(model, property="Delivery", engine="states", workers=2, answer_limit=0.2)
    assert result.holds and Path("looped").exists()


def spin(seconds):
    end = time.thread_time() + seconds
    while time.thread_time() < end:
        sum(range(1000))


@calls_model
def call_as_model(function, *arguments):
    return function(*arguments)


def test_only_the_processor_time_of_one_call_counts():
    with limit_model_calls(0.05):
        for _ in range(20):
            call_as_model(spin, 0.01)
        spin(0.1)
        call_as_model(lambda: (spin(0.01), time.sleep(0.1), spin(0.01)))
        with pytest.raises(CallStopped):
            call_as_model(spin, 1)


def test_many_inner_limits_do_not_put_off_the_outer_one():
    with limit_model_calls(0.05):
        for _ in range(2000):
            with limit_model_calls(0.02):
                pass
        with pytest.raises(CallStopped):
            call_as_model(spin, 1)


@pytest.mark.slow
def test_a_garbage_collection_is_not_blamed_on_the_call():
    objects = [[] for _ in range(2_000_000)]
    started = time.thread_time()
    gc.collect()
    limit = (time.thread_time() - started) / 2
    with limit_model_calls(limit):
        call_as_model(lambda: (spin(limit / 4), gc.collect(), spin(limit / 8)))
        with pytest.raises(CallStopped):
            call_as_model(spin, 20 * limit)
    del objects
