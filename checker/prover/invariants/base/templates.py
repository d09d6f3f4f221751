"""Lists the possible meanings (templates) of a model's variables in terms of the causal past, to guess an invariant.

In the guess "V[k] is the count of known messages of k", the stored value V[k] is a `Component`, and the rest is a
`Template`. Each function here yields the templates for one kind of component, as a term with its wording. candidates.py
tries them on sampled states. To teach the prover a new meaning, add a template; a wrong one cannot give a wrong proof.

A past has the first `known(k)` messages of k. Of these, d is known to know the first `seen(k, d)`, some message follows
the first `followed(k)`, and one to d the first `covered(k, d)`. `PASTS` has the wording of each past.
"""

from collections.abc import Iterator, Sequence
from itertools import combinations, permutations, product
from typing import NamedTuple

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import DEST, INT, MEMBER, PROCESS, Term, and_, eq, exists, le, not_, or_
from ...trusted.symexec.translation.model_interface import CONTROL, NUMBER, SENDER, STATE
from ...trusted.theories.base.axioms import (
    CLOCK,
    COPY_PAST,
    COUNT_IN,
    COUNT_TO,
    LATEST,
    LATEST_IN,
    STATE_PAST,
    SymbolicPast,
    maximum,
    required_on_copy,
    within,
)
from ...trusted.theories.components import Component
from ...trusted.theories.theory import REQUIRED


class PastWords(NamedTuple):
    """The wording of a causal past, as in "the latest ADJECTIVE message of k ASIDE" and "k.t is PREDICATE"."""

    adjective: str
    predicate: str
    aside: str = ""


KNOWN, EARLIER = PastWords("known", "known"), PastWords("earlier", "earlier")
EARLIER_OR_OWN = PastWords("earlier", "earlier or the packet's own message", " (counting the packet's own too)")
PASTS = {STATE: {KNOWN: STATE_PAST}, CONTROL: {EARLIER: COPY_PAST, EARLIER_OR_OWN: COPY_PAST.after_send(SENDER)}}
"""The causal pasts that a component may describe, by their wording: a process's past, and the sender's past without or
with the copy's own message."""


class Template(NamedTuple):
    """An expression with its wording: a number or a formula to compare a component with, or a condition on it."""

    term: Term
    text: str
    when: Term | None = None  # if given, `term` is only a lower bound of the component, and only where this holds


def _own_past(component: Component) -> tuple[str, SymbolicPast]:
    """Return the causal past of the component's holder, with its adjective. A copy's excludes its own message."""
    words, past = next(iter(PASTS[component.holder].items()))
    return words.adjective, past


def describe_constant(component: Component, value: bool) -> str:
    """Return the statement that a Boolean component has this value: "ready is always true", or "M never has k"."""
    adverb = "always" if value else "never"
    collection, has, key = component.text.partition(" has ")
    return f"{collection} {adverb} has {key}" if has else f"{component.text} is {adverb} true"


def case_splits(component: Component) -> Iterator[Template]:
    """Yield conditions on the indices, such as k = d, that may give a component its own meaning; first "true"."""
    yield Template(smt.TRUE, "")
    for (a, first), (b, second) in combinations(component.processes.items(), 2):
        if a in component.symbol.axes:
            yield Template(not_(eq(a, b)), f"unless {first} is {second}: ")
            yield Template(eq(a, b), f"where {first} is {second}: ")
    if component.holder == CONTROL:
        for a, name in component.axes(PROCESS).items():
            yield Template(not_(DEST(SENDER, NUMBER, a)), f"unless the message goes to {name}: ")
            yield Template(DEST(SENDER, NUMBER, a), f"where the message goes to {name}: ")


def integer_templates(component: Component, load: str) -> Iterator[Template]:
    """Yield the terms that an integer may equal or be bounded by, simplest first."""
    yield Template(smt.ZERO, "0")
    pasts, groups = PASTS[component.holder].items(), component.axes(smt.GROUP).items()
    # Counters per group.
    for (g, g_name), (words, past), (k, k_name) in product(groups, pasts, component.processes.items()):
        which = f"of {k_name} in the group {g_name}{words.aside}"
        yield Template(COUNT_IN(k, past.known(k), g), f"the count of {words.adjective} messages {which}")
        yield Template(LATEST_IN(k, past.known(k), g), f"the number of the latest {words.adjective} message {which}")
    # Counters per sender, as in a vector clock.
    for (words, past), (k, k_name) in product(pasts, component.processes.items()):
        yield Template(past.known(k), f"the count of {words.adjective} messages of {k_name}{words.aside}")
    # Counters per channel. If every message is a broadcast, they equal those per sender.
    for (words, past), ((k, k_name), (d, d_name)) in product(pasts, permutations(component.processes.items(), 2)):
        if load != "broadcast":
            which = f"of {k_name} to {d_name}{words.aside}"
            yield Template(past.latest(k, d), f"the number of the latest {words.adjective} message {which}")
            yield Template(COUNT_TO(k, past.known(k), d), f"the count of {words.adjective} messages {which}")
    # What the holder knows about the knowledge of others, as in a matrix clock.
    word, past = _own_past(component)
    for (k, k_name), (d, d_name) in permutations(component.processes.items(), 2):
        yield Template(past.seen(k, d), f"the count of messages of {k_name} that {d_name} is known to know")
        if load != "broadcast":
            text = f"the count of messages of {k_name} known to be delivered at {d_name}"
            yield Template(COUNT_TO(k, past.seen(k, d), d), text)
        # Lower bounds, for an algorithm that may forget a message once nobody has to wait for it any more.
        latest = past.latest(k, d)
        unseen = smt.lt(past.seen(k, d), latest)
        required = and_(unseen, smt.lt(past.covered(k, d), latest))
        for when, words in ((required, f"is {REQUIRED}"), (unseen, "is not known to be delivered")):
            text = f"the latest {word} message of {k_name} to {d_name}, if that {words}"
            yield Template(latest, f"the number of {text}", when)
            yield Template(COUNT_TO(k, past.known(k), d), f"the position in its channel of {text}", when)


