"""Decide who is a process and who is a consumer.

A *process* is one replica of a service; its events are in one order. A *consumer* is a set of processes that share the
work of handling messages: a consumer group, or else the replicas of a service.

Example: worker-1 and worker-2 each handle about half of the messages of a topic, so they are one consumer, "worker",
and --key compares deliveries across them. If both handle every message, they are two subscribers of a broadcast, and
each is a consumer.
"""

import re
from collections import defaultdict
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import find_firsts, take_or_null
from ..execution import Array, Execution, dictionary_encode, has_values
from ..matching.message_ids import replace_column
from ..scope import Label, Scope
from .ordered_pairs import combine

REPLICA_SUFFIX = re.compile(r"(?:-[0-9a-z]{6,10}-[0-9a-z]{5}|[-_.#/ ]?\d{1,10})$")
"""The end of a replica's name: a number, or the hashes of a Kubernetes pod."""
PEER_NAMES = ("node", "process", "proc", "peer", "site", "rank", "host", "actor")


class NumberedNames(NamedTuple):
    """Topics or keys: the distinct `names`, and for each message or attempt the `number` of its name (-1: none)."""

    names: pa.Array
    number: Array

    def select(self, entries: Array) -> NumberedNames:
        """Return those of some entries."""
        return NumberedNames(self.names, self.number[entries])

    def label(self, owner: Array, entries: Array) -> list[Label]:
        """Return the `owner`, such as a service, and the name of some entries."""
        names = take_or_null(self.names, self.number[entries])
        return list(zip(owner[entries].tolist(), names.to_pylist(), strict=True))


def split_replicas(table: pa.Table) -> pa.Table:
    """Add the namespace and the instance to the process names of `EVENTS` rows, for the services that have several.

    For example, the service "mail" with the instances a and b becomes the processes "mail/a" and "mail/b".
    """
    for column in ("namespace", "instance"):
        if not has_values(table, column):
            continue
        counts = table.group_by("process").aggregate([(column, "count_distinct")])
        services = counts["process"].filter(pc.greater(counts[f"{column}_count_distinct"], 1)).combine_chunks()
        if not len(services):
            continue
        is_split = pc.is_in(table["process"], services)
        if column == "namespace":
            table = _join_names(table, "service", is_split, ("namespace", "service"))
            table = _join_names(table, "process", is_split, ("namespace", "process"))
        else:
            table = replace_column(table, "service", pc.coalesce(table["service"], table["process"]))
            table = _join_names(table, "process", is_split, ("process", "instance"))
        table = _drop_destinations(table, services)
    return table


def _join_names(table: pa.Table, column: str, is_chosen: pa.ChunkedArray, parts: tuple[str, str]) -> pa.Table:
    """Set `column` to "first/second", from the columns `parts`, in the chosen rows that have both."""
    joined = pc.binary_join_element_wise(*(table[part] for part in parts), "/")
    return replace_column(table, column, pc.coalesce(pc.if_else(is_chosen, joined, None), table[column]))


def _drop_destinations(table: pa.Table, services: pa.Array) -> pa.Table:
    """Forget the destinations of each send to one of the services, since they do not say which replica will get it."""
    lists, names_service = table["destinations"].combine_chunks(), np.zeros(table.num_rows, bool)
    names_service[np.asarray(pc.list_parent_indices(lists).filter(pc.is_in(pc.list_flatten(lists), services)))] = True
    if not names_service.any():
        return table
    return replace_column(table, "destinations", lists.take(pa.array(np.arange(table.num_rows), mask=names_service)))


def find_consumers(
    execution: Execution, table: pa.Table, attempts: Array, succeeded: Array, topic: NumberedNames, key: NumberedNames
) -> tuple[Array, list[str]]:
    """Return the consumer number of each event, and the name of each consumer.

    `execution` and `table` have the same events, as arrays and as `EVENTS` rows. `attempts` lists the delivery events,
    and `succeeded` is a mask of that list. `topic` and `key` have an entry for each message. A group is a consumer
    group that the log names, as in Kafka.
    """
    process, message = execution.process[attempts], execution.message[attempts]
    processes, topic, key = execution.processes.to_pylist(), topic.select(message), key.select(message)
    # 1. By default the consumer is the service. The consumers are numbered: the services, the processes, the groups.
    services, service_of = _find_services(execution, table)
    is_alone = (np.bincount(service_of)[service_of] == 1) & (not has_values(table, "service"))
    # 2. A process without replicas, or one that gets a broadcast, is its own consumer.
    consumer = np.where(is_alone, len(services) + np.arange(len(processes)), service_of)[execution.process]
    if len(services) < len(processes):
        is_broadcast = _find_broadcasts(execution.scope, service_of[process], process, message, succeeded, topic, key)
        consumer[attempts[is_broadcast]] = len(services) + process[is_broadcast]
    names = [*services, *processes]
    # 3. A consumer group in the log overrides both.
    if has_values(table, "group"):
        group = NumberedNames(*dictionary_encode(table["group"])).select(attempts)
        number, groups = _find_groups(execution.scope, group, service_of[process], topic)
        consumer[attempts[number >= 0]] = len(names) + number[number >= 0]
        names += [name if name == names[service] else f"{names[service]} (group {name})" for name, service, _ in groups]
    return consumer, names


