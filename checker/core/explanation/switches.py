"""Calls a model with one `Change`: a test comes out the other way, or a statement is skipped.

The model runs the same probed code as for a record, but these probes only count and switch, which is far cheaper. The
method is predicate switching (Zhang, Gupta and Gupta, ICSE 2006). Work is counted in evaluated expressions.
"""

import ast
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from types import FrameType
from typing import Any, NamedTuple

from precede.checker.support.errors import Stop
from precede.checker.support.signals import deadline
from precede.models import Model
from ..loading.user_code import raise_if_stop
from ..model_calls.snapshots import PureModel, copy_each
from .line_probe import IdleProbe
from .probed_calls import ProbedModel
from .probes import Site

CALL_WORK = 100
"""The work of a call apart from its expressions and the copies of its state."""
MAX_SECONDS = 10
"""Counts end every loop. This ends a changed call that blocks, such as one that awaits what was skipped."""


class Change(NamedTuple):
    """Gives a site the outcome `truth` or, for None, skips its statement; a `break` then acts as `continue`.

    `number` counts the evaluations of that site in a call, from 1. If the change `lasts`, it applies to the rest too.
    """

    site: Site
    truth: bool | None
    number: int = 1
    lasts: bool = True


class FailedExperiment(Exception):
    """A changed call has raised or has not ended, and so shows nothing."""


class _OutOfWork(BaseException):
    """This is no `Exception`, so that the model does not catch it."""


class _Blocked(Stop):
    """The experiments have taken `MAX_SECONDS`."""


def can_flip(site: Site, value: object) -> bool:
    """Return whether a value is the outcome of a test, or a computed Boolean."""
    return (site.role == "test" or type(value) is bool) and not isinstance(site.node, ast.Constant)


class Switchboard:
    """Makes calls while `work` is left. Each may evaluate `fuel` expressions, and costs `overhead` besides."""

    def __init__(self, model: Model, work: int, overhead: int) -> None:
        self.work, self.overhead, self.fuel = work, CALL_WORK + overhead, work
        self.possible: list[Change] | None = None
        """If this is a list, a call adds the change of each single evaluation and statement to it."""
        self.change: Change | None = None
        self.counts = Counter[Site]()
        self.fuel_left, self.is_running = 0, False
        self.reset: Callable[[], None] = lambda: None
        self._model, self._pure = model, PureModel(model)

    def call(self, method: str, arguments: tuple[Any, ...], change: Change | None = None) -> Any:
        """Return a snapshot of the result of a method. Raises FailedExperiment, also if the work is used up."""
        if self.work <= 0:
            raise FailedExperiment
        self.change, self.counts, self.fuel_left = change, Counter(), self.fuel
        try:
            self.reset()
            arguments = self._pure.separate_arrival(method, arguments)
            copies = (copy_each(*arguments),) if method == "joint" else copy_each(arguments)
            self.is_running = True
            return self._pure.snapshot_result(method, getattr(self._model, method)(*copies), self._snapshot_step)
        except BaseException as error:
            raise_if_stop(error)
            raise FailedExperiment from None
        finally:
            self.is_running = False
            self.work -= self.overhead + self.fuel - self.fuel_left

    def _snapshot_step(self, method: str, step: Any) -> Any:
        self.is_running = False  # copying may run the model's code, such as a `__hash__`
        snapshot = self._pure.snapshot_step(method, step)
        self.is_running = True
        return snapshot

    def is_changed(self, site: Site, count: int) -> bool:
        """Return whether the change is meant for this evaluation of a site."""
        change = self.change
        if change is None or change.site is not site:
            return False
        return count >= change.number if change.lasts else count == change.number


@contextmanager
def switch_on(probed: ProbedModel, board: Switchboard) -> Iterator[None]:
    """Connect the model's code to a board within this context, which ends early if a call blocks."""

    def stop(frame: FrameType | None) -> None:
        raise _Blocked

    with (
        probed.connect(lambda sites: _SwitchProbe(board, sites)) as board.reset,
        suppress(_Blocked),
        deadline(stop) as limit,
    ):
        limit.set(MAX_SECONDS)
        yield


class _SwitchProbe(IdleProbe):
    """Serves all calls of one function. In place of an evaluation, it passes on the site and its count."""

    def __init__(self, board: Switchboard, sites: Sequence[Site]) -> None:
        self.board, self.sites = board, sites

    def begin(self, *_: object) -> IdleProbe:
        return self if self.board.is_running else IdleProbe()

    def enter(self, index: int) -> Any:  # type: ignore[override]
        board, site = self.board, self.sites[index]
        board.fuel_left -= 1
        if board.fuel_left < 0:
            raise _OutOfWork
        board.counts[site] = count = board.counts.get(site, 0) + 1
        return site, count

    def leave(self, evaluation: Any, value: Any = None) -> Any:
        board, (site, count) = self.board, evaluation
        if site.role == "test":
            value = bool(value)
        elif type(value) is not bool:
            return value
        if board.possible is not None and can_flip(site, value):
            board.possible.append(Change(site, not value, count, lasts=False))
        if board.change and board.change.truth is not None and board.is_changed(site, count):
            return board.change.truth
        return value

    def runs(self, index: int) -> bool:
        board, site = self.board, self.sites[index]
        count = board.counts.get(site, 0) + 1
        if board.possible is not None:
            board.possible.append(Change(site, None, count, lasts=False))
        if board.change and board.change.truth is None and board.is_changed(site, count):
            self.enter(index)
            return False
        return True
