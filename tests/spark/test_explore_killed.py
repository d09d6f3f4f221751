"""Tests that an exploration on Spark gives the in-memory engine's result after its driver or a worker is killed, and on
a cluster of separate processes."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.search.explicit import explore
from precede.checker.spark.explore.exploration import explore_on_spark
from precede.checker.spark.explore.folder import read_level_records
from precede.checker.spark.explore.jobs import SPARK_SETTINGS
from precede.checker.spark.session import spark_session
from tests.common.oracles.spark_comparison import comparable_fields

BOUNDS = Bounds(sends=2, dests="unicast")

DRIVER_SCRIPT = """
import sys
from pathlib import Path
from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.loading import load_model
from precede.checker.spark.explore.exploration import explore_on_spark
loaded, bounds = load_model("rst"), Bounds(sends=2, dests="unicast")
explore_on_spark(ModelCalls(loaded, bounds), bounds, ("CausalOrder",), Path(sys.argv[1]), master="local[2]",
                 memory=2**30, few=int(sys.argv[2]))
"""


def rst_calls() -> ModelCalls:
    return ModelCalls(load_model("rst"), BOUNDS)


@pytest.mark.external
def test_a_cluster_of_two_workers_gives_the_same_result(tmp_path: Path) -> None:
    """Two executors, each in its own process, expand the larger levels of the search."""
    properties = select_properties((), load_model("rst").model, "rst")
    with spark_session("tests", "local-cluster[2,1,1024]", 2**30, SPARK_SETTINGS) as session:
        from contextlib import nullcontext

        result = explore_on_spark(
            rst_calls(), BOUNDS, properties, tmp_path / "out", few=20, start=lambda: nullcontext(session)
        )
    in_memory = explore(rst_calls(), BOUNDS, properties)
    assert comparable_fields(result) == comparable_fields(in_memory)
    assert result.labels == in_memory.labels


@pytest.mark.external
@pytest.mark.parametrize("few", [0, 20])
def test_a_repeatedly_killed_driver_reaches_the_same_result(tmp_path: Path, few: int) -> None:
    """The driver gets SIGKILL after growing delays, to hit every phase of a level. `few` sets the size of the levels
    that the driver expands without workers."""
    out, kills, delay = tmp_path / "out", 0, 4.0
    while kills < 30:
        run = subprocess.Popen([sys.executable, "-c", DRIVER_SCRIPT, str(out), str(few)], start_new_session=True)
        try:
            assert run.wait(timeout=delay) == 0
            break
        except subprocess.TimeoutExpired:
            os.killpg(run.pid, signal.SIGKILL)
            run.wait()
            kills, delay = kills + 1, delay + 1.3
    result = explore_on_spark(rst_calls(), BOUNDS, ("CausalOrder",), out, master="local[2]", memory=2**30)
    assert kills and comparable_fields(result) == comparable_fields(explore(rst_calls(), BOUNDS, ("CausalOrder",)))


@pytest.mark.external
def test_a_worker_that_is_killed_is_replaced(tmp_path: Path) -> None:
    """Up to three of Spark's Python worker processes are killed during the search."""
    run = subprocess.Popen([sys.executable, "-c", DRIVER_SCRIPT, str(tmp_path / "out"), "0"], start_new_session=True)
    killed = 0
    while run.poll() is None:
        time.sleep(1.5)
        for pid in descendants(run.pid):
            command = Path(f"/proc/{pid}/cmdline").read_bytes() if Path(f"/proc/{pid}").exists() else b""
            if b"pyspark.daemon" in command and killed < 3 and read_level_records(tmp_path / "out"):
                os.kill(pid, signal.SIGKILL)
                killed += 1
                break
    result = explore_on_spark(rst_calls(), BOUNDS, ("CausalOrder",), tmp_path / "out", master="local[2]", memory=2**30)
    assert killed and comparable_fields(result) == comparable_fields(explore(rst_calls(), BOUNDS, ("CausalOrder",)))


def descendants(pid: int) -> list[int]:
    """Return the ids of a process's children, their children, and so on."""
    found: list[int] = []
    for line in subprocess.run(["ps", "-eo", "pid,ppid"], capture_output=True, text=True).stdout.splitlines()[1:]:
        child, parent = map(int, line.split())
        if parent == pid:
            found += [child, *descendants(child)]
    return found
