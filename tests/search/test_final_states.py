"""Tests of a user's properties of the end of a run, against the reference explorer."""

from pathlib import Path

import networkx as nx
import pytest

from precede import check
from precede.checker.core.problem_options import build_problem
from precede.checker.core.trace.replay import replay
from precede.checker.search import reduction
from precede.checker.support.errors import ModelError, PropertyError, SpecificationError, UsageError
from precede.models import Model, Packet, Signal, Step
from tests.common.oracles.reference_explorer import ReferenceExplorer, all_sent, live_processes
from tests.common.oracles.reference_verdicts import Verdicts

CASES = Path(__file__).parents[1] / "cases/strict"
pytestmark = pytest.mark.slow


class Counts(Model):
    direct, load = False, "broadcast"

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return Step(state + 1, tuple(Packet(message.sender, d, message, None) for d in sorted(message.dests)))

    def receive(self, state, packet):
        return Step(state + 1, (), (packet.message,))


class TicksAfterOne(Counts):
    def internal(self, state):
        return Step(state) if state else None


class TicksAfterTwo(Counts):
    def internal(self, state):
        return Step(state) if state == 2 else None


class Toggles(Counts):
    def internal(self, state):
        return Step(-state) if abs(state) == 2 else None


class TicksOrCounts(Counts):
    def internal(self, state):
        return [Step(state), Step(3)] if state == 2 else None


class Reminds(Counts):
    """A receiver sends itself a signal, and sends it again for as long as its count is odd."""

    def receive(self, state, packet):
        return Step(state + 1, (Signal(packet.to, packet.to, None),) if state == 0 else (), (packet.message,))

    def signal(self, state, signal):
        return Step(state, (signal,) if state % 2 else ())


class MayTick(Counts):
    hooks = ("optional",)

    def optional(self, state):
        return Step(state)


def agree(final_states):
    return len(set(final_states) - {None}) <= 1


def drained(final_states):
    return all(not state["buffer"] for state in final_states)


def has_ended(oracle, state):
    def visible(state):
        return [local._replace(last=()) for local in state.locals], state.network

    return all(visible(after) == visible(state) for _, after in oracle.progress(state, False))


def has_endless_run(oracle):
    steps = {state: oracle.progress(state, True) for state in oracle.enabled if not has_ended(oracle, state)}
    graph = nx.DiGraph((state, after) for state in steps for _, after in steps[state] if after in steps)
    for states in nx.strongly_connected_components(graph):
        taken = {label for state in states for label, after in steps[state] if after in states}
        if taken and set.intersection(*(oracle.enabled[state] for state in states)) <= taken:
            return True
    return False


@pytest.mark.parametrize(
    "options",
    [{}, {"lose": 1}, {"duplicate": 1}, {"crash": 1}, {"crash": 1, "restart": 1}, {"crash": 1, "partial_sends": True},
     {"channel": "rendezvous"}, {"channel": "fifo", "processes": 3}],
    ids=str,
)  # fmt: skip
@pytest.mark.parametrize(
    "model", [Counts, TicksAfterOne, TicksAfterTwo, Toggles, TicksOrCounts, Reminds, MayTick, "bss", "flooding"]
)
@pytest.mark.every_change
def test_each_search_sees_the_quiescent_states_of_the_reference(model, options, monkeypatch):
    def noted(final_states):
        seen.add(final_states)
        return True

    def read(state):
        live = dict(live_processes(state))
        return tuple(live[p].state if p in live else None for p in range(1, len(state.locals) + 1))

    monkeypatch.setattr(reduction, "FULL_SEARCH_STATES", 1)  # so the default would reduce at once, if it were allowed
    options = {"processes": 2, "sends": 2, "workers": 1} | options
    explorer = ReferenceExplorer(build_problem(model).calls.model, check(model, **options).result.bounds)
    oracle = Verdicts(explorer, explorer.explore())
    ends = {state for state in oracle.enabled if has_ended(oracle, state)}
    shortest = oracle.distance(lambda state: state in ends and not agree(read(state)))
    for search in ({}, {"search": "dfs"}, {"fingerprints": True}):
        seen = set()
        result = check(model, property=noted, **options, **search)
        assert seen == set(map(read, ends))
        assert result.verdict == ("holds" if any(map(all_sent, ends)) else "incomplete")
        if "if there are any" not in result or "fingerprints" not in search:
            assert ("never end" in " ".join(result.restrictions)) == (result.holds and has_endless_run(oracle))
    result = check(model, property=agree, **options)
    assert result.properties["agree"].trace_length == shortest
    assert shortest is None or "at the end of this run" in result  # a single run sees that end too
    seen = set()
    check(model, property=noted, search="random", walks=20, **options)
    assert seen <= set(map(read, ends))


