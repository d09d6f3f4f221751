"""The verification conditions of a direct model that keeps causal order, such as a vector-clock algorithm.

Such a model has three steps, `start`, `send` and `receive`, which symbolic execution has turned into `Action`s: a
guard, and a new value for each variable. Z3 must prove, from the invariant and the axioms of axioms.py:

- CausalOrder: the guard of `receive` is false while an earlier message to this process is missing.
- Delivery and NoNeedlessDelay: the guard is true once none is missing.
- Each conjunct about a state holds after each step, and each one about a copy holds when `send` creates the copy.

The induction runs up to the first violation of causal order. So only deliveries in causal order must preserve a
conjunct, and the first goal shows that there are no others.
"""

from collections.abc import Iterator, Sequence
from itertools import product

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, NO_NEEDLESS_DELAY
from ...smt import terms as smt
from ...smt.terms import DEST, Term, message_group
from ...symexec.encoding.cells import definitions_of
from ...symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, TO
from ..theory import (
    SEND_IS_ACCEPTED,
    WAITS_LONG_ENOUGH,
    WAITS_NO_LONGER,
    Condition,
    Conjunct,
    Query,
    Theory,
    define_timestamps,
)
from . import axioms


class DirectConditions(Theory):
    """The conditions of a direct model, for the load and the channels of `bounds`."""

    at_delivery: tuple[Term, ...] = (axioms.DELIVERABLE,)
    """What holds at every delivery in causal order."""

    def __init__(self, algorithm: SymbolicAlgorithm, bounds: Bounds) -> None:
        super().__init__(bounds, algorithm.translation)
        self.algorithm = algorithm
        receive = algorithm.receive
        self.timestamps = define_timestamps(algorithm.send.cells)
        # On the channel `fifo-delivery`, a packet is offered only after the earlier ones of its sender are delivered.
        fifo = (axioms.IN_FIFO_ORDER,) if bounds.channel == "fifo-delivery" else ()
        # The guard of `receive` must be false while some k.t is missing (safety), and true once none is (liveness).
        k, t = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
        too_early = (*fifo, axioms.last_missing(k, t), *instantiation_hints(receive.guard.symbols, k, t))
        # This gives Delivery: an earliest undelivered copy is deliverable and stays so, and a fair run then takes it.
        accepts_if_deliverable = [at_step(receive, (axioms.DELIVERABLE,), receive.guard, WAITS_NO_LONGER)]
        # The formulas equal the Python only where these obligations hold. Without them, a model that raises KeyError
        # could be proved. They must not assume DELIVERABLE, since `receive` is also called with early copies.
        side_conditions = []
        for action in (algorithm.start, algorithm.send, receive):
            assumed = fifo if action is receive else ()
            for formula, text, location in dict.fromkeys(action.obligations):  # each once, in their order
                side_conditions.append(Condition(action.name, location, assumed, formula, text))
        self.goals = {
            CAUSAL_ORDER.name: [
                at_step(receive, too_early, smt.not_(receive.guard), WAITS_LONG_ENOUGH), *side_conditions
            ],
            DELIVERY.name: accepts_if_deliverable, NO_NEEDLESS_DELAY.name: accepts_if_deliverable,
            INTEGRITY.name: [],  # each copy is taken once, and by the side conditions it delivers its own message only
        }  # fmt: skip
        # If Z3 can derive false at a send or at a delivery, the hypotheses contradict each other.
        self.vacuity_checks = [
            [at_step(algorithm.send, (algorithm.send.guard, DEST(ME, NUMBER, TO)), smt.FALSE, "no send happens")],
            [at_step(receive, (receive.guard, *self.at_delivery), smt.FALSE, "no delivery happens")],
        ]

    def covers(self, problem: Problem) -> bool:
        """Return whether the model is direct, and must keep causal order in full."""
        return super().covers(problem) and has_direct_runs(problem) and not problem.calls.model.semantic

    def liveness_conditions(self, name: str, bounds: Bounds) -> list[Condition] | None:
        """Return the conditions of Delivery under crashes; None if a crash may cut off some copies of a send.

        Otherwise all copies are on their way whoever crashes, and so the usual conditions suffice.
        """
        return None if bounds.cuts_sends else self.goals[DELIVERY.name]

    def send_progress_conditions(self, bounds: Bounds) -> list[Condition]:
        """Return the condition that `send` never refuses. A direct model has no signal that could end a wait."""
        send = self.algorithm.send
        return [] if send.guard is smt.TRUE else [at_step(send, (), send.guard, SEND_IS_ACCEPTED)]

    def _preservation_conditions(self, conjunct: Conjunct) -> list[Condition]:
        """Return the induction steps of a conjunct: at `send` for one about copies, and else at every step."""
        start, send, receive = self.algorithm.start, self.algorithm.send, self.algorithm.receive
        # `expand` replaces each variable of the conjunct by its value after the step.
        if conjunct.holder == CONTROL:
            # Neither a copy nor the past of its send changes in transit, so no later step can break the conjunct.
            goal = smt.expand(smt.substitute(conjunct.formula, {SENDER: ME}), self._define_post_state(send))
            return [at_step(send, (send.guard, DEST(ME, NUMBER, TO)), goal, conjunct.text)]
        return [
            at_step(step, assumed, smt.expand(conjunct.formula, self._define_post_state(step)), conjunct.text)
            for step, assumed in ((start, ()), (send, (send.guard,)), (receive, (receive.guard, *self.at_delivery)))
        ]

    def _define_post_state(self, action: Action) -> dict[smt.Symbol, Term]:
        """Return the value of each SMT function after the step, as a term over the functions before it."""
        # ME has a new causal past, and a copy that the step sends has the old one.
        pasts = self.define_past_after(action.name) | axioms.define_past(CONTROL, self.sender_past)
        return pasts | definitions_of(action.cells)

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> Query:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        # A conjunct that was assumed at `start`, or of a copy that does not exist yet, would prove itself.
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        invariant = [smt.substitute(conjunct.formula, {TO: ME}) for conjunct in conjuncts]  # ME receives the copy
        symbols = smt.and_(*invariant).symbols.union(condition.goal.symbols, *(a.symbols for a in condition.assumed))
        # The list of all processes always counts as relevant here. With a buffer, it costs Z3 more than it gives.
        symbols = symbols.union({axioms.LATEST}, *(axiom.symbols for axiom in self.size_axioms))
        hypotheses = [*self.relevant_axioms(condition, symbols), *condition.assumed]
        return Query(hypotheses, condition.goal, invariant).map(self.specialise)


