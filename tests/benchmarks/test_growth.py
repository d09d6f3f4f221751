"""Tests of `precede bench --sends 1..N` and `precede bench`, mostly with fake measurements.

`growth` tabulates how a check grows with the number of sends, for each engine ("states" or "histories"). The table must
appear if at least one engine gives a result, and timings must exclude kernel compilation.
"""

import json
import sys

import pytest

from precede.checker.benchmarks import growth
from precede.checker.benchmarks import measurement as benchmark
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds

DEFAULT_RESULT = {"verdict": "holds", "stopped": None, "complete": True, "local_states": 5, "pairs": 6,
          "distinct_states": 7, "transitions": 8}  # fmt: skip


@pytest.fixture
def fake_results(monkeypatch):
    """Fake measurements: a dict of results by engine to fill in, and the list of measured commands."""
    results, measured_calls = {}, []

    def run_child(command, complete=True):
        measured_calls.append(command)
        engine = command[command.index("--engine") + 1] + (" by symmetry" if "--symmetry" in command else "")
        result = results.get(engine, DEFAULT_RESULT)
        if isinstance(result, Exception):
            raise result
        return benchmark.ChildResult(result, 1.0, 2**20)

    monkeypatch.setattr(growth, "run_child", run_child)
    return results, measured_calls


def rows(capsys, *arguments, code=0):
    """Run `precede bench --sends 1..N` and return (sends, engine, verdict) for each row of its table."""
    assert run(["bench", *arguments, "--json", "-"]) == code
    return [(r["sends"], r["engine"], r["verdict"]) for r in json.loads(capsys.readouterr().out)["rows"]]


def test_an_engine_that_does_not_apply_says_so_in_its_row(capsys, fake_results):
    fake_results[0]["histories"] = benchmark.ChildFailed("--engine histories does not apply: with fifo channels ...", 2)
    found = rows(capsys, "rst", "--sends", "1..2", "--engine", "histories", "--engine", "states")
    assert found == [(1, "histories", "not applicable"), (1, "states", "holds"), (2, "states", "holds")]
    assert run(["bench", "rst", "--sends", "1..1"]) == 0
    assert "histories, not applicable with 1 send: --engine histories does not apply" in capsys.readouterr().out


def test_a_failing_engine_does_not_affect_the_others(capsys, fake_results):
    fake_results[0]["histories"] = benchmark.ChildFailed(
        "Mine.receive raised KeyError - this call may not occur in any real run", 75
    )
    found = rows(capsys, "rst", "--sends", "1..1", "--engine", "histories", "--engine", "states", code=75)
    assert found == [(1, "histories", "failed"), (1, "states", "holds")]


def test_failure_of_all_engines_is_a_one_line_error(capsys, fake_results):
    for engine in ("histories", "histories by symmetry", "states"):
        fake_results[0][engine] = benchmark.ChildFailed("Mine.start raised KeyError: 1", 75)
    assert run(["bench", "rst", "--sends", "1..3"]) == 75
    assert capsys.readouterr() == ("", "precede: Mine.start raised KeyError: 1\n")


def test_a_property_left_undecided_does_not_end_the_series(capsys, fake_results):
    fake_results[0]["histories"] = DEFAULT_RESULT | {"verdict": "incomplete", "complete": False}
    found = rows(capsys, "rst", "--sends", "1..2", "--engine", "histories")
    assert found == [(1, "histories", "incomplete"), (2, "histories", "incomplete")]


@pytest.mark.parametrize(("model", "dests", "channel"), [
    ("bss", "broadcast", "unordered"), ("gk", "multicast", "fifo"), ("synchronous", "unicast", "rendezvous"),
])  # fmt: skip
def test_growth_uses_the_destinations_and_channel_of_the_model(fake_results, model, dests, channel):
    assert run(["bench", model, "--sends", "1..1", "--engine", "states"]) == 0
    (command,) = fake_results[1]
    assert command[command.index("--dests") + 1] == dests
    assert command[command.index("--channel") + 1] == channel


def test_a_run_that_compiled_kernels_is_measured_again(monkeypatch):
    compiled = iter([{"a"}, {"a", "b"}])
    measured = (benchmark.ChildResult({"complete": True}, seconds, 1) for seconds in (150.0, 0.5))
    monkeypatch.setattr("precede.checker.support.native.kernels.list_cached_kernels", lambda: next(compiled))
    monkeypatch.setattr(benchmark, "_run_timed", lambda command: next(measured))
    assert benchmark.run_child(["check"]).seconds == 0.5


def test_a_model_that_violates_something_cannot_be_benchmarked(monkeypatch, capsys):
    violated = benchmark.ChildResult(DEFAULT_RESULT | {"verdict": "violated", "model": "null"}, 1.0, 1)
    monkeypatch.setattr(benchmark, "_run_timed", lambda command: violated)
    assert run(["bench", "null", "--sends", "2"]) == 2
    assert "null violates a property within this bound" in capsys.readouterr().err


def test_the_error_message_of_a_measured_process_is_passed_on():
    command = growth.build_check_command("gk", (), Bounds(sends=1, channel="rendezvous"), "histories", 9)
    with pytest.raises(benchmark.ChildFailed, match=r"^--engine histories does not apply: a rendezvous") as caught:
        benchmark.run_child(command)
    assert caught.value.exit_code == 2
    with pytest.raises(benchmark.ChildFailed, match=r"^the measured process ended with 7$"):
        benchmark.run_child([sys.executable, "-c", "raise SystemExit(7)"])


def test_the_benchmark_uses_bounds_that_suit_all_its_models(monkeypatch, capsys):
    measured_calls = []

    def measured(model, bounds, *_):
        measured_calls.append((model, bounds.dests, bounds.channel))
        return benchmark.Measurement(model, "precede", 10, 20, 0.5)

    monkeypatch.setattr(benchmark, "measure_precede", measured)
    monkeypatch.setattr(benchmark, "measure_tlc", measured)
    monkeypatch.setattr(benchmark, "measure_default_engine", lambda *_: benchmark.Timing("holds"))
    assert run(["bench", "bss", "kimkim", "rst", "--against", "tlc"]) == 0
    assert set(measured_calls) == {(model, "broadcast", "unordered") for model in ("bss", "kimkim", "rst")}
    assert run(["bench", "bss", "synchronous"]) == 2
    assert "synchronous is made for unicast and bss is made for broadcast: choose --dests" in capsys.readouterr().err
