"""A few local events that stand for all processes of an execution, and that each task puts around its own events.

Many rules look at which names occur at all: whether a service has several instances, which process a destination means,
or whether the log has consumer groups. With these rows, they find the same in every partition as in the whole log, and
give each process the same number.
"""

from __future__ import annotations

from dataclasses import dataclass
from operator import itemgetter
from typing import Any

import pyarrow as pa

from ..execution import Execution
from ..handlers.consumers import split_replicas
from ..matching.message_ids import build_execution
from ..order.execution_analysis import MAX_PROCESSES
from ..tables import EVENTS, OTHER
from .datasets import CannotPartition, concatenate
from .ranges import IDENTITY, MAX_IDENTITIES, Ranges

FLAGGED_COLUMNS = ("channel", "key", "group", "end", "batch", "sequence")
"""Some rules depend on whether any event has a value in these columns."""
Identity = tuple[str | None, ...]
identify = itemgetter(*IDENTITY)


@dataclass(frozen=True)
class Directory:
    """`EVENTS` with each identity: in `head` in the order of their first events, and in `tail` of their last."""

    head: pa.Table
    tail: pa.Table
    execution: Execution  # of `head`
    process_of: dict[Identity, int]

    def surround(self, table: pa.Table) -> tuple[pa.Table, slice]:
        """Return some events between `head` and `tail`, with the replicas named apart, and where they are."""
        own = slice(self.head.num_rows, self.head.num_rows + table.num_rows)
        return split_replicas(concatenate([self.head, table, self.tail])), own


def build_directory(ranges: Ranges) -> Directory:
    """Return the directory of an execution that has events. Raises CannotPartition."""
    surveys = list(ranges.surveys.values())
    firsts: dict[Identity, dict[str, Any]] = {}
    lasts: dict[Identity, tuple[int, int]] = {}
    for number, survey in enumerate(surveys):
        for row in sorted(survey["identities"], key=itemgetter("first")):
            firsts.setdefault(identify(row), row)
            lasts[identify(row)] = number, row["last"]
    destinations = list(dict.fromkeys(name for survey in surveys for name in survey["destinations"]))
    too_many = CannotPartition(f"it has more than {MAX_PROCESSES:,} processes")
    if max(len(firsts), len(destinations)) > MAX_IDENTITIES:
        raise too_many
    common = {name: one["examples"][name] for one in surveys for name in FLAGGED_COLUMNS if name in one["examples"]}
    # The latest time shows the unit of all times.
    common |= {"kind": OTHER, "time": max((one["times"]["latest"] for one in surveys if one["times"]), default=None)}
    rows = [row | common for row in firsts.values()]
    files = [file for survey in surveys for file in survey["files"]]
    rows += [rows[0] | {"destinations": [name]} for name in destinations]
    rows += [rows[0] | {"file": file} for file in (min(files), max(files))]
    head = pa.Table.from_pylist(rows, EVENTS)
    tail = pa.Table.from_pylist([firsts[one] | common for one in sorted(lasts, key=lasts.__getitem__)], EVENTS)
    execution = build_execution("", split_replicas(head), [])
    if len(execution.processes) > MAX_PROCESSES:
        raise too_many
    return Directory(head, tail, execution, dict(zip(firsts, execution.process.tolist(), strict=False)))
