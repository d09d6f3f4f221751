"""Finds out why a message of a counterexample is stuck, or was delivered too early, in terms of the model's source.

The search records nothing of that. Instead, `run_log` repeats the calls of the finished run, `deciding_tests` finds the
tests that decided about the message, and `chain` goes back from these to the lines that gave them their values. `cures`
adds the changes with which the run goes well.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import takewhile

from precede.models import Message, Packet, Step
from ..causal_past import MessageId, id_of
from ..model_calls.snapshots import STATE_METHODS
from ..properties import UserProperty
from ..property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, SEND_PROGRESS
from ..property_records.meanings import RefusedSend
from ..semantics import Run, StepTaken
from ..semantics.violations import refused_sends
from ..trace.data import Delivery, Trace
from ..trace.explanation_data import (
    MAX_CHAIN_LINES,
    MAX_CHAIN_PARTS,
    MAX_LOSS_ROWS,
    MAX_REASONS,
    TAKES,
    ChainLine,
    Condition,
    Listing,
    Reason,
    SourceLine,
)
from ..trace.lifetimes import find_stuck_messages, is_in_no_field
from ..trace.values import encode, holds_message, shorten
from .causes import explain_return
from .chain import depends_on, describe_link, find_chain, find_header, find_operand_lines, quote_statement, slice_tests
from .condition_text import describe_conditions, list_tested
from .cures import find_cures
from .deciding_tests import Measure, count_deliveries, find_deciding_tests, list_looks, list_tests
from .dropped_messages import StateChange, carries_on, find_drop, list_messages
from .evaluations import DECISIONS, Evaluation
from .false_property import explain_property
from .listing import build_listing, build_listing_of, list_assigned
from .lost_dependency import find_lost_dependency
from .parts import Path, format_part, name_part, parts_of
from .release import find_taking, list_transmissions
from .run_log import Call, RunLog, has_internal_steps
from .value_text import MAX_VALUE_LENGTH, shorten_pair

MAX_CHANGES, MAX_CHANGE_LENGTH = 2, 60
MAX_LISTED_STEPS = 12
CURABLE = (CAUSAL_ORDER.name, INTEGRITY.name, DELIVERY.name, SEND_PROGRESS.name)
"""The properties that a run meets if it delivers everything in order, and blocks no sender."""


def add_explanations(trace: Trace, start: Run, steps: Sequence[StepTaken], item: UserProperty | None = None) -> Trace:
    """Return `trace` with its `reasons`, `lost_dependency` and `listing`. Its run began in `start` and took `steps`.

    A message about which the model's source tells nothing gets no reason, unless some of that source is unrecorded.
    `item` is the user's property that the run violates, if any.
    """
    offender, overtaken = (trace.violation.message, trace.violation.before) if trace.violation else (None, None)
    run = RunLog(start, steps[: trace.violated_after], explained=offender)
    finder = _ReasonFinder(run)
    delivery = trace.wrong_delivery
    blocked = _find_blocked_send(trace, start, run.steps)
    if delivery is not None:
        kind = "admitted"
        found = {delivery: finder.explain_delivery(*delivery, overtaken)}
    elif blocked is not None:
        kind, of_send = "blocked", finder.explain_blocked_send(blocked)
        found = {(of_send.message, of_send.process): of_send} if of_send else {}
    else:
        kind = "untested"
        stuck = find_stuck_messages(trace)
        # The others often just wait for a message that was dropped, so that must be among the few that are explained.
        stuck[1:] = sorted(stuck[1:], key=lambda copy: not is_in_no_field(trace, *copy))
        found = {copy: finder.explain_wait(*copy) for copy in stuck[:MAX_REASONS]}
    # This is read only now, since `explain_wait` makes further calls, which may meet more such code.
    unrecorded = tuple(run.unrecorded)[:MAX_CHAIN_PARTS]
    if unrecorded:
        for copy, reason in found.items():
            known = reason or Reason(kind, *copy, step=len(run.steps), method="", conditions=())
            found[copy] = known._replace(unrecorded=unrecorded)
    reasons = tuple(reason for reason in found.values() if reason is not None)
    has_read_header = any(line.role == "computation" for reason in reasons for line in reason.chain)
    is_all_recorded = run.last_gap < 0 and not unrecorded
    loss = find_lost_dependency(trace, start, run.steps, with_headers=has_read_header or not is_all_recorded)
    if delivery and reasons and (release := finder.explain_release(reasons[0])):
        reasons += (release._replace(unrecorded=unrecorded),)
    if reasons and trace.violation and trace.violation.property in CURABLE:
        reasons = (reasons[0]._replace(cures=find_cures(start, run, reasons[0], blocked)), *reasons[1:])
    if item and (of_property := explain_property(item, start, run)):
        reasons = (of_property,)
    if loss and reasons:
        lines = [SourceLine(line.file, line.line, line.text) for line in reasons[0].chain if line.step == loss.step]
        loss = loss._replace(lines=tuple(reversed(lines[:MAX_LOSS_ROWS])))
    # The reasons end at the violation, but the listing also covers the steps after it.
    whole = run if len(run.steps) == len(steps) else RunLog(start, steps)
    listing = build_listing(whole, trace.first_index) or _list_named_steps(run, reasons)
    return replace(trace, reasons=reasons, lost_dependency=loss, listing=listing)


def _list_named_steps(run: RunLog, reasons: Sequence[Reason]) -> Listing | None:
    """Return the listing of the steps that the reasons name, for a run that is too long for a whole one."""
    lines = (line for one in reasons[:1] for line in (*one.drop, *one.cures, *one.changes, *one.chain))
    steps = [*dict.fromkeys([*(one.step for one in reasons), *(line.step for line in lines)])][:MAX_LISTED_STEPS]
    calls = [call for call in run.calls if call.log.step in steps and (call.after is not None or call.refused)]
    return build_listing_of([run.list_again(call) for call in calls]) if calls else None


def _find_blocked_send(trace: Trace, start: Run, steps: Sequence[StepTaken]) -> RefusedSend | None:
    """Return the send that is refused where a run violates SendProgress."""
    if trace.violation is None or trace.violation.property != SEND_PROGRESS.name:
        return None
    end = start.branch()
    with start.calls.marks_apart():
        for step in steps:
            end.take(step.event)
        return next((send for send in refused_sends(end) if trace.violation.process in (None, send.process)), None)


class _ReasonFinder:
    """Explains the messages of one run, which ends at the violation."""

    def __init__(self, run: RunLog) -> None:
        self.run = run

    def explain_delivery(self, message: MessageId, process: int, overtaken: MessageId | None) -> Reason | None:
        """Return the tests that let a message through in the last step."""
        call = next(iter(self.run.calls_at(process)), None)
        own_id = self._id_in_model(message)
        if call is None or call.log.step != len(self.run.steps):  # the last step could not be repeated
            return None
        first = overtaken and self._id_in_model(overtaken)

        def spares(steps: Sequence[Step]) -> int:
            """Rate a call lower for each time that it delivers the message, unless the overtaken one precedes it."""
            orders = ([*map(id_of, step.delivered)] for step in steps)
            return -sum((order[: order.index(first)] if first in order else order).count(own_id) for order in orders)

        return self._explain_call("admitted", message, call, spares)

    def explain_blocked_send(self, send: RefusedSend) -> Reason | None:
        """Return the tests by which `send` refuses the next message in the last state."""
        call = self.run.offer_send(send.process, send.dests)
        return call and self._explain_call("blocked", id_of(call.input), call, len)

    def _explain_call(self, kind: str, message: MessageId, call: Call, measure: Measure) -> Reason:
        """Return the deciding tests of a call; if there are none, its last test, or else the line that refuses."""
        own_id = self._id_in_model(message)
        if found := find_deciding_tests(self.run, [call], own_id, measure):
            return self._build_reason(kind, message, *found)
        if last := (list_looks(call.log, own_id) or list_tests(call.log))[-1:]:
            return self._build_reason(kind, message, call, last)._replace(is_undecided=True)
        return self._build_reason(kind, message, call, explain_return(call.log) if call.after is None else [])

    def explain_release(self, admission: Reason) -> Reason | None:
        """Return how a message that was delivered wrongly left its sender or a relay, if it had waited there.

        If it has not, but its receiver has made no test, return the tests before its last transmission, if any.
        """
        message, own_id = admission.message, self._id_in_model(admission.message)
        calls = list(list_transmissions(self.run, message, admission.process))
        waited = [call for call in calls if _message_of(call) != own_id]
        for call in waited[-1:] if waited or (admission.conditions and not admission.is_undecided) else calls[:1]:
            found = find_deciding_tests(self.run, [call], own_id, lambda steps: -_count_packets(steps, own_id))
            reason = self._build_reason("released", message, call, found[1] if found else [])
            if waited and (source := find_taking(call.log, own_id)):
                taking = Condition(*quote_statement(source), TAKES, (), 0, source.locate())
                return reason._replace(conditions=(*reason.conditions, taking))
            if found:
                return reason
        return None

    def explain_wait(self, message: MessageId, process: int) -> Reason | None:
        """Return the test that refuses a message in the last state, or after which it last stayed in a buffer."""
        refused = [transit for transit in self.run.steps[-1].waiting if transit.packet.to == process]
        copies = [transit for transit in refused if transit.message == message]
        reason = None if copies else self._explain_buffering(message, process)
        # A buffered message that is never tested may wait for a control message, such as a token.
        offered = copies or [transit for transit in refused if transit.message is None]
        lacks_test = reason is None or reason.kind == "untested"
        if offered and lacks_test and (call := self.run.offer(process, offered[0])):
            own_id = self._id_in_model(message)
            return self._explain_call("refused", message, call, lambda steps: _rate_receipt(steps, own_id))
        return reason

    def _explain_buffering(self, message: MessageId, process: int) -> Reason | None:
        """Return why a message stays in the buffer of a process, or was dropped there; None if no call tells.

        The calls are examined backwards, from the drop or the last state, until one has tested or brought the message.
        """
        own_id, drop = self._id_in_model(message), self._find_drop(message, process)
        calls = [call for call in self.run.calls_at(process) if not drop or call.log.step <= drop[0].step]
        if not drop and has_internal_steps(self.run.model) and (idle := self.run.offer(process, None)):
            calls.insert(0, idle)
        calls = [call for call in calls if call.method not in STATE_METHODS]
        last = next((call for call in calls if drop or list_looks(call.log, own_id) or _brings(call, own_id)), None)
        is_receiver = process != message[0] and any(
            step.message and id_of(step.message) == message and process in step.message.dests for step in self.run.steps
        )

        def advances(steps: Sequence[Step]) -> int:
            is_kept = bool(drop) and any(own_id in list_messages(step.state, with_sets=False) for step in steps)
            is_passed_on = not is_receiver and _count_packets(steps, own_id) > 0
            return max(count_deliveries(steps)[own_id], is_kept) + is_passed_on

        examined = list(takewhile(lambda call: call is not last, calls)) + ([last] if last else [])
        if found := find_deciding_tests(self.run, examined, own_id, advances):
            call, tests = found
            reason = self._build_reason("passed over", message, call, tests)
        elif last:
            call, own_tests = last, list_looks(last.log, own_id)
            tests = (own_tests or list_tests(call.log))[-1:]
            reason = self._build_reason("passed over" if own_tests else "untested", message, call, tests)
        else:
            return None
        return self._add_sequel(reason._replace(drop=drop, is_undecided=bool(tests) and not found), call, tests)

    def _add_sequel(self, reason: Reason, call: Call, tests: Sequence[Evaluation]) -> Reason:
        """Return the reason for a buffered message, with what its process has done since the tests."""
        message = reason.message
        if call.after is None:  # the call ran in the final state, so nothing has happened since
            return reason
        calls = [later for later in self.run.calls if later.log.process == reason.process]
        calls = calls[[later.log for later in calls].index(call.log) :]
        changes = self._find_changes(calls, tests, self._id_in_model(message), with_removal=not reason.drop)
        reason = reason._replace(changes=changes)
        if not tests:
            return reason
        test = tests[0]
        times = self.run.flow.times
        evaluations = (evaluation for later in calls for evaluation in later.log.evaluations)
        repeats = (repeat for repeat in evaluations if repeat.site is test.site and not repeat.iterable)
        is_retested = any(times.get(repeat, 0) > times.get(test, 0) for repeat in repeats)
        is_retested |= self.run.last_gap > call.log.step  # then it may have run again
        return reason._replace(since=self._delivered_since(call, test), is_retested=is_retested)

    def _find_drop(self, message: MessageId, process: int) -> tuple[ChainLine, ...]:
        own_id, calls = self._id_in_model(message), self._list_state_changes(process)
        waiting = {self._id_in_model(held) for held, at in self.run.steps[-1].held if at == process}
        line = find_drop(self.run.model, calls, own_id, waiting)
        return (line,) if line and not self._lives_on(own_id, line.step) else ()

    def _lives_on(self, message: MessageId, step: int) -> bool:
        """Return whether a step has passed a message on in a signal, which is more than an acknowledgement of it."""
        receipts = {later.taken.number: n for n, later in enumerate(self.run.steps, 1) if later.taken}
        for transit in self.run.steps[step - 1].transmitted:
            if message in list_messages(transit.packet):
                calls = self._list_state_changes(transit.packet.to)
                if all(carries_on(call, message) for call in calls if call.step == receipts.get(transit.number)):
                    return True
        return False

    def _list_state_changes(self, process: int) -> list[StateChange]:
        changes = []
        for call in self.run.calls_at(process):
            inputs = () if call.input is None else (call.input,)
            sent = [packet for _, packet in call.packets]
            changes.append(StateChange(call.log.step, process, call.method, inputs, call.before, call.after, sent))
        return changes

    def _build_reason(self, kind: str, message: MessageId, call: Call, tests: Sequence[Evaluation]) -> Reason:
        """Describe the tests, and add their writer chain."""
        own_id, tested = self._id_in_model(message), list_tested(tests)
        arrivals = (earlier for earlier in self.run.calls_at(call.log.process) if _message_of(earlier) == own_id)
        arrival = call if call.refused else next(arrivals, call)
        reads = slice_tests(self.run, call, tested)
        if kind not in ("untested", "blocked") and (call.refused or _message_of(arrival) == own_id):
            # The slice ends at a buffer that holds the header. And a loop over an empty header makes no test at all.
            loops = (one for one in call.log.evaluations if one.site.role == "iterable" and not one.iterable)
            users = [*tested, *filter(self.run.flow.is_empty, loops)]
            headers = find_header(self.run, arrival.input)
            # No value is followed through a step that was not repeated. A test of the message's entry then counts.
            has_gap = self.run.last_gap > arrival.log.step
            is_read = has_gap and any(test.subject and test.subject.message == own_id for test in tested)
            reads.headers[:0] = [header for header in headers if is_read or depends_on(self.run, users, header)]
        conditions, writers = describe_conditions(tests), find_chain(self.run, reads)
        written = {(line.step, line.file, line.line) for line in writers}
        operands = [
            one for one in find_operand_lines(self.run, tested) if (one.step, one.file, one.line) not in written
        ]
        chain = (*operands, *writers)[:MAX_CHAIN_LINES]
        return Reason(kind, message, call.log.process, call.log.step, call.method, conditions, chain=chain)

    def _find_changes(
        self, calls: Sequence[Call], tests: Sequence[Evaluation], message: MessageId, with_removal: bool
    ) -> tuple[ChainLine, ...]:
        """Return the lines that changed what the tests of the first call had read or, `with_removal`, last wrote
        the part that has lost the message. Each part has only its last change, and the latest comes first."""
        reads = sorted(slice_tests(self.run, calls[0], list_tested(tests)).parts, key=lambda read: read.time)
        tested = self.run.flow.times.get(tests[0], 0) if tests else 0
        changes: dict[Path, ChainLine] = {}
        for call in reversed(calls):
            after = call.before if call.after is None else call.after
            for path, link in reversed(list_assigned(self.run, call)):
                old, new = format_part(call.before, path), format_part(after, path)
                # Two parts overlap if one path begins with the other, as `clock` and `clock[2]` do.
                overlapping = [read for read in reads if path[: len(read.path)] == read.path[: len(path)]]
                if call is calls[0] and any(read.inputs for read in overlapping):  # it was also written before the test
                    old = next((read.shown for read in reversed(overlapping) if read.path == path), "")
                    new = shorten(new, MAX_VALUE_LENGTH)
                is_buffer = _holds(call.before, path[:1], message) or _holds(after, path[:1], message)
                is_removal = _holds(call.before, path, message) and not _holds(after, (), message)
                # A change of the buffer matters only if it takes this message out of the state.
                is_relevant = (with_removal and is_removal) or (bool(overlapping) and not is_buffer)
                if link.time > tested and old != new and is_relevant:
                    name = name_part(after, path, first_index=0) or "state"
                    old, new = shorten_pair(old, new, MAX_CHANGE_LENGTH)
                    change = f"changed {name} from {old} to {new}" if old else f"set {name} to {new}"
                    changes.setdefault(path, describe_link(link)._replace(value=change))
        return tuple(changes.values())[:MAX_CHANGES]

    def _id_in_model(self, message: MessageId) -> MessageId:
        """Return the id that a message has for the model, whose numbers begin anew after a restart."""
        packets = (t.packet for step in self.run.steps for t in step.transmitted if t.message == message)
        return next((id_of(p.message) for p in packets if isinstance(p, Packet)), message)

    def _deliveries(self, number: int) -> list[Delivery]:
        """Return (message, process) for each delivery in step `number`, counted from 1."""
        return [(id_of(message), at) for message, at in self.run.steps[number - 1].deliveries]

    def _delivered_since(self, call: Call, test: Evaluation) -> tuple[MessageId, ...]:
        """Return the messages that the process of `call` has delivered after evaluating `test`.

        A delivery in the same call counts only if the call tested that message after `test`.
        """
        step, rest = call.log.step, call.log.evaluations[test.time :]
        tested = {one.subject.message for one in rest if one.subject and one.site.role in DECISIONS}
        in_call = [copy for copy in self._deliveries(step) if copy[0] in tested]
        later = [copy for number in range(step + 1, len(self.run.steps) + 1) for copy in self._deliveries(number)]
        return tuple(message for message, at in (*in_call, *later) if at == call.log.process)


def _message_of(call: Call) -> MessageId | None:
    """Return the message that a call sends or receives."""
    message = call.input.message if isinstance(call.input, Packet) else call.input
    return id_of(message) if isinstance(message, Message) else None


def _brings(call: Call, message: MessageId) -> bool:
    """Return whether a call has brought a message to its process, so that no earlier one can have tested it."""
    return _message_of(call) == message and not holds_message(encode(call.before), message)


def _count_packets(steps: Sequence[Step], message: MessageId) -> int:
    """Count the packets and signals with a message."""
    return sum(message in list_messages(packet) for step in steps for packet in step.packets)


def _rate_receipt(steps: Sequence[Step], message: MessageId) -> int:
    """Return 0 for a refusal, 2 for a delivery of the message, and 1 for any other step."""
    return bool(steps) + (message in count_deliveries(steps))


def _holds(state: object, path: Path, message: MessageId) -> bool:
    """Return whether a message occurs in a part of a state."""
    for key in path:
        state = parts_of(state).get(key)
    return holds_message(encode(state), message)
