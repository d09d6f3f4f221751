"""Conformance test: the Z3 transition system in the manual proof of GK (Figure 3) matches the Python model. Messages
are identified by their send events.

Guards, matrices, packets and causal pasts must agree on every step of random runs and of all small runs. Omitting a
pseudo-code step from the Z3 system must be detected.

GK (Gambhire and Kshemkalyani) orders only messages that semantically depend on each other. The matrix PREV counts the
messages that a new one must wait for, and CONC the other known ones; a packet carries them as SP and SC. The vector MCV
marks the boundary between the two, and DELIV counts deliveries.
"""

import pytest
import z3

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import ALL_STEPS, Steps
from precede.proofs.framework.symbols import Process, arbitrary
from precede.proofs.papers.gk import gk
from precede.proofs.papers.gk.semantic_pasts import Event
from tests.common.oracles.past_relations import equals_if_defined, history_of, known
from tests.common.oracles.semantic_relations import Events, send_events, send_of
from tests.common.oracles.step_conformance import StepMapping, all_moves, first_difference, initial_run, random_moves

delivery = z3.Function("delivery", Process, Event)
"""The next event of a process."""


def send(s, i, F, steps=ALL_STEPS):
    """Return the Z3 action in which process i performs the send event F."""
    return gk.local_event(s, i, F, True, gk.FIGURE_3, steps)


def receive(s, j, x, steps=ALL_STEPS):
    """Return the Z3 action in which process j delivers the message of the send event x."""
    return gk.receive(s, j, delivery(j), x, gk.FIGURE_3, steps)


def matrix_reader(of):
    """Return a function that reads entry (k, d) of the matrix named `of` from a state or packet."""
    return lambda s, k, d: getattr(s, of)[k - 1][d - 1]


MAPPING = StepMapping(
    "gk", arbitrary(gk.GK), send, receive,
    stored={
        "PREV": matrix_reader("PREV"),
        "CONC": matrix_reader("CONC"),
        "DELIV": lambda s, k: s.DELIV[k - 1],
        "known": lambda s: s.MCV[s.i - 1],
    },
    carried={"SP": matrix_reader("SP"), "SC": matrix_reader("SC")},
    given=lambda history: Events(history).relations(),
    ghost_validators={"source": lambda after, e, p, q: after["MCV"](p, q) == 0 or after["is_source"](p, q, e),
            "nth_event": equals_if_defined("nth_event")},
    sorts=lambda history: {"Event": list(Events(history).all)},
    sort=Event,
    rename_message=send_events,
    ignored_in_guards=("source_of",),
    ignored_unless_received=("delivery",),
)  # fmt: skip
BOUNDS = Bounds(processes=3, sends=5, channel="fifo"), Bounds(processes=4, sends=4, channel="fifo")
LONG = Bounds(processes=3, sends=9, channel="fifo")
"""Only in runs this long does the delivery condition (R1) delay a message that FIFO order would not delay."""
SMALL = {
    Bounds(processes=3, sends=2, channel="fifo"): (171, 360),
    Bounds(processes=2, sends=3, channel="fifo"): (90, 140),
    Bounds(processes=3, sends=3, channel="fifo", dests="unicast"): (948, 1590),
}
"""The bounds for exhaustive runs, each with the expected numbers of distinct sends and receives."""
LARGER = [pytest.param(bounds, marks=pytest.mark.slow) if bounds.dests == "unicast" else bounds for bounds in SMALL]


@pytest.mark.fuzz(
    "processes=4, sends=4, channel=fifo",
    "processes=3, sends=9, channel=fifo",
)
@pytest.mark.parametrize("bounds", [*BOUNDS, LONG])
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 25))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=2, channel=fifo")
@pytest.mark.parametrize("bounds", LARGER)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL[bounds]


@pytest.mark.parametrize("label", gk.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, LONG), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None


@pytest.mark.parametrize("bounds", [BOUNDS[0], LONG], ids=str)
def test_the_pasts_of_events_agree_with_the_pasts_of_messages(bounds):
    for run, _, after in random_moves(initial_run(MAPPING.model, bounds), 5):
        history = history_of(run, after)
        events = Events(history)
        for p, past in run.pasts.items():
            before = events.past((p, len(past.events)))
            assert {x for x in before if events.dests(x)} == {send_events(history)(m) for m in known(past)}
        for sent in history.sends.values():
            semantic = {x for x in events.semantic[send_of(sent)] if events.dests(x)}
            assert semantic == {send_events(history)(m) for m in sent.must_precede()}
