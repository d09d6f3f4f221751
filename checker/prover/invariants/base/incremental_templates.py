"""Guesses invariants for a model that sends a value only if it has changed since its last message to that receiver.

An example is a vector clock that transmits only its changed items. The usual guess, "the copy has V[k] for every k", is
false of it. The guesses here say "the copy has V[k] if that grew since the last copy on the channel", and that the
sender remembers what it last sent to each process. A *value measure* is a meaning that such a value may have, such as
"the count of known messages of k".

A sender may instead mark the changed items, or note when each has changed. A copy may carry increments in place of
values, and a receiver may rebuild the sender's whole vector. Each of these has its guesses too.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import islice, permutations, product
from typing import NamedTuple

from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.smt.terms import BOOL, INT, PROCESS, Term, and_, eq, forall, implies, le, lt, not_
from ...trusted.symexec.encoding.shapes import Shape
from ...trusted.symexec.translation.model_interface import CONTROL, ME, SENDER, STATE, TO
from ...trusted.theories.base.axioms import CLOCK, COPY_PAST, COUNT_TO, LATEST, STATE_PAST, SymbolicPast, maximum
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.theory import Conjunct
from .templates import EARLIER_OR_OWN, PASTS, Template

MEASURES: dict[str, Callable[..., Term]] = {
    "the count of {known} messages of {k}": lambda k, t, d: t,
    "the number of the latest {known} message of {k} to {d}": LATEST.__call__,
    "the count of {known} messages of {k} to {d}": COUNT_TO.__call__,
}
"""Each measure by its wording, as a function of a sender k, the count t of its known messages, and a destination d."""
RELATIONS: dict[str, Callable[[Term, Term], Term]] = {
    "is": eq,
    "is at most": le,
    "is at least": lambda a, b: le(b, a),
    "is above": lambda a, b: lt(b, a),
}


class _Growth(NamedTuple):
    """The value of a measure `now` and at an earlier send (`before`), with the wording of the measure and that send."""

    now: Term
    before: Term
    text: str
    send_text: str
    channel_exists: Term = smt.TRUE  # false for the indices that stand for a channel from a process to itself

    @property
    def has_grown(self) -> Term:
        """The formula "the measure has grown since that send"."""
        return lt(self.before, self.now)


class _Item(NamedTuple):
    """The item of a vector for one process."""

    is_present: Term
    value: Term
    text: str


def find_candidates(
    state: Shape, control: Shape, samples: Mapping[str, Sequence[Interpretation]], load: str
) -> list[Conjunct]:
    """Return the guesses that hold in the samples; none unless copies carry only what has changed.

    `state` and `control` are the types of a state and of a copy's metadata. `samples` has the sampled ones, by holder.
    `load` is unicast, multicast or broadcast.
    """

    def holds(conjunct: Conjunct) -> bool:
        return holds_in_all(conjunct.formula, samples[conjunct.holder])

    found: list[Conjunct] = []
    components = list(find_components(state, STATE, STATE))
    for measure in list(MEASURES)[:1] if load == "broadcast" else MEASURES:  # for broadcasts they are all the same
        # First the copies, which tell whether the model uses this measure; only then the state.
        changes, increments = list[Conjunct](), list[Conjunct]()
        for component in find_components(control, CONTROL, CONTROL):
            for k, growth in _growths_on_copy(component, measure, load):
                changes += islice(filter(holds, _change_templates(component, k, growth, samples[CONTROL])), 1)
                increments += filter(holds, _increment_templates(component, growth))
        if not changes and not increments:
            continue
        found += changes + increments
        # An increment is right only if the sender knows exactly what it has sent. Otherwise a bound is enough.
        relation = "is" if increments else "is at most"
        for component in components:
            if component.is_dict and holds(_quantify(component, component.present, component.value, "always")):
                continue  # a dict that has every key marks no changes by its keys
            found += filter(holds, _sender_templates(component, measure, load, relation))
            found += filter(holds, _receiver_templates(component, measure, load))
        found += _find_update_time_candidates(components, measure, load, holds)
    return list({conjunct.formula: conjunct for conjunct in found}.values())


def _known_at_last_send(past: SymbolicPast, sender: Term, to: Term, k: Term, load: str) -> Term:
    """Return how many messages of k the sender knew just after its last message to `to` in this past."""
    last = past.known(sender) if load == "broadcast" else past.latest(sender, to)
    # A message's clock does not count the message itself, and without any message (0) nothing was known.
    return smt.ite(smt.or_(eq(k, sender), eq(last, smt.ZERO)), last, maximum(smt.ZERO, CLOCK(sender, last, k)))


def _quantify(component: Component, premise: Term, statement: Term, text: str) -> Conjunct:
    """Return the candidate that the premise implies the statement at all indices of the component."""
    formula = forall(component.symbol.axes, implies(premise, statement))
    return Conjunct(component.holder, formula, f"{component.text} {text}")


def _growths_on_copy(component: Component, measure: str, load: str) -> Iterator[tuple[Term, _Growth]]:
    """Yield each index k of a copy's component, with the measure's growth since the previous copy on the channel."""
    axes = component.axes(PROCESS)
    # The measure is about messages from k to d. With only one process index, d is the copy's own destination.
    pairs = permutations(axes, 2) if len(axes) > 1 else ((k, TO) for k in axes)
    for (k, d), (words, past) in product(pairs, PASTS[CONTROL].items()):
        counts = (past.known(k), _known_at_last_send(COPY_PAST, SENDER, TO, k, load))
        now, before = (MEASURES[measure](k, count, d) for count in counts)
        text = measure.format(known=words.adjective, k=axes[k], d=component.processes[d]) + words.aside
        yield k, _Growth(now, before, text, "the last packet on the channel")


def _current_value_template(component: Component, growth: _Growth) -> Template | None:
    """Return the formula "the component has an entry for the measure", worded for a measure that has grown."""
    numbers, since = list(component.axes(INT)), f"grew since {growth.send_text}"
    if component.symbol.sort == BOOL and not numbers:  # a flag "has changed", or the key of a dict
        return Template(component.value, f"if {growth.text} {since}")
    if component.symbol.sort == BOOL and len(numbers) == 1:  # such as "S has (k, t)"
        has_entry = smt.substitute(component.value, {numbers[0]: growth.now})
        return Template(has_entry, f"where t is {growth.text}, if that {since}")
    if component.symbol.sort == INT and not numbers:  # such as V[k]
        return Template(eq(component.value, growth.now), f"is {growth.text}, if that {since}")
    return None


def _change_templates(
    component: Component, k: Term, growth: _Growth, copies: Sequence[Interpretation]
) -> Iterator[Conjunct]:
    """Yield "the copy has the measure if that has grown", strongest first; nothing if the `copies` always have it."""
    if component.present is not smt.TRUE or not (entry := _current_value_template(component, growth)):
        return
    # Even a whole vector may leave out zeros, and what the sender and the receiver have sent themselves.
    is_needed = and_(lt(smt.ZERO, growth.now), not_(eq(k, SENDER)), not_(eq(k, TO)))
    if not holds_in_all(forall(component.symbol.axes, implies(is_needed, entry.term)), copies):
        yield _quantify(component, growth.has_grown, entry.term, entry.text)
        text = f"{entry.text}, unless {component.processes[k]} is the receiver"
        yield _quantify(component, and_(growth.has_grown, not_(eq(k, TO))), entry.term, text)


def _increment_templates(component: Component, growth: _Growth) -> Iterator[Conjunct]:
    """Yield "the copy says by how much the measure has grown"."""
    if component.symbol.sort == INT and not component.axes(INT):
        is_increment = eq(component.value, smt.arithmetic("-", growth.now, growth.before))
        text = f"is the growth of {growth.text} since {growth.send_text}"
        yield _quantify(component, component.present, is_increment, text)


def _growth_in_state(indices: Sequence[Term], names: Mapping[Term, str], measure: str, load: str) -> _Growth:
    """Return the growth of a measure since ME's last send to a receiver, or since its last broadcast.

    The `indices` are that receiver (ME for a broadcast), the k of the measure, and perhaps its d.
    """
    receiver, k, *rest = indices
    d = rest[0] if rest else receiver
    counts = (STATE_PAST.known(k), _known_at_last_send(STATE_PAST, ME, receiver, k, load))
    now, before = (MEASURES[measure](k, count, d) for count in counts)
    text = measure.format(known="known", k=names[k], d=names[d])
    if receiver is ME:
        return _Growth(now, before, text, "the last send")
    return _Growth(now, before, text, f"the last send to {names[receiver]}", not_(eq(receiver, ME)))


def _channel_indices(component: Component) -> Iterable[tuple[Term, ...]]:
    """Return each way to read the component's process indices as (the other end of a channel, k, and perhaps d)."""
    axes = component.axes(PROCESS)
    return permutations(axes) if len(axes) in (2, 3) else ()


