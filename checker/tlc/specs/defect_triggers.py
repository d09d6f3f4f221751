"""Finds the expressions on which TLC may meet one of its `known_defects`, and equivalents that it gets right.

Each `find_` function serves one row of that table. It may find too much, which only costs a second search, as long as
its rewriting is sure.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from .cached_arguments import find_stale_argument
from .checked_formulas import BEHAVIOUR, PROPERTIES, STANDARD_MODULES, CheckedFormulas, origin_of
from .nondeterminism import EFFECTS, RANDOM
from .syntax_tree import DEFINITION, Level, Node, Span, read_node
from .value_flow import FUNCTIONS, ITSELF, RECURSIVE, ValueFlow
from .workspace import Workspace

# Templates, in which {} is the expression that is rewritten.
RENAMED = "{}_"
EVALUATED = "(LET PrecedeTLC == INSTANCE TLC IN PrecedeTLC!TLCEval({}))"
ENUMERATED = "{{precede_member : precede_member \\in {}}}"
NORMALIZED = "(CHOOSE precede_value \\in {{{}}} : precede_value = precede_value)"
"""To compare a value, TLC sorts its parts."""
INCREMENTED = "(LET PrecedeNaturals == INSTANCE Naturals IN PrecedeNaturals!+({}, 1))"
STATE_PREDICATE = "(({}) /\\ ENABLED TRUE)"
UNSPLIT = "(~(~(({}) /\\ <>(ENABLED TRUE))))"
"""TLC does not split a double negation, and takes no formula with a state predicate for a tautology."""
WITH_OWN_SELECT = (
    "(LET SelectSeq_(precede_all, PrecedeTest(_)) == LET RECURSIVE PrecedeRest(_) PrecedeRest(precede_rest) == "
    "IF precede_rest = <<>> THEN <<>> ELSE (IF PrecedeTest(Head(precede_rest)) THEN <<Head(precede_rest)>> ELSE <<>>) "
    "\\o PrecedeRest(Tail(precede_rest)) IN PrecedeRest(precede_all) IN {})"
)

JAVA_MODULES = ("Sequences", "Bags", "TLC", "Functions", "SequencesExt", "FiniteSetsExt", "BagsExt")
"""The modules with operators in Java that take operators."""
NAME_LISTS = re.compile(r"\b(?:RECURSIVE|DEFS?)\s+(?:[\w!]+(?:\([\s_,]*\))?\s*,\s*)*[\w!]+")
"""The lists that name definitions without being expressions."""
BAG_BUILDERS = [("Bags", name) for name in ("\\oplus", "BagUnion", "BagOfAll", "SetToBag")]
"""The operators that may leave the members of a bag unsorted."""
TEMPORAL_OPERATORS = ("[]", "<>", "~>")


@dataclass
class Specification:
    """The text and the checked formulas of a specification."""

    workspace: Workspace
    formulas: CheckedFormulas

    @cached_property
    def flow(self) -> ValueFlow:
        """Where its values come from."""
        return ValueFlow(self.formulas)

    def list_calls(self, module: str, *names: str) -> list[Node]:
        """Return the checked applications of these definitions of a module."""
        origins = {(module, name) for name in names}
        return [node for node in self.flow.nodes if node.operands and self.formulas.origin(node) in origins]


class Trigger(NamedTuple):
    """The first `node` at which a defect may be met, and templates that avoid it; none if no rewriting is sure."""

    node: Node
    edits: Sequence[tuple[Span, str]] = ()


def _rewrite(uses: Sequence[Node], causes: Iterable[Node], template: str) -> Trigger | None:
    return Trigger(uses[0], [(node.span, template) for node in causes]) if uses else None


def find_name_clash(spec: Specification) -> Trigger | None:
    """Find a definition with the name of a variable, as an instance or a LET allows, and rename it."""
    formulas, tree = spec.formulas, spec.formulas.tree

    def is_clashing(symbol: Node | None) -> bool:
        return symbol is not None and symbol.tag == DEFINITION and symbol.plain_name in tree.variables

    uses = [node for node in spec.flow.nodes if is_clashing(node.symbol) and node.span.module not in STANDARD_MODULES]
    if not uses:
        return None
    origins = {origin_of(node.symbol) for node in uses if node.symbol is not None}
    renamed = {symbol for symbol in tree.all_definitions if origin_of(symbol) in origins}
    mentions = [(symbol, symbol) for symbol in renamed if symbol.span.module == origin_of(symbol)[0]]
    # In its own definition, a recursive function is a bound variable.
    recursions = (part for symbol in renamed for part in symbol.parts if part.builtin == RECURSIVE)
    mentioned = renamed.union(*(part.follow("boundSymbols/unbound/FormalParamNodeRef") for part in recursions))
    for module in tree.modules.values():
        for unit in module.follow("*[UID]"):
            mentions += [(node, node.symbol) for node in _iter_applications(unit) if node.symbol in mentioned]
    spans = [span for node, symbol in mentions for span in _find_name(spec.workspace, node.span, symbol.plain_name)[:1]]
    for module_name, name in origins:
        spans += _find_listed_name(spec.workspace, module_name, name)
    is_overridden = not renamed.isdisjoint([*formulas.overrides, *formulas.values])
    return Trigger(uses[0], () if is_overridden else [(span, RENAMED) for span in spans])


def _iter_applications(unit: Node) -> Iterator[Node]:
    """Yield the nodes that apply or pass a symbol, also those in the definitions of a LET or LAMBDA."""
    for node in unit.iter():
        if node.symbol is not None:
            yield node
        inner = node.follow("opDefs/*") + [one for one in node.follow("argument/*") if one.name == "LAMBDA"]
        for definition in inner:
            yield from _iter_applications(definition)


def _find_name(workspace: Workspace, within: Span, name: str) -> list[Span]:
    """Return the spans of a name inside another span."""
    lines = workspace.read_source(within.module).expandtabs().split("\n")[within.line - 1 : within.last_line]
    return [
        Span(within.module, number, found.start() + 1, number, found.end())
        for number, line in enumerate(lines, within.line)
        for found in re.finditer(rf"(?:\b|(?<=[]>F]_)){name}\b", line)  # it may be a subscript
        if within.contains(number, found.start() + 1)
    ]


def _find_listed_name(workspace: Workspace, module: str, name: str) -> Iterator[Span]:
    code = workspace.read_source(module).expandtabs()

    def find_position(offset: int) -> tuple[int, int]:
        return code.count("\n", 0, offset) + 1, offset - code.rfind("\n", 0, offset)

    for names in NAME_LISTS.finditer(code):
        yield from _find_name(workspace, Span(module, *find_position(names.start()), *find_position(names.end())), name)


def find_level_in_constraint(spec: Specification) -> Trigger | None:
    """Find TLCGet("level") in a state constraint, where TLC gives the level of the predecessor, and add one."""
    formulas = spec.formulas
    levels = {
        call
        for call in spec.list_calls("TLC", "TLCGet")
        if formulas.unfold(call.operands[0]).findtext("StringValue") == "level"
    }
    uses = [node for node in formulas.walk(formulas.roots("CONSTRAINT")) if node in levels]
    elsewhere = formulas.walk(formulas.roots(*BEHAVIOUR, *PROPERTIES, "ACTION_CONSTRAINT"))
    return _rewrite(uses, uses if uses and set(uses).isdisjoint(elsewhere) else (), INCREMENTED)


def find_temporal_constant(spec: Specification) -> Trigger | None:
    """Find a constant formula below a temporal operator, and make it a state predicate."""
    formulas = spec.formulas
    operators = [node for node in spec.flow.nodes if node.builtin in TEMPORAL_OPERATORS]
    temporal = formulas.walk(operators, lambda node: formulas.expand(node) if node.level is Level.TEMPORAL else [])
    operands = [one for node in temporal if node.builtin and node.level is Level.TEMPORAL for one in node.operands]
    # A parameter has the level of a constant, whatever it stands for.
    constants = [
        operand
        for operand in operands
        if all(part.level is Level.CONSTANT for part in formulas.walk([operand], spec.flow.expand))
    ]
    return _rewrite(constants, constants, STATE_PREDICATE)


def find_random_constant(spec: Specification, can_cache: bool = False) -> Trigger | None:
    """Find a constant that the configuration replaces by a random value. If TLC `can_cache`, TLCEval fixes that."""
    formulas = spec.formulas

    def expand(node: Node) -> list[Node]:
        return [] if can_cache and formulas.origin(node) == ("TLC", "TLCEval") else formulas.expand(node)

    constants = [one.body for one in formulas.overrides.values() if not one.parameters and not one.body.level]
    draws = {node for node in spec.flow.nodes if EFFECTS.get(formulas.origin(node)) == RANDOM}
    return next((Trigger(node) for node in formulas.walk(constants, expand) if node in draws), None)


def find_printed_function(spec: Specification) -> Trigger | None:
    """Find a printed value in which a function may be unsorted, and sort it first."""

    def is_unsorted(node: Node) -> bool:
        has_tuples = node.builtin in FUNCTIONS and len(node.findall("boundSymbols/bound/FormalParamNodeRef")) > 1
        origin = spec.formulas.origin(node)
        return has_tuples or origin == ("TLC", "@@") or origin in BAG_BUILDERS

    printed = [call.operands[0] for call in spec.list_calls("TLC", "Print", "PrintT")]
    graph = spec.flow.trace([(node, ITSELF) for node in printed], lambda value: is_unsorted(value[0]))
    uses = [node for node in printed if (node, ITSELF) in graph.reaching]
    return _rewrite(uses, uses, NORMALIZED)


def find_always_conjunct(spec: Specification) -> Trigger | None:
    """Find a conjunct `[]P` of the specification with a state predicate P."""
    formulas = spec.formulas

    def find_level(operand: Node) -> Level:
        """A parameter has the level of a constant, so look at what it stands for."""
        parts = formulas.walk([operand], lambda node: [] if node.level else spec.flow.expand(node))
        return max(part.level for part in parts)

    boxes = (node for node in formulas.list_conjuncts(formulas.roots("SPECIFICATION")) if node.builtin == "[]")
    return next((Trigger(node) for node in boxes if find_level(node.operands[0]) is Level.STATE), None)


def find_strong_fairness(spec: Specification) -> Trigger | None:
    """Find a condition of strong fairness, of which each doubles the size of TLC's normal form."""
    return next((Trigger(node) for node in spec.flow.nodes if node.builtin == "$SF"), None)


