"""Starts nodes of the runtime on loopback, for tests that are coroutines."""

import asyncio
import os
import socket
from functools import wraps

from precede.runtime import connect


def in_event_loop(test):
    @wraps(test)
    def run(*arguments, **options):
        asyncio.run(asyncio.wait_for(test(*arguments, **options), 60))

    return run


class Ports:
    """Ports that stay reserved while their nodes come and go."""

    def __init__(self):
        self.sockets = {process: socket.create_server(("127.0.0.1", 0)) for process in (1, 2, 3, 4)}

    def peers(self, processes):
        return {process: self.sockets[process].getsockname() for process in range(1, processes + 1)}

    def node(self, me, model="ks", processes=2, **options):
        options = {"peers": self.peers(processes), "linger": 0} | options
        return connect(model, me=me, listen=options.pop("listen", None) or self.copy_socket(me), **options)

    def copy_socket(self, process):
        if os.name == "nt":  # there a socket can serve only one listener in its life, even through copies
            address = self.sockets[process].getsockname()
            self.sockets[process].close()
            self.sockets[process] = socket.create_server(address)
        return self.sockets[process].dup()


async def read(node, count):
    return [(await node.receive()).payload for _ in range(count)]


async def is_waiting(awaitable):
    task = asyncio.ensure_future(awaitable)
    _, pending = await asyncio.wait([task], timeout=0.05)
    task.cancel()
    return bool(pending)


async def wait_until(condition):
    while not condition():
        await asyncio.sleep(0.005)
