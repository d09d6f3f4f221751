"""Conformance test: the Z3 transition system in the manual proof of SA matches the Python model.

Guards, counters, packets and causal pasts must agree on every step of random runs and of all small runs. SA sends extra
control messages: the model within a send or a delivery, the Z3 system in separate actions. The checker's causal pasts
omit them, so `ExtendedHistory` adds them, following reading SA-12a.

SA is Sanchez and Alvarez's algorithm. M[a][b] = x means that b must first deliver x messages of a; Mm is the matrix on
a packet, and DELIV counts deliveries. A process sends an extra message when M has more than K non-zero entries. Under
SA-12a, delivering one adds nothing to the causal past. A ghost is a field that exists only in the proof.

For each step of the model (`taken`), `difference_in` applies the matching Z3 actions and compares the results. A send
that triggers one extra message, for example, is the action "user send" followed by "extra send".
"""

from collections import Counter
from dataclasses import dataclass, replace
from itertools import product
from typing import Any

import pytest
import z3

from precede.checker.core.bounds import Bounds
from precede.checker.core.semantics import Run
from precede.models import Signal
from precede.proofs.framework.steps import ALL_STEPS, Steps
from precede.proofs.framework.symbols import Message, Process, arbitrary
from precede.proofs.papers.sa import sa
from tests.common.oracles.formulas_in_python import (
    State,
    argument_constants,
    compile_formula,
    drop_conjuncts,
    functions_of,
    get_field,
)
from tests.common.oracles.past_relations import NONE, Id, elements, known, nth
from tests.common.oracles.step_conformance import all_moves, initial_run, random_moves

i, e = z3.Consts("i e", Process)
x = z3.Const("x", Message)
STATE = arbitrary(sa.SA)
FIELDS = functions_of(STATE)
GHOSTS = [field for field in FIELDS if field not in ("M", "DELIV", "Mm")]
Column = dict[tuple[int, int], int]


@dataclass(frozen=True)
class ExtendedHistory:
    """A run's history including extra messages: destinations in the order of sending, the causal past of each process
    and send, the carried matrices, and the delivered and sent messages. Ids are (sender, number); extra messages have
    negative numbers."""

    dests: dict[Id, frozenset[int]]
    past: dict[int, frozenset[Id]]
    earlier: dict[Id, frozenset[Id]]
    carried: dict[Id, Column]
    delivered: frozenset[tuple[int, Id]] = frozenset()
    sent: tuple[Id, ...] = ()

    def with_message(self, m: Id, dests: frozenset[int]) -> ExtendedHistory:
        """Return the history with message m registered but not yet sent."""
        return replace(self, dests=self.dests | {m: dests}, earlier=self.earlier | {m: self.past[m[0]]})

    def after_send(self, m: Id) -> ExtendedHistory:
        """Return the history after the send of m."""
        return replace(self, sent=(*self.sent, m), past=self.past | {m[0]: self.past[m[0]] | {m}})

    def after_delivery(self, j: int, m: Id) -> ExtendedHistory:
        """Return the history after j delivers m. Delivering an extra message adds nothing to the past."""
        learned = self.earlier[m] | {m} if m[1] > 0 else frozenset()
        return replace(self, delivered=self.delivered | {(j, m)}, past=self.past | {j: self.past[j] | learned})

    def channel(self, a: int, d: int) -> list[Id]:
        """Return the messages from a to d, in the order in which they are sent."""
        return [m for m, dests in self.dests.items() if m[0] == a and d in dests]

    def relations(self, M: dict[int, Column], DELIV: dict[int, dict[int, int]]) -> dict[str, Any]:
        """Return the values of the Z3 system's relations in this history. A holder of m for d is a message to d that is
        m or follows it, and that the matrix counts."""

        def index(m, d):
            return self.channel(m[0], d).index(m) + 1

        def count(a, d):
            return sum(m in self.sent for m in self.channel(a, d))

        def holders_in(past, column, m, d):
            return [h for h in past if d in self.dests[h] and (h == m or m in self.earlier[h])
                    and index(h, d) <= column[h[0], d]]  # fmt: skip

        return {
            "sender": lambda m: m[0],
            "user": lambda m: m[1] > 0,
            "dest": lambda m, d: d in self.dests[m],
            "index": index,
            "hb": lambda m, x: m in self.earlier[x],
            "sent": lambda m: m in self.sent,
            "past": lambda p, m: m in self.past[p],
            "delivered": lambda d, m: (d, m) in self.delivered,
            "count": count,
            "nth": lambda a, d, v: nth(self.channel(a, d)[: count(a, d)], v),
            "holders": lambda p, m, d: holders_in(self.past[p], M[p], m, d),
            "holder": lambda p, m, d: min(holders_in(self.past[p], M[p], m, d), default=NONE),
            "holder_before": lambda x, m, d: min(holders_in(self.earlier[x], self.carried[x], m, d), default=NONE),
            "M": lambda p, a, d: M[p][a, d],
            "DELIV": lambda p, a: DELIV[p][a],
            "Mm": lambda m, a, d: self.carried[m][a, d],
        }


