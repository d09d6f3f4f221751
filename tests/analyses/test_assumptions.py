"""Tests of `precede assumptions` and its stored table of each model's verdict under each channel type and fault.

The tests check the table's contents, and that recomputing a row gives the stored cells. A row is a model, and a column
is a switch: one assumption, such as "fifo" or "loss". The cell "CO 3" means that CausalOrder has a counterexample of 3
steps; "int" stands for Integrity, and "stuck" for Delivery. The model "null" delivers every message on arrival. The
mark `slow` keeps a test out of the default run.
"""

import json
from dataclasses import replace

import pytest

from precede.checker.analyses import assumptions
from precede.checker.analyses.assumptions import (
    PROPERTIES,
    STORED_TABLE,
    SWITCHES,
    Cell,
    Table,
    build_cell_bounds,
    compute_cells,
    read_table,
    result_to_cell,
)
from precede.checker.analyses.assumptions_text import format_assumptions
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.result import Counterexample, PropertyResult, Result, SendEvent
from precede.checker.support.errors import EnvironmentProblem, ModelError
from precede.checker.support.formats import ASSUMPTIONS
from precede.checker.support.stop_reason import INTERRUPTED
from precede.models.catalog import CATALOG

BOUND = Bounds(processes=3, sends=2)
CHANNELS = ("unordered", "fifo", "fifo-delivery")


@pytest.fixture(scope="module")
def stored():
    return read_table(STORED_TABLE)


def verdicts(table, model):
    return {switch: cell.format() for switch, cell in table.get_row(model).items()}


@pytest.mark.parametrize("model", ["bss", "synchronous"])
def test_recomputing_a_row_gives_the_stored_cells(stored, model):
    assert list(compute_cells(model)) == list(stored.get_row(model).values())


FINISHED_CELLS = [
    pytest.param(cell.model, cell.switch, marks=[pytest.mark.samples] * cell.beyond)
    for cell in read_table(STORED_TABLE).list_cells()
    if "the limit of" not in cell.note
]
"""The cells whose search ends below the limit on states. `precede assumptions --check` also recomputes the others."""


@pytest.mark.slow
@pytest.mark.sample(50)
@pytest.mark.parametrize(("model", "switch"), FINISHED_CELLS)
def test_recomputing_a_cell_gives_the_stored_one(stored, model, switch, monkeypatch):
    monkeypatch.setattr(assumptions, "SWITCHES", {switch: SWITCHES[switch]})
    assert list(compute_cells(model)) == [stored.cells[model, switch]]


def test_the_stored_table_covers_every_model_and_switch_at_the_default_bound(stored):
    assert [(c.model, c.switch) for c in stored.list_cells()] == [(m, s) for m in CATALOG for s in SWITCHES]
    assert [c for c in stored.list_cells() if c.bound != build_cell_bounds(CATALOG[c.model], c.switch)] == []


def test_the_stored_table_is_formatted_as_the_command_writes_it(stored):
    assert STORED_TABLE.read_text() == stored.as_text()


def test_models_made_for_fifo_channels_need_them_and_no_more(stored):
    made_for_fifo = [name for name, model in CATALOG.items() if model.channel == "fifo"]
    assert made_for_fifo
    for name in made_for_fifo:
        row = verdicts(stored, name)
        assert row["unordered"].split()[0] in ("CO", "stuck")
        assert row["fifo"] == row["fifo-delivery"] == "holds"


def test_models_made_for_unordered_channels_hold_on_every_channel(stored):
    channels = {
        name: {stored.cells[name, channel].verdict for channel in CHANNELS}
        for name, model in CATALOG.items()
        if model.channel == "unordered"
    }
    assert channels.pop("null") == channels.pop("abcast") == channels.pop("partisan") == {"violated"}
    assert channels.pop("chains-two") == {"violated"}  # its order is weaker, which shows with 4 processes
    assert channels.pop("ks-lookahead") == {"violated", "holds"}  # with FIFO channels, its violation takes 4 sends
    assert channels.pop("birman-joseph-stable") == {"incomplete"}
    assert set(map(frozenset, channels.values())) == {frozenset({"holds"})}


def test_null_violates_causal_order_in_three_steps_or_four_with_fifo(stored):
    assert verdicts(stored, "null") == dict.fromkeys(SWITCHES, "CO 3") | {"fifo": "CO 4", "fifo-delivery": "CO 4"}


