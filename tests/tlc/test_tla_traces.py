"""Tests of the runs of arbitrary specifications: import, file, changes, messages and commands. None needs Java."""

import json
import random
from pathlib import Path

import pytest

from precede import read_tla_trace
from precede.checker.cli import run
from precede.checker.output.interchange import export
from precede.checker.output.viewer.tla_document import build_tla_document
from precede.checker.tlc.common.values import Symbol, parse_variable
from precede.checker.tlc.traces.changes import list_changes
from precede.checker.tlc.traces.messages import find_messages
from precede.checker.tlc.traces.tla_trace import Action, Failure, TlaTrace
from precede.checker.tlc.traces.trace_text import trace_lines
from tests.common.support.fake_tlc import STARTED, format_messages
from tests.common.support.tla_traces import make_trace

QUESTION, ANSWER = (
    '[from |-> ann, to |-> carol, text |-> "question"]',
    '[from |-> bob, to |-> carol, text |-> "answer"]',
)
CHAT = f"""TLC2 Version 2.15
Parsing file /my specs/a b/Chat.tla
Error: Invariant InOrder is violated.
Error: The behavior up to this point is:
State 1: <Initial predicate>
net = {{}}

State 2: <Ask line 9, col 3 to line 9, col 9 of module Chat>
net = {{ {QUESTION},
  [from |-> ann, to |-> bob, text |-> "question"] }}

"printed"
State 3: <Answer(bob) line 10, col 3 to line 10, col 9 of module Chat>
net = {{{QUESTION}, {ANSWER}}}

State 4: <Read line 11, col 3 to line 11, col 9 of module Chat>
net = {{{QUESTION}}}

9 states generated, 9 distinct states found, 0 states left on queue.
"""


def import_text(text: str, folder: Path, encoding: str = "utf-8") -> TlaTrace:
    (folder / "out").write_text(text, encoding=encoding, newline="")
    assert run(["trace", "import", str(folder / "out"), "-o", str(folder / "t.json")]) == 0
    return read_tla_trace(folder / "t.json")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_plain_output_shows_the_overtaken_question(encoding, tmp_path, capsys):
    trace = import_text(CHAT.replace("\n", "\r\n"), tmp_path, encoding)
    assert (trace.module, trace.failure) == ("Chat", Failure("invariant", "InOrder"))
    assert trace.actions[1] == Action("Answer(bob)", "Chat.tla:10")
    assert run(["trace", "show", str(tmp_path / "t.json")]) == 0
    printed = capsys.readouterr().out
    assert "InOrder is false after step 3 (also in this run: answer overtakes question at carol in step 3)" in " ".join(
        printed.split()
    )
    assert any(line.split() == ["ann", "bob", "carol"] for line in printed.splitlines())


STATES = "State 1: <Initial predicate>\n/\\ x = 0\n/\\ y = a\n\nState 2: <Up>\n/\\ x = 1\n\n"
LIVENESS = "Error: Temporal properties were violated.\n\n"


@pytest.mark.parametrize(
    ("text", "kind", "steps", "loop"),
    [
        (f"Error: Deadlock reached.\n{STATES}", "deadlock", 1, None),
        (f"{LIVENESS}{STATES}State 3: Stuttering\n", "liveness", 1, 1),
        (f"{LIVENESS}{STATES}Back to state 1: <Down>\n", "liveness", 2, 0),
        (f"Error: Action property P is violated.\n{STATES}", "step", 1, None),
        (f'Error: The first argument of Assert evaluated to FALSE; the second argument was:\n"no"\n{STATES}',
         "assertion", 1, None),
        (f"Error: Attempted to apply tuple\n<<1>>\n{STATES}", "error", 1, None),
        ("Error: Invariant I is violated by the initial state:\n/\\ x = 0\n/\\ y = a\n\n", "invariant", 0, None),
        (format_messages(STARTED, (2114, 1, "Deadlock reached."), (2217, 4, "1: <I>\n/\\ x = 0\n/\\ y = a\n")),
         "deadlock", 0, None),
    ],
)  # fmt: skip
def test_each_kind_of_counterexample_is_imported(text, kind, steps, loop, tmp_path):
    trace = import_text(text, tmp_path)
    assert (trace.failure.kind, len(trace.actions), trace.loop) == (kind, steps, loop)
    assert trace.states[-1]["y"] == Symbol("a") and trace.explanation
    again = import_text(export(trace, "itf")[".itf.json"], tmp_path)
    assert ([state["x"] for state in again.states], again.loop) == ([state["x"] for state in trace.states], loop)


