"""Tests of the step that is blamed for a violation of causal order. The expected values are worked out from the source
of each model and its run."""

import json
import re
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.core.explanation.reason_text import explain_messages
from precede.checker.core.problem_options import build_problem
from precede.checker.core.result import Counterexample, ReceiveEvent, SendEvent
from precede.checker.core.trace import record_trace, write_trace
from precede.checker.output.viewer.document import build_document
from precede.checker.papers.counterexample_files import FOLDER
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.errors import EnvironmentProblem
from precede.models.cykas import Cykas
from precede.models.flooding import Flooding
from precede.models.prs import PRS
from precede.models.rst import RST
from tests.common.support.model_mutants import source_of, write_model

CASES = Path(__file__).parents[2] / "cases"
MODELS = CASES / "check" / "lost_dependencies.py"


def send(process, *dests):
    return SendEvent(process, frozenset(dests))


def record(model, schedule, victim, early, overtaken):
    problem = build_problem(str(model), sends=4)
    witness = Counterexample(schedule, "too early", victim, early, overtaken)
    return record_trace(problem.calls, problem.bounds, schedule, property="CausalOrder", witness=witness)


@cache
def forgetful_merge():
    schedule = send(1, 2), send(2, 3), send(2, 1), ReceiveEvent(1, (2, 2)), send(1, 2), ReceiveEvent(2, (1, 2))
    return record(f"{CASES}/prove/ses_list.py:SesList", schedule, 2, (1, 2), (1, 1))


@pytest.mark.parametrize(
    ("model", "processes", "sends", "where", "value", "line"),
    [
        ("Overwrites", 2, 3, ("forgotten", 3, 2), "clock: [0,1] -> [1,0]", 39),
        ("StampsOwnEntry", 3, 2, ("unsent", 3, 1), "packet to 3: [0,0,0]", 45),
        ("RelayClearsStamp", 3, 2, ("unsent", 3, 2), "packet to 3: [0,0,0]", 61),
        ("FreeAfterReceipt", 2, 3, ("forgotten", 3, 2), "busy: True -> False", 74),
        ("Sequencer", 3, 2, ("reordered", 5, 1), "packet to 3: -", 105),
    ],
)
def test_the_step_is_found_with_buffers_relays_and_signals(model, processes, sends, where, value, line):
    trace = check(f"{MODELS}:{model}", processes=processes, sends=sends, property="CausalOrder", engine="states").trace
    loss = trace.lost_dependency
    assert (loss[:3], loss.values[0]) == (where, value)
    quoted = [source.line for source in (*loss.lines, *trace.reasons[-1].conditions)]
    assert line in quoted
    assert all(one.text in MODELS.read_text().splitlines()[one.line - 1].strip() for one in loss.lines)


@pytest.mark.parametrize(
    ("name", "step"),
    [("RST-1b", 2), ("X-10b-ks", 3), ("KS-25cx", None), ("KS-29b", None), ("FL-1b", 2)],
    ids=["a merge", "a restart", "a token has the dependency", "a relay has it", "a late forward"],
)
def test_a_built_in_model_is_blamed_only_if_the_experiments_are_conclusive(name, step):
    assert next((one.step for one in explain_messages(read_trace(FOLDER / f"{name}.json"))), None) == step


def test_a_missing_merge_is_blamed_and_not_the_send_after_it(tmp_path):
    source = source_of(RST).replace("SENT = maximum(SENT, self.part(ST, i, j))  # d5", "pass")
    schedule = send(1, 3), send(1, 2), ReceiveEvent(2, (1, 2)), send(2, 3), ReceiveEvent(3, (2, 1))
    assert record(write_model(tmp_path, source, RST), schedule, 3, (2, 1), (1, 1)).lost_dependency[:2] == (
        "unrecorded",
        3,
    )


