"""The tour that `precede demo` prints and `precede.demo` returns, in three parts.

It checks three published algorithms; it draws the shortest run in which one of them, with a bug, violates causal order;
and it lets TLC confirm a result. The module is here, and not in `api`, because it renders a page.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from rich.text import Text

from precede.checker.api.jobs import library_call, probe_folder
from precede.checker.api.tlc_install import install_tlc_if_possible
from precede.checker.core.bounds import Bounds
from precede.checker.core.job_result import JobResult
from precede.checker.core.problem import STATE_SEARCH
from precede.checker.core.problem_options import build_problem
from precede.checker.core.result import Result
from precede.checker.core.trace import Trace, read_trace, write_trace
from precede.checker.output.viewer import build_document, render_page
from precede.checker.papers.tasks import fast_java_startup
from precede.checker.render.renderer import draw_diagram
from precede.checker.render.report import describe_bounds, fit_lines, format_table
from precede.checker.render.text import draw_text
from precede.checker.render.trace_chart import chart_of
from precede.checker.search.dispatch import check_problem
from precede.checker.search.outcome import CheckOutcome
from precede.checker.spark.installation import find_java_need
from precede.checker.support import java_install
from precede.checker.support import output_kinds as kinds
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import DISAGREE, HOLDS, EnvironmentProblem
from precede.checker.support.formats import DEMO
from precede.checker.support.java import lacks_current_tlc, select_jar
from precede.checker.support.java_choice import has_suitable_java
from precede.checker.support.options import FilePath, require_allowed
from precede.checker.support.outputs import write_output
from precede.checker.support.progress import ProgressLine
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from precede.checker.tlc.cross_check.comparison import compare_results
from precede.checker.tlc.cross_check.report import format_side_by_side
from precede.checker.tlc.cross_check.runner import run_tlc

MODELS = ("rst", "ks", "jang")
CHECK_BOUNDS = Bounds(processes=3, sends=4)
BROKEN_MODEL = "rst"
BROKEN_READING = "RST-1b"
TLC_MODEL = "ks"
TLC_BOUNDS = Bounds(processes=3, sends=3)
TLC_WORKERS = 2
STATES_ON_PAGE = 1500
"""The number of states precomputed for the HTML viewer. All of them would double the time of the demo."""
TRACE_FILE = "precede-demo.json"
DRAWING_FILE = "precede-demo.svg"
PAGE_FILE = "precede-demo.html"
FILES = {TRACE_FILE: kinds.TRACE, DRAWING_FILE: kinds.DRAWING, PAGE_FILE: kinds.PAGE}

Printer = Callable[[str | Text], None]


@dataclass(frozen=True, repr=False)
class DemoResult(JobResult):
    """The result of `demo`: its `text`, its JSON `document`, and the `trace` of the broken algorithm."""

    text: list[str | Text]
    document: dict[str, Any]
    trace: Trace | None
    as_claimed: bool
    """Whether the published algorithms hold, the broken one does not, and TLC, if it ran, agrees."""

    @property
    def verdict(self) -> str:
        """`agree` if everything is as claimed, else `disagree`."""
        return Verdict.AGREE if self.as_claimed else Verdict.DISAGREE

    def lines(self) -> list[str | Text]:
        """Return what the command prints."""
        return self.text

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede demo`."""
        return self.document


@explain_arguments
def demo(*, into: str | Path = ".", install_java: bool = False, install_tlc: bool = False) -> DemoResult:
    """Check three algorithms, show a bug in a broken one, and confirm a result with TLC if Java is installed.

    This is `precede demo`: it writes a trace, a drawing and a page into the folder `into`. Raises a `PrecedeError` if
    they cannot be written. With `install_java`, it first downloads Java unless a suitable one is there, and reports
    that on standard error. `install_tlc` does the same for a current TLC and the CommunityModules.
    """
    require_allowed("into", into, FilePath())
    folder = Path(into)
    text: list[str | Text] = []
    with library_call():
        probe_folder(folder, "--into", FILES)
        exit_code, document = run_demo(folder, text.append, None, install_java, install_tlc)
        trace = read_trace(folder / TRACE_FILE) if document["broken"]["verdict"] == Verdict.VIOLATED else None
    return DemoResult(text, document, trace, exit_code == HOLDS)


