"""Tests of the proofs about message chains in the KS paper: Theorem 8, Corollary 2 and Lemma 8.

In the runs of Theorem 8 each process sends a first message, process x collects them, and x sends y a message called the
link. The tests execute these runs with the Python model, check that the proofs fail without their hypotheses, and check
that the transition system of Lemma 8 conforms to its model.

Why the link must be large: let P3 send a first message to x and to P4. After x's link, y sends to P4. That message must
wait for P3's, and y can learn this only from the link. So the link needs one fact for each such pair of processes.

KS is Kshemkalyani and Singhal's algorithm. A chain is a sequence of causally related messages that must not overtake an
earlier message. Theorem 8 and Corollary 2 say that ordering chains of three or more needs control information of order
n^2; Lemma 8, that 2n identifiers suffice for chains of two. A fact says that destination d must still get a message; a
packet carries its facts in O_M. `firsts` maps each process to the destinations of its first message. A ghost is a field
that exists only in the proof.
"""

import json
from dataclasses import dataclass
from functools import cache
from itertools import combinations, product

import pytest
import z3

from precede.checker.cli import run as command
from precede.checker.core.bounds import Bounds
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.core.semantics import Run
from precede.models import Message
from precede.models.ks import KS
from precede.proofs.framework.conditions import Condition, decide
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.ks import ks_chains, ks_fact_bound
from precede.proofs.papers.ks import ks_short_chains as short
from precede.proofs.papers.ks.ks_chains import AFTER_LINK, is_truthful
from tests.common.fixtures.schedules import calls_of
from tests.common.oracles.step_conformance import (
    SMALL_BOUNDS,
    StepMapping,
    all_moves,
    first_difference,
    ghost_updates,
    initial_run,
    random_moves,
    without_ghost_update,
)
from tests.common.support.finite_counterexamples import has_counterexample

X, Y = 1, 2
"""The process that collects the first messages, and the destination of its link."""


# The runs of Theorem 8, carried out by the Python model.


def all_to_all(n):
    """Return first messages from each process to all others, which gives the most (sender, destination) pairs."""
    return {p: set(range(1, n + 1)) - {p} for p in range(1, n + 1)}


def chain_destinations(n):
    """Return first messages for all pairs that a chain of three messages can involve: none goes to y."""
    others = set(range(3, n + 1))
    return {p: {X} | others - {p} for p in others}


def format_scenario(n, firsts):
    """Return the scenario text for n processes whose first messages go to the destinations in `firsts`."""
    lines = [f"f{p}: {p} -> {', '.join(map(str, sorted(to)))}" for p, to in firsts.items()]
    collected = ", ".join(f"f{p}" for p in firsts if p != X)
    return "\n".join((f"processes {n}", *lines, f"link: {X} -> {Y} after {collected}"))


def run_until_link(n, firsts, self_addressed="forbidden"):
    """Run the scenario up to the send of the link; return the run and the link's packet."""
    scenario = parse_scenario(format_scenario(n, firsts), "chains")
    bounds = scripted_bounds(scenario, Bounds(self_addressed=self_addressed))
    run = Run(calls_of("ks", bounds), bounds, scenario)
    for p, to in firsts.items():
        run.apply(SendEvent(p, frozenset(to)))
    for p in firsts:
        if p != X:
            run.apply(ReceiveEvent(X, (p, 1)))
    (transit,) = run.apply(SendEvent(X, frozenset({Y}))).transmitted
    return run, transit.packet


def pairs(facts):
    """Return the sorted (sender, destination) pairs of the facts."""
    return sorted((sender, d) for (sender, _), d in facts)


@pytest.mark.parametrize("n", [3, 4, 5])
def test_the_link_carries_n_minus_1_squared_facts(n):
    run, packet = run_until_link(n, all_to_all(n))
    all_others = [(p, d) for p in range(1, n + 1) for d in range(1, n + 1) if p != d != X]
    assert pairs(KS().packet_facts(packet)) == all_others
    assert len(all_others) == (n - 1) ** 2 == KS().control_units(packet)
    before = pairs(f for f in KS().state_facts(run.states[X]) if f[1] != Y)
    assert before == [(p, d) for p, d in all_others if d != Y], "the link covers those about y in LOG of x"


@pytest.mark.parametrize("n", [3, 4])
def test_with_self_addressed_copies_the_link_has_fewer_than_n_squared_facts(n):
    _, packet = run_until_link(n, {p: set(range(1, n + 1)) for p in range(1, n + 1)}, "network")
    assert len(KS().packet_facts(packet)) == n * (n - 1) + 1


@pytest.mark.parametrize("n", [4, 5])
def test_each_fact_at_the_end_of_a_chain_of_three_is_on_the_link(n):
    _, packet = run_until_link(n, chain_destinations(n))
    assert len(KS().packet_facts(packet)) == (n - 2) * (n - 3)


