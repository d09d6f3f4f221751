"""Run the points (single simulations) of a study on Spark, and save each as soon as it finishes.

Points run group by group, the most expensive first.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Sequence
from functools import partial
from threading import Thread
from typing import TYPE_CHECKING

from ...errors import EnvironmentProblem
from ...version import TOOL
from ..places import SHARED, Place, remove
from ..session import JobTag, spark_session
from ..workers import check_version, in_one_line, warning_without_workers
from .points import Point, point_of, run_point
from .tables import finished, folder, write_point

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

POLL_SECONDS = 0.2
LEAST_TASKS = 60
"""No task gets more than 1 / `MIN_TASKS` of the work, unless it is a single point."""
Report = Callable[[int, int, float], None]
"""Receives the number of finished points, the total number, and the seconds since the start."""


def run_points(
    points: Sequence[Point],
    out: Place,
    master: str | None = None,
    memory: int = 2 * 2**30,
    report: Report = lambda finished, points, seconds: None,
    session: SparkSession | None = None,
) -> int:
    """Run the points that `out` does not have yet, and return their number.

    All workers must see `out` under this path. `session` is an already running session to use. Finished points survive
    an interruption. Raises EnvironmentProblem if Spark or a point fails.
    """
    try:
        folder(out).mkdir(parents=True, exist_ok=True)
        for stale in folder(out).glob(".*"):
            remove(stale)
    except OSError as error:
        raise EnvironmentProblem(f"{out}: cannot be written: {error.strerror}") from None
    there = finished(out)
    groups = list(dict.fromkeys(point.group for point in points))
    missing = sorted((p for p in points if p.key not in there), key=lambda p: (groups.index(p.group), -p.weight, p.key))
    if not missing:
        return 0
    with spark_session("study", master, memory, None, session) as running:
        _run(running, missing, out, len(points), report)
    return len(missing)


def _run(session: SparkSession, missing: Sequence[Point], out: Place, total: int, report: Report) -> None:
    """Run one Spark job over the missing points, and report progress by polling for their result files."""
    wanted = {point.key for point in missing}
    before = total - len(missing)
    tasks = [[json.dumps(point.as_dict()) for point in few] for few in shares(missing)]
    context = session.sparkContext
    work = partial(run_and_keep, out=out.absolute(), tool=TOOL)
    failure: list[BaseException] = []
    tag = JobTag(context)

    def collect() -> None:
        try:
            tag.attach()
            with warning_without_workers(context):
                context.parallelize(tasks, len(tasks)).map(work).collect()
        except BaseException as error:
            failure.append(error)

    begun = time.monotonic()
    job = Thread(target=collect, daemon=True)
    job.start()
    try:
        while job.is_alive():
            job.join(POLL_SECONDS)
            report(before + len(finished(out) & wanted), total, time.monotonic() - begun)
    except BaseException:
        tag.cancel()
        raise
    if failure:
        why = in_one_line(failure[0]).removeprefix("Spark: ")
        raise EnvironmentProblem(f"Spark stopped before the study was finished: {why}")
    if wanted - finished(out):
        raise EnvironmentProblem(f"{out}: is not seen by all workers: {len(wanted - finished(out))} points are missing")


def shares(points: Sequence[Point]) -> list[list[Point]]:
    """Group consecutive points into tasks: an expensive point alone, cheap points together."""
    most = sum(point.weight for point in points) / LEAST_TASKS
    tasks: list[list[Point]] = []
    weight = most
    for point in points:
        if weight + point.weight > most:
            tasks.append([])
            weight = 0.0
        tasks[-1].append(point)
        weight += point.weight
    return tasks


def run_and_keep(texts: list[str], out: Place, tool: str) -> None:
    """Run one task: simulate the points given as JSON `texts` and save their rows. `tool` is the driver's version."""
    check_version(tool)
    if not folder(out).is_dir():
        raise EnvironmentProblem(f"a worker cannot write {out}: {SHARED}")
    for text in texts:
        write_point(out, run_point(point_of(json.loads(text))))
