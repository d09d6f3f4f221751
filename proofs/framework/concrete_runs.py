"""Scripted runs of a transition system over a few named processes and messages, used to refute claims with Z3.

Quantifiers are expanded over the named elements, and each step gets fresh state symbols, so that no formula grows with
the run. Integers count messages, so they range only up to the number of messages.

Example: `interpretation_of(a=(1, {3}), b=(1, {3}))` says that process 1 has two messages to process 3, a before b.
`start_run` and `Run.extend` then take the steps "send a, send b, deliver b". If Z3 can satisfy their guards together
with the negation of causal order, the algorithm allows this run, and the claim is refuted.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import z3
from z3 import Const, Consts

from .conditions import Condition
from .grounding import Universe, distinct, ground, name_state, range_axioms, state_symbols
from .pasts import MESSAGE_AXIOMS, before, dest, latest_before, newest_before, sender
from .steps import Action
from .symbols import Message, Process, State
from .theorem import Induction, NamedFormulas

Step = Callable[[State], Action]
"""A step of a script: a function from any state to an action, whose guard need not hold."""
P1, P2, P3 = Consts("P1 P2 P3", Process)
A, B, C = Consts("A B C", Message)
"""The processes of an `Interpretation`, and the usual names of its messages."""


@dataclass(frozen=True)
class Interpretation:
    """A finite domain for one run: a few named processes, and the messages that may be sent among them."""

    processes: int  # their number; they are called P1, P2 and so on
    sends: Mapping[str, tuple[int, frozenset[int]]]  # by name: (sender, destinations), in each sender's order
    # The elements of further sorts, such as groups.
    others: Mapping[z3.SortRef, Sequence[z3.ExprRef]] = field(default_factory=dict)

    def process(self, number: int) -> z3.ExprRef:
        """Return the constant for a process, numbered from 1."""
        return Const(f"P{number}", Process)

    def message(self, name: str) -> z3.ExprRef:
        """Return the constant for a named message."""
        return Const(name, Message)

    @property
    def universe(self) -> dict[z3.SortRef, list[z3.ExprRef]]:
        """The elements of each sort: processes, messages, message numbers and `others`."""
        processes = [self.process(number) for number in range(1, self.processes + 1)]
        numbers = [z3.IntVal(number) for number in range(1, len(self.sends) + 1)]
        messages = [self.message(name) for name in self.sends]
        elements = {Process: processes, Message: messages, z3.IntSort(): numbers}
        return elements | {sort: list(members) for sort, members in self.others.items()}

    def axioms(self, formulas: NamedFormulas = MESSAGE_AXIOMS) -> list[z3.BoolRef]:
        """Return formulas that define the messages and close the domain, and the grounded `formulas`.

        `before(m, n)` says that the same process sends m and later n. `newest_before` and `latest_before` are helper
        functions of the proofs that return messages; their values must be among the named ones.
        """
        axioms = distinct(self.universe)
        names = list(self.sends)
        for position, (name, (source, dests)) in enumerate(self.sends.items()):
            M = self.message(name)
            axioms.append(sender(M) == self.process(source))
            for number in range(1, self.processes + 1):
                axioms.append(dest(M, self.process(number)) == (number in dests))
            for other, other_name in enumerate(names):
                is_before = position < other and self.sends[other_name][0] == source
                axioms.append(before(M, self.message(other_name)) == is_before)
        axioms += [ground(formula, self.universe) for _, formula in formulas]
        return [*axioms, *range_axioms(newest_before, self.universe), *range_axioms(latest_before, self.universe)]


@dataclass(frozen=True)
class Run[State]:
    """A prefix of a run: its last state, its length, and formulas that are satisfiable if it is possible."""

    universe: Universe
    template: State  # the initial state, whose symbols give the names and sorts for those of later states
    state: State  # the state after the last step
    formulas: tuple[z3.BoolRef, ...]
    steps: int = 0

    def step(self, action: Step[State]) -> Run[State]:
        """Return the run extended by one step."""
        transition = action(self.state)
        after, definitions = name_state(self.universe, self.template, transition.after, self.steps + 1)
        formulas = (*self.formulas, ground(transition.guard, self.universe), *definitions)
        return replace(self, state=after, formulas=formulas, steps=self.steps + 1)

    def extend(self, steps: Iterable[Step[State]]) -> Run[State]:
        """Return the run extended by these steps."""
        run = self
        for step in steps:
            run = run.step(step)
        return run

    def condition(self, name: str, goal: z3.BoolRef) -> Condition:
        """Return the verification condition that `goal` holds at the end of the run, if it is possible."""
        return Condition(name, self.formulas, ground(goal, self.universe))


def interpretation_of(processes: int = 3, **sends: tuple[int, set[int]]) -> Interpretation:
    """Return an interpretation with so many processes, each message given as name=(sender, destinations)."""
    return Interpretation(processes, {name: (source, frozenset(dests)) for name, (source, dests) in sends.items()})


def start_run(
    domain: Interpretation,
    template: State,
    initial: Callable[[State], z3.BoolRef],
    given: NamedFormulas = MESSAGE_AXIOMS,
) -> Run[State]:
    """Return the run of no steps: the state `template` satisfies `initial`. `given` are axioms about messages."""
    values = [formula for function in state_symbols(template) for formula in range_axioms(function, domain.universe)]
    formulas = (*domain.axioms(given), *values, ground(initial(template), domain.universe))
    return Run(domain.universe, template, template, formulas)


def order_refutation(
    induction: Induction[Any], domain: Interpretation, steps: Sequence[Step[Any]], name: str, given: NamedFormulas = ()
) -> Callable[[], list[Condition]]:
    """Return a function that builds the condition to refute: these steps preserve causal order.

    The run starts in the initial state of `induction`, under its axioms and those in `given`. `name` is that of the
    condition.
    """

    def conditions() -> list[Condition]:
        run = start_run(domain, induction.state, induction.initial, (*induction.given, *given)).extend(steps)
        return [run.condition(name, run.state.pasts.causal_order())]

    return conditions
