"""The effect of one model step on one process: its new state and causal past, its packets and its deliveries.

These are pure functions on plain values. The module `system` decides which steps are enabled. Under *semantic* order, a
step names the earlier local event on which it depends, and only dependent messages are ordered.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Signal, State, Step
from ..causal_past import MessageId, Past, Sent
from ..identity import freeze
from ..incarnations import can_refer_to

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

    @property
    def key(self) -> tuple[object, ...]:
        """A hashable value that is equal for packets with identical contents only."""
        return freeze(self.packet), self.sent


class LocalState(NamedTuple):
    """One process: its model state (None while it is down), its causal past, the messages that it has received but not
    delivered (`held`), and its number of sends in total (`sent`) and before its last restart (`earlier`)."""

    state: State
    past: Past = Past()
    held: frozenset[Sent] = frozenset()
    sent: int = 0
    earlier: int = 0
    down: bool = False

    @property
    def key(self) -> tuple[object, ...]:
        """A hashable value that is equal for identical process states only."""
        return freeze(self.state), *self[1:]

    def after_crash(self) -> LocalState:
        """Return the process after a crash, which loses its model state and its held messages."""
        return self._replace(state=None, held=frozenset(), down=True)

    def after_restart(self, state: State) -> LocalState:
        """Return the process after a restart in `state`. The model numbers its messages from 1 again."""
        return self._replace(state=state, earlier=self.sent, down=False)


class Effect(NamedTuple):
    """The effect of one model step at one process. `violated` names the properties that its deliveries violate."""

    local: LocalState
    transmitted: tuple[Transit, ...]
    delivered: tuple[Message, ...]
    violated: frozenset[str]


def after_send(local: LocalState, step: Step, message: Message, takes_own: bool = False) -> Effect:
    """Return the effect of sending `message`, which has the checker's numbering. With `takes_own` (--self at-send) the
    sender's own copy arrives in the same step, unless the step leaves it in transit."""
    _require_valid_dependency(local, message.sender, step)
    sent = Sent(message, local.past, step.depends_on, local.earlier)
    past = local.past.after_send(message, step.depends_on, local.earlier)
    me, held = message.sender, local.held
    own = (p for p in step.packets if isinstance(p, Packet) and p.to == me and can_refer_to(p.message, sent, me))
    if takes_own and me in message.dests and not any(own):
        held |= {sent}
    return _apply_step(local._replace(past=past, sent=message.number, held=held), me, step, sent, None, is_send=True)


def after_receive(local: LocalState, process: int, step: Step, sent: Sent | None) -> Effect:
    """Return the effect of receiving a packet with the message `sent`, or a signal if that is None."""
    _require_valid_dependency(local, process, step)
    if sent and process in sent.message.dests:
        local = local._replace(held=local.held | {sent})
    return _apply_step(local, process, step, sent, step.depends_on)


def after_internal(local: LocalState, process: int, step: Step) -> Effect:
    """Return the effect of an internal step. Under semantic order the step is recorded as an event."""
    _require_valid_dependency(local, process, step)
    if step.depends_on is not None:
        local = local._replace(past=local.past.after_internal(step.depends_on))
    return _apply_step(local, process, step, None, step.depends_on)


def _require_valid_dependency(local: LocalState, process: int, step: Step) -> None:
    if step.depends_on and step.depends_on > len(local.past.events):
        raise ModelError(f"process {process} depends on an event that has not happened there yet")


def is_deliverable(sent: Sent, here: Past, process: int) -> bool:
    """Return whether `process`, whose causal past is `here`, has delivered all that must precede `sent`."""
    return sent.must_precede() & sent.past.to(process) <= here.delivered_at(process)


def _apply_step(
    local: LocalState, process: int, step: Step, sent: Sent | None, depends_on: int | None, is_send: bool = False
) -> Effect:
    """Apply `step`: match each delivered or transmitted message with its send, and check the deliveries in order."""
    known = [sent] if sent else []
    for group in (local.held, [*local.past.sent, *(sent.past.sent if sent else ())]):
        known += sorted(group, key=lambda s: s.id, reverse=True)
    past, violated, delivered = local.past, set(), []
    for message in step.delivered:
        candidates = _matching_sends(message, known, process, "delivers")
        chosen_send = candidates[0] if is_send else _choose_send(candidates, sent, local.held, past, process)
        delivered.append(chosen_send.message)
        is_stray = process not in chosen_send.message.dests
        if is_stray and chosen_send.message.number > local.earlier:
            raise ModelError(f"process {process} delivers its own message, which is not addressed to it")
        if is_stray or (chosen_send.id, process) in past.delivered:
            violated.add("Integrity")
        elif not is_deliverable(chosen_send, past, process):
            violated.add("CausalOrder")
        past = past.after_delivery(chosen_send, process, depends_on)
    held = frozenset(s for s in local.held if (s.id, process) not in past.delivered)
    transmitted = tuple(
        Transit(p, _matching_sends(p.message, known, process, "transmits")[0] if isinstance(p, Packet) else None)
        for p in sorted(step.packets, key=lambda p: p.to)
    )
    new = local._replace(state=step.state, past=past, held=held)
    return Effect(new, transmitted, tuple(delivered), frozenset(violated))


def _matching_sends(message: Message, known: Sequence[Sent], process: int, verb: str) -> list[Sent]:
    """Return the sends that `message` can refer to, in the order of `known`. Raises ModelError if there is none."""
    matches = [sent for sent in known if can_refer_to(message, sent, process)]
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
        if (sent.id, at) in past.delivered:
            return 1 if sent is current else 3, -sent.message.number
        return 0 if sent is current or sent.id in arrived else 2, sent.message.number

    return min(candidates, key=rank)
