"""Encode steps and waits as the compact JSON records that the viewer (app/run.js) reads.

A record does not depend on earlier steps, so the recorded run and its branches share it. A `Pool` stores each record
once, and other records refer to it by index.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from precede.models import State

from ..event_text import clarify_quiescence, name
from ..history import MessageId
from ..identity import freeze
from ..programs.recording import recording_of
from ..result import InternalEvent, ReceiveEvent, SendEvent, Witness
from ..run import Run, StepTaken, Transit
from ..run.local import Local
from ..trace.data import TracePacket, TraceStep, Violation
from ..trace.recording import record_step
from .blockers import blockers
from .statements import statement_texts
from .watching import Ran, WatchedCalls

MOST_EXAMINED = 3000
"""The maximum number of distinct waits for which the blocking values are searched."""


class Pool:
    """A table of distinct JSON values. `size` is their total size in the page, in bytes."""

    def __init__(self) -> None:
        self.all: list[Any] = []
        self.size = 0
        self._indices: dict[str, int] = {}

    def index(self, value: Any) -> int:
        """Return the index of a value, adding it if it is new."""
        key = json.dumps(value, separators=(",", ":"))
        if key not in self._indices:
            self._indices[key] = len(self.all)
            self.all.append(value)
            self.size += len(key) + 1
        return self._indices[key]

    def packet(self, packet: TracePacket) -> int:
        """Store a packet as [message, sender, to, control, units, bytes] and return its index."""
        control = self.index(packet.control)
        return self.index([_name(packet.message), packet.sender, packet.to, control, packet.units, packet.bytes])

    def move(self, step: TraceStep, taken: int | None, ran: Sequence[int] = (), after: list[str] | None = None) -> int:
        """Store a step as [action, packet received, packets sent, [process, new state] pairs, statements].

        Return its index. Under semantic order, `after` names the messages that a send depends on.
        """
        action = {
            "label": step.label,
            "kind": step.kind,
            "process": step.process,
            "message": _name(step.id),
            "dests": sorted(step.message.dests) if step.is_send and step.message else None,
            "called": step.called or None,
            "alternative": step.alternative or None,
            "delivered": [[name(message), at] for message, at in step.delivered] or None,
            "met": [i for i, packet in enumerate(step.packets) if packet.met] or None,
            "after": after,
        }
        given = self.index({key: value for key, value in action.items() if value is not None})
        states = [[new.process, self.index(new.state)] for new in step.states]
        return self.index([given, taken, [self.packet(p) for p in step.packets], states, self.index(list(ran))])

    def wait(self, packet: int, ran: Sequence[int] = (), blocked_by: Sequence[Any] = ()) -> int:
        """Store a wait as [packet, statements at which it waits, blockers] and return its index."""
        return self.index([packet, self.index(list(ran)), self.index(list(blocked_by))])

    def pending(self, waits: Sequence[int], held: Sequence[tuple[MessageId, int]]) -> int:
        """Store a state's [waits, buffered [message, process] pairs] and return the index."""
        return self.index([list(waits), [[name(message), at] for message, at in held]])


def violation_record(property: str, found: Violation | Witness) -> dict[str, Any]:
    """Return a violation as a JSON object: property, explanation, process and messages."""
    return {
        "property": property,
        "explanation": clarify_quiescence(found.explanation),
        "process": found.process,
        "message": _name(found.message),
        "before": _name(found.before),
    }


class Recorder:
    """Builds the records of a model's steps, with the statements that ran and the reasons for waits."""

    def __init__(self, calls: WatchedCalls, pool: Pool, classes: frozenset[str] = frozenset()) -> None:
        self.calls, self.pool, self.classes = calls, pool, classes
        self._texts = statement_texts(calls.model)
        self._packets: dict[tuple[object, MessageId | None], int] = {}
        self._waits: dict[tuple[State, int], int] = {}
        self._moves: dict[object, int] = {}

    def move(self, taken: StepTaken, before: Mapping[int, Local]) -> int:
        """Return the index of a step's record. `before` holds the local states before the step."""
        packet = self._packet(taken.taken) if taken.taken else None
        key = taken.event, packet, taken.deliveries, tuple(before[p].key for p, _ in taken.states)
        if key not in self._moves:
            step = record_step(self.calls.model, taken, self.classes)
            for transit, recorded in zip(taken.transmitted, step.packets, strict=True):
                self._packets[freeze(transit.packet), transit.message] = self.pool.packet(recorded)
            sent = next((t.sent for t in taken.transmitted if t.message == step.id), None) if step.is_send else None
            after = [name(m) for m in sorted(sent.must_precede())] if sent and self.calls.model.semantic else None
            ran = self._exchanges(taken, before) if self.calls.program else self._statements(self._ran(taken, before))
            self._moves[key] = self.pool.move(step, packet, ran, after)
        return self._moves[key]

    def pending(self, run: Run) -> int:
        """Return the index of the record of the waiting and buffered messages in the run's state."""
        waits = [self._wait(run.locals[t.packet.to].state, t) for t in run.waiting_packets()]
        return self.pool.pending(waits, run.held())

    def _packet(self, transit: Transit) -> int:
        return self._packets[freeze(transit.packet), transit.message]

    def _wait(self, state: State, transit: Transit) -> int:
        key = freeze(state), self._packet(transit)
        if key not in self._waits:
            ran = [one for one in self.calls.ran_in_receive(state, transit.packet) if one.waited]
            found = blockers(self.calls.model, state, transit.packet) if len(self._waits) < MOST_EXAMINED else []
            self._waits[key] = self.pool.wait(key[1], self._statements(ran), found)
        return self._waits[key]

    def _statements(self, ran: Sequence[Ran]) -> list[int]:
        """Store each statement as [label, whether it changed its variable, its Python lines]."""
        texts = self._texts
        return [
            self.pool.index([one.label, one.changed, list(dict.fromkeys(texts[n] for n in one.lines if n in texts))])
            for one in ran
        ]

    def _exchanges(self, taken: StepTaken, before: Mapping[int, Local]) -> list[int]:
        """Store the lines that an external program read and wrote in a step, in the form of statements."""
        assert self.calls.program is not None
        states = [before[p].state for p, _ in taken.states], [state for _, state in taken.states]
        new = [one for one in recording_of(self.calls.program, states).exchanges if one.step]
        lines = [("reads", [one.input for one in new]), ("answers", [one.answer for one in new])]
        return [self.pool.index([label, None, texts]) for label, texts in lines if texts]

    def _ran(self, taken: StepTaken, before: Mapping[int, Local]) -> tuple[Ran, ...]:
        event = taken.event
        if isinstance(event, SendEvent):
            local = before[event.process]
            message = self.calls.build_message(
                event.process, local.sent + 1 - local.earlier, event.dests, local.earlier
            )
            ran = self.calls.ran_in_send(local.state, message)
            for transit in taken.transmitted:
                if transit.number in taken.met:
                    ran += self.calls.ran_in_receive(before[transit.packet.to].state, transit.packet)
            return ran
        if isinstance(event, ReceiveEvent) and taken.taken is not None:
            return self.calls.ran_in_receive(before[event.process].state, taken.taken.packet)
        return self.calls.ran_in_internal(before[event.process].state) if isinstance(event, InternalEvent) else ()


def _name(message: MessageId | None) -> str | None:
    return None if message is None else name(message)
