"""Correct algorithms in the styles that new users write are proved unchanged, and their mutants never."""

from contextlib import suppress
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.cli import run
from precede.checker.core.loading import load_model
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.trusted.symexec.context import ignoring_bookkeeping
from precede.checker.prover.trusted.symexec.errors import NOT_COVERED, Unsupported
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.support.errors import ModelError
from tests.common.support.mutant_verdicts import KILLED, PROVED, Proof
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parent.parent / "cases" / "prove"
LATE_BUGS = {
    "x_rotate": [
        ("a <= b for", "a <= b or a > 5000 for"),
        ("skipped = 0\n            else", "skipped += p.sender // 500\n            else"),
    ],
    "plain_ses": [("            pass\n", "            site.t[0] %= 5000\n")],
    "styles/numpy_matrix": [("s.deliv[j] += 1", "s.deliv[j] += 1 + s.deliv[j] // 5000")],
    "styles/whole_passes": [("    progress = True", "    progress = s.stats.sent < 5000")],
    "styles/fifo_assertion": [('+ 1, "FIFO"', '% 5000 + 1, "FIFO"')],
    "styles/clock_class": [("self.clock[k] for", "self.clock[k] or v[k] > 5000 for")],
    "styles/own_exception": [("if count > allowed:", "if 5000 > count > allowed:")],
    "styles/relay_counter": [("<= state.delivered:", "<= state.delivered and deps[origin] < 5000:")],
}
"""By correct model, (old code, new code): bugs that only a huge run shows."""
STYLES = ["dict_buffer", "fifo_numbers", "index_scan", "recursion", "dependency_sets", "padded_stamps"]
OTHER_CORRECT = ["plain_waiting", "plain_cbcast", *(f"styles/{name}" for name in STYLES)]


def mutant(tmp_path, name, old="", new=""):
    source = (CASES / f"{name}.py").read_text()
    assert old in source
    (tmp_path / "changed.py").write_text(source.replace(old, new))
    return f"{tmp_path / 'changed.py'}:M"


def translate(name):
    model = load_model(name).model
    return translate_direct(model) if model.direct else translate_with_loops(model, model.load)


@pytest.mark.slow
@pytest.mark.sample(1, always=("styles/recursion",))
@pytest.mark.parametrize("name", OTHER_CORRECT)
def test_a_correct_model_is_proved_unchanged(name):
    result = prove(f"{CASES / name}.py:M", sends=2, seeds=1)
    assert result.verdict == "proved", result
    assert not any("int64" in text for text in result.hypotheses)
    assert any("recursion limit" in text for text in result.hypotheses) == ("recursion" in name)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["generator", "heap", "numpy_statistics", "ready_list"])
def test_a_buffer_loop_is_translated(name):
    with ignoring_bookkeeping():
        assert translate(f"{CASES}/styles/{name}.py:M").loops


@pytest.mark.slow
@pytest.mark.parametrize("name", LATE_BUGS)
def test_a_correct_model_is_proved_and_a_bug_that_only_a_huge_run_shows_is_refuted(tmp_path, name):
    model = f"{CASES / name}.py:M"
    with ignoring_bookkeeping():
        proof = Proof(model)
        assert proof.verdict_on(model) == PROVED
    assert any("int64" in text for text in proof.outcome.hypotheses) == ("numpy" in name)
    for number, (old, new) in enumerate(LATE_BUGS[name]):
        (folder := tmp_path / str(number)).mkdir()
        with ignoring_bookkeeping():
            assert proof.verdict_on(mutant(folder, name, old, new)) == KILLED, new


@pytest.mark.parametrize(("old", "new", "reason"), [
    ("            if all(", '            s["vc"][0] += 0 * p.sender\n            if all(', "skipping an entry changes"),
    ("                skipped = 0\n", "", "does not start its count again"),
    ("if all(", 'if len(s["queue"]) < 99 and all(', "queue is used while the loop rotates it"),
])  # fmt: skip
def test_a_rotation_that_is_no_plain_search_is_refused(tmp_path, old, new, reason):
    with pytest.raises(Unsupported, match=reason):
        translate(mutant(tmp_path, "x_rotate", old, new))


@pytest.mark.every_change
@pytest.mark.parametrize(("old", "new", "untracked"), [
    ("", "", {"state.last", "state.log"}),
    ('s["log"].append(("deliver", packet.message.number))', 's["last"] = len(s["log"])', {"state.last", "state.log"}),
    ("        if any(", '        if s["last"] is None and j > 5000 or any(', {"state.log"}),
])  # fmt: skip
def test_only_fields_that_no_step_depends_on_are_left_out(tmp_path, old, new, untracked):
    with ignoring_bookkeeping() as bookkeeping:
        translate(mutant(tmp_path, "styles/fifo_assertion", old, new))
    assert bookkeeping.untracked == untracked


