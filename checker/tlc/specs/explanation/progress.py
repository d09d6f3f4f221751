"""Says why a run is a deadlock, fails an assertion, or violates a liveness property and is fair.

All are explained in three steps:

1. The next-state action, the fairness conditions and the property are written again with print marks: print statements
   that tell which guard of which action is false, or which part of the property.
2. TLC evaluates them on the states of the counterexample. An *evaluation pass* is one such formula in a list of states.
3. `stuck_runs` or `assertions` turns what TLC has printed into lines.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from ...traces.findings import Finding
from ...traces.tla_trace import TlaTrace
from ..spec_tools import Search, Tools
from .actions import SUCCESSOR, ActionWriter, Attempts, read_attempts
from .assertions import describe_assertion
from .brief import Explanation, compose
from .companions import Callee
from .fairness import Loop, SpecificationWriter
from .marks import Mark, Marks, Scope
from .origins import Origins
from .passes import NoExplanation, NothingFalse, Pass, run_passes
from .reasons import Steps, read_history
from .relevance import Relevance
from .sites import write_if, write_sequence
from .stuck_runs import MAX_DETAILED_STATES, Lasso, describe_deadlock
from .temporal import Evaluation, PropertyWriter, UnsupportedFormula, Written

MAX_STEPS = 100
"""In how many of the last steps the assignments are traced."""
NOTHING_FALSE = "precede found no false part of it on this run"


def explain_assertion(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Return the step in which an assertion fails, and its values; nothing if TLC could not tell."""
    last, action = len(trace.actions), write_action(marks, marks_assertions=True)
    passes = {"failure": Pass(action, [last], is_action=True, has_details=True), **plan_assignments(action, trace)}
    printed = run_passes(tools, probe, marks, trace.states, passes)
    steps = read_history(marks, trace, printed)
    return describe_assertion(marks, trace, printed["failure"].get(last, []), steps.origins), steps


