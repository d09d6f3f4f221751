"""Tests that Z3's `unknown` (timeout, memory limit, Ctrl-C) is never treated as `unsat`.

Every caller must raise an error or report "incomplete" or "open". A pigeonhole formula keeps the solver busy.

The minimality check asks Z3, for each causal past, for the smallest set of facts (pairs of a message and a destination
that may lack it) that causal order requires.
"""

import json
import os
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import z3

from precede.checker.cli import run
from precede.checker.core import limits
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.prover.minimality import check_minimality
from precede.proofs.bounded import ALGORITHMS, search
from precede.proofs.bounded import Bounds as Runs
from precede.proofs.framework.conditions import Condition, decide, find_model
from precede.proofs.framework.prover import Prover
from precede.proofs.framework.solver import DeadlineExceeded, Undecided, has_model
from precede.proofs.framework.theorem import Theorem
from precede.proofs.minimality import minimal_continuations, minimal_facts
from precede.proofs.minimality.minimal_cut import Cut, SentMessage
from tests.common.fixtures.pigeonhole import pigeonhole
from tests.common.support.platforms import needs_posix

SOLVERS = {"solver": z3.Solver, "finite domains": lambda: z3.SolverFor("QF_FD")}
HARD_CONDITION = Condition("pigeons", tuple(pigeonhole()), z3.BoolVal(False))
ONE_MULTICAST = Cut(3, 1, frozenset({((1, 1), SentMessage(frozenset({2, 3}), frozenset(), frozenset()))}), frozenset())
"""A causal past in which P1 has sent one message to P2 and P3."""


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


def test_sat_and_unsat_are_reported():
    solver = z3.Solver()
    assert has_model(solver) is True
    solver.add(z3.BoolVal(False))
    assert has_model(solver) is False


def test_a_timeout_raises_an_error(busy):
    with pytest.raises(DeadlineExceeded):
        has_model(busy, time.monotonic() + 0.1)
    busy.set("timeout", 100)
    with pytest.raises(Undecided):
        has_model(busy)


@pytest.mark.slow
def test_a_distant_deadline_does_not_wrap_around(busy):
    threading.Timer(0.2, busy.ctx.interrupt).start()
    started = time.monotonic()
    with pytest.raises(Undecided):
        has_model(busy, started + (2**32 + 20) / 1000)
    assert time.monotonic() >= started + 0.2  # only the interruption has ended it


@needs_posix
@pytest.mark.slow
def test_ctrl_c_reaches_the_main_thread_while_another_runs_the_solver(press_ctrl_c):
    solver = z3.Solver()
    solver.add(*pigeonhole())
    with ThreadPoolExecutor(1) as pool:
        query = pool.submit(has_model, solver, time.monotonic() + 1)
        with pytest.raises(KeyboardInterrupt):
            press_ctrl_c()
            time.sleep(2)
    assert type(query.exception()) is DeadlineExceeded


def test_exceeding_the_memory_limit_raises_an_error():
    solver = z3.Solver()
    solver.add(*pigeonhole())
    solver.set("max_memory", 1)
    with pytest.raises(Undecided, match="memory"):
        has_model(solver)


@needs_posix
def test_ctrl_c_interrupts_the_solver_at_once(busy, press_ctrl_c, monkeypatch):
    check = busy.check
    monkeypatch.setattr(busy, "check", lambda: press_ctrl_c() or check())
    with pytest.raises(KeyboardInterrupt):
        has_model(busy)
    assert re.search("cancel|interrupt", busy.reason_unknown())  # Z3 did not run on to its answer


@needs_posix
@pytest.mark.slow
def test_a_handled_signal_does_not_interrupt_the_solver(busy):
    heard = []
    before = signal.signal(signal.SIGUSR1, lambda number, frame: heard.append(number))
    timer = threading.Timer(0.1, os.kill, (os.getpid(), signal.SIGUSR1))
    timer.start()
    try:
        with pytest.raises(DeadlineExceeded):
            has_model(busy, time.monotonic() + 0.6)
    finally:
        timer.cancel()
        signal.signal(signal.SIGUSR1, before)
    assert heard


def test_the_timer_that_watches_calls_of_a_model_does_not_restart_a_query(busy, monkeypatch):
    checks, check = [], busy.check
    monkeypatch.setattr(busy, "check", lambda: checks.append(1) or check())
    monkeypatch.setattr(limits, "POLL_SECONDS", 0.01)
    with pytest.raises(DeadlineExceeded), limits.poll_stuck_calls(lambda seconds: None):
        has_model(busy, time.monotonic() + 0.3)
    assert len(checks) <= 1  # none on a machine that stalls until the deadline


