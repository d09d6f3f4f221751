"""Parses the output of TLC into a `TlcOutput`: its counts, errors and counterexample.

With the option -tool, TLC marks each message with a code and a severity, and prints free text in between:

    @!@!@STARTMSG 2110:1 @!@!@
    Invariant Safe is violated.
    @!@!@ENDMSG 2110 @!@!@

The codes are those of TLC's class tlc2.output.EC; they are the same from version 2.15 to the builds of 2026.
`plain_output` splits output without -tool into the same messages.
"""

import re
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from precede.checker.core.tla_specs import read_module
from .coverage import CoverageEntry, parse_coverage_entry
from .values import TlaParseError, Value, parse_state

MESSAGE_START = re.compile(r"@!@!@STARTMSG (\d{1,9}):(\d) @!@!@")
MARKER = re.compile(r"@!@!@(?:STARTMSG (?P<code>\d{1,9}):(?P<severity>\d)|ENDMSG \d+) @!@!@\r?\n?")
INFO_SEVERITY, ERROR_SEVERITY, BUG_SEVERITY, WARNING_SEVERITY = 0, 1, 2, 3
ERROR_SEVERITIES = (ERROR_SEVERITY, BUG_SEVERITY)
MAX_KEPT_LINES = 1000

# TLC's message codes.
GENERAL_ERROR = 1000
WRONG_OPTION = 1102
OUT_OF_MEMORY = (1001, 1002, 1003)
CALL_STACK = 2103
ASSUMPTION_FALSE = 2104
INVARIANT_VIOLATED_INITIALLY = 2107
FORMULA_VIOLATED_INITIALLY = 2108
INVARIANT_VIOLATED = 2110
STEP_VIOLATED = 2112
DEADLOCK = 2114
LIVENESS_VIOLATED = 2116
NO_INITIAL_STATE = (2118, 2256)
BEHAVIOUR_FOLLOWS = (2120, 2121, 2264)
BACK_TO_STATE = 2122
ASSERTION_FAILED = 2132
FINISHED = 2186
SIMULATION_STARTS = 2188
COMPUTING_INITIAL_STATES = (2189, 2269)
INITIAL_STATES = (2190, 2191, 2207, 2208)
FINISHED_WITHOUT_ERROR = 2193
DEPTH = 2194
CHECKPOINT_STARTS, CHECKPOINT_ENDS = 2195, 2196
TOTALS = 2199
DEPTH_FIRST_TOTALS = 2204
PROGRESS = (2200, 2205, 2206, 2209)
COVERAGE_STARTS = 2201
UNLABELLED_STATE = 2216
STATE = 2217
STUTTERING = 2218
PARSER_ENDS = 2219
VERSION = 2262
LIVENESS_WITH_SYMMETRY = 2279
POSTCONDITION_FALSE = 2404
COVERAGE = (2772, 2773)
POSSIBLE_UNWITNESSED = 2780


class _Violation(NamedTuple):
    """A message about a violation of some `kind`. The first group of `pattern` is the name of the violated formula."""

    kind: str
    pattern: re.Pattern[str]


FAILED_ASSERTION = re.compile(r"Assert evaluated to FALSE; the second argument was:\s*(.*)", re.DOTALL)
UNWITNESSED = re.compile(r"(?:_POSSIBLE predicate|Postcondition) (\w+) .*(?:was never witnessed|is false)", re.DOTALL)
VIOLATIONS = {
    INVARIANT_VIOLATED_INITIALLY: _Violation("invariant", re.compile(r"Invariant (.+?) is violated by the initial")),
    FORMULA_VIOLATED_INITIALLY: _Violation("step", re.compile(r"Property (.+?) is violated by the initial")),
    INVARIANT_VIOLATED: _Violation("invariant", re.compile(r"Invariant (.+?) is violated")),
    DEADLOCK: _Violation("deadlock", re.compile(r"()Deadlock reached")),
    ASSERTION_FAILED: _Violation("assertion", FAILED_ASSERTION),
    POSTCONDITION_FALSE: _Violation("postcondition", re.compile(r"Postcondition (\w+) .*is false")),
    # Before August 2026, a _POSSIBLE that nothing satisfies is reported as a false postcondition.
    POSSIBLE_UNWITNESSED: _Violation("postcondition", UNWITNESSED),
    # Once its search has begun, that is how a TLC before April 2026 reports a false postcondition.
    ASSUMPTION_FALSE: _Violation("postcondition", re.compile(r"^()Assumption .* is false")),
    STEP_VIOLATED: _Violation("step", re.compile(r"Action property (.+) is violated")),
    LIVENESS_VIOLATED: _Violation("liveness", re.compile(r"Temporal propert(?:y|ies) ?(.*) w(?:as|ere) violated")),
}

