"""`precede audit --model` on the logs of the runtime, which come with the steps of the model.

Most logs are made by cores on a simulated network, with losses and restarts. Exit code 12 means violated, and 3
incomplete.
"""

import json
from collections import Counter, OrderedDict, defaultdict
from contextlib import closing
from functools import partial

import pytest

import precede
from precede.checker.runtime.event_log import EventLog
from precede.checker.runtime.step_records import locate_steps
from precede.models import Model, Packet, Step
from precede.models.catalog import CATALOG
from precede.models.rst import RST
from tests.common.fixtures.audit_logs import run_audit
from tests.common.fixtures.provable_mutable import CounterClocks, HoldBack, ObjectClocks, Sequencer, StopAndWait
from tests.common.fixtures.runnable_models import Broker, Careless, Gossip
from tests.common.support.cores import Group
from tests.common.support.slow_cases import sweep_except


class Undecided(RST):
    """A direct model with a choice at each send."""

    def send(self, state, message):
        step = super().send(state, message)
        return [step, step._replace(state=state)]


class Names(Model):
    """Takes its choices from a set of strings, whose order differs between Python processes. It orders nothing."""

    direct = False

    def start(self, me, n):
        return {"names": set("abcdefgh"), "chosen": ""}

    def internal(self, state):
        return [Step({"names": state["names"], "chosen": name}) for name in state["names"] if not state["chosen"]]

    def send(self, state, message):
        if state["chosen"]:
            return Step(state | {"chosen": ""}, [Packet(message.sender, to, message, state) for to in message.dests])

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])


class Pairs(Model):
    """Delivers two messages at a time. Its set of strings has no effect."""

    direct = False

    def start(self, me, n):
        return {"flags": {"up"}, "held": []}

    def build_header(self):
        return None

    def send(self, state, message):
        return Step(state, [Packet(message.sender, to, message, self.build_header()) for to in message.dests])

    def receive(self, state, packet):
        held = [*state["held"], packet.message]
        return Step(state | {"held": []}, delivered=held) if len(held) == 2 else Step(state | {"held": held})


class LoggedGroup(Group):
    def __init__(self, model, **options):
        self.steps = {}
        super().__init__(model, durable=True, records_steps=True, **options)

    def collect(self, process):
        self.steps.setdefault(process, []).extend(self.cores[process].take_step_records())
        super().collect(process)

    def write_logs(self, folder):
        for process in self.members:
            with closing(EventLog(folder / f"process-{process}.ndjson", process, None, None)) as log:
                log.write(self.events[process], self.steps[process])


def record_run(folder, model, messages=12, **options):
    group = LoggedGroup(model, **options)
    group.run_at_random(messages, restarts=0.02)
    group.write_logs(folder)
    return sum(map(len, group.deliveries.values()))


def replay(folder, model, **options):
    (execution,) = precede.audit(folder, model=model, **options).json["executions"]
    return execution["model"]


@pytest.mark.parametrize("name", sweep_except([n for n in CATALOG if n not in ("synchronous", "ks-dynamic")], {"sa"}))
def test_the_logs_of_every_built_in_model_follow_it(tmp_path, name):
    deliveries = record_run(tmp_path, name)
    found = replay(tmp_path, name)
    assert (found["verdict"], found["evaluated"]) == ("follows", deliveries), found


@pytest.mark.slow
@pytest.mark.parametrize(
    "model",
    [Careless, Broker, Gossip, CounterClocks, ObjectClocks, HoldBack, StopAndWait, Sequencer, Undecided, "ks@oldest"],
)
def test_the_logs_of_a_users_model_follow_it(tmp_path, model):
    deliveries = record_run(tmp_path, model)
    found = replay(tmp_path, model)
    assert (found["verdict"], found["evaluated"]) == ("follows", deliveries), found


def test_messages_to_their_own_sender_are_replayed(tmp_path):
    deliveries = record_run(tmp_path, RST(own_copy="b"), self_addressed=True)
    found = replay(tmp_path, "rst", reading="RST-3b")
    assert (found["verdict"], found["evaluated"]) == ("follows", deliveries)


@pytest.mark.slow
@pytest.mark.parametrize("model", ["sa", "gk", Names])
def test_the_logs_of_real_processes_follow_their_model(tmp_path, monkeypatch, model):
    monkeypatch.setenv("PYTHONHASHSEED", "random")
    precede.run(model, questions=20, out=tmp_path)
    found = replay(tmp_path, model)
    assert (found["verdict"], found["evaluated"]) == ("follows", 80), found


def test_a_process_that_only_relays_is_replayed(tmp_path):
    group = LoggedGroup("centralised")
    group.send(2, 3)
    group.send(2, 3)
    group.run_until_quiet()
    group.write_logs(tmp_path)
    assert not (tmp_path / "process-1.ndjson").read_text()
    assert replay(tmp_path, "centralised")["verdict"] == "follows"
    locate_steps(tmp_path / "process-1.ndjson").unlink()
    assert "transmission is not recorded" in replay(tmp_path, "centralised")["explanation"]


