"""Puts a trace's `Reason`s and its `LostDependency` into words, for the terminal and the HTML viewer. For example:

Why 1.2 waits at 3: in the final state, receive refuses it here:
  model.py:14: `stamp[k] > clock[k]` is true: stamp[2] = 2, clock[2] = 0
The test read these parts of the state:
  clock[2] = 0, last written in step 2:
    model.py:17: `clock[k] = min(clock[k], stamp[k])`

Each sentence states what the run or an experiment showed. None says which line is wrong, or what it should do.
A sentence that names a step or a line, or quotes source, is a `Phrase`, from which the page takes its links.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import groupby
from textwrap import wrap
from typing import NamedTuple

from precede.checker.support.errors import PrecedeError
from precede.checker.support.progress import join_with_and
from ..causal_past import MessageId, format_message_id
from ..property_records import SEND_PROGRESS
from ..trace.data import Delivery, Trace
from ..trace.explanation_data import (
    ENDS,
    MAX_REASONS,
    ONCE,
    TAKES,
    ChainLine,
    Condition,
    Execution,
    LostDependency,
    Reason,
    SourceLine,
)
from ..trace.lifetimes import find_stuck_messages, is_in_no_field
from ..trace.phrase import Phrase, name_line, name_step, quote_code
from ..trace.text import name_messages
from ..trace.values import CLASS, format_fields, holds_message, printable, shorten
from .assignments import UNCHANGED
from .state_table import Cells, StateTable, align_table, build_state_table

MAX_FIELD_LENGTH = 400
MAX_CHANGES = 3
MAX_INITIAL_LENGTH, MAX_UNCHANGED_LENGTH = 49, 34
"""So many characters of parts fit into a line of 80, beside the words that say that they are unchanged."""
MAX_SECTION_LINES = 10
"""Of a longer section of the writer chain, the terminal shows only the latest lines."""
MAX_LINES, WIDTH = 25, 80
"""Without `--verbose`, the explanations together take at most so many lines of this width."""
MAX_LIKE_WRITERS = 2
"""If one line has written more parts in different steps, such as the entries of a buffer, only one is shown."""
MAX_PARTS_LENGTH = 130
CURES_TITLE = "Experiments (not repairs) show that this run delivers everything in order if:"
UNDECIDED = ". No deciding test was found. It last tested:"
NO_SOURCE_OF_PROGRAM = "precede does not see the source of a program, so it cannot name the test."
NO_SOURCE_OF_MODEL = "This trace does not record a test of it."


class ChainSection(NamedTuple):
    """Lines of the source under a title."""

    title: str
    lines: tuple[ChainLine, ...]
    omitted: int = 0
    """How many further lines only `--verbose` shows."""


class Explanation(NamedTuple):
    """The reason for one message at one process, in words.

    `sentence` introduces the `conditions`, which ran in or after step `tested`. The `chain` and the `remarks` follow.
    `buffer` has the fields of the final state that hold the message, and `state` the others, each as (name, value);
    both are empty for a delivery. `step` is that of a `LostDependency`. Only a trace before 0.10, which has no writer
    chain, gives the `values` and `lines` of that step.
    """

    message: MessageId
    process: int
    sentence: str
    conditions: tuple[Condition, ...] = ()
    remarks: tuple[str, ...] = ()
    buffer: tuple[tuple[str, str], ...] = ()
    state: tuple[tuple[str, str], ...] = ()
    step: int | None = None
    values: tuple[str, ...] = ()
    lines: tuple[SourceLine, ...] = ()
    tested: int | None = None
    chain: tuple[ChainSection, ...] = ()
    is_dropped: bool = False
    """Whether the message was dropped, and no test decided that. The `chain` then has only the line that dropped it."""
    table: StateTable | None = None
    """For a property of all states, the fields that matter. It precedes the `chain`."""
    cures: tuple[ChainLine, ...] = ()
    is_cut: bool = False
    """Whether lines of this explanation or of a later one are left out, to fit `MAX_LINES`."""


class Row(NamedTuple):
    """A line of the explanation number `group`, from 0. The source that it names ran in `step`.

    A row of a table also has its `cells`.
    """

    text: str
    step: int | None = None
    cells: Cells = ()
    group: int = 0


def add_listing(trace: Trace) -> Trace:
    """Return the trace of a built-in model with its listing and explanations, by executing its run again.

    Such a trace does not store them: they quote source lines, which change between releases.
    """
    if trace.is_of_built_in and not (trace.reasons or trace.listing):
        from ..trace.replay import replay_for_explanations

        with suppress(PrecedeError):
            return replay_for_explanations(trace)
    return trace


def explain_messages(trace: Trace) -> list[Explanation]:
    """Explain the user's false property, the wrong delivery, or the first stuck messages."""
    if trace.reasons and trace.reasons[0].kind == "property":
        return [_explain_property(trace, trace.reasons[0])]
    wrong = trace.wrong_delivery
    stuck = find_stuck_messages(trace)
    is_blocked = trace.violation is not None and trace.violation.property == SEND_PROGRESS.name
    if trace.is_of_log or trace.is_of_replicas or not (wrong or stuck or is_blocked):
        return []
    trace = add_listing(trace)
    if trace.reasons and trace.reasons[0].kind == "blocked":
        found = [_explain_blocked_send(trace, trace.reasons[0])]
    else:
        found = _explain_copies(trace, wrong, stuck)
    cures = tuple(cure for reason in trace.reasons for cure in reason.cures)
    if found:  # they end what is said of a delivery, and precede the other stuck messages
        index = -1 if wrong else 0
        found[index] = found[index]._replace(cures=cures)
    return found


