"""Adapts an external program to the `Model` interface, so that every search can explore it.

Each method of the model gives the program one input, and turns the reply into a step. The virtual clock hardly moves
between inputs, so a step that reads it gets alternatives in which it first jumps, by a year or less (`Program._take`).
"""

import hashlib
import os
import shlex
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path

from precede.checker.core.bounds import Bounds
from precede.checker.core.external import MAX_TIMERS, ExternalProgram, Found, Recording
from precede.checker.support.environment import Command, hide_environment, split_command
from precede.checker.support.errors import UsageError
from precede.checker.support.files import normalize_line_ends
from precede.checker.support.shell import format_command
from precede.models import Message, Packet, Signal, Step
from . import control
from .child import ChildProcess
from .nodes import Input, Jump, Node, collect_exchanges
from .protocol import JUMP_MILLISECONDS, JUMP_NAMES, MAELSTROM, read_seed
from .reply_cache import SEED_STRIDE, LiveReplies, ReplyCache, node_of

DEFAULT_REPLY_TIMEOUT = 5.0
DEFAULT_TIMERS = 1
MAX_SCRIPT_BYTES = 2**24
"""A file up to this size and without a zero byte is taken for a text, whose line ends do not change the digest."""


def parse_command(text: str) -> Command:
    """Return the command of --program, which shows no value from the environment. Raises UsageError."""
    try:
        command = text if isinstance(text, Command) else Command.parse(text)
    except ValueError as error:
        raise UsageError(f"--program {hide_environment(text)}: {str(error).lower()}") from None
    except KeyError as error:
        raise UsageError(f"--program: the command needs the environment variable {error.args[0]}; set it") from None
    if not command.words:
        raise UsageError('--program: give the command that starts the program, such as "python3 node.py"')
    return command


