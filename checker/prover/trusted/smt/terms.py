"""The prover's own formulas: SMT terms, with constructors that simplify. solver.py passes them to Z3.

For example, with V = Symbol("V", (PROCESS,), INT) and k = variable("k", PROCESS), `forall([k], le(ZERO, V(k)))` says
that no item of V is negative. There are few operators: `forall`, `implies` and `lt` are built from `not`, `exists`,
`and` and `<=`. Terms are hash-consed: equal terms are one object, so `is` compares them.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import count
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

BOOL, INT, PROCESS = "Bool", "Int", "Process"
GROUP = "Group"
"""The sort of a set of processes that is the key of an entry."""


class Term:
    """An operator with its arguments. `data` is a constant's value, a variable's name, a Symbol or a Binder.

    `op` is "const", "var" or "apply"; "exists", "greatest", "sum" or "group", which have a Binder; or else a logical or
    arithmetic operator, whose `data` is None.

    `free` has the free variables, as an ordered set, and `symbols` the uninterpreted functions that occur in the term.
    """

    __slots__ = ("__weakref__", "args", "data", "free", "op", "sort", "symbols")

    def __init__(self, op: str, sort: str, args: tuple[Term, ...], data: Any) -> None:
        self.op = op
        self.sort = sort
        self.args = args
        self.data = data
        self.free: dict[Term, None]
        if op == "var":
            self.free = {self: None}
        else:
            self.free = {v: None for a in args for v in a.free}
        own: Iterable[Symbol] = ()
        if op == "apply":
            own = {data}
        elif isinstance(data, Binder):  # its body is not among the `args`
            own = data.body.symbols
        self.symbols: frozenset[Symbol] = frozenset(own).union(*(a.symbols for a in args))

    def applies(self, symbol: Symbol) -> bool:
        """Return whether the term is an application of this function, as `RANK(p)` is one of RANK."""
        return bool(self.data == symbol)


class Symbol(NamedTuple):
    """An uninterpreted function, such as a matrix of the state: its name, argument sorts and result sort."""

    name: str
    takes: tuple[str, ...]
    sort: str

    def __call__(self, *args: Term) -> Term:
        """Apply the function to these arguments."""
        assert tuple(a.sort for a in args) == self.takes, self
        return _intern("apply", self.sort, args, self)

    @property
    def axes(self) -> tuple[Term, ...]:
        """The variables that stand for the arguments in a definition of this function."""
        return tuple(variable(f"axis{i}", sort) for i, sort in enumerate(self.takes))

    def at_axes(self) -> Term:
        """Return the function applied to its own `axes`: the definition that leaves it as it is."""
        return self(*self.axes)

    @property
    def role(self) -> str:
        """What the function stands for. A name is the role, then optionally `#` and a serial number, and then the path
        to a field: the role of "state.V" is "state", and that of "recursion result#3.0" is "recursion result"."""
        return self.name.partition(".")[0].partition("#")[0]


class Binder(NamedTuple):
    """The scope of a quantifier. `body` mentions only `bound` and `params`, which the term's arguments fill.

    So a substitution never has to enter a quantifier, and cannot capture a variable. For example,
    "exists x: x <= y" is a term with the one argument y, and with Binder(params=(b0,), bound=(b1,), body=b1 <= b0).
    """

    params: tuple[Term, ...]
    bound: tuple[Term, ...]
    body: Term


Definitions = Mapping[Symbol, Term]
"""For each function its value, as a term over its `axes`."""

_terms: WeakValueDictionary[Any, Term] = WeakValueDictionary()  # all live terms, by their parts
_serial = count()  # numbers the fresh variables


def _intern(op: str, sort: str, args: tuple[Term, ...] = (), data: Any = None) -> Term:
    """Return the one term with these parts, and create it if there is none yet."""
    key = op, sort, args, data
    term = _terms.get(key)
    if term is None:
        term = _terms[key] = Term(op, sort, args, data)
    return term


def constant(value: int) -> Term:
    """Return a Boolean or an integer constant."""
    return _intern("const", BOOL if isinstance(value, bool) else INT, (), value)


def variable(name: str, sort: str) -> Term:
    """Return the variable of this name."""
    return _intern("var", sort, (), name)


def fresh(sort: str) -> Term:
    """Return a variable that no term mentions yet."""
    return variable(f"v{next(_serial)}", sort)


TRUE, FALSE, ZERO, ONE = constant(True), constant(False), constant(0), constant(1)
RANK = Symbol("rank", (PROCESS,), INT)
"""The number of a process, from 1 to PROCESS_COUNT."""
PROCESS_COUNT = Symbol("processes", (), INT)()
FIRST_PROCESS = Symbol("process 1", (), PROCESS)()
PROCESS_OF = Symbol("process numbered", (INT,), PROCESS)
"""The process with this number; an arbitrary process if the number is not from 1 to PROCESS_COUNT."""


def split_offset(term: Term) -> tuple[Term, int]:
    """Split an integer term into a base term and a constant offset: x + 3 gives (x, 3), and 3 gives (ZERO, 3)."""
    if term.op == "const":
        return ZERO, term.data
    if term.op == "+":
        base, addend = term.args
        if addend.op == "const":
            return base, addend.data
    return term, 0


def plus(term: Term, by: int) -> Term:
    """Return `term + by`."""
    base, offset = split_offset(term)
    if base is ZERO:
        return constant(offset + by)
    return _intern("+", INT, (base, constant(offset + by))) if offset + by else base


class ProcessNumber(NamedTuple):
    """The integer `RANK(process) + offset`."""

    process: Term
    offset: int


def as_process(term: Term) -> ProcessNumber | None:
    """Take a term apart if it is the number of a process plus a constant; else return None."""
    base, offset = split_offset(term)
    return ProcessNumber(base.args[0], offset) if base.applies(RANK) else None


def process_of(number: Term) -> Term:
    """Return the process with this number."""
    if number.applies(RANK):
        return number.args[0]
    return FIRST_PROCESS if number is ONE else PROCESS_OF(number)


def arithmetic(op: str, a: Term, b: Term) -> Term:
    """Return `a op b`, for + - * max min, and for div and mod by a positive constant."""
    if a.op == b.op == "const":
        x, y = a.data, b.data
        if op in ("div", "mod"):
            return constant(x // y if op == "div" else x % y)
        return constant({"+": x + y, "-": x - y, "*": x * y, "max": max(x, y), "min": min(x, y)}[op])
    if op in ("+", "-") and b.op == "const":
        return plus(a, b.data if op == "+" else -b.data)
    if op == "+" and a.op == "const":
        return plus(b, a.data)
    return a if a is b and op in ("max", "min") else _intern(op, INT, (a, b))


def not_(a: Term) -> Term:
    """Return the negation."""
    if a.op == "const":
        return constant(not a.data)
    return a.args[0] if a.op == "not" else _intern("not", BOOL, (a,))


def _connective(op: str, neutral: Term, terms: Iterable[Term]) -> Term:
    """Build an `and` or an `or`: flatten it, drop repeats and the neutral element, and detect `x` with `not x`."""
    operands = (term.args if term.op == op else (term,) for term in terms)
    parts = {part: None for nested in operands for part in nested if part is not neutral}
    if any(part.op == "const" or (part.op == "not" and part.args[0] in parts) for part in parts):
        return not_(neutral)
    return _intern(op, BOOL, tuple(parts)) if len(parts) > 1 else next(iter(parts), neutral)


def and_(*terms: Term) -> Term:
    """Return the conjunction."""
    return _connective("and", TRUE, terms)


def or_(*terms: Term) -> Term:
    """Return the disjunction."""
    return _connective("or", FALSE, terms)


def implies(a: Term, b: Term) -> Term:
    """Return the implication."""
    return not_(and_(a, not_(b)))


def conjuncts(term: Term) -> tuple[Term, ...]:
    """Return the parts of a conjunction; any other term is its own only part."""
    return term.args if term.op == "and" else (term,)


def without_conjunct(formula: Term, part: Term) -> Term:
    """Return the conjunction without this one of its parts."""
    return and_(*(other for other in conjuncts(formula) if other is not part))


def eq(a: Term, b: Term) -> Term:
    """Return `a = b`, for terms of one sort."""
    assert a.sort == b.sort
    if a is b or a.op == b.op == "const":
        return constant(a is b)
    if a.sort == INT:
        x, i = split_offset(a)
        y, j = split_offset(b)  # a is x + i, and b is y + j
        if x is y:
            return constant(i == j)
        # An equation between numbers of processes becomes one between the processes, which `solve` can use.
        if i == j and x.applies(RANK) and y.applies(RANK):
            return eq(x.args[0], y.args[0])
        for rank, other, number in ((x, y, j - i), (y, x, i - j)):  # RANK(p) = 1, written either way round
            if rank.applies(RANK) and other is ZERO and number == 1:
                return eq(rank.args[0], FIRST_PROCESS)
    return _intern("=", BOOL, (a, b))


def all_equal(a: Sequence[Term], b: Sequence[Term]) -> Term:
    """Return the formula "the two sequences of terms are equal, item by item"."""
    return and_(*(eq(x, y) for x, y in zip(a, b, strict=True)))


def le(a: Term, b: Term) -> Term:
    """Return `a <= b`."""
    x, i = split_offset(a)
    y, j = split_offset(b)
    return constant(i <= j) if x is y else _intern("<=", BOOL, (a, b))


def lt(a: Term, b: Term) -> Term:
    """Return `a < b`."""
    return not_(le(b, a))


def ite(test: Term, a: Term, b: Term) -> Term:
    """Return `a if test else b`."""
    assert a.sort == b.sort
    if test.op == "const" or a is b:
        return b if test is FALSE else a
    if test.op == "not":
        return ite(test.args[0], b, a)
    if a.sort == BOOL and a.op == "const":
        return or_(test, b) if a.data else and_(not_(test), b)
    if a.sort == BOOL and b.op == "const":
        return or_(not_(test), a) if b.data else and_(test, a)
    # A choice between numbers of processes becomes the number of a chosen process, so that it stays recognisable.
    if (p := as_process(a)) and (q := as_process(b)) and p.offset == q.offset:
        return plus(RANK(ite(test, p.process, q.process)), p.offset)
    return _intern("ite", a.sort, (test, a, b))


def solve(unknowns: Sequence[Term], formula: Term) -> tuple[dict[Term, Term], Term]:
    """Solve the equations of a conjunction for the unknowns; return the solution and the substituted formula.

    For the unknown x, "x + 1 = y and P(x)" gives {x: y - 1} and P(y - 1). An unknown without such an equation stays.
    """
    for part in conjuncts(formula):
        if part.op == "=":
            for left, right in (part.args, part.args[::-1]):
                unknown, offset = split_offset(left)
                if unknown in unknowns and unknown not in right.free:
                    value = plus(right, -offset) if offset else right
                    others, rest = solve(unknowns, substitute(formula, {unknown: value}))
                    return {**others, unknown: substitute(value, others)}, rest
    return {}, formula


def make_binder(op: str, sort: str, bound: Sequence[Term], body: Term) -> Term:
    """Build a quantifier, a maximum, a sum or a group, without simplifying it."""
    # The variables get standard names, so that quantifiers that differ only in their names share one Binder.
    outer = tuple(v for v in body.free if v not in bound)
    names = {v: variable(f"b{i}", v.sort) for i, v in enumerate((*outer, *bound))}
    binder = Binder(tuple(names[v] for v in outer), tuple(names[v] for v in bound), substitute(body, names))
    return _intern(op, sort, outer, binder)


def exists(bound: Sequence[Term], body: Term) -> Term:
    """Return the existential quantification of the body, simplified."""
    _, body = solve(bound, body)  # a variable that an equation determines needs no quantifier
    bound = [v for v in bound if v in body.free]
    if not bound:
        return body
    if body.op == "or":
        return or_(*(exists(bound, part) for part in body.args))
    # Move the parts that mention no bound variable out of the quantifier.
    inner = [part for part in conjuncts(body) if any(v in part.free for v in bound)]
    outer = (part for part in conjuncts(body) if part not in inner)
    return and_(*outer, make_binder("exists", BOOL, bound, and_(*inner)))


def forall(bound: Sequence[Term], body: Term) -> Term:
    """Return the universal quantification of the body, simplified."""
    return not_(exists(bound, not_(body)))


def greatest(number: Term, body: Term) -> Term:
    """Return the greatest `number` that satisfies the body, or any integer if none does.

    The caller must ensure that only finitely many numbers satisfy it.
    """
    return make_binder("greatest", INT, (number,), body)


def sum_(bound: Sequence[Term], body: Term) -> Term:
    """Return the sum of the body over all values of the variables. Only finitely many summands may be nonzero."""
    return make_binder("sum", INT, bound, body) if bound and body is not ZERO else body


def open_binder(term: Term) -> tuple[tuple[Term, ...], Term]:
    """Return the bound variables and the body of a quantifier, with fresh names."""
    params, bound, body = term.data
    names = tuple(fresh(v.sort) for v in bound)
    return names, substitute(body, dict(zip((*params, *bound), (*term.args, *names), strict=True)))


def maximum_candidates(term: Term) -> Iterator[tuple[tuple[Term, ...], Term, Term]]:
    """Yield the numbers over which a `greatest` ranges, as sets {value for variables if test}, one for each disjunct.

    "The greatest n such that exists k: P(k) and n = f(k)" gives (variables, test, value) = ((k,), P(k), f(k)). If no
    equation determines n, the result is ((n,), the disjunct, n).
    """
    (number,), body = open_binder(term)
    for case in body.args if body.op == "or" else (body,):
        parts = [open_binder(part) if part.op == "exists" else ((), part) for part in conjuncts(case)]
        solution, test = solve([number], and_(*(inside for _, inside in parts)))
        bound = tuple(x for names, _ in parts for x in names)
        yield (bound, test, solution[number]) if solution else ((number,), case, number)


_BUILDERS: dict[str, Any] = {"not": not_, "and": and_, "or": or_, "=": eq, "<=": le, "ite": ite}


def with_args(term: Term, args: Sequence[Term]) -> Term:
    """Apply the term's operator to other arguments."""
    if term.applies(PROCESS_OF):
        return process_of(*args)
    if term.data is not None:
        return _intern(term.op, term.sort, tuple(args), term.data)
    return _BUILDERS[term.op](*args) if term.op in _BUILDERS else arithmetic(term.op, *args)


