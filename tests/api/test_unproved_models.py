"""When `prove` does not prove, it shows a short run or the true obstacle, and its advice works.

The length of each counterexample is the least that the slip's threshold allows, as counted in the table's comments.
"""

import json
import linecache
import re
import time
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.prover.invariants import theorem as prover
from precede.checker.prover.invariants.rule import driver
from precede.checker.prover.invariants.rule.wrapping import build_rule
from precede.checker.prover.invariants.searches import Searches
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.search import default_check
from precede.models import one_page

CASES = Path(__file__).parents[1] / "cases" / "prove" / "unproved"
SLIPS, STORED = CASES / "slips.py", CASES / "stored.py"
pytestmark = pytest.mark.slow


def code_at(place):
    return linecache.getline(place["file"], place["line"]).strip()


@pytest.fixture
def without_proof(monkeypatch):
    monkeypatch.setattr(prover._ProofAttempt, "_try_strategies", lambda *_: pytest.fail("a proof was tried"))
    monkeypatch.setattr(driver, "observe_runs", lambda *_: pytest.fail("the delivery rule was tried"))


@pytest.fixture
def without_later_searches(monkeypatch):
    monkeypatch.setattr(Searches, "find_counterexample", lambda _: None)


@pytest.mark.usefixtures("without_later_searches")
@pytest.mark.parametrize(("name", "exit_code", "processes", "steps", "quoted"), [
    ("Resync", 12, 2, 16, "t > s[k] + 13"),  # 15 sends, and the last one arrives
    ("StepByFive", 12, 3, 9, "self.newer("),  # 6 sends, a receipt, its answer, and the receipt of that
    ("NeighboursOnly", 12, 8, 4, "abs(k - p.to) <= 6"),  # a triangle
    ("ForgetsWhenCrowded", 12, 5, 12, 'state["recent"].add('),  # 5 sends and receipts, and one more of each
    ("GivesUp", 12, 2, 26, 'len(state["held"]) > 12'),  # 13 sends and receipts
    ("TooFarAhead", 11, 2, 44, "+ 20"),  # 22 of each
    ("BatchLimit", 11, 2, 66, "self.ready(state, p)"),  # 33 of each
], ids=lambda value: value if str(value).isalpha() else "")  # fmt: skip
@pytest.mark.samples
def test_a_slip_beyond_the_bound_gets_a_short_run_and_a_line(
    name, exit_code, processes, steps, quoted, tmp_path, monkeypatch
):
    tried = []
    monkeypatch.setattr(prover._ProofAttempt, "_try_strategies", lambda *_: tried.append(name))
    theorem = prove(f"{SLIPS}:{name}", rule=True, trace=tmp_path / "run.json")
    trace = read_trace(tmp_path / "run.json")
    assert (theorem.exit_code, trace.bounds.processes, len(trace.steps)) == (exit_code, processes, steps)
    assert replay(trace, f"{SLIPS}:{name}").violation == "there"
    assert quoted in " ".join(str(theorem).split()) and "\nWhy " in str(theorem)
    assert bool(tried) == (exit_code == 11)  # without causal order, nothing is left to prove
    assert tried or all(map(theorem.result.why_unproved, theorem.result.names))


@pytest.mark.samples
def test_after_an_early_violation_of_delivery_causal_order_is_still_proved():
    theorem = prove(f"{SLIPS}:SkipsTenth", seeds=1)
    assert (theorem.exit_code, theorem.result.violated) == (11, ["Delivery"]) and "CausalOrder" in theorem.result.proved
    assert theorem.invariant and theorem.trace_length == 19  # 10 sends and 9 receipts


@pytest.mark.samples
def test_an_early_violation_of_delivery_hides_none_of_causal_order(monkeypatch):
    monkeypatch.setattr(prover._ProofAttempt, "_try_strategies", lambda *_: None)
    monkeypatch.setattr(Searches, "_search_larger_bounds", lambda *_: None)
    theorem = prove(f"{SLIPS}:TwoFaults")
    assert (theorem.exit_code, theorem.result.trace.violation.property) == (12, "CausalOrder")
    assert sorted(theorem.result.violated) == ["CausalOrder", "Delivery"]


