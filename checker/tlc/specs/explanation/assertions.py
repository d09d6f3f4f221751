"""Says in which step an assertion fails, and with which values. TLC's counterexample ends before that step."""

import os
from collections.abc import Sequence

from ...traces.findings import Finding
from ...traces.tla_trace import TlaTrace
from ..checked_formulas import ASSERT
from ..syntax_tree import Level
from .actions import Assertion, Assignment, Guard, Label
from .brief import Explanation, compose
from .marks import Mark, Marks
from .origins import Origins, list_shown_variables
from .reader import read_findings


def describe_assertion(marks: Marks, trace: TlaTrace, printed: Sequence[Mark], origins: Origins) -> Explanation:
    """Return why an assertion fails in the last state, from the marks that the next-state action `printed` there."""
    place = os.path.basename(trace.failure.location) if trace.failure else ""
    failed = [mark for mark in printed if isinstance(mark.subject, Assertion)]
    # Without the translator's mapping, the places are those of labels, and match none.
    reported = next((one for one in failed if _locate(marks, one) == place), failed[0] if failed else None)
    assignments: dict[str, Assignment] = {}
    for mark in printed:
        subject = mark.subject
        if isinstance(subject, Label):
            assignments = {}
        elif isinstance(subject, Assignment):
            assignments |= dict.fromkeys(subject.variables, subject)
        elif isinstance(subject, Assertion) and mark is reported:
            why = _describe_values(marks, trace, subject, mark)
            earlier = [
                marks.cite_assignment(assignments[name].conjunct.node, "runs before it in that step")
                for name in subject.primed
                if name in assignments and name in list_shown_variables(marks, why)
            ]
            return Explanation(compose(why, [], [*earlier, *origins.list_setters(why)]), why, len(trace.actions))
    # One inside an expression, or in a call with primed arguments, has no print mark of its own, and ends TLC.
    last = printed[-1].subject if printed else None
    if isinstance(last, Guard) and marks.formulas.uses(ASSERT, last.node):
        why = [marks.cite(last.node, f"fails an assertion in {_name_step(marks, last, printed[-1])}")]
        return Explanation(why, why)
    return Explanation()


def _name_step(marks: Marks, conjunct: Guard, mark: Mark) -> str:
    step = f"{conjunct.label.fill(mark.case)} {conjunct.describe_bindings(mark.case)}".strip()
    process = marks.name_unit(conjunct.node, "process")
    return f"{step}, a step of the process {process}" if process else step


def _locate(marks: Marks, mark: Mark) -> str:
    assert isinstance(mark.subject, Assertion)
    return marks.locate(mark.subject.call.node).partition(" (")[0]


def _describe_values(marks: Marks, trace: TlaTrace, assertion: Assertion, mark: Mark) -> list[Finding]:
    """Return the report on the condition. In PlusCal, which has no primes, it says what a variable would be."""
    call, after = assertion.call, {**trace.states[-1], **dict(zip(assertion.primed, mark.value, strict=True))}
    lines = read_findings(mark.report, marks.reports.sites, [*trace.states, after], Level.ACTION)
    first, *others = lines or [marks.cite(call.node.operands[0], "is false")]
    step = _name_step(marks, call, mark)
    outcome = f"is false in {step}" + first.outcome.removeprefix("is false").replace(" for ", ", for ", 1)
    lines = [first._replace(outcome=outcome), *others]
    lines = [one._replace(step=None) if one.step == len(trace.states) else one for one in lines]
    return list(map(_drop_primes, lines)) if marks.is_translated(call.node) else lines


def _drop_primes(finding: Finding) -> Finding:
    parts = finding.expression.split('"')
    parts[::2] = [part.replace("'", "") for part in parts[::2]]
    expression, outcome = '"'.join(parts), finding.outcome
    if expression != finding.expression and not finding.location and outcome.startswith("is "):
        outcome = f"would be {outcome.removeprefix('is ')}"
    return finding._replace(expression=expression, outcome=outcome)
