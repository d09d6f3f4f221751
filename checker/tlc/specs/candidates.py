"""Finds what a module without a configuration may mean as its specification, and as its invariants."""

from .checked_formulas import BEHAVIOUR, CheckedFormulas
from .syntax_tree import Level, Node
from .value_flow import PREDICATES

ORDERS = ("<", ">", "\\leq", "\\geq")


def list_other_specifications(formulas: CheckedFormulas) -> list[str]:
    """Return the names of the specifications that may give another answer than the assumed one.

    Those that a checked property names are left out, and so are those of an instance, which the module refines.
    """
    properties = formulas.config.names("PROPERTY")
    checked = {formulas.symbol_of(node) for node in formulas.walk(formulas.roots("PROPERTY"))}

    def collect_parts(roots: list[Node]) -> frozenset[Node]:
        """Return the initial predicate and the action, and the fairness if it matters."""
        conjuncts = formulas.list_conjuncts(roots)
        parts = (node.operands[0].operands[0] if _is_next_state_formula(node) else node for node in conjuncts)
        return frozenset(formulas.unfold(node) for node in parts if properties or node.level < Level.TEMPORAL)

    definitions = _list_own_definitions(formulas)
    own_modules = {definition.span.module for definition in definitions.values()}
    candidates: dict[frozenset[Node], str] = {}
    for name, definition in definitions.items():
        conjuncts = formulas.list_conjuncts([definition.body])
        steps = [node for node in conjuncts if _is_next_state_formula(node)]
        is_whole = len(steps) == 1 and any(node.level is Level.STATE for node in conjuncts)
        if is_whole and steps[0].span.module in own_modules and name not in properties and definition not in checked:
            candidates.setdefault(collect_parts([definition.body]), name)
    candidates.pop(collect_parts(formulas.roots(*BEHAVIOUR)), None)
    return list(candidates.values())


def list_unused_predicates(formulas: CheckedFormulas) -> list[str]:
    """Return the names of the state predicates that neither an action nor a specification uses."""
    definitions = _list_own_definitions(formulas)
    steps = [one.body for one in definitions.values() if one.body.level > Level.STATE]
    used = set(formulas.walk([*formulas.checked, *steps]))
    return [
        name
        for name, definition in definitions.items()
        if definition.body.level is Level.STATE
        and definition.body not in used
        and (definition.body.builtin in PREDICATES or formulas.origin(definition.body)[1] in ORDERS)
    ]


def _list_own_definitions(formulas: CheckedFormulas) -> dict[str, Node]:
    """Return the definitions without parameters that come from no instance, in the order of the text."""
    ordered = sorted(formulas.tree.definitions.items(), key=lambda item: item[1].span)
    return {
        name: definition
        for name, definition in ordered
        if "!" not in name and not definition.parameters and definition.body.tag != "SubstInNode"
    }


def _is_next_state_formula(node: Node) -> bool:
    return node.builtin == "[]" and node.operands[0].builtin == "$SquareAct"
