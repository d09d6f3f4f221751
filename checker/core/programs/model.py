"""Adapts an external program to the `Model` interface, so that every search can explore it.

A state (`Node`) is the sequence of inputs that a process has been given. A *signal* is a control message.
"""

from __future__ import annotations

import hashlib
import os
import shlex
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property, partial
from pathlib import Path

from precede.checker.support.errors import UsageError
from precede.models import Message, Model, Packet, Signal, Step
from .child import ChildProcess
from .nodes import Input, Node
from .reply_cache import LiveReplies, ReplyCache

PROGRAM_MODEL_NAME = "program"
"""The model name that results and traces use for a program."""
DEFAULT_REPLY_TIMEOUT = 5.0
DEFAULT_TIMERS = 1
MAX_TIMERS = 1000


@dataclass(frozen=True, eq=False)
class Program(Model):
    """The external program that `command` starts. It accepts every packet on arrival, and buffers early ones itself.

    `merge_states`: count states as one when the program reports the same `state` in them. `timers`: how often a timer
    may fire until its process sends or delivers a new message. `answer_limit`: seconds to wait for one reply. The steps
    raise ProgramError. Use it in a `with` block to terminate its processes promptly.
    """

    direct = False
    load = "broadcast"
    claims = ("CausalOrder", "Delivery", "Integrity")

    command: str
    merge_states: bool = False
    timers: int = DEFAULT_TIMERS
    answer_limit: float = DEFAULT_REPLY_TIMEOUT

    @property
    def title(self) -> str:  # type: ignore[override]
        """The command."""
        return self.command

    @property
    def words(self) -> list[str]:
        """The command, split as a shell would split it. Raises UsageError."""
        try:
            words = shlex.split(self.command.replace("\\", "/") if os.sep == "\\" else self.command)
        except ValueError as error:
            raise UsageError(f"--program {self.command}: {str(error).lower()}") from None
        if not words:
            raise UsageError('--program: give the command that starts the program, such as "python3 node.py"')
        return words

    @cached_property
    def answers(self) -> ReplyCache:
        """The cache of the program's replies."""
        return ReplyCache(self.command, partial(ChildProcess, self.words, self.answer_limit), self.merge_states)

    @cached_property
    def digest(self) -> str:
        """Sixteen hexadecimal digits that change with the command and with the files that it names."""
        hasher = hashlib.sha256(os.fsencode(self.command))
        for path in map(Path, self.words):
            with suppress(OSError, ValueError):
                if path.is_file():
                    with path.open("rb") as file:
                        hasher.update(hashlib.file_digest(file, "sha256").digest())
        return hasher.hexdigest()[:16]

    def __enter__(self) -> Program:
        return self

    def __exit__(self, *raised: object) -> None:
        self.answers.close()

    def start(self, me: int, processes: int) -> Node:
        """Send the input `init`, and return the initial state."""
        return self.answers.root(me, processes)

    def send(self, state: Node, message: Message) -> tuple[Step, ...]:
        """Send the input `send`, and return the program's step."""
        return (self.answers.step(state, message),)

    def receive(self, state: Node, packet: Packet) -> tuple[Step, ...]:
        """Send the input `receive`, and return the program's step."""
        return (self.answers.step(state, packet),)

    def signal(self, state: Node, signal: Signal) -> tuple[Step, ...]:
        """Send the input `receive` for a packet without a message, and return the program's step."""
        return (self.answers.step(state, signal),)

    def internal(self, state: Node) -> tuple[Step, ...]:
        """Send the input `timer` if the timer may fire, and return the program's step."""
        return (self.answers.step(state, None),) if self.may_fire(state) else ()

    def ask_ahead(self, wanted: Sequence[tuple[Node, Input]], interrupted: Callable[[], bool]) -> None:
        """Prefetch the replies to these (state, input) pairs in one batch, which is much faster than one by one."""
        self.answers.prefetch([pair for pair in wanted if pair[1] is not None or self.may_fire(pair[0])], interrupted)

    def may_fire(self, state: Node) -> bool:
        """Return whether the timer is set, and the bound `timers` lets it fire."""
        return state.timer and state.fired < self.timers

    def control_bytes(self, packet: Packet) -> int:
        """Return the length of the packet's body as compact JSON."""
        return len(packet.control.text)

    def signal_bytes(self, signal: Signal) -> int:
        """Return the length of the signal's body as compact JSON."""
        return len(signal.control.text)


class LiveProgram(Program):
    """A program in one simulated run, where each state gets only one next input."""

    @cached_property
    def answers(self) -> ReplyCache:
        """The program's replies, from one running instance for each process."""
        return LiveReplies(self.command, partial(ChildProcess, self.words, self.answer_limit))


def build_program(
    program: str | os.PathLike[str] | Sequence[str | os.PathLike[str]] | None,
    merge_states: bool = False,
    timers: int | None = None,
    answer_limit: float | None = None,
) -> Program | None:
    """Build the `Program` that the user's options describe; None without a command. Raises UsageError."""
    if program is None:
        options = {"--merge-states": merge_states or None, "--timers": timers, "--answer-limit": answer_limit}
        for option, value in options.items():
            if value is not None:
                raise UsageError(f"{option} is about a program: give --program COMMAND")
        return None
    if timers is not None and not 0 <= timers <= MAX_TIMERS:
        raise UsageError(f"--timers {timers}: give 0 to {MAX_TIMERS}")
    if answer_limit is not None and not answer_limit > 0:
        raise UsageError(f"--answer-limit {answer_limit}: give a positive number of seconds")
    if not isinstance(program, str):
        program = shlex.join(map(str, [Path(program).absolute()] if isinstance(program, os.PathLike) else program))
    timers = DEFAULT_TIMERS if timers is None else timers
    return Program(program, merge_states, timers, answer_limit or DEFAULT_REPLY_TIMEOUT)
