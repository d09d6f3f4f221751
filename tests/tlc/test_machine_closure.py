"""A liveness property that holds costs a second search only if no fair behaviour is known to exist."""

import shutil

import pytest

import precede
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.support.java import select_jar
from precede.checker.tlc.common.config_file import ConfigFile
from precede.checker.tlc.specs.machine_closure import has_fair_behaviour
from precede.checker.tlc.specs.property_parts import PropertyReader
from precede.checker.tlc.specs.spec_setup import SpecRun
from precede.checker.tlc.specs.spec_tools import Tools
from precede.checker.tlc.specs.syntax_tree import parse_module
from precede.checker.tlc.specs.workspace import Workspace
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java

pytestmark = [pytest.mark.external, needs_java]


def test_only_fairness_on_parts_of_the_next_state_action_is_recognised(tmp_path):
    file = CASES / "running" / "Fairness.tla"
    tree = parse_module(Tools(SpecRun(spec=file, jar=select_jar())), Workspace(file, [], tmp_path), "Fairness")

    def is_recognised(text: str) -> bool:
        config = ConfigFile(f"SPECIFICATION {text}")
        return has_fair_behaviour(PropertyReader(tree, config), config)

    expected = {name: name.startswith("Closed") for name in tree.definitions if name.startswith(("Closed", "Open"))}
    assert len(expected) == 18 and {name: is_recognised(name) for name in expected} == expected
    assert is_recognised("ClosedUnfair CONSTRAINT Init") and not is_recognised("ClosedNext CONSTRAINT Init")
    for setting in ("Both <- Set", "Both <- [Fairness] Set"):  # Flip is then no part of Next
        assert is_recognised("FairFlip") and not is_recognised(f"FairFlip CONSTANT {setting}")


def test_fairness_on_each_process_needs_one_search(tmp_path, monkeypatch):
    monkeypatch.setattr(Tools, "probe", lambda *_: pytest.fail("a second search"))
    file = shutil.copy(USER_FILES["Lanes.tla"], tmp_path / "Lanes.tla")
    result = precede.tlc(file, constant={"N": 2, "Top": 2}, property="Arrive", deadlock=False)
    assert result.holds and result.evaluated == {"Arrive": 9}


def test_an_invariant_holds_beside_a_property_that_was_not_checked():
    text = " ".join(str(result := precede.tlc(CASES / "running" / "Tally.tla")).split())
    assert result.exit_code == 3 and text.startswith("incomplete: Grows was not checked: the constraint")
    assert "holds: NotNegative and no deadlock, within the constraint Small" in text
