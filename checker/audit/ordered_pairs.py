"""Compare the deliveries of causally ordered messages within *lanes*, such as those of one key at one consumer.

Causality flows through all messages, whatever their lanes. For one sender at a time, a pass over the events finds how
many of its sends precede each message; a merge within each lane then finds each message's predecessors from that
sender. So time is (senders x events), and neither time nor memory depends on the number of lanes.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.kernels import kernel
from .execution import Array
from .tables import DELIVER, SEND


class CausalFlow(NamedTuple):
    """The events that carry causality, in a topological order, and the sender of each message m."""

    event: Array  # its number in the execution; empty if the flow has other events too
    process: Array
    message: Array
    is_send: Array
    sender: Array  # [m]
    number: Array  # [m]: grows with each send of its sender, from 1; equal within a batch


def build_flow(order: Array, process: Array, message: Array, role: Array, send: Array, position: Array) -> CausalFlow:
    """Return the flow of the events in `order`. `send` has the send event of each message; the others are per event."""
    events = order[(role[order] == SEND) | (role[order] == DELIVER)]
    columns = (process[events], message[events], role[events] == SEND, process[send], position[send] + 1)
    return CausalFlow(events, *(column.astype(np.int32) for column in columns))


def combine(first: Array, second: Array) -> Array:
    """Return a number from 0 for each distinct pair of entries; the entries are at least -1."""
    pairs = (first.astype(np.int64) + 1) * (int(second.max(initial=0)) + 2) + second + 1
    return np.unique(pairs, return_inverse=True)[1]


class Lanes:
    """Entries that each have a message and a lane number. An entry's *predecessors* are the entries of its lane whose
    messages were sent in the causal past of its own."""

    def __init__(self, flow: CausalFlow, message: Array, lane: Array) -> None:
        self.flow, self.size = flow, len(message)
        entries = np.flatnonzero(np.bincount(lane)[lane] > 1) if len(lane) else np.zeros(0, np.int64)
        rank = np.empty(len(flow.sender), np.int64)
        rank[np.argsort(flow.sender.astype(np.int64) << 32 | flow.number)] = np.arange(len(rank))
        self.entries = entries[np.argsort(lane[entries].astype(np.int64) * len(rank) + rank[message[entries]])]
        self.message = message[self.entries].astype(np.int32)
        is_new_lane = np.diff(lane[self.entries], prepend=-1) != 0
        sender = flow.sender[self.message]
        starts = np.flatnonzero(is_new_lane | (np.diff(sender, prepend=-1) != 0))
        lane_starts = np.append(np.flatnonzero(is_new_lane), len(sender))
        lanes = np.searchsorted(lane_starts, starts, "right") - 1
        runs = np.stack(
            [starts, np.append(starts, len(sender))[1:], lane_starts[lanes], lane_starts[lanes + 1]], axis=1
        )
        self.runs = np.ascontiguousarray(runs[np.argsort(sender[starts], kind="stable")], np.int64)

    def find_latest(self, value: Array, owner: Array | None = None) -> tuple[Array, int]:
        """Return each entry's predecessor with the greatest `value` (-1: none), and the number of ordered pairs.

        With `owner`, only a predecessor with another owner is returned.
        """
        found, flow = np.full(self.size, -1), self.flow
        if not len(self.entries):
            return found, 0
        owners = self.entries if owner is None else owner[self.entries]
        latest, messages = np.full(len(self.entries), -1, np.int32), len(flow.sender)
        pairs = _find_latest(
            flow.process, flow.message, flow.is_send, flow.sender, flow.number, self.runs, self.message,
            flow.sender[self.message], flow.number[self.message], value[self.entries].astype(np.float64),
            owners.astype(np.int32), np.zeros(int(flow.process.max()) + 1, np.int32), np.zeros(messages, np.int32),
            latest,
        )  # fmt: skip
        found[self.entries] = np.where(latest >= 0, self.entries[latest], -1)
        return found, int(pairs)

    def count_pairs(self) -> int:
        """Return the number of pairs of an entry and one of its predecessors."""
        return self.find_latest(np.zeros(self.size, np.int8))[1]


@kernel
def _find_latest(  # type: ignore[no-untyped-def]
    process, sent, is_send, sender_of, number_of, runs, message, sender, number, value, owner, known, seen, latest
):
    """Fill `latest`, and return the number of ordered pairs. Entries are sorted by lane, sender and number.

    A row of `runs` has the range of one sender's entries in a lane, and the range of that lane. `seen[m]` and
    `known[p]` are the last number of the current sender q in the past of message m and of process p.
    """
    pairs, q = 0, -1
    for r in range(len(runs)):
        if sender[runs[r, 0]] != q:
            q = sender[runs[r, 0]]
            for p in range(len(known)):
                known[p] = 0
            for e in range(len(process)):
                p, m = process[e], sent[e]
                if is_send[e]:
                    seen[m] = number_of[m] - 1 if p == q else known[p]
                else:
                    known[p] = max(known[p], number_of[m] if sender_of[m] == q else seen[m])
        j, best, second = runs[r, 0], -1, -1  # `second` is the best with another owner than that of `best`
        for i in range(runs[r, 2], runs[r, 3]):
            if i > runs[r, 2] and sender[i] != sender[i - 1]:
                j, best, second = runs[r, 0], -1, -1
            while j < runs[r, 1] and number[j] <= seen[message[i]]:
                if best < 0 or value[j] > value[best]:
                    if best >= 0 and owner[best] != owner[j]:
                        second = best
                    best = j
                elif owner[j] != owner[best] and (second < 0 or value[j] > value[second]):
                    second = j
                j += 1
            pairs += j - runs[r, 0]
            found = second if best >= 0 and owner[best] == owner[i] else best
            if found >= 0 and (latest[i] < 0 or value[found] > value[latest[i]]):
                latest[i] = found
    return pairs
