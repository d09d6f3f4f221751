"""A diagram has an arrow only where the run shows a transfer: logs have none, and a relay has its own line."""

from dataclasses import replace

import pytest

from precede import read_tla_trace, tlc
from precede.checker.tlc.traces.messages import explain_no_diagram, find_messages
from precede.checker.tlc.traces.tla_trace import MessageHints, StepDetails
from tests.common.support.tla_cases import CASES, find_counterexample
from tests.common.support.tla_runs import needs_java
from tests.common.support.tla_traces import describe_steps, make_trace

HI, TO_ALL = "[from |-> a, to |-> b, typ |-> hi]", "[from |-> a, typ |-> hi]"


def list_arrows(trace):
    messages = find_messages(trace)
    return [(one.sender, one.sent, one.receiver, one.ended) for one in messages.copies] if messages else []


def table(name, a, b):
    return f"{name} = (a :> {a} @@ b :> {b})"


def queues(name, a="", b=""):
    return table(name, f"<<{a}>>", f"<<{b}>>")


@needs_java
@pytest.mark.external
class TestWithTlc:
    @pytest.mark.parametrize(
        ("module", "channels", "arrows"),
        [
            ("Hub", "up,down", [("ann", 1, "(HubRelay)", 2), ("(HubRelay)", 2, "bob", 3)]),
            ("Ping", "toServer,toClient", [("Client", 1, "Server", 2), ("Server", 2, "Client", 3)]),
            ("Bit", "east,west", [("(Offer)", 1, "(Accept)", 2), ("(Accept)", 3, "(Offer)", 4)]),
        ],
    )
    def test_parties_that_no_message_names_get_lines(self, module, channels, arrows, tmp_path):
        find_counterexample(f"explained/{module}").write(tmp_path / "t.json")
        trace = read_tla_trace(tmp_path / "t.json")
        assert list_arrows(trace) == list_arrows(trace.with_hints(MessageHints(channels))) == arrows
        assert not any(copy.lost for copy in find_messages(trace).copies)

    @pytest.mark.parametrize("module", ["explained/Diary", "explained/Audit", "Numbered"])
    def test_what_no_other_process_reads_has_no_arrows(self, module):
        trace = find_counterexample(module)
        assert list_arrows(trace) == [] and "it may be a log" in explain_no_diagram(trace)

    def test_a_batch_from_a_queue_is_received_only_as_far_as_the_step_needs_it(self):
        steps = describe_steps(find_counterexample("explained/Batch"))
        assert steps[1] == "news to b is gone; b receives ask; b sends yes to a"

    def test_a_crash_does_not_receive_the_only_message_of_a_queue(self, tmp_path):
        result = tlc(CASES / "explained/Outage.tla", invariant="Inv", deadlock=False, workers=1)
        result.trace.write(tmp_path / "t.json")
        assert describe_steps(read_tla_trace(tmp_path / "t.json"))[1::2] == ["b receives ask", "ask to b is gone"]

    def test_a_tuple_of_two_processes_needs_its_direction(self):
        trace = find_counterexample("explained/Tup")
        assert list_arrows(trace) == [] and "--sender FIELD --receiver FIELD" in explain_no_diagram(trace)
        directed = trace.with_hints(MessageHints(sender="2", receiver="1"))
        assert describe_steps(directed) == ["ann sends hi to bob", "bob receives hi"]


