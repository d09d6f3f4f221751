"""Measures and reports sender starvation: how long a process that wants to send must wait while others keep sending.

A *silence* begins when a process wants to send a message, and ends when the first packet with that message leaves. If
the model refuses the send, the process tries again after every step.

Asynchronous runs have no clock, so a silence is measured in rounds. A round ends when none of the packets that were in
transit at its start can be received any more, and each process with a continuously enabled internal step has taken one.
A run with infinitely many rounds is fair. The search goes round by round, through all schedules.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from itertools import count
from math import inf
from typing import NamedTuple

from precede.models import Message

from ..calls import ModelCalls
from ..engine.limits import Limits, Watch
from ..errors import Stop, UsageError
from ..progress import Progress
from ..result import InternalEvent, JointEvent, SendEvent
from ..run import Run
from ..trace import Trace, record
from .bare_system import BareEvent, BareSystem, InTransit, Move, World

STATES_PER_REPORT = 512
MOST_LATER_SENDS = 100


@dataclass
class Silence:
    """The longest silences. `rounds[k]` is the length if the others send at most k messages; `inf` if endless.

    If the search was `stopped`, these are lower bounds. `trace` is a run into the last round of a longest silence, or
    the beginning of an endless one. In it, the sender of `message` wants to send it after `begins` steps.
    """

    rounds: list[float] = field(default_factory=list)
    trace: Trace | None = None
    message: Message | None = None
    begins: int = 0
    is_stuck: bool = False
    """Whether the trace ends in a state in which nothing but a further send can happen."""
    states: int = 0
    stopped: str | None = None
    seconds: float = 0.0

    @property
    def is_endless(self) -> bool:
        """Whether some fair run keeps a process silent for ever, although the others stop sending."""
        return self.rounds[-1] == inf

    @property
    def grows(self) -> bool:
        """Whether sends of the others can make the longest silence longer."""
        return self.rounds[-1] > self.rounds[0]


class Silent(NamedTuple):
    """A system state (`world`) in which `message` has not left. `later` counts the others' sends in the silence.
    `owing` has the processes that must still take an internal step in this round (0 for a joint step)."""

    world: World
    message: Message
    later: int = 0
    owing: frozenset[int] = frozenset()


class Path(NamedTuple):
    """A run as a linked list, last event first. The event None marks the beginning of the silence."""

    event: BareEvent | None
    before: Path | None


def measure_silence(
    calls: ModelCalls, later: int, limits: Limits | None = None, on_progress: Callable[[Progress], None] | None = None
) -> Silence:
    """Find the longest silences that begin after at most `calls.bounds.sends` sends, with 0 to `later` sends in them.

    Ignores faults and the bound on the sends of one process. Raises ModelError if the model fails, and UsageError if
    `later` is out of range.
    """
    if later not in range(MOST_LATER_SENDS + 1):
        raise UsageError(f"--silence {later!r}: give a number of further sends from 0 to {MOST_LATER_SENDS}")
    with Watch(limits or Limits(), on_progress) as watch:
        search = _Search(BareSystem(calls), int(later), watch)
        try:
            search.run()
        except Stop as stop:
            search.found.stopped = watch.reason or str(stop)
    search.found.seconds = watch.seconds
    search.record_longest()
    return search.found


class _Search:
    def __init__(self, system: BareSystem, later: int, watch: Watch) -> None:
        self.system, self.later, self.watch = system, later, watch
        self.bounds = system.calls.bounds
        self.found = Silence([0] * (later + 1))
        self.longest: tuple[Message, Path] | None = None

    def run(self) -> None:
        starts, earlier = dict(self.first_states()), set()
        for number in count(1):
            if not starts:
                return
            if frozenset(starts) in earlier:  # the rounds repeat for ever
                self.note(min(starts, key=lambda state: state.later), starts, inf)
                return
            earlier.add(frozenset(starts))
            self.note(min(starts, key=lambda state: state.later), starts, number)
            for state in starts:
                if state.later <= self.later and self.round_is_over(state):  # at its start: nothing can happen
                    self.note(state, starts, inf)
                    self.later = state.later - 1
            starts = self.next_round({state: path for state, path in starts.items() if state.later <= self.later})

    def note(self, state: Silent, paths: dict[Silent, Path], rounds: float) -> None:
        if rounds >= self.found.rounds[-1]:
            self.longest, self.found.is_stuck = (state.message, paths[state]), self.round_is_over(state)
        self.found.rounds[state.later :] = [max(rounds, known) for known in self.found.rounds[state.later :]]

    def first_states(self) -> Iterator[tuple[Silent, Path]]:
        """Yield every reachable state, with every message that a process cannot transmit there at once."""
        paths: dict[World, Path | None] = {self.system.start(): None}
        queue = deque(paths)
        while queue:
            world = queue.popleft()
            self.count_state(len(queue))
            for p in self.system.processes:
                for dests in self.bounds.destination_sets(p):
                    wanting = Silent(world, Message(p, world.sent[p - 1] + 1, dests))
                    for state, path in self.after_attempt(wanting, Path(None, paths[world])):
                        yield self.new_round(state), path
            for move in self.system.moves(world, self.system.processes if sum(world.sent) < self.bounds.sends else ()):
                if move.after not in paths:
                    paths[move.after] = Path(move.event, paths[world])
                    queue.append(move.after)

    def next_round(self, paths: dict[Silent, Path]) -> dict[Silent, Path]:
        """Explore one round from its start states, and return the start states of the next."""
        queue = deque(paths)
        following: dict[Silent, Path] = {}
        while queue:
            state = queue.popleft()
            self.count_state(len(queue))
            others = [p for p in self.system.processes if p != state.message.sender and state.later < self.later]
            for move in self.system.moves(state.world, others):
                if state.message in move.messages:
                    continue
                for after, path in self.after_attempt(self.after_move(state, move), Path(move.event, paths[state])):
                    if after in paths:
                        continue
                    if self.round_is_over(after):
                        following.setdefault(self.new_round(after), path)
                    else:
                        paths[after] = path
                        queue.append(after)
        return following

    def after_move(self, state: Silent, move: Move) -> Silent:
        owing = state.owing and state.owing & self.system.active(move.after)
        if isinstance(move.event, InternalEvent):
            owing -= {move.event.process}
        elif isinstance(move.event, JointEvent):
            owing -= {0}
        return Silent(move.after, state.message, state.later + isinstance(move.event, SendEvent), owing)

    def after_attempt(self, state: Silent, path: Path) -> list[tuple[Silent, Path]]:
        """Send the message if that is still due and possible; return the outcomes in which no packet of it leaves."""
        p, number, dests = state.message
        sends = list(self.system.sends(state.world, p, dests)) if state.world.sent[p - 1] < number else []
        if not sends:
            return [(state, path)]
        queued = [move for move in sends if state.message not in move.messages]
        return [(self.after_move(state, move)._replace(later=state.later), Path(move.event, path)) for move in queued]

    def round_is_over(self, state: Silent) -> bool:
        return not state.owing and not any(transit.is_old for transit in self.system.receivable(state.world))

    def new_round(self, state: Silent) -> Silent:
        network = tuple(InTransit(sender, to, packet, True) for sender, to, packet, _ in state.world.network)
        return state._replace(world=state.world._replace(network=network), owing=self.system.active(state.world))

    def count_state(self, waiting: int) -> None:
        states = self.found.states
        is_due = states % STATES_PER_REPORT == 0 or states == self.watch.limits.states
        if self.watch.interrupted() or (is_due and self.watch.must_stop(states, 0, waiting, 0)):
            raise Stop
        self.found.states += 1

    def record_longest(self) -> None:
        if self.longest is None:
            return
        path: Path | None
        self.found.message, path = self.longest
        events: deque[BareEvent | None] = deque()
        while path is not None:
            events.appendleft(path.event)
            path = path.before
        self.found.begins = events.index(None)
        bounds = replace(self.bounds, sends=self.bounds.sends + len(self.found.rounds))
        calls = ModelCalls(self.system.calls.loaded, bounds)
        schedule = self.system.schedule((event for event in events if event is not None), Run(calls, bounds))
        self.found.trace = record(calls, bounds, schedule, source="precede check --silence")