def test_an_undecided_condition_leaves_its_theorem_open():
    assert decide(HARD_CONDITION, seconds=0.1).verdict == "open"
    assert find_model(HARD_CONDITION.hypotheses, seconds=0.1) is None
    claim = Theorem("C", "", "pigeons do not fit", conditions=lambda steps: [HARD_CONDITION])
    assert (Prover((0,), seconds=0.1).prove(claim).verdict, Prover(()).prove(claim).verdict) == ("open", "open")


@pytest.mark.parametrize(("failures", "verdict"), [(2, "proved"), (3, "open")])
def test_a_query_that_exceeds_its_resource_limit_is_started_again_twice(monkeypatch, failures, verdict):
    solvers = []

    def give_up_at_first(solver, deadline):
        solvers.append(solver)
        if len(solvers) <= failures:
            raise Undecided("max. resource limit exceeded")
        return has_model(solver)

    monkeypatch.setattr("precede.proofs.framework.conditions.has_model", give_up_at_first)
    x = z3.Int("x")
    assert decide(Condition("", (x > 1,), x > 0)).verdict == verdict
    assert len(solvers) == 3


def test_an_optimum_is_not_called_unique_if_the_solver_gives_up(monkeypatch):
    assert minimal_facts.FactMinimiser(ONE_MULTICAST, 1).find_optimum().is_unique

    def never_unsat(solver, deadline, assumed):
        """Time out wherever Z3 would report that a set of facts is sufficient."""
        if not has_model(solver, deadline, assumed):
            raise Undecided("timeout")
        return True

    monkeypatch.setattr(minimal_continuations, "has_model", never_unsat)
    with pytest.raises(Undecided):
        minimal_facts.FactMinimiser(ONE_MULTICAST, 1).find_optimum()


def test_undecided_pasts_leave_the_minimality_check_incomplete(monkeypatch):
    def silent(solver, deadline, assumed):
        raise Undecided("max. memory exceeded")

    monkeypatch.setattr(minimal_continuations, "has_model", silent)
    bounds = Bounds(2, 1)
    found = check_minimality(ModelCalls(load_model("ks"), bounds), bounds)
    assert (found.verdict, found.exit_code, found.pasts_decided) == ("incomplete", 3, 2)  # two need no query
    assert found.stopped == "Z3 gave no answer for 2 of 4 pasts: max. memory exceeded"


@needs_posix
def test_ctrl_c_stops_the_minimality_check(press_ctrl_c):
    bounds = Bounds(3, 3)
    found = check_minimality(ModelCalls(load_model("ks"), bounds), bounds, on_text=press_ctrl_c)
    assert (found.verdict, found.stopped, found.not_unique) == ("incomplete", "an interrupt", 0)


@needs_posix
def test_ctrl_c_stops_bounded_model_checking(press_ctrl_c):
    jang = ALGORITHMS["jang"](load_model("jang").readings, {})
    (finding,) = search(jang, Runs(3), ["CausalOrder"], 30, on_depth=press_ctrl_c)
    assert not finding.is_violated and finding.steps < 30 and finding.stopped == "an interrupt"


@needs_posix
def test_ctrl_c_ends_the_proofs_and_keeps_what_was_decided(monkeypatch, capsys, press_ctrl_c):
    easy = Theorem("C-EASY", "", "true", conditions=lambda steps: [Condition("true", (), z3.BoolVal(True))])
    hard = Theorem("C-HARD", "", "pigeons do not fit", conditions=lambda steps: press_ctrl_c() or [HARD_CONDITION])
    monkeypatch.setattr("precede.checker.prover.claim_proofs.by_id", lambda ids: (easy, hard))
    assert run(["prove", "--json", "-"]) == 3
    assert [claim["id"] for claim in json.loads(capsys.readouterr().out)["claims"]] == ["C-EASY"]


@pytest.mark.parametrize(("option", "verdicts"), [("--time-limit", []), ("--condition-limit", ["open"])])
def test_the_user_s_time_limits_end_a_proof(monkeypatch, capsys, option, verdicts):
    hard = Theorem("C-HARD", "", "pigeons do not fit", conditions=lambda steps: [HARD_CONDITION])
    monkeypatch.setattr("precede.checker.prover.claim_proofs.by_id", lambda ids: (hard,))
    assert run(["prove", option, "0.1", "--seeds", "1", "--json", "-"]) == 3
    assert [claim["verdict"] for claim in json.loads(capsys.readouterr().out)["claims"]] == verdicts
