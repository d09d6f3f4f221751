"""Carries the messages of the runtime's benchmark through Redis Streams, with a server of its own on loopback.

Each member has a stream with a consumer group. A multicast adds to the streams of its destinations in one transaction.
A member reads many entries at a time, but acknowledges each before it goes on to the next, as `async for` does.
"""

import asyncio
import shutil
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.subprocesses import ManagedProcess
from .runtime import PAYLOAD, Plan, Times, count_deliveries

HOST = "127.0.0.1"
GROUP = "members"
ENTRIES_PER_READ = 1000
START_SECONDS = 30


def find_missing() -> str | None:
    """Return what must be installed before `run` can work, if anything."""
    if not shutil.which("redis-server"):
        return "the program redis-server"
    return None if find_spec("redis") else "the Python package redis"


def run(plan: Plan, folder: Path) -> Times:
    """Carry out the plan, with the server's files in `folder`. Raises EnvironmentProblem if Redis fails."""
    from redis import RedisError

    with _start_server(folder) as port:
        try:
            return asyncio.run(_time_members(plan, port))
        except RedisError as error:
            raise EnvironmentProblem(f"Redis failed: {error}") from error


@contextmanager
def _start_server(folder: Path) -> Iterator[int]:
    """Yield the port of a new server, once its log says that the port is its own."""
    with socket.create_server((HOST, 0)) as probe:
        port = probe.getsockname()[1]
    command = ["redis-server", "--bind", HOST, "--port", str(port)]
    command += ["--save", "", "--appendonly", "yes", "--appendfsync", "always"]
    log = folder / "redis.log"
    with log.open("w") as output, ManagedProcess(command, cwd=folder, stdout=output, stderr=output) as server:
        try:
            deadline = time.monotonic() + START_SECONDS
            while "Ready to accept connections" not in log.read_text():
                if server.poll() is not None or time.monotonic() > deadline:
                    last_line = log.read_text().strip().rpartition("\n")[2]
                    raise EnvironmentProblem(f"redis-server did not start: {last_line}")
                time.sleep(0.02)
            yield port
        finally:
            server.kill()


async def _time_members(plan: Plan, port: int) -> Times:
    from redis.asyncio import Redis

    async with Redis(host=HOST, port=port, protocol=2) as client:
        for me in plan:
            await client.xgroup_create(str(me), GROUP, mkstream=True)
        server_started = await _read_server_seconds(client)
        started, cpu_started = time.perf_counter(), time.process_time()
        senders = [_send_all(client, sends) for sends in plan.values()]
        receivers = [_receive_all(client, str(me), count) for me, count in count_deliveries(plan).items()]
        await asyncio.gather(*senders, *receivers)
        seconds, cpu_seconds = time.perf_counter() - started, time.process_time() - cpu_started
        server_seconds = await _read_server_seconds(client) - server_started
    return Times(seconds, cpu_seconds + server_seconds, server_seconds)


async def _send_all(client: Any, sends: list[frozenset[int]]) -> None:
    for dests in sends:
        pipeline = client.pipeline(transaction=len(dests) > 1)
        for dest in dests:
            pipeline.xadd(str(dest), {"payload": PAYLOAD})
        await pipeline.execute()


async def _receive_all(client: Any, stream: str, remaining: int) -> None:
    while remaining:
        for _, entries in await client.xreadgroup(GROUP, stream, {stream: ">"}, count=ENTRIES_PER_READ, block=1000):
            for entry_id, _ in entries:
                remaining -= await client.xack(stream, GROUP, entry_id)


async def _read_server_seconds(client: Any) -> float:
    used = await client.info("cpu")
    return float(used["used_cpu_user"] + used["used_cpu_sys"])
