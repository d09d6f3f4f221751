"""The private interfaces of PySpark that precede uses. No other module touches one, and none has a public counterpart.

PySpark cannot end the Java process that it started, find a SparkContext without creating one, or restore the active
session. The upper bound on its version in `pyproject.toml` is for this module.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING, Any

from precede.checker.support.signals import defer_interrupts
from precede.checker.support.subprocesses import ManagedProcess, TimeoutExpired

if TYPE_CHECKING:
    from pyspark import SparkContext
    from pyspark.sql import DataFrame, SparkSession

SHUTDOWN_SECONDS = 20
"""How long Java may take to end by itself before it is killed."""


def find_running_context() -> SparkContext | None:
    """Return the SparkContext of this process, if it has one. Does not import PySpark."""
    context_class = getattr(sys.modules.get("pyspark"), "SparkContext", None)
    return getattr(context_class, "_active_spark_context", None)


def has_java() -> bool:
    """Return whether Spark's Java process is there already, as under spark-submit."""
    from pyspark import SparkContext

    return SparkContext._gateway is not None or "PYSPARK_GATEWAY_PORT" in os.environ


def read_submitted_settings() -> dict[str, str]:
    """Return the settings of the Java process that is there already."""
    from pyspark import SparkConf, SparkContext

    SparkContext._ensure_initialized()
    return dict(SparkConf().getAll())


def count_executors(context: SparkContext) -> int:
    """Return the number of executors on the workers of a cluster."""
    tracker: Any = context.statusTracker()
    if hasattr(tracker, "getExecutorInfos"):  # PySpark 4.0 lacks it
        return len(tracker.getExecutorInfos()) - 1  # the driver is listed too
    return int(context._jsc.sc().getExecutorMemoryStatus().size()) - 1


@contextmanager
def keep_active_session(host: SparkSession) -> Iterator[None]:
    """Restore this thread's active session in Python and in Java, which `createDataFrame` of another one replaces."""
    java_class: Any = host._get_j_spark_session_class(host._jvm)  # type: ignore[arg-type]
    in_python, in_java = type(host)._activeSession, java_class.getActiveSession()
    try:
        yield
    finally:
        type(host)._activeSession = in_python
        with suppress(Exception):  # the Java process may be gone
            if in_java.isDefined():
                java_class.setActiveSession(in_java.get())
            else:
                java_class.clearActiveSession()


@contextmanager
def launch_java(settings: dict[str, str], errors: int) -> Iterator[None]:
    """Run Spark's Java process during the block, with the file descriptor `errors` as its standard error.

    Spark prints remarks when it starts, and later the stack traces of failures that it also reports to its caller.
    """
    from pyspark import SparkConf, SparkContext, java_gateway

    with ExitStack() as stack:
        # PySpark reveals the process only once it is ready. One that it abandons before that never ends by itself.
        def start_process(command: list[str], **options: Any) -> ManagedProcess:
            with defer_interrupts():
                return stack.enter_context(ManagedProcess(command, **options))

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
        with suppress(OSError):
            gateway.proc.stdin.close()
        with suppress(TimeoutExpired):
            gateway.proc.wait(timeout=SHUTDOWN_SECONDS)
    finally:
        SparkSession._instantiatedSession = SparkSession._activeSession = None
        SparkContext._active_spark_context = SparkContext._gateway = SparkContext._jvm = None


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