@pytest.mark.parametrize("search", ["auto", "dfs", "random", "directed"])
def test_a_violation_is_explained_and_replays(search):
    model = f"{CASES}/drops.py:Evicts"
    result = check(model, processes=2, sends=3, property=drained, search=search)
    assert (result.exit_code, len(result.trace.steps)) == (12, 6) and replay(result.trace, model).same
    assert "at the end of this run" in result and "Why drained is false" in result
    assert "It read these fields: buffer process 1 [" in " ".join(str(result).split())


@pytest.mark.samples
def test_it_is_sampled_beyond_the_bound():
    assert check(f"{CASES}/right.py:Held", processes=2, property=drained).holds
    assert check(f"{CASES}/slips.py:Capped", processes=2, property=drained).beyond["failure"]["sends"] == 9


@pytest.mark.samples
@pytest.mark.parametrize("options", [{}, {"sends": 8, "search": "directed"}], ids=["plain", "directed"])
def test_a_property_that_names_process_3_survives_shrinking(options):
    result = check(Counts, property=lambda final_states: final_states[2] < 5, **options)
    assert (result.exit_code, result.trace.bounds.processes, len(result.trace.steps)) == (12, 3, 15)


@pytest.mark.samples
def test_a_deep_bug_is_not_shrunk_to_a_mere_lack_of_processes():
    class Forgets(Counts):
        def send(self, state, message):
            return super().send(state - (message.number == 5), message)

    def all_three_agree(final_states):
        return final_states.count(final_states[0]) == 3

    failure = check(Forgets, processes=3, property=all_three_agree).beyond["failure"]
    assert (failure["processes"], failure["sends"]) == (3, 5)


def test_it_may_read_the_deliveries_and_the_pasts():
    def complete(final_states, deliveries, pasts):
        return all(
            len(past.sent) == count >= len(own)
            for count, own, past in zip(final_states, deliveries, pasts, strict=True)
        )

    assert check(Counts, sends=2, property=complete).holds
    assert check(Counts, sends=1, duplicate=1, property=complete).verdict == "violated"


def test_a_scenario_ends_only_after_its_last_send(tmp_path):
    (script := tmp_path / "two.txt").write_text("processes 2\na: 1 -> 2\nb: 1 -> 2\narrive at 2: b, a\n")
    assert check(Counts, scenario=script, property=lambda final_states: final_states == (2, 2)).holds
    assert len(check(Counts, scenario=script, lose=1, property=agree).trace.steps) == 4


def test_an_exception_has_its_run():
    class Raises(Counts):
        def receive(self, state, packet):
            raise KeyError

    with pytest.raises(PropertyError) as of_property:
        check(Counts, sends=1, property=lambda final_states: [True][sum(final_states)])
    with pytest.raises(ModelError) as of_model:
        check(Raises, sends=1, property=agree)
    assert len(of_property.value.trace.steps) == 3 and of_model.value.trace.failing_step.label.startswith("receive")


@pytest.mark.parametrize("options", [{"engine": "histories"}, {"symmetry": True}, {"engine": "z3"}], ids=str)
def test_other_engines_refuse_it(options):
    with pytest.raises(UsageError, match="agree"):
        check("rst", property=agree, **options)


def test_it_cannot_also_take_all_states():
    with pytest.raises(SpecificationError, match="mixes final_states, states"):
        check("rst", property=lambda states, final_states: True)
