"""Tests of symmetry reduction in the explicit-state engine, against the search of all states (storage mode "rows").

An orbit is a set of states that differ only by a renaming of processes. The search stores one state per orbit, must
report the same counts and verdicts, and must refuse asymmetric models. To detect those, it first explores about `tried`
states without reduction, and also makes random walks. A reading such as KS-2a is one interpretation (variant a) of an
ambiguous step (KS-2) of a paper; each model lists its own.
"""

import json
import signal
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from precede.checker.cli import run as precede
from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.symmetry import process_symmetry
from precede.checker.support.errors import UsageError
from precede.models import Message, Packet, Step
from precede.models.null import Null
from tests.common.support.state_searches import (
    ALL_PROPERTIES,
    GlobalState,
    assert_counterexamples_replay,
    comparable_fields,
    explore_model,
    iter_states,
)

MODELS = ("rst", "ks", "jang")
SCENARIO = Path(__file__).parents[2] / "scenarios" / "triangle.txt"
NO_FULL_LEVELS = -1
"""No level is explored in full before the search."""


def explore_orbits(model: Any, bounds: Bounds, *properties: str) -> Result:
    calls = ModelCalls(LoadedModel("of the test", model, {}, True), bounds)
    return explore(calls, bounds, properties or ALL_PROPERTIES, keep="orbits")


@pytest.mark.sample(7)
@pytest.mark.parametrize("tried", [NO_FULL_LEVELS, 5_000])
@pytest.mark.parametrize("model", MODELS)
@pytest.mark.parametrize(
    ("bounds", "kept", "states", "transitions", "local_states", "packets"),
    [
        (Bounds(processes=3, sends=2), 88, 484, 801, 219, 96),
        (Bounds(processes=3, sends=3), 1_486, 8_757, 17_634, 2_340, 876),
        pytest.param(Bounds(processes=3, sends=4), 26_097, 156_000, 352_785, 28_131, 9_360, marks=pytest.mark.slow),
        pytest.param(
            Bounds(processes=3, sends=4, channel="fifo"),
            26_097,
            156_000,
            352_785,
            28_131,
            9_360,
            marks=pytest.mark.slow,
        ),
        pytest.param(Bounds(processes=4, sends=3), 25_037, 581_301, 1_567_512, 63_296, 24_624, marks=pytest.mark.slow),
        (Bounds(processes=4, sends=3, dests="unicast"), 324, 7_069, 13_632, 1_988, 660),
        (Bounds(processes=3, sends=4, dests="broadcast"), 1_595, 9_305, 23_469, 1_185, 444),
    ],
)
def test_the_orbits_add_up_to_the_counts_of_the_full_search(
    model: str, tried: int, bounds: Bounds, kept: int, states: int, transitions: int, local_states: int, packets: int,
    monkeypatch: pytest.MonkeyPatch,
) -> None:  # fmt: skip
    """The search stores `kept` orbits, and their sizes sum to the counts of the unreduced search."""
    monkeypatch.setattr(process_symmetry, "UNREDUCED_STATES", tried)
    result = explore_model(model, bounds, "orbits")
    assert (result.verdict, result.complete, result.orbits) == ("holds", True, kept)
    assert (result.distinct_states, result.transitions) == (states, transitions)
    assert (result.local_states, result.packets) == (local_states, packets)
    assert result.omission_probability is not None and 0 < result.omission_probability < 1e-6


@pytest.mark.parametrize(
    "bounds",
    [pytest.param(Bounds(processes=3, sends=2), marks=pytest.mark.slow), Bounds(processes=4, sends=1)],
    ids=str,
)
def test_the_number_of_orbits_matches_brute_force_renaming(bounds: Bounds) -> None:
    names = [dict(enumerate(p, 1)) for p in permutations(range(1, bounds.processes + 1))]
    states = list(iter_states(ModelCalls(load_model("oracle", ()), bounds), bounds))
    found = {frozenset(renamed_state(state, name) for name in names) for state in states}
    result = explore_model("oracle", bounds, "orbits")
    assert (result.orbits, result.distinct_states) == (len(found), len(states))
    assert sum(map(len, found)) == len(states)


def renamed_state(state: GlobalState, name: dict[int, int]) -> object:
    """Rename the processes in a state's causal pasts, which determine its model states."""
    locals_, transit = state
    return (
        frozenset((name[p], renamed_past(past, name)) for p, (_, past) in enumerate(locals_, 1)),
        frozenset(
            (renamed_message(packet.message, name), name[packet.to], renamed_past(p, name)) for packet, p in transit
        ),
    )


