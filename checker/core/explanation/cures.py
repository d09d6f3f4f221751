"""Finds *cures*: changes of one line with which the run of a counterexample delivers everything in order.

The changed run has the same sends, each after the same deliveries, and the same faults. It takes the other steps as
soon as it can, and then goes on to its end. A cure is an observation about this run, and often no repair of the model.
"""

import ast
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import zip_longest
from typing import Any, NamedTuple

from precede.checker.support.errors import PrecedeError
from ..identity import freeze
from ..model_calls import ModelCalls
from ..property_records.meanings import RefusedSend
from ..result import Event, FaultEvent, SendEvent
from ..semantics import ImpossibleStep, Run, StepTaken
from ..trace.explanation_data import MAX_CURES, ONCE, ChainLine, Reason
from ..trace.values import shorten
from .chain import quote_site
from .condition_text import MAX_TEXT_LENGTH
from .run_log import RunLog
from .switches import Change, FailedExperiment, Switchboard, switch_on

MAX_WORK = 120_000
"""The work for the changes of a whole run, and again for those of one evaluation."""
MAX_STEPS = 150
"""Of a longer run, that work would not pay for two repetitions."""
STEP_WORK = 40
"""The work of a step apart from the calls of the model."""
MAX_FURTHER_STEPS = 100
"""A changed run may take so many steps to come to its end, and three for each step of the real run."""


class _Call(NamedTuple):
    """A call of the real run in `step`, or after it if it `is_final`, with the `possible` changes in it."""

    step: int
    process: int
    is_final: bool
    method: str
    arguments: tuple[Any, ...]
    result: Any
    possible: list[Change]


class _Cure(NamedTuple):
    """A change in one call or, if it lasts, in the whole run. `call` is the first one that it affects."""

    change: Change
    call: _Call


def _identify(method: str, arguments: tuple[Any, ...]) -> tuple[object, ...]:
    """Return the key of a call. States and packets are snapshots, but the message of a send is built anew."""
    state, *inputs = arguments
    return method, id(state), *(inputs if method == "send" else map(id, inputs))


class _ChangedCalls(ModelCalls):
    """Makes the calls of a run on a switchboard. It checks their results, but does not repeat them."""

    def __init__(self, real: ModelCalls, board: Switchboard) -> None:
        vars(self).update(vars(real))
        self.identity = None  # the board copies the packets, so that they keep their addresses here
        self.board = board
        self.begin(None)

    def begin(self, cure: _Cure | None) -> None:
        """Make the further calls with another change."""
        self.cure = cure
        self.answers: dict[object, tuple[str, tuple[Any, ...], Any, list[Change]]] = {}

    def _call(self, method: str, validate: Callable[..., Any], *arguments: Any) -> Any:
        if (key := _identify(method, arguments)) not in self.answers:
            cure, board = self.cure, self.board
            is_meant = cure and (cure.change.lasts or key == _identify(cure.call.method, cure.call.arguments))
            board.possible = None if board.possible is None else []
            result = validate(board.call(method, arguments, cure.change if cure and is_meant else None), *arguments)
            self.answers[key] = method, arguments, result, board.possible or []
        return self.answers[key][2]


