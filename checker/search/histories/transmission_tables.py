"""The tables of `TransmissionClosure`, laid out as in `explicit.storage.tables`."""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Words
from ..explicit.storage.allocation import new_table
from ..explicit.storage.settings import SystemConfig
from ..explicit.storage.tables import HeldLists
from .tables import Cells, Frontiers, new_frontiers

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
    faults = system.duplicates * DUPLICATE + system.losses * LOSS + system.crashes * CRASH + system.restarts * RESTART
    return TransmissionTables(
        knowledge=new_table(Knowledge, newest=(system.processes,)),
        events=new_table(Transmissions, has_null=True),
        nodes=new_table(Nodes),
        parcels=new_table(Parcels, has_null=True),
        received=new_table(HeldLists, has_null=True),
        frontiers=new_frontiers(system.processes),
        cells=new_table(Cells, has_null=True),
        endless=np.zeros(1, np.int64),
        passes_on=np.zeros(1, np.int64),
        has_others=np.zeros(1, np.int64),
        channel=system.channel,
        most_faults=faults,
        most_repeats=system.duplicates + system.restarts,
    )
