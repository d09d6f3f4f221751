"""What a core refuses as foreign or damaged, and what it spares an absent peer."""

import pytest

from precede.runtime import Core, PeerRefused, StorageError
from tests.common.support.cores import Group


def take_frames(core):
    return [frame for _, frame in core.take_output().frames]


@pytest.mark.parametrize("earlier_name", [None, "march"])
def test_a_frame_of_an_earlier_life_is_refused_and_does_no_harm(earlier_name):
    earlier = Core("ks", me=1, processes=2, group=earlier_name)
    ann, bob = (Core("ks", me=me, processes=2, group="april") for me in (1, 2))
    earlier.send(b"old"), ann.send(b"new")
    with pytest.raises(PeerRefused, match='in the group "april"'):
        bob.receive(*take_frames(earlier))
    bob.receive(*take_frames(ann))
    assert [each.payload for each in bob.take_output().deliveries] == [b"new"]


def test_a_large_backlog_is_resent_once_and_then_only_when_the_peer_answers():
    ann, bob = (Core("ks", me=me, processes=2) for me in (1, 2))
    for _ in range(20):
        ann.send(bytes(1000))
    take_frames(ann)
    repeats = [frame for tick in range(240) for frame in ann.tick(tick / 4) or take_frames(ann)]
    assert [len(frame) > 100 for frame in repeats] == [True] + [False] * 20
    bob.receive(repeats[-1]), ann.receive(*take_frames(bob)), bob.receive(*take_frames(ann))
    assert bob.statistics.deliveries == 20


def test_every_changed_byte_and_every_missing_or_renamed_record_is_noticed():
    group = Group("ks", durable=True)
    group.send(1), group.pass_frames(1, 2), group.send(2), group.pass_frames(2, 3), group.send(3)
    disk = group.disks[3]
    assert sorted(disk) == ["held:2:1", "node", "out:1:1", "out:2:1", "state"]
    for key, record in disk.items():
        others = {name: value for name, value in disk.items() if name != key}
        flipped = (record[:at] + bytes([record[at] ^ 3]) + record[at + 1 :] for at in range(len(record)))
        for damaged in (others, others | {f"{key}0": record}, *(others | {key: each} for each in flipped)):
            with pytest.raises(StorageError):
                Core("ks", me=3, processes=3, stored=damaged)
