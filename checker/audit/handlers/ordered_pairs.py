"""Compare the deliveries of causally ordered messages within ordering groups.

Causality flows through all messages, whatever their groups. For one sender at a time, a pass over the events finds how
many of its sends precede each message; a merge within each group then finds each message's predecessors from that
sender. So time is (senders x events), and neither time nor memory depends on the number of groups.

Example: p sends a, b and c, and only a and c have the key 17. The group of that key has one *ordered pair*, (a, c), and
a is the *predecessor* of c. If `value` is the position of each delivery, `OrderingGroups.find_latest` gives c its
predecessor that is delivered last, and the caller reports c as early if that position is greater than its own.
"""

from itertools import pairwise
from typing import NamedTuple, Protocol

import numpy as np

from precede.checker.support.native.arrays import Bools, Floats, Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..arrays import pair_keys, starts_run
from ..execution import Array
from ..tables import DELIVER, SEND

Numbers = Int32s | Floats


class CausalOrder(Protocol):
    """The causal order of the sends of some messages m: a `CausalFlow`, or on Spark their vector clocks."""

    @property
    def sender(self) -> Array:
        """[m]: the process or thread that sends it."""

    @property
    def number(self) -> Array:
        """[m]: grows with each send of its sender, from 1; equal within a batch. If 0, its sends precede nothing."""

    def find_known(self, sender: int) -> Array:
        """Return for each message the number up to which the sends of `sender` are in its causal past."""


class Weights(NamedTuple):
    """How the entries of a partition count in the number of ordered pairs (see `distributed.witnesses`)."""

    is_counted: Array  # whether the pairs with its predecessors are counted here
    weight: Array  # for how many entries it stands as a predecessor


class CausalFlow(NamedTuple):
    """The sends and deliveries, in an order that respects causality. Arrays marked [m] are by message, not by event."""

    event: Array  # its index among all events of the log; empty if `concurrency` has added events
    process: Array
    message: Array
    is_send: Array
    sender: Array  # [m]
    number: Array  # [m]: grows with each send of its sender, from 1; equal within an unordered batch

    def find_known(self, sender: int) -> Array:
        """See `CausalOrder`."""
        known_at_send = np.zeros(len(self.sender), np.int32)
        _spread_sends(self, sender, np.zeros(int(self.process.max()) + 1, np.int32), known_at_send)
        return known_at_send


def build_flow(order: Array, process: Array, message: Array, role: Array, send: Array, position: Array) -> CausalFlow:
    """Return the flow of the events that `order` lists.

    `send` has the send event of each message. The others have an entry for each event: `role` is SEND, DELIVER or
    neither, and `position` is the event's index within its process.
    """
    events = order[(role[order] == SEND) | (role[order] == DELIVER)]
    columns = (process[events], message[events], role[events] == SEND, process[send], position[send] + 1)
    return CausalFlow(events, *(column.astype(np.int32, copy=False) for column in columns))


def combine(first: Array, second: Array) -> Array:
    """Return a number from 0 for each distinct pair of entries; the entries are at least -1."""
    pairs = (first.astype(np.int64) + 1) * (int(second.max(initial=0)) + 2) + second + 1
    if (size := int(pairs.max(initial=0)) + 1) <= 4 * len(pairs):  # a table of all values is quicker than sorting
        occurs = np.zeros(size, bool)
        occurs[pairs] = True
        return np.asarray(np.cumsum(occurs)[pairs] - 1)
    return np.unique(pairs, return_inverse=True)[1]


def renumber(values: Array) -> Array:
    """Return a number from 0 for each distinct value, in their order; the values are at least -1."""
    return combine(np.zeros_like(values), values)


def has_several_values(group: Array, values: Array) -> Array:
    """Return for each entry whether the entries of its ordering group differ in `values`, such as their processes."""
    some_value = np.zeros(group.max(initial=0) + 1, np.int64)
    some_value[group] = values
    is_mixed = np.zeros(len(some_value), bool)
    is_mixed[group[some_value[group] != values]] = True
    return is_mixed[group]


class _Runs(NamedTuple):
    """The runs, sorted by sender. A run is the range of the sorted entries that have one group and one sender."""

    begin: Int64s
    end: Int64s
    group_begin: Int64s  # the range of all entries of the run's ordering group
    group_end: Int64s


class _Entries(NamedTuple):
    """The entries of all ordering groups, sorted by group, sender and number."""

    message: Int32s
    sender: Int32s  # see `CausalOrder`, also for `number`
    number: Int32s
    value: Floats  # see `find_latest`, also for `owner`
    owner: Int32s
    priority: Int64s  # of two predecessors with one value, that with the lower priority is returned
    is_counted: Bools  # see `Weights`, also for `weight`
    weight: Int64s


