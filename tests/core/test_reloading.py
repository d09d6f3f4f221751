"""Tests that models still work when they are loaded repeatedly, in threads, or with a helper process for model calls.

Labels are comments such as `# R1` in a model; a search counts how often each labelled statement runs. A claim, such as
C-B-4, is a statement of a paper that `precede claims` checks.
"""

import pickle
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.loading.prints import redirect_stdout_to_stderr
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.histories import explore_histories
from tests.common.support.forced_workers import force_workers

USER_MODEL = """
from __future__ import annotations
from dataclasses import dataclass
from typing import NamedTuple
from precede.models import Model, Packet, Step

class Local(NamedTuple):
    seen: int

@dataclass(frozen=True)
class Eager(Model):
    def start(self, me, processes):
        return Local(FIRST)
    def send(self, state, message):
        return Step(state, tuple(Packet(message.sender, d, message, None) for d in sorted(message.dests)))
    def receive(self, state, packet):
        return Step(state, (), (packet.message,))  # R1
"""


def test_the_first_of_several_models_is_explored_with_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    log = force_workers(monkeypatch)
    loaded = [load_model(*spec) for spec in [("ks",), ("ks", ["KS-2a"]), ("jang",), ("ks",), ("ks-hardware",)]]
    two = Bounds(3, 2)
    results = [explore_histories(ModelCalls(one, two), two, ("CausalOrder",)) for one in (loaded[0], loaded[3])]
    assert [result.verdict for result in results] == ["holds"] * 2
    assert results[0].labels == results[1].labels
    assert log.merged >= 2 and not log.has_given_up


@pytest.mark.slow
def test_a_claim_is_decided_by_all_its_evidence_with_workers(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    log = force_workers(monkeypatch)
    assert run(["claims", "C-B-4", "--check"]) == 0
    assert "1 row, 0 differences" in capsys.readouterr().out
    assert log.merged and not log.has_given_up


def test_values_of_files_that_changed_or_share_a_name_are_pickled_in_their_scope(tmp_path: Path) -> None:
    files = [tmp_path / folder / "mine.py" for folder in ("a", "b", "a")]
    states, models, again = [], [], []
    for first, file in enumerate(files):
        file.parent.mkdir(exist_ok=True)
        file.write_text(USER_MODEL.replace("FIRST", str(first)), encoding="utf-8")
        models.append(load_model(f"{file}:Eager"))
    for loaded in models:
        states.append(ModelCalls(loaded, Bounds()).start(1))
        with loaded.scope:
            again.append(pickle.loads(pickle.dumps(states[-1])))
    assert [state.seen for state in again] == [0, 1, 2]
    assert [type(state) for state in again] == [type(state) for state in states]
    assert len({type(state) for state in states}) == 3


def test_a_file_that_fails_leaves_no_module_behind(tmp_path: Path) -> None:
    import sys

    file = tmp_path / "fails.py"
    file.write_text("x = 1 / 0\n", encoding="utf-8")
    before = set(sys.modules)
    with pytest.raises(Exception, match="ZeroDivisionError"):
        load_model(f"{file}:Eager")
    assert set(sys.modules) <= before


def test_labels_are_counted_for_each_exploration_in_threads(tmp_path: Path) -> None:
    own = tmp_path / "mine.py"
    own.write_text(USER_MODEL.replace("FIRST", "0"), encoding="utf-8")
    specs = ["rst", "rst", f"{own}:Eager", f"{own}:Eager"]

    def labels(spec: str) -> object:
        return explore_histories(ModelCalls(load_model(spec), Bounds()), Bounds(), ("Integrity",)).labels

    sequential_counts = [labels(spec) for spec in specs]
    with ThreadPoolExecutor(4) as threads:
        assert list(threads.map(labels, specs)) == sequential_counts


def test_model_output_in_threads_does_not_reach_standard_output(capsys: pytest.CaptureFixture[str]) -> None:
    def talk(number: int) -> None:
        for _ in range(200):
            with redirect_stdout_to_stderr():
                print(number)

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(talk, range(4)))
    print("the result")
    assert capsys.readouterr().out == "the result\n"
