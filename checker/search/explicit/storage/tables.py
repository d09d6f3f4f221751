"""The tables that hold the objects of a search as numbers. Kernels fill them, and `allocation` enlarges them.

A table is a struct of arrays, with `size[0]` entries in use. One that is searched by content also has the `hash` of
each entry, and a hash index `table`. Comments give the shape of one entry: n is the number of processes, and w the
number of 64-bit words in a mask.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s, Words
from precede.checker.support.native.kernels import kernel
from .allocation import INITIAL_CAPACITY, Table, get_columns, new_table, reserve, reserve_hashed, touch_pages
from .hashing import IntMap, find_free_slot, new_hash_index, new_map
from .settings import ScenarioMasks, StepRules, SystemConfig

NEGATIVE_INDICES = False

Array = NDArray[Any]


MAX_TOUCHED = 50_000
"""The most entries of a table whose memory is prepared before they are needed."""

CRASHED_ID = 0
"""The number of the model state that stands for a crashed process."""

UNKNOWN = -1
REQUESTED = -2
NONE = -3
"""Values of `LocalStates.sends`, `internal` and `fault` that are not step numbers.

The steps are not computed yet, are being computed, or do not exist.
"""


class Pasts(NamedTuple):
    """Causal pasts, each stored as the newest known send of every process and the deliveries at its owner.

    That is enough: older sends, and deliveries at other processes, lie in the pasts of those sends.
    """

    owner: Int32s  # process index 0..n-1
    newest: Int32s  # (n): newest send event of each process, 0 for none
    own: Words  # (w): messages delivered at the owner
    known: Words  # (n, w): messages of this past addressed to each destination
    cover: Words  # (n, w): known messages that causally precede another known message to the same destination
    timeline: Int32s  # the owner's own events in their order, where the order is semantic; else 0
    hash: Words
    table: Int32s
    size: Int64s


class Timelines(NamedTuple):
    """For semantic order: the events of one process as a linked list, newest first. Entry 0 is the empty list."""

    earlier: Int32s  # the list without its newest event, which the other fields describe
    event: Int32s  # the send event sent or delivered, 0 for an internal event
    delivery: Int32s  # 1 if the event is a delivery, else 0
    depends: Int32s  # number of the event it depends on
    length: Int32s  # number of events in the list
    behind: Words  # (w): the messages whose send it depends on, its own included
    hash: Words
    table: Int32s
    size: Int64s


class Sends(NamedTuple):
    """Send events: the sender's past, the destinations and the semantic dependency. Event 0 means none."""

    past: Int32s  # the sender's past just before the send
    dests: Int32s  # number of the destination set
    depends: Int32s  # the event of the sender on which it depends; -1 where the order is causal
    earlier: Int32s  # messages that the sender sent before its last restart: models count from there
    sender: Int32s
    number: Int32s  # its position among the sends of its sender, from 1
    before: Words  # (w): the messages that must precede it, whatever their destinations; all bits for causal order
    # LIGHT pasts keep few details of a send, and record one representative for all sends that agree in these.
    known_as: Int32s  # its representative; with FULL pasts, itself
    kind_hash: Words  # hash of the details that pasts keep about it
    level: Int32s  # (1): how much detail pasts keep: FULL or LIGHT of `abstraction_levels`
    hash: Words
    table: Int32s
    kinds: Int32s  # like `table`, for representatives only
    size: Int64s


class HeldLists(NamedTuple):
    """Messages received and not delivered, as lists with the youngest event first. Entry 0 is the empty list."""

    event: Int32s  # the first item
    rest: Int32s  # the list without it
    hash: Words
    table: Int32s
    size: Int64s


