"""Parse the counterexample in a file of TLC's saved output, with or without its `-tool` option."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

from precede.checker.core.trace.data import MAX_STEPS
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import read_text
from precede.checker.tlc.mapping import TlaState
from precede.checker.tlc.output import MESSAGE_START, TlcOutput
from precede.checker.tlc.values import TlaParseError, parse_state

MAX_FILE_BYTES = 64 * 2**20
_STATE = re.compile(r"^State (\d+):[^\n]*\n((?:[^\n]+\n?)*)", re.MULTILINE)
_STUTTERING = re.compile(r"^State \d+: Stuttering", re.MULTILINE)
_BACK = re.compile(r"^Back to state (\d+)", re.MULTILINE)
_VIOLATED = re.compile(r"^Error: (?:Invariant|Action property|Temporal property|Property) (\w+)", re.MULTILINE)


@dataclass(frozen=True)
class TlcTrace:
    """A TLC counterexample: its states, TLC's name for the violated formula (None if not given), and the zero-based
    index of the state that a lasso returns to."""

    states: list[TlaState]
    violated: str | None
    loop: int | None


def read_tlc(path: Path) -> TlcTrace:
    """Return the counterexample in a file of TLC's output. Raises EnvironmentProblem."""
    text = read_text(path, "TLC output", MAX_FILE_BYTES)
    found = _parse_tool_output(text) if MESSAGE_START.search(text) else _parse_plain_output(text, path)
    if not found.states:
        raise EnvironmentProblem(f"{path}: no trace, no ITF and no output of TLC with a counterexample in it")
    if len(found.states) > MAX_STEPS + 1:
        raise EnvironmentProblem(f"{path}: {len(found.states)} states are too many for a trace")
    return found


def _parse_tool_output(text: str) -> TlcTrace:
    output = TlcOutput()
    for line in text.splitlines(keepends=True):
        output.feed(line)
    loop = len(output.trace) - 1 if output.stutters else None if output.back_to is None else output.back_to - 1
    return TlcTrace(output.trace, output.violated or None, loop)


def _parse_plain_output(text: str, path: Path) -> TlcTrace:
    images: list[TlaState] = []
    try:
        for number, state in _STATE.findall(text):
            if not state.strip():
                continue
            if int(number) == 1:
                images = []
            images.append(parse_state(state))
    except TlaParseError as error:
        raise EnvironmentProblem(f"{path}: a state of TLC cannot be read: {error}") from None
    violated = _VIOLATED.search(text)
    back = _BACK.search(text)
    loop = len(images) - 1 if _STUTTERING.search(text) else int(back[1]) - 1 if back else None
    return TlcTrace(images, violated[1] if violated else None, loop)
