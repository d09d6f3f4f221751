"""Lists what Z3 must prove about single steps so that a model with buffers, relays or signals is correct in all runs.

For example, CausalOrder needs "no step delivers a message while an earlier one to the same process is missing". ME
takes the step, THIS is the copy (a message to one destination) that it receives or delivers, and k.t is message t of k.
A signal is a control message. A `Handler` is a method of the model as formulas; each `Move` of it is one guarded
command. A step (`Transition`) is a move, split by whether it delivers. A condition about a *call* assumes only that the
method is invoked; one about a *step* also assumes that this step is taken.

Other modules have the conditions about loops (loop_conditions.py), about packets that carry further messages
(batch_conditions.py), and about liveness with crashes or second copies (crash_conditions.py).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from graphlib import CycleError, TopologicalSorter

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import DEST, Term, and_, exists, forall, implies, not_, or_
from ...symexec import values as sym
from ...symexec.encoding.shapes import has_groups
from ...symexec.loops.loop_steps import OTHER_ENTRIES_STAY
from ...symexec.operations.iteration import ONLY_ONE
from ...symexec.translation.handlers import ITERATION, Handler, Move, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, FROM, ME, NUMBER, SENDER, SIGNAL, STATE, TO
from ..base import axioms as base
from ..base.axioms import CLOCK, d, k, past_symbols, t
from ..base.conditions import instantiation_hints
from ..slots import find_slots
from ..theory import SYSTEM, WAITS_LONG_ENOUGH, WAITS_NO_LONGER, Condition, Conjunct, Theory, has_only_built_in_goals
from . import axioms as network
from . import batch_conditions, crash_conditions
from .axioms import AHEAD, ARRIVED, HELD, KNOWN, OLDER, THIS, TRANSMITTED, TRANSMITTER, Transition, moves_message
from .loop_conditions import (
    blocked_conditions,
    can_receive_signal,
    delivers_by_loops,
    drained_conditions,
    drains_buffer,
    has_timer,
    is_blocked,
    termination_conditions,
    timer_conditions,
)
from .redundant_fields import VARYING, find_redundant_fields, find_varying_fields

TRANSMITTED_ONCE = "each copy of a message is transmitted only once, and not before the send"
HAS_MESSAGE = "a step transmits only messages that it sends, has received, or has in its causal past"
DELIVERS_ONCE = "receive delivers no other message than that of its packet, and that only once"
DELIVERS_OWN_PACKET = "receive delivers no other message than that of its packet"
DELIVERS_ARRIVED = "a step delivers only a message that has arrived and is not yet delivered"
NOT_ALONE = exists([d], not_(smt.eq(d, ME)))
"""There is a second process. This is safe to assume, because a single process sends nothing."""


class NetworkConditions(Theory):
    """Generates the conditions of one protocol, for the load and the channels of `bounds`."""

    def __init__(self, protocol: SymbolicProtocol, bounds: Bounds) -> None:
        """Collect the conditions of each property in `goals`. `steps` maps each step to the global state after it."""
        super().__init__(bounds)
        self.protocol, self.redundant_fields = protocol, find_redundant_fields(protocol)
        self.traffic, self.varying_fields = protocol.traffic, find_varying_fields(protocol, self.redundant_fields)
        self.globalise, self.basic_invariants = cache(self._globalise), network.basic_invariants(protocol)
        """Facts of every model, such as "a delivered message has arrived"; proved along with CausalOrder."""
        self.steps = {step: step.post_state(protocol) for step in network.find_transitions(protocol)}
        self.is_fifo = bounds.channel.startswith("fifo")
        copies = [(step, x) for step in self.steps for x in step.move.transmissions if x.kind is None]
        self.is_prompt = not protocol.relays and all(s.handler.name == "send" and x.number is NUMBER for s, x in copies)
        """Whether `send` transmits all copies itself, so that none is relayed or waits at its sender."""
        # Queries may assume the basic invariants, so their induction steps become goals of CausalOrder.
        conjuncts = (Conjunct(SYSTEM, formula, text) for text, formula in self.basic_invariants.items())
        basics = [one for conjunct in conjuncts for one in self.preservation_conditions(conjunct)]
        self.delivers_by_loops = delivers_by_loops(protocol)
        # Delivery and NoNeedlessDelay also need the conditions about loops.
        drained = drained_conditions(protocol, self.steps) if self.delivers_by_loops else ()
        loop_conditions = [self._call_condition(*one) for one in (*drained, *termination_conditions(protocol))]
        waiting_loops = [loop for loop in protocol.loops if not drains_buffer(loop)]
        loop_conditions += [
            self._step_condition(*one) for loop in waiting_loops for one in blocked_conditions(loop, self.steps)
        ]
        self.loops_blocked = [forall([ME], self.globalise(is_blocked(loop))) for loop in waiting_loops]
        """Formulas that hold between calls: no waiting loop can iterate. The loop conditions prove them."""
        self.goals = {
            "CausalOrder": [*self._side_conditions(), *self._causal_order_conditions(), *map(drop_loop_guard, basics)],
            "Integrity": [],
            "NoNeedlessDelay": [*self._no_delay_conditions(), *loop_conditions],
        }
        self._loop_conditions = loop_conditions
        if self.traffic.second_copies:
            self.goals["Delivery"] = self.liveness_conditions("Delivery", bounds.without_faults())
        else:
            self.goals["Delivery"] = [*self._delivery_conditions(), *loop_conditions]
        sends = [step for step in self.steps if step.handler.name == "send"]
        self.vacuity_checks = [
            [self._step_condition(step, (), smt.FALSE, "no send happens") for step in sends],
            [self._step_condition(step, (), smt.FALSE, "no delivery happens") for step in self.steps if step.delivers],
        ]

    def covers(self, problem: Problem) -> bool:
        """Return whether no set of processes is used as a key; this theory has no counters for groups."""
        protocol = self.protocol
        return super().covers(problem) and not has_groups(protocol.state, protocol.control, *protocol.signals)

    def _may_read(self, holder: str, symbol: smt.Symbol) -> bool:
        return network.is_global(self.protocol, symbol) if holder == SYSTEM else super()._may_read(holder, symbol)

    def liveness_conditions(self, name: str, bounds: Bounds) -> list[Condition]:
        """Return the conditions of Delivery or Agreement that rely neither on signals nor on any one process."""
        found = crash_conditions.generate_conditions(self.protocol, name, bounds)
        return [*(self._call_condition(*one) for one in found), *self._loop_conditions]

    def _call_condition(
        self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str, has_copy: bool = False
    ) -> Condition:
        """Build a condition about any call of a method. `has_copy`: THIS copy has left, and ME has not delivered it."""
        given = (*network.call_hypotheses(self.protocol, handler), *assumed)
        if any(one.text == ONLY_ONE for one in handler.obligations):  # as for `(d,) = message.dests`
            given += tuple(x for move in handler.moves for x in _has_destination(move))
        may_relay = self.protocol.relays and handler.name == "receive"
        return Condition(handler.name, handler.location, given, goal, text, has_copy, may_relay)

    def _step_condition(
        self, step: Transition, assumed: Sequence[Term], goal: Term, text: str, in_order: bool = True
    ) -> Condition:
        """Build a condition about a step. With `in_order`, assume that a delivery in it respects causal order."""
        given = [*(x for x in self.step_hypotheses(step) if in_order or x is not network.DELIVERABLE), *assumed]
        # Eliminate the move's variables that an equation determines, such as the key of the delivered entry.
        solution, _ = smt.solve(step.move.bound, step.case)
        given = [smt.substitute(one, solution) for one in given]
        return self._call_condition(step.handler, given, smt.substitute(goal, solution), text, step.delivers)

    def step_hypotheses(self, step: Transition) -> Iterator[Term]:
        """Yield the formulas that hold when a step is taken without violating causal order.

        These are its guard, causal order if it delivers, and what the channel guarantees.
        """
        handler = step.handler
        yield from (step.case, *_has_destination(step.move))
        if step.delivers:
            if handler.name != "receive":
                yield HELD
            if not (self.traffic.batches and handler.name == "receive"):  # the step itself delivers what is missing
                yield network.DELIVERABLE
        if self.traffic.second_copies:
            yield forall([k, t], self._link_order(handler, k, t))
        elif self.is_fifo and handler.name == "receive" and not handler.choices:
            # FIFO: each older copy on this channel has arrived. With relays, the channel is that of the transmitter
            # FROM, and carries messages of any origin k.
            origin = k if self.protocol.relays else SENDER
            older = and_(TRANSMITTED(SENDER, t, ME), smt.lt(t, NUMBER)) if self.is_prompt else OLDER(origin, t, *THIS)
            older = and_(older, smt.eq(TRANSMITTER(k, t, ME), FROM)) if self.protocol.relays else older
            if self.channel == "fifo":  # a copy that has to wait may be overtaken
                older = and_(older, smt.substitute(self.globalise(handler.enabled), {SENDER: origin, NUMBER: t}))
            yield forall([k, t], implies(older, ARRIVED(origin, t, ME)))
        if self.is_prompt and handler.name == "send" and self.channel == "rendezvous":
            yield forall([k, t, d], implies(TRANSMITTED(k, t, d), ARRIVED(k, t, d)))

    def _link_order(self, handler: Handler, k: Term, t: Term) -> Term:
        """Return what a FIFO link guarantees of k.t when the handler is called, in a model with second copies.

        If k.t left FROM before the first packet of THIS, it has arrived, unless a packet that waits may be overtaken.
        """
        if not self.is_fifo or handler.name != "receive" or (self.channel == "fifo" and not is_valid(handler.enabled)):
            return smt.TRUE
        return implies(AHEAD(k, t, *THIS, FROM), ARRIVED(k, t, ME))

    def _side_conditions(self) -> Iterator[Condition]:
        """Yield the obligations of the translation, and conditions that no copy is transmitted or delivered twice."""
        for handler in self.protocol.handlers:
            for formula, text, location in dict.fromkeys(handler.obligations):
                own = replace(self._call_condition(handler, [], formula, text), place=location)
                needs_all = text == OTHER_ENTRIES_STAY or (handler.name != "receive" and self._reads_stamps(formula))
                yield AllCopiesCondition(**vars(own)) if needs_all else own
            for move in handler.moves:
                are_new = _copies_are_new(self.protocol, handler, move)
                text = HAS_MESSAGE if self.traffic.second_copies else TRANSMITTED_ONCE
                yield self._call_condition(handler, [move.guard], are_new, text)
                if self.traffic.batches and handler.name == "receive":
                    yield from (self._call_condition(*x) for x in batch_conditions.integrity_conditions(handler, move))
                    continue
                for one in move.deliveries:
                    goal, text = self._may_deliver(handler, (*one.item.items, ME))
                    yield self._call_condition(handler, [move.guard, one.test], goal, text)

    def _reads_stamps(self, formula: Term) -> bool:
        """Return whether a formula about the state reads the control information of buffered copies."""
        stamps = {network.global_symbol(slot.symbol) for slot in find_slots(self.protocol.control, CONTROL, CONTROL)}
        return not self.traffic.second_copies and not stamps.isdisjoint(
            smt.expand(formula, self.redundant_fields).symbols
        )

    def _may_deliver(self, handler: Handler, copy: tuple[Term, ...]) -> tuple[Term, str]:
        """Return what must be true of a copy whose message the method delivers, with its description."""
        if handler.name != "receive":
            return smt.FALSE if handler.name == "send" else network.held(*copy), DELIVERS_ARRIVED
        is_own = and_(smt.all_equal(copy, THIS), DEST(*THIS) if self.protocol.relays else smt.TRUE)
        if self.traffic.second_copies:
            return and_(is_own, not_(network.delivered(*THIS))), DELIVERS_ONCE
        return is_own, DELIVERS_OWN_PACKET

    def _causal_order_conditions(self) -> Iterator[Condition]:
        """Yield for each delivering step the condition that it is impossible while a causal predecessor is missing."""
        for step in (step for step in self.steps if step.delivers):
            if self.traffic.batches and step.handler.name == "receive":
                yield from (self._step_condition(*one) for one in batch_conditions.order_conditions(step))
                continue
            q, u = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
            symbols = step.case.symbols | {slot.symbol for slot in find_slots(self.protocol.control, CONTROL, CONTROL)}
            # Assume that a predecessor q.u is missing, point Z3 to the entries about it, and derive false.
            too_early = [base.last_missing(q, u)]
            too_early += instantiation_hints(frozenset(s for s in symbols if len(s.takes) < 4), q, u)
            too_early += [self._link_order(step.handler, q, u)] if self.traffic.second_copies else []
            yield self._step_condition(step, too_early, smt.FALSE, WAITS_LONG_ENOUGH, in_order=False)

    def _no_delay_conditions(self) -> Iterator[Condition]:
        """Yield the conditions for NoNeedlessDelay: a deliverable copy is accepted, and can leave the buffer."""
        receive, internal = self.protocol.handler("receive"), self.protocol.handler("internal")
        takes = or_(*(exists(move.bound, and_(move.guard, network.delivers_this(move))) for move in internal.moves))
        yield self._call_condition(receive, [network.DELIVERABLE], receive.enabled, WAITS_NO_LONGER, has_copy=True)
        if not self.delivers_by_loops:
            held = [network.DELIVERABLE, HELD, *self.loops_blocked]
            yield self._call_condition(internal, held, takes, WAITS_NO_LONGER, has_copy=True)

    def _delivery_conditions(self) -> Iterator[Condition]:
        """Yield the conditions for Delivery in fair runs with finitely many sends.

        In such a run copies eventually stop moving. Suppose that some are undelivered then, and take one whose whole
        past is delivered. The conditions make each place where it could be stuck contradictory:

        - In transit: `receive` accepts it, so by fairness it moves. (With relays, `receive` must accept every copy.)
        - In a buffer of its sender or receiver: a signal is in transit or that process can take an internal step. But
          signals die out, and each internal step moves a copy or is the last one.

        Signals must never wait, except for a model with loops on unordered channels: there one must be acceptable.
        """
        receive, internal = self.protocol.handler("receive"), self.protocol.handler("internal")
        signal_handlers = [handler for handler in self.protocol.handlers if handler.name == SIGNAL]
        has_buffers = not self.is_prompt or any(step.delivers and step.handler is not receive for step in self.steps)
        fifo, progress = self.is_fifo, smt.FALSE
        signals_may_wait = self.protocol.is_stepwise and not fifo
        if has_buffers:
            progress = self._can_progress(signal_handlers, signals_may_wait)
            yield from self._internal_steps_cease_conditions()
        for handler in signal_handlers if (has_buffers or fifo) and not signals_may_wait else ():
            yield self._call_condition(handler, [], handler.enabled, "a signal never waits")
        if self.protocol.relays or (fifo and (not self.is_prompt or (has_buffers and signal_handlers))):
            yield self._call_condition(receive, [], receive.enabled, "a copy never waits in its channel")
        past_delivered = forall(
            [k, t, d], implies(and_(DEST(k, t, d), smt.le(t, CLOCK(*THIS[:2], k))), smt.le(t, KNOWN(d, k)))
        )
        text = "a message whose predecessors are delivered "
        oldest = [past_delivered, network.DELIVERABLE]
        yield self._call_condition(receive, oldest, receive.enabled, text + "is received", has_copy=True)
        if not self.delivers_by_loops:
            held = [*oldest, HELD, *self.loops_blocked]
            yield self._call_condition(internal, held, progress, text + "leaves the receiver's buffer", has_copy=True)
        unsent = [
            smt.substitute(past_delivered, {SENDER: ME}),
            network.sent(ME, NUMBER, TO),
            not_(TRANSMITTED(ME, NUMBER, TO)),
        ]
        yield self._call_condition(internal, [*unsent, *self.loops_blocked], progress, text + "is transmitted")

    def _can_progress(self, signal_handlers: list[Handler], signals_may_wait: bool) -> Term:
        """Return the formula "a step is possible that cannot be repeated for ever", which excludes being stuck."""
        ways = [self.protocol.handler("internal").enabled]
        for kind, handler in enumerate(signal_handlers if _signals_die_out(signal_handlers) else ()):
            if signals_may_wait:
                ways.append(exists([ME], self.globalise(can_receive_signal(self.protocol, handler))))
            else:
                in_transit = network.signal_symbols(self.protocol, kind).one
                ways.append(exists(in_transit.axes, in_transit(*in_transit.axes)))
        if self.protocol.relays:
            ways.append(exists([k, t, d], and_(TRANSMITTED(k, t, d), not_(ARRIVED(k, t, d)))))
        return or_(*ways)

    def _internal_steps_cease_conditions(self) -> Iterator[Condition]:
        """Yield the conditions that a run with finitely many sends has finitely many internal steps."""
        if self.protocol.is_stepwise and has_timer(self.protocol):
            yield from (self._step_condition(*one) for one in timer_conditions(self.protocol, self.steps))
            return
        internal = self.protocol.handler("internal")
        for move in internal.moves:
            goal, given = moves_message(self.protocol, move), [move.guard, *_has_destination(move)]
            yield self._call_condition(internal, given, goal, "each internal step transmits or delivers a message")

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        """Yield the induction steps for a conjunct about the whole system, one state, or the metadata of a copy."""
        formula = smt.expand(conjunct.formula, self.redundant_fields)
        for step, post_state in self.steps.items():
            name, move = step.handler.name, step.move
            if conjunct.holder == SYSTEM:
                # The goal is the conjunct in the state after the step. A step that changes none of its functions
                # preserves it trivially.
                given = [_copies_are_new(self.protocol, step.handler, move)]
                if not self.traffic.second_copies:
                    given += [x for s, x in step.copy_constraints if s in formula.symbols]
                if name == "start" or any(post_state.get(s, s(*s.axes)) is not s(*s.axes) for s in formula.symbols):
                    found = self._step_condition(step, given, smt.expand(formula, post_state), conjunct.text)
                    # A loop may discard an entry that its metadata shows to be a duplicate.
                    may_discard = drains_buffer(step.handler) and move.next_loop and not step.delivers
                    yield AllCopiesCondition(**vars(found)) if may_discard else found
            elif conjunct.holder == STATE:
                # Only the state of ME changes. Its past grows at a send or a delivery, and not at a mere arrival.
                past = None if name == "receive" else base.PAST_AFTER.get(name)
                past = base.PAST_AFTER["receive"] if step.delivers else past
                changes = {cell.symbol: _simplify_under(step.case, cell.value) for cell in move.cells}
                changes |= base.define_past(STATE, past) if past else {}
                yield self._step_condition(step, (), smt.expand(formula, changes), conjunct.text)
            for one in (one for one in move.transmissions if conjunct.holder == CONTROL and one.kind is None):
                # A copy's metadata never changes, so the conjunct is proved once, when the copy leaves. That may be
                # long after the send; of the past of that send, only its clock is then known.
                arbitrary_past = base.SymbolicPast._make(base.past_symbols("an earlier send"))
                past = arbitrary_past._replace(known=partial(CLOCK.__call__, one.origin, one.number))
                is_new = name == "send" and (one.origin, one.number) == (ME, NUMBER)
                changes = base.define_past(CONTROL, base.STATE_PAST if is_new else past)
                for_this_copy = smt.substitute(formula, {SENDER: one.origin, NUMBER: one.number, TO: one.to})
                goal = smt.expand(for_this_copy, changes | {cell.symbol: cell.value for cell in one.cells})
                yield self._step_condition(step, [one.branch.test], goal, conjunct.text)

    def _globalise(self, term: Term) -> Term:
        """Rewrite a term over the functions of the global state, with redundant fields replaced by their originals."""
        term = smt.expand(smt.expand(term, self.redundant_fields), self.varying_fields)
        return self.specialise(network.to_global(term))

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step, the goal and the conjuncts, all over the global functions.

        To keep the query small, it gets the axioms about causal pasts only if it mentions one process or copy
        (`is_local`). The basic invariants are left out if it mentions nothing else.
        """
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        invariant = [smt.substitute(conjunct.formula, {TO: ME}) for conjunct in conjuncts]
        if isinstance(condition, AllCopiesCondition):
            pairs = zip(conjuncts, invariant, strict=True)
            invariant = [generalise_to_all_copies(self.globalise(x)) if c.holder == CONTROL else x for c, x in pairs]
        symbols = frozenset().union(*(x.symbols for x in (*invariant, condition.goal, *condition.assumed)))
        # Causal order has two formulas: base.DELIVERABLE with counters, for local conjuncts, and network.DELIVERABLE
        # with a quantifier over messages, for global ones.
        given = list(condition.assumed)
        if is_local := any(c.holder != SYSTEM for c in conjuncts) or not symbols.isdisjoint(base.COUNTERS):
            symbols |= {base.LATEST}
            if network.DELIVERABLE in given:
                given.append(base.DELIVERABLE)
        is_global = self.traffic.second_copies or any(conjunct.holder == SYSTEM for conjunct in conjuncts)
        is_global |= not condition.goal.symbols.isdisjoint({KNOWN, TRANSMITTED, ARRIVED})
        if is_global or not is_local:
            given += self.basic_invariants.values() if condition.step != "start" else ()
            given.append(NOT_ALONE)
            if condition.step == "send":
                given.append(base.SEND_HAS_OWN_PAST)
        else:
            given = [x for x in given if x is not network.DELIVERABLE]
        if self.traffic.batches and condition.step != "start":
            symbols |= {CLOCK}  # a past that has the packet's message also has all that the packet carries
            given += [axiom for axiom in network.SEEN_AXIOMS if axiom.symbols <= symbols]
        given = [*self.relevant_axioms(condition, symbols), *given]
        return list(map(self.globalise, given)), self.globalise(condition.goal), list(map(self.globalise, invariant))


