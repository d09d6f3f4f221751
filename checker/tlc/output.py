"""Parses TLC's output in -tool mode: numbered messages between @!@!@STARTMSG and @!@!@ENDMSG lines, among free text.

The message codes are those of TLC's class tlc2.output.EC; they are the same in versions 2.15 to 2.19. If a newer
version also names the violated temporal formulas, the parser uses these names.
The messages of -coverage say how often each action of the specification was taken.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import takewhile
from typing import NamedTuple

from precede.checker.core.tla_specs import read_module
from .values import TlaParseError, Value, parse_state

COVERAGE_LINE = re.compile(
    r"<(?P<name>\w+) line (?P<line>\d+), col \d+ to line \d+, col \d+ of module (?P<module>\w+)"
    r"(?: \((?P<place>\d+ \d+ \d+ \d+)\))?>: (?P<distinct>\d+):(?P<taken>\d+)"
)
QUANTIFIER = re.compile(r"\\E [^:]*:(?![:>])")
APPLICATION = re.compile(r"(\w+)(\([^()]*(\([^()]*\)[^()]*)*\))?")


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


def parse_coverage_entry(text: str) -> CoverageEntry | None:
    """Parse TLC's coverage message for one action or the initial predicate; None for any other message."""
    found = COVERAGE_LINE.search(text)
    if found is None:
        return None
    lines = read_module(found["module"]).splitlines()
    if found["place"]:
        body = _source_span(lines, *map(int, found["place"].split()))
    else:
        body = _definition_body(lines[int(found["line"]) - 1 :])
    return CoverageEntry(_applied_operator(body) or found["name"], int(found["distinct"]), int(found["taken"]))


def sum_action_counts(
    reports: Iterable[CoverageEntry], *, counts_states: bool, counts_steps: bool
) -> tuple[ActionCount, ...]:
    """Add up the entries of each action, in TLC's order.

    A random simulation does not count states. When TLC checks fairness, it also evaluates an action to see whether it
    is enabled, so its count is not the number of steps.
    """
    distinct, taken = Counter[str](), Counter[str]()
    for report in reports:
        distinct[report.action] += report.distinct
        taken[report.action] += report.taken
    return tuple(
        ActionCount(name, taken[name] if counts_steps else None, distinct[name] if counts_states else None, not times)
        for name, times in taken.items()
    )


def _source_span(lines: Sequence[str], line: int, column: int, last_line: int, last_column: int) -> str:
    """Return the text between two source locations of a module, the last one included."""
    part = list(lines[line - 1 : last_line])
    if part:
        part[-1] = part[-1][:last_column]
        part[0] = part[0][column - 1 :]
    return " ".join(part)


def _definition_body(lines: Sequence[str]) -> str:
    """Return the body of the definition that starts on the first of these lines, up to an empty line."""
    body = " ".join(takewhile(str.strip, lines))
    return body.partition("==")[2]


def _applied_operator(text: str) -> str | None:
    """Return the operator if the text is one application under existential quantifiers; else None."""
    text = " ".join(text.split()).removeprefix("\\/ ")
    while quantifier := QUANTIFIER.match(text):
        text = text[quantifier.end() :].strip()
    applied = APPLICATION.fullmatch(text)
    return applied[1] if applied else None


MESSAGE_START = re.compile(r"@!@!@STARTMSG (\d+):(\d+) @!@!@")
MESSAGE_END = re.compile(r"@!@!@ENDMSG (\d+) @!@!@")
ERROR_SEVERITIES = (1, 2)

OUT_OF_MEMORY = (1001, 1002)
INVARIANT_VIOLATED_INITIALLY = 2107
FORMULA_VIOLATED_INITIALLY = 2108
INVARIANT_VIOLATED = 2110
STEP_VIOLATED = 2112
LIVENESS_VIOLATED = 2116
BEHAVIOUR_FOLLOWS = (2121, 2264)
BACK_TO_STATE = 2122
FINISHED = 2186
SIMULATION_STARTS = 2188
FINISHED_WITHOUT_ERROR = 2193
DEPTH = 2194
TOTALS = 2199
PROGRESS = (2200, 2209)
COVERAGE_STARTS = 2201
STATE = 2217
STUTTERING = 2218
VERSION = 2262
COVERAGE = (2772, 2773)

VIOLATIONS = {
    INVARIANT_VIOLATED_INITIALLY: ("invariant", re.compile(r"Invariant (\w+)")),
    FORMULA_VIOLATED_INITIALLY: ("step", re.compile(r"Property (\w+)")),
    INVARIANT_VIOLATED: ("invariant", re.compile(r"Invariant (\w+)")),
    STEP_VIOLATED: ("step", re.compile(r"Action property (.+) is violated")),
    LIVENESS_VIOLATED: ("liveness", re.compile(r"Temporal propert(?:y|ies) ?(.*) w(?:as|ere) violated")),
}
"""The kind of each violation message, and the pattern that extracts the violated formula's name."""

