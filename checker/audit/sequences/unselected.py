"""Find a record that --deliver or --parser may hide: a line that is left out, but would be out of order if it counted.

Most such lines only mention a position, as "Seeking to offset 7" does. A line is therefore suspect only if no record of
its ordering group has its position, and it comes after a higher position, or before both a lower and a higher one.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..distributed.datasets import set_columns
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..tables import DELIVER, IGNORED, shorten
from .positions import rank_positions
from .records import list_delivering_processes, select_records
from .rules import SequenceRules


def explain_hidden_record(events: pa.Table, rules: SequenceRules, files: Sequence[str], has_parser: bool) -> str | None:
    """Return the reason for incomplete if an unselected line is out of order. `files` has the name of each log."""
    lines = events.filter(pc.and_(pc.equal(events["kind"], IGNORED), pc.is_valid(events["message"])))
    if not lines.num_rows:
        return None
    unselected, _ = select_records(set_columns(lines, kind=np.full(lines.num_rows, DELIVER, np.int8)), rules, ())
    records, _ = select_records(events, rules, list_delivering_processes(events))
    table = pa.concat_tables([records, unselected])
    table = table.append_column("is_record", pa.array(np.arange(table.num_rows) < records.num_rows))
    if rules.key:
        table = table.filter(pc.is_valid(table["key"]))
    order = ["time", "file", "line"] if rules.order == "time" else ["file", "line"]
    table = table.sort_by([(name, "ascending") for name in order])
    groups = np.zeros(table.num_rows, np.int64)
    for name in rules.group_columns:
        groups = combine(groups, dictionary_encode(table[name])[1])
    ranks, is_record = rank_positions(table["value"])[0], table["is_record"].to_numpy()
    suspects = _find_misplaced(groups, ranks, is_record)
    if has_parser:  # an expression may select one of several streams, by any word
        suspects = _drop_distant(suspects, groups, ranks, is_record, table["value"])
    if not len(suspects):
        return None
    [first] = table.slice(suspects.min(), 1).to_pylist()
    if has_parser:
        cause = "does not match --parser"
        remedy = "make the expression match that line if it is a record, or else give a word of it to --other"
    else:
        cause = "has no word of --deliver or --other"
        remedy = "give a word of that line to --deliver if it is a record, or else to --other"
    return (
        f"{files[first['file']]}: line {first['line']:,} {cause}, and its "
        f"{shorten(rules.field)} {shorten(first['value'])} would be out of order; {remedy}"
    )


def _drop_distant(rows: Array, groups: Array, ranks: Array, is_record: Array, values: pa.ChunkedArray) -> Array:
    """Return the rows whose position is above the lowest of their group's records, or directly below it."""
    records = np.flatnonzero(is_record & (ranks >= 0))
    records = records[np.lexsort((ranks[records], groups[records]))]
    numbers, starts = np.unique(groups[records], return_index=True)
    lowest = dict(zip(numbers, records[starts], strict=True))

    def is_near(row: int) -> bool:
        first = lowest[groups[row]]
        own, least = values[row].as_py(), values[first].as_py()
        return bool(ranks[row] > ranks[first] or (own.isdecimal() and least.isdecimal() and int(own) + 1 == int(least)))

    return np.array([row for row in rows if is_near(row)], np.int64)


def _find_misplaced(groups: Array, ranks: Array, is_record: Array) -> Array:
    """Return the indices of the suspect rows. The rank of an unusable position is -1."""
    # One number for a group and a position, so that all positions of a later group are higher.
    codes = groups * len(ranks) + ranks
    rows = np.flatnonzero((ranks >= 0) & (is_record | ~np.isin(codes, codes[is_record & (ranks >= 0)])))
    rows = rows[np.unique(codes[rows], return_index=True)[1]]  # a replay must not count
    rows = rows[np.lexsort((rows, groups[rows]))]
    codes, groups, is_record = codes[rows], groups[rows], is_record[rows]
    highest_before = np.maximum.accumulate(np.where(is_record, codes, -1))
    lowest_after = np.minimum.accumulate(np.where(is_record, codes, codes.max(initial=0))[::-1])[::-1]
    highest = np.full(groups.max(initial=0) + 1, -1)
    np.maximum.at(highest, groups[is_record], codes[is_record])
    is_early = (lowest_after < codes) & (codes < highest[groups])
    return np.asarray(rows[~is_record & ((codes < highest_before) | is_early)])
