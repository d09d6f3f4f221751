"""Evaluates what a `for` loop iterates over, its *source*, and finds out whether the body changes it.

The evaluator computes all items before the loop, whereas Python reads them one by one while it runs:

    for k in pending:
        pending.append(k + 1)    # Python would see the new item, and the formulas would not

So a `LoopSource` lists the *slots* on which the items depend: the hidden variables with the contents of mutable objects
(see `values.heap`). A loop that writes one of them is refused, unless its items provably stay the same.
"""

from __future__ import annotations

import ast

from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..flow import LoopSource
from ..introspection.names import mentioned_names
from ..operations.iteration import iterate
from ..values import Value, components
from ..values.heap import find_sites
from ..values.scopes import OneShotIterator
from .changed_variables import rebound_names

CHANGES_SOURCE, SOURCE_ADVICE = "the loop changes what it iterates over", "iterate over list(...) of it"


def evaluate_source(evaluator: Evaluator, node: ast.For) -> tuple[Value, LoopSource]:
    """Return the items of a loop, and what they depend on while it runs."""
    inherited, first_site = evaluator.iterators[: evaluator.scope.iterators_before], evaluator.heap.count
    values = [evaluator.scope.find(name) for name in mentioned_names(node.iter)]
    # Iterators and local functions read variables that the head of the loop does not name.
    hidden = [x for value in values for x in components(value) if isinstance(x, sym.Transient)]
    if any(x not in inherited for x in hidden) and any(
        n in evaluator.scope.variables for n in rebound_names(evaluator, node)
    ):
        raise Unsupported("the loop may change what its iterator still reads", "make a tuple of the items before")
    iterable = evaluator.unwrap(evaluator.evaluate(node.iter))
    # A plain collection depends on its own slots only. Lazy items may depend on each object that the expression after
    # `in` reaches or creates. If it uses an iterator or a local function (`hidden`), they may also depend on each
    # object that existed when that iterator or function was created.
    if not (is_lazy := isinstance(iterable, OneShotIterator) or _is_object(iterable)):
        watched = [slot for one in sym.origins_of(iterable) for slot in one.site.initial]
    elif hidden:
        limit = max(getattr(x, "sites_before", evaluator.heap.count) for x in hidden)
        watched = [slot for slot, site in evaluator.heap.sites.items() if not limit <= site.serial < first_site]
        watched += evaluator.heap.reachable_slots(values, evaluator.memory)
    else:
        watched = evaluator.heap.reachable_slots(values, evaluator.memory)
        watched += [slot for slot, site in evaluator.heap.sites.items() if site.serial >= first_site]
    return iterate(evaluator, iterable), LoopSource(node.iter, iterable, set(watched), is_lazy)


def disturbs_source(evaluator: Evaluator, node: ast.For, source: LoopSource, written: set[str]) -> bool:
    """Return whether the loop, which changes these slots, may change its own items."""
    rebinds = source.is_lazy and not set(rebound_names(evaluator, node)).isdisjoint(mentioned_names(source.node))
    return rebinds or not source.watched.isdisjoint(written)


def evaluate_source_again(evaluator: Evaluator, source: LoopSource) -> Value:
    """Return the items as Python would read them now. Objects that this creates cannot be changed."""
    first_site = evaluator.heap.count
    with evaluator.read_only("in the head of a loop"):
        items = iterate(evaluator, evaluator.evaluate(source.node))
    for site in find_sites(items):
        site.is_shared |= site.serial >= first_site
    return source.select(items)


def _is_object(value: Value) -> bool:
    return isinstance(value, sym.SymTuple) and not sym.is_sequence(value)