@pytest.mark.parametrize(
    ("omitted", "where"), [("e1", ("unsent", 4, 2)), ("e2", ("unsent", 2, 1)), ("e3", ("unrecorded", 3, 2))]
)
def test_with_signals_the_step_with_the_omitted_line_is_blamed(tmp_path, omitted, where):
    # e1 is the sender's wait, e2 sets the flag on the packet, and e3 records it at the delivery.
    source = re.sub(rf"\S.*  # {omitted}", "pass", source_of(Cykas))
    schedule = send(1, 3), send(1, 2), ReceiveEvent(2, (1, 2)), send(2, 3), ReceiveEvent(3, (2, 1))
    loss = record(write_model(tmp_path, source, Cykas), schedule, 3, (2, 1), (1, 1)).lost_dependency
    assert (loss and loss[:3]) == where


@pytest.mark.parametrize(("model", "right", "wrong", "sends", "where"), [
    (Flooding, "if d != j)", "if d < j)", 2, ("unforwarded", 2)),
    (Cykas, "else t < eager.number", "else False", 3, ("released", 2)),
    (PRS, "sent = sent + 1", "pass", 2, ("unrecorded", 1)),
], ids=["a copy is left out", "a permit leaves early", "a counter stays at 0"])  # fmt: skip
@pytest.mark.slow
def test_the_step_with_the_mistake_is_blamed(tmp_path, model, right, wrong, sends, where):
    mutant = write_model(tmp_path, source_of(model).replace(right, wrong), model)
    assert check(mutant, sends=sends, property="CausalOrder", engine="states").trace.lost_dependency[:2] == where


def test_a_violation_that_names_a_message_outside_the_run_is_no_error():
    trace = read_trace(FOLDER / "RST-1b.json")
    for changed in ({"message": (3, 9)}, {"before": (3, 9)}):
        explain = explain_messages(replace(trace, violation=replace(trace.violation, **changed)))
        assert [one.step for one in explain] == [2 if "message" in changed else None]


def test_the_answer_says_what_the_experiment_showed_and_lists_the_steps_only_on_request():
    assert explain_messages(forgetful_merge())[0].remarks == (
        "One more message from process 1 to process 2 waits for 1.1 if sent just before step 4, "
        "but not if sent just after. "
        "In step 4, entries: [Entry(dest=2, time=[1,0,0])] -> [Entry(dest=3, time=[0,1,0])]",
    )
    listed = [
        sum("packet to" in str(line) for line in counterexample_lines(forgetful_merge(), v)) for v in (False, True)
    ]
    assert listed == [0, 4]


def test_a_stored_trace_and_its_page_have_the_step_without_the_model(tmp_path):
    write_trace(forgetful_merge(), tmp_path / "t.json")
    trace = read_trace(tmp_path / "t.json")
    remark = build_document(trace)["diagnosis"]["why"][-1]
    assert trace.lost_dependency == forgetful_merge().lost_dependency
    assert ("step", "step 4", 4) in remark["pieces"]
    assert (69, 86) in [(line.line, call.line) for line in trace.reasons[0].chain for call in line.callers]


@pytest.mark.parametrize(("field", "value"), [("kind", "x"), ("step", 7), ("process", 0), ("lines", [{}])])
def test_a_malformed_finding_is_refused(tmp_path, field, value):
    write_trace(forgetful_merge(), file := tmp_path / "t.json")
    document = json.loads(file.read_text())
    document["lost_dependency"][field] = value
    file.write_text(json.dumps(document))
    with pytest.raises(EnvironmentProblem, match=re.escape(f"lost_dependency.{field}")):
        read_trace(file)


@pytest.mark.parametrize(("statement", "is_named"), [("print('extra')", True), ("1 / 0", False)])
def test_an_experiment_neither_prints_nor_fails(tmp_path, capsys, statement, is_named):
    # Only the experiments let process 2 send twice before it has delivered a message.
    source = f"""{MODELS.read_text()}
class M(Overwrites):
    def send(self, state, message):
        if message.sender == 2 and message.number == 2 and state["seen"][0] == 0:
            {statement}
        return super().send(state, message)
"""
    (tmp_path / "m.py").write_text(source)
    schedule = send(1, 2, 3), send(2, 1, 3), ReceiveEvent(2, (1, 1)), send(2, 1, 3), ReceiveEvent(1, (2, 2))
    trace = record(f"{tmp_path}/m.py:M", schedule, 1, (2, 2), (2, 1))
    assert (trace.lost_dependency is not None, tuple(capsys.readouterr())) == (is_named, ("", ""))
