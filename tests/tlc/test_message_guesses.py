"""What the diagram of a TLA+ run claims from the states alone, and what it says instead of a doubtful arrow."""

import json
import random
from dataclasses import replace
from pathlib import Path

import pytest

from precede import read_tla_trace
from precede.checker.cli import run
from precede.checker.output.interchange import export
from precede.checker.tlc.common.config_file import ConfigFile
from precede.checker.tlc.common.values import parse_value
from precede.checker.tlc.specs.missing_constants import explain_missing_constants
from precede.checker.tlc.specs.workspace import Workspace
from precede.checker.tlc.traces.changes import list_changes
from precede.checker.tlc.traces.messages import explain_no_diagram, find_messages
from precede.checker.tlc.traces.tla_trace import Member, StepDetails
from precede.checker.tlc.traces.trace_text import trace_lines
from tests.common.support.sampling import choose_seeds
from tests.common.support.tla_traces import describe_steps, make_trace

CASES = Path(__file__).parents[1] / "cases" / "tla"
HI, PUT, GET = (f"[from |-> a, to |-> b, typ |-> {kind}]" for kind in ("hi", "put", "get"))


def counts(a: int, b: int) -> str:
    return f"n = (a :> {a} @@ b :> {b})"


def three(a: int, b: int, c: int) -> str:
    return f"n = (a :> {a} @@ b :> {b} @@ c :> {c})"


def queues(b: str = "", c: str = "", name: str = "inbox") -> str:
    return f"{name} = (a :> <<>> @@ b :> <<{b}>> @@ c :> <<{c}>>)"


