"""The Spark session of a job. precede stops a session that it started, and leaves any other as it found it.

Jobs call `spark_session`, or `dataframe_session` if Spark Connect suffices. A process has at most one SparkContext.
Jobs that run at the same time share it, each with its own SQL settings and views, and the last of them cleans up.
"""

import logging
import os
import re
import sys
import tempfile
import threading
import warnings
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.java_choice import choose_locale
from precede.checker.support.signals import keep_interrupt_handlers
from . import connect, internals
from .cluster_diagnostics import warn_if_no_workers
from .configuration import DEFAULT_MEMORY, choose_settings, is_on_this_machine, read_user_settings
from .installation import choose_java_variables, require_matching_spark
from .job_tags import JobTag
from .masters import check_options, find_connect_server, refuse_connect, resolve_master
from .shipping import provide_workers
from .storage import StoragePath

if TYPE_CHECKING:
    import pyarrow as pa
    from pyspark.sql import DataFrame, SparkSession

STRICT_READ_SETTINGS = {"spark.sql.files.ignoreMissingFiles": "false", "spark.sql.files.ignoreCorruptFiles": "false"}
"""Make a missing or unreadable file an error, whatever the cluster's own settings are."""
GLOB_CHARACTERS = set("[]{}*?\\,:")
"""Characters with a special meaning in Spark's paths."""
SQL_SETTINGS = {
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.ansi.enabled": "true",  # else a cast may overflow in silence
    "spark.sql.execution.arrow.pyspark.enabled": "true",
    **STRICT_READ_SETTINGS,
}
WEB_PAGE = "spark.ui.enabled"
"""Off unless the user sets it, since anyone who reaches the page can read the settings and kill jobs."""
DRIVER_PYTHON = "PYSPARK_DRIVER_PYTHON"
"""The variable from which Spark's start script takes the Python that has PySpark."""

_lock = threading.Lock()
_jobs: list[str] = []
"""The names of the jobs that use Spark now."""
_cleanup = ExitStack()
"""The actions that undo all changes to the process, run when the last job ends."""


@contextmanager
def spark_session(
    job: str,
    master: str | None = None,
    memory: int = DEFAULT_MEMORY,
    settings: dict[str, str] | None = None,
    spark: SparkSession | None = None,
) -> Iterator[SparkSession]:
    """Provide a session for one job: on the context of `spark`, else on the running context, else on a new one.

    A new context ends with its Java process and its temporary files. `memory` is the heap of each executor, in bytes;
    `settings` are Spark's own, and win. On an existing context only the SQL settings apply, and only to this job.
    Raises UsageError for a master that Spark does not know, EnvironmentProblem where Java or pyspark do not start, and
    one of the two for Spark Connect.
    """
    from pyspark.sql import SparkSession

    check_options(master, memory)
    refuse_connect(job, master, spark)
    with ExitStack() as stack:
        with _lock:
            _jobs.append(job)
            stack.callback(_leave, job)
            is_first_job = len(_jobs) == 1
            if is_first_job:
                _silence_loggers(_cleanup)
            running = internals.find_running_context()
            host = spark or (SparkSession(running) if running else _start(job, master, memory, settings or {}))
            if is_first_job:
                if running:
                    _cleanup.enter_context(internals.keep_active_session(host))
                _cleanup.enter_context(provide_workers(host.sparkContext))
        if running is None:
            yield host
            return
        if master not in (None, running.master):
            ignored = connect.hide_parameters(str(master))
            warnings.warn(f"--master {ignored} is ignored: this process runs Spark on {running.master}", stacklevel=1)
        stack.enter_context(internals.keep_active_session(host))
        session = host.newSession()  # shares the context, but has its own views and SQL settings
        _apply_sql_settings(session, SQL_SETTINGS | (settings or {}))
        yield session


@contextmanager
def dataframe_session(
    job: str, master: str | None, memory: int, settings: dict[str, str], spark: SparkSession | None
) -> Iterator[SparkSession]:
    """Provide a session for a job that needs only DataFrames and SQL: over Spark Connect, or as `spark_session` does.

    Raises UsageError or EnvironmentProblem.
    """
    server = find_connect_server(master, spark)
    if server is None:
        with spark_session(job, master, memory, settings, spark) as session, warn_if_no_workers(session.sparkContext):
            yield session
        return
    with ExitStack() as stack:
        _silence_loggers(stack)
        opened = connect.open_session(server) if isinstance(server, str) else connect.copy_session(server)
        session = stack.enter_context(opened)
        _apply_sql_settings(session, SQL_SETTINGS | settings)
        yield session


def _leave(job: str) -> None:
    with _lock:
        _jobs.remove(job)
        if not _jobs:
            _cleanup.close()


def _apply_sql_settings(session: SparkSession, settings: dict[str, str]) -> None:
    """Set those of the settings that a running session lets its users change."""
    for name, value in settings.items():
        if session.conf.isModifiable(name):
            session.conf.set(name, value)


