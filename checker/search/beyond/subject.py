"""What all sampled runs of a problem share: the model, the sizes that it may have, and how a plan is played."""

import collections
import copy
import sys
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, fields
from functools import cached_property
from inspect import isfunction
from types import CodeType, ModuleType
from typing import Any

from precede.checker.core import causal_past
from precede.checker.core.bounds import MAX_MULTICAST_PROCESSES, Bounds, LongBounds
from precede.checker.core.code.model_code import ModelCode
from precede.checker.core.code.reach import is_checker_module
from precede.checker.core.external import ProgramError
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.loading.prints import hold_back_prints, show_all_prints
from precede.checker.core.model_calls.code_analysis.single_calls import remove_patch
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import read_declarations
from precede.checker.core.properties import NO_FAILURE_PROPERTY, UserProperty, property_name
from precede.checker.core.property_records import MINIMALITY, SEND_PROGRESS, meanings
from precede.checker.core.semantics import local_steps, system, violations
from precede.checker.core.trace.plan import Phase, Plan, Send
from precede.checker.imports.scope import enter_scope
from precede.checker.support.errors import (
    ConfigurationError,
    ImpureModel,
    ModelError,
    ModelTooLarge,
    PropertyError,
    UsageError,
)
from precede.models.attribute_uses import nested_code
from .calls import EVERY_CALL, PlainCalls
from .fast_run import FastRun, Move, can_judge_fast, can_run_fast
from .numbers import Numbers, find_numbers
from .plan_run import Violated
from .player import Player, Stalled
from .reference_run import ReferenceRun
from .work import NO_LIMIT, OutOfWork, WorkMeter

WATCHED_MODULES = (causal_past, local_steps, system, violations, meanings, copy)
"""Besides the user's code, the work in these grows with a run. None has a cache, which would change the count."""
SIMPLEST_RUN_WORK = 2_000_000
CUT_OFF = (OutOfWork, Stalled, ModelTooLarge, UsageError, ConfigurationError)
"""These end a run without a verdict."""
FAILURES = (Violated, ModelError, PropertyError, ProgramError)
"""These end it with one, unless they are among the former."""

Failure = Violated | ModelError | PropertyError | ProgramError


@dataclass(frozen=True)
class Outcome:
    """How a plan has ended: with a `failure`, or else well or `is_cut_off`. The player's plan is the part played."""

    player: Player
    failure: Failure | None
    is_cut_off: bool
    work: int
    moves: Sequence[Move] = ()
    """Those of a fast run, if they were recorded."""


