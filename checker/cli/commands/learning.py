"""The commands for learning by example: the tour `demo`, the course `teach`, and `step`, for a run by hand."""

import webbrowser
from pathlib import Path
from typing import Any

import click

from precede.checker.api.jobs import probe_folder
from precede.checker.core.problem_options import build_problem
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.hooks import java_installers
from precede.checker.support.outputs import Output
from precede.checker.support.progress import STARTING, ProgressLine
from ..common.options import console_for, json_option, model_options, require_command_outputs, write_json
from ..common.program_options import takes_program
from .trace_pages import write_site


@click.command()
@click.option("--into", type=click.Path(path_type=Path), default=".", metavar="FOLDER",
              help="Where the trace, the drawing and the page go.  [default: here]")  # fmt: skip
@click.option("--install-java", is_flag=True, help="Download Java for TLC and Spark, unless a suitable one is there.")
@click.option("--install-tlc", is_flag=True,
              help="Download a current TLC and the CommunityModules, unless they are there.")  # fmt: skip
@json_option
def demo(into: Path, install_java: bool, install_tlc: bool, json_target: str | None) -> int:
    """Check three algorithms, show a bug in a broken one, and confirm a result with TLC if Java is installed."""
    from precede.checker.output.demo import FILES, PAGE_FILE, run_demo

    probe_folder(into, "--into", FILES)
    require_command_outputs(*(Output("--into", into / name, kind) for name, kind in FILES.items()))
    out = console_for(json_target)
    if install_java:
        java_installers.clear()  # if the installation fails, do not offer it again
    with ProgressLine() as progress:
        progress.update(STARTING)
        code, document = run_demo(into, out.print, progress, install_java, install_tlc)
    out.print(f"\nTo step through the failing run, open this page in a browser: {into / PAGE_FILE}")
    write_json(json_target, document)
    return code


@click.command()
@click.option("-o", "--output", default="precede-course", show_default=True, type=click.Path(path_type=Path),
              metavar="FOLDER", help="Where to write the pages.")  # fmt: skip
@click.option("--open", "open_browser", is_flag=True, help="Open the course in the browser.")
@click.option("--playground", metavar="ADDRESS",
              help="Open the exercises in the playground at this address, not as files.")  # fmt: skip
def teach(output: Path, open_browser: bool, playground: str | None) -> None:
    """Write a short course on causal order, for the browser.

    Eleven runs lead from two messages that overtake each other to the algorithms ks, jang, gk and sa. Each asks
    a question before it shows the answer, and lets you switch off steps of the algorithm. The exercises are models
    to mend. The pages open from disk, load nothing, and can be put on any web server.
    """
    from precede.checker.output.course.pages import render_course

    pages = write_site(output, lambda: render_course(playground))
    address = (output / "index.html").resolve().as_uri()
    lessons = sum(name.startswith("lesson-") for name in pages)
    click.echo(f"{lessons} lessons, written to {output}. Open this address in a browser:\n{address}")
    if open_browser:
        webbrowser.open(address)


@takes_program("timers", "atomic")
@click.command()
@model_options
@click.option("--scenario", type=click.Path(path_type=Path), metavar="FILE",
              help="Take only the steps that a scenario file allows.")  # fmt: skip
@click.option("--port", type=click.IntRange(0, 65535), default=0, metavar="N",
              help="The port.  [default: any free one]")  # fmt: skip
@click.option("--open", "open_browser", is_flag=True, help="Open the page in the browser.")
def step(scenario: Path | None, port: int, open_browser: bool, **values: Any) -> int:
    """Step through MODEL by hand, without a search: a page on which every enabled step can be taken.

    You can undo steps, branch off at any state, and save the run as a trace or as a scripted scenario.
    The page is served on the loopback interface only, to whoever has the address that
    is printed, until Ctrl-C. The address of the page holds the run.
    """
    problem = build_problem(scenario=scenario, properties=(), **values)
    from precede.checker.output.stepper import Stepper, serve

    def announce(address: str) -> None:
        click.echo(f"{problem.calls.loaded.name}: {address}\nCtrl-C ends it.")
        if open_browser:
            webbrowser.open(address)

    try:
        serve(Stepper(problem.calls, problem.bounds, problem.scenario), port, announce)
    except OSError as error:
        message = f"--port {port}: cannot be served: {error.strerror}; leave it out for a free one"
        raise EnvironmentProblem(message) from None
    return 0
