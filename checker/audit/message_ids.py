"""Resolve ambiguous names in a log: which lines refer to the same message, and which processes a destination means.

The analysis needs one id and one send per message, but real logs reuse ids. The id 1 may be sent on two topics (it
becomes "orders 1"), by two senders or for two keys ("a#1"), or to two destinations: as two messages ("1 to b"), or as
one multicast logged line by line. `EVENTS` is the table of parsed log lines (see `tables`), and `e` an `Execution`.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from .execution import Array, Execution, dictionary_encode, execution_from_table
from .tables import OTHER, SEND, shorten

BROADCAST_NAMES = ("*", "all", "everyone", "everybody", "broadcast", "others")
MAX_NAME_COMPARISONS = 1_000_000
"""The most (destination, process) pairs whose names are compared."""


def build_execution(name: str, table: pa.Table, notes: list[str]) -> Execution:
    """Build an execution from `EVENTS` rows with message ids. Append a note for each reinterpretation of the ids."""
    table = _prefix_ids_with_channels(_resolve_destinations(table, notes))
    execution = execution_from_table(name, table)
    if np.bincount(execution.message[execution.kind == SEND]).max(initial=0) > 1:
        execution = _split_ids_by_sender(execution, table["sender"], notes)
        execution = _merge_multicast_lines(_split_ids_by_destination(execution, notes), notes)
        execution = _split_ids_by_key(execution, table["key"], notes)
    if table["name"].null_count < table.num_rows:
        rows = np.flatnonzero(np.asarray(pc.is_valid(table["name"])))
        named = table["name"].take(rows).combine_chunks()
        messages = pa.array(np.arange(len(execution.messages), dtype=np.int32))
        indices = pc.index_in(messages, pa.array(execution.message[rows]))
        execution = replace(execution, messages=pc.coalesce(named.take(indices), execution.messages))
    return execution


def replace_column(table: pa.Table, name: str, column: pa.Array | pa.ChunkedArray) -> pa.Table:
    """Return the table with new values in column `name`."""
    return table.set_column(table.schema.get_field_index(name), table.schema.field(name), column)


def resolve_process_name(name: str, processes: Collection[str]) -> list[str] | None:
    """Return the processes that a destination or sender name refers to, or None if it means all processes.

    "b c" means b and c. "Billing" means the container shop-billing-1 if no other process name contains that word.
    """
    if name in processes:
        return [name]
    if name.lower() in BROADCAST_NAMES:
        return None
    if name.split() and all(part in processes for part in name.split()):
        return name.split()
    word = re.escape(name.strip().removesuffix(".0")[:200])
    pattern = re.compile(rf"\D*+{word}$" if word.isdigit() else rf"(?:.*[-_/])?{word}(?:[-_/]|$)", re.IGNORECASE)
    found = [process for process in processes if pattern.match(process)]
    return found if len(found) == 1 else [name]


def _resolve_destinations(table: pa.Table, notes: list[str]) -> pa.Table:
    """Return the table with each destination replaced by the processes that it refers to."""
    processes = set(pc.unique(table["process"]).to_pylist())
    named = pc.unique(pc.list_flatten(table["destinations"])).to_pylist()
    unmatched = [name for name in named if name not in processes][: MAX_NAME_COMPARISONS // len(processes)]
    targets = {name: found for name in unmatched if (found := resolve_process_name(name, processes)) != [name]}
    if not targets:
        return table
    matches = [f"{shorten(name)} for {shorten(to[0])}" for name, to in targets.items() if to and len(to) == 1]
    if matches:
        notes.append(f"destinations were matched with processes by their names: {', '.join(matches[:5])}")

    def resolve(names: list[str] | None) -> list[str] | None:
        found = [targets.get(name, [name]) for name in names or ()]
        return None if names is None or None in found else [process for some in found for process in some or ()]

    column = table["destinations"]
    chunks = [pa.array(map(resolve, chunk.to_pylist()), column.type) for chunk in column.chunks]
    return replace_column(table, "destinations", pa.chunked_array(chunks))


def _prefix_ids_with_channels(table: pa.Table) -> pa.Table:
    """Prefix ids with their topic ("orders 17"), unless the ids are unique and receivers name topics differently."""
    if table["channel"].null_count == table.num_rows:
        return table
    is_send, plain = pc.equal(table["kind"], SEND), table["message"]
    prefixed = pc.coalesce(pc.binary_join_element_wise(table["channel"], plain, " "), plain)
    matched = [pc.sum(pc.is_in(ids, pc.unique(ids.filter(is_send)))).as_py() for ids in (plain, prefixed)]
    distinct_sent = [pc.count_distinct(ids.filter(is_send)).as_py() for ids in (plain, prefixed)]
    are_numbers = pc.all(pc.utf8_is_digit(plain)).as_py() and matched[1] > pc.sum(is_send).as_py()
    if matched[1] != matched[0]:
        all_have_topics = not table["channel"].filter(pc.is_valid(plain)).null_count
        if not (all_have_topics and (distinct_sent[1] > distinct_sent[0] or are_numbers)):
            return table
    return replace_column(table, "message", prefixed)


def _qualify_ids(execution: Execution, form: str, process: Array) -> Execution:
    """Add each event's entry of `process` (unless -1) to its id: "a#1" if `form` is "from", otherwise "1 to b"."""
    ids = execution.messages.take(pa.array(execution.message, mask=execution.message < 0))
    names = execution.processes.take(pa.array(process, mask=process < 0))
    parts = (names, ids, "#") if form == "from" else (ids, names, " to ")
    encoded = pc.coalesce(pc.binary_join_element_wise(*parts), ids).dictionary_encode()
    message = np.array(pc.fill_null(encoded.indices, -1), np.int32)
    return replace(execution, messages=encoded.dictionary, message=message)


