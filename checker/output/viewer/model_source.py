"""Fill the source pane from a trace's listing, and add the assignments to which a part of a state or header leads."""

import json
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any

from precede.checker.core.explanation.folding import fold_repetitions
from precede.checker.core.explanation.listing import build_listing
from precede.checker.core.explanation.reason_text import Explanation
from precede.checker.core.explanation.run_log import RunLog
from precede.checker.core.explanation.timeline import order_by_time, order_moments
from precede.checker.core.trace.data import Trace, TracePacket
from precede.checker.core.trace.explanation_data import ChainLine, Condition, Listing, ModelCall, Moment, SourceLine
from precede.checker.core.trace.lifetimes import find_stuck_messages
from precede.checker.core.trace.values import Value, format_named, is_map, list_parts
from .replay import Replay
from .source_pane import PaneLine, PaneMark, PaneSection, encode_pane

MAX_LISTED_BYTES = 4000
"""The total size of a run's new states, as JSON, up to which it is listed. A heuristic: a byte takes about 0.3 ms."""
FAILURE_GROUP = -1
"""The group of the marks of an error's frames, which belong to no explanation."""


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

    assignments   [section, process, packet or null, part, file, line, moment or null], in the order of execution
    keys          [key, its text in the name of a part], for the keys of all mappings in states and headers
    """
    packets = {packet.number: packet for step in trace.steps for packet in step.packets}
    marks = [mark for group, why in enumerate(explanations) for mark in _list_marks(listing, packets, group, why)]
    listing, marks = _fold_listing(trace, listing, marks)
    sections = [_build_section(trace, call, packets) for call in listing.calls]
    if failure := _build_failure_section(trace, listing):
        for frame in failure.moments:  # the pane opens at the first mark, which is then the innermost frame
            place = failure.step, len(sections), frame.file, frame.line
            marks.insert(0, PaneMark(FAILURE_GROUP, *place, moment=frame.depth))
        sections.append(failure)
    assignments = [
        [section, call.process, assigned.packet, assigned.part, assigned.file, assigned.line, assigned.moment]
        for section, call in enumerate(listing.calls)
        for assigned in call.assigned
        if call.refused is None  # a refusal changes nothing
    ]
    states = [*trace.initial, *(new.state for step in trace.steps for new in step.states)]
    keys = {repr(key): key for key in _list_keys([*states, *(packet.control for packet in packets.values())])}
    named_keys = [[key, format_named(key)] for key in keys.values()]
    return encode_pane(listing.files, sections, marks) | {"assignments": assignments, "keys": named_keys}


def _fold_listing(trace: Trace, listing: Listing, marks: Sequence[PaneMark]) -> tuple[Listing, list[PaneMark]]:
    """Put each call into the order of time, and fold what repeats in it, apart from the marked moments."""
    calls: list[ModelCall] = []
    positions: dict[tuple[int | None, int | None], int] = {}  # by section and former index
    for section, call in enumerate(map(order_by_time, listing.calls)):
        quoted = [mark.moment for mark in marks if mark.section == section and mark.moment is not None]
        moments = fold_repetitions(trace, call, quoted)
        positions |= {(section, index): position for position, index in enumerate(moments)}
        assigned = tuple(part._replace(moment=positions.get((section, part.moment))) for part in call.assigned)
        calls.append(call._replace(moments=tuple(moments.values()), assigned=assigned))
    moved = [mark._replace(moment=positions.get((mark.section, mark.moment))) for mark in marks]
    return listing._replace(calls=tuple(calls)), moved


def _build_section(trace: Trace, call: ModelCall, packets: dict[int, TracePacket]) -> PaneSection:
    title = f"{call.method} at {trace.names.process(call.process)}"
    if call.refused is not None:
        message = packets[call.refused].message if call.refused in packets else None
        title += f" refuses {'a signal' if message is None else trace.names.message(message)}"
    lines = tuple(PaneLine(executed.file, executed.line) for executed in call.lines)
    return PaneSection(call.step, title, lines, call.moments)


def _build_failure_section(trace: Trace, listing: Listing) -> PaneSection | None:
    """Return a section with a moment of the kind "failure" for each frame of the model's error, the outermost first."""
    if trace.failure is None:
        return None
    files = {file.name for file in listing.files}
    frames = [frame for frame in trace.failure.frames if frame.file in files]  # the pane can show no others
    if not frames:
        return None
    moments = []
    for depth, frame in enumerate(frames):
        notes = (trace.failure.exception,) if frame is frames[-1] else ()
        moments.append(Moment("failure", depth, frame.function, frame.file, frame.line, 0, notes, frame.values))
    step = len(trace.steps)
    if trace.failing_step is not None:  # it was not completed, and so is not among the steps
        step += 1
    _, process = trace.failing_place
    who = frames[0].function + (f" at {trace.names.process(process)}" if process else "")
    title = f"{who} {'fails' if trace.failure.stopped_after is None else 'is stopped'}"
    return PaneSection(step, title, tuple(PaneLine(frame.file, frame.line) for frame in frames), tuple(moments))


