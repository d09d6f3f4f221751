"""The axioms for a model that lets a message overtake a part of its causal past.

Under semantic order, for example, each event names the earlier event that it depends on, and a message waits only for
those. If a process sends m1 and then an unrelated m2, a receiver may deliver m2 first, and so know of m1 without having
delivered it. The base theory (base/axioms.py) excludes that. Here a `View` therefore records deliveries apart from
knowledge, and DEPENDS records the dependencies. `weak_axioms` returns what Z3 may assume at a step, and `views_after`
says how the step changes the knowledge views.

Some algorithms approximate the dependencies: at certain sends or internal events, the *barriers*, they make later
messages wait for everything known so far. The messages in the past of a known barrier are *awaited*. If a process sends
m1, passes a barrier, and sends m2 and m3, then m1 is awaited and m2 is merely known. The prover guesses which events
are barriers. The axioms hold for any choice, as tests/prover/test_weak_order_axioms.py checks.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from ...smt import terms as smt
from ...smt.terms import BOOL, DEST, INT, PROCESS, ZERO, Symbol, Term, and_, eq, forall, implies, ite, le, lt, or_, plus
from ...symexec.translation.model_interface import CONTROL, DEPENDS_ON, ME, NUMBER, SENDER, STATE
from ..base import axioms as base
from ..base.axioms import CLOCK, COUNT_TO, LATEST, d, k, maximum, q, t, u, within

Function = Callable[..., Term]
"""An SMT function, or a Python function that builds a term in its place."""

DEPENDS = Symbol("depends", (PROCESS, INT, PROCESS, INT), BOOL)
"""depends(q, u, k, t): event u of q is the send of k.t, or depends on that send."""
HIGHEST = Symbol("highest", (PROCESS, INT, PROCESS), INT)
"""highest(q, u, k): the highest t with depends(q, u, k, t), or 0."""
HIGHEST_TO = Symbol("highest to", (PROCESS, INT, PROCESS, PROCESS), INT)
"""highest to(q, u, k, d): the same among the messages to d."""
SEEN_BEFORE = Symbol("seen before", (PROCESS, INT, PROCESS, PROCESS), INT)
"""seen before(q, u, k, d): the latest message of k that d had sent or delivered in the past of the message q.u."""
DELIVERED_BEFORE = Symbol("delivered before", (PROCESS, INT, PROCESS, INT, PROCESS), BOOL)
"""delivered before(q, u, k, t, d): the delivery of k.t at d is in the past of the message q.u."""
TIMELESS_SYMBOLS = (DEPENDS, HIGHEST, HIGHEST_TO, SEEN_BEFORE, DELIVERED_BEFORE)
"""These functions describe the run as a whole, so no step changes them."""
COPY_DEPENDS_ON = Symbol("the copy depends on", (), INT)()
"""The number of the sender's event on which the copy's send depends, or 0."""
IS_BARRIER = Symbol("the copy is a barrier", (), BOOL)()
"""Whether the copy's send is a barrier."""


class Barriers(NamedTuple):
    """A choice of the events that are barriers. The formulas read the state before the event, and DEPENDS_ON."""

    send: Term = smt.FALSE  # true of the sends that are barriers
    internal: Term = smt.FALSE  # true of the internal events that are barriers
    at_sender: bool = False  # whether the sender awaits a barrier's own message at once, not from the next barrier on
    at_receiver: bool = False  # the same for a process that delivers it


class PastCounters(NamedTuple):
    """A causal past, or its awaited part. Each field is a function that gives the number of a message of k, or 0.

    If k has sent k.1 and k.2 to d, and has not heard from d, its past has known(k) = 2 and seen(k, d) = 0. It also has
    covered(k, d) = 1: k.2 waits for k.1 at d, so a message that waits for k.2 need not mention k.1.
    """

    known: Function
    """known(k): the latest message in this part."""
    seen: Function
    """seen(k, d): the latest message that d is known to have sent or delivered, but at most known(k)."""
    covered: Function
    """covered(k, d): the latest message of k that some message to d in this part waits for (awaited, or by FIFO)."""

    def has_message_to(self, k: Term, t: Term, d: Term) -> Term:
        """Return the formula "k.t is in this part and goes to d"."""
        return and_(le(t, self.known(k)), DEST(k, t, d))

    def outstanding(self, k: Term, t: Term, d: Term) -> Term:
        """Return the formula "k.t is in this part and goes to d, and is neither seen nor covered there"."""
        return and_(self.has_message_to(k, t, d), lt(self.seen(k, d), t), lt(self.covered(k, d), t))


