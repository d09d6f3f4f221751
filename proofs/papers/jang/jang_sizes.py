"""Proofs and refutations of the remarks of Jang et al. on size (Section 6.1), on step R6, and on their relation to KS.

- The paper bounds the tuples of one sender by n - 1. The proof gives each tuple a process to itself, its reserved
  place: a destination in D, or any destination of the message if D is empty. The printed bound is one too small for a
  process's own tuples, because a send prunes the empty tuples before it adds the new one.
- The paper says that the receive step R6, which intersects the sets D of CI and CI_m, matters only for multicasts. A
  run of two unicasts refutes that.
- The algorithm holds the same information as that of Kshemkalyani and Singhal (KS), whose LOG is CI, and whose O_M is
  CI_m together with DC.

`jang` defines a tuple. `KS` is an arbitrary state of KS, with the invariant `KS_KNOWN`.
"""

from collections.abc import Iterable, Sequence

import z3
from z3 import And, Exists, ForAll, Function, Implies, Not, Or

from ...framework.concrete_runs import P1, P3, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.pasts import before, dest, sender, undelivered
from ...framework.safety import RELIABLE
from ...framework.small_models import select_facts, size_limit
from ...framework.steps import Steps, omitting
from ...framework.symbols import M, Message, Process, arbitrary, d, j, k, m, n, p, x
from ...framework.theorem import Refutation, Theorem, Witness
from ..ks import ks
from ..ks.ks_safety import HYPOTHESES as KS_KNOWN
from ..ks.ks_safety import INDUCTION as KS_INDUCTION
from ..ks.ks_safety import S as KS
from ..ks.ks_sizes import is_place
from . import jang
from .jang import listed
from .jang_theorems import HYPOTHESES, INDUCTION, NO_SELF, S, theorem

place = Function("place", Process, Message, Process)  # place(p, m): the place of the tuple of m in CI of p
place_m = Function("place_m", Message, Message, Process)
"""place_m(x, m): the same map as `place`, for the tuple of m that message x carries."""


