"""Orders, ranks and sets of the copies of a workload, as arrays."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

_Ints = NDArray[np.int64]
_Floats = NDArray[np.float64]


def apply_channel_order(channel: _Ints, arrived: _Floats, kind: str) -> _Floats:
    """Return the arrival times. On FIFO channels, delay each copy until its channel's earlier ones have arrived."""
    if kind == "unordered":
        return arrived
    order = np.argsort(channel, kind="stable")
    starts = np.flatnonzero(np.diff(channel[order], prepend=-1))
    result = np.empty_like(arrived)
    for begin, end in zip(starts, [*starts[1:], len(order)], strict=True):
        members = order[begin:end]
        result[members] = np.maximum.accumulate(arrived[members])
    return result


def arrival_ranks(dest: _Ints, arrived: _Floats, n: int) -> _Ints:
    """Return, for each copy, how many copies arrive before it at its destination."""
    order = np.argsort(arrived, kind="stable")
    return index_within_group(dest[order], n)[np.argsort(order, kind="stable")]


def argsort_by_group(group: _Ints) -> _Ints:
    """Return the indices of the members of group 0 in order, then those of group 1, and so on."""
    return np.argsort(group.astype(np.int16), kind="stable")  # a radix sort, in linear time


def index_within_group(group: _Ints, n: int) -> _Ints:
    """Return each element's index, from 0, among the members of its group."""
    starts = np.concatenate([[0], np.cumsum(np.bincount(group, minlength=n))])
    order = argsort_by_group(group)
    index = np.empty(len(group), dtype=np.int64)
    index[order] = np.arange(len(group)) - starts[group[order]]
    return index


def destination_masks(chosen: NDArray[Any], n: int) -> NDArray[np.uint64]:
    """Return the destinations of each message as a bit set."""
    words = (n + 63) // 64
    if chosen.ndim == 1:
        mask = np.zeros((len(chosen), words), np.uint64)
        mask[np.arange(len(chosen)), chosen >> 6] = np.uint64(1) << (chosen & 63).astype(np.uint64)
        return mask
    padded = np.zeros((len(chosen), words * 64), dtype=np.bool_)
    padded[:, :n] = chosen
    return np.ascontiguousarray(np.packbits(padded, axis=1, bitorder="little")).view("<u8").astype(np.uint64)


def merge_events(sent: _Floats, arrived: _Floats) -> _Ints:
    """Merge sends (m) and arrivals (~c) by time. At equal times, sends come first, then lower numbers."""
    time = np.concatenate([sent, arrived])
    codes = np.concatenate([np.arange(len(sent)), ~np.arange(len(arrived))])
    return codes[np.argsort(time, kind="stable")].astype(np.int64)
