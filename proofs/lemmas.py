"""Small-model non-vacuity checks and premise selection.

A witness is a model that shows an action to be possible, so that an induction is not vacuous. Z3 finds witnesses at
once when they are limited to a few elements, and a model with the limit is also a model without it.
"""

from __future__ import annotations

from dataclasses import dataclass

import z3
from z3 import Const, ForAll, Or

from .claims import Induction, NamedFormulas, State
from .pasts import Message, Process, m, p


@dataclass(frozen=True)
class SmallInduction(Induction[State]):
    """An induction whose witnesses are looked for among `witness_size` processes and as many messages."""

    witness_size: int = 3

    def witnesses(self) -> list[tuple[str, tuple[z3.BoolRef, ...]]]:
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