def substitute(term: Term, values: Mapping[Term, Term]) -> Term:
    """Substitute terms for variables, simultaneously."""
    rewritten = dict(values)

    def visit(t: Term) -> Term:
        if t not in rewritten:
            rewritten[t] = t if t.free.keys().isdisjoint(values) else with_args(t, [visit(a) for a in t.args])
        return rewritten[t]

    return visit(term)


def expand(term: Term, definitions: Definitions) -> Term:
    """Replace functions by their definitions, simultaneously.

    With the definition {V: V(axis0) + 1}, the term V(p) <= V(q) becomes V(p) + 1 <= V(q) + 1.
    """
    done: dict[Term, Term] = {}  # the expansion of each subterm so far
    binders: dict[tuple[str, Binder], tuple[list[Term], Term]] = {}  # each quantifier as (placeholders, its expansion)

    def visit(part: Term) -> Term:
        if part.symbols.isdisjoint(definitions):
            return part
        if part not in done:
            args = [visit(a) for a in part.args]
            if isinstance(part.data, Binder):
                done[part] = visit_binder(part, args)
            elif part.op == "apply" and part.data in definitions:
                done[part] = substitute(definitions[part.data], dict(zip(part.data.axes, args, strict=True)))
            else:
                done[part] = with_args(part, args)
        return done[part]

    def visit_binder(part: Term, args: list[Term]) -> Term:
        """Expand the body of each quantifier only once, with placeholders for its arguments."""
        if (part.op, part.data) not in binders:
            params = [fresh(a.sort) for a in args]
            bound, body = open_binder(with_args(part, params))
            body = visit(body)
            inner = exists(bound, body) if part.op == "exists" else make_binder(part.op, part.sort, bound, body)
            binders[part.op, part.data] = params, inner
        params, inner = binders[part.op, part.data]
        return substitute(inner, dict(zip(params, args, strict=True)))

    return visit(term)