@dataclass(frozen=True, eq=False)
class Program(ExternalProgram):
    """The external program that `command` starts. It accepts every packet on arrival, and buffers early ones itself.

    `merge_states`: count states as one when the program reports the same `state` in them. `timers`: how often a timer
    may fire until its process sends or delivers a new message, and how often its clock may jump. `answer_limit`:
    seconds to wait for one reply. `atomic`: the deliveries of one reply are a set. `black_box`: never read its
    variables (`state_reading`). The steps raise ProgramError. Use it in a `with` block to terminate its processes.
    """

    direct = False  # it may buffer messages, and send packets of its own
    load = "broadcast"  # to whom messages go by default
    claims = ("CausalOrder", "Delivery", "Integrity")  # the properties to check by default

    command: str
    merge_states: bool = False
    timers: int = DEFAULT_TIMERS
    answer_limit: float = DEFAULT_REPLY_TIMEOUT
    atomic: bool = False
    black_box: bool = False

    def __post_init__(self) -> None:
        with suppress(UsageError):  # `words` raises it, if the program is ever started
            object.__setattr__(self, "command", parse_command(self.command))

    @property
    def title(self) -> str:  # type: ignore[override]
        """The command."""
        return self.command

    @property
    def words(self) -> list[str]:
        """The command, split as a shell would split it, with the values of its variables. Raises UsageError."""
        return parse_command(self.command).words

    @property
    def _pasted_command(self) -> str:
        """The command for a shell, which puts in the values of its variables."""
        return self.command if self.words != split_command(self.command) else format_command(*self.words)

    @cached_property
    def answers(self) -> ReplyCache:
        """The cache of the program's replies."""
        start = partial(ChildProcess, self.words, self.answer_limit)
        cache = ReplyCache(self._pasted_command, start, self.merge_states)
        cache.is_atomic = self.atomic
        return cache

    @cached_property
    def digest(self) -> str:
        """Sixteen hexadecimal digits that change with the command and with the files that it names."""
        is_whole = self.words == split_command(self.command)
        hasher = hashlib.sha256(os.fsencode(self.command if is_whole else format_command(*self.words)))
        for path in map(Path, self.words):
            with suppress(OSError, ValueError):
                if path.is_file() and path.stat().st_size <= MAX_SCRIPT_BYTES:
                    content = path.read_bytes()
                    content = content if b"\0" in content else normalize_line_ends(content)
                    hasher.update(hashlib.sha256(content).digest())
                elif path.is_file():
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
        return self._take(state, message)

    def receive(self, state: Node, packet: Packet) -> tuple[Step, ...]:
        """Send the input `receive`, and return the program's step."""
        return self._take(state, packet)

    def signal(self, state: Node, signal: Signal) -> tuple[Step, ...]:
        """Send the input `receive` for a packet without a message, and return the program's step."""
        return self._take(state, signal)

    def internal(self, state: Node) -> tuple[Step, ...]:
        """Send the input `timer` if the timer may fire, and return the program's step."""
        steps = self._take(state, None) if self.may_fire(state) else ()
        # A Maelstrom node without messages can only send empty gossip, which multiplies the runs. So it may not
        # use its last allowed firing to transmit.
        if steps and state.fired + 1 == self.timers and _is_waiting_maelstrom_node(state):
            return tuple(step for step in steps if not step.packets)
        return steps

    def copy(self) -> Program:
        """Return the program with processes and replies of its own. It leaves the test of determinism to this one."""
        program = replace(self)
        program.answers.is_rechecked = False
        return program

    def set_seed(self, seed: int) -> None:
        """Give other random numbers to the processes that start from now on."""
        self.answers.seed = seed

    @property
    def sets_timers(self) -> bool:
        """Whether any reply so far has set a timer."""
        return self.answers.sets_timers

    @property
    def sends_extra_packets(self) -> bool:
        """Whether the program has so far transmitted in reply to an input other than a send."""
        steps = self.answers.steps.values()
        return any(step.packets and not isinstance(node_of(step).event, Message) for step in steps)

    def retry(self, search: Callable[[], Found]) -> Found:
        """See `ReplyCache.retry`."""
        return self.answers.retry(search)

    def require_known_messages(self) -> None:
        """See `ReplyCache.require_known_messages`."""
        self.answers.require_known_messages()

    def recheck_determinism(self) -> None:
        """See `ReplyCache.recheck_determinism`."""
        self.answers.recheck_determinism()

    def list_omissions(self, bounds: Bounds) -> Iterator[str]:
        """Yield a clause of the verdict for each thing that the program has done, and the search has not covered."""
        remarks = self.answers.remarks
        if control.DROPPED_REPEAT in remarks:
            yield control.DROPPED_REPEATS
        if bounds.self_addressed == "forbidden":
            nodes = map(node_of, self.answers.steps.values())
            if any(sender == node.me for node in nodes for sender, _ in node.reply.delivered):
                yield "deliveries of own messages were not checked (--self network)"
        if self.merge_states:
            yield 'assuming that "state" is all that the program keeps'
        if control.RANDOM in remarks:
            yield "the search has one seed of random numbers"

    def repeats_own_delivery(self) -> bool:
        """Return whether a process has delivered one of its own messages twice. No engine sees that without --self."""

        def is_repeated(node: Node) -> bool:
            own = [id for each in node.ancestors() for id in each.reply.delivered if id[0] == node.me]
            return len(set(own)) < len(own)

        nodes = map(node_of, self.answers.steps.values())
        return any(is_repeated(node) for node in nodes if any(id[0] == node.me for id in node.reply.delivered))

    def list_timing_doubts(self) -> list[str]:
        """Return the reasons why the program might still act in a run that seems to be stuck."""
        remarks = self.answers.remarks
        return control.select_remarks(remarks, control.INCOMPLETE) + control.select_remarks(remarks, control.PAUSED)

    def prepare_simulation(self) -> LiveProgram:
        """Return the program with one running instance for each process."""
        return LiveProgram(self.command, answer_limit=self.answer_limit)

    def fire_timer(self, state: Node) -> Step:
        """Send the input `timer`, and return the program's step."""
        return self.answers.step(state, None)

    def forget_replies(self) -> None:
        """Drop all states and replies."""
        self.answers.clear()

    def ask_ahead(self, wanted: Sequence[tuple[Node, Input]], interrupted: Callable[[], bool]) -> None:
        """Prefetch the replies to these (state, input) pairs in one batch, which is much faster than one by one."""
        running = ((node, event) for node, event in wanted if node.reply.error is None)
        pairs = [(node, event) for node, event in running if event is not None or self.may_fire(node)]
        self.answers.prefetch(pairs, interrupted)
        # If the program has ever read the clock, also ask for the same inputs after each clock jump.
        if control.CLOCK in self.answers.remarks and not interrupted():
            pairs = [(node, event) for node, event in pairs if self._may_jump(self.answers.step(node, event))]
            jumps = [(node, jump) for node, event in pairs for jump in (Jump(event), *_list_short_jumps(event))]
            self.answers.prefetch(jumps, interrupted)

    def is_maelstrom(self, processes: int) -> bool:
        """Return whether the program is the adapter for Maelstrom's nodes."""
        return self.start(1, processes).reply.workload == MAELSTROM

    def record(self, states: Iterable[Iterable[object]]) -> Recording:
        """Build the recording of a run. `states` has the initial states, and then the new states of each step."""
        exchanges = tuple(collect_exchanges(states))
        return Recording(
            str(self.command), self.merge_states, self.timers, exchanges, self.atomic, self.answers.batches
        )

    def prepare_replay(self, recording: Recording, expects_failure: bool) -> Program:
        """Return this program with the options of a recording. With `expects_failure`, failing is a step of a run."""
        program = replace(self, merge_states=recording.merge_states, timers=recording.timers, atomic=recording.atomic)
        program.answers.batches = recording.batches
        program.set_seed(read_seed(recording.exchanges[0].input) // SEED_STRIDE if recording.exchanges else 0)
        if expects_failure:
            program.answers.tolerate_failures()
        return program

    def _take(self, state: Node, event: Input) -> tuple[Step, ...]:
        """Return the step on an input and, if it reads the clock, the same step after a jump of the clock.

        A jump before a step that does not read the clock could as well come after it, and is left out. The first
        shorter jump that has another effect than both none and a year gives a third step.
        """
        if state.reply.error is not None:
            return ()
        step = self.answers.step(state, event)
        if not self._may_jump(step):
            return (step,)
        steps = step, self.answers.step(state, Jump(event))
        others = (self.answers.step(state, jump) for jump in _list_short_jumps(event))
        third = next((other for other in others if self._has_new_effect(other, steps)), None)
        return steps if third is None else (*steps, third)

    def _has_new_effect(self, step: Step, known: Sequence[Step]) -> bool:
        """Return whether a step differs from the known ones in more than packet bodies, which may hold times."""
        return _summarize_effect(step) not in map(_summarize_effect, known)

    def _may_jump(self, step: Step) -> bool:
        """Return whether the step has read the clock, a jump is left, and the program accepts times in its inputs."""
        node = node_of(step)
        return node.reads_clock and len(node.jumps) < self.timers and self.answers.has_stamps

    def may_fire(self, state: Node) -> bool:
        """Return whether the timer is set, and the bound `timers` lets it fire."""
        return state.timer and state.fired < self.timers

    def control_bytes(self, packet: Packet) -> int:
        """Return the length of the packet's body as compact JSON."""
        return len(packet.control.text)

    def signal_bytes(self, signal: Signal) -> int:
        """Return the length of the signal's body as compact JSON."""
        return len(signal.control.text)


def _summarize_effect(step: Step) -> object:
    reply = node_of(step).reply
    return reply.delivered, [packet.to for packet in reply.packets], reply.error


def _list_short_jumps(event: Input) -> list[Jump]:
    """Return the jumps of less than a year before an input. A send gets none, since it mostly just notes the time."""
    if isinstance(event, Message):
        return []
    return [Jump(event, each) for each in JUMP_NAMES if each < JUMP_MILLISECONDS]


def _is_waiting_maelstrom_node(node: Node) -> bool:
    """Return whether `node` is a state of a Maelstrom node that has no message yet."""
    return node.root.reply.workload == MAELSTROM and not any(each.reply.delivered for each in node.ancestors())


class LiveProgram(Program):
    """A program in one simulated run, where each state gets only one next input."""

    def _may_jump(self, step: Step) -> bool:
        return False

    @cached_property
    def answers(self) -> ReplyCache:
        """The program's replies, from one running instance for each process."""
        return LiveReplies(self._pasted_command, partial(ChildProcess, self.words, self.answer_limit))


def build_program(
    program: str | os.PathLike[str] | Sequence[str | os.PathLike[str]] | None,
    merge_states: bool = False,
    timers: int | None = None,
    answer_limit: float | None = None,
    atomic: bool = False,
    black_box: bool = False,
) -> Program | None:
    """Build the `Program` that the user's options describe; None without a command. Raises UsageError."""
    if program is None:
        options = {"--merge-states": merge_states or None, "--timers": timers, "--answer-limit": answer_limit}
        options |= {"--atomic": atomic or None, "--black-box": black_box or None}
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
    return Program(program, merge_states, timers, answer_limit or DEFAULT_REPLY_TIMEOUT, atomic, black_box)
