"""`precede trace show --step N` lists a step as it ran."""

import json
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.explanation.line_record import MAX_MOMENTS
from precede.checker.core.trace import read_trace, write_trace
from precede.checker.render import report
from tests.common.support.line_tracing import trace_calls

CASES, RELEASED = Path(__file__).parents[2] / "cases/models", Path(__file__).parents[2] / "released/0.10-af6c6dc9"
MODEL = """\
from precede.models import Joint, Model, Packet, Signal, Step
class M(Model):
    direct = False
    def start(self, me, processes):
        return {"seen": [0, 0], "log": []}
    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, 7) for d in message.dests])
    def receive(self, state, packet):
"""
"""The first line of `receive` is line 9. One that delivers nothing violates Delivery in step 2."""


@pytest.fixture
def precede(tmp_path, monkeypatch, capsys):
    """Run a command in an empty folder. Return its lines, without indentation, or else its exit code and error."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(report, "WIDTH", 400)

    def call(command):
        capsys.readouterr()
        code = run(command.split())
        out, error = capsys.readouterr()
        return (code, error.strip()) if code else [" ".join(line.split()) for line in out.splitlines() if line]

    return call


@pytest.fixture
def show(precede):
    """Check a model, which may be a file of the cases, and list one step of its counterexample."""

    def call(check, step):
        if (CASES / check.split()[0]).exists():
            shutil.copy(CASES / check.split()[0], ".")
        precede(f"check {check} --trace run.json")
        return precede(f"trace show run.json --step {step}")

    return call


@pytest.fixture
def show_body(show):
    """List a step of `MODEL` with these lines in `receive`, and further methods."""

    def call(body, methods="", step=2, options=""):
        indented = "".join(f"        {line}\n" for line in body.strip("\n").split("\n"))
        Path("m.py").write_text(MODEL + indented + "".join(f"    {line}\n" for line in methods.split("\n")))
        return show(f"m.py --processes 2 --sends 1 {options}", step)

    return call


def notes_of(lines, number):
    """Return the notes directly below each execution of a line."""
    found = re.findall(rf"(?m)^{number} .*((?:\n[| ]*-> .*)*)", "\n".join(lines))
    return [re.findall(r"-> (.*)", notes) for notes in found]


def test_a_step_that_delivers_two_messages_counts_one(show):
    lines = show("no_merge.py", 5)
    assert lines[0] == "Step 5: receive 3.1 at 1" and lines[-1] == "-> delivers 3.1, 3.2"
    assert notes_of(lines, 11) == [["self.state[1] = 0"], ["self.state[2] = 0"], ["self.state[3] = 1"]]
    assert notes_of(lines, 35) == [["out = [3.1, 3.2]"]]


def test_the_step_that_takes_a_heartbeat_misses_the_lost_message(show, precede):
    lines = show("nack.py --lose 1 --sends 1", 6)
    assert lines[0] == "Step 6: receive beat from 2 at 3: (beat,1)"
    assert notes_of(lines, 43) == [
        ["`range(m.latest[q] + 1, value)` is empty: m.latest[2] = 0, value = 1", "missing = []"]
    ]
    loss = [step.kind for step in read_trace("run.json").steps].index("lose") + 1
    assert precede(f"trace show run.json --step {loss}")[1:] == ["The model is not called in this step."]


def test_proposed_stamps_and_the_contents_of_signals_are_shown(show, precede):
    lines = show("two_phase.py --processes 2", 11)
    assert (notes_of(lines, 29), notes_of(lines, 30)) == ([["node.clock = 2"]], [["stamp = (2,1)"]])
    assert lines[-1] == "-> transmits a signal to 1: ('propose',1.1,(2,1))"
    whole = precede("trace show run.json -v")
    assert "14 receive commit from 1 at 2: (commit,1.1,(2,1))" in whole
    assert "clock = 2" in whole and not any(line.startswith("class") for line in whole)


@pytest.mark.slow
def test_a_built_in_model_is_run_again(show):
    lines = show("ks --reading KS-2a --sends 3", 5)
    (union,) = (index for index, line in enumerate(lines) if line.endswith("# RCV(4) union"))
    assert "(1,1): {3}" in lines[union + 1]
    assert "((1,1),{3})" in next(line for line in lines if line.startswith("-> returns a step"))
    lines = show("gk --reading GK-3a --sends 2", 2)
    assert any(line.endswith("# R3") for line in lines) and "-> SC = ((0,0,0), (0,0,0), (1,0,0))" in lines
    assert not any("left out" in line for line in lines)


def test_a_step_is_listed_with_its_calls_iterations_and_tests(show_body):
    body = """
