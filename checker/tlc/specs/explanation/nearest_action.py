r"""Explains a step that `[][A]_v` forbids by the disjunct of A that has the fewest false conjuncts.

In a refinement, A is the next-state action of the abstract specification. Most of its disjuncts have nothing to do with
the step, and the one that the author meant usually fails by a single conjunct. The report formula prints the false
conjuncts of every disjunct, and of every case of an `\E`. `reader` keeps the *nearest*: the one whose distance is
least.

After a false conjunct the next may be undefined, as in `q # <<>> /\ x' = Head(q)`, and an error ends TLC. So a first
pass skips such conjuncts, and a second one, which may fail, evaluates all.
"""

from collections.abc import Sequence

from ...traces.action_names import GENERIC_NAME, name_action
from ...traces.findings import LEFT_OUT, Finding
from ...traces.tla_trace import TlaTrace
from ..syntax_tree import CONJUNCTIONS, DISJUNCTIONS, EXISTS, LET_OR_LABEL, Level, Node
from .marks import Marks, Scope
from .passes import Pass, Printed
from .reader import read_findings
from .sites import Kind, Site, write_if, write_sequence

FALSE_UPDATE, FALSE_GUARD, SKIPPED, NO_CASE, SAME_NAME = 1000, 1001, 500, 1_000_000, -100
r"""What a conjunct adds to the distance. Among disjuncts with equally many false conjuncts, one that is named like the
step is likeliest to be meant, and then one that is enabled. An `\E` over an empty set hides all conjuncts in it."""
PARTIAL_OPERATORS = ("$FcnApply", "$RcdSelect", "$BoundedChoose", "$Case", "Head", "Tail", "SubSeq", "\\div")
PASSES = {"nearest, by safe conjuncts": False, "nearest, by all conjuncts": True}
END = object()


def plan_nearest(marks: Marks, names: Sequence[str], trace: TlaTrace) -> dict[str, Pass]:
    """Return the evaluation passes for the last step of a trace, and the properties with these `names`."""
    index, companions = len(trace.actions) - 1, marks.companions
    writer = _Writer(marks, name_action(trace, index + 1))
    callees = filter(None, map(companions.find_named, names))
    reports = [marks.reports.write_safety(one, "forbidden", writer.write_step) for one in callees]
    report = write_sequence(marks.write("start", Scope()), *reports, marks.write(END, Scope()))
    return {name: Pass(report, [index], has_details=flag, is_extra=True) for name, flag in PASSES.items()}


def describe_nearest(marks: Marks, trace: TlaTrace, printed: dict[str, Printed]) -> list[Finding]:
    """Return the lines on the nearest disjunct; none if the action has no alternatives, or TLC could not tell."""
    for name in reversed(PASSES):
        for own in printed.get(name, {}).values():
            if own and own[-1].subject is END:
                findings = read_findings(own[0].report, marks.reports.sites, trace.states, Level.ACTION)
                has_choice = any(one.role.startswith("disjunct") or one.text.startswith(LEFT_OUT) for one in findings)
                return findings if has_choice else []
    return []


class _Writer:
    """Writes the reports for a step whose action has this `name`."""

    def __init__(self, marks: Marks, name: str) -> None:
        self.marks, self.companions, self.reports = marks, marks.companions, marks.reports
        self.sites, self.name = marks.reports.sites, "" if GENERIC_NAME.fullmatch(name) else name

    def write_step(self, node: Node) -> str:
        """Return the report on an `[A]_v` that forbids the step; none for any other formula."""
        if node.builtin != "$SquareAct":
            return "TRUE"
        return write_if(self.companions.quote(node), "TRUE", self._write_line(node.operands[0]))

    def _write_line(self, node: Node, role: str = "") -> str:
        """Return the report that gives a false action a line, with its false conjuncts below it."""
        site = Site(Kind.FORMULA, self.companions.abridge(node), self.marks.locate(node), role)
        parts = self._write_parts(node)
        if parts is None:
            return self.sites.write_block(site, "FALSE", self.reports.write_causes(node), self._write_distance(node))
        return self.sites.write_block(site, "FALSE", parts)

    def _write(self, node: Node) -> str:
        """Return the report on the false conjuncts of a formula, which may be true."""
        report = self._write_parts(node)
        if report is None:
            report = write_sequence(self.reports.write_predicate(node, value=False), self._write_distance(node))
        return write_if(self.companions.quote(node), "TRUE", report)

    def _write_parts(self, node: Node) -> str | None:
        """Return the report on the parts of a false action; None if it counts as one conjunct."""
        companions, builtin, operands = self.companions, node.builtin, node.operands
        if node.level < Level.ACTION:
            return None
        if node.tag in LET_OR_LABEL:
            return companions.write_let(node, self._write(node.body))
        if builtin in CONJUNCTIONS:
            conjuncts = node.flatten(CONJUNCTIONS)
            return write_sequence(*(self._write_conjunct(one, conjuncts[:n]) for n, one in enumerate(conjuncts)))
        if builtin in DISJUNCTIONS:
            disjuncts = self.reports.list_operands(node, DISJUNCTIONS)
            lines = (self._write_line(one, f"disjunct {n} of {len(disjuncts)}") for n, one in enumerate(disjuncts, 1))
            return self.sites.write_block(Site(Kind.CHOICE, "disjunct"), "0", *lines)
        if builtin == EXISTS:
            bounds, bindings = self.reports.write_bounds(node)
            case = self.sites.write_block(Site(Kind.CASE), "0", bindings, self._write(operands[0]))
            cases = self.sites.write_block(Site(Kind.CHOICE, "case"), "0", f"(\\A {bounds} : {case})")
            empty = write_sequence(self.reports.write_predicate(node, value=False), self._add(NO_CASE))
            return write_if(f"\\E {bounds} : TRUE", cases, empty)
        if builtin == "$IfThenElse":
            return write_if(companions.quote(operands[0]), *map(self._write, operands[1:]))
        if callee := self.marks.find_callee(node):
            call = companions.write_call(callee, "nearest", lambda body, _: self._write(body))
            return write_sequence(call, self._add(SAME_NAME)) if callee.definition.name == self.name else call
        return None

    def _write_conjunct(self, node: Node, earlier: Sequence[Node]) -> str:
        operators = {
            part.operator.plain_name for part in self.companions.formulas.walk([node]) if part.operator is not None
        }
        if not earlier or operators.isdisjoint(PARTIAL_OPERATORS):
            return self._write(node)
        is_safe = write_sequence(*map(self.companions.quote, earlier))
        return write_if(f"PrecedeHasDetail(TRUE) \\/ {is_safe}", self._write(node), self._add(SKIPPED))

    def _write_distance(self, conjunct: Node) -> str:
        return self._add(FALSE_GUARD if conjunct.level < Level.ACTION else FALSE_UPDATE)

    def _add(self, distance: int) -> str:
        return self.sites.write_print(Site(Kind.DISTANCE, str(distance)))
