"""The course's "break it yourself" runs: the shortest counterexample without each step that can be switched off."""

from __future__ import annotations

from collections.abc import Iterator

from precede.checker.analyses.ablation import Ablation, default_properties
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace import record_trace
from precede.checker.search.explicit import Limits
from precede.checker.support.stop_reason import raise_if_interrupted
from ..viewer.comparison import Side, rerun, side_by_side
from ..viewer.document import Document
from .lessons import SOURCE, Algorithm, name_people

FAILURES = {
    "CausalOrder": "a message is delivered too early",
    "Delivery": "a message is never delivered",
    "Minimality": "the notes are not exactly those that are needed",
}
"""A description of each possible failure, the most severe first."""


def ablation_documents(algorithm: Algorithm, model: LoadedModel) -> Iterator[Document]:
    """Yield a viewer document per switch: the shortest run to the most severe failure without that step."""
    if not algorithm.switches:
        return
    bounds = Bounds(**algorithm.bounds)
    calls = ModelCalls(model, bounds)
    ablation = Ablation(calls, bounds, tuple(p for p in default_properties(calls) if p in FAILURES), Limits())
    ablation.run_baseline()
    steps = {step.label: step for step in ablation.steps}
    for label, words in algorithm.switches.items():
        found = ablation.ablate(steps[label])
        raise_if_interrupted(found.stopped)
        witnesses = {result.name: result.witness for result in found.properties if result.witness}
        assert witnesses and found.calls, f"nothing goes wrong without {label}: {found.note}"
        harm = next(property for property in FAILURES if property in witnesses)
        witness = witnesses[harm]
        trace = record_trace(found.calls, bounds, witness.schedule, property=harm, witness=witness, source=SOURCE)
        sent = [step.id for step in trace.steps if step.is_send and step.id]
        trace = name_people(trace, DisplayNames(messages={message: f"m{i}" for i, message in enumerate(sent, 1)}))
        broken = Side("the broken algorithm", trace, found.calls.loaded)
        document = side_by_side(broken, rerun(trace, model, "the whole algorithm"), ahead=0)
        document["beside"]["shown"] = False
        within = f"{bounds.processes} processes and at most {bounds.sends} messages"
        within += " that go to everybody" if bounds.dests == "broadcast" else ""
        yield document | {"switch": {"label": label, "words": words, "harm": FAILURES[harm], "within": within}}
