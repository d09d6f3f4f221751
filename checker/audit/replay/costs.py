"""Compute how much control information each ordering algorithm would have attached to the messages of a log.

This tells a user what enforcing causal order would cost on their own traffic. The log drives the `ALGORITHMS`: they
send when it sends, a copy arrives when the log delivers it, and they hold it back until their delivery condition allows
it. Messages to their own sender are ignored, as not all algorithms support them.

`compute_costs` is the entry point. Short logs run through the algorithms' Python models. Long logs become a `Schedule`
for their kernels from the simulation studies, which are cross-checked against the models. There, copies that the log
never delivers arrive last, and do not count as held.
"""

from collections import deque
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

import numpy as np

from precede.checker.support.errors import PrecedeError
from precede.models import Message, Model, Packet
from precede.models.catalog import CATALOG
from ..arrays import take_or
from ..execution import Array, Execution
from ..matching.message_pairs import EventOrder, Pairing
from ..order.analysis import Analysis
from ..tables import DELIVER, SEND

if TYPE_CHECKING:
    from precede.checker.simulation.workload import Schedule

ALGORITHMS = ("ks", "rst", "ses", "jang")
"""Kshemkalyani and Singhal; Raynal, Schiper and Toueg; Schiper, Eggli and Sandoz; and Jang et al."""
MAX_MODEL_COPIES = 5000
MAX_MODEL_PROCESSES = 60
MAX_MODEL_WORK = 3_000_000
"""The limit on copies times processes squared, which determines the running time of the Python models."""
MAX_MODEL_RETRIES = 30_000
"""How often a Python model may look at held packets again. That number grows with the square of the packets held."""
MAX_KERNEL_PROCESSES = 256
MAX_KERNEL_WORK = 5_000_000_000
"""The limit on copies times processes squared, which determines the running time of the kernels."""
THREADS = 2
"""Threads run in parallel here, because the kernels release the GIL."""
MAX_KERNEL_CELLS = 100_000_000
"""The limit on messages in transit times processes squared, which determines the kernels' memory."""
TOO_LARGE_NOTE = "control information: not computed for so many processes, or so many messages in transit at once"
Traffic = list[tuple[int, Message]]
"""Events as (process, the message that it sends or receives), with processes numbered from 1."""


def compute_costs(analysis: Analysis, compiled: bool = False) -> dict[str, Any]:
    """Return each algorithm's copies and the total, mean and maximum units and bytes.

    An algorithm has None if the log is too large for it, and the result is empty if the log could not be analysed.
    `compiled` selects the compiled algorithms even where the Python models would be fast enough.
    """
    execution, paired, order = analysis.execution, analysis.paired, analysis.order
    if execution is None or paired is None or order is None:
        return {}
    n = len(execution.processes)
    copies = int((paired.copy_end - paired.copy_start).sum())
    if n < 2 or copies == 0:
        return {}
    if not compiled and n <= MAX_MODEL_PROCESSES and copies <= MAX_MODEL_COPIES and copies * n * n <= MAX_MODEL_WORK:
        traffic = _extract_traffic(execution, paired, order)
        costs = {name: _model_cost(CATALOG[name](), n, traffic) for name in ALGORITHMS}
        if all(costs.values()):
            return costs
    return compute_costs_compiled(execution, paired, order, ALGORITHMS) or dict.fromkeys(ALGORITHMS)


def compute_costs_compiled(
    execution: Execution, paired: Pairing, order: EventOrder, algorithms: tuple[str, ...]
) -> dict[str, Any] | None:
    """Like `compute_costs`, with the compiled algorithms. Return None if the execution is too large even for them."""
    n = len(execution.processes)
    if n > MAX_KERNEL_PROCESSES:
        return None
    from precede.checker.simulation.compiled.kernels import most_in_transit

    schedule, is_delivered = _build_schedule(execution, paired, order)
    if len(schedule.dest) * n * n > MAX_KERNEL_WORK or most_in_transit(schedule) * n * n > MAX_KERNEL_CELLS:
        return None
    with ThreadPoolExecutor(THREADS) as threads:
        costs = threads.map(lambda name: _kernel_cost(name, schedule, is_delivered), algorithms)
        return dict(zip(algorithms, costs, strict=True))


def _kernel_cost(name: str, schedule: Schedule, is_delivered: Array) -> dict[str, Any] | None:
    """Return the costs of one compiled algorithm, or None if its simulation fails."""
    from precede.checker.simulation.compiled.kernels import simulate

    try:
        outcome = simulate(name, schedule)
    except PrecedeError, MemoryError:
        return None
    return _summarise_costs(outcome.units, outcome.bytes, int(outcome.buffered[is_delivered].sum()))


def _summarise_costs(units: Any, sizes: Any, held: int) -> dict[str, Any]:
    """Return an algorithm's costs from the units and bytes of each copy, and the number of copies held back."""
    costs: dict[str, Any] = {"copies": len(sizes)}
    for name, values in (("units", units), ("bytes", sizes)):
        total, largest = int(np.sum(values, dtype=np.int64)), int(np.max(values, initial=0))
        costs |= {f"{name}_total": total, f"{name}_mean": total / max(1, len(sizes)), f"{name}_most": largest}
    return costs | {"held": held}


