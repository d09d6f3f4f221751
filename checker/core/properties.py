"""Resolves the properties to check: built-in names, claims of papers, and user-defined Python functions.

A `spec` is the text by which the user names a property: "CausalOrder", "C-KS-L1" or "checks.py:small". The result is
the name of a built-in property, or else a `UserProperty`. `property_functions` inspects and wraps the function of one.
"""

import inspect
import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from itertools import count
from pathlib import Path
from typing import Any

from precede.checker.support.errors import PropertyError, SpecificationError, UsageError
from precede.models import Model, Packet, Signal
from precede.models.attribute_uses import is_built_in_class
from precede.models.catalog import CATALOG
from precede.models.references import split_file_reference
from precede.models.validation import suggest_property
from .claims import PAPER, find_claim, find_original, list_promises
from .external import NO_FAILURE, Body, ExternalProgram, ProgramState
from .loading.named_files import run_file
from .loading.user_code import format_names
from .property_functions import (
    guard_function,
    infer_kind,
    unwrap_partial,
    wrap_with_error_checks,
)
from .property_records import (
    CAUSAL_ORDER,
    DELIVERY,
    INTEGRITY,
    LOCAL_RECORDS,
    RECORDS,
    SEND_PROGRESS,
    SYNONYMS,
    Incidental,
)
from .property_records.record import Kind

BUILT_IN_PROPERTIES = tuple(RECORDS)
LOCAL_PROPERTIES = tuple(record.name for record in LOCAL_RECORDS)
"""The built-in properties that every search can check."""
GLOBAL_PROPERTIES = tuple(name for name in RECORDS if name not in LOCAL_PROPERTIES)
"""The built-in properties about all processes together. Only the state engine and single runs check them."""
LIVENESS = tuple(name for name, record in RECORDS.items() if record.kind is Kind.LIVENESS)
"""The properties that a quiescent state (only new sends are possible) or a fair cycle violates."""


@dataclass(frozen=True)
class UserProperty:
    """A property given as a Python predicate on a process state, a packet, a step or a global state.

    The predicate `judge` takes the parameters named in `needs` as keywords; it returns a bool or raises PropertyError.
    """

    name: str
    kind: str  # "state", "packet", "step", "global" or "final-state"
    needs: frozenset[str]
    judge: Callable[..., bool]
    for_each_past: bool = False
    """Whether to call it for each causal past even if `past` is not in `needs`: such a function counts its calls."""
    words: str | None = None
    """The first paragraph of the user's docstring, possibly empty; None for properties that precede defines."""
    function: Callable[..., Any] | None = None
    """The unwrapped function, which `precede prove` executes symbolically."""
    covers_signals: bool = False
    """Whether it is a user's property of packets, which must hold of signals too. Precede's own need not."""
    is_question: bool = False
    """Whether `judge` is the negation of `function`, so that a violation shows that the function can be true."""

    def is_false_of(self, values: Mapping[str, Any]) -> bool:
        """Evaluate the property with those of the arguments `values` that it needs."""
        return not self.judge(**{name: values[name] for name in self.needs})


def property_name(item: str | UserProperty) -> str:
    """Return the name of a built-in or user-defined property."""
    return item if isinstance(item, str) else item.name


def is_global(item: str | UserProperty) -> bool:
    """Return whether a property is about all processes together."""
    return item in GLOBAL_PROPERTIES if isinstance(item, str) else item.kind in ("global", "final-state")


def get_kind(item: str | UserProperty) -> Kind:
    """Return in which states a property must be true."""
    if isinstance(item, str):
        return RECORDS[item].kind
    return Kind.AT_QUIESCENCE if item.kind == "final-state" else Kind.INVARIANT


def depends_on_quiescence(item: str | UserProperty) -> bool:
    """Return whether a property may be false as long as the system can still move."""
    return get_kind(item) is not Kind.INVARIANT


def depends_on_delivery_order(item: str | UserProperty) -> bool:
    """Return whether a property distinguishes states that differ only in the order of a process's deliveries."""
    if isinstance(item, str):
        return is_global(item) and not RECORDS[item].needs.isdisjoint({"deliveries", "simultaneous"})
    return "deliveries" in item.needs


def require_local(properties: Sequence[str | UserProperty], who: str) -> None:
    """Raise UsageError if a property is global. `who` names the engine or option that cannot check it."""
    if refusal := explain_global_property(properties):
        raise UsageError(f"{who} {refusal}")


