"""Translates a direct model into SMT formulas: the initial state, the effect of a send, and when a copy is delivered.

In a direct model, `send` transmits one copy to each destination, and `receive` either delivers its copy or returns None
to leave it waiting. If the model is `semantic`, each Step also names, in `depends_on`, the earlier event of its process
on which it depends.

`translate_direct` executes each method on an arbitrary state. That needs a shape, and the shape depends on what the
methods store. So all methods are executed again, and the shapes widened to cover their results, until nothing changes.
The same rounds find the `Sharing`: the places at which a stored object may have two references.
"""

from dataclasses import dataclass, field, replace
from functools import partial
from itertools import combinations
from typing import Any

from precede.models import Model, Packet, Step
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import DEST, RANK, Term
from .. import values as sym
from ..context import Translation
from ..encoding import shapes
from ..encoding.cells import Cell, to_cells
from ..encoding.shape_inference import widen_without_queues
from ..encoding.shapes import Shape
from ..errors import Location, MissingShape, Unsupported, first_with_others, locate_errors, source_location
from ..evaluator import Evaluator
from ..interpreter import Interpreter
from ..operations.iteration import iterate
from ..paths.forking import follow_paths
from ..state import Obligation
from ..values import Branch, SymTuple, Value
from ..values.preconditions import are_confusable
from ..values.sites import Sharing
from . import model_interface
from .bookkeeping import require_tracked, run_translation, untrack_initial, untrack_stored
from .model_interface import CONTROL, ME, NUMBER, SENDER, STATE, TO, symbolic_message, symbolic_packet, widen_sharing
from .rule_model import RuleModel
from .waiting import Wait, WaitRecorder, require_unchanged

METHODS = ("start", "send", "receive")


@dataclass
class Action:
    """One translated method, such as "send", with the file and the line of its definition.

    It returns a Step if the `guard` holds. `state` is the symbolic state after that step, and for `send`, `control` is
    the control information on the copy to TO. `cells` has both as definitions of functions. The translation is exact
    provided that the `obligations` hold.
    """

    name: str
    location: Location
    guard: Term = smt.TRUE
    state: Value = None
    control: Value = None
    cells: list[Cell] = field(default_factory=list)
    obligations: list[Obligation] = field(default_factory=list)
    waits: list[Wait] = field(default_factory=list)
    """For the `receive` of a delivery rule: the cases in which it delivers nothing."""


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
    """The places in a state or in control information at which one mutable object may occur twice."""
    translation: Translation = field(default_factory=Translation, compare=False, repr=False)
    """Further facts from the translation, such as the hypotheses that the proof must report."""

    @property
    def actions(self) -> list[Action]:
        """All translated methods."""
        return [one for one in (self.start, self.send, self.receive, self.internal) if one]


@dataclass
class _Layout:
    """What is known so far of the stored values. The shapes `state` and `control` are None until one has been seen."""

    state: Any = None
    control: Any = None
    sharing: Sharing = field(default_factory=Sharing)

    def widen(self, action: Action) -> None:
        """Cover what the action stores and transmits. A direct model may store no queue."""
        self.state = widen_without_queues(self.state, action.state, model_interface.PROCESS_CONSTANTS)
        for wait in action.waits:
            self.state = widen_without_queues(self.state, wait.state, model_interface.PROCESS_CONSTANTS)
            self.sharing = widen_sharing(self.sharing, wait.condition, {STATE: wait.state})
        if action.name == "send":
            self.control = widen_without_queues(self.control, action.control)
        self.sharing = widen_sharing(self.sharing, action.guard, {STATE: action.state, CONTROL: action.control})
        if shapes.has_queue(self.state) or shapes.has_queue(self.control):
            raise Unsupported("a tuple of varying length is stored")


def translate_direct(model: Model, size: int | None = None) -> SymbolicAlgorithm:
    """Translate a direct model into formulas, for `size` processes or any number. Raises Unsupported, with a line."""
    assert model.direct
    return run_translation(partial(_translate, model), size)


