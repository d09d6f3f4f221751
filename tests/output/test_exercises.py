"""The playground's buttons on the exercises: only a right answer is solved, and Prove asks for the right properties."""

import ast
import copy
import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from precede.checker.output.course.exercises import read_exercises
from precede.models import Message
from tests.common.support.model_mutants import mutants, mutate_node, with_bounded_loops
from tests.common.support.playground import buttons, press_button

pytestmark = pytest.mark.samples
ANSWERS = Path(__file__).parents[1] / "cases/rounds"
EXERCISES = {exercise.name: exercise for exercise in read_exercises()}
FIFO_COUNT = "        state.delivered[packet.sender] += 1\n"
FIFO_CLAIMS = '    claims = ("FifoOrder", "Delivery")\n'
SCAN = """\
        for waiting in list(state.buffer):
            if is_ready(state, waiting):
                state.buffer.remove(waiting)
                state.seen[waiting.sender] += 1
                delivered.append(waiting.message)
"""
INSERT = "state.buffer.insert(0, packet)"
MATRIX_COUNT = "table[sender, me] += 1"


def wait_if(condition):
    return {FIFO_COUNT: f"        if {condition}:\n            return None\n{FIFO_COUNT}"}


def repeat_scan(loop):
    return {SCAN: f"        {loop}:\n" + "".join(f"    {line}\n" for line in SCAN.splitlines())}


def sort_buffer(key):
    return {"list(state.buffer)": f"sorted(state.buffer, key=lambda p: {key})"}


def count_copies(destinations):
    return {MATRIX_COUNT: f"for d in {destinations}:\n            table[sender, d] += 1"}


SOLUTIONS = {
    "fifo": wait_if("packet.control != state.delivered[packet.sender] + 1"),
    "history": {"earlier = set(state.sent)": "earlier = state.sent | state.delivered"},
    "vector": {"clock[k] > state[k]:": "clock[k] > state[k] + (k == packet.sender):"},
    "holdback": {
        "for waiting in list(state.buffer):\n": "while ready := [p for p in state.buffer if is_ready(state, p)]:\n",
        "if is_ready(state, waiting):": "for waiting in ready:",
    },
    "private": {"sent=0": "sent={d: 0 for d in everybody}", "state.sent": "state.sent[to]"},
    "matrix": count_copies("packet.message.dests"),
}
OTHER_SOLUTIONS = {
    "fifo-without-claims": SOLUTIONS["fifo"] | {FIFO_CLAIMS: ""},
    "holdback-sorted-by-sum": sort_buffer("sum(p.control.values())"),
    "holdback-a-pass-for-each-packet": repeat_scan("for _ in range(len(state.buffer))"),
    "matrix-only-the-others": count_copies("set(packet.message.dests) - {me}"),
}
COUNTEREXAMPLES = {
    "fifo": ("FifoOrder", 3),
    "history": ("CausalOrder", 4),
    "vector": ("Delivery", 1),
    "holdback": ("Delivery", 6),
    "private": ("Delivery", 3),
    "matrix": ("CausalOrder", 4),
}
"""The violated property, and the steps of a shortest run that violates it."""
WRONG_ANSWERS = {
    "fifo-one-counter": ("FifoOrder", wait_if("packet.control != sum(state.delivered.values()) + 1")),
    "fifo-only-after-the-first": ("FifoOrder", wait_if("packet.control > 1 and not state.delivered[packet.sender]")),
    "fifo-off-by-one": ("Delivery", wait_if("packet.control != state.delivered[packet.sender]")),
    "fifo-by-channel": ("FifoOrder", {'load = "broadcast"': 'load, channel = "broadcast", "fifo"'}),
    "fifo-claims-less": ("FifoOrder", {FIFO_CLAIMS: '    claims = ("Delivery",)\n'}),
    "history-only-delivered": ("CausalOrder", {"set(state.sent)": "set(state.delivered)"}),
    "history-intersection": ("CausalOrder", {"set(state.sent)": "state.sent & state.delivered"}),
    "history-last-two-delivered": (
        "CausalOrder",
        {"set(state.sent)": "state.sent | set(sorted(state.delivered)[-2:])"},
    ),
    "vector-all-one-ahead": ("CausalOrder", {"clock[k] > state[k]:": "clock[k] > state[k] + 1:"}),
    "vector-without-sender": ("CausalOrder", {"clock[k] > state[k]:": "k != packet.sender and clock[k] > state[k]:"}),
    "vector-sums": ("CausalOrder", {"clock[k] > state[k]:": "sum(clock.values()) > sum(state.values()) + 1:"}),
    "vector-equal": ("Delivery", {"clock[k] > state[k]:": "clock[k] != state[k] + (k == packet.sender):"}),
    "holdback-append": ("Delivery", {"insert(0, packet)": "append(packet)"}),
    "holdback-two-passes": ("Delivery", repeat_scan("for _ in range(2)")),
    "holdback-three-passes": ("Delivery", repeat_scan("for _ in range(3)")),
    "holdback-a-pass-for-each-process": ("Delivery", repeat_scan("for _ in state.seen")),
    "holdback-sorted-by-number": ("Delivery", sort_buffer("p.message.number")),
    "holdback-sorted-by-sender": ("Delivery", sort_buffer("(p.sender, p.message.number)")),
    "holdback-left-to-the-network": (
        "network.py:takes_every_packet",
        {INSERT: f"if not is_ready(state, packet):\n            return None\n        {INSERT}"},
    ),
    "private-no-waiting": ("FifoOrder", {"packet.control != state": "packet.control < state"}),
    "private-by-sender": ("Delivery", SOLUTIONS["private"] | {"state.sent": "state.sent[message.sender]"}),
    "private-one-count-of-deliveries": (
        "FifoOrder",
        SOLUTIONS["private"] | {"delivered[packet.sender]": "delivered[packet.to]"},
    ),
    "matrix-only-unicast": ("CausalOrder", {"(Model):\n": '(Model):\n    load = "unicast"\n'}),
    "matrix-everybody": ("Delivery", count_copies("state.delivered")),
    "matrix-two-destinations": ("CausalOrder", count_copies("{min(packet.message.dests), max(packet.message.dests)}")),
    "matrix-only-the-senders-row": (
        "CausalOrder",
        SOLUTIONS["matrix"] | {"for pair in table:": "for pair in [(sender, d) for d in state.delivered]:"},
    ),
}
"""Mistakes that a student might make, each with a property that it violates."""
SWAPPED_ATTRIBUTES = {"sender": "to", "to": "sender", "sent": "delivered", "delivered": "sent"}


