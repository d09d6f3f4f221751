"""Builds and reads `MissingSteps`, the lists of local steps that a search needs and Python has yet to compute.

Besides receipts, the list `pairs` has *model queries*, which ask for a call of the model but for no step (see
`speculative_calls`). A query has a code in place of the packet, so that it is cached in `known_steps` and stored in the
journal of `precede explore` like a receipt. Only this module knows the codes.
"""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from ..storage.hashing import IntMap, add_key, pair_key, set_value
from ..storage.step_tables import MissingSteps
from ..storage.tables import REQUESTED, UNKNOWN, Array, LocalStates

NEGATIVE_INDICES = False

RECOVERY_QUERY = 1 << 30
"""The code for "a run crashes in this local state, and may then restart". All packets have lower numbers."""


@inlined
def delay_query(packet: int) -> int:
    """Return the code for "would this packet, which its queue holds back, wait needlessly?"."""
    return RECOVERY_QUERY + packet


class Queries(NamedTuple):
    """The queries among the missing pairs."""

    recovering: Array  # the local states of the recovery queries
    queued: Array  # (k, 2): the local state and the packet of each delay query
    queued_keys: Array  # (k, 2): the same as they were listed, with codes


def extract_queries(pairs: Array) -> Queries:
    """Decode the queries among the listed pairs, shape (k, 2)."""
    codes = pairs[:, 1]
    keys = pairs[codes > RECOVERY_QUERY]
    queued = np.column_stack([keys[:, 0], keys[:, 1] - RECOVERY_QUERY])
    return Queries(recovering=pairs[codes == RECOVERY_QUERY, 0], queued=queued, queued_keys=keys)


def without_queries(pairs: Array) -> Array:
    """Return the receipts among the listed pairs, shape (k, 2)."""
    is_receipt = pairs[:, 1] < RECOVERY_QUERY
    return pairs if is_receipt.all() else pairs[is_receipt]


def new_missing_steps(processes: int, states: int, pairs_per_state: int) -> MissingSteps:
    """Return empty lists with room for all that so many global states can lack."""
    return MissingSteps(
        pairs=np.zeros((states * pairs_per_state, 2), np.int32), pair_count=_new_count(),
        locals=np.zeros(states * processes, np.int32), local_count=_new_count(),
        others=np.zeros(states * processes, np.int32), other_count=_new_count(),
        joints=np.zeros((states, processes), np.int32), joint_count=_new_count(),
        rows=np.zeros(states, np.int32), row_count=_new_count(),
        length=_new_count(),
    )  # fmt: skip


def list_missing_steps(*, pairs: Array, senders: Array, others: Array, joints: Array) -> MissingSteps:
    """Return lists with exactly these steps. They are copies, since computing the steps changes the lists."""
    return MissingSteps(
        pairs=pairs.astype(np.int32, order="C"), pair_count=_new_count(len(pairs)),
        locals=senders.astype(np.int32), local_count=_new_count(len(senders)),
        others=others.astype(np.int32), other_count=_new_count(len(others)),
        joints=joints.astype(np.int32, order="C"), joint_count=_new_count(len(joints)),
        rows=np.zeros(0, np.int32), row_count=_new_count(),
        length=_new_count(),
    )  # fmt: skip


def clear_missing_steps(missing: MissingSteps) -> None:
    """Empty all lists."""
    missing.pair_count[0] = missing.local_count[0] = missing.other_count[0] = missing.joint_count[0] = 0
    missing.row_count[0] = missing.length[0] = 0


def _new_count(count: int = 0) -> Array:
    return np.array([count], np.int64)


@kernel
def deduplicate_missing(missing: MissingSteps, known_steps: IntMap, locals: LocalStates) -> None:
    """Remove the duplicates from the lists of receipts, sends and internal steps, in place.

    The first occurrence leaves a mark by which the others are recognised: a key in `known_steps`, or REQUESTED.
    """
    kept = 0
    for index in range(missing.pair_count[0]):
        local, packet = missing.pairs[index, 0], missing.pairs[index, 1]
        if add_key(known_steps, pair_key(local, packet), 0):
            missing.pairs[kept, 0] = local
            missing.pairs[kept, 1] = packet
            kept += 1
    missing.pair_count[0] = kept
    missing.local_count[0] = keep_unrequested(missing.locals, missing.local_count[0], locals.sends)
    missing.other_count[0] = keep_unrequested(missing.others, missing.other_count[0], locals.internal)


@inlined
def keep_unrequested(listed: Int32s, count: int, first_steps: Int32s) -> int:
    """Keep the listed local states whose first step is UNKNOWN, and make that REQUESTED. Return their number."""
    kept = 0
    for index in range(count):
        local = listed[index]
        if first_steps[local] == UNKNOWN:
            first_steps[local] = REQUESTED
            listed[kept] = local
            kept += 1
    return kept


@kernel
def store_receive_steps(pairs: Int32s, known_steps: IntMap, results: Int64s) -> None:
    """Store the results for the first pairs of a list from which `deduplicate_missing` has removed the duplicates."""
    for index in range(len(results)):
        set_value(known_steps, pair_key(pairs[index, 0], pairs[index, 1]), results[index])
