"""Fetch the few messages that show the first violations, so that the driver can describe and draw them as usual.

These are the early message, the overtaken one, and a shortest causal chain between their sends. A breadth-first search
finds the chains of all examples at once, with one pass over the slices for each message of a chain.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import find_firsts
from ..execution import Array
from ..handlers.handler_order import Pairs
from ..order.analysis import Analysis
from ..order.execution_analysis import classify
from ..order.handler_analysis import keep_only, record_early_copies
from .datasets import Block, Dataset, build_report, merge_blocks
from .findings import Example
from .messages import Messages
from .partition_handlers import PartitionHandlers
from .partitioning import find_indices

UNREACHED = np.iinfo(np.int32).max
MAX_CHAIN = 4
"""Longer chains are searched for only while no example has one."""


class _Reached(NamedTuple):
    """The first position of a process that a send has reached so far, and the messages that lead there."""

    position: int
    chain: tuple[int, ...] = ()


class _Link(NamedTuple):
    """A delivery that extends a chain."""

    position: int
    process: int
    sender: int
    message: int


def find_chains(slices: Dataset, examples: Sequence[Example], processes: int) -> dict[Example, tuple[int, ...]]:
    """Return for each example the messages that lead from the late send to the early one. See also `MAX_CHAIN`."""
    chains: dict[Example, tuple[int, ...]] = {one: () for one in examples if one.late_sender == one.early_sender}
    # For each open search, how far the late send has reached each process.
    searches = {one: {one.late_sender: _Reached(one.late_sent)} for one in examples if one not in chains}
    length = 0
    while searches and (length < MAX_CHAIN or not chains):
        length += 1
        for example, links in zip(list(searches), _find_links(slices, list(searches.values()), processes), strict=True):
            reach = searches[example]
            reach |= {one.process: _Reached(one.position, (*reach[one.sender].chain, one.message)) for one in links}
            position, chain = reach.get(example.early_sender, _Reached(UNREACHED))
            if position < example.early_sent or not links:  # a chain through a batch need not follow the positions
                chains[example] = chain if links else ()
                del searches[example]
    return chains


def _find_links(slices: Dataset, searches: list[dict[int, _Reached]], processes: int) -> Iterator[list[_Link]]:
    """Yield the links that extend each search. The latest come first, so that earlier ones overwrite them."""
    reached = np.full((len(searches), processes), UNREACHED)
    for row, reach in zip(reached, searches, strict=True):
        row[list(reach)] = [first.position for first in reach.values()]
    reports = slices.select("steps").map(partial(_extend, reached)).collect_reports()
    for search in range(len(searches)):
        yield sorted((_Link(*link) for _, report in reports for link in report[search]), reverse=True)


def _extend(reached: Array, block: Block) -> Iterator[Block]:
    """Report, for each search and process, the first delivery that reaches it earlier with one more message."""
    deliveries = block.table.filter(pc.invert(block.table["is_send"]))
    names = ("position", "process", "sender", "message", "sent")
    position, process, sender, message, sent = (deliveries[name].to_numpy() for name in names)
    links = []
    for first_reached in reached:
        rows = np.flatnonzero((sent >= first_reached[sender]) & (position < first_reached[process]))
        rows = rows[find_firsts(process[rows].astype(np.uint16))]
        links.append(np.stack([column[rows] for column in (position, process, sender, message)], axis=1).tolist())
    yield build_report(block.partition, links)


def analyse_excerpt(
    name: str, messages: Messages, ids: Sequence[int], early: Sequence[Example], early_fifo: Sequence[Example]
) -> Analysis:
    """Return an analysis of the messages `ids`, with their crown and the simplest of the given examples."""
    analysis = Analysis(name)
    if not ids:
        return analysis
    rows = merge_blocks(messages.blocks.select("rows").map(partial(_select, pa.array(ids, pa.int64()))).collect())
    handlers, rules = PartitionHandlers(messages.facts, rows, senders={}, totals={}), messages.facts.rules

    def to_pairs(examples: Sequence[Example]) -> Pairs:
        event, other, late = np.array([(one.event, one.other, one.late) for one in examples]).reshape(-1, 3).T
        other = np.where(other < 0, -1, find_indices(other, handlers.rank))
        return Pairs(find_indices(event, handlers.rank), other, find_indices(late, handlers.ids))

    analysis.handlers, analysis.order = handlers, handlers.order
    analysis.execution, analysis.paired = handlers.execution, handlers.paired
    analysis.check.early, analysis.check.early_fifo = to_pairs(early or early_fifo), to_pairs(early_fifo)
    keep_only(analysis, handlers, handlers.choose(per_key=bool(rules.key)))
    record_early_copies(analysis)
    classify(analysis)
    if analysis.crown:  # other slices may have a smaller one, but no crown has fewer than two messages
        analysis.crown = analysis.crown._replace(exact=len(analysis.crown.messages) == 2)
    return analysis


def _select(ids: pa.Array, block: Block) -> Iterator[Block]:
    if block.table.num_rows:
        yield block._replace(table=block.table.filter(pc.is_in(block.table["message"], ids)))
