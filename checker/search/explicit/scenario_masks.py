"""Encodes destination sets as numbers, and a scripted scenario as the bit masks that the kernels read."""

from __future__ import annotations

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.scenario import Scenario, required_arrivals
from .enabled_actions import ScenarioMasks
from .tables import Array


def number_destination_sets(bounds: Bounds, scenario: Scenario | None) -> tuple[list[frozenset[int]], Array]:
    """Return all possible destination sets, and per process the numbers of those it may choose (padded with -1)."""
    if scenario is None:
        allowed = {p: list(bounds.destination_sets(p)) for p in range(1, bounds.processes + 1)}
    else:
        allowed = {p: [] for p in range(1, bounds.processes + 1)}
        for message in scenario.messages:
            if message.dests not in allowed[message.sender]:
                allowed[message.sender].append(message.dests)
    sets = sorted({dests for own in allowed.values() for dests in own}, key=lambda dests: (len(dests), sorted(dests)))
    choices = np.full((bounds.processes, max(len(own) for own in allowed.values())), -1, np.int32)
    for process, own in allowed.items():
        for choice, dests in enumerate(own):
            choices[process - 1, choice] = sets.index(dests)
    return sets, choices


def build_scenario_masks(
    bounds: Bounds, scenario: Scenario | None, sets: list[frozenset[int]], choices: Array
) -> ScenarioMasks:
    """Return the masks of a scenario; their field `on` is empty if there is no scenario."""
    slots = bounds.processes * bounds.per_process
    words = -(-slots // 64)
    if scenario is None:
        none = np.zeros((1, 1, words), np.uint64)
        return ScenarioMasks(np.zeros(0, np.uint8), np.zeros((1, 1), np.int32), none, none)
    choice = np.full((bounds.processes, bounds.per_process), -1, np.int32)
    after = np.zeros((bounds.processes, bounds.per_process, words), np.uint64)
    arrived = np.zeros((bounds.processes, slots, words), np.uint64)

    def slot_of(message: MessageId) -> int:
        return (message[0] - 1) * bounds.per_process + message[1] - 1

    def add(mask: Array, message: MessageId) -> None:
        slot = slot_of(message)
        mask[slot >> 6] |= np.uint64(1) << np.uint64(slot & 63)

    for message in scenario.messages:
        own = choices[message.sender - 1].tolist()
        choice[message.sender - 1, message.number - 1] = own.index(sets.index(message.dests))
        for earlier in message.after:
            add(after[message.sender - 1, message.number - 1], earlier)
    for message in scenario.messages:
        for process in message.dests:
            for earlier in required_arrivals(scenario, process, message.id, bounds.channel):
                add(arrived[process - 1, slot_of(message.id)], earlier)
    return ScenarioMasks(np.ones(1, np.uint8), choice, after, arrived)
