"""The table of what must be found beyond the bound, by `check` and by `prove`, and the models that must pass."""

import json
from pathlib import Path

import pytest

from precede import replay
from precede.checker import cli
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.core.trace import read_trace
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.searches import Searches
from precede.models.catalog import CATALOG
from tests.common.support.samples import sample_model

CASES = Path(__file__).parents[2] / "cases"
FILES_BY_CODE = {
    11: {
        "search/limits.py": "Byte Short Thousand",
        "search/tuned.py": """PaddedText BoundedDeque Compacts FastestPeer NewestFirst RepeatedGrant TimeToLive
            LoopFilter HeapAcrossWrap Checkpoint RecentlySeen""",
        "search/w05.py": "Matrix",
        "search/late.py": "DeafLast Late NeedsSuccessor",
        "chains/slips.py": "BatchLimit",
        "rounds/deep.py": "FourPasses GluedKey",
        "prove/long_runs.py": "Stalls",
    },
    12: {
        "search/limits.py": "Window",
        "search/tuned.py": "OneDatagram AgedEntries TwelveBitAck ShortHash",
        "search/ticket.py": "Ticket",
        "search/m_window.py": "Clocks",
        "search/w11.py": "Windowed",
        "search/w11_deps3.py": "Windowed",
        "search/w12.py": "Windowed",
        "search/e6_three_dests.py": "Matrix",
        "search/late.py": "Crowded Overflowing Lagging Repeating Forgetful Starving",
        "rounds/matrices.py": "OneRow NoMerge",
        "rounds/deep.py": "AsText FourSlots TopThree LastFour FirstWins Byte",
        "rounds/tree.py": "Shortcut",
        "chains/wide.py": "SendersRow OneHop",
        "chains/more.py": "Hearsay",
        "chains/deep.py": "LastSenders",
    },
    13: {"search/late.py": "Heartbeat Retrying"},
    75: {"search/tuned.py": "RecursiveDrain", "search/x_255_as_advised.py": "Matrix", "search/late.py": "Crashing"},
}
WRONG = {
    f"{file}:{name}": code
    for code, files in FILES_BY_CODE.items()
    for file, names in files.items()
    for name in names.split()
}
WRONG_BY_DESIGN = {"null", "partisan", "abcast", "ks-lookahead"}
BASES = "Vector Sparse HoldBack Sliding Credits Ring Sequencer PrunedLog Graph Deltas"
RIGHT = [
    *(f"search/bases.py:{name}" for name in BASES.split()),
    "search/r5_window.py", "search/limits.py:Buffered", "search/late.py:Touching", "search/late.py:Together",
    "search/late.py:Patient",
]  # fmt: skip
pytestmark = [pytest.mark.slow, pytest.mark.samples]


@pytest.fixture
def without_proof(monkeypatch):
    """Z3 takes minutes to give up on a wrong model, and the exhaustive searches of `prove` find none of these."""
    monkeypatch.setattr(theorem._ProofAttempt, "_try_strategies", lambda *_: None)
    monkeypatch.setattr(Searches, "_search_larger_bounds", lambda *_: None)


@pytest.mark.sample(12)
@pytest.mark.usefixtures("without_proof")
@pytest.mark.parametrize("command", ["check", "prove"])
@pytest.mark.parametrize("name", WRONG)
def test_a_wrong_model_is_refuted_by_a_run_that_replays(name, command, tmp_path):
    model, file = f"{CASES}/{name}", tmp_path / "run.json"
    code = cli.run([command, model, "--sends", "1", "--trace", str(file)])
    # After a missing delivery, `prove` goes on to look for a wrong one.
    assert code == WRONG[name] or (command, WRONG[name], code) == ("prove", 11, 12)
    again = replay(read_trace(file), model=model)
    assert (again.same, again.violation) == (True, "there")


@pytest.mark.sample(3)
@pytest.mark.parametrize("name", ["FivePasses", "Ring", "Rebase", "SeenCache", "TextOrder", "Budget", "ChannelWrap"])
def test_the_deep_bugs_of_the_benchmark_are_found(name):
    assert sample_model(f"{USER_FILES['deep_bugs.py']}:{name}").violation


@pytest.mark.sample(4)
@pytest.mark.parametrize("name", RIGHT)
def test_a_right_model_raises_no_alarm(name):
    assert not sample_model(f"{CASES}/{name}").is_final


@pytest.mark.sample(5, always=["bss-groups", "serialised-broadcast"])
@pytest.mark.parametrize("name", sorted(CATALOG.keys() - WRONG_BY_DESIGN))
def test_a_built_in_model_raises_no_alarm(name):
    assert not sample_model(name).is_final


def test_one_crash_among_three_processes_is_not_one_among_two(capsys):
    assert cli.run(["check", "majority-echo", "--sends=2", "--crash=1", "--self=network", "--json=-"]) == 0
    assert min(sample["processes"] for sample in json.loads(capsys.readouterr().out)["beyond"]["samples"]) == 3