def _split_ids_by_sender(e: Execution, senders: pa.ChunkedArray, notes: list[str]) -> Execution:
    """If several processes send the same id, tell the messages apart by the sender that each receipt names."""
    is_send = e.kind == SEND
    one_sender = np.full(len(e.messages), -1, np.int32)
    one_sender[e.message[is_send]] = e.process[is_send]
    is_shared = np.isin(e.message, e.message[is_send & (one_sender[e.message] != e.process)])
    distinct = pc.unique(senders)
    if not is_shared.any() or len(distinct) * len(e.processes) > 20 * MAX_NAME_COMPARISONS:
        return e
    numbers = {name: number for number, name in enumerate(e.processes.to_pylist())}
    names = distinct.to_pylist()
    known = [numbers.get((resolve_process_name(name, numbers) or [""])[0], -1) if name else -1 for name in names]
    sender = np.where(is_send, e.process, np.array(known)[np.asarray(pc.index_in(senders, distinct))])
    if (sender[~is_send] < 0).all():
        return e
    notes.append("ids are unique only for each sender, so a message is called SENDER#ID")
    is_unnamed = np.asarray(pc.is_null(senders)) & ~is_shared
    return _qualify_ids(e, "from", np.where(is_unnamed, one_sender[e.message], sender))


def _split_ids_by_destination(e: Execution, notes: list[str]) -> Execution:
    """If a sender numbers its messages per destination, treat one number to two destinations as two messages.

    The evidence for this is a number that recurs for another destination after the sender has sent other numbers.
    """
    sends = np.flatnonzero(e.kind == SEND)
    are_numbers = pc.all(pc.match_substring_regex(e.messages, r"(^|#)\d+$")).as_py()
    if not are_numbers or (np.diff(e.dest_start)[sends] != 1).any():
        return e
    by_sender = e.message[sends[np.argsort(e.process[sends], kind="stable")]]
    to = e.process.copy()
    to[sends] = e.dest[e.dest_start[sends]]
    copies = e.message[sends].astype(np.int64) * len(e.processes) + to[sends]
    if 1 + np.count_nonzero(np.diff(by_sender)) == len(np.unique(by_sender)) or len(np.unique(copies)) < len(sends):
        return e
    notes.append("senders number their messages for each destination apart, so each line is a send of its own")
    return _qualify_ids(e, "to", to)


def _split_ids_by_key(e: Execution, keys: pa.ChunkedArray, notes: list[str]) -> Execution:
    """If one id is sent with several keys, as a version number is, tell the messages apart by their keys."""
    has_id, is_send = e.message >= 0, e.kind == SEND
    if keys.filter(has_id).null_count:
        return e
    ids = e.messages.take(pa.array(e.message, mask=~has_id))
    names, message = dictionary_encode(pc.binary_join_element_wise(keys, ids, "#"))
    if len(np.unique(message[is_send])) == len(np.unique(e.message[is_send])):
        return e
    if (np.isin(e.message, e.message[is_send]) & ~np.isin(message, message[is_send])).any():
        return e  # deliveries have other keys than their sends
    notes.append("ids are unique only for each key, so a message is called KEY#ID")
    return replace(e, messages=names, message=message)


def _merge_multicast_lines(e: Execution, notes: list[str]) -> Execution:
    """Merge the lines in which one process sends the same id to several destinations into a single send."""
    sends = np.flatnonzero(e.kind == SEND)
    _, firsts, inverse = np.unique(e.message[sends], return_index=True, return_inverse=True)
    first = np.arange(e.events)  # for each send, the first send of its id
    first[sends] = sends[firsts[inverse]]
    send_of = np.repeat(np.arange(e.events), np.diff(e.dest_start))  # for each entry of e.dest, its send event
    is_merged = np.zeros(e.events, bool)  # the sends that only add a destination to the first one
    is_merged[send_of[np.unique(first[send_of] * len(e.processes) + e.dest, return_index=True)[1]]] = True
    is_merged &= (first != np.arange(e.events)) & (e.process == e.process[first]) & (e.known[first] > 0)
    if not is_merged.any():
        return e
    notes.append("lines with which a process sends one id to several destinations were taken as one send")
    send_of = np.where(is_merged[send_of], first[send_of], send_of)
    return replace(
        e,
        kind=np.where(is_merged, OTHER, e.kind).astype(np.int8),
        message=np.where(is_merged, -1, e.message).astype(np.int32),
        dest=e.dest[np.argsort(send_of, kind="stable")],
        dest_start=np.concatenate([[0], np.cumsum(np.bincount(send_of, minlength=e.events))]),
    )