def explain_global_property(properties: Sequence[str | UserProperty]) -> str | None:
    """Return "cannot check ..." with advice for the first global property; None if all properties are local."""
    for item in filter(is_global, properties):
        why = "needs global states" if item == SEND_PROGRESS.name else "compares processes"
        if get_kind(item) is Kind.AT_QUIESCENCE:
            why = "is about the end of a run"
        return (
            f"cannot check {property_name(item)}, which {why}: plain `precede check` can; or "
            "name other properties with --property"
        )
    return None


def add_claim_statement(name: str, explanation: str) -> str:
    """Return the explanation of a violation, with the claim's statement appended if the property is a claim."""
    claim = find_claim(name)
    return explanation if claim is None else f'{explanation} ("{claim.statement}")'


def _find_claim(spec: str, model_name: str | None) -> UserProperty | None:
    """Return the paper's claim with the id `spec` as a property; None if there is none.

    Raises UsageError for a built-in model that the claim is not about.
    """
    claim = find_claim(spec)
    if claim is None:
        return None
    if model_name in CATALOG and model_name not in claim.models:
        subjects = ", ".join(claim.models)
        raise UsageError(f"--property {spec}: {claim.id} is a claim about {subjects}, not about {model_name}")
    kind, needs = infer_kind(claim.id, claim.judge)
    return UserProperty(claim.id, kind, needs, wrap_with_error_checks(claim.id, claim.judge), function=claim.judge)


NO_FAILURE_PROPERTY = UserProperty(NO_FAILURE, "state", frozenset({"state"}), lambda state: state.failure is None)
FAULT_PROPERTIES = (DELIVERY.name, INTEGRITY.name)
"""The properties that faults endanger in any algorithm. With faults they are checked by default."""


def select_properties(
    specs: Sequence[str | Callable[..., bool]],
    model: Model,
    name: str | None = None,
    *,
    faulty: bool = False,
    beside: Sequence[str | UserProperty] = (),
) -> tuple[str | UserProperty, ...]:
    """Resolve `specs`: built-in names, claim ids such as C-KS-L1, "paper", path/to/file.py:function, or functions.

    Without `specs`, return the model's `default_properties`, plus `FAULT_PROPERTIES` if `faulty`. `name` is the
    model's name. Results are keyed by name, so each property gets a unique one, also among those in `beside`. Raises
    UsageError (no such property) or SpecificationError (the object cannot be a property).
    """
    if not specs:
        endangered = [name for name in FAULT_PROPERTIES if faulty and name not in model.waives]
        return tuple(dict.fromkeys((*default_properties(model), *endangered)))
    if PAPER in specs:
        defaults = add_integrity(select_properties((), model, faulty=faulty), model)
        promised = (*map(property_name, defaults), *CATALOG[find_original(model)].claims, *list_promises(model))
        specs = [each for spec in specs for each in (promised if spec == PAPER else (spec,))]
    for_programs = {NO_FAILURE: NO_FAILURE_PROPERTY} if isinstance(model, ExternalProgram) else {}
    named = {
        spec: for_programs.get(spec) or _find_claim(spec, name) or _resolve_property(spec, model)
        for spec in specs
        if isinstance(spec, str)
    }
    by_name: dict[str, str | UserProperty] = {}
    for spec in specs:
        others = (*beside, *named.values(), *by_name.values())
        item = named[spec] if isinstance(spec, str) else _property_with_unique_name(spec, others)
        by_name.setdefault(property_name(item), item)
    chosen = tuple(by_name.values())
    return tuple(map(_adapt_to_program, chosen)) if isinstance(model, ExternalProgram) else chosen


def _property_with_unique_name(function: Callable[..., bool], others: Sequence[str | UserProperty]) -> UserProperty:
    for other in others:
        if isinstance(other, UserProperty) and other.function is function:
            return other
    inner = unwrap_partial(function)[0]
    base = str(getattr(function, "__name__", getattr(inner, "__name__", type(inner).__name__)))
    used = {*BUILT_IN_PROPERTIES, *map(property_name, others)}
    names = (base if number == 1 else f"{base}#{number}" for number in count(1))
    name = next(name for name in names if name not in used and not find_claim(name))
    return _make_user_property(name, base, function)


def _adapt_to_program(item: str | UserProperty) -> str | UserProperty:
    """Wrap a property so that it receives a program's states and packet bodies as decoded JSON."""
    if isinstance(item, str) or item is NO_FAILURE_PROPERTY:
        return item
    if item.words is None:
        raise UsageError(f"--property {item.name} is a claim about a built-in model, not about a program")
    return replace(item, judge=lambda **values: item.judge(**{k: decode_program_value(v) for k, v in values.items()}))


