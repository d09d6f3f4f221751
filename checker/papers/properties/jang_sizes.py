"""Ways to count the items ("dependents") and bytes on one copy (packet) in the algorithm of Jang et al.

A copy carries CI_m, a set of tuples (sender, timestamp, destinations D) about earlier messages, and DC_m, the pairs
(sender, timestamp) for which it waits. Their size is its *core* size.

The paper calls the items of control information *dependents*, and says that one of its own takes more bytes than one in
the algorithm of Prakash, Raynal and Singhal (PRS), or of Raynal, Schiper and Toueg (RST). It does not say what it
counts, so the predicates here test that statement on every packet: for all tuples in three encodings, and for the
non-empty tuples alone. J-20a to J-20c name our interpretations (readings) of "dependent".
"""

from typing import Any, NamedTuple

from precede.models import Packet
from .registry import jang_claim

TIMESTAMP_BYTES, ID_BYTES = 4, 2
PRS_DEPENDENT_BYTES = ID_BYTES + TIMESTAMP_BYTES
"""The bytes of a dependent of Prakash, Raynal and Singhal: a process id and a count."""


class DependentCounts(NamedTuple):
    """The number of dependents on a copy, under each reading of J-20."""

    tuples: int
    """J-20a: the tuples of CI_m."""
    pairs: int
    """J-20b: the tuples of CI_m and the pairs of DC_m."""
    nonempty: int
    """J-20c: the tuples of CI_m whose D is not empty."""


class ByteSizes(NamedTuple):
    """The bytes of CI_m and DC_m, for three ways to encode the sender of a tuple."""

    free: int
    """The sender costs nothing, because the position of the component implies it."""
    per_tuple: int
    """The sender is stored in every tuple."""
    per_sender: int
    """The sender is stored once for all its tuples."""


def count_dependents(packet: Packet) -> DependentCounts:
    """Count the dependents on a copy in all three ways."""
    CI, DC = packet.control
    return DependentCounts(len(CI), len(CI) + len(DC), sum(bool(D) for _, _, D in CI))


def core_bytes(packet: Packet) -> ByteSizes:
    """Return the size of CI_m and DC_m in each encoding."""
    CI, DC = packet.control
    free = sum(TIMESTAMP_BYTES + ID_BYTES * len(D) for _, _, D in CI) + (ID_BYTES + TIMESTAMP_BYTES) * len(DC)
    senders = {k for k, _, _ in CI}
    return ByteSizes(free, per_tuple=free + ID_BYTES * len(CI), per_sender=free + ID_BYTES * len(senders))


@jang_claim("C-J-20-core", "control_bytes counts CI_m and DC_m, with no bytes for the sender of a tuple")
def bytes_are_core(model: Any, packet: Packet) -> bool:
    """Check the convention for bytes that `precede check jang --sizes` uses."""
    return bool(model.control_bytes(packet) == core_bytes(packet).free)


@jang_claim("C-J-20-units", "control_units counts the tuples of CI, empty ones included (J-20a)")
def units_are_tuples(model: Any, packet: Packet) -> bool:
    """Check the convention for units that `precede check jang --sizes` uses."""
    return bool(model.control_units(packet) == count_dependents(packet).tuples)


@jang_claim("C-J-F3-free", "tuples take at least 6 bytes each on average, as in PRS, if sender ids cost nothing")
def dependents_are_largest_free(packet: Packet) -> bool:
    """Section 6.2: dependents are smallest in RST, larger in PRS, largest here. Checked per copy, not on the mean."""
    return core_bytes(packet).free >= PRS_DEPENDENT_BYTES * count_dependents(packet).tuples


@jang_claim("C-J-F3-per-tuple", "tuples take at least 6 bytes each on average, as in PRS, if each has its sender id")
def dependents_are_largest_per_tuple(packet: Packet) -> bool:
    """Section 6.2, with the sender stored in every tuple."""
    return core_bytes(packet).per_tuple >= PRS_DEPENDENT_BYTES * count_dependents(packet).tuples


@jang_claim(
    "C-J-F3-per-sender", "tuples take at least 6 bytes each on average, as in PRS, if each sender is named once"
)
def dependents_are_largest_per_sender(packet: Packet) -> bool:
    """Section 6.2, with each sender stored once."""
    return core_bytes(packet).per_sender >= PRS_DEPENDENT_BYTES * count_dependents(packet).tuples


@jang_claim(
    "C-J-F3-nonempty", "a copy takes at least 6 bytes for each non-empty tuple, as in PRS, if sender ids cost nothing"
)
def dependents_are_largest_nonempty(packet: Packet) -> bool:
    """Section 6.2, counting only non-empty tuples (J-20c)."""
    CI_bytes = sum(TIMESTAMP_BYTES + ID_BYTES * len(D) for _, _, D in packet.control.CI if D)
    return CI_bytes >= PRS_DEPENDENT_BYTES * count_dependents(packet).nonempty
