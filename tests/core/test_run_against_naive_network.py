"""Compares `Run`, in seeded random walks, with a naive network that keeps lists of packets and sets of message ids.

The model `Erratic` refuses, buffers, repeats packets and offers alternatives as a checksum of its arguments dictates.
Each step compares the enabled events, in their order, and everything that the step reports.
"""

import random
from collections import Counter
from itertools import groupby
from zlib import crc32

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.protocols import Crashed
from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.models import Joint, Message, Model, Packet, Signal, Step

PROCESSES = (1, 2, 3)


def choose(options, *arguments):
    return options[crc32(repr(arguments).encode()) % len(options)]


def id_in(packet):
    return packet.message[:2] if isinstance(packet, Packet) else None


class Erratic(Model):
    """Its state is (process, clock, buffered messages)."""

    direct = False

    def start(self, me, processes):
        return me, 0, ()

    def send(self, state, m):
        me, clock, buffer = state
        copies = tuple(Packet(me, d, m, None) for d in sorted(m.dests, reverse=True))
        signals = tuple(Signal(me, min(m.dests), word) for word in choose(("", "a", "aa", "aba"), state, m.number))
        steps = Step((me, clock + 1, buffer), copies + signals), Step((me, clock + 2, buffer), copies + copies[:1])
        return steps[: choose((0, 1, 2, 2, 2), state, sorted(m.dests))]

    def receive(self, state, p):
        me, clock, buffer = state
        buffers = Step((me, clock + 1, (*buffer, p.message)), (Signal(me, p.sender, "a"),))
        return (Step((me, clock + 1, buffer), (), (p.message,)), buffers)[: choose((0, 1, 2), state, id_in(p))]

    def signal(self, state, signal):
        me, clock, buffer = state
        return tuple(Step((me, clock + k + 1, buffer)) for k in range(choose((0, 1, 2), state, signal)))

    def internal(self, state):
        me, clock, buffer = state
        return (Step((me, clock, buffer[:-1]), (), buffer[-1:], name="deliver"),) if buffer else ()

    def optional(self, state):
        me, clock, buffer = state
        return (Step((me, clock + 1, buffer), name="tick"),) if clock % 4 == 1 else ()

    def joint(self, states):
        count = choose((0, 0, 0, 1, 2), states)
        return tuple(Joint(f"view {k}", tuple((me, c + k + 1, b) for me, c, b in states)) for k in range(count))

    def recover(self, state):
        return state[0], state[1] + 10, state[2]

    def peer_crashed(self, state, process):
        return (Step((state[0], state[1] + process, state[2])),) if state[1] % 3 else ()


