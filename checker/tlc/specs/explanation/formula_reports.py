"""Writes the report formula for a Boolean formula: the operands, cases and definitions that decide its value."""

from collections.abc import Callable
from typing import NamedTuple

from ...common.values import format_value
from ...traces.tla_trace import Locate
from ..syntax_tree import CONJUNCTIONS, DISJUNCTIONS, Level, Node
from .companions import Callee, Companions
from .sites import Kind, Site, Sites, write_if, write_sequence
from .value_reports import ValueReports

QUANTIFIERS = {"$BoundedForall": False, "$BoundedExists": True}
"""The value of each quantifier that a single case decides."""
CONNECTIVES = (*CONJUNCTIONS, *DISJUNCTIONS, "\\lnot", "=>", "$IfThenElse", "$Case")
SET_OPERATIONS = {"\\union": (False, False), "\\intersect": (True, True), "\\": (True, False)}
"""The one case in which both operands matter: x is outside a union if it is in neither, and in S \\ T if only in S."""
MAX_CASES = 4
"""How many cases are shown of a quantifier that all its cases decide. Each one inside it shows half as many."""


class Goal(NamedTuple):
    """The `value` that a formula is known to have, and the most `cases` that its report shows of a quantifier."""

    value: bool
    cases: int = MAX_CASES

    def negate(self) -> Goal:
        """Return the goal for the opposite value."""
        return self._replace(value=not self.value)