def edit(name, edits):
    source = EXERCISES[name].source
    for old, new in edits.items():
        assert old in source
        source = source.replace(old, new)
    return source


def submit(name, source, button="check", options=""):
    exercise = EXERCISES[name]
    return press_button(button, {exercise.file: source}, f"{exercise.file} {options}", exercise)


def list_verdicts(answer):
    return {name: result["verdict"] for name, result in answer.outputs[-1].result["properties"].items()}


@pytest.fixture
def without_reports(monkeypatch):
    """Leave out the explanation and the page of a counterexample, which take longer than the search."""
    monkeypatch.setattr("precede.checker.cli.common.result_output._offer_page", lambda *_: None)
    monkeypatch.setattr("precede.checker.search.outcome.CheckOutcome.lines", lambda _: [])


@pytest.mark.slow
@pytest.mark.parametrize("name", EXERCISES)
def test_an_exercise_fails_as_given(name):
    answer, (violated, steps) = submit(name, edit(name, {})), COUNTEREXAMPLES[name]
    (output,) = answer.outputs
    assert answer.verdict == "Violated" and output.page.startswith("<!DOCTYPE html>")
    assert output.result["properties"][violated]["trace_length"] == steps


@pytest.mark.slow
@pytest.mark.parametrize("case", SOLUTIONS | OTHER_SOLUTIONS)
def test_a_right_answer_is_solved(case):
    name = case.partition("-")[0]
    source = edit(name, (SOLUTIONS | OTHER_SOLUTIONS)[case])
    answer = submit(name, source)
    assert answer.verdict == "Solved" and len(answer.outputs) == len(EXERCISES[name].bounds)
    assert is_right_in_random_runs(name, source)


@pytest.mark.slow
@pytest.mark.parametrize("case", WRONG_ANSWERS)
def test_a_wrong_answer_is_violated(case, without_reports):
    name, (violated, edits) = case.partition("-")[0], WRONG_ANSWERS[case]
    source = edit(name, edits)
    answer = submit(name, source)
    assert (answer.verdict, list_verdicts(answer)[violated]) == ("Violated", "violated")
    assert not is_right_in_random_runs(name, source)


def test_an_answer_with_a_warning_is_not_solved():
    sends_once = {
        "        state.sent += 1\n": "        if state.sent:\n            return None\n        state.sent += 1\n"
    }
    answer = submit("fifo", edit("fifo", sends_once))
    assert answer.verdict == "Not solved" and "a sender can be blocked for ever" in answer.sentence


