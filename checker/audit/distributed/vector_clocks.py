"""Give each send its vector clock, although each task sees only one slice: some consecutive events of each process.

In each *exchange round*, every slice runs vector clocks through its events, from what it has been told so far. It then
tells the clock of each message to the other slices that deliver it. And a running maximum over the slices tells each of
them how the clock of each process stands at its start. The clocks are exact once a round tells nothing new.

So the slices need not be consistent cuts, and no timestamp is trusted. A round follows a process to its end, and one
more message. A shortest causal chain visits each process once, so the rounds are bounded by the number of processes,
not by the length of the log. Two or three are usual. The latest time in each causal past is carried in the same way.

The streams, with their columns. `prepare_flow` makes the first four, and each round the others:

- "senders": each `sender` of a slice.
- "flow": its events in causal order, as in `SliceFlow`, with the `index` of their message in "messages".
- "messages": each `message` of a slice, and its `key_hash`.
- "requests", to the home partition of a `message`: another `slice` that delivers it.
- "carried", in answer: the `id` of the message, its `clock`, and the `latest` time.
- "final", gathered by process: the same for the process `id` at the end of a `slice`, which `_accumulate` turns into
- "initial": the same at the start of the slice that receives it.
- "clocks": the result; see `Clocks`.
"""

import hashlib
from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from ..execution import Array, Execution, dictionary_encode
from ..handlers.ordered_pairs import spread_maxima
from ..matching.message_pairs import order_by_roles
from ..tables import DELIVER, OTHER, SEND
from .datasets import Block, CannotPartition, Dataset, PartitionsTooLarge, Streams, build_report, pass_on, set_columns
from .partitioning import find_indices, scatter

MAX_ROUNDS = 200
MAX_SENDERS = 4096
MAX_CELLS = 40_000_000
"""The most events of a partition times the entries of a clock."""
NOT_CHECKED = -2
"""The `key_hash` of a send whose clock is not needed in the end."""
HAS_CYCLE = -1
"""What a slice with a cycle within itself lists in place of its senders."""


class CausalCycle(CannotPartition):
    """Some event precedes itself."""

    def __init__(self) -> None:
        super().__init__("some deliveries come before their own sends")


