"""Computes how a move of the model changes the ghost counters, and what they are when each of its packets leaves.

A send that transmits a signal and then the copies of its message has two *departures*. The signal sees the counters
NOW, and the copies see them with one more packet counted. The proof chooses that order: in a send, all signals come
before the copies (`signals_first`), or all come after them.
"""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import DEST, Symbol, Term, and_, eq, or_
from ...symexec import values as sym
from ...symexec.encoding.cells import definitions_of
from ...symexec.translation.handlers import Handler, Move, Transmission
from ...symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, SIGNAL, STATE, TO
from ..base import axioms as base
from . import axioms as ghost
from .axioms import IDLE, KIND, NOW, TAKEN, Snapshot


class Effect(NamedTuple):
    """What a move changes."""

    departures: list[tuple[Transmission, Snapshot]]  # each packet, with the counters just before it leaves
    after: dict[Symbol, Term]  # the new value of each function, in terms of the old ones
    packet_pasts: list[Term]  # say that each new packet has the causal past of ME


def compute_effect(handler: Handler, move: Move, signals_first: bool) -> Effect:
    """Compute the move's effect on the state, the past of ME and the ghost counters."""
    name = handler.name
    effect = Effect(departures=[], after=definitions_of(move.cells), packet_pasts=[])
    now = {"start": ghost.START, "receive": NOW.after_delivery()}.get(name, NOW)
    # 1. Put the packets in the order of departure. The copies of a message leave together, each signal by itself.
    copies, groups = move.copies, [[signal] for signal in move.signals]
    if name == "send":
        groups = [*groups, copies] if signals_first else [copies, *groups]
    # 2. Let each group leave: it sees the counters `now`, and then advances them.
    for group in groups:
        effect.departures.extend((packet, now) for packet in group)
        if group is copies:
            is_receiver = partial(DEST.__call__, ME, NUMBER)
            now = now.after_send(ME)
        else:
            is_receiver = partial(transmits_to, group)
            now = now.after_packets(ME, is_receiver)
        effect.packet_pasts.append(now.record_packet_past(ME, is_receiver))
    # 3. Define the ghost functions after the step. A received packet becomes TAKEN, at its position in the channel.
    effect.after.update(ghost.define_snapshot("now", now))
    effect.after.update(base.define_past(STATE, base.PAST_AFTER.get(name, base.STATE_PAST)))
    effect.after[IDLE] = smt.constant(move.next_loop is None)
    if name in ("start", "receive", SIGNAL):
        taken = or_(TAKEN.at_axes(), smt.all_equal(TAKEN.axes, (SENDER, ghost.PACKET_POSITION)))
        effect.after[TAKEN] = smt.FALSE if name == "start" else taken
    return effect


def at_departure(formula: Term, packet: Transmission, then: Snapshot) -> Term:
    """Restate a formula about any packet for one that ME transmits, given the counters just before it leaves.

    For example, "the stored number is THEN.messages()" becomes "the value that the move stores is `then.messages()`".
    """
    definitions = ghost.define_snapshot("then", then) | base.define_past(CONTROL, base.STATE_PAST)
    definitions[KIND] = smt.constant(packet.kind or 0)
    definitions |= definitions_of(packet.cells)
    return smt.expand(smt.substitute(formula, {SENDER: ME, TO: packet.to}), definitions)


def branches_to(transmissions: Sequence[Transmission], to: Term) -> list[sym.Branch]:
    """Return the ways in which these transmissions produce a packet to the process `to`."""
    return [
        sym.Branch(packet.branch.bound, and_(packet.branch.test, eq(packet.to, to)), None).freshen()
        for packet in transmissions
    ]


def transmits_to(transmissions: Sequence[Transmission], to: Term) -> Term:
    """Return the formula "one of these transmissions produces a packet to the process `to`"."""
    return sym.has_any(branches_to(transmissions, to))
