"""Writes large logs with known (*planted*) violations, for the benchmarks of audits. The same size gives the same log.

`write_spans` imitates a shop whose services talk through Kafka, as OpenTelemetry spans in the JSON of its protocol,
OTLP. Each order takes the six `STEPS`. For some orders, the mail service handles the invoice before the order that
caused it, which violates causal order. `write_offsets` writes the log of one consumer, in which some records are
swapped, so that the offsets of their key do not rise. `write_event_lines` and `write_offset_lines` write NDJSON.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import parquet

KEY_ATTRIBUTE = "messaging.kafka.message.key"
BYTES_PER_ORDER = 5000
"""About what the six spans of one order take, so that 5 GB have a million keys."""
PLANTED = 100
"""The number of violations in a log."""
REPLICAS = 2
"""The number of processes of each service."""
ACCOUNTS = 1000
ORDERS_PER_EXPORT = 200
START = 1_700_000_000 * 10**9
"""The time of the first order, in nanoseconds since 1970."""
ROWS_PER_KEY = 50
ROWS_PER_GROUP = 500_000
PARTITIONS = 12
PLANTED_IN_LINES = 5
"""The number of violations in NDJSON: so few that the text of a report lists all their keys."""


class Step(NamedTuple):
    """One span of an order. Times are microseconds after the order began, and `parent` is the number of a step."""

    service: str
    operation: str
    topic: str
    start: int
    end: int
    parent: int | None = None


STEPS = (
    Step("shop", "send", "orders", 0, 20),
    Step("shop", "send", "payments", 30, 50),
    Step("billing", "process", "payments", 2100, 2200, parent=1),
    Step("billing", "send", "invoices", 2130, 2150, parent=2),
    Step("mail", "process", "orders", 4300, 4400, parent=0),
    Step("mail", "process", "invoices", 4500, 4600, parent=3),
)
"""The invoice follows the order only by way of the payment, whose key is the account and not the order."""
LATE_ORDER = STEPS[4]._replace(start=4700, end=4800)
"""Replaces the fifth step in an order with a violation: it now comes after the invoice."""


def write_spans(path: Path, size: int) -> set[str]:
    """Write about `size` bytes of OTLP exports, one on each line. Return the keys whose invoice overtakes the order."""
    orders = max(size // BYTES_PER_ORDER, 1)
    planted = set(np.random.default_rng(0).choice(orders, min(PLANTED, orders), replace=False).tolist())
    with path.open("w", encoding="utf-8") as file:
        for first in range(0, orders, ORDERS_PER_EXPORT):
            file.writelines(_format_exports(range(first, min(first + ORDERS_PER_EXPORT, orders)), planted))
    return {f"order-{order}" for order in planted}


def _format_exports(orders: range, planted: set[int]) -> Iterator[str]:
    """Yield one line for each replica of each service, with its spans of some orders."""
    for service in dict.fromkeys(step.service for step in STEPS):
        for replica in range(REPLICAS):
            spans = [
                _format_span(order, number, LATE_ORDER if step == STEPS[4] and order in planted else step)
                for order in orders[replica::REPLICAS]
                for number, step in enumerate(STEPS)
                if step.service == service
            ]
            resource = _format_attributes({"service.name": service, "service.instance.id": f"{service}-{replica}"})
            scope = f'{{"scope":{{"name":"shop.messaging"}},"spans":[{",".join(spans)}]}}'
            yield f'{{"resourceSpans":[{{"resource":{{"attributes":{resource}}},"scopeSpans":[{scope}]}}]}}\n'


def _format_attributes(attributes: dict[str, str]) -> str:
    listed = [{"key": name, "value": {"stringValue": value}} for name, value in attributes.items()]
    return json.dumps(listed, separators=(",", ":"))


_ATTRIBUTES = _format_attributes(
    {
        "messaging.system": "kafka",
        "messaging.operation.type": "%s",
        "messaging.destination.name": "%s",
        "messaging.message.id": "%s",
        KEY_ATTRIBUTE: "%s",
        "messaging.client.id": "client-1",
        "server.address": "broker-1.kafka.example",
        "network.transport": "tcp",
        "server.port": "9092",
    }
)


def _format_span(order: int, number: int, step: Step) -> str:
    """Return a span as JSON. The consumer of a message has the send as its parent."""
    begin, key = START + order * 10**6, f"account-{order % ACCOUNTS}" if step.topic == "payments" else f"order-{order}"
    parent = "" if step.parent is None else f"{_scramble(order * len(STEPS) + step.parent):016x}"
    kind = 4 if step.operation == "send" else 5  # OTLP's numbers for a producer and a consumer
    return (
        f'{{"traceId":"{_scramble(order):032x}","spanId":"{_scramble(order * len(STEPS) + number):016x}",'
        f'"parentSpanId":"{parent}","name":"{step.operation} {step.topic}","kind":{kind},'
        f'"startTimeUnixNano":"{begin + 1000 * step.start}","endTimeUnixNano":"{begin + 1000 * step.end}",'
        f'"attributes":{_ATTRIBUTES % (step.operation, step.topic, f"{step.topic}-{order}", key)},"status":{{}}}}'
    )


def _scramble(number: int) -> int:
    """Return an id of 64 bits that looks random, and is another for each number."""
    return (number + 1) * 0x9E3779B97F4A7C15 % 2**64


def write_offsets(path: Path, rows: int, keys: int) -> set[str]:
    """Write a consumer's log as Parquet, with `keys` keys in turn. Return the keys of which two records are swapped.

    The swaps are spread over the whole log, so that no search can skip most of it.
    """
    # Row i has the key i % keys and the offset i. A swap exchanges the offsets of a row and of the next with its key.
    rng, rounds = np.random.default_rng(0), rows // keys
    chosen = rng.choice(keys, min(PLANTED, keys) if rounds > 1 else 0, replace=False)
    earlier = chosen + keys * rng.integers(max(rounds - 1, 1), size=len(chosen))
    swapped_rows, swapped_offsets = np.append(earlier, earlier + keys), np.append(earlier + keys, earlier)
    names = pc.binary_join_element_wise("order-", pa.array(np.arange(keys)).cast(pa.string()), "")
    schema = pa.schema([("partition", pa.int32()), ("key", pa.string()), ("offset", pa.int64())])
    with parquet.ParquetWriter(path, schema) as writer:
        for first in range(0, rows, ROWS_PER_GROUP):
            offset = np.arange(first, min(first + ROWS_PER_GROUP, rows))
            key, is_here = offset % keys, swapped_rows // ROWS_PER_GROUP == first // ROWS_PER_GROUP
            offset[swapped_rows[is_here] - first] = swapped_offsets[is_here]
            writer.write_table(pa.table([(key % PARTITIONS).astype(np.int32), names.take(key), offset], schema=schema))
    return {f"order-{key}" for key in chosen.tolist()}


def write_event_lines(path: Path, size: int) -> set[str]:
    """Write about `size` bytes of sends and deliveries. Return the keys of which two deliveries are swapped."""
    line = (
        '{"ts": "%sZ", "service": "%s", "event": "%s", "message_id": "m%09d", "topic": "orders", "key": "order_%d"}\n'
    )
    keys, taken, planted = _draw_messages(size // 280)
    senders = ("web", "app", "shop", "support")
    with path.open("w", encoding="utf-8") as file:
        for number, time in enumerate(_format_times(len(keys) + 2)):
            if number < len(keys):
                file.write(line % (time, senders[keys[number] % len(senders)], "send", number, keys[number]))
            if number >= 2:  # two messages are in transit
                file.write(line % (time, "ledger", "deliver", taken[number - 2], keys[number - 2]))
    return planted


def write_offset_lines(path: Path, size: int) -> set[str]:
    """Write about `size` bytes of a consumer's log. Return the keys of which two records are swapped."""
    line = '{"ts": "%sZ", "topic": "orders", "partition": %d, "offset": %d, "key": "order_%d", "value": "paid %d"}\n'
    keys, taken, planted = _draw_messages(size // 130)
    with path.open("w", encoding="utf-8") as file:
        for time, key, offset in zip(_format_times(len(keys)), keys, taken, strict=True):
            file.write(line % (time, key % PARTITIONS, offset, key, offset % 1000))
    return planted


def _draw_messages(count: int) -> tuple[list[int], list[int], set[str]]:
    """Return the key of each message, the order in which they are taken, and the keys with two swapped neighbours."""
    rng, count = np.random.default_rng(0), max(count, ROWS_PER_KEY)
    keys, taken = rng.integers(count // ROWS_PER_KEY, size=count), np.arange(count)
    swapped = 2 * rng.choice(count // 2, PLANTED_IN_LINES, replace=False)
    keys[swapped + 1], taken[swapped], taken[swapped + 1] = keys[swapped], swapped + 1, swapped
    return keys.tolist(), taken.tolist(), {f"order_{key}" for key in keys[swapped].tolist()}


def _format_times(count: int) -> Iterator[str]:
    """Yield ISO times that are a millisecond apart."""
    for first in range(0, count, ROWS_PER_GROUP):
        milliseconds = START // 10**6 + np.arange(first, min(first + ROWS_PER_GROUP, count))
        yield from np.datetime_as_string(milliseconds.astype("datetime64[ms]")).tolist()
