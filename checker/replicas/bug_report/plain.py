"""Writes the steps of a test without a harness, in either language: plain calls of the class, and an assertion.

    replica1, replica2 = Register(1), Register(2)
    update1 = replica1.write('a')
    if update1: replica2.receive(update1)
    view1 = replica1.view()
    view2 = replica2.view()
    assert view1 == view2, 'the views of replicas 1 and 2 differ'

Such a test pins at most the usual clock, and compares views as they are. `verification` tries whether that suffices.
"""

import json
import re
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from precede.checker.core.trace.data import Trace
from precede.checker.programs.protocol import INPUT_MILLISECONDS
from ..class_source import ClassSource
from .calls import Call, View, has_sync, list_answers, list_calls, list_used_replicas, plan_conclusion

_NEEDS_HARNESS = re.compile(
    r"(?i)random|uuid|secrets|crypto|\bhash\("  # a few runs without a seed could all fail by luck
    r"|datetime|from time\b|\btime\.(?!time\()\w+\(|\bDate\b(?!\.now\()|performance\.|setTimeout|setInterval"
    r"|\basync (?!setup)|Promise"
    r"|refusals"  # plain calls would take a refusal after the repair for the bug
)


class Syntax(NamedTuple):
    """How a language writes the parts of a plain test, as templates for `str.format`."""

    clock: str  # the call that reads the usual clock
    statement: str
    definition: str
    copy: str
    conditional: str
    was_sent: str
    assert_equal: str
    assert_unequal: str
    write_literal: Callable[[Any], str]


PYTHON = Syntax(
    clock="time.time()", statement="{}", definition="{} = {}", copy="copy.deepcopy({})", conditional="if {}: {}",
    was_sent="is_sent({})", assert_equal="assert {} == {}, {}", assert_unequal="assert {} != {}, {}",
    write_literal=repr,
)  # fmt: skip
JAVASCRIPT = Syntax(
    clock="Date.now()", statement="{};", definition="const {} = {};", copy="copy({})", conditional="if ({}) {}",
    was_sent="isSent({})", assert_equal="assert.deepStrictEqual({}, {}, {});",
    assert_unequal="assert.notDeepStrictEqual({}, {}, {});", write_literal=json.dumps,
)  # fmt: skip


def needs_harness(trace: Trace, code: str) -> bool:
    """Return whether plain calls cannot repeat a run of the class with this code."""
    return has_sync(trace) or bool(_NEEDS_HARNESS.search(code))


def list_plain_statements(trace: Trace, source: ClassSource, write_call: Callable[[Call], str]) -> Iterator[str]:
    """Yield the statements after the creation of the replicas. `write_call` gives the call of a replica's method.

    If the class reads the clock, they set the variable `elapsed` to the milliseconds on the clock of each replica.
    """
    syntax = JAVASCRIPT if source.is_javascript else PYTHON
    is_simple = _has_simple_updates(trace) and "toJSON" not in source.text  # which may make a string of an object
    reads_clock, clocks = syntax.clock in source.text, Counter[int]()

    def write_step(call: Call) -> list[str]:
        clocks[call.move.replica] += INPUT_MILLISECONDS + call.move.jump
        setting = [syntax.statement.format(f"elapsed = {clocks[call.move.replica]}")] if reads_clock else []
        code = write_call(call._replace(is_shared=call.is_shared and not is_simple))
        if call.result:
            return [*setting, syntax.definition.format(call.result, code if is_simple else syntax.copy.format(code))]
        statement = syntax.statement.format(code)
        if call.update:  # after a repair, its operation may send nothing
            condition = call.update if is_simple else syntax.was_sent.format(call.update)
            statement = syntax.conditional.format(condition, statement)
        return [*setting, statement]

    def define(view: View) -> str:
        code = f"replica{view.replica}.view()"  # the last step may change an earlier view in place
        return syntax.definition.format(view.variable, syntax.copy.format(code) if view.is_earlier else code)

    *steps, last = [write_step(call) for call in list_calls(trace)] or [[]]
    conclusion = plan_conclusion(trace)
    yield from conclusion.insert_views([line for step in steps for line in step], last, define)
    variables, bug = [view.variable for view in conclusion.views], syntax.write_literal(conclusion.bug)
    if conclusion.kind == "failure":  # the exception may be one of `view`
        yield from (syntax.statement.format(f"replica{me}.view()") for me in list_used_replicas(trace))
    elif conclusion.kind == "difference":
        yield syntax.assert_equal.format(*variables, bug)
    else:
        recorded = syntax.write_literal([json.loads(view.recorded) for view in conclusion.views])
        yield syntax.assert_unequal.format(f"[{', '.join(variables)}]", recorded, bug)


def _has_simple_updates(trace: Trace) -> bool:
    """Return whether all updates are immutable and true, so that a test can pass them on as they are."""

    def is_immutable(packed: Any) -> bool:
        if isinstance(packed, dict):
            return isinstance(items := packed.get("$tuple"), list) and all(map(is_immutable, items))
        return not isinstance(packed, list)

    updates = [answer.get("update") for answer in list_answers(trace)]
    return all(is_immutable(update) and update not in (0, "", {"$tuple": []}) for update in updates)
