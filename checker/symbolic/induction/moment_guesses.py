"""Invariant templates that relate a number in a state, a copy or a signal to the ghost counters.

Ghost counters exist only in the proof. They count, for example, the packets on a channel or all messages sent so far.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import permutations

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, TO
from ..lifting.evaluation import World
from ..lifting.protocol import SIGNAL, Protocol, layout
from ..lifting.terms import INT, ONE, PROCESS, RANK, ZERO, Term, and_, eq, exists, forall, implies, ite, le, not_, or_
from . import meanings
from .clocks import AMOUNT, COUNTERS, LATEST, k, q, t, u, within
from .guesses import Fact
from .meanings import Meaning, Slot, slots
from .moment_conditions import TURNS, MomentConditions
from .moments import AMONG_ADDRESSED, AMONG_ALL, BEHIND, IDLE, KIND, NOW, TAKEN, THEN, Moment


class MomentGuesses:
    """Generates the candidates about states and packets. `interpretations` has the samples of each holder."""

    def __init__(
        self, conditions: MomentConditions, worlds: Mapping[str, Sequence[World]], tick: Callable[[str], None]
    ) -> None:
        protocol, token = conditions.protocol, conditions.token
        self.conditions, self.token, self.worlds, self.tick = conditions, token, worlds, tick
        self._true: dict[tuple[str, Term], bool] = {}
        self._slots = [(STATE, slot) for slot in slots(protocol.state, STATE, STATE)]
        self._buffers = [slot for _, slot in self._slots if _names_messages(slot) and slot.present is f.TRUE]
        self._slots += [(CONTROL, slot) for slot in slots(protocol.control, CONTROL, CONTROL)]
        self._others = [token.fact, _IN_ORDER, *_of_pairs(protocol)] if token else []
        for loop in (loop for loop in protocol.loops if not loop.choices):
            turns = or_(*(exists(move.bound, move.guard) for move in loop.moves if move.then))
            text = f"between calls, the loop in line {loop.place[1]} has nothing to do"
            self._others.append(Fact(STATE, implies(IDLE(), not_(turns)), text))
        for kind, shape in enumerate(protocol.signals):
            name = SIGNAL if len(protocol.signals) == 1 else f"{SIGNAL} {layout(shape, iter(lambda: '_', ''))}"
            is_kind = eq(KIND(), f.constant(kind))
            self._slots += [(SIGNAL, replace(slot, holder=CONTROL)) for slot in slots(shape, SIGNAL, name, (), is_kind)]
            self._others.append(
                Fact(SIGNAL, implies(is_kind, not_(eq(SENDER, TO))), f"a {name} goes to another process")
            )

    def _holds(self, holder: str, formula: Term) -> bool:
        if holder == SIGNAL and not self.worlds[SIGNAL]:
            return all(self._holds(STATE, one) for one in self._of_any_signal(formula))
        if (holder, formula) not in self._true:
            self.tick(f"trying guess {len(self._true) + 1} on the samples")
            self._true[holder, formula] = all(world.value(formula) for world in self.worlds[holder])
        return self._true[holder, formula]

    def _of_any_signal(self, formula: Term) -> Iterator[Term]:
        """If no run has a signal, restate a candidate for the signals that a state would transmit if unguarded."""
        for one in self.conditions.keeping(Fact(SIGNAL, formula, "")):
            if one.step in (*TURNS, "internal"):
                chosen = [x for x in one.goal.free if x is not ME]
                yield forall(chosen, or_(*(eq(x, ME) for x in chosen if x.sort == PROCESS), one.goal))

    def strongest(self, lost: Container[Term | None]) -> list[Fact]:
        """Return the candidates that hold in the samples and are not `dropped`, without most redundant ones."""
        found = [x for x in self._others if x.formula not in lost and self._holds(x.holder, x.formula)]
        found += [fact for holder, slot in self._slots for fact in self._about(holder, slot, lost)]
        return list({(fact.holder, fact.formula): fact for fact in reversed(found)}.values())[::-1]

    def _about(self, holder: str, slot: Slot, lost: Container[Term | None]) -> Iterator[Fact]:
        def first(cases: Sequence[Meaning], statements: Sequence[Meaning]) -> list[Fact]:
            for case, (term, text, _) in ((case, one) for case in cases for one in statements):
                formula = forall(slot.symbol.axes, implies(and_(slot.present, case.term), term))
                if formula is not f.TRUE and formula not in lost and self._holds(holder, formula):
                    return [Fact(holder, formula, case.text + text)]
            return []

        if INT in slot.symbol.takes:
            for statements in _of_entries(slot) if holder == STATE and _names_messages(slot) else ():
                yield from first([Meaning(f.TRUE, "")], statements)
            return
        whole, *parts = (case for case in meanings.cases(slot) if holder == CONTROL or NUMBER not in case.term.free)
        wholes = [whole, *([Meaning(self.token.held, "with the token: ")] if self.token and holder == STATE else [])]
        view = _View(holder, slot, bool(self.token), self._buffers)
        values = list(view.values())
        yield from (exact := first(wholes, values))
        if slot.symbol.sort == INT:
            for case in () if exact else parts:
                yield from first([case], values)
            for statement in (
                ()
                if any(COUNTERS.isdisjoint(fact.formula.symbols) for fact in first([whole], values))
                else view.statements()
            ):
                yield from first([*wholes, *(case for case in parts if case.text.startswith("unless"))], [statement])


def _names_messages(slot: Slot) -> bool:
    """Return whether the slot belongs to a set whose entries are identified by one number and any processes."""
    return [sort for sort in slot.symbol.takes if sort != PROCESS] == [INT]


def _of_entries(slot: Slot) -> Iterator[list[Meaning]]:
    """Yield templates for a set of delivered or own messages, in groups of which one template is enough."""
    ((number, T),), x, name = slot.axes(INT).items(), slot.value, slot.text
    place, its = AMONG_ALL.place(ME, number), f"message {T} of this process"
    if slot.present is f.TRUE:
        yield list(_of_deliveries(slot, number, T))
        own = and_(within(number, NOW.sent(ME)), *(eq(a, ME) for a in slot.axes(PROCESS)))
        yield [
            Meaning(not_(x), f"it is never so that {name}"),
            Meaning(implies(x, own), f"{name} only if that is {its}, which is sent"),
        ]
    elif x.sort == INT:
        before = f.shifted(place, -1)
        values = {place: f"the place of {its} among all", before: f"the count of all messages sent before {its}"}
        for word, term in (("sender", RANK(AMONG_ALL.sender(before))), ("number", AMONG_ALL.number(before))):
            values[ite(le(ONE, before), term, ZERO)] = f"the {word} of the latest message sent before {its}, or 0"
        yield [Meaning(eq(x, y), f"{name} is {text}") for y, text in values.items()]
    elif x.sort == PROCESS:
        yield [Meaning(eq(x, ME), f"{name} is this process")]
    elif x.sort == f.BOOL:
        yield [
            Meaning(eq(x, DEST(ME, number, a)), f"{name} exactly if {its} goes to {A}")
            for a, A in slot.axes(PROCESS).items()
        ]


def _of_deliveries(slot: Slot, number: Term, T: str) -> Iterator[Meaning]:
    for a, A in slot.axes(PROCESS).items():
        is_delivered = and_(DEST(a, number, ME), _delivered(a, number))
        yield Meaning(eq(slot.value, is_delivered), f"{slot.text} exactly if {A}.{T} is delivered here")


def _of_pairs(protocol: Protocol) -> Iterator[Fact]:
    """Yield "these two numbers of a state are the sender and the number of the last delivered message"."""
    numbers = [slot for slot in slots(protocol.state, STATE, STATE) if slot.symbol[1:] == ((), INT)]
    for first, second in permutations(numbers, 2):
        place = AMONG_ADDRESSED.place(f.numbered(first.value), second.value, ME)
        none = f.same((first.value, second.value), (ZERO, ZERO))
        names = or_(none, and_(within(first.value, f.COUNT), within(place, NOW.addressed(ME))))
        up_to = eq(_delivered(k, t), and_(not_(none), le(AMONG_ADDRESSED.place(k, t, ME), place)))
        text = f"it has delivered exactly the messages to it up to message {second.text} of {first.text}; 0 is none"
        yield Fact(STATE, and_(names, forall([k, t], implies(DEST(k, t, ME), up_to))), text)


def _delivered(k: Term, t: Term) -> Term:
    return le(t, NOW.known(ME, k))


_IN_ORDER = Fact(
    STATE,
    forall([k, t, q, u], implies(
        and_(within(AMONG_ADDRESSED.place(k, t, ME), AMONG_ADDRESSED.place(q, u, ME)), _delivered(q, u)),
        _delivered(k, t))),
    "the messages to this process are delivered in the order in which they were sent",
)  # fmt: skip


class _View:
    """The templates for one slot. Only with a token can a process know which messages the whole system has sent."""

    def __init__(self, holder: str, slot: Slot, has_token: bool, buffers: Sequence[Slot]) -> None:
        self.holder, self.slot, self.has_token, self.buffers = holder, slot, has_token, buffers
        self.at, self.owner = (NOW, ME) if holder == STATE else (THEN, SENDER)
        self.known = "known" if holder == STATE else "earlier"
        self.moments = {"so far" if holder == STATE else "before it": self.at}
        if holder == CONTROL:
            self.moments["up to it"] = THEN.after_send(SENDER)
        self.pairs = list(permutations(slot.processes.items(), 2))

    def _counts(self, at: Moment, when: str) -> Iterator[Meaning]:
        """Yield the counters that only grow."""
        for (a, A), (b, B) in self.pairs:
            yield Meaning(at.packets(a, b), f"the count of packets from {A} to {B} {when}")
        if self.has_token:
            yield Meaning(at.messages(), f"the count of all messages sent {when}")
            for a, A in self.slot.processes.items():
                yield Meaning(at.addressed(a), f"the count of all messages sent to {A} {when}")
                yield Meaning(at.sent(a), f"the count of messages that {A} has sent {when}")

    def _numbers(self) -> Iterator[Meaning]:
        yield Meaning(ZERO, "0")
        for when, at in self.moments.items():
            yield from self._counts(at, when)
        (when, at), processes = next(iter(self.moments.items())), self.slot.processes.items()
        if self.holder == SIGNAL:
            yield Meaning(f.shifted(at.packets(SENDER, TO), 1), "its place among the packets of its channel")
        series = [
            (AMONG_ALL, [at.messages()], ""),
            *((AMONG_ADDRESSED, [at.addressed(a), a], f" to {A}") for a, A in processes),
        ]
        for numbering, args, to in series if self.has_token else ():
            for name, term in (("sender", RANK(numbering.sender(*args))), ("number", numbering.number(*args))):
                yield Meaning(
                    ite(le(ONE, args[0]), term, ZERO), f"the {name} of the latest message sent{to} {when}, or 0"
                )
        for a, A in processes:
            yield Meaning(at.known(self.owner, a), f"the count of {self.known} messages of {A}")
        for (a, A), (b, B) in self.pairs:
            tops = [(at.known(self.owner, a), f"{self.known} message%s of {A} to {B}")]
            tops += [
                (at.sent(a), f"message%s of {A} to {B} {when}") for when, at in self.moments.items() if self.has_token
            ]
            for top, words in tops:
                yield Meaning(AMOUNT(a, top, b), f"the count of {words % 's'}")
                yield Meaning(LATEST(a, top, b), f"the number of the latest {words % ''}")

    def values(self) -> Iterator[Meaning]:
        """Yield the templates that give the slot one exact value."""
        x, name = self.slot.value, self.slot.text
        if x.sort == INT:
            for by, more in ((0, ""), (1, "one more than ")):
                yield from (
                    Meaning(eq(x, f.shifted(y, by)), f"{name} is {more}{text}") for y, text, _ in self._numbers()
                )
        elif x.sort == PROCESS:
            yield from (Meaning(eq(x, a), f"{name} is {A}") for a, A in self.slot.processes.items())
        elif x.sort == f.BOOL:
            yield from (Meaning(not_(x), f"it is never so that {name}"), Meaning(x, f"it is always so that {name}"))

    def statements(self) -> Iterator[Meaning]:
        """Yield bounds on a number, and statements that relate it to deliveries."""
        x, name, axes = self.slot.value, self.slot.text, self.slot.axes(PROCESS)
        yield Meaning(le(ZERO, x), f"{name} is at least 0")
        when, at = next(iter(self.moments.items()))
        yield from (Meaning(le(x, y), f"{name} is at most {text}") for y, text, _ in self._counts(at, when))
        for (a, A), (b, B) in self.pairs:
            if a in axes and b is not self.owner and axes.keys() <= {a, b}:
                holds = le(t, BEHIND(a, b, x, k))
                some = or_(exists([a], holds), f.substitute(holds, {a: self.owner}))
                pending = and_(DEST(k, t, b), le(t, at.known(self.owner, k)), f.lt(at.known(b, k), t))
                text = f"each {self.known} message to {B} is delivered, or for some {A} it is in the past of packet "
                yield Meaning(forall([k, t], implies(pending, some)), f"{text}number {name} from {A} to {B}")
        if self.holder == STATE:
            yield from self._receipts(x, name, axes)

    def _own_messages(self, x: Term) -> Iterator[Meaning]:
        later = and_(within(t, NOW.sent(ME)), f.lt(x, AMONG_ALL.place(ME, t)))
        name = self.slot.named(["this process"] * len(self.slot.letters))
        text = f"each of its own messages is among the first {name} of all"
        yield Meaning(not_(exists([t], later)), text)
        for buffer in self.buffers:
            has = buffer.symbol(*(t if sort == INT else ME for sort in buffer.symbol.takes))
            yield Meaning(forall([t], implies(later, has)), f"{text}, or is in {buffer.text.partition(' has ')[0]}")

    def _receipts(self, x: Term, name: str, axes: dict[Term, str]) -> Iterator[Meaning]:
        for a, A in axes.items() if len(axes) == 1 else ():
            text = f"the first {name} packets from {A}"
            yield Meaning(forall([u], eq(TAKEN(a, u), within(u, x))), f"it has taken exactly {text}")
            behind = and_(DEST(k, t, ME), le(u, x), le(t, BEHIND(a, ME, u, k)))
            text = f"it has delivered the messages to it in the pasts of {text}"
            yield Meaning(forall([k, t, u], implies(behind, _delivered(k, t))), text)
        if self.has_token:
            covered = forall([k, t], implies(and_(DEST(k, t, ME), le(AMONG_ALL.place(k, t), x)), _delivered(k, t)))
            yield Meaning(covered, f"it has delivered the messages to it among the first {name} of all")
            yield from self._own_messages(f.substitute(x, dict.fromkeys(axes, ME)))
        for a, of in ((k, ""), *((a, f" from {A}") for a, A in axes.items())) if self.has_token else ():
            for place, words in (
                (t, "number"), (AMONG_ALL.place(a, t), "place among all messages"),
                (AMONG_ADDRESSED.place(a, t, ME), "place among the messages to it"),
            ):  # fmt: skip
                for test, below in ((le(place, x), "at most"), (f.lt(place, x), "below")):
                    text = f"it has delivered a message to it{of} exactly if the message's {words} is {below} {name}"
                    yield Meaning(forall([k, t], implies(DEST(a, t, ME), eq(test, _delivered(a, t)))), text)
