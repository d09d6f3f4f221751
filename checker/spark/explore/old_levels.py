"""Decide whether `precede explore` may resume a folder that a version before 0.6.0 has begun.

The folder holds a breadth-first search of a model's states, one *level* (depth) at a time. The old versions had three
defects. Each affects only some problems, and everything else in their folders is right:

1. A crash during a send may keep some of its packets from being sent. The old versions still let the network duplicate
   such a packet, and so stored states that no run reaches. Such a folder is refused.
2. They checked a user's property of packets only on those that carry a message, and not on *signals*, the algorithm's
   own control packets. If the levels have a signal to which a property applies, the folder is refused.
3. They called the model in situations that no run reaches. A result counts how often each *label*, the name of a step
   in the algorithm's paper, was executed, and those calls would be counted too. The search goes on, but without counts.

`SparkSearch.restore` calls one function below for each. `out` is the folder, and `space` has the model with the local
states and packets of the restored levels.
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
    """Raise EnvironmentProblem if the bounds allow both duplicates and sends that a crash cuts off (defect 1)."""
    if bounds.duplicates and bounds.cuts_sends:
        raise _refuse(out, "duplicated packets that a crash had cut off")


def require_checked_signals(out: StoragePath, space: StateSpace, properties: Iterable[str | UserProperty]) -> None:
    """Raise EnvironmentProblem if a property applies to a signal in the old levels (defect 2).

    Call this when `space` holds exactly these levels. Built-in properties are strings, and were not affected.
    """
    # The send event of each packet's message; 0 for a signal, which has none. Entry 0 of the table is no packet.
    send_events = space.packets.event[1 : int(space.packets.size[0])]
    has_signal = not send_events.all()
    for item in properties:
        if has_signal and isinstance(item, UserProperty) and item.covers_signals and not item.is_about_messages:
            raise _refuse(out, f"did not apply {item.name} to signals")


def has_wrong_labels(space: StateSpace) -> bool:
    """Return whether repeating the calls of old levels may count labels that no run executes (defect 3)."""
    calls = space.calls
    # The old versions made needless calls with FIFO channels, with a model that recovers from a crash, and with a
    # scenario, which restricts the runs to a script.
    has_needless_calls = calls.channel_rule.startswith("fifo") or calls.recovers or space.scenario is not None
    has_labels = calls.labels() is not None
    return has_needless_calls and has_labels


def _refuse(out: StoragePath, fault: str) -> EnvironmentProblem:
    return EnvironmentProblem(
        f"{out}: its results may be wrong, since the version of precede that wrote it {fault}; "
        "explore into a new folder"
    )
