"""The exercises of the course: models with a mistake or a gap.

An exercise is solved when all its checks hold without a warning.
"""

import shlex
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from precede.checker.core.property_records import INTEGRITY


@dataclass(frozen=True)
class Exercise:
    """The model `source`, to be mended after the lesson with the number `lesson`.

    `options` describe the network, and `properties` are what a solution must keep. Each of the `bounds` has the further
    options of one check, which may name a property in `property_files`. In `task` and `hint`, code stands between
    backticks.
    """

    name: str
    lesson: int
    title: str
    task: str
    hint: str
    options: str
    source: str
    properties: Sequence[str] = ()
    bounds: Sequence[str] = ("",)
    property_files: Mapping[str, str] = field(default_factory=dict)

    @property
    def file(self) -> str:
        """The name of the model's file."""
        return f"{self.name}.py"

    @property
    def arguments(self) -> list[str]:
        """What follows `precede check` in the first check."""
        return [self.file, *self.checks[0]]

    @property
    def proof(self) -> list[str]:
        """The options of `precede prove`."""
        return [*self.options.split(), *(word for name in self.properties for word in ("--property", name))]

    @property
    def checks(self) -> list[list[str]]:
        """The options of `precede check`, for each of the bounds. Named properties would leave out Integrity."""
        return [[*self.proof, "--property", INTEGRITY.name, *shlex.split(bound)] for bound in self.bounds]


def read_exercises() -> list[Exercise]:
    """Return the exercises in order."""
    table = tomllib.loads(Path(__file__).with_name("exercises.toml").read_text(encoding="utf-8"))
    return [Exercise(**exercise) for exercise in table["exercise"]]
