"""Correct algorithms in varied styles. Each docstring says which parts of the header are not needed."""

from collections import defaultdict
from dataclasses import dataclass
from typing import NamedTuple

from precede.models import Model, Packet, Signal, Step


class Stamp(NamedTuple):
    clock: tuple
    hops: int


class HoldBack(Model):
    """A vector clock with a hold-back list. Not needed: `hops`, and the receiver's entry of the clock."""

    load = "broadcast"
    direct = False

    def start(self, me, processes):
        return {"clock": [0] * processes, "hops": 0, "buffer": []}

    def send(self, state, message):
        state["clock"][message.sender - 1] += 1
        stamp = Stamp(tuple(state["clock"]), state["hops"] + 1)
        return Step(state, [Packet(message.sender, d, message, stamp) for d in message.dests])

    def is_ready(self, state, packet):
        i, clock = packet.sender - 1, packet.control.clock
        return clock[i] == state["clock"][i] + 1 and all(n <= state["clock"][k] for k, n in enumerate(clock) if k != i)

    def receive(self, state, packet):
        state["buffer"].append(packet)
        delivered = []
        progress = True
        while progress:
            progress = False
            for held in list(state["buffer"]):
                if self.is_ready(state, held):
                    state["buffer"].remove(held)
                    state["clock"][held.sender - 1] += 1
                    state["hops"] = max(state["hops"], held.control.hops)
                    delivered.append(held.message)
                    progress = True
        return Step(state, delivered=delivered)


class Twice(Model):
    """The clock is sent and tested twice, so either copy can go, but not both."""

    load = "broadcast"

    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}

    def send(self, clock, message):
        header = {"clock": dict(clock), "backup": dict(clock), "origin": message.sender}
        clock[message.sender] += 1
        return Step(clock, [Packet(message.sender, d, message, header) for d in message.dests])

    def receive(self, clock, packet):
        header = packet.control
        if any(max(header["clock"][k], header["backup"][k]) > clock[k] for k in clock):
            return None
        clock[header["origin"]] += 1
        return Step(clock, delivered=[packet.message])


@dataclass(frozen=True)
class Dependency:
    source: int
    number: int
    dest: int
    fanout: int


@dataclass
class Envelope:
    dependencies: list
    label: str


class Records(Model):
    """The whole history. Not needed: `label`, each `fanout`, and the entries from the receiver or to the sender."""

    def start(self, me, processes):
        return {"heard": set(), "got": set()}

    def send(self, state, message):
        history = sorted(state["heard"], key=lambda x: (x.source, x.number, x.dest, x.fanout))
        header = Envelope(history, f"message {message.number}")
        self.record(state, message)
        return Step(state, [Packet(message.sender, d, message, header) for d in message.dests])

    def record(self, state, message):
        state["heard"] |= {Dependency(message.sender, message.number, d, len(message.dests)) for d in message.dests}

    def receive(self, state, packet):
        history = packet.control.dependencies
        if any(x.dest == packet.to and (x.source, x.number) not in state["got"] for x in history):
            return None
        state["got"].add((packet.sender, packet.message.number))
        state["heard"] |= set(history)
        self.record(state, packet.message)
        return Step(state, delivered=[packet.message])


class Slim(Model):
    """A sparse vector clock without the receiver's entry. Every part is needed."""

    load = "broadcast"

    def start(self, me, processes):
        return defaultdict(int)

    def send(self, clock, message):
        packets = [
            Packet(message.sender, d, message, {k: n for k, n in clock.items() if k != d}) for d in message.dests
        ]
        clock[message.sender] += 1
        return Step(clock, packets)

    def receive(self, clock, packet):
        if any(n > clock.get(k, 0) for k, n in packet.control.items()):
            return None
        clock[packet.sender] += 1
        return Step(clock, delivered=[packet.message])


class TwoDigits(Model):
    """Counters in base 40. The high digits are 0 in all short runs, but they are needed."""

    load = "broadcast"

    def start(self, me, processes):
        return [0] * (processes + 1)

    def send(self, clock, message):
        header = [n // 40 for n in clock], [n % 40 for n in clock]
        clock[message.sender] += 1
        return Step(clock, [Packet(message.sender, d, message, header) for d in message.dests])

    def receive(self, clock, packet):
        high, low = packet.control
        if any(40 * high[k] + low[k] > n for k, n in enumerate(clock)):
            return None
        clock[packet.sender] += 1
        return Step(clock, delivered=[packet.message])


class StopAndWait(Model):
    """Not needed: the header of messages, and `count` in an acknowledgement. Without `number`, senders block."""

    load = "unicast"
    direct = False

    def start(self, me, processes):
        return {"awaited": 0, "count": 0}

    def send(self, state, message):
        if state["awaited"]:
            return None
        state["awaited"] = message.number
        return Step(state, [Packet(message.sender, d, message, state["count"]) for d in message.dests])

    def receive(self, state, packet):
        state["count"] += 1
        ack = Signal(packet.to, packet.sender, (packet.message.number, state["count"]))
        return Step(state, [ack], [packet.message])

    def signal(self, state, signal):
        number, count = signal.control
        if number == state["awaited"]:
            state["awaited"] = 0
        return Step(state)
