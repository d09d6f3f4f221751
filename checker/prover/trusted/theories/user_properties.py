"""Translates statements written in Python into conjuncts: a user's properties and hints, and Minimality.

A property such as the following is executed symbolically, like the model's methods. The result is a formula about any
one process, which the proof must then show to be invariant.

    def counts_messages(state, past):
        return sum(state.V) == len(past.sent)

The argument `past` is the causal past. No model stores it, so `PastArgument` builds it from the functions of
base/axioms.py. A property may use these parts of it:

- `sent`: its messages, each as a `Sent`, which also has the `past` of that message's send;
- `to(d)` and `delivered_at(d)`: those that are addressed to d, and those that are known to be delivered there;
- `count_from(k)` and `count_from(k, d)`: the number of messages of k, and of those to d;
- `delivered`: all known deliveries, as pairs ((k, t), d);
- `required()`: the facts that causal order requires a holder of this past to keep.

Minimality says that each state and each copy stores exactly the required facts. The fact ((k, t), d) says that k.t must
still reach d.
"""

import ast
from collections.abc import Callable, Iterable

from precede.checker.core.causal_past import Sent
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_functions import unwrap_partial
from precede.models import Model, Signal
from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import DEST, INT, PROCESS, RANK, Term
from ..symexec import values as sym
from ..symexec.encoding.shapes import arbitrary_value
from ..symexec.errors import UnprovableProperty, Unsupported, locate_errors, source_location
from ..symexec.evaluator import Evaluator, Extension, Proceed
from ..symexec.interpreter import Interpreter
from ..symexec.operations.iteration import to_set
from ..symexec.translation import model_interface
from ..symexec.translation.algorithm import SymbolicAlgorithm
from ..symexec.translation.bookkeeping import continuing
from ..symexec.translation.handlers import SymbolicProtocol
from ..symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, SIGNAL, STATE, TO, symbolic_packet
from ..symexec.values import Branch, SymCollection, SymTuple, Value
from ..symexec.values.constants import to_symbolic
from ..symexec.values.scopes import BoundMethod
from .base.axioms import CLOCK, COPY_PAST, COUNT_TO, STATE_PAST, required_on_copy, within
from .theory import REQUIRED, Conjunct

PASTS = {STATE: STATE_PAST, CONTROL: COPY_PAST}
"""For each holder its past, as functions: `known(k)` counts the messages of k in it, `seen(k, d)` those known to d."""
PARAMETERS = frozenset({"model", "process", "state", "packet", "past"})
"""The parameters that a provable property may have."""
LEAVE_OUT = (
    "a proof covers only properties of one process's state, or of one packet. Repeat the command without this one, "
    "and give it to `precede check --property`"
)


class Past:
    """The type tag of a symbolic past, a tuple that begins with the number of messages of each process.

    In `PastArgument`, its holder follows. The past of an earlier message, as in `sent.past`, has None there. Only its
    messages are translated, and not its deliveries, so it offers only `sent`, `to` and `count_from`.
    """


DELIVERIES = sym.Opaque("the past of a message")
"""A third item for such a past. Comparing or hashing it is refused, since the result would depend on the deliveries."""


def facts_where(test: Callable[[Term, Term, Term], Term]) -> SymCollection:
    """Return the symbolic set of all ((k, t), d) that satisfy a test."""
    k, t, d = smt.fresh(PROCESS), smt.fresh(INT), smt.fresh(PROCESS)
    fact = sym.tuple_of(sym.tuple_of(RANK(k), t), RANK(d))
    return SymCollection(frozenset, (Branch((k, t, d), test(k, t, d), fact),))


def _count_messages(counts: Value, arguments: list[Value]) -> Term:
    """Translate `past.count_from(*arguments)`, for a past that has `counts[k]` messages of each process k.

    It becomes a counter of the theory. Z3 cannot relate `len` of a set of messages to those.
    """
    numbers = [sym.to_int(argument) for argument in arguments]
    sender, *destination = map(smt.process_of, numbers)
    count = COUNT_TO(sender, counts.at(sender), *destination) if destination else counts.at(sender)
    are_processes = (within(number, smt.PROCESS_COUNT) for number in numbers if not number.applies(RANK))
    return smt.ite(smt.and_(*are_processes), count, smt.ZERO)