for k in (0,
          1):
    state["seen"][k] += self.twice(k)
if packet.control > 9 or all(n > 0 for n in state["seen"]):
    pass
return Step(state)
"""
    assert show_body(body, "def twice(self, n):\n    return 2 * n")[3:] == [
        "-- iteration 1 --",
        *["9 for k in (0,", "10 1):", "-> k = 0"],
        '11 state["seen"][k] += self.twice(k)',
        *["| twice, m.py:15", "| with n = 0", "16 | return 2 * n", "| -> returns 0"],
        "-> state['seen'][0] = 0",
        "-- iteration 2 --",
        *["9 for k in (0,", "10 1):", "-> k = 1"],
        '11 state["seen"][k] += self.twice(k)',
        *["| twice, m.py:15", "| with n = 1", "16 | return 2 * n", "| -> returns 2"],
        "-> state['seen'][1] = 2",
        *["9 for k in (0,", "10 1):", "-> the loop ends"],
        '12 if packet.control > 9 or all(n > 0 for n in state["seen"]):',
        "-> `packet.control > 9` is false: packet.control = 7",
        "-> `n > 0` is false: n = 0",
        '-> `all(n > 0 for n in state["seen"])` is false',
        '-> `packet.control > 9 or all(n > 0 for n in state["seen"])` is false',
        "14 return Step(state)",
        "-> returns a step with the state {seen: [0,2], log: []}",
    ]


@pytest.mark.parametrize(
    ("statement", "notes"),
    [
        ("a, (b, *c) = 1, (2, 3)", ["a = 1", "b = 2", "c = [3]"]),
        ('state["log"].append(packet.message)', ["state['log'] = [1.1]"]),
        ('state["seen"][1:] = [4, 5]', ["state['seen'] = [0,4,5]"]),
        ('del state["seen"][0]', ["state['seen'] = [0]"]),
        ('import heapq; heapq.heappush(state["log"], 3)', ["state['log'] = [3]"]),
        ("odd = [n for n in (1, 2) if n % 2]", ["`n % 2` is true: n = 1", "`n % 2` is false: n = 2", "odd = [1]"]),
        ("assert (n := packet.control) != 1", ["n = 7", "`(n := packet.control) != 1` is true: packet.control = 7"]),
    ],
)
def test_a_line_says_what_it_has_assigned(show_body, statement, notes):
    assert notes_of(show_body(f"{statement}\nreturn Step(state)"), 9) == [notes]


def test_generators_exceptions_and_patterns_keep_their_callers(show_body):
    body = """
try:
    for n in self.count():
        match n:
            case int(number):
                pass
except KeyError:
    return Step(state)