def find_applications(term: Term, symbols: Iterable[Symbol]) -> Iterator[Term]:
    """Yield every application of one of these functions in the term, also inside quantifiers."""
    targets, seen, todo = frozenset(symbols), set(), [term]
    while todo:
        part = todo.pop()
        if part not in seen and not part.symbols.isdisjoint(targets):
            seen.add(part)
            if isinstance(part.data, Binder):
                _, body = open_binder(part)
                todo.append(body)
            else:
                todo.extend(part.args)
            if part.op == "apply" and part.data in targets:
                yield part


DEST = Symbol("dest", (PROCESS, INT, PROCESS), BOOL)
"""dest(k, t, d): message t of process k goes to d."""
MEMBER = Symbol("member", (GROUP, PROCESS), BOOL)
"""member(g, p): the process p is in the group g."""
_K, _T, _P = fresh(PROCESS), fresh(INT), fresh(PROCESS)
_MESSAGE_GROUP = make_binder("group", GROUP, [_P], or_(DEST(_K, _T, _P), eq(_P, _K)))


def message_group(sender: Term, number: Term) -> Term:
    """Return the group of a message: its sender and its destinations."""
    return substitute(_MESSAGE_GROUP, {_K: sender, _T: number})


def group(p: Term, test: Term) -> Term:
    """Return the group of all p that satisfy the test."""
    if test.applies(MEMBER):  # the group of all members of a group is that group
        whole, member = test.args
        if member is p and p not in whole.free:
            return whole
    # "p is a destination or the sender of a message" becomes one term, however the model writes it.
    if test.op == "or" and len(test.args) == 2:
        for dest, is_sender in (test.args, test.args[::-1]):
            if dest.applies(DEST):
                sender, number, destination = dest.args
                is_of_message = destination is p and is_sender in (eq(p, sender), eq(sender, p))
                if is_of_message and p not in (known_group := message_group(sender, number)).free:
                    return known_group
    return make_binder("group", GROUP, [p], test)


def to_bitmask(processes: Iterable[int]) -> int:
    """Encode a set of processes as a concrete group."""
    return sum(1 << (p - 1) for p in set(processes))


def from_bitmask(group_bits: int) -> frozenset[int]:
    """Return the processes of a concrete group."""
    return frozenset(p + 1 for p in range(group_bits.bit_length()) if group_bits >> p & 1)
