"""The tables that the kernels of the reduced search read and write.

A table is a named tuple of parallel arrays, of which the first `size[0]` entries are in use; "(1)" marks another array
of one element, which a kernel can update.
"""

from typing import NamedTuple

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s, Words
from ..states.state_vectors import FirstViolations, Scratch
from ..storage.step_tables import MissingSteps

TAKEN, ABSORBED, UNSTABLE = 1, 2, 4
"""The bits of `StepUses.how`. An UNSTABLE step is idle, but its packet may have an effect in a later local state."""
NO_EDGES, UNDELIVERED_EDGES, ALL_EDGES = range(3)
"""Which transitions are recorded: none, those from states with an undelivered message, or all."""
NO_STEP = NO_PROCESS = -1
ABSORB_NOTHING = -1
"""In place of the most replies of an absorbed receipt."""


class ReducedStates(NamedTuple):
    """The stored states, each with the parent and the action that first reached it.

    If `cut` is not 0, the acting process has then crashed at once, and it is the mask of the packets that were cut off.
    """

    row: Int32s  # the state vector: the local states, then the packets in transit
    parent: Int32s
    action: Int32s
    cut: Int32s
    hash: Words  # of the state vector
    table: Int32s  # the hash index, by open addressing: a state's number + 1, or 0 for a free slot
    size: Int64s


class StepUses(NamedTuple):
    """How the search has used each local step, and for a used step its local state and received packet (or 0).

    `after` is the local state to which the step leads, without the packets that a crash could cut off.
    """

    how: Bytes  # TAKEN as a transition, ABSORBED, and UNSTABLE
    local: Int32s
    packet: Int32s
    after: Int32s
    size: Int64s


class StepEdges(NamedTuple):
    """Transitions between stored states, each with its local step; NO_STEP for the loss or duplicate of a packet."""

    source: Int32s
    target: Int32s
    step: Int32s
    size: Int64s


class ReductionRules(NamedTuple):
    """What is absorbed and recorded."""

    max_replies: int  # the most packets that an absorbed receipt transmits, or ABSORB_NOTHING
    watched: int  # a process that absorbs nothing, or NO_PROCESS
    bits: int  # a step that violates one of these properties is not absorbed
    agreement: int  # the bit of Agreement; 0 if it is not checked
    edges: int  # which transitions are recorded: NO_EDGES, UNDELIVERED_EDGES (see `find_unmet_liveness`) or ALL_EDGES
    transitions: Int64s  # (1): their number
    is_endless: Int64s  # (1): set if an absorption has reached `absorption.MAX_CHAIN`


class Moves(NamedTuple):
    """The enabled actions of one state. A *search move* is one event with all the model's alternatives for it."""

    place: Int64s  # what happens, such as "the second packet is lost"; numbered by `actions`
    step: Int64s  # its first local step, or NO_STEP
    process: Int64s  # the process that takes this step
    packet_index: Int64s  # the index of its packet among those in transit, or NO_PACKET
    fault: Int64s  # the kind of fault that it uses, or NO_FAULT
    size: Int64s


class ReducedTables(NamedTuple):
    """All that the kernels of the reduced search need beside the state space."""

    rules: ReductionRules
    states: ReducedStates
    edges: StepEdges
    uses: StepUses
    missing: MissingSteps  # the local steps for which Python must still call the model
    found: FirstViolations  # the first violation of each property
    scratch: Scratch
    moves: Moves  # scratch space
    last_start: int  # no state is expanded once more states than this are stored: its successors might not fit
    last_edge: int  # the same for the edges
    spare_others: int  # the entries of `missing.others` beyond one for each process of each state to expand
