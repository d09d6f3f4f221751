"""Tests of `tlc`, `audit`, `simulate`, `explore` and `query` as Python functions, without Spark.

`GOOD` is a log in causal order, and `BAD` one with a violation. Exit code 12 means violated, 3 incomplete, and 75 an
error in the model.
"""

import json
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from inspect import signature
from pathlib import Path

import pytest

from precede import audit, explore, query, read_trace, simulate, tlc
from precede.checker.api.tlc_check import TlcOptions, run_cross_check
from precede.checker.cli import cli, run
from precede.checker.support.errors import ConfigurationError, EnvironmentProblem, UsageError
from precede.checker.support.signals import forward_signals
from precede.models import Model, Packet, Step
from precede.models.catalog import CATALOG
from tests.common.support.java import needs_java

CASES = Path(__file__).parents[1] / "cases" / "spark"
GOOD, BAD = CASES / "good.ndjson", CASES / "_bad.ndjson"


@dataclass(frozen=True)
class Eager(Model):
    """Delivers each message when it arrives."""

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return Step(state, tuple(Packet(message.sender, d, message, None) for d in sorted(message.dests)))

    def receive(self, state, packet):
        return Step(state, delivered=(packet.message,))


class Deaf(Eager):
    def receive(self, state, packet):
        return None


@pytest.fixture(scope="module")
def tables(tmp_path_factory):
    """The output folder of an exploration of the model "rst" with two sends."""
    out = tmp_path_factory.mktemp("tables") / "rst"
    result = explore("rst", sends=2, out=out)
    assert result.holds and result.as_json()["distinct_states"] == 484
    return out


@pytest.mark.parametrize(
    ("function", "command", "only_command", "only_function"),
    [
        (
            tlc,
            cli.commands["tlc"],
            {"all", "scenario", "duplicate", "lose", "crash", "restart", "partial_sends"},
            set(),
        ),
        (audit, cli.commands["audit"], set(), {"spark", "on_line"}),
        (simulate, cli.commands["study"].commands["simulate"], set(), set()),
        (explore, cli.commands["explore"], set(), {"spark"}),
        (query, cli.commands["query"], {"tables"}, {"spark"}),
    ],
    ids=["tlc", "audit", "simulate", "explore", "query"],
)
def test_the_keywords_are_the_flags(function, command, only_command, only_function):
    flags = {each.opts[-1].lstrip("-").replace("-", "_") for each in command.params if each.expose_value}
    assert flags - {"json"} - only_command == set(signature(function).parameters) - only_function


@pytest.mark.parametrize(
    ("call", "error", "message"),
    [
        (lambda: tlc("rst", depth=3), UsageError, "--simulate"),
        (lambda: tlc("rst", workers=0), UsageError, "at least 1"),
        (lambda: tlc("rst", sends="three"), UsageError, "an integer"),
        (lambda: tlc("rst", simulate=5, states=True), UsageError, "exclude each other"),
        (lambda: audit([]), UsageError, "name a LOG"),
        (lambda: audit(GOOD, format="xml"), UsageError, "NDJSON"),
        (lambda: audit(GOOD, field={"colour": "c"}), UsageError, "MEANING"),
        (lambda: audit(GOOD, follow=True, model="ks"), UsageError, "whole log"),
        (lambda: audit(CASES / "missing", follow=True), EnvironmentProblem, "missing"),
        (lambda: simulate(), UsageError, "either a model"),
        (lambda: simulate("ks", delay="slow"), UsageError, "a number"),
        (lambda: simulate("ks", load="anycast"), ConfigurationError, "unicast"),
        (lambda: explore("ks", out="s3://bucket/x"), UsageError, "hdfs"),
        (lambda: explore("ks", out="x", max_states=0), UsageError, "at least 1"),
        (lambda: query(CASES, ""), UsageError, "SQL"),
        (lambda: query(CASES, "SELECT 1"), EnvironmentProblem, "no such exploration"),
        (lambda: query(CASES, "SELECT 1", spark="local"), UsageError, "SparkSession"),
    ],
)
def test_a_mistake_is_a_typed_error(call, error, message):
    with pytest.raises(error, match=message):
        call()


def test_an_audit_returns_what_the_command_prints(capsys):
    result = audit([GOOD, str(BAD)])
    assert capsys.readouterr() == ("", "")
    assert (bool(result), result.exit_code, result.trace.violation.property) == (False, 12, "CausalOrder")
    assert run(["audit", str(GOOD), str(BAD)]) == 12 and capsys.readouterr().out == f"{result}\n"
    assert (
        run(["audit", str(GOOD), str(BAD), "--json", "-"]) and json.loads(capsys.readouterr().out) == result.as_json()
    )
    assert audit(GOOD).holds and audit(GOOD).trace is None


def test_a_log_is_replayed_through_a_class():
    assert audit(BAD, model=Eager).details.deviation is None
    assert audit(BAD, model=CATALOG["rst"]).details.deviation["name"] == "RST"


