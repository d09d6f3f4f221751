"""Prints the run of a TLA+ specification: one sentence, the diagram if there are messages, and the steps.

In the diagram each process is a column, each step a row, and each copy an arrow.
"""

from collections.abc import Iterator, Sequence
from functools import lru_cache

from rich.text import Text

from precede.checker.core.trace.values import printable
from precede.checker.render.chart import Arrow, Chart, Row
from precede.checker.render.report import WIDTH, fit_lines
from precede.checker.render.text import MAX_ROWS, draw_text
from precede.checker.support.errors import UsageError
from precede.checker.support.shell import format_command
from ..common.values import format_value
from .changes import list_changes
from .findings import MAX_PRINTED, Finding, list_set_in, shorten
from .message_containers import MESSAGE_NAME
from .messages import NO_MESSAGES, Messages, explain_no_diagram, find_messages
from .tla_trace import State, TlaTrace

MAX_STEPS = 40
MAX_CHANGES = 12
MAX_RUN_LINES = 150
TRACE_FILE = "run.json"
POSTCONDITION_TITLE = "Why the postcondition is false"


def summarize(trace: TlaTrace, messages: Messages | None) -> str:
    """Return the sentence under the verdict: what goes wrong, and which message was overtaken.

    Nothing says that the overtaking caused the failure, so the sentence does not connect them.
    """
    overtaking = messages and messages.overtaking
    if not overtaking:
        return trace.explanation
    remark = f"{overtaking} in step {overtaking.early.ended}"
    return f"{trace.explanation} (also in this run: {remark})" if trace.explanation else remark


def chart_of(trace: TlaTrace, messages: Messages) -> Chart:
    """Return the space-time diagram of a run."""
    columns = {name: index for index, name in enumerate(messages.processes)}
    overtaking = messages.overtaking
    rows = []
    for step, (action, actors) in enumerate(zip(trace.actions, messages.actors, strict=True), 1):
        text = messages.describe_step(step)
        is_wrong = step == len(trace.actions) and trace.fails_in_last_step
        note = f"overtakes {overtaking.late.label}" if overtaking and overtaking.early.ended == step else ""
        marked = tuple(columns[name] for name in actors)
        if is_wrong:
            rows.append(Row(marked, text or action.name, "wrong", note))
        else:
            rows.append(Row(marked, text or action.name, "event" if text else "minor", note))
    indices = {copy: index for index, copy in enumerate(messages.copies)}
    arrows = []
    for copy in messages.copies:
        # The row of step n has the index n - 1. A copy of step 0 is in the initial state, which has no row.
        arrow = Arrow(
            source=columns[copy.sender],
            target=columns[copy.receiver],
            sent=copy.sent - 1 if copy.sent else None,
            ended=copy.ended and copy.ended - 1,
            label=copy.label,
            highlighted=copy in (overtaking or ()),
            lost=copy.lost,
            copy_of=indices[copy.original] if copy.original else None,
            inferred=copy.inferred,
        )
        arrows.append(arrow)
    return Chart(messages.processes, rows, arrows, loop=trace.loop)


def counterexample_lines(trace: TlaTrace, verbose: bool = False, file: str | None = None) -> list[Text]:
    """Return what follows the verdict. A long run and long values are abridged; `verbose` adds to the reason.

    `file` is where the trace is written, if anywhere.
    """
    messages = find_messages(trace)
    skipped = len(trace.actions) - MAX_STEPS if len(trace.actions) > MAX_ROWS else 0
    lines = _opening(trace, messages, MAX_ROWS) + _finding_lines(trace, verbose, file)
    if skipped:
        lines += fit_lines([f"{skipped:,} steps are not listed; --trace FILE and `precede trace show FILE` list all"])
    steps = list(range(skipped + 1, len(trace.states)))
    run = fit_lines(_run_lines(trace, steps, initial=not skipped, whole=False))
    if len(run) > MAX_RUN_LINES and steps and not verbose:
        names = (_name_step(trace, step, whole=False) for step in steps[:-1])
        last = _run_lines(trace, steps[-1:], initial=False, whole=False)
        run = fit_lines([Text("--verbose lists what each step changes", "dim"), *names, *last])
    lines += run
    # Most specifications have no messages, and their authors do not miss a diagram.
    expects_diagram = any(map(MESSAGE_NAME.search, trace.states[0]))
    return lines + _missing_diagram_lines(trace, messages) if expects_diagram else lines


def trace_lines(
    trace: TlaTrace,
    verbose: bool = False,
    differences: bool = False,
    process: int | str | None = None,
    file: str | None = None,
) -> list[Text]:
    """Return the text of `precede trace show`. Raises UsageError for a `process` that the run does not have.

    `verbose` abridges nothing, and shows whole states unless `differences` is set.
    """
    messages, steps = find_messages(trace), list(range(1, len(trace.states)))
    lines = [Text(printable(verdict_of(trace)), style="bold red")] if trace.failure else []
    lines += _opening(trace, messages if process is None else None, None if verbose else 2 * MAX_ROWS)
    lines += _finding_lines(trace, verbose, file)
    if process is not None:
        name = _select_process(messages, str(process))
        steps = [step for step in steps if messages and name in messages.actors[step - 1]]
    shows_states = verbose and not differences
    lines += fit_lines([*_run_lines(trace, steps, verbose or process is None, whole=verbose, states=shows_states)])
    return [*lines, *_missing_diagram_lines(trace, messages), Text(), *fit_lines([printable(trace.origin)])]


