"""Caches the replies of a program, so that each input is sent to each of its states only once.

The cache is right only if the program is deterministic. Stamps (a seed and a time in each input) help to make it so,
and `recheck_determinism` tests it at the end. With --merge-states, nodes that report the same "state" count as one.
"""

import sys
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial

from precede.checker.core.causal_past import MessageId, id_of
from precede.checker.core.external import BATCH_RULES, Found, ProgramError
from precede.checker.support.errors import ModelError
from precede.checker.support.shell import format_command
from precede.models import Message, Packet, Step
from . import control
from .child import ChildProcess, ClockLine
from .failures import build_program_error, extra_line_violation, format_reply_pair
from .nodes import Input, Jump, MergingNode, Node, Request, time_of_input
from .pool import Pool, ReplyHandler, require_same_reply
from .protocol import (
    MAELSTROM,
    TIMER_LINE,
    ProtocolViolation,
    Reply,
    ReportedFailure,
    add_stamp,
    init_line,
    is_same_json,
    parse_reply,
    receive_line,
    remove_stamp,
    send_line,
)
from .reply_steps import build_step, note_multicasts, unknown_message_violation

RECHECK_DELAY_SECONDS = 1.05
"""The delay before the first requests are repeated, so that a clock with whole seconds has moved on."""
RECHECK_SAMPLE_SIZE = 100
"""This many of the first requests are repeated at the end, and about as many of the later ones."""
MAELSTROM_REQUESTS_PER_CHILD = 16
"""A Maelstrom node is started anew for each request, so that a few of them already keep a core busy."""
RESTART_MILLISECONDS = 60_000
"""The virtual time from the last input of a process until its new life starts."""
SEED_STRIDE = 100_000
"""The seeds of the processes of a run, and of their later lives, differ by less."""
MAX_IDLE_INPUTS = 150
"""After this many inputs in a row, plus n^2, without a send or a delivery, a process is assumed to loop for ever."""


