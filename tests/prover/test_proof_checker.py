"""The proof checker believes nothing that the search for an invariant proposes."""

from contextlib import nullcontext
from dataclasses import replace

import pytest

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.trusted.condition_solver import ConditionSolver
from precede.checker.prover.trusted.proof_checker import InvalidProof, ProofChecker
from precede.checker.prover.trusted.requirements import Requirements
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE
from precede.checker.prover.trusted.theories.base.axioms import COPY_PAST, STATE_PAST, k
from precede.checker.prover.trusted.theories.base.conditions import DirectConditions
from precede.checker.prover.trusted.theories.components import find_components
from precede.checker.prover.trusted.theories.theory import Conjunct
from precede.checker.support.errors import UsageError
from precede.models.catalog import CATALOG

pytestmark = pytest.mark.every_change

FALSE = Conjunct(STATE, smt.FALSE, "false")


@pytest.fixture(scope="module")
def problem():
    return build_problem(CATALOG["bss"])


@pytest.fixture(scope="module")
def solver(problem):
    return ConditionSolver(DirectConditions(translate_direct(problem.calls.model), problem.bounds), lambda text: None)


@pytest.fixture
def invariant(solver):
    """The vector clock of a process, and that on a copy, count the messages in their causal pasts."""
    algorithm = solver.theory.algorithm
    own, carried = (
        next(component.symbol for component in find_components(shape, holder, holder) if component.symbol.takes)
        for holder, shape in ((STATE, algorithm.state), (CONTROL, algorithm.control))
    )
    return [
        Conjunct(STATE, smt.forall([k], smt.eq(own(k), STATE_PAST.known(k))), "V"),
        Conjunct(CONTROL, smt.forall([k], smt.eq(carried(k), COPY_PAST.after_send(SENDER).known(k))), "T"),
        *(
            Conjunct(STATE, smt.eq(component.value, ME), "i")
            for component in find_components(algorithm.state, STATE, STATE)
            if component.symbol.sort == smt.PROCESS
        ),
    ]


def create_checker(problem, solver, **required):
    return ProofChecker(problem, Requirements(required, [], is_weak_order=False), solver, seeds=1)


def check(checker, name, invariant):
    """Check a proposal in which each condition may use every conjunct."""
    return checker.check(name, invariant, UsesAll(invariant))


class UsesAll(list):
    def get(self, condition, default):
        return self


def test_an_inductive_invariant_is_accepted(problem, solver, invariant):
    checker = create_checker(problem, solver)
    assert check(checker, "CausalOrder", invariant) is None
    assert checker.conclude() == ["CausalOrder"]


def test_a_conjunct_that_implies_the_goal_must_hold_initially(problem, solver):
    checker = create_checker(problem, solver)
    assert check(checker, "CausalOrder", [FALSE]).step == "start"
    assert checker.conclude() == []


def test_a_suggested_conjunct_is_ignored_unless_it_is_in_the_invariant(problem, solver):
    assert create_checker(problem, solver).check("CausalOrder", [], UsesAll([FALSE])).step == "receive"


def test_causal_order_must_be_proved_first(problem, solver):
    with pytest.raises(InvalidProof, match="assumes CausalOrder"):
        check(create_checker(problem, solver), "Integrity", [])


def test_a_users_property_must_be_in_the_invariant(problem, solver, invariant):
    checker = create_checker(problem, solver, mine=[FALSE])
    check(checker, "CausalOrder", invariant)
    with pytest.raises(InvalidProof, match="does not contain mine"):
        check(checker, "mine", invariant)


@pytest.mark.parametrize(
    ("holder", "formula"),
    [
        (CONTROL, smt.forall([k], smt.le(STATE_PAST.known(k), COPY_PAST.known(k)))),  # true only as the copy leaves
        (STATE, smt.le(smt.ONE, NUMBER)),  # NUMBER is another message in each step
    ],
)
def test_a_conjunct_may_read_only_its_own_subject(problem, solver, invariant, holder, formula):
    with pytest.raises(InvalidProof, match="outside its subject"):
        check(create_checker(problem, solver), "CausalOrder", [*invariant, Conjunct(holder, formula, "it cheats")])


@pytest.mark.parametrize(("proved", "asked"), [(3, None), (3, 4), (2, 3), (None, 3), (3, 3)])
def test_the_theory_must_be_that_of_the_problems_size(proved, asked, problem, invariant):
    bounds = replace(problem.bounds, processes=asked or proved)
    other = replace(problem, calls=ModelCalls(replace(problem.calls.loaded, size=asked), bounds), bounds=bounds)
    theory = DirectConditions(translate_direct(problem.calls.model, proved), bounds)
    checker = create_checker(other, ConditionSolver(theory, lambda text: None))
    with nullcontext() if proved == asked else pytest.raises(InvalidProof, match="does not cover"):
        assert check(checker, "CausalOrder", invariant) is None


def test_a_model_of_one_size_is_called_with_no_other(problem):
    with pytest.raises(UsageError, match="made for 4 processes, and not for 3"):
        ModelCalls(replace(problem.calls.loaded, size=4), problem.bounds)


def test_the_theory_must_be_that_of_the_problems_channel(problem, solver, invariant):
    other = replace(problem, bounds=replace(problem.bounds, channel="fifo-delivery"))
    with pytest.raises(InvalidProof, match="does not cover"):
        check(create_checker(other, solver), "CausalOrder", invariant)