COUNTS = re.compile(
    r"([\d,]+) states generated.*?(-?[\d,]+) distinct states found.*?(-?[\d,]+) states left on queue", re.DOTALL
)
LEVEL = re.compile(r"Progress\((\d+)\)")
STATE_HEAD = re.compile(r"\s*\d+: .*\n?")


@dataclass
class TlcOutput:
    """TLC's output so far, parsed line by line. A value that TLC has not reported is None.

    `generated` counts states with repetitions, initial ones included; `depth` counts states, the initial one included:
    both are TLC's own numbers. `violated` is TLC's name for the violated formula (empty if it has none), and `kind` is
    invariant, step (an action property) or liveness. `trace` holds the states of the counterexample; `back_to` is the
    number, from 1, of the state that its last step returns to, and `stutters` says that it stays in its last state for
    ever. `coverage` is from the last report. `ended` says that TLC ended, and `finished` that it did so without error.
    """

    version: str | None = None
    generated: int | None = None
    distinct: int | None = None
    queue: int | None = None
    depth: int | None = None
    has_totals: bool = False
    finished: bool = False
    ended: bool = False
    simulates: bool = False
    violated: str | None = None
    kind: str | None = None
    out_of_memory: bool = False
    errors: list[str] = field(default_factory=list)
    trace: list[dict[str, Value]] = field(default_factory=list)
    back_to: int | None = None
    stutters: bool = False
    coverage: list[CoverageEntry] = field(default_factory=list)
    unreadable: str | None = None
    free_text: list[str] = field(default_factory=list)
    _number: int | None = None
    _severity: int = 0
    _lines: list[str] = field(default_factory=list)

    def feed(self, line: str) -> None:
        """Parse one line of output."""
        if start := MESSAGE_START.fullmatch(line.strip()):
            self._number, self._severity, self._lines = int(start[1]), int(start[2]), []
        elif MESSAGE_END.fullmatch(line.strip()):
            number, self._number = self._number, None
            if number is not None:
                self._parse_message(number, self._severity, "\n".join(self._lines))
        elif self._number is None:
            if line.strip():
                self.free_text.append(line.strip())
        else:
            self._lines.append(line.rstrip("\n"))

    def _parse_message(self, number: int, severity: int, text: str) -> None:
        if number == VERSION:
            self.version = text.strip()
        elif number in (TOTALS, *PROGRESS):
            self._parse_counts(number, text)
        elif number == DEPTH:
            self.depth = _last_number(text, self.depth)
        elif number in (FINISHED, SIMULATION_STARTS, FINISHED_WITHOUT_ERROR):
            self.ended |= number == FINISHED
            self.simulates |= number == SIMULATION_STARTS
            self.finished |= number == FINISHED_WITHOUT_ERROR
        elif number in VIOLATIONS:
            self._parse_violation(number, text)
        elif number in (STATE, STUTTERING, BACK_TO_STATE):
            self._parse_trace_step(number, text)
        elif number == COVERAGE_STARTS:
            self.coverage.clear()
        elif number in COVERAGE:
            self.coverage.extend(filter(None, [parse_coverage_entry(text)]))
        elif severity in ERROR_SEVERITIES and number not in BEHAVIOUR_FOLLOWS:
            self.out_of_memory |= number in OUT_OF_MEMORY or "OutOfMemoryError" in text
            self.errors.append(" ".join(text.split()))

    def _parse_counts(self, number: int, text: str) -> None:
        counts = COUNTS.search(text)
        if counts is None:
            return
        self.generated, self.distinct, self.queue = map(_parse_count, counts.groups())
        self.has_totals |= number == TOTALS
        if not self.simulates and (level := LEVEL.search(text)):
            self.depth = int(level[1])

    def _parse_violation(self, number: int, text: str) -> None:
        kind, pattern = VIOLATIONS[number]
        named = pattern.search(text)
        if named is None:
            self.unreadable = text
            return
        self.kind, self.violated = kind, named[1]
        if number in (INVARIANT_VIOLATED_INITIALLY, FORMULA_VIOLATED_INITIALLY):
            self._append_state(text.partition(":")[2])

    def _parse_trace_step(self, number: int, text: str) -> None:
        if number == STATE:
            self._append_state(STATE_HEAD.sub("", text, count=1))
        elif number == STUTTERING:
            self.stutters = True
        elif place := re.match(r"\s*(\d+): Back to state", text):
            self.back_to = int(place[1])
        else:
            self.unreadable = self.unreadable or text

    def _append_state(self, text: str) -> None:
        try:
            self.trace.append(parse_state(text))
        except TlaParseError as error:
            self.unreadable = self.unreadable or str(error)


def _parse_count(text: str) -> int | None:
    """Parse a number with or without commas; return None for TLC's -1, which means unknown."""
    return None if text.startswith("-") else int(text.replace(",", ""))


def _last_number(text: str, default: int | None) -> int | None:
    numbers = re.findall(r"\d+", text)
    return int(numbers[-1]) if numbers else default