def _explain_copies(trace: Trace, wrong: Delivery | None, stuck: list[Delivery]) -> list[Explanation]:
    reasons = {(reason.message, reason.process): reason for reason in trace.reasons if reason.kind != "released"}
    if wrong is None:
        dropped = {copy for copy, reason in reasons.items() if reason.drop}
        explained = sorted(stuck, key=lambda copy: copy not in reasons)[:MAX_REASONS]
        stuck = sorted((copy for copy in stuck if copy in explained), key=lambda copy: copy not in dropped)
        # A message that waits for the same reason at several processes is explained once.
        waits = (_explain_wait(trace, *copy, reasons.get(copy)) for copy in stuck)
        distinct: dict[object, Explanation] = {}
        for wait in waits:
            tests = tuple(one._replace(execution=None) for one in wait.conditions)
            distinct.setdefault((wait.message, tests), wait)
        return list(distinct.values())
    releases = [_explain_release(trace, reason) for reason in trace.reasons if reason.kind == "released"]
    loss = trace.lost_dependency
    if releases and loss and loss.kind == "unsent" and not any(one.chain for one in reasons.values()):
        trace = replace(trace, lost_dependency=None)  # it would only say again that the message has left
    found = _explain_delivery(trace, wrong, reasons.get(wrong))
    if not (releases and found):
        return releases or found
    # If the receiver has tested nothing, there is no more to say of it than the remarks.
    release, admission = releases[0]._replace(step=found[0].step), found[0]
    is_tested = (admission.conditions or admission.chain) and not reasons[wrong].is_undecided
    return [release, *found] if is_tested else [release._replace(remarks=admission.remarks)]


def explanation_lines(trace: Trace, explanations: Sequence[Explanation], verbose: bool = False) -> list[str]:
    """Return the text of `explanation_rows`."""
    return [row.text for row in explanation_rows(trace, explanations, verbose)]


def explanation_rows(trace: Trace, explanations: Sequence[Explanation], verbose: bool = False) -> list[Row]:
    """Return all that the terminal and the page say of the explanations, each after an empty row.

    Unless `verbose`, all stuck messages but the first only have their tests, a final state is listed only for want of
    tests, and the least important lines are left out until the rest fits into `MAX_LINES`.
    """
    if verbose:
        return _list_rows(trace, explanations, verbose=True)
    shown = [one._replace(chain=tuple(_abridge_section(one, part) for part in one.chain)) for one in explanations]
    rows = _list_rows(trace, shown, verbose=False)
    while _count_lines(rows[1:]) > MAX_LINES and (shorter := _shorten_explanations(trace, shown)):
        shown = [shorter[0]._replace(is_cut=True), *shorter[1:]]
        rows = _list_rows(trace, shown, verbose=False)
    return rows


