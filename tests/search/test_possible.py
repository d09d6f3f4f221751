"""Tests of `check --possible`, which asks whether a function is true in some run."""

import json
import sys
from pathlib import Path
from random import Random

import pytest

from precede import check, prove
from precede.checker import cli
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.output.viewer.comparison import build_view
from precede.checker.search import reduction
from precede.checker.support.errors import PropertyError, UsageError
from precede.models import Model, Packet, Signal, Step
from tests.common.oracles.reference_explorer import ReferenceExplorer, live_processes
from tests.common.oracles.reference_verdicts import Verdicts

CASES = Path(__file__).parents[1] / "cases/possible"
REGISTER, WAITS, THREE = "ends.py:Register", "asks.py:waits", "asks.py:three"
pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    for path in CASES.glob("*.py"):
        (tmp_path / path.name).write_text(path.read_text())
    monkeypatch.chdir(tmp_path)


def list_answers(result):
    return [(answer["answer"], answer["trace_length"]) for answer in result.possible.values()]


def draw_model(rng, acknowledges):
    """Return a model with the states 0 to 5, whose steps and waits are random tables."""
    sent, received, acked = ([rng.randrange(6) for _ in range(6)] for _ in range(3))
    refused = rng.randrange(1, 6), rng.randrange(6)

    class Tables(Model):
        direct, load = not acknowledges, "unicast"

        def start(self, me, processes):
            return 0

        def send(self, state, message):
            return Step(sent[state], tuple(Packet(message.sender, d, message, state) for d in message.dests))

        def receive(self, state, packet):
            if (state, packet.control) == refused:
                return None
            acks = (Signal(packet.to, packet.sender, None),) * acknowledges
            return Step(received[(state + packet.control) % 6], acks, (packet.message,))

        if acknowledges:

            def signal(self, state, signal):
                return Step(acked[state] if state % 2 else state)

    return Tables


@pytest.mark.every_change
@pytest.mark.parametrize("faults", [{}, {"lose": 1}, {"duplicate": 1}, {"crash": 1, "restart": 1}], ids=str)
@pytest.mark.parametrize("seed", range(4))
def test_each_search_gives_the_answers_and_lengths_of_the_reference(seed, faults, monkeypatch):
    def read(state):
        return [local.state for _, local in live_processes(state)]

    monkeypatch.setattr(reduction, "FULL_SEARCH_STATES", 1)  # so the default reduces at once where it may
    rng = Random(f"{seed} {faults}")
    model, options = draw_model(rng, seed % 2), {"processes": 2, "sends": 2, "workers": 1, **faults}
    explorer = ReferenceExplorer(model(), check(model, **options).result.bounds)
    oracle, total = Verdicts(explorer, explorer.explore()), rng.randrange(2, 9)
    local = [lambda state, value=value: state == value for value in range(7)]
    lengths = [oracle.distance(lambda state, value=value: value in read(state)) for value in range(7)]
    for search in ({}, {"engine": "states"}, {"fingerprints": True}, {"engine": "histories"}):
        result = check(model, possible=local, **options, **search)
        assert list_answers(result) == [("never" if n is None else "possible", n) for n in lengths], search
        assert result.exit_code == 12
    result = check(model, possible=lambda states: sum(filter(None, states)) == total, **options)
    length = oracle.distance(lambda state: sum(read(state)) == total)
    assert list_answers(result) == [("never" if length is None else "possible", length)]


def test_an_example_is_no_failure_in_any_output(capsys):
    assert cli.run(["check", REGISTER, "--sends", "2", "--possible", WAITS, "--trace", "run.json"]) == 0
    assert cli.run(["trace", "show", "run.json"]) == cli.run(["trace", "replay", "run.json", "--model", REGISTER]) == 0
    out, trace = capsys.readouterr().out, read_trace("run.json")
    assert out.startswith(f"possible: {WAITS}; a shortest such run has 3 steps")
    assert out.count(f"Why {WAITS} is true after step 3") == 2 and 'state["held"].append(packet)' in out
    assert "violated" not in out and "✗" not in out and trace.violation is None
    page = build_view(trace, model=REGISTER)
    sentence = "".join(piece[1] for piece in page["diagnosis"]["why"][0]["pieces"])
    assert page["violation"] is None and sentence == f"Why {WAITS} is true after step 3:"