def find_cures(start: Run, log: RunLog, reason: Reason, blocked: RefusedSend | None) -> tuple[ChainLine, ...]:
    """Return up to `MAX_CURES` cures on different lines. If a send is `blocked`, they must also enable it."""
    if len(log.steps) > MAX_STEPS:
        return ()
    board = Switchboard(log.model, MAX_WORK, log.state_size)
    single: list[_Cure] = []
    lasting: list[_Cure] = []
    with switch_on(log.probed, board), suppress(FailedExperiment, PrecedeError):
        runs = _Experiments(start, log.steps, board, blocked)
        if runs.is_cured(None):  # then the violation needs more than these steps, such as an unfair schedule
            return ()
        board.work = MAX_WORK
        lasting += runs.find_lasting_cures()
        board.work += MAX_WORK
        # A flip in the deciding call would only undo the symptom.
        single += runs.find_single_cures(None if reason.kind in ("refused", "blocked") else reason.step)
    always = {cure.change[:2]: cure for cure in lasting}
    single.sort(key=lambda cure: (-cure.call.step, -cure.call.possible.index(cure.change)))
    tested = {(one.file, one.line) for one in reason.conditions}

    def rank(cure: _Cure) -> tuple[bool, bool]:
        """The reader has seen the deciding tests. A lasting change is more often on the faulty line than one flip."""
        site = cure.change.site
        if site.guard and isinstance(site.statement, ast.Return | ast.Continue):  # to skip it is to flip its test
            site = site.guard
        return (site.file, site.node.lineno) in tested, not cure.change.lasts

    found = map(_describe_cure, sorted((always.get(cure.change[:2], cure) for cure in (*single, *lasting)), key=rank))
    by_place: dict[tuple[str, int], ChainLine] = {}
    for line in found:
        by_place.setdefault((line.file, line.line), line)
    return tuple(by_place.values())[:MAX_CURES]


def _describe_cure(cure: _Cure) -> ChainLine:
    (site, truth, _, lasts), call = cure
    if truth is None:
        place = quote_site(site)
        deed = "acts as `continue`" if isinstance(site.statement, ast.Break) else "is skipped"
    else:
        place = quote_site(site)._replace(line=site.node.lineno, text=shorten(site.text, MAX_TEXT_LENGTH))
        deed = f"is {str(truth).lower()}"
    value = f"{deed} {'every time' if lasts else ONCE}"
    return ChainLine(call.step, call.process, *place, value, call.is_final, role="experiment")


