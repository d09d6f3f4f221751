"""Takes a recursive call out of the step that makes it, and turns its iterations into steps that may repeat.

    last, signals = acknowledge(state.acknowledged, limit)
    return Step(State(last, limit), signals, ...)

As a step of its own, an iteration needs a field of the state for each argument that changes. Here it is the field in
which the method stores the result, and the iterations come after the step. If the method changes the result before it
stores it, but took the argument straight from a field, then that field serves, and they come before the step.

The SMT functions with the role ARGUMENT stand for the changing arguments (see `recursion_summary`).
"""

from functools import partial

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import DEST, Symbol, Term
from .. import values as sym
from ..encoding import shapes
from ..encoding.cells import definitions_of, ignore_obligation, to_cells
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..translation.handlers import Handler, Move, SymbolicProtocol
from ..translation.methods import create_evaluator
from ..translation.model_interface import CONTROL, ME, SIGNAL, STATE
from .loop_variables import symbols_in
from .recursion_summary import CallSite, result_symbols

RECURSION_AFTER, RECURSION_BEFORE = "the recursion after a step", "the recursion before a step"
"""The names of the handlers whose moves are iterations."""


def build_iteration_handler(
    protocol: SymbolicProtocol, site: CallSite, move: Move, shape: shapes.Shape, caller: Evaluator, inner: Evaluator
) -> tuple[Handler, Evaluator]:
    """Return a handler with one move per iteration, and the evaluator with its obligations. Raises Unsupported.

    `shape` is that of the state. `caller` has executed the method whose `move` makes the call, and `inner` the
    recursive function.
    """
    recursion = site.recursion
    # The state after the move. Its obligations are dropped here; `translate_protocol` collects them later.
    after = definitions_of(to_cells(shape, move.state, STATE, ignore_obligation))
    # `fields` says where each argument is kept, and `readable` has the other functions that an iteration may read.
    if (fields := find_result_fields(site, move, after)) is not None:
        # Python has run the function on the state before the move. So iterations after the move may read only the
        # functions that it leaves unchanged.
        name, readable = RECURSION_AFTER, {symbol for symbol, value in after.items() if value is symbol.at_axes()}
    else:
        fields = find_argument_fields(site, move, head_constraints(caller), set(after))
        name, readable = RECURSION_BEFORE, after.keys() - fields.values()
    # The variables of the calling step that occur in the arguments, such as the sender of its packet.
    of_caller = {x for term in sym.terms_of(sym.tuple_of(*recursion.args)) for x in term.free} - {ME}
    in_state = partial(_restate_in_state, fields=fields, readable=readable, of_caller=of_caller)

    handler = Handler(name, None, inner.location)
    # An iteration becomes a move that stores its new arguments in their fields, and keeps the rest of the state.
    for iteration in recursion.iterations:
        arguments, signals = (sym.map_terms(part, in_state) for part in (iteration.arguments, iteration.signals))
        changes = {fields[symbol]: value for symbol, value in recursion.define_arguments(arguments).items()}
        state = sym.map_terms(shapes.arbitrary_value(shape, STATE), partial(smt.expand, definitions=changes))
        handler.moves.append(Move(iteration.bound, in_state(iteration.test), state, signals))
    # The obligations of the function, and its choices of queue heads, must speak of the state too.
    evaluator = create_evaluator(protocol, inner.location)
    evaluator.obligations = [one._replace(formula=in_state(one.formula)) for one in inner.obligations]
    assert inner.head_choices and evaluator.head_choices
    for key, choice in inner.head_choices.made.items():
        branch = choice.branch._replace(test=in_state(choice.branch.test))
        evaluator.head_choices.made[key] = choice._replace(formula=in_state(choice.formula), branch=branch)
    return handler, evaluator


def find_result_fields(site: CallSite, move: Move, after: dict[Symbol, Term]) -> dict[Symbol, Symbol] | None:
    """Find the fields of the state in which the move stores the results of the call, for iterations after the step.

    Returns the function of the state for each ARGUMENT function: in the example of the module, `state.acknowledged`.
    Returns None unless each result is stored unchanged, in exactly one field of its own, and is used nowhere else.
    `after` defines the functions of the state after the move.
    """
    fields: dict[Symbol, Symbol] = {}
    # The keys of the two dicts pair up: the function for a changing argument, and that for its value in the result.
    for argument, result in zip(site.recursion.define_arguments(site.args), site.unchanged, strict=True):
        readers = [symbol for symbol, value in after.items() if result in value.symbols]
        if len(readers) != 1:
            return None
        (stored,) = readers
        # The field must have the type of the argument, and hold no other one.
        if stored.takes != argument.takes or stored.sort != argument.sort or stored in fields.values():
            return None
        # The field must hold the result if the call is made, and may not depend on it otherwise.
        expected = smt.ite(site.called, result(site.alternative, *argument.axes), site.without_call(after[stored]))
        if not is_valid(smt.eq(after[stored], expected)):
            return None
        fields[argument] = stored
    return None if result_symbols(site.packets, move.delivered) else fields


def find_argument_fields(site: CallSite, move: Move, heads: list[Term], state: set[Symbol]) -> dict[Symbol, Symbol]:
    """Find the fields of the state from which the call takes its arguments, for iterations before the step.

    Returns the function of the `state` for each ARGUMENT function. Raises Unsupported unless the call is always made,
    and each changing argument is a field of its own. Apart from the call, neither the move nor the formulas that choose
    the first entries of its queues (`heads`) may read these fields: the iterations before it change them.
    """
    given = site.recursion.define_arguments(site.args)
    # An argument is a field if it is a function of the state (`data`), applied to exactly its own parameters.
    fields = {
        symbol: value.data for symbol, value in given.items() if value.data in state and value.args == symbol.axes
    }
    read = symbols_in(sym.tuple_of(site.guard, move.state, site.packets, move.delivered, *heads))
    unread_fields = set(fields.values()) - read
    if site.called is not smt.TRUE or len(unread_fields) != len(given):
        raise Unsupported("the method changes both the arguments and the results of a recursive function")
    return fields


def _restate_in_state(term: Term, fields: dict[Symbol, Symbol], readable: set[Symbol], of_caller: set[Term]) -> Term:
    """Replace the arguments in a term of an iteration by the `fields` of the state that hold them.

    An iteration is a step of its own, without a packet or a message. So this raises Unsupported if the term reads
    those, a function of the state that is not `readable`, or one of the variables `of_caller`.
    """
    reads_input = any(symbol.role in (STATE, CONTROL, SIGNAL) or symbol == DEST for symbol in term.symbols - readable)
    if reads_input or not of_caller.isdisjoint(term.free):
        raise Unsupported("the recursive function reads a value that is not in the state")
    return smt.expand(term, {argument: stored.at_axes() for argument, stored in fields.items()})


def head_constraints(evaluator: Evaluator) -> list[Term]:
    """Return the formulas that define the first entries which the code has taken from queues (see `HeadChoices`)."""
    return evaluator.head_choices.constraints if evaluator.head_choices else []
