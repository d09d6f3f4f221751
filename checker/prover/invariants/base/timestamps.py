"""Guesses invariants for a model that names messages by timestamps, such as Lamport times, in place of their numbers.

The usual templates take a pair (k, t) for k.t, message number t of process k. A Lamport time skips numbers, and the
causal past does not say which. So the theory has a history variable, stamp(k, t): the timestamp that k.t was sent with
(`Theory.timestamps`). The invariant then has two parts:

- The timestamps of each sender rise, because its clock is never behind its last one. So each names only one message.
- Each variable has a usual meaning, with stamp(k, t) in place of t: "APPLIED has (k, stamp(k, t)) if k.t is known".
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from precede.checker.core.semantics import Run
from precede.models import Packet
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.smt.terms import BOOL, INT, ONE, PROCESS, ZERO, Term, and_, eq, exists, forall, implies, le, lt, not_
from ...trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE, TO
from ...trusted.theories.base.axioms import COPY_PAST, STATE_PAST, SymbolicPast, k, t, u
from ...trusted.theories.components import Component
from ...trusted.theories.theory import Conjunct, Theory, split_formula, timestamp_symbol
from . import templates
from .candidates import CandidateGenerator, Dropped
from .interpretations import CopyWithPast, StateWithPast, Table
from .sampling import Samples
from .templates import PASTS, PastWords, Template


class StoredStamp(NamedTuple):
    """How a component names a message: by the terms for its sender and for its timestamp."""

    sender: Term
    time: Term


class Timestamps:
    """The timestamps that copies carry in the component `field`: a number, or the sender's own item of a vector."""

    def __init__(self, field: Component, definition: Term) -> None:
        """`definition` is the timestamp of the message that ME sends, as a term over its state."""
        self.stamp = timestamp_symbol(field.symbol)
        self.definition = definition
        self.on_copy = field.symbol(*(SENDER for _ in field.symbol.axes))
        self.note = (
            f"the timestamp of a message is {field.describe(['the sender'] * len(field.letters))} of its packets"
        )

    def tabulate(self, samples: Iterable[Interpretation]) -> Table:
        """Read the timestamps from the copies among some samples of one run, by each message's sender and number."""
        copies = (sample for sample in samples if NUMBER in sample.variables)
        return {(copy.variables[SENDER], copy.variables[NUMBER]): copy.evaluate(self.on_copy) for copy in copies}

    def find_stored(self, component: Component, samples: Sequence[Interpretation]) -> StoredStamp | None:
        """Return where the component, or each of its entries, always has a timestamp of one sender; else None."""
        _, past = _whole_past(component.holder)
        if component.symbol.sort == INT:
            times, is_entry = [component.value], smt.TRUE
        elif component.symbol.sort == BOOL:  # a set, whose keys may have timestamps
            times, is_entry = list(component.axes(INT)), component.value
        else:
            return None
        for sender, time in product(component.processes, times):
            is_stored = and_(component.present, lt(ZERO, time), is_entry)  # 0 and -1 may stand for "no message"
            is_stamp = exists([t], and_(past.has(sender, t), eq(time, self.stamp(sender, t))))
            is_always_stamp = holds_in_all(forall(component.symbol.axes, implies(is_stored, is_stamp)), samples)
            if is_always_stamp and not holds_in_all(forall(component.symbol.axes, not_(is_stored)), samples):
                return StoredStamp(sender, time)
        return None

    def find_candidates(self, components: Sequence[Component], samples: Samples) -> list[Conjunct]:
        """Return the candidates that no generator has, chiefly that timestamps rise, if they hold in the samples."""
        guesses = [*self._order_templates(STATE), *self._order_templates(CONTROL)]
        for component in filter(self._is_clock, components):
            guesses += self._clock_templates(component)
        for component in components:
            if component.holder == CONTROL and component.symbol.sort == BOOL:
                guesses += self._has_latest_templates(component, samples.interpretations[CONTROL])
        return [guess for guess in guesses if holds_in_all(guess.formula, samples.interpretations[guess.holder])]

    def _order_templates(self, holder: str) -> Iterator[Conjunct]:
        """Yield "the timestamps of each sender rise", and their lower bounds."""
        words, past = _whole_past(holder)
        rises = implies(and_(le(ONE, t), lt(t, u), le(u, past.known(k))), lt(self.stamp(k, t), self.stamp(k, u)))
        text = f"the timestamps of {words.adjective} messages of k rise{words.aside}"
        yield Conjunct(holder, forall([k, t, u], rises), text)
        for least in (ONE, ZERO):
            formula = forall([k, t], implies(past.has(k, t), le(least, self.stamp(k, t))))
            text = f"the timestamps of {words.adjective} messages{words.aside} are at least {least.data}"
            yield Conjunct(holder, formula, text)

    def _clock_templates(self, component: Component) -> Iterator[Conjunct]:
        """Yield lower bounds of the process's clock: constants, and its own timestamps."""
        clock = component.symbol(*(ME for _ in component.symbol.axes))
        name = component.describe(["this process"] * len(component.letters))
        yield from (Conjunct(STATE, le(least, clock), f"{name} is at least {least.data}") for least in (ONE, ZERO))
        for relation, comparison in ((le, "at least"), (lt, "above")):  # it may tick before or after a send
            formula = forall([t], implies(STATE_PAST.has(ME, t), relation(self.stamp(ME, t), clock)))
            yield Conjunct(STATE, formula, f"{name} is {comparison} each timestamp of this process")

    def _has_latest_templates(self, component: Component, copies: Sequence[Interpretation]) -> Iterator[Conjunct]:
        """Yield "the set on a copy names each sender's latest message".

        That follows if it names all earlier messages. But no term of a query would lead Z3 to this instance.
        """
        if stored := self.find_stored(component, copies):
            sender, time = stored
            count, name = COPY_PAST.known(sender), component.processes[sender]
            is_latest = and_(le(ONE, count), not_(eq(sender, TO)), eq(time, self.stamp(sender, count)))
            formula = forall(component.symbol.axes, implies(is_latest, component.value))
            text = f"is the timestamp of the latest earlier message of {name} to the receiver"
            yield Conjunct(CONTROL, formula, f"{component.text} if {component.axes(INT)[time]} {text}")

    def _is_clock(self, component: Component) -> bool:
        """Return whether the component is a number or a vector from which `send` computes the timestamp."""
        symbol = component.symbol
        return symbol in self.definition.symbols and symbol.sort == INT and symbol.takes in ((), (PROCESS,))

    def create_generator(
        self, component: Component, samples: list[Interpretation], load: str, on_progress: Callable[[str], None]
    ) -> CandidateGenerator | None:
        """Create the generator of candidates for a component that stores timestamps; None for any other."""
        stored = self.find_stored(component, samples)
        if component.symbol.sort == INT and (stored or self._is_clock(component)):
            return CandidateGenerator(component, samples, load, on_progress, self._value_templates(component, load))
        if stored:
            meanings = self._entry_templates(component, stored.sender, stored.time, load)
            return _EntryGenerator(component, samples, load, on_progress, meanings)
        return None

    def _value_templates(self, component: Component, load: str) -> Iterator[Template]:
        """Yield the timestamps that an integer may equal or be bounded by."""
        if component.holder == CONTROL:
            yield Template(self.stamp(SENDER, NUMBER), "the timestamp of the message")
        for (words, past), (sender, name) in product(PASTS[component.holder].items(), component.processes.items()):
            latest = f"the latest {words.adjective} message of {name}"
            numbers = {latest: past.known(sender)}
            for to, to_name in component.processes.items():
                if load != "broadcast" and to is not sender:
                    numbers[f"{latest} to {to_name}"] = past.latest(sender, to)
            for (message, number), default in product(numbers.items(), (0, -1)):
                value = smt.ite(le(ONE, number), self.stamp(sender, number), smt.constant(default))
                yield Template(value, f"the timestamp of {message}{words.aside}, or {default} without one")

    def _entry_templates(self, component: Component, sender: Term, time: Term, load: str) -> Iterator[Template]:
        """Yield what the entries of a set may mean, each of which names a message by its `sender` and its `time`."""
        name = component.processes[sender]
        subject = f"{component.axes(INT)[time]} is the timestamp of"
        for words, past in PASTS[component.holder].items():
            is_in_past = exists([t], and_(past.has(sender, t), eq(time, self.stamp(sender, t))))
            yield Template(is_in_past, f"{subject} some {words.adjective} message of {name}{words.aside}")
            count, latest = past.known(sender), f"{subject} the latest {words.adjective} message of {name}{words.aside}"
            is_latest = and_(le(ONE, count), eq(time, self.stamp(sender, count)))
            yield Template(is_latest, latest)
            yield Template(and_(is_latest, lt(past.followed(sender), count)), f"{latest}, which no such one follows")
        for to, to_name in component.processes.items():
            if load != "broadcast" and to is not sender:
                for term, text, _ in templates.destination_templates(component, sender, t, to, "that", to_name):
                    is_stamp = exists([t], and_(term, eq(time, self.stamp(sender, t))))
                    yield Template(is_stamp, f"{subject} a message of {name} {text}")

    def check_runs(
        self, start: Run, conjuncts: Sequence[Conjunct], interpret: Callable[..., Interpretation]
    ) -> Iterator[bool]:
        """Yield, for each state that is reachable from `start`, whether the conjuncts hold there.

        The model checker cannot evaluate them, as it forgets the timestamps of delivered messages. `interpret` builds
        the interpretation of a `state` or a `copy`.
        """
        stack, seen = [(start, Table())], set()
        while stack:
            run, stamps = stack.pop()
            states = [interpret(state=StateWithPast.from_run(run, p)) for p in run.processes]
            copies = [
                interpret(copy=CopyWithPast(transit.packet, transit.sent.past))
                for transit in run.in_transit.values()
                if transit.sent and isinstance(transit.packet, Packet)
            ]
            stamps = self.tabulate(copies) | stamps
            for sample in (*states, *copies):
                sample.tables[self.stamp] = stamps
            yield all(holds_in_all(one.formula, states if one.holder == STATE else copies) for one in conjuncts)
            for event in run.enabled():
                (successor := run.branch()).take(event)
                if (key := (successor.global_state(), frozenset(stamps.items()))) not in seen:
                    seen.add(key)
                    stack.append((successor, stamps))


