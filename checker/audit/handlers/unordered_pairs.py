"""Account for the messages of one key that the check does not compare, because their sends have no causal order.

Example: one pod of a service sends "created" for order 17, and another pod sends "paid" 30 s later. The cause may well
have passed through a database or a customer, which the log does not show. So a consumer that handles "paid" first
violates nothing that the log can prove. Such pairs are counted, and the audit is incomplete if one of them is
*reversed*: handled against the order of its send times, although these lie too far apart for an error of the clocks.

Time is O(n log n) for n deliveries, however many of them share a key.
"""

import numpy as np

from ..execution import Array
from .handler_order import Handlers, OrderCheck, Pairs, join_pairs
from .ordered_pairs import combine

MARGIN_SECONDS = 1.0
"""By how much two send times must differ, beyond --skew. Synchronised clocks agree within milliseconds, and producers
buffer for as long, so that closer sends routinely arrive in either order."""


def add_unordered_pairs(check: OrderCheck, handlers: Handlers, chosen: Array) -> None:
    """Add the number of unordered pairs, and the reversed ones, to the check of each key among `chosen` attempts."""
    message = handlers.execution.message
    events, _ = handlers.split_failures(chosen[handlers.key_of_message[message[chosen]] >= 0])
    group = combine(handlers.consumer[events], handlers.key_of_message[message[events]])
    # All pairs within the groups, minus those that the check has compared, or has left out for another cause.
    ordered = check.pairs + sum(check.not_compared.get(cause, 0) for cause in ("batches", "concurrent"))
    unordered = check.not_compared["unordered"] = handlers.count_all_pairs(group) - ordered
    scope = handlers.execution.scope
    # Without unordered pairs, none is reversed. But a partition must look anyway, since others may have counted them.
    candidates = _find_reversed(handlers, events, group) if unordered or not scope.is_whole else Pairs()
    if scope.is_positive("unordered pairs", unordered, is_needed=len(candidates.event) > 0):
        # A causally ordered pair that is handled in reverse has been reported already.
        check.reversed = candidates.without(check.early.event, check.undecided.event, check.concurrent.event)


def find_time_limits(handlers: Handlers, events: Array) -> tuple[Array, Array]:
    """Return for each delivery how old its message counts, and the time before which a send is much older (or NaN)."""
    message = handlers.execution.message[events]
    sent = handlers.execution.time[handlers.paired.send[message]]
    # A message counts as no older than its causal past, so a wrong clock never puts an effect before its cause.
    latest = handlers.find_latest_times()[message]
    return latest, sent - handlers.rules.skew * handlers.unit - MARGIN_SECONDS * handlers.unit


def _find_reversed(handlers: Handlers, events: Array, group: Array) -> Pairs:
    """Pair each delivery with one of its group that was sent much earlier, but is handled later."""
    process, skew = handlers.execution.process, handlers.rules.skew * handlers.unit
    latest, limit = find_time_limits(handlers, events)
    # Most groups need no sorting, because all their sends lie within the margin.
    oldest, highest_limit = np.full((2, group.max(initial=0) + 1), np.nan)
    np.fmin.at(oldest, group, latest)
    np.fmax.at(highest_limit, group, limit)
    is_kept = np.isfinite(limit) & (oldest < highest_limit)[group]
    events, group, latest, limit = (column[is_kept] for column in (events, group, latest, limit))

    def find_last_handled(groups: Array, handled: Array) -> Pairs:
        """Pair each delivery with the last one `handled` among those of its group that were sent before its `limit`."""
        return handlers.build_pairs(events, _find_greatest_before(groups, latest, limit, handled[events]))

    # Within a process, the positions give the order of handling. Between replicas, only the clocks do.
    local = handlers.select_overtaking(find_last_handled(combine(group, process[events]), handlers.position))
    remote = find_last_handled(group, np.nan_to_num(handlers.start, nan=-np.inf))
    is_later = handlers.start[remote.other] - handlers.start[remote.event] > skew
    return join_pairs(local, remote.select(is_later & (process[remote.other] != process[remote.event])))


def _find_greatest_before(group: Array, time: Array, limit: Array, value: Array) -> Array:
    """Return for each entry that of its group with the greatest `value` and a `time` below its `limit`; -1 for none."""
    size = len(group)
    # Make (group, time) and (group, limit) single integers, so that one binary search finds each entry's last
    # candidate.
    rank = np.unique(np.concatenate([time, limit]), return_inverse=True)[1]
    own, wanted = group * 2 * size + rank[:size], group * 2 * size + rank[size:]
    by_time, by_value = np.argsort(own, kind="stable"), np.lexsort((value, group))
    # Ranks by (group, value) grow from group to group, so one running maximum serves all groups.
    greatest = by_value[np.maximum.accumulate(np.argsort(by_value)[by_time])]
    last = np.searchsorted(own[by_time], wanted) - 1
    return np.where((last >= 0) & (group[greatest[last]] == group), greatest[last], -1)