def _translate(model: Model, translation: Translation) -> SymbolicAlgorithm:
    """Execute the methods until the shapes are stable, and then encode their results as symbol cells."""
    model_interface.require_supported_model(model)
    layout = _Layout()
    written = model.inner if isinstance(model, RuleModel) else model
    methods = (*METHODS, "internal") if model_interface.overrides(model, "internal") else METHODS
    for _ in range(model_interface.MAX_WIDENINGS):  # a set that is empty at first shows its shape only after some steps
        before, executed, errors = (replace(layout), translation.summary()), [], []
        for name in methods:
            action = Action(name, source_location(getattr(written, name)))
            evaluator = Interpreter(translation, location=action.location)
            try:
                with locate_errors(action.location):
                    _execute_method(evaluator, model, action, layout)
                    layout.widen(action)
            except Unsupported as error:
                if layout.state is None or layout.control is None:
                    raise
                errors.append(error)  # it may be due to a collection that has only been seen empty
            executed.append((action, evaluator))
        if before == (layout, translation.summary()):
            break
    else:
        raise Unsupported("the state grows deeper with each step").at(action.location)
    if errors:
        raise first_with_others(errors)
    for action, evaluator in executed:
        _encode_action(evaluator, action, layout)
    start, send, receive, *optional = (action for action, _ in executed)
    if isinstance(model, RuleModel):
        _complete_rule(model, send, receive, layout.state)
    internal = next((action for action in optional if action.guard is not smt.FALSE), None)
    return SymbolicAlgorithm(
        layout.state, layout.control, start, send, receive, internal, model.semantic, layout.sharing, translation
    )


def _complete_rule(rule: RuleModel, send: Action, receive: Action, state: Shape) -> None:
    """Require that waiting changes nothing, and give each obligation a line of the user's."""
    observed = [send.guard, receive.guard, *(one.formula for one in (*send.obligations, *receive.obligations))]
    receive.obligations += require_unchanged(receive.waits, state, observed, [*send.cells, *receive.cells])
    for action in (send, receive):
        action.obligations = [
            one._replace(location=action.location) if rule.is_own_file(one.location[0]) else one
            for one in action.obligations
        ]


def _encode_action(evaluator: Evaluator, action: Action, layout: _Layout) -> None:
    """Encode what an action stores and transmits as symbol cells of the final shapes, and give it its obligations."""
    with locate_errors(action.location), evaluator.assuming(action.guard):
        action.cells = list(to_cells(layout.state, action.state, STATE, evaluator.require))
        if action.name == "send":
            with evaluator.assuming(DEST(ME, NUMBER, TO)):
                action.cells += to_cells(layout.control, action.control, CONTROL, evaluator.require)
    action.obligations = evaluator.obligations


def _execute_method(evaluator: Evaluator, model: Model, action: Action, layout: _Layout) -> None:
    """Execute one method on an arbitrary state and message, and store its results in `action`.

    The `untrack_` functions leave out the fields that affect no step, such as statistics.
    """
    method = evaluator.attribute(model, action.name)
    if action.name == "start":
        initial = evaluator.call(method, [RANK(ME), smt.PROCESS_COUNT], {})
        action.state = untrack_initial(evaluator.translation, initial, STATE)
        return
    argument = symbolic_message(ME, NUMBER) if action.name == "send" else symbolic_packet(layout.control, ME)
    arguments = [shapes.arbitrary_value(layout.state, STATE)]
    if action.name != "internal":
        arguments.append(argument)

    def call(one: Evaluator) -> Value:
        return one.call(method, model_interface.track_inputs(one, arguments, layout.sharing), {})

    sender = SENDER if action.name == "receive" else ME
    if isinstance(model, RuleModel):
        waits: list[Wait] = []
        result = follow_paths(evaluator, call, sender, partial(WaitRecorder, model, waits))
        action.waits = [x._replace(state=untrack_stored(evaluator.translation, x.state, layout.state)) for x in waits]
    else:
        result = call(evaluator)
    # An `internal` that returns no Step is never enabled.
    if action.name == "internal" and result in (None, SymTuple(tuple, ()), SymTuple(list, ())):
        action.guard, action.state = smt.FALSE, shapes.arbitrary_value(layout.state, STATE)
        return
    action.guard, step = _extract_single_step(evaluator, result, model.semantic)
    with evaluator.assuming(action.guard):
        state, packets, delivered, depends_on, _ = map(evaluator.unwrap, step.items)
        action.state = untrack_stored(evaluator.translation, state, layout.state)
        require_tracked(sym.tuple_of(packets, delivered, depends_on))
        if (depends_on is not None) != model.semantic:
            raise Unsupported("the step's depends_on does not fit the model")
        _check_effects(evaluator, action, argument, *model_interface.step_sequences(packets, delivered))


