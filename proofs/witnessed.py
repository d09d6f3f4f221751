"""Inductions whose non-vacuity checks use small states, where Z3 finds models at once."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeVar

import z3

from .claims import Induction
from .lemmas import SmallInduction
from .safety import i, j, one_message_among

StateT = TypeVar("StateT")


@dataclass(frozen=True)
class WitnessedInduction(SmallInduction[StateT]):
    """`small` restricts the witnesses only: a model with it is one without it. `written` says of formulas that they
    have a model with a few named elements, without quantifiers: such a model is one of the formulas. By default a
    witness has one message and two processes."""

    small: Callable[[StateT], z3.BoolRef] = lambda state: one_message_among(i, j)
    written: Callable[[tuple[z3.BoolRef, ...]], tuple[z3.BoolRef, ...]] = lambda formulas: formulas

    def witnesses(self) -> list[tuple[str, tuple[z3.BoolRef, ...]]]:
        """Return a non-vacuity check per action, limited by `small` and grounded by `written`."""
        found = Induction.witnesses(self)
        return [(name, self.written((*formulas, self.small(self.state)))) for name, formulas in found]
