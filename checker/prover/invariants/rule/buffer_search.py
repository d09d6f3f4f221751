"""Finds a model's *buffer*: the field in which random runs find a message between its receipt and its delivery."""

import gc
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from precede.checker.core.identity import freeze
from precede.checker.core.problem import Problem
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import StepTaken
from precede.checker.support.errors import ModelError
from precede.models import Message, Model, Packet
from precede.models.introspection import read_signature
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ..base.sampling import sized_bounds
from ..network.observer import Observer
from ..network.sampling import random_events

RUNS = ((3, 6), (4, 5), (3, 8), (4, 8)) * 3
"""The processes and sends of the runs in which the buffer is looked for."""
Field = tuple[str, ...]
"""The way from a state to one of its fields, as selectors such as ".queue" and "['held']"."""


@dataclass
class Observations:
    """What random runs show of a model's buffer."""

    can_be_direct: bool = True
    """Whether each send only transmits one packet to each destination, and no other step transmits anything."""
    is_routed: bool = False
    """Whether a process other than 1 has passed on a message that is not addressed to it."""
    initial: dict[Field, Any] = field(default_factory=dict)
    """The fields of an initial state."""
    waiting: Counter[Field] = field(default_factory=Counter)
    """How often a field has had a message that was received and not yet delivered."""
    delivered: Counter[Field] = field(default_factory=Counter)
    """How often it has still had one after its delivery."""
    grown: Counter[Field] = field(default_factory=Counter)
    """How often it has grown by a receipt that did not deliver its message."""
    unsteady: set[Field] = field(default_factory=set)
    """The fields that such a receipt has changed in any way, as it does a count of arrivals."""

    def add(self, step: StepTaken, before: Any, after: Any, is_held: bool) -> None:
        """Note a step, with the states of its process. `is_held` says that it has received a message, which waits."""
        packets = [transit.packet for transit in step.transmitted]
        if isinstance(step.event, SendEvent):
            copies = [one.to for one in packets if isinstance(one, Packet) and one.message == step.message]
            self.can_be_direct &= sorted(copies) == sorted(step.event.dests) and len(copies) == len(packets)
            return
        self.can_be_direct &= not packets
        relayed = (one for one in packets if isinstance(one, Packet))
        self.is_routed |= any(one.sender not in (1, one.message.sender, *one.message.dests) for one in relayed)
        old = dict(list_fields(before))
        for path, value in list_fields(after):
            messages = _find_messages(value)
            self.delivered[path] += not messages.isdisjoint(step.delivered)
            if is_held:
                self.waiting[path] += step.message in messages
                self.grown[path] += len(gc.get_referents(value)) > len(gc.get_referents(old.get(path)))
                if extract_contents(value) != extract_contents(old.get(path)):
                    self.unsteady.add(path)

    def find_buffer(self) -> Field | None:
        """Return the field that has the waiting messages, or else grows with them. A log has delivered ones too."""
        counts = +self.waiting or +self.grown
        return max(counts, key=lambda path: (counts[path], -self.delivered[path]), default=None)


def observe_runs(problem: Problem) -> Observations:
    """Watch the states of the model in a few random runs."""
    seen = Observations()
    for seed, bounds in enumerate(sized_bounds(problem.calls.loaded, problem.bounds.without_faults(), RUNS)):
        with suppress(ModelError):  # the model may forbid this number of processes
            observer = Observer(problem.calls.loaded, SymbolicProtocol(), bounds)
            seen.initial = dict(list_fields(observer.run.states[1]))
            for event in random_events(observer, seed):
                p, run = event.process, observer.run
                before, step = run.states[p], run.take(event)
                is_held = any(sent.message == step.message for sent in run.locals[p].held)
                seen.add(step, before, run.states[p], is_held)
        if seed > 0 and seen.find_buffer():  # the later runs are for a buffer that seldom fills
            break
    return seen


def name_parameters(model: Model) -> list[str]:
    """Return what `receive` calls the state and the packet."""
    names = list(read_signature(model.receive).parameters)
    return names if len(names) == 2 else ["state", "packet"]


def name_field(model: Model, path: Field) -> str:
    """Return a field of the state as `receive` would write it."""
    return name_parameters(model)[0] + "".join(path)


def list_fields(value: Any, path: Field = ()) -> Iterator[tuple[Field, Any]]:
    """Yield the fields of a state and of the records in it. A state that is a plain tuple or list is a record too."""
    parts: dict[str, Any] = {}
    if isinstance(value, Mapping):
        if not path:
            parts = {f"[{key!r}]": item for key, item in value.items()}
    elif (
        names := getattr(value, "_fields", None) or getattr(value, "__dict__", None) or getattr(value, "__slots__", ())
    ):
        parts = {f".{name}": getattr(value, name, None) for name in names}
    elif isinstance(value, tuple | list) and not path:
        parts = {f"[{index}]": item for index, item in enumerate(value)}
    if not parts or len(path) == 2:  # a queue of the user's own class has the last name that code is likely to use
        yield path, value
        return
    for selector, part in parts.items():
        yield from list_fields(part, (*path, selector))


def extract_contents(value: Any) -> object:
    """Return a form of a field for comparisons. It lacks the order of a dict, and the keys that reading has added."""
    if not isinstance(value, Mapping):
        return freeze(value)
    has_defaults = isinstance(value, defaultdict)
    return {key: extract_contents(item) for key, item in value.items() if not (has_defaults and _is_empty(item))}


def _is_empty(value: Any) -> bool:
    return isinstance(value, int | list | set | dict | deque) and not value


def _find_messages(root: Any) -> set[Message]:
    """Return the messages in a value, however it nests them."""
    found, todo = {id(root): root}, [root]
    while todo:
        parts = {id(part): part for part in gc.get_referents(todo.pop()) if not callable(part)}
        todo += [part for address, part in parts.items() if address not in found]
        found |= parts
    return {value for value in found.values() if isinstance(value, Message)}
