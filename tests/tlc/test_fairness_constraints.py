"""A constraint can cut off every fair behaviour, whatever the form of the fairness. These tests need no Java."""

from unittest.mock import Mock

import pytest

from precede.checker.tlc.common.config_file import ConfigFile
from precede.checker.tlc.specs import machine_closure


@pytest.mark.parametrize(
    ("fair_actions", "constraint", "is_known"),
    [(["Next"], "", True), (["Next"], "CONSTRAINT Small", False), ([], "CONSTRAINT Small", True)],
)
def test_a_fair_behaviour_is_not_known_to_exist_under_a_constraint(fair_actions, constraint, is_known, monkeypatch):
    formula = Mock(fair_actions=fair_actions, implies_next=lambda action: action == "Next")
    monkeypatch.setattr(machine_closure, "_Formula", lambda reader, config: formula)
    assert machine_closure.has_fair_behaviour(Mock(), ConfigFile(f"SPECIFICATION Spec {constraint}")) is is_known
