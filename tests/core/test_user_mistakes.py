"""Tests of the messages that users get for mistakes in their own models and properties, such as hidden state or
dependence on set order. Exit code 75 means an error in the model, and 11 an undeliverable message."""

from pathlib import Path, PurePosixPath

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.support.errors import PropertyError, UsageError
from precede.models import Model, Packet, Step

CASES = Path(__file__).parents[1] / "cases" / "check"


class Heard(Model):
    """Stores the set of the senders that it has heard."""

    claims = ("Delivery",)

    def start(self, me, processes):
        return frozenset()

    def send(self, state, m):
        return Step(state, tuple(Packet(m.sender, d, m, None) for d in m.dests))

    def receive(self, state, p):
        return Step(state | {p.sender}, (), (p.message,))


def test_a_property_must_not_depend_on_set_order():
    assert check(Heard, sends=2, property=[lambda state: sorted(state) != [2, 1]]).verdict == "holds"
    for judge in (lambda state: list(state) != [2, 1], lambda states: list(states[2]) != [2, 1]):
        with pytest.raises(PropertyError, match="depends on the iteration order of a set"):
            check(Heard, sends=2, property=[judge])


def test_a_path_is_a_value_although_it_caches_its_text():
    class Paths(Heard):
        def start(self, me, processes):
            return PurePosixPath("log")

        def receive(self, state, p):
            return None if str(state) == "log/1" else Step(state / str(p.sender), (), (p.message,))

    assert check(Paths, sends=2).properties["Delivery"].trace_length == 3


@pytest.mark.parametrize(
    ("model", "says"), [("equal_values.py:SetOrder", "order of a set"), ("hidden_state.py:OnSelf", "outside its state")]
)
def test_a_simulation_refuses_an_impure_model(model, says, capsys):
    assert run(["study", "simulate", f"{CASES}/{model}", "--processes", "3"]) == 75
    assert says in capsys.readouterr().err


def test_errors_name_the_fix_and_the_flag_that_was_given():
    with pytest.raises(UsageError, match=r"width: int = parameter\("):
        check(f"{CASES}/equal_values.py:OneTrue", set={"width": 2})
    with pytest.raises(UsageError, match=r"^--assume-symmetry does not apply"):
        check("rst", sends=2, lose=1, assume_symmetry=True)


def test_the_report_of_a_stuck_state_says_that_new_sends_remain_possible(capsys):
    assert run(["check", f"{CASES}/equal_values.py:OneTrue", "--sends", "3"]) == 11
    out = capsys.readouterr().out
    assert "without a new send, nothing more can happen" in out and "nothing can happen any more" not in out
