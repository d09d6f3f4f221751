"""Tests of `precede minimal`, which checks fact by fact that Kshemkalyani and Singhal's algorithm (KS) stores no more
than it must (their Theorem 2).

A fact says that a message must still reach a destination. A fact is needed if dropping it from a state or a copy (a
message on its way to one destination) lets some continuation of the run violate causal order. The continuations are
replayed on the Python model. A `Cut` is the causal past of a state or a copy. 1.2 is the second message of process 1.
Ids such as KS-6c name readings, the interpretations of ambiguous steps of the paper that the model lists.
"""

import json
import os
import random
from dataclasses import replace
from functools import cache
from itertools import combinations
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from precede.checker.cli.commands.analyses import minimal as command
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.prover import minimality
from precede.checker.prover.minimality import Recorder, check_minimality, group_by_past
from precede.checker.support.errors import UsageError
from precede.checker.support.portable import use_workers
from precede.proofs.minimality.minimal_continuations import Continuations
from precede.proofs.minimality.minimal_cut import Cut, Move, Observer, SentMessage
from precede.proofs.minimality.minimal_facts import FactMinimiser
from tests.common.support.platforms import needs_linux
from tests.common.support.sampling import SEED, scale_budget

TWO_SENDS = Bounds(3, 2)


def calls(model="ks", *readings, bounds=TWO_SENDS):
    return ModelCalls(load_model(model, readings), bounds)


@cache
def minimality_result(model="ks", *readings):
    return check_minimality(calls(model, *readings), TWO_SENDS)


@cache
def distinct_pasts():
    """Return the causal pasts of all states and copies of KS with two sends, up to renaming of processes."""
    from precede.checker.search.explicit.explore import explore

    recorder = Recorder(calls())
    explore(calls(), TWO_SENDS, recorder.properties)
    return [group[0][0].cut for group in group_by_past(recorder.found).values()]


@cache
def optima():
    """Return each causal past with its smallest sufficient set of facts and a counterexample for each dropped fact."""
    return [(cut, FactMinimiser(cut, 1).find_optimum()) for cut in distinct_pasts()]


@pytest.mark.slow
def test_every_state_and_copy_of_ks_has_the_unique_smallest_sufficient_set():
    ks = minimality_result()
    assert (ks.verdict, ks.exit_code, ks.not_unique, ks.not_required, ks.wrong) == ("holds", 0, 0, 0, {})
    assert (ks.held, ks.decided) == ({"states": 219, "copies": 96}, {"states": 219, "copies": 96})
    assert ks.pasts == ks.pasts_decided == 55
    assert (ks.needed, sum(ks.lengths.values())) == ({"states": 258, "copies": 54}, 258 + 54)
    assert ks.sizes == {0: 84, 1: 156, 2: 69, 3: 6}
    assert max(ks.lengths) == 4
    assert ks.indistinguishable == {"states": 258, "copies": 42}  # every algorithm needs each fact of a state
    oracle = minimality_result("oracle")
    assert (oracle.verdict, oracle.needed) == ("holds", ks.needed)


@pytest.mark.slow
@pytest.mark.parametrize(("bounds", "more"), [(Bounds(3, 3), 1), (Bounds(4, 2), 1), (TWO_SENDS, 2)])
def test_ks_is_minimal_with_more_messages_more_processes_and_longer_continuations(bounds, more):
    count = scale_budget(20)
    ks = check_minimality(calls(bounds=bounds), bounds, more=more, sample=count, seed=SEED)
    assert (ks.wrong, ks.not_unique, ks.not_required) == ({}, 0, 0)
    assert ks.pasts_decided == min(count, ks.pasts) and ks.needed["states"] > 0
    assert ks.indistinguishable["states"] == ks.needed["states"]


@pytest.mark.slow
def test_a_missing_fact_is_found_with_a_continuation_that_goes_wrong():
    broken = minimality_result("ks", "KS-6c")
    assert (broken.verdict, broken.exit_code, list(broken.wrong)) == ("violated", 12, ["missing"])
    assert broken.wrong_holders["missing"] == 9 and broken.disordered == 9
    assert broken.wrong["missing"].explanation == (
        "the copy of 1.2 to 3, with 1.1 to 3; 1.2 to 2,3, lacks the fact that 1.1 must still reach 3; then 3 delivers "
        "1.2, against causal order"
    )


@pytest.mark.slow
def test_a_redundant_fact_is_found():
    broken = minimality_result("ks", "KS-10b")
    assert (broken.verdict, list(broken.wrong), broken.wrong_holders["redundant"]) == ("violated", ["redundant"], 18)
    assert "holds the fact that 1.1 must still reach 3; without it nothing" in broken.wrong["redundant"].explanation


@pytest.mark.slow
def test_an_algorithm_without_facts_misses_all_of_them():
    assert minimality_result("null").wrong_holders["missing"] == sum(
        size for facts, size in minimality_result("null").sizes.items() if facts
    )


def test_a_model_that_declares_no_facts_is_refused():
    with pytest.raises(UsageError, match="does not say what its control information asserts"):
        check_minimality(calls("rst"), TWO_SENDS)


