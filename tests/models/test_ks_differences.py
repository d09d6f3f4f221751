"""Tests of KS that omits entries already sent on the same channel (Section 3.5, reading KS-8): single steps, scripted
runs, and small explorations with the reference explorer.

KS is Kshemkalyani and Singhal's algorithm. LOG holds entries ((sender, clock), destinations that may still lack the
message), and O_M is the part that travels on a packet. Under KS-8a a packet just omits entries that were sent before.
Under KS-8b, the default, it also lists removed entries, and the receiver rebuilds O_M. KS-8d is like KS-8a, but LOG
also drops entries that were sent on every channel. A later message to d covers an earlier one, whose entry then no
longer names d.
"""

from collections.abc import Iterable
from typing import Any

import pytest

from precede.models import Message, Packet, Step
from precede.models.ks_differences import Difference, KSDifferences
from tests.common.oracles.reference_explorer import explored
from tests.common.support.scripted_run import receive, run_script, send


def send_from_1(model: KSDifferences, state: Any, number: int, *dests: int) -> Step:
    step = model.send(state, Message(1, number, frozenset(dests)))
    assert isinstance(step, Step)
    return step


def contents(packet: Any) -> tuple[dict[tuple[int, int], set[int]], set[tuple[int, int]]]:
    """Return a packet's entries, without the initial ones, and the ids that it lists as removed."""
    entries, removed = packet.control
    return {st: set(D) for st, D in entries if st[1]}, set(removed)


def five_messages(model: KSDifferences) -> list[tuple[dict[tuple[int, int], set[int]], set[tuple[int, int]]]]:
    """Let P1 send to P2, P3, P3, P2 and P3, and return the contents of the five packets."""
    state, copies = model.start(1, 4), []
    for number, dests in enumerate([{2}, {3}, {3}, {2}, {3}], 1):
        step = send_from_1(model, state, number, *dests)
        state = step.state
        copies += [contents(packet) for packet in step.packets]
    return copies


def test_unchanged_entries_are_sent_only_once_on_each_channel() -> None:
    """P3 is sent the entry of 1.1 only once. Under KS-8b it is also told of its removal, after 1.4 has covered it."""
    nothing: set[tuple[int, int]] = set()
    first = [({}, nothing), ({(1, 1): {2}}, nothing), ({(1, 2): {3}}, nothing)]
    assert five_messages(KSDifferences(duplicates="a"))[:3] == first
    assert five_messages(KSDifferences())[:3] == first
    assert five_messages(KSDifferences(duplicates="a"))[4] == ({(1, 3): {3}, (1, 4): {2}}, nothing)
    assert five_messages(KSDifferences())[4] == ({(1, 3): {3}, (1, 4): {2}}, {(1, 1), (1, 2)})


def test_the_receiver_rebuilds_o_m() -> None:
    model = KSDifferences()
    sender, receiver, rebuilt = model.start(1, 4), model.start(3, 4), []
    for number, dests in enumerate([{2}, {3}, {3}, {2}, {3}], 1):
        step = send_from_1(model, sender, number, *dests)
        sender = step.state
        for packet in step.packets:
            if packet.to == 3:
                (after,) = as_step_list(model.receive(receiver, packet))  # type: ignore[arg-type]
                receiver = after.state
                rebuilt.append({st: set(D) for st, D in receiver.heard[0] if st[1]})
                assert receiver.heard[0] == sender.told[2]
    assert rebuilt == [{(1, 1): {2}}, {(1, 1): {2}, (1, 2): {3}}, {(1, 3): {3}, (1, 4): {2}}]


def as_step_list(steps: Step | Iterable[Step] | None) -> list[Step]:
    return [] if steps is None else [steps] if isinstance(steps, Step) else list(steps)


def test_ks_8d_drops_an_entry_once_it_was_sent_on_every_channel() -> None:
    """P3 sends to P1 and to P2. The entry of 1.2 travels on both packets, so under KS-8d it leaves LOG."""
    log, logs = frozenset({((1, 1), frozenset({2})), ((1, 2), frozenset({3}))}), {}
    for letter in "abd":
        model = KSDifferences(duplicates=letter)
        state = model.start(3, 3)
        state = state._replace(ks=state.ks._replace(LOG=log))
        for number, to in ((1, 1), (2, 2)):
            step = model.send(state, Message(3, number, frozenset({to})))
            assert isinstance(step, Step)
            state = step.state
        logs[letter] = {st for st, _ in state.ks.LOG if st[0] == 1}
    assert logs == {"a": {(1, 2)}, "b": {(1, 2)}, "d": set()}


def test_ks_8d_remembers_which_entries_were_sent() -> None:
    """The entry of 1.2 is put back into LOG after it was sent on every channel. The next send drops it again."""
    model, entry = KSDifferences(duplicates="d"), ((1, 2), frozenset({3}))
    state = model.start(3, 3)
    for number, (to, log) in enumerate([(1, {entry}), (2, {entry}), (1, set()), (2, {entry})], 1):
        state = state._replace(ks=state.ks._replace(LOG=state.ks.LOG | log))
        step = model.send(state, Message(3, number, frozenset({to})))
        assert isinstance(step, Step)
        state = step.state
        assert (entry in state.ks.LOG) == (number == 1)


def test_sizes_count_entries_and_removed_ids() -> None:
    control = Difference(frozenset({((1, 1), frozenset({2, 3}))}), frozenset({(2, 1)}))
    packet = Packet(4, 1, Message(4, 1, frozenset({1})), control)
    assert (KSDifferences().control_units(packet), KSDifferences().control_bytes(packet)) == (2 + 1, (6 + 4) + 6)


ARRIVALS = {"fifo": (10521, 21750), "unordered": (16398, 38232)}
"""For each kind of channel, the numbers of states and transitions of KS when arrival and delivery are separate
steps."""


@pytest.mark.sample(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("letter", "channel", "counts", "violated"),
    [
        ("a", "fifo", ARRIVALS["fifo"], {"Minimality": 5, "MissingInState": 5}),
        ("b", "fifo", ARRIVALS["fifo"], {}),
        ("b", "unordered", (17133, 35514), {"Delivery": 4, "NoNeedlessDelay": 4}),
        ("d", "fifo", ARRIVALS["fifo"], {"Minimality": 5, "MissingInState": 5}),
    ],
)
def test_only_ks_8b_on_fifo_channels_violates_no_property(
    letter: str, channel: str, counts: tuple[int, int], violated: dict[str, int]
) -> None:
    """KS-8c is KS-8b on channels that are not FIFO. The violations of Minimality concern the stored log."""
    found = explored(KSDifferences(duplicates=letter), channel=channel)
    assert ((len(found.states), found.transitions), found.violated) == (counts, violated)


OMISSION_SCRIPT = [
    send(1, 2),
    send(1, 3),
    send(1, 3),
    receive(3, 1, 2),
    receive(3, 1, 3),
    send(3, 2),
    receive(2, 3, 1),
]
"""Message 1.3 omits the entry of 1.1, which 1.2 has already carried. P3 takes the omission to mean that 1.1 is
delivered, so its message 3.1 overtakes 1.1 at P2."""


@pytest.mark.parametrize("letter", "ad")
def test_omitting_entries_without_removals_violates_causal_order(letter: str) -> None:
    """The script is a shortest counterexample: four unicasts on FIFO channels."""
    assert run_script(KSDifferences(duplicates=letter), *OMISSION_SCRIPT).wrong == {"CausalOrder"}


def test_differences_with_removals_keep_the_order() -> None:
    assert run_script(KSDifferences(), *OMISSION_SCRIPT).wrong == set()
