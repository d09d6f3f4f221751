"""Repeats the calls of the model in one run with expression probes, so that `data_flow` can follow their values.

Each call gets what the earlier repetitions returned, and counts only if its result equals that of the real run.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from functools import cached_property
from math import inf
from typing import Any, NamedTuple

from precede.models import Message, Model, Packet, Signal, State, Step
from ..causal_past import MessageId, id_of
from ..model_calls.snapshots import STATE_METHODS
from ..property_functions import ALL_STATES
from ..protocols import OptionalStep, is_crash_notice
from ..result import JointEvent, SendEvent
from ..semantics import Run, StepTaken, Transit
from ..trace.values import encode, is_same_value
from .assignments import Link
from .data_flow import DataFlow
from .evaluations import Log
from .long_calls import record_lines
from .probed_calls import Outcome, ProbedModel
from .value_text import format_object

MAX_STEPS, MAX_EVALUATIONS = 200, 30_000
"""Probes make a call far slower, so of a longer run only the last steps are repeated."""
LAST_STEPS = 10
"""So many steps may take another `MAX_EVALUATIONS` together. The very last one is repeated in any case."""
MAX_SHORT_RUN = 20
"""So is each step of a run that has no more."""


class Call(NamedTuple):
    """A repeated call. `before` and `after` are the states around it, and `input` is its message or packet.

    `origins` are those of the new state. `packets` has what it has transmitted, by number.
    If it gave no step, `after` is None, and `refused` the number of its packet.
    """

    log: Log
    method: str
    before: State
    input: Any
    after: State = None
    origins: Set[Link] = frozenset()
    packets: tuple[tuple[int, Packet | Signal], ...] = ()
    refused: int | None = None

    @property
    def arguments(self) -> tuple[Any, ...]:
        """The arguments of any method but `start`."""
        return (self.before,) if self.input is None else (self.before, self.input)


class RunLog:
    """The repeated `calls` of the run from `start` through `steps`. `last_gap` is the last step that lacks one, or -1.

    No values are followed through a joint step or a very long call. Those are in `listed_calls`, and `is_listed` says
    that each call is in one of the two lists. The steps before `first_step` are not repeated. Those that handle
    the `explained` message are repeated however long the run is.
    """

    def __init__(
        self, start: Run, steps: Sequence[StepTaken], first_step: int = 0, explained: MessageId | None = None
    ) -> None:
        self.model = start.calls.model
        self.steps = steps
        self.flow = DataFlow()
        self.calls: list[Call] = []
        self.listed_calls: list[Call] = []
        self.last_gap, self.is_listed = -1, True
        self.unrecorded: dict[str, None] = {}
        """The code of the model that ran without probes in any call, in order."""
        self._first_step = first_step
        handling = [n for n, step in enumerate(steps, 1) if step.message and id_of(step.message) == explained]
        self._handling = handling[:LAST_STEPS]
        self._recorded = 0
        """How many expressions the steps have recorded."""
        self._start = start
        self.probed = ProbedModel(self.model, self.flow.assignments)
        self._states: dict[int, tuple[State, Set[Link]]] = {}
        """The state of each process, or its last one before a crash, with its origins."""
        self._packets: dict[int, Packet | Signal] = {}
        """The packets that the repetitions made, by number. Only these objects have known origins."""
        self._restarted = Counter[int]()
        """How many messages each process had sent when it last began to number them anew."""
        for process, state in start.states.items():
            self._repeat(0, process, "start", (process, start.bounds.processes), state, ())
        self._real_states = start.states
        for number, step in enumerate(steps, 1):
            self._repeat_step(number, step)
            self._real_states |= step.states

    @cached_property
    def state_size(self) -> int:
        """An estimate of the work to copy a state, in evaluated expressions."""
        return max(len(format_object(state)) for state, _ in self._states.values())

    def calls_at(self, process: int) -> list[Call]:
        """Return the calls that gave a process its steps, the last one first."""
        return [call for call in reversed(self.calls) if call.log.process == process and call.after is not None]

    def offer(self, process: int, transit: Transit | None) -> Call | None:
        """Offer a packet to a process in the last state, and return the recorded call that refuses it.

        If `transit` is None, call `internal` instead. Returns None if the call gives a step or cannot be recorded.
        """
        method, inputs = self._receipt(transit) if transit else ("internal", ())
        return self._offer(process, method, inputs, transit and transit.number)

    def offer_send(self, process: int, dests: frozenset[int]) -> Call | None:
        """Do as `offer` does, with the next message of a process."""
        sent = sum(isinstance(step.event, SendEvent) and step.event.process == process for step in self.steps)
        earlier = self._restarted[process]
        message = self._start.calls.build_message(process, sent + 1 - earlier, dests, earlier)
        return self._offer(process, "send", (message,), None)

    def _offer(self, process: int, method: str, inputs: tuple[Any, ...], packet: int | None) -> Call | None:
        state, self.flow.state_origins = self._states[process]
        log = Log(self.flow, len(self.steps), process, is_final=True)
        outcomes = self.probed.call(method, (state, *inputs), log, lambda _: True)
        self.unrecorded |= dict.fromkeys(log.unrecorded)
        if outcomes != []:  # None is a failed call, and no refusal
            return None
        log.refused = packet
        self.calls.append(Call(log, method, state, next(iter(inputs), None), refused=log.refused))
        return self.calls[-1]

    def call_property(
        self,
        function: Callable[..., Any],
        arguments: Mapping[str, Any],
        parameter: str,
        process: int,
        expected: bool = False,
    ) -> Call | None:
        """Repeat the call of a property after the last step, and follow the state of `process` in its `parameter`.

        Returns None unless the call is recorded, and returns `expected` again.
        """
        state, self.flow.state_origins = self._states[process]
        log, given = Log(self.flow, len(self.steps), process, is_final=True), dict(arguments)
        if parameter in ALL_STATES and parameter in given:
            states = enumerate(given[parameter], 1)  # that of a crashed process is None
            given[parameter] = tuple(state if p == process and real is not None else real for p, real in states)
        elif parameter in given:
            given[parameter] = state
        log.state_parameter = parameter
        if self.probed.call_property(function, given, log) is not expected:
            return None
        self.unrecorded |= dict.fromkeys(log.unrecorded)
        self.calls.append(Call(log, "property", state, None))
        return self.calls[-1]

    def list_again(self, call: Call) -> Call:
        """Return a call with the values of its lines, which the record of a run with gaps leaves out."""
        if call.log.lines.has_values or call.method == "start":
            return call

        def is_real(result: Any) -> bool:
            return is_same_value(encode(result if call.method in STATE_METHODS else result.state), encode(call.after))

        log, _ = record_lines(self.probed, call.method, call.arguments, call.log.step, call.log.process, is_real)
        return call._replace(log=log)

    def find_repeated_packet(self, value: Any) -> Any:
        """Return the latest packet from the repeated calls that equals `value`; `value` itself if there is none.

        The data flow is known only for these objects, and not for the equal packets of the real run.
        """
        packets = reversed(self._packets.values()) if isinstance(value, Packet | Signal) else ()
        return next((packet for packet in packets if is_same_value(encode(packet), encode(value))), value)

    def _repeat_step(self, number: int, step: StepTaken) -> None:
        if isinstance(step.event, JointEvent):
            self._repeat_joint(number, dict(step.states))
            return
        kind = getattr(step.event, "kind", "")  # only a fault has one
        sender = getattr(step.event, "process", None)
        if kind == "duplicate" and step.taken and step.taken.number in self._packets:
            self._packets[step.transmitted[0].number] = self._packets[step.taken.number]
        for process, after in sorted(step.states, key=lambda pair: pair[0] != sender):  # a rendezvous begins there
            if after is None:  # a crash
                continue
            state, _ = self._states[process]
            own = [t for t in step.transmitted if t.packet.sender == process]
            met = [t for t in step.transmitted if t.number in step.met and t.packet.to == process != sender]
            arguments: tuple[Any, ...]
            if kind == "restart" and step.called:
                method, arguments = "recover", (state,)
            elif kind == "restart":
                method, arguments = "start", (process, self._start.bounds.processes)
                sends = (one.message for one in self.steps[:number] if one.message and not one.taken)
                self._restarted[process] = sum(message.sender == process for message in sends)
            elif received := step.taken or next(iter(met), None):
                method, inputs = self._receipt(received)
                arguments = state, *inputs
            elif message := step.message:
                earlier = self._restarted[process]
                own_message = self._start.calls.build_message(process, message.number - earlier, message.dests, earlier)
                method, arguments = "send", (state, own_message)
            else:
                method, arguments = self._name_own_step(step, process), (state,)
            self._repeat(number, process, method, arguments, after, own)

    def _name_own_step(self, step: StepTaken, process: int) -> str:
        """Return the method that has given a process a step without a message or packet."""
        with self._start.calls.marks_apart():
            alternatives = self._start.calls.internal(process, self._real_states[process])
        return "optional" if type(alternatives[getattr(step.event, "alternative", 0)]) is OptionalStep else "internal"

    def _repeat_joint(self, number: int, after: dict[int, State]) -> None:
        before = tuple(state for state, _ in self._states.values())
        expected = encode(tuple(after.values()))
        self._states |= {process: (state, set()) for process, state in after.items()}
        self.last_gap, is_found = number, False
        if self._find_budget(number):
            log, is_found = record_lines(
                self.probed, "joint", (before,), number, 1, lambda joint: is_same_value(encode(joint.states), expected)
            )
            if is_found:
                self.listed_calls.append(Call(log, "joint", before, None, after))
        self.is_listed &= is_found

    def _find_budget(self, step: int) -> float:
        """Return how many expressions may be recorded in a step. Of a long or costly run, only the end is repeated."""
        left = len(self.steps) - step
        if step in self._handling:
            return inf if not left or len(self.steps) <= MAX_SHORT_RUN else MAX_EVALUATIONS
        if step < self._first_step or left >= MAX_STEPS:
            return 0
        if not left or len(self.steps) <= MAX_SHORT_RUN:
            return inf
        shares = 2 if left < LAST_STEPS else 1
        return max(shares * MAX_EVALUATIONS - self._recorded, 0)

    def _wants_lines(self) -> bool:
        """Return whether the lines of further calls will be listed. A whole run is listed only if it has no gap."""
        return self.is_listed or self._first_step > 0

    def _receipt(self, transit: Transit) -> tuple[str, tuple[Any, ...]]:
        """Return the method that takes a packet, and its arguments after the state."""
        packet = self._packets.get(transit.number, transit.packet)
        if is_crash_notice(packet):
            return "peer_crashed", (packet.sender,)
        method = "receive" if isinstance(packet, Packet) else "signal"
        return method, (packet,)

    def _repeat(
        self, step: int, process: int, method: str, arguments: tuple[Any, ...], after: State, sent: Sequence[Transit]
    ) -> None:
        """Repeat a call that gave the state `after`, and transmitted `sent`."""
        log = Log(self.flow, step, process)
        limit = log.max_evaluations
        log.max_evaluations = int(min(limit, self._find_budget(step)))
        log.lines.has_values = self._wants_lines()
        before, self.flow.state_origins = (None, set()) if method == "start" else self._states[process]

        def as_step(result: Any) -> Step:
            return Step(result) if method in STATE_METHODS else result

        def is_real(result: Any) -> bool:
            found = as_step(result)
            has_packets = len(list(_match_packets(found, sent))) == len(sent)
            has_deliveries = method in STATE_METHODS or self._has_real_deliveries(found, step, process)
            return has_packets and has_deliveries and is_same_value(encode(found.state), encode(after))

        outcomes = self.probed.call(method, arguments, log, is_real) if log.max_evaluations else None
        self._recorded += len(log.evaluations)
        self.unrecorded |= dict.fromkeys(log.unrecorded)
        if not (outcomes and is_real(outcomes[-1].result)):
            # Go on from the real state, whose origins are unknown, so that the later steps can still be repeated.
            self._states[process] = after, set()
            self.last_gap, is_found = step, False
            if len(log.evaluations) >= limit and self._wants_lines():  # too long for probes, but not for a listing
                log, is_found = record_lines(self.probed, method, arguments, step, process, is_real)
                if is_found:
                    self.listed_calls.append(Call(log, method, before, None, after))
            elif log.max_evaluations and not log.unrecorded:  # it has failed, has differed, or was broken off
                self.unrecorded[f"{method} in step {step}"] = None
            self.is_listed &= is_found
            return
        result = as_step(outcomes[-1].result)  # the call was ended at the alternative that `is_real`
        origins = self._find_origins(outcomes[-1], method)
        packets = tuple(_match_packets(result, sent))
        self._states[process] = result.state, origins
        self._packets |= packets
        argument = arguments[-1] if len(arguments) == 2 and method != "start" else None
        self.calls.append(Call(log, method, before, argument, result.state, origins, packets))

    def _has_real_deliveries(self, result: Step, number: int, process: int) -> bool:
        """Return whether a repeated step delivers what the real one did. A send may deliver its own message."""
        step = self.steps[number - 1]
        if step.message and not step.taken and step.message.sender == process:
            return True

        def identify(message: Message) -> int | MessageId:
            # After a restart, the model has other numbers for the messages, so only their senders can be compared.
            return message.sender if self._restarted[message.sender] else id_of(message)

        real = [identify(message) for message, at in step.deliveries if at == process]
        repeated = [identify(message) for message in result.delivered]
        return Counter(real) == Counter(repeated) if step.is_atomic else real == repeated

    def _find_origins(self, outcome: Outcome, method: str) -> Set[Link]:
        """Return the links of the data flow from which the state that a call has returned got its value."""
        origins = self.flow.take_results()
        if method in STATE_METHODS:
            return origins
        return self.flow.assignments.read_part(outcome.original, "state", origins)


def _match_packets(step: Step, sent: Sequence[Transit]) -> Iterator[tuple[int, Packet | Signal]]:
    """Yield the packets of a repeated step that equal those of the real one, each with the latter's number."""
    unmatched = list(step.packets)
    for transit in sent:
        expected = encode(transit.packet)
        index = next((i for i, packet in enumerate(unmatched) if is_same_value(encode(packet), expected)), None)
        if index is not None:
            yield transit.number, unmatched.pop(index)


def has_internal_steps(model: Model) -> bool:
    """Return whether a model defines `internal`."""
    return type(model).internal is not Model.internal
