"""Divides blocks of model calls between two processes, without a lock."""

from __future__ import annotations

import mmap


class BlockQueue:
    """A lock-free queue in shared memory: one process takes blocks from the front, the other from the back.

    Create it before the fork. When both processes reach a block at the same moment, both or neither may take it; the
    caller must check that afterwards.
    """

    def __init__(self) -> None:
        self._limits = memoryview(mmap.mmap(-1, mmap.PAGESIZE)).cast("q")

    def begin(self, blocks: int) -> None:
        """Start a batch of `blocks` blocks, all free."""
        self._limits[0] = 0
        self._limits[1] = blocks

    @property
    def has_free_blocks(self) -> bool:
        """Whether some block is not taken yet."""
        return self._limits[0] < self._limits[1]

    def take_first(self, block: int) -> bool:
        """Take the next block from the front; False if the other process has reached it."""
        self._limits[0] = block + 1
        return block < self._limits[1]

    def take_last(self, block: int) -> bool:
        """Take the next block from the back; False if the other process has reached it."""
        self._limits[1] = block
        return block >= self._limits[0]
