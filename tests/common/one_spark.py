"""One Spark session for all tests that explore on Spark: starting one takes longer than most of them.

Its default file system has another folder under the name of every folder of the tests, as on a cluster: what is written
or read without saying on which file system is not found.
"""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING

from xdist.scheduler import LoadScopeScheduling

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

FILES = (
    "test_api_spark.py",
    "test_audit_splits.py",
    "test_explore.py",
    "test_explore_lost.py",
    "test_query.py",
    "test_study_job.py",
)
"""They run one after the other, in one process."""

_running = ExitStack()
_sessions: list[SparkSession] = []


def session(top: Path, temporary: Path) -> SparkSession:
    """The session, which is started when it is first asked for; `top` is the folder of its default file system."""
    from precede.checker.pipeline.explore.jobs import SETTINGS
    from precede.checker.pipeline.session import spark_session

    if not _sessions:
        root = temporary.parts[1]
        settings = {
            "spark.sql.shuffle.partitions": "2",
            "spark.hadoop.fs.defaultFS": "viewfs://elsewhere/",
            f"spark.hadoop.fs.viewfs.mounttable.elsewhere.link./{root}": f"file://{top}/{root}",
        }
        _sessions.append(_running.enter_context(spark_session("tests", "local[2]", 2**30, SETTINGS | settings)))
    return _sessions[0]


def end() -> None:
    """End the session: other tests start their own, and a process has one at most."""
    _sessions.clear()
    _running.close()


class Scheduling(LoadScopeScheduling):
    """Each process takes a whole file of tests, and the files with the shared session as one."""

    def _split_scope(self, nodeid: str) -> str:
        scope: str = super()._split_scope(nodeid)
        return "explorations on Spark" if Path(scope).name in FILES else scope
