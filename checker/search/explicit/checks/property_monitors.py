"""Assigns a violation bit to each property, and evaluates the properties that are written in Python.

The compiled search cannot call Python. It only reads the `flags` that are stored with each step. So `PropertyMonitor`
evaluates the user's properties of one local state, packet or step when that is first computed, and sets their bits.

It caches a result under the values that the property reads (`needs`), and counts its evaluations as `Evidence`: a
property that was never evaluated must not be reported to hold.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from operator import itemgetter
from typing import Any

import numpy as np

from precede.checker.core.model_calls.portability import tests_identity
from precede.checker.core.properties import (
    GLOBAL_PROPERTIES,
    UserProperty,
    depends_on_delivery_order,
    is_global,
    property_name,
)
from precede.checker.core.property_records import (
    CAUSAL_ORDER,
    DELIVERY,
    FIFO_ORDER,
    INTEGRITY,
    MINIMALITY,
    NO_NEEDLESS_DELAY,
)
from precede.checker.core.vacuity import Evidence
from precede.checker.support.errors import PropertyError, UsageError
from precede.models import Message
from ..decoding import Decoder
from ..storage.hashing import find_slot, pair_key
from ..storage.step_tables import MissingSteps
from ..storage.tables import CRASHED_ID, Array
from . import local_checks
from .global_monitor import GlobalMonitor
from .local_checks import FAILED, FIRST_USER_BIT, PACKET_MISSING, PACKET_REDUNDANT, STATE_MISSING, STATE_REDUNDANT

Properties = tuple[str | UserProperty, ...]
Arguments = dict[str, Any]
"""For each parameter that a property may have, a cheap stand-in for its value: its number, or 0 for the one model."""

NO_STEP = Evidence(0, "no single process ever took a step", "for joint steps and faults, use a property of states")
NO_PACKET = Evidence(0, "no packet was ever transmitted", "let a step transmit a Packet")


MINIMALITY_PARTS = {
    "missing in states": STATE_MISSING,
    "redundant in states": STATE_REDUNDANT,
    "missing in packets": PACKET_MISSING,
    "redundant in packets": PACKET_REDUNDANT,
}
MAX_PYTHON_PROPERTIES = 23
"""The most Python properties in one search: one for each bit of `flags` from `FIRST_USER_BIT` upwards."""

BUILT_IN_BITS = {
    CAUSAL_ORDER.name: local_checks.CAUSAL_ORDER,
    FIFO_ORDER.name: local_checks.FIFO_ORDER,
    DELIVERY.name: local_checks.DEADLOCK,
    INTEGRITY.name: local_checks.INTEGRITY,
    NO_NEEDLESS_DELAY.name: local_checks.NEEDLESS_DELAY,
    MINIMALITY.name: STATE_MISSING | STATE_REDUNDANT | PACKET_MISSING | PACKET_REDUNDANT,
}


def assign_bits(properties: Properties) -> dict[str, int]:
    """Map each property's name to its violation bits. Raises UsageError for too many Python properties."""
    in_python = [item for item in properties if isinstance(item, UserProperty) or item in GLOBAL_PROPERTIES]
    limit = MAX_PYTHON_PROPERTIES - (FIFO_ORDER.name in properties)  # FifoOrder takes the last bit
    if len(in_python) > limit:
        raise UsageError(f"--property: at most {limit} properties of your own in one search")
    bits = BUILT_IN_BITS | {property_name(item): FIRST_USER_BIT << index for index, item in enumerate(in_python)}
    return {name: bits[name] for name in map(property_name, properties)}


@dataclass
class PropertyGroup:
    """The user's properties that read the same parameters, and so share their arguments and one cache."""

    needs: frozenset[str]
    key_of: Callable[[Arguments], Any]
    members: list[tuple[UserProperty, int]] = field(default_factory=list)  # each with its bit
    flags: dict[Any, int] = field(default_factory=dict)  # by key: the bits of the violated members, and perhaps FAILED


@dataclass
class SignalChecks:
    """A user's property of packets with whether each signal violates it.

    `verdicts` is keyed by the signal's packet number and its sender's causal past; 0 if the property reads no past.
    """

    item: UserProperty
    bit: int
    verdicts: dict[tuple[int, int], bool] = field(default_factory=dict)


