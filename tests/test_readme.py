"""Tests of the README and the manuals: their files exist, and their commands print and exit as shown.

Commands marked as long run with `pytest -m sweep`. A page's commands share a folder.
"""

import re
import runpy
import sys
import tomllib
from pathlib import Path

import click
import pytest

from precede.checker.cli import cli
from precede.checker.core.loading.labels import LABEL
from precede.models.catalog import CLASSES
from tests.common.support.manuals import (
    BLOCK,
    FILE_HEADER,
    Command,
    create_inputs,
    find_sessions,
    read_files,
    run_and_compare,
)

pytestmark = pytest.mark.samples
ROOT = Path(__file__).parent.parent
TOP_FOLDERS = ("models", "checker", "tla", "proofs")
INCLUDED_FILE = re.compile(r'^ +```\w+\n +--8<-- ".*"\n +```$', re.MULTILINE)
"""A block in a tab, into which the site puts a file of the repository. That file has tests of its own."""
WRITTEN_BY_PRECEDE = (ROOT / "models/papers/README.md",)
PAGES = {
    path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8")
    for path in (
        *(ROOT / name for name in ("README.md", "CHANGELOG.md", "CONTRIBUTING.md")),
        ROOT / "models" / "pseudocode.md",
        *sorted((ROOT / "docs").rglob("*.md")),
        *(path for room in TOP_FOLDERS for path in sorted((ROOT / room).rglob("README.md"))),
    )
    if path not in WRITTEN_BY_PRECEDE
}
# The files of the tutorial change as it goes on, so test_tutorial.py runs its blocks.
EXAMPLE_PAGES = {page: text for page, text in PAGES.items() if page != "docs/tutorial.md"}
CONSOLE = {page: find_sessions(text) for page, text in EXAMPLE_PAGES.items()}
MARKS = {page: [pytest.mark.every_change] if page == "README.md" else [] for page in CONSOLE}
QUICK = [
    pytest.param(page, place, False, id=f"{page}: {block[0].text}", marks=MARKS[page])
    for page, blocks in CONSOLE.items() for place, block in enumerate(blocks)
    if not all(command.long for command in block)
]  # fmt: skip
LONG = [
    pytest.param(page, place, True, id=f"{page}: {block[0].text}, long", marks=[pytest.mark.external, *MARKS[page]])
    for page, blocks in CONSOLE.items() for place, block in enumerate(blocks)
    if any(command.long for command in block)
]  # fmt: skip


@pytest.fixture(scope="module")
def folders(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """A working folder for each page, with the files that the page shows or links to."""
    found = {}
    for page in EXAMPLE_PAGES:
        found[page] = tmp_path_factory.mktemp("reader")
        for name, content in read_files(ROOT / page).items():
            (found[page] / name).write_text(content, encoding="utf-8")
    return found


@pytest.mark.parametrize(("page", "place", "long"), [*QUICK, *LONG])
def test_commands_do_what_the_manuals_say(
    page: str, place: int, long: bool, folders: dict[str, Path],
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str],
) -> None:  # fmt: skip
    monkeypatch.chdir(folders[page])
    # A reader's command is a new process, which has not imported another test's file of the same name.
    monkeypatch.syspath_prepend(folders[page])
    for file in folders[page].glob("*.py"):
        monkeypatch.delitem(sys.modules, file.stem, raising=False)
    before: list[Command] = [command for block in CONSOLE[page][:place] for command in block]
    for command in CONSOLE[page][place]:
        if command.long == long:
            create_inputs(command, before, capsys)
            run_and_compare(command, capsys)
        before.append(command)


def test_every_code_block_is_run_or_is_plain_text() -> None:
    """Every file that a page shows must be used by one of its commands. Each block is a console session, plain text, or
    a file with a header; only the top README may have other blocks."""
    for page, text in EXAMPLE_PAGES.items():
        used = {
            word.partition(":")[0]
            for block in CONSOLE[page]
            for command in block
            for word in " ".join(command.words).split()
        }
        assert set(read_files(ROOT / page)) <= used, page
        for kind, content in BLOCK.findall(text):
            assert kind in ("console", "text") or FILE_HEADER.match(content) or page == "README.md", page
        outside = INCLUDED_FILE.sub("", BLOCK.sub("", text))
        assert "```" not in outside and not re.search(
            r"^(    |\t)\s*(precede|java|python|\$)", outside, re.MULTILINE
        ), page


def test_a_guide_links_to_each_example_file() -> None:
    linked = {name for page in (ROOT / "docs/guides").glob("*.md") for name in read_files(page)}
    assert [file.name for file in (ROOT / "docs/guides/examples").glob("*.*") if file.name not in linked] == []


def test_no_mark_of_these_tests_is_shown_to_the_reader() -> None:
    shown = re.compile(r"^\$ .* # (long\b|exit code)|^\(exit code \d+\)$", re.MULTILINE)
    assert [page for page, text in PAGES.items() if shown.search(text)] == []


def options(command: click.Command) -> set[str]:
    """The options of a command."""
    return {"--help", *(name for parameter in command.params for name in (*parameter.opts, *parameter.secondary_opts))}


def all_options(command: click.Command) -> set[str]:
    """The options of a command and of all below it."""
    below = command.commands.values() if isinstance(command, click.Group) else ()
    return options(command).union(*map(all_options, below))


