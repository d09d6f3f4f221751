"""Finds by experiment the tests that decided what a call of the model did with a message.

A test has decided if the call does otherwise when that very evaluation is flipped. A loop that scans again undoes one
flip, so the outcome may also have to stay for the rest of the call. The `subject` of a test, which is a guess, only
says where to look first and which of several deciding tests to show.
"""

import ast
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from precede.models import Step
from ..causal_past import MessageId, id_of
from .causes import (
    QUANTIFIERS,
    called_name,
    is_constant,
    is_missed_lookup,
    is_test,
    list_causes,
    list_enclosing_tests,
    without_not,
)
from .evaluations import DECISIONS, Evaluation, Log
from .probes import COMPREHENSIONS, Site
from .run_log import Call, RunLog
from .switches import Change, FailedExperiment, Switchboard, can_flip, switch_on

MAX_WORK = 100_000
"""The work of the experiments on one message."""
MAX_TESTS = 3

Measure = Callable[[Sequence[Step]], int]
"""Rates the alternative steps of a call. A flip decides if it raises that rating."""


class _Flip(NamedTuple):
    """The flip of `test` has raised the rating by `gain`, and added or removed so many `other` deliveries."""

    test: Evaluation
    gain: int
    others: int


def count_deliveries(steps: Sequence[Step]) -> Counter[MessageId]:
    """Return how often some steps deliver each message."""
    return Counter(id_of(message) for step in steps for message in step.delivered)


def find_deciding_tests(
    run: RunLog, calls: Sequence[Call], message: MessageId, measure: Measure
) -> tuple[Call, list[Evaluation]] | None:
    """Return the first of the `calls` that has deciding tests, and these in the order of time."""
    board = Switchboard(run.model, MAX_WORK, run.state_size)
    with switch_on(run.probed, board):
        for call in calls:
            if flips := _find_flips(board, call, message, measure):
                return call, _choose_tests(flips, message)
    return None


def _find_flips(board: Switchboard, call: Call, message: MessageId, measure: Measure) -> list[_Flip]:
    """Try the tests of a call, the latest first. Those of other messages come only if no others decide."""
    board.fuel = 1000 + 5 * len(call.log.evaluations)

    def repeat(change: Change | None) -> tuple[int, Counter[MessageId]] | None:
        try:
            result = board.call(call.method, call.arguments, change)
        except FailedExperiment:
            return None
        steps = (result,) if isinstance(result, Step) else result or ()
        try:
            return measure(steps), count_deliveries(steps)
        except AttributeError, TypeError:  # the changed call has broken the contract of a model
            return None

    if (real := repeat(None)) is None:
        return []
    rating, delivered = real
    flips: list[_Flip] = []
    decided: set[Site] = set()
    for test, count in sorted(_list_flippable(call.log), key=lambda pair: _rank(pair[0], message), reverse=True):
        if board.work <= 0 or (flips and test.subject and test.subject.message != message):
            break
        # A lasting flip includes the later ones of its site, so it says nothing if one of these decides.
        for lasts in (False,) if test.site in decided else (False, True):
            changed = repeat(Change(test.site, not test.truth, count, lasts))
            if changed and changed[0] > rating:
                others = (changed[1] - delivered) + (delivered - changed[1])
                flips.append(_Flip(test, changed[0] - rating, others.total() - others[message]))
                decided.add(test.site)
                break
    return flips


def _list_flippable(log: Log) -> Iterator[tuple[Evaluation, int]]:
    """Yield the tests and Booleans of a call that are no settings, each with its number among those of its site."""
    counts = Counter[Site]()
    for one in log.evaluations:
        if one.iterable is None:
            counts[one.site] += 1
            if one.truth is not None and can_flip(one.site, one.value) and not is_constant(without_not(one)):
                yield one, counts[one.site]


def _rank(test: Evaluation, message: MessageId) -> tuple[int, int]:
    """Return a key that is highest for a late test of the message, and lowest for an early test of another."""
    return 0 if test.subject is None else 1 if test.subject.message == message else -1, test.time


