"""Finds the *writer chain* of a decision: the lines that gave the deciding tests their values. It follows one rule.

- For each variable that a test read, the chain has the line of the same call that computed it.
- For each part of the state that a test read, the chain has the line that last wrote it, and the callers of that line.
- For each header that a test read, it has the lines of the transmitting call that computed it, and the last writers
  of the parts of the state that these lines read.

They come from a backward slice of one call, along the inputs of its links.
"""

import ast
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, field
from typing import NamedTuple

from precede.models import Message, Packet, Signal
from ..trace.explanation_data import MAX_CHAIN_LINES, MAX_CHAIN_PARTS, ChainLine, SourceLine
from ..trace.values import shorten
from .assignments import UNCHANGED, Link, StateRead
from .causes import explain_result
from .condition_text import MAX_TEXT_LENGTH, list_tested
from .evaluations import Evaluation
from .last_writers import find_computation
from .parts import name_part
from .probes import Site
from .run_log import Call, RunLog


class _Read(NamedTuple):
    """A part of a state with its value, such as "clock[2] = 1", and the link that last wrote it."""

    text: str
    writer: Link
    is_certain: bool = True


@dataclass
class Slice:
    """What some values of one call came from: its own `links`, the `reads` of its state, and other `headers`."""

    links: list[Link] = field(default_factory=list)
    reads: list[_Read] = field(default_factory=list)
    parts: list[StateRead] = field(default_factory=list)
    """The links that took parts from the state, also those whose writers are unknown."""
    headers: list[Link] = field(default_factory=list)


def find_chain(run: RunLog, tested: Slice) -> tuple[ChainLine, ...]:
    """Return the source lines that gave the deciding tests their values. `tested` has the reads of these tests.

    First come the last writers of the state that was read. Then come the lines that computed the headers.
    """
    lines = _describe_writers(tested.reads, "test")
    calls = {call.log: call for call in run.calls}
    headers = list(dict.fromkeys(tested.headers))
    for header in headers:  # the list grows if a header was computed from another, as at a relay
        if header.log not in calls or len(lines) >= MAX_CHAIN_LINES:
            continue
        # The model may have changed the header after it made the packet, so its contents are read only now.
        contents = run.flow.read_contents(header.evaluation, header.evaluation.value.control, header.inputs)
        computed = _slice_call(calls[header.log], [header, *contents])
        lines += [*_describe_computation(computed.links), *_describe_writers(computed.reads, "header")]
        headers += [earlier for earlier in computed.headers if earlier not in headers]
    return tuple(lines[:MAX_CHAIN_LINES])


def find_operand_lines(run: RunLog, tests: Sequence[Evaluation]) -> list[ChainLine]:
    """Return the lines that computed the variables in some tests, the latest first. An index is no operand."""
    links: dict[Link, None] = {}
    pending, seen = [operand for test in tests for operand in test.operands], set[Evaluation]()
    while pending:
        if (value := pending.pop()) in seen or value.iterable or isinstance(value.value, bool):
            continue  # what a Boolean came from is listed under its test
        seen.add(value)
        if value.variable:
            pending.append(value.variable.origin)
            links |= dict.fromkeys(link for link in run.flow.origins.get(value, ()) if _computes_variable(link))
        else:
            pending += value.operands[:1] if isinstance(value.site.node, ast.Subscript) else value.operands
    tested = {quote_statement(test) for test in tests}
    lines = _describe_computation(link for link in links if quote_statement(link.evaluation) not in tested)
    return [line._replace(role="operand") for line in lines]


def _computes_variable(link: Link) -> bool:
    """Return False for a literal, and for a line that only names a value or an item of one. A slice is a new value."""
    node = link.evaluation.site.node
    is_item = isinstance(node, ast.Subscript) and not any(isinstance(part, ast.Slice) for part in ast.walk(node.slice))
    is_plain = is_item or isinstance(node, ast.Constant)
    return bool(link.variable) and not link.is_move and (link.evaluation.site.role == "update" or not is_plain)