def prefix_templates(top: Term, k: Term, d: Term, text: str, adjective: str = "") -> tuple[Template, Template]:
    """Return the latest number and the count of the messages to d among the first `top` messages of k."""
    latest = Template(LATEST(k, top, d), f"the number of the latest {adjective}message {text}")
    return latest, Template(COUNT_TO(k, top, d), f"the count of {adjective}messages {text}")


def resettable_templates(component: Component, load: str) -> Iterator[Template]:
    """Yield the terms that an integer may equal if it is reset to 0 once it is no longer needed."""
    word, past = _own_past(component)
    if load == "broadcast":
        for k, k_name in component.axes(PROCESS).items():
            text = f"the number of the latest {word} message of {k_name} if no {word} message follows that, and else 0"
            yield Template(smt.ite(smt.lt(past.followed(k), past.known(k)), past.known(k), smt.ZERO), text)


def predicate_templates(component: Component) -> Iterator[Template]:
    """Yield complete statements about an integer component, such as "it is 0 or the number of a message to d"."""
    x = component.value
    word, past = _own_past(component)
    for (k, k_name), (d, d_name) in permutations(component.processes.items(), 2):
        is_bounded = le(x, maximum(past.covered(k, d), past.latest(k, d)))
        yield Template(or_(eq(x, smt.ZERO), DEST(k, x, d)), f"is 0 or the number of a message of {k_name} to {d_name}")
        yield Template(is_bounded, f"counts only messages of {k_name} up to some {word} message to {d_name}")


def known_message_templates(component: Component) -> Iterator[Template]:
    """Yield "the set names only messages in the past": a weak statement, easy to prove and often enough."""
    word, past = _own_past(component)
    for (k, k_name), (t, t_name) in product(component.axes(PROCESS).items(), component.axes(INT).items()):
        yield Template(smt.implies(component.value, past.has(k, t)), f"only if {k_name}.{t_name} is {word}")


class _NamedMessage(NamedTuple):
    """A message that the indices of a component may identify: message `number` of `sender`, printed as `text`."""

    sender: Term
    number: Term
    text: str


def boolean_templates(component: Component, load: str) -> Iterator[Template]:
    """Yield the formulas that a flag or a set membership may imply, or be implied by, simplest first."""
    yield Template(smt.FALSE, "never")
    yield Template(smt.TRUE, "always")
    yield from _group_templates(component)
    # An integer index may be a count, or together with a process index it may identify a message.
    yield from _count_index_templates(component, load)
    messages = _indexed_messages(component)
    yield from _message_templates(component, messages)
    # The component may say "this value is not None", or "the dict has this key". Absence often stands for a count of 0.
    if component.symbol.name.endswith(".test") or component.is_dict:
        for count in _exact_counts(component, load):
            yield Template(le(smt.ONE, count.term), f"{count.text} is not 0")
    if not messages:
        yield from _some_message_templates(component)


def _group_templates(component: Component) -> Iterator[Template]:
    """Yield statements about an index that is a set of processes."""
    for g, g_name in component.axes(smt.GROUP).items():
        p, q = smt.fresh(PROCESS), smt.fresh(PROCESS)
        has_two_members = exists([p, q], and_(MEMBER(g, p), MEMBER(g, q), not_(eq(p, q))))
        yield Template(has_two_members, f"the group {g_name} has two members or more")
        yield Template(exists([p], MEMBER(g, p)), f"the group {g_name} has a member")
        for words, past in PASTS[component.holder].items():
            has_message = exists([p], le(smt.ONE, LATEST_IN(p, past.known(p), g)))
            yield Template(has_message, f"some {words.adjective} message{words.aside} is in the group {g_name}")


