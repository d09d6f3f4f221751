"""Real processes that are killed, and whose connections are reset, lose nothing, double nothing, and keep the order."""

import json
import random
import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import psutil
import pytest

from precede import audit
from tests.common.fixtures import buffering_models, runtime_application
from tests.common.fixtures.runtime_application import choose_destinations
from tests.common.oracles.causal_delivery import Faults, find_faults
from tests.common.support.sampling import scale_budget


class Diary:
    """Reads what an application has written so far, and checks the promises about restarts on the way."""

    def __init__(self, path, me):
        path.touch()
        self.path, self.me, self.offset = path, me, 0
        self.history, self.sends, self.delivered, self.memory = [], {}, [], []
        self.accepted = self.confirmed = self.starts = self.resets = self.repeats = 0

    def read(self):
        with self.path.open("rb") as file:
            file.seek(self.offset)
            text = file.read().rpartition(b"\n")[0].decode()
        self.offset += len(text) + bool(text)
        for line in text.splitlines():
            if line and not line.endswith("cut"):
                kind, *words = line.split()
                getattr(self, f"read_{kind}")(*(word if kind == "send" else int(word) for word in words))

    def read_start(self, sends):
        assert sends >= self.accepted, "an accepted send is lost"
        self.starts += 1

    def read_send(self, number, destinations):
        if number in self.sends:  # the earlier attempt was not accepted
            self.history[self.sends[number]] = None
        self.sends[number] = len(self.history)
        self.history.append(("send", (self.me, int(number)), tuple(map(int, destinations.split(",")))))

    def read_deliver(self, position, *message):
        assert position > self.confirmed, "a confirmed delivery is repeated"
        if position <= len(self.delivered):
            assert self.delivered[position - 1] == message
            self.repeats += 1
        else:
            assert position == len(self.delivered) + 1
            self.delivered.append(message)
            self.history.append(("deliver", message))

    def read_accepted(self, number):
        self.accepted = number

    def read_confirmed(self, position):
        self.confirmed = position

    def read_reset(self):
        self.resets += 1

    def read_memory(self, kib):
        self.memory.append((len(self.delivered), kib))


def endure(folder, model, processes, messages, batch, kills, lifetime):
    """Run until all is delivered, and return the diaries. Process 1 is never killed, so that a leak would show.

    A process sends and confirms `batch` messages in one commit. A connection lasts `lifetime` seconds on average.
    """
    (folder / "logs").mkdir()
    members, each, draw = range(1, processes + 1), messages // processes, random.Random(1)
    batches = [(p, first) for p in members for first in range(1, each + 1, batch)]
    expected = batch * sum(len(choose_destinations(p, processes, first, batch)) for p, first in batches)
    diaries = {p: Diary(folder / f"diary-{p}.txt", p) for p in members}
    with ExitStack() as stack:
        listeners = {p: stack.enter_context(socket.create_server(("127.0.0.1", 0))) for p in members}
        ports = [listener.getsockname()[1] for listener in listeners.values()]

        def start(me):
            descriptor = listeners[me].fileno()
            arguments = {"model": model, "me": me, "ports": ports, "descriptor": descriptor, "messages": each}
            arguments |= {"batch": batch, "lifetime": lifetime, "folder": str(folder)}
            command = [sys.executable, "-P", runtime_application.__file__, json.dumps(arguments)]
            child = stack.enter_context(subprocess.Popen(command, pass_fds=[descriptor]))
            stack.callback(child.kill)
            return child

        children = {p: start(p) for p in members}
        moments = sorted((draw.uniform(0.02, 0.6) * expected for _ in range(kills)), reverse=True)
        delivered, deadline = 0, time.monotonic() + 120
        while delivered < expected:
            time.sleep(0.01)
            assert all(child.poll() is None for child in children.values())
            for diary in diaries.values():
                diary.read()
            if (total := sum(len(diary.delivered) for diary in diaries.values())) > delivered:
                delivered, deadline = total, time.monotonic() + 120
            assert time.monotonic() < deadline, f"stuck after {delivered} of {expected} deliveries"
            if moments and delivered > moments[-1] and delivered < expected:
                moments.pop()
                victim = draw.choice(members[1:])
                children[victim].kill()
                children[victim].wait()
                children[victim] = start(victim)
        print(f"CPU seconds of process 1: {sum(psutil.Process(children[1].pid).cpu_times()[:2]):.0f}")
    for diary in diaries.values():  # one that was read early in the last round may lack sends that were delivered
        diary.read()
    assert find_faults({p: list(filter(None, diary.history)) for p, diary in diaries.items()}) == Faults()
    assert sum(len(diary.sends) for diary in diaries.values()) == messages
    counts = {name: sum(getattr(d, name) for d in diaries.values()) for name in ("starts", "resets", "repeats")}
    print(f"{expected:,} deliveries, {counts}")
    assert counts["starts"] > processes
    return diaries


@pytest.mark.parametrize("model", ["ks", pytest.param("sa", marks=pytest.mark.slow)])
def test_a_short_run_with_kills_and_resets(model, tmp_path):
    endure(tmp_path, model, processes=3, messages=3000, batch=20, kills=2, lifetime=0.05)
    result = audit(tmp_path / "logs", model=model if model == "ks" else None)
    assert result.holds, result  # so the logs, too, have each event exactly once


@pytest.mark.slow
def test_a_short_run_of_a_model_with_its_own_buffer(tmp_path):
    model = f"{buffering_models.__file__}:Buffered"
    endure(tmp_path, model, processes=3, messages=1200, batch=20, kills=2, lifetime=0.05)
    result = audit(tmp_path / "logs", model=model)  # the replay gives each call a copy of the state
    assert result.holds, result


@pytest.mark.slow
def test_a_long_run_with_kills_and_resets_has_flat_memory(tmp_path):
    messages = 50_000 * scale_budget(5)
    diaries = endure(tmp_path, "ks", processes=5, messages=messages, batch=100, kills=40, lifetime=3.0)
    assert sum(diary.resets for diary in diaries.values()) > 40
    final_count, final_peak = len(diaries[1].delivered), max(kib for _, kib in diaries[1].memory)
    early_peak = max(kib for count, kib in diaries[1].memory if count <= final_count / 5)
    print(f"peak memory of process 1: {early_peak:,} KiB after a fifth, {final_peak:,} KiB at the end")
    assert final_peak < 1.15 * early_peak
    assert max(path.stat().st_size for path in Path(tmp_path).glob("state-*.db")) < 4 << 20


def test_the_oracle_finds_each_kind_of_fault():
    question, answer = ("send", (1, 1), (2, 3)), ("send", (2, 1), (3,))
    got_question, got_answer = ("deliver", (1, 1)), ("deliver", (2, 1))

    def judge(*at_3):
        return find_faults({1: [question], 2: [got_question, answer], 3: list(at_3)})

    assert judge(got_question, got_answer) == Faults()
    assert judge(got_answer, got_question) == Faults(early=1)
    assert judge(got_question) == Faults(lost=1)
    assert judge(got_question, got_answer, got_question) == Faults(doubled=1)
    assert judge(got_question, ("deliver", (2, 9)), got_answer) == Faults(invented=1)
