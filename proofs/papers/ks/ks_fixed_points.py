"""Section 3.2 and Corollary 1 of Kshemkalyani and Singhal (KS): where the fact "m must still reach d" stops travelling.

In KS each process keeps such facts in its LOG, and passes them on with its messages. A fact is no longer needed after a
*fixed point*, of which there are two kinds: the delivery of m at d (FP1), and a first later send to d (FP2), which
waits for m and so takes its place. Example: P1 sends a to P3 and then b to P2. If P2 delivers b and sends c to P3, that
send is an FP2 of the fact about a.

Z3 proves, from the invariant of KS, that the fact reaches each FP2, and that no fixed point of a fact happens before
another.

`snd` and `rcv` are the actions in which j sends or delivers M; each has a `guard` and the state `after` it.
"""

from collections.abc import Iterable

import z3
from z3 import And, ForAll, Implies, Not

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, delivered_before, dest, hb, required_before
from ...framework.small_models import SmallInduction
from ...framework.steps import Steps
from ...framework.symbols import M, d, j, m, p, x
from ...framework.theorem import NamedFormulas, Theorem, formulas_of
from . import ks
from .ks_paths import INVARIANT, y
from .ks_safety import HYPOTHESES, INDUCTION, S, theorem


def own_deliveries(s: ks.KS) -> NamedFormulas:
    """Return an auxiliary invariant: a process has delivered every message to itself that lies in its causal past."""
    is_delivered = Implies(And(s.pasts.past(p, m), dest(m, p)), s.pasts.delivered(p, m, p))
    return [("what a process knows to be sent to it is delivered there", ForAll([p, m], is_delivered))]


OWN_DELIVERIES = SmallInduction(
    "KS, own deliveries",
    S,
    (*MESSAGE_AXIOMS, *INVARIANT),
    ks.initial,
    own_deliveries,
    INDUCTION.actions,
    INDUCTION.lemmas,
)


def corollary_1(steps: Steps) -> Iterable[Condition]:
    """Yield Corollary 1: just before a first later send to d (FP2), the sender's LOG has the fact, and the send carries
    it to d."""
    snd, _ = INDUCTION.actions(S, steps)
    pasts = S.pasts
    fp2 = And(pasts.past(j, m), dest(m, d), dest(M, d), Not(pasts.covered(j, m, d)), Not(pasts.delivered(j, m, d)))
    yield Condition("C1: the fact is in LOG before an FP2", (*HYPOTHESES, snd.guard, fp2), S.stores(j, m, d))
    yield Condition("C1: an FP2 carries it to d", (*HYPOTHESES, snd.guard, fp2), snd.after.carries(M, d, m, d))


def is_fp2(x: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: x is a fixed point FP2 of the fact that m must reach d."""
    return And(S.pasts.sent(x), required_before(x, m, d), dest(x, d))


def fixed_points_concurrent(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that no fixed point of a fact happens before another: no FP2 precedes another FP2, the
    delivery of m at d (FP1) precedes no FP2, and no later send to d precedes that delivery."""
    both_fp2 = (*HYPOTHESES, is_fp2(x, m, d), is_fp2(y, m, d))
    yield Condition("FP: two FP2 are concurrent", both_fp2, Not(hb(x, y)))
    yield Condition("FP: no FP1 is before an FP2", (*HYPOTHESES, is_fp2(x, m, d)), Not(delivered_before(x, m, d)))
    _, rcv = INDUCTION.actions(S, steps)
    given = (*HYPOTHESES, *formulas_of(own_deliveries(S)), rcv.guard, dest(x, j), hb(M, x))
    yield Condition("FP: no later send to d is before FP1", (*given, rcv.after.pasts.past(j, x)), z3.BoolVal(False))


# In the paper's notation, (i,a) is the send of m: event a of process i.
THEOREMS: tuple[Theorem, ...] = (
    theorem(
        "C-KS-FP",
        "Section 3.2",
        "distinct fixed points of one fact are concurrent; at an FP2 the delivery is not in "
        "the past; no send to d lies strictly between (i,a) and an FP1",
        fixed_points_concurrent,
        rests_on=(INDUCTION, OWN_DELIVERIES),
    ),
    theorem("C-KS-C1", "Corollary 1", "the fact reaches its fixed points", corollary_1),
)
