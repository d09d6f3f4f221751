"""Explores replicas with a sync protocol, by a breadth-first search of global states.

A state has one history for each replica, so interleavings that give all replicas the same inputs meet in one state, and
the program runs each history once. If the program reports a `state`, histories with equal ones count as one.
Convergence is checked in the states where nothing is in transit: all views must then be equal.

Under causal delivery, a causal past counts only packets that are still in transit (`Counts`). If the past of a packet
has 2 for the channel from P to Q, the two oldest packets there must leave before Q may receive it.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from itertools import product
from typing import NamedTuple

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.limits import LimitMonitor
from precede.checker.programs.protocol import receive_line
from precede.checker.support.stop_reason import Stopped
from ..execution import Move, require_valid_packets
from ..histories import UNANSWERED, History
from ..invariants import CONVERGENCE, STABLE_RELOAD, list_own_operations
from ..problem import ReplicaProblem
from ..protocol import RELOAD_LINE, operation_line
from .findings import FAULT_OF_MOVE, ONE_JUMP, Faults, Findings, list_jumps, replace_item

BATCH_STATES = 4000
"""The inputs of this many states go to the program at once."""
MAX_RECEIPTS_PER_CHANNEL = 25
"""A protocol that is not silent after this many receipts, for each operation and channel, is taken to talk for ever."""
ENDLESS_PROTOCOL = Stopped("the protocol does not fall silent: sync must send nothing to a peer that is current")

Counts = tuple[int, ...]
"""Under causal delivery: for each channel, how many of its packets in transit are in a causal past. Else empty."""
Channel = tuple[tuple[bytes, Counts], ...]
"""The packets in transit from one replica to another: the input line of each, and its causal past."""


class State(NamedTuple):
    """A global state. `channels[n * (sender - 1) + receiver - 1]` is a channel. The other tuples are by replica."""

    histories: tuple[History, ...]
    operations: tuple[int, ...]  # how many each has made
    channels: tuple[Channel, ...]
    pasts: tuple[Counts, ...]
    spare: Faults  # the faults that the bound still allows


class _Edge(NamedTuple):
    """A step from `state`. It takes the packet at `place` of its channel, if any, and leads to `history`, if any."""

    state: State
    move: Move
    place: int
    history: History | None


class SyncSearch:
    """One search. `states` counts the global states."""

    def __init__(self, problem: ReplicaProblem, findings: Findings, monitor: LimitMonitor) -> None:
        self._problem, self._findings, self._monitor = problem, findings, monitor
        self._bounds, self._replicas, self._n = problem.bounds, problem.replicas, problem.bounds.processes
        self._parents: dict[State, tuple[State, Move] | None] = {}  # how each state was first reached
        self._representatives: dict[tuple[int, str, str], History] = {}
        """For a replica, a reported state and a view: the first history that had them."""
        self._outcomes: dict[History, tuple[History, list[tuple[int, bytes]]]] = {}
        """The results of `_summarise`."""
        self._tracks_operations = any(invariant.sees_operations for invariant in problem.invariants)
        """Whether states must not be merged, since different operations may have led to them."""
        self._max_steps = MAX_RECEIPTS_PER_CHANNEL * self._n * (self._n - 1)

    @property
    def states(self) -> int:
        """The number of distinct states so far."""
        return len(self._parents)

    def run(self) -> None:
        """Explore the states by their distance from the start, until the end or until the monitor stops the search."""
        n, bounds, findings = self._n, self._bounds, self._findings
        # Each replica starts with a count of 0 for each of the n * n channels.
        pasts = ((0,) * n * n if bounds.channel == "causal" else (),) * n
        spare = Faults(bounds.reloads, bounds.duplicates, bounds.losses, bounds.jumps)
        start = State(self._replicas.roots, operations=(0,) * n, channels=((),) * n * n, pasts=pasts, spare=spare)
        self._parents[start] = None
        for root in start.histories:
            self._check_step(root, depth=0, build_moves=list)
        self._check_state(start, 0)
        if not findings.best and self._talks_for_ever(start):
            self._monitor.reason = ENDLESS_PROTOCOL
            return
        # Only runs shorter than `findings.limit` can still improve on the violations that are known.
        level, depth = [start], 1
        while level and depth < findings.limit:
            if depth > self._max_steps * (bounds.sends + bounds.reloads + bounds.duplicates):
                self._monitor.reason = ENDLESS_PROTOCOL
                return
            following: list[State] = []
            for first in range(0, len(level), BATCH_STATES):
                if self._monitor.must_stop(self.states, self._replicas.answered, len(level) - first, depth):
                    return
                edges = [edge for state in level[first : first + BATCH_STATES] for edge in self._list_edges(state)]
                self._replicas.answer([edge.history for edge in edges if edge.history], self._monitor.is_interrupted)
                following += self._follow(edges, depth)
                if depth >= findings.limit or self._monitor.is_interrupted():
                    return
            level, depth = following, depth + 1

    def _talks_for_ever(self, state: State) -> bool:
        """Try one operation and then only receipts, so that the search does not drown in an endless protocol."""
        kind = "operation"
        for _ in range(self._max_steps):
            edges = [edge for edge in self._list_edges(state) if edge.move.kind == kind and edge.history]
            self._replicas.answer([edge.history for edge in edges if edge.history], self._monitor.is_interrupted)
            replies = [(edge, edge.history.reply) for edge in edges if edge.history]
            possible = [edge for edge, reply in replies if not (reply.skip or reply.error or reply is UNANSWERED)]
            if not possible:
                return False
            state, kind = self._apply(possible[0]), "receive"
        return True

    def _list_edges(self, state: State) -> Iterator[_Edge]:
        """Yield the steps that the bounds and channels allow. Their histories may not be answered yet."""
        bounds, n = self._bounds, self._n
        for me, history in enumerate(state.histories, 1):
            count = state.operations[me - 1]
            if me <= bounds.writers and count < bounds.per_process and sum(state.operations) < bounds.sends:
                for name, jump in product(bounds.operations, list_jumps(state.spare)):
                    after = history.after(operation_line(name, me, count, n), jump)
                    yield _Edge(state, Move("operation", me, name, jump=jump), 0, after)
            if state.spare.reloads:
                yield _Edge(state, Move("reload", me), 0, history.after(RELOAD_LINE))
            for sender in range(1, n + 1):
                yield from self._list_packet_edges(state, sender, history)

    def _list_packet_edges(self, state: State, sender: int, history: History) -> Iterator[_Edge]:
        """Yield the steps that take a packet from `sender` to the replica with this history."""
        me, n = history.me, self._n
        for place, (line, past) in enumerate(state.channels[n * (sender - 1) + me - 1]):
            if state.spare.duplicates:
                yield _Edge(state, Move("duplicate", me, line, sender), place, None)
            if place == 0 or self._bounds.channel == "unordered":
                if state.spare.losses:
                    yield _Edge(state, Move("lose", me, line, sender), place, None)
                if not any(past[me - 1 :: n]):  # no packet on a channel to this replica must come first
                    yield _Edge(state, Move("receive", me, line, sender), place, history.after(line))

    def _follow(self, edges: list[_Edge], depth: int) -> Iterator[State]:
        """Check the steps, and yield the states that are new."""
        for edge in edges:
            if edge.history is not None and not self._check_input(edge, edge.history, depth):
                continue
            state = self._apply(edge)
            if state not in self._parents:
                self._parents[state] = edge.state, edge.move
                self._check_state(state, depth)
                yield state

    def _check_input(self, edge: _Edge, history: History, depth: int) -> bool:
        """Check a step that gives a replica an input and leads to `history`. Return whether the run can go on."""
        reply, move = history.reply, edge.move
        if reply.error is not None:
            self._findings.add(NO_FAILURE, depth, (move.replica,), partial(self._trace, edge.state, move))
        if reply.skip or reply.error is not None or reply is UNANSWERED:
            return False
        if self._problem.invariants or self._problem.local_effect:
            self._check_step(history, depth, partial(self._trace, edge.state, move))
        before = edge.state.histories[history.me - 1].reply
        if move.kind == "reload" and self._problem.checks_reloads and not history.has_refused:
            self._findings.reloads += 1
            if reply.view != before.view:
                self._findings.add(STABLE_RELOAD, depth, (history.me,), partial(self._trace, edge.state, move))
        if move.kind == "operation":
            self._findings.operations.add(str(move.what))
            self._findings.has_changed_view |= reply.view != before.view
        return True

    def _apply(self, edge: _Edge) -> State:
        """Return the state after a step: its packet leaves the channel, and the replica's reply enters the others."""
        move, me = edge.move, edge.move.replica - 1
        histories, operations, channels, pasts, spare = edge.state
        if move.sender:
            channels, pasts = self._move_packet(edge)
        if edge.history is not None:
            representative, packets = self._outcomes.get(edge.history) or self._summarise(edge.history)
            histories = replace_item(histories, me, representative)
            channels, pasts = self._transmit(channels, pasts, me, packets)
        if move.kind == "operation":
            operations = replace_item(operations, me, operations[me] + 1)
            spare = spare.minus(ONE_JUMP) if move.jump else spare
        elif move.kind in FAULT_OF_MOVE:
            spare = spare.minus(FAULT_OF_MOVE[move.kind])
        return State(histories, operations, channels, pasts, spare)

    def _move_packet(self, edge: _Edge) -> tuple[tuple[Channel, ...], tuple[Counts, ...]]:
        """Return the channels and the causal pasts after a packet is duplicated, lost or received."""
        channels, pasts, me = edge.state.channels, edge.state.pasts, edge.move.replica - 1
        index = self._n * (edge.move.sender - 1) + me
        channel, place = channels[index], edge.place
        if edge.move.kind == "duplicate":
            return self._enqueue(channels, index, channel[place]), pasts
        channels = replace_item(channels, index, channel[:place] + channel[place + 1 :])
        if self._bounds.channel != "causal":
            return channels, pasts
        if edge.move.kind == "receive":
            _, packet_past = channel[place]
            pasts = replace_item(pasts, me, tuple(map(max, pasts[me], packet_past)))
        channels = tuple(tuple((line, _count_down(past, index)) for line, past in each) for each in channels)
        return channels, tuple(_count_down(past, index) for past in pasts)

    def _transmit(
        self, channels: tuple[Channel, ...], pasts: tuple[Counts, ...], me: int, packets: list[tuple[int, bytes]]
    ) -> tuple[tuple[Channel, ...], tuple[Counts, ...]]:
        """Return the channels and the causal pasts after the replica with index `me` has sent these packets."""
        is_causal = self._bounds.channel == "causal"
        if is_causal:  # as with a broadcast, whoever gets one packet of a step depends on all of them
            added = Counter(index for index, _ in packets)
            past = tuple(len(channels[i]) + added[i] if added[i] else old for i, old in enumerate(pasts[me]))
            pasts = replace_item(pasts, me, past)
        for index, line in packets:
            past = replace_item(pasts[me], index, len(channels[index])) if is_causal else ()
            channels = self._enqueue(channels, index, (line, past))
        return channels, pasts

    def _summarise(self, history: History) -> tuple[History, list[tuple[int, bytes]]]:
        """Return the history that stands for this one, and the packets of its last step as (channel, line)."""
        me, reply = history.me, history.reply
        require_valid_packets(history, self._n, is_sync=True)
        packets = [(self._n * (me - 1) + to - 1, receive_line(me, body)) for to, body in reply.packets]
        representative = history
        if reply.state is not None and not history.has_refused and not self._tracks_operations:
            representative = self._representatives.setdefault((me, reply.state, reply.view), history)
        return self._outcomes.setdefault(history, (representative, packets))

    def _enqueue(self, channels: tuple[Channel, ...], index: int, packet: tuple[bytes, Counts]) -> tuple[Channel, ...]:
        channel = (*channels[index], packet)
        return replace_item(channels, index, tuple(sorted(channel)) if self._bounds.channel == "unordered" else channel)

    def _check_step(self, history: History, depth: int, build_moves: Callable[[], list[Move]]) -> None:
        """Check LocalEffect and the invariants of one replica. `build_moves` gives the run, if one is violated."""
        self._findings.check_effect(self._problem, history, depth, build_moves)
        for invariant in self._problem.invariants:
            if invariant.is_local and not invariant.holds_after(history):
                self._findings.add(invariant.name, depth, (history.me,), build_moves)

    def _check_operations(self, state: State, depth: int) -> None:
        """Evaluate the invariants over operations. Nothing is in transit, so each replica should have them all."""
        moves, own = self._trace(state), [iter(list_own_operations(history)) for history in state.histories]
        steps = [next(own[move.replica - 1]) for move in moves if move.kind == "operation"]
        for invariant, history in product(self._problem.invariants, state.histories):
            if invariant.sees_operations and not invariant.holds_with(history.reply.view, tuple(steps)):
                self._findings.add(invariant.name, depth, (history.me,), moves.copy, tuple(steps))

    def _check_state(self, state: State, depth: int) -> None:
        """Check the properties of a new state. Compare views only in a *settled state*: no packets, no refusals."""
        views = tuple([history.reply.view for history in state.histories])
        is_settled = not any(state.channels) and not any(history.has_refused for history in state.histories)
        if not any(state.channels):
            names = tuple(sorted([str(move.what) for move in self._trace(state) if move.kind == "operation"]))
            (self._findings.compared if is_settled else self._findings.refused).add(names)
        if self._tracks_operations and is_settled:
            self._check_operations(state, depth)
        if self._problem.convergence and is_settled:
            if any(state.operations):
                self._findings.comparisons += 1
            for me, view in enumerate(views, 1):
                if view != views[0]:
                    self._findings.add(CONVERGENCE, depth, (1, me), partial(self._trace, state))
        for invariant in self._problem.invariants:
            if invariant.is_global and not invariant.holds_for(views):
                self._findings.add(invariant.name, depth, (), partial(self._trace, state))

    def _trace(self, state: State, *last: Move) -> list[Move]:
        """Return the moves that lead to a state, followed by `last`."""
        moves = list(last)
        while (parent := self._parents[state]) is not None:
            state, move = parent
            moves.append(move)
        return moves[::-1]


def _count_down(past: Counts, channel: int) -> Counts:
    """Return a causal past after the oldest packet of a channel has left it."""
    return replace_item(past, channel, past[channel] - 1) if past[channel] else past
