"""Guesses invariants for a model that sends a value only if it has changed since its last message to that receiver.

An example is a vector clock that transmits only its changed items. The usual guess, "the copy has V[k] for every k", is
false of it. The guesses here say "the copy has V[k] if that grew since the last copy on the channel", and that the
sender remembers what it last sent to each process. A *measure* is a meaning that such a value may have, such as "the
count of known messages of k". A guess (`Conjunct`) is a holder, a formula and its wording.

Terms:

- ME is the process that takes the step.
- A *copy* is message NUMBER of process SENDER on its way to one destination, TO.
- A *slot* is one stored variable as an SMT function of its indices (*axes*), such as V[k].
- The *holder* of a variable or a conjunct is its subject: a process (STATE), or the metadata of a packet (CONTROL).
- CLOCK(k, t, q) is the vector clock of message t of k: how many messages of q precede it.
- Of the first t messages of k, LATEST(k, t, d) is the number of the last that goes to d, and COUNT_TO(k, t, d) counts
  those that do.
- A `SymbolicPast` is a causal past as SMT terms: `known(k)` counts the messages of k in it, and `latest(k, d)` is the
  last of them that goes to d. STATE_PAST is the past of ME, and COPY_PAST that of a copy's send.
- Of a slot, `value` is its function applied to its axes, `axes(sort)` maps those of one sort to their printed names,
  and `present` says where it exists. A set is a Boolean slot: "it has the entry (k, t)".
- PASTS[CONTROL] has the past of a copy without and with its own message, by the adjective printed for each.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import permutations, product

from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.smt.terms import BOOL, INT, PROCESS, Term, forall, implies, lt
from ...trusted.symexec.encoding.shapes import Shape
from ...trusted.symexec.translation.model_interface import CONTROL, ME, SENDER, STATE, TO
from ...trusted.theories.base.axioms import CLOCK, COPY_PAST, COUNT_TO, LATEST, STATE_PAST, SymbolicPast, maximum
from ...trusted.theories.slots import Slot, find_slots
from ...trusted.theories.theory import Conjunct
from .templates import PASTS

MEASURES: dict[str, Callable[..., Term]] = {
    "the count of {known} messages of {k}": lambda k, t, d: t,
    "the number of the latest {known} message of {k} to {d}": LATEST.__call__,
    "the count of {known} messages of {k} to {d}": COUNT_TO.__call__,
}
"""Each measure by its wording, as a function of a sender k, the count t of its known messages, and a destination d."""


def find_candidates(state: Shape, control: Shape, samples: Mapping[str, Sequence[Interpretation]]) -> list[Conjunct]:
    """Return the guesses that hold in the samples; none unless copies carry each changed value and omit some others.

    `state` and `control` are the types of a state and of a copy's metadata. `samples` has the sampled ones, by holder.
    """
    # First the copies, which tell the measures that the model uses; then the state, for those measures only.
    found, measures = dict[Term, Conjunct](), dict[str, None]()
    for slot in find_slots(control, CONTROL, CONTROL):
        for measure, always, conjunct in _copy_templates(slot):
            if not holds_in_all(always, samples[CONTROL]) and holds_in_all(conjunct.formula, samples[CONTROL]):
                found[conjunct.formula], measures[measure] = conjunct, None
    for slot, measure in product(find_slots(state, STATE, STATE), measures):
        found |= {
            template.formula: template
            for template in _state_templates(slot, measure)
            if holds_in_all(template.formula, samples[STATE])
        }
    return list(found.values())


def _known_at_last_send(past: SymbolicPast, sender: Term, to: Term, k: Term) -> Term:
    """Return how many messages of k the sender knew just after its last message to `to` in this past."""
    last = past.latest(sender, to)
    # A message's clock does not count the message itself, and without any message (0) nothing was known.
    return smt.ite(smt.or_(smt.eq(k, sender), smt.eq(last, smt.ZERO)), last, maximum(smt.ZERO, CLOCK(sender, last, k)))


def _copy_templates(slot: Slot) -> Iterator[tuple[str, Term, Conjunct]]:
    """Yield (measure, always, candidate) for each measure that this slot of a copy may store.

    For a set S of pairs (k, t) and the first measure, `always` is "S has (k, known(k)) whenever known(k) > 0". The
    weaker candidate demands that pair only if known(k) has grown since the previous copy on the channel.
    """
    axes, numbers = slot.axes(PROCESS), list(slot.axes(INT))
    is_set_with_number = slot.symbol.sort == BOOL and len(numbers) == 1  # such as "S has (k, t)"
    is_integer = slot.symbol.sort == INT and not numbers  # such as V[k]
    if slot.present is not smt.TRUE or not (is_set_with_number or is_integer):
        return
    # The measure is about messages from k to d. With only one process index, d is the copy's own destination.
    pairs = permutations(axes, 2) if len(axes) > 1 else ((k, TO) for k in axes)
    for (k, d), (measure, compute), (known, past) in product(pairs, MEASURES.items(), PASTS[CONTROL].items()):
        counts = (past.known(k), _known_at_last_send(COPY_PAST, SENDER, TO, k))
        now, at_last_send = (compute(k, count, d) for count in counts)
        is_stored = smt.eq(slot.value, now) if is_integer else smt.substitute(slot.value, {numbers[0]: now})
        always = forall(slot.symbol.axes, implies(lt(smt.ZERO, now), is_stored))
        if_grown = forall(slot.symbol.axes, implies(lt(at_last_send, now), is_stored))
        value = measure.format(known=known, k=axes[k], d=slot.processes[d])
        verb = "where t is" if numbers else "is"
        text = f"{slot.text} {verb} {value}, if that grew since the last copy on the channel"
        yield measure, always, Conjunct(CONTROL, if_grown, text)


def _state_templates(slot: Slot, measure: str) -> Iterator[Conjunct]:
    """Yield candidates which say that a slot records what each process was last sent, or what has changed since.

    The slot is indexed by that `receiver`, by the k of the measure, and perhaps by its d, in any order. An example is
    "SENT[receiver][k] is at most the count of known messages of k at the last send to the receiver".
    """
    axes = slot.axes(PROCESS)
    # The number that may be the measure: the slot itself, or a part of its entries. Without one, the slot is a flag.
    numbers = [slot.value] if slot.symbol.sort == INT else list(slot.axes(INT))
    if len(axes) in (2, 3) and slot.symbol.sort != PROCESS:
        for receiver, k, *rest in permutations(axes):
            d = rest[0] if rest else receiver
            counts = (STATE_PAST.known(k), _known_at_last_send(STATE_PAST, ME, receiver, k))
            now, at_last_send = (MEASURES[measure](k, t, d) for t in counts)
            value = measure.format(known="known", k=axes[k], d=axes[d])
            last = f"the last send to {axes[receiver]}"
            if not numbers:  # a flag "has changed"
                term = implies(lt(at_last_send, now), slot.value)
                text = f"if {value} grew since {last}"
            elif slot.symbol.sort == INT:  # the value that was last sent
                term = smt.le(slot.value, at_last_send)
                text = f"is at most {value} at {last}"
            else:  # a set of the values that were sent
                term = implies(slot.value, smt.le(numbers[0], at_last_send))
                text = f"only if t is at most {value} at {last}"
            for_others = smt.and_(slot.present, smt.not_(smt.eq(receiver, ME)))
            yield Conjunct(STATE, forall(slot.symbol.axes, implies(for_others, term)), f"{slot.text} {text}")