def _exact_counts(component: Component, load: str) -> Iterator[Template]:
    """Yield the `integer_templates` that are neither 0 nor a mere bound."""
    return (each for each in integer_templates(component, load) if not each.when and each.term is not smt.ZERO)


def _count_index_templates(component: Component, load: str) -> Iterator[Template]:
    """Yield comparisons of an integer index with the counts of the past."""
    for t, t_name in component.axes(INT).items():
        yield Template(le(smt.ZERO, t), f"{t_name} is not negative")
        for term, text, _ in _exact_counts(component, load):
            yield Template(within(t, term), f"{t_name} is from 1 to {text}")
            yield Template(le(t, term), f"{t_name} is at most {text}")
            yield Template(eq(t, term), f"{t_name} is {text}")
            yield Template(and_(le(smt.ONE, t), eq(t, term)), f"{t_name} is {text}, and not 0")


def _indexed_messages(component: Component) -> list[_NamedMessage]:
    """Return the messages that the indices may identify: each integer index as a number, with each possible sender.

    For "LOG has (k, t)" in a state, these are k.t and "message t of this process". With two or more process indices,
    the sender is taken to be one of them.
    """
    senders = component.processes if len(component.axes(PROCESS)) < 2 else component.axes(PROCESS)
    messages = []
    for t, t_name in component.axes(INT).items():
        for k, k_name in senders.items():
            # The notation k.t suits a letter, but not a phrase such as "this process".
            text = f"{k_name}.{t_name}" if len(k_name) == 1 else f"message {t_name} of {k_name}"
            messages.append(_NamedMessage(k, t, text))
    return messages


def _message_templates(component: Component, messages: Sequence[_NamedMessage]) -> Iterator[Template]:
    """Yield statements about each of the messages, and then about each pair."""
    for k, t, message_name in messages:
        for words, past in PASTS[component.holder].items():
            is_last = and_(past.has(k, t), smt.lt(past.followed(k), t))
            yield Template(is_last, f"{message_name} is {words.predicate}, and no such message follows it")
        for d, d_name in component.processes.items():
            if d is not k:
                yield from destination_templates(component, k, t, d, message_name, d_name)
                yield Template(DEST(k, t, d), f"{message_name} goes to {d_name}")
        d = smt.fresh(PROCESS)
        for_some_process = destination_templates(component, k, t, d, message_name, "some process")
        yield from (Template(exists([d], each.term), each.text) for each in for_some_process)
    for (k, t, message_name), (q, u, other_name) in permutations(messages, 2):
        if t is not u and k is not q:
            yield Template(within(t, CLOCK(q, u, k)), f"{message_name} is in the past of {other_name}")


def _some_message_templates(component: Component) -> Iterator[Template]:
    """Yield statements that some message exists, for a component whose indices identify none."""
    word, past = _own_past(component)
    for k, k_name in component.axes(PROCESS).items():
        has_last_message = smt.lt(past.followed(k), past.known(k))
        yield Template(has_last_message, f"some {word} message of {k_name} is followed by no other")
    for d, d_name in component.processes.items():
        q, t = smt.fresh(PROCESS), smt.fresh(INT)
        # The message comes from any process q, or from one that the component can name.
        senders = {q: "some message"} | {k: f"some message of {k_name}" for k, k_name in component.processes.items()}
        for k, message_name in senders.items():
            for template in destination_templates(component, k, t, d, message_name, d_name):
                yield Template(exists([q, t], template.term), template.text)


def destination_templates(
    component: Component, k: Term, t: Term, d: Term, message_name: str, d_name: str
) -> Iterator[Template]:
    """Yield what may be known of the delivery of message k.t at process d, given their printed names."""
    word, past = _own_past(component)
    is_in_past_for_d = and_(past.has(k, t), DEST(k, t, d))
    yield Template(is_in_past_for_d, f"{message_name} is {word} and goes to {d_name}")
    for words, other in list(PASTS[component.holder].items())[1:]:  # a copy has a second past, with its message
        text = f"{message_name} is {words.predicate} and goes to {d_name}"
        yield Template(and_(other.has(k, t), DEST(k, t, d)), text)
    yield Template(and_(DEST(k, t, d), le(t, past.seen(k, d))), f"{message_name} is known to be delivered at {d_name}")
    text = f"{message_name} is {word}, goes to {d_name}, and is not known to be delivered there"
    yield Template(past.pending(k, t, d), text)
    yield Template(past.required(k, t, d), f"{message_name} is {REQUIRED} for {d_name}")
    if component.holder == CONTROL:
        # A destination d of the copy's message learns what is required for it from its own copy. So `required_on_copy`
        # leaves out the other destinations, and the second variant leaves out all of them.
        required_by_third_party = and_(past.required(k, t, d), not_(DEST(SENDER, NUMBER, d)))
        yield Template(required_on_copy(k, t, d), f"{message_name} is {REQUIRED} on this packet for {d_name}")
        text = f"{message_name} is {REQUIRED} for {d_name}, to which the message does not go"
        yield Template(required_by_third_party, text)