@pytest.mark.slow
@pytest.mark.samples
@pytest.mark.parametrize(
    ("number", "file", "button"),
    [(1, "e1_cap5", "check"), (1, "e1_three_senders", "check"), (1, "e1_sends12", "check"), (1, "e1_cap2", "prove"),
     (6, "e6_three_dests", "check")],
)  # fmt: skip
def test_an_answer_for_small_runs_is_not_green(number, file, button):
    source = (Path(__file__).parents[1] / f"cases/search/{file}.py").read_text()
    assert submit(list(EXERCISES)[number - 1], source, button).verdict in ("Violated", "Not solved")


@pytest.mark.parametrize(
    ("source", "is_named"), [("lazy import", True), ("raise NameError(\"name 'frozendict'\")", True), ("1 / 0", False)]
)
def test_an_older_python_is_named_if_it_may_be_the_cause(source, is_named, monkeypatch):
    monkeypatch.setattr("precede_playground.buttons.sys", SimpleNamespace(version_info=(3, 14, 2)))
    answer = submit("fifo", source)
    assert (answer.verdict, "runs Python 3.14" in answer.sentence) == ("Error", is_named)


def test_options_of_ones_own_do_not_solve_an_exercise():
    answer = submit("history", edit("history", {}), options="--processes 2 --sends 2")
    assert answer.verdict == "Holds within the bound" and "leave only history.py" in answer.sentence


@pytest.mark.slow
def test_a_file_is_checked_as_an_answer_without_a_browser(tmp_path):
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[2] / "docs/playground")}
    for edits, code, verdict in (({}, 1, "Violated."), (SOLUTIONS["fifo"], 0, "Solved.")):
        (tmp_path / "answer.py").write_text(edit("fifo", edits))
        command = [sys.executable, "-m", "precede_playground", "1", "answer.py"]
        done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8")
        assert (done.returncode, done.stdout.split()[0]) == (code, verdict)


def mutate(node):
    """Add the mistakes that these models invite: a count that is off by one, and the wrong field."""
    match node:
        case ast.Constant(int(number)) if not isinstance(number, bool):
            return [str(number + 1)]
        case ast.Attribute(owner, name, ast.Load()) if name in SWAPPED_ATTRIBUTES and ast.unparse(owner) != "message":
            return [f"{ast.unparse(owner)}.{SWAPPED_ATTRIBUTES[name]}"]
    return mutate_node(node)


@pytest.mark.slow
@pytest.mark.parametrize("name", EXERCISES)
def test_a_mutant_of_the_solution_is_solved_exactly_if_it_is_right(name, without_reports):
    solved, right = [], []
    changes = list(mutants(edit(name, SOLUTIONS[name]), mutate))
    for change, mutant in changes:
        # The samples would go beyond a constant bound. A right loop takes a packet from the buffer in each iteration.
        source = with_bounded_loops(mutant, "len(state.buffer)")
        solved += [change] * (submit(name, source).verdict == "Solved")
        right += [change] * is_right_in_random_runs(name, source)
    print(f"{name}: {len(changes)} mutants, of which these are right: {right}")
    assert solved == right and len(right) < len(changes) / 2


def is_right_in_random_runs(name, source):
    """An oracle without precede's engines: 300 runs of 8 messages among up to 5 processes. An exception is wrong."""
    namespace = {"__name__": __name__}
    exec(source, namespace)
    (model,) = (value() for key, value in namespace.items() if key.lower() == name)
    try:
        return all(is_run_right(name, model, Random(seed)) for seed in range(300))
    except Exception:
        return False


def is_run_right(name, model, random):
    processes = range(1, random.randint(2, 5) + 1)
    states = {p: model.start(p, len(processes)) for p in processes}
    sent, known, delivered = ({p: set() for p in processes} for _ in range(3))
    earlier, in_transit = {}, []  # `earlier` has, for each message, those that must be delivered before it

    def send(p):
        others = [d for d in processes if d != p]
        count = {"private": 1, "matrix": random.randint(1, len(others))}.get(name, len(others))
        message = Message(p, len(sent[p]) + 1, frozenset(random.sample(others, count)))
        earlier[message] = set(sent[p] if name in ("fifo", "private") else known[p])
        sent[p].add(message)
        known[p].add(message)
        step = model.send(states[p], message)
        states[p] = step.state
        in_transit.extend(copy.deepcopy(packet) for packet in step.packets)

    def offer(packet):
        p = packet.to
        step = model.receive(copy.deepcopy(states[p]), copy.deepcopy(packet))
        if step is None:
            assert name != "holdback"
            return False
        states[p] = step.state
        in_transit.remove(packet)
        for message in step.delivered:
            assert message not in delivered[p] and {m for m in earlier[message] if p in m.dests} <= delivered[p]
            delivered[p].add(message)
            known[p] |= {message, *earlier[message]}
        return True

    haste = random.choice((0, 1, 3))  # the offers between two sends
    for _ in range(8):
        send(random.choice(processes))
        for packet in random.sample(in_transit, min(haste, len(in_transit))):
            offer(packet)
    while any(offer(packet) for packet in random.sample(in_transit, len(in_transit))):
        pass
    return all(message in delivered[d] for message in earlier for d in message.dests)


