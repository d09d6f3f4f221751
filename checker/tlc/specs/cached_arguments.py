"""Finds arguments of which an old TLC may keep an outdated value, so that it misses states or invents some.

TLC evaluates an argument when it is first needed, and keeps the value unless the argument's text has a primed variable
(in an initial predicate: any variable). A parameter can hide one. With `Outer(p) == Inner(p)`, the call `Outer(x')`
keeps the first value of p, even while `Inner` tries further values for x'.

That takes two calls: one with such a variable in an argument, and one that its operator leads to. Every such pair is
suspect, whatever the operators do, and is settled by a search for which TLC's cache is switched off. That
can make a recursion exponential, so calls that only compute a value, as in `total' = Sum(balance')`, are left out.
"""

from .checked_formulas import BEHAVIOUR, STANDARD_MODULES, CheckedFormulas
from .syntax_tree import DEFINITION, Level, Node

RELATIONS = ("=", "/=", "\\in", "\\notin")
"""While TLC evaluates an operand of one of these, it chooses no variable, except below ENABLED."""


def find_stale_argument(formulas: CheckedFormulas) -> Node | None:
    """Return an argument that TLC may cache although a parameter may hide a variable in it; or None."""
    steps = list(formulas.walk(formulas.roots(*BEHAVIOUR)))
    if (argument := _find_among(formulas, steps, Level.STATE)) is not None:
        return argument
    return _find_among(formulas, list(formulas.walk_initial()), Level.CONSTANT)


def _find_among(formulas: CheckedFormulas, nodes: list[Node], cached_level: Level) -> Node | None:
    """Search the nodes of a predicate or action, in which TLC caches the arguments up to this TLA+ level."""
    arguments = {node: _list_lazy_arguments(formulas, node) for node in nodes}
    cached: dict[Node, list[Node]] = {}
    for node in nodes:
        cached[node] = [argument for argument in arguments[node] if argument.level <= cached_level]
    choosing = _find_choosing(formulas, nodes)
    # The outer call of a suspect pair has an argument that is not cached, since it shows its variable.
    outer_calls = [node for node in nodes if node in choosing and cached[node] != arguments[node]]
    bodies = []
    for call in outer_calls:
        callee = formulas.symbol_of(call)
        if callee is not None and callee.tag != DEFINITION:  # an operator parameter, which may stand for anything
            return next(one for one in arguments[call] if one not in cached[call])
        bodies += [call.body] if callee is None else formulas.meanings(callee)
    # The inner call is any call below those that has a cached argument.
    return next((one for node in formulas.walk(bodies) for one in cached.get(node, ())), None)


def _find_choosing(formulas: CheckedFormulas, nodes: list[Node]) -> set[Node]:
    """Return the nodes of a predicate or action during whose evaluation TLC may try several values of a variable."""
    roots = [*formulas.roots(*BEHAVIOUR), *(node for node in nodes if node.builtin == "ENABLED")]
    return set(formulas.walk(roots, lambda node: [] if node.builtin in RELATIONS else formulas.expand(node)))


def _list_lazy_arguments(formulas: CheckedFormulas, node: Node) -> list[Node]:
    """Return the arguments that TLC passes unevaluated: those of a call, or the constants of an instance."""
    callee = formulas.symbol_of(node)
    if callee is None:
        substitutions = node.iterfind("substs/Subst")
        return [value for declared, value in substitutions if not (declared.target.is_variable and value.level)]
    return [] if callee.tag == "BuiltInKind" or formulas.origin(node)[0] in STANDARD_MODULES else node.operands
