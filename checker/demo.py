"""`precede demo`: check three algorithms, draw a counterexample to a broken one, and cross-check with TLC."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from rich.text import Text

from .answer import Answer, answer
from .bounds import Bounds
from .diagram import draw
from .errors import EnvironmentProblem
from .files import write_text
from .formats import DEMO
from .page import document_of, page
from .progress import ProgressLine
from .question import BY_STATES, ask
from .report import aligned, assumptions
from .result import Result
from .stop_reason import raise_if_interrupted
from .tlc import compare, run_tlc
from .tlc.text import comparison_lines
from .trace import write_trace
from .trace.text import show_run
from .verdicts.tools import short_java

MODELS = ("rst", "ks", "jang")
EXPLORED = Bounds(processes=3, sends=4)
BROKEN_MODEL = "rst"
BROKEN_READING = "RST-1b"
COMPARED_MODEL = "ks"
COMPARED = Bounds(processes=3, sends=3)
WORKERS = 2
STATES_ON_PAGE = 1500
"""The number of states precomputed for the HTML viewer. All of them would double the time of the demo."""
TRACE_FILE = "precede-demo.json"
DRAWING_FILE = "precede-demo.svg"
PAGE_FILE = "precede-demo.html"

Say = Callable[[str | Text], None]


def demonstrate(folder: Path, say: Say, progress: ProgressLine) -> tuple[int, dict[str, Any]]:
    """Do all of it, writing a trace, a drawing and a page into `folder`; the exit code and everything found, as JSON.

    The exit code is 0 when everything is as the algorithms claim, and 1 otherwise. Without Java, TLC is skipped.
    """
    say("Causal order: if one message can have influenced another, whoever gets both gets them in that order.\n")
    say("1. Three published algorithms promise it: those of Raynal, Schiper and Toueg (rst), of Kshemkalyani and")
    say("Singhal (ks), and of Jang et al. (jang). precede tries every run of")
    say(f"{assumptions(EXPLORED)}.\n")
    results = [explored(model, EXPLORED, progress).result for model in MODELS]
    rows = [["", "verdict", "distinct states", "transitions", "seconds", "judged"]]
    rows += [
        [
            r.model,
            r.verdict,
            f"{r.distinct_states:,}",
            f"{r.transitions:,}",
            f"{r.seconds:.1f}",
            ", ".join(p.name for p in r.properties),
        ]
        for r in results
    ]
    for line in aligned(rows, right=[2, 3, 4]):
        say(line)

    say(f"\n2. Now one step of {BROKEN_MODEL} is read in another way ({BROKEN_READING}): the receiver of a multicast")
    say("records only its own copy, and forgets those that went to others. This is the shortest run that goes wrong.")
    say("Messages are named by sender and number: 3.1 is the first message of process 3.\n")
    broken, text = caught(folder, progress)
    say(text)
    say(f"Drawn in {folder / DRAWING_FILE}, recorded in {folder / TRACE_FILE}.")

    say(f"\n3. For a second opinion, the model checker TLC explores a TLA+ specification of {COMPARED_MODEL}.")
    say("It must find the same verdict and the same number of states.\n")
    found = DEMO.document(checked=[r.as_json() for r in results], broken=broken.as_json(), comparison=None)
    as_claimed = all(r.verdict == "holds" for r in results) and broken.verdict == "violated"
    try:
        with short_java():
            ours, theirs = compared(progress)
    except EnvironmentProblem as error:
        say(f"Skipped the comparison with TLC: {error}")
        return (0 if as_claimed else 1), found
    for line in comparison_lines(ours, theirs):
        say(line)
    table = compare(ours, theirs)
    found["comparison"] = [row._asdict() for row in table]
    return (0 if as_claimed and all(row.equal for row in table) else 1), found


def explored(model: str, bounds: Bounds, progress: ProgressLine, readings: tuple[str, ...] = ()) -> Answer:
    """Search all global states of a built-in model and check the properties that its paper claims."""
    found = answer(replace(ask(model, bounds.processes, bounds.sends, readings=readings), search=BY_STATES), progress)
    raise_if_interrupted(found.result.stopped)
    return found


def caught(folder: Path, progress: ProgressLine) -> tuple[Result, str]:
    """Check the broken reading and write its counterexample to files. Return the result and the run as text."""
    found = explored(BROKEN_MODEL, EXPLORED, progress, (BROKEN_READING,))
    if found.trace is None:
        return found.result, "No violation was found, although one was expected."
    write_trace(found.trace, folder / TRACE_FILE)
    write_text(folder / DRAWING_FILE, draw(found.trace))
    document = document_of(found.trace, ahead=STATES_ON_PAGE)
    write_text(folder / PAGE_FILE, page([document], document["called"]))
    return found.result, show_run(found.trace, differences=True)


def compared(progress: ProgressLine) -> tuple[Result, Any]:
    """Return our result and TLC's for one model. Raises EnvironmentProblem without Java or TLC."""
    found = explored(COMPARED_MODEL, COMPARED, progress)
    calls, properties, ours = found.question.calls, found.question.properties, found.result
    theirs = run_tlc(COMPARED_MODEL, calls.loaded.readings, COMPARED, properties, workers=WORKERS, on_progress=progress)
    raise_if_interrupted(theirs.stopped)
    return ours, theirs