def find_cached_argument(spec: Specification) -> Trigger | None:
    """Find an argument that TLC caches although it may read a variable."""
    argument = find_stale_argument(spec.formulas)
    return None if argument is None else Trigger(argument)


def find_edited_sequence(spec: Specification) -> Trigger | None:
    """Find an EXCEPT on an unevaluated function that becomes a sequence, and evaluate it."""
    return _rewrite(*spec.flow.find_edited_sequences(), EVALUATED)


def find_repeated_edit(spec: Specification) -> Trigger | None:
    """Find two EXCEPTs on one unevaluated function, and evaluate it."""
    return _rewrite(*spec.flow.find_repeated_edits(), EVALUATED)


def find_unchanged_instance(spec: Specification) -> Trigger | None:
    """Find `UNCHANGED I!vars`, and write the variables out."""
    uses, edits = [], []
    for node in spec.flow.nodes:
        if node.builtin != "UNCHANGED":
            continue
        is_in_instance = any(part.tag == "SubstInNode" for part in spec.formulas.walk(node.operands))
        if is_in_instance and None not in (names := _list_variables(node.operands[0], {})):
            uses.append(node)
            edits.append((node.span, f"UNCHANGED <<{', '.join(map(str, names))}>>"))
    return Trigger(uses[0], edits) if uses else None


