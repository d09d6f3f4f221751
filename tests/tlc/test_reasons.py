"""The short reason for a violation, and the places in a PlusCal algorithm. Expected lines are read off the modules."""

import shutil
import subprocess
from dataclasses import replace

import pytest

import precede
from precede.checker.support.errors import SpecificationError
from precede.checker.support.java import find_java, select_jar
from precede.checker.tlc.specs import pluscal
from precede.checker.tlc.specs.explanation.brief import abridge, compose
from precede.checker.tlc.specs.pluscal_map import AlgorithmMap
from precede.checker.tlc.traces.findings import Finding
from precede.checker.tlc.traces.messages import find_messages
from precede.checker.tlc.traces.trace_text import chart_of
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java
from tests.common.support.tla_traces import make_trace

FOLDER = CASES / "explained"


def check(module, folder=FOLDER, **options):
    return precede.tlc(folder / f"{module}.tla", workers=1, **options)


def list_reason(result):
    return [(one.location, one.text) for one in result.trace.reason]


def translate_in_place(module, folder):
    file = shutil.copy(FOLDER / f"{module}.tla", folder)
    command = [find_java(), "-cp", select_jar(None).path, "pcal.trans", "-nocfg", file]
    subprocess.run(command, check=True, capture_output=True)
    return folder / f"{module}.tla"


@needs_java
@pytest.mark.external
class TestWithTlc:
    @pytest.mark.parametrize("options", [{}, {"property": "AllLeave", "deadlock": False}])
    def test_a_stuck_run_has_the_guard_that_got_furthest_and_the_lines_that_kept_it_false(self, options):
        result = check("Dock", **options)
        guard, value = [one for one in result.trace.reason if one.role or one.expression == "taken"][:2]
        setter = next(one for one in result.trace.reason if one.outcome.startswith("ran in"))
        kept = next(one for one in result.trace.reason if " kept " in one.outcome)
        assert (guard.location, guard.expression, value.text) == ("Dock.tla:10", "taken = FALSE", "`taken` is TRUE")
        assert (setter.location, setter.expression) == ("Dock.tla:12", "taken' = TRUE")
        assert "`Leave` at line 22" in kept.text.replace("Dock.tla:", "line ")
        assert "a guard of `Lift" in str(result)
        assert ["what assigns" in str(replace(result, verbose=flag)) for flag in (False, True)] == [False, True]

    def test_a_run_that_ends_has_one_sentence_and_no_word_of_an_unused_action(self):
        result = check("Phase", verbose=True)
        assert list_reason(result)[:5] == [
            ("Phase.tla:5", 'no guard accepts `stage` = "spinning", which this line has set in step 2'),
            ("Phase.tla:8", 'a guard of `Next`, `stage = "wash"`, is false'),
            ("Phase.tla:9", 'a guard of `Next`, `stage = "rinse"`, is false'),
            ("Phase.tla:10", 'a guard of `Next`, `stage = "spin"`, is false'),
            ("", "the conditions in step 2, `Rinse`:"),
        ]
        assert "In full:" in str(result) and "SpinGently" not in str(result)
        assert check("Phase", deadlock=False, invariant='stage # "dry"').holds

    def test_a_reason_that_omits_fairness_conditions_does_not_say_only(self):
        reason = check("Chores", property="Done", deadlock=False).trace.reason
        assert [one.text for one in reason if "fairness" in one.text] == [
            "`Do(5)` stays enabled, but no fairness condition covers it",
            "the fairness conditions include `WF_n(Do(0))`",
            "more fairness would exclude this run; whether the property then holds was not checked",
        ]

    def test_an_invariant_has_the_assignment_that_set_its_value(self):
        lines = list_reason(check("Audit", invariant="NobodyBroke"))
        location, text = lines[lines.index(("", 'the conditions in step 2, `Transfer("bob", "ann")`:')) - 1]
        assert location == "Audit.tla:9" and text.endswith('ran in step 2, `Transfer("bob", "ann")`')

    def test_an_assertion_has_its_step_its_process_and_the_value_that_it_would_see(self, tmp_path):
        result = check("Purse", deadlock=False)
        assert list_reason(result)[:3] == [
            ("Purse.tla:8 (label pay)", '`coins >= 0` is false in `pay("bo")`, a step of the process Buyer'),
            ("", "`coins` would be -1"),
            ("Purse.tla:7 (label pay)", "`coins := coins - 2` runs before it in that step"),
        ]
        assert result.trace.executed[3] == ("Purse.tla:7", "Purse.tla:8")
        assert result.trace.sources["Purse.tla"][7].strip() == "assert coins >= 0;"
        result.trace.write(tmp_path / "t.json")
        assert precede.read_tla_trace(tmp_path / "t.json") == result.trace

    def test_an_assertion_behind_a_primed_argument_has_its_step(self, tmp_path):
        lines = ["---- MODULE M ----", "EXTENDS Integers, TLC", "VARIABLE x", 'Check(v) == Assert(v < 2, "big")']
        lines += ["Up(k) == x' = x + k /\\ Check(x')", "Init == x = 0", "Next == \\E k \\in {1} : Up(k)", "===="]
        (tmp_path / "M.tla").write_text("\n".join(lines))
        assert list_reason(check("M", tmp_path)) == [("M.tla:5", "`Check(x')` fails an assertion in `Up(1)`")]

    def test_macros_procedures_and_branches_are_cited_where_they_stand(self):
        trace = check("Turnstile").trace
        assert [one.location for one in trace.reason if one.location and not one.depth] == [
            "Turnstile.tla:27 (label b)",
            "Turnstile.tla:14 (label i1)",
        ]
        lines = [sorted(int(place.partition(":")[2]) for place in trace.executed[step]) for step in (1, 2)]
        assert lines == [[10, 11, 21], [23, 24, 25]]
        assert find_messages(trace).processes == ["1", "2", "3"]

    def test_an_error_and_the_steps_cite_the_algorithm_and_not_the_translation_in_the_file(self, tmp_path):
        file = translate_in_place("Till", tmp_path)
        result = check("Till", tmp_path, deadlock=False)
        assert result.failure.location == f"{file}:8 (label cash2)"
        trace = result.trace or check("Till", tmp_path, invariant="cash < 4").trace  # an old TLC prints no run
        places = {(action.name.partition("(")[0], action.location) for action in trace.actions}
        assert places == {("look", "Till.tla:6"), ("take", "Till.tla:7"), ("cash2", "Till.tla:8")}

    @pytest.mark.parametrize(("has_compiler", "line"), [(True, 9), (False, 8)])
    def test_an_unknown_name_is_at_its_statement_or_else_at_its_label(self, has_compiler, line, tmp_path, monkeypatch):
        if not has_compiler:
            monkeypatch.setattr(pluscal, "MAPPING_PROGRAM", "no program")
        (tmp_path / "Till.tla").write_text((FOLDER / "Till.tla").read_text().replace("Tail(", "Rest("))
        with pytest.raises(SpecificationError, match=rf"Till.tla:{line} \(label cash2\): Unknown operator"):
            check("Till", tmp_path)


