"""Turn Arrow tables into few bytes, and back. Most of Spark's time in an audit goes to moving these bytes.

Ranks, line numbers, times and the offsets of strings all rise in small steps, in which LZ4 finds few repetitions. So
each 64-bit word of Arrow's IPC format is first replaced by its difference from the one before. That halves the result.
"""

from __future__ import annotations

import struct

import numpy as np
import pyarrow as pa

CODEC = "lz4_raw"
WORD = np.dtype("<u8")
"""The IPC format pads every message and buffer to a multiple of 8 bytes. Differences and sums wrap around."""
HEADER = struct.Struct("<QQ")
"""The sizes of a part before and after compression."""
MAX_JOINT_BYTES = 4 * 2**20
"""Each column of a larger table is a part of its own. Smaller buffers are reused better, and freed sooner."""


def compress_table(table: pa.Table) -> bytes:
    """Return the names, types and values of a table's columns, without their metadata."""
    parts = [pa.Table.from_arrays(table.columns, table.column_names)]
    if table.nbytes > MAX_JOINT_BYTES:
        parts = [parts[0].select([index]) for index in range(table.num_columns)]
    return b"".join(map(_compress_part, parts))


def _compress_part(table: pa.Table) -> bytes:
    buffer = pa.allocate_buffer(_measure(table))
    _write(table, pa.FixedSizeBufferWriter(buffer))
    words = np.frombuffer(buffer, WORD)
    differences = np.empty_like(words)
    differences[0] = words[0]
    np.subtract(words[1:], words[:-1], out=differences[1:])
    compressed = pa.compress(differences, CODEC)
    return b"".join([HEADER.pack(buffer.size, compressed.size), compressed])


def _measure(table: pa.Table) -> int:
    _write(table, counter := pa.MockOutputStream())
    return int(counter.size())


def _write(table: pa.Table, sink: pa.NativeFile) -> None:
    with pa.ipc.new_stream(sink, table.schema, options=pa.ipc.IpcWriteOptions(use_threads=False)) as writer:
        writer.write_table(table)


def decompress_table(data: bytes) -> pa.Table:
    """Undo `compress_table`."""
    source, parts = pa.BufferReader(data), []
    while header := source.read(HEADER.size):
        size, compressed_size = HEADER.unpack(header)
        buffer = pa.decompress(source.read_buffer(compressed_size), size, CODEC)
        words = np.frombuffer(buffer, WORD)
        np.cumsum(words, out=words)
        parts.append(pa.ipc.open_stream(buffer, options=pa.ipc.IpcReadOptions(use_threads=False)).read_all())
    return parts[0] if len(parts) == 1 else pa.table({part.column_names[0]: part[0] for part in parts})