def _combine(merge: Callable[[Term, Term], Term], a: PastCounters, b: PastCounters) -> PastCounters:
    """Return the counters whose every field is `merge` of that field of `a` and of `b`."""

    def field(x: Function, y: Function) -> Function:
        return lambda *at: merge(x(*at), y(*at))

    return PastCounters._make(map(field, a, b))


class View(NamedTuple):
    """The knowledge of a process; for a copy, that of its sender just before the send but after its barrier."""

    past: PastCounters  # the whole causal past
    awaited: PastCounters  # its part that lies before some barrier
    events: Function
    """events(k): how many events of k are in the past."""
    delivered: Function
    """delivered(k, t, d): the delivery of k.t at d is in the past."""

    @property
    def functions(self) -> tuple[Function, ...]:
        """All fields as one flat tuple."""
        return (*self.past, *self.awaited, self.events, self.delivered)

    def after_barrier(self, test: Term) -> View:
        """Return the knowledge view in which the whole past is awaited if the test holds."""
        return self._replace(awaited=_combine(lambda a, b: ite(test, a, b), self.past, self.awaited))

    def after_event(self, owner: Term) -> View:
        """Return the knowledge view with one more event of this process."""
        return self._replace(events=lambda k: ite(eq(k, owner), plus(self.events(k), 1), self.events(k)))

    def after_send(self, sender: Term) -> View:
        """Return the knowledge view after the sender has sent its message NUMBER."""
        known, seen, covered = self.past

        # A message waits for the earlier ones of its sender, and for the awaited ones of the other processes.
        def waits_for(k: Term) -> Term:
            return ite(eq(k, sender), known(k), self.awaited.known(k))

        past = PastCounters(
            known=lambda k: ite(eq(k, sender), NUMBER, known(k)),
            seen=lambda k, d: ite(and_(eq(k, sender), eq(d, sender)), NUMBER, seen(k, d)),
            covered=lambda k, d: ite(DEST(sender, NUMBER, d), maximum(covered(k, d), waits_for(k)), covered(k, d)),
        )
        return self._replace(past=past).after_event(sender)

    def after_delivery(self, sent: View) -> View:
        """Return the knowledge view after ME has delivered the copy; `sent` is the view just after its send."""
        # ME learns all that the sender knew. Only `seen` at ME itself, and `delivered`, need more than that merge.
        past = _combine(maximum, self.past, sent.past)
        awaited = _combine(maximum, self.awaited, sent.awaited)

        def seen_by_me(k: Term) -> Term:
            # ME knows best what it has delivered, so the sender's view adds nothing here but the copy itself.
            return ite(eq(k, SENDER), maximum(self.past.seen(k, ME), NUMBER), self.past.seen(k, ME))

        def past_seen(k: Term, d: Term) -> Term:
            return ite(eq(d, ME), seen_by_me(k), past.seen(k, d))

        def awaited_seen(k: Term, d: Term) -> Term:
            return ite(eq(d, ME), smt.arithmetic("min", seen_by_me(k), awaited.known(k)), awaited.seen(k, d))

        def delivered(k: Term, t: Term, d: Term) -> Term:
            before = self.delivered(k, t, d), sent.delivered(k, t, d)
            return or_(*before, smt.all_equal((k, t, d), (SENDER, NUMBER, ME)))

        return View(
            past=past._replace(seen=past_seen),
            awaited=awaited._replace(seen=awaited_seen),
            events=lambda k: maximum(self.events(k), sent.events(k)),
            delivered=delivered,
        ).after_event(ME)

    def axioms(self) -> Iterator[Term]:
        """Yield the axioms that hold of every knowledge view."""
        known, seen, _ = self.past
        # Each counter lies between 0 and the count of known messages.
        for part in (self.past, self.awaited):
            yield forall([k], and_(le(ZERO, part.known(k)), le(part.known(k), known(k))))
            for count in (part.seen(k, d), part.covered(k, d)):
                yield forall([k, d], and_(le(ZERO, count), le(count, part.known(k))))
        # A process has seen all its own messages; of another's, the latest that it has seen went to it.
        is_message = or_(eq(seen(k, d), ZERO), DEST(k, seen(k, d), d))
        yield forall([k, d], ite(eq(k, d), eq(seen(k, d), known(k)), is_message))
        # The awaited part lies within the past, so it shows no delivery that the past lacks.
        yield forall([k, d], le(self.awaited.seen(k, d), seen(k, d)))
        # This count starts at 0 and only grows.
        yield forall([k], le(ZERO, self.events(k)))
        # Only a destination delivers, and a past that has a delivery also has the send before it.
        yield forall([k, t, d], implies(self.delivered(k, t, d), self.past.has_message_to(k, t, d)))
        # What a known event depends on, and the past of a known message, are known too.
        happened = le(u, self.events(q))
        yield forall([q, u, k, t], implies(and_(happened, DEPENDS(q, u, k, t)), le(t, known(k))))
        yield forall([q, u, k], implies(happened, le(HIGHEST(q, u, k), known(k))))
        yield forall([q, u, k, d], implies(happened, le(HIGHEST_TO(q, u, k, d), known(k))))
        yield forall([q, u, k], implies(within(u, known(q)), le(CLOCK(q, u, k), known(k))))


