"""Verification conditions of the ghost-counter theory. Each is about one process and at most one packet.

The copies of a message leave in its `send`, and `receive` delivers its copy or lets it wait. A conjunct about a packet
refers to the counters at the time the packet left, so it stays true. A conjunct about a state refers to the current
counters, so the steps of the other processes must preserve it too.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from itertools import dropwhile
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from ...smt import terms as f
from ...smt.terms import Symbol, Term, and_, eq, exists, forall, implies, not_, or_
from ...symexec import values as v
from ...symexec.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, TO
from ...symexec.protocol import FROM, ITERATION, SIGNAL, Handler, Move, SymbolicProtocol, Transmission
from ...symexec.recursion import RECURSION_AFTER, RECURSION_BEFORE
from ..base import axioms
from ..base.axioms import d, k, t
from ..base.candidates import Conjunct
from ..base.conditions import SYSTEM, WAITS_LONG_ENOUGH, WAITS_NO_LONGER, Condition, Theory
from ..base.templates import find_slots
from ..network import axioms as network_axioms
from ..network.conditions import NOT_ALONE
from . import axioms as counter_axioms
from .axioms import IDLE, KIND, LATER, NOW, OTHER_PROCESS_STEP, TAKEN, THEN, Snapshot
from .tokens import AT_MOST_ONE_TOKEN, find_token

ONE_COPY_EACH = "send transmits one copy of the message to each destination"
DELIVERS_OWN_PACKET = "receive delivers the message of its packet, and no other step delivers"
ONE_SIGNAL = "a `for` loop transmits at most one signal to each process"
ITERATION_STEPS = (RECURSION_AFTER, RECURSION_BEFORE, ITERATION)
_PASTS = {
    axioms.past_symbols(STATE)[0]: NOW.known(ME, TAKEN.axes[0]),
    axioms.past_symbols(CONTROL)[0]: THEN.known(SENDER, TAKEN.axes[0]),
}


@dataclass(frozen=True)
class GhostCondition(Condition):
    """A condition that may be about a signal of this `kind`."""

    kind: int | None = None

    @property
    def holders(self) -> tuple[str, ...]:
        """The holders whose conjuncts may serve as hypotheses."""
        return super().holders + (SIGNAL,) * (self.kind is not None)


class Effect(NamedTuple):
    """The effect of a move: the counters at which each transmission `leaves`, the functions `after` the move, and the
    `stamps`, formulas that give its packets their causal pasts."""

    leaves: list[tuple[Transmission, Snapshot]]
    after: dict[Symbol, Term]
    stamps: list[Term]


def _branches_to(transmissions: Sequence[Transmission], to: Term) -> list[v.Branch]:
    return [v.Branch(x.branch.bound, and_(x.branch.test, eq(x.to, to)), None).freshen() for x in transmissions]


def _transmits_to(transmissions: Sequence[Transmission], to: Term) -> Term:
    return or_(*(exists(way.bound, way.test) for way in _branches_to(transmissions, to)))


class GhostConditions(Theory):
    """Generates the conditions of one protocol, for the load and the channels of `bounds`.

    The packets of one step are counted in an order that the proof chooses: in a send, all signals come before the
    copies (`signals_first`), or all come after them.
    """

    def __init__(self, protocol: SymbolicProtocol, bounds: Bounds) -> None:
        super().__init__(bounds.dests)
        self.protocol, self.channel, self.finalise = protocol, bounds.channel, cache(self._finalise)
        self.steps = [(handler, move) for handler in protocol.handlers for move in handler.moves]
        send, receive = protocol.handler("send"), protocol.handler("receive")
        self.token = find_token(protocol)
        self.signals_first = not self.token and (
            any(handler.name == RECURSION_BEFORE for handler in protocol.handlers)
            or any(one.kind is not None for move in send.moves for one in move.transmissions[:1])
        )
        self.goals = {
            "CausalOrder": [self._call_condition(receive, [receive.enabled], network_axioms.DELIVERABLE, WAITS_LONG_ENOUGH), *self._side_conditions()],
            "NoNeedlessDelay": [self._call_condition(receive, [network_axioms.DELIVERABLE], receive.enabled, WAITS_NO_LONGER)],
            "Delivery": list(self._delivery_conditions()), "Integrity": [],
        }  # fmt: skip
        self.vacuity_checks = [
            [self._step_condition(handler, move, (), f.FALSE, "the step never happens") for move in handler.moves]
            for handler in (send, receive)
        ]

    def compute_effect(self, handler: Handler, move: Move) -> Effect:
        """Compute the move's effect on the state, the past of ME and the ghost counters."""
        name, found = handler.name, Effect([], {cell.symbol: cell.value for cell in move.cells}, [])
        now = {"start": counter_axioms.START, "receive": NOW.after_delivery()}.get(name, NOW)
        signals = [[one] for one in move.transmissions if one.kind is not None]
        copies = [one for one in move.transmissions if one.kind is None]
        for group in signals if name != "send" else [*signals, copies] if self.signals_first else [copies, *signals]:
            found.leaves.extend((one, now) for one in group)
            goes = partial(DEST.__call__, ME, NUMBER) if group is copies else partial(_transmits_to, group)
            now = now.after_send(ME) if group is copies else now.after_packets(ME, goes)
            found.stamps.append(now.stamps(ME, goes))
        found.after.update(counter_axioms.define_snapshot("now", now))
        found.after.update(axioms.define_past(STATE, axioms.PAST_AFTER.get(name, axioms.STATE_PAST)))
        found.after[IDLE] = f.constant(move.next_loop is None)
        if name in ("start", "receive", SIGNAL):
            taken = or_(TAKEN(*TAKEN.axes), f.all_equal(TAKEN.axes, (SENDER, counter_axioms.PACKET_POSITION)))
            found.after[TAKEN] = f.FALSE if name == "start" else taken
        return found

    def _call_condition(self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str) -> Condition:
        """Build a condition about any call of a method."""
        given = (*(choice.formula for choice in handler.choices), *assumed)
        return GhostCondition(handler.name, handler.location, given, goal, text, kind=handler.kind)

    def _step_condition(
        self, handler: Handler, move: Move, assumed: Sequence[Term], goal: Term, text: str
    ) -> Condition:
        """Build a condition about a step that is taken and does not violate causal order."""
        stamps = (
            self.compute_effect(handler, move).stamps
            if counter_axioms.PACKET_PAST in goal.symbols or goal is f.FALSE
            else ()
        )
        return self._call_condition(
            handler,
            [move.guard, *[network_axioms.DELIVERABLE] * (handler.name == "receive"), *stamps, *assumed],
            goal,
            text,
        )

    def _side_conditions(self) -> Iterator[Condition]:
        for handler in self.protocol.handlers:
            for formula, text, location in dict.fromkeys(handler.obligations):
                yield replace(self._call_condition(handler, [], formula, text), place=location)
        for handler, move in self.steps:
            delivers = (
                network_axioms.delivers_this(move)
                if handler.name == "receive"
                else not_(network_axioms.delivers_any(move))
            )
            yield self._call_condition(
                handler, [move.guard], and_(delivers, not_(v.has_several(move.deliveries))), DELIVERS_OWN_PACKET
            )
            copies = [one for one in move.transmissions if one.kind is None]
            each = eq(_transmits_to(copies, TO), DEST(ME, NUMBER, TO) if handler.name == "send" else f.FALSE)
            own = (implies(one.branch.test, f.all_equal((one.origin, one.number), (ME, NUMBER))) for one in copies)
            yield self._call_condition(
                handler, [move.guard], and_(each, *own, not_(v.has_several(_branches_to(copies, TO)))), ONE_COPY_EACH
            )
            for one in (one for one in move.transmissions if one.kind is not None):
                yield self._call_condition(
                    handler, [move.guard], not_(v.has_several(_branches_to([one], TO))), ONE_SIGNAL
                )

    def _delivery_conditions(self) -> Iterator[Condition]:
        """Yield conditions for Delivery in fair runs: the oldest packet stays ready, so by induction all are taken.

        If there is a token, other signals may wait for ever; the argument then applies to the oldest copy. A FIFO
        channel must not hold the oldest packet back behind another packet of the same step.
        """
        receive, queued = self.protocol.handler("receive"), self.channel.startswith("fifo")
        if queued and not self._is_oldest_offered():
            yield self._call_condition(
                receive, [], f.FALSE, "no packet waits in a FIFO channel behind another of the same step"
            )
        oldest = [counter_axioms.EARLIER_DELIVERED]
        for slot in find_slots(self.protocol.state, STATE, STATE) if self.token and self.protocol.loops else ():
            if slot.symbol.sort == f.INT and slot.symbol.takes in ((), (f.PROCESS,)):
                oldest.append(
                    counter_axioms.first_own_above(slot.symbol(*[ME] * len(slot.symbol.takes)), f.fresh(f.INT))
                )
        if self.token and not queued:
            yield self._call_condition(receive, oldest, receive.enabled, "the oldest copy does not wait")
            return
        for handler in (one for one in self.protocol.handlers if one.name in ("receive", SIGNAL)):
            yield self._call_condition(
                handler,
                [*oldest, counter_axioms.EARLIER_TAKEN],
                handler.enabled,
                "the oldest packet in transit does not wait",
            )

    def _is_oldest_offered(self) -> bool:
        """Return whether a step transmits one packet per receiver, or runs are finite and waiting blocks nothing."""
        repeats = any(one.name in ITERATION_STEPS and move.transmissions for one, move in self.steps)
        if not repeats and all(len(move.transmissions) < 2 for _, move in self.steps):
            return True
        names = [handler.name for handler in self.protocol.handlers]  # a recursion stands behind its method
        return (
            self.channel == "fifo"
            and {RECURSION_AFTER, RECURSION_BEFORE}.isdisjoint(dropwhile(SIGNAL.__ne__, names))
            and not any(
                one.name == "internal" or (one.name == SIGNAL and (move.transmissions or move.next_loop))
                for one, move in self.steps
            )
        )

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        formula, text = conjunct.formula, conjunct.text
        for handler, move in self.steps:
            effect = self.compute_effect(handler, move)
            if conjunct.holder == SYSTEM:
                kept = (
                    self.token.is_conserved(handler, move) if self.token and formula is AT_MOST_ONE_TOKEN() else f.FALSE
                )
                yield self._step_condition(handler, move, (), kept, text)
            if conjunct.holder == STATE:
                yield self._step_condition(handler, move, (), f.expand(formula, effect.after), text)
            for one, then in effect.leaves:
                if conjunct.holder == (CONTROL if one.kind is None else SIGNAL):
                    packet = counter_axioms.define_snapshot("then", then) | axioms.define_past(
                        CONTROL, axioms.STATE_PAST
                    )
                    packet |= {KIND: f.constant(one.kind or 0)} | {cell.symbol: cell.value for cell in one.cells}
                    goal = f.expand(f.substitute(formula, {SENDER: ME, TO: one.to}), packet)
                    yield self._step_condition(handler, move, [one.branch.test], goal, text)
        if (
            conjunct.holder == STATE
            and (later := f.expand(formula, counter_axioms.define_snapshot("now", LATER))) is not formula
        ):
            yield GhostCondition(OTHER_PROCESS_STEP, self.protocol.handler("send").location, (), later, text)

    def _finalise(self, term: Term, kind: int | None = None) -> Term:
        return f.expand(f.substitute(term, {FROM: SENDER}), _PASTS | {KIND: f.constant(kind or 0)})

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        assert isinstance(condition, GhostCondition) and all(
            conjunct.holder in condition.holders for conjunct in conjuncts
        )
        step, kind = condition.step, condition.kind
        token = {AT_MOST_ONE_TOKEN: and_(*self.token.consequences(step, kind))} if self.token else {}
        known = [
            f.expand(f.substitute(conjunct.formula, {TO: ME}), token | {IDLE: f.constant(step != ITERATION)})
            for conjunct in conjuncts
        ]
        symbols = frozenset().union(
            *(x.symbols for x in (*(x.formula for x in conjuncts), condition.goal, *condition.assumed))
        )
        given = [*self.relevant_axioms(condition, symbols), *condition.assumed]
        return [self.finalise(x) for x in given], self.finalise(condition.goal), [self.finalise(x, kind) for x in known]

    def relevant_axioms(self, condition: Condition, symbols: frozenset[Symbol]) -> list[Term]:
        """Return those axioms of pasts and ghost counters that mention only the functions that occur."""
        symbols |= {DEST, f.PROCESS_COUNT.data, *_PASTS, counter_axioms.counter_symbols("now")[1]}
        symbols |= set() if symbols.isdisjoint({counter_axioms.PACKET_PAST, TAKEN}) else {*_packets}
        for related in _RELATED_SYMBOLS:
            symbols |= related if symbols & related else set()
        found = [
            *self._axioms(condition.step, self.load.replace("broad", "multi")),
            *counter_axioms.ghost_axioms(condition.step),
        ]
        if self.load == "broadcast":
            found.append(forall([k, t, d], eq(DEST(k, t, d), self.specialise(DEST(k, t, d)))))
        return [x for x in (*found, NOT_ALONE) if x.symbols <= symbols]


_packets, _known, _messages, _addressed = zip(
    *map(counter_axioms.counter_symbols, ("now", "then", "later")), strict=True
)
_RELATED_SYMBOLS = (
    {*axioms.COUNTERS}, {*_packets}, {*_known},
    {*_messages, *counter_axioms.AMONG_ALL}, {*_addressed, *counter_axioms.AMONG_ADDRESSED},
)  # fmt: skip
"""Functions whose axioms are needed together."""
