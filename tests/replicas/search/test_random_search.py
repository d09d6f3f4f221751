"""The random search of replicas finds planted bugs, shrinks them to shortest runs, and raises no false alarm."""

import json
from itertools import product

import pytest

from precede import check, read_trace
from precede.checker.core.limits import Aborted, time_is_up
from precede.checker.replicas.check import ReplicaOptions
from precede.checker.replicas.search import players
from precede.checker.replicas.search.plans import list_features, remove_feature, restrict_to_channel
from precede.checker.replicas.search.players import BatchPlayer, StepPlayer
from precede.checker.replicas.search.swarm import Swarm
from tests.common.fixtures import toy_replicas as toys
from tests.common.oracles import naive_replicas

slow = pytest.mark.slow


def sample(replica, walks=64, **options):
    return check(replica=replica, search="random", walks=walks, workers=1, **options)


def list_values(trace):
    inputs = [json.loads(exchange.input) for exchange in trace.program.exchanges]
    return [one["value"] for one in inputs if one["type"] == "operation"]


@pytest.mark.parametrize(
    ("replica", "options", "small"),
    [
        (toys.DropsEarly, {"operations": "add"}, {"sends": 2}),
        pytest.param(toys.CountsTwice, {"duplicate": 1}, {"sends": 1, "duplicate": 1}, marks=slow),
        pytest.param(toys.RaisesOnOverlap, {"walks": 500}, {"sends": 3, "writers": 1}, marks=slow),
    ],
)
def test_a_failure_is_shrunk_to_the_length_that_the_naive_explorer_finds(replica, options, small):
    trace = sample(replica, **options).trace
    assert {trace.violation.property: len(trace.steps)} == naive_replicas.shortest_violations(replica, **small)


@pytest.mark.parametrize(
    ("replica", "value"),
    [
        (toys.SendsAscii, "aé"),
        pytest.param(toys.SendsOneLengthByte, "a" + "x" * 300, marks=slow),
        pytest.param(toys.DropsEmpty, "", marks=slow),
    ],
)
def test_a_bug_in_unusual_values_is_shown_with_the_simplest_one(replica, value):
    trace = sample(replica).trace
    assert (list_values(trace), trace.bounds.processes, len(trace.steps)) == ([value], 2, 2)


@slow
def test_positions_vary_and_further_operations_are_tried_only_on_request():
    assert check(replica=toys.BreaksInTheMiddle).bounds["operations"] == ["add"]
    assert check(replica=toys.BreaksInTheMiddle, operations="all", sends=4, writers=1).holds
    trace = sample(toys.BreaksInTheMiddle).trace
    assert [step.called or "add" for step in trace.steps] == ["add", "add", "add", "touch"]


@slow
def test_a_clock_jumps_no_further_than_the_bug_needs():
    assert sample(toys.Expires).trace.violation.explanation.endswith("jumps 90 seconds")
    assert sample(toys.Expires, timers=0).exit_code == 3


@slow
def test_an_easy_bug_does_not_hide_a_deeper_one(tmp_path):
    result = check(replica=toys.TwoBugs, sends="auto", time_limit=600, trace=tmp_path / "t.json")
    found = [read_trace(tmp_path / name) for name in ("t.json", "t-2.json")]
    assert [(trace.violation.property, len(trace.steps)) for trace in found] == [("Convergence", 2), ("NoFailure", 5)]
    assert result.exit_code == 75 and "1. divergence in 2 steps, with shout" in result
    assert result.auto_stopped == result.stopped and "went no further" not in result


@slow
def test_a_sync_protocol_is_shrunk_to_two_replicas_and_two_packets_that_overtake():
    trace = sample(toys.Mirror, writers=1).trace
    assert (trace.bounds.processes, [step.kind for step in trace.steps].count("receive"), len(trace.steps)) == (2, 2, 4)


def test_random_runs_never_hold():
    result = sample(toys.Log, walks=8)
    assert result.exit_code == 3 and {one.verdict for one in result.properties.values()} == {"incomplete"}
    assert all(one.evaluated for one in result.properties.values())


