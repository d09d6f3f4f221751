"""Finds the first step at which a Python model and its TLA+ specification differ.

Both transition relations are searched together, breadth first, up to a state from which they have different steps. A
step that only one side has is then paired with the other side's step for the same event, if there is one. The states
after the two are compared down to their smallest parts, such as `clock[2][1]`; sequences count from 1 on both sides.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.checker.core.trace.recorder import record_trace
from ..common.values import NAME, Function, Value, format_value
from .mapping import FRAMEWORK_VARIABLES
from .replay import map_run_state, replay_prefix
from .state_mappings import TlaState
from .transitions import StateNumbering, Transition, iter_precede_transitions, iter_tlc_transitions

MAX_WHOLE_SET = 40
"""A set with more characters than this is shown without the elements that both sides have."""


class FirstDifference(NamedTuple):
    """A run whose last step differs: a shortest one, or a walk. It has no `steps` if the initial states do.

    `taken_by` is "both", "precede" or "tlc", and `action` the specification's name for that step. `values` are those
    that differ after it; a side that cannot take it keeps its state. In that case `before` has, by path, what a guard
    may have read: the variables of the process, and the control information of the packet.
    """

    steps: list[str]
    taken_by: str
    action: str | None
    values: list[ValueDifference]
    before: dict[str, str]

    def as_json(self) -> dict[str, Any]:
        """Return the object under "first_difference" in the JSON of `precede tlc`."""
        return self._asdict() | {"values": [value._asdict() for value in self.values]}


class _Step:
    """A step between two states. Its event is the packets that it takes and the messages that it sends."""

    def __init__(self, before: TlaState, action: str, after: TlaState) -> None:
        self.before, self.action, self.after = before, action, after
        self.taken = Counter(_flatten(before.get("network"))) - Counter(_flatten(after.get("network")))
        self.sent = _collect_messages(after) - _collect_messages(before)

    def has_event_of(self, other: _Step) -> bool:
        """Return whether two steps from one state have the same cause, or else send and deliver the same."""
        has_same_history = self.after["past"] == other.after["past"] != self.before["past"]
        return has_same_history or (self.taken, self.sent) == (other.taken, other.sent)

    def describe(self) -> str:
        """Name the event as a trace would."""
        for message in self.sent:
            dests = sorted(map(format_value, _flatten(read_record(message).get("dests", ()))))
            return f"send {name_message(message)} to {','.join(dests)}"
        for packet in map(read_record, self.taken):
            return f"receive {name_message(packet.get('msg'))} at {packet['to']}"
        return "internal step"

    def list_inputs(self) -> dict[str, str]:
        """Return, by path, the variables of the process that sends or receives, and its packet's control."""
        packets = list(map(read_record, self.taken))
        processes = [packet["to"] for packet in packets] + [read_record(sent).get("sender") for sent in self.sent]
        inputs = {
            f"{name}[{process}]": format_value(value)
            for name in sorted(self.before.keys() - set(FRAMEWORK_VARIABLES))
            for process, value in enumerate(self.before[name], 1)
            if process in processes
        }
        return inputs | ({"packet.control": format_value(packets[0]["control"])} if packets else {})


def find_first_difference(calls: ModelCalls, bounds: Bounds, graph: Path) -> FirstDifference | None:
    """Return the first difference; None if both have the same steps in all states that the Python model reaches.

    `graph` has all transitions of TLC, from one worker. Raises EnvironmentProblem if it is unreadable.
    """
    numbering = StateNumbering()
    theirs = Successors(iter_tlc_transitions(graph, numbering))
    initial = map_run_state(Run(calls, bounds))
    for number in numbering.initial:
        if values := list_differences(initial, dict(numbering.states[number])):
            return FirstDifference([], "both", None, values, {})
    ours = Successors(iter_precede_transitions(calls, bounds, numbering))
    path = _find_fork(numbering(initial), ours, theirs) if numbering.initial else None
    if path is None:
        return None
    states = [dict(numbering.states[number]) for number in path]

    def list_lone_steps(own: dict[int, str], other: dict[int, str]) -> list[_Step]:
        return [_Step(states[-1], own[after], dict(numbering.states[after])) for after in own if after not in other]

    our_next, their_next = ours[path[-1]], theirs[path[-1]]
    return _explain(calls, bounds, states, list_lone_steps(our_next, their_next), list_lone_steps(their_next, our_next))


class Successors:
    """The steps from each state. The breadth-first transitions are read lazily, since most differences are early."""

    def __init__(self, transitions: Iterator[Transition]) -> None:
        self._transitions, self._unread = transitions, next(transitions, None)
        self._steps: defaultdict[int, dict[int, str]] = defaultdict(dict)
        self._depths: dict[int, int] = {}

    def __getitem__(self, state: int) -> dict[int, str]:
        """Return the numbers of the next states with their actions, for the initial state or a known successor."""
        while self._unread and self._depths.setdefault(self._unread.before, 0) <= self._depths.get(state, 0):
            before, action, after = self._unread
            self._depths.setdefault(after, self._depths[before] + 1)
            if after != before:  # TLA+ always allows a step that changes nothing
                self._steps[before].setdefault(after, action)
            self._unread = next(self._transitions, None)
        return self._steps[state]


def _find_fork(initial: int, ours: Successors, theirs: Successors) -> list[int] | None:
    """Return a shortest path to a state whose successors differ."""
    parents, queue = {initial: initial}, [initial]
    for state in queue:
        if ours[state].keys() != theirs[state].keys():
            path = [state]
            while path[-1] != initial:
                path.append(parents[path[-1]])
            return path[::-1]
        for after in ours[state]:
            if after not in parents:
                parents[after] = state
                queue.append(after)
    return None


