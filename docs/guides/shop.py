"""A small shop on Redis Streams, traced with OpenTelemetry: the example of auditing.md.

    python shop.py SETUP SPANS.json

It starts `redis-server` on a free loopback port, sends the steps of some orders to a ledger, writes the spans, and
prints the orders that the ledger applied out of sequence. It needs `pip install redis opentelemetry-sdk`.
"""

import random
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, TextIO

import redis
from opentelemetry import propagate, trace
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import ConsoleSpanExporter, SimpleSpanProcessor

ORDERS, STEPS = 20, ("placed", "paid", "shipped")
SETUPS = {  # for each consumer thread: its replica and its partition
    "healthy": [(0, 0), (0, 1), (0, 2), (0, 3)],
    "sharded": [(0, 0), (1, 1), (2, 2), (3, 3)],
    "competing": [(0, 0), (1, 0), (2, 0)],
    "redelivery": [(0, 0)],  # some handlers fail, and their messages are read again later
    "pool": [(0, 0)],  # a thread pool runs the handlers
}


@contextmanager
def start_redis() -> Iterator[redis.Redis]:
    """Provide a client of a new Redis server, which stores nothing on disk."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            if not any("eady to accept" in line for line in server.stdout):
                raise RuntimeError("redis-server did not start")
            with redis.Redis("127.0.0.1", port, decode_responses=True, protocol=2) as client:
                yield client
        finally:
            server.terminate()


def make_tracer(out: TextIO, service: str, replica: int) -> trace.Tracer:
    """Return the tracer of one replica of a service."""
    provider = TracerProvider(resource=Resource({"service.name": service, "service.instance.id": str(replica)}))
    exporter = ConsoleSpanExporter(out=out, formatter=lambda span: span.to_json(indent=None) + "\n")
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    return provider.get_tracer("shop")


def describe(operation: str, order: str, step: str) -> dict[str, str]:
    """Return the attributes of a messaging span."""
    return {
        "messaging.system": "redis",
        "messaging.operation.type": operation,
        "messaging.destination.name": "orders",
        "messaging.message.id": f"{order}-{step}",
        "order.id": order,
    }


def publish(db: redis.Redis, tracer: trace.Tracer, partitions: int) -> None:
    """Send the steps of each order to the order's partition, with the context of the send span."""
    for number in range(ORDERS):
        for step in STEPS:
            fields = {"order": f"o{number}", "step": step}
            attributes = describe("send", **fields)
            with tracer.start_as_current_span("send orders", kind=trace.SpanKind.PRODUCER, attributes=attributes):
                propagate.inject(fields)
                db.xadd(f"orders-{number % partitions}", fields)


def handle(db: redis.Redis, tracer: trace.Tracer, stream: str, id: str, fields: dict[str, str], fails: bool) -> None:
    """Apply one step, and record the order if its previous step is not the last one applied."""
    order, step = fields["order"], STEPS.index(fields["step"])
    attributes = describe("process", order, fields["step"]) | {"messaging.consumer.group.name": "ledger"}
    link = trace.Link(trace.get_current_span(propagate.extract(fields)).get_span_context())
    span = tracer.start_as_current_span("process orders", None, trace.SpanKind.CONSUMER, attributes, [link])
    with suppress(TimeoutError), span:
        time.sleep(random.choice([0.001, 0.002, 0.02]))
        if fails:
            raise TimeoutError("the database does not answer")
        if int(db.set(order, step, get=True) or -1) != step - 1:
            db.sadd("out of sequence", order)
        db.xack(stream, "ledger", id)


def consume(db: redis.Redis, tracer: trace.Tracer, setup: str, replica: int, partition: int) -> None:
    """Handle the new messages of a partition, and then those that were not acknowledged."""
    stream = f"orders-{partition}"
    with ThreadPoolExecutor(4) as pool:
        run: Callable[..., Any] = partial(pool.submit, handle) if setup == "pool" else handle
        while found := db.xreadgroup("ledger", str(replica), {stream: ">"}, count=1):
            id, fields = found[0][1][0]
            fails = setup == "redelivery" and fields["step"] == "paid" and fields["order"].endswith("3")
            run(db, tracer, stream, id, fields, fails)
    for id, fields in db.xreadgroup("ledger", str(replica), {stream: "0"})[0][1]:
        handle(db, tracer, stream, id, fields, False)


def run_shop(setup: str, path: str) -> list[str]:
    """Run one of `SETUPS`, write its spans to `path`, and return the orders that were applied out of sequence."""
    threads = SETUPS[setup]
    partitions = len({partition for _, partition in threads})
    with start_redis() as db, open(path, "w") as out:
        for partition in range(partitions):
            db.xgroup_create(f"orders-{partition}", "ledger", "0", mkstream=True)
        publish(db, make_tracer(out, "shop", 0), partitions)
        with ThreadPoolExecutor(len(threads)) as pool:
            list(pool.map(lambda thread: consume(db, make_tracer(out, "ledger", thread[0]), setup, *thread), threads))
        return sorted(db.smembers("out of sequence"))


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in SETUPS:
        sys.exit(f"usage: python shop.py {'|'.join(SETUPS)} SPANS.json")
    print("out of sequence:", ", ".join(run_shop(*sys.argv[1:])) or "none")
