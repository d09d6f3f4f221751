"""Tests of `precede study compare`: measurements on workloads that can be computed by hand, agreement between the
Python models and the compiled kernels, and the command's output.

Exit code 12 means an early delivery, 11 a missing one, 3 an incomplete comparison, and 75 a failing model; 2, 151 and
153 mean invalid arguments or files. In the table of errors, `words` is the command line and `said` a part of the
expected output.
"""

import csv
import json
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.simulation.compare import figure, plan, runners
from precede.checker.simulation.compare.progress import ProgressEstimator, RunSize
from precede.checker.simulation.compare.report import LoadComparison, load_candidates
from precede.checker.simulation.compiled.kernels import simulate
from precede.checker.simulation.workload import Workload, generate_schedule
from precede.checker.support.formats import STUDY_COMPARISON

USER_MODELS = """
from precede.models import Model, Packet, Step
class Mine(Model):
    def start(self, me, processes):
        return (0,) * processes
    def send(self, state, message):
        return Step(state, tuple(Packet(message.sender, d, message, (1, 2, 3)) for d in message.dests))
    def receive(self, state, packet):
        return Step(state, delivered=(packet.message,))
class Deaf(Mine):
    def receive(self, state, packet):
        return None
class Broken(Mine):
    def receive(self, state, packet):
        return 1 / 0
class Stopped(Mine):
    def receive(self, state, packet):
        raise KeyboardInterrupt
class Counting(Mine):
    most = 10**9
    def start(self, me, processes):
        return 0
    def send(self, sent, message):
        header = bytes(100 * min(sent, self.most))
        return Step(sent + 1, tuple(Packet(message.sender, d, message, header) for d in message.dests))
class Window(Counting):
    most = 20
"""
COMPARED_METRICS = ("bytes", "packets", "latency", "latency_99", "memory", "estimated_bytes", "estimated_memory")
REAL_RENDER_FIGURE = figure.render_figure


def measure_model(name, engine="model", **load):
    return plan.measure(
        plan.Task(name, load_candidates([name])[name], Workload(4, warmup=8, measured=16, **load), engine)
    )


