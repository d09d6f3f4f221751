"""Tests that `precede explore` gives a one-line error on a standalone Spark cluster that is misconfigured."""

import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from precede.checker.spark.explore.folder import read_level_records
from tests.common.support.platforms import needs_posix
from tests.common.support.spark_clusters import can_shadow, cluster, run_precede, shadow_prefix

pytestmark = [pytest.mark.external, pytest.mark.release_only]

PROBLEM_ARGUMENTS = ["null", "--sends", "2", "--property", "CausalOrder"]


def test_a_folder_that_workers_cannot_see_gives_a_one_line_error(tmp_path: Path) -> None:
    """Workers write the --out of `explore`, and read the logs of `audit`. The exploration can resume."""
    out = tmp_path / "seen" / "out"
    out.parent.mkdir()
    if not can_shadow(out.parent):
        pytest.skip("this machine lets nobody mount")
    with cluster(tmp_path, workers=1, before=shadow_prefix(out.parent)) as url:
        done = run_precede("explore", *PROBLEM_ARGUMENTS, "--out", str(out), "--master", url, "--memory", "512M")
        (line,) = (line for line in done.stderr.splitlines() if not line[:1].isdigit())  # not the progress
        assert done.returncode == 153 and "every worker needs to see this folder" in line
        log = shutil.copy(Path(__file__).parents[1] / "data" / "logs" / "send-per-dest.ndjson", out.parent)
        done = run_precede("audit", str(log), "--master", url, "--memory", "512M")
        (line,) = (line for line in done.stderr.splitlines() if line.startswith("precede:"))  # not the progress
        assert done.returncode == 153 and "every worker needs to see the logs under this name" in line
    assert [record.states for record in read_level_records(out)] == [1]
    assert run_precede("explore", *PROBLEM_ARGUMENTS, "--out", str(out), "--master", "local[1]").returncode == 12


@needs_posix
def test_too_little_worker_memory_is_reported(tmp_path: Path) -> None:
    """The job waits for a worker with enough memory. Ctrl-C ends the wait and leaves a consistent folder."""
    command = [
        sys.executable,
        "-m",
        "precede",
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
