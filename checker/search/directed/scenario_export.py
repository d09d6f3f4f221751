"""Writes a recorded run as a scenario file, so that a user can edit a counterexample and ask "what if".

The scenario fixes the sends and, as far as its language can, the order of arrivals:

    processes 3
    m1: 1 -> 2, 3
    m2: 2 -> 3 after m1
    arrive at 3: m2, m1

The recorded run, up to its violation, is one of the runs that follow the scenario; `require_reproduced` checks that.

`arrive at D: X, Y` lets D receive Y only once X has arrived: D has delivered X, holds it, or must leave it waiting in
transit. A lost message never arrives, and a copy of a duplicated message can still be in transit after its delivery. So
such a line lists only messages whose order the recorded run obeys.
"""

from collections.abc import Iterator
from dataclasses import replace

from precede.checker.core.causal_past import MessageId, id_of
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import select_properties
from precede.checker.core.result import SendEvent
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.core.semantics import Run
from precede.checker.core.trace.data import Delivery, Trace, TracePacket
from precede.checker.core.trace.lifetimes import in_transit_at_end, update_in_transit
from precede.checker.core.trace.replay import load_trace_model
from precede.checker.core.trace.values import Value, printable
from precede.checker.support.errors import PrecedeError, UsageError
from precede.checker.support.shell import format_command
from precede.models.references import split_file_reference
from .intents import build_script, replay_script

MAX_STATES, MAX_SECONDS = 20_000, 10.0
"""Limits for the search that checks whether the model raises an error in another run of the scenario."""

Receipts = dict[MessageId, set[MessageId]]
"""The messages that one process has received, in that order, each with those that had arrived before it."""


def format_scenario(trace: Trace, file: str = "FILE") -> str:
    """Return the scenario's text. Its header has the command that explores it, with `file` as the file name.

    Raises UsageError for a run without any send, and for an excerpt.
    """
    trace.require_all_steps()
    prefix = replace(trace, steps=trace.steps[: trace.violated_after])
    sends = [step.id for step in prefix.steps if step.is_send and step.id is not None]
    names = {id: f"m{number}" for number, id in enumerate(sends, 1)}
    if not names:
        raise UsageError("the trace has no send, and a scenario needs one message or more")
    lines = [*_format_header(trace, file), f"processes {trace.bounds.processes}"]
    lines += _format_sends(prefix, names)
    for process, order in derive_arrival_orders(prefix).items():
        lines.append(f"arrive at {process}: {', '.join(names[id] for id in order)}")
    return "\n".join(lines) + "\n"


def reading_arguments(trace: Trace) -> list[str]:
    """Return the model's readings (chosen interpretations of its paper's ambiguous steps) as `--reading` values."""
    return [f"{id}{letter}" for id, letter in sorted(trace.readings.items())]


def setting_arguments(trace: Trace) -> list[str]:
    """Return the model's parameters as values for `--set`, omitting empty lists, which are the default."""
    return [f"{name}={_format_setting(value)}" for name, value in sorted(trace.settings.items()) if value != []]


def _format_header(trace: Trace, file: str) -> Iterator[str]:
    if trace.violation is None:
        yield f"# A run of {printable(trace.model)}."
    else:
        violation = trace.violation
        yield f"# {printable(violation.property)} of {printable(trace.model)}: {printable(violation.explanation)}."
    words = ["precede", "check", *_model_arguments(trace), "--scenario", file, *_check_options(trace)]
    yield f"# {printable(format_command(*words))}"


def _model_arguments(trace: Trace) -> list[str]:
    """Return the arguments of `precede check` that select the model or the program."""
    if trace.program is None:
        return [trace.model]
    merging = ["--merge-states"] if trace.program.merge_states else []
    merging += ["--atomic"] if trace.program.atomic else []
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
    if bounds.cuts_sends:
        yield "--partial-sends"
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
            known = [names[p, number] for p, number in delivered.pop(sender, {}) if p != sender]
            to = ", ".join(map(str, sorted(step.message.dests)))
            yield f"{names[step.id]}: {sender} -> {to}" + (f" after {', '.join(known)}" if known else "")
        for id, at in step.delivered:
            delivered.setdefault(at, {})[id] = None


def derive_arrival_orders(trace: Trace) -> dict[int, tuple[MessageId, ...]]:
    """Return for each process an order of arrival that the run obeys.

    Received messages come first, in the order of receipt, then the others. Processes with fewer than two messages to
    order are left out.
    """
    sends = [step.message for step in trace.steps if step.is_send and step.message is not None]
    pending = {(packet.message, packet.to) for packet in in_transit_at_end(trace)}
    orders = {}
    for process, receipts in _collect_receipts(trace).items():
        sent = [id_of(message) for message in sends if process in message.dests]
        received = [message for message in receipts if message in sent]
        if trace.bounds.channel == "fifo":
            order = _fifo_order(received, sent)
            ordered = order if _consistent_subsequence(receipts, order) == order else []
        else:
            still_in_transit = [message for message in sent if (message, process) in pending]
            ordered = _consistent_subsequence(receipts, received + still_in_transit)
        if len(ordered) > 1:
            orders[process] = tuple(ordered)
    return dict(sorted(orders.items()))


