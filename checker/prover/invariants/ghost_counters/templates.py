"""Guesses what the numbers in states and packets count, for models that count packets or all messages sent.

A template is one such guess, as in "got[k] is the count of packets from k to this process so far". Its right side is a
ghost counter: a global count that exists only in the proof (axioms.py). For each slot (stored variable) the generator
takes the first equation that holds in all sampled runs, and adds weaker statements, such as bounds, where needed.

A slot's holder, which stores it, is a state, a copy (a message to one destination) or a signal (a control message). ME
is the process, and k.t is message t of k. In pairs such as (a, A), the capital is the printed name of the variable.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import replace
from itertools import permutations, product, repeat

from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.smt.terms import (
    DEST,
    INT,
    ONE,
    PROCESS,
    RANK,
    ZERO,
    Term,
    and_,
    eq,
    exists,
    forall,
    implies,
    ite,
    le,
    not_,
    or_,
)
from ...trusted.symexec.translation.handlers import SymbolicProtocol, format_shape
from ...trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, SIGNAL, STATE, TO
from ...trusted.theories.base.axioms import COUNT_TO, COUNTERS, LATEST, k, q, t, u, within
from ...trusted.theories.ghost_counters.axioms import (
    AMONG_ADDRESSED,
    AMONG_ALL,
    IDLE,
    KIND,
    NOW,
    PACKET_PAST,
    TAKEN,
    THEN,
    Snapshot,
)
from ...trusted.theories.ghost_counters.conditions import ITERATION_STEPS, GhostConditions
from ...trusted.theories.slots import Slot, find_slots
from ...trusted.theories.theory import Conjunct
from ..base import templates
from ..base.templates import Template


class GhostCandidateGenerator:
    """Generates the candidates about states and packets. `samples` has the interpretations of each holder."""

    def __init__(
        self, conditions: GhostConditions, samples: dict[str, list[Interpretation]], on_progress: Callable[[str], None]
    ) -> None:
        protocol, token = conditions.protocol, conditions.token
        self.conditions, self.token, self.samples, self.on_progress = conditions, token, samples, on_progress
        self._holds_cache: dict[tuple[str, Term], bool] = {}
        # Pairs (holder, slot). The buffers are the sets of the state whose entries may name a message.
        self._slots = [(STATE, slot) for slot in find_slots(protocol.state, STATE, STATE)]
        self._buffers = [slot for _, slot in self._slots if _is_keyed_by_message(slot) and slot.present is smt.TRUE]
        self._slots += [(CONTROL, slot) for slot in find_slots(protocol.control, CONTROL, CONTROL)]
        # The candidates that are not about one slot: about the token, finished loops, and the receivers of signals.
        self._other_candidates = (
            [token.uniqueness, _DELIVERED_IN_SEND_ORDER, *_last_delivery_candidates(protocol)] if token else []
        )
        for loop in (loop for loop in protocol.loops if not loop.choices):
            iterations = or_(*(exists(move.bound, move.guard) for move in loop.moves if move.next_loop))
            text = f"between calls, the loop in line {loop.line} has nothing to do"
            self._other_candidates.append(Conjunct(STATE, implies(IDLE(), not_(iterations)), text))
        for kind, shape in enumerate(protocol.signals):
            name = SIGNAL if len(protocol.signals) == 1 else f"{SIGNAL} {format_shape(shape, repeat('_'))}"
            is_kind = eq(KIND(), smt.constant(kind))
            slots = find_slots(shape, SIGNAL, name, (), is_kind)
            # A signal's slot is marked like a copy's, so that its templates can speak of "the sender" and "the
            # receiver".
            self._slots += [(SIGNAL, replace(slot, holder=CONTROL)) for slot in slots]
            is_remote = implies(is_kind, not_(eq(SENDER, TO)))
            self._other_candidates.append(Conjunct(SIGNAL, is_remote, f"a {name} goes to another process"))

    def _holds(self, holder: str, formula: Term) -> bool:
        if holder == SIGNAL and not self.samples[SIGNAL]:
            return all(self._holds(STATE, one) for one in self._restate_about_states(formula))
        if (holder, formula) not in self._holds_cache:
            self.on_progress(f"trying candidate {len(self._holds_cache) + 1} on the samples")
            self._holds_cache[holder, formula] = holds_in_all(formula, self.samples[holder])
        return self._holds_cache[holder, formula]

    def _restate_about_states(self, formula: Term) -> Iterator[Term]:
        """If no run has a signal, restate a candidate for the signals that a state would transmit if unguarded."""
        for one in self.conditions.preservation_conditions(Conjunct(SIGNAL, formula, "")):
            if one.step in (*ITERATION_STEPS, "internal"):
                chosen = [x for x in one.goal.free if x is not ME]
                yield forall(chosen, or_(*(eq(x, ME) for x in chosen if x.sort == PROCESS), one.goal))

    def select_strongest(self, dropped: Container[Term | None]) -> list[Conjunct]:
        """Return the candidates that hold in the samples and are not `dropped`, without most redundant ones."""
        found = [x for x in self._other_candidates if x.formula not in dropped and self._holds(x.holder, x.formula)]
        found += [conjunct for holder, slot in self._slots for conjunct in self._slot_candidates(holder, slot, dropped)]
        # A formula that occurs twice keeps its first wording and its last place.
        distinct = {(conjunct.holder, conjunct.formula): conjunct for conjunct in reversed(found)}
        return list(reversed(distinct.values()))

    def _slot_candidates(self, holder: str, slot: Slot, dropped: Container[Term | None]) -> Iterator[Conjunct]:
        """Yield the first exact value that fits the samples, for the slot or its cases, and weaker facts if needed."""

        def first_holding(cases: Sequence[Template], statements: Sequence[Template]) -> list[Conjunct]:
            """Return the first "in this case, this statement" that holds in all samples, as a list of at most one."""
            for case, statement in product(cases, statements):
                formula = forall(slot.symbol.axes, implies(and_(slot.present, case.term), statement.term))
                if formula is not smt.TRUE and formula not in dropped and self._holds(holder, formula):
                    return [Conjunct(holder, formula, case.text + statement.text)]
            return []

        if INT in slot.symbol.takes:  # a collection with numbers in its keys
            if holder == STATE and _is_keyed_by_message(slot):
                for statements in _entry_templates(slot):
                    yield from first_holding([Template(smt.TRUE, "")], statements)
            return
        # Only a copy belongs to a message, so only its cases may mention one.
        always, *index_cases = (
            x for x in templates.case_splits(slot) if holder == CONTROL or NUMBER not in x.term.free
        )
        general_cases = [always]
        if self.token and holder == STATE:
            general_cases.append(Template(self.token.held, "with the token: "))
        slot_templates = _SlotTemplates(holder, slot, bool(self.token), self._buffers)
        equations = list(slot_templates.equalities())
        exact = first_holding(general_cases, equations)
        yield from exact
        if slot.symbol.sort != INT:
            return
        if not exact:  # parts of the slot, such as the diagonal of a matrix, may each have their own equation
            for case in index_cases:
                yield from first_holding([case], equations)
        # The weaker facts are left out if one equation always holds, and it needs neither COUNT_TO nor LATEST.
        if any(COUNTERS.isdisjoint(c.formula.symbols) for c in first_holding([always], equations)):
            return
        negated_cases = [case for case in index_cases if case.term.op == "not"]  # such as "unless k is d"
        cases = [*general_cases, *negated_cases]
        for statement in slot_templates.statements():
            yield from first_holding(cases, [statement])


def _is_keyed_by_message(slot: Slot) -> bool:
    """Return whether the slot belongs to a set whose entries are identified by one number and any processes."""
    return [sort for sort in slot.symbol.takes if sort != PROCESS] == [INT]


def _entry_templates(slot: Slot) -> Iterator[list[Template]]:
    """Yield templates for a set of delivered or own messages, in groups of which one template is enough."""
    ((number, T),), stored, name = slot.axes(INT).items(), slot.value, slot.text
    place, message_text = AMONG_ALL.position(ME, number), f"message {T} of this process"
    if (
        slot.present is smt.TRUE
    ):  # the slot says which entries the set has; in the other cases it is a field of an entry
        yield list(_delivered_set_templates(slot, number, T))
        own = and_(within(number, NOW.sent(ME)), *(eq(a, ME) for a in slot.axes(PROCESS)))
        yield [
            Template(not_(stored), f"it is never so that {name}"),
            Template(implies(stored, own), f"{name} only if that is {message_text}, which is sent"),
        ]
    elif stored.sort == INT:
        before = smt.plus(place, -1)
        values = {
            place: f"the place of {message_text} among all",
            before: f"the count of all messages sent before {message_text}",
        }
        for word, term in (("sender", RANK(AMONG_ALL.sender(before))), ("number", AMONG_ALL.number(before))):
            values[ite(le(ONE, before), term, ZERO)] = (
                f"the {word} of the latest message sent before {message_text}, or 0"
            )
        yield [Template(eq(stored, value), f"{name} is {text}") for value, text in values.items()]
    elif stored.sort == PROCESS:
        yield [Template(eq(stored, ME), f"{name} is this process")]
    elif stored.sort == smt.BOOL:
        axes = slot.axes(PROCESS).items()
        yield [
            Template(eq(stored, DEST(ME, number, a)), f"{name} exactly if {message_text} goes to {A}") for a, A in axes
        ]


def _delivered_set_templates(slot: Slot, number: Term, T: str) -> Iterator[Template]:
    for a, A in slot.axes(PROCESS).items():
        is_delivered = and_(DEST(a, number, ME), _delivered(a, number))
        yield Template(eq(slot.value, is_delivered), f"{slot.text} exactly if {A}.{T} is delivered here")


def _last_delivery_candidates(protocol: SymbolicProtocol) -> Iterator[Conjunct]:
    """Yield "these two numbers of a state are the sender and the number of the last delivered message"."""
    slots = find_slots(protocol.state, STATE, STATE)
    numbers = [slot for slot in slots if slot.symbol.sort == INT and not slot.symbol.takes]
    for sender, number in permutations(numbers, 2):
        place = AMONG_ADDRESSED.position(smt.process_of(sender.value), number.value, ME)
        is_none = smt.all_equal((sender.value, number.value), (ZERO, ZERO))
        is_valid_pair = or_(is_none, and_(within(sender.value, smt.PROCESS_COUNT), within(place, NOW.addressed(ME))))
        delivered_up_to = eq(_delivered(k, t), and_(not_(is_none), le(AMONG_ADDRESSED.position(k, t, ME), place)))
        text = f"it has delivered exactly the messages to it up to message {number.text} of {sender.text}; 0 is none"
        yield Conjunct(STATE, and_(is_valid_pair, forall([k, t], implies(DEST(k, t, ME), delivered_up_to))), text)


def _delivered(k: Term, t: Term) -> Term:
    return le(t, NOW.known(ME, k))


_DELIVERED_IN_SEND_ORDER = Conjunct(
    STATE,
    forall([k, t, q, u], implies(
        and_(within(AMONG_ADDRESSED.position(k, t, ME), AMONG_ADDRESSED.position(q, u, ME)), _delivered(q, u)),
        _delivered(k, t))),
    "the messages to this process are delivered in the order in which they were sent",
)  # fmt: skip


class _SlotTemplates:
    """The templates for one slot. Only with a token can a process know which messages the whole system has sent."""

    def __init__(self, holder: str, slot: Slot, has_token: bool, buffers: Sequence[Slot]) -> None:
        self.holder, self.slot, self.has_token, self.buffers = holder, slot, has_token, buffers
        self.counters, self.owner = (NOW, ME) if holder == STATE else (THEN, SENDER)
        self.past_adjective = "known" if holder == STATE else "earlier"
        self.snapshots = {"so far" if holder == STATE else "before it": self.counters}
        if holder == CONTROL:
            self.snapshots["up to it"] = THEN.after_send(SENDER)
        self.process_pairs = list(permutations(slot.processes.items(), 2))

    def _monotone_counters(self, counters: Snapshot, when: str) -> Iterator[Template]:
        """Yield the counters that only grow."""
        for (a, A), (b, B) in self.process_pairs:
            yield Template(counters.packets(a, b), f"the count of packets from {A} to {B} {when}")
        if self.has_token:
            yield Template(counters.messages(), f"the count of all messages sent {when}")
            for a, A in self.slot.processes.items():
                yield Template(counters.addressed(a), f"the count of all messages sent to {A} {when}")
                yield Template(counters.sent(a), f"the count of messages that {A} has sent {when}")

    def _integer_terms(self) -> Iterator[Template]:
        """Yield the counts and message numbers that an integer slot may equal."""
        yield Template(ZERO, "0")
        for when, counters in self.snapshots.items():
            yield from self._monotone_counters(counters, when)
        (when, counters), processes = next(iter(self.snapshots.items())), self.slot.processes.items()
        if self.holder == SIGNAL:
            yield Template(smt.plus(counters.packets(SENDER, TO), 1), "its place among the packets of its channel")
        # Each is (numbering, the arguments that select its latest message, words for the destination).
        numberings = [(AMONG_ALL, [counters.messages()], "")]
        numberings += [(AMONG_ADDRESSED, [counters.addressed(a), a], f" to {A}") for a, A in processes]
        for numbering, args, to in numberings if self.has_token else ():
            for name, term in (("sender", RANK(numbering.sender(*args))), ("number", numbering.number(*args))):
                text = f"the {name} of the latest message sent{to} {when}, or 0"
                yield Template(ite(le(ONE, args[0]), term, ZERO), text)
        for a, A in processes:
            yield Template(counters.known(self.owner, a), f"the count of {self.past_adjective} messages of {A}")
        for (a, A), (b, B) in self.process_pairs:
            # Each limit is a's last message that counts, with the words before and after "message".
            limits = [(counters.known(self.owner, a), f"{self.past_adjective} ", f"of {A} to {B}")]
            if self.has_token:
                limits += [(then.sent(a), "", f"of {A} to {B} {time}") for time, then in self.snapshots.items()]
            for last_number, adjective, which in limits:
                yield Template(COUNT_TO(a, last_number, b), f"the count of {adjective}messages {which}")
                yield Template(LATEST(a, last_number, b), f"the number of the latest {adjective}message {which}")

    def equalities(self) -> Iterator[Template]:
        """Yield the templates that give the slot one exact value."""
        stored, name = self.slot.value, self.slot.text
        if stored.sort == INT:
            for offset, more in ((0, ""), (1, "one more than ")):
                for value, text, _ in self._integer_terms():
                    yield Template(eq(stored, smt.plus(value, offset)), f"{name} is {more}{text}")
        elif stored.sort == PROCESS:
            yield from (Template(eq(stored, a), f"{name} is {A}") for a, A in self.slot.processes.items())
        elif stored.sort == smt.BOOL:
            yield from (
                Template(not_(stored), f"it is never so that {name}"),
                Template(stored, f"it is always so that {name}"),
            )

    def statements(self) -> Iterator[Template]:
        """Yield bounds on a number, and statements that relate it to deliveries."""
        stored, name, axes = self.slot.value, self.slot.text, self.slot.axes(PROCESS)
        yield Template(le(ZERO, stored), f"{name} is at least 0")
        when, counters = next(iter(self.snapshots.items()))
        yield from (
            Template(le(stored, counter), f"{name} is at most {text}")
            for counter, text, _ in self._monotone_counters(counters, when)
        )
        for (a, A), (b, B) in self.process_pairs:
            if a in axes and b is not self.owner and axes.keys() <= {a, b}:
                # The slot may say "b must first take this many packets from a". Then each known message k.t that b has
                # not delivered should be in the past of one of the packets named.
                in_past = le(t, PACKET_PAST(a, b, stored, k))
                is_covered = or_(exists([a], in_past), smt.substitute(in_past, {a: self.owner}))
                pending = and_(DEST(k, t, b), le(t, counters.known(self.owner, k)), smt.lt(counters.known(b, k), t))
                text = f"each {self.past_adjective} message to {B} is delivered, or for some {A} it is in the past of "
                text += f"packet number {name} from {A} to {B}"
                yield Template(forall([k, t], implies(pending, is_covered)), text)
        if self.holder == STATE:
            yield from self._delivery_templates(stored, name, axes)

    def _own_message_templates(self, x: Term) -> Iterator[Template]:
        """Yield "each message of ME is among the first x of the system", alone and with "or is in this buffer"."""
        later = and_(within(t, NOW.sent(ME)), smt.lt(x, AMONG_ALL.position(ME, t)))
        name = self.slot.describe(["this process"] * len(self.slot.letters))
        text = f"each of its own messages is among the first {name} of all"
        yield Template(not_(exists([t], later)), text)
        for buffer in self.buffers:
            has = buffer.symbol(*(t if sort == INT else ME for sort in buffer.symbol.takes))
            yield Template(forall([t], implies(later, has)), f"{text}, or is in {buffer.collection}")

    def _delivery_templates(self, x: Term, name: str, axes: dict[Term, str]) -> Iterator[Template]:
        """Yield guesses that x measures progress, such as "ME has taken exactly the first x packets from a"."""
        for a, A in axes.items() if len(axes) == 1 else ():
            text = f"the first {name} packets from {A}"
            yield Template(forall([u], eq(TAKEN(a, u), within(u, x))), f"it has taken exactly {text}")
            in_past = and_(DEST(k, t, ME), le(u, x), le(t, PACKET_PAST(a, ME, u, k)))
            text = f"it has delivered the messages to it in the pasts of {text}"
            yield Template(forall([k, t, u], implies(in_past, _delivered(k, t))), text)
        if not self.has_token:
            return
        covered = forall([k, t], implies(and_(DEST(k, t, ME), le(AMONG_ALL.position(k, t), x)), _delivered(k, t)))
        yield Template(covered, f"it has delivered the messages to it among the first {name} of all")
        yield from self._own_message_templates(smt.substitute(x, dict.fromkeys(axes, ME)))
        senders = [(k, ""), *((a, f" from {A}") for a, A in axes.items())]  # any sender, or an index of the slot
        for a, of in senders:
            for place, words in (
                (t, "number"), (AMONG_ALL.position(a, t), "place among all messages"),
                (AMONG_ADDRESSED.position(a, t, ME), "place among the messages to it"),
            ):  # fmt: skip
                for test, below in ((le(place, x), "at most"), (smt.lt(place, x), "below")):
                    text = f"it has delivered a message to it{of} exactly if the message's {words} is {below} {name}"
                    yield Template(forall([k, t], implies(DEST(a, t, ME), eq(test, _delivered(a, t)))), text)
