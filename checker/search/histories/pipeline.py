"""Lets the workers call the model for the next batches of receipts, while this process builds the steps of one."""

from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice
from threading import Event
from typing import NamedTuple

from precede.checker.core.limits import LimitMonitor
from precede.checker.support.thread_pool import ThreadPool
from ..explicit.calls.parallel_calls import CallBatch
from ..explicit.state_space import StateSpace
from ..explicit.storage.tables import Array

BATCHES_AHEAD = 16
"""The number of batches that the workers may be ahead. It evens out their sizes."""


class BegunBatch(NamedTuple):
    """Pairs of a local state and a packet, and the calls for them that the workers have got."""

    pairs: Array
    calls: CallBatch


class ReceiptPipeline:
    """Hands `batches` of pairs to the workers, up to `ahead` before the one whose steps are being built.

    With more than two processors, a second thread runs the kernels, while this one serves the workers.
    """

    def __init__(
        self, space: StateSpace, watch: LimitMonitor, threads: ThreadPool, batches: Iterator[Array], ahead: int
    ) -> None:
        self._space, self._watch, self._threads = space, watch, threads
        self._batches = filter(len, batches)
        self._ahead = ahead
        self._has_thread = ahead > 1 and watch.limits.worker_count > 2
        self._begun = deque[BegunBatch]()  # the oldest first
        self._begin_batches(1 if self._has_thread else ahead)

    @property
    def has_batch(self) -> bool:
        """Whether a batch is left to finish."""
        return bool(self._begun)

    def finish_batch(self) -> Array | None:
        """Wait for the calls of the oldest batch, and return its pairs; None if interrupted."""
        self._begin_batches(self._ahead + 1)
        oldest = self._begun.popleft()
        return oldest.pairs if self._space.finish_receives(oldest.calls, self._watch.is_interrupted) else None

    def run_kernel(self, kernel: Callable[[], object]) -> None:
        """Run a kernel that builds steps: in the second thread if the workers have calls, and else in this one."""
        if not (self._has_thread and any(batch.calls.blocks for batch in self._begun)):
            kernel()
            return
        has_ended = Event()

        def run() -> None:
            kernel()
            has_ended.set()

        # If the workers are served before the kernel ends, this thread prepares the memory for the next steps.
        self._threads.run([[run, partial(self._space.touch_next_pages, has_ended.is_set)]], 2, self._serve_workers)

    def _begin_batches(self, count: int) -> None:
        """Begin further batches, until `count` are under way or none is left."""
        for pairs in islice(self._batches, count - len(self._begun)):
            self._begun.append(BegunBatch(pairs, self._space.begin_receives(pairs)))

    def _serve_workers(self) -> None:
        """Give the workers more calls, and merge the results that are ready for the oldest batch."""
        self._begin_batches(self._ahead + 1)
        self._space.caller.collect(self._begun[0].calls)
