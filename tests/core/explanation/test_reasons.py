"""Tests of the explanation why a message is stuck, or was delivered too early. The expected values are worked out from
the source of each model and its run."""

import json
import re
from functools import cache
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.cli import run
from precede.checker.core.explanation.data_flow import DataFlow
from precede.checker.core.explanation.evaluations import Log
from precede.checker.core.explanation.probed_calls import ProbedModel
from precede.checker.core.explanation.reason_text import explain_messages, explanation_lines
from precede.checker.core.loading import load_model
from precede.checker.core.trace import write_trace
from precede.checker.core.trace.text import PAPER_NUMBERING
from precede.checker.papers.counterexample_files import FOLDER
from precede.checker.support.errors import EnvironmentProblem
from precede.models import Message, Model, Packet, Step
from tests.common.fixtures.example_nodes import BUGS, node
from tests.common.support.trace_text import format_trace

CASES = Path(__file__).parents[2] / "cases" / "check"
STYLES = CASES / "waiting_styles.py"


@cache
def checked(model, property=()):
    return check(str(CASES / model), sends=2, property=property, engine="states")


def call_receive(model, state, packet):
    flow = DataFlow()
    return ProbedModel(model, flow.assignments).call("receive", (state, packet), Log(flow, 1, 2), bool)


def source_line(condition):
    return (CASES / condition.file).read_text().splitlines()[condition.line - 1]


def test_the_buffer_and_the_final_state_are_shown_on_request():
    trace = checked("no_rescan.py:M").trace
    short, long = (explanation_lines(trace, explain_messages(trace), verbose) for verbose in (False, True))
    assert not set(long[-5:]) & set(short)
    assert long[-5:] == [
        "  buffer of process 1:",
        "    holdback = deque[(sender=2, to=1, message=2.1, control=VectorClock(ticks=[0,1,1]))]",
        "  final state of process 1:",
        "    pid = 1",
        "    vt.ticks = [0,0,1]",
    ]


@pytest.mark.parametrize(
    ("model", "tested", "changed", "is_retested"),
    [
        ("why_wrong_line.py:M", (6, 18), [(6, 26)], True),
        ("missed_deliveries.py:NeverDrained", (3, 19), [(4, 22)], True),
        ("missed_deliveries.py:WrongDrain", (4, 33), [], False),
        ("missed_deliveries.py:DiscardsCopies", (3, 19), [(4, 22)], True),
    ],
)
def test_a_change_after_the_last_test_is_given_with_both_steps(model, tested, changed, is_retested):
    processes = 2 if "missed" in model else 3
    (reason, *_) = check(
        f"{CASES}/{model}", processes=processes, sends=2, property="Delivery", engine="states"
    ).trace.reasons
    found = (
        (reason.step, reason.conditions[0].line),
        [(one.step, one.line) for one in reason.changes],
        reason.is_retested,
    )
    assert found == (tested, changed, is_retested)


def test_an_assignment_of_the_old_value_is_no_change():
    (reason, *_) = checked("late_max.py:LateMax", "Delivery").trace.reasons
    (change,) = reason.changes
    assert re.fullmatch(r"changed clock\[\d\] from 0 to 1", change.value)


def test_a_list_of_a_users_model_is_indexed_from_0():
    result = format_trace(checked("aliased.py:M").trace, differences=True)
    assert "send 2.1" in result and "V[1]: 0 -> 1" in result and "V[2]:" not in result and PAPER_NUMBERING not in result


def test_a_built_in_model_keeps_the_numbering_of_its_paper_and_says_so():
    text = format_trace(read_trace(FOLDER / "RST-1b.json"), differences=True)
    assert "SENT[1][" in text and "[0]" not in text and text.endswith(PAPER_NUMBERING)


