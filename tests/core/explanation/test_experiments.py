"""A quoted deciding test does decide, and a quoted change does save the run.

The oracle shares no code with the explanation. It rewrites the quoted expression in the text of the model, and runs
that as plain Python.
"""

import copy
import random
import re
import sys
from collections import Counter
from functools import cache, partial
from pathlib import Path
from textwrap import indent
from types import SimpleNamespace

import pytest

from precede import check, read_trace
from precede.checker.core.explanation.reason_text import explain_messages, explanation_lines
from precede.checker.core.problem_options import build_problem
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import find_first_violation
from precede.checker.core.trace import record_trace, write_trace
from precede.checker.output.viewer import build_document
from precede.checker.render.report import fit_lines
from precede.checker.render.run_report import counterexample_lines
from tests.common.support.report_claims import find_false_claims, report_lines
from tests.common.support.sampling import SEED, scale_budget

CASES = Path(__file__).parents[2] / "cases" / "why"
pytestmark = pytest.mark.slow


@cache
def trace_of(model, **options):
    return check(f"{CASES}/{model}", **options).trace


def record(model, property, schedule, **options):
    """Return the trace of a run of two processes. In `schedule`, 0 is a send of process 1, and n the receipt of 1.n."""
    problem = build_problem(f"{CASES}/{model}", processes=2, sends=schedule.count(0), **options)
    events = tuple(ReceiveEvent(2, (1, n)) if n else SendEvent(1, frozenset({2})) for n in schedule)
    witness = find_first_violation(Run(problem.calls, problem.bounds), events, property)
    return record_trace(problem.calls, problem.bounds, events, property=property, witness=witness)


@pytest.mark.parametrize("name", ["Late", "Found", "Next"])
def test_only_the_pass_that_let_the_message_through_is_quoted(name):
    (reason,) = trace_of(f"loops.py:{name}").reasons
    quoted = [(one.test, one.outcome, one.values) for one in reason.conditions if one.line == 39 and one.depth]
    assert quoted == [("ts[j] == vc[j] + 1", "is true", ("ts[1] = 2, vc[1] = 1",)), ("waited", "is true", ())]
    assert (reason.conditions[0].line, reason.cures[-1].line) == (39, 39)


def test_a_blocked_sender_has_its_guard_and_the_write_of_what_it_read(tmp_path):
    write_trace(trace_of("w12.py", processes=2, sends=6), tmp_path / "t.json")
    trace = read_trace(tmp_path / "t.json")
    (reason,) = trace.reasons
    assert ([one.line for one in reason.conditions], reason.chain[0].line) == ([25], 41)
    assert (41, "is skipped once") in [(one.line, one.value) for one in reason.cures]
    assert find_false_claims(f"{CASES}/w12.py:Windowed", trace) == []


@pytest.mark.parametrize(
    ("model", "line"),
    [
        ("w07.py", "  w07.py:54: `break` acts as `continue` every time"),
        ("w14.py", "  w14.py:40: `knows[packet.sender][m.sender] < m.number` is true every time"),
    ],
)
def test_an_experiment_names_a_line_that_no_chain_reaches(model, line):
    lines = report_lines(trace_of(model))
    title = lines.index("Experiments (not repairs) show that this run delivers everything in order if:")
    assert lines[title + 1].removesuffix(", or if") == line


def test_a_string_keeps_its_quotes():
    trace = record("w08.py", "Delivery", [0] * 10 + [10, *range(2, 10), 1])
    (test,) = trace.reasons[0].conditions
    assert test.line == 50 and "  heap[0][0] = '10', last written in step 11:" in report_lines(trace)
    assert trace.listing.calls[2].moments[-1].notes[-1] == "transmits 1.1 to 2: ('ORDER', '1')"


def test_a_full_buffer_is_explained_in_25_lines_with_one_entry():
    trace = record("w02.py", "Delivery", [0] * 18 + [*range(18, 0, -1)])
    short, whole = (explanation_lines(trace, explain_messages(trace), verbose) for verbose in (False, True))
    assert len(fit_lines(short[1:], width=80)) <= 25
    assert [sum(line.startswith("  pending[1][") for line in lines) for lines in (short, whole)] == [1, 16]
    assert build_document(trace, ahead=0)["violation"]["ring"] == [35, 2]  # the drop, and not the last step


def test_the_page_rings_the_wrong_one_of_two_deliveries():
    trace = trace_of("loops.py:Late")
    assert [message for message, _ in trace.steps[-1].delivered] == [(2, 1), (2, 2)]
    assert build_document(trace, ahead=0)["violation"]["ringed"] == 1


def test_the_line_that_computed_an_operand_is_named():
    operand, *_ = trace_of("rows.py:Gap").reasons[0].chain
    assert (operand.role, operand.line, operand.value) == ("operand", 16, "gives 1")


