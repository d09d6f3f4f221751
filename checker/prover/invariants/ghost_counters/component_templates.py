"""Lists what one variable may mean, for a model that counts packets or all the messages sent.

Each `Template` is a complete statement with its wording, such as "got[k] is the count of packets from k to this process
so far". templates.py keeps the statements that hold in the sampled runs.

ME is the process whose state is described. AMONG_ALL numbers all messages of the system in the order of their sends,
and AMONG_ADDRESSED those to one process.
"""

from collections.abc import Iterator, Sequence
from itertools import permutations

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import DEST, INT, ONE, PROCESS, RANK, ZERO, Term, and_, eq, exists, forall, implies, le, not_
from ...trusted.symexec.translation.model_interface import CONTROL, ME, SENDER, SIGNAL, STATE, TO
from ...trusted.theories.base.axioms import k, t, u, within
from ...trusted.theories.components import Component
from ...trusted.theories.ghost_counters.axioms import (
    AMONG_ADDRESSED,
    AMONG_ALL,
    NOW,
    PACKET_PAST,
    TAKEN,
    THEN,
    Numbering,
    Snapshot,
)
from ..base.templates import Template, describe_constant, prefix_templates

PACKET = "packet"
"""A term in the texts of the templates, which the report explains in a footnote."""


def entry_templates(component: Component) -> Iterator[list[Template]]:
    """Yield templates for a collection that is keyed by a message number t, or for a field of its entries.

    They come in groups of alternatives, and the caller keeps the first of each group that holds in the samples.
    """
    ((number, t_name),) = component.axes(INT).items()
    stored = component.value
    name = component.text
    position = AMONG_ALL.position(ME, number)
    message_text = f"message {t_name} of this process"
    if component.present is smt.TRUE:  # it says which entries the set has; otherwise it is a field of an entry
        yield list(_delivered_set_templates(component, number, t_name))
        own = and_(within(number, NOW.sent(ME)), *(eq(a, ME) for a in component.axes(PROCESS)))
        yield [
            Template(not_(stored), describe_constant(component, False)),
            Template(implies(stored, own), f"{name} only if that is {message_text}, which is sent"),
        ]
    elif stored.sort == INT:  # it may say where ME.t stands among all messages, or name the one just before it
        before = smt.plus(position, -1)
        values = {
            position: f"the place of {message_text} among all",
            before: f"the count of all messages sent before {message_text}",
        }
        for word, term in (("sender", RANK(AMONG_ALL.sender(before))), ("number", AMONG_ALL.number(before))):
            term_or_zero = smt.ite(le(ONE, before), term, ZERO)
            values[term_or_zero] = f"the {word} of the latest message sent before {message_text}, or 0"
        yield [Template(eq(stored, value), f"{name} is {text}") for value, text in values.items()]
    elif stored.sort == PROCESS:
        yield [Template(eq(stored, ME), f"{name} is this process")]
    elif stored.sort == smt.BOOL:
        axes = component.axes(PROCESS).items()
        yield [
            Template(eq(stored, DEST(ME, number, a)), f"{name} exactly if {message_text} goes to {a_name}")
            for a, a_name in axes
        ]


def _delivered_set_templates(component: Component, number: Term, t_name: str) -> Iterator[Template]:
    """Yield "the set has exactly the messages that ME has delivered", trying each process in its key as the sender."""
    for a, a_name in component.axes(PROCESS).items():
        is_delivered = and_(DEST(a, number, ME), is_delivered_here(a, number))
        text = f"{component.text} exactly if {a_name}.{t_name} is delivered here"
        yield Template(eq(component.value, is_delivered), text)


def is_delivered_here(k: Term, t: Term) -> Term:
    """Return the formula "k.t is in the causal past of ME". For a message to ME, that means delivered."""
    return le(t, NOW.known(ME, k))


