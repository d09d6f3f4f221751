"""Model checking of replicas: `updates` searches those that broadcast updates, and `sync` the sync protocols."""

from .outcome import ReplicaOutcome, check_replicas

__all__ = ["ReplicaOutcome", "check_replicas"]
