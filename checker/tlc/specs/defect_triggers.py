"""Finds the expressions on which TLC may meet one of its `known_defects`, and equivalents that it gets right.

Each `find_` function serves one row of that table. It may find too much, which only costs a second search, as long as
its rewriting is sure.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import NamedTuple

from precede.checker.support.java import Jar
from ..common.liveness_repair import repair_table_class
from .cached_arguments import find_stale_argument
from .checked_formulas import BEHAVIOUR, STANDARD_MODULES, CheckedFormulas, origin_of
from .flow_graph import FlowGraph, iter_reachable
from .nondeterminism import EFFECTS, RANDOM
from .syntax_tree import CONJUNCTIONS, DEFINITION, DISJUNCTIONS, EXISTS, Level, Node, Span, read_node
from .value_flow import FUNCTIONS, ITSELF, MEMBER, RECURSIVE, Selected, ValueFlow
from .workspace import Workspace

# Templates, in which {} is the expression that is rewritten.
RENAMED = "{}_"
ENUMERATED = "{{precede_member : precede_member \\in {}}}"
NORMALIZED = "(CHOOSE precede_value \\in {{{}}} : precede_value = precede_value)"
"""To compare a value, TLC evaluates and sorts all its parts."""
INCREMENTED = "(LET PrecedeNaturals == INSTANCE Naturals IN PrecedeNaturals!+({}, 1))"
STATE_PREDICATE = "(({}) /\\ ENABLED TRUE)"
AS_VALUE = "(<<{}>>[1])"
"""TLC evaluates the parts of a tuple, and does not look for an action in them."""
WITH_INTEGERS = "(LET PrecedeIntegers == INSTANCE Integers IN {})"
"""Once TLC has loaded Integers, it takes all arithmetic from there."""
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
FUNCTION_BUILDERS = [("TLC", "@@"), *(("Bags", name) for name in ("\\oplus", "BagUnion", "BagOfAll", "SetToBag"))]
"""The operators that may leave the domain of a function or bag unsorted."""
SEQUENCE_BUILDERS = [("Sequences", name) for name in ("Append", "\\o", "Seq")]
TEMPORAL_OPERATORS = ("[]", "<>", "~>")
PRIMES = ("'", "UNCHANGED")
FAIRNESS = ("$WF", "$SF")
QUANTIFIERS = (EXISTS, "$BoundedForall")
CONNECTIVES = (*CONJUNCTIONS, *DISJUNCTIONS, *QUANTIFIERS, "\\lnot", "=>", "$IfThenElse")
CONDITIONS = (*CONNECTIVES, *TEMPORAL_OPERATORS, *FAIRNESS, "ENABLED", "$SquareAct", "$AngleAct", "$Case", "$Pair")


@dataclass
class Specification:
    """The text and the checked formulas of a specification, and the TLC that checks it."""

    workspace: Workspace
    formulas: CheckedFormulas
    jar: Jar

    @cached_property
    def flow(self) -> ValueFlow:
        """Where the values come from in all that TLC evaluates."""
        formulas = self.formulas
        assumptions = [assumption.body for assumption in formulas.tree.assumptions]
        return ValueFlow(formulas, [*formulas.checked, *assumptions, *formulas.roots("POSTCONDITION")])

    def list_calls(self, module: str, *names: str) -> list[Node]:
        """Return the checked applications of these definitions of a module."""
        origins = {(module, name) for name in names}
        return [node for node in self.flow.nodes if node.operands and self.formulas.origin(node) in origins]


class Trigger(NamedTuple):
    """The first `node` at which a defect may be met, and templates that avoid it; none if no rewriting is sure."""

    node: Node
    edits: Sequence[tuple[Span, str]] = ()
    is_repaired: bool = False
    """Whether no search that precede itself starts has the defect."""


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


def find_level_of_successor(spec: Specification) -> Trigger | None:
    """Find TLCGet("level") where it means the level of a new state, and TLC gives that of its predecessor. Add one."""
    formulas = spec.formulas
    levels = {
        call
        for call in spec.list_calls("TLC", "TLCGet")
        if formulas.unfold(call.operands[0]).findtext("StringValue") == "level"
    }
    if not levels:
        return None
    boxes = [node for node in formulas.list_conjuncts(formulas.roots("PROPERTY")) if node.builtin == "[]"]
    about_successor = [node for node in boxes if node.operands[0].level <= Level.STATE]
    about_successor += [node for node in spec.flow.nodes if node.builtin == "'"]
    evaluated = formulas.walk([*formulas.roots("CONSTRAINT", "INVARIANT"), *about_successor])
    uses = [node for node in evaluated if node in levels]
    others = formulas.roots(*BEHAVIOUR, "PROPERTY", "ACTION_CONSTRAINT")
    elsewhere = formulas.walk(others, lambda node: [] if node in about_successor else formulas.expand(node))
    return _rewrite(uses, uses if set(uses).isdisjoint(elsewhere) else (), INCREMENTED)


def find_temporal_constant(spec: Specification) -> Trigger | None:
    """Find a formula below a temporal operator that TLC may reduce to a constant, and make it a state predicate."""
    formulas = spec.formulas

    def may_be_constant(node: Node, outer: frozenset[Node] = frozenset()) -> bool:
        """TLC expands quantifiers, so one over an empty set is a constant too. `outer` ends a recursion."""
        if node.level is Level.CONSTANT or node.symbol in formulas.values:
            return True
        if node.builtin in QUANTIFIERS and not all(map(spec.flow.has_members, node.sets)):
            return not any(domain.level for domain in node.sets)
        if node in outer or (node.builtin and node.builtin not in CONNECTIVES):
            return False
        parts = formulas.expand(node)
        return bool(parts) and all(may_be_constant(part, outer | {node}) for part in parts)

    operators = [node for node in spec.flow.nodes if node.builtin in TEMPORAL_OPERATORS]
    temporal = formulas.walk(operators, lambda node: formulas.expand(node) if node.level is Level.TEMPORAL else [])
    compound = [node for node in temporal if node.level is Level.TEMPORAL and node.builtin not in ("", *FAIRNESS)]
    constants = [operand for node in compound for operand in node.operands if may_be_constant(operand)]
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
        return has_tuples or node in spec.flow.functions_on_lazy_sets or spec.formulas.origin(node) in FUNCTION_BUILDERS

    printed = [operand for call in spec.list_calls("TLC", "Print", "PrintT") for operand in call.operands]
    graph = spec.flow.trace([(node, ITSELF) for node in printed], lambda value: is_unsorted(value[0]))
    uses = [node for node in printed if (node, ITSELF) in graph.reaching]
    return _rewrite(uses, uses, NORMALIZED)


def find_always_formula(spec: Specification) -> Trigger | None:
    """Find a formula `[]P` or `~<>P` with a state predicate P by which the specification may forbid a state."""
    formulas = spec.formulas

    def is_always(node: Node, is_negated: bool) -> bool:
        return node.builtin == ("<>" if is_negated else "[]")

    def list_parts(node: Node, is_negated: bool) -> list[tuple[Node, bool]]:
        """Return the operands of a connective or of an "always", each with whether it is negated."""
        if node.level is not Level.TEMPORAL:
            return []
        if node.builtin in ("\\lnot", "=>"):
            first, *rest = node.operands
            return [(first, not is_negated), *((operand, is_negated) for operand in rest)]
        if node.builtin in ("", *CONNECTIVES) or is_always(node, is_negated):
            return [(part, is_negated) for part in formulas.expand(node)]
        return []

    def is_liveness(node: Node, is_negated: bool, outer: frozenset[Node] = frozenset()) -> bool:
        """Return whether it is evident that no finite run violates a formula. `outer` ends a recursion."""
        if node.builtin in (("[]",) if is_negated else ("<>", "~>", *FAIRNESS)):
            return True
        parts = [] if node in outer else list_parts(node, is_negated)
        if node.builtin in ("", *QUANTIFIERS):  # leave out the arguments and the sets
            parts = [part for part in parts if part[0].level is Level.TEMPORAL]
        is_disjunction = node.builtin in (CONJUNCTIONS if is_negated else ("=>", *DISJUNCTIONS))
        return bool(parts) and (any if is_disjunction else all)(is_liveness(*part, outer | {node}) for part in parts)

    def find_level(operand: Node) -> Level:
        """A parameter has the level of a constant, so look at what it stands for."""
        parts = formulas.walk([operand], lambda node: [] if node.level else spec.flow.expand(node))
        return max(part.level for part in parts)

    roots = [(root, False) for root in formulas.roots("SPECIFICATION")]
    parts = iter_reachable(roots, lambda part: [] if is_liveness(*part) else list_parts(*part))
    boxes = (node for node, is_negated in parts if is_always(node, is_negated))
    return next((Trigger(node) for node in boxes if find_level(node.operands[0]) is Level.STATE), None)


def find_temporal_disjunction(spec: Specification) -> Trigger | None:
    """Find strong fairness, or a disjunction that spells it out. Each doubles the size of TLC's normal form."""
    nodes = spec.formulas.walk(spec.formulas.roots("SPECIFICATION"))
    temporal = (node for node in nodes if node.level is Level.TEMPORAL)
    return next((Trigger(node) for node in temporal if node.builtin in ("$SF", "=>", *DISJUNCTIONS)), None)