@pytest.mark.parametrize(("code", "is_tracked"), [
    ('seen = []; s["log"].append(seen); seen.append(Shown()); print(s["log"])', True),
    ('seen = []; s["log"].append(seen); seen.append(j); print(s["log"], "%d" % len(s["log"]))', False),
])  # fmt: skip
def test_a_printed_field_is_tracked_if_an_item_can_get_a_formatter_later(tmp_path, code, is_tracked):
    name = mutant(tmp_path, "styles/fifo_assertion", "        if any(", f"        {code}\n        if any(")
    with (tmp_path / "changed.py").open("a") as file:
        file.write(
            "class Shown:\n    def __init__(self): self.x = 0\n    def __repr__(self): return str(1 // self.x)\n"
        )
    with ignoring_bookkeeping() as bookkeeping, suppress(Unsupported):
        translate(name)
    assert ("state.log" in bookkeeping.used) == is_tracked


TAKES_IN_A_TRY = """
from precede.models import Model, Packet, Step
class M(Model):
    direct, load = False, "broadcast"
    def start(self, me, processes):
        return {"vc": [0] * processes, "pending": []}
    def send(self, s, message):
        past = tuple(s["vc"])
        s["vc"][message.sender - 1] += 1
        return Step(s, [Packet(message.sender, d, message, past) for d in message.dests])
    def receive(self, s, packet):
        s["pending"].append(packet)
        out = []
        while True:
            ready = [p for p in s["pending"] if all(a <= b for a, b in zip(p.control, s["vc"]))]
            try:
                p = sorted(ready, key=lambda q: q.sender)[0]
            except IndexError:
                assert s["vc"][0] != 5000
                break
            s["pending"].remove(p)
            s["vc"][p.sender - 1] += 1
            out.append(p.message)
        return Step(s, delivered=out)
"""


def test_the_choice_of_an_entry_does_not_hide_the_handler_for_an_empty_list(tmp_path):
    (tmp_path / "model.py").write_text(TAKES_IN_A_TRY)
    handlers = translate(f"{tmp_path / 'model.py'}:M").handlers
    assert "the assertion holds" in {one.text for handler in handlers for one in handler.obligations}


def test_a_field_that_may_hold_a_tuple_is_no_single_value_of_a_template(tmp_path):
    name = mutant(
        tmp_path, "styles/fifo_assertion", "        if any(", '        print("%s" % s["last"])\n        if any('
    )
    with ignoring_bookkeeping(), pytest.raises(Unsupported, match="template of %"):
        translate(name)


@pytest.mark.slow
def test_a_token_with_sequence_numbers_is_translated():
    """No invariant template fits this model, so its proof stays open."""
    with ignoring_bookkeeping():
        strategies = choose_strategies(build_problem(f"{CASES}/plain_token.py:M"), (), lambda text: None)
        assert next(one for one in strategies if not isinstance(one, Unsupported)).sample_runs().calls > 100


@pytest.mark.external
@needs_java
@pytest.mark.parametrize("name", ["plain_ses", "styles/numpy_matrix"])
def test_tlc_finds_the_same_states(capsys, name):
    assert run(["tlc", f"{CASES / name}.py:M", "--sends", "2", "--dests", "unicast"]) == 0
    assert "127 in both, 0 only in precede, 0 only in TLC" in capsys.readouterr().out


OBSTACLES = """\
import random, threading
from precede.models import Model, Packet, Step
LOCK = threading.Lock()
def jitter():
    return random.Random(1).randrange(1)
class M(Model):
    load, channel = "unicast", "fifo-delivery"
    def start(self, me, processes):
        return 0.5
    def send(self, state, message):
        with LOCK:
            return Step(state, [Packet(message.sender, d, message, jitter()) for d in message.dests])
    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
"""


def test_a_refusal_lists_every_obstacle(tmp_path):
    (tmp_path / "many.py").write_text(OBSTACLES)
    result = prove(f"{tmp_path / 'many.py'}:M", processes=2, sends=2)
    assert [(one["line"], one["what"]) for one in result.obstacles if one["line"] != 11] == [
        (9, "a constant of type float is used"),
        (5, "random.Random is called"),
    ]
    assert str(result).count("unsupported: ") == 3


def test_a_refusal_without_a_tested_remedy_gives_none():
    result = prove(f"{CASES}/styles/mean_statistic.py:M", processes=2, sends=1)
    assert {one["instead"] for one in result.obstacles if "statistics" in one["what"]} == {NOT_COVERED}


def test_an_error_about_set_order_names_the_line(tmp_path):
    source = OBSTACLES.replace("return 0.5", "return {1, 2}").replace("with LOCK:", "if sorted(state):")
    (tmp_path / "order.py").write_text(source.replace("jitter())", "next(iter(state)))"))
    with pytest.raises(ModelError, match=r"iteration order of a set.*order.py, line 12$"):
        check(f"{tmp_path / 'order.py'}:M", processes=2, sends=1)
