"""Derives the prover's counter axioms with Z3 from causal pasts as sets, for any number of processes.

A causal past is a set of sends and a set of deliveries, updated as in the checker. First an induction over causally
ordered runs shows that vectors of counts describe these sets. Then each axiom, and each rule by which a step changes
the counters, follows from the definitions of the counters.

Notation: k.t is message number t of process k, and DEST(k, t, d) says that it is addressed to d. KNOWN(q, k) counts the
messages of k in the past of process q, and CLOCK(q, u, k) those in the past of message q.u. In a step, process ME sends
its message NUMBER or receives SENDER.NUMBER. A load is unicast, multicast or broadcast.
"""

import pytest

from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.solver import check_implication
from precede.checker.prover.trusted.smt.terms import (
    DEST,
    ONE,
    ZERO,
    and_,
    eq,
    exists,
    forall,
    implies,
    ite,
    le,
    not_,
    or_,
)
from precede.checker.prover.trusted.symexec.translation.model_interface import ME, NUMBER, SENDER
from precede.checker.prover.trusted.theories.base import axioms as clock_axioms
from precede.checker.prover.trusted.theories.base.axioms import (
    CLOCK,
    COPY_PAST,
    COUNT_TO,
    LATEST,
    STATE_PAST,
    d,
    k,
    q,
    t,
    u,
    within,
)
from precede.checker.prover.trusted.theories.network import axioms as network_axioms
from precede.checker.prover.trusted.theories.network.axioms import KNOWN
from tests.common.support.small_scopes import has_small_model

P, N = smt.PROCESS, smt.INT
HAS_SEND = smt.Symbol("the past of q has the send of k.t", (P, P, N), smt.BOOL)
HAS_DELIVERY = smt.Symbol("the past of q has the delivery of k.t at d", (P, P, N, P), smt.BOOL)
SEND_BEFORE = smt.Symbol("the past of q.u has the send of k.t", (P, N, P, N), smt.BOOL)
DELIVERY_BEFORE = smt.Symbol("the past of q.u has the delivery of k.t at d", (P, N, P, N, P), smt.BOOL)


def unproved_goals(given, goals, works=(200_000, 1_000_000, 1_000_000, 5_000_000)):
    """Return the indices of the goals that Z3 cannot derive from `given`. `works` has each attempt's resource limit."""
    attempts = list(enumerate(works))
    assert not check_implication(given, smt.FALSE, resource_limit=50_000).follows
    return [
        i
        for i, goal in enumerate(goals)
        if not any(check_implication(given, goal, resource_limit=w, seed=s).follows for s, w in attempts)
    ]


def seen(known, owner, k, d):
    """Return the number of messages of k that d knew at its last event in a past. If d is not the owner, that event is
    a send."""
    return ite(or_(eq(d, owner), eq(d, k)), known(k), ite(le(ONE, known(d)), CLOCK(d, known(d), k), ZERO))


def for_all_sent(bound, formula):
    """Quantify the formula over all sent messages q.u and over the variables `bound`."""
    return forall([q, u, *bound], implies(within(u, KNOWN(q, q)), formula))


