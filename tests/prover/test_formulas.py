"""`precede prove MODEL --formulas`: the notation, the reduction of the invariant, and the names in the export."""

import re
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
import z3

from precede import prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.explanation import driver, reduction
from precede.checker.prover.invariants.explanation.listing import list_invariant
from precede.checker.prover.notation.latex import break_lines, to_latex
from precede.checker.prover.notation.text import IN_ASCII, abbreviate, format_formula
from precede.checker.prover.notation.vocabulary import Vocabulary
from precede.checker.prover.readable_script import render_terms
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.terms import BOOL, INT, PROCESS, Symbol, and_, eq, forall, implies, not_, or_
from precede.checker.prover.trusted.symexec.encoding.shapes import Entries, Fields, Scalar, Vector
from precede.checker.prover.trusted.symexec.translation.handlers import SymbolicProtocol
from precede.checker.prover.trusted.symexec.translation.model_interface import ME
from precede.checker.prover.trusted.theories.base.axioms import STATE_PAST, d, k, t
from precede.checker.prover.trusted.theories.network.axioms import delivered, global_symbol, sent
from precede.checker.prover.trusted.theories.theory import Conjunct
from tests.common.oracles.cvc5_check import check

CASES = Path(__file__).parents[1] / "cases/prove"


class Node:
    def __init__(self):
        self.V, self.seen, self.τ_1 = [], set(), 0


PAIRS = Entries(set, Fields(tuple, (Scalar(PROCESS, -1), Scalar(INT))))
VOCABULARY = Vocabulary(SymbolicProtocol(Fields(Node, (Vector(list, Scalar(INT)), PAIRS, Scalar(INT))), Scalar(INT)))
V, SEEN = Symbol("state.V", (PROCESS,), INT), Symbol("state.seen", (PROCESS, INT), BOOL)
TAU = Symbol("state.τ_1", (), INT)()
A, B, C = (smt.variable(name, BOOL) for name in "ABC")
NOTATION = {
    "forall k: k != i => i.V[k] = known(i, k)": forall([k], implies(not_(eq(k, ME)), eq(V(k), STATE_PAST.known(k)))),
    "forall k: exists d: d.V[k] < i.V[d] - 1": forall(
        [d], smt.exists([k], smt.lt(global_symbol(V)(k, d), smt.plus(V(k), -1)))
    ),
    "(forall t: (i - 1, t) not in i.seen) => A": implies(forall([t], not_(SEEN(ME, t))), A),
    "(A => B) => C": implies(implies(A, B), C),
    "(A or B) and not C": and_(or_(A, B), not_(C)),
    "not (A <=> B)": not_(eq(A, B)),
    "t - (t + 1)": smt.arithmetic("-", t, smt.plus(t, 1)),
    "(if A then t else 0) + 1": smt.plus(smt.ite(A, t, smt.ZERO), 1),
    "max{t | (i - 1, t) in i.seen}": smt.greatest(t, SEEN(ME, t)),
    "copy(k, t, d).control": global_symbol(Symbol("control", (), INT))(k, t, d),
}


@pytest.mark.parametrize("text", NOTATION)
def test_a_formula_has_the_models_names_and_the_parentheses_that_it_needs(text):
    assert format_formula(NOTATION[text], VOCABULARY).translate(IN_ASCII) == text


def test_only_a_whole_definition_is_abbreviated():
    formula = forall([k, t, d], implies(and_(sent(k, t, d), smt.DEST(d, t, k), eq(A, smt.FALSE)), delivered(k, t, d)))
    expected = "¬A ⇒ (∀k, t, d: sent(k, t, d) ∧ dest(d, t, k) ⇒ delivered(k, t, d))"
    assert format_formula(abbreviate(formula), VOCABULARY) == expected


@pytest.mark.parametrize(("formula", "notes"), [
    (smt.le(smt.ZERO, TAU), []),
    (forall([k], smt.le(STATE_PAST.known(k), TAU)), ["k ranges over the processes 1 to n"]),
    (forall([k, t, d], sent(k, t, d)),
     ["k, d range over the processes 1 to n", "t ranges over the integers", "k.t is message t of k"]),
])  # fmt: skip
def test_the_legend_declares_only_the_variables_of_the_formulas(formula, notes):
    induction = SimpleNamespace(
        vocabulary=VOCABULARY, theory=SimpleNamespace(size=None), strategy=SimpleNamespace(notes={})
    )
    listing = list_invariant([Conjunct("state", formula, "")], induction, 0)
    assert listing.notes == notes
    assert ("itemize" in listing.as_json()["latex"]) == bool(notes)  # TeX refuses an empty list


