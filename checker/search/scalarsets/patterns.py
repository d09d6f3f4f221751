"""Recognises, from syntax alone, the idioms that treat all processes alike although their parts do not.

Renaming the processes may reorder a loop, so the symmetry analysis must know that its iterations commute. This module
finds the updates that do (`total += x`), and the subscripts that differ in each iteration (`clock[k - 1]` in a loop
over k). It also derives a comprehension's `Trait`s: what is known of its items, such as that they are DISTINCT.
"""

import ast
from collections import Counter, defaultdict
from collections.abc import Hashable
from functools import lru_cache
from typing import NamedTuple

from .sorts import NotEstablished, Trait

COMMUTING_OPERATORS = (ast.Add, ast.Sub, ast.BitOr, ast.BitAnd)
"""Updates by one of these commute with each other. So does `+` on sequences, whose order then must not be used."""


def is_same_place(one: ast.expr, other: ast.expr) -> bool:
    """Return whether two expressions are the same, and call nothing."""
    if type(one) is not type(other) or ast.unparse(one) != ast.unparse(other):
        return False
    return not any(isinstance(node, ast.Call) for node in ast.walk(one))


def split_offset(node: ast.expr) -> tuple[ast.expr, int]:
    """Split `k - 1` into `k` and -1. An expression without such a literal has the offset 0."""
    match node:
        case ast.BinOp(base, ast.Add() | ast.Sub() as operator, ast.Constant(int(offset))):
            return base, offset if isinstance(operator, ast.Add) else -offset
    return node, 0


def find_keys(target: ast.expr, traits: Trait) -> frozenset[str]:
    """Return variables of a loop's target that together differ in each iteration; none if that is not known."""
    names = list_names(target)
    if len(set(names)) < len(names):
        return frozenset()
    if Trait.DISTINCT_KEYS in traits and isinstance(target, ast.Tuple) and target.elts:
        return frozenset(list_names(target.elts[0]))
    return frozenset(names if Trait.DISTINCT in traits else ())


def is_injective(node: ast.expr, keys: frozenset[str]) -> bool:
    """Return whether an expression has different values for different values of the variables `keys`."""
    return bool(keys) and keys <= _find_recoverable(node)


def _find_recoverable(node: ast.expr) -> set[str]:
    """Return the variables whose values can be read off the value of an expression."""
    match split_offset(node)[0]:
        case ast.Name(name):
            return {name}
        case ast.Tuple(parts) if not any(isinstance(part, ast.Starred) for part in parts):
            return {name for part in parts for name in _find_recoverable(part)}
    return set()


def list_names(node: ast.AST) -> list[str]:
    """Return the variables that some code mentions, once for each mention."""
    return [part.id for part in ast.walk(node) if isinstance(part, ast.Name)]


def flatten_tuples(*nodes: ast.expr) -> list[ast.expr]:
    """Return these expressions from left to right, with each tuple replaced by its parts."""
    parts: list[ast.expr] = []
    for node in nodes:
        if isinstance(node, ast.Tuple):
            parts += flatten_tuples(*node.elts)
        else:
            parts.append(node)
    return parts


def infer_traits(element: ast.expr, clauses: list[ast.comprehension], sources: list[Trait]) -> Trait:
    """Return the traits of a comprehension. `sources` has those of the items of each `for` that is reached."""
    targets = [clause.target for clause in clauses]
    if len(sources) < len(clauses):
        return Trait.NONE
    keys = _find_joint_keys(targets, sources)
    is_filtered = any(clause.ifs for clause in clauses)
    # A comprehension that only maps its source has one item for each of the source's.
    mapped = sources[0] if len(clauses) == 1 and not is_filtered else Trait.NONE
    is_complete = (Trait.COMPLETE if isinstance(targets[0], ast.Name) else Trait.COMPLETE_KEYS) in mapped
    traits = mapped & Trait.BY_PROCESS
    if all(Trait.ORDERED in source for source in sources):
        traits |= Trait.ORDERED
    # The same three traits can hold of the whole element, and of the first part of a pair.
    candidates = [(element, Trait.DISTINCT, Trait.COMPLETE, Trait.ASCENDING)]
    if isinstance(element, ast.Tuple) and len(element.elts) == 2:
        candidates.append((element.elts[0], Trait.DISTINCT_KEYS, Trait.COMPLETE_KEYS, Trait.ASCENDING_KEYS))
    for part, distinct, complete, ascending in candidates:
        if is_injective(part, keys):
            traits |= distinct
            if is_complete and isinstance(part, ast.Name):
                traits |= complete
            if not is_filtered and _is_ascending(part, targets, sources):
                traits |= ascending
    return traits


