"""Operations on arrays and bit sets that the compiled simulation algorithms share.

A *bit set* of processes is a vector of 64-bit words: process d is bit d % 64 of word d // 64.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.arrays import Integers, Word, Words
from precede.checker.support.native.kernels import flat, inlined, kernel
from ..random_streams import hash_triple
from .kernel_interface import READY

ONE = np.uint64(1)


@kernel
def copy_array(target: NDArray[Any], source: NDArray[Any]) -> None:
    """Copy a vector or a matrix. A slice assignment in a kernel can only copy vectors."""
    new, old = flat(target), flat(source)
    for x in range(len(new)):
        new[x] = old[x]


@kernel
def clear_array(target: Integers) -> None:
    """Set all elements of a vector to 0."""
    for x in range(len(target)):
        target[x] = 0


@kernel
def count_positive(counters: Integers) -> int:
    """Count the elements of a vector that are above 0."""
    count = 0
    for counter in counters:
        if counter > 0:
            count += 1
    return count


@inlined
def find_missing_sender(required: Integers, delivered: Integers) -> int:
    """Return the first sender from which fewer messages are delivered than required, or READY."""
    for k in range(len(required)):
        if required[k] > delivered[k]:
            return k
    return READY


@kernel
def hash_matrix(matrix: Integers, first_sender: int) -> Word:
    """Hash the non-zero counters `matrix[d, k]` as the triples (`first_sender` + k, d, count)."""
    total = np.uint64(0)
    for d in range(len(matrix)):
        for k in range(len(matrix)):
            if matrix[d, k]:
                total += hash_triple(first_sender + k, d, matrix[d, k])
    return total


@kernel
def has_bit(bit_set: Words, d: int) -> bool:
    """Return whether process d is in a bit set."""
    return bool((bit_set[d >> 6] >> (d & 63)) & ONE)


@kernel
def clear_bit(bit_set: Words, d: int) -> None:
    """Remove process d from a bit set."""
    bit_set[d >> 6] &= ~(ONE << (d & 63))


@kernel
def is_empty_set(bit_set: Words) -> bool:
    """Return whether a bit set has no member."""
    for word in bit_set:
        if word != 0:
            return False
    return True


@kernel
def popcount(word: Word) -> int:
    """Count the set bits of a word, by adding neighbouring fields of 1, 2 and 4 bits, and then all bytes."""
    word = word - ((word >> 1) & np.uint64(0x5555555555555555))
    word = (word & np.uint64(0x3333333333333333)) + ((word >> 2) & np.uint64(0x3333333333333333))
    word = (word + (word >> 4)) & np.uint64(0x0F0F0F0F0F0F0F0F)
    return int(np.int64((word * np.uint64(0x0101010101010101)) >> 56))


@kernel
def increment_members(counters: Integers, w: int, word: Word) -> None:
    """Add 1 to `counters[d]` for each process d in `word`, which is the word number w of a bit set."""
    while word != 0:
        without_lowest = word & (word - ONE)
        bits_below_lowest = (word ^ without_lowest) - ONE
        counters[64 * w + popcount(bits_below_lowest)] += 1
        word = without_lowest
