"""Tests that each one-page specification agrees with its Python page, and works as a user's own file."""

import json
import re
import shutil
import subprocess
from dataclasses import dataclass, is_dataclass, replace
from importlib import import_module
from pathlib import Path

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.support.java import find_jar, select_jar
from precede.checker.tlc.common.values import parse_state
from precede.checker.tlc.specs import defect_triggers
from precede.models import Packet, Signal, Step
from tests.common.support.one_page import CLASS_NAMES, ROOT, first_command, plant
from tests.common.support.tla_runs import needs_java

pytestmark = [needs_java, pytest.mark.external]


@pytest.fixture
def copied(name, tmp_path, monkeypatch):
    """The page in the current folder, with only the files that its first comment names."""
    monkeypatch.chdir(tmp_path)
    page = ROOT / "tla" / "one_page" / f"{CLASS_NAMES[name]}.tla"
    first_comment = page.read_text("utf-8").partition("(*")[0]
    for file in re.findall(r"\w+\.(?:tla|cfg)", first_comment):
        shutil.copy(page.with_name(file), tmp_path)
    return Path(page.name)


def sort_dicts(value):
    """Return a value in which each dict lists its keys in ascending order."""
    if isinstance(value, dict):
        return dict(sorted(value.items()))
    if isinstance(value, Step | Packet | Signal):
        return type(value)(*map(sort_dicts, value))
    if type(value) in (list, tuple):
        return type(value)(map(sort_dicts, value))
    if is_dataclass(value):
        return replace(value, **{field: sort_dicts(item) for field, item in vars(value).items()})
    return value


def with_sorted_dicts(page):
    @dataclass(frozen=True)
    class Sorted(page):
        def send(self, state, message):
            return sort_dicts(super().send(state, message))

        def receive(self, state, packet):
            return sort_dicts(super().receive(state, packet))

    return Sorted


@pytest.mark.parametrize(
    ("name", "sends", "states", "python_states"),
    [("ks", 3, 8757, 10066), ("jang", 3, 8757, 10066), ("gk", 3, 36202, 36202), ("sa", 4, 10364, 10364)],
    ids=list(CLASS_NAMES),
)
def test_the_command_in_the_first_comment_finds_the_states_of_the_python_page(
    name, sends, states, python_states, copied, capsys, monkeypatch
):
    """A Python dict remembers the order of its insertions, and a model could read that order. So precede tells states
    apart that are one in TLA+. With sorted dicts, the numbers are equal."""
    find_argument, found = defect_triggers.find_stale_argument, []
    monkeypatch.setattr(defect_triggers, "find_stale_argument", lambda formulas: found.append(find_argument(formulas)))
    assert run([*first_command(copied), "--json", "-"]) == 0
    # For a defect that only older versions of TLC have, an argument with a prime would make precede search again.
    assert found == ([None] if select_jar().is_old else [])
    tlc = json.loads(capsys.readouterr().out)
    page = getattr(import_module(f"precede.models.one_page.{name}"), CLASS_NAMES[name])
    as_written, as_sorted = (check(model, sends=sends, engine="states") for model in (page, with_sorted_dicts(page)))
    assert (tlc["verdict"], as_written.verdict, as_sorted.verdict) == ("holds",) * 3
    assert (tlc["distinct_states"], as_sorted.distinct_states) == (states, states)
    assert as_written.distinct_states == python_states


OUT_OF_ORDER = "Invariant CausalOrder is violated"
NOT_MINIMAL = "Invariant Minimality is violated"
ILL_TYPED = "Invariant TypeOK is violated"


@pytest.mark.parametrize(
    ("name", "right", "wrong", "error"),
    [
        pytest.param("ks", r"{Entry(k, t_k, Dests)} \cup ", "", NOT_MINIMAL, id="RCV(3) does not insert"),
        pytest.param("ks", r"[l EXCEPT !.Dests = @ \ Dests]", "l", NOT_MINIMAL, id="SND(3) removes nothing"),
        pytest.param("ks", r"(@ \ Dests) \cup {d}", r"@ \ Dests", NOT_MINIMAL, id="SND(2) removes d too"),
        pytest.param("ks", "o.t <= SR[j][o.s]", "TRUE", OUT_OF_ORDER, id="RCV(1) does not wait"),
        pytest.param("ks", "![j][k] = t_k", "![j][k] = 0 - t_k", ILL_TYPED, id="SR is negative"),
        pytest.param("jang", "tau |-> tau_m", "tau |-> 0 - tau_m", ILL_TYPED, id="S4 sends a negative tau"),
        pytest.param("gk", "![j][i] = @ + 1", "![j][i] = @ - 1", ILL_TYPED, id="R4 counts down"),
        pytest.param("sa", "matrix[i, j] + 1", "matrix[i, j] - 1", ILL_TYPED, id="u2 counts down"),
        pytest.param("jang", r"D \ {i}", r"D \cap {i}", OUT_OF_ORDER, id="R4 keeps only the receiver"),
        pytest.param("gk", "i, packet.msg.dests)", "i, {j})", OUT_OF_ORDER, id="R3 counts one copy"),
        pytest.param(
            "sa", "|-> Column(matrix, j)", r"|-> [x \in Proc |-> 0]", OUT_OF_ORDER, id="x2 attaches no column"
        ),
        pytest.param("ks", "o.t <= SR", "o.t < SR", "Deadlock reached", id="RCV(1) waits for one more"),
        pytest.param("ks", "UNCHANGED SR", "UNCHANGED <<SR, LOG>>", "Deadlock reached", id="SND is never enabled"),
    ],
)
def test_plain_tlc_finds_a_planted_mistake(name, right, wrong, error, copied):
    plant(copied, right, wrong)
    # TLC otherwise checks liveness by the clock, and on a slow machine finds a missing delivery before the deadlock.
    command = ["java", "-XX:+UseParallelGC", "-cp", find_jar(), "tlc2.TLC", "-lncheck", "final", copied]
    assert f"Error: {error}" in subprocess.run(command, capture_output=True, text=True, timeout=300).stdout


@pytest.mark.parametrize("name", ["jang"])
def test_a_second_delivery_is_reported(name, copied, capsys):
    plant(copied, "Deliver(packet)", "DeliverAndSend(packet, {packet})")
    assert run(first_command(copied)) == 12
    assert "delivered twice" in capsys.readouterr().out


@pytest.mark.parametrize("name", CLASS_NAMES)
@pytest.mark.parametrize(("kind", "answer"), [("quick", "No error has been"), ("waits", "NoMessageWaits is violated")])
def test_plain_tlc_answers_as_the_readme_says(name, kind, answer, copied):
    config = shutil.copy(ROOT / "tla" / "one_page" / f"{copied.stem}-{kind}.cfg", ".")
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", find_jar(), "tlc2.TLC", "-config", config, copied]
    output = subprocess.run(command, capture_output=True, text=True, timeout=300).stdout
    assert answer in output
    if kind == "waits":
        last_state = re.split(r"State \d+: .*", output)[-1].partition("\n\n")[0]
        one, other = parse_state(last_state)["network"]
        assert one["to"] == other["to"] and one["msg"]["sender"] != other["msg"]["sender"]
