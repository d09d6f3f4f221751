r"""Translates `for` and `while`. The variables that an iteration changes are loop-carried from one to the next.

- A `for` that only searches for a reason to leave becomes `\E`.
- A `for` that carries one variable and never leaves early becomes `ForEach`, a fold.
- Any other loop becomes a recursive operator, which returns the carried variables and how the loop was left.

What is carried shows only when the body is translated. So `_infer` repeats that until nothing new turns up.
"""

import ast
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from types import GeneratorType
from typing import NamedTuple

from precede.checker.prover.trusted.symexec.introspection.names import assigned_names
from precede.checker.prover.trusted.symexec.rewriting.trees import build_call
from . import syntax as tla
from .attributes import Closure
from .context import Context, Exit, Outcome, build_exit_test, fold_exits, fork, list_exits, map_exits
from .datatypes import INT, MAX_ROUNDS, NEVER, STATIC, UNBOUNDED_NESTING, join, join_all
from .iterators import list_lazy_parts
from .liveness import find_live_names, find_read_names
from .memory import NEW_ITEM, Bindings, BorrowedChange, may_contain
from .operators import iterate
from .syntax import Definition, Expr, Name
from .targets import assign, name_target
from .values import (
    Place,
    Stream,
    Unreachable,
    Untranslatable,
    Value,
    Variable,
    is_shared,
    require_data,
    require_no_effects,
)

REPEATING_EXITS = ("next", "continue")
DONE = "done"
"""The kind of exit that is taken when the items are used up, or the test of a `while` fails."""
UNSET = Value(tla.NONE, NEVER)


class _Cursor(NamedTuple):
    """The parameter by which the recursive operator of a `for` goes through its items."""

    name: Name
    first: Expr
    following: Expr


