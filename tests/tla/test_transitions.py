"""Tests that TLC's labelled state graph has exactly the transitions of the Python model.

"Ours" is the Python side.
"""

from pathlib import Path
from typing import NamedTuple

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.tla_specs import SPEC_MODULES
from precede.checker.tlc.cross_check.comparison import FrozenTlaState
from precede.checker.tlc.cross_check.runner import run_tlc
from precede.checker.tlc.cross_check.transitions import (
    StateNumbering,
    Transition,
    describe_changes,
    iter_precede_transitions,
    iter_tlc_transitions,
)
from tests.common.support.slow_cases import sweep_except
from tests.common.support.tla_runs import calls_of, needs_java

pytestmark = needs_java
MAIN_MODELS = [("rst", ""), ("ks", ""), ("jang", ""), ("gk", ""), ("sa", "K=1")]


class TransitionSets(NamedTuple):
    """The numbers of transitions that both sides have or only one has, and descriptions of the first differences."""

    common: int
    only_ours: int
    only_tlc: int
    examples: tuple[str, ...]

    @property
    def equal(self) -> bool:
        """Whether the relations are the same."""
        return not self.only_ours and not self.only_tlc


def compare_transitions(calls: ModelCalls, bounds: Bounds, graph: Path) -> TransitionSets:
    """Compare the engine's transitions with those in TLC's `graph` file."""
    number = StateNumbering()
    ours = set(iter_precede_transitions(calls, bounds, number))
    theirs = set(iter_tlc_transitions(graph, number))
    states = number.states
    examples = [f"only in precede: {_in_words(t, states)}" for t in sorted(ours - theirs)[:3]]
    examples += [f"only in TLC: {_in_words(t, states)}" for t in sorted(theirs - ours)[:3]]
    return TransitionSets(len(ours & theirs), len(ours - theirs), len(theirs - ours), tuple(examples))


def _in_words(transition: Transition, states: list[FrozenTlaState]) -> str:
    return f"{transition.action}: {describe_changes(dict(states[transition.before]), dict(states[transition.after]))}"


def compare_graphs(model, sends, folder, readings="", settings="", other=None):
    """Compare TLC's graph under `readings` with the engine's under `other` (by default the same readings)."""
    calls = calls_of(model, readings, Bounds(), settings)
    bounds = Bounds(processes=3, sends=sends, dests=calls.model.load, channel=calls.model.channel)
    graph = folder / "graph.dot"
    found = run_tlc(model, calls.loaded.readings, bounds, (), settings=calls.loaded.settings, graph=graph)
    ours = calls_of(model, readings if other is None else other, bounds, settings)
    return found, compare_transitions(ours, bounds, graph)


@pytest.mark.sample(2)
@pytest.mark.parametrize(
    ("model", "settings"), sweep_except(MAIN_MODELS, lambda case: case[0] == "rst", mark=pytest.mark.external)
)
def test_every_labelled_transition_is_the_same(model, settings, tmp_path):
    found, sets = compare_graphs(model, 2, tmp_path, settings=settings)
    assert (sets.common, sets.only_ours, sets.only_tlc) == (found.transitions, 0, 0)


@pytest.mark.sample(4)
@pytest.mark.external
@pytest.mark.parametrize("model", [model for model in SPEC_MODULES if model not in dict(MAIN_MODELS)])
def test_every_labelled_transition_of_any_specification_is_the_same(model, tmp_path):
    found, sets = compare_graphs(model, 2, tmp_path)
    assert sets.common == found.transitions and sets.equal


@pytest.mark.external
def test_another_reading_has_other_transitions_and_an_example_says_which(tmp_path):
    """TLC and the engine get different readings of Jang's algorithm. The report names the differing variable, CI."""
    _, sets = compare_graphs("jang", 2, tmp_path, readings="J-7b", other="J-7a")
    assert sets.only_ours and sets.only_tlc
    assert sets.examples[0].startswith("only in precede: ") and "CI becomes" in " ".join(sets.examples)


@pytest.mark.external
@pytest.mark.parametrize(("model", "readings"), [("cykas", "CY-4b"), ("isolated-buffers", "IB-2b")])
def test_the_transitions_of_held_back_and_evicted_messages_are_the_same(model, readings, tmp_path):
    found, sets = compare_graphs(model, 3, tmp_path, readings=readings)
    assert sets.common == found.transitions and sets.equal
