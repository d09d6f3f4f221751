"""Traces the values of a specification back to the expressions that build them.

A set or function may be built far from where it is used, so the triggers of `known_defects` and the signs of
`reductions` need this simple data-flow analysis of the syntax tree.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import cached_property

from .checked_formulas import STANDARD_MODULES, CheckedFormulas
from .flow_graph import FlowGraph
from .syntax_tree import CONJUNCTIONS, DEFINITION, DISJUNCTIONS, Node

CHOICES = ("$IfThenElse", "$Case", "$Pair", "$Except", "$Nop", "'")
"""The operators whose value is one of their operands, or has its parts."""
RECURSIVE = "$RecursiveFcnSpec"
FUNCTIONS = ("$FcnConstructor", "$NonRecursiveFcnSpec", RECURSIVE)
"""`[x \\in S |-> e]`, and the two kinds of `f[x \\in S] == e`."""
CONSTRUCTORS = ("$Tuple", "$RcdConstructor", "$SetEnumerate", "$SetOfAll", *FUNCTIONS)
"""The operators that build a tuple, record, set or function from parts."""
SELECTORS = ("$FcnApply", "$RcdSelect")
"""`f[x]` and `r.field`."""
SET_OPERATORS = ("\\union", "\\intersect", "\\")
LAZY_SETS = ("SUBSET", "$SetOfRcds", "$CartesianProd", "$SetOfFcns")
"""The sets that TLC compares by comparing their operands."""
ITSELF, MEMBER = 0, 1
"""Numbers of *selections*. Each takes a part of a value: a member of a set, a field, or an entry of a function."""
COMPARISONS = dict.fromkeys(("=", "/=", "$FcnApply"), (ITSELF, ITSELF))
COMPARISONS |= dict.fromkeys(("\\in", "\\notin"), (ITSELF, MEMBER))
COMPARISONS |= dict.fromkeys(("\\subseteq", *SET_OPERATORS), (MEMBER, MEMBER))
"""The operators that compare values, and what they compare of each operand."""
SUBSCRIPTS = {"UNCHANGED": 0, "$SquareAct": 1, "$AngleAct": 1, "$WF": 0, "$SF": 0}
"""The operators that compare an operand with its value in the next state, and the position of that operand."""
PREDICATES = (
    *CONJUNCTIONS, *DISJUNCTIONS, "\\lnot", "=>", "\\equiv", "=", "/=", "\\in", "\\notin", "\\subseteq",
    "$BoundedExists", "$BoundedForall", "ENABLED", "UNCHANGED",
)  # fmt: skip
NUMERIC_MODULES = ("Naturals", "Integers", "Reals", "FiniteSets")
INFINITE_SETS = (("Naturals", "Nat"), ("Integers", "Int"), ("Sequences", "Seq"))
SIGNS = {("Naturals", "+"): 1, ("Naturals", "-"): -1}
MAX_SELECTIONS = 4
"""A bound on the count in `_list_sources`, without which a recursive operator would raise it for ever."""

type Selected = tuple[Node, int]
"""The value of an expression or a symbol, after a number of selections."""
type Entered = tuple[Node, bool]
"""An expression or a symbol, and whether it was reached through a call whose operands are followed at that call."""


class ValueFlow:
    """Traces values back to where they are built.

    It may find too much: it merges all calls of an operator, and takes a construct that it does not know to hand on
    any of its parts. Each question is one search of a `FlowGraph`, in which a symbol stands between its uses and its
    inputs, so that the time is in proportion to the size of the specification.
    """

    def __init__(self, formulas: CheckedFormulas, roots: list[Node]) -> None:
        self.formulas = formulas
        self.nodes = list(formulas.walk(roots))
        self.domains = [one for node in self.nodes if node.builtin in FUNCTIONS for one in node.sets]
        self.inputs: dict[Node, list[tuple[Node, int]]] = defaultdict(list)
        """For a parameter or variable, the expressions of which it can be the value ITSELF, or a MEMBER."""
        self.arguments: dict[Node, list[Node]] = defaultdict(list)
        """For a parameter, its operands in direct calls, and the calls to which its operator is passed."""
        self.global_symbols = {
            symbol for module in formulas.tree.modules.values() for symbol in module.follow("*[UID]")
        }
        # An OpArgNode is an operator that is passed as an argument.
        passed = [symbol for node in self.nodes if node.tag == "OpArgNode" for symbol in self._list_called(node)]
        for node in self.nodes:
            self._record_inputs(node, passed)
        for node in self.nodes:
            self._record_assignment(node)

    def _list_called(self, node: Node) -> list[Node]:
        symbol = self.formulas.symbol_of(node)
        return [symbol] if symbol is not None and symbol.tag == DEFINITION else []

    def _record_inputs(self, node: Node, passed: list[Node]) -> None:
        """Make the operands of a call inputs of its parameters, and the set of a quantifier one of its variable.

        `passed` are the operators that are given as arguments: a call of a parameter may call any of them.
        """
        called = self._list_called(node)
        for definition in called or (passed if node.operands and not node.builtin else []):
            for parameter, operand in zip(definition.parameters, node.operands, strict=False):
                self.inputs[parameter].append((operand, ITSELF))
                self.arguments[parameter] += [operand] if called else []
        for operator in node.iterfind("operands/OpArgNode"):
            for definition in self._list_called(operator):
                for parameter in definition.parameters:
                    self.arguments[parameter].append(node)
        # A `bound` is the `x \in S` of a quantifier; its last child is S.
        for bound in node.iterfind("boundSymbols/bound"):
            for parameter in bound.follow("FormalParamNodeRef"):
                self.inputs[parameter].append((bound[-1], MEMBER))

    def _record_assignment(self, node: Node) -> None:
        """If a node is `x = e`, `x \\in e` or `x \\subseteq e`, perhaps primed, make e an input of the variable x.

        The left side may be a parameter, or the variable of an instance, that stands for the variable.
        """

        def expand(part: Node) -> list[Node]:
            """Return what a part of the left side may stand for, looking through primes, definitions and parameters."""
            symbol = self.formulas.symbol_of(part)
            if builtin := part.builtin:
                return part.operands if builtin == "'" else []
            inputs = [] if symbol is None or symbol.is_variable else self.inputs.get(symbol, [])
            meanings = [] if symbol is None else self.formulas.meanings(symbol)
            return [*part.findall("body/*"), *meanings, *(source for source, taken in inputs if taken == ITSELF)]

        if (builtin := node.builtin) in ("=", "\\in", "\\subseteq"):
            left, right = node.operands
            for part in () if self._is_scalar(left) else self.formulas.walk([left], expand):
                if (symbol := self.formulas.symbol_of(part)) is not None and symbol.is_variable:
                    self.inputs[symbol].append((right, ITSELF if builtin == "=" else MEMBER))

    def _is_scalar(self, node: Node) -> bool:
        """Return whether a node is known to give a truth value, a number or a range of numbers."""
        module, name = self.formulas.origin(node)
        is_number = module in NUMERIC_MODULES or (module, name) == ("Sequences", "Len")
        return is_number or node.builtin in PREDICATES

    def trace(self, values: Iterable[Selected], is_target: Callable[[Selected], bool]) -> FlowGraph[Selected]:
        """Return the graph of all that these values may come from."""

        def list_sources(value: Selected) -> list[Selected]:
            expression, count = value
            # Fewer selections can only find more, since a whole value contains its parts.
            return self._list_sources(expression, min(count, MAX_SELECTIONS))

        return FlowGraph[Selected](values, list_sources, is_target)

    def expand(self, node: Node) -> list[Node]:
        """Return the parts of a node and what its symbol stands for, which for a parameter is each of its operands."""
        if self.formulas.origin(node)[0] in STANDARD_MODULES:  # their parameters would join unrelated calls
            return node.parts
        symbol = self.formulas.symbol_of(node)
        return [*self.formulas.expand(node), *([] if symbol is None else self.arguments.get(symbol, []))]

    def find_compared_sets(self) -> tuple[list[Node], set[Node]]:
        """Return the comparisons that may have a set `[S -> T]` with an empty S or T on both sides, and those sets.

        For example, the value of `pair[1]` with no selection is a value of `pair` with one. If
        `pair == <<[S -> T], 0>>`, the tuple uses up that selection, and `[S -> T]` is reached with none.
        """
        sets = (node for node in self.nodes if node.builtin == "$SetOfFcns")
        suspects = {(node, ITSELF) for node in sets if not all(map(self.has_members, node.operands))}
        if not suspects:
            return [], set()
        sides: dict[Node, list[Selected]] = {}  # for each comparison, the two values that it compares
        for node in self.nodes:
            if selections := COMPARISONS.get(node.builtin):
                sides[node] = list(zip(node.operands, selections, strict=True))
            elif node.builtin in SUBSCRIPTS:
                sides[node] = [(node.operands[SUBSCRIPTS[node.builtin]], ITSELF)]

        graph = self.trace([side for pair in sides.values() for side in pair], suspects.__contains__)
        uses = [node for node, pair in sides.items() if graph.reaching.issuperset(pair)]
        compared = [side for use in uses for side in sides[use]]
        return uses, {node for node, _ in graph.find_targets(compared)}

    def has_members(self, node: Node) -> bool:
        """Return whether a set is evidently not empty, as `{a}`, `1..2` and BOOLEAN are."""
        node = self.formulas.unfold(node)
        if self.formulas.origin(node)[1] == "..":
            low, high = map(self.read_number, node.operands)
            return low is not None and high is not None and low <= high
        is_listed = (
            node.operands if node.builtin == "$SetEnumerate" else re.match(r'{\s*["\w]', self._read_literal(node))
        )
        return bool(is_listed) or node.builtin in ("BOOLEAN", "SUBSET")

    def read_number(self, node: Node) -> int | None:
        """Return the value of a number or a constant, or of a sum or difference of two; None for anything else."""
        node = self.formulas.unfold(node)
        if sign := SIGNS.get(self.formulas.origin(node)):
            left, right = map(self._read_literal, node.operands)
            return int(left) + sign * int(right) if left.isdecimal() and right.isdecimal() else None
        literal = self._read_literal(node)
        return int(literal) if literal.isdecimal() else None

    def _read_literal(self, node: Node) -> str:
        """Return the text of a number, or of a constant's value in the configuration; else ""."""
        node = self.formulas.unfold(node)
        symbol = self.formulas.symbol_of(node)
        return node.findtext("IntValue", "") if symbol is None else self.formulas.values.get(symbol, "").strip()

    def _list_sources(self, node: Node, count: int) -> list[Selected]:
        """Return the expressions from which a node takes its value, each with the selections that are then left.

        `count` selections are to be made from the node's own value. A selector adds one, and a constructor uses one up.
        """
        if node.is_symbol:
            sources = [(meaning, ITSELF) for meaning in self.formulas.meanings(node)] + self.inputs.get(node, [])
            return [(source, count + more) for source, more in sources]
        builtin, operands, domains = node.builtin, node.operands, node.sets
        if self._is_scalar(node):
            return []
        if builtin in CHOICES:
            return [(operand, count) for operand in operands]
        # To compare such sets is to compare their operands. Their members are built from those of the operands.
        if builtin in LAZY_SETS or self.formulas.origin(node) == ("Sequences", "Seq"):
            return [(operand, max(count - 1, 1) if count else 0) for operand in operands]
        if builtin in CONSTRUCTORS:
            # TLC compares functions key by key. Only DOMAIN gives it the set of the keys as it was written.
            keys = [(one, MEMBER) for one in domains if builtin in FUNCTIONS and not count]
            return [(operand, max(count - 1, 0)) for operand in operands] + keys
        if builtin == "DOMAIN":
            return [(operands[0], ITSELF), *((one, ITSELF) for one in self.domains if not count)]
        if builtin in SELECTORS:
            return [(operands[0], count + 1)]
        # A union or the like is a new set, which takes only the members of its operands.
        if builtin in SET_OPERATORS:
            return [(operand, max(count, 1)) for operand in operands]
        if builtin == "UNION":
            return [(operands[0], max(count, 1) + 1)]
        # `CHOOSE x \in S : p` is a member of S, and `{x \in S : p}` has members of S.
        if builtin in ("$BoundedChoose", "$SubsetOf"):
            return [(domains[-1], count + 1 if builtin == "$BoundedChoose" else max(count, 1))]
        if builtin or self.formulas.origin(node)[0] in ("Sequences", "Bags", "TLC"):  # TLC ignores their definitions
            return [(part, 0) for part in (*operands, *domains)]
        # What is left is a LET or a label, or else a name, whose value is its definition or one of its inputs.
        if (symbol := self.formulas.symbol_of(node)) is None:
            return [(body, count) for body in node.findall("body/*")]
        return [(symbol, count)]

    def find_lazy_edits(self, includes_infinite: bool = False) -> list[Node]:
        """Return the EXCEPTs on a value in which a function may be unevaluated.

        TLC leaves `[x \\in S |-> e]` so if S is no list of members, and while it evaluates a recursive function or the
        f of an `f[x]`. One with an infinite domain stays so for ever, and counts only with `includes_infinite`.
        """
        edits = [node for node in self.nodes if node.builtin == "$Except"]
        own = [node for node in self.nodes if node.span.module not in STANDARD_MODULES]
        heads = [node.operands[0] for node in own if node.builtin == "$FcnApply"]
        heads += [node for node in own if node.builtin == RECURSIVE]
        lazy = self.functions_on_lazy_sets.union(self.formulas.walk(heads, self.expand))

        def is_lazy(value: Entered) -> bool:
            node, _ = value
            if node.builtin not in FUNCTIONS or node.span.module in STANDARD_MODULES:
                return False
            return includes_infinite if any(map(self._is_infinite, node.sets)) else node in lazy

        graph = FlowGraph[Entered]([(node.operands[0], False) for node in edits], self._list_unevaluated, is_lazy)
        return [node for node in edits if (node.operands[0], False) in graph.reaching]

    def _is_infinite(self, node: Node) -> bool:
        """Return whether a set is Nat, Int or `Seq(S)`, perhaps under another name."""
        names = self.formulas.walk([node], lambda one: [] if one.operands or one.sets else self.formulas.expand(one))
        return any(self.formulas.origin(name) in INFINITE_SETS for name in names)

    @cached_property
    def functions_on_lazy_sets(self) -> set[Node]:
        """The functions whose domain TLC may keep as an expression, and not as a sorted list of members."""
        graph = self.trace([(one, ITSELF) for one in self.domains], lambda value: self._is_lazy_set(value[0]))
        domains = {node for node, count in graph.reaching if count == ITSELF}
        return {node for node in self.nodes if node.builtin in FUNCTIONS and not domains.isdisjoint(node.sets)}

    def _is_lazy_set(self, node: Node) -> bool:
        return node.builtin in (*LAZY_SETS, *SET_OPERATORS, "UNION", "$SubsetOf") and any(
            part.builtin in (*LAZY_SETS, "UNION") for part in self.formulas.walk([node], self.expand)
        )

    @cached_property
    def _initial(self) -> set[Node]:
        return set(self.formulas.walk_initial())

    def _list_unevaluated(self, value: Entered) -> list[Entered]:
        """Return the expressions whose value a node hands on as it is.

        TLC evaluates the values of a state in full, but only when the initial predicate or the action has ended.
        An operator that takes operators, such as a fold, serves values of all types, so its calls are kept apart: it is
        *entered*, and its parameters then lead nowhere.
        """
        node, is_entered = value
        if node.is_symbol:
            if node in self.arguments:
                return [] if is_entered else [(argument, False) for argument in self.arguments[node]]
            sources = [*self.formulas.meanings(node), *(source for source, _ in self.inputs.get(node, []))]
            return [(source, is_entered) for source in sources]
        builtin, symbol = node.builtin, self.formulas.symbol_of(node)
        if builtin == "'" or (symbol is not None and symbol.is_variable and node in self._initial):
            symbols = (self.formulas.symbol_of(part) for part in self.formulas.walk([node], self.expand))
            variables = [one for one in symbols if one is not None and one.is_variable]
            return [(part, is_entered) for part in (*node.operands, *variables)]
        if symbol is None or builtin:
            return [] if builtin in PREDICATES else [(part, is_entered) for part in self.formulas.expand(node)]
        origin, operands = self.formulas.origin(node), [(operand, is_entered) for operand in node.operands]
        if symbol.is_variable or self._is_scalar(node) or origin == ("TLC", "TLCEval"):
            return []
        if origin[0] in ("Sequences", "TLC"):
            return operands
        # A definition in a LET is not entered, since it may use the parameters of the definition around it.
        if is_entered or (symbol in self.global_symbols and node.find("operands/OpArgNode") is not None):
            return [*operands, (symbol, True)]
        return [(symbol, False)]
