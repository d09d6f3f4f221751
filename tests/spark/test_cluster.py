"""Tests of `study`, `audit` and `explore` on a standalone Spark cluster: with a shared path, with HDFS, and with a
packed Python environment. The results must equal those of one process.

test_hosts.py has a study and audits with plain folders, and test_audit_on_spark.py an audit that writes into one.
"""

import json
import shutil
import socket
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from precede import check
from precede.checker.audit import log_generator
from precede.checker.simulation.study.points import run_point
from precede.checker.simulation.study.study_folder import load_rows
from precede.checker.spark.explore.folder import ExplorationFolder
from precede.checker.spark.storage import StoragePath, atomic_write, list_entries, parse_storage_path
from tests.common.support.hdfs_servers import JARS, hdfs
from tests.common.support.spark_clusters import LOOPBACK, cluster, run_precede

pytestmark = [pytest.mark.external, pytest.mark.release_only]

COMPARED_FIELDS = ("verdict", "distinct_states", "transitions", "depth", "properties", "local_states", "packets")


@pytest.fixture(scope="module")
def on_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[str]]:
    """The options for one master with two workers."""
    with cluster(tmp_path_factory.mktemp("cluster")) as url:
        yield ["--master", url, "--memory", "512M"]


@pytest.fixture(scope="module")
def on_hdfs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StoragePath]:
    """A folder on HDFS."""
    pytest.importorskip("hdfs_native")
    if not JARS:
        pytest.skip("PRECEDE_HDFS_JARS is not set: see tests/common/support/hdfs_servers.py")
    with hdfs(tmp_path_factory.mktemp("hdfs")) as uri:
        yield parse_storage_path(f"{uri}/my runs", "--out")


@pytest.fixture(params=["shared path", "hdfs"])
def top(request: pytest.FixtureRequest, tmp_path: Path) -> StoragePath:
    """A folder that all workers see."""
    return tmp_path / "my runs" if request.param == "shared path" else request.getfixturevalue("on_hdfs")


def run_command(code: int, *arguments: object) -> str:
    done = run_precede(*map(str, arguments))
    assert done.returncode == code, done.stderr
    return done.stdout


@pytest.mark.parametrize("top", ["hdfs"], indirect=True)
def test_a_study_gives_the_same_measurements_as_one_process(on_cluster: list[str], top: StoragePath) -> None:
    command = ["study", "jang", "--base-only", "--scale", "0.001", "--seeds", "1", "--out", top / "study", *on_cluster]
    assert "40 points, 40 of them run now" in run_command(0, *command)
    settings, rows, _ = load_rows(top / "study")
    columns = ("key", "bytes", "wait", "deliveries")
    for row, local_row in zip(rows.rows, map(run_point, settings.points()), strict=True):
        assert [row[name] for name in columns] == [local_row[name] for name in columns]
    assert len(list_entries(top / "study" / "figures", "*")) == 6
    assert "40 kept from before" in run_command(0, *command)


@pytest.mark.parametrize("top", ["hdfs"], indirect=True)
def test_an_audit_gives_the_same_result_as_one_process(on_cluster: list[str], top: StoragePath) -> None:
    (top / "logs").mkdir(parents=True)
    for seed, name in enumerate(("one.ndjson", "two.parquet")):
        with atomic_write(top / "logs" / name) as file:
            log_generator.write_log(file.with_name(name), log_generator.generate_traffic(600, 6, 3, 4, seed), name)
            file.with_name(name).replace(file)
    command = ["audit", top / "logs", "--json", "-"]
    local_report = json.loads(run_command(12, *command))
    cluster_report = json.loads(run_command(12, *command, "--out", top / "audit", *on_cluster))
    assert cluster_report | {"engine": "one process"} == local_report != cluster_report
    assert (top / "audit" / "violations.parquet").is_file() and not list_entries(top / "audit", ".*")
    assert str(top / "logs" / "one.ndjson") in run_command(12, *command, "--out", top / "audit")
    assert len(list_entries(top / "audit" / "parts", "*")) == 1, "the second audit found everything done"


@pytest.mark.sample(1)
def test_an_exploration_begun_alone_is_finished_by_the_cluster(on_cluster: list[str], top: StoragePath) -> None:
    command = ["explore", "null", "--sends", "2", "--property", "CausalOrder", "--out", top / "null", "--json", "-"]
    run_command(3, *command, "--max-states", "5")
    done = run_precede(*map(str, command), *on_cluster)
    assert (done.returncode, done.stderr) == (12, "")
    found, expected = json.loads(done.stdout), check("null", sends=2, property="CausalOrder", engine="states").as_json()
    assert {name: found[name] for name in COMPARED_FIELDS} == {name: expected[name] for name in COMPARED_FIELDS}
    query = ["query", top / "null", "SELECT count(DISTINCT high) AS n FROM states", "--csv", "-"]
    assert run_command(0, *query) == run_command(0, *query, *on_cluster) == f"n\n{expected['distinct_states']}\n"


def test_one_exploration_writes_at_a_time(top: StoragePath) -> None:
    first = ExplorationFolder(top / "locked")
    first.open({})
    assert "another exploration is writing there" in run_precede("explore", "null", "--out", str(first.path)).stderr
    first.close()
    assert "holds another exploration" in run_precede("explore", "null", "--out", str(first.path)).stderr


def test_an_unreachable_name_node_gives_a_one_line_error() -> None:
    pytest.importorskip("hdfs_native")
    with socket.socket() as silent:
        silent.bind((LOOPBACK, 0))
        done = run_precede("explore", "null", "--out", f"hdfs://{LOOPBACK}:{silent.getsockname()[1]}/out")
    (line,) = done.stderr.splitlines()
    assert done.returncode == 153 and "check HOST:PORT" in line


def test_workers_run_the_python_of_a_packed_environment(on_cluster: list[str], tmp_path: Path, monkeypatch) -> None:
    """The packed Python is a script that creates a marker file. Without the archive, the error says what is missing."""
    python = tmp_path / "packed" / "bin" / "python"
    python.parent.mkdir(parents=True)
    python.write_text(f'#!/bin/sh\ntouch "{tmp_path}/used"\nexec "{sys.executable}" "$@"\n')
    python.chmod(0o755)
    archive = shutil.make_archive(str(tmp_path / "packed"), "gztar", tmp_path / "packed")
    command = ["explore", "rst", "--sends", "1", "--out", str(tmp_path / "out"), *on_cluster]
    monkeypatch.setenv("PYSPARK_PYTHON", "./env/bin/python")
    assert "a worker cannot start ./env/bin/python: set PYSPARK_PYTHON" in run_precede(*command).stderr
    monkeypatch.setenv("PYSPARK_SUBMIT_ARGS", f"--archives {archive}#env pyspark-shell")
    run_command(0, *command)
    assert (tmp_path / "used").exists()
