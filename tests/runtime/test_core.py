"""The core without input or output: the checker's meaning, channels, limits, restarts, and what it refuses."""

import json
from pathlib import Path

import msgpack
import pytest
from msgpack import unpackb

from precede.checker.runtime import backlog, scheduler
from precede.checker.runtime.frames import Frame, decode_frame, encode_frame
from precede.checker.runtime.journal import Journal
from precede.models import Packet, Step
from precede.models.catalog import CATALOG
from precede.models.ks import KS
from precede.models.null import Null
from precede.runtime import AlgorithmError, Core, FrameError, PeerRefused, SetupError, StateLost, StorageError, Waiting
from tests.common.fixtures import provable_mutable, runnable_models
from tests.common.fixtures.runnable_models import Broker, Careless, Forgetful, Gossip, Nagging, OnlyOldest, SecondFirst
from tests.common.oracles.causal_delivery import Faults, find_faults
from tests.common.support.cores import Group
from tests.common.support.slow_cases import sweep_except

REFUSED = {"synchronous": "assumes rendezvous", "ks-dynamic": "has joint steps"}
WITHOUT_CAUSAL_ORDER = {"null", "abcast", "partisan", "chains-two", "ks-lookahead"}
"""The last claims it, and does not have it."""
STYLES = ("CounterClocks", "DefaultDictClocks", "ObjectClocks", "PairMatrix", "HoldBack", "StopAndWait", "Sequencer")


def delivered(group, process):
    return [delivery[:2] for delivery in group.deliveries[process]]


def overtake_question(model, **options):
    """1 asks 2 and 3, and 2 answers. Return the group when 3 has the answer's frame, and not yet the question's."""
    group = Group(model, **options)
    group.send(1)
    group.pass_frames(1, 2)
    group.send(2)
    group.pass_frames(2, 3)
    return group


@pytest.mark.parametrize(
    "name", sweep_except([n for n in CATALOG if n not in REFUSED], {"ks", "jang", "gk", "sa", "rst", "flooding"})
)
def test_a_built_in_model_keeps_its_order_amid_losses_duplicates_and_restarts(name):
    group = Group(name, durable=True)
    group.run_at_random(40, restarts=0.02)
    faults = find_faults(group.histories)
    assert faults == Faults(early=faults.early if name in WITHOUT_CAUSAL_ORDER else 0)


@pytest.mark.parametrize("model", [Careless, Broker, Gossip, *(getattr(provable_mutable, name) for name in STYLES)])
@pytest.mark.parametrize("seed", sweep_except(range(4), {0}, pytest.mark.fuzz))
def test_a_users_model_runs_unchanged(model, seed):
    group = Group(model, durable=True, seed=seed)
    group.run_at_random(12 + 20 * seed, restarts=0.02)
    assert find_faults(group.histories) == Faults()


def test_that_workload_shows_a_missing_order():
    group = Group("null", durable=True)
    group.run_at_random(40, restarts=0.02)
    assert find_faults(group.histories).early > 0


@pytest.mark.parametrize("name", REFUSED)
def test_a_model_that_cannot_run_is_refused_with_the_reason(name):
    with pytest.raises(SetupError, match=f"{name} cannot run over a network: it {REFUSED[name]}"):
        Core(name, me=1, processes=3)


@pytest.mark.parametrize(
    "model",
    ["ks", "jang", "gk", "sa", "rst", Careless, pytest.param(f"{runnable_models.__file__}:Careless", id="file")],
)
def test_an_answer_waits_for_its_question(model):
    group = overtake_question(model)
    assert delivered(group, 3) == []
    assert group.cores[3].waiting() == [Waiting(2, 1, frozenset({1, 3}), "refused")]
    group.pass_frames(1, 3)
    assert (delivered(group, 3), group.cores[3].waiting()) == ([(1, 1), (2, 1)], [])


def test_a_message_in_the_models_own_buffer_is_waiting():
    assert overtake_question("ks@oldest").cores[3].waiting() == [Waiting(2, 1, frozenset({1, 3}), "buffered")]