@pytest.mark.parametrize("page", PAGES)
def test_commands_and_options_in_sentences_exist(page: str) -> None:
    text = BLOCK.sub("", PAGES[page])
    for inline in re.findall(r"`precede ([a-z][^`]*)`", text):
        command: click.Command = cli
        for word in inline.split():
            if isinstance(command, click.Group) and not word.startswith("-"):
                assert word in command.commands, inline
                command = command.commands[word]
        assert set(re.findall(r"(?<!\S)--?[a-z][\w-]*", inline)) <= options(command), inline
    known = all_options(cli) | {"--durations"}
    assert [name for name in re.findall(r"`(--[a-z][\w-]*)", text) if name not in known] == []


@pytest.mark.parametrize("page", PAGES)
def test_files_and_links_lead_somewhere(page: str) -> None:
    here = (ROOT / page).parent
    named = re.findall(r"`((?:models|checker|tla|proofs|docs|tests|\.ci)/[\w./-]*)`", PAGES[page])
    assert [name for name in named if not (ROOT / name).exists()] == []
    for target in re.findall(r"\]\(([^)\s]+)\)", BLOCK.sub("", PAGES[page])):
        path, _, place = target.partition("#")
        file = (here / path).resolve() if path else ROOT / page
        assert file.exists(), target
        headings = re.findall(r"^#+ (.*)$", BLOCK.sub("", file.read_text("utf-8")), re.MULTILINE) if place else []
        anchors = {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}
        assert not place or place in anchors, target


def test_each_page_that_a_source_names_exists() -> None:
    """Messages and docstrings name pages by their paths from the top of the repository."""
    sources = [path for folder in (*TOP_FOLDERS, ".ci") for path in (ROOT / folder).rglob("*.py")]
    page = re.compile(r"\b(?:docs|checker|models|proofs|tla)/[\w/-]+\.md\b")
    named = {name for path in sources for name in page.findall(path.read_text("utf-8"))}
    assert "docs/guides/tlc.md" in named and [name for name in sorted(named) if not (ROOT / name).is_file()] == []


def test_the_generated_references_have_every_command_and_function() -> None:
    pages = runpy.run_path(str(ROOT / "docs/reference_pages.py"))["build_pages"]()
    assert {f"docs/{path}" for path in pages} <= PAGES.keys()
    shown = {name for name, command in cli.commands.items() if not command.hidden}
    assert set(re.findall(r"^## precede ([\w-]+)$", pages["reference/commands.md"], re.MULTILINE)) == shown
    assert [name for name in ("check", "prove", "connect") if f"{name}(" not in pages["reference/functions.md"]] == []


def test_the_contents_list_every_page() -> None:
    listed = set(re.findall(r"^- \[.*?\]\((.*?)\)", PAGES["docs/index.md"], re.MULTILINE))
    assert {path.relative_to(ROOT / "docs").as_posix() for path in (ROOT / "docs").rglob("*.md")} - listed == {
        "index.md"
    }


def test_no_guide_sends_its_reader_into_the_tests() -> None:
    assert [page for page, text in PAGES.items() if page.startswith("docs/guides/") and "tests/" in text] == []


def test_the_readme_names_the_two_commands() -> None:
    for command in (
        "-e . && .venv/bin/precede demo --install-java --install-tlc",
        "-c .ci/constraints.txt -e '.[test]' && .venv/bin/pytest",
    ):
        assert f"\npython3 -m venv .venv && .venv/bin/pip install {command}\n" in PAGES["README.md"]


def test_the_picture_of_the_layers_is_the_contract_of_import_linter() -> None:
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]["importlinter"]["contracts"]
    inside, (checker, *outside) = (contract["layers"] for contract in contracts[:2])
    page = PAGES["docs/internals/architecture.md"]
    ((_, picture),) = BLOCK.findall(page)
    rows = [row.replace("│", "|") for row in re.findall(r"│ +(\w+(?: │ \w+)*) +│", picture)]
    assert checker == "precede.checker" and rows == [*inside, *(name.removeprefix("precede.") for name in outside)]
    assert re.findall(r"^\| `(\w+)/` \|", PAGES["checker/README.md"], re.MULTILINE) == " | ".join(inside).split(" | ")


def test_the_picture_of_the_readme_is_the_one_that_the_guide_draws(
    folders: dict[str, Path], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(folders["docs/guides/traces.md"])
    commands = [command for block in CONSOLE["docs/guides/traces.md"] for command in block]
    (drawing,) = [place for place, command in enumerate(commands) if "answer-first.svg" in command.outputs]
    create_inputs(commands[drawing], commands[:drawing], capsys)
    run_and_compare(commands[drawing], capsys)
    assert Path("answer-first.svg").read_text("utf-8") == (ROOT / "models" / "answer-first.svg").read_text("utf-8")


@pytest.mark.parametrize("name", CLASSES)
def test_every_label_of_a_model_is_in_its_pseudo_code(name: str) -> None:
    """A label is a comment such as `# R1` that names a step of the paper. Each must occur in the model's section of
    models/pseudocode.md."""
    source = (ROOT / "models" / f"{CLASSES[name].partition('.')[0]}.py").read_text("utf-8")
    labels = {
        comment.partition(" ")[0]
        for comment in re.findall(r"  # (.*)$", source, re.MULTILINE)
        if LABEL.fullmatch(comment)
    }
    sections = re.split(r"^## ", PAGES["models/pseudocode.md"], flags=re.MULTILINE)
    own = [part for part in sections if f"`{name}`" in part.partition("\n")[0]]
    (section,) = own or [part for part in sections if part.startswith("`ks`")]
    assert [label for label in sorted(labels) if not re.search(rf"(?<!\w){re.escape(label)}(?!\w)", section)] == []
