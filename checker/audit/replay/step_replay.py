"""Replay the steps that the nodes of the runtime have recorded, and compare them with the model and with the logs.

A record says why a step was taken: for a send, for a packet, or by the process itself. The model is called with the
same cause, and with the states and packets that it has computed itself. One of its alternatives must have the recorded
effects, and the sends and deliveries of all steps must be the events of the log, in their order.

Processes have the model's numbers. A record looks like `{"step": "receive", "from": 2, "packet": 7, "delivers":
["2.5"]}`, where packets are numbered on each link, and "2.5" is the fifth message of process 2.
"""

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from itertools import takewhile
from operator import itemgetter
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.runtime.algorithms import describe_algorithm, find_code, is_built_in, load_model, read_algorithm
from precede.checker.runtime.codec import Codec
from precede.checker.runtime.destinations import Destinations
from precede.checker.runtime.errors import AlgorithmError, SetupError
from precede.checker.runtime.process import Outcome, Process
from precede.checker.runtime.step_records import StepRecord, describe_effects
from precede.checker.runtime.value_text import are_equal
from precede.checker.support.errors import ModelError
from precede.checker.support.progress import counted
from precede.models import Message, Model, Packet, Signal
from ..execution import Execution, execution_from_table
from ..tables import DELIVER, SEND, shorten
from .findings import (
    DELIVERED_EARLY,
    DIFFERENT_STEP,
    FOLLOWS,
    MAX_PROCESSES,
    SENT_EARLY,
    UNDECIDED,
    Finding,
    ReplayStop,
)
from .set_order import has_unstable_order
from .step_files import DamagedSteps, StepFile, find_relay_steps, open_steps

MAX_CANDIDATES = 32
"""The most states that are followed for one process, where several alternatives have the same effects."""


def replay_steps(table: pa.Table, model: Model, files: Sequence[str], paths: Mapping[int, Path]) -> Finding | None:
    """Replay an execution; None if its steps are not recorded. Raises ModelError if the model fails.

    `files` has the names of the logs by index, and `paths` the paths of those with a file of steps. `table` has the
    events as they were read: the analysis of the order takes a repeated line for a retry, but a node writes none.
    """
    is_named = pc.field("process").is_valid() & pc.field("message").is_valid()
    execution = execution_from_table("", table.filter(is_named & pc.field("kind").isin([SEND, DELIVER])))
    try:
        indices = np.unique(execution.file).tolist()
        first_lines = {index: int(execution.line[execution.file == index].min()) for index in indices if index in paths}
        by_log: dict[int, StepFile] = {}
        for index, line in first_lines.items():
            if opened := open_steps(paths[index], line):  # the steps of the epoch in which this execution begins
                by_log[index] = opened
        if not by_log or len(by_log) < len(indices):
            return None
        runs = {(steps.processes, steps.algorithm) for steps in by_log.values()}
        logged = {steps.process for steps in by_log.values()}
        if len(runs) > 1 or len(logged) < len(by_log):
            return Finding(UNDECIDED, "the logs are of different runs")
        [(processes, algorithm)] = runs
        if processes > MAX_PROCESSES:
            return Finding(UNDECIDED, f"a replay needs 2 to {MAX_PROCESSES} processes")
        replay = _StepReplay(execution, load_model(model), files, processes, algorithm)
        for index, steps in by_log.items():
            replay.add_node(steps, np.flatnonzero(execution.file == index).tolist())
        for steps in _find_relays([paths[index] for index in indices], list(by_log.values())):
            replay.add_node(steps, events=[])
        return replay.run()
    except (DamagedSteps, SetupError) as error:
        return Finding(UNDECIDED, str(error))
    except AlgorithmError as error:
        raise ModelError(str(error)) from None


def _find_relays(logs: list[Path], logged: list[StepFile]) -> Iterator[StepFile]:
    """Yield the steps of the run's processes without a log, which may still have relayed packets."""
    run = logged[0].algorithm, logged[0].processes
    relays = [steps for steps in find_relay_steps(logs) if (steps.algorithm, steps.processes) == run]
    for process in set(range(1, logged[0].processes + 1)) - {steps.process for steps in logged}:
        own = [steps for steps in relays if steps.process == process]
        # A change of the members starts a new epoch in a file. Without events, nothing tells which one is meant.
        if len(own) == 1 and all(steps.start == 1 for steps in (*own, *logged)):
            yield own[0]


