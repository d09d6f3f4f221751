"""Generate the Markdown pages of `precede claims --pages`: an overview, one page per paper, and one for the rest.

No verdict is recomputed here. Verdicts come from the registry, runs from the stored traces, pseudo-code from
models/pseudocode.md, and prose from `paper_texts`. An *inquiry* is our question to a paper's authors. `parse_task`
turns a row's commands into tasks, which describe their bounds.

Each `_page` function yields lines of Markdown with two kinds of placeholder, which `render_pages` resolves. A citation
such as [-KS-2a] becomes a link to that row; its sign says that the text relies on the row being true (+), refuted (-)
or open (?). A link that starts with TOP/ leads into the repository.
"""

import os
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from importlib.resources import files
from pathlib import Path
from urllib.parse import quote

from precede.checker.core.result import ReceiveEvent
from precede.checker.core.trace import Trace, TraceStep, read_trace
from precede.checker.render.report import describe_bounds
from precede.checker.support.output_kinds import FINDINGS
from precede.checker.support.outputs import Output, require_folder, write_outputs
from .example_runs import load_examples
from .paper_texts import CITATION, Inquiry, Overview, PaperText, Refutation, load_texts, resolve_citation
from .row_markdown import COUNTEREXAMPLE_FOLDER, anchor_id, claims_table, markdown_table, readings_tables
from .rows import RegistryRow
from .rules import VERDICTS
from .sources import PAPERS
from .tasks import TaskParser

ROOT = Path(__file__).resolve().parents[2]
OVERVIEW_FILE, OTHERS_FILE = "README.md", "others.md"
GENERATED_NOTICE = "<!-- Written by `precede claims --pages`. Edit checker/papers/texts/ or the registry instead. -->"
RECONSTRUCTION_DISCLAIMER = (
    "A failure of our reconstruction is a question to the authors, not a verdict on their paper."
)
VERDICT_GLOSSARY = (
    ("proved", "Z3 proves it for any number of processes and messages."),
    ("holds up to a bound", "It holds in every run within the stated bound, or in the stated simulation. This says "
     "nothing about larger systems."),
    ("refuted", "A run violates it. For a claim, that run respects the paper's assumptions. A refuted *reading* is no "
     "error of the paper: it is an interpretation or a variation that does not work."),
    ("no effect", "Within the bound, the reading gives the same deliveries and facts as the default reading."),
    ("open", "We could not decide it, we only measured it, or it fails in our reconstruction of a paper that we did "
     "not read."),
)  # fmt: skip
QUALIFIERS = {
    "wrong as stated": "the statement fails under the paper's own assumptions; the explanation gives a repair.",
    "depends on the reading": "the verdict is for the reading most favourable to the authors; another reading fails.",
    "not reproduced": "we got another result, but had to guess an algorithm or a load.",
    "possible slip in our text": "our copy contradicts itself here, and the surrounding text shows the intent.",
}
"""The meaning of each value of `RegistryRow.sense`, which qualifies a verdict."""
TERMS = (
    "A *copy* is the packet that carries a message to one destination; a sender's *own copy* goes to itself. "
    'A *fact* says "process d must still get message m". It is *required* until the delivery is known, or a causally '
    "later message to d *covers* it; after that it is *redundant*. An algorithm is *exact* if it keeps the required "
    "facts and no others. Message 3.1 is the first message of process 3."
)


def write_pages(folder: Path, rows: Sequence[RegistryRow], parse_task: TaskParser) -> list[Path]:
    """Write all pages into `folder`, which is created if necessary, and return their paths.

    Links to pictures and sources lead from there to this installation. Raises as `require_folder` does, before any
    page is written.
    """
    try:
        top = quote(Path(os.path.relpath(ROOT, os.path.realpath(folder))).as_posix())
    except ValueError:  # on another drive of Windows
        top = ROOT.as_uri()
    pages = render_pages(rows, parse_task, top)
    require_folder(folder, "--pages", dict.fromkeys(pages, FINDINGS))
    write_outputs(Output("--pages", folder / name, FINDINGS, text.encode()) for name, text in pages.items())
    return [folder / name for name in pages]


def render_pages(rows: Sequence[RegistryRow], parse_task: TaskParser, top: str = "../..") -> dict[str, str]:
    """Return the Markdown of each page, by file name. `top` is the path from the pages to the repository's root.

    Raises SpecificationError if the prose relies on a verdict that `rows` do not have.
    """
    overview = load_texts(rows)
    file_of = {}  # the page on which each row stands, for the links to it
    for row in rows:
        paper_files = (paper.file for paper in overview.papers if paper.includes(row))
        file_of[row.id] = next(paper_files, OTHERS_FILE)

    def link_citation(citation: re.Match[str]) -> str:
        sign, id = citation.groups()
        first = resolve_citation(rows, sign, id)[0]
        return f"[{id}]({file_of[first.id]}#{anchor_id(first).lower()})"

    def finish_page(lines: Iterable[str]) -> str:
        text = CITATION.sub(link_citation, "\n".join([GENERATED_NOTICE, "", *lines]))
        return text.replace("](TOP/", f"]({top}/").rstrip() + "\n"

    found = {OVERVIEW_FILE: _overview_page(overview, rows)}
    for paper in overview.papers:
        found[paper.file] = _paper_page(paper, list(filter(paper.includes, rows)), parse_task)
    other_rows = [row for row in rows if file_of[row.id] == OTHERS_FILE]
    found[OTHERS_FILE] = _others_page(overview, other_rows, parse_task)
    return {file: finish_page(lines) for file, lines in found.items()}