def view_symbols(holder: str) -> list[Symbol]:
    """Return the uninterpreted functions for the knowledge view of a state, or of a copy."""
    # The names and arities in the order of `View.functions`: known, seen and covered for each part, then events.
    sizes = {"known": 1, "last seen": 2, "waited for": 2}
    sizes |= {f"awaited and {name}": size for name, size in sizes.items()} | {"events": 1}
    counters = [Symbol(f"{name} of {holder}", (PROCESS,) * size, INT) for name, size in sizes.items()]
    return [*counters, Symbol(f"delivered of {holder}", DEST.takes, BOOL)]


def _build_view(functions: Sequence[Any]) -> View:
    *counters, events, delivered = functions
    size = len(PastCounters._fields)
    past, awaited = PastCounters(*counters[:size]), PastCounters(*counters[size:])
    return View(past, awaited, events, delivered)


STATE_VIEW, COPY_VIEW = _build_view(view_symbols(STATE)), _build_view(view_symbols(CONTROL))
"""The knowledge view of ME before the step, and that of the copy which it receives."""
VIEWS = {STATE: STATE_VIEW, CONTROL: COPY_VIEW}


def _define_view(holder: str, view: View) -> dict[Symbol, Term]:
    return {symbol: field(*symbol.axes) for symbol, field in zip(view_symbols(holder), view.functions, strict=True)}


def views_after(step: str, barriers: Barriers) -> dict[Symbol, Term]:
    """Define the knowledge view of ME after a step, and that of a copy that it sends, in terms of the views before."""
    if step == "start":
        return {symbol: ZERO if symbol.sort == INT else smt.FALSE for symbol in view_symbols(STATE)}
    if step == "internal":
        return _define_view(STATE, STATE_VIEW.after_barrier(barriers.internal).after_event(ME))
    if step == "receive":
        sent = COPY_VIEW.after_send(SENDER).after_barrier(and_(IS_BARRIER, smt.constant(barriers.at_receiver)))
        return _define_view(STATE, STATE_VIEW.after_delivery(sent))
    # A send. If it is a barrier, the copy already awaits the past; ME may afterwards await the new message too.
    copy = STATE_VIEW.after_barrier(barriers.send)
    state = copy.after_send(ME).after_barrier(and_(barriers.send, smt.constant(barriers.at_sender)))
    about_send = {COPY_DEPENDS_ON.data: DEPENDS_ON, IS_BARRIER.data: barriers.send}
    return _define_view(STATE, state) | _define_view(CONTROL, copy) | about_send