def _find_joint_keys(targets: list[ast.expr], sources: list[Trait]) -> frozenset[str]:
    """Do what `find_keys` does, for nested loops."""
    keys = [*map(find_keys, targets, sources)]
    names = [name for target in targets for name in list_names(target)]
    return frozenset[str]().union(*keys) if all(keys) and len(set(names)) == len(names) else frozenset()


def _is_ascending(node: ast.expr, targets: list[ast.expr], sources: list[Trait]) -> bool:
    """Return whether nested loops all ascend, and an expression just lists their variables, the outermost first."""
    variables = []
    for target, source in zip(targets, sources, strict=True):
        match target:
            case ast.Tuple([key, _]) if Trait.ASCENDING_KEYS in source:
                variables += flatten_tuples(key)
            case _ if Trait.ASCENDING in source:
                variables += flatten_tuples(target)
            case _:
                return False
    parts = flatten_tuples(node)
    return len(parts) == len(variables) and all(map(is_same_place, parts, variables))


def match_replacement(node: ast.expr) -> tuple[ast.expr, ast.expr, ast.expr] | None:
    """Return v, i and x of `(*v[:i], x, *v[i + 1:])` or `v[:i] + (x,) + v[i + 1:]`; None for anything else."""
    match node:
        case ast.Tuple([ast.Starred(before), item, ast.Starred(after)]) | ast.BinOp(
            ast.BinOp(before, ast.Add(), ast.Tuple([item])), ast.Add(), after
        ):
            pass
        case _:
            return None
    match before, after:
        case (
            ast.Subscript(vector, ast.Slice(lower=None, upper=ast.expr() as end, step=None)),
            ast.Subscript(other, ast.Slice(lower=ast.expr() as begin, upper=None, step=None)),
        ):
            (end_base, end_offset), (begin_base, begin_offset) = split_offset(end), split_offset(begin)
            if is_same_place(vector, other) and is_same_place(end_base, begin_base) and begin_offset == end_offset + 1:
                return vector, end, item
    return None


class Update(NamedTuple):
    """A statement that combines the old value of `target` with `operand`. Updates of the same `mode` commute.

    `operation` is an operator, or the name `max` or `min`. `default` is the 0 of `c[k] = c.get(k, 0) + 1`.
    """

    target: ast.expr
    operation: ast.operator | ast.Name
    operand: ast.expr
    mode: Hashable
    default: ast.Constant | None = None


def match_update(node: ast.AST) -> Update | None:
    """Recognise `x += e`, `x = x + e` and `x = max(x, e)`, and the like. The mode is None unless they commute."""
    operation: ast.operator | ast.Name
    match node:
        case ast.AugAssign(target, operator, operand):
            mode = f"{type(operator).__name__}=" if isinstance(operator, COMMUTING_OPERATORS) else None
            return Update(target, operator, operand, mode)
        case ast.Assign([target], ast.BinOp(left, operation, right)) if isinstance(operation, COMMUTING_OPERATORS):
            name, orders = type(operation).__name__, [(left, right)]  # each order is (old value, operand)
        case ast.Assign([target], ast.Call(ast.Name("max" | "min" as name) as operation, [left, right], [])):
            orders = [(left, right), (right, left)]
        case _:
            return None
    for old, operand in orders:
        if is_same_place(target, old):
            return Update(target, operation, operand, name)
        match old:
            case ast.Call(ast.Attribute(owner, "get"), [key, ast.Constant() as default], []):
                if is_same_place(target, ast.Subscript(owner, key)):
                    return Update(target, operation, operand, (name, default.value), default)
    return None


