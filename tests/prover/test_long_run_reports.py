"""Tests that `prove` reports its long runs truly: their line coverage, and their verdicts on open properties.

The oracle for a counterexample is its replay on the reference semantics, which shares no code with the long runs.
"""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from precede import prove
from precede.checker.core.job_scope import job_scope
from precede.checker.core.problem_options import build_problem
from precede.checker.core.trace import read_trace, write_trace
from precede.checker.core.trace.replay import replay
from precede.checker.prover import long_runs
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.long_runs import run_long
from precede.checker.prover.long_runs.coverage import LineCoverage
from precede.checker.prover.long_runs.workloads import plan_workloads
from precede.checker.search.dispatch import check_problem
from precede.checker.support.errors import ModelError
from precede.models import Joint, Model, Packet, Signal, Step
from precede.models.bss import BSS

CASES = Path(__file__).parent.parent / "cases" / "prove"
RIGHT, STALLS, MATRIX = f"{CASES}/long_runs.py:Right", f"{CASES}/long_runs.py:Stalls", f"{CASES}/t_matrix.py:M"


@pytest.fixture
def only_the_stream(monkeypatch):
    """Make only the first long run, of two processes."""
    monkeypatch.setattr(long_runs, "plan_workloads", lambda constants: plan_workloads(constants)[:1])


def check_delivery(model):
    """Return the long runs with Delivery as an open property, and the model's calls."""
    calls = build_problem(model).calls
    return run_long(calls, ["Delivery"], effort=100, unproved=["Delivery"]), calls


def replay_from_file(trace, calls, folder):
    write_trace(trace, folder / "trace.json")
    return replay(read_trace(folder / "trace.json"), calls.loaded)


@pytest.mark.parametrize("model", [RIGHT, pytest.param(MATRIX, marks=pytest.mark.slow)], ids=["Right", "Matrix"])
@job_scope()
def test_all_lines_count_after_a_search_has_inserted_probes(model):
    problem = build_problem(model, sends=4)
    code_before = type(problem.calls.model).receive.__code__
    check_problem(problem)
    assert type(problem.calls.model).receive.__code__ is not code_before
    assert run_long(problem.calls, problem.properties, effort=0.2).never_ran == {}


@pytest.mark.slow
def test_a_theorem_lists_no_line_that_ran():
    theorem = prove(MATRIX, seeds=1, verbose=True)
    assert theorem.proved and theorem.long_runs["never_ran"] == [] and "lines that never ran: none" in str(theorem)


def test_a_line_is_missed_also_in_recompiled_code_and_in_a_function_of_one_line():
    source = "def sign(x):\n    if x < 0:\n        return -1\n    return 1\ndef unused(): return 0\n"
    original, recompiled = {}, {}
    exec(compile(source, "model.py", "exec"), original)
    exec(compile(source.replace("x < 0", "bool(x < 0)"), "model.py", "exec"), recompiled)
    coverage = LineCoverage([original["sign"].__code__, original["unused"].__code__])
    with coverage.record():
        recompiled["sign"](5)
    assert coverage.missed_lines() == {"model.py": [3, 5]}


@pytest.mark.slow
def test_a_message_that_is_never_delivered_has_the_shortest_counterexample(tmp_path):
    found, calls = check_delivery(STALLS)
    assert (found.violation.exit_code, found.violation.message, found.violation.process) == (11, (1, 81), 2)
    trace = found.record_trace(calls)
    assert (trace.bounds.processes, trace.bounds.sends, len(trace.steps)) == (2, 81, 81 + 80)
    replayed = replay_from_file(trace, calls, tmp_path)
    assert (replayed.same, replayed.violation) == (True, "there")


