"""Tests of `precede tlc FILE.tla --possible`, which asks whether a state predicate is true in some run."""

from pathlib import Path

import pytest

from precede import tlc
from precede.checker import cli
from precede.checker.output.viewer.comparison import build_view
from precede.checker.support.errors import UsageError
from precede.checker.tlc.traces.tla_trace import read_tla_trace
from tests.common.support.tla_runs import needs_java

VOTE = Path(__file__).parents[1] / "cases/possible/Vote.tla"
DECIDED = '[type |-> "decided"] \\in msgs'
pytestmark = [pytest.mark.external, needs_java]


def test_a_shortest_example_is_shown_and_stored_without_a_failure(tmp_path, capsys):
    assert (
        cli.run(["tlc", str(VOTE), "--no-deadlock", "--possible", DECIDED, "--trace", str(tmp_path / "run.json")]) == 0
    )
    out, trace = capsys.readouterr().out, read_tla_trace(tmp_path / "run.json")
    assert out.startswith(f"possible: {DECIDED}; a shortest such run has 4 steps")
    assert f"Why it is true:\n  `{DECIDED}` is true" in out and "violated" not in out and "✗" not in out
    assert (trace.failure, trace.example, build_view(trace)["verdict"]) == (None, DECIDED, None)


def test_never_fails_the_check():
    result = tlc(VOTE, possible='~Undecided /\\ msgs = {[type |-> "decided"]}')
    assert (result.exit_code, result.verdict, result.json["verdict"], result.trace) == (
        12,
        "violated",
        "violated",
        None,
    )
    assert str(result).startswith("never within this bound: ~Undecided") and not result


def test_a_counterexample_comes_first_and_a_name_can_be_asked():
    result = tlc(VOTE, invariant="Undecided", possible="Undecided")
    assert str(result).startswith("violated: invariant Undecided") and result.trace.failure
    assert result.possible == {"Undecided": {"answer": "possible", "trace_length": 0, "shortest": True}}


def test_random_walks_do_not_say_never():
    result = tlc(VOTE, possible=DECIDED, simulate=5, depth=2)
    assert (result.exit_code, result.possible[DECIDED]["answer"]) == (3, "incomplete")


def test_a_model_has_no_such_option():
    with pytest.raises(UsageError, match="--possible is for a specification"):
        tlc("rst", possible="TRUE")


def test_a_run_that_was_found_under_a_symmetry_is_not_called_shortest(tmp_path):
    (tmp_path / "Lead.tla").write_text(
        "---- MODULE Lead ----\nEXTENDS Naturals, TLC\nCONSTANTS a, b\nVARIABLES leader, term\n"
        "Init == leader = {} /\\ term = 0\n"
        "Next == \\E p \\in {a, b} : leader' = {p} /\\ term' = term + 1\n"
        "Perms == Permutations({a, b})\nSmall == term < 3\n====\n"
    )
    (tmp_path / "Lead.cfg").write_text("INIT Init NEXT Next CONSTANTS a = a b = b SYMMETRY Perms CONSTRAINT Small")
    (answer,) = tlc(tmp_path / "Lead.tla", possible="b \\in leader", workers=1).possible.values()
    assert answer["answer"] == "possible"
    assert answer["trace_length"] == 1 or not answer["shortest"]  # b can lead after the first step
