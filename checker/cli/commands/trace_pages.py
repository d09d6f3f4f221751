"""The subcommands of `precede trace` that write pages for the browser: `html`, `gallery` and `examples`.

A page is made from viewer documents, the viewer's JSON data, one for each run. The subcommands import the viewer late,
so that the command line starts quickly.
"""

from collections.abc import Callable, Iterable
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.api.jobs import require_page_name
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.trace import Trace, read_trace
from precede.checker.support import output_kinds as kinds
from precede.checker.support.errors import UsageError
from precede.checker.support.outputs import STDOUT, Output, require_folder, require_outputs, write_output, write_outputs
from precede.checker.support.progress import LoggedProgress, counted
from ..common.options import model_option, reject_options, require_output_option, write_or_print
from ..common.page_opening import open_page, write_temporary_page
from ..common.program_options import takes_program
from ..common.trace_input import message_options, read_with_hints

if TYPE_CHECKING:
    from precede.checker.output.viewer.replay import ModelSource
    from precede.checker.tlc.traces.tla_trace import TlaTrace

GALLERY_TITLE = "Counterexamples and witnesses"


@takes_program()
@click.command()
@click.argument("files", nargs=-1, required=True, type=click.Path(path_type=Path), metavar="FILE...")
@click.option("-o", "--output", metavar="x.html", help="The page to write; - is standard output.")
@click.option("--open", "opens", is_flag=True, help="Open the page in the browser; without -o, from a temporary file.")
@model_option
@click.option("--beside", metavar="MODEL", help="Show the same schedule under this model too, side by side.")
@click.option("--reading", "readings", multiple=True, metavar="ID", help="A reading of the --beside model.")
@click.option("--set", "settings", multiple=True, metavar="NAME=VALUE", help="A parameter of the --beside model.")
@click.option("--max-states", type=click.IntRange(min=0), metavar="N", help="States to branch into, as far as they "
              "fit in 1 MB; more take longer.  [default: some hundreds, fewer for a slow model]")  # fmt: skip