class ReplyCache:
    """The tree of a program's states, which grows as steps are requested. All methods may raise ProgramError."""

    def __init__(self, command: str, start: Callable[[set[str]], ChildProcess], merge_states: bool) -> None:
        """`start` starts an instance of `command`, and gets the set in which to collect its remarks."""
        self.remarks: set[str] = set()
        self._start = partial(start, self.remarks)
        self.pool = Pool(partial(_reproducing_command, command, self.remarks), self._start)
        # How the program is treated. `retry` may change the first two.
        self.batches = BATCH_RULES[0]  # which further messages a packet's body is assumed to hold
        self.has_stamps = True
        self.seed = 0  # of the runs that start from now on
        self.is_atomic = False  # whether the deliveries of a reply are a set
        self.is_rechecked = True  # whether a verdict "holds" waits for `recheck_determinism`, which takes a second
        self._node_class = MergingNode if merge_states else Node
        # What the replies have shown.
        self.sets_timers = False
        self._is_always_fresh = False  # whether each request starts the program anew, as for a Maelstrom node
        self._first_replies_time = 0.0  # when the last of the first `RECHECK_SAMPLE_SIZE` replies came
        self.clear()

    def clear(self) -> None:
        """Drop all cached replies, so that the next run begins with `init` again."""
        self.steps: dict[tuple[int, Input | Jump], Step] = {}
        """The cached steps, by (id(node), input). By id, because merged nodes with different inputs are equal."""
        self.exact: set[Node] = set()
        """The states that have refuted a guess (`guessing`), and that later guesses must keep apart."""
        self._roots: dict[tuple[int, int, int], Node] = {}  # the state after `init`, by process, processes and seed
        self._replies: dict[bytes, Reply] = {}  # parsed, by their line
        self._lines: dict[Input, bytes] = {None: TIMER_LINE}  # the line of each input, without a stamp
        self._twins: dict[Node, Node] = {}
        """With --merge-states: for each node its *twin node*, the latest node that has reported the same state."""

    def tolerate_failures(self) -> None:
        """From now on, make a failure of the program a state with an "error", in place of raising ProgramError."""
        self.pool.survives_exits = True

    def retry(self, search: Callable[[], Found]) -> Found:
        """Run `search`, and start again whenever its failure may be due to an assumption about the program.

        If a message is delivered that cannot have arrived, packets may hold several (a batch), so the next of the
        `BATCH_RULES` is tried. If an input is rejected, the program may not know stamps, so they are left out.
        """
        while True:
            try:
                return search()
            except (ProgramError, ModelError) as error:
                is_unknown_message = not isinstance(error, ProgramError) or error.is_unknown_message
                if is_unknown_message and self.batches != BATCH_RULES[-1]:
                    self.batches = BATCH_RULES[BATCH_RULES.index(self.batches) + 1]
                elif not (isinstance(error, ProgramError) and self._drop_refused_stamps(error)):
                    raise
                if isinstance(error, ProgramError):
                    error.discard_inputs()
                self.pool.survives_exits = False  # the new search must notice failures itself
                self.clear()

    def _drop_refused_stamps(self, error: ProgramError) -> bool:
        """Send no more seeds and times, and return True, if the inputs of `error` are answered without them.

        Those fields are newer than the protocol, so a strict or a simple parser may stumble over them.
        """
        if not self.has_stamps or self.remarks or not error.is_rejection or error.inputs is None:
            return False
        child = self._start()
        try:
            for line in error.inputs.read_bytes().splitlines():
                if parse_reply(child.request(remove_stamp(line)[0])).error is not None:
                    return False
        except ProtocolViolation:
            return False
        finally:
            child.close()
        self.close()
        self.has_stamps = False
        return True

    def close(self) -> None:
        """Terminate the running instances of the program; keep the cached replies."""
        self.pool.close()

    def root(self, me: int, processes: int) -> Node:
        """Return the state of process `me` after `init`."""
        while (me, processes, self.seed) not in self._roots:
            line = init_line(me, processes)
            if self.has_stamps:
                line = add_stamp(line, time_of_input(me, before=None, event=None), self.seed * SEED_STRIDE + me)
            try:
                self._send_requests([Request(me, None, None, line)], partial(self._handle_init_reply, processes))
            except ProgramError as error:
                if self._roots or not self._drop_refused_stamps(error):
                    raise
        return self._roots[me, processes, self.seed]

    def start_new_life(self, crashed: Node, life: int) -> Node:
        """Return the state after another `init`, with a later time than `crashed` and a seed for this `life`."""
        me, processes, later = crashed.me, crashed.processes, crashed.time + RESTART_MILLISECONDS
        line = add_stamp(init_line(me, processes), later, self.seed * SEED_STRIDE + me + life * processes)
        replies: list[bytes] = []
        self._send_requests([Request(me, None, None, line)], lambda _, reply: replies.append(reply))
        node = self._node_class(me, processes, None, None, line, self._parse_and_cache(replies[0]))
        node.time = later
        return node

    def _handle_init_reply(self, processes: int, request: Request, line: bytes) -> None:
        reply = self._parse_and_cache(line)
        if reply.error is not None:
            raise ReportedFailure(reply.error)
        if reply.workload == MAELSTROM:
            self.pool.requests_per_child, self._is_always_fresh = MAELSTROM_REQUESTS_PER_CHILD, True
        if reply.packets or reply.delivered:
            advice = 'answer init with {"timer": true}, and send the first packets when the timer fires'
            raise ProtocolViolation("sent or delivered something at its start", advice)
        root = self._node_class(request.me, processes, None, None, request.line, reply)
        self._roots[request.me, processes, self.seed] = root

    def step(self, node: Node, event: Input | Jump) -> Step:
        """Return the step that the program takes on the input `event` in the state `node`."""
        step = self.steps.get((id(node), event))
        if step is None:
            self._send_requests([self._make_request(node, event)], self._handle_reply)
            step = self.steps[id(node), event]
        return step

    def prefetch(self, wanted: Sequence[tuple[Node, Input | Jump]], interrupted: Callable[[], bool]) -> None:
        """Request many steps in one batch, so that `step` finds them in the cache.

        If states are merged, one other node with the same `state` gets each input too, and must give the same reply.
        """
        twins = self._twins
        with_twins = []
        if twins:  # there are none unless states are merged
            with_twins = [(node, event) for node, event in wanted if twins.get(node, node) is not node]
        comparisons = [(node, twins[node], event) for node, event in with_twins]
        twin_inputs = [(twin, event) for _, twin, event in comparisons]
        nodes = {(id(node), event): node for node, event in (*wanted, *twin_inputs)}  # keyed like `steps`
        requests = [
            self._make_request(node, event)
            for (address, event), node in nodes.items()
            if (address, event) not in self.steps
        ]
        if requests and _is_livelocked(requests[-1].before):
            advice = "do its packets cause each other without end? With --merge-states such a circle closes"
            violation = ProtocolViolation("still transmits, and delivers nothing new,", advice)
            raise build_program_error(self.pool.command(), violation, requests[-1])
        self.pool.run_requests(requests, self._handle_reply, interrupted)
        if not interrupted():
            for node, twin, event in comparisons:
                self._require_same_reply(node, twin, event)

    def recheck_determinism(self, important: Iterable[Node] = ()) -> None:
        """Have a fresh instance of the program repeat, after a delay, the `important` states and a sample of all."""
        steps = [] if self._is_always_fresh else list(self.steps.values())  # a fresh start has tested each already
        stride = 1 + len(steps) // RECHECK_SAMPLE_SIZE
        sample = steps[:RECHECK_SAMPLE_SIZE] + steps[RECHECK_SAMPLE_SIZE::stride]
        nodes = [*important, *(node_of(step) for step in reversed(sample))]
        first_replies = {(id(node.parent), node.line): node.reply.line for node in nodes}

        def compare(request: Request, line: bytes) -> None:
            require_same_reply(first_replies[id(request.before), request.line], line)

        self.close()
        time.sleep(max(0.0, self._first_replies_time + RECHECK_DELAY_SECONDS - time.monotonic()))
        self.pool.run_requests([Request.leading_to(node) for node in nodes], compare)

    def require_known_messages(self) -> None:
        """Raise ProgramError for the first delivery of a message that no packet can have brought.

        The search notices such a delivery, but does not know the inputs that led to it.
        """
        # A packet may carry all that its sender knew. Steps are cached in causal order, so one pass is enough.
        ids_in_packet: dict[Input, set[MessageId]] = {}
        known: dict[int, set[MessageId]] = {}  # by id(node)
        for step in self.steps.values():
            node = node_of(step)
            new = {id_of(node.event)} if isinstance(node.event, Message) else ids_in_packet.get(node.event, set())
            known_ids = known[id(node)] = known.get(id(node.parent), set()) | new
            for message in step.delivered:
                if id_of(message) not in known_ids:
                    violation = unknown_message_violation("delivered", id_of(message))
                    raise build_program_error(self.pool.command(), violation, Request.leading_to(node))
            for packet in step.packets:
                if isinstance(packet, Packet) or packet.control.multicasts:
                    ids_in_packet.setdefault(packet, set()).update(known_ids)

    def _send_requests(self, requests: Sequence[Request], on_reply: ReplyHandler) -> None:
        self.pool.run_requests(requests, on_reply)

    def _make_request(self, node: Node, key: Input | Jump) -> Request:
        event = key.event if isinstance(key, Jump) else key
        line = self._lines.get(event)
        if line is None:
            assert event is not None
            line = send_line(event) if isinstance(event, Message) else receive_line(event.sender, event.control.text)
            self._lines[event] = line
        if self.has_stamps:
            jump = key.milliseconds if isinstance(key, Jump) else 0
            line = add_stamp(line, time_of_input(node.me, node, event, jump), is_jump=bool(jump))
        return Request(node.me, node, event, line)

    def _parse_and_cache(self, line: bytes) -> Reply:
        reply = self._replies[line] = parse_reply(line)
        self.sets_timers |= bool(reply.timer)
        if reply.clock:
            self.remarks.add(control.CLOCK)
        return reply

    def _handle_reply(self, request: Request, line: bytes) -> None:
        """Parse the reply `line` into a new node, and cache the step that leads to it."""
        me, before, event, input_line = request
        assert before is not None
        reply = self._replies.get(line) or self._parse_and_cache(line)
        if reply.error is not None and not self.pool.survives_exits:
            raise ReportedFailure(reply.error)
        node = self._node_class(me, before.processes, before, event, input_line, reply)
        node.reads_clock |= type(line) is ClockLine
        self._note_multicasts(node)
        step = build_step(node, self.batches, self.is_atomic)
        if self._node_class is MergingNode and reply.error is None:
            if reply.state is None:
                advice = "--merge-states needs the whole state in every answer"
                raise ProtocolViolation('answered without "state"', advice)
            self._twins[node] = node
        self.steps[id(before), Jump(event, node.jump) if node.jump else event] = step
        if len(self.steps) <= RECHECK_SAMPLE_SIZE:
            self._first_replies_time = time.monotonic()

    def _note_multicasts(self, node: Node) -> None:
        note_multicasts(node, self.batches)

    def _require_same_reply(self, node: Node, twin: Node, event: Input | Jump) -> None:
        """Raise ProgramError if `node` and `twin`, which report the same state, reply differently to `event`."""
        one, other = node_of(self.step(node, event)), node_of(self.step(twin, event))
        if not is_same_json(one.reply.line, other.reply.line):
            first, then = Request.leading_to(one), Request.leading_to(other)
            what = f'answered differently in the same "state" ({format_reply_pair(one.reply.line, other.reply.line)})'
            advice = f"and after: {then.describe()}. Put all that it remembers into the state, or omit --merge-states"
            raise build_program_error(
                self.pool.command(), ProtocolViolation(what, advice), first, first.lines() + then.lines()
            )


