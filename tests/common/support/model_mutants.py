"""Changes the source of a model: mutants, which have one small mistake, and rewritings, which mean the same."""

import ast
import inspect
import random
import re
import sys
from contextlib import suppress

from precede.checker.core.problem_options import build_problem
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.search.directed.search import GuidedSearch
from precede.checker.support.errors import ModelError
from tests.common.support.mutant_verdicts import KILLED
from tests.common.support.samples import take_runs
from tests.common.support.sampling import SEED, scale_budget

SWAPPED_NAMES = {"i": "j", "j": "i", "k": "j", "d": "j", "m": "state.j"}
SWAPPED_COMPARISONS = {ast.Lt: "<=", ast.LtE: "<", ast.Gt: ">=", ast.GtE: ">", ast.Eq: ">=", ast.NotEq: "<"}
text = ast.unparse


def source_of(model):
    """Return the source of the module of a model's class, in a form that runs from any folder."""
    return inspect.getsource(sys.modules[model.__module__])


def write_model(folder, source, model):
    """Write a changed source to a new file, and return the name by which its version of the class `model` is loaded."""
    (file := folder / f"changed{len(list(folder.iterdir()))}.py").write_text(source)
    return f"{file}:{model.__name__}"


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


def mutants(source, mutate=mutate_node):
    """Yield (description, source) for each single change to a function of the model's source."""
    lines = source.splitlines(keepends=True)
    functions = [f for f in ast.walk(ast.parse(source)) if isinstance(f, ast.FunctionDef)]
    steps = [f for f in functions if not f.name.startswith("control_") and not f.name.endswith("facts")]
    for node in (n for f in steps for statement in f.body for n in ast.walk(statement)):
        for wrong in mutate(node):
            head = "".join(lines[: node.lineno - 1]) + lines[node.lineno - 1][: node.col_offset]
            tail = lines[node.end_lineno - 1][node.end_col_offset :] + "".join(lines[node.end_lineno :])
            yield (
                f"line {node.lineno}: {text(node)} -> {wrong}",
                head + (wrong if wrong == "pass" else f"({wrong})") + tail,
            )


def with_bounded_loops(source, iterations=9):
    """Limit `while` loops to so many iterations, since a run would hang on a mutant that loops for ever."""
    return re.sub(r"(?m)^( +)while (.*):$", rf"\1for _ in range({iterations}):\n\1    if not (\2): break", source)


def find_surviving_mutants(proof, model, folder, count):
    """Draw `count` mutants that violate a property in some run. Return the verdicts on those that are not killed.

    Mutants that raise an exception, or that the translation refuses, do not count.
    """
    source, verdicts = source_of(model), {}
    changes = list(mutants(source))
    if not model.__module__.startswith("precede."):  # a file of fixtures has many other models
        changes = [(change, mutant) for change, mutant in changes if inspect.getsource(model) not in mutant]
    random.Random(SEED).shuffle(changes)
    for change, mutant in changes:
        with suppress(ModelError, Unsupported):
            problem = build_problem(write_model(folder, with_bounded_loops(mutant), model), sends=8, **proof.options)
            search = GuidedSearch(problem.calls.loaded, problem.bounds, problem.properties, SEED)
            if violated := sorted(take_runs(search, 20).found):
                verdicts[change] = proof.verdict_on(write_model(folder, mutant, model), violated[:1])
        if len(verdicts) == scale_budget(count):
            break
    assert verdicts, "no run refutes any mutant"
    return {change: verdict for change, verdict in verdicts.items() if verdict != KILLED}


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


def rewrite(source, form):
    """Return the source with `form`, one of the four functions above, applied to each expression."""

    class Rewriter(ast.NodeTransformer):
        def visit(self, node):
            other = form(self.generic_visit(node))
            return ast.parse(other, mode="eval").body if other else node

    return text(Rewriter().visit(ast.parse(source)))
