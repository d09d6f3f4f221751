"""The data types of hand-written proofs: inductive invariants, theorems that follow from them, and refutations.

An `Induction` is a transition system with an invariant. A `Theorem` states a paper's claim, by an id such as C-KS-T4,
or a property of precede. Both only *list* what `prover` must ask Z3: *conditions*, which are implications to prove, and
*witnesses*, which are formulas that must be satisfiable, since contradictory hypotheses would prove anything.

Many functions take `Steps`, the steps of the algorithm that are enabled. Proofs enable all. Mutation tests leave one
out, and expect the proof to fail.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import z3

from .conditions import Condition
from .steps import ALL_STEPS, Action, Steps
from .symbols import State

NamedFormulas = Sequence[tuple[str, z3.BoolRef]]
Witness = tuple[str, tuple[z3.BoolRef, ...]]
"""A non-vacuity check: its name, and the formulas that must be satisfiable together."""


def formulas_of(named: NamedFormulas) -> tuple[z3.BoolRef, ...]:
    """Return the formulas without their names."""
    return tuple(formula for _, formula in named)


@dataclass(frozen=True)
class Induction[State]:
    """A proof that an invariant of a transition system holds initially and is preserved by every action.

    `given` are the axioms. `initial`, `invariant` and `actions` are functions of a state. Each conjunct gives one
    verification condition per action. `lemmas` are consequences of an action's guard, by the name of the action; they
    are proved first, in order, and each may be used in all later conditions of that action.
    """

    name: str
    state: State  # an arbitrary state: a dataclass of uninterpreted functions
    given: NamedFormulas
    initial: Callable[[State], z3.BoolRef]
    invariant: Callable[[State], NamedFormulas]
    actions: Callable[[State, Steps], Sequence[Action]]
    lemmas: Mapping[str, Callable[[State], NamedFormulas]] = field(default_factory=dict, hash=False)

    @property
    def hypotheses(self) -> tuple[z3.BoolRef, ...]:
        """The axioms and the invariant in the state before a step."""
        return formulas_of((*self.given, *self.invariant(self.state)))

    def conditions(self, steps: Steps = ALL_STEPS) -> list[Condition]:
        """Return all verification conditions, for the algorithm with the enabled `steps`."""
        initially, before = (*formulas_of(self.given), self.initial(self.state)), self.hypotheses
        conditions = [
            Condition(f"{self.name}: initially, {name}", initially, formula)
            for name, formula in self.invariant(self.state)
        ]
        for action in self.actions(self.state, steps):
            hypotheses = (*before, action.guard)
            lemmas = self.lemmas[action.name](self.state) if action.name in self.lemmas else ()
            for name, formula in lemmas:
                conditions.append(Condition(f"{self.name}: before {action.name}, {name}", hypotheses, formula))
                hypotheses = (*hypotheses, formula)
            conditions += [
                Condition(f"{self.name}: after {action.name}, {name}", hypotheses, formula)
                for name, formula in self.invariant(action.after)
            ]
        return conditions

    def witnesses(self) -> list[Witness]:
        """Return a non-vacuity check per action: its guard must be satisfiable with the invariant."""
        hypotheses = self.hypotheses
        return [
            (f"{self.name}: {action.name} is possible", (*hypotheses, action.guard))
            for action in self.actions(self.state, ALL_STEPS)
        ]


@dataclass(frozen=True)
class Refutation:
    """Evidence that a claim is false as printed. The trace is stored as `refutations/<id>.json`."""

    conditions: Callable[[], Sequence[Condition]]  # the claim, or its readings; Z3 must find a counter-model for each
    check: tuple[str, ...] = ()  # the arguments with which `precede check` finds the violation in the Python model
    steps: int | None = None  # the length of that run


@dataclass(frozen=True)
class Theorem:
    """A statement of a paper or about precede, with its proof for any number of processes and messages."""

    id: str
    source: str  # the paper, and the place in it
    statement: str  # a paraphrase of the source
    rests_on: tuple[Induction[Any], ...] = ()  # the invariants that must be proved too
    conditions: Callable[[Steps], Iterable[Condition]] = lambda steps: ()  # its own verification conditions
    witness: Callable[[], Iterable[Witness]] = lambda: ()  # its own non-vacuity checks
    assumptions: tuple[str, ...] = ()
    on_paper: tuple[str, ...] = ()  # the arguments that Z3 does not check: keys of `catalog.NOT_MECHANISED`
    steps: tuple[str, ...] = ()  # labels of the algorithm's steps; omitting any one must break the proof
    formula: str = ""  # what is proved, in words, if that differs from `statement`
    refutation: Refutation | None = None  # given if the statement is false as printed
    repaired: str = ""  # the statement that is proved in its place

    def witnesses(self) -> list[Witness]:
        """Return all non-vacuity checks: named formulas that must be satisfiable."""
        return [*(w for one in self.rests_on for w in one.witnesses()), *self.witness()]


@dataclass(frozen=True)
class Paper:
    """What the claims of one paper share: the citation, and by default their inductions and assumptions."""

    citation: str
    rests_on: tuple[Induction[Any], ...]
    assumptions: tuple[str, ...]

    def claim(
        self,
        id: str,
        place: str,
        statement: str,
        conditions: Callable[[Steps], Iterable[Condition]] = lambda steps: (),
        **more: Any,
    ) -> Theorem:
        """Return the claim at `place` in the paper, such as "Lemma 2". `more` are further fields of `Theorem`."""
        more = {"rests_on": self.rests_on, "assumptions": self.assumptions, **more}
        return Theorem(id, f"{self.citation}, {place}", statement, conditions=conditions, **more)
