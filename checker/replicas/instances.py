"""Runs a replica program, and caches its replies in the tree of `histories`.

A program cannot be reset to an earlier state, so each history is run from `init` on. One run answers all its prefixes,
and prefixes that are known already test that the program is deterministic.

`Replicas.answer` streams many histories to several instances of the program without waiting. If an instance fails, it
is not yet clear which input was the cause. So the suspects are run again on a new instance, one input at a time. A
failure that recurs becomes the reply of its history; one that does not is *spurious*.
"""

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import closing
from typing import NamedTuple

from precede.checker.programs import ProgramError
from precede.checker.programs.child import ChildProcess, ProgramExited, ReplyTimeout, wait_for_any
from precede.checker.programs.failures import RESET_ADVICE, NondeterministicReply
from precede.checker.programs.pool import BATCH_WAIT_SECONDS, MAX_CHILDREN
from precede.checker.programs.protocol import (
    LOGGING_ADVICE,
    ProtocolViolation,
    error_line,
    init_line,
    is_same_json,
)
from precede.checker.support import portable
from .histories import UNANSWERED, History
from .protocol import Interface, Reply, parse_interface, parse_reply
from .source import CLASS_MODEL, ReplicaSource

INPUTS_PER_CHILD = 4000
"""One more instance of the program is started after this many inputs."""
MAX_INPUTS_PER_START = 400_000
"""After this many inputs the instances are replaced, since libraries in WebAssembly leak memory."""
MAX_PENDING = 600
"""The number of unanswered inputs up to which an instance gets more."""
MAX_SPURIOUS_FAILURES = 3
RECHECK_SAMPLE_SIZE = 100
SHARED_STATE_ADVICE = "replicas must share nothing, such as a global variable, an attribute of the class or a file"
OWN_ID_ADVICE = (
    "if a replica takes its id from the process id or from native random numbers, derive the id from `me` instead, or "
    "use --search random; for a process id, --workers 1 may do"
)


class _Failed(Exception):
    """An instance reported an exception."""


class _Instance(NamedTuple):
    """A running process, with the histories whose last inputs it has yet to answer, in order."""

    child: ChildProcess
    pending: deque[History]


def _list_longest(histories: Collection[History]) -> list[History]:
    """Return the histories that are not the parent of another. Running these answers the others too."""
    parents = {history.parent for history in histories}
    return [history for history in dict.fromkeys(histories) if history not in parents]


def _list_inputs(histories: Iterable[History]) -> Iterator[History]:
    """Yield the prefixes of each history, from `init` on."""
    return (prefix for history in histories for prefix in history.prefixes())


