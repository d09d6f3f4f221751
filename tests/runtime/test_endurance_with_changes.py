"""Real processes are removed, added and replaced amid kills and stalled links; nothing is lost, doubled or early,
and the survivors agree.

Each stage waits for what the applications report, never for a fixed time, so a slow machine only takes longer.
"""

import json
import random
import socket
import sqlite3
import subprocess
import sys
import time
from contextlib import ExitStack, closing
from itertools import permutations

import pytest

from tests.common.fixtures import answering_application
from tests.common.oracles.causal_delivery import Faults
from tests.common.oracles.changing_group import find_faults_across_epochs

STUCK_SECONDS = 120


class Life:
    """A member from its first start to its removal: its process, its orders, and what it has reported."""

    def __init__(self, stack, folder, me):
        folder.mkdir()
        (folder / "log.ndjson").touch()
        self.stack, self.folder, self.me = stack, folder, me
        self.listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.diary, self.unread = stack.enter_context((folder / "diary.txt").open("a+")), ""
        self.orders = {"serial": 0, "stalled": [], "asks": True}
        self.reports = {"obeyed": 0, "undeliverable": [], "is_asking": True}
        self.rows, self.events = [], []
        self.latest = {}  # (epoch, sender) -> the number of the last delivery
        self.arguments = self.child = None

    def order(self, **changes):
        self.orders |= changes | {"serial": self.orders["serial"] + 1}
        (self.folder / "draft.json").write_text(json.dumps(self.orders))
        (self.folder / "draft.json").replace(self.folder / "orders.json")

    def start(self, model, errors=None):
        """Start the process, always with the arguments of its first start."""
        descriptor, roster = self.listener.fileno(), {name: self.orders[name] for name in ("ports", "epoch")}
        self.arguments = self.arguments or json.dumps(
            {"model": model, "me": self.me, "descriptor": descriptor} | roster
        )
        command = [sys.executable, "-P", answering_application.__file__, self.folder, self.arguments]
        self.child = self.stack.enter_context(subprocess.Popen(command, pass_fds=[descriptor], stderr=errors))
        self.stack.callback(self.child.kill)

    def kill(self):
        assert self.child.poll() is None
        self.child.kill()
        self.child.wait()

    def kill_for_good(self):
        """The table may have a row that the diary lacks."""
        self.kill()
        self.read_diary()
        with closing(sqlite3.connect(self.folder / "state.db")) as database:
            rows = database.execute("SELECT rowid, events FROM history ORDER BY rowid").fetchall()
        assert len(rows) >= len(self.rows), "a committed transaction is lost"
        for row in rows:
            self.add_row(*row)

    def read_diary(self):
        *lines, self.unread = (self.unread + self.diary.read()).split("\n")
        for kind, value in (json.loads(line) for line in lines if not line.endswith("cut")):
            if kind == "row":
                self.add_row(*value)
            else:
                self.reports[kind] = value

    def add_row(self, number, row):
        if number > len(self.rows):
            self.rows.append(row)
            for kind, id, *rest in json.loads(row):
                self.events.append((kind, tuple(id), *rest))
                if kind == "deliver":
                    self.latest[tuple(id[:2])] = id[2]
        assert self.rows[number - 1] == row, "a committed transaction is lost"

    def read_log(self):
        """Return the node's own sends and deliveries. A kill may have left only a part of the last line."""
        *lines, _ = (self.folder / "log.ndjson").read_text().split("\n")
        return [(event["kind"], tuple(event["id"])) for event in map(json.loads, lines)]

    def list_events(self):
        return self.events + [("undeliverable", tuple(id)) for id in self.reports["undeliverable"]]


