"""Writes large logs with known (*planted*) violations, for the benchmarks of audits. The same size gives the same log.

`write_spans` imitates a shop whose services talk through Kafka, as OpenTelemetry spans in the JSON of its protocol,
OTLP. Each order takes the six `STEPS`. For some orders, the mail service handles the invoice before the order that
caused it, which violates causal order. `write_clocks` has the same steps as NDJSON with vector clocks.

`write_offsets` writes the log of one consumer, in which some records are swapped, so that the offsets of their key do
not rise. `write_event_lines` and `write_offset_lines` write NDJSON.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import parquet

from precede.checker.audit.execution import Array

KEY_ATTRIBUTE = "messaging.kafka.message.key"
BYTES_PER_ORDER = 5000
"""About what the six spans of one order take, so that 5 GB have a million keys."""
PLANTED = 100
"""The number of violations in a log."""
REPLICAS = 2
"""The number of processes of each service."""
ACCOUNTS = 1000
ORDERS_PER_EXPORT = 200
ORDERS_PER_PIECE = 4000
"""So many are formatted at once."""
GZIP_FILE_BYTES = 250 * 10**6
"""The text in one compressed file, which only one task can read."""
SITES = ("berlin", "cairo", "delhi", "lima", "oslo", "perth", "quito", "tokyo")
"""The processes with vector clocks. Each is the shop of some orders, and the next two do their billing and mail."""
BYTES_PER_CLOCKED_ORDER = 1500
START = 1_700_000_000 * 10**9
"""The time of the first order, in nanoseconds since 1970."""
ROWS_PER_KEY = 50
ROWS_PER_GROUP = 500_000
PARTITIONS = 12
PART_FILES = 1000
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
SERVICES = ("shop", "billing", "mail")
Saver = Callable[[Path, Iterable[pa.Buffer]], None]
"""Stores a text, given in pieces of whole lines."""


def save_text(path: Path, pieces: Iterable[pa.Buffer]) -> None:
    """Write the pieces into one file."""
    with path.open("wb") as file:
        file.writelines(pieces)


def save_gzip_folder(path: Path, pieces: Iterable[pa.Buffer]) -> None:
    """Write the pieces into a new folder of gzip files, whose names are in order."""
    path.mkdir()
    codec, size = pa.Codec("gzip", compression_level=1), 0
    for piece in pieces:
        with (path / f"log-{size // GZIP_FILE_BYTES:06}.json.gz").open("ab") as file:
            file.write(codec.compress(piece))
        size += len(piece)


def write_spans(path: Path, size: int, save: Saver = save_text) -> set[str]:
    """Write about `size` bytes of OTLP exports, one on each line. Return the keys whose invoice overtakes the order."""
    return _write_orders(path, max(size // BYTES_PER_ORDER, 1), _format_exports, save)


def write_clocks(path: Path, size: int, save: Saver = save_text) -> set[str]:
    """Write about `size` bytes of events with vector clocks. Return the keys whose invoice overtakes the order."""
    rounds = max(size // BYTES_PER_CLOCKED_ORDER // len(SITES), 1)
    return _write_orders(path, rounds * len(SITES), _format_clocked_events, save)


def _write_orders(path: Path, count: int, format_lines: Callable[[Array, Array], pa.Array], save: Saver) -> set[str]:
    """Write `count` orders. `format_lines` gets the numbers of some, and of all with a planted violation."""
    planted = np.random.default_rng(0).choice(count, min(PLANTED, count), replace=False)
    pieces = (np.arange(first, min(first + ORDERS_PER_PIECE, count)) for first in range(0, count, ORDERS_PER_PIECE))
    save(path, (_join_runs(format_lines(orders, planted), [0], "")[0].as_buffer() for orders in pieces))
    return {f"order-{order}" for order in planted.tolist()}


def _fill(template: str, **values: Any) -> pa.Array:
    """Return a string for each row, with each `<name>` in the template replaced from an array or by a constant."""
    parts = [values[part] if index % 2 else part for index, part in enumerate(re.split(r"<(\w+)>", template))]
    return pc.binary_join_element_wise(*(pc.cast(part, pa.string()) for part in parts), "")


def _join_runs(strings: pa.Array, starts: Iterable[int], separator: str) -> pa.Array:
    """Join the strings from each of `starts` up to the next."""
    return pc.binary_join(pa.ListArray.from_arrays([*starts, len(strings)], strings), separator)


def _interleave(arrays: list[pa.Array], run: int = 1) -> pa.Array:
    """Take `run` values from each of some equally long arrays in turn."""
    indices = np.arange(len(arrays) * len(arrays[0])).reshape(len(arrays), -1, run)
    return pa.concat_arrays(arrays).take(indices.swapaxes(0, 1).ravel())


def _format_keys(orders: Array, step: Step) -> pa.Array:
    return _fill("account-<n>", n=orders % ACCOUNTS) if step.topic == "payments" else _fill("order-<n>", n=orders)


def _format_exports(orders: Array, planted: Array) -> pa.Array:
    """Return one line for each replica of each service, with its spans of `ORDERS_PER_EXPORT` orders."""
    lines = []
    for service in SERVICES:
        for replica in range(REPLICAS):
            own = orders[replica::REPLICAS]
            steps = [_format_spans(own, n, planted) for n, step in enumerate(STEPS) if step.service == service]
            starts = np.searchsorted(own, orders[::ORDERS_PER_EXPORT]).tolist()
            spans = _join_runs(pc.binary_join_element_wise(*steps, ","), starts, ",")
            resource = _format_attributes({"service.name": service, "service.instance.id": f"{service}-{replica}"})
            lines.append(_fill(_EXPORT, resource=resource, spans=spans))
    return _interleave(lines)


def _format_attributes(attributes: dict[str, str]) -> str:
    listed = [{"key": name, "value": {"stringValue": value}} for name, value in attributes.items()]
    return json.dumps(listed, separators=(",", ":"))


_ATTRIBUTES = _format_attributes(
    {
        "messaging.system": "kafka",
        "messaging.operation.type": "<operation>",
        "messaging.destination.name": "<topic>",
        "messaging.message.id": "<topic>-<order>",
        KEY_ATTRIBUTE: "<key>",
        "messaging.client.id": "client-1",
        "server.address": "broker-1.kafka.example",
        "network.transport": "tcp",
        "server.port": "9092",
    }
)
_SPAN = (
    '{"traceId":"0000000000000000<trace>","spanId":"<id>","parentSpanId":"<parent>","name":"<operation> <topic>",'
    '"kind":<kind>,"startTimeUnixNano":"<start>","endTimeUnixNano":"<end>",'
    f'"attributes":{_ATTRIBUTES},"status":{{}}}}'
)
_EXPORT = (
    '{"resourceSpans":[{"resource":{"attributes":<resource>},'
    '"scopeSpans":[{"scope":{"name":"shop.messaging"},"spans":[<spans>]}]}]}\n'
)
_CLOCKED_EVENT = (
    '{"time":<time>,"process":"<process>","kind":"<kind>","message":"<topic>-<order>","topic":"<topic>","key":"<key>",'
    '"clock":{' + ",".join(f'"{site}":<{site}>' for site in SITES) + "}}\n"
)


def _format_spans(orders: Array, number: int, planted: Array) -> pa.Array:
    """Return the span of one step of each order as JSON. The consumer of a message has the send as its parent."""
    step, begin = STEPS[number], START + orders * 10**6
    is_late = np.isin(orders, planted) & (step == STEPS[4])
    return _fill(
        _SPAN,
        trace=_format_ids(orders),
        id=_format_ids(orders * len(STEPS) + number),
        parent="" if step.parent is None else _format_ids(orders * len(STEPS) + step.parent),
        operation=step.operation,
        topic=step.topic,
        kind=4 if step.operation == "send" else 5,  # OTLP's numbers for a producer and a consumer
        start=begin + 1000 * np.where(is_late, LATE_ORDER.start, step.start),
        end=begin + 1000 * np.where(is_late, LATE_ORDER.end, step.end),
        order=orders,
        key=_format_keys(orders, step),
    )


def _format_ids(numbers: Array) -> pa.Array:
    """Return ids of 16 hexadecimal digits that look random, and are another for each number."""
    scrambled = (numbers + 1).astype(np.uint64) * np.uint64(0x9E3779B97F4A7C15)
    return pa.array(np.frombuffer(scrambled.astype(">u8").tobytes().hex().encode(), "S16"), pa.binary())


def _format_clocked_events(orders: Array, planted: Array) -> pa.Array:
    """Return the lines of whole rounds, in which each site starts an order, and all take the steps together."""
    rounds, shops = np.divmod(orders, len(SITES))
    clocks, lines = _compute_round_clocks(), []
    for number, step in enumerate(STEPS):
        sites = (shops + SERVICES.index(step.service)) % len(SITES)
        # A violation swaps the last two steps. The invoice then brings all that the site would know after both.
        is_swapped = np.isin(orders, planted) & (step.service == "mail")
        clock = clocks[np.where(is_swapped, -1, number), sites]
        clock[np.arange(len(orders)), sites] = number + 1
        events = _fill(
            _CLOCKED_EVENT,
            time=START // 10**6 + rounds * len(STEPS) + number,
            process=pa.array(SITES).take(sites),
            kind="send" if step.operation == "send" else "deliver",
            topic=pc.if_else(is_swapped, "invoices" if step.topic == "orders" else "orders", step.topic),
            order=orders,
            key=_format_keys(orders, step),
            **dict(zip(SITES, np.maximum(clock.T + rounds * len(STEPS), 0), strict=True)),
        )
        lines.append(events)
    return _interleave(lines, len(SITES))


def _compute_round_clocks() -> Array:
    """Return the vector clocks of a round by step and site, counted from its start. All rounds have the same."""
    ticks = np.eye(len(SITES), dtype=np.int64)
    clocks = np.zeros((len(STEPS), *ticks.shape), np.int64)
    for _ in SITES:  # after so many rounds, each site has heard of all others
        for number, step in enumerate(STEPS):
            clocks[number] = clocks[number - 1] + ticks
            if step.operation != "send" and step.parent is not None:
                distance = SERVICES.index(step.service) - SERVICES.index(STEPS[step.parent].service)
                clocks[number] = np.maximum(clocks[number], np.roll(clocks[step.parent], distance, axis=0))
    return clocks - (len(SITES) - 1) * len(STEPS)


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
    keys, taken, planted = _draw_messages(size // 280)  # the bytes of a message's two lines
    senders = ("web", "app", "shop", "support")
    with path.open("w", encoding="utf-8") as file:
        for number, time in enumerate(_format_times(len(keys) + 2)):
            if number < len(keys):
                file.write(line % (time, senders[keys[number] % len(senders)], "send", number, keys[number]))
            if number >= 2:  # two messages are in transit
                file.write(line % (time, "ledger", "deliver", taken[number - 2], keys[number - 2]))
    return planted


def write_event_parts(folder: Path, size: int) -> set[str]:
    """Like `write_event_lines`, but deal the lines out to `PART_FILES` files in a folder."""
    folder.mkdir(exist_ok=True)
    whole = folder / "whole"
    planted = write_event_lines(whole, size)
    lines = whole.read_bytes().splitlines(keepends=True)
    whole.unlink()
    for number in range(PART_FILES):
        (folder / f"part-{number:05}.json").write_bytes(b"".join(lines[number::PART_FILES]))
    return planted


def write_offset_lines(path: Path, size: int) -> set[str]:
    """Write about `size` bytes of a consumer's log. Return the keys of which two records are swapped."""
    line = '{"ts": "%sZ", "topic": "orders", "partition": %d, "offset": %d, "key": "order_%d", "value": "paid %d"}\n'
    keys, taken, planted = _draw_messages(size // 130)  # the bytes of a line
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
