r"""Formats SMT terms, the numbers and formulas of the prover, as TLA+ expressions.

    not exists k: not T(k) <= V(k)      \A k \in Procs : packet.control[k] <= V[packet.to][k]
    ite(a, x + 1, x)                    IF a THEN x + 1 ELSE x

Terms have no "for all", "implies" or "greater", so these are recovered from negations. A process is represented by its
number. The text may use TLA+ operators of our own: Greatest(S) is the maximum of a set, Sum(S) its sum, and Numbered(n)
the process with a number. stored_values.py formats the reads of stored values.
"""

import re
from abc import ABC, abstractmethod
from collections.abc import Container, Mapping, Sequence
from itertools import count
from typing import NamedTuple

from ..trusted.smt import terms as smt
from ..trusted.smt.terms import BOOL, DEST, INT, MEMBER, PROCESS, Binder, Term
from ..trusted.symexec.encoding.shapes import QUEUE, SORTED, Entries
from ..trusted.symexec.errors import Unsupported
from ..trusted.symexec.operations.dicts import UNKNOWN_KEYS
from ..trusted.symexec.translation.model_interface import NUMBER
from ..trusted.symexec.values import Branch, SymTuple
from .layout import enclose, format_offset, join_with, lay_out
from .stored_values import Root, format_access, is_within

MAX_INLINE_OPERATORS = 16
"""A larger subterm gets a name in a LET. Terms share subterms, so writing all out could take exponential space."""
DEFAULTDICT_ERROR = "TLA+ cannot follow the keys that reading adds to a defaultdict", "use a Counter, or dict.get"
"""What is unsupported, and what the user can write instead."""
DOMAINS = {PROCESS: "Procs", INT: "Numbers", BOOL: "BOOLEAN", smt.GROUP: "(SUBSET Procs)"}
LETTERS = {PROCESS: "kdqr", INT: "tuv", BOOL: "b", smt.GROUP: "gh"}
"""For each sort, the TLA+ set over which a bound variable ranges, and the names that it may get."""
INFIX = {"and": "/\\", "or": "\\/", "div": "\\div", "mod": "%"}
Names = Mapping[Term, str]
"""The TLA+ text of each variable."""


class Let(NamedTuple):
    """An operator that the LET of a definition introduces."""

    name: str
    definition: str


