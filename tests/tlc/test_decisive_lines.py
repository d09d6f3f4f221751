"""A reason cites the line with the mistake, and nothing replaces what TLC has said correctly.

The expected lines are read off the modules in tests/cases/tla/reasons. TLA2TOOLS_JAR runs this with a current TLC.
"""

import pytest

import precede
from precede.checker.output.viewer.tla_document import build_tla_document
from precede.checker.support.java import select_jar
from precede.checker.tlc.specs.pluscal_map import AlgorithmMap
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java


def check(module, **options):
    return precede.tlc(CASES / "reasons" / f"{module}.tla", workers=1, **options)


def list_steps(result):
    return [(action.name.partition("(")[0], action.location) for action in result.trace.actions]


def list_cited(findings):
    return [(one.location.partition(" ")[0], one.text) for one in findings if one.location]


@needs_java
@pytest.mark.external
class TestWithTlc:
    def test_actions_under_enabled_keep_their_names_and_places(self):
        assert list_steps(check("Ping")) == [("Ask", "Ping.tla:4"), ("Hear", "Ping.tla:5"), ("Hear", "Ping.tla:5")]

    def test_a_pluscal_step_is_at_its_label_and_has_one_name(self):
        result = check("Wallet", invariant="Solvent")
        assert list_steps(result) == [("owner", "Wallet.tla:6 (label act)")]
        assert ("Wallet.tla:10", "`coins := coins - 2` ran in step 1, `owner`") in list_cited(result.trace.reason)
        ran = set(result.trace.executed[1]) - {"Wallet.tla:6"}  # a current translator maps a line to the label too
        assert ran == {"Wallet.tla:9", "Wallet.tla:10", "Wallet.tla:11"}

    def test_a_part_of_a_variable_is_not_credited_to_the_assignment_of_another(self):
        cited = [place for place, _ in list_cited(check("Inbox", invariant="Inv").trace.reason)]
        assert cited.count("Inbox.tla:5") == 1  # for `n`, but not for `box["a"]`

    def test_coverage_claims_nothing_about_an_action_without_a_row(self):
        result = check("Outlet", coverage=True)
        never = [count.action for count in result.coverage if count.never]
        assert "every action" not in str(result)
        assert never == ["S!Recall"] or "each action in this table was taken" in str(result)

    def test_a_run_without_its_last_state_names_no_step(self, tmp_path):
        if not select_jar(None).is_old:
            pytest.skip("a current TLC prints the state")
        trace = check("Badge").trace
        assert trace.explanation == "Red is false in a state that seems to be missing from TLC's run"
        assert not build_tla_document(trace)["marksLastStep"]
        trace.write(tmp_path / "t.json")
        assert precede.read_tla_trace(tmp_path / "t.json") == trace

    def test_a_refinement_explains_the_disjunct_with_the_fewest_false_conjuncts(self):
        reason = check("Store").trace.reason
        assert list_cited(reason)[:4] == [
            ("Stock.tla:17", "`Next` is false"),
            ("Stock.tla:16", "disjunct 3 of 3, `Sell`, is false"),
            ("Stock.tla:13", "`sold' = (sold + 1) % 4` is false"),
            ("Store.tla:9", "`UNCHANGED <<back, sold>>` ran in step 3, `Sell`"),
        ]
        assert "left out: 2 other disjuncts" in [one.text for one in reason]

    def test_an_undefined_conjunct_of_another_disjunct_hides_neither_the_nearest_nor_the_conditions(self):
        trace = check("Line", property="Abstract").trace
        assert list_cited(trace.reason)[1:3] == [
            ("Line.tla:11", "disjunct 2 of 2, `Serve`, is false"),
            ("Line.tla:9", "`served' = served + 1` is false"),
        ]
        assert [one.text for one in trace.conditions[1]] == ["`queue # <<>>` was true", "`queue` was <<7>>"]
        assert [one.text for one in trace.conditions[2] if not one.depth] == [
            "`Idle` was true",
            "`desk' <= 1` was true",
            "`desk > 5` was true",
        ]

    def test_a_step_that_only_moves_on_leads_to_the_condition_that_let_the_process_in(self, tmp_path):
        trace = check("Mutex", invariant="Alone").trace
        assert "the conditions in step 3, `look(2)`, which led to step 4:" in [one.text for one in trace.reason]
        cited = list_cited(trace.reason)
        assert ("Mutex.tla:7", "`~locked` was true") in cited
        assert ("Mutex.tla:8", "`locked := FALSE` ran in step 2, `take(1)`, and changed nothing") in cited
        assert {step: lines[-1].text for step, lines in trace.conditions.items()} == {
            1: "`locked` was FALSE",
            3: "`locked` was FALSE",
        }
        trace.write(tmp_path / "t.json")
        assert precede.read_tla_trace(tmp_path / "t.json") == trace

    def test_a_procedure_without_return_is_named_and_the_deadlock_is_not_called_an_end(self):
        result = check("Errand")
        assert [(one.location, one.text) for one in result.trace.reason] == [
            ("", 'the processes 1 and 2 are at the label "Error"'),
            ("Errand.tla:6 (label pay)", "the procedure `Buy` ends without `return` in step 4, `pay(2)`"),
        ]
        assert list_steps(result)[1] == ("pay", "Errand.tla:6")
        assert "--no-deadlock" not in str(result)

    def test_a_deadlock_names_the_false_guard_of_each_action_first(self):
        assert list_cited(check("Pipe").trace.reason)[:2] == [
            ("Pipe.tla:9", "a guard of `Write`, `Len(pipe) < Capacity`, is false"),
            ("Pipe.tla:11", "a guard of `Read`, `Len(pipe) >= Batch`, is false"),
        ]


@pytest.mark.parametrize(("label", "origin"), [("act", (2, " (label act)")), ("", None)])
def test_the_step_of_an_algorithm_that_is_one_loop_begins_at_that_loop(label, origin):
    algorithm = f"--algorithm A {{ {{\n{label and 'act:'} while (TRUE) {{\neither x := 1\nor x := 2 }} }} }}"
    translation = "BEGIN TRANSLATION\nNext == \\/ x' = 1\n        \\/ x' = 2\nEND TRANSLATION"
    mapping = AlgorithmMap(f"{algorithm}\n{translation}", lambda: "")
    assert (mapping.find_origin(6), mapping.find_step_start(3, label)) == (origin, 2)
