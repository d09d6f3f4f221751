"""The effect of one model step on one process: its new state and causal past, its packets and its deliveries.

These are pure functions on plain values. Each delivery is checked for two properties. Integrity: the message is
addressed to the process, and not delivered twice. CausalOrder: all that must precede it there is delivered.

A model names a message only by sender and number. To judge a delivery, the checker must find the send that is meant: a
`Sent`, which has the causal past. Usually one send matches. But a process that restarts without stable storage numbers
its messages from 1 again, so there may be several.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Signal, State, Step
from ..causal_past import MessageId, Past, Sent
from ..identity import freeze_snapshot
from ..incarnations import can_refer_to
from ..property_records import CAUSAL_ORDER, INTEGRITY
from ..protocols import AtomicDelivery, messages_in

Copy = tuple[MessageId | None, int]
"""(message, destination) of a packet in transit; the message is None for a signal (control message)."""


class Transit(NamedTuple):
    """A packet in transit. `sent` is its message with the causal past of its send; None for a signal.

    `number` counts the packets and signals of the run, from 1, in the order of transmission.
    """

    packet: Packet | Signal
    sent: Sent | None
    number: int = 0

    @property
    def carried(self) -> frozenset[Sent]:
        """The messages inside its control information."""
        return frozenset()

    @property
    def message(self) -> MessageId | None:
        """The id of the message that it carries; None for a signal."""
        return self.sent.id if self.sent else None

    @property
    def copy(self) -> Copy:
        """Its message and its destination."""
        return self.message, self.packet.to

    @property
    def content(self) -> tuple[Packet | Signal, Sent | None]:
        """The packet and its message, without the number. To compare two packets, use `key`."""
        return self.packet, self.sent

    def index_in(self, transits: Iterable[Transit]) -> int:
        """Return its position among `transits`, without running the `==` of the user's control information."""
        return [other.number for other in transits].index(self.number)

    @property
    def key(self) -> tuple[object, ...]:
        """A hashable value that is equal for packets with identical contents only."""
        return freeze_snapshot(self.packet), self.sent


class _Batch(Transit):
    """A `Transit` with whole messages inside its control information.

    `carried` is an attribute and not a fourth field, because callers unpack a `Transit` into three values.
    """

    carried: frozenset[Sent] = frozenset()

    def _replace(self, /, **fields: Any) -> Any:
        return _with_batch(Transit(*self)._replace(**fields), self.carried)


def _with_batch(transit: Transit, carried: frozenset[Sent]) -> Transit:
    if not carried:
        return transit
    batch = _Batch(*transit)
    batch.carried = carried
    return batch


class LocalState(NamedTuple):
    """One process: the model's state, and what the checker knows about it."""

    state: State  # None while it is down
    past: Past = Past()
    held: frozenset[Sent] = frozenset()  # the messages that it has received but not delivered
    sent: int = 0  # its number of sends
    earlier: int = 0  # how many of these sends came before it last restarted with message numbers from 1
    down: bool = False
    survivor: State = None  # while it is down: the state in which it recovers, if the model has one
    stored: frozenset[Sent] = frozenset()  # the other messages that have reached it, which it may deliver or forward
    last: tuple[Transit, ...] = ()  # the packets of its last step, which a crash may cut off

    @property
    def key(self) -> tuple[object, ...]:
        """A hashable value that is equal for identical process states only; `stored` and `last` do not count."""
        state, survivor = freeze_snapshot(self.state), freeze_snapshot(self.survivor)
        return state, self.past, self.held, self.sent, self.earlier, self.down, survivor

    def after_crash(self, survivor: State = None) -> LocalState:
        """Return the process after a crash. Without a `survivor` it loses its state and all undelivered messages."""
        stored = frozenset() if survivor is None else self.stored | self.held
        return self._replace(state=None, held=frozenset(), down=True, survivor=survivor, stored=stored, last=())

    def after_restart(self, state: State) -> LocalState:
        """Return the process after a restart in its `survivor`, or else in `state` with message numbers from 1."""
        if self.survivor is not None:
            return self._replace(state=self.survivor, survivor=None, down=False)
        return self._replace(state=state, earlier=self.sent, down=False)


