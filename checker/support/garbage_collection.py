"""Makes Python's garbage collector run rarely while precede works, and gives the caller's thresholds back."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

from precede.checker.imports.scope import user_code_lock

JOB_THRESHOLDS = (300_000, 3, 100)
"""Our objects live long and rarely form cycles; Python's defaults cost a fifth of a short check."""
PARSING_THRESHOLDS = (500_000, 20, 100)
"""Parsing a log keeps many small objects alive. With the defaults, a third of its time goes to traversing these."""


class _Thresholds:
    """The thresholds of the process, which the blocks of all threads share."""

    def __init__(self) -> None:
        self.requested: list[tuple[int, ...]] = []
        """Those of each open block."""
        self._original = self._applied = gc.get_threshold()

    def update(self) -> bool:
        """Set the highest thresholds that the caller or a block has asked for. Return whether that changes them."""
        if (current := gc.get_threshold()) != self._applied:  # the caller has set them since
            self._original = current
        is_disabled = not self._original[0]
        gc.set_threshold(*map(max, zip(self._original, *([] if is_disabled else self.requested), strict=True)))
        self._applied = gc.get_threshold()
        return self._applied != current


_thresholds = _Thresholds()


@contextmanager
def collect_garbage_rarely(thresholds: tuple[int, ...] = PARSING_THRESHOLDS) -> Iterator[None]:
    """Raise the collector's thresholds for a block or a function. Blocks may be nested, and may overlap in threads."""
    promotions = gc.get_count()[2]
    _thresholds.requested.append(thresholds)
    try:
        with user_code_lock:  # unlike a lock of our own, it is free after a fork
            _thresholds.update()
        yield
    finally:
        with user_code_lock:
            _thresholds.requested.remove(thresholds)
            is_restored = _thresholds.update() and not _thresholds.requested
        # A search leaves its arrays in cycles. A loop of jobs would pile them up, since the collector hardly runs in
        # it. The caller's old objects are visited only if some of ours have joined them.
        if is_restored and gc.isenabled():
            gc.collect(1 if gc.get_count()[2] == promotions else 2)
