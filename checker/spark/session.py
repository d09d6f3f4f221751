"""The Spark session of a job. precede stops a session that it started, and leaves any other as it found it.

A process has at most one SparkContext. Jobs that run at the same time share it, each with its own SQL settings and
views, and the last of them cleans up.
"""

from __future__ import annotations

import logging
import os
import re
import shlex
import sys
import tempfile
import threading
import uuid
import warnings
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.model_calls.full_checks import FULL_CHECKS_VARIABLE, checks_every_call
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.java import find_java
from precede.checker.support.signals import keep_interrupt_handlers
from precede.checker.support.subprocesses import TimeoutExpired
from .cluster_diagnostics import choose_worker_python
from .storage import StoragePath

if TYPE_CHECKING:
    from pyspark import SparkContext
    from pyspark.sql import SparkSession

LOCAL_MASTER = "local[*]"
VALID_MASTER = re.compile(r"local|local\[(\*|\d+)(,\d+)?\]|local-cluster\[\d+,\d+,\d+\]|(spark|k8s)://\S+|yarn")
SINGLE_JVM_MASTER = re.compile(r"local(\[(\*|[1-9][0-9]*)\])?")
"""Matches the masters that have no separate executor processes."""
LOOPBACK_MASTER = re.compile(r"spark://(localhost|127(\.\d+){3})(:\d+)?")
"""Matches a standalone cluster on this machine that other machines cannot reach."""
STRICT_READ_SETTINGS = {"spark.sql.files.ignoreMissingFiles": "false", "spark.sql.files.ignoreCorruptFiles": "false"}
"""Make a missing or unreadable file an error, whatever the cluster's own settings are."""
PYTHON_BOUND_JOBS = ("explore", "study")
"""Jobs in which Java only moves bytes, so its optimising compiler would cost more time than it saves."""
MIN_MEMORY = 512 * 2**20
GLOB_CHARACTERS = set("[]{}*?\\,:")
"""Characters with a special meaning in Spark's paths."""
LOG4J_PROPERTIES = """\
rootLogger.level = error
rootLogger.appenderRef.stderr.ref = stderr
appender.stderr.type = Console
appender.stderr.name = stderr
appender.stderr.target = SYSTEM_ERR
appender.stderr.layout.type = PatternLayout
appender.stderr.layout.pattern = %p %c{1}: %m%n
"""
"""A Log4j configuration that logs only errors."""
SQL_SETTINGS = {
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.execution.arrow.pyspark.enabled": "true",
    **STRICT_READ_SETTINGS,
}
DRIVER_PYTHON = "PYSPARK_DRIVER_PYTHON"
"""The variable from which Spark's start script takes the Python that has PySpark."""
NO_CONNECT = "precede needs a SparkContext, which Spark Connect does not offer"

_lock = threading.Lock()
_jobs: list[str] = []
"""The names of the jobs that use Spark now."""
_cleanup = ExitStack()
"""The actions that undo all changes to the process, run when the last job ends."""


def to_spark_uri(path: StoragePath) -> str:
    """Return a path as a URI, even a local one, since a cluster may have another default file system.

    Raises UsageError if the path has characters that Spark reads as glob patterns.
    """
    text = str(path.absolute() if isinstance(path, Path) else path.path)
    if set(text) & GLOB_CHARACTERS:
        raise UsageError(f"{path}: Spark cannot use a path with any of {' '.join(sorted(GLOB_CHARACTERS))}")
    return f"file://{text}" if isinstance(path, Path) else str(path)


def check_options(master: str | None, memory: int) -> None:
    """Raise UsageError for an invalid Spark master, or for too little `memory` (in bytes)."""
    if master is not None and not VALID_MASTER.fullmatch(master):
        raise UsageError(
            f"--master {master}: write local[N], local[*], local-cluster[N,CORES,MIB], spark://HOST:PORT, "
            "k8s://URL or yarn"
        )
    if memory < MIN_MEMORY:
        raise UsageError("--memory: Spark needs 512M at least")


def check_session(spark: Any) -> None:
    """Raise UsageError unless `spark` is a running classic SparkSession. Connects to nothing."""
    from pyspark.sql import SparkSession

    if any(cls.__module__.startswith("pyspark.sql.connect") for cls in type(spark).__mro__):
        raise UsageError(f"spark: {NO_CONNECT}; pass a classic session")
    if not isinstance(spark, SparkSession):
        raise UsageError(f"spark: give a pyspark.sql.SparkSession, not a {type(spark).__name__}")
    if spark.sparkContext._jsc is None:
        raise UsageError("spark: this session has been stopped")


def resolve_master(master: str | None) -> str:
    """Return the master of a job, without starting Spark.

    It is the first of: `master`, the master of the running session, of spark-submit, of PYSPARK_SUBMIT_ARGS, local[*].
    """
    if master is not None:
        return master
    if context := _running_context():
        return str(context.master)
    if "PYSPARK_GATEWAY_PORT" in os.environ and not _connect_variable():
        return _submitted_settings().get("spark.master", LOCAL_MASTER)
    with suppress(ValueError):  # unbalanced quotes, which the start of Spark reports
        arguments = " ".join(shlex.split(os.environ.get("PYSPARK_SUBMIT_ARGS", "")))
        if found := re.search(r"(?:--master[ =]|\bspark\.master=)(\S+)", arguments):
            return found[1]
    return LOCAL_MASTER


