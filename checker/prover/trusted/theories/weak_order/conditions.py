"""The verification conditions of a direct model that keeps a weaker order than causal order.

The conditions of base/conditions.py may assume that all earlier deliveries were in causal order, which is false here. A
`Plan` takes the place of that assumption. It says for which messages a packet waits, such as "the earlier ones of its
sender, and those that its sender had delivered".

The proof is an induction up to the first delivery that breaks the plan. `_plan_conditions` show that there is none,
since the guard of `receive` is false until the plan allows the delivery. All other conditions may then assume the plan.
It is only a guess: with a wrong one, `_plan_conditions` fail.
"""

from collections.abc import Iterator, Sequence
from enum import StrEnum
from functools import cache
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, MINIMALITY, NO_NEEDLESS_DELAY
from ...assumptions import FIFO_LEMMA
from ...smt import terms as smt
from ...smt.terms import DEST, Term
from ...symexec.encoding.cells import definitions_of
from ...symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...symexec.translation.model_interface import CONTROL, DEPENDS_ON, ME, NUMBER, SENDER, TO
from ..base.axioms import BROADCAST_DEFINITIONS, CLOCK, LATEST
from ..base.conditions import at_step, has_direct_runs, instantiation_hints
from ..theory import SEND_IS_ACCEPTED, WAITS_NO_LONGER, Condition, Conjunct, Query, Theory
from . import axioms as weak
from .axioms import COPY_DEPENDS_ON, COPY_VIEW, DEPENDS, IN_FIFO_ORDER, STATE_VIEW, Barriers


class WaitRule(StrEnum):
    """Which messages of third processes a copy waits for. The values complete the sentence "a copy waits for ..."."""

    NOTHING = "no message of a third process"
    SEEN_BY_SENDER = "the messages up to those that its sender had delivered"
    AWAITED = "the awaited messages"


WAIT_RULES: dict[WaitRule, weak.Function] = {
    WaitRule.NOTHING: lambda k: smt.ZERO,
    WaitRule.SEEN_BY_SENDER: lambda k: COPY_VIEW.past.seen(k, SENDER),
    WaitRule.AWAITED: COPY_VIEW.awaited.known,
}
"""For each rule, how many messages of process k the copy waits for. A later copy never waits for fewer."""


class FifoBy(StrEnum):
    """What makes a process deliver the messages of each sender in the order of their sends."""

    GUARD = "guard"  # a test in `receive`
    CHANNEL = "channel"


class Plan(NamedTuple):
    """The structure of a proof. Random runs suggest it; a wrong plan only leaves a condition unproved."""

    in_order: FifoBy | None = None  # None if the messages of one sender may overtake each other
    waits: WaitRule | None = None  # requires `in_order`
    barriers: Barriers = Barriers()  # which events are barriers; by default none


def _is_accepted(action: Action) -> Term:
    """Return the formula "the model accepts the copy, or the send": its guard holds for some choice of DEPENDS_ON."""
    # The two instances (no event, and the latest one) add nothing logically; they give Z3 values to try.
    instances = (smt.substitute(action.guard, {DEPENDS_ON: event}) for event in (smt.ZERO, STATE_VIEW.events(ME)))
    return smt.or_(*instances, smt.exists([DEPENDS_ON], action.guard))


def _with_related_symbols(symbols: frozenset[smt.Symbol]) -> frozenset[smt.Symbol]:
    """Add to the functions of a query those that its proof may need. It gets the axioms that mention no others."""
    # The `data` of a term such as known(ME) is its function.
    symbols |= {LATEST, DEST, smt.PROCESS_COUNT.data}
    symbols |= {view.past.known(ME).data for view in (STATE_VIEW, COPY_VIEW)}
    if symbols & {DEPENDS, weak.HIGHEST, weak.HIGHEST_TO}:
        symbols |= {COPY_DEPENDS_ON.data, *(view.events(ME).data for view in (STATE_VIEW, COPY_VIEW))}
    return symbols


