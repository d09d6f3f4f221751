"""Measures `precede.runtime`, the library that runs a model over a real network (`precede bench --runtime`).

`measure_throughput` gives the deliveries per CPU second, and the share of that time which the model itself takes. All
nodes run in this process, over TCP on loopback, and CPU time is that of the process, system calls included.
`measure_drains` times how a node clears a backlog of messages that all wait for one late message; with two sizes, it
shows whether that time is linear. It needs no network: `Core` is a node without input and output, whose frames of
bytes are passed on by hand. `measure_buffers` does the same for a model that keeps those messages in its own state.
"""

import asyncio
import random
import socket
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from itertools import chain
from statistics import median
from typing import Any, NamedTuple

from precede.checker.runtime.algorithms import AnyModel, load_model
from precede.checker.runtime.core import Core, Statistics
from precede.checker.runtime.node import connect
from precede.models import Message, Model
from .buffering_model import BufferedBroadcast

MODELS = ("ks", "rst", "jang", "sa", "null")
PROCESSES = (3, 8)
PAYLOAD = bytes(16)
DELIVERIES = {3: 45_000, 8: 8_000}
"""About so many deliveries are measured, by the number of processes."""
BACKLOGS = (10_000, 100_000)
BUFFERS = (1_000, 10_000)
_MODEL_METHODS = ("send", "receive", "signal")

Plan = dict[int, list[frozenset[int]]]
"""For each sender, the destinations of its messages in order."""


class Times(NamedTuple):
    """The wall-clock time of a run, the CPU time of all its processes, and a server's part of that."""

    seconds: float
    cpu_seconds: float
    server_cpu_seconds: float = 0.0


@dataclass(frozen=True)
class Throughput:
    """One model at one size. `packet_bytes` is the mean of an encoded packet, with its payload of 16 bytes."""

    model: str
    processes: int
    deliveries: int
    cpu_seconds: float
    model_seconds: float
    packet_bytes: float

    @property
    def runtime_share(self) -> float:
        """The part of the CPU time that is spent outside the model's methods."""
        return 1 - self.model_seconds / self.cpu_seconds


@dataclass(frozen=True)
class Drain:
    """The CPU seconds in which a node takes in and then delivers `messages` that all wait for one other."""

    messages: int
    cpu_seconds: float


@dataclass(frozen=True)
class BufferDrain(Drain):
    """The same for a model with its own buffer. Its calls alone take `model_seconds` in plain Python."""

    model_seconds: float


def measure_throughput(name: str, processes: int, rounds: int) -> Throughput:
    """Let every process multicast to random sets as fast as it can, and return the fastest of some rounds.

    The model's share is timed in runs of their own, so that the stopwatch does not slow down the measured ones.
    """
    plan = plan_multicasts(load_model(name), processes, DELIVERIES[processes])
    totals, shares = [], []
    for _ in range(rounds):
        started = time.process_time()
        statistics = asyncio.run(_exchange(load_model(name), plan))
        totals.append(time.process_time() - started)
        stopwatch, started = _Stopwatch(), time.perf_counter()
        asyncio.run(_exchange(stopwatch.attach(load_model(name)), plan))
        shares.append(stopwatch.seconds / (time.perf_counter() - started))
    deliveries = sum(each.deliveries for each in statistics)
    packet_bytes = sum(each.packet_bytes for each in statistics) / sum(each.packets for each in statistics)
    return Throughput(name, processes, deliveries, min(totals), min(totals) * median(shares), packet_bytes)


def plan_multicasts(model: Model, processes: int, deliveries: int) -> Plan:
    """Return for each sender the destinations of its messages, in order. A message has about processes / 2 of them."""
    draw, members = random.Random(1), range(1, processes + 1)
    # The sends of one process. A model's `load` may restrict it to unicasts or to broadcasts.
    sends = deliveries * 2 // processes**2

    def choose(sender: int) -> frozenset[int]:
        sizes = {"unicast": 1, "broadcast": processes - 1}
        size = sizes.get(model.load) or draw.randint(1, processes - 1)
        return frozenset(draw.sample([p for p in members if p != sender], size))

    return {sender: [choose(sender) for _ in range(sends)] for sender in members}


