"""Tests of the search that stores only 64-bit fingerprints, against the search that stores full state vectors ("rows").

The results must be equal. A hash collision can omit a state, so the search also reports that probability. Ids such as
KS-2a select readings, the interpretations of a paper's ambiguous steps.
"""

import json
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from precede.checker.cli import run as precede
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.explore import CYCLES_NOT_SEARCHED, explore
from precede.checker.search.explicit.searches import hash_compaction
from precede.checker.search.explicit.states.fingerprints import count_pairs, omission_probability
from precede.checker.search.explicit.storage.row_files import RowFile
from precede.checker.search.explicit.symmetry.symmetry_hashes import fingerprint_states
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.models import Message, Model, Packet, Signal, Step
from tests.common.support.state_searches import assert_counterexamples_replay, comparable_fields, explore_model


@pytest.mark.parametrize(
    ("model", "bounds", "readings"),
    [
        pytest.param("rst", Bounds(processes=3, sends=4), (), marks=pytest.mark.slow),
        pytest.param("ks", Bounds(processes=3, sends=3, channel="fifo"), ("KS-2a",), marks=pytest.mark.slow),
        ("jang", Bounds(processes=3, sends=3), ("J-8b",)),
        ("rst", Bounds(processes=3, sends=3), ("RST-1b",)),
        ("gk", Bounds(processes=3, sends=2), ()),
        ("ks", Bounds(processes=3, sends=2, duplicates=1, losses=1), ()),
        ("ks", Bounds(processes=3, sends=2, crashes=1, restarts=1, channel="fifo-delivery"), ()),
        ("mattern-fuenfrocken", Bounds(processes=3, sends=2), ()),
        ("sa", Bounds(processes=3, sends=2), ()),
    ],
    ids=str,
)
def test_verdicts_counts_and_lengths_match_the_exact_search(
    model: str, bounds: Bounds, readings: tuple[str, ...]
) -> None:
    exact = explore_model(model, bounds, "rows", *readings)
    compact = explore_model(model, bounds, "fingerprints", *readings)
    assert comparable_fields(compact) == comparable_fields(exact)
    assert exact.omission_probability is None and compact.omission_probability is not None
    assert 0 < compact.omission_probability < 1e-6
    assert_counterexamples_replay(compact)


@pytest.mark.parametrize("model", ["serialised-broadcast", "psync-requests", "ks-lookahead"])
def test_delivery_is_left_open_where_there_may_be_cycles(model: str) -> None:
    bounds = Bounds(processes=3, sends=2, dests="broadcast")
    exact, compact = (explore_model(model, bounds, keep) for keep in ("rows", "fingerprints"))
    verdicts = {p.name: p.verdict for p in compact.properties}
    assert verdicts.pop("Delivery") == "incomplete"
    assert verdicts == {p.name: p.verdict for p in exact.properties if p.name != "Delivery"}
    assert (compact.complete, compact.stopped) == (False, CYCLES_NOT_SEARCHED)
    assert (compact.distinct_states, compact.transitions) == (exact.distinct_states, exact.transitions)


def test_a_fingerprint_collision_omits_a_state(monkeypatch: pytest.MonkeyPatch) -> None:
    def truncated_fingerprints(rows: Any, count: int, head: int, hashes: Any, orbits: Any) -> None:
        fingerprint_states(rows, count, head, hashes, orbits)
        hashes[:count] >>= np.uint64(52)
        hashes[:count] += np.uint64(1)

    bounds = Bounds(processes=3, sends=3)
    exact = explore_model("rst", bounds, "fingerprints")
    monkeypatch.setattr(hash_compaction, "fingerprint_states", truncated_fingerprints)
    assert exact.distinct_states == 8_757
    assert (explore_model("rst", bounds, "fingerprints").distinct_states or 0) < 8_757


def test_the_omission_probability_follows_the_birthday_bound() -> None:
    assert count_pairs(3) == 3
    assert omission_probability(count_pairs(2**32)) == pytest.approx(0.5)
    assert omission_probability(2**70) == 1.0
    exact = explore_model("rst", Bounds(processes=3, sends=2), "fingerprints")
    assert exact.omission_probability is not None
    assert (
        exact.omission_probability < count_pairs(484) / 2**64
    )  # only states of one level can be mistaken for each other


@dataclass(frozen=True)
class Floods(Model):
    """A send transmits more packets than the message has destinations, so state vectors grow during the search."""

    direct = False

    def start(self, me: int, processes: int) -> Any:
        return me

    def send(self, state: Any, message: Message) -> Any:
        signals = tuple(Signal(state, d, number) for d in sorted(message.dests) for number in range(6))
        return Step(state, (*(Packet(state, d, message, None) for d in sorted(message.dests)), *signals))

    def receive(self, state: Any, packet: Packet) -> Any:
        return Step(state, delivered=(packet.message,))

    def signal(self, state: Any, signal: Signal) -> Any:
        return Step(state)


def test_state_vectors_may_grow_during_the_search() -> None:
    bounds = Bounds(processes=2, sends=2)
    calls = ModelCalls(LoadedModel("floods", Floods(), {}, True), bounds)
    exact, compact = (explore(calls, bounds, ("CausalOrder", "Delivery"), keep=k) for k in ("rows", "fingerprints"))
    assert comparable_fields(compact) == comparable_fields(exact)


def test_state_vectors_of_different_lengths_are_read_back_padded() -> None:
    file = RowFile()
    assert file.read(0, 0, 3).shape == (0, 3)
    file.append(np.arange(6).reshape(3, 2))
    file.append(np.zeros((0, 2)))
    file.append(np.arange(3)[None])
    assert file.size == 4
    assert file.read(1, 4, 3).tolist() == [[2, 3, 0], [4, 5, 0], [0, 1, 2]]


def test_a_full_disk_raises_an_error_that_names_tmpdir() -> None:
    file = RowFile()
    file._file = Path("/dev/full").open("wb", 0)  # type: ignore[assignment]  # noqa: SIM115
    with pytest.raises(EnvironmentProblem, match="TMPDIR"):
        file.append(np.zeros((1, 4)))


def test_a_limit_stops_the_search() -> None:
    bounds = Bounds(processes=3, sends=4)
    calls = ModelCalls(load_model("rst", ()), bounds)
    result = explore(calls, bounds, ("CausalOrder",), keep="fingerprints", limits=Limits(states=1_000))
    assert (result.verdict, result.complete) == ("incomplete", False)
    assert result.distinct_states is not None and 1_000 <= result.distinct_states < 2_000


def test_only_breadth_first_search_keeps_fingerprints() -> None:
    bounds = replace(Bounds(), sends=2)
    with pytest.raises(UsageError, match="only bfs"):
        explore(ModelCalls(load_model("rst", ()), bounds), bounds, (), search="dfs", keep="fingerprints")


def test_the_command_reports_the_probability(capsys: pytest.CaptureFixture[str]) -> None:
    assert precede(["check", "rst", "--sends", "2", "--fingerprints", "--json", "-"]) == 0
    result = json.loads(capsys.readouterr().out)
    assert result["engine"] == "states" and result["orbits"] is None
    assert 0 < result["omission_probability"] < 1e-12
    assert any("64-bit fingerprints" in note for note in result["notes"])
    assert precede(["check", "rst", "--sends", "2", "--fingerprints", "--search", "random"]) == 2
    assert precede(["check", "rst", "--sends", "2", "--fingerprints", "--engine", "histories"]) == 2
