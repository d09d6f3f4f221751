"""The layer of the symmetry analysis's abstract interpreter that evaluates expressions.

For example, `packet.sender - 1` has the sort INDEX, and `{k for k in message.dests}` is a `Collection` of processes
(see `sorts`). Attributes and calls are left to the layer above, `calls`.
"""

import ast
from abc import ABC, abstractmethod
from collections.abc import Hashable
from contextlib import suppress

from precede.checker.core.code.grammar import build_pair
from .frames import UNSET, Frame, require_unmangled
from .library import Library, build_dict
from .loops import ITEMS, READ
from .operators import is_ordered
from .patterns import infer_traits, list_first_operands, list_names, match_replacement
from .sorts import (
    INDEX,
    NOTHING,
    NUMBER,
    Collection,
    Constant,
    NotEstablished,
    ProcessCount,
    Reference,
    Sort,
    Stream,
    Struct,
    Trait,
    Unreachable,
    describe,
    kind_of,
    require_numbers,
    require_storable,
    sort_of,
)

GENERIC_CLASSES = tuple(map(Constant, (tuple, list, set, frozenset, dict)))


class Expressions(Library, ABC):
    """Adds expressions to the interpreter. After NotEstablished, `frames` and `path` still say where it arose."""

    def __init__(self) -> None:
        super().__init__()
        self.frames: list[Frame] = []
        self._pairs: dict[ast.DictComp, ast.expr] = {}
        """The element `(key, value)` of each dict comprehension. Cached: objects are known by their creating node."""

    @property
    def frame(self) -> Frame:
        """The current call."""
        return self.frames[-1]

    @abstractmethod
    def get_attribute(self, owner: Sort, name: str) -> Sort:
        """Return the sort of an attribute."""

    @abstractmethod
    def evaluate_call(self, node: ast.Call) -> Sort:
        """Return the sort of a call's result."""

    def evaluate(self, node: ast.expr) -> Sort:
        """Return the sort of an expression. Raises Unreachable if it has no value."""
        sort = self.evaluate_branch(node)
        if sort is NOTHING:
            raise Unreachable
        return sort

    def evaluate_branch(self, node: ast.expr) -> Sort:
        """Return the sort of an expression that an execution may skip; NOTHING if it has no value."""
        self.heap.count_work()
        self.path.append(node)
        try:
            sort = self._evaluate(node)
        except Unreachable:
            sort = NOTHING
        self.path.pop()
        return sort

    def _evaluate(self, node: ast.expr) -> Sort:
        match node:
            case ast.Name(name):
                return self.frame.look_up(name)
            case ast.Constant(value):
                return sort_of(value)
            case ast.Attribute(owner, name):
                return self.get_attribute(self.evaluate_owner(owner, name), name)
            case ast.Call():
                return self.evaluate_call(node)
            case ast.Subscript(owner, subscript):
                return self._evaluate_subscript(self.exclude_none(self.evaluate(owner)), subscript)
            case ast.Tuple() | ast.BinOp() if replacement := match_replacement(node):
                return self._replace_item(*replacement)
            case ast.Tuple() | ast.List() | ast.Set():
                return self._evaluate_display(node)
            case ast.Dict():
                return self._evaluate_dict(node)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                return self._evaluate_comprehension(node)
            case ast.NamedExpr(target, value) if self._begins_condition(node):
                self.bind(target, sort := self.evaluate(value))
                return sort
            case ast.IfExp(condition, if_true, if_false):
                branches = [if_true if outcome else if_false for outcome in self.test(condition)]
                return self.heap.join_all(map(self.evaluate_branch, branches))
        return self._evaluate_operator(node)

    def _begins_condition(self, node: ast.expr) -> bool:
        """Return whether the current statement is an `if` or a `while` whose condition never skips `node`."""
        statement = next(outer for outer in reversed(self.path) if isinstance(outer, ast.stmt))
        return isinstance(statement, ast.If | ast.While) and node in list_first_operands(statement.test)

    def _evaluate_operator(self, node: ast.expr) -> Sort:
        match node:
            case ast.BinOp(ast.Tuple([element]) | ast.List([element]) as display, ast.Mult(), right):  # [0] * n
                item, count = self.evaluate(element), self.evaluate(right)
                require_numbers("a repetition", count)
                traits = Trait.BY_PROCESS if count == ProcessCount() else Trait.NONE
                return self.create(Collection(tuple if isinstance(display, ast.Tuple) else list, item, traits))
            case ast.BinOp(left, operator, right):
                return self.combine(operator, self.evaluate(left), self.evaluate(right))
            case ast.UnaryOp(ast.Not()):
                return self.heap.join_all(map(Constant, self.test(node)))
            case ast.UnaryOp(ast.USub(), operand):
                return self.combine(ast.Sub(), NUMBER, self.evaluate(operand))
            case ast.Compare(left, [comparison], [right]):
                return self.compare(comparison, self.evaluate(left), self.evaluate(right))
            case ast.Compare(left, comparisons, others):
                previous = self.evaluate(left)
                with suppress(Unreachable):  # an execution may skip the later comparisons
                    for comparison, current in zip(comparisons, map(self.evaluate, others), strict=True):
                        self.compare(comparison, previous, current)
                        previous = current
                return NUMBER
            case ast.BoolOp(connective, operands):
                return self._evaluate_connective(operands, stops_at=isinstance(connective, ast.Or))
        raise NotEstablished(f"an expression of the kind {type(node).__name__} is not analysed")

    def _evaluate_connective(self, operands: list[ast.expr], stops_at: bool) -> Sort:
        """Evaluate `or` or `and`, whose value is the first operand with the truth `stops_at`, or else the last."""
        result = NOTHING
        for sort in map(self.evaluate_branch, operands[:-1]):
            truth = self.decide(sort)  # None: unknown
            if truth in (None, stops_at):
                result = self.heap.join(result, sort)
            if truth == stops_at:
                return result
        return self.heap.join(result, self.evaluate_branch(operands[-1]))

    def test(self, node: ast.expr) -> set[bool]:
        """Return the possible outcomes of a condition."""
        match node:
            case ast.UnaryOp(ast.Not(), operand):
                return {not outcome for outcome in self.test(operand)}
            case ast.BoolOp(connective, operands):
                goes_on = isinstance(connective, ast.And)  # the outcome after which the next operand is tested
                outcomes = {goes_on}
                for operand in operands:
                    if goes_on in outcomes:
                        outcomes = (outcomes - {goes_on}) | self.test(operand)
                return outcomes
        sort = self.evaluate_branch(node)
        if sort is NOTHING:
            return set()
        truth = self.decide(sort)
        return {False, True} if truth is None else {truth}

    def evaluate_owner(self, node: ast.expr, attribute: str) -> Sort:
        """Return the sort of the object of which an attribute is used."""
        if attribute.startswith("__"):
            raise NotEstablished(f"the attribute {attribute} is not analysed")
        return self.exclude_none(self.evaluate(node))

    def _evaluate_subscript(self, owner: Sort, subscript: ast.expr) -> Sort:
        match owner, subscript:
            case Constant(), ast.Name() if owner in GENERIC_CLASSES:  # as in `frozenset[int]()`
                parent = self.path[-2]
                if isinstance(parent, ast.Call) and parent.func is self.path[-1]:
                    self.evaluate(subscript)
                    return owner
            case Struct(parts=parts), ast.Slice(lower=None, upper=ast.Constant(int(end)), step=None):
                return Struct(tuple, parts[:end])
            case Reference(), ast.Slice(lower=None, upper=None, step=None) if kind_of(owner) is list:
                return self.call_method(owner, "copy", [])
            case _, ast.Slice(lower, upper, step=None) if is_ordered(owner) and kind_of(owner) in (list, tuple):
                require_numbers("a slice", *(self.evaluate(limit) for limit in (lower, upper) if limit))
                return self.concatenate([owner], Trait.ORDERED)
        key = self.evaluate(subscript)
        self.record_item_access(owner, key, subscript, READ)
        return self.get_item(owner, key)

    def record_item_access(self, owner: Sort, key: Sort, subscript: ast.expr, mode: Hashable) -> None:
        """Record an access to `owner[subscript]`, where the subscript has the sort `key`."""
        if isinstance(owner, Reference):
            name = key.value if isinstance(owner.cell.content, Struct) and isinstance(key, Constant) else ITEMS
            self.loops.record_access(owner, name, mode, subscript, self.frame)

    def _replace_item(self, vector: ast.expr, index: ast.expr, item: ast.expr) -> Sort:
        """Evaluate `(*vector[:index], item, *vector[index + 1:])`: a tuple with another item for one process."""
        with self.loops.enter() as effects:
            old, position, new = self.evaluate(vector), self.evaluate(index), self.evaluate(item)
        if effects.writes or position != INDEX or kind_of(old) is not tuple:
            raise NotEstablished("these slices may depend on process numbers")
        return Collection(tuple, self.heap.join(self.get_item(old, position), new), Trait.BY_PROCESS)

    def _evaluate_display(self, node: ast.Tuple | ast.List | ast.Set) -> Sort:
        parts, order = list[Sort](), Trait.ORDERED
        for part in node.elts:
            if isinstance(part, ast.Starred):
                stream = self.consume(self.evaluate(part.value))
                order &= stream.traits
            parts.append(stream.item if isinstance(part, ast.Starred) else self.evaluate(part))
        kind = {ast.Tuple: tuple, ast.List: list, ast.Set: set}[type(node)]
        if kind is tuple and not any(isinstance(part, ast.Starred) for part in node.elts):
            return self.create(Struct(tuple, tuple(parts)))
        return self.create(Collection(kind, self.heap.join_all(parts), order))

    def _evaluate_dict(self, node: ast.Dict) -> Sort:
        """Evaluate a dict display: to a struct if its keys are distinct literal strings, else to a collection."""
        names = tuple(key.value for key in node.keys if isinstance(key, ast.Constant) and isinstance(key.value, str))
        if names and len(set(names)) == len(node.keys):
            return self.create(Struct(dict, tuple(map(self.evaluate, node.values)), names))
        keys, values, traits = list[Sort](), list[Sort](), Trait.NONE
        for key, value in zip(node.keys, node.values, strict=True):
            if key is None:  # **value
                part = self.read(self.evaluate(value))
            else:
                part = Collection(dict, self.evaluate(key), value=self.evaluate(value))
            if not isinstance(part, Collection) or part.kind is not dict:
                raise NotEstablished("this use of ** is not analysed")
            if not keys:  # if the first part has all keys, it fixes their order
                traits = part.traits & Trait.ASCENDING
            keys.append(part.item)
            values.append(part.value)
            traits |= part.traits & Trait.COMPLETE
        return self.create(Collection(dict, self.heap.join_all(keys), traits, self.heap.join_all(values)))

    def _evaluate_comprehension(self, node: ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp) -> Sort:
        element = self._pairs.setdefault(node, build_pair(node)) if isinstance(node, ast.DictComp) else node.elt
        first, *others = node.generators
        streams = [self.iterate(self.evaluate(first.iter))]  # `_evaluate_clauses` appends those of the other clauses
        outer = self.frame.variables
        self.frame.variables = dict(outer)  # a comprehension has its own scope
        with self.loops.enter() as effects:
            if others and isinstance(node, ast.GeneratorExp):
                effects.exempt_no_object()  # even its own objects count, since they live on while its consumer runs
            item = self._evaluate_clauses(streams, node.generators, element)
        self.frame.variables = outer
        require_storable(item)
        traits = infer_traits(element, node.generators, [source.traits for source in streams])
        if isinstance(node, ast.GeneratorExp):
            return self.loops.defer(effects, item, traits)
        if isinstance(node, ast.DictComp):
            return self.create(build_dict(item, traits))
        return self.create(Collection(list if isinstance(node, ast.ListComp) else set, item, traits))

    def _evaluate_clauses(self, streams: list[Stream], clauses: list[ast.comprehension], element: ast.expr) -> Sort:
        """Return the sort of a comprehension's items.

        The last of `streams` belongs to the first clause, whose loop is open. Those of later clauses are appended.
        """
        stream = streams[-1]
        clause, *others = clauses
        if clause.is_async:
            raise NotEstablished("async is not analysed")
        self.loops.record_consumption(stream)
        with suppress(Unreachable):
            self.bind(clause.target, stream.item)
            for later in others:  # until its clause, such a variable has the value of the iteration before
                self.frame.variables.update(dict.fromkeys(list_names(later.target), UNSET))
            if not all(True in self.test(condition) for condition in clause.ifs):
                return NOTHING
            if not others:
                return self.evaluate(element)
            streams.append(self.iterate(self.evaluate(others[0].iter)))
            with self.loops.enter():
                return self._evaluate_clauses(streams, others, element)
        return NOTHING

    def bind(self, target: ast.expr, sort: Sort) -> None:
        """Assign a value to a variable, or to a tuple of them."""
        for part, value in self.unpack(target, sort):
            if not isinstance(part, ast.Name):
                raise NotEstablished("this target of an assignment is not analysed")
            require_unmangled(part.id)
            self.frame.variables[part.id] = value

    def unpack(self, target: ast.expr, sort: Sort) -> list[tuple[ast.expr, Sort]]:
        """Return the single targets of an assignment, each with its value."""
        if sort is NOTHING:
            raise Unreachable
        require_storable(sort)
        if not isinstance(target, ast.Tuple):
            return [(target, sort)]
        struct = self.exclude_none(sort)
        if not isinstance(struct, Struct) or len(struct.parts) != len(target.elts):
            raise NotEstablished(f"{describe(struct)} is unpacked, whose order may depend on process numbers")
        return [pair for pairs in map(self.unpack, target.elts, struct.parts) for pair in pairs]
