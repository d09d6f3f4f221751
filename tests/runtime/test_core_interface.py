"""Each call of a core by itself: its arguments, its exact result, and the bounds of its limits."""

import re

import msgpack
import pytest

from precede.checker.runtime.frames import MAX_PAYLOAD_BYTES, decode_frame, encode_frame
from precede.models import Packet, Signal, Step
from precede.models.null import Null
from precede.runtime import (
    AlgorithmError,
    Core,
    Delivery,
    FrameError,
    PeerRefused,
    Sent,
    SetupError,
    StorageError,
    Waiting,
)
from tests.common.fixtures.runnable_models import Forgetful, Gossip, Nagging, SecondFirst


class Indirect(Null):
    direct = False


class Keeper(Indirect):
    """Transmits nothing."""

    def send(self, state, message):
        return Step(state)


class Hoarder(Indirect):
    """Takes every packet, and delivers nothing."""

    def receive(self, state, packet):
        return Step(state)


class Deaf(Indirect):
    """Refuses every packet."""

    channel = "fifo-delivery"

    def receive(self, state, packet):
        return None


def start(model="null", me=1, processes=3, **options):
    return Core(model, me=me, processes=processes, **options)


def start_pair(model="null", **options):
    return start(model, 1, **options), start(model, 2, **options)


def pass_frames(sender, receiver):
    for _, frame in sender.take_output([receiver.me]).frames:
        receiver.receive(frame, sender.me)


def take_frames(core):
    return {peer: decode_frame(frame) for peer, frame in core.take_output().frames}


def forge_frame(sender, to, **fields):
    return encode_frame(decode_frame(sender.build_greeting(to))._replace(**fields))


def count_sends(core, to):
    return next(count for count in range(400) if not core.send(b"", to))


def raises(kind, text):
    return pytest.raises(kind, match=f"^{re.escape(text)}$")


class TestArguments:
    @pytest.mark.parametrize(
        ("name", "values", "text"),
        [
            ("processes", (1, 0, 1001, 3.0, "3"), "a group has 2 to 1000 processes, not {!r}"),
            ("me", (0, -1, 4, True, "1"), "me={!r}: give one of the processes 1 to 3"),
            ("limit", (0, -1, 2.0, True), "limit={!r}: give a whole number, at least 1"),
            ("resend_after", (0, -0.5, "1"), "resend_after={!r}: give a positive number of seconds, or None"),
        ],
    )
    def test_a_number_outside_its_range_is_refused(self, name, values, text):
        for value in values:
            with raises(SetupError, text.format(value)):
                start(**{name: value})

    def test_the_ends_of_the_ranges_are_accepted(self):
        assert start(me=2, processes=2, limit=1, resend_after=1).send(b"").to == {1}
        core = start(me=1000, processes=1000, resend_after=0.001)
        assert core.send(b"").to == set(core.unacknowledged()) == set(range(1, 1000))
        assert list(take_frames(core)) == list(range(1, 1000))

    def test_the_description_says_whether_messages_may_go_to_their_sender(self):
        assert start().description == "Null() for 3 processes"
        assert start(self_addressed=True).description == "Null() for 3 processes, with self-addressed messages"

    def test_a_payload_is_copied_to_bytes_and_may_have_the_largest_size(self):
        core = start()
        payloads = [core.send(kind(b"text")).payload for kind in (bytearray, memoryview)]
        assert payloads == [b"text"] * 2 and set(map(type, payloads)) == {bytes}
        assert core.send(bytes(MAX_PAYLOAD_BYTES), 2)

    def test_destinations_become_a_set(self):
        assert [start().require_destinations(to) for to in (None, 3, [2])] == [{2, 3}, {3}, {2}]