@slow
@pytest.mark.parametrize(
    ("replica", "channel"),
    [
        *product(
            (toys.Log, toys.Counter, toys.RefusesEarly, toys.SendsDifferences, toys.Gossip), ("unordered", "fifo")
        ),
        (toys.DropsEarly, "causal"),
        (toys.Replies, "causal"),
    ],
)
def test_a_correct_replica_raises_no_alarm(replica, channel):
    result = sample(replica, walks=200, sends=10, channel=channel, duplicate=0 if replica is toys.Replies else 2)
    assert result.exit_code == 3 and "did not recur" not in result, result


@slow
def test_a_seed_gives_the_same_counterexample_with_any_number_of_workers():
    one, two = (check(replica=toys.SweepsOnce, search="random", walks=96, seed=5, workers=n) for n in (1, 2))
    assert one.trace.steps == two.trace.steps and one.transitions == two.transitions


@slow
def test_a_crash_of_the_process_is_shrunk_too():
    result = sample(toys.Segfaults, operations="add", sends=6, reload=0)
    assert (result.exit_code, len(result.trace.steps)) == (75, 3)


@slow
def test_with_groups_the_search_goes_on_before_a_crash_is_shrunk(monkeypatch):
    events, draw, play = [], Swarm.draw, StepPlayer.play
    monkeypatch.setattr(Swarm, "draw", lambda *arguments: events.append("draw") or draw(*arguments))
    monkeypatch.setattr(StepPlayer, "play", lambda *arguments: events.append("locate") or play(*arguments))
    result = sample(toys.GroupedSegfaults, walks=33, operations="add", sends=4, reload=0)
    assert events[:34] == [*["draw"] * 32, "locate", "draw"]
    assert (result.exit_code, len(result.trace.steps)) == (75, 3)
    assert "error: the program ended" in str(result) and "gone" not in str(result)


@slow
@pytest.mark.parametrize("replica", [toys.Log, toys.Expires, toys.RefusesEarly])
def test_both_players_see_the_same_runs(replica):
    def summarise(run):
        numbers = {}
        views = [numbers.setdefault(view, len(numbers)) for view in (*run.views, *(one.view for one in run.steps))]
        return views, [(one.move, one.sent, one.refused) for one in run.steps]

    options = ReplicaOptions(subject=replica, search="random", channel="fifo", duplicates=3, losses=2)
    with options.open_problem() as problem:
        problem = options.widen_for_sampling(problem)
        plans = [Swarm(problem, seed=0).draw(number) for number in range(40)]
        assert all(restrict_to_channel(plan, "fifo") == plan for plan in plans)
        runs = []
        for player in (BatchPlayer(problem), StepPlayer(problem)):
            runs.append([summarise(run) for run in player.play_all(plans)])
            player.close()
    assert runs[0] == runs[1]


@slow
def test_each_feature_can_be_removed_from_a_plan():
    options = ReplicaOptions(subject=toys.Log, search="random", channel="fifo", duplicates=3, losses=2)
    with options.open_problem() as problem:
        plans = list(map(Swarm(options.widen_for_sampling(problem), seed=0).draw, range(40)))
    pairs = [(plan, feature) for plan in plans for feature in list_features(plan, False)]
    assert len({feature for _, feature in pairs if " " in feature}) == 6  # all that are no operations
    assert not any(feature in list_features(remove_feature(plan, feature), False) for plan, feature in pairs)


@slow
def test_sends_auto_completes_a_bound_with_the_plain_operations_if_all_are_many(monkeypatch):
    monkeypatch.setattr("precede.checker.replicas.check.MAX_EXHAUSTED_KINDS", 1)
    result = check(replica=toys.BreaksInTheMiddle, sends="auto", sends_per_process=1, writers=2, walks=8)
    assert result.holds and result.bounds["operations"] == ["add"]


@slow
def test_a_bug_of_two_replicas_is_found_where_three_have_too_many_runs():
    result = check(replica=toys.ChattersWithThree)
    assert (result.exit_code, result.bounds["processes"], result.bounds["sends"]) == (12, 2, 1)


