"""The gallery of runs: an index page with featured runs first, then chapters by paper and by kind of failure.

Each run has a card with an SVG thumbnail. The index is plain HTML that works without scripts; app/gallery.js adds a
search box and grouping by failure. The shipped counterexamples get their captions from the papers' registry.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from importlib import resources
from pathlib import Path
from urllib.parse import quote

from precede.checker.core.property_records import RECORDS
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.text import display_title
from precede.checker.core.trace.values import printable
from precede.checker.papers.loader import load_registry
from precede.checker.papers.rows import RegistryRow
from precede.checker.support.progress import counted
from .descriptions import find_built_in, non_default_readings
from .html_builder import escape_html, render_index_page
from .thumbnail import render_thumbnail

MAX_UNFOLDED = 12
LEGEND = (
    "Each line is a process, and time runs to the right. A dot is a send, a square a delivery, a broad bar a wait; a "
    "dashed message has not arrived. The ring marks the violation, orange the message that it is about, and blue the "
    "one that should have come first. Click a run to play it. A run may change a step or an assumption on "
    "purpose, and then shows no mistake of the paper."
)


@dataclass(frozen=True)
class Exhibit:
    """A run in the gallery: its name, the statement that it refutes (`shows`), the reason, and its page's file.

    Only featured runs have a `headline`. `about` names the model whose chapter it belongs to, if that differs from the
    trace's model.
    """

    name: str
    trace: Trace
    shows: str
    why: str
    page: str
    headline: str = ""
    about: str = ""

    @property
    def paper(self) -> str:
        """The authors of the algorithm, or its title if it has no paper."""
        model = find_built_in(self.about or self.trace.model)
        # A source begins like "A. D. Kshemkalyani, M. Singhal, ...": an author is a part that starts with an initial.
        parts = model.source.split(", ") if model else []
        authors = [part.split()[-1] for part in parts if part[1:2] == "."]
        if len(authors) > 1:
            return f"{', '.join(authors[:-1])} and {authors[-1]}"
        return display_title(self.trace) or self.trace.model

    @property
    def failure(self) -> str:
        """The kind of failure, as a chapter title."""
        if self.trace.violation is None:
            return "Two algorithms differ" if self.trace.sides else "No violation is recorded"
        record = RECORDS.get(self.trace.violation.property)
        return record.headline if record else "Another statement about the algorithm fails"


def render_gallery(exhibits: Iterable[Exhibit], title: str) -> str:
    """Return the HTML of the gallery's index page."""
    runs = list(exhibits)
    featured = "".join(_render_card(run, run.headline) for run in runs if run.headline)
    start = f'<section class="chosen"><h2>Start with these</h2><div class="cards">{featured}</div></section>'
    body = [
        f'<header><h1>{escape_html(title)}</h1><p class="muted">{LEGEND}</p>',
        '<p class="tools" hidden><input type="search" aria-label="Search" placeholder="Search: author, step, word">',
        '<button data-by="paper" aria-pressed="true">by paper</button>',
        '<button data-by="failure" aria-pressed="false">by what goes wrong</button>',
        '<span role="status"></span></p></header><main>',
        start if featured else "",
        '<h2 id="all">Chapters</h2><div class="chapters">',
        *_render_chapters(runs),
        "</div></main>",
    ]
    return render_index_page(printable(title), body, "gallery.js")


def _group_by(runs: Sequence[Exhibit], key: Callable[[Exhibit], str]) -> list[tuple[str, list[Exhibit]]]:
    """Group the runs by `key`, the largest group first."""
    groups = defaultdict(list)
    for run in runs:
        groups[key(run)].append(run)
    return [(title, groups[title]) for title in sorted(groups, key=lambda title: -len(groups[title]))]


def _render_chapters(runs: Sequence[Exhibit]) -> Iterator[str]:
    for paper, chapter in _group_by(sorted(runs, key=lambda run: len(run.trace.steps)), lambda run: run.paper):
        yield f"<details{' open' if len(runs) <= MAX_UNFOLDED else ''}>"
        yield f"<summary>{escape_html(paper)} <span>{counted(len(chapter), 'run')}</span></summary>"
        for failure, section in _group_by(chapter, lambda run: run.failure):
            yield f'<h3>{failure}</h3><div class="cards">{"".join(map(_render_card, section))}</div>'
        yield "</details>"


