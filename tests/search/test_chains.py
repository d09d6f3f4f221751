"""Tests of the chains of messages that a check tries beyond its bound, and of the options and advice of its samples."""

import json
import shlex
from itertools import permutations
from pathlib import Path
from random import Random

import pytest

from precede import check
from precede.checker import cli
from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem_options import build_problem
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.trace.replay import replay
from precede.checker.search import beyond
from precede.checker.search.directed.chains import ChainWalk, list_chains
from precede.checker.support.errors import UsageError

CASES = Path(__file__).parents[1] / "cases/chains"
pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    for path in CASES.glob("*.py"):
        (tmp_path / path.name).write_text(path.read_text())
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("precede.checker.api.beyond_bound.beyond_failure_handlers", [])


def list_samples(result):
    return [(sample["processes"], sample["hops"], sample["runs"]) for sample in result.beyond["samples"]]


@pytest.mark.parametrize("dests", ["unicast", "multicast", "broadcast"])
@pytest.mark.parametrize("model", ["null", "rst"])
def test_each_order_of_the_processes_has_a_run_in_which_its_chain_overtakes_a_message(model, dests):
    bounds = Bounds(4, 4, dests=dests)
    calls, paths = ModelCalls(build_problem(model).calls.loaded, bounds), []
    for chain in list_chains(bounds, 3):
        walk = ChainWalk(Run(calls, bounds), Monitor(("CausalOrder", "Delivery")), chain, Random(0))
        walk.execute()
        paths.append((*dict.fromkeys(walk.senders), chain.target))
        first, *_, last = [(event.process, walk.senders.count(event.process)) for event in chain.sends]
        at_target = [message[:2] for message in walk.run.deliveries[chain.target - 1]]
        assert (first[0], 1) in {sent.id for sent in walk.run.pasts[last[0]].sent}
        assert at_target.index((first[0], 1)) == (len(at_target) - 1 if model == "null" else 0)
        assert list(walk.violations) == (["CausalOrder"] if model == "null" else [])
    assert paths == list(permutations((1, 2, 3, 4)))


def test_a_chain_follows_the_groups_and_the_sends_of_one_process():
    ring = Bounds(4, 4, dests="groups", groups=tuple(map(frozenset, ({1, 2}, {2, 3}, {3, 4}, {4, 1}))))
    assert (len(list(list_chains(ring, 3))), list(list_chains(ring, 2))) == (8, [])
    assert not list(list_chains(Bounds(4, 4, sends_per_process=1), 3))


@pytest.mark.parametrize(
    "model", ["wide.py:SendersRow", "wide.py:SendersRowUnicast", "wide.py:OneHop", "more.py:Hearsay"]
)
def test_the_first_chain_shows_a_dependency_that_is_not_passed_on(model):
    result = check(model, sends=2, strict=True)
    failure = result.beyond["failure"]
    assert (result.exit_code, failure["property"], failure["processes"]) == (12, "CausalOrder", 4)
    assert list_samples(result)[-1] == (4, 3, 1) and replay(result.trace, model).violation == "there"


def test_the_plain_check_keeps_its_verdict_and_has_a_command_for_the_chain():
    result = check("wide.py:OneHop", channel="fifo", workers=1)
    assert (result.exit_code, result.verdict) == (0, "holds") and "BEYOND THIS BOUND FAILS: CausalOrder" in result
    assert result.index("Why") < result.index("it holds with 3 processes") < result.index("`processes")
    assert cli.run([*shlex.split(result.beyond["failure"]["command"])[1:], "--json", "again.json"]) == 12
    assert json.loads(Path("again.json").read_text())["beyond"] == result.beyond


@pytest.mark.parametrize(("model", "size"), [("deep.py:LastSenders", (4, 4)), ("slips.py:ForgetsWhenCrowded", (5, 6))])
def test_random_runs_show_a_wide_join(model, size):
    result = check(model, strict=True, workers=1)
    assert result.exit_code == 12 and result.trace.bounds.processes == size[0] and result.trace.bounds.sends >= size[1]


@pytest.mark.parametrize(
    "model", ["deep.py:Base", "deep.py:BackPressure", "deep.py:Changed", "deep.py:Window", "slips.py:Matrix"]
)
def test_a_right_model_passes_every_chain(model):
    result = check(model, sends=2, strict=True, workers=1)
    assert result.holds and {(4, 3, 24), (5, 4, 120)} <= set(list_samples(result))


def test_chains_that_were_left_out_are_not_claimed(monkeypatch):
    monkeypatch.setattr(beyond, "MAX_CHAIN_STEPS", 300)  # a broadcast among 4 takes 4 steps, and among 5 takes 5
    monkeypatch.setattr(beyond, "MORE_PROCESSES", beyond.MORE_PROCESSES._replace(runs=1))
    assert "every chain of up to 3 hops, and 15 longer chains, and 51 random runs" in check("deep.py:Changed")
    assert "chain" not in check("deep.py:Changed", processes=3).lines()[-1]


@pytest.mark.parametrize("model", ["StopAndWait", "Gossip", "LazyOutbox"])
def test_chains_that_overtake_nothing_are_not_claimed(model):
    result = check(f"unchained.py:{model}", sends=2, strict=True, runs=4, workers=1)
    assert result.holds and result.lines()[-1].startswith("also tried 4 random runs")


def test_strict_takes_runs_and_a_seed():
    shared = list_samples(check("bss", sends=3, strict=True, runs=15))
    assert shared == [(3, None, 3), (4, 3, 24), (5, 4, 120), (5, None, 12)]
    assert list_samples(check("bss", sends=3, processes=3, strict=True, runs=400)) == [(3, None, 400)]
    options = {"sends": 2, "strict": True, "runs": 400}
    first, again, other = (check("deep.py:LastSenders", seed=seed, **options).beyond for seed in (2, 2, 3))
    assert first == again and first["samples"] != other["samples"]
    assert "--seed 2" in first["failure"]["command"] and cli.run(shlex.split(first["failure"]["command"])[1:]) == 12


@pytest.mark.parametrize("option", ["runs", "seed"])
def test_without_strict_they_are_refused(option):
    with pytest.raises(UsageError, match=f"--{option} needs .*--strict"):
        check("bss", **{option: 2})


def test_a_bug_with_more_sends_gets_no_advice_that_hides_it():
    result = check("deep.py:ThreeBits", workers=1)
    assert result.beyond["failure"]["sends"] == 9 and "it holds with 3 processes and up to 4 sends" in result
    assert "sends = " not in result and "sends=" not in result


def test_the_step_to_list_is_the_one_that_drops_the_message(capsys):
    assert cli.run(["check", "deep.py:Ring", "--workers", "1"]) == 0
    out = capsys.readouterr().out
    assert "in step 10, process 2 dropped it" in out and "--step 10" in out


def test_an_idle_poll_does_not_keep_a_run_from_ending():
    idle, polling = (
        check(f"ends2.py:{name}", sends=2, property="ends2.py:clocks_agree") for name in ("IdlePoll", "Polling")
    )
    assert idle.exit_code == 12 and "at the end of this run" in idle
    assert polling.holds and "the runs that never end" in polling
    assert check("ends2.py:IdlePoll", sends=2, property="Delivery").exit_code == 13
