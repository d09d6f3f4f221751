"""Tests that the counter axioms behind `precede prove MODEL` are true in random causally ordered runs.

The oracle computes the counters by their definitions from the checker's causal pasts. No algorithm takes part.
"""

from itertools import product
from random import Random

import pytest

from precede.checker.bounds import Bounds
from precede.checker.history import Past, Sent, required_on_copy
from precede.checker.symbolic.induction import clocks, group_counters, meanings
from precede.checker.symbolic.lifting import terms as f
from precede.checker.symbolic.lifting.algorithm import DEST, ME, NUMBER, SENDER, TO
from precede.checker.symbolic.lifting.evaluation import World
from precede.models import Message

k, t, d = clocks.k, clocks.t, clocks.d


def count(k, *pasts):
    return len({s.id for past in pasts for s in past.sent if s.message.sender == k})


def counters(past, owner, everyone):
    def seen(k, d):
        return count(k, past) if d in (k, owner) else count(k, *(s.past for s in past.sent if s.message.sender == d))

    pairs = list(product(everyone, everyone))
    return (
        {(k,): count(k, past) for k in everyone},
        {(k, d): seen(k, d) for k, d in pairs},
        {(k, d): count(k, *(s.past for s in past.sent if d in s.message.dests)) for k, d in pairs},
        {(k,): count(k, *(s.past for s in past.sent)) for k in everyone},
    )


def random_run(bounds, chance, ticks=False):
    """Return the sends and copies in transit as (step, process, past, message), all messages, and the top number."""
    pasts, transit, sent, situations = dict.fromkeys(range(1, bounds.processes + 1), Past()), [], [], {}

    def send(p, sets=None):
        sent.append(
            Sent(Message(p, count(p, pasts[p]) + 1, chance.choice(sets or bounds.destination_sets(p))), pasts[p])
        )
        pasts[p] = pasts[p].after_send(sent[-1].message)
        return sent[-1]

    haste = chance.choice((0.5, 0.7, 0.9))
    while len(sent) < bounds.sends:
        due = [(s, p) for s, p in transit if s.past.to(p) <= pasts[p].delivered_at(p)]
        if due and chance.random() < haste:
            s, p = transit.pop(transit.index(chance.choice(due)))
            pasts[p] = pasts[p].after_delivery(s, p)
            if ticks:  # as in event_clocks.py
                send(p, [frozenset()])
        else:
            s = send(chance.choice(list(pasts)))
            situations["send", s.message.sender, s.past, s] = None
            transit += [(s, p) for p in sorted(s.message.dests)]
        situations |= {("receive", p, pasts[p], s): None for s, p in transit}
    top = max(s.message.number for s in sent)
    for p in pasts:
        while count(p, pasts[p]) < top:
            send(p)
    return situations, {s.id: s for s in sent}, top


@pytest.mark.parametrize(("load", "ticks"), [*product(["unicast", "multicast"], [False, True]), ("broadcast", False)])
@pytest.mark.parametrize("runs", [3, pytest.param(150, marks=pytest.mark.sweep)])
def test_the_axioms_and_the_steps_are_true_of_random_runs(load, ticks, runs):
    answers, axioms = (
        set(),
        {step: clocks.axioms(step, load) + group_counters.axioms(step) for step in ("send", "receive")},
    )
    timeless = group_counters.axioms("start")
    axioms = {step: [x for x in some if x not in timeless] for step, some in axioms.items()}
    for seed in range(runs):
        bounds = Bounds((3, 4, 2, 5)[seed % 4], 8 + 4 * ticks + seed % 5, dests=load)
        situations, sent, top = random_run(bounds, Random(seed), ticks)
        everyone, numbers = range(1, bounds.processes + 1), range(-1, top + 1)
        places = list(product(everyone, range(1, top + 1), everyone))
        going = {(q, n, e): [u for u in range(1, n + 1) if e in sent[q, u].message.dests] for q, n, e in places}
        tables = {
            DEST: {at: at[1] in found for at, found in going.items()},
            clocks.LATEST: {at: max(found, default=0) for at, found in going.items()},
            clocks.AMOUNT: {at: len(found) for at, found in going.items()},
            clocks.CLOCK: {(q, n, e): count(e, sent[q, n].past) for q, n, e in places},
            **group_counters.tables_of(s.message for s in sent.values()),
        }
        world = World(bounds.processes, numbers, tables, {})
        assert all(map(world.value, timeless))
        for step, p, past, s in situations:
            tables |= zip(clocks.OF_STATE, counters(past, p, everyone), strict=True)
            tables |= zip(clocks.OF_COPY, counters(s.past, s.id[0], everyone), strict=True)
            world = World(bounds.processes, numbers, tables, {ME: p, TO: p, SENDER: s.id[0], NUMBER: s.id[1]})
            assert [i for i, axiom in enumerate(axioms[step]) if not world.value(axiom)] == []

            def facts(term, world=world, places=places):
                return {((q, n), e) for q, n, e in places if world.value(term, {k: q, t: n, d: e})}

            assert facts(clocks.OF_STATE.required(k, t, d)) == past.required()
            assert facts(f.and_(DEST(k, t, d), f.le(t, clocks.OF_STATE.seen(k, d)))) == past.delivered
            after = past.after_send(s.message)
            if step == "receive":
                missing, after = s.past.to(p) - past.delivered_at(p), past.after_delivery(s, p)
                assert world.value(clocks.DUE) == (not missing) == (not facts(clocks.last_missing(k, t)))
                assert world.value(clocks.IN_TURN) == all(q != s.id[0] for q, _ in missing)
                assert facts(meanings.required_on_copy(k, t, d)) == required_on_copy(s, p)
                answers.add(not missing)
            defined = clocks.becoming("state", clocks.AFTER[step]) | (clocks.TO_ALL if load == "broadcast" else {})
            real = tables | dict(zip(clocks.OF_STATE, counters(after, p, everyone), strict=True))
            for symbol, term in defined.items():
                found = {at: world.value(term, dict(zip(symbol.axes, at, strict=True))) for at in real[symbol]}
                assert found == real[symbol]
    assert answers == {True, False}