def _list_marks(
    listing: Listing, packets: dict[int, TracePacket], group: int, explanation: Explanation
) -> Iterator[PaneMark]:
    """Yield the tests and the chain of an explanation."""

    def locate(step: int, process: int, quoted: Condition | ChainLine, is_test: bool) -> int | None:
        """Return the call that ran a line. An older trace does not say, so prefer a refusal of the message for a test,
        and else the step's own call."""
        ranked = []
        for index, call in enumerate(listing.calls):
            is_meant = quoted.execution is None or quoted.execution.refused == call.refused
            if (call.step, call.process) == (step, process) and is_meant and _has_run(call, quoted.file, quoted.line):
                refuses_it = call.refused in packets and packets[call.refused].message == explanation.message
                ranked.append((not (is_test and refuses_it), call.refused is not None, index))
        return min(ranked)[-1] if ranked else None

    def mark(step: int, section: int | None, quoted: Condition | ChainLine, texts: list[str]) -> PaneMark:
        """Return the mark of a line. It repeats the explanation's `texts` only if no moment shows what the line did."""
        call = None if section is None else listing.calls[section]
        moment = call and _find_moment(call, quoted)
        note = "; ".join(texts) if moment is None else ""
        is_after = call is not None and call.refused is not None
        return PaneMark(group, step, section, quoted.file, quoted.line, note, is_after, moment, quoted.execution)

    if (step := explanation.tested) is not None:
        for _, same in groupby(explanation.conditions, lambda condition: (condition.file, condition.line)):
            test, *operands = same
            values = [row for condition in (test, *operands) for row in condition.values]
            section = locate(step, explanation.process, test, is_test=True)
            yield mark(step, section, test, [f"{test.test} {test.outcome}", *values])
    for quoted in (*(quoted for part in explanation.chain for quoted in part.lines), *explanation.cures):
        section = locate(quoted.step, quoted.process, quoted, is_test=quoted.is_final)
        texts = [f"{quoted.text} {quoted.value}"] if quoted.value else []
        writer = mark(quoted.step, section, quoted, [*texts, *quoted.parts])._replace(is_after=quoted.is_final)
        yield writer
        yield from _mark_callers(listing, writer, quoted.callers)


def _has_run(call: ModelCall, file: str, line: int) -> bool:
    places = {executed[:2] for executed in call.lines} | {(moment.file, moment.line) for moment in call.moments}
    return (file, line) in places


def _mark_callers(listing: Listing, callee: PaneMark, callers: Sequence[SourceLine]) -> Iterator[PaneMark]:
    """Yield the lines that called a marked one, the innermost first, each at its latest moment before that."""
    moments = [] if callee.section is None else order_moments(listing.calls[callee.section])[0][: callee.moment]
    for file, line, _ in callers:
        earlier = [i for i, moment in enumerate(moments) if (moment.file, moment.line) == (file, line)]
        yield callee._replace(file=file, line=line, note="", moment=max(earlier, default=None))


def _find_moment(call: ModelCall, quoted: Condition | ChainLine) -> int | None:
    """Return the index, in the order of time, of the quoted execution; None if the explanation names none."""
    ordered, positions = order_moments(call)
    index = positions.get(quoted.execution.moment) if quoted.execution else None
    # A test in a later line of its statement, or in a lambda, has no moment of its own.
    is_own = index is not None and (ordered[index].file, ordered[index].line) == (quoted.file, quoted.line)
    return index if is_own else None


def _list_keys(value: Value) -> Iterator[Value]:
    if is_map(value):
        yield from (key for key, _ in value["map"])
    for part in list_parts(value):
        yield from _list_keys(part)
