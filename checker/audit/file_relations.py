"""Find out what the files of an audit have in common: processes, times and message ids.

The work is a map (`outline_events`) and a reduce (`compare_outlines`), so that it is the same in one process and on
Spark. Names are replaced by hashes. The `run` is the number of an execution that only its files set apart from the
others. It is -1 where the rows name their execution.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from .arrays import accumulate_maxima, is_valid
from .distributed.datasets import Block, Streams, drop_repeats, pass_on, restore_columns, set_columns
from .distributed.partitioning import hash_numbers, hash_strings, scatter
from .execution import Array, dictionary_encode
from .readers.sources import MAX_LOGS
from .tables import EVENTS, OTHER, SEND

OWNER_BITS = MAX_LOGS.bit_length()


class Query(NamedTuple):
    """What to compare."""

    runs: Mapping[str, int]  # the run for each value of the column `execution`
    names_senders: bool  # whether ids may count for each sender


class FileRelations(NamedTuple):
    """The results of `compare_outlines`."""

    extents: pa.Table
    """For each `file` and `process` in a block: the `run`, the last `line`, the `earliest` and `latest` time,
    whether the time `rises` or `falls` from one line to the next, and the `topic` if all events have one, else -1."""
    repeats: list[tuple[int, int]]  # a run that sends an id, and the last run before it that does so too; sorted
    has_crossing: bool  # whether a run gets a message that only another one sends
    has_ties: bool  # whether a process has the same time in two files

    @classmethod
    def of(cls, streams: Streams) -> FileRelations:
        """Gather the results of all partitions."""
        repeats = sorted((row["run"], row["earlier"]) for row in streams.get("repeats", pa.table({})).to_pylist())
        extents = streams["extents"].sort_by([(name, "ascending") for name in ("file", "process", "line")])
        return cls(extents, repeats, "crossing" in streams, "ties" in streams)

    @property
    def is_newest_first(self) -> bool:
        """Whether the times fall within the files, and never rise."""
        return bool(pc.any(self.extents["falls"]).as_py() and not pc.any(self.extents["rises"]).as_py())

    @property
    def contradicts_times(self) -> bool:
        """Whether the lines of some file give a process another order than its times do."""
        file, process, earliest, latest = _read(self.extents, "file", "process", "earliest", "latest")
        between_blocks = (np.diff(file) == 0) & (np.diff(process) == 0) & (earliest[1:] < latest[:-1])
        return bool(pc.any(self.extents["falls"]).as_py() or between_blocks.any()) and not self.is_newest_first

    def find_topics(self) -> dict[int, int]:
        """Return a hash of the topic of each file that has only one."""
        ranges = self.extents.group_by("file").aggregate([("topic", "min"), ("topic", "max")]).to_pylist()
        return {one["file"]: one["topic_min"] for one in ranges if one["topic_min"] == one["topic_max"] != -1}


def _read(table: pa.Table, *names: str) -> list[Array]:
    return [table[name].to_numpy() for name in names]


def _hash_names(column: pa.ChunkedArray) -> Array | int:
    if column.null_count == len(column):
        return -1
    names, indices = dictionary_encode(column)
    return np.asarray(np.append(hash_strings(names), -1)[indices])


def _identify_processes(events: pa.Table, runs: Mapping[str, int]) -> tuple[Array, Array]:
    """Return the run of each event, and a hash of its process that is the same in all runs."""
    names, indices = dictionary_encode(events["execution"])
    run = np.array([runs.get(name, -1) for name in names.to_pylist()], np.int64)
    process = np.where(run < 0, hash_strings(names), 0)[indices]
    for name in ("process", "namespace", "instance"):
        process = 31 * process + _hash_names(events[name])
    return run[indices], process


def outline_events(query: Query, partitions: int, block: Block) -> Iterator[Block]:
    """Yield the extents of a block of `EVENTS`, and its ids and times, each addressed by its hash."""
    events = restore_columns(block.table, EVENTS)
    is_message = (events["kind"].to_numpy() > OTHER) & ~is_valid(events["sequence"])  # spans have their own order
    events = events if is_message.all() else events.filter(is_message)
    run, process = _identify_processes(events, query.runs)
    file, time, kind = _read(events, "file", "time", "kind")
    yield Block("extents", 0, _measure_extents(events, run, process))
    moments = hash_numbers(process + time.view(np.int64))
    yield from _address("times", pa.table({"hash": moments, "file": file}).filter(np.isfinite(time)), partitions)
    if any(query.runs.values()):
        ids = hash_strings(events["message"])
        # One log may use an id again for another topic, key or sender (see `matching.message_ids`).
        scope = 31 * _hash_names(events["channel"]) + _hash_names(events["key"]) + process * query.names_senders
        table = pa.table({"hash": ids, "scope": scope, "run": run, "is_send": kind == SEND})
        yield from _address("ids", table.filter((run >= 0) & (ids >= 0)), partitions)


def _address(stream: str, table: pa.Table, partitions: int) -> Iterator[Block]:
    if partitions == 1:
        return iter([Block(stream, 0, table)])
    return scatter(stream, table, table["hash"].to_numpy() % partitions)


def _measure_extents(events: pa.Table, run: Array, process: Array) -> pa.Table:
    file, line, time = _read(events, "file", "line", "time")
    _, group = dictionary_encode(pa.array(process + file))
    keys = 2 * group + np.isnan(time)  # the rows are in the order of the lines; those without a time go last
    order = np.argsort(keys.astype(np.min_scalar_type(keys.max(initial=0))), kind="stable")
    is_first = np.diff(group[order], prepend=-1) != 0
    starts = np.flatnonzero(is_first)
    # A handler's line is written at its end, so it says nothing about the order of the starts.
    step = np.where(is_first | is_valid(events["end"])[order], 0, np.diff(time[order], prepend=0))
    first = order[starts]
    columns = {"file": file[first], "process": process[first], "run": run[first]}
    columns["line"] = np.maximum.reduceat(line[order], starts)
    columns |= {"earliest": np.fmin.reduceat(time[order], starts), "latest": np.fmax.reduceat(time[order], starts)}
    columns |= {"rises": np.logical_or.reduceat(step > 0, starts), "falls": np.logical_or.reduceat(step < 0, starts)}
    topic = np.broadcast_to(_hash_names(events["channel"]), len(order))[order]
    lowest, highest = np.minimum.reduceat(topic, starts), np.maximum.reduceat(topic, starts)
    columns["topic"] = np.where(lowest == highest, lowest, -1)
    return pa.table(columns)


def compare_outlines(partition: int, streams: Streams) -> Iterator[Block]:
    """Yield the streams of `FileRelations.of`, given all ids and times with some hashes."""
    yield from pass_on(partition, streams, "extents")
    if "times" in streams and (ties := _select_shared(streams["times"], "file")).num_rows:
        yield Block("ties", partition, ties[:1])
    if "ids" not in streams or not (shared := _select_shared(streams["ids"], "run")).num_rows:
        return
    ids, scope, run, is_send = _read(shared, "hash", "scope", "run", "is_send")
    is_sent, is_sent_here = (pc.is_in(pa.array(keys), pa.array(keys[is_send])) for keys in (ids, ids + run))
    if (crossing := shared.filter(pc.and_not(is_sent, is_sent_here))).num_rows:
        yield Block("crossing", partition, crossing[:1])
    sent, run = (ids + scope)[is_send], run[is_send]
    order = np.lexsort((run, sent))
    is_repeat = (np.diff(sent[order]) == 0) & (np.diff(run[order]) != 0)
    pairs = pa.table({"run": run[order][1:], "earlier": run[order][:-1]})
    yield Block("repeats", partition, drop_repeats(pairs.filter(is_repeat)))


def _select_shared(table: pa.Table, owner: str) -> pa.Table:
    """Return the rows whose `hash` occurs with several values of the column `owner`."""
    # Usually few do. Sorting numbers with the owner in their low bits finds the candidates quicker than a hash table.
    prefixes = table["hash"].to_numpy() >> OWNER_BITS
    packed = np.sort(prefixes << OWNER_BITS | table[owner].to_numpy())
    steps = packed[1:] ^ packed[:-1]
    candidates = packed[1:][(steps > 0) & (steps < 2**OWNER_BITS)] >> OWNER_BITS
    if len(candidates) < table.num_rows / 100:
        table = table.filter(pc.is_in(pa.array(prefixes), pa.array(candidates)))
    distinct, code = dictionary_encode(table["hash"])
    owners, any_owner = table[owner].to_numpy(), np.zeros(len(distinct), np.int64)
    any_owner[code] = owners
    return table.filter(np.isin(code, code[any_owner[code] != owners], kind="table"))


def follow_lines(runs: Mapping[str, int], extents: pa.Table, table: pa.Table) -> pa.Table:
    """Raise each time to the latest before it in its file and process, so that sorting keeps the order of the lines.

    The `extents` stand in for the lines that are in other blocks.
    """
    events = restore_columns(table, EVENTS)
    _, process = _identify_processes(events, runs)
    file, line, time, kind = _read(events, "file", "line", "time", "kind")
    is_moved = (kind > OTHER) & np.isfinite(time) & ~is_valid(events["sequence"]) & ~is_valid(events["end"])
    others = extents.filter(np.isin(extents["file"].to_numpy(), file))
    other_file, other_process, other_line, latest = _read(others, "file", "process", "line", "latest")
    groups, lines = np.append(process + file, other_process + other_file), np.append(line, other_line)
    raised = accumulate_maxima(np.append(np.where(is_moved, time, np.nan), latest), groups, lines)
    return set_columns(table, time=pa.array(np.where(is_moved, raised[: len(time)], time), mask=np.isnan(time)))
