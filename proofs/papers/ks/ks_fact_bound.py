"""How many facts "m must still reach d" causal order can require at once (Kshemkalyani and Singhal, Section 7).

The paper speaks of n^2, one for each pair of a sender and a destination. Z3 proves that there are at most (n-1)^2: one
per pair of different processes, and none about the storing process but for its own messages. The runs of `ks_chains`
attain that bound on the message `link`, if every process p first broadcasts a message, `first(p)`.

A fact is required of p while p knows of m, but neither of its delivery at d nor of a later send to d.
"""

from collections.abc import Iterable

from z3 import And, ForAll, Implies, Not, Or

from ...framework.concrete_runs import interpretation_of
from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, dest, required_before, sender
from ...framework.safety import RELIABLE
from ...framework.small_models import SmallInduction
from ...framework.steps import Steps
from ...framework.symbols import d, m, n, p
from ...framework.theorem import NamedFormulas, Theorem, Witness
from . import ks_chains
from .ks_chains import SOURCE, X, first, link, takes_part
from .ks_constraints import INDUCTION as ANY_PROTOCOL
from .ks_constraints import Protocol, S
from .ks_readings import rcv, run_of, snd


def own_deliveries(s: Protocol) -> NamedFormulas:
    """Return one more invariant of any protocol that keeps causal order."""
    is_delivered = Implies(And(s.pasts.past(p, m), dest(m, p), sender(m) != p), s.pasts.delivered(p, m, p))
    return [("what others sent to a process is delivered there if it is known", ForAll([p, m], is_delivered))]


OWN_DELIVERIES = SmallInduction(
    "any protocol, own deliveries",
    S,
    (*MESSAGE_AXIOMS, *ANY_PROTOCOL.invariant(S)),
    lambda s: s.pasts.initially(),
    own_deliveries,
    ANY_PROTOCOL.actions,
    ANY_PROTOCOL.lemmas,
)


def max_required_facts(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for the bound, and that `link` attains it."""
    required = S.pasts.required
    hypotheses = (*OWN_DELIVERIES.hypotheses, required(p, m, d))
    yield Condition("KS-22: about the process, only facts of its own messages", hypotheses, Or(d != p, sender(m) == p))
    yield Condition("KS-22: one fact of each pair", (*hypotheses, required(p, n, d), sender(m) == sender(n)), m == n)
    no_self = ForAll([m], Not(dest(m, sender(m))))
    yield Condition("KS-22: about a sender, none", (*hypotheses, no_self), d != sender(m))
    all_to_all = ForAll([p, d], And(takes_part(p), dest(first(p), d) == (p != d)))
    all_required = ForAll([p, d], Implies(And(p != d, d != X), required_before(link, first(p), d)))  # X sends `link`
    yield Condition("KS-22: all others at once", (*ks_chains.HYPOTHESES, S.pasts.sent(link), all_to_all), all_required)


def max_facts_witness() -> Iterable[Witness]:
    """Yield a run of KS that attains the bound: three processes broadcast, and process 1 collects and sends on."""
    domain = interpretation_of(f1=(1, {2, 3}), f2=(2, {1, 3}), f3=(3, {1, 2}), link=(1, {2}))
    broadcasts = [snd(domain, a, f"f{a}") for a in (1, 2, 3)]
    run = run_of(domain, [*broadcasts, rcv(domain, 1, "f2"), rcv(domain, 1, "f3"), snd(domain, 1, "link")])
    carried = [
        run.state.carries(domain.message("link"), domain.process(2), domain.message(f"f{a}"), domain.process(d))
        for a, d in ((1, 2), (1, 3), (2, 3), (3, 2))
    ]
    yield "KS-22: KS carries four facts of nine pairs", (*run.formulas, *carried)


THEOREMS = (
    Theorem("KS-22", SOURCE + ", Section 7",
            "how many of the n^2 pairs of a sender and a destination can be required at once, and on one message",
            rests_on=(ANY_PROTOCOL, OWN_DELIVERIES, ks_chains.INDUCTION), conditions=max_required_facts,
            witness=max_facts_witness, assumptions=(RELIABLE, "no process sends to itself, but for the last bound"),
            on_paper=("injection", "script"),
            formula="never n^2: at most (n-1)^2, and all of these at once on the message from x to y; where processes "
                    "send to themselves, at most n(n-1)+1"),
)  # fmt: skip