def test_an_entry_that_only_moves_keeps_the_line_that_stored_it():
    lines = report_lines(record("rows.py:Moves", "CausalOrder", [0, 0, 0, 3, 1]))
    assert lines[lines.index("  buf[0][0] = 3, last written in step 4:") + 1].startswith("    rows.py:37: `buf.insert(")


@pytest.mark.parametrize(
    ("name", "line"), [("Local", 'state["seen"] = seen'), ("Alias", "seen[packet.sender - 1] += 2")]
)
def test_a_line_that_changes_only_a_local_copy_has_not_written_the_state(name, line):
    chain = record(f"rows.py:{name}", "Delivery", [0, 0, 1]).reasons[0].chain
    assert [one.text for one in chain if one.parts == ("seen[0] = 2",)] == [line]


def test_a_change_that_acts_only_after_the_wrong_delivery_is_no_cure():
    """To skip `return None` would deliver the packet that waits at the end, and leave the early one as early."""
    trace = trace_of("rows.py:AnyParent", sends=3)
    assert trace.violation.property == "CausalOrder" and trace.steps[-1].waiting
    assert [one for one in trace.reasons[0].cures if one.is_final] == []


def test_a_send_without_return_leads_the_report():
    lines = [line.plain for line in counterexample_lines(trace_of("rows.py:NoReturn")) if line.plain]
    assert lines[1] == "  rows.py:26: `send` ends without `return`" and not any("process 2 " in line for line in lines)


def test_a_test_whose_flip_changes_nothing_is_not_called_a_cause():
    lines = report_lines(trace_of("rows.py:Twice", processes=2, sends=1))
    assert lines[1].endswith("receive refuses it. No deciding test was found. It last tested:")


def test_a_long_run_names_the_step_of_a_wrap_and_has_its_source():
    trace = record("rows.py:Wraps", "Delivery", [0] * 256 + [*range(1, 256)] + [0, 256, 257])
    assert (256, 54) in [(line.step, line.line) for line in trace.reasons[0].chain]
    document = build_document(trace, ahead=0)
    (section,) = (one for one in document["pane"]["sections"] if one["step"] == 256)
    assert section["moments"] and not any(first <= 256 <= last for first, last, _ in document["folds"])


MODEL = """\
from precede.models import Model, Packet, Step
from {helper} import ready
class M(Model):
    direct, load = False, "broadcast"
    def start(self, me, n):
        return {{"clock": [0] * n, "queue": []}}
    def send(self, state, message):
        stamp = list(state["clock"])
        state["clock"][message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, stamp) for d in sorted(message.dests)])
    def receive(self, state, packet):
        clock, queue, out = state["clock"], state["queue"], []
        def deliver(entry):
            queue.remove(entry)
            clock[entry.sender - 1] += 1
            out.append(entry.message)
        queue.append(packet)
{scan}
        return Step(state, delivered=out)
"""
READY = [
    "return all(a - {slack} {op} b for a, b in zip(stamp, clock))",
    "for k in range(2):\n    if not stamp[k] - {slack} {op} clock[k]:\n        return False\nreturn True",
    "gap = sum(stamp) - sum(clock)\nfine = gap {op} {slack}\nreturn fine",
]
SLACKS = ["0", "1", "waited", "-waited"]
TEST = "ready(entry.control, clock, len(out))"
SCANS = [
    f"while True:\n    for entry in queue:\n        if {TEST}:\n            break\n    else:\n        break\n"
    "    deliver(entry)",
    f"for entry in list(queue):\n    if not {TEST}:\n        continue\n    deliver(entry)",
    f"for entry in list(queue):\n    if not {TEST}:\n        break\n    deliver(entry)",
    f"def drain():\n    for entry in queue:\n        if {TEST}:\n            deliver(entry)\n"
    "            return drain()\ndrain()",
    f"def scan():\n    for entry in queue[::-1]:\n        if {TEST}:\n            yield entry\n"
    "for found in scan():\n    deliver(found)",
    f"while (found := next((entry for entry in queue if {TEST}), None)) is not None:\n    deliver(found)",
    f"more = True\nwhile more:\n    more = False\n    for entry in list(queue):\n        if {TEST}:\n"
    "            deliver(entry)\n            more = True",
]
FAULTS = [{}, {}, {"lose": 1}, {"crash": 1}]


def write_random_model(rng, folder, number):
    """Write a model and its helper, and return their texts by file name."""
    ready = rng.choice(READY).format(slack=rng.choice(SLACKS), op=rng.choice(["<=", "<=", "=="]))
    model = MODEL.format(helper=f"helper{number}", scan=indent(rng.choice(SCANS), " " * 8))
    sources = {
        f"helper{number}.py": f"def ready(stamp, clock, waited):\n{indent(ready, '    ')}\n",
        f"m{number}.py": model,
    }
    for name, text in sources.items():
        (folder / name).write_text(text)
    return sources


