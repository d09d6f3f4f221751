"""Writes terms as the SMT-LIB text that Z3 gets, with the axioms of the operators that Z3 lacks.

Terms have four such operators: the `greatest` number with a property, a `sum` over a range, a `group` (a set of
processes as a value), and PROCESS_OF. Each becomes an uninterpreted function with axioms, and a query gets only the
axioms of those that occur in it.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from . import terms
from .terms import BOOL, ONE, PROCESS_COUNT, PROCESS_OF, RANK, ZERO, Term, and_, eq, forall, implies, le

PRELUDE = """(declare-sort Process 0) (declare-sort Group 0)
(define-fun max ((a Int) (b Int)) Int (ite (<= a b) b a))
(define-fun min ((a Int) (b Int)) Int (ite (<= a b) a b))"""


class Script:
    """The SMT-LIB text of one query. Names are numbered as they occur, so it does not depend on earlier queries."""

    def __init__(self) -> None:
        self.lines = [PRELUDE]  # the declarations and their axioms
        self._names: dict[Any, str] = {}  # by (op, sort, data), the name of each function, free variable or binder

    def render(self, term: Term, bound: Sequence[Term] = ()) -> str:
        """Render a term, with each shared subterm written once, and add the declarations it needs to `lines`.

        For example, V(p) <= 3 becomes `(let ((s0 (f0 f1))) (let ((s1 (<= s0 3))) s1))`, where f0 is V and f1 is p.
        """
        texts = {v: str(v.data) for v in bound}  # the name of each subterm so far; `bound` variables keep their own
        lets: list[str] = []  # the openings of nested `let`s, which name the subterms s0, s1 and so on

        def visit(part: Term) -> str:
            if part.op == "const":
                return str(part.data).lower() if part.sort == BOOL or part.data >= 0 else f"(- {-part.data})"
            if part not in texts:
                # An operator such as `and` keeps its name.
                texts[part] = part.op if part.data is None else self._declare(part)
                if part.args:
                    call = f"({texts[part]} {' '.join(map(visit, part.args))})"
                    texts[part] = f"s{len(lets)}"
                    lets.append(f"(let (({texts[part]} {call})) ")
            return texts[part]

        last = visit(term)
        return "".join(lets) + last + ")" * len(lets)

    def _declare(self, term: Term) -> str:
        """Return the name of the term's function or quantifier; at its first use, declare it with its axioms."""
        key = term.op, term.sort, term.data
        if key not in self._names:
            name = self._names[key] = f"f{len(self._names)}"
            if term.op != "exists":
                self.lines.append(f"(declare-fun {name} ({' '.join(a.sort for a in term.args)}) {term.sort})")
            if term.op in ("exists", "greatest"):
                self.lines.append(self._define_binder(name, term.op, term.data))
            for axiom in operator_axioms(term):
                self.lines.append(f"(assert {self.render(axiom)})")
        return self._names[key]

    def _define_binder(self, name: str, op: str, binder: terms.Binder) -> str:
        """Return the command that defines `exists` as a macro, or `greatest` by an axiom.

        The axiom: if a number satisfies the body, the maximum is at least that number, and satisfies the body too.
        """
        params, bound = (" ".join(f"({v.data} {v.sort})" for v in part) for part in (binder.params, binder.bound))
        body = self.render(binder.body, (*binder.params, *binder.bound))
        if op == "exists":
            return f"(define-fun {name} ({params}) Bool (exists ({bound}) {body}))"
        number = binder.bound[0].data
        maximum = f"({name} {' '.join(v.data for v in binder.params)})" if params else name
        is_greatest = f"(and (<= {number} {maximum}) (let (({number} {maximum})) {body}))"
        return f"(assert (forall ({params} {bound}) (=> {body} {is_greatest})))"


def operator_axioms(term: Term) -> Iterator[Term]:
    """Yield the axioms of the term's outermost operator, which hold for all its arguments."""
    if term.op == "greatest":
        yield from _maximum_axioms(term)
    elif term.op == "sum":
        yield from _sum_axioms(term)
    elif term.op == "group":
        group = terms.with_args(term, [terms.fresh(a.sort) for a in term.args])
        (p,), test = terms.open_binder(group)
        yield forall([*group.args, p], eq(terms.MEMBER(group, p), test))
    elif term.applies(PROCESS_OF):
        p, x = terms.fresh(terms.PROCESS), terms.fresh(terms.INT)
        yield forall([p], and_(le(ONE, RANK(p)), le(RANK(p), PROCESS_COUNT)))
        yield forall([p, x], implies(and_(le(x, RANK(p)), le(RANK(p), x)), eq(PROCESS_OF(x), p)))
        yield forall([x], implies(and_(le(ONE, x), le(x, PROCESS_COUNT)), eq(RANK(PROCESS_OF(x)), x)))


def _maximum_axioms(greatest: Term) -> Iterator[Term]:
    """Yield instances of the axiom "the maximum is at least each number that satisfies the body, and satisfies it too".

    For max(f(k) for k if P(k)), the instance is "for all k with P(k), f(k) <= maximum, and the maximum satisfies the
    body". `Script` asserts the general axiom, but Z3 would not think of trying f(k) as the number.
    """
    maximum = terms.with_args(greatest, [terms.fresh(a.sort) for a in greatest.args])
    (number,), body = terms.open_binder(maximum)
    is_greatest = terms.and_(terms.le(number, maximum), terms.substitute(body, {number: maximum}))
    for case in body.args if body.op == "or" else (body,):
        bound, test = terms.open_binder(case) if case.op == "exists" else ((), case)
        # Only if an equation `number = f(k)` gives the item; `forall` then puts f(k) in place of the number.
        solution, _ = terms.solve([number], test)
        if solution:
            yield terms.forall([number, *maximum.args, *bound], terms.implies(test, is_greatest))


def _sum_axioms(term: Term) -> Iterator[Term]:
    """Yield axioms: a sum without positive items is not positive; one without negative items bounds each item."""
    total = terms.with_args(term, [terms.fresh(a.sort) for a in term.args])
    bound, item = terms.open_binder(total)
    yield forall(total.args, implies(forall(bound, le(item, ZERO)), le(total, ZERO)))
    bounds_items = and_(le(ZERO, total), forall(bound, le(item, total)))
    yield forall(total.args, implies(forall(bound, le(ZERO, item)), bounds_items))
    if [x.sort for x in bound] == [terms.PROCESS] and item.op == "ite" and set(item.args[1:]) == {ONE, ZERO}:
        # The sum counts the processes that satisfy a test. It is at most PROCESS_COUNT, and above 1 just if two do.
        condition, if_true, _ = item.args
        q = terms.fresh(terms.PROCESS)
        test = condition if if_true is ONE else terms.not_(condition)
        two = terms.exists([*bound, q], and_(test, terms.substitute(test, {bound[0]: q}), terms.not_(eq(q, *bound))))
        yield forall(total.args, and_(le(total, PROCESS_COUNT), eq(terms.lt(ONE, total), two)))