def _choose_tests(flips: Sequence[_Flip], message: MessageId) -> list[Evaluation]:
    """Keep the flips that change the fewest other deliveries, and of these the innermost, each in its formula."""
    best = max((flip.gain, -flip.others) for flip in flips)
    deciding = {flip.test for flip in flips if (flip.gain, -flip.others) == best}
    outer = {around for test in deciding for around in _list_parents(test)}
    # A Boolean that is passed to a helper is tested there.
    outer |= {argument for test in deciding for argument in test.probe.arguments}
    innermost = [test for test in deciding - outer if deciding.isdisjoint(_list_all_causes(test))] or [*deciding]
    tests = {_widen(test, deciding) for test in innermost}
    tests = {test for test in tests if not _is_flag(test)} or tests
    if any(test.subject and test.subject.message == message for test in tests):  # then the others only drive its loop
        tests = {test for test in tests if test.subject or not test.site.loops}
    ranked = sorted(tests, key=lambda test: _rank(test, message), reverse=True)
    sites = [*dict.fromkeys(test.site for test in ranked)][:MAX_TESTS]
    return sorted((test for test in tests if test.site in sites), key=lambda test: test.time)


def _list_parents(evaluation: Evaluation) -> Iterator[Evaluation]:
    while evaluation.parent is not None:
        evaluation = evaluation.parent
        yield evaluation


def _list_all_causes(test: Evaluation) -> set[Evaluation]:
    """Return the evaluations that gave a test its value, such as the comparison that was assigned to a variable."""
    found, pending = set[Evaluation](), [test]
    while pending:
        # The argument of a helper does not stand for the test in the helper.
        causes = set(list_causes(pending.pop())) - found - set(test.probe.arguments)
        found |= causes
        pending += causes
    return found - {test}


def _widen(test: Evaluation, deciding: set[Evaluation]) -> Evaluation:
    """Return the largest formula of `and`, `or`, `not`, `all` and `any` that contains a test and decides too."""
    for around in _list_parents(test):
        is_connective = isinstance(around.site.node, (ast.BoolOp, ast.UnaryOp, *COMPREHENSIONS))
        if around.probe is not test.probe or not (is_connective or called_name(around) in QUANTIFIERS):
            break
        test = around if around in deciding else test
    return test


def _is_flag(test: Evaluation) -> bool:
    """Return whether a test only reads a literal from a variable, as the first pass of `while progress` does."""
    variable = without_not(test).variable
    return variable is not None and isinstance(variable.origin.site.node, ast.Constant)


def list_tests(log: Log) -> list[Evaluation]:
    """Return the outermost tests of a call, apart from those of settings."""
    tests = (one for one in log.evaluations if one.site.role in DECISIONS and not is_constant(without_not(one)))
    return [test for test in tests if not list_enclosing_tests(test)]


def list_looks(log: Log, message: MessageId) -> list[Evaluation]:
    """Return where a call has looked for a message: its failed searches in a dict that holds it, or else its tests."""
    misses = [one for one in log.evaluations if _is_miss_in_buffer(one, message)]
    tests = [one for one in log.evaluations if is_test(one) and one.subject and one.subject.message == message]
    return misses or [test for test in tests if not any(around in tests for around in list_enclosing_tests(test))]


def _is_miss_in_buffer(evaluation: Evaluation, message: MessageId) -> bool:
    """Return whether `key in buffer`, `buffer[key]`, `get` or `pop` finds nothing in a dict that holds the message.

    Keys are usually numbers that each sender counts, so a search on behalf of another sender is left out.
    """
    node = evaluation.site.node
    is_for_other_sender = evaluation.subject is not None and evaluation.subject.message[0] != message[0]
    if not evaluation.operands or is_for_other_sender:
        return False
    if isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.In | ast.NotIn):
        is_absent = evaluation.truth is isinstance(node.ops[0], ast.NotIn)
        return is_absent and message in evaluation.operands[-1].held_messages
    return is_missed_lookup(evaluation) and message in evaluation.operands[0].held_messages
