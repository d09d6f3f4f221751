"""Tests of the neighbourhood, the part of the state graph that a page embeds so that the reader can branch off the run,
and of blockers, the values that make a packet wait.

The outlook of a state says whether a violation is reachable from it (`LATER`, `NEVER` or `UNKNOWN`). In a node of the
graph, item 2 is the outlook and item 3 the list of steps. The oracles are the engine's counts, reachability by
NetworkX, and the delivery conditions (step d1) of the models RST and BSS.
"""

import json
import re
from dataclasses import replace
from pathlib import Path

import networkx
import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.semantics import Run
from precede.checker.core.trace import write_trace
from precede.checker.output.viewer import build_document, render_page
from precede.checker.output.viewer.blockers import find_blockers
from precede.checker.output.viewer.comparison import build_view
from precede.checker.output.viewer.html_builder import embed_json
from precede.checker.output.viewer.neighbourhood import LATER, NEVER, UNKNOWN
from precede.checker.search.explicit.explore import explore
from tests.common.fixtures.schedules import calls_of, random_trace

HASH_DAG = Path(__file__).parents[2] / "cases" / "models" / "hash_dag_bug.py"
COSTLY = """
class Slow(HashDag):
    def receive(self, s, packet):
        sum(i for i in range(20_000))
        return super().receive(s, packet)

class Large(HashDag):
    def start(self, me, processes):
        return super().start(me, processes) | {"table": tuple(range(1000))}
"""


def test_a_complete_neighbourhood_has_the_states_and_steps_that_the_engine_counts():
    bounds = Bounds(3, 2)
    graph = build_document(random_trace("ks", bounds, 3), ahead=40_000)["graph"]
    result = explore(calls_of("ks", bounds), bounds, ("CausalOrder",))
    assert graph["complete"] and len(graph["nodes"]) == result.distinct_states
    assert sum(len(node[3]) for node in graph["nodes"]) == result.transitions


def test_outlooks_match_reachability_and_stay_sound_in_a_truncated_graph(rst_1b):
    trace = replace(rst_1b, bounds=Bounds(3, 2))
    full_graph, cut_graph = (build_document(trace, ahead=states)["graph"] for states in (40_000, 100))
    steps = [(i, "wrong" if wrong else to) for i, node in enumerate(full_graph["nodes"]) for _, to, *wrong in node[3]]
    unsafe_nodes = networkx.ancestors(networkx.DiGraph(steps), "wrong")
    outlooks = [node[2] for node in full_graph["nodes"]]
    assert outlooks == [LATER if i in unsafe_nodes else NEVER for i in range(len(outlooks))]
    assert not cut_graph["complete"] and {node[2] for node in cut_graph["nodes"]} == {NEVER, LATER, UNKNOWN}
    assert all(node[2] in (UNKNOWN, outlook) for node, outlook in zip(cut_graph["nodes"], outlooks, strict=False))


def test_the_neighbourhood_stops_at_its_size(rst_1b):
    assert 69_000 < len(embed_json(build_document(rst_1b, ahead=40_000, size=70_000))) < 72_000


@pytest.mark.slow
@pytest.mark.sample(1)
@pytest.mark.parametrize(("model", "bounds"), [("ks", Bounds(3, 4)), ("rst", Bounds(5, 8)), ("gk", Bounds(4, 6))])
def test_a_full_page_is_just_below_a_megabyte(model, bounds):
    assert 800_000 < len(render_page([build_view(random_trace(model, bounds, 6), ahead=40_000)]).encode()) < 10**6


def count_states(folder, model, *flags):
    """The number of states in the page that `trace html` writes for a run of a model of hash_dag_bug.py."""
    spec, trace, page = f"{folder / 'dag.py'}:{model}", folder / "t.json", folder / "t.html"
    write_trace(random_trace(spec, Bounds(3, 3, dests="broadcast"), 5), trace)
    assert run(["trace", "html", str(trace), "--model", spec, "-o", str(page), *flags]) == 0
    (document,) = json.loads(re.search(r'id="data">(.*?)</script>', page.read_text())[1])
    assert not document["graph"]["complete"]
    return len(document["graph"]["nodes"])


@pytest.mark.slow
def test_a_page_explores_less_of_a_model_that_costs_more_unless_the_user_asks(tmp_path):
    (tmp_path / "dag.py").write_text(HASH_DAG.read_text() + COSTLY)
    usual = count_states(tmp_path, "HashDag")
    assert 200 < usual < 800 and count_states(tmp_path, "HashDag") == usual
    assert count_states(tmp_path, "Slow") < usual / 4 and count_states(tmp_path, "Large") < usual / 4
    assert count_states(tmp_path, "HashDag", "--max-states", "1000") >= 1000


def collect_waits(model, dests):
    """The model, the receiver's state and the packet of every wait in a random run."""
    bounds = Bounds(3, 14, dests=dests)
    run = Run(calls_of(model, bounds), bounds)
    waits = [
        (run.calls.model, run.locals[transit.packet.to].state, transit.packet)
        for event in random_trace(model, bounds, 30).schedule
        for transit in run.apply(event).waiting
    ]
    assert waits
    return waits


def test_the_blockers_of_rst_and_bss_are_exactly_the_cells_that_fail_d1():
    """A blocker pairs a counter in the packet with the receiver's counter that lags behind it: DELIV (deliveries by
    sender) in RST, and the vector clock V in BSS."""
    for model, state, packet in collect_waits("rst", "multicast"):
        j = state.j - 1
        lagging_senders = [k for k in range(3) if packet.control[k][j] > state.DELIV[k]]
        assert find_blockers(model, state, packet) == [((k, j), ("DELIV", k)) for k in lagging_senders]
    for model, state, packet in collect_waits("bss", "multicast"):
        lagging_senders = [k for k in range(3) if packet.control[k] > state.V[k] + (k == packet.sender - 1)]
        assert find_blockers(model, state, packet) == [((k,), ("V", k)) for k in lagging_senders]


@pytest.mark.slow
@pytest.mark.parametrize("model", ["rst", "bss", "ks", "jang", "gk", "ses", "prs", "kimkim", "psync", "chains-two"])
def test_every_wait_has_a_blocker(model):
    assert all(find_blockers(*wait) for wait in collect_waits(model, "broadcast"))