def test_a_model_that_never_sends_is_incomplete(tmp_path):
    (tmp_path / "mute.py").write_text(MUTE)
    mute = check_minimality(calls(f"{tmp_path}/mute.py:Mute"), TWO_SENDS)
    assert (mute.verdict, mute.exit_code, mute.evaluated) == ("incomplete", 3, 0)
    assert replace(mute, stopped=None).verdict == "incomplete"  # also without the guard of the exploration
    assert mute.stopped.startswith("nothing was checked: no message was ever sent")


MUTE = """
from dataclasses import dataclass
from precede.models import Model

@dataclass(frozen=True)
class Mute(Model):
    def start(self, me, processes):
        return me

    def send(self, state, message):
        return None

    def receive(self, state, packet):
        return None

    def state_facts(self, state):
        return frozenset()

    def packet_facts(self, packet):
        return frozenset()
"""


@pytest.mark.slow
def test_a_sample_is_incomplete_and_the_same_for_one_seed():
    first, again, other = (check_minimality(calls(), TWO_SENDS, sample=10, seed=seed) for seed in (1, 1, 2))
    assert (first.verdict, first.exit_code, first.pasts_decided) == ("incomplete", 3, 10)
    assert first.needed == again.needed and first.needed != other.needed


def is_learned_elsewhere(cut, fact):
    """Whether the copy's destination always knows the fact by the time it may deliver the copy: it knows it already, or
    must first deliver a message that carries it."""
    if cut.copy is None:
        return False
    message, to = cut.copy
    before = [m for m in cut.sent[message].known if to in cut.sent[m].dests]
    brought = any(fact[0] == m or fact in cut.required_on((m, to)) for m in before) and fact[1] != to
    return fact in cut.required_at(to) or brought


@pytest.mark.slow
def test_every_algorithm_needs_a_carried_fact_unless_it_is_learned_elsewhere():
    for cut, optimum in optima():
        for dropped in optimum.dropped:
            assert dropped.indistinguishable is not is_learned_elsewhere(cut, dropped.fact)


@pytest.mark.slow
def test_a_set_of_facts_suffices_exactly_if_it_has_all_required_ones():
    chosen = random.Random(0)
    for cut in distinct_pasts():
        holder = Continuations(cut, 1)
        some = frozenset(fact for fact in cut.candidate_facts if chosen.random() < 0.7)
        assert (holder.find_violation(some, shortest=False) is None) is (some >= cut.required)


def test_the_observer_keeps_exactly_the_required_facts():
    chosen = random.Random(1)
    for _ in range(100):
        observer = Observer(Cut(3, 1, frozenset(), frozenset()), frozenset())
        sends, delivered = {}, {p: set() for p in (1, 2, 3)}
        for _ in range(12):
            ready = [copy for copy in sorted(observer.copies) if observer.is_ready(copy)]
            p = chosen.randint(1, 3)
            if ready and chosen.random() < 0.7:
                copy = p_copy = chosen.choice(ready)
                assert observer.is_in_order(copy)
                observer.receive(copy)
                p = p_copy[1]
                delivered[p] |= {copy} | sends[copy[0]].delivered
            else:
                before = observer.states[p].known
                dests = frozenset(chosen.sample(sorted({1, 2, 3} - {p}), chosen.randint(1, 2)))
                sends[observer.send(p, dests)] = SentMessage(dests, before, frozenset(delivered[p]))
            known = observer.states[p].known
            cut = Cut(3, p, frozenset((m, s) for m, s in sends.items() if m in known), frozenset(delivered[p]))
            assert observer.states[p].facts == cut.required


def run_to_cut(cut):
    """Return a run of KS that consists of the events of `cut`."""
    run = Run(calls(bounds=Bounds(3, 4)), Bounds(3, 4))
    todo = [*sorted(cut.sent), *sorted(cut.delivered)]
    while todo:
        event = next(event for event in todo if may_happen(cut, event, todo))
        todo.remove(event)
        if event in cut.sent:
            run.apply(SendEvent(event[0], cut.sent[event].dests))
        else:
            run.apply(ReceiveEvent(event[1], event[0]))
    return run


def may_happen(cut, event, todo):
    """Return whether no event in `todo` must precede `event`, which is a send or a (message, process) delivery."""
    if event in cut.sent:
        return not cut.sent[event].delivered & set(todo) and not cut.sent[event].known & set(todo)
    message, at = event
    later = [m for m in cut.sent if m in todo and m[0] == at and event not in cut.sent[m].delivered]
    earlier = {(m, at) for m in cut.sent[message].known} & set(todo)
    return message not in todo and not later and not earlier


def remove_fact(entries, fact):
    """Return the entries of a KS log or piggyback, with the fact's destination removed from the fact's message."""
    message, d = fact
    return frozenset((m, dests - {d} if m == message else dests) for m, dests in entries)


