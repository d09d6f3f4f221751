"""Boolean encoding of the Raynal-Schiper-Toueg (RST) algorithm of `models/rst.py` for bounded model checking.

A process counts in SENT[k, l] the messages from k to l that it knows of, and in DELIV[k] its deliveries from k. A copy
carries the sender's matrix as ST. Example: a copy to process 3 with ST[1, 3] = 2 waits until DELIV[1] is at least 2
there. Labels such as d1 are the model's steps.

A counter is unary: a tuple of Bits for "at least 1", "at least 2" and so on. States and copies are flat mappings of
Bits, with the matrix under the name "M". The functions on matrices at the end also serve the encodings of the other
algorithms.
"""

from collections.abc import Hashable, Mapping
from typing import ClassVar

from .algorithm import Algorithm, Event, Messages, StepResult
from .booleans import Bit, Bits, Count, both, conj, is_at_most, load_count, max_count, or_zero, plus_one, store_count

Matrix = dict[tuple[int, int], Count]  # [k, l]: the count for the channel from k to l


class RST(Algorithm):
    """The RST algorithm: a copy carries the sender's matrix SENT and waits for the messages counted there."""

    name = "rst"
    encoded: ClassVar[Mapping[str, str]] = {
        "RST-1": "abc", "RST-2": "abc", "RST-5": "ab", "RST-6": "ab", "GK-19": "ab", "X-5": "a",
    }  # fmt: skip

    @property
    def is_symmetric(self) -> bool:
        """True except under reading RST-5b, which processes the destinations in order."""
        return self.readings["RST-5"] == "a"

    def send(self, messages: Messages, event: Event, before: Bits) -> StepResult:
        """Encode the send, steps s1 and s2."""
        SENT = load_matrix(messages, before)
        ST = store_matrix(SENT)
        copies = {}
        for d in messages.processes:
            copies[d] = ST
            if self.readings["RST-5"] == "b":  # each copy counts the copies before it
                SENT = increment(SENT, event.sender, {d: event.dests[d]})
                ST = store_matrix(SENT)
        if self.readings["RST-5"] == "a":
            SENT = increment(SENT, event.sender, event.dests)
        return StepResult({**select_variable(before, "DELIV"), **store_matrix(SENT)}, copies)

    def is_ready(self, messages: Messages, state: Bits, at: int, copy: Bits, sender: Mapping[int, Bit]) -> Bit:
        """Return the delivery condition d1."""
        holder_of_matrix = state if self.readings["GK-19"] == "a" else copy  # whose matrix is compared with DELIV
        return conj(
            is_at_most(load_count(holder_of_matrix, "M", k, at), load_count(state, "DELIV", k))
            for k in messages.processes
        )

    def receive(self, messages: Messages, event: Event, before: Bits, copy: Bits) -> StepResult:
        """Encode the delivery, steps d3 to d5."""
        SENT, ST = load_matrix(messages, before), load_matrix(messages, copy)
        # The copies of the message that the receiver counts: (a) all, (b) only its own, or (c) none.
        counted_dests = {"a": event.dests, "b": event.at, "c": {}}[self.readings["RST-1"]]
        order = self.readings["RST-2"]  # count the message (a) in ST, (b) in SENT, or (c) after their maximum
        if order == "a":
            ST = increment(ST, event.sender, counted_dests)
        if order == "b":
            SENT = increment(SENT, event.sender, counted_dests)
        SENT = maximum(SENT, self.cells_to_merge(ST, event))
        if order == "c":
            SENT = increment(SENT, event.sender, counted_dests)
        DELIV = {k: plus_one(load_count(before, "DELIV", k), event.sender[k]) for k in messages.processes}
        return StepResult({**store_matrix(SENT), **store_row(DELIV, "DELIV")})

    def cells_to_merge(self, ST: Matrix, event: Event) -> Matrix:
        """Return the part of ST that d5 merges into SENT."""
        if self.readings["RST-6"] == "a":
            return ST
        # RST-6b merges only the cell of the channel from the sender to the receiver.
        return {(k, l): or_zero(number, both(event.sender[k], event.at[l])) for (k, l), number in ST.items()}


def load_matrix(messages: Messages, bits: Bits, name: str = "M") -> Matrix:
    """Return the matrix of counters stored under `name`."""
    return {(k, l): load_count(bits, name, k, l) for k in messages.processes for l in messages.processes}


def store_matrix(cells: Matrix, name: str = "M") -> dict[Hashable, Bit]:
    """Return the bits of a matrix, keyed under `name`."""
    return {key: bit for (k, l), number in cells.items() for key, bit in store_count(number, name, k, l).items()}


def select_variable(bits: Bits, name: str) -> dict[Hashable, Bit]:
    """Return the bits whose keys begin with `name`."""
    return {key: bit for key, bit in bits.items() if isinstance(key, tuple) and key[0] == name}


def store_row(counts: Mapping[int, Count], name: str) -> dict[Hashable, Bit]:
    """Return the bits of a vector of counters, keyed under `name`."""
    return {key: bit for k, number in counts.items() for key, bit in store_count(number, name, k).items()}


def increment(cells: Matrix, sender: Mapping[int, Bit], dests: Mapping[int, Bit]) -> Matrix:
    """Return the matrix with one more message counted from the sender to each of `dests`."""
    return {(k, l): plus_one(number, both(sender[k], dests.get(l, False))) for (k, l), number in cells.items()}


def maximum(left: Matrix, right: Matrix) -> Matrix:
    """Return the componentwise maximum."""
    return {cell: max_count(number, right[cell]) for cell, number in left.items()}