def load_with_switch(sources, file, line, test, switch):
    """Return the model, in which the value of one expression passes through `switch`."""
    namespace = {"switch": switch}
    for name, text in sources.items():
        lines = text.replace("from helper", "# from helper").split("\n")
        if name == file:
            assert test in lines[line - 1]
            head, _, tail = lines[line - 1].partition(test)
            lines[line - 1] = f"{head}switch({test}){tail}"
        exec("\n".join(lines), namespace)
    return namespace["M"]()


def has_values(frame, row):
    """Return whether each "a = clock[1] = 0" of a row whose names this frame has is true there."""
    for equation in re.split(r", (?=[a-z]\S* = )", re.sub(r" \(from .*\)", "", row)):
        name, *_, value = equation.split(" = ")
        if name.isidentifier() and value.lstrip("-").isdigit() and frame.f_locals[name] != int(value):
            return False
    return True


def is_deciding(sources, condition, call, observe):
    """Return whether flipping an evaluation with the quoted outcome and values changes what `observe` sees."""

    def run(flipped=None, lasts=False):
        seen = []

        def switch(value):
            rows = condition.values or [""]
            seen.append(bool(value) == truth and any(not row or has_values(sys._getframe(2), row) for row in rows))
            if len(seen) > 200:
                raise RecursionError
            is_flipped = flipped is not None and (len(seen) > flipped if lasts else len(seen) == flipped + 1)
            return not truth if is_flipped else value

        model = load_with_switch(sources, condition.file, condition.line, condition.test, switch)
        try:
            return observe(model.receive(*copy.deepcopy(call))), seen
        except RecursionError, ValueError, AttributeError:
            return None, seen

    truth = condition.outcome == "is true"
    real, seen = run()
    quoted = [index for index, is_quoted in enumerate(seen) if is_quoted]
    return any(run(index, lasts)[0] not in (None, real) for index in quoted for lasts in (False, True))


def count_deliveries(message, overtaken, step):
    """Return how often a step delivers a message, and whether the overtaken one comes first."""
    order = [(one.sender, one.number) for one in step.delivered]
    return order.count(message), {message, overtaken} <= {*order} and order.index(overtaken) < order.index(message)


def find_receipt(model, trace, step):
    """Return the state and the packet of a step."""
    run = Run(build_problem(model, processes=2).calls, trace.bounds)
    for event in trace.schedule[: step - 1]:
        run.take(event)
    state = run.states[trace.schedule[step - 1].process]
    return state, run.take(trace.schedule[step - 1]).taken.packet


def delivers_in_order(model, trace):
    """Play the sends and receipts of a run without faults, and then all other receipts. Check each sender's order."""
    states, network, sent, got = {p: model.start(p, 2) for p in (1, 2)}, {}, Counter(), {1: [], 2: []}
    for step in [*trace.steps, *[None] * 4]:
        if step and step.is_send:
            sent[step.process] += 1
            message = SimpleNamespace(sender=step.process, number=sent[step.process], dests={3 - step.process})
            (network[step.id],) = model.send(states[step.process], message).packets
        elif network:
            packet = network.pop(step.id if step else next(iter(network)))
            got[packet.to] += [message.number for message in model.receive(states[packet.to], packet).delivered]
    return all(got[p] == [*range(1, sent[3 - p] + 1)] for p in (1, 2))


def test_each_quoted_test_decides_and_each_quoted_change_saves_the_run(tmp_path):
    rng, counts = random.Random(SEED), Counter()
    for number in range(scale_budget(40)):
        sources, faults = write_random_model(rng, tmp_path, number), FAULTS[number % len(FAULTS)]
        model = str(tmp_path / f"m{number}.py")
        trace = check(model, processes=2, sends=3, engine="states", **faults).trace
        assert trace is None or trace.explanation_error is None
        for reason in trace.reasons if trace else ():
            if reason.is_undecided or reason.method != "receive":
                continue
            call = find_receipt(model, trace, reason.step)
            observe = partial(count_deliveries, reason.message, trace.violation.before)
            for condition in (one for one in reason.conditions if not one.depth):
                assert is_deciding(sources, condition, call, observe), (sources, condition)
                counts[reason.kind, *faults] += 1
            for cure in (one for one in reason.cures if re.fullmatch("is (true|false) every time", one.value)):
                if not faults:
                    truth = "true" in cure.value
                    changed = load_with_switch(sources, cure.file, cure.line, cure.text, lambda _, truth=truth: truth)
                    assert delivers_in_order(changed, trace), (sources, cure)
                    counts["cures"] += 1
    assert min(counts["admitted",], counts["passed over",], counts["cures"]) >= 2 and len(counts) >= 5, counts
