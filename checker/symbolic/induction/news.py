"""Invariant templates for a model whose copies omit what the sender knew at its last message to the same receiver.

A measure is a quantity that such a model tracks for each process, such as the count of its known messages.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import permutations, product

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, ME, SENDER, STATE, TO
from ..lifting.evaluation import World
from ..lifting.shapes import Shape
from ..lifting.terms import BOOL, INT, PROCESS, Term, forall, implies, lt
from .clocks import AMOUNT, CLOCK, LATEST, OF_COPY, OF_STATE, Cut, larger
from .guesses import Fact
from .meanings import CUTS, Slot, slots

MEASURES: dict[str, Callable[..., Term]] = {
    "the count of {known} messages of {k}": lambda k, t, d: t,
    "the number of the latest {known} message of {k} to {d}": LATEST.__call__,
    "the count of {known} messages of {k} to {d}": AMOUNT.__call__,
}


def facts(state: Shape, control: Shape, worlds: Mapping[str, Sequence[World]]) -> list[Fact]:
    """Return the candidates that hold in the samples. There are none unless copies carry every changed value and omit
    some others."""

    def is_true(holder: str, formula: Term) -> bool:
        return all(world.value(formula) for world in worlds[holder])

    found, used = dict[Term, Fact](), dict[str, None]()
    for slot in slots(control, CONTROL, CONTROL):
        for words, always, fact in _carried(slot):
            if not is_true(CONTROL, always) and is_true(CONTROL, fact.formula):
                found[fact.formula], used[words] = fact, None
    for slot, words in product(slots(state, STATE, STATE), used):
        found |= {fact.formula: fact for fact in _stored(slot, words) if is_true(STATE, fact.formula)}
    return list(found.values())


def _told(past: Cut, sender: Term, to: Term, k: Term) -> Term:
    """Return how many messages of k the sender knew just after its last message to `to` in this past."""
    last = past.latest(sender, to)
    return f.ite(f.or_(f.eq(k, sender), f.eq(last, f.ZERO)), last, larger(f.ZERO, CLOCK(sender, last, k)))


def _carried(slot: Slot) -> Iterator[tuple[str, Term, Fact]]:
    """Yield (measure, "the slot holds it unless it is 0", candidate "the slot holds it if it has changed")."""
    axes, numbers = slot.axes(PROCESS), list(slot.axes(INT))
    if slot.present is not f.TRUE or (slot.symbol.sort, len(numbers)) not in ((BOOL, 1), (INT, 0)):
        return
    pairs = permutations(axes, 2) if len(axes) > 1 else ((k, TO) for k in axes)
    for (k, d), (words, measure), (known, cut) in product(pairs, MEASURES.items(), CUTS[CONTROL].items()):
        now, then = (measure(k, t, d) for t in (cut.known(k), _told(OF_COPY, SENDER, TO, k)))
        has = f.substitute(slot.value, {numbers[0]: now}) if numbers else f.eq(slot.value, now)
        always, if_new = (forall(slot.symbol.axes, implies(lt(old, now), has)) for old in (f.ZERO, then))
        value = words.format(known=known, k=axes[k], d=slot.processes[d])
        text = (
            f"{slot.text} {'where t is' if numbers else 'is'} {value}, if that grew since the last copy on the channel"
        )
        yield words, always, Fact(CONTROL, if_new, text)


def _stored(slot: Slot, words: str) -> Iterator[Fact]:
    """Yield candidates which say that a slot records what each process was last sent, or what has changed since."""
    axes, numbers = slot.axes(PROCESS), [slot.value] if slot.symbol.sort == INT else list(slot.axes(INT))
    for e, k, *rest in permutations(axes) if len(axes) in (2, 3) and slot.symbol.sort != PROCESS else ():
        d = rest[0] if rest else e
        now, then = (MEASURES[words](k, t, d) for t in (OF_STATE.known(k), _told(OF_STATE, ME, e, k)))
        value, last = words.format(known="known", k=axes[k], d=axes[d]), f"the last send to {axes[e]}"
        if not numbers:
            term, text = implies(lt(then, now), slot.value), f"if {value} grew since {last}"
        elif slot.symbol.sort == INT:
            term, text = f.le(slot.value, then), f"is at most {value} at {last}"
        else:
            term, text = implies(slot.value, f.le(numbers[0], then)), f"only if t is at most {value} at {last}"
        elsewhere = f.and_(slot.present, f.not_(f.eq(e, ME)))
        yield Fact(STATE, forall(slot.symbol.axes, implies(elsewhere, term)), f"{slot.text} {text}")
