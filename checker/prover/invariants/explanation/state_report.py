"""Describes a counterexample to induction in the user's names: the step, the variables, and the messages so far.

Processes are written p1, p2, ..., and p2.1 is the first message of p2. A value that does not matter is written `_`.
Values are shown as the model's code would show them, such as `[0, _, 2]` or `{p1: 3}`. In the state, each variable is a
function of its indices, and its `Shape` tells how to put these together again.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import product

from precede.models import Message
from ...trusted.smt import terms as smt
from ...trusted.smt.terms import BOOL, DEST, GROUP, INT, PROCESS, Symbol, Term
from ...trusted.symexec.encoding.shapes import Entries, Fields, Fixed, Padded, Scalar, Shape, Vector
from ...trusted.symexec.introspection.classes import field_names
from ...trusted.symexec.translation.model_interface import CONTROL, FROM, ME, NUMBER, SENDER, SIGNAL, STATE
from ...trusted.symexec.values import Maybe, Words
from ...trusted.theories.base.axioms import COUNTERS, past_symbols
from ...trusted.theories.network.axioms import ARRIVED, KNOWN, TRANSMITTED
from ...trusted.theories.theory import SYSTEM, Theory
from ..induction import Induction
from .small_states import SmallState

MAX_LISTED = 6
KNOWN_OF = {holder: past_symbols(holder)[0] for holder in (STATE, CONTROL)}
"""The function that counts the messages of each sender in the causal past, of a state and of a copy."""
ANY = "_"
Arguments = tuple[tuple[str, int], ...]
"""Concrete arguments of a function, each with its sort."""
KeyParts = Mapping[tuple[int, ...], int]
"""The numbers that identify an entry, by their positions in it: in ((k, t), x), the t is at (0, 1)."""


class StateValues:
    """Reads a small state through the theory, which may store a variable under another function than the model does."""

    def __init__(self, state: SmallState, theory: Theory) -> None:
        self.state, self.values = state, state.values
        self.processes = state.values.domains[PROCESS]
        self.me = state.values.variables.get(ME, 1)  # the process that takes the step
        self._condition, self._theory = state.condition, theory
        self._translated: dict[Term, Term] = {}

    def evaluate(self, term: Term, arguments: Mapping[Term, int]) -> int | None:
        """Return the value of a term; None if it reads something that the query does not mention."""
        if term not in self._translated:
            _, self._translated[term], _ = self._theory.build_query(replace(self._condition, goal=term), ())
        term = self._translated[term]
        is_mentioned = term.symbols <= {*self.state.symbols, *self.values.tables}
        if not is_mentioned or not term.free.keys() <= {*arguments, *self.values.variables}:
            return None
        return int(self.values.evaluate(term, arguments))

    def name(self, process: int) -> str:
        """Return the name of a process."""
        return f"p{self.state.size.processes[process - 1]}"

    def format_scalar(self, sort: str, value: int | None) -> str:
        """Format a number, a Boolean, a process or a set of processes."""
        if value is None or (sort == PROCESS and not value):
            return ANY
        if sort == GROUP:
            return f"{{{', '.join(map(self.name, sorted(smt.from_bitmask(value))))}}}"
        return self.name(value) if sort == PROCESS else str(value if sort == INT else bool(value))


class VariableFormatter:
    """Formats the stored values of one process, or of the packet. `changes` define them after a step.

    A value is given by its `shape`, the `path` that names its function, and the indices `at` of its containers.
    """

    def __init__(self, values: StateValues, process: int, changes: smt.Definitions | None = None) -> None:
        self._values, self.process, self.changes = values, process, changes or {}

    def _read(self, path: str, at: Arguments, sort: str) -> int | None:
        symbol = Symbol(path, tuple(kind for kind, _ in at), sort)
        arguments = {axis: value for axis, (_, value) in zip(symbol.axes, at, strict=True)}
        return self._values.evaluate(self.changes.get(symbol, symbol(*symbol.axes)), arguments | {ME: self.process})

    def format_fields(self, shape: Shape) -> dict[str, str]:
        """Return the variables of the state that matter, by name."""
        if isinstance(shape, Fields) and (names := field_names(shape.kind)):
            parts = zip(names, shape.with_paths(STATE), strict=True)
            found = {name: self.format(part, path) for name, (path, part) in parts if not isinstance(part, Fixed)}
        else:
            found = {STATE: self.format(shape, STATE)}
        return {name: text for name, text in found.items() if text != ANY}

    def format(self, shape: Shape, path: str, at: Arguments = (), key: KeyParts | None = None) -> str:
        """Format a value. Inside an entry of a collection, the parts in `key` are given, and not read."""
        key = key or {}
        if isinstance(shape, Fixed):
            return repr(shape.value) if isinstance(shape.value, str | None) else ANY
        if isinstance(shape, Scalar):
            return self._values.format_scalar(shape.sort, key[()] if key else self._read(path, at, shape.sort))
        if isinstance(shape, Vector):
            items = [self.format(shape.item, path, (*at, (PROCESS, p))) for p in self._values.processes]
            return ANY if set(items) == {ANY} else f"[{', '.join(items)}]"
        if isinstance(shape, Entries):
            return self._format_entries(shape, path, at)
        return self._join_parts(shape, self._format_parts(shape, path, at, key))

    def _join_parts(self, shape: Fields, parts: list[str]) -> str:
        if set(parts) == {ANY}:
            return ANY
        if isinstance(shape.kind, Words):  # one of a few strings, stored as flags
            return repr(shape.kind.select([part == "True" for part in parts]))
        if shape.kind in (Maybe, Padded):  # an optional value, or a vector after an unused first item
            is_present, content = parts
            return "None" if shape.kind is Maybe and is_present == "False" else content
        if shape.kind is Message:
            sender, number, *_ = parts
            return f"{self._values.name(self.process) if sender == ANY else sender}.{number}"
        if names := field_names(shape.kind):
            parts = [f"{name}={part}" for name, part in zip(names, parts, strict=True) if part != ANY]
        return f"({', '.join(parts)})"

    def _format_parts(self, shape: Fields, path: str, at: Arguments, key: KeyParts) -> list[str]:
        parts = []
        for position, (name, part) in enumerate(shape.with_paths(path)):
            inside = {tuple(rest): value for (first, *rest), value in key.items() if first == position}
            parts.append(self.format(part, name, at, inside))
        return parts

    def _format_entries(self, shape: Entries, path: str, at: Arguments) -> str:
        if shape.item is None:
            return "{}"
        sorts, entries = [scalar.sort for scalar in shape.keys().values()], []
        for values in product(*(self._values.state.values.domains[sort] for sort in sorts)):
            inner, key = (*at, *zip(sorts, values, strict=True)), dict(zip(shape.keys(), values, strict=True))
            if (is_present := self._read(path, inner, BOOL)) is None:
                return ANY
            if is_present and shape.kind is dict and isinstance(shape.item, Fields):
                entries.append(": ".join(self._format_parts(shape.item, f"{path}.entry", inner, key)))
            elif is_present:
                entries.append(self.format(shape.item, f"{path}.entry", inner, key))
        return f"{{{', '.join(entries)}}}"


class StateReport(StateValues):
    """The description of the state before the step, and of what the step changes."""

    def __init__(self, state: SmallState, induction: Induction) -> None:
        super().__init__(state, induction.theory)
        self.induction, self.condition = induction, state.condition

    def lines(self) -> Iterator[str]:
        """Yield the description."""
        condition, encoding = self.condition, self.induction.strategy.encoding
        action = f"takes the step: {condition.step}"
        if condition.step == "send" and NUMBER in self.values.variables:
            action = f"sends {self._format_message(self.me, self.values.variables[NUMBER])}"
        yield f"of the processes {', '.join(map(self.name, self.processes))}, {self.name(self.me)} {action}"
        is_about_system = not condition.preserves or condition.preserves.holder == SYSTEM
        is_global = is_about_system and TRANSMITTED in self.state.symbols
        if condition.step != "start":
            for process in self.processes if is_global else [self.me]:
                yield f"{self.name(process)} has in its causal past: {self._format_past(STATE, process)}"
                fields = VariableFormatter(self, process).format_fields(encoding.state)
                yield from (f"  {name} = {text}" for name, text in fields.items())
            yield from self._describe_packet()
            yield from self._describe_run()
        yield from self._describe_effect()

    def _apply(self, symbol: Symbol, *arguments: int, process: int | None = None) -> int | None:
        values = dict(zip(symbol.axes, arguments, strict=True))
        return self.evaluate(symbol(*symbol.axes), values | {ME: process or self.me})

    def _format_message(self, sender: int, number: int) -> str:
        dests = [self.name(d) for d in self.processes if self._apply(DEST, sender, number, d)]
        return f"{self.name(sender)}.{number}" + (f" (to {', '.join(dests)})" if dests else "")

    def _format_past(self, holder: str, process: int) -> str:
        if not self.induction.has_pasts:
            return "any messages"
        messages = []
        for k in self.processes:
            count = self._apply(KNOWN_OF[holder], k, process=process) or 0
            if count > MAX_LISTED:
                messages.append(f"{self.name(k)}.1 to {self.name(k)}.{count}")
            else:
                messages += [self._format_message(k, t) for t in range(1, count + 1)]
        return ", ".join(messages) or "no message"

    def _describe_packet(self) -> Iterator[str]:
        variables, encoding = self.values.variables, self.induction.strategy.encoding
        reader = VariableFormatter(self, self.me)
        if CONTROL in self.condition.holders and SENDER in variables and NUMBER in variables:
            message = self._format_message(variables[SENDER], variables[NUMBER])
            yield f"the packet carries {message}, which has in its causal past: {self._format_past(CONTROL, self.me)}"
            yield f"  control = {reader.format(encoding.control, CONTROL)}"
        if self.condition.step == SIGNAL:
            yield f"the signal comes from {self.format_scalar(PROCESS, self.evaluate(FROM, {}))}"
            kind = getattr(self.condition, "kind", None)  # otherwise it is listed among the signals in transit
            if kind is not None:
                yield f"  control = {reader.format(encoding.signals[kind], SIGNAL)}"

    def _describe_run(self) -> Iterator[str]:
        """Yield the packets in transit, and the other functions of the theory that the failing conjunct mentions."""
        tables = self.values.tables
        vocabulary = self.induction.vocabulary
        arrived = tables.get(ARRIVED, {}).keys()
        for title, copies in (("in transit", tables.get(TRANSMITTED, {}).keys() - arrived), ("received", arrived)):
            if copies:
                yield f"{title}: {_abridge([f'{self.name(k)}.{t} to {self.name(d)}' for k, t, d in sorted(copies)])}"
        # These names belong to the functions for the signals in transit, and for the delivered messages.
        shown = {symbol for symbol in self.state.symbols if " of kind " in symbol.name or "delivered of" in symbol.name}
        shown |= self.condition.preserves.formula.symbols if self.condition.preserves else set()
        described = {DEST, TRANSMITTED, ARRIVED, KNOWN, *COUNTERS, *KNOWN_OF.values()}
        for symbol in sorted(shown - described):
            entries = []
            for at, value in sorted(tables.get(symbol, {}).items()):
                if not value:
                    continue
                entry = vocabulary.apply(symbol, list(map(self.format_scalar, symbol.takes, at)))
                if symbol.sort != BOOL:  # a predicate is listed only where it is true, and needs no value
                    entry += f" = {self.format_scalar(symbol.sort, value)}"
                entries.append(entry)
            if entries and (definition := vocabulary.find_definition(symbol)):
                yield f"{_abridge(entries)}; {definition.head} means: {definition.meaning}"

    def _describe_effect(self) -> Iterator[str]:
        """Yield the variables that the step changes, if the state determines which of its outcomes is taken."""
        condition, encoding = self.condition, self.induction.strategy.encoding
        commands = [
            command
            for method, command in self.induction.steps
            if (method.name, method.location) == (condition.step, condition.place)
        ]
        guards = [self.evaluate(command.guard, {}) for command in commands]  # None where the state leaves it open
        if set(guards) == {False}:
            yield f"{condition.step} returns no step"
        elif guards.count(True) == 1 and None not in guards:
            changes = {cell.symbol: cell.value for cell in commands[guards.index(True)].cells}
            before = {} if condition.step == "start" else VariableFormatter(self, self.me).format_fields(encoding.state)
            reader = VariableFormatter(self, self.me, changes)
            after = reader.format_fields(encoding.state)
            if any(symbol.role == CONTROL for symbol in changes):
                after["control"] = reader.format(encoding.control, CONTROL)
            changed = [f"  {name} = {text}" for name, text in after.items() if text not in (ANY, before.get(name))]
            yield from ["the step is taken, and then", *changed] if changed else ["the step is taken"]


def _abridge(items: Sequence[str]) -> str:
    return ", ".join(items[:MAX_LISTED]) + (", ..." if len(items) > MAX_LISTED else "")
