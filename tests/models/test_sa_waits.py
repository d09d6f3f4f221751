"""Tests of needless waits in SA (Sanchez and Alvarez): a user message can wait only for extra messages, each of which
waits for the next. Such chains have no bound on their length (SA-18).

A process whose matrix of delivery constraints has more than K non-zero entries sends one column away in an extra
(control) message. DELIV counts the deliveries from each sender.
"""

from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.scenario import load_scenario, scripted_bounds
from precede.checker.core.semantics.local_steps import is_deliverable
from precede.checker.papers.properties.sa import carried_column
from precede.checker.search.explicit.explore import explore
from precede.models import Packet, Signal
from precede.models.sa import SA
from precede.models.sa_witness import SAWitness
from tests.common.oracles.reference_explorer import ReferenceState, Transit, explored
from tests.common.support.scripted_run import receive, run_script, send


def chain_lengths(state: ReferenceState) -> Iterator[int]:
    """For each user message that has to wait although causal order would allow its delivery: how many extra messages,
    each waiting for the next one at the same process, it waits for."""
    for p, local in enumerate(state.locals, 1):
        to_p = [t for t, _ in state.network if isinstance(t, Transit) and t.packet.to == p]
        delivered = local.state.DELIV  # type: ignore[attr-defined]
        for t in to_p:
            if isinstance(t.packet, Packet) and t.sent and is_deliverable(t.sent, local.past, p):
                yield longest_chain(t, to_p, delivered)


def longest_chain(t: Transit, to_p: list[Transit], delivered: tuple[int, ...]) -> int:
    """Return the length of the longest chain of extra messages in `to_p` that `t` waits for, each waiting for the
    next."""
    column = carried_column(t.packet)
    if all(x <= y for x, y in zip(column, delivered, strict=True)):
        return 0
    extras = [x for x in to_p if isinstance(x.packet, Signal) and requires_extra(column, x)]
    return max((1 + longest_chain(x, to_p, delivered) for x in extras), default=0)


def requires_extra(column: tuple[int, ...], extra: Transit) -> bool:
    """Return whether the count in `column` for the extra message's sender includes that message."""
    k = extra.packet.sender - 1
    return column[k] >= carried_column(extra.packet)[k] + 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bounds", "states"),
    [({"sends": 3}, {1: 66}), ({"sends": 4, "dests": "unicast"}, {})],
    ids=str,
)
def test_at_small_bounds_a_message_waits_for_at_most_one_extra_message(
    bounds: dict[str, Any], states: dict[int, int]
) -> None:
    """`states` maps a chain length to the number of states whose longest chain has that length."""
    found = explored(SA(K=2), processes=3, **bounds)
    assert Counter(most for state in found.states if (most := max(chain_lengths(state), default=0))) == states


def chain_script(length: int) -> tuple[Any, ...]:
    """Return a run that builds a chain of `length` extra messages to P3. P1 and P2 send to P3, then to each other in
    turn. Each delivery causes an extra message to P3 that waits for the previous one. Finally one of them sends to P3,
    which receives only the first two user messages."""
    script = [send(2, 3), send(2, 1), receive(1, 2, 2), send(1, 3), send(1, 2), receive(2, 1, 2)]
    number, sender, other = {1: 2, 2: 2}, 2, 1
    for _ in range(length - 1):
        number[sender] += 1
        script += [send(sender, other), receive(other, sender, number[sender])]
        sender, other = other, sender
    return (*script, send(sender, 3), receive(3, 2, 1), receive(3, 1, 1))


@pytest.mark.parametrize("length", range(1, 7))
def test_chains_of_waits_have_no_bound(length: int) -> None:
    """Each further user message makes the chain one longer."""
    script = chain_script(length)
    state = run_script(SA(K=2), *script, processes=3, sends=length + 5).state
    assert max(chain_lengths(state)) == length


@pytest.mark.parametrize("length", [1, 2])
def test_nothing_waits_needlessly_without_extra_messages(length: int) -> None:
    """K = 9 is never exceeded by three processes, so no extra message is sent."""
    assert max(chain_lengths(run_script(SA(K=9), *chain_script(length), processes=3, sends=length + 5).state)) == 0


SCENARIO = Path(__file__).parents[2] / "checker" / "papers" / "scenarios" / "SA-18.txt"


@pytest.mark.parametrize(("K", "longest"), [(2, 3), (9, 0)])
def test_the_claims_about_chains_say_the_same(K: int, longest: int) -> None:
    """C-SA-18-n says that no chain is longer than n. With K = 2 the stored scenario has a chain of three."""
    model = SAWitness(K=K)
    scenario = load_scenario(SCENARIO)
    bounds = scripted_bounds(scenario, Bounds())
    properties = select_properties([f"C-SA-18-{length}" for length in range(4)], model)
    calls = ModelCalls(LoadedModel("model", model, {}, True), bounds)
    result = explore(calls, bounds, properties, scenario=scenario)
    assert [p.verdict for p in result.properties] == ["violated"] * longest + ["holds"] * (4 - longest)
