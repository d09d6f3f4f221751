"""Translates the methods of a model, and infers the types of its state and control information.

The inference starts from the initial state, and translates all methods again until no step gives a new type.
"""

import ast
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from types import MethodType

from precede.checker.core.model_hooks import find_hooks
from precede.checker.core.properties import UserProperty
from precede.checker.prover.trusted.symexec.errors import first_with_others, locate_errors, source_location
from precede.models import Model, Packet, Signal, Step
from . import calls, expressions, operators, statements
from . import syntax as tla
from .attributes import to_static
from .containers import Containers, DictOrderMatters
from .context import Context, Outcome, fold_exits
from .datatypes import INT, MAX_ROUNDS, MESSAGE, NEVER, NONE, UNBOUNDED_NESTING, Type, join, join_all, set_type
from .functions import bind_arguments, create_operator, open_operator, read_function
from .properties import ModelTypes, translate_properties
from .syntax import Name, Operator
from .values import Unreachable, Untranslatable, Value, build_collection, narrow, refuse_on_failure, require_data

MAX_TYPE_SIZE = 2000


@dataclass(frozen=True)
class Algorithm:
    """A model in TLA+."""

    operators: Mapping[str, Operator]
    """By the name of the method. That of `start` gives a state, that of `send` and the like a set of steps."""
    state: Type
    has_mixed_headers: bool
    """Whether control information may be of types that TLC refuses to compare, such as a number and a text."""
    keeps_dict_order: bool
    is_coarser: bool
    """Whether Python may tell states apart that are equal in TLA+."""
    properties: Sequence[Operator]
    """The formulas for the user's properties. They refer to the variables and the actions of `system`."""


class Translator(Context):
    """A context that can translate all kinds of syntax."""

    def evaluate(self, node: ast.expr) -> Value:
        """Translate an expression."""
        return expressions.evaluate(self, node)

    def execute(self, block: Sequence[ast.stmt]) -> Outcome:
        """Translate statements."""
        return statements.execute(self, block)

    def call(self, callee: Value, args: Sequence[Value], keywords: Mapping[str, Value] | None = None) -> Value:
        """Translate a call."""
        return calls.call(self, callee, args, keywords or {})


def translate_model(model: Model, constants: Sequence[str] = (), properties: Sequence[UserProperty] = ()) -> Algorithm:
    """Translate a model and properties, with dicts as functions unless their order matters. Raises Unsupported.

    The numeric parameters in `constants` appear by name, and all others by value.
    """
    with locate_errors(source_location(model.start)), refuse_on_failure():
        if _defines(model, "joint"):
            error = Untranslatable("a generated module has no joint steps", "use `precede check`")
            raise error.at(source_location(model.joint))
        if model.semantic and not model.direct:
            raise Untranslatable("a generated module has semantic order only for a direct model", "use `precede check`")
        try:
            return _Inference(model, Containers(keeps_dict_order=False), constants).run(properties)
        except DictOrderMatters:
            return _Inference(model, Containers(keeps_dict_order=True), constants).run(properties)


def _defines(model: Model, method: str) -> bool:
    return method in vars(model) or getattr(type(model), method, None) is not getattr(Model, method, None)


def _get_field_type(type_: Type, cls: type, name: str) -> Type:
    return join_all(one.parts[one.names.index(name)] for one in type_.alternatives if one.cls is cls)