def find_cached_argument(spec: Specification) -> Trigger | None:
    """Find an argument that TLC caches although it may read a variable."""
    argument = find_stale_argument(spec.formulas)
    return None if argument is None else Trigger(argument)


def find_lazy_edit(spec: Specification) -> Trigger | None:
    """Find an EXCEPT on an unevaluated function, and evaluate that first."""
    edits = spec.flow.find_lazy_edits()
    return _rewrite(edits, [edit.operands[0] for edit in edits], NORMALIZED)


def find_edited_condition(spec: Specification) -> Trigger | None:
    """Find an `f[x]` that may stand as a condition, where f may come from an EXCEPT on an unevaluated function."""
    return _rewrite_conditions(spec, set(spec.flow.find_lazy_edits(includes_infinite=True)))


def find_primed_condition(spec: Specification) -> Trigger | None:
    """Find an `f[x]` that may stand as a condition, where f may be a primed definition of a function, as in `F'[x]`."""
    flow = spec.flow

    def is_own_function(node: Node) -> bool:
        return node.builtin in FUNCTIONS and node.span.module not in STANDARD_MODULES

    primes = [node for node in flow.nodes if node.builtin == "'"]
    return _rewrite_conditions(spec, FlowGraph[Node](primes, flow.expand, is_own_function).reaching & {*primes})


