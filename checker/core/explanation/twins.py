"""A run that violates causal order, and the counterfactual runs with which `experiments` compares it.

The terms of both modules:

- The *receiver* delivers the early message before the *overtaken* one, which causally precedes it.
- The *dependency path* is the causal path that should have carried this dependency. Each *path point* of it is a state
  or a packet, and the last is the early message's packet.
- A *twin run* is a counterfactual run: the same steps with one change, after which there is no such dependency.
- The *dependency record* is whatever a state keeps of the dependency.
- A process *protects* the overtaken message if a further message from it to the receiver has to wait for that one.

Steps count from 1. `runs[n]` is the global state after `n` steps, and a twin is such a list too. Values are compared as
`show` prints them.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from typing import NamedTuple

from precede.models import State
from ..causal_past import MessageId, id_of
from ..model_calls.values import named_fields
from ..result import Event, ReceiveEvent, SendEvent
from ..semantics import ImpossibleStep, Run, StepTaken, Transit
from ..trace.values import encode, format_named

MAX_EXTRA_STEPS = 200
"""A model may transmit for ever, so an experiment that takes more steps has no result."""


class Point(NamedTuple):
    """What holds the dependency after `step`: the state of `process`, or the `packet` that it has transmitted."""

    step: int
    process: int
    packet: Transit | None = None


class Twin(list[Run]):
    """The global states of a twin. In its texts, {first} is the overtaken message."""

    change = ""
    """The words that follow "if"."""
    undone = ""
    """The delivery whose effect on the state is missing here, if that is the change."""


class FaultyRun:
    """The run from `start` through `steps`, of which the last has the wrong delivery. It also builds its twins."""

    def __init__(
        self, start: Run, steps: Sequence[StepTaken], receiver: int, early: MessageId, overtaken: MessageId
    ) -> None:
        self.steps, self.receiver, self.early, self.overtaken = steps, receiver, early, overtaken
        self.runs = [start.branch()]
        self.runs[0].scenario = None
        self.runs[0].bounds = replace(start.bounds, sends=start.bounds.sends + 1, sends_per_process=None)
        for step in steps:
            self.runs.append(self.runs[-1].branch())
            self.runs[-1].take(step.event)
        self.overtaken_sender, _ = overtaken
        self.sends = {id_of(s.message): n for n, s in enumerate(steps, 1) if s.message and type(s.event) is SendEvent}
        """The number of the step that sends each message."""
        self.receipts = {n: s.taken for n, s in enumerate(steps, 1) if s.taken and type(s.event) is ReceiveEvent}
        """The packet that each receiving step takes, by the step's number."""

    def find_path(self) -> list[Point]:
        """Return the states and packets that lead from the overtaken message to the early one's arrival.

        The list is empty if a message came another way than in packets of its own, such as inside a batch.
        """
        path: list[Point] = []
        message, to, end = self.early, self.receiver, len(self.steps)
        while message != self.overtaken:
            sender, sent = message[0], self.sends[message]
            if not (packets := self._find_packets(message, to, end)):
                return []
            aware = [n for n in range(1, sent) if self._has_overtaken_in_past(Point(n, sender))]
            if not aware:
                return []
            path = [*(Point(n, sender) for n in aware), *packets, *path]
            to, end = sender, aware[0]
            if end == self.sends[self.overtaken]:
                break
            # Go on with the message whose delivery has told this sender of the overtaken one.
            pasts = {s.id: {s.id, *s.must_precede()} for s in self.runs[end].pasts[sender].sent}
            delivered = (id_of(m) for m, at in self.steps[end - 1].deliveries if at == sender)
            message = next(m for m in delivered if self.overtaken in pasts[m])
        return path

    def _has_overtaken_in_past(self, point: Point) -> bool:
        """Return whether the point's process acts in its step, and then has the overtaken message in its past."""
        acts = dict(self.steps[point.step - 1].states).get(point.process) is not None
        return acts and any(sent.id == self.overtaken for sent in self.runs[point.step].pasts[point.process].sent)

    def _find_packets(self, message: MessageId, to: int, end: int) -> list[Point]:
        """Return the packets that have brought a message from its sender to a process by step `end`, through relays."""
        transit = next((t for n, t in self.receipts.items() if n <= end and t.copy == (message, to)), None)
        if transit is None:
            return []
        point = self.point_of(transit)
        if point.process == message[0]:
            return [point]
        earlier = self._find_packets(message, point.process, point.step)
        return [*earlier, point] if earlier else []

    def is_early_delivered(self, run: Run) -> bool:
        """Return whether the receiver has delivered the early message in this state."""
        return self.early in run.pasts[self.receiver].delivered_at(self.receiver)

    def point_of(self, transit: Transit) -> Point:
        """Return the point for the step that has transmitted a packet."""
        step = next(n for n, run in enumerate(self.runs) if transit.number in run.in_transit)
        return Point(step, transit.packet.sender, transit)

    def build_twins(self, path: Sequence[Point]) -> Iterator[Twin]:
        """Yield runs in which the overtaken message goes elsewhere, or the path's first state is as it was before."""
        number = self.sends[self.overtaken]
        send = self.steps[number - 1].event
        assert isinstance(send, SendEvent)
        allowed = [dests for dests in self.runs[0].candidate_dests(send.process) if self.receiver not in dests]
        # The other destinations must still get the message, or the later steps of the run could not be repeated.
        keeping_others = [dests for dests in allowed if dests >= send.dests - {self.receiver}]
        for dests in sorted(keeping_others, key=len)[:2]:  # those that add the fewest destinations
            run = self.runs[number - 1].branch()
            with suppress(ImpossibleStep):
                run.take(send._replace(dests=dests))
                for process in sorted(dests - send.dests):  # so that later messages to it do not wait
                    with suppress(ImpossibleStep):
                        run.take(ReceiveEvent(process, self.overtaken))
                only = "only " if dests < send.dests else ""
                yield self.repeat_rest(number, run, f"{{first}} had gone {only}to {','.join(map(str, sorted(dests)))}")
        states = [point for point in path if point.packet is None]
        if states:
            yield self.undo(states[0])

    def omit_record(self, path: Sequence[Point]) -> Twin | None:
        """Return the twin in which the send of the overtaken message leaves no record, if the path begins there."""
        return self.undo(path[0]) if path[0].step == self.sends[self.overtaken] else None

    def undo(self, point: Point) -> Twin:
        """Return the twin in which a step leaves the state of its process as it was."""
        run, old = self.runs[point.step].branch(), self.runs[point.step - 1].states[point.process]
        run.locals[point.process] = run.locals[point.process]._replace(state=old)
        change = f"process {point.process} had recorded nothing in step {point.step}"
        twin = self.repeat_rest(point.step, run, change)
        delivered = [id_of(message) for message, _ in self.steps[point.step - 1].deliveries]
        # A send is not undone by that: it still counts in the numbers of later messages.
        if self.overtaken in delivered and point.step != self.sends[self.overtaken]:
            twin.undone = f"the delivery of {{first}} in step {point.step}"
        return twin

    def repeat_rest(self, number: int, run: Run, change: str = "") -> Twin:
        """Return a twin that has the state `run` after step `number`, and then takes the real steps that it can."""
        runs = Twin([*self.runs[:number], run])
        runs.change = change
        for step in self.steps[number:]:
            runs.append(runs[-1].branch())
            event = step.event
            if isinstance(event, ReceiveEvent) and event.message:  # its place in the channel may have changed
                event = ReceiveEvent(event.process, event.message, event.alternative)
            with suppress(ImpossibleStep):
                runs[-1].take(event)
        return runs

    def value_of(self, point: Point) -> object:
        """Return the header or the state that a point stands for."""
        return point.packet.packet.control if point.packet else self.runs[point.step].states[point.process]

    def is_same(self, twin: Sequence[Run], point: Point) -> bool:
        """Return whether a point is the same in a twin; False before the runs diverge, where that says nothing."""
        run, real = twin[point.step], self.runs[point.step]
        if run is real:
            return False
        if point.packet is None:
            return show(run.states[point.process]) == show(real.states[point.process])
        other = find_packet(twin, point)
        return other is not None and show(other.packet.control) == show(point.packet.packet.control)


