"""Measures sender starvation: the *silence* of a process that wants to send, and must wait while others keep sending.

Runs have no clock, so a silence is measured in *asynchronous rounds*. A round ends when none of the packets
that were in transit at its start can be received any more, and each process with a continuously enabled internal step
has taken one. A run with infinitely many rounds is fair. If the model refuses a send, the process tries again after
every step.

`measure_starvation` lists every reachable state in which a wanted send does not leave at once. From these it explores
one round, drops the runs in which the message leaves, and so gets the start states of the next round. The number of
rounds until no state is left is the longest silence. If the set of start states repeats, or nothing can happen in one
of them, the silence is endless.
"""

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from itertools import count
from math import inf
from typing import NamedTuple

from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import InternalEvent, JointEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.recorder import record_trace
from precede.checker.support.errors import Stop, UsageError
from precede.checker.support.progress import Progress
from precede.models import Message
from .transition_system import ALL_TOGETHER, SystemEvent, SystemState, Transition, TransitionSystem

STATES_PER_REPORT = 512
MAX_LATER_SENDS = 100
"""The largest limit on the sends of the others during a silence."""


@dataclass
class StarvationResult:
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


class WaitingState(NamedTuple):
    """A system state in which `message` has not left. `later_sends` counts the others' sends since the silence began.

    `owing` has the processes that must still take an internal step in this asynchronous round.
    """

    system: SystemState
    message: Message
    later_sends: int = 0
    owing: frozenset[int] = frozenset()


class EventList(NamedTuple):
    """A run as a linked list, last event first. The event None marks the beginning of the silence."""

    event: SystemEvent | None
    before: EventList | None


def measure_starvation(
    calls: ModelCalls, later: int, limits: Limits | None = None, on_progress: Callable[[Progress], None] | None = None
) -> StarvationResult:
    """Find the longest silences that begin after at most `calls.bounds.sends` sends, with 0 to `later` sends in them.

    Ignores faults and the bound on the sends of one process. Raises ModelError if the model fails, and UsageError if
    `later` is out of range.
    """
    if later not in range(MAX_LATER_SENDS + 1):
        raise UsageError(f"--silence {later!r}: give a number of further sends from 0 to {MAX_LATER_SENDS}")
    with LimitMonitor(limits or Limits(), on_progress) as monitor:
        search = _StarvationSearch(TransitionSystem(calls), int(later), monitor)
        try:
            search.run()
        except Stop as stop:
            search.result.stopped = monitor.reason or str(stop)
    search.result.seconds = monitor.seconds
    search.record_longest()
    return search.result


