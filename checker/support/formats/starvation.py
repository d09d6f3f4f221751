"""The schema of the JSON result of `precede check --silence`, which measures sender starvation.

A *silence* is a period in which a process wants to send, but the algorithm does not let it. A *reading* is an
interpretation of an ambiguous step of a paper, selected by a letter.
"""

from __future__ import annotations

from .common import BOUNDS_FIELDS, Format

SILENCE = Format(
    "precede-silence",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        **BOUNDS_FIELDS,
        "verdict": "holds if every silence within the bound ends, even if it grows; else violated or incomplete",
        "complete": "whether the whole bound was explored; if not, the rounds are lower bounds",
        "stopped": "what stopped the search; null when it is complete",
        "exit_code": "11 or 13 if a silence need never end, else 3 if the search was stopped, else 0",
        "rounds": "the longest silence with at most 0, 1, ... further sends of the others; null means for ever",
        "process": "the silent process in the run of `steps`; null if no process is ever silent",
        "begins": "the number of steps before that process wants to send",
        "steps": "a run with the longest silence, one string per step",
        "states": "states visited; one that occurs in several rounds counts in each",
        "seconds": "time of the search",
    },
)
