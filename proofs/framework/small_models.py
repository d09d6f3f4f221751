"""Inductions whose non-vacuity checks are limited to a few elements, and the selection of hypotheses by name.

A proof by induction would be vacuous if an action's guard contradicted the invariant. So for each action Z3 must find a
witness: a model of both. With quantifiers that search may not end, but Z3 finds a witness at once when told that
there are, say, only three processes and three messages. A model with that limit is also a model without it.

In formulas, p is any process and m any message; i and j are the sender and the receiver of an action.
"""

from collections.abc import Callable
from dataclasses import dataclass

import z3
from z3 import Const, ForAll, Or

from .safety import one_message_among
from .symbols import Message, Process, State, i, j, m, p
from .theorem import Induction, NamedFormulas, Witness


@dataclass(frozen=True)
class SmallInduction(Induction[State]):
    """An induction whose witnesses are looked for among `witness_size` processes and as many messages."""

    witness_size: int = 3

    def witnesses(self) -> list[Witness]:
        """Return the usual non-vacuity checks, with the size limit added."""
        return [(name, (*formulas, *size_limit(self.witness_size))) for name, formulas in super().witnesses()]


def size_limit(count: int = 3) -> tuple[z3.BoolRef, z3.BoolRef]:
    """Return the formulas that there are at most `count` processes and at most `count` messages."""
    processes = [Const(f"P{number}", Process) for number in range(1, count + 1)]
    messages = [Const(f"M{number}", Message) for number in range(1, count + 1)]
    return ForAll([p], Or(*(p == one for one in processes))), ForAll([m], Or(*(m == one for one in messages)))


def select_facts(facts: NamedFormulas, *names: str) -> tuple[z3.BoolRef, ...]:
    """Return the named conjuncts only. Z3 finds a proof much faster without irrelevant hypotheses."""
    return tuple(formula for name, formula in facts if name in names)


@dataclass(frozen=True)
class WitnessedInduction(Induction[State]):
    """An induction with its own size limit for witnesses: `small`, by default one message and two processes.

    `grounding` may expand the quantifiers of a witness over named elements. Its models must satisfy the original.
    """

    small: Callable[[State], z3.BoolRef] = lambda state: one_message_among(i, j)
    grounding: Callable[[tuple[z3.BoolRef, ...]], tuple[z3.BoolRef, ...]] = lambda formulas: formulas

    def witnesses(self) -> list[Witness]:
        """Return a non-vacuity check per action, limited by `small` and passed through `grounding`."""
        return [(name, self.grounding((*formulas, self.small(self.state)))) for name, formulas in super().witnesses()]
