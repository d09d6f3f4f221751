"""Kernels that cache the model's answers, so that the slow Python model is called only once for the same arguments.

The model never sees causal pasts. So a thousand (local state, packet) pairs that differ only in their pasts need one
call. `StateSpace` takes each batch of receipts or sends through three stages:

1. `list_new_*` lists the calls that are not in the cache. Python makes them.
2. `cache_*_results` stores their answers.
3. `prepare_*` fills a `StepBatch`, from which `local_steps` builds the step of every local state, now with its past.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Bytes, Int32s, Word
from precede.checker.support.native.kernels import inlined, kernel, prefetch
from ..steps.causal_pasts import is_addressed, is_deliverable, is_delivered
from ..steps.local_steps import RECEIVING, SENDING, WAITS, WAITS_NEEDLESSLY
from ..storage.hashing import IntMap, add_key, get_value, pair_key, prefetch_key, set_value
from ..storage.step_tables import NO_ANSWER, StepBatch
from ..storage.tables import CRASHED_ID, LocalStates, Packets, SpaceTables

NEGATIVE_INDICES = False

LOOKAHEAD = 8
"""How many pairs ahead the cache is prefetched. The numbers for its key are loaded twice as early."""

RECEIVE_COLUMNS, SEND_COLUMNS = 2, 5
MODEL, COPY = range(RECEIVE_COLUMNS)
"""A call of `receive` as a row of integers: the model state, and the copy."""
OWNER, NUMBER, CHOICE, EARLIER = range(1, SEND_COLUMNS)
"""The columns that follow MODEL in a call of `send`: the sender, the message's number for the model, the index of the
destination set, and the number of sends before the sender's last restart."""

MAX_MESSAGE_NUMBER = 2047
"""`send_key` relies on this bound, which `bounds.MAX_SENDS` ensures."""


# Receipts


@inlined
def receive_key(locals: LocalStates, packets: Packets, local: int, packet: int) -> Word:
    """Return the cache key of the call that offers a packet to a local state."""
    return pair_key(locals.model[local], packets.copy[packet])


@inlined
def prefetch_receipt(pairs: Int32s, index: int, cache: IntMap, locals: LocalStates, packets: Packets) -> None:
    """Start loading the local states, packets and cached calls of the pairs that come soon after `index`."""
    soon, later = min(index + LOOKAHEAD, len(pairs) - 1), min(index + 2 * LOOKAHEAD, len(pairs) - 1)
    prefetch(locals.model, pairs[later, 0])
    prefetch(locals.past, pairs[later, 0])
    prefetch(packets.copy, pairs[later, 1])
    prefetch(packets.event, pairs[later, 1])
    prefetch_key(cache, receive_key(locals, packets, pairs[soon, 0], pairs[soon, 1]))


@kernel
def list_new_receives(locals: LocalStates, packets: Packets, cache: IntMap, pairs: Int32s, calls: Int32s) -> int:
    """Write into `calls` the distinct uncached calls that (local state, packet) pairs need; return their number."""
    found = 0
    for index in range(len(pairs)):
        prefetch_receipt(pairs, index, cache, locals, packets)
        local, packet = pairs[index, 0], pairs[index, 1]
        if locals.model[local] != CRASHED_ID and add_key(cache, receive_key(locals, packets, local, packet), NO_ANSWER):
            calls[found, MODEL] = locals.model[local]
            calls[found, COPY] = packets.copy[packet]
            found += 1
    return found


@kernel
def cache_receive_results(cache: IntMap, calls: Int32s, answers: Int32s) -> None:
    """Cache the answers to the calls that `list_new_receives` listed."""
    for index in range(len(calls)):
        set_value(cache, pair_key(calls[index, MODEL], calls[index, COPY]), answers[index])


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
def prepare_receives(space: SpaceTables, cache: IntMap, pairs: Int32s, work: StepBatch) -> None:
    """Fill `work` with the receipts of (local state, packet) pairs."""
    locals, packets = space.locals, space.packets
    for index in range(len(pairs)):
        prefetch_receipt(pairs, index, cache, locals, packets)
        local, packet = pairs[index, 0], pairs[index, 1]
        work.local[index] = local
        work.event[index] = packets.event[packet]
        work.kind[index] = RECEIVING
        work.answer[index] = NO_ANSWER
        work.result[index] = WAITS  # until a step is built
        if locals.model[local] != CRASHED_ID:
            work.answer[index] = get_value(cache, receive_key(locals, packets, local, packet))
            if work.answer[index] == NO_ANSWER and is_due(space, local, packet):
                work.result[index] = WAITS_NEEDLESSLY