def dependency_axioms(step: str) -> list[Term]:
    """Return axioms: the step's event depends on event DEPENDS_ON of ME and, for a delivery, on the copy's send."""
    sender = {"send": ME, "receive": SENDER}.get(step)
    sources = [(ME, DEPENDS_ON)]
    if step == "receive":
        sources.append((SENDER, COPY_DEPENDS_ON))
    return _event_axioms((ME, plus(STATE_VIEW.events(ME), 1)), sources, sender)


def _event_axioms(event: tuple[Term, Term], sources: list[tuple[Term, Term]], sender: Term | None) -> list[Term]:
    """Return axioms that give DEPENDS, HIGHEST and HIGHEST_TO of an event, which is a pair (process, number).

    The event depends on all that the events `sources` depend on. If it sends or delivers message NUMBER of `sender`, it
    depends on that too. For an internal event, `sender` is None.
    """
    # The values for the event's own message alone; each source then adds to them.
    is_sender = eq(k, sender) if sender else smt.FALSE
    depends = and_(is_sender, eq(t, NUMBER))
    highest = ite(is_sender, NUMBER, ZERO)
    highest_to = ZERO
    if sender:
        highest_to = ite(and_(is_sender, DEST(sender, NUMBER, d)), NUMBER, ZERO)
    for source in sources:
        depends = or_(depends, DEPENDS(*source, k, t))
        highest, highest_to = maximum(highest, HIGHEST(*source, k)), maximum(highest_to, HIGHEST_TO(*source, k, d))
    process, number = event
    # This says u = number. Given an equation, `forall` would substitute it for u, and Z3 would then apply the axiom
    # only to terms of that very form.
    is_this_event = and_(le(u, number), le(number, u))
    return [
        forall([u, k, t], implies(is_this_event, eq(DEPENDS(process, u, k, t), depends))),
        forall([k], eq(HIGHEST(*event, k), highest)),
        forall([k, d], eq(HIGHEST_TO(*event, k, d), highest_to)),
    ]


def _delivered_under_fifo(delivered: Any, seen: Function) -> Term:
    """Define the predicate `delivered` by a counter: k.t is delivered at d if it goes to d and t <= seen(k, d)."""
    *message, k, t, d = delivered.axes  # `message` is (q, u) for DELIVERED_BEFORE, and empty for a view
    return and_(DEST(k, t, d), le(t, seen(*message, k, d)))


FIFO_DEFINITIONS: dict[Any, Term] = {
    DELIVERED_BEFORE: _delivered_under_fifo(DELIVERED_BEFORE, lambda *at: SEEN_BEFORE(*at)),
    **{view.delivered: _delivered_under_fifo(view.delivered, view.past.seen) for view in VIEWS.values()},
}
"""Definitions of the delivered messages, valid while each process delivers each sender's messages in order."""
IN_FIFO_ORDER = le(LATEST(SENDER, COPY_VIEW.past.known(SENDER), ME), STATE_VIEW.past.seen(SENDER, ME))
"""Under FIFO delivery: ME has delivered the sender's earlier messages to it."""


def has_delivered_up_to(count: Function) -> Term:
    """Under FIFO delivery: ME has delivered its messages among the first count(k) of each k but the sender."""
    return forall([k], or_(eq(k, SENDER), le(LATEST(k, count(k), ME), STATE_VIEW.past.seen(k, ME))))


def missing(k: Term, t: Term) -> Term:
    """Return the formula "k.t goes to ME and is not delivered there"."""
    return and_(DEST(k, t, ME), smt.not_(STATE_VIEW.delivered(k, t, ME)))


def last_missing(k: Term, t: Term) -> Term:
    """Return the formula "k.t is missing, and outstanding among the awaited messages of the copy".

    Such a message exists if an awaited message is missing and every copy so far has waited for its awaited messages and
    for FIFO order: a past is finite, so some missing message is a last one.
    """
    awaited = COPY_VIEW.awaited
    return and_(missing(k, t), awaited.outstanding(k, t, ME), eq(t, LATEST(k, awaited.known(k), ME)))