RELAYED = [f"net = {{}}; {three(0, 0, 0)}", f"net = {{{HI}}}; {three(1, 0, 0)}", f"net = {{}}; {three(1, 1, 0)}"]
HI_TO_C, HI_TO_BOTH = "[from |-> a, to |-> c, typ |-> hi]", "[from |-> a, dests |-> {b, c}, typ |-> hi]"
PACKET = "[dst |-> b, msg |-> [src |-> a, val |-> 7]]"
RUNS = {
    "a packet whose message names the sender": (
        [f"net = {{}}; {counts(0, 0)}", f"net = {{{PACKET}}}; {counts(1, 0)}", f"net = {{}}; {counts(1, 1)}"],
        "Send Recv", ["a sends 7 to b", "b receives 7"]),
    "a message that is forwarded in a later step": (
        [*RELAYED, f"net = {{{HI_TO_C}}}; {three(1, 2, 0)}"], "Send Recv Relay",
        ["a sends hi to b", "b receives hi", "b sends hi to c"]),
    "a forwarder that only the argument names": (
        [*RELAYED, f"net = {{{HI_TO_C}}}"], "Send Recv Gossip(b)",
        ["a sends hi to b", "b receives hi", "b sends hi to c"]),
    "a forwarder among the arguments of a label": (
        [*RELAYED, f"net = {{{HI_TO_C}}}"], "Send(a,b) Recv(b) Gossip(b,c)",
        ["a sends hi to b", "b receives hi", "b sends hi to c"]),
    "a forwarder inside an argument": (
        [*RELAYED, f"net = {{{HI_TO_C}}}"], "Send(a,b) Recv(b) Gossip(<<b,c>>)",
        ["a sends hi to b", "b receives hi", "b sends hi to c"]),
    "a forwarder beside the first sender": (
        [*RELAYED, f"net = {{{HI_TO_C}}}"], "Send(a,b) Recv(b) Relay(a,c,b)",
        ["a sends hi to b", "b receives hi", "b sends hi to c"]),
    "a second send of the first sender": (
        [*RELAYED, f"net = {{{HI_TO_C}}}"], "Send(a,b) Recv(b) Send(a,c)",
        ["a sends hi to b", "b receives hi", "a sends hi to c"]),
    "an argument that a message is about": (
        [*RELAYED, "net = {[from |-> a, to |-> c, typ |-> down, who |-> b]}"], "Send Recv Announce(b)",
        ["a sends hi to b", "b receives hi", "a sends down(b) to c"]),
    "a route of two hops": (
        [f"{queues(name='chan')}; {three(0, 0, 0)}", f"{queues(b=HI_TO_C, name='chan')}; {three(1, 0, 0)}",
         f"{queues(c=HI_TO_C, name='chan')}; {three(1, 1, 0)}"], "Send Forward",
        ["a sends hi(c) to b", "b receives hi(c); b sends hi(c) to c"]),
    "a multicast that is in each receiver's inbox": (
        [f"{queues()}; {three(0, 0, 0)}", f"{queues(HI_TO_BOTH, HI_TO_BOTH)}; {three(1, 0, 0)}",
         f"{queues(c=HI_TO_BOTH)}; {three(1, 1, 0)}"], "Send Recv",
        ["a sends hi({b, c}) to b, c", "b receives hi({b, c})"]),
    "a set of the payloads that were used": (
        [f"net = {{}}; used_msgs = {{}}; {counts(0, 0)}", f"net = {{{HI}}}; used_msgs = {{hi}}; {counts(1, 0)}"],
        "Send", ["a sends hi to b"]),
    "an unnamed removal": (
        ["net = {}; h = 0", f"net = {{{HI}}}", "net = {}; h = 1"], "Next Next", ["a sends hi to b", "hi to b is gone"]),
    "an unnamed removal that changes the receiver": (
        [f"net = {{{HI}}}; {counts(0, 0)}", f"net = {{}}; {counts(0, 1)}"], "Next", ["b receives hi (inferred)"]),
    "a removal that changes only a history": (
        [f"net = {{{HI}}}; {counts(0, 0)}; h = 0", "net = {}; h = 1"], "Glitch", ["hi to b is gone"]),
    "an unnamed second copy": (
        ["net = <<>>", f"net = ({HI} :> 1)", f"net = ({HI} :> 2)"], "Next Next",
        ["a sends hi to b", "hi to b is duplicated or sent again"]),
    "a duplication that is counted": (
        [f"net = ({HI} :> 1); k = 0", f"net = ({HI} :> 2); k = 1"], "Duplicate", ["hi to b is duplicated"]),
    "a bag of numbers, printed like a sequence": (
        [f"inbox = (a :> <<>> @@ b :> <<>>); {counts(0, 0)}", f"inbox = (a :> <<>> @@ b :> <<1>>); {counts(1, 0)}",
         f"inbox = (a :> <<>> @@ b :> <<2>>); {counts(2, 0)}", f"inbox = (a :> <<>> @@ b :> <<1>>); {counts(2, 1)}"],
        "Send Send Take", ["a sends 1 to b", "a sends 1 to b", "b receives 1"]),
    "a message without addresses": (
        [f"msgs = {{}}; {counts(0, 0)}", f'msgs = {{<<"hi", 3>>}}; {counts(1, 0)}', f"msgs = {{}}; {counts(1, 1)}"],
        "Say Take", ["a sends hi(3) to b", "b receives hi(3)"]),
    "a set for each round": (
        [f"msgs = <<{{}}, {{}}>>; {counts(0, 0)}", f"msgs = <<{{[src |-> a, typ |-> hi]}}, {{}}>>; {counts(1, 0)}",
         counts(1, 1)], "Say OnVote", ["a sends hi to b", "b receives hi (inferred)"]),
    "a forwarded message": (
        [f"net = {{{HI}}}; {counts(0, 0)}", f"net = {{[from |-> a, to |-> c, typ |-> hi]}}; {counts(0, 1)}"],
        "Forward", ["b receives hi; b sends hi to c"]),
    "a record of receipts": (
        [f"pool = {{}}; done = {{}}; {counts(0, 0)}", f"pool = {{[m |-> {HI}]}}; {counts(1, 0)}",
         f"done = {{[m |-> {HI}, at |-> 2]}}; {counts(1, 1)}"], "Send Deliver",
        ["a sends hi to b", "b receives hi (inferred)"]),
}  # fmt: skip


@pytest.mark.parametrize("case", RUNS)
def test_the_events_are_those_that_the_states_and_names_support(case):
    states, actions, expected = RUNS[case]
    trace = make_trace(*states, actions=actions)
    assert describe_steps(trace) == expected
    assert trace_lines(trace) and export(trace, "svg")


def test_gone_and_inferred_are_explained_in_the_legend():
    states, actions, _ = RUNS["an unnamed removal"]
    (gone,) = export(make_trace(*states, actions=actions), "svg").values()
    assert "gone: received or dropped" in gone and "is lost" not in gone
    states, actions, _ = RUNS["a set for each round"]
    assert "inferred receipt" in export(make_trace(*states, actions=actions), "svg")[".svg"]


