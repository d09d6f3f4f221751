"""Jobs on the caller's Spark session give the same results, and leave the session as it was."""

import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from precede import audit, explore, query
from precede.checker.cli import run
from precede.checker.spark.job_tags import JobTag
from precede.checker.spark.masters import resolve_master
from precede.checker.support.errors import UsageError

BAD = Path(__file__).parents[1] / "cases" / "spark" / "_bad.ndjson"
COUNT = "SELECT count(*) FROM states"


def snapshot(spark):
    """Return the session's views and settings, the active session, and the SIGINT handler. A job must not change
    them."""
    views = sorted(table.name for table in spark.catalog.listTables())
    active = spark._jvm.SparkSession.getActiveSession().toString(), type(spark).getActiveSession()
    return views, spark.conf.getAll, active, spark.sparkContext.pythonExec, signal.getsignal(signal.SIGINT)


@pytest.mark.external
def test_a_query_leaves_the_views_and_settings_of_the_session(spark, exploration):
    spark.range(3).createOrReplaceTempView("states")
    before = snapshot(spark)
    assert query(exploration, COUNT, spark=spark).rows == query(exploration, COUNT).rows != [[3]]
    assert snapshot(spark) == before and spark.table("states").count() == 3


def test_a_command_uses_the_running_session(spark, capsys, exploration):
    assert resolve_master(None) == "local[2]"
    with pytest.warns(UserWarning, match="local.7. is ignored"):
        assert run(["query", str(exploration), "SELECT 1", "--engine", "spark", "--master", "local[7]"]) == 0
    assert spark.range(3).count() == 3
    with pytest.raises(UsageError, match="exclude each other"):
        query(exploration, COUNT, spark=spark, master="local")


@pytest.mark.external
def test_an_exploration_runs_on_the_session(spark, tmp_path, monkeypatch):
    jobs, attach = [], JobTag.attach
    monkeypatch.setattr(JobTag, "attach", lambda tag: jobs.append(tag.context) or attach(tag))
    assert explore("rst", sends=1, dests="unicast", out=tmp_path / "out", spark=spark).distinct_states == 13
    assert set(jobs) == {spark.sparkContext}


@pytest.mark.external
def test_two_threads_share_the_session(spark, tmp_path, exploration):
    explore("rst", sends=1, out=tmp_path / "small")
    before = snapshot(spark)
    with ThreadPoolExecutor() as pool:
        audited = pool.submit(audit, BAD, spark=spark)
        counts = [pool.submit(query, folder, COUNT, spark=spark) for folder in (exploration, tmp_path / "small")]
    assert [count.result().rows for count in counts] == [query(exploration, COUNT).rows, [[25]]]
    assert audited.result().as_json() == audit(BAD).as_json() | {"engine": "Spark on local[2]"}
    assert snapshot(spark) == before


@pytest.mark.external
def test_cancelling_spares_the_jobs_of_others(spark, tmp_path):
    context, tag, started, released = spark.sparkContext, JobTag(spark.sparkContext), tmp_path / "a", tmp_path / "b"

    def wait(item):
        import time

        started.with_suffix(f".{item}").touch()
        while not released.exists():
            time.sleep(0.05)

    with ThreadPoolExecutor() as pool:
        other = pool.submit(lambda: context.parallelize([1], 1).map(wait).count())
        own = pool.submit(lambda: tag.attach() or context.parallelize([2], 1).map(wait).count())
        try:
            while len(list(tmp_path.iterdir())) < 2 and not (own.done() or other.done()):
                threading.Event().wait(0.05)
            tag.cancel()
            assert "cancelled" in str(own.exception(timeout=120))
        finally:
            released.touch()
        assert other.result() == 1