class TestOutput:
    def test_sends_and_deliveries_are_reported_once_in_their_order(self):
        one, two = start_pair()
        assert one.take_output() == ({}, [], [], []) and not two.knows_a_peer
        sent = [two.send(b"a", 3)]
        one.send(b"b")
        (packet,) = (frame := take_frames(one)[2]).packets
        two.receive(bytearray(encode_frame(frame)))
        sent.append(two.send(b"c", 3))
        assert sent == [Sent(2, 1, {3}, b"a", 1), Sent(2, 2, {3}, b"c", 3)] and two.knows_a_peer
        delivery = Delivery(1, 1, {2, 3}, b"b", 2, 1)
        assert two.take_output(()) == ({}, [], [delivery], [sent[0], delivery, sent[1]])
        assert two.take_output(()) == ({}, [], [], [])
        assert one.statistics == (1, 0, 2, 2 * len(packet)) and two.statistics[:3] == (2, 1, 2)

    def test_frames_wait_until_their_peer_is_reachable(self):
        core = start()
        core.send(b"")
        assert [[peer for peer, _ in core.take_output(peers).frames] for peers in ([3], None, None)] == [[3], [2], []]

    def test_a_node_is_flushed_when_all_is_transmitted_and_acknowledged(self):
        one, two = start_pair()
        assert one.is_flushed and not one.needs_tick
        one.send(b"", 2), one.send(b"", 2)
        assert one.unacknowledged() == {2: 2} and not one.is_flushed and one.needs_tick
        pass_frames(one, two), pass_frames(two, one)
        assert one.unacknowledged() == {} and one.is_flushed and not one.needs_tick
        keeper = start(Keeper)
        keeper.send(b"")
        assert keeper.unacknowledged() == {} and not keeper.is_flushed

    def test_a_packet_is_resent_on_request_or_after_its_time(self):
        core = start(resend_after=2)
        core.send(b"")
        frames = take_frames(core)
        core.resend(3)
        assert take_frames(core) == {3: frames[3]}
        assert [core.tick(now) or take_frames(core) for now in (10, 11.5, 12)] == [{}, {}, frames]

    def test_a_send_takes_the_steps_that_it_makes_possible(self):
        core = start(self_addressed=True)
        core.send(b"own", 1)
        assert [each.payload for each in core.take_output().deliveries] == [b"own"]
        core = start(Gossip)
        core.send(b"")
        assert core.statistics.packets >= 1

    @pytest.mark.parametrize(
        ("channel", "direct", "numbers"),
        [
            ("unordered", True, [2, 1]),
            ("unordered", False, [2, 1]),
            ("fifo", True, [2, 1]),
            ("fifo", False, [2, 1]),
            ("fifo-arrival", True, [2, 1]),
            ("fifo-arrival", False, []),
            ("fifo-delivery", True, []),
            ("fifo-delivery", False, []),
        ],
    )
    def test_the_channel_decides_whether_a_packet_passes_a_refused_one(self, channel, direct, numbers):
        one, two = start_pair(type("Mine", (SecondFirst,), {"channel": channel, "direct": direct, "version": 1}))
        one.send(b""), one.send(b"")
        pass_frames(one, two)
        assert [each.number for each in two.take_output().deliveries] == numbers


class TestWaiting:
    def test_messages_behind_a_refused_one_are_queued_and_those_for_others_are_left_out(self):
        class ViaTwo(Deaf):
            def send(self, state, message):
                return Step(state, [Packet(state.j, 2, message, None)])

        one, two = start_pair(ViaTwo)
        for to in (2, 3, 2, None):
            one.send(b"", to)
        pass_frames(one, two)
        assert two.waiting() == [Waiting(1, 1, {2}, "refused"), Waiting(1, 3, {2}, "queued"), (1, 4, {2, 3}, "queued")]

    def test_a_message_in_several_signals_is_listed_once_at_its_first_place(self):
        class Twice(Deaf):
            def send(self, state, message):
                return Step(state, [Signal(state.j, 2, message)] * 2)

            def signal(self, state, signal):
                return Step(state) if signal.sender == 3 and signal.control.number == 1 else None

        one, two, three = (start(Twice, me) for me in (1, 2, 3))
        for sender in (three, three, one):
            sender.send(b"", 2)
            pass_frames(sender, two)
        assert two.waiting() == [(1, 1, {2}, "refused"), (3, 1, {2}, "buffered"), (3, 2, {2}, "refused")]

    def test_a_buffered_message_is_listed_once_although_another_packet_with_it_is_refused(self):
        class Repeating(Deaf):
            def send(self, state, message):
                return Step(state, [Signal(state.j, 2, message), Packet(state.j, 2, message, None)])

            def signal(self, state, signal):
                return Step(state)

        one, two = start_pair(Repeating)
        one.send(b"", 2)
        pass_frames(one, two)
        assert two.waiting() == [(1, 1, {2}, "buffered")]