def test_each_process_of_an_algorithm_has_a_line_with_or_without_messages():
    states = ['pc = <<"a", "b", "c">>; net = {}', 'pc = <<"a", "d", "c">>']
    silent = replace(make_trace(*states, actions="b"), processes=("1", "2", "3"))
    assert [row.columns for row in chart_of(silent, find_messages(silent)).rows] == [(1,)]
    talking = make_trace(*states, "net = {[from |-> 1, to |-> 2]}", "net = {}", actions="b Send Receive")
    assert find_messages(talking).processes == ["1", "2"]
    assert find_messages(replace(talking, processes=silent.processes)).processes == ["1", "2", "3"]


@pytest.mark.parametrize("end", ["; y := 1", " }", " end if", " else skip"])
def test_an_assignment_is_quoted_up_to_its_end(end):
    text = f"--algorithm A\na: x := {{\"a;}}\"}} \\* note\n{end}\nBEGIN TRANSLATION\nx' = 1\ny' = 2\nEND TRANSLATION"
    algorithm = AlgorithmMap(text, lambda: "mapped 2 3 x' = 1\nmapped 2 3 y' = 2")
    assert [algorithm.quote_assignment(line) for line in (5, 6)] == ['x := {"a;}"}', ""]


def test_a_deep_formula_keeps_its_witness_and_its_value_in_twelve_lines():
    chain = [Finding(depth, "M.tla:1", "", f"F{depth}", "is false") for depth in range(30)]
    chain[5] = chain[5]._replace(outcome="is false for p = 1")
    origin = Finding(0, "M.tla:2", "", "x' = 1", "ran in step 1")
    reason = compose([*chain, Finding(30, "", "", "x", "is 1")], [], [origin])
    assert [one.expression for one in reason] == ["F0", "F5", *(f"F{n}" for n in range(22, 30)), "x", "x' = 1"]
    assert [one.depth for one in reason] == [*range(11), 0]


def test_a_long_reason_loses_details_first_and_then_whole_guards_and_says_how_many():
    guards = [Finding(0, "M.tla:1", f"a guard of `A{n}`", f"x{n} > y", "is false") for n in range(6)]
    lines = [line for n, guard in enumerate(guards) for line in (guard, Finding(1, "", "", f"x{n}", "is 0"))]
    assert abridge(lines, 12, "guard") == lines
    assert abridge(lines, 9, "guard") == [*lines[:4], *guards[2:], Finding(outcome="left out: 4 lines of detail")]
    last = Finding(outcome="left out: 3 guards and 5 lines of detail")
    assert abridge(lines, 5, "guard") == [*lines[:2], *guards[1:3], last]
