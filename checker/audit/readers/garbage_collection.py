"""Make Python's garbage collector run rarely while logs are parsed."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager

GC_THRESHOLD = 500_000
"""Parsing keeps many small objects alive. With Python's default, a third of its time goes to traversing these."""


@contextmanager
def collect_garbage_rarely() -> Iterator[None]:
    """Raise the collector's threshold for a block or a function."""
    thresholds = gc.get_threshold()
    gc.set_threshold(GC_THRESHOLD)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)
