"""Tests of `precede explore` on a standalone Spark cluster. It gives the result of `precede check`, or a one-line error
if the cluster is misconfigured."""

from __future__ import annotations

import json
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from precede.checker.spark.explore.folder import read_level_records
from tests.common.support.spark_clusters import can_shadow, cluster, run_precede, shadow_prefix

pytestmark = pytest.mark.external

PROBLEM_ARGUMENTS = ["null", "--sends", "2", "--property", "CausalOrder"]
COMPARED_FIELDS = (
    "verdict",
    "exit_code",
    "distinct_states",
    "transitions",
    "depth",
    "properties",
    "local_states",
    "packets",
)


def test_two_workers_give_the_same_result_as_check(tmp_path: Path) -> None:
    results = {}
    with cluster(tmp_path) as url:
        for name, problem in {"violated": PROBLEM_ARGUMENTS, "holds": ["rst", "--sends", "2"]}.items():
            spark_file, check_file = tmp_path / f"{name}-there.json", tmp_path / f"{name}-here.json"
            out = tmp_path / name
            done = run_precede(
                "explore", *problem, "--out", str(out), "--master", url, "--memory", "512M", "--json", str(spark_file)
            )
            assert done.stderr == ""
            run_precede("check", *problem, "--engine", "states", "--json", str(check_file))
            results[name] = [json.loads(file.read_text()) for file in (spark_file, check_file)]
        counted = run_precede(
            "query",
            str(tmp_path / "holds"),
            "SELECT count(*) AS n FROM states",
            "--master",
            url,
            "--memory",
            "512M",
            "--csv",
            "-",
        )
    for name, (spark, states) in results.items():
        assert spark["verdict"] == name
        assert {key: spark[key] for key in COMPARED_FIELDS} == {key: states[key] for key in COMPARED_FIELDS}
    assert counted.stdout == f"n\n{results['holds'][1]['distinct_states']}\n"


def test_a_folder_that_workers_cannot_see_gives_a_one_line_error(tmp_path: Path) -> None:
    """Workers write the --out of `explore` and `study`, and read the logs of `audit`. The exploration can resume."""
    out = tmp_path / "seen" / "out"
    out.parent.mkdir()
    if not can_shadow(out.parent):
        pytest.skip("this machine lets nobody mount")
    with cluster(tmp_path, workers=1, before=shadow_prefix(out.parent)) as url:
        for *command, name in (
            ["explore", *PROBLEM_ARGUMENTS, "out"],
            ["study", "gk", "--scale", "0.001", "--seeds", "1", "study"],
        ):
            done = run_precede(*command, "--out", str(out.with_name(name)), "--master", url, "--memory", "512M")
            (line,) = (line for line in done.stderr.splitlines() if not line[:1].isdigit())  # not the progress
            assert done.returncode == 153 and "every worker needs to see this folder" in line
        log = shutil.copy(Path(__file__).parents[1] / "data" / "logs" / "send-per-dest.ndjson", out.parent)
        done = run_precede("audit", str(log), "--master", url, "--memory", "512M")
        (line,) = done.stderr.splitlines()
        assert done.returncode == 153 and "every worker needs to see the logs under this name" in line
    assert [record.states for record in read_level_records(out)] == [1]
    assert run_precede("explore", *PROBLEM_ARGUMENTS, "--out", str(out), "--master", "local[1]").returncode == 12


def test_too_little_worker_memory_is_reported(tmp_path: Path) -> None:
    """The job waits for a worker with enough memory. Ctrl-C ends the wait and leaves a consistent folder."""
    command = [
        sys.executable,
        "-m",
        "precede.checker.cli",
        "explore",
        *PROBLEM_ARGUMENTS,
        "--out",
        str(tmp_path / "out"),
    ]
    with cluster(tmp_path, workers=1, memory="512m") as url:
        done = subprocess.Popen(
            [*command, "--master", url, "--memory", "1G"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )
        assert done.stderr is not None
        warning = done.stderr.readline()
        done.send_signal(signal.SIGINT)
        out, _ = done.communicate(timeout=600)
    assert (
        warning.startswith("precede: no worker of spark://127.0.0.1:") and "1024m of free memory (--memory)" in warning
    )
    assert done.returncode == 3 and "incomplete: interrupted" in out
    assert [record.states for record in read_level_records(tmp_path / "out")] == [1]
