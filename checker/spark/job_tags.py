"""Run Spark's jobs so that Ctrl-C cancels them, and no other jobs of their context."""

import threading
import uuid
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from pyspark import SparkContext

Result = TypeVar("Result")
POLL_SECONDS = 0.25
THREAD_PROPERTIES = ("spark.scheduler.pool", "spark.jobGroup.id", "spark.job.description", "spark.job.tags")
"""What the caller may have set for the jobs of its thread."""


class JobTag:
    """Marks the Spark jobs of one thread, so that they can be cancelled without the other jobs of the context."""

    def __init__(self, context: SparkContext) -> None:
        self.context, self.name = context, f"precede-{uuid.uuid4().hex}"

    def attach(self) -> None:
        """Mark all jobs that the calling thread starts from now on."""
        self.context.addJobTag(self.name)

    def cancel(self) -> None:
        """Cancel the marked jobs that are running. Does nothing if the Java process is gone."""
        with suppress(Exception):
            self.context.cancelJobsWithTag(self.name)

    def run(self, action: Callable[[], Result], on_poll: Callable[[], None] = lambda: None) -> Result:
        """Return the result of a Spark action, or raise its error. Ctrl-C cancels its jobs, and is raised at once.

        The action runs in its own thread. A thread that is interrupted while it waits for Java cannot talk to Java
        again, not even to end the session, and `toArrow` would wait for the end of the job. Meanwhile this thread calls
        `on_poll` periodically.
        """
        outcome: Future[Result] = Future()
        inherited = {name: self.context.getLocalProperty(name) for name in THREAD_PROPERTIES}

        def work() -> None:
            try:
                for name, value in inherited.items():
                    if value is not None:
                        self.context.setLocalProperty(name, value)
                self.attach()
                outcome.set_result(action())
            except BaseException as error:
                outcome.set_exception(error)

        job = threading.Thread(target=work, daemon=True)
        try:
            job.start()
            while job.is_alive():
                job.join(POLL_SECONDS)
                on_poll()
        except BaseException:
            self.cancel()
            raise
        return outcome.result()
