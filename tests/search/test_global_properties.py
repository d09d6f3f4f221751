"""Tests of properties that compare processes: TotalOrder, Agreement and user properties of the global state.

TotalOrder says that processes deliver their common messages in the same order. Agreement says that a message delivered
at one destination is eventually delivered at all live ones. The oracle is a plain breadth-first enumeration of `Run`
objects, which does not use the search engine. A replay reports "there" if the violation is reproduced.
"""

from copy import copy
from dataclasses import replace

import pytest

from precede import check
from precede.checker.core.problem_options import build_problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.violations import is_violated_in_state
from precede.checker.core.trace.replay import replay
from precede.checker.search.dispatch import model_check
from precede.checker.support.errors import UsageError


def enumerate_runs(model, **options):
    """Yield (depth, run) for each distinct state and order of deliveries, breadth first and without the engine."""
    problem = build_problem(model, **options)
    level, seen, depth = [Run(problem.calls, problem.bounds)], set(), 0
    while level:
        following = []
        for run in level:
            yield depth, run
            for event in run.enabled():
                after = copy(run)
                after.locals, after.in_transit, after.faults = dict(run.locals), dict(run.in_transit), dict(run.faults)
                after.take(event)
                if (key := (after.global_state(), after.deliveries)) not in seen:
                    seen.add(key)
                    following.append(after)
        level, depth = following, depth + 1


SEARCHES = [{}, {"fingerprints": True}, {"search": "dfs"}, {"search": "random"}, {"search": "directed"}]


@pytest.mark.parametrize("search", SEARCHES, ids=str)
def test_two_concurrent_broadcasts_violate_total_order_under_rst(search):
    result = check("rst", dests="broadcast", property="TotalOrder", **search)
    assert result.exit_code == 12 and replay(result.trace).violation == "there"
    assert len(result.trace.steps) == 6 or search["search"] in ("dfs", "random")


@pytest.mark.parametrize("search", SEARCHES, ids=str)
def test_a_lost_copy_violates_agreement(search):
    result = check("bss", sends=1, lose=1, property="Agreement", **search)
    assert (result.exit_code, len(result.trace.steps), replay(result.trace).violation) == (12, 3, "there")


def test_agreement_asks_less_than_delivery_and_nothing_of_crashed_processes():
    result = check("rst", sends=2, dests="unicast", lose=1, property=["Agreement", "Delivery"])
    assert [found.verdict for found in result.properties.values()] == ["holds", "violated"]
    assert check("bss", sends=2, crash=1, partial_sends=False, property="Agreement").holds


@pytest.mark.every_change
def test_agreement_in_a_scenario(tmp_path):
    (script := tmp_path / "two.txt").write_text("processes 3\na: 1 -> 2, 3\nb: 1 -> 2, 3\narrive at 3: b, a\n")
    assert check("bss", scenario=script, property="Agreement").holds
    assert replay(check("bss", scenario=script, lose=1, property="Agreement").trace).violation == "there"


@pytest.mark.parametrize(
    ("model", "options"),
    [
        ("bss", {}),
        ("bss", {"self_addressed": "at-send", "processes": 2}),
        ("null", {"processes": 2, "duplicates": 1}),
        ("null", {"processes": 2, "crashes": 1, "restarts": 1}),
        ("null", {"channel": "rendezvous"}),
        ("gk", {"dests": "unicast"}),
        ("abcast", {"processes": 2}),
        ("lamport", {"processes": 2, "self_addressed": "network", "losses": 1}),
    ],
    ids=str,
)
def test_a_property_sees_once_each_combination_that_plain_runs_reach(model, options):
    """A global property is called exactly once for each reachable combination of process states and delivery orders."""
    seen = []

    def noted(states, deliveries):
        seen.append((states, deliveries))
        return True

    options = {"processes": 3, "sends": 2, **options}
    # built by hand, since a user's function is called again with other orders of the sets in its arguments
    own = UserProperty("noted", "global", frozenset({"states", "deliveries"}), noted)
    problem = replace(build_problem(model, **options), properties=(own, "TotalOrder", "Agreement"))
    _, *built_in = model_check(problem).properties
    runs = list(enumerate_runs(model, **options))
    assert set(seen) == {(tuple(run.states.values()), run.deliveries) for _, run in runs}
    assert len(seen) == len(set(seen))
    for found in built_in:
        assert found.trace_length == next((n for n, run in runs if is_violated_in_state(run, found.name)), None)


def test_a_bound_too_small_to_compare_orders_is_reported():
    assert check("rst", dests="unicast", property="TotalOrder").verdict == "incomplete"
    assert "that takes --processes 4" in check("rst", processes=3, property="TotalOrder")
    assert check("serialised-broadcast", sends=1, property="Agreement").holds  # on cycles: the token never rests


@pytest.mark.parametrize("options", [{"engine": "histories"}, {"symmetry": True}], ids=str)
def test_searches_that_cannot_compare_processes_refuse(options):
    with pytest.raises(UsageError, match="cannot check TotalOrder"):
        check("rst", property="TotalOrder", **options)


@pytest.mark.parametrize("search", [{}, {"engine": "states"}, {"search": "directed"}], ids=str)
def test_a_counterexample_shows_the_docstring_process_and_values(search):
    def quiet(state):
        """Process 2 never sends.

        More."""
        return state.V[1] == 0

    said = 'quiet does not hold at process 2 ("Process 2 never sends."); it saw state = (j=2, V=(0, 1))'
    assert check("bss", processes=2, sends=1, property=quiet, **search).trace.violation.explanation == said


def test_a_global_counterexample_has_the_values_of_every_process():
    result = check("bss", processes=2, sends=1, property=lambda deliveries: not deliveries[1])
    assert "it saw deliveries = () at process 1, (1.1) at process 2" in result
