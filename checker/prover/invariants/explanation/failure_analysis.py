"""Finds the condition at which an induction fails, a small state that breaks it, and the code that it is about.

A side condition (an obligation) is one that the translation of a method needs, such as that an index is in range.
"""

from collections.abc import Iterable, Sequence
from itertools import product

from precede.checker.core.code.model_code import MAX_BITS
from ...notation.variables import Variable
from ...trusted.smt import terms as smt
from ...trusted.smt.terms import INT, Symbol, Term
from ...trusted.symexec.encoding.cells import NO_REPEATED_ENTRY, ONE_ENTRY_PER_KEY
from ...trusted.symexec.translation.model_interface import STATE
from ...trusted.theories.network.redundant_fields import find_collections
from ...trusted.theories.theory import WAITS_LONG_ENOUGH, WAITS_NO_LONGER, Condition
from ..induction import Induction, find_determined
from ..network.buffers import find_buffers
from ..outcome import Outcome
from .diagnosis import Failure
from .small_states import Size, SmallState, StateFinder
from .source_lines import ModelSource, SourceLine, read_line
from .state_report import StateReport

PAIR, TRIPLE = Size(processes=(1, 2)), Size(processes=(1, 2, 3))
"""The smallest systems in which a counterexample is sought. A size lists the processes and the numbers of a state."""
MAX_CONDITIONS, MAX_CONSTANTS = 6, 2
"""How many failed conditions, and how many constants of each, are examined."""
MIN_THRESHOLD = 7
"""The sampled runs exceed every smaller constant, in processes or at least in messages."""


