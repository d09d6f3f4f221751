"""Executes the plans of a random search on the user's replicas, and reports what each step showed.

`BatchPlayer` hands a whole plan to the runner, which plays all replicas in one process and answers with one line:

    > {"type":"run","processes":2,"steps":[[1,{"type":"operation",...},0],[2,{"type":"receive","from":1,"step":0},0]]}
    < {"outcomes":[[0,false,null,false],[0,false,null,false],[1,true,null,false],[1,false,null,false]]}

A step is [replica, input, jump of its clock]; a receipt names the step whose update it gets. There is an outcome for
each `init` and each step: an `_Outcome` as a list, or null if it was not possible. An "error" belongs to the first step
without an outcome. A runner that is sent `"picks": []` may answer with the picks of each step.

`StepPlayer` uses the ordinary protocol, with one process for each replica. It is slower, but serves every program, sync
protocols, and invariants, which need the views themselves.
"""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from precede.checker.core.external import excerpt
from precede.checker.programs.child import ChildProcess, wait_for_any
from precede.checker.programs.pool import MAX_CHILDREN
from precede.checker.programs.protocol import ProtocolViolation
from precede.checker.support import portable
from ..execution import Execution, ImpossibleMove, Move
from ..histories import History
from ..instances import LiveReplicas
from ..problem import ReplicaProblem
from .plans import Plan, Step
from .sync import MAX_RECEIPTS_PER_CHANNEL

MAX_STEPS_PER_START = 100_000
"""After this many steps a process is replaced, since libraries in WebAssembly leak memory."""
MAX_FAILURES_PER_START = 200
"""After this many failures a process is replaced, since each panic may leave damage."""
RESTART_WORK = 500
"""Replacing a process that has crashed takes about as long as this many inputs."""


class Played(NamedTuple):
    """A step that was possible, with its move. `view` stands for the replica's view after it; None for a fault.

    Only `StepPlayer` gives the `history`, and says whether no packet is in transit.
    """

    step: Step
    move: Move  # the step as a trace records it
    view: int | str | None = None
    sent: bool = False  # whether it broadcast an update
    refused: str | None = None  # an error that the replica has declared as expected
    error: str | None = None  # any other error
    history: History | None = None  # the replica's inputs so far
    is_quiescent: bool = False
    has_wrong_effect: bool = False  # the view is not the one that the replica states for this operation
    picks: tuple[int, ...] = ()  # the indexes that an operation has picked; see `BatchPlayer.wants_picks`
    has_unsent: bool = False


class Run(NamedTuple):
    """The initial `views` of the replicas, and the steps up to the end or the first failure."""

    views: list[int | str]
    steps: list[Played]


class _Senders:
    """Turns steps of a plan into moves, which name an update by its sender and the number of that operation."""

    def __init__(self) -> None:
        self._counts: Counter[int] = Counter()  # the operations of each replica
        self._origins: dict[int, tuple[int, int]] = {}  # by label: the sender of an update, and its number there

    def convert(self, step: Step) -> Move | None:
        """Return the move for a step; None if it takes an update that was not sent."""
        if step.kind in ("operation", "reload"):
            return Move(step.kind, step.replica, step.name, value=step.value, choices=step.choices, jump=step.jump)
        if step.label not in self._origins:
            return None
        sender, number = self._origins[step.label]
        return Move(step.kind, step.replica, number, sender, jump=step.jump)

    def note(self, played: Played) -> None:
        """Count a step that was possible."""
        step = played.step
        if step.kind == "operation":
            if played.sent:
                self._origins[step.label] = step.replica, self._counts[step.replica]
            self._counts[step.replica] += 1


