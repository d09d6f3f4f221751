"""Keeps the jobs of one process apart, although they share the caller's modules."""

from collections.abc import Iterator
from contextlib import contextmanager

from precede.checker.imports.scope import Scope, job_scopes, switch_scope, user_code_lock
from precede.checker.support.garbage_collection import JOB_THRESHOLDS, collect_garbage_rarely
from precede.checker.support.job_caches import Jobs, around_all_jobs, around_each_job


@contextmanager
def job_scope() -> Iterator[None]:
    """Enclose a job. It starts with no facts about the user's code, and leaves no instrumented code and no such facts.

    Jobs may be nested, and may run in threads.
    """
    job, enclosing = object(), job_scopes.get() or []
    scopes: list[Scope] = []
    token = job_scopes.set(scopes)
    try:
        with user_code_lock:
            _clean_up()  # work on an earlier result may have filled the caches again
            Jobs.running.add(job)
            Jobs.has_ended = False
        with collect_garbage_rarely(JOB_THRESHOLDS):
            yield
    finally:
        job_scopes.reset(token)
        Jobs.running.discard(job)
        with user_code_lock:
            Jobs.has_ended = not Jobs.running
            _clean_up()
            if Scope.current in scopes:
                switch_scope(enclosing[-1] if enclosing else None)


def _clean_up() -> None:
    for clear in around_each_job if Jobs.running else around_each_job + around_all_jobs:
        clear()
