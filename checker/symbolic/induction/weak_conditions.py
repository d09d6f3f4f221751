"""Verification conditions for a direct model that guarantees an order weaker than causal order.

The proof follows a `Plan`, which says for which messages a copy waits. ME takes the step; k.t is message t of k.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache
from typing import NamedTuple

from ...bounds import Bounds
from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEPENDS_ON, DEST, ME, NUMBER, SENDER, TO, Action, Algorithm
from ..lifting.terms import Term
from . import weak_pasts as w
from .clocks import CLOCK, LATEST, TO_ALL
from .conditions import NO_LONGER, Condition, Theory, at_step, mentions
from .guesses import Fact
from .weak_pasts import CHOSEN, COPY, DEPENDS, HERE, IN_TURN, Barriers

AWAITED = "the awaited messages"
WAITS: dict[str, w.Function] = {
    "no message of a third process": lambda k: f.ZERO,
    "the messages up to those that its sender had delivered": lambda k: COPY.past.seen(k, SENDER),
    AWAITED: COPY.awaited.known,
}
"""For each rule, how many messages of k a copy waits for. No count falls from a sender's message to its next."""


class Plan(NamedTuple):
    """The structure of a proof. Random runs suggest it; a wrong plan only leaves a condition unproved.

    `in_order` says what enforces FIFO delivery per sender: the `guard` or the `channel`; it is empty if messages may
    overtake each other. `waits` is a key of WAIT_RULES or empty, and requires `in_order`.
    """

    in_order: str = ""
    waits: str = ""
    barriers: Barriers = Barriers()


