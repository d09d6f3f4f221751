"""A bank that counts each deposit exactly once, even if it crashes. Its balance grows with each run."""

import asyncio

from precede.runtime import connect

PEERS = {1: "127.0.0.1:7501", 2: "127.0.0.1:7502"}


async def serve(node):
    async with node.transaction() as transaction:
        transaction.execute("CREATE TABLE IF NOT EXISTS deposits (amount INTEGER)")
    async for delivery in node:
        async with node.transaction(delivery) as transaction:
            transaction.execute("INSERT INTO deposits VALUES (?)", [int(delivery.payload)])
            [(balance,)] = transaction.execute("SELECT sum(amount) FROM deposits")
            transaction.send(b"your balance is %d" % balance, to=delivery.sender)


async def main():
    async with (
        connect("ks", me=1, peers=PEERS, path="bank.db") as bank,
        connect("ks", me=2, peers=PEERS, path="customer.db") as customer,
    ):
        serving = asyncio.create_task(serve(bank))
        await customer.send(b"30")
        reply = await customer.receive()
        print(reply.payload.decode())
        await customer.confirm(reply)
        serving.cancel()


asyncio.run(main())
