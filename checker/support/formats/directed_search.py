"""The schemas of the JSON results of shrinking a counterexample (`SHRUNK`) and of guided random search (`SEEK`).

Each maps a field's path to its description. A *reading* is an interpretation of an ambiguous step of a paper.
"""

from __future__ import annotations

from .common import BOUNDS_FIELDS, Format


def _run_size_fields(prefix: str) -> dict[str, str]:
    return {
        f"{prefix}.processes": "processes",
        f"{prefix}.sends": "sends",
        f"{prefix}.steps": "the number of steps, sends included",
        f"{prefix}.destinations": "destinations of all sends together",
    }


SHRUNK = Format(
    "precede-shrink",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        "property": "the property that the run violates",
        "explanation": "why, at the end of the smaller run",
        "before": "the run of the trace, up to its first violation",
        **_run_size_fields("before"),
        "after": "the smaller run",
        **_run_size_fields("after"),
        "tried": "runs that were executed",
        "proved": "for each measure, whether exploration showed that no violating run is smaller",
        "proved.processes": "fewer processes and no more sends",
        "proved.sends": "as many processes and fewer sends",
        "proved.steps": "as many processes and sends and fewer steps",
        "reasons": "why that could not be shown, or null",
        "reasons.processes": "of processes",
        "reasons.sends": "of sends",
        "reasons.steps": "of steps",
        "verdict": "proved smallest, locally minimal or stopped early",
        "stopped": "what stopped it, or null",
        "seconds": "in all",
        "exit_code": "0, or 3 where it was stopped early",
    },
)

SEEK = Format(
    "precede-seek",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        **BOUNDS_FIELDS,
        "seed": "selects the runs",
        "runs": "runs that were done",
        "steps": "steps of all of them",
        "sends": "messages sent in them; where there are none, nothing was checked",
        "deliveries": "messages delivered in them; where there are none, no order of deliveries was checked",
        "kept": "runs that were kept, to be changed and run again",
        "properties": "by name",
        "properties.*.verdict": "violated, or incomplete: nothing was found, which is no proof",
        "properties.*.run": "the number of the first run that violates it, from 1; null without one",
        "properties.*.seconds": "time from the start of the search to that run",
        "properties.*.found_length": "steps of that run up to the violation",
        "properties.*.trace_length": "steps of that run after shrinking",
        **{f"properties.*.{name}": text for name, text in BOUNDS_FIELDS.items() if name == "bounds"},
        "properties.*.explanation": "what is wrong at its end",
        "properties.*.evaluated": "instances on which it was evaluated, such as packets, in all runs together",
        "properties.*.skipped": "signals in those runs to which a property of packets could not be applied",
        "verdict": "violated or incomplete",
        "stopped": "what ended the search before every property was violated, or null",
        "seconds": "time of the search, without shrinking",
        "exit_code": "12; 11 where only Delivery is violated; 3 where nothing is",
    },
)
