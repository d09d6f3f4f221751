"""Actions of the transition systems, and labelled steps that mutation tests can disable.

An action is a substitution: it defines each relation after the step by a formula over the relations before it. To show
that a proof depends on a step of the algorithm, a test disables the step and expects the proof to fail.
"""

from dataclasses import dataclass
from typing import Any, TypeVar

import z3

Value = TypeVar("Value")


@dataclass(frozen=True)
class Action:
    """A transition: its guard, and the state after it."""

    name: str
    guard: z3.BoolRef
    after: Any


@dataclass(frozen=True)
class Steps:
    """The enabled steps of an algorithm: all except those whose labels are in `without`."""

    without: frozenset[str] = frozenset()

    def __call__(self, label: str, done: Value, otherwise: Value) -> Value:
        """Return `done` if the step with this label is enabled, and `otherwise` if not."""
        return otherwise if label in self.without else done


ALL_STEPS = Steps()


def omitting(*labels: str) -> Steps:
    """Return all steps but those with these labels."""
    return Steps(frozenset(labels))
