"""Says why a run cannot go on, fails an assertion, or violates a liveness property and is fair.

All are explained in three steps:

1. The next-state action, the fairness conditions and the property are written again with print marks: print statements
   that tell which guard of which action is false, or which part of the property.
2. TLC evaluates them on the states of the counterexample. An *evaluation pass* is one such formula in a list of states.
3. `stuck_runs` or `assertions` turns what TLC has printed into lines.
"""

from collections.abc import Sequence
from contextlib import suppress

from ...traces.tla_trace import TlaTrace
from ..spec_tools import Search, Tools
from .actions import SUCCESSOR, ActionWriter, Attempts, Failure, read_attempts
from .assertions import describe_assertion
from .brief import Explanation, compose
from .companions import Callee
from .dead_ends import adapt_to_log, write_constraints
from .fairness import Loop, SpecificationWriter
from .marks import Marks, Scope
from .passes import NoExplanation, NothingFalse, Pass, Printed, PropertyTrue, run_passes
from .reasons import Steps, read_history
from .relevance import Relevance
from .sites import write_if, write_sequence
from .stuck_runs import MAX_DETAILED_STATES, Lasso, describe_dead_end
from .temporal import Evaluation, PropertyWriter, UnsupportedFormula, Written

MAX_STEPS = 100
"""In how many of the last steps the assignments are traced."""