class LocalStates(NamedTuple):
    """Local states: a model state with a past, the messages held, and how many were sent before the last restart."""

    model: Int32s  # number of the model's own state
    past: Int32s
    held: Int32s  # messages received and not delivered, in `HeldLists`
    earlier: Int32s  # its sends before its last restart; if it is crashed and the model recovers, the surviving state
    sent: Int32s  # how many messages this process has sent
    sends: Int32s  # first of its send steps, one for each destination set; negative while not computed
    internal: Int32s  # its first internal step, NONE, or UNKNOWN
    fault: Int32s  # the step in which it crashes or restarts; NONE, or UNKNOWN
    flags: Int32s  # properties that this local state violates
    reached: Bytes  # whether the search entered it, rather than only computed a step to it
    hash: Words
    table: Int32s
    size: Int64s


class Packets(NamedTuple):
    """Packets: a send event (0 for a signal) and the number of the model's own packet (`copy`). Packet 0 means none."""

    event: Int32s
    copy: Int32s
    to: Int32s  # the receiver
    bit: Int32s  # its message's bit in a mask; -1 for a signal
    channel: Int32s  # sender * n + receiver
    flags: Int32s  # properties that this packet violates
    reached: Bytes  # whether the search put it in transit
    hash: Words
    table: Int32s
    size: Int64s


class LocalSteps(NamedTuple):
    """Local steps: the resulting local state, and the transmitted packets as a slice of the pool `local_packets`."""

    next: Int32s  # the local state after the step
    flags: Int32s  # properties that this step, its new local state or its new packets violate
    alternative: Int32s  # the next alternative of the same action, -1 at the last
    first: Int32s  # where its packets begin in `local_packets`
    length: Int32s  # how many they are
    size: Int64s


class Pool(NamedTuple):
    """A growing list of integers. Other tables refer to slices of it."""

    items: Int32s
    size: Int64s


class JointStates(NamedTuple):
    """Combinations of the local states of all processes, each with its first joint step or NONE."""

    locals: Int32s  # (n)
    first: Int32s
    hash: Words
    table: Int32s
    size: Int64s


class JointSteps(NamedTuple):
    """Steps of all processes together: their new local states, and whether another alternative follows."""

    next: Int32s  # (n)
    more: Int32s
    flags: Int32s  # properties that the new local states violate
    size: Int64s


class CallResults(NamedTuple):
    """The steps that model calls returned, one row for each alternative: a row is read as a whole, at random.

    Its columns: the new model state; whether another alternative follows; the number of the event that it depends on
    (-1 where the order is causal); and its slices of the pools of transmitted copies and of delivered messages.
    """

    rows: Int32s  # (RESULT_COLUMNS)
    size: Int64s


RESULT_COLUMNS = 7
STATE, MORE, DEPENDS, FIRST_COPY, COPY_COUNT, FIRST_DELIVERY, DELIVERY_COUNT = range(RESULT_COLUMNS)


class Messages(NamedTuple):
    """Messages as models identify them: sender index, number, and the number of the destination set (-1 if it is not
    among the sets that a process may choose)."""

    sender: Int32s
    number: Int32s
    dests: Int32s
    tag: Int32s  # its sender's sends before the last restart; negative if the message does not tell
    size: Int64s


class FactMasks(NamedTuple):
    """The assertions "d must still get M" of each model state or copy, as one mask of messages for each destination d.

    `strange` is set if an assertion mentions a message or a process outside the bounds.
    """

    asserted: Words  # (n, w)
    strange: Bytes
    size: Int64s


class StateStore(NamedTuple):
    """Visited state vectors (see `state_vectors`), each with the parent and the action that first reached it."""

    row: Int32s
    parent: Int32s
    action: Int32s
    table: Words  # high half of the state's hash, and its number + 1
    size: Int64s


class SpaceTables(NamedTuple):
    """The tables and settings of a state space, as one argument for kernels. It is outdated once a table has grown."""

    pasts: Pasts
    timelines: Timelines
    sends: Sends
    held: HeldLists
    locals: LocalStates
    packets: Packets
    steps: LocalSteps
    known_steps: IntMap  # for each computed (local state, packet) pair: its first step, WAITS or WAITS_NEEDLESSLY
    send_steps: Pool  # the first step of each send; `LocalStates.sends` points here
    local_packets: Pool  # the packets that steps transmit; `LocalSteps.first` points here
    joints: JointStates
    joint_steps: JointSteps
    system: SystemConfig
    script: ScenarioMasks
    rules: StepRules