@pytest.mark.parametrize(
    ("style", "property", "kind", "test", "outcome", "values"),
    [
        ("EarlyReturns", "Delivery", "refused", "stamp[k] != clock[k] + 1", "is true", "stamp[2] = 2, clock[2] = 0"),
        ("Flag", "Delivery", "refused", "packet.control[k] > seen + (k == packet.sender - 1)", "is true",
         "packet.control[2] = 2, seen = state.clock[2] = 0, k == packet.sender - 1 = True"),
        ("Missing", "Delivery", "refused", "needed[k] > state.clock[k]", "is true",
         "needed[2] = 1, state.clock[2] = 0"),
        ("OtherFile", "Delivery", "refused", "mine <= theirs", "is false",
         "mine = self.ticks[2] = 1, theirs = other.ticks[2] = 0"),
        ("Raising", "Delivery", "refused", "gap > 1", "is true", "gap = 2 (from sum(stamp) = 2, sum(clock) = 0)"),
        ("Token", "Delivery", "refused", "number == state.clock[0] + 1", "is false", "number = 0, state.clock[0] = 0"),
        ("OnePass", "Delivery", "passed over", "entry.stamp[k] <= clock[k]", "is false",
         "entry.stamp[2] = 1, clock[2] = 0"),
        ("Heap", "Delivery", "passed over", "state.buffer[0][0] == sum(state.clock)", "is false",
         "state.buffer[0][0] = 1, sum(state.clock) = 0"),
        ("Dropping", "Delivery", "passed over", "packet.control[sender] <= state.clock[sender]", "is true",
         "packet.control[2] = 1, state.clock[2] = 2"),
        ("FifoOnly", "CausalOrder", "admitted", "stamp[sender] != state.clock[sender] + 1", "is false",
         "stamp[0] = 1, state.clock[0] = 0"),
        ("Mapping", "Delivery", "refused", "all(map(int.__le__, packet.control, state.clock))", "is false",
         "packet.control = (1,0,0), state.clock = [0,0,0]"),
        ("Filtering", "CausalOrder", "admitted", "entry.stamp[entry.sender] == state.clock[entry.sender] + 1",
         "is true", "entry.stamp[0] = 1, state.clock[0] = 0"),
        ("Conjunction", "CausalOrder", "admitted", "packet.control[k] <= state.clock[k]", "is true",
         "packet.control[2] = 0, state.clock[2] = 0"),
        ("Raising", "CausalOrder", "admitted", "gap > 1", "is false", "gap = 1 (from sum(stamp) = 1, sum(clock) = 0)"),
    ],
)  # fmt: skip
def test_the_deciding_comparison_is_found_in_any_style(style, property, kind, test, outcome, values):
    reason = checked(f"waiting_styles.py:{style}", property).trace.reasons[0]
    last = reason.conditions[-1]
    assert (reason.kind, last.test, last.outcome, last.values) == (kind, test, outcome, (values,))
    assert all(condition.test in source_line(condition) for condition in reason.conditions)


def test_a_buffer_that_is_a_dict_shows_the_last_search_in_it():
    (explanation,) = explain_messages(check(f"{STYLES}:Numbered", processes=2, sends=2, property="Delivery").trace)
    (condition,) = explanation.conditions
    assert condition.values[0].startswith("state.clock[1] = 2") and explanation.remarks == ()


@pytest.mark.parametrize("style", ["Getting", "Popping", "Catching"])
def test_a_lookup_in_a_dict_is_shown_with_its_last_values(style):
    (explanation,) = explain_messages(check(f"{STYLES}:{style}", processes=2, sends=2, property="Delivery").trace)
    (condition,) = explanation.conditions
    assert "state.clock[1] = 2" in condition.values[0] and explanation.remarks == ()


def test_a_dropped_message_is_not_said_to_be_in_a_buffer():
    result = checked("waiting_styles.py:Dropping", "Delivery")
    (explanation,) = explain_messages(result.trace)
    assert " is undelivered at " in explanation.sentence
    assert "  undelivered: " in str(result) and "still waiting" not in str(result)
    assert explanation.buffer == () and explanation.remarks[-1].startswith("No field of the final state")


class Once:
    """A value that counts how often it is tested."""

    tests = 0

    def __bool__(self):
        Once.tests += 1
        return False


