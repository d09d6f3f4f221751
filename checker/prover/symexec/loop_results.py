"""The lists in which a loop over a buffer collects messages and packets, as the code after the loop sees them.

Such a list is opaque: its length is unknown, and each item is an uninterpreted function of its position. The formulas
retain every comparison of two items. Code is accepted if it maps or filters the items one by one and keeps their order.
"""

from __future__ import annotations

from functools import cache, partial

from precede.models import Signal
from ..smt import terms as t
from ..smt.terms import Symbol, Term
from . import values as v
from .algorithm import ME, NUMBER, SENDER, STATE
from .loop_variables import free_variables, repeat_with_marker, symbols_in
from .protocol import FROM
from .values import Branch, SymCollection, Unsupported, Value

VARIABLE_PREFIX, RESULT_PREFIX = "loop variable ", "loop result "
"""Prefixes of the symbols for a variable after any number of iterations, and for a list of results."""
ORDER_ADVICE = "append each message or packet to one list, and put that list into the Step"


class ResultLists:
    """Hides the items that iterations append, and restores them in the Step that the method returns."""

    def __init__(self) -> None:
        self._definitions: dict[Symbol, Term] = {}

    def abstract(self, added: Branch, path: int) -> Branch:
        """Return the items that any number of iterations append, if each takes this path through the loop's body."""
        free, repeated = (
            free_variables(SymCollection(object, (added,))),
            repeat_with_marker(added._replace(test=t.TRUE), f"{RESULT_PREFIX}{path}"),
        )

        @cache
        def hide(term: Term) -> Term:
            varies = any(symbol.name.startswith((STATE, VARIABLE_PREFIX, RESULT_PREFIX)) for symbol in term.symbols)
            if not varies and term.free.keys() & free <= {ME, SENDER, NUMBER, FROM}:
                return term
            if process := t.as_process(term):
                return t.plus(t.RANK(hide(process[0])), process[1])
            args = (repeated.bound[0], *(x for x in term.free if x not in free))
            symbol = Symbol(f"{RESULT_PREFIX}item {len(self._definitions)}", tuple(x.sort for x in args), term.sort)
            self._definitions[symbol] = t.substitute(term, dict(zip(args, symbol.axes, strict=True)))
            return symbol(*args)

        return repeated._replace(test=t.and_(repeated.test, hide(added.test)), item=v.map_terms(added.item, hide))

    def by_iteration(self, results: Value, paths: int) -> list[SymCollection]:
        """Return the packets or the messages of the Step that each path through the body adds. Raises Unsupported."""
        found, order = [list[Branch]() for _ in range(2 * paths)], []
        for branch in v.branches(results):
            parts = t.conjuncts(branch.test)
            mark = next(
                (x for x in parts if x.op == "apply" and x.data.name.removeprefix(RESULT_PREFIX).isdigit()), None
            )
            rest = v.tuple_of(t.and_(*(x for x in parts if x is not mark)), branch.item)
            hidden = [symbol for symbol in symbols_in(rest) if symbol.name.startswith((RESULT_PREFIX, VARIABLE_PREFIX))]
            for read in (read for term in v.terms_of(rest) for read in t.find_applications(term, hidden)):
                if not mark or read.data not in self._definitions or read.args[:1] != mark.args:
                    raise Unsupported(
                        "what the step transmits or delivers depends on several turns of the loop", ORDER_ADVICE
                    )
            path = int(mark.data.name.removeprefix(RESULT_PREFIX)) if mark else -1
            order += [] if v.is_a(branch.item, Signal) else [path if branch.ahead or not mark else -2]
            if mark:
                test, item = v.map_terms(rest, partial(t.expand, definitions=self._definitions)).items
                found[path].append(Branch(tuple(x for x in branch.bound if x not in mark.args), test, item))
        if order != sorted(order) or -2 in order:
            raise Unsupported("the results of the loop are put into another order", ORDER_ADVICE)
        return [SymCollection(tuple, tuple(some)) for some in found[:paths]]