def _sender_templates(component: Component, measure: str, load: str, relation: str) -> Iterator[Conjunct]:
    """Yield candidates which say that a component records what each process was last sent, or what has changed since.

    An example, with the `relation` "is at most", is "SENT[d][k] is at most the count of known messages of k at the last
    send to d". For broadcasts, one entry serves for all receivers.
    """
    axes, numbers = component.axes(PROCESS), list(component.axes(INT))
    is_broadcast_vector = load == "broadcast" and len(axes) == 1
    for indices in [(ME, *axes)] if is_broadcast_vector else _channel_indices(component):
        growth = _growth_in_state(indices, component.processes, measure, load)
        exists, sent_text = and_(component.present, growth.channel_exists), f"{growth.text} at {growth.send_text}"
        if component.symbol.sort == INT:  # the value that was last sent
            was_last_sent = RELATIONS[relation](component.value, growth.before)
            yield _quantify(component, exists, was_last_sent, f"{relation} {sent_text}")
        if component.symbol.sort != BOOL:
            continue
        if numbers:  # a set of the values that were sent
            were_sent = implies(component.value, le(numbers[0], growth.before))
            yield _quantify(component, exists, were_sent, f"only if t is at most {sent_text}")
        if entry := _current_value_template(component, growth):  # the changes for the next copy
            yield _quantify(component, exists, implies(growth.has_grown, entry.term), entry.text)


