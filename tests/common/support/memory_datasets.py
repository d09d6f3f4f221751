"""The audit's `Dataset` without Spark, so that thousands of logs can be audited in tiny partitions."""

import random
from collections import Counter, defaultdict
from contextlib import nullcontext

from precede.checker.audit.distributed.datasets import Dataset, merge_blocks


class MemoryDataset(Dataset):
    """Runs each step at once. `largest` has the most rows that any call of each reducer, or the driver, has got."""

    def __init__(self, blocks=(), largest=None):
        self.blocks = [(0, block) for block in blocks]  # each with the partition that produced it
        self.largest = Counter() if largest is None else largest

    def _derive(self, blocks):
        derived = MemoryDataset((), self.largest)
        derived.blocks = list(blocks)
        return derived

    def _record(self, name, blocks):
        self.largest[name] = max(self.largest[name], sum(block.table.num_rows for block in blocks))

    def _sort(self):
        shuffled = random.Random(0).sample(self.blocks, len(self.blocks))  # Spark promises no more order than this
        return [block for _, block in sorted(shuffled, key=lambda one: (one[1].partition, one[0]))]

    def create(self, blocks):
        return MemoryDataset(blocks, self.largest)

    def select(self, *streams):
        return self._derive(one for one in self.blocks if one[1].stream in streams)

    def union(self, *others):
        return self._derive(one for dataset in (self, *others) for one in dataset.blocks)

    def map(self, function):
        return self._derive((block.partition, new) for _, block in self.blocks for new in function(block))

    def reduce(self, function, partitions):
        groups = defaultdict(list)
        for block in self._sort():
            groups[block.partition].append(block)
        for blocks in groups.values():
            self._record(getattr(function, "func", function).__name__, blocks)
        return self._derive((n, new) for n, blocks in groups.items() for new in function(n, merge_blocks(blocks)))

    def cache(self):
        return self._derive(self.blocks)

    def release(self):
        self.blocks = None  # on Spark, a later use would compute everything again

    def release_derived(self):
        return nullcontext(self)

    def collect(self):
        blocks = self._sort()
        self._record("driver", blocks)
        return blocks
