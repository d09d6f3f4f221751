"""A naive explorer, written from the manual in docs/: the oracle for all engines.

It calls models directly. Of the checker it uses only the value types `Bounds` and `Past`. A `Sent` is a message with
the causal past of its send. A fact says that a message must still reach a destination. `violations` are the names of
violated properties.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from itertools import islice, pairwise
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, Past, Sent, required_on_copy
from precede.models import Message, Model, Packet, Signal, State, Step

DOWN = "down"
"""The model state of a crashed process."""
DUPLICATES, LOSSES, CRASHES, RESTARTS = range(4)


class TooManyStates(AssertionError):
    """The exploration has passed its limit."""


class UnknownMessage(AssertionError):
    """A process uses a message that the explorer does not know there."""


class NeverCalled(AssertionError):
    """A strict model (see `strict_models`) got a call that no run makes."""


class Notice(NamedTuple):
    """The control information of the signal by which the failure detector reports a crash."""


class Original(Message):
    """A message with a `tag`, the number of sends before its sender's restart, which tells reused numbers apart."""


def typed_key(value: Any) -> Any:
    """Return a key that is equal only for values of the same types and structure."""
    kind = type(value)
    if kind is int or kind is str or value is None:
        return value
    if isinstance(value, Message):
        return Message, getattr(value, "tag", None), *value
    if isinstance(value, tuple):
        return kind, *map(typed_key, value)
    if isinstance(value, frozenset):
        return kind, frozenset(map(typed_key, value))
    return kind, typed_key(tuple(sorted(vars(value).items()))) if hasattr(value, "__dict__") else repr(value)


def exact_first_field(kind: Any) -> Any:
    """Make a named tuple compare its first field, a value of the model, by `typed_key`."""
    kind.__eq__ = lambda a, b: tuple.__eq__(a, b) is True and (a[0] is b[0] or typed_key(a[0]) == typed_key(b[0]))
    kind.__ne__ = object.__ne__
    return kind


@exact_first_field
class Local(NamedTuple):
    """The checker's view of one process.

    `state` is the model's state and `past` the causal past. `held` has the messages that are received but not
    delivered, and `before` is the number of sends before the last restart. `stored` has the other messages that it may
    use, `last` the packets that a crash may cut off, and `survivor` the `typed_key` of the state in which it recovers.
    """

    state: State
    past: Past
    held: frozenset[Sent] = frozenset()
    before: int = 0
    stored: frozenset[Sent] = frozenset()
    last: tuple[Transit, ...] = ()
    survivor: Any = None


@exact_first_field
class Transit(NamedTuple):
    """A packet in transit with its message as the checker knows it, or a signal; and the messages inside it."""

    packet: Packet | Signal
    sent: Sent | None
    carried: frozenset[Sent] = frozenset()

    @property
    def is_notice(self) -> bool:
        return isinstance(self.packet.control, Notice)

    @property
    def channel(self) -> tuple[int, int]:
        return -self.packet.sender if self.is_notice else self.packet.sender, self.packet.to


Network = frozenset[tuple[Any, Any]]
"""Pairs (transit, count) for unordered channels, and otherwise (channel, its transits from the oldest on)."""


class ReferenceState(NamedTuple):
    """A global state. `orders` has each process's deliveries, if a property reads their order: one set of
    messages for each atomic delivery, and for each other delivery a set of one."""

    locals: tuple[Local, ...]
    network: Network = frozenset()
    faults: tuple[int, ...] = (0, 0, 0, 0)
    orders: tuple[tuple[frozenset[MessageId], ...], ...] = ()


class Effect(NamedTuple):
    """A step of one process: the process after it, its transmissions and deliveries, and the violated properties."""

    process: int
    local: Local
    transits: tuple[Transit, ...]
    delivered: tuple[frozenset[MessageId], ...]
    violations: frozenset[str]


class Script(NamedTuple):
    """A scenario: each message with those that its sender must have delivered, and orders of arrival by process."""

    messages: Mapping[Message, tuple[MessageId, ...]]
    arrivals: Mapping[int, tuple[MessageId, ...]]


Transition = tuple[tuple[Any, ...], ReferenceState, frozenset[str]]
"""An action, the state that it leads to, and the properties that it violates."""


