r"""Splits a PROPERTY into its conjuncts, and tells on what TLC evaluates each: initial states, states, steps or runs.

A formula without `[]` or `<>` speaks of the first state of a behaviour only. That is meant in the initial predicate of
`Init /\ [][Next]_vars`, and is usually a mistake anywhere else: `PROPERTY x < 3` holds if x starts at 0, however far it
grows. `spec_evidence` uses the parts to refuse such an empty "holds".
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from ..common.config_file import ConfigFile
from .syntax_tree import CONJUNCTIONS, DECLARATION, DEFINITION, DISJUNCTIONS, LET_OR_LABEL, Level, Node, SyntaxTree

NEGATION = "\\lnot"
CONNECTIVES = ("=>", "$IfThenElse", "$BoundedExists", "$BoundedForall", NEGATION, *CONJUNCTIONS, *DISJUNCTIONS)
"""The logical operators. An operand of theirs without `[]` or `<>` speaks of the first state only, and can make the
others irrelevant, as P does in `P => <>Q`."""


class Role(Enum):
    """What a conjunct of a property says."""

    CONSTANT = auto()
    """It depends on no variable."""
    STATE_PREDICATE = auto()
    """It has no temporal operator, and is not an initial predicate."""
    INITIAL_PREDICATE = auto()
    """It has no temporal operator, and stands beside a `[][A]_v`."""
    ALWAYS = auto()
    """`[]P` for a state predicate P."""
    STEPS = auto()
    """`[][A]_v`."""
    CONDITIONAL = auto()
    """A temporal formula that applies only after certain initial states, as `P => <>Q`."""
    LIVENESS = auto()
    """Any other temporal formula."""


class Part(NamedTuple):
    """A conjunct of a property.

    A conditional one has `cuts`: each of its temporal operands, with "TRUE" or "FALSE", whichever makes the conjunct
    harder to satisfy. If `P => <>Q` still holds as `P => FALSE`, then it says nothing about Q.
    """

    role: Role
    node: Node
    cuts: tuple[tuple[Node, str], ...] = ()


@dataclass(frozen=True)
class Term:
    """An expression, with the values of the parameters, substitutions and overrides that are in force in it."""

    node: Node
    bindings: Mapping[Node, Term]

    @property
    def operands(self) -> list[Term]:
        """The operands of the expression, under the same bindings."""
        return [Term(operand, self.bindings) for operand in self.node.operands]

    def enter_instance(self) -> Term:
        """Return the body of a formula of an INSTANCE, whose constants and variables stand for other expressions."""
        pairs = self.node.iterfind("substs/Subst")
        substituted = {declared.target: Term(value, self.bindings) for declared, value in pairs}
        return Term(self.node.body, {**self.bindings, **substituted})


class PropertyReader:
    """Reads the formulas of a specification as TLC does, with the overrides `A <- B` of its configuration."""

    def __init__(self, tree: SyntaxTree, config: ConfigFile) -> None:
        self.tree = tree
        self._overrides = {
            tree.symbols[name]: tree.definitions[replacement]
            for name, replacement in config.list_overrides().items()
            if name in tree.symbols and replacement in tree.definitions
        }

    def split(self, name: str) -> list[Part]:
        """Return the conjuncts of the property with this name, which must be among the tree's definitions."""
        return self._split_body(Term(self.find_body(name), {}), (self.tree.definitions[name],))

    def find_body(self, name: str) -> Node:
        """Return the body of the definition with this name, or of the one that overrides it."""
        return self._find_definition(name).body

    def _find_definition(self, name: str) -> Node:
        return self._overrides.get(self.tree.definitions[name], self.tree.definitions[name])

    def is_constant(self, name: str) -> bool:
        """Return whether the definition with this name depends on no variable."""
        return self._is_constant(Term(self._find_definition(name), {}))

    def reads_constant(self, name: str) -> bool:
        """Return whether the definition with this name depends on a symbol that is declared with CONSTANT."""
        symbols = self._find_definition(name).iter_dependencies()
        return any(symbol.tag == DECLARATION and not symbol.is_variable for symbol in symbols)

    def uses(self, name: str, operator: str) -> bool:
        """Return whether the definition with this name applies an operator, directly or not."""
        symbols = self._iter_symbols(Term(self.tree.definitions[name], {}))
        return any(symbol.plain_name == operator for symbol in symbols)

    def _split_body(self, body: Term, entered: tuple[Node, ...]) -> list[Part]:
        """Split the body of a definition. `entered` are the definitions around it, itself included."""
        parts = self._split(body, entered)
        roles = {part.role for part in parts}
        # In `Small /\ Spec`, the steps already have their initial predicate inside Spec, so Small is none.
        if Role.STEPS in roles and Role.INITIAL_PREDICATE not in roles:
            initial = Role.INITIAL_PREDICATE
            return [part._replace(role=initial) if part.role is Role.STATE_PREDICATE else part for part in parts]
        return parts

    def _split(self, term: Term, entered: tuple[Node, ...]) -> list[Part]:
        """Return the conjuncts of a term, looking through definitions, parameters, LET and instances.

        `entered` are the definitions around it, which a recursive one must not enter again.
        """
        node, operator = term.node, term.node.operator
        if self._is_constant(term):
            return [Part(Role.CONSTANT, node)]
        if self.find_level(term) <= Level.STATE:
            return [Part(Role.STATE_PREDICATE, node)]
        if node.tag == "SubstInNode":
            return self._split(term.enter_instance(), entered)
        if operator not in entered and (inner := self.unfold(term)):
            if operator is not None and operator.tag == DEFINITION:
                return self._split_body(inner, (*entered, operator))
            return self._split(inner, entered)
        if node.builtin in (*CONJUNCTIONS, "$BoundedForall", "$Nop"):
            return [part for operand in term.operands for part in self._split(operand, entered)]
        return [self._classify_temporal(term)]

    def _classify_temporal(self, term: Term) -> Part:
        """Return the part for a temporal formula that is no conjunction."""
        node, builtin, operands = term.node, term.node.builtin, term.operands
        temporal = [operand for operand in operands if self.find_level(operand) == Level.TEMPORAL]
        if builtin == "[]" and not temporal:
            return Part(Role.ALWAYS if self.find_level(operands[0]) <= Level.STATE else Role.STEPS, node)
        atoms = list(self._iter_atoms(term, is_negated=False))
        cuts = []
        for atom, is_negated in atoms:
            if self.find_level(atom) == Level.TEMPORAL:
                hardest_value = "TRUE" if is_negated else "FALSE"
                cuts.append((atom.node, hardest_value))
        if any(self._is_condition(atom) for atom, _ in atoms):
            return Part(Role.CONDITIONAL, node, tuple(cuts))
        return Part(Role.LIVENESS, node)

    def _is_condition(self, atom: Term) -> bool:
        # TLC itself refuses a property that a constant condition makes true, so only conditions on the state count.
        return self.find_level(atom) < Level.TEMPORAL and not self._is_constant(atom)

    def unfold(self, term: Term) -> Term | None:
        """Return what a name, a parameter, a LET or a label stands for; None for any other term."""
        if term.node.tag in LET_OR_LABEL:
            return Term(term.node.body, term.bindings)
        operator, operands = term.node.operator, term.operands
        if operator is not None and operator in term.bindings and not operands:
            return term.bindings[operator]
        if operator is None or operator.tag != DEFINITION:
            return None
        definition = self._overrides.get(operator, operator)
        parameters = definition.parameters
        return Term(definition.body, {**term.bindings, **dict(zip(parameters, operands, strict=False))})

    def _iter_atoms(self, term: Term, is_negated: bool, entered: tuple[Node, ...] = ()) -> Iterator[tuple[Term, bool]]:
        """Split a temporal formula at its `CONNECTIVES`, and yield each piece (*atom*) with whether it stands negated.

        `P => <>Q` gives P, negated, and `<>Q`.
        """
        builtin = term.node.builtin
        if self.find_level(term) < Level.TEMPORAL:
            yield term, is_negated
            return
        if builtin not in CONNECTIVES:
            body = None if term.node in entered else self.unfold(term)
            inner = list(self._iter_atoms(body, is_negated, (*entered, term.node))) if body else []
            # A definition without a condition stays whole: the specification may use it too, so it must not be cut.
            yield from inner if any(self._is_condition(atom) for atom, _ in inner) else [(term, is_negated)]
            return
        for index, operand in enumerate(term.operands):
            negates = builtin == NEGATION or (builtin == "=>" and index == 0)
            is_operand_negated = not is_negated if negates else is_negated
            yield from self._iter_atoms(operand, is_operand_negated, entered)

    def _is_constant(self, term: Term) -> bool:
        """Return whether a term reads no variable. Unlike its TLA+ level, this also tells for `[]TRUE`."""
        return not any(symbol.is_variable or _reads_search(symbol) for symbol in self._iter_symbols(term))

    def find_level(self, term: Term) -> Level:
        """Return the TLA+ level of a term: that of its text, or the higher one of what is put in for its symbols."""
        levels = [term.node.level]
        for symbol in term.node.iter_dependencies():
            if symbol in term.bindings:
                levels.append(self.find_level(term.bindings[symbol]))
            elif symbol in self._overrides:
                levels.append(self._overrides[symbol].level)
        # ENABLED lowers the TLA+ level of an action, but nothing lowers that of a temporal formula.
        return Level.TEMPORAL if Level.TEMPORAL in levels else max(levels[0], min(max(levels), Level.STATE))

    def _iter_symbols(self, term: Term) -> Iterator[Node]:
        for symbol in term.node.iter_dependencies():
            if symbol in term.bindings:
                yield from self._iter_symbols(term.bindings[symbol])
            elif symbol in self._overrides:
                yield from self._overrides[symbol].iter_dependencies()
            else:
                yield symbol


def _reads_search(symbol: Node) -> bool:
    """Return whether a symbol is an operator of TLC whose value changes during the search, as `TLCGet("level")`."""
    return symbol.plain_name in ("TLCGet", "Trace")
