"""Infer the messages of a log without message ids from its vector clocks or event texts, and detect faulty clocks.

If the clock of p goes from {p: 1} to {p: 2, q: 5}, then p received a message from event 5 of q, the *source* of that
clock receipt. If several entries grow, an event that another of them already knew is no source.

Clocks cannot show the following, which the audit reports rather than guesses: a message that brought nothing new (this
includes every overtaken message, so clocks alone never show a violation of causal order); which of several sends since
the last tick was received; and anything before the start of the log or in missing events.

`read_clocks` is the entry point for a whole log. `clock_checks` has the rules, and `clock_events` defines the terms.
`distributed.logged_clocks` applies the same functions to partitions.
"""

from collections.abc import Sequence, Set
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import index_in_run, starts_run
from ..execution import Array, Execution, dictionary_encode
from ..readers.clock_columns import parse_clocks
from ..readers.clock_parser import MAX_ENTRIES
from ..readers.fields import parse_process_list
from ..readers.sentences import parse_sentence_line
from ..readers.vocabulary import Vocabulary
from ..tables import DELIVER, OTHER, SEND
from .clock_checks import (
    Inference,
    check_events,
    read_texts,
    report_possibly_overtaken,
    report_unusable_clocks,
)
from .clock_events import ClockEvents, Hosts, News, build_events, compare_with_previous
from .clock_owners import choose_width, count_widths, group_arrays, infer_entry_owners
from .message_ids import replace_column

IDS_FROM_TEXTS = "message ids were taken from the texts of the events"


def read_clocks(table: pa.Table, words: Vocabulary, inference: Inference, has_ids: bool) -> Execution | None:
    """Check the clocks of `EVENTS` rows, and add the results to `inference`. Return the execution that they show.

    That is None if message ids make it needless, or if no event has a usable clock.
    """
    parsed = parse_clocks(table["clock"])
    width = choose_width(count_widths(parsed))  # if clocks are arrays, their length; each entry has a host as `owner`
    owners = infer_entry_owners(group_arrays(parsed, table["process"], width), width) if width else []
    table = table.select(["process", "clock", "word", "text", "time", "file", "line"])
    hosts = build_events(table, parsed, owners, hosts=()).list_hosts()
    events = build_events(table, parsed, owners, hosts)
    report_unusable_clocks(inference, events)
    if not hosts:
        return None
    events = events.sort()
    steps, news = compare_with_previous(events)
    everything = np.ones(len(events.row), bool)
    receipts = check_events(inference, events, steps, news, everything, hosts)
    if has_ids:
        return None
    report_possibly_overtaken(inference, events, steps, receipts, everything, words)
    return _build_execution(events, choose_deliveries(inference, tabulate_receipts(events, receipts)), hosts)


def tabulate_receipts(events: ClockEvents, receipts: News) -> pa.Table:
    """Return the keys of the receiver and the source of each receipt. `part` numbers the receipts of one event."""
    keys = {"host": events.host, "own": events.own, "rank": events.rank}
    receivers = {name: column[receipts.event] for name, column in keys.items()}
    sources = {f"source_{name}": column[receipts.source] for name, column in keys.items()}
    return pa.table(receivers | sources | {"part": index_in_run(receipts.event).astype(np.int16)})


def choose_deliveries(inference: Inference, receipts: pa.Table) -> pa.Table:
    """Return each host's first receipt from each source, given all receipts from these sources."""
    source, host, own, rank = (receipts[name].to_numpy() for name in ("source_rank", "host", "own", "rank"))
    order = np.lexsort((rank, own, host, source))
    is_new_source = starts_run(source[order])
    is_first = is_new_source | starts_run(host[order])
    message = np.cumsum(is_new_source)
    inference.count("one event sent to several", np.bincount(message[is_first]) > 1)
    inference.count("received twice by one process from one event", np.bincount(message[~is_first]) > 0)
    return receipts.take(order[is_first])


def name_messages(deliveries: pa.Table, hosts: pa.Array) -> pa.Array:
    """Return the id of each delivered message, such as "p:3" for the one from event 3 of p."""
    host, own = hosts.take(deliveries["source_host"]), deliveries["source_own"].cast(pa.string())
    return pc.binary_join_element_wise(host, own, ":").combine_chunks()


def list_sends(deliveries: pa.Table, hosts: pa.Array) -> pa.Table:
    """Return the `rank`, `message` and `destinations` of each source, sorted by rank, given all their deliveries."""
    source, host = deliveries["source_rank"].to_numpy(), deliveries["host"].to_numpy()
    order = np.lexsort((pc.rank(hosts).to_numpy()[host], source))
    starts = np.flatnonzero(starts_run(source[order]))
    destinations = pa.ListArray.from_arrays(np.append(starts, [len(order)]), hosts.take(host[order]))
    first = deliveries.take(order[starts])
    message = name_messages(first, hosts)
    return pa.table({"rank": first["source_rank"], "message": message, "destinations": destinations})


def assign_ranks(host: Array, rank: Array) -> Array:
    """Return the new rank of each event in clock order: a host's events take the ranks of its lines, ascending."""
    return np.asarray(rank[np.lexsort((rank, host))])


