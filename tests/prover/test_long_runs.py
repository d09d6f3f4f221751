"""Tests of the long concrete runs that `prove` makes before it reports "proved", as a guard against a false proof.

Models with bugs that need many processes or messages must be caught, and correct models must pass. A `case` names a
wrong model in tests/cases/prove. `BSS` is the vector-clock broadcast of Birman, Schiper and Stephenson; its
`is_next(T, V, i)` tests whether a process with clock V may deliver a message of process i with timestamp T. `KS` is the
algorithm of Kshemkalyani and Singhal, and `Walrus` is a correct model with a buffer.
"""

import inspect
import signal
import sys
import time
from contextlib import suppress
from dataclasses import replace
from itertools import count, islice
from pathlib import Path

import pytest

from precede import prove
from precede.checker.core import limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem_options import build_problem
from precede.checker.core.semantics import Run
from precede.checker.prover import long_runs
from precede.checker.prover.invariants import searches, theorem
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.prover.long_runs import run_long
from precede.checker.prover.long_runs.model_code import ModelCode
from precede.checker.prover.long_runs.monitor import Violation
from precede.checker.prover.long_runs.simulator import Simulator
from precede.checker.prover.long_runs.workloads import random_traffic
from precede.checker.support import formats
from precede.checker.support.errors import ModelError
from precede.models import Step
from precede.models.bss import BSS
from precede.models.ks import KS
from tests.common.fixtures.provable_loops import Walrus
from tests.common.support.slow_cases import sweep_except

CASES = Path(__file__).parent.parent / "cases" / "prove"
PROVED = [
    "rst", "ses", "bss", "bss-groups", "differential-clocks", "ks-differences", "prs", "kimkim", "psync",
    "ks-broadcast", "ks-hardware", "synchronous", "centralised", "mattern-fuenfrocken", "cykas", "sa", "sa-mixed",
    "serialised-multicast", "serialised-broadcast", "isolated-buffers", "hybrid-buffering", "ks", "jang", "oracle",
    "ks-sequence", "gk", "gk-ks", "flooding", "no-waiting", "eager-relay", "birman-joseph",
]  # fmt: skip
"""The built-in models that `prove` proves correct."""
BITS = 11


def run_long_on(model, effort=100, **options):
    """Make the long runs of a model. The default effort is so high that no run is cut short."""
    problem = build_problem(model, **options)
    return run_long(problem.calls, problem.properties, effort)


@pytest.mark.slow
@pytest.mark.parametrize(("case", "violated"), [
    ("cached_method", "CausalOrder"), ("clock_dataclasses", "CausalOrder"), ("pairs_after_loop", "Delivery"),
    ("descriptor_field", "CausalOrder"), ("generator_in_tuple", "CausalOrder"),
    ("reversed_batch", "CausalOrder"), ("stale_filter", "CausalOrder"), ("mode_after_loop", "CausalOrder"),
])  # fmt: skip
def test_bugs_beyond_the_small_bound_are_exposed(case, violated):
    assert run_long_on(f"{CASES / case}.py:M", properties=[violated]).violation.item == violated


@pytest.mark.parametrize(("case", "line"), [("replace_namedtuple", 30), ("reversed_set", 28)])
def test_a_late_exception_is_an_error_of_the_model(case, line):
    """The model raises only in a long run. The error names its line, and Python's trace function is restored."""
    tracer = sys.gettrace()
    with pytest.raises(ModelError, match=rf"receive raised TypeError.*{case}.py, line {line}\), in a long run of "):
        run_long_on(f"{CASES / case}.py:M")
    assert sys.gettrace() is tracer


@pytest.mark.sample(6)
@pytest.mark.parametrize("name", sweep_except(PROVED, {"synchronous", "cykas"}))
def test_a_proved_model_raises_no_alarm(name):
    found = run_long_on(name, effort=1)
    assert found.violation is None and {run.stopped for run in found.runs} <= {None, "work budget"}


class Crowded(BSS):
    """Delivers at once if there are more than 20 processes."""

    def is_next(self, T, V, i):
        return len(V) > 20 or super().is_next(T, V, i)


class Overflowing(BSS):
    """Delivers at once after a sender's first 2048 messages."""

    def is_next(self, T, V, i):
        return T[i - 1] > 1 << BITS or super().is_next(T, V, i)


class Lagging(BSS):
    """Delivers at once a message that is more than 500 ahead of the receiver."""

    window = 500

    def is_next(self, T, V, i):
        return T[i - 1] - V[i - 1] > self.window or super().is_next(T, V, i)


class Stalling(BSS):
    """Never delivers a sender's message 12."""

    def is_next(self, T, V, i):
        return T[i - 1] != 12 and super().is_next(T, V, i)


