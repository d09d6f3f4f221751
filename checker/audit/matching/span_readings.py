"""The other readings of spans that do not show when a handler ran, or whether it failed.

The audit first takes such spans in the way that is most favourable to the system: a receive span that may be a poll is
one, and a handler whose end is not recorded ends at once. If another reading gives another answer, the audit is
incomplete. `tables.EVENTS` has the columns for these readings.
"""

from __future__ import annotations

import pyarrow as pa
import pyarrow.compute as pc

from .message_ids import replace_column


def _has_values(table: pa.Table, *names: str) -> bool:
    return any(table[name].null_count < table.num_rows for name in names)


def count_uncertain_spans(table: pa.Table) -> int:
    """Return the number of deliveries that have several readings."""
    return int(pc.sum(pc.or_(pc.is_valid(table["latest_end"]), pc.is_valid(table["is_presumed"]))).as_py() or 0)


def read_as_handlers(table: pa.Table) -> pa.Table | None:
    """Return the events if each receive span of unknown extent is a handler; None if there is no such span."""
    if not _has_values(table, "earliest_tick"):
        return None
    table = replace_column(
        table, "end", pc.if_else(pc.is_valid(table["earliest_tick"]), table["latest_end"], table["end"])
    )
    for name, earliest in (("time", "earliest_time"), ("tick", "earliest_tick"), ("settled", "earliest_tick")):
        table = replace_column(table, name, pc.coalesce(table[earliest], table[name]))
    return table.sort_by([("tick", "ascending"), ("sequence", "ascending")])


def read_at_worst(table: pa.Table) -> pa.Table | None:
    """Return the events if all handlers ran as long as they may have, and no failure is presumed; None if unchanged."""
    if not _has_values(table, "latest_end", "is_presumed"):
        return None
    table = read_as_handlers(table) or table
    table = replace_column(table, "end", pc.coalesce(table["latest_end"], table["end"]))
    return replace_column(table, "failed", pc.if_else(pc.is_valid(table["is_presumed"]), False, table["failed"]))