def weak_axioms(step: str, load: str) -> list[Term]:
    """Return what Z3 may assume at a step of ME: `start`, `send`, `receive` or `internal`."""
    axioms = _general_axioms(load)
    if step != "start":
        axioms += STATE_VIEW.axioms()
    if step == "send":
        # No load lets the application send to nobody.
        return [*axioms, *_message_axioms(ME, STATE_VIEW), smt.exists([d], DEST(ME, NUMBER, d))]
    if step == "receive":
        return [*axioms, *_message_axioms(SENDER, COPY_VIEW), *_receipt_axioms()]
    return axioms


def _general_axioms(load: str) -> list[Term]:
    """Return the axioms about the run as a whole, which mention no knowledge view."""
    highest, highest_to = HIGHEST(q, u, k), HIGHEST_TO(q, u, k, d)
    return [
        *base.step_axioms("start", load),  # those of the base theory that do not assume causal order
        # Events and messages are numbered from 1; HIGHEST and HIGHEST_TO bound the dependencies of an event.
        forall([q, u, k, t], implies(DEPENDS(q, u, k, t), and_(lt(ZERO, u), lt(ZERO, t)))),
        forall([q, u, k, t], implies(DEPENDS(q, u, k, t), le(t, highest))),
        forall([q, u, k, t, d], implies(and_(DEPENDS(q, u, k, t), DEST(k, t, d)), le(t, highest_to))),
        # Each is 0 or the number of a real dependency. Event 0 stands for "none", and depends on nothing.
        forall([q, u, k], or_(eq(highest, ZERO), and_(lt(ZERO, u), lt(ZERO, highest)))),
        forall([q, u, k, d], or_(eq(highest_to, ZERO), and_(lt(ZERO, u), DEST(k, highest_to, d)))),
        # The message q.u comes after u - 1 others of q.
        forall([q, u], implies(lt(ZERO, u), eq(CLOCK(q, u, q), plus(u, -1)))),
    ]


def _message_axioms(sender: Term, sender_view: View) -> list[Term]:
    """Return axioms: message NUMBER is the sender's next, and its past is what the sender knew when it sent it."""
    old_count = COUNT_TO(sender, sender_view.past.known(sender), d)
    return [
        # A process numbers its messages consecutively, and knows all its earlier ones.
        eq(NUMBER, plus(sender_view.past.known(sender), 1)),
        # The rest define these functions at this message. It is sent only once, so no other step gives them other
        # values.
        forall([d], eq(COUNT_TO(sender, NUMBER, d), ite(DEST(sender, NUMBER, d), plus(old_count, 1), old_count))),
        forall([k], eq(CLOCK(sender, NUMBER, k), sender_view.past.known(k))),
        forall([k, d], eq(SEEN_BEFORE(sender, NUMBER, k, d), sender_view.past.seen(k, d))),
        forall([k, t, d], eq(DELIVERED_BEFORE(sender, NUMBER, k, t, d), sender_view.delivered(k, t, d))),
    ]


def _receipt_axioms() -> list[Term]:
    return [
        # The copy's view was once that of its sender.
        *COPY_VIEW.axioms(),
        # Its send was the sender's next event, and depends on event COPY_DEPENDS_ON.
        *_event_axioms((SENDER, plus(COPY_VIEW.events(SENDER), 1)), [(SENDER, COPY_DEPENDS_ON)], SENDER),
        # It goes to ME and is not yet delivered, and the event on which it depends came before it.
        DEST(SENDER, NUMBER, ME),
        smt.not_(STATE_VIEW.delivered(SENDER, NUMBER, ME)),
        and_(le(ZERO, COPY_DEPENDS_ON), le(COPY_DEPENDS_ON, COPY_VIEW.events(SENDER))),
        # The sender knows no more about ME than ME does.
        le(COPY_VIEW.past.known(ME), STATE_VIEW.past.known(ME)),
        le(COPY_VIEW.events(ME), STATE_VIEW.events(ME)),
        forall([k], le(COPY_VIEW.past.seen(k, ME), STATE_VIEW.past.seen(k, ME))),
        forall([k, t], implies(COPY_VIEW.delivered(k, t, ME), STATE_VIEW.delivered(k, t, ME))),
        # A copy whose send is a barrier awaits its whole past.
        implies(IS_BARRIER, forall([k], eq(COPY_VIEW.awaited.known(k), COPY_VIEW.past.known(k)))),
    ]
