"""Cross-check of `Run`, the step-by-step semantics, against the reference explorer, an independent naive search.

Along random walks of small toy models, both must have the same successor states and the same violations.
"""

import random
from collections import Counter
from copy import copy

import pytest

from precede.checker.core.result import Event, FaultEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.event_text import event_kind
from precede.checker.core.semantics.local_steps import LocalState as OwnLocal
from precede.checker.core.semantics.violations import is_violated_in_state
from precede.models import Model
from precede.models.gk import GK
from precede.models.ks_arrival import KSArrival
from tests.common.fixtures import toy_models as toys
from tests.common.oracles.reference_explorer import DOWN, Local, ReferenceExplorer, ReferenceState, Transit

WALKS = 4
MAX_STEPS = 14

FAULTY = {"duplicates": 1, "losses": 1, "crashes": 1, "restarts": 1}
SYSTEMS = [
    (toys.Ack(), {}),
    (toys.Ack(), {"channel": "fifo", **FAULTY}),
    (toys.Buffer(), {"dests": "broadcast", "sends": 4}),
    (toys.Buffer(eager=0), {"channel": "fifo-delivery", "sends": 4, "dests": "unicast", "duplicates": 2}),
    (toys.Buffer(eager=0), {"processes": 2, "dests": "unicast", "sends": 4, "crashes": 1, "restarts": 1}),
    (toys.TokenRing(), {"losses": 1}),
    (toys.Deaf(), {"channel": "fifo"}),
    (toys.Meeting(), {}),
    (toys.Meeting(), {"self_addressed": "network", "crashes": 1, "restarts": 1, "losses": 1}),
    (toys.Relay(), {"channel": "fifo", "duplicates": 1}),
    (toys.Views(), {"crashes": 1, "restarts": 1}),
    (toys.Counting(), {"sends": 5, "dests": "unicast", **FAULTY}),
    (toys.Counting(), {"channel": "fifo", "sends": 4, "crashes": 2, "restarts": 2}),
    (
        toys.Counting(),
        {"channel": "fifo-delivery", "dests": "groups", "groups": (frozenset({1, 2}), frozenset({2, 3}))},
    ),
    (toys.Choosing(), {"dests": "unicast"}),
    (toys.Choosing(), {"dests": "broadcast", "duplicates": 1, "channel": "fifo"}),
    (KSArrival(), {"duplicates": 1, "losses": 1}),
    (GK(), {"crashes": 1, "restarts": 1}),
]
"""The cases, as pairs of a toy model and keyword arguments of its bounds."""


def to_reference_state(run: Run) -> ReferenceState:
    """Convert the state of a run to the reference explorer's representation."""
    contents = [Transit(*transit[:2]) for transit in run.in_transit.values()]
    network: Counter[object] | dict[object, tuple[Transit, ...]] = Counter(contents)
    if run.bounds.channel in ("fifo", "fifo-delivery"):
        network = {t.channel: tuple(other for other in contents if other.channel == t.channel) for t in contents}
    return ReferenceState(
        tuple(map(to_reference_local, run.locals.values())), frozenset(network.items()), tuple(run.faults.values())
    )


def to_reference_local(local: OwnLocal) -> Local:
    return Local(DOWN if local.down else local.state, local.past, local.held, local.earlier)


def apply_to_copy(run: Run, event: Event) -> tuple[Run, StepTaken]:
    other = copy(run)
    other.locals, other.in_transit, other.faults = dict(run.locals), dict(run.in_transit), dict(run.faults)
    return other, other.apply(event)


def transition_key(kind: str, state: ReferenceState, wrong: object) -> tuple[object, ...]:
    """Return a hashable key of a transition: its kind, its target state, and the properties that it violates
    (`wrong`)."""
    return kind, state, frozenset(wrong)  # type: ignore[call-overload]


@pytest.mark.slow
@pytest.mark.parametrize(("model", "bounds"), SYSTEMS, ids=lambda v: type(v).__name__ if isinstance(v, Model) else "")
def test_a_run_has_the_steps_states_and_verdicts_of_the_reference_explorer(model, bounds):
    calls = toys.calls_of_toy(model, **{"sends": 3, **bounds})
    naive = ReferenceExplorer(calls.loaded.model, calls.bounds)
    for seed in range(WALKS):
        choose, run = random.Random(seed), Run(calls, calls.bounds)
        for _ in range(MAX_STEPS):
            state = to_reference_state(run)
            successors = [(event, *apply_to_copy(run, event)) for event in run.enabled()]
            expected = Counter(transition_key(str(a[0]), s, wrong) for a, s, wrong in naive.steps(state))
            found = Counter(
                transition_key(event_kind(e), to_reference_state(r), taken.wrong) for e, r, taken in successors
            )
            assert found == expected
            wrong = set(naive.violated_in(state))
            for property in ("Delivery", "NoNeedlessDelay", "Minimality"):
                assert is_violated_in_state(run, property) == (property in wrong), property
            assert bool(run.undelivered()) == bool(naive.undelivered(state))
            if not successors:
                break
            faults = [f for f in successors if isinstance(f[0], FaultEvent)]
            _, run, taken = choose.choice(faults if faults and choose.random() < 0.2 else successors)
            assert taken.held == run.held() and taken.waiting == run.waiting_packets() and taken.down == run.down