class LoopVariables(NamedTuple):
    """The variables that the body of a loop `assigns`, and those whose values must not outlive an iteration.

    The others are accumulators: the body mentions them only in updates that commute, or sets them to one literal.
    """

    assigned: frozenset[str]
    temporary: frozenset[str]


@lru_cache(maxsize=256)
def classify_variables(loop: ast.For) -> LoopVariables:
    """Classify the variables of a loop. Raises NotEstablished if it assigns one that its own generator reads."""
    assigned: set[str] = set()
    mentions, mentions_in_updates = Counter[str](), Counter[str]()
    modes: dict[str, set[Hashable]] = defaultdict(set)  # of each variable's updates
    stack: list[ast.AST] = [*loop.body]
    while stack:
        node = stack.pop()
        stack += ast.iter_child_nodes(node)
        match node, match_update(node):
            case ast.Name(name, context), _:
                mentions[name] += 1
                if not isinstance(context, ast.Load):
                    assigned.add(name)
            case ast.Assign([ast.Name(name)], ast.Constant(value)), _:
                mentions_in_updates[name] += 1
                modes[name].add(("=", value))
            case _, Update(ast.Name(name), mode=mode) if mode is not None:
                mentions_in_updates[name] += 1 if isinstance(node, ast.AugAssign) else 2  # `x += e` or `x = x + e`
                modes[name].add(mode)
    targets = list_names(loop.target)
    for node in ast.walk(loop.iter):
        if isinstance(node, ast.GeneratorExp) and assigned.union(targets).intersection(list_names(node)):
            raise NotEstablished("a loop assigns a variable of the generator that it iterates over")
    temporary = {name for name in assigned if mentions[name] != mentions_in_updates[name] or len(modes[name]) != 1}
    return LoopVariables(frozenset(assigned), frozenset(temporary.union(targets)))


def require_plain_breaks(loop: ast.For) -> None:
    """Raise NotEstablished unless the order of a loop with a `break` cannot show in its accumulators.

    Each `break` must set them all to their literals, as in `ready = False; break`, and nothing else may mention them.
    """
    variables = classify_variables(loop)
    accumulators = variables.assigned - variables.temporary
    endings = _list_flags_before_breaks(loop.body)
    mentions = [name for statement in loop.body for name in list_names(statement) if name in accumulators]
    if any(not accumulators <= flags for flags in endings) or len(mentions) != len(endings) * len(accumulators):
        raise NotEstablished("a loop has a `break` whose outcome may depend on its order")


def _list_flags_before_breaks(block: list[ast.stmt]) -> list[set[str]]:
    """Return for each `break` that leaves this block the variables that are set to literals directly before it."""
    endings, flags = list[set[str]](), set[str]()
    for statement in block:
        match statement:
            case ast.Assign([ast.Name(name)], ast.Constant()):
                flags = flags | {name}
                continue
            case ast.Break():
                endings.append(flags)
            case ast.If(_, body, otherwise):
                endings += _list_flags_before_breaks(body) + _list_flags_before_breaks(otherwise)
            case ast.For(orelse=otherwise) | ast.While(orelse=otherwise):  # a `break` in its body leaves only that
                endings += _list_flags_before_breaks(otherwise)
        flags = set()
    return endings


def list_first_operands(condition: ast.expr) -> list[ast.expr]:
    """Return a condition, and the operands inside it with which its evaluation begins."""
    match condition:
        case ast.UnaryOp(ast.Not(), first) | ast.BoolOp(_, [first, *_]) | ast.Compare(first):
            return [condition, *list_first_operands(first)]
    return [condition]
