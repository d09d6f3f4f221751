"""Translates a direct model into formulas: the initial state, the effect of a send, and when a copy is delivered.

A direct model has no buffers, relays or control messages. A copy is a message to one destination, with its control
information. A shape is the inferred type of a stored value, a cell defines one SMT function of it, and a `Branch` is a
comprehension `item for bound if test`. Under semantic order each event names the earlier event that it depends on.

`translate_direct` executes each method on an arbitrary state. For `clock[me - 1] += 1` in `send`, the result is the
cell "state.clock(p) + 1 if p == me, else state.clock(p)". An arbitrary state needs a shape, and the shape depends on
what the methods store. So all methods are executed again, and the shapes *widened* to cover their results, until
nothing changes. The same rounds find the `Sharing`: the places at which a stored object may have two names (`heap`).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Any

from precede.checker.core.protocols import find_hooks
from precede.models import Message, Model, Packet, Signal, Step
from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import DEST as DEST
from ..smt.terms import INT, PROCESS, RANK, Term
from . import shapes
from . import values as sym
from .bookkeeping import require_tracked, tracking_used_fields, untrack_initial, untrack_stored
from .classes import is_record
from .heap import Sharing
from .interpreter import Interpreter
from .operators import Obligation
from .preconditions import are_confusable, forget_checked_caches
from .shapes import Cell, Shape
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

ME, SENDER, TO = (smt.variable(name, PROCESS) for name in ("me", "sender", "to"))
NUMBER = smt.variable("number", INT)
"""ME takes the step. A copy is that of message NUMBER of SENDER to TO. ME is the sender, or else the destination."""
DEPENDS_ON = smt.variable("depends_on", INT)
"""Under semantic order a step has one alternative for each value of this variable that passes its guard."""
PROCESS_CONSTANTS = (RANK(ME), smt.plus(RANK(ME), -1), smt.PROCESS_COUNT)
"""The numbers that a state may store without ever changing them."""
STATE, CONTROL = "state", "control"
METHODS = ("start", "send", "receive")
MAX_WIDENINGS = 10
"""How often the methods are translated to infer the shapes. Each round can find one more level of nesting."""


@dataclass
class Action:
    """One translated method: its `guard`, the `state` after it, and the `control` information on the copy to TO.

    `cells` has both values as functions. The translation is exact provided that the `obligations` hold.
    """

    name: str
    location: tuple[str, int]
    guard: Term = smt.TRUE
    state: Value = None
    control: Value = None
    cells: list[Cell] = field(default_factory=list)
    obligations: list[Obligation] = field(default_factory=list)


@dataclass(frozen=True)
class SymbolicAlgorithm:
    """A translated direct model, with the shapes of its state and of its control information."""

    state: Shape
    control: Shape
    start: Action
    send: Action
    receive: Action
    internal: Action | None = None
    """The internal events of a `semantic` order, if the model has any."""
    semantic: bool = False
    sharing: Sharing = field(default_factory=Sharing, compare=False)

    @property
    def actions(self) -> list[Action]:
        """All translated methods."""
        return [one for one in (self.start, self.send, self.receive, self.internal) if one]


def symbolic_message(sender: Term, number: Term) -> SymTuple:
    """Return the symbolic Message with this sender and number."""
    d = smt.fresh(PROCESS)
    dests = SymCollection(frozenset, (Branch((d,), DEST(sender, number, d), RANK(d)),), distinct=True)
    return SymTuple(Message, (RANK(sender), number, dests))


def symbolic_packet(control: Shape, to: Term) -> SymTuple:
    """Return an arbitrary symbolic copy to this process."""
    metadata = shapes.arbitrary_value(control, CONTROL)
    return SymTuple(Packet, (RANK(SENDER), RANK(to), symbolic_message(SENDER, NUMBER), metadata))


def source_location(function: Any) -> tuple[str, int]:
    """Return the file and the first line of a function."""
    code = getattr(function, "__code__", None)
    return (code.co_filename, code.co_firstlineno) if code else ("the model", 1)


@contextmanager
def locate_errors(location: tuple[str, int]) -> Iterator[None]:
    """Attach this source location to any Unsupported error that the block raises without one."""
    try:
        yield
    except Unsupported as error:
        raise error.at(location) from None
    except RecursionError:
        raise Unsupported("the step is nested too deeply", "split or shorten it").at(location) from None


@tracking_used_fields
def translate_direct(model: Model) -> SymbolicAlgorithm:
    """Translate a direct model into formulas. Raises Unsupported, with the file and line of the offending code."""
    assert model.direct
    require_supported_model(model)
    state: Any = None
    control: Any = None
    sharing = Sharing()
    methods = (*METHODS, "internal") if overrides(model, "internal") else METHODS
    for _ in range(MAX_WIDENINGS):  # a set that is empty at first shows its shape only after some steps
        before, actions, errors = (state, control, sharing), [], []
        for name in methods:
            action, interpreter = Action(name, source_location(getattr(model, name))), Interpreter()
            interpreter.location = action.location
            try:
                with locate_errors(action.location):
                    _execute_method(interpreter, model, action, (state, control), sharing)
                    state = shapes.widen(state, action.state, PROCESS_CONSTANTS)
                    control = shapes.widen(control, action.control) if name == "send" else control
                    sharing = widen_sharing(sharing, action.guard, **{STATE: action.state, CONTROL: action.control})
                    if shapes.has_queue(state) or shapes.has_queue(control):
                        raise Unsupported("a tuple of varying length is stored", shapes.STORABLE_ADVICE)
            except Unsupported as error:
                if state is None or control is None:
                    raise
                errors.append(error)  # it may be due to a collection that has only been seen empty
            actions.append((action, interpreter))
        if before == (state, control, sharing):
            break
    else:
        raise Unsupported("the state grows deeper with each step", shapes.STORABLE_ADVICE).at(action.location)
    if errors:
        raise sym.first_with_others(errors)
    # The shapes are final, so the stored values can be encoded as functions.
    for action, interpreter in actions:
        with locate_errors(action.location), interpreter.assuming(action.guard):
            action.cells = list(shapes.to_cells(state, action.state, STATE, interpreter.require))
            if action.name == "send":
                with interpreter.assuming(DEST(ME, NUMBER, TO)):
                    action.cells += shapes.to_cells(control, action.control, CONTROL, interpreter.require)
        action.obligations = interpreter.obligations
    start, send, receive, *optional = (action for action, _ in actions)
    internal = next((one for one in optional if one.guard is not smt.FALSE), None)
    return SymbolicAlgorithm(state, control, start, send, receive, internal, model.semantic, sharing)


def widen_sharing(sharing: Sharing, guard: Term, **stored: Value) -> Sharing:
    """Add the places at which a step stores one object twice. Each of the `stored` values is copied on its own."""
    for name, value in stored.items():
        sharing = sharing.widen({name: value}, guard, overlaps=False)
    return sharing


def track_inputs(run: Interpreter, arguments: list[Value], sharing: Sharing) -> list[Value]:
    """Return the state, and the packet or signal if there is one, as objects that the method may change."""
    state, *others = arguments
    for i, one in enumerate(others):
        if sym.is_a(one, Packet, Signal):
            control = run.track_input(CONTROL if one.kind is Packet else "signal", one.items[-1], sharing)
            others[i] = SymTuple(one.kind, (*one.items[:-1], control))
    return [run.track_input(STATE, state, sharing), *others]


def step_sequences(packets: Value, delivered: Value) -> tuple[Value, Value]:
    """Return the packets and the messages of a Step as tuples. Raises Unsupported unless they are tuples or lists."""
    if not sym.is_a(packets, tuple, list) or not sym.is_a(delivered, tuple, list):
        what = f"the step has {sym.describe(packets)} as its packets, and {sym.describe(delivered)} as its messages"
        if sym.is_a(delivered, *sym.SETS):
            raise Unsupported(
                "the step delivers a set of messages atomically", "deliver them in a list, in causal order"
            )
        raise Unsupported(what, "write Step(state, list of packets, list of messages)")
    return replace(packets, kind=tuple), replace(delivered, kind=tuple)


def overrides(model: Model, name: str) -> bool:
    """Return whether the model overrides the default method of this name."""
    return getattr(getattr(model, name), "__func__", None) is not getattr(Model, name)


def require_supported_model(model: Model) -> None:
    """Raise Unsupported for the kinds of models that no proof covers. Each translation of a model begins here."""
    forget_checked_caches()
    with locate_errors(source_location(model.receive)):
        for kind in (Message, Packet, Signal):  # the methods get these without calling their classes
            is_record(kind)
    has_internal, hooks = overrides(model, "internal"), find_hooks(model)[0]
    for applies, name, what in (
        (model.semantic and not model.direct, "receive", "the model has a semantic order and is not direct"),
        (overrides(model, "joint"), "joint", "all processes take a step together"),
        ("optional" in hooks, "optional", "the model has optional steps"),
        ("recover" in hooks, "recover", "the model recovers from crashes"),
        ("peer_crashed" in hooks, "peer_crashed", "the model is told of crashes"),
        (has_internal and model.direct and not model.semantic, "internal", "a direct model has internal steps"),
    ):
        if applies:
            raise Unsupported(what, sym.NO_REWRITE).at(source_location(getattr(model, name)))


def _execute_method(
    interpreter: Interpreter, model: Model, action: Action, stored: tuple[Shape, Shape], sharing: Sharing
) -> None:
    """Execute one method on an arbitrary state and message, and record the model contract as obligations."""
    method, (state, control) = interpreter.attribute(model, action.name), stored
    if action.name == "start":
        action.state = untrack_initial(interpreter.call(method, [RANK(ME), smt.PROCESS_COUNT], {}), STATE)
        return
    argument = symbolic_message(ME, NUMBER) if action.name == "send" else symbolic_packet(control, ME)
    arguments = [shapes.arbitrary_value(state, STATE)]
    if action.name != "internal":
        arguments.append(argument)
    result = interpreter.call(method, track_inputs(interpreter, arguments, sharing), {})
    if action.name == "internal" and result in (None, SymTuple(tuple, ()), SymTuple(list, ())):
        action.guard, action.state = smt.FALSE, shapes.arbitrary_value(state, STATE)
        return
    action.guard, step = _extract_single_step(interpreter, result, model.semantic)
    with interpreter.assuming(action.guard):
        action.state, packets, delivered, depends_on, _ = map(interpreter.unwrap, step.items)
        action.state = untrack_stored(action.state, state)
        require_tracked(sym.tuple_of(packets, delivered, depends_on))
        if (depends_on is not None) != model.semantic:
            raise Unsupported("the step's depends_on does not fit the model", "give it exactly if `semantic` is True")
        packets, delivered = step_sequences(packets, delivered)
        if action.name == "send":
            interpreter.require(smt.not_(sym.to_bool(delivered)), "send delivers nothing")
            action.control = _extract_control(interpreter, packets, argument)
        elif action.name == "internal":
            has_effect = smt.or_(sym.to_bool(packets), sym.to_bool(delivered))
            interpreter.require(smt.not_(has_effect), "internal transmits and delivers nothing")
        else:
            interpreter.require(smt.not_(sym.to_bool(packets)), "receive transmits nothing")
            delivers_own = sym.equal(delivered, sym.tuple_of(sym.field_of(argument, "message")))
            interpreter.require(delivers_own, "receive delivers the message of the packet")


def _extract_single_step(interpreter: Interpreter, result: Value, semantic: bool) -> tuple[Term, SymTuple]:
    """Merge the alternatives that a method returns into one guard and one Step. They must exclude each other."""
    has_result, result = sym.split_optional(result)
    steps: list[Branch] = []
    if result is not None:
        steps += sym.branches(sym.tuple_of(result) if sym.is_a(result, Step) else interpreter.iterate(result))
    if not steps or not all(sym.is_a(b.item, Step) for b in steps):
        raise sym.MissingShape("the method gives no Step", "return a Step, or None while it has to wait")
    if semantic:
        steps = [_select_by_dependency(b) for b in steps]
        with interpreter.assuming(has_result):
            text = "there is at most one alternative for each value of depends_on"
            interpreter.require(smt.not_(sym.has_several(steps)), text)
    elif any(  # a branch may have several steps, or give one together with an earlier branch
        b.bound or not all(is_valid(smt.not_(smt.and_(a.test, b.test))) for a in steps[:i]) for i, b in enumerate(steps)
    ):
        raise Unsupported("the method gives several alternatives", "make each a reading, and prove them one by one")
    return smt.and_(has_result, smt.or_(*(b.test for b in steps))), sym.merge_cases([(b.test, b.item) for b in steps])


def _select_by_dependency(steps: Branch) -> Branch:
    """Select the alternative that depends on event DEPENDS_ON."""
    depends_on = sym.to_int(sym.field_of(steps.item, "depends_on"))
    solution, test = smt.solve(steps.bound, smt.and_(smt.eq(depends_on, DEPENDS_ON), steps.test))
    if len(solution) < len(steps.bound):
        what = "depends_on does not tell the alternatives apart"
        raise Unsupported(what, "write Step(..., depends_on=p) for p in ...")
    return Branch((), test, sym.substitute(steps.item, solution))


def _extract_control(interpreter: Interpreter, packets: Value, message: SymTuple) -> Value:
    """Return the control information of the copy to TO."""
    text, cases = "send transmits one copy of the message to each destination", list[tuple[Term, Value]]()
    for bound, test, item, _ in sym.branches(packets):
        if not sym.is_a(item, Packet):
            raise Unsupported(f"send transmits {sym.describe(item)}", "transmit one Packet for each destination")
        sender, to, copy, control = item.items
        if are_confusable(sym.tuple_of(sender, to, copy), sym.tuple_of(RANK(ME), RANK(TO), message)):
            what = "a packet has a process or a message of another type"
            raise Unsupported(what, "pass the Message on as it was given")
        dests = sym.field_of(message, "dests")
        is_copy = smt.and_(sym.equal(sender, RANK(ME)), sym.contains(dests, to), sym.equal(copy, message))
        interpreter.require(smt.implies(test, is_copy), text)
        # Find the values of the loop variables that give the copy to TO. Exactly one branch must have it.
        solution, is_for_to = smt.solve(bound, smt.and_(test, sym.equal(to, RANK(TO))))
        if len(solution) < len(bound):
            what = "the copies are not made by one loop over the destinations"
            raise Unsupported(what, "write `for d in message.dests`")
        interpreter.require(smt.not_(smt.and_(is_for_to, smt.or_(*(other for other, _ in cases)))), text)
        cases.append((is_for_to, sym.substitute(control, solution)))
    interpreter.require(smt.implies(DEST(ME, NUMBER, TO), smt.or_(*(is_for_to for is_for_to, _ in cases))), text)
    return sym.merge_cases(cases) if cases else None
