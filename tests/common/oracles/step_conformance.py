"""Tests that the transition system of a hand-written proof behaves like its Python model, one step at a time.

The transition system has two Z3 actions, send and receive, each with a guard and updates of state fields. For each step
of a real run, the action is evaluated on the concrete state before it. Its guard, fields, causal pasts and ghost
variables (proof-only state) must match the run.

`first_difference` is the entry point. A `StepMapping` says how the fields of system and model correspond. Throughout,
process j sends or receives message M. `steps` selects the steps of the paper's pseudo-code that the system includes, so
that a test can omit one.
"""

import random
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from copy import copy
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import product
from typing import Any, NamedTuple

import z3

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.proofs.framework.steps import ALL_STEPS, Action, Steps
from precede.proofs.framework.symbols import Message, Process
from tests.common.oracles.formulas_in_python import (
    State,
    Value,
    argument_constants,
    compile_formula,
    drop_conjuncts,
    functions_of,
    get_field,
)
from tests.common.oracles.past_relations import CHOICE_VALIDATORS, History, Id, elements, history_of, pasts


class Move(NamedTuple):
    """A run `before` and `after` one step, with the record `taken` of that step. If `taken` is None, there is no step
    and only the guards are compared."""

    before: Run
    taken: StepTaken | None
    after: Run


def initial_run(model: str, bounds: Bounds, settings: tuple[str, ...] = (), kind: type[Run] = Run) -> Run:
    """Return an empty run. The model's calls are cached, because states recur."""
    calls = ModelCalls(load_model(model, settings=settings), bounds)
    calls.send, calls.receive, calls.signal = cache(calls.send), cache(calls.receive), cache(calls.signal)
    return kind(calls, bounds)


def random_moves(start: Run, runs: int) -> Iterator[Move]:
    """Yield the steps of `runs` random runs."""
    rng = random.Random(0)
    for _ in range(runs):
        run = start
        while events := run.enabled():
            move = take_step(run, rng.choice(events))
            yield move
            run = move.after


def all_moves(start: Run) -> Iterator[Move]:
    """Yield the steps of all reachable states, once for each combination of event, process state, causal past and
    incoming packets."""
    todo, reached, seen = [start], set(), set()
    while todo:
        run = todo.pop()
        if (state := run.global_state()) in reached:
            continue
        reached.add(state)
        moves = [take_step(run, event) for event in run.enabled()]
        todo += [move.after for move in moves]
        views = {p: _local_view(run, p) for p in run.processes}
        new = [m for m in moves if (views[m.taken.event.process], m.taken.event) not in seen]
        yield from new or [Move(run, None, run)] * (not seen.issuperset(views.values()))
        seen |= {(views[m.taken.event.process], m.taken.event) for m in new} | set(views.values())


SMALL_BOUNDS = {Bounds(processes=3, sends=2): (108, 216), Bounds(processes=3, sends=3, dests="unicast"): (270, 486)}
"""Bounds for `all_moves`, with the numbers of distinct sends and receives. The numbers are the same for all models that
keep causal order without needless delay, since these have the same causal pasts."""


def _local_view(run: Run, p: int) -> tuple[object, ...]:
    """Return a process's state, causal past and incoming packets."""
    return run.locals[p], tuple(tuple(t[:2] for t in run.on_channel(q, p)) for q in run.processes)


def take_step(run: Run, event: Any) -> Move:
    """Apply `event` to a copy of the run."""
    after = copy(run)
    after.locals, after.in_transit, after.faults = dict(run.locals), dict(run.in_transit), dict(run.faults)
    return Move(run, after.apply(event), after)


