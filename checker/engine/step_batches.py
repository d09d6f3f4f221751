"""Kernels that prepare batches of local steps (`StepBatch`) and store the results."""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from .arrays import CRASHED_ID, find_slot, pair_key
from .compiled import inlined, kernel
from .local_steps import RECEIVING, SENDING, WAITS, WAITS_NEEDLESSLY, is_addressed
from .pasts import is_deliverable, is_delivered

INCARNATION_FACTOR = 2048
"""The factor of the incarnation in `next_number`; larger than any message number."""


@kernel
def prepare_receives(pairs, answered, pasts, sends, locals, packets, rules, work):
    """Fill `work` with the receipts of (local state, packet) pairs."""
    for index in range(len(work.local)):
        local = pairs[index, 0]
        packet = pairs[index, 1]
        event = packets.event[packet]
        past = locals.past[local]
        work.local[index] = local
        work.hand[index] = event
        work.kind[index] = RECEIVING
        work.answer[index] = -1
        work.result[index] = WAITS
        if locals.model[local] == CRASHED_ID:
            continue
        answer = answered.values[find_slot(answered.keys, pair_key(locals.model[local], packets.copy[packet]))]
        work.answer[index] = answer
        if (
            answer < 0
            and event > 0
            and is_addressed(rules, sends, event, packets.to[packet])
            and not is_delivered(pasts, sends, rules.per_process, past, event)
            and is_deliverable(pasts, sends, past, event)
        ):
            work.result[index] = WAITS_NEEDLESSLY


@kernel
def store_receive_steps(pairs, known_steps, results):
    """Store the results of receipts in the map of local steps."""
    for index in range(len(results)):
        key = pair_key(pairs[index, 0], pairs[index, 1])
        known_steps.values[find_slot(known_steps.keys, key)] = results[index]


@inlined
def next_number(locals, local):
    """Return the number that the model sees on the next message, plus INCARNATION times the incarnation."""
    return locals.sent[local] + 1 - locals.earlier[local] + INCARNATION_FACTOR * locals.earlier[local]


@kernel
def send_key(model, number, owner, choice, choices):
    """Return the cache key of one call of the model's `send`."""
    return pair_key(model, (number * choices.shape[0] + owner) * choices.shape[1] + choice)


@kernel
def prepare_sends(wanted, answered, pasts, locals, choices, work):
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
