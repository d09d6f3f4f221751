"""Tests of proofs for models that send only the changed entries of a matrix (delta encoding).

A proof may treat the matrix that the receiver rebuilds as if the packet carried it, but only if the receiver is certain
to rebuild that value. The subclasses here have bugs that appear only at message 1000 or with 50 processes. The base
classes are correct models: `ChangedOnly` sends changed entries, `Rebuilt` also rebuilds each sender's matrix at the
receiver, and `GroupsAll` counts messages per group of processes.
"""

import pytest

from precede import check
from precede.checker.prover.invariants.network.delta_templates import SENT, _would_transmit
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.symexec.encoding.cells import Cell
from precede.checker.prover.trusted.symexec.translation.delta_encoding import add_decoded_values
from precede.checker.prover.trusted.symexec.translation.handlers import Handler, Move, SymbolicProtocol, Transmission
from precede.checker.prover.trusted.symexec.translation.model_interface import ME, TO
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol
from precede.checker.prover.trusted.symexec.values import Branch
from tests.common.fixtures.provable_groups import GroupsAll
from tests.common.fixtures.provable_habits import ChangedOnly, Rebuilt
from tests.common.support.model_proofs import find_late_queries, is_late_bug_refuted, is_proved


class ForgetsAtSend(Rebuilt):
    """Overwrites the rebuilt matrices when it sends message 1000."""

    def send(self, state, m):
        return super().send((*state[:2], state[1] if m.number == 1000 else state[2]), m)


class ForgetsAtReceipt(Rebuilt):
    """Does not store the matrix that it rebuilds from message 1000."""

    def receive(self, state, packet):
        if step := super().receive(state, packet):
            return step._replace(state=(*step.state[:2], state[2])) if packet.message.number == 1000 else step


class ReadsAnotherChannel(Rebuilt):
    """Rebuilds the matrix of process 50 from that of process 1."""

    def receive(self, state, packet):
        heard = tuple(state[2][0] if k == packet.sender == 50 else T for k, T in enumerate(state[2], 1))
        return super().receive((*state[:2], heard), packet)


@pytest.mark.slow
@pytest.mark.parametrize(("model", "channel", "is_extended"), [
    (Rebuilt, "fifo-delivery", True), (Rebuilt, "fifo", False), (Rebuilt, "unordered", False),
    (ForgetsAtSend, "fifo-delivery", False), (ForgetsAtReceipt, "fifo-delivery", False),
    (ReadsAnotherChannel, "fifo-delivery", False),
])  # fmt: skip
@pytest.mark.every_change
def test_the_decoded_value_must_depend_only_on_earlier_packets_of_its_channel(model, channel, is_extended):
    """`is_extended` says whether the prover may add the rebuilt matrix to each packet."""
    found = add_decoded_values(model(), translate_protocol(model(), "multicast"), "multicast", channel)
    assert (found is not None) == is_extended


def test_an_entry_that_depends_on_a_choice_of_the_step_gives_no_template():
    """A conjunct about the state could not bind the variable of that choice."""
    to, choice = smt.fresh(smt.PROCESS), smt.fresh(smt.PROCESS)
    has_entry, is_changed = (smt.Symbol(name, (smt.PROCESS,), smt.BOOL) for name in (SENT, "state.changed"))
    cells = [Cell(has_entry, is_changed(process), smt.TRUE) for process in (choice, to, choice, ME)]
    copies = Transmission(Branch((to,), smt.TRUE, None), to, cells)
    send = Handler("send", None, ("model.py", 1), moves=[Move((choice,), smt.TRUE, None, transmissions=[copies])])
    assert list(_would_transmit(SymbolicProtocol(handlers=[send]), has_entry.axes)) == [is_changed(TO), is_changed(ME)]


class SkipsLate(ChangedOnly):
    """Never transmits a changed entry whose value is 1000."""

    def changed(self, M, old):
        return frozenset(cell for cell in super().changed(M, old) if cell[1] != 1000)


class RebuiltSkipsLate(Rebuilt, SkipsLate):
    """Has the bug of `SkipsLate`, with a receiver that rebuilds the matrix."""


class SmallGroupsOnly(GroupsAll):
    """Does not count a message with 50 or more destinations."""

    def stamp(self, old, m):
        return old + (len(m.dests) < 50)


class UnicastsOnly(GroupsAll):
    """Has the bug of `SmallGroupsOnly` with 2 in place of 50, so that a run can show it."""

    def stamp(self, old, m):
        return old + (len(m.dests) < 2)


@pytest.mark.slow
@pytest.mark.parametrize(("wrong", "correct"), [(SkipsLate, ChangedOnly), (RebuiltSkipsLate, Rebuilt)])
def test_a_bug_that_only_large_runs_show_makes_a_condition_false(wrong, correct):
    assert is_late_bug_refuted(wrong, correct, "CausalOrder")


@pytest.mark.slow
def test_a_bug_in_large_groups_breaks_the_proof_only_for_large_systems():
    """No counterexample is within reach: a small scope cannot express groups, and 51 processes have 2**51 of them."""
    queries = find_late_queries(SmallGroupsOnly, GroupsAll, "CausalOrder")
    unproved = next(query for query in queries if not is_proved(query))
    assert is_proved(smt.and_(unproved, smt.lt(smt.PROCESS_COUNT, smt.constant(50))))
    assert check(UnicastsOnly, property="CausalOrder", sends=2).verdict == "violated"
