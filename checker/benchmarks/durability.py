"""Measures what durability costs: `ks` without and with a store, and Redis Streams for comparison.

Every setup carries the same multicasts among three members, which run in this process and use TCP on loopback. Each
member awaits its sends one by one, and confirms each delivery before it reads the next. Files go to the temporary
folder, so `TMPDIR` chooses the disk.
"""

import asyncio
import socket
import time
from collections.abc import Callable
from contextlib import AsyncExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import NamedTuple

from precede.checker.runtime.algorithms import load_model
from precede.checker.runtime.node import Node, connect
from precede.checker.support.files import temporary_folder
from . import redis_streams
from .runtime import PAYLOAD, Plan, Times, count_deliveries, plan_multicasts

MODEL, PROCESSES = "ks", 3
DELIVERIES, SYNCED_DELIVERIES = 18_000, 1_800
"""About so many deliveries make a run. There are fewer where each waits for the disk, which can take milliseconds."""
RUNS_PER_ROUND = 3
"""The speed of a shared machine changes within seconds, so single runs would give arbitrary ratios."""


@dataclass(frozen=True)
class DurabilityCost:
    """The result of one setup. `cpu_seconds` includes `server_cpu_seconds`; `seconds` is wall-clock time."""

    setup: str
    guarantee: str
    deliveries: int
    seconds: float
    cpu_seconds: float
    server_cpu_seconds: float

    @property
    def microseconds(self) -> float:
        """The CPU microseconds for one delivery."""
        return 1e6 * self.cpu_seconds / self.deliveries


class Setup(NamedTuple):
    """A way to carry messages. `run` takes a plan and an empty folder."""

    name: str
    guarantee: str
    waits_for_disk: bool
    run: Callable[[Plan, Path], Times]


def _run_nodes(plan: Plan, folder: Path | None, fsync: bool = False) -> Times:
    return asyncio.run(_time_nodes(plan, folder, fsync))


NODE_SETUPS = (
    Setup("ks", "causal order; a crash loses messages", False, lambda plan, _: _run_nodes(plan, None)),
    Setup("ks, path", "fsync=False; causal order; sends and confirmations survive kill -9", False, _run_nodes),
    Setup(
        "ks, path, fsync",
        "the default with path; causal order; sends and confirmations survive a power failure",
        True,
        partial(_run_nodes, fsync=True),
    ),
)
REDIS_SETUP = Setup(
    "Redis Streams, appendfsync always",
    "total order by one server, which all need; sends and confirmations survive a power failure",
    True,
    redis_streams.run,
)


def measure_cost(setup: Setup) -> DurabilityCost:
    """Run a setup once. Starting and stopping it are not timed."""
    plan = plan_multicasts(load_model(MODEL), PROCESSES, SYNCED_DELIVERIES if setup.waits_for_disk else DELIVERIES)
    with temporary_folder("precede-bench-") as folder:
        times = setup.run(plan, Path(folder))
    return DurabilityCost(setup.name, setup.guarantee, count_deliveries(plan).total(), *times)


async def _time_nodes(plan: Plan, folder: Path | None, fsync: bool) -> Times:
    expected = count_deliveries(plan)

    async def send_all(node: Node) -> None:
        for dests in plan[node.me]:
            await node.send(PAYLOAD, dests)
        await node.flush()

    async def receive_all(node: Node) -> None:
        remaining = expected[node.me]
        async for delivery in node:
            remaining -= 1
            if not remaining:
                return await node.confirm(delivery)

    async with AsyncExitStack() as stack:
        listeners = {me: stack.enter_context(socket.create_server(("127.0.0.1", 0))) for me in plan}
        peers = {me: listener.getsockname() for me, listener in listeners.items()}
        nodes = {}
        for me in plan:
            path = folder / f"{me}.db" if folder else None
            node = connect(MODEL, me=me, peers=peers, listen=listeners[me], path=path, fsync=fsync)
            nodes[me] = await stack.enter_async_context(node)
        for node in nodes.values():
            await node.wait_connected()
        started, cpu_started = time.perf_counter(), time.process_time()
        await asyncio.gather(*map(send_all, nodes.values()), *(receive_all(nodes[me]) for me in expected))
        return Times(time.perf_counter() - started, time.process_time() - cpu_started)
