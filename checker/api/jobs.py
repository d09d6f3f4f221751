"""What all jobs share: options for limits and Spark, behaviour in Python, names of models, and checks of outputs."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, is_dataclass
from itertools import chain, count
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.options import (
    ByteCount,
    Duration,
    Integer,
    Section,
    changed_fields,
    option,
    refuse_options,
    validate,
)
from precede.checker.support.output_kinds import Kind
from precede.checker.support.outputs import require_folder

if TYPE_CHECKING:
    from pyspark.sql import SparkSession


@dataclass(frozen=True, kw_only=True)
class LimitOptions:
    """When a search stops, with the time in seconds and the memory in bytes. Other jobs borrow single fields."""

    max_states: int | None = option(None, "Stop after N distinct states.", Integer(1), "N", section=Section.LIMITS)
    time_limit: float | None = option(None, "Stop after this time.", Duration(), "SECONDS", section=Section.LIMITS)
    memory_limit: int | None = option(
        None, "Stop at this much memory, such as 2G.", ByteCount(), "SIZE", section=Section.LIMITS
    )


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
            from precede.checker.spark.masters import check_session

            check_session(self.spark)
            if self.master is not None:
                raise UsageError("spark and master exclude each other: a session has its master already")
            refuse_options(self, ["memory"], "is for a session that precede starts, and `spark` is running already")


@contextmanager
def library_call() -> Iterator[None]:
    """Run a job as a library must: Ctrl-C stops it and then reaches the caller, and an OSError is one of our errors."""
    from precede.checker.core.job_scope import job_scope
    from precede.checker.core.loading.model_frames import limit_model_calls
    from precede.checker.support.signals import forward_signals

    with forward_signals(), translate_os_errors(), limit_model_calls(), job_scope():
        yield


@contextmanager
def translate_os_errors() -> Iterator[None]:
    """Raise EnvironmentProblem in place of an OSError, so that `except PrecedeError` also catches a full disk."""
    try:
        yield
    except OSError as error:
        where = f"{error.filename}: " if error.filename else ""
        raise EnvironmentProblem(f"{where}{error.strerror or error}") from error


def name_models(models: Iterable[object]) -> tuple[str, ...]:
    """Return the models as strings, for a job that puts them on a command line. Raises UsageError for a class."""
    if not all(isinstance(model, str | PathLike) for model in models):
        raise UsageError('this job loads a model by its name: give a built-in one, or "path/to/file.py:Class"')
    return tuple(map(str, models))


def label_models(models: Iterable[Any]) -> dict[str, Any]:
    """Return the models by the labels that they get in a table.

    A name or a path is its own label. A class is labelled "Mine", and an instance by the fields that differ from their
    defaults, as in "SA(K=5)". A label that is taken, or that is the name of a built-in model, gets a number.
    """
    from precede.models.catalog import CLASSES

    labelled: dict[str, Any] = {}
    for model in models:
        if isinstance(model, str | PathLike):
            labelled[str(model)] = str(model)
            continue
        name = model.__name__ if isinstance(model, type) else type(model).__name__
        if is_dataclass(model) and not isinstance(model, type) and (changed := changed_fields(model)):
            name += f"({', '.join(f'{field}={getattr(model, field)!r}' for field in changed)})"
        candidates = chain([name], (f"{name} #{number}" for number in count(2)))
        labelled[next(label for label in candidates if label not in labelled and label not in CLASSES)] = model
    return labelled


def probe_folder(folder: str | Path | None, flag: str, kinds: Mapping[str, Kind]) -> None:
    """Do `require_folder` for the `folder` of `flag`, if it is given. Raises EnvironmentProblem if it is missing."""
    if folder is not None:
        if not Path(folder).is_dir():
            raise EnvironmentProblem(f"{flag} {folder}: there is no such folder")
        require_folder(Path(folder), flag, kinds)


def require_page_name(file: str | Path, flag: str) -> None:
    """Raise UsageError if the file of `flag`, such as "--html", has a suffix that is not that of HTML."""
    if Path(file).suffix.lower() not in ("", ".html", ".htm") or file == "-":
        raise UsageError(f"{flag} {file}: the page is HTML; name a file that ends in .html")
