"""A group removes a dead member and adds another. A survivor hands over the dead member's last message."""

import asyncio

from precede.runtime import connect

BEFORE = {1: "127.0.0.1:7401", 2: "127.0.0.1:7402", 3: "127.0.0.1:7403"}
AFTER = {1: BEFORE[1], 2: BEFORE[2], 4: "127.0.0.1:7404"}


async def main():
    ann = await connect("ks", me=1, peers=BEFORE)
    async with connect("ks", me=3, peers=BEFORE, linger=0) as carol:  # she dies before Bob has her question
        await carol.send(b"question")
        await ann.receive()
    await ann.send(b"answer")

    async with ann, connect("ks", me=2, peers=BEFORE) as bob:
        await asyncio.gather(ann.change_members(AFTER, epoch=2), bob.change_members(AFTER, epoch=2))
        async with connect("ks", me=4, peers=AFTER, epoch=2) as dave:
            await dave.send(b"hello", to=2)
            for _ in range(3):
                print("Bob gets:", (await bob.receive()).payload.decode())


asyncio.run(main())
