"""Collects what Z3 must prove about single steps, so that a model with buffers, relays or signals is correct.

For example, CausalOrder needs "no step delivers a message while an earlier one to the same process is missing". That
becomes a `Condition`: at this step, the invariant and the formulas `assumed` imply the `goal`.

`NetworkConditions` has the induction steps of the invariant, and `build_query`, which turns a condition into formulas
for Z3. Sibling modules have the conditions about safety, Delivery, SendProgress, crashes and loops.

The formulas of the `protocol` are *local*: V(k) is a variable of the process that takes the step. `globalise` rewrites
them over the functions of the global state, which name the owner too: V(ME, k).

The theory covers one delivery in each step or iteration of a loop, or a batch; FIFO order among the copies of different
steps; and `rendezvous`, if all copies leave in `send`. It does not cover:

- packets of one message that differ in a field which the receiver stores and tests later;
- the delivery of a message that came inside a signal, or that an earlier step found inside another message's packet;
- an invariant about a vector or a set in a signal, or one series of numbers for the messages of all senders;
- the order of signals, or of the copies that one step makes from a set;
- with second copies, the order within any step, and `--channel fifo` if `receive` can return None;
- second copies that occur only in larger runs than the sampled ones;
- Delivery with buffers, if signals wait or cause each other in a circle, or internal steps move no message. A model
  with a loop may have one such step, a timer, and on unordered channels may make signals wait;
- Delivery with relays, if `receive` makes copies wait.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, NO_NEEDLESS_DELAY
from ...assumptions import DELTA_LEMMA
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term, and_, exists, forall, implies, not_, or_
from ...symexec.encoding.cells import definitions_of
from ...symexec.encoding.shapes import has_groups
from ...symexec.translation.handlers import ITERATION, Handler, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE, TO
from ..base import axioms as base
from ..base.axioms import CLOCK, d, k, past_symbols
from ..theory import (
    SYSTEM,
    WAITS_NO_LONGER,
    Condition,
    Conjunct,
    Query,
    Theory,
    define_timestamps,
    has_only_built_in_goals,
)
from . import axioms as network
from . import crash_conditions, loop_conditions, send_conditions
from .axioms import ARRIVED, HELD, KNOWN, THIS_COPY, TRANSMITTED
from .delivery_conditions import generate_delivery_conditions
from .hypotheses import AllCopiesCondition, ConditionBuilder
from .loop_conditions import delivers_by_loops, drained_conditions, drains_buffer, is_blocked, termination_conditions
from .redundant_fields import VARYING, find_redundant_fields, find_varying_fields
from .safety_conditions import SafetyConditions, copies_are_new
from .transitions import Transition, delivers_this, find_transitions

NOT_ALONE = exists([d], not_(smt.eq(d, ME)))
"""There is a second process. This is safe to assume, because a single process sends nothing."""


class NetworkConditions(Theory):
    """Generates the conditions of one protocol, for the channels and the kind of sends (unicast, ...) of `bounds`."""

    has_second_process = NOT_ALONE

    def __init__(self, protocol: SymbolicProtocol, bounds: Bounds) -> None:
        """Collect the conditions of each property in `goals`."""
        super().__init__(bounds, protocol.translation)
        self.protocol, self.traffic = protocol, protocol.traffic
        """The model as formulas, and whether it has second copies or batches."""
        self.redundant_fields = find_redundant_fields(protocol)
        """Variables that always equal another term, such as a buffered timestamp, each with that term."""
        self.varying_fields = find_varying_fields(protocol, self.redundant_fields)
        """Metadata in which two packets of one message may differ, each with a function for the packet at hand."""
        self.globalise = cache(self._globalise)
        self.basic_invariants = self._list_basic_invariants()
        """Facts of every model, such as "a delivered message has arrived"; proved along with CausalOrder."""
        self.steps = {step: self._define_post_state(step) for step in find_transitions(protocol)}
        """Each step, with the definitions of the global state after it."""
        self.is_fifo = bounds.channel.startswith("fifo")
        self.is_prompt = not protocol.relays and all(map(_transmits_only_new_message, self.steps))
        """Whether `send` transmits all copies itself, so that none is relayed or waits at its sender."""
        self.builder = ConditionBuilder(protocol, self.channel, self.is_prompt, self.globalise)
        safety = SafetyConditions(protocol, self.builder, self.redundant_fields)
        # `build_query` assumes the basic invariants, so they need induction steps like any guessed conjunct.
        basic = [Conjunct(SYSTEM, formula, text) for text, formula in self.basic_invariants.items()]
        basic_conditions = [drop_loop_guard(one) for x in basic for one in self.preservation_conditions(x)]
        # The other loops wait for something, as a sender's loop over its queue waits for an acknowledgement.
        waiting_loops = [loop for loop in protocol.loops if not drains_buffer(loop)]
        self._loop_conditions = list(self._generate_loop_conditions(waiting_loops))
        self.loops_blocked = [forall([ME], self.globalise(is_blocked(loop))) for loop in waiting_loops]
        """Formulas that hold between calls: no waiting loop can iterate. The loop conditions prove them."""
        self.goals = {
            # Every proof in this theory includes CausalOrder, so it carries all that the other goals rely on. Without
            # the side conditions, a step outside `steps`, such as a delivery in `send`, would go unchecked.
            CAUSAL_ORDER.name: [*safety.side_conditions(), *safety.order_conditions(self.steps), *basic_conditions],
            INTEGRITY.name: [],  # it follows from the side conditions, which CausalOrder has
            # A goal that assumes `loops_blocked`, or leaves the buffer to a loop, must bring the loop conditions.
            NO_NEEDLESS_DELAY.name: [*self._no_delay_conditions(), *self._loop_conditions],
        }
        self.goals[DELIVERY.name] = self._delivery_conditions(bounds)
        sends = [step for step in self.steps if step.handler.name == "send"]
        self.timestamps = define_timestamps(cell for step in sends for x in step.move.transmissions for cell in x.cells)
        # If Z3 can derive false at every send, or at every delivery, the hypotheses contradict each other.
        self.vacuity_checks = [
            [self.builder.at_step(step, (), smt.FALSE, "no send happens") for step in sends],
            [self.builder.at_step(step, (), smt.FALSE, "no delivery happens") for step in self.steps if step.delivers],
        ]

    def _list_basic_invariants(self) -> dict[str, Term]:
        return network.basic_invariants(self.protocol)

    def _define_post_state(self, step: Transition) -> dict[smt.Symbol, Term]:
        return step.post_state(self.protocol)

    def _delivery_conditions(self, bounds: Bounds) -> list[Condition]:
        """Return the conditions which show that, without crashes, each message is delivered in the end."""
        if self.traffic.second_copies:
            # The usual argument counts on each copy moving once. The one for crashes also allows repeated packets.
            return self.liveness_conditions(DELIVERY.name, bounds.without_faults())
        return [*generate_delivery_conditions(self.builder, self.steps, self.loops_blocked), *self._loop_conditions]

    def _generate_loop_conditions(self, waiting_loops: list[Handler]) -> Iterator[Condition]:
        """Yield what Delivery and NoNeedlessDelay need to know of loops: they end, and leave nothing undone."""
        if delivers_by_loops(self.protocol):
            # Otherwise a loop that makes one pass, and leaves a message that has just become ready, would be proved.
            yield from drained_conditions(self.builder, self.steps)
        # An endless loop never returns, so all conditions about its end would hold while nothing is delivered.
        yield from termination_conditions(self.builder)
        for loop in waiting_loops:
            # This justifies `loops_blocked`. It fails if a step makes the loop's test true but does not run the loop.
            yield from loop_conditions.blocked_conditions(self.builder, loop, self.steps)

    def covers(self, problem: Problem) -> bool:
        """Return whether this theory applies. It cannot describe a model that uses sets of processes as keys."""
        protocol = self.protocol
        return super().covers(problem) and not has_groups(protocol.state, protocol.control, *protocol.signals)

    def _may_read(self, holder: str, symbol: smt.Symbol) -> bool:
        return network.is_global(self.protocol, symbol) if holder == SYSTEM else super()._may_read(holder, symbol)

    def liveness_conditions(self, name: str, bounds: Bounds) -> list[Condition]:
        """Return the conditions of Delivery or Agreement that rely neither on signals nor on any one process."""
        return [*crash_conditions.generate_conditions(self.builder, name, bounds), *self._loop_conditions]

    def send_progress_conditions(self, bounds: Bounds) -> list[Condition]:
        """Return the conditions that `send` never refuses, or else that it accepts once the system has come to rest."""
        has_plain_runs = not bounds.crashes and self.self_addressed == "forbidden"
        if not (has_plain_runs and self.may_refuse_sends and send_conditions.can_come_to_rest(self.protocol)):
            return list(send_conditions.never_refuses_conditions(self.builder))
        at_rest = send_conditions.at_rest_conditions(self.builder, self.steps, self.loops_blocked)
        return [*self.goals[DELIVERY.name], *at_rest]

    @cached_property
    def may_refuse_sends(self) -> bool:
        """Whether `send` refuses in some state, reachable or not."""
        enabled = self.specialise(self.protocol.handler("send").enabled)
        return enabled is not smt.TRUE and not is_valid(enabled)

    def _no_delay_conditions(self) -> Iterator[Condition]:
        """Yield the conditions for NoNeedlessDelay: a deliverable copy is accepted, and can leave the buffer."""
        receive = self.protocol.handler("receive")
        internal = self.protocol.handler("internal")
        # "Some move of `internal` can deliver THIS_COPY."
        takes = or_(*(exists(move.bound, and_(move.guard, delivers_this(move))) for move in internal.moves))
        # A message can wait in two places. Without this condition, it could wait needlessly in its channel.
        yield self.builder.at_call(receive, [network.DELIVERABLE], receive.enabled, WAITS_NO_LONGER, has_copy=True)
        if not delivers_by_loops(self.protocol):
            # Without this one, a model could accept every packet and sit on it. Loops have `drained_conditions`.
            held = [network.DELIVERABLE, HELD, *self.loops_blocked]
            yield self.builder.at_call(internal, held, takes, WAITS_NO_LONGER, has_copy=True)

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        """Yield the induction steps for a conjunct about the whole system, one state, or the metadata of a copy."""
        formula = smt.expand(conjunct.formula, self.redundant_fields)
        for step, post_state in self.steps.items():
            if conjunct.holder == SYSTEM:
                yield from self._preserves_global(step, post_state, formula, conjunct.text)
            elif conjunct.holder == STATE:
                yield self._preserves_state(step, formula, conjunct.text)
            elif conjunct.holder == CONTROL:
                yield from self._holds_of_new_copies(step, formula, conjunct.text)

    def _preserves_global(
        self, step: Transition, post_state: smt.Definitions, formula: Term, text: str
    ) -> Iterator[Condition]:
        """Yield the condition that a formula about the whole system holds after the step, unless nothing changes."""
        # The side conditions prove this of each move without assuming it, so the argument is not circular.
        given = [copies_are_new(self.protocol, step.handler, step.move)]
        if not self.traffic.second_copies:  # add who transmits the step's copies, and with what metadata
            given += [constraint for symbol, constraint in step.copy_constraints if symbol in formula.symbols]
        counts, are_counts_exact = send_conditions.update_counts(self.protocol, step, formula)
        post_state = {**post_state, **counts} if counts else post_state
        # A formula whose functions keep their values stays true. Before `start`, though, nothing is known.
        changed = (s for s in formula.symbols if s in post_state and post_state[s] is not s.at_axes())
        if step.handler.name == "start" or any(changed):
            goal = smt.expand(formula, post_state)
            condition = self.builder.at_step(step, given, and_(goal, are_counts_exact) if counts else goal, text)
            # A loop may discard an entry that its metadata shows to be a duplicate.
            may_discard = drains_buffer(step.handler) and step.move.next_loop and not step.delivers
            yield AllCopiesCondition(**vars(condition)) if may_discard else condition

    def _preserves_state(self, step: Transition, formula: Term, text: str) -> Condition:
        """Return the condition that a formula about one process holds of ME after the step; no other one changes."""
        # `at_step` assumes the case, so simplifying under it changes no value.
        changes = {cell.symbol: _simplify_under(step.case, cell.value) for cell in step.move.cells}
        # The causal past grows at a send or a delivery, and not at a mere arrival.
        if step.delivers:
            changes |= self.define_past_after("receive")
        elif step.handler.name in ("start", "send"):
            changes |= self.define_past_after(step.handler.name)
        return self.builder.at_step(step, (), smt.expand(formula, changes), text)

    def _holds_of_new_copies(self, step: Transition, formula: Term, text: str) -> Iterator[Condition]:
        """Yield the conditions that a formula holds of each copy as it leaves. Its metadata never changes later."""
        for copy in step.move.copies:
            if step.handler.name == "send" and (copy.origin, copy.number) == (ME, NUMBER):
                past = self.sender_past
            else:  # it leaves long after its send; of the past of that send, only the clock is still known
                # The past of ME may have grown since. Using it would prove that a stamp taken now describes the send.
                arbitrary_past = base.SymbolicPast._make(base.past_symbols("an earlier send"))
                past = arbitrary_past._replace(known=partial(CLOCK.__call__, copy.origin, copy.number))
            # Put this copy's past, metadata and identity into the formula. `branch.test` says that it is transmitted.
            definitions = base.define_past(CONTROL, past) | definitions_of(copy.cells)
            of_copy = smt.substitute(formula, {SENDER: copy.origin, NUMBER: copy.number, TO: copy.to})
            yield self.builder.at_step(step, [copy.branch.test], smt.expand(of_copy, definitions), text)

    def _globalise(self, term: Term) -> Term:
        """Rewrite a term over the functions of the global state, with redundant fields replaced by their originals."""
        term = smt.expand(smt.expand(term, self.redundant_fields), self.varying_fields)
        return self.specialise(network.to_global(term))  # simplified, if all sends are broadcasts

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> Query:
        """Return the hypotheses of the step, the goal and the conjuncts, all over the global functions.

        Needless hypotheses slow Z3 down, so they are chosen by what the query mentions. It may be about the causal
        past of one process or copy (`is_local`), about the global state (`is_global`), or about both.
        """
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        # 1. The invariant. A conjunct about a copy calls its destination TO; here that is ME.
        invariant = [smt.substitute(conjunct.formula, {TO: ME}) for conjunct in conjuncts]
        if isinstance(condition, AllCopiesCondition):
            # Each copy met the conjunct when it left, and has not changed since. So it holds of them all.
            pairs = zip(conjuncts, invariant, strict=True)
            invariant = [generalise_to_all_copies(self.globalise(x)) if c.holder == CONTROL else x for c, x in pairs]
        symbols = frozenset().union(*(x.symbols for x in (*invariant, condition.goal, *condition.assumed)))
        # 2. For a local query, state "causal order allows the delivery" with counters (base.DELIVERABLE), as local
        # conjuncts do. The condition states it with a quantifier over messages (network.DELIVERABLE).
        given = list(condition.assumed)
        is_local = any(conjunct.holder != SYSTEM for conjunct in conjuncts) or not symbols.isdisjoint(base.COUNTERS)
        if is_local:
            symbols |= {base.LATEST}  # `symbols` selects the axioms, and base.DELIVERABLE needs those of this counter
            if network.DELIVERABLE in given:
                given.append(base.DELIVERABLE)
        # 3. Add the facts about the global state. A purely local query drops the quantified form instead.
        is_global = self.traffic.second_copies or any(conjunct.holder == SYSTEM for conjunct in conjuncts)
        is_global |= not condition.goal.symbols.isdisjoint({KNOWN, TRANSMITTED, ARRIVED})
        if is_global or not is_local:
            # They are part of the induction hypothesis, which the base case must not use.
            given += self.basic_invariants.values() if condition.step != "start" else ()
            given.append(self.has_second_process)
            if condition.step == "send":
                # This defines CLOCK at the new message, of which no earlier step has said anything.
                given.append(forall([k], smt.eq(CLOCK(ME, NUMBER, k), self.sender_past.known(k))))
        else:
            # A wrong choice here only leaves a proof open: dropping a hypothesis never makes a false goal provable.
            given = [x for x in given if x is not network.DELIVERABLE]
        # 4. Add the axioms of the functions that are mentioned.
        if self.traffic.batches and condition.step != "start":
            symbols |= {CLOCK}  # a past that has the packet's message also has all that the packet carries
            given += [axiom for axiom in network.SEEN_AXIOMS if axiom.symbols <= symbols]
        given = [*self.relevant_axioms(condition, symbols), *given]
        return Query(given, condition.goal, invariant).map(self.globalise)


class DeltaConditions(NetworkConditions):
    """The conditions of a model that transmits differences, in a wrapper whose copies also carry the full values."""

    lemmas = (DELTA_LEMMA,)

    def covers(self, problem: Problem) -> bool:
        """Return whether the channels are FIFO, as decoding needs, and no property reads the wrapper's state."""
        is_fifo = problem.calls.channel_rule.startswith("fifo")
        return super().covers(problem) and is_fifo and has_only_built_in_goals(problem.properties)


