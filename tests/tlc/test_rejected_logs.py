"""The reason for a false postcondition. Expected lines are read off the modules and the logs.

The tests with TLC need a current one: name it in TLA2TOOLS_JAR, with CommunityModules-deps.jar beside it.
"""

import json
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.support.java import select_jar
from precede.checker.tlc.common.plain_output import parse_saved_output
from precede.checker.tlc.traces.tla_trace import Failure
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java
from tests.common.support.tla_traces import make_trace

FOLDER = CASES / "logs"
DEPTH_FIRST = "-Dtlc2.tool.queue.IStateQueue=StateDeque"


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(FOLDER, tmp_path / "logs"))
    monkeypatch.setenv("LOG", "system.ndjson")


def write_log(*entries):
    if not select_jar().community_jars:
        pytest.skip("this TLC has no POSTCONDITION with the CommunityModules")
    Path("system.ndjson").write_text("".join(f"{json.dumps(entry)}\n" for entry in entries))


def deposit(amount, balance):
    return {"op": "deposit", "n": amount, "balance": balance}


def check_bank(settings):
    Path("BankTrace.cfg").write_text(f"SPECIFICATION TraceSpec CHECK_DEADLOCK FALSE {settings}")
    return precede.tlc("BankTrace.tla")


def list_after_heading(trace):
    """Return the lines of a reason from the first false guard on."""
    texts = [one.text for one in trace.reason]
    return texts[texts.index(f"step {len(trace.states)} cannot be taken:") + 1 :]