def test_a_message_that_is_read_and_later_received_has_one_certain_arrow():
    trace = make_trace(f"net = {{{HI}}}; {counts(0, 0)}", counts(0, 1), "net = {}", actions="UpdateTerm Handle")
    details = {1: StepDetails(needed=(Member("net", (), parse_value(HI)),))}
    assert describe_steps(replace(trace, details=details)) == ["b reads hi, which stays (inferred)", "b receives hi"]


def test_of_equal_messages_in_a_queue_the_one_at_the_removed_position_is_lost():
    contents = [("", 0, 0), ("ack", 1, 0), ("ack, x", 2, 0), ("ack, x, ack", 2, 1), ("ack, x", 2, 1), ("x", 2, 1)]
    states = [f"{queues(c=queue)}; {three(a, b, 0)}" for queue, a, b in contents]
    copies = find_messages(make_trace(*states, actions="Send Send Send Lose Recv")).copies
    assert [(one.sender, one.ended, one.lost) for one in copies if one.label == "ack"] == [
        ("a", 5, False),
        ("b", 4, True),
    ]


def test_a_process_that_a_message_is_about_is_not_taken_for_its_reader():
    vote = "[typ |-> vote, about |-> b]"
    states = f"msgs = {{}}; {counts(0, 0)}", f"msgs = {{{vote}}}; {counts(1, 0)}", f"msgs = {{{vote}, [typ |-> go]}}"
    details = {2: StepDetails(needed=(Member("msgs", (), parse_value(vote)),))}
    trace = replace(make_trace(*states, actions="Vote Decide"), details=details)
    assert describe_steps(trace)[1] == "(others) receives vote(b) (inferred); (others) sends go"


@pytest.mark.parametrize(("parameter", "is_drawn"), [("client", True), ("datum", False)])
def test_an_argument_that_is_data_gets_no_line(parameter, is_drawn):
    trace = make_trace("msgs = <<>>; got = 0", "msgs = <<x>>", "msgs = <<>>; got = 1", actions="Put Recv")
    trace = replace(trace, details={1: StepDetails(arguments=((parameter, parse_value("x")),))})
    assert (find_messages(trace) is not None) == is_drawn


def test_a_step_that_may_be_a_receipt_or_a_loss_is_neither():
    trace = make_trace(f"net = {{{HI}}}", "net = {}", actions="Next")
    details = {1: StepDetails(actions=(("Next", "Receive", "DropStale"), ("Next", "DropMessage")))}
    assert describe_steps(replace(trace, details=details)) == ["hi to b is gone"]
    assert describe_steps(replace(trace, details={1: StepDetails(details[1].actions[:1])})) == ["b receives hi"]


@pytest.mark.parametrize(("needed", "overtakes"), [(None, False), ([PUT], False), ([], True)])
def test_a_message_that_may_have_been_read_is_not_overtaken(needed, overtakes):
    states = (
        f"net = {{}}; {counts(0, 0)}",
        f"net = {{{PUT}}}",
        f"net = {{{PUT}, {GET}}}",
        counts(0, 1),
        f"net = {{{PUT}}}",
    )
    members = needed and tuple(Member("net", (), parse_value(text)) for text in needed)
    trace = replace(make_trace(*states, actions="Put Get Work Handle"), details={3: StepDetails(needed=members)})
    assert (find_messages(trace).overtaking is not None) == overtakes


@pytest.mark.parametrize(
    ("states", "words"),
    [
        (["x = 0", "x = 1"], "no set, bag or sequence gains or loses a member"),
        (["x = 0; msgs = {}", "x = 1"], "msgs does not change in this run"),
        (["s = {}", "s = {1}"], "nothing suggests messages in s; --messages VARIABLE"),
        (["w = {}", "w = {[x |-> a, y |-> b]}"], "--messages w --sender FIELD --receiver FIELD (its fields: x, y)"),
        (
            [
                f"msg = (a :> <<>> @@ b :> <<>>); {counts(0, 0)}",
                f"msg = (a :> <<>> @@ b :> [v |-> 1, w |-> 2]); {counts(1, 0)}",
            ],
            "msg is no set, bag or sequence",
        ),
        (["net = {}", "net = {[from |-> a, to |-> a]}"], "goes from a process to itself"),
        (["net = {}", "net = {[from |-> a]}"], "name no receiver, and the states do not show who reads them"),
        (["net = {}", "net = {[from |-> 0, to |-> 1..99]}"], "over 60 processes"),
    ],
)
def test_a_run_without_a_diagram_says_why(states, words):
    trace = make_trace(*states)
    assert words in explain_no_diagram(trace)
    assert words in " ".join(" ".join(map(str, trace_lines(trace))).split())