@pytest.mark.slow
@pytest.mark.parametrize("case", [*SOLUTIONS, "fifo-without-claims"])
def test_prove_asks_for_the_exercises_own_properties(case):
    name = case.partition("-")[0]
    answer = submit(name, edit(name, (SOLUTIONS | OTHER_SOLUTIONS)[case]), "prove")
    assert set(list_verdicts(answer)) == set(EXERCISES[name].properties)
    assert answer.verdict in {"fifo": ["Proved"], "holdback": ["Not proved"]}.get(name, ["Proved", "Not proved"])
    assert bool(answer.sentence) == (answer.verdict != "Proved")


@pytest.mark.slow
def test_a_proof_for_one_size_solves_no_exercise():
    start = "    def start(self, me, processes):\n"
    for_two = {start: f"    processes = 2\n{start}        assert processes == 2\n"}
    answer = submit("vector", edit("vector", SOLUTIONS["vector"] | for_two), "prove")
    assert (answer.verdict, answer.outputs[0].result["verdict"]) == ("Not solved", "proved")


@pytest.mark.slow
def test_an_endless_loop_over_the_buffer_is_stopped_and_gets_its_page():
    source = (Path(__file__).parents[1] / "cases/pages/e4_while_buffer.py").read_text("utf-8")
    exercise = EXERCISES["holdback"]
    limited = replace(exercise, options=f"{exercise.options} --answer-limit 0.5 --time-limit 120")
    (output,) = press_button("check", {exercise.file: source}, exercise=limited).outputs
    assert output.code == 75 and "HoldBack.receive does not return" in output.page


@pytest.mark.slow
def test_an_answer_that_fails_only_beyond_the_bounds_is_not_solved(without_reports):
    saturating = "        state.delivered[packet.sender] = min(6, state.delivered[packet.sender] + 1)\n"
    answer = submit("fifo", edit("fifo", SOLUTIONS["fifo"]).replace(FIFO_COUNT, saturating))
    assert answer.verdict == "Violated" and answer.outputs[0].result["beyond"]["failure"]


@pytest.mark.slow
def test_an_answer_that_is_right_only_for_few_processes_is_not_solved(without_reports):
    assert submit("history", (ANSWERS / "e2_lasttwo.py").read_text("utf-8")).verdict == "Violated"
    declared = edit("fifo", SOLUTIONS["fifo"] | {FIFO_CLAIMS: f"{FIFO_CLAIMS}    processes = 3\n"})
    assert submit("fifo", declared).verdict == "Not solved"


@pytest.mark.slow
def test_a_proof_does_not_solve_what_check_refuses(without_reports):
    answer = submit("holdback", (ANSWERS / "e4_none.py").read_text("utf-8"), button="prove")
    assert (answer.verdict, list_verdicts(answer)["network.py:takes_every_packet"]) == ("Violated", "violated")


@pytest.mark.slow
@pytest.mark.parametrize("file", ["three.py", "wrap8.py"])
def test_check_takes_the_samples(file, without_reports):
    assert press_button("check", {file: (ANSWERS / file).read_text("utf-8")}).verdict == "Violated"


@pytest.mark.slow
def test_check_finds_an_example_with_more_than_two_sends(monkeypatch):
    monkeypatch.setattr(buttons, "DEEPENING_SECONDS", 0.0001)
    files = {"clocks.py": (ANSWERS / "possible.py").read_text("utf-8")}
    answer = press_button("check", files, "--possible clocks.py:third")
    assert answer.kind == "good" and answer.outputs[0].result["possible"]["clocks.py:third"]["trace_length"] == 3


@pytest.mark.slow
def test_one_pass_for_each_process_does_not_empty_the_buffer(without_reports):
    source = (Path(__file__).parents[1] / "cases/pages/e4_wrong_per_sender.py").read_text("utf-8")
    assert submit("holdback", source).verdict == "Violated"
