"""One of the processes of `precede run`, a *member*. It runs the model as a node, and talks to the others over TCP.

It does its part of the `conversations`, and records how long messages took. Its parent controls it through the lines of
JSON that `group` describes. A failure is the line {"error": text}.
"""

import asyncio
import json
import logging
import math
import os
import pickle
import random
import socket
import sys
import time
from contextlib import AsyncExitStack
from typing import Any, NamedTuple, TextIO

from precede.checker.runtime.errors import AlgorithmError, NodeError
from precede.checker.runtime.node import Node, connect
from .conversations import HEADER, count_deliveries, plan_conversations
from .delays import DelayingProxy
from .model_transfer import PackedModel

HOST = "127.0.0.1"
REPORT_SECONDS = 0.05
MAX_REPORTED_WAITING = 5


class Assignment(NamedTuple):
    """What a member is to do, as process `me` of `processes`.

    The group asks `questions` in all, with payloads of `size` bytes. `interval` is the mean pause between two questions
    of a process, and `delay` the mean delay of a link, in seconds. The members prove to each other that they know the
    `secret`. `log` is the file for this member's sends and deliveries.
    """

    model: PackedModel
    me: int
    processes: int
    questions: int
    interval: float
    delay: float
    size: int
    seed: int
    secret: str
    log: str


class _Member:
    """Runs one node, with four tasks: ask questions, listen, answer, and report the progress."""

    def __init__(self, assignment: Assignment, output: TextIO) -> None:
        self._assignment, self._output = assignment, output
        self._model = assignment.model.unpack()
        self._plan = plan_conversations(self._model, assignment.processes, assignment.questions, assignment.seed)
        self._draw = random.Random(f"{assignment.seed}:{assignment.me}")
        self._latencies: list[float] = []
        self._due_answers: asyncio.Queue[int] = asyncio.Queue()
        """The conversations, numbered from 1, that this member has yet to answer."""
        self._last_delivery = 0.0
        """The time of the latest delivery, in seconds since 1970."""
        self._delivered: set[tuple[int, int]] = set()
        """The delivered messages, as (sender, number)."""
        self._repeated: str | None = None
        """The first message that was delivered twice."""

    async def run(self) -> None:
        assignment = self._assignment
        async with AsyncExitStack() as stack:
            # The others connect to `public`: the node's own socket, or a proxy before it that adds the delays.
            listener = public = socket.create_server((HOST, 0))
            if assignment.delay:
                public = socket.create_server((HOST, 0))
                proxy = DelayingProxy(listener.getsockname(), assignment.delay, self._draw)
                stack.callback((await proxy.listen(public)).close)
            self._write(port=public.getsockname()[1])
            ports = json.loads(sys.stdin.readline() or "[]")
            peers = {process: (HOST, port) for process, port in enumerate(ports, 1)}
            node = connect(
                self._model, me=assignment.me, peers=peers, listen=listener, secret=assignment.secret,
                log=assignment.log, log_fields=_describe_payload, log_steps=math.inf, linger=0,
            )  # fmt: skip
            await self._converse(await stack.enter_async_context(node))

    async def _converse(self, node: Node) -> None:
        await node.wait_connected()
        self._write(expected=count_deliveries(self._plan, node.me))
        await asyncio.to_thread(sys.stdin.readline)  # "begin"
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(work(node)) for work in (self._ask, self._listen, self._answer, self._report)]
            await asyncio.to_thread(sys.stdin.readline)  # "stop"
            for task in tasks:
                task.cancel()
        waiting = [f"{held.sender}.{held.number}" for held in node.waiting()[:MAX_REPORTED_WAITING]]
        statistics = node.statistics._asdict()
        self._write(
            latencies=self._latencies, finished=self._last_delivery, waiting=waiting, repeated=self._repeated,
            **statistics,
        )  # fmt: skip

    async def _ask(self, node: Node) -> None:
        for number, conversation in enumerate(self._plan, 1):
            if conversation.asker == node.me:
                if self._assignment.interval:
                    await asyncio.sleep(self._draw.expovariate(1 / self._assignment.interval))
                for dests in conversation.questions:
                    await node.send(self._build_payload(number, is_answer=False), dests)

    async def _listen(self, node: Node) -> None:
        async for delivery in node:
            message = delivery.sender, delivery.number
            if message in self._delivered:
                self._repeated = self._repeated or f"{delivery.sender}.{delivery.number}"
                continue
            self._delivered.add(message)
            is_answer, number, sent = HEADER.unpack_from(delivery.payload)
            self._last_delivery = time.time()
            self._latencies.append(round(self._last_delivery - sent, 6))
            if not is_answer and self._plan[number - 1].answerer == node.me:
                self._due_answers.put_nowait(number)

    async def _answer(self, node: Node) -> None:
        while number := await self._due_answers.get():
            await node.send(self._build_payload(number, is_answer=True), self._plan[number - 1].answer)

    async def _report(self, node: Node) -> None:
        while True:
            self._write(delivered=len(self._latencies))
            await asyncio.sleep(REPORT_SECONDS)

    def _build_payload(self, number: int, *, is_answer: bool) -> bytes:
        return HEADER.pack(is_answer, number, time.time()).ljust(self._assignment.size, b".")

    def _write(self, **report: Any) -> None:
        print(json.dumps(report), file=self._output, flush=True)


def _describe_payload(payload: bytes) -> dict[str, str]:
    is_answer, _, _ = HEADER.unpack_from(payload)
    return {"topic": "answer" if is_answer else "question"}


async def _run_member(assignment: Assignment, output: TextIO) -> None:
    try:
        await _Member(assignment, output).run()
    except* (NodeError, OSError) as errors:
        error = errors.exceptions[0]
        report = {"error": str(error), "is_model_error": isinstance(error, AlgorithmError)}
        print(json.dumps(report), file=output, flush=True)


def main() -> None:
    """Be a member. The model's own output goes to standard error."""
    logging.getLogger("precede.runtime").setLevel(logging.ERROR)  # the parent reports what was not delivered
    output = os.fdopen(os.dup(sys.stdout.fileno()), "w")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    values = pickle.loads(bytes.fromhex(json.loads(sys.stdin.readline())))  # only our parent can write to our input
    asyncio.run(_run_member(Assignment(**values), output))


if __name__ == "__main__":
    main()