def _count_lines(rows: Sequence[Row]) -> int:
    """Count the lines of a terminal, which indents the continuations of a row."""
    count = 0
    for text in (row.text for row in rows):
        width = max(WIDTH - 2 - (len(text) - len(text.lstrip())), WIDTH // 2)
        count += 1 if len(text) <= WIDTH else len(wrap(text.lstrip(), width, break_on_hyphens=False))
    return count


def _shorten_explanations(trace: Trace, explanations: list[Explanation]) -> list[Explanation] | None:
    """Leave out the least important part; return None if nothing can go."""
    others = explanations[:-1]
    if others and trace.wrong_delivery is None:  # a further stuck message
        return others
    for shorten_one in (_drop_callers, _drop_chain_line, _drop_field, _drop_values, _drop_section, _drop_condition):
        for index, one in reversed([*enumerate(explanations)]):
            if shorter := shorten_one(one):
                return [*explanations[:index], shorter, *explanations[index + 1 :]]
    return None


def _drop_callers(one: Explanation) -> Explanation | None:
    """Leave only the innermost caller of each writer."""
    chain = tuple(
        section._replace(lines=tuple(line._replace(callers=line.callers[:1]) for line in section.lines))
        for section in one.chain
    )
    return None if chain == one.chain else one._replace(chain=chain)


def _drop_chain_line(one: Explanation) -> Explanation | None:
    """Leave out the earliest line of the longest section, if that has several."""
    sizes = [[line for line in section.lines if not _is_initial_writer(line)] for section in one.chain]
    index = max(range(len(sizes)), key=lambda index: (len(sizes[index]), -index), default=None)
    if index is None or len(sizes[index]) <= 1:
        return None
    section = one.chain[index]
    lines = tuple(line for line in section.lines if line is not sizes[index][-1])
    shorter = ChainSection(section.title, lines, section.omitted and section.omitted + 1)
    return one._replace(chain=(*one.chain[:index], shorter, *one.chain[index + 1 :]))


def _drop_field(one: Explanation) -> Explanation | None:
    if one.state:
        return one._replace(state=one.state[:-1])
    return one._replace(buffer=one.buffer[:-1]) if one.buffer else None


def _drop_values(one: Explanation) -> Explanation | None:
    """Leave one row of values under each test."""
    conditions = tuple(test._replace(values=test.values[:1]) for test in one.conditions)
    return None if conditions == one.conditions else one._replace(conditions=conditions)


def _drop_section(one: Explanation) -> Explanation | None:
    return one._replace(chain=one.chain[:-1]) if one.chain else None


def _drop_condition(one: Explanation) -> Explanation | None:
    return one._replace(conditions=one.conditions[:-1]) if len(one.conditions) > 1 else None


def _list_rows(trace: Trace, explanations: Sequence[Explanation], verbose: bool) -> list[Row]:
    """Return the rows of all that the explanations have. A line of the source is quoted only the first time."""
    rows: list[Row] = []
    listed: set[int] = set()  # the processes whose final states have been shown
    quoted: set[SourceLine] = set()
    for group, one in enumerate(explanations):
        is_whole = verbose or group == 0 or trace.wrong_delivery is not None
        own = _test_rows(one)
        if one.table:
            own += [Row(one.table.title), *(Row(text, cells=cells) for text, cells in align_table(one.table.rows))]
        for section in one.chain if is_whole or one.is_dropped else ():
            own += _section_rows(trace, section, quoted, verbose)
        own += [Row("--verbose has the whole explanation.")] if one.is_cut else []
        own += _cure_rows(trace, one.cures)
        own += map(Row, one.remarks if is_whole else ())
        if is_whole and one.process not in listed and (verbose or not (one.conditions or one.is_dropped)):
            own += map(Row, _final_state_lines(trace, one))
            listed.add(one.process)
        rows += [row._replace(group=group) for row in own]
    if trace.explanation_error:
        rows += [Row(""), Row(f"The verdict stands, but its explanation failed: {trace.explanation_error}")]
    # A trace may come from anywhere, and its text must not control the terminal.
    return [row._replace(text=Phrase(row.text), cells=tuple(map(printable, row.cells))) for row in rows]


def _test_rows(explanation: Explanation) -> list[Row]:
    lines = ["", explanation.sentence, *(f"  {row}" for row in explanation.values)]
    lines += [Phrase("  ", name_line(file, line), ": ", quote_code(text)) for file, line, text in explanation.lines]
    return [Row(line, explanation.tested) for line in [*lines, *_condition_lines(explanation.conditions)]]


def _cure_rows(trace: Trace, cures: Sequence[ChainLine]) -> list[Row]:
    rows = [Row(CURES_TITLE)] if cures else []
    for index, cure in enumerate(cures):
        when = Phrase(", in ", name_step(cure.step), f" at {trace.names.place(cure.process)}")
        quoted = Phrase(name_line(cure.file, cure.line), ": ", quote_code(cure.text), f" {cure.value}")
        alternative = ", or if" if index + 1 < len(cures) else ""
        rows.append(Row(Phrase("  ", quoted, when if cure.value.endswith(ONCE) else "", alternative), cure.step))
    return rows


def _final_state_lines(trace: Trace, explanation: Explanation) -> list[str]:
    lines = []
    for title, fields in (("buffer", explanation.buffer), ("final state", explanation.state)):
        if fields:
            lines.append(f"  {title} of {trace.names.process(explanation.process)}:")
        lines += [f"    {name} = {value}" for name, value in fields]
    return lines


def _explain_property(trace: Trace, reason: Reason) -> Explanation:
    when = Phrase("after ", name_step(reason.step)) if reason.step else "at the start"
    sentence = Phrase(f"Why {reason.method} is {'true' if trace.example else 'false'} ", when, ":")
    found = Explanation(reason.message, reason.process, sentence, reason.conditions, (*_list_caveats(trace, reason),))
    if table := build_state_table(trace, reason):
        writers = (ChainSection("These lines wrote them:", table.writers),) if table.writers else ()
        return found._replace(tested=reason.step, table=table, chain=writers)
    return found._replace(tested=reason.step, chain=_list_sections(trace, reason))


def _explain_blocked_send(trace: Trace, reason: Reason) -> Explanation:
    if [one.outcome for one in reason.conditions] == [ENDS]:
        cause = "send returns None, which refuses the message:"
    else:
        end = UNDECIDED if reason.is_undecided else " here:" if reason.conditions else "."
        cause = f"in the final state, send refuses{end}"
    sentence = f"Why {trace.names.process(reason.process)} cannot send: {cause}"
    found = Explanation(reason.message, reason.process, sentence, reason.conditions, (*_list_caveats(trace, reason),))
    return found._replace(tested=reason.step, chain=_list_sections(trace, reason))


def _explain_release(trace: Trace, reason: Reason) -> Explanation:
    sentence = f"Why {trace.names.process(reason.process)} transmits {trace.names.message(reason.message)}: in "
    sentence = Phrase(sentence, name_step(reason.step), f", {reason.method} released it here:")
    found = Explanation(reason.message, reason.process, sentence, reason.conditions)
    return found._replace(tested=reason.step, chain=_list_sections(trace, reason))


def _explain_delivery(trace: Trace, delivery: Delivery, reason: Reason | None) -> list[Explanation]:
    """Give the receiver's tests, the writer chain that led to them, and what the experiments showed."""
    message, process = delivery
    loss = trace.lost_dependency
    if loss and loss.kind == "ignored":  # only in an older trace; it said nothing about the cause
        loss = None
    if loss and not loss.observation:  # an older trace, whose kind of loss was partly a guess
        sentence = Phrase(
            "Experiments singled out ", name_step(loss.step), f", at {trace.names.process(loss.process)}:"
        )
        old = [Explanation(message, process, sentence, step=loss.step, values=loss.values, lines=loss.lines)]
        return old + _explain_delivery(replace(trace, lost_dependency=None), delivery, reason)
    remarks = [_describe_loss(trace, loss)] if loss else []
    loss_step = loss.step if loss else None
    if not (reason and reason.method):  # with no record of the call, the remarks are the sentence
        if reason:
            remarks += _describe_unrecorded(reason)
        sentence = Phrase(*[part for remark in remarks for part in (" ", remark)][1:])
        return [Explanation(message, process, sentence, step=loss_step)] if remarks else []
    deed = f"let it through after {_name_tests(reason)}:" if reason.conditions else "delivered it."
    deed = f"delivered it{UNDECIDED}" if reason.is_undecided else deed
    question = f"Why {trace.names.message(message)} is delivered at {trace.names.place(process)}: "
    sentence = Phrase(question, "in ", name_step(reason.step), f", {reason.method} {deed}")
    found = Explanation(message, process, sentence, reason.conditions, (*remarks, *_list_caveats(trace, reason)))
    return [found._replace(step=loss_step, tested=reason.step, chain=_list_sections(trace, reason))]


def _describe_loss(trace: Trace, loss: LostDependency) -> str:
    observation = loss.observation
    if trace.names.processes:  # a lesson names its processes only after the experiments

        def name(found: re.Match[str]) -> str:
            return ", ".join(trace.names.process(int(number)) for number in found[1].split(","))

        numbers = f"[1-{min(len(trace.names.processes), 9)}]"
        observation = re.sub(
            rf"(?:process |(?<=gone to )|(?<=only to ))({numbers}(?:,{numbers})*)\b", name, observation
        )
    is_of_state = loss.kind in ("forgotten", "unprotected") and loss.values
    changes = Phrase(" In ", name_step(loss.step), ", ", "; ".join(loss.values[:MAX_CHANGES]))
    return Phrase(observation, ".", changes if is_of_state else "")


def _list_sections(trace: Trace, reason: Reason) -> tuple[ChainSection, ...]:
    """Divide the chain by the roles of its lines. The later changes follow the writers of what the tests read."""
    sections = []
    for (role, step, process), group in groupby(reason.chain, _identify_section):
        lines = tuple(group)
        read = "may have read" if reason.unrecorded or any(line.is_uncertain for line in lines) else "read"
        if role == "operand":
            title = "The operands were computed here:"
        elif role == "test":
            title = f"{_name_tests(reason).capitalize()} {read} these parts of the state:"
        elif role == "computation":
            who = trace.names.process(process)
            title = Phrase("In ", name_step(step), f", {who} computed the header, the latest line first:")
        elif role == "header":
            title = f"Those lines {read} these parts of its state:"
        else:  # a trace of 0.10
            title = "These lines led to that, the latest first:"
        sections.append(ChainSection(title, lines))
    if reason.changes:
        retest = "" if reason.is_retested or reason.unrecorded else ", which has not run since"
        title = Phrase("The state changed after this test of ", name_step(reason.step), f"{retest}:")
        position = sum(section.lines[0].role in ("operand", "test") for section in sections)
        changes = tuple(line._replace(role="change") for line in reason.changes)
        sections.insert(position, ChainSection(title if reason.conditions else "The state changed:", changes))
    if reason.drop:
        sections.insert(0, ChainSection(f"{trace.names.message(reason.message)} is lost here:", reason.drop))
    return tuple(sections)


def _identify_section(line: ChainLine) -> tuple[str, int, int]:
    # The title of a computation names its step and process. The writers under one title come from any steps.
    return (line.role, line.step, line.process) if line.role == "computation" else (line.role, 0, 0)


def _section_rows(trace: Trace, section: ChainSection, quoted: set[SourceLine], verbose: bool) -> list[Row]:
    """Return the title and the lines of a section. `quoted` has the lines of the source that the reader has seen."""
    initial = [] if verbose else list(filter(_is_initial_writer, section.lines))
    rows = [Row(section.title)]
    for line in (line for line in section.lines if line not in initial):
        rows += [Row(text, line.step) for text in _describe_chain_line(trace, line, quoted)]
    if section.omitted:
        rows.append(Row(f"  and {section.omitted} more, which --verbose lists"))
    if initial:
        rows.append(Row(f"  {', '.join(_abridge_parts(initial, MAX_INITIAL_LENGTH))}, not written since the start"))
    return rows


def _abridge_section(explanation: Explanation, section: ChainSection) -> ChainSection:
    """Keep the latest lines. Of the many parts that one line wrote, keep the one with the message, or the latest."""
    initial = list(filter(_is_initial_writer, section.lines))
    written = [line for line in section.lines if line not in initial]
    name = re.compile(rf"(?<![\w.]){re.escape(format_message_id(explanation.message))}(?!\d)")
    by_place: dict[object, list[ChainLine]] = {}
    for line in _abridge_unchanged(written):
        by_place.setdefault((line.process, line.file, line.line), []).append(line)
    kept: list[ChainLine] = []
    for alike in by_place.values():
        own = [line for line in alike if any(map(name.search, line.parts))]
        kept += alike if len(alike) <= MAX_LIKE_WRITERS else (own or alike)[:1]
    kept = [line for line in _abridge_unchanged(written) if line in kept][:MAX_SECTION_LINES]
    shown = [line._replace(parts=_abridge_parts([line], MAX_PARTS_LENGTH)) for line in kept]
    return ChainSection(section.title, (*shown, *initial), len(written) - len(shown))


def _abridge_unchanged(lines: Sequence[ChainLine]) -> Iterator[ChainLine]:
    """Yield the lines. One that has changed nothing comes only once for each process, and names few of its parts."""
    seen = set()
    for line in lines:
        if not (line.parts and line.value.endswith(UNCHANGED)):
            yield line
        elif (place := (line.process, line.file, line.line)) not in seen:
            seen.add(place)
            yield line._replace(parts=_abridge_parts([line], MAX_UNCHANGED_LENGTH))


def _describe_chain_line(trace: Trace, line: ChainLine, quoted: set[SourceLine]) -> list[str]:
    source = _quote_once(SourceLine(line.file, line.line, line.text), line.execution, quoted)
    if line.parts:
        unchanged = ", without a change" if line.value.endswith(UNCHANGED) else ""
        written = Phrase(f"  {', '.join(line.parts)}, last written ", _name_time(line), f"{unchanged}:")
        return [written, *_writer_lines(source, line, quoted)]
    if line.role == "change":  # other lines of the step may have had a share in that
        deed = f", {trace.names.process(line.process)} {line.value}, last written here:"
        return [Phrase("  in ", name_step(line.step), deed), Phrase("    ", source)]
    value = f" {line.value}".rstrip()
    if line.role:
        return [Phrase("  ", source, value)]
    when = name_step(line.step) if line.step else "start"
    when = "end" if line.is_final else when
    return [Phrase("  ", when, f" at {trace.names.place(line.process)}, ", source, value)]


def _is_initial_writer(line: ChainLine) -> bool:
    return bool(line.parts) and line.step == 0 and not line.is_final


def _quote_once(source: SourceLine, execution: Execution | None, quoted: set[SourceLine]) -> str:
    """Return the place of a line, and its text unless that is in `quoted`, to which it is added."""
    text = " (see above)" if source in quoted else Phrase(": ", quote_code(source.text))
    quoted.add(source)
    return Phrase(name_line(source.file, source.line, execution), text)


def _writer_lines(source: str, writer: ChainLine, quoted: set[SourceLine]) -> list[str]:
    """Return the line that wrote a part, and its callers. One that is quoted already takes no row of its own."""
    lines: list[str] = [Phrase("    ", source)]
    for index, caller in enumerate(writer.callers):
        if caller in quoted:
            place = name_line(caller.file, caller.line, writer.execution)
            lines[-1] = Phrase(lines[-1], ", from " if index else ", called from ", place)
        else:
            lines.append(Phrase("    called from ", _quote_once(caller, writer.execution, quoted)))
    return lines


def _abridge_parts(lines: Sequence[ChainLine], max_length: int) -> tuple[str, ...]:
    """Return the first parts of some lines, and "and 3 more" for those that do not fit. Each line may end so, too."""
    parts, more = [], 0
    for part in (part for line in lines for part in line.parts):
        if found := re.fullmatch(r"and (\d{1,9}) more", part):
            more += int(found[1])
        else:
            parts.append(part)
    while True:
        texts = (*parts, f"and {more} more") if more else tuple(parts)
        if len(parts) <= 1 or len(", ".join(texts)) <= max_length:
            return texts
        parts, more = parts[:-1], more + 1


def _name_time(line: ChainLine) -> str:
    if line.is_final:  # the call gives no step, so its changes are dropped
        return "earlier in this call"
    return Phrase("in ", name_step(line.step)) if line.step else "at the start"


def _explain_wait(trace: Trace, message: MessageId, process: int, reason: Reason | None) -> Explanation:
    """Explain one stuck message, with the final state of its process. `reason` is None if no test is known."""
    name = trace.names.message(message)
    last = trace.steps[trace.violated_after - 1]
    state = trace.state_before(trace.violated_after, process)
    is_refused = any((one.message, one.at) == (message, process) for one in last.waiting)
    buffer = {} if is_refused else dict(format_fields(state, lambda part: holds_message(part, message)))
    cause = _describe_wait(trace, reason, is_refused, bool(buffer))
    remarks = []
    if reason and reason.since and not reason.changes:
        since = join_with_and(name_messages(trace.names, reason.since))
        remarks.append(f"After that test, {trace.names.process(process)} delivered {since}.")
    if is_gone := is_in_no_field(trace, message, process):
        remarks.append(f"No field of the final state of {trace.names.process(process)} holds {name}.")
    fields = [] if state is None else format_fields(state)
    shown = [(field, shorten(text, MAX_FIELD_LENGTH)) for field, text in fields if field.rpartition(".")[2] != CLASS]
    holding = tuple((field, text) for field, text in shown if field in buffer)
    others = tuple((field, text) for field, text in shown if field not in buffer)
    sentence = Phrase(f"Why {name} {'is undelivered' if is_gone else 'waits'} at {trace.names.place(process)}: ", cause)
    found = Explanation(message, process, sentence, (), tuple(remarks), holding, others)
    if reason is None:
        return found
    # A test in another step, or one that decides nothing, is not what has lost the message.
    if reason.drop and (reason.drop[0].step != reason.step or reason.is_undecided):
        deed = Phrase("in ", name_step(reason.drop[0].step), f", {trace.names.process(process)} dropped it.")
        sentence = Phrase(f"Why {name} is undelivered at {trace.names.place(process)}: ", deed)
        found = found._replace(sentence=sentence, remarks=found.remarks[-1:] if is_gone else (), is_dropped=True)
        return found._replace(tested=reason.drop[0].step, chain=_list_sections(trace, reason)[:1])
    found = found._replace(conditions=reason.conditions, remarks=(*remarks, *_list_caveats(trace, reason)))
    return found._replace(tested=reason.step, chain=_list_sections(trace, reason))


def _describe_wait(trace: Trace, reason: Reason | None, is_refused: bool, is_buffered: bool) -> str:
    """Return the end of the sentence "Why ... waits at ...:". `is_refused`: the message's packet is in transit."""
    if reason is None or not (reason.conditions or reason.chain):
        who, excuse = ("program", NO_SOURCE_OF_PROGRAM) if trace.program else ("model", NO_SOURCE_OF_MODEL)
        return f"the {who} {'refuses it' if is_refused else 'has not delivered it'}. {excuse}"
    if reason.kind == "refused":
        what = "it" if is_refused else "a control message"
        end = UNDECIDED if reason.is_undecided else " here:" if reason.conditions else "."
        return f"in the final state, {reason.method} refuses {what}{end}"
    is_final = reason.method == "internal" and reason.step == trace.violated_after
    when = "in the final state" if is_final else Phrase("in ", name_step(reason.step))
    verb = "transmit" if reason.process == reason.message[0] and reason.method == "send" else "deliver"
    deed = "held it back" if is_buffered else f"did not {verb} it"
    end = UNDECIDED if reason.is_undecided else f" after {_name_tests(reason)}:" if reason.conditions else "."
    return Phrase(when, f", {reason.method} {deed}{end}")


def _name_tests(reason: Reason) -> str:
    return (
        "this test" if sum(not one.depth and one.outcome != TAKES for one in reason.conditions) == 1 else "these tests"
    )


def _list_caveats(trace: Trace, reason: Reason) -> list[str]:
    return [*_describe_unrecorded(reason), *_list_notation_remarks(trace, reason)]


def _describe_unrecorded(reason: Reason) -> list[str]:
    if not reason.unrecorded:
        return []
    names = join_with_and(list(reason.unrecorded))
    return [f"This code of the model ran, but is not recorded: {names}. Its tests and assignments are missing here."]


def _list_notation_remarks(trace: Trace, reason: Reason) -> list[str]:
    """Return warnings for where the model's values count differently from the rest of the trace."""
    rows = [*(row for one in reason.conditions for row in one.values), *(one.value for one in reason.chain)]
    rows += [part for line in reason.chain for part in line.parts]
    has_index = any("[" in row.partition(" = ")[0] or "] = " in row for row in rows)
    remarks = ["Indices beside the source are Python's, from 0."] if has_index and trace.first_index else []
    for number, step in enumerate(trace.steps, 1):
        is_new_start = step.kind == "restart" and not step.called  # `recover` keeps the numbers
        if is_new_start and any(later.is_send and later.process == step.process for later in trace.steps[number:]):
            who = trace.names.process(step.processes[0])
            remark = f"Beside the source, the messages of {who} count from 1 again after "
            remarks.append(Phrase(remark, name_step(number), "."))
    return remarks


def _condition_lines(conditions: tuple[Condition, ...]) -> list[str]:
    lines: list[str] = []
    previous = ""
    for one in conditions:
        indent = "  " * (one.depth + 1)
        place = Phrase(name_line(one.file, one.line, one.execution), ": ")
        values = f": {'; '.join(one.values)}" if one.values else ""
        lines.append(
            Phrase(indent, "" if place == previous else place, quote_code(one.test), f" {one.outcome}{values}")
        )
        previous = place
    return lines
