r"""Says for which case, and from which step, a temporal property is false on a counterexample.

TLC evaluates the atoms of the property, its largest parts without temporal operators, in each state or step of the
run. That leaves `[]`, `<>` and the connectives, whose values on a run that ends in a loop follow from one backward pass
(Markey and Schnoebelen, Model Checking a Path, 2003). If the property comes out true, there is no explanation.
"""

import math
import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from ...traces.findings import Finding
from ...traces.tla_trace import TlaTrace
from ..syntax_tree import CONJUNCTIONS, DISJUNCTIONS, LET_OR_LABEL, Level, Node
from .companions import Callee
from .fairness import FAIRNESS, find_temporal_callee, name_state, quote_fair_step
from .marks import Case, Marks, Scope, indent
from .passes import Printed
from .sites import write_if, write_sequence

MAX_OPERANDS = 3
"""How many operands or cases are shown of a formula that all of them decide."""
MAX_PREMISE = 4
"""A true premise whose report has more lines is only named, since the conclusion is what fails."""


class Operator(Enum):
    """The operators to which a property is reduced."""

    ATOM = auto()
    NOT = auto()
    ALL = auto()
    ANY = auto()
    ALWAYS = auto()
    EVENTUALLY = auto()


class UnsupportedFormula(Exception):
    """The property has an operator that is not reduced to these, such as `\\EE`."""


@dataclass(frozen=True, eq=False)
class Formula:
    """A part of a property. An atom has its `text` and `node`, as has a call that gets a line of its own.

    A quantifier or a call has the `scope` of its one operand, whose cases TLC marks. An atom with primes `is_step`.
    """

    operator: Operator
    operands: tuple[Formula, ...] = ()
    node: Node | None = None
    text: str = ""
    scope: Scope | None = None
    is_step: bool = False


class Truth(NamedTuple):
    """The `value` of a formula. The run up to the state `horizon` settles it; infinite if no finite prefix does."""

    value: bool
    horizon: float


Written = tuple[Formula, str]
"""A formula, and the true TLA+ formula that marks its atoms and cases."""