def test_an_atomic_delivery_comes_in_causal_order_and_is_marked():
    group = Group(Gossip)
    group.send(2)
    group.tick()
    group.pass_frames(2, 1)
    group.send(1)
    group.tick()
    group.pass_frames(1, 3)
    assert [(each.sender, each.has_more) for each in group.deliveries[3]] == [(2, True), (1, False)]


@pytest.mark.parametrize(("depends", "at_3"), [(True, []), (False, [(2, 1)])])
def test_gk_orders_a_message_only_after_what_it_depends_on(depends, at_3):
    group = Group("gk")
    group.send(1)
    group.pass_frames(1, 2)
    group.send(2, depends_on=group.deliveries[2][0] if depends else None)
    group.pass_frames(2, 3)
    assert delivered(group, 3) == at_3


@pytest.mark.parametrize(("model", "order"), [(SecondFirst, [(1, 2), (1, 1)]), (OnlyOldest, [])])
def test_a_packet_passes_a_refused_one_only_if_the_channel_allows_it(model, order):
    group = Group(model, processes=2)
    group.send(1)
    group.send(1)
    group.run_until_quiet()
    assert delivered(group, 2) == order


def test_a_ready_packet_behind_a_long_backlog_is_found_by_ticks():
    class LastFirst(SecondFirst):
        def receive(self, is_open, packet):
            if packet.sender == 2:
                return Step("ajar", delivered=[packet.message])
            is_ready = is_open is True or (is_open == "ajar" and packet.message.number == 600)
            return Step(True, delivered=[packet.message]) if is_ready else None

    group = Group(LastFirst)
    for _ in range(600):
        group.send(1, 3)
    group.pass_frames(1, 3)
    group.cores[3]._epoch._backlog._budget = 0
    group.send(2, 3)
    group.pass_frames(2, 3)
    assert len(delivered(group, 3)) == 1 and group.cores[3].needs_tick
    group.run_until_quiet()
    assert delivered(group, 3)[:3] == [(2, 1), (1, 600), (1, 1)] and len(delivered(group, 3)) == 601


def test_a_backlog_drains_with_a_linear_number_of_offers(monkeypatch):
    offers, receive = [], KS.receive
    monkeypatch.setattr(KS, "receive", lambda *arguments: offers.append(1) or receive(*arguments))
    monkeypatch.setattr(scheduler, "MAX_STEPS_AT_ONCE", 100)
    group = overtake_question("ks")
    for _ in range(999):
        group.send(2, 3)
    group.run_until_quiet(without=[(1, 3), (2, 1)], rounds=1)
    group.run_until_quiet()
    assert len(delivered(group, 3)) == 1001
    assert len(offers) < (2 + 2 * backlog.OFFERS_PER_EVENT) * 1000


def test_messages_to_oneself_go_through_the_algorithm():
    group = Group("lamport", self_addressed=True)
    group.run_at_random(10)
    assert delivered(group, 1) == delivered(group, 2) == delivered(group, 3) and len(delivered(group, 1)) == 10


def test_a_waiting_send_gets_its_turn_between_two_internal_steps():
    group = Group(runnable_models.Turns)
    for _ in range(40):
        if group.send(3, 1):
            break
        group.tick()
        for link in {frame[:2] for frame in group.frames}:
            group.pass_frames(*link)
    assert group.cores[3].statistics.sends == 1