def is_latest_or_nonempty(p: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the tuple of m in CI of p is its sender's latest, or its D is not empty."""
    return Or(Exists([listed], S.D(p, m, listed)), Not(Exists([k], And(S.tuple(p, k), before(m, k)))))


def size_bound(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for at most n - 1 tuples per sender: `place` maps them to distinct processes other than the
    sender. The one empty tuple that the last send step, S5, may leave in the sender's own CI is counted separately."""
    places = ForAll([m], Implies(S.tuple(p, m), is_place(lambda d: S.D(p, m, d), place(p, m), m)))
    same_sender = And(S.tuple(p, m), S.tuple(p, n), sender(m) == sender(n))
    distinct = And(same_sender, m != n, is_latest_or_nonempty(p, m), is_latest_or_nonempty(p, n))
    yield Condition("J-B1: places in CI", (*HYPOTHESES, places, distinct), place(p, m) != place(p, n))
    one_tuple = (*HYPOTHESES, places, S.tuple(p, m))
    yield Condition("J-B1: the sender is no place in CI", one_tuple, place(p, m) != sender(m))
    # The exception: an empty tuple that is not the latest of its sender.
    extra = (*HYPOTHESES, And(S.tuple(p, m), Not(is_latest_or_nonempty(p, m))))
    yield Condition("J-B1: the empty tuple before the latest is the process's own", extra, sender(m) == p)
    two_extra = And(same_sender, Not(is_latest_or_nonempty(p, m)), Not(is_latest_or_nonempty(p, n)))
    yield Condition("J-B1: it is one at most", (*HYPOTHESES, two_extra), m == n)
    # The same for the tuples on a message x, which has no such exception.
    sent = S.pasts.sent(x)
    places = ForAll([m], Implies(S.CI_m(x, m), is_place(lambda d: S.D_m(x, m, d), place_m(x, m), m)))
    same_sender = And(S.CI_m(x, m), S.CI_m(x, n), sender(m) == sender(n), m != n)
    yield Condition("J-B1: places in CI_m", (*HYPOTHESES, sent, places, same_sender), place_m(x, m) != place_m(x, n))
    one_tuple = (*HYPOTHESES, sent, places, S.CI_m(x, m))
    yield Condition("J-B1: the sender is no place in CI_m", one_tuple, place_m(x, m) != sender(m))


def refute_size_bound() -> Sequence[Condition]:
    """Refute the printed bound with three processes. Process 1 sends one message each to processes 3, 2 and 2, and then
    has three tuples of its own."""
    domain = interpretation_of(a=(1, {3}), b=(1, {2}), c=(1, {2}))
    run = start_run(domain, arbitrary(jang.Jang), jang.initial)
    for name in domain.sends:
        run = run.step(lambda s, name=name: jang.send(s, domain.process(1), domain.message(name)))  # type: ignore[misc]
    three = And(*(run.state.tuple(domain.process(1), domain.message(name)) for name in domain.sends))
    return [run.condition("J-B1 as printed: at most n - 1 tuples of one sender", Not(three))]


def refute_r6_remark() -> Sequence[Condition]:
    """Refute that R6 matters only for multicast. Process 1 sends to process 3, which delivers and replies. At process
    1, CI says that the first message must reach process 3 and CI_m does not, so R6 removes it."""
    domain = interpretation_of(a=(1, {3}), b=(3, {1}))
    a, b = map(domain.message, domain.sends)
    run = start_run(domain, arbitrary(jang.Jang), jang.initial).extend(
        [lambda s: jang.send(s, P1, a), lambda s: jang.receive(s, P3, a), lambda s: jang.send(s, P3, b)]
    )
    without_R6 = jang.receive(run.state, P1, b, omitting("R6 CI", "R6 CI_m")).after
    run = run.step(lambda s: jang.receive(s, P1, b))
    same = ForAll([m, d], run.state.stores(P1, m, d) == without_R6.stores(P1, m, d))
    return [run.condition("J-I4 as printed: without multicast R6 changes nothing", same)]


def equivalent_to_ks(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that Jang and KS hold the same facts over the same pasts. A joint action is one action of
    each system. Each invariant concerns only its own relations and the pasts, so both are preserved."""
    assert KS.pasts == S.pasts
    in_transit = (*HYPOTHESES, *KS_KNOWN, undelivered(S.pasts, j, M))
    yield Condition("J-14: the same copies are receivable", in_transit, jang.ready(S, j, M) == ks.ready(KS, j, M))
    exact = select_facts(jang.exactness(S), "CI is exact") + select_facts(ks.facts(KS), "LOG is exact")
    yield Condition("J-14: CI and LOG", exact, S.stores(p, m, d) == KS.stores(p, m, d))
    exact = select_facts(jang.exactness(S), "CI_m is exact", "DC is exact") + select_facts(ks.facts(KS), "O_M is exact")
    carried = Or(And(S.CI_m(x, m), S.D_m(x, m, d)), And(S.DC(x, j, m), d == j))
    same = carried == KS.carries(x, j, m, d)
    yield Condition("J-14: CI_m with DC, and O_M", (*exact, S.pasts.sent(x), dest(x, j)), same)


def joint_witness() -> Iterable[Witness]:
    """Yield the non-vacuity check that both invariants can hold with a ready copy in transit."""
    is_ready = (undelivered(S.pasts, j, M), jang.ready(S, j, M))
    yield "J-14: both at once", (*HYPOTHESES, *KS_KNOWN, *is_ready, *size_limit(2))


THEOREMS: tuple[Theorem, ...] = (
    theorem(
        "C-J-B1",
        "Section 6.1",
        'a component of CI has at most n-1 tuples ("one for each process")',
        size_bound,
        refutation=Refutation(refute_size_bound, check=("jang", "--sends", "3", "--property", "C-J-B1"), steps=3),
        repaired="at most n-1 tuples in every component of CI_m, and of CI but for the process's own, which may have "
        "one empty tuple more: at most n",
        on_paper=("injection",),
        assumptions=(RELIABLE, NO_SELF, "every message has a destination"),
    ),
    theorem(
        "C-J-B1-nonempty",
        "Section 6.1",
        "a component of CI has at most n-1 tuples that are not empty, and a component of CI_m at most n-1 tuples",
        size_bound,
        on_paper=("injection",),
        assumptions=(RELIABLE, NO_SELF, "every message has a destination"),
    ),
    theorem(
        "C-J-I4",
        "Section 4.3",
        "R6 matters only for multicast",
        refutation=Refutation(
            refute_r6_remark, check=("jang", "--sends", "3", "--dests", "unicast", "--property", "C-J-I4"), steps=4
        ),
    ),
    theorem(
        "J-14",
        "Sections 4.2 and, of KS, 4.3",
        "in one and the same run, the facts of CI and DC of every copy and of every state equal those of KS",
        equivalent_to_ks,
        rests_on=(INDUCTION, KS_INDUCTION),
        witness=joint_witness,
    ),
)
