"""The interface of a *task*, which executes one evidence command of the registry; its results; and its shared
context."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Protocol

from ..progress import Progress, format_progress
from .outcomes import TaskResult
from .rows import Evidence, RegistryRow

DEFAULT_Z3_SEEDS = 3
"""The number of Z3 seeds that must agree, as in `precede prove`."""


@dataclass
class TaskContext:
    """State shared by all tasks of a session: `on_text` shows a progress line, and `caches` serves the engines."""

    on_text: Callable[[str], None] = lambda text: None
    seeds: int = DEFAULT_Z3_SEEDS
    current_task: str = ""
    caches: dict[str, Any] = field(default_factory=dict)

    def show_progress(self, progress: Progress) -> None:
        """Show the progress of an exploration."""
        self.show_text(format_progress(progress))

    def show_text(self, text: str) -> None:
        """Show a line of progress."""
        self.on_text(f"{self.current_task}: {text}")


class Task(Protocol):
    """One execution of an engine. Tasks with equal keys are executed once, for the union of their property names."""

    @property
    def key(self) -> object:
        """The identity of the task: tasks with equal keys share one execution."""

    @property
    def bound(self) -> str | None:
        """A description of the runs that its outcomes cover; None for any number of processes and messages."""

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Execute the task, and return an outcome for each of the property `names`."""


TaskParser = Callable[[RegistryRow, Evidence], Task]
"""Turns the command line of a piece of evidence into a task. The commands own the parsers (`cli.evidence`)."""


@contextmanager
def fast_java_startup() -> Iterator[None]:
    """Start Java with its quick JIT compiler only, unless the user has set options. This halves a short TLC run."""
    name = "JDK_JAVA_OPTIONS"
    is_ours = name not in os.environ
    os.environ.setdefault(name, "-XX:TieredStopAtLevel=1")
    try:
        yield
    finally:
        if is_ours:
            del os.environ[name]