ADDRESSES = forall([k, t, d], implies(DEST(k, t, d), and_(le(ONE, t), not_(eq(k, d)))))
"""Message numbers start at 1, and no message goes to its own sender."""
LOADS = {
    "multicast": smt.TRUE,
    "unicast": forall([k, t, d, q], implies(and_(DEST(k, t, d), DEST(k, t, q)), eq(d, q))),
    "broadcast": forall([k, t, d], implies(and_(le(ONE, t), not_(eq(k, d))), DEST(k, t, d))),
}
VECTORS = [
    forall([q, k], and_(le(ZERO, KNOWN(q, k)), le(KNOWN(q, k), KNOWN(k, k)))),
    for_all_sent([k], and_(le(ZERO, CLOCK(q, u, k)), implies(eq(k, q), eq(CLOCK(q, u, k), smt.plus(u, -1))))),
    forall([d, q, u, k], implies(within(u, KNOWN(d, q)), le(CLOCK(q, u, k), KNOWN(d, k)))),
    for_all_sent([k, t, d], implies(within(t, CLOCK(q, u, k)), le(CLOCK(k, t, d), CLOCK(q, u, d)))),
]
"""The invariants of vector clocks: counts are bounded by the sends so far, and causal pasts are transitively closed."""
SETS = {
    HAS_SEND: lambda q, k, t: within(t, KNOWN(q, k)),
    HAS_DELIVERY: lambda q, k, t, d: and_(DEST(k, t, d), le(t, seen(lambda x: KNOWN(q, x), q, k, d))),
    SEND_BEFORE: lambda q, u, k, t: within(t, CLOCK(q, u, k)),
    DELIVERY_BEFORE: lambda q, u, k, t, d: and_(DEST(k, t, d), le(t, seen(lambda x: CLOCK(q, u, x), q, k, d))),
}
"""Each set in terms of the counts. With `VECTORS` this is the inductive invariant."""


def as_definitions(functions):
    return {symbol: function(*symbol.axes) for symbol, function in functions.items()}


def expand_sets(term):
    """Replace each set in the term by its description in `SETS`."""
    return smt.expand(term, as_definitions(SETS))


def is_missing(k, t):
    """Return the formula: k.t precedes the arriving message, is addressed to ME, and is not yet delivered there."""
    return expand_sets(and_(SEND_BEFORE(SENDER, NUMBER, k, t), DEST(k, t, ME), not_(HAS_DELIVERY(ME, k, t, ME))))


IS_DUE = forall([k, t], not_(is_missing(k, t)))
"""Causal order allows the arriving message to be delivered."""
GUARDS = {
    "start": [],
    "send": [
        eq(NUMBER, smt.plus(KNOWN(ME, ME), 1)),
        forall([k], eq(CLOCK(ME, NUMBER, k), KNOWN(ME, k))),
        exists([d], DEST(ME, NUMBER, d)),
    ],
    "receive": [
        expand_sets(
            and_(HAS_SEND(SENDER, SENDER, NUMBER), DEST(SENDER, NUMBER, ME), not_(HAS_DELIVERY(ME, SENDER, NUMBER, ME)))
        )
    ],
}
"""The precondition of each kind of step."""
UPDATES = {
    "start": {KNOWN: lambda *_: ZERO, HAS_SEND: lambda *_: smt.FALSE, HAS_DELIVERY: lambda *_: smt.FALSE},
    "send": {
        KNOWN: lambda q, k: ite(smt.all_equal((q, k), (ME, ME)), NUMBER, KNOWN(q, k)),
        HAS_SEND: lambda *x: or_(HAS_SEND(*x), smt.all_equal(x, (ME, ME, NUMBER))),
        SEND_BEFORE: lambda *x: ite(smt.all_equal(x[:2], (ME, NUMBER)), HAS_SEND(ME, *x[2:]), SEND_BEFORE(*x)),
        DELIVERY_BEFORE: lambda *x: ite(
            smt.all_equal(x[:2], (ME, NUMBER)), HAS_DELIVERY(ME, *x[2:]), DELIVERY_BEFORE(*x)
        ),
    },
    "receive": {
        KNOWN: lambda q, k: ite(
            eq(q, ME), network_axioms.to_global(clock_axioms.PAST_AFTER["receive"].known(k)), KNOWN(q, k)
        ),
        HAS_SEND: lambda q, *x: or_(
            HAS_SEND(q, *x), and_(eq(q, ME), or_(SEND_BEFORE(SENDER, NUMBER, *x), smt.all_equal(x, (SENDER, NUMBER))))
        ),
        HAS_DELIVERY: lambda q, *x: or_(
            HAS_DELIVERY(q, *x),
            and_(eq(q, ME), or_(DELIVERY_BEFORE(SENDER, NUMBER, *x), smt.all_equal(x, network_axioms.THIS_COPY))),
        ),
    },
}
"""For each kind of step, the new value of each function that it changes."""