class WeakConditions(Theory):
    """Generates the conditions for the properties `names`. The induction runs up to the first step that departs from
    the plan, and the goals of every property show that there is no such step."""

    def __init__(self, algorithm: Algorithm, bounds: Bounds, plan: Plan, names: Sequence[str]) -> None:
        super().__init__(bounds.dests)
        assert plan.in_order or not plan.waits
        self.algorithm, self.plan, send, receive = algorithm, plan, algorithm.send, algorithm.receive
        self._axioms = cache(lambda step, load: [self._ordered(x) for x in w.axioms(step, load)])
        self._delivering = (*[IN_TURN] * bool(plan.in_order), *([w.has_all(WAITS[plan.waits])] if plan.waits else []))
        tried = (f.substitute(receive.guard, {DEPENDS_ON: x}) for x in (f.ZERO, HERE.events(ME)))
        self._ready = f.or_(*tried, f.exists([DEPENDS_ON], receive.guard))
        k, t = f.fresh(f.PROCESS), f.fresh(f.INT)
        due: tuple[Term, ...] = (f.forall([k, t], f.not_(f.and_(COPY.past.goes(k, t, ME), w.missing(k, t)))),)
        due = (IN_TURN, w.has_all(COPY.past.known)) if plan.in_order else due
        own = dict.fromkeys(("Delivery", "NoNeedlessDelay"), at_step(receive, due, self._ready, NO_LONGER))
        if algorithm.semantic:
            needed = f.and_(DEPENDS(SENDER, CHOSEN, k, t), w.missing(k, t))
            early, text = (*self._delivering, needed, *mentions(receive.guard.symbols, k, t)), "on which it depends"
            own["CausalOrder"] = at_step(receive, early, f.not_(receive.guard), f"a copy waits for the messages {text}")
            none = f.not_(f.exists([k, t], needed))
            own["NoNeedlessDelay"] = at_step(receive, (none,), self._ready, f"a copy waits only for messages {text}")
        assert "Minimality" not in names and (algorithm.semantic or "CausalOrder" not in names)
        common = [*self._as_planned(bounds.channel), *self._obligations()]
        self.goals = {name: [*([own[name]] if name in own else []), *common] for name in names}
        self.absurd = [
            [at_step(send, (*self._taken(send), DEST(ME, NUMBER, TO)), f.FALSE, "no send happens")],
            [at_step(receive, self._taken(receive), f.FALSE, "no delivery happens")],
        ]

    def _as_planned(self, channel: str) -> Iterator[Condition]:
        """Yield conditions which show that each delivery is in FIFO order and waits as the plan says.

        The channel `fifo` offers the oldest copy that is ready. If a copy is ready exactly when the plan's messages are
        delivered, the oldest copy of a channel is ready whenever a younger one is, so the channel keeps the order.
        """
        receive, (in_order, waits, _) = self.algorithm.receive, self.plan
        offered, held = (IN_TURN,) * (channel == "fifo-delivery"), f.not_(receive.guard)
        k, t = f.fresh(f.PROCESS), f.fresh(f.INT)
        if waits:
            last = [w.last_missing(k, t), *mentions(receive.guard.symbols, k, t)] * (waits == AWAITED)
            yield at_step(
                receive, (*offered, f.not_(w.has_all(WAITS[waits])), *last), held, f"a copy waits for {waits}"
            )
        if waits and in_order == "channel" and channel == "fifo":
            yield at_step(receive, self._delivering, self._ready, f"a copy waits for {waits}, and for no others")
        elif in_order and not offered:
            previous = mentions(receive.guard.symbols, SENDER, LATEST(SENDER, COPY.past.known(SENDER), ME))
            yield at_step(
                receive, (f.not_(IN_TURN), *previous), held, "a copy waits for the earlier ones of its sender"
            )

    def _obligations(self) -> Iterator[Condition]:
        earlier = f.and_(f.le(f.ZERO, DEPENDS_ON), f.le(DEPENDS_ON, HERE.events(ME)))
        for action in self.algorithm.actions:
            for formula, text, place in dict.fromkeys(action.obligations):
                yield Condition(action.name, place, (), formula, text)
            if self.algorithm.semantic and action.name != "start":
                yield at_step(action, (action.guard,), earlier, "depends_on is 0 or the number of an earlier event")

    def _taken(self, action: Action) -> tuple[Term, ...]:
        """Return the formulas that hold when ME takes this step."""
        return action.guard, *(self._delivering if action.name == "receive" else ())

    def _keeping(self, fact: Fact) -> Iterator[Condition]:
        is_copy = fact.holder == CONTROL
        formula = self._ordered(f.substitute(fact.formula, {SENDER: ME}))
        for action in [self.algorithm.send] if is_copy else self.algorithm.actions:
            after = w.after(action.name, self.plan.barriers) | {cell.symbol: cell.value for cell in action.cells}
            assumed = [*self._taken(action), *[DEST(ME, NUMBER, TO)] * is_copy]
            if about := formula.symbols & {DEPENDS, w.HIGHEST, w.HIGHEST_TO} if action.name != "start" else None:
                assumed += [one for one in w.dependencies(action.name) if one.symbols & about]
            yield at_step(action, tuple(assumed), f.expand(formula, after), fact.text)

    def _ordered(self, term: Term) -> Term:
        return f.expand(term, w.IN_ORDER) if self.plan.in_order else term

    def question(self, condition: Condition, facts: Sequence[Fact]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        assert all(fact.holder in condition.holders for fact in facts)
        known = [self._ordered(f.substitute(fact.formula, {TO: ME})) for fact in facts]
        goal, *assumed = map(self._ordered, (condition.goal, *condition.assumed))
        symbols = goal.symbols.union(*(x.symbols for x in (*known, *assumed)), {LATEST, DEST, f.COUNT.data})
        symbols |= {view.past.known(ME).data for view in (HERE, COPY)}
        if symbols & {DEPENDS, w.HIGHEST, w.HIGHEST_TO}:
            symbols |= {CHOSEN.data, *(view.events(ME).data for view in (HERE, COPY))}
        given = [*(x for x in self._axioms(condition.step, self.load) if x.symbols <= symbols), *assumed]
        if self.load == "broadcast" and CLOCK in goal.symbols:  # Z3 finds the messages of a nested past by `dest`
            given += [f.forall(x.axes, f.eq(x(*x.axes), value)) for x, value in TO_ALL.items() if x in symbols]
            return given, goal, known
        return list(map(self.under_load, given)), self.under_load(goal), list(map(self.under_load, known))