class ComponentTemplates:
    """The templates for one component. Only with a token can a process know all the messages of the system."""

    def __init__(self, holder: str, component: Component, has_token: bool, buffers: Sequence[Component]) -> None:
        self.holder = holder  # STATE, CONTROL or SIGNAL
        self.component = component
        self.has_token = has_token
        self.buffers = buffers  # the sets of the state whose entries may name a message
        # A state is described by the current counters, and a packet by those when it left its sender (`owner`).
        self.counters, self.owner = (NOW, ME) if holder == STATE else (THEN, SENDER)
        self.past_adjective = "known" if holder == STATE else "earlier"
        # The snapshots whose counters the component may equal, each under its wording: "so far" for a state, "before
        # it" for a packet, and for a copy also "up to it", which counts its own message too.
        self.when = "so far" if holder == STATE else "before it"
        self.snapshots = {self.when: self.counters}
        if holder == CONTROL:
            self.snapshots["up to it"] = THEN.after_send(SENDER)
        self.process_pairs = list(permutations(component.processes.items(), 2))

    def _monotone_counters(self, counters: Snapshot, when: str) -> Iterator[Template]:
        """Yield the counters that only grow."""
        for (a, a_name), (b, b_name) in self.process_pairs:
            yield Template(counters.packets(a, b), f"the count of {PACKET}s from {a_name} to {b_name} {when}")
        if self.has_token:
            yield Template(counters.messages(), f"the count of all messages sent {when}")
            for a, a_name in self.component.processes.items():
                yield Template(counters.addressed(a), f"the count of all messages sent to {a_name} {when}")
                yield Template(counters.sent(a), f"the count of messages that {a_name} has sent {when}")

    def _integer_terms(self) -> Iterator[Template]:
        """Yield the counts and message numbers that an integer component may equal."""
        yield Template(ZERO, "0")
        for when, counters in self.snapshots.items():
            yield from self._monotone_counters(counters, when)
        if self.holder == SIGNAL:
            place = smt.plus(self.counters.packets(SENDER, TO), 1)
            yield Template(place, f"its place among the {PACKET}s of its channel")
        if self.has_token:
            yield from self._latest_message_terms(AMONG_ALL, self.counters.messages(), "sent")
            for a, a_name in self.component.processes.items():
                count = self.counters.addressed(a)
                yield from self._latest_message_terms(AMONG_ADDRESSED, count, f"sent to {a_name}", a)
        yield from self._sender_terms(self.counters)

    def _latest_message_terms(self, numbering: Numbering, count: Term, which: str, *to: Term) -> Iterator[Template]:
        """Yield the sender and the number of the last of `count` messages, in the system or `to` one process."""
        for name, term in (("sender", RANK(numbering.sender(count, *to))), ("number", numbering.number(count, *to))):
            text = f"the {name} of the latest message {which} {self.when}, or 0"
            yield Template(smt.ite(le(ONE, count), term, ZERO), text)

    def _sender_terms(self, counters: Snapshot) -> Iterator[Template]:
        """Yield how many messages of a process a are known, how many of a's messages go to b, and the last of those."""
        for a, a_name in self.component.processes.items():
            yield Template(counters.known(self.owner, a), f"the count of {self.past_adjective} messages of {a_name}")
        for (a, a_name), (b, b_name) in self.process_pairs:
            channel = f"of {a_name} to {b_name}"
            yield from reversed(
                prefix_templates(counters.known(self.owner, a), a, b, channel, f"{self.past_adjective} ")
            )
            if self.has_token:  # then the owner may know of all that a has sent
                for when, then in self.snapshots.items():
                    yield from reversed(prefix_templates(then.sent(a), a, b, f"{channel} {when}"))

    def equalities(self) -> Iterator[Template]:
        """Yield the templates that give the component one exact value."""
        stored, name = self.component.value, self.component.text
        if stored.sort == INT:
            for offset, more in ((0, ""), (1, "one more than ")):
                for value, text, _ in self._integer_terms():
                    yield Template(eq(stored, smt.plus(value, offset)), f"{name} is {more}{text}")
        elif stored.sort == PROCESS:
            for a, a_name in self.component.processes.items():
                yield Template(eq(stored, a), f"{name} is {a_name}")
        elif stored.sort == smt.BOOL:
            yield Template(not_(stored), describe_constant(self.component, False))
            yield Template(stored, describe_constant(self.component, True))

    def statements(self) -> Iterator[Template]:
        """Yield bounds on a number, and statements that relate it to deliveries."""
        stored, name, axes = self.component.value, self.component.text, self.component.axes(PROCESS)
        yield Template(le(ZERO, stored), f"{name} is at least 0")
        for counter in self._monotone_counters(self.counters, self.when):
            yield Template(le(stored, counter.term), f"{name} is at most {counter.text}")
        yield from self._waiting_templates(self.counters, stored, name, axes)
        if self.holder == STATE:
            yield from self._channel_progress_templates(stored, name, axes)
        if self.holder == STATE and self.has_token:
            yield from self._global_progress_templates(stored, name, axes)

    def _waiting_templates(self, counters: Snapshot, x: Term, name: str, axes: dict[Term, str]) -> Iterator[Template]:
        """Yield guesses that the component's value x means "b must first take x packets from a", for each index a.

        Such waits are enough if they cover each known message k.t that b has yet to deliver: for some a, it is in the
        past of the x-th packet from a to b.
        """
        for (a, a_name), (b, b_name) in self.process_pairs:
            if a in axes and b is not self.owner and axes.keys() <= {a, b}:
                in_past = le(t, PACKET_PAST(a, b, x, k))
                # The second case is an instance of the first, and gives Z3 a value to try.
                is_covered = smt.or_(exists([a], in_past), smt.substitute(in_past, {a: self.owner}))
                pending = and_(DEST(k, t, b), le(t, counters.known(self.owner, k)), smt.lt(counters.known(b, k), t))
                text = f"each {self.past_adjective} message to {b_name} is delivered, or for some {a_name} it is in "
                text += f"the past of {PACKET} number {name} from {a_name} to {b_name}"
                yield Template(forall([k, t], implies(pending, is_covered)), text)

    def _own_message_templates(self, x: Term) -> Iterator[Template]:
        """Yield "each message of ME is among the first x of the system", alone and with "or is in this buffer"."""
        later = and_(within(t, NOW.sent(ME)), smt.lt(x, AMONG_ALL.position(ME, t)))
        name = self.component.describe(["this process"] * len(self.component.letters))
        text = f"each of its own messages is among the first {name} of all"
        yield Template(not_(exists([t], later)), text)
        for buffer in self.buffers:
            has = buffer.symbol(*(t if sort == INT else ME for sort in buffer.symbol.takes))
            yield Template(forall([t], implies(later, has)), f"{text}, or is in {buffer.collection}")

    def _channel_progress_templates(self, x: Term, name: str, axes: dict[Term, str]) -> Iterator[Template]:
        """Yield guesses that the component's value x measures progress: "ME has taken the first x packets from a"."""
        if len(axes) == 1:  # a vector may count, for each process a, the packets that ME has taken from it
            for a, a_name in axes.items():
                text = f"the first {name} {PACKET}s from {a_name}"
                yield Template(forall([u], eq(TAKEN(a, u), within(u, x))), f"it has taken exactly {text}")
                in_past = and_(DEST(k, t, ME), le(u, x), le(t, PACKET_PAST(a, ME, u, k)))
                text = f"it has delivered the messages to it in the pasts of {text}"
                yield Template(forall([k, t, u], implies(in_past, is_delivered_here(k, t))), text)

    def _global_progress_templates(self, x: Term, name: str, axes: dict[Term, str]) -> Iterator[Template]:
        """Yield guesses that the component's value x is a place among all messages, up to which ME has delivered."""
        is_covered = and_(DEST(k, t, ME), le(AMONG_ALL.position(k, t), x))
        covered = forall([k, t], implies(is_covered, is_delivered_here(k, t)))
        yield Template(covered, f"it has delivered the messages to it among the first {name} of all")
        yield from self._own_message_templates(smt.substitute(x, dict.fromkeys(axes, ME)))
        # Or x is a threshold: a message is delivered exactly if its number, or its place, is at most x, or below x.
        # That may hold for the messages of any sender k, or for those of the process that is the component's index.
        senders = {k: ""} | {a: f" from {a_name}" for a, a_name in axes.items()}
        for a, of in senders.items():
            positions = {
                "number": t,
                "place among all messages": AMONG_ALL.position(a, t),
                "place among the messages to it": AMONG_ADDRESSED.position(a, t, ME),
            }
            for words, position in positions.items():
                for test, below in ((le(position, x), "at most"), (smt.lt(position, x), "below")):
                    text = f"it has delivered a message to it{of} exactly if the message's {words} is {below} {name}"
                    yield Template(forall([k, t], implies(DEST(a, t, ME), eq(test, is_delivered_here(a, t)))), text)
