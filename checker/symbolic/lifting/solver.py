"""Terms as SMT-LIB text, and Z3's answer. Z3 is limited by its own count of work, so a busy machine answers alike."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from threading import get_ident
from typing import Any, NamedTuple

import z3

from precede.proofs.answering import TimeIsUp, Undecided, has_model

from .operator_axioms import axioms_of
from .terms import BOOL, FALSE, TRUE, Binder, Term, not_

PRELUDE = """(declare-sort Process 0) (declare-sort Group 0)
(define-fun max ((a Int) (b Int)) Int (ite (<= a b) b a))
(define-fun min ((a Int) (b Int)) Int (ite (<= a b) a b))"""
HARD = 1_000_000
"""A question that so much work leaves open gets a third more, in which Z3 also tries the terms that it takes to be
irrelevant. That is slower for most questions, and decides some about nested maxima."""


class Script:
    """The text of one question. Names are numbered as they occur, so the text does not depend on earlier questions."""

    def __init__(self) -> None:
        self.lines = [PRELUDE]
        self._names: dict[Any, str] = {}

    def text(self, term: Term, bound: Sequence[Term] = ()) -> str:
        """A term, each shared part written once; what it needs is declared in `lines`."""
        done = {v: str(v.data) for v in bound}
        lets: list[str] = []

        def visit(t: Term) -> str:
            if t.op == "const":
                return str(t.data).lower() if t.sort == BOOL or t.data >= 0 else f"(- {-t.data})"
            if t not in done:
                done[t] = t.op if t.data is None else self._declared(t)
                if t.args:
                    call = f"({done[t]} {' '.join(map(visit, t.args))})"
                    done[t] = f"s{len(lets)}"
                    lets.append(f"(let (({done[t]} {call})) ")
            return done[t]

        last = visit(term)
        return "".join(lets) + last + ")" * len(lets)

    def _declared(self, term: Term) -> str:
        key = term.op, term.sort, term.data
        if key not in self._names:
            name = self._names[key] = f"f{len(self._names)}"
            if term.op != "exists":
                self.lines.append(f"(declare-fun {name} ({' '.join(a.sort for a in term.args)}) {term.sort})")
            if term.op in ("exists", "greatest"):
                self.lines.append(self._definition(name, term.op, term.data))
            for axiom in axioms_of(term):
                self.lines.append(f"(assert {self.text(axiom)})")
        return self._names[key]

    def _definition(self, name: str, op: str, binder: Binder) -> str:
        params, bound = (" ".join(f"({v.data} {v.sort})" for v in part) for part in binder[:2])
        body = self.text(binder.body, (*binder.params, *binder.bound))
        if op == "exists":
            return f"(define-fun {name} ({params}) Bool (exists ({bound}) {body}))"
        number = binder.bound[0].data
        top = f"({name} {' '.join(v.data for v in binder.params)})" if params else name
        is_greatest = f"(and (<= {number} {top}) (let (({number} {top})) {body}))"
        return f"(assert (forall ({params} {bound}) (=> {body} {is_greatest})))"


class Reply(NamedTuple):
    """`follows` is None where Z3 does not know. `used` has the places of the optional hypotheses that a proof used."""

    follows: bool | None
    used: tuple[int, ...] = ()


@lru_cache(maxsize=1)
def _parsed(formulas: tuple[Term, ...], thread: int) -> z3.AstVector:
    """The formulas in a new context of Z3. Only the same question, asked again with another seed, shares it."""
    script = Script()
    asserted = [f"(assert {script.text(term)})" for term in formulas]
    return z3.parse_smt2_string("\n".join([*script.lines, *asserted]), ctx=z3.Context())


def decide(
    given: Sequence[Term], goal: Term, optional: Sequence[Term] = (), *, work: int, seed: int = 0,
    deadline: float | None = None,
) -> Reply:  # fmt: skip
    """Whether the hypotheses imply the goal for all values of the free variables, within `work` of Z3's units.

    Raises TimeoutError after the `deadline`, a time of `time.monotonic()`, and KeyboardInterrupt at Ctrl-C.
    """
    if goal is TRUE:
        return Reply(True)
    formulas = (*optional, *given, not_(goal))
    reply = _reply(formulas, len(optional), deadline, rlimit=work, random_seed=seed)
    if reply.follows is None and work >= HARD:
        return _reply(formulas, len(optional), deadline, rlimit=work // 3, random_seed=seed, relevancy=0)
    return reply


def _reply(formulas: tuple[Term, ...], optional: int, deadline: float | None, **settings: int) -> Reply:
    parsed = _parsed(formulas, get_ident())
    solver = z3.SimpleSolver(ctx=parsed.ctx)
    solver.set(**settings)
    for place, formula in enumerate(parsed, len(formulas) - len(parsed)):
        if 0 <= place < optional:
            solver.assert_and_track(formula, f"h{place}")
        else:
            solver.add(formula)
    try:
        if has_model(solver, deadline):
            return Reply(False)
    except TimeIsUp:
        raise TimeoutError from None
    except Undecided:
        return Reply(None)
    return Reply(True, tuple(sorted(int(name.decl().name()[1:]) for name in solver.unsat_core())))


@lru_cache(maxsize=4096)
def valid(formula: Term) -> bool:
    """Whether Z3 shows with little work that the formula is always true."""
    return formula is not FALSE and decide((), formula, work=100_000).follows is True
