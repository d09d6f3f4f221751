"""Extract the counterexample run from Z3's model of a refuted condition, as a list of sends and deliveries.

A claim is refuted by a scripted run (`concrete_runs`), in which the state after each step has its own relations, such
as `sent@3`. The tuples that are new in them identify the step's event. Example: if `sent@1` holds of message a alone,
and `sent@2` of a and b, then step 2 sends b.

The runs of `gk_runs` are for an algorithm in which events depend on each other (semantic order). They also have
internal events, and are read from the relations `happened@1`, `happened@2` and so on in the same way.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import z3

from .conditions import decide
from .theorem import Refutation


@dataclass(frozen=True)
class Step:
    """An event of a counterexample: a send of `message` to `dests`, its delivery at `process`, or an internal event.
    Under semantic order, `depends_on` is the number of the process's event that it depends on."""

    kind: str
    """send | delivery | internal."""
    process: int
    message: str = ""
    dests: frozenset[int] = frozenset()
    depends_on: int = 0


def extract_run(refutation: Refutation) -> tuple[Step, ...] | None:
    """Return the run that Z3 finds for a refutation's first condition. Return None if the model is a single state, has
    no per-step relations, or has steps that are not events."""
    condition = next(iter(refutation.conditions()))
    model = decide(condition).model
    return None if model is None else _ModelReader(model).read_run()


class _ModelReader:
    """Reads the events of a run from a Z3 model."""

    def __init__(self, model: z3.ModelRef) -> None:
        self.model = model
        self.functions = {function.name(): function for function in model.decls()}  # the symbols of the model, by name
        constants = [function() for function in self.functions.values() if function.arity() == 0]
        # The constant of each process, by its number: scripted runs name them P1, P2 and so on.
        self.processes = {int(c.decl().name()[1:]): c for c in constants if re.fullmatch(r"P\d+", c.decl().name())}
        # The named messages and events, by the name of their sort.
        self.constants: dict[str, list[z3.ExprRef]] = {}
        for sort in ("Message", "Event"):
            self.constants[sort] = [constant for constant in constants if str(constant.sort()) == sort]

    def read_run(self) -> tuple[Step, ...] | None:
        """Return the event of each step, or None if some step does not add exactly one."""
        if "sent@1" in self.functions:
            relation, events_up_to = "sent", self._sends_and_deliveries
        elif "happened@1" in self.functions:
            relation, events_up_to = "happened", self._events
        else:
            return None
        steps: list[Step] = []
        while f"{relation}@{len(steps) + 1}" in self.functions:
            new = set(events_up_to(len(steps) + 1)).difference(steps)
            if len(new) != 1:
                return None
            steps += new
        return tuple(steps)

    def _sends_and_deliveries(self, number: int) -> Iterator[Step]:
        """Yield all sends and deliveries of the first `number` steps."""
        for message in self.constants["Message"]:
            name = message.decl().name()
            if self.holds(f"sent@{number}", message):
                yield Step("send", self.process_number("sender", message), name, self.destinations("dest", message))
            for d, process in self.processes.items():
                if self.holds(f"delivered@{number}", process, message, process):
                    yield Step("delivery", d, name)

    def _events(self, number: int) -> Iterator[Step]:
        """Yield all events of the first `number` steps of a run of `gk_runs`. A message is named after its send."""
        # In these runs, `proc` is an event's process, `to` its destinations, `of` the send that it delivers, and
        # `latest_number` the position of the event of its process on which it depends.
        for event in self.constants["Event"]:
            if not self.holds(f"happened@{number}", event):
                continue
            process, depends_on = self.process_number("proc", event), self.value("latest_number", event).as_long()
            if self.holds("is_send", event):
                yield Step("send", process, event.decl().name(), self.destinations("to", event), depends_on)
            elif self.holds("is_delivery", event):
                its_send = self.value("of", event)
                # The model answers with an anonymous element; look for the named event that has this value.
                sent = next(other for other in self.constants["Event"] if z3.eq(self.model.eval(other), its_send))
                yield Step("delivery", process, sent.decl().name(), depends_on=depends_on)
            else:
                yield Step("internal", process, depends_on=depends_on)

    def value(self, name: str, *arguments: z3.ExprRef) -> Any:
        """Return the value of the named function in the model."""
        return self.model.eval(self.functions[name](*arguments), model_completion=True)

    def holds(self, name: str, *arguments: z3.ExprRef) -> bool:
        """Return whether the named relation holds. A relation that the model omits counts as false."""
        return name in self.functions and z3.is_true(self.value(name, *arguments))

    def process_number(self, name: str, of: z3.ExprRef) -> int:
        """Return the number of the process that the named function gives for `of`."""
        value = self.value(name, of)
        return next(number for number, constant in self.processes.items() if z3.eq(self.model.eval(constant), value))

    def destinations(self, name: str, message: z3.ExprRef) -> frozenset[int]:
        """Return the destinations of a message."""
        return frozenset(number for number, process in self.processes.items() if self.holds(name, message, process))
