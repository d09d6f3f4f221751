"""Model checking of replicas: `updates` searches those that broadcast updates, and `sync` the sync protocols."""

from .outcome import ReplicaOutcome, build_replica_series, check_replicas

__all__ = ["ReplicaOutcome", "build_replica_series", "check_replicas"]
