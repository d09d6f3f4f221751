"""Tests that the closure for models with a buffer, with symmetry, answers as the search of all global states does."""

import textwrap
from pathlib import Path
from random import Random

import pytest

from precede import check
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.search import dispatch
from precede.checker.search.histories import applicability
from precede.checker.search.histories.buffers import RECEIPTS_NOTE
from tests.common.support.sampling import choose_seeds

TEMPLATE = """
from precede.models import Model, Packet, Signal, Step

class Node:
    def __init__(self, n):
        self.clock, self.held, self.got = [0] * n, [], 0

def is_ready(s, p):
    return all(n <= s.clock[k] + (k == p.sender - 1) for k, n in enumerate(p.control))

def take(s, p, out):
    s.clock[p.sender - 1] += 1
    out.append(p.message)

def drain(s, out):
    while ready := [p for p in s.held if is_ready(s, p)]:
        s.held.remove(ready[0])
        take(s, ready[0], out)

class Mine(Model):
    direct, load = False, "broadcast"

    def start(self, me, n):
        return Node(n)

    def send(self, s, m):
        s.clock[m.sender - 1] += 1
        return Step(s, [Packet(m.sender, d, m, list(s.clock)) for d in m.dests{filter}])

    def receive(self, s, new):
        out, packets = [], []
{receive}
        return Step(s, packets, out)
"""
HOLD, DRAIN = "s.held.append(new)\n", "drain(s, out)"
IF_READY = "if is_ready(s, new):\n take(s, new, out)\n"
OR_HOLD = "\nelse: s.held.append(new)"
EACH_READY = "for p in list(s.held):\n if is_ready(s, p):\n  s.held.remove(p)\n  take(s, p, out)\n"


def indent(lines):
    return textwrap.indent(lines, " ")


BUGS = {
    "a single pass": HOLD + EACH_READY,
    "a single pass after the new packet": IF_READY + indent(EACH_READY) + OR_HOLD,
    "two passes": HOLD + "for _ in range(2):\n" + indent(EACH_READY),
    "an early break": IF_READY + indent(EACH_READY + "  break") + OR_HOLD,
    "a break at a waiting packet": IF_READY
    + " for _ in range(4):\n" + indent(indent(EACH_READY + " else: break")) + OR_HOLD,
    "removal while iterating": IF_READY + indent(EACH_READY.replace("list(s.held)", "s.held")) + OR_HOLD,
    "an index that skips": IF_READY
    + " i = 0\n while i < len(s.held):\n  if is_ready(s, s.held[i]): take(s, s.held.pop(i), out)\n  i += 1" + OR_HOLD,
    "room for one": IF_READY + " drain(s, out)\nelif len(s.held) < 1: s.held.append(new)",
    "room for two": IF_READY + " drain(s, out)\nelif len(s.held) < 2: s.held.append(new)",
    "the oldest is evicted": HOLD + DRAIN + "\nif len(s.held) > 2: del s.held[0]",
    "a full buffer is forced": HOLD + DRAIN + "\nif len(s.held) > 2: take(s, s.held.pop(0), out)",
    "only the head": IF_READY + " while s.held and is_ready(s, s.held[0]): take(s, s.held.pop(0), out)" + OR_HOLD,
    "only the last": HOLD + "while s.held and is_ready(s, s.held[-1]): take(s, s.held.pop(), out)",
    "only the same sender": IF_READY
    + " while ready := [p for p in s.held if p.sender == new.sender and is_ready(s, p)]:\n"
    + "  s.held.remove(ready[0])\n  take(s, ready[0], out)" + OR_HOLD,
    "one for each sender": "if not is_ready(s, new): s.held = [p for p in s.held if p.sender != new.sender]\n"
    + HOLD + DRAIN,
    "never retried": IF_READY + OR_HOLD,
    "retried before the new packet": DRAIN + "\n" + IF_READY + OR_HOLD,
    "flushed without a test": IF_READY + " while s.held: take(s, s.held.pop(0), out)" + OR_HOLD,
    "the test of the new packet is reused": IF_READY
    + " for p in list(s.held):\n  if p.control[p.sender - 1] == s.clock[p.sender - 1] + 1:\n"
    + "   s.held.remove(p)\n   take(s, p, out)\n drain(s, out)" + OR_HOLD,
    "the wrong one is removed": IF_READY
    + " while ready := [p for p in s.held if is_ready(s, p)]: take(s, s.held.pop(0), out)" + OR_HOLD,
    "cleared after a delivery": IF_READY + " drain(s, out)\n s.held = []" + OR_HOLD,
    "delivered in reverse": HOLD + "found = []\ndrain(s, found)\nwhile found: out.append(found.pop())",
    "the clock misses held messages": IF_READY
    + " while ready := [p for p in s.held if is_ready(s, p)]:\n  s.held.remove(ready[0])\n"
    + "  out.append(ready[0].message)"
    + OR_HOLD,
    "at most two at a time": HOLD
    + "while ready := [p for p in s.held if is_ready(s, p) and len(out) < 2]:\n"
    + " s.held.remove(ready[0])\n take(s, ready[0], out)",
}  # fmt: skip
"""Loops that are right as long as no packet is early."""
LOCAL = ("CausalOrder", "NoNeedlessDelay")


@pytest.fixture(autouse=True)
def all_long(monkeypatch):
    """Let small searches count as long, so that they go to the histories engine at once."""
    monkeypatch.setattr(applicability, "MIN_CHOICES", 1)
    monkeypatch.setattr(dispatch, "SMALL_PROBLEM_STATES", 0)
    monkeypatch.setattr(dispatch, "SHORT_SEARCH_STATES", 1)


