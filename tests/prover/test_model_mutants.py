"""Mutation tests of the prover: it proves no mutant that `check` refutes, and every equivalent rewriting of a model.

A mutant is a built-in model with one small change to its source. `prove` model-checks a model before it tries a proof,
which would hide a false proof. So here Z3 gets each mutant directly, with the invariant of the original model.
"""

import ast
import inspect
import re
import sys
from collections import Counter
from functools import cache

import pytest

from precede import check, prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.base import houdini
from precede.checker.prover.invariants.theorem import prove_model
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.smt.solver import check_implication
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.delta_encoding import add_decoded_values
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol
from precede.checker.prover.trusted.theories.base.conditions import DirectConditions
from precede.checker.prover.trusted.theories.network.conditions import NetworkConditions
from precede.checker.search.directed.driver import find_violations
from precede.checker.support.errors import ModelError
from precede.models.catalog import CATALOG

MODELS = ["bss", "rst", "ks-broadcast", "kimkim", "ses", "psync", "prs", "oracle", "ks-hardware", "ks", "jang"]
MODELS += ["bss-groups"]
CHECKED_PROPERTIES = ["CausalOrder", "NoNeedlessDelay"]
SWAPPED_NAMES = {"i": "j", "j": "i", "k": "j", "d": "j", "m": "state.j"}
SWAPPED_COMPARISONS = {ast.Lt: "<=", ast.LtE: "<", ast.Gt: ">=", ast.GtE: ">", ast.Eq: ">=", ast.NotEq: "<"}
text = ast.unparse


def source_of(name):
    return inspect.getsource(sys.modules[CATALOG[name].__module__]).replace("from .", "from precede.models.")


def mutate_node(node):
    """Return wrong replacements for a node: a dropped statement, or a changed test, index or operator."""
    match node:
        case ast.Assign() | ast.AugAssign() | ast.Expr(ast.Yield()) | ast.Return(ast.Constant(None)):
            return ["pass"]
        case ast.Compare(left, [op], [right]) if "self." not in text(left):
            near = (
                [f"({text(left)}) {SWAPPED_COMPARISONS[type(op)]} ({text(right)})"]
                if type(op) in SWAPPED_COMPARISONS
                else []
            )
            return ["True", "False", *near]
        case ast.Name(name, ast.Load()):
            other = (SWAPPED_NAMES | {"max": "min", "any": "all", "all": "any"}).get(name)
            return [other] if other else []
        case ast.BinOp(left, ast.Add() | ast.Sub() | ast.BitOr() | ast.BitAnd()):
            return [text(left), *[text(node.right)] * isinstance(node.right, ast.Name | ast.SetComp)]
    return []


def mutants(source):
    """Yield (description, source) for each single change to a function of the model's source."""
    lines = source.splitlines(keepends=True)
    functions = [f for f in ast.walk(ast.parse(source)) if isinstance(f, ast.FunctionDef)]
    steps = [f for f in functions if not f.name.startswith("control_") and not f.name.endswith("facts")]
    for node in (n for f in steps for statement in f.body for n in ast.walk(statement)):
        for wrong in mutate_node(node):
            head = "".join(lines[: node.lineno - 1]) + lines[node.lineno - 1][: node.col_offset]
            tail = lines[node.end_lineno - 1][node.end_col_offset :] + "".join(lines[node.end_lineno :])
            yield (
                f"line {node.lineno}: {text(node)} -> {wrong}",
                head + (wrong if wrong == "pass" else f"({wrong})") + tail,
            )


def with_bounded_loops(source):
    """Limit `while` loops to nine iterations, since `check` would hang on a mutant that loops for ever."""
    return re.sub(r"(?m)^( +)while (.*):$", r"\1for _ in range(9):\n\1    if not (\2): break", source)


def write_mutant(folder, number, source, name):
    (folder / f"changed{number}.py").write_text(source)
    return f"{folder / f'changed{number}.py'}:{CATALOG[name].__name__}"


