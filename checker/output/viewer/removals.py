"""Say for each entry that a step removes which lines removed it, and why the algorithm may forget it.

The lines are observed, by repeating the step's call. The reasons come from the definition of required facts, and so
only for entries whose meaning is known: those of KS, Jang and SA, and the facts that a model reports itself.
"""

import linecache
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from os.path import basename
from typing import Any

from precede.checker.core.causal_past import MessageId, format_message_id
from precede.checker.core.explanation.variable_watch import STATE, Change, VariableWatch
from precede.checker.core.protocols import is_crash_notice
from precede.checker.core.result import InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import Value, encode, is_set, printable
from precede.models import Fact, Packet
from .descriptions import apply_names, find_notation, non_default_readings
from .removed_entries import Entry, find_removed, has_entry, list_items, read_part
from .replay import Replay

MAX_REMOVALS = 200
"""Steps are explained from the last one back, until so many entries are. Each adds about 150 bytes to the page."""
CONTAINERS = (set, frozenset, dict, list, tuple, deque)


def explain_removals(trace: Trace, replayed: Replay) -> dict[int, list[dict[str, Any]]]:
    """Return what app/removals.js shows about each step that removes something, by its number from 1.

    An element has the fields of an `Entry`, its `reasons`, and the `lines` that changed it, as [file, line, label,
    text]. `isCertain` is false if some of those may belong to another alternative. One of the kind "fact" has no lines.
    The list is empty for a step of a program, and for one beyond `MAX_REMOVALS`.
    """
    removals: dict[int, list[dict[str, Any]]] = {}
    room = 0 if trace.program else MAX_REMOVALS
    for number in range(len(trace.steps), 0, -1):
        step = trace.steps[number - 1]
        if step.process is None or not isinstance(step.event, SendEvent | ReceiveEvent | InternalEvent):
            continue
        if any(find_removed(trace.state_before(number - 1, step.process), trace.state_before(number, step.process))):
            removals[number] = list(_StepRemovals(trace, replayed, number).explain()) if room > 0 else []
            room -= len(removals[number])
    return removals


