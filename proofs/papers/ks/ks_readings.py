"""Runs that refute Kshemkalyani-Singhal (KS) as printed, other readings of its steps, and its lookahead (Section 4.5).

A send (SND) attaches entries, called O_M, to the copy for each destination. A receipt (RCV) waits for the messages that
these list for it (step 1), adds the message's own entry (3), merges O_M into LOG (4) and drops empty entries (5).
*Lookahead* merges already on arrival, while the copy still waits.

Each `refute_` function scripts a short run. Z3 confirms that the run is possible under the reading, and that the claim
fails after it.

Notation: `w` is the finite domain of a run, with each message given as name=(sender, destinations). So `snd(w, 1, "a")`
is the step in which process 1 sends a.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

import z3
from z3 import And, ForAll, Implies, Not, Or

from ...framework.concrete_runs import Interpretation, Run, Step, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.pasts import before, dest, undelivered
from ...framework.steps import ALL_STEPS, Action, Steps, omitting
from ...framework.symbols import arbitrary, d, m, n, p
from ...framework.theorem import Refutation, Theorem
from . import ks
from .ks_safety import theorem

PRINTED = omitting("RCV(4) first test")
"""RCV(4) as printed. Its first test requires an entry of LOG to be absent from LOG, so it never fires."""


def run_of(domain: Interpretation, steps: Sequence[Step[ks.KS]]) -> Run[ks.KS]:
    """Return the run of KS that takes these steps."""
    return start_run(domain, arbitrary(ks.KS), ks.initial).extend(steps)


def snd(domain: Interpretation, j: int, M: str) -> Step[ks.KS]:
    """Return the step in which j sends M."""
    return lambda s: ks.snd(s, domain.process(j), domain.message(M))


def rcv(domain: Interpretation, j: int, M: str, steps: Steps = ALL_STEPS) -> Step[ks.KS]:
    """Return the step in which j delivers M."""
    return lambda s: ks.rcv(s, domain.process(j), domain.message(M), steps)


def nothing_redundant(s: ks.KS) -> z3.BoolRef:
    """Return the formula: LOG holds only required facts."""
    return ForAll([p, m, d], Implies(s.stores(p, m, d), s.pasts.required(p, m, d)))


def nothing_missing(s: ks.KS) -> z3.BoolRef:
    """Return the formula: LOG holds all required facts."""
    return ForAll([p, m, d], Implies(s.pasts.required(p, m, d), s.stores(p, m, d)))


def refute_printed_guard() -> Sequence[Condition]:
    """Refute that RCV(4) as printed keeps only required facts. Process 1 sends a and then b, which supersedes a. It
    then learns the obsolete fact about a again from process 3, and keeps it."""
    w = interpretation_of(a=(1, {2, 3}), b=(1, {2, 3}), c=(3, {1}))
    run = run_of(w, [snd(w, 1, "a"), snd(w, 1, "b"), rcv(w, 3, "a"), snd(w, 3, "c"), rcv(w, 1, "c", PRINTED)])
    return [run.condition("KS-2a: LOG has nothing redundant", nothing_redundant(run.state))]


def printed_guard_never_holds(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that the printed guard is false for every entry of LOG."""
    s = arbitrary(ks.KS)
    printed_guard = And(before(m, n), Not(s.entry(p, n)))
    yield Condition("KS-2a: the printed guard never holds", (s.entry(p, n),), Not(printed_guard))


