"""Read the audit documents that earlier releases stored with --out, so that the audit knows only today's."""

from __future__ import annotations

import json
from typing import cast

from .document_types import ExecutionDocument, Json
from .documents import NOTHING_COMPARED


def is_outdated(stored: Json, *, has_key: bool, has_model: bool, has_spans: bool) -> bool:
    """Return whether an execution must be audited again. The keywords describe the audit that is resumed."""
    if has_spans and "uncertain_spans" not in stored:  # up to version 0.6, no receive span was a handler
        return True
    if (has_key or stored.get("within_key")) and "reversed_by_time" not in stored:
        return True  # up to version 0.7, unordered sends were passed over
    # Before version 0.6, an execution could hold without evidence. Its violations and problems are still right, and so
    # is a "holds" that rests on ordered pairs, unless keys, a model or spans are involved.
    if "why_no_pairs" in stored or _is_violated(stored) or stored["problem_counts"]:
        return False
    return has_key or has_model or has_spans or not stored.get("ordered_pairs")


def load_document(text: str) -> ExecutionDocument:
    """Parse the document of any release, and add the fields that it lacks."""
    document: Json = json.loads(text)
    for name, value in NOTHING_COMPARED.items():
        document.setdefault(name, value)
    if model := document.setdefault("model", None):
        model.setdefault("evaluated", None)
    if document["problem_counts"] and not _is_violated(document):
        document["verdict"] = "incomplete"  # the first release stored the class of the events that it understood
    return cast(ExecutionDocument, document)


def _is_violated(stored: Json) -> bool:
    return bool(stored["early_deliveries"] or stored.get("races"))
