"""Finds out why a message of a counterexample is stuck, or was delivered too early, in terms of the model's source.

The search records nothing of that. Instead, `run_log` repeats the calls of the finished run, `deciding_tests` picks the
tests that decided about the message, and `chain` goes back from these to the lines that gave them their values.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from precede.models import Message, Packet
from ..causal_past import MessageId, id_of
from ..semantics import Run, StepTaken
from ..trace.data import MAX_LOSS_ROWS, MAX_REASONS, ChainLine, Delivery, Reason, SourceLine, Trace
from ..trace.lifetimes import find_stuck_messages
from ..trace.values import encode, format_fields, holds_message, shorten
from .assignments import Link
from .chain import ASSIGNMENT_COST, TEST_COST, describe_link, find_chain, find_header
from .condition_text import describe_conditions, list_tested
from .deciding_tests import find_admission, find_last_test, find_passing_over, find_refusal, find_skipped_scan
from .evaluations import DECISIONS, Evaluation
from .listing import build_listing, list_assigned
from .lost_dependency import find_lost_dependency
from .parts import Path, format_part, name_part, parts_of
from .run_log import Call, RunLog, has_internal_steps

MAX_LINES, MIN_CHAIN_LINES = 9, 5
"""How many lines of source an explanation quotes, and how many of them the chain gets however many tests there are."""
MAX_CHANGES, MAX_CHANGE_LENGTH = 2, 60


def add_explanations(trace: Trace, start: Run, steps: Sequence[StepTaken]) -> Trace:
    """Return `trace` with its `reasons`, `lost_dependency` and `listing`. Its run began in `start` and took `steps`.

    A message about which the model's source tells nothing gets no reason.
    """
    run = RunLog(start, steps[: trace.violated_after])
    loss = find_lost_dependency(trace, start, run.steps)
    finder = _ReasonFinder(run, trace.first_index, loss.step if loss else None)
    if (delivery := trace.wrong_delivery) is not None:
        found = [finder.explain_delivery(*delivery)]
    else:
        found = [finder.explain_wait(*stuck) for stuck in find_stuck_messages(trace)[:MAX_REASONS]]
    reasons = tuple(reason for reason in found if reason is not None)
    if loss and reasons:
        lines = [SourceLine(one.file, one.line, one.text) for one in reasons[0].chain if one.step == loss.step]
        loss = loss._replace(lines=tuple(reversed(lines[:MAX_LOSS_ROWS])))
    whole = run if len(run.steps) == len(steps) else RunLog(start, steps)
    return replace(trace, reasons=reasons, lost_dependency=loss, listing=build_listing(whole, trace.first_index))


class _ReasonFinder:
    """Explains the messages of one run, which ends at the violation. Experiments have singled out `step`."""

    def __init__(self, run: RunLog, first_index: int, step: int | None) -> None:
        self.run, self.first_index, self.step = run, first_index, step

    def explain_delivery(self, message: MessageId, process: int) -> Reason | None:
        """Return the tests that let a message through in the last step."""
        call, own_id = next(iter(self.run.calls_at(process)), None), self._id_in_model(message)
        if call is None or call.log.step != len(self.run.steps):
            return None
        tests = find_admission(call.log, own_id, is_received=_message_of(call) == own_id)
        roots = [(TEST_COST, link) for link in call.delivery]
        return self._build_reason("admitted", message, call, tests, roots)

    def explain_wait(self, message: MessageId, process: int) -> Reason | None:
        """Return the test that refuses a message in the last state, or after which it last stayed in a buffer."""
        refused = [transit for transit in self.run.steps[-1].waiting if transit.packet.to == process]
        copies = [transit for transit in refused if transit.message == message]
        reason = None if copies else self._explain_buffering(message, process)
        # A buffered message that is never tested may wait for a control message, such as a token.
        offered = copies or [transit for transit in refused if transit.message is None]
        if offered and (reason is None or reason.kind == "untested") and (call := self.run.offer(process, offered[0])):
            return self._build_reason("refused", message, call, find_refusal(call.log), [])
        return reason

    def _explain_buffering(self, message: MessageId, process: int) -> Reason | None:
        """Go back through the calls that may have scanned the buffer, from `internal` in the last state."""
        own_id, calls = self._id_in_model(message), self.run.calls_at(process)
        if has_internal_steps(self.run.model) and (idle := self.run.offer(process, None)):
            calls.insert(0, idle)
        for call in calls:
            state = encode(call.before if call.after is None else call.after)
            buffers = {name.rpartition(".")[2] for name, _ in format_fields(state, lambda x: holds_message(x, own_id))}
            if tests := find_passing_over(call.log, own_id) or find_skipped_scan(call.log, buffers):
                return self._build_wait("passed over", message, call, tests)
            if _message_of(call) == own_id and not holds_message(encode(call.before), own_id):
                return self._build_wait("untested", message, call, find_last_test(call.log))
        return None

    def _build_wait(self, kind: str, message: MessageId, call: Call, tests: Sequence[Evaluation]) -> Reason:
        """Return the reason for a buffered message, with what its process has done since the tests."""
        own_id, calls = self._id_in_model(message), self.run.calls_at(call.log.process)
        # Besides the tests, two things kept it from being delivered: the tests that skipped a delivery in the last
        # call, and the line that took it out of the state or, for want of tests, put it in.
        roots = [(0, link) for link in calls[0].delivery if link.is_skip]
        moving = next((one for one in calls if _holds(one.before, (), own_id) != _holds(one.after, (), own_id)), None)
        if moving and not (tests and _holds(moving.after, (), own_id)):
            states, assigned = (moving.before, moving.after), list_assigned(self.run, moving)
            roots += [(0, link) for path, link in assigned if any(_holds(state, path, own_id) for state in states)]
        reason = self._build_reason(kind, message, call, tests, roots)
        if not tests or call.after is None:
            return reason
        test, flow = tests[0], self.run.flow
        later = [one for one in reversed(self.run.calls) if one.log.process == reason.process]
        later = later[: [one.log for one in later].index(call.log) + 1]
        evaluations = (one for each in later for one in each.log.evaluations)
        repeats = (one for one in evaluations if one.site is test.site and one is not test and not one.iterable)
        is_retested = any(flow.times.get(one, 0) > flow.times.get(test, 0) for one in repeats)
        changes = self._find_changes(later, test, own_id)
        return reason._replace(since=self._delivered_since(call, test), changes=changes, is_retested=is_retested)

    def _build_reason(
        self, kind: str, message: MessageId, call: Call, tests: Sequence[Evaluation], roots: list[tuple[int, Link]]
    ) -> Reason:
        """Describe the tests, and add the chain that leads to them, to the message's packet, and to further `roots`."""
        conditions, own_id = describe_conditions(tests), self._id_in_model(message)
        roots = roots + [(0, link) for test in list_tested(tests) for link in self.run.flow.origins.get(test, ())]
        arrivals = (one for one in self.run.calls_at(call.log.process) if _message_of(one) == own_id)
        arrival = call if call.refused else next(arrivals, call)
        roots += [(-ASSIGNMENT_COST, link) for link in find_header(self.run, arrival.input)]
        quoted = {(condition.file, condition.line) for condition in conditions}
        room = MAX_LINES - len(conditions) - (0 if kind in ("admitted", "refused") else MAX_CHANGES)
        chain = find_chain(self.run, roots, quoted, max(room, MIN_CHAIN_LINES), self.step)
        return Reason(kind, message, call.log.process, call.log.step, call.method, conditions, chain=chain)

    def _find_changes(self, calls: Sequence[Call], test: Evaluation, message: MessageId) -> tuple[ChainLine, ...]:
        """Return the lines in `calls`, the last one first, that changed the state after a test, except for the buffer.

        If the test has read some of the changed fields, only these are listed.
        """
        flow, read = self.run.flow, self._list_fields_read(calls[-1], test)
        changes: dict[Path, ChainLine] = {}
        for call in calls:
            for path, link in reversed(list_assigned(self.run, call)):
                old, new = (format_part(state, path) for state in (call.before, call.after))
                is_buffer = any(_holds(state, path[:1], message) for state in (call.before, call.after))
                if link.time > flow.times.get(test, 0) and old != new and not is_buffer:
                    name = name_part(call.after, path, self.first_index) or "state"
                    change = " to ".join(shorten(text, MAX_CHANGE_LENGTH) for text in (old, new))
                    changes.setdefault(path, describe_link(link)._replace(value=f"changed {name} from {change}"))
        relevant = [line for path, line in changes.items() if path[:1] in read]
        return tuple(relevant or changes.values())[:MAX_CHANGES]

    def _list_fields_read(self, call: Call, test: Evaluation) -> set[Path]:
        """Return the top-level parts of the state from which the values of a test in this call came."""
        flow, reached = self.run.flow, set[Link]()
        pending = [link for one in list_tested([test]) for link in flow.origins.get(one, ())]
        while pending:
            if (link := pending.pop()) not in reached and not link.is_skip:
                reached.add(link)
                pending += link.inputs if link.evaluation.probe.log is call.log else ()
        known = (pair for state in (call.before, call.after) for pair in flow.assignments.walk(state, False))
        return {path[:1] for path, link in known if link in reached}

    def _id_in_model(self, message: MessageId) -> MessageId:
        """Return the id that a message has for the model, whose numbers begin anew after a restart."""
        packets = (t.packet for step in self.run.steps for t in step.transmitted if t.message == message)
        return next((id_of(p.message) for p in packets if isinstance(p, Packet)), message)

    def _deliveries(self, number: int) -> list[Delivery]:
        """Return (message, process) for each delivery in step `number`, counted from 1."""
        return [(id_of(message), at) for message, at in self.run.steps[number - 1].deliveries]

    def _delivered_since(self, call: Call, test: Evaluation) -> tuple[MessageId, ...]:
        """Return what a process has delivered after a test: having tested it later in that call, or in a later step."""
        step, rest = call.log.step, call.log.evaluations[test.time :]
        tested = {one.subject.message for one in rest if one.subject and one.site.role in DECISIONS}
        in_call = [copy for copy in self._deliveries(step) if copy[0] in tested]
        later = [copy for number in range(step + 1, len(self.run.steps) + 1) for copy in self._deliveries(number)]
        return tuple(message for message, at in (*in_call, *later) if at == call.log.process)


def _message_of(call: Call) -> MessageId | None:
    """Return the message that a call sends or receives."""
    message = call.input.message if isinstance(call.input, Packet) else call.input
    return id_of(message) if isinstance(message, Message) else None


def _holds(state: object, path: Path, message: MessageId) -> bool:
    """Return whether a message occurs in a part of a state."""
    for key in path:
        state = parts_of(state).get(key)
    return holds_message(encode(state), message)