class FormulaReports:
    """Writes reports on formulas, and collects their `sites`. `locate` turns a module and a line into file:line.

    `level` is ACTION if TLC will evaluate the reports in a step, and STATE if in a state.
    """

    def __init__(self, companions: Companions, locate: Locate, level: Level) -> None:
        self.companions, self.locate = companions, locate
        self.level, self.sites = level, Sites()
        self.values = ValueReports(companions, self.sites)
        self.shows_parameters = False
        """Whether a comparison also shows those operands that are parameters or quantified variables."""

    def write_invariant(self, callee: Callee) -> str:
        """Return the report on each false conjunct of an invariant, or of the `[]P` or `[][A]_v` in a property."""
        return self.write_safety(callee, "invariant", self._write_conjuncts)

    def write_safety(self, callee: Callee, purpose: str, write: Callable[[Node], str]) -> str:
        """Return the report that `write` makes on a definition; in a property, on what stands under each `[]`."""
        return self.companions.write_call(callee, purpose, lambda body, _: self._write_always(body, purpose, write))

    def _write_always(self, node: Node, purpose: str, write: Callable[[Node], str]) -> str:
        if node.tag == "LetInNode":
            return self.companions.write_let(node, self._write_always(node.body, purpose, write))
        if node.level is not Level.TEMPORAL:
            return write(node)
        if callee := self.companions.find_callee(node):
            return self.write_safety(callee, purpose, write)
        temporal = [one for one in node.operands if node.builtin in CONJUNCTIONS and one.level is Level.TEMPORAL]
        parts = node.operands if node.builtin == "[]" else temporal
        return write_sequence(*(self._write_always(part, purpose, write) for part in parts))

    def _write_conjuncts(self, body: Node) -> str:
        companions, conjuncts = self.companions, self.list_operands(body, CONJUNCTIONS)
        if body.level > self.level:
            return "TRUE"
        if body.builtin == "$SquareAct":
            action, subscript = body.operands
            # The abstract variables of a refinement are expressions, which the list of steps does not show.
            changes = self.values.write_changes(subscript) if self._is_abstract(subscript) else "TRUE"
            report = self._write_always(action, "invariant", self._write_conjuncts)
            return write_if(companions.quote(body), "TRUE", write_sequence(changes, report))
        if len(conjuncts) == 1:
            return write_if(companions.quote(body), "TRUE", self._write_formula(conjuncts[0], Goal(False)))
        reports = [
            write_if(
                companions.quote(conjunct),
                self.sites.write_print(Site(Kind.TRUE_CONJUNCT), str(number)),
                self._write_formula(conjunct, Goal(False), f"conjunct {number} of {len(conjuncts)}"),
            )
            for number, conjunct in enumerate(conjuncts, 1)
        ]
        return write_if(companions.quote(body), "TRUE", write_sequence(*reports))

    def write_predicate(self, node: Node, value: bool) -> str:
        """Return a short report on a formula that is known to have this value."""
        return self._write_formula(node, Goal(value, MAX_CASES // 2))

    def write_causes(self, node: Node) -> str:
        """Like `write_predicate` for a false formula, but without a line for the formula itself."""
        return self._write_causes(node, Goal(False, MAX_CASES // 2))

    def write_witness(self, quantifier: Node, text: str) -> str:
        """Return a report, for use inside the body of an `\\E`, on the values that its variables have there."""
        site = Site(Kind.FORMULA, text, self.locate(quantifier.span.module, quantifier.span.line))
        return self.sites.write_block(site, "TRUE", self.write_bounds(quantifier)[1])

    def write_condition(self, node: Node, role: str) -> str:
        """Return a short report on a formula, whatever its value."""
        return self._write_either(node, Goal(True, MAX_CASES // 2), role)

    def _write_formula(self, node: Node, goal: Goal, role: str = "", bindings: str = "TRUE") -> str:
        """Return the report that gives a formula a line, with its causes below it."""
        site = Site(Kind.FORMULA, self.companions.abridge(node), self.locate(node.span.module, node.span.line), role)
        return self.sites.write_block(site, format_value(goal.value), bindings, self._write_causes(node, goal))

    def _write_operand(self, node: Node, goal: Goal) -> str:
        """Like `_write_formula`, but a connective gets no line, which would only repeat its operands."""
        if node.tag == "LabelNode":
            node = node.body
        is_connective = node.tag == "LetInNode" or node.builtin in CONNECTIVES
        return self._write_causes(node, goal) if is_connective else self._write_formula(node, goal)

    def _write_causes(self, node: Node, goal: Goal) -> str:
        companions, builtin, operands = self.companions, node.builtin, node.operands
        if node.tag == "LetInNode":
            return companions.write_let(node, self._write_operand(node.body, goal))
        if node.tag == "LabelNode":
            return self._write_causes(node.body, goal)
        if builtin in (*CONJUNCTIONS, *DISJUNCTIONS):
            return self._write_junction(node, goal)
        if builtin in QUANTIFIERS:
            return (self._write_deciding_case if goal.value is QUANTIFIERS[builtin] else self._write_cases)(node, goal)
        if builtin == "\\lnot":
            return self._write_operand(operands[0], goal.negate())
        if builtin == "=>":
            premise = self._write_formula(operands[0], goal.negate(), "the premise")
            conclusion = self._write_operand(operands[1], goal)
            if goal.value:
                return write_if(companions.quote(operands[0]), conclusion, premise)
            return write_sequence(conclusion, premise)
        if builtin == "\\equiv":
            return write_sequence(*(self._write_either(operand, goal) for operand in operands))
        if builtin == "$IfThenElse":
            branch = write_if(companions.quote(operands[0]), *(self._write_operand(one, goal) for one in operands[1:]))
            return write_sequence(branch, self._write_either(operands[0], goal, "the condition"))
        if builtin == "'":
            return self.sites.write_primed(self._write_causes(operands[0], goal))
        if builtin == "$SquareAct" and not goal.value:
            return self._write_operand(operands[0], goal)
        if builtin == "UNCHANGED":
            return self.values.write_changes(operands[0])
        if builtin == "$Case":
            return self._write_arms(operands, goal)
        if callee := companions.find_callee(node):
            # The arguments come last, since one that the definition does not use may be undefined.
            call = companions.write_call(callee, goal, lambda body, _: self._write_operand(body, goal))
            return write_sequence(call, self.values.write_arguments(callee))
        return self._write_atom(node, goal)

    def _write_atom(self, node: Node, goal: Goal) -> str:
        """Report on the values in a formula that is not taken apart further, such as a comparison."""
        companions, builtin, operands = self.companions, node.builtin, node.operands
        reports = []
        if builtin == "=" and not goal.value and node.level > self.level:  # both sides first, if it blocks a step
            reports += [self.values.write_with_path(Site(Kind.TERM), companions.quote(one), one) for one in operands]
        reports.append(self.values.write_parts(node))
        if self.shows_parameters:
            reports += map(self.values.write_parameter, operands)
        if builtin == "ENABLED" and not goal.value and operands[0].level is Level.ACTION:
            reports.append(self._write_guards(operands[0], goal))
        if builtin in ("\\in", "\\subseteq") and not goal.value:
            reports.append(self.values.write_non_member(node))
        if builtin in ("\\in", "\\notin") and operands[1].level >= Level.STATE:
            is_member = goal if builtin == "\\in" else goal.negate()
            reports.append(self._write_membership(operands[1], companions.quote(operands[0]), is_member))
        if builtin == "\\subseteq" and not goal.value and operands[1].level >= Level.STATE:
            (left, right), member = map(companions.quote, operands), companions.make_name()
            stray = write_if(f"{member} \\in {right}", "FALSE", self._write_membership(operands[1], member, goal))
            reports.append(write_if(f"\\E {member} \\in {left} : {stray}", "TRUE"))
        return write_sequence(*reports)

    def _write_guards(self, node: Node, goal: Goal, rest: str = "TRUE") -> str:
        """Report on the first false guard of each disjunct of an action. `rest` follows a guard that is true."""
        companions, builtin, operands = self.companions, node.builtin, node.operands
        if node.level < Level.ACTION:
            return write_if(companions.quote(node), rest, self._write_formula(node, goal, "its guard"))
        if builtin in CONJUNCTIONS:
            for operand in reversed(operands):
                rest = self._write_guards(operand, goal, rest if operand.level < Level.ACTION else "TRUE")
            return rest
        if builtin in DISJUNCTIONS:
            return write_sequence(*(self._write_guards(operand, goal) for operand in operands))
        if builtin == "$AngleAct":
            return self._write_guards(operands[0], goal)
        if (callee := companions.find_callee(node)) and all(one.level < Level.ACTION for one in callee.arguments):
            return companions.write_call(callee, ("guards", goal), lambda body, _: self._write_guards(body, goal))
        return "TRUE"

    def _write_membership(self, node: Node, value: str, goal: Goal) -> str:
        """Report on why the TLA+ expression `value` is in a set, or is not. That is all that is read of the set."""
        companions, builtin, operands = self.companions, node.builtin, node.operands
        if node.tag == "LetInNode":
            return companions.write_let(node, self._write_membership(node.body, value, goal))
        if callee := companions.find_callee(node):
            return companions.write_call(
                callee, ("member", goal), lambda body, member: self._write_membership(body, member, goal), value
            )
        if builtin == "$SubsetOf":
            (bound,) = node.findall("boundSymbols/bound")
            (name,), source = self._list_bound_names(bound), bound[-1]
            binding = self.sites.write_print(Site(Kind.BINDING, name), name)
            condition = f"(\\E {name} \\in {{{value}}} : {self._write_formula(operands[0], goal, bindings=binding)})"
            origin = self._write_membership(source, value, goal)
            if goal.value:
                return write_sequence(origin, condition)
            return write_if(f"{value} \\in {companions.quote(source)}", condition, origin)
        if builtin in SET_OPERATIONS:
            memberships = SET_OPERATIONS[builtin]
            need_both = goal.value is memberships[0]  # or else one operand decides, by the opposite membership
            goals = [goal._replace(value=one is need_both) for one in memberships]
            reports = [self._write_membership(one, value, own) for one, own in zip(operands, goals, strict=True)]
            is_first = f"({value} \\in {companions.quote(operands[0])}) = {format_value(goal.value)}"
            return write_sequence(*reports) if need_both else write_if(is_first, *reports)
        return self.values.write_lookup(node, value)

    def _write_either(self, node: Node, goal: Goal, role: str = "") -> str:
        """Return the report on a formula whose value is not known in advance."""
        reports = (self._write_formula(node, goal._replace(value=value), role) for value in (True, False))
        return write_if(self.companions.quote(node), *reports)

    def _write_junction(self, node: Node, goal: Goal) -> str:
        """The first false conjunct decides, or the first true disjunct. If there is none, all operands do."""
        is_conjunction = node.builtin in CONJUNCTIONS
        operands = self.list_operands(node, CONJUNCTIONS if is_conjunction else DISJUNCTIONS)
        if len(operands) == 1 or (is_conjunction and goal.value):
            return write_sequence(*(self._write_operand(operand, goal) for operand in operands))
        noun = "conjunct" if is_conjunction else "disjunct"
        reports = [
            self._write_formula(one, goal, f"{noun} {n} of {len(operands)}") for n, one in enumerate(operands, 1)
        ]
        if goal.value is is_conjunction:
            return write_sequence(*reports)
        attempts = (self._write_attempt(one, goal, report) for one, report in zip(operands, reports, strict=True))
        return write_if(" \\/ ".join(attempts), "TRUE")

    def _write_attempt(self, node: Node, goal: Goal, report: str) -> str:
        """Return a formula that says whether `node` has the goal's value, and if so makes the report."""
        return write_if(f"{self.companions.quote(node)} = {format_value(goal.value)}", report, "FALSE")

    def _write_arms(self, arms: list[Node], goal: Goal) -> str:
        """Report on the first arm of a CASE whose guard is true, which is the one that TLC takes."""
        report = "TRUE"
        for guard, result in (arm.operands for arm in reversed(arms)):
            chosen = self._write_operand(result, goal)
            if guard.tag == "StringNode":  # OTHER
                report = chosen
            else:
                condition = self._write_formula(guard, goal._replace(value=True), "the condition")
                report = write_if(self.companions.quote(guard), write_sequence(chosen, condition), report)
        return report

    def _write_deciding_case(self, node: Node, goal: Goal) -> str:
        """Report on the first counterexample to a `\\A`, or the first witness of an `\\E`."""
        (body,), (bounds, bindings) = node.operands, self.write_bounds(node)
        is_nested = body.builtin == node.builtin  # its variables join those on this line
        report = write_sequence(bindings, (self._write_causes if is_nested else self._write_operand)(body, goal))
        # The case may be there only because a bound of its interval has moved.
        intervals = [one for one in node.sets if self.companions.formulas.origin(one)[1] == ".."]
        ends = [self.values.write_term(end) for one in intervals for end in one.operands if end.level >= Level.STATE]
        return write_if(f"\\E {bounds} : {self._write_attempt(body, goal, write_sequence(report, *ends))}", "TRUE")

    def _write_cases(self, node: Node, goal: Goal) -> str:
        """Report on the first few cases of a true `\\A` or a false `\\E`, and count all.

        The counter is a register of TLC. PrecedeAdmit raises it, and is true for the first `goal.cases` cases.
        """
        (body,), (bounds, bindings) = node.operands, self.write_bounds(node)
        if goal.cases < 2:
            return self.values.write_variables(node)
        report = self._write_operand(body, goal._replace(cases=goal.cases // 2))
        case = self.sites.write_block(Site(Kind.CASE), "0", bindings, report)
        return write_sequence(
            *(self.values.write_term(one) for one in node.sets if one.level >= Level.STATE),
            f"PrecedeReset({goal.cases})",
            f"(\\A {bounds} : {write_if(f'PrecedeAdmit({goal.cases})', case)})",
            self.sites.write_print(Site(Kind.CASE_COUNT), f"PrecedeCount({goal.cases})"),
        )

    def write_bounds(self, node: Node) -> tuple[str, str]:
        """Return the `x \\in S, y \\in T` of a quantifier, and the report that prints its variables."""
        bounds, reports = [], []
        for bound in node.iterfind("boundSymbols/bound"):
            names = self._list_bound_names(bound)
            bounds.append(f"{', '.join(names)} \\in {self.companions.quote(bound[-1])}")
            reports += [self.values.write_with_path(Site(Kind.BINDING, name), name, bound[-1]) for name in names]
        return ", ".join(bounds), write_sequence(*reports)

    def _list_bound_names(self, bound: Node) -> list[str]:
        names = [symbol.name for symbol in bound.follow("FormalParamNodeRef")]
        return names if bound.find("tuple") is None else [f"<<{', '.join(names)}>>"]

    def _is_abstract(self, node: Node) -> bool:
        """Return whether an expression has a variable for which an INSTANCE substitutes more than another variable."""
        symbols = (symbol for symbol in node.iter_dependencies() if symbol.is_variable)
        values = (value for symbol in symbols for value in self.companions.formulas.meanings(symbol))
        return any((one := value.operator) is None or not one.is_variable for value in values)

    def list_operands(self, node: Node, operators: tuple[str, str]) -> list[Node]:
        """Return the items of a bulleted list, or of a chain of its infix operator; else just the node."""
        (infix, _), builtin = operators, node.builtin
        if builtin not in operators:
            return [node]
        first, *others = node.operands
        is_chain = builtin == infix == first.builtin
        return [*(self.list_operands(first, operators) if is_chain else [first]), *others]
