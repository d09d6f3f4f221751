"""Splits what TLC prints without -tool into the messages that it marks with -tool, so that both are parsed alike.

The sentences are those of TLC's class tlc2.output.MP, in the builds of January 2020 and April 2026. Without markers,
the output of `Print` cannot be told from a message that precede does not know, so both are skipped.
"""

import re

from . import output as codes
from .output import ERROR_SEVERITY, INFO_SEVERITY, MESSAGE_START, VIOLATIONS, WARNING_SEVERITY, TlcOutput

STATE = re.compile(r"(?:State|STATE) (?P<number>\d+):(?P<action>.*)")
BACK_TO_STATE = re.compile(r"Back to state (?P<number>\d+)(?P<action>.*)")
STATE_LINE = re.compile(r"/\\ |[ \t]+\S|\w+ = ")
BEFORE_STATES = ("Error: The behavior up to", "Error: The following behavior", "Error: The error state")
NOTICES = {
    codes.VERSION: re.compile(r"TLC2 Version"),
    codes.SIMULATION_STARTS: re.compile(r"Running .*Simulation with seed "),
    codes.PARSER_ENDS: re.compile(r"Starting\.\.\. \("),
    codes.COMPUTING_INITIAL_STATES[0]: re.compile(r"Computing initial states|Computed \d+ initial states"),
    codes.INITIAL_STATES[0]: re.compile(r"Finished computing initial states"),
    codes.FINISHED_WITHOUT_ERROR: re.compile(r"Model checking completed\. No error has been found"),
    codes.PROGRESS[0]: re.compile(r"Progress(?:\(\d+\) at |: [\d,]+ states )"),
    codes.TOTALS: re.compile(r"[\d,]+ states generated, [\d,]+ distinct states found, "),
    codes.DEPTH_FIRST_TOTALS: re.compile(r"[\d,]+ states generated, [\d,]+ distinct states found\."),
    codes.DEPTH: re.compile(r"The depth of the complete state graph search is "),
    codes.COVERAGE_STARTS: re.compile(r"The coverage statistics at "),
    codes.FINISHED: re.compile(r"Finished in .* at \("),
}
"""The start of each message of one line, by its code."""
ERRORS = {
    **{code: violation.pattern for code, violation in VIOLATIONS.items()},
    codes.CALL_STACK: re.compile(r"evaluating the nested"),
    codes.NO_INITIAL_STATE[0]: re.compile(r"^There is no state satisfying the initial state predicate"),
    codes.OUT_OF_MEMORY[0]: re.compile(r"^Java ran out of memory"),
}
"""What the first line of an error contains, by its code."""
SYMMETRY_WARNING = "Warning: Declaring symmetry during liveness checking"


class PlainReader:
    """Hands TLC's lines to `output`. Call `close` after the last."""

    def __init__(self, output: TlcOutput) -> None:
        self.output = output
        self._code, self._severity = 0, INFO_SEVERITY
        self._lines: list[str] = []
        """The lines of the current message so far."""

    def feed(self, line: str) -> None:
        """Parse one line, which has no line break."""
        if self._lines and self._is_continued_by(line):
            self._lines.append(line)
            return
        self.close()
        if message := _begin_message(line):
            self._code, self._severity, first = message
            self._lines = [first]
        elif not self.output.is_parsed:
            self.output.feed(line)

    def close(self) -> None:
        """End the current message."""
        lines, self._lines = self._lines, []
        if lines:
            self.output.parse_message(self._code, self._severity, "\n".join(lines))

    def _is_continued_by(self, line: str) -> bool:
        is_violation = self._code in VIOLATIONS and self._code != codes.ASSERTION_FAILED
        if is_violation or self._code == codes.STATE:
            return bool(STATE_LINE.match(line))
        is_text = bool(line.strip()) and not line.startswith(BEFORE_STATES)
        return self._severity == ERROR_SEVERITY and is_text and not _begin_message(line)


def _begin_message(line: str) -> tuple[int, int, str] | None:
    """Return the code, the severity and the first line of the message that begins here; None if there is none."""
    if state := STATE.match(line):
        code = codes.STUTTERING if state["action"].strip().startswith("Stuttering") else codes.STATE
        return code, INFO_SEVERITY, f"{state['number']}:{state['action']}"
    if back := BACK_TO_STATE.match(line):
        return codes.BACK_TO_STATE, INFO_SEVERITY, f"{back['number']}: Back to state{back['action']}"
    if line.startswith("Error: ") and not line.startswith(BEFORE_STATES):
        error = line.removeprefix("Error: ")
        code = next((code for code, pattern in ERRORS.items() if pattern.search(error)), codes.GENERAL_ERROR)
        return code, ERROR_SEVERITY, error
    if line.startswith(SYMMETRY_WARNING):
        return codes.LIVENESS_WITH_SYMMETRY, WARNING_SEVERITY, line.removeprefix("Warning: ")
    return next(((code, INFO_SEVERITY, line) for code, start in NOTICES.items() if start.match(line)), None)


def parse_saved_output(text: str) -> TlcOutput:
    """Parse all that TLC printed, with or without -tool."""
    output = TlcOutput(read_source=lambda module: "")
    if MESSAGE_START.search(text):
        for line in text.split("\n"):
            output.feed(line + "\n")
        return output
    reader = PlainReader(output)
    for line in text.split("\n"):
        reader.feed(line)
    reader.close()
    return output