class _Experiments:
    """The real run, with its global states `runs` and its `real` calls, and its repetitions with a change."""

    def __init__(self, start: Run, steps: Sequence[StepTaken], board: Switchboard, blocked: RefusedSend | None) -> None:
        self.steps, self.board, self.blocked = steps, board, blocked
        self.calls, self.real = _ChangedCalls(start.calls, board), list[_Call]()
        self.runs = [start.branch()]
        self.runs[0].calls, self.runs[0].scenario = self.calls, None
        board.possible = []
        for number, step in enumerate(steps, 1):
            self.runs.append(self.runs[-1].branch())
            self.runs[-1].take(step.event)
            self._keep_calls(number, getattr(step.event, "process", 1), is_final=False)
        end = self.runs[-1]
        for transit in steps[-1].waiting if steps else ():
            end.is_waiting(end.in_transit[transit.number])
            self._keep_calls(len(steps), transit.packet.to, is_final=True)
        for process in set(end.processes) - set(end.down):
            self.calls.list_forced_steps(process, end.states[process])
            if blocked and blocked.process == process:
                end.ways_to_send(process, blocked.dests)
            self._keep_calls(len(steps), process, is_final=True)
        board.possible = None
        board.fuel = 1000 + 50 * max((len(call.possible) for call in self.real), default=0)

    def _keep_calls(self, step: int, process: int, is_final: bool) -> None:
        self.real += [_Call(step, process, is_final, *answer) for answer in self.calls.answers.values()]
        self.calls.begin(None)

    def find_lasting_cures(self) -> Iterator[_Cure]:
        """Yield the cures that apply in the whole run. Those that begin late are the cheapest, and are tried first."""
        cures: dict[object, _Cure] = {}
        for call in self.real:
            for change in call.possible:
                cures.setdefault(change[:2], _Cure(Change(change.site, change.truth), call))
        return (cure for cure in reversed(cures.values()) if self.board.work > 0 and self.is_cured(cure))

    def find_single_cures(self, left_out: int | None) -> Iterator[_Cure]:
        """Yield for each site its last evaluation whose change is a cure. The sites take turns while work is left."""
        by_site: dict[object, list[_Cure]] = {}
        for call in reversed(self.real):
            for change in (
                reversed(call.possible) if call.result and not call.is_final and call.step != left_out else ()
            ):
                by_site.setdefault(change.site, []).append(_Cure(change, call))
        cured: set[object] = set()
        known: dict[object, bool] = {}  # many changes leave the result of their call as it is, or as another does
        for cure in (cure for turn in zip_longest(*by_site.values()) for cure in turn if cure):
            change, call = cure
            if self.board.work <= 0:
                return
            if change.site in cured:
                continue
            with suppress(FailedExperiment):
                result = _freeze_steps(self.board.call(call.method, call.arguments, change))
                if (key := (id(call), result)) not in known:
                    known[key] = result != _freeze_steps(call.result) and self.is_cured(cure)
                if known[key]:
                    cured.add(change.site)
                    yield cure

    def is_cured(self, cure: _Cure | None) -> bool:
        """Repeat the run from the first step that a change affects."""
        first = len(self.steps) if cure is None or cure.call.is_final else cure.call.step - 1
        if any(step.wrong for step in self.steps[:first]):  # the change comes too late
            return False
        run, postponed = self.runs[first].branch(), list[StepTaken]()
        self.calls.begin(cure)
        with suppress(FailedExperiment, PrecedeError):
            for before, step in zip(self.runs[first:], self.steps[first:], strict=False):
                if isinstance(step.event, SendEvent):
                    sender = step.event.process
                    if not before.pasts[sender].delivered <= run.pasts[sender].delivered:
                        return False
                    self._take(run, step.event)
                else:
                    postponed.append(step)
                self._catch_up(run, postponed)
                if cure and not cure.change.lasts and self.calls.cure:
                    self.calls.begin(None)
            return self._finish(run, postponed)
        return False

    def _finish(self, run: Run, postponed: list[StepTaken]) -> bool:
        """Take the steps that must happen, and return whether all is then delivered."""
        for _ in range(MAX_FURTHER_STEPS + 3 * len(self.steps)):
            receipts = (run.build_receipt(one, 0) for one in run.in_transit.values() if run.receivable(one))
            event: Event | None = next(receipts, None)
            if event is None:
                event = next(iter(list[Event](run.forced_internals() or run.enabled_joints())), None)
            if event is None:
                has_faults = not any(isinstance(step.event, FaultEvent) for step in postponed)
                can_send = self.blocked is None or run.ways_to_send(self.blocked.process, self.blocked.dests) > 0
                return has_faults and can_send and not run.undelivered()
            self._take(run, event)
            self._catch_up(run, postponed)
        return False

    def _catch_up(self, run: Run, postponed: list[StepTaken]) -> None:
        """Take the postponed steps that are possible now, and remove them."""
        while (done := next((n for n, step in enumerate(postponed) if self._imitate(run, step)), None)) is not None:
            del postponed[done]

    def _imitate(self, run: Run, step: StepTaken) -> bool:
        """Take a step like the real one, if that is possible. Its packet may have another header or place."""
        event: Event = step.event
        self._spend(len(run.in_transit))
        if real := step.taken:
            alike = [one for one in run.on_channel(real.packet.sender, real.packet.to) if one.message == real.message]
            if not alike:
                return False
            # To compare two headers that nest their history may take exponential time. Their hashes are cached.
            transit = next((one for one in alike if hash(one.key) == hash(real.key)), alike[0])
            if isinstance(event, FaultEvent):
                event = FaultEvent(event.kind, event.process, event.sender, run.place_of(transit))
            else:
                event = run.build_receipt(transit, getattr(event, "alternative", 0))
        with suppress(ImpossibleStep):
            self._take(run, event)
            return True
        return False

    def _take(self, run: Run, event: Event) -> None:
        self._spend(len(self.steps) // 2)  # the causal pasts grow with the run
        if run.take(event).wrong:
            raise FailedExperiment

    def _spend(self, work: int) -> None:
        self.board.work -= STEP_WORK + work
        if self.board.work <= 0:
            raise FailedExperiment


def _freeze_steps(result: Any) -> object:
    """Return a key that is equal for equal results, whether a single step is in a tuple or not."""
    return freeze(result if type(result) is tuple else (result,))