def _list_copies(execution: Execution, paired: Pairing, send_rank: Array) -> Array:
    """Return the copies that have a send and go to another process, sorted by `send_rank`, then by destination."""
    is_used = np.arange(len(paired.to)) < paired.copy_end[paired.message_of]  # `Pairing` reserves spare copies
    sender = execution.process[np.maximum(paired.send[paired.message_of], 0)]
    copies = np.flatnonzero(is_used & (send_rank >= 0) & (paired.to != sender))
    return np.asarray(copies[np.lexsort((paired.to[copies], send_rank[copies]))])


def _build_schedule(execution: Execution, paired: Pairing, order: EventOrder) -> tuple[Schedule, Array]:
    """Return the log as a simulation schedule, with event ranks as times, and a mask of the copies it delivers."""
    from precede.checker.simulation.workload import Schedule, index_within_group, merge_events

    n = len(execution.processes)
    send_rank = take_or(order.rank, paired.send, -1)[paired.message_of]  # of each copy
    copies = _list_copies(execution, paired, send_rank)
    # Number the messages anew, in order. The copies of message i are then `first[i]` to `first[i + 1]`.
    send_ranks, first = np.unique(send_rank[copies], return_index=True)
    events = order.events[send_ranks]
    senders = execution.process[events].astype(np.int32)
    first = np.append(first, [len(copies)]).astype(np.int64)
    message = np.repeat(np.arange(len(send_ranks)), np.diff(first)).astype(np.int32)
    dest = paired.to[copies].astype(np.int32)
    # A copy arrives when the log delivers it, or else after all events.
    delivery_rank = take_or(order.rank, paired.delivered[copies], -1)
    is_delivered = delivery_rank >= 0
    arrived = np.where(is_delivered, delivery_rank, execution.events + np.arange(len(copies))).astype(np.float64)
    # The destinations as bit sets.
    mask = np.zeros((len(send_ranks), (n + 63) // 64), np.uint64)
    np.bitwise_or.at(mask, (message, dest >> 6), np.uint64(1) << (dest & 63).astype(np.uint64))

    schedule = Schedule(
        sender=senders,
        number=(index_within_group(senders.astype(np.int64), n) + 1).astype(np.int32),
        sent=send_ranks.astype(np.float64),
        first=first,
        mask=mask,
        dest=dest,
        message=message,
        delay=arrived - send_ranks[message],
        arrived=arrived,
        measured=np.ones(len(copies), np.bool_),
        events=merge_events(send_ranks.astype(np.float64), arrived),
        # The next five fields describe a random workload, and are placeholders here.
        dependent=np.zeros(0, np.bool_),
        window=(0.0, float(execution.events)),
        seed=0,
        shape=0,
        mean=1.0,
        processes=n,
    )
    return schedule, is_delivered


def _extract_traffic(execution: Execution, paired: Pairing, order: EventOrder) -> Traffic:
    """Return the sends and deliveries in order, with each sender's messages numbered from 1."""
    counts: dict[int, int] = {}
    messages: dict[int, Message] = {}
    traffic: Traffic = []
    for e in order.events.tolist():
        p, m = int(execution.process[e]) + 1, int(execution.message[e])
        if paired.role[e] == SEND:
            dests = frozenset(d + 1 for d in paired.destinations(m)) - {p}
            if dests:
                counts[p] = counts.get(p, 0) + 1
                messages[m] = Message(p, counts[p], dests)
                traffic.append((p, messages[m]))
        elif paired.role[e] == DELIVER and m in messages and messages[m].sender != p:
            traffic.append((p, messages[m]))
    return traffic


def _model_cost(model: Model, n: int, traffic: Traffic) -> dict[str, Any] | None:
    """Run the traffic through a Python model with `n` processes, and return its costs; None if it is too slow."""
    states = {p: model.start(p, n) for p in range(1, n + 1)}
    arrived: dict[int, deque[Packet]] = {p: deque() for p in states}
    in_transit: dict[tuple[int, int, int], Packet] = {}
    units, sizes, held, retries = [], [], 0, 0
    for p, message in traffic:
        if message.sender == p:
            step = _first_step(model.send(states[p], message))
            states[p] = step.state
            for packet in step.packets:
                in_transit[p, message.number, packet.to] = packet
                units.append(model.control_units(packet))
                sizes.append(model.control_bytes(packet))
            continue
        arrived[p].append(in_transit.pop((message.sender, message.number, p)))
        before = len(arrived[p])
        retries += before - 1  # the packets that were waiting are offered again
        if retries > MAX_MODEL_RETRIES:
            return None
        states[p] = _deliver_ready(model, states[p], arrived[p])
        if len(arrived[p]) == before:  # nothing was delivered, so the new packet waits
            held += 1
    return _summarise_costs(units, sizes, held)


def _deliver_ready(model: Model, state: Any, arrived: deque[Packet]) -> Any:
    """Deliver every arrived packet that the model allows, and return the new state."""
    untried = len(arrived)  # in the current state
    while untried:
        packet = arrived.popleft()
        step = _first_step(model.receive(state, packet))
        if step is None:
            arrived.append(packet)
            untried -= 1
        else:
            state, untried = step.state, len(arrived)
    return state


def _first_step(steps: Any) -> Any:
    """Return the model's first step (its default readings are deterministic), or None if it waits."""
    return steps if steps is None or hasattr(steps, "state") else next(iter(steps), None)
