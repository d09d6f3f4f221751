"""Decide who is a process and who is a consumer.

A *process* is one replica of a service; its events are in one order. A *consumer* is a set of processes that share the
work of handling messages: a consumer group, or else the replicas of a service.

Example: worker-1 and worker-2 each handle about half of the messages of a topic, so they are one consumer, "worker",
and --key compares deliveries across them. If both handle every message, they are two subscribers of a broadcast, and
each is a consumer. An *attempt* is one delivery event; `EVENTS` is the table of parsed log lines (see `tables`).
"""

from __future__ import annotations

import re

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, Execution, dictionary_encode
from ..matching.message_ids import replace_column
from .ordered_pairs import combine

REPLICA_SUFFIX = re.compile(r"(?:-[0-9a-z]{6,10}-[0-9a-z]{5}|[-_.#/ ]?\d{1,10})$")
"""The end of a replica's name: a number, or the hashes of a Kubernetes pod."""
PEER_NAMES = ("node", "process", "proc", "peer", "site", "rank", "host", "actor")


def split_replicas(table: pa.Table) -> pa.Table:
    """Add the namespace and the instance to the process names of `EVENTS` rows, for the services that have several.

    For example, the service "mail" with the instances a and b becomes the processes "mail/a" and "mail/b".
    """
    for column in ("namespace", "instance"):
        if table[column].null_count == table.num_rows:
            continue
        counts = table.group_by("process").aggregate([(column, "count_distinct")])
        split = counts["process"].filter(pc.greater(counts[f"{column}_count_distinct"], 1)).combine_chunks()
        if not len(split):
            continue
        is_split = pc.is_in(table["process"], split)
        if column == "namespace":
            for name in ("service", "process"):
                longer = pc.binary_join_element_wise(table[column], table[name], "/")
                table = replace_column(table, name, pc.coalesce(pc.if_else(is_split, longer, None), table[name]))
        else:
            table = replace_column(table, "service", pc.coalesce(table["service"], table["process"]))
            longer = pc.if_else(is_split, pc.binary_join_element_wise(table["process"], table[column], "/"), None)
            table = replace_column(table, "process", pc.coalesce(longer, table["process"]))
        lists = table["destinations"].combine_chunks()  # a send to the service does not say which replica will get it
        names_service = np.zeros(table.num_rows, bool)
        names_service[np.asarray(pc.list_parent_indices(lists).filter(pc.is_in(pc.list_flatten(lists), split)))] = True
        if names_service.any():
            kept = pa.array(np.arange(table.num_rows), mask=names_service)
            table = replace_column(table, "destinations", lists.take(kept))
    return table


