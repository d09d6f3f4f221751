"""A TCP proxy that delays the bytes of each connection at random, so that messages on different links overtake.

`precede run` puts one before each process, since loopback alone is so fast that an algorithm would never have to hold a
message back.
"""

import asyncio
import random
import socket
from contextlib import suppress

STEADY_SECONDS = 0.05
"""A link keeps its delay for so long. With a new delay for each packet, all links would be about equally slow, since no
packet can pass the slowest before it."""


class DelayingProxy:
    """Passes connections on to `target`. Each direction has exponential delays with a mean of `delay` seconds."""

    def __init__(self, target: tuple[str, int], delay: float, draw: random.Random) -> None:
        self._target, self._delay, self._draw = target, delay, draw

    async def listen(self, listener: socket.socket) -> asyncio.Server:
        """Begin to accept connections."""
        return await asyncio.start_server(self._forward, sock=listener)

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, asyncio.CancelledError):
            inner_reader, inner_writer = await asyncio.open_connection(*self._target)
            await asyncio.gather(self._copy(reader, inner_writer), self._copy(inner_reader, writer))
        writer.close()

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Pass on the bytes of one direction, each chunk at the time when it is `due`."""
        loop = asyncio.get_running_loop()
        delay = steady_until = due = 0.0
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                if loop.time() >= steady_until:
                    delay, steady_until = self._draw.expovariate(1 / self._delay), loop.time() + STEADY_SECONDS
                due = max(due + 1e-6, loop.time() + delay)  # strictly later, which keeps the order
                loop.call_at(due, _write_if_open, writer, data)
        loop.call_at(due + 1e-6, writer.close)


def _write_if_open(writer: asyncio.StreamWriter, data: bytes) -> None:
    if not writer.is_closing():
        writer.write(data)
