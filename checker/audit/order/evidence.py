"""Decide whether an audit that found no violation may say "holds", and if it compared nothing, explain why.

Ordered pairs are the evidence for "holds". A log without one could not have shown a violation, so its audit is
incomplete. The only exceptions are small, complete logs that really have no such pair.

Example: with `--key id`, only messages with the same `id` must be in order. If every message has its own id, nothing is
compared. `find_cause` then returns "distinct-keys" for that execution. `Evidence` collects the pairs and causes of all
executions, and its `check` gives "incomplete" with the advice in `CAUSES`.

To find the cause, the pairs are counted again with fewer restrictions, until some appear.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from precede.checker.support.verdicts import CheckedVerdict, Verdict, require_evidence
from ..execution import Array
from ..handlers.handler_order import Handlers, OrderCheck
from ..handlers.ordered_pairs import CausalOrder, OrderingGroups, build_flow, combine
from ..tables import shorten

MAX_EXCUSED_MESSAGES = 20
"""The most messages of a log that may hold without a pair. In a longer log without any causality, every message has a
sender of its own, which more likely means that the wrong field was taken for the process."""


class Cause(NamedTuple):
    """Why an execution has no ordered pair, and what the user can do about it."""

    reason: str  # it may mention `{key}`, the field of --key
    remedy: str
    hides_pairs: bool = False
    """Whether a consumer does get causally ordered messages, but they were all left out. Then the audit is incomplete,
    however many pairs the other executions have."""
    excuse: str = ""  # why the log may hold although nothing was compared; empty if it may not


JOIN_EXECUTIONS = "if the executions are parts of one run, join them with --together NAME or --field execution="
CAUSES = {
    "distinct-keys": Cause(
        "no two messages have the same `{key}`",
        "give --key a field that related messages share, such as the id of an order, or leave it out",
        hides_pairs=True,
    ),
    "keyless": Cause(
        "the messages that had to be in order lack `{key}`",
        "give --key a field that they have, or leave it out",
        hides_pairs=True,
    ),
    "unordered-keys": Cause(
        "the messages with the same `{key}` are not causally related, or go to different consumers",
        "give another --key, or leave it out",
        hides_pairs=True,
    ),
    "processes": Cause(
        "the messages with the same `{key}` go to different processes",
        "if these are replicas of one consumer, name it with --field group=NAME",
        hides_pairs=True,
    ),
    "replicas": Cause(
        "the causally ordered messages go to different replicas of their consumer",
        "give --key FIELD to compare across replicas",
        hides_pairs=True,
    ),
    "failed": Cause(
        "of each two causally ordered messages, one failed in every attempt",
        "give --attempt last to count failed attempts",
        hides_pairs=True,
    ),
    "concurrent": Cause(
        "the messages come from concurrent requests, so they have no order",
        "audit a log in which one request sends several messages",
        hides_pairs=True,
    ),
    "batches": Cause(
        "the messages were sent or handled in one batch, which has no order",
        "record a span for each message",
        hides_pairs=True,
    ),
    "unhandled": Cause(
        "messages are received, but no span shows that they are handled",
        "add the missing process spans (are they sampled, or in another file?)",
    ),
    "unmatched": Cause("consumer spans have no producer", "add the producers' spans, and link the consumers' to them"),
    "undelivered": Cause(
        "messages are sent, but the log does not show them delivered",
        "add the consumers' logs with --together NAME",
    ),
    "local": Cause(
        "each message is delivered only by its own sender",
        "name the field that tells processes apart with --field process=NAME",
    ),
    "different-consumers": Cause("no consumer gets two causally ordered messages", "audit a log in which one does"),
    "many-senders": Cause(
        "no two messages are causally related, since each has a sender of its own",
        "if some senders are one process, name it with --field process=NAME",
    ),
    "clocked-exchange": Cause(
        "no process gets two causally ordered messages in one execution",
        JOIN_EXECUTIONS,
        excuse="the log is complete and no process gets two causally ordered messages",
    ),
    "unrelated": Cause(
        "no execution has two causally related messages",
        JOIN_EXECUTIONS,
        excuse="the log is complete and no two of its messages are causally related",
    ),
}
"""The causes by their codes in the JSON field `why_no_pairs`. The more specific ones come first."""
UNKNOWN_CAUSE = Cause(
    "no consumer gets two causally ordered messages within --window",
    "give a larger --window, or audit the log without --follow",
)
"""The cause if --follow has seen only a part of the log at a time, so that no better one is known."""


def find_cause(handlers: Handlers, check: OrderCheck, by_clocks: bool) -> str | None:
    """Return the code in `CAUSES` for a check without an ordered pair; None if it has a pair, or no delivery at all.

    `by_clocks` says that the messages were inferred from vector clocks, and not from ids.
    """
    if check.pairs or not len(handlers.attempts):
        return None
    execution, paired = handlers.execution, handlers.paired
    # The check gives the sends of a batch no order. This flow keeps that of the log, so that their pairs show.
    flow = build_flow(
        handlers.order.events, execution.process, execution.message, handlers.role, paired.send, paired.position
    )
    return find_cause_in(handlers, check, flow, by_clocks)


def find_cause_in(handlers: Handlers, check: OrderCheck, flow: CausalOrder, by_clocks: bool) -> str:
    """Like `find_cause`, for a check that has deliveries but no pair, given the causal order of its messages."""
    return _find_hiding_cause(handlers, check, flow) or _find_absence_cause(handlers, check, flow, by_clocks)


def _find_hiding_cause(handlers: Handlers, check: OrderCheck, flow: CausalOrder) -> str | None:
    """Return why the causally ordered messages of a consumer were left out; None if no consumer has any."""
    per_key = bool(handlers.rules.key)
    events = handlers.choose(per_key, last=False)  # one attempt for each message and receiver
    message, consumer = handlers.execution.message[events], handlers.consumer[events]
    if check.not_compared.get("processes"):
        return "processes"
    # Narrow the groups step by step, as the check does. The step at which the pairs vanish is the cause.
    if per_key:
        if not _has_pairs(flow, message, consumer):
            return None
        key = handlers.key_of_message[message]
        has_key = key >= 0
        if not _has_pairs(flow, message[has_key], combine(consumer, key)[has_key]):
            return _blame_key(handlers.key_of_message[np.unique(message)])
    elif not _has_pairs(flow, message, handlers.execution.process[events]):
        return "replicas" if _has_pairs(flow, message, consumer) else None
    # The check's own groups have pairs, so it has dropped them for one of three reasons.
    return next((cause for cause in ("failed", "concurrent") if check.not_compared.get(cause)), "batches")


def _blame_key(key: Array) -> str:
    """Return why no two ordered messages share a key. `key` numbers the key of each delivered message (-1: none)."""
    known = key[key >= 0]
    if len(known) > 1 and len(np.unique(known)) == len(known):
        return "distinct-keys"
    return "keyless" if len(known) < len(key) else "unordered-keys"


def _find_absence_cause(handlers: Handlers, check: OrderCheck, flow: CausalOrder, by_clocks: bool) -> str:
    """Return why the log shows no consumer that gets two causally ordered messages."""
    execution, omitted = handlers.execution, check.not_compared
    # First the signs that the log lacks something. "unconsumed" counts the sends that nobody delivers.
    for cause in ("unhandled", "unmatched"):
        if omitted.get(cause):
            return cause
    lost, _ = handlers.find_undelivered()
    if omitted.get("unconsumed") or omitted.get("failed") or len(lost):
        return "undelivered"
    delivered = execution.message[handlers.attempts]
    if (handlers.sender[delivered] == execution.process[handlers.attempts]).all():
        return "local"
    messages = np.unique(delivered)
    is_small = len(messages) <= MAX_EXCUSED_MESSAGES
    if not _has_pairs(flow, messages, np.zeros_like(messages)):  # not even with all messages in one group
        return "unrelated" if is_small else "many-senders"
    # Vector clocks count every event, and each receipt was checked against them. So a short exchange of requests and
    # replies, the usual first example of such a log, provably hides no delivery. Ids alone cannot show that.
    has_clocks = by_clocks or handlers.table["clock"].null_count < handlers.table.num_rows
    return "clocked-exchange" if has_clocks and is_small else "different-consumers"


def _has_pairs(flow: CausalOrder, message: Array, group: Array) -> bool:
    """Return whether two causally ordered messages share a group. `message[i]` is in the group number `group[i]`."""
    return OrderingGroups(flow, message, group).count_pairs() > 0


def hides_pairs(cause: str | None) -> bool:
    """Return whether a result of `find_cause` makes its execution incomplete."""
    return cause is not None and CAUSES[cause].hides_pairs


@dataclass
class Evidence:
    """What an audit has compared, summed over its executions."""

    key: str | None = None  # the field of --key
    logs: int = 1  # the number of files
    pairs: int = 0  # the ordered pairs that were compared
    executions: int = 0
    executions_without_pairs: int = 0
    first_execution: dict[str, str] = field(default_factory=dict)
    """For each cause that occurred, the first execution by name that has it."""
    is_partial: bool = False
    """Whether only parts of the executions were analysed at a time, as in the window of --follow."""

    def add(self, execution: str, pairs: int, cause: str | None) -> None:
        """Count an execution, with its result of `find_cause`."""
        self.pairs += pairs
        self.executions += 1
        if cause is not None:
            self.executions_without_pairs += 1
            self.first_execution[cause] = min(execution, self.first_execution.get(cause, execution))

    @property
    def _main_code(self) -> str | None:
        """The most specific cause that occurred."""
        return next((code for code in CAUSES if code in self.first_execution), None)

    @property
    def excuse(self) -> str:
        """Why the audit may hold without a pair; empty if it has pairs, or if it may not."""
        # A log with several executions may be one run, cut up by a field such as `run` that differs in every message.
        is_cut_up = self.is_partial or self.executions > self.logs
        if self.pairs or is_cut_up or self._main_code is None:
            return ""
        return CAUSES[self._main_code].excuse

    def check(self) -> CheckedVerdict:
        """Return the verdict of an audit that found neither a violation nor a problem."""
        if self.excuse:
            return CheckedVerdict(Verdict.HOLDS)
        code = self._main_code
        if self.is_partial and not hides_pairs(code):
            code = None  # what a window lacks may be just outside it
        cause = CAUSES[code] if code else UNKNOWN_CAUSE
        reason, evaluated = cause.reason.format(key=shorten(self.key or "")), self.pairs
        # One execution with hidden pairs outweighs the pairs of all others. `require_evidence` says "incomplete" for 0.
        if code and cause.hides_pairs and self.executions > 1 and not self.is_partial:
            reason, evaluated = f"in {shorten(self.first_execution[code])}, {reason}", 0
        return require_evidence(Verdict.HOLDS, evaluated, reason=reason, remedy=cause.remedy)
