"""When a member dies, the survivors pass its messages on to each other. Until then they keep what one may lack."""

import asyncio
import json
from itertools import cycle, islice
from pathlib import Path

import pytest

from precede import audit
from precede.checker.runtime import contents
from tests.common.fixtures.runnable_models import Broker, Careless
from tests.common.support.cores import Group
from tests.common.support.nodes import in_event_loop, read, wait_until

RELEASED = Path(__file__).parents[1] / "released" / "0.9-adc1aefa" / "runtime-cores.json"


def list_links(group, *members):
    return [(a, b) for a in group.members for b in group.members if a in members or b in members]


def remove(group, *dead, restarted=()):
    """Let the others remove these members, whose frames are lost, and return what each has delivered."""
    survivors = [member for member in group.members if member not in dead]
    for member in survivors:
        group.cores[member].change_members(survivors, epoch=2)
        group.collect(member)
    for member in restarted:
        group.start(member)
    group.run_until_quiet(without=list_links(group, *dead), rounds=10)
    assert {group.cores[member].epoch for member in survivors} == {2}
    return {member: [each[:2] for each in group.deliveries[member]] for member in survivors}


def list_undeliverable(core):
    return [each[:2] for each in core.undeliverable]


class TestAgreement:
    @pytest.mark.parametrize("restarted", [(), (1,), (2,)])
    @pytest.mark.parametrize("model", ["ks", "bss", "gk", "sa", "ks-differences", "null", Careless])
    def test_a_half_sent_broadcast_is_completed_before_its_answer(self, model, restarted):
        group = Group(model, durable=True)
        group.send(3)
        group.run_until_quiet(without=[(3, 2)], rounds=3)
        group.send(1)
        at_2 = [(1, 1), (3, 1)] if model == "null" else [(3, 1), (1, 1)]  # `null` does not wait
        assert remove(group, 3, restarted=restarted) == {1: [(3, 1)], 2: at_2}
        assert [each.epoch for each in group.deliveries[2]] == [1, 1] and not group.cores[2].undeliverable

    def test_the_messages_that_a_dead_broker_has_swallowed_come_in_order(self):
        group = Group(Broker)
        group.send(2, 3), group.send(2, 3)
        assert remove(group, 1) == {2: [], 3: [(2, 1), (2, 2)]}

    def test_an_order_that_only_the_dead_member_has_seen_is_kept(self):
        group = Group("ks", processes=5)
        group.send(5, {2, 3, 4})
        group.pass_frames(5, 3), group.pass_frames(5, 4)
        group.send(4, {1, 2})
        group.pass_frames(4, 1)
        assert remove(group, 4, 5) == {1: [(4, 1)], 2: [(5, 1), (4, 1)], 3: [(5, 1)]}

    def test_only_what_follows_a_lost_message_is_undeliverable(self):
        group = Group("ks", durable=True)
        for to in ({1, 2}, 1):
            group.send(3, to)
        group.pass_frames(3, 1)
        group.send(1, 2)
        for to in (2, {1, 2}):  # nobody else can have the first of these
            group.send(3, to)
        group.pass_frames(3, 1)
        group.send(1, 2)
        assert remove(group, 3, restarted=[1])[2] == [(3, 1), (1, 1)]
        assert list_undeliverable(group.cores[2]) == [(3, 4), (1, 2)]

    def test_a_message_that_was_lost_on_its_way_to_another_member_holds_nothing_back(self):
        group = Group("ks", processes=4)
        group.send(4, 3), group.send(4, {1, 2})
        group.pass_frames(4, 1)
        assert remove(group, 4) == {1: [(4, 2)], 2: [(4, 2)], 3: []}

    @pytest.mark.parametrize(("model", "dead"), [("ks", 4), (Broker, 1)])
    def test_a_restored_backup_does_not_pass_over_what_it_has_forgotten(self, model, dead):
        group = Group(model, processes=4, durable=True)
        backup = dict(group.disks[2])
        for to in (2, 3):
            group.send(4, to)
            group.run_until_quiet()
        group.exchange_heartbeats()
        group.send(3, 2)
        group.frames, group.disks[2], group.deliveries[2] = [], backup, []
        group.start(2)
        assert remove(group, dead)[2] == []
        assert list_undeliverable(group.cores[2]) == [(3, 1)]

    @pytest.mark.parametrize("restarted", [(), (1, 2)])
    def test_the_only_holder_may_die_after_any_frame_of_the_change(self, restarted):
        """Its frames reach 1 before 2, so at some point only 1 has been handed the message."""
        outcomes = []
        for steps in range(40):
            group = Group("ks", processes=4, durable=True)
            group.send(4)
            group.pass_frames(4, 3)
            for member in (1, 2, 3):
                group.cores[member].change_members([1, 2, 3], epoch=2)
                group.collect(member)
            for link in islice(cycle([(3, 1), (1, 2), (1, 3), (2, 1), (2, 3), (3, 2)]), steps):
                group.pass_frames(*link)
            if any(group.cores[member].epoch == 2 for member in (1, 2)):
                break
            delivered = remove(group, 3, 4, restarted=restarted)
            assert delivered[1] == delivered[2]
            outcomes.append(len(delivered[1]))
        assert outcomes == sorted(outcomes) and set(outcomes) == {0, 1}

    @pytest.mark.slow
    @in_event_loop
    async def test_the_logs_of_such_a_run_pass_the_audit_and_the_replay(self, ports, tmp_path):
        def start(me):
            return ports.node(me, processes=3, log=tmp_path / f"{me}.ndjson")

        async with start(1) as one:
            async with start(3) as three:
                await three.send(b"question")
                await one.receive()
            await one.send(b"answer")
            async with start(2) as two:
                await asyncio.gather(*(node.change_members(ports.peers(2), epoch=2) for node in (one, two)))
                assert await read(two, 2) == [b"question", b"answer"]
        report = audit(tmp_path, model="ks")
        assert report.holds and "the runtime delivered 2 messages without it" in str(report)