class Subject:
    """A problem as far as sampled runs need it. They have one of these numbers of `processes`, or the problem's.

    `declared` has limits to assume besides those that the class declares.
    """

    def __init__(
        self, problem: Problem, processes: Iterable[int] | None = None, declared: Mapping[str, int] | None = None
    ) -> None:
        calls, bounds = problem.calls, problem.bounds
        self.problem, self.model = problem, calls.model
        self.declared = read_declarations(calls.loaded.model) | dict(declared or {})
        sends = max(bounds.sends, min(self.declared.get("sends", NO_LIMIT), LongBounds.max_sends))
        self.bounds = widen_bounds(bounds, sends=sends)
        self.process_counts = self._select_process_counts(processes)
        senders = (
            [SEND_PROGRESS.name] if problem.checks_senders and SEND_PROGRESS.name not in problem.properties else []
        )
        judged = (item for item in problem.properties if item != MINIMALITY.name or calls.has_facts())
        self.properties: tuple[str | UserProperty, ...] = (*judged, *senders)
        is_fast = can_run_fast(calls)
        self.fast_properties = tuple(item for item in self.properties if is_fast and can_judge_fast(item, self.model))
        self.is_copying = False
        """Whether all calls get copies, since the model has changed a state in a call that refuses."""

    def _select_process_counts(self, allowed: Iterable[int] | None) -> list[int]:
        bounds, loaded = self.problem.bounds, self.problem.calls.loaded
        if bounds.groups or loaded.check_defaults or loaded.size:  # a default setting is chosen for one number
            return [bounds.processes]
        # One fault among fewer processes is a larger share of them than the user has asked about.
        fewest = bounds.processes if any(bounds.faults) or "processes" in self.declared else 2
        counts = range(fewest, 1 + min(self.declared.get("processes", NO_LIMIT), LongBounds.max_processes))
        chosen = set(counts) if allowed is None else set(counts).intersection(allowed)
        return sorted(chosen | {bounds.processes})

    def fit_processes(self, wanted: int, is_fast: bool) -> int:
        """Return the allowed number of processes that is nearest to the `wanted` one."""
        wanted = wanted if is_fast else min(wanted, MAX_MULTICAST_PROCESSES)  # else no trace could be recorded
        return min(self.process_counts, key=lambda count: abs(count - wanted))

    def list_slow_properties(self) -> list[str]:
        """Return the names of the properties that only the shorter runs of the reference semantics judge."""
        slow = (item for item in self.properties if item not in self.fast_properties)
        return list(map(property_name, slow)) if self.fast_properties else []

    def find_property(self, name: str) -> str | UserProperty:
        """Return the property of a name."""
        return next(item for item in self.properties if property_name(item) == name)

    @cached_property
    def _calls(self) -> PlainCalls:
        return PlainCalls(self.problem.calls.loaded, self.bounds)

    @cached_property
    def code(self) -> ModelCode:
        """That of the model and the properties. A program's code is unknown."""
        own = (item for item in self.properties if isinstance(item, UserProperty) and item is not NO_FAILURE_PROPERTY)
        functions = [item.function for item in own if item.function]
        return ModelCode(functions if self.problem.calls.program else [self.model, *functions])

    @cached_property
    def _watched_code(self) -> set[CodeType]:
        # The search for the user's code does not enter precede's own wrappers of a model.
        homes = () if self.problem.calls.program else (base.__module__ for base in type(self.model).__mro__)
        wrappers = [sys.modules[name] for name in homes if is_checker_module(name)]
        functions = [member for module in (*WATCHED_MODULES, *wrappers) for member in _list_functions(module)]
        codes = {*self.code.named.list_code(), *(code for function in functions for code in nested_code(function))}
        return {code for code in codes if code.co_filename != collections.__file__}  # all named tuples share that

    @contextmanager
    def calling(self, meter: WorkMeter | None = None) -> Iterator[None]:
        """Provide for calls of the model. What it prints is dropped, and its work is added to the `meter`."""
        remove_patch()  # an earlier search may have left its probes in the model's code
        with (
            show_all_prints(False),
            hold_back_prints("any"),
            enter_scope(self.problem.calls.loaded.scope),
            limit_model_calls(),
            (meter or WorkMeter()).watch(self._watched_code if meter else ()),
        ):
            yield

    @cached_property
    def numbers(self) -> Numbers:
        """Those of the model and the properties."""

        def take_short_run() -> None:
            plan = self._plan_simplest_run(self.problem.bounds.processes)
            plan = plan._replace(phases=(plan.phases[0]._replace(times=3), Phase(plan.phases[0].sends[:1], 2)))
            discard(self._play_briefly(plan, self.properties).failure)

        with self.calling():
            return find_numbers(self.code, self.model, take_short_run)

    def address(self, sender: int, wanted: list[int], processes: int) -> Send:
        """Return an allowed send to about the `wanted` processes, of which the first matters most."""
        bounds, dests = self.bounds, frozenset(wanted)
        if bounds.dests == "groups":
            sets = bounds.destination_sets(sender)
            dests = min(sets, key=lambda group: (wanted[0] not in group, len(group ^ dests)), default=frozenset())
        elif bounds.dests == "broadcast":
            dests = frozenset(range(1, processes + 1)) - ({sender} if bounds.self_addressed == "forbidden" else set())
        elif bounds.dests == "unicast":
            dests = frozenset(wanted[:1])
        return Send(sender, dests)

    def seed_program(self, seed: int) -> None:
        """If the model is a program, give the runs from now on these random numbers."""
        if program := self.problem.calls.program:
            program.set_seed(seed)

    def begin_run(self, processes: int, is_fast: bool, meter: WorkMeter, copied: Container[int] = ()) -> Player:
        """Return the player of a run that has yet to `start`. A fast one copies states only in the calls `copied`."""
        calls = self._calls.begin_run(processes, meter, copied if is_fast and not self.is_copying else EVERY_CALL)
        return Player(FastRun(calls, self.fast_properties) if is_fast else ReferenceRun(calls, self.properties))

    def _plan_simplest_run(self, processes: int) -> Plan:
        """Each process sends once, to all others or else to the next, and its packets arrive before the next send."""
        order = [*range(1, processes + 1)] * 2
        sends = (self.address(p, order[p : p + processes - 1], processes) for p in order[:processes])
        return Plan(processes, (Phase(tuple(send for send in sends if send.dests)),))

    def _play_briefly(self, plan: Plan, properties: tuple[str | UserProperty, ...]) -> Outcome:
        calls = self._calls.begin_run(plan.processes, meter := WorkMeter(), EVERY_CALL)
        meter.allow(SIMPLEST_RUN_WORK)
        is_fast = can_run_fast(calls) and all(item in self.fast_properties for item in properties)
        return play_plan(Player((FastRun if is_fast else ReferenceRun)(calls, properties)), plan)

    def can_run(self, processes: int) -> bool:
        """Return whether the model is made for so many processes: it raises no error in the simplest run."""
        with self.calling():
            failure = self._play_briefly(self._plan_simplest_run(processes), ()).failure
        discard(failure)
        return failure is None or isinstance(failure, ImpureModel)


def play_plan(player: Player, plan: Plan) -> Outcome:
    """Start a run, play the plan, and finish it."""
    meter, failure, is_cut_off = player.run.calls.meter, None, False
    before = meter.used
    try:
        player.run.start()
        for phase in plan.phases:
            player.play(phase)
        player.finish()
    except CUT_OFF:
        is_cut_off = True
    except FAILURES as error:
        failure = error
    finally:
        meter.allow(NO_LIMIT)
    return Outcome(player, failure, is_cut_off, meter.used - before)


def widen_bounds(bounds: Bounds, **changes: Any) -> LongBounds:
    """Return the same bounds for a run that follows a plan, with some `changes`."""
    return LongBounds(**{field.name: getattr(bounds, field.name) for field in fields(Bounds)} | changes)


def discard(failure: Failure | None) -> None:
    """Delete the file that reproduces a failure which will not be reported."""
    if isinstance(failure, ProgramError):
        with suppress(OSError):
            failure.discard_inputs()


def _list_functions(module: ModuleType) -> Iterator[CodeType]:
    """Yield the code of the functions and methods that a module defines."""
    own = [member for member in vars(module).values() if getattr(member, "__module__", None) == module.__name__]
    methods = [method for member in own if isinstance(member, type) for method in vars(member).values()]
    yield from (function.__code__ for function in (*own, *methods) if isfunction(function))
