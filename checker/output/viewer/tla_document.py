"""Build the JSON document for the run of a TLA+ specification. app/tla.js reads it.

Each step lists its "changes" as text, [path, removed, added], and under "changed" the new values of its variables, as
indices into "values". There a set is {"set": [members]}. A function or record that is worth unfolding is an object with
an entry for each index or field. Any other value is its TLA+ text.

The messages of the run are guessed from its states, for a diagram; there may be none. Each copy of a message is drawn
as an arrow. Processes and steps are numbered from 1.
"""

import os
import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Any

from precede.checker.tlc.common.values import Function, Value, format_members, format_value, is_record, list_pairs
from precede.checker.tlc.traces.changes import format_index, list_changes
from precede.checker.tlc.traces.findings import Finding, list_set_in, split_place
from precede.checker.tlc.traces.messages import Messages, explain_no_diagram, find_messages
from precede.checker.tlc.traces.tla_trace import TlaTrace, changed_variables
from precede.checker.tlc.traces.trace_text import summarize, title_findings, verdict_of
from .entries import Pool
from .source_pane import PaneLine, PaneMark, PaneSection, encode_pane

MAX_ENTRIES = 300
MAX_CHANGES = 100
MAX_TEXT = 2000
MAX_DEPTH = 3
MAX_ON_A_LINE = 40
"""Limits for the entries of one value, the changes of one step, the characters of a text, the depth to which values are
unfolded, and the characters of a value that stays folded."""
MAX_DECISIVE = 4
"""So many variables fit above the changes of a step."""
MOMENT = re.compile(r"\b(in|after) step (\d{1,9})|in the initial state")
WORD = re.compile(r'(?<![."\w])\w+')


def build_tla_document(trace: TlaTrace) -> dict[str, Any]:
    """Return the document for a run."""
    pool = Pool()
    messages = find_messages(trace)
    processes = messages.processes if messages else []
    process_numbers = {name: number for number, name in enumerate(processes, 1)}
    steps = []
    for number, action in enumerate(trace.actions, 1):
        before, after = trace.states[number - 1 : number + 1]
        changes = list_changes(before, after)
        listed = [[text and _clip(text) for text in change] for change in changes[:MAX_CHANGES]]
        new_values = [[name, pool.intern(_encode(after[name]))] for name in changed_variables(before, after)]
        steps.append({
            "action": action.name,
            "location": action.location,
            **_message_events(messages, number, process_numbers),
            "changes": listed,
            "sets": list_set_in(trace.brief, number),  # the parts of the violated formula that this step has set
            "conditions": list(map(_encode_finding, trace.conditions.get(number, ()))),
            "unlisted": max(0, len(changes) - MAX_CHANGES),
            "changed": new_values,
        })  # fmt: skip
    if messages and messages.copies:
        about = [trace.origin, f"The arrows are the messages in {', '.join(messages.variables)}.", *messages.notes]
    else:
        # The processes of a PlusCal algorithm are drawn even if they send nothing.
        lack = "There are no arrows" if messages else "There is no diagram"
        about = [trace.origin, f"{lack}: {explain_no_diagram(trace)}."]
    arrow_fields: dict[str, Any] = {"copies": [], "overtaking": None}
    if messages:
        arrow_fields = _message_fields(messages, process_numbers)
    return {
        "tla": True,
        "called": trace.module,
        "about": about,
        "verdict": trace.failure and verdict_of(trace),
        **({"isExample": True} if trace.example else {}),
        "explanation": _omit_name(summarize(trace, messages), trace),
        "whyTitle": title_findings(trace),
        "reason": list(map(_encode_finding, trace.brief)),
        "why": list(map(_encode_finding, trace.why)) if trace.has_longer_explanation else [],
        "decisive": _list_decisive_variables(trace),
        "marksLastStep": trace.fails_in_last_step,
        "pane": _encode_sources(trace),
        "guess": messages.guess if messages else "",
        "loop": trace.loop,
        "processes": len(process_numbers),
        "processNames": list(process_numbers),
        "variables": [[name, pool.intern(_encode(value))] for name, value in trace.states[0].items()],
        "steps": steps,
        **arrow_fields,
        "values": pool.values,
    }


def _encode_finding(one: Finding) -> dict[str, Any]:
    file, line = split_place(one.location)
    place = {"location": one.location, "file": file, "line": line}
    return {"depth": one.depth, **place, "text": one.text, "step": one.step, "since": one.since}


def _list_decisive_variables(trace: TlaTrace) -> list[str]:
    """Return the variables whose values the reason gives; those of its last lines, on the guard, come first."""
    # A line without a location gives a value; one with a location quotes a formula.
    texts = [one.expression for one in reversed(trace.brief) if one.expression and not one.location]
    if not texts:
        for finding in trace.brief:
            texts += finding.text.split("`")[1::2]  # all that stands between backticks
    words = dict.fromkeys(WORD.findall(" ".join(texts)))
    return [word for word in words if word in trace.states[0]][:MAX_DECISIVE]


