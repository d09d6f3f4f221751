"""The settings of a search as kernels read them: bounds, channel rules and the scenario. `state_space` builds them."""

from __future__ import annotations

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
    direct: bool  # no buffers, relays, signals or faults
    has_internal: bool
    has_joint: bool
    partial_sends: bool  # a message that only crashed processes know need not be delivered
    places: ActionPlaces
    checks_queued: bool = False  # NoNeedlessDelay is checked, also on the packets that a queue holds back
    reports_recoveries: bool = False  # the model has `recover`, and labels whose executions are counted


class ScenarioMasks(NamedTuple):
    """A scenario, which prescribes the sends and some orders of arrival, as arrays."""

    on: Bytes  # empty if there is no scenario
    choice: Int32s  # [p, k]: the destination set that p chooses for its send k (from 0); -1 beyond its last
    after: Words  # [p, k]: mask of the messages that p must have delivered before that send
    arrived: Words  # [p, slot]: mask of the messages that must have arrived at p before it may receive this one


class StepRules(NamedTuple):
    """The settings needed to build a local step."""

    dest_bits: Words  # each destination set as a bit mask
    per_process: int  # the most messages of one sender
    judge_facts: bool  # whether to check Minimality
    has_internal: bool
    takes_own: bool  # a sender receives its own copy within the send
    error: Int64s  # (2): the code (see `local_steps`) and the process of a model error; code 0 for none
    checks_fifo: bool = False  # whether to check FifoOrder
