"""Plays a plan: decides which step a run takes next. The same plan always gives the same run.

Stored traces rely on that, so a change of this schedule must keep the run of every plan that a release has written.
"""

from bisect import insort
from collections import Counter, defaultdict, deque
from collections.abc import Hashable, Sequence
from copy import copy
from itertools import islice
from math import inf
from random import Random
from typing import Self

from precede.checker.core.property_records import SEND_PROGRESS
from precede.checker.core.protocols import MAX_CUT_PACKETS, is_crash_notice
from precede.checker.core.semantics.system import FAULT_KINDS
from precede.checker.core.trace.plan import Fault, Phase, Plan, Send
from precede.models import Model, Packet, Signal
from .livelock import is_blocked_for_ever
from .plan_run import PlanRun

NO_PACKETS = range(0)
RETRIED_PACKETS = 2
"""After a step, so many of the oldest refused packets of a link are offered again. All would take quadratic time."""
IDLE_ROUNDS, CYCLE_ROUNDS = 2, 60
"""A token or a heartbeat never rests. These are the rounds without a delivery before the next send, and before the
search for a cycle is given up. Both grow with the processes if something is awaited."""
WATCHED_TURNS = 8
"""In a long phase, the properties that read causal pasts are judged at its two ends, and in one of so many turns."""


class Stalled(Exception):
    """Something is awaited in a run that neither rests nor repeats a state, so that it has no verdict."""


