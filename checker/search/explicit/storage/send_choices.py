"""Numbers the destination sets among which a process may choose, and writes a scenario as arrays for the kernels."""

__lazy_modules__ = ["precede.checker.core.scenario"]

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.scenario import Scenario, required_arrivals
from .settings import ScenarioMasks
from .tables import Array


def number_destination_sets(bounds: Bounds, scenario: Scenario | None) -> tuple[list[frozenset[int]], Array]:
    """Return all possible destination sets, and per process the numbers of those it may choose (padded with -1)."""
    allowed = {p: [] if scenario else list(bounds.destination_sets(p)) for p in range(1, bounds.processes + 1)}
    for message in scenario.messages if scenario else ():
        if message.dests not in allowed[message.sender]:
            allowed[message.sender].append(message.dests)
    sets = sorted({dests for own in allowed.values() for dests in own}, key=lambda dests: (len(dests), sorted(dests)))
    choices = np.full((bounds.processes, max(len(own) for own in allowed.values())), -1, np.int32)
    for process, own in allowed.items():
        for choice, dests in enumerate(own):
            choices[process - 1, choice] = sets.index(dests)
    return sets, choices


def message_bit(message: MessageId, per_process: int) -> int:
    """Return the position of the bit that stands for a message in masks."""
    return (message[0] - 1) * per_process + message[1] - 1


def build_scenario_masks(
    bounds: Bounds, scenario: Scenario | None, sets: list[frozenset[int]], choices: Array
) -> ScenarioMasks:
    """Return a scenario as arrays for the kernels; their field `on` is empty if there is no scenario."""
    messages = bounds.processes * bounds.per_process
    words = -(-messages // 64)
    if scenario is None:
        none = np.zeros((1, 1, words), np.uint64)
        return ScenarioMasks(np.zeros(0, np.uint8), np.zeros((1, 1), np.int32), none, none)
    choice = np.full((bounds.processes, bounds.per_process), -1, np.int32)
    after = np.zeros((bounds.processes, bounds.per_process, words), np.uint64)
    arrived = np.zeros((bounds.processes, messages, words), np.uint64)

    def add(mask: Array, message: MessageId) -> None:
        bit = message_bit(message, bounds.per_process)
        mask[bit >> 6] |= np.uint64(1) << np.uint64(bit & 63)

    for message in scenario.messages:
        own = choices[message.sender - 1].tolist()
        choice[message.sender - 1, message.number - 1] = own.index(sets.index(message.dests))
        for earlier in message.after:
            add(after[message.sender - 1, message.number - 1], earlier)
        for process in message.dests:
            for earlier in required_arrivals(scenario, process, message.id, bounds.channel):
                add(arrived[process - 1, message_bit(message.id, bounds.per_process)], earlier)
    return ScenarioMasks(np.ones(1, np.uint8), choice, after, arrived)
