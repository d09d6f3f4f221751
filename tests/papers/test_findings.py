"""Tests of `precede claims --findings`, which summarises the registry of the papers' claims and readings in Markdown.

A row of the registry (checker/papers/registry) is a claim, such as C-KS-T4, or a reading: one interpretation of an
ambiguous step, such as KS-2a. Its evidence is a list of commands with their expected results.
"""

from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.cli.evidence import build_task
from precede.checker.papers.findings import Finding, findings_section, load_findings, render_findings_page
from precede.checker.papers.loader import load_registry, parse_rows
from precede.checker.papers.row_markdown import escape_markdown, main_evidence
from precede.checker.support.errors import SpecificationError, UsageError

ROOT = Path(__file__).parent.parent.parent


@pytest.fixture(scope="module")
def text():
    return render_findings_page(build_task)


def test_every_row_is_on_the_page_and_every_file_it_links_to_is_there(text):
    assert [row.id for row in load_registry() if row.id not in text] == []
    links = {part.split(")")[0] for part in text.split("](")[1:]}
    assert [link for link in links if not (ROOT / "models" / "papers" / link).is_file()] == []


def test_only_refuted_rows_have_traces_and_every_picture_is_linked():
    """These files are written by `precede claims --witnesses checker/papers/counterexamples`, and by the same option of
    `precede claims --readings`."""
    folder = ROOT / "checker" / "papers" / "counterexamples"
    by_form = {form: {file.stem for file in folder.glob(f"*.{form}")} for form in ("json", "txt", "svg")}
    pages = "".join(file.read_text("utf-8") for file in (ROOT / "models" / "papers").glob("*.md"))
    assert [id for form in ("txt", "svg") for id in by_form[form] if f"{id}.{form}" not in pages] == []
    assert by_form["json"] <= {row.id for row in load_registry() if row.verdict == "refuted"}


def test_findings_name_rows_of_the_registry():
    rows = parse_rows('[[row]]\nid = "C-KS-T4"\nabout = "ks"\nstatement = "s"\nverdict = "open"\n', "x.toml")
    lines = list(findings_section(rows, [Finding("title", "text", ("C-KS",))], build_task))
    assert lines[2] == "### 1. title" and lines[6].startswith("- **C-KS-T4** (s): open, no engine decides it.")
    with pytest.raises(UsageError, match="KS-99"):
        list(findings_section(rows, [Finding("title", "text", ("KS-99",))], build_task))
    with pytest.raises(SpecificationError, match="'x' must have exactly title, text and rows"):
        load_findings('[[finding]]\ntitle = "x"\n')


def test_a_verdict_shows_the_evidence_that_it_rests_on(text):
    rows = {row.id: row for row in load_registry()}
    assert main_evidence(rows["KS-2a"]).run == "check ks --reading KS-2a --sends 3"
    assert main_evidence(rows["C-KS-T4"]).engine == "prove"
    assert "| refuted, 5 steps | exploration: 3 processes with at most 3 multicasts" in text


def test_markdown_is_escaped_outside_code_spans():
    assert escape_markdown("M[*][j] < 2, `M[*] < 2`") == "M[\\*][j] &lt; 2, `M[*] < 2`"


def test_the_command_prints_or_writes_the_page(text, capsys, tmp_path):
    assert run(["claims", "--findings"]) == 0
    assert capsys.readouterr().out == text
    assert run(["claims", "--findings", "-o", str(tmp_path / "x.md")]) == 0
    assert (tmp_path / "x.md").read_text() == text
