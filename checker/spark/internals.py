"""The private interfaces of PySpark that precede uses. No other module touches one, and none has a public counterpart.

PySpark cannot end the Java process that it started, find a SparkContext without creating one, or restore the active
session. A new release may lack any of these interfaces. A function here then does without it if the results stay the
same, and otherwise raises EnvironmentProblem.
"""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from types import ModuleType
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.pickling import pickle_with_code
from precede.checker.support.signals import defer_interrupts
from precede.checker.support.subprocesses import ManagedProcess, TimeoutExpired

if TYPE_CHECKING:
    from pyspark import SparkContext
    from pyspark.sql import DataFrame, SparkSession

SHUTDOWN_SECONDS = 20
"""How long Java may take to end by itself before it is killed."""
TESTED_VERSION = "4.3"
MISSING_INTERFACE = (AttributeError, ImportError, TypeError)
"""What Python raises if a name is gone, or a function has other parameters."""


def _is_missing_interface(error: Exception) -> bool:
    is_missing_in_java = type(error).__name__ == "Py4JError" and "does not exist" in str(error)
    return is_missing_in_java or isinstance(error, MISSING_INTERFACE)


@contextmanager
def _required(purpose: str) -> Iterator[None]:
    """Raise EnvironmentProblem if an interface is missing in the block. `purpose` completes "precede cannot"."""
    try:
        yield
    except Exception as error:
        if not _is_missing_interface(error):
            raise
        version = getattr(sys.modules.get("pyspark"), "__version__", "")
        cause = str(error).partition("\n")[0][:150]
        remedy = f"use Spark {TESTED_VERSION}, or a newer precede"
        raise EnvironmentProblem(f"precede cannot {purpose} with PySpark {version} ({cause}): {remedy}") from None


@contextmanager
def _optional() -> Iterator[None]:
    """Skip the rest of the block if an interface is missing."""
    try:
        yield
    except Exception as error:
        if not _is_missing_interface(error):
            raise


def find_running_context() -> SparkContext | None:
    """Return the SparkContext of this process, if it has one. Does not import PySpark."""
    context_class = getattr(sys.modules.get("pyspark"), "SparkContext", None)
    with _required("find a running session"):
        return context_class._active_spark_context if context_class else None


@_required("find Spark's Java process")
def has_java() -> bool:
    """Return whether Spark's Java process is there already, as under spark-submit."""
    from pyspark import SparkContext

    return SparkContext._gateway is not None or "PYSPARK_GATEWAY_PORT" in os.environ


@_required("read the settings of spark-submit")
def read_submitted_settings() -> dict[str, str]:
    """Return the settings of the Java process that is there already."""
    from pyspark import SparkConf, SparkContext

    SparkContext._ensure_initialized()
    return dict(SparkConf().getAll())


@_required("count the executors")
def count_executors(context: SparkContext) -> int:
    """Return the number of executors on the workers of a cluster."""
    tracker: Any = context.statusTracker()
    if hasattr(tracker, "getExecutorInfos"):  # PySpark 4.0 lacks it
        return len(tracker.getExecutorInfos()) - 1  # the driver is listed too
    return int(context._jsc.sc().getExecutorMemoryStatus().size()) - 1


@contextmanager
def keep_active_session(host: SparkSession) -> Iterator[None]:
    """Restore this thread's active session in Python and in Java, which `createDataFrame` of another one replaces."""
    with ExitStack() as restore:
        with _optional():
            restore.callback(setattr, type(host), "_activeSession", type(host)._activeSession)
        with _optional():
            java_class: Any = host._get_j_spark_session_class(host._jvm)  # type: ignore[arg-type]
            restore.callback(_activate_in_java, java_class, java_class.getActiveSession())
        yield


def _activate_in_java(java_class: Any, session: Any) -> None:
    with suppress(Exception):  # the Java process may be gone
        if session.isDefined():
            java_class.setActiveSession(session.get())
        else:
            java_class.clearActiveSession()


@contextmanager
def use_worker_python(context: SparkContext, python: str) -> Iterator[None]:
    """Have the tasks that are defined during the block run this Python."""
    with _required("choose the Python of the workers"):
        before, context.pythonExec = context.pythonExec, python
    try:
        yield
    finally:
        context.pythonExec = before