class TestLimits:
    def count_accepted(self, group, sender, to, without=()):
        count = 0
        while count < 500 and (group.send(sender, to) or group.run_until_quiet(without, 3) or group.send(sender, to)):
            count += 1
        return count

    def test_an_absent_peer_stops_the_sends_to_it_and_no_others(self):
        group = Group("ks", limit=10)
        assert self.count_accepted(group, 1, 3, without=[(1, 3)]) == 10
        assert "process 3 is absent or slow" in group.cores[1].explain_wait(3)
        assert group.send(1, 2)
        group.run_until_quiet()
        assert group.send(1, 3)

    def test_a_large_payload_counts_by_its_size(self):
        group = Group("ks", limit=10)
        assert [bool(group.send(1, 2, padding=bytes(4 * 4096))) for _ in range(3)] == [True, True, False]

    def test_packets_that_wait_at_the_peer_count(self):
        group = overtake_question("ks", limit=10)
        assert self.count_accepted(group, 2, 3, without=[(1, 3)]) == 9
        assert group.cores[2].unacknowledged() == {} and len(group.cores[3].waiting()) == 10

    def test_an_application_that_does_not_confirm_stops_its_senders(self):
        group = Group("ks", limit=10, confirms=True)
        assert self.count_accepted(group, 1, 2) == 10
        group.cores[2].confirm(group.deliveries[2][-1])
        group.collect(2)
        group.frames.clear()  # the frame that opens the window is lost
        group.run_until_quiet()
        assert group.send(1, 2)

    def test_a_full_relay_stops_the_senders_behind_it(self):
        assert self.count_accepted(Group(Broker, limit=10), 2, 3, without=[(1, 3)]) == 10

    def test_a_model_that_keeps_its_sends_stops_the_application(self):
        assert self.count_accepted(Group("mattern-fuenfrocken"), 1, 2, without=[(1, 2)]) == 65

    def test_endless_internal_steps_do_not_fill_a_link(self):
        group = Group(Nagging, processes=2, limit=20)
        group.cores.pop(2)
        for _ in range(100):
            group.tick(0.001)
        assert group.cores[1].unacknowledged() == {2: 20}

    def test_heartbeats_do_not_cause_more_heartbeats(self):
        group = Group(runnable_models.Heartbeats)
        group.run_until_quiet(rounds=10)
        assert group.cores[1].statistics.packets == 2 * 10

    def test_nor_do_heartbeats_that_change_the_state_multiply(self):
        group = Group(runnable_models.NumberedHeartbeats)
        group.run_until_quiet(rounds=10)
        assert 2 * 10 <= group.cores[1].statistics.packets <= 2 * 10 * (1 + scheduler.MAX_RESTLESS_STEPS)

    def test_a_record_that_comes_and_goes_again_within_one_commit_is_deleted(self):
        journal = Journal()
        journal.remove("content:1:1"), journal.add("content:1:1", b"a late copy"), journal.remove("content:1:1")
        assert journal.take() == {"content:1:1": None}

    @pytest.mark.parametrize("model", ["ks", "sa", "centralised", "mattern-fuenfrocken", Broker])
    def test_no_payload_is_kept_after_its_delivery(self, model):
        group = Group(model, durable=True)
        group.run_at_random(15)
        group.exchange_heartbeats()
        assert [{key.split(":")[0] for key in disk} - {"order"} for disk in group.disks.values()] == [
            {"node", "stable", "state"}
        ] * 3


