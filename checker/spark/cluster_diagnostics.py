"""Check a Spark cluster's workers (Python, shared folder), and explain each failure in one line.

Workers need the driver's version of Python, and the files of a job under the same path. If something is missing,
Spark gives pages of Java stack traces, which `summarise_spark_error` reduces to the cause and a remedy.
"""

import os
import re
import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from threading import Event, Thread
from typing import TYPE_CHECKING

from .configuration import has_one_jvm
from .internals import count_executors
from .storage import SHARED_FOLDER_HINT

if TYPE_CHECKING:
    from pyspark import SparkContext

NO_WORKER_SECONDS = 15.0
"""The time without any worker after which the user is warned."""

PYTHON_HINT = f"set PYSPARK_PYTHON to a Python 3.{sys.version_info.minor} on the workers"
OWN_ERROR = re.compile(r"precede\.checker\.support\.errors\.\w+: (?P<message>.*)")
NO_PYTHON = re.compile(r'Cannot run program "([^"]*)"')
NO_MODULE = re.compile(r"ModuleNotFoundError: No module named '([\w.]+)'")
NO_SUITABLE_PYTHON = re.compile(f"{NO_PYTHON.pattern}|{NO_MODULE.pattern}|PYTHON_VERSION_MISMATCH|from python worker")

INACCESSIBLE_PATH = re.compile(
    r"(?:(?P<writing>Mkdirs failed to create)|Encountered error while reading file) file:(?://)?(?P<folder>/.*?)"
    # The job's folder ends where one of its subfolders begins, or with the sentence.
    r"(?:/\.writing/|/(?:states|locals|steps|packets|model_states)/level=|/_temporary/|[\n:]|\.\s|$)"
)
"""Matches Spark's errors for a folder that a worker cannot create, or a file that it cannot read."""

WORKER_DIED = re.compile(
    r"ExecutorLostFailure \(.*?\)(?: Reason: (?P<why>[^\n.]{,100}))?|Python worker exited unexpectedly"
)
"""Matches Spark's errors for a worker process that died during a task."""

RESULT_LIMIT = "spark.driver.maxResultSize"
RESUME_HINT = "it may need more memory (--memory); run the same command again to resume"


def choose_worker_python(master: str, configured: str | None) -> str | None:
    """Return the workers' Python: the `configured` spark.pyspark.python, else PYSPARK_PYTHON; None if none is named.

    The workers of local[N] always use this interpreter, which has precede and all its dependencies.
    """
    return sys.executable if has_one_jvm(master) else configured or os.environ.get("PYSPARK_PYTHON") or None


def has_no_worker(context: SparkContext) -> bool:
    """Return whether the session currently has no executor on any worker of its cluster."""
    if str(context.master).startswith("local"):
        return False
    return count_executors(context) < 1


def no_worker_message(context: SparkContext) -> str:
    """Return the message for the user while no worker accepts the job."""
    memory = context.getConf().get("spark.executor.memory")
    driver = context.getConf().get("spark.driver.host")
    needs = f"it needs one with {memory} of free memory (--memory) that can reach the driver at {driver}"
    return f"no worker of {context.master} has taken the job yet; {needs} (spark.driver.host)"


@contextmanager
def warn_if_no_workers(context: SparkContext) -> Iterator[None]:
    """Warn once if the jobs in this block wait for a worker, which Spark would do silently and for ever."""
    stop_event = Event()

    def watch() -> None:
        with suppress(Exception):  # the Java process may be gone; the thread that waits for the job reports that
            while not stop_event.wait(2 * NO_WORKER_SECONDS):
                if has_no_worker(context):
                    warnings.warn(no_worker_message(context), stacklevel=1)
                    return

    Thread(target=watch, daemon=True).start()
    try:
        yield
    finally:
        stop_event.set()


def warn_of_slow_kernels(job: str) -> None:
    """Say that some worker runs the kernels of a job as plain Python."""
    remedy = "pip install llvmlite there"
    warnings.warn(f"a worker has no working llvmlite, so `{job}` is many times slower: {remedy}", stacklevel=1)


def lacks_llvm() -> bool:
    """Return whether this process has tried to compile kernels, and could not."""
    from precede.checker.support.native import kernels

    return kernels.MODE == "native" and not kernels.runs_natively()


def explain_inaccessible_folder(text: str) -> str:
    """Return a clear message if Spark's error says that a worker cannot access a folder, otherwise ""."""
    if found := INACCESSIBLE_PATH.search(text):
        return f"a worker cannot {'write' if found['writing'] else 'read'} {found['folder']}: {SHARED_FOLDER_HINT}"
    return ""


def is_cluster_problem(text: str) -> bool:
    """Return whether Spark's error is about the workers or a limit of the cluster, and not about the user's query."""
    patterns = (OWN_ERROR, NO_SUITABLE_PYTHON, INACCESSIBLE_PATH)
    return RESULT_LIMIT in text or any(pattern.search(text) for pattern in patterns)


def summarise_spark_error(error: BaseException) -> str:
    """Extract the cause of a failure from a Java or Python stack trace, as one line."""
    try:
        text = str(error)
    except Exception:  # some errors fetch their message from Java, which may be gone
        text = type(error).__name__
    if precede_error := OWN_ERROR.search(text):
        return precede_error["message"]
    if python := NO_PYTHON.search(text):
        return f"a worker cannot start {python[1]}: {PYTHON_HINT}"
    if module := NO_MODULE.search(text):
        return f"the Python of a worker has no module {module[1]}: install it there, or {PYTHON_HINT} that has it"
    if "PYTHON_VERSION_MISMATCH" in text:
        return f"the Python of a worker is not version {sys.version_info[0]}.{sys.version_info[1]}: {PYTHON_HINT}"
    if folder_message := explain_inaccessible_folder(text):
        return folder_message
    if died := WORKER_DIED.search(text):
        return f"a worker died at the same task again and again ({died['why'] or 'it crashed'}): {RESUME_HINT}"
    if RESULT_LIMIT in text:
        return f"the result is larger than the driver takes: raise {RESULT_LIMIT}, or set it to 0"
    for sign in ("No space left on device", "OutOfMemoryError", "Permission denied"):
        if sign in text:
            return f"Spark: {sign}"
    lines = [line for line in map(str.strip, text.splitlines()) if line and not line.startswith(("at ", "File"))]
    causes = [line for line in lines if re.match(r"[\w.]*(Error|Exception|Problem)\b", line)]
    return f"Spark: {(causes or lines or [type(error).__name__])[-1][:300]}"
