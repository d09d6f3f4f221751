"""Compares a model with its delivery rule, in all runs within a bound and in the long runs.

`PairedModel` takes the steps of the model, and lets the rule follow in a state of its own. They *differ* if

- the model delivers a message that the rule does not allow at that moment;
- after a step, a packet waits that the rule allows;
- they transmit different packets;
- after a step, their states differ outside the buffer.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, cast

from precede.checker.core.model_calls.values import copy_value
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.result import Event, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.trace.plan import describe_plan
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from precede.models import Message, Model, Packet, Step
from ...trusted.symexec.translation.rule_model import RuleModel
from ..searches import Searches
from .buffer_search import Field, extract_contents, list_fields
from .result import Difference, RuleResult
from .wrapping import with_model


class PairedState(NamedTuple):
    """The states of the model and of its rule, the packets that wait, and the first difference between the two."""

    of_model: Any
    of_rule: Any
    waiting: tuple[Packet, ...] = ()
    difference: str | None = None


class _Differs(Exception):
    """The model does not follow its rule; the message says how."""


def _name(message: Message) -> str:
    return f"{message.sender}.{message.number}"


@dataclass(frozen=True)
class PairedModel(Model):
    """A model with its rule. With `is_fifo`, the rule is offered only the oldest waiting packet of each sender."""

    direct = False

    inner: Model
    rule: RuleModel
    is_fifo: bool
    skipped: frozenset[Field]
    """The fields of the state that are not compared."""

    def start(self, me: int, processes: int) -> PairedState:
        """Return both initial states."""
        return PairedState(self.inner.start(me, processes), self.rule.start(me, processes))

    def send(self, state: PairedState, message: Message) -> Step | None:
        """Let both send the message."""
        step = cast(Step | None, self.inner.send(state.of_model, message))
        expected = self.rule.send(state.of_rule, message)
        if step is None and expected is None:
            return None
        if step is None or expected is None or _freeze_packets(step) != _freeze_packets(expected):
            difference = f"process {message.sender} does not send {_name(message)} as the rule does"
            either = expected if step is None else step
            assert either is not None
            return either._replace(state=state._replace(difference=difference))
        return self._follow(state._replace(of_rule=expected.state), step, state.waiting)

    def receive(self, state: PairedState, packet: Packet) -> Step | None:
        """Let the model take the packet, and the rule each packet that the model delivers."""
        arrived = copy_value(packet)  # the model may change it
        waiting = tuple(sorted((*state.waiting, arrived), key=lambda one: one.message[:2]))
        step: Any = self.inner.receive(state.of_model, packet)
        if step is None and not any(self._list_allowed(state.of_rule, waiting, [arrived])):
            return None
        if step is None or step.packets:
            what = "refuses" if step is None else "transmits at the receipt of"
            return Step(state._replace(difference=f"process {packet.to} {what} {_name(packet.message)}"))
        return self._follow(state._replace(waiting=waiting), step, None if step.delivered else [arrived])

    def _follow(self, before: PairedState, step: Step, changed: Iterable[Packet] | None) -> Step:
        """Return the model's step with a paired state. Only the `changed` packets may have become ready; None: all."""
        after = before._replace(of_model=step.state)
        try:
            for message in step.delivered:
                after = self._deliver(after, message)
            offered = after.waiting if changed is None else changed
            if held := next(self._list_allowed(after.of_rule, after.waiting, offered), None):
                raise _Differs(f"{_name(held.message)} stays held at process {held.to}, although the rule allows it")
            self._compare_states(after)
        except _Differs as difference:
            after = after._replace(difference=after.difference or str(difference))
        return step._replace(state=after)

    def _deliver(self, state: PairedState, message: Message) -> PairedState:
        """Let the rule deliver a waiting message."""
        for packet in self._list_offered(state.waiting):
            if packet.message == message and (step := self._offer(state.of_rule, packet)):
                waiting = tuple(other for other in state.waiting if other is not packet)
                return state._replace(of_rule=step.state, waiting=waiting)
        raise _Differs(f"{_name(message)} is delivered, although the rule does not allow it")

    def _offer(self, state: Any, packet: Packet) -> Step | None:
        return self.rule.receive(copy_value(state), copy_value(packet))

    def _list_offered(self, waiting: tuple[Packet, ...]) -> Iterable[Packet]:
        return {packet.sender: packet for packet in reversed(waiting)}.values() if self.is_fifo else waiting

    def _list_allowed(self, state: Any, waiting: tuple[Packet, ...], among: Iterable[Packet]) -> Iterator[Packet]:
        messages = {packet.message for packet in among}
        return (one for one in self._list_offered(waiting) if one.message in messages and self._offer(state, one))

    def _compare_states(self, state: PairedState) -> None:
        expected = dict(list_fields(state.of_rule))
        for path, value in list_fields(state.of_model):
            if path not in self.skipped and extract_contents(value) != extract_contents(expected.get(path)):
                raise _Differs(f"state{''.join(path)} is {value!r}, and by the rule {expected.get(path)!r}")


