r"""Tells from its form that a specification has a fair behaviour, which saves the search for one.

`Init /\ [][Next]_v /\ F` is *machine closed* if F is a conjunction of WF and SF formulas whose actions imply Next:
every finite run can then be extended to a fair behaviour (Lamport, Specifying Systems, section 8.9.2). The test for
"implies" is syntactic, and says no in case of doubt.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from ..common.config_file import ConfigFile
from .property_parts import PropertyReader, Term
from .syntax_tree import CONJUNCTIONS, DISJUNCTIONS, Level, Node

MAX_UNFOLDINGS = 20_000
"""Ends recursive definitions, and keeps the test cheaper than a search."""
LITERALS = ("NumeralNode", "StringNode")


@dataclass(frozen=True, eq=False)
class _Member(Term):
    """The variable of one use of a quantifier. `node` is its set."""

    is_open: bool
    """Whether the quantifier is one of Next, so that any member of the set may be put in."""

    __eq__, __hash__ = object.__eq__, object.__hash__


class _Unknown(Exception):
    """The specification does not have the form that is understood."""


def has_fair_behaviour(reader: PropertyReader, config: ConfigFile) -> bool:
    """Return True if each initial state is known to begin a fair behaviour within the constraints."""
    names = config.names("SPECIFICATION")
    if not names:
        return True  # INIT and NEXT have no fairness, so a behaviour may stutter for ever
    try:
        formula = _Formula(reader, config)
        formula.split(Term(reader.find_body(names[0]), {}))
        if not formula.fair_actions:
            return True
        return not config.constraints and all(map(formula.implies_next, formula.fair_actions))
    except _Unknown, RecursionError, KeyError:
        return False


class _Formula:
    """The parts of a specification: the `alternatives`, each of which implies Next, and the actions under WF or SF."""

    def __init__(self, reader: PropertyReader, config: ConfigFile) -> None:
        self.reader, self.unfoldings = reader, 0
        self.alternatives: list[tuple[Term, set[Term]]] = []
        """Each with the variables of the quantifiers around it."""
        self.fair_actions: list[Term] = []
        self._replaced = {name for name, module, _ in config.list_scoped_overrides() if module} | {
            *config.list_values()
        }
        """The definitions whose bodies TLC may not use, and `reader` does not replace."""

    def split(self, term: Term) -> None:
        """Add the conjuncts of a formula."""
        builtin, operands = term.node.builtin, term.operands
        if self.reader.find_level(term) <= Level.STATE:
            return
        if builtin in CONJUNCTIONS:
            for operand in operands:
                self.split(operand)
        elif builtin in ("$WF", "$SF"):
            self.fair_actions.append(operands[1])
        elif builtin == "$BoundedForall":
            before = len(self.alternatives)
            self.split(_enter_quantifier(term, is_open=False))
            if len(self.alternatives) > before:
                raise _Unknown
        elif builtin == "[]" and operands[0].node.builtin == "$SquareAct" and not self.alternatives:
            self.alternatives = list(self._iter_alternatives(operands[0].operands[0], set()))
        elif inner := self._unfold(term):
            self.split(inner)
        else:
            raise _Unknown

    def implies_next(self, action: Term) -> bool:
        """Return whether every step of an action is one of Next."""
        builtin = action.node.builtin
        for alternative, members in self.alternatives:
            chosen: dict[_Member, Term] = {}
            if self._matches(alternative, action, chosen) and members <= chosen.keys():  # or else a set may be empty
                return True
        if builtin in (*CONJUNCTIONS, *DISJUNCTIONS):
            return (any if builtin in CONJUNCTIONS else all)(map(self.implies_next, action.operands))
        inner = _enter_quantifier(action, is_open=False) if builtin == "$BoundedExists" else self._unfold(action)
        return inner is not None and self.implies_next(inner)

    def _iter_alternatives(self, action: Term, members: set[Term]) -> Iterator[tuple[Term, set[Term]]]:
        yield action, members
        if action.node.builtin in DISJUNCTIONS:
            for operand in action.operands:
                yield from self._iter_alternatives(operand, members)
        elif action.node.builtin == "$BoundedExists":
            body = _enter_quantifier(action, is_open=True)
            new = {body.bindings[name] for name in action.node.follow("boundSymbols/bound/FormalParamNodeRef")}
            yield from self._iter_alternatives(body, members | new)
        elif inner := self._unfold(action):
            yield from self._iter_alternatives(inner, members)

    def _unfold(self, term: Term) -> Term | None:
        """Return what a name, a LET or the formula of an instance stands for; None for any other term."""
        self.unfoldings += 1
        if self.unfoldings > MAX_UNFOLDINGS:
            raise _Unknown
        value, operator = _resolve(term), term.node.operator
        if isinstance(value, _Member) or (operator is not None and operator.plain_name in self._replaced):
            return None
        if value is not term:
            return value
        return term.enter_instance() if term.node.tag == "SubstInNode" else self.reader.unfold(term)

    def _matches(self, pattern: Term, term: Term, chosen: dict[_Member, Term]) -> bool:
        """Return whether two terms are the same, if the open members of `pattern` get the values in `chosen`."""
        pattern, term = _resolve(pattern), _resolve(term)
        if isinstance(pattern, _Member) and pattern.is_open:
            if pattern in chosen:
                return self._matches(chosen[pattern], term, chosen)
            if self._is_member(term, Term(pattern.node, pattern.bindings), chosen):
                chosen[pattern] = term
            return pattern in chosen
        if isinstance(pattern, _Member) or isinstance(term, _Member):
            return pattern is term
        one, other = pattern.node, term.node
        if one.tag in LITERALS:
            return one.tag == other.tag and one[-1].text == other[-1].text
        if one is not other:
            is_plain = one.operator is not None and one.find("boundSymbols") is None
            if not is_plain or one.operator is not other.operator or len(one.operands) != len(other.operands):
                return False
            pairs = zip(pattern.operands, term.operands, strict=True)
            if not all(self._matches(*pair, chosen) for pair in pairs):
                return False
        # The same text means the same only if its parameters do, also those that a LET or an instance has captured.
        shared = one if one is other else one.operator
        assert shared is not None
        used = {shared, *shared.iter_dependencies()} - {*shared.parameters}
        return all(
            symbol in pattern.bindings and symbol in term.bindings
            and self._matches(pattern.bindings[symbol], term.bindings[symbol], chosen)
            for symbol in used & {*pattern.bindings, *term.bindings}
        )  # fmt: skip

    def _is_member(self, element: Term, whole: Term, chosen: dict[_Member, Term]) -> bool:
        """Return whether a quantified variable or a constant is in a set, such as the ProcSet of PlusCal."""
        whole = _resolve(whole)
        if isinstance(whole, _Member):
            return False
        if isinstance(element, _Member) and self._matches(whole, Term(element.node, element.bindings), chosen):
            return True
        if whole.node.builtin == "\\union":
            return any(self._is_member(element, part, chosen) for part in whole.operands)
        if whole.node.builtin == "$SetEnumerate" and self.reader.find_level(element) is Level.CONSTANT:
            return any(self._matches(listed, element, chosen) for listed in whole.operands)
        inner = self._unfold(whole)
        return inner is not None and self._is_member(element, inner, chosen)


def _resolve(term: Term) -> Term:
    """Return the value of a parameter or of a quantified variable; any other term itself."""
    while not isinstance(term, _Member) and (name := term.node.operator) is not None and not term.node.operands:
        if name not in term.bindings:
            break
        term = term.bindings[name]
    return term


def _enter_quantifier(term: Term, is_open: bool) -> Term:
    """Return the body of a quantifier, with a new member for each of its variables."""
    members: dict[Node, Term] = {}
    for bound in term.node.iterfind("boundSymbols/bound"):
        if bound.find("tuple") is not None:
            raise _Unknown
        members |= {name: _Member(bound[-1], term.bindings, is_open) for name in bound.follow("FormalParamNodeRef")}
    return Term(term.node.operands[0], {**term.bindings, **members})