def _overview_page(overview: Overview, rows: Sequence[RegistryRow]) -> Iterator[str]:
    """Yield the Markdown of the first page: results by paper, our method, the refutations and the inquiries."""
    yield "# The papers, checked\n"
    yield overview.introduction
    yield "## Results\n"
    for paper in overview.papers:
        status = "reconstructed; " if paper.reconstructed_from else ""
        counts = _count_verdicts(filter(paper.includes, rows))
        yield f"**[{paper.authors}, {paper.year}]({paper.file})** ({status}{counts})\n"
        yield _bullet_list(paper.summary)
    yield f"The codes link to the evidence. [Other algorithms]({OTHERS_FILE}) have a report of their own.\n"
    yield "## What we read, and how we checked it\n"
    yield overview.method
    yield from markdown_table(["verdict", "meaning"], VERDICT_GLOSSARY)
    yield "## Statements that need a correction\n"
    yield (
        "Message 3.1 is the first message of process 3. In the pictures, time runs to the right. A packet whose "
        "delivery condition is false is drawn as waiting at its receiver; no run relies on its overtaking another "
        "packet of the same channel.\n"
    )
    by_id = {row.id: row for row in rows}
    for paper in overview.papers:
        for refutation in paper.refutations:
            yield from _refutation_section(paper, refutation, by_id[refutation.claims[0]])
    yield "## Questions to the authors\n"
    yield f"{RECONSTRUCTION_DISCLAIMER} Each link leads to the run.\n"
    yield _bullet_list(
        f"{paper.authors}: [{each.title}]({paper.file}#{_anchor(each.title)})"
        for paper in overview.papers
        for each in paper.inquiries
    )
    yield "## If you doubt a verdict\n"
    yield overview.doubts


def _refutation_section(paper: PaperText, refutation: Refutation, row: RegistryRow) -> Iterator[str]:
    stored = f"{COUNTEREXAMPLE_FOLDER}/{row.id}"
    trace = read_trace(ROOT / f"{stored}.json")
    citations = ", ".join(f"[-{id}]" for id in refutation.claims)
    yield f"### {refutation.title}\n"
    yield f"**Statement** ({paper.authors}, Section {refutation.section}; {citations}). {refutation.says}\n"
    yield f"**Assumptions.** The paper assumes {paper.assumes}. This run has {describe_bounds(trace.bounds)}.\n"
    yield from commented_steps(trace, refutation.steps)
    yield f"![Space-time diagram of these {len(trace.steps)} steps](TOP/{stored}.svg)\n"
    yield f"**Repair.** {refutation.repair.strip()}\n"
    yield f"To step through the run: `precede trace html {stored}.json -o run.html`."
    yield f"The test `{row.derivation}` derives it again from the paper's pseudo-code, without precede.\n"


def _inquiry_section(inquiry: Inquiry) -> Iterator[str]:
    yield f"### {inquiry.title}\n"
    yield f"{inquiry.text.strip()} The evidence is in [{'-' if inquiry.steps else '?'}{inquiry.row}].\n"
    if inquiry.steps:
        stored = f"{COUNTEREXAMPLE_FOLDER}/{inquiry.row}"
        trace = read_trace(ROOT / f"{stored}.json")
        yield from commented_steps(trace, inquiry.steps)
        yield f"![Space-time diagram of these {len(trace.steps)} steps](TOP/{stored}.svg)\n"
        yield f"To step through the run: `precede trace html {stored}.json -o run.html`.\n"


def _cite_paper(paper: PaperText, citation: str) -> str:
    if not paper.reconstructed_from:
        return f"{PAPERS[f'C-{paper.prefix}'].title}."
    return (
        f"{citation}\n\n**We have not read this paper.** We reconstructed the algorithm from "
        f"{paper.reconstructed_from}, and every result below is about that reconstruction. {RECONSTRUCTION_DISCLAIMER}"
    )