class TestRestarts:
    def test_a_delivery_is_repeated_until_it_is_confirmed(self):
        group = Group("ks", durable=True)
        group.send(1, 2)
        group.send(1, 2)
        for _, _, frame in group.frames:
            group.cores[2].receive(frame)
        changes, _, (first, second), _ = group.cores[2].take_output()
        group.store(2, changes)
        group.cores[2].confirm(first)
        group.store(2, group.cores[2].take_output().changes)
        assert Core("ks", me=2, processes=3, stored=group.disks[2]).take_output().deliveries == [second]

    def test_sends_events_and_the_lamport_time_go_on_where_they_were(self):
        group = Group("flooding", durable=True)
        group.send(1)
        group.send(1)
        group.start(1)
        group.send(1)
        assert unpackb(group.disks[1]["node"], strict_map_key=False)["counters"][:3] == [3, 3, 3]

    def test_a_node_without_its_state_is_refused_and_told(self):
        group = Group("ks")
        group.send(2)
        group.run_until_quiet()
        group.start(2)
        group.send(2, 1)
        with pytest.raises(PeerRefused, match="process 2 has come back without its state"):
            group.pass_frames(2, 1)
        group.collect(1)
        with pytest.raises(StateLost, match="process 1 knew an earlier process 2"):
            group.pass_frames(1, 2)
        assert delivered(group, 1) == [(2, 1)]

    def test_it_is_refused_by_a_peer_that_knew_it_only_through_another(self):
        group = Group("ks")
        group.send(2, 1)
        group.pass_frames(2, 1)
        group.send(1, 3)
        group.pass_frames(1, 3)
        group.start(2)
        group.send(2, 3)
        with pytest.raises(PeerRefused, match="without its state"):
            group.pass_frames(2, 3)

    def test_a_greeting_tells_of_packets_that_could_not_yet_be_acknowledged(self):
        group = Group("ks", durable=True, processes=2)
        group.send(1)
        two = group.cores[2]
        two.receive(group.frames[-1][2])
        assert decode_frame(two.build_greeting(1)).received == 0
        two.take_output(reachable=())
        assert decode_frame(two.build_greeting(1)).received == 1

    @pytest.mark.parametrize("starts_again", [False, True])
    def test_an_old_copy_of_the_state_is_found_before_it_sends(self, starts_again):
        group = Group("ks", durable=True, processes=2)
        backup = dict(group.disks[1])
        group.send(1)
        group.run_until_quiet()
        group.disks[1] = backup
        group.start(1)
        group.send(1)
        group.send(1)
        if starts_again:
            group.start(1)
        with pytest.raises(StateLost, match="an older copy"):
            group.run_until_quiet()
        assert delivered(group, 2) == [(1, 1)]

    @pytest.mark.parametrize(
        ("arguments", "text"),
        [({"model": "rst"}, "but this is process 1 of RST"), ({"me": 2}, "is that of process 1 of KS")],
    )
    def test_the_state_of_another_node_is_refused(self, arguments, text):
        stored = Group("ks", durable=True).disks[1]
        with pytest.raises(StorageError, match=text):
            Core(**{"model": "ks", "me": 1, "processes": 3, "stored": stored} | arguments)

    def test_a_damaged_state_is_refused(self):
        stored = Group("ks", durable=True).disks[1]
        with pytest.raises(StorageError, match="damaged"):
            Core("ks", me=1, processes=3, stored=stored | {"state": stored["state"][:-1]})

    @pytest.mark.parametrize("number", [1, 2, 3])
    def test_a_state_that_lacks_an_unacknowledged_packet_is_refused(self, number):
        group = Group("ks", durable=True, processes=2)
        for _ in range(3):
            group.send(1)
        del group.disks[1][f"out:2:{number}"]
        with pytest.raises(StorageError, match="a record is changed, missing or added"):
            group.start(1)

    @pytest.mark.parametrize("model", ["ks", "jang", "gk", "sa", "rst"])
    def test_the_records_and_packets_of_version_1_still_work(self, model):
        sample = json.loads((Path(__file__).parent.parent / "released" / "runtime-1.json").read_text())[model]
        stored = {key: bytes.fromhex(record) for key, record in sample["records of 3"].items()}
        core = Core(model, me=3, processes=3, stored=stored)
        fields = msgpack.unpackb(bytes.fromhex(sample["frame from 1"])[5:], use_list=False)
        core.receive(encode_frame(Frame(*fields)))  # as its sender would repeat it after an upgrade
        assert [each.payload for each in core.take_output().deliveries] == [b"text of 1.1", b"text of 2.1"]


