"""Splits a method with a loop over a buffer into several steps: one that skips the loop, then one per iteration.

Between two iterations, the process's state is the one that the method would return if the loop ended there. So each
loop-carried variable must be stored in a field of that state, its *home*, or collect the step's results. An iteration
then reads and changes only the state, like a step of `internal`, and the proof lets it happen at any time. Other
numbers that it reads, such as the sender of the packet, count as arbitrary. Each distinct loop becomes a handler.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import product

from precede.models import Model

from . import scopes, shapes, variables
from . import terms as t
from . import values as v
from .algorithm import CONTROL, FIXED, ME, NUMBER, SENDER, STATE, located
from .loop_forms import body_with_test, normalised
from .loop_results import LOCAL, MARK, ResultLists
from .loops import changed_by, changed_in_place
from .paths import Path, every_path
from .protocol import FROM, SIGNAL, TURN, Handler, MethodRun, Move, Protocol, moves_of, widen
from .queues import Choices
from .solver import valid
from .statements import GOES_ON, Flow
from .turn import ONE_ENTRY, Turn
from .values import Branch, Many, Outside, Value
from .variables import Place, parts, recast, symbols_in, with_parts

Loop = ast.While | ast.For
BEFORE = "before"
OUTER = {x: t.variable(f"outer {x.data}", x.sort) for x in (SENDER, NUMBER, FROM)}
"""The names by which an iteration refers to the variables of the call in which its loop runs."""
STAY = "the other entries that the inner loop will handle stay as they are"
IN_STATE = "let the loop use only what the method stores in the state afterwards"
MAX_WIDENINGS = 8


class _Widened(Exception):
    """An iteration gives a variable a wider shape than was assumed, so the loop must be translated again."""


class Call(Path):
    """Executes one path through a method. The callback `at_loop` runs instead of its loop."""

    at_loop: Callable[[Call, Loop], None]
    moves: list[Move]
    first: dict[Place, Value]
    """The parts of variables that the loop may change, with their values before the first iteration."""
    loop_place: tuple[str, int] | None = None
    queue: Place | None = None
    """For a `for` loop, the variable that holds the entries which are still to come."""

    def forks_here(self) -> bool:
        """Return whether an `if` forks here, as each one before the loop does."""
        return self.is_certain and not self.loop_place

    def block(self, statements: Sequence[ast.stmt]) -> Flow:
        """Normalise the loops among the statements, and execute them in sequence."""
        return super().block(normalised(statements, self.scope))

    def statement(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        if not isinstance(node, Loop) or node.orelse or not self.forks_here():
            return super().statement(node)
        if isinstance(node, ast.For):
            stops = any(isinstance(n, ast.Break) for n in scopes.own_nodes(node.body))
            items = self.value(node.iter) if stops and isinstance(node.iter, ast.Name | ast.Attribute) else None
            self.queue = next((at for at, part in self.carried(node).items() if part is items), None)
            if self.queue is None or not v.is_a(items, tuple) or not v.is_ordered(items):
                return super().statement(node)
        self.loop_place, self.first = self.place, self.carried(node)
        self.at_loop(self, node)
        return GOES_ON


class Stepwise(MethodRun):
    """The interpreter with which `translate_protocol` makes each loop iteration a step."""

    def call_class(self, handler: Handler) -> type[Call]:
        """Return the interpreter class for one path through the handler's method."""
        return Call

    def handlers(self, model: Model, handler: Handler, found: Protocol) -> list[tuple[Handler, MethodRun]]:
        """Compute the handler's moves, and create a handler for each loop in its method. Raises Unsupported."""

        def call(decisions: list[bool], at_loop: Callable[[Call, Loop], None] | None = None) -> Call:
            run = self.call_class(handler)(self.load, handler.place, decisions)
            run.at_loop, run.choices = (at_loop, run.choices) if at_loop else (lambda *_: None, self.choices)
            run.moves = list(moves_of(run, model, handler, found, BEFORE if at_loop else STATE))
            return run

        if handler.name == "start":
            return super().handlers(model, handler, found)
        found.state = variables.keyed_by_messages(found.state)
        paths, handlers = list(every_path(call)), self.split(handler, found)
        shape = found.state
        widen(found, [move for path in paths for move in path.moves])
        for path in paths:
            if path.loop_place and shape == found.state:
                with located(path.loop_place):
                    cut = _Cut(found, self.load, path.loop_place)
                    handlers.append(cut.lifted(partial(call, path.decisions)))
                    cut.need_no_repeats(path, path.first)
                    if shape == found.state:
                        cut.need_storable_start(path)
            self.obligations += path.obligations
            then = handlers[-1][0] if path.loop_place else None
            handler.moves += [replace(move, guard=t.and_(path.guard, move.guard), then=then) for move in path.moves]
        return handlers