def test_any_subset_of_the_facts_of_five_processes_may_be_on_the_link():
    others, seen = (3, 4, 5), set()
    possible_facts = [(p, d) for p in others for d in others if p != d]
    chosen = [set(some) for size in range(7) for some in combinations(possible_facts, size)]
    for facts in chosen:
        _, packet = run_until_link(5, {p: {X} | {d for q, d in facts if q == p} for p in others})
        assert set(pairs(KS().packet_facts(packet))) == facts
        seen.add(packet.control)
    assert len(seen) == len(chosen) == 2**6


def is_overtaken(n, firsts, m, d, missing=()):
    """Extend the run to a chain of three from m to d. Return whether d, which has delivered all first messages except
    m's, accepts the chain's last message. The facts in `missing` are removed from the link."""
    run, packet = run_until_link(n, firsts)
    O_M = frozenset((mt, frozenset(e for e in D if (mt[0], e) not in missing)) for mt, D in packet.control)
    at_y = KS().receive(run.states[Y], packet._replace(control=O_M))[0].state
    (last,) = KS().send(at_y, Message(Y, 1, frozenset({d}))).packets
    for p, to in firsts.items():
        if d in to and p != m:
            run.apply(ReceiveEvent(d, (p, 1)))
    return KS().receive(run.states[d], last) is not None


@pytest.mark.parametrize("n", [4, pytest.param(5, marks=pytest.mark.slow)])
def test_without_any_one_fact_a_chain_of_three_is_violated(n):
    firsts = chain_destinations(n)
    possible_facts = [(m, d) for m, to in firsts.items() for d in to if d != X]
    assert [is_overtaken(n, firsts, m, d) for m, d in possible_facts] == [False] * len(possible_facts)
    assert [is_overtaken(n, firsts, m, d, {(m, d)}) for m, d in possible_facts] == [True] * len(possible_facts)
    assert not any(
        is_overtaken(n, firsts, m, d, {(q, e)})
        for m, d in possible_facts
        for q, e in possible_facts
        if (q, e) != (m, d)
    )


@pytest.mark.parametrize(("n", "firsts"), [(3, all_to_all(3)), (4, chain_destinations(4))], ids=["all pairs", "chains"])
def test_every_run_of_the_script_keeps_causal_order(n, firsts, tmp_path, capsys):
    script = tmp_path / "chains.txt"
    script.write_text(format_scenario(n, firsts))
    assert command(["check", "ks", "--scenario", str(script), "--json", "-"]) == 0
    assert {p["verdict"] for p in json.loads(capsys.readouterr().out)["properties"].values()} == {"holds"}


@pytest.mark.parametrize("n", [4, 5])
def test_one_counter_per_destination_would_suffice_for_these_runs(n):
    """Theorem 8 does not exclude this. The link counts the first messages to each d, and y passes the count on; d
    accepts the last message once it has delivered that many. This is correct in all these runs, with fewer distinct
    links than there are sets of facts."""
    others = range(3, n + 1)
    possible_facts = [(p, d) for p in others for d in others if p != d]
    links = set()
    for chosen in product((False, True), repeat=len(possible_facts)):
        facts = {end for end, here in zip(possible_facts, chosen, strict=True) if here}
        count_on_link = {d: len({p for p, e in facts if e == d}) for d in others}
        links.add(tuple(count_on_link.values()))
        for d in others:
            to_d = {p for p, e in facts if e == d}
            arrived = [set(some) for size in range(n) for some in combinations(to_d, size)]
            assert all((len(some) == count_on_link[d]) == (some == to_d) for some in arrived)
    assert len(links) == (n - 2) ** (n - 2) and (n == 4 or len(links) < 2 ** len(possible_facts))


# The proofs of Theorem 8 depend on their parts.


@pytest.mark.parametrize("part", [pytest.param("collected", marks=pytest.mark.slow), "all_sent"])
def test_the_induction_fails_without_a_part_of_the_scenario(part, monkeypatch):
    monkeypatch.setattr(ks_chains, part, lambda s: z3.BoolVal(True))
    assert has_counterexample(ks_chains.INDUCTION.conditions())


def drop_hypotheses(condition, *left_out):
    """Return the verification condition without the hypotheses `left_out`."""
    kept = tuple(h for h in condition.hypotheses if not any(h.eq(one) for one in left_out))
    assert len(kept) == len(condition.hypotheses) - len(left_out)
    return Condition(condition.name, kept, condition.goal)


@cache
def condition_of(name):
    """Return the named verification condition from the proof of Corollary 2."""
    return next(c for c in ks_chains.corollary_2(Steps()) if c.name == name)


