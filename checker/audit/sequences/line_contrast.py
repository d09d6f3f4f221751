"""List the templates of a text whose audit with --sequence is incomplete, with a command for each likely choice."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict
from ..readers.detection import LogFormat
from ..readers.fields import LINE, STATEMENT, TEMPLATE, Record, to_string
from ..readers.records import build_events_table
from ..readers.text_lines import is_step
from ..readers.text_templates import list_selectors
from ..readers.vocabulary import CONFIRMATIONS, TEXT_VERBS
from ..tables import SEND, format_option, shorten
from .check import check_records
from .extents import group_extents, may_have_gap
from .outcome import SequenceOutcome
from .records import select_records
from .rules import GAP, UNDECIDED, SequenceRules

MAX_TEMPLATES = 8
MAX_WORDS = 40
MAX_EXAMPLE_LENGTH = 160


def describe_templates(outcome: SequenceOutcome, command: str) -> dict[str, Any] | None:
    """Return the JSON field `templates`: those of one log; None unless a choice among them may settle the audit.

    `command` is that of the audit, which each choice extends.
    """
    texts = outcome.fields.texts
    if not (texts and outcome.rules.has_statements and outcome.verdict == Verdict.INCOMPLETE):
        return None
    file = min(texts, key=lambda file: all(one.file != file for one in outcome.counts.examples))
    form, by_template = texts[file], defaultdict(list)
    for line, record in form.statements:
        by_template[record[STATEMENT].partition("\t")[0]].append((line, record))
    if len(by_template) == 1 and not outcome.rests_on_templates:
        return None
    templates, items = sorted(by_template, key=lambda one: len(by_template[one]), reverse=True), []
    field = form.layout.words.sought[0]
    positions = {one: {to_string(record.get(field)) for _, record in by_template[one]} for one in templates}
    for number, template in enumerate(templates[:MAX_TEMPLATES], 1):
        lines = by_template[template]
        example = " ".join(lines[0][1][LINE].split())
        example = example[:MAX_EXAMPLE_LENGTH] + "..." * (len(example) > MAX_EXAMPLE_LENGTH)
        others = [other for other in templates if other != template]
        steps = {other for other in others if is_step(positions[other], positions[template])}
        options = _select(template, others, steps, form.layout.words.selects_lines) if lines[1:] and others else None
        item = {"number": number, "lines": len(lines), "example": example}
        item |= {"alone": _check_alone(lines, form, outcome.rules)}
        items.append(item | {"command": f"{command} {options}" if options else None})
    differ = len({record[TEMPLATE] for _, record in form.statements}) > 1 and TEMPLATE not in form.layout.words.sought
    return {
        "file": outcome.files[file],
        "first_line": form.statements[0][0],
        "last_line": form.statements[-1][0],
        "count": len(templates),
        "items": items,
        "as_one_stream": f"{command} --field text=",
        "as_separate_streams": f"{command} {format_option('--field', f'group={TEMPLATE}')}" if differ else None,
    }


def format_templates(templates: dict[str, Any]) -> Iterator[str]:
    """Yield the lines of a report for the result of `describe_templates`."""
    first, last = templates["first_line"], templates["last_line"]
    yield f"{counted(templates['count'], 'template')} in lines {first:,} to {last:,}"
    for item in templates["items"]:
        yield f"  {item['number']}. {counted(item['lines'], 'line')}, such as: {item['example']}"
        yield f"     alone: {item['alone']}"
        if item["command"]:
            yield f"     if only these count: {item['command']}"
    yield f"if all are records of one stream: {templates['as_one_stream']}"
    if templates["as_separate_streams"]:
        yield f"if lines that differ are separate streams: {templates['as_separate_streams']}"


def _check_alone(lines: Sequence[tuple[int, Record]], form: LogFormat, rules: SequenceRules) -> str:
    """Return the result for the lines of one template, in their order."""
    rules = rules._replace(ignored_causes=("sends", "no_partition", "no_topic"), order=None)
    events = build_events_table(lines, form.layout, 0, "")
    counts = check_records(select_records(events, rules, ())[0], rules)
    for one in counts.examples[:1] if counts.count_disorder(rules.allow_repeats) else ():
        how = "again" if one.value == one.other_value else f"after {shorten(one.other_value)}"
        text = f"{shorten(one.value)} {how} (lines {one.other_line:,} and {one.line:,})"
        return f"{text}, but their other values differ" if one.kind == UNDECIDED else text
    for one in counts.examples:
        if one.kind == GAP:
            return f"a gap between {shorten(one.other_value)} and {shorten(one.value)}"
    if any(map(may_have_gap, group_extents(counts.extents).values())):
        return "rises, but has a gap if its other values name streams"
    return "rises" if counts.pairs else "nothing to compare"


def _list_words(template: str) -> tuple[list[str], list[str]]:
    """Return the words by which --other can select a template, a known verb first, and those for --deliver."""
    wording, *fields = template.split(" | ")
    words = sorted(list_selectors("" if wording == "-" else wording), key=lambda word: word not in TEXT_VERBS)
    # Each field is "name=value". Only --deliver looks at the values of fields.
    values = (field.partition("=")[2] for field in fields)
    return words, words + [value.lower() for value in values if value.isalpha()]


def _is_no_record(template: str) -> bool:
    """Return whether the first known verb of a template tells of a send or a confirmation."""
    known = (word for word in list_selectors(template.partition(" | ")[0]) if word in {*TEXT_VERBS, *CONFIRMATIONS})
    verb = next(known, "")
    return verb in CONFIRMATIONS or TEXT_VERBS.get(verb) == SEND


def _select(template: str, others: Sequence[str], steps: set[str], has_selection: bool) -> str | None:
    """Return the options that select one template and none of the `others`; None if no words can.

    Beside --deliver, only its other `steps`, sends and confirmations need no word of --other.
    """
    (_, own), rest, options = _list_words(template), list(map(_list_words, others)), []
    if own and not has_selection:  # a further word for --deliver would only add lines
        best = min(own[:MAX_WORDS], key=lambda word: sum(word in selecting for _, selecting in rest))
        options = [format_option("--deliver", best)]
        pairs = zip(others, rest, strict=True)
        rest = [words for other, words in pairs if best in words[1] or not (other in steps or _is_no_record(other))]
    while rest:
        word = next((word for word in rest[0][0] if word not in own), None)
        if word is None or len(options) > MAX_TEMPLATES:
            return None
        options, rest = [*options, format_option("--other", word)], [other for other in rest if word not in other[0]]
    return " ".join(options)
