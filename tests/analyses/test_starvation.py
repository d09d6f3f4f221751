"""Tests of `check --silence`, which measures sender starvation: for how many rounds a process can be kept from sending.

`rounds[k]` is the longest such silence if the other processes make up to k further sends; None means that it can last
for ever. A reading, such as CY-3a, is one interpretation of an ambiguous step of a paper; `precede list MODEL`
describes each. A round ends when the packets that were in transit at its start are received or have to wait.
"""

import json

import pytest

from precede import check
from precede.checker.analyses.transition_system import TransitionSystem
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.checker.core.trace.replay import replay
from precede.checker.support.errors import UsageError
from precede.models.catalog import CATALOG


@pytest.mark.parametrize("earlier", [1, 2, 3])
def test_mattern_fuenfrocken_waits_one_round_trip_per_earlier_message(earlier):
    assert check("mattern-fuenfrocken", processes=2, sends=earlier, silence=1).rounds == [2 * earlier] * 2


def test_other_senders_prolong_starvation_in_cykas():
    found = check("cykas", processes=2, silence=3)
    assert (found.rounds, found.exit_code) == ([2, 2, 4, 4], 0)
    assert "their sends prolong it" in found and replay(found.trace).same


def test_a_refused_send_is_noticed_although_delivery_holds():
    properties = check("cykas", processes=2, sends=3, reading="CY-3a").properties
    assert (properties["Delivery"].verdict, properties["SendProgress"].verdict) == ("holds", "violated")
    found = check("cykas", processes=2, reading="CY-3a", silence=1)
    assert (found.rounds, found.exit_code) == ([None, None], 11)


def test_a_later_send_can_make_starvation_endless():
    assert check("isolated-buffers", reading="IB-1a", silence=1).rounds == [3, None]


def test_two_processes_can_pass_the_token_between_them_for_ever():
    assert check("serialised-broadcast", sends=1, silence=0).exit_code == 13


def test_a_stopped_search_gives_only_lower_bounds():
    found = check("cykas", silence=2, max_states=400)
    assert (found.complete, found.exit_code, found.states) == (False, 3, 400)
    assert "at least 1" in found and "every silence ends" not in found


def test_the_command_writes_the_table_and_the_run(tmp_path, capsys):
    trace = str(tmp_path / "run.json")
    assert run(["check", "cykas", "--processes", "2", "--silence", "2", "--trace", trace, "--json", "-"]) == 0
    assert json.loads(capsys.readouterr().out)["rounds"] == [2, 2, 4]
    assert run(["trace", "replay", trace]) == 0


@pytest.mark.parametrize("option", ["--lose=1", "--sends-per-process=1", "--property=Delivery", "--sizes"])
def test_options_that_would_be_ignored_are_refused(option, capsys):
    assert run(["check", "cykas", "--silence", "1", option]) == 2
    assert "cannot be used with --silence" in capsys.readouterr().err


@pytest.mark.parametrize("options", [{"silence": -1}, {"silence": "2"}, {"silence": 1, "lose": 1}])
def test_the_python_api_refuses_invalid_options(options):
    with pytest.raises(UsageError, match="silence"):
        check("cykas", **options)


@pytest.mark.parametrize(
    ("model", "channel"),
    [("hybrid-buffering", "unordered"), ("cykas", "fifo"), ("bss", "fifo-delivery"), ("synchronous", "rendezvous")],
)
def test_the_system_without_pasts_allows_the_same_steps_as_a_run(model, channel):
    """`TransitionSystem` omits causal pasts. In every reachable state, it must have the same local states and as many
    transitions as `Run`, the reference semantics."""
    bounds = Bounds(2, 2, dests="unicast", channel=channel)
    calls = ModelCalls(load_model(model), bounds)
    system = TransitionSystem(calls)
    paths = {system.initial_state(): ()}
    waiting = list(paths)
    while waiting:
        current, reference_run = waiting.pop(), Run(calls, bounds)
        system.build_schedule(paths[current], reference_run)
        moves = set(system.iter_transitions(current, system.processes if sum(current.sent) < bounds.sends else ()))
        assert len(moves) == len(reference_run.enabled())
        assert [system.states[state] for state in current.states] == list(reference_run.states.values())
        for move in moves:
            if move.after not in paths:
                paths[move.after] = (*paths[current], move.event)
                waiting.append(move.after)


STARVATION_ROUNDS = {
    "mattern-fuenfrocken": 4, "hybrid-buffering": 3, "cykas": 3, "isolated-buffers": 3,
    "ks-dynamic": None, "serialised-broadcast": None, "serialised-multicast": None,
}  # fmt: skip
"""The longest silence in rounds if the others send nothing more (None: endless). It is 0 for all other models."""


@pytest.mark.slow
@pytest.mark.parametrize("name", CATALOG)
def test_only_the_listed_models_keep_a_process_from_sending(name):
    found = check(name, silence=0, sends=1 if name in ("serialised-multicast", "birman-joseph-stable") else 2)
    assert found.complete and found.bounds["processes"] == 3 and found.rounds == [STARVATION_ROUNDS.get(name, 0)]