class PropertyWriter:
    """Writes a property with print marks."""

    def __init__(self, marks: Marks) -> None:
        self.marks, self.companions = marks, marks.companions

    def write_property(self, callee: Callee, name: str) -> Written:
        """Return the property with this name and definition. Raises UnsupportedFormula."""
        return self._write_call(callee, callee.body, Scope(), name)

    def _write(self, node: Node, scope: Scope) -> Written:
        builtin, operands = node.builtin, node.operands
        if node.level is not Level.TEMPORAL:
            return self._write_atom(node, scope)
        if node.tag in LET_OR_LABEL:
            formula, text = self._write(node.body, scope)
            return formula, self.companions.write_let(node, text)
        if builtin in ("$BoundedForall", "$BoundedExists"):
            if any(one.level > Level.CONSTANT for one in node.sets):
                raise UnsupportedFormula
            bounds, inner = self.marks.write_bounds(node, scope)
            body, text = self._write(operands[0], inner)
            formula = Formula(Operator.ALL if builtin == "$BoundedForall" else Operator.ANY, (body,), scope=inner)
            return formula, f"(\\A {bounds} : {self.marks.write(formula, inner)} /\\ {text})"
        if builtin in FAIRNESS:
            return self._write_fairness(node, scope)
        if callee := find_temporal_callee(self.marks, node):
            return self._write_call(callee, node, scope, self.companions.abridge(node))
        if builtin in ("=>", "$IfThenElse") and self.marks.is_fixed(operands[0], scope):
            # The branch that is not taken may be undefined, and has no print marks.
            (test, test_text), *branches = (self._write(operand, scope) for operand in operands)
            choice = write_if(self.companions.quote(operands[0]), *(text for _, text in branches))
            return _reduce(builtin, [test, *(one for one, _ in branches)]), write_sequence(test_text, choice)
        parts = [self._write(operand, scope) for operand in operands]
        return _reduce(builtin, [one for one, _ in parts]), write_sequence(*(text for _, text in parts))

    def _write_atom(self, node: Node, scope: Scope) -> Written:
        marks, is_step = self.marks, node.level is Level.ACTION
        atom = Formula(Operator.ATOM, (), node, self.companions.abridge(node), is_step=is_step)
        test = self.companions.quote(node)
        reports = (marks.reports.write_predicate(node, value) for value in (True, False))
        causes = "TRUE" if is_step else write_if(test, *reports)
        return atom, write_sequence(marks.write(atom, scope, test), marks.write_detail(causes))

    def _write_fairness(self, node: Node, scope: Scope) -> Written:
        r"""`WF_v(A)` is `<>[]ENABLED <<A>>_v => []<><<A>>_v`, and `SF_v(A)` has `[]<>` in its premise."""
        subscript, action = map(self.companions.abridge, node.operands)
        step, text = quote_fair_step(self.marks, node), f"<<{action}>>_{subscript}"
        enabled = Formula(Operator.ATOM, (), node, f"ENABLED {text}")
        taken = Formula(Operator.ATOM, (), node, text, is_step=True)
        outer, inner = ("<>", "[]") if node.builtin == "$WF" else ("[]", "<>")
        premise, conclusion = _reduce(outer, [_reduce(inner, [enabled])]), _reduce("[]", [_reduce("<>", [taken])])
        formula = Formula(Operator.ALL, (_reduce("=>", [premise, conclusion]),), node, self.companions.abridge(node))
        marks = self.marks.write(enabled, scope, f"ENABLED {step}"), self.marks.write(taken, scope, step)
        return formula, write_sequence(*marks)

    def _write_call(self, callee: Callee, node: Node, scope: Scope, text: str) -> Written:
        formulas: list[Formula] = []

        def write(body: Node, inner: Scope) -> str:
            operand, report = self._write(body, inner)
            formulas.append(Formula(Operator.ALL, (operand,), node, text, inner._replace(names=())))
            return write_sequence(self.marks.write(formulas[0], inner), report)

        call = self.marks.write_call(callee, node, scope, write)
        return formulas[0], call


def _reduce(builtin: str, operands: Sequence[Formula]) -> Formula:
    """Return the formula for a built-in operator. Raises UnsupportedFormula."""
    if builtin == "=>":
        return _reduce("\\lor", [_reduce("\\lnot", operands[:1]), operands[1]])
    if builtin == "~>":
        return _reduce("[]", [_reduce("=>", [operands[0], _reduce("<>", operands[1:])])])
    if builtin == "$IfThenElse":
        test, then, otherwise = operands
        return _reduce("\\land", [_reduce("=>", [test, then]), _reduce("\\lor", [test, otherwise])])
    operators = {"\\lnot": Operator.NOT, "[]": Operator.ALWAYS, "<>": Operator.EVENTUALLY}
    operators |= dict.fromkeys(CONJUNCTIONS, Operator.ALL) | dict.fromkeys(DISJUNCTIONS, Operator.ANY)
    if builtin not in operators:
        raise UnsupportedFormula
    return Formula(operators[builtin], tuple(operands))


def _combine(truths: Sequence[Truth], deciding: bool) -> Truth:
    """Return the conjunction of values if `deciding` is False, and their disjunction if it is True."""
    # One deciding operand settles the value, so the earliest counts. Without one, all operands must be settled.
    horizons = [truth.horizon for truth in truths if truth.value is deciding]
    if horizons:
        return Truth(deciding, min(horizons))
    return Truth(not deciding, max((truth.horizon for truth in truths), default=0))


