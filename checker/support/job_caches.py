"""Lists what must be forgotten between the jobs of one process. `core.job_scope` does it.

The caller may change a class or a function in place, as `%autoreload` does, so a fact about it holds for one job only.
A cache of such objects would also keep their modules alive.
"""

from collections.abc import Callable
from typing import Any, ClassVar, cast

around_each_job: list[Callable[[], object]] = []
"""Called before and after each job, even while other jobs run."""
around_all_jobs: list[Callable[[], object]] = []
"""Called before and after a job only if no other runs, since a running job relies on what these clear."""


class Jobs:
    """The jobs of this process. A new worker process has none."""

    running: ClassVar[set[object]] = set()
    has_ended = False
    """Whether the last job has ended, so that nothing would clean up after further work on its result."""


def per_job[Cached](cached: Cached) -> Cached:
    """Decorate a `functools` cache whose keys or results are the user's objects, so that no job sees older entries."""
    around_each_job.append(cast(Any, cached).cache_clear)
    return cached