def _find_services(execution: Execution, table: pa.Table) -> tuple[list[str], Array]:
    """Return the names of the services, and the index of each process's: as logged, else guessed from its name."""
    may_be_replicas = not execution.known.any()  # a log that names destinations addresses single processes
    guesses = [strip_replica(name) if may_be_replicas else name for name in execution.processes.to_pylist()]
    logged, service = dictionary_encode(table["service"])
    logged_service = np.full(len(guesses), -1)
    logged_service[execution.process[service >= 0]] = service[service >= 0]
    names = [logged[n].as_py() if n >= 0 else guess for n, guess in zip(logged_service, guesses, strict=True)]
    numbers = {name: number for number, name in enumerate(dict.fromkeys(names))}
    return list(numbers), np.array([numbers[name] for name in names], np.int64)


def _find_groups(scope: Scope, group: NumberedNames, service: Array, topic: NumberedNames) -> tuple[Array, list[Label]]:
    """Return the consumer of each attempt (-1: it has no group), as an index into a list of (group, service, topic).

    Each entry of that list is a candidate for a consumer, and related candidates are merged.
    """
    combined = combine(combine(group.number, service), topic.number)
    _, firsts, inverse = np.unique(combined, return_index=True, return_inverse=True)
    names = (name for _, name in group.label(service, firsts))
    rows = [(name, *subscription) for name, subscription in zip(names, topic.label(service, firsts), strict=True)]
    candidates = scope.unite("consumer groups", [(name, *rest) for name, *rest in rows if name is not None])
    consumer = dict(zip(candidates, _merge_groups(candidates).tolist(), strict=True))
    # A delivery without a group has that of its service and topic, if these have just one.
    subscribers = defaultdict(set)
    for (_, service_number, topic_name), number in consumer.items():
        subscribers[service_number, topic_name].add(number)
    consumer |= {(None, *subscription): some.pop() for subscription, some in subscribers.items() if len(some) == 1}
    return np.array([consumer.get(row, -1) for row in rows], np.int64)[inverse], candidates


def _find_broadcasts(
    scope: Scope,
    service: Array,
    process: Array,
    message: Array,
    succeeded: Array,
    topic: NumberedNames,
    key: NumberedNames,
) -> Array:
    """Return whether each attempt belongs to a broadcast. All arrays have one entry for each attempt.

    A topic is a broadcast at a service if most of its messages are handled by several replicas. But the attempts of one
    key must stay comparable. So if a key has topics of both sorts, the majority of the whole service decides.
    `combine(a, b)` numbers the distinct pairs (a[i], b[i]).
    """
    # One success per message and process. Then count, for each message and service, the replicas that handled it.
    done = np.flatnonzero(succeeded)
    done = done[find_firsts(combine(message[done], process[done]))]
    _, first, replicas = np.unique(combine(service[done], message[done]), return_index=True, return_counts=True)

    def is_mostly_shared(question: str, topic: NumberedNames) -> Array:
        """Return, for each attempt, whether most messages of its service and topic were handled by several replicas."""
        subscription = combine(service, topic.number)
        example = np.zeros(subscription.max(initial=-1) + 1, np.int64)
        example[subscription] = np.arange(len(subscription))
        votes = np.bincount(subscription[done[first]], np.where(replicas > 1, 1, -1), len(example))
        return scope.are_positive(question, votes, lambda some: topic.label(service, example[some]))[subscription]

    by_topic = is_mostly_shared("a topic is a broadcast", topic)
    by_service = is_mostly_shared("a service gets broadcasts", topic._replace(number=np.full(len(service), -1)))
    is_exception = by_topic != by_service
    if not scope.any("a service has topics of both sorts", is_exception.any()):
        return by_topic
    group = combine(service, key.number)
    is_mixed = scope.find_mixed("a key has both sorts", group, is_exception, lambda some: key.label(service, some))
    return np.where(is_mixed, by_service, by_topic)


def strip_replica(name: str) -> str:
    """Return "worker" for "worker-2". The peers of a protocol, such as P1 and node2, keep their names."""
    stem = REPLICA_SUFFIX.sub("", name)
    return name if len(stem) < 2 or stem.lower() in PEER_NAMES else stem


def _merge_groups(rows: list[Label]) -> Array:
    """Return a label for each (group, service, topic). Services are one consumer if they share a group and a topic."""
    parent = list(range(len(rows)))  # a union-find forest

    def root(i: int) -> int:
        while parent[i] != i:
            parent[i] = parent[parent[i]]
            i = parent[i]
        return i

    first: dict[Label, int] = {}
    for i, (group, service, topic) in enumerate(rows):
        for shared in ((group, "service", service), (group, "topic", topic)):
            roots = root(i), root(first.setdefault(shared, i))
            parent[max(roots)] = min(roots)
    return np.array([root(i) for i in range(len(rows))])
