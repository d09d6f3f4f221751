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

from ...bounds import Bounds
from ..lifting import terms as f
from ..lifting import values as v
from ..lifting.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, TO
from ..lifting.protocol import FROM, SIGNAL, TURN, Handler, Move, Protocol, Transmission
from ..lifting.repetitions import AFTERWARDS, BEFOREHAND
from ..lifting.terms import Symbol, Term, and_, eq, exists, forall, implies, not_, or_
from . import clocks, moments, network
from .clocks import d, k, t
from .conditions import NO_LONGER, SO_LONG, SYSTEM, Condition, Theory
from .guesses import Fact
from .meanings import slots
from .moments import ELSEWHERE, IDLE, KIND, LATER, NOW, TAKEN, THEN, Moment
from .network_conditions import NOT_ALONE
from .tokens import SINGLE, token_of

EACH_COPY = "send transmits one copy of the message to each destination"
ITS_COPY = "receive delivers the message of its packet, and no other step delivers"
ONE_SIGNAL = "a `for` loop transmits at most one signal to each process"
TURNS = (AFTERWARDS, BEFOREHAND, TURN)
_PASTS = {
    clocks.symbols_of(STATE)[0]: NOW.known(ME, TAKEN.axes[0]),
    clocks.symbols_of(CONTROL)[0]: THEN.known(SENDER, TAKEN.axes[0]),
}


@dataclass(frozen=True)
class MomentCondition(Condition):
    """A condition that may be about a signal of this `kind`."""

    kind: int | None = None

    @property
    def holders(self) -> tuple[str, ...]:
        """The holders whose conjuncts may serve as hypotheses."""
        return super().holders + (SIGNAL,) * (self.kind is not None)


class Effect(NamedTuple):
    """The effect of a move: the counters at which each transmission `leaves`, the functions `after` the move, and the
    `stamps`, formulas that give its packets their causal pasts."""

    leaves: list[tuple[Transmission, Moment]]
    after: dict[Symbol, Term]
    stamps: list[Term]


def _ways(transmissions: Sequence[Transmission], to: Term) -> list[v.Branch]:
    return [v.Branch(x.branch.bound, and_(x.branch.test, eq(x.to, to)), None).opened() for x in transmissions]


def _goes(transmissions: Sequence[Transmission], to: Term) -> Term:
    return or_(*(exists(way.bound, way.test) for way in _ways(transmissions, to)))


