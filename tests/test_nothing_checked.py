"""Every job gets a question that checks nothing. None says "holds" or "proved", and each says why."""

import json
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import click
import pytest

from precede import check
from precede.checker.cli import cli, run
from tests.common.support.java import needs_java

CASES = Path(__file__).parent / "cases"
SILENT = "vacuous/silent.py:Silent"
MUTE = shlex.quote(shlex.join([sys.executable, "vacuous/mute.py"]))
NOTHING = "nothing was checked"


QUESTIONS = {
    f"check {SILENT} --engine histories": NOTHING,
    f"check {SILENT} --engine states": NOTHING,
    f"check {SILENT} --search dfs": NOTHING,
    f"check {SILENT} --symmetry": NOTHING,
    f"check {SILENT} --sends auto": NOTHING,
    f"check {SILENT} --search random --walks 5": "not proof",
    f"check {SILENT} --search directed --runs 5": NOTHING,
    f"check {SILENT} --sizes": "nothing was measured",
    "check null --sends 1 --property CausalOrder": "one message cannot be out of order",
    "check null --dests unicast --sends-per-process 1 --property CausalOrder": "the only unicast of a process",
    "check null --dests unicast --property TotalOrder": "no two processes ever delivered the same two",
    "check rst --engine z3 --steps 2 --property CausalOrder": NOTHING,
    f"check --program {MUTE} --sends 2 --property CausalOrder": NOTHING,
    "check --replica vacuous/idle.py:Idle": NOTHING,
    "assumptions --replica vacuous/idle.py:Idle": NOTHING,
    f"explore {SILENT} --out explored": NOTHING,
    f"prove {SILENT}": NOTHING,
    "run ks --processes 2 --questions 1 --delay 0": NOTHING,
    f"minimal {SILENT}": NOTHING,
    f"compare {SILENT} {SILENT}": "nothing was compared",
    "tlc tla/Two.tla --property Small": "Small was not checked",
    "audit logs/reversed.csv --key message_id": NOTHING,
    "study compare null --seeds 1 --processes 2 --warmup 0 --measured 1 --interval-shape constant --delay 0": NOTHING,
}
"""For each command, words of the reason that it must give."""

WITHOUT_VERDICT = {"demo", "list", "node", "trace", "step", "teach", "bench", "query", "claims", "warm-cache", "schema"}
"""The commands that judge no model or log of the user's."""


def name_case(command):
    return command.replace(MUTE, "'python vacuous/mute.py'")


def find_verdicts(document):
    """Yield the value of every field called `verdict`, at any depth."""
    if isinstance(document, dict):
        if "verdict" in document:
            yield document["verdict"]
        document = list(document.values())
    for part in document if isinstance(document, list) else ():
        yield from find_verdicts(part)


@pytest.fixture(autouse=True)
def in_folder_of_cases(tmp_path, monkeypatch):
    for name in ("vacuous", "tla", "logs"):
        shutil.copytree(CASES / name, tmp_path / name)
    monkeypatch.chdir(tmp_path)


def test_every_command_with_a_verdict_is_asked():
    visible = {name for name in cli.list_commands(click.Context(cli)) if not cli.get_command(None, name).hidden}
    assert visible - WITHOUT_VERDICT == {command.split()[0] for command in QUESTIONS} | {"ablate"}


@pytest.mark.every_change
@pytest.mark.parametrize(
    "command",
    [pytest.param(each, marks=needs_java if each.startswith("tlc") else ()) for each in QUESTIONS],
    ids=name_case,
)
def test_a_job_that_checked_nothing_is_incomplete(command, capsys):
    assert run([*shlex.split(command), "--json", "result.json"]) == 3
    assert QUESTIONS[command] in " ".join(capsys.readouterr().out.split())
    verdicts = set(find_verdicts(json.loads(Path("result.json").read_text())))
    assert not verdicts & {"holds", "proved", "causal", "synchronous"}


def test_an_order_that_cannot_fail_says_so_beside_a_property_that_can():
    result = check("null", sends=1, property=["CausalOrder", "Delivery"])
    assert result.holds and "CausalOrder: holds because one message cannot be out of order" in result


@pytest.mark.every_change
def test_ablate_refuses_a_model_of_which_nothing_holds(capsys):
    assert run(["ablate", "vacuous/silent.py:Labelled", "--sends", "2"]) == 2
    assert "satisfies none of CausalOrder, Delivery, Integrity" in capsys.readouterr().err


def test_following_a_log_without_an_ordered_pair_is_incomplete():
    command = [sys.executable, "-m", "precede", "audit", "-", "--follow", "--key", "message_id"]
    process = subprocess.run(command, input=Path("logs/reversed.csv").read_text(), capture_output=True, text=True)
    assert process.returncode == 3 and NOTHING in " ".join(process.stdout.split())