class WeakConditions(Theory):
    """Generates the conditions that prove the properties `names` of an `algorithm`, under a `plan`.

    The `goals` of a property are the conditions from which it follows. They always include those of the plan.
    """

    assumes_causal_order = False

    def __init__(self, algorithm: SymbolicAlgorithm, bounds: Bounds, plan: Plan, names: Sequence[str]) -> None:
        super().__init__(bounds, algorithm.translation)
        assert plan.in_order or not plan.waits
        assert MINIMALITY.name not in names and (algorithm.semantic or CAUSAL_ORDER.name not in names)
        self.algorithm, self.plan = algorithm, plan
        send, receive = algorithm.send, algorithm.receive
        # The axioms by the name of a step and the load, which is unicast, multicast or broadcast.
        self._axioms = cache(lambda step, load: [self._assume_fifo(x) for x in weak.weak_axioms(step, load)])
        self._at_delivery: tuple[Term, ...] = (IN_FIFO_ORDER,) if plan.in_order else ()
        """What the plan promises of every delivery."""
        if plan.waits:
            self._at_delivery += (weak.has_delivered_up_to(WAIT_RULES[plan.waits]),)
        if plan.waits and plan.in_order is FifoBy.CHANNEL and bounds.channel == "fifo":
            self.lemmas = [FIFO_LEMMA]  # an argument on paper, which the report lists; see `_plan_conditions`
        self._ready = _is_accepted(receive)  # a copy that is not ready waits in its channel
        own_goals = self._property_conditions()
        # The induction assumes the plan at each delivery. Without these goals, a false plan could prove a property.
        self._shared_goals = [*self._plan_conditions(bounds.channel), *self._side_conditions(bounds.channel)]
        self.goals = {name: [*own_goals.get(name, ()), *self._shared_goals] for name in (*names, DELIVERY.name)}
        # If Z3 can derive false at a send or at a delivery, the hypotheses contradict each other.
        self.vacuity_checks = [
            [at_step(send, (*self._step_hypotheses(send), DEST(ME, NUMBER, TO)), smt.FALSE, "no send happens")],
            [at_step(receive, self._step_hypotheses(receive), smt.FALSE, "no delivery happens")],
        ]

    def _property_conditions(self) -> dict[str, list[Condition]]:
        """Return the conditions that each built-in property needs besides those of the plan."""
        receive = self.algorithm.receive
        k, t = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
        # Liveness: a copy is accepted once the messages to ME in its past are delivered.
        is_undelivered = smt.and_(COPY_VIEW.past.has_message_to(k, t, ME), weak.missing(k, t))
        past_is_delivered: tuple[Term, ...] = (smt.forall([k, t], smt.not_(is_undelivered)),)
        if self.plan.in_order:
            past_is_delivered = (IN_FIFO_ORDER, weak.has_delivered_up_to(COPY_VIEW.past.known))
        accepts = at_step(receive, past_is_delivered, self._ready, WAITS_NO_LONGER)
        if not self.algorithm.semantic:
            return {DELIVERY.name: [accepts], NO_NEEDLESS_DELAY.name: [accepts]}
        waits, waits_no_longer = self._dependency_conditions(k, t)
        return {DELIVERY.name: [accepts], CAUSAL_ORDER.name: [waits], NO_NEEDLESS_DELAY.name: [waits_no_longer]}

    def _dependency_conditions(self, k: Term, t: Term) -> tuple[Condition, Condition]:
        """Return the conditions of semantic order: a copy waits if it depends on a missing k.t, and only then."""
        receive = self.algorithm.receive
        dependency_is_missing = smt.and_(DEPENDS(SENDER, COPY_DEPENDS_ON, k, t), weak.missing(k, t))
        # The plan may be assumed: where it forbids the delivery, `_plan_conditions` show that the guard is false.
        too_early = (*self._at_delivery, dependency_is_missing, *instantiation_hints(receive.guard.symbols, k, t))
        text = "a packet waits for the messages on which it depends"
        waits = at_step(receive, too_early, smt.not_(receive.guard), text)
        # Here it may not: a plan that waits for more than the dependencies is just the needless delay to be found.
        dependencies_are_met = smt.not_(smt.exists([k, t], dependency_is_missing))
        text = "a packet waits only for messages on which it depends"
        return waits, at_step(receive, (dependencies_are_met,), self._ready, text)

    def covers(self, problem: Problem) -> bool:
        """Return whether the model is direct."""
        return super().covers(problem) and has_direct_runs(problem)

    def _may_read(self, holder: str, symbol: smt.Symbol) -> bool:
        """Return whether a conjunct may read this function: its holder's own, or one that no step changes."""
        if symbol in (COPY_DEPENDS_ON.data, weak.IS_BARRIER.data):
            return holder == CONTROL
        return symbol.role == holder or symbol in (*weak.view_symbols(holder), *weak.TIMELESS_SYMBOLS)

    def fifo_order_conditions(self) -> list[Condition] | None:
        """Return the conditions of the plan, if that has FIFO delivery."""
        return self._shared_goals if self.plan.in_order else None

    def send_progress_conditions(self, bounds: Bounds) -> list[Condition]:
        """Return the condition that `send` never refuses, and those of the plan."""
        send = self.algorithm.send
        own = [] if send.guard is smt.TRUE else [at_step(send, (), _is_accepted(send), SEND_IS_ACCEPTED)]
        return [*own, *self._shared_goals]

    def _plan_conditions(self, channel: str) -> Iterator[Condition]:
        """Yield conditions which show that each delivery is in FIFO order and waits as the plan says.

        FIFO order can come about in three ways:

        - The channel `fifo-delivery` offers a copy only after the earlier ones are delivered, so it may be assumed.
        - The channel `fifo` offers the oldest copy that is ready. Suppose that a copy is ready exactly when the plan's
          messages are delivered. Then the oldest copy is ready whenever a younger one is, and so none overtakes it.
        - Otherwise the guard must refuse a copy that is out of order.
        """
        receive = self.algorithm.receive
        in_order, waits, _ = self.plan
        fifo = (IN_FIFO_ORDER,) if channel == "fifo-delivery" else ()
        blocked = smt.not_(receive.guard)
        k, t = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
        # First the messages of third processes: the guard is false while one that the plan names is missing.
        if waits:
            last_missing = []
            if waits is WaitRule.AWAITED:  # a model may record only the last of a chain of missing messages
                last_missing = [weak.last_missing(k, t), *instantiation_hints(receive.guard.symbols, k, t)]
            too_early = (*fifo, smt.not_(weak.has_delivered_up_to(WAIT_RULES[waits])), *last_missing)
            yield at_step(receive, too_early, blocked, f"a packet waits for {waits}")
        # Then the messages of the sender itself, in the second or the third way above.
        if waits and in_order is FifoBy.CHANNEL and channel == "fifo":
            yield at_step(receive, self._at_delivery, self._ready, f"a packet waits for {waits}, and for no others")
        elif in_order and not fifo:
            latest = LATEST(SENDER, COPY_VIEW.past.known(SENDER), ME)
            hints = instantiation_hints(receive.guard.symbols, SENDER, latest)
            text = "a packet waits for the earlier ones of its sender"
            yield at_step(receive, (smt.not_(IN_FIFO_ORDER), *hints), blocked, text)

    def _side_conditions(self, channel: str) -> Iterator[Condition]:
        """Yield the obligations of the translation, and the condition that an event depends only on an earlier one."""
        earlier = smt.and_(smt.le(smt.ZERO, DEPENDS_ON), smt.le(DEPENDS_ON, STATE_VIEW.events(ME)))
        for action in self.algorithm.actions:
            fifo = (IN_FIFO_ORDER,) if channel == "fifo-delivery" and action.name == "receive" else ()
            # The formulas equal the Python only where these hold, also in calls that the plan makes wait.
            for formula, text, location in dict.fromkeys(action.obligations):
                yield Condition(action.name, location, fifo, formula, text)
            if self.algorithm.semantic and action.name != "start":
                # `_receipt_axioms` assume this. A copy that depends on a later event would contradict them, and so
                # escape all conditions.
                yield at_step(action, (action.guard,), earlier, "depends_on is 0 or the number of an earlier event")

    def _step_hypotheses(self, action: Action) -> tuple[Term, ...]:
        return action.guard, *(self._at_delivery if action.name == "receive" else ())

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        """Yield the induction steps of a conjunct: at `send` for one about copies, and else at every step."""
        is_copy = conjunct.holder == CONTROL
        formula = self._assume_fifo(smt.substitute(conjunct.formula, {SENDER: ME}))
        for action in [self.algorithm.send] if is_copy else self.algorithm.actions:
            # The goal is the conjunct with each knowledge view and each variable replaced by its value after the step.
            after = weak.views_after(action.name, self.plan.barriers)
            after |= definitions_of(action.cells)
            assumed = list(self._step_hypotheses(action))
            if is_copy:
                assumed.append(DEST(ME, NUMBER, TO))
            # A conjunct about dependencies needs the definition of those of the new event.
            used = formula.symbols & {DEPENDS, weak.HIGHEST, weak.HIGHEST_TO}
            if used and action.name != "start":
                assumed += [axiom for axiom in weak.dependency_axioms(action.name) if axiom.symbols & used]
            yield at_step(action, tuple(assumed), smt.expand(formula, after), conjunct.text)

    def _assume_fifo(self, term: Term) -> Term:
        """Express "delivered" by counters if the plan has FIFO delivery."""
        return smt.expand(term, weak.FIFO_DEFINITIONS) if self.plan.in_order else term

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> Query:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        invariant = [self._assume_fifo(smt.substitute(conjunct.formula, {TO: ME})) for conjunct in conjuncts]
        goal, *assumed = map(self._assume_fifo, (condition.goal, *condition.assumed))
        symbols = _with_related_symbols(goal.symbols.union(*(x.symbols for x in (*invariant, *assumed))))
        relevant = [x for x in self._axioms(condition.step, self.load) if x.symbols <= symbols]
        hypotheses = [*relevant, *self.size_axioms, *assumed]
        # For broadcasts, `specialise` replaces DEST and the like by arithmetic. But a goal about the past of an earlier
        # message (CLOCK) needs DEST to trigger Z3's quantifiers. Then the definitions become hypotheses instead.
        if self.load == "broadcast" and CLOCK in goal.symbols:
            used = ((x, value) for x, value in BROADCAST_DEFINITIONS.items() if x in symbols)
            hypotheses += [smt.forall(x.axes, smt.eq(x.at_axes(), value)) for x, value in used]
            return Query(hypotheses, goal, invariant)
        return Query(hypotheses, goal, invariant).map(self.specialise)