@needs_java
@pytest.mark.external
@pytest.mark.usefixtures("folder")
class TestWithCurrentTlc:
    @pytest.fixture(autouse=True)
    def require_postconditions(self):
        if not select_jar().knows_keyword("POSTCONDITION"):
            pytest.skip("this TLC has no POSTCONDITION")

    def test_a_rejected_log_has_a_longest_run_and_the_guard_that_got_furthest(self):
        result = precede.tlc("LockTrace.tla")
        assert (result.failure.title, result.exit_code) == ("postcondition TraceAccepted", 12)
        assert (len(result.trace.actions), result.trace.deepest_states) == (3, 1)
        assert list_after_heading(result.trace)[0].endswith('`holder = "none"`, is false')
        assert '`holder` is "b" (since step 3)' in str(result)

    def test_a_long_log_under_drop_in_has_the_computed_and_the_logged_value(self, capfd):
        write_log(*(deposit(1, 7 if number == 1991 else number) for number in range(1, 2001)))
        assert run(["tlc", "--drop-in", DEPTH_FIRST, "BankTrace", "--trace", "run.json"]) == 10
        trace = precede.read_tla_trace("run.json")
        assert len(trace.actions) == 1990 and "Postcondition" not in capfd.readouterr().err
        assert list_after_heading(trace)[:3] == [
            "a conjunct of `IsDeposit`, `balance' = entry.balance`, cannot be satisfied",
            "`balance'` is 1991",
            "`entry.balance` is 7",
        ]

    def test_states_that_a_constraint_excludes_are_not_counted_and_unchanged_has_both_values(self):
        write_log({"op": "unknown"}, {"op": "audit", "balance": 9})
        trace = check_bank("POSTCONDITION Accepted CONSTRAINT Poor").trace
        assert trace.deepest_states == 2 and any("another may be the intended" in one.text for one in trace.reason)
        assert list_after_heading(trace)[:3] == [
            "a conjunct of `IsAudit`, `UNCHANGED vars`, cannot be satisfied",
            "`balance` is 1",
            "`balance'` is 9",
        ]

    def test_a_constraint_that_rejects_the_first_entry_is_named(self):
        write_log(deposit(3, 3))
        trace = check_bank("POSTCONDITION Accepted CONSTRAINT Poor").trace
        assert not trace.actions
        assert list_after_heading(trace)[:2] == ["a guard of `Poor`, `(balance < 3)'`, is false", "`balance'` is 3"]

    def test_a_property_on_the_queue_gets_the_same_reason(self):
        write_log(deposit(1, 1), deposit(2, 3), deposit(1, 5), deposit(1, 6))
        result = check_bank("PROPERTY Matched")
        assert (result.exit_code, len(result.trace.actions)) == (13, 2)
        assert list_after_heading(result.trace)[1:3] == ["`balance'` is 4", "`entry.balance` is 5"]

    def test_both_conjuncts_ran_if_one_gives_a_variable_its_value_and_one_tests_it(self):
        write_log(deposit(1, 1), deposit(1, 5))
        trace = check_bank("POSTCONDITION Accepted").trace
        assert {"balance' = balance + n", "balance' = entry.balance"} <= {
            one.expression for one in trace.assignments[1]
        }
        (skipped,) = (one.text for one in trace.reason if "never ran" in one.text)
        assert "IsAudit" in skipped and "IsDeposit" not in skipped

    def test_any_other_postcondition_gets_only_its_false_part(self):
        write_log(deposit(1, 1))
        result = check_bank("POSTCONDITION Large")
        assert result.trace is None and 'conjunct 2 of 2, `TLCGet("distinct") > 100`, is false' in str(result)
        assert [one["outcome"] for one in result.as_json()["reason"]] == ["is false", "is 2", "conjunct 1 is true"]

    def test_a_log_is_called_rejected_only_if_the_conjunct_on_the_depth_is_false(self):
        write_log(deposit(1, 1))
        assert check_bank("POSTCONDITION AcceptedAndLarge").trace is None
        write_log(deposit(1, 1), deposit(1, 5))
        assert len(check_bank("POSTCONDITION AcceptedAndLarge").trace.actions) == 1

    def test_a_log_that_an_action_constraint_follows_by_the_level(self):
        lines = list_after_heading(precede.tlc("BankLevel.tla").trace)
        assert lines[:3] == [
            "a conjunct of `Follows`, `balance' = value`, cannot be satisfied",
            "`balance'` is 3",
            "`value` is 2",
        ]
        assert "`balance'` is 6" in lines

    def test_an_action_that_the_configuration_supplies_is_followed(self):
        lines = list_after_heading(precede.tlc("BankFollower.tla").trace)
        assert lines[:2] == ["a guard of `TraceNext`, `open`, is false", "`open` is FALSE"]

    def test_the_example_of_the_guide(self):
        guide = (CASES.parents[2] / "docs" / "guides" / "tlc.md").read_text().partition("## Why a log is rejected")[2]
        module, shown = re.findall(r"```\w+\n(.*?)```", guide, re.DOTALL)[:2]
        Path("LockTrace.tla").write_text(module)
        Path("LockTrace.cfg").write_text(re.search(r"configuration is `(.*?)`", guide)[1])
        text = str(precede.tlc("LockTrace.tla"))
        assert [part for part in shown.split("...\n") if part not in text] == []


@pytest.mark.parametrize("year", [2025, 2026])
def test_a_false_postcondition_is_a_violation_however_tlc_words_it(year, folder, java, capsys):
    java((FOLDER / f"LockTrace-{year}.out").read_text(), "exit 10")
    assert run(["tlc", "LockTrace.tla"]) == 12
    assert capsys.readouterr().out.startswith("violated: postcondition TraceAccepted")


@pytest.mark.parametrize(("before", "kind"), [("", None), ("Computing initial states...\n", "postcondition")])
def test_an_assumption_is_false_only_before_the_search(before, kind):
    error = "Error: Assumption line 10, col 18 to line 10, col 56 of module M is false.\n"
    assert parse_saved_output(before + error).kind == kind


def test_a_longest_run_is_stored_as_such_and_blames_no_step(tmp_path):
    trace = replace(make_trace("l = 1", "l = 2"), failure=Failure("postcondition", "Accepted"), deepest_states=2)
    trace.write(tmp_path / "run.json")
    stored = precede.read_tla_trace(tmp_path / "run.json")
    assert stored == trace and not stored.fails_in_last_step
    assert stored.explanation == "the longest runs that TLC found have 1 step"
