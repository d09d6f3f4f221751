"""Follows the lists to which a loop appends its results, from the loop to the Step that the method returns.

    out = []
    while ready := ...:
        out.append(ready[0].message)
    return Step(state, (), out)

Each iteration of such a loop becomes a step of its own, so the prover must know what one iteration adds to the Step.
The body runs on an `opaque_sequence`, whose earlier items it cannot use, and `appended_items` finds what it has added.
Then `ResultLists` checks that the code after the loop passes these items on one by one, and in their order.
"""

from functools import cache, partial

from precede.models import Signal
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Symbol, Term
from .. import values as sym
from ..errors import Unsupported
from ..translation.model_interface import FROM, ME, NUMBER, SENDER, STATE
from ..values import Branch, SymCollection, Value
from ..values.preconditions import are_confusable
from ..values.sites import as_constant
from .loop_variables import free_variables, symbols_in

VARIABLE_PREFIX, RESULT_PREFIX = "loop variable ", "loop result "
"""Prefixes of the symbols for a variable after any number of iterations, and for a list of results."""
_BEFORE_LOOP, _ORDER_LOST = -1, -2
"""Stand in for the number of a path: for items from before the loop, and for items whose order is no longer known."""


OPAQUE_ITEM = sym.Opaque("a result of an earlier iteration")
"""An item that no operation accepts."""


def repeat_with_marker(branch: Branch, name: str) -> Branch:
    """Return a branch that repeats the items of this one any number of times, at positions that are a new variable.

    A new predicate `name`, the *marker*, says at which positions there is a repetition. Finding it in a later value
    shows that the items of that value came from here.
    """
    bound = (smt.fresh(smt.INT), *branch.bound)
    ahead = Symbol(f"{name}.ahead", tuple(x.sort for x in bound) * 2, smt.BOOL)
    return Branch(bound, smt.and_(Symbol(name, (smt.INT,), smt.BOOL)(bound[0]), branch.test), branch.item, ahead)


def opaque_sequence(kind: type, name: str) -> SymCollection:
    """Return a list or a tuple to which code may append, but whose items it cannot use."""
    return SymCollection(kind, (repeat_with_marker(Branch.single(OPAQUE_ITEM), name),), ordered=True)


def diff_sequence(before: SymCollection, after: Value) -> tuple[smt.Term, list[Branch]]:
    """Compare a one-branch sequence with its later value; return the test of the kept items, and the appended ones.

        xs.append(y)                    the test of `before`, and one branch for y
        xs = [x for x in xs if ok(x)]   the test of `before` and ok(x), and no branch

    Raises Unsupported if the sequence has changed in another way.
    """
    (old,) = before.branches
    keep_tests, added = list[smt.Term](), list[Branch]()
    error = Unsupported("the loop reorders or replaces the items of a list")
    if not sym.is_a(after, before.kind):
        raise error
    for branch in sym.branches(after):
        if branch.ahead != old.ahead or len(branch.bound) != len(old.bound):
            added.append(branch)
            continue
        # The branch has the order of the old items, so it must consist of those, unchanged and with none before them.
        old_variables = dict(zip(branch.bound, old.bound, strict=True))
        test, item = sym.substitute(sym.tuple_of(branch.test, branch.item), old_variables).items
        is_preceded = smt.or_(*(smt.exists(old.bound, x) for x in keep_tests), *(b.test for b in added))
        is_same = item is old.item or (OPAQUE_ITEM not in (item, old.item) and is_valid(sym.equal(item, old.item)))
        if not is_same or are_confusable(item, old.item) or not is_valid(smt.not_(smt.and_(is_preceded, test))):
            raise error
        keep_tests.append(test)
    return smt.or_(*keep_tests), added


def appended_items(before: SymCollection, after: Value) -> list[Branch]:
    """Return the items that code has appended to an `opaque_sequence`. Raises Unsupported for any other change."""
    if not before.branches:
        return list(sym.branches(after))
    keep_test, added = diff_sequence(before, after)
    if not is_valid(smt.eq(keep_test, before.branches[0].test)):
        raise Unsupported("the loop removes or reorders results of earlier iterations")
    return added


