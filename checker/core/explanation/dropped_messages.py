"""Finds the line at which a process drops a message that it has not delivered.

The states between its calls show which call that is. This call is repeated under a `VariableWatch`, which sees of each
value only the messages in it. The last writer of the buffer would often be another line, which removes another entry.
"""

import linecache
from collections.abc import Sequence, Set
from os.path import basename
from typing import Any, NamedTuple

from precede.checker.support.notebook_cells import name_source
from precede.models import Message, Model, Packet, Signal, State
from ..causal_past import MessageId, id_of
from ..identity import is_identical
from ..model_calls.snapshots import STATE_METHODS
from ..trace.explanation_data import ChainLine
from ..trace.values import shorten
from .buffer_entries import COLLECTIONS, SCALARS, find_entry, list_items, read_fields
from .condition_text import MAX_TEXT_LENGTH
from .variable_watch import STATE, Change, VariableWatch


class StateChange(NamedTuple):
    """A call of the model that gave a process a step. `inputs` are its arguments after the state."""

    step: int
    process: int
    method: str
    inputs: tuple[Any, ...]
    before: State
    after: State
    transmitted: Sequence[Packet | Signal]

    def receives(self, message: MessageId) -> bool:
        """Return whether the call is given a packet of this message."""
        return any(isinstance(value, Packet) and id_of(value.message) == message for value in self.inputs)


def list_messages(value: Any, with_sets: bool = True) -> frozenset[MessageId]:
    """Return the messages in a value. Without `with_sets`, skip those in a set of messages, such as `seen`."""
    found, pending = set(), [value]
    visited: dict[int, Any] = {}  # it keeps the parts alive, so that no address is used twice
    while pending:
        part = pending.pop()
        if isinstance(part, Message | Packet):  # a header may name other messages, but does not buffer them
            found.add(id_of(part.message if isinstance(part, Packet) else part))
        elif not isinstance(part, SCALARS) and id(part) not in visited:
            visited[id(part)] = part
            if isinstance(part, Set) and not with_sets:
                pending += (item for item in part if not isinstance(item, Message))
            else:
                pending += list_items(part) if isinstance(part, COLLECTIONS) else read_fields(part).values()
    return frozenset(found)


def find_drop(
    model: Model, calls: Sequence[StateChange], message: MessageId, waiting: Set[MessageId]
) -> ChainLine | None:
    """Return the line that last takes a message out of a process's state; None if it is still there, or passed on.

    `calls` are those of the process, the last one first. `waiting` has the messages that it never delivers.
    """
    with_sets = not (calls and message in list_messages(calls[0].after))
    for call in calls:
        if message in list_messages(call.after, with_sets):
            return None
        if message in list_messages(call.before, with_sets):
            if not with_sets and _count_fields(call.after, message) >= _count_fields(call.before, message):
                return None  # it has only moved into a set
            return _find_line(model, call, message, waiting, with_sets)
    arrival = next((call for call in calls if call.receives(message)), None)
    return _find_line(model, arrival, message, waiting, with_sets) if arrival and with_sets else None


def carries_on(call: StateChange, message: MessageId) -> bool:
    """Return whether a call that takes a signal with a message stores that message, or transmits it."""
    is_stored = _count_fields(call.after, message) > _count_fields(call.before, message)
    return is_stored or message in list_messages(call.transmitted)


def _count_fields(state: State, message: MessageId) -> int:
    return sum(message in list_messages(field) for field in (list_items(state) or read_fields(state).values()))


def _find_line(
    model: Model, call: StateChange, message: MessageId, waiting: Set[MessageId], with_sets: bool
) -> ChainLine | None:
    """Return the line of a call that leaves a message out of the new state; None if that is not certain.

    If the call receives the message and never stores it, that is the line which returns.
    """
    is_passed_on = message in list_messages([packet for packet in call.transmitted if isinstance(packet, Packet)])
    if is_passed_on or call.method in STATE_METHODS:  # in the second case, a crash has lost it
        return None

    def may_be_buffer(name: str, value: Any) -> bool:
        is_state = type(value) is type(call.before) and type(value) not in COLLECTIONS
        return value is not model and (is_state or find_entry(value, depth=1) is None)

    watch = VariableWatch(may_be_buffer, lambda value, depth: list_messages(value, with_sets), watches_results=True)
    watch.repeat(model, call.method, (call.before, *call.inputs))
    if watch.alternatives != 1:
        return None
    before, after = list_messages(call.before, with_sets), list_messages(call.after, with_sets)
    change = _select_change(watch.changes, message, kept=before & after & waiting if message in before else set())
    if change is None:
        return None
    text = shorten(linecache.getline(change.file, change.line).strip(), MAX_TEXT_LENGTH)
    was_stored = message in before or _loses(change, message)
    if not (was_stored or after & waiting or is_identical(call.before, call.after)):
        return None  # the model may store messages in a form of its own, such as (sender, number)
    deed = "drops it" if was_stored else "returns a state without it"
    return ChainLine(call.step, call.process, basename(name_source(change.file)), change.line, text, deed)


def _loses(change: Change, message: MessageId) -> bool:
    return message in (change.old or ()) and message not in change.new


def _select_change(changes: list[Change], message: MessageId, kept: Set[MessageId]) -> Change | None:
    """Return the change by which the state loses a message, or a working copy of its buffer before that.

    A variable is such a copy if it has all the messages that are `kept` waiting.
    """
    of_state = [index for index, change in enumerate(changes) if change.variable == STATE]
    # An immutable state changes only by being returned, first by the innermost function.
    in_place = [index for index in of_state if _loses(changes[index], message)]
    returns = [index for index in of_state if changes[index].old is None and message not in changes[index].new]
    if not in_place and not returns:
        return None
    last = in_place[-1] if in_place else returns[0]
    culprit = changes[last]
    for change in reversed(changes[:last]):
        if message in change.new:  # the model still had it here
            break
        if kept <= change.new and (_loses(change, message) or (kept and change.old is None)):
            culprit = change
    return culprit