def preservation_goals(step):
    """Return the formulas which say that `VECTORS` and `SETS` hold after the step."""
    goals = list(VECTORS)
    for symbol, meaning in as_definitions(SETS).items():
        sender, number, *_ = symbol.axes
        is_sent = within(number, KNOWN(sender, sender)) if number.sort == N else smt.TRUE
        goals.append(forall(symbol.axes, implies(is_sent, eq(symbol(*symbol.axes), meaning))))
    return [expand_sets(smt.expand(goal, as_definitions(UPDATES[step]))) for goal in goals]


@pytest.mark.parametrize("step", UPDATES)
def test_counts_describe_the_pasts_of_every_causally_ordered_run(step):
    given = [ADDRESSES, *VECTORS * (step != "start"), *GUARDS[step], *[IS_DUE] * (step == "receive")]
    assert unproved_goals(given, preservation_goals(step)) == []


@pytest.mark.slow
def test_counts_do_not_describe_pasts_after_an_early_delivery():
    is_broken = and_(ADDRESSES, *VECTORS, *GUARDS["receive"], not_(preservation_goals("receive")[5]))
    assert has_small_model(is_broken) and not has_small_model(and_(is_broken, IS_DUE))


def recursion(k, t, d):
    """Return the recursive definitions of `LATEST` and `COUNT_TO` for t >= 1."""
    before = k, smt.plus(t, -1), d
    return and_(
        eq(LATEST(k, t, d), ite(DEST(k, t, d), t, LATEST(*before))),
        eq(COUNT_TO(k, t, d), ite(DEST(k, t, d), smt.plus(COUNT_TO(*before), 1), COUNT_TO(*before))),
    )


@pytest.mark.slow
@pytest.mark.parametrize("load", ["multicast", "broadcast"])
def test_the_axioms_of_latest_and_amount_follow_by_induction(load):
    """Among the first t messages of k, `LATEST` is the last one addressed to d, and `COUNT_TO` counts those to d."""
    to_all = [
        implies(le(ZERO, t), eq(s(k, t, d), smt.expand(s(k, t, d), clock_axioms.BROADCAST_DEFINITIONS)))
        for s in clock_axioms.BROADCAST_DEFINITIONS
    ]
    axioms = [forall([k, t, d], one) for one in to_all] if load == "broadcast" else clock_axioms.COUNTER_AXIOMS

    def up_to(n):
        opened = (smt.open_binder(not_(axiom)) for axiom in axioms)
        return [not_(exists(bound, and_(wrong, *(le(x, n) for x in bound if x.sort == N)))) for bound, wrong in opened]

    given = [
        ADDRESSES,
        LOADS[load],
        forall([k, d], smt.all_equal((LATEST(k, ZERO, d), COUNT_TO(k, ZERO, d)), (ZERO, ZERO))),
    ]
    assert unproved_goals(given, up_to(ZERO)) == []
    given += [le(ONE, NUMBER), forall([k, d], recursion(k, NUMBER, d)), *up_to(smt.plus(NUMBER, -1))]
    assert unproved_goals(given, up_to(NUMBER)) == []


def definitions(cut, owner):
    """Yield the definitions of the counters of the causal past `cut`.

    `covered(k, d)` is the greatest count for k in the clock of any message to d in that past, or 0. `followed(k)` is
    the same over all messages.
    """
    yield forall([k, d], eq(cut.seen(k, d), seen(cut.known, owner, k, d)))
    for top, counts in ((cut.covered(k, d), and_(cut.has(q, u), DEST(q, u, d))), (cut.followed(k), cut.has(q, u))):
        yield forall([k, d, q, u], implies(counts, le(CLOCK(q, u, k), top)))
        yield forall([k, d], or_(eq(top, ZERO), exists([q, u], and_(counts, eq(CLOCK(q, u, k), top)))))