def _encode_sources(trace: TlaTrace) -> dict[str, Any]:
    """Return the source pane. Of a step whose lines are unknown, it shows where its action begins."""
    sections = []
    for number, action in enumerate(trace.actions, 1):
        start = split_place(action.location)  # the pane goes to the first line, which should be one of the action
        places = [split_place(place) for place in trace.executed.get(number, ())] or [start]
        places.sort(key=lambda place: (place[0] != start[0], place < start))
        lines = tuple(PaneLine(file, line) for file, line in dict.fromkeys(places) if file in trace.sources)
        sections.append(PaneSection(number, action.name or "a step", lines))
    files = [(name, "\n".join(lines)) for name, lines in trace.sources.items()]
    return encode_pane(files, sections, (mark for mark in _iter_marks(trace) if mark.file in trace.sources))


def _iter_marks(trace: TlaTrace) -> Iterator[PaneMark]:
    """Yield the lines of the reason with their values, each at the step that it or a line above it names."""
    last, findings = len(trace.actions), trace.brief
    if not findings and trace.failure and trace.failure.location:
        findings = [Finding(0, os.path.basename(trace.failure.location), outcome=trace.failure.name)]
    is_step = trace.failure is not None and trace.failure.kind == "step"
    opens_here = trace.failure is not None and trace.failure.kind in ("assertion", "error")  # not at the last step
    moments = {-1: (last, not is_step)}  # by depth: the step, and whether the state after it is meant
    for number, finding in enumerate(findings):
        moment = moments.get(finding.depth - 1, moments[-1])
        if found := MOMENT.search(finding.outcome):
            moment = min(int(found[2] or 0), last), found[1] == "after"
        moments[finding.depth] = moment
        if finding.location:
            note = "; ".join([finding.text, *_list_values(findings[number + 1 :], finding.depth)]).replace("`", "")
            section = last - 1 if last and not number and opens_here else None
            yield PaneMark(0, moment[0], section, *split_place(finding.location), _clip(note), moment[1])


def _list_values(following: Sequence[Finding], depth: int) -> list[str]:
    """Return the lines below a formula of this depth, up to the next formula."""
    return [one.text for one in takewhile(lambda one: one.depth > depth and not one.location, following)]


def _omit_name(sentence: str, trace: TlaTrace) -> str:
    """Remove the violated formula's name from the start of a sentence, since the verdict before it has that name."""
    if trace.failure and trace.failure.kind in ("invariant", "step"):
        return sentence.removeprefix(f"{trace.failure.name} ")
    return sentence


def _message_events(messages: Messages | None, step: int, process_numbers: dict[str, int]) -> dict[str, Any]:
    """Return a step's sends and receipts as text, its processes, and its messages that have no receiver or arrow."""
    if not messages:
        return {"events": "", "processes": [], "unread": []}
    unread = [copy for copy in messages.sent_in[step] if not copy.receiver and not copy.original]
    return {
        "events": messages.describe_step(step),
        "processes": [process_numbers[name] for name in messages.actors[step - 1]],
        "unread": [(process_numbers[copy.sender], copy.label) for copy in unread],
    }


def _message_fields(messages: Messages, process_numbers: dict[str, int]) -> dict[str, Any]:
    """Return the copies, numbered from 1, and the numbers of the overtaking and the overtaken one."""
    index = {copy: number for number, copy in enumerate(messages.copies, 1)}
    copies = []
    for copy in messages.copies:
        is_empty = copy.content == Function(frozenset())  # as when a message has only its sender and receiver
        copies.append({
            "message": f"m{copy.message}",
            "label": copy.label,
            "content": "" if is_empty else _clip(format_value(copy.content)),
            "sender": process_numbers[copy.sender],
            "to": process_numbers[copy.receiver],
            "sent": copy.sent,
            "received": None if copy.lost else copy.ended,
            "lost": copy.ended if copy.lost else None,
            "inferred": copy.inferred,
            "copiedFrom": index[copy.original] if copy.original else None,
        })  # fmt: skip
    return {"copies": copies, "overtaking": messages.overtaking and [index[copy] for copy in messages.overtaking]}


def _encode(value: Value, depth: int = 0) -> Any:
    """Encode a value for the viewer. It is unfolded if its text is long, or if it is a whole variable's function."""
    if isinstance(value, frozenset):
        members = format_members(value)
        rest = [f"and {len(members) - MAX_ENTRIES:,} more"] if len(members) > MAX_ENTRIES else []
        return {"set": [*map(_clip, members[:MAX_ENTRIES]), *rest]}
    text, pairs = format_value(value), list_pairs(value)
    is_variable_function = not depth and isinstance(value, Function)
    if not pairs or depth >= MAX_DEPTH or (len(text) <= MAX_ON_A_LINE and not is_variable_function):
        return _clip(text)
    is_field = is_record(value)
    entries = {_clip(format_index(key, is_field)): _encode(part, depth + 1) for key, part in pairs[:MAX_ENTRIES]}
    return entries | ({"…": f"and {len(pairs) - MAX_ENTRIES:,} more"} if len(pairs) > MAX_ENTRIES else {})


def _clip(text: str) -> str:
    return text if len(text) <= MAX_TEXT else f"{text[:MAX_TEXT]}… ({len(text) - MAX_TEXT:,} more characters)"
