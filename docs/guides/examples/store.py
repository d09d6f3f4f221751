"""A causally consistent key-value store. Among concurrent writes to a key, that with the higher Lamport time wins."""

import asyncio
import json
from contextlib import AsyncExitStack

from precede.runtime import connect

PEERS = {1: "127.0.0.1:7101", 2: "127.0.0.1:7102", 3: "127.0.0.1:7103"}


class Replica:
    def __init__(self, node):
        self.node, self.time, self.entries = node, 0, {}  # key -> (time, writer, value)
        self.changed = asyncio.Condition()
        self.listener = asyncio.create_task(self.listen())

    def get(self, key):
        return self.entries[key][2] if key in self.entries else None

    async def put(self, key, value):
        self.time += 1
        entry = self.time, self.node.me, value
        await self.node.send(json.dumps([key, entry]).encode())
        await self.apply(key, entry)

    async def listen(self):
        async for delivery in self.node:
            key, entry = json.loads(delivery.payload)
            await self.apply(key, tuple(entry))

    async def apply(self, key, entry):
        self.time = max(self.time, entry[0])
        self.entries[key] = max(entry, self.entries.get(key, entry), key=lambda each: each[:2])
        async with self.changed:
            self.changed.notify_all()

    async def wait_for(self, key):
        async with self.changed:
            return await self.changed.wait_for(lambda: self.get(key))


async def main():
    async with AsyncExitStack() as stack:
        ann, bob = [Replica(await stack.enter_async_context(connect("ks", me=me, peers=PEERS))) for me in (1, 2)]
        await ann.put("photo", "a lighthouse")
        await bob.put("comment", f"I like {await bob.wait_for('photo')}")
        carol = Replica(await stack.enter_async_context(connect("ks", me=3, peers=PEERS)))  # she comes late
        print("comment:", await carol.wait_for("comment"))
        print("photo:", carol.get("photo"))


asyncio.run(main())
