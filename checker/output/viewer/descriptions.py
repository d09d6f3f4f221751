"""Plain-language descriptions for the viewer: what a property means, and which readings of the paper a trace uses.

The viewer itself describes the steps (app/sentences.js).
"""

import re
from dataclasses import dataclass

from precede.checker.core.property_records import CAUSAL_ORDER, RECORDS
from precede.checker.core.trace.data import Trace
from precede.checker.papers.properties import CLAIMS
from precede.checker.replicas.invariants import MEANINGS
from precede.checker.replicas.source import CLASS_MODEL, PROGRAM_MODEL
from precede.models import Model
from precede.models.catalog import CATALOG

PROPERTY_DESCRIPTIONS = {name: record.description for name, record in RECORDS.items()}
SEMANTIC_DESCRIPTION = (
    "When a message is delivered at a process, every message to that process whose send it depends on has been "
    "delivered there."
)
"""The description of CausalOrder for models that order only messages that depend on each other."""


def find_built_in(model: str) -> type[Model] | None:
    """Return the class of a built-in model, whose name may end in a wrapper (NAME@WRAPPER); None for any other."""
    base, _, _ = model.partition("@")
    return CATALOG.get(base)


def find_notation(trace: Trace) -> str | None:
    """Return "ks" or "jang" if the model's entries have the meaning that they have there; None if that is not known."""
    model = CATALOG.get(trace.model)
    if model is None or trace.bounds.restarts:  # after a restart, a model has other numbers for its messages
        return None
    for name in ("ks", "jang"):
        if (model.state_facts, model.packet_facts) == (CATALOG[name].state_facts, CATALOG[name].packet_facts):
            return name
    return None


def describe_property(property: str, model: str) -> str:
    """Describe a built-in property or a paper's claim for a model. Return "" for a user's property."""
    known = find_built_in(model)
    if property == CAUSAL_ORDER.name and known is not None and known.semantic:
        return SEMANTIC_DESCRIPTION
    if model in (PROGRAM_MODEL, CLASS_MODEL):
        return MEANINGS.get(property, "")
    if property in CLAIMS:
        return CLAIMS[property].statement
    return PROPERTY_DESCRIPTIONS.get(property, "")


@dataclass(frozen=True)
class ChosenReading:
    """A non-default reading: its id with letter, the question that the paper leaves open, and the answer."""

    id: str
    question: str
    answer: str


def non_default_readings(trace: Trace) -> list[ChosenReading]:
    """Return the trace's readings that differ from its model's defaults, or [] for a user's model."""
    model = find_built_in(trace.model)
    if model is None:
        return []
    return [
        ChosenReading(f"{id}{trace.readings[id]}", reading.question, reading.variants[trace.readings[id]])
        for id, (field, reading) in model.readings().items()
        if trace.readings.get(id, field.default) != field.default and trace.readings[id] in reading.variants
    ]


def apply_names(trace: Trace, text: str) -> str:
    """Replace process and message numbers in a sentence by the trace's names for them."""
    named = {str(p): own for p, own in enumerate(trace.names.processes, 1)}
    # "process 2", or a number after "to", "at" or "reach" that does not begin a message such as 2.1, or a longer one.
    process_number = r"process (\d+)\b|(?:(?<= to )|(?<= at )|(?<= reach ))(\d+)\b(?![.,]\d)"
    return re.sub(process_number, lambda found: named.get(found[1] or found[2], found[0]), trace.names.reworded(text))
