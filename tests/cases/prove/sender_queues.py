"""Causal broadcast with a hold-back queue for each sender, in the ways that textbooks write it."""
from collections import defaultdict, deque
from dataclasses import dataclass

from precede.models import Model, Packet, Step


@dataclass
class Node:
    vc: dict
    queues: object


class Base(Model):
    direct, load = False, "broadcast"

    def start(self, me, processes):
        ids = range(1, processes + 1)
        return Node({k: 0 for k in ids}, self.make_queues(ids))

    def make_queues(self, ids):
        return {k: [] for k in ids}

    def send(self, node, message):
        node.vc[message.sender] += 1
        return Step(node, [Packet(message.sender, d, message, dict(node.vc)) for d in message.dests])

    def is_ready(self, node, p):
        is_next = p.control[p.sender] == node.vc[p.sender] + 1
        return is_next and all(p.control[k] <= node.vc[k] for k in node.vc if k != p.sender)

    def deliver(self, node, p, out):
        node.vc[p.sender] += 1
        out.append(p.message)


class ScannedLists(Base):
    def store(self, node, packet):
        node.queues[packet.sender].append(packet)

    def receive(self, node, packet):
        self.store(node, packet)
        out, progress = [], True
        while progress:
            progress = False
            for queue in node.queues.values():
                for p in list(queue):
                    if self.is_ready(node, p):
                        queue.remove(p)
                        self.deliver(node, p, out)
                        progress = True
        return Step(node, delivered=out)


class ScannedDefaults(ScannedLists):
    def make_queues(self, ids):
        return defaultdict(list)


class ScannedOnDemand(ScannedLists):
    def make_queues(self, ids):
        return {}

    def store(self, node, packet):
        node.queues.setdefault(packet.sender, []).append(packet)


class FirstByIndex(Base):
    def receive(self, node, packet):
        node.queues[packet.sender].append(packet)
        out, progress = [], True
        while progress:
            progress = False
            for k in node.queues:
                for i, p in enumerate(node.queues[k]):
                    if self.is_ready(node, p):
                        del node.queues[k][i]
                        self.deliver(node, p, out)
                        progress = True
                        break
        return Step(node, delivered=out)


class AllReady(Base):
    def make_queues(self, ids):
        return [[] for _ in ids]

    def receive(self, node, packet):
        node.queues[packet.sender - 1].append(packet)
        out = []
        while ready := [p for queue in node.queues for p in queue if self.is_ready(node, p)]:
            node.queues[ready[0].sender - 1].remove(ready[0])
            self.deliver(node, ready[0], out)
        return Step(node, delivered=out)


class Heads(Base):
    channel = "fifo-delivery"

    def make_queues(self, ids):
        return [deque() for _ in ids]

    def store(self, node, packet):
        node.queues[packet.sender - 1].append(packet)

    def list_queues(self, node):
        return node.queues

    def receive(self, node, packet):
        self.store(node, packet)
        out, progress = [], True
        while progress:
            progress = False
            for queue in self.list_queues(node):
                while queue and self.is_ready(node, queue[0]):
                    self.deliver(node, queue.popleft(), out)
                    progress = True
        return Step(node, delivered=out)


class DefaultHeads(Heads):
    def make_queues(self, ids):
        return defaultdict(deque)

    def store(self, node, packet):
        node.queues[packet.sender].append(packet)

    def list_queues(self, node):
        return node.queues.values()


class PaddedHeads(Heads):
    def make_queues(self, ids):
        return [deque() for _ in range(len(ids) + 1)]

    def store(self, node, packet):
        node.queues[packet.sender].append(packet)

    def list_queues(self, node):
        return node.queues[1:]


class OneHeadEach(Base):
    channel = "fifo-delivery"

    def make_queues(self, ids):
        return [[] for _ in ids]

    def receive(self, node, packet):
        node.queues[packet.sender - 1].append((packet.message, packet.control))
        out, progress = [], True
        while progress:
            progress = False
            for k in range(len(node.queues)):
                if not node.queues[k]:
                    continue
                message, stamp = node.queues[k][0]
                if all(stamp[j] <= node.vc[j] for j in node.vc if j != k + 1):
                    node.queues[k].pop(0)
                    node.vc[k + 1] += 1
                    out.append(message)
                    progress = True
        return Step(node, delivered=out)


