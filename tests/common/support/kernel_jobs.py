"""Runs jobs in a new process, whose environment selects how kernels run, and collects all that they answer.

A job is a command line of precede, or one of the names in `FUNCTIONS`.
"""

import gc
import json
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker import cli
from precede.checker.cli import kernel_workloads
from precede.checker.search import early_sampling
from precede.checker.support.native.llvm_backend import LoadedKernel

ROOT = Path(__file__).parents[3]


class JobResults(NamedTuple):
    """What a process has answered."""

    answers: dict[str, Any]  # by job: the exit code and JSON of a command, or what a function returned
    native_kernels: int  # how many kernels it has loaded as code of our compiler
    errors: str  # its standard error, without the progress of the samples, which depends on the clock


def run_jobs(jobs: Sequence[str], folder: Path, **environment: str) -> JobResults:
    """Run jobs in the new folder `folder`, with these additional environment variables."""
    folder.mkdir()
    kernel_workloads.write_sample_inputs(folder)
    search_path = os.pathsep.join(filter(None, [environment.get("PYTHONPATH"), str(ROOT)]))
    variables = os.environ | environment | {"PYTHONPATH": search_path}
    command = [sys.executable, "-m", __name__, *jobs]
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    answers, native_kernels = json.loads(done.stdout.splitlines()[-1], object_hook=_without_measurements)
    errors = (line for line in done.stderr.splitlines(keepends=True) if not line.startswith("beyond the bound: "))
    return JobResults(answers, native_kernels, "".join(errors))


def _without_measurements(fields: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if "seconds" not in name and name != "peak_memory_bytes"}


def _explore_with_worker_tasks() -> dict[str, list[str]]:
    """Run the tasks of Spark's workers without Spark, and return the rows of the tables that they write."""
    import pyarrow.parquet as pq

    kernel_workloads.exercise_spark_tasks()
    tables = {}
    for table in ("states", "locals", "packets", "steps"):
        files = Path("explored", table).rglob("*.parquet")
        tables[table] = sorted(repr(row) for file in files for row in pq.ParquetFile(file).read().to_pylist())
    return tables


def _search_with_reduction() -> list[Any]:
    """Search with partial-order reduction, which `check` uses only for large problems."""
    from precede.checker.core.problem_options import build_problem
    from precede.checker.search.explicit.explore import explore

    problem = build_problem("hybrid-buffering", processes=2, sends=2, losses=1)
    result = explore(problem.calls, problem.bounds, problem.properties, keep="reduced")
    return [result.verdict, result.distinct_states, result.transitions]


FUNCTIONS = {"the tasks of Spark's workers": _explore_with_worker_tasks, "reduction": _search_with_reduction}


def _run_job(job: str) -> Any:
    if job in FUNCTIONS:
        return FUNCTIONS[job]()
    code = cli.run([*job.split(), "--json", "answer.json"])
    assert code in kernel_workloads.NORMAL_EXIT_CODES, job
    return [code, json.loads(Path("answer.json").read_text())]


if __name__ == "__main__":
    early_sampling.QUIET_SECONDS = 10**6  # else only the slower mode shows its violations ahead of the answer
    found = {job: _run_job(job) for job in sys.argv[1:]}
    print(json.dumps([found, sum(type(each) is LoadedKernel for each in gc.get_objects())]))