"""
    lines = show_body(body, "def count(self):\n    yield 5\n    raise KeyError(1)")
    assert lines[lines.index("9 try:") :][1:-1] == [
        "-- iteration 1 --",
        "10 for n in self.count():",
        *["| count, m.py:16", "17 | yield 5", "| -> yields 5", "-> n = 5"],
        *["11 match n:", "-> `n` is 5", "12 case int(number):", "-> number = 5", "13 pass"],
        "10 for n in self.count():",
        *["| count resumes, m.py:17", "18 | raise KeyError(1)", "| -> raises KeyError: 1"],
        *["14 except KeyError:", "-> catches KeyError: 1", "15 return Step(state)"],
    ]


@pytest.mark.parametrize("rounds", [600, pytest.param(6000, marks=pytest.mark.slow)])
def test_a_long_step_is_cut_in_the_middle(show_body, rounds):
    """The longer one has too many evaluations to follow its values."""
    head = f"def add(self, total):\n    for n in range({rounds}):"
    methods = f"{head}\n        total += max(n, 0, 0, 0, 0, 0, 0, 0)\n    return total"
    lines = show_body('state["seen"][0] = self.add(0)\nreturn Step(state)', methods)
    assert f"| -- iteration {rounds} --" in lines and f"-> state['seen'][0] = {sum(range(rounds))}" in lines
    trace = read_trace("run.json")
    moments = trace.listing.calls[-1].moments
    (cut,) = (moment for moment in moments if moment.kind == "cut")
    executed = len(trace_calls(trace, "m.py")[-1].lines) + 4  # with two calls and two returns
    assert len(moments) == MAX_MOMENTS + 1 and cut.notes == (f"{executed - MAX_MOMENTS:,} lines are left out",)
    assert [part.part for part in trace.listing.calls[-1].assigned] == ["seen[0]" if rounds == 600 else ""]
    assert f"| ... {cut.notes[0]} ..." in lines


def test_the_callers_after_a_cut_are_those_of_that_moment(show_body):
    methods = "def spin(self, name):\n    for n in range(600):\n        pass"
    show_body("self.spin('first')\nself.spin('second')\nreturn Step(state)", methods)
    moments = read_trace("run.json").listing.calls[-1].moments
    after_cut = moments[MAX_MOMENTS // 2 :][:4]
    assert [(moment.kind, moment.line) for moment in after_cut[:3]] == [("cut", 10), ("line", 10), ("call", 12)]
    assert ("name", "'second'") in after_cut[2].variables and after_cut[3].kind == "cut"


def test_an_assigned_part_names_its_moment(show_body):
    show_body('for n in (3, 4):\n    state["seen"][1] = n\nreturn Step(state)')
    call = read_trace("run.json").listing.calls[-1]
    assert [call.moments[part.moment].notes for part in call.assigned] == [("state['seen'][1] = 4",)]


def test_the_refusal_of_a_waiting_packet_follows_the_last_step(show_body):
    lines = show_body("if packet.control < 7:\n    return Step(state, delivered=[packet.message])", step=1)
    refusal = lines[lines.index("After this step, process 2 refuses 1.1") :]
    assert notes_of(refusal, 9) == [["`packet.control < 7` is false: packet.control = 7", "returns None"]]


def test_the_start_of_each_process_is_listed(show_body, precede):
    lines = show_body("return Step(state)", step=0)
    assert [line for line in lines if "with" in line] == [f"with me = {me}, processes = 2" for me in (1, 2)]
    assert precede("trace show run.json --step 0 --process 2")[2] == "with me = 2, processes = 2"


@pytest.mark.parametrize(
    ("method", "options", "note"),
    [
        ('def optional(self, s):\n    if not s["log"]:\n        return Step({"log": [1]})', "", "is true"),
        ('def joint(self, s):\n    if not s[0]["log"]:\n        yield Joint("go", [{"log": [1]}] * 2)', "", "is true"),
        (
            'def recover(self, s):\n    if not s["log"]:\n        s["log"] = [1]\n    return s',
            "--crash 1 --restart 1",
            "is true",
        ),
    ],
)
def test_steps_of_the_other_methods_are_listed(show_body, precede, method, options, note):
    show_body('return Step(state, delivered=[] if state["log"] else [packet.message])', method, options=options)
    name = method.split()[1].partition("(")[0]
    (number,) = {call.step for call in read_trace("run.json").listing.calls if call.method == name}
    assert note in notes_of(precede(f"trace show run.json --step {number}"), 11)[0][0]


@pytest.mark.slow
def test_a_step_before_the_last_200_needs_the_model(show_body, precede):
    methods = "def internal(self, s):\n    if type(s) is int and s < 205:\n        return Step(s + 1)"
    named = show_body("return Step(1)", methods)  # the explanation names step 2, so the trace has its lines
    assert named[-1] == "-> returns a step with the state 1"
    error = precede("trace show run.json --step 3")
    assert error[1].endswith("this trace does not have the lines of step 3: give --model path/to/file.py:Class")
    assert precede("trace show run.json --step 3 --model m.py")[-1].startswith("-> returns a step with the state")


def test_an_older_trace_needs_its_unchanged_model(precede):
    for name in ("../inputs/buffered.py", "../inputs/clocks.py", "buffered-trace.json"):
        shutil.copy(RELEASED / name, ".")
    command = "trace show buffered-trace.json --step 1"
    assert precede(command)[0] == 2
    assert precede(f"{command} --model buffered.py")[1].startswith("send, buffered.py:")
    Path("other.py").write_text(f"{MODEL}        return None\n")
    assert "the model no longer repeats this trace" in precede(f"{command} --model other.py")[1]


@pytest.mark.parametrize(
    ("file", "options", "error"),
    [
        ("thrifty-trace.json", "--step 99", "--step 99: the steps of this trace are 0 (start) to "),
        ("thrifty-trace.json", "--step -1", "--step -1: the steps of this trace are 0 (start) to "),
        ("thrifty-trace.json", "--model thrifty.py", "--model needs --step"),
        ("program-trace.json", "--step 1", "this trace is of a program"),
        ("replica-trace.json", "--step 1", "this trace is of replicas"),
    ],
)
def test_a_step_without_lines_gets_one_line(precede, file, options, error):
    code, text = precede(f"trace show {shutil.copy(RELEASED / file, '.')} {options}")
    assert code == 2 and error in text and "\n" not in text


def test_a_log_has_no_lines(precede):
    write_trace(replace(read_trace(RELEASED / "null-trace.json"), source="precede audit"), "log.json")
    assert precede("trace show log.json --step 1")[1].endswith("this trace is of a log")


def test_a_damaged_listing_is_refused_or_shown_as_text(show_body, precede):
    show_body("n = 1\nreturn Step(state)")
    document = json.loads(Path("run.json").read_text())

    def show_with(**fields):
        for moment in document["listing"]["calls"][-1]["moments"]:
            moment.update(fields)
        Path("run.json").write_text(json.dumps(document))
        return precede("trace show run.json --step 2")

    escape = "[bold]\x1b[2J"
    document["listing"]["files"][0]["text"] = f'"""({escape}\n' * 20
    text = "\n".join(show_with(function=escape, notes=[escape], variables={escape: escape}))
    assert "\x1b" not in text and "-> [bold]\ufffd[2J" in text
    assert show_with(file="missing.py", line=10**9, depth=5000)[0] == "Step 2: receive 1.1 at 2"
    assert "moments[0].kind: must be one of call, line, return, cut" in show_with(kind="jump")[1]


def test_the_failing_call_is_listed_up_to_its_exception(show, precede):
    lines = show("leader.py", 14)
    assert lines[0].endswith(", in which the model fails")
    assert notes_of(lines, 37) == [["raises IndexError: pop from an empty deque"]]
    shutil.copy(RELEASED / "../inputs/leader.py", "old.py")
    failing = len(read_trace(RELEASED / "failure-trace.json").steps) + 1
    assert precede(f"trace show {RELEASED / 'failure-trace.json'} --step {failing} --model old.py")[-1].startswith(
        "-> raises"
    )


@pytest.mark.slow
def test_a_call_that_never_returns_is_listed_until_it_is_stopped(show_body):
    lines = show_body("while packet.control:\n    pass", options="--answer-limit 1")
    assert "-- iteration 2 --" in lines and any(line.startswith("... at least ") for line in lines)
    assert "... the rest of the call is left out ..." in lines
