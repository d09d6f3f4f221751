"""Rewrite a log's events under the other readings of spans that leave something open.

A "receive" span may cover only the wait for a message (a *poll*), or the application's work on it (a handler). It may
also hide when that work ended, and whether it failed. The audit first takes the reading that is most favourable to the
system: such a span is a poll, and a handler ends at once. It then checks the tables that this module returns. If they
give another answer, the audit is incomplete.

The readers leave the alternatives in columns of `tables.EVENTS`, which are null where a span is clear:

- `earliest_time` and `earliest_tick`: when the delivery happened if the span is a handler. `settled` is the tick (see
  `audit.tables`) at which an event is over.
- `latest_end`: until when the handler may have run.
- `is_presumed`: the handler counts as `failed` only because its message came again.
"""

import pyarrow as pa
import pyarrow.compute as pc

from ..execution import has_values
from .message_ids import replace_column


def count_uncertain_spans(table: pa.Table) -> int:
    """Return the number of deliveries that have several readings."""
    return int(pc.sum(pc.or_(pc.is_valid(table["latest_end"]), pc.is_valid(table["is_presumed"]))).as_py() or 0)


def read_as_handlers(table: pa.Table) -> pa.Table | None:
    """Return the events if each receive span of unknown extent is a handler; None if there is no such span."""
    if not has_values(table, "earliest_tick"):
        return None
    table = replace_column(
        table, "end", pc.if_else(pc.is_valid(table["earliest_tick"]), table["latest_end"], table["end"])
    )
    for name, earliest in (("time", "earliest_time"), ("tick", "earliest_tick"), ("settled", "earliest_tick")):
        table = replace_column(table, name, pc.coalesce(table[earliest], table[name]))
    return table.sort_by([("tick", "ascending"), ("sequence", "ascending")])


def read_at_worst(table: pa.Table) -> pa.Table | None:
    """Return the events if all handlers ran as long as they may have, and no failure is presumed; None if unchanged."""
    if not has_values(table, "latest_end", "is_presumed"):
        return None
    table = read_as_handlers(table) or table
    table = replace_column(table, "end", pc.coalesce(table["latest_end"], table["end"]))
    return replace_column(table, "failed", pc.if_else(pc.is_valid(table["is_presumed"]), False, table["failed"]))
