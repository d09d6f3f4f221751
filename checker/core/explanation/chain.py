"""Selects the lines that led to a decision: a backward slice of the run, cut to the lines nearest to that decision.

Every line that is listed has run in its step, and has given the value beside it. Only which ones fit is a heuristic:
a line costs more the more assignments lie between it and the decision, a test or a line of `start` more than
an assignment, and a line less if experiments have singled out its step.
"""

from __future__ import annotations

import ast
import heapq
from collections.abc import Callable, Iterable, Iterator, Set
from itertools import count

from precede.models import Packet, Signal
from ..trace.data import ChainLine
from ..trace.values import shorten
from .assignments import UNCHANGED, Link
from .condition_text import MAX_TEXT_LENGTH, describe_outcome
from .deciding_tests import find_controlling_tests
from .evaluations import Evaluation, Log
from .run_log import Call, RunLog

MAX_LINKS = 3000
"""The most links that are visited for one chain."""
ASSIGNMENT_COST, TEST_COST = 2, 4
Place = tuple[str, int]
"""(file, line)."""


def find_chain(
    run: RunLog, roots: Iterable[tuple[int, Link]], quoted: Set[Place], length: int, step: int | None
) -> tuple[ChainLine, ...]:
    """Return at most `length` lines that led to the `roots`, which come with their costs, the latest first.

    Lines that are `quoted` already are left out, and none is listed twice. Those of `step` cost less.
    """
    lines: dict[Place, list[Link]] = {}  # the links of each line in the first call in which it is met
    for link in _walk_back(run, roots, step, lambda place: place in quoted or place in lines):
        place = _locate(link.evaluation)[:2]
        if _is_worth_quoting(link) and place not in quoted and (place in lines or len(lines) < length):
            links = lines.setdefault(place, [])
            if links and _log_of(link).step == step and _log_of(links[0]).step not in (step, len(run.steps)):
                links.clear()
            links += [link] if not links or _log_of(link) is _log_of(links[0]) else []
    chosen = (max(links, key=_rank_within_line) for links in lines.values())
    return tuple(map(describe_link, sorted(chosen, key=lambda link: -link.time)))


def describe_link(link: Link) -> ChainLine:
    """Describe an assignment, or a test with its outcome."""
    evaluation, log = link.evaluation, _log_of(link)
    if link.is_skip:
        site = evaluation.site
        text, outcome = shorten(site.text, MAX_TEXT_LENGTH), describe_outcome(evaluation)
        return ChainLine(log.step, log.process, site.file, site.node.lineno, text, outcome, log.is_final)
    file, line, text = _locate(evaluation)
    is_literal = text.endswith(f"= {link.value.removeprefix('gives ')}")  # `busy = False` needs no "gives False"
    return ChainLine(log.step, log.process, file, line, text, "" if is_literal else link.value, log.is_final)


def find_header(run: RunLog, packet: object) -> list[Link]:
    """Return the link of the line that made a packet or a signal, if it is one and that line is known."""
    link = run.flow.assignments.last_of(packet, "control") if isinstance(packet, Packet | Signal) else None
    return [link] if link else []


def _walk_back(
    run: RunLog, roots: Iterable[tuple[int, Link]], step: int | None, is_quoted: Callable[[Place], bool]
) -> Iterator[Link]:
    """Yield the links that led to the roots, the cheapest first. An assignment in a line that `is_quoted` is free."""
    calls, order = {call.log: call for call in run.calls}, count()
    pending: list[tuple[int, int, int, Link]] = []
    seen: set[Link | Evaluation] = set()

    def add(cost: int, link: Link) -> None:
        is_free = link.is_move or is_quoted((link.evaluation.site.file, link.evaluation.site.node.lineno))
        own = TEST_COST if link.is_skip else 0 if is_free else ASSIGNMENT_COST
        own = own // 2 if _log_of(link).step == step else own * 2 if _log_of(link).step == 0 else own
        heapq.heappush(pending, (cost + own, -link.time, next(order), link))

    for root in roots:
        add(*root)
    while pending and len(seen) < MAX_LINKS:
        cost, *_, link = heapq.heappop(pending)
        if link in seen:
            continue
        seen.add(link)
        yield link
        for earlier in link.inputs:
            add(cost, earlier)
        if not (link.is_move or link.is_skip or link.evaluation in seen):
            seen.add(link.evaluation)
            for cause in _list_controls(run, link.evaluation, calls.get(_log_of(link))):
                add(cost if cause.is_skip else cost + ASSIGNMENT_COST, cause)


def _list_controls(run: RunLog, evaluation: Evaluation, call: Call | None) -> Iterator[Link]:
    """Yield what made an expression run at all: the tests on the way to it, and the packet that its call received."""
    flow = run.flow
    for test in find_controlling_tests(evaluation.probe.log, evaluation):
        if test in flow.origins:
            yield Link(test, flow.times[test], flow.origins[test], is_skip=True)
    yield from find_header(run, call.input) if call else ()


def _is_worth_quoting(link: Link) -> bool:
    """Return False for a move, for `found = []`, and for a constant result, which repeats the tests before it."""
    site = link.evaluation.site
    is_constant_result = site.role == "result" and isinstance(site.node, ast.Constant)
    is_empty_list = isinstance(site.target, ast.Name) and site.text == "[]"
    return not (link.is_move or is_constant_result or is_empty_list)


def _rank_within_line(link: Link) -> tuple[bool, bool, bool, int]:
    """Of the links of one line in one call, prefer a header, then one with a value, a changed one, and the latest."""
    is_header = isinstance(link.evaluation.value, Packet | Signal) and not link.evaluation.site.is_statement
    return is_header, bool(link.value), not link.value.endswith(UNCHANGED), link.time


def _log_of(link: Link) -> Log:
    return link.evaluation.probe.log


def _locate(evaluation: Evaluation) -> tuple[str, int, str]:
    """Return the file, the first line and the text of the statement around an expression, without a block in it."""
    site, statement = evaluation.site, evaluation.site.statement
    if statement is None or (hasattr(statement, "body") and site.node.lineno != statement.lineno):
        return site.file, site.node.lineno, shorten(site.text, MAX_TEXT_LENGTH)
    is_one_line = hasattr(statement, "body") or statement.end_lineno == statement.lineno
    text = site.source.split("\n")[statement.lineno - 1].strip() if is_one_line else ast.unparse(statement)
    return site.file, statement.lineno, shorten(text, MAX_TEXT_LENGTH)
