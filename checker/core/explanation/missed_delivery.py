"""Finds out whether a message that is stuck in a buffer could be delivered by now, for the field `missed` of a trace.

Its packet is offered again, to copies of the states of its process, so that the model's own code tests it. These calls
are in no run, so the printed explanation does not use them.
"""

from __future__ import annotations

import ast
from collections import deque
from collections.abc import Sequence
from copy import copy
from dataclasses import fields, is_dataclass
from itertools import takewhile
from typing import Any

from precede.models import Model, Packet, State
from ..causal_past import MessageId, id_of
from ..trace.explanation_data import Condition, MissedDelivery, Reason
from ..trace.values import encode, holds_message
from .condition_text import MAX_CONDITIONS, MAX_TEXT_LENGTH, describe_conditions
from .data_flow import DataFlow
from .deciding_tests import find_admission, find_passing_over
from .evaluations import Evaluation, Log
from .probed_calls import ProbedModel
from .run_log import Call, RunLog


def find_missed_delivery(run: RunLog, wait: Reason, message: MessageId) -> MissedDelivery | None:
    """Return the call that made a buffered message deliverable, if no test of the message has followed that.

    `message` is the id that the message of `wait` has for the model.
    """
    calls = run.calls_at(wait.process)  # the last one first
    arrival = next((call for call in calls if _is_copy(call.input, message)), None)
    if wait.kind == "refused" or arrival is None or not holds_message(encode(calls[0].after), message):
        return None
    tests = _offer(run.model, calls[0].after, arrival.input)
    if not tests:
        return None
    # Find the latest call before which the packet would not get through. There is none if a second copy gets through
    # right after the first, as in a model that counts copies. The offer then shows nothing.
    later = (call for call in calls if call.log.step > arrival.log.step)
    enabling = next((call for call in later if _offer(run.model, call.before, arrival.input) is None), None)
    places = _describe_places(enabling, wait, message, tests) if enabling else None
    if enabling is None or places is None:
        return None
    return MissedDelivery(enabling.log.step, enabling.method, places, tests)


def _is_copy(value: Any, message: MessageId) -> bool:
    return isinstance(value, Packet) and id_of(value.message) == message


def _offer(model: Model, state: State, packet: Packet) -> tuple[Condition, ...] | None:
    """Return the tests that a packet passes if it arrives in this state; None if its message is not delivered."""
    log, deliveries = _receive(model, state, packet)
    if not any(packet.message in delivered for delivered in deliveries):
        # The model may discard a second copy, so take the first out of its buffer. That can unblock the messages
        # behind it, so it counts only if this one is delivered before all others.
        log, deliveries = _receive(model, _remove_copies(state, id_of(packet.message)), packet)
        if not any(delivered[:1] == [packet.message] for delivered in deliveries):
            return None

    def identify(test: Evaluation) -> tuple[object, ...]:
        return test.site, test.shown, test.subject and test.subject.message

    # Of equal tests the earliest is taken, since that of the second copy may see the delivery of the first.
    earliest = {identify(evaluation): evaluation for evaluation in reversed(log.evaluations)}
    passed = find_admission(log, id_of(packet.message), is_received=True)
    return describe_conditions([earliest[identify(test)] for test in passed])


def _receive(model: Model, state: State, packet: Packet) -> tuple[Log, list[list[Any]]]:
    """Call `receive` with expression probes. Return the log, and what each of its steps delivers."""
    flow = DataFlow()
    log = Log(flow, 0, packet.to)
    outcomes = ProbedModel(model, flow.assignments).call("receive", (state, packet), log, lambda _: False)
    return log, [list(outcome.result.delivered) for outcome in outcomes or ()]


def _remove_copies(state: State, message: MessageId) -> State:
    """Return a state without a message's packets in its collections; or the state itself, if it cannot be rebuilt."""

    def rebuild(value: Any) -> Any:
        if not holds_message(encode(value), message):
            return value
        if type(value) in (list, tuple, set, frozenset, deque):
            return type(value)(rebuild(part) for part in value if not _is_copy(part, message))
        if hasattr(value, "_make"):  # a named tuple
            return value._make(map(rebuild, value))
        result = copy(value)
        if isinstance(value, dict):
            result.clear()
            result.update({key: rebuild(part) for key, part in value.items() if not _is_copy(part, message)})
        elif result is not value:
            for name in [field.name for field in fields(value)] if is_dataclass(value) else vars(value):
                object.__setattr__(result, name, rebuild(getattr(value, name)))
        return result

    try:
        return rebuild(state)
    except Exception:  # the model's own classes may raise anything
        return state


def _describe_places(
    call: Call, wait: Reason, message: MessageId, tests: Sequence[Condition]
) -> tuple[Condition, ...] | None:
    """Return where the enabling `call` last looked at the message, or else returned; None if the test is to blame."""
    if wait.kind == "untested" or wait.step < call.log.step:
        result = call.log.calls[0].result
        outcome = "is returned without a test of the message"
        return (Condition(*_locate(result), outcome, (), 0),) if result else ()
    # The last test is out of date only if the enabling call made it, and changed the state after it.
    last_tests = find_passing_over(call.log, message)
    if (wait.step, wait.method) != (call.log.step, call.method) or not last_tests or not wait.conditions:
        return None
    if not wait.since and not _has_changed_outcome(wait.conditions[-1], tests):
        return None
    places = _list_enclosing_statements(last_tests[0])[:MAX_CONDITIONS]
    return tuple(Condition(*place, "is not repeated", (), depth) for depth, place in enumerate(places))


def _has_changed_outcome(old: Condition, tests: Sequence[Condition]) -> bool:
    """Return whether the same expression is part of the first of `tests`, and never has its old outcome there.

    Later tests do not count, since they may see the effect of the delivery itself.
    """
    first = (tests[0], *takewhile(lambda cause: cause.depth > 0, tests[1:]))
    outcomes = {new.outcome for new in first if (new.file, new.line, new.test) == (old.file, old.line, old.test)}
    return bool(outcomes) and old.outcome not in outcomes


def _list_enclosing_statements(test: Evaluation) -> list[tuple[str, int, str]]:
    """Return the statements that led to a test, from the model's method to the test's own loop."""
    places: list[tuple[str, int, str]] = []
    if test.site.loops and isinstance(loop := test.site.loops[-1], ast.For | ast.While):
        # The loop's own node has expression probes in it by now, so its text comes from the sites in its first line.
        heads = (site for site in test.probe.sites if site.is_statement and site.node.lineno >= loop.lineno)
        keyword = f"for {ast.unparse(loop.target)} in" if isinstance(loop, ast.For) else "while"
        places.append((test.site.file, loop.lineno, f"{keyword} {next(heads).text}"[:MAX_TEXT_LENGTH]))
    outer = test
    while outer.parent is not None:
        outer = outer.parent
        if outer.site.is_statement and outer.probe is not test.probe:
            places.insert(0, _locate(outer))
    return places or [_locate(test)]


def _locate(evaluation: Evaluation) -> tuple[str, int, str]:
    """Return the file, the line and the text of an expression."""
    return evaluation.site.file, evaluation.site.node.lineno, evaluation.site.text[:MAX_TEXT_LENGTH]
