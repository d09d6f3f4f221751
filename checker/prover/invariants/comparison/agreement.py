"""Decides whether the formulas of a model give the same steps as Python on one call.

`DirectComparison` is for a direct model, whose `send` transmits one copy to each destination and whose `receive`
delivers just that copy; protocol_agreement.py has the others. The arguments of the call become an interpretation of the
formulas' symbols, in which the formulas are evaluated and read back as Python values. Example: if `send` turns the
clock [0, 0] into [1, 0] in Python, the guard must be true and the formula of the new clock must give [1, 0].
"""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from precede.models import Message, Packet, Signal, Step
from ...trusted.smt.evaluation import Interpretation, Item, Tables
from ...trusted.smt.terms import DEST, Term
from ...trusted.symexec.encoding.concrete import to_immutable
from ...trusted.symexec.encoding.tabulation import ValueReader, tabulate
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.operations.dicts import assume_keys_read
from ...trusted.symexec.state import Obligation
from ...trusted.symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...trusted.symexec.translation.model_interface import CONTROL, DEPENDS_ON, FROM, ME, NUMBER, SENDER, STATE, TO
from ..base.interpretations import collect_integers
from .calls import Allowance, Call, Tally

DENSE_NUMBERS = 64
"""Integer quantifiers skip no number between 0 and the largest one of a call, up to this bound."""
MAX_STEPS = 2
"""Of the alternative steps of a call, only so many are compared in full: the first ones."""
MAX_COPIES = 6
"""Of the copies that a direct model sends at once, the contents of so many are compared."""
EVALUATION_WORK, CHOICE_WORK = 10, 4
"""The work of evaluating one term, and of trying one choice of values for a quantifier."""
NO_DEPENDENCY = 0
"""The value of DEPENDS_ON, the event on which a step depends under semantic order, for a step that names none."""
FAULT_ADVICE = "this is a fault of precede: please report it"
WRONG_TYPE = (TypeError, ValueError, IndexError, AttributeError)
"""The errors with which `tabulate` and `to_immutable` meet a value that does not have its shape."""


class _MeteredInterpretation(Interpretation):
    """An interpretation that counts its work."""

    allowance: Allowance

    def evaluate(self, term: Term, more: Mapping[Term, int] | None = None) -> Any:
        self.allowance.spend(EVALUATION_WORK)
        return super().evaluate(term, more)

    def meter(self, choices: Iterable[Item]) -> Iterator[Item]:
        for choice in choices:
            self.allowance.spend(CHOICE_WORK)
            yield choice


@dataclass
class Comparison(ABC):
    """Compares the formulas with the `steps` that Python has returned from a call; none if it has refused or raised.

    The methods raise OutOfWork once the allowance is spent.
    """

    encoding: Any  # each subclass narrows the type
    call: Call
    steps: Sequence[Step]
    tally: Tally
    allowance: Allowance = field(default_factory=Allowance)
    numbers: Iterable[int] = ()
    """Further numbers over which integer quantifiers must range, such as those that Python has counted through."""

    @property
    @abstractmethod
    def location(self) -> tuple[str, int]:
        """The file and the line of the method."""

    @abstractmethod
    def _has_same_steps(self) -> bool: ...

    @abstractmethod
    def find_false_obligation(self) -> Obligation | None:
        """Return an obligation that the call breaks, if there is one. The formulas then need not agree."""

    def agrees(self) -> bool:
        """Return whether the formulas give Python's steps. If so, the call is added to the tally."""
        if is_same := self._has_same_steps():
            self.tally.compared.append(self.call)
        return is_same

    def mismatch_error(self) -> Unsupported:
        """Return the error for formulas that disagree with Python, without a location."""
        what = f"the formulas made of {self.call.method} differ from Python's answer for {describe_input(self.call)}"
        return Unsupported(what, FAULT_ADVICE)

    def _interpret(self, state: Any, tables: Tables, messages: Iterable[Message], results: set[int]) -> Interpretation:
        """Return the interpretation of the call in this state, with further `tables` and the destinations of messages.

        Quantifiers range over the numbers in the tables and in the `results`, and over their neighbours.
        """
        call, variables = self.call, {ME: self.call.process}
        if call.method != "start":
            tabulate(self.encoding.state, state, STATE, tables)
        if call.message:
            variables[NUMBER] = call.message.number
        if isinstance(call.argument, Packet):
            variables |= {SENDER: call.argument.message.sender, TO: call.process}
            tabulate(self.encoding.control, call.argument.control, CONTROL, tables)
        if isinstance(call.argument, Packet | Signal):
            variables[FROM] = call.argument.sender
        dests_by_id = {(m.sender, m.number): m.dests for m in (*messages, call.message) if m}
        tables[DEST] = {(*id, d): True for id, dests in dests_by_id.items() for d in dests}
        occurring = collect_integers(tables) | results | {call.processes}
        numbers = {x + offset for x in occurring for offset in (-1, 0, 1)}
        numbers.update(self.numbers, range(max(call.processes, min(max(occurring), DENSE_NUMBERS))))
        self.allowance.spend(len(numbers) + EVALUATION_WORK * sum(map(len, tables.values())))
        interpretation = _MeteredInterpretation(call.processes, dict.fromkeys(sorted(numbers)), tables, variables)
        interpretation.allowance = self.allowance
        return interpretation