def _check_effects(evaluator: Evaluator, action: Action, argument: SymTuple, packets: Value, delivered: Value) -> None:
    """Make the rules for a direct model obligations. For `send`, also store the control information in `action`."""
    if action.name == "send":
        evaluator.require(smt.not_(sym.to_bool(delivered)), "send delivers nothing")
        action.control = _extract_control(evaluator, packets, argument)
    elif action.name == "internal":
        has_effect = smt.or_(sym.to_bool(packets), sym.to_bool(delivered))
        evaluator.require(smt.not_(has_effect), "internal transmits and delivers nothing")
    else:
        evaluator.require(smt.not_(sym.to_bool(packets)), "receive transmits nothing")
        delivers_own = sym.equal(delivered, sym.tuple_of(sym.field_of(argument, "message")))
        evaluator.require(delivers_own, "receive delivers the message of the packet")


def _extract_single_step(evaluator: Evaluator, result: Value, semantic: bool) -> tuple[Term, SymTuple]:
    """Merge the Steps that a method returns, its alternatives, into a guard and a Step. Only one may be possible."""
    has_result, result = sym.split_optional(result)
    steps: list[Branch] = []
    if result is not None:
        steps += sym.branches(sym.tuple_of(result) if sym.is_a(result, Step) else iterate(evaluator, result))
    if not steps or not all(sym.is_a(b.item, Step) for b in steps):
        raise MissingShape("the method gives no Step")
    exclusions = (smt.not_(smt.and_(a.test, b.test)) for a, b in combinations(steps, 2))
    if semantic:
        steps = [_select_by_dependency(b) for b in steps]
        with evaluator.assuming(has_result):
            text = "there is at most one alternative for each value of depends_on"
            evaluator.require(smt.not_(sym.has_several(steps)), text)
    elif any(b.bound for b in steps) or not all(map(is_valid, exclusions)):
        raise Unsupported("the method gives several alternatives")
    return smt.and_(has_result, smt.or_(*(b.test for b in steps))), sym.merge_cases([(b.test, b.item) for b in steps])


def _select_by_dependency(steps: Branch) -> Branch:
    """Select the alternative that depends on event DEPENDS_ON.

    For `Step(..., depends_on=p) for p in events`, the variable DEPENDS_ON takes the place of p. One Step remains, with
    the guard that DEPENDS_ON is among the events.
    """
    depends_on = sym.to_int(sym.field_of(steps.item, "depends_on"))
    solution, test = smt.solve(steps.bound, smt.and_(smt.eq(depends_on, model_interface.DEPENDS_ON), steps.test))
    if len(solution) < len(steps.bound):
        raise Unsupported("depends_on does not tell the alternatives apart")
    return Branch((), test, sym.substitute(steps.item, solution))


def _extract_control(evaluator: Evaluator, packets: Value, message: SymTuple) -> Value:
    """Return the control information of the copy to TO, an arbitrary destination of the new message.

    For `[Packet(me, d, message, sent[d - 1]) for d in message.dests]`, solving "d is TO" for d gives `sent(TO)`. That
    each destination gets exactly one copy, and nobody else gets any, becomes a proof obligation.
    """
    # `cases` has a pair per branch: the condition that it has the copy to TO, and that copy's control information.
    text, cases = "send transmits one copy of the message to each destination", list[tuple[Term, Value]]()
    for bound, test, item, _ in sym.branches(packets):
        if not sym.is_a(item, Packet):
            raise Unsupported(f"send transmits {sym.describe(item)}")
        sender, to, copy, control = item.items
        # The formulas compare with `==`, which would take True for the process 1, or a plain tuple for the Message.
        if are_confusable(sym.tuple_of(sender, to, copy), sym.tuple_of(RANK(ME), RANK(TO), message)):
            raise Unsupported("a packet has a process or a message of another type")
        dests = sym.field_of(message, "dests")
        is_copy = smt.and_(sym.equal(sender, RANK(ME)), sym.contains(dests, to), sym.equal(copy, message))
        evaluator.require(smt.implies(test, is_copy), text)
        # Find the values of the loop variables that give the copy to TO. Exactly one branch must have it.
        solution, is_for_to = smt.solve(bound, smt.and_(test, sym.equal(to, RANK(TO))))
        if len(solution) < len(bound):
            raise Unsupported("the packets are not made by one loop over the destinations")
        evaluator.require(smt.not_(smt.and_(is_for_to, smt.or_(*(other for other, _ in cases)))), text)
        cases.append((is_for_to, sym.substitute(control, solution)))
    evaluator.require(smt.implies(DEST(ME, NUMBER, TO), smt.or_(*(is_for_to for is_for_to, _ in cases))), text)
    return sym.merge_cases(cases) if cases else None