def _list_variables(node: Node, substituted: Mapping[Node, list[str | None]]) -> list[str | None]:
    """Return the names of the variables in nested tuples, with None for any other part."""
    symbol = node.symbol
    if node.tag == "SubstInNode":
        pairs = node.iterfind("substs/Subst")
        inner = {declared.target: _list_variables(value, substituted) for declared, value in pairs}
        return _list_variables(node.body, inner)
    if node.builtin == "$Tuple":
        return [name for part in node.operands for name in _list_variables(part, substituted)]
    if symbol is None or node.operands:
        return [None]
    if symbol.is_variable:
        return substituted.get(symbol, [symbol.name])
    return _list_variables(symbol.body, substituted) if symbol.tag == DEFINITION else [None]


def find_enabled_operator(spec: Specification) -> Trigger | None:
    """Find an operator in Java that gets a LAMBDA with a primed variable of an instance, below ENABLED or fairness.

    SelectSeq is replaced by a definition in TLA+.
    """
    formulas, flow = spec.formulas, spec.flow

    def reads_primed_instance(call: Node) -> bool:
        parts = formulas.walk(call.iterfind("operands/OpArgNode"), flow.expand)
        primed = formulas.walk((node for node in parts if node.builtin in ("'", "UNCHANGED")), flow.expand)
        symbols = (node.symbol for node in primed if node.symbol is not None)
        return any(symbol.is_variable and formulas.meanings(symbol) for symbol in symbols)

    enabled = formulas.walk((node for node in flow.nodes if node.builtin in ("ENABLED", "$WF", "$SF")), flow.expand)
    calls = [node for node in enabled if formulas.origin(node)[0] in JAVA_MODULES and reads_primed_instance(node)]
    if not all(re.match(r"SelectSeq\b", read_node(spec.workspace, call)) for call in calls):
        return Trigger(calls[0])
    names = [(_find_name(spec.workspace, call.span, "SelectSeq")[0], RENAMED) for call in calls]
    return Trigger(calls[0], [*names, *((call.span, WITH_OWN_SELECT) for call in calls)]) if calls else None