class MomentConditions(Theory):
    """Generates the conditions of one protocol, for the load and the channels of `bounds`.

    The packets of one step are counted in an order that the proof chooses: in a send, all signals come before the
    copies (`signals_first`), or all come after them.
    """

    def __init__(self, protocol: Protocol, bounds: Bounds) -> None:
        super().__init__(bounds.dests)
        self.protocol, self.channel, self.final = protocol, bounds.channel, cache(self._final)
        self.steps = [(handler, move) for handler in protocol.handlers for move in handler.moves]
        send, receive = protocol.handler("send"), protocol.handler("receive")
        self.token = token_of(protocol)
        self.signals_first = not self.token and (
            any(handler.name == BEFOREHAND for handler in protocol.handlers)
            or any(one.kind is not None for move in send.moves for one in move.transmissions[:1])
        )
        self.goals = {
            "CausalOrder": [self._in(receive, [receive.enabled], network.DUE, SO_LONG), *self._obligations()],
            "NoNeedlessDelay": [self._in(receive, [network.DUE], receive.enabled, NO_LONGER)],
            "Delivery": list(self._progress()), "Integrity": [],
        }  # fmt: skip
        self.absurd = [
            [self._at(handler, move, (), f.FALSE, "the step never happens") for move in handler.moves]
            for handler in (send, receive)
        ]

    def effect(self, handler: Handler, move: Move) -> Effect:
        """Compute the move's effect on the state, the past of ME and the ghost counters."""
        name, found = handler.name, Effect([], {cell.symbol: cell.value for cell in move.cells}, [])
        now = {"start": moments.START, "receive": NOW.after_delivery()}.get(name, NOW)
        signals = [[one] for one in move.transmissions if one.kind is not None]
        copies = [one for one in move.transmissions if one.kind is None]
        for group in signals if name != "send" else [*signals, copies] if self.signals_first else [copies, *signals]:
            found.leaves.extend((one, now) for one in group)
            goes = partial(DEST.__call__, ME, NUMBER) if group is copies else partial(_goes, group)
            now = now.after_send(ME) if group is copies else now.after_packets(ME, goes)
            found.stamps.append(now.stamps(ME, goes))
        found.after.update(moments.becoming("now", now))
        found.after.update(clocks.becoming(STATE, clocks.AFTER.get(name, clocks.OF_STATE)))
        found.after[IDLE] = f.constant(move.then is None)
        if name in ("start", "receive", SIGNAL):
            taken = or_(TAKEN(*TAKEN.axes), f.same(TAKEN.axes, (SENDER, moments.PLACE)))
            found.after[TAKEN] = f.FALSE if name == "start" else taken
        return found

    def _in(self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str) -> Condition:
        """Build a condition about any call of a method."""
        given = (*(choice.formula for choice in handler.choices), *assumed)
        return MomentCondition(handler.name, handler.place, given, goal, text, kind=handler.kind)

    def _at(self, handler: Handler, move: Move, assumed: Sequence[Term], goal: Term, text: str) -> Condition:
        """Build a condition about a step that is taken and does not violate causal order."""
        stamps = self.effect(handler, move).stamps if moments.BEHIND in goal.symbols or goal is f.FALSE else ()
        return self._in(
            handler, [move.guard, *[network.DUE] * (handler.name == "receive"), *stamps, *assumed], goal, text
        )

    def _obligations(self) -> Iterator[Condition]:
        for handler in self.protocol.handlers:
            for formula, text, place in dict.fromkeys(handler.obligations):
                yield replace(self._in(handler, [], formula, text), place=place)
        for handler, move in self.steps:
            delivers = network.delivers_this(move) if handler.name == "receive" else not_(network.delivers_any(move))
            yield self._in(handler, [move.guard], and_(delivers, not_(v.several(move.deliveries))), ITS_COPY)
            copies = [one for one in move.transmissions if one.kind is None]
            each = eq(_goes(copies, TO), DEST(ME, NUMBER, TO) if handler.name == "send" else f.FALSE)
            own = (implies(one.branch.test, f.same((one.origin, one.number), (ME, NUMBER))) for one in copies)
            yield self._in(handler, [move.guard], and_(each, *own, not_(v.several(_ways(copies, TO)))), EACH_COPY)
            for one in (one for one in move.transmissions if one.kind is not None):
                yield self._in(handler, [move.guard], not_(v.several(_ways([one], TO))), ONE_SIGNAL)

    def _progress(self) -> Iterator[Condition]:
        """Yield conditions for Delivery in fair runs: the oldest packet stays ready, so by induction all are taken.

        If there is a token, other signals may wait for ever; the argument then applies to the oldest copy. A FIFO
        channel must not hold the oldest packet back behind another packet of the same step.
        """
        receive, queued = self.protocol.handler("receive"), self.channel.startswith("fifo")
        if queued and not self._is_oldest_offered():
            yield self._in(receive, [], f.FALSE, "no packet waits in a FIFO channel behind another of the same step")
        oldest = [moments.EARLIER_DELIVERED]
        for slot in slots(self.protocol.state, STATE, STATE) if self.token and self.protocol.loops else ():
            if slot.symbol.sort == f.INT and slot.symbol.takes in ((), (f.PROCESS,)):
                oldest.append(moments.first_own_above(slot.symbol(*[ME] * len(slot.symbol.takes)), f.fresh(f.INT)))
        if self.token and not queued:
            yield self._in(receive, oldest, receive.enabled, "the oldest copy does not wait")
            return
        for handler in (one for one in self.protocol.handlers if one.name in ("receive", SIGNAL)):
            yield self._in(
                handler, [*oldest, moments.EARLIER_TAKEN], handler.enabled, "the oldest packet in transit does not wait"
            )

    def _is_oldest_offered(self) -> bool:
        """Return whether a step transmits one packet per receiver, or runs are finite and waiting blocks nothing."""
        repeats = any(one.name in TURNS and move.transmissions for one, move in self.steps)
        if not repeats and all(len(move.transmissions) < 2 for _, move in self.steps):
            return True
        names = [handler.name for handler in self.protocol.handlers]  # a recursion stands behind its method
        return (
            self.channel == "fifo"
            and {AFTERWARDS, BEFOREHAND}.isdisjoint(dropwhile(SIGNAL.__ne__, names))
            and not any(
                one.name == "internal" or (one.name == SIGNAL and (move.transmissions or move.then))
                for one, move in self.steps
            )
        )

    def _keeping(self, fact: Fact) -> Iterator[Condition]:
        formula, text = fact.formula, fact.text
        for handler, move in self.steps:
            effect = self.effect(handler, move)
            if fact.holder == SYSTEM:
                kept = self.token.is_conserved(handler, move) if self.token and formula is SINGLE() else f.FALSE
                yield self._at(handler, move, (), kept, text)
            if fact.holder == STATE:
                yield self._at(handler, move, (), f.expand(formula, effect.after), text)
            for one, then in effect.leaves:
                if fact.holder == (CONTROL if one.kind is None else SIGNAL):
                    packet = moments.becoming("then", then) | clocks.becoming(CONTROL, clocks.OF_STATE)
                    packet |= {KIND: f.constant(one.kind or 0)} | {cell.symbol: cell.value for cell in one.cells}
                    goal = f.expand(f.substitute(formula, {SENDER: ME, TO: one.to}), packet)
                    yield self._at(handler, move, [one.branch.test], goal, text)
        if fact.holder == STATE and (later := f.expand(formula, moments.becoming("now", LATER))) is not formula:
            yield MomentCondition(ELSEWHERE, self.protocol.handler("send").place, (), later, text)

    def _final(self, term: Term, kind: int | None = None) -> Term:
        return f.expand(f.substitute(term, {FROM: SENDER}), _PASTS | {KIND: f.constant(kind or 0)})

    def question(self, condition: Condition, facts: Sequence[Fact]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        assert isinstance(condition, MomentCondition) and all(fact.holder in condition.holders for fact in facts)
        step, kind = condition.step, condition.kind
        token = {SINGLE: and_(*self.token.consequences(step, kind))} if self.token else {}
        known = [
            f.expand(f.substitute(fact.formula, {TO: ME}), token | {IDLE: f.constant(step != TURN)}) for fact in facts
        ]
        symbols = frozenset().union(
            *(x.symbols for x in (*(x.formula for x in facts), condition.goal, *condition.assumed))
        )
        given = [*self.axioms(condition, symbols), *condition.assumed]
        return [self.final(x) for x in given], self.final(condition.goal), [self.final(x, kind) for x in known]

    def axioms(self, condition: Condition, symbols: frozenset[Symbol]) -> list[Term]:
        """Return those axioms of pasts and ghost counters that mention only the functions that occur."""
        symbols |= {DEST, f.COUNT.data, *_PASTS, moments.symbols_at("now")[1]}
        symbols |= set() if symbols.isdisjoint({moments.BEHIND, TAKEN}) else {*_packets}
        for related in _RELATED:
            symbols |= related if symbols & related else set()
        found = [*self._axioms(condition.step, self.load.replace("broad", "multi")), *moments.axioms(condition.step)]
        if self.load == "broadcast":
            found.append(forall([k, t, d], eq(DEST(k, t, d), self.under_load(DEST(k, t, d)))))
        return [x for x in (*found, NOT_ALONE) if x.symbols <= symbols]


_packets, _known, _messages, _addressed = zip(*map(moments.symbols_at, ("now", "then", "later")), strict=True)
_RELATED = (
    {*clocks.COUNTERS}, {*_packets}, {*_known},
    {*_messages, *moments.AMONG_ALL}, {*_addressed, *moments.AMONG_ADDRESSED},
)  # fmt: skip
"""Functions whose axioms are needed together."""
