"""Verification conditions for a model with buffers, relays or signals. Each is about one step of the global state.

ME takes the step, THIS is the copy that it receives or delivers, and k.t is message t of process k.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from graphlib import CycleError, TopologicalSorter

from ...bounds import Bounds
from ..lifting import terms as f
from ..lifting import values as v
from ..lifting.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, TO
from ..lifting.protocol import FROM, SIGNAL, Handler, Move, Protocol
from ..lifting.stepwise import STAY
from ..lifting.terms import Term, and_, exists, forall, implies, not_, or_
from . import clocks, loop_conditions, network, rest
from .buffers import originals
from .clocks import CLOCK, d, k, t
from .conditions import NO_LONGER, SO_LONG, SYSTEM, Condition, Theory, mentions
from .guesses import Fact
from .meanings import slots
from .network import ARRIVED, BY, HELD, KNOWN, LEFT, OLDER, THIS, Transition

ONCE = "each copy of a message is transmitted only once, and not before the send"
OF_PACKET = "receive delivers no other message than that of its packet"
HAS_ARRIVED = "a step delivers only a message that has arrived and is not yet delivered"
NOT_ALONE = exists([d], not_(f.eq(d, ME)))
"""There is a second process. This is safe to assume, because a single process sends nothing."""


class NetworkConditions(Theory):
    """Generates the conditions of one protocol, for the load and the channels of `bounds`."""

    def __init__(self, protocol: Protocol, bounds: Bounds) -> None:
        super().__init__(bounds.dests)
        self.protocol, self.channel, self.originals = protocol, bounds.channel, originals(protocol)
        self.final, self.basics = cache(self._final), network.basics(protocol)
        self.steps = {step: step.after(protocol) for step in network.transitions(protocol)}
        self.keeps_order = bounds.channel.startswith("fifo")
        copies = [(step, x) for step in self.steps for x in step.move.transmissions if x.kind is None]
        self.prompt = not protocol.relays and all(
            step.handler.name == "send" and x.number is NUMBER for step, x in copies
        )
        """Whether copies leave only in the step that sends their message."""
        basics = [one for text, formula in self.basics.items() for one in self.keeping(Fact(SYSTEM, formula, text))]
        self.drains = loop_conditions.delivers_by_loops(protocol)
        emptied = loop_conditions.nothing_due_stays(self.steps) if self.drains else ()
        loops = [self._in(*one) for one in (*emptied, *loop_conditions.loops_end(protocol))]
        waiting = [loop for loop in protocol.loops if not loop_conditions.drains(loop)]
        loops += [self._at(*one) for loop in waiting for one in rest.stays_quiet(loop, self.steps)]
        self.quiet = [forall([ME], self.final(rest.is_quiet(loop))) for loop in waiting]
        """Formulas that hold between calls: no waiting loop can iterate. The loop conditions prove them."""
        self.goals = {
            "CausalOrder": [*self._obligations(), *self._safety(), *map(loop_conditions.without_guard, basics)],
            "Integrity": [],
            "Delivery": [*self._progress(), *loops], "NoNeedlessDelay": [*self._readiness(), *loops],
        }  # fmt: skip
        self.absurd = [
            [self._at(step, (), f.FALSE, "no send happens") for step in self.steps if step.handler.name == "send"],
            [self._at(step, (), f.FALSE, "no delivery happens") for step in self.steps if step.delivers],
        ]

    def _in(
        self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str, has_copy: bool = False
    ) -> Condition:
        """Build a condition about any call of a method. `has_copy`: THIS copy has left, and ME has not delivered it."""
        given = (*network.called(self.protocol, handler), *assumed)
        return Condition(
            handler.name, handler.place, given, goal, text, has_copy, self.protocol.relays and handler.name == "receive"
        )

    def _at(self, step: Transition, assumed: Sequence[Term], goal: Term, text: str, due: bool = True) -> Condition:
        """Build a condition about a step that is taken. It may assume the side conditions and the channel's order."""
        given = [*(x for x in self.taken(step) if due or x is not network.DUE), *assumed]
        solution, _ = f.solve(step.move.bound, step.case)
        given = [f.substitute(one, solution) for one in given]
        return self._in(step.handler, given, f.substitute(goal, solution), text, step.delivers)

    def taken(self, step: Transition) -> Iterator[Term]:
        """Yield the formulas that hold when a step is taken without violating causal order."""
        handler = step.handler
        yield from (step.case, *_addressed(step.move))
        yield from [HELD] * (handler.name != "receive") + [network.DUE] if step.delivers else ()
        if self.keeps_order and handler.name == "receive" and not handler.choices:
            origin = k if self.protocol.relays else SENDER
            older = and_(LEFT(SENDER, t, ME), f.lt(t, NUMBER)) if self.prompt else OLDER(origin, t, *THIS)
            older = and_(older, f.eq(BY(k, t, ME), FROM)) if self.protocol.relays else older
            if self.channel == "fifo":  # a copy that has to wait may be overtaken
                older = and_(older, f.substitute(self.final(handler.enabled), {SENDER: origin, NUMBER: t}))
            yield forall([k, t], implies(older, ARRIVED(origin, t, ME)))
        if self.prompt and handler.name == "send" and self.channel == "rendezvous":
            yield forall([k, t, d], implies(LEFT(k, t, d), ARRIVED(k, t, d)))

    def _obligations(self) -> Iterator[Condition]:
        for handler in self.protocol.handlers:
            for formula, text, place in dict.fromkeys(handler.obligations):
                own = replace(self._in(handler, [], formula, text), place=place)
                yield loop_conditions.AboutAllCopies(**vars(own)) if text == STAY else own
            for move in handler.moves:
                yield self._in(handler, [move.guard], _copies_are_new(self.protocol, handler, move), ONCE)
                for one in move.deliveries:
                    copy = (*one.item.items, ME)
                    goal, text = f.FALSE if handler.name == "send" else network.held(*copy), HAS_ARRIVED
                    if handler.name == "receive":
                        goal, text = (
                            and_(f.same(copy, THIS), DEST(*THIS) if self.protocol.relays else f.TRUE),
                            OF_PACKET,
                        )
                    yield self._in(handler, [move.guard, one.test], goal, text)

    def _safety(self) -> Iterator[Condition]:
        for step in (step for step in self.steps if step.delivers):
            q, u = f.fresh(f.PROCESS), f.fresh(f.INT)
            read = step.case.symbols | {slot.symbol for slot in slots(self.protocol.control, CONTROL, CONTROL)}
            early = [clocks.last_missing(q, u), *mentions(frozenset(s for s in read if len(s.takes) < 4), q, u)]
            yield self._at(step, early, f.FALSE, SO_LONG, due=False)

    def _readiness(self) -> Iterator[Condition]:
        receive, internal = self.protocol.handler("receive"), self.protocol.handler("internal")
        takes = or_(*(exists(move.bound, and_(move.guard, network.delivers_this(move))) for move in internal.moves))
        yield self._in(receive, [network.DUE], receive.enabled, NO_LONGER, has_copy=True)
        if not self.drains:
            yield self._in(internal, [network.DUE, HELD, *self.quiet], takes, NO_LONGER, has_copy=True)

    def _progress(self) -> Iterator[Condition]:
        """Yield the conditions for Delivery in fair runs with finitely many sends.

        From some time on no copy is transmitted, received or delivered any more. Suppose that a copy remains, and take
        one whose past is delivered everywhere. If it is in transit, it stays ready and so is received. Otherwise a
        signal is in transit or its holder can take an internal step. But signals die out, and each internal step
        transmits or delivers a copy, or is the last one. With relays, any copy in transit will do, provided that none
        ever waits. On unordered channels the signals of a model with loops may wait; then one must be ready.
        """
        receive, internal = self.protocol.handler("receive"), self.protocol.handler("internal")
        takers = [handler for handler in self.protocol.handlers if handler.name == SIGNAL]
        waits = not self.prompt or any(step.delivers and step.handler is not receive for step in self.steps)
        queued, moves = self.keeps_order, f.FALSE
        may_wait = self.protocol.is_stepwise and not queued
        if waits:
            kinds = [network.signals(self.protocol, kind)[0] for kind in range(len(takers)) if _die_out(takers)]
            moves = or_(internal.enabled, *(exists(one.axes, one(*one.axes)) for one in kinds))
            if may_wait and kinds:
                ready = (exists([ME], self.final(rest.takes_signal(self.protocol, one))) for one in takers)
                moves = or_(internal.enabled, *ready)
            if self.protocol.relays:
                moves = or_(moves, exists([k, t, d], and_(LEFT(k, t, d), not_(ARRIVED(k, t, d)))))
            if timer := self.protocol.is_stepwise and rest.has_timer(self.protocol):
                yield from (self._at(*one) for one in rest.timer_stops(self.protocol, self.steps))
            for move in () if timer else internal.moves:
                goal, given = loop_conditions.moves_message(move), [move.guard, *_addressed(move)]
                yield self._in(internal, given, goal, "each internal step transmits or delivers a message")
        for handler in takers if (waits or queued) and not may_wait else ():
            yield self._in(handler, [], handler.enabled, "a signal never waits")
        if self.protocol.relays or (queued and (not self.prompt or (waits and takers))):
            yield self._in(receive, [], receive.enabled, "a copy never waits in its channel")
        first = forall([k, t, d], implies(and_(DEST(k, t, d), f.le(t, CLOCK(*THIS[:2], k))), f.le(t, KNOWN(d, k))))
        text = "a message whose predecessors are delivered "
        yield self._in(receive, [first, network.DUE], receive.enabled, text + "is received", has_copy=True)
        if not self.drains:
            yield self._in(
                internal, [first, network.DUE, HELD, *self.quiet], moves, text + "leaves the receiver's buffer", True
            )
        unsent = [f.substitute(first, {SENDER: ME}), network.sent(ME, NUMBER, TO), not_(LEFT(ME, NUMBER, TO))]
        yield self._in(internal, [*unsent, *self.quiet], moves, text + "is transmitted")

    def _keeping(self, fact: Fact) -> Iterator[Condition]:
        formula = f.expand(fact.formula, self.originals)
        for step, after in self.steps.items():
            name, move = step.handler.name, step.move
            if fact.holder == SYSTEM:
                given = [
                    _copies_are_new(self.protocol, step.handler, move),
                    *(x for s, x in step.carried if s in formula.symbols),
                ]
                if name == "start" or any(after.get(s, s(*s.axes)) is not s(*s.axes) for s in formula.symbols):
                    yield self._at(step, given, f.expand(formula, after), fact.text)
            elif fact.holder == STATE:
                past = (
                    clocks.AFTER["receive"] if step.delivers else clocks.AFTER.get(name) if name != "receive" else None
                )
                changes = {cell.symbol: _in_case(step.case, cell.value) for cell in move.cells}
                changes |= clocks.becoming(STATE, past) if past else {}
                yield self._at(step, (), f.expand(formula, changes), fact.text)
            for one in (one for one in move.transmissions if fact.holder == CONTROL and one.kind is None):
                unknown = clocks.Cut._make(clocks.symbols_of("an earlier send"))
                past = unknown._replace(known=partial(CLOCK.__call__, one.origin, one.number))
                changes = clocks.becoming(
                    CONTROL, clocks.OF_STATE if name == "send" and (one.origin, one.number) == (ME, NUMBER) else past
                )
                about = f.substitute(formula, {SENDER: one.origin, NUMBER: one.number, TO: one.to})
                goal = f.expand(about, changes | {cell.symbol: cell.value for cell in one.cells})
                yield self._at(step, [one.branch.test], goal, fact.text)

    def _final(self, term: Term) -> Term:
        return self.under_load(network.in_system(f.expand(term, self.originals)))

    def question(self, condition: Condition, facts: Sequence[Fact]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step, the goal and the conjuncts, all over the global functions."""
        assert all(fact.holder in condition.holders for fact in facts)
        known = [f.substitute(fact.formula, {TO: ME}) for fact in facts]
        if isinstance(condition, loop_conditions.AboutAllCopies):
            known = [
                loop_conditions.of_all_copies(self.final(x)) if fact.holder == CONTROL else x
                for fact, x in zip(facts, known, strict=True)
            ]
        symbols = frozenset().union(*(x.symbols for x in (*known, condition.goal, *condition.assumed)))
        given = list(condition.assumed)
        if is_local := any(fact.holder != SYSTEM for fact in facts) or not symbols.isdisjoint(clocks.COUNTERS):
            symbols |= {clocks.LATEST}
            given += [clocks.DUE] * (network.DUE in given)
        is_global = any(fact.holder == SYSTEM for fact in facts) or not condition.goal.symbols.isdisjoint(
            {KNOWN, LEFT, ARRIVED}
        )
        if is_global or not is_local:
            given += self.basics.values() if condition.step != "start" else ()
            given += [NOT_ALONE] + [clocks.STAMPED] * (condition.step == "send")
        else:
            given = [x for x in given if x is not network.DUE]
        given = [*self.axioms(condition, symbols), *given]
        return list(map(self.final, given)), self.final(condition.goal), list(map(self.final, known))


def _in_case(case: Term, term: Term) -> Term:
    """Simplify the term under the assumption that `case` is true."""
    done = {x: truth for part in f.conjuncts(case) for x, truth in ((part, f.TRUE), (not_(part), f.FALSE))}

    def visit(x: Term) -> Term:
        if x not in done:
            done[x] = f.rebuilt(x, [visit(a) for a in x.args])
        return done[x]

    return visit(term)


def _addressed(move: Move) -> Iterator[Term]:
    """Yield formulas which say that each message that the move may transmit has a destination."""
    for one in move.transmissions:
        if one.kind is None and one.number is not NUMBER and one.number.free.keys().isdisjoint(one.branch.bound):
            yield implies(f.le(f.ONE, one.number), exists([d], DEST(ME, one.number, d)))


def _copies_are_new(protocol: Protocol, handler: Handler, move: Move) -> Term:
    """Return the formula "the move transmits only messages that ME has, and no copy for a second time"."""
    ways = network.transmitted(move, None, (k, t, d))
    at_hand = and_(f.eq(k, ME), clocks.within(t, NUMBER if handler.name == "send" else KNOWN(ME, ME)))
    if not protocol.relays:
        at_hand = and_(at_hand, DEST(k, t, d))
    elif handler.name == "receive":
        at_hand = or_(at_hand, f.same((k, t), THIS[:2]))
    each = (forall([k, t, d, *way.bound], implies(way.test, and_(at_hand, not_(LEFT(k, t, d))))) for way in ways)
    return and_(*each, forall([k, t, d], not_(v.several(ways))))


def _die_out(takers: Sequence[Handler]) -> bool:
    """Return whether no signal causes another of its kind, not even through signals of other kinds."""
    moves = {one.kind: [*one.moves, *(x for move in one.moves if move.then for x in move.then.moves)] for one in takers}
    caused = {kind: {x.kind for move in some for x in move.transmissions} for kind, some in moves.items()}
    try:
        TopologicalSorter(caused).prepare()
    except CycleError:
        return False
    return True