COUNTS = re.compile(
    r"([\d,]+) states generated.*?(-?[\d,]+) distinct states found(?:.*?(-?[\d,]+) states left on queue)?", re.DOTALL
)
CHECKED_STATES = re.compile(r"([\d,]+) states checked")
"""The count of a simulation without -tool."""
SEED = re.compile(r"with seed (-?\d{1,19})")
LEVEL = re.compile(r"Progress\((\d+)\)")
STATE_HEAD = re.compile(r"\s*(?P<position>\d*):(?P<action>.*)\n?")
BACK_HEAD = re.compile(r"\s*(?P<position>\d{1,9}): Back to state:?(?P<action>.*)")


@dataclass
class Reported:
    """One of the violations that TLC has reported, with the length and the last state of its counterexample."""

    kind: str
    name: str
    steps: int = 0
    state: str = ""


class _OpenMessage(NamedTuple):
    """A message whose end marker is still to come, with the parts of its text so far."""

    number: int
    severity: int
    parts: list[str]


@dataclass
class TlcOutput:
    """TLC's output so far, which `feed` parses line by line. A value that TLC has not reported is None."""

    version: str | None = None
    generated: int | None = None
    """The states that TLC computed, with repetitions and with the initial ones."""
    distinct: int | None = None
    queue: int | None = None
    """The number of the `distinct` states whose successors are still to be explored."""
    depth: int | None = None
    """The states on the longest path of the search, the initial one included."""
    has_totals: bool = False
    """Whether the counts above are the final ones."""
    finished: bool = False
    """Whether TLC has explored all states without an error; `ended` says only that it has reached its end."""
    ended: bool = False
    simulates: bool = False
    """Whether TLC takes random walks."""
    seed: int | None = None
    """The seed of these walks."""
    has_begun: bool = False
    """Whether TLC has accepted the modules and the configuration, and begun to compute states."""
    violated: str | None = None
    """TLC's name for the first violated formula, or "" if it gives none; for an assertion, its message."""
    kind: str | None = None
    """The kind of that violation, as in `VIOLATIONS`."""
    out_of_memory: bool = False
    errors: list[str] = field(default_factory=list)
    """All errors but the violations. The call stack comes last, although a current TLC prints it before the cause."""
    violations: list[Reported] = field(default_factory=list)
    """The first `MAX_KEPT_LINES` of `violation_count` violations. With -continue, TLC goes on after one."""
    violation_count: int = 0
    counted_at: float | None = None
    """The value of `time.monotonic` when TLC last reported its counts."""
    checkpoint: str | None = None
    """The folder of the last complete checkpoint."""
    trace: list[dict[str, Value]] = field(default_factory=list)
    """The states of the counterexample, each with the value of every variable."""
    back_to: int | None = None
    """If the counterexample ends in a cycle: the number, from 1, of the state to which its last step returns."""
    stutters: bool = False
    """Whether the counterexample stays in its last state for ever."""
    coverage: list[CoverageEntry] = field(default_factory=list)
    """The entries of the last coverage report."""
    unreadable: str | None = None
    """A message that could not be parsed, or the reason for that."""
    free_text: list[str] = field(default_factory=list)
    """The lines outside messages that SANY, TLC's parser, wrote."""
    actions: list[str] = field(default_factory=list)
    """TLC's label for the step to each state of `trace`, followed by that of the step that closes a cycle."""
    initial_states: int | None = None
    codes: set[int] = field(default_factory=set)
    """The codes of all `errors`, and of the messages nested in others."""
    call_stack: str = ""
    """The nested expressions that TLC was evaluating at an error."""
    warnings: dict[int, list[str]] = field(default_factory=dict)
    """The different warnings with each code."""
    printed: list[str] = field(default_factory=list)
    """What the specification wrote with Print: the first `max_printed` of `printed_lines` lines."""
    printed_lines: int = 0
    max_printed: int = MAX_KEPT_LINES
    read_source: Callable[[str], str] = read_module
    """Returns the text of a module, given its name."""
    on_checkpoint: Callable[[TlcOutput], None] = lambda output: None
    """Is called after each complete checkpoint."""
    is_trace_whole: bool = False
    """Whether counts or a checkpoint have followed the states of `trace`, so that no more of them are to come."""
    is_parsed: bool = False
    """Whether SANY has finished, so that free text now comes from Print."""
    _is_trace_final: bool = False
    """Whether a second violation has been reported, whose states must not replace `trace`."""
    _checkpoint_folder: str | None = None
    _open: list[_OpenMessage] = field(default_factory=list)

    def feed(self, line: str) -> None:
        """Parse one line of output. A message may begin in the middle of a line, and inside another message."""
        position = 0
        for marker in MARKER.finditer(line):
            self._add_text(line[position : marker.start()])
            position = marker.end()
            if marker["code"]:
                self._open.append(_OpenMessage(int(marker["code"]), int(marker["severity"]), []))
            elif self._open:
                number, severity, parts = self._open.pop()
                text = "".join(parts).removesuffix("\n")
                if self._open:  # the cause of an error
                    self._open[-1].parts.append(text)
                    self.codes.add(number)
                else:
                    self.parse_message(number, severity, text)
        self._add_text(line[position:])

    def _add_text(self, text: str) -> None:
        if self._open:
            self._open[-1].parts.append(text)
        elif text.strip() and self.is_parsed:
            self.printed_lines += 1
            if len(self.printed) < self.max_printed:
                self.printed.append(text.rstrip())
        elif text.strip() and len(self.free_text) < MAX_KEPT_LINES:
            self.free_text.append(text.strip())

    def parse_message(self, number: int, severity: int, text: str) -> None:
        """Update the fields from one complete message, whose code is `number`."""
        self.has_begun |= number in (*COMPUTING_INITIAL_STATES, *INITIAL_STATES, *PROGRESS, STATE)
        if self.trace and number in (CHECKPOINT_STARTS, CHECKPOINT_ENDS, *PROGRESS):
            self.is_trace_whole = True
        if severity in ERROR_SEVERITIES and FAILED_ASSERTION.search(text):
            self._parse_violation(ASSERTION_FAILED, text)  # often wrapped in another error
        elif number == VERSION:
            self.version = text.strip()
        elif number == CHECKPOINT_STARTS:
            self._checkpoint_folder = text.removeprefix("Checkpointing of run ").strip()
        elif number == CHECKPOINT_ENDS:
            self.checkpoint = self._checkpoint_folder
            self.on_checkpoint(self)
        elif number in (TOTALS, DEPTH_FIRST_TOTALS, *PROGRESS):
            self._parse_counts(number, text)
        elif number == DEPTH:
            self.depth = _last_number(text, self.depth)
        elif number in INITIAL_STATES:
            # "Finished computing initial states: 3 states generated, with 2 of them distinct"
            after_title = text.partition(" state")[2]
            self.initial_states = _last_number(after_title.partition(" state")[0], None)
        elif number == SIMULATION_STARTS:
            seed = SEED.search(text)
            self.simulates, self.seed = True, int(seed[1]) if seed else None
        elif number in (FINISHED, FINISHED_WITHOUT_ERROR, PARSER_ENDS):
            self.ended |= number == FINISHED
            self.finished |= number == FINISHED_WITHOUT_ERROR
            self.is_parsed |= number == PARSER_ENDS
        elif number in VIOLATIONS and (number != ASSUMPTION_FALSE or self.has_begun):
            self._parse_violation(number, text)
        elif number in (STATE, UNLABELLED_STATE, STUTTERING, BACK_TO_STATE):
            self._parse_trace_step(number, text)
        elif number == COVERAGE_STARTS:
            self.coverage.clear()
        elif number in COVERAGE:
            if entry := parse_coverage_entry(text, self.read_source):
                self.coverage.append(entry)
        elif severity == WARNING_SEVERITY:
            known, warning = self.warnings.setdefault(number, []), " ".join(text.split())
            if warning not in known and len(known) < MAX_KEPT_LINES:
                known.append(warning)
        elif severity in ERROR_SEVERITIES and number not in BEHAVIOUR_FOLLOWS:
            self._parse_error(number, text)

    def _parse_error(self, number: int, text: str) -> None:
        self.out_of_memory |= number in OUT_OF_MEMORY or "OutOfMemoryError" in text
        self.errors.append(" ".join(text.split()))
        self.errors.sort(key=is_call_stack)
        self.codes.add(number)
        if number == CALL_STACK:
            self.call_stack = text
        elif self.kind is not None and self.trace:  # the run to this error must not replace the counterexample
            self._is_trace_final = True

    def _parse_counts(self, number: int, text: str) -> None:
        counts = COUNTS.search(text)
        if counts is None:
            if checked := CHECKED_STATES.search(text):
                self.generated = _parse_count(checked[1])
            return
        self.generated, self.distinct, self.queue = map(_parse_count, counts.groups())
        self.counted_at = time.monotonic()
        self.has_totals |= number in (TOTALS, DEPTH_FIRST_TOTALS)
        if number == DEPTH_FIRST_TOTALS and self.finished:
            self.queue = 0  # that search has no queue
        if not self.simulates and (level := LEVEL.search(text)):
            self.depth = int(level[1])

    def _parse_violation(self, number: int, text: str) -> None:
        kind, pattern = VIOLATIONS[number]
        named = pattern.search(text)
        name = " ".join(named[1].split()) if named else ""
        is_initial = number in (INVARIANT_VIOLATED_INITIALLY, FORMULA_VIOLATED_INITIALLY)
        # Only a failed assertion is reported twice before its states are printed.
        is_repeated = (kind, name) == (self.kind, self.violated) and not self.trace
        self.violation_count += not is_repeated
        if not is_repeated and self.violation_count <= MAX_KEPT_LINES:
            self.violations.append(Reported(kind, name, state=text.partition(":")[2] if is_initial else ""))
        if self.kind is not None or (self.errors and kind == "postcondition"):
            # TLC goes on to the postcondition after any failure, and several workers can each find a violation.
            self._is_trace_final |= not is_repeated
            return
        if named is None:
            self.unreadable = text
            return
        self.kind, self.violated = kind, name
        if is_initial:
            self._append_state(text.partition(":")[2], "", is_first=True)

    def _parse_trace_step(self, number: int, text: str) -> None:
        head = STATE_HEAD.match(text) if number in (STATE, UNLABELLED_STATE) else None
        if head and head["position"] and 0 < self.violation_count <= MAX_KEPT_LINES:
            last, steps = self.violations[-1], int(head["position"]) - 1
            if steps == (last.steps + 1 if last.state else 0) and not (self.errors and self._is_trace_final):
                last.steps, last.state = steps, text[head.end() :]
        if self._is_trace_final:
            return
        self.is_trace_whole = False
        if number == STUTTERING:
            self._parse_stuttering(text)
        elif head:
            self._append_state(text[head.end() :], head["action"].strip(), is_first=head["position"] == "1")
        elif (back := BACK_HEAD.match(text)) and 1 <= int(back["position"]) <= len(self.trace):
            self.back_to = int(back["position"])
            self.actions[len(self.trace) :] = [back["action"].strip()]
        else:
            self.unreadable = self.unreadable or text

    def _parse_stuttering(self, text: str) -> None:
        """Before 2027, TLC also calls a cycle stuttering if it has printed the state that closes it.

        The line then does not have the next number, but the one after that of the cycle's start (tlaplus/tlaplus#1559).
        """
        head = STATE_HEAD.match(text)
        start = int(head["position"]) - 1 if head and head["position"] else len(self.trace)
        if 1 <= start < len(self.trace):
            self.back_to = start
            self.trace.pop()
        else:
            self.stutters = True

    def _append_state(self, text: str, action: str, is_first: bool) -> None:
        if is_first:
            self.trace, self.actions, self.back_to, self.stutters = [], [], None, False
        try:
            self.trace.append(parse_state(text))
            self.actions.append(action)
        except TlaParseError as error:
            self.unreadable = self.unreadable or str(error)


def is_call_stack(error: str) -> bool:
    """Return whether an error only lists the positions of another one."""
    return error.startswith("The error occurred when TLC was evaluating the nested")


def _parse_count(text: str | None) -> int | None:
    """Parse a number with or without commas; return None for TLC's -1, which means unknown."""
    return None if text is None or text.startswith("-") else int(text.replace(",", ""))


def _last_number(text: str, default: int | None) -> int | None:
    numbers = re.findall(r"\d+", text)
    return int(numbers[-1]) if numbers else default
