"""Decide from the slices whether an execution could have run with synchronous messages (see `order.crowns`).

It could unless it has a crown. A crown within one slice is one of the execution, and nearly every long log has such a
crown. If no slice has one, each message becomes a rendezvous: before it is sent, each of its receivers tells the sender
that it is ready. The execution has a crown exactly if that creates a causal cycle, which `vector_clocks` detects.
"""

from collections.abc import Iterator

import numpy as np
import pyarrow as pa

from ..execution import Execution
from ..matching.message_pairs import EventOrder, Pairing, order_events, pair_messages
from ..order.crowns import find_smallest_crown, remove_synchronous_messages
from .datasets import Block, Dataset, Streams, build_report, set_columns
from .partitioning import scatter
from .vector_clocks import NOT_CHECKED, CausalCycle, SliceFlow, build_bare_execution, compute_clocks, prepare_flow


def _pair(steps: pa.Table) -> tuple[Execution, Pairing, EventOrder]:
    # A crown consists of delivered messages, so other steps cannot be part of one.
    steps = steps.select(["process", "role", "message"]).filter(steps["is_paired"])
    execution = build_bare_execution(*(column.to_numpy() for column in steps.columns))
    paired = pair_messages(execution)
    return execution, paired, order_events(execution, paired)


def has_crown(steps: pa.Table) -> bool:
    """Return whether the steps of a slice contain a crown."""
    # A message of a crown waits for another of it, so removing all that can be instantaneous leaves it behind.
    remaining, _ = remove_synchronous_messages(*_pair(steps))
    return bool((remaining >= 0).any())


def find_crown(slices: Dataset, number: int) -> list[int]:
    """Return the messages of a crown, and of its chains, in a slice that has one."""

    def search(block: Block) -> Iterator[Block]:
        if block.partition == number:
            execution, paired, order = _pair(block.table)
            crown = find_smallest_crown(execution, paired, order)
            assert crown is not None
            involved = [*crown.messages, *(message for chain in crown.chains for message in chain)]
            yield build_report(number, execution.messages.take(involved).to_pylist())

    [(_, messages)] = slices.select("steps").map(search).collect_reports()
    return list(messages)


def allows_rendezvous(slices: Dataset, count: int, size: int) -> bool:
    """Return whether all messages between different processes can be instantaneous."""
    prepared = slices.select("steps").map(_announce).reduce(_prepare, count).cache()
    try:
        # Only the cycle matters. The real messages alone form none, so it must pass through a "ready".
        compute_clocks(prepared, count, size)
    except CausalCycle:
        return False
    return True


def _announce(block: Block) -> Iterator[Block]:
    """Yield the steps, and for each remote delivery a message "ready" from its process to the sender.

    "Ready" is sent just before the delivery, and delivered just before the send: it takes their positions, and its
    negative id sorts it first.
    """
    paired = block.table.filter(block.table["is_paired"])
    position, rank, sender, send_position, home = (
        paired[name].to_numpy() for name in ("position", "rank", "sender", "sent", "home")
    )
    steps = paired.select(["process", "position", "message", "is_send", "home"])
    yield Block("steps", block.partition, set_columns(steps, number=position + 1))
    # A send is its own `sender`, so this selects deliveries. It leaves out those to oneself, whose "ready" would always
    # close a cycle; the test "interrupted" in `slices` decides them.
    is_remote = sender != paired["process"].to_numpy()
    # Ranks are unique and not negative, so each "ready" has an id of its own. It is sent here, so this is its home.
    ready = set_columns(steps, message=-1 - rank, home=np.full(len(steps), block.partition, np.int32))
    # A `number` counts from 1, since 0 means none. That of a delivery must cover all earlier sends of its process.
    ready_sends = set_columns(ready, is_send=is_remote, number=position + 1)
    ready_deliveries = set_columns(ready, process=sender, position=send_position, number=send_position)
    yield Block("steps", block.partition, ready_sends.filter(is_remote))
    # It must be delivered in the slice that has the real send, or it could not be sorted before that send.
    yield from scatter("steps", ready_deliveries.filter(is_remote), home[is_remote])


def _prepare(number: int, streams: Streams) -> Iterator[Block]:
    # The id breaks the tie of positions. A "ready" that left after its delivery would make every message a cycle.
    steps = streams["steps"].sort_by([(name, "ascending") for name in ("process", "position", "message")])
    # A flow needs these columns, but no key is checked with these clocks.
    steps = set_columns(steps, key_hash=np.full(len(steps), NOT_CHECKED), time=np.zeros(len(steps)))
    if steps.num_rows:
        yield from prepare_flow(number, SliceFlow.from_table(steps))