class Effect(NamedTuple):
    """The effect of one model step at one process. `violated` names the properties that its deliveries violate."""

    local: LocalState
    transmitted: tuple[Transit, ...]
    delivered: tuple[Message, ...]
    violated: frozenset[str]
    is_atomic: bool = False


def after_send(
    local: LocalState, step: Step, message: Message, takes_own: bool = False, batches: bool = True
) -> Effect:
    """Return the effect of sending `message`, which has the checker's numbering. With `takes_own` (--self at-send) the
    sender's own copy arrives in the same step, unless the step leaves it in transit. `batches` is False for a model
    that never uses the messages inside control information."""
    _require_valid_dependency(local, message.sender, step)
    sent = Sent(message, local.past, step.depends_on, local.earlier)
    past = local.past.after_send(message, step.depends_on, local.earlier)
    me, held = message.sender, local.held
    own = (p for p in step.packets if isinstance(p, Packet) and p.to == me and can_refer_to(p.message, sent, me))
    if takes_own and me in message.dests and not any(own):
        held |= {sent}  # it has arrived; `_apply_step` removes it again if the step delivers it
    # A dependency of this step belongs to its send, so the deliveries in it get none.
    local = local._replace(past=past, sent=message.number, held=held)
    return _apply_step(local, me, step, sent=sent, depends_on=None, batches=batches, is_send=True)


def after_receive(local: LocalState, step: Step, transit: Transit, batches: bool = True) -> Effect:
    """Return the effect of receiving a packet or signal."""
    process, sent = transit.packet.to, transit.sent
    _require_valid_dependency(local, process, step)
    if transit.carried:
        local = local._replace(stored=local.stored | transit.carried)
    if sent and process in sent.message.dests:
        local = local._replace(held=local.held | {sent})
    elif sent:  # the process is only a relay, and owes no delivery
        local = local._replace(stored=local.stored | {sent})
    return _apply_step(local, process, step, sent=sent, depends_on=step.depends_on, batches=batches)


def after_internal(local: LocalState, process: int, step: Step, batches: bool = True) -> Effect:
    """Return the effect of an internal step. Under semantic order the step is recorded as an event."""
    _require_valid_dependency(local, process, step)
    if step.depends_on is not None:
        local = local._replace(past=local.past.after_internal(step.depends_on))
    return _apply_step(local, process, step, sent=None, depends_on=step.depends_on, batches=batches)


def _require_valid_dependency(local: LocalState, process: int, step: Step) -> None:
    if step.depends_on and step.depends_on > len(local.past.events):
        raise ModelError(f"process {process} depends on an event that has not happened there yet")


def is_deliverable(sent: Sent, here: Past, process: int) -> bool:
    """Return whether `process`, whose causal past is `here`, has delivered all that must precede `sent`."""
    # Of the messages that must precede it, only those to this process count. `&` binds more tightly than `<=`.
    return sent.must_precede() & sent.past.to(process) <= here.delivered_at(process)


def in_causal_order(messages: Iterable[Sent]) -> list[Sent]:
    """Sort messages so that each comes after those in its causal past."""
    # If one send is in the past of another, its own past is a proper subset of that one, and so is smaller.
    return sorted(messages, key=lambda sent: (len(sent.past.sent), sent.id))


def _apply_step(
    local: LocalState, process: int, step: Step, *, sent: Sent | None, depends_on: int | None, batches: bool,
    is_send: bool = False,
) -> Effect:  # fmt: skip
    """Apply `step`: match each delivered or transmitted message with its send, and check the deliveries.

    `sent` is the message that the step sends or receives, if any. `batches` is as in `after_send`.
    """
    past = local.past
    violated: set[str] = set()
    delivered: list[Sent] = []
    is_atomic = type(step.delivered) is AtomicDelivery
    for message in step.delivered:  # each delivery extends the causal past against which the next one is checked
        candidates = _require_sends(message, local, past, sent, process, "delivers")
        chosen = candidates[0] if is_send else _choose_send(candidates, sent, local.held, past, process)
        delivered.append(chosen)
        if _is_stray(chosen, local, process) or (chosen.id, process) in past.delivered:
            violated.add(INTEGRITY.name)  # and only that: such a delivery has no place in the order
        elif not is_atomic and not is_deliverable(chosen, past, process):
            violated.add(CAUSAL_ORDER.name)
        past = past.after_delivery(chosen, process, depends_on)
    if is_atomic:
        # A set is judged against the past after all its deliveries, so its members need no order among themselves.
        delivered = in_causal_order(delivered)
        new = (s for s in delivered if process in s.message.dests and (s.id, process) not in local.past.delivered)
        if not all(is_deliverable(each, past, process) for each in new):
            violated.add(CAUSAL_ORDER.name)
    transits = _list_transits(step, local, past, sent, process, batches)
    held = frozenset(s for s in local.held if (s.id, process) not in past.delivered)
    after = local._replace(state=step.state, past=past, held=held, last=transits)
    return Effect(after, transits, tuple(s.message for s in delivered), frozenset(violated), is_atomic)