class ResultLists:
    """Hides the items that iterations append, and restores them in the Step that the method returns.

    Say an iteration appends `p.message`. Its value differs between iterations, so `abstract` gives the code after the
    loop the list `item(i) for i if marker(i)`, with new functions `item` and `marker` of a position i. `by_iteration`
    then finds the marker in the Step, checks that the result at i reads `item` at i only, and puts `p.message` back.
    """

    def __init__(self) -> None:
        self._definitions: dict[Symbol, Term] = {}
        """For each function that `abstract` has introduced, the term that it hides."""

    def abstract(self, added: Branch, path: int) -> Branch:
        """Return the items that any number of iterations append, if each takes this path through the loop's body.

        `added` is what one iteration appends, and `path` is the number of its path.
        """
        free = free_variables(SymCollection(sym.ITERABLE_ONLY, (added,)))
        repeated = repeat_with_marker(added._replace(test=smt.TRUE), f"{RESULT_PREFIX}{path}")

        @cache
        def hide(term: Term) -> Term:
            """Replace a term that may differ between iterations by a new function of the position."""
            varies = any(symbol.name.startswith((STATE, VARIABLE_PREFIX, RESULT_PREFIX)) for symbol in term.symbols)
            # The running process, and the variables that describe the received packet, are the same in all iterations.
            if not varies and term.free.keys() & free <= {ME, SENDER, NUMBER, FROM}:
                return term
            if number := smt.as_process(term):  # it must stay recognisable as the number of a process
                return smt.plus(smt.RANK(hide(number.process)), number.offset)
            # The arguments are the position, and the variables that `added` itself binds.
            args = (repeated.bound[0], *(x for x in term.free if x not in free))
            symbol = Symbol(f"{RESULT_PREFIX}item {len(self._definitions)}", tuple(x.sort for x in args), term.sort)
            self._definitions[symbol] = smt.substitute(term, dict(zip(args, symbol.axes, strict=True)))
            return symbol(*args)

        item = sym.map_terms(as_constant(added.item), hide)
        return repeated._replace(test=smt.and_(repeated.test, hide(added.test)), item=item)

    def by_iteration(self, results: Value, paths: int) -> list[SymCollection]:
        """Divide the packets or the messages of the Step, `results`, among the `paths` through the body.

        Returns, for each path, what one iteration along it adds. Raises Unsupported if that is not well defined.
        """
        # Each path was appended twice, so that a reordering shows; the second ones are numbered from `paths` on.
        by_path = [list[Branch]() for _ in range(2 * paths)]
        order = []  # the path of each branch, as they follow each other; the order of signals is not checked
        for branch in sym.branches(results):
            conjuncts = smt.conjuncts(branch.test)
            marker = next(filter(_is_marker, conjuncts), None)
            test_and_item = sym.tuple_of(smt.and_(*(x for x in conjuncts if x is not marker)), branch.item)
            self._require_one_iteration(test_and_item, marker)
            path = int(marker.data.name.removeprefix(RESULT_PREFIX)) if marker else _BEFORE_LOOP
            if not sym.is_a(branch.item, Signal):
                order.append(path if branch.ahead or not marker else _ORDER_LOST)
            if marker:  # put the hidden terms back, and drop the position, which is the argument of the marker
                test, item = sym.map_terms(test_and_item, partial(smt.expand, definitions=self._definitions)).items
                by_path[path].append(Branch(tuple(x for x in branch.bound if x not in marker.args), test, item))
        if order != sorted(order) or _ORDER_LOST in order:
            raise Unsupported("the results of the loop are put into another order")
        return [SymCollection(tuple, tuple(branches)) for branches in by_path[:paths]]

    def _require_one_iteration(self, result: Value, marker: Term | None) -> None:
        """Raise Unsupported unless all that a result reads of the loop is hidden terms at its marker's position."""
        of_loop = [symbol for symbol in symbols_in(result) if symbol.name.startswith((RESULT_PREFIX, VARIABLE_PREFIX))]
        for read in (read for term in sym.terms_of(result) for read in smt.find_applications(term, of_loop)):
            if not marker or read.data not in self._definitions or read.args[:1] != marker.args:
                raise Unsupported("what the step transmits or delivers depends on several iterations of the loop")


def _is_marker(term: Term) -> bool:
    """Return whether the term applies a function (`data`) whose name is RESULT_PREFIX and the number of a path."""
    return term.op == "apply" and term.data.name.removeprefix(RESULT_PREFIX).isdigit()