class TestRetention:
    def test_a_message_is_kept_until_a_frame_of_its_sender_says_that_all_have_it(self):
        group = Group("ks", durable=True)
        group.send(3)
        group.run_until_quiet(without=[(3, 2)], rounds=3)
        group.exchange_heartbeats(without=[(3, 2)])
        assert group.cores[1].retained == 1
        group.run_until_quiet()
        group.send(3, 1)
        group.pass_frames(3, 1)
        assert group.cores[1].retained == 0 and not any(key.startswith("kept") for key in group.disks[1])

    @pytest.mark.parametrize(("model", "left"), [("ks", 1), ("centralised", 70 % 64)])
    def test_a_steady_stream_leaves_only_its_last_messages(self, model, left):
        group = Group(model, durable=True)
        for _ in range(70):
            group.send(3)
            group.run_until_quiet()
        assert max(core.retained for core in group.cores.values()) == left
        assert sum(key.startswith("kept") for key in group.disks[2]) == left

    def test_an_absent_member_keeps_only_its_own_messages_from_being_freed(self):
        group = Group("ks", processes=4, durable=True)
        for to in [{1, 4}] + [{1, 2}, 1] * 50:
            group.send(3, to)
            group.run_until_quiet(without=list_links(group, 4), rounds=1)
        group.exchange_heartbeats(without=list_links(group, 4))
        assert group.cores[1].retained == 2  # the last shows that 4 lacks nothing else
        assert remove(group, 3, restarted=[1])[4] == [(3, 1)]

    def test_beyond_the_limit_the_oldest_go_and_the_node_says_so(self, monkeypatch):
        monkeypatch.setattr(contents, "MIN_CAPACITY", 20)
        group = Group("ks", limit=1, durable=True)
        for _ in range(21):
            group.cores[3].enqueue(group.cores[3].prepare(b"text of 3.%d" % (group.cores[3].statistics.sends + 1)))
            group.collect(3), group.pass_frames(3, 1)
        group.start(1)
        assert group.cores[1].retained == 15
        assert "process 3 that others may lack have been more than" in group.cores[1].explain_no_handover()
        group.run_until_quiet()
        group.exchange_heartbeats()
        assert (group.cores[1].retained, group.cores[1].explain_no_handover()) == (0, None)

    @in_event_loop
    async def test_the_status_shows_it_and_heartbeats_end_it(self, ports):
        async with ports.node(1, processes=3) as one, ports.node(3, processes=3, timeout=0.4) as three:
            await three.send(b"question")
            await one.receive()
            assert (one.status().retained, one.status().no_handover) == (1, None)
            async with ports.node(2, processes=3):
                await wait_until(lambda: not one.status().retained)


class TestStoresOfEarlierReleases:
    def start_upgraded(self, model):
        """1 has asked, and 2 has answered, under release 0.9. 3 has only the answer."""
        sample, group = json.loads(RELEASED.read_text())[model], Group(model, durable=True)
        for process in group.members:
            group.disks[process] = {key: bytes.fromhex(text) for key, text in sample["records"][str(process)].items()}
            group.start(process)
        return group

    @pytest.mark.parametrize("model", ["ks", "sa"])
    def test_the_handover_begins_once_the_upgraded_members_have_met(self, model):
        group = self.start_upgraded(model)
        assert "the group has been upgraded" in group.cores[2].explain_no_handover()
        group.run_until_quiet()
        group.exchange_heartbeats()
        assert [core.explain_no_handover() for core in group.cores.values()] == [None] * 3
        group.send(1)
        group.pass_frames(1, 2)
        group.send(2)
        assert remove(group, 1)[3] == [(1, 1), (2, 1), (1, 2), (2, 2)]

    def test_a_message_does_not_pass_a_cause_from_before_the_upgrade(self):
        group = self.start_upgraded("ks")
        group.send(1)
        group.run_until_quiet(without=[(1, 3)], rounds=2)
        assert remove(group, 1) == {2: [(1, 2)], 3: []}
        assert list_undeliverable(group.cores[3]) == [(2, 1), (1, 2)]

    def test_a_member_that_was_idle_before_the_upgrade_does_not_wait_for_messages_to_others(self):
        group = Group("ks")
        group.send(3, 1)
        group.cores[3]._epoch._clock.upgrade(sends=1, delivered=[0] * 4)  # as if it had read an old store
        for _ in range(3):
            group.exchange_heartbeats(without=[(3, 2)] if group.cores[3].knows(2) else ())
        group.send(3)
        group.pass_frames(3, 1)
        assert remove(group, 3) == {1: [(3, 1), (3, 2)], 2: [(3, 2)]}