def run_demo(
    folder: Path,
    print_line: Printer,
    progress: ProgressLine | None,
    install_java: bool = False,
    install_tlc: bool = False,
) -> tuple[int, dict[str, Any]]:
    """Run the demo, and write a trace, a drawing and a page into `folder`. Return the exit code and the JSON document.

    The exit code is 0 when everything is as the algorithms claim, and 1 otherwise. Without Java, TLC is skipped.
    """

    def tell(*paragraphs: str) -> None:
        for line in fit_lines(paragraphs, hang=0):
            print_line(line)

    if install_java:
        _provide_java(progress or ProgressLine())
    if install_tlc and lacks_current_tlc():
        install_tlc_if_possible(progress or ProgressLine())
    tell(
        "Causal order: if one message can have influenced another, whoever gets both gets them in that order.\n",
        "1. Three published algorithms promise it: those of Raynal, Schiper and Toueg (rst), of Kshemkalyani and "
        f"Singhal (ks), and of Jang et al. (jang). precede tries every run of {describe_bounds(CHECK_BOUNDS)}.\n",
    )
    results = [check_model(model, CHECK_BOUNDS, progress).result for model in MODELS]
    rows = [["", "verdict", "distinct states", "seconds"]]
    rows += [[each.model, each.verdict, f"{each.distinct_states:,}", f"{each.seconds:.1f}"] for each in results]
    for line in format_table(rows, right=[2, 3]):
        print_line(line)
    tell("\nThe counts are equal because all three allow exactly the same runs; they differ in what a message carries.")

    tell(
        f"\n2. Now {BROKEN_MODEL} gets a bug: the receiver of a multicast records only its own copy, and forgets those "
        "that went to others. This is the shortest run that goes wrong (3.1 is the first message of process 3):\n"
    )
    broken, lines = check_broken_model(folder, progress)
    for line in lines:
        print_line(line)
    print_line(f"\nDrawn in {folder / DRAWING_FILE}, recorded in {folder / TRACE_FILE}.")

    tell(
        f"\n3. For a second opinion, the model checker TLC explores a TLA+ specification of {TLC_MODEL}, with at most "
        f"{TLC_BOUNDS.sends} multicasts.\n"
    )
    document = DEMO.document(checked=[r.as_json() for r in results], broken=broken.as_json(), comparison=None)
    as_claimed = all(r.verdict == Verdict.HOLDS for r in results) and broken.verdict == Verdict.VIOLATED
    try:
        with fast_java_startup():
            our_result, tlc_result = cross_check_with_tlc(progress)
    except EnvironmentProblem as error:
        tell(f"Skipped the comparison with TLC: {error}")
        return (HOLDS if as_claimed else DISAGREE), document
    for line in format_side_by_side(our_result, tlc_result):
        print_line(line)
    table = compare_results(our_result, tlc_result)
    document["comparison"] = [row._asdict() for row in table]
    return (HOLDS if as_claimed and all(row.equal for row in table) else DISAGREE), document


def _provide_java(progress: ProgressLine) -> None:
    """Install Java unless both TLC and Spark have one. A failure is only reported, since the demo can go on."""
    try:
        if not (has_suitable_java(find_java_need()) and has_suitable_java(select_jar().java_need)):
            progress.log(f"installing {java_install.describe_installation()}")
            java_install.install_java(progress)
    except EnvironmentProblem as error:
        progress.log(str(error))


def check_model(
    model: str, bounds: Bounds, progress: ProgressLine | None, readings: tuple[str, ...] = ()
) -> CheckOutcome:
    """Search all global states of a built-in model and check the properties that its paper claims."""
    problem = build_problem(model, bounds.processes, bounds.sends, readings=readings)
    outcome = check_problem(replace(problem, search=STATE_SEARCH), progress)
    raise_if_interrupted(outcome.result.stopped)
    return outcome


def check_broken_model(folder: Path, progress: ProgressLine | None) -> tuple[Result, list[Text]]:
    """Check the broken reading and write its counterexample to files. Return the result and its diagram."""
    outcome = check_model(BROKEN_MODEL, CHECK_BOUNDS, progress, (BROKEN_READING,))
    if outcome.trace is None:
        return outcome.result, [Text("No violation was found, although one was expected.")]
    write_trace(outcome.trace, folder / TRACE_FILE)
    write_output(folder / DRAWING_FILE, draw_diagram(outcome.trace), kinds.DRAWING)
    document = build_document(outcome.trace, ahead=STATES_ON_PAGE)
    write_output(folder / PAGE_FILE, render_page([document], document["called"]), kinds.PAGE)
    return outcome.result, draw_text(chart_of(outcome.trace))


def cross_check_with_tlc(progress: ProgressLine | None) -> tuple[Result, Any]:
    """Return our result and TLC's for one model. Raises EnvironmentProblem without Java or TLC."""
    outcome = check_model(TLC_MODEL, TLC_BOUNDS, progress)
    readings, properties = outcome.problem.calls.loaded.readings, outcome.problem.properties
    tlc_result = run_tlc(TLC_MODEL, readings, TLC_BOUNDS, properties, workers=TLC_WORKERS, on_progress=progress)
    raise_if_interrupted(tlc_result.stopped)
    return outcome.result, tlc_result
