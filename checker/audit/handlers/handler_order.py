"""The input and the result of the checks of order: `Handlers` has a run's attempts, and `OrderCheck` the findings."""

from copy import copy as shallow_copy
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import find_firsts, is_true, read_numbers, take_or
from ..execution import Array, Execution, dictionary_encode, has_values
from ..matching.message_pairs import DELIVERED_TWICE, EventOrder, Pairing, find_arrival_loggers, order_by_roles
from ..readers.fields import is_partition
from ..readers.times import units_per_second
from ..tables import DELIVER, OTHER, RECEIVE, UNHANDLED, UNMATCHED
from . import ordered_pairs
from .concurrency import Order, split_threads
from .consumers import NumberedNames, find_consumers
from .ordered_pairs import CausalFlow, CausalOrder, OrderingGroups, Weights, combine

HAS_EARLY = "a delivery is early"
"""The log question (see `scope`) that decides whether concurrent requests must be told apart."""
DEFAULT_SKEW = 0.1
"""By how many seconds the clocks of two processes may differ, unless the user says otherwise."""


class OrderRules(NamedTuple):
    """The options that say what must be in order."""

    key: str | None = None  # the field of --key; without one, each process must be in order as a whole
    attempt: str = "successful"  # which attempt of a message counts: the "first", "last" or first "successful" one
    skew: float = DEFAULT_SKEW  # in seconds
    order: str | None = None  # what orders the events of a process: "lines", "time", or None if both must agree
    has_row_order: bool = True  # whether lines order the events with equal times; the rows of a Spark DataFrame do not
    merges: bool = False  # with the order "time": whether each file keeps the order of its lines
    mixes_zones: bool = False  # whether some times have a zone, and others have none
    keeps_processes: bool = False  # whether the user has said that no two processes are one


class Pairs(NamedTuple):
    """Pairs of a delivery `event` and another `message`, with that one's delivery `other` (-1: it has none)."""

    event: Array = np.zeros(0, np.int64)
    other: Array = np.zeros(0, np.int64)
    message: Array = np.zeros(0, np.int64)

    def select(self, which: Array) -> Pairs:
        """Return the pairs that a mask or a list of indices selects."""
        return Pairs(*(column[which] for column in self))

    def without(self, *events: Array) -> Pairs:
        """Return the pairs whose `event` is in none of these arrays."""
        return self.select(~np.isin(self.event, np.concatenate(events)))


def join_pairs(*parts: Pairs) -> Pairs:
    """Join lists of pairs. Only the first pair of each event is kept, and they are sorted by event."""
    joined = Pairs(*map(np.concatenate, zip(*parts, strict=True)))
    return joined.select(find_firsts(joined.event))


@dataclass
class OrderCheck:
    """The result of one check."""

    pairs: int = 0  # how many ordered pairs were compared
    early: Pairs = field(default_factory=Pairs)
    early_fifo: Pairs = field(default_factory=Pairs)  # the early ones that overtake a message of the same sender
    races: Pairs = field(default_factory=Pairs)
    undecided: Pairs = field(default_factory=Pairs)
    skipped: Pairs = field(default_factory=Pairs)  # deliveries with a predecessor that is never handled there
    concurrent: Pairs = field(default_factory=Pairs)  # early only if concurrent requests, or equal times, have an order
    not_compared: dict[str, int] = field(default_factory=dict)  # how much was left out, by cause
    uses_clocks: bool = False  # whether the times of different processes were compared
    reversed: Pairs = field(default_factory=Pairs)
    """Deliveries ahead of a much older message of their key that is no causal predecessor (see `unordered_pairs`)."""


def find_attempts(execution: Execution, paired: Pairing) -> Array:
    """Return the events that deliver a message to the application, including the repeated ones."""
    # `role` says how the audit counts an event, and `fault` why it does not count it.
    is_again = paired.fault == DELIVERED_TWICE
    if is_again.any():  # a repeated receipt is no attempt at a process that logs its deliveries separately
        logs_both = find_arrival_loggers(execution, paired)[execution.process]
        is_again &= ~((execution.kind == RECEIVE) & logs_both)
    return np.flatnonzero((paired.role == DELIVER) | is_again)