@slow
def test_a_violation_that_a_third_replica_repairs_is_the_verdict_unless_the_bound_alone_is_searched():
    result = check(replica=toys.MergedGossip, sends=1, lose=1, runs=1)
    assert (result.exit_code, result.bounds["processes"]) == (12, 2)
    assert check(replica=toys.MergedGossip, sends=1, lose=1, strict=False).holds


@pytest.mark.parametrize("search", ["bfs", pytest.param("random", marks=slow)])
class TestBothSearches:
    def run(self, search, replica, **options):
        return sample(replica, **options) if search == "random" else check(replica=replica, **{"sends": 2} | options)

    def test_a_reload_must_not_change_the_view(self, search):
        result = self.run(search, toys.ReloadsNothing, reload=1, property="StableReload")
        assert result.properties["StableReload"].trace_length == 2

    @slow
    @pytest.mark.parametrize(
        ("replica", "invariant"),
        [
            (toys.Counter, toys.no_increment_is_lost),
            (toys.Log, toys.shows_every_value),
            (toys.Gossip, toys.shows_every_value),
        ],
    )
    def test_an_invariant_gets_exactly_the_operations_behind_a_view(self, search, replica, invariant):
        result = self.run(search, replica, property=invariant)
        assert result.trace is None and result.properties[invariant.__name__].evaluated > 3

    @slow
    def test_the_search_goes_on_after_a_declared_refusal(self, search):
        result = self.run(search, toys.RefusesEarly, sends=3)
        assert result.trace is None and "LookupError: a dependency is missing" in result

    @slow
    def test_a_difference_must_carry_all_that_is_new(self, search):
        assert self.run(search, toys.SendsDifferences, sends=4, writers=1).trace is None
        sends = 20 if search == "random" else 3
        assert len(self.run(search, toys.SendsShortDifferences, sends=sends, writers=1).trace.steps) == 4


@slow
@pytest.mark.parametrize(
    ("replica", "options", "blind_spot"),
    [
        (toys.RefusesWhenFull, {}, "2 operations"),
        (toys.RefusesWhenFull, {"property": toys.shows_every_value}, "2 operations"),
        (toys.RefusesAllNews, {}, "add"),
    ],
)
def test_refusals_that_hide_all_comparisons_of_a_kind_do_not_hold(replica, options, blind_spot):
    result = check(replica=replica, sends=2, **options)
    assert result.exit_code == 3 and f"prevented every comparison of views after {blind_spot};" in result


@slow
def test_refused_reloads_are_no_evidence_for_stable_reloads():
    result = check(replica=toys.RefusesReloads, sends=1, reload=1, property="StableReload")
    assert result.exit_code == 3 and "no reload was ever possible" in result


@slow
def test_a_verdict_says_that_there_were_refusals():
    result = check(replica=toys.RefusesEarly, operations="add", sends=2)
    assert result.holds and "apart from declared refusals" in result


@slow
def test_sends_auto_without_a_completed_bound_names_the_bound_that_it_tried():
    result = check(replica=toys.Log, sends="auto", time_limit=0.001)
    assert (result.exit_code, result.bounds["sends"]) == (3, 1) and "time limit of" not in result


@slow
def test_a_failure_is_reported_although_the_time_limit_breaks_off_its_shrinking(monkeypatch):
    def run_out_of_time(sampler, failure, monitor):
        monitor.reason = time_is_up(60)
        raise Aborted

    monkeypatch.setattr("precede.checker.replicas.search.sampling.Sampler._investigate", run_out_of_time)
    result = check(replica=toys.SendsAscii, sends="auto", processes=2, sends_per_process=1, workers=1)
    assert result.exit_code == 12


@slow
def test_a_failure_is_reported_although_the_time_limit_breaks_off_its_batch(monkeypatch):
    runs, decode = [], players._decode_run

    def decode_until_failure(plan, reply):
        if any(step.error for run in runs for step in run.steps):
            raise Aborted
        runs.append(decode(plan, reply))
        return runs[-1]

    monkeypatch.setattr(players, "_decode_run", decode_until_failure)
    monkeypatch.setattr("precede.checker.core.limits.INTERRUPTED", time_is_up(60))
    assert sample(toys.RaisesOnOverlap, walks=500).exit_code == 75