class Effects(Model):
    def receive(self, state, packet):
        print("offered")
        if state.pop() and next(iter(state)):
            return Step(state)
        return Step(state, name=str(Once.tests)) if not Once() else None


def test_a_probed_call_evaluates_everything_once_and_leaves_no_trace(capsys):
    state, code = [5, 0], Effects.receive.__code__
    ((_, step),) = call_receive(Effects(), state, Packet(1, 2, Message(1, 1, frozenset({2})), None))
    assert (step.state, step.name) == ([5], "1")
    assert (state, Once.tests, Effects.receive.__code__, tuple(capsys.readouterr())) == ([5, 0], 0, code, ("", ""))


def test_a_model_without_source_gets_a_plain_sentence():
    namespace = {}
    source = "class M(Model):\n def start(s, me, processes): return 0\n def receive(s, state, packet): return None\n"
    source += " def send(s, state, m): return Step(0, [Packet(m.sender, to, m, 0) for to in m.dests])"
    exec(source, {"Model": Model, "Step": Step, "Packet": Packet, "__name__": __name__}, namespace)
    result = check(namespace["M"], sends=1, processes=2)
    assert result.trace.reasons[0].unrecorded == ("start (<string>:2)", "send (<string>:4)", "receive (<string>:3)")
    assert "the model refuses it. This trace does not record a test of it." in result


def test_a_file_that_was_edited_after_loading_is_not_quoted(tmp_path):
    file = tmp_path / "edited.py"
    file.write_text((CASES / "aliased.py").read_text())
    model = load_model(f"{file}:M").model
    file.write_text(file.read_text().replace("p.pending", "p.elsewhere"))
    packet = Packet(1, 2, Message(1, 1, frozenset({2})), [1, 0])
    assert call_receive(model, model.start(2, 2), packet) is None


def test_a_program_gets_a_plain_sentence(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = check(program=node(BUGS["drained once"]), sends=2)
    assert "the program has not delivered it. precede does not see the source of a program" in result


def test_a_stored_trace_explains_itself_without_the_model(tmp_path, capsys):
    trace = checked("no_rescan.py:M").trace
    write_trace(trace, tmp_path / "t.json")
    assert read_trace(tmp_path / "t.json").reasons == trace.reasons != ()
    assert run(["trace", "show", str(tmp_path / "t.json")]) == 0 and "no_rescan.py:38" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("field", "value"), [("kind", "x"), ("step", 99), ("process", 0), ("conditions", [{}]), ("chain", [{}])]
)
def test_a_malformed_reason_is_refused(tmp_path, field, value):
    write_trace(checked("no_rescan.py:M").trace, file := tmp_path / "t.json")
    document = json.loads(file.read_text())
    document["reasons"][0][field] = value
    file.write_text(json.dumps(document))
    with pytest.raises(EnvironmentProblem, match=re.escape(f"reasons[0].{field}")):
        read_trace(file)


@pytest.mark.slow
def test_every_stored_counterexample_fits_80_columns_and_quotes_lines_of_its_model(monkeypatch, capsys):
    models = Path(__file__).parents[3] / "models"
    found = []
    for file in FOLDER.glob("*.json"):
        explanations = explain_messages(read_trace(file))
        found += explanations
        # Explaining takes most of the time, so the command does not repeat it.
        monkeypatch.setattr("precede.checker.render.run_report.explain_messages", lambda _, known=explanations: known)
        assert run(["trace", "show", str(file)]) == 0
        assert max(map(len, capsys.readouterr().out.splitlines())) <= 80, file.name
    conditions = [condition for one in found for condition in one.conditions]
    assert len(found) > 130 and sum(not (one.conditions or one.step) for one in found) <= 6
    for condition in conditions:
        line = (models / condition.file).read_text().splitlines()[condition.line - 1]
        assert re.match(r"\W*(\w*)", condition.test)[1] in line, condition
    chain = [line for one in found for section in one.chain for line in section.lines]
    assert len(chain) > 500
    for one in chain:
        assert re.match(r"\W*(\w*)", one.text)[1] in (models / one.file).read_text().splitlines()[one.line - 1], one
