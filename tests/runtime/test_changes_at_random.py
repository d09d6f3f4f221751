"""Cores change their members amid losses, duplicates, restarts and further deaths.

The oracle knows a message only by its payload, and keeps the set of all messages in each application's causal past.
"""

import random
from contextlib import suppress

import pytest

from precede.checker.runtime.epoch import Epoch
from precede.models.catalog import CATALOG
from precede.runtime import ChangeConflict, Core, PeerRefused
from tests.common.fixtures.runnable_models import Broker, Careless, Gossip

NOT_CAUSAL = {"null", "partisan", "abcast", "chains-two"}
EPOCH_RECORDS = "held", "copy", "kept", "handed"
MODELS = {name: name for name in CATALOG if name not in ("synchronous", "ks-dynamic")}
MODELS |= {model.__name__: model for model in (Broker, Careless, Gossip)}


class Life:
    """One member from its first start to its death."""

    def __init__(self, model, me, members, epoch):
        self.options = {"model": model, "me": me, "processes": members, "epoch": epoch}
        self.disk, self.past, self.delivered = {}, set(), []
        self.restart()

    def restart(self):
        self.core = Core(**self.options, stored=self.disk)


class ChangingGroup:
    def __init__(self, model, seed):
        self.model, self.random, self.now, self.epoch = model, random.Random(seed), 0.0, 1
        self.alive = {me: Life(model, me, 4, 1) for me in (1, 2, 3, 4)}
        self.lives, self.frames = list(self.alive.values()), []
        self.sent = {}  # payload -> (sender's life, epoch, destinations, causal past)
        self.survivors, self.stalled = {}, set()  # the lives that have ended each epoch; links that lose all frames

    def collect(self, life):
        changes, frames, deliveries, _ = life.core.take_output()
        life.disk = {key: record for key, record in (life.disk | changes).items() if record is not None}
        self.frames += [(life, to, frame) for to, frame in frames]
        for delivery in deliveries:
            sender, _, to, past = self.sent[delivery.payload]
            assert (delivery.sender, delivery.to) == (sender.core.me, to)
            life.delivered.append(delivery.payload)
            life.past |= past | {delivery.payload}
        if deliveries:
            life.core.confirm(deliveries[-1])
            self.collect(life)

    def send(self, life):
        others, payload = sorted(life.core.everybody), b"%d" % len(self.sent)
        size = {"unicast": 1, "broadcast": len(others)}.get(life.core.model.load) or self.random.randint(1, len(others))
        if sent := life.core.send(payload, self.random.sample(others, size)):
            self.sent[payload] = life, life.core.epoch, sent.to, frozenset(life.past)
            life.past.add(payload)

    def step(self, sends=0.0):
        draw, life = self.random.random, self.random.choice(list(self.alive.values()))
        if draw() < sends:
            self.send(life)
        elif draw() < 0.004:
            life.restart()
        elif draw() < 0.01:
            peers = [member for member in life.core.members if member != life.core.me]
            self.frames += [(life, to, life.core.build_greeting(to, wants_answer=True)) for to in peers]
        elif self.frames and draw() < 0.98:
            entry = self.frames.pop(self.random.randrange(len(self.frames)))
            self.frames += [entry] * (draw() < 0.05)
            if entry[1] in self.alive and draw() > 0.1 and (entry[0].core.me, entry[1]) not in self.stalled:
                life = self.alive[entry[1]]
                with suppress(*(() if entry[0] in self.alive.values() else (PeerRefused,))):
                    life.core.receive(entry[2])
        else:
            self.now += 0.3
            life.core.tick(self.now)
        self.collect(life)

    def run(self, steps, sends):
        for _ in range(steps):
            self.step(sends)

    def kill(self, stalled_steps=0):
        """Kill a member, which for so many steps before has not reached some of the others."""
        dead = self.alive[self.random.choice(list(self.alive))]
        self.stalled = {(dead.core.me, to) for to in self.alive if self.random.random() < 0.5}
        self.run(stalled_steps, 0.2)
        self.stalled.clear()
        del self.alive[dead.core.me]
        self.frames = [entry for entry in self.frames if entry[0] is not dead or self.random.random() < 0.3]
        return dead.core.me

    def request(self, members, replace=()):
        for life in self.alive.values():
            self.run(self.random.randrange(8), 0.2)
            with suppress(ChangeConflict):  # it has finished the earlier request, to which it will lead the others
                life.core.change_members(members, epoch=self.epoch + 1, replace=replace)
            self.collect(life)

    def finish(self):
        self.survivors[self.epoch] = list(self.alive.values())
        self.epoch += 1
        for _ in range(200_000):
            if all(life.core.epoch == self.epoch for life in self.alive.values()):
                (members,) = {life.core.members for life in self.alive.values()}
                return members
            self.step()
        raise AssertionError([life.core.explain_change() for life in self.alive.values()])

    def change(self, new=(), replace=()):
        self.request([*self.alive, *new, *replace], replace)
        members = self.finish()
        for me in (*new, *replace):
            self.alive[me] = Life(self.model, me, members, self.epoch)
            self.lives.append(self.alive[me])
            self.collect(self.alive[me])

    def list_early(self):
        """Return the deliveries before a cause: one that came later, or one of the same epoch that never came."""
        return [
            (payload, cause)
            for life in self.lives
            for index, payload in enumerate(life.delivered)
            for cause in self.sent[payload][3] - set(life.delivered[:index])
            if cause in life.delivered
            or (life.core.me in self.sent[cause][2] and self.sent[cause][1] == self.sent[payload][1])
        ]

    def list_lost_or_doubled(self):
        faults = []
        for life in self.lives:
            outcomes = life.delivered + [each.payload for each in life.core.undeliverable]
            for payload, (sender, epoch, to, _) in self.sent.items():
                both_remained = life.options["epoch"] <= epoch < life.core.epoch and epoch < sender.core.epoch
                if not (both_remained and life.core.me in to) <= outcomes.count(payload) <= 1:
                    faults.append((payload, life.core.me))
        return faults

    def list_disagreements(self):
        """Return what a survivor lacks although a survivor has sent or delivered it, and every leaver's message in its
        past has been delivered by a survivor."""
        faults = []
        for epoch, survivors in self.survivors.items():
            sent = {payload: entry for payload, entry in self.sent.items() if entry[1] == epoch}
            known = {payload for payload, entry in sent.items() if entry[0] in survivors}
            known |= sent.keys() & {payload for life in survivors for payload in life.delivered}
            for payload in known:
                _, _, to, past = sent[payload]
                lacking = [life.core.me for life in survivors if life.core.me in to and payload not in life.delivered]
                faults += [(payload, me) for me in lacking if past & sent.keys() <= known]
        return faults


