"""Translates a verification problem into TLC's input: TLA+ modules, and a .cfg file with constants and invariants.

The bounds of the problem become constants of the module in `SPEC_MODULES`, and so do the model's parameters and
readings. Each property or claim becomes one or more invariants, or an action property.
"""

import re
from collections.abc import Mapping, Sequence
from importlib import resources
from itertools import chain, count
from pathlib import Path
from typing import Any

from precede.checker.core import tla_specs
from precede.checker.core.bounds import Bounds
from precede.checker.core.claims import load_claims
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, MINIMALITY, NO_NEEDLESS_DELAY
from precede.checker.core.tla_specs import SPEC_MODULES, collect_definitions
from precede.checker.support.errors import UsageError
from precede.checker.support.shell import format_command

INVARIANTS = {
    CAUSAL_ORDER.name: ("CausalOrder",),
    DELIVERY.name: ("NotStuck",),
    NO_NEEDLESS_DELAY.name: ("NoNeedlessDelay",),
    MINIMALITY.name: ("MissingInState", "RedundantInState", "MissingInPacket", "RedundantInPacket"),
    INTEGRITY.name: ("Integrity",),
}
"""The TLA+ invariants that check each property. TypeOK is always checked too. The claim C-KS-L1 becomes C_KS_L1."""

NO_DEADLOCK_CHECK = "CHECK_DEADLOCK FALSE\n"
"""The last line of a configuration for people: every bounded run ends, and NotStuck says that none ends too early."""

TEMPORAL_FORMULAS = ("ImplementsCausalMulticast", "EveryMessageIsDelivered")
"""The temporal formulas that TLC can check: the refinement, and liveness under the fairness of Spec."""

STEP_ORDER = "OrderWithinSteps"
"""The part of CausalOrder that no state shows: an action property, of modules that deliver several messages at once."""

IDLE_SUFFIX = "_when_idle"
"""It ends the name of the invariant which checks a property of steps on those that change nothing."""

PROPERTY_OF = {invariant: name for name, invariants in INVARIANTS.items() for invariant in invariants} | {
    STEP_ORDER: CAUSAL_ORDER.name,
    "SemanticOrder": CAUSAL_ORDER.name,
    "ImplementsCausalMulticast": CAUSAL_ORDER.name,
    "ImplementsSemanticMulticast": CAUSAL_ORDER.name,
    "EveryMessageIsDelivered": DELIVERY.name,
}
"""The property that each TLA+ formula checks."""

SEMANTIC_VARIANTS = {"CausalOrder": "SemanticOrder", "ImplementsCausalMulticast": "ImplementsSemanticMulticast"}
"""The formulas to check instead if the specification defines them. Its order is then semantic: it orders only the
messages that the application says depend on each other."""


def formula_to_property(formula: str) -> str:
    """Return the property that an invariant or formula checks: C-KS-L1 for C_KS_L1; TypeOK maps to itself."""
    claim = formula.replace("_", "-")
    return PROPERTY_OF.get(formula, claim if claim in load_claims() else formula)


def list_functions(properties: Sequence[str | UserProperty]) -> list[UserProperty]:
    """Return the properties that are Python functions: the user's own, and the claims of papers."""
    return [item for item in properties if isinstance(item, UserProperty) and item.function is not None]


def name_formulas(properties: Sequence[UserProperty]) -> list[str]:
    """Return the name of each one's formula: Property_small for checks.py:small, and C_KS_L1 for the claim C-KS-L1."""
    names: list[str] = []
    for item in properties:
        stem = re.sub(r"\W", "_", item.name.rpartition(":")[2], flags=re.ASCII)
        stem = stem if item.name in load_claims() else f"Property_{stem}"
        spellings = chain([stem], (f"{stem}_{number}" for number in count(2)))
        names.append(next(name for name in spellings if name not in names and not name.endswith(IDLE_SUFFIX)))
    return names


def map_formulas(properties: Sequence[str | UserProperty]) -> dict[str, tuple[str, ...]]:
    """Return the names of the formulas that check each property, by its name. A module need not define all."""
    functions = list_functions(properties)
    formulas = {name: INVARIANTS.get(name, (name.replace("-", "_"),)) for name in map(property_name, properties)}
    for item, formula in zip(functions, name_formulas(functions), strict=True):
        formulas[item.name] = (formula, formula + IDLE_SUFFIX) if item.kind == "step" else (formula,)
    return formulas


def require_specification(model: str, properties: Sequence[str | UserProperty], scenario: object | None = None) -> None:
    """Raise UsageError if TLC cannot check the problem: its module lacks a property, or it has a scenario."""
    if model not in SPEC_MODULES:
        models = ", ".join(SPEC_MODULES)
        command = format_command("precede", "check", model)
        raise UsageError(f"{model} has no TLA+ specification in tla/, which has {models}; use `{command}`")
    if scenario is not None:
        raise UsageError("--scenario: the TLA+ specifications follow no script; use `precede check` with it")
    known = collect_definitions(SPEC_MODULES[model])
    for name, (formula, *_) in map_formulas(properties).items():
        if name == MINIMALITY.name or formula in known:
            continue
        if any(item.name == name and item.words is not None for item in list_functions(properties)):
            raise UsageError(f"--property {name}: define {formula} in {SPEC_MODULES[model]}.tla, or leave out --spec")
        choices = ", ".join(list_specified_properties(model))
        raise UsageError(f"--property {name}: it has no TLA+ counterpart; use `precede check`, or one of {choices}")


