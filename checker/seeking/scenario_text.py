"""Writes a recorded run as a scenario file (`checker.scenario`), which `precede check --scenario` can explore.

The scenario fixes the sends and, as far as its language can, the order of arrivals. The recorded run, up to its
violation, is one of the runs that follow it.

`arrive at D: X, Y` lets D receive Y only once X has arrived: D has delivered X, holds it, or must leave it waiting in
transit. A lost message never arrives, and a copy of a duplicated message can still be in transit after its delivery. So
such a line lists only messages whose order the recorded run obeys.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import replace

from ..errors import UsageError
from ..history import MessageId
from ..result import SendEvent
from ..trace import Trace
from ..trace.values import Value, printable
from .arrival_order import derive_arrival_orders


def format_scenario(trace: Trace, file: str = "FILE") -> str:
    """Return the scenario's text. Its header has the command that explores it, with `file` as the file name.

    Raises UsageError for a run without any send.
    """
    shown = replace(trace, steps=trace.steps[: trace.violated_after])
    names = _name_messages(shown)
    if not names:
        raise UsageError("the trace has no send, and a scenario needs one message or more")
    lines = [*_format_header(trace, file), f"processes {trace.bounds.processes}"]
    lines += _format_sends(shown, names)
    lines += [
        f"arrive at {p}: {', '.join(names[id] for id in order)}" for p, order in derive_arrival_orders(shown).items()
    ]
    return "\n".join(lines) + "\n"


def reading_arguments(trace: Trace) -> list[str]:
    """Return the model's readings as values for `--reading`."""
    return [f"{id}{letter}" for id, letter in sorted(trace.readings.items())]


def setting_arguments(trace: Trace) -> list[str]:
    """Return the model's parameters as values for `--set`, omitting empty lists, which are the default."""
    return [f"{name}={_format_setting(value)}" for name, value in sorted(trace.settings.items()) if value != []]


def _name_messages(trace: Trace) -> dict[MessageId, str]:
    """Name the messages m1, m2, ... in the order of their sends."""
    sends = [step.id for step in trace.steps if isinstance(step.event, SendEvent) and step.id is not None]
    return {id: f"m{number}" for number, id in enumerate(sends, 1)}


def _format_header(trace: Trace, file: str) -> Iterator[str]:
    if trace.violation is None:
        yield f"# A run of {printable(trace.model)}."
    else:
        violation = trace.violation
        yield f"# {printable(violation.property)} of {printable(trace.model)}: {printable(violation.explanation)}."
    words = ["precede", "check", *_model_arguments(trace), "--scenario", file, *_check_options(trace)]
    yield f"# {' '.join(shlex.quote(printable(word)) for word in words)}"


def _model_arguments(trace: Trace) -> list[str]:
    """Return the arguments of `precede check` that select the model or the program."""
    if trace.program is None:
        return [trace.model]
    merging = ["--merge-states"] if trace.program.merge_states else []
    return ["--program", trace.program.command, "--timers", str(trace.program.timers), *merging]


def _format_setting(value: Value) -> str:
    """Format a parameter for `--set`: a number, or sets such as 1,2;2,3."""
    if not isinstance(value, list):
        return str(value)
    return ";".join(",".join(map(str, part["set"])) for part in value if isinstance(part, dict))


def _check_options(trace: Trace) -> Iterator[str]:
    """Yield the options of `precede check` for everything that a scenario file cannot state."""
    bounds = trace.bounds
    yield from ("--channel", bounds.channel, "--self", bounds.self_addressed)
    for option, most in zip(("--duplicate", "--lose", "--crash", "--restart"), bounds.faults, strict=True):
        if most:
            yield from (option, str(most))
    if trace.violation is not None:
        yield from ("--property", trace.violation.property)
    for reading in reading_arguments(trace):
        yield from ("--reading", reading)
    for setting in setting_arguments(trace):
        yield from ("--set", setting)


def _format_sends(trace: Trace, names: dict[MessageId, str]) -> Iterator[str]:
    """Yield one line for each send, with the messages that its sender has delivered since its last send."""
    delivered: dict[int, dict[MessageId, None]] = {}
    for step in trace.steps:
        if isinstance(step.event, SendEvent) and step.message is not None and step.id is not None:
            sender = step.event.process
            known = [names[id] for id in delivered.pop(sender, {}) if id[0] != sender]
            to = ", ".join(map(str, sorted(step.message.dests)))
            yield f"{names[step.id]}: {sender} -> {to}" + (f" after {', '.join(known)}" if known else "")
        for id, at in step.delivered:
            delivered.setdefault(at, {})[id] = None
