"""A built-in property is one record: a new one is checked, explained and drawn, or refused in one line."""

import json
import re
import subprocess
import sys
from dataclasses import fields, replace
from pathlib import Path

import pytest

from precede.checker.core.property_records import AGREEMENT, TOTAL_ORDER, index_records
from precede.checker.core.property_records.meanings import has_common_pair
from precede.checker.core.property_records.record import (
    RUN_PARAMETERS,
    STATE_PARAMETERS,
    STEP_PARAMETERS,
    Kind,
    PropertyRecord,
)
from precede.checker.core.semantics.violations import READERS
from precede.models import Message

WITH_NEW_RECORDS = Path(__file__).parents[1] / "cases" / "check" / "new_records.py"
PARTS = {field.name: getattr(TOTAL_ORDER, field.name) for field in fields(PropertyRecord)}
MODELS = """
from precede.models import Packet, Step
from precede.models.catalog import CATALOG

class Atomic(CATALOG["abcast"]):
    claims = ("PrefixOrder", "SameSets")

class Restless(CATALOG["null"]):
    direct = False
    def start(self, me, processes): return (me, 0)
    def send(self, state, message): return Step(state, [Packet(state[0], to, message, None) for to in message.dests])
    def receive(self, state, packet): return Step((state[0], 1), delivered=(packet.message,))
    def internal(self, state): return [Step((state[0], 3 - state[1]))] if state[1] else []
"""


@pytest.mark.parametrize("part", PARTS)
def test_a_record_without_one_of_its_parts_cannot_be_made(part):
    with pytest.raises(TypeError, match=part):
        PropertyRecord(**{name: value for name, value in PARTS.items() if name != part})


@pytest.mark.parametrize(
    "change",
    [
        {"find": None},
        {"caption": ""},
        {"required_events": "receipts"},
        {"exit_code": 1},
        {"find": lambda history: None},
        {"precondition": None},
        {"name": AGREEMENT.name},
    ],
    ids=lambda change: next(iter(change)),
)
def test_a_record_with_an_unusable_part_is_refused(change):
    with pytest.raises(TypeError):
        index_records(AGREEMENT, replace(TOTAL_ORDER, **change))


def test_a_property_of_quiescent_states_needs_a_precondition():
    with pytest.raises(TypeError, match="precondition"):
        index_records(replace(AGREEMENT, kind=Kind.AT_QUIESCENCE))


def test_total_order_is_put_to_the_test_only_by_two_common_messages():
    first, second = (Message(sender, 1, frozenset({3, 4})) for sender in (1, 2))
    assert not has_common_pair(((), (), (first, second), (first,)))
    assert has_common_pair(((), (), (first, second), (first, second)))


def test_a_run_offers_every_parameter_that_a_meaning_may_have():
    assert READERS.keys() == STATE_PARAMETERS | STEP_PARAMETERS | RUN_PARAMETERS


def run_with_new_records(folder, *commands):
    """Return the exit code and the output of each command, for a precede that has the records of the case."""
    (folder / "mine.py").write_text(MODELS)
    command = [sys.executable, WITH_NEW_RECORDS]
    done = subprocess.run(command, input=json.dumps(commands), capture_output=True, text=True, cwd=folder)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "steps", "explanation", "meaning"),
    [
        ("PrefixOrder", 4, r"delivery 1 is \d\.\d at process \d, but \d\.\d at process \d", "one sequence is a prefix"),
        ("SameSets", 2, r"process \d ends without \d\.\d", "end with the same messages"),
    ],
    ids=["PrefixOrder", "SameSets"],
)
def test_a_new_property_is_checked_explained_and_drawn(name, steps, explanation, meaning, tmp_path):
    check = f"check rst --property {name} --sends 2"
    searches = ["--search dfs", "--search random", "--search directed", "--fingerprints", "--crash 1"]
    uses = ["replay t.json", "draw t.json -o t.svg", "html t.json -o t.html", "shrink t.json -o small.json"]
    outcomes = run_with_new_records(
        tmp_path, f"{check} --trace t.json", *(f"{check} {each}" for each in searches), *(f"trace {u}" for u in uses)
    )
    assert [code for code, _ in outcomes] == [12] * 6 + [0] * 4
    assert all(re.search(explanation, text) for _, text in outcomes[:6])
    assert len(json.loads((tmp_path / "t.json").read_text())["steps"]) == steps
    assert f"{name} is still violated" in outcomes[6][1]
    assert "delivered out of turn" in (tmp_path / "t.svg").read_text()
    assert meaning in (tmp_path / "t.html").read_text()


@pytest.mark.slow
def test_a_new_property_holds_only_if_something_could_have_violated_it(tmp_path):
    atomic = "check mine.py:Atomic --processes 2 --dests broadcast --self network"
    commands = {
        f"{atomic} --sends 2": {"PrefixOrder": "holds", "SameSets": "holds", "Integrity": "holds"},
        f"{atomic} --sends 1": {"PrefixOrder": "incomplete", "SameSets": "holds", "Integrity": "holds"},
        # It delivers, but is never quiescent afterwards.
        "check mine.py:Restless --property SameSets --sends 1": {"SameSets": "incomplete"},
    }
    outcomes = run_with_new_records(tmp_path, *(f"{c} --no-strict --json {n}.json" for n, c in enumerate(commands)))
    assert [code for code, _ in outcomes] == [0, 3, 3]
    for number, verdicts in enumerate(commands.values()):
        properties = json.loads((tmp_path / f"{number}.json").read_text())["properties"]
        assert {name: each["verdict"] for name, each in properties.items()} == verdicts
    assert "no run ends after a delivery" in " ".join(outcomes[2][1].split())


@pytest.mark.slow
def test_what_does_not_support_a_new_property_refuses_it_in_one_line(tmp_path):
    jobs = ["check rst --engine histories", "check rst --engine z3", "check rst --symmetry", "prove rst", "tlc rst"]
    commands = [f"{job} --property PrefixOrder" for job in (*jobs, "explore rst --out states")]
    commands += ["check rst --property same-log", "check rst --property EventuallySame"]
    outcomes = run_with_new_records(tmp_path, *commands)
    assert [(code, len(text.splitlines())) for code, text in outcomes] == [(2, 1)] * len(commands)
    assert all("PrefixOrder" in text for _, text in outcomes[:-1]) and "EventuallySame" in outcomes[-1][1]