class OrderingGroups:
    """Entries that each have a message and a group number. An entry's *predecessors* are the entries of its group whose
    messages were sent in the causal past of its own.

    If the senders of `flow` are threads, `process` has the sending process of each message. Then no result depends on
    how the threads are numbered.
    """

    def __init__(
        self,
        flow: CausalOrder,
        message: Array,
        group: Array,
        process: Array | None = None,
        weights: Weights | None = None,
    ) -> None:
        self.flow, self.size, self.weights = flow, len(message), weights
        self.process = flow.sender if process is None else process
        # An entry that is alone in its ordering group has no predecessor, and is nobody's.
        entries = np.flatnonzero(np.bincount(group)[group] > 1) if len(group) else np.zeros(0, np.int64)
        # Two sorts by a single integer key are faster than one `np.lexsort` by ordering group, sender and number.
        sends = pair_keys(flow.sender[message[entries]], flow.number[message[entries]])
        entries = entries[np.argsort(sends, kind="stable")]
        # The indices of the remaining entries in that order, and below their messages.
        self.entries = entries[_sort_by_group(group[entries])]
        self.message = message[self.entries].astype(np.int32, copy=False)
        self.runs = _find_runs(group[self.entries], flow.sender[self.message])

    def find_latest(self, value: Array, owner: Array | None = None) -> tuple[Array, int]:
        """Return each entry's predecessor with the greatest `value` (-1: none), and the number of ordered pairs.

        `value` and `owner` have an item for each entry. With `owner`, such as the replica that handles the message,
        only a predecessor with another owner is returned.
        """
        predecessor, flow = np.full(self.size, -1), self.flow
        if not len(self.entries):
            return predecessor, 0
        owners = self.entries if owner is None else owner[self.entries]
        entries = _Entries(
            message=self.message,
            sender=flow.sender[self.message],
            number=flow.number[self.message],
            value=value[self.entries].astype(np.float64, copy=False),
            owner=owners.astype(np.int32),
            priority=pair_keys(self.process[self.message], flow.number[self.message]),
            is_counted=self.weights.is_counted[self.entries] if self.weights else np.ones(len(owners), bool),
            weight=self.weights.weight[self.entries] if self.weights else np.ones(len(owners), np.int64),
        )
        latest, pairs = np.full(len(self.entries), -1, np.int32), 0
        sender = entries.sender[self.runs.begin]
        for first, end in pairwise([*np.flatnonzero(starts_run(sender)).tolist(), len(sender)]):
            if entries.number[self.runs.begin[first]]:  # else the sends of this sender precede nothing
                pairs += _merge_runs(self.runs, first, end, entries, flow.find_known(int(sender[first])), latest)
        predecessor[self.entries] = np.where(latest >= 0, self.entries[latest], -1)
        return predecessor, int(pairs)

    def count_pairs(self) -> int:
        """Return the number of pairs of an entry and one of its predecessors."""
        return self.find_latest(np.zeros(self.size, np.int8))[1]


def _sort_by_group(group: Array) -> Array:
    """Return what a stable `argsort` would. Sorting numbers that end in their index is several times quicker."""
    return np.asarray(np.sort(pair_keys(group, np.arange(len(group)))) & 0xFFFFFFFF)


def _find_runs(group: Array, sender: Array) -> _Runs:
    """Return the runs, given the ordering group and the sender of each sorted entry."""
    is_new_group = starts_run(group)
    is_new_run = is_new_group | starts_run(sender)
    group_bounds = np.append(np.flatnonzero(is_new_group), [len(group)])
    run_bounds = np.append(np.flatnonzero(is_new_run), [len(group)])
    by_sender = np.argsort(sender[run_bounds[:-1]], kind="stable")
    begin, end = run_bounds[by_sender], run_bounds[by_sender + 1]
    group_index = np.searchsorted(group_bounds, begin, "right") - 1
    return _Runs(begin, end, group_bounds[group_index], group_bounds[group_index + 1])


@kernel
def _merge_runs(runs: _Runs, first: int, end: int, entries: _Entries, known_at_send: Int32s, latest: Int32s) -> int:
    """Apply `_merge_run` to a range of runs with one sender."""
    pairs = 0
    for run in range(first, end):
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
    j, best, second, predecessors = runs.begin[run], -1, -1, 0
    for i in range(runs.group_begin[run], runs.group_end[run]):
        if i > runs.group_begin[run] and entries.sender[i] != entries.sender[i - 1]:
            j, best, second, predecessors = runs.begin[run], -1, -1, 0
        while j < runs.end[run] and entries.number[j] <= known_at_send[entries.message[i]]:
            if best < 0 or value[j] > value[best]:
                if best >= 0 and owner[best] != owner[j]:
                    second = best
                best = j
            elif owner[j] != owner[best] and (second < 0 or value[j] > value[second]):
                second = j
            predecessors += entries.weight[j]
            j += 1
        if entries.is_counted[i]:
            pairs += predecessors
        candidate = second if best >= 0 and owner[best] == owner[i] else best
        if candidate >= 0 and (latest[i] < 0 or _is_better(entries, candidate, latest[i])):
            latest[i] = candidate
    return pairs


@kernel
def _is_better(entries: _Entries, one: int, other: int) -> bool:
    if entries.value[one] == entries.value[other]:
        return bool(entries.priority[one] < entries.priority[other])
    return bool(entries.value[one] > entries.value[other])


def find_latest_times(flow: CausalFlow, time: Array) -> Array:
    """Return the latest time in the causal past of each message, with its send. `time` has one for each event."""
    at_process, at_send = np.full(flow.process.max(initial=0) + 1, -np.inf), np.full(len(flow.sender), -np.inf)
    spread_maxima(flow.process, flow.message, flow.is_send, time[flow.event], at_process, at_send)
    return at_send


@kernel
def spread_maxima(
    process: Int32s, message: Int32s, is_send: Int32s, value: Numbers, at_process: Numbers, at_send: Numbers
) -> None:
    """Carry the greatest `value` of any event along a flow, from what `at_process` and `at_send` start with."""
    for e in range(len(process)):
        p, m = process[e], message[e]
        if value[e] > at_process[p]:  # never true of NaN
            at_process[p] = value[e]
        if is_send[e]:
            at_send[m] = at_process[p]
        elif at_send[m] > at_process[p]:
            at_process[p] = at_send[m]
