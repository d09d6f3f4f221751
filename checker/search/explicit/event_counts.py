"""Counts the distinct sends, deliveries and steps that a search reached, to detect vacuous results.

A result is *vacuous* if a property holds only because nothing tested it: a model that never delivers keeps causal
order. After a search, the engines call `weigh_evidence`, which turns such a "holds" into "incomplete". The search does
not count events as it goes; they are read off the causal pasts of the local states that it has reached.
"""

# mypy: disable-error-code="no-any-return"

from collections.abc import Iterable

import numpy as np

from precede.checker.core.result import EventCounts, PropertyResult
from precede.checker.core.vacuity import downgrade_vacuous
from precede.checker.support.native.arrays import Bytes, Int32s
from precede.checker.support.native.kernels import kernel
from .checks.property_monitors import Properties, PropertyMonitor
from .state_space import StateSpace
from .steps.causal_pasts import has_bit
from .storage.tables import Array, Pasts, Sends


def weigh_evidence(
    results: Iterable[PropertyResult], properties: Properties, monitor: PropertyMonitor, is_reached: Array
) -> tuple[tuple[PropertyResult, ...], EventCounts]:
    """Return the verdicts after `downgrade_vacuous`, and the events. `is_reached` is a mask of the local states."""
    events, evidence = count_events(monitor.space, is_reached), monitor.collect_evidence(is_reached)
    results = downgrade_vacuous(results, properties, events, monitor.space.calls.model, evidence)
    return tuple(map(monitor.global_monitor.qualify_result, results)), events


def count_events(space: StateSpace, local_states: Array) -> EventCounts:
    """Count the events in the pasts of these local states, given as numbers or as a boolean mask.

    A send is identified by its message and its causal past, a delivery by the send and the receiver. A search that
    merges similar sends, by abstracting their pasts or by symmetry, counts one of each kind.
    """
    past = space.locals.past[: int(space.locals.size[0])][local_states]
    events = int(space.sends.size[0])
    sent, delivered = np.zeros(events, np.uint8), np.zeros((events, space.processes), np.uint8)
    mark_events(past, space.pasts, space.sends, space.per_process, sent, delivered)
    return EventCounts(
        sends=int(np.count_nonzero(sent[1:])),
        deliveries=int(np.count_nonzero(delivered)),
        steps=max(0, len(past) - space.processes),
    )


def may_have_refused_send(space: StateSpace) -> bool:
    """Return whether any call of the model so far may have refused a send; a rendezvous needs receipts too."""
    caches = [space.send_cache]
    if space.calls.channel_rule == "rendezvous":
        if space.bounds.crashes:
            return True
        caches.append(space.receive_cache)
    # A cache is a hash map, in which the key 0 marks a free slot and a negative value a refusal.
    return any(np.any(cache.values[cache.keys != 0] < 0) for cache in caches)


@kernel
def mark_events(wanted: Int32s, pasts: Pasts, sends: Sends, per_process: int, sent: Bytes, delivered: Bytes) -> None:
    """For each past in `wanted`, mark its owner's newest send in `sent` and its owner's deliveries in `delivered`.

    `sent` is indexed by send event (0: none), and `delivered` by send event and receiver. `per_process` is the most
    messages that one process may send.
    """
    for past in wanted:
        owner = pasts.owner[past]
        sent[pasts.newest[past, owner]] = 1
        for sender in range(pasts.newest.shape[1]):
            event = pasts.newest[past, sender]
            while event > 0:
                if has_bit(pasts.own[past], sender * per_process + sends.number[event] - 1):
                    delivered[event, owner] = 1
                event = pasts.newest[sends.past[event], sender]
