"""Verification conditions of an inductive proof. Each is about one step of one process and at most one copy.

The induction runs over the steps of a run up to its first violation of causal order. So only deliveries in causal order
must preserve a conjunct of the invariant, and the first goal shows that there are no other deliveries. ME takes the
step. A copy is a message to one destination; a direct model has no buffers, relays or control messages.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import product

from precede.checker.core.bounds import Bounds
from ...trusted.smt import terms as smt
from ...trusted.smt.terms import Term, message_group
from ...trusted.symexec.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, TO, Action, SymbolicAlgorithm
from . import axioms
from .candidates import Conjunct

SYSTEM = "system"
"""The `holder` of a conjunct about the global state: all processes and all packets together."""
LIVENESS = ("Delivery", "Agreement")
WAITS_LONG_ENOUGH = "a copy waits as long as causal order demands"
WAITS_NO_LONGER = "a copy waits no longer than causal order demands"


@dataclass(frozen=True)
class Condition:
    """A verification condition: at this `step`, the invariant and `assumed` imply `goal`; `text` describes it."""

    step: str  # such as start, send or receive
    place: tuple[str, int]  # the file and line of the model's method
    assumed: tuple[Term, ...]
    goal: Term
    text: str
    has_copy: bool = False
    """Whether it is about a copy that ME has not delivered, as every condition of `receive` is."""
    in_passing: bool = False
    """Whether ME may only be relaying the copy of `receive`, so that the axioms of a receipt do not apply."""
    keeps: Conjunct | None = None
    """The conjunct that the step must preserve; None for a goal."""

    @property
    def holders(self) -> tuple[str, ...]:
        """Which conjuncts may serve as hypotheses: those about a state, the whole system, or a copy (CONTROL)."""
        if self.step == "start":
            return ()
        return (STATE, SYSTEM, CONTROL) if self.has_copy or self.step == "receive" else (STATE, SYSTEM)

    @property
    def where(self) -> str:
        """The step with its file and line."""
        return "{} ({}, line {})".format(self.step, *self.place)


class Theory(ABC):
    """Generates the verification conditions of one model under a load (unicast, multicast or broadcast).

    `goals` has those of each property; all other properties rely on CausalOrder. Each list in `vacuity_checks` must
    contain an unprovable condition, or else the hypotheses are contradictory.
    """

    goals: dict[str, list[Condition]]
    vacuity_checks: list[list[Condition]]

    def __init__(self, load: str) -> None:
        self.load, self._axioms = load, cache(axioms.step_axioms)

    def goals_of(self, name: str, bounds: Bounds) -> list[Condition] | None:
        """Return the conditions of a built-in property under the crashes of `bounds`; None if this theory has none.

        A crash cannot violate a safety property: at any moment, the run also fits a process that is merely slow, and
        whose last packets are still on their way. Without crashes, Delivery implies Agreement.
        """
        if name in LIVENESS and bounds.crashes:
            return self.liveness_conditions(name, bounds)
        if name == "FifoOrder":
            return self.fifo_order_conditions()
        return self.goals.get("Delivery" if name == "Agreement" else name)

    def liveness_conditions(self, name: str, bounds: Bounds) -> list[Condition] | None:
        """Return the conditions of Delivery or Agreement (`name`) when processes crash; None if there are none."""
        return None

    def fifo_order_conditions(self) -> list[Condition] | None:
        """Return the conditions of FifoOrder. By default there are none: CausalOrder, proved first, implies it."""
        return []

    def preservation_conditions(self, conjunct: Conjunct) -> list[Condition]:
        """Return the conditions that make a conjunct hold initially and after every step."""
        parts = (replace(conjunct, formula=part) for part in _split_formula(conjunct.formula))
        return [replace(one, keeps=conjunct) for part in parts for one in self._preservation_conditions(part)]

    @abstractmethod
    def _preservation_conditions(self, conjunct: Conjunct) -> Iterable[Condition]: ...

    @abstractmethod
    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> tuple[list[Term], Term, list[Term]]:
        """Return the formulas for Z3: the hypotheses of the step, the goal, and the conjuncts."""

    def relevant_axioms(self, condition: Condition, symbols: frozenset[smt.Symbol]) -> list[Term]:
        """Return those axioms of the step that mention only the functions that occur."""
        step = "receive" if condition.has_copy else "relay" if condition.in_passing else condition.step
        symbols |= {DEST, smt.PROCESS_COUNT.data, *(axioms.past_symbols(holder)[0] for holder in (STATE, CONTROL))}
        symbols |= {axioms.LATEST_IN} if axioms.COUNT_IN in symbols else set()
        return [x for x in (*self._axioms(step, self.load), *axioms.group_axioms(step)) if x.symbols <= symbols]

    def specialise(self, term: Term) -> Term:
        """Simplify the term if every message is a broadcast."""
        return smt.expand(term, axioms.BROADCAST_DEFINITIONS) if self.load == "broadcast" else term


class DirectConditions(Theory):
    """The conditions of a direct model, for the load and the channels of `bounds`."""

    pasts = axioms.PAST_AFTER
    at_delivery: tuple[Term, ...] = (axioms.DELIVERABLE,)
    """`pasts` is the past of ME after each step; `at_delivery` holds at every delivery in causal order."""

    def __init__(self, algorithm: SymbolicAlgorithm, bounds: Bounds) -> None:
        super().__init__(bounds.dests)
        self.algorithm, receive = algorithm, algorithm.receive
        # The guard of `receive` must be false while some k.t is missing (safety), and true once none is (liveness).
        fifo = (axioms.IN_FIFO_ORDER,) if bounds.channel == "fifo-delivery" else ()
        k, t = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
        too_early = (*fifo, axioms.last_missing(k, t), *instantiation_hints(receive.guard.symbols, k, t))
        accepts_if_deliverable = [at_step(receive, (axioms.DELIVERABLE,), receive.guard, WAITS_NO_LONGER)]
        side_conditions = [
            Condition(action.name, location, fifo if action is receive else (), formula, text)
            for action in (algorithm.start, algorithm.send, receive)
            for formula, text, location in dict.fromkeys(action.obligations)
        ]
        self.goals = {
            "CausalOrder": [at_step(receive, too_early, smt.not_(receive.guard), WAITS_LONG_ENOUGH), *side_conditions],
            "Delivery": accepts_if_deliverable, "NoNeedlessDelay": accepts_if_deliverable,
            "Integrity": [],  # each copy is taken once, and by the side conditions it delivers its own message only
        }  # fmt: skip
        self.vacuity_checks = [
            [at_step(algorithm.send, (algorithm.send.guard, DEST(ME, NUMBER, TO)), smt.FALSE, "no send happens")],
            [at_step(receive, (receive.guard, *self.at_delivery), smt.FALSE, "no delivery happens")],
        ]

    def liveness_conditions(self, name: str, bounds: Bounds) -> list[Condition] | None:
        """Return those of Delivery if sends are atomic: all copies are then on their way, whoever crashes."""
        return None if bounds.cuts_sends else self.goals["Delivery"]

    def _preservation_conditions(self, conjunct: Conjunct) -> list[Condition]:
        start, send, receive = self.algorithm.start, self.algorithm.send, self.algorithm.receive
        if conjunct.holder == CONTROL:
            goal = smt.expand(smt.substitute(conjunct.formula, {SENDER: ME}), _post_state(send, self.pasts))
            return [at_step(send, (send.guard, DEST(ME, NUMBER, TO)), goal, conjunct.text)]
        return [
            at_step(step, assumed, smt.expand(conjunct.formula, _post_state(step, self.pasts)), conjunct.text)
            for step, assumed in ((start, ()), (send, (send.guard,)), (receive, (receive.guard, *self.at_delivery)))
        ]

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> tuple[list[Term], Term, list[Term]]:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        invariant = [smt.substitute(conjunct.formula, {TO: ME}) for conjunct in conjuncts]
        symbols = smt.and_(*invariant).symbols.union(condition.goal.symbols, *(a.symbols for a in condition.assumed))
        hypotheses = [*self.relevant_axioms(condition, symbols | {axioms.LATEST}), *condition.assumed]
        specialise = self.specialise
        return list(map(specialise, hypotheses)), specialise(condition.goal), list(map(specialise, invariant))


def _split_formula(formula: Term) -> tuple[Term, ...]:
    """Split a formula into conjuncts. An equivalence becomes two implications, which Z3 proves more easily."""
    # "For all x, P implies a = b" is stored as "not exists x: P and not a = b".
    if formula.op == "not" and formula.args[0].op == "exists":
        variables, counterexample = smt.open_binder(formula.args[0])
        *premises, last = smt.conjuncts(counterexample)
        if last.op == "not" and last.args[0].op == "=" and last.args[0].args[0].sort == smt.BOOL:
            a, b = last.args[0].args
            return tuple(smt.forall(variables, smt.implies(smt.and_(*premises, x), y)) for x, y in ((a, b), (b, a)))
    return smt.conjuncts(formula)


def instantiation_hints(symbols: frozenset[smt.Symbol], k: Term, t: Term) -> Iterator[Term]:
    """Yield vacuous equations that lead Z3 to instantiate the algorithm's sets with the message k.t.

    Z3 instantiates a quantifier only with terms that occur in the query. An equation `fresh variable = S(k, t)` says
    nothing, but makes S(k, t) occur.
    """
    for symbol in sorted(symbols):
        if 1 in map(symbol.takes.count, (smt.INT, smt.GROUP)) and smt.BOOL not in symbol.takes:
            count = axioms.COUNT_IN(k, axioms.COPY_PAST.known(k), message_group(k, t))
            numbers = (t, count) if smt.GROUP in symbol.takes else (t,)
            options = {smt.INT: numbers, smt.PROCESS: (k, ME), smt.GROUP: (message_group(k, t),)}
            for args in product(*(options[sort] for sort in symbol.takes)):
                yield smt.eq(smt.fresh(symbol.sort), symbol(*args))


def at_step(action: Action, assumed: tuple[Term, ...], goal: Term, text: str) -> Condition:
    """Build a condition about a step of a direct model."""
    return Condition(action.name, action.location, assumed, goal, text)


def _post_state(action: Action, past_after: dict[str, axioms.SymbolicPast]) -> dict[smt.Symbol, Term]:
    """Define the state and its past after the step, and any copy sent with its past, in terms of the pre-state."""
    pasts = axioms.define_past(STATE, past_after[action.name]) | axioms.define_past(CONTROL, axioms.STATE_PAST)
    return pasts | {cell.symbol: cell.value for cell in action.cells}