class Operator:
    """Runs a group, and makes its faults and changes."""

    def __init__(self, stack, folder, model):
        self.stack, self.folder, self.model = stack, folder, model
        self.alive, self.rosters, self.random = {}, [], random.Random(1)

    def wait_until(self, condition):
        deadline = time.monotonic() + STUCK_SECONDS
        while not condition():
            assert time.monotonic() < deadline, f"stuck in epoch {len(self.rosters)}: {self.find_faults()}"
            time.sleep(0.02)
            for life in self.alive.values():
                assert life.child.poll() is None, f"process {life.me} has failed"
                life.read_diary()

    def wait_for_traffic(self, *pairs):
        """Wait until several new messages have got from each sender to its receiver; by default between all members."""
        epoch, marks = len(self.rosters), {me: len(life.rows) for me, life in self.alive.items()}
        pairs = pairs or list(permutations(self.alive, 2))
        self.wait_until(lambda: all(self.alive[to].latest.get((epoch, p), 0) > marks[p] + 10 for p, to in pairs))

    def wait_for_broadcast(self, sender):
        events = self.alive[sender].events
        mark = len(events)
        self.wait_until(lambda: any(event[0] == "send" and len(event[2]) > 1 for event in events[mark:]))

    def wait_for_obedience(self):
        self.wait_until(lambda: all(life.reports["obeyed"] == life.orders["serial"] for life in self.alive.values()))

    def stall(self, *pair):
        """Stall the connections between two founders, and those that they open until the next call."""
        for me, life in self.alive.items():
            life.order(stalled=pair if me in pair else [])
        self.wait_for_obedience()

    def restart(self, life):
        life.kill()
        life.start(self.model)

    def try_restoring(self, original):
        """Start a backup beside its running original. It must stop by itself, and the original go on."""
        original.order(backup=original.orders["serial"] + 1)
        self.wait_until((original.folder / "backup.db").exists)
        copy = Life(self.stack, self.folder / "copy", original.me)
        (original.folder / "backup.db").replace(copy.folder / "state.db")
        copy.order(ports=original.orders["ports"], epoch=original.orders["epoch"])
        copy.start(self.model, errors=subprocess.PIPE)
        self.wait_until(lambda: copy.child.poll() is not None)
        assert b"StateLost" in copy.child.stderr.read()
        self.wait_for_traffic()

    def start_members(self, new, replace=()):
        """Start the members that join in the next epoch, and return the orders for that change."""
        epoch = len(self.rosters) + 1
        self.alive |= {me: Life(self.stack, self.folder / f"{me}-from-epoch-{epoch}", me) for me in new}
        self.rosters.append(dict(self.alive))
        ports = {me: life.listener.getsockname()[1] for me, life in self.alive.items()}
        change = {"epoch": epoch, "ports": ports, "replace": replace}
        for me in new:
            self.alive[me].order(**change)
            self.alive[me].start(self.model)
        return change

    def change_members(self, add=(), replace=()):
        """One survivor is killed while the change waits for the last request, and one just after that request."""
        *early, last = self.random.sample(list(self.alive.values()), len(self.alive))
        change = self.start_members([*add, *replace], replace)
        for life in early:
            life.order(**change)
        self.wait_for_obedience()
        self.restart(early[0])
        self.stall()
        last.order(**change)
        self.wait_for_obedience()
        self.restart(early[1])
        self.wait_for_traffic()

    def finish(self):
        for life in self.alive.values():
            life.order(asks=False)
        self.wait_until(lambda: not any(life.reports["is_asking"] for life in self.alive.values()))
        self.wait_until(self.is_quiescent)
        for life in self.alive.values():
            life.kill_for_good()

    def is_quiescent(self):
        """Return whether the last message on each link has been handled. Any answer is in the same row."""
        sends = [event for life in self.alive.values() for event in life.events if event[0] == "send"]
        last = {(id[:2], me): id[2] for _, id, to in sends if id[0] == len(self.rosters) for me in to}
        return all(self.alive[me].latest.get(source) == number for (source, me), number in last.items())

    def list_histories(self):
        return {life: life.list_events() for roster in self.rosters for life in roster.values()}

    def find_faults(self):
        histories = self.list_histories()
        return find_faults_across_epochs(self.rosters, histories, {life: life.read_log() for life in histories})


