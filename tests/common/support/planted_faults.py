"""Plants faults in the symbolic interpreter that change the formulas of a model only behind a threshold.

A fault makes one call of a term constructor, somewhere in `symexec/`, build a wrong term: `<` for `<=`, `or` for `and`.
It is active only while the interpreter executes a `late_` method of a model of tests/cases/prove/thresholds.py. The
calls are found by running the interpreter, so nothing here names a function of it.

A drawn fault counts if it is known to matter: with the threshold lowered, short runs show a difference, and with the
real one they show none. `python -m tests.common.support.planted_faults COUNT SEED` prints how many of so many faults
the search for calls catches, and how many the runs with lowered constants.
"""

import ast
import inspect
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache, partial
from itertools import islice
from pathlib import Path
from random import Random
from typing import NamedTuple
from unittest.mock import patch

from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.symexec.errors import Unsupported
from tests.cases.prove import thresholds
from tests.common.support.model_proofs import sample_short_runs

MODELS = ("Vectors", "Computed", "Crowd", "Matrix", "History", "Backlog", "Acknowledged", "Flood", "Fifo")
RIGHT = {name: getattr(terms, name) for name in ("le", "lt", "eq", "not_", "and_", "or_", "ite", "plus", "arithmetic")}
RIGHT |= {"exists": terms.exists, "forall": terms.forall}
OTHER_OPERATOR = {"+": "-", "-": "+", "max": "min", "min": "max", "*": "+", "div": "mod", "mod": "div"}
WRONG = {
    "le": [terms.lt, lambda a, b: RIGHT["le"](b, a)],
    "lt": [terms.le, lambda a, b: RIGHT["lt"](b, a)],
    "eq": [lambda a, b: terms.TRUE, lambda a, b: terms.FALSE],
    "not_": [lambda a: a],
    "and_": [terms.or_, lambda *parts: RIGHT["and_"](*parts[1:]), lambda *parts: RIGHT["and_"](*parts[:-1])],
    "or_": [terms.and_, lambda *parts: RIGHT["or_"](*parts[1:])],
    "ite": [lambda test, a, b: RIGHT["ite"](test, b, a), lambda test, a, b: a, lambda test, a, b: b],
    "plus": [lambda term, by: RIGHT["plus"](term, by + 1)],
    "arithmetic": [lambda op, a, b: RIGHT["arithmetic"](OTHER_OPERATOR[op], a, b), lambda op, a, b: a],
    "exists": [terms.forall],
    "forall": [terms.exists],
}
"""For each constructor, the functions that may stand in for it."""


class Fault(NamedTuple):
    """In the translation of a `model`, the call of a `constructor` at this line runs a wrong `variant` of it."""

    model: str
    file: str
    line: int
    constructor: str
    variant: int = 0

    def __str__(self):
        return f"{self.model}: {self.constructor}/{self.variant} at {Path(self.file).name}:{self.line}"


class Caught(NamedTuple):
    """Whether the search for calls catches a fault, and whether the runs with lowered constants do."""

    by_search: bool
    lowered: bool


@cache
def _find_late_statements() -> set[tuple[int, int]]:
    """Return the line and the column of each statement of a `late_` method."""
    functions = [
        node for node in ast.walk(ast.parse(inspect.getsource(thresholds))) if isinstance(node, ast.FunctionDef)
    ]
    return {(one.lineno, one.col_offset) for node in functions if node.name.startswith("late_") for one in node.body}


def _is_late(frame) -> bool:
    """Return whether some caller has a statement of a `late_` method as an argument."""
    while frame:
        for name in frame.f_code.co_varnames[: frame.f_code.co_argcount]:
            node = frame.f_locals.get(name)
            if isinstance(node, ast.stmt) and (node.lineno, node.col_offset) in _find_late_statements():
                return True
        frame = frame.f_back
    return False


@contextmanager
def _intercept(model: str, choose: Callable[[Fault, object], Callable | None]) -> Iterator[None]:
    """Let `choose` replace each call of a constructor from `symexec/`. It gets the call and the calling frame."""

    def build(name, *arguments):
        frame = sys._getframe(1)
        file = frame.f_code.co_filename
        wrong = "symexec" in file and choose(Fault(model, file, frame.f_lineno, name), frame)
        return (wrong or RIGHT[name])(*arguments)

    with ExitStack() as stack:
        for name in RIGHT:
            stack.enter_context(patch.object(terms, name, partial(build, name)))
        yield


@cache
def list_faults(model: str) -> list[Fault]:
    """Return all faults in the calls that translate the `late_` methods of a model."""
    calls = {}

    def note(call, frame):
        if call not in calls and _is_late(frame):
            calls[call] = None

    with _intercept(model, note):
        sample_short_runs(getattr(thresholds, model))
    return [call._replace(variant=i) for call in calls for i in range(len(WRONG[call.constructor]))]


def planted(fault: Fault):
    """Return a context in which the interpreter has the fault."""
    place, wrong = fault._replace(variant=0), WRONG[fault.constructor][fault.variant]
    return _intercept(fault.model, lambda call, frame: wrong if call == place and _is_late(frame) else None)


@cache
def _lower_threshold(model: str) -> type:
    return type(model, (getattr(thresholds, model),), {"limit": -1, "__module__": thresholds.__name__})


def _raises_difference(compare: Callable[[], object]) -> bool:
    try:
        compare()
    except Unsupported:
        return True
    return False


def try_fault(fault: Fault) -> Caught | None:
    """Return which comparisons catch a fault; None if the fault does not count."""
    with planted(fault):
        try:
            sample_short_runs(_lower_threshold(fault.model))
            return None
        except (Unsupported, AssertionError, KeyError) as error:  # the last two are crashes of the faulty interpreter
            if "differ from Python" not in str(error):
                return None
        try:
            strategy, samples = sample_short_runs(getattr(thresholds, fault.model))
        except Unsupported, AssertionError, KeyError:
            return None
        is_caught_lowered = _raises_difference(strategy.compare_lowered)
    return Caught(_raises_difference(partial(strategy.compare_branches, samples)), is_caught_lowered)


def try_drawn_faults(seed: int, models=MODELS) -> Iterator[tuple[Fault, Caught]]:
    """Yield faults that count, with whether each is caught. The models take turns, while they have any left."""
    rng, left = Random(seed), {}
    while len(left) < len(models) or any(left.values()):
        for model in models:
            faults = left.setdefault(model, rng.sample(list_faults(model), len(list_faults(model))))
            while faults:
                if (is_caught := try_fault(fault := faults.pop())) is not None:
                    yield fault, is_caught
                    break


if __name__ == "__main__":
    count, seed = map(int, sys.argv[1:])
    results = []
    for fault, caught in islice(try_drawn_faults(seed), count):
        print(fault, caught, flush=True)
        results.append(caught)
    for name in Caught._fields:
        print(f"{name}: {sum(getattr(caught, name) for caught in results)} of {count}")