class Handlers:
    """The attempts of one recorded run, with all that the checks need to know about them. Nothing changes later.

    On Spark, a subclass stands for a partition, and `execution.scope` answers for the whole run.
    """

    execution: Execution
    table: pa.Table  # the same events, as rows of `tables.EVENTS`
    paired: Pairing  # links each message to its send, copies and deliveries
    attempts: Array  # the events that deliver a message
    calls: Array  # those that deliver a request or reply instead
    order: EventOrder  # one that respects causality
    flow: CausalFlow  # the sends and deliveries in that order
    causality: CausalOrder  # the order that the checks use: `flow`, or see `with_threads`
    # For each event:
    role: Array  # SEND, DELIVER or neither; every attempt carries causality, also one that does not count
    failed: Array
    is_call: Array
    position: Array  # its index within its process; the members of an unordered batch share one
    start: Array  # when its handler ran, in the log's unit
    end: Array
    uses_lines: bool  # whether these two are only the ranks of the lines
    consumer: Array  # an index into `consumers`
    key_of_event: Array  # an index into `key_names`, or -1
    # For each message:
    sender: Array
    key_of_message: Array  # an index into `key_names`, or -1
    topic: Array  # an index into `topics`, or -1

    def __init__(
        self, execution: Execution, table: pa.Table, paired: Pairing, failed: Array, rules: OrderRules
    ) -> None:
        """`failed` marks the attempts that are known to have failed, besides those that `table` marks."""
        self.execution, self.table, self.paired, self.rules = execution, table, paired, rules
        self.has_ends, self.has_batches = has_values(table, "end"), has_values(table, "batch")
        self.has_spans = has_values(table, "sequence")  # only spans fill this column
        self.names_consumers = has_values(table, "group", "service")  # whether the log says which are replicas
        self.unit = units_per_second(np.fmax.reduce(execution.time, initial=0))  # 1000 for milliseconds
        self.failed, self.is_call = failed | is_true(table["failed"]), is_true(table["call"])
        self._order_attempts(find_attempts(execution, paired))
        self._number_keys_and_topics()
        self.consumer, self.consumers = self._find_consumers()

    def _order_attempts(self, deliveries: Array) -> None:
        """Find the causal order of all deliveries, and when their handlers ran. Drop those that a cycle blocks."""
        execution, paired = self.execution, self.paired
        self._mark_failures(deliveries)
        self.role = paired.role.copy()
        self.role[deliveries] = DELIVER
        self.order = order_by_roles(execution, self.role)
        deliveries = deliveries[self.order.rank[deliveries] >= 0]
        self.attempts, self.calls = deliveries[~self.is_call[deliveries]], deliveries[self.is_call[deliveries]]
        self.start, self.end = self._find_intervals(deliveries)
        self.position = self._tie_batches() if self.has_batches else paired.position
        self.causality = self.flow = ordered_pairs.build_flow(
            self.order.events, execution.process, execution.message, self.role, paired.send, self.position
        )
        self.sender = self.flow.sender

    def _number_keys_and_topics(self) -> None:
        self.key_names, self.key_of_event = dictionary_encode(self.table["key"])
        self.key_of_message = self._number_messages(self.key_of_event)
        channels, channel_of_event = dictionary_encode(self.table["channel"])
        without_partitions = pc.replace_substring_regex(channels, r"/\d+$", "")
        self.topics, topic_of_channel = dictionary_encode(without_partitions)
        self.topic = take_or(topic_of_channel, self._number_messages(channel_of_event), -1)

    @property
    def is_plain(self) -> bool:
        """Whether all deliveries are single, instant and successful, so that `early_deliveries` can check them."""
        is_repeated = (self.paired.fault[self.attempts] == DELIVERED_TWICE).any()
        return not (self.has_ends or self.has_batches or len(self.calls) or is_repeated or self.failed.any())

    def _find_consumers(self) -> tuple[Array, list[str]]:
        topic, key = NumberedNames(self.topics, self.topic), NumberedNames(self.key_names, self.key_of_message)
        return find_consumers(self.execution, self.table, self.attempts, ~self.failed[self.attempts], topic, key)

    def _find_intervals(self, attempts: Array) -> tuple[Array, Array]:
        """Return when each event starts and ends. With --order lines, a line of a single file may stand for a time."""
        time, scope = self.execution.time, self.execution.scope
        self.uses_lines = False
        if self.has_ends:
            return time, np.fmax(time, self.table["end"].to_numpy())
        has_ordered_lines = self.rules.order == "lines" and (self.execution.file == self.execution.file[0]).all()
        if has_ordered_lines and scope.any("a delivery has no time", np.isnan(time[attempts]).any()):
            time, self.uses_lines = scope.rank_events(len(time)).astype(np.float64), True
        return time, time

    def _mark_failures(self, attempts: Array) -> None:
        """Apply each line that only says that a message failed to the last attempt before it at its process."""
        execution = self.execution
        lines = np.flatnonzero(self.failed & (execution.kind == OTHER) & (execution.message >= 0))
        self.failed &= (execution.kind == DELIVER) | (execution.kind == RECEIVE)
        if len(lines):
            events = np.union1d(lines, attempts)
            # Sort attempts and failure lines by (process, message), so that a line directly follows its attempt.
            copy = combine(execution.process[events], execution.message[events])
            by_copy = np.argsort(copy, kind="stable")
            earlier, later = events[by_copy[:-1]], events[by_copy[1:]]
            is_same_copy = np.diff(copy[by_copy]) == 0
            self.failed[earlier[is_same_copy & (execution.kind[later] == OTHER)]] = True

    def _tie_batches(self) -> Array:
        """Return the position of each event in its process; the sends or deliveries of a batch share the first."""
        batch, position = read_numbers(self.table, "batch"), self.paired.position.copy()
        events = np.flatnonzero(batch >= 0)
        _, first, inverse = np.unique(
            combine(batch[events], self.execution.kind[events]), return_index=True, return_inverse=True
        )
        position[events] = position[events[first]][inverse]
        return position

    def _number_messages(self, numbers: Array) -> Array:
        """Given a number for each event (-1: none), return each message's: that of its send, else of a delivery."""
        of_message, send = np.full(len(self.paired.send), -1), self.paired.send
        if numbers.max(initial=-1) < 0:
            return of_message
        for events in (self.attempts[::-1], send[send >= 0]):  # the last assignment to a message wins
            events = events[numbers[events] >= 0]
            of_message[self.execution.message[events]] = numbers[events]
        return of_message

    def find_other_keys(self) -> Array:
        """Return, for each message with several keys, its first event whose key is not that of the message."""
        execution = self.execution
        is_receipt = np.isin(execution.kind, (DELIVER, RECEIVE)) & (execution.message >= 0)
        events = np.flatnonzero(is_receipt & (self.key_of_event >= 0))
        message = execution.message[events]
        identity = np.arange(len(self.key_names))
        if is_partition(self.rules.key or ""):
            # Such a key is "topic/number", and the two ends may name the topic differently, as exchange and queue.
            _, identity = dictionary_encode(pc.replace_substring_regex(self.key_names, r"^.*/", ""))
        message_key, event_key = self.key_of_message[message], self.key_of_event[events]
        differs = (message_key >= 0) & (identity[event_key] != identity[message_key])
        firsts = find_firsts(message[differs])
        return self.select_own(np.sort(events[differs][firsts]))

    def with_keys_in_lower_case(self) -> Handlers | None:
        """Return the same handlers, with one key for all that differ only in case; None if no two keys do."""
        keys, numbers = dictionary_encode(pc.utf8_lower(self.key_names))
        if len(keys) == len(self.key_names):
            return None
        handlers = shallow_copy(self)
        handlers.key_names, handlers.key_of_message = keys, take_or(numbers, self.key_of_message, -1)
        return handlers

    @cached_property
    def contradiction(self) -> float:
        """The most seconds by which a delivery is stamped before its send; the clocks differ by that much."""
        attempts = np.concatenate([self.attempts, self.calls])
        sends = self.paired.send[self.execution.message[attempts]]
        lead = float(np.fmax.reduce(self.start[sends] - self.start[attempts], initial=0))
        return float(self.execution.scope.maximum("the lead of a delivery", lead)) / self.unit

    @property
    def skew(self) -> float:
        """The tolerance between two processes in the log's unit; infinite if their times cannot be compared."""
        largest = self.execution.scope.maximum("the largest time", np.fmax.reduce(np.abs(self.start), initial=0))
        if self.uses_lines:
            return np.inf if self.contradiction else 0.0
        if self.contradiction > self.rules.skew or self.rules.mixes_zones:
            return np.inf
        # Times since 1970 are coarse as floats. A gap of exactly --skew must not be decided by their rounding.
        rounding = 2 * np.spacing(largest) if self.rules.skew else 0
        return float(self.rules.skew * self.unit + rounding)

    def choose(self, per_key: bool, *, last: bool | None = None) -> Array:
        """Return the attempt that counts for each message at each consumer, or without `per_key` at each process.

        That is the first or the `last` one, by default as --attempt says. With --attempt successful, it is chosen among
        the successful ones if there are any.
        """
        events, execution = self.attempts, self.execution
        if self.rules.attempt == "successful" and self.failed[events].any():
            copy = combine(self.consumer[events], execution.message[events])  # one number for each such pair
            # Drop the failed attempts, except for a message that never succeeds at this consumer.
            events = events[~self.failed[events] | ~np.isin(copy, copy[~self.failed[events]])]
        has_times = execution.scope.all("attempts have times", np.isfinite(self.start[events]).all())
        if np.bincount(execution.message[events]).max(initial=0) < 2:  # no message has two attempts
            return events
        if per_key and has_times:  # only times order the attempts of different replicas
            events = events[np.argsort(self.start[events], kind="stable")]
        takes_last = self.rules.attempt == "last" if last is None else last
        events = events[::-1] if takes_last else events
        receiver = self.consumer[events] if per_key else combine(self.consumer[events], execution.process[events])
        return np.sort(events[find_firsts(combine(receiver, execution.message[events]))])

    def choose_last_if_different(self, chosen: Array, per_key: bool) -> Array | None:
        """Return the last attempts; None if they are the `chosen` ones."""
        last = self.choose(per_key, last=True)
        return None if self.execution.scope.all("each message succeeds once", np.array_equal(last, chosen)) else last

    def select_own(self, events: Array) -> Array:
        """Return the events on which this check reports. Only a partition has others."""
        return events

    def find_latest_times(self) -> Array:
        """Return the latest time in the causal past of each message."""
        return ordered_pairs.find_latest_times(self.flow, self.execution.time)

    def count_all_pairs(self, group: Array) -> int:
        """Return the number of pairs, ordered or not, within ordering groups that are numbered from 0."""
        sizes = np.bincount(group)
        return int((sizes * (sizes - 1) // 2).sum())

    def build_pairs(self, events: Array, latest: Array) -> Pairs:
        """Pair each `events[i]` with `events[latest[i]]`, except where `latest[i]` is -1."""
        others = events[latest[latest >= 0]]
        return Pairs(events[latest >= 0], others, self.execution.message[others].astype(np.int64))

    def build_groups(self, events: Array, group: Array, are_batches: bool = False) -> OrderingGroups:
        """Return the messages of `events`, each in its `group`, ready for the search of predecessors."""
        message = self.execution.message[events]
        return OrderingGroups(self.causality, message, group, self.sender, self._weigh(events, are_batches))

    def _weigh(self, events: Array, are_batches: bool) -> Weights | None:
        """Return how the events count in ordered pairs; None if each counts once, as it does outside a partition."""
        return None

    def split_failures(self, events: Array) -> tuple[Array, Array]:
        """Return the events that count as deliveries, and those that do not because they failed."""
        is_failed = self.failed[events] & (self.rules.attempt == "successful")
        return events[~is_failed], events[is_failed]

    def find_overtakers(self, events: Array, group: Array, missing: Array, missing_group: Array) -> Pairs:
        """Return the `events` that overtake a message which is never handled in their ordering `group`.

        `missing` are those unhandled messages, and `missing_group` has the ordering group that lacks each.
        """
        if not len(missing):
            return Pairs()
        # The missing messages join the groups with a higher value, so that one of them is found if it precedes.
        message = np.concatenate([self.execution.message[events], missing])
        is_missing = np.arange(len(message)) >= len(events)
        dense = ordered_pairs.renumber(np.concatenate([group, missing_group]))
        latest, _ = OrderingGroups(self.causality, message, dense, self.sender).find_latest(is_missing)
        latest = latest[: len(events)]
        overtakes = latest >= len(events)
        return Pairs(events[overtakes], np.full(overtakes.sum(), -1), message[latest[overtakes]].astype(np.int64))

    def find_undelivered(self) -> tuple[Array, Array]:
        """Return the message and the destination of each copy that is never delivered."""
        paired = self.paired
        copies = np.flatnonzero(paired.delivered < 0)
        message = paired.message_of[copies]
        # `Pairing` reserves room for more copies than a message may turn out to have.
        is_used = (paired.copy_start[message] <= copies) & (copies < paired.copy_end[message])
        copies = copies[is_used & (self.order.rank[paired.send[message]] >= 0)]
        return paired.message_of[copies], paired.to[copies]

    def record_omissions(self, check: OrderCheck, events: Array, group: Array) -> None:
        """Count what is not compared: pairs within an unordered batch, and those of `count_unpaired`."""
        if self.has_batches:
            batches = self.build_groups(events, combine(group, self.position[events]), are_batches=True)
            check.not_compared["batches"] = batches.count_pairs()
            check.pairs -= check.not_compared["batches"]
        check.not_compared |= self.count_unpaired()

    def count_unpaired(self) -> dict[str, int]:
        """Count the spans that consume a message without a known send or only fetch it, and the unconsumed sends."""
        sent = self.paired.send[(self.paired.send >= 0) & (self.paired.copy_end == self.paired.copy_start)]
        words = {"unmatched": UNMATCHED, "unhandled": UNHANDLED}
        counts = {cause: pc.sum(pc.equal(self.table["word"], word)).as_py() or 0 for cause, word in words.items()}
        return counts | {"unconsumed": int((~self.is_call[sent]).sum())}

    def has_early(self, check: OrderCheck, name: str) -> bool:
        """Return whether the check `name` finds an early delivery anywhere in the run."""
        return self.execution.scope.any(f"{HAS_EARLY}: {name}", len(check.early.event))

    def share_races(self, check: OrderCheck, name: str) -> None:
        """Exchange the races of the check `name` with the other partitions, if there are any."""

    def with_threads(self, order: Order) -> Handlers:
        """Return the same handlers, with no order between concurrent requests of a process (see `concurrency`)."""
        handlers = shallow_copy(self)
        handlers.causality = split_threads(self.flow, self.table, order)
        return handlers

    def select_overtaking(self, pairs: Pairs) -> Pairs:
        """Return the pairs of one process in which `event` comes before `other`."""
        return pairs.select(self.position[pairs.other] > self.position[pairs.event])

    def are_overlapping(self, first: Array, second: Array) -> Array:
        """Return whether each handler in `first` started before the one in `second`, at its process, and still ran."""
        is_running = (self.end[first] > self.start[second]) & (self.end[first] > self.start[first])
        return is_running & (self.position[first] < self.position[second])  # type: ignore[no-any-return]
