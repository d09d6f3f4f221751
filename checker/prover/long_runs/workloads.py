"""The traffic patterns (workloads) of the long runs.

A workload is a generator that yields sends, and lets the `Simulator` deliver packets between them. Its size grows with
the integer constants in the model's code, so that a run exceeds thresholds such as `if number > 500`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from precede.checker.core.bounds import MAX_SENDS
from .simulator import Simulator
from .work import WORK_PER_SECOND

PROCESSES, MESSAGES, MARGIN = 7, 300, 20
"""The default size of a run, and the number of messages by which a run exceeds a constant of the model."""
SHORT_MESSAGES = 40
"""The size of the runs before a proof."""
MAX_PROCESSES, MAX_BACKLOG, MAX_STREAM = 128, 1024, 2**16
"""The largest constants of a model that set a number of processes, a backlog, and a number of messages."""
CRASH_SIZES = (3, 4, 5, 6, 8)
"""The numbers of processes in the runs with crashes."""
BUDGET, BUDGET_PER_MESSAGE = 0.6 * WORK_PER_SECOND, WORK_PER_SECOND / 2000
"""The work for a run of the default size, and what a long run gets for each message; in lines of Python (work.py)."""

Sends = Iterator[tuple[int, Sequence[int]]]
"""Each sender with its destinations. A unicast goes to the first of them, and a broadcast to all processes."""


class Workload(NamedTuple):
    """A traffic pattern. It stops sending when the run has used up its `budget` of work; thrice that ends the run."""

    name: str
    processes: int
    sends: Callable[[Simulator], Sends]
    budget: float = BUDGET


def plan_workloads(constants: Collection[int]) -> list[Workload]:
    """Return the workloads for a model with these integer constants. The simplest is first, for a short trace."""

    def beyond_constants(limit: int) -> int:
        """Return a number of messages that exceeds every constant up to `limit` by the margin."""
        return max((constant for constant in constants if constant <= limit), default=0) + MARGIN

    backlog = beyond_constants(MAX_BACKLOG)
    exchanges = beyond_constants(MAX_STREAM)
    traceable = max(beyond_constants(MAX_SENDS - MARGIN), MESSAGES)  # a saved trace has at most MAX_SENDS sends
    long_dialogue = partial(dialogue, messages=max(exchanges, MESSAGES), marks=constants)
    workloads = [
        Workload("stream", 2, partial(stream, messages=traceable), BUDGET / 3 + traceable * BUDGET_PER_MESSAGE),
        Workload("random traffic", PROCESSES, partial(random_traffic, messages=150)),
        Workload("backlog", PROCESSES, partial(burst, messages=MESSAGES)),
        Workload("dialogue", 3, long_dialogue, BUDGET + exchanges * BUDGET_PER_MESSAGE),
    ]
    if backlog > MESSAGES:  # a constant may be the size of a buffer; few processes keep the longer burst affordable
        workloads.append(Workload("backlog", 3, partial(burst, messages=backlog), budget=2 * WORK_PER_SECOND))
    return workloads + _plan_crowds(constants)


def _plan_crowds(constants: Collection[int]) -> list[Workload]:
    """Return workloads in case a constant is a number of processes: the two smallest, and one beyond the largest."""
    sizes = sorted(constant for constant in constants if PROCESSES - 2 < constant <= MAX_PROCESSES)
    chosen = {*sizes[:2], sizes[-1] + 2} - {PROCESSES} if sizes else ()  # large systems are slow
    return [Workload("random traffic", processes, partial(random_traffic, messages=40)) for processes in sorted(chosen)]


def plan_short_workloads(constants: Collection[int]) -> list[Workload]:
    """Return the workloads that precede a proof. They take a few tenths of a second, and give short counterexamples."""
    workloads = [
        Workload("backlog", 2, partial(reversed_stream, messages=SHORT_MESSAGES)),
        Workload("dialogue", 3, partial(dialogue, messages=SHORT_MESSAGES // 2, marks=())),
        Workload("backlog", 3, partial(burst, messages=SHORT_MESSAGES)),
        Workload("random traffic", PROCESSES, partial(random_traffic, messages=2 * SHORT_MESSAGES)),
        *_plan_crowds([constant for constant in constants if constant <= 2 * PROCESSES]),
    ]
    return [workload._replace(budget=BUDGET / 6) for workload in workloads]


def plan_crash_workloads() -> list[Workload]:
    """Return the workloads for a theorem about crashes. A crash happens once, so there are several short runs."""
    return [Workload("crashes", processes, crashes, BUDGET / 2) for processes in CRASH_SIZES]


def fit_workloads(workloads: Sequence[Workload], processes: int) -> list[Workload]:
    """Return the workloads with this number of processes, without repetitions and those that need a third one."""
    possible = (one for one in workloads if processes > 2 or one.processes == 2 or one.name == "random traffic")
    return list(dict.fromkeys(one._replace(processes=processes) for one in possible))


def stream(run: Simulator, messages: int) -> Sends:
    """Send from process 1 to 2, and let the system settle after each message, so that no later one can rescue it."""
    for _ in range(messages):
        yield 1, [2]
        if not run.drain():
            return


def reversed_stream(run: Simulator, messages: int) -> Sends:
    """Send from process 1 to 2, which gets all messages at the end, in reverse."""
    run.delayed, run.reversing = {(1, 2)}, {2}
    for _ in range(messages):
        yield 1, [2]


def random_traffic(run: Simulator, messages: int) -> Sends:
    """Send at random among the lowest and the highest processes, while a changing set of channels is delayed."""
    random = run.random
    active = sorted({*run.processes[:3], *run.processes[-4:]})
    for number in range(messages):
        if number % 12 == 0:  # delays last long enough for a causal chain to overtake them
            run.delayed = {(p, q) for p in active for q in active if random.random() < 0.2}
            run.reversing = set(random.sample(active, len(active) - 1))
        sender, *others = random.sample(active, len(active))
        is_broadcast = number % 16 == 7  # rare, because broadcasts make most control information obsolete
        yield sender, [*others, *run.processes] if is_broadcast else others[: random.randint(1, 3)]
        run.advance(random.sample(active, min(3, len(active))))


def burst(run: Simulator, messages: int) -> Sends:
    """Send many messages from process 1 to the last process, which gets them late and in reverse; then a few more."""
    last = run.processes[-1]
    run.delayed, run.reversing = {(1, last)}, {1, last}
    yield 1, [2]
    for _ in range(messages):
        yield 1, [last]
    yield 1, [2, last]
    run.advance()
    # Process 2 now knows of the whole burst. Its message overtakes the burst, and must wait for all of it.
    yield 2, [last]
    run.advance()
    run.drain()
    # Further messages test the state that the burst has left behind.
    for sender, receiver in ((1, last), (1, last), (last, 1), (last, 2)):
        yield sender, [receiver]
    yield from random_traffic(run, 12)


def dialogue(run: Simulator, messages: int, marks: Collection[int]) -> Sends:
    """Let process 1 send to 2 and 3, and 2 reply. Process 3 gets the replies first, and each batch in reverse.

    After the first few hundred messages, 2 replies only when the count is near one of the model's constants (`marks`).
    """
    near_constants = {mark + offset for mark in marks for offset in range(-MARGIN, MARGIN)}
    run.reversing = {3}
    for number in range(messages):
        run.delayed = {(1, 3)} if number % 7 else set()  # batches of 7, so that their ends avoid round numbers
        yield 1, [3, 2]
        if number < MESSAGES or number in near_constants:
            if run.load == "unicast":  # then the message has gone only to 3
                yield 1, [2]
            run.advance([2])
            yield 2, [3, 1]
            run.advance()
        elif not run.delayed:  # the end of a batch
            run.advance()


def crashes(run: Simulator) -> Sends:
    """Send at random, and crash all processes but one or two, each just after a send or a receipt.

    A sender and the first receiver of its message crash in a row: the worst case for a relay.
    """
    random = run.random
    while len(run.live) > 1:
        for _ in range(random.randint(2, 8)):
            run.delayed = {(p, q) for p in run.processes for q in run.processes if random.random() < 0.3}
            sender = random.choice(run.live)
            yield sender, random.sample([p for p in run.processes if p != sender], 2)
            run.advance(random.sample(run.live, 2))
        run.drain()
        sender, relay = random.sample(run.live, 2)
        yield sender, [relay, *(p for p in run.processes if p != relay)]
        has_received = run.receive_one(relay)
        run.crash(sender)
        if has_received and len(run.live) > 1:
            run.crash(relay)
        run.drain()