def _freeze_packets(step: Step) -> object:
    return {packet.to: extract_contents(packet.control) for packet in step.packets}


class RuleComparison:
    """Compares a model with its rule. Its long runs begin at once, on a second processor if there is one."""

    def __init__(self, problem: Problem, paired: PairedModel, searches: Searches) -> None:
        self._searches = searches
        self._differences: list[str] = []
        agreement = UserProperty("agreement with the rule", "state", frozenset({"state"}), self._agrees)
        self._problem = replace(with_model(problem, paired, problem.bounds.without_faults()), properties=(agreement,))
        searches.long_runs.start(self._problem)

    def _agrees(self, state: PairedState) -> bool:
        if state.difference:
            self._differences.append(state.difference)
        return state.difference is None

    def finish(self, result: RuleResult) -> None:
        """Enter in the result how far the model agrees with its rule, or a run in which they differ."""
        self._compare_within_bound(result)
        if not result.difference:
            self._compare_in_long_runs(result)

    def _compare_within_bound(self, result: RuleResult) -> None:
        problem = self._problem
        checked = self._searches.model_check(problem, problem.properties)
        if checked.result.verdict == Verdict.VIOLATED:
            assert checked.trace
            run = Run(problem.calls, problem.bounds)
            for event in checked.trace.schedule:
                run.take(event)
            text = next(state.difference for state in run.states.values() if state.difference)
            result.difference = Difference(text, problem.bounds.processes, list(_describe(checked.trace.schedule)))
            return
        raise_if_interrupted(checked.result.stopped)
        if checked.result.verdict != Verdict.HOLDS:
            raise TimeoutError
        result.agrees_within = problem.bounds

    def _compare_in_long_runs(self, result: RuleResult) -> None:
        result.long_runs = samples = self._searches.long_runs.take(self._problem, self._searches.on_text)
        if trace := samples.violation:
            events = describe_plan(trace.plan) if trace.plan else _describe(trace.schedule)
            result.difference = Difference(self._differences[-1], trace.bounds.processes, list(events))
        elif unreached := samples.list_unreached(as_backlog=True):
            # The rule's proof does not cover the buffer's code, which may have a capacity of that size.
            result.uncompared = f"no run had a backlog as large as the model's number {unreached[0]:,}"


def _describe(schedule: Iterable[Event]) -> Iterator[str]:
    """Yield a phrase for each event of a run."""
    sent = Counter[int]()
    for event in schedule:
        if isinstance(event, SendEvent):
            sent[event.process] += 1
            dests = ", ".join(map(str, sorted(event.dests)))
            yield f"{event.process} sends {event.process}.{sent[event.process]} to {dests}"
        elif isinstance(event, ReceiveEvent) and event.message:
            yield f"{event.process} receives {'.'.join(map(str, event.message))}"
