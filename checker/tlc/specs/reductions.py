"""Looks for signs that a VIEW or a SYMMETRY merges states which the specification tells apart.

TLC checks neither. It explores one state of each class, and so misses a violation that only another one leads to.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from functools import cache, partial
from itertools import pairwise
from typing import NamedTuple

from ..common.values import TlaParseError, Value, format_value, parse_value
from .checked_formulas import BEHAVIOUR, CONSTRAINTS, PROPERTIES, CheckedFormulas
from .syntax_tree import CONJUNCTIONS, DISJUNCTIONS, Node, is_variable, name_of, operands_of

SMALL_SEARCH = 10_000
"""Up to this many states, a search without SYMMETRY is cheap. It finds what no sign shows, such as a biased CHOOSE."""
ACTION_OPERANDS = {"$SquareAct": 0, "$AngleAct": 0, "$WF": 1, "$SF": 1}
"""The position of the action in `[A]_v`, `<<A>>_v`, `WF_v(A)` and `SF_v(A)`."""
MAX_NESTING = 20


class Doubt(NamedTuple):
    """A reason to search again without the reduction `keyword`. A `flaw` says why it is evidently unsafe."""

    keyword: str
    flaw: str = ""


def find_doubts(formulas: CheckedFormulas, states: int) -> list[Doubt]:
    """Return the doubts about the reductions of a search that found this many states, and no error."""
    view = _examine_view(formulas) if formulas.config.names("VIEW") else None
    symmetry = _examine_symmetry(formulas, states) if formulas.config.names("SYMMETRY") else None
    return [doubt for doubt in (view, symmetry) if doubt]


def _examine_view(formulas: CheckedFormulas) -> Doubt | None:
    """There is no doubt if the view omits only history variables: those that nothing but their own updates read."""
    tree, view = formulas.tree, formulas.roots("VIEW")
    variables = {tree.symbols[name] for name in tree.variables}
    seen = {formulas.symbol_of(node) for node in formulas.walk(view)}
    inexact = variables - {formulas.symbol_of(node) for node in _list_components(formulas, view)}
    omitted = variables - seen

    def skip_updates(node: Node) -> list[Node]:
        builtin = tree.builtin_of(node)
        is_update = builtin == "=" and _find_primed_variable(formulas, operands_of(node)[0]) in inexact
        return [] if is_update or builtin == "UNCHANGED" else formulas.expand(node)

    actions = [
        operands_of(node)[ACTION_OPERANDS[builtin]]
        for node in formulas.walk(formulas.roots("SPECIFICATION"))
        if (builtin := tree.builtin_of(node)) in ACTION_OPERANDS
    ]
    readers = {
        "a checked formula": formulas.walk(formulas.roots(*PROPERTIES)),
        "the next-state action": formulas.walk([*actions, *formulas.roots("NEXT")], skip_updates),
        "a constraint": formulas.walk(formulas.roots(*CONSTRAINTS)),
    }
    for reader, nodes in readers.items():
        for node in nodes:
            if (symbol := formulas.symbol_of(node)) is not None and symbol in omitted:
                return Doubt("VIEW", f"omits {name_of(symbol)}, which {reader} reads at {formulas.locate(node)}")
    if omitted and not _UpdateAnalysis(formulas, omitted).has_only_updates([*actions, *formulas.roots("NEXT")]):
        return Doubt("VIEW")
    # Under fairness, even a step that changes only a history variable counts.
    return Doubt("VIEW") if inexact - omitted or (omitted and formulas.config.names("PROPERTY")) else None


class _UpdateAnalysis:
    """Tells the updates of `variables` from tests that look the same.

    `h' = e` and `UNCHANGED h` give h its value only as a conjunct of the action, and only the first time. In
    `IF h' = 4`, or after another update, they read it. Any construct that is not known here counts as reading.
    """

    def __init__(self, formulas: CheckedFormulas, variables: set[Node]) -> None:
        self.formulas, self.variables = formulas, variables
        self.tests: list[Node] = []
        """The expressions that decide which steps are possible."""
        self.is_repeated = False
        self._updates: dict[Node, set[Node] | None] = {}

    def has_only_updates(self, actions: list[Node]) -> bool:
        """Return whether the actions mention the variables only in updates, at most one for each in a step."""
        for action in actions:
            self._find_updates(action)
        symbols = (self.formulas.symbol_of(node) for node in self.formulas.walk(self.tests))
        return not self.is_repeated and self.variables.isdisjoint(symbols)

    def _find_updates(self, action: Node) -> set[Node]:
        """Return the variables that an action may update."""
        if action not in self._updates:
            self._updates[action] = None
            self._updates[action] = self._examine(action)
        if (updates := self._updates[action]) is None:  # a recursive operator
            self.tests.append(action)
        return updates or set()

    def _examine(self, action: Node) -> set[Node]:
        formulas, builtin, operands = self.formulas, self.formulas.tree.builtin_of(action), operands_of(action)
        if builtin == "=" and (variable := _find_primed_variable(formulas, operands[0])) in self.variables:
            return {variable} if variable is not None else set()
        if builtin == "UNCHANGED":
            parts = _list_components(formulas, operands)
            self.tests += [part for part in parts if operands_of(part) and not _is_container(formulas, part)]
            return self.variables & {formulas.symbol_of(part) for part in parts}
        if builtin in (*CONJUNCTIONS, *DISJUNCTIONS, "$Case", "$BoundedExists"):
            branches = operands
        elif builtin in ("$IfThenElse", "$Pair"):
            branches = operands[1:]
        else:
            branches = [] if builtin else [part for part in formulas.expand(action) if part not in operands]
        self.tests += [part for part in formulas.expand(action) if part not in branches]
        if formulas.symbol_of(action) in self.variables:
            self.tests.append(action)
        updates = [self._find_updates(branch) for branch in branches]
        updated = set[Node]().union(*updates)
        self.is_repeated |= builtin in CONJUNCTIONS and sum(map(len, updates)) > len(updated)
        return updated


def _is_container(formulas: CheckedFormulas, node: Node) -> bool:
    return formulas.tree.builtin_of(node) in ("$Tuple", "$RcdConstructor", "$Pair")


def _list_components(formulas: CheckedFormulas, view: list[Node]) -> list[Node]:
    """Return the expressions that a view contains whole, as parts of tuples and records."""

    def expand(node: Node) -> list[Node]:
        return operands_of(node) if _is_container(formulas, node) else [formulas.unfold(node)]

    return list(formulas.walk(view, expand))


def _find_primed_variable(formulas: CheckedFormulas, node: Node) -> Node | None:
    if formulas.tree.builtin_of(node) != "'":
        return None
    symbol = formulas.symbol_of(formulas.unfold(operands_of(node)[0]))
    return symbol if symbol is not None and is_variable(symbol) else None


def _examine_symmetry(formulas: CheckedFormulas, states: int) -> Doubt | None:
    """Look for constants that a permutation changes. `x = a \\/ x = b` is a doubt, and `x = a` alone a flaw."""
    sets = [
        _evaluate(formulas, operand)
        for node in formulas.walk(formulas.roots("SYMMETRY"))
        if formulas.origin(node) == ("TLC", "Permutations")
        for operand in operands_of(node)
    ]
    groups = [sorted(group, key=format_value) for group in sets if isinstance(group, frozenset)]
    swaps = [{first: second, second: first} for group in groups for first, second in pairwise(group)]
    is_doubtful = states <= SMALL_SEARCH or not groups or len(groups) < len(sets)
    for keywords in (PROPERTIES, (*BEHAVIOUR, *CONSTRAINTS)):
        named = dict(_iter_constants(formulas, formulas.roots(*keywords)))
        for value, node in named.items():
            images = {_rename(value, swap) for swap in swaps}
            if not images <= named.keys():
                flaw = f"permutes {format_value(value)}, which is singled out at {formulas.locate(node)}"
                return Doubt("SYMMETRY", flaw)
            is_doubtful |= bool(images - {value})
    return Doubt("SYMMETRY") if is_doubtful else None


def _iter_constants(formulas: CheckedFormulas, roots: list[Node]) -> Iterator[tuple[Value, Node]]:
    """Yield the largest expressions that `_evaluate` knows, with their values."""
    evaluate = cache(partial(_evaluate, formulas))
    for node in formulas.walk(roots, lambda node: formulas.expand(node) if evaluate(node) is None else []):
        if (value := evaluate(node)) is not None:
            yield value, node


def _evaluate(formulas: CheckedFormulas, node: Node, depth: int = 0) -> Value | None:
    """Return the value of a constant of the configuration, or of sets and unions of such; None for anything else."""
    node = formulas.unfold(node)
    if (symbol := formulas.symbol_of(node)) is not None and symbol in formulas.values:
        with suppress(TlaParseError):
            return parse_value(formulas.values[symbol])
    builtin = formulas.tree.builtin_of(node)
    if builtin not in ("$SetEnumerate", "\\union") or depth > MAX_NESTING:
        return None
    parts = [_evaluate(formulas, operand, depth + 1) for operand in operands_of(node)]
    if builtin == "$SetEnumerate":
        return None if None in parts else frozenset(parts)
    sets = [part for part in parts if isinstance(part, frozenset)]
    return frozenset().union(*sets) if len(sets) == len(parts) else None


def _rename(value: Value, names: dict[Value, Value]) -> Value:
    if isinstance(value, frozenset):
        return frozenset(_rename(member, names) for member in value)
    return names.get(value, value)