def _rewrite_conditions(spec: Specification, sources: set[Node]) -> Trigger | None:
    """Let TLC evaluate as a value each `f[x]` that may stand as a condition, where f may come from these nodes."""
    formulas, flow = spec.formulas, spec.flow
    if not sources:
        return None

    def list_conditions(node: Node) -> list[Node]:
        """Return the parts in which TLC looks for an action, an initial predicate or a temporal formula."""
        if node.builtin:
            return node.operands if node.builtin in CONDITIONS else []
        return [part for part in flow.expand(node) if part not in node.operands]  # the parameters lead to those

    enabled = [node for node in flow.nodes if node.builtin == "ENABLED"]
    conditions = formulas.walk([*formulas.roots(*BEHAVIOUR, "PROPERTY"), *enabled], list_conditions)
    calls = [node for node in conditions if node.builtin == "$FcnApply"]
    graph = FlowGraph[Node]([call.operands[0] for call in calls], flow.expand, sources.__contains__)
    uses = [call for call in calls if call.operands[0] in graph.reaching]
    return _rewrite(uses, uses, AS_VALUE)


def find_variables_of_instance(spec: Specification) -> Trigger | None:
    """Find a definition of an instance that stands for variables, as in `UNCHANGED I!vars`, and write them out."""
    formulas, flow = spec.formulas, spec.flow
    assigned = [node.operands[0] for node in flow.nodes if node.builtin in PRIMES]
    assigned += [node.operands[0] for node in formulas.walk_initial() if node.builtin in ("=", "\\in")]
    parts = formulas.walk(assigned, lambda node: flow.expand(node) if node.builtin in ("", "$Tuple") else [])
    texts = {node: _spell_variables(node, {}) for node in parts if _is_instantiated(node)}
    uses = [node for node, text in texts.items() if text]
    return Trigger(uses[0], [(node.span, texts[node]) for node in uses]) if uses else None


def _is_instantiated(node: Node) -> bool:
    return node.symbol is not None and node.symbol.tag == DEFINITION and node.symbol.body.tag == "SubstInNode"


def _spell_variables(node: Node, substituted: Mapping[Node, str]) -> str:
    """Return the text of a variable, or of nested tuples of variables; "" if the node stands for anything else."""
    symbol = node.symbol
    if node.tag == "SubstInNode":
        pairs = node.iterfind("substs/Subst")
        inner = {declared.target: _spell_variables(value, substituted) for declared, value in pairs}
        return _spell_variables(node.body, inner)
    if node.builtin == "$Tuple":
        parts = [_spell_variables(part, substituted) for part in node.operands]
        return f"<<{', '.join(parts)}>>" if all(parts) else ""
    if symbol is None or node.operands:
        return ""
    if symbol.is_variable:
        return substituted.get(symbol, symbol.name)
    return _spell_variables(symbol.body, substituted) if symbol.tag == DEFINITION else ""


