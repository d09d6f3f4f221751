"""Checks that the steps of an untrusted trace fit together, for example that a received packet was sent.

The parser has checked each field alone. After this check too, the code that prints or draws a trace can look up any
packet or message without failing. No model is run; the check only tracks what is in transit, and who is down.
"""

from ..causal_past import MessageId
from ..result import FaultEvent, ReceiveEvent
from .data import Trace, TracePacket, TraceStep
from .fields import TraceFormatError
from .lifetimes import index_in_channel, update_in_transit
from .values import printable


def check_consistency(trace: Trace) -> None:
    """Raise `TraceFormatError` at the first step that contradicts the steps before it."""
    checker = _ConsistencyChecker(trace.bounds.processes, trace.is_excerpt)
    for number, step in enumerate(trace.steps, 1):
        try:
            checker.check_step(step)
        except TraceFormatError as error:
            raise TraceFormatError(f"step {number} ({printable(step.label)[:200]}): {error}") from None
    if trace.loop is not None and not trace.loop < len(trace.steps):
        raise TraceFormatError("violation.loop: must be less than the number of steps")
    steps_after = len(trace.steps) - trace.violated_after
    if steps_after < 0 or (steps_after and trace.loop is not None):
        raise TraceFormatError(
            "violation.step: must be a step of the run, and the last one of a run that goes on for ever"
        )


class _ConsistencyChecker:
    """Tracks the sent messages, the packets in transit and the crashed processes along a trace."""

    def __init__(self, processes: int, is_excerpt: bool) -> None:
        self.processes, self.is_excerpt = range(1, processes + 1), is_excerpt
        self.sent: dict[MessageId, frozenset[int]] = {}
        """The destinations of each message so far."""
        self.sent_before_restart: set[tuple[MessageId, int]] = set()
        """(message, sender) for each message whose sender has restarted since."""
        self.send_counts = dict.fromkeys(self.processes, 0)
        self.in_transit: dict[int, TracePacket] = {}
        """The packets by number, the oldest first."""
        self.last_packet = 0
        """The number of the latest packet."""
        self.down: set[int] = set()

    def check_step(self, step: TraceStep) -> None:
        """Check the next step and apply it."""
        self._check_actors(step)
        if step.kind == "send":
            self._check_send(step)
        elif step.kind in ("receive", "duplicate", "lose"):
            self._check_taken_packet(step)
        self._check_new_packets(step)
        own_packets = {number for number, packet in self.in_transit.items() if packet.sender == step.process}
        if step.cut and not (step.kind == "crash" and own_packets.issuperset(step.cut)):
            raise TraceFormatError("only a crash cuts off packets, and only those of its process that are in transit")
        update_in_transit(self.in_transit, step)
        self._check_addressees(step)
        if not set(step.waiting) <= {(packet.number, packet.message, packet.to) for packet in self.in_transit.values()}:
            raise TraceFormatError("a waiting packet is not in transit")

    def _is_gap(self, step: TraceStep) -> bool:
        """Return whether a step may stand for those that an excerpt leaves out."""
        return self.is_excerpt and step.kind == "joint"

    def _check_addressees(self, step: TraceStep) -> None:
        if step.kind == "restart":  # a delivery of these by their sender violates Integrity, but can happen
            self.sent_before_restart |= {((sender, n), sender) for sender, n in self.sent if sender == step.process}
        delivered = [copy for copy in step.delivered if copy not in self.sent_before_restart]
        for (sender, number), at in (*delivered, *step.held):
            if at not in self.sent.get((sender, number), ()):
                raise TraceFormatError(f"{sender}.{number} is not a message addressed to {at}")

    def _check_actors(self, step: TraceStep) -> None:
        actors = [state.process for state in step.states]
        if len(set(actors)) < len(actors) or actors != sorted(actors):
            raise TraceFormatError("states must hold each process once, in order")
        expected = {
            "joint": set(self.processes),
            "duplicate": set(),
            "lose": set(),
            "send": {step.process} | {packet.to for packet in step.packets if packet.met},
        }.get(step.kind, {step.process})
        if set(actors) != expected:
            raise TraceFormatError("states must hold the processes that take part")
        is_restart, is_crash = step.kind == "restart", step.kind == "crash"
        if self._is_gap(step):
            return
        for state in step.states:
            if (state.process in self.down) != is_restart or state.down != is_crash:
                raise TraceFormatError(f"process {state.process} is {'down' if state.process in self.down else 'up'}")
        self.down = (self.down | set(actors)) if is_crash else self.down - set(actors)
        if step.delivered and not {at for _, at in step.delivered} <= set(actors):
            raise TraceFormatError("only a process that takes part can deliver")

    def _check_send(self, step: TraceStep) -> None:
        assert step.message is not None and step.process is not None
        sender = step.process
        number = self.send_counts[sender] = self.send_counts[sender] + 1
        if self.is_excerpt and step.message.number > number:
            number = self.send_counts[sender] = step.message.number
        if step.id != (sender, number) or not step.message.dests:
            raise TraceFormatError(f"process {sender} must send its message {number} next, to someone")
        self.sent[sender, number] = step.message.dests

    def _check_taken_packet(self, step: TraceStep) -> None:
        """Check that the packet which a step receives, duplicates or loses is the one that its event refers to."""
        event = step.event
        assert isinstance(event, ReceiveEvent | FaultEvent)
        packet = None if step.taken is None else self.in_transit.get(step.taken)
        if packet is None or (packet.to, packet.message) != (event.process, step.id):
            raise TraceFormatError("no such packet is in transit")
        if step.message is not None and self.sent[step.message[:2]] != step.message.dests:
            raise TraceFormatError("no such packet is in transit, the message has other destinations")
        if event.sender is not None:
            index = index_in_channel(packet.number, list(self.in_transit.values()))
            if (event.sender, event.place) != (packet.sender, index):
                raise TraceFormatError(f"the packet is at place {index} of those from {packet.sender}")

    def _check_new_packets(self, step: TraceStep) -> None:
        for packet in step.packets:
            self.last_packet += 1
            if packet.number != self.last_packet:
                raise TraceFormatError(f"the next packet must have the number {self.last_packet}")
            if any(message is not None and message not in self.sent for message in (packet.message, *packet.carries)):
                raise TraceFormatError("a packet carries a message that was not sent")
            if packet.met and (step.kind != "send" or packet.message is None):
                raise TraceFormatError("only the packets of a send can be received in the same step")
            if step.kind != "duplicate" and packet.sender not in {state.process for state in step.states}:
                raise TraceFormatError("a packet must come from a process that takes part")
        # A crash may transmit signals without a message, by which the failure detector tells the other processes.
        are_notices = step.kind == "crash" and all(packet.message is None for packet in step.packets)
        if (
            step.kind in ("joint", "lose", "crash", "restart")
            and step.packets
            and not (are_notices or self._is_gap(step))
        ):
            raise TraceFormatError("such a step transmits nothing")
        if step.kind == "duplicate":
            assert step.taken is not None
            old = self.in_transit[step.taken]
            if [(p.sender, p.to, p.message) for p in step.packets] != [(old.sender, old.to, old.message)]:
                raise TraceFormatError("a duplicate is one packet like the other")
