"""Writes a term as mathematical text, such as `∀k: k ≠ i ⇒ i.V[k] = known(i, k)`.

Terms have few operators, so ∀, ⇒, <, ≠ and ∉ are recovered from negations. A process is identified with its number. The
letter of a bound variable tells its sort, and a quantifier extends as far to the right as possible.
"""

from collections.abc import Mapping
from enum import IntEnum, auto
from itertools import chain, count

from ..trusted.smt import terms as smt
from ..trusted.smt.terms import BOOL, DEST, Term
from ..trusted.symexec.translation.model_interface import ME, NUMBER, SENDER, TO
from ..trusted.theories.base.axioms import COPY_PAST, STATE_PAST
from ..trusted.theories.components import LETTERS
from ..trusted.theories.network.axioms import delivered, sent
from .variables import add_offset
from .vocabulary import Vocabulary

SUBJECTS = {ME: "i", SENDER: "m.sender", NUMBER: "m.number", TO: "m.to"}
OR = "\N{LOGICAL OR}"
IN_ASCII = str.maketrans({
    "∀": "forall ", "∃": "exists ", "¬": "not ", "∧": "and", OR: "or", "⇒": "=>", "⇔": "<=>", "≤": "<=", "≠": "!=",
    "∈": "in", "∉": "not in", "·": "*", "∑": "sum ",
})  # fmt: skip
ABBREVIATIONS = {
    "sent": sent,
    "delivered": delivered,
    "required of state": STATE_PAST.required,
    "required of control": COPY_PAST.required,
}
"""By the name of its symbol, the expansion of each predicate of (k, t, d). All have DEST(k, t, d) as a conjunct."""


class _Level(IntEnum):
    """How tightly an operator binds."""

    QUANTIFIER = auto()
    IMPLICATION = auto()
    CONNECTIVE = auto()
    RELATION = auto()
    SUM = auto()
    PRODUCT = auto()
    ATOM = auto()


_INFIX = {
    "and": ("∧", _Level.CONNECTIVE), "or": (OR, _Level.CONNECTIVE), "=": ("=", _Level.RELATION),
    "<=": ("≤", _Level.RELATION), "+": ("+", _Level.SUM), "-": ("-", _Level.SUM), "*": ("·", _Level.PRODUCT),
    "div": ("div", _Level.PRODUCT), "mod": ("mod", _Level.PRODUCT),
}  # fmt: skip


def format_formula(term: Term, vocabulary: Vocabulary) -> str:
    """Return a formula about the process i, the packet m or the whole system as one line of text."""
    return _Writer(vocabulary, SUBJECTS).write(term)