@message_options
def html(
    files: tuple[Path, ...], output: str | None, opens: bool, model: ModelSource, beside: str | None,
    readings: tuple[str, ...], settings: tuple[str, ...], max_states: int | None, **hints: str | None,
) -> None:  # fmt: skip
    """Make one page out of traces: play a run, see why a message waits, and try other steps.

    The page is one file that opens from disk and loads nothing. precede runs each trace again to add the statements,
    the properties and the other steps; a trace of your own model needs --model for that.
    """
    if (readings or settings) and beside is None:
        raise UsageError("--reading and --set describe the second model: name it with --beside MODEL")
    if output is None and not opens:
        raise UsageError("name the page with -o x.html, or give --open")
    if output is not None and (opens or output != STDOUT):
        require_page_name(output, "-o")
    require_output_option(output, kinds.PAGE)
    from precede.checker.output.viewer import render_page
    from precede.checker.output.viewer.document import MAX_DATA_BYTES

    traces = [read_with_hints(file, hints) for file in files]
    if not any(isinstance(trace, Trace) for trace in traces):
        needed = f"the trace of a model: {files[0]} is a run of a TLA+ specification, which no model can follow"
        reject_options(needed, "model", "program", "beside", "max_states")
    second = None if beside is None else load_model(beside, readings, settings)
    documents = []  # "called" is the title of each
    with LoggedProgress() as progress:
        for file, trace in zip(files, traces, strict=True):
            progress.update(f"{file.name}: exploring the states around the run")
            if second is not None and not isinstance(trace, Trace):
                raise UsageError(f"{file} is a run of a TLA+ specification, which no model can follow")
            documents.append(_build_document(trace, model, second, max_states, size=MAX_DATA_BYTES // len(files)))
            if len(files) > 1:
                documents[-1]["called"] = f"{file.stem}: {documents[-1]['called']}"
    # "notExecuted" says why the user's model could not run the trace again. Only traces of replicas have "compared".
    for document in documents:
        if model is not None and document.get("notExecuted") and "compared" not in document:
            click.echo(f"note: the page shows only what the trace holds, because {document['notExecuted']}", err=True)
    page = render_page(documents, documents[0]["called"])
    if output is not None:
        write_or_print(output, page, kinds.PAGE)
    if opens:
        click.echo(open_page(write_temporary_page(page) if output is None else Path(output)))


def _build_document(
    trace: Trace | TlaTrace, model: ModelSource, second: LoadedModel | None, states: int | None, size: int
) -> dict[str, Any]:
    from precede.checker.output.viewer.comparison import Side, build_view, display_name, rerun, side_by_side

    if second is None or not isinstance(trace, Trace):
        return build_view(trace, model=model, ahead=states, size=size)
    return side_by_side(Side(display_name(trace), trace, model), rerun(trace, second), ahead=states, size=size)


@click.command()
@click.argument("files", nargs=-1, type=click.Path(path_type=Path), metavar="[FILE...]")
@click.option("-o", "--output", required=True, type=click.Path(path_type=Path), metavar="FOLDER", help="The folder.")
@click.option("--title", default=GALLERY_TITLE, show_default=True, help="The title of the gallery.")
def gallery(files: tuple[Path, ...], output: Path, title: str) -> None:
    """Write a gallery: index.html with chapters, a search and a picture of each run, and a page to play each.

    Without files it shows the runs that come with precede, which refute claims and readings of the papers.
    """
    from precede.checker.output.viewer import render_page
    from precede.checker.output.viewer.comparison import build_view
    from precede.checker.output.viewer.gallery import Exhibit, bundled_exhibits, render_gallery
    from precede.checker.output.viewer.notebook import MAX_BRANCH_STATES
    from precede.checker.papers.workers import map_in_workers

    exhibits = [Exhibit(file.stem, read_trace(file), shows="", why="", page=f"{file.stem}.html") for file in files]
    if len({file.stem for file in files}) < len(files):
        raise UsageError("two of the files have the same name, and the pages are called after them")
    if any(file.stem.lower() == "index" for file in files):
        raise UsageError("a trace called index would get the page index.html, which is the gallery: rename it")
    exhibits = exhibits or bundled_exhibits()
    require_folder(output, "-o", dict.fromkeys(["index.html", *(each.page for each in exhibits)], kinds.PAGE))

    def draw(number: int) -> bytes:
        # `ahead` limits the nearby states into which the reader can branch.
        with limit_model_calls():  # a worker has no timer of the main process
            document = build_view(exhibits[number].trace, ahead=MAX_BRANCH_STATES) | {"exhibit": exhibits[number].shows}
        return render_page([document], document["called"]).encode(errors="surrogatepass")

    with LoggedProgress() as progress, closing(map_in_workers(draw, len(exhibits))) as pages:
        for number, exhibit in enumerate(exhibits, 1):
            progress.update(f"run {number} of {len(exhibits)}: {exhibit.name}")
            write_output(output / exhibit.page, next(pages).decode(errors="surrogatepass"), kinds.PAGE, "-o")
    write_output(output / "index.html", render_gallery(exhibits, title), kinds.PAGE, "-o")
    click.echo(f"{counted(len(exhibits), 'run')}, written to {output / 'index.html'}")


@click.command()
@click.option("-o", "--output", default="precede-examples", show_default=True, type=click.Path(path_type=Path),
              metavar="FOLDER", help="Where to write the pages.")  # fmt: skip
@click.option("--open", "opens", is_flag=True, help="Open them in the browser.")
def examples(output: Path, opens: bool) -> None:
    """Write the papers' own example runs, as pages to play and as scenarios to check.

    They are Figures 1 and 2 and the worked send of Kshemkalyani and Singhal, and the five types in Figure 1 of Jang et
    al. Each page says what the paper states about its run, and what the text leaves open.
    """
    from precede.checker.output.viewer.example_pages import render_examples

    write_site(output, render_examples)
    click.echo(f"pages and scenarios written to {output}; start at {output / 'index.html'}")
    if opens:
        click.echo(open_page(output / "index.html"))


def write_site(folder: Path, render: Callable[[], Iterable[tuple[str, str]]]) -> list[str]:
    """Write the pages and sources that `render` yields by name and text into the folder of -o, and return the names.

    Raises UsageError as soon as a name is that of a user's file, and then writes nothing.
    """
    require_folder(folder, "-o", {"index.html": kinds.PAGE})
    outputs = []
    with LoggedProgress() as progress:
        for name, text in render():
            kind = kinds.PAGE if name.endswith(".html") else kinds.SOURCE
            outputs.append(Output("-o", folder / name, kind, text.encode()))
            require_outputs(outputs[-1:])
            progress.update(f"running the algorithms: {name} is ready")
    write_outputs(outputs)
    return [output.path.name for output in outputs]
