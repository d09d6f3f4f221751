"""Fill the source pane from a trace's listing, and add the assignments to which a part of a state or header leads."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any

from precede.checker.core.explanation.listing import build_listing
from precede.checker.core.explanation.reason_text import Explanation
from precede.checker.core.explanation.run_log import RunLog
from precede.checker.core.trace.data import MAX_OUTCOMES, Listing, ModelCall, Trace, TracePacket
from precede.checker.core.trace.lifetimes import find_stuck_messages
from precede.checker.core.trace.values import Value, format_named, is_map, list_parts
from .replay import Replay
from .source_pane import PaneLine, PaneMark, PaneSection, encode_pane

MAX_LISTED_BYTES = 4000
"""The total size of a run's new states, as JSON, up to which it is listed. A heuristic: a byte takes about 0.3 ms."""


def is_costly_to_list(trace: Trace) -> bool:
    """Return whether listing a model's run would take over a second, and its explanation does not need that."""
    if trace.listing or trace.program or trace.wrong_delivery or find_stuck_messages(trace):
        return False
    return sum(len(json.dumps(new.state)) for step in trace.steps for new in step.states) > MAX_LISTED_BYTES


def list_calls(trace: Trace, replayed: Replay) -> Listing | None:
    """Return the listing of a run that the user's model has replayed; None for a program."""
    start = replayed.states[0]
    if start.calls.program:
        return None
    steps = list(map(start.branch().apply, trace.schedule))
    return build_listing(RunLog(start.branch(), steps), trace.first_index)


def build_model_pane(trace: Trace, listing: Listing, explanations: Sequence[Explanation]) -> dict[str, Any]:
    """Return the pane, with one section for each call, and with what app/assignments.js reads:

    assignments   [section, process, packet or null, part, file, line], in the order of execution
    keys          [key, its text in the name of a part], for the keys of all mappings in states and headers
    """
    packets = {packet.number: packet for step in trace.steps for packet in step.packets}
    sections = [_build_section(trace, call, packets) for call in listing.calls]
    marks = [mark for group, one in enumerate(explanations) for mark in _list_marks(listing, packets, group, one)]
    assignments = [
        [section, call.process, one.packet, one.part, one.file, one.line]
        for section, call in enumerate(listing.calls)
        for one in call.assigned
        if call.refused is None  # a refusal changes nothing
    ]
    states = [*trace.initial, *(new.state for step in trace.steps for new in step.states)]
    keys = {repr(key): key for key in _list_keys([*states, *(packet.control for packet in packets.values())])}
    named_keys = [[key, format_named(key)] for key in keys.values()]
    return encode_pane(listing.files, sections, marks) | {"assignments": assignments, "keys": named_keys}


def _build_section(trace: Trace, call: ModelCall, packets: dict[int, TracePacket]) -> PaneSection:
    title = f"{call.method} at {trace.names.process(call.process)}"
    if call.refused is not None:
        message = packets[call.refused].message if call.refused in packets else None
        title += f" refuses {'a signal' if message is None else trace.names.message(message)}"
    lines = (PaneLine(one.file, one.line, _format_outcomes(one.outcomes)) for one in call.lines)
    return PaneSection(call.step, title, tuple(lines))


def _format_outcomes(outcomes: Sequence[bool]) -> str:
    """Return the outcomes of a line's tests in their order, such as "true ×2, false"."""
    runs = [(str(outcome).lower(), len(list(same))) for outcome, same in groupby(outcomes)]
    text = ", ".join(word if count == 1 else f"{word} ×{count}" for word, count in runs)
    return f"first {MAX_OUTCOMES}: {text}" if len(outcomes) >= MAX_OUTCOMES else text


def _list_marks(
    listing: Listing, packets: dict[int, TracePacket], group: int, explanation: Explanation
) -> Iterator[PaneMark]:
    """Yield the tests and the chain of an explanation."""

    def locate(step: int, process: int, file: str, line: int, is_test: bool) -> int | None:
        """Return the call that ran the line: for a test, rather a refusal of the message; else the step's own call."""
        ranked = []
        for index, call in enumerate(listing.calls):
            if (call.step, call.process) == (step, process) and any(one[:2] == (file, line) for one in call.lines):
                refuses_it = call.refused in packets and packets[call.refused].message == explanation.message
                ranked.append((not (is_test and refuses_it), call.refused is not None, index))
        return min(ranked)[-1] if ranked else None

    if (step := explanation.tested) is not None:
        for (file, line), same in groupby(explanation.conditions, lambda one: (one.file, one.line)):
            test, *operands = same
            values = [row for one in (test, *operands) for row in one.values]
            section = locate(step, explanation.process, file, line, is_test=True)
            is_refusal = section is not None and listing.calls[section].refused is not None
            note = "; ".join([f"{test.test} {test.outcome}", *values])
            yield PaneMark(group, step, section, file, line, note, is_refusal)
    for one in (one for part in explanation.chain for one in part.lines):
        section = locate(one.step, one.process, one.file, one.line, is_test=one.is_final)
        yield PaneMark(group, one.step, section, one.file, one.line, one.value, one.is_final)


def _list_keys(value: Value) -> Iterator[Value]:
    if is_map(value):
        yield from (key for key, _ in value["map"])
    for part in list_parts(value):
        yield from _list_keys(part)
