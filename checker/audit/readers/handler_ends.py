"""Estimate when the work on a message ended, where its span does not show that, from the other deliveries of the log.

The audit needs the handlers' ends to see whether two of one key overlap. But some libraries end the span before the
work begins, and others long after it. So each delivery gets two bounds: its handler certainly ran until `end`, and may
have run until `latest_end` (NaN: no later). The audit checks both, and is incomplete if they disagree.

Example: a span only marks that the application took message a at 10 s, and the same process takes b at 12 s. Then the
work on a has the `latest_end` 12 s.

The input is the table of drafts. Three extents hide the end of the work:

- HANDOVER: only the moment at which the application takes the message, as in the example.
- UNTIL_ACK: the work, and then the wait for an acknowledgement, which may cover later messages too.
- HANDLER_OR_BUFFER: either the work, or a callback that only puts the message into a buffer.
"""

from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import find_firsts
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..matching.message_ids import replace_column
from ..tables import DELIVER
from .instrumentations import Extent

OPEN_END = 1e18
"""The `latest_end` of a handler that may never have ended, in seconds."""
SAME_ACK = 0.002
"""The most seconds between the ends of two spans that one ack closes. The JavaScript SDK's rounding takes half."""


class _Deliveries(NamedTuple):
    """The deliveries that consumer spans show, in order of time. The functions below change `end` and `latest_end`."""

    extent: Array  # an `Extent`
    process: Array
    time: Array  # this and the ends are in seconds
    end: Array
    latest_end: Array

    def list_successors(self, mask: Array) -> tuple[Array, Array]:
        """Return the deliveries in a mask that have a next one in it at their process, and those next ones."""
        rows = np.flatnonzero(mask)
        rows = rows[np.argsort(self.process[rows], kind="stable")]
        has_next = self.process[rows[:-1]] == self.process[rows[1:]]
        return rows[:-1][has_next], rows[1:][has_next]


class OtherDeliveries(NamedTuple):
    """What a part of the drafts must know about all deliveries of the log."""

    has_whole_seconds: bool
    last_end: float
    has_several_buffers: Array  # for each draft of the part


def find_deliveries(drafts: pa.Table) -> Array:
    """Return the rows of the deliveries that consumer spans show."""
    return np.flatnonzero(np.array(drafts["extent"].is_valid()) & (drafts["kind"].to_numpy() == DELIVER))


def bound_handler_ends(
    drafts: pa.Table, service: Array, process: Array, others: OtherDeliveries | None = None
) -> pa.Table:
    """Return the drafts, which must be in order of time, with `end` and `latest_end` corrected.

    `service` and `process` number the service and the process of each row. A part of the drafts needs `others`, and
    must include the deliveries next to its own.
    """
    extent = np.array(pc.fill_null(drafts["extent"], 0))
    rows = find_deliveries(drafts)
    if not len(rows):
        return drafts
    time, end, latest_end = (np.array(drafts[name].to_numpy()) for name in ("time", "end", "latest_end"))
    deliveries = _Deliveries(extent[rows], process[rows], time[rows], end[rows], latest_end[rows])
    _close_handovers(deliveries)
    _shorten_shared_acks(deliveries)
    if others:
        _open_buffers(deliveries, others.has_several_buffers[rows], others.last_end)
    elif (deliveries.extent == Extent.HANDLER_OR_BUFFER).any():
        key, topic = (dictionary_encode(drafts[name])[1][rows] for name in ("key", "channel"))
        has_several = has_several_buffers(combine(service[rows], key), combine(deliveries.process, topic))
        _open_buffers(deliveries, has_several, np.fmax.reduce(deliveries.end))
    # In nanoseconds, since a time in seconds rounds away the last few hundred of them.
    if others.has_whole_seconds if others else (drafts["tick"].take(rows).to_numpy() % 10**9 == 0).all():
        _widen_whole_seconds(deliveries, drafts["span"].take(rows).to_numpy())
    end[rows], latest_end[rows] = deliveries.end, deliveries.latest_end
    drafts = replace_column(drafts, "end", pa.array(end, from_pandas=True))
    return replace_column(drafts, "latest_end", pa.array(latest_end, from_pandas=True))


def _close_handovers(deliveries: _Deliveries) -> None:
    """Let the work on a message that was handed over end, at the latest, when its process takes the next one."""
    is_handover = deliveries.extent == Extent.HANDOVER
    rows, following = deliveries.list_successors(is_handover)
    deliveries.latest_end[is_handover] = OPEN_END
    deliveries.latest_end[rows] = np.fmax(deliveries.time[following], deliveries.end[rows])


def _shorten_shared_acks(deliveries: _Deliveries) -> None:
    """Spans that overlap and end together may share one ack. Then the work may have been done long before."""
    rows, following = deliveries.list_successors(deliveries.extent == Extent.UNTIL_ACK)
    end = deliveries.end
    is_shared = (end[rows] > deliveries.time[following]) & (np.abs(end[rows] - end[following]) <= SAME_ACK)
    shared = np.union1d(rows[is_shared], following[is_shared])
    deliveries.latest_end[shared] = end[shared]
    end[shared] = deliveries.time[shared]


def has_several_buffers(group: Array, buffer: Array) -> Array:
    """Return for each delivery whether its `group`, a service and key, has several buffers (process and topic)."""
    first = find_firsts(combine(group, buffer))
    return np.asarray(np.bincount(group[first])[group] > 1)


def _open_buffers(deliveries: _Deliveries, has_several: Array, last_end: float) -> None:
    """Leave the end open for messages that may have waited in a buffer, if their key has several in their service.

    One buffer keeps its order, but nothing shows how fast each of several was emptied.
    """
    is_open = has_several & (deliveries.extent == Extent.HANDLER_OR_BUFFER)
    # At worst, the earliest message is done last. So mirror the start times to beyond the last end of the log.
    deliveries.latest_end[is_open] = 2 * last_end + 1 - deliveries.time[is_open]


def _widen_whole_seconds(deliveries: _Deliveries, span: Array) -> None:
    """An export has cut the times to seconds, so a span may have run after the next one with the same time."""
    rows, following = deliveries.list_successors(np.ones(len(span), bool))
    tied = rows[(deliveries.time[rows] == deliveries.time[following]) & (span[rows] != span[following])]
    longest = np.fmax(deliveries.end[tied], deliveries.time[tied]) + 1
    deliveries.latest_end[tied] = np.fmax(deliveries.latest_end[tied], longest)
