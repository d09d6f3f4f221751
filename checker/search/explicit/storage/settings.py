"""The settings of a search as tuples of numbers and arrays, since kernels cannot read objects."""

from typing import NamedTuple

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s, Words
from ..states.actions import ActionPlaces


class SystemConfig(NamedTuple):
    """Bounds and channel rules, as numbers for the kernels."""

    processes: int
    channel: int  # UNORDERED, FIFO, FIFO_DELIVERY or RENDEZVOUS of `enabled_actions`
    queued: bool  # channels keep packets in order
    most_sends: int  # in a whole run
    most_sends_each: int  # by one process
    width: int  # the most destination sets among which a process chooses
    head: int  # index of the first packet in a state vector
    duplicates: int  # this and the next three: the most faults of that kind in a run
    losses: int
    crashes: int
    restarts: int
    direct: bool  # there are no faults, and the model has no buffers, relays or control messages
    has_internal: bool  # a process may take steps by itself
    has_joint: bool  # the model has steps that change all processes at once
    # A crash may cut a multicast short; a message that only crashed processes know need not be delivered.
    partial_sends: bool
    places: ActionPlaces  # how the transitions of a state are numbered
    checks_queued: bool = False  # also the packets behind the head of a queue are checked for needless delay
    reports_recoveries: bool = False  # the model has `recover`, and its executed statements are counted


class ScenarioMasks(NamedTuple):
    """A scenario, which prescribes the sends and some orders of arrival, as arrays."""

    on: Bytes  # empty if there is no scenario
    choice: Int32s  # [p, k]: the destination set that p chooses for its send k (from 0); -1 beyond its last
    after: Words  # [p, k]: mask of the messages that p must have delivered before that send
    arrived: Words  # [p, bit]: mask of the messages that must have arrived at p before it may receive this one


class StepRules(NamedTuple):
    """The settings needed to build a local step: one process's reaction to an event, with its causal past."""

    dest_bits: Words  # each destination set as a bit mask
    per_process: int  # the most messages of one sender
    judge_facts: bool  # whether to check Minimality: that states and packets hold no more or less than needed
    has_internal: bool  # as in `SystemConfig`
    takes_own: bool  # a sender receives its own copy within the send
    error: Int64s  # (2): the code (see `local_steps`) and the process of a model error; code 0 for none
    checks_fifo: bool = False  # whether to check FifoOrder
    learns_on_receipt: bool = False  # `Pasts.newest` also covers the sends that held packets know of