def test_a_json_dump_keeps_its_actions_and_its_loop(tmp_path):
    first, second = [1, {"f": {"0": [1], "a": []}}], [2, {"f": {"0": [], "a": []}}]
    edges = [[first, {"name": "Up"}, second], [second, {"name": "Down"}, first]]
    trace = import_text(json.dumps({"counterexample": {"state": [first, second], "action": edges}}), tmp_path)
    assert (trace.actions, trace.loop) == ((Action("Up"), Action("Down")), 0)
    assert list_changes(*trace.states[:2]) == [("f[0]", "<<1>>", "<<>>")]


@pytest.mark.parametrize("text", ["SUBSET Nat", "[a: Nat]", "[Nat -> {1}]", "Nat \\ {0}", "<<" * 500 + ">>" * 500])
def test_a_value_that_is_not_enumerated_is_kept_as_text(text):
    assert parse_variable(text) == Symbol(text)


def test_changes_name_the_innermost_part():
    long = ", ".join(map(str, range(100, 120)))
    before, after = make_trace(
        f"f = (a :> [n |-> 1, s |-> {{1}}]); q = <<{long}>>; b = 1",
        f"f = (a :> [n |-> 2, s |-> 1..2]); q = <<{long[5:]}>>; b = TRUE",
    ).states
    assert [f"{change.path}: {change.text}" for change in list_changes(before, after)] == [
        "b: 1 -> TRUE", "f[a].n: 1 -> 2", "f[a].s: + 2", "q: - 100",
    ]  # fmt: skip


M = "[msource |-> a, mdest |-> b, mtype |-> hi]"
HI = ["a sends hi to b", "b receives hi"]
SHAPES = {
    "bag": (["m = <<>>", f"m = ({M} :> 1)", f"m = ({M} :> 0)"], {}, HI),
    "one queue": (["m = <<>>", f"m = <<{M}>>", "m = <<>>"], {}, HI),
    "field of a record": (
        ["s = [n |-> 0, m |-> {}]", f"s = [n |-> 0, m |-> {{{M}}}]", "s = [n |-> 1, m |-> {}]"], {}, HI),
    "inbox with senders": (
        ["q = (a :> <<>> @@ b :> <<>>)", "q = (a :> <<>> @@ b :> <<[src |-> a, op |-> hi]>>)",
         "q = (a :> <<>> @@ b :> <<>>)"], {}, HI),
    "inbox and pc": (
        ["inbox = [a |-> <<>>, b |-> <<>>]; pc = [a |-> 0, b |-> 0]",
         "inbox = [a |-> <<>>, b |-> <<hi>>]; pc = [a |-> 1, b |-> 0]", "inbox = [a |-> <<>>, b |-> <<>>]"], {}, HI),
    "pairs": (["c = (<<a, b>> :> <<>>)", "c = (<<a, b>> :> <<hi>>)", "c = (<<a, b>> :> <<>>)"], {}, HI),
    "matrix, receiver first": (
        ["chan = <<<<<<>>, <<>>>>, <<<<>>, <<>>>>>>; n = <<0, 0>>",
         "chan = <<<<<<>>, <<hi>>>>, <<<<>>, <<>>>>>>; n = <<0, 1>>"], {}, ["2 sends hi to 1"]),
    "multicast": (
        ["net = {}", "net = {[from |-> a, to |-> {b, c}, op |-> hi]}", "net = {[from |-> a, to |-> {c}, op |-> hi]}"],
        {}, ["a sends hi to b, c", "b receives hi"]),
    "a field changes in transit": (
        ["net = {}", *(f"net = {{[from |-> a, to |-> b, age |-> {age}]}}" for age in (0, 1)), "net = {}"],
        {}, ["a sends 0 to b", "", "b receives 0"]),
    "long contents": (["net = {}", "net = {[from |-> a, to |-> b, log |-> 1..50]}"], {}, ["a sends m1 to b"]),
    "in the initial state": ([f"net = {{{M}}}", "net = {}"], {}, HI[1:]),
    "named fields": (["w = {}", "w = {[x |-> a, y |-> b, z |-> hi]}", "w = {}"], {"sender": "x", "receiver": "y"}, HI),
    "tuples": (["w = {}", "w = {<<b, a, hi>>}", "w = {}"], {"variable": "w", "sender": "2", "receiver": "1"}, HI),
    "a history is no second channel": (["net = {}; sent = {}", f"net = {{{M}}}; sent = {{{M}}}", "net = {}"], {}, HI),
    "two channels": (
        ["req = {}; rep = {}", f"req = {{{M}}}", "req = {}; rep = {[from |-> b, to |-> a, op |-> ok]}", "rep = {}"],
        {}, [HI[0], "b receives hi; b sends ok to a", "a receives ok"]),
}  # fmt: skip