@contextmanager
def spark_session(
    job: str,
    master: str | None = None,
    memory: int = 4 * 2**30,
    settings: dict[str, str] | None = None,
    spark: SparkSession | None = None,
) -> Iterator[SparkSession]:
    """Provide a session for one job: on the context of `spark`, else on the running context, else on a new one.

    A new context ends with its Java process and its temporary files. `memory` is its heap, in bytes, of the driver
    (which is the executor with a local master) and of each executor; `settings` are Spark's own, and win. On an
    existing context only the SQL settings apply, and only to this job. Raises UsageError for a master that Spark does
    not know, EnvironmentProblem for Spark Connect and where Java or pyspark do not start.
    """
    from pyspark.sql import SparkSession

    check_options(master, memory)
    if variable := _connect_variable():
        raise EnvironmentProblem(f"{variable} is set, but {NO_CONNECT}: unset it, and name a cluster with --master")
    with ExitStack() as stack:
        with _lock:
            _jobs.append(job)
            is_first = len(_jobs) == 1
            stack.callback(_leave, job)
            if is_first:
                _silence_loggers()
            running = _running_context()
            host = spark or (SparkSession(running) if running else _start(job, master, memory, settings or {}))
            context = host.sparkContext
            if is_first:
                _cleanup.callback(setattr, SparkSession, "_activeSession", SparkSession._activeSession)
                _cleanup.callback(setattr, context, "pythonExec", context.pythonExec)
                configured = context.getConf().get("spark.pyspark.python")
                context.pythonExec = choose_worker_python(str(context.master), configured)
        if running and master not in (None, context.master):
            warnings.warn(f"--master {master} is ignored: this process runs Spark on {context.master}", stacklevel=1)
        yield stack.enter_context(_isolated(host, SQL_SETTINGS | (settings or {}))) if running else host


class JobTag:
    """Marks the Spark jobs of one thread, so that they can be cancelled without the other jobs of the context."""

    def __init__(self, context: SparkContext) -> None:
        self.context, self.name = context, f"precede-{uuid.uuid4().hex}"

    def attach(self) -> None:
        """Mark all jobs that the calling thread starts from now on."""
        self.context.addJobTag(self.name)

    def cancel(self) -> None:
        """Cancel the marked jobs that are running. Does nothing if the Java process is gone."""
        with suppress(Exception):
            self.context.cancelJobsWithTag(self.name)


def _leave(job: str) -> None:
    with _lock:
        _jobs.remove(job)
        if not _jobs:
            _cleanup.close()


def _running_context() -> SparkContext | None:
    """Return the SparkContext of this process, if it has one. Does not import PySpark."""
    context_class = getattr(sys.modules.get("pyspark"), "SparkContext", None)
    return getattr(context_class, "_active_spark_context", None)


def _connect_variable() -> str | None:
    """Return the name of the environment variable that makes PySpark use Spark Connect, if there is one."""
    if _running_context() is None:
        if "SPARK_REMOTE" in os.environ:
            return "SPARK_REMOTE"
        if os.environ.get("SPARK_API_MODE", "").lower() == "connect":
            return "SPARK_API_MODE"
    return "SPARK_CONNECT_MODE_ENABLED" if "SPARK_CONNECT_MODE_ENABLED" in os.environ else None


def _submitted_settings() -> dict[str, str]:
    """Return the settings of a Java process that is there already, such as that of spark-submit."""
    from pyspark import SparkConf, SparkContext

    SparkContext._ensure_initialized()
    return dict(SparkConf().getAll())


@contextmanager
def _isolated(host: SparkSession, settings: dict[str, str]) -> Iterator[SparkSession]:
    """Provide a session that shares the context of `host`, but has its own views and SQL settings."""
    java_class: Any = host._get_j_spark_session_class(host._jvm)  # type: ignore[arg-type]
    active = java_class.getActiveSession()  # of this thread; `createDataFrame` replaces it
    session = host.newSession()
    for name, value in settings.items():
        if session.conf.isModifiable(name):
            session.conf.set(name, value)
    try:
        yield session
    finally:
        if type(host)._activeSession is session:
            type(host)._activeSession = host._instantiatedSession
        with suppress(Exception):  # the Java process may be gone
            if active.isDefined():
                java_class.setActiveSession(active.get())
            else:
                java_class.clearActiveSession()


def _silence_loggers() -> None:
    """Until the last job ends, drop the log records of failures that PySpark and Py4J also raise."""
    from pyspark.logger import PySparkLogger

    for logger, keep in (
        (PySparkLogger.getLogger("SQLQueryContextLogger"), lambda record: False),
        (logging.getLogger(), lambda record: "py4j" not in Path(record.pathname).parts),
    ):
        logger.addFilter(keep)
        _cleanup.callback(logger.removeFilter, keep)


