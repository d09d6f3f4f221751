"""The tables (structs of arrays) with which the histories engine finds all reachable local states and packets.

- A *transmission* is a step that sends a message or transmits any packet.
- The *knowledge* of a process is the newest transmission that it knows of each process (its *frontier*), the packets
  that it has received, and the numbers of its own faults.
- A *node* (field `parts`) is a local state together with its process's knowledge.
- A *parcel* is a packet together with the transmission that produced it.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from ..explicit.enabled_actions import SystemConfig
from ..explicit.tables import Array, HeldLists, new_hash_index
from .tables import Cells, Frontiers

DUPLICATE, LOSS, CRASH, RESTART = 1, 1 << 12, 1 << 24, 1 << 36
"""One fault of each kind. A sum of them holds all four counts in one integer, in 12 bits each."""


class Knowledge(NamedTuple):
    """The transmissions, received parcels and own faults that a process knows of."""

    owner: Array
    newest: Array  # (n): newest transmission of each process, 0 for none
    received: Array  # the parcels received or known to be lost, as a list in the table `received`
    faults: Array  # its crashes and restarts, and the duplicates and losses among its parcels
    hash: Array
    table: Array
    size: Array


class Transmissions(NamedTuple):
    """Transmitting steps: a local step with the process's knowledge before it. Transmission 0 means none."""

    before: Array  # the process's knowledge before it, including a packet received in the same step
    step: Array
    sender: Array
    number: Array  # its position among those of its process, from 1
    sent: Array  # how many messages its process has sent, up to here
    is_send: Array
    previous: Array  # the previous transmission of the same process
    origin: Array  # the frontier of a node that takes the step
    received: Array  # the transmission that it receives in the step, 0 for none
    frontier: Array  # the frontier of `before`
    first: Array  # its first parcel, 0 for none
    told: Array  # linked list of the frontiers that know it
    length: Array  # length of that list
    hash: Array
    table: Array
    size: Array


class Nodes(NamedTuple):
    """Local states with their knowledge.

    `origin` and `received` describe the step that first led to the node, as in `Transmissions`. `rest` links the nodes
    of one frontier.
    """

    state: Array
    knowledge: Array
    frontier: Array
    origin: Array
    received: Array
    rest: Array
    hash: Array
    table: Array
    size: Array


class Parcels(NamedTuple):
    """Packets with their transmissions. The parcels of one transmission are consecutive; parcel 0 means none."""

    packet: Array
    transmission: Array
    to: Array
    rest_sent: Array  # the next of the same frontier and destination
    size: Array


class TransmissionTables(NamedTuple):
    """All tables of the closure (`net` in the kernels), and three flags of one element each."""

    knowledge: Knowledge
    events: Transmissions
    parts: Nodes
    parcels: Parcels
    received: HeldLists  # the lists to which `Knowledge.received` points; their items are parcels
    frontiers: Frontiers
    cells: Cells
    endless: Array  # flag: a process repeats a transmitting step in one run, more than `most_repeats` times
    passes_on: Array  # flag: a send transmits nothing to one of its destinations, so the message must be relayed
    has_others: Array  # flag: a step other than a send transmits a packet
    channel: int  # the channel rule, as in `SystemConfig`
    most_faults: int  # the faults allowed in a run, as a sum of DUPLICATE, LOSS, CRASH and RESTART
    most_repeats: int


def new_transmission_tables(system: SystemConfig) -> TransmissionTables:
    """Return tables that are empty except for the entries that stand for "none"."""
    capacity = 256

    def ints(*shape: int) -> Array:
        return np.zeros((capacity, *shape), np.int32)

    def hashes() -> Array:
        return np.zeros(capacity, np.uint64)

    def table() -> Array:
        return new_hash_index(capacity)

    def size(start: int) -> Array:
        return np.array([start], np.int64)

    n = system.processes
    return TransmissionTables(
        Knowledge(ints(), ints(n), ints(), np.zeros(capacity, np.int64), hashes(), table(), size(0)),
        Transmissions._make([*(ints() for _ in Transmissions._fields[:-3]), hashes(), table(), size(1)]),
        Nodes(ints(), ints(), ints(), ints(), ints(), ints(), hashes(), table(), size(0)),
        Parcels(ints(), ints(), ints(), ints(), size(1)),
        HeldLists(ints(), ints(), hashes(), table(), size(1)),
        Frontiers(ints(), ints(n), ints(), ints(), ints(n), ints(), ints(), hashes(), table(), size(1)),
        Cells(ints(), ints(), size(1)),
        size(0), size(0), size(0),
        system.channel,
        system.duplicates * DUPLICATE + system.losses * LOSS + system.crashes * CRASH + system.restarts * RESTART,
        system.duplicates + system.restarts,
    )  # fmt: skip
