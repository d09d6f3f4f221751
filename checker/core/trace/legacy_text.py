"""Fills the fields that an older trace lacks from its text, when it is parsed.

This is the only module that reads the wording of a trace, such as "... fails in step 3: receive 1.2 at 2". Its patterns
are those of earlier releases, and must not follow later changes of wording.
"""

import re
from dataclasses import replace

from ..external import NO_FAILURE
from ..property_records.meanings import QUIESCENT
from .data import COMPARE_SOURCE, FailingStep, Trace, Violation

ABLATION_SOURCE = "precede ablate, without "
"""The `source` of a run with a step removed, before the label of that step."""
OLD_QUIESCENT = "nothing can happen any more"
"""How releases up to 0.15 began to explain a stuck run. It overlooks that new sends are possible."""


def fill_missing_fields(trace: Trace) -> Trace:
    """Return the trace as this release would have recorded it, as far as its text tells."""
    if trace.removed_step is None and trace.source.startswith(ABLATION_SOURCE):
        trace = replace(trace, removed_step=trace.source.removeprefix(ABLATION_SOURCE))
    if trace.sides is None and trace.source == COMPARE_SOURCE:
        first, _, second = trace.model.partition(" and ")
        trace = replace(trace, sides=(first, second))
    if trace.violation is None:
        return trace
    violation = replace(trace.violation, explanation=trace.violation.explanation.replace(OLD_QUIESCENT, QUIESCENT))
    if trace.is_of_replicas:
        violation = _fill_violation_of_replicas(violation)
    elif violation.property == NO_FAILURE and violation.process is None and violation.failing_step is None:
        violation = replace(violation, failing_step=_parse_failing_step(violation.explanation, trace.bounds.processes))
    return replace(trace, violation=violation)


def _fill_violation_of_replicas(violation: Violation) -> Violation:
    if violation.property == NO_FAILURE and violation.replica_error is None:
        error = violation.explanation.partition(" fails: ")[2].partition("; before step")[0]
        return replace(violation, replica_error=error or None)
    is_about_step = violation.explanation.startswith(f"{violation.property} is false for the last step")
    if is_about_step and violation.about_last_step is None:
        return replace(violation, about_last_step=True)
    return violation


def _parse_failing_step(explanation: str, processes: int) -> FailingStep | None:
    """Return the step in which the model fails, if the explanation names one."""
    found = re.search(r" fails in step \d+: (.*)", explanation, re.DOTALL)
    if found is None:
        return None
    label = found[1]
    received = re.match(r"receive (\d{1,7})\.(\d{1,7})", label)
    place = re.search(r"(?: at|process) (\d\d?)\b", label)
    message = (int(received[1]), int(received[2])) if received else None
    process = int(place[1]) if place and 1 <= int(place[1]) <= processes else None
    return FailingStep(label, message, process)
