"""What the reason for a run that cannot go on must know about specifications that follow a log.

They test primed variables against logged values, and may follow the log in a constraint. All their actions but one stop
at the test of the entry's name, so the guard of that one must come first.
"""

from collections.abc import Sequence
from functools import cache
from itertools import pairwise

from ...traces.findings import Finding
from ...traces.tla_trace import TlaTrace
from ..checked_formulas import BEHAVIOUR, CONSTRAINTS
from ..nondeterminism import find_varying_operator
from ..syntax_tree import CONJUNCTIONS, LET_OR_LABEL, Level, Node
from .actions import UNSATISFIED, ActionWriter, Attempts, Failure, Guard
from .guards import is_label_test
from .marks import Marks
from .sites import write_sequence


def adapt_to_log(marks: Marks, is_certain: bool = False) -> None:
    """Let the reports show the parameters that bring logged values to a guard, and never the whole log.

    Let them also follow overrides, with which a specification fills in a generic module that reads the log.
    Unless it `is_certain` that there is a log, the formulas must show one.
    """
    formulas = marks.formulas
    roots = formulas.roots(*BEHAVIOUR, *CONSTRAINTS, "PROPERTY", "POSTCONDITION")
    formulas.raise_levels(roots)
    marks.companions.follows_overrides = True
    nodes = list(formulas.walk(roots))
    indexed = [one for one in nodes if one.builtin in ("$FcnApply", "DOMAIN") or formulas.origin(one)[1] == "Len"]
    tables = (table for one in indexed for table in one.operands[:1] if _is_constant_name(table))
    ranges = (one for one in nodes if formulas.origin(one)[1] == "..")  # as in 1..Len(Log)
    if is_certain or any(map(_reads_log, indexed)):
        marks.reports.values.tables = {one.operator for one in (*tables, *ranges) if one.operator is not None}
        marks.reports.shows_parameters = True


def _reads_log(node: Node) -> bool:
    """Return whether a node is like `Len(Log)` or `Log[l]`, for a constant Log and a variable l."""
    return any(map(_is_constant_name, node.operands[:1])) and all(index.level for index in node.operands[1:])


def _is_constant_name(node: Node) -> bool:
    return node.level is Level.CONSTANT and not node.operands


def write_constraints(marks: Marks) -> str:
    """Return the constraints on a step with print marks, except those that TLC may evaluate differently now."""
    formulas, writer, parts = marks.formulas, ActionWriter(marks, reports_primes=True, assigns=False), []
    for keyword in CONSTRAINTS:
        is_on_step = keyword == "ACTION_CONSTRAINT"
        for callee in filter(None, map(marks.companions.find_named, formulas.config.names(keyword))):
            if not find_varying_operator(formulas, [callee.body], knows_level=is_on_step):
                parts.append(writer.write_definition(callee) if is_on_step else writer.write_after_step(callee))
    return write_sequence(*parts)


def describe_depth(trace: TlaTrace, attempts: Attempts) -> list[Finding]:
    """Return the lines that introduce the false guards after a longest run."""
    count = "TLC found only 1 state at this depth"
    if trace.deepest_states > 1:
        count = f"TLC found {trace.deepest_states:,} states at this depth"
        count += "; this run ends in one of them, and another may be the intended one"
    heading = f"step {len(trace.states)} cannot be taken:"
    if attempts.successors:
        heading = f"a step {len(trace.states)} is possible, but TLC found no deeper state"
        heading += "; other steps cannot be taken:" if attempts.failures else ""
    return [Finding(outcome=count), Finding(outcome=heading)]


def sort_by_progress(marks: Marks, failures: Sequence[Failure]) -> list[Failure]:
    """Sort by the number of true conjuncts, the most first. An action that ends at a next value precedes the others.

    A constraint is tried on every successor. Of each of its actions, only the attempts that got furthest are kept.
    """

    @cache
    def count_conjuncts(node: Node) -> int:
        if node.builtin in CONJUNCTIONS:
            return sum(map(count_conjuncts, node.operands))
        if node.tag in LET_OR_LABEL:
            return count_conjuncts(node.body)
        callee = marks.companions.find_callee(node)
        return count_conjuncts(callee.body) if callee else 1

    @cache
    def measure(guard: Guard) -> int:
        passed = 0
        for parent, child in pairwise(guard.path):
            if parent.builtin in CONJUNCTIONS:
                conjuncts = parent.flatten(CONJUNCTIONS)
                passed += sum(map(count_conjuncts, conjuncts[: conjuncts.index(child)]))
        return passed

    def is_furthest(guard: Guard) -> bool:
        return measure(guard) == best[guard.label.definition]

    def rank(guard: Guard) -> tuple[int, ...]:
        is_mismatch = guard.outcome == UNSATISFIED and is_furthest(guard)
        return guard.in_constraint, is_mismatch, measure(guard), not is_label_test(marks, guard)

    best = {guard.label.definition: measure(guard) for guard in sorted({one.guard for one in failures}, key=measure)}
    kept = [one for one in failures if is_furthest(one.guard) or not one.guard.in_constraint]
    return sorted(kept, key=lambda one: rank(one.guard), reverse=True)