@kernel
def rehash_representatives(table: Int32s, hashes: Words, known_as: Int32s, size: int) -> None:
    """Insert the send events that are their own representatives into an empty hash index."""
    for entry in range(1, size):
        if known_as[entry] == entry:
            table[find_free_slot(table, hashes[entry])] = entry + 1


class Storage:
    """All tables of one exploration. They start small and grow on demand. A subclass provides the settings."""

    system: SystemConfig
    script: ScenarioMasks
    rules: StepRules

    def __init__(self, processes: int, words: int) -> None:
        """Create the tables, empty except for the entries that stand for "none"."""
        n, w = processes, words
        self.pasts = new_table(Pasts, newest=(n,), own=(w,), known=(n, w), cover=(n, w))
        self.timelines = new_table(Timelines, has_null=True, behind=(w,))
        self.sends = new_table(Sends, has_null=True, before=(w,))
        self.sends.past[0] = -1
        self.held = new_table(HeldLists, has_null=True)
        self.locals = new_table(LocalStates)
        self.packets = new_table(Packets, has_null=True)
        self.packets.copy[0] = self.packets.channel[0] = -1
        self.steps = new_table(LocalSteps)
        self.send_steps = new_table(Pool)
        self.local_packets = new_table(Pool)
        self.joints = new_table(JointStates, locals=(n,))
        self.joint_steps = new_table(JointSteps, next=(n,))
        self.known_steps = new_map(INITIAL_CAPACITY)
        # These two map the arguments of a model call to its row in `CallResults`.
        self.receive_cache = new_map(INITIAL_CAPACITY)
        self.send_cache = new_map(INITIAL_CAPACITY)
        self._next_entries: list[tuple[Table, slice]] = []  # for `touch_next_pages`: the entries to be filled next

    @property
    def kernel_tables(self) -> SpaceTables:
        """The tables as they are now, for one call of a kernel."""
        return SpaceTables._make(getattr(self, name) for name in SpaceTables._fields)

    def reserve_steps(self, steps: int, delivered: int, transmitted: int, held: int) -> None:
        """Reserve capacity for `steps` local steps. The other arguments are upper bounds for a single step."""
        pasts = steps * (delivered + 1) + 1  # one for each delivery, and one for the send or the receipt
        self.pasts = reserve_hashed(self.pasts, pasts)
        self.timelines = reserve_hashed(self.timelines, pasts)
        self.held = reserve_hashed(self.held, steps * held + 1)
        self._reserve_sends(steps + 1)
        self.locals = reserve_hashed(self.locals, steps + 1)
        self.packets = reserve_hashed(self.packets, steps * transmitted + 1)
        reserve(self.steps, steps)
        reserve(self.local_packets, steps * transmitted)
        # A batch seldom adds more than three entries for each step, and preparing too many would waste memory.
        expected = min(3 * steps, MAX_TOUCHED)
        pasts_end, locals_end = int(self.pasts.size[0]) + pasts, int(self.locals.size[0]) + steps + 1
        self._next_entries = [
            (self.pasts, slice(pasts_end, pasts_end + expected)),
            (self.locals, slice(locals_end, locals_end + expected)),
        ]

    def _reserve_sends(self, extra: int) -> None:
        """Reserve capacity for send events. The index of representatives, which FULL pasts lack, grows with `table`."""
        sends = reserve_hashed(self.sends, extra)
        if sends.level[0] and sends.table is not self.sends.table:
            size = int(sends.size[0])
            sends = sends._replace(kinds=new_hash_index(size + extra))
            rehash_representatives(sends.kinds, sends.kind_hash, sends.known_as, size)
        self.sends = sends

    def touch_next_pages(self, must_stop: Callable[[], bool]) -> None:
        """Prepare the memory that follows the entries of the last `reserve_steps`. Another thread may fill those."""
        for table, entries in self._next_entries:
            for array in get_columns(table).values():
                if not must_stop():
                    touch_pages(array[entries].reshape(-1).view(np.uint8))