class TestLimits:
    @pytest.mark.parametrize(("model", "to_others"), [(Null, 3), (Indirect, 0)])
    @pytest.mark.parametrize(("me", "full", "other"), [(2, 1, 3), (2, 3, 1)])
    def test_a_full_link_stops_other_sends_only_if_the_model_is_not_direct(self, model, to_others, me, full, other):
        core = start(model, me, limit=3)
        assert count_sends(core, full) == 3
        assert (
            core.explain_wait(full)
            == f"process {full} is absent or slow: 3 packets are on their way to it or wait there"
        )
        assert take_frames(core)[full].is_busy == (model is Indirect)
        assert count_sends(core, other) == to_others

    def test_a_busy_peer_stops_sends_until_it_says_otherwise(self):
        one, two = start_pair()
        one.receive(forge_frame(two, 1, is_busy=True))
        assert one.send(b"", 2) is None
        assert one.explain_wait(2) == "process 2 has reached a limit, and asks for no new messages"
        one.receive(two.build_greeting(1))
        assert one.send(b"", 2)

    @pytest.mark.parametrize("model", [Null, Indirect])
    def test_a_full_inbox_stops_only_the_sends_to_oneself(self, model):
        core = start(model, limit=3, self_addressed=True)
        assert count_sends(core, 1) == 3
        assert core.explain_wait(1) == "3 deliveries of this node are not read or not confirmed"
        assert core.send(b"", 2)
        core.take_output()
        assert count_sends(core, 1) == 3

    @pytest.mark.parametrize(("limit", "kept"), [(1, 1), (3, 3), (100, 64)])
    def test_a_model_may_keep_only_a_few_messages(self, limit, kept):
        core = start(Keeper, limit=limit)
        assert count_sends(core, 2) == kept
        assert core.explain_wait(2) == f"the algorithm has not yet transmitted the last {kept} messages"

    def test_without_a_limit_the_algorithm_is_the_reason(self):
        core = start(Nagging)
        assert core.send(b"") is None and core.explain_wait() == "the algorithm does not let this process send now"

    @pytest.mark.parametrize(
        ("model", "options", "released", "is_busy"),
        [
            (Null, {}, 2, False),
            (Null, {"confirms": True}, 0, False),
            (Null, {"stored": {}}, 0, False),
            (Null, {"stored": {}, "confirms": False}, 2, False),
            (Null, {"confirms": True, "limit": 3}, 2, False),
            (Indirect, {}, 2, False),
            (Indirect, {"confirms": True}, 0, True),
            (Hoarder, {"limit": 1}, 2, True),
            (Hoarder, {}, 2, True),
            (Hoarder, {"limit": 3}, 2, False),
            (Deaf, {}, 0, False),
        ],
    )
    def test_the_status_says_what_is_released_and_whether_the_node_is_busy(self, model, options, released, is_busy):
        one, two = start(model), start(model, 2, **{"limit": 2} | options)
        one.send(b""), one.send(b"")
        pass_frames(one, two)
        status = take_frames(two)[1]
        assert (status.received, status.released, status.is_busy) == (2, released, is_busy)


class TestDependencies:
    def test_a_send_depends_on_the_event_that_it_names(self):
        class Telling(Null):
            semantic = True

            def send(self, state, message):
                return [Step(state, [Packet(state.j, *message.dests, message, p)], depends_on=p) for p in range(9)]

        one, two = start_pair(Telling)
        first = two.send(b"", 3)
        one.send(b"", 2)
        pass_frames(one, two)
        (delivery,) = two.take_output(()).deliveries
        for event in (delivery, first, None):
            last = two.send(b"", 3, event)
        two.send(b"", 3, last), two.send(b"", 3)
        packets = [msgpack.unpackb(packet, strict_map_key=False)[1] for packet in take_frames(two)[3].packets]
        assert [control for _, control, _ in packets] == [0, 2, 1, 0, 5, 6]

    def test_an_event_of_another_node_or_of_the_future_is_refused(self):
        core = start("gk", 2)
        sent = core.send(b"")
        others = sent._replace(sender=1), sent._replace(sender=3), Delivery(1, 1, frozenset({3}), b"", 1, 1)
        for event in (*others, sent._replace(event=2), tuple(sent)):
            with raises(
                SetupError, "depends_on must be a delivery of this node, what its `send` has returned, or None"
            ):
                core.send(b"", depends_on=event)


