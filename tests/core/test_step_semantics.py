"""Tests that every engine implements the documented semantics of restarts, self-addressed messages, rendezvous and
losses.

A restarted process numbers its messages from 1 again, so the checker tags each message with its sender's incarnation
(the number of restarts). With `self="at-send"`, a sender receives its own copy of a message within the send step. In a
rendezvous, a send and its receipts are one step. The engine "states" searches global states, and "histories" the local
histories of single processes. `STEPS` is a file of further test models.
"""

import pickle
import sys
from functools import lru_cache
from pathlib import Path

import pytest

from precede import check
from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import is_identical
from precede.checker.core.incarnations import tag_message
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.support.errors import ModelError
from precede.models import Message, Model, Packet, Signal, Step

STEPS = Path(__file__).parents[1] / "cases" / "check" / "steps.py"
RESTART = {"sends": 2, "crash": 1, "restart": 1}
ENGINES = pytest.mark.parametrize("engine", ["states", "histories"])


def counterexample_lengths(result):
    return {name: found.trace_length for name, found in result.properties.items() if found.verdict == "violated"}


class Plain(Model):
    """Has no control information, and delivers every packet on receipt."""

    direct = False

    def start(self, me, processes):
        return ()

    def send(self, state, m):
        return Step(state, tuple(Packet(m.sender, d, m, None) for d in sorted(m.dests, reverse=True)))

    def receive(self, state, p):
        return Step(state, (), (p.message,))


class Stack(Plain):
    """Buffers received messages, and delivers the newest one first, in an internal step."""

    channel = "fifo-delivery"

    def receive(self, state, p):
        return Step((p.message, *state))

    def internal(self, state):
        return Step(state[1:], (), state[:1], name="deliver") if state else None


class QueueOfNames(Stack):
    """Delivers the oldest buffered message first. It stores rebuilt messages, which lack the incarnation tag."""

    def receive(self, state, p):
        return Step((*state, Message(*p.message)))


def test_a_tag_is_hidden_from_equality_but_not_from_identity():
    plain = Message(1, 1, frozenset({2}))
    old, new = tag_message(plain, 0), tag_message(plain, 1)
    assert len({plain, old, new}) == 1 and repr(new) == repr(plain)
    assert not is_identical(old, new) and is_identical(pickle.loads(pickle.dumps(new)), new)


def test_a_stale_message_is_delivered_twice_and_the_new_one_never():
    result = check(f"{STEPS}:Stale", processes=2, property=["Integrity", "Delivery"], **RESTART)
    assert counterexample_lengths(result) == {"Integrity": 6, "Delivery": 6}
    assert [m for step in result.trace.steps for m, _ in step.delivered] in ([(1, 1)] * 2, [(2, 1)] * 2)
    assert replay(result.trace, f"{STEPS}:Stale").violation == "there"


@ENGINES
@pytest.mark.parametrize(
    ("model", "processes", "property", "steps"),
    [
        (f"{STEPS}:Stale", 2, "Integrity", 6),
        (f"{STEPS}:Queue", 3, "Integrity", None),
        (QueueOfNames, 3, "Integrity", None),
        ("lamport", 3, "Integrity", None),
    ],
    ids=["Stale", "Queue", "QueueOfNames", "lamport"],
)
def test_messages_with_one_number_stay_apart(model, processes, property, steps, engine):
    """Messages sent before and after a restart may have the same number. The checker must not confuse them."""
    result = check(model, processes=processes, property=property, engine=engine, **RESTART)
    assert result.holds if steps is None else counterexample_lengths(result) == {property: steps}


@pytest.mark.parametrize("maxsize", [None, 8])
def test_a_pure_cache_does_not_return_the_message_of_an_earlier_incarnation(maxsize):
    @lru_cache(maxsize)
    def packets(m):
        return tuple(Packet(m.sender, d, m, None) for d in m.dests)

    class Caching(Plain):
        def send(self, state, m):
            return Step(state, packets(m))

    assert check(Caching, processes=2, property="Integrity", **RESTART).holds


def in_order_of_sends(deliveries):
    return all(list(own) == sorted(own) for own in deliveries)


@pytest.mark.parametrize(
    ("model", "holds"),
    [(f"{STEPS}:Queue", True), (QueueOfNames, True), (Stack, False)],
    ids=["Queue", "QueueOfNames", "Stack"],
)
def test_a_queue_keeps_old_and_new_messages_in_order(model, holds):
    assert check(model, processes=2, property=in_order_of_sends, **RESTART).holds == holds


@ENGINES
def test_a_queue_violates_causal_order_when_its_own_crash_erases_a_message(engine):
    result = check(f"{STEPS}:Queue", processes=2, property="CausalOrder", engine=engine, **RESTART)
    assert counterexample_lengths(result) == {"CausalOrder": 7}
    assert [step.process for step in result.trace.steps if step.kind == "crash"] == [result.trace.violation.process]


def test_a_program_delivers_the_older_of_two_messages_with_one_name(tmp_path):
    node = tmp_path / "pairs.py"
    node.write_text("""import json, sys
for line in sys.stdin:
    got, answer = json.loads(line), {}
    if got["type"] == "init":
        queue = []
    elif got["type"] == "send":
        answer = {"packets": [{"to": to, "body": got["message"]} for to in got["to"]]}
    else:
        queue.append(got["body"])
        answer = {"delivered": queue if len(queue) == 2 else []}
    print(json.dumps(answer), flush=True)
""")
    options = {"dests": "multicast", "channel": "fifo", "property": ["Integrity", "CausalOrder"]}
    result = check(program=[sys.executable, node], **options, **RESTART)
    assert result.holds, result