def renamed_past(past: Past, name: dict[int, int]) -> Past:
    return Past(
        frozenset(Sent(renamed_message(sent.message, name), renamed_past(sent.past, name)) for sent in past.sent),
        frozenset(((name[sender], number), name[at]) for (sender, number), at in past.delivered),
    )


def renamed_message(message: Message, name: dict[int, int]) -> Message:
    return Message(name[message.sender], message.number, frozenset(name[d] for d in message.dests))


@pytest.mark.slow(
    "jang-J-8b-processes=3, sends=3",
    "rst-GK-19a-processes=3, sends=3",
    "ks-KS-2a-processes=3, sends=3",
    "ks-KS-32b-processes=3, sends=3",
    "jang-J-1c-processes=3, sends=3",
    "jang-J-8c-processes=3, sends=3",
    "jang-J-9c-processes=3, sends=3",
    "jang-J-10c-processes=3, sends=3",
)
@pytest.mark.parametrize(
    "bounds", [Bounds(processes=3, sends=3), pytest.param(Bounds(processes=4, sends=2), marks=pytest.mark.slow)]
)
@pytest.mark.parametrize(
    ("model", "reading"),
    [
        ("rst", "RST-1b"), ("rst", "RST-1c"), ("rst", "RST-6b"), ("rst", "GK-19a"), ("ks", "KS-2a"), ("ks", "KS-32b"),
        ("jang", "J-1c"), ("jang", "J-8b"), ("jang", "J-8c"), ("jang", "J-9c"), ("jang", "J-10c"),
    ],
)  # fmt: skip
def test_counterexamples_are_as_short_as_without_symmetry_and_replay(model: str, reading: str, bounds: Bounds) -> None:
    result = explore_model(model, bounds, "orbits", reading)
    assert comparable_fields(result) == comparable_fields(explore_model(model, bounds, "rows", reading))
    assert_counterexamples_replay(result)


@pytest.mark.parametrize(("model", "reading"), [("rst", "RST-5b"), ("ks", "KS-6c")])
@pytest.mark.parametrize("tried", [NO_FULL_LEVELS, 5_000])
@pytest.mark.every_change
def test_a_reading_that_depends_on_process_numbers_is_refused(
    model: str, reading: str, tried: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process_symmetry, "UNREDUCED_STATES", tried)
    with pytest.raises(UsageError, match="answers a renamed call differently"):
        explore_model(model, Bounds(processes=3, sends=3), "orbits", reading)
    monkeypatch.setattr(process_symmetry, "find_asymmetry", lambda *_: 0)
    if tried > 0:
        with pytest.raises(UsageError, match="one of its renamings is not"):
            explore_model(model, Bounds(processes=3, sends=3), "orbits", reading)


@dataclass(frozen=True)
class Late(Null):
    """An asymmetric model: process 2 never accepts a third message, so the asymmetry shows only in long runs."""

    def start(self, me: int, processes: int) -> Any:
        return me, 0

    def send(self, state: Any, message: Message) -> Any:
        return Step(state, tuple(Packet(state[0], d, message, None) for d in sorted(message.dests)))

    def receive(self, state: Any, packet: Packet) -> Any:
        me, count = state
        return None if me == 2 and count == 2 else Step((me, count + 1), delivered=(packet.message,))


@pytest.mark.parametrize("tried", [NO_FULL_LEVELS, 100])
@pytest.mark.every_change
def test_an_asymmetry_beyond_the_levels_explored_in_full_is_noticed(
    tried: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process_symmetry, "UNREDUCED_STATES", tried)
    with pytest.raises(UsageError, match="process numbers matter"):
        explore_orbits(Late(), Bounds(processes=3, sends=4))


@dataclass(frozen=True)
class Deaf(Late):
    """An asymmetric model: process 1 accepts no message until it has sent one."""

    def send(self, state: Any, message: Message) -> Any:
        return super().send(state, message)._replace(state=(state[0], 1))

    def receive(self, state: Any, packet: Packet) -> Any:
        return None if state == (1, 0) else Step(state, delivered=(packet.message,))


