"""Says why a longest run of a search goes no further: for a specification that follows a log, why that is rejected.

The reason is that of a deadlock, but such a specification has some habits of its own. It tests primed variables against
logged values. It may follow the log in a constraint, and use TLC's "level" as its index. And all actions but one stop
at the test of the entry's name, so the guard of that one must come first.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from itertools import pairwise

from ...traces.findings import MAX_REASON, Finding
from ...traces.tla_trace import TlaTrace
from ..checked_formulas import BEHAVIOUR, CONSTRAINTS
from ..nondeterminism import find_varying_operator
from ..spec_tools import Search, Tools
from ..syntax_tree import CONJUNCTIONS, Level, Node
from .actions import ActionWriter, Attempts, Failure, Guard
from .brief import MIN_ENTRY, Explanation, abridge
from .guards import iter_guard_findings
from .marks import Marks, indent
from .origins import MAX_VARIABLES, Origins
from .passes import Pass, run_passes
from .progress import mark_successor, plan_assignments, read_with_details, write_next
from .reasons import Steps, read_history
from .sites import write_sequence
from .stuck_runs import MAX_GUARDS, drop_repeated_values


def adapt_to_log(marks: Marks) -> None:
    """Let the reports show the parameters that bring logged values to a guard, and never the whole log.

    Let them also follow overrides, with which a specification fills in a generic module that reads the log.
    """
    formulas = marks.companions.formulas
    roots = formulas.roots(*BEHAVIOUR, *CONSTRAINTS, "POSTCONDITION")
    formulas.raise_levels(roots)
    marks.companions.follows_overrides = True
    nodes = list(formulas.walk(roots))
    indexed = (one for one in nodes if one.builtin in ("$FcnApply", "DOMAIN") or formulas.origin(one)[1] == "Len")
    tables = (table for one in indexed for table in one.operands[:1] if _is_constant_name(table))
    ranges = (one for one in nodes if formulas.origin(one)[1] == "..")  # as in 1..Len(Log)
    marks.reports.values.tables = {one.operator for one in (*tables, *ranges) if one.operator is not None}
    marks.reports.shows_parameters = True


def _is_constant_name(node: Node) -> bool:
    return node.level is Level.CONSTANT and not node.operands


def explain_dead_end(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Return the lines of `trace.why`, and then the false guards in the last state; nothing if TLC could not tell."""
    adapt_to_log(marks)
    last, action = len(trace.actions), write_next(marks, ActionWriter(marks, reports_primes=True))
    own_subjects = len(marks.subjects)
    constrained = mark_successor(marks, write_sequence(action, _write_constraints(marks)))
    of_constraints = {one for one in marks.subjects[own_subjects:] if isinstance(one, Guard)}
    values = Pass(constrained, [last], is_action=True, has_details=True)
    passes = {
        "guards": Pass(constrained, [last], is_action=True),
        "values in guards": values,
        # A report may read a primed variable that has no value yet, which ends TLC.
        "primed values": values._replace(formula=f"PrecedeSetPrimes(TRUE) /\\ {constrained}", is_extra=True),
        **plan_assignments(mark_successor(marks, action), trace),
    }
    printed = run_passes(tools, probe, marks, trace.states, passes)
    steps = read_history(marks, trace, printed)
    tries = (printed[name].get(last, []) for name in ("guards", "values in guards", "primed values"))
    attempts = read_with_details(*tries)
    if not attempts.failures and not attempts.successors:
        return Explanation(), steps
    return _describe(marks, trace, attempts, of_constraints, steps.origins), steps


def _write_constraints(marks: Marks) -> str:
    """Return the constraints on a step with print marks, except those that TLC may evaluate differently now."""
    formulas, writer, parts = marks.companions.formulas, ActionWriter(marks, reports_primes=True, assigns=False), []
    for keyword in CONSTRAINTS:
        is_on_step = keyword == "ACTION_CONSTRAINT"
        for callee in filter(None, map(marks.companions.find_named, formulas.config.names(keyword))):
            if not find_varying_operator(formulas, [callee.body], knows_level=is_on_step):
                parts.append(writer.write_definition(callee) if is_on_step else writer.write_after_step(callee))
    return write_sequence(*parts)


def _describe(
    marks: Marks, trace: TlaTrace, attempts: Attempts, of_constraints: set[Guard], origins: Origins
) -> Explanation:
    enabled = {one.action for one in attempts.successors}

    def list_guards(failures: Sequence[Failure], max_cases: int) -> list[Finding]:
        return drop_repeated_values(list(iter_guard_findings(marks, failures, trace.states, enabled, max_cases)))

    furthest, others = _split_by_progress(marks, attempts.failures, of_constraints)
    first = list_guards(furthest, MAX_VARIABLES)
    opening = [_describe_depth(trace), _describe_next_step(trace, attempts)]
    shown = [*abridge(first, MAX_GUARDS, "guard"), *abridge(list_guards(others, 1), MAX_REASON, "guard")]
    reason = [*abridge(trace.why, MAX_REASON // 2), *opening, *indent(shown), *origins.summarize(first)[:MIN_ENTRY]]
    _, sources = origins.explain(origins.slice_variables(first), first, MAX_VARIABLES)
    why = [*trace.why, *opening, *indent([*first, *list_guards(others, MAX_VARIABLES)]), *sources]
    return Explanation(reason, why, origins.find_last_setter(first))


def _describe_depth(trace: TlaTrace) -> Finding:
    if trace.deepest_states == 1:
        return Finding(outcome="TLC found only 1 state at this depth")
    count = f"TLC found {trace.deepest_states:,} states at this depth"
    return Finding(outcome=f"{count}; this run ends in one of them, and another may be the intended one")


def _describe_next_step(trace: TlaTrace, attempts: Attempts) -> Finding:
    step = f"step {len(trace.states)}"
    if not attempts.successors:
        return Finding(outcome=f"{step} cannot be taken:")
    possible = f"a {step} is possible, but TLC found no deeper state"
    return Finding(outcome=f"{possible}; other steps cannot be taken:" if attempts.failures else possible)


def _split_by_progress(
    marks: Marks, failures: Sequence[Failure], of_constraints: set[Guard]
) -> tuple[list[Failure], list[Failure]]:
    """Return the failures that come after the most true conjuncts, and the others in that order.

    A constraint is tried on every successor. Of each of its actions, only the attempts that got furthest count.
    """

    @cache
    def count_conjuncts(node: Node) -> int:
        if node.builtin in CONJUNCTIONS:
            return sum(map(count_conjuncts, node.operands))
        if node.tag in ("LetInNode", "LabelNode"):
            return count_conjuncts(node.body)
        callee = marks.companions.find_callee(node)
        return count_conjuncts(callee.body) if callee else 1

    @cache
    def measure(guard: Guard) -> tuple[bool, int]:
        passed = 0
        for parent, child in pairwise(guard.path):
            if parent.builtin in CONJUNCTIONS:
                conjuncts = parent.flatten(CONJUNCTIONS)
                passed += sum(map(count_conjuncts, conjuncts[: conjuncts.index(child)]))
        return guard in of_constraints, passed

    furthest, others, best = list[Failure](), list[Failure](), dict[Node, tuple[bool, int]]()
    for failure in sorted(failures, key=lambda one: measure(one.guard), reverse=True):
        guard, progress = failure.guard, measure(failure.guard)
        if best.setdefault(guard.label.definition, progress) == progress or guard not in of_constraints:
            (furthest if progress == max(best.values()) else others).append(failure)
    return furthest, others
