"""Resolve ambiguous names in a log: which lines refer to the same message, and which processes a destination means.

The analysis needs one id and one send per message, but real logs reuse ids. The id 1 may be sent on two topics (it
becomes "orders 1"), by two senders or for two keys ("a#1"), or to two destinations: as two messages ("1 to b"), or as
one multicast logged line by line.

`build_execution` turns the table of events into an `Execution`. Here, a channel is a topic or queue, and a receipt is
any event at the receiving end.
"""

import re
from collections.abc import Collection
from dataclasses import replace
from typing import Literal

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import take_or_null
from ..execution import Array, Execution, dictionary_encode, execution_from_table, has_values
from ..scope import WHOLE, Scope
from ..tables import OTHER, SEND, shorten

BROADCAST_NAMES = ("*", "all", "everyone", "everybody", "broadcast", "others")
MAX_NAME_COMPARISONS = 1_000_000
"""The most (destination, process) pairs whose names are compared."""


def build_execution(name: str, table: pa.Table, notes: list[str], scope: Scope = WHOLE) -> Execution:
    """Build an execution from `EVENTS` rows with message ids. Append a note for each reinterpretation of the ids."""
    table = _prefix_ids_with_channels(_resolve_destinations(table, notes), scope)
    execution = execution_from_table(name, table, scope)
    if scope.any("an id is sent twice", np.bincount(execution.message[execution.kind == SEND]).max(initial=0) > 1):
        execution = _split_ids_by_sender(execution, table["sender"], notes)
        execution = _merge_multicast_lines(_split_ids_by_destination(execution, notes), notes)
        execution = _split_ids_by_key(execution, table["key"], notes)
    # If some row gives a message a name for display, that replaces its id.
    if has_values(table, "name"):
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
    # A number matches the only number in a name, at its end (2 for "node2"). A word matches a whole part of a name.
    pattern = re.compile(rf"\D*+{word}$" if word.isdigit() else rf"(?:.*[-_/])?{word}(?:[-_/]|$)", re.IGNORECASE)
    matches = [process for process in processes if pattern.match(process)]
    return matches if len(matches) == 1 else [name]


