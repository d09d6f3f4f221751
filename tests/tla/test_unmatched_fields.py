"""A cross-check names each field that only one side has, first, and does not say that the two agree."""

from pathlib import Path

import pytest

import precede
from precede.checker.tlc.common.values import record
from precede.checker.tlc.cross_check.unmatched_fields import UnmatchedFields, find_unmatched_paths
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parents[1] / "cases" / "tla" / "guarded"


def test_nested_fields_are_named_by_their_path_and_an_empty_set_lacks_none():
    ours = {"log": (frozenset({record(a=1)}),), "network": frozenset({record(to=1, control=record(clock=1, hops=0))})}
    tlc = {"log": (frozenset(),), "network": frozenset({record(to=1, control=record(clock=2))}), "idle": (record(b=1),)}
    assert find_unmatched_paths([ours], [tlc]) == UnmatchedFields(("network.control.hops",), ("idle",))


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    ("model", "module", "code", "ours", "theirs", "last"),
    [
        ("Idle", "MyIdle", 3, "is_idle", [], "incomplete: "),
        ("Last", "MyIdle", 1, "last_sender", [], "precede and TLC disagree on distinct states"),
        ("Idle", "Misnamed", 1, "is_idle", ["idle"], "precede and TLC disagree on the sets of states"),
    ],
)
def test_a_field_without_a_variable_is_named_first_and_last(model, module, code, ours, theirs, last):
    result = precede.tlc(f"{CASES / 'my_idle.py'}:{model}", spec=CASES / f"{module}.tla", sends=2)
    sets, paragraphs = result.as_json()["state_sets"], str(result).split("\n\n")
    assert (result.exit_code, result.agree, result.state_sets.equal) == (code, False, False)
    assert (sets["fields_only_precede"], sets["fields_only_tlc"], sets["fields_left_out"]) == ([ours], theirs, ["me"])
    assert paragraphs[0].startswith(f"cannot be compared: the field {ours} ") and paragraphs[-1].startswith(last)
    assert "the same states" not in str(result)


@needs_java
@pytest.mark.external
def test_a_supplied_module_that_draws_at_random_is_incomplete(tmp_path):
    text = (CASES / "MyIdle.tla").read_text().replace("EXTENDS CausalSystem", "EXTENDS CausalSystem, TLC")
    (tmp_path / "MyIdle.tla").write_text(text.replace('== "none"', '== RandomElement({"none"})'))
    result = precede.tlc(f"{CASES / 'my_idle.py'}:Idle", spec=tmp_path / "MyIdle.tla", sends=1)
    assert result.exit_code == 3 and result.tlc.stopped.startswith("RandomElement at MyIdle.tla:6 ")