@pytest.mark.parametrize("shape", SHAPES)
def test_messages_are_recognised_and_drawn(shape):
    states, hints, expected = SHAPES[shape]
    trace = make_trace(*states, actions="Handle " * len(states), **hints)
    messages = find_messages(trace)
    assert [messages.describe_step(step) for step in range(1, len(states))] == expected
    assert trace_lines(trace) and build_tla_document(trace)["copies"]
    assert all(export(trace, format) for format in ("svg", "dot", "mermaid", "shiviz"))


def test_losses_and_duplicates_are_no_receipts_and_sends():
    trace = make_trace("m = <<>>", *(f"m = ({M} :> {n})" for n in (1, 2, 1)), actions="Send Duplicate DropMessage")
    assert [find_messages(trace).describe_step(step) for step in (2, 3)] == [
        "hi to b is duplicated",
        "hi to b is dropped",
    ]
    assert trace_lines(trace) and export(trace, "svg")


@pytest.mark.parametrize(
    "states",
    [
        ["log = <<<<>>, <<>>>>; n = <<0, 0>>", "log = <<<<>>, <<7>>>>; n = <<1, 0>>"],
        ["stack = <<<<>>, <<>>>>; pc = <<0, 0>>", "stack = <<<<7>>, <<>>>>; pc = <<1, 0>>", "stack = <<<<>>, <<>>>>"],
        ["inbox = <<<<>>, <<>>>>", "inbox = <<<<>>, <<7>>>>", "inbox = <<<<>>, <<>>>>"],
        ["clock = <<<<0, 0>>, <<0, 0>>>>", "clock = <<<<0, 1>>, <<0, 0>>>>"],
        ["msgs = {}", "msgs = {[type |-> prepared, rm |-> a]}"],
        [f"last = <<{M}>>", f"last = <<{M.replace('hi', 'ho')}>>"],
    ],
)
def test_no_arrow_is_invented(states):
    assert find_messages(make_trace(*states)) is None


def test_concurrent_messages_do_not_overtake_each_other():
    both = f"net = {{{QUESTION}, {ANSWER}}}"
    assert (
        find_messages(make_trace("net = {}", f"net = {{{QUESTION}}}", both, f"net = {{{QUESTION}}}")).overtaking is None
    )