def slice_tests(run: RunLog, call: Call, tests: Iterable[Evaluation]) -> Slice:
    """Return what the tests of a call have read. The slice ends at the state, even where this call has written it.

    If they use a constant that a function has returned, such as `WAIT`, the tests that chose it count too.
    """
    tested = dict.fromkeys(tests)  # a set that keeps its order
    updates = run.flow.find_updates(call.log, call.after, call.origins)
    while True:  # each pass adds a test, and a call has only finitely many
        found = _slice_call(call, [link for test in tested for link in run.flow.origins.get(test, ())], updates)
        results = [link.evaluation for link in found.links if link.evaluation.site.role == "result" and not link.inputs]
        choosing = list_tested([test for result in results for test in explain_result(result)])
        if all(test in tested for test in choosing):
            return found
        tested |= dict.fromkeys(choosing)


def depends_on(run: RunLog, evaluations: Iterable[Evaluation], header: Link) -> bool:
    """Return whether a header has had a share in some values, also by way of the state, such as a buffer in it."""
    pending, reached = [link for one in evaluations for link in run.flow.origins.get(one, ())], set[Link]()
    message = getattr(header.evaluation.value, "message", None)
    while pending and header not in reached:
        link = pending.pop()
        # The message itself is no part of its header, also if it has come out of one buffer entry with it.
        is_message = isinstance(link.assigned, Message) and link.assigned == message
        if link not in reached and link.time >= header.time and not is_message:
            reached.add(link)
            pending += [*link.inputs, *([link.writer] if isinstance(link, StateRead) and link.writer else [])]
    return header in reached


def _slice_call(call: Call, roots: Iterable[Link], updates: Set[Link] | None = None) -> Slice:
    """Follow links back through one call. Given its `updates` of the state, stop at these; else go through them."""
    found = Slice()
    reached: set[Link] = set()
    pending = list(roots)
    while pending:
        link = pending.pop()
        if link in reached:
            continue
        reached.add(link)
        if link.log is not call.log:  # the slice ends at another call; `find_chain` follows a header into it
            if link.is_header:
                found.headers.append(link)
        elif isinstance(link, StateRead) and (updates is not None or not link.inputs):  # inputs: written in this call
            found.parts.append(link)
            name = name_part(call.before, link.path, first_index=0) or "state"
            if link.writer:
                found.reads.append(_Read(f"{name} = {link.shown}", link.writer, link.is_certain))
        elif updates and (writer := _find_writer_of_next_state(link, updates)):
            found.reads.append(_Read(link.setting, writer))
        else:
            found.links.append(link)
            pending += link.inputs
    found.headers.sort(key=lambda header: -header.time)
    return found


def _find_writer_of_next_state(link: Link, updates: Set[Link]) -> Link | None:
    """Return the writer if a link updates a value that is to become part of the new state; else None.

    A model with an immutable state works on local variables, as in `clock = merge(clock, stamp)`.
    """
    site = link.evaluation.site
    if not link.setting:
        return None
    # `clock = merge(clock, stamp)` updates the variable. An assignment that does not read it defines a new value.
    if link.variable and site.role != "update":
        names = {node.id for node in ast.walk(site.node) if isinstance(node, ast.Name)}
        if link.variable not in names:
            return None
    writer = find_computation(link)
    return writer if writer in updates else None


def _describe_writers(reads: Sequence[_Read], read_by: str) -> list[ChainLine]:
    """Return a line for each writer, the latest first. Executions of one line in one call count as one writer."""
    groups: dict[object, list[_Read]] = {}
    for read in _drop_inner_parts(reads):
        evaluation = read.writer.evaluation
        groups.setdefault((read.writer.log, quote_statement(evaluation), _list_callers(evaluation)), []).append(read)
    lines = []
    for group in groups.values():
        parts = sorted({read.text for read in group})
        if len(parts) > MAX_CHAIN_PARTS:
            parts[MAX_CHAIN_PARTS - 1 :] = [f"and {len(parts) - MAX_CHAIN_PARTS + 1} more"]
        line = describe_link(group[0].writer)
        if not all(read.writer.value.endswith(UNCHANGED) for read in group):  # the line speaks for all its executions
            line = line._replace(value=line.value.removesuffix(UNCHANGED))
        line = line._replace(is_uncertain=not all(read.is_certain for read in group))
        lines.append(line._replace(role=read_by, parts=tuple(parts), callers=_list_callers(group[0].writer.evaluation)))
    return lines


