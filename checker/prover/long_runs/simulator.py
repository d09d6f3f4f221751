"""Simulates one long run of a model: its processes and channels, and the operations that a workload can use.

The rule of the channels is one of: `unordered`; `fifo`, where only a refused packet may be overtaken; `fifo-delivery`,
where none may; and `rendezvous`, where a send and its receipts are one step.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from random import Random
from typing import Any

from precede.checker.core.explanation.dropped_messages import StateChange
from precede.checker.core.identity import freeze_snapshot
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty
from precede.checker.core.result import Event, FaultEvent, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.support.errors import ModelError
from precede.models import Message, Model, Packet, Signal, Step
from .monitor import Monitor
from .work import MeteredCalls, WorkMeter

Channel = tuple[int, int]
"""(sender, receiver)."""
P_OWN_COPY = 0.3
"""How often a unicast or multicast addresses its own sender, if that is allowed."""
MAX_IDLE_ROUNDS = 50
"""In a *drain round*, each process receives all that it can and takes an internal step. A protocol may never become
quiescent, as when a token circulates, so waiting ends after so many rounds."""
DELAYED_ROUNDS = 3
"""A blocked sender waits so many rounds before the delayed channels move too, which would use up their backlog."""
SHORT_QUEUE, FULL_SCAN_INTERVAL = 6, 32
"""A reversing process is offered a whole queue if that is shorter than the first, or a multiple of the second."""


class Simulator:
    """A seeded run. Its methods raise Violation, ModelError, PropertyError, and whatever `poll` raises.

    `poll` is called regularly, and `meter` adds up the cost of the run.

    The channels in `delayed` transport nothing, and the processes in `reversing` are offered the newest packet first
    where the channel allows that.
    """

    def __init__(
        self,
        calls: ModelCalls,
        processes: int,
        properties: Sequence[str | UserProperty],
        poll: Callable[[], None],
        meter: WorkMeter | None = None,
    ) -> None:
        self.model = calls.model
        self.load = calls.bounds.dests  # whom a message addresses: "unicast", "multicast" or "broadcast"
        self.processes, self.random = range(1, processes + 1), Random(processes)
        self._channel_rule, self._poll = calls.channel_rule, poll
        self._has_own_copies = calls.bounds.self_addressed != "forbidden"
        self._cuts_sends = calls.bounds.cuts_sends  # whether a crash may lose packets of the process's last step
        self._has_internal = type(self.model).internal is not Model.internal
        self._has_joint = type(self.model).joint is not Model.joint  # a step that several processes take together
        meter = meter or WorkMeter()
        self._calls = MeteredCalls(self.model, meter, poll)
        self.monitor = Monitor(self.model, self._calls.call, self.processes, properties, meter, self._cuts_sends)
        # Set by the workload.
        self.delayed: set[Channel] = set()
        self.reversing: set[int] = set()
        # The global state.
        self._states: dict[int, Any] = {}
        self._send_counts = dict.fromkeys(self.processes, 0)
        self._last_packets = dict[int, Sequence[Packet | Signal]]()  # by process, those of its last step
        self._inboxes: dict[int, dict[int, list[Packet | Signal]]] = {p: {} for p in self.processes}
        """For each receiver and sender, the packets in transit, oldest first."""
        self._refused: dict[int, dict[int, int]] = {p: {} for p in self.processes}
        """For each receiver and sender, how many of the oldest packets the receiver's current state has refused."""
        # The history, for the result.
        self.schedule: list[Event] = []  # the events so far, from which the run can be replayed
        self._history: dict[int, list[tuple[int, tuple[Any, ...], int]]] = {p: [] for p in self.processes}
        """For each step of a process that may buffer: its number, its method and input, and the alternative taken."""
        self.backlog = 0  # the most packets that were in transit on one channel
        self.has_refused_send = False

    def start(self) -> None:
        """Create and check the initial states."""
        for p in self.processes:
            self._apply(p, Step(self._calls.call("start", p, len(self.processes))))

    def send(self, p: int, wanted: Iterable[int]) -> bool:
        """Send to the `wanted` processes, adapted to a unicast or broadcast load; return whether it was sent.

        While the sender is blocked, the system runs: at first without the delayed channels, then with them.
        """
        receivers = self.processes if self.load == "broadcast" else wanted
        dests = [d for d in receivers if d != p]
        if self._has_own_copies and (self.load == "broadcast" or self.random.random() < P_OWN_COPY):
            dests.insert(0, p)  # first, since a unicast keeps only the first destination
        message = Message(p, self._send_counts[p] + 1, frozenset(dests[:1] if self.load == "unicast" else dests))
        if self._try_send(message):
            return True
        return any(self._wait_to_send(message, delayed) for delayed in (self.delayed, set[Channel]()))

    def _wait_to_send(self, message: Message, delayed: set[Channel]) -> bool:
        """Run the system without the `delayed` channels until the blocked sender can send; return whether it did."""
        p = message.sender
        for _ in range(DELAYED_ROUNDS if delayed else MAX_IDLE_ROUNDS):
            steps = len(self.schedule)
            # The sender tries again after each of its own steps, and at the end of the drain round.
            for q in self.processes:
                while self._receive(q, delayed):
                    if q == p and self._try_send(message):
                        return True
                if self._take_internal(q) and q == p and self._try_send(message):
                    return True
            if self._try_send(message):
                return True
            if steps == len(self.schedule):  # nothing can move
                break
        return False

    @property
    def live(self) -> list[int]:
        """The processes that have not crashed."""
        return [p for p in self.processes if p not in self.monitor.down]

    def crash(self, p: int) -> None:
        """Crash a process. With partial sends, cut off the packets of its last step to a random set of receivers."""
        last = sorted(self._last_packets[p], key=lambda packet: packet.to) if self._cuts_sends else []
        share = self.random.choice((0.5, 1))  # the probability that a receiver loses its packets
        cut = 0  # bit i says that last[i] is lost
        for to in sorted({packet.to for packet in last}):
            positions = [i for i, packet in enumerate(last) if packet.to == to]
            queue = self._inboxes[to][p]
            tail = queue[-len(positions) :]
            # They can be lost only if the receiver has taken none of them, so that they still end the queue.
            is_in_transit = list(map(id, tail)) == [id(last[i]) for i in positions]
            if is_in_transit and self.random.random() < share:
                del queue[-len(positions) :]
                self._refused[to].clear()
                cut |= sum(1 << i for i in positions)
        self.schedule.append(FaultEvent("crash", p, None, cut))
        self.monitor.on_crash(p)

    def advance(self, processes: Iterable[int] | None = None) -> bool:
        """Let each process receive all that it can and take one internal step; return whether any step was taken."""
        steps = len(self.schedule)
        for p in self.processes if processes is None else processes:
            while self._receive(p, self.delayed):
                pass
            self._take_internal(p)
        return len(self.schedule) > steps

    def receive_one(self, p: int) -> bool:
        """Let a process receive one packet; return whether it could."""
        return self._receive(p, self.delayed)

    def drain(self) -> bool:
        """Release all channels, and run until quiescence or until deliveries cease; return whether all were made.

        The property Delivery fails only at quiescence, or if a global state recurs. A run that merely makes no progress
        for a long time is cut off without a verdict.
        """
        self.delayed = set()
        list_undelivered, idle_rounds = self.monitor.list_undelivered, 0
        steps_to: dict[Hashable, int] = {}  # the global states since the last delivery, with the length of the run
        while idle_rounds < self._patience():
            before = list_undelivered()
            if not self.advance():
                self._check_delivery(loop=None)
                break
            if list_undelivered() != before:
                idle_rounds, steps_to = 0, {}
                continue
            idle_rounds += 1
            if any(before):
                # In a round, each process takes all that it can and an internal step. So whole rounds are a fair loop.
                first_visit = steps_to.setdefault(self._global_state(), len(self.schedule))
                if first_visit < len(self.schedule):
                    self._check_delivery(loop=first_visit)
                    break
        if self.monitor.awaits_delivery():
            return False
        # Any message that is still undelivered is owed to nobody: its sender crashed, and no live process knows of it.
        if not any(list_undelivered()):
            self._check_delivery(loop=None)  # counts the copies also if the protocol never becomes quiescent
        return True

    def _patience(self) -> int:
        """Return for how many rounds without a delivery `drain` goes on."""
        if any(self.monitor.list_undelivered()):
            return MAX_IDLE_ROUNDS + len(self.monitor.messages)  # a process may handle one queued message per round
        return 2  # for the last acknowledgements

    def _check_delivery(self, loop: int | None) -> None:
        if not self._has_joint:  # the simulator takes no joint steps, and one of them might end the wait
            self.monitor.check_delivery(loop)

    def _global_state(self) -> Hashable:
        """Return a value that is equal just for identical process states and channel contents."""
        queues = (queue for inbox in self._inboxes.values() for queue in inbox.values() if queue)
        packets = frozenset(tuple(map(freeze_snapshot, queue)) for queue in queues)
        return tuple(map(freeze_snapshot, self._states.values())), packets

    def check_pasts(self) -> None:
        """Check the sampled properties on the current states of the first and the last process."""
        for p in (self.processes[0], self.processes[-1]):
            self._poll()
            if p not in self.monitor.down:
                self.monitor.check_pasts(p, Step(self._states[p]))

    def repeat_calls(self, p: int) -> Iterator[StateChange]:
        """Make the calls of one process again, for its states: to keep them all would take too much memory."""
        calls = MeteredCalls(self.model, WorkMeter(), lambda: None)
        state = calls.call("start", p, len(self.processes))
        for number, (method, *inputs), alternative in self._history[p]:
            step = calls.list_steps(method, state, *inputs)[alternative]
            yield StateChange(number, p, method, tuple(inputs), state, step.state, step.packets)
            state = step.state

    def _remember(self, p: int, alternative: int, *call: Any) -> None:
        if not self.model.direct:
            self._history[p].append((len(self.schedule), call, alternative))

    def _try_send(self, message: Message) -> bool:
        p = message.sender
        if not (steps := self._calls.list_steps("send", self._states[p], message)):
            self.has_refused_send = True
            return False
        alternative = self._choose(steps)
        step = steps[alternative]
        receipts = self._rendezvous(p, step) if self._channel_rule == "rendezvous" else []
        if receipts is None:
            return False
        self._send_counts[p] += 1
        self.schedule.append(SendEvent(p, message.dests, alternative))
        self._remember(p, alternative, "send", message)
        self.monitor.on_send(message, step)
        self._apply(p, step)
        for packet, receipt in receipts:
            channel = self._inboxes[packet.to][p]
            channel[:] = [other for other in channel if other is not packet]
            self._remember(packet.to, 0, "receive", packet)
            self._apply(packet.to, receipt)
        return True

    def _rendezvous(self, p: int, step: Step) -> list[tuple[Packet, Step]] | None:
        """Return the receipts that a rendezvous joins to a send, or None if a receiver refuses."""
        states, receipts = self._states | {p: step.state}, []
        for packet in sorted(step.packets, key=lambda packet: packet.to):
            if isinstance(packet, Packet):
                is_down = packet.to in self.monitor.down
                if is_down or not (steps := self._calls.list_steps("receive", states[packet.to], packet)):
                    return None
                states[packet.to] = steps[0].state
                receipts.append((packet, steps[0]))
        return receipts

    def _receive(self, p: int, delayed: set[Channel]) -> bool:
        """Let a process take one packet; return False only if it can take none from the channels not delayed."""
        if p in self.monitor.down:
            return False
        inbox, refused = self._inboxes[p], self._refused[p]
        senders = [q for q, queue in inbox.items() if len(queue) > refused.get(q, 0) and (q, p) not in delayed]
        if len(senders) > 1:
            self.random.shuffle(senders)
        # 1. A reversing process tries the newer packets first.
        if p in self.reversing and not self._channel_rule.startswith("fifo"):
            for q in senders:
                if any(self._try_receive(q, p, index) for index in self._choose_newer_packets(len(inbox[q]))):
                    return True
        # 2. Offer the oldest packet of each channel.
        for q in senders:
            if self._try_receive(q, p, 0):
                return True
        if self._channel_rule == "fifo-delivery":  # no run offers a packet that is not at the head
            return False
        # 3. Offer the packets behind it, except those that p has already refused in its current state.
        for q in senders:
            if any(self._try_receive(q, p, index) for index in range(refused.get(q, 1), len(inbox[q]))):
                return True
            refused[q] = len(inbox[q])
        return False

    def _choose_newer_packets(self, size: int) -> Sequence[int]:
        """Return the positions to offer to a reversing process, in a queue of this size.

        Offering the whole backlog after every delivery would take quadratic time. So that is done only for a short
        queue, for the longest so far, and now and then; otherwise three packets are tried.
        """
        if size < SHORT_QUEUE or size >= self.backlog or size % FULL_SCAN_INTERVAL == 0:
            return range(size - 1, 0, -1)
        return size - 1, self.random.randrange(size), 1

    def _try_receive(self, sender: int, p: int, index: int) -> bool:
        """Offer process p the packet at `index` of the channel from `sender`; return whether p accepts it."""
        packet = self._inboxes[p][sender][index]
        copy = packet if isinstance(packet, Packet) else None
        if not (steps := self._calls.list_steps("receive" if copy else "signal", self._states[p], packet)):
            if copy:
                self.monitor.on_refusal(copy)
            return False
        del self._inboxes[p][sender][index]
        alternative = self._choose(steps)
        if copy:
            self.monitor.on_arrival(copy)
        event = ReceiveEvent(p, (copy.message.sender, copy.message.number) if copy else None, alternative)
        # A `direct` model has no relays or signals, so the message identifies the packet. Others need its place too.
        self.schedule.append(event if self.model.direct else event._replace(sender=sender, place=index))
        self._remember(p, alternative, "receive" if copy else "signal", packet)
        self._apply(p, steps[alternative])
        return True

    def _internal_steps(self, p: int) -> Sequence[Step]:
        return self._calls.list_steps("internal", self._states[p]) if self._has_internal else ()

    def _take_internal(self, p: int) -> bool:
        if p in self.monitor.down or not (steps := self._internal_steps(p)):
            return False
        alternative = self._choose(steps)
        self.schedule.append(InternalEvent(p, alternative))
        self._remember(p, alternative, "internal")
        self.monitor.on_internal(p, steps[alternative])
        self._apply(p, steps[alternative])
        return True

    def _choose(self, steps: Sequence[Step]) -> int:
        """Return the index of a random step.

        The steps of a `semantic` model differ in the earlier event on which they depend. Preferring the last makes
        long chains of dependencies.
        """
        if len(steps) == 1 or (self.model.semantic and self.random.random() < 0.5):
            return len(steps) - 1
        return self.random.randrange(len(steps))

    def _apply(self, p: int, step: Step) -> None:
        """Store the step's new state, put its packets into the channels, and let the monitor check it."""
        self._states[p], self._last_packets[p] = step.state, step.packets
        self._refused[p].clear()
        for packet in step.packets:
            if not isinstance(packet, (Packet, Signal)) or packet.sender != p or packet.to not in self.processes:
                raise ModelError(f"process {p} transmits something that is no packet from itself to a process")
            queue = self._inboxes[packet.to].setdefault(p, [])
            queue.append(packet)
            self.backlog = max(self.backlog, len(queue))
        self.monitor.on_step(p, step)
        if self._channel_rule != "rendezvous":
            self.monitor.check_held(p, self._internal_steps)