class FailureAnalysis:
    """Examines the failed proof of the first open property. Raises TimeoutError."""

    state: SmallState | None
    """The counterexample to induction, if one was found."""
    threshold: int | None
    """The constant of the code that this counterexample needs to reach, if any."""

    def __init__(self, outcome: Outcome, induction: Induction) -> None:
        self.outcome = outcome
        self.induction = induction
        self.source = ModelSource(outcome.question.calls.loaded.model)
        self.finder = StateFinder(induction)
        self.name, goal = next(iter(induction.failed.items()))  # the property, and its condition that is open
        conditions = list(dict.fromkeys([goal, *induction.search.dropped.values()]))  # then those of lost candidates
        self.threshold, self.state = self._find_threshold(conditions) or (None, self._find_state(conditions))
        self.condition = self.state.condition if self.state else goal

    def _fit(self, *sizes: Size) -> Sequence[Size]:
        """Return the sizes; in a proof for one number of processes, only the first, with that number."""
        fixed = self.outcome.question.size
        return [sizes[0]._replace(processes=tuple(range(1, fixed + 1)))] if fixed else sizes

    def _find_threshold(self, conditions: Sequence[Condition]) -> tuple[int, SmallState] | None:
        """Return a constant, and a state near it that breaks a condition which holds for small numbers."""
        for condition in [one for one in conditions if _find_large_constants(one)][:MAX_CONDITIONS]:
            if any(self.finder.is_false(condition, size) for size in self._fit(PAIR, TRIPLE)):
                continue
            for constant in _find_large_constants(condition)[:MAX_CONSTANTS]:
                near = (0, 1, constant - 1, constant, constant + 1, constant + 2)
                for size in self._fit(Size((1, 2), near), Size((1, constant, constant + 1)), Size((1, 2, 3), near)):
                    if state := self.finder.find_state(condition, size):
                        return constant, state
        return None

    def _find_state(self, conditions: Sequence[Condition]) -> SmallState | None:
        """Return a counterexample to the first condition that has one."""
        # A counter may start at 100 or count down. Its candidates then exclude all states with the usual numbers.
        first_sample = self.induction.samples.interpretations[STATE][:1]
        numbers = {int(x) for sample in first_sample for table in sample.tables.values() for x in table.values()}
        three_largest = sorted(numbers)[-3:]
        wider = Size((1, 2), tuple(sorted({*range(-3, 4), *three_largest})))
        for sizes in (self._fit(PAIR, TRIPLE), self._fit(wider)):
            for condition, size in product(conditions[:MAX_CONDITIONS], sizes):
                if state := self.finder.find_state(condition, size):
                    return state
        return None

    def describe_failure(self) -> Failure:
        """Return the condition with its line and its counterexample."""
        lines = list(StateReport(self.state, self.induction).lines()) if self.state else []
        return Failure(self.condition, self.find_statement(), lines)

    def is_side_condition(self) -> bool:
        """Return whether the condition is an obligation of some method."""
        return any(one.text == self.condition.text for method, _ in self.induction.steps for one in method.obligations)

    def find_statement(self) -> SourceLine | None:
        """Return the line of the model that the condition is about, if one can be named."""
        condition = self.condition
        if self.threshold:
            return self.source.find_constant(self.threshold, condition.place)
        if self.is_side_condition():
            collection = self.find_encoded_collection()
            changed = collection and self.source.find_change(collection, condition.place)
            return changed or read_line(*condition.place)
        if condition.preserves:  # a step has broken a candidate, by changing one of its variables
            variables = self.select_variables(condition.preserves.formula.symbols)
            return next(filter(None, (self.source.find_change(one.name, condition.place) for one in variables)), None)
        is_about_guard = condition.text in (WAITS_LONG_ENOUGH, WAITS_NO_LONGER)
        return self.source.find_test(condition.place) if is_about_guard else None

    def find_encoded_collection(self) -> str | None:
        """Return the collection whose entries a side condition compares. Its place is only that of the method."""
        if self.condition.text not in (ONE_ENTRY_PER_KEY, NO_REPEATED_ENTRY):
            return None
        paths = {path for path, _ in find_collections(self.induction.strategy.encoding.state)}
        variables = self.select_variables(self.condition.goal.symbols)
        names = {variable.name for variable in variables if variable.symbol.name in paths}
        return names.pop() if len(names) == 1 else None

    def select_variables(self, symbols: Iterable[Symbol]) -> list[Variable]:
        """Return the model's variables among these functions, in the order of their declaration."""
        vocabulary = self.induction.vocabulary
        found = set(map(vocabulary.find_variable, symbols))
        return [variable for variable in vocabulary.variables.values() if variable in found]

    def name_subject(self) -> str | None:
        """Return the variable that the condition is about; by preference one that its line names."""
        condition, statement = self.condition, self.find_statement()
        formula = condition.preserves.formula if condition.preserves else condition.goal
        names = [variable.name for variable in self.select_variables(formula.symbols)]
        return min(names, key=lambda name: not (statement and name in statement.code), default=None)

    def find_undetermined(self) -> list[Variable]:
        """Return the variables that the condition reads, or that flow into those, which no candidate determines."""
        determined = {symbol for conjunct in self.finder.candidates for symbol in find_determined(conjunct)}
        return self.select_numeric(self._find_relevant_symbols() - determined)

    def select_numeric(self, symbols: Iterable[Symbol]) -> list[Variable]:
        """Return the model's variables among these functions that hold numbers, or are keyed by them."""
        # The causal past does not determine a buffer, and need not: clauses about the whole system describe it.
        buffers = find_buffers(self.induction.strategy.encoding.state)
        return [
            variable
            for variable in self.select_variables(symbols)
            if INT in (variable.symbol.sort, *variable.symbol.takes)
            and not f"{variable.symbol.name}.".startswith(buffers)
        ]

    def _find_relevant_symbols(self) -> set[Symbol]:
        """Return the functions that the condition reads, and those from which a step or a packet computes them."""
        commands = [command for _, command in self.induction.steps]
        packets = [packet for command in commands for packet in getattr(command, "transmissions", ())]
        assignments = [cell for source in (*commands, *packets) for cell in source.cells]
        read = (symbol for term in (self.condition.goal, *self.condition.assumed) for symbol in term.symbols)
        relevant = [variable.symbol for variable in self.select_variables(read)]
        for symbol in relevant:  # the list grows meanwhile
            inputs = {x for cell in assignments if cell.symbol == symbol for x in cell.value.symbols}
            relevant += inputs.difference(relevant)
        return set(relevant)


def _find_large_constants(condition: Condition) -> list[int]:
    """Return the magnitudes of the condition's integer constants from MIN_THRESHOLD on, the largest first."""
    seen: set[Term] = set()
    pending = [condition.goal, *condition.assumed]
    while pending:
        if (term := pending.pop()) not in seen:
            seen.add(term)
            pending += [*term.args, *([term.data.body] if isinstance(term.data, smt.Binder) else [])]
    constants = {abs(term.data) for term in seen if term.op == "const"}
    return sorted((constant for constant in constants if MIN_THRESHOLD <= constant < 2**MAX_BITS), reverse=True)
