"""What Z3 is told about the operators that it does not know. A question gets only the axioms of those that occur."""

from __future__ import annotations

from collections.abc import Iterator

from . import terms
from .groups import MEMBER
from .terms import ONE, PROCESS_COUNT, PROCESS_OF, RANK, ZERO, Term, and_, eq, forall, implies, le


def operator_axioms(term: Term) -> Iterator[Term]:
    """Yield the axioms of the term's outermost operator, which hold for all its arguments."""
    if term.op == "greatest":
        yield from _maximum_axioms(term)
    elif term.op == "sum":
        yield from _sum_axioms(term)
    elif term.op == "group":
        whole = terms.with_args(term, [terms.fresh(a.sort) for a in term.args])
        (p,), test = terms.open_binder(whole)
        yield forall([*whole.args, p], eq(MEMBER(whole, p), test))
    elif term.data == PROCESS_OF:
        p, x = terms.fresh(terms.PROCESS), terms.fresh(terms.INT)
        yield forall([p], and_(le(ONE, RANK(p)), le(RANK(p), PROCESS_COUNT)))
        yield forall([p, x], implies(and_(le(x, RANK(p)), le(RANK(p), x)), eq(PROCESS_OF(x), p)))
        yield forall([x], implies(and_(le(ONE, x), le(x, PROCESS_COUNT)), eq(RANK(PROCESS_OF(x)), x)))


def _maximum_axioms(greatest: Term) -> Iterator[Term]:
    """Instantiate the axiom of a maximum for each item, as in max(f(k) for k in ...): Z3 would not try f(k)."""
    top = terms.with_args(greatest, [terms.fresh(a.sort) for a in greatest.args])
    (number,), body = terms.open_binder(top)
    is_greatest = terms.and_(terms.le(number, top), terms.substitute(body, {number: top}))
    for case in body.args if body.op == "or" else (body,):
        bound, test = terms.open_binder(case) if case.op == "exists" else ((), case)
        if terms.solve([number], test)[0]:
            yield terms.forall([number, *top.args, *bound], terms.implies(test, is_greatest))


def _sum_axioms(term: Term) -> Iterator[Term]:
    """Yield axioms: a sum without positive items is not positive; one without negative items bounds each item."""
    whole = terms.with_args(term, [terms.fresh(a.sort) for a in term.args])
    bound, item = terms.open_binder(whole)
    yield forall(whole.args, implies(forall(bound, le(item, ZERO)), le(whole, ZERO)))
    yield forall(
        whole.args, implies(forall(bound, le(ZERO, item)), and_(le(ZERO, whole), forall(bound, le(item, whole))))
    )
    if [x.sort for x in bound] == [terms.PROCESS] and item.op == "ite" and set(item.args[1:]) == {ONE, ZERO}:  # a size
        q, test = terms.fresh(terms.PROCESS), item.args[0] if item.args[1] is ONE else terms.not_(item.args[0])
        two = terms.exists([*bound, q], and_(test, terms.substitute(test, {bound[0]: q}), terms.not_(eq(q, *bound))))
        yield forall(whole.args, and_(le(whole, PROCESS_COUNT), eq(terms.lt(ONE, whole), two)))
