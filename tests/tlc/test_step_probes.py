"""`precede tlc` asks TLC which action takes each step of a counterexample, and which messages the step reads.

The expected events are read off the specifications in tests/cases/tla. TLA2TOOLS_JAR runs this with a current TLC.
"""

import pytest

import precede
from precede.checker.cli import run
from precede.checker.output.interchange import export
from precede.checker.tlc.specs import probe_module
from precede.checker.tlc.specs.explanation import runner as explanation_runner
from precede.checker.tlc.specs.explanation.passes import INCOMPLETE
from precede.checker.tlc.traces.messages import find_messages
from precede.checker.tlc.traces.tla_trace import MessageHints
from tests.common.support.tla_cases import CASES, find_counterexample
from tests.common.support.tla_runs import needs_java
from tests.common.support.tla_traces import describe_steps

pytestmark = [needs_java, pytest.mark.external]

RUNS = {
    "Hist": {"Send": "a sends hi to b", "DropMessage": "hi to b is dropped"},
    "Peek": {
        "SendPut": "c sends put to s",
        "SendGet": "c sends get to s",
        "HandlePut": "s receives put (inferred)",
        "HandleGet": "s receives get",
    },
    "Vote": {
        "Call": "lead sends call to v1, v2",
        'Reply("v1")': "v1 receives call (inferred); v1 sends yes to lead",
        'Reply("v2")': "v2 receives call (inferred); v2 sends yes to lead",
        "Decide": "lead receives yes, yes (inferred)",
    },
    "Wrapped": {"Post": "a sends hi(1) to b", "Take": "b receives hi(1)"},
    "Ballots": {
        "Prepare(1)": "b=1 sends prepare(1) to 1, 2",
        "Promise(1)": "1 receives prepare(1) (inferred); 1 sends promise(1,1) to b=1",
        "Promise(2)": "2 receives prepare(1) (inferred); 2 sends promise(2,1) to b=1",
        "Propose(1)": "b=1 receives promise(1,1), promise(2,1) (inferred); b=1 sends propose(1)",
    },
    "Commit": {
        "Vote(w)": "w sends ready(w) to (others)",
        "Count(w)": "(others) receives ready(w) (inferred)",
        "Decide": "(others) sends go to w",
        "Finish(w)": "w receives go (inferred)",
    },
    "Awkward": {"Offer": "a sends 7 to b", "Pick": "b receives 7 (inferred)", "Finish": ""},
    "Numbered": {'Say("a", "b")': "a sends 1 to b", 'Say("b", "a")': "b sends 2 to a"},
}


@pytest.mark.parametrize("module", RUNS)
def test_each_step_has_its_action_and_its_messages(module, tmp_path):
    trace = find_counterexample(module)
    if module == "Numbered":  # nobody reads its messages, so they are drawn only on request
        trace = trace.with_hints(MessageHints("msgs"))
    assert dict(zip((action.name for action in trace.actions), describe_steps(trace), strict=True)) == RUNS[module]
    assert find_messages(trace).overtaking is None
    trace.write(tmp_path / "t.json")
    assert precede.read_tla_trace(tmp_path / "t.json") == trace
    assert all(export(trace, format) for format in ("svg", "dot", "mermaid", "shiviz"))


@pytest.mark.parametrize("body", ["INSTANCE Vote", "V == INSTANCE Vote\nSpec == V!Spec\nInv == V!Inv"])
def test_the_actions_may_be_in_an_instance(body, tmp_path):
    vote = (CASES / "Vote.tla").read_text().replace("Inv ==", "Spec == Init /\\ [][Next]_<<msgs, phase>>\nInv ==")
    (tmp_path / "Vote.tla").write_text(vote)
    (tmp_path / "M.tla").write_text(f"---- MODULE M ----\nVARIABLES msgs, phase\n{body}\n====\n")
    assert describe_steps(precede.tlc(tmp_path / "M.tla", invariant="Inv").trace) == list(RUNS["Vote"].values())


def test_nested_addresses_can_be_named():
    trace = precede.tlc(CASES / "Wrapped.tla", invariant="Inv", sender="msg.to", receiver="msg.from").trace
    assert [(copy.sender, copy.receiver) for copy in find_messages(trace).copies] == [("b", "a")]


