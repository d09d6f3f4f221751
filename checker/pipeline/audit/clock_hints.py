"""What a log with clocks leaves to be inferred: the owners of the entries of arrays, and ids in the texts of events."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

import numpy as np
import pyarrow as pa

from .identities import replace_column
from .readers.fields import parse_process_list
from .readers.line_formats import parse_sentence_line
from .readers.words import Vocabulary
from .tables import OTHER, SEND


def infer_entry_owners(clocks: Mapping[str, Sequence[list[int]]], width: int) -> list[str]:
    """Return the host that owns each entry of array clocks such as [1, 0, 2], given each host's clocks in order.

    A host's own entry grows at each of its events, and no other host has a larger value there. Names break ties.
    """
    from scipy.optimize import linear_sum_assignment

    hosts = sorted(clocks, key=lambda host: re.sub(r"\d+", lambda digits: digits[0].zfill(20), host))[: 2 * width]
    steps = [np.diff(np.array(clocks[host]), axis=0, prepend=0) for host in hosts]
    largest = np.array([np.max(clocks[host], axis=0) for host in hosts])
    ticks = np.array([(step > 0).all(axis=0) * (1 + (step == 1).mean(axis=0)) for step in steps])
    score = 2.0 * (largest == largest.max(axis=0)) + 0.1 * np.eye(len(hosts), width)
    if ticks.any(axis=1).all():  # the clocks of causal broadcast do not tick at a delivery
        score += 4 * ticks
    names = [f"entry {i + 1}" for i in range(width)]
    for host, entry in zip(*linear_sum_assignment(score, maximize=True), strict=True):
        names[entry] = hosts[host]
    return names


def event_texts(table: pa.Table) -> list[str]:
    """Return the verb of each `EVENTS` row, or its text if it has no verb."""
    return [word or text or "" for word, text in zip(table["word"].to_pylist(), table["text"].to_pylist(), strict=True)]


def add_ids_from_texts(table: pa.Table, words: Vocabulary, receiving: Sequence[int]) -> pa.Table | None:
    """Return the `EVENTS` table with message ids taken from texts such as "send m1 to b" and "deliver m1".

    Return None unless every id is sent exactly once, every receipt has a send, and all rows in `receiving` (those whose
    clocks learn something new) are receipts.
    """
    records = [parse_sentence_line(text.partition(": ")[0], words) or {} for text in event_texts(table)]
    kinds = [words.kind(record.get("kind", "")) or OTHER for record in records]
    ids = [record["message"] if kind else None for record, kind in zip(records, kinds, strict=True)]
    sent = [id for id, kind in zip(ids, kinds, strict=True) if kind == SEND]
    if (
        not sent
        or len(set(sent)) < len(sent)
        or not set(ids) <= {*sent, None}
        or any(kinds[row] <= SEND for row in receiving)
    ):
        return None
    hosts = set(table["process"].to_pylist())
    named = (parse_process_list(record.get("destinations")) for record in records)
    dests = [names if hosts.issuperset(names or ()) else None for names in named]
    for name, values in (("kind", kinds), ("message", ids), ("destinations", dests)):
        table = replace_column(table, name, pa.array(values, table[name].type))
    return table
