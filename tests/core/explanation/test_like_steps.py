"""A long run is folded into sentences that are true of its steps, and its reason starts on the first screen."""

import random
import re

import pytest

from precede.checker.core.explanation.like_steps import fold_steps
from precede.checker.core.problem_options import build_problem
from precede.checker.core.property_records.meanings import describe_copies
from precede.checker.core.result import Counterexample, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.recorder import record_trace
from precede.checker.core.trace.text import name_messages
from precede.checker.render.chart import Arrow, Chart, Row
from precede.checker.render.run_report import counterexample_lines
from precede.checker.render.text import draw_text

WRAPS = """\
from precede.models import Model, Packet, Step
class Wraps(Model):
    load = "broadcast"
    def start(self, me, n):
        return {"out": 0, "in": 0}
    def send(self, state, message):
        seq = state["out"]
        state["out"] = (seq + 1) % 250
        return Step(state, [Packet(message.sender, d, message, seq) for d in message.dests])
    def receive(self, state, packet):
        if packet.control == state["in"]:
            state["in"] += 1
            return Step(state, delivered=[packet.message])
"""


def record_wrap(folder, rounds):
    """Record a run in which process 2 delivers so many messages of process 1, and one more is sent."""
    (folder / "wraps.py").write_text(WRAPS)
    problem = build_problem(str(folder / "wraps.py"), processes=2, sends=rounds + 1)
    send = SendEvent(1, frozenset({2}))
    schedule = (*(event for n in range(1, rounds + 1) for event in (send, ReceiveEvent(2, (1, n)))), send)
    witness = Counterexample(schedule, "the last message waits", 2, (1, rounds + 1))
    return record_trace(problem.calls, problem.bounds, schedule, property="Delivery", witness=witness)


@pytest.mark.slow
def test_the_reason_for_a_run_of_500_steps_starts_on_the_first_screen(tmp_path):
    lines = list(map(str, counterexample_lines(record_wrap(tmp_path, 250))))
    margin = " ".join(line.rpartition("  ")[2] for line in lines)
    assert "steps 1 to 498: 1 sends 1.1 to 1.249, and 2 delivers them" in margin
    assert any(line.startswith("Why 1.251 waits at 2") for line in lines[:20]) and len(lines) < 30


def test_a_short_run_is_not_folded(tmp_path):
    assert fold_steps(record_wrap(tmp_path, 9)) == []


def read_messages(text):
    messages = set()
    for sender, first, last in re.findall(r"(\d+)\.(\d+)(?: to \1\.(\d+))?", text):
        messages |= {(int(sender), number) for number in range(int(first), int(last or first) + 1)}
    return messages


@pytest.mark.parametrize("seed", range(8))
def test_a_fold_of_a_random_run_names_exactly_its_sends_and_deliveries(seed):
    rng, problem = random.Random(seed), build_problem("bss", processes=2 + seed % 2, sends=12 + seed)
    run, schedule = Run(problem.calls, problem.bounds), []
    for _ in range(problem.bounds.sends):
        sender = rng.choice([1, 2])
        schedule.append(SendEvent(sender, frozenset(run.processes) - {sender}))
        run.take(schedule[-1])
        while (receipts := list(run.enabled_receives())) and rng.random() < 0.8:
            schedule.append(rng.choice(receipts))
            run.take(schedule[-1])
    trace = record_trace(problem.calls, problem.bounds, tuple(schedule))
    folds = fold_steps(trace)
    assert folds
    for first, last, text in folds:
        steps = trace.steps[first - 1 : last]
        sent = {(step.id, step.process) for step in steps if step.is_send}
        if "." not in text:
            assert f"{len(sent)} sends" in text and f"{len(steps) - len(sent)} receipts" in text
            continue
        said = {"send": set(), "deliver": set()}
        for who, verb, what in re.findall(r"(\d(?: and \d|, \d)*) (send|deliver)s? (.*?)(?:; |, and |$)", text):
            messages = {message for message, _ in sent} if what == "them" else read_messages(what)
            said[verb] |= {(message, int(process)) for message in messages for process in re.findall(r"\d", who)}
        assert said == {"send": sent, "deliver": {copy for step in steps for copy in step.delivered}}


def test_a_message_that_waits_at_several_processes_of_one_column_is_named_once():
    arrows = [Arrow(0, target, 0, None, "1.1", waits_from=0) for target in range(1, 12)]
    chart = Chart([f"process {number}" for number in range(1, 13)], [Row((0,), "send 1.1")], arrows)
    remarks = [str(line).rpartition("  ")[2] for line in draw_text(chart, 80) if "waits" in str(line)]
    assert len(remarks) == len(set(remarks)) and any("others" in remark for remark in remarks)


def test_the_sentence_on_many_undelivered_messages_counts_most_of_them():
    assert describe_copies("lost", [((1, n), 2) for n in range(1, 301)])[0].endswith("1.8 to 2, and 292 more")


@pytest.mark.parametrize(
    ("given", "texts"),
    [
        ("", ["1.8 to 1.11"]),
        ("m1 m2 m3 m4", ["m1 to m4"]),
        ("m1 m3 m5 m7", ["m1", "m3", "m5", "m7"]),
        ("ask1 say2 say3 ask4", ["ask1", "say2", "say3", "ask4"]),
        ("a x b d", ["a", "x", "b", "d"]),
    ],
)
def test_a_range_of_messages_has_consecutive_names(given, texts):
    messages = [(1, number) for number in range(8, 12)]
    assert name_messages(DisplayNames(messages=dict(zip(messages, given.split(), strict=False))), messages) == texts