@dataclass
class StateGraph:
    """Every reachable state, the transitions, the depth, and per violated property the steps of a shortest run."""

    states: set[ReferenceState] = field(default_factory=set)
    transitions: int = 0
    depth: int = 0
    violated: dict[str, int] = field(default_factory=dict)
    edges: dict[ReferenceState, list[tuple[Any, ReferenceState]]] = field(default_factory=dict)
    levels: list[set[ReferenceState]] = field(default_factory=list)


class ReferenceExplorer:
    """The transition system of a model within bounds. The model must list its `hooks`, if it has any.

    With `forwards`, states track the messages that processes store and that control information carries.
    """

    def __init__(
        self, model: Model, bounds: Bounds, script: Script | None = None, keep_orders: bool = False,
        forwards: bool = False, checks_fifo: bool = False,
    ) -> None:  # fmt: skip
        self.model, self.bounds, self.script = model.for_losses(bounds.losses), bounds, script
        self.checks_fifo = checks_fifo
        self.unrecorded = self.model
        """The model for the calls that no run makes. Those of `model` can be recorded."""
        self.hooks = getattr(model, "hooks", ())
        self.recovers = "recover" in self.hooks and bounds.restarts > 0
        self.forwards = forwards or (self.recovers and not model.direct)
        self.optional = cache(self._optional)
        self.queued = bounds.channel.startswith("fifo") and not (bounds.channel == "fifo-arrival" and model.direct)
        self.send, self.receive, self.internal = cache(self._send), cache(self._receive), cache(self._internal)
        self.minimality_violations = cache(self._minimality_violations)
        self.values: dict[Any, Any] = {}
        processes = range(1, bounds.processes + 1)
        locals_ = tuple(Local(self.model.start(p, bounds.processes), Past()) for p in processes)
        self.initial = ReferenceState(locals_, orders=((),) * bounds.processes if keep_orders else ())

    def explore(self, max_states: int | None = None) -> StateGraph:
        """Search breadth first. Raises TooManyStates."""
        level, found = {self.initial}, StateGraph({self.initial})
        while level:
            found.levels.append(level)
            following = set()
            for state in level:
                for name in self.violated_in(state):
                    found.violated[name] = min(found.depth, found.violated.get(name, found.depth))
                edges = found.edges[state] = []
                for action, successor, violations in self.steps(state):
                    found.transitions += 1
                    edges.append((action, successor))
                    following.add(successor)
                    for name in violations:
                        found.violated.setdefault(name, found.depth + 1)
            level = following - found.states
            found.states |= level
            found.depth += bool(level)
            if max_states is not None and len(found.states) > max_states:
                raise TooManyStates(f"more than {max_states} states")
        return found

    # Steps of the system

    def steps(self, state: ReferenceState) -> Iterator[Transition]:
        """Yield every transition."""
        for p, dests in self.allowed_sends(state):
            yield from self.send_steps(state, p, dests)
        receivable = self.receivable(state)
        for transit in receivable:
            if self.may_arrive(state, transit, receivable):
                rest = state._replace(network=self.without(state.network, transit))
                for number, effect in enumerate(self.receive_effects(state, transit)):
                    yield ("receive", transit, number), self.apply(rest, effect), effect.violations
        for p, local in live_processes(state):
            for number, effect in enumerate(self.internal(p, local)):
                yield ("internal", p, number), self.apply(state, effect), effect.violations
            for number, effect in enumerate(self.optional(p, local)):
                yield ("optional", p, number), self.apply(state, effect), effect.violations
        for number, joint in enumerate(self.joint(state)):
            locals_ = tuple(o._replace(state=s, last=()) for o, s in zip(state.locals, joint.states, strict=True))
            yield ("joint", number), state._replace(locals=locals_), frozenset()
        for action, fault, after in self.fault_steps(state) if any(self.bounds.faults) else ():
            yield action, after._replace(faults=replaced(state.faults, fault + 1, state.faults[fault] + 1)), frozenset()

    def fault_steps(self, state: ReferenceState) -> Iterator[tuple[tuple[Any, ...], int, ReferenceState]]:
        """Yield (action, fault type, next state) for each duplication, loss, crash or restart that the bounds allow."""
        remaining = [limit - used for limit, used in zip(self.bounds.faults, state.faults, strict=True)]
        for transit in self.in_transit(state.network):
            if transit.is_notice:
                continue
            if remaining[DUPLICATES]:
                twice = self.add_packets(state.network, [transit])
                sender, locals_ = transit.packet.sender, state.locals
                if transit in locals_[sender - 1].last:  # it has left, so a crash comes too late to cut its step short
                    locals_ = replaced(locals_, sender, locals_[sender - 1]._replace(last=()))
                yield ("duplicate", transit), DUPLICATES, state._replace(locals=locals_, network=twice)
            if remaining[LOSSES]:
                copies = dict(state.network)[transit.channel].count(transit) if self.queued else 1
                for rest in {self.without(state.network, transit, copy) for copy in range(copies)}:
                    yield ("lose", transit), LOSSES, state._replace(network=rest)
        for p, local in enumerate(state.locals, 1):
            if local.state is not DOWN and remaining[CRASHES]:
                down = Local(DOWN, local.past, before=local.before)
                if self.recovers:
                    survivor = self.find_survivor(local.state, may_restart=remaining[RESTARTS] > 0)
                    down = down._replace(stored=(local.stored | local.held) - local.past.sent, survivor=survivor)
                told = [q for q in range(1, len(state.locals) + 1) if q != p and "peer_crashed" in self.hooks]
                for network in self.cut_networks(state.network, local.last):
                    network = self.add_packets(network, [Transit(Signal(p, q, Notice()), None) for q in told])
                    yield ("crash", p), CRASHES, state._replace(locals=replaced(state.locals, p, down), network=network)
            if local.state is DOWN and remaining[RESTARTS]:
                new = Local(self.initial.locals[p - 1].state, local.past, before=number_sent(local, p))
                if self.recovers:
                    new = Local(self.values[local.survivor], local.past, stored=local.stored)
                yield ("restart", p), RESTARTS, state._replace(locals=replaced(state.locals, p, new))

    def find_survivor(self, state: State, may_restart: bool) -> Any:
        """Return the key of the state in which a process recovers. Without a restart, no run calls `recover`."""
        try:
            return typed_key(self.intern((self.model if may_restart else self.unrecorded).recover(state)))
        except NeverCalled:
            if may_restart:
                raise
            return "no state"

    def cut_networks(self, network: Network, last: tuple[Transit, ...]) -> list[Network]:
        """Return the networks that a crash can leave: without any subset of the packets `last`, or in queues, without
        the last few of them on each channel."""
        networks = [network]
        for group in {t.channel if self.queued else t for t in last}:
            members = [t for t in last if (t.channel if self.queued else t) == group]
            for rest in list(networks):
                for transit in reversed(members):
                    if transit not in self.in_transit(rest):
                        break
                    networks.append(rest := self.without(rest, transit, -1))
        return networks

    def allowed_sends(self, state: ReferenceState) -> Iterator[tuple[int, frozenset[int]]]:
        """Yield the senders and destination sets that the bound or the scenario allows now."""
        total = len(all_sent(state))
        for p, local in live_processes(state):
            number = number_sent(local, p)
            if self.script:
                for message, after in self.script.messages.items():
                    if message[:2] == (p, number + 1) and local.past.delivered_at(p) >= set(after):
                        yield p, message.dests
            elif total < self.bounds.sends and number < self.bounds.per_process:
                yield from ((p, dests) for dests in self.bounds.destination_sets(p))

    def send_steps(self, state: ReferenceState, p: int, dests: frozenset[int]) -> Iterator[Transition]:
        """Yield the transitions in which `p` sends to `dests`. With rendezvous, the receipts are part of the step."""
        for number, effect in enumerate(self.send(p, state.locals[p - 1], dests)):
            rendezvous_packets = [t for t in effect.transits if t.sent and self.bounds.channel == "rendezvous"]
            rendezvous_packets.sort(key=lambda transit: transit.packet.to)
            for after, violations in self.receive_all(self.apply(state, effect), rendezvous_packets, effect.violations):
                yield ("send", p, dests, number), after, violations

    def receive_all(
        self, state: ReferenceState, transits: list[Transit], violations: frozenset[str]
    ) -> Iterator[tuple[ReferenceState, frozenset[str]]]:
        """Yield every outcome of receiving these packets one after the other."""
        if not transits:
            yield state, violations
            return
        rest = state._replace(network=self.without(state.network, transits[0]))
        for effect in self.receive_effects(state, transits[0]):
            yield from self.receive_all(self.apply(rest, effect), transits[1:], violations | effect.violations)

    def may_arrive(self, state: ReferenceState, transit: Transit, receivable: list[Transit]) -> bool:
        """Return whether the `arrive` lines of the scenario let this packet be received."""
        p = transit.packet.to
        order = self.script.arrivals.get(p, ()) if self.script else ()
        if not transit.sent or not order:
            return True
        pairs = set(pairwise(order))
        if self.bounds.channel == "fifo":
            incoming = sorted(message[:2] for message in self.script.messages if p in message.dests)
            pairs |= {(a, b) for a, b in pairwise(incoming) if a[0] == b[0]}
        earlier: set[MessageId] = set()
        for _ in pairs:
            earlier |= {a for a, b in pairs if b in earlier or b == transit.sent.id}
        earlier -= state.locals[p - 1].past.delivered_at(p)
        ready = {t.sent.id for t in receivable if t.sent and t.packet.to == p}
        waiting = {t.sent.id for t in self.in_transit(state.network) if t.sent and t.packet.to == p} - ready
        return earlier <= waiting | {sent.id for sent in state.locals[p - 1].held}

    def apply(self, state: ReferenceState, effect: Effect) -> ReferenceState:
        """Return the global state after one process's step."""
        p = effect.process
        orders = state.orders and replaced(state.orders, p, state.orders[p - 1] + effect.delivered)
        network = self.add_packets(state.network, effect.transits)
        return ReferenceState(replaced(state.locals, p, effect.local), network, state.faults, orders)

    def joint(self, state: ReferenceState) -> list[Any]:
        """Return the model's joint steps, which change all processes at once; none while a process is down."""
        states = tuple(local.state for _, local in live_processes(state))
        return distinct(self.model.joint(states)) if len(states) == len(state.locals) else []

    def receive_effects(self, state: ReferenceState, transit: Transit) -> list[Effect]:
        """Return the possible effects of giving a packet to its receiver; none if the packet must wait."""
        return self.receive(state.locals[transit.packet.to - 1], transit)

    # Steps of one process

    def _send(self, p: int, local: Local, dests: frozenset[int]) -> list[Effect]:
        """Return the possible effects of a send by `p` to `dests`."""
        message, found = Message(p, number_sent(local, p) + 1, dests), []
        steps = alternatives(
            self.model.send(local.state, self.message_for_model(Sent(message, local.past, None, local.before)))
        )
        if p in dests and self.bounds.self_addressed == "at-send":
            steps = distinct(both for first in steps for both in self.with_own_copy(p, first))
        for step in steps:
            sent = Sent(message, local.past, step.depends_on, local.before)
            started = local._replace(past=local.past.after_send(message, step.depends_on, local.before))
            found.append(self.effect(p, started, step._replace(depends_on=None), sent, is_send=True))
        return found

    def with_own_copy(self, p: int, step: Step) -> list[Step]:
        """Combine a send with each receipt of the sender's own copy, for --self at-send."""
        own = [i for i, packet in enumerate(step.packets) if isinstance(packet, Packet) and packet.to == p]
        found = []
        if own:
            rest = step.packets[: own[0]] + step.packets[own[0] + 1 :]
            for then in alternatives(self.model.receive(step.state, step.packets[own[0]])):
                delivered = type(then.delivered)((*step.delivered, *then.delivered))
                both = Step(then.state, rest + then.packets, delivered, step.depends_on)
                found.append(both)
        return found or [step]

    def _receive(self, local: Local, transit: Transit) -> list[Effect]:
        """Return the possible effects of receiving a packet or signal; none at a crashed process."""
        call: Callable[..., Any] = self.model.receive if transit.sent else self.model.signal
        argument: Any = transit.packet
        if transit.is_notice:
            call, argument = self.model.peer_crashed, transit.packet.sender
        steps = [] if local.state is DOWN else alternatives(call(local.state, argument))
        if self.forwards:
            relayed = {transit.sent} if transit.sent and transit.packet.to not in transit.sent.message.dests else set()
            local = local._replace(stored=local.stored | transit.carried | relayed)
        return [self.effect(transit.packet.to, local, step, transit.sent) for step in steps]

    def _internal(self, p: int, local: Local) -> list[Effect]:
        """Return the possible effects of an internal step of `p`."""
        return [
            self.effect(p, local._replace(past=local.past.after_internal(step.depends_on)), step, None)
            for step in alternatives(self.model.internal(local.state))
        ]

    def _optional(self, p: int, local: Local) -> list[Effect]:
        """Return the possible effects of an optional step of `p`."""
        steps = alternatives(self.model.optional(local.state)) if "optional" in self.hooks else []
        return [self.effect(p, local, step, None) for step in steps]

    def order_violations(self, sent: Sent, past: Past, p: int) -> Iterator[str]:
        """Yield the properties of order that `p`, with this past, violates if it delivers `sent`."""
        if not is_causally_ready(sent, past, p):
            yield "CausalOrder"
        earlier = (s for s in sent.past.sent if s.message.sender == sent.message.sender and p in s.message.dests)
        if self.checks_fifo and any((s.id, p) not in past.delivered for s in earlier):
            yield "FifoOrder"

    def effect(self, p: int, local: Local, step: Step, current: Sent | None, is_send: bool = False) -> Effect:
        """Apply a step in which process `p` sends or receives the message `current`."""
        past, violations, delivered, transits = local.past, set(), [], []
        is_atomic, unchecked = isinstance(step.delivered, frozenset), []
        for message in sorted(step.delivered, key=message_order) if is_atomic else step.delivered:
            sent = identify(message, local._replace(past=past), current, None if is_send else p)
            if (sent.id, p) in past.delivered or p not in sent.message.dests:
                violations.add("Integrity")
            elif is_atomic:
                unchecked.append(sent)
            else:
                violations.update(self.order_violations(sent, past, p))
            past = past.after_delivery(sent, p, step.depends_on)
            delivered.append(sent.id)
        violations.update(name for sent in unchecked for name in self.order_violations(sent, past, p))
        groups = [delivered] if is_atomic and delivered else [[id] for id in delivered]
        local = local._replace(past=past)
        for packet in step.packets:
            own_send = identify(packet.message, local, current, None) if isinstance(packet, Packet) else None
            carried = set()
            for message in messages_inside(packet.control) if self.forwards else ():
                with suppress(UnknownMessage):
                    carried.add(identify(message, local, current, None))
            transits.append(Transit(self.intern(packet), own_send, frozenset(carried)))
        is_under_way = any(t.sent == current and t.packet.to == p for t in transits)
        arrives = not is_send or (self.bounds.self_addressed == "at-send" and not is_under_way)
        arrived = local.held | {current} if current and arrives and p in current.message.dests else local.held
        held = frozenset(s for s in arrived if (s.id, p) not in past.delivered)
        last = sorted(transits, key=lambda t: t.packet.to) if self.bounds.partial_sends else ()
        after = Local(self.intern(step.state), past, held, local.before, local.stored - past.sent, tuple(last))
        return Effect(p, after, tuple(transits), tuple(map(frozenset, groups)), frozenset(violations))

    def message_for_model(self, sent: Sent) -> Message:
        """Return the object that stands for a message in the model."""
        if not self.bounds.restarts or self.recovers:
            return sent.message
        message = Original(*as_numbered_by_sender(sent))
        message.tag = sent.earlier
        return message

    def intern(self, value: Any) -> Any:
        """Return one shared object for all values with the same `typed_key`."""
        return self.values.setdefault(typed_key(value), value)

    # Channels

    def receivable(self, state: ReferenceState) -> list[Transit]:
        """Return the packets that the model takes now and the channel lets through."""
        if not self.queued:
            return [t for t, _ in state.network if self.receive_effects(state, t)]
        visible_length = None if self.bounds.channel == "fifo" else 1
        return [
            t
            for _, queue in state.network
            for t in islice((t for t in queue[:visible_length] if self.receive_effects(state, t)), 1)
        ]

    def in_transit(self, network: Network) -> list[Transit]:
        """Return everything in transit, equal packets once."""
        return list({t for _, queue in network for t in queue}) if self.queued else [t for t, _ in network]

    def without(self, network: Network, transit: Transit, copy: int = 0) -> Network:
        """Return the network without one occurrence of `transit`. In a queue, `copy` selects among equal packets."""
        content = dict(network)
        if self.queued:
            queue = content[transit.channel]
            index = [i for i, other in enumerate(queue) if other == transit][copy]
            content[transit.channel] = queue[:index] + queue[index + 1 :]
        else:
            content[transit] -= 1
        return frozenset(item for item in content.items() if item[1])

    def add_packets(self, network: Network, new: Iterable[Transit]) -> Network:
        """Return the network with the `new` packets added."""
        if not new:
            return network
        content = dict(network)
        for transit in new:
            if self.queued:
                content[transit.channel] = (*content.get(transit.channel, ()), transit)
            else:
                content[transit] = content.get(transit, 0) + 1
        return frozenset(content.items())

    # Properties of single states

    def violated_in(self, state: ReferenceState) -> Iterator[str]:
        """Yield the names of the properties that the state violates."""
        if not self.moves(state) and self.undelivered(state):
            yield "Delivery"
        for p, local in live_processes(state):
            ready = {m for effect in self.internal(p, local) for group in effect.delivered for m in group}
            if any(is_causally_ready(sent, local.past, p) and sent.id not in ready for sent in local.held):
                yield "NoNeedlessDelay"
            yield from self.minimality_violations(local)
        for transit in self.in_transit(state.network):
            sent, p = transit.sent, transit.packet.to
            receiver = state.locals[p - 1]
            if sent and receiver.state is not DOWN:
                waits = p in sent.message.dests and (sent.id, p) not in receiver.past.delivered
                if waits and self.refuses(receiver, transit) and is_causally_ready(sent, receiver.past, p):
                    yield "NoNeedlessDelay"
            if sent:
                yield from self.minimality_violations(transit)

    def refuses(self, receiver: Local, transit: Transit) -> bool:
        """Return whether a process would make a packet wait. If a queue holds it back, the model may raise instead."""
        try:
            return not self.receive(receiver, transit)
        except NeverCalled, UnknownMessage:
            return False

    def _minimality_violations(self, item: Local | Transit) -> list[str]:
        """Return the minimality properties that a state or packet violates by missing or redundant facts."""
        try:
            if isinstance(item, Local):
                where, facts, required = "InState", self.model.state_facts(item.state), item.past.required()
            else:
                where, facts = "InPacket", self.model.packet_facts(item.packet)
                required = required_on_copy(item.sent, item.packet.to)
        except NotImplementedError:
            return []
        violations = ["Missing" + where] * bool(required - facts) + ["Redundant" + where] * bool(facts - required)
        return violations and ["Minimality", *violations]

    def undelivered(self, state: ReferenceState) -> set[MessageId]:
        """Return the messages that are not delivered at some destination that is up, and that Delivery demands."""
        if not self.bounds.partial_sends:
            return self.lacking(state)
        return self.lacking(state) & {s.id for _, local in live_processes(state) for s in local.past.sent}

    def lacking(self, state: ReferenceState) -> set[MessageId]:
        """Return the messages that are not delivered at some destination that is up."""
        sent = all_sent(state)
        return {
            s.id
            for p, o in live_processes(state)
            for s in sent
            if p in s.message.dests and (s.id, p) not in o.past.delivered
        }

    def moves(self, state: ReferenceState) -> set[tuple[Any, ...]]:
        """Return the enabled actions that weak fairness applies to; none in a quiescent state."""
        enabled: set[tuple[Any, ...]] = {("receive", transit) for transit in self.receivable(state)}
        enabled |= {("internal", p) for p, local in live_processes(state) if self.internal(p, local)}
        if self.joint(state):
            enabled.add(("joint",))
        if self.script:
            enabled |= {("send", p) for p, dests in self.allowed_sends(state) if any(self.send_steps(state, p, dests))}
        return enabled


