"""An explanation has what matters, and its work does not grow with all that a long run evaluates."""

from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.core.explanation import run_log
from precede.checker.core.explanation.parts import name_part
from precede.checker.core.explanation.reason_text import explain_messages, explanation_lines
from precede.checker.core.problem_options import build_problem
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.trace.value_changes import diff_values
from precede.checker.core.trace.values import encode
from precede.models import Signal
from tests.common.support.report_claims import report_lines

CASES = Path(__file__).parents[2] / "cases"
MATRIX = """\
from precede.models import Model, Packet, Step
class M(Model):
    load = "broadcast"
    def start(self, me, n):
        return {"idle": [0] * 20, "merged": [0] * 20}
    def send(self, state, message):
        for k in range(20):
            state["merged"][k] = max(0, state["merged"][k])
        return Step(state, [Packet(message.sender, d, message, 0) for d in message.dests])
    def receive(self, state, packet):
        for k in range(20):
            state["merged"][k] = max(0, state["merged"][k])
        if all(state["idle"][k] == state["merged"][k] for k in range(20)):
            return Step(state, delivered=[packet.message])
"""


@pytest.mark.slow
def test_unchanged_values_take_one_line_unless_all_are_asked_for(tmp_path):
    (tmp_path / "m.py").write_text(MATRIX)
    trace = check(str(tmp_path / "m.py"), processes=2, sends=2).trace
    assert [line for line in report_lines(trace) if " written " in line] == [
        "  merged[0] = 0, and 19 more, last written in step 3, without a change:",
        "  idle[0] = 0, idle[10] = 0, and 18 more, not written since the start",
    ]
    assert any("merged[12] = 0" in line for line in explanation_lines(trace, explain_messages(trace), verbose=True))


@pytest.mark.slow
def test_an_example_says_why_its_function_is_true_and_not_how_an_unread_header_was_computed(tmp_path):
    def is_signal(packet):
        return isinstance(packet, Signal)

    check(str(CASES / "recorded" / "acks.py"), processes=2, sends=1, possible=is_signal, trace=tmp_path / "t.json")
    trace = read_trace(tmp_path / "t.json")
    _, sentence, test = explanation_lines(trace, explain_messages(trace))
    assert sentence.endswith("is_signal is true after step 2:")
    assert "`isinstance(packet, Signal)` is true: packet = Signal(" in test


@pytest.mark.slow
def test_a_property_of_deliveries_has_a_row_for_each_process(tmp_path):
    def converges(deliveries):
        return all(a[-1:] == b[-1:] for a in deliveries for b in deliveries if set(a) == set(b))

    check("bss", self="at-send", processes=2, sends=2, property=converges, trace=tmp_path / "t.json")
    rows = [line.split() for line in report_lines(read_trace(tmp_path / "t.json")) if line.startswith("  process")]
    assert rows == [["process", "1", "1.1,", "2.1"], ["process", "2", "2.1,", "1.1"]]


def test_a_key_that_is_a_string_of_digits_is_quoted():
    old, new = {"10": 0, 10: 0}, {"10": 1, 10: 1}
    assert [name_part(new, (key,), 0) for key in new] == ["state['10']", "state[10]"]
    assert {name for name, _ in diff_values(encode(old), encode(new), 0)} == {"state['10']", "state[10]"}


@pytest.mark.slow
def test_the_record_of_a_long_run_has_a_budget_and_names_the_call_that_it_breaks_off(monkeypatch):
    monkeypatch.setattr(run_log, "MAX_EVALUATIONS", 1000)
    problem = build_problem(f"{CASES}/speed/deep.py:Right", processes=2, sends=30)
    run = Run(problem.calls, problem.bounds)
    events = [*[SendEvent(1, frozenset({2}))] * 30, *(ReceiveEvent(2, (1, n)) for n in range(30, 1, -1))]
    log = run_log.RunLog(run.branch(), list(map(run.take, events)))
    assert len(log.flow.origins) < 3000 and log.calls[-1].log.step == 59
    assert any(name.startswith("receive in step") for name in log.unrecorded)