def find_consumers(
    execution: Execution, table: pa.Table, attempts: Array, succeeded: Array, topic: Array, key: Array
) -> tuple[Array, list[str]]:
    """Return the consumer number of each event, and the name of each consumer.

    `execution` and `table` have the same events, as arrays and as `EVENTS` rows. `attempts` lists the delivery events,
    and `succeeded` is a mask of that list. `topic` and `key` have a number for each message (-1: none). A *group* is a
    consumer group that the log names, as in Kafka.
    """
    process, message = execution.process[attempts], execution.message[attempts]
    processes = execution.processes.to_pylist()
    # 1. The service of each process: as the log names it, else guessed from the name. A log that names destinations
    # addresses single processes, so there is nothing to guess.
    services, service = dictionary_encode(table["service"])
    may_be_replicas = not execution.known.any()
    service_names = [strip_replica(name) if may_be_replicas else name for name in processes]
    if len(services):
        number = np.full(len(processes), -1)
        number[execution.process[service >= 0]] = service[service >= 0]
        service_names = [services[n].as_py() if n >= 0 else name for n, name in zip(number, service_names, strict=True)]
    names = list(dict.fromkeys(service_names))
    numbers = {name: i for i, name in enumerate(names)}
    service_of = np.array([numbers[name] for name in service_names], np.int64)
    # 2. By default the consumer is the service. A process without replicas, or one that gets a broadcast, is its own
    # consumer; the numbers of those follow the numbers of the services.
    is_alone = np.bincount(service_of)[service_of] == 1 if not len(services) else np.zeros(len(service_of), bool)
    consumer = np.where(is_alone, len(names) + np.arange(len(service_of)), service_of)[execution.process]
    if len(names) < len(processes):
        is_broadcast = _find_broadcasts(service_of[process], process, message, succeeded, topic[message], key[message])
        consumer[attempts[is_broadcast]] = len(names) + process[is_broadcast]
    names += processes
    # 3. A consumer group in the log overrides both.
    groups, group = dictionary_encode(table["group"])
    grouped = attempts[group[attempts] >= 0]
    if len(grouped):
        # Each distinct (group, service, topic) is a candidate for a consumer, and related candidates are merged.
        rows = np.stack(
            [group[grouped], service_of[execution.process[grouped]], topic[execution.message[grouped]]], axis=1
        )
        distinct, inverse = np.unique(rows, axis=0, return_inverse=True)
        merged = _merge_groups(distinct.tolist())
        consumer[grouped] = len(names) + merged[inverse.reshape(-1)]
        names += [_name_group(groups[g].as_py(), names[s]) for g, s, _ in distinct.tolist()]
        if len(grouped) < len(attempts):  # a delivery without a group has that of its service and topic, if it is one
            subscription, has_group = combine(service_of[process], topic[message]), group[attempts] >= 0
            # For each subscription, its consumer; reset to -1 if its attempts with a group have several.
            sole_consumer = np.full(len(attempts), -1)
            sole_consumer[subscription[has_group]] = consumer[grouped]
            sole_consumer[subscription[has_group & (sole_consumer[subscription] != consumer[attempts])]] = -1
            is_inferred = ~has_group & (sole_consumer[subscription] >= 0)
            consumer[attempts[is_inferred]] = sole_consumer[subscription[is_inferred]]
    return consumer, names


def _find_broadcasts(
    service: Array, process: Array, message: Array, succeeded: Array, topic: Array, key: Array
) -> Array:
    """Return whether each attempt belongs to a broadcast. All arguments have one entry for each attempt.

    A topic is a broadcast at a service if most of its messages are handled by several replicas. But the attempts of one
    key must stay comparable. So if a key has topics of both sorts, the majority of the whole service decides.
    `combine(a, b)` numbers the distinct pairs (a[i], b[i]).
    """
    # One success per message and process. Then count, for each message and service, the replicas that handled it.
    done = np.flatnonzero(succeeded)
    done = done[np.unique(combine(message[done], process[done]), return_index=True)[1]]
    _, first, replicas = np.unique(combine(service[done], message[done]), return_index=True, return_counts=True)

    def is_mostly_shared(scope: Array) -> Array:
        """Return, for each attempt, whether most messages in its scope were handled by several replicas."""
        votes = np.bincount(scope[done[first]], np.where(replicas > 1, 1, -1), scope.max(initial=0) + 1)
        return votes[scope] > 0  # type: ignore[no-any-return]

    by_topic, group = is_mostly_shared(combine(service, topic)), combine(service, key)
    is_mixed = np.isin(group, group[by_topic]) & np.isin(group, group[~by_topic])
    return np.where(is_mixed, is_mostly_shared(service), by_topic)


def strip_replica(name: str) -> str:
    """Return "worker" for "worker-2". The peers of a protocol, such as P1 and node2, keep their names."""
    stem = REPLICA_SUFFIX.sub("", name)
    return name if len(stem) < 2 or stem.lower() in PEER_NAMES else stem


def _name_group(group: str, service: str) -> str:
    return group if group == service else f"{service} (group {group})"


def _merge_groups(rows: list[list[int]]) -> Array:
    """Return a label for each (group, service, topic). Services are one consumer if they share a group and a topic."""
    labels = list(range(len(rows)))  # a union-find forest: the parent of each row

    def root(i: int) -> int:
        while labels[i] != i:
            labels[i] = labels[labels[i]]
            i = labels[i]
        return i

    first: dict[tuple[int, str, int], int] = {}
    for i, (group, service, topic) in enumerate(rows):
        for shared in ((group, "service", service), (group, "topic", topic)):
            roots = root(i), root(first.setdefault(shared, i))
            labels[max(roots)] = min(roots)
    return np.array([root(i) for i in range(len(rows))])