def describe_input(call: Call, width: int = 300) -> str:
    """Describe the arguments of a call, each in at most `width` characters."""
    if call.method == "start":
        return f"process {call.process} of {call.processes}"
    texts = [text if len(text) <= width else f"{text[:width]}..." for text in map(repr, call.arguments)]
    return f"the state {' and '.join(texts)}"


def first_false(obligations: Iterable[Obligation], interpretation: Interpretation) -> Obligation | None:
    """Return the first obligation that is false for some values of its free variables.

    The tables do not say which keys of a defaultdict have been read, so both none and all are tried.
    """
    for one in obligations:
        if not all(map(interpretation.holds_universally, dict.fromkeys((one.formula, assume_keys_read(one.formula))))):
            return one
    return None


class DirectComparison(Comparison):
    """The comparison for a direct model. Of several alternative steps, it compares the effects of the first two."""

    encoding: SymbolicAlgorithm

    @cached_property
    def _action(self) -> Action:
        return next(one for one in self.encoding.actions if one.name == self.call.method)

    @property
    def location(self) -> tuple[str, int]:
        """The file and the line of the method."""
        return self._action.location

    @cached_property
    def _results(self) -> Tables | None:
        """The tables of Python's results; None if one of them does not have its shape."""
        tables = Tables()
        try:
            for i, step in enumerate(self.steps[:MAX_STEPS]):
                tabulate(self.encoding.state, step.state, f"{STATE} {i}", tables)
                for j, packet in enumerate(_sample_copies(step)):
                    tabulate(self.encoding.control, packet.control, f"{CONTROL} {i} {j}", tables)
        except WRONG_TYPE:
            return None
        return tables

    @cached_property
    def _interpretation(self) -> Interpretation:
        results = collect_integers(self._results or {}) | {step.depends_on or NO_DEPENDENCY for step in self.steps}
        return self._interpret(self.call.state, tables={}, messages=(), results=results)

    def _has_same_steps(self) -> bool:
        if self._results is None:
            return False
        # Under semantic order the guard must hold of exactly the dependencies that Python offers.
        interpretation = self._interpretation
        offered = Counter(step.depends_on or NO_DEPENDENCY for step in self.steps)
        is_choice = self.encoding.semantic and self.call.method != "start"
        for number in interpretation.domains[DEPENDS_ON.sort] if is_choice else (NO_DEPENDENCY,):
            self.tally.values += 1
            if interpretation.evaluate(self._action.guard, {DEPENDS_ON: number}) != offered[number]:
                return False
        return all(self._is_direct(step) and self._has_same_effect(step) for step in self.steps[:MAX_STEPS])

    def _is_direct(self, step: Step) -> bool:
        """Return whether the step transmits and delivers what every step of this method does in a direct model."""
        call, message = self.call, self.call.message
        copies = [(call.process, d, message) for d in message.dests] if message and call.method == "send" else []
        delivered = (message,) if call.method == "receive" else ()
        transmitted = [packet[:3] for packet in step.packets]  # sender, receiver and message, without the control data
        return sorted(transmitted) == sorted(copies) and step.delivered == delivered

    def _has_same_effect(self, step: Step) -> bool:
        interpretation, state = self._interpretation, self.encoding.state
        interpretation.variables[DEPENDS_ON] = step.depends_on or NO_DEPENDENCY
        reader = ValueReader({cell.symbol: cell.value for cell in self._action.cells}, interpretation)
        is_same = reader.read(state, STATE) == to_immutable(step.state, state)
        for packet in _sample_copies(step):
            interpretation.variables[TO] = packet.to
            is_same = is_same and reader.read(self.encoding.control, CONTROL) == to_immutable(packet.control)
        self.tally.values += reader.count
        return bool(is_same)

    def find_false_obligation(self) -> Obligation | None:
        """Return an obligation that the call breaks, for any destination and any dependency."""
        free = (DEPENDS_ON, TO) if self.call.method == "send" else (DEPENDS_ON,)
        for variable in free:
            self._interpretation.variables.pop(variable, None)
        return first_false(self._action.obligations, self._interpretation)


def _sample_copies(step: Step) -> Sequence[Any]:
    """Return the packets of a step; of many, the first and the last ones."""
    packets, half = step.packets, MAX_COPIES // 2
    return packets if len(packets) <= MAX_COPIES else (*packets[:half], *packets[-half:])