@dataclass(frozen=True)
class StepMapping:
    """The correspondence between a proof's transition system and a Python model.

    - send, receive: (state, process, message, steps) -> action.
    - stored, carried: symbolic fields, as functions of a process state or of a packet's control value, and of the
      arguments after the first. Fields in `per_copy` have the destination as their second argument.
    - where[field]: the field that says where `field` is defined.
    - given: the values in a history of the ghosts (all other fields) and of the fixed relations.
    - ghost_validators: validity tests for ghosts with several valid values.
    - ignored_in_guards: functions that a run gives no value. Conjuncts of guards that mention them are dropped.
    - ignored_unless_received: the same, but only in the guard of a receive that the run does not take.
    - sorts: the elements of the Z3 sorts other than the standard ones.
    - sort, rename_message: for a system that identifies a message by its send event, the Z3 sort of events and the
      map from a message id to that event.
    """

    model: str
    state: Any
    send: Callable[..., Action]
    receive: Callable[..., Action]
    stored: Mapping[str, Value]
    carried: Mapping[str, Value]
    per_copy: tuple[str, ...] = ()
    where: Mapping[str, str] = field(default_factory=dict)
    given: Callable[[History], Mapping[str, Value]] = lambda history: {}
    ghost_validators: Mapping[str, Callable[..., bool]] = field(default_factory=dict)
    sorts: Callable[[History], Mapping[str, list[Any]]] = lambda history: {}
    ignored_in_guards: tuple[str, ...] = ()
    ignored_unless_received: tuple[str, ...] = ()
    sort: z3.SortRef = Message
    rename_message: Callable[[History], Callable[[Id], Id]] = lambda history: lambda m: m

    @property
    def functions(self) -> dict[str, z3.FuncDeclRef]:
        """All fields of the symbolic state."""
        return functions_of(self.state)

    @property
    def ghosts(self) -> list[str]:
        """The fields that the model does not have."""
        return [name for name in self.functions if name not in self.stored and name not in self.carried]

    def relations(self, history: History) -> dict[str, Value]:
        """Return all relations that a history defines."""
        return pasts(history) | self.given(history)

    def fields(self, run: Run, rename_message: Callable[[Id], Id]) -> dict[str, Value]:
        """Return the values in a run of the stored and carried fields, by Z3 function name."""
        states = run.states
        copies = {
            (rename_message(t.message), t.packet.to): t.packet.control for t in run.in_transit.values() if t.message
        }
        any_copy = {x: control for (x, _), control in copies.items()}
        found = {
            field_name: lambda p, *args, value=value: value(states[p], *args)
            for field_name, value in self.stored.items()
        }
        for field_name, value in self.carried.items():
            if field_name in self.per_copy:
                found[field_name] = lambda x, e, *args, value=value: value(copies[x, e], *args)
            else:
                found[field_name] = lambda x, *args, value=value: value(any_copy[x], *args)
        return {self.functions[field_name].name(): value for field_name, value in found.items()}


class CompiledSystem:
    """A system's guards and updates, compiled to Python functions of a state."""

    def __init__(self, mapping: StepMapping, steps: Steps) -> None:
        self.mapping = mapping
        self.functions = {field_name: function.name() for field_name, function in mapping.functions.items()}
        self.domains = {
            field_name: [function.domain(k).name() for k in range(function.arity())]
            for field_name, function in mapping.functions.items()
        }
        actions = actions_of(mapping, steps)
        self.guards = {
            name: compile_formula(drop_conjuncts(action.guard, mapping.ignored_in_guards))
            for name, action in actions.items()
        }
        self.guards["receive?"] = compile_formula(
            drop_conjuncts(actions["receive"].guard, (*mapping.ignored_in_guards, *mapping.ignored_unless_received))
        )
        self.after = {
            (name, field_name): compile_formula(get_field(action.after, field_name)(*argument_constants(function)))
            for name, action in actions.items()
            for field_name, function in mapping.functions.items()
        }

    def is_possible(self, name: str, state: State, j: int, M: Id) -> bool:
        """Whether j may send or receive M. The guard "receive?" is for receives that the run does not take."""
        state.constants = {"j": j, "M": M}
        return self.guards[name](state)

    def values(
        self, field_name: str, name: str, state: State, j: int, M: Id, prefix: tuple[Any, ...] = ()
    ) -> Iterator[tuple[tuple[Any, ...], Callable[[], Any]]]:
        """Yield each argument list of the field that starts with `prefix`, with a function for its value after the
        step."""
        after, names = self.after[name, field_name], [f"x{k}" for k in range(len(self.domains[field_name]))]
        domains = [state.elements[sort] for sort in self.domains[field_name][len(prefix) :]]
        state.constants = {"j": j, "M": M}
        for args in product(*((arg,) for arg in prefix), *domains):
            state.constants.update(zip(names, args, strict=True))
            yield args, lambda: after(state)

    def differs(
        self, field_name: str, name: str, state: State, j: int, M: Id, prefix: tuple[Any, ...], found: Any
    ) -> bool:
        """Whether the field after the step differs from the model's value `found`, at arguments that start with
        `prefix`."""
        fields, domain_field = self.mapping.stored | self.mapping.carried, self.mapping.where.get(field_name)
        for args, value in self.values(field_name, name, state, j, M, prefix):
            rest = args[len(prefix) :]
            if domain_field and not fields[domain_field](found, *rest[: len(self.domains[domain_field]) - len(prefix)]):
                continue
            if value() != fields[field_name](found, *rest):
                return True
        return False

    def is_ghost_valid(
        self, field_name: str, name: str, state: State, j: int, M: Id, after: Mapping[str, Value]
    ) -> bool:
        """Whether the ghost has a valid value after the step."""
        function = self.functions[field_name]
        validator = (CHOICE_VALIDATORS | self.mapping.ghost_validators).get(function)
        if validator:
            return all(validator(after, value(), *args) for args, value in self.values(field_name, name, state, j, M))
        return all(value() == after[function](*args) for args, value in self.values(field_name, name, state, j, M))