def step_lines(trace: TlaTrace, step: int) -> list[Text]:
    """Return the text of `precede trace show --step`. Raises UsageError if the run has no such step."""
    if not 0 <= step <= len(trace.actions):
        raise UsageError(f"--step {step}: the steps of this trace are 0 (the initial state) to {len(trace.actions)}")
    if not step:
        return fit_lines([Text("Step 0: the initial state", "bold"), *_state_lines(trace.states[0], "  ", whole=True)])
    name, location = map(printable, trace.actions[step - 1])
    lines = [Text.assemble((f"Step {step}: {name or 'a step'}", "bold"), (location and f"  {location}", "dim"))]
    sections = {"The conditions that it passed:": trace.conditions, "What it assigned:": trace.assignments}
    for title, by_step in sections.items():
        if step in by_step:
            lines += [Text(), Text(title, "bold"), *_format_findings(by_step[step], whole=True)]
    changes = _change_lines(trace.states[step - 1], trace.states[step], "  ", whole=True)
    lines += [Text(), Text("What it changed:", "bold"), *changes]
    if step not in trace.assignments:
        missing = "assignments" if step in trace.conditions else "conditions and assignments"
        lines += [Text(), Text(f"this trace does not have the {missing} of step {step}", "dim")]
    return fit_lines(lines, hang=4)


def verdict_of(trace: TlaTrace) -> str:
    """Return the first line about a run that has a failure."""
    assert trace.failure is not None
    kind, name, location = trace.failure
    return ": ".join(filter(None, ["error", location, name])) if kind == "error" else f"violated: {trace.failure.title}"


def _select_process(messages: Messages | None, given: str) -> str:
    names = messages.processes if messages else []
    if not names:
        raise UsageError("--process: no messages are recognised in this run, so it has no processes")
    numbered = {str(number): name for number, name in enumerate(names, 1)} | {name: name for name in names}
    if given not in numbered:
        raise UsageError(f"--process {given}: the processes are {', '.join(names)}, counted from 1")
    return numbered[given]


def _opening(trace: TlaTrace, messages: Messages | None, max_rows: int | None) -> list[Text]:
    sentence = _shorten(summarize(trace, messages), whole=False)
    lines = [Text(), *fit_lines([Text(sentence, style="bold")], hang=0), Text()] if sentence else []
    if messages and trace.actions:
        lines += draw_text(chart_of(trace, messages), max_rows=max_rows)
        remarks = [f"arrows: the messages in {', '.join(messages.variables)}", *messages.notes]
        lines += fit_lines([Text(printable("; ".join(remarks)), style="dim")]) if messages.copies else []
        lines.append(Text())
    return lines


def _missing_diagram_lines(trace: TlaTrace, messages: Messages | None) -> list[Text]:
    if (messages and messages.copies) or not trace.actions or trace.hints.variable == NO_MESSAGES:
        return []
    text = f"no {'arrows' if messages else 'diagram'}: {explain_no_diagram(trace)}"
    return [Text(), *fit_lines([Text(_shorten(text, whole=False), style="dim")])]


def title_findings(trace: TlaTrace) -> str:
    """Return the heading of the explanation."""
    if trace.example:
        return "Why it is true"
    if trace.deepest_states:
        return POSTCONDITION_TITLE if trace.failure and trace.failure.kind == "postcondition" else "Why this run ends"
    if trace.failure and trace.failure.kind == "step":
        return f"Why the property is false in step {len(trace.actions)} (x is the value before it, x' after it)"
    names = trace.failure.name.replace(",", " ").split() if trace.failure else []
    if "and" in names and trace.why and trace.why[0].expression in names:  # only one of them is explained
        return f"Why {printable(trace.why[0].expression)} is false"
    titles = {"deadlock": "Why no action is enabled", "liveness": "Why the property is false"}
    titles["assertion"] = "Why the assertion fails"
    return titles.get(trace.failure.kind if trace.failure else "", "Why the invariant is false")


def postcondition_lines(findings: Sequence[Finding], whole: bool) -> list[Text]:
    """Return the false parts of a postcondition that has no run."""
    return [Text(), *fit_lines([Text(f"{POSTCONDITION_TITLE}:", "bold"), *_format_findings(findings, whole)], hang=4)]