def send_shared(s: ks.KS, w: Interpretation, j: int, M: str, lowest: int) -> Action:
    """Return the send action under reading KS-6c, which reduces one shared O_M for each destination in turn. Every copy
    except the one to process `lowest` loses the facts about the destinations of M."""
    action = ks.snd(s, w.process(j), w.message(M))
    after, message = action.after, w.message(M)
    first_served = w.process(lowest)

    def OD(x: z3.ExprRef, e: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        return And(after.OD(x, e, m, d), Or(x != message, e == first_served, Not(dest(message, d))))

    return replace(action, after=replace(after, OD=OD))


def refute_shared_copy() -> Sequence[Condition]:
    """Refute causal order with a shared O_M (KS-6c). Process 1 sends a to process 3, then b to processes 2 and 3. The
    copy of b to process 3 is made from the copy to process 2, so it omits a and overtakes it."""
    w = interpretation_of(a=(1, {3}), b=(1, {2, 3}))
    run = run_of(w, [snd(w, 1, "a"), lambda s: send_shared(s, w, 1, "b", lowest=2), rcv(w, 3, "b")])
    return [run.condition("KS-6c: causal order", run.state.pasts.causal_order())]


def refute_own_entry() -> Sequence[Condition]:
    """Refute KS-32b: if a message's O_M contains its own entry, the message waits for itself."""
    w = interpretation_of(a=(1, {3}))

    def send(s: ks.KS) -> Action:
        action, a = ks.snd(s, w.process(1), w.message("a")), w.message("a")
        O = lambda x, e, m: Or(action.after.O(x, e, m), And(x == a, m == a))  # noqa: E731
        OD = lambda x, e, m, d: z3.If(And(x == a, m == a), dest(a, d), action.after.OD(x, e, m, d))  # noqa: E731
        return replace(action, after=replace(action.after, O=O, OD=OD))

    run = run_of(w, [send])
    is_ready = ks.ready(run.state, w.process(3), w.message("a"))
    return [run.condition("KS-32b: a copy without predecessors is ready", is_ready)]


def refute_literal_section_4_2() -> Sequence[Condition]:
    """Refute that older entries stay in LOG: process 1 sends twice to process 3, and the first entry is purged."""
    w = interpretation_of(a=(1, {3}), b=(1, {3}))
    run = run_of(w, [snd(w, 1, "a"), snd(w, 1, "b")])
    older = ForAll([p, m, n], Implies(And(run.state.entry(p, n), before(m, n)), run.state.entry(p, m)))
    return [run.condition("IMPL: an entry has all older ones of its sender with it", older)]


LOOKAHEAD_STEPS = {
    "a": omitting("RCV(3) insert", "RCV(3) delete"),
    "b": omitting("RCV(3) insert", "RCV(3) delete", "RCV(4) union"),
    "c": ALL_STEPS,
    "d": omitting("RCV(3) delete"),
}
"""The parts of RCV(3) to RCV(5) that lookahead runs, for each letter of reading KS-3."""


def lookahead_step(w: Interpretation, j: int, M: str, letter: str) -> Step[ks.KS]:
    """Return the step in which M arrives at j and must wait, but RCV(4) and RCV(5) already run."""

    def step(s: ks.KS) -> Action:
        process, message = w.process(j), w.message(M)
        action = ks.rcv(s, process, message, LOOKAHEAD_STEPS[letter])
        waits = And(undelivered(s.pasts, process, message), Not(ks.ready(s, process, message)))
        return Action("arrival", waits, replace(action.after, pasts=s.pasts))

    return step


def refute_lookahead() -> Sequence[Condition]:
    """Refute the four forms of lookahead in `LOOKAHEAD_STEPS`: form a violates causal order, and forms b to d lose
    required facts from LOG."""
    # Form a: b arrives early at process 1 and erases the fact that a must reach 2. Then c overtakes a there.
    w = interpretation_of(a=(3, {1, 2}), b=(3, {1, 2}), c=(1, {2}))
    steps = [snd(w, 3, "a"), snd(w, 3, "b"), lookahead_step(w, 1, "b", letter="a"), rcv(w, 1, "a")]
    run = run_of(w, [*steps, snd(w, 1, "c"), rcv(w, 2, "c")])
    conditions = [run.condition("V2: causal order, KS-3a", run.state.pasts.causal_order())]
    # Form b: c arrives at process 1 before b, and shrinks LOG by what process 1 does not yet causally know.
    w = interpretation_of(a=(1, {3}), b=(3, {1}), c=(3, {1, 2}))
    steps = [snd(w, 1, "a"), rcv(w, 3, "a"), snd(w, 3, "b"), snd(w, 3, "c"), lookahead_step(w, 1, "c", letter="b")]
    run = run_of(w, steps)
    conditions.append(run.condition("V2: LOG has what is required, KS-3b", nothing_missing(run.state)))
    # Forms c and d: b arrives at process 2 before a, and its entry displaces that of a.
    for letter in "cd":
        w = interpretation_of(a=(1, {2, 3}), b=(1, {2, 3}))
        run = run_of(w, [snd(w, 1, "a"), snd(w, 1, "b"), lookahead_step(w, 2, "b", letter), rcv(w, 2, "a")])
        conditions.append(run.condition(f"V2: LOG has what is required, KS-3{letter}", nothing_missing(run.state)))
    return conditions


def check_args(reading: str, property: str, model: str = "ks") -> tuple[str, ...]:
    """Return the arguments of `precede check` that find a run in which this reading violates the property."""
    return (model, "--sends", "3", "--reading", reading, "--property", property)


THEOREMS: tuple[Theorem, ...] = (
    theorem(
        "KS-2a",
        "RCV(4), the printed guard",
        "RCV(4) as printed keeps LOG free of what is redundant",
        printed_guard_never_holds,
        refutation=Refutation(refute_printed_guard, check=check_args("KS-2a", "Minimality"), steps=5),
        repaired="the guard of the comment (KS-2b): C-KS-T7; the printed one never holds, so that the first test"
        " deletes nothing",
    ),
    theorem(
        "KS-6c",
        "SND(2)",
        "one O_M for all destinations, reduced for one after another, keeps causal order",
        refutation=Refutation(refute_shared_copy, check=check_args("KS-6c", "CausalOrder"), steps=3),
        repaired="a copy of LOG for each (KS-6a): C-KS-T4",
    ),
    theorem(
        "KS-32b",
        "SND(2), RCV(3)",
        "the message's own entry may be part of O_M when it is sent",
        refutation=Refutation(refute_own_entry, check=check_args("KS-32b", "NoNeedlessDelay"), steps=1),
        repaired="RCV(3) inserts it (KS-32a): C-KS-T5",
    ),
    theorem(
        "C-KS-IMPL-literal",
        "Section 4.2, as printed",
        "if l(i,a2) is in LOG and a1 < a2 then l(i,a1) is in LOG",
        refutation=Refutation(
            refute_literal_section_4_2, check=("ks", "--sends", "3", "--property", "C-KS-IMPL-literal"), steps=2
        ),
        repaired="explicitly or implicitly: C-KS-IMPL",
    ),
    theorem(
        "C-KS-V2",
        "Section 4.5",
        "lookahead: redundant facts leave LOG earlier; the steps may be reordered this way",
        refutation=Refutation(refute_lookahead, check=check_args("KS-3a", "CausalOrder", "ks-lookahead"), steps=6),
    ),
)
