"""The verification conditions about loops such as `while some buffered message is ready: deliver it`.

Each iteration counts as a step of its own, so the invariant also holds in mid-loop, and cannot say "the loop has
finished". A proof of Delivery needs that, so separate inductions show:

- `drained_conditions`: when a method returns, its process buffers no message that it could deliver.
- `blocked_conditions`: when a method returns, no other loop, such as one that awaits a permit, could continue.
- `termination_conditions` and `timer_conditions`: loops end, and internal steps cease after the last message moves.

A loop is a `Handler` too: its moves with a `next_loop` are iterations, and the others leave the loop. Where a method's
move has a `next_loop`, the call goes on with that loop. If a step handler reads `queue[0]`, its `choices` have
variables for that *head* of the queue, with a formula that defines them.

A *timer* is an internal step that moves no message. A loop may read the arguments of the call that started it, such as
the sender of the packet; OUTER_VARIABLES maps each to the name that it has inside an iteration.
"""

from collections.abc import Iterable, Iterator

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term, and_, exists, forall, implies, not_, or_
from ...symexec.encoding.cells import definitions_of
from ...symexec.loops.iteration_moves import OUTER_VARIABLES
from ...symexec.translation.handlers import ITERATION, Handler, Move, SymbolicProtocol
from ...symexec.translation.model_interface import FROM, ME, NUMBER, SENDER, SIGNAL
from ..base.axioms import k, t
from ..theory import Condition
from . import axioms as network
from .axioms import ARRIVED, HELD, THIS_COPY
from .hypotheses import ConditionBuilder
from .redundant_fields import find_collections
from .transitions import Transition, moves_message

NONE_DELIVERABLE = "when the method returns, the buffer has no message that causal order allows to deliver"
LOOP_TERMINATES = "each turn of the loop but the last delivers or transmits a message, or all shorten one queue"
LOOP_BLOCKED = "when the method returns, the loop of line {} could not take another turn"
TIMER_STOPS = "an internal step that moves no message is not possible again until a message moves"


def call_variables(loop: Handler) -> list[Term]:
    """Return the variables of the call, such as its packet's sender, that decide whether the loop continues."""
    read_by_guards = {x for move in loop.moves for x in move.guard.free}
    return [x for x, name in OUTER_VARIABLES.items() if name in read_by_guards]


def drains_buffer(handler: Handler | None) -> bool:
    """Return whether this is a loop that delivers from the whole buffer, independently of the call's arguments."""
    if handler is None or handler.name != ITERATION:
        return False
    return any(move.deliveries for move in handler.moves) and not call_variables(handler)


def delivers_by_loops(protocol: SymbolicProtocol) -> bool:
    """Return whether only loops, and no steps of `internal`, take messages out of the buffer."""
    internal = protocol.handler("internal")
    return any(map(drains_buffer, protocol.handlers)) and not any(move.deliveries for move in internal.moves)


def drained_conditions(builder: ConditionBuilder, steps: Iterable[Transition]) -> Iterator[Condition]:
    """Yield the conditions which show that between calls no process buffers a deliverable message.

    A step that a delivering loop follows needs none, since that loop will clear up. The others are of three kinds:

    - It delivers. Then nothing else may be buffered, since any other message might have become deliverable.
    - It ends a delivering loop. That must be impossible (the goal is false) while a deliverable message is buffered.
    - It is a receipt that does not deliver. That must be impossible for a deliverable message, unless the same message
      has arrived before in another packet.
    """
    is_first_copy = [not_(ARRIVED(*THIS_COPY))] if builder.protocol.traffic.second_copies else []
    for step in steps:
        if not drains_buffer(step.move.next_loop):
            if step.delivers:
                only_this = forall([k, t], implies(network.held(k, t, ME), smt.all_equal((k, t), (SENDER, NUMBER))))
                yield builder.at_call(step.handler, [step.case], only_this, NONE_DELIVERABLE)
            elif drains_buffer(step.handler):
                assumed = [step.case, network.DELIVERABLE, HELD]
                yield builder.at_call(step.handler, assumed, smt.FALSE, NONE_DELIVERABLE, has_copy=True)
            elif step.handler.name == "receive":
                assumed = [step.case, network.DELIVERABLE, *is_first_copy]
                yield builder.at_call(step.handler, assumed, smt.FALSE, NONE_DELIVERABLE, has_copy=True)


def termination_conditions(builder: ConditionBuilder) -> Iterator[Condition]:
    """Yield the conditions that each loop ends.

    A loop whose iterations all shrink the same collection needs none. In any other, each iteration must transmit or
    deliver a copy, which happens only once to each.
    """
    for loop in builder.protocol.loops:
        iterations = [move for move in loop.moves if move.next_loop]
        collections = find_collections(builder.protocol.state)
        if not any(all(_shrinks(loop, move, path) for move in iterations) for path, _ in collections):
            for move in iterations:
                yield builder.at_call(loop, [move.guard], moves_message(builder.protocol, move), LOOP_TERMINATES)


def _shrinks(loop: Handler, move: Move, path: str) -> bool:
    """Return whether the move provably removes an entry from the collection at `path`, and adds none."""
    cell = next(cell for cell in move.cells if cell.symbol.name == path)
    axes, old, new = cell.symbol.axes, cell.symbol.at_axes(), cell.value
    # A stored collection is finite, so it cannot shrink for ever. All iterations must shrink the same one, since two
    # could refill each other.
    fewer = and_(forall(axes, implies(new, old)), exists(axes, and_(old, not_(new))))
    return fewer is not smt.FALSE and is_valid(implies(and_(move.guard, *loop.head_constraints), fewer))