@pytest.mark.samples
def test_ctrl_c_during_the_proof_keeps_an_early_violation(monkeypatch):
    def interrupt(*arguments):
        raise KeyboardInterrupt

    monkeypatch.setattr(prover._ProofAttempt, "_try_strategies", interrupt)
    assert run(["prove", f"{SLIPS}:SkipsTenth"]) == 11


@pytest.mark.samples
@pytest.mark.usefixtures("without_proof")
def test_what_check_finds_beyond_its_bound_is_found_too(monkeypatch):
    monkeypatch.setattr(prover._ProofAttempt, "_try_strategies", lambda *_: None)
    theorem = prove(f"{SLIPS}:Hearsay")
    assert (theorem.exit_code, theorem.result.trace.bounds.processes, theorem.result.trace.bounds.sends) == (12, 4, 4)


@pytest.mark.usefixtures("without_later_searches")
def test_the_buffer_is_not_blamed_if_the_rule_has_no_proof_either(monkeypatch):
    monkeypatch.setattr(Searches, "finish_long_runs", lambda _: None)  # they would find its 100,000 sends
    theorem = prove(f"{SLIPS}:Saturating", sends=2, seeds=1)
    assert theorem.verdict == "open" and "hold-back buffer" not in str(theorem)
    assert "min(t, 100_000)" in code_at(theorem.remedy) and "without the limit 100000" in theorem.remedy["text"]


@pytest.mark.usefixtures("without_later_searches")
@pytest.mark.parametrize("store", [
    's["notes"][k] = {}', 's["notes"].setdefault(k, {})', 's["notes"].update([(k, {})])',
])  # fmt: skip
def test_the_line_that_stores_an_object_of_the_packet_is_named(store, tmp_path):
    (tmp_path / "m.py").write_text(STORED.read_text().replace('s["notes"][k] = note', store.format("note")))
    (obstacle,) = prove(f"{tmp_path}/m.py:SparseSes", sends=1).obstacles
    assert code_at(obstacle) == store.format("note") and "an object of the packet is stored" in obstacle["what"]


@pytest.mark.usefixtures("without_later_searches")
def test_the_advised_copy_gives_a_proof(tmp_path):
    (written,) = re.findall("`(.*?)`", prove(f"{STORED}:SparseSes", sends=1).outside["instead"])
    (tmp_path / "m.py").write_text(
        STORED.read_text().replace("] = note\n", f"] = {written.replace('(x)', '(note)')}\n")
    )
    assert prove(f"{tmp_path}/m.py:SparseSes", sends=2, seeds=1).proved


@pytest.mark.usefixtures("without_later_searches")
def test_with_a_buffer_the_advised_copy_lets_the_rule_be_translated(tmp_path):
    """That is all that the copy can do here: the invariant of this rule is not among the templates."""
    theorem = prove(f"{STORED}:EarlyTick", sends=1)
    line, (written,) = code_at(theorem.outside), re.findall("`(.*?)`", theorem.outside["instead"])
    assert line == "self.foreign[name] = vector" and theorem.outside["what"] in theorem.rule["reason"]
    copying = line.replace("vector", written.replace("(x)", "(vector)"))
    (tmp_path / "m.py").write_text(STORED.read_text().replace(line, copying))
    calls = build_problem(f"{tmp_path}/m.py:EarlyTick", 3, 1).calls
    assert translate_direct(build_rule(calls.model, (".held",), calls.start(1))).receive


@pytest.mark.usefixtures("without_later_searches")
def test_a_header_without_a_known_meaning_blames_no_other_variable(tmp_path):
    source = (Path(one_page.__file__).parent / "sa.py").read_text()
    without_row = "control={(x, y): 0 if x == j else M[x, y] for x, y in M})"
    (tmp_path / "norow.py").write_text(source.replace("control=dict(M))", without_row))
    theorem = prove(f"{tmp_path}/norow.py", sends=2, seeds=1)
    assert (theorem.verdict, theorem.remedy["variable"], theorem.remedy["line"]) == ("open", None, None)
    assert theorem.failure["text"] in theorem.remedy["text"] and "DELIV" not in theorem.remedy["text"]