def find_enabled_operator(spec: Specification, is_lambda_right: bool = False) -> Trigger | None:
    """Find an operator in Java whose LAMBDA reads a primed variable of an instance, below ENABLED or fairness.

    The prime may be around the call, or in the LAMBDA unless TLC `is_lambda_right`. SelectSeq is defined in TLA+.
    """
    formulas, flow = spec.formulas, spec.flow

    def walk_below(operators: Sequence[str], nodes: Iterable[Node]) -> list[Node]:
        return list(formulas.walk((node for node in nodes if node.builtin in operators), flow.expand))

    enabled = walk_below(("ENABLED", *FAIRNESS), flow.nodes)
    primed = set(walk_below(PRIMES, enabled))

    def reads_primed_instance(call: Node) -> bool:
        parts = list(formulas.walk(call.iterfind("operands/OpArgNode"), flow.expand))
        if call not in primed:
            parts = [] if is_lambda_right else walk_below(PRIMES, parts)
        symbols = (node.symbol for node in parts if node.symbol is not None)
        return any(symbol.is_variable and formulas.meanings(symbol) for symbol in symbols)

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
    values = [(node, ITSELF) for node in domains]
    graph = flow.trace(values, lambda value: value[1] == ITSELF and may_be_empty(value[0]))
    intervals = {node for node, _ in graph.find_targets(values) if node.span.module in spec.workspace.modules}
    uses = [node for node in flow.nodes if node in intervals]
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


def find_tuple_after_list(spec: Specification) -> Trigger | None:
    r"""Find a function such as `[x, y \in S, <<a, b>> \in T |-> e]`."""

    def has_tuple_after_list(node: Node) -> bool:
        bounds = node.findall("boundSymbols/bound")
        lists = (n for n, one in enumerate(bounds) if not _is_tuple(one) and len(one.findall("FormalParamNodeRef")) > 1)
        return any(map(_is_tuple, bounds[next(lists, len(bounds)) :]))

    functions = (node for node in spec.flow.nodes if node.builtin in FUNCTIONS)
    return next((Trigger(node) for node in functions if has_tuple_after_list(node)), None)


def _is_tuple(bound: Node) -> bool:
    return bound.find("tuple") is not None


def find_tuple_filter(spec: Specification) -> Trigger | None:
    r"""Find a set `{<<a, b>> \in S : p}` where S may have longer tuples, and leave those out first."""

    def is_longer(length: int, value: Selected) -> bool:
        node, _ = value
        is_listed = node.builtin in ("$Tuple", "$CartesianProd") and len(node.operands) > length
        return is_listed or spec.formulas.origin(node) in SEQUENCE_BUILDERS

    uses, edits = [], []
    for node in spec.flow.nodes:
        if node.builtin == "$SubsetOf" and _is_tuple(bound := node.findall("boundSymbols/bound")[0]):
            length, members = len(bound.findall("FormalParamNodeRef")), (node.sets[0], MEMBER)
            if members in spec.flow.trace([members], partial(is_longer, length)).reaching:
                test = f"DOMAIN precede_tuple = DOMAIN <<{', '.join('0' * length)}>>"
                uses.append(node)
                edits.append((node.sets[0].span, f"{{{{precede_tuple \\in {{}} : {test}}}}}"))
    return Trigger(uses[0], edits) if uses else None


def find_filter_with_view(spec: Specification) -> Trigger | None:
    r"""Find a set `{x \in S : p}` that a variable may hold while there is a VIEW, and enumerate it."""
    flow = spec.flow
    if not spec.formulas.config.names("VIEW"):
        return None
    values = [(symbol, ITSELF) for symbol in spec.formulas.tree.symbols.values() if symbol.is_variable]
    graph = flow.trace(values, lambda value: value[1] == ITSELF and value[0].builtin == "$SubsetOf")
    filters = {node for node, _ in graph.find_targets(values)}
    uses = [node for node in flow.nodes if node in filters]
    return _rewrite(uses, uses, ENUMERATED)


def find_temporal_property(spec: Specification) -> Trigger | None:
    """Find a property that is more than invariants and conditions on steps, so that TLC searches for cycles."""
    formulas = spec.formulas

    def is_liveness(node: Node) -> bool:
        return node.level is Level.TEMPORAL and (node.builtin != "[]" or node.operands[0].level is Level.TEMPORAL)

    found = next(filter(is_liveness, formulas.list_conjuncts(formulas.roots("PROPERTY"))), None)
    return None if found is None else Trigger(found, is_repaired=repair_table_class(spec.jar) is not None)


def find_division_without_integers(spec: Specification) -> Trigger | None:
    """Find a division in a specification that extends only Naturals, where a subtraction may lead to the dividend."""
    flow = spec.flow
    if "Integers" in spec.formulas.tree.modules or not spec.list_calls("Naturals", "-"):
        return None

    def is_natural(node: Node) -> bool:
        number = flow.read_number(node)
        return spec.formulas.origin(node)[1] in ("Len", "Cardinality") if number is None else number >= 0

    divisions = [node for node in flow.nodes if spec.formulas.origin(node) == ("Naturals", "\\div")]
    uses = [node for node in divisions if not node.operands or not is_natural(node.operands[0])]
    return _rewrite(uses, [node for node in uses if node.operands][:1], WITH_INTEGERS)