def first_difference(
    mapping: StepMapping, moves: Iterable[Move], steps: Steps = ALL_STEPS
) -> tuple[str | None, Counter[str]]:
    """Return the first guard or field in which a step differs from the proof's system (or None), and the numbers of
    sends, receives and waiting packets that were compared."""
    system = CompiledSystem(mapping, steps)
    seen: Counter[str] = Counter()
    for move in moves:
        if difference := difference_in(system, move, seen):
            return difference, seen
    return None, seen


def difference_in(system: CompiledSystem, move: Move, seen: Counter[str]) -> str | None:
    """Return the name of the first guard or field that differs in one step, or None."""
    mapping, (run, taken, after) = system.mapping, move
    history = history_of(run, after)
    rename_message = mapping.rename_message(history)
    known = elements(run, history.sends) | mapping.sorts(history)
    state = State(known, mapping.relations(history) | mapping.fields(run, rename_message), {})
    copies = product(run.processes, map(rename_message, history.sent))
    possible = {(rename_message(t.message), t.packet.to) for t in run.in_transit.values() if run.receivable(t)}
    seen["waits"] += len(run.waiting())
    if any(system.is_possible("receive?", state, p, x) != ((x, p) in possible) for p, x in copies):
        return "guard of receive"
    if taken is None:
        return None
    assert isinstance(taken.event, SendEvent | ReceiveEvent) and taken.message
    p, message, is_send = taken.event.process, taken.message[:2], isinstance(taken.event, SendEvent)
    dests, delivered = (taken.message.dests, []) if is_send else (set(), [message])
    if {t.packet.to for t in taken.transmitted} != dests or [m[:2] for m in taken.delivered] != delivered:
        return "copies or deliveries"
    call = name, *_ = "send" if is_send else "receive", state, p, rename_message(message)
    seen[name] += 1
    if not system.is_possible(*call):
        return f"guard of {name}"
    for q, local in after.states.items():
        for field_name in mapping.stored:
            if system.differs(field_name, *call, (q,), local):
                return field_name
    for transit in taken.transmitted:
        for field_name in mapping.carried:
            prefix = (
                (rename_message(message), transit.packet.to)
                if field_name in mapping.per_copy
                else (rename_message(message),)
            )
            if system.differs(field_name, *call, prefix, transit.packet.control):
                return field_name
    relations_after = mapping.relations(history_of(after, after))
    return next(
        (field_name for field_name in mapping.ghosts if not system.is_ghost_valid(field_name, *call, relations_after)),
        None,
    )


def actions_of(mapping: StepMapping, steps: Steps = ALL_STEPS) -> dict[str, Action]:
    """Return the symbolic actions in which process j sends or receives message M."""
    j, M = z3.Const("j", Process), z3.Const("M", mapping.sort)
    return {"send": mapping.send(mapping.state, j, M, steps), "receive": mapping.receive(mapping.state, j, M, steps)}


def ghost_updates(mapping: StepMapping) -> list[tuple[str, str]]:
    """Return the pairs (action, ghost) in which the action updates the ghost."""
    return [
        (name, field_name)
        for name, action in actions_of(mapping).items()
        for field_name in mapping.ghosts
        if get_field(action.after, field_name) is not get_field(mapping.state, field_name)
    ]


def without_ghost_update(mapping: StepMapping, action: str, ghost: str) -> StepMapping:
    """Return the mapping with a mutated system, in which `action` does not update `ghost`."""
    step = getattr(mapping, action)

    def mutated_action(s: Any, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
        taken = step(s, j, M, steps)
        return replace(taken, after=_replace_path(taken.after, ghost.split("."), get_field(s, ghost)))

    return replace(mapping, **{action: mutated_action})


def _replace_path(state: Any, path: list[str], value: Any) -> Any:
    """Return the nested dataclass `state` with `value` at the attribute path `path`."""
    name, *rest = path
    return replace(state, **{name: _replace_path(getattr(state, name), rest, value) if rest else value})
