"""No refusal of the trusted prover can be deleted unnoticed: cases/prove/refusals.toml has code that meets it."""

import tomllib
from functools import partial
from pathlib import Path
from textwrap import indent

import pytest

from precede.checker.core.properties import select_properties
from precede.checker.prover.invariants.rule.wrapping import build_rule
from precede.checker.prover.trusted.requirements import translate_user_property
from precede.checker.prover.trusted.smt.terms import ONE, TRUE
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.obstacles import REWRITINGS, suggest_rewriting
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import translate_prompt
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol
from precede.checker.prover.trusted.symexec.values import SymTuple
from precede.checker.prover.trusted.symexec.values.heap import CONTENTS, Heap
from tests.common.oracles.cpython_comparison import load

ROWS = tomllib.loads((Path(__file__).parent.parent / "cases/prove/refusals.toml").read_text(encoding="utf-8"))
REWRITTEN = tomllib.loads((Path(__file__).parent.parent / "cases/prove/rewritings.toml").read_text(encoding="utf-8"))
MODEL = """\
import collections, copy, dataclasses, functools, heapq, itertools, logging, operator, sys, typing
import attrs, numpy as np
from precede.models import Message, Model, Packet, Signal, Step
log = logging.Logger("model")
{definitions}
class Node:
    def __init__(s, me, n):
        s.me, s.n, s.x, s.V, s.S, s.held = me, n, 0, [0] * n, set(), {held}
{fields}
class Snippet(Model):
    direct = {direct}
{members}
    def start(self, me, n):
        return Node(me, n)
    def send(self, s, m):
{send}
        return Step(s, [Packet(s.me, d, m, tuple(s.V)) for d in m.dests])
    def receive(self, s, p):
        n, x, V, out = s.n, s.x, s.V, []
{receive}
        return Step(s, delivered={delivered})
"""
INDENTS = {"definitions": 0, "fields": 8, "members": 4, "send": 8, "receive": 8}
TRANSLATORS = {
    "direct": translate_direct,
    "protocol": partial(translate_protocol, load="multicast"),
    "prompt": partial(translate_prompt, load="multicast"),
    "rule": lambda model: translate_direct(build_rule(model, (".held",), model.start(1, 3))),
    "loop": partial(translate_with_loops, load="multicast"),
}


def translate(row, monkeypatch):
    """Translate the model with the row's code, as `prove` does for this kind of model."""
    kind = row.get("kind", "direct")
    parts = {name: indent(row.get(name, ""), " " * spaces) for name, spaces in INDENTS.items()}
    held, delivered = ("[]", "out") if kind in ("loop", "rule") else ("None", "[p.message]")
    module = load(MODEL.format(direct=kind == "direct", held=held, delivered=delivered, **parts), patch=monkeypatch)
    model = module.Snippet()
    encoding = TRANSLATORS[kind](model, size=row["size"]) if "size" in row else TRANSLATORS[kind](model)
    if hasattr(module, "holds"):
        (item,) = select_properties([module.holds], model, "Snippet")
        translate_user_property(item, model, encoding, row.get("weak_order", False))
    return encoding


@pytest.mark.slow
@pytest.mark.every_change
@pytest.mark.parametrize("row", ROWS.values(), ids=ROWS)
def test_the_code_is_refused_for_this_reason(row, monkeypatch):
    if "obligations" in row:  # only a trial run is refused, so the proof must show that no error occurs
        handlers = translate(row, monkeypatch).handlers
        assert row["obligations"] == [one.text for handler in handlers for one in handler.obligations]
        return
    with pytest.raises(Unsupported) as raised:
        translate(row, monkeypatch)
    assert row["refused"] in [error.what for error in (raised.value, *raised.value.others)]
    assert all(error.place for error in (raised.value, *raised.value.others))


@pytest.mark.slow
@pytest.mark.parametrize("row", REWRITTEN.values(), ids=REWRITTEN)
def test_the_code_is_translated_once_the_remedy_is_followed(row, monkeypatch):
    with pytest.raises(Unsupported) as raised:
        translate(row, monkeypatch)
    suggest_rewriting(raised.value)
    assert row["advice"] in raised.value.instead
    translate(row | row["followed"], monkeypatch)


def test_each_remedy_is_followed():
    assert all(any(row["advice"] in remedy for row in REWRITTEN.values()) for remedy in REWRITINGS.values())


def test_a_write_to_an_object_that_the_heap_does_not_track_is_not_ignored():
    untracked = SymTuple(list, ())
    with pytest.raises(Unsupported, match="a list of length 0 is changed in place"):
        Heap().write(untracked, CONTENTS, SymTuple(list, (ONE,)), {}, guard=TRUE, path=TRUE, how="append")


@pytest.mark.slow
@pytest.mark.parametrize("kind", TRANSLATORS)
def test_the_model_without_such_code_is_translated(kind, monkeypatch):
    encoding = translate({"kind": kind, "receive": "out.append(p.message)"}, monkeypatch)
    assert encoding.receive if kind in ("direct", "rule") else encoding.handlers
