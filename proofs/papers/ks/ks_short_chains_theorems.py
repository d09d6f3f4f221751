"""Lemma 8 of Kshemkalyani and Singhal: 2n identifiers per copy suffice to order chains of one and two messages.

`ks_short_chains` defines the algorithm. Two other readings, and the extension to longer chains, are refuted.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

import z3
from z3 import And, ForAll, Implies

from precede.proofs.framework.concrete_runs import Interpretation, Run, interpretation_of, start_run
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, Message, before, dest, m
from precede.proofs.framework.safety import M1, RELIABLE, M, i, j
from precede.proofs.framework.small_models import SmallInduction
from precede.proofs.framework.steps import ALL_STEPS, Action, Steps
from precede.proofs.framework.theorem import Refutation, Theorem
from . import ks_short_chains as short
from .ks_short_chains import Chains, Reading, had, known_before, up_to

S = short.some_state()
link = z3.Const("link", Message)
WITH_COLUMNS = Reading(records_column=True)


def delivery_lemmas(s: Chains, action: Action) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that a copy passes the delivery condition only after its predecessors."""
    if action.name != "receive":
        return []
    due = And(known_before(M, m), dest(m, j))
    return [("what must come first is delivered", ForAll([m], Implies(due, s.got(j, m))))]


def make_induction(name: str, reading: Reading) -> SmallInduction[Chains]:
    """Return the induction for a reading. If columns are recorded, knowledge may exceed one hop."""
    return SmallInduction(
        name,
        S,
        MESSAGE_AXIOMS,
        short.initial,
        lambda s: short.invariant(s, exact=not reading.records_column),
        lambda s, steps: (short.send(s, i, M, steps, reading), short.receive(s, j, M, steps, reading)),
        delivery_lemmas,
    )


INDUCTION = make_induction("chains of two", short.DEFAULT)
COLUMNS = make_induction("chains of two, columns recorded", WITH_COLUMNS)


def order_conditions(known: SmallInduction[Chains], name: str) -> Callable[[Steps], Iterable[Condition]]:
    """Return the conditions that M1 is delivered before M if the sender of M had sent M1, or had delivered M1 or a
    later message of M1's sender."""

    def conditions(steps: Steps) -> Iterable[Condition]:
        here = (*known.hypotheses, S.got(j, M), dest(M1, j))
        yield Condition(f"{name}: chains of one", (*here, before(M1, M)), S.got(j, M1))
        yield Condition(f"{name}: chains of two", (*here, had(M, link), up_to(M1, link)), S.got(j, M1))

    return conditions


def lemma_8(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 8: deliveries respect short chains, and a copy waits for nothing else."""
    yield from order_conditions(INDUCTION, "L8")(steps)
    due = ForAll([m], Implies(And(known_before(M, m), dest(m, j)), S.got(j, m)))
    yield Condition("L8: what is due is ready", (*INDUCTION.hypotheses, short.in_transit(S, j, M), due),
                    short.ready(S, j, M))  # fmt: skip


def run_of(world: Interpretation, reading: Reading, steps: Sequence[tuple[str, int, str]]) -> Run[Chains]:
    """Return the run of these steps, each given as ("send" or "receive", process, message)."""
    run = start_run(world, S, short.initial)
    for done, process, message in steps:
        move = short.send if done == "send" else short.receive
        at, this = world.process(process), world.message(message)
        run = run.step(lambda s, move=move, at=at, this=this: move(s, at, this, ALL_STEPS, reading))  # type: ignore[misc]
    return run


def refute_without_itself() -> Sequence[Condition]:
    """Refute KS-23senda: 1 sends a to 2 and 3. Process 2 is not told of the copy to 3, and its b overtakes it."""
    w = interpretation_of(a=(1, {2, 3}), b=(2, {3}))
    steps = [("send", 1, "a"), ("receive", 2, "a"), ("send", 2, "b"), ("receive", 3, "b")]
    run = run_of(w, Reading(counts_itself=False), steps)
    return [run.condition("KS-23senda: chains of two", short.respects_chains(run.state))]


def refute_without_own() -> Sequence[Condition]:
    """Refute KS-23ownb: 1 sends a and b to 2, which delivers b first."""
    w = interpretation_of(a=(1, {2}), b=(1, {2}))
    run = run_of(w, Reading(names_own=False), [("send", 1, "a"), ("send", 1, "b"), ("receive", 2, "b")])
    return [run.condition("KS-23ownb: chains of one", short.respects_chains(run.state))]


def refute_chain_of_three() -> Sequence[Condition]:
    """Refute the lemma for a chain of three, as in Theorem 8: a goes from 1 to 2 and 4, b from 2 to 3, and c from 3 to
    4, where it overtakes a."""
    w = Interpretation(4, {"a": (1, frozenset({2, 4})), "b": (2, frozenset({3})), "c": (3, frozenset({4}))})
    steps = [("send", 1, "a"), ("receive", 2, "a"), ("send", 2, "b"), ("receive", 3, "b"), ("send", 3, "c")]
    run = run_of(w, short.DEFAULT, [*steps, ("receive", 4, "c")])
    return [run.condition("L8 for chains of three", run.state.got(w.process(4), w.message("a")))]


SCRIPT = Path(__file__).parents[2] / "scripts" / "chain_of_three.txt"
SOURCE = "Kshemkalyani, Singhal 1998, Section 7.1, Lemma 8"
CHECK_ARGS = ("chains-two", "--processes", "3", "--property", "C-KS-L8", "--reading")
THEOREMS: tuple[Theorem, ...] = (
    Theorem(
        "C-KS-L8",
        SOURCE,
        "CO over chains of length two is possible with O(n) identifiers (2n)",
        (INDUCTION,),
        lemma_8,
        assumptions=(RELIABLE,),
        on_paper=("minimal", "fairness"),
        steps=short.LABELS,
        formula="if (1) counts the message that carries it and (2) names the sender's own latest message to j: two"
        " lists with an identifier for each process; a copy waits only for what comes before it on such a chain. What a"
        " process stores is a matrix",
    ),
    Theorem(
        "KS-23b",
        SOURCE,
        "j may record its own column as well, by maximum",
        (COLUMNS,),
        order_conditions(COLUMNS, "KS-23b"),
        assumptions=(RELIABLE,),
        steps=short.LABELS,
        formula="the order of deliveries; copies may wait for messages that longer chains tell of",
    ),
    Theorem(
        "KS-23senda",
        SOURCE,
        "(1) may leave out the message that carries it",
        refutation=Refutation(refute_without_itself, (*CHECK_ARGS, "KS-23senda", "--sends", "2"), 4),
        repaired="it counts (KS-23sendb): C-KS-L8",
    ),
    Theorem(
        "KS-23ownb",
        SOURCE,
        "(2) may leave out the sender's own latest message to j",
        refutation=Refutation(refute_without_own, (*CHECK_ARGS, "KS-23ownb", "--sends", "2", "--dests", "unicast"), 3),
        repaired="it is named (KS-23owna): C-KS-L8",
    ),
    Theorem(
        "KS-23three",
        SOURCE,
        "the same identifiers order chains of three messages",
        refutation=Refutation(
            refute_chain_of_three, ("chains-two", "--scenario", str(SCRIPT), "--property", "CausalOrder"), 6
        ),
        repaired="chains of at most two: C-KS-L8",
    ),
)
