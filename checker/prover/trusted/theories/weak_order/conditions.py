"""Verification conditions for a direct model that guarantees an order weaker than causal order.

The proof follows a `Plan`, which says for which messages a copy waits. ME takes the step; k.t is message t of k. A copy
is a message to one destination; a direct model has no buffers, relays or control messages. Under semantic order a copy
waits only for what it depends on. A barrier is an event that makes its whole causal past "awaited".

For example, a plan may say "the guard enforces FIFO order, and a copy waits for the messages that its sender had
delivered". `_plan_conditions` show that the guard of `receive` is false until that is so. All other conditions may
then assume it of each delivery, just as the base theory assumes causal order.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import StrEnum
from functools import cache
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from ...smt import terms as smt
from ...smt.terms import DEST, Term
from ...symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...symexec.translation.model_interface import CONTROL, DEPENDS_ON, ME, NUMBER, SENDER, TO
from ..base.axioms import BROADCAST_DEFINITIONS, CLOCK, LATEST
from ..base.conditions import at_step, has_direct_runs, instantiation_hints
from ..theory import WAITS_NO_LONGER, Condition, Conjunct, Theory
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
    barriers: Barriers = Barriers()


class WeakConditions(Theory):
    """Generates the conditions for the properties `names`. The induction runs up to the first step that departs from
    the plan, and the goals of every property show that there is no such step."""

    assumes_causal_order = False

    def __init__(self, algorithm: SymbolicAlgorithm, bounds: Bounds, plan: Plan, names: Sequence[str]) -> None:
        super().__init__(bounds)
        assert plan.in_order or not plan.waits
        self.algorithm, self.plan, send, receive = algorithm, plan, algorithm.send, algorithm.receive
        self._axioms = cache(lambda step, load: [self._assume_fifo(x) for x in weak.weak_axioms(step, load)])
        self._at_delivery: tuple[Term, ...] = (IN_FIFO_ORDER,) if plan.in_order else ()
        self._at_delivery += (weak.has_delivered_up_to(WAIT_RULES[plan.waits]),) if plan.waits else ()
        # The model is ready if its guard holds for some dependency. The two instances (none, and the latest event) add
        # nothing logically; they give Z3 values to try.
        guard_instances = (smt.substitute(receive.guard, {DEPENDS_ON: x}) for x in (smt.ZERO, STATE_VIEW.events(ME)))
        self._ready = smt.or_(*guard_instances, smt.exists([DEPENDS_ON], receive.guard))  # the model accepts the copy
        k, t = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
        # Liveness: a copy is accepted once the messages to ME in its past are delivered.
        is_undelivered = smt.and_(COPY_VIEW.past.has_message_to(k, t, ME), weak.missing(k, t))
        past_is_delivered: tuple[Term, ...] = (smt.forall([k, t], smt.not_(is_undelivered)),)
        if plan.in_order:
            past_is_delivered = (IN_FIFO_ORDER, weak.has_delivered_up_to(COPY_VIEW.past.known))
        accepts = at_step(receive, past_is_delivered, self._ready, WAITS_NO_LONGER)
        goals = dict.fromkeys(("Delivery", "NoNeedlessDelay"), accepts)
        if algorithm.semantic:
            # Under semantic order, a copy must wait exactly while a message on which it depends is missing.
            dependency_is_missing = smt.and_(DEPENDS(SENDER, COPY_DEPENDS_ON, k, t), weak.missing(k, t))
            too_early = (*self._at_delivery, dependency_is_missing, *instantiation_hints(receive.guard.symbols, k, t))
            text, blocked = "on which it depends", smt.not_(receive.guard)
            goals["CausalOrder"] = at_step(receive, too_early, blocked, f"a copy waits for the messages {text}")
            dependencies_are_met = smt.not_(smt.exists([k, t], dependency_is_missing))
            goals["NoNeedlessDelay"] = at_step(
                receive, (dependencies_are_met,), self._ready, f"a copy waits only for messages {text}"
            )
        assert "Minimality" not in names and (algorithm.semantic or "CausalOrder" not in names)
        shared_goals = [*self._plan_conditions(bounds.channel), *self._side_conditions(bounds.channel)]
        self.goals = {name: [*([goals[name]] if name in goals else []), *shared_goals] for name in names}
        self.goals["Delivery"], self._shared_goals = [accepts, *shared_goals], shared_goals
        self.vacuity_checks = [
            [at_step(send, (*self._step_hypotheses(send), DEST(ME, NUMBER, TO)), smt.FALSE, "no send happens")],
            [at_step(receive, self._step_hypotheses(receive), smt.FALSE, "no delivery happens")],
        ]

    def covers(self, problem: Problem) -> bool:
        """Return whether the model is direct."""
        return super().covers(problem) and has_direct_runs(problem)

    def _may_read(self, holder: str, symbol: smt.Symbol) -> bool:
        if symbol in (COPY_DEPENDS_ON.data, weak.IS_BARRIER.data):
            return holder == CONTROL
        return symbol.role == holder or symbol in (*weak.view_symbols(holder), *weak.TIMELESS_SYMBOLS)

    def fifo_order_conditions(self) -> list[Condition] | None:
        """Return the conditions of the plan, if that has FIFO delivery."""
        return self._shared_goals if self.plan.in_order else None

    def _plan_conditions(self, channel: str) -> Iterator[Condition]:
        """Yield conditions which show that each delivery is in FIFO order and waits as the plan says.

        The channel `fifo` offers the oldest copy that is ready. If a copy is ready exactly when the plan's messages are
        delivered, the oldest copy of a channel is ready whenever a younger one is, so the channel keeps the order.
        """
        receive, (in_order, waits, _) = self.algorithm.receive, self.plan
        fifo = (IN_FIFO_ORDER,) if channel == "fifo-delivery" else ()
        blocked = smt.not_(receive.guard)
        k, t = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
        if waits:
            last_missing = []
            if waits is WaitRule.AWAITED:
                last_missing = [weak.last_missing(k, t), *instantiation_hints(receive.guard.symbols, k, t)]
            too_early = (*fifo, smt.not_(weak.has_delivered_up_to(WAIT_RULES[waits])), *last_missing)
            yield at_step(receive, too_early, blocked, f"a copy waits for {waits}")
        if waits and in_order is FifoBy.CHANNEL and channel == "fifo":
            yield at_step(receive, self._at_delivery, self._ready, f"a copy waits for {waits}, and for no others")
        elif in_order and not fifo:
            latest = LATEST(SENDER, COPY_VIEW.past.known(SENDER), ME)
            hints = instantiation_hints(receive.guard.symbols, SENDER, latest)
            text = "a copy waits for the earlier ones of its sender"
            yield at_step(receive, (smt.not_(IN_FIFO_ORDER), *hints), blocked, text)

    def _side_conditions(self, channel: str) -> Iterator[Condition]:
        """Yield the obligations of the translation, and the condition that an event depends only on an earlier one."""
        earlier = smt.and_(smt.le(smt.ZERO, DEPENDS_ON), smt.le(DEPENDS_ON, STATE_VIEW.events(ME)))
        for action in self.algorithm.actions:
            fifo = (IN_FIFO_ORDER,) if channel == "fifo-delivery" and action.name == "receive" else ()
            for formula, text, location in dict.fromkeys(action.obligations):
                yield Condition(action.name, location, fifo, formula, text)
            if self.algorithm.semantic and action.name != "start":
                yield at_step(action, (action.guard,), earlier, "depends_on is 0 or the number of an earlier event")

    def _step_hypotheses(self, action: Action) -> tuple[Term, ...]:
        """Return the formulas that hold when ME takes this step."""
        return action.guard, *(self._at_delivery if action.name == "receive" else ())

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        is_copy = conjunct.holder == CONTROL
        formula = self._assume_fifo(smt.substitute(conjunct.formula, {SENDER: ME}))
        for action in [self.algorithm.send] if is_copy else self.algorithm.actions:
            after = weak.views_after(action.name, self.plan.barriers) | {c.symbol: c.value for c in action.cells}
            assumed = list(self._step_hypotheses(action))
            if is_copy:
                assumed.append(DEST(ME, NUMBER, TO))
            # A conjunct about dependencies needs the definition of those of the new event.
            if used := formula.symbols & {DEPENDS, weak.HIGHEST, weak.HIGHEST_TO} if action.name != "start" else None:
                assumed += [one for one in weak.dependency_axioms(action.name) if one.symbols & used]
            yield at_step(action, tuple(assumed), smt.expand(formula, after), conjunct.text)

    def _assume_fifo(self, term: Term) -> Term:
        """Express "delivered" by counters if the plan has FIFO delivery."""
        return smt.expand(term, weak.FIFO_DEFINITIONS) if self.plan.in_order else term

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        invariant = [self._assume_fifo(smt.substitute(conjunct.formula, {TO: ME})) for conjunct in conjuncts]
        goal, *assumed = map(self._assume_fifo, (condition.goal, *condition.assumed))
        symbols = goal.symbols.union(*(x.symbols for x in (*invariant, *assumed)))
        symbols |= {LATEST, DEST, smt.PROCESS_COUNT.data}
        symbols |= {view.past.known(ME).data for view in (STATE_VIEW, COPY_VIEW)}
        if symbols & {DEPENDS, weak.HIGHEST, weak.HIGHEST_TO}:
            symbols |= {COPY_DEPENDS_ON.data, *(view.events(ME).data for view in (STATE_VIEW, COPY_VIEW))}
        hypotheses = [*(x for x in self._axioms(condition.step, self.load) if x.symbols <= symbols), *assumed]
        if self.load == "broadcast" and CLOCK in goal.symbols:  # Z3 finds the messages of a nested past by `dest`
            used = ((x, value) for x, value in BROADCAST_DEFINITIONS.items() if x in symbols)
            hypotheses += [smt.forall(x.axes, smt.eq(x(*x.axes), value)) for x, value in used]
            return hypotheses, goal, invariant
        return list(map(self.specialise, hypotheses)), self.specialise(goal), list(map(self.specialise, invariant))
