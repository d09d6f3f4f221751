"""Records a run that is too long for a whole trace as an *excerpt*: its plan, its last steps, and what these need.

The earlier steps that are kept are the faults, the sends of the messages shown, and the receipts of those at fault.
Each stretch of other steps becomes one joint step, with the states after it and the packets that are taken later.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace

from precede.checker.core.causal_past import MessageId, id_of
from precede.checker.core.protocols import AtomicDelivery
from precede.checker.core.result import Event, FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics.system import FAULT_KINDS, refuses
from precede.checker.core.trace.data import TracePacket, TraceState, TraceStep, Waiting
from precede.checker.core.trace.values import Value, encode
from precede.checker.support.progress import counted
from precede.models import Packet, Step
from .fast_run import FastRun, Move

LAST_STEPS = 10
MAX_RECEIPTS = 4
"""Of the earlier receipts of the messages at fault."""
MAX_SHOWN_ITEMS = 200
CLASSES = frozenset({"list", "deque"})


def select_steps(moves: Sequence[Move], blamed: Collection[MessageId], process: int | None) -> set[int]:
    """Return the steps to keep, from 0. `blamed` are the messages at fault, and `process` is where the fault shows."""
    kept = set(range(max(0, len(moves) - LAST_STEPS), len(moves)))
    shown = {*blamed, *(id_of(message) for index in kept if (message := moves[index].message))}
    receipts = []
    for index, (kind, at, message, _) in enumerate(moves):
        if kind in FAULT_KINDS:
            kept.add(index)
            shown.update([id_of(message)] if message else ())
        elif kind == "receive" and message and id_of(message) in blamed and at == process:
            receipts.append(index)
    sends = {id_of(move.message): index for index, move in enumerate(moves) if move.kind == "send" and move.message}
    return {*kept, *receipts[-MAX_RECEIPTS:], *(sends[message] for message in shown & sends.keys())}


def abridge_value(value: Value) -> Value:
    """Return an encoded value in which each long collection is replaced by its length."""
    if isinstance(value, dict):
        lengths = [len(part) for name, part in value.items() if name in ("set", "map", "value") and type(part) is list]
        if max(lengths, default=0) > MAX_SHOWN_ITEMS:
            return {"text": f"<{max(lengths):,} items>"}
        return {name: abridge_value(part) for name, part in value.items()}
    if isinstance(value, list):
        return {"text": f"<{len(value):,} items>"} if len(value) > MAX_SHOWN_ITEMS else list(map(abridge_value, value))
    return value


def encode_states(run: FastRun, processes: Collection[int]) -> tuple[TraceState, ...]:
    """Return the present states of some processes, as an excerpt has them."""
    states = ((p, None if p in run.down else run.states[p]) for p in sorted(processes))
    return tuple(TraceState(p, abridge_value(encode(state, classes=CLASSES)), p in run.down) for p, state in states)


class ExcerptRecorder:
    """Watches a run that repeats these `moves`, and records the steps `kept`."""

    def __init__(self, run: FastRun, moves: Sequence[Move], kept: Collection[int]) -> None:
        self._run, self._kept = run, kept
        self._messages = {id_of(message) for index in kept if (message := moves[index].message)}
        self._taken = {moves[index].taken for index in kept}
        self._steps: list[TraceStep] = []
        self._packets: dict[int, TracePacket] = {}  # those that may be shown, by their numbers in the run
        self._unlisted: list[TracePacket] = []  # those of them that no recorded step has transmitted yet
        self._held: set[tuple[MessageId, int]] = set()
        self._packet_count = self._left_out = 0
        self.positions: dict[int, int] = {}
        """For each step that is kept, its index in the excerpt."""
        run.on_step = self._add_step

    def _add_step(self, move: Move, alternative: int, step: Step | None) -> None:
        run, index = self._run, self._run.steps - 1
        is_kept = index in self._kept
        for number in range(self._packet_count + 1, run.packet_count + 1):
            packet = run.in_transit[number]
            message = id_of(packet.message) if isinstance(packet, Packet) else None
            if number in self._taken or message in self._messages or (is_kept and message is None):
                control = abridge_value(encode(packet.control, classes=CLASSES))
                self._packets[number] = TracePacket(number, packet.sender, packet.to, message, control)
                self._unlisted.append(self._packets[number])
        self._packet_count = run.packet_count
        delivered = [(id_of(message), move.process) for message in step.delivered] if step else []
        self._update_held(move, delivered)
        if is_kept:
            self.positions[index] = len(self._steps)
            self._record(move, alternative, step, delivered)
            return
        self._left_out += 1
        if index + 1 in self._kept:
            called, self._left_out = f"{counted(self._left_out, 'step')} left out", 0
            self._append(TraceStep(JointEvent(), called=called, states=encode_states(run, run.states)))

    def _update_held(self, move: Move, delivered: Sequence[tuple[MessageId, int]]) -> None:
        kind, process, message, _ = move
        if kind == "receive" and message and id_of(message) in self._messages:
            if message.number in self._run.ledger.owed[process].get(message.sender, ()):
                self._held.add((id_of(message), process))
        elif kind == "crash":
            self._held = {copy for copy in self._held if copy[1] != process}
        self._held.difference_update(delivered)

    def _record(self, move: Move, alternative: int, step: Step | None, delivered: list[tuple[MessageId, int]]) -> None:
        shown = [copy for copy in delivered if copy[0] in self._messages]
        called = step.name if step and move.kind in ("internal", "joint") else ""
        if others := len(delivered) - len(shown):
            called = ", ".join(filter(None, (called, f"{counted(others, 'delivery', 'deliveries')} left out")))
        actors = {"joint": list(self._run.states), "lose": [], "duplicate": []}.get(move.kind, [move.process])
        recorded = TraceStep(
            build_event(move, alternative), move.message, move.taken, called, delivered=tuple(shown),
            states=encode_states(self._run, actors), atomic=step is not None and type(step.delivered) is AtomicDelivery,
        )  # fmt: skip
        self._append(recorded)

    def _append(self, step: TraceStep) -> None:
        run, calls = self._run, self._run.calls
        count, waiting = calls.count, []
        with calls.on_copies():
            for number, packet in self._packets.items():
                is_offered = number in run.in_transit and packet.to not in run.down
                if is_offered and refuses(calls, run.states[packet.to], run.in_transit[number]):
                    waiting.append(Waiting(number, packet.message, packet.to))
        calls.refusals.difference_update(range(count + 1, calls.count + 1))
        calls.count = count  # these calls are no part of the run
        packets, self._unlisted = tuple(self._unlisted), []
        self._steps.append(replace(step, packets=packets, waiting=tuple(waiting), held=tuple(sorted(self._held))))

    def list_steps(self) -> tuple[TraceStep, ...]:
        """Return the recorded steps. They have the packets that one of them takes, or that are still in transit."""
        shown = [number for number in self._packets if number in self._taken or number in self._run.in_transit]
        numbers = {old: new for new, old in enumerate(shown, 1)}
        return tuple(_renumber_packets(step, numbers) for step in self._steps)


def _renumber_packets(step: TraceStep, numbers: dict[int, int]) -> TraceStep:
    """Return a step with only the packets that have a new number."""
    packets = tuple(replace(one, number=numbers[one.number]) for one in step.packets if one.number in numbers)
    waiting = tuple(one._replace(packet=numbers[one.packet]) for one in step.waiting if one.packet in numbers)
    taken = None if step.taken is None else numbers[step.taken]
    return replace(step, taken=taken, packets=packets, waiting=waiting)


def build_event(move: Move, alternative: int = 0) -> Event:
    """Return the event of a move. It lacks the place of its packet, which an excerpt cannot tell."""
    kind, process, message, _ = move
    if kind == "send" and message:
        return SendEvent(process, message.dests, alternative)
    if kind == "receive":
        return ReceiveEvent(process, message and id_of(message), alternative)
    if kind in FAULT_KINDS:
        return FaultEvent(kind, process)
    return InternalEvent(process, alternative) if kind == "internal" else JointEvent(alternative)
