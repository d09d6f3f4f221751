"""What a user sees of a violation in the terminal, and the help pages."""

import json
import shlex
import subprocess
import sys
import webbrowser
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlparse

import click
import pytest

from precede.checker.cli import cli, run
from precede.checker.cli.help.examples import EXAMPLES
from precede.checker.papers.counterexample_files import FOLDER

BROKEN = "check rst --reading RST-1b --sends 2"


def printed(command: str, capsys, code: int = 12) -> str:
    assert run(shlex.split(command)) == code
    return capsys.readouterr().out


@pytest.mark.slow
def test_the_parts_of_a_violation_come_in_order_and_fit_80_columns(capsys):
    text = printed(f"{BROKEN} --processes 5", capsys)
    parts = ["violated: CausalOrder", "although", "process 5\n", "✗", "SENT", f"precede {BROKEN} --processes 5 --open"]
    places = [text.index(part) for part in parts]
    assert places == sorted(places) and places[0] == 0 and text.endswith("precede trace show run.json --step 4\n")
    assert max(map(len, text.splitlines())) <= 80


def test_a_bar_ends_when_its_message_need_not_wait_any_longer(capsys):
    lines = printed("check ks --reading KS-2a --sends 3", capsys).splitlines()
    bars = [line.count("▒") for line in lines if "┃" in line]
    assert bars == [0, 0, 2, 2, 2, 1, 1, 1, 1, 1]  # step 3 delivers 1.1 at process 2; at process 3, 1.2 waits on
    assert any(line.endswith("still in transit: 1.1, 1.2") for line in lines)


@pytest.mark.slow
def test_notices_follow_the_run_and_keep_their_commands_whole(capsys):
    text = printed("check ks-lookahead --reading KS-3a --property CausalOrder", capsys)
    verdict, sentence, diagram, *_ = text.split("\n\n")
    assert verdict.endswith("self-addressed messages") and "although" in sentence and "✗" in diagram
    assert "\nreading: KS-2b" in text and "\n  precede check ks-lookahead --reading KS-2a\n" in text
    assert max(map(len, text.splitlines())) <= 80


def test_a_violated_log_has_a_diagram_and_fits_80_columns(capsys, monkeypatch, tmp_path):
    events = [("shop", "publish", "order 17"), ("billing", "consume", "order 17"), ("billing", "publish", "invoice 18")]
    events += [("mail", "consume", "invoice 18"), ("mail", "consume", "order 17")]
    lines = [json.dumps(dict(zip(("service", "op", "id"), event, strict=True))) for event in events]
    (tmp_path / "shop.txt").write_text("\n".join(lines))
    monkeypatch.chdir(tmp_path)
    text = printed("audit shop.txt", capsys)
    assert "too early: before order 17" in text.split("\n\n")[1] and "FIFO, not causally ordered" in text
    assert max(map(len, text.splitlines())) <= 80


@pytest.mark.slow
def test_a_refuted_proof_has_a_diagram(capsys):
    assert "too early: before 1.1" in printed("prove rst --reading RST-1b", capsys).split("\n\n")[2]


@pytest.mark.slow
@pytest.mark.parametrize("detail", ["Initial states", "RST-2a", "light pasts"])
def test_details_need_verbose(capsys, detail):
    command = "check rst --reading RST-1b"
    assert detail not in printed(command, capsys) and detail in printed(f"{command} -v", capsys)


def test_a_note_that_limits_the_verdict_needs_no_verbose(capsys):
    assert "64-bit fingerprints" in printed("check rst --sends 2 --engine states --fingerprints", capsys, 0)


def test_ascii_lasts_for_one_command(capsys):
    assert printed(f"{BROKEN} --ascii", capsys).isascii() and not printed(BROKEN, capsys).isascii()


def test_colours_respect_no_color(capsys, monkeypatch):
    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.delenv("NO_COLOR", raising=False)
    assert "31m" in printed(BROKEN, capsys)
    monkeypatch.setenv("NO_COLOR", "1")
    assert "\x1b" not in printed(BROKEN, capsys)


@pytest.mark.slow
def test_the_printed_command_opens_the_page(capsys, monkeypatch, tmp_path):
    opened = []
    monkeypatch.setattr(webbrowser, "open", lambda address: opened.append(address) or True)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    for command, code in ((BROKEN, 12), (f"{BROKEN} --trace '{tmp_path}/a run.json'", 0)):
        offer = printed(command, capsys).partition("browser:\n  precede")[2].partition("to list")[0]
        assert "opened file:" in printed(offer.replace("\\\n", ""), capsys, code)
        assert '"property":"CausalOrder"' in Path(urlparse(opened.pop()).path).read_text("utf-8")
    assert "example run: opened file:" in printed("check rst --sends 2 --open", capsys, 0) and len(opened) == 1


def test_changes_in_nested_states_are_named(capsys):
    text = printed(f"trace show {FOLDER / 'C-KS-V2.json'}", capsys, 0)
    assert "ks.SR[1]: 0 -> 1" in text and "buffer: + (packet=(sender=3, to=2, message=3.2," in text


@pytest.mark.slow
def test_pytest_shows_the_diagram_of_a_failed_assertion(tmp_path):
    (tmp_path / "test_mine.py").write_text(
        "from precede import check\n"
        "def run():\n    return check('null', sends=2, property='CausalOrder')\n"
        "def test_named():\n    result = run()\n    assert result.holds\n"
        "def test_inline():\n    assert run().holds\n"
        "def test_with_message():\n    result = run()\n    assert result.holds, result\n"
        "class Mute(AssertionError):\n    def __str__(self):\n        raise ValueError\n"
        "def test_without_text():\n    run()\n    raise Mute\n"
    )
    command = [sys.executable, "-m", "pytest", "-p", "no:precede", "-p", "precede.pytest_plugin", "-rN"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert output.count("- precede -") == 2 and output.count("too early: before 1.1\n") == 3, output
    assert "4 failed" in output and "INTERNALERROR" not in output


def visible_commands(command: click.Command = cli, name: str = "") -> Iterator[str]:
    yield name
    for word, below in getattr(command, "commands", {}).items():
        if not below.hidden:
            yield from visible_commands(below, f"{name} {word}".strip())


def test_every_help_begins_with_two_examples(capsys):
    for name in (*visible_commands(), "tlc --all"):
        heading, *lines = printed(f"{name} --help", capsys, 0).split("\n\n")[1].splitlines()
        assert heading == "Examples:" and sum(line.startswith(f"  precede {name[:3]}") for line in lines) == 2, name
        assert max(map(len, lines)) <= 80, name


def test_every_example_can_be_parsed():
    for line in (line for examples in EXAMPLES.values() for line in examples):
        command, words = cli, shlex.split(line.partition(" | ")[0])
        while isinstance(command, click.Group):
            command = command.commands[words.pop(0)]
        command.make_context(command.name, words)


def test_claims_are_listed_by_paper_with_totals(capsys):
    notice, listing = printed("claims --list", capsys, 0).split("\n", 1)
    *papers, total = listing.split("\n\n")
    assert notice.startswith("recorded verdicts")
    assert papers[0].startswith("Kshemkalyani and Singhal, 1998\n  C-KS-")
    counts = [len(paper.splitlines()) - 2 for paper in papers]
    assert [int(paper.splitlines()[-1].split()[0]) for paper in papers] == counts
    assert total.startswith(f"in total {sum(counts)} claims: ")
