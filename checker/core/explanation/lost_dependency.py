"""Runs the `experiments` on a violation of causal order within a time limit, and describes what they found."""

import io
from collections.abc import Sequence
from contextlib import redirect_stderr
from types import FrameType

from precede.checker.support.errors import PrecedeError, Stop
from precede.checker.support.signals import deadline
from ..loading.prints import discard_prints
from ..property_records import CAUSAL_ORDER
from ..semantics import Run, StepTaken
from ..trace.data import Trace
from ..trace.explanation_data import MAX_LOSS_ROWS, LostDependency
from ..trace.value_changes import diff_values
from ..trace.values import (
    Value,
    as_struct,
    encode,
    format_fields,
    format_record,
    is_map,
    is_set,
    shorten,
    sort_key,
    unwrap_list,
)
from .experiments import Finding, find_loss
from .twins import FaultyRun

MAX_RUN_LENGTH = 100
"""The experiments take time in proportion to the square of a run's length."""
MAX_SECONDS = 20
"""They usually take milliseconds. This ends a call of the model that does not return."""
MAX_WHOLE_FIELD = 60
"""A field of up to so many characters is shown whole, which is clearer than the changes of its elements."""
MAX_ROW_LENGTH = 200


class _TimeIsUp(Stop):
    """The experiments have taken `MAX_SECONDS`."""


def find_lost_dependency(
    trace: Trace, start: Run, steps: Sequence[StepTaken], with_headers: bool
) -> LostDependency | None:
    """Return the step that experiments on the run from `start` through `steps` single out, with no `lines`.

    A finding about a header counts only `with_headers`: it explains nothing if no test has read one.
    """
    violation = trace.violation
    if violation is None or violation.property != CAUSAL_ORDER.name or start.calls.model.semantic:
        return None
    if trace.wrong_delivery is None or violation.before is None or len(steps) > MAX_RUN_LENGTH:
        return None
    early, receiver = trace.wrong_delivery

    def stop(frame: FrameType | None) -> None:
        raise _TimeIsUp

    try:
        with (
            discard_prints(),
            redirect_stderr(io.StringIO()),  # what the model prints here belongs to no step of the run
            start.calls.marks_apart(),
            deadline(stop) as limit,
        ):
            limit.set(MAX_SECONDS)
            finding = find_loss(real := FaultyRun(start, steps, receiver, early, violation.before))
    except PrecedeError, _TimeIsUp:
        return None
    return _describe(trace, finding, real) if finding and (with_headers or not finding.is_of_header) else None


def _describe(trace: Trace, finding: Finding, real: FaultyRun) -> LostDependency:
    kind, (step, process, _), names = finding.kind, finding.point, trace.names
    old, new = trace.state_before(step - 1, process), trace.state_before(step, process)
    if kind == "forgotten" and not any(
        map(_has_lost, *(_select_fields(state, finding.fields) for state in (old, new)))
    ):
        kind = "unprotected"
    processes = {"process": names.process(process), "receiver": names.process(real.receiver)}
    messages = {"early": names.message(real.early), "first": names.message(real.overtaken)}
    rows = [shorten(row, MAX_ROW_LENGTH) for row in _list_values(trace, finding, old, new)[:MAX_LOSS_ROWS]]
    observation = finding.observation.format(step=step, **processes, **messages)
    return LostDependency(kind, step, process, tuple(rows), (), observation)


def _list_values(trace: Trace, finding: Finding, old: Value, new: Value) -> list[str]:
    """Return rows that show the packet of a finding, or how its step changed the state from `old` to `new`."""
    step, _, transit = finding.point
    if trace.steps[step - 1].kind == "restart":
        return ["it restarts after a crash"]
    if finding.kind == "unforwarded":  # the changes of the state are beside the point
        others = [trace.names.place(packet.to) for packet in trace.steps[step - 1].packets]
        return [f"it transmits to {', '.join(others) or 'nobody'}"]
    if transit is not None:
        noun, to = "packet" if transit.message else "signal", trace.names.place(transit.packet.to)
        return [f"{noun} to {to}: {format_record(encode(transit.packet.control, classes=trace.stored_classes()))}"]
    changes = _list_changes(old, new, finding.fields, trace.first_index)
    changes = changes or _list_changes(old, new, (), trace.first_index)  # the keys of a dict may be no names
    return [f"{name}: {change}" for name, change in changes]


def _list_changes(old: Value, new: Value, fields: Sequence[str], first_index: int) -> list[tuple[str, str]]:
    """Return (name, change) for the changes in these top-level `fields` of a state, or in all if there are none."""
    before, after, changes = dict(format_fields(old)), dict(format_fields(new)), {}
    for name, change in diff_values(old, new, first_index):
        whole = name.partition("[")[0]
        if fields and whole.partition(".")[0] not in fields:
            continue
        if whole in before.keys() & after.keys() and max(len(before[whole]), len(after[whole])) <= MAX_WHOLE_FIELD:
            name, change = whole, f"{before[whole]} -> {after[whole]}"
        changes[name] = change
    return list(changes.items())


def _select_fields(state: Value, fields: Sequence[str]) -> list[Value]:
    named = as_struct(state)
    return [named[name] for name in fields if name in named] or [state]


def _has_lost(old: Value, new: Value) -> bool:
    """Return whether something was removed from a value: an item or a key is gone, or a number or a flag is lower."""
    old, new = unwrap_list(old), unwrap_list(new)
    if is_map(old) and is_map(new):
        old, new = ({sort_key(key): part for key, part in value["map"]} for value in (old, new))
    elif is_set(old) and is_set(new):
        return not set(map(sort_key, old["set"])) <= set(map(sort_key, new["set"]))
    if isinstance(old, dict) and isinstance(new, dict):
        return any(key not in new or _has_lost(part, new[key]) for key, part in old.items())
    if isinstance(old, list) and isinstance(new, list):
        is_kept = set(map(sort_key, old)) <= set(map(sort_key, new))
        return any(map(_has_lost, old, new)) if len(old) == len(new) else not is_kept or len(new) < len(old)
    return new < old if isinstance(old, int) and isinstance(new, int) else old is not None and old != new
