"""Turns the iterations of a loop over a buffer of packets into steps of the prover's transition system.

    clock, buffer, out = state.clock, {*state.buffer, packet}, []
    while ready := ...:  # advances clock, removes a packet from buffer, appends its message to out
    return Step(State(clock, frozenset(buffer)), (), tuple(out))

The number of iterations is unbounded, so the prover treats each as a step of its own. `LoopTranslator` runs the method
twice, with other code in place of the loop:

1. `LoopHomes` finds the field of the returned state in which each variable ends up, its home field.
2. `_execute_iterations` runs the body from an arbitrary state. Each path through it becomes a step, a `Move`.

In the example, the step for an iteration reads `clock` and `buffer` from their homes, writes their new values there,
and delivers the message that it appends to `out`. In this file, `at` is the `PartPath` of a part of a variable, and
`call` is one way through the method's branches. `loop_homes` defines the home probe of a part.
A *result list*, such as `out`, collects packets or messages for the returned Step.

The translation works on assumptions that executing the body may refute. It then starts again, in one of three ways:

- A variable gets a wider shape: `_Widened` is raised, and `translate` repeats this loop.
- The body changes another heap variable: `ChangesMore` is raised, and `translate_stepwise` repeats the method.
- The state gets a wider shape: `translate` returns normally, but its handler is unfinished. `translate_protocol` sees
  that `protocol.state` has changed, and repeats the whole model.
"""

import ast
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from ...smt import terms as smt
from .. import dispatch
from .. import values as sym
from ..checkpoints import Checkpoint
from ..errors import Location, Unsupported
from ..evaluator import Evaluator
from ..introspection.names import mentioned_names
from ..rewriting.while_rewriting import body_with_test
from ..translation.handlers import ITERATION, Handler, Move, SymbolicProtocol
from ..translation.methods import create_evaluator, widen_shapes
from ..translation.model_interface import ME
from ..values import SymCollection, Value
from ..values.queue_heads import HeadChoices
from . import loop_variables
from .buffer_iteration import BufferIteration
from .changed_variables import Carried
from .iteration_moves import abstract_outer_values, close_move, require_others_stay
from .loop_homes import LoopHomes, has_same_contents
from .loop_variables import PartPath, Parts, symbols_in, variable_of
from .paths import Loop, MethodPath, explore_paths
from .result_lists import RESULT_PREFIX, VARIABLE_PREFIX, ResultLists, appended_items

_MAX_WIDENINGS = 8
"""How often a loop is translated with wider shapes, before a variable is taken to nest ever deeper."""
_MethodRunner = Callable[[Callable[[MethodPath, Loop], None]], MethodPath]
"""Executes the method along one path, with the given function in place of its loop."""


class _Widened(Exception):
    """An iteration gives a variable a wider shape than was assumed, so the loop must be translated again."""


class ChangesMore(Exception):
    """An iteration changes further heap variables, so the method must be translated again."""


class _Roles(NamedTuple):
    """The variables that a loop changes, by what they are needed for."""

    lasting: set[str]
    """Those that have a home field or are result lists."""
    live: set[str]
    """Those that an iteration may read: the lasting ones, single numbers and Booleans, and empty sets."""
    flags: dict[PartPath, smt.Term]
    """Booleans such as `progress` in `while progress:`, with the value that they have until the loop ends."""


