"""Reports a program's failure in one line, and writes a file of inputs that reproduces it without precede.

One program instance serves many requests, so a failure may also be due to an earlier one; `diagnose_failure` finds that
out.
"""

import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from precede.checker.core.external import ProgramError, excerpt
from precede.checker.support.environment import hide_environment
from precede.checker.support.shell import format_redirection
from .child import ChildProcess, ProgramExited
from .nodes import Request
from .protocol import LOGGING_ADVICE, MalformedReply, ProtocolViolation, ReportedFailure, is_same_json, parse_reply
from .reply_steps import UnknownMessage

NONDETERMINISM_ADVICE = "an answer must not depend on random numbers, the time, threads or the order of a hash table"
RESET_ADVICE = "init must reset everything"
EXTRA_LINE_WAIT_SECONDS = 0.03
"""During diagnosis, the time to wait for an unexpected second line after a reply."""
MAX_EXTRA_LINE_WAITS = 20


class NondeterministicReply(ProtocolViolation):
    """The program gave two different replies to the same inputs."""

    def __init__(self, first: bytes, then: bytes) -> None:
        replies = format_reply_pair(first, then)
        super().__init__(f"answered differently to the same inputs ({replies})", NONDETERMINISM_ADVICE)


def format_reply_pair(first: bytes, then: bytes) -> str:
    """Format two replies for an error message; long ones start shortly before their first difference."""
    first, then = (hide_environment(reply.decode(errors="replace")).encode() for reply in (first, then))
    difference = next((i for i, (a, b) in enumerate(zip(first, then, strict=False)) if a != b), 0)
    if difference > 60:
        first, then = b"..." + first[difference - 30 :], b"..." + then[difference - 30 :]
    return f"first {excerpt(first, 90)}, then {excerpt(then, 90)}"


def extra_line_violation(line: bytes) -> ProtocolViolation:
    """Return the protocol violation for an output line that answers no input."""
    try:
        parse_reply(line)
    except ProtocolViolation as violation:
        return violation
    advice = f"answer with exactly one line; {LOGGING_ADVICE}"
    return MalformedReply(f"printed a second line for one input ({excerpt(line)})", advice)


def build_program_error(
    command: str, violation: ProtocolViolation, request: Request, lines: Iterable[bytes] | None = None
) -> ProgramError:
    """Build the error for a violation in the reply to `request`. Writes its inputs, or `lines`, to a temporary file."""
    text = f"the program {violation.what} after: {request.describe()}; {violation.advice}"
    if isinstance(violation, MalformedReply):
        text = f"the program {violation.what}; {violation.advice} (after: {request.describe()})"
    try:
        with tempfile.NamedTemporaryFile(prefix="precede-inputs-", suffix=".jsonl", delete=False) as file:
            file.writelines(line + b"\n" for line in lines or request.lines())
    except OSError as failure:
        return ProgramError(f"{text} (the inputs could not be saved: {failure.strerror})")
    error = ProgramError(f"{text}. To see it: {format_redirection(command, file.name)}")
    error.inputs = Path(file.name)
    error.is_unknown_message = isinstance(violation, UnknownMessage)
    error.is_rejection = isinstance(violation, ProgramExited | MalformedReply | ReportedFailure)
    error.is_step_failure = isinstance(violation, ProgramExited | ReportedFailure) and request.before is not None
    return error


def diagnose_failure(
    command: str,
    start: Callable[[], ChildProcess],
    violation: ProtocolViolation,
    request: Request,
    earlier: Sequence[Request],
) -> ProgramError:
    """Like `build_program_error`, but first try to reproduce the failure on fresh instances made by `start`.

    If those do not fail, the cause may lie in the `earlier` requests to the same instance, so the file includes them.
    """
    exited_after_others = isinstance(violation, ProgramExited) and bool(earlier)
    if not isinstance(violation, NondeterministicReply | MalformedReply) and not exited_after_others:
        return build_program_error(command, violation, request)
    # The request runs twice, to see whether its reply varies. The one before it runs too: an extra line that it
    # printed would have been taken for this reply.
    replies = []
    for attempt in (request, *earlier[-1:], request):
        reply = _repeat_alone(command, start(), attempt)
        if isinstance(reply, ProgramError):
            return reply
        replies.append(reply)
    if not is_same_json(replies[0], replies[-1]):
        return build_program_error(command, violation, request, request.lines() * 2)
    addition = f", and {RESET_ADVICE}"
    if not isinstance(violation, NondeterministicReply):
        addition = f"; these inputs alone do not cause it, so the file has earlier ones too ({RESET_ADVICE})"
    lines = [line for sent in (*earlier, request) for line in sent.lines()]
    return build_program_error(command, ProtocolViolation(violation.what, violation.advice + addition), request, lines)


def _repeat_alone(command: str, child: ChildProcess, request: Request) -> bytes | ProgramError:
    """Give a fresh instance the inputs of a request one by one, and close it. Return its last reply, or its failure."""
    path = request.before.path() if request.before else ()
    try:
        for index, step in enumerate([*map(Request.leading_to, path), request]):
            reply = parse_reply(child.request(step.line)).line
            time.sleep(EXTRA_LINE_WAIT_SECONDS if index < MAX_EXTRA_LINE_WAITS else 0)
            if child.read() or child.lines:
                raise extra_line_violation(child.lines[0])
        return reply
    except ProtocolViolation as violation:
        return build_program_error(command, violation, step)
    finally:
        child.close()