@pytest.mark.parametrize(
    ("command", "code"),
    [
        *((f"export --to {format} -o out.txt", 0) for format in ("itf", "shiviz", "mermaid", "dot", "svg")),
        *(
            (command, 0)
            for command in ("show -v", "show --process bob", "draw -o -", "html -o -", "show --messages none")
        ),
        *((command, 2) for command in ("replay", "validate", "shrink -o s.json", "scenario", "inputs", "gallery -o g")),
        *((command, 2) for command in ("export --to python -o -", "export --to tla -o -", "html -o - --beside ks")),
        *((command, 2) for command in ("show --messages x", "show --process dan", "draw -o - --messages none")),
    ],
)
def test_every_trace_command_works_or_refuses_in_one_line(command, code, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    import_text(CHAT, tmp_path)
    assert run(["trace", *command.split(), "t.json"]) == code
    assert capsys.readouterr().err.count("\n") == bool(code)


def test_control_characters_do_not_reach_the_terminal(tmp_path, capsys):
    import_text(CHAT.replace("question", "\x1b[2J\x07").replace("Ask", "\x1b]0;"), tmp_path)
    assert run(["trace", "show", "-v", str(tmp_path / "t.json")]) == 0
    assert not {"\x1b", "\x07"} & set(capsys.readouterr().out)


def test_the_first_version_of_the_file_opens():
    trace = read_tla_trace(Path(__file__).parents[1] / "released" / "tla-trace.json")
    assert str(find_messages(trace).overtaking) == "answer overtakes question at carol"


def test_damaged_files_are_opened_or_refused(tmp_path, capsys):
    stored = json.dumps(import_text(CHAT, tmp_path).as_json())
    pieces, generator = (
        [*'{}[]()",-0', "<<", ">>", "null", "\n", " :> ", "1..9", "Back to state 9", ""],
        random.Random(1),
    )
    damaged, trace = str(tmp_path / "damaged"), str(tmp_path / "t.json")
    for text in [CHAT, stored] * 60:
        start = generator.randrange(len(text))
        Path(damaged).write_text(text[:start] + generator.choice(pieces) + text[start + generator.randrange(9) :])
        commands = [["import", damaged, "-o", trace], ["show", trace]] if text is CHAT else [["show", damaged]]
        assert {run(["trace", *command]) for command in commands} <= {0, 153}, capsys.readouterr().err


@pytest.mark.parametrize(
    ("action", "actor", "lost"),
    [("Crash", "ann", True), ("DiscardOld", "carol", True), ("Timeout", "ann", True), ("Timeout", "carol", True),
     ("HandleLoss", "carol", False), ("CLOSE", "carol", False), ("CountVote", "ann", True)],
)  # fmt: skip
def test_a_fault_that_removes_a_message_is_no_receipt(action, actor, lost):
    counts = f"(ann :> {int(actor == 'ann')} @@ carol :> {int(actor == 'carol')})"
    states = "net = {}; n = (ann :> 0 @@ carol :> 0)", f"net = {{{QUESTION}}}", f"net = {{}}; n = {counts}"
    assert find_messages(make_trace(*states, actions=f"Ask {action}")).copies[0].lost == lost


@pytest.mark.parametrize(
    ("name", "taker", "is_drawn"),
    [("queue", "b", True), ("queue", "a", False), ("todo", "b", True), ("log", "b", False)],
)
def test_the_queue_of_a_lock_and_a_log_get_no_arrows(name, taker, is_drawn):
    trace = make_trace(
        f"{name} = [a |-> <<>>, b |-> <<>>]; pc = [a |-> 0, b |-> 0]",
        f"{name} = [a |-> <<>>, b |-> <<7>>]; pc = [a |-> 1, b |-> 0]",
        f"{name} = [a |-> <<>>, b |-> <<>>]; pc = [a |-> {1 + (taker == 'a')}, b |-> {int(taker == 'b')}]",
        actions="Put Take",
    )
    assert (find_messages(trace) is not None) == is_drawn