class _Cut:
    """Translates the loop on one path. The method runs once to find the homes, and again for the iterations."""

    def __init__(self, found: Protocol, load: str, place: tuple[str, int]) -> None:
        self.found, self.handler, self.run = found, Handler(TURN, None, place), MethodRun(load, place)
        self.run.choices, self.state = Choices([ME]), shapes.generic(found.state, STATE)
        self.probes: dict[Place, Value] = {}
        """An arbitrary value for each part that may have a home, to trace where the method stores it."""
        self.shapes: dict[Place, shapes.Shape] = {}
        """The shapes of the probes. They are widened until they cover the result of every iteration."""
        self.results = ResultLists()
        self.lists: dict[Place, Many] = {}
        """Arbitrary earlier contents for each part that collects results."""
        self.homes: dict[Place, Place] = {}
        self.constants: dict[Place, Value] = {}
        self.turns: list[Turn] = []
        self.fills_set = False
        """Whether an iteration adds to a set that was assumed to be always empty."""

    def lifted(self, call: Callable[[Callable[[Call, Loop], None]], Call]) -> tuple[Handler, MethodRun]:
        """Return a handler whose moves are the iterations, and the interpreter that has their obligations."""
        self.fields = dict(parts(self.state))
        for _ in range(MAX_WIDENINGS):
            with suppress(_Widened):
                return self._translate(call)
        raise Outside("a value grows deeper in each turn of the loop", shapes.STORABLE)

    def _translate(self, call: Callable[[Callable[[Call, Loop], None]], Call]) -> tuple[Handler, MethodRun]:
        self.homes, self.run.choices = {}, Choices([ME])
        self._find_homes(_only_move(call(self._probe)).state)
        shape = self.found.state
        try:
            widen(self.found, [result := _only_move(last := call(self._take_turns))])
        except Outside:  # what looks like a list of results may be a queue of the state that was always empty so far
            self.lists = {at: replace(one, branches=()) for at, one in self.lists.items()}
            with suppress(Outside):
                widen(self.found, call(self._take_turns).moves)
            if shape == self.found.state:
                raise
        if shape != self.found.state:
            return self.handler, self.run  # the caller starts again with the wider shape
        if self.fills_set:
            raise Outside("the loop fills a set that is not in the state", IN_STATE)
        if any(s.name.startswith(MARK) for s in symbols_in(result.state)):
            raise Outside("the state after the loop depends on its list of results", "change the state in the loop")
        for formula, text, place in last.obligations:
            if any(s.name.startswith((LOCAL, MARK)) for s in formula.symbols):
                raise Outside(f"the code after a loop relies on this: {text}", "move it into the loop").at(place)
        packets, delivered = (
            self.results.by_iteration(one, len(self.turns)) for one in (result.packets, result.delivered)
        )
        self.handler.moves = list(map(self._move, self.turns, packets, delivered))
        for choice in self.run.choices.made.values() if self.run.choices else ():
            if _closed(choice.formula) is not choice.formula:
                raise Outside("the loop reads a value that is not in the state", IN_STATE)
        return self.handler, self.run

    def need_no_repeats(self, run: Path, values: dict[Place, Value]) -> None:
        """Require that a list whose home is a set has no duplicates; otherwise the state would not determine it."""
        for at, home in self.homes.items():
            if v.is_a(self.fields[home], *v.SETS) and v.is_a(values[at], list, tuple):
                bag = replace(values[at], kind=tuple, ascending=True)
                list(shapes.cells(shapes.shape_of(bag), bag, LOCAL, run.need))

    def need_storable_start(self, call: Call) -> None:
        """Require that the variables enter the loop with values that the state can hold.

        Only for such values is the code after the loop known to store them unchanged: it may drop repeated entries.
        """
        stored, entering = list[tuple[t.Term, str]](), list[tuple[t.Term, str]]()
        list(shapes.cells(self.found.state, _only_move(call).state, STATE, lambda *need: stored.append(need)))
        list(shapes.cells(self.found.state, self._state_with(call, call.first), STATE, lambda *x: entering.append(x)))
        for condition, text in entering:
            if (condition, text) not in stored:
                call.need(condition, text)

    def _state_with(self, run: Path, values: dict[Place, Value]) -> Value:
        """Return the state in which each home has the value of its variable."""
        new = {}
        for at, home in self.homes.items():
            value, field = values[at], self.fields[home]
            new[home] = recast(run.items(value) if v.is_a(value, *v.SETS) and field.kind is tuple else value, field)
        return with_parts(self.state, new)

    def _probe(self, call: Call, node: Loop) -> None:
        carried = call.first
        self.constants = {
            at: x for name, value in call.scope.variables.items() for at, x in parts(value, (name,))
            if at not in carried and x not in FIXED
        }  # fmt: skip
        for at, part in carried.items():
            is_stored = isinstance(part, Many) and (part.vector or any(map(_is_stored, part.branches)))
            if v.is_a(part, tuple, list) and not is_stored:
                self.lists[at] = variables.unknown_items(part.kind, f"{MARK}{at}")
            elif part not in FIXED:
                with suppress(Outside):
                    shape = self.shapes.setdefault(at, variables.shape_of(part))
                    if symbols_in(probe := variables.arbitrary(part, f"{LOCAL}{at}", shape)):
                        self.probes[at] = probe
        call.put(self.probes)

    def _find_homes(self, state: Value) -> None:
        constants, self.constants = self.constants, {}
        for home, field in variables.parts_like(state, self.state, ()):
            own = {s for s in symbols_in(field) if s.name.startswith(LOCAL)}
            for at in (at for at, probe in self.probes.items() if own & symbols_in(probe)):
                if at in self.homes or not _has_same_contents(field, self.probes[at]):
                    raise Outside(f"{at[0]} is changed again after the loop", "store it as the loop leaves it")
                self.homes[at] = home
            self.constants |= {
                at: self.fields[home] for at, x in constants.items() if x == field and symbols_in(field) and not own
            }

    def _take_turns(self, call: Call, node: Loop) -> None:
        scope, first = call.scope, call.first
        before, owned = dict(scope.variables), dict(scope.owned)
        lasting = {str(at[0]) for at in (*self.homes, *self.lists)}
        numbers = {at: x for at, x in first.items() if at in self.probes and isinstance(x, t.Term) and len(at) == 1}
        tested = scopes.mentioned(node.test) if isinstance(node, ast.While) else ()
        flags = {at: x for at, x in numbers.items() if x in (t.TRUE, t.FALSE) and at[0] in set(tested) - lasting}
        kept = {*lasting, *(str(at[0]) for at, x in first.items() if at in numbers or _is_empty_set(x))}
        gone = [name for name in changed_by(node) if name not in kept]
        for iterator in call.iterators:
            iterator.spent = True  # each iteration would read it from its beginning
        unknown: dict[Place, Value] = {(n,): Outside(f"{n} is carried from turn to turn", IN_STATE) for n in gone}
        start = {at: recast(self.fields[home], first[at]) for at, home in self.homes.items()}
        any_values = {at: t.fresh(x.sort) if isinstance(x, t.Term) else x for at, x in self.probes.items()}
        start = any_values | start | self.lists | flags

        def take(decisions: list[bool]) -> Turn:
            scope.variables, scope.owned = dict(before), dict(owned)
            call.put(self.constants | start | unknown)
            turn = Turn(call, body_with_test(node) if isinstance(node, ast.While) else node.body, lasting, decisions)
            turn.choices = self.run.choices
            queue = start[call.queue] if isinstance(node, ast.For) and call.queue else None
            if queue is None or turn.fork(v.truth(queue)):
                if isinstance(node, ast.For):
                    turn.assign(node.target, MethodRun.head(turn, queue))
                turn.run()
            for name in (name for name in before if name in kept):
                turn.results |= variables.parts_like(turn.variable(name), before[name], (name,))
                depth = min(owned.get(name, 0), scopes.mutable_depth(turn.variable(name)))
                if name in changed_in_place(node) and scope.owned.get(name, 0) < depth:
                    raise Outside(f"{name} is changed in place, and another name may refer to it", "change a copy")
            for at, value in turn.results.items():
                if at in self.probes and not variables.has_type_of(value, start[at]):
                    raise Outside(f"the loop changes the type or the order of {at[0]}", "keep it as it is at first")
            if turn.goes_on and isinstance(node, ast.While):
                if not turn.fork(t.and_(*(t.eq(turn.results[at], x) for at, x in flags.items()))):
                    turn.need(t.not_(turn.test(node.test)), "the loop ends when its flag has changed")
                    turn.goes_on = False
            elif turn.goes_on and not _has_same_contents(turn.results[call.queue], turn.sliced(queue, t.ONE, None)):
                raise Outside("the result depends on where the loop stops", "remove the head of the queue in each turn")
            return turn

        self.turns = list(every_path(take))
        self._widen_probes()
        scope.variables, scope.owned = before, {n: min(depth, 1) * (n in lasting) for n, depth in owned.items()}
        call.put(self.probes | self._results(first) | unknown)

    def _widen_probes(self) -> None:
        """Raise _Widened unless the code in and after the loop was executed for all values that an iteration leaves."""
        before = dict(self.shapes)
        for turn, (at, probe) in product(self.turns, self.probes.items()):
            if at in turn.results:
                self.shapes[at] = shapes.join(self.shapes[at], variables.shape_of(recast(turn.results[at], probe)))
        if self.shapes != before:
            raise _Widened

    def _results(self, first: dict[Place, Value]) -> dict[Place, Value]:
        """Return the result lists after each path of the body has run twice, so that any reordering shows."""
        found: dict[Place, Value] = {}
        for at, start in self.lists.items():
            added = [variables.appended(start, turn.results[at]) for turn in self.turns]
            more = [self.results.abstract(b, i) for i, some in enumerate(added * 2) for b in some]
            found[at] = Many(start.kind, (*v.branches(first[at]), *more), ordered=True) if more else first[at]
        for turn, (at, part) in product(self.turns, first.items()):
            value: Value = turn.results.get(at, part)
            if at not in self.lists and at not in self.probes and value != part:
                if not (_is_empty_set(part) and v.is_a(value, part.kind)):
                    raise Outside(f"the loop changes the type of {at[0]}", "keep it as it is at first")
                if any(v.branches(value)):
                    found[at], self.fills_set = value, True
        return found

    def _move(self, turn: Turn, packets: Many, delivered: Many) -> Move:
        move = Move((), turn.guard, self._state_with(turn, turn.results), packets, delivered)
        widen(self.found, [move])
        self.need_no_repeats(turn, turn.results)
        if turn.offered:
            self._keep_on_offer(turn, turn.offered, move.state)
        whole = v.mapped(v.pair(move.guard, move.state, packets, delivered), _closed)
        self.run.obligations += [one._replace(formula=_closed(one.formula)) for one in turn.obligations]
        heads = [x for choice in turn.choices.made.values() for x in choice.names] if turn.choices else []
        bound = tuple(x for x in variables.free_in(whole) if x is not ME and x not in heads)
        return replace(Move(bound, *whole.items), then=self.handler if turn.goes_on else None)

    def _keep_on_offer(self, turn: Turn, offered: Branch, state: Value) -> None:
        if set(variables.free_in(Many(object, (offered,)))) - {ME, *OUTER}:
            raise Outside("the entries of an inner loop depend on more than the state", ONE_ENTRY)
        after = {cell.symbol: cell.value for cell in shapes.cells(self.found.state, state, STATE, turn.need)}
        other, later = offered.opened(), partial(t.expand, definitions=after)
        stays = t.and_(later(other.test), v.equal(other.item, v.mapped(other.item, later)))
        with turn.assuming(t.and_(other.test, t.not_(t.same(other.bound, offered.bound)))):
            turn.need(stays, STAY)