def _receiver_templates(component: Component, measure: str, load: str) -> Iterator[Conjunct]:
    """Yield candidates which say that a component has the whole value of each sender, rebuilt from its changes."""
    names = component.processes
    for sender, k, *rest in _channel_indices(component) if component.symbol.sort == INT else ():
        d = rest[0] if rest else ME
        rebuilt = MEASURES[measure](k, _known_at_last_send(STATE_PAST, sender, ME, k, load), d)
        value = measure.format(known=EARLIER_OR_OWN.adjective, k=names[k], d=names[d])
        text = f"is {value} for the last delivered message of {names[sender]}{EARLIER_OR_OWN.aside}"
        yield _quantify(component, and_(component.present, not_(eq(sender, ME))), eq(component.value, rebuilt), text)


def _find_update_time_candidates(
    components: Sequence[Component], measure: str, load: str, holds: Callable[[Conjunct], bool]
) -> Iterator[Conjunct]:
    """Yield the candidates about a sender that finds the changes by comparing times (Singhal and Kshemkalyani).

    It notes by a local clock when it has last `updated` each entry, and when it has last `sent` to each process e.
    """
    e = smt.variable("e", PROCESS)
    numbers = [each for each in components if each.symbol.sort == INT and set(each.symbol.takes) <= {PROCESS}]
    tables = [each for each in numbers if len(each.symbol.takes) in (1, 2)]  # vectors and matrices
    times = [each for each in numbers if len(each.symbol.takes) <= 1]  # single numbers and vectors
    for updated, sent in product(tables, times):
        is_by_receiver = bool(sent.symbol.takes)
        if updated is sent or not (is_by_receiver or load == "broadcast"):
            continue
        axes, send_time, receiver = updated.symbol.axes, _read_item(sent, e, "e"), e if is_by_receiver else ME
        for indices in permutations(axes):
            growth = _growth_in_state((receiver, *indices), updated.processes | {e: "e"}, measure, load)
            premise = and_(updated.present, send_time.is_present, growth.channel_exists, growth.has_grown)
            for relation in ("is above", "is at least"):
                formula = forall([e, *axes], implies(premise, RELATIONS[relation](updated.value, send_time.value)))
                text = f"{updated.text} {relation} {send_time.text} if {growth.text} grew since {growth.send_text}"
                if holds(conjunct := Conjunct(STATE, formula, text)):
                    yield conjunct
                    yield from filter(holds, _clock_templates(sent, times))
                    break


def _clock_templates(sent: Component, clocks: Sequence[Component]) -> Iterator[Conjunct]:
    """Yield "the time of a send is not ahead of the local clock", which may be the own item of a vector."""
    for clock in clocks:
        if clock is not sent:
            now = _read_item(clock, ME, "this process")
            premise = and_(sent.present, now.is_present)
            yield _quantify(sent, premise, le(sent.value, now.value), f"is at most {now.text}")


def _read_item(component: Component, process: Term, name: str) -> _Item:
    """Return the item of a vector for the process with this printed name. A number is its own item."""
    at = dict.fromkeys(component.symbol.axes, process)
    is_present, value = smt.substitute(component.present, at), smt.substitute(component.value, at)
    return _Item(is_present, value, component.describe([name] * len(at)))