def test_only_retransmission_or_a_relay_makes_up_for_a_loss(stored):
    losses = {name: stored.cells[name, "loss"].verdict for name in CATALOG}
    assert losses["synchronous"] == "not applicable"
    surviving = [name for name, verdict in losses.items() if verdict == "holds"]
    assert surviving == ["hybrid-buffering", "no-waiting", "eager-relay", "majority-echo"]


def test_some_algorithms_survive_a_duplicate(stored):
    surviving = {name for name in CATALOG if stored.cells[name, "duplicate"].verdict == "holds"}
    assert {"bss", "kimkim", "psync-requests", "ks-sequence"} <= surviving
    assert not surviving & {"rst", "ks", "jang", "ses", "prs", "oracle"}


def test_a_crash_leaves_the_others_waiting_only_where_someone_passes_messages_on(stored):
    cells = [cell for cell in stored.list_cells() if (cell.switch, cell.verdict) == ("crash", "stuck")]
    assert {cell.model for cell in cells if cell.beyond} == {"sa-phases", "hybrid-buffering", "isolated-buffers"}
    stuck = {cell.model for cell in cells if not cell.beyond}
    assert stuck == {"centralised", "hierarchical", "separators", "mattern-fuenfrocken", "mostefaoui-raynal", "lamport"}


def test_a_model_that_forbids_messages_to_oneself_says_which_reading_allows_them(stored):
    cell = stored.cells["rst", "self-network"]
    assert (cell.verdict, cell.format()) == ("not applicable", "n/a")
    assert "RST-3b" in cell.note


def test_the_bound_is_three_sends_for_channels_and_two_with_faults():
    assert build_cell_bounds(CATALOG["gk"], "unordered") == Bounds(3, 3, channel="unordered")
    assert build_cell_bounds(CATALOG["gk"], "crash+restart") == Bounds(3, 2, channel="fifo", crashes=1, restarts=1)
    assert build_cell_bounds(CATALOG["ks"], "self-at-send") == Bounds(3, 2, self_addressed="at-send")
    assert build_cell_bounds(CATALOG["mattern-fuenfrocken"], "self-network").sends == 3
    assert build_cell_bounds(CATALOG["mattern-fuenfrocken"], "loss").sends == 2
    assert build_cell_bounds(CATALOG["bss"], "loss", 4) == Bounds(3, 4, dests="broadcast", losses=1)


def make_result(stopped=None, transitions=1, **lengths):
    """Return a result with counterexamples of these lengths; None marks an undecided property."""
    schedule = SendEvent(1, frozenset({2}))
    properties = [
        PropertyResult(
            name, "incomplete" if length is None else "violated", length and Counterexample((schedule,) * length, "")
        )
        for name, length in lengths.items()
    ]
    properties += [
        PropertyResult(name, "incomplete" if stopped else "holds") for name in PROPERTIES if name not in lengths
    ]
    counts = {"distinct_states": 1, "transitions": transitions, "depth": 1, "local_states": 1, "packets": 1}
    return Result(engine="states", search="bfs", model="m", readings={}, bounds=BOUND, complete=stopped is None,
                  stopped=stopped, properties=tuple(properties), seconds=0, peak_memory_bytes=0, **counts)  # fmt: skip


def test_a_safety_violation_takes_priority_over_a_shorter_delivery_violation():
    cell = result_to_cell("m", "loss", make_result(CausalOrder=5, Delivery=2, Integrity=4))
    assert (cell.verdict, cell.property, cell.trace_length) == ("violated", "Integrity", 4)
    assert cell.note == "also CausalOrder, by 5 steps; also Delivery, by 2 steps"
    assert cell.format() == "int 4"


def test_a_lasso_is_marked_with_an_asterisk():
    result = make_result(Delivery=7)
    delivery, *others = result.properties
    delivery = replace(delivery, witness=replace(delivery.witness, loop=3))
    cell = result_to_cell("m", "loss", replace(result, properties=(delivery, *others)))
    assert (cell.verdict, cell.loop, cell.format()) == ("stuck", True, "stuck 7*")
    assert result_to_cell("m", "loss", result).format() == "stuck 7"


def test_a_stopped_search_never_reports_holds():
    assert result_to_cell("m", "loss", make_result("the limit")) == Cell(
        "m", "loss", "incomplete", BOUND, note="the limit"
    )
    cell = result_to_cell("m", "loss", make_result("the limit", CausalOrder=3, Delivery=None))
    assert (cell.verdict, cell.note) == ("violated", "undecided: Delivery, Integrity; the limit")


