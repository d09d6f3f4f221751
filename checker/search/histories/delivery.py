"""Decides the liveness property Delivery from a closure, by sufficient conditions (see README.md).

A closure has no global states, so it cannot show a run that is stuck. The verdict is therefore "holds" with its reason,
or else "incomplete"; it is never "violated". There are two arguments, of which a `Closure` needs only the first:

- Among the undelivered messages of a stuck run, one has no undelivered causal predecessor. So Delivery holds if every
  message arrives, and none is ever held back *needlessly*, that is, although its predecessors are delivered.
- If all runs end, it holds if no combination of process states is stuck with an undelivered message (`deadlocks`).
"""

__lazy_modules__ = [
    "precede.checker.search.histories.deadlocks",
    "precede.checker.search.histories.transmission_closure",
]

import numpy as np

from precede.checker.core.limits import Aborted
from precede.checker.core.property_records import DELIVERY
from precede.checker.core.result import Detail, PropertyResult
from precede.checker.support.stop_reason import OUT_OF_MEMORY
from precede.checker.support.verdicts import Verdict
from ..explicit.checks.local_checks import NEEDLESS_DELAY
from ..explicit.states.enabled_actions import FIFO_DELIVERY
from .base import BaseClosure
from .closure import Closure
from .deadlocks import DeadlockSearch, has_deadlock, has_idle_cycle, mark_quiescent, may_stay_buffered
from .transmission_closure import TransmissionClosure

NO_DELAY_NOTE = Detail("holds because no message is held back needlessly")
CAUSAL_WAIT_NOTE = "holds because a message waits only for messages in its causal past"
NO_DEADLOCK_NOTE = Detail("holds because every run ends, and none ends with a message undelivered")

BLOCK_SIZE = 1 << 10
"""The deadlock search checks the limits after this many nodes (see `transmission_tables`)."""


def check_delivery(closure: BaseClosure) -> PropertyResult:
    """Return the verdict on Delivery. Violations are left to the explicit-state engine, which finds shortest runs."""
    if not closure.complete:
        return PropertyResult(DELIVERY.name, Verdict.INCOMPLETE)
    if closure.space.calls.bounds.losses:
        return _undecided_result("a packet may be lost")
    if not isinstance(closure, Closure):
        assert isinstance(closure, TransmissionClosure)
        return _check_by_transmissions(closure)
    if closure.has_unjustified_wait:
        return _undecided_result("a message waits needlessly or is relayed")
    note = CAUSAL_WAIT_NOTE if closure.space.calls.model.semantic else NO_DELAY_NOTE
    return PropertyResult(DELIVERY.name, Verdict.HOLDS, note=note)


def _check_by_transmissions(closure: TransmissionClosure) -> PropertyResult:
    """Decide Delivery for a model with buffers or relays, or under faults.

    It holds if every message arrives and none is held back needlessly. Otherwise, if all runs end, search for a
    deadlock.
    """
    space, system = closure.space, closure.space.system
    if system.channel == FIFO_DELIVERY and system.duplicates:
        return _undecided_result("a duplicate may block its channel")
    waits_needlessly = bool(closure.get_violated_bits(NEEDLESS_DELAY))
    # Can a process take internal steps for ever? If so, not all runs end.
    may_idle = has_idle_cycle(space.locals, space.steps, np.zeros(int(space.locals.size[0]), np.uint8))
    # A message may fail to arrive if it stays behind another in a FIFO queue, if its sender leaves a destination to a
    # relay (`passes_on`), or if a process restarts.
    may_be_blocked = system.channel == FIFO_DELIVERY or (system.queued and may_idle)
    may_not_arrive = closure.net.passes_on[0] or may_be_blocked or system.restarts
    may_stay_held = may_stay_buffered(space.pasts, space.sends, space.held, space.locals, space.steps)
    if not (waits_needlessly or may_not_arrive or may_stay_held):
        return PropertyResult(DELIVERY.name, Verdict.HOLDS, note=NO_DELAY_NOTE)
    if may_idle:
        return _undecided_result("a process may take internal steps for ever")
    try:
        # The search must know which nodes can coexist, also among those that exchange no packet.
        return _check_by_deadlock_search(closure.link_all_frontiers())
    except Aborted, MemoryError:
        closure.watch.reason = closure.watch.reason or OUT_OF_MEMORY
        return PropertyResult(DELIVERY.name, Verdict.INCOMPLETE)


def _check_by_deadlock_search(closure: TransmissionClosure) -> PropertyResult:
    """Return "holds" if no combination of local states is stuck with an undelivered message; else "incomplete"."""
    if not closure.complete:
        return PropertyResult(DELIVERY.name, Verdict.INCOMPLETE)
    space, net = closure.space, closure.net
    quiescent = np.zeros(int(net.nodes.size[0]), np.uint8)
    mark_quiescent(net, space.known_steps, space.locals, quiescent)
    search = DeadlockSearch(quiescent, np.zeros(space.processes, np.int64), np.zeros(space.processes, np.int64))
    for begin in range(0, len(quiescent), BLOCK_SIZE):
        if closure.watch.is_interrupted():
            return PropertyResult(DELIVERY.name, Verdict.INCOMPLETE)
        if has_deadlock(net, space.kernel_tables, search, begin, min(begin + BLOCK_SIZE, len(quiescent))):
            return _undecided_result("a run may end with a message undelivered")
    return PropertyResult(DELIVERY.name, Verdict.HOLDS, note=NO_DEADLOCK_NOTE)


def _undecided_result(reason: str) -> PropertyResult:
    note = f"{reason}, so this must be checked on global states (`--engine states`)"
    return PropertyResult(DELIVERY.name, Verdict.INCOMPLETE, note=note)
