"""Puts together what `precede check` prints: the verdict, the counterexample, the properties and the statistics.

Every count says what it counts. A property is `empty` if no run had a case in which it could fail. A
`Detail` is a note that only `--verbose` shows. `departures` are the notices about readings that differ from the paper.
"""

from collections.abc import Sequence

from rich.text import Text

from precede.checker.core.check_defaults import STEP_OPTIONS
from precede.checker.core.departures import credit_title, qualify_title, readings_suffix
from precede.checker.core.property_records import Incidental
from precede.checker.core.result import Detail, LabelCount, PropertyResult, Result
from precede.checker.support.progress import counted, format_bytes
from precede.checker.support.verdicts import Verdict
from precede.models import Model
from .report import (
    STYLES,
    Cell,
    arrange_report,
    describe_verdicts,
    explain_incomplete,
    format_completed,
    format_table,
    format_verdict,
    rank_violations,
    warning_lines,
)

REDUCED_SUFFIX = ", with partial-order reduction"


def result_lines(
    result: Result,
    title: str,
    verbose: bool = True,
    model: Model | None = None,
    run: Sequence[Text] = (),
    shown: str | None = None,
) -> list[Text]:
    """Format the verdict, the lines of a counterexample (`run`), the properties, and what qualifies the verdict.

    `verbose` adds the default readings of `model`, the tables of properties, counts and labels, and each `Detail`.
    `shown` is the property that the run violates, if it may not be the first of `rank_violations`.
    """
    title = credit_title(title, model.status if model else "")
    title = f"{result.model}: {qualify_title(title, result.readings)}" if title else result.model
    title += readings_suffix(result.readings, None if verbose else model)
    heading = Text(f"{title}, with {', '.join(result.settings)}" if result.settings else title)
    summary = _verbose_summary(result) if verbose else _brief_summary(result)
    summary += [Text(f"note: {note}") for note in result.notes if verbose or not isinstance(note, Detail)]
    return arrange_report(heading, _verdict_lines(result, shown), run, summary)


def _verdict_lines(result: Result, shown: str | None) -> list[Text]:
    lines = [Text(format_verdict(result, shown), style=STYLES[result.verdict])]
    warnings = result.warnings
    if result.completed is not None:
        lines.append(Text(format_completed(result.completed)))
        warnings = list(dict.fromkeys((*warnings, *result.completed.warnings)))
    if result.auto_stopped not in (None, result.stopped):  # the verdict's line has `stopped` already
        lines.append(Text(f"--sends auto went no further: {result.auto_stopped}"))
    return [*lines, *warning_lines(warnings), *(Text(f"reading: {notice}") for notice in result.departures)]


def _verbose_summary(result: Result) -> list[Text]:
    lines = [Text(), *property_lines(result.properties, counterexample_heading(result)), *_ending_lines(result)]
    lines += [Text(), *count_lines(result)]
    if result.counted_labels is not None:
        lines += [Text(), *label_lines(result.counted_labels, result.complete)]
    return [*lines, Text()] if result.notes else lines


def _brief_summary(result: Result) -> list[Text]:
    lines = _brief_property_lines(result)
    # No search goes on for an `Incidental` property, so it needs no excuse if that is left open.
    if any(p.verdict == Verdict.INCOMPLETE and not isinstance(p.name, Incidental) for p in result.properties):
        lines += _ending_lines(result)
    return [*lines, *_unexecuted_lines(result)]


def _ending_lines(result: Result) -> list[Text]:
    """Say why a search that has found a violation has not decided the other properties."""
    if result.verdict != Verdict.VIOLATED or result.complete:
        return []
    return [Text(f"{'the search ended early: ' if result.stopped else ''}{explain_incomplete(result)}")]


def counterexample_heading(result: Result) -> str:
    """Return "shortest counterexample" if the search guarantees minimal length, else "counterexample"."""
    return "shortest counterexample" if result.shortest else "counterexample"


def property_lines(properties: Sequence[PropertyResult], counterexample: str) -> list[Text]:
    """Format a table of each property's verdict and counterexample length, followed by its counts and notes."""
    rows = [["property", "verdict", counterexample]]
    remarks: dict[str, list[str]] = {}
    for p in properties:
        steps = "" if p.trace_length is None else f"{p.trace_length} step{'s' if p.trace_length != 1 else ''}"
        rows.append([p.name, p.verdict, steps])
        counts = [f"{what}: {n:,}" for what, n in p.counts.items() if n]
        for remark in (", ".join(counts), p.note):
            if remark:
                remarks.setdefault(remark, []).append(p.name)
    return [*format_table(rows, right=[2]), *(Text(f"  {', '.join(names)}: {text}") for text, names in remarks.items())]


