"""Shortens an explanation to its *reason*, which is all that the terminal shows by default.

A reason has the false formula with its witness, the false guards or the action that the explanation ranks first, the
assignments that gave them their values, and the conditions of the steps that it names. It ranks nothing itself.
"""

import re
from collections.abc import Sequence
from typing import NamedTuple

from precede.checker.support.progress import counted, join_with_and
from ...traces.findings import LEFT_OUT, MAX_REASON, Finding
from ...traces.trace_text import count_printed_lines

SCREEN = 36
"""The printed lines of a reason, without its title and the hints below it."""
MIN_ENTRY = 4
"""So many lines suffice for a formula, its witness and its values."""
CASES_SHOWN = re.compile(r", of which \d+ follow")
PLAIN = re.compile(r"(is|was) (false|true)")
ALTERNATIVE_ROLES = ("disjunct", "conjunct", "a guard", "a conjunct")


class Explanation(NamedTuple):
    """The short `reason`, and all lines that say `why`. The conditions of the step `cause`, if not 0, come first."""

    reason: Sequence[Finding] = ()
    why: Sequence[Finding] = ()
    cause: int = 0


def take_first_entry(findings: Sequence[Finding]) -> list[Finding]:
    """Return the first line with those below it; of those below a heading, again only the first entry."""
    if not findings:
        return []
    first, *rest = findings
    below = rest[: next((n for n, one in enumerate(rest) if one.depth <= first.depth), len(rest))]
    return [first, *(take_first_entry(below) if first.is_heading else below)]


def abridge(
    findings: Sequence[Finding], limit: int, noun: str = "alternative", beside: Sequence[Finding] = ()
) -> list[Finding]:
    """Return at most `limit` findings, which fit a screen together with those `beside` them.

    Details go first, and then whole alternatives, the last ones first. The first formula keeps its values.
    A last line counts what is left out, and calls the alternatives by `noun`.
    """
    lines, room = _skip_links(findings, limit), max(SCREEN - count_printed_lines(beside), SCREEN // 3)

    def overflows(added: int) -> bool:
        return len(lines) + added > limit or count_printed_lines(lines) + added > room

    if not overflows(0):
        return lines
    whole = len(lines)
    alternatives = sum(map(_is_alternative, lines))
    first_value = next((n for n, line in enumerate(lines) if line.expression and not line.location), 0)
    for number in range(whole - 1, first_value + 1, -1):
        has_details = number + 1 < len(lines) and lines[number + 1].depth > lines[number].depth
        if not has_details and not _is_alternative(lines[number]) and overflows(1):
            del lines[number]
    while len(lines) > 1 and (overflows(1) or lines[-1].is_heading or lines[-1].text.startswith("for ")):
        lines.pop()
    alternatives -= sum(map(_is_alternative, lines))
    details = whole - len(lines) - alternatives
    counts = [counted(alternatives, noun)] if alternatives else []
    counts += [counted(details, "line of detail", "lines of detail")] if details else []
    lines = [line._replace(outcome=CASES_SHOWN.sub("", line.outcome)) for line in lines]
    return [*lines, Finding(outcome=LEFT_OUT + join_with_and(counts))]


def _is_alternative(line: Finding) -> bool:
    return line.role.startswith(ALTERNATIVE_ROLES) or (not line.depth and bool(line.location))


def _skip_links(findings: Sequence[Finding], limit: int) -> list[Finding]:
    """Omit lines while there are more than `limit`: those that only lead to one other formula, the outermost first,
    and then those that only lead to values. A line with a witness stays."""
    lines = list(findings)
    for formulas_below in (1, 0):
        number = 1
        while len(lines) > limit and number < len(lines):
            line, *below = take_first_entry(lines[number:])
            formulas = sum(one.depth == line.depth + 1 and bool(one.location) for one in below)
            is_plain = PLAIN.fullmatch(line.outcome) and line.depth and not line.role.startswith("a guard")
            if below and is_plain and formulas == formulas_below and (formulas or not line.role):
                # A role such as "conjunct 2 of 3" refers to the line above.
                moved = (one._replace(role="") if one.depth == line.depth + 1 else one for one in below)
                lines[number : number + len(below) + 1] = [one._replace(depth=one.depth - 1) for one in moved]
            else:
                number += 1
    return lines


def compose(formula: Sequence[Finding], cause: Sequence[Finding], origins: Sequence[Finding]) -> list[Finding]:
    """Return the three parts of a reason. The formula makes room for the others."""
    origins = origins[:MIN_ENTRY]
    room = MAX_REASON - len(origins) - len(cause)
    formula = abridge(formula, max(room, MIN_ENTRY + 1), beside=[*cause, *origins])
    return [*formula, *abridge(cause, MAX_REASON, beside=[*formula, *origins]), *origins]