class Evaluation:
    """The values of a property's parts on the run of a `trace`, from the marks that were `printed` in each state.

    The last state of a lasso is left out, since it is the first of the loop. `details` are the marks on the loop
    again, with their reports. A run without a loop is evaluated as if it stuttered, so only a value with a finite
    horizon counts for it. After `explain`, `witness` has the values of the cases that were named, and
    `goal` is the atom that was named last, such as the Q of `P ~> Q`, with its `goal_findings`.
    """

    def __init__(self, marks: Marks, trace: TlaTrace, printed: Printed, details: Printed) -> None:
        self._marks, self._trace, self._length = marks, trace, len(printed)
        self._loop = len(trace.actions) if trace.loop is None else trace.loop
        self._atoms = {(mark.subject, mark.case, index): mark.value for index in printed for mark in printed[index]}
        self._cases: dict[object, list[Case]] = defaultdict(list)
        for mark in printed[0]:
            self._cases[mark.subject].append(mark.case)
        self._details = {(mark.subject, mark.case, index): mark for index in details for mark in details[index]}
        self._truths: dict[tuple[Formula, Case], list[Truth]] = {}
        self.witness: set[str] = set()
        self.goal: Node | None = None
        self.goal_findings: list[Finding] = []

    def evaluate(self, formula: Formula, case: Case = ()) -> list[Truth]:
        """Return the value of a formula from each state on."""
        if (formula, case) not in self._truths:
            self._truths[formula, case] = self._compute(formula, case)
        return self._truths[formula, case]

    def _compute(self, formula: Formula, case: Case) -> list[Truth]:
        operator, indices = formula.operator, range(self._length)
        if operator is Operator.ATOM:
            if (formula, case, 0) not in self._atoms:  # a constant condition makes it irrelevant
                return [Truth(True, math.inf) for _ in indices]
            last = len(self._trace.actions) - formula.is_step
            return [
                Truth(self._atoms[formula, case, n], n + formula.is_step if n <= last else math.inf) for n in indices
            ]
        operands = [self.evaluate(*one) for one in self._list_operands(formula, case)]
        if operator is Operator.NOT:
            return [truth._replace(value=not truth.value) for truth in operands[0]]
        deciding = operator in (Operator.ANY, Operator.EVENTUALLY)
        if operator in (Operator.ALL, Operator.ANY):
            return [_combine([truths[n] for truths in operands], deciding) for n in indices]
        backwards = [Truth(_combine(operands[0][self._loop :], deciding).value, math.inf)]
        for truth in reversed(operands[0]):
            backwards.append(_combine([truth, backwards[-1]], deciding))
        return backwards[:0:-1]  # in the order of the run, without the first entry, which stands for the loop

    def _list_operands(self, formula: Formula, case: Case) -> list[tuple[Formula, Case]]:
        if formula.scope is None:
            return [(operand, case) for operand in formula.operands]
        return [(formula.operands[0], inner) for inner in self._cases[formula] if inner[: len(case)] == case]

    def explain(self, formula: Formula) -> list[Finding]:
        """Return why a property, which must be false, is so."""
        first, *others = self._explain(formula, (), 0)
        if (horizon := self.evaluate(formula)[0].horizon) < math.inf:
            first = first._replace(outcome=f"{first.outcome} {name_state(int(horizon))}, whatever follows")
        return [first, *others]

    def _explain(self, formula: Formula, case: Case, index: int) -> list[Finding]:
        """Return why a formula has its value from a state on."""
        operator, value = formula.operator, self.evaluate(formula, case)[index].value
        if operator is Operator.ATOM:
            outcome = f"is {str(value).lower()} {self._name_time(formula, index)}"
            return self._explain_atom(formula, case, index, outcome)
        operands = self._list_operands(formula, case)
        if operator is Operator.NOT:
            return self._explain(*operands[0], index)
        is_decided = value is (operator in (Operator.ANY, Operator.EVENTUALLY))
        if operator in (Operator.ALWAYS, Operator.EVENTUALLY):
            return self._explain_temporal(*operands[0], index, value if is_decided else None)
        if is_decided:
            deciding = [one for one in operands if self.evaluate(*one)[index].value is value]
            operands = [min(deciding, key=lambda one: self.evaluate(*one)[index].horizon)]
        lines = []
        for operand, inner in operands[:MAX_OPERANDS]:
            causes = self._explain(operand, inner, index)
            if operand.operator is Operator.NOT and operand is not operands[-1][0] and len(causes) > MAX_PREMISE:
                causes = [one for one in causes if not one.depth]
            if formula.scope and (bindings := formula.scope.describe(inner, range(len(case)))):
                self.witness.update(inner[len(case) :])
                causes = [Finding(outcome=bindings), *indent(causes)]
            lines += causes
        if len(operands) > MAX_OPERANDS:
            lines.append(Finding(outcome=f"and {len(operands) - MAX_OPERANDS:,} more"))
        if formula.node is None:
            return lines
        outcome = f"is {str(value).lower()}"
        if sum(line.depth == 0 for line in lines) == 1 and not lines[0].expression:  # one case: "is false for p = 1"
            outcome, lines = f"{outcome} {lines[0].outcome}", indent(lines[1:], -1)
        return [Finding(0, self._marks.locate(formula.node), "", formula.text, outcome), *indent(lines)]

    def _explain_temporal(self, operand: Formula, case: Case, index: int, found: bool | None) -> list[Finding]:
        """Explain `[]` or `<>` by a state in which its operand has the value `found`; if None, all states decide."""
        if found is not None:
            truths = self.evaluate(operand, case)
            later = [n for n in range(index, self._length) if truths[n].value is found]
            later = later or [n for n in range(self._loop, index) if truths[n].value is found]
            return self._explain(operand, case, min(later, key=lambda n: truths[n].horizon))
        atom = operand.operands[0] if operand.operator is Operator.NOT else operand
        if atom.operator is not Operator.ATOM:
            return self._explain(operand, case, self._loop)
        value, start = self.evaluate(atom, case)[index].value, min(index, self._loop)
        since = f"from step {start + atom.is_step} on" if start else "from the start"
        if atom.is_step and self._trace.stutters and start == self._loop:
            since = "while the run stutters"
        outcome = f"stays {str(value).lower()} for ever, {since}"

        def count_passed(state: int) -> list[int]:
            """A conjunction is nearest to being true where its first false conjunct comes latest."""
            roles = " ".join(one.role for one in self._read_causes(atom, case, state))
            return [int(number) for number in re.findall(r"conjunct (\d+)", roles)]

        nearest = max(range(self._loop, self._length), key=count_passed, default=self._loop)
        return self._explain_atom(atom, case, nearest, outcome, names_state=self._trace.stutters)

    def _name_time(self, atom: Formula, index: int) -> str:
        time = f"in step {index + 1}" if atom.is_step else name_state(index)
        if index < self._loop or self._trace.loop is None:
            return time
        if self._trace.stutters:
            return "while the run stutters" if atom.is_step else f"{time}, where the run stops"
        return f"{time}, and again on each round of the loop"

    def _explain_atom(
        self, atom: Formula, case: Case, index: int, outcome: str, names_state: bool = True
    ) -> list[Finding]:
        """Return the line of an atom. In a state of the loop, the report on its value follows.

        `names_state` says that the `outcome` leaves no doubt about the state in which the report was made.
        """
        assert atom.node is not None
        causes = self._read_causes(atom, case, index)
        if not names_state:  # "since step 3" would suggest that a value stays, although it changes on the loop
            first, last = (self._read_causes(atom, case, state) for state in (self._loop, self._length - 1))
            causes = [one if one in first and one in last else one._replace(step=None) for one in causes]
        if causes and names_state and causes[0].outcome in ("is true", "is false"):
            causes = indent(causes[1:], -1)
        elif causes:
            causes[0] = Finding(outcome=f"{name_state(index)}, it {causes[0].outcome}")
        self.goal, self.goal_findings = atom.node, causes
        return [Finding(0, self._marks.locate(atom.node), "", atom.text, outcome), *indent(causes)]

    def _read_causes(self, atom: Formula, case: Case, index: int) -> list[Finding]:
        mark = self._details.get((atom, case, index))
        return self._marks.read_causes(mark, self._trace.states[: index + 1]) if mark else []