def _drop_inner_parts(reads: Sequence[_Read]) -> Iterator[_Read]:
    """Yield the reads, the most recently written first. Omit `clock[2]` if all of `clock` was written then or later.

    A buffer that was only measured, as in `if buffer`, does not hide an entry that another line has stored.
    """
    shown: list[tuple[str, _Read]] = []
    # For one writer the shorter name comes first, so that `clock` is met before `clock[2]`.
    for read in sorted(set(reads), key=lambda read: (-read.writer.time, len(read.text.partition(" = ")[0]))):
        around = (outer for name, outer in shown if read.text.startswith((f"{name}[", f"{name}.")))
        if not any(outer.is_certain or not read.is_certain or outer.writer is read.writer for outer in around):
            shown.append((read.text.partition(" = ")[0], read))
            yield read


def _describe_computation(links: Iterable[Link]) -> list[ChainLine]:
    """Return the lines that computed a header, the latest first, each with the last value that it gave."""
    by_line: dict[SourceLine, Link] = {}
    # The last link of a line wins: the one that makes the header, else one with a value to show, else the latest.
    for link in sorted(filter(_is_computation, links), key=lambda link: (link.is_header, bool(link.value), link.time)):
        by_line[quote_statement(link.evaluation)] = link
    chosen = sorted(by_line.values(), key=lambda link: -link.time)
    return [describe_link(link)._replace(role="computation") for link in chosen]


def _is_computation(link: Link) -> bool:
    """Return False for the item of a loop, `found = []`, an implicit `return`, and a move that builds nothing."""
    site = link.evaluation.site
    if link.evaluation.iterable or site.statement is None or (link.variable and site.text == "[]"):
        return False
    is_built = bool(link.variable) and not isinstance(site.node, ast.Name | ast.Attribute | ast.Subscript)
    return is_built or not link.is_move


def describe_link(link: Link) -> ChainLine:
    """Describe an assignment, with what it gave."""
    file, line, text = quote_statement(link.evaluation)
    is_literal = text.endswith(f" = {link.value.removeprefix('gives ')}")  # `busy = False` needs no "gives False"
    value = "" if is_literal else link.value
    log, execution = link.log, link.evaluation.locate()
    return ChainLine(log.step, log.process, file, line, text, value, log.is_final, execution=execution)


def find_header(run: RunLog, packet: object) -> list[Link]:
    """Return the link for the expression that built a packet or signal, as a list of one item.

    The list is empty if that expression is unknown, or if `packet` is any other value.
    """
    link = run.flow.assignments.last_of(packet, "control") if isinstance(packet, Packet | Signal) else None
    return [link] if link and link.is_header else []


def _list_callers(evaluation: Evaluation) -> tuple[SourceLine, ...]:
    """Return the model's lines that called the function of an expression, the innermost first, and each once."""
    return tuple(dict.fromkeys(map(quote_statement, _walk_callers(evaluation))))[:MAX_CHAIN_PARTS]


def _walk_callers(evaluation: Evaluation) -> Iterator[Evaluation]:
    while evaluation.probe.caller is not None:
        evaluation = evaluation.probe.caller
        yield evaluation


def quote_statement(evaluation: Evaluation) -> SourceLine:
    """Return the first line and the text of the statement around an expression, without a block in it."""
    return quote_site(evaluation.site)


def quote_site(site: Site) -> SourceLine:
    """Do as `quote_statement` does, for a site."""
    statement = site.statement
    if statement is None or (hasattr(statement, "body") and site.node.lineno != statement.lineno):
        return SourceLine(site.file, site.node.lineno, shorten(site.text, MAX_TEXT_LENGTH))
    is_one_line = hasattr(statement, "body") or statement.end_lineno == statement.lineno
    text = site.source.split("\n")[statement.lineno - 1].strip() if is_one_line else ast.unparse(statement)
    return SourceLine(site.file, statement.lineno, shorten(text, MAX_TEXT_LENGTH))
