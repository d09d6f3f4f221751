"""Encode steps and waits as the compact JSON pool entries that the viewer (app/run.js) reads.

The `Pool` stores each entry once, and entries refer to each other by their index in it. A *move entry* is the entry of
a step. It does not depend on earlier steps, so the recorded run and its branches share it. `Recorder` fills the pool
from a running model.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from heapq import nlargest
from typing import Any

from precede.checker.core.causal_past import MessageId, format_message_id
from precede.checker.core.identity import freeze_snapshot
from precede.checker.core.result import Counterexample
from precede.checker.core.semantics import Run, StepTaken, Transit
from precede.checker.core.semantics.local_steps import LocalState
from precede.checker.core.trace.data import Trace, TracePacket, TraceStep, Violation
from precede.checker.core.trace.recorder import record_step
from precede.checker.core.trace.signals import stated_kind
from precede.models import State
from .blockers import find_blockers
from .statements import ExecutedLabel, TracedCalls, statement_texts

MAX_EXPLAINED_WAITS = 3000
"""The maximum number of distinct waits for which the blocking values are searched."""
MAX_EXPLAINED_IN_STATE = 8
"""Of more waits in one state, only those of the violation's message and the newest get such a search."""


class Pool:
    """A table of distinct JSON values. `size` is their total size in the page, in bytes."""

    def __init__(self) -> None:
        self.values: list[Any] = []
        self.size = 0
        self._indices: dict[str, int] = {}

    def intern(self, value: Any) -> int:
        """Return the index of a value, adding it if it is new."""
        key = json.dumps(value, separators=(",", ":"))
        if key not in self._indices:
            self._indices[key] = len(self.values)
            self.values.append(value)
            self.size += len(key) + 1
        return self._indices[key]

    def add_packet(self, packet: TracePacket) -> int:
        """Store a packet as [message, sender, to, control information, its size in units and bytes]; return its index.

        A signal also has its kind, and the messages that it carries as a batch.
        """
        message, control = packet.message and format_message_id(packet.message), self.intern(packet.control)
        entry: list[Any] = [message, packet.sender, packet.to, control, packet.units, packet.bytes]
        if message is None:
            entry += stated_kind(packet.control), list(map(format_message_id, packet.carries))
        return self.intern(entry)

    def add_move(
        self, step: TraceStep, taken: int | None, statements: Sequence[int] = (), after: list[str] | None = None,
        cut: Sequence[int] = (),
    ) -> int:  # fmt: skip
        """Store a step as [action, packet received, packets sent, [process, new state] pairs, statements].

        Return its index. `taken` is the received packet, and `cut` has the packets that a crash cuts off; these and the
        executed `statements` are indices. Under semantic order, `after` names the messages that a send depends on.
        """
        action = {
            "label": step.label,
            "kind": step.kind,
            "process": step.process,
            "message": step.id and format_message_id(step.id),
            "dests": sorted(step.message.dests) if step.is_send and step.message else None,
            "called": step.called or None,  # the model's name for the step
            "alternative": step.alternative or None,
            "delivered": [[format_message_id(message), at] for message, at in step.delivered] or None,
            "met": [i for i, packet in enumerate(step.packets) if packet.met] or None,  # received in this same step
            "after": after,
            "cut": list(cut) or None,
            "atomic": step.atomic or None,
        }
        index = self.intern({key: value for key, value in action.items() if value is not None})
        states = [[new.process, self.intern(new.state)] for new in step.states]
        sent = [self.add_packet(packet) for packet in step.packets]
        return self.intern([index, taken, sent, states, self.intern(list(statements))])

    def add_wait(self, packet: int, statements: Sequence[int] = (), blocked_by: Sequence[Any] = ()) -> int:
        """Store a wait as [packet, statements at which it waits, blockers] and return its index."""
        return self.intern([packet, self.intern(list(statements)), self.intern(list(blocked_by))])

    def add_pending(self, waits: Sequence[int], held: Sequence[tuple[MessageId, int]]) -> int:
        """Store a state's [waits, buffered [message, process] pairs] and return the index."""
        return self.intern([list(waits), [[format_message_id(message), at] for message, at in held]])


def add_recorded_pending(pool: Pool, trace: Trace, numbers: Iterable[int]) -> dict[int, int]:
    """Store the pending entries after the steps with these numbers as the trace has them, without their reasons."""
    packets = {packet.number: packet for step in trace.steps for packet in step.packets}
    add_wait = cache(lambda number: pool.add_wait(pool.add_packet(packets[number])))
    steps = {number: trace.steps[number - 1] for number in numbers}
    return {n: pool.add_pending([add_wait(one.packet) for one in step.waiting], step.held) for n, step in steps.items()}