def _resolve_destinations(table: pa.Table, notes: list[str]) -> pa.Table:
    """Return the table with each destination replaced by the processes that it refers to."""
    processes = set(pc.unique(table["process"]).to_pylist())
    named = pc.unique(pc.list_flatten(table["destinations"])).to_pylist()
    unmatched = [name for name in named if name not in processes][: MAX_NAME_COMPARISONS // len(processes)]
    resolved = {name: resolve_process_name(name, processes) for name in unmatched}
    targets = {name: meant for name, meant in resolved.items() if meant != [name]}
    if not targets:
        return table
    matches = [f"{shorten(name)} for {shorten(to[0])}" for name, to in targets.items() if to and len(to) == 1]
    if matches:
        notes.append(f"destinations were matched with processes by their names: {', '.join(matches[:5])}")

    def resolve(names: list[str] | None) -> list[str] | None:
        meant = [targets.get(name, [name]) for name in names or ()]
        if names is None or None in meant:  # a send to everyone names nobody
            return None
        return [process for some in meant for process in some or ()]

    column = table["destinations"]
    chunks = [pa.array(map(resolve, chunk.to_pylist()), column.type) for chunk in column.chunks]
    return replace_column(table, "destinations", pa.chunked_array(chunks))


def _prefix_ids_with_channels(table: pa.Table, scope: Scope) -> pa.Table:
    """Prefix ids with their topic ("orders 17"), unless the ids are unique and receivers name topics differently."""
    has_only_spans = not table["sequence"].null_count  # the reader of OpenTelemetry's spans has made their ids unique
    if has_only_spans or table["channel"].null_count == table.num_rows:
        return table
    plain = table["message"]
    prefixed = pc.binary_join_element_wise(table["channel"], plain, " ")
    prefixed = pc.coalesce(prefixed, plain) if table["channel"].null_count else prefixed
    # Where each id has one topic, the prefix separates nothing. That is usual, and quicker to test than what follows.
    if scope.all("each id has one topic", _has_one_channel_for_each_id(table)):
        is_needless = scope.all("ids begin with their topics", _begin_with_channels(table))
        return table if is_needless else replace_column(table, "message", prefixed)
    return replace_column(table, "message", prefixed) if _should_prefix(table, prefixed, scope) else table


def _should_prefix(table: pa.Table, prefixed: pa.ChunkedArray, scope: Scope) -> bool:
    """Return whether to use the `prefixed` ids. If that separates receipts from their sends, it needs a reason."""
    is_send, plain = pc.equal(table["kind"], SEND), table["message"]
    # For both forms of id: the lines whose id has a send, and the distinct ids that are sent.
    matched_plain, matched_prefixed = (
        pc.sum(pc.is_in(ids, pc.unique(ids.filter(is_send)))).as_py() for ids in (plain, prefixed)
    )
    sent_plain, sent_prefixed = (pc.count_distinct(ids.filter(is_send)).as_py() for ids in (plain, prefixed))
    # Bare numbers are probably counted per topic, provided that some receipt still finds its send with the prefix.
    are_numbers = scope.all("ids are digits", pc.all(pc.utf8_is_digit(plain), min_count=0).as_py())
    are_numbers &= scope.any("a receipt has the topic of its send", matched_prefixed > pc.sum(is_send).as_py())
    if not scope.any("topics separate receipts from sends", matched_prefixed != matched_plain):
        return True
    all_have_topics = scope.all("ids have topics", not table["channel"].filter(pc.is_valid(plain)).null_count)
    return all_have_topics and (scope.any("topics separate sends", sent_prefixed > sent_plain) or are_numbers)


def _begin_with_channels(table: pa.Table) -> bool:
    """Return whether each id already names its topic, as "order-17" does."""
    ids, channels = table["message"], table["channel"]
    names = pc.unique(channels).drop_null().to_pylist()
    begins = (pc.starts_with(ids.filter(pc.equal(channels, name)), name) for name in names)
    return all(pc.all(one, min_count=0).as_py() for one in begins)


def _has_one_channel_for_each_id(table: pa.Table) -> bool:
    named = table.select(["message", "channel"])
    if table["message"].null_count:
        named = named.filter(pc.is_valid(table["message"]))
    channels, channel = dictionary_encode(named["channel"])
    if named["channel"].null_count or pc.any(pc.match_substring(channels, " ")).as_py():  # a prefix may be ambiguous
        return False
    if len(channels) <= 1:
        return True
    ids, message = dictionary_encode(named["message"])
    any_channel = np.zeros(len(ids), np.int32)
    any_channel[message] = channel
    return bool((any_channel[message] == channel).all())


def _qualify_ids(execution: Execution, form: Literal["from", "to"], process: Array) -> Execution:
    """Add each event's entry of `process` (unless -1) to its id: "a#1" if `form` is "from", otherwise "1 to b"."""
    ids, names = take_or_null(execution.messages, execution.message), take_or_null(execution.processes, process)
    parts = (names, ids, "#") if form == "from" else (ids, names, " to ")
    messages, message = dictionary_encode(pc.coalesce(pc.binary_join_element_wise(*parts), ids))
    return replace(execution, messages=messages, message=message)


def _split_ids_by_sender(execution: Execution, senders: pa.ChunkedArray, notes: list[str]) -> Execution:
    """If several processes send the same id, tell the messages apart by the sender that each receipt names."""
    is_send = execution.kind == SEND
    # Keep any one sender of each id. The id is shared if one of its sends comes from another process.
    one_sender = np.full(len(execution.messages) + 1, -1, np.int32)  # the last entry is for events without an id
    one_sender[execution.message[is_send]] = execution.process[is_send]
    is_from_another = is_send & (one_sender[execution.message] != execution.process)
    is_shared = np.isin(execution.message, execution.message[is_from_another])
    distinct, scope = pc.unique(senders), execution.scope
    is_too_slow = scope.any("too many senders", len(distinct) * len(execution.processes) > 20 * MAX_NAME_COMPARISONS)
    if is_too_slow or not scope.any("an id has two senders", is_shared.any()):
        return execution
    numbers = {name: number for number, name in enumerate(execution.processes.to_pylist())}
    named = np.array([_find_process(name, numbers) for name in distinct.to_pylist()])
    sender = np.where(is_send, execution.process, named[np.asarray(pc.index_in(senders, distinct))])
    if scope.all("receipts name no sender", (sender[~is_send] < 0).all()):
        return execution
    notes.append("ids are unique only for each sender, so a message is called SENDER#ID")
    # A receipt that names no sender belongs to the only sender of its id, if there is just one.
    is_unnamed = np.asarray(pc.is_null(senders)) & ~is_shared
    return _qualify_ids(execution, "from", np.where(is_unnamed, one_sender[execution.message], sender))


def _find_process(name: str | None, numbers: dict[str, int]) -> int:
    """Return the number of the first process that a name refers to, or -1."""
    processes = resolve_process_name(name, numbers) if name else None
    return numbers.get(processes[0], -1) if processes else -1


def _split_ids_by_destination(execution: Execution, notes: list[str]) -> Execution:
    """If a sender numbers its messages per destination, treat one number to two destinations as two messages.

    The evidence for this is a number that recurs for another destination after the sender has sent other numbers.
    """
    sends, scope = np.flatnonzero(execution.kind == SEND), execution.scope
    are_numbers = pc.all(pc.match_substring_regex(execution.messages, r"(^|#)\d+$"), min_count=0).as_py()
    if not scope.all("numbers go to one process", are_numbers and (np.diff(execution.dest_start)[sends] == 1).all()):
        return execution
    sends = sends[np.argsort(execution.process[sends], kind="stable")]
    # `to` gets the destination of each event: of a send, or the process of a receipt.
    to = execution.process.copy()
    to[sends] = execution.dest[execution.dest_start[sends]]
    copies = execution.message[sends].astype(np.int64) * len(execution.processes) + to[sends]
    ids = execution.message[sends]
    adjacent_repeats = np.count_nonzero((np.diff(ids) == 0) & (np.diff(scope.rank_sends(sends)) == 1))
    never_recurs = scope.all("equal ids are adjacent", len(ids) - adjacent_repeats == len(np.unique(ids)))
    if scope.any("an id goes twice to one process", len(np.unique(copies)) < len(sends)) or never_recurs:
        return execution
    notes.append("senders number their messages for each destination apart, so each line is a send of its own")
    return _qualify_ids(execution, "to", to)


def _split_ids_by_key(execution: Execution, keys: pa.ChunkedArray, notes: list[str]) -> Execution:
    """If one id is sent with several keys, as a version number is, tell the messages apart by their keys."""
    has_id, is_send, scope = execution.message >= 0, execution.kind == SEND, execution.scope
    if scope.any("an id has no key", keys.filter(has_id).null_count):
        return execution
    ids = take_or_null(execution.messages, execution.message)
    names, message = dictionary_encode(pc.binary_join_element_wise(keys, ids, "#"))
    if scope.all("each id has one key", len(np.unique(message[is_send])) == len(np.unique(execution.message[is_send]))):
        return execution
    loses_send = np.isin(execution.message, execution.message[is_send]) & ~np.isin(message, message[is_send])
    if scope.any("deliveries have other keys than their sends", loses_send.any()):
        return execution
    notes.append("ids are unique only for each key, so a message is called KEY#ID")
    return replace(execution, messages=names, message=message)


def _merge_multicast_lines(execution: Execution, notes: list[str]) -> Execution:
    """Merge the lines in which one process sends the same id to several destinations into a single send."""
    sends = np.flatnonzero(execution.kind == SEND)
    _, firsts, inverse = np.unique(execution.message[sends], return_index=True, return_inverse=True)
    first = np.arange(execution.events)  # for each send, the first send of its id
    first[sends] = sends[firsts[inverse]]
    send_of = np.repeat(np.arange(execution.events), np.diff(execution.dest_start))  # for each entry of `dest`
    is_merged = np.zeros(execution.events, bool)  # the sends that only add a destination to the first one
    # Mark each send that is the first to name some destination of its id; any other is a mere repetition.
    _, new_entries = np.unique(first[send_of] * len(execution.processes) + execution.dest, return_index=True)
    is_merged[send_of[new_entries]] = True
    # It must also come after the first send of that id, from the same process, and that one must name destinations.
    is_later = first != np.arange(execution.events)
    is_merged &= is_later & (execution.process == execution.process[first]) & (execution.known[first] > 0)
    if not is_merged.any():
        return execution
    notes.append("lines with which a process sends one id to several destinations were taken as one send")
    send_of = np.where(is_merged[send_of], first[send_of], send_of)
    return replace(
        execution,
        kind=np.where(is_merged, OTHER, execution.kind).astype(np.int8),
        message=np.where(is_merged, -1, execution.message).astype(np.int32),
        dest=execution.dest[np.argsort(send_of, kind="stable")],
        dest_start=np.concatenate([[0], np.cumsum(np.bincount(send_of, minlength=execution.events))]),
    )
