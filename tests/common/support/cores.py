"""A group of the runtime's cores on a simulated network, which loses, repeats and reorders frames."""

import random
from collections import defaultdict

from precede.runtime import Core


def payload_of(sender, number):
    return f"text of {sender}.{number}".encode()


class Group:
    """`histories` has what each application has seen, in the form of the oracle `causal_delivery`."""

    def __init__(self, model, processes=3, durable=False, seed=0, **options):
        self.model, self.options, self.random = model, options | {"processes": processes}, random.Random(seed)
        self.members = range(1, processes + 1)
        self.disks = {p: {} if durable else None for p in self.members}
        self.cores, self.frames, self.now = {}, [], 0.0
        """`frames` are (sender, receiver, bytes)."""
        self.histories = {p: [] for p in self.members}
        self.events = defaultdict(list)
        self.deliveries = {p: [] for p in self.members}
        for p in self.members:
            self.start(p)

    def start(self, process):
        """Start a process, or start it again from its disk."""
        self.cores[process] = Core(self.model, me=process, stored=self.disks[process], **self.options)
        self.collect(process)

    def collect(self, process):
        core = self.cores[process]
        changes, frames, deliveries, history = core.take_output()
        self.events[process] += history
        self.store(process, changes)
        self.frames += [(process, to, frame) for to, frame in frames]
        for delivery in deliveries:
            assert delivery.payload.startswith(payload_of(delivery.sender, delivery.number))
            self.histories[process].append(("deliver", delivery[:2]))
            self.deliveries[process].append(delivery)
        if deliveries and self.disks[process] is not None:
            core.confirm(deliveries[-1])
            self.collect(process)

    def store(self, process, changes):
        for key, record in changes.items():
            if record is None:
                del self.disks[process][key]
            else:
                self.disks[process][key] = record

    def send(self, process, to=None, padding=b"", **options):
        core = self.cores[process]
        sent = core.send(payload_of(process, core.statistics.sends + 1) + padding, to, **options)
        if sent:
            self.histories[process].append(("send", sent[:2], sent.to))
        self.collect(process)
        return sent

    def pass_frames(self, sender, receiver):
        """Hand over the frames of one link, in order."""
        chosen = [frame for frame in self.frames if frame[:2] == (sender, receiver)]
        self.frames = [frame for frame in self.frames if frame[:2] != (sender, receiver)]
        for frame in chosen:
            self.cores[receiver].receive(frame[2])
        self.collect(receiver)

    def tick(self, seconds=0.05):
        self.now += seconds
        for process, core in self.cores.items():
            if core.needs_tick:
                core.tick(self.now)
                self.collect(process)

    def run_until_quiet(self, without=(), rounds=200):
        """Pass all frames and ticks, except on the links `without`, until nothing happens or a token has circled."""
        links = [(s, r) for s in self.members for r in self.members if s != r and (s, r) not in without]
        for _ in range(rounds):
            for link in links:
                self.pass_frames(*link)
            if not self.frames and not any(core.needs_tick for core in self.cores.values()):
                return
            self.tick(0.5)

    def exchange_heartbeats(self, without=()):
        for sender, core in self.cores.items():
            self.frames += [
                (sender, to, core.build_greeting(to, wants_answer=True)) for to in set(self.members) - {sender}
            ]
        self.run_until_quiet(without, rounds=2)

    def choose_destinations(self, sender):
        others = [p for p in self.members if p != sender or self.options.get("self_addressed")]
        load = self.cores[sender].model.load
        sizes = {"unicast": 1, "broadcast": len(others)}
        return self.random.sample(others, sizes.get(load) or self.random.randint(1, len(others)))

    def run_at_random(self, messages, loss=0.1, restarts=0.0):
        """Send so many messages amid faults, and then let the network heal."""
        draw = self.random.random
        for step in range(1000 * messages):
            if step % 60 == 0:  # one link after another stalls, so that messages overtake each other
                stalled = tuple(self.random.sample(self.members, 2))
            if sum(core.statistics.sends for core in self.cores.values()) >= messages:
                return self.run_until_quiet()
            process = self.random.choice(self.members)
            if draw() < 0.15:
                self.send(process, self.choose_destinations(process))
            elif draw() < restarts:
                self.start(process)
            elif self.frames and draw() < 0.95:
                frame = self.frames.pop(self.random.randrange(len(self.frames)))
                if draw() < 0.1:
                    self.frames.append(frame)
                if draw() >= loss and frame[:2] != stalled:
                    self.cores[frame[1]].receive(frame[2])
                    self.collect(frame[1])
            else:
                self.tick()
        raise AssertionError("the senders make no progress")
