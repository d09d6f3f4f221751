"""Decisions of the trusted base that few models reach, and whose wrong answer could give a false proof."""

import pytest

from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.solver import is_valid
from precede.checker.prover.trusted.symexec import values as sym
from precede.checker.prover.trusted.symexec.encoding.shape_inference import infer_shape
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.syntax.assignments import _Update
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import translate_prompt
from precede.checker.prover.trusted.theories.ghost_counters.token import find_token
from precede.models import Step
from tests.common.fixtures.witness_models import CopiesToken, Node, Once, SetsInReceive


def test_an_augmented_assignment_is_not_skipped_if_its_target_cannot_be_read():
    def read_target():
        raise Unsupported("the target is unknown")

    assert not _Update(None, None, is_in_place=True).is_stored_already(read_target)


def test_a_stored_dict_keeps_its_order_unless_reading_may_add_keys():
    entries = (sym.Branch((), smt.TRUE, sym.tuple_of(smt.ONE, smt.ONE)),)
    assert infer_shape(sym.SymCollection(dict, entries, ordered=True)).is_ordered
    assert not infer_shape(sym.with_default(sym.SymCollection(dict, entries, ordered=True), int)).is_ordered


class MintsToken(SetsInReceive, CopiesToken):
    direct = False


def test_only_the_signal_with_the_token_may_give_a_process_the_token():
    protocol = translate_prompt(MintsToken(), "broadcast")
    token = find_token(protocol)
    signal, receive = protocol.handler("signal", 0), protocol.handler("receive")
    assert is_valid(token.is_conserved(signal, *signal.moves))
    assert not is_valid(token.is_conserved(receive, *receive.moves))


class WatchesBuffer(Once):
    direct = False

    def receive(self, state, packet):
        held, delivered = {*state.held, packet.message}, []
        alias = held
        while ready := [m for m in held if m.number > 0]:
            for m in ready:
                if m in alias:
                    delivered.append(m)
            held -= set(ready)
        return Step(Node(0, frozenset(held)), (), delivered)


def test_a_removal_is_not_moved_into_the_loop_if_another_name_would_see_it():
    with pytest.raises(Unsupported, match="a set has two names"):
        translate_with_loops(WatchesBuffer(), "broadcast")