class RecordingRun(Run):
    """A run that records its `ExtendedHistory`."""

    @property
    def history(self) -> ExtendedHistory:
        """The history so far."""
        nothing = {p: frozenset() for p in self.processes}
        return getattr(self, "_history", ExtendedHistory({}, nothing, {}, {}))

    def apply(self, event):
        """Take one step."""
        history, taken = self.history, super().apply(event)
        for name, m, dests in step_actions(taken):
            if name.endswith("send"):
                history = history.with_message(m, dests).after_send(m)
            else:
                history = history.after_delivery(event.process, m)
        carried = {message_id(t): carried_by(t, self.processes) for t in taken.transmitted}
        self._history = replace(history, carried=history.carried | carried)
        return taken


def step_actions(taken):
    """Yield the Z3 actions that make up one step, as (action, message, destinations)."""
    if taken.taken:
        m = message_id(taken.taken)
        yield ("user receive" if m[1] > 0 else "extra receive"), m, frozenset()
    dests = {message_id(t): taken.message.dests if t.message else frozenset({t.packet.to}) for t in taken.transmitted}
    yield from (("user send" if m[1] > 0 else "extra send", m, to) for m, to in dests.items())


def message_id(transit):
    """Return the id of the message or extra message in transit."""
    return transit.message or (transit.packet.sender, -transit.number)


def carried_by(transit, processes):
    """Return the matrix that a packet carries. An extra message carries only one column."""
    packet = transit.packet
    if isinstance(packet, Signal):
        return {(a, d): packet.control[a - 1] if d == packet.to else 0 for a, d in product(processes, repeat=2)}
    return {(a, d): packet.control[a - 1][d - 1] for a, d in product(processes, repeat=2)}


class CompiledSystem:
    """The Z3 system as Python functions, without omitted steps and without the ghost updates in `forgotten`."""

    def __init__(self, steps=ALL_STEPS, forgotten=()):
        actions = {
            "user send": sa.snd(STATE, i, x, steps),
            "extra send": sa.send_extra(STATE, i, x, e, steps),
            "user receive": sa.rcv(STATE, i, x, steps),
            "extra receive": sa.receive_extra(STATE, i, x, steps),
        }
        self.guards = {
            name: compile_formula(drop_conjuncts(a.guard, ("holder_before",))) for name, a in actions.items()
        }
        self.after = {
            (name, field): compile_formula(
                get_field(STATE if (name, field) in forgotten else a.after, field)(*argument_constants(FIELDS[field]))
            )
            for name, a in actions.items()
            for field in FIELDS
        }
        self.updates = [(name, field) for name, a in actions.items() for field in GHOSTS
                        if get_field(a.after, field) is not get_field(STATE, field)]  # fmt: skip

    def is_possible(self, name, run, relations, history, p, m):
        """Return whether the guard of action `name` holds for process p and message m."""
        return self.guards[name](State(elements(run, history.dests), relations, constants(history, p, m)))

    def table(self, name, field, run, relations, history, p, m):
        """Return the named field after action `name`, as a mapping from arguments to values."""
        state, after = State(elements(run, history.dests), relations, {}), self.after[name, field]
        found = {}
        for args in product(*(state.elements[FIELDS[field].domain(k).name()] for k in range(FIELDS[field].arity()))):
            if field != "Mm" or args[0] == m:
                state.constants = constants(history, p, m) | {f"x{k}": arg for k, arg in enumerate(args)}
                found[args] = after(state)
        return found


def constants(history, p, m):
    """Return the values of an action's constants; e is the destination of an extra message."""
    return {"i": p, "x": m, "e": min(history.dests[m])}


def matrices(run):
    """Return the matrix M and the vector DELIV of all processes."""
    processes = run.processes
    M = {p: {(a, d): s.M[a - 1][d - 1] for a, d in product(processes, repeat=2)} for p, s in run.states.items()}
    return M, {p: dict(enumerate(s.DELIV, 1)) for p, s in run.states.items()}


def is_ghost_valid(field, relations, history, args, found):
    """Whether `found` is a valid value of the ghost `field`."""
    if field == "nth":
        return relations["nth"](*args) in (found, NONE)
    if field == "holder":
        p, m, d = args
        undelivered = m in history.past[p] and d in history.dests[m] and (d, m) not in history.delivered
        return not undelivered or found in relations["holders"](p, m, d)
    return found == relations[field](*args)