class _StarvationSearch:
    """Searches round by round for the longest silences in which the others send at most `later` messages."""

    def __init__(self, system: TransitionSystem, later: int, monitor: LimitMonitor) -> None:
        self.system, self.monitor = system, monitor
        self.max_later_sends = later
        """This falls when the silence is known to be endless for larger numbers."""
        self.bounds = system.calls.bounds
        self.result = StarvationResult([0] * (later + 1))
        self.longest: tuple[Message, EventList] | None = None
        """The waiting message and the run of the longest silence so far."""

    def run(self) -> None:
        """Explore rounds until every silence has ended, or until the start states of a round repeat."""
        starts = dict(self.iter_silence_starts())  # each start state of the round, with a run that reaches it
        seen: set[frozenset[WaitingState]] = set()
        for number in count(1):
            if not starts:
                return
            # A state with the fewest later sends is the strongest example, since it counts for every larger limit too.
            strongest = min(starts, key=lambda state: state.later_sends)
            if frozenset(starts) in seen:  # the asynchronous rounds repeat for ever
                self.record_silence(strongest, starts[strongest], inf)
                return
            seen.add(frozenset(starts))
            self.record_silence(strongest, starts[strongest], number)
            for state, path in starts.items():
                if state.later_sends <= self.max_later_sends and self.is_round_over(state):  # before it begins: stuck
                    self.record_silence(state, path, inf)
                    self.max_later_sends = state.later_sends - 1
            undecided = {state: path for state, path in starts.items() if state.later_sends <= self.max_later_sends}
            starts = self.explore_round(undecided)

    def record_silence(self, state: WaitingState, path: EventList, rounds: float) -> None:
        """Record that a silence lasts `rounds` in `state`, for every limit of at least `state.later_sends` sends."""
        if rounds >= self.result.rounds[-1]:
            self.longest, self.result.is_stuck = (state.message, path), self.is_round_over(state)
        for limit in range(state.later_sends, len(self.result.rounds)):
            self.result.rounds[limit] = max(rounds, self.result.rounds[limit])

    def iter_silence_starts(self) -> Iterator[tuple[WaitingState, EventList]]:
        """Search the states breadth first; yield each in which a wanted message does not leave, with a run to it."""
        paths: dict[SystemState, EventList | None] = {self.system.initial_state(): None}
        queue = deque(paths)
        while queue:
            current = queue.popleft()
            self.count_state(len(queue))
            for p in self.system.processes:
                for dests in self.bounds.destination_sets(p):
                    wanting = WaitingState(current, Message(p, current.sent[p - 1] + 1, dests))
                    for state, path in self.attempt_send(wanting, EventList(None, paths[current])):
                        yield self.start_round(state), path
            senders = self.system.processes if sum(current.sent) < self.bounds.sends else ()
            for move in self.system.iter_transitions(current, senders):
                if move.after not in paths:
                    paths[move.after] = EventList(move.event, paths[current])
                    queue.append(move.after)

    def explore_round(self, paths: dict[WaitingState, EventList]) -> dict[WaitingState, EventList]:
        """Explore one asynchronous round from its start states, and return the start states of the next."""
        queue = deque(paths)
        following: dict[WaitingState, EventList] = {}
        while queue:
            state = queue.popleft()
            self.count_state(len(queue))
            may_send = state.later_sends < self.max_later_sends
            others = [p for p in self.system.processes if may_send and p != state.message.sender]
            for move in self.system.iter_transitions(state.system, others):
                if state.message in move.messages:  # the silence ends
                    continue
                moved = self.apply_transition(state, move)
                for after, path in self.attempt_send(moved, EventList(move.event, paths[state])):
                    if after in paths:
                        continue
                    if self.is_round_over(after):
                        following.setdefault(self.start_round(after), path)
                    else:
                        paths[after] = path
                        queue.append(after)
        return following

    def apply_transition(self, state: WaitingState, move: Transition) -> WaitingState:
        """Return the state after `move`. A process no longer owes a step once it has taken one or is disabled."""
        owing = state.owing & self.system.active_processes(move.after) if state.owing else state.owing
        if isinstance(move.event, InternalEvent):
            owing -= {move.event.process}
        elif isinstance(move.event, JointEvent):
            owing -= {ALL_TOGETHER}
        later = state.later_sends + 1 if isinstance(move.event, SendEvent) else state.later_sends
        return WaitingState(move.after, state.message, later, owing)

    def attempt_send(self, state: WaitingState, path: EventList) -> list[tuple[WaitingState, EventList]]:
        """Let the silent process try to send, and return the states in which the silence goes on, with their runs.

        If the model refuses the send, or has accepted it earlier, that is `state` itself.
        """
        p, number, dests = state.message
        sends = list(self.system.iter_sends(state.system, p, dests)) if state.system.sent[p - 1] < number else []
        if not sends:
            return [(state, path)]
        # The model accepts the send but only queues the message. This send is not one of the others' `later` sends.
        queued = [(self.apply_transition(state, m), m.event) for m in sends if state.message not in m.messages]
        return [(after._replace(later_sends=state.later_sends), EventList(event, path)) for after, event in queued]

    def is_round_over(self, state: WaitingState) -> bool:
        """Return whether no process owes a step, and no packet from the start of the round can be received."""
        return not state.owing and not any(transit.is_old for transit in self.system.iter_receivable(state.system))

    def start_round(self, state: WaitingState) -> WaitingState:
        """Mark every packet in transit as old, and let every process with an enabled internal step owe one."""
        network = tuple(transit._replace(is_old=True) for transit in state.system.network)
        owing = self.system.active_processes(state.system)
        return state._replace(system=state.system._replace(network=network), owing=owing)

    def count_state(self, waiting: int) -> None:
        """Count a visited state, with `waiting` more in the queue. Raises Stop at a limit or after Ctrl-C."""
        states = self.result.states
        is_due = states % STATES_PER_REPORT == 0 or states == self.monitor.limits.states
        if self.monitor.is_interrupted() or (is_due and self.monitor.must_stop(states, 0, waiting, 0)):
            raise Stop
        self.result.states += 1

    def record_longest(self) -> None:
        """Store the run of the longest silence in the result, as a trace."""
        if self.longest is None:
            return
        path: EventList | None
        self.result.message, path = self.longest
        events: deque[SystemEvent | None] = deque()
        while path is not None:
            events.appendleft(path.event)
            path = path.before
        self.result.begins = events.index(None)
        # Make room for the wanted send and for the later sends of the others.
        bounds = replace(self.bounds, sends=self.bounds.sends + len(self.result.rounds))
        calls = ModelCalls(self.system.calls.loaded, bounds)
        schedule = self.system.build_schedule((event for event in events if event is not None), Run(calls, bounds))
        self.result.trace = record_trace(calls, bounds, schedule, source="precede check --silence")
