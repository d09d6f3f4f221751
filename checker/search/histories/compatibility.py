"""Kernels that decide whether two causal pasts can occur in one global state.

The sends of one process in a causal past form a *send chain*, from the newest back to the first. Two pasts *agree* on a
process if one chain is a prefix of the other. `previous` links each send event to the one before it, and `numbers`
gives its position in the chain, from 1.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int32s
from precede.checker.support.native.kernels import kernel
from .tables import Frontiers


@kernel
def is_on_chain(previous: Int32s, numbers: Int32s, event: int, newest: int) -> bool:
    """Return whether an event (0 for none) is on the chain that ends with `newest`."""
    number = numbers[event]
    while numbers[newest] > number:
        newest = previous[newest]
    return newest == event


@kernel
def chains_agree(previous: Int32s, numbers: Int32s, one: int, other: int) -> bool:
    """Return whether one of two chains of the same process is a prefix of the other."""
    if numbers[one] > numbers[other]:
        return is_on_chain(previous, numbers, other, one)
    return is_on_chain(previous, numbers, one, other)


@kernel
def count_joint_sends(newest: Int32s, sent: Int32s, one: int, other: int) -> int:
    """Count the sends that two agreeing frontiers know together; `sent` counts the sends up to each event."""
    total = 0
    for process in range(newest.shape[1]):
        total += max(sent[newest[one, process]], sent[newest[other, process]])
    return total


@kernel
def can_coexist(
    frontiers: Frontiers, previous: Int32s, numbers: Int32s, sent: Int32s, one: int, other: int, max_sends: int
) -> bool:
    """Return whether two frontiers can occur in one global state with at most `max_sends` sends.

    Their chains must agree, and neither may know an event of the other's process that has not happened there. `one` and
    `other` are indices into `frontiers`, and `sent` is as in `count_joint_sends`.
    """
    newest, first, second = frontiers.newest, frontiers.owner[one], frontiers.owner[other]
    if first == second or count_joint_sends(newest, sent, one, other) > max_sends:
        return False
    if not is_on_chain(previous, numbers, newest[other, first], newest[one, first]):
        return False
    if not is_on_chain(previous, numbers, newest[one, second], newest[other, second]):
        return False
    for process in range(newest.shape[1]):
        mine, theirs = newest[one, process], newest[other, process]
        if process != first and process != second and not chains_agree(previous, numbers, mine, theirs):
            return False
    return True


@kernel
def is_known_to(previous: Int32s, numbers: Int32s, newest: Int32s, past: int, other: int) -> bool:
    """Return whether the past `other` knows every send that `past` knows."""
    for process in range(newest.shape[1]):
        if not is_on_chain(previous, numbers, newest[past, process], newest[other, process]):
            return False
    return True
