"""Creates and enlarges the arrays that hold all interned objects of one exploration."""

from __future__ import annotations

import numpy as np

from .arrays import (
    Array,
    HeldLists,
    IntMap,
    JointStates,
    JointSteps,
    LocalStates,
    LocalSteps,
    Packets,
    Pasts,
    Pool,
    Sends,
    Timelines,
    new_hash_index,
    reserve,
    reserve_hashed,
)


class Storage:
    """All tables of one exploration. They start small and grow on demand."""

    def __init__(self, processes: int, words: int) -> None:
        """Create the tables, empty except for the entries that stand for "none"."""
        n, w, capacity = processes, words, 256

        def ints(*shape: int) -> Array:
            return np.zeros((capacity, *shape), np.int32)

        def hashes() -> Array:
            return np.zeros(capacity, np.uint64)

        def masks(*shape: int) -> Array:
            return np.zeros((capacity, *shape, w), np.uint64)

        def bytes_() -> Array:
            return np.zeros(capacity, np.uint8)

        def size(start: int = 0) -> Array:
            return np.array([start], np.int64)

        def table() -> Array:
            return new_hash_index(capacity)

        def new_map() -> IntMap:
            keys = new_hash_index(capacity, np.uint64)
            return IntMap(keys, np.zeros(len(keys), np.int32), size())

        self.pasts = Pasts(ints(), ints(n), masks(), masks(n), masks(n), ints(), hashes(), table(), size())
        self.timelines = Timelines(ints(), ints(), ints(), ints(), ints(), masks(), hashes(), table(), size(1))
        self.sends = Sends(
            ints(), ints(), ints(), ints(), ints(), ints(), masks(), ints(), hashes(), np.zeros(1, np.int32), hashes(),
            table(), table(), size(1),
        )  # fmt: skip
        self.sends.past[0] = -1
        self.held = HeldLists(ints(), ints(), hashes(), table(), size(1))
        self.locals = LocalStates(
            ints(), ints(), ints(), ints(), ints(), ints(), ints(), ints(), ints(), bytes_(), hashes(), table(), size()
        )
        self.packets = Packets(ints(), ints(), ints(), ints(), ints(), ints(), bytes_(), hashes(), table(), size(1))
        self.packets.copy[0] = -1
        self.packets.channel[0] = -1
        self.steps = LocalSteps(ints(), ints(), ints(), ints(), ints(), size())
        self.send_steps = Pool(ints(), size())
        self.local_packets = Pool(ints(), size())
        self.joints = JointStates(ints(n), ints(), hashes(), table(), size())
        self.joint_steps = JointSteps(ints(n), ints(), ints(), size())
        self.known_steps, self.receive_cache, self.send_cache = new_map(), new_map(), new_map()

    def reserve_steps(self, steps: int, delivered: int, transmitted: int, held: int) -> None:
        """Reserve capacity for `steps` local steps. The other arguments are upper bounds for a single step."""
        pasts = steps * (delivered + 1) + 1
        self.pasts = reserve_hashed(self.pasts, pasts)
        self.timelines = reserve_hashed(self.timelines, pasts)
        self.held = reserve_hashed(self.held, steps * held + 1)
        self.sends = reserve_hashed(self.sends, steps + 1)
        self.locals = reserve_hashed(self.locals, steps + 1)
        self.packets = reserve_hashed(self.packets, steps * transmitted + 1)
        reserve(self.steps, steps)
        reserve(self.local_packets, steps * transmitted)
