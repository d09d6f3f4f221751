"""Executes one run of replicas step by step, and records it as a trace.

A run is a list of `Move`s. In a trace, an update is a message to all other replicas, and a packet of a sync protocol is
a signal.
"""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.external import excerpt
from precede.checker.core.result import FaultEvent, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.data import Trace, TracePacket, TraceState, TraceStep, Violation
from precede.checker.core.trace.values import Value, encode_program_json, printable
from precede.checker.programs import Exchange, ProgramError, Recording
from precede.checker.programs.protocol import INPUT_MILLISECONDS, START_TIME, receive_line
from precede.checker.support.environment import hide_in_json
from precede.checker.support.errors import UsageError
from precede.checker.support.version import TOOL
from precede.models import Message
from .histories import History, advance_clock
from .instances import Replicas
from .protocol import RELOAD_LINE, operation_line, operation_line_with

MAX_SHOWN_VALUE = 12


class Move(NamedTuple):
    """One step of a run at `replica`. `kind` is "operation", "reload", "receive", "duplicate" or "lose".

    Move("operation", 1, "set", value="a")  # with `choices` for its picks; without a value, it gets the next letter
    Move("receive", 2, 0, sender=1)  # the update of the sender's first operation
    Move("receive", 2, b'{"type":"receive",...}', sender=1)  # a packet, named by the input line that it causes

    The replica's clock jumps by `jump` milliseconds before the step.
    """

    kind: str
    replica: int
    what: str | bytes | int = ""
    sender: int = 0
    value: str | None = None
    choices: tuple[int, ...] = ()
    jump: int = 0


def insert_duplicates(moves: Sequence[Move]) -> list[Move]:
    """Return a run with a step that duplicates each update that `moves` take repeatedly."""
    uses = Counter(move._replace(kind="duplicate", jump=0) for move in moves if move.sender)
    run: list[Move] = []
    for move in moves:
        duplicate = move._replace(kind="duplicate", jump=0)
        copies = uses.pop(duplicate, 1)  # all copies are made just before the packet is first taken
        run += [duplicate] * (copies - 1)
        run.append(move)
    return run


class _Transit(NamedTuple):
    """A packet in transit, with the input `line` that its receipt causes, and the number of the `operation` that sent
    it; None in a sync protocol."""

    packet: TracePacket
    line: bytes
    operation: int | None


class ImpossibleMove(Exception):
    """The program does not allow this step; the message says why."""


class Execution:
    """A run in progress. `histories` has the state of each replica, and `steps` what has happened."""

    def __init__(self, replicas: Replicas, bounds: ReplicaBounds) -> None:
        self._replicas, self._bounds = replicas, bounds
        self.interface = replicas.start()
        self.histories = {root.me: root for root in replicas.roots}
        self.steps: list[TraceStep] = []
        self._exchanges = [_exchange(0, root) for root in replicas.roots]  # every input with its reply
        self._in_transit: list[_Transit] = []
        self._packet_count = 0
        self._operations: Counter[int] = Counter()  # by replica
        self._messages: dict[MessageId, Message] = {}
        self._labels: dict[MessageId, str] = {}  # such as "set(a)"
        self._name_uses: Counter[str] = Counter()  # how often the bare name of an operation has been a label

    def apply(self, move: Move) -> None:
        """Take a step. Raises `ImpossibleMove`."""
        if move.kind == "operation":
            self._operate(move)
        elif move.kind == "reload":
            history = self._give(move.replica, RELOAD_LINE, move.jump)
            self._record(TraceStep(InternalEvent(move.replica), called="reload"), history)
        else:
            channel = self._channel(move.sender, move.replica)
            places = (place for place, one in enumerate(channel) if move.what in (one.line, one.operation))
            self.take_packet(move.kind, move.replica, move.sender, next(places, len(channel)), move.jump)

    def take_packet(self, kind: str, me: int, sender: int, place: int, jump: int = 0) -> None:
        """Receive, duplicate or lose the packet at `place` in the channel from `sender`. Raises `ImpossibleMove`."""
        channel = self._channel(sender, me)
        if place >= len(channel):
            raise ImpossibleMove(f"replica {sender} has not sent that packet")
        packet, line, operation = transit = channel[place]
        message = self._messages[packet.message] if packet.message else None
        if kind != "duplicate":
            self._in_transit.remove(transit)
        if kind == "receive":
            event = ReceiveEvent(me, packet.message, 0, sender, place)
            self._record(TraceStep(event, message, packet.number), self._give(me, line, jump))
        else:
            copies = (self._transmit(sender, me, packet.message, line, operation),) if kind == "duplicate" else ()
            self.steps.append(TraceStep(FaultEvent(kind, me, sender, place), message, packet.number, packets=copies))

    def build_trace(self, violation: Violation, compared: tuple[int, ...]) -> Trace:
        """Return the run so far as a trace. `compared` are the two replicas whose views differ, if any."""
        source = self._replicas.source
        return Trace(
            tool=TOOL, source="precede check", model=source.model, title=source.name, readings={},
            bounds=self._bounds, scenario=None, violation=violation,
            initial=tuple(map(encode_view, self._replicas.roots)), steps=tuple(self.steps),
            names=DisplayNames(tuple(f"replica {me}" for me in self.histories), self._labels),
            program=Recording(source.name, merge_states=False, timers=0, exchanges=tuple(self._exchanges)),
            compared=compared,
        )  # fmt: skip

    def list_packets(self) -> list[Move]:
        """Return the receipt of each packet in transit, the oldest first."""
        return [Move("receive", one.packet.to, one.line, one.packet.sender) for one in self._in_transit]

    def _operate(self, move: Move) -> None:
        me, name = move.replica, str(move.what)
        if name not in self.interface.operations:
            raise ImpossibleMove(f"the replica has no operation {printable(name)[:60]}")
        before, number = self.histories[me], self._operations[me]
        if move.value is None:
            line = operation_line(name, me, number, self._bounds.processes)
        else:
            line = operation_line_with(name, move.value, move.choices)
        after = self._give(me, line, move.jump)
        if after.reply.skip:
            self.histories[me], before.children = before, None  # the skipped input is not kept
            raise ImpossibleMove(f"{name} is not possible there")
        self._operations[me] += 1
        label = self._label(name, before, after)
        if after.reply.update is None or self.interface.sync:
            self._record(TraceStep(InternalEvent(me), called=label), after)
            return
        others = sorted(self.histories.keys() - {me})
        id = me, 1 + sum(sender == me for sender, _ in self._messages)
        self._messages[id], self._labels[id] = Message(*id, frozenset(others)), label
        packets = tuple(self._transmit(me, to, id, receive_line(me, after.reply.update), number) for to in others)
        self._record(TraceStep(SendEvent(me, frozenset(others)), self._messages[id], packets=packets), after)

    def _label(self, name: str, before: History, after: History) -> str:
        """Name an operation uniquely: "set(a)" if its value shows in the view, else "delete", "delete#2"."""
        value = json.loads(after.line)["value"]
        old, new = (history.reply.view.count(value) for history in (before, after))
        if value and new > old and name not in self.interface.transfers:
            return f"{name}({excerpt(value, MAX_SHOWN_VALUE)})"
        self._name_uses[name] += 1
        return name if self._name_uses[name] == 1 else f"{name}#{self._name_uses[name]}"

    def _give(self, me: int, line: bytes, jump: int) -> History:
        """Give an input to a replica, and return its new history, with the reply."""
        if self.histories[me].reply.error is not None:
            raise ImpossibleMove(f"replica {me} has failed")
        history = self.histories[me] = self.histories[me].after(line, jump)
        self._replicas.answer([history])
        return history

    def _record(self, step: TraceStep, history: History) -> None:
        """Append a step to the trace, with the replica's new view and the packets that its reply lists."""
        me = history.me
        require_valid_packets(history, self._bounds.processes, self.interface.sync)
        sync_packets = tuple(
            self._transmit(me, to, None, receive_line(me, body), None) for to, body in history.reply.packets
        )
        states = (TraceState(me, encode_view(history)),)
        self.steps.append(
            TraceStep(step.event, step.message, step.taken, step.called, step.packets + sync_packets, states=states)
        )
        self._exchanges.append(_exchange(len(self.steps), history))

    def _transmit(
        self, sender: int, to: int, message: MessageId | None, line: bytes, operation: int | None
    ) -> TracePacket:
        self._packet_count += 1
        packet = TracePacket(self._packet_count, sender, to, message, None if message else "sync")
        self._in_transit.append(_Transit(packet, line, operation))
        return packet

    def _channel(self, sender: int, to: int) -> list[_Transit]:
        return [one for one in self._in_transit if (one.packet.sender, one.packet.to) == (sender, to)]

    @property
    def is_quiescent(self) -> bool:
        """Whether no packet is in transit."""
        return not self._in_transit