def test_latex_keeps_names_and_strings_as_text():
    assert to_latex("i.last_sent ≤ i.max ∧ i.τ = '50%'") == (
        r"i.\mathit{last\_sent} \le i.\mathit{max} \land i.\textit{$\tau$} = \texttt{{'}50\%{'}}"
    )


def test_a_long_formula_is_broken_at_its_outermost_operator():
    side = "(first_long_name ⇒ second_long_name)"
    assert break_lines(f"{side} ∧ {side}") == [side, f"∧ {side}"]


@pytest.mark.parametrize(("goal", "answer"), [(smt.le(TAU, V(ME)), z3.unsat), (smt.le(V(k), V(ME)), z3.sat)])
def test_the_export_keeps_functions_and_variables_of_one_name_apart(goal, answer):
    hypotheses = [forall([k], smt.le(TAU, V(k))), forall([d], smt.lt(global_symbol(V)(d, k), V(d)))]
    text = render_terms(hypotheses, goal, [], VOCABULARY)
    solver = z3.Solver(ctx=z3.Context())
    solver.from_string(text)
    assert solver.check() == answer and "(state.V me)" in text


@pytest.fixture
def padded():
    """Return a proof of vector clocks to whose invariant a true, needless conjunct is added."""
    outcome = theorem.prove_model(build_problem("bss", sends=2), seeds=1, keep_induction=True)
    spare = Conjunct("state", forall([k], smt.le(smt.ZERO, V(k))), "V[k] is not negative")
    outcome.invariant.append(spare)
    outcome.uses = {one: one.select_usable([*used, spare]) for one, used in outcome.uses.items()}
    return outcome


@pytest.mark.slow
def test_a_needless_conjunct_is_removed(padded):
    driver.explain_outcome(padded, (), (), formulas=True)
    assert padded.formulas.removed == 1
    assert [one.formula for one in padded.formulas.conjuncts] == [
        "∀k: i.V[k] = known(i, k)",
        "∀k: m.control[k] = (if k = m.sender then m.number else known(m, k))",
    ]


@pytest.mark.slow
def test_the_proof_checker_rejects_a_reduction_that_removes_too_much(padded, monkeypatch):
    monkeypatch.setattr(reduction._SubsetSearch, "_prove", lambda *_: ())
    driver.explain_outcome(padded, (), (), formulas=True)
    assert (padded.verdict, padded.formulas.removed, len(padded.formulas.conjuncts)) == ("proved", None, 3)


@pytest.mark.slow
def test_the_time_limit_ends_the_reduction_and_keeps_the_proof(padded):
    padded.induction.search.solver.deadline = 1e-9
    driver.explain_outcome(padded, (), (), formulas=True)
    assert (padded.verdict, padded.stopped, padded.formulas.removed) == ("proved", theorem.TIMED_OUT, None)


@pytest.mark.slow
def test_cvc5_confirms_the_reduced_proof_in_the_users_names(tmp_path):
    found = prove(f"{CASES}/full_matrix.py:M", sends=2, seeds=1, formulas=True, smt2=tmp_path)
    formulas = [one["formula"] for one in found.formulas["conjuncts"]]
    assert "∀k: k ∈ dom(i.got) ⇒ i.got[k] = count(k, known(i, k), i)" in formulas
    assert list(found.formulas["definitions"]) == ["count(k, t, d)", "known(x, k)"]
    files = sorted(tmp_path.iterdir())
    assert [check(path, seconds=120) for path in files] == ["confirmed"] * found.conditions
    text = "".join(path.read_text() for path in files)
    assert "(declare-fun state.sent (Process Process) Int)" in text and not re.search(r"\bf\d", text)


@pytest.mark.slow
def test_the_formulas_of_differential_vectors_relate_both_vectors(capsys):
    assert run(["prove", f"{CASES}/differential.py:M", "--formulas", "--ascii", "--sends=2", "--seeds=1"]) == 0
    text, latex = capsys.readouterr().out.split("the same in LaTeX")
    assert "i.clock[k] = known(i, k)" in text and "i.last_sent[k]" in text and text.isascii()
    assert r"i.\mathit{last\_sent}[k]" in latex


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("pdflatex"), reason="no TeX: apt-get install texlive-pictures brings it")
def test_tex_compiles_the_invariant(tmp_path):
    body = prove("bss", sends=2, seeds=1, formulas=True).formulas["latex"]
    body += "".join(f"\n\\[{to_latex(format_formula(term, VOCABULARY))}\\]" for term in (*NOTATION.values(), TAU))
    document = rf"\documentclass{{article}}\usepackage{{amsmath}}\begin{{document}}{body}\end{{document}}"
    (tmp_path / "paper.tex").write_text(document)
    command = ["pdflatex", "-no-shell-escape", "-halt-on-error", "-interaction=nonstopmode", "paper.tex"]
    compiled = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, errors="replace")
    assert compiled.returncode == 0, compiled.stdout