@pytest.mark.parametrize(
    ("name", "left_out"),
    [
        ("T8: what y must know", AFTER_LINK[-1]),
        pytest.param("T8: what the copy to d names", is_truthful(ks_chains.M), marks=pytest.mark.slow),
        pytest.param(
            "T8: what the copy to d names",
            ks_chains.carries_required(ks_chains.M),
            marks=pytest.mark.slow,
        ),
        pytest.param(
            "T8: what the copy to d names",
            ks_chains.S.pasts.may_send(ks_chains.Y, ks_chains.M),
            marks=pytest.mark.slow,
        ),
        ("T8: different facts, different links", ks_chains.DETERMINED[0]),
        ("T8: different facts, different links", ks_chains.DETERMINED[1]),
        ("C2: different facts, different logs of x", ks_chains.DETERMINED[1]),
        ("T8: the delivery of link is possible", is_truthful(ks_chains.link)),
    ],
)
def test_a_condition_needs_its_hypothesis(name, left_out):
    assert decide(condition_of(name)).verdict == "proved"
    assert has_counterexample([drop_hypotheses(condition_of(name), left_out)])


@pytest.mark.slow
def test_the_proof_needs_the_delivery_guard_of_the_link():
    guard = next(f for name, f in ks_chains.script_facts(ks_chains.S) if name.startswith("y delivers the link when"))
    assert has_counterexample([drop_hypotheses(condition_of("T8: what y must know"), guard)])


@pytest.mark.parametrize(
    ("name", "place"),
    [("KS-22: about the process, only facts of its own messages", -2), ("KS-22: about a sender, none", -1)],
)
def test_the_size_bound_needs_its_hypothesis(name, place):
    condition = next(c for c in ks_fact_bound.max_required_facts(Steps()) if c.name == name)
    assert decide(condition).verdict == "proved"
    assert has_counterexample([drop_hypotheses(condition, condition.hypotheses[place])])


# Lemma 8: the transition system conforms to the Python model.


@dataclass(frozen=True, eq=False)
class MessageNumber:
    """A number on a copy. It equals every message id (sender, number) with that number."""

    number: int

    def __eq__(self, other):
        return self.number == other[1]

    def __hash__(self):
        raise TypeError


def known(past, p):
    """Return a test of whether p has sent m, or has delivered m or a later message of m's sender."""
    reached = {}
    for (sender, number), d in past.delivered:
        if d == p:
            reached[sender] = max(number, reached.get(sender, 0))
    return lambda m: (m[0] == p and m in {s.id for s in past.sent}) or m[1] <= reached.get(m[0], 0)


def one_hop_relations(history):
    """Return the values of the ghosts of Lemma 8, which record what a process knows from its own sends and
    deliveries."""
    here, sends = history.pasts, history.sends
    return {
        "got": lambda p, m: (m, p) in here[p].delivered,
        "known": lambda p, m: known(here[p], p)(m),
        "known_before": lambda x, m: known(sends[x].past, x[0])(m),
        "had": lambda x, g: (g, x[0]) in sends[x].past.delivered,
    }


MAPPING = StepMapping(
    "chains-two", short.S, short.send, short.receive,
    stored={
        "latest": lambda s, a, d: (a, s.latest[a - 1][d - 1]),
        "has_latest": lambda s, a, d: s.latest[a - 1][d - 1] > 0,
        "SR": lambda s, a: (a, s.SR[a - 1]),
        "has_SR": lambda s, a: s.SR[a - 1] > 0,
    },
    carried={
        "row": lambda c, d: MessageNumber(c.sent[d - 1]),
        "has_row": lambda c, d: c.sent[d - 1] > 0,
        "column": lambda c, a: (a, c.to_j[a - 1]),
        "has_column": lambda c, a: c.to_j[a - 1] > 0,
    },
    per_copy=("column", "has_column"),
    where={"latest": "has_latest", "SR": "has_SR", "row": "has_row", "column": "has_column"},
    given=one_hop_relations,
)  # fmt: skip


@pytest.mark.parametrize(
    "bounds",
    [Bounds(processes=3, sends=5), pytest.param(Bounds(processes=4, sends=4), marks=pytest.mark.fuzz)],
    ids=str,
)
def test_lemma_8_conforms_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 25))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_lemma_8_conforms_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.parametrize("label", short.LABELS)
def test_an_omitted_step_of_lemma_8_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=4, sends=5)), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None


@pytest.mark.parametrize(("action", "ghost"), ghost_updates(MAPPING))
def test_an_omitted_ghost_update_of_lemma_8_is_detected(action, ghost):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=3, sends=4)), 10)
    assert first_difference(without_ghost_update(MAPPING, action, ghost), moves)[0] == ghost