def _consistent_subsequence(receipts: Receipts, wanted: list[MessageId]) -> list[MessageId]:
    """Return a subsequence of `wanted` in which each message was received after all earlier ones had arrived."""
    ordered: list[MessageId] = []
    for message in dict.fromkeys(wanted):
        if message not in receipts or receipts[message].issuperset(ordered):
            ordered.append(message)
    return ordered


def _fifo_order(received: list[MessageId], sent: list[MessageId]) -> list[MessageId]:
    """Order all messages by receipt, but each after the older ones of its channel, as FIFO requires."""
    if not received:
        return []
    order: dict[MessageId, None] = {}  # an ordered set
    for sender, number in received + sent:
        up_to_this = [(p, earlier) for p, earlier in sent if p == sender and earlier <= number]
        order.update(dict.fromkeys(up_to_this))
    return list(order)


def _collect_receipts(trace: Trace) -> dict[int, Receipts]:
    receipts: dict[int, Receipts] = {}
    delivered: dict[int, set[MessageId]] = {}
    in_transit: dict[int, TracePacket] = {}
    held: tuple[Delivery, ...] = ()  # this and the next: after the previous step
    waits: set[int] = set()
    for step in trace.steps:
        process = step.process
        if step.kind == "receive" and process is not None and step.id is not None:
            arrived = _waiting_messages(trace, waits, in_transit, process) | delivered.get(process, set())
            arrived |= {id for id, to in held if to == process}
            # Of a message that is received several times, keep what had arrived before each of its receipts.
            receipts.setdefault(process, {}).setdefault(step.id, arrived).intersection_update(arrived)
        for id, to in step.delivered:
            delivered.setdefault(to, set()).add(id)
        update_in_transit(in_transit, step)
        held, waits = step.held, {waiting.packet for waiting in step.waiting}
    return receipts


def _waiting_messages(trace: Trace, waits: set[int], in_transit: dict[int, TracePacket], at: int) -> set[MessageId]:
    """Return the messages in transit to `at` of which no copy can be received. `waits` are the refused packets."""
    incoming = [packet for packet in in_transit.values() if packet.to == at]
    receivable: set[MessageId] = set()
    held_back: set[MessageId] = set()
    blocked_senders: set[int] = set()
    for packet in incoming:
        is_receivable = packet.number not in waits and packet.sender not in blocked_senders
        if packet.message is not None:
            (receivable if is_receivable else held_back).add(packet.message)
        # This packet blocks those behind it on its channel: always, or under `fifo` if it can itself be received.
        if trace.bounds.channel == "fifo-delivery" or (trace.bounds.channel == "fifo" and is_receivable):
            blocked_senders.add(packet.sender)
    return held_back - receivable


def require_reproduced(trace: Trace, text: str, model: str | None = None) -> None:
    """Raise UsageError unless the scenario `text` allows the run of `trace` and reproduces its violation.

    The run is replayed with the readings, parameters and bounds of the command in the scenario's header. A trace never
    makes precede load code: a user's model is replayed only if `model` names it, and a user's property is not checked.
    """
    source = f"the trace was made by {printable(trace.source)[:200]}"
    if trace.program or (model is None and split_file_reference(trace.model)):
        if trace.is_ablated:  # the run was made with a step of the model removed
            raise UsageError(f"a scenario runs the whole model and cannot show this violation: {source}")
        return
    try:
        reason = _explain_mismatch(trace, text, load_trace_model(trace, model))
    except PrecedeError as error:
        reason = str(error)
    if reason is not None:
        what = f"violation of {printable(trace.violation.property)}" if trace.violation else "run"
        raise UsageError(f"no scenario can show this {what} with `precede check`: {reason}; {source}")


def _explain_mismatch(trace: Trace, text: str, loaded: LoadedModel) -> str | None:
    """Return why the recorded run does not reproduce the violation under the scenario; None if it does."""
    scenario = parse_scenario(text, "of the trace")
    bounds = scripted_bounds(scenario, trace.bounds)
    calls = ModelCalls(loaded, bounds)
    script = build_script(Run(calls, bounds, scenario), trace.schedule[: trace.violated_after], trace.loop)
    name = trace.violation.property if trace.violation else None
    if name is None or split_file_reference(name):  # there is nothing to check, except that the run is possible
        return None
    item = select_properties([name], loaded.model, trace.model)[0]
    if not replay_script(Run(calls, bounds, scenario), script, item, lasso=trace.loop is not None):
        return f"the model {printable(trace.model)} does not violate it in this run"
    if bounds.restarts:  # a restarted model can fail in another run of the scenario, which ends the search
        from ..dispatch import model_check  # loads the engines, which writing a scenario does not need

        model_check(Problem(calls, bounds, (item,), scenario, limits=Limits(MAX_STATES, MAX_SECONDS)))
    return None
