"""The class `Format`, and groups of field descriptions that several JSON schemas share.

A *reading* is an interpretation of an ambiguous step of a paper, selected by a letter. A *signal* is a control message.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ..version import TOOL

TOOL_FIELD = 'the version that wrote it, such as "precede 0.2.0"'


@dataclass(frozen=True)
class Format:
    """One versioned JSON schema. `fields` describes each field by its path. Every format has the field `tool`."""

    name: str
    version: int
    fields: Mapping[str, str]

    def __post_init__(self) -> None:
        object.__setattr__(self, "fields", {"tool": TOOL_FIELD, **self.fields})

    def document(self, **values: Any) -> dict[str, Any]:
        """Return a JSON object with these values, preceded by the format's name, its version and the tool's version."""
        return {"format": self.name, "version": self.version, "tool": TOOL, **values}


BOUNDS_FIELDS = {
    "bounds": "the bound that the runs stay within",
    "bounds.processes": "the number of processes",
    "bounds.sends": "sends in the whole run, at most",
    "bounds.sends_per_process": "sends of each process, at most; null without such a limit",
    "bounds.dests": "unicast, multicast, broadcast or groups",
    "bounds.groups": "the members of each group; empty unless the destinations are groups",
    "bounds.channel": "unordered, fifo, fifo-delivery, fifo-arrival or rendezvous; for replicas also causal",
    "bounds.self_addressed": "forbidden, network or at-send",
    "bounds.duplicates": "packets duplicated in the whole run, at most",
    "bounds.losses": "packets lost, at most",
    "bounds.crashes": "crashes of processes, at most",
    "bounds.restarts": "restarts of crashed processes, at most",
    "bounds.partial_sends": "true if a crash may cut a multicast short; absent if sends are atomic",
}

REPLICA_BOUNDS_FIELDS = {
    "bounds.operations": "the kinds of operations, which `sends` counts; absent except for replicas",
    "bounds.writers": "how many replicas make operations; absent except for replicas",
    "bounds.reloads": "how often a replica is saved and loaded, at most; absent except for replicas",
}

SENDING_FIELDS = {
    "warnings": "the warnings under the verdict, a string for each",
    "sending": "how far the algorithm lets processes send within the bound; null if the search ended early",
    "sending.allowed": "the most sends that the bound permits in one run",
    "sending.reached": "the most sends in any run; null if undecided",
    "sending.blocked": "whether a sender can be blocked for ever, which violates SendProgress; null if undecided",
    "sending.explanation": "which send is blocked, or null",
    "sending.stopped": "what stopped the search for these figures, or null",
}

TLC_COMPARISON_FIELDS = {
    "comparison": "the figures of both side by side, or null without TLC",
    "comparison[].what": "the name of the figure: verdict, distinct states, ...",
    "comparison[].ours": "that of precede",
    "comparison[].tlc": "that of TLC",
    "comparison[].equal": "whether they are equal; null where the two cannot be compared",
}


def size_fields(name: str, what: str) -> dict[str, str]:
    """Describe the fields for the size statistics of packets or signals."""
    fields = {name: f"the {what} that were in transit", f"{name}.count": "how many are distinct"}
    for measure, unit in (("units", "in the paper's own unit"), ("bytes", "counted as by Jang et al.")):
        fields[f"{name}.{measure}"] = f"their sizes {unit}; null where the model gives none, or there is nothing"
        fields[f"{name}.{measure}.count"] = "the number measured"
        fields[f"{name}.{measure}.smallest"] = "the smallest"
        fields[f"{name}.{measure}.mean"] = "the mean"
        fields[f"{name}.{measure}.largest"] = "the largest"
    return fields


def compared_model_fields(side: str) -> dict[str, str]:
    """Describe the fields that identify one of two compared algorithms; `side` is "a" or "b"."""
    return {
        side: f"algorithm {side.upper()}",
        f"{side}.model": "the model as it was named",
        f"{side}.readings": "the letter of every reading of the model",
        f"{side}.settings": "the parameters that were set, one string each, such as K=5",
    }


def difference_fields(name: str) -> dict[str, str]:
    """Describe the fields for the cases in which one of two algorithms has more than the other."""
    fields = {}
    for side in ("a", "b"):
        more = f"{name}.more_{side}"
        fields[more] = f"where {side.upper()} alone, or {side.upper()} more"
        fields[f"{more}.cases"] = "how many distinct ones; null where they are not counted"
        fields[f"{more}.explanation"] = "what differs at the end of a shortest run to one, or null"
        fields[f"{more}.trace_length"] = "steps of that run, or null"
        fields[f"{more}.steps"] = "that run, a text for each step, or null"
    return fields


def compared_quantity_fields(name: str, what: str, more: str) -> dict[str, str]:
    """Describe the fields for one quantity that is compared over all copies or process states."""
    return {
        name: f"{what}; null where one of the two does not say; more is {more}",
        f"{name}.count": "how many were compared; null where they are not counted",
        f"{name}.equal": "how many of them are equal in both; null if not counted",
        f"{name}.mean_a": "the mean of A; null where it is not counted",
        f"{name}.mean_b": "the mean of B; null where it is not counted",
        **difference_fields(name),
    }