def _queue_head_variables(handler: Handler, formula: Term) -> tuple[list[Term], Term]:
    """Return the variables that stand for the heads of queues in the formula, and the formula that defines them."""
    names, constraint = list[Term](), smt.TRUE
    # Go backwards, since the definition of one head may mention an earlier one.
    for choice in reversed(handler.choices):
        if any(x in formula.free or x in constraint.free for x in choice.names):
            names, constraint = [*choice.names, *names], and_(choice.formula, constraint)
    return names, constraint


def _as_hypothesis(handler: Handler, formula: Term) -> Term:
    """Return "the formula holds now", with `exists` over the heads of queues, so that Z3 may take their values."""
    names, constraint = _queue_head_variables(handler, formula)
    return exists(names, and_(constraint, formula))


def _as_goal_after(step: Transition, handler: Handler, formula: Term) -> Term:
    """Return "the formula holds after the step", with `forall` over the heads of queues, so Z3 need not find them."""
    names, heads = _queue_head_variables(handler, formula)
    return smt.expand(forall(names, implies(heads, formula)), definitions_of(step.move.cells))


def _cannot_iterate(loop: Handler, unless: Iterable[Term] | None = None) -> Term:
    """Return the formula "the loop's test fails, whatever the arguments of the call, except perhaps for `unless`".

    For `while permits[sender] > 0`, that is "no s has permits[s] > 0". While a call is still running the loop, `unless`
    has its arguments, and the formula is "permits[s] > 0 only if s is the sender in that call".
    """
    # A fresh variable, such as s, for each argument that the test reads.
    names = {OUTER_VARIABLES[x]: smt.fresh(x.sort) for x in call_variables(loop)}
    iterations = [move for move in loop.moves if move.next_loop]
    cases = []
    for move in iterations:
        choices = [x for x in move.bound if x not in names]  # the call's arguments stay free, for the `forall` below
        cases.append(exists(choices, move.guard))
    iterates = or_(*cases)
    is_running = smt.FALSE if unless is None else smt.all_equal(list(names.values()), list(unless))
    return forall(list(names.values()), implies(smt.substitute(iterates, names), is_running))


def is_blocked(loop: Handler) -> Term:
    """Return the formula "the loop cannot iterate at ME"."""
    return _as_hypothesis(loop, _cannot_iterate(loop))


def blocked_conditions(builder: ConditionBuilder, loop: Handler, steps: Iterable[Transition]) -> Iterator[Condition]:
    """Yield the induction steps which show that the loop `is_blocked` between calls."""
    for step in steps:
        # The induction is on "the loop cannot iterate, unless it is running". It is running before the step if the step
        # is one of its own, and after the step if the call continues with it.
        arguments = [OUTER_VARIABLES[x] if step.handler is loop else x for x in call_variables(loop)]
        before = _cannot_iterate(loop, unless=arguments if step.handler is loop else None)
        after = _cannot_iterate(loop, unless=arguments if step.move.next_loop is loop else None)
        assumed = [] if step.handler.name == "start" else [_as_hypothesis(loop, before)]
        yield builder.at_step(step, assumed, _as_goal_after(step, loop, after), LOOP_BLOCKED.format(loop.line))


def is_disabled(handler: Handler) -> Term:
    """Return the formula "the method has no step at ME"."""
    return _as_hypothesis(handler, not_(handler.enabled))


def has_timer(protocol: SymbolicProtocol) -> bool:
    """Return whether `internal` has a step that never transmits or delivers a message."""
    return any(moves_message(protocol, move) is smt.FALSE for move in protocol.handler("internal").moves)


def timer_conditions(builder: ConditionBuilder, steps: Iterable[Transition]) -> Iterator[Condition]:
    """Yield conditions which show that each process takes at most one internal step after the last message moves.

    A message moves when it is transmitted or delivered. An internal step that moves none must disable `internal`, and
    no other step that moves none, such as the receipt of a signal, may enable it again.
    """
    protocol, internal = builder.protocol, builder.protocol.handler("internal")
    for step in steps:
        # The steps that are left out happen finitely often, so they cannot restart the timer for ever.
        if not step.delivers and step.handler.name not in ("start", "send", "receive"):
            before = [] if step.handler is internal else [is_disabled(internal)]
            goal = _as_goal_after(step, internal, not_(internal.enabled))
            yield builder.at_step(step, [not_(moves_message(protocol, step.move)), *before], goal, TIMER_STOPS)


def can_receive_signal(protocol: SymbolicProtocol, handler: Handler) -> Term:
    """Return the formula "some signal is in transit to ME, and this handler would accept it".

    The theory tracks only the numbers on signals. If the handler's guard reads a vector or a set on one, return false.
    """
    assert handler.kind is not None
    key = network.received_signal_key(protocol, handler.kind)
    _sender, _receiver, *constants = key
    numbers = {constant.data: smt.fresh(constant.sort) for constant in constants}  # as variables, to be quantified
    in_transit = network.signal_symbols(protocol, handler.kind).one(*key)
    # It is accepted if it is not refused for any heads of the queues.
    is_accepted = and_(in_transit, not_(is_disabled(handler)))
    formula = exists([FROM, *numbers.values()], smt.expand(is_accepted, numbers))
    reads_contents = any(symbol.name.startswith(SIGNAL) for symbol in formula.symbols)
    return smt.FALSE if reads_contents or formula.free.keys() - {ME} else formula
