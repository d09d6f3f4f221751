"""Tests that a written proof depends on its formulas and seed alone, and that copying the formulas keeps their meaning.

Z3's resource count is a fingerprint of its search: two searches that differ hardly ever use the same resources.
"""

import os
import random
import subprocess
import sys
from pathlib import Path

import pytest
import z3

from precede.proofs.framework import conditions, isolation
from precede.proofs.framework.conditions import Condition, decide
from precede.proofs.framework.isolation import isolate
from tests.common.fixtures.pigeonhole import pigeonhole

A, FALSE_INT = z3.DeclareSort("A"), z3.DeclareSort("Int")


def capture():
    """Return "for all y, y = x" with the bound variable renamed to x. Printed, it reads "for all x, x = x"."""
    x, y = z3.Consts("x y", A)
    return z3.substitute(z3.ForAll([x], x == y), (y, x))


FALSE_FORMULAS = {
    "a bound variable named like a constant": capture,
    "two bound variables of one name": lambda: z3.ForAll([z3.Const("x", A)], capture()),
    "a number and its printed name": lambda: z3.Int(0) == z3.Int("k!0"),
    "a numbered and a named constant": lambda: z3.Int(7) == z3.Int("7"),
    "a constant named like a numeral": lambda: z3.Int("1") == 1,
    "a constant named true": lambda: z3.Bool("true"),
    "a function named not": lambda: z3.Function("not", z3.BoolSort(), z3.BoolSort())(False),
    "a quoted name": lambda: z3.Int("|x|") == z3.Int("x"),
    "names beyond ASCII": lambda: z3.Int("é") == z3.Int("Ã©"),
    "a sort named Int": lambda: z3.Not(is_singleton(FALSE_INT)),
    "a numbered and a named sort": lambda: is_singleton(z3.DeclareSort(0)) == is_singleton(z3.DeclareSort("k!0")),
    "a name that Z3 would invent": lambda: z3.Or(z3.ForAll([z3.Int("x")], z3.Int("x") > 0), z3.Int("x!0") <= 0),
    "real numbers": lambda: z3.Or(z3.Real("x") <= 0, z3.Real("x") >= 1),
}


def is_singleton(sort):
    x, y = z3.Consts("x y", sort)
    return z3.ForAll([x, y], x == y)


@pytest.mark.parametrize("name", FALSE_FORMULAS)
def test_symbols_that_print_alike_stay_apart(name):
    assert decide(Condition(name, (), FALSE_FORMULAS[name]())).verdict == "refuted"


def random_formula(generator, sorts, depth):
    """Return a formula in which constants, bound variables and sorts share few names."""
    sort = generator.choice(sorts)
    x, y = (z3.Const(generator.choice("xy"), sort) for _ in range(2))
    if depth == 0:
        atoms = [
            x == y,
            z3.Distinct(x, y),
            z3.Function(generator.choice("xf"), sort, sort, z3.BoolSort(sort.ctx))(x, y),
        ]
        return generator.choice(atoms + ([x < y + 1, x - y >= -y, 2 * x > y % 3, x / 2 <= y] if z3.is_int(x) else []))
    a, b = (random_formula(generator, sorts, depth - 1) for _ in range(2))
    bound = generator.choice([z3.ForAll, z3.Exists])([x], a)
    return generator.choice(
        [z3.And(a, b), z3.Or(a, b), z3.Implies(a, b), z3.Xor(a, b), z3.If(a, b, z3.Not(a)), bound]
        + [z3.substitute(bound, (y, x))] * 2
    )


@pytest.mark.fuzz
def test_a_copy_translates_back_to_the_very_same_formula():
    """Z3's `translate` is the oracle. It keeps the numbers of sorts, so these are declared as in a staging context."""
    generator, source = random.Random(0), z3.Context()
    sorts = [z3.DeclareSort("A", source), z3.DeclareSort("Int", source), z3.IntSort(source)]
    for _ in range(300):
        formula = z3.And(*map(is_singleton, sorts), random_formula(generator, sorts, 3))
        (copy,) = isolation._Copier(source).stage([formula])
        assert copy.ctx is not source and copy.translate(source).eq(formula)


def test_a_wrong_constructor_is_not_used(monkeypatch):
    monkeypatch.setitem(isolation._OPERATORS, z3.Z3_OP_AND, isolation._OPERATORS[z3.Z3_OP_OR])
    a = z3.Bool("used in this test only")
    assert decide(Condition("", (), z3.And(a, z3.Not(a)))).verdict == "refuted"


def test_the_names_that_z3_invents_do_not_depend_on_earlier_queries():
    def invent_name():
        return str(z3.FreshBool(ctx=isolate([is_singleton(A)])[0].ctx))

    before = invent_name()
    z3.FreshBool()
    assert invent_name() == before


def test_the_order_in_which_sorts_were_declared_does_not_reach_the_solver():
    def hash_of_copy(*declared):
        context = z3.Context()
        sorts = {name: z3.DeclareSort(name, context) for name in declared}
        return isolate([z3.And(is_singleton(sorts["A"]), is_singleton(sorts["B"]))])[0].hash()

    assert hash_of_copy("A", "B") == hash_of_copy("C", "B", "A")


def test_a_hard_condition_is_open_after_the_resources_of_all_attempts(monkeypatch):
    monkeypatch.setattr(conditions, "ATTEMPTS", ((0, 20_000), (1, 30_000)))
    first, second = (decide(Condition("", tuple(pigeonhole()), z3.BoolVal(False))) for _ in range(2))
    assert first.verdict == "open" and 50_000 <= first.resources == second.resources < 60_000


def test_without_a_time_limit_z3_gets_no_deadline(monkeypatch):
    deadlines = []
    monkeypatch.setattr(conditions, "has_model", lambda solver, deadline: deadlines.append(deadline))
    decide(Condition("", (), z3.BoolVal(True)))
    assert deadlines == [None]


def count_resources(run, ids):
    """Return the lines of `resource_counts` from a new process."""
    command = [sys.executable, "-m", "tests.common.support.resource_counts", str(run), *ids]
    environment = os.environ | {"PYTHONHASHSEED": str(run)}
    root = Path(__file__).parents[2]
    return sorted(subprocess.check_output(command, cwd=root, env=environment, text=True).splitlines())


@pytest.mark.slow
def test_every_query_uses_the_same_resources_whatever_the_process_did_before():
    ids = ("C-KS-L1", "C-B-1-BSS", "KS-32b", "C-KS-SC-SERIAL-BROADCAST")
    first, *others = (count_resources(run, ids) for run in range(3))
    assert len(first) > 100 and not any("\tNone\t" in line for line in first)
    assert others == [first, first]