class _Writer:
    """Writes terms in a scope whose variables have the given `names`."""

    def __init__(self, vocabulary: Vocabulary, names: Mapping[Term, str]) -> None:
        self.vocabulary = vocabulary
        self.names = names

    def write(self, term: Term, outer: int = 0) -> str:
        """Return the text, in parentheses unless it binds more tightly than the `outer` operator."""
        text, level = self._format(term)
        return text if level > outer else f"({text})"

    def _join(self, operator: str, level: _Level, *operands: Term) -> tuple[str, _Level]:
        return f" {operator} ".join(self.write(operand, level) for operand in operands), level

    def _format(self, term: Term) -> tuple[str, _Level]:
        match term.op, term.args:
            case "const", _:
                return str(term.data).lower(), _Level.ATOM if term.data >= 0 else _Level.SUM
            case "var", _:
                return self.names.get(term, term.data), _Level.ATOM
            case "apply", _:
                return self._format_application(term)
            case "not", [negated]:
                return self._format_negation(negated)
            case "ite", operands:
                test, yes, no = (self.write(operand, _Level.QUANTIFIER) for operand in operands)
                return f"if {test} then {yes} else {no}", _Level.QUANTIFIER
            case "max" | "min", operands:
                return f"{term.op}({', '.join(map(self.write, operands))})", _Level.ATOM
            case "=", [formula, smt.TRUE]:
                return self._format(formula)
            case "=", [formula, smt.FALSE]:
                return self._format(smt.not_(formula))
            case "=", [a, b] if a.sort == BOOL:
                return self._join("⇔", _Level.IMPLICATION, a, b)
            case "+", [number, Term(op="const", data=offset)]:
                return add_offset(self.write(number, _Level.RELATION), offset), _Level.SUM
            case "exists" | "sum", _:
                letters, inner, body = self._enter(term)
                return f"{'∃' if term.op == 'exists' else '∑'}{letters}: {inner.write(body)}", _Level.QUANTIFIER
            case "greatest" | "group", _:
                letters, inner, body = self._enter(term)
                return f"{'max' if term.op == 'greatest' else ''}{{{letters} | {inner.write(body)}}}", _Level.ATOM
        return self._join(*_INFIX[term.op], *term.args)

    def _format_application(self, term: Term) -> tuple[str, _Level]:
        if term.data in (smt.RANK, smt.PROCESS_OF):
            return self._format(term.args[0])
        if term is smt.FIRST_PROCESS:
            return "1", _Level.ATOM
        if term.applies(smt.MEMBER):
            return self._join("∈", _Level.RELATION, *reversed(term.args))
        variable = self.vocabulary.find_variable(term.data)
        text = self.vocabulary.apply(term.data, [self.write(argument, _Level.RELATION) for argument in term.args])
        return text, _Level.RELATION if variable and variable.is_relation else _Level.ATOM

    def _format_negation(self, term: Term) -> tuple[str, _Level]:
        """Format `not term`."""
        match term.op:
            case "exists":
                letters, inner, body = self._enter(term)
                return f"∀{letters}: {inner.write(smt.not_(body))}", _Level.QUANTIFIER
            case "and":
                *premises, last = term.args
                return self._join("⇒", _Level.IMPLICATION, smt.and_(*premises), smt.not_(last))
            case "or":
                return self._format(smt.and_(*map(smt.not_, term.args)))
            case "<=":
                return self._join("<", _Level.RELATION, *reversed(term.args))
            case "=" if term.args[1] in (smt.TRUE, smt.FALSE):
                return self._format(smt.eq(term.args[0], smt.not_(term.args[1])))
            case "=" if term.args[0].sort != BOOL:
                return self._join("≠", _Level.RELATION, *term.args)
        text, level = self._format(term)
        variable = self.vocabulary.find_variable(term.data) if term.op == "apply" else None
        if variable and "∈" in variable.pattern and text.count("∈") == 1:
            return text.replace("∈", "∉"), level
        return f"¬{text}" if level is _Level.ATOM else f"¬({text})", _Level.ATOM

    def _enter(self, binder: Term) -> tuple[str, _Writer, Term]:
        """Name the variables of a quantifier; return these names, the writer for its body, and the body."""
        bound, body = smt.open_binder(binder)
        names = dict(self.names)
        for variable in bound:
            letters = LETTERS[variable.sort]
            choices = chain(letters, (f"{letters[0]}{number}" for number in count(1)))
            names[variable] = next(name for name in choices if name not in names.values())
        return ", ".join(names[variable] for variable in bound), _Writer(self.vocabulary, names), body


def abbreviate(term: Term) -> Term:
    """Return an equivalent term with the ABBREVIATIONS in place of their expansions, which only Z3 needs."""
    if DEST not in term.symbols:
        return term
    if isinstance(term.data, smt.Binder):
        bound, body = smt.open_binder(term)
        return smt.make_binder(term.op, term.sort, bound, abbreviate(body))
    folded: dict[Term, Term] = {}  # for each conjunct, a predicate that implies it
    for addressed in (part for part in smt.conjuncts(term) if part.applies(DEST)):
        for name, expand in ABBREVIATIONS.items():
            parts = smt.conjuncts(expand(*addressed.args))
            if set(parts) <= set(term.args):
                folded |= dict.fromkeys(parts, DEST._replace(name=name)(*addressed.args))
    return smt.with_args(term, [folded.get(part) or abbreviate(part) for part in term.args])
