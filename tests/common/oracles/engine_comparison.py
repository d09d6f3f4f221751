"""Cross-checks every engine against the reference explorer, a naive search in plain Python, on a random problem.

The "states" engine enumerates global states. The "histories" engine computes only the reachable process states and
packets. The three `usual` functions are arbitrary user properties that fail at random, depending on the model's seed.
"""

import tempfile
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache, partial
from operator import ge
from pathlib import Path
from random import Random
from typing import Any
from unittest.mock import patch

from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem, SearchOptions
from precede.checker.core.properties import BUILT_IN_PROPERTIES, is_global, property_name, select_properties
from precede.checker.core.result import PropertyResult, Result
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.core.trace import read_trace, record_trace, write_trace
from precede.checker.core.trace.replay import replay
from precede.checker.search import reduction
from precede.checker.search.directed import walks
from precede.checker.search.directed.search import GuidedSearch
from precede.checker.search.dispatch import check_problem, model_check
from precede.checker.search.explicit.explore import ARRIVAL_UNKNOWN, explore
from precede.checker.search.explicit.steps.abstraction_levels import FULL
from precede.checker.search.explicit.steps.step_errors import retry_with_forwarding
from precede.checker.search.histories import explore_histories
from precede.checker.search.histories.closure import INEXACT_NOTE
from precede.checker.search.histories.explore import UnconfirmedCallError
from precede.checker.search.histories.transmission_closure import DUPLICATES_NOTE
from precede.checker.search.vacuity_checks import downgrade_unfinished_scenario
from precede.checker.spark.explore.exploration import explore_on_spark
from precede.checker.support.errors import ConfigurationError, ModelError, UsageError
from precede.models import Packet
from tests.common.fixtures.random_problems import Problem as RandomProblem
from tests.common.fixtures.random_problems import (
    explore_problem,
    format_script,
)
from tests.common.fixtures.strict_models import list_real_calls, make_strict
from tests.common.oracles.reference_explorer import (
    DOWN,
    Notice,
    ReferenceState,
    TooManyStates,
    all_sent,
    live_processes,
)
from tests.common.oracles.reference_verdicts import Expected, Verdicts
from tests.common.support.samples import take_runs

SEARCHES = {
    "bfs": SearchOptions("states"),
    "dfs": SearchOptions("states", "dfs"),
    "fingerprints": SearchOptions("states", keep="fingerprints"),
    "random": SearchOptions("states", "random", walks=6),
    "histories": SearchOptions("histories"),
    "auto": SearchOptions(),
    "states with symmetry": SearchOptions("states", symmetry=True),
    "auto with symmetry": SearchOptions(symmetry=True),
}
"""The configurations of the engines that are compared with the reference explorer, by name."""
LIVENESS = ("Delivery", "Agreement", "SendProgress")
MAX_WALK = 25
"""Steps of a random run. The usual limits would spend most of the time in idle cycles."""
EXPLORE_EVERY = 4
"""`precede explore` writes files for each level, so it takes only every fourth seed."""


def state_is_usual(model: Any, state: Any) -> bool:
    return model.draw("usual", state.phase, len(state.known), len(state.done)) > 3


def packet_is_usual(model: Any, packet: Any) -> bool:
    if isinstance(packet, Packet):
        return model.draw("usual", packet.control.phase, len(packet.control.known)) > 6
    return isinstance(packet.control, Notice) or model.draw("usual signal", packet.sender, packet.to) > 10


def states_are_usual(model: Any, states: Any) -> bool:
    return model.draw("usual", [state and (state.phase, len(state.done)) for state in states]) > 1


@patch.object(walks, "MAX_STEPS", MAX_WALK)
def _compare(problem: RandomProblem, tally: Counter[str], check: Callable[[Comparison], Iterator[str]]) -> list[str]:
    """Return the disagreements that `check` finds, and count in `tally` what was compared and what was not."""
    with tempfile.TemporaryDirectory() as folder:
        try:
            comparison = Comparison(problem, Path(folder), tally)
        except (TooManyStates, ConfigurationError) as error:
            tally["skipped: too large" if isinstance(error, TooManyStates) else "skipped: impossible scenario"] += 1
            return []
        tally.update({"models": 1, "states": len(comparison.found.states)})
        return list(check(comparison))


def compare_engines(problem: RandomProblem, tally: Counter[str]) -> list[str]:
    """Return one line for each engine that disagrees with the reference, and count in `tally` what was compared."""
    return _compare(problem, tally, lambda comparison: comparison.find_disagreements())


def compare_strict(problem: RandomProblem, tally: Counter[str]) -> list[str]:
    """Like `compare_engines`, with the model changed so that it raises on every call that no run makes."""
    try:
        explorer, found = explore_problem(problem)
    except TooManyStates:
        tally["skipped: too large"] += 1
        return []
    model = make_strict(problem.model, list_real_calls(explorer, found).keys())
    return compare_engines(RandomProblem(model, explorer.bounds, explorer.script, problem.keep_orders), tally)