# Sends. `choices[p]` lists the destination sets among which process p may choose, padded with -1.


@inlined
def describe_send(space: SpaceTables, local: int, choice: int, call: Int32s) -> None:
    """Write into `call` the arguments with which a local state sends its next message to a chosen destination set."""
    locals = space.locals
    call[MODEL] = locals.model[local]
    call[OWNER] = space.pasts.owner[locals.past[local]]
    call[NUMBER] = locals.sent[local] - locals.earlier[local] + 1  # the model counts from 1 again after a restart
    call[CHOICE] = choice
    call[EARLIER] = locals.earlier[local]


def get_send_arguments(space: SpaceTables, local: int, choice: int) -> tuple[int, int, int, int, int]:
    """Return the same row for Python code, as the arguments of `StateSpace.run_model_send`."""
    locals = space.locals
    owner, earlier = int(space.pasts.owner[locals.past[local]]), int(locals.earlier[local])
    return int(locals.model[local]), owner, int(locals.sent[local]) - earlier + 1, choice, earlier


@inlined
def is_wanted_send(call: Int32s, choices: Int32s, skipped: Bytes, place: int) -> bool:
    """Return whether the process is live, the choice is not padding, and the sender at `place` does not skip it."""
    if len(skipped) > 0 and skipped[place, call[CHOICE]] != 0:
        return False
    return call[MODEL] != CRASHED_ID and choices[call[OWNER], call[CHOICE]] >= 0


@inlined
def send_key(call: Int32s, choices: Int32s) -> Word:
    """Return the cache key of a call of `send`."""
    message = call[EARLIER] * (MAX_MESSAGE_NUMBER + 1) + call[NUMBER]
    return pair_key(call[MODEL], (message * choices.shape[0] + call[OWNER]) * choices.shape[1] + call[CHOICE])


def fits_send_key(max_earlier: int, choices: Int32s) -> bool:
    """Return whether `send_key` stays exact if a process restarts after up to `max_earlier` sends."""
    return max_earlier * (MAX_MESSAGE_NUMBER + 1) * choices.size < 2**31


@kernel
def list_new_sends(
    space: SpaceTables, choices: Int32s, cache: IntMap, senders: Int32s, skipped: Bytes, calls: Int32s
) -> int:
    """Write into `calls` the distinct uncached calls for all sends of these local states; return their number."""
    found = 0
    for place in range(len(senders)):
        for choice in range(choices.shape[1]):
            call = calls[found]  # the next free row, which is kept only if the call is new
            describe_send(space, senders[place], choice, call)
            if is_wanted_send(call, choices, skipped, place) and add_key(cache, send_key(call, choices), NO_ANSWER):
                found += 1
    return found


@kernel
def cache_send_results(cache: IntMap, choices: Int32s, calls: Int32s, answers: Int32s) -> None:
    """Cache the answers to the calls that `list_new_sends` listed."""
    for index in range(len(calls)):
        set_value(cache, send_key(calls[index], choices), answers[index])


@kernel
def prepare_sends(
    space: SpaceTables, choices: Int32s, cache: IntMap, senders: Int32s, skipped: Bytes, work: StepBatch, call: Int32s
) -> None:
    """Fill `work` with the sends of these local states, one entry for each choice. `call` is scratch space."""
    index = 0
    for place in range(len(senders)):
        for choice in range(choices.shape[1]):
            describe_send(space, senders[place], choice, call)
            work.local[index] = senders[place]
            work.kind[index] = SENDING
            work.dests[index] = choices[call[OWNER], choice]
            work.answer[index] = NO_ANSWER
            work.result[index] = WAITS  # until a step is built
            if is_wanted_send(call, choices, skipped, place):
                work.answer[index] = get_value(cache, send_key(call, choices))
            index += 1