class LiveReplies(ReplyCache):
    """Replies for a single run, with one instance per process. No input is repeated, so the program may be random."""

    def __init__(self, command: str, start: Callable[[set[str]], ChildProcess]) -> None:
        super().__init__(command, start, merge_states=False)
        self._children: dict[int, ChildProcess] = {}

    def close(self) -> None:
        """Terminate the instances of the program."""
        while self._children:
            self._children.popitem()[1].close()

    def _note_multicasts(self, node: Node) -> None:
        """Do nothing: a simulation knows the destinations of all messages, and these sets would grow with the run."""

    def _send_requests(self, requests: Sequence[Request], on_reply: ReplyHandler) -> None:
        for request in requests:
            if request.me not in self._children:
                self._children[request.me] = self._start()
            child = self._children[request.me]
            try:
                on_reply(request, child.request(request.line))
                if child.lines:
                    raise extra_line_violation(child.lines[0])
            except ProtocolViolation as violation:
                raise build_program_error(self.pool.command(), violation, request) from None


def _reproducing_command(command: str, remarks: set[str]) -> str:
    """Return `command`, run with the injected code if the program may need that to give the same answers."""
    is_needed = remarks - {control.CONTROLLED}
    return f"{format_command(sys.executable, '-m', control.__name__)} {command}" if is_needed else command


def _is_livelocked(node: Node | None) -> bool:
    """Return whether a long sequence of inputs without a send or a new delivery, but with packets, led to `node`."""
    if node is None:
        return False
    path, window = node.path(), MAX_IDLE_INPUTS + node.processes**2
    if len(path) <= window:
        return False
    earlier, recent = path[:-window], path[-window:]
    delivered = {message for one in earlier for message in one.reply.delivered}
    is_idle = all(not isinstance(one.event, Message) and delivered.issuperset(one.reply.delivered) for one in recent)
    return is_idle and sum(len(one.reply.packets) for one in recent if one.event is not None) >= window // 2


def node_of(step: Step) -> Node:
    """Return the state to which a program's step leads."""
    assert isinstance(step.state, Node)
    return step.state
