"""Parses and formats the counts of TLC's option -coverage: how often each action of a specification was taken."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from itertools import takewhile
from typing import NamedTuple

from rich.text import Text

from precede.checker.core.tla_specs import read_module
from precede.checker.render.report import format_table

COVERAGE_LINE = re.compile(
    r"<(?P<name>[\w!]+)(?:\(.*\))? line (?P<line>\d+), col \d+ to line \d+, col \d+ of module (?P<module>\w+)"
    r"(?: \((?P<place>\d+ \d+ \d+ \d+)\))?>: (?P<distinct>\d+):(?P<taken>\d+)"
)
QUANTIFIER = re.compile(r"\\E [^:]*:(?![:>])")
APPLICATION = re.compile(r"(\w+)(\([^()]*(\([^()]*\)[^()]*)*\))?")
ALL_TAKEN = "  each action in this table was taken; TLC may omit one that never was"
NO_ACTIONS = ("TRUE", "FALSE", "UNCHANGED", "ENABLED", "Assert", "Print", "PrintT")
"""Words of TLA+ that match `APPLICATION`, but are not the name of an action."""


class ActionCount(NamedTuple):
    """The coverage of one action of the specification.

    `taken` counts its steps, and `states` the states that it reached first; either is None if TLC did not count it.
    `never` is true if TLC never took the action.
    """

    action: str
    taken: int | None
    states: int | None
    never: bool


class CoverageEntry(NamedTuple):
    """One line of the coverage report: an action or a disjunct of it, the states it reached first, and its steps."""

    action: str
    distinct: int
    taken: int


def parse_coverage_entry(text: str, read_source: Callable[[str], str] | None = None) -> CoverageEntry | None:
    """Parse TLC's coverage message for one action or the initial predicate; None for any other message.

    `read_source` returns the text of a module, from which a disjunct of Next gets the name of its action.
    By default the module is one of tla/.
    """
    found = COVERAGE_LINE.search(text)
    if found is None:
        return None
    lines = (read_source or read_module)(found["module"]).split("\n")
    if found["place"]:
        body = source_span(lines, *map(int, found["place"].split()))
    else:  # a whole definition, which ends at an empty line
        body = " ".join(takewhile(str.strip, lines[int(found["line"]) - 1 :])).partition("==")[2]
    name, taken = applied_operator(body) or found["name"], int(found["taken"])
    if not taken and not found["place"]:  # other actions may have applied the same operator
        name = found["name"]
    return CoverageEntry(name, int(found["distinct"]), taken)


def sum_action_counts(
    reports: Iterable[CoverageEntry], *, counts_states: bool, counts_steps: bool
) -> tuple[ActionCount, ...]:
    """Add up the entries of each action, in TLC's order.

    A random simulation does not count states. When TLC checks fairness, it also evaluates an action to see whether it
    is enabled, so its count is not the number of steps.
    """
    distinct = Counter[str]()
    taken = Counter[str]()
    for report in reports:
        distinct[report.action] += report.distinct
        taken[report.action] += report.taken
    counts = []
    for name, times in taken.items():
        steps = times if counts_steps else None
        states = distinct[name] if counts_states else None
        counts.append(ActionCount(name, steps, states, never=not times))
    return tuple(counts)


def source_span(lines: Sequence[str], line: int, column: int, last_line: int, last_column: int) -> str:
    """Return the text between two source locations of a module, the last one included."""
    part = list(lines[line - 1 : last_line])
    if part:
        part[-1] = part[-1][:last_column]
        part[0] = part[0][column - 1 :]
    return " ".join(part)


def applied_operator(text: str) -> str | None:
    """Return the operator if the text is one application under existential quantifiers; else None.

    For `\\E p \\in Procs : Send(p)` that is "Send".
    """
    text = " ".join(text.split()).removeprefix("\\/ ")
    while quantifier := QUANTIFIER.match(text):
        text = text[quantifier.end() :].strip()
    applied = APPLICATION.fullmatch(text)
    return applied[1] if applied and applied[1] not in NO_ACTIONS else None


def format_action_counts(counts: tuple[ActionCount, ...], file: str, is_complete: bool) -> list[Text]:
    """Return a table with a row for each action of the specification in `file`, and name those that were never taken.

    `is_complete` says that TLC explored all states, so that such an action can never be taken. TLC may have no row
    for an action, as for those of an instance, so nothing is said about all actions.
    """
    so_far = "" if is_complete else " so far"
    if not counts:
        return [Text("TLC reported no coverage before it ended")]
    columns = []
    for column in ("taken", "states"):
        if any(getattr(count, column) is not None for count in counts):  # None stands for "not counted"
            columns.append(column)
    titles = {"taken": "taken", "states": "states first reached by it"}
    rows = [["action", *(titles[name] for name in columns)]]
    rows += [[count.action, *(_format_action_count(count, name) for name in columns)] for count in counts]
    unused = [count.action for count in counts if count.never]
    return [
        Text(f"actions of {file}, counted by TLC"),
        *format_table(rows, right=range(1, len(columns) + 1)),
        Text(f"  never taken{so_far}: {', '.join(unused)}" if unused else ALL_TAKEN),
    ]


def _format_action_count(count: ActionCount, column: str) -> str:
    return "never" if count.never and column == "taken" else f"{getattr(count, column):,}"
