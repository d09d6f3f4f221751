"""Translates statements written in Python into conjuncts: a user's properties and hints, and a model's Minimality.

A *fact* ((k, t), d) is a piece of control information which says that message t of k must still reach d.
"""

from __future__ import annotations

import ast
from collections.abc import Callable

from precede.models import Model

from ...history import Sent
from ...properties import UserProperty, unwrap_partial
from ..lifting import terms as f
from ..lifting import values as v
from ..lifting.algorithm import (
    CONTROL,
    DEST,
    ME,
    NUMBER,
    SENDER,
    STATE,
    TO,
    Algorithm,
    located,
    message,
    packet,
    place_of,
)
from ..lifting.loops import Interpreter
from ..lifting.protocol import Protocol
from ..lifting.scopes import Method, lifted
from ..lifting.shapes import generic
from ..lifting.terms import INT, PROCESS, RANK, Term
from ..lifting.values import Branch, Many, Outside, Row, Value
from .clocks import CLOCK, OF_COPY, OF_STATE, within
from .guesses import Fact
from .meanings import required_on_copy

CUTS = {STATE: OF_STATE, CONTROL: OF_COPY}


class Past:
    """The kind of a lifted `history.Past`. Its items are the holder, or None within a Sent; and its count for each
    process. Once it is taken out of a Sent, it has `DELIVERIES` as a third item."""


DELIVERIES = v.Opaque("the past of a message")
"""Stands for what is not translated of such a past, so that comparing or hashing it is refused."""


def facts_where(test: Callable[[Term, Term, Term], Term]) -> Many:
    """Return the symbolic set of all ((k, t), d) that satisfy a test."""
    k, t, d = f.fresh(PROCESS), f.fresh(INT), f.fresh(PROCESS)
    return Many(frozenset, (Branch((k, t, d), test(k, t, d), v.pair(v.pair(RANK(k), t), RANK(d))),))


class WithPasts(Interpreter):
    """A symbolic interpreter that also supports the `past` argument of a property."""

    def past(self, holder: str) -> Row:
        """Return the symbolic past of a state, or of a copy."""
        return Row(Past, (holder, v.vector(tuple, CUTS[holder].known)))

    def _value(self, node: ast.expr) -> Value:
        found = super()._value(node)
        return Row(Past, (*found.items[:2], DELIVERIES)) if v.is_a(found, Past) and not found.items[0] else found

    def attribute(self, owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""
        if not v.is_a(owner, Past):
            return super().attribute(owner, name)
        holder, counts, *_ = owner.items
        if name == "sent":
            k, t = f.fresh(PROCESS), f.fresh(INT)
            before = Row(Past, (None, v.vector(tuple, lambda q: CLOCK(k, t, q))))
            sent = Row(Sent, (message(k, t), before, None, f.ZERO))
            return Many(frozenset, (Branch((k, t), within(t, counts.at(k)), sent),), distinct=True)
        if holder and name == "delivered":
            return facts_where(lambda k, t, d: f.and_(DEST(k, t, d), within(t, CUTS[holder].seen(k, d))))
        if name == "to" or (holder and name in ("delivered_at", "required")):
            return Method(name, owner)
        raise Outside(f"{name} of this past is read", "use sent, delivered, to, delivered_at and required of `past`")

    def method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)`."""
        if not v.is_a(value, Past) or keywords or len(args) != (name != "required"):
            return super().method(value, name, args, keywords)
        holder, counts, *_ = value.items
        if name == "required":
            return facts_where(CUTS[holder].required)
        addressed = facts_where(lambda k, t, d: f.and_(DEST(k, t, d), within(t, counts.at(k))))
        pairs = addressed if name == "to" else self.attribute(value, "delivered")
        there = v.where(pairs, lambda fact: v.equal(fact.items[1], args[0]))
        return Many(frozenset, tuple(b._replace(item=b.item.items[0]) for b in there))

    def fact(self, holder: str, formula: Term, text: str) -> Fact:
        """Return the conjunct "the formula is true, and the code that it came from raises no error"."""
        whole = f.and_(formula, *(one.formula for one in self.obligations))
        return Fact(holder, f.forall([x for x in whole.free if x not in (ME, SENDER, NUMBER, TO)], whole), text)


def fact_of(wanted: UserProperty, model: Model, algorithm: Algorithm | Protocol, run: WithPasts | None = None) -> Fact:
    """Translate a property of states or of packets into a conjunct. Raises Unsupported."""
    holder, run = STATE if wanted.kind == "state" else CONTROL, run or WithPasts()
    given = {
        "model": model, "process": RANK(ME), "state": generic(algorithm.state, STATE),
        "packet": packet(algorithm.control, TO), "past": run.past(holder),
    }  # fmt: skip
    function, args, keywords = unwrap_partial(wanted.function)
    with located(place_of(function)):
        if wanted.kind not in ("state", "packet") or not wanted.needs <= given.keys():
            raise Outside(f"{wanted.name} is a {wanted.kind} property", "state it of one `state` or one `packet`")
        if holder == CONTROL:
            _require_no_relays(algorithm)
        bound = {name: lifted(value) for name, value in keywords.items()}
        answer = run.call(function, list(map(lifted, args)), bound | {name: given[name] for name in wanted.needs})
        returned = answer.value if isinstance(answer, v.Maybe) else answer  # None counts as false
        if not isinstance(returned, Term) or returned.sort != f.BOOL:
            raise Outside(f"{wanted.name} may return {v.noun(answer)}", "let every path return True or False")
        return run.fact(holder, v.truth(answer), wanted.name)


def minimality(model: Model, algorithm: Algorithm | Protocol) -> list[Fact]:
    """Return the conjuncts "states and copies assert exactly the required facts". Raises Unsupported."""
    found = []
    for holder, name, argument, required in (
        (STATE, "state_facts", generic(algorithm.state, STATE), OF_STATE.required),
        (CONTROL, "packet_facts", packet(algorithm.control, TO), required_on_copy),
    ):
        with located(place_of(getattr(model, name))):
            _require_no_relays(algorithm)
            run = WithPasts()
            asserted = run.set_of(run.call(run.attribute(model, name), [argument], {}))
            found.append(run.fact(holder, v.equal(asserted, facts_where(required)), f"{name} are the required facts"))
    return found


def _require_no_relays(algorithm: Algorithm | Protocol) -> None:
    if isinstance(algorithm, Protocol) and algorithm.relays:
        raise Outside("a property is about packets, and the model relays them", "judge it with `precede check`")