def test_python_and_a_notebook_have_the_example():
    result = check(REGISTER, sends=2, possible=lambda state: bool(state["held"]))
    assert result.holds and result.possible == {"<lambda>": {"answer": "possible", "trace_length": 3, "shortest": True}}
    assert replay(result.trace, REGISTER).same and "possible: " in result._repr_html_().partition("<iframe")[0]


@pytest.mark.parametrize(("question", "sends"), [(WAITS, 1), (THREE, 3)])
def test_never_fails_the_check_and_names_the_question_and_the_bound(question, sends):
    result = check(REGISTER, sends=sends, possible=question)
    assert (result.exit_code, result.json["exit_code"], result.verdict, result.trace) == (12, 12, "violated", None)
    assert result.startswith(f"never within this bound: {question}") and f"at most {sends} broadcast" in result
    assert result.properties["Delivery"].verdict == "holds" and not any(
        line.startswith("holds") for line in result.lines()
    )


@pytest.mark.parametrize(("settings", "answer"), [((), ("possible", 5)), ("K=0", ("never", None))])
def test_sa_sends_an_extra_message_only_with_a_low_threshold(settings, answer):
    assert list_answers(check("sa", sends=3, set=settings, possible="asks.py:extra")) == [answer]


def test_a_counterexample_comes_first():
    result = check(REGISTER, sends=2, property="ends.py:same_value", possible=WAITS)
    assert result.startswith("violated: ends.py:same_value") and result.trace.violation
    assert (result.exit_code, list_answers(result)) == (12, [("possible", 3)])


@pytest.mark.parametrize(
    "options", [{"max_states": 200}, {"search": "random", "walks": 50}, {"search": "directed", "runs": 50}], ids=str
)
def test_a_search_that_is_stopped_or_sampled_does_not_say_never(options):
    result = check(REGISTER, sends=3, possible=[THREE, WAITS], **options)
    assert (result.exit_code, result.verdict) == (3, "incomplete") and "never" not in result
    assert [word for word, _ in list_answers(result)] == ["incomplete", "possible"]
    assert result.trace.example.question == WAITS


def test_a_question_about_packets_that_no_run_has_is_never_true():
    class Silent(Model):
        direct = False

        def start(self, me, processes):
            return 0

        def send(self, state, message):
            return Step(state)

        def receive(self, state, packet):
            return None

    assert list_answers(check(Silent, sends=1, possible=lambda packet: True)) == [("never", None)]


def test_a_step_and_the_end_of_a_run_can_be_asked_about():
    questions = [lambda before, after: len(after["held"]) < len(before["held"]), "ends.py:drained"]
    assert list_answers(check(REGISTER, sends=2, possible=questions)) == [("possible", 4), ("possible", 0)]


def test_a_program_can_be_asked():
    program = [sys.executable, Path(cli.__file__).parents[1] / "programs/examples/node.py"]
    result = check(
        program=program, processes=2, sends=2, workers=1, possible=lambda deliveries: len(deliveries[0]) == 2
    )
    assert (result.exit_code, list_answers(result)) == (0, [("possible", 4)])


@pytest.mark.samples
def test_the_samples_beyond_the_bound_still_follow():
    assert (
        cli.run(["check", "bss", "--sends", "2", "--strict", "--possible", "asks.py:extra", "--json", "o.json"]) == 12
    )
    assert json.loads(Path("o.json").read_text())["beyond"]["failure"] is None


@pytest.mark.parametrize(
    "options", [{"engine": "histories"}, {"symmetry": True}, {"engine": "z3"}, {"sizes": True}], ids=str
)
def test_an_engine_that_refuses_the_property_refuses_the_question(options):
    with pytest.raises(UsageError, match=r"drained|--possible"):
        check("rst", sends=2, possible="ends.py:drained", **options)


def test_mistakes_get_one_line():
    with pytest.raises(UsageError, match="possible"):
        prove("rst", possible=WAITS)
    with pytest.raises(UsageError, match="give a function of your own"):
        check("rst", possible="Delivery")
    with pytest.raises(PropertyError, match="returned a list"):
        check(REGISTER, sends=1, possible=lambda state: state["held"])
