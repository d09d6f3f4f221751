"""List the templates of a text whose audit with --sequence is incomplete, with a command for each likely choice."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict
from ..readers.detection import LogFormat
from ..readers.fields import LINE, STATEMENT, TEMPLATE, Record
from ..readers.records import build_events_table
from ..readers.text_templates import list_selectors
from ..readers.vocabulary import CONFIRMATIONS, TEXT_VERBS
from ..tables import SEND, format_option, shorten
from .check import check_records
from .extents import group_extents, may_have_gap
from .outcome import SequenceOutcome
from .records import STREAM_CAUSES, select_records
from .rules import GAP, UNDECIDED, SequenceRules

MAX_TEMPLATES = 8
MAX_WORDS = 40
MAX_EXAMPLE_LENGTH = 160
RISES, NO_PAIRS = "rises", "nothing to compare"


def describe_templates(outcome: SequenceOutcome, command: str) -> dict[str, Any] | None:
    """Return the JSON field `templates`: those of one log; None unless a choice among them may settle the audit.

    `command` is that of the audit, which each choice extends.
    """
    texts = outcome.fields.texts
    is_open = outcome.verdict == Verdict.INCOMPLETE and not outcome.is_contested
    lacks_positions = outcome.counts.first_unusable and not outcome.counts.records  # no choice would mend that
    if lacks_positions or not (texts and outcome.rules.has_statements and is_open):
        return None
    file = min(texts, key=lambda file: all(one.file != file for one in outcome.counts.examples))
    form, by_template = texts[file], defaultdict(list)
    for line, record in form.statements:
        by_template[record[STATEMENT].partition("\t")[0]].append((line, record))
    if len(by_template) == 1 and not outcome.rests_on_templates:
        return None
    templates, items = sorted(by_template, key=lambda one: len(by_template[one]), reverse=True), []
    results = {one: _check_alone(by_template[one], form, outcome.rules) for one in templates[:MAX_TEMPLATES]}
    # A template with a fault comes first, so that no command which excludes it leads.
    for number, template in enumerate(sorted(results, key=lambda one: results[one] in (RISES, NO_PAIRS)), 1):
        lines, others = by_template[template], [other for other in templates if other != template]
        options = _select(template, others, form.layout.words.selects_lines) if lines[1:] and others else None
        item = {"number": number, "lines": len(lines), "example": _quote(lines), "alone": results[template]}
        item["command"] = f"{command} {options}" if options else None
        worst = min(others, key=lambda other: results.get(other, RISES) == RISES, default=template)
        items.append(item | {"excluded": _quote(by_template[worst]) if options else None})
    # Unless the templates disagree, the doubt is about the lines that were taken for sends or receipts.
    has_steps = not outcome.rests_on_templates and outcome.unfiltered
    lacking = [meaning for cause, meaning in STREAM_CAUSES.items() if outcome.counts.left_out[cause]]
    ignored = [*lacking, *(["kind"] if has_steps else [])]
    differ = len({record[TEMPLATE] for _, record in form.statements}) > 1 and TEMPLATE not in form.layout.words.sought
    return {
        "file": outcome.files[file],
        "first_line": form.statements[0][0],
        "last_line": form.statements[-1][0],
        "count": len(templates),
        "as_one_stream": " --field ".join([command, *(f"{meaning}=" for meaning in ignored), "text="]),
        "have_same_fields": not lacking,
        "items": items,
        "as_separate_streams": f"{command} {format_option('--field', f'group={TEMPLATE}')}"
        if differ and not lacking
        else None,
    }


def _quote(lines: Sequence[tuple[int, Record]]) -> str:
    text = " ".join(lines[0][1][LINE].split())
    return text[:MAX_EXAMPLE_LENGTH] + "..." * (len(text) > MAX_EXAMPLE_LENGTH)


def format_templates(templates: dict[str, Any]) -> Iterator[str]:
    """Yield the lines of a report for the result of `describe_templates`."""
    first, last = templates["first_line"], templates["last_line"]
    yield f"{counted(templates['count'], 'template')} in lines {first:,} to {last:,}"
    as_one_stream = f"if all are records of one stream: {templates['as_one_stream']}"
    if templates["have_same_fields"]:
        yield as_one_stream
    for item in templates["items"]:
        yield f"  {item['number']}. {counted(item['lines'], 'line')}, such as: {item['example']}"
        yield f"     alone: {item['alone']}"
        if item["command"]:
            yield f"     if only these count, and none such as `{item['excluded']}`: {item['command']}"
    if not templates["have_same_fields"]:
        yield as_one_stream
    if templates["as_separate_streams"]:
        yield f"if lines that differ are separate streams: {templates['as_separate_streams']}"


def _check_alone(lines: Sequence[tuple[int, Record]], form: LogFormat, rules: SequenceRules) -> str:
    """Return the result for the lines of one template, in their order."""
    rules = rules._replace(ignored_causes=("sends", *STREAM_CAUSES), order=None)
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
    return RISES if counts.pairs else NO_PAIRS


def _list_words(template: str) -> tuple[list[str], list[str]]:
    """Return the words by which --other can select a template, a known verb first, and those for --deliver."""
    wording, *fields = template.split(" | ")
    words = list_selectors("" if wording == "-" else wording)
    words.sort(key=lambda word: (word not in TEXT_VERBS, len(word) < 3))
    # Each field is "name=value". Only --deliver looks at the values of fields.
    values = (field.partition("=")[2] for field in fields)
    return words, words + [value.lower() for value in values if value.isalpha()]


def _is_no_record(template: str) -> bool:
    """Return whether the first known verb of a template tells of a send or a confirmation."""
    known = (word for word in list_selectors(template.partition(" | ")[0]) if word in {*TEXT_VERBS, *CONFIRMATIONS})
    verb = next(known, "")
    return verb in CONFIRMATIONS or TEXT_VERBS.get(verb) == SEND


def _select(template: str, others: Sequence[str], has_selection: bool) -> str | None:
    """Return the options that select one template and none of the `others`; None if no words can.

    Beside --deliver, only sends and confirmations need no word of --other.
    """
    (_, own), rest, options = _list_words(template), list(map(_list_words, others)), []
    if own and not has_selection:  # a further word for --deliver would only add lines
        best = min(own[:MAX_WORDS], key=lambda word: sum(word in selecting for _, selecting in rest))
        options = [format_option("--deliver", best)]
        pairs = zip(others, rest, strict=True)
        # A wording that is a part of this one has no word for --other.
        rest = [
            words for other, words in pairs if best in words[1] or not (_is_no_record(other) or {*words[0]} <= {*own})
        ]
    while rest:
        word = next((word for word in rest[0][0] if word not in own), None)
        if word is None or len(options) > MAX_TEMPLATES:
            return None
        options, rest = [*options, format_option("--other", word)], [other for other in rest if word not in other[0]]
    return " ".join(options)