class Repeating(Walrus):
    """Repeats the deliveries of the step that receives message 12."""

    def receive(self, state, packet):
        step = super().receive(state, packet)
        return step._replace(delivered=step.delivered * (1 + (packet.message.number == 12)))


class Forgetful(KS):
    """Declares no control information about the messages of processes 4 and above."""

    def state_facts(self, state):
        return frozenset(fact for fact in super().state_facts(state) if fact[0][0] < 4)


class Unreached(BSS):
    """Has a bug behind a constant that is too large for any run."""

    def is_next(self, T, V, i):
        if T[i - 1] > 2**32:
            return True
        return super().is_next(T, V, i)


@pytest.mark.slow
@pytest.mark.parametrize(("model", "violated", "workload", "processes"), [
    (Crowded, "CausalOrder", "random traffic", 22), (Overflowing, "CausalOrder", "dialogue", 3),
    (Lagging, "CausalOrder", "backlog", 3), (Stalling, "NoNeedlessDelay", "stream", 2),
    (Repeating, "Integrity", "stream", 2), (Forgetful, "Minimality", "random traffic", 7),
])  # fmt: skip
def test_the_runs_grow_with_the_constants_and_check_each_property(model, violated, workload, processes):
    """Each model above hides a bug behind a constant in its code, so the runs must grow large enough to exceed it."""
    found = run_long_on(model)
    assert (found.violation.item, *found.runs[-1][:2]) == (violated, workload, processes)


@pytest.mark.parametrize("wanted", [
    lambda state: max(state.V) < 700, lambda packet: max(packet.control) < 256, lambda past: len(past.sent) < 100,
])  # fmt: skip
def test_a_property_of_the_user_is_checked(wanted):
    assert run_long_on("bss", properties=[wanted]).violation.item.function is wanted


def test_the_bounds_of_a_slice_are_constants():
    assert ModelCode([lambda window: window[20:300]]).constants == {20, 300}


def test_the_counting_of_labels_adds_no_constants():
    assert ModelCode([build_problem("ks").calls.model]).constants <= ModelCode([KS()]).constants | {0, 1}


@pytest.mark.slow
def test_unreached_constants_and_lines_are_reported():
    found = run_long_on(Unreached)
    assert (found.violation, found.constants_beyond) == (None, [2**32])
    assert found.never_ran[__file__] == [inspect.getsourcelines(Unreached.is_next)[1] + 2]
    assert {run.stopped for run in run_long_on("bss", effort=0).runs} == {"work budget"}


@pytest.mark.parametrize(("name", "channel"), [
    ("null", "unordered"), ("null", "fifo"), ("rst", "fifo"), ("rst", "fifo-delivery"), ("ks-sequence", None),
    ("sa", None), ("centralised", None), ("synchronous", None), ("gk", None),
])  # fmt: skip
def test_the_reference_semantics_allows_the_run_and_agrees_on_causal_order(name, channel):
    problem = build_problem(name, processes=4, channel=channel)
    simulator, is_wrong = Simulator(problem.calls, 4, ["CausalOrder"], lambda: None), False
    try:
        simulator.start()
        for send in random_traffic(simulator, 6 if name == "gk" else 30):
            simulator.send(*send)
        simulator.drain()
    except Violation:
        is_wrong = True
    bounds = replace(problem.bounds, sends=30)
    run = Run(ModelCalls(problem.calls.loaded, bounds), bounds)
    *before, last = ("CausalOrder" in run.take(event).wrong for event in simulator.schedule)
    assert not any(before) and last == is_wrong == (name == "null")
    assert is_wrong or not run.undelivered()


@pytest.mark.slow
def test_the_runs_are_the_same_on_a_slow_and_on_a_fast_machine(monkeypatch):
    """`ks` uses up its budget, and its Minimality is checked at a sample of the steps."""
    results = []
    for seconds_per_reading in (0, 0.005):
        monkeypatch.setattr(time, "thread_time", count(step=seconds_per_reading).__next__)
        results.append(run_long_on("ks", effort=0.05).as_json())
    assert results[0] == results[1]
    assert {run["stopped"] for run in results[0]["runs"]} == {"work budget"} and results[0]["evaluated"]["Minimality"]


class Laborious(BSS):
    """Has the same states and steps as BSS, but computes for longer at each send."""

    def send(self, state, message):
        for _ in "many" * 250:
            sorted(state.V)
        return super().send(state, message)


def test_a_model_that_computes_longer_gets_shorter_runs():
    quick, slow = (run_long_on(model, effort=0.02).runs[0].messages for model in (BSS, Laborious))
    assert quick > 2 * slow > 0


def test_a_run_whose_cost_has_no_lines_is_cut_by_time_and_says_so(monkeypatch):
    monkeypatch.setattr(time, "thread_time", count(step=100).__next__)
    assert str(next(run_long_on("bss", effort=1).lines())).endswith("cut short: time budget")