def all_hold_few(states):
    return sum(len(state["held"]) for state in states) < 100


def hold_fewer_than_seven(states):
    return sum(len(state["held"]) for state in states) < 7


@pytest.mark.usefixtures("without_proof")
@pytest.mark.parametrize(
    ("name", "item", "violated"),
    [("Base", hold_fewer_than_seven, "hold_fewer_than_seven"), ("GivesUp", all_hold_few, "CausalOrder")],
    ids=["itself", "another"],
)
def test_a_property_that_no_proof_covers_hides_no_violation_beyond_the_bound(name, item, violated):
    theorem = prove(f"{SLIPS}:{name}", property=item)
    assert theorem.exit_code == 12 and theorem.result.trace.violation.property.endswith(violated)


@pytest.mark.usefixtures("without_later_searches")
@pytest.mark.parametrize(
    ("item", "kind"), [(f"{SLIPS}:clocks_agree", "final-state"), (all_hold_few, "global")], ids=["final", "global"]
)
def test_a_property_that_no_proof_covers_is_refused_for_its_own_reason(item, kind):
    theorem = prove(f"{SLIPS}:Base", property=item, sends=2, seeds=1)
    assert theorem.rule["proved"] == ["CausalOrder"]  # as in 0.14, but only for programs
    assert theorem.exit_code == 150 and theorem.outside["what"].endswith(f"is a {kind} property")
    assert "buffer" not in str(theorem) and "give it to `precede check --property`" in str(theorem)
    assert check(f"{SLIPS}:Base", property=item, sends=2).holds


@pytest.mark.usefixtures("without_later_searches")
def test_that_reason_is_on_standard_error_before_any_search(monkeypatch, capsys):
    model_check, printed = Searches.model_check, []
    monkeypatch.setattr(
        Searches, "model_check", lambda *args: printed.append(capsys.readouterr()) or model_check(*args)
    )
    assert run(["prove", f"{SLIPS}:Base", "--property", f"{SLIPS}:clocks_agree", "--sends=1", "--json", "-"]) == 150
    assert "clocks_agree is a final-state property" in printed[0].err and not printed[0].out
    assert json.loads(capsys.readouterr().out)["outside"]["what"] in printed[0].err


def test_without_that_property_the_invariant_is_printed_without_its_bookkeeping():
    theorem = prove(f"{SLIPS}:Base", sends=2, seeds=1)
    about_buffers = [one["text"] for one in theorem.invariant if one["about"] == "system"]
    assert theorem.proved and any("held of" in text for text in about_buffers)
    assert "clock[k] is the count of known messages of k" in str(theorem) and "held of" not in str(theorem)
    assert f"and {len(about_buffers)} statements about where messages are" in str(theorem)
    theorem.result.verbose = True
    assert set(about_buffers) <= {str(line).strip() for line in theorem.result.lines()}


def test_a_pause_of_the_process_does_not_end_a_search(monkeypatch):
    """Only the exhaustive search of 4 sends finds this bug. The clock on the wall jumps by an hour during it."""
    check_problem, monotonic = default_check.check_problem, time.monotonic

    def check_with_pause(problem, on_progress):
        return check_problem(problem, lambda _: monkeypatch.setattr(time, "monotonic", lambda: monotonic() + 3600))

    monkeypatch.setattr(default_check, "check_problem", check_with_pause)
    assert prove(f"{CASES}/needle.py:Needle").exit_code == 12 and time.monotonic is not monotonic


def test_a_search_ends_when_its_processor_time_is_spent(monkeypatch):
    monkeypatch.setattr(default_check, "MAX_SECONDS", 0)
    theorem = prove(f"{CASES}/needle.py:Needle")
    assert theorem.exit_code == 150 and "only some of the runs of 3 processes with at most 4" in str(theorem)