class TestFailures:
    @pytest.mark.parametrize(("origin", "sender"), [(2, 3), (3, 2)])
    def test_a_frame_must_come_from_its_own_sender(self, origin, sender):
        core = start()
        with raises(FrameError, f"process {sender} passes on a frame of process {origin}"):
            core.receive(start(me=origin).build_greeting(1), sender)
        assert not core.knows_a_peer

    def test_a_sender_is_compared_by_value(self):
        core = start(processes=300)
        core.receive(start(me=300, processes=300).build_greeting(1), 300)
        assert core.knows_a_peer

    @pytest.mark.parametrize(
        ("fields", "answers"), [({}, []), ({"wants_status": True}, [2]), ({"packets": (b"packet",)}, [2])]
    )
    def test_a_peer_without_its_state_gets_an_answer_if_it_expects_one(self, fields, answers):
        core = start()
        core.receive(start(me=2, instance=5).build_greeting(1))
        for _ in range(2):
            with pytest.raises(PeerRefused):
                core.receive(forge_frame(start(me=2, instance=6), 1, **fields))
        assert list(take_frames(core)) == answers

    def test_only_the_second_failure_on_the_same_packet_stops_the_node(self):
        one, two = start_pair(Forgetful)
        one.send(b""), one.send(b"")
        low, high = (forge_frame(one, 2, packets=(packet,)) for packet in take_frames(one)[2].packets)
        for frame in (low, high, low):
            with pytest.raises(FrameError, match="the model fails on a packet of process 1: Forgetful delivers"):
                two.receive(frame)
            assert take_frames(two)[1].received == 0
        for call in (lambda: two.receive(low), two.take_output, lambda: two.receive(one.build_greeting(2))):
            with pytest.raises(AlgorithmError, match="Forgetful delivers"):
                call()

    @pytest.mark.parametrize("steps", [0, 1])
    def test_a_failure_in_an_internal_step_is_raised_with_the_next_output(self, steps):
        class Fragile(Nagging):
            def start(self, me, processes):
                return steps

            def internal(self, left):
                return Step(left - 1) if left else 1 / 0

        core = start(Fragile)
        if steps:
            core.take_output()
            core.tick(0)
        with pytest.raises(AlgorithmError, match=r"Fragile\.internal raised ZeroDivisionError"):
            core.take_output()


class TestStoredState:
    def test_only_what_has_changed_is_stored(self):
        one, two = start_pair("ks", stored={})
        assert [sorted(one.take_output().changes) for _ in range(2)] == [["node", "state"], []]
        one.send(b"", 2)
        changes, ((_, frame),), *_ = one.take_output()
        assert sorted(changes) == ["node", "out:2:1", "state"]
        two.receive(frame)
        pass_frames(two, one)
        changes = one.take_output().changes
        assert sorted(changes) == ["node", "out:2:1"] and changes["out:2:1"] is None

    def test_a_restart_keeps_counters_and_waiting_packets_and_stores_none_of_them_again(self):
        one, two = start_pair(Deaf, stored={})
        for _ in range(3):
            one.send(b"")
        two.send(b"")
        pass_frames(one, two)
        stored = two.take_output().changes
        assert [key for key in stored if key.startswith("held")] == ["held:1:1", "held:1:2", "held:1:3"]
        again = start(Deaf, 2, stored=stored)
        assert again.take_output().changes.keys() <= {"node", "state"}
        assert again.waiting() == two.waiting() and again.unacknowledged() == {1: 1, 3: 1} and again.knows_a_peer
        assert again.send(b"") == Sent(2, 2, {1, 3}, b"", 2)

    @pytest.mark.parametrize(
        ("fields", "text"),
        [
            ({"version": 0}, "has version 0, and this precede reads the versions up to 4"),
            ({"version": 5}, "has version 5, and this precede reads the versions up to 4"),
            ({"me": 1}, r"is that of process 1 of Null\(\) for 3 processes, but this is process 2 of Null"),
            ({"me": 3}, "is that of process 3 of"),
            ({"counters": 5}, r"is damaged \(TypeError"),
            ({"links": [[0] * 7]}, r"is damaged \(ValueError"),
        ],
    )
    def test_a_record_without_a_checksum_that_does_not_fit_is_refused(self, fields, text):
        stored = start(me=2, stored={}).take_output().changes
        record = msgpack.unpackb(stored["node"])
        released = {name: record[name] for name in ("description", "me", "instances", "counters", "links", "marks")}
        stored["node"] = msgpack.packb(released | {"version": 1} | fields)
        with pytest.raises(StorageError, match=f"^the stored state {text}"):
            start(me=2, stored=stored)