def find_packet(twin: Sequence[Run], point: Point) -> Transit | None:
    """Return the packet that a twin transmits in place of the point's, if any."""
    new = (t for number, t in twin[point.step].in_transit.items() if number not in twin[point.step - 1].in_transit)
    return next((transit for transit in new if point.packet and transit.copy == point.packet.copy), None)


def show(value: object) -> str:
    """Format a value. A message in it is shown by its id, which a twin shares, and not with its destinations."""
    return format_named(encode(value))


def fields_of(state: State) -> dict[str, object]:
    """Return the fields of a dict or a struct by name; none for another value."""
    return state if isinstance(state, dict) else named_fields(state) or {}


def differing_fields(old: State, new: State) -> list[str]:
    """Return the names of the common fields whose values differ."""
    before, after = fields_of(old), fields_of(new)
    return [name for name in after if name in before and show(before[name]) != show(after[name])]


def with_field(state: State, name: str, value: object) -> State:
    """Return a copy of a dict or a struct with another value in one field."""
    if isinstance(state, tuple):
        return state._replace(**{name: value})  # type: ignore[attr-defined]
    changed = copy(state)
    if isinstance(changed, dict):
        changed[name] = value
    else:
        object.__setattr__(changed, name, value)
    return changed


def protects(real: FaultyRun, point: Point, state: State = None) -> bool | None:
    """Let the point's process send one more message to the receiver; return whether that waits for the overtaken one.

    Return None if it is never delivered, and so waits for another reason. `state` replaces that of the process.
    """
    start = _run_others_after(real, point)
    if state is not None:
        start.locals[point.process] = start.locals[point.process]._replace(state=state)
    if (send := choose_send(real, point)) is None:
        return None
    extra = point.process, start.locals[point.process].sent + 1
    # While the process waits to transmit, it could receive a message, and so take the very step that is to blame. So
    # first try without the messages on their way to it.
    to_others = {n: t for n, t in start.in_transit.items() if t.message is None or t.packet.to != point.process}
    for in_transit in (to_others, start.in_transit):
        # A wrong test may pass before the other packets have arrived, or only after them.
        fast, slow = start.branch(), start.branch()
        fast.in_transit, slow.in_transit = dict(in_transit), dict(in_transit)
        if _delivers(real, fast, send, extra, is_fast=True) or _delivers(real, slow, send, extra, is_fast=False):
            return False
        if _delivers(real, fast, send, extra, is_fast=True, holds_back=False):
            return True
    return None


