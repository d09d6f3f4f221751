"""Concrete values, in a real run, of the causal-past relations and ghost variables of the hand-written proofs.

Conformance tests use these values to evaluate a proof's formulas on a run of the Python model. A process's causal past
holds the sends and deliveries that happened before its present state. A message m is covered at a destination d if the
past has a causally later message to d.

Ghost variables exist only in a proof. Some are choice functions (`newest`, `latest`, the n-th message) with several
valid values. Before a step the conformance tests supply one valid value; after it they accept any valid value.

A message id is (sender, number). m, n and x are messages; p, q, a and d are processes; `hb` is happened-before.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import cache, cached_property

from precede.checker.core.causal_past import MessageId as Id
from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.semantics import Run
from tests.common.oracles.formulas_in_python import Value

NONE = (0, 0)
"""The value of a choice function when there is no message to choose."""


@dataclass(frozen=True)
class History:
    """The causal pasts of all processes at one point of a run, and at a later point. The later pasts define the
    relations for messages that are not sent yet."""

    pasts: Mapping[int, Past]
    later: Mapping[int, Past]

    @cached_property
    def sends(self) -> dict[Id, Sent]:
        """All messages, later ones included."""
        return {s.id: s for p, past in self.later.items() for s in past.sent if s.message.sender == p}

    @cached_property
    def sent(self) -> list[Id]:
        """The messages sent so far, each sender's in order."""
        return sorted(s.id for p, past in self.pasts.items() for s in past.sent if s.message.sender == p)


def history_of(run: Run, later: Run) -> History:
    """Return the history of `run`, which continues to `later`."""
    return History(run.pasts, later.pasts)


@cache
def known(past: Past) -> frozenset[Id]:
    """Return the ids of the messages sent in a causal past."""
    return frozenset(s.id for s in past.sent)


@cache
def covered(past: Past) -> frozenset[tuple[Id, int]]:
    """Return the pairs (m, d) for which the past has a message to d that causally follows m."""
    return frozenset((m, d) for s in past.sent for m in known(s.past) for d in s.message.dests)


@cache
def newest(past: Past, q: int) -> Id:
    """Return the id of process q's last message in a causal past, or `NONE`."""
    return max((m for m in known(past) if m[0] == q), default=NONE)


@cache
def latest(past: Past, m: Id, d: int) -> Id:
    """Return a last message to d in the past, among m and the messages that causally follow m; `NONE` if there is
    none."""
    candidates = {s.id for s in past.sent if d in s.message.dests and (s.id == m or m in known(s.past))}
    return min((n for n in candidates if (n, d) not in covered(past)), default=NONE)


def pasts(history: History) -> dict[str, Value]:
    """Return, by name, Python functions for the relations over causal pasts that the proofs declare in pasts.py."""
    current_pasts, sends, sent = history.pasts, history.sends, set(history.sent)
    return {
        "sender": lambda m: m[0],
        "dest": lambda m, d: d in sends[m].message.dests,
        "before": lambda m, n: m[0] == n[0] and m[1] < n[1],
        "hb": lambda m, x: m in known(sends[x].past),
        "delivered_before": lambda x, m, d: (m, d) in sends[x].past.delivered,
        "covered_before": lambda x, m, d: (m, d) in covered(sends[x].past),
        "newest_before": lambda x, q: newest(sends[x].past, q),
        "latest_before": lambda x, m, d: latest(sends[x].past, m, d),
        "sent": lambda m: m in sent,
        "past": lambda p, m: m in known(current_pasts[p]),
        "delivered": lambda p, m, d: (m, d) in current_pasts[p].delivered,
        "covered": lambda p, m, d: (m, d) in covered(current_pasts[p]),
        "newest": lambda p, q: newest(current_pasts[p], q),
        "latest": lambda p, m, d: latest(current_pasts[p], m, d),
    }


def numbers(history: History) -> dict[str, Value]:
    """Return, by name, the functions for a message's number, a process's count of sends, and its n-th message."""
    sent = set(history.sent)
    return {
        "number": lambda m: m[1],
        "sends": lambda a: sum(m[0] == a for m in sent),
        "nth_of": lambda a, v: (a, v) if (a, v) in sent else NONE,
    }


def indices(history: History) -> dict[str, Value]:
    """Return, by name, the functions for a message's position in a channel, a channel's count of messages, and its n-th
    message."""
    sent, sends = history.sent, history.sends

    def channel(messages: Iterable[Id], a: int, d: int) -> list[Id]:
        return sorted(m for m in messages if m[0] == a and d in sends[m].message.dests)

    return {
        "index": lambda m, d: channel(sends, m[0], d).index(m) + 1,
        "count": lambda a, d: len(channel(sent, a, d)),
        "nth": lambda a, d, v: nth(channel(sent, a, d), v),
    }


def nth(messages: list[Id], v: int) -> Id:
    """Return the v-th message, counted from 1, or `NONE`."""
    return messages[v - 1] if v <= len(messages) else NONE


Relations = Mapping[str, Value]


def is_latest(after: Relations, found: Id, p: int, m: Id, d: int) -> bool:
    """Return whether `found` is a valid value of `latest(p, m, d)`, given the relations `after` a step. Every value is
    valid unless m is in p's past and is addressed to d."""
    if not (after["past"](p, m) and after["dest"](m, d)):
        return True
    is_last_to_d = after["past"](p, found) and after["dest"](found, d) and not after["covered"](p, found, d)
    return is_last_to_d and (m == found or after["hb"](m, found))


def equals_if_defined(name: str) -> Callable[..., bool]:
    """Return a test that a value equals that of the function `name`, wherever the function is defined."""
    return lambda after, found, *args: after[name](*args) in (found, NONE)


CHOICE_VALIDATORS: dict[str, Callable[..., bool]] = {
    "newest": equals_if_defined("newest"),
    "latest": is_latest,
    **{name: equals_if_defined(name) for name in ("nth_of", "nth", "nth_in")},
}
"""Validity tests for choice functions after a step. All other ghosts must equal their concrete value."""


def leaves(past: Past) -> frozenset[Id]:
    """Return the messages of a past that no other message in it follows."""
    return known(past) - {m for s in past.sent for m in known(s.past)}


def elements(run: Run, messages: Iterable[object]) -> dict[str, list[object]]:
    """Return the domain of each Z3 sort in a run: its processes, its messages, and their numbers."""
    found = list(messages)
    return {"Process": list(run.processes), "Message": found, "Int": list(range(1, len(found) + 1))}