class _Inference:
    """The types that are known so far, and the operators for them."""

    def __init__(self, model: Model, containers: Containers, constants: Sequence[str]) -> None:
        self.model, self.context = model, Translator(containers)
        self.context.constants = {(id(model), name) for name in constants}
        self.state = self.control = self.signal = NEVER
        self.operators: dict[str, Operator] = {}

    def run(self, properties: Sequence[UserProperty]) -> Algorithm:
        """Translate until the types are stable."""
        context = self.context
        for _ in range(MAX_ROUNDS):
            types = self.state, self.control, self.signal
            parts = [part for type_ in types for part in type_.walk()]
            if len(parts) > MAX_TYPE_SIZE:
                break
            self._translate_steps()
            if types == (self.state, self.control, self.signal):
                if context.errors:
                    raise first_with_others(context.errors)
                self._require_stored_order(parts)
                formulas = self._translate_properties(properties)
                self._translate_facts()
                is_coarser = any(type_.is_mutable for type_ in types)
                is_mixed = any(part.without_none.kind == "union" for part in parts)
                keeps_dict_order = context.containers.keeps_dict_order
                return Algorithm(self.operators, self.state, is_mixed, keeps_dict_order, is_coarser, formulas)
        raise Untranslatable(f"{UNBOUNDED_NESTING} in the state or the packets", "refer to a message by its id")

    def _require_stored_order(self, parts: Sequence[Type]) -> None:
        for order in sorted(part.order for part in parts if part.kind == "sequence"):
            self.context.require_order(order)
            if order == "set":
                raise Untranslatable("a list or tuple is stored in the order of a set", "store the set, or sorted(...)")

    @property
    def _packet(self) -> Type:
        return Type("record", (INT, INT, MESSAGE, self.control), Packet, Packet._fields)

    @property
    def _signal(self) -> Type:
        return Type("record", (INT, INT, self.signal), Signal, Signal._fields)

    def _translate_properties(self, properties: Sequence[UserProperty]) -> list[Operator]:
        # A direct model takes steps by itself only under semantic order.
        methods = self.operators if self.model.semantic or not self.model.direct else ()
        types = ModelTypes(self.state, self._packet, self._signal, methods)
        return translate_properties(self.context, self.model, types, properties)

    def _translate_steps(self) -> None:
        self.context.errors, self.context.summaries = [], {}
        self.state = join(self.state, self._translate("start", "InitialState", [INT], require_data))
        if self.state == NEVER:
            raise first_with_others(self.context.errors)
        self._translate_handler("send", MESSAGE)
        self._translate_handler("receive", self._packet)
        if self.signal != NEVER:
            self._translate_handler("signal", self._signal)
        if _defines(self.model, "internal"):
            self._translate_handler("internal")
        if "optional" in find_hooks(self.model):
            self._translate_handler("optional")

    def _translate_handler(self, method: str, *event: Type) -> None:
        step = self._translate(method, f"On{method.title()}", [self.state, *event], self._to_steps).item
        packets = _get_field_type(step, Step, "packets").item
        # A helper often gives "the new state or None". Types do not follow the test for that, so None is dropped.
        self.state = join(self.state, _get_field_type(step, Step, "state").without_none)
        self.control = join(self.control, _get_field_type(packets, Packet, "control"))
        self.signal = join(self.signal, _get_field_type(packets, Signal, "control"))

    def _translate_facts(self) -> None:
        """Add the operators for Minimality, if the model states facts that can be translated."""
        methods = {"state_facts": ("FactsOfState", self.state), "packet_facts": ("FactsOfPacket", self._packet)}
        if not self.model.direct or not all(_defines(self.model, method) for method in methods):
            return
        without_facts = dict(self.operators)
        for method, (title, argument) in methods.items():
            self._translate(method, title, [argument], partial(operators.to_set, self.context))
        if self.context.errors:
            self.operators = without_facts

    def _translate(self, method: str, title: str, types: Sequence[Type], convert: Callable[[Value], Value]) -> Type:
        """Define the operator of a method, whose result is converted, and return the type of its value."""
        context, function = self.context, getattr(self.model, method)
        args = [to_static(function.__self__)] if isinstance(function, MethodType) else []
        args += [Value(Name("argument"), type_) for type_ in types]
        if method == "start":
            args.append(Value(tla.PROCESSES, INT))
        with locate_errors(source_location(function)), refuse_on_failure():
            if not operators.is_written(written := getattr(function, "__func__", function)):
                raise Untranslatable(f"{method} is no plain function", "define it with `def`")
            callee = read_function(written)
            self.operators[method] = operator = create_operator(callee, title)
            arguments = bind_arguments(context, callee, args, {})
            with open_operator(context, operator, callee, arguments, captured={}) as (outcome, _):
                try:
                    result = fold_exits(outcome, lambda way: convert(way.value))
                except Unreachable:
                    result = Value(tla.EMPTY_SET, NEVER)
                    is_called = method != "receive" or self.control != NEVER
                    if is_called and not context.errors:
                        what = f"the translation finds no way to return from {method}"
                        context.errors.append(Untranslatable(what, "run `precede check`").at(source_location(function)))
                operator.body, errors = tla.let(context.definitions, result.expr), context.errors
        context.errors += errors
        return result.type

    def _to_steps(self, result: Value) -> Value:
        """Convert None, a step or several steps to a set."""
        if result.type == NONE:
            return build_collection(set, [])
        steps = narrow(result, lambda type_: type_ != NONE, "a result")
        if _get_field_type(steps.type, Step, "state") == NONE:
            self.state = join(self.state, NONE)
        if any(type_.cls is Step for type_ in steps.type.alternatives):
            kinds = (type_ if type_.cls is Step else type_.item for type_ in steps.type.alternatives)
            expr = tla.set_of([steps.expr]) if result.type.cls is Step else tla.call("StepsOf", steps.expr)
            return Value(expr, set_type(join_all(kinds)))
        members = operators.to_set(self.context, steps)
        return members if steps.type == result.type else replace(members, expr=tla.call("StepsOf", steps.expr))