class LoopTranslator:
    """Translates the loop on one path. The method runs once to find the home fields, and again for the iterations."""

    def __init__(self, protocol: SymbolicProtocol, location: Location) -> None:
        self.protocol = protocol
        self.handler = Handler(ITERATION, None, location)
        self.evaluator = create_evaluator(protocol, location)
        """Collects the obligations of all iterations, and their choices of the first items of queues."""
        self.homes = LoopHomes(protocol.state)
        self.appends = ResultLists()
        """Follows the appended items through the code after the loop, into the Step that the method returns."""
        self.iterations: list[BufferIteration] = []
        """One executed iteration for each path through the body."""
        self.fills_set = False
        """Whether an iteration adds to a set that was assumed to be always empty."""

    def translate(self, run_method: _MethodRunner) -> tuple[Handler, Evaluator]:
        """Return a handler whose moves are the iterations, and the evaluator that has their obligations.

        Raises Unsupported or ChangesMore. Both results are void if `protocol.state` has changed.
        """
        for _ in range(_MAX_WIDENINGS):
            with suppress(_Widened):
                return self._translate(run_method)
        raise Unsupported("a value grows deeper in each iteration of the loop")

    def _translate(self, run_method: _MethodRunner) -> tuple[Handler, Evaluator]:
        """Translate the loop once with the current shapes: find the homes, then build a move for each iteration."""
        self.evaluator.head_choices = head_choices = HeadChoices([ME])
        self.homes.find(run_method(self.homes.insert_probes).only_move().state)
        old_shape = self.protocol.state  # `widen_shapes` may replace it
        try:
            call = run_method(self._execute_iterations)
            returned = call.only_move()
            widen_shapes(self.protocol, [returned])
        except Unsupported:
            self._widen_state_without_result_lists(run_method)
            if old_shape == self.protocol.state:
                raise
        if old_shape != self.protocol.state:
            return self.handler, self.evaluator  # unfinished: the whole model is translated again
        self._require_only_state_matters(call, returned.state)
        # Divide the packets and deliveries of the returned Step among the paths through the body that add them.
        count = len(self.iterations)
        packets, delivered = (self.appends.by_iteration(one, count) for one in (returned.packets, returned.delivered))
        self.handler.moves = list(map(self._build_move, self.iterations, packets, delivered))
        # The first item of a queue must be defined by the state alone.
        if any(abstract_outer_values(formula) is not formula for formula in head_choices.constraints):
            raise Unsupported("the loop reads a value that is not in the state")
        return self.handler, self.evaluator

    def _widen_state_without_result_lists(self, run_method: _MethodRunner) -> None:
        """Run the method with empty result lists, only to widen the shape of the state.

        A queue of the state that was always empty so far is mistaken for a result list, which makes the translation
        fail. This run shows what the loop puts into it, so that the next translation recognises the queue.
        """
        self.homes.result_lists = {at: replace(one, branches=()) for at, one in self.homes.result_lists.items()}
        with suppress(Unsupported):
            widen_shapes(self.protocol, run_method(self._execute_iterations).moves)

    def _require_only_state_matters(self, call: MethodPath, final_state: Value) -> None:
        """Raise Unsupported if the outcome of the call depends on something of the loop that the steps do not keep."""
        if self.fills_set:
            raise Unsupported("the loop fills a set that is not in the state")
        if any(s.name.startswith(RESULT_PREFIX) for s in symbols_in(final_state)):
            raise Unsupported("the state after the loop depends on its list of results")
        for formula, text, location in call.evaluator.obligations:
            if any(s.name.startswith((VARIABLE_PREFIX, RESULT_PREFIX)) for s in formula.symbols):
                raise Unsupported(f"the code after a loop relies on this: {text}").at(location)

    def _execute_iterations(self, call: MethodPath, node: Loop) -> None:
        """Run in place of the loop: execute each path through its body from an arbitrary state, into `iterations`.

        Afterwards the variables get values that stand for the outcome of any number of iterations, and the code after
        the loop runs on those.
        """
        carried, before = call.carried, Checkpoint(call.evaluator)
        roles = self._classify_variables(carried.parts, node)
        for iterator in call.evaluator.iterators:
            iterator.spent = True  # each iteration would read it from its beginning
        # The variables that are not live must be assigned before they are read. Until then they hold an error.
        temporary = [name for name in carried.names if name not in roles.live]
        unreadable: Parts = {(name,): Unsupported(f"{name} is carried between iterations") for name in temporary}
        from_state = self.homes.read_from_state(carried.parts)
        arbitrary = {at: smt.fresh(x.sort) if isinstance(x, smt.Term) else x for at, x in self.homes.probes.items()}
        start = arbitrary | from_state | self.homes.result_lists | roles.flags

        def execute_path(decisions: list[bool]) -> BufferIteration:
            before.restore_variables()
            carried.set_parts(self.homes.stored_constants | start | unreadable)
            return self._execute_path(call, node, roles, start, decisions)

        try:
            self.iterations = list(explore_paths(execute_path))
        finally:
            # Also after an error, which a changed heap variable that was taken for a constant may have caused.
            known = self.protocol.written_heap_vars[self.handler.location]
            if more := carried.find_other_heap_vars() - known:
                known |= more
                raise ChangesMore
        if others := carried.find_other_heap_vars():
            raise Unsupported(f"the loop changes {min(others)}, which is not in the state")
        if self.homes.widen_probes([iteration.end_values for iteration in self.iterations]):
            raise _Widened  # the code in and after the loop was executed only for values of the old shapes
        before.restore_variables()
        result_lists = self._abstract_result_lists(carried.parts)
        filled_sets = self._check_other_parts(carried.parts)
        carried.set_parts(self.homes.probes | result_lists | filled_sets | unreadable)

    def _execute_path(
        self, call: MethodPath, node: Loop, roles: _Roles, start: Parts, decisions: list[bool]
    ) -> BufferIteration:
        """Execute one iteration from `start`, along the path with these outcomes of its tests."""
        body = body_with_test(node) if isinstance(node, ast.While) else node.body
        iteration = BufferIteration(call, body, roles.lasting, decisions)
        iteration.evaluator.head_choices = self.evaluator.head_choices
        # An iteration of a `for` loop takes the head of its queue, if there is one.
        queue = start[call.queue] if isinstance(node, ast.For) and call.queue else None
        if queue is None or iteration.fork(sym.to_bool(queue)):
            if isinstance(node, ast.For):
                iteration.evaluator.assign(node.target, dispatch.head(iteration.evaluator, queue))
            iteration.execute_body()
        live = [name for name in call.carried.values if name in roles.live]
        self._record_end_values(iteration, call.carried, live, start)
        # The next iteration starts like this one. So a `while` loop must end if a flag has changed, and a `for` loop
        # must have removed exactly the head of its queue.
        if iteration.continues and isinstance(node, ast.While):
            _end_if_flag_changed(iteration, node.test, roles.flags)
        elif iteration.continues:
            assert call.queue is not None
            tail = iteration.evaluator.get_slice(queue, smt.ONE, None)
            if not has_same_contents(iteration.end_values[call.queue], tail):
                raise Unsupported("the result depends on where the loop stops")
        return iteration

    def _classify_variables(self, initial: Parts, node: Loop) -> _Roles:
        lasting = set(map(variable_of, (*self.homes.home_of, *self.homes.result_lists)))
        whole_variables: Parts = {at: value for at, value in initial.items() if len(at) == 1}  # not fields of one
        scalars = {at: x for at, x in whole_variables.items() if at in self.homes.probes and isinstance(x, smt.Term)}
        tested = set(mentioned_names(node.test) if isinstance(node, ast.While) else ()) - lasting
        flags = {at: x for at, x in scalars.items() if x in (smt.TRUE, smt.FALSE) and variable_of(at) in tested}
        empty_sets = [at for at, value in initial.items() if _is_empty_set(value)]
        return _Roles(lasting, live={*lasting, *map(variable_of, (*scalars, *empty_sets))}, flags=flags)

    def _record_end_values(self, iteration: BufferIteration, carried: Carried, names: list[str], start: Parts) -> None:
        """Store the values of these variables after the iteration. They must keep the types of `start`."""
        iteration.read_end_values({name: carried.values[name] for name in names})
        carried.require_separate(names, iteration.guard, results=[variable_of(at) for at in self.homes.result_lists])
        for at, value in iteration.end_values.items():
            if at in self.homes.probes and not loop_variables.has_type_of(value, start[at]):
                raise Unsupported(f"the loop changes the type or the order of {variable_of(at)}")

    def _abstract_result_lists(self, initial: Parts) -> Parts:
        """Return the values of the result lists after the loop, given the `initial` values of all parts before it.

        If the paths through the body append A and B, a list becomes its first items followed by A, B, A, B, where
        each letter stands for the items of any number of iterations. If the code after the loop reorders or groups the
        items, say into A, A, B, B, `ResultLists.by_iteration` notices it. With only A, B it could not.
        """
        final: Parts = {}
        for at, start in self.homes.result_lists.items():
            added = [appended_items(start, iteration.end_values[at]) for iteration in self.iterations]
            appended = [self.appends.abstract(branch, i) for i, branches in enumerate(added * 2) for branch in branches]
            items = (*sym.branches(initial[at]), *appended) if appended else ()
            final[at] = SymCollection(start.kind, items, ordered=True) if appended else initial[at]
        return final

    def _check_other_parts(self, initial: Parts) -> Parts:
        """Raise Unsupported if an iteration changes a part that has no probe and is no result list. Only an empty set
        may change: return those that are filled, and set `fills_set` if there are any."""
        filled: Parts = {}
        for iteration, (at, part) in product(self.iterations, initial.items()):
            value: Value = iteration.end_values.get(at, part)
            if at not in self.homes.result_lists and at not in self.homes.probes and value != part:
                if not (_is_empty_set(part) and sym.is_a(value, part.kind)):
                    raise Unsupported(f"the loop changes the type of {variable_of(at)}")
                if any(sym.branches(value)):
                    filled[at], self.fills_set = value, True
        return filled

    def _build_move(self, iteration: BufferIteration, packets: SymCollection, delivered: SymCollection) -> Move:
        """Convert one path through the loop body, with the packets and messages that it adds, to a move."""
        move = Move((), iteration.guard, self.homes.state_with(iteration, iteration.end_values), packets, delivered)
        widen_shapes(self.protocol, [move])
        self.homes.require_no_duplicates(iteration, iteration.end_values)
        for entries in iteration.inner_loops.repeated_entries:
            require_others_stay(iteration, entries, move.state)
        if iteration.inner_loops.repeats_senders and not iteration.continues:  # the rest of the pass would be no step
            raise Unsupported("the loop over the senders may handle an entry in the last pass of the outer loop")
        next_loop = self.handler if iteration.continues else None
        return replace(close_move(move, iteration.evaluator, self.evaluator.obligations), next_loop=next_loop)


def _end_if_flag_changed(iteration: BufferIteration, test: ast.expr, flags: dict[PartPath, smt.Term]) -> None:
    """Fork on whether the flags still have these initial values. If not, the loop's `test` must be proved false."""
    if not iteration.fork(smt.and_(*(smt.eq(iteration.end_values[at], x) for at, x in flags.items()))):
        ends = smt.not_(iteration.evaluator.evaluate_test(test))
        iteration.evaluator.require(ends, "the loop ends when its flag has changed")
        iteration.continues = False


def _is_empty_set(value: Value) -> bool:
    return sym.is_a(value, dict, *sym.SETS) and not value.branches
