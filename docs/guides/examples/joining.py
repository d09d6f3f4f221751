"""A member sends its data to a new one, in parts, since a payload has at most 8 MiB."""

import asyncio
import json

from precede.runtime import NewEpoch, connect

BEFORE = {1: "127.0.0.1:7411", 2: "127.0.0.1:7412"}
AFTER = BEFORE | {3: "127.0.0.1:7413"}
WRITE, PART, LAST_PART = b"w", b"p", b"l"  # the first byte of a payload


def split(dump, size=1 << 20):
    for start in range(0, len(dump) + 1, size):
        yield (PART if start + size <= len(dump) else LAST_PART) + dump[start : start + size]


async def replicate(node, data):
    parts = []
    async for item in node.with_epochs():
        if isinstance(item, NewEpoch):
            if item.joined and node.me == 1:
                for part in split(json.dumps(sorted(data)).encode()):
                    await node.send(part, to=item.joined)
        elif item.payload.startswith(WRITE):
            data.add(item.payload[1:].decode())
        else:
            parts.append(item.payload[1:])
            if item.payload.startswith(LAST_PART):
                data.update(json.loads(b"".join(parts)))
        if len(data) == 400:
            return


async def write(node, numbers):
    for number in numbers:
        await node.send(WRITE + b"%50000d" % number)


async def main():
    async with (
        connect("ks", me=1, peers=BEFORE) as ann,
        connect("ks", me=2, peers=BEFORE) as bob,
        connect("ks", me=3, peers=AFTER, epoch=2) as carol,
    ):
        at_ann, at_carol = set(), set()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(replicate(ann, at_ann))
            tasks.create_task(replicate(carol, at_carol))
            await write(bob, range(200))
            tasks.create_task(write(bob, range(200, 400)))
            await asyncio.gather(ann.change_members(AFTER, epoch=2), bob.change_members(AFTER, epoch=2))
        print(f"Ann has {len(at_ann)} elements, and Carol {len(at_carol)}")


asyncio.run(main())
