"""Plays a plan on the reference semantics: for what a fast run cannot do, and to confirm what one has found."""

from collections.abc import Hashable, Sequence
from copy import copy
from typing import Self

from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import AGREEMENT, DELIVERY, MINIMALITY, RECORDS, SEND_PROGRESS
from precede.checker.core.result import Event, FaultEvent, InternalEvent, JointEvent, SendEvent
from precede.checker.core.semantics import ImpossibleStep
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.violations import find_violation
from precede.checker.core.trace.data import MAX_STEPS
from precede.checker.core.trace.plan import Send
from ..directed.call_cache import SharingRun
from .calls import PlainCalls
from .plan_run import Choose, PlanRun, Properties, Violated
from .work import OutOfWork

STEP_WORK = 300
"""What a step costs besides the code that the meter watches."""
AT_REST = (DELIVERY.name, AGREEMENT.name, SEND_PROGRESS.name)
"""The properties that are judged only when the player says so."""


class ReferenceRun(PlanRun):
    """See `PlanRun`. `schedule` has the events so far, and `attempt` is the step of the last call of the model."""

    def __init__(self, calls: PlainCalls, properties: Properties) -> None:
        super().__init__(calls, properties)
        self.schedule: list[Event] = []
        self.attempt: Event | None = None
        self._properties = tuple(item for item in properties if item not in AT_REST)
        self._monitor = Monitor(self._properties)
        self._skimming_monitor = Monitor(tuple(item for item in self._properties if not _reads_past(item)))
        self._monitor.evaluated = self._skimming_monitor.evaluated = self.evaluated

    def start(self) -> None:
        self._run = SharingRun(self.calls, self.bounds, None, {})  # a step is first offered, and then taken
        self._require_none(self._monitor.wrong_at_start(self._run))

    def fork(self) -> Self:
        twin = copy(self)
        twin._run, twin.schedule, twin.in_transit = self._run.branch(), list(self.schedule), dict(self.in_transit)
        return twin

    def _require_none(self, violated: frozenset[str]) -> None:
        if violated:
            raise Violated(next(name for name in map(property_name, self._properties) if name in violated))

    def _try(self, event: Event) -> bool:
        if self.steps >= MAX_STEPS:
            raise OutOfWork
        self.calls.meter.charge(STEP_WORK + self.steps)
        run, self.attempt = self._run, event
        before = dict(run.locals)
        try:
            taken = run.take(event)
        except ImpossibleStep:
            return False
        self.schedule.append(event)
        self.attempt, self.down = None, frozenset(run.down)
        self.steps, self.deliveries = self.steps + 1, self.deliveries + len(taken.deliveries)
        self.sends += isinstance(event, SendEvent)
        self.packet_count += len(taken.transmitted)
        self.in_transit = {number: transit.packet for number, transit in run.in_transit.items()}
        monitor = self._skimming_monitor if self.is_skimmed else self._monitor
        self._require_none(monitor.wrong_after(run, before, taken))
        return True

    def may_send(self, process: int) -> bool:
        local = self._run.locals[process]
        return self.sends < self.bounds.sends and local.sent < self.bounds.per_process and not local.down

    def _list_alternatives(self, send: Send) -> Sequence[int]:
        self.attempt = SendEvent(*send)
        return self._run.send_alternatives(*send)

    def would_send(self, send: Send) -> bool:
        return bool(self._list_alternatives(send))

    def try_send(self, send: Send, choose: Choose) -> bool:
        numbers = self._list_alternatives(send)
        return bool(numbers) and self._try(SendEvent(*send, choose(numbers)))

    def try_receive(self, number: int, choose: Choose) -> bool:
        run = self._run
        self.attempt = run.build_receipt(transit := run.in_transit[number], 0)
        return run.receivable(transit) and self._try(run.build_receipt(transit, choose(range(run.offers(transit)))))

    def try_internal(self, process: int, choose: Choose) -> bool:
        if process in self.down:
            return False
        self.attempt = InternalEvent(process)
        steps = self.calls.list_forced_steps(process, self._run.locals[process].state)
        return bool(steps) and self._try(InternalEvent(process, choose(range(len(steps)))))

    def try_optional(self, process: int, choose: Choose) -> bool:
        if process in self.down:
            return False
        self.attempt = InternalEvent(process)
        numbers = self.calls.list_optional_steps(process, self._run.locals[process].state)
        return bool(numbers) and self._try(InternalEvent(process, choose(numbers)))

    def try_joint(self, choose: Choose) -> bool:
        self.attempt = JointEvent()
        joints = self._run.enabled_joints()
        return bool(joints) and self._try(JointEvent(choose(range(len(joints)))))

    def try_packet_fault(self, kind: str, number: int) -> bool:
        transit = self._run.in_transit[number]
        return self._try(FaultEvent(kind, transit.packet.to, transit.packet.sender, self._run.place_of(transit)))

    def try_crash(self, process: int, last: Sequence[int], cut: Sequence[int]) -> bool:
        return self._try(FaultEvent("crash", process, place=sum(1 << last.index(number) for number in cut)))

    def restart(self, process: int) -> None:
        self._try(FaultEvent("restart", process))

    def _list_unmet(self) -> list[str]:
        names = [name for name in (DELIVERY.name, AGREEMENT.name) if name in self.names]
        return [name for name in names if find_violation(self._run, RECORDS[name])]

    def is_waiting(self) -> bool:
        return bool(self._list_unmet())

    def has_final_properties(self) -> bool:
        return False  # the monitor judges them after each step

    def judge_rest(self, refused: Send | None, loop: int | None = None) -> None:
        program = self.calls.program
        if self._run.stopped_timers() or (program and program.list_timing_doubts()):  # it might still act
            return
        if names := self._list_unmet() or ([SEND_PROGRESS.name] if refused else []):
            raise Violated(names[0], loop=loop)

    def freeze(self) -> Hashable:
        return self._run.global_state()


def _reads_past(item: str | UserProperty) -> bool:
    return item == MINIMALITY.name if isinstance(item, str) else not item.needs.isdisjoint({"past", "pasts"})