def _brief_property_lines(result: Result) -> list[Text]:
    """Give the verdicts on the properties in one line, followed by the notes that the overall verdict lacks."""
    clauses = describe_verdicts(p for p in result.properties if p.witness is None)
    lengths = {p.name: counted(len(p.witness.schedule), "step") for p in rank_violations(result) if p.witness}
    if lengths:
        listed = (steps if len(lengths) == 1 else f"{steps} for {name}" for name, steps in lengths.items())
        clauses.insert(0, f"{counterexample_heading(result)}: {', '.join(listed)}")
    else:
        clauses.append(_describe_coverage(result))
    notes: dict[str, list[str]] = {}
    for p in result.properties:
        if not isinstance(p.note, Detail) and p.note not in format_verdict(result):  # this skips an empty note too
            notes.setdefault(p.note, []).append(p.name)
    return [Text("; ".join(clauses)), *(Text(f"  {', '.join(names)}: {note}") for note, names in notes.items())]


def _describe_coverage(result: Result) -> str:
    """Describe the size of the search, as in "explored 25 distinct global states and 30 transitions in 0.01 s"."""
    counts = [(result.distinct_states, "distinct global state"), (result.transitions, "transition")]
    # A search of single processes counts `pairs` in place of global states. One with neither has just taken steps.
    if result.distinct_states is None and result.pairs is None:
        counts = [(result.transitions, "step")]
    elif result.distinct_states is None:
        counts = [(result.local_states, "distinct process state"), (result.packets, "distinct packet")]
    covered = " and ".join(counted(n, noun) for n, noun in counts if n is not None)
    suffix = REDUCED_SUFFIX if result.reduced else ""
    return f"explored {covered or 'nothing'} in {result.seconds:.2f} s{suffix}"


def _unexecuted_lines(result: Result) -> list[Text]:
    """List the labelled steps that no run executed, with the options that they need."""
    options = STEP_OPTIONS.get(result.model, {})
    unused = [f"{step} (needs {options[step]})" if step in options else step for step in result.unexecuted_steps]
    so_far = "" if result.complete else " so far"
    return [Text(f"steps of the model never executed{so_far}: {', '.join(unused)}")] if unused else []


def count_lines(result: Result) -> list[Text]:
    """Format a table of the search statistics: states, transitions, time and memory."""
    counts: list[tuple[int | None, str]] = []
    # A search of single processes counts `pairs` in place of global states.
    if result.pairs is None or result.distinct_states is not None:
        if result.orbits is not None:
            counts.append((result.orbits, "states kept, one for all that differ only by a renaming of processes"))
        reduction = REDUCED_SUFFIX if result.reduced else ""
        suffix = " for which they stand" if result.orbits else reduction
        counts += [
            (result.distinct_states, f"distinct global states{suffix}"),
            (result.transitions, "transitions between them" if result.distinct_states is not None else "steps taken"),
            (result.depth, "steps to the farthest state"),
        ]
    past = "causal past" if result.pasts in (None, "full") else f"{result.pasts} causal past"
    counts.append((result.local_states, f"distinct pairs of process state and {past}"))
    counts.append((result.packets, "distinct packets in transit"))
    if result.pairs is not None:
        counts.append((result.pairs, "pairs of a process state and a packet that can meet"))
    rows = [["not counted" if count is None else f"{count:,}", what] for count, what in counts]
    engine = "with the states in a folder" if result.engine == "spark" else f"engine {result.engine}"
    rows.append([f"{result.seconds:.2f} s", f"of search ({result.search}, {engine})"])
    rows.append([format_bytes(result.peak_memory_bytes), "peak memory of the whole process"])
    return format_table(rows, right=[0])


def label_lines(labels: Sequence[LabelCount], complete: bool) -> list[Text]:
    """Format how often each labelled step (a numbered step of the paper) ran, changed its variable, and waited."""
    if not labels:
        return [Text("the model labels none of its steps, so nothing is known about which of them ran")]
    rows: list[list[Cell]] = [["step", "executed", "changed its variable", "waited"]]
    rows += [[count.label, *map(_format_count, (count.fired, count.changed, count.waited))] for count in labels]
    unused = [count.label for count in labels if not count.fired]
    so_far = "" if complete else " so far"
    ending = f"never executed{so_far}: {', '.join(unused)}" if unused else "every labelled step was executed"
    heading = Text("labelled steps of the model, over all distinct calls")
    return [heading, *format_table(rows, right=[1, 2, 3]), Text(f"  {ending}")]


def _format_count(count: int | None) -> str:
    if count is None:
        return ""
    return f"{count:,}" if count else "never"
