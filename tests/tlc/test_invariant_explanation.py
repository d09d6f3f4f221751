"""`precede tlc` says why an invariant is false. The expected values are read off the specifications and their runs."""

import json
from dataclasses import replace

import pytest

import precede
from precede.checker.cli import run
from precede.checker.tlc.specs.spec_tools import Tools
from precede.checker.tlc.traces.findings import Finding
from precede.checker.tlc.traces.trace_text import trace_lines
from tests.common.support.tla_cases import CASES, find_counterexample
from tests.common.support.tla_runs import needs_java
from tests.common.support.tla_traces import make_trace

FORMS = CASES / "explained" / "Forms.tla"
STEPS = CASES / "explained" / "Steps.tla"


def list_findings(trace):
    return [(one.text, one.step) for one in trace.why]


@needs_java
@pytest.mark.external
class TestWithTlc:
    def test_the_false_conjunct_has_its_variables_values_and_steps(self, tmp_path):
        trace = find_counterexample("explained/Two")
        first = trace.why[0]
        assert (first.location, first.role, first.outcome) == (
            "Two.tla:14",
            "conjunct 2 of 3",
            "is false for p = 1, q = 3",
        )
        assert list_findings(trace)[1:] == [
            ('`at[p] = "in"` is true', None),
            ('`at[1]` is "in"', 2),
            ('`at[q] = "in"` is true', None),
            ('`at[3]` is "in"', 1),
            ("the premise, `p < q`, is true", None),
            ("conjuncts 1 and 3 are true", None),
        ]
        assert any(
            line.startswith("1  Enter") and line.endswith("<- sets at[3]") for line in map(str, trace_lines(trace))
        )
        trace.write(tmp_path / "t.json")
        assert precede.read_tla_trace(tmp_path / "t.json") == trace

    def test_each_part_of_the_language_is_followed(self):
        found = list_findings(find_counterexample("explained/Forms"))
        expected = [
            ("`\\A i, j \\in DOMAIN items : i < j => Before(items[i], items[j])` is false for i = 1, j = 2", None),
            ("`Before(items[i], items[j])` is false (in its definition, a = [n |-> 2], b = [n |-> 1])", None),
            ("`got[a][2].n` is 1, which is not in `2..5`", 2),
            ('`pairs` contains <<0, "a::b">>, which is not in `{1} \\X STRING`', 1),
            ('the premise, `text = "a::b"`, is true', None),
            ("`Head(got[p]).n` is 2", None),
            ("`got[b]` is <<>>", 0),
            ("`Sum(got[First])` is 3", None),
            ("`ENABLED Tick` is false", None),
            ("`\\A p \\in Nodes : Test(p)` is false for p = a", None),
        ]
        assert [one for one in found if one in expected] == expected

    def test_an_undefined_later_conjunct_leaves_the_first_explained_in_one_run(self, monkeypatch):
        searches, run_tlc = [], Tools.run_tlc

        def record(tools, search, *arguments, **options):
            searches.append(search)
            return run_tlc(tools, search, *arguments, **options)

        monkeypatch.setattr(Tools, "run_tlc", record)
        result = precede.tlc(FORMS, invariant="Guarded", messages="none", workers=1)
        assert list_findings(result.trace)[-2:] == [("`clock` is 3", 3), ("TLC could evaluate no more", None)]
        assert (result.exit_code, len(searches)) == (12, 3)  # the last one follows the assignments

    def test_a_property_that_is_an_invariant_is_followed_through_a_reference(self):
        result = precede.tlc(FORMS, property="Always", messages="none", workers=1)
        assert [one["expression"] for one in result.as_json()["why"]] == ["Guarded!1", "Early", "clock < 3", "clock"]

    def test_without_an_explanation_the_verdict_stands(self):
        result = precede.tlc(FORMS, invariant="Shallow", messages="none", workers=1)
        assert (result.exit_code, result.trace.why) == (12, ())
        assert any("invariant is false: it uses TLCGet" in warning for warning in result.warnings)

    def test_choose_picks_what_it_picked_in_the_search_and_an_instance_keeps_its_own_variable(self):
        found = list_findings(precede.tlc(STEPS, invariant="Inv", messages="none", workers=1).trace)
        assert {('`CHOOSE name \\in names : TRUE` is "zoe"', None), ("`Gauge!level` is 3", None)} <= set(found)
        assert [one for one in found if one[0].startswith("`level`")] == [("`level` is 2", 2)]

    def test_an_action_property_has_its_values_before_and_after_the_step(self):
        trace = precede.tlc(STEPS, property="Grows", messages="none", workers=1).trace
        assert set(list_findings(trace)) >= {
            ("`tank'[2]` is 3", 2),
            ("`tank[2]` is 7", 1),
            ("`(\\A i \\in 1..2 : tank[i] >= 5)'` is false for i = 2", None),
            ("`level` is 1", 1),
            ("`level'` is 2", 2),
            ("`sum` is 12", None),
            ("`sum'` is 8", None),
        }
        assert not any(one.expression == "names" for one in trace.why)

    def test_a_refinement_is_followed_into_its_instance(self):
        trace = precede.tlc(STEPS, property=["[][level' > level]_level", "Refines"], messages="none", workers=1).trace
        texts = [one.text for one in trace.why]
        start = texts.index("`level' > level` is false")
        assert (texts[0], texts[start + 1]) == ("`Gauge!level` is 7", "`Gauge!level'` is 3")


@pytest.mark.parametrize(("field", "value"), [("depth", -1), ("depth", 10**9), ("step", 2), ("outcome", None)])
def test_a_damaged_explanation_is_refused(field, value, tmp_path):
    document = replace(make_trace("x = 0", "x = 1"), why=(Finding(expression="x", outcome="is 1", step=1),)).as_json()
    document["why"][0][field] = value
    (tmp_path / "t.json").write_text(json.dumps(document))
    assert run(["trace", "show", str(tmp_path / "t.json")]) == 153
