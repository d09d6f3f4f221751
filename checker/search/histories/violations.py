"""Kernels that record the violating steps of single processes, and the step that first led to each local state.

A closure keeps no runs, so a violating step is only a candidate violation, for which `confirmation` must find a real
run. The step that first led to a local state is its *origin step*. The same pass records it in `entries`, because it
helps `index` to find the states that can coexist with that one. The local states from `first_new` on are the new ones.

For each property bit, the steps with the lowest *cost* are kept (`past_sizes.count_past_events`), since their runs
are probably the shortest.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from ..explicit.checks.local_checks import NEEDLESS_DELAY
from ..explicit.steps.abstraction_levels import FULL
from ..explicit.steps.local_steps import WAITS_NEEDLESSLY
from ..explicit.storage.tables import LocalStates, SpaceTables
from .past_sizes import count_past_events
from .tables import LocalEntries

PROPERTY_BITS = 31
"""The flags of a step are the bits of a non-negative int32."""
MAX_CANDIDATES = 64
"""The number of violating steps stored for each property bit. With light pasts the cheapest may be in no run."""

SEND_STEP = -1
INTERNAL_STEP = -2
"""Stored instead of the packet when the violating step is a send or an internal step."""
NO_STATE = -1
"""Stored instead of the state after a step when the packet waits."""
NO_PACKET = 0


class ViolationLog(NamedTuple):
    """For each property bit, the cheapest violating steps: `confirmation` looks for real runs that take them."""

    met: Int64s  # [bit]: the number of violating steps found
    kept: Int64s  # [bit]: how many of them are stored in the arrays below
    cost: Int32s  # [bit, rank], cheapest first, like the arrays below
    local: Int32s  # the local state before the step
    packet: Int32s  # the packet received, SEND_STEP or INTERNAL_STEP
    after: Int32s  # the local state after the step; NO_STATE if the packet waits


def new_violation_log() -> ViolationLog:
    """Return an empty log of violations."""
    candidates = (np.zeros((PROPERTY_BITS, MAX_CANDIDATES), np.int32) for _ in range(4))
    return ViolationLog(np.zeros(PROPERTY_BITS, np.int64), np.zeros(PROPERTY_BITS, np.int64), *candidates)


@kernel
def record_violation(log: ViolationLog, bits: int, cost: int, local: int, packet: int, after: int) -> None:
    """Record a violating step for each property in `bits`, if it is among the cheapest."""
    for bit in range(PROPERTY_BITS):
        if (bits >> bit) & 1 == 0:
            continue
        log.met[bit] += 1
        is_full = log.kept[bit] == MAX_CANDIDATES
        if is_full and cost >= log.cost[bit, MAX_CANDIDATES - 1]:
            continue
        if not is_full:
            log.kept[bit] += 1
        rank = log.kept[bit] - 1  # the last place, which the new step takes from the dearest if the log is full
        while rank > 0 and log.cost[bit, rank - 1] > cost:  # insertion sort; of equal costs the earlier stays first
            log.cost[bit, rank] = log.cost[bit, rank - 1]
            log.local[bit, rank] = log.local[bit, rank - 1]
            log.packet[bit, rank] = log.packet[bit, rank - 1]
            log.after[bit, rank] = log.after[bit, rank - 1]
            rank -= 1
        log.cost[bit, rank] = cost
        log.local[bit, rank] = local
        log.packet[bit, rank] = packet
        log.after[bit, rank] = after


@kernel
def record_initial(log: ViolationLog, locals: LocalStates, processes: int) -> None:
    """Record the violations in the initial local states."""
    cost = 0
    for local in range(processes):  # they are numbered like their processes
        record_violation(log, locals.flags[local], cost, local, INTERNAL_STEP, local)


@inlined
def compute_cost(space: SpaceTables, local: int, received: int, after: int) -> int:
    """Return the cost of a step from `local` to `after` that receives the packet `received`, or NO_PACKET."""
    if received == NO_PACKET:
        return count_past_events(space, space.locals.past[after], NO_PACKET)
    own_delivery = 1 if space.sends.level[0] == FULL else 0
    return count_past_events(space, space.locals.past[local], received) + own_delivery


@inlined
def record_steps(
    space: SpaceTables, entries: LocalEntries, log: ViolationLog, first_new: int, local: int, packet: int, step: int
) -> None:
    """Record the violations of a step and its alternatives, and the origin of local states from `first_new` on.

    The step starts in `local`. `packet` is the packet that it receives, SEND_STEP or INTERNAL_STEP.
    """
    steps, locals = space.steps, space.locals
    received = NO_PACKET if packet < 0 else packet
    while step >= 0:
        after = steps.next[step]
        if after >= first_new:
            if entries.origin[after] == 0:  # none is recorded yet
                entries.origin[after] = entries.frontier[local]
                entries.received[after] = space.packets.event[received]
            locals.reached[after] = 1
        if steps.flags[step] != 0:
            record_violation(log, steps.flags[step], compute_cost(space, local, received, after), local, packet, after)
        step = steps.alternative[step]


@kernel
def record_receives(
    space: SpaceTables, entries: LocalEntries, log: ViolationLog, first_new: int, pairs: Int32s, results: Int64s
) -> None:
    """Record the receipts of pairs. `results` has each pair's first step, WAITS or WAITS_NEEDLESSLY."""
    for index in range(len(results)):
        local, packet = pairs[index, 0], pairs[index, 1]
        step = results[index]
        if step == WAITS_NEEDLESSLY:
            cost = count_past_events(space, space.locals.past[local], packet)
            record_violation(log, NEEDLESS_DELAY, cost, local, packet, NO_STATE)
        record_steps(space, entries, log, first_new, local, packet, step)


@kernel
def record_sends(space: SpaceTables, entries: LocalEntries, log: ViolationLog, first_new: int, wanted: Int32s) -> None:
    """Record the send steps of the local states `wanted`, and mark the packets that they transmit as reached."""
    steps = space.steps
    for local in wanted:
        for choice in range(space.system.width):
            step = space.send_steps.items[space.locals.sends[local] + choice]
            record_steps(space, entries, log, first_new, local, SEND_STEP, step)
            while step >= 0:
                for item in range(steps.first[step], steps.first[step] + steps.length[step]):
                    space.packets.reached[space.local_packets.items[item]] = 1
                step = steps.alternative[step]


@kernel
def record_internals(
    space: SpaceTables, entries: LocalEntries, log: ViolationLog, first_new: int, wanted: Int32s
) -> None:
    """Record the internal steps of the local states `wanted`."""
    for local in wanted:
        record_steps(space, entries, log, first_new, local, INTERNAL_STEP, space.locals.internal[local])