def alternatives(answer: Any) -> list[Step]:
    """Return a model's answer as a list of steps."""
    return [answer] if isinstance(answer, Step) else distinct(answer or ())


def distinct(values: Iterable[Any]) -> list[Any]:
    """Return the values without duplicates, comparing by `typed_key`."""
    return list({typed_key(value): value for value in values}.values())


def as_numbered_by_sender(sent: Sent) -> Message:
    """Return a message with the number that its sender gave it, counted from its last restart."""
    sender, number, dests = sent.message
    return Message(sender, number - sent.earlier, dests)


def message_order(message: Message) -> tuple[Any, ...]:
    return message.sender, message.number, getattr(message, "tag", -1), sorted(message.dests)


def messages_inside(value: Any) -> list[Message]:
    """Return the messages in nested tuples and frozensets."""
    if isinstance(value, Message):
        return [value]
    return [m for part in value for m in messages_inside(part)] if isinstance(value, tuple | frozenset) else []


def identify(message: Message, local: Local, current: Sent | None, delivered_at: int | None) -> Sent:
    """Return the send that a model's message refers to; after a restart, several sends can share a number.

    The message of the `current` step and those that the process holds are preferred. `delivered_at` is the delivering
    process, or None if the message is transmitted. A delivery refers to an undelivered send if there is one.
    """
    known = local.held | local.past.sent | (current.past.sent | {current} if current else set())
    tag = getattr(message, "tag", None)
    oldest_first, stored = (
        sorted(
            (s for s in group if as_numbered_by_sender(s) == message and tag in (None, s.earlier)), key=lambda s: s.id
        )
        for group in (known, local.stored)
    )
    if not oldest_first and not stored:
        raise UnknownMessage(message)
    if not oldest_first:
        return stored[0]
    newest_first, now = oldest_first[::-1], [s for s in oldest_first if s == current]
    if delivered_at is None:
        return (now + [s for s in newest_first if s in local.held] + newest_first)[0]
    pending = [s for s in oldest_first if (s.id, delivered_at) not in local.past.delivered]
    return ([s for s in pending if s == current or s in local.held] + now + pending + newest_first)[0]


