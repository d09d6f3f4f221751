"""The exercises of the course: models with a mistake or a gap. An exercise is solved when its check holds."""

from __future__ import annotations

import tomllib
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Exercise:
    """The model `source`, to be mended after the lesson with the number `lesson`. `options` are those of its check.

    In `task` and `hint`, code stands between backticks.
    """

    name: str
    lesson: int
    title: str
    task: str
    hint: str
    options: str
    source: str

    @property
    def file(self) -> str:
        """The name of the model's file."""
        return f"{self.name}.py"

    @property
    def arguments(self) -> list[str]:
        """What follows `precede check`."""
        return [self.file, *self.options.split()]


def read_exercises() -> list[Exercise]:
    """Return the exercises in order."""
    table = tomllib.loads(Path(__file__).with_name("exercises.toml").read_text(encoding="utf-8"))
    return [Exercise(**exercise) for exercise in table["exercise"]]