class Spinning(BSS):
    """Never returns from a receipt, and swallows exceptions meanwhile."""

    def is_next(self, T, V, i):
        while True:
            with suppress(Exception):
                sorted(T)


def test_a_slow_property_of_pasts_is_not_taken_for_a_step_that_hangs(monkeypatch):
    def is_slow(past):
        while past.sent:
            pass
        return True

    monkeypatch.setattr(limits, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(long_runs, "CALL_GRACE_SECONDS", 0)
    found = run_long_on("bss", effort=0.01, properties=[is_slow])
    assert {run.stopped for run in found.runs} == {"time budget"} and not found.has_stuck_call


def test_a_call_that_never_returns_cuts_its_run_short(monkeypatch):
    monkeypatch.setattr(limits, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(long_runs, "CALL_GRACE_SECONDS", 0)
    handler, tracer = signal.getsignal(signal.SIGVTALRM), sys.gettrace()
    found = run_long_on(Spinning, effort=0)
    assert found.violation is None and {run.stopped for run in found.runs} == {"a call did not return"}
    assert signal.getsignal(signal.SIGVTALRM) is handler and signal.getitimer(signal.ITIMER_VIRTUAL) == (0, 0)
    assert sys.gettrace() is tracer


def test_a_slow_call_is_still_checked_after_the_budget(monkeypatch):
    class Slow(BSS):
        def receive(self, state, packet):
            end = time.thread_time() + 0.1
            while time.thread_time() < end:
                sorted(packet.control)
            return Step(state, (), (packet.message, packet.message))

    monkeypatch.setattr(limits, "POLL_SECONDS", 0.01)
    assert run_long(build_problem(Slow).calls, ["Integrity"], effort=0).violation.item == "Integrity"


def test_an_enclosing_time_limit_ends_a_stuck_call_of_a_long_run(monkeypatch):
    def give_up(seconds):
        raise TimeoutError

    monkeypatch.setattr(limits, "POLL_SECONDS", 0.01)
    with pytest.raises(TimeoutError), limits.poll_stuck_calls(give_up):
        run_long_on(Spinning, effort=0)


def test_delivery_stays_open_if_a_call_did_not_return(monkeypatch):
    """The induction is patched to prove everything, and the long runs are those of a model that never returns."""
    monkeypatch.setattr(limits, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(long_runs, "CALL_GRACE_SECONDS", 0)
    monkeypatch.setattr(searches, "SEARCH_BOUNDS", ())
    monkeypatch.setattr(searches, "run_long", lambda *_: run_long_on(Spinning, effort=0))
    monkeypatch.setattr(theorem, "choose_strategies", lambda *given: islice(choose_strategies(*given), 1))
    monkeypatch.setattr(StrategyTrial, "_prove_by_induction", lambda self, way, samples: (self.outcome.names, []))
    found = prove("bss", sends=2)
    assert found.result.verdicts == {"CausalOrder": "proved", "Delivery": "open", "NoNeedlessDelay": "open"}
    assert found.exit_code == 3 and "a call did not return in a long run" in str(found)


@pytest.mark.slow
def test_a_false_proof_does_not_reach_the_user(monkeypatch, tmp_path):
    """The induction is patched to prove everything. The long runs must still find the violation."""
    monkeypatch.setattr(StrategyTrial, "_prove_by_induction", lambda self, way, samples: (self.outcome.names, []))
    found = prove(Crowded, sends=2, effort=100, trace=tmp_path / "trace.json")
    assert (found.verdict, found.exit_code) == ("violated", 12) and (tmp_path / "trace.json").exists()
    assert found.result.long_runs.violating_run[:2] == ("random traffic", 22) and "fault of precede" in str(found)
    assert " ".join(found.explanation.split()) in " ".join(str(found).split())


@pytest.mark.slow
def test_a_theorem_states_its_runs_and_its_hypotheses():
    """The report of a proof lists the long runs that were made and the assumptions that were not proved."""
    found = prove("bss", sends=2, seeds=1, effort=10, verbose=True).result
    text, runs = "\n".join(map(str, found.lines())), found.as_json()["long_runs"]
    sizes = [(run["processes"], run["messages"]) for run in runs["runs"]]
    assert sizes == [(2, 300), (7, 150), (7, 319), (3, 600)]
    assert {f"long_runs.runs[].{key}" for key in runs["runs"][0]} <= formats.THEOREM.fields.keys()
    assert "backlog: 7 processes, 319 messages" in text and "lines that never ran: " in text
    assert "\n  assumed for Delivery: a packet that stays ready" in text
    assert "not mechanised: a causal past is finite\n" in text
