"""Generate test logs of any size: causally ordered traffic with known, planted violations (vectorised with NumPy).

    python -m precede.log_generator FILE --events 1000000 --violations 100

All messages to one destination take the same time, so causal order holds. A planted violation swaps two consecutive
deliveries at a process, where the second message causally follows the first: it has the same sender (which violates
FIFO too), or its sender had delivered a copy of the first. Each swap thus makes exactly one delivery too early.
FILE.planted lists them as JSON lines: early, late, process, fifo, line (of the early delivery). Processes are numbers,
message ids have the form "sender.number", and each execution has its own processes.
"""

import argparse
import json
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import parquet

from precede.checker.support.errors import PrecedeError
from precede.checker.support.output_kinds import NEW_FILE, PLANTED
from precede.checker.support.outputs import Output, require_outputs
from .arrays import index_in_group, take_or_null
from .execution import Array
from .tables import DELIVER, KIND_NAMES, OTHER, SEND

SEND_INTERVAL = 8.0
"""The mean time between two sends of a process. A message is in transit for 0.1 to 1 time units."""
LOCAL_EVENTS_PER_MESSAGE = 0.2


class PlantedViolation(NamedTuple):
    """At `process`, the delivery `event` of the message `early` now precedes that of `late`."""

    early: int
    late: int
    process: int
    is_fifo: bool  # whether both have one sender, so that FIFO is violated too
    event: int


class Traffic(NamedTuple):
    """A generated execution."""

    # For each event, in order of time:
    process: Array
    kind: Array  # see `tables`
    message: Array  # -1: none
    time: Array
    # For each message:
    sender: Array
    number: Array  # among those of its sender, from 1
    dests: Array  # a row of destinations, padded with -1

    planted: list[PlantedViolation]
    keys: int = 0  # how many keys the messages have; consecutive messages share one