class _Node:
    """One process in a replay: its model, and how far its steps and its log are read."""

    def __init__(self, file: StepFile, events: list[int], process: Process, destinations: Destinations) -> None:
        self.me, self.path, self.process, self.destinations = file.process, file.path, process, destinations
        self.events = deque(events)  # those of its log that no step has yet explained
        self.sends = self.deliveries = 0
        self.candidates: Sequence[Outcome | None] = [None]
        """The alternatives that the last step may have been; None stands for the start."""
        self.depends_on_set_order = False
        self.steps = file.read_steps()
        self.line = 1
        self.record: StepRecord = {}  # of the next step; empty at the end

    def advance(self) -> None:
        self.line, self.record = next(self.steps, (self.line, {}))

    def stop(self, verdict: str, text: str) -> ReplayStop:
        """Return the end of the replay at the current step. `text` continues the words "process N"."""
        return ReplayStop(verdict, f"process {self.me} {text}", str(self.path), self.line)


class _Link:
    """The number of packets from one process to another, and by number the message and control of those not taken."""

    def __init__(self) -> None:
        self.count = 0
        self.in_transit: dict[int, tuple[Message | None, bytes]] = {}


class _StepReplay:
    """The state of a replay. `algorithm` is what the nodes say that they have run."""

    def __init__(
        self, execution: Execution, model: Model, files: Sequence[str], processes: int, algorithm: str
    ) -> None:
        self.execution, self.model, self.files = execution, model, files
        code = find_code(model)
        self.codec = Codec(code)
        self.algorithm = algorithm
        self.is_same_algorithm = are_equal(read_algorithm(algorithm), describe_algorithm(model, code))
        self.process_numbers = _number_processes(execution.processes.to_pylist(), processes)
        self.nodes: dict[int, _Node] = {}
        self.links: defaultdict[tuple[int, int], _Link] = defaultdict(_Link)
        self.model_names: dict[int, str] = {}  # the model's name of each message of the log that has been sent
        self.steps_taken = 0

    def add_node(self, file: StepFile, events: list[int]) -> None:
        """Start the model of a process. `events` are the sends and deliveries in its log."""
        if len(names := np.unique(self.execution.process[events])) == 1:
            self.process_numbers[names[0]] = file.process
        members = tuple(range(1, file.processes + 1))
        destinations = Destinations(self.model, file.process, members, "self-addressed" in file.algorithm)
        process = Process(self.model, self.codec, file.process, file.processes)
        self.nodes[file.process] = _Node(file, events, process, destinations)

    def run(self) -> Finding:
        try:
            with ExitStack() as stack:
                for node in self.nodes.values():
                    stack.enter_context(closing(node.steps))
                    node.advance()
                while ready := self._list_ready_nodes():
                    for node in ready:
                        self._replay_step(node)
                        node.advance()
            self._require_end()
            handed = sum(map(self._match_handover, self.nodes.values()))
            steps = counted(self.steps_taken, "step")
            text = f"the model takes the same {steps}, with the same packets and deliveries"
            if handed:
                text += f"; after these, the runtime delivered {counted(handed, 'message')} without it, at a change"
            finding = Finding(FOLLOWS, text)
        except ReplayStop as stop:
            finding = stop.finding
            if not self.is_same_algorithm:
                explanation = f"{finding.explanation}; the nodes ran {shorten(self.algorithm)}"
                finding = finding._replace(explanation=explanation)
        return finding._replace(evaluated=sum(node.deliveries for node in self.nodes.values()))

    def _list_ready_nodes(self) -> list[_Node]:
        return [node for node in self.nodes.values() if self._is_ready(node)]

    def _is_ready(self, node: _Node) -> bool:
        """Return whether a node has a next step, and the packet for it has been transmitted."""
        record = node.record
        if record.get("step") == "receive":
            return bool(record["packet"] <= self.links[record["from"], node.me].count)
        return bool(record) and record["step"] != "handover"

    def _match_handover(self, node: _Node) -> int:
        """Require that a node's log ends with what the runtime has delivered by itself, and return how much that is."""
        for name in node.record.get("delivers", ()):
            event = self._take_event(node, DELIVER, f"delivers {name}")
            if int(self.execution.message[event]) not in self.model_names:
                raise node.stop(UNDECIDED, f"was handed {shorten(name)}, whose send is not recorded")
            if self.model_names[int(self.execution.message[event])] != name:
                raise self._reject_event(node, event, f"delivers {shorten(name)}")
        if node.events:
            raise self._stop_at(node.events[0], UNDECIDED, f"the steps of process {node.me} end before its log")
        return len(node.record.get("delivers", ()))

    def _require_end(self) -> None:
        """Stop if events or steps are left. A file that merely ends early may be that of a node that was killed."""
        for node in self.nodes.values():
            if node.events and not node.record:
                raise self._stop_at(node.events[0], UNDECIDED, f"the steps of process {node.me} end before its log")
        waiting = {me: node for me, node in self.nodes.items() if node.record.get("step") == "receive"}
        for node in waiting.values():
            if node.record["from"] not in waiting:
                raise node.stop(UNDECIDED, f"took {_name_packet(node.record)}, whose transmission is not recorded")
        if waiting:  # they wait for each other
            node = next(iter(waiting.values()))
            raise node.stop(DIFFERENT_STEP, f"took {_name_packet(node.record)} before it was transmitted")

    def _replay_step(self, node: _Node) -> None:
        record = node.record
        if record["step"] == "send":
            self._match_send(node)
        outcome = self._choose_step(node)
        if record["step"] == "receive":
            del self.links[record["from"], node.me].in_transit[record["packet"]]
        for sent in outcome.transmissions:
            link = self.links[node.me, sent.to]
            link.count += 1
            link.in_transit[link.count] = sent.message, self.codec.pack(sent.control)
        self._match_deliveries(node, outcome)
        self.steps_taken += 1

    def _choose_step(self, node: _Node) -> Outcome:
        """Return the model's alternative that has the recorded effects, and make it the node's last step."""
        record, offered = node.record, []
        for candidate in node.candidates:
            if candidate:
                node.process.take(candidate)
            offered += self._list_alternatives(node)
        offered.sort(key=lambda outcome: outcome.choice != record.get("choice", 0))  # the recorded one first
        recorded = _normalise(record)
        matching = [outcome for outcome in offered if _normalise(describe_effects(outcome)) == recorded]
        if len(matching) != 1:
            self._note_unstable_sets(node)
        if not matching:
            raise self._explain_mismatch(node, offered)
        distinct: list[Outcome] = []
        for outcome in matching:
            node.process.take(outcome)
            if len(distinct) < MAX_CANDIDATES and all(map(node.process.changes_state, distinct)):
                distinct.append(outcome)
        node.candidates = distinct
        return distinct[0]

    def _note_unstable_sets(self, node: _Node) -> None:
        """Record whether the node ran this very model, and has had a set that Python may order differently here."""
        if self.is_same_algorithm and not node.depends_on_set_order and not is_built_in(self.model):
            node.depends_on_set_order = has_unstable_order(self.codec.decode(node.process.pack_state()))

    def _list_alternatives(self, node: _Node) -> list[Outcome]:
        """Return the steps that the model has for the recorded cause."""
        record = node.record
        if record["step"] == "internal":
            return list(node.process.list_internal_steps())
        if record["step"] == "send":
            previous = node.sends + node.deliveries - 1  # the number of the node's event before this send
            depends_on = record.get("depends_on", previous)
            if not 0 <= depends_on <= previous:
                raise node.stop(DIFFERENT_STEP, f"sent a message that depends on event {depends_on}, of {previous}")
            message = Message(node.me, node.sends, node.destinations.require(record["to"]))
            declared = depends_on if self.model.semantic else None
            return list(node.process.list_steps("send", message, depends_on=declared))
        in_transit, channel = self.links[record["from"], node.me].in_transit, self.model.channel
        if record["packet"] not in in_transit:
            raise node.stop(DIFFERENT_STEP, f"took {_name_packet(record)}, which is not in transit")
        # As in the runtime's backlog: on `fifo` channels, a packet passes only those that the model refuses.
        is_strict = channel == "fifo-delivery" or (channel == "fifo-arrival" and not self.model.direct)
        for older in takewhile(lambda number: number < record["packet"], in_transit):
            if is_strict or (channel == "fifo" and self._offer(node, older)):
                return []
        return self._offer(node, record["packet"])

    def _offer(self, node: _Node, number: int) -> list[Outcome]:
        """Return the steps that take packet `number` of the link that the current record names."""
        sender = node.record["from"]
        message, packed = self.links[sender, node.me].in_transit[number]
        control = self.codec.decode(packed)
        if message is None:
            return list(node.process.list_steps("signal", Signal(sender, node.me, control)))
        return list(node.process.list_steps("receive", Packet(sender, node.me, message, control)))

    def _explain_mismatch(self, node: _Node, offered: list[Outcome]) -> ReplayStop:
        record, verdict = node.record, DIFFERENT_STEP
        if record["step"] == "send":
            cause = f"sent {node.me}.{node.sends}"
        else:
            cause = f"took {_name_packet(record)}" if record["step"] == "receive" else "took an internal step"
        done = _format_effects(record)
        possible = [_format_effects(describe_effects(outcome)) for outcome in offered]
        if done in possible:
            instead = "the model attaches other control information"
        elif possible:
            instead = f"in the model it {possible[0]}"
        else:
            instead = "the model would wait"
            if record["step"] == "send":
                verdict = SENT_EARLY
            elif record.get("delivers"):
                verdict = DELIVERED_EARLY
        if node.depends_on_set_order:
            verdict = UNDECIDED
            instead += "; that may be due to the order of a set in its state, so loop over sorted(...) in the model"
        return node.stop(verdict, f"{cause}, a step that {done}, but {instead}")

    def _match_send(self, node: _Node) -> None:
        """Require that the next event of the node's log is the recorded send."""
        execution, dests = self.execution, node.record["to"]
        node.sends += 1
        name = f"{node.me}.{node.sends}"
        expected = f"sends {name} to {', '.join(map(str, dests))}"
        event = self._take_event(node, SEND, expected)
        logged = {self.process_numbers[p] for p in execution.destinations(event)}
        if logged != set(dests) or execution.message[event] in self.model_names:
            raise self._reject_event(node, event, expected)
        self.model_names[int(execution.message[event])] = name

    def _match_deliveries(self, node: _Node, outcome: Outcome) -> None:
        """Require that the next events of the node's log are the step's deliveries; in any order if they are atomic."""
        due = list(node.record.get("delivers", ()))
        while due:
            expected = f"delivers {due[0]}"
            event = self._take_event(node, DELIVER, expected)
            node.deliveries += 1
            name = self.model_names.get(int(self.execution.message[event]))
            if name not in (due if outcome.is_atomic else due[:1]):
                raise self._reject_event(node, event, expected)
            due.remove(name)

    def _take_event(self, node: _Node, kind: int, expected: str) -> int:
        if not node.events:  # the node may have gone on since its log was read
            raise node.stop(UNDECIDED, f"{expected} after the end of its log")
        event = node.events.popleft()
        if self.execution.kind[event] != kind or self.process_numbers[self.execution.process[event]] != node.me:
            raise self._reject_event(node, event, expected)
        return event

    def _reject_event(self, node: _Node, event: int, expected: str) -> ReplayStop:
        execution = self.execution
        process = execution.show_process(execution.process[event])
        message = execution.show_message(execution.message[event])
        logged = f"delivers {message}"
        if execution.kind[event] == SEND:
            destinations = ", ".join(map(execution.process_name, execution.destinations(event)))
            logged = f"sends {message} to {shorten(destinations)}"
        text = f"in the log {process} {logged}, but in the replay {node.me} {expected}"
        return self._stop_at(event, DIFFERENT_STEP, text)

    def _stop_at(self, event: int, verdict: str, text: str) -> ReplayStop:
        return ReplayStop(verdict, text, self.files[self.execution.file[event]], int(self.execution.line[event]))


def _number_processes(names: list[str], processes: int) -> list[int | None]:
    """Return the model's number for each process of the log: its rank if the log names them all, else its name."""
    members = names if len(names) == processes else map(str, range(1, processes + 1))
    numbers = {name: rank for rank, name in enumerate(sorted(members, key=lambda name: (len(name), name)), 1)}
    return list(map(numbers.get, names))


def _normalise(effects: StepRecord) -> tuple[list[str], list[Any]]:
    """Return the deliveries and the packets of a step. The order of packets matters only on one link."""
    return effects.get("delivers", []), sorted(effects.get("transmits", []), key=itemgetter(0))


def _name_packet(record: StepRecord) -> str:
    return f"packet {record['packet']} from {record['from']}"


def _format_effects(effects: StepRecord) -> str:
    delivered, packets = _normalise(effects)
    parts = {"delivers": delivered, "transmits": [f"{message or 'a signal'} to {to}" for to, message, _ in packets]}
    texts = [f"{verb} {shorten(', '.join(objects))}" for verb, objects in parts.items() if objects]
    return " and ".join(texts) or "neither delivers nor transmits"
