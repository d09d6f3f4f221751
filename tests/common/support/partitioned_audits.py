"""Audits a log both whole and in tiny partitions, without Spark, and compares the findings."""

import json
import random
from collections import Counter
from typing import NamedTuple

import numpy as np
import pytest

import precede
from precede.checker.audit import execution_audit, runner
from precede.checker.audit.distributed import partitioning
from precede.checker.audit.distributed.audit import audit_in_partitions
from precede.checker.audit.distributed.datasets import Block, CannotPartition, drop_empty_columns, set_columns
from precede.checker.audit.distributed.findings import NO_PAIRS
from tests.common.support.audit_comparison import list_differences, select_findings
from tests.common.support.memory_datasets import MemoryDataset


class Partitioned(NamedTuple):
    result: object  # of `precede.audit`, in partitions
    largest: Counter  # see `MemoryDataset`
    refusals: list  # why executions were audited whole


def assert_same_in_partitions(log, partition_size, has_row_order=True, **options):
    """Without a `partition_size`, each execution gets three partitions."""
    largest, refusals = Counter(), []

    def audit(name, table, options):
        patches.setattr(partitioning, "PARTITION_EVENTS", size := partition_size or len(table) // 3 + 1)
        options = options._replace(rules=options.rules._replace(has_row_order=has_row_order), needs_costs=False)
        whole, rows = execution_audit.audit(name, table, options), set_columns(table, serial=np.arange(len(table)))
        # Blocks from different partitions need no shuffle if they are in order. Every other log has such blocks.
        starts = range(0, len(rows), size)
        blocks = [Block("rows", at if len(rows) % 2 else 0, drop_empty_columns(rows[at : at + size])) for at in starts]
        random.Random(0).shuffle(blocks)
        expected = select_findings(json.loads(whole["document"]))
        try:
            row = audit_in_partitions(name, MemoryDataset(blocks, largest), len(rows), options, lambda text: None)
        except CannotPartition as refusal:
            assert "before their own sends" not in str(refusal) or "cycle" in expected["problem_counts"]
            if str(refusal) == NO_PAIRS:  # the partitions were checked, so this is their finding
                assert not expected["ordered_pairs"]
            else:
                refusals.append(str(refusal))
            return whole
        found = select_findings(json.loads(row["document"]))
        for document in (found, expected):  # a partition may see another cause
            document["why_no_pairs"] = document["why_no_pairs"] is not None
        differences = list(list_differences(found, expected))
        assert not differences, "\n".join([name, *differences[:12]])
        return row

    with pytest.MonkeyPatch.context() as patches:
        patches.setattr(runner, "audit", audit)
        return Partitioned(precede.audit(log, **options), largest, refusals)