def test_a_system_in_which_nothing_is_sent_is_no_evidence():
    assert result_to_cell("m", "fifo", make_result(transitions=0)).verdict == "not applicable"
    assert result_to_cell("m", "fifo", make_result()) == Cell("m", "fifo", "holds", BOUND)


def test_a_limit_on_states_makes_cells_incomplete(monkeypatch):
    monkeypatch.setattr(assumptions, "MAX_STATES", 50)
    cell = next(compute_cells("rst"))
    assert (cell.verdict, cell.note) == ("incomplete", "the limit of 50 states was reached")


FAILING = """
from dataclasses import dataclass
from precede.models import Model, Step
@dataclass(frozen=True)
class Failing(Model):
    def start(self, me, processes):
        return 0
    def send(self, state, message):
        return 1 / 0
    def receive(self, state, packet):
        return Step(state, (), (packet.message,))
"""


def test_a_model_that_fails_without_faults_is_an_error(tmp_path):
    (tmp_path / "failing.py").write_text(FAILING)
    with pytest.raises(ModelError, match="division by zero"):
        list(compute_cells(f"{tmp_path / 'failing.py'}:Failing"))


def test_ctrl_c_in_an_exploration_ends_the_computation(monkeypatch):
    monkeypatch.setattr(assumptions, "model_check", lambda *_, **__: make_result(INTERRUPTED))
    with pytest.raises(KeyboardInterrupt):
        next(compute_cells("rst"))


def test_a_table_round_trips_and_a_malformed_file_is_refused(tmp_path):
    table = Table()
    table.update([Cell("null", "loss", "stuck", BOUND, "Delivery", 2, True, "x"), Cell("ks", "fifo", "holds", BOUND)])
    file = tmp_path / "table.json"
    file.write_text(table.as_text())
    assert read_table(file).cells == table.cells
    assert [cell.model for cell in read_table(file).list_cells()] == ["ks", "null"]
    valid = json.loads(file.read_text())
    assert valid == table.as_json()
    damaged = ([], {}, valid | {"version": 9}, valid | {"cells": [{}]}, valid | {"cells": 1},
               valid | {"cells": [valid["cells"][0] | {"switch": "x"}]})  # fmt: skip
    for document in damaged:
        file.write_text(json.dumps(document))
        with pytest.raises(EnvironmentProblem):
            read_table(file)


def test_the_json_has_the_declared_fields(stored):
    document = stored.as_json()
    top = {name for name in ASSUMPTIONS.fields if "." not in name}
    in_cell = {name.removeprefix("cells[].") for name in ASSUMPTIONS.fields if name.startswith("cells[].")}
    assert set(document) == top - {"needs"} | {"format", "version"}  # only a replica has "needs"
    absent = {f"bound.{name}" for name in ("operations", "writers", "reloads", "jumps", "partial_sends")}
    for cell in document["cells"]:
        assert {*cell, "warning"} | {f"bound.{name}" for name in cell["bound"]} == in_cell - absent


def test_the_printed_table_has_a_line_for_each_model_and_no_wrapped_head(stored):
    lines = [line.plain for line in format_assumptions(stored)]
    assert lines[0].split()[:3] == ["made", "for", "sends"]
    assert [line.split()[0] for line in lines[1 : 1 + len(CATALOG)]] == list(CATALOG)
    row = next(line for line in lines if line.split()[:1] == ["ks-differences"])
    assert row.split()[1:6] == ["fifo", "3/2", "multicast", "stuck", "4"]


def test_the_command_shows_the_stored_table_without_computing(monkeypatch, capsys):
    monkeypatch.setattr(assumptions, "compute_cells", None)
    assert run(["assumptions", "gk", "bss", "--json", "-"]) == 0
    cells = json.loads(capsys.readouterr().out)["cells"]
    assert [cell["model"] for cell in cells] == ["gk"] * len(SWITCHES) + ["bss"] * len(SWITCHES)