RUNS = {
    "a list of tasks that its owner works off": (
        [f"{queues('todo')}; {table('n', 0, 0)}", f"{queues('todo', HI)}; {table('n', 1, 0)}",
         f"{queues('todo')}; {table('n', 2, 0)}"], "Plan Work", []),
    "a history that is cut short": (
        [f"past = <<>>; {table('n', 0, 0)}", f"past = <<{HI}>>; {table('n', 1, 1)}", "past = <<>>"], "Pay Trim", []),
    "a pool of resources": (
        ["free = {x}; used = {}", "free = {}; used = {x}", "free = {x}; used = {}"], "ClientGet ServerFree", []),
    "two queues of one party": (
        ["one = <<>>; two = <<>>; n = 0", "one = <<x>>; n = 1", "one = <<>>; two = <<y>>; n = 2", "two = <<>>; n = 3"],
        "Fill Move Empty", []),
    "an outbox before the network": (
        [f"{queues('outbox')}; net = {{}}; {table('n', 0, 0)}", f"{queues('outbox', HI)}; {table('n', 1, 0)}",
         f"{queues('outbox')}; net = {{{HI}}}", f"net = {{}}; {table('n', 1, 1)}"], "Write Flush(a) Receive",
        [("a", 2, "b", 3)]),
    "a buffer behind the network": (
        [f"{queues('buffer')}; net = {{}}; {table('n', 0, 0)}", f"net = {{{HI}}}; {table('n', 1, 0)}",
         f"{queues('buffer', b=HI)}; net = {{}}", f"{queues('buffer')}; {table('n', 1, 1)}"], "Send Arrive(b) Deliver",
        [("a", 1, "b", 2)]),
    "a buffer that a receipt without arguments fills": (
        [f"{queues('held')}; net = {{}}", f"net = {{{HI}}}", f"{queues('held', b=HI)}; net = {{}}", queues("held")],
        "Send Receive Apply", [("a", 1, "b", 2)]),
    "a hub from which nothing has arrived yet": (
        ["up = <<>>; down = <<>>", f"up = <<{HI}>>", f"up = <<>>; down = <<{HI}>>"], "Say HubReceive", []),
    "a hub that broadcasts": (
        [f"up = <<>>; {queues('down')}; {table('n', 0, 0)}", f"up = <<{TO_ALL}>>; {table('n', 1, 0)}",
         f"up = <<>>; {queues('down', TO_ALL, TO_ALL)}", f"{queues('down', TO_ALL)}; {table('n', 1, 1)}"],
        "Say Order Receive", [("a", 1, "(Order)", 2), ("(Order)", 2, "a", None), ("(Order)", 2, "b", 3)]),
    "a hub with queues for each client": (
        [f"{queues('up')}; {queues('down')}; {table('n', 0, 0)}", f"{queues('up', HI)}; {table('n', 1, 0)}",
         f"{queues('up')}; {queues('down', b=HI)}", f"{queues('down')}; {table('n', 1, 1)}"],
        "Say Switch(a) Receive", [("a", 1, "(Switch)", 2), ("(Switch)", 2, "b", 3)]),
    "a message in the name of a process that does not take the step": (
        ["net = {}; n = (a :> 0 @@ b :> 0 @@ c :> 0)", f"net = {{{HI}}}; n = (a :> 1 @@ b :> 0 @@ c :> 0)",
         f"net = {{{HI}, [from |-> a, to |-> c]}}; n = (a :> 1 @@ b :> 1 @@ c :> 0)"], "Send Forge",
        [("a", 1, "b", None)]),
    "a coordinator whose action has a process as its argument": (
        [f"net = {{}}; out = {{}}; {table('n', 0, 0)}", "net = {[typ |-> evicted]}; out = {a}",
         f"net = {{}}; {table('n', 0, 1)}"], "Evict(a) Receive(b)", [("(others)", 1, "b", 2)]),
    "a sender that changes only a bound on the run": (
        [f"net = {{}}; left = 1; {table('n', 0, 0)}", "net = {[typ |-> hi]}; left = 0",
         f"net = {{}}; {table('n', 0, 1)}"], "Greet(a) Receive(b)", [("a", 1, "b", 2)]),
    "a message that its sender replaces": (
        [f"net = {{}}; {table('n', 0, 0)}", f"net = {{{HI}}}; {table('n', 1, 0)}",
         f"net = {{{HI.replace('hi', 'bye')}}}; {table('n', 2, 0)}", f"net = {{}}; {table('n', 2, 1)}"],
        "Post Post Receive", [("a", 1, "b", 2), ("a", 2, "b", 3)]),
    "a field that only looks like the receiver": (
        [f"net = {{}}; {table('n', 0, 0)}", f"net = {{[typ |-> suspect, target |-> c]}}; {table('n', 1, 0)}",
         f"net = {{}}; {table('n', 1, 1)}"], "Post Get", []),
    "a history of which each process keeps and uses its own": (
        [f"{queues('past')}; {table('n', 0, 0)}", f"{queues('past', HI)}; {table('n', 1, 0)}",
         f"{queues('past', HI, HI)}; {table('n', 1, 1)}", f"{queues('past', HI)}; {table('n', 1, 2)}"],
        "Note Learn Apply", []),
}  # fmt: skip


@pytest.mark.parametrize("case", RUNS)
def test_the_arrows_are_the_transfers_of_the_run(case):
    states, actions, arrows = RUNS[case]
    assert list_arrows(make_trace(*states, actions=actions)) == arrows


@pytest.mark.parametrize("content", [f"{{{HI}}}", f"<<{HI}, {HI}>>"], ids=["set", "queue"])
def test_a_step_that_empties_a_channel_unread_receives_nothing(content):
    empty = "net = {}" if content.startswith("{") else "net = <<>>"
    states = f"{empty}; {table('n', 0, 0)}", f"net = {content}", f"{empty}; {table('n', 0, 1)}"
    trace = replace(make_trace(*states, actions="Post PowerOff"), details={2: StepDetails(needed=())})
    assert set(describe_steps(trace)[1].split("; ")) == {"hi to b is gone"}


def test_a_history_is_not_suggested_in_place_of_a_channel_in_use():
    states = "net = {}; past = {}", f"net = {{[from |-> a, to |-> a]}}; past = {{{HI}}}", "net = {}"
    assert explain_no_diagram(make_trace(*states, actions="Send Receive")).startswith("each message in net goes")


def test_a_guessed_direction_is_said_to_be_one_until_the_user_gives_it():
    states = "chan = (<<a, b>> :> <<>>)", "chan = (<<a, b>> :> <<hi>>)", "chan = (<<a, b>> :> <<>>)"
    assert "in chan is a guess: --sender and --receiver" in find_messages(make_trace(*states)).notes[-1]
    corrected = make_trace(*states, sender="index2", receiver="index1")
    assert list_arrows(corrected) == [("b", 1, "a", 2)] and not find_messages(corrected).guess


def test_ends_that_take_no_step_of_their_own_are_said_to_be_a_guess():
    start = f"queue = <<>>; {table('balance', 1, 1)}", "queue = <<[from |-> a, to |-> b, amount |-> 1]>>"
    payment, receipt = (f"queue = <<>>; {table('balance', left, 2)}" for left in (0, 1))
    assert "in queue are processes" in find_messages(make_trace(*start, payment, actions="Submit Handle")).guess
    assert not find_messages(make_trace(*start, receipt, actions="Submit Handle")).guess