def test_the_declared_dependency_of_a_send_is_replayed(tmp_path):
    group = LoggedGroup("gk")
    group.send(1)
    group.pass_frames(1, 2)
    group.send(2, depends_on=None)
    group.pass_frames(2, 3)
    group.write_logs(tmp_path)
    assert replay(tmp_path, "gk")["verdict"] == "follows"
    group.steps[2][-1]["depends_on"] = 1
    group.write_logs(tmp_path)
    assert replay(tmp_path, "gk")["verdict"] == "different step"


def overtake(folder, arrives=True):
    """Log a run of gk in which 3 gets 2.1 before 1.1, on which it does not depend."""
    group = LoggedGroup("gk")
    group.send(1)
    group.pass_frames(1, 2)
    group.send(2, depends_on=None)
    group.pass_frames(2, 3)
    if arrives:
        group.pass_frames(1, 3)
    group.write_logs(folder)
    return group


@pytest.mark.parametrize("arrives", [True, False])
def test_a_semantic_model_is_judged_by_its_dependencies(tmp_path, arrives):
    group = overtake(tmp_path, arrives)
    assert precede.audit(tmp_path).exit_code == precede.audit(tmp_path, model="gk").exit_code == 0
    assert precede.audit(tmp_path).json["answer"].startswith("holds: semantic order, for the")
    group.steps[2][-1]["depends_on"] = 1
    group.write_logs(tmp_path)
    assert precede.audit(tmp_path).json["answer"].startswith("violated: 2.1 was delivered at process 3 before 1.1")


@pytest.mark.slow
def test_real_nodes_that_overtake_their_dependencies_are_violated(tmp_path):
    precede.run("gk", processes=2, questions=3, delay=0, out=tmp_path)
    assert precede.audit(tmp_path).holds
    lines = (log := tmp_path / "process-2.ndjson").read_text().splitlines(keepends=True)
    deliveries = [line for line in lines if '"deliver"' in line]
    log.write_text("".join([*(line for line in lines if line not in deliveries), *reversed(deliveries)]))
    assert precede.audit(tmp_path, order="lines").exit_code == 12


class IndependentGroup(LoggedGroup):
    def send(self, process, to=None):
        return super().send(process, to, depends_on=self.random.choice([None, *self.events[process][-3:]]))


@pytest.mark.slow
def test_random_dependencies_hold_and_full_ones_are_causal_order(tmp_path):
    def count_early():
        return precede.audit(tmp_path).json["executions"][0]["early_deliveries"]

    totals = []
    for seed in range(3):
        group = IndependentGroup("gk", processes=4, seed=seed)
        group.run_at_random(60)
        group.write_logs(tmp_path)
        assert precede.audit(tmp_path).holds, seed
        for steps in group.steps.values():
            events = 0
            for step in steps:
                step.update({"depends_on": events} if "depends_on" in step else {})
                events += ("depends_on" in step) + len(step.get("delivers", ()))
        group.write_logs(tmp_path)
        totals.append(count_early())
        for log in tmp_path.glob("*.ndjson"):
            locate_steps(log).unlink()
        assert count_early() == totals[-1], seed
    assert any(totals)


def test_dependencies_that_are_not_recorded_leave_an_overtaking_open(tmp_path):
    group = overtake(tmp_path)
    del group.steps[2][-1]
    group.write_logs(tmp_path)
    assert list(precede.audit(tmp_path).json["executions"][0]["problem_counts"]) == ["no-dependencies"]


@pytest.mark.parametrize(("ran", "model"), [("sa", "gk"), ("sa", "ks"), ("gk", "sa"), ("ks", "rst"), ("ks", "null")])
def test_the_logs_do_not_follow_another_model(capsys, tmp_path, ran, model):
    record_run(tmp_path, ran)
    code, report = run_audit(capsys, tmp_path, "--model", model)
    assert code == 12 and f"the nodes ran {ran.upper()}()" in report["executions"][0]["model"]["explanation"]


def send_pair():
    group = LoggedGroup(Pairs)
    group.send(1, 2)
    group.send(1, 2)
    group.run_until_quiet()
    return group


@pytest.mark.parametrize("mapping", [dict, Counter, OrderedDict, partial(defaultdict, int)])
def test_a_dict_in_a_header_is_compared_by_its_pairs(tmp_path, monkeypatch, mapping):
    monkeypatch.setattr(Pairs, "build_header", lambda self: mapping({1: 5, 2: 0}))
    send_pair().write_logs(tmp_path)
    monkeypatch.setattr(Pairs, "build_header", lambda self: mapping({2: 0, 1: 5}))
    assert replay(tmp_path, Pairs)["verdict"] == "follows"
    monkeypatch.setattr(Pairs, "build_header", lambda self: mapping({1: 0, 2: 5}))
    assert "other control information" in replay(tmp_path, Pairs)["explanation"]