class NaiveNetwork:
    """`network` has (number, packet), the oldest first. `known[p]` has the ids of the messages in the past of p."""

    def __init__(self, bounds):
        self.bounds, self.model, self.is_fifo = bounds, Erratic(), bounds.channel != "unordered"
        self.states = {p: self.model.start(p, 3) for p in PROCESSES}
        self.network, self.count, self.faults, self.stable = [], 0, Counter(), {}
        self.last = dict.fromkeys(PROCESSES, ())
        self.known = dict.fromkeys(PROCESSES, frozenset())
        self.dests, self.before, self.held, self.deliveries = {}, {}, set(), []

    def live(self):
        return [p for p in PROCESSES if self.states[p]]

    def next_message(self, p, dests):
        return Message(p, 1 + sum(sender == p for sender, _ in self.dests), dests)

    def channel(self, sender, to):
        return [entry for entry in self.network if entry[1][:2] == (sender, to)]

    def receipts(self, packet):
        if not (state := self.states[packet.to]):
            return ()
        if isinstance(packet.control, Crashed):
            return self.model.peer_crashed(state, packet.sender)
        return (self.model.receive if id_in(packet) else self.model.signal)(state, packet)

    def is_receivable(self, entry):
        number, packet = entry
        older = [p for n, p in self.channel(*packet[:2]) if n < number]
        older = [p for p in older if isinstance(p.control, Crashed) == isinstance(packet.control, Crashed)]
        blocking = {"unordered": [], "fifo": list(filter(self.receipts, older)), "fifo-delivery": older}
        return bool(self.receipts(packet)) and not blocking[self.bounds.channel]

    def internals(self, p):
        return self.model.internal(self.states[p]) + self.model.optional(self.states[p])

    def joints(self):
        return self.model.joint(tuple(self.states.values())) if len(self.live()) == 3 else ()

    def may_cut(self, p, mask):
        packets = list(enumerate(self.last[p]))
        cut, left = ([(i, packet) for i, packet in packets if mask >> i & 1 == bit] for bit in (1, 0))
        if any(i < j and (a == b or (self.is_fifo and a.to == b.to)) for i, a in cut for j, b in left):
            return False
        return Counter(packet for _, packet in cut) <= Counter(packet for _, packet in self.network)

    def enabled(self):
        bounds, sends, receives, duplicates, losses = self.bounds, [], [], [], []
        for p in self.live():
            for dests in bounds.destination_sets(p):
                message = self.next_message(p, dests)
                if len(self.dests) < bounds.sends and message.number <= bounds.sends_per_process:
                    sends += [SendEvent(p, dests, k) for k in range(len(self.model.send(self.states[p], message)))]
        for to, sender in ((to, sender) for to in PROCESSES for sender in PROCESSES):
            channel = self.channel(sender, to)
            packets = [packet for _, packet in channel]
            distinct = [i for i, packet in enumerate(packets) if packet not in packets[:i]]
            for i in distinct:
                ways = len(self.receipts(packets[i])) if self.is_receivable(channel[i]) else 0
                receives += [ReceiveEvent(to, id_in(packets[i]), k, sender, i) for k in range(ways)]
            of_model = [i for i, packet in enumerate(packets) if not isinstance(packet.control, Crashed)]
            distinct = [i for i in distinct if i in of_model]
            losable = [next(run) for _, run in groupby(of_model, packets.__getitem__)] if self.is_fifo else distinct
            duplicates += [FaultEvent("duplicate", to, sender, i) for i in distinct]
            losses += [FaultEvent("lose", to, sender, i) for i in losable]
        internals = [InternalEvent(p, k) for p in self.live() for k in range(len(self.internals(p)))]
        masks = [
            (p, mask) for p in self.live() for mask in range(2 ** len(self.last[p]) if bounds.partial_sends else 1)
        ]
        crashes = [FaultEvent("crash", p, None, mask) for p, mask in masks if self.may_cut(p, mask)]
        restarts = [FaultEvent("restart", p) for p in PROCESSES if not self.states[p]]
        limits = {"duplicate": bounds.duplicates, "lose": bounds.losses, "crash": bounds.crashes, "restart": 1}
        faults = [f for f in duplicates + losses + crashes + restarts if self.faults[f.kind] < limits[f.kind]]
        return [*sends, *receives, *internals, *map(JointEvent, range(len(self.joints()))), *faults]

    def transmit(self, packets):
        entries = list(enumerate(packets, self.count + 1))
        self.network += entries
        self.count += len(entries)
        return entries

    def take_step(self, p, step):
        self.states[p], self.last[p], wrong = step.state, sorted(step.packets, key=lambda packet: packet.to), set()
        for id in (message[:2] for message in step.delivered):
            if (id, p) in self.deliveries:
                wrong.add("Integrity")
            elif any(p in self.dests[other] and (other, p) not in self.deliveries for other in self.before[id]):
                wrong.add("CausalOrder")
            self.deliveries.append((id, p))
            self.known[p] |= self.before[id] | {id}
        self.held -= set(self.deliveries)
        report = {"states": ((p, step.state),), "called": step.name, "wrong": wrong}
        return report | {
            "transmitted": self.transmit(self.last[p]),
            "deliveries": tuple((m, p) for m in step.delivered),
        }

    def apply(self, event):
        """Execute an event, and return the fields of its `StepTaken` that are not empty."""
        if isinstance(event, JointEvent):
            joint = self.joints()[event.alternative]
            self.states, self.last = dict(enumerate(joint.states, 1)), dict.fromkeys(PROCESSES, ())
            return {"called": joint.name, "states": tuple(self.states.items())}
        p = event.process
        if isinstance(event, InternalEvent):
            return self.take_step(p, self.internals(p)[event.alternative])
        if isinstance(event, SendEvent):
            m = self.next_message(p, event.dests)
            self.dests[m[:2]], self.before[m[:2]] = m.dests, self.known[p]
            self.known[p] |= {m[:2]}
            return self.take_step(p, self.model.send(self.states[p], m)[event.alternative]) | {"message": m}
        if isinstance(event, FaultEvent):
            self.faults[event.kind] += 1
        if event.sender is None:
            return self.crash(p, event.place) if event.kind == "crash" else self.restart(p)
        _, packet = entry = self.channel(event.sender, p)[event.place]
        report = {"taken": [entry], "message": getattr(packet, "message", None)}
        if isinstance(event, FaultEvent) and event.kind == "duplicate":
            if packet in self.last[packet.sender]:
                self.last[packet.sender] = ()
            return report | {"transmitted": self.transmit([packet])}
        self.network.remove(entry)
        if isinstance(event, FaultEvent):
            return report
        self.held |= {(id_in(packet), p)} if id_in(packet) else set()
        return report | self.take_step(p, self.receipts(packet)[event.alternative])

    def crash(self, p, mask):
        cut = []
        for packet in (packet for i, packet in enumerate(self.last[p]) if mask >> i & 1):
            cut.append([entry for entry in self.network if entry[1] == packet][-1])
            self.network.remove(cut[-1])
        self.stable[p], self.states[p], self.last[p] = self.model.recover(self.states[p]), None, ()
        self.held = {(id, at) for id, at in self.held if at != p}
        notices = self.transmit([Signal(p, to, Crashed(p)) for to in PROCESSES if to != p])
        return {
            "called": "crash, with stable storage",
            "states": ((p, None),),
            "cut": sorted(cut),
            "transmitted": notices,
        }

    def restart(self, p):
        self.states[p] = self.stable[p]
        return {"called": "recover", "states": ((p, self.stable[p]),)}

    def waiting(self):
        refused = [(n, p) for n, p in self.network if self.states[p.to] and not self.receipts(p)]
        copies = sorted((e for e in refused if id_in(e[1])), key=lambda e: (id_in(e[1]), e[1].to))
        return copies + sorted((e for e in refused if not id_in(e[1])), key=lambda e: e[1].to)

    def undelivered(self):
        ids = set().union(*(self.known[p] for p in self.live())) if self.bounds.partial_sends else self.dests
        return sorted({(id, p) for id in ids for p in self.live() if p in self.dests[id]} - set(self.deliveries))


