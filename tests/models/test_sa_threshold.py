"""Tests of the threshold K of SA (Sanchez and Alvarez), the number of non-zero matrix entries above which a process
sends extra messages: which values work, how large matrices get, and when extra messages never stop.

M[a][b] = x means that b must first deliver x messages of a; DELIV counts those deliveries. An extra message takes one
column, the victim, to its process, after which the sender needs only one entry there. K defaults to n + 1. The keyword
arguments of `SA` select readings; models/sa.py describes them.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.models import Message, Model, Packet, Signal, Step, Steps
from precede.models.sa import SA, SAState
from precede.models.sa_matrix import Matrix, Vector, entries
from tests.common.oracles.reference_explorer import ReferenceExplorer, ReferenceState, StateGraph, Transit, explored


def as_step_list(steps: Steps) -> list[Step]:
    return [steps] if isinstance(steps, Step) else list(steps or ())


def in_transit(found: StateGraph) -> set[Packet | Signal]:
    """Return all packets and extra messages that are in transit in some reachable state."""
    transits = {item for state in found.states for item, _ in state.network}
    return {transit.packet for transit in transits if isinstance(transit, Transit)}


def columns_of(M: Matrix) -> dict[int, Vector]:
    return {i: tuple(row[i - 1] for row in M) for i in range(1, len(M) + 1)}


@pytest.mark.sample(3)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("readings", "stored", "attached"),
    [
        ({"K": 9}, 4, 3),
        ({"K": 3}, 3, 3),
        ({"K": 2}, 2, 2),
        ({"K": 1}, 2, 2),
        ({"K": 3, "exceeded": "b"}, 2, 2),
        ({"K": 2, "exceeded": "b"}, 2, 2),
        ({"K": 2, "checked": "b"}, 3, 2),
        ({"K": 2, "checked": "c"}, 4, 3),
        ({"K": 2, "checked": "d"}, 4, 2),
    ],
    ids=str,
)
def test_the_largest_stored_and_attached_matrices_have_the_expected_sizes(
    readings: dict[str, Any], stored: int, attached: int
) -> None:
    """K = n - 1 can be met, because a process's own column is zero. A smaller K cannot."""
    found = explored(SA(**readings), processes=3, sends=3)
    carried = {entries(packet.control) for packet in in_transit(found) if isinstance(packet, Packet)}
    assert max(entries(local.state.M) for state in found.states for local in state.locals) == stored
    assert max(carried) == attached


def test_a_repetition_that_would_not_end_is_broken_off() -> None:
    """With K = n - 2, sending a column of one entry does not reduce the number of entries, so the loop must stop."""
    state = SAState(1, ((0, 1, 1), (0, 0, 0), (0, 0, 0)), (0, 0, 0))
    model = SA(K=1, single="b")
    assert list(model.cleared(1, state.M, "send")) == [(((0, 2, 1), (0, 0, 0), (0, 0, 0)), (Signal(1, 2, (1, 0, 0)),))]
    assert list(SA(K=1).cleared(1, state.M, "send")) == [(state.M, ())]
    assert list(SA(K=2, single="b").cleared(1, state.M, "send")) == [(state.M, ())]


def test_the_own_column_is_replaced_only_where_that_is_allowed() -> None:
    """After a message to itself, a process has an entry in its own column (SA-8b). That column can be the victim only
    under SA-11own, variant b."""
    M = ((1, 1), (0, 0))
    assert SA(K=1, single="b", own_column="b").victims(1, M) == [2]
    assert SA(K=1, single="b", own_column="b", own_victim="b").victims(1, M) == [1]


def test_extra_messages_for_columns_of_one_entry_delay_needlessly_after_three_steps() -> None:
    assert explored(SA(K=1, single="b"), processes=3, sends=2).violated == {"NoNeedlessDelay": 3}


@dataclass(frozen=True)
class OwnThresholds(SA):
    """Every process has another K."""

    first: int = 1

    def threshold(self, i: int, n: int) -> int:
        return self.first + i


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.parametrize("first", [0, 1])
def test_processes_may_have_different_thresholds(first: int) -> None:
    """Different thresholds cause at most needless delays. That answers the paper's open question C-SA-FW3 at this
    bound."""
    assert set(explored(OwnThresholds(first=first), processes=3, sends=3).violated) <= {"NoNeedlessDelay"}


def run_script(model: Model, script: list[tuple[Any, ...]], **bounds: Any) -> tuple[ReferenceState, set[str]]:
    """Run a script of sends (process, destinations) and receipts (process, sender, number). Return the final state and
    the properties that the last step violates. Raises ValueError if a step is not enabled."""
    within = Bounds(**({"processes": 4, "sends": 9} | bounds))
    naive = ReferenceExplorer(model, within)
    state = naive.initial
    wrong: set[str] = set()
    for event in script:
        ((state, wrong),) = [
            (after, wrong) for action, after, wrong in naive.steps(state) if script_event(action) == event
        ]
    return state, wrong


def script_event(action: Any) -> tuple[Any, ...]:
    if action[0] == "send":
        return action[1], action[2]
    packet = action[1].packet
    return (packet.to, *packet.message[:2]) if isinstance(packet, Packet) else ()


def dest_set(*dests: int) -> frozenset[int]:
    return frozenset(dests)