def underived_goals(step, load, goals):
    """Return the indices of the goals that do not follow from the definitions of the counters they mention."""
    pasts = [*definitions(STATE_PAST, ME), *(definitions(COPY_PAST, SENDER) if step == "receive" else ())]
    newest = forall([d], implies(le(ONE, NUMBER), recursion(SENDER if step == "receive" else ME, NUMBER, d)))
    failed = []
    for i, goal in enumerate(goals):
        symbols = goal.symbols | {DEST, CLOCK, STATE_PAST.known, COPY_PAST.known}
        used = (
            [newest]
            if COUNT_TO in symbols
            else [x for x in (*pasts, *clock_axioms.COUNTER_AXIOMS) if x.symbols <= symbols]
        )
        if goal.op == "not" and goal.args[0].op == "exists" and {STATE_PAST.followed, COPY_PAST.followed} & symbols:
            bound, wrong = smt.open_binder(goal.args[0])  # lead Z3 to the latest message of each process in the goal
            latest = [CLOCK(p, cut.known(p), p) for p in bound if p.sort == P for cut in (STATE_PAST, COPY_PAST)]
            goal, used = not_(wrong), [*used, *(eq(smt.fresh(N), one) for one in latest)]
        given = [network_axioms.to_global(x) for x in (ADDRESSES, LOADS[load], *VECTORS, *GUARDS.get(step, ()), *used)]
        given = [smt.expand(x, clock_axioms.BROADCAST_DEFINITIONS) for x in given] if load == "broadcast" else given
        failed += [i for _ in unproved_goals(given, smt.conjuncts(network_axioms.to_global(goal)))]
    return failed


@pytest.mark.slow
@pytest.mark.parametrize("step", ["send", "receive", "internal"])
@pytest.mark.parametrize("load", LOADS)
def test_every_other_axiom_follows_from_the_definitions(step, load):
    """Only the axioms that number the processes from 1 to n are left out."""
    done = [*clock_axioms.COUNTER_AXIOMS, *(clock_axioms.step_axioms(step, "multicast") if load != "multicast" else ())]
    goals = [
        axiom for axiom in clock_axioms.step_axioms(step, load) if axiom not in done and smt.RANK not in axiom.symbols
    ]
    assert goals and underived_goals(step, load, goals) == []


@pytest.mark.slow
@pytest.mark.parametrize("step", UPDATES)
def test_the_counters_after_a_step_fit_their_definitions(step):
    assert underived_goals(step, "multicast", list(definitions(clock_axioms.PAST_AFTER[step], ME))) == []


@pytest.mark.slow
def test_due_and_required_agree_with_their_set_definitions():
    """A copy is due if causal order allows its delivery. A message is required for d until its delivery at d, or a
    later message to d, is in the past.
    """
    covers = exists([q, u], and_(HAS_SEND(ME, q, u), DEST(q, u, d), SEND_BEFORE(q, u, k, t)))
    required = and_(HAS_SEND(ME, k, t), DEST(k, t, d), not_(HAS_DELIVERY(ME, k, t, d)), not_(covers))
    is_last = and_(is_missing(k, t), not_(exists([q, u], and_(is_missing(q, u), le(t, CLOCK(q, u, k))))))
    goals = [
        eq(IS_DUE, clock_axioms.DELIVERABLE),
        eq(IS_DUE, network_axioms.DELIVERABLE),
        eq(forall([t], not_(is_missing(SENDER, t))), clock_axioms.IN_FIFO_ORDER),
        eq(expand_sets(required), STATE_PAST.required(k, t, d)),
        *(implies(is_last, part) for part in smt.conjuncts(clock_axioms.last_missing(k, t))),
    ]
    assert underived_goals("receive", "multicast", goals) == []
