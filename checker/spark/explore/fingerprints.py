"""Fingerprints for `precede explore`: 128-bit hashes of states and their parts, identical in every run.

The numbers of interned objects depend on the order of discovery, whereas a fingerprint depends only on the content. So
it can name a state in the stored tables and in counterexamples, and it reveals a changed model on resuming.

The two 64-bit halves, or *hash lanes*, have different seeds. The model's own states and packets (`copies`) are hashed
by BLAKE2b of their JSON. All other objects are numbered entries in the tables of `explicit.storage.tables`, which refer
to each other by number: a local state, say, is a model state, a causal past and a list of held messages. The
fingerprint of an entry mixes those of its parts. A global state sums one hash per process and per packet, so the order
in which packets are stored does not matter.
"""

# mypy: disable-error-code="no-any-return"

import hashlib
import json
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np

from precede.checker.core.trace.values import encode
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.storage.hashing import mix
from precede.checker.search.explicit.storage.settings import SystemConfig
from precede.checker.search.explicit.storage.tables import (
    Array,
    HeldLists,
    LocalStates,
    Packets,
    Pasts,
    Sends,
    Timelines,
)
from precede.checker.support.native.arrays import Int32s, Integers, Word, Words
from precede.checker.support.native.kernels import kernel
from precede.models import Packet, Signal
from .state_vectors import LocalObjects

SEEDS = np.array([0x243F6A8885A308D3, 0x13198A2E03707344], np.uint64)
"""One seed per lane: the first hexadecimal digits of pi's fraction."""

TIMELINE_TAG, SEND_TAG, PAST_TAG, HELD_TAG, LOCAL_TAG, PACKET_TAG = range(1, 7)
FAULTS_TAG, IN_TRANSIT_TAG, MESSAGE_TAG, TAIL_TAG = range(7, 11)
FIRST_PROCESS_TAG = 16
"""Each kind of object starts its hash with a tag, so that objects of different kinds differ even if their parts do not.
Stored explorations contain fingerprints, so the values must stay."""


class Fingerprints(NamedTuple):
    """The fingerprints of one table. Row i of `lanes` is (high lane, low lane) of entry i. `size` is an array of one
    element, the number of rows in use, so that kernels can change it."""

    lanes: Array
    size: Array


class HistoryFingerprints(NamedTuple):
    """The fingerprints of the three tables that refer to each other."""

    pasts: Fingerprints
    sends: Fingerprints
    timelines: Fingerprints


def empty_fingerprints() -> Fingerprints:
    """Return an empty table of fingerprints."""
    return Fingerprints(np.zeros((64, 2), np.uint64), np.zeros(1, np.int64))


