"""Run Spark jobs so that limits and Ctrl-C can cancel them, and report their failures in one line.

A *share* is the input of one task. While a job runs, a second thread watches the limits, and reports progress.
"""

import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from precede.checker.core.limits import LimitMonitor
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.signals import suspend_deadlines
from ..cluster_diagnostics import (
    NO_WORKER_SECONDS,
    has_no_worker,
    lacks_llvm,
    no_worker_message,
    summarise_spark_error,
    warn_of_slow_kernels,
)
from ..job_tags import POLL_SECONDS, JobTag
from ..shipping import has_remote_workers, ship
from .shuffle import Expansion, TaskFiles

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

SPARK_SETTINGS = {
    "spark.driver.maxResultSize": "0",
    "spark.shuffle.compress": "false",
    "spark.broadcast.compress": "false",
    "spark.locality.wait": "0",
}
"""No limit on the size of results, no compression of what is sent, and no waiting for a worker near the data."""


class _SlowKernels:
    """A task's report that its worker runs kernels as plain Python."""


def _run_and_report_kernels(task: Callable[..., Iterable[Any]], *arguments: Any) -> Iterator[Any]:
    yield from task(*arguments)
    if lacks_llvm():
        yield _SlowKernels()


class Jobs:
    """Runs jobs in one Spark session, which `start` creates on first use. While a job runs, `on_tick` receives the
    numbers of finished and total tasks, and `on_waiting` a message if no worker has taken the job."""

    def __init__(
        self,
        start: Callable[[], SparkSession],
        watch: LimitMonitor,
        on_waiting: Callable[[str], None] | None = None,
    ) -> None:
        self._start = start
        self._session: SparkSession | None = None
        self.watch = watch
        self.on_tick: Callable[[int, int], None] | None = None
        self.on_waiting = on_waiting
        self._has_warned_of_slow_kernels = False

    @property
    def session(self) -> SparkSession:
        """The session, started on first use."""
        if self._session is None:
            with suspend_deadlines():
                self._session = self._start()
        return self._session

    @property
    def is_started(self) -> bool:
        """Whether any work has needed Spark."""
        return self._session is not None

    def broadcast(self, value: Any) -> Any:
        """Return a Spark broadcast variable, which sends `value` to each worker once."""
        return self.session.sparkContext.broadcast(value)

    def cores(self) -> int:
        """Return how many tasks can run at once."""
        return int(self.session.sparkContext.defaultParallelism)

    def collect(self, shares: list[Any], task: Callable[[Any], Iterable[Any]]) -> list[Any] | None:
        """Run `task` on each share of the input, and return everything that the tasks yield; None if cancelled."""
        context = self.session.sparkContext
        return self._run(lambda: context.parallelize(shares, len(shares)).flatMap(self._ship_last(task)).collect())

    def shuffle(self, shares: list[TaskFiles], expansion: Expansion) -> list[Any] | None:
        """Write the next level of the search, by map and reduce. Return the tasks' reports; None if cancelled.

        `expansion.scatter` turns each share into (partition, successor states), and `expansion.gather` writes the
        distinct states of each partition.
        """
        context = self.session.sparkContext

        def action() -> list[Any]:
            blocks = context.parallelize(shares, len(shares)).flatMap(ship(self.session, expansion.scatter))
            parts = blocks.partitionBy(expansion.parts, int)
            reports = parts.mapPartitionsWithIndex(self._ship_last(expansion.gather)).collect()
            parts.cleanShuffleDependencies()
            return reports

        return self._run(action)

    def _ship_last(self, task: Callable[..., Iterable[Any]]) -> Callable[..., Iterable[Any]]:
        """Return the last task of a job for the workers. It also reports if its kernels are slow."""
        return ship(self.session, partial(_run_and_report_kernels, task))

    def _take_kernel_reports(self, results: list[Any]) -> list[Any]:
        """Return the results of a job without the `_SlowKernels`, of which only the first gives a warning."""
        others = [result for result in results if not isinstance(result, _SlowKernels)]
        if len(others) < len(results) and has_remote_workers(self.session) and not self._has_warned_of_slow_kernels:
            self._has_warned_of_slow_kernels = True
            warn_of_slow_kernels("explore")
        return others

    def _run(self, action: Callable[[], list[Any]]) -> list[Any] | None:
        """Run a Spark action and return its result; None if a limit or Ctrl-C cancelled it."""
        from py4j.protocol import Py4JError  # type: ignore[import-untyped]
        from pyspark.errors import PySparkException

        job_ended, cancelled = threading.Event(), threading.Event()
        tag = JobTag(self.session.sparkContext)
        ticker = threading.Thread(target=self._monitor_job, args=(job_ended, cancelled, tag), daemon=True)
        with suspend_deadlines():  # at the time limit, the job is cancelled instead
            ticker.start()
            try:
                return self._take_kernel_reports(tag.run(action))
            except Exception as error:
                if cancelled.is_set():
                    return None
                if isinstance(error, PySparkException | Py4JError | OSError):
                    raise EnvironmentProblem(summarise_spark_error(error)) from None
                raise
            finally:
                job_ended.set()
                ticker.join()

    def _monitor_job(self, job_ended: threading.Event, cancelled: threading.Event, tag: JobTag) -> None:
        """Report progress or a lack of workers until the job has ended. Cancel it on a limit or Ctrl-C."""
        context = self.session.sparkContext
        seconds_without_worker = 0.0
        while not job_ended.wait(POLL_SECONDS):
            with suppress(Exception):  # the Java process may be gone; the thread that waits for the job reports that
                seconds_without_worker = seconds_without_worker + POLL_SECONDS if has_no_worker(context) else 0.0
                if self.watch.is_interrupted():
                    cancelled.set()
                    tag.cancel()
                elif seconds_without_worker >= NO_WORKER_SECONDS:
                    if self.on_waiting is not None:
                        self.on_waiting(no_worker_message(context))
                elif self.on_tick is not None:
                    tracker = context.statusTracker()
                    stages = [tracker.getStageInfo(stage) for stage in tracker.getActiveStageIds()]
                    known = [stage for stage in stages if stage is not None]
                    self.on_tick(sum(s.numCompletedTasks for s in known), sum(s.numTasks for s in known))
