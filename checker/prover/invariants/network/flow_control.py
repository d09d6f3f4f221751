"""Guesses how a sender's variables follow the deliveries of its messages, for a proof of SendProgress.

Let n be the number of messages of k that are delivered at d. The sender k keeps a counter C[d]:

- Cumulative acknowledgements: C[d] is at least n, or a signal with at least n is in transit from d to k. Both may be
  higher by the first value of C[d], as for the limit of a window.
- Credits: C[d], the undelivered messages and the signals in transit from d to k have a constant sum.
- Stop-and-wait: while a flag of k is set, its latest message is undelivered, or a signal for k is in transit.

These are no clauses of templates.py, because a window is usually larger than the numbers of a small scope.
"""

from collections.abc import Iterator, Sequence
from itertools import product

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import BOOL, INT, PROCESS, Term, and_, eq, exists, forall, implies, le, not_, or_
from ...trusted.symexec.translation.model_interface import ME, STATE
from ...trusted.theories.base.axioms import COUNT_TO, d, k
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.network.axioms import KNOWN, count_symbol, delivered, sent, signal_symbols, to_global
from ...trusted.theories.network.conditions import NetworkConditions
from ...trusted.theories.theory import SYSTEM, Conjunct
from ..base.vectorised import InterpretationBatch

SENT, DELIVERED = COUNT_TO(k, KNOWN(k, k), d), COUNT_TO(k, KNOWN(d, k), d)
PROGRESS = {
    DELIVERED: "the count of messages of k that are delivered at d",
    KNOWN(d, k): "the count of messages of k that d knows",
}
DIFFER = not_(eq(k, d))


def find_flow_candidates(theory: NetworkConditions, samples: Sequence[InterpretationBatch]) -> Iterator[Conjunct]:
    """Yield the guesses that hold in the sampled global states."""
    guesses = dict[Term, str]()
    for component in find_components(theory.protocol.state, STATE, STATE):
        if component.symbol.sort == INT and component.symbol.takes == (PROCESS,):
            at = {ME: k, component.symbol.axes[0]: d}
            counter, exists_ = (smt.substitute(to_global(x), at) for x in (component.value, component.present))
            name = f"{component.describe(['d'])} of k"
            for guess in (_guess_acknowledgements, _guess_credits):
                for claim, text in guess(theory, samples, counter, name):
                    guesses.setdefault(theory.specialise(forall([k, d], implies(DIFFER, and_(exists_, claim)))), text)
        for claim, text in _guess_waits(theory, component):
            guesses.setdefault(theory.specialise(forall([k], claim)), text)
    for formula, text in guesses.items():
        if all(sample.holds(formula) for sample in samples):
            yield Conjunct(SYSTEM, formula, text)


def _list_values(theory: NetworkConditions, samples: Sequence[InterpretationBatch], term: Term) -> set[int]:
    """Return the values that a term about two different processes k and d has in the samples."""
    values = set[int]()
    for sample in samples:
        (column,) = sample.evaluate([theory.specialise(term)], sample.find_assignments((k, d), DIFFER))
        values.update(column.tolist())
    return values


def _guess_acknowledgements(
    theory: NetworkConditions, samples: Sequence[InterpretationBatch], counter: Term, name: str
) -> Iterator[tuple[Term, str]]:
    first = min(_list_values(theory, samples, counter))
    for kind in range(len(theory.protocol.signals)):
        in_transit = signal_symbols(theory.protocol, kind).one
        contents = [smt.fresh(sort) for sort in in_transit.takes[2:]]
        for number in (x for x in contents if x.sort == INT):
            for progress, words in PROGRESS.items():
                for offset in dict.fromkeys((first, 0)):
                    is_coming = exists(
                        contents, and_(in_transit(d, k, *contents), le(smt.plus(progress, offset), number))
                    )
                    claim = or_(le(smt.plus(progress, first), counter), is_coming)
                    signal = f"a signal with at least that count{_format_offset(offset)} is in transit from d to k"
                    text = f"{name} is at least {words}{_format_offset(first)}, or {signal}"
                    yield claim, text


def _format_offset(offset: int) -> str:
    return f" {'plus' if offset > 0 else 'minus'} {abs(offset)}" if offset else ""


def _guess_credits(
    theory: NetworkConditions, samples: Sequence[InterpretationBatch], counter: Term, name: str
) -> Iterator[tuple[Term, str]]:
    for kind in range(len(theory.protocol.signals)):
        spent = smt.arithmetic("+", smt.arithmetic("-", SENT, DELIVERED), count_symbol(kind)(d, k))
        for sign, word in (("+", "plus"), ("-", "minus")):  # the counter has the credits that are left, or those spent
            balance = smt.arithmetic(sign, counter, spent)
            if len(totals := _list_values(theory, samples, balance)) == 1:
                (total,) = totals
                text = f"{name} {word} its undelivered messages to d and the credits in transit from d is {total}"
                yield eq(balance, smt.constant(total)), text


def _guess_waits(theory: NetworkConditions, component: Component) -> Iterator[tuple[Term, str]]:
    if component.symbol.takes or component.present is not smt.TRUE or component.symbol.sort not in (BOOL, INT):
        return
    stored, latest = smt.substitute(to_global(component.value), {ME: k}), KNOWN(k, k)
    if stored.sort == BOOL:
        tests = {stored: "true", not_(stored): "false"}
    else:
        tests = {smt.lt(stored, latest): "below its count of messages"}
    is_undelivered = and_(sent(k, latest, d), not_(delivered(k, latest, d)))
    for kind in range(len(theory.protocol.signals)):
        in_transit = signal_symbols(theory.protocol, kind).one
        contents = [smt.fresh(sort) for sort in in_transit.takes[2:]]
        answers = {smt.TRUE: "a signal"} | {
            eq(x, latest): "a signal with its number" for x in contents if x.sort == INT
        }
        for (waits, value), (fits, signal) in product(tests.items(), answers.items()):
            is_answered = exists(contents, and_(in_transit(d, k, *contents), fits))
            reason = f"its latest message is undelivered, or {signal} is in transit to k"
            text = f"if {component.text} of k is {value}, then {reason}"
            yield implies(waits, exists([d], or_(is_undelivered, is_answered))), text