@pytest.mark.every_change
def test_random_walks_detect_an_asymmetry_that_the_representatives_hide(monkeypatch: pytest.MonkeyPatch) -> None:
    bounds = Bounds(processes=3, sends=1, dests="broadcast")
    monkeypatch.setattr(process_symmetry, "UNREDUCED_STATES", NO_FULL_LEVELS)
    with pytest.raises(UsageError, match="process numbers matter"):
        explore_orbits(Deaf(), bounds)
    monkeypatch.setattr(process_symmetry, "SAMPLE_WALKS", 0)
    assert (
        explore_orbits(Deaf(), bounds, "CausalOrder").distinct_states == 13
    )  # too few: P1 cannot represent the others


@pytest.mark.parametrize("stopped", ["interrupted", "the time limit of 600 s was reached"])
@pytest.mark.parametrize(("test", "method"), [("UnreducedSearch", "levels"), ("SymmetrySearch", "_check_random_runs")])
@pytest.mark.every_change
def test_nothing_holds_if_a_symmetry_test_is_cut_short(
    test: str, method: str, stopped: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    now, start = [0.0], getattr(getattr(process_symmetry, test), method)

    def stop_and_start(search: Any) -> Any:
        if stopped == "interrupted":
            signal.raise_signal(signal.SIGINT)
        else:
            now[0] += 1000
        return start(search)

    monkeypatch.setattr("precede.checker.support.clock.time", SimpleNamespace(monotonic=lambda: now[0]))
    monkeypatch.setattr(getattr(process_symmetry, test), method, stop_and_start)
    calls = ModelCalls(load_model("rst"), Bounds(processes=3, sends=2))
    result = explore(calls, calls.bounds, ("CausalOrder",), keep="orbits", limits=Limits(seconds=600))
    assert (result.verdict, result.complete, result.stopped) == ("incomplete", False, stopped)


def test_orbits_match_the_full_search_with_fifo_delivery() -> None:
    bounds = Bounds(processes=3, sends=3, channel="fifo-delivery")
    assert comparable_fields(explore_model("null", bounds, "orbits")) == comparable_fields(
        explore_model("null", bounds, "rows")
    )


@dataclass(frozen=True)
class Ordered(Null):
    """A model whose state records the order of its deliveries, which a causal past does not determine."""

    def start(self, me: int, processes: int) -> Any:
        return me, ()

    def send(self, state: Any, message: Message) -> Any:
        return Step(state, tuple(Packet(state[0], d, message, None) for d in sorted(message.dests)))

    def receive(self, state: Any, packet: Packet) -> Any:
        return Step((state[0], (*state[1], packet.message)), delivered=(packet.message,))


@pytest.mark.every_change
def test_states_that_are_not_functions_of_their_pasts_are_noticed() -> None:
    with pytest.raises(UsageError, match="pasts do not identify states"):
        explore_orbits(Ordered(), Bounds(processes=3, sends=3))


@pytest.mark.parametrize(
    ("hint", "arguments"),
    [
        ("groups", ("rst", "--groups", "1,2;2,3")),
        ("exclude each other", ("jang", "--scenario", str(SCENARIO))),
        ("faults", ("ks", "--lose", "1")),
        ("too many renamings", ("ks", "--processes", "6", "--sends", "1")),
        ("direct", ("mattern-fuenfrocken",)),
        ("direct", ("ks@oldest",)),
        ("causal", ("gk",)),
        ("property in Python", ("ks", "--property", "C-KS-L1")),
        ("numbers 1 to n", ("rst", "--reading", "RST-5b")),
        ("needs --search bfs", ("rst", "--search", "dfs")),
    ],
)
@pytest.mark.every_change
def test_a_problem_unsuited_to_symmetry_is_refused_in_one_line(
    hint: str, arguments: tuple[str, ...], capsys: pytest.CaptureFixture[str]
) -> None:
    assert precede(["check", *arguments, "--symmetry", "--engine", "states"]) == 2
    out, err = capsys.readouterr()
    assert out == "" and hint in err and err.strip().count("\n") == 0


def test_the_command_reports_both_counts(capsys: pytest.CaptureFixture[str]) -> None:
    assert precede(["check", "rst", "--sends", "2", "--engine", "states", "--symmetry", "--verbose"]) == 0
    out = capsys.readouterr().out
    assert "88   states kept" in out and "484   distinct global states for which they stand" in out
    assert precede(["check", "rst", "--sends", "2", "--engine", "states", "--symmetry", "--json", "-"]) == 0
    result = json.loads(capsys.readouterr().out)
    assert (result["orbits"], result["distinct_states"], result["transitions"]) == (88, 484, 801)