def explain_deadlock(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Return the first false guard of each action in the last state; nothing if TLC could not tell."""
    last = len(trace.actions)
    action = write_action(marks)
    passes = {
        "guards": Pass(action, [last], is_action=True),
        "values in guards": Pass(action, [last], is_action=True, has_details=True),
        **_plan_history(action, trace, stuck_from=last),
    }
    printed = run_passes(tools, probe, marks, trace.states, passes)
    attempts = read_with_details(printed["guards"].get(last, []), printed["values in guards"].get(last, []))
    steps = read_history(marks, trace, printed)
    if attempts.successors or not attempts.failures:
        return Explanation(), steps
    return describe_deadlock(marks, trace, attempts.failures, steps.origins, printed["earlier successors"]), steps


def explain_liveness(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Return where the property fails, why fairness allows that, and what blocks the other actions.

    A later part that TLC could not evaluate is left out. Raises NoExplanation if no part of the property is false.
    """
    if trace.loop is None:
        return _explain_prefix(tools, probe, marks, trace)
    on_loop = range(trace.loop, len(trace.actions) + trace.stutters)  # the indices of its states
    specification = SpecificationWriter(marks, _find_configured(marks, "SPECIFICATION"))
    properties = _write_properties(marks, trace)
    atoms = write_sequence(*(text for _, text in properties))
    enabled, covering = specification.write_enabled(), specification.write_covering()
    action = write_action(marks, specification)
    passes = {
        "property": Pass(atoms, range(on_loop.stop)),
        "guards": Pass(f"{action} /\\ {write_if(covering, 'TRUE')}", on_loop, is_action=True),
        "enabled fairness": Pass(enabled, on_loop),
        "first successors": Pass(action, [0], is_action=True),
        "values in guards": Pass(action, on_loop[:MAX_DETAILED_STATES], is_action=True, has_details=True),
        "values in property": Pass(atoms, on_loop, has_details=True),
        **_plan_history(action, trace, stuck_from=trace.loop),
    }
    printed = run_passes(tools, probe, marks, trace.states, passes)
    steps = read_history(marks, trace, printed)

    # For which case, and from which step, is the property false?
    if not printed["property"]:
        return Explanation(), steps
    evaluation = Evaluation(marks, trace, printed["property"], printed["values in property"])
    formula = next((one for one, _ in properties if not evaluation.evaluate(one)[0].value), None)
    if formula is None:
        raise NothingFalse(NOTHING_FALSE)
    findings = evaluation.explain(formula)
    if evaluation.evaluate(formula)[0].horizon < len(trace.states):  # neither the loop nor fairness has a part in it
        return _add_setters(findings, steps.origins), steps

    # Why does no action lead out of the loop?
    detailed = printed["values in guards"]
    attempts = {index: read_with_details(plain, detailed.get(index, [])) for index, plain in printed["guards"].items()}
    loop = Loop(specification, trace, attempts, printed["enabled fairness"])
    if not attempts or not loop.is_consistent:
        findings = [] if probe.config.names("VIEW") else findings  # the loop may close only in the VIEW
        return Explanation(compose(findings, [], []), findings), steps
    failures = (failure for attempt in attempts.values() for failure in attempt.failures)
    relevance = Relevance(marks, evaluation.goal, evaluation.witness, failures)
    initially_enabled = {one.action for one in read_attempts(printed["first successors"].get(0, [])).successors}
    lasso = Lasso(marks, trace, loop, relevance, steps.origins, initially_enabled)
    details = read_attempts(detailed.get(trace.loop, []))
    return lasso.describe(findings, evaluation.goal_findings, details, printed["earlier successors"]), steps


def _explain_prefix(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Explain a run without a loop, which a current TLC prints if every continuation violates the property."""
    properties, last = _write_properties(marks, trace), len(trace.actions)
    atoms = write_sequence(*(text for _, text in properties))
    passes = {"property": Pass(atoms, range(last + 1)), "values in property": Pass(atoms, [last], has_details=True)}
    printed = run_passes(tools, probe, marks, trace.states, passes | plan_assignments(write_action(marks), trace))
    steps = read_history(marks, trace, printed)
    for formula, _ in properties if printed["property"] else ():
        evaluation = Evaluation(marks, trace, printed["property"], printed["values in property"])
        if not (truth := evaluation.evaluate(formula)[0]).value and truth.horizon <= last:
            findings = evaluation.explain(formula)
            return _add_setters(findings, steps.origins), steps
    if printed["property"]:
        raise NothingFalse(NOTHING_FALSE)
    return Explanation(), steps


def _add_setters(findings: Sequence[Finding], origins: Origins) -> Explanation:
    reason = compose(findings, [], origins.list_setters(findings))
    return Explanation(reason, findings, origins.find_last_setter(findings))


def plan_assignments(action: str, trace: TlaTrace) -> dict[str, Pass]:
    """Return the passes for the assignments and the conditions in the steps of the run, the latest first.

    They are apart because a value in a report on a condition may be undefined, which ends TLC.
    """
    indices = range(len(trace.actions))[::-1][:MAX_STEPS]
    return {
        "assignments": Pass(action, indices, is_optional=True),
        "conditions": Pass(f"PrecedeSetConditions(TRUE) /\\ {action}", indices, is_optional=True, is_extra=True),
    }


def _plan_history(action: str, trace: TlaTrace, stuck_from: int) -> dict[str, Pass]:
    """Also look back at the actions that were enabled before the state with the index `stuck_from`."""
    earlier = Pass(action, range(stuck_from)[::-1][:MAX_DETAILED_STATES], is_action=True, is_optional=True)
    return {**plan_assignments(action, trace), "earlier successors": earlier}


def _find_configured(marks: Marks, keyword: str) -> Callee | None:
    """Return the definition that the configuration names after a keyword."""
    return marks.companions.find_named(next(iter(marks.companions.formulas.config.names(keyword)), ""))


def write_action(marks: Marks, specification: SpecificationWriter | None = None, marks_assertions: bool = False) -> str:
    """Return the next-state action with print marks, and with one for each successor."""
    return mark_successor(marks, write_next(marks, ActionWriter(marks, marks_assertions), specification))


def write_next(marks: Marks, writer: ActionWriter, specification: SpecificationWriter | None = None) -> str:
    """Return the next-state action of the configuration, as the writer writes it."""
    if callee := _find_configured(marks, "NEXT"):
        return writer.write_definition(callee)
    specification = specification or SpecificationWriter(marks, _find_configured(marks, "SPECIFICATION"))
    return specification.write_next(writer)


def mark_successor(marks: Marks, action: str) -> str:
    """Return an action that also prints each of its next states."""
    values = ", ".join(f"{name}'" for name in marks.tree.variables)
    return write_sequence(action, marks.write(SUCCESSOR, Scope(), f"<<{values}>>"))


def _write_properties(marks: Marks, trace: TlaTrace) -> list[Written]:
    """Return the violated property; or all, if TLC has not said which it is. Raises NoExplanation."""
    names, properties = marks.companions.formulas.config.names("PROPERTY"), []
    for name in [trace.failure.name] if trace.failure and trace.failure.name in names else names:
        if callee := marks.companions.find_named(name):
            with suppress(UnsupportedFormula):
                properties.append(PropertyWriter(marks).write_property(callee, name))
    if not properties:
        raise NoExplanation("precede cannot analyse its formula, and so found no false part of it")
    return properties


def read_with_details(plain: Sequence[Mark], *detailed: Sequence[Mark]) -> Attempts:
    """Return what the actions do in a state. The marks with reports may end early, at a value that is undefined."""
    attempts = read_attempts(plain)
    for marks in detailed:
        for index, (old, new) in enumerate(zip(attempts.failures, read_attempts(marks).failures, strict=False)):
            if (old.guard, old.mark.case) == (new.guard, new.mark.case):
                attempts.failures[index] = new
    return attempts
