"""Decides which steps the model takes, and carries them out: packets go to the links, and deliveries to the inbox.

The checker covers every order of steps, so the choice cannot break safety. It must only be fair, and not wasteful.

A packet is offered to the model on arrival, and waits in the *backlog* if it is refused. A model that is not direct may
buffer messages, whose payloads then stay in `contents`, and may have *internal* steps, which it takes by itself. Those
that deliver a message or pass it on for the first time are *urgent*, and taken at once. The others, such as heartbeats,
may be possible for ever, and are *paced*: only a few are taken at each tick of the clock.
"""

from collections.abc import Callable
from operator import attrgetter
from random import Random

from precede.models import Message
from .backlog import OFFERS_PER_TICK, Backlog, Queue
from .contents import ContentTable, RetainedCopies
from .errors import AlgorithmError
from .events import Delivery, Sent, make_tuple
from .inbox import Inbox
from .link import Link
from .packets import Addressed, Arrival, Content, PacketCodec
from .process import Outcome, Process
from .retention import Retention
from .roster import Roster
from .stamps import VectorClock
from .step_records import Cause, StepRecord, describe_handover, describe_step

MAX_STEPS_AT_ONCE = 10_000
"""After so many steps the rest waits for a tick, so that a model that never rests cannot block its caller."""
MAX_RESTLESS_STEPS = 4
"""If a model always has a paced step left, a tick allows it only so many more than its sends and deliveries earn."""
_get_message = attrgetter("message")


