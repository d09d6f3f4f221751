"""TLC finds a cycle whatever its size, and the run that precede shows for liveness is fair.

They use the selected TLC, so TLA2TOOLS_JAR runs them with a current one.
"""

from itertools import pairwise
from pathlib import Path

import pytest

import precede
from precede.checker.support.java import select_jar
from precede.checker.tlc.common import liveness_repair
from precede.checker.tlc.common.plain_output import parse_saved_output
from tests.common.support.java import needs_java

DIAL = Path(__file__).parents[1] / "cases" / "tla" / "misleading" / "Dial.tla"
RELEASE = pytest.mark.release_only


def test_the_repair_removes_one_call_and_nothing_else():
    jar = select_jar()
    original, repaired = jar.read(liveness_repair.TABLE_CLASS), liveness_repair.repair_table_class(jar)
    if jar.sources >= liveness_repair.FIXED:
        assert original and repaired is None
    else:
        changed = [new for old, new in zip(original, repaired, strict=True) if old != new]
        assert changed == [0] * 3  # the high byte of the method's index is 0 already


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    ("marks", "fingerprint"),
    [(96, 0), *(pytest.param(marks, number, marks=RELEASE) for marks in (96, 192, 386) for number in (1, 2, 3))],
)
def test_a_cycle_that_just_fills_tlcs_table_is_found(marks, fingerprint):
    result = precede.tlc(DIAL, constant={"Marks": marks}, tlc_options=["-fp", str(fingerprint)], messages="none")
    assert (result.exit_code, len(result.trace.actions), result.trace.loop) == (13, marks, 0)


LEVELS = r"""---- MODULE Levels ----
EXTENDS Naturals
VARIABLE level
Up == level < 2 /\ level' = level + 1
Down == level = 2 /\ level' = 0
Spec == level = 0 /\ [][Up \/ Down]_level /\ {fairness}
====
"""
ACTIONS = {"Up": {0: 1, 1: 2}, "Down": {2: 0}}
"""The next level after each level at which the action is enabled."""
BOTH = r"WF_level(Up) /\ WF_level(Down)"


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    ("fairness", "formula"),
    [
        (BOTH, "~(level = 2 ~> level = 0)"),
        ("WF_level(Up)", "[]<>(level = 0)"),
        pytest.param(BOTH, "~(level = 1 ~> level = 2)", marks=RELEASE),
        pytest.param(BOTH, r"<>[](level = 1) \/ <>(level = 0 /\ [](level # 2))", marks=RELEASE),
        pytest.param(BOTH, "level = 1 ~> [](level = 1)", marks=RELEASE),
        pytest.param("WF_level(Down)", "~(level = 2 ~> level = 0)", marks=RELEASE),
        pytest.param("WF_level(Up)", "~(level = 0 ~> level = 2)", marks=RELEASE),
    ],
)
def test_the_run_satisfies_the_fairness_of_the_specification(fairness, formula, tmp_path):
    (file := tmp_path / "Levels.tla").write_text(LEVELS.format(fairness=fairness))
    result = precede.tlc(file, property=formula)
    levels = [state["level"] for state in result.trace.states]
    loop = levels[-1:] * 2 if result.trace.stutters else levels[result.trace.loop :]
    assert result.exit_code == 13 and len(loop) > 1 and loop[0] == loop[-1]
    for steps in (steps for name, steps in ACTIONS.items() if name in fairness):
        assert any(steps.get(old) in (None, new) for old, new in pairwise(loop)), result
    assert fairness != BOTH or "more fairness" not in str(result)


@pytest.mark.parametrize(("number", "states", "back_to", "stutters"), [(2, 3, 1, False), (5, 4, None, True)])
def test_stuttering_with_an_earlier_number_is_a_cycle(number, states, back_to, stutters):
    run = "".join(f"State {n}: <Step>\nlevel = {level}\n\n" for n, level in enumerate((0, 1, 2, 0), 1))
    output = parse_saved_output(f"Error: Temporal properties were violated.\n\n{run}State {number}: Stuttering\n")
    assert (len(output.trace), output.back_to, output.stutters) == (states, back_to, stutters)