class Player:
    """Takes the steps of a run, phase by phase. Its methods raise Stalled, and the exceptions of the run.

    In a *round*, all packets arrive that are not withheld, and each process takes one internal step.
    """

    def __init__(self, run: PlanRun) -> None:
        calls, self.run = run.calls, run
        self._processes = range(1, run.bounds.processes + 1)
        self._is_fifo = calls.channel_rule.startswith("fifo")
        self._may_overtake = calls.channel_rule != "fifo-delivery"
        self._has_internal = type(calls.model).internal is not Model.internal
        self._has_joint = type(calls.model).joint is not Model.joint
        # Each packet in transit is in one of these. One that was lost or cut off may still be listed.
        self._free: list[int] = []
        self._held: list[int] = []
        self._late: list[int] = []
        self._refused: dict[int, dict[Hashable, deque[int]]] = {p: {} for p in self._processes}
        self._held_links: set[tuple[int, int]] = set()
        self._routed = 0  # the number of the last packet that is in one of them
        self._active = set(self._processes)  # those that may have an internal step
        self._restarted: set[int] = set()  # those whose refused packets have yet to be offered again
        self._last_process, self._last_packets = 1, dict.fromkeys(self._processes, NO_PACKETS)
        self._faults_left = Counter(dict(zip(FAULT_KINDS, run.bounds.faults, strict=True)))
        self._watched: Send | None = None  # a send that each state has refused, while a cycle is sought
        # The present phase.
        self._played: tuple[Phase, ...] = ()
        self._phase, self._turns, self._first_step = Phase(), 0, 0
        self._due: list[Fault] = []
        self._random: Random | None = None
        self.has_refused_send = False
        self.judged_sends = self.judged_backlog = 0
        """The size of the run when it last had nothing withheld or awaited."""

    @property
    def plan(self) -> Plan:
        """The plan as far as it has been played."""
        present = (self._phase._replace(times=self._turns),) if self._turns else ()
        return Plan(len(self._processes), (*self._played, *present))

    def fork(self) -> Self:
        """Return a player that goes on independently. This one must take no further step."""
        twin = copy(self)
        twin.run = self.run.fork()
        twin._free, twin._held, twin._late = list(self._free), list(self._held), list(self._late)
        twin._refused = {p: {link: deque(queue) for link, queue in by.items()} for p, by in self._refused.items()}
        twin._active, twin._last_packets = set(self._active), dict(self._last_packets)
        twin._faults_left, twin._restarted = self._faults_left.copy(), set(self._restarted)
        return twin

    def play(self, phase: Phase, last_work: float = inf) -> None:
        """Take a phase. It ends early if no send succeeds, or once the meter has reached `last_work`."""
        run, meter, period = self.run, self.run.calls.meter, phase.hold.period
        self._played, self._phase, self._turns, self._first_step = self.plan.phases, phase, 1, run.steps
        self._due, self._random = list(phase.faults), None
        self._release(withholds_again=True)
        self._inject_due_faults(run.steps)
        self._settle()
        for self._turns in range(1, phase.times + 1):
            turn, sends = self._turns, run.sends
            run.is_skimmed = WATCHED_TURNS < turn < phase.times - WATCHED_TURNS and turn % WATCHED_TURNS > 0
            for send in phase.sends:
                if run.may_send(send.process) and (self._try_send(send) or self._settle(send)):
                    self._settle()
            if phase.own_steps == "optional":
                self._take_optional_steps()
            is_stuck = run.sends == sends
            if period and self._held and (is_stuck or turn % period == 0):
                self._release(withholds_again=False)
                self._settle()
            elif is_stuck:
                break
            if meter.used >= last_work:
                break
        run.is_skimmed = False
        while self._inject_due_faults(inf):
            self._settle()

    def finish(self) -> None:
        """Let all packets arrive, and judge the state in which the run ends."""
        self._played, self._phase, self._turns, self._due = self.plan.phases, Phase(), 0, []
        self._release(withholds_again=False)
        self._settle()
        if self._late:
            self._free, self._late = self._free + self._late, []
            self._settle()

    def _draw(self) -> Random:
        if self._random is None:
            self._random = Random(self._phase.seed)
        return self._random

    def _choose(self, numbers: Sequence[int]) -> int:
        """Under semantic order the last alternative depends on the latest event, which makes long chains."""
        if len(numbers) == 1 or (self.run.calls.model.semantic and self._draw().random() < 0.5):
            return numbers[-1]
        return numbers[int(self._draw().random() * len(numbers))]

    # Steps.

    def _settle(self, refused: Send | None = None) -> bool:
        """Take rounds until the run rests, or the `refused` send has become possible. Return whether it was sent."""
        run, idle_rounds = self.run, 0
        while idle_rounds < IDLE_ROUNDS or idle_rounds < self._count_patience(refused):
            deliveries, has_moved = run.deliveries, self._receive_free_packets()
            if refused and run.may_send(refused.process) and self._try_send(refused):
                return True
            if self._has_internal or self._has_joint:
                has_moved |= self._take_own_steps()
            elif not self._free:
                has_moved = False
            if not has_moved and not self._judge_quiescence(refused):
                return False
            idle_rounds = 0 if run.deliveries > deliveries else idle_rounds + 1
        if not self._is_withholding:
            return self._seek_cycle(refused)
        return False

    def _count_patience(self, refused: Send | None) -> int:
        return IDLE_ROUNDS * (2 + len(self._processes)) if refused or self.run.is_waiting() else IDLE_ROUNDS

    @property
    def _is_withholding(self) -> bool:
        return bool(self._held or self._late) or self._phase.own_steps == "none"

    def _select_blocked(self, refused: Send | None) -> Send | None:
        """Return a refused send if SendProgress demands it."""
        is_owed = refused and SEND_PROGRESS.name in self.run.names and self.run.may_send(refused.process)
        return refused if is_owed else None

    def _judge_quiescence(self, refused: Send | None) -> bool:
        """Judge a run in which a round has found no step. Return whether a packet was left that can arrive."""
        run = self.run
        if self._is_withholding:
            return False
        if refused or run.is_waiting() or run.has_final_properties():
            if self._retry_all():
                return True
            run.judge_rest(self._select_blocked(refused))
        self.judged_sends, self.judged_backlog = run.sends, run.backlog
        return False

    def _seek_cycle(self, refused: Send | None) -> bool:
        """Take rounds until nothing is awaited, or a state recurs. Whole rounds are fair. Returns as `_settle` does."""
        run, steps_to = self.run, dict[Hashable, int]()
        blocked = self._watched = self._select_blocked(refused)
        try:
            while blocked or run.is_waiting():
                deliveries = run.deliveries
                has_moved = self._receive_free_packets() | self._retry_all()
                if refused and run.may_send(refused.process) and self._try_send(refused):
                    return True
                if not (self._take_own_steps() or has_moved):
                    return self._settle(refused)
                if run.deliveries > deliveries or self._due:
                    steps_to.clear()
                if (loop := steps_to.setdefault(run.freeze(), run.steps)) < run.steps:
                    blocked = self._select_blocked(self._watched)
                    run.judge_rest(blocked if blocked and is_blocked_for_ever(run, blocked) else None, loop)
                    return False
                if len(steps_to) > CYCLE_ROUNDS + IDLE_ROUNDS * len(self._processes) + run.backlog:
                    raise Stalled
        finally:
            self._watched = None
        self.judged_sends, self.judged_backlog = run.sends, run.backlog
        return False

    def _try_send(self, send: Send) -> bool:
        if not self.run.try_send(send, self._choose):
            self.has_refused_send = True
            return False
        self._note_step(send.process)
        if self.run.bounds.channel == "rendezvous":  # its receivers have taken steps too
            self._note_steps_of_all()
        self._retry(send.process)
        return True

    def _take_own_steps(self) -> bool:
        """Let each process take one forced internal step, and all a joint one. Return whether one was taken."""
        run, steps = self.run, self.run.steps
        if self._phase.own_steps == "none":
            return False
        for process in sorted(self._active) if self._has_internal else ():
            self._active.discard(process)
            if run.try_internal(process, self._choose):
                self._note_step(process)
                self._retry(process)
        if self._has_joint and run.try_joint(self._choose):
            self._last_packets = dict.fromkeys(self._processes, NO_PACKETS)
            self._note_steps_of_all()
        return run.steps > steps

    def _take_optional_steps(self) -> None:
        for process in self._processes:
            if self._draw().random() < 0.5 and self.run.try_optional(process, self._choose):
                self._note_step(process)
                self._retry(process)
        self._settle()

    def _note_step(self, process: int) -> None:
        """Route the packets of the step that a process has just taken, and inject the faults that are now due."""
        run = self.run
        self._active.add(process)
        self._last_process = process
        self._last_packets[process] = self._route_new_packets() if run.packet_count > self._routed else NO_PACKETS
        if self._watched and run.may_send(self._watched.process) and run.would_send(self._watched):
            self._watched = None
        if self._due:
            self._inject_due_faults(run.steps)

    def _note_steps_of_all(self) -> None:
        self._active.update(self._processes)
        if self._watched and self.run.would_send(self._watched):
            self._watched = None
        for process in self._processes:
            self._retry(process)

    # Packets.

    def _route_new_packets(self) -> range:
        numbers = range(self._routed + 1, self.run.packet_count + 1)
        self._routed = self.run.packet_count
        if self._phase.hold.sources:
            self._route(numbers)
        else:
            self._free += numbers
        return numbers

    def _route(self, numbers: Sequence[int]) -> None:
        for number in numbers:
            if packet := self.run.in_transit.get(number):
                (self._held if self._withhold(packet) else self._free).append(number)

    def _withhold(self, packet: Packet | Signal) -> bool:
        """Decide whether the phase withholds a packet."""
        hold, link = self._phase.hold, (packet.sender, packet.to)
        if packet.sender not in hold.sources or packet.to not in hold.targets:
            return False
        if hold.kind == "all" or (self._is_fifo and link in self._held_links):
            return True
        if hold.kind == "first":
            is_withheld = link not in self._held_links
        else:
            is_withheld = isinstance(packet, Signal) if hold.kind == "signals" else self._draw().random() < 0.5
        if is_withheld:
            self._held_links.add(link)
        return is_withheld

    def _release(self, withholds_again: bool) -> None:
        numbers = sorted(self._free + self._held)
        self._free, self._held, self._held_links = [], [], set()
        if withholds_again:
            self._route(numbers)
        else:
            self._free = numbers

    def _receive_free_packets(self) -> bool:
        """Offer each packet that is free now to its receiver. Return whether there was one."""
        while self._restarted:
            self._retry(self._restarted.pop())
        numbers, self._free = self._free, []
        for number in numbers if len(numbers) < 2 or self._phase.order == "oldest" else self._arrange(numbers):
            if packet := self.run.in_transit.get(number):
                self._offer(number, packet)
        return bool(numbers)

    def _arrange(self, numbers: list[int]) -> list[int]:
        """Return packets in the order of the phase. On FIFO channels, that decides only between the links."""
        in_transit = self.run.in_transit
        numbers = [number for number in numbers if number in in_transit]
        arranged = (
            numbers[::-1] if self._phase.order == "newest" else sorted(numbers, key=lambda _: self._draw().random())
        )
        if not self._is_fifo:
            return arranged
        links = {number: (in_transit[number].sender, in_transit[number].to) for number in numbers}
        queues = defaultdict[tuple[int, int], deque[int]](deque)
        for number in numbers:
            queues[links[number]].append(number)
        return [queues[links[number]].popleft() for number in arranged]

    def _offer(self, number: int, packet: Packet | Signal) -> None:
        refused = self._refused[packet.to]
        link = (packet.sender, is_crash_notice(packet)) if self._is_fifo else packet.sender
        is_behind = self._is_fifo and link in refused
        if not is_behind and self.run.try_receive(number, self._choose):
            self._note_step(packet.to)
            if refused:
                self._retry(packet.to)
            return
        queue = refused.setdefault(link, deque())
        if not queue or number > queue[-1]:
            queue.append(number)
        elif number < queue[0]:
            queue.appendleft(number)
        else:
            insort(queue, number)
        if is_behind:
            self._retry(packet.to)

    def _retry(self, process: int, depth: int | None = RETRIED_PACKETS) -> None:
        """Offer the oldest refused packets of each link again, until the process takes none."""
        while self._refused[process] and self._take_refused(process, depth if self._may_overtake else 1):
            pass

    def _take_refused(self, process: int, depth: int | None) -> bool:
        refused = self._refused[process]
        for link, queue in refused.items():
            for index, number in enumerate(islice(queue, depth)):
                if number in self.run.in_transit:
                    if not self.run.try_receive(number, self._choose):
                        continue
                    self._note_step(process)
                del queue[index]
                if not queue:
                    del refused[link]
                return True
        return False

    def _retry_all(self) -> bool:
        """Offer all refused packets again, and return whether one was taken."""
        steps = self.run.steps
        for process in self._processes:
            self._retry(process, None)
        return self.run.steps > steps

    # Faults.

    def _inject_due_faults(self, steps: float) -> bool:
        """Inject the faults that are due after so many steps, and return whether one was possible. Others stay due."""
        count = len(self._due)
        for fault in list(self._due):
            if self._first_step + fault.delay <= steps and self._faults_left[fault.kind] and self._try_fault(fault):
                self._faults_left[fault.kind] -= 1
                self._due.remove(fault)
        return len(self._due) < count

    def _try_fault(self, fault: Fault) -> bool:
        run, process = self.run, self._last_process
        if fault.kind == "crash":
            last = self._last_packets[process]
            cut = self._draw_cut(last) if fault.is_harsh and run.bounds.cuts_sends else []
            is_done = process not in run.down and run.try_crash(process, last, cut)
            self._last_packets[process] = NO_PACKETS
            self._route_new_packets()
            return is_done
        if fault.kind == "restart":
            if not run.down:
                return False
            run.restart(process := min(run.down))
            self._active.add(process)
            self._restarted.add(process)
            return True
        return self._try_packet_fault(fault)

    def _draw_cut(self, last: range) -> list[int]:
        """Return all packets of a step to a random set of receivers, if none of its packets has arrived."""
        in_transit = self.run.in_transit
        if len(last) > MAX_CUT_PACKETS or any(number not in in_transit for number in last):
            return []
        share = 0.5 if self._draw().random() < 0.7 else 1
        receivers = {to for to in sorted({in_transit[number].to for number in last}) if self._draw().random() < share}
        return [number for number in last if in_transit[number].to in receivers]

    def _try_packet_fault(self, fault: Fault) -> bool:
        run = self.run
        numbers = [number for number in self._last_packets[self._last_process] if number in run.in_transit]
        numbers = numbers or [number for number, packet in run.in_transit.items() if not is_crash_notice(packet)]
        if not numbers:
            return False
        number = numbers[int(self._draw().random() * len(numbers))]
        sender = run.in_transit[number].sender
        if not run.try_packet_fault(fault.kind, number):
            return False
        if fault.kind == "duplicate":
            self._last_packets[sender] = NO_PACKETS  # its packets have left, so no crash can cut them off
            if fault.is_harsh and not self._is_fifo:
                self._late.append(run.packet_count)
                self._routed = run.packet_count
            self._route_new_packets()
        return True