class Scheduler:
    """Runs the model of process `me`. Its methods raise AlgorithmError if the model fails, and that step has no effect.

    `history` collects the sends and deliveries in their order, with the numbers that `roster` gives the application.
    While `is_overdue`, packets wait in the backlog, and each call of `settle` takes one step at most.
    """

    def __init__(
        self, me: int, roster: Roster, process: Process, packets: PacketCodec, links: dict[int, Link], backlog: Backlog,
        contents: ContentTable, copies: RetainedCopies, vector_clock: VectorClock, retention: Retention, inbox: Inbox,
        is_overdue: Callable[[], bool] | None,
    ) -> None:  # fmt: skip
        self._me, self._process, self._packets, self._links = me, process, packets, links
        self._backlog, self._contents, self._inbox = backlog, contents, inbox
        self._roster, self._copies, self._is_overdue = roster, copies, is_overdue
        self._vector_clock, self._retention = vector_clock, retention
        self._is_direct = process.model.direct
        self.is_frozen = False
        """Whether the model takes no more steps, since its epoch ends. Packets then stay in the backlog."""
        self.history: list[Sent | Delivery] = []
        self.step_records: list[StepRecord] | None = None
        """If this is a list, it collects a record of each step."""
        self.delivered: list[Message] | None = None
        """If this is a list, it collects the delivered messages, with the model's numbers."""
        # Counters
        self.sends = 0
        self.events = 0
        """The number of sends and deliveries."""
        self.clock = 0
        """The Lamport time, for a model that is not direct."""
        self.own_packets = 0
        """The number of packets that the process has transmitted to itself."""
        self.steps = 0
        """The number of steps since the node started."""
        self.transmitted_packets = self.transmitted_bytes = 0

        # What may be possible at the next `settle` or `tick`
        self._must_look_for_internal_steps = process.has_internal_steps
        """Whether the state has changed since the internal steps were last looked at."""
        self._has_paced_step = False
        """Whether a paced step was possible then."""
        self._steps_at_tick = self._events_at_tick = 0
        self._is_restless = False
        """Whether the last tick took all the paced steps that it could, and one that changes the state was left."""
        self._random = Random(me)
        self._refused_send: tuple[Message, int | None] | None = None
        """The arguments of the last send that the model has not allowed, since the last tick."""
        self._has_unfinished_settle = False
        """Whether `settle` has stopped at `MAX_STEPS_AT_ONCE`, or because it was overdue."""

    @property
    def needs_tick(self) -> bool:
        """Whether a step may be possible that waits for a tick, or payloads may be freed."""
        return self.may_step or self._contents.may_hold_garbage

    @property
    def may_step(self) -> bool:
        """Whether a step may be possible that waits for a tick."""
        return self._has_paced_step or self._has_unfinished_settle or self._backlog.has_untried

    def send(self, payload: bytes, dests: frozenset[int], depends_on: int | None) -> Sent | None:
        """Take a step that sends the next message; None if the model has none now."""
        message = make_tuple(Message, (self._me, self.sends + 1, dests))
        outcome = self._process.send(message, depends_on)
        if outcome is None:
            self._refused_send = message, depends_on
            return None
        self._refused_send = None
        content = Content(message, self.clock + 1, payload, self._vector_clock.build_stamp())
        if self._is_direct:
            encoded = self._packets.encode_direct(outcome.transmissions, content)
        else:
            encoded = self._encode_buffered(outcome, (content,))
            self._contents.add(content, is_send=True)
            reached = {each.to for each in outcome.transmissions if message == each.message}
            for to in sorted(dests - reached - {self._me}):
                self._copies.add(to, content)
        self.sends += 1
        self._vector_clock.note_send(self.sends, dests)
        self.events += 1
        if (roster := self._roster).epoch == 1:  # the numbers are the model's own
            sent = make_tuple(Sent, (self._me, self.sends, dests, payload, self.events))
        else:
            sent = make_tuple(Sent, (*roster.translate(message, payload), roster.earlier_events + self.events))
        self.history.append(sent)
        self._take((message, depends_on), outcome, encoded, (content,))
        return sent

    def admit(self, arrival: Arrival) -> None:
        """Take a packet that is next on its link, or add it to the backlog."""
        queue = self._backlog.queues[arrival.packet.sender]
        is_behind_others = queue.weight > 0
        if is_behind_others or self.is_frozen or (not self._is_direct and self._is_overdue and self._is_overdue()):
            self._backlog.add(arrival)
        elif not self._offer(arrival):
            self._backlog.add(arrival, is_refused=True)

    def settle(self) -> None:
        """Take all steps that need not wait for a tick."""
        if self.is_frozen:
            return
        backlog = self._backlog
        self._has_unfinished_settle = False
        last_step = self.steps + MAX_STEPS_AT_ONCE
        while self.steps < last_step:
            # A waiting packet comes first; without one, an urgent internal step.
            if backlog.size and (queue := backlog.choose()):
                if not self._offer(queue.untried[0], queue):
                    backlog.mark_refused(queue)
                    continue
            elif not (self._must_look_for_internal_steps and self._take_urgent_internal_step()):
                return
            if self._is_overdue and self._is_overdue():
                break
        self._has_unfinished_settle = True

    def tick(self) -> None:
        """Take the steps that were waiting for a tick."""
        if self.is_frozen:
            return
        if self._contents.may_hold_garbage and self.steps == self._steps_at_tick:
            self._contents.sweep(self._process.list_kept_messages, is_idle=True)
        self._backlog.earn(OFFERS_PER_TICK)  # the backlog rations how often waiting packets are offered again
        self._take_paced_internal_steps()
        self._refused_send = None
        self._steps_at_tick, self._events_at_tick = self.steps, self.events
        self.settle()

    def _take_paced_internal_steps(self) -> None:
        """Take the paced steps of one tick.

        One is always allowed, so that an idle model can pass a token on. Each other step since the last tick earns one
        more, so that acknowledgements and the like keep up with the load.
        """
        earned = self.steps - self._steps_at_tick
        if self._is_restless:  # or else each numbered heartbeat that arrives would cause more of them
            earned = min(earned, self.events - self._events_at_tick + MAX_RESTLESS_STEPS)
        self._is_restless = False
        for taken in range(1 + earned):
            if not (self._has_paced_step and self._take_paced_internal_step(is_first=not taken)):
                return
            if self._is_overdue and self._is_overdue():
                return
            if self._is_refused_send_allowed():  # the next step might end the application's turn before it has had it
                return
        self._is_restless = any(map(self._process.changes_state, self._process.list_internal_steps()))

    def _offer(self, arrival: Arrival, queue: Queue | None = None) -> bool:
        """Offer a new packet, or one that waits in `queue`, to the model. Return whether it was taken."""
        packet, contents = arrival.packet, arrival.contents
        if queue and arrival.is_mutable:  # an earlier offer may have changed it
            packet = self._packets.decode(packet.sender, arrival.number, arrival.data).packet
        outcome = self._process.receive(packet)
        if outcome is None:
            return False
        encoded = [] if self._is_direct else self._encode_buffered(outcome, contents)
        if queue:
            self._backlog.remove(queue)
        self._take(arrival, outcome, encoded, contents)
        return True

    def _take_urgent_internal_step(self) -> bool:
        """Take an urgent internal step, and return whether there was one. Note whether there is a paced one."""
        self._must_look_for_internal_steps = self._has_paced_step = False
        for outcome in self._process.list_internal_steps_in_place():
            if outcome.delivered or any(map(self._contents.is_new_to_peers, _list_carried(outcome))):
                self._take(None, outcome, self._encode_buffered(outcome, ()), ())
                return True
            self._has_paced_step = True
        return False

    def _is_refused_send_allowed(self) -> bool:
        """Return whether the model would now allow the send that it has refused, for example since a token has come."""
        try:
            return self._refused_send is not None and self._process.send(*self._refused_send) is not None
        except AlgorithmError:  # the application gets the error when it tries again
            return True

    def _take_paced_internal_step(self, is_first: bool) -> bool:
        """Take one of the internal steps; none that adds to a link on which too much is in flight.

        A step that changes no state, such as a heartbeat, must be the first of its tick. Otherwise each heartbeat that
        arrives would cause more of them.
        """
        steps = []
        for outcome in self._process.list_internal_steps():
            if not (is_first or self._process.changes_state(outcome)):
                continue
            peers = (sent.to for sent in outcome.transmissions if sent.to != self._me)
            if not any(self._links[peer].is_congested for peer in peers):
                steps.append(outcome)
        if not steps:
            return False
        outcome = self._random.choice(steps)  # taking turns could fall in step with the model, and always skip one
        self._take(None, outcome, self._encode_buffered(outcome, ()), ())
        return True

    def _encode_buffered(self, outcome: Outcome, arrived: tuple[Content, ...]) -> list[Addressed]:
        """Return the packets of a step of a model that is not direct, and check that all its payloads are here."""
        at_hand = {content.message[:2]: content for content in arrived}

        def find_content(message: Message) -> Content | None:
            return at_hand.get(message[:2]) or self._contents.find(message)

        for message in (*outcome.delivered, *filter(None, map(_get_message, outcome.transmissions))):
            if find_content(message) is None:
                raise AlgorithmError(
                    f"{type(self._process.model).__name__} delivers or transmits {message.sender}.{message.number}, "
                    f"whose payload is not at process {self._me}: packets and states must hold the Message itself, "
                    "not only its numbers"
                )
        return [(sent.to, self._packets.encode(sent, find_content)) for sent in outcome.transmissions]

    def _take(self, cause: Cause, outcome: Outcome, encoded: list[Addressed], arrived: tuple[Content, ...]) -> None:
        """Carry out a step, with its `encoded` packets and the contents that `arrived` for it. Nothing here fails."""
        self._process.take(outcome)
        self.steps += 1
        if self.step_records is not None:
            self.step_records.append(describe_step(cause, outcome))  # the cause of an internal step is None
        if self._backlog.size:
            self._backlog.forget_refusals()
        if encoded:
            self._transmit(encoded)
        if not self._is_direct:
            self._take_buffered(outcome, arrived)
        elif outcome.delivered:
            self._deliver(arrived[0], has_more=False)

    def _take_buffered(self, outcome: Outcome, arrived: tuple[Content, ...]) -> None:
        """Update `contents` after a step of a model that is not direct, and deliver. `arrived` came with the step.

        The messages of an atomic delivery have no order in the model. Their Lamport times give a causal one.
        """
        for content in arrived:
            self._contents.add(content)
            self.clock = max(self.clock, content.clock)
        if outcome.transmissions:
            self._contents.mark_transmitted(_list_carried(outcome))
        for sent in outcome.transmissions:
            if sent.message and sent.message.sender == self._me:
                self._copies.discard(sent.to, sent.message.number)
        delivered = list(filter(None, map(self._contents.find, outcome.delivered)))
        if outcome.is_atomic:
            delivered.sort(key=lambda content: (content.clock, content.message.sender))
        for content in delivered:
            self._contents.mark_delivered(content.message)
            self._deliver(content, has_more=outcome.is_atomic and content is not delivered[-1])
        self._must_look_for_internal_steps = self._process.has_internal_steps
        try:
            self._contents.sweep(self._process.list_kept_messages)
        except AlgorithmError:  # a state that was changed in place cannot be copied; the next call raises this again
            return

    def _transmit(self, encoded: list[Addressed]) -> None:
        for to, data in encoded:
            if to == self._me:
                self.own_packets += 1
                self._backlog.add(self._packets.decode(to, self.own_packets, data))
            else:
                self._links[to].enqueue(data)
                self.transmitted_packets += 1
                self.transmitted_bytes += len(data)

    def deliver_handed(self, contents: list[Content]) -> None:
        """Deliver messages without the model, as the last events of the epoch."""
        if contents and self.step_records is not None:
            self.step_records.append(describe_handover(map(_get_message, contents)))
        for content in contents:
            self._deliver(content, has_more=False)

    def _deliver(self, content: Content, has_more: bool) -> None:
        self._vector_clock.note_delivery(content)
        self.events += 1
        roster, position = self._roster, self._inbox.count + 1
        sender, number, to = content.message
        self._retention.new[sender].append(content)
        if self.delivered is not None:
            self.delivered.append(content.message)
        if roster.epoch == 1:
            delivery = make_tuple(Delivery, (sender, number, to, content.payload, self.events, position, has_more))
        else:
            fields = roster.translate(content.message, content.payload)
            delivery = make_tuple(Delivery, (*fields, roster.earlier_events + self.events, position, has_more))
            delivery.epoch = roster.epoch
        self._inbox.add(delivery)
        self.history.append(delivery)


def _list_carried(outcome: Outcome) -> list[Message]:
    """Return the messages that the packets of a step carry."""
    own: list[Message] = list(filter(None, map(_get_message, outcome.transmissions)))
    return own + [message for sent in outcome.transmissions for message in sent.carried]
