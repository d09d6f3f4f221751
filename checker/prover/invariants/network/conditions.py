"""Verification conditions for a model with buffers, relays or signals. Each is about one step of the global state.

ME takes the step, THIS is the copy that it receives or delivers, and k.t is message t of process k.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from graphlib import CycleError, TopologicalSorter

from precede.checker.core.bounds import Bounds
from ...smt import terms as f
from ...smt.terms import Term, and_, exists, forall, implies, not_, or_
from ...symexec import values as v
from ...symexec.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, TO
from ...symexec.buffer_loops import OTHER_ENTRIES_STAY
from ...symexec.protocol import FROM, SIGNAL, Handler, Move, SymbolicProtocol
from ..base import axioms
from ..base.axioms import CLOCK, d, k, t
from ..base.candidates import Conjunct
from ..base.conditions import SYSTEM, WAITS_LONG_ENOUGH, WAITS_NO_LONGER, Condition, Theory, instantiation_hints
from ..base.templates import find_slots
from . import axioms as network_axioms
from . import loop_conditions
from .axioms import ARRIVED, HELD, KNOWN, OLDER, THIS, TRANSMITTED, TRANSMITTER, Transition
from .redundant_fields import find_redundant_fields

TRANSMITTED_ONCE = "each copy of a message is transmitted only once, and not before the send"
DELIVERS_OWN_PACKET = "receive delivers no other message than that of its packet"
DELIVERS_ARRIVED = "a step delivers only a message that has arrived and is not yet delivered"
NOT_ALONE = exists([d], not_(f.eq(d, ME)))
"""There is a second process. This is safe to assume, because a single process sends nothing."""


class NetworkConditions(Theory):
    """Generates the conditions of one protocol, for the load and the channels of `bounds`."""

    def __init__(self, protocol: SymbolicProtocol, bounds: Bounds) -> None:
        super().__init__(bounds.dests)
        self.protocol, self.channel, self.redundant_fields = protocol, bounds.channel, find_redundant_fields(protocol)
        self.finalise, self.basics = cache(self._finalise), network_axioms.basic_invariants(protocol)
        self.steps = {step: step.post_state(protocol) for step in network_axioms.find_transitions(protocol)}
        self.is_fifo = bounds.channel.startswith("fifo")
        copies = [(step, x) for step in self.steps for x in step.move.transmissions if x.kind is None]
        self.is_prompt = not protocol.relays and all(
            step.handler.name == "send" and x.number is NUMBER for step, x in copies
        )
        """Whether copies leave only in the step that sends their message."""
        basics = [
            one
            for text, formula in self.basics.items()
            for one in self.preservation_conditions(Conjunct(SYSTEM, formula, text))
        ]
        self.drains = loop_conditions.delivers_by_loops(protocol)
        emptied = loop_conditions.drained_conditions(self.steps) if self.drains else ()
        loops = [self._call_condition(*one) for one in (*emptied, *loop_conditions.termination_conditions(protocol))]
        waiting = [loop for loop in protocol.loops if not loop_conditions.drains_buffer(loop)]
        loops += [
            self._step_condition(*one)
            for loop in waiting
            for one in loop_conditions.blocked_conditions(loop, self.steps)
        ]
        self.loops_blocked = [forall([ME], self.finalise(loop_conditions.is_blocked(loop))) for loop in waiting]
        """Formulas that hold between calls: no waiting loop can iterate. The loop conditions prove them."""
        self.goals = {
            "CausalOrder": [*self._side_conditions(), *self._causal_order_conditions(), *map(loop_conditions.drop_loop_guard, basics)],
            "Integrity": [],
            "Delivery": [*self._delivery_conditions(), *loops], "NoNeedlessDelay": [*self._no_delay_conditions(), *loops],
        }  # fmt: skip
        self.vacuity_checks = [
            [
                self._step_condition(step, (), f.FALSE, "no send happens")
                for step in self.steps
                if step.handler.name == "send"
            ],
            [self._step_condition(step, (), f.FALSE, "no delivery happens") for step in self.steps if step.delivers],
        ]

    def _call_condition(
        self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str, has_copy: bool = False
    ) -> Condition:
        """Build a condition about any call of a method. `has_copy`: THIS copy has left, and ME has not delivered it."""
        given = (*network_axioms.called(self.protocol, handler), *assumed)
        return Condition(
            handler.name,
            handler.location,
            given,
            goal,
            text,
            has_copy,
            self.protocol.relays and handler.name == "receive",
        )

    def _step_condition(
        self, step: Transition, assumed: Sequence[Term], goal: Term, text: str, due: bool = True
    ) -> Condition:
        """Build a condition about a step that is taken. It may assume the side conditions and the channel's order."""
        given = [*(x for x in self.step_hypotheses(step) if due or x is not network_axioms.DELIVERABLE), *assumed]
        solution, _ = f.solve(step.move.bound, step.case)
        given = [f.substitute(one, solution) for one in given]
        return self._call_condition(step.handler, given, f.substitute(goal, solution), text, step.delivers)

    def step_hypotheses(self, step: Transition) -> Iterator[Term]:
        """Yield the formulas that hold when a step is taken without violating causal order."""
        handler = step.handler
        yield from (step.case, *_has_destination(step.move))
        yield from [HELD] * (handler.name != "receive") + [network_axioms.DELIVERABLE] if step.delivers else ()
        if self.is_fifo and handler.name == "receive" and not handler.choices:
            origin = k if self.protocol.relays else SENDER
            older = and_(TRANSMITTED(SENDER, t, ME), f.lt(t, NUMBER)) if self.is_prompt else OLDER(origin, t, *THIS)
            older = and_(older, f.eq(TRANSMITTER(k, t, ME), FROM)) if self.protocol.relays else older
            if self.channel == "fifo":  # a copy that has to wait may be overtaken
                older = and_(older, f.substitute(self.finalise(handler.enabled), {SENDER: origin, NUMBER: t}))
            yield forall([k, t], implies(older, ARRIVED(origin, t, ME)))
        if self.is_prompt and handler.name == "send" and self.channel == "rendezvous":
            yield forall([k, t, d], implies(TRANSMITTED(k, t, d), ARRIVED(k, t, d)))

    def _side_conditions(self) -> Iterator[Condition]:
        for handler in self.protocol.handlers:
            for formula, text, location in dict.fromkeys(handler.obligations):
                own = replace(self._call_condition(handler, [], formula, text), place=location)
                yield loop_conditions.AllCopiesCondition(**vars(own)) if text == OTHER_ENTRIES_STAY else own
            for move in handler.moves:
                yield self._call_condition(
                    handler, [move.guard], _copies_are_new(self.protocol, handler, move), TRANSMITTED_ONCE
                )
                for one in move.deliveries:
                    copy = (*one.item.items, ME)
                    goal, text = f.FALSE if handler.name == "send" else network_axioms.held(*copy), DELIVERS_ARRIVED
                    if handler.name == "receive":
                        goal, text = (
                            and_(f.all_equal(copy, THIS), DEST(*THIS) if self.protocol.relays else f.TRUE),
                            DELIVERS_OWN_PACKET,
                        )
                    yield self._call_condition(handler, [move.guard, one.test], goal, text)

    def _causal_order_conditions(self) -> Iterator[Condition]:
        for step in (step for step in self.steps if step.delivers):
            q, u = f.fresh(f.PROCESS), f.fresh(f.INT)
            read = step.case.symbols | {slot.symbol for slot in find_slots(self.protocol.control, CONTROL, CONTROL)}
            early = [
                axioms.last_missing(q, u),
                *instantiation_hints(frozenset(s for s in read if len(s.takes) < 4), q, u),
            ]
            yield self._step_condition(step, early, f.FALSE, WAITS_LONG_ENOUGH, due=False)

    def _no_delay_conditions(self) -> Iterator[Condition]:
        receive, internal = self.protocol.handler("receive"), self.protocol.handler("internal")
        takes = or_(
            *(exists(move.bound, and_(move.guard, network_axioms.delivers_this(move))) for move in internal.moves)
        )
        yield self._call_condition(
            receive, [network_axioms.DELIVERABLE], receive.enabled, WAITS_NO_LONGER, has_copy=True
        )
        if not self.drains:
            yield self._call_condition(
                internal, [network_axioms.DELIVERABLE, HELD, *self.loops_blocked], takes, WAITS_NO_LONGER, has_copy=True
            )

    def _delivery_conditions(self) -> Iterator[Condition]:
        """Yield the conditions for Delivery in fair runs with finitely many sends.

        From some time on no copy is transmitted, received or delivered any more. Suppose that a copy remains, and take
        one whose past is delivered everywhere. If it is in transit, it stays ready and so is received. Otherwise a
        signal is in transit or its holder can take an internal step. But signals die out, and each internal step
        transmits or delivers a copy, or is the last one. With relays, any copy in transit will do, provided that none
        ever waits. On unordered channels the signals of a model with loops may wait; then one must be ready.
        """
        receive, internal = self.protocol.handler("receive"), self.protocol.handler("internal")
        signal_handlers = [handler for handler in self.protocol.handlers if handler.name == SIGNAL]
        waits = not self.is_prompt or any(step.delivers and step.handler is not receive for step in self.steps)
        queued, moves = self.is_fifo, f.FALSE
        may_wait = self.protocol.is_stepwise and not queued
        if waits:
            kinds = [
                network_axioms.signal_symbols(self.protocol, kind)[0]
                for kind in range(len(signal_handlers))
                if _signals_die_out(signal_handlers)
            ]
            moves = or_(internal.enabled, *(exists(one.axes, one(*one.axes)) for one in kinds))
            if may_wait and kinds:
                ready = (
                    exists([ME], self.finalise(loop_conditions.can_receive_signal(self.protocol, one)))
                    for one in signal_handlers
                )
                moves = or_(internal.enabled, *ready)
            if self.protocol.relays:
                moves = or_(moves, exists([k, t, d], and_(TRANSMITTED(k, t, d), not_(ARRIVED(k, t, d)))))
            if timer := self.protocol.is_stepwise and loop_conditions.has_timer(self.protocol):
                yield from (
                    self._step_condition(*one) for one in loop_conditions.timer_conditions(self.protocol, self.steps)
                )
            for move in () if timer else internal.moves:
                goal, given = loop_conditions.moves_message(move), [move.guard, *_has_destination(move)]
                yield self._call_condition(internal, given, goal, "each internal step transmits or delivers a message")
        for handler in signal_handlers if (waits or queued) and not may_wait else ():
            yield self._call_condition(handler, [], handler.enabled, "a signal never waits")
        if self.protocol.relays or (queued and (not self.is_prompt or (waits and signal_handlers))):
            yield self._call_condition(receive, [], receive.enabled, "a copy never waits in its channel")
        first = forall([k, t, d], implies(and_(DEST(k, t, d), f.le(t, CLOCK(*THIS[:2], k))), f.le(t, KNOWN(d, k))))
        text = "a message whose predecessors are delivered "
        yield self._call_condition(
            receive, [first, network_axioms.DELIVERABLE], receive.enabled, text + "is received", has_copy=True
        )
        if not self.drains:
            yield self._call_condition(
                internal,
                [first, network_axioms.DELIVERABLE, HELD, *self.loops_blocked],
                moves,
                text + "leaves the receiver's buffer",
                True,
            )
        unsent = [
            f.substitute(first, {SENDER: ME}),
            network_axioms.sent(ME, NUMBER, TO),
            not_(TRANSMITTED(ME, NUMBER, TO)),
        ]
        yield self._call_condition(internal, [*unsent, *self.loops_blocked], moves, text + "is transmitted")

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        formula = f.expand(conjunct.formula, self.redundant_fields)
        for step, after in self.steps.items():
            name, move = step.handler.name, step.move
            if conjunct.holder == SYSTEM:
                given = [
                    _copies_are_new(self.protocol, step.handler, move),
                    *(x for s, x in step.copy_constraints if s in formula.symbols),
                ]
                if name == "start" or any(after.get(s, s(*s.axes)) is not s(*s.axes) for s in formula.symbols):
                    yield self._step_condition(step, given, f.expand(formula, after), conjunct.text)
            elif conjunct.holder == STATE:
                past = (
                    axioms.PAST_AFTER["receive"]
                    if step.delivers
                    else axioms.PAST_AFTER.get(name)
                    if name != "receive"
                    else None
                )
                changes = {cell.symbol: _simplify_under(step.case, cell.value) for cell in move.cells}
                changes |= axioms.define_past(STATE, past) if past else {}
                yield self._step_condition(step, (), f.expand(formula, changes), conjunct.text)
            for one in (one for one in move.transmissions if conjunct.holder == CONTROL and one.kind is None):
                unknown = axioms.SymbolicPast._make(axioms.past_symbols("an earlier send"))
                past = unknown._replace(known=partial(CLOCK.__call__, one.origin, one.number))
                changes = axioms.define_past(
                    CONTROL, axioms.STATE_PAST if name == "send" and (one.origin, one.number) == (ME, NUMBER) else past
                )
                about = f.substitute(formula, {SENDER: one.origin, NUMBER: one.number, TO: one.to})
                goal = f.expand(about, changes | {cell.symbol: cell.value for cell in one.cells})
                yield self._step_condition(step, [one.branch.test], goal, conjunct.text)

    def _finalise(self, term: Term) -> Term:
        return self.specialise(network_axioms.to_global(f.expand(term, self.redundant_fields)))

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step, the goal and the conjuncts, all over the global functions."""
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        known = [f.substitute(conjunct.formula, {TO: ME}) for conjunct in conjuncts]
        if isinstance(condition, loop_conditions.AllCopiesCondition):
            known = [
                loop_conditions.generalise_to_all_copies(self.finalise(x)) if conjunct.holder == CONTROL else x
                for conjunct, x in zip(conjuncts, known, strict=True)
            ]
        symbols = frozenset().union(*(x.symbols for x in (*known, condition.goal, *condition.assumed)))
        given = list(condition.assumed)
        if is_local := any(conjunct.holder != SYSTEM for conjunct in conjuncts) or not symbols.isdisjoint(
            axioms.COUNTERS
        ):
            symbols |= {axioms.LATEST}
            given += [axioms.DELIVERABLE] * (network_axioms.DELIVERABLE in given)
        is_global = any(conjunct.holder == SYSTEM for conjunct in conjuncts) or not condition.goal.symbols.isdisjoint(
            {KNOWN, TRANSMITTED, ARRIVED}
        )
        if is_global or not is_local:
            given += self.basics.values() if condition.step != "start" else ()
            given += [NOT_ALONE] + [axioms.SEND_HAS_OWN_PAST] * (condition.step == "send")
        else:
            given = [x for x in given if x is not network_axioms.DELIVERABLE]
        given = [*self.relevant_axioms(condition, symbols), *given]
        return list(map(self.finalise, given)), self.finalise(condition.goal), list(map(self.finalise, known))


def _simplify_under(case: Term, term: Term) -> Term:
    """Simplify the term under the assumption that `case` is true."""
    done = {x: truth for part in f.conjuncts(case) for x, truth in ((part, f.TRUE), (not_(part), f.FALSE))}

    def visit(x: Term) -> Term:
        if x not in done:
            done[x] = f.with_args(x, [visit(a) for a in x.args])
        return done[x]

    return visit(term)


def _has_destination(move: Move) -> Iterator[Term]:
    """Yield formulas which say that each message that the move may transmit has a destination."""
    for one in move.transmissions:
        if one.kind is None and one.number is not NUMBER and one.number.free.keys().isdisjoint(one.branch.bound):
            yield implies(f.le(f.ONE, one.number), exists([d], DEST(ME, one.number, d)))


def _copies_are_new(protocol: SymbolicProtocol, handler: Handler, move: Move) -> Term:
    """Return the formula "the move transmits only messages that ME has, and no copy for a second time"."""
    ways = network_axioms.find_transmissions(move, None, (k, t, d))
    at_hand = and_(f.eq(k, ME), axioms.within(t, NUMBER if handler.name == "send" else KNOWN(ME, ME)))
    if not protocol.relays:
        at_hand = and_(at_hand, DEST(k, t, d))
    elif handler.name == "receive":
        at_hand = or_(at_hand, f.all_equal((k, t), THIS[:2]))
    each = (forall([k, t, d, *way.bound], implies(way.test, and_(at_hand, not_(TRANSMITTED(k, t, d))))) for way in ways)
    return and_(*each, forall([k, t, d], not_(v.has_several(ways))))


def _signals_die_out(handlers: Sequence[Handler]) -> bool:
    """Return whether no signal causes another of its kind, not even through signals of other kinds."""
    moves = {
        one.kind: [*one.moves, *(x for move in one.moves if move.next_loop for x in move.next_loop.moves)]
        for one in handlers
    }
    caused = {kind: {x.kind for move in some for x in move.transmissions} for kind, some in moves.items()}
    try:
        TopologicalSorter(caused).prepare()
    except CycleError:
        return False
    return True