@pytest.mark.slow
def test_prove_refutes_an_open_property_and_keeps_the_proved_one(tmp_path):
    theorem = prove(STALLS, seeds=1, trace=tmp_path / "trace.json")
    assert (theorem.verdict, theorem.exit_code) == ("violated", 11)
    assert theorem.result.verdicts == {"CausalOrder": "proved", "Delivery": "violated"}
    assert "not delivered: 1.81 to 2" in theorem.explanation and re.search("CausalOrder +proved", str(theorem))
    assert "Why 1.81 waits at 2" in str(theorem) and "fault of precede" not in str(theorem)
    assert theorem.long_runs["never_ran"] == []
    assert replay(read_trace(tmp_path / "trace.json"), STALLS).violation == "there"


class Plain(Model):
    """Delivers each message on arrival, unless it `waits`. The state counts the deliveries."""

    load, claims = "unicast", ("Delivery",)

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, None) for d in message.dests])

    def waits(self, state, packet):
        return False

    def receive(self, state, packet):
        return None if self.waits(state, packet) else Step(state + 1, delivered=[packet.message])


class DeafLast(Plain):
    """Only processes above 2 stall, so the stream of two processes does not show it."""

    def waits(self, state, packet):
        return packet.to > 2 and packet.message.number == 200


class Late(Plain):
    def waits(self, state, packet):
        return packet.message.number == 700


class NeedsSuccessor(Plain):
    """Message 40 waits for a later one, on which Delivery must not depend."""

    def waits(self, state, packet):
        return packet.message.number == 40 and state < 40


@pytest.mark.parametrize(("model", "workload", "message"), [
    (NeedsSuccessor, "stream", (1, 40)), pytest.param(DeafLast, "backlog", (1, 200), marks=pytest.mark.slow),
    pytest.param(Late, "stream", (1, 700), marks=pytest.mark.slow),
])  # fmt: skip
def test_other_stalls_replay_too(model, workload, message, tmp_path):
    found, calls = check_delivery(model)
    assert (found.violating_run.workload, found.violation.message) == (workload, message)
    assert replay_from_file(found.record_trace(calls), calls, tmp_path).violation == "there"


@pytest.mark.slow
def test_each_violation_has_its_own_run_and_the_trace_has_that_of_the_exit_code(tmp_path):
    problem = build_problem(f"{CASES}/capped_clock.py:Capped")
    names = ["CausalOrder", "Delivery"]
    found = run_long(problem.calls, names, effort=100, unproved=names)
    trace = found.record_trace(problem.calls)
    assert (list(found.violations), found.violation.exit_code) == (["Delivery", "CausalOrder"], 12)
    assert (trace.violation.property, trace.bounds.processes) == ("CausalOrder", 3)
    assert replay_from_file(trace, problem.calls, tmp_path).violation == "there"
    shown = "\n".join(map(str, Outcome(problem, 1, violated=names, long_runs=found).lines()))
    assert "violated: Delivery; in a long run (stream) of 2 processes" in shown and "--trace" not in shown
    assert "violated: CausalOrder; in a long run (dialogue) of 3 processes" in shown
    unrecordable = replace(found, schedule=found.schedule[:-1])
    assert unrecordable.record_trace(problem.calls).violation.property == "Delivery"


class Heartbeat(Plain):
    """Never becomes quiescent, and stalls at message 30. The state is a counter of beats modulo `period`."""

    direct, period = False, 3

    def internal(self, state):
        return Step((state + 1) % self.period)

    def receive(self, state, packet):
        return None if packet.message.number == 30 else Step(state, delivered=[packet.message])


class Patient(Heartbeat):
    """Delivers message 30 in the end, but later than a long run waits."""

    period = 10**6

    def receive(self, state, packet):
        is_waiting = packet.message.number == 30 and state < self.period - 1
        return None if is_waiting else Step(state, delivered=[packet.message])

    def internal(self, state):
        return Step(state + 1) if state < self.period - 1 else None


class Retrying(Heartbeat):
    """Answers message 30 with a signal that the two processes pass back and forth for ever."""

    internal = Model.internal

    def receive(self, state, packet):
        if packet.message.number == 30:
            return Step(state, [Signal(packet.to, packet.sender, "again")])
        return Step(state, delivered=[packet.message])

    def signal(self, state, signal):
        return Step(state, [Signal(signal.to, signal.sender, "again")])