def encode_violation(property: str, violation: Violation | Counterexample) -> dict[str, Any]:
    """Return a violation as a JSON object: property, explanation, process and messages."""
    return {
        "property": property,
        "explanation": violation.explanation,
        "process": violation.process,
        "message": violation.message and format_message_id(violation.message),
        "before": violation.before and format_message_id(violation.before),
    }


class Recorder:
    """Builds the entries of a model's steps, with the statements that ran and the reasons for waits. `classes` names
    the classes whose values are encoded together with their class name, and `blamed` the message of the violation."""

    def __init__(self, calls: TracedCalls, pool: Pool, classes: frozenset[str], blamed: MessageId | None) -> None:
        self._blamed = blamed
        self.calls, self.pool, self.classes = calls, pool, classes
        self._texts = statement_texts(calls.model)
        # The pool's indices of what is recorded already.
        self._packets: dict[tuple[object, MessageId | None], int] = {}  # by contents and message
        self._waits: dict[tuple[State, int, bool], int] = {}  # by the receiver's state, the packet's index, `explain`
        self._moves: dict[object, int] = {}  # by the event, its packets and deliveries, and the states before it

    def record_move(self, step: StepTaken, before: Mapping[int, LocalState]) -> int:
        """Return the index of the entry of an executed step. `before` holds the local states before it."""
        packet = self._packet_index(step.taken) if step.taken else None
        cut = tuple(map(self._packet_index, step.cut))
        key = step.event, packet, cut, step.deliveries, tuple(before[p].key for p, _ in step.states)
        if key not in self._moves:
            recorded = record_step(self.calls.model, step, self.classes)
            for transit, trace_packet in zip(step.transmitted, recorded.packets, strict=True):
                self._packets[freeze_snapshot(transit.packet), transit.message] = self.pool.add_packet(trace_packet)
            after = _list_dependencies(step, recorded) if self.calls.model.semantic else None
            if self.calls.program:
                statements = self._record_exchanges(step, before)
            else:
                statements = self._record_statements(self.calls.ran_in_step(step, before))
            self._moves[key] = self.pool.add_move(recorded, packet, statements, after, cut)
        return self._moves[key]

    def record_pending(self, run: Run) -> int:
        """Return the index of the entry of the waiting and buffered messages in the run's state."""
        waiting = run.waiting_packets()
        ranked = nlargest(MAX_EXPLAINED_IN_STATE, waiting, key=lambda t: (t.message == self._blamed, t.number))
        explained = {t.number for t in ranked}
        waits = [self._record_wait(run.locals[t.packet.to].state, t, t.number in explained) for t in waiting]
        return self.pool.add_pending(waits, run.held())

    def count_entries(self) -> int:
        """Return the number of distinct steps and waits that are recorded."""
        return len(self._moves) + len(self._waits)

    def _packet_index(self, transit: Transit) -> int:
        return self._packets[freeze_snapshot(transit.packet), transit.message]

    def _record_wait(self, state: State, transit: Transit, explain: bool) -> int:
        packet = self._packet_index(transit)
        key = freeze_snapshot(state), packet, explain
        if key not in self._waits:
            refusals = [ran for ran in self.calls.ran_in_receive(state, transit.packet) if ran.waited]
            explain &= len(self._waits) < MAX_EXPLAINED_WAITS
            blockers = find_blockers(self.calls.model, state, transit.packet) if explain else []
            self._waits[key] = self.pool.add_wait(packet, self._record_statements(refusals), blockers)
        return self._waits[key]

    def _record_statements(self, statements: Sequence[ExecutedLabel]) -> list[int]:
        """Store each statement as [label, whether it changed its variable, its Python lines]."""
        indices = []
        for ran in statements:
            texts = [self._texts[line] for line in ran.lines if line in self._texts]
            distinct_texts = list(dict.fromkeys(texts))
            indices.append(self.pool.intern([ran.label, ran.changed, distinct_texts]))
        return indices

    def _record_exchanges(self, step: StepTaken, before: Mapping[int, LocalState]) -> list[int]:
        """Store the lines that an external program read and wrote in a step, in the form of statements."""
        assert self.calls.program is not None
        states = [before[p].state for p, _ in step.states], [state for _, state in step.states]
        exchanges = [exchange for exchange in self.calls.program.record(states).exchanges if exchange.step]
        lines = [
            ("reads", [exchange.input for exchange in exchanges]),
            ("answers", [exchange.answer for exchange in exchanges]),
        ]
        return [self.pool.intern([label, None, texts]) for label, texts in lines if texts]


def _list_dependencies(step: StepTaken, recorded: TraceStep) -> list[str] | None:
    """Return the messages that must precede the one that a step sends, under semantic order; None for other steps."""
    sent = next((transit.sent for transit in step.transmitted if transit.message == recorded.id), None)
    return list(map(format_message_id, sorted(sent.must_precede()))) if sent and recorded.is_send else None
