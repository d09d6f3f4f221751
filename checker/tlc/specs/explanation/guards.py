"""Turns the false guards of a state, and the conditions of its IFs, into lines of an explanation with their values."""

import re
from collections import defaultdict
from collections.abc import Container, Iterator, Sequence
from contextlib import suppress

from precede.checker.support.progress import join_with_and
from ...common.values import TlaParseError, parse_value
from ...traces.findings import MAX_NAME, Finding, shorten
from ...traces.tla_trace import State
from ..pluscal_map import ALGORITHM
from ..syntax_tree import Node
from .actions import CONDITION, EMPTY, FALSE, UNSATISFIED, Action, Branching, Failure, Guard, quote_bounds
from .marks import Mark, Marks, indent

PROGRAM_COUNTER = re.compile(r'(\\A self \\in ProcSet ?: )?pc(\[.*\])? = "\w+"')
MAX_NAMES = 4
MAX_CASES = 4
"""For how many cases of one guard the values are shown. A first guard, which says less, gets one if others follow."""

NamesByReport = dict[tuple[Finding, ...], list[str]]
"""For each report on a guard, the actions for which it was made."""


def iter_guard_findings(
    marks: Marks,
    failures: Sequence[Failure],
    states: Sequence[State],
    idle: Container[Action] = (),
    max_cases: int = MAX_CASES,
) -> Iterator[Finding]:
    """Yield each guard with its values in the last of the `states`. Cases with the same values share their lines.

    The `idle` actions are enabled, so their guards block only a branch.
    """
    by_guard: dict[tuple[Node, Node], list[Failure]] = defaultdict(list)
    for failure in failures:
        by_guard[failure.guard.node, failure.guard.label.definition].append(failure)
    at_other_label: list[str] = []
    has_later_guards = any(failure.guard.rank for failure in failures)
    for group in by_guard.values():
        guard = group[0].guard
        cases: NamesByReport = defaultdict(list)
        for failure in _sort_cases(marks, group):
            named = dict(failure.guard.scope.names) if guard.outcome == FALSE else {}  # their values name the case
            causes = marks.read_causes(failure.mark, states)
            report = tuple(one for one in causes if one.depth != 1 or one.location or one.expression not in named)
            cases[report].append(_name_case(failure, idle))
        if is_label_test(marks, guard):  # a process is at one label, so this stops most actions
            at_other_label += [name for names in cases.values() for name in names]
        else:
            limit = 1 if has_later_guards and not guard.rank else max_cases
            yield from _iter_cases(marks, guard, _merge_single_values(cases), limit)
    if at_other_label:
        yield Finding(outcome=f"the process is at another label for {join_some(at_other_label)}")


def _sort_cases(marks: Marks, failures: Sequence[Failure]) -> Sequence[Failure]:
    r"""Under `\E Q \in SUBSET S`, put the largest sets first. TLC begins with {}, which is furthest from a quorum."""
    sets = [one for node in failures[0].guard.path[:-1] for one in node.sets]
    if not any(node.builtin == "SUBSET" for node in marks.formulas.walk(sets)):
        return failures
    return sorted(failures, key=lambda one: -sum(map(_count_members, one.mark.case)))


def _count_members(value: str) -> int:
    """Return the size of a set, given as TLC prints it; 0 for any other value."""
    with suppress(TlaParseError):
        if isinstance(parsed := parse_value(value), frozenset):
            return len(parsed)
    return 0


def _name_case(failure: Failure, idle: Container[Action]) -> str:
    """Return words such as "`Send(1)` for m = 2"."""
    name = f"another alternative of {failure.action}" if failure.action in idle else str(failure.action)
    return f"{name} {failure.guard.describe_bindings(failure.mark.case)}".strip()


def _iter_cases(marks: Marks, guard: Guard, cases: NamesByReport, limit: int) -> Iterator[Finding]:
    for report, names in list(cases.items())[:limit]:
        role = f"a {'conjunct' if guard.outcome == UNSATISFIED else 'guard'} of {join_some(names)}"
        if report and guard.outcome == FALSE:  # the report begins with the guard itself
            end = next((n for n, one in enumerate(report) if one.role == CONDITION), len(report))
            yield from (report[0]._replace(role=role), *report[1:end], *indent(report[end:]))
        else:
            text = quote_bounds(marks, guard.node) if guard.outcome == EMPTY else marks.companions.abridge(guard.node)
            yield from (Finding(0, marks.locate(guard.node), role, text, guard.outcome), *indent(report))
    unshown_cases = list(cases.values())[limit:]
    others = [name for names in unshown_cases for name in names]
    if others:
        yield Finding(1, outcome=f"likewise for {join_some(others)}")


def _merge_single_values(cases: NamesByReport) -> NamesByReport:
    """Put the cases under one line if each reads just one part of a variable, such as `stage[1]`."""
    if len({report[:1] for report in cases}) > 1 or any(len(one) != 2 or one[1].step is None for one in cases):
        return cases
    heading, values = next(iter(cases))[0], [value for _, value in cases]
    more = [Finding(1, outcome=f"and {len(values) - MAX_NAMES:,} more")] if values[MAX_NAMES:] else []
    return {(heading, *values[:MAX_NAMES], *more): [name for names in cases.values() for name in names]}


def iter_branch_findings(
    marks: Marks, branchings: Sequence[tuple[Branching, Mark]], states: Sequence[State]
) -> Iterator[Finding]:
    """Yield each condition with its values in the last of the `states`, and the innermost branches that they choose."""
    conditions = {branching.node for branching, _ in branchings}
    for branching, mark in branchings:
        if causes := marks.read_causes(mark, states):
            yield from (causes[0]._replace(role="its condition"), *causes[1:])
            branch = branching.branches[0 if mark.value else 1]
            if conditions.isdisjoint(branch.iter()):
                yield marks.cite(branch, "is chosen", role="so this branch")


def is_label_test(marks: Marks, guard: Guard) -> bool:
    """Return whether a guard is the `pc[self] = "label"` of a PlusCal translation."""
    text = marks.companions.workspace.modules[guard.node.span.module].text
    is_test = guard.rank == 0 and PROGRAM_COUNTER.fullmatch(marks.companions.abridge(guard.node))
    return bool(is_test and ALGORITHM.search(text))


def join_some(names: Sequence[str], limit: int = MAX_NAMES) -> str:
    """Return the first few of the different names, and the number of the others. Of long names, fewer are given."""
    names = [shorten(name, MAX_NAME) for name in dict.fromkeys(names)]
    count = len(names) if len(names) <= limit else limit - 1
    while sum(map(len, names[:count])) > 1.5 * MAX_NAME:
        count -= 1
    return join_with_and([*names[:count], f"{len(names) - count:,} more"] if names[count:] else names)
