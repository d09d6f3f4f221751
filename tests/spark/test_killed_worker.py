"""A worker of a standalone cluster that is killed during an audit changes no count."""

import os
import signal
import time
from threading import Thread

import psutil
import pytest

import precede
from precede.checker.analyses.audit_workloads import KEY_ATTRIBUTE, write_spans
from precede.checker.audit.on_spark import job, splits
from precede.checker.spark.internals import count_executors
from precede.checker.spark.session import spark_session
from tests.common.support.spark_clusters import cluster


def kill_a_worker(context, killed):
    """Wait until a job runs, and send SIGKILL to one worker that this test started, with its executor."""
    while not context.statusTracker().getActiveStageIds():
        time.sleep(0.02)
    worker = next(
        one for one in psutil.Process().children() if "org.apache.spark.deploy.worker.Worker" in one.cmdline()
    )
    killed.extend(worker.children())
    os.killpg(worker.pid, signal.SIGKILL)


@pytest.mark.external
def test_a_killed_worker_changes_no_count(tmp_path, monkeypatch):
    """The worker dies when it holds half of the parsed spans, and some shuffle files."""
    planted = write_spans(log := tmp_path / "spans.json", 2_000_000)
    monkeypatch.setattr(splits, "SPLIT_BYTES", 500_000)
    monkeypatch.setitem(job.SPARK_SETTINGS, "spark.sql.shuffle.partitions", "2")
    settings = {
        "spark.ui.enabled": "false",
        "spark.shuffle.io.maxRetries": "0",
        "spark.sql.codegen.wholeStage": "false",
    }
    with cluster(tmp_path) as url, spark_session("tests", url, 2**29, settings) as spark:
        context, killed, choose = spark.sparkContext, [], job.audit_executions
        while count_executors(context) < 2:
            time.sleep(0.2)
        killer = Thread(target=kill_a_worker, args=(context, killed), daemon=True)
        monkeypatch.setattr(job, "audit_executions", lambda *given: killer.start() or choose(*given))
        report = precede.audit(log, key=KEY_ATTRIBUTE, spark=spark).as_json()
        assert killed and count_executors(context) == 1
    assert report | {"engine": "one process"} == precede.audit(log, key=KEY_ATTRIBUTE).as_json()
    assert set(report["executions"][0]["keys"]["early"]) == planted
