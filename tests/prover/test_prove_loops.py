"""Tests of `prove` for models whose loops deliver or transmit several messages in one step.

The prover splits such a step into a first move (the code before the loop) and loop iterations, which its messages call
turns. This must match Python, or be refused. The models are in `provable_loops.py`. The verdict "open" means neither
proved nor refuted.
"""

import inspect

import pytest

from precede import prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.comparison import step_evaluation
from precede.checker.prover.invariants.network.loop_observer import IteratingObserver
from precede.checker.prover.invariants.network.sampling import sample_protocol
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.theories.network.loop_conditions import LOOP_TERMINATES, NONE_DELIVERABLE
from precede.models import Step
from tests.common.fixtures import provable_loops as loops
from tests.common.fixtures import provable_protocols
from tests.common.support.model_proofs import (
    has_late_counterexample,
    is_late_bug_refuted,
    prove_claims_of,
    record_unproved_queries,
    require_proof,
)

sweep = pytest.mark.slow
LOOP_STYLES = [loops.Walrus, loops.Progress, loops.ForElse, loops.Helpers, loops.Batches, loops.Matrix]
"""Correct models that write the delivery loop in different ways."""
REWRITTEN = [loops.Leftovers, loops.Positions, loops.Difference, loops.Popping]
"""Correct models whose loops the prover first rewrites to a normal form."""
BUILT_IN = ["isolated-buffers", "hybrid-buffering"]
SAFE = ["CausalOrder", "Integrity"]


class Draining(provable_protocols.Inbox):
    """Takes all internal steps of `Inbox` in a loop inside `receive`."""

    def receive(self, state, packet):
        state, delivered = super().receive(state, packet).state, ()
        while step := next(self.internal(state), None):
            state, delivered = step.state, delivered + step.delivered
        return Step(state, (), delivered)


def write_mutant(folder, name, old, new):
    """Write the model `name` with `old` replaced by `new`; return its path and class."""
    own = inspect.getsource(getattr(loops, name))
    assert own.count(old) == 1
    (folder / "changed.py").write_text(inspect.getsource(loops).replace(own, own.replace(old, new)))
    return f"{folder / 'changed.py'}:{name}"


def compare_with_python(model, spoil=lambda protocol: None):
    """Compare the model's formulas with Python on random runs, after `spoil` has had the chance to corrupt them."""
    problem = build_problem(model)
    spoil(protocol := translate_with_loops(problem.calls.model, problem.bounds.dests))
    return sample_protocol(problem.calls.loaded, protocol, problem.bounds, print, [(3, 6), (3, 9)], IteratingObserver)


@pytest.mark.slow
@pytest.mark.parametrize("model", [*LOOP_STYLES, *REWRITTEN, Draining, loops.Chained])
def test_each_python_step_is_a_move_followed_by_iterations(model):
    assert compare_with_python(model).calls > 30


def test_a_wrong_order_of_the_copies_of_one_step_differs_from_python(monkeypatch):
    assert compare_with_python(loops.Window).calls > 30
    monkeypatch.setattr(step_evaluation, "transmits_in_order", lambda move: terms.TRUE)
    with pytest.raises(Unsupported, match="signal differ from Python"):
        compare_with_python(loops.Window)


def test_formulas_that_stop_after_one_iteration_differ_from_python():
    def spoil(protocol):
        for move in protocol.loops[0].moves:
            move.next_loop = None

    with pytest.raises(Unsupported, match="receive differ from Python"):
        compare_with_python(loops.Walrus, spoil)


@sweep
@pytest.mark.sample(1, always=["Walrus", "Progress", "Helpers", "Batches", "Matrix"])
@pytest.mark.parametrize("model", [*LOOP_STYLES, *REWRITTEN, Draining, loops.Window, loops.Chained, *BUILT_IN])
def test_a_loop_style_is_proved(model):
    """The late bugs below reuse the five fixed proofs. test_loop_mutants.py always proves the built-in models."""
    assert "Delivery" in require_proof(model).outcome.proved