def has_direct_runs(problem: Problem) -> bool:
    """Return whether each copy leaves in its send, and is delivered in a receipt that is a step of its own."""
    return problem.calls.model.direct and problem.bounds.channel != "rendezvous"


def instantiation_hints(symbols: frozenset[smt.Symbol], k: Term, t: Term) -> Iterator[Term]:
    """Yield vacuous equations that lead Z3 to instantiate the algorithm's sets with the message k.t.

    Z3 instantiates a quantifier only with terms that occur in the query. An equation `fresh variable = S(k, t)` says
    nothing, but makes S(k, t) occur.
    """
    for symbol in sorted(symbols):
        # Only a function that may be indexed by messages: it takes exactly one number, or exactly one message group,
        # which is the set of a message's sender and destinations.
        if (symbol.takes.count(smt.INT) == 1 or symbol.takes.count(smt.GROUP) == 1) and smt.BOOL not in symbol.takes:
            # Within a group, an algorithm may number a message by the count of its sender's messages to that group.
            count = axioms.COUNT_IN(k, axioms.COPY_PAST.known(k), message_group(k, t))
            numbers = (t, count) if smt.GROUP in symbol.takes else (t,)
            options = {smt.INT: numbers, smt.PROCESS: (k, ME), smt.GROUP: (message_group(k, t),)}
            for args in product(*(options[sort] for sort in symbol.takes)):
                yield smt.eq(smt.fresh(symbol.sort), symbol(*args))


def at_step(action: Action, assumed: tuple[Term, ...], goal: Term, text: str) -> Condition:
    """Build a condition about a step of a direct model."""
    return Condition(action.name, action.location, assumed, goal, text)
