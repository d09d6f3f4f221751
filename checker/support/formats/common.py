"""The class `Format`, which declares one kind of JSON document, and groups of fields that several formats share."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal, NotRequired, get_origin

from ..version import TOOL
from .json_schema import DIALECT, Added, Schema, build_schema

Fields = dict[str, tuple[Any, str]]
"""The type and the description of fields, by path. `json_schema` explains the types."""

CheckVerdict = Literal["holds", "violated", "incomplete", "not applicable"]

TOOL_FIELD = 'the version that wrote it, such as "precede 0.2.0"'
DIGEST_FIELD = (
    'a hash of the code, readings and parameters of the model; it begins with "code-2-", unless it is that of a '
    "program, or a release up to 0.15 computed it in another way"
)


@dataclass(frozen=True, init=False)
class Format:
    """One versioned JSON format. `fields` has the description of each field by its path, and `types` its type."""

    name: str
    version: int
    fields: Mapping[str, str]
    types: Mapping[str, Any]

    def __init__(self, name: str, version: int, fields: Mapping[str, tuple[Any, str] | str]) -> None:
        """Declare a format. A field with only a description takes any value. Every format has the field `tool`."""
        declared: Fields = {"tool": (Added[str], TOOL_FIELD)}
        declared |= {path: (Any, entry) if isinstance(entry, str) else entry for path, entry in fields.items()}
        object.__setattr__(self, "name", name)
        object.__setattr__(self, "version", version)
        object.__setattr__(self, "fields", {path: description for path, (_, description) in declared.items()})
        object.__setattr__(self, "types", {path: field_type for path, (field_type, _) in declared.items()})

    def document(self, **values: Any) -> dict[str, Any]:
        """Return a JSON object with these values, preceded by the format's name, its version and the tool's version."""
        return {"format": self.name, "version": self.version, "tool": TOOL, **values}

    def document_from(self, source: object, **values: Any) -> dict[str, Any]:
        """Like `document`, but a declared field that is not among `values` is the attribute of that name of `source`.

        A `NotRequired` field is written only if it is among `values`.
        """
        ordered = {}
        for name, declared in self.types.items():
            if name in values:
                ordered[name] = values[name]
            elif name.isidentifier() and name != "tool" and get_origin(declared) is not NotRequired:
                value = getattr(source, name)
                ordered[name] = list(value) if isinstance(value, tuple) else value
        return self.document(**ordered | values)  # an undeclared field stays, so that the strict schema finds it

    def list_all_fields(self) -> Fields:
        """Return the fields of a whole document, with `format` and `version`."""
        return {
            "format": (Literal[self.name], "the name of the format"),
            "version": (Literal[self.version], "the version of the format"),
            **{path: (self.types[path], description) for path, description in self.fields.items()},
        }

    def json_schema(self, strict: bool = False) -> Schema:
        """Return the JSON Schema that the documents of this version meet, whichever release wrote them.

        It allows unknown fields, since a later release may add some. With `strict`, it allows exactly the fields that
        this release writes.
        """
        return {"$schema": DIALECT, "title": self.name, **build_schema(self.list_all_fields(), strict)}


def nest_fields(prefix: str, fields: Fields) -> Fields:
    """Return the fields as those of the object at the path `prefix`."""
    return {f"{prefix}.{path}": declaration for path, declaration in fields.items()}


MODEL_FIELDS: Fields = {
    "model": (str, "the model as it was named"),
    "readings": (dict[str, str], "the letter of every reading of the model"),
}

POSSIBLE_FIELDS: Fields = {
    "possible": (NotRequired[dict], "the answers by question; absent without `--possible`"),
    "possible.*.answer": (
        Literal["possible", "never", "incomplete"],
        "possible, never (within the bound, which makes the `verdict` violated) or incomplete",
    ),
    "possible.*.trace_length": (int | None, "the steps of the example run, or null"),
    "possible.*.shortest": (bool, "whether that run is known to be a shortest one"),
}
RESTRICTION_FIELDS: Fields = {
    "restrictions": (Added[list[str]], "the clauses of the verdict on what this run has left out or assumed"),
}

BOUNDS_FIELDS: Fields = {
    "bounds": (dict, "the bound that the runs stay within"),
    "bounds.processes": (int, "the number of processes"),
    "bounds.sends": (int, "sends in the whole run, at most"),
    "bounds.sends_per_process": (int | None, "sends of each process, at most; null without such a limit"),
    "bounds.dests": (str, "unicast, multicast, broadcast or groups"),
    "bounds.groups": (list[list[int]], "the members of each group; empty unless the destinations are groups"),
    "bounds.channel": (str, "unordered, fifo, fifo-delivery, fifo-arrival or rendezvous; for replicas also causal"),
    "bounds.self_addressed": (str, "forbidden, network or at-send"),
    "bounds.duplicates": (int, "packets duplicated in the whole run, at most"),
    "bounds.losses": (int, "packets lost, at most"),
    "bounds.crashes": (int, "crashes of processes, at most"),
    "bounds.restarts": (int, "restarts of crashed processes, at most"),
    "bounds.partial_sends": (
        NotRequired[bool],
        "true if a crash may cut a multicast short; absent if sends are atomic",
    ),
}

REPLICA_BOUNDS_FIELDS: Fields = {
    "bounds.operations": (
        NotRequired[list[str]],
        "the kinds of operations, which `sends` counts; absent except for replicas",
    ),
    "bounds.writers": (NotRequired[int], "how many replicas make operations; absent except for replicas"),
    "bounds.reloads": (
        NotRequired[int],
        "how often a replica is saved and loaded, at most; absent except for replicas",
    ),
    "bounds.jumps": (NotRequired[int], "how often a replica's clock jumps, at most; absent except for replicas"),
}

SENDING_FIELDS: Fields = {
    "warnings": (Added[list[str]], "the warnings under the verdict, a string for each"),
    "sending": (
        Added[dict | None],
        "how far the algorithm lets processes send within the bound; null if the search ended early",
    ),
    "sending.allowed": (int, "the most sends that the bound permits in one run"),
    "sending.reached": (int | None, "the most sends in any run; null if undecided"),
    "sending.blocked": (
        bool | None,
        "whether a sender can be blocked for ever, which violates SendProgress; null if undecided",
    ),
    "sending.explanation": (str | None, "which send is blocked, or null"),
    "sending.stopped": (str | None, "what stopped the search for these figures, or null"),
}
"""Whether the algorithm lets processes send. One that blocks all sends would satisfy causal order vacuously."""

TLC_COMPARISON_FIELDS: Fields = {
    "comparison": (list | None, "the figures of both side by side, or null without TLC"),
    "comparison[].what": (str, "the name of the figure: verdict, distinct states, ..."),
    "comparison[].ours": (str | int | None, "that of precede"),
    "comparison[].tlc": (str | int | None, "that of TLC"),
    "comparison[].equal": (bool | None, "whether they are equal; null where the two cannot be compared"),
}


def size_fields(name: str, what: str) -> Fields:
    """Describe the fields for the size statistics of packets or signals."""
    statistics: Fields = {
        "count": (int, "the number measured"),
        "smallest": (int, "the smallest"),
        "mean": (float, "the mean"),
        "largest": (int, "the largest"),
        "estimated": (Added[bool], "whether the model gives none, so that the contents count"),
    }
    parts: Fields = {"count": (int, "how many are distinct")}
    for measure, unit in (("units", "in the paper's own unit"), ("bytes", "counted as by Jang et al.")):
        parts[measure] = (dict | None, f"their sizes {unit}; null if there is nothing, and for the units of a program")
        parts |= nest_fields(measure, statistics)
    return {name: (dict, f"the {what} that were in transit"), **nest_fields(name, parts)}


def compared_model_fields(side: str) -> Fields:
    """Describe the fields that identify one of two compared algorithms; `side` is "a" or "b"."""
    return {
        side: (dict, f"algorithm {side.upper()}"),
        **nest_fields(side, MODEL_FIELDS),
        f"{side}.settings": (list[str], "the parameters that were set, one string each, such as K=5"),
    }


def difference_fields(name: str) -> Fields:
    """Describe the fields for the cases in which one of two algorithms has more than the other."""
    fields: Fields = {}
    for side in ("a", "b"):
        more = f"{name}.more_{side}"
        fields[more] = (dict, f"where {side.upper()} alone, or {side.upper()} more")
        fields[f"{more}.cases"] = (int | None, "how many distinct ones; null where they are not counted")
        fields[f"{more}.explanation"] = (str | None, "what differs at the end of a shortest run to one, or null")
        fields[f"{more}.trace_length"] = (int | None, "steps of that run, or null")
        fields[f"{more}.steps"] = (list[str] | None, "that run, a text for each step, or null")
    return fields


def compared_quantity_fields(name: str, what: str, more: str) -> Fields:
    """Describe the fields for one quantity that is compared over all copies or process states."""
    return {
        name: (dict | None, f"{what}; null where one of the two does not say; more is {more}"),
        f"{name}.count": (int | None, "how many were compared; null where they are not counted"),
        f"{name}.equal": (int | None, "how many of them are equal in both; null if not counted"),
        f"{name}.mean_a": (float | None, "the mean of A; null where it is not counted"),
        f"{name}.mean_b": (float | None, "the mean of B; null where it is not counted"),
        **difference_fields(name),
    }
