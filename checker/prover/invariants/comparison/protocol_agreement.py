"""Decides whether the formulas of a model with buffers, relays or signals give the same steps as Python on one call.

The formulas may take a step for each iteration of a loop or each level of a recursion, and then allow more than Python
does. Python's step must be the sum of some sequence of theirs. Example: `receive` buffers a copy and then delivers two
messages in a `while` loop. That is one step in Python, and three in the formulas, with a fourth that leaves the loop.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any

from precede.models import Message, Signal
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.symexec.encoding.concrete import has_shape, integers_in, to_immutable
from ...trusted.symexec.encoding.tabulation import tabulate
from ...trusted.symexec.loops.recursion_steps import RECURSION_AFTER, RECURSION_BEFORE
from ...trusted.symexec.state import Obligation
from ...trusted.symexec.translation.handlers import Handler, SymbolicProtocol
from ...trusted.symexec.translation.model_interface import SIGNAL
from .agreement import Comparison, first_false
from .calls import OutOfWork, find_messages
from .step_evaluation import StepEffect, allows_packet_order, bind_queue_heads, evaluate_steps

MAX_LOOP_STATES = 200
"""In so many intermediate states, and one more for each delivery and packet, a loop is tried to reproduce one step."""


class ProtocolComparison(Comparison):
    """The comparison for a model with buffers, relays or signals.

    A `Handler` has the formulas of a method, of an iteration of a loop, or of a level of a recursion. Its `moves` are
    its alternative steps. States are in the immutable form of `to_immutable`.
    """

    encoding: SymbolicProtocol

    @cached_property
    def _handler(self) -> Handler:
        call = self.call
        kind = find_signal_kinds(self.encoding, call.argument, call.processes)[0] if call.method == SIGNAL else None
        return self.encoding.handler(call.method, kind)

    def _find_levels(self, *names: str) -> list[Handler]:
        """Return the handlers for a level of a recursion that runs before or after the method's own step."""
        return [handler for handler in self.encoding.handlers if handler.name in names]

    @property
    def location(self) -> tuple[str, int]:
        """The file and the line of the method."""
        return self._handler.location

    @cached_property
    def _state(self) -> Any:
        return to_immutable(self.call.state, self.encoding.state)

    @cached_property
    def targets(self) -> list[StepEffect]:
        """Python's steps, in the form in which the formulas give theirs."""
        return [
            StepEffect(
                to_immutable(step.state, self.encoding.state),
                frozenset(Counter(map(to_immutable, step.packets)).items()),
                tuple(step.delivered),
            )
            for step in self.steps
        ]

    @cached_property
    def _mentioned(self) -> tuple[list[Message], set[int]]:
        """The messages and the numbers in the results and the arguments."""
        values = (*self.targets, self._state, to_immutable(self.call.argument))
        return list(find_messages(values)), integers_in(values)

    @cached_property
    def _visited(self) -> dict[tuple[Handler, Any], Interpretation]:
        """The interpretation for each handler and state in which the formulas have been evaluated."""
        return {}

    def interpret(self, handler: Handler, state: Any) -> Interpretation:
        """Return the interpretation in which a handler runs from this state, in its immutable form."""
        if (handler, state) not in self._visited:
            tables = Tables()
            if isinstance(self.call.argument, Signal):
                tabulate(self.encoding.signals[self._handler.kind or 0], self.call.argument.control, SIGNAL, tables)
            original = self.call.state if state is self._state else state  # only that has the order of a dict
            self._visited[handler, state] = self._interpret(original, tables, *self._mentioned)
        return self._visited[handler, state]

    def _evaluate(self, handler: Handler, state: Any) -> Iterator[tuple[StepEffect, Handler | None]]:
        """Yield each step of the handler from this state, with the loop that continues it."""
        interpretation, order = self.interpret(handler, state), [m for step in self.steps for m in step.delivered]
        for move in handler.moves:
            steps = evaluate_steps(self.encoding, replace(handler, moves=[move]), interpretation, self.tally, order)
            yield from ((step, move.next_loop) for step in steps)

    def _has_same_steps(self) -> bool:
        handler, state = self._handler, self._state
        self.tally.values += 1
        if not all(allows_packet_order(handler, self.interpret(handler, state), x.packets) for x in self.steps):
            return False
        if self.steps and self._find_levels(RECURSION_BEFORE, RECURSION_AFTER):
            return self._has_steps_with_recursion()
        if self.steps and any(move.next_loop for move in handler.moves):
            return all(map(self.split_into_iterations, self.targets))
        return {step for step, _ in self._evaluate(handler, state)} == set(self.targets)

    def split_into_iterations(self, target: StepEffect) -> list[StepEffect]:
        """Return a step of the method and iterations of its loop that add up to the target; none if there are none."""
        seen = set[tuple[Any, StepEffect]]()
        limit = MAX_LOOP_STATES + len(target.delivered) + len(target.packets)
        # Depth-first search. An item has the next steps to try, the parts so far, and what is left to do after them.
        stack = [(self._evaluate(self._handler, self._state), list[StepEffect](), target)]
        while stack:
            steps, parts, left = stack[-1]
            for part, loop in steps:
                if (rest := left.without(part)) is None:
                    continue
                if not loop and rest == StepEffect(part.state):  # nothing is left to transmit or deliver
                    return [*parts, part]
                if loop and (part.state, rest) not in seen and self._may_visit(len(seen), limit):
                    seen.add((part.state, rest))
                    stack.append((self._evaluate(loop, part.state), [*parts, part], rest))
                    break
            else:
                stack.pop()
        return []

    def _may_visit(self, count: int, limit: int) -> bool:
        """Return whether a search may go on. If work is limited, raise OutOfWork at the limit: it is no difference."""
        may_give_up = self.allowance.limit < float("inf")
        if count >= limit and may_give_up:
            raise OutOfWork
        return count < limit

    def _has_steps_with_recursion(self) -> bool:
        """Return whether each of Python's steps is: some levels of a recursion, the method, and some more levels."""
        before = self._add_levels(RECURSION_BEFORE, [StepEffect(self._state)])
        with_method = [longer for prefix in before for longer in self._extend(prefix, self._handler)]
        return set(self.targets) <= set(self._add_levels(RECURSION_AFTER, with_method))

    def _extend(self, prefix: StepEffect, handler: Handler) -> Iterator[StepEffect]:
        """Yield the sums of the prefix and a step of the handler that transmit only packets of some target."""
        for step, _ in self._evaluate(handler, prefix.state):
            packets = prefix.packet_counts + step.packet_counts
            if any(packets <= target.packet_counts for target in self.targets):
                yield StepEffect(step.state, frozenset(packets.items()), prefix.delivered + step.delivered)

    def _add_levels(self, name: str, prefixes: list[StepEffect]) -> list[StepEffect]:
        """Add to the prefixes their extensions by any number of the levels with this name, and return them."""
        levels, targets = self._find_levels(name), set(self.targets)
        for prefix in prefixes:  # the list grows meanwhile
            if name == RECURSION_AFTER and targets <= set(prefixes):
                break
            prefixes += {longer for level in levels for longer in self._extend(prefix, level)} - set(prefixes)
        return prefixes

    def find_false_obligation(self) -> Obligation | None:
        """Return an obligation that is false at the call, or after some iterations or levels of recursion."""
        levels = self._find_levels(RECURSION_BEFORE, RECURSION_AFTER)
        todo = list(dict.fromkeys([(self._handler, self._state), *self._visited]))
        for count, (handler, state) in enumerate(todo):  # the list grows meanwhile
            if not self._may_visit(count, 2 * MAX_LOOP_STATES):
                break
            self._visited.pop((handler, state), None)  # its moves have left values in their variables
            interpretation = self.interpret(handler, state)
            bind_queue_heads(handler, interpretation)
            if obligation := first_false(handler.obligations, interpretation):
                return obligation
            successors = [(level, state) for level in levels]
            if levels or self.encoding.loops:
                for step, loop in self._evaluate(handler, state):
                    successors += [(following, step.state) for following in (loop, *levels) if following]
            todo += [successor for successor in dict.fromkeys(successors) if successor not in todo]
        return None


def find_signal_kinds(protocol: SymbolicProtocol, signal: Any, processes: int) -> list[int]:
    """Return the kinds of signals whose shape a signal has. The formulas describe it only if there is exactly one."""
    return [kind for kind, shape in enumerate(protocol.signals) if has_shape(shape, signal.control, processes)]
