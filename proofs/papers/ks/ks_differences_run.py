"""Counterexample to reading KS-8a of Kshemkalyani-Singhal: omitting unchanged entries violates causal order.

Under KS-8a a copy omits the entries that the last copy to the same process carried, and the receiver treats the rest as
the whole control information O_M. An omitted entry then looks like one that is no longer needed.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import z3
from z3 import And, ForAll, Not

from precede.proofs.framework.concrete_runs import Interpretation, Step, interpretation_of
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.pasts import d
from precede.proofs.framework.steps import Action
from precede.proofs.framework.theorem import Refutation
from . import ks
from .ks_readings import rcv, run_of, snd


def send_differences(world: Interpretation, j: int, M: str, e: int, last: str) -> Step[ks.KS]:
    """Return the step in which j sends M, omitting for e the entries that its message `last` carried."""
    this, before, to = world.message(M), world.message(last), world.process(e)

    def step(s: ks.KS) -> Action:
        action = ks.snd(s, world.process(j), this)
        after = action.after

        def told(m: z3.ExprRef) -> z3.BoolRef:
            return And(s.O(before, to, m), ForAll([d], s.OD(before, to, m, d) == after.OD(this, to, m, d)))

        def O(x: z3.ExprRef, e: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
            return And(after.O(x, e, m), Not(And(x == this, e == to, told(m))))

        return replace(action, after=replace(after, O=O))

    return step


def refute_omission() -> Sequence[Condition]:
    """Refute causal order. Process 2 sends a to 1, then b and c to 3. Only b says that a must reach 1, so after c,
    process 3 drops that fact, and its message f to 1 overtakes a."""
    w = interpretation_of(a=(2, {1}), b=(2, {3}), c=(2, {3}), f=(3, {1}))
    steps = [snd(w, 2, "a"), snd(w, 2, "b"), send_differences(w, 2, "c", 3, "b"), rcv(w, 3, "b"), rcv(w, 3, "c")]
    run = run_of(w, [*steps, snd(w, 3, "f"), rcv(w, 1, "f")])
    return [run.condition("KS-8a: causal order", run.state.pasts.causal_order())]


CHECK_ARGS = (
    "ks-differences", "--reading", "KS-8a", "--channel", "fifo", "--processes", "3", "--sends", "4",
    "--dests", "unicast", "--property", "CausalOrder",
)  # fmt: skip
REFUTATION = Refutation(refute_omission, CHECK_ARGS, 7)