class DeltaConditions(NetworkConditions):
    """The conditions of a model that transmits differences, in a wrapper whose copies also carry the full values."""

    def covers(self, problem: Problem) -> bool:
        """Return whether the channels are FIFO, as decoding needs, and no property reads the wrapper's state."""
        is_fifo = problem.calls.channel_rule.startswith("fifo")
        return super().covers(problem) and is_fifo and has_only_built_in_goals(problem.properties)


def _simplify_under(case: Term, term: Term) -> Term:
    """Simplify the term under the assumption that `case` is true."""
    simplified = {x: truth for part in smt.conjuncts(case) for x, truth in ((part, smt.TRUE), (not_(part), smt.FALSE))}

    def visit(x: Term) -> Term:
        if x not in simplified:
            simplified[x] = smt.with_args(x, [visit(a) for a in x.args])
        return simplified[x]

    return visit(term)


def _has_destination(move: Move) -> Iterator[Term]:
    """Yield formulas which say that each message that the move may transmit has a destination."""
    for one in move.transmissions:
        if one.kind is None and one.number is not NUMBER and one.number.free.keys().isdisjoint(one.branch.bound):
            yield implies(smt.le(smt.ONE, one.number), exists([d], DEST(ME, one.number, d)))


def _copies_are_new(protocol: SymbolicProtocol, handler: Handler, move: Move) -> Term:
    """Return the formula "the move transmits only messages that ME has, and no copy for a second time".

    With second copies, only the first half is asked.
    """
    ways = network.find_transmissions(move, None, (k, t, d))
    has_message = and_(smt.eq(k, ME), base.within(t, NUMBER if handler.name == "send" else KNOWN(ME, ME)))
    if not protocol.relays:
        has_message = and_(has_message, DEST(k, t, d))
    elif handler.name == "receive":
        has_message = or_(has_message, smt.all_equal((k, t), THIS[:2]))
    if protocol.traffic.second_copies:
        has_message = or_(has_message, ARRIVED(k, t, ME), base.within(t, KNOWN(ME, k)))
        return and_(*(forall([k, t, d, *way.bound], implies(way.test, has_message)) for way in ways))
    each = (
        forall([k, t, d, *way.bound], implies(way.test, and_(has_message, not_(TRANSMITTED(k, t, d))))) for way in ways
    )
    return and_(*each, forall([k, t, d], not_(sym.has_several(ways))))