class HeadByHelper(Base):
    channel = "fifo-delivery"

    def find_ready(self, node):
        for queue in node.queues.values():
            if queue and self.is_ready(node, queue[0]):
                return queue.pop(0)
        return None

    def receive(self, node, packet):
        node.queues[packet.sender].append(packet)
        out = []
        while (p := self.find_ready(node)) is not None:
            self.deliver(node, p, out)
        return Step(node, delivered=out)


class ByNumber(Base):
    def make_queues(self, ids):
        return {k: {} for k in ids}

    def store(self, node, packet):
        node.queues[packet.sender][packet.control[packet.sender]] = packet

    def receive(self, node, packet):
        self.store(node, packet)
        out, progress = [], True
        while progress:
            progress = False
            for k, queue in node.queues.items():
                while node.vc[k] + 1 in queue and self.is_ready(node, queue[node.vc[k] + 1]):
                    self.deliver(node, queue.pop(node.vc[k] + 1), out)
                    progress = True
        return Step(node, delivered=out)


class DefaultsByNumber(ByNumber):
    def make_queues(self, ids):
        return defaultdict(dict)


class FromZero(Base):
    """The stamp is taken before the clock ticks, so the keys count from 0."""

    def make_queues(self, ids):
        return {k: {} for k in ids}

    def send(self, node, message):
        stamp = dict(node.vc)
        node.vc[message.sender] += 1
        return Step(node, [Packet(message.sender, d, message, stamp) for d in message.dests])

    def receive(self, node, packet):
        node.queues[packet.sender][packet.control[packet.sender]] = (packet.message, packet.control)
        out = []
        while True:
            for k in node.queues:
                head = node.queues[k].get(node.vc[k])
                if head is not None and all(t <= node.vc[j] for j, t in head[1].items()):
                    del node.queues[k][node.vc[k]]
                    node.vc[k] += 1
                    out.append(head[0])
                    break
            else:
                return Step(node, delivered=out)


class BackPressure(ByNumber):
    def receive(self, node, packet):
        if not self.is_ready(node, packet) and sum(len(queue) for queue in node.queues.values()) >= 16:
            return None
        self.store(node, packet)
        out, progress = [], True
        while progress:
            progress = False
            for sender, queue in node.queues.items():
                head = queue.get(node.vc[sender] + 1)
                if head is not None and self.is_ready(node, head):
                    del queue[node.vc[sender] + 1]
                    self.deliver(node, head, out)
                    progress = True
        return Step(node, delivered=out)


class Enumerated(Heads):
    def receive(self, node, packet):
        self.store(node, packet)
        out, progress = [], True
        while progress:
            progress = False
            for k, queue in enumerate(node.queues, 1):
                while queue:
                    head = queue[0]
                    if not self.is_ready(node, head):
                        break
                    queue.popleft()
                    node.vc[k] += 1
                    out.append(head.message)
                    progress = True
        return Step(node, delivered=out)


class ReadySenders(Base):
    channel = "fifo"

    def receive(self, node, packet):
        node.queues[packet.sender].append(packet)
        out = []
        while senders := [k for k, queue in node.queues.items() if queue and self.is_ready(node, queue[0])]:
            self.deliver(node, node.queues[senders[0]].pop(0), out)
        return Step(node, delivered=out)


class ScannedByNumber(ByNumber):
    def receive(self, node, packet):
        self.store(node, packet)
        out, progress = [], True
        while progress:
            progress = False
            for queue in node.queues.values():
                for number in sorted(queue):
                    if self.is_ready(node, queue[number]):
                        self.deliver(node, queue.pop(number), out)
                        progress = True
        return Step(node, delivered=out)


class CollectedFirst(Base):
    def receive(self, node, packet):
        node.queues[packet.sender].append(packet)
        out = []
        while True:
            ready = []
            for queue in node.queues.values():
                for p in queue:
                    if self.is_ready(node, p):
                        ready.append(p)
            if not ready:
                return Step(node, delivered=out)
            for p in ready:
                node.queues[p.sender].remove(p)
                self.deliver(node, p, out)
