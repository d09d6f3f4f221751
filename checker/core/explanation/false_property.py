"""Finds out why a user's property is false at the end of a run: its deciding tests, and their writer chain.

The property is called with probes, like a method of the model. One such call follows the parts of one state, so a
property of several states is called once for each.
"""

import ast
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ..properties import UserProperty, is_global
from ..property_functions import ALL_STATES
from ..semantics import Run, StepTaken
from ..semantics.monitor import Monitor
from ..trace.explanation_data import MAX_CHAIN_LINES, MAX_CHAIN_PARTS, NO_MESSAGE, ChainLine, Condition, Reason
from .causes import called_name, explain_return
from .chain import Slice, find_chain, slice_tests
from .condition_text import describe_conditions, list_tested
from .evaluations import Log
from .parts import has_fields, parts_of
from .run_log import Call, RunLog

LOOKUPS = ("get", "getattr")


def explain_property(item: UserProperty, start: Run, run: RunLog) -> Reason | None:
    """Return the reason why the run from `start` violates a property; None if its function has no source."""
    values = _find_arguments(item, start, run.steps)
    if values is None or item.function is None:
        return None
    arguments = {name: run.find_repeated_packet(values[name]) for name in item.needs}
    conditions: tuple[Condition, ...] = ()
    chain: list[ChainLine] = []
    states = list(_list_states(item, values))
    calls: list[tuple[str, RunLog, Call]] = []
    for parameter, process in states:
        source = RunLog(start, run.steps[:-1]) if parameter == "before" else run
        call = source.call_property(item.function, arguments, parameter, process, expected=item.is_question)
        if call is None:
            return None
        calls.append((parameter, source, call))
    fields = _find_named_fields([call.log for parameter, _, call in calls if parameter in ALL_STATES])
    for parameter, source, call in calls:
        tests = explain_return(call.log)
        conditions = conditions or describe_conditions(tests)
        tested = slice_tests(source, call, list_tested(tests))
        if fields:
            _keep_fields(tested, fields)
        if parameter != "state":
            owner = f"{parameter}[{call.log.process - 1}]" if parameter in ALL_STATES else parameter
            tested.reads = [read._replace(text=_name_owner(owner, read.text)) for read in tested.reads]
        chain += find_chain(source, tested)
    chain.sort(key=lambda line: line.role != "test")
    reason = Reason("property", NO_MESSAGE, states[0][1], len(run.steps), item.name, conditions)
    reason = reason._replace(parameters=tuple(item.needs))
    return reason._replace(chain=tuple(chain[:MAX_CHAIN_LINES]), unrecorded=tuple(run.unrecorded)[:MAX_CHAIN_PARTS])


def _find_named_fields(logs: Sequence[Log]) -> set[str]:
    """Return the fields that calls take from their states by name; none if they also use a state as a whole.

    The data flow cannot tell: for it, a state that passes through a list or a test for None is read in all its parts.
    """
    fields = set[str]()
    for log in logs:
        for evaluation in log.evaluations if has_fields(log.state) else ():
            if not any(operand.value is log.state and not operand.iterable for operand in evaluation.operands):
                continue
            match evaluation.site.node, evaluation.operands:
                case ast.Attribute(_, name), _ if name in parts_of(log.state):
                    fields.add(name)
                case ast.Subscript(), [_, key] if isinstance(key.value, str):
                    fields.add(key.value)
                case ast.Call(), [_, key, *_] if called_name(evaluation) in LOOKUPS and isinstance(key.value, str):
                    fields.add(key.value)
                case ast.Compare(_, [ast.Is() | ast.IsNot()]), _:
                    pass
                case ast.Compare() | ast.Call() | ast.SetComp() | ast.Set(), _ if not evaluation.callee:
                    return set()
    return fields


def _keep_fields(tested: Slice, fields: set[str]) -> None:
    """Leave only the reads within these fields, which are known to be read."""
    kept = (read for read in tested.reads if re.split(r"[.\[ ]", read.text)[0] in fields)
    tested.reads = [read._replace(is_certain=True) for read in kept]


def _find_arguments(item: UserProperty, start: Run, steps: Sequence[StepTaken]) -> Mapping[str, Any] | None:
    """Return the arguments for which the property is false after the last step."""
    run, monitor = start.branch(), Monitor((item,))
    for step in steps[:-1]:
        run.take(step.event)
    if steps:
        before = dict(run.locals)
        monitor.wrong_after(run, before, run.take(steps[-1].event))
    else:
        monitor.wrong_at_start(run)
    return monitor.refused.get(item.name)


def _list_states(item: UserProperty, values: Mapping[str, Any]) -> Iterator[tuple[str, int]]:
    """Yield the parameter and the process of each state to follow. The property need not have the first parameter."""
    if is_global(item):
        parameter = "final_states" if "final_states" in item.needs else "states"
        count = len(values[parameter]) if parameter in item.needs else 1
        yield from ((parameter, process) for process in range(1, count + 1))
    elif item.kind == "packet":
        yield "state", values["packet"].sender
    else:
        yield "state" if item.kind == "state" else "after", values["process"]
    if "before" in item.needs:
        yield "before", values["process"]


def _name_owner(owner: str, part: str) -> str:
    """Turn "clock[2] = 1" into "after.clock[2] = 1", and "state[2] = 1" into "after[2] = 1"."""
    return owner + part.removeprefix("state") if re.match(r"state[\[ ]", part) else f"{owner}.{part}"
