"""Tests that harmless code is translated without proof obligations, and that similar harmful code keeps them."""

from pathlib import Path

import pytest

from precede.checker.core.code.model_code import ModelCode
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.trusted.symexec.operations.iteration import ONLY_ONE
from precede.checker.prover.trusted.symexec.rewrite_advice import NOT_RAISED
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol

SOURCE = """
from typing import TypedDict
from precede.models import Model, Packet, Step
{imports}

class Envelope(TypedDict):
    deps: dict

class M(Model):
    load = "broadcast"

    def start(self, me, processes):
        {start}
        return dict.fromkeys(range(1, processes + 1), 0)

    def send(self, seen, message):
        me = message.sender
        packets = [Packet(me, to, message, {control}) for to in message.dests]
        return Step(seen | {{me: seen.get(me, 0) + 1}}, packets)

    def receive(self, seen, packet):
        missing = (k for k, n in packet.control["deps"].items() if seen.get(k, 0) < n)
        {search}
        if {test}:
            return None
        return Step(seen | {{packet.sender: seen.get(packet.sender, 0) + 1}}, delivered=[packet.message])
"""
PLAIN = {"imports": "", "start": "pass", "control": "{'deps': seen}", "search": "pass", "test": "any(missing)"}


def load_model(folder, **parts):
    (file := folder / "model.py").write_text(SOURCE.format(**PLAIN | parts))
    return build_problem(f"{file}:M").calls.model


def list_obligations(folder, **parts):
    protocol = translate_protocol(load_model(folder, **parts), "broadcast")
    return {one.text for handler in protocol.handlers for one in handler.obligations}


@pytest.mark.parametrize("control", ["Envelope(deps=seen)", "Envelope({'deps': seen})"])
def test_a_typed_dict_is_a_dict(tmp_path, control):
    typed = translate_protocol(load_model(tmp_path, control=control), "broadcast")
    (other := tmp_path / "plain").mkdir()
    assert typed.control == translate_protocol(load_model(other), "broadcast").control


@pytest.mark.parametrize(
    ("search", "test", "order_matters"),
    [
        ("pass", "next(missing, None) is not None", False),
        ("first = next(missing, None)", "not (first is None)", False),
        ("first = next(missing, None)", "first is not None and first > 1", True),
        ("first = next(missing, None); other = first", "other == 1", True),
        ("first = next(missing, None); is_one = lambda: first == 1", "is_one()", True),
        ("first = next((k if k > 1 else None for k in missing), None)", "first is not None", True),
    ],
)
def test_any_item_may_come_first_if_it_is_only_tested_for_none(tmp_path, search, test, order_matters):
    assert (ONLY_ONE in list_obligations(tmp_path, search=search, test=test)) == order_matters


@pytest.mark.parametrize(("least", "may_fail"), [(1, False), (2, False), (3, True)])
def test_there_are_at_least_two_processes(tmp_path, least, may_fail):
    start = f"if processes < {least}: raise ValueError('too few')"
    assert (NOT_RAISED in list_obligations(tmp_path, start=start)) == may_fail


@pytest.mark.parametrize(("least", "may_fail"), [(2, False), (3, True)])
def test_an_assertion_may_rely_on_two_processes(tmp_path, least, may_fail):
    assert ("the assertion holds" in list_obligations(tmp_path, start=f"assert processes >= {least}")) == may_fail


def test_line_coverage_leaves_out_libraries_and_generated_code(tmp_path):
    pytest.importorskip("attrs")
    imports = "import attrs, numpy\n@attrs.define\nclass Clock:\n    time: int = 0"
    model = load_model(tmp_path, imports=imports, start="Clock(numpy.copy(0)), numpy.ones(1)")
    assert {Path(code.co_filename).name for code in ModelCode([model]).functions} == {"model.py"}
