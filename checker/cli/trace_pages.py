"""`precede trace html` and `gallery`: write recorded runs as interactive HTML pages."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import require_writable, write_text
from .options import STDOUT, model_option
from .programs import takes_program

if TYPE_CHECKING:
    from precede.checker.core.loading import LoadedModel
    from precede.checker.core.trace import Trace
    from precede.checker.output.viewer.replay import ModelSource


@takes_program()
@click.command()
@click.argument("files", nargs=-1, required=True, type=click.Path(path_type=Path), metavar="FILE...")
@click.option("-o", "--output", required=True, metavar="x.html", help="The page to write; - is standard output.")
@model_option
@click.option("--beside", metavar="MODEL", help="Show the same schedule under this model too, side by side.")
@click.option("--reading", "readings", multiple=True, metavar="ID", help="A reading of the --beside model.")
@click.option("--set", "settings", multiple=True, metavar="NAME=VALUE", help="A parameter of the --beside model.")
@click.option(
    "--max-states",
    type=click.IntRange(min=0),
    metavar="N",
    help="States to branch into; fewer make the page quicker to write.  [default: as many as fit in 1 MB]",
)
def html(
    files: tuple[Path, ...], output: str, model: ModelSource, beside: str | None, readings: tuple[str, ...],
    settings: tuple[str, ...], max_states: int | None,
) -> None:  # fmt: skip
    """Make one page out of traces: play a run, see why a message waits, and try other steps.

    The page is one file that opens from disk and loads nothing. precede runs each trace again to add the statements,
    the properties and the other steps; a trace of your own model needs --model for that.
    """
    if (readings or settings) and beside is None:
        raise UsageError("--reading and --set describe the second model: name it with --beside MODEL")
    if output != STDOUT:
        probe_page(output, "-o")
    from precede.checker.core.loading import load_model
    from precede.checker.core.trace import read_trace
    from precede.checker.output.viewer import render_page
    from precede.checker.output.viewer.comparison import Side, build_view, display_name, rerun, side_by_side
    from precede.checker.output.viewer.document import MAX_BRANCH_STATES, MAX_DATA_BYTES
    from precede.checker.support.progress import ProgressLine

    traces = [read_trace(file) for file in files]
    second = None if beside is None else load_model(beside, readings, settings)
    share = MAX_BRANCH_STATES // len(files) if max_states is None else max_states, MAX_DATA_BYTES // len(files)
    documents = []
    with ProgressLine() as progress:
        for file, trace in zip(files, traces, strict=True):
            progress.update(f"{file.name}: exploring the states around the run")
            if second is None:
                documents.append(build_view(trace, "", model, *share))
            else:
                documents.append(side_by_side(Side(display_name(trace), trace, model), rerun(trace, second), *share))
            if len(files) > 1:
                documents[-1]["called"] = f"{file.stem}: {documents[-1]['called']}"
    for document in documents:
        if model is not None and document["notExecuted"]:
            click.echo(f"note: the page shows only what the trace holds, because {document['notExecuted']}", err=True)
    text = render_page(documents, documents[0]["called"])
    if output == STDOUT:
        click.echo(text, nl=False)
    else:
        write_text(Path(output), text)


@click.command()
@click.argument("files", nargs=-1, type=click.Path(path_type=Path), metavar="[FILE...]")
@click.option(
    "-o", "--output", required=True, type=click.Path(path_type=Path), metavar="FOLDER", help="Where to write."
)
@click.option("--title", default="Counterexamples and witnesses", show_default=True, help="The title of the gallery.")
def gallery(files: tuple[Path, ...], output: Path, title: str) -> None:
    """Write a gallery: index.html with chapters, a search and a picture of each run, and a page to play each.

    Without files it shows the runs that come with precede, which refute claims and readings of the papers.
    """
    from precede.checker.core.trace import read_trace
    from precede.checker.output.viewer import render_page
    from precede.checker.output.viewer.bundled_traces import bundled_exhibits
    from precede.checker.output.viewer.comparison import build_view
    from precede.checker.output.viewer.gallery import Exhibit
    from precede.checker.output.viewer.gallery import render_gallery as gallery_of
    from precede.checker.output.viewer.notebook import MAX_BRANCH_STATES
    from precede.checker.support.progress import ProgressLine

    exhibits = [Exhibit(file.stem, read_trace(file), "", "", f"{file.stem}.html") for file in files]
    if len({file.stem for file in files}) < len(files):
        raise UsageError("two of the files have the same name, and the pages are called after them")
    if any(file.stem.lower() == "index" for file in files):
        raise UsageError("a trace called index would get the page index.html, which is the gallery: rename it")
    exhibits = exhibits or bundled_exhibits()
    make_folder(output)
    with ProgressLine() as progress:
        for number, exhibit in enumerate(exhibits, 1):
            progress.update(f"run {number} of {len(exhibits)}: {exhibit.name}")
            document = build_view(exhibit.trace, ahead=MAX_BRANCH_STATES) | {"exhibit": exhibit.shows}
            write_text(output / exhibit.page, render_page([document], document["called"]))
    write_text(output / "index.html", gallery_of(exhibits, title))
    click.echo(f"{len(exhibits)} runs, written to {output / 'index.html'}")


def write_comparison(file: Path, joint: Trace, models: tuple[LoadedModel, LoadedModel], explanation: str) -> None:
    """Write the page of a run of `precede compare`, whose last step shows the difference in `explanation`."""
    from precede.checker.output.viewer import render_page
    from precede.checker.output.viewer.comparison import build_comparison

    document = build_comparison(joint, models, explanation)
    write_text(file, render_page([document], document["called"]))


def probe_page(file: str, option: str) -> None:
    """Raise a PrecedeError before a long run if the file has no HTML suffix or cannot be written."""
    if Path(file).suffix.lower() not in ("", ".html", ".htm") or file == STDOUT:
        raise UsageError(f"{option} {file}: the page is HTML; name a file that ends in .html")
    require_writable(Path(file), option)


def make_folder(output: Path) -> None:
    """Make the folder that -o names, and check that its index can be written. Raises EnvironmentProblem."""
    try:
        output.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise EnvironmentProblem(f"-o {output}: cannot be made: {error.strerror}") from None
    require_writable(output / "index.html", "-o")