class StepPlayer:
    """Plays plans one input at a time. Methods raise ProgramError if the program breaks the protocol."""

    def __init__(self, problem: ReplicaProblem) -> None:
        self._problem = problem
        self._replicas: dict[int, LiveReplicas] = {}
        """By the number of replicas."""
        self._steps = 0
        self.work = 0
        """The inputs so far: a measure of time that is the same in each repetition of a search."""

    def close(self) -> None:
        """Terminate the processes; the next plan starts new ones."""
        self._steps = 0
        while self._replicas:
            self._replicas.popitem()[1].close()

    def play_all(self, plans: Sequence[Plan]) -> list[Run]:
        """Return the run of each plan."""
        return [self.play(plan) for plan in plans]

    def play(self, plan: Plan) -> Run:
        """Return the run of a plan."""
        problem, n = self._problem, plan.processes
        if self._steps > MAX_STEPS_PER_START:
            self.close()
        if n not in self._replicas:
            self._replicas[n] = LiveReplicas(problem.replicas.source, n)
            self._replicas[n].remarks = problem.replicas.remarks
        self._replicas[n].start()
        execution = Execution(self._replicas[n], replace(problem.bounds, processes=n, writers=1))
        run = Run([history.reply.view for history in execution.histories.values()], [])
        for played in (self._play_sync if problem.interface.sync else self._play_updates)(execution, plan):
            run.steps.append(played)
            if played.error is not None:
                break
        self._steps += len(run.steps)
        self.work += n + len(run.steps)
        return run

    def _play_updates(self, execution: Execution, plan: Plan) -> Iterator[Played]:
        senders = _Senders()
        receipts = Counter((step.replica, step.label) for step in plan.steps if step.kind == "receive")
        for step in plan.steps:
            if (move := senders.convert(step)) is None:
                continue
            if step.kind == "receive":
                receipts[step.replica, step.label] -= 1
                # If the plan receives this update again later, a duplicate must stay in transit.
                if receipts[step.replica, step.label]:
                    execution.apply(move._replace(kind="duplicate"))
            if played := _apply(execution, step, move):
                senders.note(played)
                yield played

    def _play_sync(self, execution: Execution, plan: Plan) -> Iterator[Played]:
        for step in plan.steps:
            if step.kind == "drain":
                yield from self._drain(execution, plan.processes)
                if not execution.is_quiescent:  # the protocol does not fall silent
                    return
                continue
            if step.kind in ("operation", "reload"):
                move = _Senders().convert(step)
            else:
                offered = self._list_offered(execution, step.replica)
                step = step._replace(label=step.label % max(len(offered), 1))
                move = offered[step.label]._replace(kind=step.kind, jump=step.jump) if offered else None
            if move and (played := _apply(execution, step, move)):
                yield played

    def _drain(self, execution: Execution, processes: int) -> Iterator[Played]:
        """Deliver packets until none is left, or until so many are delivered that the protocol seems endless."""
        packets = execution.list_packets()
        for _ in range(MAX_RECEIPTS_PER_CHANNEL * (processes * (processes - 1) + len(packets))):
            if packets and (played := _apply(execution, Step("receive", packets[0].replica), packets[0])):
                yield played
                packets = execution.list_packets()

    def _list_offered(self, execution: Execution, me: int) -> list[Move]:
        """Return the receipts that the channels allow. Taking the oldest packet never breaks causal order."""
        packets = [move for move in execution.list_packets() if move.replica == me]
        if self._problem.bounds.channel == "fifo":
            firsts: dict[int, Move] = {}
            for move in packets:
                firsts.setdefault(move.sender, move)
            return list(firsts.values())
        return packets[:1] if self._problem.bounds.channel == "causal" else packets


def _apply(execution: Execution, step: Step, move: Move) -> Played | None:
    """Take a step; return None if it is not possible."""
    try:
        execution.apply(move)
    except ImpossibleMove:
        return None
    if move.kind in ("duplicate", "lose"):
        return Played(step, move, is_quiescent=execution.is_quiescent)
    history = execution.histories[move.replica]
    reply = history.reply
    return Played(
        step, move, reply.view, sent=reply.update is not None, refused=reply.refused, error=reply.error,
        history=history, is_quiescent=execution.is_quiescent, has_wrong_effect=reply.expected is not None,
        picks=reply.picks, has_unsent=reply.unsent,
    )  # fmt: skip