def decode_program_value(value: Any) -> Any:
    """Return a value as a property function receives it: a program's `state` or packet body is decoded from JSON.

    Raises PropertyError for a state that the program did not report.
    """
    if isinstance(value, ProgramState):
        if value.reported_state is None:
            raise PropertyError(
                'a property reads the state, but the program answered without "state": add it to every answer, also '
                "to that to init"
            )
        return json.loads(value.reported_state)
    if isinstance(value, Packet | Signal) and isinstance(value.control, Body):
        return value._replace(control=value.control.shown())
    return tuple(map(decode_program_value, value)) if type(value) is tuple else value


def default_properties(model: Model) -> tuple[str, ...]:
    """Return the properties that every job checks or proves of a model, unless the user names others.

    These are its `claims`, and CausalOrder. Only `claims` that the user wrote can leave out CausalOrder. Those of a
    built-in model such as `null` tell what its source promises, which is not the question that the user asks.
    Raises SpecificationError if `claims` is not a tuple of built-in properties.
    """
    claims, where = model.claims, f"{type(model).__name__}.claims"
    if not isinstance(claims, tuple) or not claims:
        raise SpecificationError(f"{where} is {claims!r}: give a tuple of names, such as ('CausalOrder', 'Delivery')")
    unknown = [claim for claim in claims if claim not in BUILT_IN_PROPERTIES]
    if unknown:
        raise SpecificationError(f"{where} names {unknown[0]!r}: the properties are {', '.join(BUILT_IN_PROPERTIES)}")
    claims = tuple(name for name in claims if name not in model.waives) or claims
    return claims if CAUSAL_ORDER.name in claims or _has_user_claims(model) else (CAUSAL_ORDER.name, *claims)


def add_integrity(properties: tuple[str | UserProperty, ...], model: Model) -> tuple[str | UserProperty, ...]:
    """Add Integrity to the default properties of a search, unless the model `waives` it.

    Every search tests each delivery for it anyway. Since it is `Incidental`, it makes none of them longer.
    """
    if INTEGRITY.name in (*properties, *model.waives):
        return properties
    return (*properties, Incidental(INTEGRITY.name))


def _has_user_claims(model: Model) -> bool:
    """Return whether the user wrote the `claims` of a model: in its class, in a base, or in the model that it wraps."""
    owner = next(base for base in type(model).__mro__ if "claims" in vars(base))
    if "claims" in vars(model) or not is_built_in_class(owner):
        return True
    inner = getattr(model, "inner", None)  # a wrapper copies the claims of this model
    return isinstance(inner, Model) and inner.claims == model.claims and _has_user_claims(inner)


def _resolve_property(spec: str, model: Model) -> str | UserProperty:
    if spec in BUILT_IN_PROPERTIES:
        return spec
    if in_file := split_file_reference(spec):
        return _load_from_file(spec, *in_file, model)
    near = suggest_property(spec, SYNONYMS)
    hint = f"did you mean {near}?" if near else f"choose one of {', '.join(BUILT_IN_PROPERTIES)}."
    raise UsageError(
        f"no property is called {spec!r}: {hint} A property of your own is given as path/to/file.py:function"
    )


def _load_from_file(spec: str, path: str, name: str, model: Model) -> UserProperty:
    module = run_file(Path(path), [model]).module
    functions = [n for n, v in vars(module).items() if inspect.isfunction(v) and v.__module__ == module.__name__]
    function = getattr(module, name, None) if name else None
    if function is None:
        near = get_close_matches(name, functions, 1, 0.5)
        hint = f" Did you mean {near[0]}?" if near else ""
        missing = f"{path} has no function {name!r}; its functions" if name else f"{path}: which function? It has"
        raise UsageError(f"{missing}: {format_names(functions)}.{hint}")
    return _make_user_property(spec, name, function, path)


def _make_user_property(spec: str, name: str, function: Callable[..., Any], path: str = "") -> UserProperty:
    """Turn a plain function, or a partial of one, into the property `spec`. Raises SpecificationError otherwise.

    For that error, `name` is the name of the function, and `path` the file in which the user has named it, if any.
    """
    inner = unwrap_partial(function)[0]
    if not inspect.isfunction(inner) or inspect.iscoroutinefunction(inner):
        where = f"{path}: {name}" if path else name
        raise SpecificationError(f"{where} is not a plain function: write `def {name}(state, past)`, or see the manual")
    kind, needs = infer_kind(spec, function)
    description = " ".join((inspect.getdoc(inner) or "").split("\n\n")[0].split())
    item = UserProperty(spec, kind, needs, guard_function(spec, function), words=description, function=function)
    return replace(item, covers_signals=kind == "packet")
