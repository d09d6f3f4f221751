"""Remembers the calls of a model that were stopped at the answer limit, so that the user waits for it only once.

A search goes on after a call has failed, to find a shortest run, and so it meets the same loop in many more calls.
These get a small fraction of the limit. The one that is reported must have had all of it (`with_full_limit`).
"""

from collections.abc import Hashable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any
from weakref import finalize

from precede.checker.support.answer_limit import CallStopped, get_answer_limit
from precede.checker.support.clock import discount_time
from precede.checker.support.job_caches import around_all_jobs
from precede.models import Model
from ..identity import freeze
from ..loading.model_frames import limit_model_calls

SHORT_LIMIT_FRACTION = 0.01
MIN_SHORT_LIMIT = 0.02
"""In seconds. That is still a thousand times as long as a usual call."""


class EndlessCalls:
    """The calls of one model that have used up the whole answer limit."""

    def __init__(self) -> None:
        self._calls: dict[str, set[Hashable]] = {}
        """Their frozen arguments, by method."""
        self._gives_full_limit = False
        self.error = ""
        """The error message for the latest of them."""

    def limit(self, method: str, arguments: tuple[Any, ...]) -> AbstractContextManager[None]:
        """Return the context for a call: with the short limit, if a call of this method has been stopped before."""
        if method not in self._calls or (self._gives_full_limit and not self._is_known(method, arguments)):
            return nullcontext()
        full_limit = get_answer_limit()
        if full_limit is None:
            return nullcontext()
        return limit_model_calls(min(max(full_limit * SHORT_LIMIT_FRACTION, MIN_SHORT_LIMIT), full_limit))

    @contextmanager
    def with_full_limit(self) -> Iterator[None]:
        """Give the whole limit to each call of the block, unless that very call has used it up before."""
        before, self._gives_full_limit = self._gives_full_limit, True
        try:
            yield
        finally:
            self._gives_full_limit = before

    def record(self, method: str, arguments: tuple[Any, ...], stopped: CallStopped) -> bool:
        """Note that a call was stopped. Return whether it has had the whole limit, now or before."""
        full_limit = get_answer_limit()
        if full_limit is not None and self._is_known(method, arguments):
            stopped.seconds = full_limit
        elif stopped.seconds == full_limit:
            self._calls.setdefault(method, set()).add(freeze(arguments))
            discount_time(stopped.seconds)  # the search needs its time to find the run that leads here
        return stopped.seconds == full_limit

    def _is_known(self, method: str, arguments: tuple[Any, ...]) -> bool:
        return method in self._calls and freeze(arguments) in self._calls[method]


_by_model: dict[int, dict[float | None, EndlessCalls]] = {}
"""By the address of a model that is still alive, and by the answer limit."""
around_all_jobs.append(_by_model.clear)


def find_endless_calls(model: Model) -> EndlessCalls:
    """Return the record for a model under the present answer limit. The several searches of one check share it."""
    if id(model) not in _by_model:
        _by_model[id(model)] = {}
        finalize(model, _by_model.pop, id(model), None)
    return _by_model[id(model)].setdefault(get_answer_limit(), EndlessCalls())
