"""A reason is short, cites the right step, and ends. Expected lines are read off tests/cases/tla/ends."""

import shutil
import time
from dataclasses import replace

import pytest

import precede
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.cli import run
from precede.checker.output.viewer.tla_document import build_tla_document
from precede.checker.tlc.specs.explanation import runner
from precede.checker.tlc.specs.workspace import Workspace
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java

FOLDER = CASES / "ends"


def check(module, folder=FOLDER, **options):
    return precede.tlc(folder / f"{module}.tla", workers=1, messages="none", **options)


@needs_java
@pytest.mark.external
class TestWithTlc:
    def test_unused_definitions_add_no_substitutions(self, tmp_path, monkeypatch):
        counts = {}

        def count(tools, search, parse, trace, locate):
            formulas = parse()
            symbols = {node.operator for node in formulas.walk(formulas.checked)} - {None}
            counts.update({one.span.module: len(formulas.meanings(one)) for one in symbols if one.name == "queue"})
            return explain(tools, search, parse, trace, locate)

        explain = runner._explain
        monkeypatch.setattr(runner, "_explain", count)
        for name in ("Branches.tla", "Branches.cfg", "Ledger.tla", "Pipe.tla"):
            shutil.copy(USER_FILES[name], tmp_path / name)
        assert "`total' = total + Head(queue)` is false" in str(check("Branches", tmp_path))
        assert counts == {"Branches": 0, "Ledger": 1, "Pipe": 1}

    @pytest.mark.parametrize("is_users_limit", [False, True])
    def test_a_limit_ends_the_work_in_python_and_the_counterexample_stays(self, is_users_limit, monkeypatch):
        def shorten(tools, seconds):
            tools.run = replace(tools.run, time_limit=0.1 if is_users_limit else None)
            return explaining(tools, seconds if is_users_limit else 0.1)

        explaining = runner.explaining
        monkeypatch.setattr(runner, "explaining", shorten)
        monkeypatch.setattr(runner, "_explain", lambda *arguments: [time.sleep(0.1) for _ in range(300)])
        result = check("Claims")
        assert (result.exit_code, len(result.trace.actions)) == (11, 3)
        assert "there is no explanation of the deadlock: the time limit of 0.1 s was reached" in result.warnings

    @pytest.mark.parametrize(("deadlock", "code"), [(False, 13), (True, 11)])
    def test_a_rejected_log_begins_with_both_values(self, deadlock, code):
        result = check("Stock", deadlock=deadlock)
        assert [one.text for one in result.trace.brief[:3]] == [
            "a conjunct of `LoggedSell`, `shelf' = line.left`, cannot be satisfied",
            "`shelf'` is 2",
            "`line.left` is 1",
        ]
        assert result.exit_code == code and "`Log`" not in str(replace(result, verbose=True))

    @pytest.mark.parametrize(("guard", "cited"), [
        ('held["b"] \\cap {"key"} = {}', [("Claims.tla:4", "ran in step 2, `Next`")]),
        ('{k \\in held["b"] : k = "key"} = {}', []),
    ])  # fmt: skip
    def test_no_assignment_to_another_element_is_cited(self, guard, cited, tmp_path):
        text = (FOLDER / "Claims.tla").read_text().replace('held["b"] \\cap {"key"} = {}', guard)
        (tmp_path / "Claims.tla").write_text(text)
        reason = check("Claims", tmp_path).trace.brief
        assert [(one.location, one.outcome) for one in reason if "ran in step" in one.outcome] == cited

    @pytest.mark.parametrize("fairness", ["", "WF_vars(Bump) /\\ "])
    def test_liveness_has_each_false_alternative_before_any_word_on_fairness(self, fairness, tmp_path):
        text = (FOLDER / "Booking.tla").read_text()
        (tmp_path / "Booking.tla").write_text(text.replace("WF_vars", f"{fairness}WF_vars"))
        reason = check("Booking", tmp_path, property="Ends", deadlock=False).trace.brief
        cited = [one.location for one in reason if one.role.startswith("a guard") or "fairness" in one.text]
        assert cited[:3] == ["Booking.tla:8", "Booking.tla:9", "Booking.tla:10"]

    def test_an_unfair_process_that_would_reach_the_goal_gets_its_keyword(self):
        assert "`fair process`" in " ".join(str(check("Belt", property="Boxed", deadlock=False)).split())

    def test_a_run_that_ends_has_its_hint_first_and_a_reason_of_one_screen(self, monkeypatch):
        def record(workspace):
            longest.extend(max(map(len, module.text.split("\n"))) for module in workspace.modules.values())
            return write(workspace)

        longest, write = [], Workspace.write
        monkeypatch.setattr(Workspace, "write", record)
        result = check("Wide")
        text = str(result)
        assert "--no-deadlock" in text.split("\n")[0] and text.count("--no-deadlock") == 1
        reason = text[text.index("Why no action") :].partition("\n\n")[0]
        assert 20 < len(reason.split("\n")) <= 40 and "`Reopen`" in reason
        assert ["n: 1 -> 2" in str(replace(result, verbose=flag)) for flag in (False, True)] == [False, True]
        assert max(longest) < 20_000, "the bundled TLC reads a line in quadratic time"

    def test_a_function_on_a_set_of_functions_keeps_its_keys(self):
        """The bundled TLC by itself gives `old` only one key."""
        result = check("Lazy", invariant="Short")
        assert result.exit_code == 12 and result.trace.as_json()["initial"]["old"].count(":> 0") == 3
        assert "PrecedeTLC" not in str(replace(result, verbose=True))

    def test_a_log_that_differs_has_the_computed_and_the_logged_value_first(self):
        reason = check("Meter", property="Matched", deadlock=False).trace.brief
        assert [one.text for one in reason[1:3]] == ['`used\'["a"]` is 7', "`Log[3].now` is 9"]

    def test_a_value_behind_a_let_is_not_dated_to_a_step_that_did_not_set_it(self):
        (load,) = [one for one in check("Desks", invariant="Light").trace.brief if one.expression == "r.load"]
        assert load.outcome == "is 5" and load.step in (None, 1)

    def test_the_verdict_shows_that_a_defined_invariant_was_not_checked(self):
        assert str(check("Scan")).startswith(
            "holds: no deadlock; no invariant was checked: --invariant can name Wanted"
        )

    def test_a_failed_assertion_has_the_value_and_its_assignment(self):
        reason = [one.text for one in check("Wire").trace.brief]
        assert reason[1:] == ["`cash` is -3", "`cash := cash - 4` ran in step 4, `Pay(2)`"]

    def test_a_variable_that_the_specification_omits_is_named(self):
        result = check("Half")
        assert result.verdict == "error" and "mail = null" in result.failure.name

    def test_the_page_marks_a_call_and_no_false_disjunct(self):
        (section,) = build_tla_document(check("Voter", invariant="sent = {}").trace)["pane"]["sections"]
        assert [line for _, line in section["lines"]] == [7, 8, 9, 3]

    def test_a_jump_of_pluscal_is_cited_at_its_statement(self):
        trace = check("Proc", invariant='~(x = 4 /\\ pc[1] = "p")').trace
        jumps = [one for lines in trace.assignments.values() for one in lines if one.outcome == "changed `pc`"]
        lines = [int(one.location.split()[0].removeprefix("Proc.tla:")) for one in jumps]
        assert lines == [28, 13, 30, 19, 23, 13, 32]  # in step 4, the `if` ends without a jump


@pytest.mark.slow
@pytest.mark.parametrize(("module", "config", "tlc_code", "code", "words"), [
    ("Early", "Early", 0, 3, "the postcondition Accepted is true"),
    ("Lamp", "LampPossible", 10, 12, "no state satisfies Broken"),
    ("Lamp", "LampTwo", 13, 13, "temporal properties Full and Dark"),
])  # fmt: skip
def test_the_verdict_for_the_output_of_a_current_tlc(module, config, tlc_code, code, words, java, capsys):
    java((FOLDER / f"{config}-2026.out").read_text(), f"exit {tlc_code}")
    assert run(["tlc", str(FOLDER / f"{module}.tla"), "--config", str(FOLDER / f"{config}.cfg")]) == code
    assert words in " ".join(capsys.readouterr().out.split())
