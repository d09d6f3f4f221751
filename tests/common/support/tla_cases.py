"""The counterexamples of the specifications in tests/cases/tla. Each is searched once, for all tests of a process."""

from functools import cache
from pathlib import Path

import precede
from precede.checker.tlc.traces.tla_trace import TlaTrace

CASES = Path(__file__).parents[2] / "cases" / "tla"
INVARIANTS = {
    **dict.fromkeys(["Awkward", "Ballots", "Commit", "Hist", "Numbered", "Peek", "Vote", "Wrapped"], "Inv"),
    "explained/Audit": "NobodyBroke",
    "explained/Batch": "Inv",
    "explained/Bit": "Inv",
    "explained/Diary": "SomeoneIsBehind",
    "explained/Forms": "Broken",
    "explained/Hub": "NothingArrives",
    "explained/Ping": "NotDone",
    "explained/Tup": "NotDone",
    "explained/Two": "Safe",
}
"""A violated invariant of each specification that has messages, or something like them, or an explanation to test."""


@cache
def find_counterexample(module: str) -> TlaTrace:
    """Return the run that violates the module's entry in `INVARIANTS`."""
    constants = {"constant": ["Workers={w}"]} if module == "Commit" else {}
    file = CASES / f"{module}.tla"
    return precede.tlc(file, invariant=INVARIANTS[module], deadlock=False, workers=1, **constants).trace
