"""One Spark session shared by all tests that explore on Spark, since starting one takes longer than most of them.

As on a cluster, its default file system is not the local one: it maps each test folder to a different folder. So code
that uses a path without naming the file system fails to find its files.
"""

from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING
from unittest.mock import patch

from xdist.scheduler import LoadScopeScheduling

if TYPE_CHECKING:
    from pyspark.sql import SparkSession
    from xdist.workermanage import WorkerController

FILES = (
    "test_api_spark.py",
    "test_audit_clock_splits.py",
    "test_audit_compound_keys.py",
    "test_audit_datasets.py",
    "test_audit_distributed.py",
    "test_audit_container_lines.py",
    "test_audit_file_readings.py",
    "test_audit_late_retries.py",
    "test_audit_logged_clocks.py",
    "test_audit_not_compared.py",
    "test_audit_one_process.py",
    "test_audit_remedies.py",
    "test_audit_rival_readings.py",
    "test_audit_sequence_exports.py",
    "test_audit_sequence_oracle.py",
    "test_audit_sequence_windows.py",
    "test_audit_splits.py",
    "test_audit_tables.py",
    "test_audit_templates.py",
    "test_audit_text_logs.py",
    "test_explore.py",
    "test_explore_lost.py",
    "test_query.py",
    "test_study_job.py",
)
"""The test files that share the session. They run one after the other in one worker."""

_running = ExitStack()
_sessions: list[SparkSession] = []


def session(top: Path, temporary: Path) -> SparkSession:
    """Return the session, starting it on first use. `top` is the folder of its default file system."""
    from precede.checker.audit.on_spark.job import LOCAL_SETTINGS
    from precede.checker.audit.on_spark.job import SPARK_SETTINGS as AUDIT_SETTINGS
    from precede.checker.spark.explore.jobs import SPARK_SETTINGS
    from precede.checker.spark.session import spark_session

    if not _sessions:
        root = temporary.parts[1]
        settings = {
            "spark.sql.shuffle.partitions": "2",
            "spark.sql.codegen.cache.maxEntries": "1000",  # the tests repeat the same plans
            "spark.python.sql.dataFrameDebugging.enabled": "false",  # it sends Java the call site of each expression
            "spark.buffer.pageSize": AUDIT_SETTINGS["spark.buffer.pageSize"],  # a running session cannot change it
            "spark.hadoop.fs.defaultFS": "viewfs://elsewhere/",
            f"spark.hadoop.fs.viewfs.mounttable.elsewhere.link./{root}": f"file://{top}/{root}",
        }
        # With small logs, an audit's time is that of starting its tasks.
        _running.enter_context(patch.dict(LOCAL_SETTINGS, {"spark.sql.shuffle.partitions": "3"}))
        _sessions.append(_running.enter_context(spark_session("tests", "local[2]", 2**30, SPARK_SETTINGS | settings)))
    return _sessions[0]


def end() -> None:
    """End the session: other tests start their own, and a process has one at most."""
    _sessions.clear()
    _running.close()


class Scheduling(LoadScopeScheduling):
    """An xdist scheduler that assigns whole files to workers, and all of `FILES` to the same worker."""

    def _split_scope(self, nodeid: str) -> str:
        scope: str = super()._split_scope(nodeid)
        return "explorations on Spark" if Path(scope).name in FILES else scope

    def remove_node(self, node: WorkerController) -> str | None:
        """Count the test that has crashed a worker as done. xdist would give it to each next worker again."""
        units = self.assigned_work[node].values()
        pending = [(unit, test) for unit in units for test, is_done in unit.items() if not is_done]
        for unit, test in pending[:1]:
            unit[test] = True
        super().remove_node(node)
        return pending[0][1] if pending else None
