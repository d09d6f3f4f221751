"""The core of precede's own runtime as a program, so that precede can explore it with losses, duplicates and restarts.

Check it with: precede check --program "python3 runtime_node.py ks" --processes 2 --sends 2 --lose 1 --merge-states

The first argument is a model, as for `connect`. Further arguments such as `restart=2` name processes that are killed
and started from their stored records when their timer first fires, which can be at any moment.
"""

import hashlib
import json
import sys

from precede.runtime import Core

MODEL = sys.argv[1]
RESTARTED = {int(argument.removeprefix("restart=")) for argument in sys.argv[2:]}
LONGER_THAN_ANY_TIMEOUT = 100.0


class Process:
    """A core with its disk, its clock and its application."""

    def __init__(self, me, processes):
        self.me, self.processes, self.disk, self.now = me, processes, {}, 0.0
        self.unsent = []
        self.may_restart = me in RESTARTED
        self.start()

    def start(self):
        self.core = Core(MODEL, me=self.me, processes=self.processes, stored=self.disk, instance=self.me)

    def handle(self, event):
        if event["type"] == "send":
            self.unsent.append((event["message"].encode(), event["to"]))
        elif event["type"] == "receive":
            self.core.receive(bytes.fromhex(event["body"]))
        elif event["type"] == "timer" and self.may_restart:
            self.may_restart = False
            self.start()
        elif event["type"] == "timer":
            for _ in range(2):  # the first tick starts the timeouts, and the second ends them
                self.now += LONGER_THAN_ANY_TIMEOUT
                self.core.tick(self.now)
        while self.unsent and self.core.send(*self.unsent[0]):
            self.unsent.pop(0)
        frames, deliveries = self.commit()
        if deliveries:
            self.core.confirm(deliveries[-1])
            frames += self.commit()[0]
        return {
            "packets": [{"to": to, "body": frame.hex()} for to, frame in frames],
            "delivered": [delivery.payload.decode() for delivery in deliveries],
            "timer": self.may_restart or self.core.needs_tick,
            "state": self.summarise(),
        }

    def summarise(self):
        """Return a hash of all that the process remembers, for --merge-states. Timeouts do not count here."""
        left_out = ("_journal", "_deadline", "_backoff")
        links = [
            [value for name, value in vars(link).items() if name not in left_out]
            for link in self.core._epoch.links.values()
        ]
        memory = sorted(self.disk.items()), links, self.core.waiting(), self.unsent, self.may_restart
        return hashlib.sha256(repr(memory).encode()).hexdigest()[:16]

    def commit(self):
        changes, frames, deliveries, _ = self.core.take_output()
        self.disk = {key: record for key, record in (self.disk | changes).items() if record is not None}
        return frames, deliveries


for line in sys.stdin:
    event = json.loads(line)
    if event["type"] == "init":
        process = Process(event["me"], event["processes"])
    print(json.dumps(process.handle(event)), flush=True)
