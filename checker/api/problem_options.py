"""`ProblemOptions`: the model, bounds and properties that the options of `check`, `explore` and `tlc` share."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

from precede.checker.core.bounds import CHANNELS, DESTS, SELF_ADDRESSING_MODES, Channel, Dests, SelfAddressed
from precede.checker.core.problem import Problem, build_problem
from precede.models import Model
from .validation import Integer, Rule

Property = str | Callable[..., bool]
AnyModel = str | Path | type[Model] | Model
"""A built-in name, "path/to/file.py:Class" as a string or Path, a class or an instance."""


@dataclass(frozen=True, kw_only=True)
class ProblemOptions:
    """The options of `precede check` that describe a verification problem. None selects the model's default.

    `settings` set the model's parameters, and `readings` choose interpretations of ambiguous steps of its paper.

    A new bound needs a field here, a parameter of the same name in `core.problem.build_problem`, a flag in
    cli/options.py, and a keyword in each Python function that offers it (`check`, `explore`, `tlc`).
    """

    model: AnyModel
    processes: int | None = None
    sends: int | None = None
    sends_per_process: int | None = None
    dests: Dests | None = None
    groups: str | None = None
    channel: Channel | None = None
    self_addressed: SelfAddressed = "forbidden"
    duplicates: int = 0
    losses: int = 0
    crashes: int = 0
    restarts: int = 0
    partial_sends: bool = False
    settings: tuple[str, ...] = ()
    readings: tuple[str, ...] = ()
    properties: tuple[Property, ...] = ()
    scenario: Path | None = None

    def build_problem(self, **overrides: Any) -> Problem:
        """Load the model and return the problem. Raises a PrecedeError for a mistake in either."""
        return build_problem(**{name: getattr(self, name) for name in PROBLEM_FIELDS} | overrides)


PROBLEM_FIELDS = {field.name for field in fields(ProblemOptions)}
PROBLEM_RULES: dict[str, Rule] = {
    # `Bounds` checks the ranges of the integers
    **{field.name: Integer() for field in fields(ProblemOptions) if field.type in ("int", "int | None")},
    "dests": DESTS,
    "channel": CHANNELS,
    "self_addressed": SELF_ADDRESSING_MODES,
}