def _render_card(run: Exhibit, headline: str = "") -> str:
    trace, violation = run.trace, run.trace.violation
    readings = " ".join(f"{one.question} Here: {one.answer}." for one in non_default_readings(trace))
    title = headline or run.shows or readings or run.name
    paragraphs = [run.why]
    if violation:
        paragraphs.append(f"{violation.property}: {violation.explanation}.")
    if readings != title:
        paragraphs.append(readings)
    paragraphs.append(f"{display_title(trace)} ({trace.model}). Run {run.name}.")
    why = "".join(f"<p>{escape_html(text)}</p>" for text in paragraphs if text)
    anchor = "" if headline else f' id="{escape_html(run.name)}"'
    paper, link = escape_html(run.paper), quote(run.page, errors="surrogateescape")
    return (
        f'<article{anchor} data-paper="{paper}" data-failure="{run.failure}">'
        f'<a href="{link}">{render_thumbnail(trace)}<b>{escape_html(title)}</b></a>'
        f'<p class="muted">Algorithm: {paper}. {run.failure}; {counted(len(trace.steps), "step")}.</p>'
        f"<details><summary>Why</summary>{why}</details>"
        "</article>\n"
    )


FOLDERS = (("precede.proofs", "refutations"), ("precede.checker.papers", "counterexamples"))
"""The package and the folder of each collection of shipped traces."""
FEATURED = {
    "BSS-5b": "Checking only the sender's counter lets an answer overtake its question",
    "RST-1b": "The receiver of a multicast must count the other copies too",
    "X-7b-rst": "A multicast cannot be replaced by several unicasts",
    "X-6b-ks": "A process that blocks on a waiting message waits for ever",
    "BSS-2b": "A vector clock that also ticks at deliveries counts a message that nobody sent",
    "KS-2a": "With one wrong index in RCV(4), the log keeps information that is not needed",
    "C-KS-V2": "Merging a message's information before its delivery breaks the order",
    "GK-2a-unordered": "Without FIFO channels, a count does not tell which messages were delivered",
    "X-10b-ks": "A process that restarts with its counters at 0 breaks the order",
    "X-9a-sa": "Extra messages keep the matrix small, and can delay a delivery",
}
"""The runs that the gallery shows first, with their headlines."""


def bundled_exhibits() -> list[Exhibit]:
    """Return an exhibit for each shipped trace, the featured ones first."""
    files = {file.stem: file for file in bundled_trace_files()}
    exhibits = []
    for name in dict.fromkeys(name for name in (*FEATURED, *files) if name in files):
        row, trace = find_registry_row(name), read_trace(files[name])
        shows, why, about = (_caption(row), row.why, row.about) if row else ("", "", "")
        exhibits.append(Exhibit(name, trace, shows, why, f"{name}.html", FEATURED.get(name, ""), about))
    return exhibits


def _caption(row: RegistryRow) -> str:
    """Return the caption of a row's run. If the row is not refuted, the run changes one of its assumptions."""
    if row.verdict != "refuted":
        return f"Fails only under another assumption or reading: {row.statement}"
    caption = f"{row.question} An answer that fails: {row.statement}" if row.question else f"Refuted: {row.statement}"
    return f"{caption} ({row.sense})" if row.sense else caption


def bundled_trace_files() -> list[Path]:
    """Return the shipped trace files, sorted by name. If two have the same name, the first folder wins."""
    found: dict[str, Path] = {}
    for package, folder in FOLDERS:
        for file in Path(str(resources.files(package).joinpath(folder))).glob("*.json"):
            found.setdefault(file.stem, file)
    return [found[name] for name in sorted(found)]


def find_registry_row(name: str) -> RegistryRow | None:
    """Return the registry row for a trace name: the one with the longest id that equals the name, or that begins or
    ends it (RST-1b for "C-B-1-RST-1b")."""
    rows = [r for r in load_registry() if name == r.id or name.startswith(f"{r.id}-") or name.endswith(f"-{r.id}")]
    return max(rows, key=lambda row: len(row.id), default=None)
