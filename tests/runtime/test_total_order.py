"""After a death, the survivors of a model with a total order deliver in one order, or stop with an error."""

from itertools import combinations, count

import pytest

from precede.checker.runtime import epoch, total_order
from precede.runtime import StateLost
from tests.common.support.cores import Group

SENDS = 5


def find_disorder(group, survivors):
    """The oracle: return two members that have delivered their common messages in different orders, if any."""
    orders = {member: [each.payload for each in group.deliveries[member]] for member in survivors}
    for one, other in combinations(survivors, 2):
        if [m for m in orders[one] if m in orders[other]] != [m for m in orders[other] if m in orders[one]]:
            return one, other
    return None


def find_early(group, survivors):
    """Return a message that a survivor has delivered before one that its sender had sent or delivered earlier."""
    for sender, history in group.histories.items():
        ids = [event[1] for event in history]
        for cause, effect in combinations(range(len(ids)), 2):
            for member in survivors if history[effect][0] == "send" else ():
                got = [each[:2] for each in group.deliveries[member]]
                if ids[cause] in got and ids[effect] in got[: got.index(ids[cause])]:
                    return sender, ids[effect]
    return None


def take_steps(model, seed, steps, processes=4, is_broadcast=True):
    """Return a group after so many sends and receipts of single frames; None if its run is shorter."""
    group = Group(model, processes, durable=True, seed=seed, self_addressed=True)
    sends, draw = SENDS, group.random
    for _ in range(steps):
        if sends and (not group.frames or draw.random() < 0.3):
            sender, sends = draw.choice(group.members), sends - 1
            group.send(sender, group.members if is_broadcast else group.choose_destinations(sender))
        elif group.frames:
            _, to, frame = group.frames.pop(draw.randrange(len(group.frames)))
            group.cores[to].receive(frame)
            group.collect(to)
        else:
            return None
    return group


def remove(group, *dead, rounds=20):
    survivors = [member for member in group.members if member not in dead]
    for member in survivors:
        group.cores[member].change_members(survivors, epoch=2)
        group.collect(member)
    lost = [(a, b) for a in group.members for b in group.members if a in dead or b in dead]
    group.run_until_quiet(without=lost, rounds=rounds)
    return survivors


def list_deaths(model, seed, is_broadcast=True):
    """Yield the group and its survivors after a death at each step of one run. One of them restarts just before."""
    for steps in count(1):
        if not (group := take_steps(model, seed, steps, is_broadcast=is_broadcast)):
            return
        dead = 1 + (seed + steps) % 4
        group.start(1 + dead % 4)
        yield group, remove(group, dead)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize(
    ("model", "is_broadcast"),
    [("abcast", True), ("abcast", False), ("lamport", True), ("centralised", True), ("centralised", False)],
)
def test_the_survivors_of_a_death_at_any_step_deliver_in_one_order(model, is_broadcast, seed):
    for group, survivors in list_deaths(model, seed, is_broadcast):
        assert {group.cores[member].epoch for member in survivors} == {2}
        assert find_disorder(group, survivors) is None
        assert model == "abcast" or find_early(group, survivors) is None
        if is_broadcast:
            assert len({tuple(each.payload for each in group.deliveries[member]) for member in survivors}) == 1


@pytest.mark.slow
@pytest.mark.parametrize("model", ["abcast", "lamport", "centralised"])
def test_a_second_death_during_the_change_keeps_the_order(model):
    for seed in range(20):
        group = take_steps(model, seed, 12 + seed % 12, processes=5)
        remove(group, 1, rounds=seed % 5)
        if all(core.epoch == 1 for core in group.cores.values()):
            survivors = remove(group, 1, 2)
            assert find_disorder(group, survivors) is None and group.cores[3].epoch == 2


@pytest.mark.slow
def test_the_order_of_the_stamps_alone_would_differ(monkeypatch):
    monkeypatch.setattr(epoch, "sort_totally", lambda contents, *_: contents)
    assert any(find_disorder(*death) for seed in range(3) for death in list_deaths("centralised", seed))


def relay_to_2_only(**options):
    """The coordinator relays concurrent messages of 3 and of 2, in this order, and only 2 gets them."""
    group = Group("centralised", durable=True, self_addressed=True, **options)
    for sender in (3, 2):
        group.send(sender, group.members)
        group.pass_frames(sender, 1)
        group.pass_frames(1, 2)
    return group


def test_a_survivor_follows_the_order_that_another_has_begun():
    group = relay_to_2_only()
    remove(group, 1)
    assert [[each[:2] for each in group.deliveries[member]] for member in (2, 3)] == [[(3, 1), (2, 1)]] * 2


def test_a_survivor_stops_if_another_does_not_report_its_order():
    group = relay_to_2_only()
    group.cores[2]._epoch._log = None  # as in 0.16
    with pytest.raises(StateLost, match="has not reported its order"):
        remove(group, 1)
    assert group.deliveries[3] == []


def test_a_survivor_stops_if_another_has_forgotten_its_order(monkeypatch):
    monkeypatch.setattr(total_order, "MAX_LOGGED", 1)
    group = relay_to_2_only()
    group.send(1, 2)
    group.pass_frames(1, 2)
    with pytest.raises(StateLost, match="does not remember"):
        remove(group, 1)
    assert group.deliveries[3] == []
