"""The options that the Spark jobs share, and the context in which a job runs when Python calls it.

A *job* is one task of precede, such as `check` or `audit`, offered both as a command and as a Python function.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from os import PathLike
from typing import TYPE_CHECKING

from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.options import (
    ByteCount,
    Section,
    option,
    refuse_options,
    validate,
)

if TYPE_CHECKING:
    from pyspark.sql import SparkSession


@dataclass(frozen=True, kw_only=True)
class SparkOptions:
    """Where Spark runs. Raises UsageError for a session that precede cannot use.

    `spark` is the caller's session, which stays running and unchanged. Otherwise precede uses the running session, or
    starts one on `master` (default: as Spark is configured, or local[*]) with `memory` bytes for each executor.
    """

    master: str | None = option(
        None,
        "Where Spark runs: local[N], local-cluster[N,CORES,MIB], spark://HOST:PORT, ...  [default: as "
        "spark-submit or spark-defaults.conf says, or local[*]]",
        metavar="URL",
        section=Section.SPARK,
    )
    memory: int = option(2 * 2**30, "Memory of each executor.", ByteCount(), "SIZE", section=Section.SPARK)
    spark: SparkSession | None = None

    def __post_init__(self) -> None:
        validate(self)
        if self.spark is not None:
            from precede.checker.spark.session import check_session

            check_session(self.spark)
            if self.master is not None:
                raise UsageError("spark and master exclude each other: a session has its master already")
            refuse_options(self, ["memory"], "is for a session that precede starts, and `spark` is running already")


@contextmanager
def library_call() -> Iterator[None]:
    """Pass the signals that stop a job on to the caller, and raise EnvironmentProblem in place of an OSError."""
    from precede.checker.support.signals import forward_signals

    with forward_signals():
        try:
            yield
        except OSError as error:
            where = f"{error.filename}: " if error.filename else ""
            raise EnvironmentProblem(f"{where}{error.strerror or error}") from error


def name_models(models: str | PathLike[str] | Iterable[str | PathLike[str]]) -> tuple[str, ...]:
    """Return one model, or several, as strings, for a job that loads them by name. Raises UsageError for a class."""
    given = list(models) if isinstance(models, Iterable) and not isinstance(models, str) else [models]
    if not all(isinstance(model, str | PathLike) for model in given):
        raise UsageError('this job loads a model by its name: give a built-in one, or "path/to/file.py:Class"')
    return tuple(map(str, given))