def require_room(size: int, senders: int) -> None:
    """Raise PartitionsTooLarge or CannotPartition unless partitions of `size` events have room for so many senders."""
    if senders > MAX_SENDERS:
        raise CannotPartition(f"more than {MAX_SENDERS:,} processes and concurrent requests send messages")
    if size * senders > MAX_CELLS:
        raise PartitionsTooLarge(MAX_CELLS // (2 * senders))  # smaller slices need somewhat more threads


class SliceFlow(NamedTuple):
    """The sends and deliveries of a slice, each process's in order. A process may be a thread."""

    process: Array
    message: Array  # an id for the whole execution
    is_send: Array
    number: Array
    """Of a send: its entry in its own clock, or 0 for none. Of a delivery: the greatest that any earlier send has."""
    home: Array  # the slice of the message's send
    key_hash: Array
    time: Array

    @classmethod
    def from_table(cls, steps: pa.Table) -> SliceFlow:
        """Take the columns of these names."""
        return cls(*(steps[name].to_numpy() for name in cls._fields))


class Clocks(NamedTuple):
    """The stream "clocks", addressed to the home partitions, with an entry of each `clock` for each of the `senders`.

    Its other columns are `message`, `key_hash`, `sender`, `number`, and `latest` for the time.
    """

    blocks: Dataset
    senders: Array


def build_bare_execution(process: Array, kind: Array, message: Array) -> Execution:
    """Return an execution without names, lines or destinations. Its `messages` are the distinct ones of `message`."""
    ids, numbers = dictionary_encode(pa.array(message, pa.int64()))
    zeros = np.zeros(len(process), np.int64)
    return Execution(
        name="", processes=pa.nulls(int(process.max(initial=0)) + 1), messages=ids, process=process.astype(np.int32),
        kind=kind.astype(np.int8), message=numbers, dest_start=np.append(zeros, [0]), dest=np.zeros(0, np.int32),
        known=zeros.astype(np.uint8), time=zeros, file=zeros, line=zeros,
    )  # fmt: skip


def prepare_flow(partition: int, flow: SliceFlow) -> Iterator[Block]:
    """Yield what `compute_clocks` needs from a slice: its events in causal order, and which clocks it must be told."""
    is_foreign = flow.home != partition
    role = np.where(flow.is_send, SEND, np.where(is_foreign, OTHER, DELIVER))
    execution = build_bare_execution(flow.process, role, flow.message)
    order = order_by_roles(execution, execution.kind).events
    senders = np.flatnonzero(np.bincount(flow.process[flow.is_send & (flow.number > 0)]))
    has_cycle = len(order) < len(role)
    yield Block("senders", partition, pa.table({"sender": np.array([HAS_CYCLE]) if has_cycle else senders}))
    columns = {"process": execution.process, "index": execution.message, "number": flow.number.astype(np.int32)}
    yield Block("flow", partition, pa.table(columns | {"is_send": flow.is_send, "time": flow.time}).take(order))
    ids = execution.messages.to_numpy()
    key_hash, home = np.full(len(ids), NOT_CHECKED), np.zeros(len(ids), np.int64)
    key_hash[execution.message[flow.is_send]], home[execution.message] = flow.key_hash[flow.is_send], flow.home
    yield Block("messages", partition, pa.table({"message": ids, "key_hash": key_hash}))
    requests = pa.table({"message": ids, "slice": np.full(len(ids), partition)}).filter(home != partition)
    yield from scatter("requests", requests, home[home != partition])


def compute_clocks(prepared: Dataset, slices: int, size: int) -> Clocks:
    """Return the clocks, given the cached results of `prepare_flow`. Raises CannotPartition or PartitionsTooLarge."""
    listed = prepared.collect_table("senders")
    senders = np.unique(listed["sender"]) if listed else np.zeros(1, np.int64)
    if HAS_CYCLE in senders:
        raise CausalCycle
    require_room(size, len(senders))
    inputs = flows = prepared.select("flow", "messages", "requests")
    previous, previous_reports = None, None  # of the round before
    for _ in range(MAX_ROUNDS):
        results = inputs.reduce(partial(_run_clocks, senders, slices, previous is not None), slices).cache()
        reports = results.collect_reports()
        if previous:
            previous.release()
        if any(report["has_cycle"] for _, report in reports):
            raise CausalCycle
        if reports == previous_reports:
            return Clocks(results.select("clocks"), senders)
        inputs = flows.union(results.select("carried", "final").reduce(_accumulate, slices))
        previous, previous_reports = results, reports
    raise CannotPartition(f"a shortest causal chain changes its partition more than {MAX_ROUNDS} times")


def read_matrix(column: pa.ChunkedArray) -> Array:
    """Return a column of clocks as a matrix with a row for each."""
    return np.asarray(column.combine_chunks().flatten()).reshape(len(column), column.type.list_size)


def _to_column(clocks: Array) -> pa.Array:
    return pa.FixedSizeListArray.from_arrays(pa.array(clocks.reshape(-1)), clocks.shape[1])


class _Knowledge:
    """The clocks of the processes or messages `ids` in a slice, worked on one entry at a time.

    They start from what other slices have `told`. Only the results at the indices `kept` are stored.
    """

    def __init__(self, ids: Array, told: pa.Table | None, kept: Array, width: int) -> None:
        self.ids, self.kept = ids, kept
        self.told_indices = find_indices(told["id"], ids) if told else np.zeros(0, np.int64)
        self.told_entries = [*read_matrix(told["clock"]).T, told["latest"].to_numpy()] if told else None
        self.clocks, self.latest = np.zeros((width, len(kept)), np.int32), np.zeros(len(kept))

    def load(self, entry: int) -> Array:
        """Return one entry of all clocks; after the last entry, the latest times."""
        values = np.zeros(len(self.ids), np.int32) if entry < len(self.clocks) else np.full(len(self.ids), -np.inf)
        if self.told_entries:
            values[self.told_indices] = self.told_entries[entry]
        return values

    def store(self, entry: int, values: Array) -> None:
        row = self.clocks[entry] if entry < len(self.clocks) else self.latest
        row[:] = values[self.kept]

    def as_table(self) -> pa.Table:
        return pa.table({"id": self.ids[self.kept], "clock": _to_column(self.clocks.T), "latest": self.latest})


def _run_clocks(senders: Array, slices: int, may_be_last: bool, partition: int, streams: Streams) -> Iterator[Block]:
    """Run one round in a slice, one entry of the clocks at a time."""
    flow, messages = streams["flow"], streams["messages"]
    # Within the slice, `process` and `message` count from 0. `process_ids` and `message_ids` translate them back.
    # A message is checked if its clock belongs to the result, and requested if another slice delivers it.
    process_ids, process = dictionary_encode(flow["process"])
    message, is_send, number = (flow[name].to_numpy().astype(np.int32) for name in ("index", "is_send", "number"))
    message_ids, process_ids = messages["message"].to_numpy(), process_ids.to_numpy()
    is_checked = (messages["key_hash"].to_numpy() != NOT_CHECKED) & may_be_last
    requests = streams.get("requests", pa.table({"message": message_ids[:0], "slice": message_ids[:0]}))
    is_requested = find_indices(message_ids, requests["message"]) >= 0
    sends = np.flatnonzero((is_send > 0) & (is_checked | is_requested)[message])
    sent_messages = message[sends]
    at_processes = _Knowledge(process_ids, streams.get("initial"), np.arange(len(process_ids)), len(senders))
    at_sends = _Knowledge(message_ids, streams.get("carried"), sent_messages, len(senders))

    def spread(entry: int, value: Array) -> Array:
        """Spread each event's value to all that follow it, and return the maximum at each send."""
        at_process, at_send = at_processes.load(entry), at_sends.load(entry)
        spread_maxima(process, message, is_send, value, at_process, at_send)
        at_processes.store(entry, at_process)
        at_sends.store(entry, at_send)
        return at_send

    has_cycle = False
    for entry, sender in enumerate(find_indices(senders, process_ids)):
        own = np.flatnonzero(process == sender)
        value = np.zeros(len(process), np.int32)
        value[own] = number[own] * is_send[own]
        known_at_send = spread(entry, value)
        # In a cycle, a process delivers a message that knows one of its later sends.
        deliveries = own[is_send[own] == 0]
        has_cycle |= bool((known_at_send[message[deliveries]] > number[deliveries]).any())
    spread(len(senders), flow["time"].to_numpy().copy())  # the latest time is one more entry

    final, clocks = at_processes.as_table(), at_sends.as_table()
    yield from scatter("final", set_columns(final, slice=np.full(len(process_ids), partition)), process_ids % slices)
    yield from _answer_requests(requests, clocks)
    digest = _hash_clocks(final, clocks.filter(is_requested[sent_messages]))
    yield build_report(partition, {"digest": digest, "has_cycle": has_cycle})
    key_hash = messages["key_hash"].take(sent_messages)
    clocks = set_columns(clocks, key_hash=key_hash, sender=process_ids[process[sends]], number=number[sends])
    yield Block("clocks", partition, clocks.rename_columns({"id": "message"}).filter(is_checked[sent_messages]))


def _answer_requests(requests: pa.Table, clocks: pa.Table) -> Iterator[Block]:
    """Yield the stream "carried". Only row numbers are scattered, so that each clock is copied once per request."""
    rows = pa.table({"row": find_indices(requests["message"], clocks["id"])})
    for block in scatter("carried", rows, requests["slice"].to_numpy()):
        yield block._replace(table=clocks.take(block.table["row"]))


def _hash_clocks(*tables: pa.Table) -> str:
    """Return a digest of what a slice tells the others, to notice when a round changes nothing."""
    digest = hashlib.sha256()
    for table in tables:
        digest.update(read_matrix(table["clock"]).tobytes() + table["latest"].to_numpy().tobytes())
    return digest.hexdigest()


def _accumulate(partition: int, streams: Streams) -> Iterator[Block]:
    """Tell each slice the maximum of the final clocks that each of its processes has in all earlier slices."""
    yield from pass_on(partition, streams, "carried")
    if final := streams.get("final"):
        final = final.sort_by([("id", "ascending"), ("slice", "ascending")])
        clocks, latest = read_matrix(final["clock"]).copy(), final["latest"].to_numpy().copy()
        is_same = np.diff(final["id"].to_numpy()) == 0
        for values in (clocks, latest):
            for part in np.split(values, np.flatnonzero(~is_same) + 1):
                np.maximum.accumulate(part, out=part)
        initial = pa.table({"id": final["id"], "clock": _to_column(clocks), "latest": latest})[:-1].filter(is_same)
        yield from scatter("initial", initial, final["slice"].to_numpy()[1:][is_same])
