"""One member of several groups, under any release: python upgraded_member.py ME PORTS OPTIONS

PORTS has a list of ports for each group, and OPTIONS further arguments of `connect`; both are JSON. Each line of the
input is a command for all groups, and gets one line of JSON as its answer.
"""

import asyncio
import json
import sys
from collections import defaultdict
from contextlib import AsyncExitStack
from dataclasses import dataclass, field

from precede.models.ks import KS
from precede.models.rst import RST
from precede.runtime import connect

NAMES = {"orders", "bills", "stock", "mail", "audit", "users", "prices", "it's {odd}, this: one"}


class Plain(KS):
    def start(self, me, processes):
        assert processes < len(NAMES)
        return super().start(me, processes)


@dataclass(frozen=True)
class Settings(RST):
    weights: dict = field(default_factory=dict)
    topics: object = None
    choose: object = None


class Versioned(Settings):
    version = 2


MODELS = [
    "ks",
    "sa",
    Plain(),
    Settings(weights={"b": 1, "a": {"y": 2, "x": 3}}),
    Versioned(weights={name: len(name) for name in NAMES}),  # the order depends on the hash seed
    Settings(topics=[NAMES, frozenset(NAMES), {8, 1, 10}]),
    Settings(weights=defaultdict(lambda: 1), choose=lambda values: min(values)),
]


async def obey(node, command, argument):
    if command == "send":
        await node.send(argument.encode())
    elif command == "change":
        await node.change_members(node.members, epoch=int(argument))
    else:
        deliveries = [await node.receive() for _ in range(int(argument))]
        await node.confirm(deliveries[-1])
        return sorted(delivery.payload.decode() for delivery in deliveries)
    return node.epoch


async def main(me, ports, options):
    async with AsyncExitStack() as stack:
        nodes = []
        for index, (model, row) in enumerate(zip(MODELS, ports, strict=True)):
            peers = {member: ("127.0.0.1", port) for member, port in enumerate(row, 1)}
            node = connect(model, me=me, peers=peers, path=f"{index}-{me}.db", fsync=False, linger=0, **options)
            nodes.append(await stack.enter_async_context(node))
        while line := await asyncio.to_thread(sys.stdin.readline):
            async with asyncio.timeout(30):
                answers = await asyncio.gather(*(obey(node, *line.split()) for node in nodes))
            print(json.dumps(answers), flush=True)


asyncio.run(main(*map(json.loads, sys.argv[1:])))
