"""One link: sequence numbers, acknowledgements, the window, resending and restarts."""

import random
from itertools import islice

import pytest

from precede.checker.runtime.frames import BATCH_BYTES, Frame
from precede.checker.runtime.journal import Journal
from precede.checker.runtime.link import Counters, Link, weigh
from precede.runtime import StateLost

HEADER = (77, 1, 2, b"11112222")
SILENT = Frame(77, 2, 1, b"11112222", 0, 0, False, False, 0, 1, ())
"""A frame of the peer that says nothing."""


def make_packet(number):
    return str(number).encode().ljust((5, 4095, 5, 4096, 5, 5, 8192)[number % 7])


def count_weight(packets):
    return sum(len(range(0, len(packet) + 1, 4096)) for packet in packets)


class PlainLink:
    """The reference: it keeps all packets for ever, and computes every weight anew. It starts after `base` packets of
    weight 2 in each direction, and knows no batches."""

    def __init__(self, limit, resend_after, base):
        self.limit, self.resend_after, self.base = limit, resend_after, base
        self.sent, self.taken, self.early = [], [], {}
        self.acknowledged = self.transmitted = self.position = base
        self.released = self.peer_released = 2 * base
        self.told = (base, 2 * base, False)
        self.is_peer_busy = self.owes = self.asks = False
        self.is_verified, self.since, self.timeouts = True, None, 0
        self.large_resends = 0

    last = property(lambda self: self.base + len(self.sent))
    received = property(lambda self: self.base + len(self.taken))
    sent_weight = property(lambda self: 2 * self.base + count_weight(self.sent))
    received_weight = property(lambda self: 2 * self.base + count_weight(self.taken))
    unacknowledged = property(lambda self: self.last - self.acknowledged)
    is_full = property(lambda self: self.sent_weight >= self.peer_released + self.limit)

    @property
    def awaits_status(self):
        return self.is_peer_busy or bool(self.resend_after and (self.unacknowledged or self.is_full))

    def read_counters(self):
        sending = self.acknowledged, self.sent_weight, self.peer_released
        return Counters(*sending, self.received, self.received_weight, self.released, self.transmitted)

    def list_records(self):
        return {f"out:2:{n}": make_packet(n) for n in range(self.acknowledged + 1, self.last + 1)}

    def receive(self, frame):
        self.is_verified, self.is_peer_busy, self.large_resends = True, frame.is_busy, 0
        self.peer_released = sorted([self.peer_released, frame.released, self.sent_weight])[1]
        self.owes = bool(self.owes or frame.wants_status or frame.packets)
        if frame.received > self.acknowledged:
            self.acknowledged, self.since, self.timeouts = frame.received, None, 0
            self.position = max(self.position, self.acknowledged)
        before = len(self.taken)
        for number, packet in enumerate(frame.packets, frame.first):
            if number == self.received + 1:
                self.taken.append(packet)
            elif count_weight(self.early.values()) < self.limit:
                self.early[number] = packet
            self.early = {n: each for n, each in self.early.items() if n > self.received}
        while packet := self.early.pop(self.received + 1, None):
            self.taken.append(packet)
        return self.taken[before:]

    def resend(self):
        self.position, self.asks = self.acknowledged, True

    def tick(self, now):
        if not self.awaits_status:
            self.since, self.timeouts = None, 0
        elif self.since is None:
            self.since = now
        elif now - self.since >= (self.resend_after or 0.5) * min(2**self.timeouts, 16):
            self.since, self.timeouts, self.asks = now, self.timeouts + 1, True
            if self.resend_after:
                self.resend()
                backlog = self.list_records().values()
                self.large_resends += len(backlog) > 16 or len(b"".join(backlog)) >= 4096
                self.is_verified &= self.large_resends < 2

    def take_frames(self, is_busy):
        """Return the numbers of the packets to transmit, and the frame to transmit if there are none."""
        status, frames = (self.received, self.released, is_busy), []
        numbers = list(range(self.position + 1, self.last + 1)) if self.is_verified else []
        if numbers:
            self.position = self.transmitted = self.last
        elif self.owes or self.asks or status != self.told:
            frames = [Frame(*HEADER, *status, self.asks, self.acknowledged, 1, ())]
        self.told, self.owes, self.asks = status, False, False
        return numbers, frames

    def restart(self):
        self.resend()
        self.early, self.told = {}, (self.received, self.released, False)
        self.is_verified = self.is_peer_busy = self.owes = False
        self.since, self.timeouts, self.large_resends = None, 0, 0


