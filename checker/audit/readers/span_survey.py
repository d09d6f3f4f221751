"""Collect what must be known about a whole log of spans before any one trace can be interpreted.

- Which attributes occur. That decides which one has each meaning.
- Which attributes tell the replicas of a service apart. If the spans of "shop" have two pod names but one host name,
  they come from two processes, named after the pods.

A survey does not grow with the number of spans, and surveys of parts can be merged, so Spark makes them in parallel.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from precede.checker.support.errors import UsageError
from .fields import FieldLayout, guess_key_field, unknown_field_error
from .span_conventions import (
    ATTRIBUTES,
    BROKER_PARTS,
    BROKERS,
    NO_RESOURCE,
    OFFSETS,
    Attributes,
    find_operation,
    find_value,
    list_attribute_maps,
    list_spellings,
)
from .span_formats import Span

Origin = tuple[tuple[str, str], ...]
"""The attributes of a span that may name its process or its broker, with their values."""


class Service(NamedTuple):
    """A service, which may run as several replicas."""

    namespace: str | None
    name: str


class Process(NamedTuple):
    """One replica of a service. `instance` is None if the spans show no other one."""

    service: Service
    instance: str | None


class SpanFacts(NamedTuple):
    """The conclusions of a `SpanSurvey`."""

    names: dict[str, list[str]]
    """The attributes for each meaning."""
    replica_attributes: dict[Service, list[str]]
    """The attributes in which the replicas of each service differ."""
    has_messaging_key: bool
    """Whether spans about messages have the key, and not only the application's own spans."""
    offsets: list[str]
    """The attributes with Kafka's offsets."""
    groups_by_queue: bool = True
    """Whether the queue of a RabbitMQ consumer is its group. It is not if --field names the group, or none."""
    lacks_resources: bool = False
    """Whether the spans were exported without their resources, and nothing else names a replica."""
    brokers: Sequence[Sequence[str]] = ()
    """The `BROKER_PARTS` that have several values. One that some spans merely lack would split a queue in two."""

    def find_process(self, attributes: Attributes) -> Process:
        """Return the process of a span with these attributes."""
        service = _find_service(self.names, attributes)
        values = (find_value([name], attributes) or "?" for name in self.replica_attributes.get(service, ()))
        return Process(service, "/".join(values) or None)

    def build_layout(self) -> FieldLayout:
        """Return the attributes in use, for the report. An unused offset is an example, so that it can be suggested."""
        examples = {name: "" for names in self.names.values() for name in names} | dict.fromkeys(self.offsets, "0")
        fields = {meaning: names for meaning, names in self.names.items() if names}
        return FieldLayout(fields, examples=examples, lacks_resources=self.lacks_resources)


@dataclass
class SpanSurvey:
    """The attribute names and the origins of some spans. The dicts are sets, in the order of first use."""

    overrides: Mapping[str, str]  # the attribute that the user named for each meaning
    names: dict[str, None] = field(default_factory=dict)  # of all spans
    messaging_names: dict[str, None] = field(default_factory=dict)  # of those that send or consume messages
    origins: set[Origin] = field(default_factory=set)

    def list_naming_attributes(self) -> list[str]:
        """Return the attributes that may name a process or a broker."""
        meanings = ("process", "namespace", "instance")
        named = list_spellings(*filter(None, map(self.overrides.get, meanings)))
        return [*named, *(name for meaning in meanings for name in ATTRIBUTES[meaning]), *BROKERS]

    def add(self, spans: Iterable[Span]) -> SpanSurvey:
        """Add some spans, and return the survey."""
        naming = self.list_naming_attributes()
        for span in spans:
            is_messaging = bool(find_operation(span))
            for attributes in list_attribute_maps(span):
                names = dict.fromkeys(attributes)
                self.names |= names
                if is_messaging:
                    self.messaging_names |= names
            if span.start or not span.is_zipkin:  # else it is a fragment of another span
                own = span.attributes
                self.origins.add(tuple((name, find_value([name], own) or "") for name in naming if name in own))
        return self

    def merge(self, later: SpanSurvey) -> SpanSurvey:
        """Add the survey of a later part of the logs, and return this one."""
        self.names |= later.names
        self.messaging_names |= later.messaging_names
        self.origins |= later.origins
        return self

    def choose_attributes(self) -> dict[str, list[str]]:
        """Return the attributes that the spans have for each meaning. Raises UsageError for an unusable --field."""
        chosen: dict[str, list[str]] = {}
        for meaning, usual in ATTRIBUTES.items():
            chosen[meaning] = [name for name in usual if name in self.names]
        if "process" in self.overrides:  # that attribute alone tells processes apart; the service still groups them
            chosen |= {"namespace": [], "instance": [], "service": chosen["process"]}
        likely_key = guess_key_field([name for name in self.messaging_names if isinstance(name, str)])
        chosen["key"] = self._list_present(*likely_key)
        for meaning, name in self.overrides.items():
            if meaning not in ATTRIBUTES:
                meanings = ", ".join(one for one in ATTRIBUTES if one != "sequence")
                raise UsageError(f"--field {meaning}=... is not for spans; they have {meanings}")
            if name and not self._list_present(name):
                known = (str(one) for one in (*self.messaging_names, *self.names) if one != NO_RESOURCE)
                raise unknown_field_error(meaning, name, known)
            chosen[meaning] = self._list_present(name) if name else []
        return chosen

    def _list_present(self, *names: str) -> list[str]:
        return [name for name in list_spellings(*names) if name in self.names]

    def _has_several_values(self, names: Sequence[str]) -> bool:
        return len({find_value(names, dict(origin)) for origin in self.origins} - {None}) > 1

    def conclude(self, names: Mapping[str, list[str]] | None = None) -> SpanFacts:
        """Return the facts. `names` comes from `choose_attributes`, by default of this survey. Raises UsageError."""
        names = dict(names or self.choose_attributes())
        lacks_resources = NO_RESOURCE in self.names and not names["instance"] and "process" not in self.overrides
        replicas: dict[Service, list[Attributes]] = defaultdict(list)
        for origin in map(dict, self.origins):
            replicas[_find_service(names, origin)].append(origin)
        telling = {service: _choose_telling_attributes(own, names["instance"]) for service, own in replicas.items()}
        used = {name for chosen in telling.values() for name in chosen}
        names["instance"] = [name for name in names["instance"] if name in used]
        has_messaging_key = any(name in self.messaging_names for name in names["key"])
        offsets = [name for name in OFFSETS if name in self.names]
        groups_by_queue = "group" not in self.overrides
        brokers = list(filter(self._has_several_values, BROKER_PARTS))
        return SpanFacts(names, telling, has_messaging_key, offsets, groups_by_queue, lacks_resources, brokers)


def _find_service(names: Mapping[str, list[str]], attributes: Attributes) -> Service:
    name = find_value([*names["process"], *names.get("service", ())], attributes) or "unknown_service"
    return Service(find_value(names["namespace"], attributes), name)


def _choose_telling_attributes(replicas: Collection[Attributes], candidates: list[str]) -> list[str]:
    """Return the attributes that each tell more replicas apart than those before them.

    An attribute needs two different values. One that some spans merely lack would split a process in two.
    """
    chosen: list[str] = []
    distinguished = 1
    for name in candidates:
        with_this = len({tuple(replica.get(one) or None for one in (*chosen, name)) for replica in replicas})
        if with_this > distinguished and len({replica.get(name) for replica in replicas} - {None, ""}) > 1:
            chosen.append(name)
            distinguished = with_this
    return chosen
