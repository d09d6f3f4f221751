"""Puts a reason together from the false formula and from what is known of the steps, and adds it to the trace."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ...traces.findings import MAX_REASON, Finding, limit_findings
from ...traces.tla_trace import TlaTrace
from .brief import Explanation, abridge
from .marks import Marks, indent
from .origins import MAX_ASSIGNMENTS, Origins
from .passes import Printed
from .step_conditions import StepConditions

MAX_ALL_DISJUNCTS = 8
"""An action property whose whole explanation is this short, as that of `x' > x \\/ x' = 0`, keeps all its disjuncts."""
NAMED_STEP = re.compile(r"\b(?:in|by) step (\d{1,9})")


class Steps(NamedTuple):
    """What is known of the steps of a run: their assignments, and the conditions that they passed."""

    origins: Origins
    conditions: StepConditions


def read_history(marks: Marks, trace: TlaTrace, printed: dict[str, Printed]) -> Steps:
    """Read the evaluation passes of `plan_assignments`, which may be missing."""
    origins = Origins(marks, trace, printed.get("assignments", {}))
    return Steps(origins, StepConditions(marks, trace, printed.get("conditions", {}), origins))


def build_reason(findings: Sequence[Finding], nearest: Sequence[Finding], origins: Origins, last: int) -> list[Finding]:
    """Return the short form of the report on an invariant or an action property, with the assignments to its values.

    `nearest` has the lines on the disjunct of an action property that comes nearest to the `last` step, if any.
    """
    false = [one for one in findings if one.depth or one.location or one.expression]
    is_choice = bool(nearest) and len(false) > MAX_ALL_DISJUNCTS
    whole, limit, noun = (nearest, 2 * MAX_REASON, "conjunct") if is_choice else (false, MAX_REASON, "alternative")
    shown = abridge(whole, limit, noun)
    setters = origins.list_last_updates(shown) if is_choice else origins.list_setters(shown)
    # The last step made the formula false. If no value names that step, it changed a value that names none.
    if not is_choice and all(one.step != last for one in false):
        setters = origins.list_last_updates([one for one in shown if one.step is None], only_changes=True) + setters
    cited = [*setters[:MAX_ASSIGNMENTS], *(() if is_choice else origins.list_missed_updates(shown))]
    return [*abridge(whole, limit, noun, beside=cited), *cited]


def add_explanation(trace: TlaTrace, explanation: Explanation, steps: Steps) -> TlaTrace:
    """Return the trace with its explanation, and with the lines, conditions and assignments of its steps."""
    reason, why, cause = explanation
    for heading, lines in steps.conditions.describe([cause, *_list_named_steps(reason)]):
        shortened = abridge(lines, MAX_REASON, "condition")
        reason = [*reason, heading, *indent(shortened)]
        why = why if shortened == lines else [*why, heading, *indent(lines)]
    return replace(
        trace,
        reason=limit_findings(reason),
        why=limit_findings(why),
        executed=steps.origins.list_executed_lines(),
        conditions={step: limit_findings(lines) for step, lines in steps.conditions.list_all().items()},
        assignments={step: limit_findings(lines) for step, lines in steps.origins.list_all().items() if lines},
    )


def _list_named_steps(reason: Sequence[Finding]) -> list[int]:
    """Return the steps that a reason names, the latest first."""
    in_words = (int(number) for one in reason for number in NAMED_STEP.findall(one.outcome))
    return sorted({*in_words, *(one.step for one in reason if one.step)}, reverse=True)
