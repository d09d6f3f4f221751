"""Decides what can be reused of the levels that a version before 0.6.0 has written.

Those versions duplicated packets that a crash then cut off, did not apply properties of packets to signals, and counted
the labels of calls that no run makes. Everything else in their folders is still right.
"""

from __future__ import annotations

from collections.abc import Iterable

from precede.checker.core.bounds import Bounds
from precede.checker.core.properties import UserProperty
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.support.errors import EnvironmentProblem
from ..storage import StoragePath

OLD_LABELS_NOTE = (
    "labels are not counted, since the version of precede that began this folder made calls that no run makes; "
    "explore into a new folder to count them"
)


def require_same_faults(out: StoragePath, bounds: Bounds) -> None:
    """Raise EnvironmentProblem if old levels with these bounds may have states that no run reaches."""
    if bounds.duplicates and bounds.cuts_sends:
        raise _refuse(out, "duplicated packets that a crash had cut off")


def require_checked_signals(out: StoragePath, space: StateSpace, properties: Iterable[str | UserProperty]) -> None:
    """Raise EnvironmentProblem if a property applies to a signal in `space`, which holds just the old levels."""
    has_signal = not space.packets.event[1 : int(space.packets.size[0])].all()  # number 0 is no packet
    for item in properties:
        if has_signal and isinstance(item, UserProperty) and item.covers_signals and not item.is_about_messages:
            raise _refuse(out, f"did not apply {item.name} to signals")


def has_wrong_labels(space: StateSpace) -> bool:
    """Return whether repeating the calls of old levels may count labels that no run executes."""
    calls = space.calls
    has_unmade_calls = calls.channel_rule.startswith("fifo") or calls.recovers or space.scenario is not None
    return has_unmade_calls and calls.labels() is not None


def _refuse(out: StoragePath, fault: str) -> EnvironmentProblem:
    return EnvironmentProblem(
        f"{out}: its results may be wrong, since the version of precede that wrote it {fault}; "
        "explore into a new folder"
    )
