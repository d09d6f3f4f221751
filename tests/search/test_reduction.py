"""The default engine reduces large searches, says so, and answers as the full search does."""

import pytest

from precede import check
from precede.checker.core.result import PropertyResult
from precede.checker.search import reduction
from precede.checker.support.errors import ModelError

pytestmark = pytest.mark.every_change

HYBRID = {"model": "hybrid-buffering", "sends": 2, "lose": 1}
NOTICE = """
from dataclasses import dataclass
from precede.models import Model, Packet, Signal, Step

@dataclass(frozen=True)
class Notice(Model):
    '''A notice precedes each packet. Only a channel that reorders can bring it after the delivery.'''
    direct = False
    claims = ("CausalOrder", "Delivery")

    def start(self, me, processes):
        return me, False

    def send(self, state, message):
        (to,) = message.dests
        return Step(state, (Signal(state[0], to, "notice"), Packet(state[0], to, message, None)))

    def receive(self, state, packet):
        return Step((state[0], True), (), (packet.message,))

    def signal(self, state, signal):
        if state[1]:
            LATE  # n1
        return Step(state)
"""
ECHO = """
from precede.models import Model, Packet, Signal, Step

class Echo(Model):
    '''The receiver echoes two signals, of which one makes a detour. The sender notes the order of the echoes.'''
    direct = False
    load = "unicast"

    def start(self, me, processes):
        return (me,)

    def send(self, state, message):
        me, (to,) = state[0], message.dests
        signals = Signal(me, to, ("direct", me)), Signal(me, 6 - me - to, ("detour", to, me))
        return Step(state, (*signals, Packet(me, to, message, None)))

    def receive(self, state, packet):
        return Step(state, (), (packet.message,))

    def signal(self, state, signal):
        name, *route = signal.control
        return Step(state, (Signal(state[0], route[0], (name, *route[1:])),)) if route else Step((*state, name))
"""


@pytest.fixture(autouse=True)
def short_first_search(monkeypatch):
    monkeypatch.setattr(reduction, "FULL_SEARCH_STATES", 2)


def summarize(result):
    verdicts = [(p.name, p.verdict, p.trace_length) for p in result.properties]
    labels = [
        (count.label, bool(count.fired), bool(count.changed), bool(count.waited)) for count in result.labels or ()
    ]
    return verdicts, labels, result.local_states, result.packets, result.judged, result.sending, result.shortest


def test_only_the_counts_of_global_states_differ_from_the_full_search():
    reduced, full = check(**HYBRID), check(**HYBRID, engine="states")
    assert summarize(reduced.result) == summarize(full.result)
    assert (reduced.result.distinct_states, full.result.distinct_states) == (1609, 27499)
    assert reduced.as_json()["reduced"] and not full.as_json()["reduced"]
    assert "partial-order reduction" in str(reduced) and "partial-order reduction" not in str(full)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        HYBRID | {"channel": "fifo"},
        HYBRID | {"channel": "fifo-delivery", "duplicate": 1, "processes": 2},
        HYBRID | {"crash": 1, "processes": 2},
        HYBRID | {"lose": 0, "crash": 1, "restart": 1, "processes": 2},
        HYBRID | {"lose": 0, "duplicate": 2, "reading": "HB-2b"},
        {"model": "birman-joseph-stable", "sends": 1, "lose": 2},
        {"model": "cykas", "sends": 2, "duplicate": 1},
        {"model": "mattern-fuenfrocken", "sends": 2, "lose": 1},
    ],
)
def test_built_in_models_keep_their_verdicts_with_any_number_of_workers(options):
    one, many = (check(**options, workers=workers).result for workers in (1, 3))
    full = check(**options, engine="states").result
    assert one.reduced and (one.properties, one.distinct_states) == (many.properties, many.distinct_states)
    assert summarize(one)[0] == summarize(full)[0]
    assert not full.complete or summarize(one) == summarize(full)


@pytest.mark.parametrize("options", [{"property": "SendProgress"}, {"max_states": 10**6}, {"channel": "rendezvous"}])
def test_what_the_reduction_does_not_preserve_is_searched_in_full(options):
    assert not check("hybrid-buffering", sends=1, lose=1, **options).result.reduced


def test_a_counterexample_is_called_shortest_only_if_a_full_search_has_found_it(monkeypatch):
    options = HYBRID | {"set": "retransmission=0", "property": "Delivery"}
    result = check(**options).result
    assert result.reduced and result.shortest and result.properties[0].trace_length == 2
    monkeypatch.setattr(reduction, "SHORTENING_STATES", 2)
    checked = check(**options)
    assert checked.result.verdict == "violated" and not checked.result.shortest and checked.trace is not None


def test_a_call_that_no_run_makes_is_neither_an_error_nor_coverage(tmp_path):
    for name, statement in (("fails", "1 / 0"), ("idles", "pass")):
        (file := tmp_path / f"{name}.py").write_text(NOTICE.replace("LATE", statement))
        result = check(f"{file}:Notice", processes=2, sends=1, channel="fifo-delivery").result
        assert result.reduced and result.verdict == "holds" and result.labels[0].fired == 0
    assert check(f"{file}:Notice", processes=2, sends=1).result.labels[0].fired
    with pytest.raises(ModelError, match="ZeroDivisionError"):
        check(f"{tmp_path}/fails.py:Notice", processes=2, sends=1)


def test_a_needless_delay_ends_its_counterexample(monkeypatch, tmp_path):
    monkeypatch.setattr(reduction, "SHORTENING_STATES", 1)
    text = NOTICE.replace("LATE", "pass").replace("Step((state[0], True), (), (packet.message,))", "None")
    (file := tmp_path / "waits.py").write_text(text)
    monkeypatch.setattr(reduction, "FULL_SEARCH_STATES", 1)
    result = check(f"{file}:Notice", processes=2, sends=1, lose=1, property="NoNeedlessDelay").result
    assert result.reduced and not result.shortest and result.properties[0].trace_length == 1


@pytest.mark.parametrize("channel", ["fifo", "fifo-delivery"])
def test_idle_replies_join_a_queue_in_every_order(tmp_path, channel):
    (file := tmp_path / "echo.py").write_text(ECHO)
    options = {"processes": 3, "sends": 1, "lose": 1, "channel": channel, "property": "Integrity"}
    reduced, full = (check(f"{file}:Echo", engine=each, **options).result for each in ("auto", "states"))
    assert reduced.reduced and summarize(reduced) == summarize(full)


def test_the_note_with_more_parts_of_minimality_wins_whatever_its_words():
    two = PropertyResult("Minimality", "violated", note="two", violated_parts=("missing", "redundant"))
    one = PropertyResult("Minimality", "violated", note="(1 steps) (2 steps) (3 steps)", violated_parts=("missing",))
    assert reduction._take_shorter(two, one).note == reduction._take_shorter(one, two).note == "two"
