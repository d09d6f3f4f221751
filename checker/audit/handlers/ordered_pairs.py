"""Compare the deliveries of causally ordered messages within *groups*, such as those of one key at one consumer.

Causality flows through all messages, whatever their groups. For one sender at a time, a pass over the events finds how
many of its sends precede each message; a merge within each group then finds each message's predecessors from that
sender. So time is (senders x events), and neither time nor memory depends on the number of groups.

An *ordering group* is a set of deliveries that must be in causal order among themselves. Example: p sends a, b and c,
and only a and c have the key 17. The group of that key has one *ordered pair*, (a, c), and a is the *predecessor* of c.
If `value` is the position of each delivery, `OrderingGroups.find_latest` gives c its predecessor that is delivered
last, and the caller reports c as early if that position is greater than its own.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Floats, Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..execution import Array
from ..tables import DELIVER, SEND


class CausalFlow(NamedTuple):
    """The sends and deliveries, in an order that respects causality. The first four arrays have one entry for each of
    these events, and the last two one for each message m."""

    event: Array  # its index among all events of the log; empty if `concurrency` has added events
    process: Array
    message: Array
    is_send: Array
    sender: Array  # [m]
    number: Array  # [m]: grows with each send of its sender, from 1; equal within a batch


def build_flow(order: Array, process: Array, message: Array, role: Array, send: Array, position: Array) -> CausalFlow:
    """Return the flow of the events that `order` lists.

    `send` has the send event of each message. The others have an entry for each event: `role` is SEND, DELIVER or
    neither, and `position` is the event's index within its process.
    """
    events = order[(role[order] == SEND) | (role[order] == DELIVER)]
    columns = (process[events], message[events], role[events] == SEND, process[send], position[send] + 1)
    return CausalFlow(events, *(column.astype(np.int32) for column in columns))


def combine(first: Array, second: Array) -> Array:
    """Return a number from 0 for each distinct pair of entries; the entries are at least -1."""
    pairs = (first.astype(np.int64) + 1) * (int(second.max(initial=0)) + 2) + second + 1
    if (size := int(pairs.max(initial=0)) + 1) <= 4 * len(pairs):  # a table of all values is quicker than sorting
        occurs = np.zeros(size, bool)
        occurs[pairs] = True
        return np.asarray(np.cumsum(occurs)[pairs] - 1)
    return np.unique(pairs, return_inverse=True)[1]


class _Runs(NamedTuple):
    """The *runs*, sorted by sender. A run is the range of the sorted entries that have one group and one sender."""

    begin: Int64s
    end: Int64s
    group_begin: Int64s  # the range of all entries of the run's ordering group
    group_end: Int64s


class _Entries(NamedTuple):
    """The entries of all ordering groups, sorted by group, sender and number. The first three arrays are as in
    `CausalFlow`, and the last two are the arguments of `find_latest`."""

    message: Int32s
    sender: Int32s
    number: Int32s
    value: Floats
    owner: Int32s


class OrderingGroups:
    """Entries that each have a message and a group number. An entry's *predecessors* are the entries of its group whose
    messages were sent in the causal past of its own."""

    def __init__(self, flow: CausalFlow, message: Array, group: Array) -> None:
        self.flow, self.size = flow, len(message)
        # An entry that is alone in its ordering group has no predecessor, and is nobody's.
        entries = np.flatnonzero(np.bincount(group)[group] > 1) if len(group) else np.zeros(0, np.int64)
        # Two sorts by a single integer key are faster than one `np.lexsort` by ordering group, sender and number.
        sends = flow.sender[message[entries]].astype(np.int64) << 32 | flow.number[message[entries]]
        entries = entries[np.argsort(sends, kind="stable")]
        # The indices of the remaining entries in that order, and below their messages.
        self.entries = entries[np.argsort(group[entries].astype(np.int64) * len(entries) + np.arange(len(entries)))]
        self.message = message[self.entries].astype(np.int32)
        self.runs = _find_runs(group[self.entries], flow.sender[self.message])

    def find_latest(self, value: Array, owner: Array | None = None) -> tuple[Array, int]:
        """Return each entry's predecessor with the greatest `value` (-1: none), and the number of ordered pairs.

        `value` and `owner` have an item for each entry. With `owner`, such as the replica that handles the message,
        only a predecessor with another owner is returned.
        """
        found, flow = np.full(self.size, -1), self.flow
        if not len(self.entries):
            return found, 0
        owners = self.entries if owner is None else owner[self.entries]
        entries = _Entries(
            message=self.message,
            sender=flow.sender[self.message],
            number=flow.number[self.message],
            value=value[self.entries].astype(np.float64),
            owner=owners.astype(np.int32),
        )
        known_at_process = np.zeros(int(flow.process.max()) + 1, np.int32)
        known_at_send = np.zeros(len(flow.sender), np.int32)
        latest = np.full(len(self.entries), -1, np.int32)
        pairs = _find_latest(flow, self.runs, entries, known_at_process, known_at_send, latest)
        found[self.entries] = np.where(latest >= 0, self.entries[latest], -1)
        return found, int(pairs)

    def count_pairs(self) -> int:
        """Return the number of pairs of an entry and one of its predecessors."""
        return self.find_latest(np.zeros(self.size, np.int8))[1]


def _find_runs(group: Array, sender: Array) -> _Runs:
    """Return the runs, given the ordering group and the sender of each sorted entry."""
    is_new_group = np.diff(group, prepend=-1) != 0
    is_new_run = is_new_group | (np.diff(sender, prepend=-1) != 0)
    group_bounds = np.append(np.flatnonzero(is_new_group), len(group))
    run_bounds = np.append(np.flatnonzero(is_new_run), len(group))
    by_sender = np.argsort(sender[run_bounds[:-1]], kind="stable")
    begin, end = run_bounds[by_sender], run_bounds[by_sender + 1]
    group_index = np.searchsorted(group_bounds, begin, "right") - 1
    return _Runs(begin, end, group_bounds[group_index], group_bounds[group_index + 1])


@kernel
def _find_latest(
    flow: CausalFlow, runs: _Runs, entries: _Entries, known_at_process: Int32s, known_at_send: Int32s, latest: Int32s
) -> int:
    """Fill `latest` with each entry's best predecessor, and return the number of ordered pairs.

    A `@kernel` is compiled, and gets its working memory as arguments: here the two arrays of `_spread_sends`.
    """
    pairs, current_sender = 0, -1
    for run in range(len(runs.begin)):
        if entries.sender[runs.begin[run]] != current_sender:
            current_sender = entries.sender[runs.begin[run]]
            _spread_sends(flow, current_sender, known_at_process, known_at_send)
        pairs += _merge_run(runs, run, entries, known_at_send, latest)
    return pairs


@kernel
def _spread_sends(flow: CausalFlow, sender: int, known_at_process: Int32s, known_at_send: Int32s) -> None:
    """Set `known_at_send[m]` to the number of the last send of `sender` in the causal past of message m."""
    known_at_process[:] = 0
    for e in range(len(flow.process)):
        p, m = flow.process[e], flow.message[e]
        if flow.is_send[e]:
            known_at_send[m] = flow.number[m] - 1 if p == sender else known_at_process[p]
        else:
            learned = flow.number[m] if flow.sender[m] == sender else known_at_send[m]
            known_at_process[p] = max(known_at_process[p], learned)


@kernel
def _merge_run(runs: _Runs, run: int, entries: _Entries, known_at_send: Int32s, latest: Int32s) -> int:
    """Improve `latest` for all entries i of a group by their predecessors j in one run; return the number of pairs.

    The predecessors are a prefix of the run, which only grows while i goes through the entries of one sender. In that
    prefix, `best` has the greatest value, and `second` the greatest among those with another owner than `best`.
    """
    value, owner = entries.value, entries.owner
    pairs = 0
    j, best, second = runs.begin[run], -1, -1
    for i in range(runs.group_begin[run], runs.group_end[run]):
        if i > runs.group_begin[run] and entries.sender[i] != entries.sender[i - 1]:
            j, best, second = runs.begin[run], -1, -1
        while j < runs.end[run] and entries.number[j] <= known_at_send[entries.message[i]]:
            if best < 0 or value[j] > value[best]:
                if best >= 0 and owner[best] != owner[j]:
                    second = best
                best = j
            elif owner[j] != owner[best] and (second < 0 or value[j] > value[second]):
                second = j
            j += 1
        pairs += j - runs.begin[run]
        found = second if best >= 0 and owner[best] == owner[i] else best
        if found >= 0 and (latest[i] < 0 or value[found] > value[latest[i]]):
            latest[i] = found
    return pairs