def is_proved(problem, conjuncts):
    """Return whether Z3 proves the checked properties from those of `conjuncts` that are inductive for the model."""
    conditions = DirectConditions(translate_direct(problem.calls.model), problem.bounds)
    goals = [goal for name in CHECKED_PROPERTIES for goal in conditions.goals[name]]
    prover = houdini.InvariantSearch(conditions, [], conjuncts, lambda text: None)
    prover._minimise_core = lambda condition, used: used  # every conjunct is proved here anyway
    return not prover.find_invariant(goals, conjuncts).failed


@cache
def invariant_of(name):
    found = prove_model(build_problem(name, sends=2))
    assert found.verdict == "proved", found.reasons
    return [conjunct for conjunct in found.invariant if conjunct.template]


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_no_mutant_is_proved_that_a_run_refutes(name, tmp_path, monkeypatch):
    conjuncts, counts = invariant_of(name), Counter()
    attempts = {"ks": None, "jang": None, "ks-hardware": None, "prs": 3, "bss-groups": None}.get(
        name, 2
    )  # enough for the unchanged model
    monkeypatch.setattr(houdini, "RESOURCE_LIMITS", houdini.RESOURCE_LIMITS[:attempts])
    assert is_proved(build_problem(name), conjuncts)
    for number, (change, source) in enumerate(mutants(source_of(name))):
        model = write_mutant(tmp_path, number, source, name)
        try:
            if check(model, sends=3, property=CHECKED_PROPERTIES).verdict == "violated":
                assert not is_proved(build_problem(model), conjuncts), change
                counts["refuted and not proved"] += 1
        except (ModelError, Unsupported) as error:
            counts[type(error).__name__] += 1
    print(name, dict(counts))
    assert counts["refuted and not proved"] > 0


@pytest.mark.slow
@pytest.mark.parametrize(("name", "options"), [
    ("synchronous", {"reading": "KS-27b", "channel": "unordered"}), ("cykas", {}), ("mattern-fuenfrocken", {}),
    ("centralised", {}), ("ks-sequence", {}), ("ks-lookahead", {"reading": "KS-3e"}), ("ks-differences", {}),
    ("differential-clocks", {}),
])  # fmt: skip
def test_no_mutant_of_a_protocol_is_proved_that_a_run_refutes(name, options, tmp_path):
    """Z3 gets each condition with the invariant conjuncts that the original's proof used for it."""
    checked = {"property": ["CausalOrder", "Delivery"]} if name.startswith(("ks", "differential")) else {}
    found = prove(name, sends=2, seeds=1, **options, **checked).result
    assert found.verdict == "proved"
    conjuncts, bounds, counts = found.invariant, found.question.bounds, Counter()

    def is_proved(model, wanted):
        protocol = translate_protocol(model, bounds.dests)
        _, protocol = add_decoded_values(model, protocol, bounds.dests, bounds.channel) or (model, protocol)
        conditions = NetworkConditions(protocol, bounds)
        goals = [goal for each in dict.fromkeys(["CausalOrder", wanted]) for goal in conditions.goals[each]]
        return all(
            any(is_implied(conditions, one, some) for some in uses.get((one.step, one.text), [conjuncts]))
            for one in [
                *goals,
                *(kept for conjunct in conjuncts for kept in conditions.preservation_conditions(conjunct)),
            ]
        )

    uses = {}
    for condition, used in found.uses.items():
        uses.setdefault((condition.step, condition.text), []).append(used)
    assert is_proved(found.question.calls.model, "Delivery")
    for number, (change, source) in enumerate(mutants(source_of(name))):
        model = write_mutant(tmp_path, number, source, name)
        terminating_source = with_bounded_loops(source)
        try:
            terminating_model = write_mutant(tmp_path, f"{number}e", terminating_source, name)
            if checked:  # these go wrong only when a channel has carried several copies
                problem = build_problem(terminating_model, sends=10, properties=checked["property"])
                violated = list(
                    find_violations(problem.calls.loaded, problem.bounds, problem.properties, runs=40).violations
                )
            else:
                result = check(terminating_model, sends=3, engine="states", max_states=20_000, **options)
                violated = [each for each, one in result.properties.items() if one.verdict == "violated"]
            for wanted in violated[:1]:
                readings = [options["reading"]] if options else []
                assert not is_proved(build_problem(model, readings=readings).calls.model, wanted), change
                counts["refuted and not proved"] += 1
        except (ModelError, Unsupported) as error:
            counts[type(error).__name__] += 1
    print(name, dict(counts))
    assert counts["refuted and not proved"] > 0


