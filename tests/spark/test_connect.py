"""`audit` and `query` over Spark Connect, with a server on this machine, give the results of one process."""

import json
import os
import socket

import pandas as pd
import pytest

import precede
from precede.checker.audit.distributed import partitioning
from precede.checker.benchmarks.audit_workloads import write_clocks
from precede.checker.cli import run
from precede.checker.spark import connect
from precede.checker.support.errors import UsageError
from tests.common.fixtures.random_logs import random_records, random_spans
from tests.common.support.audit_comparison import assert_same, assert_same_in_partitions
from tests.common.support.java import require_java_for_spark
from tests.common.support.spark_clusters import LOOPBACK, connect_server

pytestmark = [pytest.mark.external, pytest.mark.release_only]
COUNT = "SELECT count(*) FROM states"


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    pytest.importorskip("grpc", reason="needs pyspark[connect]")
    require_java_for_spark()
    with connect_server(tmp_path_factory.mktemp("connect")) as url:
        yield url


@pytest.fixture
def session(url):
    with connect.open_session(url) as session:
        yield session


def test_a_command_audits_spans_and_shows_no_parameters_of_the_url(url, tmp_path, capsys):
    (log := tmp_path / "spans.json").write_text("".join(random_spans(1)))
    before = dict(os.environ)
    assert run(["audit", str(log), "--master", f"{url}/;user_id=secret", "--json", "-"]) == 12
    assert json.loads(capsys.readouterr().out) == precede.audit(log).as_json() | {"engine": f"Spark on {url}"}
    assert connect.MODE_VARIABLE not in os.environ.keys() - before.keys() and connect.find_running_session() is None


def test_a_large_execution_is_audited_in_partitions(session, tmp_path, monkeypatch):
    monkeypatch.setattr(partitioning, "PARTITION_EVENTS", 400)
    planted = write_clocks(log := tmp_path / "log.ndjson", 250_000)
    assert set(assert_same_in_partitions(log, session, key="key", field={"clock": "clock"})["keys"]["early"]) == planted


def test_a_query_runs_on_the_server_of_the_variable(url, monkeypatch, exploration):
    monkeypatch.setenv("SPARK_REMOTE", url)
    assert precede.query(exploration, COUNT, engine="spark").rows == precede.query(exploration, COUNT).rows
    with pytest.raises(UsageError, match="not a read-only query"):
        precede.query(exploration, "WITH a AS (SELECT 1) INSERT INTO states SELECT * FROM a", engine="spark")


def test_a_query_leaves_the_views_and_settings_of_the_session(session, exploration):
    session.range(3).createOrReplaceTempView("states")
    before = session.conf.getAll
    assert precede.query(exploration, COUNT, spark=session).rows == precede.query(exploration, COUNT).rows != [[3]]
    assert session.table("states").count() == 3 and session.conf.getAll == before


def test_a_dataframe_is_audited_in_its_session(session):
    frame = pd.DataFrame(random_records(0)).dropna().reset_index(drop=True)
    assert assert_same(frame, None, session.createDataFrame(frame), sequence="offset", order="lines")["regressions"]


def test_explore_refuses_the_session(session, tmp_path):
    with pytest.raises(UsageError, match="explore needs a SparkContext"):
        precede.explore("rst", sends=1, out=tmp_path / "out", spark=session)


def test_a_server_that_does_not_answer_gives_one_line(monkeypatch, capsys, exploration):
    pytest.importorskip("grpc", reason="needs pyspark[connect]")
    monkeypatch.setattr(connect, "CONNECT_SECONDS", 1.0)
    with socket.socket() as silent:
        silent.bind((LOOPBACK, 0))
        assert run(["query", str(exploration), COUNT, "--master", f"sc://{LOOPBACK}:{silent.getsockname()[1]}"]) == 153
    (line,) = capsys.readouterr().err.splitlines()
    assert "no Spark Connect server answered" in line
