"""Picks out the tests in a user's model that made a message wait or let it through.

Each `find_*` function takes the `Log` of one call of the model, which has an `Evaluation` for each executed expression.
`buffer_entries` says what a buffer entry is. The subject of a test is the message from whose entry its operands came,
as in `entry.stamp[k] > clock[k]`. All of this is heuristic: it affects only the explanation, never a verdict.
"""

from __future__ import annotations

import ast
from collections.abc import Set

from precede.models import Message
from ..causal_past import MessageId
from .causes import (
    called_name,
    explain_result,
    is_constant,
    is_missed_lookup,
    is_test,
    list_enclosing_tests,
    list_guards,
    list_passed_tests,
    without_not,
)
from .evaluations import DECISIONS, Evaluation, Log

COLLECTING_CALLS = ("append", "appendleft", "add", "insert", "Step", "deliver")
"""The calls with which models usually add a message to those that a step delivers."""


def find_refusal(log: Log) -> list[Evaluation]:
    """Return the evaluations because of which the call returned no step, so that its packet has to wait."""
    result = log.calls[0].result
    return [] if result is None else explain_result(result) or [result]


def find_passing_over(log: Log, message: MessageId) -> list[Evaluation]:
    """Return the test by which the call last left a message in its buffer; an empty list if it never looked at it.

    A test of the buffer entry's contents is preferred, then a failed lookup in the buffer, then any test about the
    message.
    """
    tests = _tests_of(log, message)
    of_contents = [test for test in tests if not _uses_whole_entry(test)]
    lookups = [evaluation for evaluation in log.evaluations if _is_miss_in_buffer(evaluation, message)]
    return (of_contents or lookups or tests)[-1:]


def find_skipped_scan(log: Log, buffers: Set[str]) -> list[Evaluation]:
    """Return the last test that is about no message, and skipped code that names a field in `buffers`."""

    def skips_buffer(test: Evaluation) -> bool:
        nodes = (node for statement in test.site.branches[not test.truth].code for node in ast.walk(statement))
        names = (getattr(node, "attr", getattr(node, "id", getattr(node, "value", None))) for node in nodes)
        return any(isinstance(name, str) and name in buffers for name in names)

    tests = (one for one in log.evaluations if one.site.role == "test" and one.truth is not None and not one.subject)
    return [test for test in tests if skips_buffer(test)][-1:]


def find_last_test(log: Log) -> list[Evaluation]:
    """Return the last test of a call that is not part of another."""
    return [test for test in log.evaluations if test.site.role in DECISIONS and not list_enclosing_tests(test)][-1:]


def find_admission(log: Log, message: MessageId, is_received: bool) -> list[Evaluation]:
    """Return the tests that a message passed before the call delivered it, the earliest first.

    `is_received` says that the message came in the call's own packet, and not from a buffer.
    """
    # The message counts as delivered where it is last put into a collection, or else where the call returns.
    collected = [evaluation for evaluation in log.evaluations if _is_collected(evaluation, message)]
    delivery = collected[-1] if collected else log.calls[0].result
    if delivery is None:
        return []
    controlling = find_controlling_tests(log, delivery)
    about_message = [test for test in _tests_of(log, message) if test.time < delivery.time]

    # In the call that receives it, a test of the state alone can also have let a message through.
    tests = [test for test in controlling if is_received and test.subject is None and not test.site.loops]
    tests += [test for test in about_message if test in controlling or _selects_entry(test, message)]
    # If none of these reads the entry's contents, the real test is far from the delivery, as that of `filter` is.
    if all(map(_uses_whole_entry, tests)):
        tests += [test for test in about_message if not _uses_whole_entry(test)][-1:]
    if not tests:  # the test does not mention the message at all, such as `while expected in buffer`
        tests = [test for test in list_guards(delivery) if test.subject is None and not is_constant(test)][:1]
    if not tests and is_received:  # the test has raised, as `needed[me]` does inside `try`
        tests = [test for test in log.evaluations[: delivery.time] if test.site.role == "except"][:1]

    # A loop that rescans the buffer repeats a test. Only its last pass has let the message through.
    last_pass = {test.site: test.subject for test in tests}
    tests = [test for test in tests if test.subject == last_pass[test.site]]
    informative = {test for test in tests if not _uses_whole_entry(test) or test in controlling}
    return sorted(informative, key=lambda test: test.time)


