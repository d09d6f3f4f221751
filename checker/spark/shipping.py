"""Send precede's code to the workers with a job, so that they need only Python and what PySpark's own SQL needs.

Every function for a worker goes through `ship`. The code travels as a broadcast, since Spark cannot take back a file of
`addPyFile`; only Spark Connect, which has no broadcasts, gets a file. `worker_setup` installs it.
"""

import os
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import cache
from importlib.util import cache_from_source, find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, cast
from weakref import WeakSet

from precede.checker.imports.namespaces import look_up
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import temporary_folder
from . import internals, worker_setup
from .cluster_diagnostics import NO_PYTHON, NO_SUITABLE_PYTHON, choose_worker_python, summarise_spark_error
from .configuration import has_one_jvm
from .connect import describe_server, is_connect
from .job_tags import JobTag

if TYPE_CHECKING:
    from pyspark import SparkContext
    from pyspark.sql import SparkSession

PACKAGES = ["precede", "click", "cloudpickle", "msgpack", "rich"]
"""precede, and those of its dependencies that a task may import and that work as pure Python."""
MAPPED_PACKAGES = ["precede.checker", "precede.models", "precede.proofs", "precede.tla"]
"""An editable installation has these outside the folder of `precede`."""
SHIPPED_SUFFIXES = (".py", ".json", ".toml", ".txt")


class Archive(NamedTuple):
    """The packed `PACKAGES`."""

    name: str
    content: bytes


class _ShippedFunction:
    """A function that, when a worker unpickles it, first installs the code that it needs."""

    def __init__(self, function: Callable[..., Any], broadcast: Any) -> None:
        self.function, self.broadcast = function, broadcast

    def __call__(self, *arguments: Any) -> Any:
        return self.function(*arguments)

    def __reduce__(self) -> tuple[Any, ...]:
        pickled = internals.pickle_function(self.function)
        return worker_setup.load_function, (pack_code().name, self.broadcast, PACKAGES, pickled)


class _Workers:
    """The workers of a SparkContext. They get their Python and the code only when a job first has a task in Python."""

    def __init__(self, context: SparkContext, cleanup: ExitStack) -> None:
        self._context, self._cleanup = context, cleanup
        self._broadcast: Any = None

    def prepare(self) -> Any:
        """Return the broadcast of the code. Raises EnvironmentProblem."""
        if self._broadcast is None:
            if choose_worker_python(str(self._context.master), _configured_python(self._context)) is None:
                self._find_python()
            self._broadcast = self._context.broadcast(pack_code().content)
            self._cleanup.callback(self._destroy)
        return self._broadcast

    def _find_python(self) -> None:
        """Use the first Python that works on a worker: the driver's own path, or else one of the usual names."""
        reasons = []
        for python in (sys.executable, f"python3.{sys.version_info.minor}", "python3"):
            self._cleanup.enter_context(internals.use_worker_python(self._context, python))
            probe = self._context.parallelize(["numpy", "pyarrow"], 1).map(lambda name: __import__(name).__name__)
            try:
                JobTag(self._context).run(probe.collect)
                return
            except Exception as error:
                if not NO_SUITABLE_PYTHON.search(str(error)):
                    raise
                reasons.append((bool(NO_PYTHON.search(str(error))), summarise_spark_error(error)))
        _, reason = min(reasons, key=lambda pair: pair[0])  # that of a Python which is there, if any
        raise EnvironmentProblem(reason)

    def _destroy(self) -> None:
        with suppress(Exception):  # the Java process may be gone
            self._broadcast.destroy()


_lock = threading.Lock()
_workers: dict[SparkContext, _Workers] = {}
_supplied_sessions: WeakSet[Any] = WeakSet()
"""The sessions of Spark Connect that have the code."""


@contextmanager
def provide_workers(context: SparkContext) -> Iterator[None]:
    """Let `ship` use a context during the block. Afterwards it has its own Python again, and not the code."""
    python = choose_worker_python(str(context.master), _configured_python(context))
    with ExitStack() as cleanup:
        cleanup.enter_context(internals.use_worker_python(context, python or sys.executable))
        if not has_one_jvm(str(context.master)):
            cleanup.enter_context(internals.separate_python_workers(context))
        _workers[context] = _Workers(context, cleanup)
        cleanup.callback(_workers.pop, context)
        yield


def _configured_python(context: SparkContext) -> str | None:
    return context.getConf().get("spark.pyspark.python")


def has_remote_workers(spark: SparkSession) -> bool:
    """Return whether the workers may have other files and packages than this process."""
    return is_connect(spark) or not has_one_jvm(str(spark.sparkContext.master))


def ship[Function: Callable[..., Any]](spark: SparkSession, function: Function) -> Function:
    """Return a function that runs on any worker, with the driver's code. Raises EnvironmentProblem or Spark's error."""
    if not has_remote_workers(spark):
        return function
    internals.pickle_by_value(worker_setup)
    with _lock:
        if is_connect(spark):
            _upload(spark)
        broadcast = None if is_connect(spark) else _workers[spark.sparkContext].prepare()
    return cast("Function", _ShippedFunction(function, broadcast))


def _upload(spark: SparkSession) -> None:
    """Add the code to the files of a session of Spark Connect, once. Raises EnvironmentProblem."""
    if spark in _supplied_sessions:
        return
    with temporary_folder() as folder:
        file = Path(folder, pack_code().name)
        file.write_bytes(pack_code().content)
        try:
            spark.addArtifacts(str(file), file=True)
        except Exception as error:
            why = summarise_spark_error(error)
            raise EnvironmentProblem(f"{describe_server(spark)} does not take precede's code: {why}") from None
    _supplied_sessions.add(spark)


@cache
def pack_code() -> Archive:
    """Return the archive of the `PACKAGES`. Raises EnvironmentProblem."""
    files = {name: file for package in (*PACKAGES, *MAPPED_PACKAGES) for name, file in _list_files(package)}
    # Without the bytecode of the modules that the job has imported, each worker would take seconds to compile them.
    imported = {look_up(module, "__file__") for module in sys.modules.copy().values()}
    for name, file in list(files.items()):
        if str(file) in imported and os.path.isfile(bytecode := cache_from_source(str(file))):
            files[f"{name.rpartition('/')[0]}/__pycache__/{Path(bytecode).name}"] = Path(bytecode)
    try:
        content = worker_setup.pack(files)
    except OSError as error:
        raise EnvironmentProblem(f"{error.filename}: cannot be sent to the workers: {error.strerror}") from None
    return Archive(worker_setup.name_archive(content), content)


def _list_files(package: str) -> Iterator[tuple[str, Path]]:
    """Yield the sources and data of a package, each with its path in the archive."""
    spec = find_spec(package)
    for top in (spec and spec.submodule_search_locations) or ():
        for folder, _, names in os.walk(top):
            inside = Path(*package.split("."), os.path.relpath(folder, top)).as_posix()
            yield from ((f"{inside}/{name}", Path(folder, name)) for name in names if name.endswith(SHIPPED_SUFFIXES))
