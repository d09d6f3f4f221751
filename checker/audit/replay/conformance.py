"""`precede audit --model`: check that a logged system follows its algorithm, by replaying the log through a model.

The model sends when the log sends. A delivery is *too early* if the model would still wait. A message is *held without
need* if it has arrived and the model would deliver it, but its process first sends, first delivers a later arrival, or
never delivers it. The replay stops at the first deviation, and ignores messages to their own sender. The logs of
precede's own runtime come with all steps of the model, and `step_replay` replays those.
"""

from collections import Counter, deque
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow as pa

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.loading.prints import redirect_stdout_to_stderr
from precede.checker.core.model_calls import ModelCalls
from precede.checker.imports.scope import enter_scope
from precede.checker.spark.model_sources import PackedModel, pack_model, unpack_model
from precede.checker.support.errors import UsageError
from precede.checker.support.job_caches import around_all_jobs
from precede.checker.support.verdicts import Verdict, require_evidence
from precede.models import Message, Model, Packet, Step
from ..execution import Execution
from ..matching.message_pairs import ARRIVAL, EventOrder, Pairing
from ..order.analysis import Analysis
from ..tables import DELIVER, SEND
from .findings import DELIVERED_EARLY, FOLLOWS, HELD, MAX_PROCESSES, SENT_EARLY, UNDECIDED, Finding, ReplayStop
from .step_replay import replay_steps

NO_STEPS = (
    "a log does not show this model's own steps (signals, buffers, relays, declared dependencies). `precede run` and "
    "precede.runtime record them in a hidden file beside each log, so copy the whole folder; for other logs leave out "
    "--model, and the audit still checks the order of the deliveries"
)


class ModelChoice(NamedTuple):
    """The arguments of `load_model` for the model that a log should follow."""

    model: Any  # a name, a path, a class, an instance, or a `PackedModel`
    readings: tuple[str, ...] = ()  # interpretations of ambiguous steps in the algorithm's paper, such as KS-1b
    settings: tuple[str, ...] = ()  # parameters, as NAME=VALUE

    @property
    def name(self) -> str:
        """The name of the model in reports."""
        given = self.model
        if isinstance(given, PackedModel):
            return given.name
        return str(given) if isinstance(given, str | Path) else getattr(given, "__name__", type(given).__name__)

    def pack(self, *, is_remote: bool = True) -> ModelChoice:
        """Return the same choice for Spark's workers, which may be on other hosts. Raises EnvironmentProblem."""
        loaded = load_replayable_model(self)
        if loaded.built_in or not (is_remote or isinstance(self.model, str | Path)):
            return self
        choices = self.readings, self.settings
        return self._replace(model=pack_model(self.name, self.model, loaded, choices, is_remote=is_remote))


@cache
def load_replayable_model(algorithm: ModelChoice) -> LoadedModel:
    """Load the model, once for all executions. Raises UsageError or ModelError."""
    with unpack_model(algorithm.model) as model:
        return load_model(model, algorithm.readings, algorithm.settings)


around_all_jobs.append(load_replayable_model.cache_clear)


def require_replayable(algorithm: ModelChoice, paths: Mapping[int, Path]) -> None:
    """Raise UsageError if the model needs recorded steps, and no log has them. `paths` are the logs that do."""
    if not paths and _needs_steps(load_replayable_model(algorithm).model):
        raise UsageError(f"--model {algorithm.name}: {NO_STEPS}")


def _needs_steps(model: Model) -> bool:
    return not model.direct or model.semantic


def check_conformance(
    analysis: Analysis, table: pa.Table, algorithm: ModelChoice, files: Sequence[str], paths: Mapping[int, Path]
) -> dict[str, Any]:
    """Replay an execution and return its `model` field for the JSON report. Raises ModelError if the model fails.

    `table` has its events, `files` the names of the logs by index, and `paths` the paths of those with a file of steps.
    """
    loaded = load_replayable_model(algorithm)
    with unpack_model(algorithm.model), enter_scope(loaded.scope):
        finding = _replay(analysis, table, loaded, files, paths)
    return {"name": algorithm.name} | finding._asdict()