def drop_fact(run, cut, fact):
    """Remove the fact from the log of the cut's process or, if the cut belongs to a copy, from that copy."""
    if cut.copy is None:
        local = run.locals[cut.at]
        run.locals[cut.at] = local._replace(state=local.state._replace(LOG=remove_fact(local.state.LOG, fact)))
        return
    number, transit = next((n, t) for n, t in run.in_transit.items() if t.copy == cut.copy)
    packet = transit.packet._replace(control=remove_fact(transit.packet.control, fact))
    run.in_transit[number] = transit._replace(packet=packet)


def apply_moves(run, moves):
    """Apply the moves; return the properties that the last one violates."""
    wrong = frozenset()
    for move in moves:
        assert not wrong
        event = SendEvent(move.process, move.dests) if move.taken is None else ReceiveEvent(move.process, move.taken)
        wrong = run.apply(event).wrong
    return wrong


@pytest.mark.slow
def test_each_continuation_violates_causal_order_in_ks_without_the_fact():
    dropped = [(cut, one) for cut, optimum in optima() for one in optimum.dropped]
    assert len(dropped) == 55
    for cut, one in dropped:
        run = run_to_cut(cut)
        drop_fact(run, cut, one.fact)
        assert apply_moves(run, one.continuation) == {"CausalOrder"}


@pytest.mark.slow
def test_unmodified_ks_allows_none_of_the_continuations():
    from precede.checker.core.semantics import ImpossibleStep

    for cut, optimum in optima():
        for one in optimum.dropped:
            with pytest.raises(ImpossibleStep, match="delivery condition"):
                apply_moves(run_to_cut(cut), one.continuation)


def test_impossible_continuations_are_distinguished_from_harmless_ones():
    """`violates` returns True for a violation, None if the observer would block a move, and False for a harmless
    run."""
    cut = Cut(3, 1, frozenset({((1, 1), SentMessage(frozenset({2}), frozenset(), frozenset()))}), frozenset())
    early = (Move(1, frozenset({2})), Move(2, taken=(1, 2)))
    assert cut.required == {((1, 1), 2)}
    assert Observer(cut, frozenset()).violates(early) is True
    assert Observer(cut, cut.required).violates(early) is None
    assert Observer(cut, cut.required).violates((early[0], Move(2, taken=(1, 1)), early[1])) is False
    nobody = replace(cut, sends=frozenset({((1, 1), SentMessage(frozenset(), frozenset(), frozenset()))}))
    assert nobody.required == frozenset() and Observer(nobody, frozenset()).violates(early) is False


@pytest.mark.slow
def test_the_command_reports_its_counts_and_writes_them_as_json(tmp_path):
    target = tmp_path / "x.json"
    result = CliRunner().invoke(command, ["ks", "--sends", "2", "-v", "--json", str(target)], standalone_mode=False)
    assert result.return_value == 0
    assert "312 continuations, one for each fact that is needed; the longest has 4 steps" in result.output
    assert json.loads(target.read_text())["states"] == {
        "count": 219, "decided": 219, "facts": 258, "indistinguishable": 258,
    }  # fmt: skip


class KnownViolations(FactMinimiser):
    """Has no solver: a violation is a list of the facts that block it."""

    def __init__(self, candidates, violations):
        self.cut, self.violations = SimpleNamespace(candidate_facts=candidates), violations
        self._queries, self._blockers = 0, []

    def find_violation(self, facts, **_):
        return next((blockers for blockers in self.violations if facts.isdisjoint(blockers)), None)

    def _blocking_facts(self, continuation, facts):
        return continuation


def test_the_optimum_and_its_uniqueness_are_those_found_by_trying_all_sets():
    draw, unique = random.Random(SEED), []
    for _ in range(200):
        violations = [draw.sample(range(6), draw.randint(1, 3)) for _ in range(draw.randint(0, 7))]
        sets = [set(facts) for size in range(7) for facts in combinations(range(6), size)]
        sufficient = [facts for facts in sets if all(facts & set(blockers) for blockers in violations)]
        smallest = [facts for facts in sufficient if len(facts) == len(sufficient[0])]
        optimum = KnownViolations(range(6), violations).find_optimum()
        assert optimum.facts in smallest and optimum.is_unique == (len(smallest) == 1)
        unique.append(optimum.is_unique)
    assert set(unique) == {True, False}


@pytest.mark.slow
@needs_linux
def test_two_workers_find_what_one_finds(monkeypatch, tmp_path):
    def find_optimum(*arguments, usual=minimality._find_optimum):
        (tmp_path / str(os.getpid())).touch()
        return usual(*arguments)

    monkeypatch.setattr(minimality, "_find_optimum", find_optimum)
    monkeypatch.setattr("precede.checker.support.process_pool.JOBS_PER_WORKER", 1)
    monkeypatch.setattr("precede.checker.support.process_pool.can_fork", lambda: True)  # whatever threads pytest has
    bounds, documents = Bounds(3, 2), []
    for workers in (1, 2):
        with use_workers(workers):
            result = check_minimality(ModelCalls(load_model("jang"), bounds), bounds)
        documents.append(result.as_json() | {"seconds": 0, "questions": 0})  # Z3's choices depend on its earlier work
    assert documents[0] == documents[1] and len(list(tmp_path.iterdir())) == 3
