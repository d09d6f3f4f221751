"""Tests of the generated Markdown page for each paper: the committed pages are current and complete, their links and
commands work, and their prose agrees with the registry.

A row of the registry (checker/papers/registry) is a claim of a paper, such as C-KS-L5, or a reading: one answer to a
question that the paper leaves open, such as KS-16b.
"""

import re
import shlex
from dataclasses import replace
from pathlib import Path
from urllib.parse import unquote

import pytest

from precede.checker.cli import cli, run
from precede.checker.cli.evidence import build_task
from precede.checker.core.trace import read_trace
from precede.checker.papers.counterexample_files import find_stored_trace
from precede.checker.papers.loader import load_registry, select_rows
from precede.checker.papers.paper_pages import render_pages
from precede.checker.papers.paper_texts import CITATION, load_texts, resolve_citation
from precede.checker.papers.row_markdown import anchor_id
from precede.checker.render.renderer import draw_diagram
from precede.checker.support.errors import SpecificationError

ROOT = Path(__file__).parents[2]
PAGES = {file.name: file.read_text("utf-8") for file in (ROOT / "models" / "papers").glob("*.md")}
ROWS = load_registry()


def anchors(file: Path) -> set[str]:
    text = file.read_text("utf-8")
    headings = {re.sub(r"[^\w\- ]", "", line.lower()).replace(" ", "-") for line in re.findall(r"(?m)^#+ (.*)$", text)}
    return headings | set(re.findall(r'<a id="(.*?)">', text))


def test_the_committed_pages_are_current():
    written = render_pages(ROWS, build_task)
    stale = [name for name in written | PAGES if written.get(name) != PAGES.get(name)]
    assert stale == [], "run: precede claims --pages models/papers"


def test_every_row_of_the_registry_is_in_exactly_one_table():
    listed = re.findall(r"(?m)^\| (?:<a .*?</a>)?\*\*(\S+?)\*\*", "".join(PAGES.values()))
    assert sorted(listed) == sorted(row.id for row in ROWS)


def test_the_prose_on_a_paper_covers_every_question_about_it():
    for paper in load_texts(ROWS).papers:
        citations = CITATION.findall(paper.results + paper.readings + paper.questions)
        covered = {anchor_id(row) for sign, id in citations for row in resolve_citation(ROWS, sign, id)}
        assert {anchor_id(row) for row in ROWS if paper.includes(row) and not row.is_claim} - covered == set()


def test_each_refuting_run_has_at_most_eight_steps_and_respects_its_paper():
    for paper in load_texts(ROWS).papers:
        for refutation in paper.refutations:
            traces = [read_trace(find_stored_trace(id)) for id in refutation.claims]
            assert len({trace.schedule for trace in traces}) == 1 and len(traces[0].steps) <= 8
            bounds = traces[0].bounds
            assert not any(bounds.faults) and bounds.self_addressed == "forbidden"
            assert bounds.channel == "fifo" or "need not be FIFO" in paper.assumes


@pytest.mark.slow
def test_stored_pictures_are_what_trace_draw_gives():
    pictures = sorted(find_stored_trace("KS-2a").parent.glob("*.svg"))
    stale = [
        each.name for each in pictures if each.read_text("utf-8") != draw_diagram(read_trace(each.with_suffix(".json")))
    ]
    assert len(pictures) > 100 and stale == []


@pytest.mark.parametrize(
    ("id", "verdict"), [("KS-16b", "no effect"), ("C-KS-L5", "open"), ("C-J-I1", "refuted"), ("C-J-I4", "proved")]
)
def test_prose_that_contradicts_a_verdict_is_refused(id, verdict):
    with pytest.raises(SpecificationError, match=id):
        render_pages([replace(row, verdict=verdict) if row.id == id else row for row in ROWS], build_task)


def test_all_links_work_from_any_folder(tmp_path):
    folder = tmp_path / "new" / "my pages"
    assert run(["claims", "--pages", str(folder)]) == run(["claims", "--pages", str(folder)]) == 0
    assert {file.name for file in folder.iterdir()} == set(PAGES)
    for link in {link for file in folder.iterdir() for link in re.findall(r"\]\((\S+?)\)", file.read_text("utf-8"))}:
        path, _, place = unquote(link).partition("#")
        assert (folder / path).is_file() and (not place or place in anchors(folder / path)), link


def test_a_users_own_files_are_not_overwritten(tmp_path, capsys):
    mine = tmp_path / "jang.md"
    mine.write_text("my notes")
    assert run(["claims", "--pages", str(tmp_path)]) == 2
    assert "jang.md, which is not a page of findings" in capsys.readouterr().err
    assert run(["claims", "--pages", str(mine)]) == 2
    assert run(["claims", "C-KS", "--pages", str(tmp_path / "x")]) == 2
    assert list(tmp_path.iterdir()) == [mine] and mine.read_text() == "my notes"


def test_commands_on_the_pages_name_existing_rows_and_options():
    for command, rest in set(re.findall(r"`precede (claims|step) (?!--pages)(.*?)`", "".join(PAGES.values()))):
        parameters = cli.commands[command].make_context(command, shlex.split(rest)).params
        assert select_rows(ROWS, parameters.get("ids", ()))


@pytest.mark.slow
@pytest.mark.sample(1)
@pytest.mark.parametrize("command", re.findall(r"`precede ((?:claims [A-Z]|trace ).*?)`", PAGES["README.md"]))
def test_commands_of_the_first_page_succeed(command, tmp_path, monkeypatch):
    monkeypatch.chdir(ROOT)
    assert run([str(tmp_path / word) if word == "run.html" else word for word in shlex.split(command)]) == 0


def test_the_starvation_table_matches_the_registry():
    lines = re.findall(r"\| (\d) \| ([\d, ]+) \| \[(\S+-SENDING)\]", PAGES["tong-liittschwager-kuper.md"])
    assert len(lines) == 7
    for processes, rounds, id in lines:
        (row,) = select_rows(ROWS, [id])
        expected = [evidence.expect.values() for evidence in row.evidence if f"--processes {processes}" in evidence.run]
        assert rounds in [", ".join(each.text for each in outcomes if each.figure is not None) for outcomes in expected]
