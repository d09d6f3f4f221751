"""Opens a TCP connection to a host that may have several addresses."""

import asyncio
import ipaddress
import socket

from .endpoints import Address

NEXT_ADDRESS_SECONDS = 0.25
"""How long an attempt runs alone before the next address is tried beside it, as RFC 8305 recommends."""

Stream = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def open_stream(address: Address) -> Stream:
    """Connect to the first of the host's addresses that answers. Raises OSError if all fail, or UnicodeError.

    asyncio does the same with `happy_eyeballs_delay`, but not every event loop takes that argument.
    """
    hosts = await _resolve(address)
    attempts: list[asyncio.Task[Stream]] = []
    stream = None
    try:
        while True:
            if hosts:
                attempts.append(asyncio.create_task(asyncio.open_connection(hosts.pop(0), address.port)))
            pending = [attempt for attempt in attempts if not attempt.done()]
            if pending:
                seconds = NEXT_ADDRESS_SECONDS if hosts else None
                await asyncio.wait(pending, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
            if stream := next(filter(None, map(_get_stream, attempts)), None):
                return stream
            if not hosts and all(attempt.done() for attempt in attempts):
                return attempts[-1].result()  # raises
    finally:
        for attempt in attempts:
            attempt.cancel()
            if (other := _get_stream(attempt)) and other is not stream:
                other[1].close()


def _get_stream(attempt: asyncio.Task[Stream]) -> Stream | None:
    return attempt.result() if attempt.done() and not attempt.cancelled() and not attempt.exception() else None


async def _resolve(address: Address) -> list[str]:
    try:
        ipaddress.ip_address(address.host)
    except ValueError:
        found = await asyncio.get_running_loop().getaddrinfo(*address, type=socket.SOCK_STREAM)
        numeric = socket.NI_NUMERICHOST | socket.NI_NUMERICSERV  # no look-up; keeps the scope of a link-local address
        return [socket.getnameinfo(each[4], numeric)[0] for each in found]
    return [address.host]  # a look-up would wait for a free thread