def first_difference(moves, system):
    """Return the first guard or field in which the model's steps `moves` and the Z3 system `system` differ, and how
    often each action was compared."""
    seen = Counter()
    for run, taken, after in moves:
        history, (M, DELIV) = run.history, matrices(run)
        possible = {(t.packet.to, message_id(t)) for t in run.in_transit.values() if run.receivable(t)}
        seen["waits"] += len(run.in_transit) - len(possible)
        relations = history.relations(M, DELIV)
        for p, m in product(run.processes, history.sent):
            name = f"{'user' if m[1] > 0 else 'extra'} receive"
            if system.is_possible(name, run, relations, history, p, m) != ((p, m) in possible):
                return f"guard of {name}", seen
        if taken and (difference := difference_in(system, run, taken, after, seen)):
            return difference, seen
    return None, seen


def difference_in(system, run, taken, after, seen):
    """Return the name of the first guard or field that differs in one step, or None."""
    p, history, (M, DELIV) = taken.event.process, run.history, matrices(run)
    for name, m, dests in step_actions(taken):
        seen[name] += 1
        is_send = name.endswith("send")
        history = history.with_message(m, dests) if is_send else history
        arguments = run, history.relations(M, DELIV), history, p, m
        if is_send and not system.is_possible(name, *arguments):
            return f"guard of {name}"
        tables = {field: system.table(name, field, *arguments) for field in FIELDS}
        history = history.after_send(m) if is_send else history.after_delivery(p, m)
        if is_send:
            history = replace(history, carried=history.carried | {m: {args[1:]: n for args, n in tables["Mm"].items()}})
        for (q, a, d), value in tables["M"].items():
            M = M | {q: M[q] | {(a, d): value}}
        for (q, a), value in tables["DELIV"].items():
            DELIV = DELIV | {q: DELIV[q] | {a: value}}
        relations = history.relations(M, DELIV)
        for field in GHOSTS:
            if not all(is_ghost_valid(field, relations, history, args, value) for args, value in tables[field].items()):
                return field
    if any(history.carried[message_id(t)] != carried_by(t, run.processes) for t in taken.transmitted):
        return "Mm"
    user_messages = {q: {m for m in history.past[q] if m[1] > 0} for q in run.processes}
    if any(user_messages[q] != known(past) for q, past in after.pasts.items()):
        return "past"
    return None if matrices(after) == (M, DELIV) else "M or DELIV"


LONG = Bounds(processes=4, sends=6)
"""The reset of columns at a delivery (step d2) has an effect only in runs this long, with few extra messages."""
SYSTEM = CompiledSystem()


def initial_sa_run(bounds, settings=()):
    return initial_run("sa", bounds, settings, RecordingRun)


@pytest.mark.fuzz("('K=2',)-processes=4, sends=6")
@pytest.mark.parametrize("bounds", [Bounds(processes=3, sends=5), Bounds(processes=4, sends=4), LONG])
@pytest.mark.parametrize("settings", [(), ("K=4",), ("K=2",)], ids=str)
def test_the_system_conforms_to_the_model_on_random_runs(bounds, settings):
    difference, seen = first_difference(random_moves(initial_sa_run(bounds, settings), 6), SYSTEM)
    assert difference is None and min(seen["user send"], seen["user receive"], seen["waits"]) > 20
    assert min(seen["extra send"], seen["extra receive"]) > 10 or settings != ("K=2",)


SMALL = {
    Bounds(processes=3, sends=2): [108, 288, 18, 30],
    Bounds(processes=3, sends=3, dests="unicast"): [270, 510, 6, 6],
}
"""With K=1: the numbers of distinct sends, receives, extra sends and extra receives."""


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(all_moves(initial_sa_run(bounds, ("K=1",))), SYSTEM)
    names = ("user send", "user receive", "extra send", "extra receive")
    assert difference is None and [seen[name] for name in names] == SMALL[bounds]


@pytest.mark.parametrize("label", sa.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    difference, _ = first_difference(
        random_moves(initial_sa_run(LONG, ("K=4",)), 15), CompiledSystem(Steps(frozenset({label})))
    )
    assert difference is not None


@pytest.mark.parametrize(("action", "ghost"), SYSTEM.updates)
def test_omitting_a_ghost_update_is_detected(action, ghost):
    system = CompiledSystem(forgotten=[(action, ghost)])
    assert first_difference(random_moves(initial_sa_run(LONG, ("K=2",)), 15), system)[0] == ghost
