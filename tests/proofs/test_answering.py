"""Tests that Z3's `unknown` (timeout, memory limit, Ctrl-C) is never treated as `unsat`.

Every caller must raise an error or report "incomplete" or "open". A pigeonhole formula keeps the solver busy.
"""

import json
import os
import re
import signal
import threading
import time

import pytest
import z3

from pigeonhole import pigeonhole
from precede.checker.bounds import Bounds
from precede.checker.calls import ModelCalls
from precede.checker.cli import run
from precede.checker.loading import load_model
from precede.checker.symbolic.minimal import minimal
from precede.proofs import minimal_facts
from precede.proofs.answering import TimeIsUp, Undecided, has_model
from precede.proofs.bounded import ALGORITHMS, search
from precede.proofs.bounded import Bounds as Runs
from precede.proofs.claims import Claim
from precede.proofs.conditions import Condition, decide, satisfiable
from precede.proofs.minimal_cut import Cut, Sending
from precede.proofs.proving import Prover

SOLVERS = {"solver": z3.Solver, "finite domains": lambda: z3.SolverFor("QF_FD"), "optimiser": z3.Optimize}
HARD = Condition("pigeons", tuple(pigeonhole()), z3.BoolVal(False))
SENT = Cut(3, 1, frozenset({((1, 1), Sending(frozenset({2, 3}), frozenset(), frozenset()))}), frozenset())
"""Process 1 has sent a message to 2 and 3."""


@pytest.fixture(params=SOLVERS)
def busy(request):
    """A solver or optimiser loaded with a formula that takes minutes."""
    solver = SOLVERS[request.param]()
    solver.add(*pigeonhole())
    return solver


@pytest.fixture
def press_ctrl_c():
    """A function that sends SIGINT after 0.2 s. Installs the handler, since background jobs ignore the signal."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    timer = threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT))
    yield lambda *_: None if timer.ident else timer.start()
    timer.cancel()
    signal.signal(signal.SIGINT, before)


def test_yes_and_no():
    solver = z3.Solver()
    assert has_model(solver) is True
    solver.add(z3.BoolVal(False))
    assert has_model(solver) is False


def test_time_that_is_up_is_no_answer(busy):
    with pytest.raises(TimeIsUp):
        has_model(busy, time.monotonic() + 0.1)
    busy.set("timeout", 100)
    with pytest.raises(Undecided):
        has_model(busy)


def test_memory_that_does_not_suffice_is_no_answer():
    solver = z3.Solver()
    solver.add(*pigeonhole())
    solver.set("max_memory", 1)
    with pytest.raises(Undecided, match="memory"):
        has_model(solver)


def test_ctrl_c_ends_the_question_at_once_and_is_no_answer(busy, press_ctrl_c, monkeypatch):
    check = busy.check
    monkeypatch.setattr(busy, "check", lambda: press_ctrl_c() or check())
    with pytest.raises(KeyboardInterrupt):
        has_model(busy)
    assert re.search("cancel|interrupt", busy.reason_unknown())  # Z3 did not run on to its answer


def test_a_signal_whose_handler_returns_does_not_end_the_question(busy):
    heard = []
    before = signal.signal(signal.SIGUSR1, lambda number, frame: heard.append(number))
    timer = threading.Timer(0.1, os.kill, (os.getpid(), signal.SIGUSR1))
    timer.start()
    try:
        with pytest.raises(TimeIsUp):
            has_model(busy, time.monotonic() + 0.6)
    finally:
        timer.cancel()
        signal.signal(signal.SIGUSR1, before)
    assert heard


def test_a_condition_without_an_answer_is_open_and_so_is_the_claim():
    assert decide(HARD, seconds=0.1).verdict == "open"
    assert satisfiable(HARD.hypotheses, seconds=0.1) is None
    claim = Claim("C", "", "pigeons do not fit", conditions=lambda steps: [HARD])
    assert (Prover((0,), seconds=0.1).prove(claim).verdict, Prover(()).prove(claim).verdict) == ("open", "open")


def test_a_smallest_set_is_not_called_the_only_one_without_an_answer(monkeypatch):
    assert minimal_facts.Holder(SENT, 1).optimum().is_unique

    def without_no(solver, deadline=None):
        """Time out wherever the optimiser would report that there is no other set."""
        if isinstance(solver, z3.Optimize) and not has_model(solver, deadline):
            raise Undecided("timeout")
        return has_model(solver, deadline)

    monkeypatch.setattr(minimal_facts, "has_model", without_no)
    with pytest.raises(Undecided):
        minimal_facts.Holder(SENT, 1).optimum()


def test_pasts_without_an_answer_leave_the_search_for_smallest_sets_incomplete(monkeypatch):
    def silent(solver, deadline=None):
        raise Undecided("max. memory exceeded")

    monkeypatch.setattr(minimal_facts, "has_model", silent)
    bounds = Bounds(2, 1)
    found = minimal(ModelCalls(load_model("ks"), bounds), bounds)
    assert (found.verdict, found.exit_code, found.pasts_decided) == ("incomplete", 3, 0)
    assert found.stopped == f"Z3 gave no answer for {found.pasts} of {found.pasts} pasts: max. memory exceeded"


def test_ctrl_c_ends_the_search_for_smallest_sets(press_ctrl_c):
    bounds = Bounds(3, 3)
    found = minimal(ModelCalls(load_model("ks"), bounds), bounds, on_text=press_ctrl_c)
    assert (found.verdict, found.stopped, found.not_unique) == ("incomplete", "an interrupt", 0)


def test_ctrl_c_ends_the_search_of_bounded_runs(press_ctrl_c):
    jang = ALGORITHMS["jang"](load_model("jang").readings, {})
    (finding,) = search(jang, Runs(3), ["CausalOrder"], 30, on_depth=press_ctrl_c)
    assert not finding.is_violated and finding.steps < 30 and finding.stopped == "an interrupt"


def test_ctrl_c_ends_the_proofs_and_keeps_what_was_decided(monkeypatch, capsys, press_ctrl_c):
    easy = Claim("C-EASY", "", "true", conditions=lambda steps: [Condition("true", (), z3.BoolVal(True))])
    hard = Claim("C-HARD", "", "pigeons do not fit", conditions=lambda steps: press_ctrl_c() or [HARD])
    monkeypatch.setattr("precede.checker.symbolic.claim_proofs.by_id", lambda ids: (easy, hard))
    assert run(["prove", "--json", "-"]) == 3
    assert [claim["id"] for claim in json.loads(capsys.readouterr().out)["claims"]] == ["C-EASY"]
