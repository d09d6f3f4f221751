"""The tables (structs of arrays) with which the histories engine finds all reachable local states and packets.

- A *transmission* is a step that sends a message or transmits any packet.
- The *knowledge* of a process is the newest transmission that it knows of each process (its *frontier*), the packets
  that it has received, and the numbers of its own faults.
- A *node* is a local state together with its process's knowledge.
- A *parcel* is a packet together with the transmission that produced it.

They are used where causal pasts do not show which packets are in transit: an acknowledgement, for example, is in no
causal past, but it is a parcel here. `transmission_closure` describes the search.

Each field is a column, with one row for each entry, and entries refer to each other by their row numbers. "(n)" marks a
column with a value for each process. `size[0]` is the number of entries, and `hash` and `table` are a hash index.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Words
from ..explicit.storage.settings import SystemConfig
from ..explicit.storage.tables import Array, HeldLists, new_hash_index
from .tables import Cells, Frontiers

COUNT_BITS = 12
DUPLICATE, LOSS, CRASH, RESTART = (1 << (COUNT_BITS * kind) for kind in range(4))
"""One fault of each kind. A sum of them holds all four counts in one integer, in `COUNT_BITS` bits each."""


class Knowledge(NamedTuple):
    """The transmissions, received parcels and own faults that a process knows of."""

    owner: Int32s  # the process
    newest: Int32s  # (n): newest transmission of each process, 0 for none
    received: Int32s  # the parcels received or known to be lost, as a list in the table `received`
    faults: Int64s  # its crashes and restarts, and the duplicates and losses among its parcels
    hash: Words
    table: Int32s
    size: Int64s


class Transmissions(NamedTuple):
    """Transmitting steps: a local step with the process's knowledge before it. Transmission 0 means none."""

    before: Int32s  # the process's knowledge before it, including a packet received in the same step
    step: Int32s  # in `LocalSteps`
    sender: Int32s
    number: Int32s  # its position among those of its process, from 1
    sent: Int32s  # how many messages its process has sent, up to here
    is_send: Int32s  # 1 if the step sends a message, else 0
    previous: Int32s  # the previous transmission of the same process
    origin: Int32s  # the frontier of a node that takes the step
    received: Int32s  # the transmission that it receives in the step, 0 for none
    frontier: Int32s  # the frontier of `before`
    first: Int32s  # its first parcel, 0 for none
    told: Int32s  # linked list of the frontiers that know it
    length: Int32s  # length of that list
    hash: Words
    table: Int32s
    size: Int64s


class Nodes(NamedTuple):
    """Local states with their knowledge.

    `origin` and `received` describe the step that first led to the node, as in `Transmissions`. `rest` links the nodes
    of one frontier.
    """

    state: Int32s  # its local state: the model's state with its causal past
    knowledge: Int32s
    frontier: Int32s  # in the table `frontiers`; 0 until it is indexed
    origin: Int32s
    received: Int32s
    rest: Int32s
    hash: Words
    table: Int32s
    size: Int64s


class Parcels(NamedTuple):
    """Packets with their transmissions. The parcels of one transmission are consecutive; parcel 0 means none."""

    packet: Int32s
    transmission: Int32s
    to: Int32s  # the receiver
    rest_sent: Int32s  # the next of the same frontier and destination
    size: Int64s


class TransmissionTables(NamedTuple):
    """All tables of the closure (`net` in the kernels), and three flags of one element each."""

    knowledge: Knowledge
    events: Transmissions
    nodes: Nodes
    parcels: Parcels
    received: HeldLists  # the lists to which `Knowledge.received` points; their items are parcels
    frontiers: Frontiers  # each with its nodes, its parcels, and the frontiers that can occur in the same run
    cells: Cells  # the cells of the linked lists of frontiers
    endless: Int64s  # flag: a process repeats a transmitting step in one run, more than `most_repeats` times
    passes_on: Int64s  # flag: a send transmits nothing to one of its destinations, so the message must be relayed
    has_others: Int64s  # flag: a step other than a send transmits a packet
    channel: int  # the channel rule, as in `SystemConfig`
    most_faults: int  # the faults allowed in a run, as a sum of DUPLICATE, LOSS, CRASH and RESTART
    most_repeats: int  # how often faults alone can make a process repeat a step: once for each duplicate or restart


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
        # All fields of `Transmissions` but the last three are columns of integers.
        Transmissions._make([*(ints() for _ in Transmissions._fields[:-3]), hashes(), table(), size(1)]),
        Nodes(ints(), ints(), ints(), ints(), ints(), ints(), hashes(), table(), size(0)),
        Parcels(ints(), ints(), ints(), ints(), size(1)),
        HeldLists(ints(), ints(), hashes(), table(), size(1)),
        Frontiers(ints(), ints(n), ints(), ints(), ints(n), ints(), ints(), hashes(), table(), size(1)),
        Cells(ints(), ints(), size(1)),
        size(0), size(0), size(0),  # the three flags
        system.channel,
        system.duplicates * DUPLICATE + system.losses * LOSS + system.crashes * CRASH + system.restarts * RESTART,
        system.duplicates + system.restarts,
    )  # fmt: skip
