"""Finds operators whose value TLC does not compute from the state: random draws, clocks, and its own counters.

For `x' = RandomElement(S)`, TLC tries one member of S. So a search that ends has not seen all runs, and `spec_runner`
reports "incomplete" with the reason that `explain_nondeterminism` gives.

`TLCGet("name")` reads a setting or a statistic of the search, such as "level", the depth of the current state.
"""

from collections.abc import Iterator

from .checked_formulas import BEHAVIOUR, PROPERTIES, CheckedFormulas
from .syntax_tree import Node

RANDOM = "draws at random, so TLC tried only some of its values; to try all, write \\E x \\in S, or `with` in PlusCal"
CLOCK = "reads the clock, so another run of TLC may explore other states"
SEARCH = "depends on the course of TLC's search and not on the state alone, so runs may be missing"
EXTERNAL = "takes its value from outside TLC, so another run may explore other states"

GET, SET = ("TLC", "TLCGet"), ("TLC", "TLCSet")
EFFECTS = {
    ("TLC", "RandomElement"): RANDOM,
    ("TLC", "JavaTime"): CLOCK,
    ("Randomization", "RandomSubset"): RANDOM,
    ("Randomization", "RandomSetOfSubsets"): RANDOM,
    ("Randomization", "RandomSubsetSet"): RANDOM,
    ("Randomization", "TestRandomSetOfSubsets"): RANDOM,
    ("TLCExt", "TLCGetOrDefault"): SEARCH,
    ("TLCExt", "TLCGetAndSet"): SEARCH,
    ("TLCExt", "Trace"): SEARCH,
    ("TLCExt", "PickSuccessor"): EXTERNAL,
    ("IOUtils", "IOExec"): EXTERNAL,
    ("IOUtils", "IOExecTemplate"): EXTERNAL,
    ("IOUtils", "IOEnvExec"): EXTERNAL,
    ("IOUtils", "IOEnvExecTemplate"): EXTERNAL,
}
"""What each operator does, by its module and name."""
FIXED_KEYS = ("config", "spec", "revision", "-D")
"""How the arguments of TLCGet begin whose values are settings, which stay the same during a search."""
OUTPUT_OPERANDS = {("TLC", "Print"): (0,), ("TLC", "PrintT"): (0,), ("TLC", "Assert"): (1,), SET: (0, 1)}
"""The positions of operands that are only printed or stored, and do not affect the operator's value."""


def explain_nondeterminism(formulas: CheckedFormulas) -> str | None:
    """Return the first such operator on which the verdict depends, with its place and its effect; or None."""
    for node, effect in _iter_uses(formulas):
        name = formulas.origin(node)[1]
        key = _read_key(formulas, node) if name == GET[1] else None
        call = name if key is None else f'{name}("{key}")'
        return f"{call} at {formulas.locate(node)} {effect}"
    return None


def find_varying_operator(formulas: CheckedFormulas, roots: list[Node], knows_level: bool = False) -> str | None:
    """Return the name of an operator that these expressions use, and whose value may differ in another run of TLC.

    If that run `knows_level`, it replaces the text `TLCGet("level")`, which is right only before the step.
    """
    nodes = _list_evaluated(formulas, roots)
    if knows_level:
        primed = set(formulas.walk(node for node in nodes if node.builtin in ("'", "UNCHANGED", "\\cdot")))
        nodes = [node for node in nodes if node in primed or not _reads_level(formulas, node)]
    return next((origin[1] for origin in map(formulas.origin, nodes) if origin in EFFECTS or origin == GET), None)


def find_drawing_operator(formulas: CheckedFormulas, roots: list[Node]) -> str | None:
    """Like `find_varying_operator`, but without those whose values are the same if the whole search is repeated."""
    origins = map(formulas.origin, _list_evaluated(formulas, roots))
    return next((origin[1] for origin in origins if EFFECTS.get(origin, SEARCH) != SEARCH), None)


def list_statistics(formulas: CheckedFormulas, roots: list[Node]) -> set[str]:
    """Return the keys with which these expressions call TLCGet; after "stats", also the fields that they may select."""
    nodes = _list_evaluated(formulas, roots)
    keys = {_read_key(formulas, node) for node in nodes if formulas.origin(node) == GET}
    fields = {node.findtext("StringValue") for node in nodes} if "stats" in keys else set()
    return set(filter(None, keys | fields))


def _reads_level(formulas: CheckedFormulas, node: Node) -> bool:
    return formulas.origin(node) == GET and [key.findtext("StringValue") for key in node.operands] == ["level"]


def _iter_uses(formulas: CheckedFormulas) -> Iterator[tuple[Node, str]]:
    """Yield each use of such an operator, with its effect in words."""
    nodes = _list_evaluated(formulas, formulas.checked)
    # In a constraint, the level is a bound on the depth, which the verdict names. In a VIEW it is part of the state.
    view = _list_evaluated(formulas, formulas.roots("VIEW"))
    in_view = any(formulas.origin(node) == GET and _read_key(formulas, node) == "level" for node in view)
    needs_state = set() if in_view else set(_list_evaluated(formulas, formulas.roots(*BEHAVIOUR, *PROPERTIES)))
    for node in nodes:
        origin = formulas.origin(node)
        if origin in EFFECTS:
            yield node, EFFECTS[origin]
        elif origin != GET:
            continue
        elif (key := _read_key(formulas, node)) is None:
            yield from _iter_register_uses(formulas, node, nodes)
        elif not key.startswith(FIXED_KEYS) and (key != "level" or node in needs_state):
            yield node, CLOCK if key == "duration" else SEARCH
    for node in _list_evaluated(formulas, formulas.roots("POSTCONDITION")):  # it is meant to read the counters
        if EFFECTS.get(formulas.origin(node)) == RANDOM:
            yield node, RANDOM


def _iter_register_uses(formulas: CheckedFormulas, read: Node, nodes: list[Node]) -> Iterator[tuple[Node, str]]:
    """Yield what makes the call `read` of TLCGet nondeterministic. `nodes` are all that the search evaluates.

    A numbered register that only ASSUME statements write is a constant: as deterministic as the values written.
    """
    is_numbered = any(formulas.unfold(key).tag == "NumeralNode" for key in read.operands)
    written_later = formulas.config.has_behaviours and any(formulas.origin(node) == SET for node in nodes)
    if written_later or not is_numbered:
        yield read, SEARCH
    writes = [node for node in formulas.walk(formulas.tree.assumptions) if formulas.origin(node) == SET]
    for node in _list_evaluated(formulas, [operand for write in writes for operand in write.operands]):
        if effect := EFFECTS.get(formulas.origin(node)):
            yield node, effect


def _list_evaluated(formulas: CheckedFormulas, roots: list[Node]) -> list[Node]:
    """Return the nodes that can affect the value of the roots."""

    def expand(node: Node) -> list[Node]:
        if ignored := OUTPUT_OPERANDS.get(formulas.origin(node)):
            return [operand for index, operand in enumerate(node.operands) if index not in ignored]
        return formulas.expand(node)

    return [node for node in formulas.walk(roots, expand) if node.span.module != "TLC"]


def _read_key(formulas: CheckedFormulas, call: Node) -> str | None:
    """Return the argument of TLCGet if it is a string."""
    return next((formulas.unfold(operand).findtext("StringValue") for operand in call.operands), None)