def operate(folder, model):
    with ExitStack() as stack:
        group = Operator(stack, folder, model)
        group.start_members([1, 2, 3, 4])
        group.wait_for_traffic()

        group.try_restoring(group.alive[2])

        group.stall(1, 3)
        group.stall()
        group.wait_for_traffic()  # nobody is killed, so only a timeout can have repaired the link

        group.stall(1, 2)
        group.wait_for_broadcast(1)
        group.wait_for_traffic((1, 3))
        group.wait_for_broadcast(3)  # it depends on one of 1 that 2 can get only from a survivor
        group.alive.pop(1).kill_for_good()
        group.change_members()

        group.stall(2, 3)
        group.change_members(add=[5])

        group.alive.pop(3).kill_for_good()
        group.change_members(replace=[3])

        for life in group.alive.values():
            group.restart(life)
        group.wait_for_traffic()
        group.finish()
    return group


@pytest.mark.slow
@pytest.mark.parametrize("model", ["ks", "centralised"])
def test_members_change_amid_kills_and_stalled_links(model, tmp_path):
    group = operate(tmp_path, model)
    assert group.find_faults() == Faults()
    kinds = [event[0] for events in group.list_histories().values() for event in events]
    print(f"{kinds.count('deliver'):,} deliveries, {kinds.count('undeliverable'):,} undeliverable")


@pytest.mark.slow
def test_the_same_run_without_an_ordering_algorithm_delivers_early(tmp_path):
    faults = operate(tmp_path, "null").find_faults()
    assert faults.early > 0
    assert faults == Faults(early=faults.early)


def test_the_oracle_finds_each_kind_of_fault_across_a_change():
    question, answer, news = (1, 1, 1), (1, 2, 1), (2, 2, 2)
    got_question, got_answer, got_news = (("deliver", id) for id in (question, answer, news))
    given_up = "undeliverable", answer

    def check(*at_carol, successor="dave", at_ann=(), at_dave=()):
        rosters = [{1: "ann", 2: "bob", 3: "carol"}, {1: successor, 2: "bob", 3: "carol"}]
        at_bob = [got_question, ("send", answer, [3]), ("send", news, [3])]
        histories = {"ann": [*at_ann, ("send", question, [2, 3])], "bob": at_bob, "carol": at_carol, "dave": at_dave}
        return find_faults_across_epochs(rosters, histories)

    lost_cause = [("send", (1, 1, 0), [3])]
    assert check(got_question, got_answer, got_news) == check(given_up, got_news, at_ann=lost_cause) == Faults()
    assert check(given_up, got_news) == check(got_news) == Faults(lost=2)
    assert check(got_news, at_ann=lost_cause) == check(got_question, got_answer) == Faults(lost=1)
    assert check(got_question, given_up, got_news, successor="ann") == Faults(lost=1)
    assert check(got_answer, got_news) == Faults(lost=1, early=1)
    assert check(got_question, got_news, got_answer) == Faults(early=1)
    assert check(got_question, got_answer, given_up, got_news) == Faults(lost=1, doubled=1)
    assert check(got_question, got_answer, got_news, at_dave=[got_answer]) == Faults(invented=1)


def test_the_oracle_takes_the_past_of_a_message_from_the_log_of_its_node():
    note, answer, question = (1, 3, 1), (1, 3, 2), (1, 1, 1)
    rosters = [{1: "ann", 2: "bob", 3: "carol"}, {1: "ann", 2: "bob"}]
    at_ann = [("send", question, [2]), ("deliver", answer)]
    at_carol = [("send", note, [2]), ("send", answer, [1])]
    histories = {"ann": at_ann, "bob": [("undeliverable", question)], "carol": at_carol}
    assert find_faults_across_epochs(rosters, histories, histories) == Faults(lost=1)
    assert find_faults_across_epochs(rosters, histories, histories | {"ann": at_ann[::-1]}) == Faults()
