"""The text of `precede trace show --step`: the lines of a model in the order in which one step ran them.

The listing may come from an untrusted file, so all its strings pass through `printable`.
"""

import tokenize
from collections.abc import Sequence
from contextlib import suppress

from rich.text import Text

from precede.checker.core.explanation.folding import fold_repetitions
from precede.checker.core.explanation.timeline import order_by_time
from precede.checker.core.trace.data import Trace, TracePacket
from precede.checker.core.trace.explanation_data import Listing, ModelCall, Moment
from precede.checker.core.trace.text import describe_signal, label_step
from precede.checker.core.trace.values import printable, shorten
from .report import output_width, wrap_text
from .run_report import failure_lines

MAX_STATEMENT_LINES, MAX_SOURCE_WIDTH = 12, 300
MIN_NOTE_WIDTH = 30
MAX_INDENTED_CALLS = 8
"""Deeper calls, as in a recursion, are not indented further."""


def step_lines(trace: Trace, number: int, listing: Listing) -> list[Text]:
    """Return the heading of step `number`, and the `listing` of its calls."""
    lines = [Text(printable(f"Step {number}: {_label_step(trace, number)}"), style="bold")]
    if 0 < number <= len(trace.steps) and trace.steps[number - 1].kind in ("lose", "duplicate", "crash"):
        lines.append(Text("The model is not called in this step."))
    sources = {file.name: file.text.split("\n") for file in listing.files}
    # A joint step is listed for each process, with the same lines.
    calls = [call for call in listing.calls if call.method != "joint" or call is listing.calls[0]]
    for call in calls:
        if call.refused or len(calls) > 1:
            lines += [Text(), Text(printable(_title_call(trace, call)), style="bold")]
        moments = fold_repetitions(trace, order_by_time(call))
        lines += [Text(), *_list_call(list(moments.values()), sources)]
    if number > len(trace.steps) and trace.failure:
        lines += [Text(), *failure_lines(trace.failure)]
    return lines


def _label_step(trace: Trace, number: int) -> str:
    if number == 0:
        return "start"
    if number > len(trace.steps) and trace.failing_step:
        return f"{trace.failing_step.label}, in which the model fails"
    step = trace.steps[number - 1]
    packet = _find_packet(trace, step.taken)
    return label_step(trace, step, packet)


def _find_packet(trace: Trace, number: int | None) -> TracePacket | None:
    return next((packet for step in trace.steps for packet in step.packets if packet.number == number), None)


def _title_call(trace: Trace, call: ModelCall) -> str:
    process = trace.names.process(call.process)
    if call.refused is None:
        return f"{call.method} at {process}"
    packet = _find_packet(trace, call.refused)
    name = trace.names.message(packet.message) if packet and packet.message else "a signal"
    return f"After this step, {process} refuses {name}{describe_signal(trace, packet) if packet else ''}"


def _list_call(moments: Sequence[Moment], sources: dict[str, list[str]]) -> list[Text]:
    """List the moments of one call."""
    width = max((len(str(moment.line)) for moment in moments), default=1)
    lines: list[Text] = []
    definitions: dict[str, int] = {}  # how far each function is indented in its file
    for moment in moments:
        bars = "| " * min(moment.depth, MAX_INDENTED_CALLS)
        margin = f"{'':>{width}}  {bars}"
        statement = _read_statement(sources.get(moment.file, []), moment.line)
        removed = min(definitions.get(moment.function, 0), _measure_indentation(statement[0]))
        indentation = " " * (_measure_indentation(statement[0]) - removed)
        if moment.kind == "call":
            if not moment.notes:  # a generator resumes in the middle
                definitions[moment.function] = _measure_indentation(statement[0])
            lines += _format_call(moment, margin)
        elif moment.kind in ("cut", "fold"):
            margin += indentation if moment.kind == "fold" else ""
            lines.append(Text(f"{margin}... {printable(' '.join(moment.notes))} ...", style="bold"))
        elif moment.kind == "return":
            lines += _format_notes(moment, margin)
        else:
            if moment.iteration:
                lines.append(Text(f"{margin}{indentation}-- iteration {moment.iteration} --", style="dim"))
            for offset, text in enumerate(statement if moment.kind == "line" else ()):
                code = text[min(removed, _measure_indentation(text)) :]
                lines.append(Text.assemble((f"{moment.line + offset:>{width}}  {bars}", "dim"), code))
            lines += _format_notes(moment, f"{margin}{indentation}  ")
    return lines


def _format_call(moment: Moment, margin: str) -> list[Text]:
    resumed = " resumes" if moment.notes else ""
    title = printable(f"{moment.function}{resumed}, {moment.file}:{moment.line}")
    # The model itself has no state, so it is only named by its class.
    arguments = [f"{name} = {text}" for name, text in moment.variables if not (name == "self" and text.isidentifier())]
    if arguments and len(f"{margin}  with {', '.join(arguments)}") <= output_width():
        arguments = [", ".join(arguments)]
    lines = [Text.assemble((margin, "dim"), (title, "bold"))]
    return lines + [line for argument in arguments for line in _wrap_note(argument, f"{margin}  ", "with ")]


def _format_notes(moment: Moment, margin: str) -> list[Text]:
    return [line for note in moment.notes for line in _wrap_note(note, margin, "-> ")]


def _wrap_note(note: str, margin: str, mark: str) -> list[Text]:
    """Wrap a note, and repeat the margin, with the bars of its calls, before each part."""
    first, *rest = wrap_text(printable(note), max(output_width() - len(margin) - len(mark), MIN_NOTE_WIDTH)) or [""]
    parts = [f"{mark}{first}", *(f"{'':{len(mark)}}{part}" for part in rest)]
    return [Text.assemble((margin, "dim"), (part, "cyan")) for part in parts]


def _read_statement(source: Sequence[str], line: int) -> list[str]:
    """Return the lines of the statement that begins in `line`; of `if`, `for` and the like, only its head."""
    rest, count = source[line - 1 : line - 1 + MAX_STATEMENT_LINES] or [""], 1
    with suppress(tokenize.TokenError, SyntaxError, ValueError):
        for token in tokenize.generate_tokens((f"{text}\n" for text in rest).__next__):
            count = token.end[0]
            if token.type == tokenize.NEWLINE:
                break
    return [printable(shorten(text.expandtabs(4).rstrip(), MAX_SOURCE_WIDTH)) for text in rest[:count]]


def _measure_indentation(text: str) -> int:
    return len(text) - len(text.lstrip())
