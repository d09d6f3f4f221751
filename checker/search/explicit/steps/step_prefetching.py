"""Kernels that start loading what `local_steps.build_steps` will need a few entries later. They change no result.

Building a step mostly waits for memory, and each address depends on the load before it: a local state leads to its
past, the past to a slot of a hash index, and the slot to the entries that are compared. So each of these stages runs
further ahead than the next. The slots are predicted for the usual steps: a receipt that delivers just its message, and
a send that is new and delivers nothing. A wrong prediction costs a useless load. Start at `prefetch_entries`.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Int32s, Word
from precede.checker.support.native.kernels import inlined, prefetch
from ..storage.hashing import fold, mix
from ..storage.interning import hash_local, hash_packet
from ..storage.step_tables import ModelTables, StepBatch
from ..storage.tables import (
    COPY_COUNT,
    DEPENDS,
    FIRST_COPY,
    FIRST_DELIVERY,
    STATE,
    CallResults,
    LocalStates,
    Pasts,
    Sends,
    SpaceTables,
)
from .causal_pasts import bit_in_word, bit_of, hash_send, newest_after_delivery

NEGATIVE_INDICES = False

STAGE_DISTANCE = 4
"""The number of entries by which each stage is ahead of the next."""


@inlined
def prefetch_arguments(work: StepBatch, index: int, sends: Sends, locals: LocalStates, answers: CallResults) -> None:
    """Start loading the local state, the received send event and the model's answer of an entry."""
    local, event, answer = work.local[index], work.event[index], work.answer[index]
    prefetch(locals.past, local)
    prefetch(locals.held, local)
    prefetch(locals.earlier, local)
    prefetch(sends.past, event)
    prefetch(sends.dests, event)
    prefetch(sends.sender, event)
    prefetch(sends.number, event)
    prefetch(sends.earlier, event)
    prefetch(sends.before, event)
    prefetch(sends.known_as, event)
    prefetch(answers.rows, answer)


@inlined
def prefetch_past(pasts: Pasts, past: int) -> None:
    """Start loading the fields in which a causal past records the sends that it knows."""
    prefetch(pasts.newest, past)
    prefetch(pasts.known, past)
    prefetch(pasts.cover, past)


@inlined
def predict_past_hash(pasts: Pasts, sends: Sends, per_process: int, past: int, delivered: int, sent: int) -> Word:
    """Return the hash of the past after delivering the event `delivered`, or if that is 0, after sending `sent`.

    It repeats the hash with which pasts are interned: of the process, its list of events (`timeline`), the `newest`
    known send of each process, and the mask of its `own` deliveries, in which each message has one bit.
    """
    owner = pasts.owner[past]
    hash = fold(fold(np.uint64(1), owner), pasts.timeline[past])
    for process in range(pasts.newest.shape[1]):
        if delivered > 0:
            hash = fold(hash, newest_after_delivery(pasts, sends, past, delivered, process))
        else:
            hash = fold(hash, sent if process == owner else pasts.newest[past, process])
    bit = bit_of(sends, per_process, delivered)  # -1 for the event 0
    for word in range(pasts.own.shape[1]):
        hash = mix(hash, pasts.own[past, word] | bit_in_word(bit, word))
    return hash


@inlined
def prefetch_slot(table: Int32s, hash: Word) -> Word:
    """Start loading the slot of a hash index at which the search for `hash` begins, and return that slot."""
    slot = hash & np.uint64(len(table) - 1)
    prefetch(table, slot)
    return slot


@inlined
def prefetch_slots(space: SpaceTables, model: ModelTables, work: StepBatch, index: int, sent: int) -> None:
    """Start loading the slots that an entry will search. If it is a send, `sent` is its predicted event."""
    pasts, sends, locals, answers = space.pasts, space.sends, space.locals, model.answers
    local, event, answer = work.local[index], work.event[index], work.answer[index]
    past, earlier = locals.past[local], locals.earlier[local]
    past_hash = predict_past_hash(pasts, sends, space.rules.per_process, past, event, sent)
    work.past_slot[index] = prefetch_slot(pasts.table, past_hash)
    local_hash = hash_local(past_hash, answers.rows[answer, STATE], locals.held[local], earlier)
    work.local_slot[index] = prefetch_slot(locals.table, local_hash)
    # A send also looks up its event, and each packet (copy) in the model's answer.
    if event == 0:
        prefetch_slot(sends.table, hash_send(past, work.dests[index], answers.rows[answer, DEPENDS], earlier))
        first = answers.rows[answer, FIRST_COPY]
        for place in range(first, first + answers.rows[answer, COPY_COUNT]):
            prefetch_slot(space.packets.table, hash_packet(sent, model.copied.items[place], 0))


@inlined
def prefetch_compared(struct: Pasts | LocalStates, slot: int) -> None:
    """Start loading the hashes of the entries of a table that a search from `slot` compares."""
    while struct.table[slot] != 0:
        prefetch(struct.hash, struct.table[slot] - 1)
        slot = (slot + 1) & (len(struct.table) - 1)


@inlined
def prefetch_entries(space: SpaceTables, model: ModelTables, work: StepBatch, index: int, end: int) -> None:
    """Run each stage for its entry of `work`, just before the entry `index` is built. Entries stop at `end`."""
    pasts, sends, locals, answers = space.pasts, space.sends, space.locals, model.answers
    # Four stages, the furthest first: the arguments, their pasts, the slots of the indices, and the entries there.
    ahead = index + 4 * STAGE_DISTANCE
    if ahead < end and work.answer[ahead] >= 0:
        prefetch_arguments(work, ahead, sends, locals, answers)
    ahead -= STAGE_DISTANCE
    if ahead < end and work.answer[ahead] >= 0:
        past = locals.past[work.local[ahead]]
        prefetch(pasts.owner, past)
        prefetch(pasts.timeline, past)
        prefetch(pasts.own, past)
        prefetch_past(pasts, past)
        prefetch_past(pasts, sends.past[work.event[ahead]])
        answer = work.answer[ahead]
        prefetch(model.delivered.items, answers.rows[answer, FIRST_DELIVERY])
        # What the next model state says must still be delivered, which the property Minimality reads.
        prefetch(model.state_facts.strange, answers.rows[answer, STATE])
        prefetch(model.state_facts.asserted, answers.rows[answer, STATE])
    ahead -= STAGE_DISTANCE
    if ahead < end and work.answer[ahead] >= 0:
        sent = sends.size[0] + ahead - index  # if every entry before it is a new send too
        prefetch_slots(space, model, work, ahead, sent)
    ahead -= STAGE_DISTANCE
    if ahead < end and work.answer[ahead] >= 0:
        prefetch_compared(pasts, work.past_slot[ahead])
        prefetch_compared(locals, work.local_slot[ahead])