def find_timestamps(theory: Theory, components: Sequence[Component], samples: Samples) -> Timestamps | None:
    """Return the timestamps by which the model's copies name other messages, if any, and add them to the samples."""
    on_copies = [component for component in components if component.holder == CONTROL]
    for field in on_copies:
        if (definition := theory.timestamps.get(timestamp_symbol(field.symbol))) is None:
            continue
        timestamps = Timestamps(field, definition)
        runs = [(run, timestamps.tabulate(run)) for run in samples.runs.values()]
        gaps = {table[p, n] - table[p, n - 1] for _, table in runs for p, n in table if (p, n - 1) in table}
        rises_and_skips = gaps and min(gaps) >= 1 and max(gaps) > 1  # without skips, it only counts messages
        if not rises_and_skips:
            continue
        for run, table in runs:
            for sample in run:
                sample.tables[timestamps.stamp] = table
        # A timestamp that only orders concurrent writes needs no meaning. Dependencies come in a set or a vector.
        collections = (component for component in on_copies if component.symbol.takes)
        if any(timestamps.find_stored(component, samples.interpretations[CONTROL]) for component in collections):
            return timestamps
    return None


def _whole_past(holder: str) -> tuple[PastWords, SymbolicPast]:
    """Return the causal past of a state, or of a copy with its own message, and its wording."""
    return list(PASTS[holder].items())[-1]


class _EntryGenerator(CandidateGenerator):
    """Generates the candidates for a set of timestamps, in a form that Z3 can instantiate."""

    def select_strongest(self, dropped: Dropped) -> list[Conjunct]:
        """Return the usual selection, with each formula rewritten to an equivalent one."""
        return [
            replace(conjunct, formula=and_(*map(_merge_quantifiers, split_formula(conjunct.formula))))
            for conjunct in super().select_strongest(dropped)
        ]


def _merge_quantifiers(formula: Term) -> Term:
    """Rewrite "for all x: if x is stamp(t) for some t, then S has x" to "for all t: S has stamp(t)"."""
    counterexample = not_(formula)
    if counterexample.op != "exists":
        return formula
    outer, body = smt.open_binder(counterexample)
    variables, parts = list(outer), []
    for part in smt.conjuncts(body):
        inner, opened = smt.open_binder(part) if part.op == "exists" else ((), part)
        variables += inner
        parts.append(opened)
    return not_(exists(variables, and_(*parts)))
