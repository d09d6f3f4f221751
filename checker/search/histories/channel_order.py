"""Applies the order of FIFO channels in the histories engine, so that the model is called only for possible receipts.

Without global states there are no queues, only `pairs`, shape (k, 2), of one process's state and a packet. The packets
*ahead* of that packet are the earlier ones of its channel that the process has not received.

Say that P has sent x, y and z to Q. The model is first offered x. Only if it refuses x is it offered y, and then z. So
the pairs are worked off in the order of how many packets ahead the model has not been asked about.
"""

from collections.abc import Callable

import numpy as np

from ..explicit.storage.tables import Array

BLOCKED = -1
"""In place of a count of packets ahead: one of them must be received first."""


def offer_in_order(
    pairs: Array, count_unknown_ahead: Callable[[Array], Array], compute: Callable[[Array], bool]
) -> Array | None:
    """Compute the receipts of the `pairs` that their channels offer, and return their mask; None if interrupted.

    `count_unknown_ahead` gives for each pair BLOCKED, or the number of packets ahead whose receipt is not computed yet.
    `compute` calls the model for some pairs, and returns False if it is interrupted.
    """
    is_offered, pending = np.zeros(len(pairs), np.bool_), np.arange(len(pairs))
    while True:
        unknown = count_unknown_ahead(pairs[pending])
        pending, unknown = pending[unknown != BLOCKED], unknown[unknown != BLOCKED]
        if not len(pending):
            return is_offered
        is_next = unknown == unknown.min()  # not always 0: a packet ahead may be a copy that only another run has
        if not compute(pairs[pending[is_next]]):
            return None
        is_offered[pending[is_next]] = True
        pending = pending[~is_next]