def test_check_finds_a_cell_that_was_changed_by_hand(monkeypatch, capsys, tmp_path):
    assert run(["assumptions", "bss", "--check"]) == 0
    assert "0 of 9 computed cells differ" in capsys.readouterr().out
    table = read_table(STORED_TABLE)
    table.update([replace(table.cells["bss", "loss"], trace_length=2)])
    (tmp_path / "changed.json").write_text(table.as_text())
    monkeypatch.setattr(assumptions, "STORED_TABLE", tmp_path / "changed.json")
    assert run(["assumptions", "bss", "--check"]) == 12
    assert "1 of 9 computed cells differ from the stored table: bss loss" in capsys.readouterr().out


def test_a_user_model_is_not_compared_with_the_stored_table(monkeypatch, capsys, tmp_path):
    (tmp_path / "mine.py").write_text("from precede.models.bss import BSS\nclass Mine(BSS):\n    pass\n")
    mine = f"{tmp_path / 'mine.py'}:Mine"
    monkeypatch.setattr(assumptions, "compute_cells", lambda model, *_: iter([Cell(model, "loss", "holds", BOUND)]))
    assert run(["assumptions", mine, "--check"]) == 0
    out = capsys.readouterr().out
    assert "differ" not in out and "is not compared: the stored table has only built-in models" in " ".join(out.split())
    assert run(["assumptions", mine, "bss", "--check", "--json", "-"]) == 12
    assert json.loads(capsys.readouterr().out)["differences"] == ["bss loss"]


def test_write_keeps_the_cells_of_other_models(tmp_path, capsys):
    target = tmp_path / "table.json"
    assert run(["assumptions", "null", "--write", str(target), "--sends", "1"]) == 0
    assert run(["assumptions", "bss", "--write", str(target)]) == 0
    table = read_table(target)
    assert table.models == ["bss", "null"]
    assert table.cells["null", "fifo"] == Cell("null", "fifo", "holds", Bounds(3, 1, channel="fifo"))
    assert table.get_row("bss") == read_table(STORED_TABLE).get_row("bss")


def test_an_interrupted_command_shows_what_it_has_and_says_incomplete(monkeypatch, capsys):
    def interrupted(model, *_):
        yield Cell(model, "unordered", "holds", BOUND)
        raise KeyboardInterrupt

    monkeypatch.setattr(assumptions, "compute_cells", interrupted)
    assert run(["assumptions", "ks", "rst", "--sends", "2"]) == 3
    out = capsys.readouterr().out
    assert "incomplete: interrupted" in out
    assert out.splitlines()[1].split() == ["ks", "2", "multicast", "holds"]


@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        (["nosuch"], 2),
        (["--check", "--sends", "2"], 2),
        (["bss", "--sends", "0"], 151),
        (["bss", "--write", "x.json", "--json", "x.json"], 2),
        (["bss", "--write", "pyproject.toml"], 2),
    ],
)
def test_wrong_uses_end_before_anything_is_computed(monkeypatch, tmp_path, capsys, arguments, code):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "pyproject.toml").write_text("[project]\n")
    assert run(["assumptions", *arguments]) == code
    assert capsys.readouterr().err.count("\n") == 1
    assert [path.name for path in tmp_path.iterdir()] == ["pyproject.toml"]


@pytest.mark.parametrize(
    ("model", "switch", "shown"),
    [("synchronous", "crash", "blocked 1"), ("mostefaoui-raynal", "self-at-send", "blocked 0")],
)
def test_a_blocked_sender_is_a_violation_in_every_column(monkeypatch, model, switch, shown):
    monkeypatch.setattr(assumptions, "SWITCHES", {switch: SWITCHES[switch]})
    (cell,) = compute_cells(model)
    assert (cell.verdict, cell.property, cell.format()) == ("violated", "SendProgress", shown)


def test_a_model_that_waives_send_progress_holds_although_it_refuses_a_send(monkeypatch):
    monkeypatch.setattr(assumptions, "SWITCHES", {"self-at-send": SWITCHES["self-at-send"]})
    (cell,) = compute_cells("bss-groups")
    assert (cell.verdict, cell.note) == ("holds", "")


def test_a_table_with_the_warnings_of_an_earlier_release_opens(tmp_path):
    cell = Cell("synchronous", "crash", "holds", BOUND, note="a sender can be blocked for ever (SendProgress): ...")
    document = Table({("synchronous", "crash"): cell}).as_json()
    document["cells"][0]["warning"] = "a sender can be blocked for ever (SendProgress)"
    (tmp_path / "old.json").write_text(json.dumps(document))
    assert read_table(tmp_path / "old.json").list_cells() == [cell]
