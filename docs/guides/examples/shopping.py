"""A replica applies the messages that a death has left undeliverable, so that it stays equal to the others."""

import asyncio

from precede.runtime import NewEpoch, connect

BEFORE = {1: "127.0.0.1:7421", 2: "127.0.0.1:7422", 3: "127.0.0.1:7423"}
AFTER = {1: BEFORE[1], 2: BEFORE[2]}


async def replicate(node):
    async for item in node.with_epochs():
        if isinstance(item, NewEpoch):
            # A message with the number 0 is one of this node's own, which it could not send.
            late = [message for message in node.undeliverable() if message.number and message.epoch == item.epoch - 1]
            for message in late:
                print("Bob applies late:", message.payload.decode())
            await node.dismiss(late)
        else:
            print("Bob applies:", item.payload.decode())
            if item.payload == b"rename list":
                return


async def main():
    ann = await connect("ks", me=1, peers=BEFORE)
    async with connect("ks", me=3, peers=BEFORE, linger=0) as carol:  # she dies before Bob has her note
        await carol.send(b"note", to=2)
        await carol.send(b"create list")
        await ann.receive()
    await ann.send(b"add milk")

    async with ann, connect("ks", me=2, peers=BEFORE) as bob:
        await asyncio.gather(ann.change_members(AFTER, epoch=2), bob.change_members(AFTER, epoch=2))
        await ann.send(b"rename list")
        await replicate(bob)


asyncio.run(main())
