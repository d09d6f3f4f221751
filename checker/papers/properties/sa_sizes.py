"""Compares three encodings of the sparse matrix of Sanchez and Alvarez, which they call "codable in linear space".

In that algorithm every packet carries an n x n matrix of message counts (`packet.control`), in which control messages
keep the number of non-zero cells, the *matrix entries*, within a threshold K. The paper names no encoding, so SA-19a to
SA-19c are our readings of it. The checker evaluates the predicates on every packet; `model.threshold(sender, n)` is K.
"""

from collections import Counter

from precede.models import Packet
from precede.models.sa import SA
from precede.models.sa_matrix import Matrix, entries
from .registry import sa_claim

COUNT_BYTES, ID_BYTES = 4, 2
TRIPLE_BYTES = 2 * ID_BYTES + COUNT_BYTES


def triples_bytes(M: Matrix) -> int:
    """Return the size of `M` as one triple (sender, destination, count) for each entry (reading SA-19a)."""
    return TRIPLE_BYTES * entries(M)


def grouped_bytes(M: Matrix) -> int:
    """Return the size of `M` grouped by sender (SA-19b): for each non-zero row its id, its most frequent count and the
    destinations that have it, plus destination and count for every other entry."""
    size = 0
    for row in M:
        frequencies = Counter(x for x in row if x)
        if frequencies:
            usual = max(frequencies.values())
            exceptions = frequencies.total() - usual
            size += ID_BYTES + COUNT_BYTES + ID_BYTES * usual + (ID_BYTES + COUNT_BYTES) * exceptions
    return size


def bitmap_bytes(M: Matrix) -> int:
    """Return the size of `M` as one bit for each cell, plus the counts of the entries (SA-19c)."""
    n = len(M)
    return (n * n + 7) // 8 + COUNT_BYTES * entries(M)


@sa_claim("C-SA-19-triples", "triples take at most 8 K bytes")
def triples_are_linear(model: SA, packet: Packet) -> bool:
    """The size of triples (SA-19a) is linear in n if K is."""
    return triples_bytes(packet.control) <= 8 * model.threshold(packet.sender, len(packet.control))


@sa_claim("C-SA-19-grouped", "one count for each sender, with exceptions, takes at most 8 K bytes")
def grouped_is_linear(model: SA, packet: Packet) -> bool:
    """The size of the grouped encoding (SA-19b) is linear in n if K is."""
    return grouped_bytes(packet.control) <= 8 * model.threshold(packet.sender, len(packet.control))


@sa_claim("C-SA-19-bitmap", "a bitmap and counts take at most 8 K bytes")
def bitmap_is_linear(model: SA, packet: Packet) -> bool:
    """The same bound for the bitmap encoding (SA-19c), although the bitmap itself grows with n^2."""
    return bitmap_bytes(packet.control) <= 8 * model.threshold(packet.sender, len(packet.control))


@sa_claim("C-SA-19-grouped-least", "one count for each sender, with exceptions, never takes more than triples")
def grouped_is_smaller(packet: Packet) -> bool:
    """Compare the grouped encoding (SA-19b) with triples (SA-19a)."""
    return grouped_bytes(packet.control) <= triples_bytes(packet.control)


@sa_claim("C-SA-19-bitmap-least", "for a non-zero matrix, a bitmap and counts never take more bytes than triples")
def bitmap_is_smaller(packet: Packet) -> bool:
    """Compare the bitmap encoding (SA-19c) with triples (SA-19a)."""
    return not entries(packet.control) or bitmap_bytes(packet.control) <= triples_bytes(packet.control)