def choose_send(real: FaultyRun, point: Point) -> SendEvent | None:
    """Return a send to the receiver: if possible the process's next real one, as headers depend on destinations."""
    later = (s.event for s in real.steps[point.step :] if type(s.event) is SendEvent)
    next_dests = [event.dests for event in later if event.process == point.process][:1]
    allowed = (*next_dests, *real.runs[0].candidate_dests(point.process))
    return next((SendEvent(point.process, dests) for dests in allowed if real.receiver in dests), None)


def _run_others_after(real: FaultyRun, point: Point) -> Run:
    """Return the state after all steps of the run that do not follow from a later step of the point's process."""
    run, at_point = real.runs[-1].branch(), real.runs[point.step]
    run.locals, run.in_transit = dict(at_point.locals), dict(at_point.in_transit)
    stopped = {point.process}
    for number in range(point.step + 1, len(real.steps)):
        step, before, after = real.steps[number - 1], real.runs[number - 1], real.runs[number]
        acting, gone = dict(step.states).keys(), before.in_transit.keys() - after.in_transit.keys()
        if acting & stopped or (step.taken and step.taken.number not in run.in_transit):
            stopped |= acting
            continue
        run.locals |= {p: after.locals[p] for p in acting}
        run.in_transit = {n: transit for n, transit in run.in_transit.items() if n not in gone}
        run.in_transit |= {n: transit for n, transit in after.in_transit.items() if n not in before.in_transit}
    return run


def _delivers(
    real: FaultyRun, run: Run, send: SendEvent, extra: MessageId, is_fast: bool, holds_back: bool = True
) -> bool:
    """Send the message `extra` as soon as the model allows, and return whether the receiver comes to deliver it.

    Its packets arrive before all others if `is_fast`, and else after them. With `holds_back`, the overtaken message
    gets no further than in the real run, and a delivery after it does not count.
    """
    reached = {transit.copy for transit in real.receipts.values()}
    _, extra_number = extra
    for count in range(MAX_EXTRA_STEPS):
        if run.locals[send.process].sent < extra_number:
            with suppress(ImpossibleStep):
                run.take(send)
        delivered = run.pasts[real.receiver].delivered_at(real.receiver)
        if extra in delivered:
            return not (holds_back and real.overtaken in delivered)
        receipts = [
            event
            for event in run.enabled_receives()
            if not holds_back or event.message != real.overtaken or (event.message, event.process) in reached
        ]
        preferred = [event for event in receipts if (event.message == extra) == is_fast]
        events: list[Event] = [*run.forced_internals(), *(preferred or receipts)]
        if not events:
            break
        run.take(events[count % len(events)])  # in turns, so that a circulating token does not starve the others
    return False