def _is_empty_set(value: Value) -> bool:
    return v.is_a(value, *v.SETS) and not value.branches


def _is_stored(branch: Branch) -> bool:
    return bool(branch.bound) and any(symbol.name.startswith(BEFORE) for symbol in branch.test.symbols)


def _only_move(call: Call) -> Move:
    if not call.loop_place or [(move.bound, move.guard) for move in call.moves] != [((), t.TRUE)]:
        raise Outside("the method does not always give one Step after its loop", "return one Step there")
    return call.moves[0]


def _has_same_contents(field: Value, value: Value) -> bool:
    if isinstance(field, Many) and isinstance(value, Many) and len(field.branches) != len(value.branches):
        return False
    both, shape = (field, recast(value, field)), shapes.shape_of(field)
    if shapes.shape_of(both[1]) != shape:
        return False
    first, second = (shapes.cells(shape, one, LOCAL, lambda *_: None) for one in both)
    return all(valid(t.implies(a.present, t.eq(a.value, b.value))) for a, b in zip(first, second, strict=True))


def _closed(term: t.Term) -> t.Term:
    """Replace the scalars from outside the state by variables. Raises Unsupported for other outside values."""
    foreign = [s for s in term.symbols if s.name.startswith((BEFORE, LOCAL, MARK, CONTROL, SIGNAL))]
    if any(s.name.startswith(MARK) for s in foreign):
        raise Outside("the loop reads the list in which it collects results", "only append to it")
    if any(s.takes for s in foreign):
        raise Outside("the loop reads a vector or a set that is not in the state", IN_STATE)
    term = t.expand(term, {s: t.variable(f"outer {s.name}", s.sort) for s in foreign})
    return t.substitute(term, OUTER)