def is_implied(conditions, condition, conjuncts):
    """Return whether the invariant `conjuncts` imply a verification condition. Free variables are renamed for
    caching."""
    given, goal, known = conditions.build_query(
        condition, [conjunct for conjunct in conjuncts if conjunct.holder in condition.holders]
    )
    whole = terms.and_(*given, *known, terms.not_(goal))
    names = {x: terms.variable(f"free{i}", x.sort) for i, x in enumerate(whole.free)}
    return is_contradictory(terms.substitute(whole, names))


@cache
def is_contradictory(formula):
    answers = (
        check_implication([formula], terms.FALSE, resource_limit=w, seed=s).follows
        for s, w in enumerate(houdini.RESOURCE_LIMITS)
    )
    return next((answer for answer in answers if answer is not None), False)


def dual_quantifiers(node):
    """Rewrite `any` with `all` and conversely, and `in` with `any`. Return None for other nodes."""
    match node:
        case ast.Call(ast.Name("any" | "all" as word), [ast.GeneratorExp(test, loops)]):
            other = "all" if word == "any" else "any"
            return f"not {other}([not ({text(test)}) {' '.join(map(text, loops))}])"
        case ast.Compare(left, [ast.In()], [right]):
            return f"any(one_ == ({text(left)}) for one_ in {text(right)})"


def negated_tests(node):
    """Rewrite an equality test or a conditional expression with the opposite test."""
    match node:
        case ast.Compare(left, [ast.Eq() | ast.NotEq() as op], [right]):
            return f"not ({text(right)}) {'!=' if isinstance(op, ast.Eq) else '=='} ({text(left)})"
        case ast.IfExp(test, yes, no):
            return f"({text(no)}) if not ({text(test)}) else ({text(yes)})"


def comprehensions(node):
    """Rewrite tuple slicing, `map` and generator expressions as comprehensions."""
    match node:
        case ast.Tuple([ast.Starred(), item, ast.Starred(ast.Subscript(whole, ast.Slice(place)))]):
            return f"tuple(({text(item)}) if p_ == {text(place)} else x_ for p_, x_ in enumerate({text(whole)}, 1))"
        case ast.Call(ast.Name("map"), [function, first, second]):
            return f"[{text(function)}({text(first)}[p_], {text(second)}[p_]) for p_ in range(len({text(first)}))]"
        case ast.GeneratorExp(item, loops):
            return text(ast.ListComp(item, loops))


def spelled_out(node):
    """Rewrite `max`, `sorted` and `Step` in longer forms that do not change the model's behaviour."""
    match node:
        case ast.Name("max"):
            return "lambda a_, b_: a_ if a_ > b_ else b_"
        case ast.Call(ast.Name("sorted"), [items]):
            return f"sorted([x_ for x_ in {text(items)}], reverse=True)"
        case ast.Call(ast.Name("Step"), args, keywords):
            return f"{text(ast.Call(ast.Name('Step'), args, keywords))}._replace(name='')"


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
@pytest.mark.parametrize("form", [dual_quantifiers, negated_tests, comprehensions, spelled_out])
def test_a_model_that_is_written_differently_has_the_same_proof(name, form, tmp_path):
    class Rewriter(ast.NodeTransformer):
        def visit(self, node):
            other = form(self.generic_visit(node))
            return ast.parse(other, mode="eval").body if other else node

    source = text(Rewriter().visit(ast.parse(source_of(name))))
    assert is_proved(build_problem(write_mutant(tmp_path, 0, source, name)), invariant_of(name))