def _default_settings(job: str, master: str, memory: int, scratch: Path) -> dict[str, str]:
    """Return precede's Spark settings, and write the Log4j configuration that they name into `scratch`."""
    log4j_file = scratch / "log4j2.properties"
    log4j_file.write_text(LOG4J_PROPERTIES, encoding="utf-8")
    megabytes = f"{memory // 2**20}m"
    java = f"-Dlog4j2.configurationFile={log4j_file.as_uri()} -Djava.io.tmpdir={scratch}"
    if job in PYTHON_BOUND_JOBS and SINGLE_JVM_MASTER.fullmatch(master):
        java += " -XX:TieredStopAtLevel=1"
    settings = {
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
        "spark.sql.warehouse.dir": f"file://{scratch / 'warehouse'}",
        "spark.driver.extraJavaOptions": java,
        "spark.driver.memory": megabytes,
        "spark.executor.memory": megabytes,
    }
    if checks_every_call():  # a cluster's workers do not inherit the environment
        settings[f"spark.executorEnv.{FULL_CHECKS_VARIABLE}"] = "1"
    if kernel_mode := os.environ.get("PRECEDE_KERNELS"):  # not so PRECEDE_CACHE_DIR, a path on this machine
        settings["spark.executorEnv.PRECEDE_KERNELS"] = kernel_mode
    if master.startswith("local") or LOOPBACK_MASTER.fullmatch(master):
        settings |= {"spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1"}
    if master.startswith("local"):
        settings |= {"spark.local.dir": str(scratch), "spark.executor.extraJavaOptions": java}
    if master.startswith("local-cluster"):  # its workers have just the memory that the master's name says
        settings["spark.executor.memory"] = f"{master.rstrip(']').rsplit(',', 1)[1].strip()}m"
    return settings


def _start(job: str, master: str | None, memory: int, settings: dict[str, str]) -> SparkSession:
    """Start a session that ends with the last job. The settings of spark-submit win over precede's defaults."""
    from py4j.protocol import Py4JError  # type: ignore[import-untyped]
    from pyspark import SparkContext
    from pyspark.errors import PySparkException
    from pyspark.sql import SparkSession

    has_java = SparkContext._gateway is not None or "PYSPARK_GATEWAY_PORT" in os.environ
    submitted = _submitted_settings() if has_java else {}
    master = master or submitted.get("spark.master") or resolve_master(None)
    scratch = Path(_cleanup.enter_context(tempfile.TemporaryDirectory(prefix="precede-spark-")))
    config = {"spark.app.name": f"precede {job}"} | _default_settings(job, master, memory, scratch) | submitted
    config |= SQL_SETTINGS | settings | {"spark.master": master}
    with keep_interrupt_handlers(), tempfile.TemporaryFile() as errors:  # PySpark's handler would outlive its session
        try:
            if not has_java:
                _launch_java(config, errors.fileno())
            session = SparkSession.builder.config(map=dict(config)).getOrCreate()
        except (PySparkException, Py4JError, RuntimeError, OSError, ValueError) as error:
            errors.seek(0)
            stderr_lines = errors.read().decode(errors="replace").splitlines()
            lines = [line for line in stderr_lines if re.search(r"ERROR|Error|Exception", line)]
            why = (lines or str(error).splitlines() or [type(error).__name__])[0]
            raise EnvironmentProblem(f"Spark does not start with --master {master}: {why[:300]}") from None
    _cleanup.callback(_stop_session, session)
    return session


def _launch_java(settings: dict[str, str], errors: int) -> None:
    """Start Spark's Java process with the file descriptor `errors` as its standard error.

    Spark prints remarks when it starts, and later the stack traces of failures that it also reports to its caller.
    """
    from pyspark import SparkConf, SparkContext
    from pyspark.java_gateway import launch_gateway

    find_java()
    before = os.environ.get(DRIVER_PYTHON)
    os.environ[DRIVER_PYTHON] = sys.executable
    try:
        gateway = launch_gateway(SparkConf().setAll(list(settings.items())), {"stderr": errors})  # type: ignore
    finally:
        if before is None:
            del os.environ[DRIVER_PYTHON]
        else:
            os.environ[DRIVER_PYTHON] = before
    _cleanup.callback(_stop_java, gateway)
    SparkContext._ensure_initialized(gateway=gateway)


def _stop_session(session: SparkSession) -> None:
    with suppress(Exception), warnings.catch_warnings(action="ignore"):
        session.stop()  # the Java process may be gone, killed by hand or by a signal to the group


def _stop_java(gateway: Any) -> None:
    """End the Java process and wait for it: a later session may have other settings, and none is left behind."""
    from pyspark import SparkContext
    from pyspark.sql import SparkSession

    with suppress(Exception):
        gateway.shutdown()
    with suppress(OSError):
        gateway.proc.stdin.close()
    try:
        gateway.proc.wait(timeout=20)
    except TimeoutExpired:
        gateway.proc.kill()
        gateway.proc.wait()
    SparkSession._instantiatedSession = SparkSession._activeSession = None
    SparkContext._active_spark_context = SparkContext._gateway = SparkContext._jvm = None
