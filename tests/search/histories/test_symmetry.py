"""Tests of symmetry reduction in the histories engine: the same verdicts and state counts as the unreduced search.

That engine computes the reachable process states and packets without building global states. The reduction exploits
that processes can be renamed.
"""

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.histories import explore_histories
from precede.checker.support.errors import USAGE, UsageError
from precede.models import Message, Model, Packet, Step

pytestmark = pytest.mark.every_change


def represented_states(notes: tuple[str, ...]) -> int:
    text = next(note for note in notes if note.startswith("by symmetry"))
    return int(text.split("stands for ")[1].split(" ")[0].replace(",", ""))


@pytest.mark.parametrize(
    ("model", "bounds", "asked"),
    [
        pytest.param("ks", Bounds(3, 4), ("CausalOrder", "Minimality"), marks=pytest.mark.slow),
        pytest.param("ks", Bounds(4, 2), ("CausalOrder", "Minimality"), marks=pytest.mark.slow),
        ("jang", Bounds(4, 3, dests="unicast"), ("CausalOrder", "Minimality")),
        pytest.param("rst", Bounds(3, 4), ("CausalOrder", "NoNeedlessDelay"), marks=pytest.mark.slow),
        pytest.param("rst", Bounds(5, 3, dests="unicast"), ("CausalOrder", "NoNeedlessDelay"), marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_the_reduced_search_represents_all_states_of_the_full_search(
    model: str, bounds: Bounds, asked: tuple[str, ...]
) -> None:
    calls = ModelCalls(load_model(model), bounds)
    unreduced = explore_histories(calls, bounds, asked)
    reduced = explore_histories(calls, bounds, asked, by_symmetry=True)
    assert unreduced.local_states and reduced.local_states and reduced.local_states < unreduced.local_states
    assert represented_states(reduced.notes) == unreduced.local_states
    assert [p.verdict for p in reduced.properties] == [p.verdict for p in unreduced.properties]


@pytest.mark.parametrize(
    ("model", "reading"),
    [
        pytest.param("rst", "RST-1b", marks=pytest.mark.slow),
        pytest.param("rst", "RST-2b", marks=pytest.mark.slow),
        pytest.param("ks", "KS-2a", marks=pytest.mark.slow),
        ("ks", "KS-32b"),
        ("jang", "J-3a"),
    ],
)
def test_broken_readings_are_found_with_runs_of_the_same_length(model: str, reading: str) -> None:
    bounds = Bounds(3, 3)
    calls = ModelCalls(load_model(model, [reading]), bounds)
    properties = ("CausalOrder", "NoNeedlessDelay") + (("Minimality",) if calls.has_facts() else ())
    unreduced = explore_histories(calls, bounds, properties)
    reduced = explore_histories(calls, bounds, properties, by_symmetry=True)
    assert [(p.verdict, p.trace_length) for p in reduced.properties] == [
        (p.verdict, p.trace_length) for p in unreduced.properties
    ]


@pytest.mark.parametrize(("model", "reading"), [("rst", "RST-5b"), pytest.param("ks", "KS-6c", marks=pytest.mark.slow)])
def test_readings_that_order_destinations_by_number_are_refused(model: str, reading: str) -> None:
    bounds = Bounds(3, 3)
    with pytest.raises(UsageError, match="--symmetry does not apply"):
        explore_histories(
            ModelCalls(load_model(model, [reading]), bounds), bounds, ("NoNeedlessDelay",), by_symmetry=True
        )


class FirstSpeaksOnce(Model):
    """Process 1 sends only before it has delivered anything: the processes are not alike."""

    def start(self, me, processes):
        return (me, 0)

    def send(self, state, message: Message):
        me, count = state
        if me == 1 and count:
            return None
        return Step(state, tuple(Packet(me, d, message, 0) for d in sorted(message.dests)))

    def receive(self, state, packet):
        return Step((state[0], 1), delivered=(packet.message,))


def test_a_model_that_tells_processes_apart_is_noticed() -> None:
    bounds = Bounds(3, 3)
    calls = ModelCalls(LoadedModel("first", FirstSpeaksOnce(), {}, True), bounds)
    with pytest.raises(UsageError, match="behaves differently when its processes are renamed"):
        explore_histories(calls, bounds, ("CausalOrder",), by_symmetry=True)


def test_symmetry_is_refused_for_semantic_order(capsys) -> None:
    assert run(["check", "gk", "--channel", "unordered", "--sends", "2", "--symmetry"]) == USAGE
    assert "--symmetry does not apply" in capsys.readouterr().err
