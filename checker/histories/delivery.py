"""Decides the liveness property Delivery from a closure, by sufficient conditions (README.md, "Delivery").

The verdict is "holds" with its reason, or else "incomplete"; it is never "violated".
"""

from __future__ import annotations

import numpy as np

from ..engine.enabled_actions import FIFO_DELIVERY
from ..engine.limits import BrokenOff
from ..engine.local_verdicts import NEEDLESS_DELAY
from ..result import PropertyResult
from ..stop_reason import OUT_OF_MEMORY
from .closure import Closure
from .protocol import ProtocolClosure
from .standstill import has_standstill, mark_resting, may_idle_for_ever, stays_held

BY_DELAY = "holds because no message is held back needlessly"
BY_CAUSAL_PAST = "holds because a message waits only for messages in its causal past"
BY_STANDSTILL = "holds because every run ends, and none ends with a message undelivered"

PARTS = 1 << 10
"""The deadlock search checks the limits after this many nodes (see `transmission_tables`)."""


def delivery(closure: Closure | ProtocolClosure) -> PropertyResult:
    """Return the verdict on Delivery. Violations are left to the explicit-state engine, which finds shortest runs."""
    if not closure.complete:
        return PropertyResult("Delivery", "incomplete")
    if closure.space.calls.bounds.losses:
        return _open("a packet may be lost")
    if isinstance(closure, ProtocolClosure):
        return _by_transmissions(closure)
    if closure.holds_back_first:
        return _open("a message waits needlessly or is relayed")
    return PropertyResult("Delivery", "holds", note=BY_CAUSAL_PAST if closure.space.calls.model.semantic else BY_DELAY)


def _by_transmissions(closure: ProtocolClosure) -> PropertyResult:
    space, system = closure.space, closure.space.system
    if system.channel == FIFO_DELIVERY and system.duplicates:
        return _open("a duplicate may block its channel")
    waits_needlessly = bool(closure.noted.met[NEEDLESS_DELAY.bit_length() - 1])
    may_idle = may_idle_for_ever(space.locals, space.steps, np.zeros(int(space.locals.size[0]), np.uint8))
    may_be_blocked = system.channel == FIFO_DELIVERY or (system.queued and may_idle)
    may_not_arrive = closure.net.passes_on[0] or may_be_blocked or system.restarts
    may_stay_held = stays_held(space.pasts, space.sends, space.held, space.locals, space.steps)
    if not (waits_needlessly or may_not_arrive or may_stay_held):
        return PropertyResult("Delivery", "holds", note=BY_DELAY)
    if may_idle:
        return _open("a process may take internal steps for ever")
    try:
        return _by_standstills(closure.with_all_coexisting())
    except (BrokenOff, MemoryError):
        closure.watch.reason = closure.watch.reason or OUT_OF_MEMORY
        return PropertyResult("Delivery", "incomplete")


def _by_standstills(closure: ProtocolClosure) -> PropertyResult:
    if not closure.complete:
        return PropertyResult("Delivery", "incomplete")
    space, net = closure.space, closure.net
    resting = np.zeros(int(net.parts.size[0]), np.uint8)
    mark_resting(net, space.known_steps, space.locals, resting)
    chosen, cells = np.zeros(space.processes, np.int64), np.zeros(space.processes, np.int64)
    for begin in range(0, len(resting), PARTS):
        if closure.watch.interrupted():
            return PropertyResult("Delivery", "incomplete")
        if has_standstill(
            net, begin, min(begin + PARTS, len(resting)), chosen, cells, resting, space.known_steps, space.pasts,
            space.locals, space.bounds.sends,
        ):  # fmt: skip
            return _open("a run may end with a message undelivered")
    return PropertyResult("Delivery", "holds", note=BY_STANDSTILL)


def _open(reason: str) -> PropertyResult:
    note = f"{reason}, so this must be judged on global states (`--engine states`)"
    return PropertyResult("Delivery", "incomplete", note=note)