def nonempty_fields(step):
    """Return the fields of a `StepTaken` that are not empty, with packets as (number, packet)."""
    fields = step._asdict() | {"taken": [step.taken] if step.taken else [], "event": None}
    for name in ("taken", "transmitted", "waiting", "cut"):
        fields[name] = [(transit.number, transit.packet) for transit in fields[name]]
    return {name: value for name, value in fields.items() if value}


def kind_of(event):
    return event.kind if isinstance(event, FaultEvent) else type(event).__name__


def compare_states(run, naive):
    assert [(kind_of(event), event) for event in run.enabled()] == [(kind_of(e), e) for e in naive.enabled()]
    assert [(number, transit.packet) for number, transit in run.in_transit.items()] == naive.network
    assert run.states == naive.states and list(run.undelivered()) == naive.undelivered()
    assert {p: {sent.id for sent in past.sent} for p, past in run.pasts.items()} == naive.known
    for p, delivered in enumerate(run.deliveries, 1):
        assert [message[:2] for message in delivered] == [id for id, at in naive.deliveries if at == p]
    forced = tuple(InternalEvent(p, 0) for p in naive.live() if naive.states[p][2])
    assert run.forced_internals() == forced
    assert run.moves() is bool(forced or naive.joints() or any(map(naive.is_receivable, naive.network)))


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("partial_sends", [False, True])
@pytest.mark.parametrize("channel", ["unordered", "fifo", "fifo-delivery"])
def test_a_run_agrees_with_the_naive_network_in_every_step(channel, partial_sends, seed):
    faults = {"duplicates": 2, "losses": 3, "crashes": 2, "restarts": 1, "partial_sends": partial_sends}
    bounds = Bounds(sends=6, sends_per_process=3, channel=channel.encode().decode(), **faults)
    generator = random.Random(f"{channel} {partial_sends} {seed}")
    calls = ModelCalls(LoadedModel("erratic", Erratic(), {}, built_in=True), bounds)
    run, naive = Run(calls, bounds), NaiveNetwork(bounds)
    weights = {"SendEvent": 8, "ReceiveEvent": 8, "InternalEvent": 3, "restart": 2}
    for _ in range(30):
        compare_states(run, naive)
        if not (events := naive.enabled()):
            break
        counts = Counter(map(kind_of, events))
        (event,) = generator.choices(events, [weights.get(kind_of(e), 1) / counts[kind_of(e)] for e in events])
        if isinstance(event, FaultEvent):  # an equal but distinct string, like one from a trace
            event = event._replace(kind=event.kind.encode().decode())
        expected = naive.apply(event) | {"waiting": naive.waiting(), "held": tuple(sorted(naive.held))}
        expected["down"] = tuple(p for p in PROCESSES if p not in naive.live())
        assert nonempty_fields(run.apply(event)) == {name: value for name, value in expected.items() if value}
