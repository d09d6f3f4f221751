"""A verification problem about replicas: what the program declares, the bounds, and the properties."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.external import excerpt
from precede.checker.support.errors import UsageError
from .histories import Replicas
from .invariants import CONVERGENCE, NO_FAILURE, Invariant, load_invariant
from .protocol import Interface

DEFAULT_OPERATIONS = 3
DEFAULT_WRITERS = 2


@dataclass(frozen=True)
class ReplicaProblem:
    """The replicas, the bounds, and what to check. NoFailure is always checked."""

    replicas: Replicas
    interface: Interface
    bounds: ReplicaBounds
    convergence: bool = True
    invariants: tuple[Invariant, ...] = ()

    @property
    def properties(self) -> tuple[str, ...]:
        """The names of the properties, without NoFailure."""
        names = tuple(invariant.name for invariant in self.invariants)
        return (CONVERGENCE, *names) if self.convergence else names


def build_replica_problem(
    replicas: Replicas,
    operations: Sequence[str] = (),
    properties: Sequence[str | Callable[..., Any]] = (),
    **bounds: Any,
) -> ReplicaProblem:
    """Start the replicas and build the problem. `bounds` are fields of `ReplicaBounds`; None selects the default.

    An item of `operations` may name several, separated by commas. Raises a PrecedeError for a mistake.
    """
    invariants: list[Invariant] = []
    for spec in dict.fromkeys(properties):
        if spec not in (CONVERGENCE, NO_FAILURE):
            invariant = load_invariant(spec)
            is_taken = invariant.name in (CONVERGENCE, NO_FAILURE, *(other.name for other in invariants))
            invariants.append(
                replace(invariant, name=f"{invariant.name}#{len(invariants) + 1}") if is_taken else invariant
            )
    interface = replicas.start()
    chosen = [name.strip() for item in operations for name in item.split(",")]
    for name in chosen:
        if name not in interface.operations:
            offered = ", ".join(interface.operations)
            raise UsageError(f"--operations: the replica has no operation {excerpt(name, 60)!r}; it has {offered}")
    if bounds.get("reloads") and not interface.reload:
        raise UsageError("--reload: the replica cannot be reloaded; give it a method reload that saves and loads it")
    defaults: dict[str, Any] = {
        "processes": len(replicas.roots),
        "sends": interface.sends or DEFAULT_OPERATIONS,
        "channel": interface.channel or "unordered",
        "writers": DEFAULT_WRITERS,
        "operations": tuple(name for name in interface.operations if name in chosen or not chosen),
    }
    given = {name: value for name, value in bounds.items() if value is not None}
    convergence = not properties or CONVERGENCE in properties
    return ReplicaProblem(replicas, interface, ReplicaBounds(**defaults | given), convergence, tuple(invariants))