@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="needs named pipes")
def test_following_a_pipe_reports_each_line(tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    lines = []
    with ThreadPoolExecutor() as pool:
        pool.submit(pipe.write_bytes, BAD.read_bytes())
        result = audit(pipe, follow=True, on_line=lines.append)
    assert result.exit_code == 12 and "violation" in lines[0] and list(result.lines()) == lines


def test_a_simulation_counts_violations_and_missing_messages(capsys):
    result = simulate(Eager, measured=20, runs=2)
    assert result.seeds_with_violations == [1, 2] and result.exit_code == 12 and "2 of 2 runs went wrong" in str(result)
    assert simulate(Deaf, measured=5, warmup=0).exit_code == 11
    assert simulate("sa", set={"K": 7}, measured=20).as_json()["figures"]["causal_order_violations"] == 0
    assert capsys.readouterr() == ("", "")


def test_a_model_may_be_a_path(tmp_path):
    (file := tmp_path / "mine.py").write_text("from precede.models.rst import RST\nclass Mine(RST): pass\n")
    assert simulate(Path(f"{file}:Mine"), measured=10).figures["wait"] == simulate("rst", measured=10).figures["wait"]


def test_an_exploration_has_the_counterexample(tmp_path):
    result = explore(Eager, sends=2, property="CausalOrder", out=tmp_path / "out", trace=tmp_path / "trace.json")
    assert result.exit_code == 12 and len(result.trace.steps) == len(read_trace(tmp_path / "trace.json").steps) == 3


def test_a_query_says_whether_its_rows_are_complete(tables, tmp_path, capsys):
    result = query(tables, "SELECT level, states FROM levels ORDER BY level", rows=2, csv=tmp_path / "rows.csv")
    assert (result.columns, result.rows, result.complete) == (["level", "states"], [[0, 1], [1, 9]], False)
    assert result.table["states"].to_pylist() == [1, 9] and str(result).split() == ["level", "states", *"0119"]
    assert (tmp_path / "rows.csv").read_text() == "level,states\n0,1\n1,9\n" and capsys.readouterr() == ("", "")


def test_jobs_run_in_several_threads(tables, tmp_path):
    jobs = [
        lambda n: audit(BAD, model="ks").as_json()["verdicts"],
        lambda n: simulate("ks", measured=10).figures["bytes"],
        lambda n: explore("ks", sends=2, out=tmp_path / str(n)).distinct_states,
        lambda n: query(tables, "SELECT count(*) FROM states").rows,
    ]
    with ThreadPoolExecutor(4) as pool:
        futures = [pool.submit(job, n) for job in jobs for n in (1, 2)]
    assert [future.result() for future in futures] == [value for job in jobs for value in [job(0)] * 2]


@needs_java
@pytest.mark.external
def test_a_specification_is_generated_from_a_class(tmp_path):
    result = tlc(Eager, write_spec=tmp_path)
    assert (result.exit_code, result.holds, result.trace) == (0, False, None) and "EagerModel.tla" in str(result)
    assert (tmp_path / "EagerModel.cfg").is_file()


@needs_java
@pytest.mark.external
def test_two_threads_cross_check_with_different_specifications():
    with ThreadPoolExecutor() as pool:
        generated = pool.submit(tlc, Eager, sends=2, property="CausalOrder")
        bundled = pool.submit(tlc, "rst", sends=2, coverage=True)
    broken, correct = generated.result(), bundled.result()
    assert (broken.exit_code, broken.agree, broken.state_sets.equal) == (12, True, True)
    assert len(broken.trace.steps) == 3 and broken.replay[1] == "there"
    assert correct and correct.as_json()["tlc"]["distinct_states"] == 484 and "actions of RST.tla" in str(correct)


@needs_java
def test_a_signal_ends_tlc_and_then_reaches_the_callers_handler():
    def terminate_tlc(progress):
        if not progress.engine:  # precede's own search comes first
            signal.raise_signal(signal.SIGTERM)

    received = []
    before = signal.signal(signal.SIGTERM, lambda number, frame: received.append(number))
    try:
        with forward_signals():
            result = run_cross_check(TlcOptions(model="rst"), terminate_tlc)
    finally:
        signal.signal(signal.SIGTERM, before)
    assert (received, result.exit_code, result.tlc.stopped) == ([signal.SIGTERM], 3, "interrupted")


def test_the_functions_import_neither_click_nor_spark():
    code = "import sys; from precede import *; print({'click', 'pyspark'} & {*sys.modules})"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True).stdout == "set()\n"


def test_check_does_not_load_the_other_jobs():
    code = "import sys; from precede.checker.cli import run; run(['check', '--help']); print(*sys.modules)"
    modules = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True).stdout.split()
    loaded = {name.removeprefix("precede.checker.api.") for name in modules if name.startswith("precede.checker.api.")}
    assert loaded == {"model_check", "check_modes", "check_options", "job_outputs", "jobs", "results"}