class Parts(NamedTuple):
    """The events of an inferred execution, in order."""

    row: Array
    kind: Array
    origin: Array  # the index among the deliveries followed by the sends; -1 for a local event
    rank: Array  # unique and rising, also across partitions


def split_events(new_rank: Array, delivering: Array, part: Array, sending: Array) -> Parts:
    """Turn each log row into its deliveries and then its send, or else into one local event.

    `new_rank` is -1 for a row without a usable clock. `delivering` and `sending` have a row for each delivery and send.
    """
    is_local = new_rank >= 0
    is_local[delivering] = is_local[sending] = False
    row = np.concatenate([delivering, sending, np.flatnonzero(is_local)])
    kind = np.repeat(np.array([DELIVER, SEND, OTHER], np.int8), [len(delivering), len(sending), int(is_local.sum())])
    # A row has at most `MAX_ENTRIES` deliveries, which `part` numbers. Its send comes behind them.
    rank = new_rank[row] * (MAX_ENTRIES + 1) + np.append(part, np.full(len(row) - len(part), MAX_ENTRIES))
    order = np.argsort(rank)
    return Parts(row[order], kind[order], np.where(kind[order] == OTHER, -1, order), rank[order])


def _build_execution(events: ClockEvents, deliveries: pa.Table, hosts: Hosts) -> Execution:
    """Build the execution, in which every source sends one message to the hosts that received from it."""
    table, processes = events.table, pa.array(sorted(hosts))
    sends = list_sends(deliveries, pa.array(list(hosts)))
    sending, new_rank = sends["rank"].to_numpy(), np.full(table.num_rows, -1)
    new_rank[events.row] = assign_ranks(events.host, events.rank)
    row, kind, origin, _ = split_events(new_rank, deliveries["rank"].to_numpy(), deliveries["part"].to_numpy(), sending)
    delivered = np.searchsorted(sending, deliveries["source_rank"].to_numpy())
    message = np.concatenate([delivered, np.arange(len(sending)), [-1]])[origin]
    destinations = sends["destinations"].take(message[kind == SEND])
    lengths = np.zeros(len(row), np.int64)
    lengths[kind == SEND] = pc.list_value_length(destinations).to_numpy()
    return Execution(
        name="",
        processes=processes,
        messages=sends["message"].combine_chunks(),
        process=pc.index_in(table["process"], processes).take(row).to_numpy().astype(np.int32),
        kind=kind,
        message=message.astype(np.int32),
        dest_start=np.append([0], np.cumsum(lengths)),
        dest=pc.index_in(pc.list_flatten(destinations), processes).to_numpy().astype(np.int32),
        known=(kind == SEND).astype(np.uint8),
        time=table["time"].to_numpy()[row],
        file=table["file"].to_numpy()[row],
        line=table["line"].to_numpy()[row],
        text=table["text"],
        source=row,
    )


def add_ids_from_texts(table: pa.Table, words: Vocabulary, receiving: Sequence[int] | Array) -> pa.Table | None:
    """Return the `EVENTS` table with message ids taken from texts such as "send m1 to b" and "deliver m1".

    Return None unless every id is sent exactly once, every receipt has a send, and all rows in `receiving` (those whose
    clocks learn something new) are receipts.
    """
    named = parse_texts(table, words, np.asarray(receiving, np.int64), set(pc.unique(table["process"]).to_pylist()))
    return named if named is not None and is_each_sent_once(named) else None


def parse_texts(table: pa.Table, words: Vocabulary, receiving: Array, processes: Set[str]) -> pa.Table | None:
    """Return the rows with the kinds, ids and destinations in their texts.

    Return None as soon as a row in `receiving` is no receipt, or two sends have the same text.
    """
    texts, index = dictionary_encode(read_texts(table))
    uses, receipts = (np.bincount(some, minlength=len(texts)).tolist() for some in (index, index[receiving]))
    columns: dict[str, list[object]] = {"kind": [], "message": [], "destinations": []}
    for text, used, received in zip(texts.to_pylist(), uses, receipts, strict=True):
        record = parse_sentence_line(text.partition(": ")[0], words) or {}
        message = _escape_id(record.get("message"))
        kind = OTHER if message is None else words.kind(record["kind"]) or OTHER
        if (received and kind in (OTHER, SEND)) or (kind == SEND and used > 1):
            return None
        names = parse_process_list(record.get("destinations"))
        columns["kind"].append(kind)
        columns["message"].append(message if kind else None)
        columns["destinations"].append(names if set(names or ()) <= processes else None)
    for name, values in columns.items():
        table = replace_column(table, name, pa.array(values, table[name].type).take(index))
    return table


def _escape_id(value: object) -> str | None:
    """Return an id as valid Unicode, which the escapes of a JSON text need not spell. Only a string is an id."""
    return value.encode(errors="backslashreplace").decode() if isinstance(value, str) else None


def is_each_sent_once(table: pa.Table) -> bool:
    """Return whether some rows have a `message`, and exactly one row of each message has the `kind` SEND."""
    ids, message = dictionary_encode(table["message"])
    sends = np.bincount(message[table["kind"].to_numpy() == SEND], minlength=len(ids))
    return bool(len(ids) and (sends == 1).all())
