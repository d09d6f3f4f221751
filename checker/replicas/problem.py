"""A verification problem about replicas: the `Interface` that the program declares, the bounds, and the properties."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.external import excerpt
from precede.checker.support.errors import UsageError
from .instances import Replicas
from .invariants import BUILT_IN, CONVERGENCE, LOCAL_EFFECT, STABLE_RELOAD, Invariant, load_invariant
from .protocol import Interface

DEFAULT_OPERATIONS = 3
DEFAULT_WRITERS = 2
DEFAULT_JUMPS = 1
ALL_OPERATIONS = "all"


@dataclass(frozen=True)
class ReplicaProblem:
    """The replicas, the bounds, and what to check. NoFailure is always checked."""

    replicas: Replicas
    interface: Interface
    bounds: ReplicaBounds
    convergence: bool = True
    invariants: tuple[Invariant, ...] = ()
    stable_reload: bool = True
    local_effect: bool = False

    @property
    def checks_reloads(self) -> bool:
        """Whether StableReload is checked, which takes a reload."""
        return self.stable_reload and self.bounds.reloads > 0

    @cached_property
    def grouped(self) -> frozenset[str]:
        """The operations within the bounds that belong to some group, and so work on one kind of data."""
        return frozenset().union(*self.interface.groups).intersection(self.bounds.operations)

    def restrict_operations(self, allowed: frozenset[str]) -> ReplicaProblem:
        """Return the problem without its other operations."""
        operations = tuple(name for name in self.bounds.operations if name in allowed)
        return replace(self, bounds=replace(self.bounds, operations=operations))

    @property
    def properties(self) -> tuple[str, ...]:
        """The names of the properties, without NoFailure."""
        built_in = {CONVERGENCE: self.convergence, STABLE_RELOAD: self.checks_reloads, LOCAL_EFFECT: self.local_effect}
        names = [name for name, is_checked in built_in.items() if is_checked]
        return (*names, *(invariant.name for invariant in self.invariants))


def build_replica_problem(
    replicas: Replicas,
    operations: Sequence[str] = (),
    properties: Sequence[str | Callable[..., Any]] = (),
    **bounds: Any,
) -> ReplicaProblem:
    """Start the replicas and build the problem. `bounds` are fields of `ReplicaBounds`; None selects the default.

    An item of `operations` may name several, separated by commas, or be `ALL_OPERATIONS`. Raises a PrecedeError
    for a mistake.
    """
    invariants: list[Invariant] = []
    for spec in dict.fromkeys(properties):
        if spec not in BUILT_IN:
            invariant = load_invariant(spec)
            is_taken = invariant.name in (*BUILT_IN, *(other.name for other in invariants))
            invariants.append(
                replace(invariant, name=f"{invariant.name}#{len(invariants) + 1}") if is_taken else invariant
            )
    interface = replicas.start()
    chosen = [name.strip() for item in operations for name in item.split(",")]
    if ALL_OPERATIONS in chosen and ALL_OPERATIONS not in interface.operations:
        chosen = list(interface.operations)
    for name in chosen:
        if name not in interface.operations:
            offered = ", ".join(interface.operations)
            raise UsageError(f"--operations: the replica has no operation {excerpt(name, 60)!r}; it has {offered}")
    if bounds.get("reloads") and not interface.reload:
        raise UsageError("--reload: the replica cannot be reloaded; give it a method reload that saves and loads it")
    if STABLE_RELOAD in properties and not bounds.get("reloads"):
        raise UsageError(f"--property {STABLE_RELOAD} needs a reload: give --reload 1")
    # `sends` bounds the operations of a run, `writers` the replicas that make any, and `jumps` the leaps of a clock.
    defaults: dict[str, Any] = {
        "processes": len(replicas.roots),
        "sends": interface.sends or DEFAULT_OPERATIONS,
        "channel": interface.channel or "unordered",
        "writers": DEFAULT_WRITERS,
        "jumps": DEFAULT_JUMPS if interface.jumps is None else interface.jumps,
        "operations": tuple(name for name in interface.operations if name in (chosen or interface.plain)),
    }
    given = {name: value for name, value in bounds.items() if value is not None}
    convergence, stable_reload = (not properties or name in properties for name in (CONVERGENCE, STABLE_RELOAD))
    has_effects = not set(interface.local_effects).isdisjoint(defaults["operations"])
    if LOCAL_EFFECT in properties and not has_effects:
        raise UsageError(f'--property {LOCAL_EFFECT}: state the effect of one of these operations in "local_effects"')
    local_effect = LOCAL_EFFECT in properties if properties else has_effects
    return ReplicaProblem(
        replicas,
        interface,
        bounds=ReplicaBounds(**defaults | given),
        convergence=convergence,
        invariants=tuple(invariants),
        stable_reload=stable_reload,
        local_effect=local_effect,
    )