def draw_frame(draw, plain):
    first = max(1, plain.received + draw.randint(-2, 5))
    return SILENT._replace(
        received=draw.randint(max(0, plain.acknowledged - 2), plain.transmitted),
        released=max(0, plain.sent_weight + draw.randint(-12, 1)),
        is_busy=draw.random() < 0.15,
        wants_status=draw.random() < 0.3,
        acknowledged=max(0, plain.received - draw.randrange(3)),
        first=first,
        packets=tuple(map(make_packet, range(first, first + draw.choice([0, 0, 1, 1, 2, 3])))),
    )


def compare_frames(link, plain, is_busy):
    frames, (numbers, expected) = link.take_frames(HEADER, is_busy), plain.take_frames(is_busy)
    if numbers:
        assert [each for frame in frames for each in enumerate(frame.packets, frame.first)] == [
            (number, make_packet(number)) for number in numbers
        ]
        assert {frame[:9] for frame in frames} == {(*HEADER, *plain.told, False, plain.acknowledged)}
        assert all(frame.packets for frame in frames)
    else:
        assert frames == expected


@pytest.mark.parametrize("base", [0, 1000])
@pytest.mark.parametrize("resend_after", [None, 0.75])
@pytest.mark.parametrize("limit", [1, 4, 7])
def test_a_link_agrees_with_a_plain_reference(limit, resend_after, base):
    draw, now = random.Random(limit + base), 0.0
    for _ in range(8):
        journal, stored, saved = Journal(), {}, 0
        link, plain = Link(2, limit, resend_after, journal), PlainLink(limit, resend_after, base)
        for step in range(120):
            action = draw.choices(["add", "frame", "release", "resend", "tick", "take"], [4, 5, 1, 1, 6, 7])[0]
            if (base and not step) or draw.random() < 0.02:
                link, saved = Link(2, limit, resend_after, journal), plain.received
                link.restore(plain.read_counters(), stored | {"out:3:5000": b"to another peer"})
                plain.restart()
            elif action == "add":
                plain.sent.append(make_packet(plain.last + 1))
                link.enqueue(plain.sent[-1])
            elif action == "frame":
                link.read_status(frame := draw_frame(draw, plain))
                assert list(link.put_in_order(frame)) == plain.receive(frame)
            elif action == "release":
                held = draw.randint(0, plain.received_weight - plain.released)
                link.release(held)
                plain.released = plain.received_weight - held
            elif action == "resend":
                link.resend(), plain.resend()
            elif action == "tick":
                now += draw.choice([0.25, 0.25, 0.5, 0.75, 2])
                link.tick(now), plain.tick(now)
            else:
                compare_frames(link, plain, draw.random() < 0.2)
            stored = {key: record for key, record in (stored | journal.take()).items() if record}
            assert (link.read_counters(), stored) == (plain.read_counters(), plain.list_records())
            for name in ("unacknowledged", "is_full", "is_peer_busy", "awaits_status"):
                assert getattr(link, name) == getattr(plain, name), name
            greeting = Frame(*HEADER, saved, *plain.told[1:], False, plain.acknowledged, 1, ())
            assert link.build_greeting(HEADER) == greeting


def test_a_packet_weighs_one_more_for_each_full_four_kibibytes():
    assert [weigh(bytes(size)) for size in (0, 4095, 4096, 8191, 8192, 12288)] == [1, 1, 2, 2, 3, 4]


