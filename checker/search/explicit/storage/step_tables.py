"""The tables through which the compiled search gets the reactions of the Python model.

A search lists the steps that it lacks in `MissingSteps`. Python calls the model for them, and stores the results in
`ModelTables`. The kernels of `local_steps` then check these results and build the steps of a `StepBatch`.
"""

from typing import NamedTuple

from precede.checker.support.native.arrays import Int32s, Int64s
from .tables import CallResults, FactMasks, Messages, Pool

NO_ANSWER = -1
"""In place of a row of `CallResults`: the model has returned no step, or has not been called."""


class MissingSteps(NamedTuple):
    """Lists of the local steps that Python must still compute, each with its count. Duplicates may occur."""

    pairs: Int32s  # (local state, packet) pairs whose receipt is missing, and model queries (`missing_steps`)
    pair_count: Int64s
    locals: Int32s  # local states whose sends are missing
    local_count: Int64s
    others: Int32s  # local states whose internal steps and faults are missing
    other_count: Int64s
    joints: Int32s  # combinations of local states whose joint steps are missing
    joint_count: Int64s
    rows: Int32s  # the states to expand again afterwards
    row_count: Int64s
    length: Int64s  # the required length of state vectors, if one was too short; else 0


class Copies(NamedTuple):
    """The packets that the model transmits: sender, receiver and message (-1 for a signal)."""

    sender: Int32s
    to: Int32s
    message: Int32s
    size: Int64s


class ProtocolTables(NamedTuple):
    """The settings and side tables for the rare features of `protocol_tables`. Arrays of unused ones are empty."""

    forwards: bool  # whether stored and carried messages are tracked
    partial_sends: bool  # whether a crash may cut off packets of the last step
    recovers: bool  # whether part of a model state survives a crash
    kinds: Int32s  # for each alternative in `CallResults`: ATOMIC, RAISES and OPTIONAL; 0 beyond its end
    first_named: Int32s  # for each copy, and one more: where its messages begin in `named`
    named: Int32s  # the messages in the control information of the copies
    carried: Int32s  # for each packet: the list of the send events that it carries
    notices: Int32s  # [p, q]: the copy by which q is told that p has crashed
    events: Int64s  # scratch space
    delivers_stored: Int64s  # (1): set once a step delivers a stored or carried message


class ModelTables(NamedTuple):
    """The results of the model's calls, as one argument for kernels. `call_results` fills them."""

    answers: CallResults  # one row for each alternative
    delivered: Pool  # the messages that alternatives deliver
    copied: Pool  # the copies that alternatives transmit
    messages: Messages
    copies: Copies
    state_facts: FactMasks  # for each model state: which messages it says must still reach whom
    packet_facts: FactMasks  # the same for each copy
    protocol: ProtocolTables


class StepBatch(NamedTuple):
    """A batch of local steps to build, one entry for each call of the model."""

    local: Int64s  # the local state before the step
    event: Int64s  # the send event of the received message, or 0
    kind: Int64s  # SENDING, RECEIVING or INTERNAL
    dests: Int64s  # the destination set of a send
    answer: Int64s  # the call's first alternative in `CallResults`, or NO_ANSWER
    past_slot: Int64s  # scratch of `step_prefetching`: where the step's new past is predicted to be in the hash index
    local_slot: Int64s  # the same for its new local state
    result: Int64s  # output: the first step built; negative (WAITS, WAITS_NEEDLESSLY) if the model refuses