class Replicas:
    """The histories of `processes` replicas of one program. Methods raise ProgramError if it breaks the protocol.

    `answered` counts the histories with a reply, and `receipts` those that end in a receipt. `spurious` lists the
    failures that a new instance did not repeat, `refusals` the declared exceptions, and `remarks` the notes of
    `programs.control` on pinning clocks and random numbers. Use it in a `with` block, to terminate its processes.
    """

    def __init__(self, source: ReplicaSource, processes: int) -> None:
        self.source = source
        self.roots = tuple(History(me, None, init_line(me, processes)) for me in range(1, processes + 1))
        self.answered = self.receipts = 0
        self.has_failed = False
        self.spurious: list[str] = []
        self.refusals: set[str] = set()
        self.remarks: set[str] = set()
        self.printed: set[str] = set()
        """The classes that replies have named in `Reply.printed`."""
        self.has_picked = False  # whether an operation has called `pick`
        self._replies: dict[bytes, Reply] = {}
        self._instances: list[_Instance] = []
        self._inputs = 0
        """The number of inputs written since the instances were last replaced."""
        self._max_instances = min(MAX_CHILDREN, portable.worker_count())

    def __enter__(self) -> Replicas:
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    def close(self) -> None:
        """Terminate the instances of the program; keep the replies."""
        while self._instances:
            self._instances.pop().child.close()

    def start(self) -> Interface:
        """Initialise every replica, and return what the program declares."""
        self.answer(self.roots)
        for root in self.roots:
            if root.reply.error is not None:
                raise ProgramError(f"{self.source.name} failed at its start: {root.reply.error}")
        try:
            interfaces = {parse_interface(root.reply.line) for root in self.roots}
            if len(interfaces) > 1:
                raise ProtocolViolation("declares different things for different replicas", "all must be alike")
        except ProtocolViolation as violation:
            raise self._build_error(violation, self.roots[0]) from None
        return interfaces.pop()

    def answer(self, histories: Iterable[History], interrupted: Callable[[], bool] = lambda: False) -> None:
        """Get the replies of these histories. Returns early if `interrupted`, or when it finds a new failure."""
        queue = deque(_list_longest([history for history in histories if history.reply is UNANSWERED]))
        if self._inputs > MAX_INPUTS_PER_START:
            self.close()
            self._inputs = MAX_CHILDREN * INPUTS_PER_CHILD  # not 0, so that all instances start again at once
        try:
            while queue or any(pending for _, pending in self._instances):
                if interrupted():
                    self.close()
                    return
                self._write(queue)
                if failure := self._read():
                    suspects, symptom = failure
                    unfinished = [history for _, pending in self._instances for history in pending]
                    self.close()
                    if self._confirm_failure(suspects, symptom):
                        return
                    queue += (history for history in unfinished if history.reply is UNANSWERED)
        except BaseException:
            self.close()  # pending replies would be mistaken for replies to later inputs
            raise

    def answer_failing(self, history: History) -> None:
        """Get the replies of the roots, and of a history whose last input is expected to raise, with one process.

        `answer` needs two: one that meets the error, and a new one that repeats it. Here the history comes first,
        while the process is new. If anything else happens, nothing is stored, and `answer` will find out why.
        """
        *before, _ = history.prefixes()
        repetitions = [*before, *self.roots, *self.roots]  # each other input comes twice, to see that its reply stays
        child, lines = self._start_child(), dict[History, bytes]()
        try:
            for current in (*before, history, *repetitions):
                reply = self._parse(line := child.request(current.line))
                has_failed, should_fail = reply.error is not None, current is history
                if has_failed != should_fail or reply.skip or not is_same_json(lines.setdefault(current, line), line):
                    return
        except ProtocolViolation:
            return
        finally:
            child.close()
        history.reply, self.has_failed = self._parse(lines.pop(history)), True
        for answered, line in lines.items():
            self._store(answered, line)

    def recheck_isolation(self) -> None:
        """Repeat a sample of the histories of the last replica in a process that has never run another replica.

        In the search one process plays all replicas, so a global variable could carry what the updates do not.
        """
        histories = [self.roots[-1]]
        for history in histories:  # the list grows
            histories += (child for child in (history.children or {}).values() if child.reply is not UNANSWERED)
        # An even sample of the tree, the longest histories first.
        sample = histories[:: -(1 + len(histories) // RECHECK_SAMPLE_SIZE)]
        child = self._start_child()
        try:
            for history in _list_inputs(sample):
                if not is_same_json(history.reply.line, line := child.request(history.line)):
                    what = NondeterministicReply(history.reply.line, line).what
                    advice = f"{SHARED_STATE_ADVICE}, and must derive an id from `me`, not from the process id"
                    raise ProtocolViolation(f"{what}, in a process of its own", advice)
        except ProtocolViolation as violation:
            raise self._build_error(violation, history) from None
        finally:
            child.close()

    def _start_child(self) -> ChildProcess:
        return ChildProcess(self.source.program.words, self.source.program.answer_limit, self.remarks)

    def _write(self, queue: deque[History]) -> None:
        """Hand histories from the queue to the instances that have room, and wait for replies."""
        if queue and len(self._instances) < min(1 + self._inputs // INPUTS_PER_CHILD, self._max_instances):
            self._instances.append(_Instance(self._start_child(), deque()))
        share = len(queue) // len(self._instances) + 1
        for child, pending in self._instances:
            path: list[History] = []
            for _ in range(min(share, len(queue))):
                if len(pending) + len(path) >= MAX_PENDING:
                    break
                path += queue.popleft().prefixes()
            pending += path
            self._inputs += len(path)
            child.write(b"\n".join([*[history.line for history in path], b""]))
        busy = [instance for instance in self._instances if instance.pending]
        # While all have enough to do, let their replies accumulate instead of waking up for each line.
        if all(len(instance.pending) > MAX_PENDING // 4 for instance in busy):
            portable.wait_for_pipes([], [], 3 * BATCH_WAIT_SECONDS)
        wait_for_any([instance.child for instance in busy])

    def _read(self) -> tuple[list[History], str] | None:
        """Store the replies that have come. If an instance fails, return the suspected histories and the symptom."""
        for child, pending in self._instances:
            if not pending:
                continue
            history = pending[0]
            try:
                if not child.read():
                    child.require_alive()
                for line in child.lines:
                    if not pending:
                        raise ProtocolViolation("printed more than one line for an input", LOGGING_ADVICE)
                    history = pending[0]
                    if line != history.reply.line:
                        self._store(history, line)
                    pending.popleft()
                child.lines.clear()
            except _Failed as failure:
                return [history], str(failure)
            except (ProgramExited, ReplyTimeout) as failure:  # its last replies may have been lost in a buffer
                return _list_longest(pending), failure.what
            except ProtocolViolation as violation:
                raise self._build_error(violation, history) from None
        return None

    def _parse(self, line: bytes) -> Reply:
        return self._replies.get(line) or self._replies.setdefault(line, parse_reply(line))

    def _store(self, history: History, line: bytes) -> None:
        """Store a reply, or compare it with the earlier one. Raises `_Failed` or `ProtocolViolation`."""
        reply = self._parse(line)
        if reply.error is not None:
            raise _Failed(reply.error)
        if history.reply is UNANSWERED:
            history.reply = reply
            self.answered += 1
            history.has_refused = history.parent is not None and history.parent.has_refused
            if reply.refused is not None:
                history.has_refused = True
                self.refusals.add(reply.refused)
            self.has_picked |= bool(reply.picks)
            if reply.printed:
                self.printed.add(reply.printed)
            if history.line.startswith(b'{"type":"receive"'):
                self.receipts += 1
        elif not is_same_json(history.reply.line, line):
            raise NondeterministicReply(history.reply.line, line)

    def _request(self, child: ChildProcess, history: History) -> Reply | None:
        """Give an instance the last input of a history, and store the reply. If it fails, return that reply instead."""
        try:
            self._store(history, line := child.request(history.line))
        except _Failed:
            return parse_reply(line)
        except ReplyTimeout as failure:
            return parse_reply(error_line(f"the program {failure.what} (--answer-limit allows more)"))
        except ProgramExited as failure:
            said = f"; {failure.advice}" if failure.quotes_stderr else ""
            return parse_reply(error_line(f"the program {failure.what}{said}"))
        except ProtocolViolation as violation:
            raise self._build_error(violation, history) from None
        return None

    def _confirm_failure(self, suspects: list[History], symptom: str) -> bool:
        """Run the suspects on a new instance, one input at a time. Store the first failure, and return whether any."""
        with closing(self._start_child()) as child:
            for history in _list_inputs(suspects):
                if reply := self._request(child, history):
                    if history.reply is not UNANSWERED and history.reply.error is None:
                        raise self._build_error(NondeterministicReply(history.reply.line, reply.line), history)
                    history.reply, self.has_failed = reply, True
                    return True
        self.spurious.append(symptom)
        if len(self.spurious) > MAX_SPURIOUS_FAILURES:
            what = f"failed repeatedly ({symptom}), but never in a new process"
            raise self._build_error(ProtocolViolation(what, RESET_ADVICE), suspects[0])
        return False

    def _build_error(self, violation: ProtocolViolation, history: History) -> ProgramError:
        subject = self.source.name if self.source.model == CLASS_MODEL else "the program"
        advice = violation.advice
        if isinstance(violation, NondeterministicReply):
            advice = f"{advice}; {OWN_ID_ADVICE}"
        error = ProgramError(f"{subject} {violation.what}; {advice} (after: {history.describe()})")
        error.is_nondeterministic = isinstance(violation, NondeterministicReply)
        return error


class LiveReplicas(Replicas):
    """Replicas for one run after another. Each has a process of its own, which gets every input once.

    Nothing is cached, so a long run takes linear time. `start` begins the next run. A failure is not confirmed.
    """

    def __init__(self, source: ReplicaSource, processes: int) -> None:
        super().__init__(source, processes)
        self._children: dict[int, ChildProcess] = {}

    def close(self) -> None:
        """Terminate the processes; the next run starts new ones."""
        while self._children:
            self._children.popitem()[1].close()

    def start(self) -> Interface:
        """Initialise every replica anew, and return what the program declares."""
        self.roots = tuple(History(root.me, None, root.line) for root in self.roots)
        return super().start()

    def answer(self, histories: Iterable[History], interrupted: Callable[[], bool] = lambda: False) -> None:
        """Give the last input of each history to its replica, which must have had the earlier ones."""
        for history in histories:
            if history.me not in self._children:
                self._children[history.me] = self._start_child()
            if failure := self._request(self._children[history.me], history):
                history.reply = failure
                self._children.pop(history.me).close()  # a panic may have damaged the whole process

    def _parse(self, line: bytes) -> Reply:
        return parse_reply(line)