def explain_assertion(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Return the step in which an assertion fails, and its values; nothing if TLC could not tell."""
    last, action = len(trace.actions), write_action(ActionWriter(marks, marks_assertions=True))
    passes = {"failure": Pass(action, [last], is_action=True, has_details=True), **plan_assignments(action, trace)}
    printed = run_passes(tools, probe, marks, trace.states, passes)
    steps = read_history(marks, trace, printed)
    return describe_assertion(marks, trace, printed["failure"].get(last, []), steps.origins), steps


def explain_dead_end(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Return the first false guard of each action in a deadlock, or after a longest run; nothing if that is unknown."""
    last, is_longest = len(trace.actions), bool(trace.deepest_states)
    adapt_to_log(marks, is_certain=is_longest)
    step = _write_next(ActionWriter(marks, reports_primes=True))
    constrained = _mark_successor(marks, write_sequence(step, write_constraints(marks) if is_longest else "TRUE"))
    passes = _plan_guards(constrained, [last]) | _plan_history(_mark_successor(marks, step), trace, stuck_from=last)
    printed = run_passes(tools, probe, marks, trace.states, passes)
    attempts, steps = _read_guards(printed, last), read_history(marks, trace, printed)
    if (attempts.successors and not is_longest) or not (attempts.successors or attempts.failures):
        return Explanation(), steps
    return describe_dead_end(marks, trace, attempts, steps.origins, printed["earlier successors"], trace.why), steps


def explain_liveness(tools: Tools, probe: Search, marks: Marks, trace: TlaTrace) -> tuple[Explanation, Steps]:
    """Return where the property fails, why fairness allows that, and what blocks the other actions.

    A later part that TLC could not evaluate is left out. Raises NoExplanation if no part of the property is false.
    """
    # A current TLC prints no loop if every continuation violates the property. The last state then stands for it.
    last = len(trace.actions)
    start = last if trace.loop is None else trace.loop
    on_loop = range(start, max(last, start + 1))  # the indices of its states
    adapt_to_log(marks)
    specification = SpecificationWriter(marks, _find_configured(marks, "SPECIFICATION"))
    properties = _write_properties(marks, trace)
    atoms = write_sequence(*(text for _, text in properties))
    enabled, covering = specification.write_enabled(), specification.write_covering()
    action = write_action(ActionWriter(marks, reports_primes=True))
    passes = {
        "property": Pass(atoms, range(on_loop.stop)),
        **_plan_guards(action, on_loop, covering),
        "enabled fairness": Pass(enabled, on_loop),
        "first successors": Pass(action, [0], is_action=True),
        "values in property": Pass(atoms, on_loop, has_details=True),
        **_plan_history(action, trace, stuck_from=start),
    }
    printed = run_passes(tools, probe, marks, trace.states, passes)
    steps = read_history(marks, trace, printed)

    # For which case, and from which step, is the property false?
    if not printed["property"]:
        return Explanation(), steps
    evaluation = Evaluation(marks, trace, printed["property"], printed["values in property"])
    false = [one for one, _ in properties if not evaluation.evaluate(one)[0].value]
    formula = next(
        (one for one in false if trace.loop is not None or evaluation.evaluate(one)[0].horizon <= last), None
    )
    if formula is None:
        is_true = not false and len(properties) == len(_list_suspects(marks, trace))
        raise (PropertyTrue if is_true else NothingFalse)("precede found no false part of it on this run")
    findings = evaluation.explain(formula)
    if evaluation.evaluate(formula)[0].horizon < len(trace.states):  # neither the loop nor fairness has a part in it
        reason = compose(findings, [], steps.origins.list_setters(findings))
        return Explanation(reason, findings, steps.origins.find_last_setter(findings)), steps

    # Why does no action lead out of the loop?
    attempts = {index: _read_guards(printed, index) for index in printed["guards"]}
    loop = Loop(specification, trace, attempts, printed["enabled fairness"])
    if not attempts or not loop.is_consistent:
        findings = [] if probe.config.names("VIEW") else findings  # the loop may close only in the VIEW
        return Explanation(compose(findings, [], []), findings), steps
    failures = (failure for attempt in attempts.values() for failure in attempt.failures)
    relevance = Relevance(marks, evaluation.goal, evaluation.witness, failures)
    initially_enabled = {one.action for one in read_attempts(printed["first successors"].get(0, [])).successors}
    lasso = Lasso(marks, trace, loop, relevance, steps.origins, initially_enabled)
    details = read_attempts(printed["values in guards"].get(start, []))
    return lasso.describe(findings, evaluation.goal_findings, details, printed["earlier successors"]), steps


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
    return marks.companions.find_named(next(iter(marks.formulas.config.names(keyword)), ""))


def write_action(writer: ActionWriter) -> str:
    """Return the next-state action with print marks, and with one for each successor."""
    return _mark_successor(writer.marks, _write_next(writer))


def _write_next(writer: ActionWriter) -> str:
    if callee := _find_configured(writer.marks, "NEXT"):
        return writer.write_definition(callee)
    return SpecificationWriter(writer.marks, _find_configured(writer.marks, "SPECIFICATION")).write_next(writer)


def _mark_successor(marks: Marks, action: str) -> str:
    """Return an action that also prints each of its next states."""
    values = ", ".join(f"{name}'" for name in marks.tree.variables)
    return write_sequence(action, marks.write(SUCCESSOR, Scope(), f"<<{values}>>"))


def _list_suspects(marks: Marks, trace: TlaTrace) -> Sequence[str]:
    """Return the name of the violated property; or of all, if TLC has not said which it is."""
    names = marks.formulas.config.names("PROPERTY")
    return [trace.failure.name] if trace.failure and trace.failure.name in names else names


def _write_properties(marks: Marks, trace: TlaTrace) -> list[Written]:
    """Return those of the suspected properties that precede can evaluate. Raises NoExplanation if there is none."""
    properties = []
    for name in _list_suspects(marks, trace):
        if callee := marks.companions.find_named(name):
            with suppress(UnsupportedFormula):
                properties.append(PropertyWriter(marks).write_property(callee, name))
    if not properties:
        raise NoExplanation("precede cannot analyse its formula, and so found no false part of it")
    return properties


def _plan_guards(action: str, indices: Sequence[int], covering: str = "TRUE") -> dict[str, Pass]:
    """Return the passes for the false guards in some states. They are apart because an undefined value ends TLC."""
    values = Pass(action, indices[:MAX_DETAILED_STATES], is_action=True, has_details=True)
    return {
        "guards": Pass(write_sequence(action, write_if(covering, "TRUE")), indices, is_action=True),
        "values in guards": values,
        "next values": values._replace(formula=f"PrecedeSetDetail(FALSE) /\\ PrecedeSetPrimes(TRUE) /\\ {action}"),
    }


def _read_guards(printed: dict[str, Printed], index: int) -> Attempts:
    """Return what the actions do in a state. The marks with reports may end early, at a value that is undefined."""
    attempts = read_attempts(printed["guards"].get(index, []))
    for name in ("next values", "values in guards"):
        detailed = read_attempts(printed[name].get(index, [])).failures
        for number, ((guard, mark), new) in enumerate(zip(attempts.failures, detailed, strict=False)):
            if (guard, mark.case) == (new.guard, new.mark.case):
                attempts.failures[number] = Failure(guard, mark._replace(report=mark.report + new.mark.report))
    return attempts
