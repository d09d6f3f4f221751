"""Reports a program's failure in one line, and writes a file of inputs that reproduces it without precede."""

from __future__ import annotations

import shlex
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from ..errors import ModelError, PrecedeError
from .child import Child, Ended
from .nodes import Request
from .protocol import LOGS, Breach, NoAnswer, parse_reply, quoted, same_json

CHANCE = "an answer must not depend on random numbers, the time, threads or the order of a hash table"
LEFTOVERS = "init must reset everything"
SETTLING = 0.03
"""During diagnosis, the time to wait for an unexpected second line after a reply."""
MOST_SETTLED = 20


class ProgramError(PrecedeError):
    """A program hung, exited or broke the protocol. `inputs` is the file that reproduces it, if one was written."""

    exit_code = ModelError.exit_code
    inputs: Path | None = None


class Different(Breach):
    """The program gave two different replies to the same inputs."""

    def __init__(self, first: bytes, then: bytes) -> None:
        super().__init__(f"answered differently to the same inputs ({contrasted(first, then)})", CHANCE)


def contrasted(first: bytes, then: bytes) -> str:
    """Format two replies for an error message; long ones start shortly before their first difference."""
    common = next((i for i, (a, b) in enumerate(zip(first, then, strict=False)) if a != b), 0)
    one, other = (quoted(b"..." + line[common - 30 :] if common > 60 else line, 90) for line in (first, then))
    return f"first {one}, then {other}"


def surplus(line: bytes) -> Breach:
    """Return the protocol violation for an output line that answers no input."""
    try:
        parse_reply(line)
    except Breach as breach:
        return breach
    return NoAnswer(f"printed a second line for one input ({quoted(line)})", f"answer with exactly one line; {LOGS}")


def reported(command: str, breach: Breach, request: Request, lines: Iterable[bytes] | None = None) -> ProgramError:
    """Build the error for a violation in the reply to `request`. Writes its inputs, or `lines`, to a temporary file."""
    text = f"the program {breach.did} after: {request.in_words()}; {breach.advice}"
    if isinstance(breach, NoAnswer):
        text = f"the program {breach.did}; {breach.advice} (after: {request.in_words()})"
    try:
        with tempfile.NamedTemporaryFile(prefix="precede-inputs-", suffix=".jsonl", delete=False) as file:
            file.writelines(line + b"\n" for line in lines or request.lines())
    except OSError as failure:
        return ProgramError(f"{text} (the inputs could not be saved: {failure.strerror})")
    error = ProgramError(f"{text}. To see it: {command} < {shlex.quote(file.name)}")
    error.inputs = Path(file.name)
    return error


def diagnosed(
    command: str, start: Callable[[], Child], breach: Breach, request: Request, earlier: Sequence[Request]
) -> ProgramError:
    """Like `build_program_error`, but first try to reproduce the failure on fresh instances made by `start`.

    If those do not fail, the cause may lie in the `earlier` requests to the same instance, so the file includes them.
    """
    if not isinstance(breach, Different | Ended | NoAnswer) or (isinstance(breach, Ended) and not earlier):
        return reported(command, breach, request)
    answers = []
    for tried in (request, *earlier[-1:], request):
        child = start()
        try:
            for place, step in enumerate(
                [*map(Request.leading_to, tried.before.path() if tried.before else ()), tried]
            ):
                answer = parse_reply(child.ask(step.line)).line
                time.sleep(SETTLING if place < MOST_SETTLED else 0)
                if child.read() or child.lines:
                    raise surplus(child.lines[0])
            answers.append(answer)
        except Breach as alone:
            return reported(command, alone, step)
        finally:
            child.close()
    if not same_json(answers[0], answers[-1]):
        return reported(command, breach, request, request.lines() * 2)
    advice = f"{breach.advice}, and {LEFTOVERS}"
    if not isinstance(breach, Different):
        advice = f"{breach.advice}; these inputs alone do not cause it, so the file has earlier ones too ({LEFTOVERS})"
    lines = [line for asked in (*earlier, request) for line in asked.lines()]
    return reported(command, Breach(breach.did, advice), request, lines)
