"""Finds the expressions that TLC can evaluate in a check: those that the names in the configuration lead to.

For the configuration `SPECIFICATION Spec INVARIANT Safe`, the analyses of this package must look at Spec and Safe and
all that they use, but at nothing else in the module. `roots` gives their bodies as nodes of the syntax tree (XML
elements), and `walk` all nodes that those lead to.

The walk follows definitions, operators that are passed as arguments, the substitutions of INSTANCE, and the overrides
(`A <- B`) of the configuration. It does not enter a definition or a substitution that nothing uses.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property

from ..common.config_file import ConfigFile
from .flow_graph import iter_reachable
from .spec_tools import Tools
from .syntax_tree import CONJUNCTIONS, DEFINITION, Level, Node, Span, SyntaxTree, parse_module
from .workspace import Workspace

BEHAVIOUR = ("SPECIFICATION", "INIT", "NEXT")
PROPERTIES = ("INVARIANT", "PROPERTY", "_POSSIBLE")
CONSTRAINTS = ("CONSTRAINT", "ACTION_CONSTRAINT")
REDUCTIONS = ("VIEW", "SYMMETRY")
"""The keywords with which TLC takes several states for one."""
STANDARD_MODULES = ("Naturals", "Integers", "Reals", "Sequences", "FiniteSets", "Bags", "TLC")
"""TLC evaluates their operators in Java, and the arguments of these at once."""
ASSERT = ("TLC", "Assert")
"""The module and the name of the operator with which a specification states an assertion."""

Expand = Callable[[Node], list[Node]]
"""Returns the expressions with which a walk goes on after a node."""


class CheckedFormulas:
    """A specification as TLC reads it under a configuration. `locate` turns a module and a line into file:line."""

    def __init__(self, tree: SyntaxTree, config: ConfigFile, locate: Callable[[str, int], str]) -> None:
        self.tree, self.config, self._locate = tree, config, locate
        self.values = {tree.symbols[name]: text for name, text in config.list_values().items() if name in tree.symbols}
        """The text of the value of each constant or definition that the configuration sets with `=`."""
        self.overrides: dict[Node, Node] = {}
        """For each symbol that the configuration replaces with `<-`, the definition that replaces it."""
        for name, module, replacement in config.list_scoped_overrides():
            if replacement in tree.definitions:
                self.overrides |= dict.fromkeys(self._find_overridden(name, module), tree.definitions[replacement])
        self._substituted: dict[Node, dict[Span, Node]] = defaultdict(dict)
        """For each constant or variable of an instantiated module, the expressions that INSTANCE puts in its place."""
        for definition in tree.all_definitions:
            for declared, value in definition.iter("Subst"):  # the parser repeats them in each definition
                self._substituted[declared.target].setdefault(value.span, value)

    def _find_overridden(self, name: str, module: str) -> list[Node]:
        """Return the symbols that `name <- ...` replaces. With `[module]` it also replaces them in every instance."""
        if not module:
            return [self.tree.symbols[name]] if name in self.tree.symbols else []
        visible = self.tree.modules[module].follow("*[UID]") if module in self.tree.modules else []
        origins = {origin_of(symbol) for symbol in visible if symbol.name == name and symbol.tag == DEFINITION}
        return [symbol for symbol in self.tree.all_definitions if origin_of(symbol) in origins]

    def roots(self, *keywords: str) -> list[Node]:
        """Return the expressions that the configuration names after these keywords."""
        return [node for keyword in keywords for name in self.config.names(keyword) for node in self.find_bodies(name)]

    def find_bodies(self, name: str) -> list[Node]:
        """Return what a name of the root module stands for; nothing if there is no such name."""
        return self.meanings(self.tree.symbols[name]) if name in self.tree.symbols else []

    @cached_property
    def checked(self) -> list[Node]:
        """The expressions on which the verdict depends; for a module without behaviours, its assumptions."""
        if not self.config.has_behaviours:
            return [assumption.body for assumption in self.tree.assumptions]
        return self.roots(*BEHAVIOUR, *PROPERTIES, *CONSTRAINTS, *REDUCTIONS)

    def symbol_of(self, node: Node) -> Node | None:
        """Return the symbol that a node applies or passes as an argument, after overrides; None if there is none."""
        return None if node.symbol is None else self.overrides.get(node.symbol, node.symbol)

    def meanings(self, symbol: Node) -> list[Node]:
        """Return what a symbol stands for: the body of a definition, or what any INSTANCE substitutes for it."""
        symbol = self.overrides.get(symbol, symbol)
        if symbol in self.values:
            return []
        return [*symbol.parts, *self._substituted.get(symbol, {}).values()]

    def origin(self, node: Node) -> tuple[str, str]:
        """Return the module and the name of the definition that a node uses; two empty strings for any other node."""
        symbol = self.symbol_of(node)
        is_defined = symbol is not None and symbol.tag == DEFINITION and symbol not in self.values
        return origin_of(symbol) if symbol is not None and is_defined else ("", "")

    def expand(self, node: Node) -> list[Node]:
        """Return the direct parts of a node, and what its symbol stands for."""
        symbol = self.symbol_of(node)
        return [*node.parts, *([] if symbol is None else self.meanings(symbol))]

    def walk(self, roots: Iterable[Node], expand: Expand | None = None) -> Iterator[Node]:
        """Yield each node that the roots lead to, once, in the order of reading."""
        return iter_reachable(roots, expand or self.expand)

    def walk_initial(self) -> Iterator[Node]:
        """Yield the nodes of the initial predicate."""
        roots = self.roots("INIT", "SPECIFICATION")
        return self.walk(roots, lambda node: [] if node.builtin in ("[]", "$WF", "$SF") else self.expand(node))

    def list_conjuncts(self, roots: Iterable[Node]) -> list[Node]:
        """Return the conjuncts of temporal formulas, looking through definitions and universal quantifiers."""

        def split(node: Node) -> list[Node]:
            if node.level is not Level.TEMPORAL:
                return []
            if node.builtin:
                return node.operands if node.builtin in (*CONJUNCTIONS, "$BoundedForall") else []
            return [part for part in self.expand(node) if part not in node.operands]

        return [node for node in self.walk(roots, split) if not split(node)]

    def uses(self, origin: tuple[str, str], *roots: Node) -> bool:
        """Return whether these expressions lead to the definition with this module and name."""
        return origin in map(self.origin, self.walk(roots))

    def list_variables(self, *roots: Node, expand: Expand | None = None) -> list[str]:
        """Return the variables of the state that these expressions may read."""
        symbols = set(map(self.symbol_of, self.walk(roots, expand)))
        return [name for name in self.tree.variables if self.tree.symbols[name] in symbols]

    def unfold(self, node: Node) -> Node:
        """Return the expression behind names without arguments, LET, labels and instances."""
        seen = set()
        while node not in seen and not node.operands and node.find("boundSymbols") is None:
            seen.add(node)
            if len(parts := self.expand(node)) == 1:
                node = parts[0]
        return node

    def raise_levels(self, roots: Iterable[Node]) -> None:
        """Give the nodes below the roots the TLA+ levels that they have after the overrides, unknown to the parser."""
        added: dict[Node, Level] = {}

        def visit(node: Node) -> Level:
            if node not in added:
                added[node] = Level.CONSTANT  # for a recursive definition
                level = max(map(visit, self.expand(node)), default=Level.CONSTANT)
                if node.symbol in self.overrides:
                    level = max(level, self.overrides[node.symbol].body.level)
                if node.builtin in ("'", "UNCHANGED") and level:
                    level = Level.ACTION
                added[node] = min(level, Level.STATE) if node.builtin == "ENABLED" else level
                for element in node.findall("level"):
                    element.text = str(max(added[node], node.level).value)
            return added[node]

        for root in roots if self.overrides else ():
            visit(root)

    def list_overridden_definitions(self) -> list[str]:
        """Return the names of the definitions in use that the configuration replaces with `<-`, such as Nat."""
        symbols = (node.symbol for node in self.walk(self.checked))
        replaced = (symbol for symbol in symbols if symbol is not None and symbol in self.overrides)
        return list(dict.fromkeys(origin_of(symbol)[1] for symbol in replaced if symbol.tag == DEFINITION))

    def locate(self, node: Node) -> str:
        """Return the place of a node in the user's files."""
        return self._locate(node.span.module, node.span.line)


def parse_formulas(
    tools: Tools, workspace: Workspace, config: ConfigFile, locate: Callable[[str, int], str]
) -> CheckedFormulas | None:
    """Parse the root module of a workspace; None if SANY exports no tree. Raises as `Tools.run_tool` does."""
    tree = parse_module(tools, workspace, workspace.root)
    return None if tree is None else CheckedFormulas(tree, config, locate)


def origin_of(definition: Node) -> tuple[str, str]:
    """Return the module in which a definition is written, and its name there, whichever instances lie in between."""
    body = definition.find("body/*")  # an INSTANCE also puts "Instance!" before the name
    return (definition if body is None else body.skip_instances()).span.module, definition.plain_name