def _signals_die_out(handlers: Sequence[Handler]) -> bool:
    """Return whether no signal causes another of its kind, not even through signals of other kinds."""
    moves = {h.kind: [*h.moves, *(x for m in h.moves if m.next_loop for x in m.next_loop.moves)] for h in handlers}
    caused = {kind: {x.kind for move in steps for x in move.transmissions} for kind, steps in moves.items()}
    try:
        TopologicalSorter(caused).prepare()
    except CycleError:
        return False
    return True


class AllCopiesCondition(Condition):
    """A condition about several entries of a buffer, and so needs the conjuncts about every copy to ME."""

    @property
    def holders(self) -> tuple[str, ...]:
        """What the conjuncts that it may assume can be about: a state, the whole system, or a copy's metadata."""
        return STATE, SYSTEM, CONTROL


def generalise_to_all_copies(formula: Term) -> Term:
    """Quantify a conjunct about THIS copy over all copies; return true if the global functions cannot express it."""
    each = forall([SENDER, NUMBER], implies(network.TRANSMITTED(*THIS), network.to_global(formula)))
    is_about_one_packet = any(symbol.role == VARYING or symbol in past_symbols(CONTROL) for symbol in each.symbols)
    return smt.TRUE if is_about_one_packet else each


def drop_loop_guard(condition: Condition) -> Condition:
    """Remove the hypotheses about ME's variables from a loop iteration's condition, unless its goal is about
    transmissions. For a basic invariant they are irrelevant and slow Z3 down; fewer hypotheses are always sound.
    """
    if condition.step != ITERATION or network.TRANSMITTED in condition.goal.symbols:
        return condition
    needed = (x for x in condition.assumed if not any(symbol.name.startswith(STATE) for symbol in x.symbols))
    return replace(condition, assumed=tuple(needed))