class Loop:
    """The translation of one loop, with its `else`."""

    def __init__(self, context: Context, node: ast.For | ast.While) -> None:
        self.context, self.node = context, node
        self.live_after = context.frame.live | find_live_names(node.orelse)
        self.live = self.live_after | find_live_names([node])
        # What a `for` goes through, and the TLA+ names for the current item and for those that are left.
        self.items, self.item, self.rest = UNSET, Name("item"), Name("rest")
        self.stream: Stream | None = None
        if isinstance(node, ast.For):
            self.items, self.item = context.evaluate(node.iter), name_target(node.target, node.iter)
            self.stream = iterate(context, self.items)
        self.keeps_places = False
        """Whether the loop's variable is an alias of an item, and not a copy."""
        self.by_position = False
        """Whether the list changes on the way, so that each iteration reads it anew, as in Python."""
        self.carried: dict[Variable, Value] = {}
        """The parameter that stands for each carried variable."""
        self.definitions: list[Definition] = []  # the LET of one iteration

    def translate(self) -> Outcome:
        """Return the outcome of the whole statement."""
        context = self.context
        for name in assigned_names([self.node]):
            if name not in self.live:
                context.unbind(context.local(name))
        context.frame.live = self.live
        earlier = len(context.vacated)
        body = self._infer()
        jumps = [exit_ for exit_ in list_exits(body) if exit_.kind not in REPEATING_EXITS]
        if jumps:
            require_no_effects(self.items)
        if self.stream and not self.by_position:
            if not self.carried and all(_is_same_jump(jump, jumps[0]) for jump in jumps):
                return self._build_search(self.stream, body, jumps)
            # Order matters if the loop stops early, handles messages or fills a list. Others mostly merge counters.
            appends = any(NEW_ITEM in place.path for place in context.vacated[earlier:])
            if jumps or self.items.type.has_message or appends:
                context.require_order(self.stream.order)
            if len(self.carried) == 1 and not jumps:
                self._build_fold(self.stream, body)
                return context.execute(self.node.orelse)
            body = fork(tla.relate(self.rest, "=", tla.EMPTY), Exit(DONE, context.bindings | self.carried), body)
        return self._build_recursion(body)

    def _infer(self) -> Outcome:
        """Translate an iteration again and again, until the carried variables and their types are known."""
        context = self.context
        errors, vacated = len(context.errors), len(context.vacated)
        for _ in range(MAX_ROUNDS):
            del context.errors[errors:]
            start, self.definitions = context.bindings | self.carried, []
            with context.using(bindings=start, definitions=self.definitions):
                body = self._translate_iteration()
            changes_item = any(isinstance(error, BorrowedChange) for error in context.errors[errors:])
            if not self._refine_access(body, changes_item, context.vacated[vacated:]) and not self._carry(body, start):
                self._require_unchanged_source()
                return body
        raise Untranslatable(UNBOUNDED_NESTING)

    def _require_unchanged_source(self) -> None:
        """A generator is translated as the list of its items, so the loop must not change what it reads."""
        read = [x.variable for x in self.items.contains] if self.items.type.cls is GeneratorType else []
        if isinstance(self.node, ast.For):
            read += self._list_read_variables(list_lazy_parts(self.node.iter))
        advice = "use `while` and a function that returns one item"
        if any(variable in self.carried for variable in read):
            raise Untranslatable("a loop changes what its generator reads", advice)
        if self.items.effects and any(x in self.items.effects for x in self._list_read_variables(self.node.body)):
            raise Untranslatable("a loop reads what its generator changes", advice)

    def _list_read_variables(self, nodes: Sequence[ast.AST]) -> list[Variable]:
        """Return the variables that own the objects which this code reads, itself or through a local function."""
        names = [name for node in nodes for name in find_read_names(node)]
        owners = []
        for name in names:  # it grows
            if variable := self.context.find(name):
                value = self.context.read(Place(variable))
                owners.append(value.place.variable if value.place else variable)
                if isinstance(value.constant, Closure):
                    names += find_read_names(value.constant.node).difference(names)
        return owners

    def _translate_iteration(self) -> Outcome:
        context, node = self.context, self.node
        leave = partial(context.exit, DONE)
        if isinstance(node, ast.While):
            test = context.evaluate(build_call(bool, node.test))
            return context.branch(test.expr, partial(context.execute, node.body), leave)

        def run() -> Outcome:
            assign(context, node.target, self._get_item())
            return context.execute(node.body)

        if self.by_position and self.items.place:
            length = tla.call("Len", context.read(self.items.place).expr)
            return context.branch(tla.relate(self.item, ">", length), leave, run)
        try:
            return run()
        except Unreachable:
            return None

    def _get_item(self) -> Value:
        if self.by_position and self.items.place:
            return self.context.read(self.items.place.extend(Value(tla.shift(self.item, -1), INT)))
        assert self.stream
        return self._copy_or_alias(self.stream.item(self.item))

    def _copy_or_alias(self, item: Value) -> Value:
        """Keep a collection as an alias, as another name may change it. Copy a packet, as the body may remove it."""
        if item.components:
            return replace(item, components=tuple(map(self._copy_or_alias, item.components)))
        if self.keeps_places or item.type.kind in ("sequence", "set", "dict"):
            return item
        return replace(item, place=None, is_borrowed=item.type.is_mutable)

    def _refine_access(self, body: Outcome, changes_item: bool, vacated: Sequence[Place]) -> bool:
        """Set `keeps_places` and `by_position` if the body needs them, and return whether either has changed."""
        before, place = (self.keeps_places, self.by_position), self.items.place
        self.keeps_places |= changes_item
        if place and self.items.type.kind == "sequence" and place.variable in self.context.bindings:
            start = (self.context.bindings | self.carried)[place.variable]
            repeats_with_new_list = any(
                exit_.bindings.get(place.variable) != start
                for exit_ in list_exits(body)
                if exit_.kind in REPEATING_EXITS
            )
            is_changed = any(may_contain(place, other) and other != place for other in vacated)
            is_replaced = any(may_contain(other, place) for other in vacated)
            if (changes_item or (repeats_with_new_list and is_changed)) and not is_replaced:
                self.by_position, self.item.hint = True, "position"
        return before != (self.keeps_places, self.by_position)

    def _carry(self, body: Outcome, start: Bindings) -> bool:
        """Add the variables that the iteration changes, and return whether anything was new."""
        context, before = self.context, dict(self.carried)
        for exit_ in list_exits(body):
            for variable, bound in exit_.bindings.items():
                is_needed = variable in start or (variable.frame is context.frame and variable.name in self.live)
                if not is_needed or bound == start.get(variable):
                    continue
                new = context.read(Place(variable), exit_.bindings)
                if new.type == STATIC and variable not in start:
                    continue
                if isinstance(alias := context.bindings.get(variable), Place):
                    context.detach(variable, is_borrowed=bool(alias.path))
                initial = self._read(variable, context.bindings)
                old = self.carried.get(variable) or replace(initial, expr=Name(variable.name))
                type_ = join(old.type, require_data(new).type)
                self.carried[variable] = Value(old.expr, type_, is_borrowed=old.is_borrowed or is_shared(new))
        return self.carried != before

    def _read(self, variable: Variable, bindings: Bindings) -> Value:
        return self.context.read(Place(variable), bindings) if variable in bindings else UNSET

    def _build_search(self, stream: Stream, body: Outcome, jumps: Sequence[Exit]) -> Outcome:
        context = self.context
        if not jumps:
            return context.execute(self.node.orelse)
        kind, _, value = jumps[0]
        test = tla.quantify("\\E", self.item, stream.members, tla.let(self.definitions, build_exit_test(body, kind)))
        leave = partial(context.exit, "next" if kind == "break" else kind, value)
        return context.branch(test, leave, partial(context.execute, self.node.orelse))

    def _build_fold(self, stream: Stream, body: Outcome) -> None:
        ((variable, parameter),) = self.carried.items()
        step = tla.let(self.definitions, fold_exits(body, lambda exit_: self._read(variable, exit_.bindings)).expr)
        start = self._read(variable, self.context.bindings).expr
        (name,) = tla.list_free_names(parameter.expr)
        self._store(variable, build_fold(stream, self.item, name, start, step))

    def _store(self, variable: Variable, expr: Expr) -> None:
        value = self.context.name_value(variable.name, replace(self.carried[variable], expr=expr))
        self.context.bindings = self.context.bindings | {variable: value}

    def _name_results(self) -> dict[str, Variable]:
        """Return the carried variables that are used afterwards, each with a field name of its own."""
        context = self.context
        owners = {bound.variable for bound in context.bindings.values() if isinstance(bound, Place)}
        results: dict[str, Variable] = {}
        for variable in self.carried:
            if variable.frame is not context.frame or variable.name in self.live_after or variable in owners:
                results[tla.name_field(variable.name, [*results, "exit", "result"])] = variable
        return results

    def _build_recursion(self, body: Outcome) -> Outcome:
        context, results = self.context, self._name_results()
        if not self.node.orelse:
            body = map_exits(body, lambda exit_: exit_._replace(kind=DONE) if exit_.kind == "break" else exit_)
        kinds = sorted({exit_.kind for exit_ in list_exits(body)}.difference(REPEATING_EXITS), reverse=True)
        if not kinds:
            raise Untranslatable("the translation finds no way out of a loop") if body else Unreachable
        returned = [require_data(exit_.value) for exit_ in list_exits(body) if exit_.kind == "return"]
        fields = list(results)  # of the operator's value
        if len(kinds) > 1:
            fields.append("exit")
        if returned:
            fields.append("result")

        def pack(exit_: Exit) -> Expr:
            parts = {field: self._read(variable, exit_.bindings).expr for field, variable in results.items()}
            parts |= {"exit": tla.string(exit_.kind), "result": exit_.value.expr}
            return tla.pack({field: parts[field] for field in fields})

        end = context.define(fields[0] if len(fields) == 1 else "loop", self._define_operator(body, pack))
        for field, variable in results.items():
            self._store(variable, tla.unpack(end, fields, field))
        type_ = join_all(value.type for value in returned)
        result = Value(tla.unpack(end, fields, "result"), type_, is_borrowed=any(map(is_shared, returned)))
        after_exit: dict[str, Callable[[], Outcome]] = {
            "return": partial(context.exit, "return", result),
            "break": context.exit,
            DONE: partial(context.execute, self.node.orelse),
        }

        def dispatch(first: str, *others: str) -> Outcome:
            test = tla.relate(tla.unpack(end, fields, "exit"), "=", tla.string(first)) if others else tla.TRUE
            return context.branch(test, after_exit[first], lambda: dispatch(*others))

        return dispatch(*kinds)

    def _define_operator(self, body: Outcome, pack: Callable[[Exit], Expr]) -> Expr:
        """Define the recursive operator, and return its first call."""
        node, definitions = self.node, self.definitions
        header = ast.unparse(node).partition("\n")[0].removesuffix(":")
        title = self.context.frame.title + ("Scan" if self.stream else "Loop")
        operator = tla.Operator(title, f"line {node.lineno}: {header}")
        cursor: list[_Cursor] = []  # none for a `while`
        if self.by_position:
            cursor = [_Cursor(self.item, tla.number(1), tla.shift(self.item, 1))]
        elif self.stream:
            cursor = [_Cursor(self.rest, self.stream.ordered, tla.call("Tail", self.rest))]
            definitions = [(self.item, tla.call("Head", self.rest)), *definitions]
        own = [x.name for x in cursor] + [tla.list_free_names(x.expr)[0] for x in self.carried.values()]
        outer: list[Name] = []

        def call(position: list[Expr], bindings: Bindings) -> Expr:
            return tla.call(operator, *position, *(self._read(x, bindings).expr for x in self.carried), *outer)

        def finish(exit_: Exit) -> Value:
            repeats = exit_.kind in REPEATING_EXITS
            return Value(call([x.following for x in cursor], exit_.bindings) if repeats else pack(exit_), NEVER)

        # A first version of the body shows which outer names it reads. They become parameters too.
        used = tla.list_free_names(tla.let(definitions, fold_exits(body, finish).expr))
        outer += [name for name in used if name not in own]
        operator.parameters, operator.body = own + outer, tla.let(definitions, fold_exits(body, finish).expr)
        return call([x.first for x in cursor], self.context.bindings)


def _is_same_jump(jump: Exit, other: Exit) -> bool:
    return jump.kind == other.kind and jump.value.is_constant and jump.value == other.value


def build_fold(stream: Stream, item: Name, carried: Name, start: Expr, step: Expr) -> Expr:
    """Return the last value of `carried`, which begins as `start` and becomes `step` for each `item`."""
    return tla.call("ForEach", stream.ordered, start, tla.abstract([item, carried], step))