EIGHT_ENTRIES_SCRIPT = [
    (4, dest_set(2, 3)),
    (1, dest_set(2, 3, 4)),
    (2, dest_set(1, 4)),
    (1, 2, 1),
    (4, 2, 1),
    (2, dest_set(3, 4)),
    (4, 2, 2),
    (3, dest_set(2, 4)),
    (4, 3, 1),
    (4, dest_set(1)),
    (1, 4, 2),
]
"""A run of four processes in which P1 has four entries and its last delivery adds four more."""


@pytest.mark.parametrize(("letter", "left"), [("a", 6), ("b", 4)])
def test_one_extra_message_does_not_meet_the_limit(letter: str, left: int) -> None:
    """With K = 5, a single extra message (SA-3a) leaves six entries, and the next user message carries them all."""
    state, _ = run_script(SA(repeated=letter), EIGHT_ENTRIES_SCRIPT)
    assert entries(state.locals[0].state.M) == left
    after, _ = run_script(SA(repeated=letter), [*EIGHT_ENTRIES_SCRIPT, (1, dest_set(2))])
    new = {item for item, _ in after.network} - {item for item, _ in state.network}
    (packet,) = [t.packet for t in new if isinstance(t, Transit) and isinstance(t.packet, Packet)]
    assert entries(packet.control) == left


RELAYED_SCRIPT = [
    (1, dest_set(2)),
    (3, dest_set(2)),
    (3, dest_set(1)),
    (1, 3, 2),
    (1, dest_set(4)),
    (4, 1, 2),
    (4, dest_set(2)),
    (2, 1, 1),
    (2, 4, 1),
]
"""P1's extra message to P2 takes over the wait for 3.1. If it is not counted, 4.1 waits only for 1.1, and overtakes 3.1
at P2."""


@pytest.mark.parametrize("channel", ["unordered", "fifo", "fifo-delivery"])
@pytest.mark.parametrize("letter", ["b", "d"])
def test_extra_messages_that_do_not_count_lose_causal_order_with_any_channel(letter: str, channel: str) -> None:
    """SA-6b and SA-6d do not count extra messages in M. With three processes FIFO channels hide the error; with four
    they do not. Under the default reading the script's last receipt is not enabled."""
    _, wrong = run_script(SA(K=1, extras_counted=letter), RELAYED_SCRIPT, channel=channel, dests="unicast")
    assert wrong == {"CausalOrder"}
    with pytest.raises(ValueError, match="not enough values"):
        run_script(SA(K=1), RELAYED_SCRIPT, channel=channel, dests="unicast")


Relative = tuple[int | None, ...]


def normalize_state(states: list[SAState], network: list[Packet | Signal]) -> object:
    """Return the state with counts relative to the deliveries. States with the same result behave alike."""

    def relative(b: int, column: Vector) -> Relative:
        return tuple(x - states[b - 1].DELIV[k] if x else None for k, x in enumerate(column))

    matrices = [[relative(b, column) for b, column in columns_of(s.M).items()] for s in states]
    carried = [[relative(b, column) for b, column in columns_of(q.control).items()] for q in network]
    return repr((matrices, [(q.sender, q.to, type(q), c) for q, c in zip(network, carried, strict=True)]))


def after_broadcasts(model: Model, n: int) -> tuple[list[Any], list[Any]]:
    """The states and what is in transit when each of n processes has sent a message to all others."""
    states, network = [model.start(i, n) for i in range(1, n + 1)], []
    for i in range(1, n + 1):
        (step,) = as_step_list(model.send(states[i - 1], Message(i, 1, frozenset(range(1, n + 1)) - {i})))
        states[i - 1] = step.state
        network += step.packets
    return states, network


def run_receipts(model: Model, states: list[Any], network: list[Any]) -> Iterator[list[Any]]:
    """Repeatedly receive the oldest receivable packet, updating `states`. Yield the packets in transit before each
    receipt and at the end."""
    while True:
        yield network
        taken = next(((q, steps[0]) for q in network if (steps := receive_steps(model, states[q.to - 1], q))), None)
        if taken is None:
            return
        q, step = taken
        states[q.to - 1] = step.state
        network = [other for other in network if other is not q] + list(step.packets)


def receive_steps(model: Model, state: Any, q: Packet | Signal) -> list[Step]:
    return as_step_list(model.receive(state, q) if isinstance(q, Packet) else model.signal(state, q))


MERGING = {"carried": "b", "extras_merged": "b"}


def test_merged_extra_messages_may_go_on_for_ever() -> None:
    """If extra messages carry the whole matrix and are merged (SA-13b, SA-7b), they can cause each other for ever.
    After three broadcasts with K = 2, receipt 29 returns to the state after receipt 11."""
    model = SA(K=2, **MERGING)
    states, network = after_broadcasts(model, 3)
    seen: dict[object, int] = {}
    for number, now in enumerate(run_receipts(model, states, network)):
        if (here := normalize_state(states, now)) in seen:
            break
        seen[here] = number
    assert (seen[here], number) == (11, 29)
    assert all(isinstance(q, Signal) for q in now)


def test_merged_extra_messages_multiply_at_k_n_plus_1() -> None:
    """With four processes and the default K, merged extra messages multiply throughout 800 receipts. If they carry only
    a column, the run ends."""
    model = SA(**MERGING)
    numbers = [len(now) for now, _ in zip(run_receipts(model, *after_broadcasts(model, 4)), range(801), strict=False)]
    assert [numbers[k] for k in (0, 100, 200, 400, 800)] == [12, 26, 36, 53, 84]
    column_only = SA(extras_merged="b")
    followed_up = list(run_receipts(column_only, *after_broadcasts(column_only, 4)))
    assert (len(followed_up) - 1, followed_up[-1]) == (12 + 8, [])
