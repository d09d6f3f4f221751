"""Builds counterexamples from violating runs: finds the offending process and message, and explains the violation.

A search gives only a schedule. It is executed on a `Run`, whose final state then yields a sentence such as "process 3
delivers 2.1 although 1.1, sent to it in the causal past of 2.1, is not delivered there".
"""

from collections import deque
from collections.abc import Mapping
from typing import Any

from precede.models import Message, Packet, Signal
from ..causal_past import Past, format_message_id, id_of
from ..external import ProgramState, excerpt
from ..model_calls.values import named_fields, stable_repr
from ..properties import NO_FAILURE_PROPERTY, UserProperty, decode_program_value, is_global, property_name
from ..property_functions import PARAMETERS_BY_KIND
from ..property_records import AGREEMENT, RECORDS, SEND_PROGRESS
from ..property_records.meanings import describe_copies, find_disagreement
from ..property_records.record import Finding
from ..result import Counterexample, Schedule
from . import Run, StepTaken
from .monitor import Monitor
from .violations import LoopMonitor, find_violation, is_violated_in_state

MAX_VALUE_CHARS = 300
"""The maximum number of characters shown of one value, or of one process's part of it."""


def explain_user_violation(item: UserProperty, values: Mapping[str, Any]) -> str:
    """Explain in one line that a user property returned False: its docstring, the process and the arguments."""
    text = f"{item.name} {'is true' if item.is_question else 'does not hold'}"
    if "process" in values:
        text += f" at process {values['process']}"
    if item.kind == "final-state":
        text += " at the end of this run"
    if item.words:
        text += f' ("{_truncate(item.words)}")'
    arguments = []
    for parameter in PARAMETERS_BY_KIND[item.kind]:
        if parameter in item.needs - {"model", "process"}:
            value = decode_program_value(values[parameter])
            if is_global(item):
                parts = (f"{_truncate(_format_value(part))} at process {p}" for p, part in enumerate(value, 1))
                arguments.append(f"{parameter} = {', '.join(parts)}")
            else:
                arguments.append(f"{parameter} = {_truncate(_format_value(value))}")
    return f"{text}; it saw {'; '.join(arguments)}" if arguments else text


def _format_value(value: Any) -> str:
    if isinstance(value, Message):
        return format_message_id(id_of(value))
    if isinstance(value, Packet | Signal):
        what = format_message_id(id_of(value.message)) if isinstance(value, Packet) else "a signal"
        return f"{what} from {value.sender} to {value.to} with {_format_value(value.control)}"
    if isinstance(value, Past):
        sent = ", ".join(map(format_message_id, sorted(each.id for each in value.sent)))
        delivered = ", ".join(f"{format_message_id(message)} at {at}" for message, at in sorted(value.delivered))
        return f"(sent {{{sent}}}, delivered {{{delivered}}})"
    if isinstance(value, frozenset | set):
        # The texts are sorted: the items may not be comparable, and the set's own order may differ between runs.
        return f"{{{', '.join(sorted(map(_format_value, value)))}}}"
    if isinstance(value, tuple):
        fields = [f"{field}=" for field in getattr(value, "_fields", ())] or [""] * len(value)
        return f"({', '.join(field + _format_value(part) for field, part in zip(fields, value, strict=True))})"
    if isinstance(value, list | deque):
        return f"[{', '.join(map(_format_value, value))}]"
    if isinstance(value, dict):
        return f"{{{', '.join(f'{_format_value(key)}: {_format_value(part)}' for key, part in value.items())}}}"
    if named := named_fields(value):
        return f"{type(value).__name__}({', '.join(f'{name}={_format_value(part)}' for name, part in named.items())})"
    return stable_repr(value)


def _truncate(text: str) -> str:
    return excerpt(text, MAX_VALUE_CHARS)


def replay_and_explain(run: Run, item: str | UserProperty, schedule: Schedule) -> Counterexample:
    """Execute `schedule` on the fresh `run`, and explain how its end violates the property `item`."""
    before = dict(run.locals)
    last: StepTaken | None = None
    for event in schedule:
        before = dict(run.locals)  # a copy, since `take` changes it
        last = run.take(event)
    if item is NO_FAILURE_PROPERTY:
        p, error = next(
            (p, s.failure) for p, s in run.states.items() if isinstance(s, ProgramState) and s.failure is not None
        )
        return Counterexample(schedule, f"the program fails at process {p}: {excerpt(error, 500)}", p)
    # A user's own property is evaluated again, for its arguments. The papers' claims have no `words`.
    if isinstance(item, UserProperty) and item.words is not None:
        monitor = Monitor((item,))
        violated = monitor.wrong_at_start(run) if last is None else monitor.wrong_after(run, before, last)
        if violated:
            values = monitor.refused[item.name]
            acting = getattr(last.event, "process", None) if last else None  # a joint step has no process
            return Counterexample(schedule, explain_user_violation(item, values), values.get("process", acting))
    return explain_violation(run, property_name(item), schedule, last)


def explain_lasso(run: Run, property: str, schedule: Schedule, stem: int) -> Counterexample:
    """Execute `schedule` on the fresh `run`, and explain how the loop after `stem` steps violates `property`."""
    loop = LoopMonitor(property)
    for event in schedule[:stem]:
        run.take(event)
    loop.observe(run, None)
    for event in schedule[stem:]:
        loop.observe(run, run.take(event))
    steps = len(schedule) - stem
    repeated = "step" if steps == 1 else f"{steps} steps"
    text = f"the last {repeated} can go on for ever, fairly, and"
    if property == SEND_PROGRESS.name:
        finding = Finding(f"the algorithm takes steps for ever, but {loop.refused[0]}", loop.refused[0].process)
    elif property == AGREEMENT.name and (disagreement := find_disagreement(run.deliveries, run.down)):
        has, lacks, message = disagreement.has, disagreement.lacks, id_of(disagreement.message)
        text += f" process {lacks} never delivers {format_message_id(message)}, which process {has} has delivered"
        finding = Finding(text, lacks, message)
    else:
        finding = describe_copies(f"{text} these are never delivered", run.undelivered())
    return Counterexample(schedule, *finding, loop=stem)


def find_first_violation(run: Run, schedule: Schedule, property: str) -> Counterexample | None:
    """Execute `schedule` in `run` up to the first violation of a safety property, and explain it; None if it holds."""
    for number, event in enumerate(schedule, 1):
        taken = run.take(event)
        if property in taken.wrong or is_violated_in_state(run, property):
            return explain_violation(run, property, schedule[:number], taken)
    return None


def explain_violation(run: Run, property: str, schedule: Schedule, last: StepTaken | None = None) -> Counterexample:
    """Explain the violation at the end of `run`, which has executed `schedule`. `last` is its last step; it may be
    omitted if no earlier step violates the property."""
    acting = getattr(schedule[-1], "process", None) if schedule else None
    if property in RECORDS and (finding := find_violation(run, RECORDS[property], acting, last)):
        return Counterexample(schedule, *finding)
    return Counterexample(schedule, f"{property} does not hold", acting)