def _finding_lines(trace: TlaTrace, whole: bool, file: str | None) -> list[Text]:
    """Return the reason for the violation; with `whole`, then all of the explanation."""
    if not trace.why:
        return []
    shown = trace.reason if whole and trace.reason else trace.brief
    lines = [Text(f"{title_findings(trace)}:", style="bold"), *_format_findings(shown, whole)]
    if trace.has_longer_explanation and whole:
        lines += [Text(), Text("In full:", style="bold"), *_format_findings(trace.why, whole)]
    elif trace.has_longer_explanation or len(shown) < len(trace.reason):
        lines.append(Text("  --verbose has the whole explanation", "dim"))
    return [*fit_lines(lines, hang=4), *_listing_command(trace, file), Text()]


def _listing_command(trace: TlaTrace, file: str | None) -> list[Text]:
    """Return the lines with the command that lists the last step; none if that would add nothing."""
    if not trace.assignments:
        return []
    heading = "for the conditions of any step" + (":" if file else f", add --trace {TRACE_FILE}, and then:")
    path = f"./{file}" if file and file.startswith("-") else file or TRACE_FILE
    command = format_command("precede", "trace", "show", path, "--step", str(max(trace.assignments)))
    return [Text(f"  {heading}", "dim"), Text(printable(f"    {command}"), "dim")]


def count_printed_lines(findings: Sequence[Finding]) -> int:
    """Return the lines that a reason takes in a pipe. The terminal's own width must not change what a trace stores."""
    return sum(map(_count_wrapped, _omit_repeated_locations(findings)))


@lru_cache(maxsize=1024)
def _count_wrapped(finding: Finding) -> int:
    return len(fit_lines(_format_findings([finding], whole=False), hang=4, width=WIDTH))


def _omit_repeated_locations(findings: Sequence[Finding]) -> Iterator[Finding]:
    previous = ""
    for finding in findings:
        yield finding._replace(location="") if finding.location == previous else finding
        previous = finding.location or previous


def _format_findings(findings: Sequence[Finding], whole: bool) -> Iterator[Text]:
    """Yield a line for each finding. A location is given where it differs from the one before."""
    for finding in _omit_repeated_locations(findings):
        place = f"{printable(finding.location)}: " if finding.location else ""
        since = f" ({finding.since})" if finding.since else ""
        indent = "  " * (finding.depth + 1)
        text = printable(finding._replace(outcome=_shorten(finding.outcome, whole)).text)
        yield Text.assemble(indent, (place, "dim"), text, (since, "yellow"))


def _run_lines(trace: TlaTrace, steps: list[int], initial: bool, whole: bool, states: bool = False) -> Iterator[Text]:
    """Yield the lines for these steps, and then the last state.

    `initial` puts the initial state first. `whole` abridges nothing. With `states`, each step shows all variables, and
    not only its changes.
    """
    width = len(str(len(trace.actions)))
    indent = " " * (width + 4)
    if initial or not trace.actions:
        yield Text(f"{0:>{width}}  the initial state", style="bold")
        yield from _state_lines(trace.states[0], indent, whole)
    for step in steps:
        if step - 1 == trace.loop:
            yield Text("the loop begins", style="yellow")
        yield _name_step(trace, step, whole)
        if states:
            yield from _state_lines(trace.states[step], indent, whole)
        else:
            yield from _change_lines(trace.states[step - 1], trace.states[step], indent, whole)
    if trace.loop is not None:
        state = f"the state after step {trace.loop}" if trace.loop else "the initial state"
        yield Text("stuttering for ever" if trace.stutters else f"back in {state}, for ever", style="yellow")
    if trace.actions and not states and (trace.loop is None or trace.stutters):
        yield Text("the last state", style="bold")
        yield from _state_lines(trace.states[-1], indent, whole)


def _name_step(trace: TlaTrace, step: int, whole: bool) -> Text:
    action, width = trace.actions[step - 1], len(str(len(trace.actions)))
    name = _shorten(action.name or "a step", whole)
    place = f"  {printable(action.location)}" if action.location else ""
    expressions = ", ".join(list_set_in(trace.brief, step))
    mark = f"  <- sets {_shorten(expressions, whole)}" if expressions else ""
    return Text.assemble((f"{step:>{width}}  {name}", "bold"), (place, "dim"), (mark, "yellow"))


def _change_lines(before: State, after: State, indent: str, whole: bool) -> Iterator[Text]:
    changes = list_changes(before, after)
    shown = changes if whole else changes[:MAX_CHANGES]
    for change in shown:
        yield Text(f"{indent}{_shorten(change.path, whole)}: {_shorten(change.text, whole)}")
    if not changes:
        yield Text(f"{indent}no change", style="dim")
    elif len(shown) < len(changes):
        yield Text(f"{indent}and {len(changes) - len(shown):,} more", style="dim")


def _state_lines(state: State, indent: str, whole: bool) -> Iterator[Text]:
    for name, value in state.items():
        yield Text(indent + _shorten(f"{name} = {format_value(value)}", whole))


def _shorten(text: str, whole: bool) -> str:
    return printable(text if whole else shorten(text, MAX_PRINTED))