def is_causally_ready(sent: Sent, past: Past, p: int) -> bool:
    """Whether all messages to `p` that must precede a message are delivered at `p`, whose own past is `past`."""
    return sent.must_precede() & (sent.past.to(p)) <= past.delivered_at(p)


def live_processes(state: ReferenceState) -> list[tuple[int, Local]]:
    """Return the processes that are not crashed, each with its local state."""
    return [(p, local) for p, local in enumerate(state.locals, 1) if local.state is not DOWN]


def all_sent(state: ReferenceState) -> frozenset[Sent]:
    """Return all messages sent so far."""
    return frozenset().union(*(local.past.sent for local in state.locals))


def number_sent(local: Local, p: int) -> int:
    """Return how many messages `p` has sent, including those before a restart."""
    return max((s.message.number for s in local.past.sent if s.message.sender == p), default=0)


def replaced(items: tuple[Any, ...], position: int, item: Any) -> tuple[Any, ...]:
    """Return the tuple with another item at a position, counted from 1."""
    return (*items[: position - 1], item, *items[position:])


def to_direct_state(state: ReferenceState) -> tuple[tuple[tuple[State, Past], ...], frozenset[tuple[Packet, Past]]]:
    """Convert a state of a direct model without faults to the form that `all_states` yields."""
    transits = set()
    for key, content in state.network:
        transits |= {key} if isinstance(key, Transit) else set(content)
    return (
        tuple((local.state, local.past) for local in state.locals),
        frozenset((t.packet, t.sent.past) for t in transits),
    )


def explored(model: Model, most_states: int = 200_000, **bounds: Any) -> StateGraph:
    """Explore `model` within `bounds`, by default with its own channel and destination sets."""
    within = Bounds(**({"dests": model.load, "channel": model.channel} | bounds))
    return ReferenceExplorer(model, within).explore(most_states)
