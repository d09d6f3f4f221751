"""Select the parts of states that the page marks for an explanation (app/faults.js)."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from precede.checker.core.causal_past import MessageId
from precede.checker.core.explanation.reason_text import Explanation
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.value_changes import diff_values


def encode_reads(trace: Trace, explanations: Sequence[Explanation]) -> dict[str, Any] | None:
    """Return what the first deciding test read at a `process` in a `step`, as `parts` such as "clock[2] = 1"."""
    # An explanation counts indices from 0, so its names are those of the page only if that does too.
    if not explanations or trace.first_index or explanations[0].tested is None:
        return None
    first = explanations[0]
    lines = (line for section in first.chain for line in section.lines)
    parts = [part for line in lines if line.role == "test" and not line.is_uncertain for part in line.parts]
    return {"process": first.process, "step": first.tested, "parts": parts}


def encode_wrong_parts(trace: Trace) -> dict[str, Any] | None:
    """Return the `parts` of the state of a `process` that are wrong from a `step` on, and a `note` on them.

    The experiments only single out a step, whose changes may all be right. A number counts as wrong if the process
    raised it when it learned of the overtaken message, and this step has taken that back.
    """
    loss, overtaken = trace.lost_dependency, trace.violation and trace.violation.before
    if not (loss and overtaken and loss.observation and loss.kind == "forgotten"):
        return None
    learned = _find_learning_step(trace, overtaken, loss.process)
    if learned is None or learned >= loss.step:
        return None
    first, later = (_list_number_changes(trace, step, loss.process) for step in (learned, loss.step))
    undone = [name for name, (old, new) in later.items() if name in first and new < first[name][1] <= old]
    parts = [name for name in undone if first[name][0] < first[name][1]]
    note = f"Step {learned} raised the marked part, and step {loss.step} took that back."
    return {"process": loss.process, "step": loss.step, "parts": parts, "note": note} if parts else None


def _find_learning_step(trace: Trace, message: MessageId, process: int) -> int | None:
    """Return the step, from 1, with which the send of a message enters the causal past of a process."""
    knows = defaultdict[int | None, bool](bool)
    carriers = {message}  # the messages that have it in their past
    for number, step in enumerate(trace.steps, 1):
        if step.is_send and step.id and (step.id == message or knows[step.process]):
            knows[step.process] = True
            carriers.add(step.id)
        for delivered, at in step.delivered:
            knows[at] |= delivered in carriers
        if knows[process]:
            return number
    return None


def _list_number_changes(trace: Trace, step: int, process: int) -> dict[str, tuple[int, int]]:
    """Return the old and the new value of each integer that a step changes. A missing entry counts as 0."""
    changes = diff_values(trace.state_before(step - 1, process), trace.state_before(step, process), trace.first_index)
    matches = ((name, re.fullmatch(r"(?:(-?\d{1,18}) ->|new:) (-?\d{1,18})", change)) for name, change in changes)
    return {name: (int(found[1] or 0), int(found[2])) for name, found in matches if found}
