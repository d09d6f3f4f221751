"""Run the algorithm that you have checked and proved: messages between processes, delivered in causal order.

    async with connect("ks", me=1, peers={1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003"}) as node:
        await node.send(b"question", to={2, 3})
        async for delivery in node:
            print(delivery.sender, delivery.payload)

`connect` gives a node for asyncio and TCP. `Core` is the same node without input or output, for any other transport.
"""

from precede.checker.runtime.core import PREVIOUS, Core, Output, Statistics
from precede.checker.runtime.endpoints import TlsContexts, load_tls
from precede.checker.runtime.errors import (
    AlgorithmError,
    ChangeConflict,
    Deadlock,
    FrameError,
    MessagesLost,
    NodeClosed,
    NodeError,
    PeerRefused,
    Removed,
    SetupError,
    StateLost,
    StorageError,
    UnhandledDelivery,
)
from precede.checker.runtime.events import Delivery, NewEpoch, PeerStatus, Sent, Status, Undeliverable, Waiting
from precede.checker.runtime.node import Node, connect
from precede.checker.runtime.transactions import Transaction

__all__ = [
    "PREVIOUS",
    "AlgorithmError",
    "ChangeConflict",
    "Core",
    "Deadlock",
    "Delivery",
    "FrameError",
    "MessagesLost",
    "NewEpoch",
    "Node",
    "NodeClosed",
    "NodeError",
    "Output",
    "PeerRefused",
    "PeerStatus",
    "Removed",
    "Sent",
    "SetupError",
    "StateLost",
    "Statistics",
    "Status",
    "StorageError",
    "TlsContexts",
    "Transaction",
    "Undeliverable",
    "UnhandledDelivery",
    "Waiting",
    "connect",
    "load_tls",
]
