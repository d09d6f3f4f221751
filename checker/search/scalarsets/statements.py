"""The layer of the symmetry analysis's abstract interpreter that executes statements.

Variables hold the abstract values of `sorts`. Both branches of an undecided `if` run, and their variables are joined. A
loop runs until its variables no longer change. `Unreachable` is raised where control does not go on, as after `return`;
NotEstablished, where the numbering of processes may matter.

A renaming may reorder a loop, unless it is ordered. So from one iteration to the next, such a loop keeps only its
accumulators: variables that it changes by updates that commute, such as `total += x`.
"""

import ast
from collections.abc import Callable, Hashable
from contextlib import suppress
from inspect import isgeneratorfunction

from .expressions import Expressions
from .frames import Jumps, Variables
from .loops import BREAK
from .patterns import Update, classify_variables, find_keys, list_names, match_update, require_plain_breaks
from .sorts import (
    NONE,
    NOTHING,
    Collection,
    Constant,
    NotEstablished,
    Reference,
    Sort,
    Struct,
    Trait,
    Unreachable,
    describe,
    kind_of,
    sort_of,
)


class Statements(Expressions):
    """Adds statements to the interpreter."""

    def run_block(self, block: list[ast.stmt], variables: Variables) -> list[Variables]:
        """Execute a block on a copy of `variables`. Return a list of those at its end; empty if it never gets there."""
        self.frame.variables = dict(variables)
        for statement in block:
            self.path.append(statement)
            try:
                self._execute(statement)
            except Unreachable:
                self.path.pop()
                return []
            self.path.pop()
        return [self.frame.variables]

    def _execute(self, node: ast.stmt) -> None:
        frame = self.frame
        match node:
            case ast.Pass() | ast.Expr(ast.Constant()) | ast.AnnAssign(ast.Name(), value=None):
                pass
            case ast.Expr(ast.Yield(ast.expr() as value)):
                frame.yielded = self.heap.join(frame.yielded, self.evaluate(value))
            case ast.Expr(value):
                self.evaluate(value)
            case ast.Assign() | ast.AugAssign() if update := match_update(node):
                self._update(update, node)
            case ast.Assign(targets, value):
                self._assign(targets, self.evaluate(value))
            case ast.AnnAssign(target, value=ast.expr() as value):
                self._assign([target], self.evaluate(value))
            case ast.If(condition, body, otherwise):
                before = frame.variables
                blocks = [body if outcome else otherwise for outcome in self.test(condition)]
                frame.variables = self._merge([end for block in blocks for end in self.run_block(block, before)])
            case ast.For():
                self._run_for(node)
            case ast.While():
                self._run_while(node)
            case ast.Delete([ast.Subscript() as target]):
                self._delete(target)
            case ast.Assert(condition):
                self.test(condition)
                self.loops.record_possible_error()
            case _:
                self._jump(node)
                raise Unreachable

    def _jump(self, node: ast.stmt) -> None:
        frame = self.frame
        match node:
            case ast.Continue():
                frame.jumps.continued.append(frame.variables)
            case ast.Break():
                frame.jumps.broken.append(frame.variables)
                self.loops.open[-1].results.add(BREAK)
            case ast.Raise():
                self.loops.record_possible_error()
            case ast.Return(value):
                result = NONE if value is None else self.evaluate(value)
                for loop in self.loops.reorderable:
                    if loop.frame is frame:
                        if not isinstance(result, Constant) or isgeneratorfunction(frame.function):
                            raise NotEstablished("a loop returns a value that may depend on its order")
                        loop.results.add(result)
                frame.returned = self.heap.join(frame.returned, result)
            case _:
                keyword, *_ = ast.unparse(node).split()
                raise NotEstablished(f"this `{keyword.rstrip(':')}` statement is not analysed")

    def _merge(self, branches: list[Variables]) -> Variables:
        """Return the variables where branches meet."""
        if not branches:
            raise Unreachable
        merged, *others = branches
        for other in others:
            merged = {name: self.heap.join(sort, other[name]) for name, sort in merged.items() if name in other}
        return merged

    def _run_for(self, node: ast.For) -> None:
        """Execute a `for` loop. Unless it is ordered, only its accumulators outlive an iteration."""
        frame, stream = self.frame, self.iterate(self.evaluate(node.iter))
        assigned, temporary = classify_variables(node)
        is_ordered = Trait.ORDERED in stream.traits
        dropped = frozenset(list_names(node.target)) if is_ordered else temporary

        def run_iteration() -> list[Variables]:
            self.bind(node.target, stream.item)
            return self.run_block(node.body, frame.variables)

        with self.loops.enter(is_ordered=is_ordered) as loop:
            keys = find_keys(node.target, stream.traits)
            loop.frame = frame
            loop.keys = frozenset() if keys & assigned else keys  # once assigned, they no longer tell iterations apart
            self.loops.record_consumption(stream)
            last, broken = self._repeat(run_iteration, _without(frame.variables, dropped))
        if broken and not is_ordered:
            require_plain_breaks(node)
            broken = [_without(variables, dropped) for variables in broken]
        frame.variables = self._merge([*self.run_block(node.orelse, last), *broken])

    def _run_while(self, node: ast.While) -> None:
        """Execute a `while` loop. Its condition has the same outcome in both executions, so it is ordered."""
        frame, at_exit = self.frame, list[Variables]()

        def run_iteration() -> list[Variables]:
            outcomes = self.test(node.test)
            at_exit[:] = [frame.variables] if False in outcomes else []
            return self.run_block(node.body, frame.variables) if True in outcomes else []

        self.loops.record_possible_error()  # it may never end
        with self.loops.enter(is_ordered=True):
            _, broken = self._repeat(run_iteration, frame.variables)
        ends = [end for variables in at_exit for end in self.run_block(node.orelse, variables)]
        frame.variables = self._merge([*ends, *broken])

    def _repeat(
        self, run_iteration: Callable[[], list[Variables]], variables: Variables
    ) -> tuple[Variables, list[Variables]]:
        """Run iterations until the variables at their start no longer change. Return these, and those at each `break`.

        `run_iteration` starts from the variables of the frame, and returns what `run_block` does.
        """
        frame, before = self.frame, None
        outer_jumps, broken = frame.jumps, list[Variables]()
        with suppress(Unreachable):  # there are no items
            while variables != before:
                before, frame.variables, frame.jumps = variables, dict(variables), Jumps([], [])
                variables = self._merge([before, *run_iteration(), *frame.jumps.continued])
                broken = frame.jumps.broken
        frame.jumps = outer_jumps
        return variables, broken

    def _delete(self, target: ast.Subscript) -> None:
        owner, key = self._locate(target, mode=None)
        self.get_item(owner, key)
        self.remove_item(owner)

    def _assign(self, targets: list[ast.expr], sort: Sort) -> None:
        for target in targets:
            for part, value in self.unpack(target, sort):
                if isinstance(part, ast.Attribute | ast.Subscript):
                    self._store(part, *self._locate(part, mode=None), value)
                else:
                    self.bind(part, value)

    def _locate(self, target: ast.Attribute | ast.Subscript, mode: Hashable) -> tuple[Reference, Sort]:
        """Return the object that an assignment changes, and the key or the attribute's name. Record the access."""
        owner = self.evaluate_owner(target.value, getattr(target, "attr", ""))
        if not isinstance(owner, Reference) or (isinstance(target, ast.Attribute) and kind_of(owner) is dict):
            raise NotEstablished("a change of something outside the state is not analysed")
        if isinstance(target, ast.Attribute):
            self.set_field(owner, target.attr, NOTHING)  # requires that it is a field
            self.loops.record_access(owner, target.attr, mode)
            return owner, Constant(target.attr)
        key = self.evaluate(target.slice)
        self.record_item_access(owner, key, target.slice, mode)
        return owner, key

    def _store(self, target: ast.Attribute | ast.Subscript, owner: Reference, key: Sort, value: Sort) -> None:
        if isinstance(target, ast.Attribute):
            self.set_field(owner, target.attr, value)
        else:
            self.set_item(owner, key, value)

    def _update(self, update: Update, node: ast.stmt) -> None:
        """Execute an update. Its use of the old value does not count as a read."""
        target = update.target
        if not isinstance(target, ast.Attribute | ast.Subscript):
            self.bind(target, self._apply(update, node, self.evaluate(target), self.evaluate(update.operand)))
            return
        with self.loops.enter() as effects:
            operand = self.evaluate(update.operand)
            self.evaluate(target.value)
            if isinstance(target, ast.Subscript):
                self.evaluate(target.slice)
        if effects.writes:  # that could come between the read and the write
            raise NotEstablished("a part of an update changes an object")
        owner, key = self._locate(target, update.mode)
        old = self._read_old_value(update, owner, key)
        self._store(target, owner, key, self._apply(update, node, old, operand))

    def _read_old_value(self, update: Update, owner: Reference, key: Sort) -> Sort:
        """Return the value that an update starts from: `owner.key`, `owner[key]` or `owner.get(key, default)`."""
        content = owner.cell.content
        if isinstance(update.target, ast.Attribute) and isinstance(content, Struct):
            return content.parts[content.names.index(update.target.attr)]
        if update.default is None:
            return self.get_item(owner, key)
        if isinstance(content, Collection) and content.kind is dict:
            return self.heap.join(content.value, sort_of(update.default.value))
        raise NotEstablished(f"the method get of {describe(owner)} is not analysed")

    def _apply(self, update: Update, node: ast.stmt, old: Sort, operand: Sort) -> Sort:
        """Return the new value of an update's target."""
        operation = update.operation
        if isinstance(operation, ast.Name):
            function = max if operation.id == "max" else min
            if self.evaluate(operation) != Constant(function):
                raise NotEstablished(f"{operation.id} is not the built-in function")
            return self.call_library(function, [old, operand], {})
        combine = self.combine_in_place if isinstance(node, ast.AugAssign) else self.combine
        return combine(operation, old, operand)


def _without(variables: Variables, names: frozenset[str]) -> Variables:
    return {name: sort for name, sort in variables.items() if name not in names}