@pytest.mark.parametrize("shape", ["<<{}>>", "{{{}}}", "[f |-> <<{}>>]", "{{[f |-> {}]}}"])
def test_a_change_from_one_to_true_is_seen_at_any_depth(shape):
    assert list_changes(*make_trace(f"v = {shape.format(1)}", f"v = {shape.format('TRUE')}").states)


def test_a_trace_of_quint_keeps_its_status_and_its_variants(tmp_path):
    """chat.itf.json: quint run chat.qnt --invariant inOrder --seed 1 --max-samples 100 --mbt --out-itf FILE"""
    assert run(["trace", "import", str(CASES / "chat.itf.json"), "-o", str(tmp_path / "t.json")]) == 0
    trace = read_tla_trace(tmp_path / "t.json")
    assert (trace.failure.title, list(trace.states[-1])) == ("an invariant", ["net", "said", "seen"])
    assert str(find_messages(trace).overtaking) == "Answer(42) overtakes Question at carol"


def test_proposed_constants_follow_their_use(tmp_path):
    body = "CONSTANTS Procs, Max, Lossy, F(_), Given, Nil\n----\nA == \\E p \\in Procs : x < Max /\\ ~Lossy /\\ x = Nil"
    (tmp_path / "M.tla").write_text(f"---- MODULE M ----\n{body}\n====")
    workspace = Workspace(tmp_path / "M.tla", [], tmp_path)
    message = explain_missing_constants(Path("M.cfg"), ConfigFile("CONSTANT Given = 1"), workspace)
    assert message.endswith("CONSTANTS Procs = {p1, p2} Max = 2 Lossy = TRUE F <- MCF Nil = Nil")


@pytest.mark.parametrize("field", ["actions", "arguments", "needed"])
@pytest.mark.parametrize("value", [7, "<<1>>", "<<<<1, 2, 3>>>>", "{}", [1]])
def test_damaged_details_are_refused(field, value, tmp_path):
    document = replace(make_trace("x = 0", "x = 1"), details={1: StepDetails()}).as_json()
    document["steps"][0]["details"][field] = value
    (tmp_path / "t.json").write_text(json.dumps(document))
    assert run(["trace", "show", str(tmp_path / "t.json")]) == 153


@pytest.mark.fuzz
@pytest.mark.parametrize("seed", choose_seeds(3))
def test_any_run_has_a_consistent_diagram_or_a_reason(seed):
    generator = random.Random(seed)
    members = [
        HI,
        PUT,
        "[from |-> b, to |-> {a, c}]",
        "[typ |-> x, by |-> {a}]",
        "[typ |-> x, by |-> {}]",
        "1",
        "<<a, 2>>",
    ]

    def container(kind: str) -> str:
        chosen = generator.sample(members, generator.randrange(3))
        if kind == "bag":
            return f"({' @@ '.join(f'{one} :> {generator.randrange(3)}' for one in chosen)})" if chosen else "<<>>"
        return ("{{{}}}" if kind == "set" else "<<{}>>").format(", ".join(chosen))

    for _ in range(150):
        kind, other = generator.choices(["set", "bag", "queue"], k=2)
        parts = [
            lambda kind=kind: f"net = {container(kind)}",
            lambda kind=other: f"inbox = (a :> {container(kind)} @@ b :> {container(kind)})",
            lambda: counts(generator.randrange(2), generator.randrange(2)),
        ]
        states = ["; ".join(part() for part in parts)]
        states += ["; ".join(part() for part in generator.sample(parts, 2)) for _ in range(5)]
        names = generator.choices(["Next", "Drop", "Recv(a)", "Dup", "Act(b)", "TMAct", "Timeout"], k=5)
        trace = make_trace(*states, actions=" ".join(names))
        messages = find_messages(trace)
        assert trace_lines(trace)
        if messages:
            assert all(copy.ended is None or copy.sent < copy.ended for copy in messages.copies)
            assert all(export(trace, format) for format in ("svg", "dot", "mermaid", "shiviz"))
