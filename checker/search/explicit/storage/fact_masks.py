"""Stores the facts that each model state and copy asserts as masks, which kernels compare for Minimality.

The facts of one value travel from a worker process as one *packed* integer. Its 64-bit words are the masks for each
destination in turn (`asserted`), and then a code for trouble (`strange`).
"""

from collections.abc import Iterable, Sequence

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.models import Fact
from ..checks.local_checks import FACTS_FAILED
from .allocation import append, new_table
from .tables import Array, FactMasks

OUT_OF_BOUNDS = 1
"""In `FactMasks.strange`: a fact names a message or a process that the bounds do not have."""
NO_COPY = -1
"""In a request for facts: it is about a model state."""


class FactStore:
    """The facts `of_states` and `of_copies`, each in the order of the values' numbers."""

    def __init__(self, bounds: Bounds, words: int) -> None:
        """`words` is the number of 64-bit words in a mask of messages."""
        self._processes, self._per_process, self._words = bounds.processes, bounds.per_process, words
        self._strange_shift = 64 * words * bounds.processes  # the bit of a packed integer at which the code begins
        self.of_states, self.of_copies = (new_table(FactMasks, asserted=(bounds.processes, words)) for _ in range(2))
        self._append(self.of_states, [self.pack(())])  # a crashed process asserts nothing

    def list_missing(self, states: int, copies: int) -> Array:
        """Return a request for each of so many states and copies whose facts are not stored yet, shape (k, 2).

        The requests are (state, NO_COPY) for all such states, and then (0, copy).
        """
        new_states, new_copies = np.arange(self.of_states.size[0], states), np.arange(self.of_copies.size[0], copies)
        for_states = np.column_stack([new_states, np.full_like(new_states, NO_COPY)])
        for_copies = np.column_stack([np.zeros_like(new_copies), new_copies])
        return np.concatenate([for_states, for_copies]).astype(np.int32)

    def pack(self, facts: Iterable[Fact]) -> int:
        """Return the facts of one value as an integer."""
        processes, per_process, mask_bits = self._processes, self._per_process, 64 * self._words
        packed = 0
        for (sender, number), destination in facts:
            if 1 <= sender <= processes and 1 <= number <= per_process and 1 <= destination <= processes:
                bit = (sender - 1) * per_process + number - 1
                packed |= 1 << int((destination - 1) * mask_bits + bit)
            else:
                packed |= OUT_OF_BOUNDS << self._strange_shift
        return packed

    def pack_failure(self) -> int:
        """Return the integer for a value on which the model has raised an exception."""
        return FACTS_FAILED << self._strange_shift

    def store(self, requests: Array, packed: Sequence[int]) -> None:
        """Store the `packed` facts for the requests of `list_missing`."""
        states = int(np.count_nonzero(requests[:, 1] == NO_COPY))
        self._append(self.of_states, packed[:states])
        self._append(self.of_copies, packed[states:])

    def _append(self, masks: FactMasks, packed: Sequence[int]) -> None:
        length = self._processes * self._words + 1
        data = b"".join([facts.to_bytes(8 * length, "little") for facts in packed])
        words = np.frombuffer(data, "<u8").reshape(-1, length)
        asserted, strange = words[:, :-1], words[:, -1]
        append(masks, asserted.reshape(-1, self._processes, self._words), strange)