class TermWriter(ABC):
    """Formats the terms of one TLA+ definition. The argument `names` has the text of every variable in scope."""

    def __init__(self, roots: Mapping[str, Root], free_names: Names, dests: str, reserved: Container[str]) -> None:
        self.roots = roots  # the stored values, by path
        self.free_names = free_names  # the text of each free variable, such as "msg.number" for NUMBER
        self.dests = dests  # the text for the destinations of this step's message, such as "msg.dests"
        self.reserved = reserved  # names that a bound variable must not get
        self._lets: dict[Term, Let] = {}  # by the term that each stands for
        self._sizes: dict[Term, int] = {}  # the cache of `_size`

    @abstractmethod
    def _format_set(self, branch: Branch, names: Names) -> str:
        """Format the comprehension `item for bound if test` as a set."""

    def _format_term(self, term: Term, names: Names) -> str:
        """Format an SMT term."""
        match term:
            case Term(op="const"):
                return str(term.data).upper()
            case Term(op="var"):
                return names[term]
            case Term(op="not", args=[negated]):
                return self._format_negation(negated, names)
            case Term(data=Binder()):
                return self._format_binder(term, names)
        is_loose = term.op in ("and", "or", "ite", "max", "min")
        operands = [self._format_operand(operand, names, is_loose) for operand in term.args]
        match term:
            case Term(op="apply"):
                return self._format_application(term, operands)
            case Term(op="ite"):
                test, yes, no = operands
                return lay_out(enclose("IF ", test, ""), enclose("THEN ", yes, ""), enclose("ELSE ", no, ""), by="")
            case Term(op="max" | "min"):
                return enclose(f"{term.op.title()}(", join_with(",", operands), ")")
            case Term(op="+", args=[_, Term(op="const", data=offset)]):
                return format_offset(operands[0], offset).removeprefix("(").removesuffix(")")
        return join_with(f" {INFIX.get(term.op, term.op)}", operands)

    def _format_negation(self, negated: Term, names: Names) -> str:
        """Format `not negated`. A negated comparison gets its own sign: # is "not equal" in TLA+."""
        if sign := {"=": " #", "<=": " >"}.get(negated.op):
            return join_with(sign, [self._format_operand(operand, names) for operand in negated.args])
        if negated.op == "exists":
            return self._format_quantifier(negated, names, is_negated=True)
        return enclose("~", self._format_operand(negated, names), "")

    def _format_binder(self, term: Term, names: Names) -> str:
        """Format a term that binds variables: `exists`, a maximum, a set of processes or a sum."""
        if term.op == "exists":
            return self._format_quantifier(term, names, is_negated=False)
        if term.op == "greatest":
            candidates = [Branch(*case) for case in smt.maximum_candidates(term)]
            return enclose("Greatest(", self._format_union(candidates, names), ")")
        bound, body = smt.open_binder(term)
        if term.op == "group":
            (process,) = bound
            return self._format_set(Branch(bound, test=body, item=process), names)
        # Each summand is paired with its variables, so that the set keeps equal summands apart.
        summands = Branch(bound, test=smt.TRUE, item=SymTuple(tuple, (body, *bound)))
        return enclose("Sum(", self._format_set(summands, names), ")")

    def _format_union(self, branches: Sequence[Branch], names: Names) -> str:
        """Format the set of the items of all branches. Fresh variables cannot be mistaken for any in `names`."""
        return join_with(" \\cup", [self._format_set(branch.freshen(), names) for branch in branches]) or "{}"

    def _format_quantifier(self, exists: Term, names: Names, is_negated: bool) -> str:
        """Format an `exists`, or its negation."""
        bound, body = smt.open_binder(exists)
        # "Some key is in S" is written as "S is not empty".
        root = self.roots.get(body.data.name) if body.op == "apply" and body.args == bound else None
        if root and isinstance(root.shape, Entries):
            empty = "<<>>" if root.shape.kind in (QUEUE, SORTED) else "{}"
            return f"{root.text} {'=' if is_negated else '#'} {empty}"
        names = self._name_variables(bound, names)
        ranges = ", ".join(f"{names[x]} \\in {DOMAINS[x.sort]}" for x in bound)
        if not is_negated:
            return lay_out(f"\\E {ranges} :", self._format_term(body, names))
        # "not exists x: A and B" is written as "for all x: A => not B".
        *premises, last = smt.conjuncts(body)
        sides = [smt.and_(*premises), smt.not_(last)] if premises else [smt.not_(last)]
        implication = join_with(" =>", [self._format_operand(side, names, is_loose=True) for side in sides])
        return lay_out(f"\\A {ranges} :", implication)

    def _format_application(self, term: Term, args: list[str]) -> str:
        """Format a built-in function, or else a read of a stored value. `args` are the formatted arguments."""
        if term is smt.FIRST_PROCESS:
            return "1"
        if term is smt.PROCESS_COUNT:
            return "Cardinality(Procs)"
        if term.applies(smt.PROCESS_OF):
            return f"Numbered({args[0]})"
        if term.applies(smt.RANK):  # a process is its number
            return args[0]
        if term.applies(MEMBER):
            group, member = args
            return f"{member} \\in {group}"
        if term.applies(DEST):  # this step's own message (NUMBER) is at hand; GoesTo looks up any other
            _, number, _ = term.args
            *_, destination = args
            return f"{destination} \\in {self.dests}" if number is NUMBER else f"GoesTo({', '.join(args)})"
        if term.data.name.startswith(UNKNOWN_KEYS):
            raise Unsupported(*DEFAULTDICT_ERROR)
        path = next(path for path in self.roots if is_within(term.data.name, path))
        return format_access(term, iter(args), path, *self.roots[path])

    def _format_operand(self, term: Term, names: Names, is_loose: bool = False) -> str:
        """Format a subterm, in parentheses if needed.

        `is_loose` says that its place binds less tightly than a comparison, as next to "and" or inside Max(...).
        """
        if self._is_long(term):
            return self._extract_operator(term, names)
        text = self._format_term(term, names)
        # TLA+ does not rank "and" against "or", and a quantifier or an IF extends as far to the right as it can.
        needs_parens = term.op in ("and", "or") or text.startswith(("\\", "IF"))
        is_atomic = term.op in ("var", "max", "min", "greatest") or not re.search(r"[\s-]", text)
        return enclose("(", text, ")") if needs_parens or not (is_atomic or is_loose) else text

    def _extract_operator(self, term: Term, names: Names) -> str:
        """Move a long subterm into a LET operator, with its bound variables as parameters; return the call."""
        bound = (x for x in term.free if x not in self.free_names)
        params = {x: smt.variable(f"p{i}", x.sort) for i, x in enumerate(bound)}
        general = smt.substitute(term, params)  # terms that differ only in their variables share one operator
        if general not in self._lets:
            inner = self._name_variables(list(params.values()), self.free_names)
            body = self._format_term(general, inner)
            name = f"{'Test' if term.sort == BOOL else 'Value'}_{len(self._lets) + 1}"
            head = f"{name}({', '.join(inner[x] for x in params.values())})".removesuffix("()")
            self._lets[general] = Let(name, lay_out(f"{head} ==", body))
        name = self._lets[general].name
        return f"{name}({', '.join(names[x] for x in params)})".removesuffix("()")

    def _is_long(self, term: Term) -> bool:
        return self._size(term) > MAX_INLINE_OPERATORS

    def _size(self, term: Term) -> int:
        """Estimate the number of operators in the text, where a long subterm counts as its name."""
        if term not in self._sizes:
            parts = [term.data.body] if isinstance(term.data, Binder) else term.args
            operands = sum(1 if self._is_long(part) else self._size(part) for part in parts)
            self._sizes[term] = 1 + operands if parts else 0  # a constant or a variable has no operator
        return self._sizes[term]

    def _name_variables(self, bound: Sequence[Term], names: Names) -> dict[Term, str]:
        """Return `names` with an unused name for each bound variable, such as k, d, q, r, k1 for processes."""
        names = dict(names)
        for x in bound:
            options = (letter + str(i or "") for i in count() for letter in LETTERS[x.sort])
            names[x] = next(name for name in options if name not in self.reserved and name not in names.values())
        return names