def list_specified_properties(model: str) -> list[str]:
    """Return the properties and claims that the model's specification defines."""
    known = collect_definitions(SPEC_MODULES[model])
    claims = sorted(name.replace("_", "-") for name in known if name.replace("_", "-") in load_claims())
    return [*(name for name, invariants in INVARIANTS.items() if known.issuperset(invariants)), *claims]


def select_invariants(model: str, properties: Sequence[str | UserProperty]) -> tuple[str, ...]:
    """Return the invariants that check `properties`, TypeOK first. Skip those that the specification lacks."""
    known = collect_definitions(SPEC_MODULES[model])
    invariants = known.difference(select_steps(model, properties))
    wanted = [
        formula for formulas in map_formulas(properties).values() for formula in formulas if formula in invariants
    ]
    return ("TypeOK", *(_prefer_semantic(invariant, known) for invariant in wanted))


def select_steps(model: str, properties: Sequence[str | UserProperty]) -> tuple[str, ...]:
    """Return the action properties among the formulas for `properties`, which a configuration lists apart."""
    formulas = map_formulas(properties)
    code = "\n".join(map(tla_specs.read_module, tla_specs.list_extended_modules(SPEC_MODULES[model])))
    names = (formulas[item.name][0] for item in list_functions(properties) if item.kind == "step")
    return tuple(name for name in names if re.search(rf"\b{name}\s*==\s*\[\]\s*\[", code))


def _prefer_semantic(formula: str, known: frozenset[str]) -> str:
    return SEMANTIC_VARIANTS[formula] if SEMANTIC_VARIANTS.get(formula) in known else formula


def format_configuration(
    model: str,
    readings: Mapping[str, str],
    bounds: Bounds,
    invariants: Sequence[str],
    *,
    settings: Mapping[str, Any] | None = None,
    temporal: Sequence[str] = (),
    symmetry: bool = False,
) -> str:
    """Return the text of the .cfg file. It sets only the readings and settings that the specification declares.

    With `symmetry` the processes are model values, and TLC identifies states that differ by a permutation of them.
    """
    names = [f"p{n}" if symmetry else str(n) for n in range(1, bounds.processes + 1)]
    parameters = tla_specs.settings_to_constants(model, settings)
    constants: dict[str, str] = {}
    if symmetry:
        constants |= {name: name for name in names}  # `p1 = p1` makes p1 a model value
    constants |= {
        "Procs": f"{{{', '.join(names)}}}",
        "MaxSends": str(bounds.sends),
        "MaxSendsPerProcess": str(bounds.per_process),
        "Load": f'"{bounds.dests}"',
        "Groups": _format_constant(bounds.groups, names),
        "Channel": f'"{bounds.channel}"',
        "Self": f'"{bounds.self_addressed}"',
    }
    for name, value in parameters.items():
        constants[name] = _format_constant(value, names)
    for name, letter in tla_specs.readings_to_constants(model, readings).items():
        constants[name] = f'"{letter}"'
    if tla_specs.VALUES_MODULE in tla_specs.list_extended_modules(SPEC_MODULES[model]):
        constants["None"] = "None"
    lines = ["SPECIFICATION Spec", "CONSTANTS", *(f"    {name} = {value}" for name, value in constants.items())]
    if invariants:
        lines += ["INVARIANTS", *(f"    {name}" for name in invariants)]
    known = collect_definitions(SPEC_MODULES[model])
    if CAUSAL_ORDER.name in invariants and STEP_ORDER in known:
        temporal = (STEP_ORDER, *temporal)
    if temporal:
        lines += ["PROPERTIES", *(f"    {_prefer_semantic(name, known)}" for name in temporal)]
    if symmetry:
        lines += ["SYMMETRY Symmetry"]
    return "\n".join([*lines, ""])


def _format_constant(value: Any, names: Sequence[str]) -> str:
    """Format a number, or a collection of process sets, in .cfg syntax."""
    if isinstance(value, int):
        return str(value)
    sets = (f"{{{', '.join(names[p - 1] for p in sorted(group))}}}" for group in value)
    return f"{{{', '.join(sets)}}}"


def write_specification(folder: Path, model: str, cfg: str) -> None:
    """Write the specification, the modules that it extends and its configuration into `folder`."""
    for source in resources.files("precede.tla").iterdir():
        if source.name.endswith(".tla"):
            (folder / source.name).write_text(source.read_text(encoding="utf-8"), encoding="utf-8")
    for name, text in tla_specs.CUSTOM_SOURCES.items():
        (folder / f"{name}.tla").write_text(text, encoding="utf-8")
    (folder / f"{SPEC_MODULES[model]}.cfg").write_text(cfg, encoding="utf-8")
