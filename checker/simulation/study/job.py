"""Run the points of a study on Spark, and save each as soon as it finishes.

Points run group by group, the most expensive first.

A study has hundreds of independent points, each with a `key` that names its result file in the folder `out`. The
workers return the rows, and the driver writes them. So an interrupted study resumes with the missing points.
"""

import json
import time
from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from precede.checker.spark.cluster_diagnostics import (
    lacks_llvm,
    summarise_spark_error,
    warn_if_no_workers,
    warn_of_slow_kernels,
)
from precede.checker.spark.job_tags import JobTag
from precede.checker.spark.session import spark_session
from precede.checker.spark.shipping import has_remote_workers, ship
from precede.checker.spark.storage import StoragePath, remove
from precede.checker.support.errors import EnvironmentProblem, PrecedeError
from precede.checker.support.native.kernels import try_llvm
from .points import Point, point_from_dict, run_point
from .tables import finished_keys, points_folder, write_point

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

MIN_TASKS = 60
"""No task gets more than 1 / `MIN_TASKS` of the work, unless it is a single point."""
UNFINISHED = "Spark stopped before the study was finished"
ProgressCallback = Callable[[int, int, float], None]
"""Receives the number of finished points, the total number, and the seconds since the start."""


class TaskResult(NamedTuple):
    """What a task returns to the driver."""

    rows: list[dict[str, Any]]
    failure: str | None  # why the point after these rows has failed
    lacks_llvm: bool


def run_points(
    points: Sequence[Point],
    out: StoragePath,
    master: str | None = None,
    memory: int = 2 * 2**30,
    report: ProgressCallback = lambda finished, points, seconds: None,
    session: SparkSession | None = None,
) -> int:
    """Run the points that `out` does not have yet, and return their number.

    `session` is an already running session to use. The points of finished tasks survive an interruption.
    Raises EnvironmentProblem if Spark or a point fails.
    """
    try:
        points_folder(out).mkdir(parents=True, exist_ok=True)
        # Hidden files are writes that an interruption has left unfinished.
        for stale in points_folder(out).glob(".*"):
            remove(stale)
    except OSError as error:
        raise EnvironmentProblem(f"{out}: cannot be written: {error.strerror}") from None
    done = finished_keys(out)
    groups = list(dict.fromkeys(point.group for point in points))
    missing = [point for point in points if point.key not in done]
    missing.sort(key=lambda point: (groups.index(point.group), -point.cost, point.key))
    if not missing:
        return 0
    with spark_session("study", master, memory, None, session) as running:
        _run(running, missing, out, len(points), report)
    return len(missing)


def _run(
    session: SparkSession, missing: Sequence[Point], out: StoragePath, total: int, report: ProgressCallback
) -> None:
    """Run one Spark job over the missing points, and save the rows of each task when it ends."""
    tasks = [[json.dumps(point.as_dict()) for point in batch] for batch in group_into_tasks(missing)]
    unsaved, start_time = {point.key for point in missing}, time.monotonic()

    def save(result: TaskResult) -> None:
        for row in result.rows:
            write_point(out, row)
            unsaved.discard(row["key"])
        if result.failure:
            raise EnvironmentProblem(f"{UNFINISHED}: {result.failure}")

    def show_progress() -> None:
        report(total - len(unsaved), total, time.monotonic() - start_time)

    run_on_workers(session, tasks, run_task, save, show_progress)


def run_on_workers(
    session: SparkSession,
    tasks: Sequence[Any],
    compute: Callable[[Any], TaskResult],
    on_result: Callable[[TaskResult], None],
    on_poll: Callable[[], None],
) -> None:
    """Have the workers `compute` each task, and pass on its result as soon as it ends. Raises EnvironmentProblem."""
    from pyspark import AccumulatorParam

    class Appending(AccumulatorParam[Any]):
        def zero(self, value: Any) -> Any:
            return deque()

        def addInPlace(self, value1: Any, value2: Any) -> Any:
            value1.extend(value2)
            return value1

    context = session.sparkContext
    # An accumulator reaches the driver after each task, and the result of a job only after the last.
    arrived = context.accumulator(deque[tuple[Any, ...]](), Appending())
    pending, may_warn = set(range(len(tasks))), has_remote_workers(session)

    def run_and_send(numbered: tuple[int, Any]) -> None:
        number, task = numbered
        arrived.add([(number, *compute(task))])

    def probe_workers() -> bool:
        probe = ship(session, lambda _: try_llvm())
        return all(context.parallelize(range(context.defaultParallelism)).map(probe).collect())

    def run_job() -> None:
        context.parallelize(list(enumerate(tasks)), len(tasks)).foreach(ship(session, run_and_send))

    def warn_once() -> None:
        nonlocal may_warn
        if may_warn:
            may_warn = False
            warn_of_slow_kernels("study")

    def pass_on_results() -> None:
        while arrived.value:
            number, *fields = arrived.value.popleft()
            result = TaskResult(*fields)
            if result.lacks_llvm:  # the probe need not reach every worker
                warn_once()
            pending.discard(number)
            on_result(result)
        on_poll()

    with warn_if_no_workers(context):
        if may_warn and not JobTag(context).run(partial(_explain_failure, probe_workers)):
            warn_once()
        JobTag(context).run(partial(_explain_failure, run_job), on_poll=pass_on_results)
    pass_on_results()
    if pending:
        raise EnvironmentProblem(f"{UNFINISHED}: some rows did not arrive; run the command again")


def _explain_failure(action: Callable[[], Any]) -> Any:
    """Return the result of a Spark action. Raises EnvironmentProblem in place of Spark's errors."""
    try:
        return action()
    except EnvironmentProblem:
        raise
    except Exception as error:
        raise EnvironmentProblem(f"{UNFINISHED}: {summarise_spark_error(error).removeprefix('Spark: ')}") from None


def group_into_tasks(points: Sequence[Point]) -> list[list[Point]]:
    """Group consecutive points into tasks: an expensive point alone, cheap points together."""
    max_cost = sum(point.cost for point in points) / MIN_TASKS
    tasks: list[list[Point]] = []
    cost = 0.0  # of the last task
    for point in points:
        if not tasks or cost + point.cost > max_cost:
            tasks.append([])
            cost = 0.0
        tasks[-1].append(point)
        cost += point.cost
    return tasks


def run_task(texts: list[str]) -> TaskResult:
    """Simulate the points given as JSON `texts`. A failure is returned, since Spark would drop the rows before it."""
    rows, failure = [], None
    try:
        for text in texts:
            rows.append(run_point(point_from_dict(json.loads(text))))
    except PrecedeError as error:
        failure = str(error)
    return TaskResult(rows, failure, lacks_llvm())
