"""Options that several jobs share, and the context in which a job runs when Python calls it.

A *job* is one task of precede, such as `check` or `audit`, offered both as a command and as a Python function.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Channel, Dests, SelfAddressed
from precede.checker.core.problem import Problem, build_problem
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.models import Model
from .model_check import RULES, Property
from .validation import Integer, validate

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

AnyModel = str | Path | type[Model] | Model
"""A built-in name, "path/to/file.py:Class" as a string or Path, a class or an instance."""


@dataclass(frozen=True, kw_only=True)
class ProblemOptions:
    """The options of `precede check` that describe a verification problem. None selects the model's default.

    `settings` set the model's parameters, and `readings` choose interpretations of ambiguous steps of its paper.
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
    settings: tuple[str, ...] = ()
    readings: tuple[str, ...] = ()
    properties: tuple[Property, ...] = ()
    scenario: Path | None = None

    def build_problem(self, **overrides: Any) -> Problem:
        """Load the model and return the problem. Raises a PrecedeError for a mistake in either."""
        return build_problem(**{field.name: getattr(self, field.name) for field in fields(ProblemOptions)} | overrides)


PROBLEM_RULES = {field.name: RULES[field.name] for field in fields(ProblemOptions) if field.name in RULES}


@dataclass(frozen=True, kw_only=True)
class SparkOptions:
    """Where Spark runs. Raises UsageError for a session that precede cannot use.

    `spark` is the caller's session, which stays running and unchanged. Otherwise precede uses the running session, or
    starts one on `master` (default: that of spark-submit, or local[*]) with `memory` bytes for each executor.
    """

    master: str | None = None
    memory: int = 2 * 2**30
    spark: SparkSession | None = None

    def __post_init__(self) -> None:
        validate(self, {"memory": Integer(1)})
        if self.spark is not None:
            from precede.checker.spark.session import check_session

            check_session(self.spark)
            if self.master is not None:
                raise UsageError("spark and master exclude each other: a session has its master already")


@contextmanager
def library_call() -> Iterator[None]:
    """Pass the signals that stop a job on to the caller, and raise EnvironmentProblem in place of an OSError."""
    from precede.checker.core.limits import forward_signals

    with forward_signals():
        try:
            yield
        except OSError as error:
            where = f"{error.filename}: " if error.filename else ""
            raise EnvironmentProblem(f"{where}{error.strerror or error}") from error
