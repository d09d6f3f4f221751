"""Executes a call once for each of its paths, and merges their results.

Each `Fork` replaces a path condition C by `C and test` and `C and not test`, so the conditions cover all inputs and
exclude each other. A path that cannot be translated, such as one on which a loop goes on for too long, has no result.
It becomes the obligation that no run takes it.
"""

from collections.abc import Callable

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator, Extension
from ..interpreter import Interpreter
from ..rewriting.desugaring import desugar_statements
from ..state import Obligation
from ..values import Value
from .decisions import Decisions, Fork
from .known_lengths import KnownLengths
from .unrolling import Unrolling

MAX_EXECUTIONS = 100


def follow_paths(
    outer: Evaluator, call: Callable[[Evaluator], Value], sender: Term, observe: Callable[[], Extension] = Extension
) -> Value:
    """Return the result of `call`, which gets a new evaluator for each path. Raises Unsupported.

    `outer` gets the obligations of all paths. `sender` is the process whose message the call handles. `observe`
    gives a further extension for each path, which sees the tests before they are decided.
    """
    todo, results, errors = [smt.TRUE], list[tuple[Term, Value]](), list[Unsupported]()
    for _ in range(MAX_EXECUTIONS):
        condition, evaluator = todo.pop(), _create_evaluator(outer, sender, observe())
        try:
            with evaluator.assuming(condition):
                results.append((condition, call(evaluator)))
            outer.obligations += evaluator.obligations
        except Fork as fork:
            todo += [smt.and_(condition, smt.not_(fork.test)), smt.and_(condition, fork.test)]
        except Unsupported as error:
            errors.append(error)
            text = f"no run gets to where {error.what}"
            outer.obligations.append(Obligation(smt.not_(condition), text, error.place or outer.location))
        if not todo:
            break
    else:
        raise Unsupported("the step has too many paths")
    if errors and all(result is None for _, result in results):
        raise errors[0]
    return sym.merge_cases(results)


def _create_evaluator(outer: Evaluator, sender: Term, observer: Extension) -> Evaluator:
    decisions = Decisions()
    extensions = [decisions, observer, KnownLengths(decisions), Unrolling(decisions, sender)]
    evaluator = Interpreter(outer.translation, extensions, outer.location)
    evaluator.rewrite = desugar_statements  # the searches of a queue are executed as they are written
    return evaluator
