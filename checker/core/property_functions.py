"""Inspects a property that is a Python function, and wraps it for the checker.

Its parameter names determine its *property kind*: `def small(packet): ...` is called for each packet, and
`def grows(before, after): ...` for each step. The wrappers report its errors, give it copies of mutable values, and
test it for a dependence on the order of sets. `spec` is the property's name, for error messages.
"""

from collections.abc import Callable
from functools import partial
from itertools import count
from typing import Any

from precede.checker.imports.scope import Scope, job_scopes
from precede.checker.support.errors import PropertyError, SpecificationError
from precede.checker.support.notebook_cells import name_source
from precede.models import Signal
from precede.models.introspection import read_signature
from .loading.prints import redirect_stdout_to_stderr
from .loading.user_code import calls_user_code, error_line, format_exception, raise_if_stop
from .model_calls.set_order import DEPENDS_ON_ORDER, MAX_CACHED, REBUILT, REVERSED, UNCHANGED, SetOrder, orders_to_try
from .model_calls.snapshots import copy_each
from .model_calls.values import copy_value, is_plain, type_with_article

PARAMETERS_BY_KIND = {
    "state": ("model", "process", "state", "past"),
    "packet": ("model", "packet", "past"),
    "step": ("model", "process", "before", "event", "after", "past"),
    "global": ("model", "states", "deliveries", "pasts"),
    "final-state": ("model", "final_states", "deliveries", "pasts"),
}
"""The parameter names that a property function of each kind may use."""
ALL_STATES = frozenset({"states", "final_states"})
"""The parameters whose value is a tuple with the state of each process."""
MODEL_VALUES = frozenset({"state", *ALL_STATES, "packet", "before", "event", "after"})
"""The parameters whose values come from the model, and so may be mutable or hold sets."""
SIGNAL_ADVICE = "; its `packet` was a signal, which `isinstance(packet, Signal)` tells from a message"


def infer_kind(spec: str, function: Callable[..., Any]) -> tuple[str, frozenset[str]]:
    """Infer the kind of a property from its parameter names; also return the parameters to pass."""
    inner, args, keywords = unwrap_partial(function)
    try:
        signature = read_signature(partial(inner, *args, **keywords))
    except ValueError:
        raise SpecificationError(f"{spec}: the partial binds arguments that its function does not take") from None
    parameters = [p for p in signature.parameters.values() if p.name not in keywords]
    non_keyword = {p.name for p in parameters if p.kind in (p.POSITIONAL_ONLY, p.VAR_POSITIONAL, p.VAR_KEYWORD)}
    known = {name for names in PARAMETERS_BY_KIND.values() for name in names}
    unknown = sorted(non_keyword | {p.name for p in parameters if p.default is p.empty and p.name not in known})
    forms = "; ".join(f"{kind}: {', '.join(names)}" for kind, names in PARAMETERS_BY_KIND.items())
    advice = f"choose all parameters from one of these lists ({forms})"
    if unknown:
        raise SpecificationError(f"{spec} asks for {unknown[0]!r}: {advice}")
    needs = frozenset(p.name for p in parameters if p.name in known)
    kind = "packet" if "packet" in needs else "state"
    if needs & {"before", "event", "after"}:
        kind = "step"
    if needs & {"states", "deliveries", "pasts"}:
        kind = "global"
    if "final_states" in needs:
        kind = "final-state"
    if not needs or not needs <= set(PARAMETERS_BY_KIND[kind]):
        mixed = f"mixes {', '.join(sorted(needs))}" if needs else "asks for nothing"
        raise SpecificationError(f"{spec} {mixed}: {advice}")
    return kind, needs


def unwrap_partial(function: Any) -> tuple[Any, tuple[Any, ...], dict[str, Any]]:
    """Return the function inside any `functools.partial`, with the positional and keyword arguments bound to it."""
    if type(function) is not partial:
        return function, (), {}
    inner, args, keywords = unwrap_partial(function.func)
    return inner, (*args, *function.args), keywords | function.keywords


def guard_function(spec: str, function: Callable[..., Any]) -> Callable[..., bool]:
    """Return a user's function as a predicate that gets copies of mutable values, and raises only PropertyError."""
    return _test_set_orders(spec, _pass_copies(wrap_with_error_checks(spec, function)))


def wrap_with_error_checks(spec: str, function: Callable[..., Any]) -> Callable[..., bool]:
    """Wrap a property so that it raises PropertyError if it fails, or returns anything but a bool."""
    file = unwrap_partial(function)[0].__code__.co_filename
    scope = next(reversed(job_scopes.get() or ()), None)

    @calls_user_code
    def evaluate(**values: Any) -> bool:
        try:
            with redirect_stdout_to_stderr():
                if scope is None or scope is Scope.current:
                    result = function(**values)
                else:
                    with scope:
                        result = function(**values)
        except BaseException as error:
            raise_if_stop(error)
            line = error_line(error, file)
            place = f"{name_source(file)}, line {line}"
            raise PropertyError(
                f"property {spec} raised {format_exception(error)} ({place}){_advise(values)}"
            ) from error
        if not isinstance(result, bool):
            returned = type_with_article(result)
            raise PropertyError(
                f"property {spec} returned {returned}: let every path return True or False{_advise(values)}"
            )
        return result

    return evaluate


def _advise(values: dict[str, Any]) -> str:
    """Return the end of the message for a property that has failed with these arguments."""
    return SIGNAL_ADVICE if isinstance(values.get("packet"), Signal) else ""


def _pass_copies(predicate: Callable[..., bool]) -> Callable[..., bool]:
    """Wrap a property so that it cannot change a state or packet, as even reading a defaultdict would."""
    # Recent values that needed no copy, by address. Holding them keeps their addresses taken.
    immutable: dict[int, Any] = {}

    def evaluate(**values: Any) -> bool:
        for name in MODEL_VALUES.intersection(values):
            if id(value := values[name]) in immutable:
                continue
            if not is_plain(value):
                values[name] = copy_each(value) if name in ALL_STATES else copy_value(value)
            if values[name] is value:
                if len(immutable) >= MAX_CACHED:
                    immutable.clear()
                immutable[id(value)] = value
        return predicate(**values)

    return evaluate


def _test_set_orders(spec: str, predicate: Callable[..., bool]) -> Callable[..., bool]:
    """Wrap a property so that it raises PropertyError if it depends on the order of a set in a state or packet."""
    call_numbers = count(1)

    def repeat(values: dict[str, Any], order: SetOrder) -> bool | None:
        try:
            return predicate(**{name: order.apply(v) if name in MODEL_VALUES else v for name, v in values.items()})
        except PropertyError:
            return None

    def tested(**values: Any) -> bool:
        holds = predicate(**values)
        # `apply` returns a copy whose sets iterate in another order, or the value itself if it has no sets.
        if all(REVERSED.apply(v) is v for name, v in values.items() if name in MODEL_VALUES):
            return holds
        if all(repeat(values, order) == holds for order in orders_to_try(next(call_numbers))):
            return holds
        # Another order gives another verdict. The order is to blame if mere copying keeps the verdict, or if two plain
        # sets that were built in opposite orders disagree too.
        one_way, other_way = REBUILT
        if repeat(values, UNCHANGED) == holds or repeat(values, one_way) != repeat(values, other_way):
            raise PropertyError(f"property {spec} {DEPENDS_ON_ORDER}")
        return holds

    return tested