def test_a_new_link_has_nothing_to_say():
    link = Link(2, 5, 1, None)
    assert link.take_frames(HEADER, False) == [] and not link.awaits_status


@pytest.mark.parametrize(
    ("limit", "packets", "size", "is_congested"),
    [
        (3, 2, 1, False),
        (3, 3, 1, True),
        (3, 4, 1, True),
        (3, 2, 4096, False),
        (20, 15, 4096, False),
        (20, 16, 4096, True),
        (20, 19, 1, False),
    ],
)
def test_a_link_is_congested_if_it_is_full_of_many_unacknowledged_packets(limit, packets, size, is_congested):
    link = Link(2, limit, None, None)
    for _ in range(packets):
        link.enqueue(bytes(size))
    assert link.is_congested == is_congested


@pytest.mark.parametrize(
    ("sizes", "batches"),
    [
        ([100, BATCH_BYTES - 103], [2]),
        ([100, BATCH_BYTES - 102], [1, 1]),
        ([101, 1001, BATCH_BYTES - 1108, 0], [3, 1]),
        ([101, 1001, BATCH_BYTES - 1107, 0], [2, 2]),
        ([1, BATCH_BYTES + 1, 1, 1], [1, 1, 2]),
    ],
)
def test_packets_share_a_frame_while_they_fit_with_three_bytes_between_them(sizes, batches):
    link = Link(2, 100, None, None)
    for size in sizes:
        link.enqueue(bytes(size))
    frames = link.take_frames(HEADER, False)
    assert [len(frame.packets) for frame in frames] == batches
    assert [frame.first for frame in frames] == [1 + sum(batches[:index]) for index in range(len(batches))]


@pytest.mark.parametrize(("resend_after", "interval"), [(3, 3), (None, 0.5)])
def test_the_time_between_repeats_doubles_up_to_sixteen_times_and_starts_anew_after_progress(resend_after, interval):
    link = Link(2, 5, resend_after, None)
    for _ in range(3):
        link.enqueue(b"packet")
    link.take_frames(HEADER, False)

    def list_repeats(status, start):
        link.read_status(status)
        times = [start + step / 4 for step in range(64 * 4)]
        return [now - start for now in times if link.tick(now * interval) or link.take_frames(HEADER, False)]

    busy = SILENT._replace(is_busy=True)
    assert list_repeats(busy, 10) == list_repeats(busy._replace(received=1), 100) == [1, 3, 7, 15, 31, 47, 63]


@pytest.mark.parametrize("field", ["received", "acknowledged"])
def test_a_peer_that_remembers_one_packet_more_shows_that_the_state_is_old(field):
    link = Link(2, 5, None, None)
    link.enqueue(b"not yet transmitted")
    with pytest.raises(StateLost, match="process 2 remembers packets that the stored state of this node does not"):
        link.read_status(SILENT._replace(**{field: 1}))
    assert link.unacknowledged == 1


def test_a_packet_that_the_caller_rejects_can_come_again():
    link = Link(2, 5, None, None)
    first, second = SILENT._replace(packets=(b"a",)), SILENT._replace(first=2, packets=(b"b",))
    assert list(link.put_in_order(second)) == []
    assert (next(link.put_in_order(first)), link.received) == (b"a", 0)
    assert (list(islice(link.put_in_order(first), 2)), link.received) == ([b"a", b"b"], 1)
    assert (list(link.put_in_order(second)), link.received) == ([b"b"], 2)


def test_overtaking_packets_are_kept_only_up_to_the_limit():
    link = Link(2, 300, None, None)
    packets = tuple(str(number).encode() for number in range(1, 400))
    assert list(link.put_in_order(SILENT._replace(first=2, packets=packets[1:]))) == []
    assert tuple(link.put_in_order(SILENT._replace(packets=packets[:1]))) == packets[:301]