def find_selecting_tests(log: Log, message: MessageId, use: Evaluation) -> list[Evaluation]:
    """Return the tests that have picked the entry of a message from a buffer, before its `use`."""
    return [test for test in _tests_of(log, message) if test.time < use.time and _selects_entry(test, message)]


def _tests_of(log: Log, message: MessageId) -> list[Evaluation]:
    """Return the outermost tests whose subject is the message."""

    def is_about(test: Evaluation) -> bool:
        return test.subject is not None and test.subject.message == message

    tests = (evaluation for evaluation in log.evaluations if is_test(evaluation) and is_about(evaluation))
    return [test for test in tests if not any(map(is_about, list_enclosing_tests(test)))]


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


def find_controlling_tests(log: Log, reached: Evaluation) -> list[Evaluation]:
    """Return the tests whose other outcome would have kept the call from getting to the evaluation `reached`."""
    path = [reached]  # and the call expressions that were running around it
    while (caller := path[-1].probe.caller) is not None:
        path.append(caller)
    tests = [test for place in path for test in (*list_guards(place), *list_passed_tests(place))]
    # An exception leaves all functions, so a test that has avoided one counts wherever it ran.
    for test in log.evaluations[: reached.time]:
        other_branch = test.site.branches.get(not test.truth)
        if other_branch and other_branch.raises:
            tests.append(test)
    return tests


def _uses_whole_entry(test: Evaluation) -> bool:
    """Return whether a test uses the buffer entry as a whole, as `entry not in ready` does, and not its contents.

    Such a test only manages the buffer, and says little about why a message may be delivered.
    """
    test = without_not(test)
    operands = test.operands if isinstance(test.site.node, ast.Compare) and not test.callee else [test]
    return any(test.subject and operand.entry == test.subject.message for operand in operands)


def _is_collected(evaluation: Evaluation, message: MessageId) -> bool:
    """Return whether the message itself, not its entry, goes into a collection: presumably that of the deliveries."""
    parent, is_message = evaluation.parent, evaluation.entry == message and isinstance(evaluation.value, Message)
    if not is_message or parent is None or evaluation.iterable:
        return False
    is_in_literal = isinstance(parent.site.node, ast.List | ast.Tuple | ast.Set) and parent.entry is None
    return is_in_literal or evaluation.site.role == "element" or called_name(parent) in COLLECTING_CALLS


def _selects_entry(test: Evaluation, message: MessageId) -> bool:
    """Return whether a test picks an entry from the buffer: as a filter, in a function that finds it, or to move it."""
    result = test.probe.result
    if result is not None and result.entry == message and test in (*list_guards(result), *list_passed_tests(result)):
        return True

    # Otherwise it must guard a later use of the buffer entry as a whole or of its key, such as `ready.append(entry)`.
    def is_key(one: Evaluation) -> bool:
        is_collected = one.site.role == "element" or (one.parent and called_name(one.parent) == "append")
        is_from_buffer = one.subject is not None and one.subject.message == message and one.subject.is_item
        return bool(is_collected and is_from_buffer and isinstance(one.site.node, ast.Name))

    later = (evaluation for evaluation in test.probe.log.evaluations[test.time :] if evaluation.probe is test.probe)
    uses = (evaluation for evaluation in later if evaluation.entry == message or is_key(evaluation))
    # `is_container` marks a use that only reads a field, as `entry` in `entry.stamp` does.
    moves = (
        use for use in uses if not use.site.is_container and list_enclosing_tests(use) == list_enclosing_tests(test)
    )
    return any(test in list_guards(move) for move in moves)
