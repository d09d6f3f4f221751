"""Tests of the output folder of an exploration, without Spark: paths and URIs, locking, messages for worker failures,
and folders that other versions wrote.

An exploration is a breadth-first search that stores each level of states, with a record of its counts. A search is
graded if every transition leads to the next level.
"""

import json
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from precede.checker.cli import run
from precede.checker.spark.cluster_diagnostics import summarise_spark_error
from precede.checker.spark.explore.folder import ExplorationFolder, read_level_records, read_problem
from precede.checker.spark.storage import parse_storage_path
from precede.checker.support.errors import EnvironmentProblem, UsageError
from tests.common.support.platforms import needs_posix

STORED = Path(__file__).parents[1] / "data" / "explorations"


@pytest.fixture(autouse=True)
def validate_json() -> None:
    """Switch --validate-json off: these tests open folders with made-up, partial problems."""


@pytest.fixture
def stopped(tmp_path: Path) -> Path:
    """A copy of the folder of an unfinished exploration, written by an earlier version."""
    return shutil.copytree(STORED / "stopped", tmp_path / "out")


@pytest.mark.parametrize(
    "command",
    [
        "explore null --out URI", "query URI SELECT", "study jang --out URI", "study claims URI", "study plots URI",
        "study compare ks --out URI", "audit log --out URI",
    ],
)  # fmt: skip
def test_object_stores_are_refused_in_one_line(command: str, tmp_path: Path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    assert run(command.replace("URI", "s3a:///out").split()) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert "s3a:///out: name a local or mounted path, or an hdfs: URI" in line
    assert not list(tmp_path.iterdir())


def test_a_location_is_a_path_or_a_uri() -> None:
    for text in ("/a b/c", "file:/a b/c", "file:///a b/c", "FILE://localhost/a b/c"):
        assert parse_storage_path(text, "--out") == Path("/a b/c")
    assert parse_storage_path("run:1", "--out") == Path("run:1")
    assert str(parse_storage_path("HDFS://127.0.0.1:9//a b/", "--out") / "c") == "hdfs://127.0.0.1:9/a b/c"
    assert str(parse_storage_path("hdfs:/a", "--out")) == "hdfs:///a"
    with pytest.raises(UsageError, match="write hdfs://HOST:PORT/PATH"):
        parse_storage_path("hdfs:///a/../b", "--out")


def test_hdfs_without_its_client_says_what_to_install(monkeypatch, capsys) -> None:
    monkeypatch.setitem(sys.modules, "hdfs_native", None)
    assert run(["explore", "null", "--out", "hdfs:///out"]) == 153
    assert "pip install hdfs-native" in capsys.readouterr().err


def test_a_second_writer_is_refused_and_leaves_the_files_of_the_first(tmp_path: Path) -> None:
    first = ExplorationFolder(tmp_path)
    first.open({})
    unfinished = first.make_staging_dir("states")
    assert run(["explore", "null", "--out", str(tmp_path)]) == 153
    assert unfinished.is_dir()
    first.close()
    assert not unfinished.exists()


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (
            "SparkException: Job aborted due to stage failure: Task 0 in stage 2.0 failed 4 times, most"
            " recent failure: Lost task 0.3 in stage 2.0 (TID 7): ExecutorLostFailure (executor 3"
            " exited caused by one of the running tasks) Reason: Command exited with code 137\nDriver stacktrace:\n",
            "a worker died at the same task again and again (Command exited with code 137): it may need more memory",
        ),
        (f"Traceback:\n{EnvironmentProblem.__module__}.EnvironmentProblem: a file is damaged\n", "a file is damaged"),
        ("org.apache.spark.SparkException: Python worker exited unexpectedly (crashed)\n\tat x", "a worker died"),
        (
            "[FAILED_READ_FILE.FILE_NOT_EXIST] Encountered error while reading file file:///out/states/level=3/part-0.x."
            " File does not exist.",
            "a worker cannot read /out: every worker needs to see this folder",
        ),
        (
            "java.io.IOException: Mkdirs failed to create file:/a b/out/.writing/states/_temporary/0 (exists=false",
            "a worker cannot write /a b/out: every worker needs to see this folder",
        ),
    ],
)
def test_a_failure_of_workers_is_one_clear_line(error: str, expected: str) -> None:
    assert summarise_spark_error(RuntimeError(error)).startswith(expected)


def update_json(file: Path, **values: Any) -> None:
    file.write_text(json.dumps(json.loads(file.read_text()) | values))


def test_the_tool_and_digest_of_a_folder_are_not_part_of_its_problem(stopped: Path) -> None:
    problem = {name: value for name, value in read_problem(stopped).items() if name not in ("format", "version")}
    for digest in ("1234", "5678"):
        folder = ExplorationFolder(stopped)
        assert len(folder.open(problem | {"digest": digest})) == 3
        folder.close()
    with pytest.raises(UsageError, match="to_the_end is false there, true here"):
        ExplorationFolder(stopped).open(problem | {"to_the_end": True})


@pytest.mark.parametrize(
    ("file", "read"), [("exploration.json", read_problem), ("levels/00001.json", read_level_records)]
)  # fmt: skip
def test_a_folder_of_a_newer_format_is_reported_as_such(stopped: Path, file: str, read: Callable[[Path], Any]) -> None:
    update_json(stopped / file, version=2, tool="precede 9.1")
    with pytest.raises(EnvironmentProblem, match=r'written by "precede 9\.1", whose folders precede .* does not read'):
        read(stopped)
    update_json(stopped / file, format="another")
    with pytest.raises(EnvironmentProblem, match="not a file that `precede explore` wrote"):
        read(stopped)


@needs_posix
@pytest.mark.parametrize("mode", [0o777, 0o770, 0o700])
def test_workers_may_write_their_files_exactly_if_they_may_write_the_folder(tmp_path: Path, mode: int) -> None:
    tmp_path.chmod(mode)
    staging = ExplorationFolder(tmp_path).make_staging_dir("states")
    assert [folder.stat().st_mode & 0o777 for folder in (staging, staging.parent)] == [mode, mode]