class _StepRemovals:
    """The removals from the state of the process that takes one step."""

    def __init__(self, trace: Trace, replayed: Replay, number: int) -> None:
        self.trace, self.number, self.step = trace, number, trace.steps[number - 1]
        self.calls, self.classes, self.explainer = (
            replayed.recorder.calls,
            replayed.recorder.classes,
            replayed.explainer,
        )
        self.run = replayed.states[number - 1]
        process = self.step.process
        assert process is not None  # only a joint step has none
        self.old, self.new = (run.locals[process] for run in replayed.states[number - 1 : number + 1])
        self.before, self.after = (trace.state_before(index, process) for index in (number - 1, number))
        self.has_log = find_notation(trace) is not None

    def explain(self) -> Iterator[dict[str, Any]]:
        entries = list(find_removed(self.before, self.after))
        fields = [entry.path[0] for entry in entries if entry.path]
        named = self._watch(lambda name, _: name in fields)
        every: VariableWatch | None = None  # watching all variables takes far longer
        for entry in entries:
            changes = list(self._find_in_field(named, entry))
            if not changes:
                every = every or self._watch(lambda _, value: isinstance(value, (*CONTAINERS, type(self.old.state))))
                changes = self._find_in_copies(every.changes, entry)
            lines = [self._describe_line(*place) for place in dict.fromkeys(change[:2] for change in changes)]
            reasons = [apply_names(self.trace, reason) for reason in self._list_reasons(entry)]
            yield entry._asdict() | {"lines": lines, "isCertain": named.alternatives == 1, "reasons": reasons}
        if not self.has_log and self.explainer:
            for message, at in self._list_dropped_facts():
                reason = apply_names(self.trace, self.explainer.explain_dropping((message, at), self.new.past))
                yield {"kind": "fact", "item": [format_message_id(message), at], "lines": [], "reasons": [reason]}

    def _watch(self, is_watched: Callable[[str, object], bool]) -> VariableWatch:
        watch = VariableWatch(is_watched, lambda value, depth: encode(value, depth, self.classes))
        method, *inputs = self._find_call()
        watch.repeat(self.calls.model, method, (self.old.state, *inputs))
        if watch.is_cut:
            watch.changes.clear()
        return watch

    def _find_call(self) -> tuple[Any, ...]:
        """Return the step's method, and its arguments after the state."""
        event, old = self.step.event, self.old
        if isinstance(event, SendEvent):
            return "send", self.calls.build_message(event.process, old.sent + 1 - old.earlier, event.dests, old.earlier)
        if self.step.taken is None:
            return ("internal" if event in self.run.forced_internals() else "optional",)
        packet = self.run.in_transit[self.step.taken].packet
        if is_crash_notice(packet):
            return "peer_crashed", packet.sender
        return "receive" if isinstance(packet, Packet) else "signal", packet

    def _find_in_field(self, watch: VariableWatch, entry: Entry) -> Iterator[Change]:
        """Yield the lines that take an entry, or a part of it, from the state or a variable with its field's name."""
        results: list[list[Value]] = []
        for change in watch.changes:
            if change.variable not in (STATE, *entry.path[:1]):
                continue
            path = entry.path if change.variable == STATE else entry.path[1:]
            old, new = (self._list_remains(read_part(value, path), entry) for value in (change.old, change.new))
            is_passed_on = new in results and watch.alternatives == 1  # as by the caller of the line that removed it
            if any(item not in new for item in old) and not is_passed_on:
                results.append(new)
                yield change

    def _list_remains(self, container: Value, entry: Entry) -> list[Value]:
        """Return what a container has of an entry: in a log, that may have fewer destinations."""
        if self.has_log and (message := _read_message(entry.item)):
            return [item for item in list_items(container) if _read_message(item) == message]
        return [entry.item] if has_entry(container, entry) else []

    def _find_in_copies(self, changes: Sequence[Change], entry: Entry) -> list[Change]:
        """Return the line that removes an entry from a working copy, or else first builds its container without it."""
        final = read_part(self.after, entry.path)
        last_values = {change.variable: change.new for change in changes}
        kept = sorted(map(str, list_items(final)))
        copies = [name for name, value in last_values.items() if sorted(map(str, list_items(value))) == kept]
        of_copies = [change for change in changes if change.variable in copies and entry.kind != "cell"]
        removing = [change for change in of_copies if has_entry(change.old, entry) and not has_entry(change.new, entry)]
        # An empty container may equal the new one by chance.
        building = [change for change in changes if change.new == self.after or (kept and change.new == final)]
        return removing[-1:] or building[:1]

    def _describe_line(self, file: str, line: int) -> list[Any]:
        text, labels = linecache.getline(file, line).strip(), self.calls.loaded.labels
        statements = labels.statements if labels else ()
        # A statement does not know its file, so its label must also stand in the line.
        here = (one.label for one in statements if one.line == line and one.label in text)
        return [basename(file), line, next(here, None), printable(text)]

    def _list_dropped_facts(self) -> list[Fact]:
        old, new = (self.calls.facts_of_state(local.state) or frozenset() for local in (self.old, self.new))
        return sorted(old - new)

    def _list_reasons(self, entry: Entry) -> list[str]:
        if self.explainer is None:
            return []
        past = self.new.past
        if self.has_log:
            facts = [fact for fact in self._list_dropped_facts() if fact[0] == _read_message(entry.item)]
            return [self.explainer.explain_dropping(fact, past) for fact in facts]
        if self.trace.model != "sa" or entry.kind != "cell" or self.trace.readings.get("SA-6", "a") != "a":
            return []
        # M[a][b] = k is about the k-th packet from a to b.
        sender, to = (index + 1 for index in entry.path[1:])
        transmitted = (packet for step in self.trace.steps if step.kind != "duplicate" for packet in step.packets)
        channel = [packet.message for packet in transmitted if (packet.sender, packet.to) == (sender, to)]
        message = channel[entry.item - 1] if entry.item <= len(channel) else None
        if message and (message, to) not in self.explainer.required(past):
            return [self.explainer.explain_dropping((message, to), past)]
        if non_default_readings(self.trace) or self.trace.is_ablated:  # a later packet may then not wait for it
            return []
        later = [packet.message for packet in self.step.packets if packet.to == to]
        names = [format_message_id(one) if one else "the extra message" for one in later[:1]]
        return [f"because {name} stands for it at {to}" for name in names]


def _read_message(item: Value) -> MessageId | None:
    """Return the message of an entry ((s, t), D) of KS, or (s, t, D) of Jang."""
    match item:
        case [[int(sender), int(number)], dests] | [int(sender), int(number), dests] if is_set(dests):
            return sender, number
    return None
