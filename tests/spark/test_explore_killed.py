"""Tests that an exploration on Spark gives the in-memory engine's result after its driver or a worker is killed."""

import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.explore import explore
from precede.checker.spark.explore.exploration import explore_on_spark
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
out = Path(sys.argv[1])
explore_on_spark(ModelCalls(loaded, bounds), bounds, ("CausalOrder",), out, master="local[2]", max_driver_states=0)
"""


def rst_calls() -> ModelCalls:
    return ModelCalls(load_model("rst"), BOUNDS)


def kill_python_workers(driver: subprocess.Popen[bytes]) -> None:
    workers = [one for one in psutil.Process(driver.pid).children(recursive=True) if is_python_worker(one)]
    assert workers
    for worker in workers:
        with suppress(psutil.NoSuchProcess):
            worker.kill()


def is_python_worker(process: psutil.Process) -> bool:
    try:
        return "pyspark.daemon" in process.cmdline()
    except psutil.NoSuchProcess:
        return False


@pytest.mark.external
def test_a_search_reaches_the_same_result_after_its_driver_and_its_workers_were_killed(tmp_path: Path) -> None:
    """The driver is killed while a level is written, and when one has been committed. Then the workers are killed."""
    out = tmp_path / "out"
    for written, kill in (
        ("states/level=2", subprocess.Popen.kill),
        ("levels/00003.json", subprocess.Popen.kill),
        ("states/level=5", kill_python_workers),
    ):
        with subprocess.Popen([sys.executable, "-c", DRIVER_SCRIPT, str(out)]) as driver:
            while driver.poll() is None and not (out / written).exists():
                time.sleep(0.01)
            assert driver.poll() is None
            kill(driver)
    result = explore_on_spark(rst_calls(), BOUNDS, ("CausalOrder",), out)
    assert any(note.startswith("resumed at level") for note in result.notes)
    assert comparable_fields(result) == comparable_fields(explore(rst_calls(), BOUNDS, ("CausalOrder",)))
