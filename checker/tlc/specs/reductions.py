"""Looks for signs that a VIEW or a SYMMETRY merges states which the specification tells apart.

Both are *reductions* in TLC's configuration. With `VIEW v`, states with the same value of v count as one; with
`SYMMETRY`, so do states that differ by a permutation of some constants. TLC does not check that such states behave
alike. It explores one state of each class, and so misses a violation that only another one leads to.

After a search without an error, `spec_runner` calls `find_doubts`, and searches again without each doubted reduction.
A SYMMETRY is always doubted.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache, partial
from itertools import pairwise
from typing import NamedTuple

from ..common.values import TlaParseError, Value, format_value, map_leaves, parse_value
from .checked_formulas import ASSERT, BEHAVIOUR, CONSTRAINTS, PROPERTIES, STANDARD_MODULES, CheckedFormulas
from .syntax_tree import CONJUNCTIONS, DISJUNCTIONS, Node
from .value_flow import MEMBER, ValueFlow

ACTION_OPERANDS = {"$SquareAct": 0, "$AngleAct": 0, "$WF": 1, "$SF": 1}
"""The position of the action in `[A]_v`, `<<A>>_v`, `WF_v(A)` and `SF_v(A)`."""
MAX_NESTING = 20
MODEL_VALUE = re.compile(r"\w*[A-Za-z]\w*")


class Doubt(NamedTuple):
    """A reason to search again without the reduction `keyword`: "VIEW" or "SYMMETRY".

    A `flaw` says why the reduction is evidently unsafe; then the verdict is "incomplete" unless that search finishes.
    """

    keyword: str
    flaw: str = ""


def find_doubts(formulas: CheckedFormulas) -> list[Doubt]:
    """Return the doubts about the reductions of a search that found no error."""
    view = _examine_view(formulas) if formulas.config.names("VIEW") else None
    symmetry = Doubt("SYMMETRY", _find_asymmetry(formulas)) if formulas.config.names("SYMMETRY") else None
    return [doubt for doubt in (view, symmetry) if doubt]


def _examine_view(formulas: CheckedFormulas) -> Doubt | None:
    """There is no doubt if the view omits only history variables: those that nothing but their own updates read."""
    tree = formulas.tree
    view = formulas.roots("VIEW")
    variables = {tree.symbols[name] for name in tree.variables}
    seen = {formulas.symbol_of(node) for node in formulas.walk(view)}
    # The view <<x, y % 2>> determines x. It is inexact for y, and for z, which it omits altogether.
    inexact = variables - {formulas.symbol_of(node) for node in _list_components(formulas, view)}
    omitted = variables - seen

    def skip_updates(node: Node) -> list[Node]:
        builtin = node.builtin
        if builtin == "=" and _find_primed_variable(formulas, node.operands[0]) in inexact:
            return _list_assertion_conditions(formulas, node.operands[1])
        return [] if builtin == "UNCHANGED" else formulas.expand(node)

    actions = []
    for formula in formulas.walk(formulas.roots("SPECIFICATION")):
        if formula.builtin in ACTION_OPERANDS:
            actions.append(formula.operands[ACTION_OPERANDS[formula.builtin]])
    readers = {
        "a checked formula": formulas.walk(formulas.roots(*PROPERTIES)),
        "the next-state action": formulas.walk([*actions, *formulas.roots("NEXT")], skip_updates),
        "a constraint": formulas.walk(formulas.roots(*CONSTRAINTS)),
    }
    for reader, nodes in readers.items():
        for node in nodes:
            if (symbol := formulas.symbol_of(node)) is not None and symbol in omitted:
                return Doubt("VIEW", f"omits {symbol.name}, which {reader} reads at {formulas.locate(node)}")
    if omitted and not _UpdateAnalysis(formulas, omitted).has_only_updates([*actions, *formulas.roots("NEXT")]):
        return Doubt("VIEW")
    # Under fairness, even a step that changes only a history variable counts.
    return Doubt("VIEW") if inexact - omitted or (omitted and formulas.config.names("PROPERTY")) else None


def _list_assertion_conditions(formulas: CheckedFormulas, expression: Node) -> list[Node]:
    """Return the conditions of the assertions in an expression, and those of each IF and CASE around one."""
    conditions = []
    for node in formulas.walk([expression]):
        builtin, operands = node.builtin, node.operands
        if formulas.origin(node) == ASSERT or (builtin == "$IfThenElse" and formulas.uses(ASSERT, *operands[1:])):
            conditions += operands[:1]
        elif builtin == "$Case" and formulas.uses(ASSERT, *operands):
            conditions += [arm.operands[0] for arm in operands]
    return conditions


class _UpdateAnalysis:
    """Tells the updates of `variables` from tests that look the same.

    `h' = e` and `UNCHANGED h` give h its value only as a conjunct of the action, and only the first time. In
    `IF h' = 4`, or after another update, they read it. So does an `e` with an Assert, which may fail for some values
    of h. Any construct that is not known here counts as reading.
    """

    def __init__(self, formulas: CheckedFormulas, variables: set[Node]) -> None:
        self.formulas, self.variables = formulas, variables
        self.tests: list[Node] = []
        """The expressions that decide which steps are possible, or whether an assertion fails."""
        self.is_repeated = False
        """Whether a conjunction updates a variable twice."""
        self._updates: dict[Node, set[Node] | None] = {}
        """For each action seen, the variables that it may update; None while it is being examined."""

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
        """Return the variables that an action may update, and add its other parts to `tests`."""
        formulas = self.formulas
        builtin, operands = action.builtin, action.operands
        if builtin == "=" and (variable := _find_primed_variable(formulas, operands[0])) in self.variables:
            if formulas.uses(ASSERT, *operands[1:]):
                self.tests.append(operands[1])
            return {variable} if variable is not None else set()
        if builtin == "UNCHANGED":
            parts = _list_components(formulas, operands)
            self.tests += [part for part in parts if part.operands and not _is_tuple_or_record(part)]
            return self.variables & {formulas.symbol_of(part) for part in parts}
        # The branches are the parts that are actions themselves. A "$Pair" is a CASE's guard with its action.
        if builtin in (*CONJUNCTIONS, *DISJUNCTIONS, "$Case", "$BoundedExists"):
            branches = operands
        elif builtin in ("$IfThenElse", "$Pair"):
            branches = operands[1:]
        elif builtin:
            branches = []
        else:  # a call or a LET: its body is an action, and its arguments are not
            branches = [part for part in formulas.expand(action) if part not in operands]
        self.tests += [part for part in formulas.expand(action) if part not in branches]
        if formulas.symbol_of(action) in self.variables:
            self.tests.append(action)
        updates = [self._find_updates(branch) for branch in branches]
        updated = set[Node]().union(*updates)
        self.is_repeated |= builtin in CONJUNCTIONS and sum(map(len, updates)) > len(updated)
        return updated


def _is_tuple_or_record(node: Node) -> bool:
    return node.builtin in ("$Tuple", "$RcdConstructor", "$Pair")


def _list_components(formulas: CheckedFormulas, view: list[Node]) -> list[Node]:
    """Return the expressions that a view contains whole, as parts of tuples and records."""

    def expand(node: Node) -> list[Node]:
        return node.operands if _is_tuple_or_record(node) else [formulas.unfold(node)]

    return list(formulas.walk(view, expand))


def _find_primed_variable(formulas: CheckedFormulas, node: Node) -> Node | None:
    """Return the declaration of x if the node is `x'`; else None."""
    if node.builtin != "'":
        return None
    symbol = formulas.symbol_of(formulas.unfold(node.operands[0]))
    return symbol if symbol is not None and symbol.is_variable else None


def _find_asymmetry(formulas: CheckedFormulas) -> str:
    """Return how a formula singles out a permuted value, as `x = a` does and `x = a \\/ x = b` does not; or ""."""
    sets = [
        _evaluate(formulas, operand)
        for node in formulas.walk(formulas.roots("SYMMETRY"))
        if formulas.origin(node) == ("TLC", "Permutations")
        for operand in node.operands
    ]
    groups = [sorted(group, key=format_value) for group in sets if isinstance(group, frozenset)]
    # Swapping neighbours generates all permutations of a group, so it is enough to try these.
    swaps = [{first: second, second: first} for group in groups for first, second in pairwise(group)]
    for keywords in (PROPERTIES, (*BEHAVIOUR, *CONSTRAINTS)):
        named = dict(_iter_constants(formulas, formulas.roots(*keywords)))
        for value, node in named.items():
            if not {_rename(value, swap) for swap in swaps} <= named.keys():
                return f"permutes {format_value(value)}, which is singled out at {formulas.locate(node)}"
    choice = _find_biased_choice(formulas)
    return "" if choice is None else f"permutes values of which CHOOSE singles out one at {formulas.locate(choice)}"


def _find_biased_choice(formulas: CheckedFormulas) -> Node | None:
    """Return a CHOOSE among values that may contain permuted ones."""
    flow = ValueFlow(formulas, formulas.checked)
    symbols = (formulas.symbol_of(node) for node in formulas.walk(formulas.roots("SYMMETRY")))
    texts = [formulas.values[symbol] for symbol in symbols if symbol is not None and symbol in formulas.values]
    permuted = set(MODEL_VALUE.findall(" ".join(texts)))
    constants = {symbol for symbol, text in formulas.values.items() if permuted.intersection(MODEL_VALUE.findall(text))}
    choices = [
        node
        for node in flow.nodes
        if node.builtin == "$BoundedChoose"
        and node.span.module not in STANDARD_MODULES
        and not _chooses_number(formulas, node)
    ]
    graph = flow.trace([(node.sets[0], MEMBER) for node in choices], lambda value: value[0] in constants)
    return next((node for node in choices if (node.sets[0], MEMBER) in graph.reaching), None)


def _chooses_number(formulas: CheckedFormulas, choice: Node) -> bool:
    """Return whether the variable of a CHOOSE is an operand of arithmetic or of an order, as in a maximum."""
    variables = choice.follow("boundSymbols/bound/FormalParamNodeRef")
    numeric = (node for node in choice.iter("OpApplNode") if formulas.origin(node)[0] in ("Naturals", "Integers"))
    return any(operand.symbol in variables for node in numeric for operand in node.operands)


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
    builtin = node.builtin
    if builtin not in ("$SetEnumerate", "\\union") or depth > MAX_NESTING:
        return None
    parts = [_evaluate(formulas, operand, depth + 1) for operand in node.operands]
    if builtin == "$SetEnumerate":
        return None if None in parts else frozenset(parts)
    sets = [part for part in parts if isinstance(part, frozenset)]
    return frozenset().union(*sets) if len(sets) == len(parts) else None


def _rename(value: Value, names: dict[Value, Value]) -> Value:
    return map_leaves(value, lambda leaf: names.get(leaf, leaf))