def write_model(folder: Path, receive: str, packet_filter: str = "") -> str:
    source = TEMPLATE.format(receive=textwrap.indent(receive, " " * 8), filter=packet_filter)
    (file := folder / "mine.py").write_text(source)
    return f"{file}:Mine"


def summarise(result):
    """Return each property's verdict, with the length of its counterexample."""
    return {p.name: (p.verdict, p.witness and len(p.witness.schedule)) for p in result.result.properties}


def require_same_answer(model, **options):
    """Return the result of the default search, after comparing it with that of all global states."""
    reduced = check(model, workers=1, **options)
    assert summarise(reduced) == summarise(check(model, workers=1, engine="states", **options))
    return reduced


@pytest.mark.slow
@pytest.mark.sample(6)
@pytest.mark.parametrize("bug", BUGS)
def test_a_bug_in_the_loop_is_found_at_the_same_bound_by_a_run_of_the_same_length(bug, tmp_path):
    model = write_model(tmp_path, BUGS[bug])
    sends = next(
        n for n in (2, 3, 4, 5) if check(model, sends=n, property=LOCAL, engine="states").verdict == "violated"
    )
    found = require_same_answer(model, sends=sends, property=LOCAL)
    assert (found.engine, found.symmetry) == ("histories", "established")  # no other search has found it
    assert require_same_answer(model, sends=sends - 1, property=LOCAL).verdict != "violated"
    require_same_answer(model, sends=sends)  # with Delivery


@pytest.mark.parametrize("options", [{}, {"channel": "fifo"}, {"channel": "fifo-delivery"}], ids=str)
def test_a_right_loop_holds_by_symmetry_with_the_counts_of_the_search_without_it(options, tmp_path):
    model = write_model(tmp_path, HOLD + DRAIN)
    reduced, plain = check(model, sends=3, **options), check(model, sends=3, no_symmetry=True, **options)
    assert (reduced.verdict, reduced.symmetry, plain.symmetry) == ("holds", "established", None)
    assert RECEIPTS_NOTE in reduced.notes
    assert (reduced.local_states, reduced.packets, reduced.pairs) == (plain.local_states, plain.packets, plain.pairs)


@pytest.mark.parametrize(
    ("receive", "packet_filter", "verdict"),
    [
        (HOLD + DRAIN, " if m.number != 2", "violated"),
        (HOLD + DRAIN + "\nif len(out) > 1: out.append(out[0])", "", "violated"),
        (
            HOLD + DRAIN + "\nif len(out) > 1: packets = [Packet(new.to, new.to, new.message, new.control)]",
            "",
            "violated",
        ),
        (HOLD + DRAIN, " for _ in range(m.number)", "violated"),
    ],
    ids=["a packet is not sent", "a second delivery", "a receipt transmits", "two copies"],
)
@pytest.mark.every_change
def test_a_model_that_does_more_than_buffer_gets_another_search(receive, packet_filter, verdict, tmp_path):
    model = write_model(tmp_path, receive, packet_filter)
    result = require_same_answer(model, sends=2, property=("Delivery", "Integrity"))
    assert (result.verdict, result.symmetry, RECEIPTS_NOTE in result.notes) == (verdict, None, False)


def test_an_early_return_with_the_defaults_of_a_step_keeps_the_symmetry(tmp_path):
    receive = "if not is_ready(s, new):\n s.held.append(new)\n return Step(s)\ntake(s, new, out)\n" + DRAIN
    result = require_same_answer(write_model(tmp_path, receive), sends=3)
    assert (result.verdict, result.symmetry) == ("holds", "established")


@pytest.mark.every_change
def test_a_loop_over_the_senders_is_searched_without_symmetry(tmp_path):
    (file := tmp_path / "buffers.py").write_text(USER_FILES["buffers.py"].read_text())
    result = require_same_answer(f"{file}:Dicts", sends=3)
    assert (result.verdict, result.symmetry, RECEIPTS_NOTE in result.notes) == ("holds", None, True)


CONDITIONS = [
    "True", "True", "is_ready(s, new)", "len(s.held) < 2", "len(s.held) > 1", "not out", "new.message.number == 2",
    "s.got == 1", "s.held and s.held[0].sender == new.sender", "new.sender == 1", "new.to > new.sender",
]  # fmt: skip
STATEMENTS = [
    DRAIN, DRAIN, DRAIN, EACH_READY, EACH_READY + "  break", "s.got += 1", "s.held = s.held[1:] + s.held[:1]",
    "s.held = s.held[:2]", "if s.held: take(s, s.held.pop(), out)", "if not out and not is_ready(s, new): return None",
    "s.clock = [max(a, b) for a, b in zip(s.clock, new.control)]",
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("seed", choose_seeds(8))
def test_random_loops_get_the_verdicts_of_all_global_states(seed, tmp_path):
    rng = Random(seed)
    blocks = [f"if {rng.choice(CONDITIONS)}:\n{indent(rng.choice(STATEMENTS))}\n" for _ in range(rng.randint(1, 3))]
    model = write_model(tmp_path, HOLD + "".join(blocks) + rng.choice([DRAIN, DRAIN, ""]))
    options = {"sends": 3, "channel": rng.choice(["unordered", "unordered", "fifo", "fifo-delivery"])}
    require_same_answer(model, property=LOCAL, **options)
    require_same_answer(model, **options)
