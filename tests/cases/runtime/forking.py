"""A node's process forks, goes on, and is killed: python forking.py exit|return|transaction|stay"""

import asyncio
import os
import socket
import sys
import time

from precede.runtime import NodeClosed, connect

HOW = sys.argv[1]
sockets = {me: socket.create_server(("127.0.0.1", 0)) for me in (1, 2, 3)}
peers = {me: one.getsockname() for me, one in sockets.items()}
wait_for_end, keep_alive = os.pipe()


def node(me):
    return connect("ks", me=me, peers=peers, listen=sockets[me].dup(), path=f"{me}.db", linger=0)


async def send():
    async with node(1) as one, node(2) as two:
        await one.send(b"before")
        await two.receive()
        async with one.transaction() as transaction:
            transaction.execute("CREATE TABLE t AS SELECT zeroblob(5000000) AS a")
            if HOW == "transaction":
                os.waitpid(os.fork() or sys.exit(), 0)
        if not (child := os.fork()):
            if HOW == "stay":
                os.close(keep_alive)
                os.read(wait_for_end, 1)
            try:
                await one.send(b"from the child")
            except NodeClosed:
                return None if HOW == "return" else sys.exit()
        if HOW != "stay":
            os.waitpid(child, 0)
        async with asyncio.timeout(20):  # the child has left the pipe that wakes the loop alone
            await asyncio.to_thread(time.sleep, 0.01)
        await one.send(b"after")
        print((await asyncio.wait_for(two.receive(), 20)).payload.decode(), flush=True)
        os._exit(0)


async def restart():
    async with node(1) as one, node(3) as three, asyncio.timeout(20):
        print(*[(await three.receive()).payload.decode() for _ in range(2)])
        async with one.transaction() as transaction:
            print(*transaction.execute("SELECT length(a) FROM t")[0])


if sender := os.fork():
    os.waitpid(sender, 0)
    asyncio.run(restart())
else:
    asyncio.run(send())