class Together(Plain):
    """Message 30 waits for a joint step, which long runs do not take."""

    def waits(self, state, packet):
        return packet.message.number == 30 and state < 1000

    def joint(self, states):
        return Joint(tuple(state + 1000 for state in states))


@pytest.mark.parametrize("model", [Heartbeat, Retrying])
def test_a_stall_without_quiescence_is_a_fair_cycle(model, tmp_path):
    found, calls = check_delivery(model)
    assert (found.violation.exit_code, found.violation.message) == (13, (1, 30))
    assert replay_from_file(found.record_trace(calls), calls, tmp_path).violation == "there"


@pytest.mark.parametrize("model", [Patient, Together])
def test_a_run_that_is_cut_off_violates_nothing(model, only_the_stream):
    found, _ = check_delivery(model)
    assert found.violation is None and [run.stopped for run in found.runs] == ["messages stayed undelivered"]


def test_a_run_without_time_violates_nothing():
    assert run_long(build_problem(RIGHT).calls, ["Delivery"], effort=0, unproved=["Delivery"]).violation is None


class Stalling(BSS):
    def is_next(self, T, V, i):
        return T[i - 1] != 12 and super().is_next(T, V, i)


def test_the_runs_go_on_after_the_violation_of_an_open_property(only_the_stream):
    problem = build_problem(Stalling)
    found = run_long(problem.calls, problem.properties, effort=100, unproved=["Delivery", "NoNeedlessDelay"])
    assert [run.violated for run in found.runs] == ["NoNeedlessDelay", "Delivery", None]


def test_only_instances_that_could_fail_are_counted(only_the_stream):
    """Of the stream's 300 messages, the first has no predecessor that it could overtake."""
    properties = ["CausalOrder", "Delivery", "Integrity"]
    found = run_long(build_problem("bss").calls, properties, effort=100)
    assert found.evaluated == {"CausalOrder": 299, "Delivery": 300, "Integrity": 300}


def test_a_schedule_that_does_not_show_the_violation_gets_no_trace():
    found, calls = check_delivery(NeedsSuccessor)
    assert replace(found, schedule=found.schedule[:-1]).record_trace(calls) is None


class Crashing(Plain):
    def waits(self, state, packet):
        return 1 // (packet.message.number - 50) > 1


def test_an_exception_comes_with_the_run_to_it():
    with pytest.raises(ModelError, match=r"ZeroDivisionError.*in a long run of 2 processes, 50 messages") as raised:
        check_delivery(Crashing)
    assert len(raised.value.trace.steps) == 50 + 49


class Acknowledging(Model):
    """Stop-and-wait. A copy carries 0, and its acknowledgement the number of the message."""

    direct, load = False, "unicast"

    def start(self, me, processes):
        return False

    def send(self, is_busy, message):
        (to,) = message.dests
        return None if is_busy else Step(True, (Packet(message.sender, to, message, 0),))

    def receive(self, is_busy, packet):
        return Step(is_busy, (Signal(packet.to, packet.sender, packet.message.number),), (packet.message,))

    def signal(self, is_busy, signal):
        return Step(False)


def small(packet):
    return packet.control < 60


def below_a_trillion(packet):
    return packet.control < 10**12


def small_on_copies(packet):
    return isinstance(packet, Signal) or packet.control < 60


def test_a_property_of_packets_is_applied_to_signals(only_the_stream):
    problem = build_problem(Acknowledging, properties=[small_on_copies, small])
    found = run_long(problem.calls, problem.properties, effort=100)
    assert str(found.violation) == "small is false of a signal from 2 to 1" and found.runs[-1].messages == 60


@pytest.mark.slow
def test_a_proof_about_copies_is_not_passed_off_as_one_about_signals():
    theorem = prove(Acknowledging, property=[below_a_trillion, small_on_copies], sends=2, seeds=1)
    assert theorem.result.verdicts == {
        "CausalOrder": "proved", "below_a_trillion": "open", "small_on_copies": "proved",
    }  # fmt: skip