def count_deliveries(plan: Plan) -> Counter[int]:
    """Return how many messages each process gets."""
    return Counter(chain.from_iterable(chain.from_iterable(plan.values())))


class _Stopwatch:
    """Adds up the time in the methods of a model. The CPU clock is too slow to read for each call, so this is wall
    time. The nodes are never idle, which makes its share the same."""

    def __init__(self) -> None:
        self.seconds = 0.0

    def attach(self, model: Model) -> Model:
        """Replace the methods of this instance by ones that are timed, and return it."""
        vars(model).update({name: self._wrap(getattr(model, name)) for name in _MODEL_METHODS})
        return model

    def _wrap(self, method: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
        def call(state: Any, argument: Any) -> Any:
            started = time.perf_counter()
            result = method(state, argument)
            self.seconds += time.perf_counter() - started
            return result

        return call


async def _exchange(model: Model, plan: Plan) -> list[Statistics]:
    """Start a node for each process, carry out the plan, and return the statistics of each node."""
    listeners = {process: socket.create_server(("127.0.0.1", 0)) for process in plan}
    peers = {process: listener.getsockname() for process, listener in listeners.items()}
    expected = count_deliveries(plan)
    all_done = asyncio.Barrier(len(plan))

    async def run_node(me: int) -> Statistics:
        async with connect(model, me=me, peers=peers, listen=listeners[me]) as node:

            async def send_all() -> None:
                for dests in plan[me]:
                    await node.send(PAYLOAD, dests)

            await node.wait_connected()
            sending = asyncio.create_task(send_all())
            for _ in range(expected[me]):
                await node.receive()
            await sending
            await node.flush()
            await all_done.wait()
            return node.statistics

    return await asyncio.gather(*map(run_node, plan))


def measure_drains(name: str, rounds: int) -> list[Drain]:
    """Return the fastest of some rounds for each of `BACKLOGS`."""
    return [Drain(size, min(_time_drain(name, size) for _ in range(rounds))) for size in BACKLOGS]


def measure_buffers(rounds: int) -> list[BufferDrain]:
    """Return the fastest of some rounds for each of `BUFFERS`."""
    drains = []
    for size in BUFFERS:
        in_runtime = min(_time_drain(BufferedBroadcast(), size) for _ in range(rounds))
        in_python = min(_time_plain_calls(BufferedBroadcast(), size) for _ in range(rounds))
        drains.append(BufferDrain(size, in_runtime, in_python))
    return drains


def _time_plain_calls(model: BufferedBroadcast, size: int) -> float:
    """Return the CPU seconds of the calls that process 3 makes of its model in `_time_drain`."""
    asker, answerer, listener = (model.start(me, 3) for me in (1, 2, 3))
    to_answerer, to_listener = model.broadcast(asker, Message(1, 1, frozenset({2, 3})))
    model.receive(answerer, to_answerer)
    answers = [model.broadcast(answerer, Message(2, n, frozenset({1, 3})))[1] for n in range(1, size + 1)]
    started = time.process_time()
    delivered = sum(len(list(model.receive(listener, packet).delivered)) for packet in (*answers, to_listener))
    assert delivered == size + 1
    return time.process_time() - started


def _time_drain(model: AnyModel, size: int) -> float:
    """Return the CPU seconds in which process 3 takes in and delivers a backlog of `size` messages.

    Process 1 broadcasts a question, and 2 broadcasts `size` answers to it. 3 gets the question last, so all answers
    wait for it. The frames of an output are pairs (destination, bytes).
    """
    asker, answerer, listener = (Core(model, me=me, processes=3, limit=2 * size) for me in (1, 2, 3))
    asker.send(PAYLOAD)
    question = dict(asker.take_output().frames)
    answerer.receive(question[2])
    for _ in range(size):
        answerer.send(PAYLOAD)
    answers = [frame for to, frame in answerer.take_output().frames if to == 3]
    started, delivered = time.process_time(), 0
    for frame in (*answers, question[3]):
        listener.receive(frame)
    while deliveries := listener.take_output().deliveries:
        delivered += len(deliveries)
        listener.tick(0.0)
    assert delivered == size + 1
    return time.process_time() - started
