"""Kernels (compiled functions) that make sure that the slow Python model is called only once for the same arguments.

The *model* is the user's algorithm. The checker pairs its values with *causal pasts* (the sends that they can know of),
which the model never sees: a *local state* is a model state plus a past, and a packet is the model's own packet
(`copy`) plus a past. So a thousand (local state, packet) `pairs` that differ only in their pasts need one call.
`StateSpace` takes each batch of receipts or sends through three stages:

1. `list_new_*` writes the arguments of the calls that are not cached into `wanted`. Python makes these calls.
2. `cache_*_results` stores in the hash map `answered` the index of each result; negative if the model refuses.
3. `prepare_*` fills `work`, from which `local_steps` builds the step of every local state, now with its past.

All objects are given as indices into tables of parallel arrays: `locals.model[local]` is the model state of a local
state, and `pasts.owner[past]` its process. `choices[p]` lists the destination sets that process p may choose, padded
with -1. A packet that the model refuses WAITS; it WAITS_NEEDLESSLY if causal order would allow its delivery.
"""

# mypy: disable-error-code="no-any-return"

from __future__ import annotations

import numpy as np

from precede.checker.support.native.arrays import Bools, Int32s, Int64s, Word
from precede.checker.support.native.kernels import inlined, kernel, prefetch
from ..steps.causal_pasts import is_addressed, is_deliverable, is_delivered
from ..steps.local_steps import RECEIVING, SENDING, WAITS, WAITS_NEEDLESSLY
from ..storage.step_tables import MissingSteps, StepBatch
from ..storage.tables import (
    CRASHED_ID,
    REQUESTED,
    UNKNOWN,
    IntMap,
    LocalStates,
    Packets,
    Pasts,
    SpaceTables,
    find_slot,
    mix,
    pair_key,
)

NEGATIVE_INDICES = False

INCARNATION_FACTOR = 2048
"""Packs two numbers into one: a message's number, which stays below this factor, and its sender's *incarnation*
(`locals.earlier`, the number of its sends before its last restart)."""

LOOKAHEAD = 8
"""How many pairs ahead the cache of calls is prefetched. The numbers for its key are loaded twice as early."""

MODEL, OWNER, NUMBER, CHOICE = range(4)
"""The columns of a wanted send: the arguments of `send_key`. A wanted receipt has the model state and the copy."""


@inlined
def prefetch_receipt(pairs: Int32s, index: int, answered: IntMap, locals: LocalStates, packets: Packets) -> None:
    """Start loading the local states, packets and cached calls of the pairs that come soon after `index`."""
    soon, later = min(index + LOOKAHEAD, len(pairs) - 1), min(index + 2 * LOOKAHEAD, len(pairs) - 1)
    prefetch(locals.model, pairs[later, 0])
    prefetch(locals.past, pairs[later, 0])
    prefetch(packets.copy, pairs[later, 1])
    prefetch(packets.event, pairs[later, 1])
    key = pair_key(locals.model[pairs[soon, 0]], packets.copy[pairs[soon, 1]])
    slot = mix(np.uint64(0), key) & np.uint64(len(answered.keys) - 1)
    prefetch(answered.keys, slot)
    prefetch(answered.values, slot)


@inlined
def is_due(space: SpaceTables, local: int, packet: int) -> bool:
    """Return whether causal order lets a live process deliver the message of a packet now."""
    pasts, sends, packets, rules = space.pasts, space.sends, space.packets, space.rules
    event, past = packets.event[packet], space.locals.past[local]
    return (
        event > 0
        and is_addressed(rules, sends, event, packets.to[packet])
        and not is_delivered(pasts, sends, rules.per_process, past, event)
        and is_deliverable(pasts, sends, past, event)
    )


@kernel
def mark_due(space: SpaceTables, pairs: Int32s, due: Bools) -> None:
    """Set `due` for the (local state, packet) pairs in which a refusal would be a needless delay."""
    for index in range(len(pairs)):
        local, packet = pairs[index, 0], pairs[index, 1]
        due[index] = space.locals.model[local] != CRASHED_ID and is_due(space, local, packet)


@kernel
def prepare_receives(space: SpaceTables, answered: IntMap, pairs: Int32s, work: StepBatch) -> None:
    """Fill `work` with the receipts of (local state, packet) pairs."""
    locals, packets = space.locals, space.packets
    for index in range(len(work.local)):
        prefetch_receipt(pairs, index, answered, locals, packets)
        local = pairs[index, 0]
        packet = pairs[index, 1]
        work.local[index] = local
        work.event[index] = packets.event[packet]
        work.kind[index] = RECEIVING
        work.answer[index] = -1
        work.result[index] = WAITS
        if locals.model[local] == CRASHED_ID:
            continue
        answer = answered.values[find_slot(answered.keys, pair_key(locals.model[local], packets.copy[packet]))]
        work.answer[index] = answer
        if answer < 0 and is_due(space, local, packet):
            work.result[index] = WAITS_NEEDLESSLY


@kernel
def store_receive_steps(pairs: Int32s, known_steps: IntMap, results: Int64s) -> None:
    """Store the results of receipts in the map of local steps."""
    for index in range(len(results)):
        key = pair_key(pairs[index, 0], pairs[index, 1])
        known_steps.values[find_slot(known_steps.keys, key)] = results[index]


