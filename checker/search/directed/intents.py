"""Intents: descriptions of events that stay valid when shrinking removes other events from a run.

Take the run "P sends a, P sends b, Q receives P's message 2". Without the first send, b is message 1, and the receipt
names a message that does not exist. Its intent says "Q receives the packet of that send" instead, and still works.
`build_script` turns the events of a run into intents, and `replay_script` executes intents that may have been changed.
"""

from collections.abc import Iterable
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, id_of
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.result import Event, FaultEvent, ReceiveEvent, Schedule, SendEvent
from precede.checker.core.semantics import ImpossibleStep, Run, StepTaken
from precede.checker.core.semantics.local_steps import Copy, Transit
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.violations import LoopMonitor


class Intent(NamedTuple):
    """One event of a run, independent of sequence numbers and channel positions."""

    event: Event
    send_id: int | None = None  # shared by a send and all events of its packets; None for other events and for signals
    sender: int | None = None  # of the packet that the event receives, loses or duplicates; None: it has no packet
    occurrence: int = 0  # selects that packet among several of one message (or several signals), 0 for the oldest
    in_loop: bool = False  # it is in the repeated part of a lasso


Script = tuple[Intent, ...]


class ViolatingRun(NamedTuple):
    """A run that followed a script to a violation, as events and as intents. Skipped intents are not included.

    For a lasso, `loop` is the number of events before the repeated part.
    """

    schedule: Schedule
    script: Script
    bounds: Bounds
    loop: int | None = None


def build_script(run: Run, schedule: Schedule, loop: int | None = None) -> Script:
    """Take the events in the fresh `run`, and return them as intents. Raises ImpossibleStep if one cannot happen."""
    send_ids: dict[MessageId, int] = {}  # the position of each send
    script = []
    for position, event in enumerate(schedule):
        in_transit, step = list(run.in_transit.values()), run.take(event)
        intent = Intent(event, in_loop=loop is not None and position >= loop)
        if transit := step.taken:
            send_id = None if transit.message is None else send_ids[transit.message]
            occurrence = transit.index_in(_matching_packets(in_transit, transit.copy, transit.packet.sender))
            intent = intent._replace(send_id=send_id, sender=transit.packet.sender, occurrence=occurrence)
        elif step.message is not None:
            send_ids[id_of(step.message)] = position
            intent = intent._replace(send_id=position)
        script.append(intent)
    return tuple(script)


def normalise_script(script: Script) -> Script:
    """Return a script that replays alike, without the events of removed sends, and without numbers of the old run."""
    send_ids: dict[int | None, int | None] = {None: None}
    normal = []
    for event, send_id, sender, occurrence, in_loop in script:
        if isinstance(event, SendEvent) and send_id is not None:
            send_ids.setdefault(send_id, len(send_ids))
        elif isinstance(event, ReceiveEvent) and sender is not None:
            event = ReceiveEvent(event.process, None, event.alternative)
        if send_id in send_ids:
            normal.append(Intent(event, send_ids[send_id], sender, occurrence, in_loop))
    return tuple(normal)


def replay_script(run: Run, script: Script, item: str | UserProperty, lasso: bool = False) -> ViolatingRun | None:
    """Execute a script in the fresh `run`, up to the first violation of the property `item`; None if there is none.

    An intent that is impossible when its turn comes is skipped. If the script is a `lasso`, its loop must return to the
    state in which it began.
    """
    resolver, monitor, property = IntentResolver(run), Monitor((item,)), property_name(item)
    if lasso:
        return _replay_lasso(resolver, script, LoopMonitor(property))
    if property in monitor.wrong_at_start(run):
        return resolver.executed_run()
    for intent in script:
        # A possible receipt shows that the run is not stuck, and an impossible one changes nothing.
        if not isinstance(intent.event, ReceiveEvent) and resolver.script and monitor.is_stuck(run):
            return resolver.executed_run()
        before = dict(run.locals)
        step = resolver.try_execute(intent)
        if step is not None and property in monitor.wrong_after(run, before, step):
            return resolver.executed_run()
    return resolver.executed_run() if resolver.script and monitor.is_stuck(run) else None


def _replay_lasso(resolver: IntentResolver, script: Script, monitor: LoopMonitor) -> ViolatingRun | None:
    loop_start = None
    for intent in script:
        if intent.in_loop and loop_start is None:
            loop_start = len(resolver.script)
            monitor.observe(resolver.run, None)
        step = resolver.try_execute(intent)
        if step is not None and intent.in_loop:
            monitor.observe(resolver.run, step)
    is_violated = loop_start is not None and monitor.is_fair_violation(resolver.run)
    return resolver.executed_run(loop_start) if is_violated else None


class IntentResolver:
    """Translates intents into events of a run, and lists the executed ones in `script`."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.script: list[Intent] = []
        self._messages: dict[int, MessageId] = {}  # by `send_id`: the message that a send has become in this run

    def resolve(self, intent: Intent) -> Event | None:
        """Return the event for this intent in the current run; None if its packet is not in transit."""
        event = intent.event
        if intent.sender is None or not isinstance(event, ReceiveEvent | FaultEvent):
            return event
        if intent.send_id is not None and intent.send_id not in self._messages:
            return None
        message = None if intent.send_id is None else self._messages[intent.send_id]
        matches = _matching_packets(self.run.in_transit.values(), (message, event.process), intent.sender)
        if intent.occurrence >= len(matches):
            return None
        transit = matches[intent.occurrence]
        if isinstance(event, ReceiveEvent):
            return self.run.build_receipt(transit, event.alternative)
        return event._replace(sender=intent.sender, place=self.run.place_of(transit))

    def record(self, intent: Intent) -> None:
        """Record that the run has just executed this intent."""
        if isinstance(intent.event, SendEvent) and intent.send_id is not None:
            process = intent.event.process
            self._messages[intent.send_id] = process, self.run.locals[process].sent
        self.script.append(intent)

    def try_execute(self, intent: Intent) -> StepTaken | None:
        """Execute and record the intent; return None if it is impossible now."""
        event = self.resolve(intent)
        if event is None:
            return None
        try:
            step = self.run.take(event)
        except ImpossibleStep:
            return None
        self.record(intent._replace(event=event))
        return step

    def executed_run(self, loop: int | None = None) -> ViolatingRun:
        """Return the run so far, in which the caller has found a violation."""
        return ViolatingRun(tuple(intent.event for intent in self.script), tuple(self.script), self.run.bounds, loop)


def _matching_packets(in_transit: Iterable[Transit], copy: Copy, sender: int) -> list[Transit]:
    """Return the packets of a message (None: the signals) on one channel, the oldest first."""
    return [t for t in in_transit if t.copy == copy and t.packet.sender == sender]