def require_valid_packets(history: History, processes: int, is_sync: bool) -> None:
    """Raise ProgramError unless the last reply sends packets only as its kind of replica may."""
    for to, _ in history.reply.packets:
        if not is_sync:
            advice = 'answer an operation with an "update", or answer init with "sync": true'
            raise ProgramError(f'the program sent "packets" after: {history.describe()}; {advice}')
        if to == history.me or not 1 <= to <= processes:
            raise ProgramError(f"the program sent a packet to {to}, which is no other replica: {history.describe()}")


def _exchange(step: int, history: History) -> Exchange:
    lines = (hide_in_json(line.decode(errors="replace")) for line in (history.line, history.reply.line))
    return Exchange(step, history.me, *lines)


def encode_view(history: History) -> Value:
    """Return the last view of a history, or its error, as the state that a trace shows."""
    if history.reply.error is not None:
        return {"error": history.reply.error}
    view = json.loads(history.reply.view)
    return encode_program_json(view if isinstance(view, dict) and view else {"view": view})


def list_moves(trace: Trace) -> Iterator[tuple[TraceStep, Move]]:
    """Yield each step of a trace of replicas with its move; `what` of a packet is its place in the channel.

    Raises UsageError if the trace lacks what that needs.
    """
    inputs = {one.step: one.input for one in trace.program.exchanges} if trace.program else {}
    clocks = dict.fromkeys(range(1, trace.bounds.processes + 1), START_TIME)
    for number, step in enumerate(trace.steps, 1):
        event = step.event
        try:
            if isinstance(event, FaultEvent) and event.sender and step.taken:
                yield step, Move(step.kind, event.process, event.place, event.sender)
                continue
            me, given = step.processes[0], json.loads(inputs[number])
            before, clocks[me] = clocks[me], advance_clock(clocks[me], inputs[number].encode())
            jump = clocks[me] - before - INPUT_MILLISECONDS
            if isinstance(event, ReceiveEvent) and event.sender and step.taken:
                yield step, Move(step.kind, me, event.place, event.sender, jump=jump)
            elif given["type"] == "reload":
                yield step, Move("reload", me, jump=jump)
            else:
                choices = tuple(map(int, given.get("choices", ())))
                name, value = str(given["name"]), str(given["value"])
                yield step, Move("operation", me, name, sender=0, value=value, choices=choices, jump=jump)
        except LookupError, ValueError, TypeError, OverflowError, RecursionError:
            raise UsageError(f"the trace lacks the input of step {number}: use the original trace") from None