@pytest.fixture
def compare(tmp_path, monkeypatch, capsys):
    """Runs the command on a small load, without drawing: its exit code, output and error output."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(figure, "render_figure", lambda points, caption: {})
    Path("mine.py").write_text(USER_MODELS)
    small = ["study", "compare", "--processes", "3", "--seeds", "2", "--warmup", "5", "--measured", "20"]
    return lambda words: (run([*small, *words.split()]), *capsys.readouterr())


@pytest.mark.parametrize("name", runners.KERNEL_BY_MODEL)
def test_a_kernel_gives_the_same_measurements_as_its_model(name):
    load = {"delay": 0.3} | ({"channel": "fifo", "dependence": 0.5} if name == "gk" else {})
    model, kernel = measure_model(name, **load), measure_model(name, "kernel", **load)
    assert [kernel[x] for x in COMPARED_METRICS] == pytest.approx([model[x] for x in COMPARED_METRICS])


def test_rst_has_the_same_measurements_when_its_matrices_are_not_computed(monkeypatch):
    monkeypatch.setattr(runners, "MAX_RST_PROCESSES", 0)
    model, derived = measure_model("rst", delay=0.3), measure_model("rst", "kernel", delay=0.3)
    assert [derived[x] for x in COMPARED_METRICS] == pytest.approx([model[x] for x in COMPARED_METRICS])
    assert derived["processor_seconds"] is None


def test_acknowledgements_and_the_wait_at_the_sender_count():
    """A round trip takes 0.2 s, two send intervals, so message k (from 0) waits k intervals at its sender. Messages 8
    to 23 are measured."""
    found = measure_model("mattern-fuenfrocken", load="unicast", delay_shape="constant", interval_shape="constant")
    assert (found["packets"], found["latency"]) == pytest.approx((2, 0.1 + 15.5 * 0.1))
    assert found["growth"] == pytest.approx(20.5 / 12.5)


@pytest.mark.slow
def test_a_model_of_the_user_gets_a_table_a_figure_and_progress_in_a_pipe(compare, monkeypatch):
    monkeypatch.setattr(figure, "render_figure", REAL_RENDER_FIGURE)
    code, out, err = compare("mine.py:Mine rst --delay-shape constant --header 28 --json runs.json")
    assert code == 0 and err.startswith("run 1 of 4") and "a number counts as 4 bytes" in out
    rows = csv.DictReader(Path("comparison/table.csv").read_text().splitlines())
    means = {(row["model"], row["figure"]): float(row["mean"]) for row in rows}
    assert [means["mine.py:Mine", x] for x in ("bytes", "latency, ms", "memory, bytes")] == [28 + 12, 100, 12]
    assert means["rst", "bytes"] == 28 + 36
    assert "mine.py:Mine" in Path("comparison/figure.svg").read_text(encoding="utf-8")
    fields = {name.removeprefix("runs[].") for name in STUDY_COMPARISON.fields if "[]" in name}
    assert all(set(run) == fields for run in json.loads(Path("runs.json").read_text())["runs"])


def test_only_missing_and_damaged_runs_are_repeated(compare):
    first = compare("ks ks+KS-10c")[1]
    assert compare("ks ks+KS-10c") == (0, first, "")
    damaged = next(Path("comparison/runs").iterdir())
    damaged.write_text(damaged.read_text().replace('"bytes": ', '"bytes": 1'))
    _, again, err = compare("ks ks+KS-10c")
    assert again == first and err.startswith("run 4 of 4")


@pytest.mark.parametrize(
    ("words", "code", "said"),
    [
        ("mine.py:Mine --delay 1", 12, "were delivered too early"),
        ("mine.py:Deaf", 11, "were never delivered"),
        ("ks mine.py:Stopped", 3, "incomplete: stopped after 1 of 4 runs"),
        ("mine.py:Broken", 75, "seed 1: the model failed with ZeroDivisionError"),
        ("ks --delay 0.1;1", 2, "such as 0.1,1"),
        ("ks --delay nan", 151, "delay nan"),
        ("ks bss --load unicast", 2, "bss is made for broadcast"),
        ("ks-differences --channel unordered", 2, "made for fifo"),
        ("gk", 2, "give --dependence"),
        ("ks --out mine.py", 2, "this is a file"),
    ],
)
def test_violations_and_errors_are_reported(compare, words, code, said):
    found, out, err = compare(words)
    assert found == code and said in out + err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "is_shortened"),
    [("mine.py:Counting", True), ("mine.py:Counting --measured 1000", False), ("mine.py:Window", False)],
)
def test_only_a_default_run_whose_header_keeps_growing_is_shortened(compare, capsys, words, is_shortened):
    """The k-th header of each of 3 processes has 100 k bytes, so 1 MiB is reached after about 84 sends of each."""
    load = ["--processes", "3", "--seeds", "1", "--delay-shape", "constant", "--json", "runs.json"]
    assert run(["study", "compare", *load, *words.split()]) == (3 if is_shortened else 0)
    result = json.loads(Path("runs.json").read_text())
    (row,) = result["runs"]
    assert ("incomplete: the bytes and memory of mine.py:Counting" in capsys.readouterr().out) == is_shortened
    assert any("give --measured" in clause for clause in result["restrictions"]) == is_shortened
    costs = ("bytes", "memory", "estimated_bytes", "estimated_memory", "processor_seconds")
    assert {row[name] is None for name in costs} == {is_shortened}
    if is_shortened:
        assert row["warmup"] == row["measured"] == pytest.approx(42, abs=2) and row["growth"] > 1.3
    else:
        assert (row["warmup"], row["measured"]) == (45, 1000)


def test_the_remaining_time_is_scaled_from_the_runs_so_far():
    now, said = [0.0], []
    remaining = ProgressEstimator([RunSize("a", 10, 1, 100), RunSize("a", 20, 1, 200)], said.append, lambda: now[0])
    remaining.begin("first", "a")
    now[0] = 5.0
    remaining.update(0.5)
    assert said == ["first (a)", "first, about 45 s left (a)"]


@pytest.mark.parametrize(
    ("processes", "delay", "given", "warmup"),
    [(3, 0.1, None, 45), (26, 0.1, None, 156), (26, 1.0, None, 180), (500, 0.1, None, 180), (26, 0.1, 5, 5)],
)
def test_the_default_warmup_grows_with_the_processes_and_the_delay(processes, delay, given, warmup):
    assert plan.with_run_length(Workload(processes, load="unicast", delay=delay), given, None).warmup == warmup


def test_after_the_default_warmup_a_header_for_each_pair_has_stopped_growing():
    """With the 45 copies that suffice for few processes, this PRS seems to have fewer bytes than RST's 2,704."""

    def measure_bytes(warmup):
        load = plan.with_run_length(Workload(26, load="unicast", seed=1), warmup, None)
        schedule = generate_schedule(load)
        sizes = simulate("prs", schedule, readings=("PRS-2c",)).bytes
        return sizes[runners.measured_messages(schedule, load)].mean()

    assert measure_bytes(45) < 4 * 26**2 < measure_bytes(None) == pytest.approx(measure_bytes(1000), rel=0.01)


def test_a_default_warmup_that_is_cut_short_is_named_in_the_caption():
    def find_notes(warmup):
        comparison = LoadComparison(
            ["ks"], [122, 123], [0.1], 1, 0, "auto", False, warmup, None, load=None, channel=None, dependence=None
        )
        return [line for line in comparison.caption if "cut short" in line]

    (note,) = find_notes(None)
    assert note.startswith("With 123 processes") and "--warmup 738" in note
    assert find_notes(5) == []