def reserve_fingerprints(table: Fingerprints, needed: int) -> None:
    """Grow the table so that it can hold `needed` fingerprints in total."""
    if len(table.lanes) < needed:
        table.lanes.resize((max(needed, len(table.lanes) * 3 // 2), 2), refcheck=False)


class LocalFingerprints:
    """The fingerprints of all objects interned in a state space. `update` hashes new ones in order of interning."""

    def __init__(self, space: StateSpace) -> None:
        self.space = space
        self.states, self.copies = ValueFingerprints(value_to_json), ValueFingerprints(packet_to_json)
        self.pasts, self.sends, self.timelines, self.held = (empty_fingerprints() for _ in range(4))
        self.locals, self.packets = empty_fingerprints(), empty_fingerprints()

    def update(self) -> None:
        """Compute the fingerprints of all new entries."""
        space = self.space
        states, copies = self.states.update(space.model.states), self.copies.update(space.model.copies)
        for name in ("pasts", "sends", "timelines", "held", "locals", "packets"):
            reserve_fingerprints(getattr(self, name), int(getattr(space, name).size[0]))
        histories = HistoryFingerprints(self.pasts, self.sends, self.timelines)
        dest_bits = space.rules.dest_bits
        hash_histories(SEEDS, space.pasts, space.sends, space.timelines, dest_bits, space.per_process, histories)
        hash_locals(SEEDS, space.held, space.locals, states, self.pasts, self.sends, self.held, self.locals)
        hash_packets(SEEDS, space.packets, space.protocol.carried, copies, self.sends, self.held, self.packets)

    def digest(self) -> str:
        """Return a hexadecimal digest of all local states and packets, to detect a changed model."""
        total = hashlib.blake2b(digest_size=16)
        for table in (self.locals, self.packets):
            total.update(table.lanes[: table.size[0]].tobytes())
        return total.hexdigest()


class ValueFingerprints:
    """The fingerprints of a growing list of the model's values. Two with the same JSON still get different ones."""

    def __init__(self, to_json: Callable[[Any], str]) -> None:
        self.texts: list[str] = []  # the JSON of each value
        self._to_json, self._table = to_json, empty_fingerprints()
        self._occurrences: Counter[str] = Counter()

    def update(self, values: Sequence[Any]) -> Fingerprints:
        """Hash the values that were appended since the last call, and return the fingerprints of all."""
        reserve_fingerprints(self._table, len(values))
        for text in map(self._to_json, values[len(self.texts) :]):
            digest = hashlib.blake2b(f"{text}#{self._occurrences[text]}".encode(), digest_size=16).digest()
            self._occurrences[text] += 1
            self._table.lanes[len(self.texts)] = np.frombuffer(digest, np.uint64)
            self.texts.append(text)
        self._table.size[0] = len(self.texts)
        return self._table


def value_to_json(value: Any) -> str:
    """Return a model's value as a JSON string, encoded as in traces (`core.trace.values`)."""
    return json.dumps(encode(value), separators=(",", ":"))


def packet_to_json(copy: Packet | Signal) -> str:
    """Return a packet or signal as a JSON string."""
    message = encode(copy.message) if isinstance(copy, Packet) else None
    return json.dumps([copy.sender, copy.to, message, encode(copy.control)], separators=(",", ":"))


def collision_probability(states: int) -> float:
    """Return an upper bound on the probability that any two of `states` distinct states share a fingerprint."""
    return min(1.0, states * (states - 1) / 2 / 2**128)


def fingerprint_states(
    rows: Array, space: LocalObjects, local_hashes: Fingerprints, packet_hashes: Fingerprints
) -> Array:
    """Return the fingerprints (k, 2) of state vectors (k, width), given the driver's or a worker's local objects."""
    hashes = np.zeros((len(rows), 2), np.uint64)
    hash_state_vectors(
        SEEDS, rows, space.system, space.packets.channel, local_hashes.lanes, packet_hashes.lanes, hashes
    )
    return hashes


@kernel
def mix_fingerprint(hash: Word, lanes: Words, entry: int) -> Word:
    """Mix both lanes of an entry's fingerprint into `hash`."""
    return mix(mix(hash, lanes[entry, 0]), lanes[entry, 1])


@kernel
def hash_message_set(seed: Word, words: Words, per_process: int) -> Word:
    """Hash a set of messages by sender and number, because their bit positions depend on the bounds.

    `words` is a bit set, in which each sender has `per_process` consecutive bits.
    """
    total = np.uint64(0)
    for word in range(len(words)):
        rest = words[word]
        bit_index = 64 * word
        while rest != np.uint64(0):
            if rest & np.uint64(1) != np.uint64(0):
                total += mix(mix(mix(seed, MESSAGE_TAG), bit_index // per_process), bit_index % per_process)
            rest >>= np.uint64(1)
            bit_index += 1
    return total


@kernel
def hash_histories(
    seeds: Words,
    pasts: Pasts,
    sends: Sends,
    timelines: Timelines,
    dest_bits: Integers,
    per_process: int,
    hashes: HistoryFingerprints,
) -> None:
    """Fingerprint new causal pasts, sends and timelines. Each entry refers only to entries interned before it, so the
    loop continues with whichever table's next entry has all its parts hashed."""
    while (
        hash_next_timeline(seeds, timelines, hashes)
        or hash_next_send(seeds, sends, dest_bits, hashes)
        or hash_next_past(seeds, pasts, per_process, hashes)
    ):
        pass


@kernel
def hash_next_timeline(seeds: Words, timelines: Timelines, hashes: HistoryFingerprints) -> bool:
    """Fingerprint one more timeline, and return whether that was possible. Entry 0 is the empty timeline."""
    new = hashes.timelines.size[0]
    if new >= timelines.size[0] or (new > 0 and timelines.event[new] >= hashes.sends.size[0]):
        return False
    for lane in range(2):
        hash = mix(seeds[lane], TIMELINE_TAG)
        if new > 0:
            hash = mix_fingerprint(hash, hashes.timelines.lanes, timelines.earlier[new])
            hash = mix_fingerprint(hash, hashes.sends.lanes, timelines.event[new])
            hash = mix(mix(hash, timelines.delivery[new]), timelines.depends[new])
        hashes.timelines.lanes[new, lane] = hash
    hashes.timelines.size[0] += 1
    return True


@kernel
def hash_next_send(seeds: Words, sends: Sends, dest_bits: Integers, hashes: HistoryFingerprints) -> bool:
    """Fingerprint one more send, and return whether that was possible. Entry 0 means "no send"."""
    new = hashes.sends.size[0]
    if new >= sends.size[0] or (new > 0 and sends.past[new] >= hashes.pasts.size[0]):
        return False
    for lane in range(2):
        hash = mix(seeds[lane], SEND_TAG)
        if new > 0:
            hash = mix_fingerprint(hash, hashes.pasts.lanes, sends.past[new])
            hash = mix(mix(hash, dest_bits[sends.dests[new]]), sends.depends[new])
            hash = mix(mix(mix(hash, sends.earlier[new]), sends.sender[new]), sends.number[new])
        hashes.sends.lanes[new, lane] = hash
    hashes.sends.size[0] += 1
    return True


@kernel
def hash_next_past(seeds: Words, pasts: Pasts, per_process: int, hashes: HistoryFingerprints) -> bool:
    """Fingerprint one more causal past, and return whether that was possible."""
    new = hashes.pasts.size[0]
    if new >= pasts.size[0] or pasts.timeline[new] >= hashes.timelines.size[0]:
        return False
    for send in pasts.newest[new]:
        if send >= hashes.sends.size[0]:
            return False
    for lane in range(2):
        hash = mix(mix(seeds[lane], PAST_TAG), pasts.owner[new])
        hash = mix_fingerprint(hash, hashes.timelines.lanes, pasts.timeline[new])
        for send in pasts.newest[new]:
            hash = mix_fingerprint(hash, hashes.sends.lanes, send)
        hashes.pasts.lanes[new, lane] = mix(hash, hash_message_set(seeds[lane], pasts.own[new], per_process))
    hashes.pasts.size[0] += 1
    return True


@kernel
def mix_list(hash: Word, lanes: Words, items: int) -> Word:
    """Mix the fingerprint of the list of held messages with the number `abs(items)` into `hash`.

    A list may end in the negated number of a second one, its tail. That must not hash like one longer list.
    """
    return mix_fingerprint(hash if items >= 0 else mix(hash, TAIL_TAG), lanes, abs(items))


@kernel
def hash_locals(
    seeds: Words,
    held: HeldLists,
    locals: LocalStates,
    state_hashes: Fingerprints,
    past_hashes: Fingerprints,
    send_hashes: Fingerprints,
    held_hashes: Fingerprints,
    local_hashes: Fingerprints,
) -> None:
    """Fingerprint new lists of held messages, then new local states."""
    for new in range(held_hashes.size[0], held.size[0]):
        for lane in range(2):
            hash = mix(seeds[lane], HELD_TAG)
            if new > 0:
                event = held.event[new]  # a send event; other items are not positive, and have no fingerprint
                hash = mix_fingerprint(hash, send_hashes.lanes, event) if event > 0 else mix(hash, -event)
                hash = mix_list(hash, held_hashes.lanes, held.rest[new])
            held_hashes.lanes[new, lane] = hash
    held_hashes.size[0] = held.size[0]
    for new in range(local_hashes.size[0], locals.size[0]):
        for lane in range(2):
            hash = mix_fingerprint(mix(seeds[lane], LOCAL_TAG), state_hashes.lanes, locals.model[new])
            hash = mix_fingerprint(hash, past_hashes.lanes, locals.past[new])
            hash = mix_list(hash, held_hashes.lanes, locals.held[new])
            local_hashes.lanes[new, lane] = mix(hash, locals.earlier[new])
    local_hashes.size[0] = locals.size[0]


@kernel
def hash_packets(
    seeds: Words,
    packets: Packets,
    carried: Int32s,
    copy_hashes: Fingerprints,
    send_hashes: Fingerprints,
    held_hashes: Fingerprints,
    packet_hashes: Fingerprints,
) -> None:
    """Fingerprint new packets and signals. Entry 0 means "no packet".

    `carried` has, for a packet that passes further messages on, the number of their list in `held`.
    """
    for new in range(packet_hashes.size[0], packets.size[0]):
        for lane in range(2):
            hash = mix(seeds[lane], PACKET_TAG)
            if new > 0:
                hash = mix_fingerprint(hash, copy_hashes.lanes, packets.copy[new])
                hash = mix_fingerprint(hash, send_hashes.lanes, packets.event[new])
                if new < len(carried) and carried[new] > 0:
                    hash = mix_fingerprint(hash, held_hashes.lanes, carried[new])
            packet_hashes.lanes[new, lane] = hash
    packet_hashes.size[0] = packets.size[0]


@kernel
def hash_state_vectors(
    seeds: Words,
    rows: Int32s,
    system: SystemConfig,
    channels: Integers,
    local_hashes: Words,
    packet_hashes: Words,
    out: Words,
) -> None:
    """Write the fingerprints of state vectors into `out` (len(rows), 2).

    A vector has the local states, perhaps the faults used so far, and the packets in transit, padded with zeros. On
    ordered channels each packet is hashed with its position in its channel, which `channels` gives by packet.
    """
    processes, head = system.processes, system.head
    for index in range(len(rows)):
        row = rows[index]
        for lane in range(2):
            total = np.uint64(0)
            for process in range(processes):
                total += mix_fingerprint(mix(seeds[lane], FIRST_PROCESS_TAG + process), local_hashes, row[process])
            if head > processes:
                total += mix(mix(seeds[lane], FAULTS_TAG), row[processes])
            position = 0
            for item in range(head, len(row)):
                packet = row[item]
                if packet == 0:
                    break
                if system.queued and item > head and channels[row[item - 1]] == channels[packet]:
                    position += 1
                else:
                    position = 0
                total += mix_fingerprint(mix(mix(seeds[lane], IN_TRANSIT_TAG), position), packet_hashes, packet)
            out[index, lane] = mix(seeds[lane], total)