def test_a_set_of_strings_does_not_excuse_another_order_of_deliveries(tmp_path):
    group = send_pair()
    group.events[2].reverse()
    group.steps[2][-1]["delivers"].reverse()
    group.write_logs(tmp_path)
    found = replay(tmp_path, Pairs)
    assert found["verdict"] == "not judged" and "in the model it delivers 1.1, 1.2" in found["explanation"]


def test_an_early_delivery_that_both_files_agree_on_is_refused_by_the_model(tmp_path):
    group = LoggedGroup("sa")
    group.send(1)
    group.pass_frames(1, 2)
    group.send(2)
    group.run_until_quiet()
    group.events[3].reverse()
    group.steps[3][1:] = group.steps[3][:0:-1]
    group.write_logs(tmp_path)
    found = replay(tmp_path, "sa")
    assert (found["verdict"], found["line"]) == ("delivered too early", 2)


@pytest.mark.slow
@pytest.mark.parametrize("model", ["sa", "gk", HoldBack])
def test_no_log_follows_with_a_line_that_is_dropped_repeated_or_moved(tmp_path, model):
    record_run(tmp_path, model, messages=6)
    log = tmp_path / "process-2.ndjson"
    lines = log.read_text().splitlines(keepends=True)
    assert len(lines) > 3
    for index, line in enumerate(lines):
        before, after = lines[:index], lines[index + 1 :]
        for changed in (before + after, [*before, line, line, *after], [*before, *after[:1], line, *after[1:]]):
            log.write_text("".join(changed))
            assert (replay(tmp_path, model)["verdict"] == "follows") == (changed == lines)


@pytest.mark.parametrize(
    ("index", "text"),
    [
        (0, '{"format": "precede-steps", "version": 2}'),
        (1, '{"step": "se'),
        (1, json.dumps({"step": "receive", "from": 9, "packet": 1})),
        (1, json.dumps({"step": "internal", "choice": 0, "transmits": [3]})),
    ],
)
def test_damaged_steps_leave_the_audit_incomplete(capsys, tmp_path, index, text):
    record_run(tmp_path, "sa")
    steps = locate_steps(tmp_path / "process-2.ndjson")
    lines = steps.read_text().splitlines()
    lines[index] = text
    steps.write_text("\n".join(lines))
    code, report = run_audit(capsys, tmp_path, "--model", "sa")
    assert code == 3 and f"{steps.name}:{index + 1} is not" in report["executions"][0]["model"]["explanation"]


def test_a_plain_audit_finds_the_same_without_the_steps(capsys, tmp_path):
    record_run(tmp_path, "sa")
    with_steps = run_audit(capsys, tmp_path)
    for log in tmp_path.glob("*.ndjson"):
        locate_steps(log).unlink()
    assert with_steps[0] == 0 and run_audit(capsys, tmp_path) == with_steps
    assert replay(tmp_path, "ks")["explanation"].startswith("the model allows every delivery")


@pytest.mark.slow
def test_a_stored_result_is_not_reused_after_the_steps_have_changed(tmp_path):
    logs, out = tmp_path / "logs", tmp_path / "out"
    record_run(logs, "sa")
    assert replay(logs, "sa", out=out)["verdict"] == "follows"
    locate_steps(logs / "process-2.ndjson").write_text("")
    with pytest.raises(precede.PrecedeError, match="other"):
        replay(logs, "sa", out=out)


@pytest.mark.slow
@pytest.mark.parametrize("model", ["sa", "gk", "centralised"])
def test_each_epoch_of_a_log_is_replayed_from_a_fresh_state(tmp_path, model):
    group = LoggedGroup(model, processes=4)
    group.run_at_random(8)
    first_epoch = {process: len(group.events[process]) for process in group.members}
    group.members = (1, 3, 4)
    del group.cores[2]
    for process in group.members:
        group.cores[process].change_members(group.members, epoch=2)
    group.run_until_quiet(rounds=20)
    for sender, to in ((3, 4), (3, 4), (4, 3)) if model == "sa" else ((1, 4), (4, 3), (3, 1)):
        assert group.send(sender, to)
        group.run_until_quiet(rounds=5)
    for process, count in first_epoch.items():
        with closing(EventLog(tmp_path / f"process-{process}.ndjson", process, None, None)) as log:
            log.write(group.events[process][:count], group.steps[process])
            log.write(group.events[process][count:], [], epoch=2)
    found = [execution["model"] for execution in precede.audit(tmp_path, model=model).json["executions"]]
    assert [each["verdict"] for each in found] == ["follows", "follows"], found