def generate_traffic(events: int, processes: int, max_dests: int, violations: int, seed: int) -> Traffic:
    """Generate one execution with about `events` events and at most `violations` planted violations."""
    random = np.random.default_rng(seed)
    mean_deliveries = (1 + max_dests) / 2
    per_message = 1 + mean_deliveries + LOCAL_EVENTS_PER_MESSAGE
    count = max(1, int(events / per_message))
    # The messages. All that go to process p take the time `delay[p]`.
    sent = np.sort(random.uniform(0, SEND_INTERVAL * count / processes, count))
    sender = random.integers(0, processes, count, dtype=np.int32)
    dests = _draw_destinations(random, sender, processes, max_dests)
    delay = random.uniform(0.1, 1.0, processes)
    # The events: all sends, then all deliveries, then some local events. They are sorted by time afterwards.
    delivered, column = np.nonzero(dests >= 0)
    to = dests[delivered, column]
    others = int(LOCAL_EVENTS_PER_MESSAGE * count)
    process = np.concatenate([sender, to, random.integers(0, processes, others, dtype=np.int32)])
    kind = np.repeat(np.array([SEND, DELIVER, OTHER], np.int8), [count, len(delivered), others])
    message = np.concatenate([np.arange(count), delivered, np.full(others, -1)]).astype(np.int32)
    time = np.concatenate([sent, sent[delivered] + delay[to], random.uniform(0, sent[-1] + 1, others)])
    order = np.argsort(time, kind="stable")
    numbers = index_in_group(sender) + 1
    traffic = Traffic(process[order], kind[order], message[order], time[order], sender, numbers, dests, planted=[])
    against_fifo, only_causal = _find_swaps(traffic, sent, delay)
    _plant_violations(traffic, random.permutation(against_fifo), violations // 2, is_fifo=True)
    _plant_violations(traffic, random.permutation(only_causal), violations - violations // 2, is_fifo=False)
    return traffic


def _draw_destinations(random: np.random.Generator, sender: Array, processes: int, max_dests: int) -> Array:
    """Draw 1 to `max_dests` distinct destinations for each message, as non-zero offsets from its sender."""
    max_dests = min(max_dests, processes - 1)
    drawn = random.integers(1, processes - max_dests + 1, (len(sender), max_dests))
    steps = np.sort(drawn, axis=1) + np.arange(max_dests)  # adding 0, 1, 2 ... makes sorted offsets distinct
    dests = (sender[:, None] + steps) % processes
    counts = random.integers(1, max_dests + 1, len(sender))
    return np.where(np.arange(max_dests) < counts[:, None], dests, -1).astype(np.int32)


def _find_swaps(traffic: Traffic, sent: Array, delay: Array) -> tuple[Array, Array]:
    """Return the pairs of consecutive deliveries whose swap violates FIFO, and those where it only violates causality.

    `sent` has the send time of each message, and `delay` the transit time to each process.
    """
    process, message, time, sender = traffic.process, traffic.message, traffic.time, traffic.sender
    deliveries = np.flatnonzero(traffic.kind == DELIVER)
    deliveries = deliveries[np.argsort(process[deliveries], kind="stable")]
    first_event, second_event = deliveries[:-1], deliveries[1:]
    first, second = message[first_event], message[second_event]
    # The second message can take the place of the first only if it has been sent by then.
    can_swap = (process[first_event] == process[second_event]) & (sent[second] < time[first_event])
    can_swap &= sent[first] < sent[second]
    # The swap is a violation if the first message precedes the second: by one sender, or by a delivery in between.
    same_sender = sender[first] == sender[second]
    is_addressed = (traffic.dests[first] == sender[second][:, None]).any(axis=1)
    has_seen_first = is_addressed & (sent[first] + delay[sender[second]] < sent[second])
    pairs = np.stack([first_event, second_event], axis=1)
    return pairs[can_swap & same_sender], pairs[can_swap & ~same_sender & has_seen_first]


def _plant_violations(traffic: Traffic, pairs: Array, count: int, *, is_fifo: bool) -> None:
    """Swap the messages of up to `count` pairs of deliveries. No message takes part in two swaps."""
    planted, target = traffic.planted, len(traffic.planted) + count
    used = {message for violation in planted for message in (violation.early, violation.late)}
    for first, second in pairs:
        if len(planted) == target:
            break
        late, early = int(traffic.message[first]), int(traffic.message[second])
        if used.isdisjoint((early, late)):
            used |= {early, late}
            traffic.message[first], traffic.message[second] = early, late
            planted.append(PlantedViolation(early, late, int(traffic.process[first]), is_fifo, int(first)))


def to_table(traffic: Traffic, execution: str | None) -> pa.Table:
    """Convert the traffic to an Arrow table with the fields of a log."""
    senders, numbers = (pa.array(column).cast(pa.string()) for column in (traffic.sender, traffic.number))
    ids = pc.binary_join_element_wise(senders, numbers, ".")
    is_send = traffic.kind == SEND
    sizes = np.where(is_send, (traffic.dests[np.maximum(traffic.message, 0)] >= 0).sum(axis=1), 0)
    offsets = np.concatenate([[0], np.cumsum(sizes)]).astype(np.int32)
    rows = traffic.dests[traffic.message[is_send]]
    dests = pa.ListArray.from_arrays(pa.array(offsets), pa.array(rows[rows >= 0]), mask=pa.array(~is_send))
    columns: dict[str, Any] = {
        "process": pa.array(traffic.process),
        "kind": pa.array(KIND_NAMES).take(traffic.kind),
        "message": take_or_null(ids, traffic.message),
        "destinations": dests,
        "time": pa.array(np.round(traffic.time, 6)),
    }
    if traffic.keys:
        key = traffic.message.astype(np.int64) * traffic.keys // len(traffic.sender)
        columns["cart"] = pa.array(key, mask=~is_send)
    if execution is not None:
        columns["execution"] = pa.repeat(pa.scalar(execution), len(traffic.process))
    return pa.table(columns)


def to_ndjson(table: pa.Table) -> bytes:
    """Convert a result of `to_table` to newline-delimited JSON."""
    text = {name: table[name].cast(pa.string()) for name in ("process", "time")}
    lists = table["destinations"].combine_chunks()
    joined = pc.binary_join(lists.cast(pa.list_(pa.string())), ",")
    parts = [
        '{"process":', text["process"], ',"kind":"', table["kind"], '","time":', text["time"],
        _optional_field(',"message":"', table["message"], '"'),
        _optional_field(',"destinations":[', joined, "]"),
    ]  # fmt: skip
    if "cart" in table.column_names:
        parts.append(_optional_field(',"cart":', table["cart"].cast(pa.string()), ""))
    if "execution" in table.column_names:
        parts.append(_optional_field(',"execution":"', table["execution"], '"'))
    lines = pc.binary_join_element_wise(*parts, "}\n", "")
    # Arrow stores the strings of a column one after another in its last buffer, which is thus the text of the file.
    return b"".join(chunk.buffers()[-1].to_pybytes() for chunk in pa.chunked_array(lines).chunks if len(chunk))


def _optional_field(before: str, column: Any, after: str) -> Any:
    return pc.fill_null(pc.binary_join_element_wise(before, column, after, ""), "")


def write_log(path: Path, traffic: Traffic, execution: str | None = None, append: bool = False) -> None:
    """Write the log (Parquet if `path` ends in .parquet, otherwise JSON lines), and its violations beside it."""
    table = to_table(traffic, execution)
    lines_before = 0
    if path.suffix == ".parquet":
        parquet.write_table(table, path)
    else:
        if append and path.exists():
            with path.open("rb") as file:
                lines_before = sum(block.count(b"\n") for block in iter(lambda: file.read(2**24), b""))
        with path.open("ab" if append else "wb") as file:
            for begin in range(0, table.num_rows, 1_000_000):
                file.write(to_ndjson(table.slice(begin, 1_000_000).combine_chunks()))
    with path.with_name(path.name + ".planted").open("a" if append else "w", encoding="utf-8") as file:
        for early, late, process, fifo, event in traffic.planted:
            first, second = (f"{traffic.sender[m]}.{traffic.number[m]}" for m in (early, late))
            found = {"early": first, "late": second, "process": str(process), "fifo": fifo}
            file.write(json.dumps(found | {"line": lines_before + event + 1, "execution": execution}) + "\n")


def main() -> None:
    """Write a log with planted violations, and list them in FILE.planted."""
    parser = argparse.ArgumentParser(description=main.__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("file", type=Path, metavar="FILE")
    parser.add_argument("--events", type=int, default=100_000, help="Approximate events per execution.")
    parser.add_argument("--executions", type=int, default=0, help="Named executions; 0: one without a name.")
    parser.add_argument("--processes", type=int, default=16, help="Number of processes.")
    parser.add_argument("--most-dests", type=int, default=3, help="Destinations of a message, at most.")
    parser.add_argument("--violations", type=int, default=20, help="Planted in each execution.")
    parser.add_argument("--keys", type=int, default=0, help="Values of the field `cart`, for --key; 0: no such field.")
    parser.add_argument("--seed", type=int, default=1, help="Seed of the first execution.")
    args = parser.parse_args()
    planted = Path(f"{args.file}.planted")
    try:
        require_outputs([Output("the generator", planted, PLANTED)])
        if args.file.is_dir() or not planted.exists():  # only that list shows that a log was generated
            require_outputs([Output("the generator", args.file, NEW_FILE)])
    except PrecedeError as error:
        parser.exit(error.exit_code, f"{error}\n")
    for number in range(max(1, args.executions)):
        traffic = generate_traffic(args.events, args.processes, args.most_dests, args.violations, args.seed + number)
        traffic = traffic._replace(keys=args.keys)
        write_log(args.file, traffic, f"run {number}" if args.executions else None, append=number > 0)


if __name__ == "__main__":
    main()