class TestMistakes:
    @pytest.mark.parametrize(
        ("model", "arguments", "text"),
        [
            ("bss", {"to": {2}}, "BSS is made for broadcasts, so leave out `to`"),
            ("cykas", {}, "Cykas is made for unicasts"),
            ("ks", {"to": {1, 2}}, "process 1 is the sender"),
            ("ks", {"to": [4]}, "the processes are 1 to 3"),
            ("ks", {"to": ()}, "name at least one destination"),
            ("ks", {"to": "2"}, "give the number of a process"),
            ("ks", {"payload": "text"}, "a payload is bytes, not str"),
            ("ks", {"payload": bytes((8 << 20) + 1)}, "a payload has at most 8,388,608 bytes"),
            ("ks", {"depends_on": None}, "depends_on is for semantic models"),
            ("gk", {"depends_on": 1}, "depends_on must be a delivery of this node"),
            (CATALOG["bss-groups"](groups=(frozenset({1, 2}),)), {"to": 3}, r"lets 1 send to \[2\]"),
        ],
        ids=lambda value: str(value)[:20],
    )
    def test_a_wrong_send_is_refused_and_changes_nothing(self, model, arguments, text):
        core = Core(model, me=1, processes=3)
        with pytest.raises(SetupError, match=text):
            core.send(**{"payload": b""} | arguments)
        assert core.statistics.sends == 0 and core.take_output().frames == []

    @pytest.mark.parametrize(
        ("model", "text"),
        [("kss", "did you mean ks"), (int, "is not a model"), ("missing.py:M", "cannot read missing.py")],
    )
    def test_an_unknown_model_is_refused(self, model, text):
        with pytest.raises(SetupError, match=text):
            Core(model, me=1, processes=3)

    @pytest.mark.parametrize("other", ["rst", KS(guard="a")])
    def test_a_peer_with_another_algorithm_is_refused(self, other):
        peer = Core(other, me=2, processes=3)
        with pytest.raises(PeerRefused, match=r"process 2 does not run KS\(\) for 3 processes"):
            Core("ks", me=1, processes=3).receive(peer.build_greeting(1))

    def test_a_model_is_identified_by_its_code_without_comments_or_by_its_version(self, tmp_path):
        source = Path(runnable_models.__file__).read_text()
        edits = {
            "same": source,
            "comment": source.replace("+= 1\n", "+= 1  # count\n").replace("A matrix clock", "The clock"),
            "other class": source.replace("hello?", "hi"),
            "helper": source.replace("fromkeys(everybody, 0)", "fromkeys(everybody, 1)"),
            "version": source + "\nCareless.version = 2\n",
        }
        for name, text in edits.items():
            (tmp_path / f"{name}.py").write_text(text)
        descriptions = [Core(f"{tmp_path}/{name}.py:Careless", me=1, processes=2).description for name in edits]
        assert descriptions[0] == descriptions[1] == descriptions[2] != descriptions[3]
        assert descriptions[4] == "Careless() version 2 for 2 processes"

    @pytest.mark.parametrize(
        ("first", "second", "is_same"),
        [
            ("WEIGHTS = 1; me = 1", "WEIGHTS = 1; me = 2", True),
            ("WEIGHTS = (1, frozenset('ab'))", "WEIGHTS = (1, frozenset('ac'))", False),
            ("WEIGHTS = {1: 2}", "WEIGHTS = {1: 3}", False),
            ("WEIGHTS = {}", "WEIGHTS = {}\nWEIGHTS['cached'] = 1", True),
            ("WEIGHTS = 1; model.width = 2", "WEIGHTS = 1; model.width = 3", False),
        ],
        ids=["global with the name of an attribute", "tuple", "table", "cache", "attribute"],
    )
    def test_only_the_values_that_a_model_uses_identify_it(self, first, second, is_same, tmp_path):
        source = (
            "from precede.models import Model\n"
            "class Mine(Model):\n"
            "    start = receive = lambda *arguments: 0\n"
            "    def send(self, state, message): return WEIGHTS[state.me]\n"
            "model = Mine()\n"
        )
        descriptions = []
        for name, text in (("first", first), ("second", second)):
            (tmp_path / f"{name}.py").write_text(source + text)
            descriptions.append(Core(f"{tmp_path}/{name}.py:model", me=1, processes=2).description)
        assert (descriptions[0] == descriptions[1]) == is_same

    def test_a_send_that_raises_changes_nothing(self):
        class Fussy(Careless):
            def send(self, node, message):
                step = super().send(node, message)
                return step if len(message.dests) == 1 else 1 / 0

        group = Group(Fussy)
        with pytest.raises(AlgorithmError, match=r"Fussy.send raised ZeroDivisionError: division by zero \(line"):
            group.send(1)
        group.send(1, 2)
        group.run_until_quiet()
        assert delivered(group, 2) == [(1, 1)]

    def test_a_packet_is_blamed_once_and_then_the_model(self):
        group = Group(Forgetful, processes=2)
        group.send(1)
        ((_, _, frame),) = group.frames
        with pytest.raises(FrameError, match="the model fails on a packet of process 1"):
            group.cores[2].receive(frame)
        with pytest.raises(AlgorithmError, match=r"delivers or transmits 1\.1, whose payload is not at process 2"):
            group.cores[2].receive(frame)

    def test_a_direct_model_must_reach_every_destination(self):
        class Stingy(Null):
            def send(self, state, message):
                return Step(state, [Packet(1, 2, message, None)])

        with pytest.raises(AlgorithmError, match="must transmit one packet to each destination"):
            Core(Stingy, me=1, processes=3).send(b"")