def explain_lone_step(
    calls: ModelCalls, bounds: Bounds, states: list[TlaState], target: TlaState, reached: list[TlaState]
) -> FirstDifference:
    """Describe a step of TLC from the last of `states` to a `target` that the Python model has not `reached`."""
    theirs = _Step(states[-1], "", target)
    steps = [_Step(states[-1], "", after) for after in reached]
    ours = [step for step in steps if step.has_event_of(theirs)]
    ours.sort(key=lambda step: len(list_differences(step.after, target)))
    return _explain(calls, bounds, states, ours, [theirs])._replace(action=None)


def _explain(
    calls: ModelCalls, bounds: Bounds, states: list[TlaState], ours: list[_Step], theirs: list[_Step]
) -> FirstDifference:
    """Describe the difference at the last of `states`, given the steps from there that only one side has."""
    if not ours:
        step = theirs[0]
        labels = [*_label_steps(calls, bounds, states), step.describe()]
        values = list_differences(step.before, step.after)
        return FirstDifference(labels, "tlc", step.action, values, step.list_inputs())
    step = ours[0]
    labels = _label_steps(calls, bounds, [*states, step.after])
    pairs = [(other.action, list_differences(step.after, other.after)) for other in theirs if other.has_event_of(step)]
    if not pairs:
        return FirstDifference(labels, "precede", None, list_differences(step.after, step.before), step.list_inputs())
    # Of several alternatives for one event, the most similar is the likeliest to be meant as this step.
    action, values = min(pairs, key=lambda pair: len(pair[1]))
    return FirstDifference(labels, "both", action, values, {})


def _label_steps(calls: ModelCalls, bounds: Bounds, states: list[TlaState]) -> list[str]:
    """Name the steps between states. The replay can end early if a field of the Python state has no variable."""
    labels = [step.label for step in record_trace(calls, bounds, replay_prefix(calls, bounds, states)).steps]
    return labels + [_Step(before, "", after).describe() for before, after in pairwise(states[len(labels) :])]


def _flatten(value: Value) -> Iterator[Value]:
    """Yield the elements of nested sets and sequences."""
    if isinstance(value, tuple | frozenset):
        for part in value:
            yield from _flatten(part)
    else:
        yield value


def _collect_messages(state: TlaState) -> set[Value]:
    """Return all messages that have been sent."""
    sends = (send for past in _flatten(state["past"]) for send in _flatten(read_record(past).get("sent", ())))
    return {read_record(send).get("msg") for send in sends}


class ValueDifference(NamedTuple):
    """The two values at a path, in TLA+ syntax; None if a side has nothing there."""

    path: str
    precede: str | None
    tlc: str | None


def list_differences(ours: TlaState, theirs: TlaState) -> list[ValueDifference]:
    """Return where two states differ. The network and the pasts come last, since they mostly echo the model's own."""
    names = [*sorted((ours.keys() | theirs.keys()) - set(FRAMEWORK_VARIABLES)), *FRAMEWORK_VARIABLES]
    return [found for name in names for found in _compare(name, ours.get(name), theirs.get(name))]


def read_record(value: Value) -> dict[Value, Value]:
    """Return the fields of a record; none for another value, which a user's module may put in its place."""
    return dict(value.pairs) if isinstance(value, Function) else {}


def name_message(message: Value) -> str:
    """Return a name such as "1.2" for the record of a message, and "a signal" for None."""
    fields = read_record(message)
    return "a signal" if message is None else f"{fields.get('sender')}.{fields.get('number')}"


def _compare(path: str, ours: Value, theirs: Value) -> Iterator[ValueDifference]:
    if ours == theirs:
        return
    our_parts, their_parts = _split(ours), _split(theirs)
    if type(ours) is type(theirs) and our_parts is not None and their_parts is not None:
        for selector in our_parts | their_parts:
            yield from _compare(path + selector, our_parts.get(selector), their_parts.get(selector))
    else:
        yield ValueDifference(path, _format_part(ours, theirs), _format_part(theirs, ours))


def _split(value: Value) -> dict[str, Value] | None:
    """Return the parts of a value by their selectors, such as "[2]" or ".clock"; None if it is compared as a whole."""
    if isinstance(value, tuple):
        return {f"[{index}]": part for index, part in enumerate(value, 1)}
    if isinstance(value, Function):
        parts = {
            f".{key}" if isinstance(key, str) and NAME.fullmatch(key) else f"[{format_value(key)}]": part
            for key, part in value.pairs
        }
    elif isinstance(value, frozenset):
        parts = {}
        for element in value:
            if name := _name_element(element):
                parts[f"[{name}]"] = element
        if len(parts) < len(value):  # an element has no name, or two have the same
            return None
    else:
        return None
    return dict(sorted(parts.items()))


def _name_element(element: Value) -> str | None:
    """Return the name by which a packet or a message in a set is matched with that of the other side."""
    fields = read_record(element)
    if {"to", "control"} <= fields.keys():
        return f"{name_message(fields.get('msg'))} to {format_value(fields['to'])}"
    return name_message(fields["msg"]) if {"msg", "past"} <= fields.keys() else None


def _format_part(value: Value, other: Value) -> str | None:
    if value is None:
        return None
    if name := _name_element(value):
        return name
    text = format_value(value)
    if isinstance(value, frozenset) and isinstance(other, frozenset) and value & other and len(text) > MAX_WHOLE_SET:
        return "{" + ", ".join([*sorted(map(format_value, value - other)), "..."]) + "}"
    return text