def operate(model, seed):
    """Replace a member; lose one, and another during that change; add one; and end with a change of nothing."""
    group = ChangingGroup(model, seed)
    group.run(40, 0.2)
    group.change(replace=[group.kill(stalled_steps=80)])
    group.run(40, 0.2)
    group.kill(stalled_steps=80)
    group.request(list(group.alive))
    group.run(group.random.randrange(150), 0)
    group.kill()
    group.change()
    group.change(new=[7])
    group.run(60, 0.2)
    group.change()
    return group


def assert_no_faults(name, seed):
    group = operate(MODELS[name], seed)
    assert group.list_lost_or_doubled() == group.list_disagreements() == []
    assert name in NOT_CAUSAL or group.list_early() == []
    assert [each for life in group.alive.values() for each in life.core.undeliverable if each.epoch == 4] == []
    assert [key for life in group.alive.values() for key in life.disk if key.startswith(EPOCH_RECORDS)] == []


@pytest.mark.parametrize("name", ["ks", "centralised"])
def test_nothing_is_lost_doubled_or_early_and_the_survivors_agree(name):
    assert_no_faults(name, 0)


@pytest.mark.fuzz
@pytest.mark.parametrize("name", MODELS)
def test_that_is_so_for_every_model(name):
    for seed in (1, 2):
        assert_no_faults(name, seed)


@pytest.mark.fuzz
def test_these_runs_show_a_missing_order_and_leave_messages_undeliverable():
    assert any(operate("null", seed).list_early() for seed in range(4))
    assert any(life.core.undeliverable for seed in range(4) for life in operate("ks", seed).lives)


@pytest.mark.fuzz
def test_without_the_handover_they_show_survivors_that_differ(monkeypatch):
    monkeypatch.setattr(Epoch, "hand_over", lambda self, change: None)
    assert all(operate("bss", seed).list_disagreements() for seed in range(2))