def find_compared_function_sets(spec: Specification) -> Trigger | None:
    """Find a comparison of two sets `[S -> T]` in which S or T may be empty, and enumerate them."""
    return _rewrite(*spec.flow.find_compared_sets(), ENUMERATED)


def find_empty_interval(spec: Specification) -> Trigger | None:
    """Find a domain `a..b` that may be empty and begin elsewhere than at 1, and enumerate it."""
    flow = spec.flow

    def may_be_empty(node: Node) -> bool:
        is_interval = spec.formulas.origin(node) == ("Naturals", "..") and bool(node.operands)
        return is_interval and flow.read_number(node.operands[0]) != 1 and not flow.has_members(node)

    domains = [*flow.domains, *(node.operands[0] for node in flow.nodes if node.builtin == "$SetOfFcns")]
    own = [(node, ITSELF) for node in domains if node.span.module in spec.workspace.modules]
    graph = flow.trace(own, lambda value: value[1] == ITSELF and may_be_empty(value[0]))
    uses = [node for node, _ in own if (node, ITSELF) in graph.reaching]
    return _rewrite(uses, uses, ENUMERATED)


def find_quantified_property(spec: Specification) -> Trigger | None:
    r"""Find a conjunct `\A x \in S : F` of a property where S may be empty, and keep TLC from splitting it."""
    quantifiers = [
        node
        for node in spec.formulas.walk(spec.formulas.roots("PROPERTY"))
        if node.builtin == "$BoundedForall" and node.level is Level.TEMPORAL
    ]
    uses = [node for node in quantifiers if not all(map(spec.flow.has_members, node.sets))]
    return _rewrite(uses, uses, UNSPLIT)