def _replay(
    analysis: Analysis, table: pa.Table, loaded: LoadedModel, files: Sequence[str], paths: Mapping[int, Path]
) -> Finding:
    execution, paired, order = analysis.execution, analysis.paired, analysis.order
    if execution is None or paired is None or order is None or analysis.by_clocks or not paired.deliveries.any():
        return Finding(UNDECIDED, "a replay needs sends and deliveries with message ids")
    if not 2 <= len(execution.processes) <= MAX_PROCESSES:
        return Finding(UNDECIDED, f"a replay needs 2 to {MAX_PROCESSES} processes")
    with redirect_stdout_to_stderr():
        by_steps = replay_steps(table, loaded.model, files, paths) if paths else None
    if _needs_steps(loaded.model) or (by_steps and by_steps.verdict == FOLLOWS):
        return by_steps or Finding(UNDECIDED, NO_STEPS)
    # An event that the model forbids says more than the first packet that differs.
    by_events = _Replay(execution, paired, loaded, files).run(order)
    return by_steps if by_steps and not by_events.is_deviation else by_events


class _Replay:
    """The state of a replay: the model's states, the packets in transit, and arrived but undelivered messages."""

    def __init__(self, execution: Execution, paired: Pairing, model: LoadedModel, files: Sequence[str]) -> None:
        self.execution, self.paired, self.model, self.files = execution, paired, model, files
        names = execution.processes.to_pylist()
        by_name = sorted(range(len(names)), key=lambda p: (len(names[p]), names[p]))
        self.number = {p: number for number, p in enumerate(by_name, 1)}  # the model's number of each process
        self.calls = ModelCalls(model, Bounds(processes=len(names)))
        # the model's state of each process
        self.states = {p: self.calls.start(number) for p, number in self.number.items()}
        self.sent: Counter[int] = Counter()  # how many messages each process has sent
        self.deliveries = 0  # those that were put to the model
        self.packets: dict[tuple[int, int], Packet] = {}  # in transit, by (message, destination's number)
        self.channels: dict[tuple[int, int], deque[int]] = {}  # by (sender, destination), if the model needs FIFO
        self.arrived: dict[int, dict[int, int]] = {p: {} for p in by_name}  # [p][m]: the event of the arrival
        self.ready: dict[int, dict[int, int]] = {p: {} for p in by_name}
        """For each process and message, the event since which the model would deliver the message."""

    def run(self, order: EventOrder) -> Finding:
        try:
            for event in order.events.tolist():
                self._replay_event(event)
            for process in self.ready:
                self._check_held(process, before=self.execution.events, event=None)
        except ReplayStop as stop:
            return stop.finding._replace(evaluated=self.deliveries)
        reason = "the replay ignores messages to their own sender"
        remedy = "audit a log with messages between processes"
        checked = require_evidence(Verdict.HOLDS, self.deliveries, reason=reason, remedy=remedy)
        if checked.verdict != Verdict.HOLDS:
            return Finding(UNDECIDED, checked.note)
        waits = "the log has no arrivals, so needless waits cannot show"
        if (self.paired.arrived >= 0).any():
            waits = "no message was held without need"
        return Finding(FOLLOWS, f"the model allows every delivery; {waits}", evaluated=self.deliveries)

    def _stop_at(self, event: int, verdict: str, text: str) -> ReplayStop:
        return ReplayStop(verdict, text, self.files[self.execution.file[event]], int(self.execution.line[event]))

    def _replay_event(self, event: int) -> None:
        p, m, role = int(self.execution.process[event]), int(self.execution.message[event]), self.paired.role[event]
        if role == SEND:
            self._check_held(p, before=event, event=event)
            self._send(event, p, m)
        elif role == ARRIVAL and not 0 <= self.paired.delivered[self.paired.copy[event]] < event:  # not delivered yet
            self.arrived[p][m] = event
            if self._delivery_steps(p, m):
                self.ready[p][m] = event
        elif role == DELIVER and (m, self.number[p]) in self.packets:
            self._deliver(event, p, m)

    def _delivery_steps(self, p: int, m: int) -> tuple[Step, ...]:
        """Return the steps that deliver `m` at `p` now. A FIFO model is offered only a channel's oldest packet."""
        packet = self.packets.get((m, self.number[p]))
        if packet is None or self.channels.get((packet.sender, packet.to), [m])[0] != m:
            return ()
        return self.calls.receive(self.states[p], packet)

    def _send(self, event: int, p: int, m: int) -> None:
        """Let the model send `m`. Raise ReplayStop if it would wait, or does not support these destinations."""
        me, load = self.number[p], self.model.model.load  # load: the sends that it is made for, such as "broadcast"
        others = frozenset(self.number.values()) - {me}
        dests = others & {self.number[d] for d in self.paired.destinations(m)}
        if load == "broadcast" and not self.execution.known[event]:
            dests = others
        if not dests:
            return
        if (load == "broadcast" and dests != others) or (load == "unicast" and len(dests) > 1):
            goes = f"{self.execution.show_message(m)} goes to {len(dests)} of the {len(others)} other processes"
            raise self._stop_at(event, UNDECIDED, f"the model is made for {load}s, but {goes}")
        self.sent[p] += 1
        steps = self.calls.send(self.states[p], Message(me, self.sent[p], dests))
        if not steps:
            text = f"{self.execution.show_process(p)} sent {self.execution.show_message(m)}, but the model would wait"
            raise self._stop_at(event, SENT_EARLY, text)
        for packet in self._apply(event, p, steps).packets:
            assert isinstance(packet, Packet)
            self.packets[m, packet.to] = packet
            if self.model.model.channel.startswith("fifo"):
                self.channels.setdefault((me, packet.to), deque()).append(m)

    def _deliver(self, event: int, p: int, m: int) -> None:
        """Let the model deliver `m`, and note which held messages that releases. Raise ReplayStop if it waits."""
        self.deliveries += 1
        steps = self._delivery_steps(p, m)
        if not steps:
            text = f"{self.execution.show_process(p)} delivered {self.execution.show_message(m)}"
            raise self._stop_at(event, DELIVERED_EARLY, f"{text}, but the model would still hold it back")
        self.ready[p].pop(m, None)
        self._check_held(p, self.arrived[p].pop(m, event), event)
        self._apply(event, p, steps)
        packet = self.packets.pop((m, self.number[p]))
        if self.channels:
            self.channels[packet.sender, packet.to].popleft()
        blocked = [held for held in self.arrived[p] if held not in self.ready[p]]
        self.ready[p] |= {held: event for held in blocked if self._delivery_steps(p, held)}

    def _apply(self, event: int, p: int, steps: Sequence[Step]) -> Step:
        if len(steps) > 1:
            raise self._stop_at(event, UNDECIDED, "the model has a choice here, and the log does not say which it made")
        self.states[p] = steps[0].state
        return steps[0]

    def _check_held(self, p: int, before: int, event: int | None) -> None:
        """Raise ReplayStop if `p` holds a message deliverable before event `before`. `event` None: the log ended."""
        for m, since in self.ready[p].items():
            if since >= before:
                return
            if self._delivery_steps(p, m):
                instead = "never delivered it"
                if event is not None:
                    verb = "sent" if self.paired.role[event] == SEND else "delivered"
                    instead = f"first {verb} {self.execution.show_message(int(self.execution.message[event]))}"
                name, process = self.execution.show_message(m), self.execution.show_process(p)
                line = self.execution.line[since]
                text = f"the model would deliver {name} from line {line:,} on, but {process} {instead}"
                raise self._stop_at(since if event is None else event, HELD, text)
