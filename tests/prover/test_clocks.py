"""Tests that the counter axioms behind `precede prove MODEL` are true in random causally ordered runs.

The prover describes a causal past by four tables of counters (see `counters`). The oracle computes them by their
definitions from the checker's causal pasts. No algorithm takes part. The load says whether messages are unicasts,
multicasts or broadcasts. With `ticks`, each delivery also uses up a message number, as in clocks that count all events.
"""

from itertools import product
from random import Random

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past, Sent, required_on_copy
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.evaluation import Interpretation
from precede.checker.prover.trusted.smt.terms import DEST
from precede.checker.prover.trusted.symexec.translation.model_interface import ME, NUMBER, SENDER, TO
from precede.checker.prover.trusted.theories.base import axioms as clock_axioms
from precede.models import Message
from tests.common.support.sampling import choose_seeds

k, t, d = clock_axioms.k, clock_axioms.t, clock_axioms.d


def count_sends(k, *pasts):
    """Return the number of distinct messages of process `k` in the given causal pasts."""
    return len({s.id for past in pasts for s in past.sent if s.message.sender == k})


def counters(past, owner, everyone):
    """Return the four counter tables of a causal past of process `owner`.

    Each counts messages of a process k: those in the past; those that process d is known to have seen; those that
    precede some message to d; and those that precede any message.
    """

    def seen(k, d):
        return (
            count_sends(k, past)
            if d in (k, owner)
            else count_sends(k, *(s.past for s in past.sent if s.message.sender == d))
        )

    pairs = list(product(everyone, everyone))
    return (
        {(k,): count_sends(k, past) for k in everyone},
        {(k, d): seen(k, d) for k, d in pairs},
        {(k, d): count_sends(k, *(s.past for s in past.sent if d in s.message.dests)) for k, d in pairs},
        {(k,): count_sends(k, *(s.past for s in past.sent)) for k in everyone},
    )


def random_run(bounds, rng, ticks=False):
    """Return the sends and copies in transit as (step, process, past, message), all messages, and the top number."""
    pasts, transit, sent, situations = dict.fromkeys(range(1, bounds.processes + 1), Past()), [], [], {}

    def send(p, sets=None):
        sent.append(
            Sent(Message(p, count_sends(p, pasts[p]) + 1, rng.choice(sets or bounds.destination_sets(p))), pasts[p])
        )
        pasts[p] = pasts[p].after_send(sent[-1].message)
        return sent[-1]

    delivery_probability = rng.choice((0.5, 0.7, 0.9))
    while len(sent) < bounds.sends:
        deliverable = [(s, p) for s, p in transit if s.past.to(p) <= pasts[p].delivered_at(p)]
        if deliverable and rng.random() < delivery_probability:
            s, p = transit.pop(transit.index(rng.choice(deliverable)))
            pasts[p] = pasts[p].after_delivery(s, p)
            if ticks:  # as in event_clocks.py
                send(p, [frozenset()])
        else:
            s = send(rng.choice(list(pasts)))
            situations["send", s.message.sender, s.past, s] = None
            transit += [(s, p) for p in sorted(s.message.dests)]
        situations |= {("receive", p, pasts[p], s): None for s, p in transit}
    last_number = max(s.message.number for s in sent)
    for p in pasts:
        while count_sends(p, pasts[p]) < last_number:
            send(p)
    return situations, {s.id: s for s in sent}, last_number


@pytest.mark.parametrize(("load", "ticks"), [*product(["unicast", "multicast"], [False, True]), ("broadcast", False)])
@pytest.mark.parametrize(
    "seeds", [range(3), pytest.param(choose_seeds(12), marks=pytest.mark.fuzz)], ids=["few", "many"]
)
@pytest.mark.every_change("few-broadcast-False", "few-multicast-False", "few-multicast-True")
def test_the_axioms_and_the_steps_are_true_of_random_runs(load, ticks, seeds):
    """At each send and each possible receipt, the axioms hold, and the symbolic update yields the true counters."""
    deliverable_seen, axioms = (
        set(),
        {step: clock_axioms.step_axioms(step, load) + clock_axioms.group_axioms(step) for step in ("send", "receive")},
    )
    static_axioms = clock_axioms.group_axioms("start")
    axioms = {step: [x for x in some if x not in static_axioms] for step, some in axioms.items()}
    for seed in seeds:
        bounds = Bounds((3, 4, 2, 5)[seed % 4], 8 + 4 * ticks + seed % 5, dests=load)
        situations, sent, last_number = random_run(bounds, Random(seed), ticks)
        everyone, numbers = range(1, bounds.processes + 1), range(-1, last_number + 1)
        triples = list(product(everyone, range(1, last_number + 1), everyone))
        numbers_sent_to = {
            (q, n, e): [u for u in range(1, n + 1) if e in sent[q, u].message.dests] for q, n, e in triples
        }
        tables = {
            DEST: {at: at[1] in found for at, found in numbers_sent_to.items()},
            clock_axioms.LATEST: {at: max(found, default=0) for at, found in numbers_sent_to.items()},
            clock_axioms.COUNT_TO: {at: len(found) for at, found in numbers_sent_to.items()},
            clock_axioms.CLOCK: {(q, n, e): count_sends(e, sent[q, n].past) for q, n, e in triples},
            **clock_axioms.tabulate_counters(s.message for s in sent.values()),
        }
        sample = Interpretation(bounds.processes, numbers, tables, {})
        assert all(map(sample.evaluate, static_axioms))
        for step, p, past, s in situations:
            tables |= zip(clock_axioms.STATE_PAST, counters(past, p, everyone), strict=True)
            tables |= zip(clock_axioms.COPY_PAST, counters(s.past, s.id[0], everyone), strict=True)
            sample = Interpretation(bounds.processes, numbers, tables, {ME: p, TO: p, SENDER: s.id[0], NUMBER: s.id[1]})
            assert [i for i, axiom in enumerate(axioms[step]) if not sample.evaluate(axiom)] == []

            def facts(term, sample=sample, triples=triples):
                return {((q, n), e) for q, n, e in triples if sample.evaluate(term, {k: q, t: n, d: e})}

            # The counters give the same (message, destination) pairs as the checker's sets.
            assert facts(clock_axioms.STATE_PAST.required(k, t, d)) == past.required()
            assert facts(smt.and_(DEST(k, t, d), smt.le(t, clock_axioms.STATE_PAST.seen(k, d)))) == past.delivered
            after = past.after_send(s.message)
            if step == "receive":
                missing, after = s.past.to(p) - past.delivered_at(p), past.after_delivery(s, p)
                assert (
                    sample.evaluate(clock_axioms.DELIVERABLE)
                    == (not missing)
                    == (not facts(clock_axioms.last_missing(k, t)))
                )
                assert sample.evaluate(clock_axioms.IN_FIFO_ORDER) == all(q != s.id[0] for q, _ in missing)
                assert facts(clock_axioms.required_on_copy(k, t, d)) == required_on_copy(s, p)
                deliverable_seen.add(not missing)
            # The formulas for the step turn the old counters into those of the real past after it.
            defined = clock_axioms.define_past("state", clock_axioms.PAST_AFTER[step]) | (
                clock_axioms.BROADCAST_DEFINITIONS if load == "broadcast" else {}
            )
            real = tables | dict(zip(clock_axioms.STATE_PAST, counters(after, p, everyone), strict=True))
            for symbol, term in defined.items():
                found = {at: sample.evaluate(term, dict(zip(symbol.axes, at, strict=True))) for at in real[symbol]}
                assert found == real[symbol]
    assert deliverable_seen == {True, False}, "the runs must have both deliverable and early copies"