def _paper_page(paper: PaperText, rows: Sequence[RegistryRow], parse_task: TaskParser) -> Iterator[str]:
    """Yield the Markdown of one paper's page: its algorithm, the results, and the tables of claims and readings."""
    module = f"{paper.model.replace('-', '_')}.py"
    citation, pseudo_code = _read_pseudo_code(paper.model)
    subject = "Our reconstruction" if paper.reconstructed_from else "The paper"
    yield f"# {paper.authors}, {paper.year}\n"
    yield f"{_cite_paper(paper, citation)} [The overview]({OVERVIEW_FILE}) explains our method and the verdicts.\n"
    yield _bullet_list(paper.summary)
    yield "## The algorithm\n"
    if files("precede.models").joinpath("one_page", module).is_file():
        yield (
            f"Read it on one page, in [Python](TOP/models/one_page/{module}) or in "
            f"[TLA+](TOP/tla/one_page/{paper.specification}). The full versions, which follow, add the readings.\n"
        )
    yield (
        f"{subject} assumes {paper.assumes}. The [model](TOP/models/{module}), the "
        f"[TLA+ specification](TOP/tla/{paper.specification}) and the [proof](TOP/proofs/papers/{paper.proof}) "
        "share the labels below ([notation](TOP/models/pseudocode.md)). "
        f"`precede step {paper.model} --open` lets you run the algorithm by hand.\n"
    )
    yield pseudo_code
    examples = [one for one in load_examples() if one.name.startswith(f"{paper.model}-")]
    if examples:
        yield "## Example runs\n"
        yield "`precede trace examples --open` plays [these runs](TOP/docs/results/papers.md) of the paper:\n"
        yield _bullet_list(f"{one.title.partition(', ')[2]}. {one.intro}" for one in examples)
    yield "## What holds\n"
    yield paper.results
    if paper.refutations:
        yield "## What needs a correction\n"
        yield _bullet_list(
            f"[{each.title}]({OVERVIEW_FILE}#{_anchor(each.title)}) (Section {each.section})."
            for each in paper.refutations
        )
    if paper.inquiries:
        yield "## Questions to the authors\n"
        for inquiry in paper.inquiries:
            yield from _inquiry_section(inquiry)
    yield f"## Where {'our sources leave' if paper.reconstructed_from else 'the text leaves'} a choice\n"
    yield "Most of these variations were explored within small bounds only. Each link gives the bound or the proof.\n"
    yield paper.readings
    yield "## Open questions and measurements\n"
    yield paper.questions
    yield from _claim_and_reading_tables(rows, parse_task)


def _others_page(overview: Overview, rows: Sequence[RegistryRow], parse_task: TaskParser) -> Iterator[str]:
    yield "# Other algorithms\n"
    yield (
        "We know these algorithms only from abstracts, summaries and public code. So each verdict is about "
        "[our model](TOP/models/pseudocode.md), and a failure says nothing against the original paper. "
        "The questions from [X-1] on concern several algorithms, including those of [the papers that we read]"
        f"({OVERVIEW_FILE}). [The manual](TOP/docs/reference/algorithms.md#readings) explains other abbreviations.\n"
    )
    yield overview.others
    yield from _claim_and_reading_tables(rows, parse_task)


def _claim_and_reading_tables(rows: Sequence[RegistryRow], parse_task: TaskParser) -> Iterator[str]:
    yield "## All claims\n"
    yield f"There are {_count_verdicts(rows)}. The command in a row decides it again and prints all its evidence.\n"
    yield f"{TERMS}\n"
    used = {row.sense for row in rows}
    senses = [f"*{sense}*: {text}" for sense, text in QUALIFIERS.items() if sense in used]
    if senses:
        yield _bullet_list(senses)
    yield from claims_table(rows, parse_task)
    yield "## All readings\n"
    yield "A refuted reading is an interpretation or a variation that does not work. It is no error of the paper.\n"
    yield from readings_tables(rows, parse_task)


def _read_pseudo_code(model: str) -> tuple[str, str]:
    """Return the citation and the pseudo-code in the model's section of models/pseudocode.md."""
    manual = (ROOT / "models" / "pseudocode.md").read_text(encoding="utf-8")
    (section,) = [part for part in manual.split("\n## ") if part.startswith(f"`{model}`:")]
    _heading, citation, pseudo_code = section.split("\n\n", 2)
    return citation.partition(" Reconstructed.")[0], pseudo_code


def _count_verdicts(rows: Iterable[RegistryRow]) -> str:
    counts = Counter(row.verdict for row in rows if row.is_claim)
    wordings = {"holds up to": "checked up to a bound"}
    parts = ", ".join(f"{counts[verdict]} {wordings.get(verdict, verdict)}" for verdict in VERDICTS if counts[verdict])
    return f"{counts.total()} claims: {parts}"


def _bullet_list(items: Iterable[str]) -> str:
    return "".join(f"- {item}\n" for item in items)


def _anchor(heading: str) -> str:
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def commented_steps(trace: Trace, comments: Sequence[str]) -> Iterator[str]:
    """Yield a run of sends and receipts as a numbered list, with one comment for each step."""
    for number, (step, comment) in enumerate(zip(trace.steps, comments, strict=True), 1):
        yield f"{number}. *{_describe_step(step, trace)}* {comment}".rstrip()
    yield ""


def _describe_step(step: TraceStep, trace: Trace) -> str:
    if isinstance(step.event, ReceiveEvent) and step.message is None:
        return f"Process {step.process} receives a signal from {step.event.sender}."
    assert step.message is not None and step.id is not None
    name = trace.names.message(step.id)
    if step.is_send:
        return f"Process {step.process} sends {name} to {' and '.join(map(str, sorted(step.message.dests)))}."
    if step.delivered:
        return f"Process {step.process} delivers {name}."
    return f"Message {name} arrives at process {step.process}."
