r"""Marks: print statements that tell which case of a formula TLC is evaluating, and what it finds there.

A report formula explains one case in one state. Liveness and deadlock need all cases, in several states: `Start(d)` for
each d, on the whole loop. So the formula is written again with its structure kept, and with a print mark at each part
of interest. A *case* is the tuple of the values of the quantified variables around a mark. It is passed from companion
to companion.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from ...common.values import Value, format_value, parse_value
from ...traces.findings import Finding
from ...traces.tla_trace import Locate, State
from ..pluscal_map import AlgorithmMap
from ..syntax_tree import Level, Node
from .companions import MAX_QUOTE, Callee, Companions
from .formula_reports import FormulaReports
from .reader import read_findings
from .sites import write_if

MARK_DEFINITIONS = r"""PrecedeMark(p_subject, p_case, p_value) ==
  PrintT(<<"precede marks", p_subject, p_case, p_value, "precede marked">>)
PrecedeSetDetail(p_flag) == TLCSet(80, p_flag) /\ TLCSet(81, FALSE) /\ TLCSet(82, FALSE)
PrecedeHasDetail(p_flag) == TLCGet(80) = p_flag
PrecedeSetConditions(p_flag) == TLCSet(81, p_flag)
PrecedeHasConditions(p_flag) == TLCGet(81) = p_flag
PrecedeSetPrimes(p_flag) == TLCSet(82, p_flag)
\* Register 83 says whether a conjunct had a solution. It is set when TLC returns from all that follows the conjunct.
PrecedeAttempt(p_unused) == TLCSet(83, FALSE)
PrecedeSucceed(p_unused) == TRUE \/ (TLCSet(83, TRUE) /\ FALSE)
PrecedeHasFailed(p_unused) == TLCGet(82) /\ ~TLCGet(83)
PrecedeSetLevel(p_level) == TLCSet(85, p_level)
"""
PRINTED_MARK = re.compile(r'<<\s*"precede marks",\s*(\d+),(.*?),\s*"precede marked"\s*>>', re.DOTALL)

Case = tuple[str, ...]
"""The values in TLA+ notation."""


class Scope(NamedTuple):
    """A place in a formula: the TLA+ expressions for the `values` of its case, and the `calls` that lead to it.

    `names` has each variable and parameter that is visible there, and whose value is in the case, with its index.
    """

    values: tuple[str, ...] = ()
    names: tuple[tuple[str, int], ...] = ()
    calls: tuple[Node, ...] = ()

    def describe(self, case: Case, known: Sequence[object] = ()) -> str:
        """Return words such as "for p = 1", or "". The values with the `known` indices are left out."""
        bindings = ", ".join(f"{name} = {case[index]}" for name, index in self.names if index not in known)
        return bindings and f"for {bindings}"


class Mark(NamedTuple):
    """What TLC printed about a `subject`, and the output of the `report` that follows, if there is one."""

    subject: object
    case: Case
    value: Value
    report: str


class Marks:
    """Writes marks, and reads them back. A mark's `subject` is any object that says what it is about."""

    def __init__(self, companions: Companions, locate: Locate, level: Level = Level.STATE) -> None:
        self.companions, self.formulas, self.tree = companions, companions.formulas, companions.tree
        self.reports = FormulaReports(companions, locate, level)
        self.subjects: list[object] = []
        self._local = {one for outer in self.tree.all_definitions for one in outer.follow(".//opDefs/*[UID]")}

    def write(self, subject: object, scope: Scope, value: str = "0") -> str:
        """Return a true formula that prints the case, and the TLA+ expression `value`."""
        self.subjects.append(subject)
        return f"PrecedeMark({len(self.subjects) - 1}, <<{', '.join(scope.values)}>>, {value})"

    def write_detail(self, report: str) -> str:
        """Return a true formula that makes a report, but only in an evaluation pass that asks for details."""
        return write_if(f"PrecedeHasDetail(TRUE) /\\ {report}", "TRUE")

    def write_bounds(self, node: Node, scope: Scope) -> tuple[str, Scope]:
        """Return the `x \\in S, y \\in T` of a quantifier, and the scope of its body."""
        names = [symbol.name for symbol in node.follow("boundSymbols/bound/FormalParamNodeRef")]
        added = tuple((name, index) for index, name in enumerate(names, len(scope.values)))
        inner = scope._replace(values=(*scope.values, *names), names=scope.names + added)
        return self.reports.write_bounds(node)[0], inner

    def add_arguments(self, call: Node, scope: Scope) -> tuple[Scope, list[int | None]]:
        """Add the arguments of a call to the case, and return the index of each.

        One that may depend on the state has None: it would not identify the case, and it may be undefined.
        """
        visible, values, indices = dict(scope.names), list(scope.values), list[int | None]()
        for argument in call.operands:
            text = self.companions.abridge(argument)
            if text in visible:
                indices.append(visible[text])
            elif self.is_fixed(argument, scope):
                indices.append(len(values))
                values.append(self.companions.quote(argument))
            else:
                indices.append(None)
        return scope._replace(values=tuple(values)), indices

    def is_fixed(self, node: Node, scope: Scope) -> bool:
        """Return whether the case alone determines the value of an expression."""
        symbols = node.follow(".//operator/*")
        free = {one.name for one in symbols if one.tag == "FormalParamNode" or one in self._local}
        return node.tag != "OpArgNode" and node.level is Level.CONSTANT and free <= dict(scope.names).keys()

    def is_local(self, callee: Callee) -> bool:
        """Return whether a definition stands in a LET."""
        return callee.definition in self._local

    def find_callee(self, node: Node) -> Callee | None:
        """Return what a node calls; None if an argument has primes, since the body would not show that by its level."""
        has_primes = any(operand.level > Level.STATE for operand in node.operands)
        return None if has_primes and node.builtin != "$Nop" else self.companions.find_callee(node)

    def write_call(self, callee: Callee, call: Node, scope: Scope, write: Callable[[Node, Scope], str]) -> str:
        """Return a call of a new companion, whose text `write` makes from the definition's body and its scope."""
        scope, indices = self.add_arguments(call, scope) if callee.arguments or "(" in callee.prefix else (scope, [])
        parameters = callee.definition.parameters
        pairs = zip(parameters, indices[len(indices) - len(parameters) :], strict=True)
        names = tuple((parameter.name, index) for parameter, index in pairs if index is not None)

        def write_body(body: Node, case: str) -> str:
            values = tuple(f"{case}[{number}]" for number in range(1, len(scope.values) + 1))
            return write(body, Scope(values, (scope.names if self.is_local(callee) else ()) + names, calls))

        calls = (*scope.calls, call)
        return self.companions.write_call(callee, object(), write_body, f"<<{', '.join(scope.values)}>>")

    def read(self, printed: str) -> Iterator[Mark]:
        """Yield the print marks in TLC's output. Raises TlaParseError."""
        _, *pieces = PRINTED_MARK.split(printed)
        parse = cache(parse_value)  # the same cases and states come in many marks
        for number, text, report in zip(pieces[::3], pieces[1::3], pieces[2::3], strict=True):
            case, value = parse(f"<<{text}>>")
            yield Mark(self.subjects[int(number)], tuple(map(format_value, case)), value, report)

    def read_causes(self, mark: Mark, states: Sequence[State]) -> list[Finding]:
        """Return the lines of the report after a print mark, which was made in the last of these states."""
        return read_findings(mark.report, self.reports.sites, states, Level.STATE)

    def cite(self, node: Node, outcome: str, role: str = "", depth: int = 0) -> Finding:
        """Return the line that quotes a formula with its place."""
        return Finding(depth, self.locate(node), role, self.companions.abridge(node), outcome)

    def cite_assignment(self, node: Node, outcome: str, depth: int = 0) -> Finding:
        """Like `cite`, but a conjunct that comes from an assignment of PlusCal is quoted as that."""
        finding, algorithm = self.cite(node, outcome, depth=depth), self._find_algorithm(node)
        statement = algorithm.quote_assignment(node.span.line) if algorithm else ""
        return finding._replace(expression=statement) if 0 < len(statement) <= MAX_QUOTE else finding

    def is_translated(self, node: Node) -> bool:
        """Return whether a node stands in the translation of a PlusCal algorithm."""
        return self._find_algorithm(node) is not None

    def name_unit(self, node: Node, kind: str) -> str:
        """Return the name of the PlusCal "process" or "procedure" from which a node comes; or ""."""
        algorithm = self._find_algorithm(node)
        label = algorithm.labels.get(node.span.line) if algorithm else None
        return (label.unit[kind] or "") if label else ""

    def name_fairness(self, action: Node, formula: Node, is_weak: bool = False) -> list[Finding]:
        """Return what would make an action fair, or strongly fair if it `is_weak`, if `formula` is a translation."""
        algorithm = self._find_algorithm(action) if self.is_translated(formula) else None
        if not (found := algorithm and algorithm.name_fairness(action.span.line, is_weak)):
            return []
        return [Finding(0, self.reports.locate(action.span.module, found[0]), outcome=f"in PlusCal, {found[1]}")]

    def _find_algorithm(self, node: Node) -> AlgorithmMap | None:
        module = self.companions.workspace.modules.get(node.span.module)
        algorithm = module.algorithm if module else None
        return algorithm if algorithm and node.span.line in algorithm.lines else None

    def locate(self, node: Node) -> str:
        """Return the place of a node as file:line."""
        return self.reports.locate(node.span.module, node.span.line)


def indent(findings: Sequence[Finding], depth: int = 1) -> list[Finding]:
    """Return the findings, placed below another."""
    return [one._replace(depth=one.depth + depth) for one in findings]