@pytest.mark.slow
@pytest.mark.parametrize(("name", "old", "new", "message"), [
    ("Walrus", "delivered += (packet.message,)", "delivered = (packet.message, *delivered)", "reorders"),
    ("Walrus", "delivered += (packet.message,)", "delivered = (packet.message,)", "removes or reorders"),
    ("Walrus", "(), delivered)", "(), tuple(sorted(delivered)))", "another order"),
    ("Walrus", "(), delivered)", "(), delivered + delivered)", "another order"),
    ("Walrus", "(), delivered)", "(), delivered if len(delivered) < 99 else ())", "several iterations"),
    ("Walrus", "(), delivered)", "(), tuple(m for m in delivered if max(clock) < 99))", "several iterations"),
    ("Walrus", "(p, clock)]", "(p, clock) and len(delivered) < 99]", "reads the list"),
    ("Walrus", "(p, clock)]", "(p, state.clock)]", "not in the state"),
    ("Walrus", "Node(clock, buffer)", "Node(tuple(t % 256 for t in clock), buffer)", "changed again after"),
    ("Walrus", "Node(clock, buffer)", "Node(state.clock, buffer)", "carried between iterations"),
    ("Progress", "sorted(buffer)", "buffer", "changes what it iterates over"),
    ("Progress", "if deliverable", "if progress or deliverable", "progress depends on the order"),
    ("Progress", "progress = False", "progress = False; buffer.discard(packet)", "changes outside the inner loop"),
    ("Leftovers", "if deliverable", "if not rest and deliverable", "in this loop and around it"),
    ("Difference", "out.append", "assert p in pending; out.append", "in this loop and around it"),
    ("Positions", "if deliverable", "if i < 99 and deliverable", "by their positions"),
    ("Helpers", "(packet.message, *more)", "(*more, packet.message)", "another order"),
])  # fmt: skip
@pytest.mark.every_change
def test_a_loop_that_cannot_be_split_into_iterations_is_refused(tmp_path, name, old, new, message):
    """In the source of the model `name`, `old` becomes `new`. The refusal must contain `message`."""
    with pytest.raises(Unsupported, match=rf"changed.py, line \d+: .*{message}"):
        translate_with_loops(build_problem(write_mutant(tmp_path, name, old, new)).calls.model, "broadcast")


LATE_BUGS = [
    ("Walrus", "(p, clock)]", "(p, clock) or p.message.number == 1000]", [], "as long as causal order demands"),
    ("Matrix", "max(sent[k][d], stamp[k][d])", "max(sent[k][d], stamp[k][d] % 256)", [], "lost at a turn"),
    ("Progress", "    progress = True\n        return", "    progress = p.sender < 50\n        return",
     SAFE, NONE_DELIVERABLE),
    ("Helpers", "if not deliverable", "if packet.to == 50 or not deliverable", SAFE, NONE_DELIVERABLE),
    ("Walrus", "buffer -= {packet}", "if packet.to == 50: continue\n            buffer -= {packet}",
     SAFE, LOOP_TERMINATES),
    ("Walrus", "        while ready := [p for p in buffer if deliverable(p, clock)]:\n",
     "        turns = 0\n        while ready := [p for p in buffer if deliverable(p, clock) and turns < 100]:\n"
     "            turns += 1\n", SAFE, NONE_DELIVERABLE),
    ("Batches", "buffer - {p}", "buffer - {p} if p.to < 50 else frozenset()", [], "stay as they are"),
]  # fmt: skip
"""Mutants that fail only in very large runs, each with what is still proved, and with a text of the report."""


@sweep
@pytest.mark.parametrize(("name", "old", "new", "proved"), [bug[:4] for bug in LATE_BUGS], ids=range(len(LATE_BUGS)))
def test_a_bug_that_no_short_run_shows_makes_a_condition_false(tmp_path, name, old, new, proved):
    wrong = write_mutant(tmp_path, name, old, new)
    assert is_late_bug_refuted(wrong, getattr(loops, name), "Delivery" if proved else "CausalOrder")


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize(("name", "old", "new", "proved", "named"), LATE_BUGS, ids=range(len(LATE_BUGS)))
@pytest.mark.usefixtures("without_counterexample_search")
def test_the_induction_fails_for_a_bug_that_no_short_run_shows(tmp_path, name, old, new, proved, named):
    with record_unproved_queries() as queries:
        found = prove_claims_of(write_mutant(tmp_path, name, old, new))
    assert (found.verdict, found.result.proved, found.stopped) == ("open", proved, None) and named in found, found
    assert any(map(has_late_counterexample, queries))


@sweep
def test_the_time_limit_ends_a_loop_that_only_the_random_runs_enter(tmp_path):
    """The loop never ends at a sender's third message, which is beyond the bound of the first exploration."""
    spinning = "if packet.message.number == 3: continue\n            buffer -= {packet}"
    found = prove(write_mutant(tmp_path, "Walrus", "buffer -= {packet}", spinning), sends=2, time_limit=10)
    assert (found.verdict, found.stopped) == ("open", "the time limit was reached") and found.result.holds_within_bound


@sweep
@pytest.mark.parametrize("new", [
    "break", "continue", "waits = True; break", "waits = True; kept.append(letter); continue",
    "waits = letter.to > 1 or waits",
])  # fmt: skip
def test_the_formulas_of_a_queue_scan_match_python(tmp_path, new):
    assert compare_with_python(write_mutant(tmp_path, "Window", "waits = True", new)).calls > 10