@kernel
def next_number(locals: LocalStates, local: int) -> int:
    """Return the number that the model sees on the next message, plus INCARNATION_FACTOR times the incarnation."""
    return locals.sent[local] + 1 - locals.earlier[local] + INCARNATION_FACTOR * locals.earlier[local]


@kernel
def send_key(model: int, number: int, owner: int, choice: int, choices: Int32s) -> Word:
    """Return the cache key of one call of the model's `send`."""
    return pair_key(model, (number * choices.shape[0] + owner) * choices.shape[1] + choice)


@kernel
def prepare_sends(
    wanted: Int32s, answered: IntMap, pasts: Pasts, locals: LocalStates, choices: Int32s, work: StepBatch
) -> None:
    """Fill `work` with the sends of local states, one entry for each destination set."""
    width = choices.shape[1]
    for index in range(len(work.local)):
        local = wanted[index // width]
        choice = index % width
        owner = pasts.owner[locals.past[local]]
        dests = choices[owner, choice]
        work.local[index] = local
        work.kind[index] = SENDING
        work.dests[index] = dests
        work.answer[index] = -1
        work.result[index] = WAITS
        if dests >= 0 and locals.model[local] != CRASHED_ID:
            number = next_number(locals, local)
            key = send_key(locals.model[local], number, owner, choice, choices)
            work.answer[index] = answered.values[find_slot(answered.keys, key)]


@kernel
def deduplicate_missing(missing: MissingSteps, known_steps: IntMap, locals: LocalStates) -> None:
    """Remove duplicates from the lists of receipts, sends and internal steps in `missing`, in place.

    The first occurrence leaves a mark by which the others are recognised: a key in `known_steps`, or REQUESTED.
    """
    kept = 0
    for index in range(missing.pair_count[0]):
        key = pair_key(missing.pairs[index, 0], missing.pairs[index, 1])
        place = find_slot(known_steps.keys, key)
        if known_steps.keys[place] == np.uint64(0):
            known_steps.keys[place] = key
            known_steps.size[0] += 1
            missing.pairs[kept, 0] = missing.pairs[index, 0]
            missing.pairs[kept, 1] = missing.pairs[index, 1]
            kept += 1
    missing.pair_count[0] = kept
    kept = 0
    for index in range(missing.local_count[0]):
        local = missing.locals[index]
        if locals.sends[local] == UNKNOWN:
            locals.sends[local] = REQUESTED
            missing.locals[kept] = local
            kept += 1
    missing.local_count[0] = kept
    kept = 0
    for index in range(missing.other_count[0]):
        local = missing.others[index]
        if locals.internal[local] == UNKNOWN:
            locals.internal[local] = REQUESTED
            missing.others[kept] = local
            kept += 1
    missing.other_count[0] = kept


@kernel
def list_new_receives(
    pairs: Int32s, count: int, locals: LocalStates, packets: Packets, answered: IntMap, wanted: Int32s
) -> int:
    """Write into `wanted` the distinct uncached (model state, copy) calls among the first `count` pairs. Mark them as
    requested in `answered`, and return their number."""
    found = 0
    for index in range(count):
        prefetch_receipt(pairs, index, answered, locals, packets)
        model = locals.model[pairs[index, 0]]
        copy = packets.copy[pairs[index, 1]]
        key = pair_key(model, copy)
        place = find_slot(answered.keys, key)
        if model != CRASHED_ID and answered.keys[place] == np.uint64(0):
            answered.keys[place] = key
            answered.values[place] = WAITS
            answered.size[0] += 1
            wanted[found, 0] = model
            wanted[found, 1] = copy
            found += 1
    return found


@kernel
def list_new_sends(
    wanted_locals: Int32s,
    count: int,
    locals: LocalStates,
    pasts: Pasts,
    choices: Int32s,
    answered: IntMap,
    wanted: Int32s,
) -> int:
    """Like `list_new_receives`, for every destination set that the owner of each local state may choose."""
    found = 0
    width = choices.shape[1]
    for index in range(count):
        local = wanted_locals[index]
        model = locals.model[local]
        owner = pasts.owner[locals.past[local]]
        number = next_number(locals, local)
        for choice in range(width):
            if choices[owner, choice] < 0 or model == CRASHED_ID:
                continue
            key = send_key(model, number, owner, choice, choices)
            place = find_slot(answered.keys, key)
            if answered.keys[place] == np.uint64(0):
                answered.keys[place] = key
                answered.values[place] = WAITS
                answered.size[0] += 1
                wanted[found, MODEL] = model
                wanted[found, OWNER] = owner
                wanted[found, NUMBER] = number
                wanted[found, CHOICE] = choice
                found += 1
    return found


@kernel
def cache_receive_results(answered: IntMap, wanted: Int32s, values: Int32s) -> None:
    """Cache the results of the calls that `list_new_receives` listed."""
    for index in range(len(wanted)):
        answered.values[find_slot(answered.keys, pair_key(wanted[index, 0], wanted[index, 1]))] = values[index]


@kernel
def cache_send_results(answered: IntMap, wanted: Int32s, values: Int32s, choices: Int32s) -> None:
    """Cache the results of the calls that `list_new_sends` listed."""
    for index in range(len(wanted)):
        call = wanted[index]
        key = send_key(call[MODEL], call[NUMBER], call[OWNER], call[CHOICE], choices)
        answered.values[find_slot(answered.keys, key)] = values[index]