@contextmanager
def separate_python_workers(context: SparkContext) -> Iterator[None]:
    """Give the tasks that are defined during the block their own Python processes, so that no other sees their imports.

    Spark reuses a process only for tasks with the same environment.
    """
    with ExitStack() as restore:
        with _optional():
            context.environment["PRECEDE_WORKER"] = "1"
            restore.callback(context.environment.pop, "PRECEDE_WORKER", None)
        yield


@_required("send its code to the workers")
def pickle_by_value(module: ModuleType) -> None:
    """Have PySpark send the code of a module's functions, and not only their names."""
    from pyspark import cloudpickle

    cloudpickle.register_pickle_by_value(module)  # type: ignore[attr-defined,no-untyped-call,unused-ignore]


def pickle_function(function: Any) -> bytes:
    """Pickle a function, or any other value, as PySpark does for a task."""
    with _required("send its code to the workers"):
        from pyspark import cloudpickle

        pickler = cloudpickle.CloudPickler  # type: ignore[attr-defined,unused-ignore]
    return pickle_with_code(function, pickler)


def drop_cached_value(broadcast: Any) -> None:
    """Free the memory of a broadcast's value on a worker. PySpark can read it again."""
    vars(broadcast).pop("_value", None)


@contextmanager
def launch_java(settings: dict[str, str], errors: int) -> Iterator[None]:
    """Run Spark's Java process during the block, with the file descriptor `errors` as its standard error.

    Spark prints remarks when it starts, and later the stack traces of failures that it also reports to its caller.
    """
    with ExitStack() as stack:
        # PySpark reveals the process only once it is ready. One that it abandons before that never ends by itself.
        def start_process(command: list[str], **options: Any) -> ManagedProcess:
            with defer_interrupts():
                return stack.enter_context(ManagedProcess(command, **options))

        with _required("start Spark"):
            from pyspark import SparkConf, SparkContext, java_gateway

            module: Any = java_gateway
            original, module.Popen = module.Popen, start_process
            try:
                gateway = module.launch_gateway(SparkConf().setAll(list(settings.items())), {"stderr": errors})
            finally:
                module.Popen = original
            stack.callback(_stop_java, gateway)
            SparkContext._ensure_initialized(gateway=gateway)
        yield


def _stop_java(gateway: Any) -> None:
    """Ask the Java process to end, and make PySpark forget it: a later session may have other settings."""
    from pyspark import SparkContext
    from pyspark.sql import SparkSession

    try:
        with suppress(Exception):
            gateway.shutdown()
        with suppress(OSError), _optional():
            gateway.proc.stdin.close()
        with suppress(TimeoutExpired), _optional():
            gateway.proc.wait(timeout=SHUTDOWN_SECONDS)
    finally:
        SparkSession._instantiatedSession = SparkSession._activeSession = None
        SparkContext._active_spark_context = SparkContext._gateway = SparkContext._jvm = None


@_required("keep rows on a Spark Connect server")
def checkpoint_over_connect(frame: DataFrame) -> DataFrame:
    """Compute the rows of a DataFrame of Spark Connect. Two executors keep them, as they cannot be computed again.

    PySpark looks for the result in the thread's active session, even if the DataFrame belongs to another.
    """
    from pyspark import StorageLevel
    from pyspark.sql.connect.session import SparkSession as ConnectSession

    active = ConnectSession._active_session
    before, active.session = getattr(active, "session", None), frame.sparkSession
    try:
        return frame.localCheckpoint(True, StorageLevel.DISK_ONLY_2)
    finally:
        active.session = before


@_required("keep rows on the executors")
def persist_as_rdd(frame: DataFrame) -> tuple[DataFrame, Callable[[], None]]:
    """Return the rows of a DataFrame, kept on the executors' disks once computed, and a function that deletes them.

    Unlike after `persist`, the query plan is a single node. Unlike after `localCheckpoint`, lost rows are recomputed.
    """
    from pyspark import StorageLevel
    from pyspark.sql import DataFrame

    spark = frame.sparkSession
    rows = frame._jdf.javaRDD().persist(spark.sparkContext._getJavaStorageLevel(StorageLevel.DISK_ONLY))

    def unpersist() -> None:
        with suppress(Exception):  # the Java process may be gone
            rows.unpersist(False)

    return DataFrame(spark._jsparkSession.createDataFrame(rows, frame._jdf.schema()), spark), unpersist
