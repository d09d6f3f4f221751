"""Replays the inputs and replies of a trace, so that it can be shown where the program is missing or not trusted.

Stamps are ignored when inputs are matched, unless they make the clock jump.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NoReturn

from precede.checker.core.external import BATCH_RULES, Exchange, ProgramError, Recording
from precede.models import Step
from .child import ClockLine
from .model import Program
from .nodes import Request
from .pool import ReplyHandler
from .protocol import ProtocolViolation, remove_stamp
from .reply_cache import ReplyCache, node_of

_INIT = '{"type":"init"'
_UNRECORDED = b'{"state":"not recorded"}'


@dataclass(frozen=True, eq=False)
class RecordedProgram(Program):
    """A stub that replays the recorded run, and reports which other steps are enabled along it.

    Those other steps have no effect, since their replies are unknown. So the stub must not be used for a search.
    """

    exchanges: tuple[Exchange, ...] = ()
    batches: str = BATCH_RULES[0]  # the rule that tells which messages a packet carries

    def __post_init__(self) -> None:
        """Leave the command alone: a trace may not ask for the values of variables."""

    @classmethod
    def of(cls, recording: Recording) -> RecordedProgram:
        """Build the stub from a recording."""
        return cls(**recording._asdict())

    @cached_property
    def answers(self) -> ReplyCache:
        """The recorded replies."""
        return _RecordedReplies(self)

    @cached_property
    def digest(self) -> str:
        """Empty, because files that a trace names are never read."""
        return ""

    def _has_new_effect(self, step: Step, known: Sequence[Step]) -> bool:
        """Return whether a step is worth offering, which here means that its reply was recorded."""
        return node_of(step).reply.line != _UNRECORDED


@dataclass
class _Branch:
    """The recorded `reply` to a sequence of inputs, and the branches `after` each further input.

    `jumped` are the further inputs, without their stamps, that were also recorded with a jump of the clock.
    """

    reply: bytes = _UNRECORDED
    after: dict[bytes, _Branch] = field(default_factory=dict)
    jumped: set[bytes] = field(default_factory=set)


class _RecordedReplies(ReplyCache):
    """Answers a request by following its inputs through the tree of the recorded exchanges."""

    def __init__(self, program: RecordedProgram) -> None:
        super().__init__(program.command, _refuse_to_start, program.merge_states)
        self.batches, self.is_atomic = program.batches, program.atomic
        self.tolerate_failures()
        self._tree = _Branch()
        latest: dict[int, _Branch] = {}  # by process
        for exchange in program.exchanges:
            before = self._tree if exchange.input.startswith(_INIT) else latest.get(exchange.process, self._tree)
            line, branch = exchange.input.encode(errors="replace"), _Branch(exchange.answer.encode(errors="replace"))
            bare, is_jump = remove_stamp(line)
            if is_jump:
                before.jumped.add(bare)
            latest[exchange.process] = before.after.setdefault(line if is_jump else bare, branch)

    def _send_requests(self, requests: Sequence[Request], on_reply: ReplyHandler) -> None:
        for request in requests:
            try:
                on_reply(request, self._find_reply(request))
            except ProtocolViolation as violation:
                raise ProgramError(f"in the trace the program {violation.what}") from None

    def _find_reply(self, request: Request) -> bytes:
        branch, may_jump = self._tree, False
        for line in request.lines():
            bare, is_jump = remove_stamp(line)
            branch, may_jump = branch.after.get(line if is_jump else bare) or _Branch(), bare in branch.jumped
        # A clock jump is offered only for a step that reads the clock, so mark this reply as one that did.
        return ClockLine(branch.reply) if may_jump else branch.reply


def _refuse_to_start(remarks: set[str]) -> NoReturn:
    raise ProgramError("a program is not run because a trace names it: give --program COMMAND")