class PastArgument(Extension):
    """Lets the symbolic evaluator use the `past` argument of a property."""

    def past(self, holder: str) -> SymTuple:
        """Return the symbolic past of a state, or of a copy."""
        return SymTuple(Past, (sym.vector(tuple, PASTS[holder].known), holder))

    def on_evaluate_node(self, proceed: Proceed[Value], node: ast.expr) -> Value:
        """Evaluate an expression. If it is the past of an earlier message, mark its deliveries as untranslated."""
        match value := proceed(node):
            case SymTuple(items=(counts, None, *_)) if value.kind is Past:  # it has no holder
                return SymTuple(Past, (counts, None, DELIVERIES))
        return value

    def on_attribute(self, proceed: Proceed[Value], owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""
        if not sym.is_a(owner, Past):
            return proceed(owner, name)
        counts, holder, *_ = owner.items
        if name == "sent":  # the set of a Sent for each k and t with 1 <= t <= counts[k]
            k, t = smt.fresh(PROCESS), smt.fresh(INT)
            before = SymTuple(Past, (sym.vector(tuple, lambda q: CLOCK(k, t, q)), None))
            # A Sent has its message, its past, the event on which it depends, and the count of sends before a restart.
            sent = SymTuple(Sent, (model_interface.symbolic_message(k, t), before, None, smt.ZERO))
            return SymCollection(frozenset, (Branch((k, t), within(t, counts.at(k)), sent),), distinct=True)
        if holder and name == "delivered":
            return facts_where(lambda k, t, d: smt.and_(DEST(k, t, d), within(t, PASTS[holder].seen(k, d))))
        if name in ("to", "count_from") or (holder and name in ("delivered_at", "required")):
            return BoundMethod(name, owner)
        raise Unsupported(f"{name} of this past is read")

    def on_call_method(
        self, proceed: Proceed[Value], value: Value, name: str, args: list[Value], keywords: dict[str, Value]
    ) -> Value:
        """Evaluate `value.name(*args, **keywords)`."""
        if not sym.is_a(value, Past) or keywords:
            return proceed(value, name, args, keywords)
        counts, holder, *_ = value.items
        match name, args:
            case "count_from", [_] | [_, _]:
                return _count_messages(counts, args)
            case "required", []:
                return facts_where(PASTS[holder].required)
            case "to" | "delivered_at", [destination]:
                addressed = facts_where(lambda k, t, d: smt.and_(DEST(k, t, d), within(t, counts.at(k))))
                facts = addressed if name == "to" else self.evaluator.attribute(value, "delivered")
                # The set of all (k, t) for which `facts` has ((k, t), destination).
                matches = sym.filter_branches(facts, lambda fact: sym.equal(sym.value_of(fact), destination))
                return SymCollection(frozenset, tuple(fact._replace(item=sym.key_of(fact.item)) for fact in matches))
        return proceed(value, name, args, keywords)


def _build_conjunct(evaluator: Evaluator, holder: str, formula: Term, text: str) -> Conjunct:
    """Return the conjunct "the formula is true, and the code that it came from raises no error".

    The evaluator has collected the conditions for the latter as `obligations`. All free variables that do not name the
    holder are quantified.
    """
    whole = smt.and_(formula, *(obligation.formula for obligation in evaluator.obligations))
    return Conjunct(holder, smt.forall([x for x in whole.free if x not in (ME, SENDER, NUMBER, TO)], whole), text)


def find_unprovable(properties: Iterable[str | UserProperty]) -> UnprovableProperty | None:
    """Return the refusal of the first property that is about neither one process's state nor one packet, if any."""
    for item in properties:
        if not isinstance(item, str) and not (item.kind in ("state", "packet") and item.needs <= PARAMETERS):
            error = UnprovableProperty(f"{item.name} is a {item.kind} property", LEAVE_OUT)
            error.place = source_location(unwrap_partial(item.function)[0])
            return error
    return None


def translate_property(
    user_property: UserProperty,
    model: Model,
    algorithm: SymbolicAlgorithm | SymbolicProtocol,
    pasts: PastArgument | None = None,
) -> Conjunct:
    """Translate a property of states or of packets into a conjunct. Raises Unsupported.

    `algorithm` is the model as formulas. A theory that describes pasts in another way passes its own `pasts`.
    """
    if unprovable := find_unprovable([user_property]):
        raise unprovable
    holder = STATE if user_property.kind == "state" else CONTROL
    pasts = pasts or PastArgument()
    evaluator = Interpreter(algorithm.translation, [pasts])
    # A symbolic value for each parameter that a property may have. `needs` names those that it has.
    inputs = {
        "model": model, "process": RANK(ME), "state": arbitrary_value(algorithm.state, STATE),
        "packet": symbolic_packet(algorithm.control, TO), "past": pasts.past(holder),
    }  # fmt: skip
    function, _, _ = unwrap_partial(user_property.function)
    # Errors get the property's file and line, and its code is held to the same checks as the model's (`continuing`).
    with locate_errors(source_location(function)), continuing(algorithm.translation):
        if holder == CONTROL:
            _require_no_relays(algorithm)
        answer = _call_property(evaluator, user_property, inputs)
        returned = sym.without_none(answer)  # a Maybe can be None, which is false
        if not sym.is_boolean(returned):
            raise Unsupported(f"{user_property.name} may return {sym.describe(answer)}")
        return _build_conjunct(evaluator, holder, sym.to_bool(answer), user_property.name)


def holds_of_all_signals(user_property: UserProperty, model: Model, protocol: SymbolicProtocol) -> bool:
    """Return whether a property of packets is provably true of every signal, whatever numbers the signal carries.

    That is so if it begins with a test of the packet's type, for example. No invariant is used.
    """
    for shape in protocol.signals:  # the type of each kind of signal
        evaluator = Interpreter(protocol.translation, [pasts := PastArgument()])
        signal = SymTuple(Signal, (RANK(SENDER), RANK(TO), arbitrary_value(shape, SIGNAL)))
        inputs = {"model": model, "packet": signal, "past": pasts.past(CONTROL)}
        try:
            with continuing(protocol.translation):
                answer = _call_property(evaluator, user_property, inputs)
            formula = _build_conjunct(evaluator, SIGNAL, sym.to_bool(answer), user_property.name).formula
        except Unsupported:
            return False
        if not is_valid(formula):
            return False
    return True


def _call_property(evaluator: Evaluator, user_property: UserProperty, inputs: dict[str, Value]) -> Value:
    function, args, keywords = unwrap_partial(user_property.function)
    arguments = {name: to_symbolic(value) for name, value in keywords.items()}
    arguments |= {name: inputs[name] for name in user_property.needs}
    return evaluator.call(function, list(map(to_symbolic, args)), arguments)


def minimality_conjuncts(model: Model, algorithm: SymbolicAlgorithm | SymbolicProtocol) -> list[Conjunct]:
    """Return the conjuncts "states and copies assert exactly the required facts". Raises Unsupported.

    The model's methods `state_facts` and `packet_facts` say which facts its metadata stands for, or asserts.
    """
    conjuncts = []
    for holder, name, argument, required in (
        (STATE, "state_facts", arbitrary_value(algorithm.state, STATE), STATE_PAST.required),
        (CONTROL, "packet_facts", symbolic_packet(algorithm.control, TO), required_on_copy),
    ):
        with locate_errors(source_location(getattr(model, name))), continuing(algorithm.translation):
            _require_no_relays(algorithm)
            evaluator = Interpreter(algorithm.translation, [PastArgument()])
            asserted = to_set(evaluator, evaluator.call(evaluator.attribute(model, name), [argument], {}))
            is_exact = sym.equal(asserted, facts_where(required))
            conjuncts.append(_build_conjunct(evaluator, holder, is_exact, f"{name} are the {REQUIRED} facts"))
    return conjuncts


def _require_no_relays(algorithm: SymbolicAlgorithm | SymbolicProtocol) -> None:
    # The symbolic packet comes from its message's sender, so the property would not be proved of a relay's packets.
    if isinstance(algorithm, SymbolicProtocol) and algorithm.relays:
        raise Unsupported("a property is about packets, and the model relays them")
