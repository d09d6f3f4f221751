"""Render the papers' example runs: an index, a page that plays each run, and the scenario files."""

from collections.abc import Iterator

from precede.checker.papers.example_runs import load_examples
from precede.checker.support.shell import format_command
from .document import build_document
from .html_builder import escape_html, render_index_page, render_page
from .notebook import MAX_BRANCH_STATES
from .thumbnail import render_thumbnail

TITLE = "The papers' example runs"
INTRO = (
    "We have the texts of these papers without their pictures. Each run here has all that the text says about it, and "
    "may look different from the printed figure. Its page lists what the paper states, and what we chose."
)


def render_examples() -> Iterator[tuple[str, str]]:
    """Yield the name and contents of each file, the index last."""
    cards = []
    for example in load_examples():
        trace, page, script = example.record(), f"{example.name}.html", f"{example.scenario.name}.txt"
        texts = {name: getattr(example, name) for name in ("intro", "stated", "chosen")}
        command = format_command("precede", "check", example.model, "--scenario", script)
        if trace.violation:  # by default, only the properties that the model claims are checked
            command += f" --property {trace.violation.property}"
        document = build_document(trace, example.title, ahead=MAX_BRANCH_STATES)
        document["example"] = texts | {"script": script, "command": command, "index": TITLE}
        yield page, render_page([document], example.title, "example.js")
        yield script, example.scenario.text
        cards.append(
            f'<article><a href="{page}">{render_thumbnail(trace)}<b>{escape_html(example.title)}</b></a></article>'
        )
    body = f'<main class="course"><h1>{TITLE}</h1><p>{INTRO}</p><div class="cards">{"".join(cards)}</div></main>'
    yield "index.html", render_index_page(TITLE, [body])