def _is_stray(sent: Sent, local: LocalState, process: int) -> bool:
    """Return whether `process` delivers a message that is not addressed to it.

    That can happen to a message that it sent before a restart, whose number is in use again. For a message that it has
    sent since, this raises ModelError.
    """
    is_addressed = process in sent.message.dests
    if not is_addressed and sent.message.number > local.earlier:
        raise ModelError(f"process {process} delivers its own message, which is not addressed to it")
    return not is_addressed


def _list_transits(
    step: Step, local: LocalState, past: Past, current: Sent | None, process: int, batches: bool
) -> tuple[Transit, ...]:
    """Return the packets of a step, each with the sends of its message and of those inside its control information."""
    transits = []
    # The sort is stable, so the packets of one channel keep the order in which the model has listed them.
    for packet in sorted(step.packets, key=lambda p: p.to):
        sent = None
        if isinstance(packet, Packet):
            sent = _require_sends(packet.message, local, past, current, process, "transmits")[0]
        # Control information may also just name a message that the process never had. That is no error, and is left
        # out.
        batched = messages_in(packet.control) if batches else ()
        matches = (_matching_sends(message, local, past, current, process) for message in batched)
        transits.append(_with_batch(Transit(packet, sent), frozenset(sends[0] for sends in matches if sends)))
    return tuple(transits)


def _matching_sends(message: Message, local: LocalState, past: Past, current: Sent | None, at: int) -> list[Sent]:
    """Return the sends that `message` can refer to: the `current` one, then held ones, then those in a causal past,
    each group with the newest first. If there are none, return the oldest stored one, if any."""
    matches: list[Sent] = []
    at_hand = [current] if current else []
    # The past of a received message joins `past` only with its delivery, but the packet has brought it already.
    in_a_past = (*past.sent, *current.past.sent) if current else past.sent
    for group in (at_hand, local.held, in_a_past):
        matches += sorted((s for s in group if can_refer_to(message, s, at)), key=lambda s: s.id, reverse=True)
    return matches or sorted((s for s in local.stored if can_refer_to(message, s, at)), key=lambda s: s.id)[:1]


def _require_sends(
    message: Message, local: LocalState, past: Past, current: Sent | None, process: int, verb: str
) -> list[Sent]:
    """Like `_matching_sends`, but raises ModelError if there is no such send."""
    matches = _matching_sends(message, local, past, current, process)
    if not matches:
        raise ModelError(
            f"process {process} {verb} {message.sender}.{message.number}, which it neither sends nor takes in this "
            "step, which has not arrived there, and which does not lie in its causal past"
        )
    return matches


def _choose_send(candidates: list[Sent], current: Sent | None, held: frozenset[Sent], past: Past, at: int) -> Sent:
    """Choose the send that a delivery refers to; there are several only if a restart has reused a message number."""
    arrived = {sent.id for sent in held}

    def rank(sent: Sent) -> tuple[int, int]:
        """Prefer, in this order: the oldest undelivered send that has arrived; the send at hand, although it is
        delivered; the oldest undelivered one in the causal past; the newest delivered one."""
        if (sent.id, at) in past.delivered:
            return (1 if sent is current else 3), -sent.message.number
        return (0 if sent is current or sent.id in arrived else 2), sent.message.number

    return min(candidates, key=rank)
