"""A few local events that stand for all processes of an execution, and that each task puts around its own events.

Many rules look at which names occur at all: whether a service has several instances, which process a destination means,
or whether the log has consumer groups. With these rows, they find the same in every partition as in the whole log, and
give each process the same number.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from operator import itemgetter
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Execution
from ..handlers.consumers import split_replicas
from ..matching.message_ids import build_execution
from ..order.execution_analysis import MAX_PROCESSES
from ..tables import EVENTS, OTHER
from .datasets import Block, CannotPartition, build_report, concatenate
from .range_survey import IDENTITY, MAX_IDENTITIES, RangeSurvey
from .ranges import Ranges

FLAGGED_COLUMNS = ("channel", "key", "group", "end", "batch", "sequence")
"""Some rules depend on whether any event has a value in these columns."""
Identity = tuple[str | None, ...]
"""The values of the columns that name a process: `IDENTITY`."""
Row = dict[str, Any]
identify = itemgetter(*IDENTITY)


@dataclass(frozen=True)
class Directory:
    """Two tables of `EVENTS`, each with a local event for every identity."""

    head: pa.Table  # in the order of the identities' first events; further rows name the files and destinations
    tail: pa.Table  # in the order of their last events
    execution: Execution  # of `head`
    process_of: dict[Identity, int]  # the numbers in `execution`

    def surround(self, table: pa.Table) -> tuple[pa.Table, slice]:
        """Put events between `head` and `tail`, and name the replicas apart. Return that table and their rows in it."""
        own = slice(self.head.num_rows, self.head.num_rows + table.num_rows)
        return split_replicas(concatenate([self.head, table, self.tail])), own


def build_directory(ranges: Ranges) -> Directory:
    """Return the directory of an execution that has events. Raises CannotPartition."""
    surveys = list(ranges.surveys.values())
    first_events, by_last_event = _order_identities(surveys)
    destinations = list(dict.fromkeys(name for survey in surveys for name in survey.destinations))
    too_many = CannotPartition(f"it has more than {MAX_PROCESSES:,} processes")
    # A survey cuts its lists off just beyond MAX_IDENTITIES, so longer ones may be incomplete. The processes
    # themselves are counted below, once their names are resolved.
    if max(len(first_events), len(destinations)) > MAX_IDENTITIES:
        raise too_many
    common = _choose_common_values(surveys)
    rows = [row | common for row in first_events.values()]
    files = [file for survey in surveys for file in survey.files]
    rows += [rows[0] | {"file": file} for file in (min(files), max(files))]  # shows whether there are several files
    head, execution = _add_destinations(rows, destinations)
    # A name is vague if it stands for everyone, or for a service with replicas. A list with one is ignored as a whole.
    is_exact = execution.known[len(rows) :]
    vague = [name for name, exact in zip(destinations, is_exact, strict=True) if not exact]
    if vague:
        reports = ranges.blocks.select("rows").map(partial(_list_used_destinations, vague)).collect_reports()
        used = dict.fromkeys(name for _, names in reports for name in names)
        head, execution = _add_destinations(rows, list(used))
    if len(execution.processes) > MAX_PROCESSES:
        raise too_many
    tail = pa.Table.from_pylist([first_events[identity] | common for identity in by_last_event], EVENTS)
    return Directory(head, tail, execution, dict(zip(first_events, execution.process.tolist(), strict=False)))


def _order_identities(surveys: list[RangeSurvey]) -> tuple[dict[Identity, Row], list[Identity]]:
    """Return the first event of each identity, in their order, and the identities in the order of their last events."""
    first_events: dict[Identity, Row] = {}
    last_event: dict[Identity, tuple[int, int]] = {}  # its range and its row there
    for number, survey in enumerate(surveys):
        for row in sorted(survey.identities, key=itemgetter("first")):
            first_events.setdefault(identify(row), row)
            last_event[identify(row)] = number, row["last"]
    return first_events, sorted(last_event, key=last_event.__getitem__)


def _choose_common_values(surveys: list[RangeSurvey]) -> Row:
    """Return the values that all rows of the directory share. The latest time shows the unit of all times."""
    examples = {name: one.examples[name] for one in surveys for name in FLAGGED_COLUMNS if name in one.examples}
    latest = max((survey.times.latest for survey in surveys if survey.times), default=None)
    return examples | {"kind": OTHER, "time": latest}


def _add_destinations(rows: list[Row], names: list[str]) -> tuple[pa.Table, Execution]:
    """Return the rows, followed by one for each destination, as a table and as an execution."""
    head = pa.Table.from_pylist([*rows, *(rows[0] | {"destinations": [name]} for name in names)], EVENTS)
    return head, build_execution("", split_replicas(head), [])


def _list_used_destinations(vague: list[str], block: Block) -> Iterator[Block]:
    """Report the destinations in those lists that have no `vague` name."""
    if "destinations" in block.table.column_names:
        lists = block.table["destinations"].combine_chunks()
        names, row = pc.list_flatten(lists), np.asarray(pc.list_parent_indices(lists))
        vague_rows = row[np.asarray(pc.is_in(names, pa.array(vague)))]
        is_used = ~np.isin(row, vague_rows)
        yield build_report(block.partition, names.filter(is_used).unique().to_pylist())