def _transmits_only_new_message(step: Transition) -> bool:
    return all(step.handler.name == "send" and copy.number is NUMBER for copy in step.move.copies)


def _simplify_under(case: Term, term: Term) -> Term:
    """Return the term with each conjunct of `case` replaced by true, and its negation by false."""
    simplified: dict[Term, Term] = {}
    for part in smt.conjuncts(case):
        simplified |= {part: smt.TRUE, not_(part): smt.FALSE}

    def visit(x: Term) -> Term:
        if x not in simplified:
            simplified[x] = smt.with_args(x, [visit(a) for a in x.args])
        return simplified[x]

    return visit(term)


def generalise_to_all_copies(formula: Term) -> Term:
    """Quantify a conjunct about THIS_COPY over all copies; return true if the global functions cannot express it."""
    each = forall([SENDER, NUMBER], implies(network.TRANSMITTED(*THIS_COPY), network.to_global(formula)))
    # Such a function has no argument for the copy. Under the quantifier, it would claim one value for all copies.
    is_about_one_packet = any(symbol.role == VARYING or symbol in past_symbols(CONTROL) for symbol in each.symbols)
    return smt.TRUE if is_about_one_packet else each


def drop_loop_guard(condition: Condition) -> Condition:
    """Remove the hypotheses about ME's variables from an iteration's condition, unless it is about transmissions.

    For a basic invariant they are irrelevant and slow Z3 down; fewer hypotheses are always sound.
    """
    if condition.step != ITERATION or network.TRANSMITTED in condition.goal.symbols:
        return condition

    def reads_state(hypothesis: Term) -> bool:
        return any(symbol.name.startswith(STATE) for symbol in hypothesis.symbols)

    needed = (hypothesis for hypothesis in condition.assumed if not reads_state(hypothesis))
    return replace(condition, assumed=tuple(needed))