@pytest.mark.slow
@pytest.mark.parametrize(
    "model", ["abcast", "bss-changed", "birman-joseph-stable", "ks@oldest", "ks@blocking", "rst@any"]
)
def test_models_with_buffers_get_a_verdict_under_restarts(model):
    assert check(model, max_states=30_000, **RESTART).verdict == "violated"


def test_a_restarted_sender_that_delivers_its_old_message_violates_integrity(tmp_path):
    class Echo(Plain):
        def send(self, state, m):
            return super().send((m,), m)

        def receive(self, state, p):
            echo = (Packet(p.to, p.sender, p.message, None),) if p.sender == p.message.sender else ()
            return Step(state, echo, () if p.message in state else (p.message,))

    result = check(Echo, processes=2, sends=1, crash=1, restart=1, property="Integrity", trace=tmp_path / "t.json")
    assert counterexample_lengths(result) == {"Integrity": 5} and "before its restart" in result
    assert len(read_trace(tmp_path / "t.json").steps) == 5
    assert "Integrity" in counterexample_lengths(check("psync-requests", **RESTART))


def test_any_other_delivery_outside_the_destinations_is_an_error():
    class Own(Plain):
        def send(self, state, m):
            return super().send(state, m)._replace(delivered=(m,))

    with pytest.raises(ModelError, match="not addressed to it"):
        check(Own, **RESTART)


@ENGINES
def test_at_send_keeps_the_deliveries_of_the_send(engine):
    result = check(f"{STEPS}:OwnTwice", self="at-send", sends=1, property="Integrity", engine=engine)
    assert counterexample_lengths(result) == {"Integrity": 1}


def test_at_send_an_own_copy_that_waits_stays_in_transit():
    result = check(f"{STEPS}:NeverOwn", self="at-send", sends=1)
    assert counterexample_lengths(result) == {"Delivery": 1}
    assert len(result.trace.steps[0].waiting) == 1 and not result.trace.steps[0].held
    options = {"reading": "J-8b", "self": "at-send", "processes": 2, "sends": 3, "property": "Delivery"}
    assert check("jang", **options).verdict == "violated"
    assert check("jang", engine="histories", **options).verdict == "incomplete"


@pytest.mark.every_change
@pytest.mark.parametrize("search", ["bfs", "dfs", "random", "directed"])
def test_a_rendezvous_takes_every_alternative_of_a_receipt(search):
    result = check(f"{STEPS}:TwoWays", channel="rendezvous", sends=2, property=f"{STEPS}:never_bad", search=search)
    assert result.verdict == "violated" and len(result.trace.steps) == 1


class Uneven(Plain):
    def send(self, state, m):
        return [Step(k, tuple(Packet(m.sender, d, m, k) for d in sorted(m.dests)[::-1])) for k in (0, 1, 2)]

    def receive(self, state, p):
        return [Step((p.to, k), (), (p.message,)) for k in range(p.control * p.to)]


def test_engine_and_run_number_the_combinations_of_a_rendezvous_alike():
    """In `Uneven`, send alternative k gives receiver d exactly k * d alternatives. A rendezvous picks one alternative
    for the sender and one for each receiver; the combination is numbered in mixed radix."""
    options = {"channel": "rendezvous", "dests": "broadcast", "sends": 1}
    bounds = Bounds(**options)
    combinations = (0 + 1 + 4) * (2 * 3 + 1 * 3 + 1 * 2)
    assert len(Run(ModelCalls(load_model(Uneven), bounds), bounds).enabled()) == combinations
    assert check(Uneven, **options).transitions == combinations
    target_states = (2, (2, 3), (3, 4))
    (step,) = check(Uneven, property=lambda states: states != target_states, **options).trace.steps
    assert step.alternative == 2 + 3 * (3 + 4 * 4) and [s.state for s in step.states] == [2, [2, 3], [3, 4]]


def test_too_many_combinations_are_an_error():
    with pytest.raises(ModelError, match="1024 alternatives in one rendezvous"):
        check(Uneven, channel="rendezvous", dests="broadcast", sends=1, processes=5)


def test_the_later_of_two_equal_packets_can_be_lost_on_a_fifo_channel():
    class Spelling(Plain):
        def send(self, state, m):
            return Step(state, tuple(Signal(m.sender, 3 - m.sender, letter) for letter in "aba"))

        def signal(self, state, signal):
            return None

    # for either sender: aba, and after one loss ba, aa or ab
    result = check(Spelling, processes=2, sends=1, lose=1, channel="fifo", property="Integrity", engine="states")
    assert result.distinct_states == 1 + 2 * 4


def test_the_model_is_not_called_for_a_crashed_process():
    assert check("ks@oldest", sends=2, crash=1, search="dfs", property="NoNeedlessDelay").verdict == "violated"


def test_a_model_may_call_its_own_state_crashed():
    class Pretending(Plain):
        def receive(self, state, p):
            return Step("crashed")

    assert counterexample_lengths(check(Pretending, sends=1, property="Delivery")) == {"Delivery": 2}


@pytest.mark.parametrize("how", [{"engine": "states"}, {"engine": "histories"}, {"fingerprints": True}])
def test_the_shortest_needless_delay_is_reported_within_a_search_level(how):
    result = check(f"{STEPS}:Both", sends=1, property="NoNeedlessDelay", **how)
    assert counterexample_lengths(result) == {"NoNeedlessDelay": 1} and result.shortest


def test_a_lasso_is_not_called_shortest():
    result = check(f"{STEPS}:Retries", sends=1, property="Delivery")
    assert result.trace.loop is not None and not result.shortest