class PropertyMonitor:
    """Evaluates a user's properties on new local states, packets and steps, once for each distinct argument list.

    Some of these are computed ahead, and may be in no run. So a search may `defer` the exception of a property: it
    then only sets the flag FAILED, which counts once a run gets there.
    """

    def __init__(self, decoder: Decoder, properties: Properties) -> None:
        self.decoder = decoder
        self.space = decoder.space
        bits = assign_bits(properties)
        self.by_kind: dict[str, list[PropertyGroup]] = {"state": [], "packet": [], "step": []}
        groups: dict[tuple[str, frozenset[str], bool], PropertyGroup] = {}
        self._signal_checks: dict[str, SignalChecks] = {}
        for p in properties:
            if isinstance(p, UserProperty) and p.kind in self.by_kind:
                signature = p.kind, p.needs, p.for_each_past
                if signature not in groups:
                    key_of = itemgetter(*sorted(p.needs | {"past"} if p.for_each_past else p.needs))
                    groups[signature] = PropertyGroup(p.needs, key_of)
                    self.by_kind[p.kind].append(groups[signature])
                groups[signature].members.append((p, bits[p.name]))
                if p.covers_signals:
                    self._signal_checks[p.name] = SignalChecks(p, bits[p.name])
        self.active = any(self.by_kind.values())
        """Whether there is any property of a local state, packet or step to evaluate."""
        self.by_name = {property_name(item): item for item in properties}
        self.global_monitor = GlobalMonitor(decoder, {bits[property_name(p)]: p for p in properties if is_global(p)})
        functions = (p.function for p in properties if isinstance(p, UserProperty) and p.function)
        if any(tests_identity(function, self.space.calls.model) for function in functions):
            self.space.keep_objects()
        if any(map(depends_on_delivery_order, properties)):
            self.space.track_delivery_order()
        if NO_NEEDLESS_DELAY.name in properties:
            self.space.check_queued_packets()
        if FIFO_ORDER.name in properties:
            self.space.check_fifo_order()
        # The first local state, packet and joint step that are not checked yet. Packet 0 means none.
        self._locals = 0
        self._packets = 1
        self._joint_steps = 0
        self._checked_steps = 0  # the evidence for properties of steps

    def _decode(self, parameter: str, stand_in: Any) -> Any:
        """Return the value of a property's parameter, given its entry in `Arguments`."""
        if parameter == "model":
            return self.space.calls.model
        if parameter == "past":
            return self.decoder.decode_past(stand_in)
        if parameter in ("state", "before", "after"):
            return self.space.model.states[stand_in]
        if parameter in ("packet", "event") and isinstance(stand_in, int):
            return self.space.model.copies[stand_in]
        return stand_in

    def _evaluate(self, kind: str, arguments: Arguments) -> int:
        """Return the flags that the properties of one kind set."""
        flags = 0
        for group in self.by_kind[kind]:
            key = group.key_of(arguments)
            found = group.flags.get(key)
            if found is None:
                found = group.flags[key] = self._call_members(group, arguments)
            flags |= found
        return flags

    def _call_members(self, group: PropertyGroup, arguments: Arguments) -> int:
        values = {name: self._decode(name, arguments[name]) for name in group.needs}
        flags = 0
        for item, bit in group.members:
            try:
                flags |= 0 if item.judge(**values) else bit
            except PropertyError as error:
                self.space.model.defer(error)
                flags |= FAILED
        return flags

    def _evaluate_signal(self, packet: int, sender: int) -> int:
        """Return the flags that the properties set for a signal. `sender` is the local state after its step."""
        space, flags = self.space, 0
        for checks in self._signal_checks.values():
            reads_past = "past" in checks.item.needs
            past = int(space.locals.past[sender]) if reads_past else 0
            if (packet, past) not in checks.verdicts:
                values = {
                    "model": space.calls.model,
                    "packet": space.model.copies[space.packets.copy[packet]],
                    "past": self.decoder.decode_past(past) if reads_past else None,
                }
                try:
                    checks.verdicts[packet, past] = checks.item.is_false_of(values)
                except PropertyError as error:
                    space.model.defer(error)
                    return FAILED
            if checks.verdicts[packet, past]:
                flags |= checks.bit
        return flags

    def collect_evidence(self, is_reached: Array) -> dict[str, Evidence]:
        """Count the instances of each property whose instances are not just the sends or deliveries.

        `is_reached` is the mask of the local states that the search has reached.
        """
        space, size = self.space, int(self.space.packets.size[0])
        states = int(np.count_nonzero(space.locals.model[: len(is_reached)][is_reached] != CRASHED_ID))
        packets = int(np.count_nonzero(space.packets.event[:size][space.packets.reached[:size] != 0]))
        evidence = self.global_monitor.collect_evidence() | {MINIMALITY.name: Evidence(states + packets)}
        for item in self._list_properties("state"):
            evidence[item.name] = Evidence(states)
        for item in self._list_properties("step"):
            evidence[item.name] = NO_STEP._replace(evaluated=self._checked_steps)
        for item in self._list_properties("packet"):
            evidence[item.name] = self._count_packets_and_signals(item, packets)
        return evidence

    def _list_properties(self, kind: str) -> list[UserProperty]:
        return [item for item in self.by_name.values() if isinstance(item, UserProperty) and item.kind == kind]

    def _count_packets_and_signals(self, item: UserProperty, packets: int) -> Evidence:
        """Return the evidence for a property that was evaluated on so many `packets`, and perhaps on signals."""
        checked = self._signal_checks[item.name].verdicts if item.covers_signals else {}
        signals = sum(1 for packet, _ in checked if self.space.packets.reached[packet])
        return NO_PACKET._replace(evaluated=packets + signals)

    def check_new_objects(self) -> None:
        """Check the local states and packets that are new since the last call."""
        space = self.space
        for number in range(self._locals, int(space.locals.size[0])):
            if self.by_kind["state"] and space.locals.model[number] != CRASHED_ID:
                space.locals.flags[number] |= self._evaluate("state", self._state_arguments(number))
        self._locals = int(space.locals.size[0])
        for number in range(self._packets, int(space.packets.size[0])):
            if self.by_kind["packet"] and space.packets.event[number]:
                copy, past = int(space.packets.copy[number]), int(space.sends.past[space.packets.event[number]])
                space.packets.flags[number] |= self._evaluate("packet", {"model": 0, "packet": copy, "past": past})
        self._packets = int(space.packets.size[0])

    def check_new_steps(self, missing: MissingSteps) -> None:
        """Check the steps that the search had listed as `missing` and that are now computed, with what they lead to."""
        self.check_new_objects()
        known = self.space.known_steps
        for local, packet in missing.pairs[: missing.pair_count[0]].tolist():
            self._check_step(local, packet, int(known.values[find_slot(known.keys, pair_key(local, packet))]))
        senders, others = missing.locals[: missing.local_count[0]], missing.others[: missing.other_count[0]]
        self.check_sends_and_internals(senders, others)
        # A new joint step violates whatever one of its next local states violates.
        joint = self.space.joint_steps
        new, self._joint_steps = slice(self._joint_steps, int(joint.size[0])), int(joint.size[0])
        for after in joint.next[new].T:
            joint.flags[new] |= self.space.locals.flags[after]

    def check_sends_and_internals(self, senders: Array, others: Array) -> None:
        """Check the send steps of the local states `senders`, and the internal steps of the local states `others`."""
        self.check_new_objects()
        space = self.space
        for local in others.tolist():
            self._check_step(local, None, int(space.locals.internal[local]))
            if (fault := space.locals.fault[local]) >= 0:  # a restart is no step of the model, but leads to a state
                space.steps.flags[fault] |= space.locals.flags[space.steps.next[fault]]
        for local in senders.tolist():
            process = int(space.pasts.owner[space.locals.past[local]])
            # The model numbers its messages from 1 again after a restart; `earlier` counts those before it.
            number = int(space.locals.sent[local] - space.locals.earlier[local]) + 1
            for choice, dests in enumerate(space.choices[process].tolist()):  # its destination sets, padded with -1
                if dests >= 0 and (space.scenario is None or choice == space.scripted_choice(local)):
                    message = Message(process + 1, number, space.sets[dests])
                    self._check_step(local, message, int(space.send_steps.items[space.locals.sends[local] + choice]))

    def check_receipts(self, pairs: Array, results: Array) -> None:
        """Check the receipts of (local state, packet) pairs; `results` has the first step of each pair."""
        self.check_new_objects()
        for (local, packet), step in zip(pairs.tolist(), results.tolist(), strict=True):
            self._check_step(local, packet, step)

    def _check_step(self, before: int, event: Message | int | None, step: int) -> None:
        """Check one local step and its alternatives. `event` is the message sent, the number of the packet or signal,
        or None for an internal step."""
        space = self.space
        while step >= 0:
            after, first = int(space.steps.next[step]), int(space.steps.first[step])
            flags = int(space.locals.flags[after])
            for packet in space.local_packets.items[first : first + space.steps.length[step]].tolist():
                flags |= int(space.packets.flags[packet])
                if self._signal_checks and not space.packets.event[packet]:
                    flags |= self._evaluate_signal(packet, after)
            if self.by_kind["step"] and not space.steps.flags[step] & FAILED:
                self._checked_steps += 1
                flags |= self._evaluate("step", self._step_arguments(before, event, after))
            space.steps.flags[step] |= flags
            step = int(space.steps.alternative[step])

    def _state_arguments(self, local: int) -> Arguments:
        model, past = int(self.space.locals.model[local]), int(self.space.locals.past[local])
        return {"model": 0, "process": int(self.space.pasts.owner[past]) + 1, "state": model, "past": past}

    def _step_arguments(self, before: int, event: Message | int | None, after: int) -> Arguments:
        space, arguments = self.space, self._state_arguments(after)
        event = int(space.packets.copy[event]) if isinstance(event, int) else event
        return arguments | {"before": int(space.locals.model[before]), "after": arguments["state"], "event": event}
