"""The code that runs inside a worker of `process_pool`: it reads requests from a pipe, and writes the replies.

A message on a pipe is its length in 8 bytes and then its content. An empty one means that the other process has ended.
"""

import gc
import os
import pickle
import sys
from collections.abc import Callable
from tempfile import TemporaryFile
from typing import IO, NoReturn

from .portable import die_with_parent

Handler = Callable[[bytes], bytes]
"""Answers one request in a worker."""

PRINTED = b"printed"
"""Replaces the reply to a request during which the worker wrote to standard output or standard error."""
GARBAGE_BLOCKS = 500_000
"""A worker looks for cyclic garbage when it has allocated this many more objects."""

BOOTSTRAP = (
    "import pickle, sys; sys.path[:] = pickle.load(sys.stdin.buffer); "
    f"from {__name__} import _run_spawned; _run_spawned()"
)
"""The program of a spawned worker. It first takes over our `sys.path`, so that it imports the same code."""


def write_message(pipe: IO[bytes], message: bytes) -> None:
    """Write a message, and flush it."""
    pipe.write(len(message).to_bytes(8) + message)
    pipe.flush()


def read_message(pipe: IO[bytes]) -> bytes:
    """Return the next message; an empty one if the other process has ended."""
    message = pipe.read(length := int.from_bytes(pipe.read(8)))
    return message if len(message) == length else b""


def _run_spawned() -> NoReturn:
    """Run a spawned worker, whose standard input and output lead to the main process."""
    reader, writer = sys.stdin.buffer, os.fdopen(os.dup(1), "wb")

    def prepare() -> Handler:
        parent, prepare_handler, setup = pickle.loads(read_message(reader))
        die_with_parent(parent)
        handler: Handler = prepare_handler(setup)
        write_message(writer, b"ready")
        return handler

    serve(reader, writer, prepare, has_long_tasks=False)


def serve(reader: IO[bytes], writer: IO[bytes], prepare: Callable[[], Handler], has_long_tasks: bool) -> NoReturn:
    """Answer requests with the handler from `prepare` until `reader` is closed. Any error ends the process silently."""
    try:
        handler = prepare() if has_long_tasks else _tune_for_short_tasks(prepare)
        while request := read_message(reader):
            write_message(writer, handler(request))
    finally:
        os._exit(0)


_replaced_streams: list[object] = []
"""A worker's original streams. If they were freed, they would flush the main process's output a second time."""


def _tune_for_short_tasks(prepare: Callable[[], Handler]) -> Handler:
    """Call `prepare`, and return its handler wrapped for many small requests.

    Garbage is collected only rarely. What the handler prints goes to a file, and its reply is then PRINTED.
    """
    output = TemporaryFile("w", errors="replace")  # noqa: SIM115 (it lasts as long as the process)
    os.dup2(output.fileno(), 1)
    os.dup2(output.fileno(), 2)
    _replaced_streams.extend((sys.stdin, sys.stdout, sys.stderr))
    sys.stdin, sys.stdout, sys.stderr = None, output, output
    handler = prepare()
    gc.freeze()  # a collection would copy all pages of a forked process
    gc.disable()  # it would traverse the caches again and again; cycles are rare
    collect_at = sys.getallocatedblocks() + GARBAGE_BLOCKS
    output.flush()
    printed_at_start = os.fstat(1).st_size

    def answer(request: bytes) -> bytes:
        nonlocal collect_at
        reply = handler(request)
        if sys.getallocatedblocks() > collect_at:
            gc.collect()
            collect_at = sys.getallocatedblocks() + GARBAGE_BLOCKS
        output.flush()
        return PRINTED if os.fstat(1).st_size > printed_at_start else reply

    return answer