def _silence_loggers(cleanup: ExitStack) -> None:
    """Until `cleanup` closes, drop the log records of failures that PySpark and Py4J also raise."""
    from pyspark.logger import PySparkLogger

    # Jobs give Spark Arrow tables, so its doubts about pandas 3 do not apply. Threads make it unsafe to undo a filter.
    warnings.filterwarnings("ignore", "PySpark does not yet fully support pandas", FutureWarning)
    for logger, keep in (
        (PySparkLogger.getLogger("SQLQueryContextLogger"), lambda record: False),
        (logging.getLogger(), lambda record: "py4j" not in Path(record.pathname).parts),
    ):
        logger.addFilter(keep)
        cleanup.callback(logger.removeFilter, keep)


def _start(job: str, master: str | None, memory: int, settings: dict[str, str]) -> SparkSession:
    """Start a session that ends with the last job. The settings of spark-submit win over precede's defaults."""
    from py4j.protocol import Py4JError  # type: ignore[import-untyped]
    from pyspark.errors import PySparkException
    from pyspark.sql import SparkSession

    has_java = internals.has_java()
    submitted = internals.read_submitted_settings() if has_java else {}
    master = master or submitted.get("spark.master") or resolve_master(None)
    scratch = Path(_cleanup.enter_context(temporary_folder("precede-spark-")))
    config = choose_settings(job, master, memory, scratch, submitted or read_user_settings()) | submitted
    config |= SQL_SETTINGS | settings | {"spark.master": master}
    with keep_interrupt_handlers(), tempfile.TemporaryFile() as errors:  # PySpark's handler would outlive its session
        try:
            if not has_java:
                _launch_java(config, errors.fileno())
            # Only the Java process knows all of the user's settings, such as those in Java's own options.
            has_web_page = internals.read_submitted_settings().get(WEB_PAGE, "false")
            session = SparkSession.builder.config(map={WEB_PAGE: has_web_page, **config}).getOrCreate()
        except (PySparkException, Py4JError, RuntimeError, OSError, ValueError) as error:
            errors.seek(0)
            stderr_lines = errors.read().decode(errors="replace").splitlines()
            lines = [line for line in stderr_lines if re.search(r"ERROR|Error|Exception", line)]
            why = (lines or str(error).splitlines() or [type(error).__name__])[0]
            raise EnvironmentProblem(f"Spark does not start with --master {master}: {why[:300]}") from None
    _cleanup.callback(_stop_session, session)
    return session


def _launch_java(settings: dict[str, str], errors: int) -> None:
    """Start Spark's Java process, which ends with the last job. `errors` is the descriptor of its standard error."""
    _require_hadoop_on_windows()
    require_matching_spark()
    variables = choose_java_variables() | choose_locale() | {DRIVER_PYTHON: sys.executable}
    if is_on_this_machine(settings["spark.master"]) and "SPARK_LOCAL_IP" not in os.environ:
        variables["SPARK_LOCAL_IP"] = "127.0.0.1"  # the address on which the Spark UI listens
    before = {name: os.environ[name] for name in variables if name in os.environ}
    os.environ.update(variables)
    try:
        _cleanup.enter_context(internals.launch_java(settings, errors))
    finally:
        for name in variables:
            del os.environ[name]
        os.environ.update(before)


def _require_hadoop_on_windows() -> None:
    """Raise EnvironmentProblem on a Windows without Hadoop's native helpers, which Spark needs for files."""
    if sys.platform == "win32" and not Path(os.environ.get("HADOOP_HOME", ""), "bin", "winutils.exe").is_file():
        raise EnvironmentProblem(
            "this command needs Spark, which does not work on Windows without Hadoop's winutils.exe: "
            "run precede in WSL, the Windows Subsystem for Linux"
        )


def _stop_session(session: SparkSession) -> None:
    with suppress(Exception), warnings.catch_warnings(action="ignore"):
        session.stop()  # the Java process may be gone, killed by hand or by a signal to the group


def collect_as_arrow(frame: DataFrame) -> pa.Table:
    """Return the rows of a DataFrame as a table. Ctrl-C cancels the job."""
    if connect.is_connect(frame.sparkSession):  # its client does not wait for the job
        return frame.toArrow()
    return JobTag(frame.sparkSession.sparkContext).run(frame.toArrow)


def to_spark_uri(path: StoragePath) -> str:
    """Return a path as a URI, even a local one, since a cluster may have another default file system.

    Raises UsageError if the path has characters that Spark reads as glob patterns.
    """
    text = path.absolute().as_posix() if isinstance(path, Path) else str(path.path)
    if set(os.path.splitdrive(text)[1]) & GLOB_CHARACTERS:
        raise UsageError(f"{path}: Spark cannot use a path with any of {' '.join(sorted(GLOB_CHARACTERS))}")
    return f"file:///{text.removeprefix('/')}" if isinstance(path, Path) else str(path)