class BatchPlayer:
    """Plays plans of broadcast updates inside several processes of a runner. Raises ProgramError as `StepPlayer`."""

    def __init__(self, problem: ReplicaProblem) -> None:
        self._problem, self._fallback = problem, StepPlayer(problem)
        self._children: list[ChildProcess] = []
        self._steps = self._failures = 0  # since the processes were started
        self.work = 0  # as in `StepPlayer`
        self.wants_picks = False  # reporting them takes time
        self.locates_crashes = True
        """Whether a plan that ends or hangs the process is played again, to find the step. If not, its run is empty."""

    def close(self) -> None:
        """Terminate the processes; the next plan starts new ones."""
        self._steps = self._failures = 0
        self._fallback.close()
        while self._children:
            self._children.pop().close()

    def play(self, plan: Plan) -> Run:
        """Return the run of a plan."""
        return next(self.play_all([plan]))

    def play_all(self, plans: Sequence[Plan]) -> Iterator[Run]:
        """Yield the run of each plan. Take them all before the next call."""
        if self._steps > MAX_STEPS_PER_START * len(self._children) or self._failures > MAX_FAILURES_PER_START:
            self.close()
        count, replicas = min(len(plans), MAX_CHILDREN, portable.worker_count()), self._problem.replicas
        program = replicas.source.program
        while len(self._children) < count:
            self._children.append(ChildProcess(program.words, program.answer_limit, replicas.remarks))
        children = self._children[:count]
        for number, plan in enumerate(plans):
            children[number % count].write(_encode_plan(plan, self.wants_picks))
        for number, plan in enumerate(plans):
            try:
                run = _decode_run(plan, json.loads(_await_line(children[number % count], children)))
            except ProtocolViolation, ValueError, LookupError, TypeError:
                # The process has ended, hangs, or has printed something else. Single inputs show which was the cause.
                self.close()
                if self.locates_crashes:
                    yield self._fallback.play(plan)
                else:
                    self.work += RESTART_WORK
                    yield Run([], [])
                if rest := plans[number + 1 :]:
                    yield from self.play_all(rest)
                return
            self._steps += len(run.steps)
            self.work += plan.processes + len(run.steps)
            if run.steps and run.steps[-1].error is not None:
                self._failures += 1
            yield run


def _await_line(child: ChildProcess, children: list[ChildProcess]) -> bytes:
    """Return the next line of one process, while all are fed and read. Raises `ProtocolViolation`."""
    while not child.lines:
        wait_for_any(children)
        for each in children:
            each.write(b"")
            each.read()
        if not child.lines:
            child.require_alive()
    return child.lines.pop(0)


def _encode_plan(plan: Plan, wants_picks: bool) -> bytes:
    origins: dict[int, dict[str, int]] = {}
    steps: list[tuple[int, dict[str, Any], int]] = []
    for step in plan.steps:
        event: dict[str, Any] = {"type": step.kind}
        if step.kind == "operation":
            origins[step.label] = {"from": step.replica, "step": len(steps)}
            event |= {"name": step.name, "value": step.value, "choices": step.choices}
        elif step.kind == "receive":
            event |= origins[step.label]
        if step.kind != "lose":
            steps.append((step.replica, event, step.jump))
    run = {"type": "run", "processes": plan.processes, "steps": steps}
    return json.dumps(run | {"picks": []} if wants_picks else run, separators=(",", ":")).encode() + b"\n"


class _Outcome(NamedTuple):
    """Fields of `Played`, as a runner reports them."""

    view: int
    sent: bool
    refused: str | None
    has_wrong_effect: bool
    has_unsent: bool


def _decode_run(plan: Plan, reply: dict[str, Any]) -> Run:
    """Return the run that a reply describes. Raises ValueError, LookupError or TypeError if it is malformed."""
    outcomes = reply["outcomes"]
    if len(outcomes) < plan.processes:
        raise ValueError("a replica failed at its start")
    run = Run([view for view, *_ in outcomes[: plan.processes]], [])
    senders, position = _Senders(), plan.processes  # the index of the next outcome
    all_picks = dict(enumerate(reply.get("picks", ()), plan.processes))
    for step in plan.steps:
        move = senders.convert(step)
        if step.kind == "lose":  # the runner is not told of it
            run.steps.extend([Played(step, move)] if move else [])
            continue
        picks = tuple(map(int, all_picks.get(position) or ()))
        if move and position == len(outcomes):
            run.steps.append(Played(step, move, error=excerpt(" ".join(str(reply["error"]).split()), 300), picks=picks))
            break
        outcome, position = outcomes[position], position + 1
        if move and outcome is not None:
            played = Played(step, move, picks=picks, **_Outcome(*outcome)._asdict())
            run.steps.append(played)
            senders.note(played)
    return run


Player = StepPlayer | BatchPlayer


def choose_player(problem: ReplicaProblem) -> Player:
    """Return the fastest player that serves a problem."""
    is_batched = problem.interface.runs and not problem.interface.sync and not problem.invariants
    return BatchPlayer(problem) if is_batched else StepPlayer(problem)