@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        (["Consts.tla"], 151, "the constants Idle, Busy, Nil and Nodes have no value"),
        (["Mixed.tla", "--invariant", "Inv"], 12, "v[1]: 1 -> TRUE"),
        (["Mixed.tla", "--invariant", 'n = "a"'], 12, 'violated: invariant n = "a" '),
        (["Mixed.tla", "--invariant", 'n # "c"', "--no-deadlock"], 0, 'holds: n # "c" '),
    ],
)
def test_the_output_speaks_in_the_users_terms(arguments, code, words, capsys, monkeypatch):
    monkeypatch.chdir(CASES)
    assert run(["tlc", *arguments]) == code
    printed = " ".join("".join(capsys.readouterr()).split())
    assert words in printed and "InvariantOption" not in printed


def test_the_proposed_configuration_runs(tmp_path, capsys):
    assert run(["tlc", str(CASES / "Consts.tla")]) == 151
    (tmp_path / "C.cfg").write_text(capsys.readouterr().err.partition("guesses: ")[2])
    assert precede.tlc(CASES / "Consts.tla", config=tmp_path / "C.cfg").distinct_states == 5


ROLL_CALL = r"""---- MODULE RollCall ----
EXTENDS Naturals, TLC
VARIABLES msgs, heard
Init == msgs = {} /\ heard = [p \in {"a", "b"} |-> FALSE]
Call == msgs' = msgs \cup {[from |-> "a", to |-> "b"]} /\ UNCHANGED heard
Answer == /\ [from |-> "a", to |-> "b"] \in msgs /\ msgs' = msgs \cup {[from |-> "b", to |-> "a"]}
          /\ heard' = [heard EXCEPT !["b"] = TRUE]
Note == [from |-> "b", to |-> "a"] \in msgs /\ heard' = [heard EXCEPT !["a"] = TRUE] /\ UNCHANGED msgs
Next == GUARD /\ (Call \/ Answer \/ Note)
Unheard == ~heard["a"]
====
"""
NO_DIAGRAM = "there is no diagram, since it is unknown which messages were read: "


def check_roll_call(folder, guard="TRUE"):
    (folder / "RollCall.tla").write_text(ROLL_CALL.replace("GUARD", guard))
    return precede.tlc(folder / "RollCall.tla", invariant="Unheard")


def test_a_step_that_cannot_be_repeated_is_named_and_no_message_is_called_in_transit(tmp_path):
    result = check_roll_call(tmp_path, 'TLCGet("level") < 4')  # the trials are at higher levels
    assert result.exit_code == 12 and "in transit" not in str(result) and "arrows" not in str(result)
    assert f'{NO_DIAGRAM}the steps depend on TLCGet("level")' in result.warnings


def test_a_step_that_the_explanation_cannot_take_is_named(tmp_path, monkeypatch):
    write_action, not_step_2 = explanation_runner.write_action, '(msgs # {[from |-> "a", to |-> "b"]})'
    monkeypatch.setattr(explanation_runner, "write_action", lambda marks: rf"{not_step_2} /\ {write_action(marks)}")
    result = check_roll_call(tmp_path)
    assert "the explanation is incomplete: a further run of TLC could not take step 2 again" in result.warnings
    assert result.exit_code == 12 and 2 not in result.trace.executed and 3 in result.trace.executed


LATE_ERROR = r"""---- MODULE LateError ----
EXTENDS Naturals
VARIABLE x
Init == x = 0
Next == x < 5 /\ x' = x + 1
Undefined(n) == CHOOSE m \in {} : m > n
Zero == x = 0
===="""


def test_an_error_in_a_further_run_is_cited_at_its_line_in_the_users_file(tmp_path, monkeypatch):
    write_action = explanation_runner.write_action
    monkeypatch.setattr(explanation_runner, "write_action", lambda marks: rf"Undefined(x) /\ {write_action(marks)}")
    (tmp_path / "LateError.tla").write_text(LATE_ERROR)
    warnings = precede.tlc(tmp_path / "LateError.tla", invariant="Zero").warnings
    assert any(one.startswith(INCOMPLETE) and one.endswith("LateError.tla:6)") for one in warnings), warnings


def test_further_runs_that_fail_are_each_said_in_one_line(tmp_path, monkeypatch):
    monkeypatch.setattr(probe_module, "CALLS_MODULE", probe_module.CALLS_MODULE.replace("====", "x\n===="))
    monkeypatch.setattr(explanation_runner, "write_action", lambda marks: "Undefined")
    result = check_roll_call(tmp_path)
    cause = "TLC could not parse precede's copy of the modules"
    assert [note for note in result.warnings if cause in note] == [f"{INCOMPLETE}: {cause}", NO_DIAGRAM + cause]
    assert '`heard["a"]` is true' in str(result) and "ran in step" not in str(result)
    assert "in transit" not in str(result)