def compare_failing(problem: RandomProblem, tally: Counter[str]) -> list[str]:
    """Let a model raise on one call that some run makes. Return the engines that do not report it, with its run."""

    def check(comparison: Comparison) -> Iterator[str]:
        names = ("bfs", "dfs", "fingerprints", "histories", "auto")
        return comparison.run_checks({name: partial(comparison.check_failure, name) for name in names})

    return _compare(problem, tally, check)


def is_anything(state: Any) -> bool:
    return True


def compare_reduction(problem: RandomProblem, tally: Counter[str]) -> list[str]:
    """Like `compare_engines`, for partial-order reduction alone."""
    return _compare(problem, tally, lambda comparison: comparison.run_checks({"reduced": comparison.check_reduced}))


class Comparison:
    """One random problem with the reference's results. The `check_` methods raise AssertionError."""

    def __init__(self, problem: RandomProblem, folder: Path, tally: Counter[str]) -> None:
        self.seed, self.folder, self.tally = problem.model.seed, folder, tally
        self.explorer, self.found = explore_problem(problem)
        self.bounds, self.scenario = self.explorer.bounds, None
        if self.explorer.script:
            self.scenario = parse_scenario(format_script(self.explorer.script, self.bounds.processes), "random")
            self.bounds = scripted_bounds(self.scenario, self.bounds)
        self.verdicts, self.expect = Verdicts(self.explorer, self.found), cache(self._expect)
        self.loaded = load_model(problem.model)
        random = Random(self.seed)  # engines keep less detail for fewer properties, so the selection varies
        optional = (name for name in BUILT_IN_PROPERTIES if name not in ("TotalOrder", "FifoOrder"))
        selected = [*(name for name in optional if random.random() < 0.7), "Integrity"]
        selected += [
            user_property
            for user_property in (state_is_usual, packet_is_usual, states_are_usual)
            if random.random() < 0.25
        ]
        selected += ["FifoOrder"] if random.random() < 0.7 else []
        self.properties = select_properties(selected + ["TotalOrder"] * problem.keep_orders, problem.model)
        self.local = tuple(item for item in self.properties if not is_global(item) and item != "SendProgress")
        self.replayed: set[Any] = set()

    def find_disagreements(self) -> Iterator[str]:
        """Run each engine that applies, and yield one line for each that disagrees with the reference."""
        checks = {name: partial(self.check_search, name) for name in SEARCHES}
        if self.scenario is None:
            checks["directed"] = self.check_directed
            checks["histories with full pasts"] = self.check_closure
        if self.seed % EXPLORE_EVERY == 0:
            checks["explore"] = self.check_explore
        if reduction.may_reduce(Problem(self.calls(), self.bounds, self.local, self.scenario)):
            checks["reduced"] = self.check_reduced
        return self.run_checks(checks)

    def run_checks(self, checks: dict[str, Callable[[], None]]) -> Iterator[str]:
        """Yield one line for each check that fails."""
        for name, check in checks.items():
            try:
                check()
                self.tally[name] += 1
            except Exception as error:
                if isinstance(error, UsageError) and self.may_refuse(name, error):
                    self.tally[f"{name}: refused"] += 1
                else:
                    frame = traceback.extract_tb(error.__traceback__)[-1]
                    yield f"{name}: {error!r} ({Path(frame.filename).name}:{frame.lineno})"

    def may_refuse(self, name: str, error: UsageError) -> bool:
        """Return whether the engine `name` may refuse this problem with `error`."""
        if "whose own copy waits" not in str(error):
            return "symmetry" in name or "histories" in name
        packets = (packet for state in self.found.states for packet in self.list_sendable_packets(state))
        needs_order = self.explorer.model.semantic and bool(self.explorer.initial.orders)
        return needs_order and self.bounds.self_addressed == "at-send" and any(p.to == p.sender for p in packets)

    def _expect(self, name: str) -> Expected:
        """Return the reference's verdict and shortest counterexample length for a built-in or user property."""
        if name in BUILT_IN_PROPERTIES:
            return self.verdicts.expect(name)
        length = self.verdicts.distance(lambda state: not self.satisfies(name, state))
        if name == "packet_is_usual" and (before := self.verdicts.distance(self.sends_unusual)) is not None:
            length = min(before + 1, length or before + 1)
        return Expected("violated" if length is not None else "not violated", length, None)

    def sends_unusual(self, state: ReferenceState) -> bool:
        """Return whether an enabled send has an unusual packet."""
        return not all(packet_is_usual(self.explorer.model, packet) for packet in self.list_sendable_packets(state))

    def list_sendable_packets(self, state: ReferenceState) -> list[Any]:
        """Return the packets of all enabled sends; those of a rendezvous are in no state."""
        sends = (action[1:] for action, _ in self.found.edges[state] if action[0] == "send")
        effects = (self.explorer.send(p, state.locals[p - 1], dests)[number] for p, dests, number in sends)
        return [transit.packet for effect in effects for transit in effect.transits]

    def satisfies(self, name: str, state: ReferenceState) -> bool:
        """Return whether a global state satisfies the user property `name`, one of the `usual` functions."""
        model = self.explorer.model
        if name == "state_is_usual":
            return all(state_is_usual(model, local.state) for _, local in live_processes(state))
        if name == "packet_is_usual":
            return all(packet_is_usual(model, t.packet) for t in self.explorer.in_transit(state.network))
        return states_are_usual(model, [None if local.state is DOWN else local.state for local in state.locals])

    def calls(self) -> ModelCalls:
        self.latest_calls = ModelCalls(self.loaded, self.bounds)
        return self.latest_calls

    def check_search(self, name: str) -> None:
        """Check one of `SEARCHES`, including its report on blocked senders."""
        search = SEARCHES[name]
        properties = self.properties if search.engine == "states" else self.local
        if search.symmetry:
            properties = tuple(item for item in self.local if isinstance(item, str))
        problem = Problem(self.calls(), self.bounds, properties, self.scenario, search)
        result = check_problem(problem).result if name in ("bfs", "auto", "histories") else model_check(problem)
        undecided = LIVENESS if name == "fingerprints" else ()
        self.check_result(
            result, tuple(map(property_name, properties)) if name in ("random", "histories") else undecided
        )
        if name == "bfs":
            self.tally.update(f"{item.name} {item.verdict}" for item in result.properties)
            has_lasso = any(item.witness and item.witness.loop is not None for item in result.properties)
            assert result.shortest or has_lasso or self.verdicts.cycles or result.verdict != "violated", "not shortest"
        sending = result.as_json().get("sending") or {}
        is_blocked = self.expect("SendProgress").verdict == "violated"
        assert sending.get("blocked") in (None, is_blocked), sending
        assert sending.get("reached") in (None, max(len(all_sent(state)) for state in self.found.states)), sending

    def check_failure(self, name: str) -> None:
        """Check that one of `SEARCHES` reports the exception of a call that a run makes, after a shortest run."""
        depths = list_real_calls(self.explorer, self.found)
        candidates = sorted(depths)
        if self.explorer.script:  # a packet that an `arrive` line holds back is offered, but not received
            candidates = [call for call in candidates if not call.startswith("receive")]
        failing = Random(self.seed).choice(candidates)
        loaded = load_model(make_strict(self.explorer.model, depths.keys() - {failing}))
        properties = select_properties([is_anything], loaded.model)
        try:
            model_check(
                Problem(ModelCalls(loaded, self.bounds), self.bounds, properties, self.scenario, SEARCHES[name])
            )
        except ModelError as error:
            assert "raised NeverCalled" in str(error) and error.trace is not None, error
            shortest = depths[failing] + 1 if failing.startswith("recover") else depths[failing]  # after the crash
            assert name == "dfs" or len(error.trace.steps) == shortest, (failing, len(error.trace.steps), shortest)
        else:
            raise AssertionError(f"not reported: {failing}")

    def check_reduced(self) -> None:
        """Check the reduced search alone, and together with the full searches that complete it.

        It reaches all process states and packets. It leaves Delivery and Agreement open only if there are cycles.
        """
        problem = Problem(self.calls(), self.bounds, (*self.local, "Agreement"))

        def run(problem: Problem, max_states: int | None = None) -> Result:
            return explore(problem.calls, self.bounds, problem.properties, keep=problem.search.keep)

        result = run(replace(problem, search=reduction.REDUCED_SEARCH))
        self.check_result(result, ("Delivery", "Agreement") if self.verdicts.cycles else ())
        if result.exhaustive and problem.calls.forwards == self.explorer.forwards and not self.explorer.initial.orders:
            assert (result.local_states, result.packets) == self.count_parts(settled=True), "locals, packets"
            assert result.distinct_states <= len(self.found.states)
            self.tally.update({"states of exhaustive reduced searches": result.distinct_states})
            self.tally.update({"states of their full searches": len(self.found.states)})
        self.tally.update(f"reduced {item.name} {item.verdict}" for item in result.properties)
        self.check_result(reduction.complete_reduced_result(problem, run, result), ())

    def check_closure(self) -> None:
        """With full pasts, histories find all process states and packets, and no others unless a note says so."""
        try:
            result = retry_with_forwarding(explore_histories)(self.calls(), self.bounds, self.local, weight=FULL)
        except UnconfirmedCallError as error:  # `model_check` then searches global states
            assert "raised NeverCalled" in str(error)
            return
        if result.stopped is not None:
            return
        self.check_result(result, tuple(map(property_name, self.local)))
        counts, expected_counts = (result.local_states, result.packets), self.count_parts()
        is_exact = not {INEXACT_NOTE, DUPLICATES_NOTE} & set(result.notes)
        assert counts == expected_counts if is_exact else all(map(ge, counts, expected_counts)), (
            f"locals, packets: {counts}, not {expected_counts}"
        )

    def count_parts(self, settled: bool = False) -> tuple[int, int]:
        """Return the numbers of distinct process states and of distinct packets in transit.

        With `settled`, process states that differ only in the packets of their last step count as one.
        """
        locals_ = {pair for state in self.found.states for pair in enumerate(state.locals)}
        if settled:
            locals_ = {(p, local._replace(last=())) for p, local in locals_}
        return len(locals_), len({t for state in self.found.states for t in self.explorer.in_transit(state.network)})

    def check_explore(self) -> None:
        """Check the engine of `precede explore`, which writes its states to files."""
        out = self.folder / "explored"
        problem = Problem(self.calls(), self.bounds, self.local, self.scenario)
        result = explore_on_spark(problem.calls, self.bounds, self.local, out, scenario=self.scenario)
        self.check_result(downgrade_unfinished_scenario(problem, result, None), ())

    def check_directed(self) -> None:
        """Check that the guided random search reports only real violations, in runs that are not impossibly short."""
        for name, discovery in take_runs(
            GuidedSearch(self.loaded, self.bounds, self.properties, self.seed), 5
        ).found.items():
            shortest = self.expect(name).length
            assert shortest is not None and len(discovery.schedule) >= shortest, (name, discovery, shortest)

    def check_result(self, result: Result, may_be_undecided: tuple[str, ...]) -> None:
        """Check an engine's counts, verdicts and counterexamples. Properties in `may_be_undecided` may be
        "incomplete"."""
        # with the order of deliveries the engine splits states further: each message remembers its sender's order
        calls = self.latest_calls  # an engine also builds sends that a scenario rules out, so it may track more
        is_comparable = not self.explorer.initial.orders and calls.forwards == self.explorer.forwards
        if result.complete and result.engine != "histories" and not result.reduced and is_comparable:
            counts = result.distinct_states, result.transitions, result.local_states, result.packets
            expected_counts = len(self.found.states), self.found.transitions, *self.count_parts()
            compared = 3 if self.bounds.channel == "rendezvous" else 4  # the engine also counts packets within a step
            assert counts[:compared] == expected_counts[:compared], (
                f"states, transitions, locals, packets: {counts}, not {expected_counts}"
            )
            assert result.search == "dfs" or result.depth == self.found.depth, (result.depth, self.found.depth)
            self.tally.update(["counts", *["counts with forwarding"] * calls.forwards])
        for item in result.properties:
            expected = self.expect(item.name)
            allowed = ("holds", "incomplete") if expected.verdict == "not violated" else (expected.verdict,)
            allowed += ("incomplete",) * (item.name in may_be_undecided)
            allowed += ("incomplete",) * (item.note == ARRIVAL_UNKNOWN and expected.verdict == "holds")
            assert item.verdict in allowed, (item.name, item.verdict, item.note, expected)
            has_instance = item.evaluated or (
                item.witness and result.distinct_states is result.pairs is None
            )  # sampled
            assert item.verdict == "incomplete" or has_instance, (item.name, item.verdict, "without an instance")
            if item.verdict == "violated":
                self.check_length(item, expected, result.shortest)
                self.check_replay(item)

    def check_length(self, item: PropertyResult, expected: Expected, is_shortest: bool) -> None:
        """Check that a counterexample is not impossibly short, and is a shortest one if the engine says so."""
        steps, loop = item.trace_length, item.witness.loop
        found, least = (steps, expected.length) if loop is None else (loop, expected.stem)
        assert least is not None and found >= least, (item.name, steps, loop, expected)
        if is_shortest and expected.length is not None:
            assert steps <= expected.length, (item.name, "not shortest", steps, expected)

    def check_replay(self, item: PropertyResult) -> None:
        """Record a counterexample, write and read its trace, and replay it."""
        witness = item.witness
        if (item.name, witness.schedule) in self.replayed:
            return
        self.replayed.add((item.name, witness.schedule))
        options = {"property": item.name, "witness": witness, "scenario": self.scenario}
        write_trace(record_trace(self.calls(), self.bounds, witness.schedule, **options), self.folder / "trace.json")
        again = replay(read_trace(self.folder / "trace.json"), self.loaded.model)
        assert again.same and again.violation == ("there" if item.name in BUILT_IN_PROPERTIES else "not judged"), (
            item.name,
            again,
        )
        self.tally["replays"] += 1
